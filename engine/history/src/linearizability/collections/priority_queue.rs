//! Linearizability of priority queues in which each value is inserted at most once.
//!
//! ```text
//! call           invoked  returned
//! insert(9)      1        2
//! insert(5)      3        4
//! poll() -> 5    5        6
//! poll() -> 9    7        8
//! ```
//!
//! The presence interval of 9 is 2 to 7. If the greatest value comes first, 5 cannot be returned in that
//! time, so the history is violated.
//!
//! In general, an observer of a value needs a *free* point: one outside the presence intervals of all values
//! of higher priority.
//!
//! That condition is also sufficient. Put each value as late as possible, and take it at the first free point
//! of its take. Suppose that `poll() -> 5` above returned only at 9. The value 5 is then taken just after 7,
//! although its own presence interval ends at 5. But 9 is present during that extra time anyway, so no lower
//! value loses a free point.
//!
//! So `check` visits the values from the highest priority down, and marks their presence intervals in `Gaps`.

use super::bag::Gaps;
use super::values::{Value, Values, Window};
use crate::linearizability::verdict::{Rule, Verdict};
use crate::reading::COMPOUND_BASE;

/// Checks a priority queue whose values are their own priorities, in O(n log n).
///
/// With `least_first`, the least value has the highest priority, and otherwise the greatest.
pub fn check(values: &Values, least_first: bool) -> Verdict {
    let entries = &values.values;
    // An integer of ordinary size is its own code. Codes from `COMPOUND_BASE` on stand for other values, such
    // as lists and strings, and do not show their order. This checker then does not apply.
    if entries.iter().any(|value| value.code >= COMPOUND_BASE) {
        return Verdict::NotApplicable;
    }
    let mut by_priority: Vec<(i64, u32)> = entries.iter().map(|value| value.code).zip(0_u32..).collect();
    by_priority.sort_by_key(|&(code, _)| if least_first { code } else { -code });
    let read_offsets = values.read_offsets();
    let mut gaps = Gaps::new(values.end + 1);
    let has_free_gap = |window: Window, gaps: &mut Gaps| {
        let range = window.gaps(values.end);
        gaps.next_free(range.start) < range.end
    };
    for &(_, value_id) in &by_priority {
        let value = &entries[value_id as usize];
        let reads = &values.reads[read_offsets.range(value_id)];
        // A value that is never taken has its take window at the end of the history, where the gap is always
        // free.
        let take = (value.take, value.take_window);
        let mut observers = reads.iter().map(|read| (read.op_index, read.window)).chain([take]);
        if let Some((op_index, window)) = observers.find(|&(_, window)| !has_free_gap(window, &mut gaps)) {
            let is_higher =
                |other: &&Value| other.has_presence_interval() && (other.code < value.code) == least_first;
            let range = window.gaps(values.end);
            let others = entries.iter().filter(is_higher).filter(|other| other.code != value.code);
            let mut rows = vec![value.put, op_index];
            rows.extend(super::bag::find_cover(others, range.start, range.end));
            return values.violation(Rule::Priority, &rows);
        }
        if value.has_presence_interval() {
            gaps.cover(value.put_window.to, value.take_window.from);
        }
    }
    // Empty results have the same rule as for a bag.
    super::bag::check(values)
}
