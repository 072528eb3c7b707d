//! A lossy cache of the partial states in which properties hold.
//!
//! Properties mostly read a few variables of the processes, and not the messages in flight. A partial state
//! has only the bits that the properties read, and there are far fewer of those than states. If the
//! properties read the two lowest bits and hold in 0b0101, they also hold in 0b1001, and need not be
//! evaluated there.

use dscheck_util::bit_set::BitSet;

use crate::layout::Layout;
use crate::rules::{RuleSet, TreeKind};

/// The full size of the cache's keys, in words.
const CACHE_WORDS: usize = 1 << 15;
/// The most words that a partial state may have. With more, the cache is not used.
const MAX_KEY_WORDS: usize = 16;

/// The lookups in one trial of the cache. If at most half of them hit, the cache is not worth its cost. It
/// then pauses: it finds and stores nothing until the count of lookups has passed `PAUSE_LOOKUPS`.
const TRIAL_LOOKUPS: u32 = 1 << 14;
const PAUSE_LOOKUPS: u32 = 1 << 18;

/// The bits of a state that some decision trees observe.
#[derive(Default, Clone, PartialEq)]
pub struct ObservedBits {
    /// A (word index, mask) pair for each word that has any. Empty if the cache is not used.
    masks: Vec<(usize, u64)>,
    /// The slots that own those bits, in order.
    slots: Vec<u32>,
    /// The trees. The cached values say nothing about a tree that is added later. With this field, such a
    /// tree makes the `ObservedBits` differ, and so clears the cache, even if it observes no new bit.
    trees: Vec<u32>,
}

impl ObservedBits {
    pub fn new(rules: &RuleSet, layout: &Layout, kinds: &[TreeKind]) -> ObservedBits {
        let is_selected = |&tree: &u32| kinds.contains(&rules.forest.trees[tree as usize].kind);
        ObservedBits::of_trees(
            rules,
            layout,
            (0..rules.forest.trees.len() as u32).filter(is_selected).collect(),
        )
    }

    pub(crate) fn of_trees(rules: &RuleSet, layout: &Layout, trees: Vec<u32>) -> ObservedBits {
        let mut selected = BitSet::with_capacity(rules.forest.trees.len());
        trees.iter().for_each(|&tree| selected.insert(tree));
        let is_property = |&tree: &u32| selected.contains(tree);
        let (mut words, mut slots) = (vec![0; layout.words], Vec::new());
        for (slot, field) in (0..).zip(&layout.fields) {
            if field.mask != 0 && rules.slots[slot as usize].observers.iter().any(is_property) {
                slots.push(slot);
                words[field.word as usize] |= field.mask << field.shift;
            }
        }
        let masks: Vec<_> = words.into_iter().enumerate().filter(|&(_, mask)| mask != 0).collect();
        if masks.len() > MAX_KEY_WORDS {
            ObservedBits::default()
        } else {
            ObservedBits { masks, slots, trees }
        }
    }

    pub fn is_empty(&self) -> bool {
        self.masks.is_empty()
    }

    pub fn contains(&self, slot: u32) -> bool {
        self.slots.binary_search(&slot).is_ok()
    }
}

/// A map from partial states to values; with `()`, an entry only says that the properties hold. It is
/// direct-mapped, and keys are compared in full.
#[derive(Default)]
pub struct PartialStateCache<Value> {
    bits: ObservedBits,
    /// The key of each entry, with one word for each mask. The cache starts small, and is cleared when it
    /// grows.
    keys: Vec<u64>,
    /// The value of each entry; `None` if the entry is unused.
    values: Vec<Option<Value>>,
    insertions: usize,
    /// The lookups and the hits since the current trial began; see `TRIAL_LOOKUPS`.
    lookups: u32,
    hits: u32,
}

impl<Value: Copy + Default> PartialStateCache<Value> {
    pub fn new(bits: &ObservedBits) -> Self {
        PartialStateCache { bits: bits.clone(), ..PartialStateCache::default() }
    }

    /// Selects the bits, and clears the cache if they have changed.
    pub fn set_bits(&mut self, bits: &ObservedBits) {
        if self.bits != *bits {
            *self = PartialStateCache::new(bits);
        }
    }

    /// Hashes the observed bits of a state to the index of an entry.
    #[inline]
    fn entry_of(&self, words: &[u64]) -> usize {
        let mix = |hash: u64, &(word, mask): &(usize, u64)| {
            (hash.rotate_left(32) ^ words[word] & mask).wrapping_mul(0x9E37_79B9_7F4A_7C15)
        };
        // Multiplying and taking the high half maps the hash to `0..values.len()` without a division.
        ((u128::from(self.bits.masks.iter().fold(0, mix)) * self.values.len() as u128) >> 64) as usize
    }

    #[inline]
    fn has_key(&self, entry: usize, words: &[u64]) -> bool {
        let masks = &self.bits.masks;
        let is_equal = |(&(word, mask), &key): (&(usize, u64), &u64)| words[word] & mask == key;
        masks.iter().zip(&self.keys[entry * masks.len()..]).all(is_equal)
    }

    #[inline]
    pub fn get(&mut self, words: &[u64]) -> Option<&Value> {
        self.lookups += 1;
        if self.is_paused() {
            // A new trial begins at once after a good one, and otherwise after the pause.
            if 2 * self.hits > TRIAL_LOOKUPS || self.lookups > PAUSE_LOOKUPS {
                (self.lookups, self.hits) = (0, 0);
            }
            return None;
        }
        let entry = self.entry_of(words);
        let value = self.values.get(entry)?.as_ref().filter(|_| self.has_key(entry, words))?;
        self.hits += 1;
        Some(value)
    }

    /// Like `get`, but does not count for a trial.
    pub fn peek(&self, words: &[u64]) -> Option<&Value> {
        let entry = self.entry_of(words);
        self.values.get(entry)?.as_ref().filter(|_| self.has_key(entry, words))
    }

    fn is_paused(&self) -> bool {
        self.lookups > TRIAL_LOOKUPS
    }

    pub fn is_active(&self) -> bool {
        !self.bits.is_empty() && !self.is_paused()
    }

    /// Returns the value of a partial state, which is the default if it is new; `None` if the cache is off.
    #[inline]
    pub fn insert(&mut self, words: &[u64]) -> Option<&mut Value> {
        if !self.is_active() {
            return None;
        }
        let key_words = self.bits.masks.len();
        self.insertions += 1;
        // Grow eightfold, up to the full size, once the insertions exceed a quarter of the entries.
        if 4 * self.insertions > self.values.len() && self.keys.len() < CACHE_WORDS {
            let size = (8 * self.keys.len()).clamp(MAX_KEY_WORDS, CACHE_WORDS);
            (self.keys, self.values) = (vec![0; size], vec![None; size / key_words]);
        }
        let entry = self.entry_of(words);
        if !self.has_key(entry, words) {
            self.values[entry] = None;
            for (&(word, mask), key) in self.bits.masks.iter().zip(&mut self.keys[entry * key_words..]) {
                *key = words[word] & mask;
            }
        }
        Some(self.values[entry].get_or_insert_default())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_observed_bits_matter_until_they_change() {
        let mut cache = PartialStateCache::<()>::default();
        cache.set_bits(&ObservedBits { masks: vec![(0, 0b01), (2, 0b10)], ..ObservedBits::default() });
        cache.insert(&[0b11, 7, 0b10]);
        assert!(cache.get(&[0b01, 0, 0b11]).is_some());
        assert!(cache.get(&[0b11, 7, 0b00]).is_none() && cache.get(&[0; 3]).is_none());
        cache.set_bits(&ObservedBits { masks: vec![(0, 0b11), (2, 0b10)], ..ObservedBits::default() });
        assert!(cache.get(&[0b01, 0, 0b11]).is_none());
    }
}
