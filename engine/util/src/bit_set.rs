//! Sets of small integers, with one bit for each: {0, 2, 64} is the words `[0b101, 0b1]`.

use serde::{Deserialize, Serialize};

/// A bit set stored in a vector, an array or a borrowed slice. It never grows by itself: using a member
/// beyond its capacity panics.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct BitSet<Words = Vec<u64>> {
    pub words: Words,
}

/// A set of integers below 64 * W, which needs no allocation.
pub type FixedBitSet<const W: usize> = BitSet<[u64; W]>;

impl<Words: AsRef<[u64]>> BitSet<Words> {
    #[inline]
    pub fn capacity(&self) -> usize {
        64 * self.words.as_ref().len()
    }

    #[inline]
    pub fn contains(&self, member: u32) -> bool {
        self.words.as_ref()[member as usize / 64] >> (member % 64) & 1 == 1
    }

    #[inline]
    pub fn is_empty(&self) -> bool {
        self.words.as_ref().iter().all(|&word| word == 0)
    }

    pub fn count(&self) -> u32 {
        self.words.as_ref().iter().map(|word| word.count_ones()).sum()
    }

    /// Returns the first member at or after `from`, which may be beyond the capacity.
    #[inline]
    pub fn first_from(&self, from: u32) -> Option<u32> {
        let words = self.words.as_ref();
        let mut index = from as usize / 64;
        let mut word = words.get(index)? & (u64::MAX << (from % 64));
        while word == 0 {
            index += 1;
            word = *words.get(index)?;
        }
        Some(index as u32 * 64 + word.trailing_zeros())
    }
}

impl<Words: AsMut<[u64]>> BitSet<Words> {
    #[inline]
    pub fn insert(&mut self, member: u32) {
        self.words.as_mut()[member as usize / 64] |= 1 << (member % 64);
    }

    #[inline]
    pub fn remove(&mut self, member: u32) {
        self.words.as_mut()[member as usize / 64] &= !(1 << (member % 64));
    }

    /// Inserts or removes a member, without a branch.
    #[inline]
    pub fn set_member(&mut self, member: u32, is_member: bool) {
        let word = &mut self.words.as_mut()[member as usize / 64];
        *word = (*word & !(1 << (member % 64))) | (u64::from(is_member) << (member % 64));
    }

    /// Adds the members of a set of the same capacity.
    #[inline]
    pub fn union_with(&mut self, other: &BitSet<impl AsRef<[u64]>>) {
        for (word, other_word) in self.words.as_mut().iter_mut().zip(other.words.as_ref()) {
            *word |= other_word;
        }
    }
}

impl BitSet {
    pub fn with_capacity(capacity: usize) -> BitSet {
        BitSet { words: vec![0; capacity.div_ceil(64)] }
    }

    pub fn resize(&mut self, capacity: usize) {
        self.words.resize(capacity.div_ceil(64), 0);
    }
}

impl<const W: usize> FixedBitSet<W> {
    pub const EMPTY: Self = BitSet { words: [0; W] };
    pub const ALL: Self = BitSet { words: [u64::MAX; W] };

    #[inline]
    pub fn with(mut self, member: u32) -> Self {
        self.insert(member);
        self
    }

    #[inline]
    pub fn union(&self, other: &Self) -> Self {
        BitSet { words: std::array::from_fn(|index| self.words[index] | other.words[index]) }
    }

    #[inline]
    pub fn intersection(&self, other: &Self) -> Self {
        BitSet { words: std::array::from_fn(|index| self.words[index] & other.words[index]) }
    }

    #[inline]
    pub fn difference(&self, other: &Self) -> Self {
        BitSet { words: std::array::from_fn(|index| self.words[index] & !other.words[index]) }
    }

    #[inline]
    pub fn is_subset(&self, other: &Self) -> bool {
        (0..W).all(|index| self.words[index] & !other.words[index] == 0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn members_are_found_across_words() {
        let mut set = BitSet::with_capacity(64);
        set.insert(63);
        set.resize(130);
        set.set_member(129, true);
        assert!(set.contains(63) && !set.contains(64));
        assert_eq!(set.count(), 2);
        assert_eq!([63, 64, 130, 999].map(|from| set.first_from(from)), [Some(63), Some(129), None, None]);
        set.remove(129);
        set.set_member(63, false);
        assert!(set.is_empty());
    }

    #[test]
    fn set_operations_cover_all_words() {
        let empty = FixedBitSet::<2>::EMPTY;
        let (mut left, right) = (empty.with(1).with(70), empty.with(70).with(127));
        assert_eq!(left.union(&right), left.with(127));
        assert_eq!(left.intersection(&right), empty.with(70));
        assert_eq!(left.difference(&right), empty.with(1));
        assert!(!right.is_subset(&left));
        left.union_with(&right);
        assert!(right.is_subset(&left));
    }
}
