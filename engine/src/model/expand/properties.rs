//! A lossy cache of the partial states in which all invariants hold.
//!
//! Invariants mostly read a few variables of the processes, and not the messages in flight. Their results
//! depend on those slots alone, which have far fewer distinct values than there are states.

use crate::model::layout::Layout;
use crate::model::rules::{RuleSet, TreeKind};

/// The size of the cache in words, and the most words that a partial state may have.
const CACHE_WORDS: usize = 1 << 15;
const MAX_KEY_WORDS: usize = 16;

/// After this many lookups, the cache pauses for `PAUSE_LOOKUPS` if most of them have missed.
const TRIAL_LOOKUPS: u32 = 1 << 14;
const PAUSE_LOOKUPS: u32 = 1 << 18;

/// The bits that invariants observe.
#[derive(Default, Clone, PartialEq)]
pub struct PropertyBits {
    /// Each word that has any, with their mask. Empty if the cache is not used.
    masks: Vec<(usize, u64)>,
    invariants: usize,
}

impl PropertyBits {
    pub fn new(rules: &RuleSet, layout: &Layout) -> PropertyBits {
        let is_property = |&tree: &u32| rules.forest.trees[tree as usize].kind == TreeKind::Always;
        let mut words = vec![0; layout.words];
        for (slot, field) in rules.slots.iter().zip(&layout.fields) {
            if slot.observers.iter().any(is_property) {
                words[field.word as usize] |= field.mask << field.shift;
            }
        }
        let masks: Vec<_> = words.into_iter().enumerate().filter(|&(_, mask)| mask != 0).collect();
        let invariants = (0..rules.forest.trees.len() as u32).filter(is_property).count();
        if masks.len() > MAX_KEY_WORDS { PropertyBits::default() } else { PropertyBits { masks, invariants } }
    }
}

/// Direct-mapped: a new entry overwrites an old one. Keys are compared in full.
#[derive(Default)]
pub struct PropertyCache {
    bits: PropertyBits,
    /// Allocated at the first insertion.
    keys: Vec<u64>,
    is_filled: Vec<bool>,
    lookups: u32,
    hits: u32,
}

impl PropertyCache {
    /// Selects the bits, and clears the cache if they have changed.
    pub fn set_bits(&mut self, bits: &PropertyBits) {
        if self.bits != *bits {
            *self = PropertyCache { bits: bits.clone(), ..PropertyCache::default() };
        }
    }

    #[inline]
    fn entry_of(&self, words: &[u64]) -> usize {
        let mix = |hash: u64, &(word, mask): &(usize, u64)| {
            (hash.rotate_left(32) ^ words[word] & mask).wrapping_mul(0x9E37_79B9_7F4A_7C15)
        };
        ((u128::from(self.bits.masks.iter().fold(0, mix)) * self.is_filled.len() as u128) >> 64) as usize
    }

    #[inline]
    pub fn contains(&mut self, words: &[u64]) -> bool {
        self.lookups += 1;
        if self.is_paused() {
            if 2 * self.hits > TRIAL_LOOKUPS || self.lookups > PAUSE_LOOKUPS {
                (self.lookups, self.hits) = (0, 0);
            }
            return false;
        }
        let (entry, masks) = (self.entry_of(words), &self.bits.masks);
        let is_equal = |(&(word, mask), &key): (&(usize, u64), &u64)| words[word] & mask == key;
        let is_hit = self.is_filled.get(entry) == Some(&true)
            && masks.iter().zip(&self.keys[entry * masks.len()..]).all(is_equal);
        self.hits += u32::from(is_hit);
        is_hit
    }

    fn is_paused(&self) -> bool {
        self.lookups > TRIAL_LOOKUPS
    }

    #[inline]
    pub fn insert(&mut self, words: &[u64]) {
        let key_words = self.bits.masks.len();
        if key_words == 0 || self.is_paused() {
            return;
        }
        if self.keys.is_empty() {
            (self.keys, self.is_filled) = (vec![0; CACHE_WORDS], vec![false; CACHE_WORDS / key_words]);
        }
        let entry = self.entry_of(words);
        self.is_filled[entry] = true;
        for (&(word, mask), key) in self.bits.masks.iter().zip(&mut self.keys[entry * key_words..]) {
            *key = words[word] & mask;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_observed_bits_matter_until_they_change() {
        let mut cache = PropertyCache::default();
        cache.set_bits(&PropertyBits { masks: vec![(0, 0b01), (2, 0b10)], invariants: 1 });
        cache.insert(&[0b11, 7, 0b10]);
        assert!(cache.contains(&[0b01, 0, 0b11]));
        assert!(!cache.contains(&[0b11, 7, 0b00]) && !cache.contains(&[0; 3]));
        cache.set_bits(&PropertyBits { masks: vec![(0, 0b11), (2, 0b10)], invariants: 1 });
        assert!(!cache.contains(&[0b01, 0, 0b11]));
    }
}
