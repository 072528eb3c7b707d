//! A limit on the work of a thread's checks. Unlike a deadline, it ends them at the same point everywhere.
//!
//! A unit is a small step, such as following one edge of a graph. The limit spans calls into the engine,
//! because one check of a history may consist of many searches.

use std::cell::Cell;

use crate::budget::StopReason;

/// The units in a *nominal second*, which is roughly a second of CPU time.
const UNITS_PER_SECOND: f64 = 4e7;

thread_local! {
    static SECONDS_LEFT: Cell<f64> = const { Cell::new(f64::INFINITY) };
}

/// Returns the nominal seconds that are left; infinity if there is no limit.
pub fn seconds_left() -> f64 {
    SECONDS_LEFT.get()
}

pub fn set_seconds_left(seconds: f64) {
    SECONDS_LEFT.set(seconds.max(0.0));
}

/// Counts units of work, and fails once none are left.
pub fn spend(units: u64) -> Result<(), StopReason> {
    set_seconds_left(seconds_left() - units as f64 / UNITS_PER_SECOND);
    if seconds_left() > 0.0 { Ok(()) } else { Err(StopReason::Work) }
}
