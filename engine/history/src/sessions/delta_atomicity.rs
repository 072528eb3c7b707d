//! Computes how stale a register's reads are in time: the least delta for which it is delta-atomic (Golab,
//! Li, Shah, "Analyzing consistency properties for fun and profit", PODC 2011).
//!
//! ```text
//! call          invoked  returned
//! write(1)      0        10
//! write(2)      20       30
//! read() -> 1   50       60
//! ```
//!
//! A history is delta-atomic if it becomes linearizable when every read's invocation is moved delta earlier.
//! Here the read must be able to precede `write(2)`, so it must begin by 30, and delta is 20.
//!
//! Version a must precede version b if an operation on a completes before an operation on b is invoked. Two
//! versions *conflict* if each must precede the other, and a history is linearizable unless two do (Gibbons
//! and Korach 1997). Each conflicting pair needs some least delta, and the result is the maximum of these.

use super::version_orders::OrderKind;
use super::versions::{KeyHistory, LatestTwo, Version};

/// Bounds on the least delta or the least k of one key, equal if it is exact. `i64::MAX` means that no value
/// suffices.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct StalenessBounds {
    pub lower: i64,
    pub upper: i64,
    /// The reason for the lower bound.
    pub witness: StalenessWitness,
}

/// The versions that force a lower bound. A pair is (version read late, newer version).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StalenessWitness {
    /// There is no such pair: the bound is trivial or comes from an exhaustive search.
    None,
    /// Real time orders the two versions.
    RealTimeOrder(u32, u32),
    /// In either order, the older version was read late. The order given needs the smaller delta.
    EitherOrder(u32, u32),
    /// Several versions were written after this one took effect and before it was read.
    ManyNewer(u32),
    /// The known version order orders the two versions.
    VersionOrder(u32, u32),
}

/// Returns bounds on the least delta of a key. They are exact unless its versions are only partly ordered.
pub fn compute_delta(history: &KeyHistory) -> StalenessBounds {
    // A read completed before its write was invoked. An earlier invocation of the read does not change that.
    if history.future_read.is_some() {
        return StalenessBounds { lower: i64::MAX, upper: i64::MAX, witness: StalenessWitness::None };
    }
    match history.order_kind {
        OrderKind::Total => delta_for_order(history, &identity_order(history)),
        OrderKind::Partial => {
            // Ignoring the known order gives a lower bound, and any one order that respects it an upper
            // bound.
            let unordered = delta_over_all_orders(history);
            let ordered =
                topological_order(history).map_or(unordered, |order| delta_for_order(history, &order));
            StalenessBounds { upper: ordered.upper.max(unordered.lower), ..unordered }
        }
        OrderKind::SessionsOnly | OrderKind::Contradictory => delta_over_all_orders(history),
    }
}

/// Returns the versions in the order in which they are stored, which is the version order if that is total.
pub fn identity_order(history: &KeyHistory) -> Vec<u32> {
    (0..history.versions.len() as u32).collect()
}

/// Returns a version order that respects the known edges, or `None` if they form a cycle.
///
/// Where the edges leave a choice, it follows `zone_start`, an estimate of when each version took effect.
pub fn topological_order(history: &KeyHistory) -> Option<Vec<u32>> {
    let mut edges = history.edges.clone();
    // Version 0 is the initial one, and precedes all others.
    edges.extend((1..history.versions.len() as u32).map(|id| (0, id)));
    let zone_starts: Vec<i64> = history.versions.iter().map(Version::zone_start).collect();
    dscheck_util::digraph::Digraph::new(history.versions.len(), &edges).topological_order_by(&zone_starts)
}

/// Returns the least delta for a given version order: the longest time from a newer version's finish to an
/// older version's last read.
pub fn delta_for_order(history: &KeyHistory, order: &[u32]) -> StalenessBounds {
    let versions = &history.versions;
    let mut worst = StalenessBounds { lower: 0, upper: 0, witness: StalenessWitness::None };
    // Of the versions after the current one: the (finish, id) that is earliest.
    let mut earliest_newer = None::<(i64, u32)>;
    for &id in order.iter().rev() {
        let version = &versions[id as usize];
        if let Some((finish, newer)) = earliest_newer {
            // A newer version finished before this one was written. Moving reads cannot fix that.
            if version.start > finish {
                return StalenessBounds {
                    lower: i64::MAX,
                    upper: i64::MAX,
                    witness: StalenessWitness::VersionOrder(id, newer),
                };
            }
            let lag = history.lag(version.last_read, finish);
            if lag > worst.lower {
                worst = StalenessBounds {
                    lower: lag,
                    upper: lag,
                    witness: StalenessWitness::VersionOrder(id, newer),
                };
            }
        }
        if earliest_newer.is_none_or(|(finish, _)| version.finish < finish) {
            earliest_newer = Some((version.finish, id));
        }
    }
    worst
}

/// Returns the least delta over all version orders, in expected O(n log n).
///
/// Comparing all pairs would take quadratic time. Instead, each version is first tested, in O(log n), for a
/// conflict that remains with the greatest delta so far. Only then is it compared with all others, in O(n),
/// and that raises the delta. The versions are visited in random order, so the i-th one needs a greater delta
/// than all before it with a probability of at most 1/i. So O(log n) such passes are expected.
fn delta_over_all_orders(history: &KeyHistory) -> StalenessBounds {
    let versions = &history.versions;
    let mut by_finish: Vec<u32> = (0..versions.len() as u32).collect();
    by_finish.sort_by_key(|&id| versions[id as usize].finish);
    let finishes: Vec<i64> = by_finish.iter().map(|&id| versions[id as usize].finish).collect();
    let mut worst = StalenessBounds { lower: 0, upper: 0, witness: StalenessWitness::None };
    let mut latest = latest_invocations(history, &by_finish, 0);
    for id in shuffled_ids(versions.len() as u32) {
        let version = &versions[id as usize];
        // With the delta so far, version v conflicts with another version w if w finishes before the last
        // invocation of v, and v finishes before the last invocation of w. The versions that meet the first
        // condition are the first `count` of `by_finish`. The second needs only the latest invocation among
        // them, not counting that of v itself.
        let count =
            finishes.partition_point(|&finish| finish < last_invocation(history, version, worst.lower));
        let Some(&latest_two) = count.checked_sub(1).and_then(|last| latest.get(last)) else { continue };
        if latest_two.latest_except(id) <= version.finish {
            continue;
        }
        for (index, other) in versions.iter().enumerate().filter(|&(index, _)| index != id as usize) {
            let (delta, witness) = delta_for_pair(history, version, id, other, index as u32);
            if delta > worst.lower {
                worst = StalenessBounds { lower: delta, upper: delta, witness };
            }
        }
        latest = latest_invocations(history, &by_finish, worst.lower);
    }
    worst
}

/// Returns the last invocation among a version's operations, with its reads moved `delta` earlier.
fn last_invocation(history: &KeyHistory, version: &Version, delta: i64) -> i64 {
    version.start.max(history.move_earlier(version.last_read, delta))
}

/// Returns, for each prefix of `by_finish`, the two latest `last_invocation`s.
fn latest_invocations(history: &KeyHistory, by_finish: &[u32], delta: i64) -> Vec<LatestTwo> {
    let mut latest_two = LatestTwo::EMPTY;
    let mut prefixes = Vec::with_capacity(by_finish.len());
    for &id in by_finish {
        latest_two.add(last_invocation(history, &history.versions[id as usize], delta), id);
        prefixes.push(latest_two);
    }
    prefixes
}

/// Returns the least delta at which two versions do not conflict, with its witness.
///
/// ```text
/// version  write    last read invoked
/// a        0 to 10  40
/// b        5 to 15  50
/// ```
///
/// If a is the older version, its read must begin by 15, when b has finished, so delta is 25. If b is the
/// older one, its read must begin by 10, so delta is 40. The result is 25, with `EitherOrder(a, b)`. Had the
/// write of b begun after 10, b could not be the older one at any delta, and the witness would be
/// `RealTimeOrder(a, b)`.
fn delta_for_pair(
    history: &KeyHistory,
    a: &Version,
    a_id: u32,
    b: &Version,
    b_id: u32,
) -> (i64, StalenessWitness) {
    if a.finish >= last_invocation(history, b, 0) || b.finish >= last_invocation(history, a, 0) {
        return (0, StalenessWitness::None);
    }
    // b can precede a only if the write of b is invoked by the time that a finishes. The reads of b must then
    // be moved back to that time. The same holds with a and b exchanged.
    let delta_b_first = if b.start <= a.finish { history.lag(b.last_read, a.finish) } else { i64::MAX };
    let delta_a_first = if a.start <= b.finish { history.lag(a.last_read, b.finish) } else { i64::MAX };
    let (late, newer) = if delta_b_first <= delta_a_first { (b_id, a_id) } else { (a_id, b_id) };
    let is_either_order = delta_b_first.max(delta_a_first) < i64::MAX;
    (
        delta_b_first.min(delta_a_first),
        if is_either_order {
            StalenessWitness::EitherOrder(late, newer)
        } else {
            StalenessWitness::RealTimeOrder(late, newer)
        },
    )
}

/// Returns a fixed pseudo-random permutation of `0..count`.
fn shuffled_ids(count: u32) -> Vec<u32> {
    let mut order: Vec<u32> = (0..count).collect();
    let mut state = 0x9E37_79B9_7F4A_7C15u64;
    for index in (1..count as usize).rev() {
        // A Fisher-Yates shuffle with a linear congruential generator.
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        order.swap(index, ((state >> 33) % (index as u64 + 1)) as usize);
    }
    order
}
