//! Sets of decision trees, as bits.
//!
//! Tree t is bit `t % 64` of word `t / 64`, so one operation handles 64 trees. There are three forms:
//!
//! * `TreeSet`, for sets that are nearly always empty, such as the violated properties;
//! * `SparseSet`, for sets that lie in few words, such as all invariants;
//! * `ReadSets`, which has a set for each slot of the state: the trees that have read it.

use dscheck_util::bit_set::BitSet;
use dscheck_util::records::Record;
use serde::{Deserialize, Serialize};

/// A bit set that counts its members, so that `is_empty` takes constant time.
#[derive(Default, Clone, PartialEq, Serialize, Deserialize)]
pub struct TreeSet {
    bits: BitSet,
    len: usize,
}

impl TreeSet {
    pub fn resize(&mut self, trees: usize) {
        self.bits.resize(trees);
    }

    pub fn is_empty(&self) -> bool {
        self.len == 0
    }

    #[inline]
    pub fn insert(&mut self, tree: u32) {
        self.len += usize::from(!self.bits.contains(tree));
        self.bits.insert(tree);
    }

    #[inline]
    pub fn remove(&mut self, tree: u32) {
        self.len -= usize::from(self.bits.contains(tree));
        self.bits.remove(tree);
    }

    #[inline]
    pub(crate) fn set_member(&mut self, tree: u32, is_member: bool) {
        if is_member { self.insert(tree) } else { self.remove(tree) }
    }

    pub fn contains(&self, tree: u32) -> bool {
        (tree as usize) < self.bits.capacity() && self.bits.contains(tree)
    }

    pub(crate) fn serialize(&mut self, record: &mut Record) {
        record.serialize_numbers(&mut self.bits.words);
        record.serialize_number(&mut self.len);
    }

    #[inline]
    pub(crate) fn first_from(&self, from: u32) -> Option<u32> {
        if self.is_empty() { None } else { self.bits.first_from(from) }
    }
}

/// Iterates over the members in word number `word` of a set. For word 1 and `bits` 0b101, they are 64 and 66.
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
    pub fn intersects(&self, other: &BitSet) -> bool {
        self.words.iter().any(|&(word, trees)| other.words[word as usize] & trees != 0)
    }

    /// Adds a tree. Trees must be added in ascending order.
    pub fn push(&mut self, tree: u32) {
        let bit = 1 << (tree % 64);
        match self.words.last_mut() {
            Some((word, bits)) if *word == tree / 64 => *bits |= bit,
            _ => self.words.push((tree / 64, bit)),
        }
    }
}

/// Which slots each tree read when it was last evaluated.
///
/// A slot is represented by its `Field::dependency_bit`. The matrix is also stored transposed, to find all
/// trees that depend on a changed slot at once:
///
/// ```text
/// masks   tree 0: bits {0, 2}   tree 1: bits {2}
/// rows    bit 0: trees {0}      bit 2: trees {0, 1}
/// ```
#[derive(Default)]
pub struct ReadSets {
    /// For each tree, the bits of its slots.
    masks: Vec<u64>,
    /// The transposed masks: one set of trees for each of the 64 bits.
    rows: Vec<u64>,
    /// The number of words in each of those sets.
    row_words: usize,
}

impl ReadSets {
    /// Grows to this number of trees. A new tree depends on every slot, since its reads are not known yet.
    pub fn resize(&mut self, trees: usize) {
        let old_count = self.masks.len();
        if trees.div_ceil(64) > self.row_words {
            // The rows get longer, so they are built again. `set` flips only the bits that differ from a
            // tree's mask, so the masks must start from 0 too.
            self.row_words = trees.div_ceil(64).next_power_of_two();
            self.rows = vec![0; 64 * self.row_words];
            let masks = std::mem::take(&mut self.masks);
            self.masks = vec![0; old_count];
            masks.iter().enumerate().for_each(|(tree, &mask)| self.set(tree as u32, mask));
        }
        self.masks.resize(trees, 0);
        (old_count..trees).for_each(|tree| self.set(tree as u32, u64::MAX));
    }

    /// Sets the mask of a tree, and flips the bits of `rows` that differ.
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
