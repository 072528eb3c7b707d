//! Canonicalisation: maps each state to the representative of its orbit.
//!
//! Each cell has a random weight for each atom, which is 0 for the default value. The weights are symmetric:
//! (s1.term, 2) has the same weight for s1 as (s2.term, 2) has for s2. An atom's *signature* is the sum of
//! its weights over the cells of the state. Permuting a state thus permutes the signatures, so sorting the
//! atoms by signature maps all states of an orbit to the same one:
//!
//! ```text
//! state                        signatures   canonical state
//! s1.term = 2, s2.term = 1     90, 40       s1.term = 1, s2.term = 2
//! s1.term = 1, s2.term = 2     40, 90       the same
//! ```
//!
//! Atoms with equal signatures are usually *twins*: swapping them does not change the state, so their order
//! does not matter. Otherwise all orders that sort the signatures are tried, and the least resulting state is
//! chosen. So correctness does not depend on the weights: a collision only means more orders to try.
//!
//! The size of the orbit is the number of all permutations (`order`), divided by the size of the state's
//! stabiliser.

use dscheck_util::hashing::hash;

use super::images::{LANES, Permutation, Symmetry};
use crate::layout::Layout;

/// One thread's reusable buffers for canonicalisation. They are valid for one layout.
#[derive(Default)]
pub struct SymmetryScratch {
    /// The last parent state, and its signatures.
    parent: Vec<u64>,
    parent_signatures: Vec<u64>,
    /// False if the next call may have another parent, so that the two fields above must be updated.
    is_parent_current: bool,
    /// The signature of each atom in the current state.
    signatures: Vec<u64>,
    /// The permutation that produced the last canonical state.
    pub permutation: Permutation,
    /// The ids of the state's cells whose value is not 0.
    cells: Vec<u32>,
    /// For each atom, the first atom that it can be swapped with without changing the state.
    twins: Vec<usize>,
    /// For `choose_least`: the cells under the current permutation, and under the best one so far.
    images: Vec<u32>,
    least: Vec<u32>,
}

impl SymmetryScratch {
    /// Returns whether the last state was canonical already.
    #[inline]
    pub(crate) fn is_identity(&self) -> bool {
        self.permutation.iter().all(|&permutation| permutation == 0)
    }

    /// Must be called when the parent state changes.
    pub(crate) fn reset_parent(&mut self) {
        self.is_parent_current = false;
    }
}

impl Symmetry {
    /// Replaces the state in `words`, a successor of `parent`, by its canonical state. Returns the orbit
    /// size.
    #[inline]
    pub(crate) fn canonicalize(
        &self,
        layout: &Layout,
        parent: &[u64],
        words: &mut [u64],
        scratch: &mut SymmetryScratch,
    ) -> u32 {
        self.compute_signatures(layout, parent, words, scratch);
        let has_no_ties = self.sort_atoms(scratch);
        if has_no_ties && scratch.is_identity() {
            return self.order;
        }
        self.list_cells(layout, words, scratch);
        let stabilizer_size = if has_no_ties { 1 } else { self.break_ties(layout, words, scratch) };
        if scratch.is_identity() {
            return self.order / stabilizer_size;
        }
        words.fill(0);
        for &cell in &scratch.cells {
            let (slot, value) = self.cells[self.permute_cell(&scratch.permutation, cell) as usize];
            let field = layout.fields[slot as usize];
            words[field.word as usize] |= u64::from(value) << field.shift;
        }
        self.order / stabilizer_size
    }

    /// Computes the signatures incrementally from those of the parent.
    fn compute_signatures(
        &self,
        layout: &Layout,
        parent: &[u64],
        words: &[u64],
        scratch: &mut SymmetryScratch,
    ) {
        if !scratch.is_parent_current {
            // Derive the new parent's signatures from the previous parent's, using `signatures` as a
            // temporary copy. The first "previous parent" is the state of all zeros, whose signatures are 0.
            scratch.parent.resize(parent.len(), 0);
            scratch.parent_signatures.resize(self.atoms.next_multiple_of(LANES), 0);
            scratch.signatures.clone_from(&scratch.parent_signatures);
            self.update_signatures(
                layout,
                &scratch.parent,
                parent,
                &scratch.signatures,
                &mut scratch.parent_signatures,
            );
            scratch.parent.copy_from_slice(parent);
            scratch.is_parent_current = true;
        }
        self.update_signatures(layout, parent, words, &scratch.parent_signatures, &mut scratch.signatures);
    }

    /// Computes the signatures of the state `new` from those of the state `old`.
    ///
    /// For each slot that differs, it subtracts the weights of the old cell, and adds those of the new one.
    /// It handles `LANES` atoms at once, for SIMD instructions; sums past the last atom are never used.
    fn update_signatures(
        &self,
        layout: &Layout,
        old: &[u64],
        new: &[u64],
        old_signatures: &[u64],
        new_signatures: &mut [u64],
    ) {
        let lanes = |values: &[u64]| *values.first_chunk::<LANES>().expect("the values are padded");
        for first_atom in (0..self.atoms).step_by(LANES) {
            let mut sums = lanes(&old_signatures[first_atom..]);
            for ((&old, &new), slot_of_bit) in old.iter().zip(new).zip(&layout.slot_of_bit) {
                let mut changed = old ^ new;
                while changed != 0 {
                    let slot = slot_of_bit[changed.trailing_zeros() as usize];
                    let field = layout.fields[slot as usize];
                    changed &= !(field.mask << field.shift);
                    let weights = |word: u64| {
                        let cell =
                            self.cell_ids.get(slot, (word >> field.shift & field.mask) as u32) as usize;
                        lanes(&self.weights[cell * self.atoms + first_atom..])
                    };
                    let (removed, added) = (weights(old), weights(new));
                    for lane in 0..LANES {
                        sums[lane] = sums[lane].wrapping_add(added[lane]).wrapping_sub(removed[lane]);
                    }
                }
            }
            new_signatures[first_atom..][..LANES].copy_from_slice(&sums);
        }
    }

    fn list_cells(&self, layout: &Layout, words: &[u64], scratch: &mut SymmetryScratch) {
        scratch.cells.clear();
        for (index, &word) in words.iter().enumerate() {
            let mut remaining = word;
            while remaining != 0 {
                let slot = layout.slot_of_bit[index][remaining.trailing_zeros() as usize];
                let field = layout.fields[slot as usize];
                remaining &= !(field.mask << field.shift);
                scratch.cells.push(self.cell_ids.get(slot, (word >> field.shift & field.mask) as u32));
            }
        }
    }

    /// Sets `scratch.permutation` to the one that sorts the atoms of each class by signature, and then by
    /// number. Returns false if two atoms of a class have the same signature.
    fn sort_atoms(&self, scratch: &mut SymmetryScratch) -> bool {
        scratch.permutation.clear();
        let (mut first, mut has_no_ties) = (0, true);
        for class in &self.classes {
            let signatures = &scratch.signatures[first..first + class.size];
            first += class.size;
            if signatures.is_sorted_by(|signature, next| signature < next) {
                scratch.permutation.push(0);
                continue;
            }
            // `number_of` takes the new positions of the atoms as the digits of a number in base
            // `class.size`. The signatures 90, 40, 40 give the positions 2, 0, 1, and so 2 * 9 + 0 * 3 + 1.
            let mut digits = 0;
            for (atom, signature) in signatures.iter().enumerate() {
                let equal_before = signatures[..atom].iter().filter(|&other| other == signature).count();
                has_no_ties &= equal_before == 0;
                let rank = signatures.iter().filter(|&other| other < signature).count() + equal_before;
                digits = digits * class.size + rank;
            }
            scratch.permutation.push(class.number_of(digits));
        }
        has_no_ties
    }

    /// Sets `scratch.permutation` to the one that gives the least state, among those that sort the
    /// signatures. Returns the size of the state's stabiliser.
    ///
    /// With three nodes whose signatures are all equal:
    ///
    /// ```text
    /// state                             twins       orders tried   give the least   stabiliser   orbit
    /// all have term 1                   all three   none           -                3! = 6       1
    /// a ring: s1 -> s2 -> s3 -> s1      none        6              3 (rotations)    3            2
    /// ```
    ///
    /// If all tied atoms are twins, every sorting permutation gives the same state, so the one from
    /// `sort_atoms` stays. Otherwise, note that as many permutations give the least state as there are in the
    /// stabiliser. Of those that differ only in the order of twins, just one is tried. So the count from
    /// `choose_least` is multiplied by the number of orders of the twins.
    fn break_ties(&self, layout: &Layout, words: &[u64], scratch: &mut SymmetryScratch) -> u32 {
        let mut stabilizer_size = 1;
        let mut has_ties_between_non_twins = false;
        self.find_twins(layout, words, scratch);
        for (atom, twin) in scratch.twins.iter().enumerate() {
            // The i-th atom of a set of twins contributes the factor i, so k twins contribute k!.
            stabilizer_size *= scratch.twins[..=atom].iter().filter(|&other| other == twin).count() as u32;
        }
        let mut first = 0;
        for class in &self.classes {
            let atoms = first..first + class.size;
            has_ties_between_non_twins |= atoms.clone().any(|atom| {
                (first..atom).any(|other| {
                    scratch.signatures[other] == scratch.signatures[atom]
                        && scratch.twins[other] != scratch.twins[atom]
                })
            });
            first = atoms.end;
        }
        if has_ties_between_non_twins {
            stabilizer_size * self.choose_least(&self.sorting_permutations(scratch), scratch)
        } else {
            stabilizer_size
        }
    }

    /// Returns all permutations that sort the atoms by signature, and twins by number.
    fn sorting_permutations(&self, scratch: &SymmetryScratch) -> Vec<Permutation> {
        let mut permutations: Vec<Permutation> = vec![Vec::new()];
        let mut first = 0;
        for class in &self.classes {
            let signatures = &scratch.signatures[first..first + class.size];
            let twins = &scratch.twins[first..first + class.size];
            // Whether `to`, which has the new position of each atom, orders `atom < other` correctly. Tied
            // atoms that are not twins may take either order. Any other pair is reversed exactly if `atom`
            // has the greater signature, so twins keep their order.
            let in_order = |to: &[u8], atom: usize, other: usize| {
                let ordering = signatures[atom].cmp(&signatures[other]);
                ordering.is_eq() && twins[atom] != twins[other] || ordering.is_gt() == (to[atom] > to[other])
            };
            let is_sorting = |&number: &u32| {
                let to = &class.all[number as usize];
                (0..class.size).all(|other| (0..other).all(|atom| in_order(to, atom, other)))
            };
            let sorting: Vec<u32> = (0..class.all.len() as u32).filter(is_sorting).collect();
            let extend_prefix = |prefix: &Permutation| {
                let prefix = prefix.clone();
                sorting.iter().map(move |&next| prefix.iter().copied().chain([next]).collect::<Permutation>())
            };
            permutations = permutations.iter().flat_map(extend_prefix).collect();
            first += class.size;
        }
        permutations
    }

    /// Finds the twins: atoms that can be swapped without changing the state.
    ///
    /// A swap leaves the state unchanged if the state has the image of each of its nonzero cells. Two twins
    /// of one atom are twins of each other, so the first atom of each set of twins identifies the set.
    fn find_twins(&self, layout: &Layout, words: &[u64], scratch: &mut SymmetryScratch) {
        scratch.twins.clear();
        let mut first = 0;
        for (number, class) in self.classes.iter().enumerate() {
            for atom in 0..class.size {
                let is_twin = |&other: &usize| {
                    if scratch.signatures[first + other] != scratch.signatures[first + atom] {
                        return false;
                    }
                    let images =
                        &self.images[number][class.transpositions[other * class.size + atom] as usize];
                    let is_preserved = |&cell: &u32| {
                        let (slot, value) = self.cells[images[cell as usize] as usize];
                        layout.fields[slot as usize].get(words) == value
                    };
                    scratch.cells.iter().all(is_preserved)
                };
                let twin = (0..atom).find(is_twin).unwrap_or(atom);
                scratch.twins.push(first + twin);
            }
            first += class.size;
        }
    }

    /// Chooses the permutation that gives the least state. Returns how many give it.
    fn choose_least(&self, permutations: &[Permutation], scratch: &mut SymmetryScratch) -> u32 {
        let (mut least_sum, mut count) = (u64::MAX, 0);
        for permutation in permutations {
            scratch.images.clear();
            scratch.images.extend(scratch.cells.iter().map(|&cell| self.permute_cell(permutation, cell)));
            // Any fixed total order of states will do. The sum of the cells' hashes needs no sorting, and
            // nearly always decides between different states. Equal sums are decided by the sorted cells.
            let sum =
                scratch.images.iter().fold(0, |sum: u64, &cell| sum.wrapping_add(hash(u64::from(cell))));
            let mut ordering = sum.cmp(&least_sum);
            if count > 0 && ordering.is_eq() {
                scratch.images.sort_unstable();
                scratch.least.sort_unstable();
                ordering = scratch.images.cmp(&scratch.least);
            }
            if count == 0 || ordering.is_lt() {
                (least_sum, count) = (sum, 1);
                std::mem::swap(&mut scratch.least, &mut scratch.images);
                scratch.permutation.clone_from(permutation);
            } else if ordering.is_eq() {
                count += 1;
            }
        }
        count
    }
}

#[cfg(test)]
mod tests {
    use super::super::images::SwapImages;
    use super::super::permutations::swap_adjacent;
    use super::*;
    use crate::rules::RuleSet;
    use std::collections::BTreeSet;

    /// A test model with two classes of atoms. Each atom has a slot that holds a number or an atom, and each
    /// pair of atoms has a slot that holds a number. One more slot is global.
    struct TestModel {
        sizes: [usize; 2],
        rules: RuleSet,
        symmetry: Symmetry,
    }

    const NUMBERS: usize = 2;

    impl TestModel {
        fn new(sizes: [usize; 2]) -> TestModel {
            let mut rules = RuleSet::default();
            let atoms = sizes[0] + sizes[1];
            let values = [vec![NUMBERS + atoms; atoms], vec![NUMBERS; atoms * atoms], vec![3]].concat();
            for &size in &values {
                let slot = rules.add_slot(false);
                rules.grow_slot(slot, size as u32);
            }
            let cells: Vec<(u32, u32)> = (0..values.len() as u32)
                .flat_map(|slot| (0..values[slot as usize] as u32).map(move |value| (slot, value)))
                .collect();
            let mut model =
                TestModel { sizes, rules, symmetry: Symmetry::new(&sizes).expect("the classes are small") };
            let swaps: Vec<SwapImages> = [0, sizes[0]]
                .into_iter()
                .zip(sizes)
                .flat_map(|(first, size)| first..first + size - 1)
                .map(|position| SwapImages {
                    cells: cells
                        .iter()
                        .map(|&cell| model.permute_cell(cell, |atom| swap_adjacent(atom, position)))
                        .collect(),
                    ..SwapImages::default()
                })
                .collect();
            model.symmetry.extend(&cells, &swaps).expect("the swaps form a group action");
            model
        }

        fn permute_cell(&self, (slot, value): (u32, u32), to: impl Fn(usize) -> usize) -> (u32, u32) {
            let atoms = self.sizes[0] + self.sizes[1];
            let (slot, value) = (slot as usize, value as usize);
            let new_slot = match slot {
                _ if slot < atoms => to(slot),
                _ if slot < atoms + atoms * atoms => {
                    atoms + to((slot - atoms) / atoms) * atoms + to((slot - atoms) % atoms)
                }
                _ => slot,
            };
            let new_value =
                if slot < atoms && value >= NUMBERS { NUMBERS + to(value - NUMBERS) } else { value };
            (new_slot as u32, new_value as u32)
        }

        /// Computes the orbit of a state from the definition.
        fn orbit(&self, values: &[u32]) -> BTreeSet<Vec<u32>> {
            let mut orbit = BTreeSet::from([values.to_vec()]);
            let mut stack = vec![values.to_vec()];
            let swap_ranges = [0..self.sizes[0] - 1, self.sizes[0]..self.sizes[0] + self.sizes[1] - 1];
            while let Some(state) = stack.pop() {
                for position in swap_ranges.iter().cloned().flatten() {
                    let mut next = vec![0; state.len()];
                    for (slot, &value) in state.iter().enumerate() {
                        let (slot, value) =
                            self.permute_cell((slot as u32, value), |atom| swap_adjacent(atom, position));
                        next[slot as usize] = value;
                    }
                    if orbit.insert(next.clone()) {
                        stack.push(next);
                    }
                }
            }
            orbit
        }
    }

    #[test]
    fn all_states_of_an_orbit_have_the_same_canonical_member() {
        let mut seed = 1;
        for sizes in [[2, 2], [3, 2], [4, 2], [3, 3]] {
            let model = TestModel::new(sizes);
            let layout = Layout::new(&model.rules, model.rules.slots.len());
            let mut scratch = SymmetryScratch::default();
            for round in 0..60 {
                let random = |size: u32, seed: &mut u64| {
                    *seed = hash(*seed + 1);
                    // Most values are 0, so that many states have ties.
                    if *seed >> 32 & 7 < round % 8 { (*seed >> 40) as u32 % size } else { 0 }
                };
                let state: Vec<u32> =
                    model.rules.slots.iter().map(|slot| random(slot.size, &mut seed)).collect();
                let orbit = model.orbit(&state);
                let mut representatives = BTreeSet::new();
                let mut parent = vec![0; layout.words];
                scratch.reset_parent();
                for member in &orbit {
                    let mut words = vec![0; layout.words];
                    layout.encode(member, &mut words);
                    assert_eq!(
                        model.symmetry.canonicalize(&layout, &parent, &mut words, &mut scratch),
                        orbit.len() as u32
                    );
                    assert_eq!(
                        model.symmetry.permute_state(&scratch.permutation, member),
                        layout.decode(&words)
                    );
                    representatives.insert(layout.decode(&words));
                    if random(2, &mut seed) == 1 {
                        layout.encode(member, &mut parent);
                        scratch.reset_parent();
                    }
                }
                assert_eq!(representatives.len(), 1, "{sizes:?} {state:?}");
                assert!(representatives.is_subset(&orbit));
            }
        }
    }
}
