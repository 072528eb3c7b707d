//! Linearizability of priority queues.
//!
//! An operation that returns a value needs a point outside the presence intervals of all higher-priority
//! values. This is also sufficient: put each value at the end of its put's window and take it at the start of
//! its take's window. If the take has to move past the presence of higher values, it moves only across gaps
//! that those values already cover, so nothing changes for lower priorities.

use super::bag::Gaps;
use super::values::{Value, Values, Window};
use crate::history::linearizability::verdict::{Rule, Unsupported, Verdict};
use crate::history::reading::COMPOUND_BASE;

/// Checks a priority queue whose values are their own priorities, in O(n log n).
pub fn check(values: &Values, least_first: bool) -> Verdict {
    let entries = &values.values;
    if let Some(value) = entries.iter().find(|value| value.code >= COMPOUND_BASE) {
        return Verdict::NotApplicable(Unsupported::Unranked, vec![values.row(value.put)]);
    }
    let mut order: Vec<(i64, u32)> = entries.iter().map(|value| value.code).zip(0_u32..).collect();
    order.sort_unstable_by_key(|&(code, _)| if least_first { code } else { -code });
    let read_offsets = values.read_offsets();
    let mut gaps = Gaps::new(values.end + 1);
    let has_free_gap = |window: Window, gaps: &mut Gaps| {
        let range = window.gaps(values.end);
        gaps.next_free(range.start) < range.end
    };
    for &(_, value_id) in &order {
        let value = &entries[value_id as usize];
        let reads = &values.reads[read_offsets.range(value_id)];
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
    super::bag::check(values)
}
