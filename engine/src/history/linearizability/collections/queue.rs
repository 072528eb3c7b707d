//! Linearizability of FIFO queues.
//!
//! A complete history of puts and takes is valid unless one value was put before another and taken after it
//! (Henzinger, Sezgin, Vafeiadis 2013). The real-time orders of puts and of takes are interval orders, so any
//! contradiction between them involves just two values. Peeks pin values at the head; once `heads` has
//! trimmed the other windows accordingly, the orders are interval orders again.
//!
//! Empty results are checked independently by `bag`. That is sound because a value's window crosses a gap
//! outside all presence intervals only if all of that value's windows do.

use super::values::{NONE, Values};
use super::{bag, heads};
use crate::history::linearizability::verdict::{Rule, Verdict};

/// Checks a queue in O(n log n).
pub fn check(mut values: Values) -> Verdict {
    if let Err(violation) = heads::trim_windows(&mut values) {
        return violation;
    }
    if let Some(violation) = find_fifo_violation(&values) {
        return violation;
    }
    bag::check(&values)
}

/// Finds values a and b such that a was put before b, but b reached the head before a could be taken.
fn find_fifo_violation(values: &Values) -> Option<Verdict> {
    let entries = &values.values;
    let mut by_end: Vec<u32> = (0..entries.len() as u32).collect();
    let mut by_begin = by_end.clone();
    by_end.sort_unstable_by_key(|&value_id| entries[value_id as usize].put_window.to);
    by_begin.sort_unstable_by_key(|&value_id| entries[value_id as usize].put_window.from);
    let mut earlier = by_end.iter().map(|&value_id| &entries[value_id as usize]).peekable();
    let mut latest: Option<&super::values::Value> = None;
    for &value_id in &by_begin {
        let value = &entries[value_id as usize];
        while let Some(before) = earlier.next_if(|before| before.put_window.to < value.put_window.from) {
            if latest.is_none_or(|latest| latest.take_window.from < before.take_window.from) {
                latest = Some(before);
            }
        }
        if let Some(latest) = latest
            && value.first_observed.0 < latest.take_window.from
        {
            let observer = if latest.take == NONE { NONE } else { latest.last_observed.1 };
            return Some(
                values.violation(Rule::Overtaken, &[latest.put, value.put, value.first_observed.1, observer]),
            );
        }
    }
    None
}
