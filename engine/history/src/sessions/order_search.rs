//! Searches for a version order of a register in which no read is too stale. Each read must return one of the
//! last k versions (k-atomic), and must begin at most delta after its version was overwritten (delta-atomic).
//!
//! The search is depth-first, and places one version after another at the end of the order. Each takes effect
//! as late as possible, since that makes the reads of older ones least stale. It must precede all unplaced
//! versions, so that time is the earliest `finish` among those and itself. With k = 2:
//!
//! ```text
//! version  start  finish  last_read   takes effect at   `reads` afterwards
//! A        0      10      50          10                [-, 50]
//! B        20     30                  30                [-, -]    A's read is before C takes effect
//! C        60     70                  70                [-, -]
//! ```
//!
//! With k = 1, `reads` is [50] after A. Placing B at 30 would make that read stale, so the search fails. Its
//! time is exponential only in the number of overlapping writes.

use std::collections::HashSet;

use dscheck_util::budget::{Budget, StopReason};

use super::versions::{KeyHistory, Version};

/// The delta that puts no bound on time.
pub const ANY_DELTA: i64 = i64::MAX;
/// Replaces a read that cannot be stale, since it is not after the earliest unplaced finish. That makes more
/// states equal. It is the `-` in the table above.
const NO_LATE_READ: i64 = i64::MIN;
/// The maximum number of overlapping versions that the search can track.
const WINDOW: usize = 64;

/// A state of the search, which is the beginning of an order.
struct PartialVersionOrder {
    /// Versions are indexed in invocation order. All before `base` are placed, as are those after it whose
    /// bit is set in `mask`.
    base: usize,
    mask: u64,
    /// The `last_read` of each of the last k versions placed, newest last.
    reads: Vec<i64>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum SearchOutcome {
    Found,
    Impossible,
    /// `steps_left` ran out, or more versions overlap than fit in `WINDOW`.
    GaveUp,
}

pub fn search_orders(
    history: &KeyHistory,
    k: usize,
    delta: i64,
    steps_left: &mut u64,
    budget: &Budget,
) -> Result<SearchOutcome, StopReason> {
    let order = sort_versions(&history.versions, &|version| version.start);
    let versions: Vec<Version> = order.iter().map(|&id| history.versions[id as usize]).collect();
    let predecessors = list_predecessors(history, &order);
    let mut visited: HashSet<(usize, u64, Vec<i64>)> = HashSet::new();
    let mut stack = vec![PartialVersionOrder { base: 0, mask: 0, reads: vec![NO_LATE_READ; k] }];
    while let Some(state) = stack.pop() {
        budget.tick(1)?;
        if *steps_left == 0 {
            return Ok(SearchOutcome::GaveUp);
        }
        *steps_left -= 1;
        if state.base == versions.len() {
            return Ok(SearchOutcome::Found);
        }
        let Some((enabled, earliest_finish)) = next_versions(&versions, &predecessors, &state) else {
            return Ok(SearchOutcome::GaveUp);
        };
        if state.mask == 0 && state.reads.iter().all(|&read| read <= earliest_finish) {
            // The placed versions are those that were invoked first, and none of their reads is late enough
            // to constrain the rest. Any valid order of all versions would, without the placed ones, be a
            // valid continuation of this state. So if this state fails, backtracking cannot help.
            stack.clear();
            visited.clear();
        }
        for &index in enabled.iter().rev() {
            // The next version takes effect at `earliest_finish`. The oldest of the last k versions then
            // drops out of them, so it must have no later read. The newest is overwritten, so it must have no
            // read more than delta later. Neither condition depends on which version comes next.
            if state.reads[0] > earliest_finish
                || history.move_earlier(state.reads[k - 1], delta) > earliest_finish
            {
                break;
            }
            let mut next = PartialVersionOrder {
                base: state.base,
                mask: state.mask | 1 << (index - state.base),
                reads: state.reads.clone(),
            };
            next.reads.rotate_left(1);
            next.reads[k - 1] = versions[index].last_read;
            while next.mask & 1 == 1 {
                next.mask >>= 1;
                next.base += 1;
            }
            let next_deadline = earliest_unplaced_finish(&versions, &next);
            next.reads
                .iter_mut()
                .filter(|read| **read <= next_deadline)
                .for_each(|read| *read = NO_LATE_READ);
            if visited.insert((next.base, next.mask, next.reads.clone())) {
                stack.push(next);
            }
        }
    }
    Ok(SearchOutcome::Impossible)
}

/// Returns the time by which the next version must take effect. `versions` is sorted by `start`, so the loop
/// can end at a version that starts after that time.
fn earliest_unplaced_finish(versions: &[Version], state: &PartialVersionOrder) -> i64 {
    let mut earliest_finish = i64::MAX;
    for (index, version) in versions.iter().enumerate().skip(state.base) {
        if version.start > earliest_finish {
            break;
        }
        let offset = index - state.base;
        if offset >= WINDOW || state.mask >> offset & 1 == 0 {
            earliest_finish = earliest_finish.min(version.finish);
        }
    }
    earliest_finish
}

/// Returns the versions that may come next, the most likely first, and the earliest unplaced finish. Returns
/// `None` if too many overlap.
///
/// A version may come next if its known `predecessors` are placed, and no unplaced version finishes before it
/// starts.
fn next_versions(
    versions: &[Version],
    predecessors: &[Vec<u32>],
    state: &PartialVersionOrder,
) -> Option<(Vec<usize>, i64)> {
    let earliest_finish = earliest_unplaced_finish(versions, state);
    let is_placed = |index: usize| {
        index < state.base || (index - state.base < WINDOW && state.mask >> (index - state.base) & 1 == 1)
    };
    let mut enabled = Vec::new();
    for (index, version) in versions.iter().enumerate().skip(state.base) {
        if version.start > earliest_finish {
            break;
        }
        if index - state.base >= WINDOW - 1 {
            return None;
        }
        let is_ready = predecessors
            .get(index)
            .is_none_or(|earlier| earlier.iter().all(|&other| is_placed(other as usize)));
        if !is_placed(index) && is_ready {
            enabled.push(index);
        }
    }
    enabled.sort_by_key(|&index| (versions[index].zone_start(), index));
    Some((enabled, earliest_finish))
}

pub fn sort_versions(versions: &[Version], key: &dyn Fn(&Version) -> i64) -> Vec<u32> {
    let mut order: Vec<u32> = (0..versions.len() as u32).collect();
    order.sort_by_key(|&id| (key(&versions[id as usize]), id));
    order
}

/// Returns the versions that are known to precede each version, all as indices into `order`. The result is
/// empty if no pair is known.
fn list_predecessors(history: &KeyHistory, order: &[u32]) -> Vec<Vec<u32>> {
    let mut position = vec![0u32; order.len()];
    order.iter().enumerate().for_each(|(index, &id)| position[id as usize] = index as u32);
    let mut predecessors: Vec<Vec<u32>> =
        vec![Vec::new(); if history.edges.is_empty() { 0 } else { order.len() }];
    for &(a, b) in &history.edges {
        predecessors[position[b as usize] as usize].push(position[a as usize]);
    }
    predecessors
}
