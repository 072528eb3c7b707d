//! Lists the enabled steps of the current state, and computes their successors.
//!
//! `Expander::apply_outcome` applies the writes of a step to the words of the state, and then finds the
//! successor's root. For a state that is not flat, that needs lookups in the store's binary tree. `tree_root`
//! and `apply_to_tree` mean this kind of tree, and not a decision tree:
//!
//! ```text
//!         1          If a step changes only leaf 6, then only
//!       /   \        nodes 6 and 3 are looked up. The other
//!      2     3       nodes keep the ids of the current state.
//!     / \   / \
//!    4   5 6   7
//! ```
//!
//! The lookups only read the store. If a node is not in it, the node gets the id `NEW_NODE`, and the
//! successor is certainly new.

use super::step_cache::Half;
use super::tree_set::members;
use super::{Expander, MissingRule, Snapshot, TreeResult, take_local_steps};
use crate::layout::{LEAF_WORDS, half_of};
use crate::rules::{Leaf, Picks, SleepSet, StepId, UNKNOWN_STEP};
use crate::store::{NEW_NODE, pair};
use crate::symmetry::Symmetry;

/// One path through the nondeterministic choices of a decision tree.
pub struct Branch {
    pub picks: Picks,
    pub leaf: Leaf,
    pub step_id: StepId,
}

/// An enabled step.
#[derive(Clone, Copy, Default)]
pub struct Step {
    pub tree: u32,
    /// Its position among the enabled branches of the tree.
    pub branch: u32,
    pub outcome: u32,
    /// The number of its footprint, which says what it reads and writes; `UNKNOWN_STEP` if it has none.
    pub id: StepId,
}

/// Counts for each tree. A state in which the tree has n > 0 transitions counts once in `enabled` and n - 1
/// times in `extra_branches`.
#[derive(Default)]
pub struct StepCounts {
    pub enabled: Vec<u64>,
    pub extra_branches: Vec<u64>,
}

impl StepCounts {
    pub fn new(trees: usize) -> StepCounts {
        StepCounts { enabled: vec![0; trees], extra_branches: vec![0; trees] }
    }
}

/// The successor state, and scratch space for computing it.
#[derive(Default)]
pub struct Successor {
    pub words: Vec<u64>,
    /// The id of each node of its binary tree, or `NEW_NODE`. Valid only for `Target::New`.
    pub ids: Vec<u32>,
    /// The nodes whose id must be looked up, in descending order and without duplicates.
    dirty: Vec<u32>,
}

/// The result of a step. The successor's words are valid only for `New`, or if `Snapshot::needs_words` is
/// set.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Target {
    /// Nothing changed.
    Same,
    /// The store has all nodes of the successor. It has this root, and may or may not be stored itself.
    Root(u64),
    /// The successor is given by `successor().words` and has no root: the store lacks one of its nodes, or
    /// was not consulted.
    New,
}

/// A missing entry in the table of a blind update. Python must compute it for the old value `before`.
pub struct MissingUpdate {
    pub update_id: u32,
    pub before: u32,
}

impl Expander {
    pub(crate) fn successor(&self) -> &Successor {
        &self.successor
    }

    /// Calls `visit` with every enabled step, in the order of their trees and then of their branches.
    pub(crate) fn for_each_step(&self, mut visit: impl FnMut(Step)) {
        for (word, &trees) in (0..).zip(&self.enabled.words) {
            members(word, trees).for_each(|tree| self.for_each_step_of(tree, &mut visit));
        }
    }

    fn for_each_step_of(&self, tree: u32, visit: &mut impl FnMut(Step)) {
        if let TreeResult::Leaf(Leaf::Outcome(outcome)) = self.result[tree as usize] {
            return visit(Step { tree, branch: 0, outcome, id: self.step_ids[tree as usize] });
        }
        let mut branch = 0;
        for &Branch { leaf, step_id, .. } in self.branches(tree) {
            if let Leaf::Outcome(outcome) = leaf {
                visit(Step { tree, branch, outcome, id: step_id });
                branch += 1;
            }
        }
    }

    /// Returns all enabled steps in the order of `for_each_step`, as (tree, picks, outcome) triples.
    pub(crate) fn outcomes(&self) -> Vec<(u32, Vec<u32>, u32)> {
        let mut steps = Vec::new();
        let mut from = 0;
        while let Some(tree) = self.enabled.first_from(from) {
            from = tree + 1;
            self.for_each_outcome(tree, |picks, outcome| steps.push((tree, picks.to_vec(), outcome)));
        }
        steps
    }

    /// Calls `visit` with the picks and the outcome of each branch of an enabled tree.
    #[inline]
    pub(crate) fn for_each_outcome(&self, tree: u32, mut visit: impl FnMut(&[u32], u32)) {
        match self.result(tree) {
            TreeResult::Leaf(Leaf::Outcome(outcome)) => visit(&[], outcome),
            TreeResult::Branches => {
                for branch in self.branches(tree) {
                    if let Leaf::Outcome(outcome) = branch.leaf {
                        visit(&branch.picks, outcome);
                    }
                }
            }
            TreeResult::Leaf(_) | TreeResult::Disabled => {}
        }
    }

    /// Returns the picks that lead to one of the enabled branches of a tree.
    pub(crate) fn picks_of(&self, tree: u32, branch: u32) -> Vec<u32> {
        let mut all_picks = Vec::new();
        self.for_each_outcome(tree, |picks, _| all_picks.push(picks.to_vec()));
        all_picks.swap_remove(branch as usize)
    }

    /// Counts each enabled step `weight` times, and replaces `steps` by those that are not in the sleep set.
    ///
    /// `weight` is the number of states that this one represents under symmetry reduction. The arithmetic
    /// wraps, so that a negated weight undoes a count.
    #[inline]
    pub(crate) fn select_steps(
        &self,
        sleep_set: &SleepSet,
        weight: u64,
        counts: &mut StepCounts,
        steps: &mut Vec<Step>,
    ) {
        steps.clear();
        let (ids, enabled) = (&self.step_ids[..], &mut counts.enabled[..self.step_ids.len()]);
        for (word, &trees) in (0..).zip(&self.enabled.words) {
            // The bits of this word's sleeping trees. A tree with branches has the id `UNKNOWN_STEP`, so it
            // is not among them, and `select_branches` tests each of its branches.
            let mut asleep = 0;
            for tree in members(word, trees) {
                enabled[tree as usize] = enabled[tree as usize].wrapping_add(weight);
                asleep |= u64::from(sleep_set.contains(tree, ids[tree as usize])) << (tree % 64);
            }
            for tree in members(word, trees ^ asleep) {
                if let TreeResult::Leaf(Leaf::Outcome(outcome)) = self.result[tree as usize] {
                    steps.push(Step { tree, branch: 0, outcome, id: ids[tree as usize] });
                } else {
                    let extra = &mut counts.extra_branches[tree as usize];
                    *extra =
                        extra.wrapping_add(weight.wrapping_mul(self.select_branches(tree, sleep_set, steps)));
                }
            }
        }
    }

    /// Appends the branches of a tree that are not asleep. Returns the number of all branches but the first.
    #[inline(never)]
    fn select_branches(&self, tree: u32, sleep_set: &SleepSet, steps: &mut Vec<Step>) -> u64 {
        let mut last_branch = 0;
        self.for_each_step_of(tree, &mut |step| {
            last_branch = step.branch;
            if !sleep_set.contains(tree, step.id) {
                steps.push(step);
            }
        });
        u64::from(last_branch)
    }

    #[inline]
    pub(crate) fn apply_outcome(
        &mut self,
        snapshot: &Snapshot,
        outcome: u32,
    ) -> Result<Target, MissingUpdate> {
        if snapshot.needs_words {
            self.compute_words(snapshot, outcome)?;
            return Ok(self.locate_successor(snapshot));
        }
        let [before] = *self.words else { return self.apply_to_tree(snapshot, outcome) };
        let mut after = before;
        edit_few_words(snapshot, outcome, std::array::from_mut(&mut after))?;
        Ok(if after == before { Target::Same } else { Target::Root(after) })
    }

    /// Returns the target for the words of the successor.
    #[inline]
    pub(super) fn locate_successor(&mut self, snapshot: &Snapshot) -> Target {
        if snapshot.rules.symmetry.is_none() {
            return self.find_target(snapshot, [None; 2]);
        }
        // With symmetry reduction, the store has only canonical states, so a lookup here would be wasted.
        // The caller goes on with `canonicalize`, which finds the root. Symmetry reduction always sets
        // `needs_words`.
        if self.successor.words == self.words { Target::Same } else { Target::New }
    }

    /// Returns the root of the current state, which must have more than one word.
    #[inline]
    pub(crate) fn tree_root(&self) -> u64 {
        pair(self.ids[2], self.ids[3])
    }

    /// Like `apply_outcome`, for a state that is not flat. A half needs no lookup if the outcome does not
    /// touch it, or if the step cache knows its new id.
    fn apply_to_tree(&mut self, snapshot: &Snapshot, outcome: u32) -> Result<Target, MissingUpdate> {
        let (before, touched) = ([self.ids[2], self.ids[3]], snapshot.patches.halves(outcome));
        let cached = [
            if touched.left { self.step_cache.get(Half::Left, before[0], outcome) } else { Some(before[0]) },
            if touched.right {
                self.step_cache.get(Half::Right, before[1], outcome)
            } else {
                Some(before[1])
            },
        ];
        if let [Some(left), Some(right)] = cached {
            return Ok(self.target_of([left, right]));
        }
        self.compute_words(snapshot, outcome)?;
        let target = self.find_target(snapshot, cached);
        for (side, half) in [Half::Left, Half::Right].into_iter().enumerate() {
            let after = self.successor.ids[2 + side];
            if cached[side].is_none() && after != NEW_NODE {
                self.step_cache.put(half, before[side], outcome, after);
            }
        }
        Ok(target)
    }

    #[inline]
    pub(super) fn compute_words(&mut self, snapshot: &Snapshot, outcome: u32) -> Result<(), MissingUpdate> {
        self.successor.words.clone_from(&self.words);
        edit_words(snapshot, outcome, &mut self.successor.words)
    }

    /// Returns the target whose root has these children.
    #[inline]
    fn target_of(&self, [left, right]: [u32; 2]) -> Target {
        if left == NEW_NODE || right == NEW_NODE {
            Target::New
        } else if pair(left, right) == self.tree_root() {
            Target::Same
        } else {
            Target::Root(pair(left, right))
        }
    }

    /// With symmetry reduction, replaces the successor by its canonical state. Returns the target and the
    /// orbit size.
    #[inline]
    pub(crate) fn canonicalize(&mut self, snapshot: &Snapshot, target: Target) -> (Target, u32) {
        let Some(symmetry) = &snapshot.rules.symmetry else { return (target, 1) };
        let orbit_size = symmetry.canonicalize(
            snapshot.layout,
            &self.words,
            &mut self.successor.words,
            &mut self.symmetry_scratch,
        );
        (self.find_target(snapshot, [None; 2]), orbit_size)
    }

    /// Like `canonicalize`, for a successor in `words`. Returns the orbit size.
    #[inline]
    pub(crate) fn canonicalize_words(
        &mut self,
        snapshot: &Snapshot,
        symmetry: &Symmetry,
        words: &mut [u64],
    ) -> u32 {
        symmetry.canonicalize(snapshot.layout, &self.words, words, &mut self.symmetry_scratch)
    }

    /// Returns the step to record for the last successor, which decides what is asleep there. That is `step`,
    /// unless canonicalization has permuted the successor: the stored state is then not the result of `step`.
    #[inline]
    pub(crate) fn last_step(&self, step: StepId) -> StepId {
        if self.symmetry_scratch.is_identity() { step } else { UNKNOWN_STEP }
    }

    /// Reports what the successors of all enabled steps lack: entries of blind updates, and local steps.
    pub(crate) fn find_missing_rules(&mut self, snapshot: &Snapshot, mut report: impl FnMut(MissingRule)) {
        let mut words = std::mem::take(&mut self.successor.words);
        self.for_each_step(|step| {
            if snapshot.patches.updates_of(step.outcome).is_empty() && snapshot.local_trees.is_empty() {
                return;
            }
            words.clone_from(&self.words);
            let result = edit_words(snapshot, step.outcome, &mut words)
                .map_err(MissingRule::from)
                .and_then(|()| take_local_steps(snapshot, &mut words, |_, _| {}));
            if let Err(missing) = result {
                report(missing);
            }
        });
        self.successor.words = words;
    }

    /// Finds the root of the successor. Only the nodes above changed words are looked up, and none in a half
    /// whose id is `known`.
    ///
    /// `dirty[..len]` is a queue of these nodes. If leaves 7, 6 and 4 of the tree in the header have changed,
    /// it starts as 7, 6, 4. The lookup of 7 appends its parent 3, that of 6 finds 3 at the end already, and
    /// that of 4 appends 2. The order is descending, so each node is looked up after its children.
    fn find_target(&mut self, snapshot: &Snapshot, known: [Option<u32>; 2]) -> Target {
        let Successor { words, ids, dirty } = &mut self.successor;
        if snapshot.layout.is_flat() {
            return if words[0] == self.words[0] { Target::Same } else { Target::Root(words[0]) };
        }
        ids.clone_from(&self.ids);
        let leaves = words.as_chunks::<LEAF_WORDS>().0.iter().zip(self.words.as_chunks::<LEAF_WORDS>().0);
        let first_leaf = snapshot.layout.leaf_count();
        // Both loops write each candidate at `dirty[len]`, and keep it by adding 1 to `len`. An `if` would
        // often be mispredicted.
        dirty.resize(ids.len(), 0);
        let mut len = 0;
        for (leaf, (after, before)) in leaves.enumerate().rev() {
            let node = first_leaf + leaf;
            let is_changed = (after[0] ^ before[0]) | (after[1] ^ before[1]) != 0;
            dirty[len] = node as u32;
            len += usize::from(is_changed & known[half_of(node)].is_none());
        }
        let mut position = 0;
        while position < len {
            let node = dirty[position] as usize;
            position += 1;
            ids[node] = snapshot.store.find_node(node, words, ids).unwrap_or(NEW_NODE);
            let is_listed = dirty[len - 1] as usize == node / 2;
            dirty[len] = node as u32 / 2;
            // Nodes 2 and 3 are the halves. Their parent is the root, which has no id.
            len += usize::from((node > 3) & !is_listed);
        }
        let halves = [known[0].unwrap_or(ids[2]), known[1].unwrap_or(ids[3])];
        ids[2..4].copy_from_slice(&halves);
        self.target_of(halves)
    }
}

/// Applies an outcome's writes and blind updates to the words of a state.
#[inline]
pub fn edit_words(snapshot: &Snapshot, outcome: u32, words: &mut [u64]) -> Result<(), MissingUpdate> {
    for edit in snapshot.patches.edits_of(outcome) {
        let word = &mut words[edit.word as usize];
        *word = *word & edit.keep | edit.bits;
    }
    apply_updates(snapshot, outcome, words)
}

/// Like `edit_words`, for a state of one word or of two leaves. `edit_dense` applies all writes at once.
#[inline(always)]
pub fn edit_few_words<const WORDS: usize>(
    snapshot: &Snapshot,
    outcome: u32,
    words: &mut [u64; WORDS],
) -> Result<(), MissingUpdate> {
    *words = snapshot.patches.edit_dense(outcome, *words);
    apply_updates(snapshot, outcome, words)
}

#[inline(always)]
fn apply_updates(snapshot: &Snapshot, outcome: u32, words: &mut [u64]) -> Result<(), MissingUpdate> {
    for &(update_id, field) in snapshot.patches.updates_of(outcome) {
        let before = field.get(words);
        let after = snapshot.rules.blind_updates[update_id as usize].apply(before);
        field.set(words, after.ok_or(MissingUpdate { update_id, before })?);
    }
    Ok(())
}
