//! Independence of steps, for sleep sets (Godefroid, "Partial-Order Methods for the Verification of
//! Concurrent Systems", 1996).
//!
//! In this file, a step is one footprint. Two steps are independent if neither writes a slot that the other
//! reads or writes. Both orders of them then lead to the same state, which the search needs to compute only
//! once:
//!
//! ```text
//!     p --a--> q
//!     |        |
//!     b        b
//!     v        v
//!     s --a--> t
//! ```
//!
//! Let `s` be first reached from `p` by `b`, which is called the *last step* of `s`. Let `a` be a step of `s`
//! that is independent of `b`, and has a lower tree number. Since `b` wrote nothing that `a` reads, `a` is a
//! step of `p` too, and leads to some state `q`. The breadth-first search takes the steps of `p` in the order
//! of their trees, so it stored `q` before `s`. It therefore expands `q` first, and finds `t` from there. So
//! `a` is *asleep* in `s`: it is counted and checked, but its successor need not be computed. No state is
//! lost, and the states are found in the same order.
//!
//! With symmetry reduction, the search stores one representative for each orbit of symmetric states. The same
//! argument holds, provided that the result of `b` was the representative `s` itself. Otherwise `s` has no
//! last step, and nothing is asleep there.

use dscheck_util::bit_set::FixedBitSet;

use super::forest::NodeId;

/// The number of a step's footprint.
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
    /// The tree of each `StepId`.
    trees: Vec<u32>,
    /// For each node of the decision trees, the step whose footprint ends there.
    leaves: Vec<StepId>,
    /// For each group, the steps that read it. They also depend on each slot that joins it later.
    group_readers: Vec<Vec<StepId>>,
    /// The slots that bounds (state constraints) observe. A step that writes one never sleeps: `q` in the
    /// diagram above may exceed the bound, and then is not expanded.
    bounded: SlotMask,
}

impl Default for Independence {
    fn default() -> Self {
        Independence {
            // The first entry is `UNKNOWN_STEP`, which counts as writing every slot.
            accesses: vec![Accesses { touched: SlotMask::ALL, written: SlotMask::ALL }],
            trees: vec![0],
            leaves: Vec::new(),
            group_readers: Vec::new(),
            bounded: SlotMask::default(),
        }
    }
}

impl Independence {
    /// Records the footprint that ends in `leaf`. If all step numbers are taken, it remains an
    /// `UNKNOWN_STEP`.
    ///
    /// `read` and `written` are slots. `groups` are the groups that the step reads, and `read` must include
    /// the slots that they have so far.
    pub(crate) fn add_step(
        &mut self,
        tree: u32,
        leaf: NodeId,
        read: &[u32],
        groups: &[u32],
        written: &[u32],
    ) {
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
    pub(crate) fn step_count(&self) -> usize {
        self.trees.len()
    }

    /// Records that the readers of a group also read a slot that has joined it.
    pub fn extend_group(&mut self, group: u32, slot: u32) {
        for &step in self.group_readers.get(group as usize).into_iter().flatten() {
            self.accesses[usize::from(step)].touched.insert(mask_bit(slot));
        }
    }

    pub(crate) fn add_bounded_slot(&mut self, slot: u32) {
        self.bounded.insert(mask_bit(slot));
    }

    /// Keeps all steps awake, because the slots that a bound reads are not known.
    pub(crate) fn bound_all_slots(&mut self) {
        self.bounded = SlotMask::ALL;
    }

    #[inline]
    pub(crate) fn step_at(&self, leaf: NodeId) -> StepId {
        self.leaves.get(leaf as usize).copied().unwrap_or(UNKNOWN_STEP)
    }

    /// Returns the steps that are asleep in a state that was first reached by step `last`.
    #[inline]
    pub(crate) fn sleep_set(&self, last: StepId) -> SleepSet<'_> {
        let Accesses { touched, written } = self.accesses[usize::from(last)];
        SleepSet {
            accesses: &self.accesses,
            last_tree: self.trees[usize::from(last)],
            unreadable: written,
            unwritable: touched.union(&self.bounded),
        }
    }
}

/// The steps that are asleep in one state.
pub struct SleepSet<'a> {
    accesses: &'a [Accesses],
    /// The tree of the state's last step.
    last_tree: u32,
    /// The slots that a sleeping step must not touch: those that the last step writes.
    unreadable: SlotMask,
    /// The slots that it must not write: those that the last step touches, or a bound observes.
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
