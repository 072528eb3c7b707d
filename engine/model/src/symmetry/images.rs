//! The action of the symmetry group on states: what each permutation of nodes does to slots, values and
//! trees.
//!
//! A permutation can change both parts of a cell. Swapping s1 and s2 maps
//!
//! ```text
//! (s1.term, 3)          to  (s2.term, 3)
//! (s3.voted_for, s1)    to  (s3.voted_for, s2)
//! (s3.term, 3)          to  itself
//! ```
//!
//! Trees have images too, as `timeout(s1)` has `timeout(s2)`. So do `groups`, the lists of slots that encode
//! sets, which are unrelated to the symmetry group. An item is a cell, a tree or such a list.
//!
//! Python passes `Symmetry::extend` only the images under adjacent transpositions, the swaps of two
//! consecutive atoms. Every permutation is a sequence of those, so its images are derived. `extend` checks
//! that the result is a group action, and that the default value 0 maps to 0. A state can then be permuted by
//! mapping each of its nonzero cells.

use dscheck_util::hashing::hash;
use serde::{Deserialize, Serialize};

use super::permutations::{ClassPermutations, MAX_ATOMS, swap_adjacent};

/// The largest shift by which the weights of later slots are made smaller, in bits; see `assign_weights`.
const MAX_WEIGHT_SHIFT: u32 = 36;

/// The weights of this many atoms are added at once, with SIMD instructions. Sums past the last atom are
/// ignored.
pub const LANES: usize = 4;

/// An element of the symmetry group: for each class of atoms, the number of one of its permutations. 0 is the
/// identity.
pub type Permutation = Vec<u32>;

/// The images of new cells, trees and groups under one adjacent transposition.
#[derive(Default)]
pub struct SwapImages {
    pub cells: Vec<(u32, u32)>,
    pub trees: Vec<u32>,
    pub groups: Vec<u32>,
}

/// The id of the image of each cell, tree or group. Indexed by class, by the number of a permutation of that
/// class, and by the item's id.
type Images = Vec<Vec<Vec<u32>>>;

/// The symmetry group, and its action on everything that is known of the model so far.
#[derive(Serialize, Deserialize)]
pub struct Symmetry {
    pub classes: Vec<ClassPermutations>,
    /// Every permutation with its inverse. The identity comes first.
    pub permutations: Vec<(Permutation, Permutation)>,
    /// The (slot, value) pair of each cell id.
    pub cells: Vec<(u32, u32)>,
    pub cell_ids: CellIds,
    pub images: Images,
    trees: Images,
    groups: Images,
    /// For each adjacent transposition, the image of each cell.
    swaps: Vec<Vec<u32>>,
    /// A random weight for each (cell, atom) pair, at index `cell * atoms + atom`. `orbit` sorts the atoms of
    /// a state by their sums of weights. Pairs that a permutation maps to each other have the same weight,
    /// and default values have weight 0. It is padded by `LANES`.
    pub weights: Vec<u64>,
    /// The number of weights drawn so far, which seeds the next one.
    weight_count: u64,
    /// For each slot, whether some permutation moves one of its cells.
    is_moved: Vec<bool>,
    /// For each slot, whether a symmetry check has assumed that no permutation moves its cells.
    is_assumed_fixed: Vec<bool>,
    /// The number of comparisons that symmetry checks have made.
    pub comparisons: u64,
    /// A search stops once `comparisons` exceeds both this and an allowance that grows with its states.
    pub max_comparisons: Option<u64>,
    /// The number of permutations in the group.
    pub order: u32,
    /// The number of atoms. They are numbered class by class.
    pub atoms: usize,
}

/// The id of each cell, by slot and value. The tables of all slots share `ids`, where `u32::MAX` means that
/// there is no such cell.
#[derive(Default, Serialize, Deserialize)]
pub struct CellIds {
    /// The start and the capacity of each slot's table in `ids`.
    spans: Vec<(u32, u32)>,
    ids: Vec<u32>,
}

impl CellIds {
    #[inline]
    pub fn get(&self, slot: u32, value: u32) -> u32 {
        let (start, _) = self.spans[slot as usize];
        self.ids[(start + value) as usize]
    }

    fn find(&self, (slot, value): (u32, u32)) -> Option<u32> {
        let (start, capacity) = *self.spans.get(slot as usize)?;
        (value < capacity).then(|| self.ids[(start + value) as usize]).filter(|&cell| cell != u32::MAX)
    }

    fn put(&mut self, (slot, value): (u32, u32), cell: u32) {
        if self.spans.len() <= slot as usize {
            self.spans.resize(slot as usize + 1, (0, 0));
        }
        let (start, capacity) = self.spans[slot as usize];
        if value >= capacity {
            // A moved table leaves a hole; doubling keeps the holes smaller than the tables.
            let new_start = self.ids.len() as u32;
            let new_capacity = (value + 1).max(2 * capacity);
            self.ids.extend_from_within(start as usize..(start + capacity) as usize);
            self.ids.resize((new_start + new_capacity) as usize, u32::MAX);
            self.spans[slot as usize] = (new_start, new_capacity);
        }
        let (start, _) = self.spans[slot as usize];
        self.ids[(start + value) as usize] = cell;
    }
}

impl Symmetry {
    /// Creates the group for classes with these numbers of atoms.
    pub fn new(sizes: &[usize]) -> Result<Symmetry, String> {
        if sizes.iter().any(|size| !(2..=MAX_ATOMS).contains(size)) {
            return Err(format!("a symmetry class must have 2 to {MAX_ATOMS} atoms"));
        }
        let classes: Vec<ClassPermutations> =
            sizes.iter().map(|&size| ClassPermutations::new(size)).collect();
        let images: Images = classes.iter().map(|class| vec![Vec::new(); class.all.len()]).collect();
        Ok(Symmetry {
            permutations: enumerate_group(&classes),
            cells: Vec::new(),
            cell_ids: CellIds::default(),
            trees: images.clone(),
            groups: images.clone(),
            images,
            swaps: vec![Vec::new(); classes.iter().map(|class| class.size - 1).sum()],
            weights: Vec::new(),
            weight_count: 0,
            is_moved: Vec::new(),
            is_assumed_fixed: Vec::new(),
            comparisons: 0,
            max_comparisons: None,
            order: classes.iter().map(|class| class.all.len() as u32).product(),
            atoms: sizes.iter().sum(),
            classes,
        })
    }

    /// Returns the class and the position of each adjacent transposition.
    fn adjacent_swaps(&self) -> Vec<(usize, usize)> {
        let positions = |(class, permutations): (usize, &ClassPermutations)| {
            (0..permutations.size - 1).map(move |position| (class, position))
        };
        self.classes.iter().enumerate().flat_map(positions).collect()
    }

    /// Adds cells, trees and groups. Each transposition in `swaps` must permute the new items among
    /// themselves.
    pub fn extend(&mut self, cells: &[(u32, u32)], swaps: &[SwapImages]) -> Result<(), String> {
        if swaps.len() != self.swaps.len() {
            return Err(format!("expected images for {} adjacent transpositions", self.swaps.len()));
        }
        for &cell in cells {
            self.cell_ids.put(cell, self.cells.len() as u32);
            self.cells.push(cell);
        }
        let first_new = self.swaps.first().map_or(0, Vec::len);
        for (swap, supplied) in swaps.iter().enumerate() {
            for (&from, &to) in cells.iter().zip(&supplied.cells) {
                let number = self.cell_ids.find(to).ok_or("a transposition maps to an unregistered cell")?;
                let is_default = |(_, value): (u32, u32)| value == 0;
                if is_default(from) != is_default(to) {
                    return Err(String::from("a transposition swaps a default and a non-default value"));
                }
                self.swaps[swap].push(number);
            }
        }
        self.update_moved_slots(first_new)?;
        let adjacent_swaps = self.adjacent_swaps();
        let new: Vec<&[u32]> = self.swaps.iter().map(|images| &images[first_new..]).collect();
        extend_images(&self.classes, &adjacent_swaps, &mut self.images, &new)?;
        let trees: Vec<&[u32]> = swaps.iter().map(|swap| &swap.trees[..]).collect();
        extend_images(&self.classes, &adjacent_swaps, &mut self.trees, &trees)?;
        let groups: Vec<&[u32]> = swaps.iter().map(|swap| &swap.groups[..]).collect();
        extend_images(&self.classes, &adjacent_swaps, &mut self.groups, &groups)?;
        self.assign_weights(first_new);
        Ok(())
    }

    /// Updates `is_moved` for the cells from id `first_new` on.
    fn update_moved_slots(&mut self, first_new: usize) -> Result<(), String> {
        let slots = self.cells.iter().map(|&(slot, _)| slot as usize + 1).max().unwrap_or(0);
        self.is_moved.resize(slots, false);
        self.is_assumed_fixed.resize(slots, false);
        for cell in first_new..self.cells.len() {
            let slot = self.cells[cell].0 as usize;
            self.is_moved[slot] |= self.swaps.iter().any(|images| images[cell] != cell as u32);
            if self.is_moved[slot] && self.is_assumed_fixed[slot] {
                return Err(String::from("a transposition moves a slot that was assumed to be fixed"));
            }
        }
        Ok(())
    }

    /// Returns whether every permutation fixes all known cells of a slot.
    pub(crate) fn is_fixed(&self, slot: u32) -> bool {
        !self.is_moved[slot as usize]
    }

    /// Makes `extend` fail if a permutation moves a later cell of these slots, since the cached result of a
    /// symmetry check may then be wrong.
    pub(crate) fn assume_fixed(&mut self, slots: &[u32]) {
        slots.iter().for_each(|&slot| self.is_assumed_fixed[slot as usize] = true);
    }

    /// Assigns a random weight to each orbit of (cell, atom) pairs among the new cells.
    fn assign_weights(&mut self, first_new: usize) {
        let atoms = self.atoms;
        // For each adjacent transposition, the lower of the two atoms that it swaps.
        let first_atom = |class: usize| self.classes[..class].iter().map(|class| class.size).sum::<usize>();
        let swapped_atoms: Vec<usize> =
            self.adjacent_swaps().into_iter().map(|(class, position)| first_atom(class) + position).collect();
        self.weights.resize(self.cells.len() * atoms + LANES, 0);
        for cell in first_new..self.cells.len() {
            let (slot, value) = self.cells[cell];
            for atom in 0..atoms {
                if value == 0 || self.weights[cell * atoms + atom] != 0 {
                    continue;
                }
                self.weight_count += 1;
                // Earlier slots get larger weights, so the order of the atoms depends mostly on them, and
                // most steps keep it. The canonical form of a successor then differs little from its parent,
                // which makes it faster to store and to expand. The shift by 6 leaves room for sums. The
                // lowest bit is set because a weight of 0 here means that none is assigned yet.
                let weight = hash(self.weight_count) >> (6 + slot.min(MAX_WEIGHT_SHIFT)) | 1;
                // The same weight goes to every pair that transpositions reach from this one.
                let mut stack = vec![(cell, atom)];
                while let Some((cell, atom)) = stack.pop() {
                    if self.weights[cell * atoms + atom] == 0 {
                        self.weights[cell * atoms + atom] = weight;
                        for (&lower_atom, images) in swapped_atoms.iter().zip(&self.swaps) {
                            stack.push((images[cell] as usize, swap_adjacent(atom, lower_atom)));
                        }
                    }
                }
            }
        }
    }

    #[inline]
    pub(crate) fn permute_cell(&self, permutation: &[u32], cell: u32) -> u32 {
        apply_permutation(&self.images, permutation, cell)
    }

    pub(crate) fn permute_tree(&self, permutation: &[u32], tree: u32) -> u32 {
        apply_permutation(&self.trees, permutation, tree)
    }

    pub(crate) fn permute_group(&self, permutation: &[u32], group: u32) -> u32 {
        apply_permutation(&self.groups, permutation, group)
    }

    pub(crate) fn permute_value(&self, permutation: &[u32], slot: u32, value: u32) -> (u32, u32) {
        self.cells[self.permute_cell(permutation, self.cell_ids.get(slot, value)) as usize]
    }

    /// Returns the image of a slot, which is the slot in the image of its default cell.
    pub(crate) fn permute_slot(&self, permutation: &[u32], slot: u32) -> u32 {
        self.permute_value(permutation, slot, 0).0
    }

    /// Returns the permutation that applies `first` and then `second`.
    pub(crate) fn compose(&self, first: &[u32], second: &[u32]) -> Permutation {
        let pairs = first.iter().zip(second);
        self.classes
            .iter()
            .zip(pairs)
            .map(|(class, (&first, &second))| class.compose(first, second))
            .collect()
    }

    pub(crate) fn permute_state(&self, permutation: &[u32], values: &[u32]) -> Vec<u32> {
        let mut after = vec![0; self.cell_ids.spans.len().max(values.len())];
        for (slot, &value) in values.iter().enumerate().filter(|&(_, &value)| value != 0) {
            let (slot, value) = self.permute_value(permutation, slot as u32, value);
            after[slot as usize] = value;
        }
        after
    }
}

/// Lists every combination of one permutation for each class, with its inverse.
fn enumerate_group(classes: &[ClassPermutations]) -> Vec<(Permutation, Permutation)> {
    classes.iter().fold(vec![(Vec::new(), Vec::new())], |prefixes, class| {
        let extend_prefix = |(forward, inverse): &(Permutation, Permutation)| {
            let (forward, inverse) = (forward.clone(), inverse.clone());
            (0..class.all.len() as u32).map(move |next| {
                ([&forward[..], &[next]].concat(), [&inverse[..], &[class.inverse(next)]].concat())
            })
        };
        prefixes.iter().flat_map(extend_prefix).collect()
    })
}

/// Returns the image of an item, by applying the permutation of one class after the other.
#[inline]
fn apply_permutation(images: &Images, permutation: &[u32], item: u32) -> u32 {
    let mut item = item;
    for (class, &number) in images.iter().zip(permutation) {
        if number != 0 {
            item = class[number as usize][item as usize];
        }
    }
    item
}

/// Derives the images of new items under all permutations, given in `new` those under each adjacent
/// transposition. Fails unless they form a group action.
///
/// Take a class of three atoms, where `new` has a = swap(s1, s2) and b = swap(s2, s3). The permutation "a,
/// then b" maps `s1.term` first to `s2.term`, and then to `s3.term`. The permutations "a, b, a" and "b, a, b"
/// are the same, so both sequences must give the same image.
fn extend_images(
    classes: &[ClassPermutations],
    adjacent_swaps: &[(usize, usize)],
    images: &mut Images,
    new: &[&[u32]],
) -> Result<(), String> {
    let first_new = images.first().map_or(0, |class| class[0].len());
    let count = new.first().map_or(0, |images| images.len());
    let index_of = |item: u32| (item as usize).checked_sub(first_new).filter(|&position| position < count);
    if new.iter().any(|images| images.len() != count || images.iter().any(|&item| index_of(item).is_none())) {
        return Err(String::from("a transposition does not permute the new items among themselves"));
    }
    if count == 0 {
        return Ok(());
    }
    let swap = |number: usize, item: u32| new[number][item as usize - first_new];
    // The number of the first transposition of the current class.
    let mut first = 0;
    for (class, images) in classes.iter().zip(images.iter_mut()) {
        images[0].extend(first_new as u32..(first_new + count) as u32);
        // Each permutation is an earlier one followed by one transposition.
        for permutation in 1..class.all.len() {
            let (position, before) = class.derivations[permutation];
            for item in first_new..first_new + count {
                let image = swap(first + position, images[before as usize][item]);
                images[permutation].push(image);
            }
        }
        // Any other way to write a permutation as transpositions must give the same images.
        for permutation in 0..class.all.len() as u32 {
            for position in 0..class.size - 1 {
                let after = class.after_swap(permutation, position) as usize;
                let is_same = |item: usize| {
                    images[after][item] == swap(first + position, images[permutation as usize][item])
                };
                if !(first_new..first_new + count).all(is_same) {
                    return Err(String::from("the transpositions do not form a group action"));
                }
            }
        }
        first += class.size - 1;
    }
    // `apply_permutation` applies the classes one after the other, so their order must not matter.
    for (swap_a, (class, _)) in adjacent_swaps.iter().enumerate() {
        for (swap_b, _) in
            adjacent_swaps.iter().enumerate().filter(|(_, (other_class, _))| other_class != class)
        {
            let mut items = (first_new as u32)..(first_new + count) as u32;
            if !items.all(|item| swap(swap_a, swap(swap_b, item)) == swap(swap_b, swap(swap_a, item))) {
                return Err(String::from("transpositions of different classes do not commute"));
            }
        }
    }
    Ok(())
}
