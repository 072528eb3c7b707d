//! Linearizability of FIFO queues.
//!
//! A complete history of puts and takes is valid unless one value was put before another and taken after it
//! (Henzinger, Sezgin, Vafeiadis 2013). The real-time orders of puts and of takes are interval orders, so any
//! contradiction between them involves just two values. Peeks pin values at the head; once `trim_windows` has
//! trimmed the other windows accordingly, the orders are interval orders again.
//!
//! Empty results are checked independently by `bag`. That is sound because a value's window crosses a gap
//! outside all presence intervals only if all of that value's windows do.

use super::bag;
use super::values::{NONE, Read, Value, Values, Window};
use crate::history::linearizability::history::Event;
use crate::history::linearizability::verdict::{Rule, Verdict};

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
    by_end.sort_unstable_by_key(|&value_id| entries[value_id as usize].put_window.to);
    by_begin.sort_unstable_by_key(|&value_id| entries[value_id as usize].put_window.from);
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
        if value.first_observed.position < latest.take_window.from {
            let observer = if latest.take == NONE { NONE } else { latest.last_observed.op_index };
            return Some(values.violation(
                Rule::Overtaken,
                &[latest.put, value.put, value.first_observed.op_index, observer],
            ));
        }
    }
    None
}

/// An interval throughout which one value must be at the head of the queue.
#[derive(Clone, Copy)]
struct HeadPeriod {
    value_id: u32,
    window: Window,
}

/// Trims the windows of peeks and dequeues so that no end lies inside another value's head period.
///
/// If one operation observed a value and completed at r, and another observed it and was invoked at i > r,
/// the value was at the head from r to i. One pass suffices: trimming one end of a window, or its two ends by
/// different periods, creates no new period, and trimming both ends by the same period is a violation.
pub fn trim_windows(values: &mut Values) -> Result<(), Verdict> {
    let periods = head_periods(values)?;
    if periods.is_empty() {
        return Ok(());
    }
    let enclosing_period = |position: u32, value_id: u32| {
        let after = periods.partition_point(|period| period.window.from < position);
        let period = periods[after.checked_sub(1)?];
        (position < period.window.to && period.value_id != value_id).then_some(period.window)
    };
    let trim = |window: Window, value_id: u32| Window {
        from: enclosing_period(window.from, value_id).map_or(window.from, |period| period.to),
        to: enclosing_period(window.to, value_id).map_or(window.to, |period| period.from),
    };
    // The first operation that trimming leaves without a linearization point.
    let mut conflict = None;
    let mut check = |value: &Value, op_index: u32, window: Window| {
        if window.from > window.to || window.to < value.put_window.from {
            conflict.get_or_insert((value.put, op_index, window.to));
        }
    };
    for Read { value_id, op_index, window } in &mut values.reads {
        let value = &mut values.values[*value_id as usize];
        *window = trim(*window, *value_id);
        check(value, *op_index, *window);
        value.add_observer(*op_index, *window);
    }
    for (id, value) in (0_u32..).zip(&mut values.values) {
        if value.take_window.from < values.end {
            let window = trim(value.take_window, id);
            check(value, value.take, window);
            value.take_window = window;
            if value.take != NONE {
                value.first_observed = value.first_observed.min(Event::new(window.to, value.take));
            }
        }
        value.take_window.from = value.take_window.from.max(value.last_observed.position);
        value.put_window.to = value.put_window.to.min(value.first_observed.position);
    }
    let Some((put, op_index, from)) = conflict else { return head_periods(values).map(|_| ()) };
    let owner = periods
        .iter()
        .find(|period| period.window.from == from)
        .map(|period| &values.values[period.value_id as usize]);
    let (first, last) =
        owner.map_or((put, put), |owner| (owner.first_observed.op_index, owner.last_observed.op_index));
    Err(values.violation(Rule::HeadConflict, &[first, last, put, op_index]))
}

/// Returns the head periods in time order, or a violation if two overlap.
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
    periods.sort_unstable_by_key(|period| period.window.from);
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
