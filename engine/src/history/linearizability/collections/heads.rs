//! Head periods of a queue: intervals in which a particular value must be at the head.

use super::values::{NONE, Value, Values, Window};
use crate::history::linearizability::verdict::{Rule, Verdict};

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
        let after = periods.partition_point(|(_, period)| period.from < position);
        let (owner, period) = periods[after.checked_sub(1)?];
        (position < period.to && owner != value_id).then_some(period)
    };
    let trim = |window: Window, value_id: u32| Window {
        from: enclosing_period(window.from, value_id).map_or(window.from, |period| period.to),
        to: enclosing_period(window.to, value_id).map_or(window.to, |period| period.from),
    };
    let mut conflict = None;
    let mut check = |value: &Value, op_index: u32, window: Window| {
        if window.from > window.to || window.to < value.put_window.from {
            conflict.get_or_insert((value.put, op_index, window.to));
        }
    };
    for index in 0..values.reads.len() {
        let (id, operation, window) = values.reads[index];
        let value = &mut values.values[id as usize];
        let window = trim(window, id);
        check(value, operation, window);
        value.first_observed = value.first_observed.min((window.to, operation));
        value.last_observed = value.last_observed.max((window.from, operation));
        values.reads[index].2 = window;
    }
    for (id, value) in (0_u32..).zip(&mut values.values) {
        if value.take_window.from < values.end {
            let window = trim(value.take_window, id);
            check(value, value.take, window);
            value.take_window = window;
            if value.take != NONE {
                value.first_observed = value.first_observed.min((window.to, value.take));
            }
        }
        value.take_window.from = value.take_window.from.max(value.last_observed.0);
        value.put_window.to = value.put_window.to.min(value.first_observed.0);
    }
    let Some((put, op_index, from)) = conflict else { return self::head_periods(values).map(|_| ()) };
    let owner = periods
        .iter()
        .find(|(_, period)| period.from == from)
        .map(|&(owner, _)| &values.values[owner as usize]);
    let (first, last) = owner.map_or((put, put), |owner| (owner.first_observed.1, owner.last_observed.1));
    Err(values.violation(Rule::HeadConflict, &[first, last, put, op_index]))
}

/// Returns the head periods in time order, or a violation if two overlap.
fn head_periods(values: &Values) -> Result<Vec<(u32, Window)>, Verdict> {
    if values.reads.is_empty() {
        return Ok(Vec::new());
    }
    let entries = &values.values;
    let period = |value: &Value| Window { from: value.first_observed.0, to: value.take_window.from };
    let mut periods: Vec<(u32, Window)> =
        (0_u32..).zip(entries).map(|(value_id, value)| (value_id, period(value))).collect();
    periods.retain(|(_, period)| period.from < period.to);
    periods.sort_unstable_by_key(|(_, period)| period.from);
    for pair in periods.windows(2) {
        if pair[1].1.from < pair[0].1.to {
            let [first, other] = [0, 1].map(|index| &entries[pair[index].0 as usize]);
            let rows = [
                first.first_observed.1,
                first.last_observed.1,
                other.first_observed.1,
                other.last_observed.1,
            ];
            return Err(values.violation(Rule::HeadConflict, &rows));
        }
    }
    Ok(periods)
}
