//! The results of direct runs.
//!
//! If a method reads most of the state, its footprints are never reused, and Python runs it directly instead.
//! The result is valid for that state only, so the table is keyed by whole states:
//!
//! ```text
//! state [0, 5, 0, 2]  ->  tree 3: disabled;  tree 7: outcome 12
//! ```
//!
//! Keys and results are stored as varints, so they stay valid when the layout changes. The table is kept for
//! the whole of an exhaustive search, because traces and liveness checking expand states again.

use std::hash::Hasher;
use std::sync::Arc;

use dscheck_util::hashing::{FxHasher, hash};
use dscheck_util::replicas::{LoggedMap, LoggedVec};
use dscheck_util::replicate;
use dscheck_util::varint::{read_varint, write_varint};
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::Leaf;

/// One state in this many `is_sampled`.
pub const SAMPLING_INTERVAL: u64 = 64;

/// The alternative that a run takes at each nondeterministic choice.
pub type Picks = SmallVec<u32, 4>;

/// A state, as varints: for each slot that does not hold 0, its distance from the previous one and its value.
/// So `[0, 5, 0, 2]` is 1, 5, 2, 2, and slots that are added later do not change it.
#[derive(Clone, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct StateKey(pub Arc<[u8]>);

impl StateKey {
    pub fn new(values: impl Iterator<Item = u32>) -> StateKey {
        StateKey::from_entries((0..).zip(values).filter(|&(_, value)| value != 0))
    }

    /// Takes the non-zero slots and their values, in ascending order.
    pub fn from_entries(entries: impl Iterator<Item = (u32, u32)>) -> StateKey {
        let (mut bytes, mut previous) = (Vec::with_capacity(256), 0);
        for (slot, value) in entries {
            write_varint(&mut bytes, u64::from(slot - previous));
            write_varint(&mut bytes, u64::from(value));
            previous = slot;
        }
        StateKey(bytes.into())
    }

    fn digest(&self) -> u64 {
        let mut hasher = FxHasher::default();
        hasher.write(&self.0);
        hasher.finish()
    }

    /// Returns whether it is among the states whose compiled runs always go through Python's checks.
    pub fn is_sampled(&self) -> bool {
        is_sampled(self.digest())
    }

    /// Iterates over the non-zero slots and their values, in ascending order.
    fn entries(&self) -> impl Iterator<Item = (u32, u32)> {
        let (mut position, mut slot) = (0, 0);
        std::iter::from_fn(move || {
            (position < self.0.len()).then(|| {
                slot += read_varint(&self.0, &mut position) as u32;
                (slot, read_varint(&self.0, &mut position) as u32)
            })
        })
    }

    /// Returns the (slot, value) writes that turn `before` into this state.
    pub fn changes_from(&self, before: &StateKey) -> SmallVec<(u32, u32), 32> {
        let (mut old, mut changes) = (before.entries().peekable(), SmallVec::new());
        for (slot, value) in self.entries() {
            while let Some((cleared, _)) = old.next_if(|&(old_slot, _)| old_slot < slot) {
                changes.push((cleared, 0));
            }
            if old.next_if(|&(old_slot, _)| old_slot == slot) != Some((slot, value)) {
                changes.push((slot, value));
            }
        }
        changes.extend(old.map(|(cleared, _)| (cleared, 0)));
        changes
    }
}

fn is_sampled(digest: u64) -> bool {
    hash(digest).is_multiple_of(SAMPLING_INTERVAL)
}

/// The result of one direct run. A method that makes nondeterministic choices has one result for each
/// combination of them that is not disabled.
#[derive(Clone, PartialEq, Debug)]
pub struct DirectResult {
    pub tree: u32,
    /// `None`, except for a property of steps. That is evaluated once for each step from the state, and this
    /// is the outcome of that step.
    pub step: Option<u32>,
    pub picks: Picks,
    pub leaf: Leaf,
}

impl DirectResult {
    pub fn is_of_same_run(&self, other: &DirectResult) -> bool {
        (self.tree, self.step) == (other.tree, other.step)
    }
}

/// The direct results of one state, sorted by step and tree.
#[derive(Default)]
pub struct StateResults {
    pub state: StateKey,
    pub is_sampled: bool,
    results: Vec<DirectResult>,
}

impl StateResults {
    /// Returns the results of a tree in the order of their picks; none if it was not run on this state.
    #[inline]
    pub fn get(&self, tree: u32, step: Option<u32>) -> &[DirectResult] {
        if self.results.is_empty() {
            return &[];
        }
        let start = self.results.partition_point(|result| (result.step, result.tree) < (step, tree));
        let rest = &self.results[start..];
        &rest[..rest.iter().take_while(|result| (result.step, result.tree) == (step, tree)).count()]
    }
}

#[derive(Default, Serialize, Deserialize)]
pub struct DirectTable {
    /// The trees that Python runs directly on a state that no footprint covers, in ascending order.
    pub trees: Vec<u32>,
    /// The same, by tree.
    is_direct: Vec<bool>,
    /// The states, each after its length, and a record for each call of `add`. A record has the position of
    /// the previous one with the same digest (or 0), that of its state, its number of results, and the
    /// results.
    bytes: LoggedVec<u8>,
    /// By the digest of a state: the position of the last record. No record is at 0, since a state is there.
    last_records: LoggedMap<u64, usize>,
}

replicate!(DirectTable { bytes, last_records; whole trees, is_direct });

impl DirectTable {
    #[inline]
    pub(crate) fn is_direct(&self, tree: u32) -> bool {
        self.is_direct.get(tree as usize) == Some(&true)
    }

    pub(crate) fn set_trees(&mut self, trees: &[u32]) {
        self.trees = trees.to_vec();
        self.is_direct = vec![false; trees.last().map_or(0, |&last| last as usize + 1)];
        trees.iter().for_each(|&tree| self.is_direct[tree as usize] = true);
    }

    /// Returns whether any tree is, or has been, run directly.
    #[inline]
    pub(crate) fn is_used(&self) -> bool {
        !self.trees.is_empty() || !self.bytes.is_empty()
    }

    pub(crate) fn clear_results(&mut self) {
        (self.bytes, self.last_records) = Default::default();
    }

    pub fn estimated_bytes(&self) -> usize {
        self.bytes.len() + 17 * self.last_records.capacity()
    }

    /// Iterates over the records of a state, from the one at `next` backwards. For each, it gives the
    /// position of the state, and that of the number of results.
    fn records<'a>(&'a self, state: &'a StateKey, mut next: usize) -> impl Iterator<Item = (usize, usize)> {
        let records = std::iter::from_fn(move || {
            let mut position = Some(next).filter(|&next| next != 0)?;
            next = read_varint(&self.bytes, &mut position) as usize;
            Some((read_varint(&self.bytes, &mut position) as usize, position))
        });
        records.filter(|&(mut position, _)| {
            let length = read_varint(&self.bytes, &mut position) as usize;
            self.bytes[position..][..length] == *state.0
        })
    }

    /// Adds results of trees that have none in this state yet.
    pub fn add(&mut self, state: &StateKey, results: &[DirectResult]) {
        let digest = state.digest();
        let previous = self.last_records.get(&digest).copied().unwrap_or(0);
        let known = self.records(state, previous).next();
        let (start, mut added) = (self.bytes.len(), Vec::with_capacity(64 + state.0.len()));
        let state_position = known.map_or(start, |(position, _)| position);
        if known.is_none() {
            write_varint(&mut added, state.0.len() as u64);
            added.extend_from_slice(&state.0);
        }
        self.last_records.insert(digest, start + added.len());
        for number in [previous, state_position, results.len()] {
            write_varint(&mut added, number as u64);
        }
        results.iter().for_each(|result| encode(result, &mut added));
        self.bytes.extend_from_slice(&added);
    }

    /// Decodes the results of a state. There are none if no tree was run on it.
    pub fn load(&self, state: StateKey) -> StateResults {
        let digest = state.digest();
        let (last, mut results) = (self.last_records.get(&digest).copied().unwrap_or(0), Vec::new());
        for (_, mut position) in self.records(&state, last) {
            let count = read_varint(&self.bytes, &mut position);
            results.extend((0..count).map(|_| decode(|| read_varint(&self.bytes, &mut position))));
        }
        if !results.is_sorted_by_key(|result| (result.step, result.tree)) {
            results.sort_by_key(|result| (result.step, result.tree));
        }
        StateResults { is_sampled: is_sampled(digest), state, results }
    }
}

/// Appends the tree, the step, the leaf, the number of picks and the picks.
///
/// The step is 0 for `None`, and otherwise its outcome plus 1. The leaf is 0 if disabled, odd for an outcome,
/// and even for an exception.
fn encode(result: &DirectResult, bytes: &mut Vec<u8>) {
    let leaf = match result.leaf {
        Leaf::Disabled => 0,
        Leaf::Outcome(outcome) => 2 * u64::from(outcome) + 1,
        Leaf::Raised(error) => 2 * u64::from(error) + 2,
    };
    let step = result.step.map_or(0, |outcome| u64::from(outcome) + 1);
    for number in [u64::from(result.tree), step, leaf, result.picks.len() as u64] {
        write_varint(bytes, number);
    }
    result.picks.iter().for_each(|&pick| write_varint(bytes, u64::from(pick)));
}

#[inline]
fn decode(mut next: impl FnMut() -> u64) -> DirectResult {
    let tree = next() as u32;
    let step = next().checked_sub(1).map(|outcome| outcome as u32);
    let leaf = match next() {
        0 => Leaf::Disabled,
        odd if odd % 2 == 1 => Leaf::Outcome((odd / 2) as u32),
        even => Leaf::Raised((even / 2 - 1) as u32),
    };
    let mut picks = Picks::new();
    (0..next()).for_each(|_| picks.push(next() as u32));
    DirectResult { tree, step, picks, leaf }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(values: &[u32]) -> StateKey {
        StateKey::new(values.iter().copied())
    }

    #[test]
    fn new_slots_do_not_change_a_key() {
        assert!(key(&[0, 300]) == key(&[0, 300, 0, 0]));
        assert!(key(&[1, 0]) != key(&[0, 1]));
    }

    #[test]
    fn changes_are_the_slots_that_differ() {
        let changes = key(&[0, 2, 7, 0, 1]).changes_from(&key(&[5, 2, 3, 0, 0, 9]));
        assert_eq!(changes[..], [(0, 0), (2, 7), (4, 1), (5, 0)]);
    }

    #[test]
    fn results_accumulate_for_each_state() {
        let result = |tree, step, picks: &[u32], leaf| DirectResult { tree, step, picks: picks.into(), leaf };
        let branches =
            [result(200, None, &[0, 1], Leaf::Outcome(0)), result(200, None, &[1], Leaf::Raised(0))];
        let later = [result(3, None, &[], Leaf::Disabled), result(3, Some(0), &[], Leaf::Outcome(1))];
        let mut table = DirectTable::default();
        table.add(&key(&[1]), &branches);
        table.add(&key(&[2]), &branches);
        table.add(&key(&[1]), &later);
        let (first, second) = (table.load(key(&[1])), table.load(key(&[2])));
        assert_eq!(first.get(200, None), branches);
        assert_eq!((first.get(3, None), first.get(3, Some(0))), (&later[..1], &later[1..]));
        assert_eq!((second.get(200, None), second.get(3, None)), (&branches[..], &[][..]));
    }
}
