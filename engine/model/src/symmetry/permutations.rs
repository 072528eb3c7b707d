//! The permutations of one class of atoms, numbered.
//!
//! A permutation is written as the list of the images of atoms 0, 1, and so on. The list is built
//! breadth-first from the identity, by adjacent transpositions. For three atoms:
//!
//! ```text
//! number   images      derived from
//! 0        [0, 1, 2]
//! 1        [1, 0, 2]   number 0, at position 0
//! 2        [0, 2, 1]   number 0, at position 1
//! 3        [2, 0, 1]   number 1, at position 1
//! 4        [1, 2, 0]   number 2, at position 0
//! 5        [2, 1, 0]   number 3, at position 0
//! ```
//!
//! The transposition at position p swaps the values p and p + 1, wherever they are in the list. So number 3
//! comes from `[1, 0, 2]` by exchanging the 1 and the 2.

use serde::{Deserialize, Serialize};

/// Classes must be small: symmetry reduction stores, for each value of each variable of the model, what that
/// value becomes under each of the n! permutations.
pub const MAX_ATOMS: usize = 6;

#[derive(Serialize, Deserialize)]
pub struct ClassPermutations {
    /// The number of atoms.
    pub size: usize,
    /// For each permutation, the image of each atom.
    pub all: Vec<Vec<u8>>,
    /// For each permutation, a (position, earlier permutation) pair: it equals the earlier one followed by
    /// the adjacent transposition at that position. The identity has the placeholder (0, 0).
    pub derivations: Vec<(usize, u32)>,
    /// The number of the permutation that swaps atoms a and b, at index `a * size + b`.
    pub transpositions: Vec<u32>,
    /// The number of each permutation, indexed by its images read as digits in base `size`. An index that is
    /// no permutation has `u16::MAX`. For example, `[1, 0, 2]` is at index 1 * 9 + 0 * 3 + 2 = 11.
    numbers: Vec<u16>,
}

impl ClassPermutations {
    pub fn new(size: usize) -> ClassPermutations {
        let unassigned = vec![u16::MAX; size.pow(size as u32)];
        let (all, derivations, transpositions) = (Vec::new(), Vec::new(), Vec::new());
        let mut class = ClassPermutations { size, all, derivations, transpositions, numbers: unassigned };
        class.add((0..size as u8).collect(), (0, 0));
        let mut from = 0;
        while from < class.all.len() {
            for position in 0..size.saturating_sub(1) {
                let images = class.swapped(from as u32, position);
                if class.numbers[class.digits(&images)] == u16::MAX {
                    class.add(images, (position, from as u32));
                }
            }
            from += 1;
        }
        let pairs = (0..size).flat_map(|first| (0..size).map(move |second| (first, second)));
        class.transpositions = pairs.map(|(first, second)| class.transposition(first, second)).collect();
        class
    }

    fn add(&mut self, images: Vec<u8>, derivation: (usize, u32)) {
        let index = self.digits(&images);
        self.numbers[index] = self.all.len() as u16;
        self.all.push(images);
        self.derivations.push(derivation);
    }

    /// Returns the images of `permutation` followed by the transposition of `position` and `position + 1`.
    fn swapped(&self, permutation: u32, position: usize) -> Vec<u8> {
        self.all[permutation as usize]
            .iter()
            .map(|&atom| swap_adjacent(atom as usize, position) as u8)
            .collect()
    }

    fn digits(&self, images: &[u8]) -> usize {
        images.iter().fold(0, |sum, &digit| sum * self.size + usize::from(digit))
    }

    pub fn number(&self, images: &[u8]) -> u32 {
        self.number_of(self.digits(images))
    }

    /// Returns the number of the permutation whose images are these digits.
    #[inline]
    pub(crate) fn number_of(&self, digits: usize) -> u32 {
        u32::from(self.numbers[digits])
    }

    /// Returns the permutation that applies `first` and then `second`.
    pub(crate) fn compose(&self, first: u32, second: u32) -> u32 {
        let second = &self.all[second as usize];
        let images: Vec<u8> = self.all[first as usize].iter().map(|&atom| second[atom as usize]).collect();
        self.number(&images)
    }

    /// Like `swapped`, but returns the number.
    pub(crate) fn after_swap(&self, permutation: u32, position: usize) -> u32 {
        self.number(&self.swapped(permutation, position))
    }

    pub(crate) fn inverse(&self, permutation: u32) -> u32 {
        let mut inverse = vec![0; self.size];
        for (from, &to) in self.all[permutation as usize].iter().enumerate() {
            inverse[to as usize] = from as u8;
        }
        self.number(&inverse)
    }

    fn transposition(&self, first: usize, second: usize) -> u32 {
        let mut images: Vec<u8> = (0..self.size as u8).collect();
        images.swap(first, second);
        self.number(&images)
    }
}

/// Returns the image of `atom` under the transposition of `position` and `position + 1`.
pub fn swap_adjacent(atom: usize, position: usize) -> usize {
    match atom {
        _ if atom == position => position + 1,
        _ if atom == position + 1 => position,
        _ => atom,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn enumerates_all_permutations_with_inverses() {
        for (size, count) in [(1, 1), (2, 2), (3, 6), (4, 24)] {
            let class = ClassPermutations::new(size);
            assert_eq!(class.all.len(), count);
            for permutation in 0..count as u32 {
                assert_eq!(class.compose(permutation, class.inverse(permutation)), 0);
                assert_eq!(class.number(&class.all[permutation as usize]), permutation);
            }
        }
    }
}
