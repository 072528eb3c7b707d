//! Computes how stale a register's reads are in versions: the least k for which it is k-atomic (Aiyer,
//! Alvisi, Bazzi, "On the availability of non-strict quorum systems", DISC 2005).
//!
//! A history is k-atomic if its operations have an order that respects real time, and in which each read
//! returns one of the last k versions. So 1-atomic means linearizable. If `write(1)`, `write(2)`, `write(3)`
//! and `read() -> 1` run one after another, k is 3. The times of versions are only compared with each other,
//! so any clock will do.
//!
//! If the order of the versions is known, the least k takes O(n log n). Otherwise `compute_k` finds a lower
//! and an upper bound, and `search_orders` closes the gap. (Golab, Hurwitz and Li, ICDCS 2013, give a
//! near-linear algorithm for k = 2; none is known for k > 2.)

use dscheck_util::budget::{Budget, StopReason};

use super::delta_atomicity::{self, StalenessBounds, StalenessWitness, identity_order, topological_order};
use super::order_search::{ANY_DELTA, SearchOutcome, search_orders, sort_versions};
use super::staleness::VersionIndex;
use super::version_orders::OrderKind;
use super::versions::{KeyHistory, Version};

/// The k of a history that no staleness explains. As an upper bound: no k is known to suffice.
const INFINITE: i64 = i64::MAX;

/// Returns bounds on the least k of a key. `max_steps` limits the states that the searches visit.
pub fn compute_k(
    history: &KeyHistory,
    max_steps: u64,
    budget: &Budget,
) -> Result<StalenessBounds, StopReason> {
    let versions = &history.versions;
    let infinite = StalenessBounds { lower: INFINITE, upper: INFINITE, witness: StalenessWitness::None };
    if history.future_read.is_some() {
        return Ok(infinite);
    }
    if history.order_kind == OrderKind::Total {
        // If the known order contradicts real time, delta is infinite too, and has the witness.
        let exact = k_for_order(versions, &identity_order(history));
        return Ok(exact.unwrap_or_else(|| delta_atomicity::compute_delta(history)));
    }
    let (mut lower, mut witness) = lower_bound(history);
    let guesses = real_time_orders(history).into_iter().filter_map(|order| k_for_order(versions, &order));
    let mut upper = guesses.map(|exact| exact.upper).min().unwrap_or(INFINITE);
    let mut steps_left = max_steps;
    let max_k = if upper == INFINITE { versions.len() as i64 } else { upper - 1 };
    while lower <= max_k && lower < upper {
        // Without an upper bound, first check whether any order is valid: with k equal to the number of
        // versions, no read is too stale. With an upper bound, try each k from the lower bound up.
        let k = if upper == INFINITE { max_k } else { lower };
        match search_orders(history, k as usize, ANY_DELTA, &mut steps_left, budget)? {
            SearchOutcome::Found => upper = k,
            SearchOutcome::Impossible if k == max_k && upper == INFINITE => return Ok(infinite),
            SearchOutcome::Impossible => (lower, witness) = (k + 1, StalenessWitness::None),
            SearchOutcome::GaveUp => break,
        }
    }
    Ok(StalenessBounds { lower, upper, witness })
}

/// Returns a k that every version order needs, and the versions that force it.
fn lower_bound(history: &KeyHistory) -> (i64, StalenessWitness) {
    // A history that is stale in time (by some delta) is not linearizable, so its k is at least 2.
    let delta = delta_atomicity::compute_delta(history);
    let k_by_delta = if delta.lower > 0 { 2 } else { 1 };
    let (newer_count, stale_version) = count_forced_overwrites(&history.versions);
    if newer_count + 1 > k_by_delta {
        (newer_count + 1, stale_version.map_or(StalenessWitness::None, StalenessWitness::ManyNewer))
    } else {
        (k_by_delta, delta.witness)
    }
}

/// Returns a few version orders that are close to real time, and respect the pairs whose order is known.
pub fn real_time_orders(history: &KeyHistory) -> Vec<Vec<u32>> {
    if !history.edges.is_empty() {
        return topological_order(history).into_iter().collect();
    }
    let keys: [fn(&Version) -> i64; 3] =
        [Version::zone_start, |version: &Version| version.finish, |version: &Version| version.start];
    keys.iter().map(|key| sort_versions(&history.versions, key)).collect()
}

/// Returns the least k for a given version order, as both bounds; `None` if the order contradicts real time.
///
/// Each version takes effect as late as possible, since that makes the reads of older ones least stale:
///
/// ```text
/// order  finish  takes effect at  last_read
/// A      10      10               35
/// B      40      30
/// C      30      30
/// ```
///
/// B must take effect by 30, because it precedes C. So A's read at 35 returns the third newest version. The
/// result is k = 3, and the witness names A and C.
pub fn k_for_order(versions: &[Version], order: &[u32]) -> Option<StalenessBounds> {
    // A version takes effect before all later ones, so it has done so by the earliest finish from it on.
    let mut effective_at: Vec<i64> = order.iter().map(|&id| versions[id as usize].finish).collect();
    for index in (1..effective_at.len()).rev() {
        effective_at[index - 1] = effective_at[index - 1].min(effective_at[index]);
    }
    let (mut k, mut witness) = (1, StalenessWitness::None);
    for (index, &id) in order.iter().enumerate() {
        let version = &versions[id as usize];
        if version.start > effective_at[index] {
            return None;
        }
        // The number of versions that have taken effect when this one is last read.
        let effective_count = effective_at.partition_point(|&other| other < version.last_read);
        if effective_count > index + 1 && (effective_count - index) as i64 > k {
            k = (effective_count - index) as i64;
            witness = StalenessWitness::VersionOrder(id, order[effective_count - 1]);
        }
    }
    Some(StalenessBounds { lower: k, upper: k, witness })
}

/// Returns the maximum number of versions that must lie between a version and one of its reads, and that
/// version.
///
/// A version must lie between them, in any order, if it starts after the first version's `finish` and
/// finishes before that version's `last_read`. Only versions with at least one such overwrite are counted.
fn count_forced_overwrites(versions: &[Version]) -> (i64, Option<u32>) {
    let version_index = VersionIndex::new(versions);
    let mut candidates = Vec::new();
    for (id, version) in (0..).zip(versions) {
        if version_index
            .first_finish_after(version.finish)
            .is_some_and(|(finish, _)| finish < version.last_read)
        {
            candidates.push((version.finish, version.last_read, id));
        }
    }
    let queries: Vec<(i64, i64)> = candidates.iter().map(|&(finish, read, _)| (finish, read)).collect();
    let counts = version_index.count_between(&queries).into_iter().zip(&candidates);
    counts.map(|(count, &(_, _, id))| (count, Some(id))).max_by_key(|&(count, _)| count).unwrap_or((0, None))
}
