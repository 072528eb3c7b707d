//! Bit sets of decision trees.

use serde::{Deserialize, Serialize};

use crate::util::records::Record;

#[derive(Default, Clone, Serialize, Deserialize)]
pub struct TreeSet {
    words: Vec<u64>,
    len: usize,
}

impl TreeSet {
    pub fn resize(&mut self, trees: usize) {
        self.words.resize(trees.div_ceil(64), 0);
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    #[inline]
    pub fn insert(&mut self, tree: u32) {
        let (word, bit) = (&mut self.words[tree as usize / 64], 1 << (tree % 64));
        self.len += usize::from(*word & bit == 0);
        *word |= bit;
    }

    #[inline]
    pub fn remove(&mut self, tree: u32) {
        let (word, bit) = (&mut self.words[tree as usize / 64], 1 << (tree % 64));
        self.len -= usize::from(*word & bit != 0);
        *word &= !bit;
    }

    #[inline]
    pub fn set_member(&mut self, tree: u32, is_member: bool) {
        if is_member { self.insert(tree) } else { self.remove(tree) }
    }

    pub fn contains(&self, tree: u32) -> bool {
        self.words.get(tree as usize / 64).is_some_and(|word| word >> (tree % 64) & 1 == 1)
    }

    pub fn serialize(&mut self, record: &mut Record) {
        record.serialize_numbers(&mut self.words);
        record.serialize_number(&mut self.len);
    }

    /// Returns the first member at or after `from`.
    #[inline]
    pub fn first_from(&self, from: u32) -> Option<u32> {
        if self.is_empty() { None } else { first_from(&self.words, from) }
    }
}

#[inline]
fn first_from(words: &[u64], from: u32) -> Option<u32> {
    let mut index = from as usize / 64;
    let mut word = words.get(index)? & (u64::MAX << (from % 64));
    while word == 0 {
        index += 1;
        word = *words.get(index)?;
    }
    Some(index as u32 * 64 + word.trailing_zeros())
}

/// A set of trees that changes in most states. Unlike `TreeSet`, it does not count its members.
#[derive(Default)]
pub struct TreeBits {
    pub words: Vec<u64>,
}

impl TreeBits {
    pub fn resize(&mut self, trees: usize) {
        self.words.resize(trees.div_ceil(64), 0);
    }

    pub fn is_empty(&self) -> bool {
        self.words.iter().all(|&word| word == 0)
    }

    #[inline]
    pub fn set_member(&mut self, tree: u32, is_member: bool) {
        let word = &mut self.words[tree as usize / 64];
        *word = *word & !(1 << (tree % 64)) | u64::from(is_member) << (tree % 64);
    }

    /// Returns the first member at or after `from`.
    #[inline]
    pub fn first_from(&self, from: u32) -> Option<u32> {
        first_from(&self.words, from)
    }

    /// Returns whether a member of `other` is in this set.
    pub fn intersects(&self, other: &SparseSet) -> bool {
        other.words.iter().any(|&(word, trees)| self.words[word as usize] & trees != 0)
    }
}

/// Iterates over the trees in one word of a set.
#[inline]
pub fn members(word: u32, mut bits: u64) -> impl Iterator<Item = u32> {
    std::iter::from_fn(move || {
        let tree = (bits != 0).then(|| word * 64 + bits.trailing_zeros());
        bits &= bits.wrapping_sub(1);
        tree
    })
}

/// A set of trees, as (word index, bits) pairs.
#[derive(Default)]
pub struct SparseSet {
    pub words: Vec<(u32, u64)>,
}

impl SparseSet {
    /// Adds a tree. Trees must be added in ascending order.
    pub fn push(&mut self, tree: u32) {
        let bit = 1 << (tree % 64);
        match self.words.last_mut() {
            Some((word, bits)) if *word == tree / 64 => *bits |= bit,
            _ => self.words.push((tree / 64, bit)),
        }
    }
}

/// For each tree, the mask of the slots read on its last walk (see `Field::dependency_bit`). Also stored
/// transposed, to find all trees that depend on a slot at once.
#[derive(Default)]
pub struct ReadSets {
    masks: Vec<u64>,
    /// The transposed masks: one set of trees for each of the 64 bits.
    rows: Vec<u64>,
    row_words: usize,
}

impl ReadSets {
    /// Adds trees, which initially depend on every slot.
    pub fn resize(&mut self, trees: usize) {
        let old_count = self.masks.len();
        if trees.div_ceil(64) > self.row_words {
            self.row_words = trees.div_ceil(64).next_power_of_two();
            self.rows = vec![0; 64 * self.row_words];
            let masks = std::mem::take(&mut self.masks);
            self.masks = vec![0; old_count];
            masks.iter().enumerate().for_each(|(tree, &mask)| self.set(tree as u32, mask));
        }
        self.masks.resize(trees, 0);
        (old_count..trees).for_each(|tree| self.set(tree as u32, u64::MAX));
    }

    #[inline]
    pub fn set(&mut self, tree: u32, mask: u64) {
        let mut flipped = self.masks[tree as usize] ^ mask;
        self.masks[tree as usize] = mask;
        while flipped != 0 {
            let row = flipped.trailing_zeros() as usize;
            self.rows[row * self.row_words + tree as usize / 64] ^= 1 << (tree % 64);
            flipped &= flipped - 1;
        }
    }

    /// Returns one word of the set of trees that depend on a dependency bit.
    #[inline]
    pub fn dependents(&self, dependency_bit: u8, word: u32) -> u64 {
        self.rows[dependency_bit as usize * self.row_words + word as usize]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dependents_are_the_trees_whose_mask_has_the_bit() {
        let mut read_sets = ReadSets::default();
        read_sets.resize(3);
        read_sets.set(0, 0b101);
        read_sets.set(1, 0b100);
        read_sets.set(2, 0);
        read_sets.resize(200); // changes the stride, and adds trees that depend on everything
        assert_eq!(read_sets.dependents(0, 0) & 0b111, 0b001);
        assert_eq!(read_sets.dependents(2, 0) & 0b111, 0b011);
        assert_eq!(read_sets.dependents(1, 0) & 0b111, 0);
        assert_eq!(read_sets.dependents(1, 2), u64::MAX);
    }

    #[test]
    fn a_set_counts_each_member_once() {
        let mut set = TreeSet::default();
        set.resize(130);
        set.insert(129);
        set.insert(129);
        set.insert(0);
        assert_eq!((set.first_from(0), set.first_from(1), set.first_from(130)), (Some(0), Some(129), None));
        set.remove(0);
        set.remove(129);
        assert!(set.is_empty());
    }
}
