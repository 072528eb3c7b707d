//! The set of configurations of the sweep, without those that another one makes redundant.
//!
//! Suppose that a register has the value 1, and that a `write(1)` has timed out, so that it is optional. One
//! configuration has linearized that write, and another has not. The second can do all that the first can,
//! and still has the write for later. So it *dominates* the first, which is dropped.
//!
//! In general, two configurations are *comparable* if they have the same state and have linearized the same
//! required updates, apart from blind writes. One then dominates the other if it is at least as well placed
//! for each other open operation, as in the table below.
//!
//! ```text
//! operation      better            worse            because the better configuration
//! optional       not linearized    linearized       can still use the update, or never do so
//! read-only      linearized        not linearized   need not reach a state that fits the read any more
//! blind write    hidden            linearized       can still use the write
//! blind write    hidden            remaining        need not use the write
//! ```
//!
//! A blind write is *remaining* if it is neither linearized nor hidden. Of linearized and remaining, neither
//! is better than the other.
//!
//! The relaxed sweep *joins* comparable configurations: it replaces them by one that dominates both. That
//! keeps every linearization, but adds some that do not exist.

use dscheck_util::bit_set::FixedBitSet;
use dscheck_util::hashing::hash;

/// One way to linearize the events so far.
#[derive(Clone, Copy)]
pub struct Configuration<const W: usize> {
    /// The slots of the open operations that have taken effect.
    pub linearized: FixedBitSet<W>,
    /// Blind writes that may have taken effect unobserved, because another blind write did after their
    /// invocation.
    pub hidden: FixedBitSet<W>,
    pub state: u32,
    /// If the search is recording: the number of this configuration's last entry in the `Trail`. Otherwise 0.
    pub trail: u32,
}

/// The slots of the open operations, by kind.
#[derive(Clone, Copy)]
pub struct OpenSlots<const W: usize> {
    /// Updates that must take effect, other than blind writes.
    pub required: FixedBitSet<W>,
    pub read_only: FixedBitSet<W>,
    pub optional: FixedBitSet<W>,
    /// Blind writes that must take effect, possibly unobserved.
    pub blind: FixedBitSet<W>,
}

impl<const W: usize> OpenSlots<W> {
    /// Returns the operations that a configuration has used up or still has to linearize. A subset is better.
    #[inline]
    fn cost(&self, configuration: &Configuration<W>) -> Cost<W> {
        let Configuration { linearized, hidden, .. } = configuration;
        let used_updates = self.optional.union(&self.blind).intersection(linearized);
        let remaining_reads = self.read_only.difference(linearized);
        Cost {
            used_updates_and_remaining_reads: used_updates.union(&remaining_reads),
            remaining_blind_writes: self.blind.difference(hidden).difference(linearized),
        }
    }

    /// Returns the least configuration that dominates two comparable ones.
    fn join(&self, first: &Configuration<W>, second: &Configuration<W>) -> Configuration<W> {
        let in_both = first.linearized.intersection(&second.linearized);
        let in_either = first.linearized.union(&second.linearized);
        Configuration {
            linearized: in_both.union(&in_either.intersection(&self.read_only)),
            hidden: first.hidden.union(&second.hidden).union(&in_either).intersection(&self.blind),
            ..*first
        }
    }
}

/// What makes a configuration worse than a comparable one, as sets of slots.
struct Cost<const W: usize> {
    /// The optional updates and blind writes that are linearized, and the reads that are not. No slot is
    /// both an update and a read, so one set can hold both.
    used_updates_and_remaining_reads: FixedBitSet<W>,
    /// The blind writes that are neither linearized nor hidden. They need a set of their own, because a
    /// remaining write and a linearized one must not count as the same cost.
    remaining_blind_writes: FixedBitSet<W>,
}

impl<const W: usize> Cost<W> {
    #[inline]
    fn is_subset(&self, other: &Self) -> bool {
        self.used_updates_and_remaining_reads.is_subset(&other.used_updates_and_remaining_reads)
            && self.remaining_blind_writes.is_subset(&other.remaining_blind_writes)
    }
}

/// The end of a chain.
const NONE: u32 = u32::MAX;
/// The size up to which items are scanned linearly instead of hashed.
const MAX_UNINDEXED_ITEMS: usize = 12;

/// A set of configurations in which none dominates another.
///
/// A dominated item is only marked, so that the indices stay valid. An insertion compares the candidate with
/// the items of one chain, a list that is linked from newer items to older ones. While the set is small, one
/// chain has all items. Later each chain has the items that are comparable to each other, and a hash table
/// finds it.
pub struct Configurations<const W: usize> {
    items: Vec<Configuration<W>>,
    /// Per item: whether a later insertion superseded it.
    dominated: Vec<bool>,
    /// Per item: the next item in its chain.
    next: Vec<u32>,
    /// The hash table, with linear probing. A bucket holds 0 if it is free, and otherwise 1 plus the index of
    /// its chain's first item. The table is empty while the set is small.
    index: Vec<u32>,
    /// The number of items that are not dominated.
    live_count: usize,
    /// Whether comparable items are joined.
    is_joining: bool,
}

impl<const W: usize> Configurations<W> {
    pub fn new(is_joining: bool) -> Self {
        Configurations {
            items: Vec::new(),
            dominated: Vec::new(),
            next: Vec::new(),
            index: Vec::new(),
            live_count: 0,
            is_joining,
        }
    }

    pub fn clear(&mut self) {
        self.items.clear();
        self.dominated.clear();
        self.next.clear();
        self.index.clear();
        self.live_count = 0;
    }

    pub fn len(&self) -> usize {
        self.live_count
    }

    pub fn is_empty(&self) -> bool {
        self.live_count == 0
    }

    /// Iterates in insertion order.
    pub fn iter(&self) -> impl Iterator<Item = &Configuration<W>> {
        self.items
            .iter()
            .zip(&self.dominated)
            .filter(|(_, is_dominated)| !**is_dominated)
            .map(|(item, _)| item)
    }

    /// Iterates mutably. Changes must keep the configurations distinct, since they are not compared again.
    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Configuration<W>> {
        self.items
            .iter_mut()
            .zip(&self.dominated)
            .filter(|(_, is_dominated)| !**is_dominated)
            .map(|(item, _)| item)
    }

    /// Returns the first undominated item at or after `cursor`, and advances the cursor past it. Unlike
    /// `iter`, this allows insertions between calls.
    pub fn next_from(&self, cursor: &mut usize) -> Option<Configuration<W>> {
        while *cursor < self.items.len() {
            *cursor += 1;
            if !self.dominated[*cursor - 1] {
                return Some(self.items[*cursor - 1]);
            }
        }
        None
    }

    /// Inserts a configuration unless it is dominated, and removes those that it dominates. Returns the
    /// number of items that it was compared with.
    pub fn insert(&mut self, mut candidate: Configuration<W>, open_slots: &OpenSlots<W>) -> usize {
        let required_done = candidate.linearized.intersection(&open_slots.required);
        let cost = open_slots.cost(&candidate);
        let (bucket, mut current) = self.find_chain(&candidate, &required_done, open_slots);
        let head = current;
        let mut comparisons = 0;
        while current != NONE {
            comparisons += 1;
            let item_id = current as usize;
            // With an index, all items of the chain are comparable to the candidate.
            if !self.dominated[item_id]
                && (bucket.is_some()
                    || self.is_comparable(item_id, candidate.state, &required_done, open_slots))
            {
                let existing = open_slots.cost(&self.items[item_id]);
                if existing.is_subset(&cost) {
                    return comparisons;
                }
                if self.is_joining || cost.is_subset(&existing) {
                    self.dominated[item_id] = true;
                    self.live_count -= 1;
                }
                if self.is_joining {
                    candidate = open_slots.join(&candidate, &self.items[item_id]);
                    break; // it was the only comparable item
                }
            }
            current = self.next[item_id];
        }
        let item_id = self.items.len() as u32;
        self.items.push(candidate);
        self.dominated.push(false);
        self.live_count += 1;
        match bucket {
            Some(bucket) => {
                self.next.push(head);
                self.index[bucket] = item_id + 1;
                if 2 * self.items.len() > self.index.len() {
                    self.reindex(open_slots);
                }
            }
            None => {
                self.next.push(item_id.checked_sub(1).unwrap_or(NONE));
                if self.items.len() > MAX_UNINDEXED_ITEMS {
                    self.reindex(open_slots);
                }
            }
        }
        comparisons
    }

    #[inline]
    fn is_comparable(
        &self,
        item_id: usize,
        state: u32,
        required_done: &FixedBitSet<W>,
        open_slots: &OpenSlots<W>,
    ) -> bool {
        let item = &self.items[item_id];
        item.state == state && item.linearized.intersection(&open_slots.required) == *required_done
    }

    /// Returns the bucket and the chain head. Without an index, all items form one chain.
    #[inline]
    fn find_chain(
        &self,
        candidate: &Configuration<W>,
        required_done: &FixedBitSet<W>,
        open_slots: &OpenSlots<W>,
    ) -> (Option<usize>, u32) {
        if self.index.is_empty() {
            return (None, (self.items.len() as u32).checked_sub(1).unwrap_or(NONE));
        }
        let bucket = self.find_bucket(candidate.state, required_done, open_slots);
        (Some(bucket), self.index[bucket].checked_sub(1).unwrap_or(NONE))
    }

    /// Returns the bucket of the items that are comparable to such a configuration, or else an empty one.
    #[inline]
    fn find_bucket(&self, state: u32, required_done: &FixedBitSet<W>, open_slots: &OpenSlots<W>) -> usize {
        let mask = self.index.len() - 1;
        let seed = hash(u64::from(state));
        let mut bucket = required_done.words.iter().fold(seed, |sum, &word| hash(sum ^ word)) as usize & mask;
        while self.index[bucket] != 0
            && !self.is_comparable(self.index[bucket] as usize - 1, state, required_done, open_slots)
        {
            bucket = (bucket + 1) & mask;
        }
        bucket
    }

    fn reindex(&mut self, open_slots: &OpenSlots<W>) {
        let size = (4 * self.items.len()).next_power_of_two();
        self.index.clear();
        self.index.resize(size, 0);
        for item_id in 0..self.items.len() {
            let item = self.items[item_id];
            let bucket =
                self.find_bucket(item.state, &item.linearized.intersection(&open_slots.required), open_slots);
            self.next[item_id] = self.index[bucket].checked_sub(1).unwrap_or(NONE);
            self.index[bucket] = item_id as u32 + 1;
        }
    }
}
