//! Independence of steps, for sleep sets (Godefroid, "Partial-Order Methods for the Verification of
//! Concurrent Systems", 1996).
//!
//! Let state `s` be first reached from `p` by step `b`, and let step `a` be enabled in `s`, precede `b` in
//! tree order, and be independent of it. Then `a` was enabled in `p`, its successor there was stored before
//! `s`, and taking `b` from it gave the state that `a` gives from `s`. So `a` is *asleep* in `s`: it is
//! counted and checked, but its successor need not be computed. No state is lost, and none changes its
//! number.
//!
//! With symmetry reduction, the same holds for orbits, provided that `b` gave `s` itself and not another
//! state of its orbit. Otherwise `s` has no last step.

use super::forest::NodeId;
use crate::util::bit_set::FixedBitSet;

/// The number of a footprint of an enabled step.
pub type StepId = u16;
/// A step whose footprint is not recorded. It is independent of no step.
pub const UNKNOWN_STEP: StepId = 0;

const MASK_WORDS: usize = 4;

/// A set of slots, modulo 256. Slots that share a bit only make steps seem dependent.
type SlotMask = FixedBitSet<MASK_WORDS>;

fn mask_bit(slot: u32) -> u32 {
    slot % (64 * MASK_WORDS as u32)
}

#[derive(Clone, Copy, Default)]
#[repr(align(64))]
struct Accesses {
    /// The slots that are read or written.
    touched: SlotMask,
    written: SlotMask,
}

/// The slots that each step reads and writes.
pub struct Independence {
    /// Indexed by `StepId`.
    accesses: Vec<Accesses>,
    trees: Vec<u32>,
    /// The step that ends in each leaf of the forest.
    leaves: Vec<StepId>,
    /// For each group, the steps that observe it.
    group_readers: Vec<Vec<StepId>>,
    /// The slots that bounds observe. A step that writes one never sleeps: its successor may not be expanded.
    bounded: SlotMask,
}

impl Default for Independence {
    fn default() -> Self {
        Independence {
            accesses: vec![Accesses { touched: SlotMask::ALL, written: SlotMask::ALL }],
            trees: vec![0],
            leaves: Vec::new(),
            group_readers: Vec::new(),
            bounded: SlotMask::default(),
        }
    }
}

impl Independence {
    /// Records the footprint that ends in `leaf`, unless all step numbers are taken. `read` must include the
    /// present slots of the observed `groups`.
    pub fn add_step(&mut self, tree: u32, leaf: NodeId, read: &[u32], groups: &[u32], written: &[u32]) {
        let Ok(step) = StepId::try_from(self.accesses.len()) else { return };
        let mut accesses = Accesses::default();
        read.iter().chain(written).for_each(|&slot| accesses.touched.insert(mask_bit(slot)));
        written.iter().for_each(|&slot| accesses.written.insert(mask_bit(slot)));
        self.accesses.push(accesses);
        self.trees.push(tree);
        self.leaves.resize(self.leaves.len().max(leaf as usize + 1), UNKNOWN_STEP);
        self.leaves[leaf as usize] = step;
        for &group in groups {
            self.group_readers.resize_with(self.group_readers.len().max(group as usize + 1), Vec::new);
            self.group_readers[group as usize].push(step);
        }
    }

    /// Returns the number of step ids, including `UNKNOWN_STEP`.
    pub fn step_count(&self) -> usize {
        self.trees.len()
    }

    pub fn extend_group(&mut self, group: u32, slot: u32) {
        for &step in self.group_readers.get(group as usize).into_iter().flatten() {
            self.accesses[usize::from(step)].touched.insert(mask_bit(slot));
        }
    }

    pub fn add_bounded_slot(&mut self, slot: u32) {
        self.bounded.insert(mask_bit(slot));
    }

    /// Keeps all steps awake, because the slots that a bound reads are not known.
    pub fn bound_all_slots(&mut self) {
        self.bounded = SlotMask::ALL;
    }

    /// Returns the step whose footprint ends in a leaf.
    #[inline]
    pub fn step_at(&self, leaf: NodeId) -> StepId {
        self.leaves.get(leaf as usize).copied().unwrap_or(UNKNOWN_STEP)
    }

    /// Returns the steps that are asleep in a state that was first reached by step `last`.
    #[inline]
    pub fn sleep_set(&self, last: StepId) -> SleepSet<'_> {
        let Accesses { touched, written } = self.accesses[usize::from(last)];
        SleepSet {
            accesses: &self.accesses,
            last_tree: self.trees[usize::from(last)],
            unreadable: written,
            unwritable: touched.union(&self.bounded),
        }
    }
}

pub struct SleepSet<'a> {
    accesses: &'a [Accesses],
    last_tree: u32,
    unreadable: SlotMask,
    unwritable: SlotMask,
}

impl SleepSet<'_> {
    /// Returns whether a step of `tree` is asleep. It has no branches, which would be mispredicted.
    #[inline]
    pub fn contains(&self, tree: u32, step: StepId) -> bool {
        let Accesses { touched, written } = &self.accesses[usize::from(step)];
        let conflicts = (0..MASK_WORDS).fold(0, |conflicts, word| {
            conflicts
                | (touched.words[word] & self.unreadable.words[word])
                | (written.words[word] & self.unwritable.words[word])
        });
        (conflicts == 0) & (tree < self.last_tree)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the steps of trees 0, 1, ..., given as (read, written) slots. All observe group 0.
    fn record(steps: &[(&[u32], &[u32])]) -> Independence {
        let mut independence = Independence::default();
        for (tree, (read, written)) in (0..).zip(steps) {
            independence.add_step(tree, tree, read, &[0], written);
        }
        independence
    }

    fn is_asleep(independence: &Independence, tree: u32, last_tree: u32) -> bool {
        independence.sleep_set(independence.step_at(last_tree)).contains(tree, independence.step_at(tree))
    }

    #[test]
    fn only_earlier_independent_steps_sleep() {
        let steps = record(&[(&[0], &[1]), (&[3], &[4]), (&[5], &[2]), (&[5], &[3]), (&[0, 2], &[3])]);
        let asleep: Vec<u32> = (0..5).filter(|&tree| is_asleep(&steps, tree, 4)).collect();
        assert_eq!(asleep, [0]);
        assert!(!is_asleep(&steps, 4, 0));
        assert!(!is_asleep(&steps, 0, 99), "the last step is unknown");
        assert!(!steps.sleep_set(steps.step_at(4)).contains(0, UNKNOWN_STEP));
    }

    #[test]
    fn bounds_and_new_members_of_groups_wake_a_step() {
        let steps: [(&[u32], &[u32]); 2] = [(&[], &[0]), (&[], &[1])];
        let (mut bounded, mut grouped) = (record(&steps), record(&steps));
        assert!(is_asleep(&bounded, 0, 1));
        bounded.add_bounded_slot(0);
        grouped.extend_group(0, 1);
        assert!(!is_asleep(&bounded, 0, 1) && !is_asleep(&grouped, 0, 1));
    }
}
