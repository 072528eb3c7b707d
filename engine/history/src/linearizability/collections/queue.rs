//! Linearizability of FIFO queues in which each value is enqueued at most once.
//!
//! ```text
//! call             invoked  returned
//! enqueue(a)       1        2
//! enqueue(b)       3        4
//! dequeue() -> b   5        6
//! dequeue() -> a   7        8
//! ```
//!
//! Here `a` was certainly put before `b`, and certainly taken after it. "Certainly before" means that one
//! window ends before the other starts. Puts and takes are linearizable unless there is such a pair of values
//! (Henzinger, Sezgin, Vafeiadis 2013). The values need one order that extends both "put certainly before"
//! and "taken certainly before". Both relations are interval orders, so any cycle in their union implies one
//! of length two. That is why pairs suffice.
//!
//! A peek shows that its value is at the head, where no other can be at the same time. So `trim_windows`
//! first shortens the windows of the other values' peeks and takes. They are still intervals, so pairs still
//! suffice.
//!
//! Empty results are checked separately, by `bag`. An empty result needs a point at which no value is
//! certainly present. Each value can be placed wholly before or wholly after that point, whatever the order
//! of the values.

use super::bag;
use super::values::{NONE, Read, Value, Values, Window};
use crate::linearizability::history::Event;
use crate::linearizability::verdict::{Rule, Verdict};

/// Checks a queue in O(n log n).
pub fn check(mut values: Values) -> Verdict {
    if let Err(violation) = trim_windows(&mut values) {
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
    by_end.sort_by_key(|&value_id| entries[value_id as usize].put_window.to);
    by_begin.sort_by_key(|&value_id| entries[value_id as usize].put_window.from);
    // The candidates for b are visited by the start of their puts. Of the values that were put before b, the
    // one that is taken last is the best candidate for a; that is `latest`.
    let mut earlier = by_end.iter().map(|&value_id| &entries[value_id as usize]).peekable();
    let mut latest: Option<&Value> = None;
    for &value_id in &by_begin {
        let value = &entries[value_id as usize];
        while let Some(before) = earlier.next_if(|before| before.put_window.to < value.put_window.from) {
            if latest.is_none_or(|latest| latest.take_window.from < before.take_window.from) {
                latest = Some(before);
            }
        }
        let Some(latest) = latest else { continue };
        // b has been at the head by `first_observed`, but a is still in the queue then.
        if value.first_observed.position < latest.take_window.from {
            // The witness needs the operation that shows a to be there so late, unless a is never taken.
            let observer = if latest.take == NONE { NONE } else { latest.last_observed.op_index };
            return Some(values.violation(
                Rule::Overtaken,
                &[latest.put, value.put, value.first_observed.op_index, observer],
            ));
        }
    }
    None
}

#[derive(Clone, Copy)]
struct HeadPeriod {
    value_id: u32,
    window: Window,
}

/// Trims the windows of peeks and dequeues so that no end lies inside another value's head period.
///
/// Suppose that one operation returned `a` and completed at 4, and another returned `a` and was invoked at 9.
/// Then `a` was at the head from 4 to 9: its *head period*. A peek at `b` with the window 6 to 12 is trimmed
/// to 9 to 12.
///
/// A peek at `b` from 6 to 8 would be trimmed to 9 to 4, which is empty, and so a violation.
///
/// One pass suffices. Suppose that trimming gives `b` a new or longer head period, which then ends at 9 or
/// starts at 4. That period overlaps the one of `a`, which is a violation, and the last call of
/// `head_periods` finds it. Otherwise the periods are unchanged, and a second pass would trim nothing.
pub fn trim_windows(values: &mut Values) -> Result<(), Verdict> {
    let periods = head_periods(values)?;
    if periods.is_empty() {
        return Ok(());
    }
    // Returns the head period of another value that contains a position.
    let enclosing_period = |position: u32, value_id: u32| {
        let after = periods.partition_point(|period| period.window.from < position);
        let period = periods[after.checked_sub(1)?];
        (position < period.window.to && period.value_id != value_id).then_some(period.window)
    };
    let trim = |window: Window, value_id: u32| Window {
        from: enclosing_period(window.from, value_id).map_or(window.from, |period| period.to),
        to: enclosing_period(window.to, value_id).map_or(window.to, |period| period.from),
    };
    // The first operation that trimming leaves without a point at which to take effect: its window is empty,
    // or ends before its value can be put. The tuple is (the put of its value, the operation, the trimmed
    // end). That end is the start of the head period that excludes the operation.
    let mut conflict = None;
    let mut note_if_empty = |value: &Value, op_index: u32, window: Window| {
        if window.from > window.to || window.to < value.put_window.from {
            conflict.get_or_insert((value.put, op_index, window.to));
        }
    };
    for Read { value_id, op_index, window } in &mut values.reads {
        let value = &mut values.values[*value_id as usize];
        *window = trim(*window, *value_id);
        note_if_empty(value, *op_index, *window);
        value.add_observer(*op_index, *window);
    }
    for (id, value) in (0_u32..).zip(&mut values.values) {
        // The value is taken, or is assumed to be. Only a completed take is an observer.
        if value.take_window.from < values.end {
            let window = trim(value.take_window, id);
            note_if_empty(value, value.take, window);
            value.take_window = window;
            if value.take != NONE {
                value.first_observed = value.first_observed.min(Event::new(window.to, value.take));
            }
        }
        // The observers have changed, and a value is put before them and taken no earlier than them.
        value.take_window.from = value.take_window.from.max(value.last_observed.position);
        value.put_window.to = value.put_window.to.min(value.first_observed.position);
    }
    let Some((put, op_index, from)) = conflict else { return head_periods(values).map(|_| ()) };
    // The witness also has the two observers that establish the excluding head period.
    let owner = periods
        .iter()
        .find(|period| period.window.from == from)
        .map(|period| &values.values[period.value_id as usize]);
    let (first, last) =
        owner.map_or((put, put), |owner| (owner.first_observed.op_index, owner.last_observed.op_index));
    Err(values.violation(Rule::HeadConflict, &[first, last, put, op_index]))
}

/// Returns the head periods in time order, or a violation if two overlap.
///
/// A value that has reached the head stays there until it is taken. So its period lasts from `first_observed`
/// to the start of its take's window. Without peeks, the take is the only observer, and all periods are
/// empty.
fn head_periods(values: &Values) -> Result<Vec<HeadPeriod>, Verdict> {
    if values.reads.is_empty() {
        return Ok(Vec::new());
    }
    let entries = &values.values;
    let period = |value: &Value| Window { from: value.first_observed.position, to: value.take_window.from };
    let mut periods: Vec<HeadPeriod> = (0_u32..)
        .zip(entries)
        .map(|(value_id, value)| HeadPeriod { value_id, window: period(value) })
        .collect();
    periods.retain(|period| period.window.from < period.window.to);
    periods.sort_by_key(|period| period.window.from);
    for pair in periods.windows(2) {
        let (previous, next) = (pair[0], pair[1]);
        if next.window.from < previous.window.to {
            let first = &entries[previous.value_id as usize];
            let other = &entries[next.value_id as usize];
            let rows = [
                first.first_observed.op_index,
                first.last_observed.op_index,
                other.first_observed.op_index,
                other.last_observed.op_index,
            ];
            return Err(values.violation(Rule::HeadConflict, &rows));
        }
    }
    Ok(periods)
}
