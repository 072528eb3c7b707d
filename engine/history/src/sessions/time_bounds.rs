//! Decides the questions about staleness in time that need a search over the orders of a register's versions.
//!
//! ```text
//! call          invoked  returned
//! write(1)      0        10
//! write(2)      20       30
//! read() -> 1   50       60
//! ```
//!
//! The read returns one of the last k = 2 versions, so the history is 2-atomic. It becomes linearizable if
//! the read's invocation is moved earlier by delta = 20, so it is delta-atomic for that delta.
//!
//! Each `KeyHistory` here is built with `Clock::Time`.

use dscheck_util::budget::{Budget, StopReason};

use super::delta_atomicity::{self, StalenessBounds, StalenessWitness, identity_order};
use super::k_atomicity::{k_for_order, real_time_orders};
use super::order_search::{ANY_DELTA, SearchOutcome, search_orders};
use super::version_orders::OrderKind;
use super::versions::KeyHistory;

/// Returns bounds on the least delta of a key. For a partial version order, a search decides whether it is 0
/// or infinite.
///
/// `compute_delta` is exact unless the order is partial. In that case it tries only one order for its upper
/// bound, so two questions may remain. The first search finds out whether any order is valid at all. The
/// second finds out whether one is linearizable (k = 1), which is the same as a delta of 0.
pub fn refine_delta(
    history: &KeyHistory,
    max_steps: u64,
    budget: &Budget,
) -> Result<StalenessBounds, StopReason> {
    let bounds = delta_atomicity::compute_delta(history);
    let mut steps_left = max_steps;
    if bounds.upper == i64::MAX
        && bounds.lower < i64::MAX
        && search_orders(history, history.versions.len(), ANY_DELTA, &mut steps_left, budget)?
            == SearchOutcome::Impossible
    {
        return Ok(StalenessBounds { lower: i64::MAX, upper: i64::MAX, witness: StalenessWitness::None });
    }
    if bounds.lower > 0 || bounds.upper == 0 {
        return Ok(bounds);
    }
    Ok(match search_orders(history, 1, ANY_DELTA, &mut steps_left, budget)? {
        SearchOutcome::Found => StalenessBounds { upper: 0, ..bounds },
        SearchOutcome::Impossible => StalenessBounds { lower: 1, witness: StalenessWitness::None, ..bounds },
        SearchOutcome::GaveUp => bounds,
    })
}

/// Returns whether one version order is both k-atomic and delta-atomic, or `None` if that is undecided within
/// `max_steps`.
pub fn check_both_bounds(
    history: &KeyHistory,
    (k, delta): (i64, i64),
    max_steps: u64,
    budget: &Budget,
) -> Result<Option<bool>, StopReason> {
    let versions = &history.versions;
    let satisfies_bounds = |order: &Vec<u32>| {
        k_for_order(versions, order).is_some_and(|exact| exact.upper <= k)
            && delta_atomicity::delta_for_order(history, order).upper <= delta
    };
    if history.order_kind == OrderKind::Total {
        return Ok(Some(satisfies_bounds(&identity_order(history))));
    }
    if real_time_orders(history).iter().any(satisfies_bounds) {
        return Ok(Some(true));
    }
    let k = k.min(versions.len() as i64) as usize;
    // Each iteration of the search copies k reads, so a larger k gets fewer iterations.
    let mut steps_left = max_steps / k as u64;
    match search_orders(history, k, delta, &mut steps_left, budget)? {
        SearchOutcome::Found => return Ok(Some(true)),
        SearchOutcome::GaveUp => return Ok(None),
        SearchOutcome::Impossible => {}
    }
    // The caller has checked k alone, but on the order in which the events were recorded. If k alone fails
    // here, on their timestamps, then the two may contradict each other, and the failure proves nothing.
    let k_alone = search_orders(history, k, ANY_DELTA, &mut steps_left, budget)?;
    Ok(if k_alone == SearchOutcome::Found { Some(false) } else { None })
}
