//! The learned behaviour of a model: slots, observations, outcomes and decision trees.
//!
//! A decision tree holds the footprints of one method with fixed arguments. After two runs of `require(not
//! self.done); self.done = True; self.count += 1`, it may be:
//!
//! ```text
//! the slot of `done`?
//! +- 0: the slot of `count`?
//! |     +- 0: the outcome "done := 1, count := 1"
//! |     +- any other value: a gap
//! +- 1: disabled
//! ```
//!
//! When a search meets a gap, Python runs the method and calls `RuleSet::learn`. Searches only read the
//! trees. `RuleSet` holds all that is learned, and identifies each item by its index in a table.
//!
//! * `observation`: the ways to read a slot or a set (a `Group` of slots), and to update a slot without
//!   reading it;
//! * `forest`: the decision trees;
//! * `members`: their nodes with a subtree for each member of a collection;
//! * `direct`: the results of direct runs;
//! * `memo`: a cache of direct runs, by the variables that they read;
//! * `independence`: which footprints commute;
//! * `descriptions`, `tree_index` and `variables`: what random walks need to know of trees and slots.

mod descriptions;
mod direct;
mod forest;
mod independence;
mod members;
mod memo;
mod observation;
mod tree_index;
mod variables;

pub use descriptions::{Signature, TreeDescriptions};
pub use direct::{DirectResult, DirectTable, Picks, SAMPLING_INTERVAL, StateKey, StateResults};
pub use forest::{
    CONTINUATION_BASE, Children, Contradiction, Forest, Gap, Leaf, Node, NodeId, PathEntry, Tree, TreeKind,
    WalkEnd,
};
pub use independence::{Independence, SleepSet, StepId, UNKNOWN_STEP};
pub use members::{FIRST_MEMBER_LABEL, NO_MEMBER, Positions, decode_member_label, encode_member_label};
pub use memo::{Memo, MemoNode, Read, Reply};
pub use observation::{BlindUpdate, Group, Membership, Observation, View};
pub use tree_index::TreeIndex;
pub use variables::{Digest, MAX_COLUMNS, MAX_ROWS, Variables};

use std::collections::HashMap;
use std::hash::{BuildHasher, BuildHasherDefault, Hash};
use std::sync::Arc;

use dscheck_util::hashing::{FxHasher, hash};
use dscheck_util::replicas::{LoggedMap, LoggedVec, Replicate};
use dscheck_util::replicate;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use crate::compiled::program::Program;
use crate::symmetry::Symmetry;

#[derive(Clone, Serialize, Deserialize)]
pub struct Slot {
    /// Its values are `0..size`.
    pub size: u32,
    /// Whether the slot is limited to two values. A packed state then needs no spare bits for new values.
    pub boolean: bool,
    /// The trees in which some observation depends on this slot, in ascending order.
    pub observers: Vec<u32>,
    pub memberships: SmallVec<Membership, 2>,
}

replicate!(Slot { size, boolean; whole memberships, observers });

/// The effect of a step: constant writes, and then blind updates in order.
#[derive(Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct Outcome {
    /// (slot, value) pairs.
    pub writes: SmallVec<(u32, u32), 2>,
    /// Indices in `RuleSet::blind_updates`.
    pub blind_updates: Vec<u32>,
}

replicate!(whole Outcome);

/// Outcomes in the order of their first use.
#[derive(Default, Serialize, Deserialize)]
pub struct UsedOutcomes {
    pub order: LoggedVec<u32>,
    #[serde(skip)]
    is_member: LoggedVec<bool>,
}

replicate!(UsedOutcomes { order, is_member });

impl UsedOutcomes {
    pub fn contains(&self, outcome: u32) -> bool {
        self.is_member.get(outcome as usize) == Some(&true)
    }

    fn add(&mut self, outcome: u32) {
        if !self.contains(outcome) {
            self.is_member.grow(outcome as usize + 1, false);
            self.is_member[outcome as usize] = true;
            self.order.push(outcome);
        }
    }
}

/// The tree and the hash of a learned footprint. A resumed search compares these to detect a changed model.
pub type RuleDigest = (u32, u64);

/// The tree of a digest that belongs to no tree of the model, such as that of a blind update.
pub const NO_TREE: u32 = u32::MAX;

/// Everything learned about one model. A copy sent to another machine omits the fields that only learning
/// needs.
#[derive(Default, Serialize, Deserialize)]
pub struct RuleSet {
    pub slots: LoggedVec<Slot>,
    pub groups: LoggedVec<Group>,
    pub views: LoggedVec<View>,
    pub blind_updates: LoggedVec<BlindUpdate>,
    pub observations: LoggedVec<Observation>,
    pub outcomes: LoggedVec<Outcome>,
    pub forest: Forest,
    pub direct: DirectTable,
    /// Set once the search runs compiled methods itself; see `expand::direct`.
    #[serde(skip)]
    pub compiled: Option<Arc<Program>>,
    pub descriptions: TreeDescriptions,
    pub index: TreeIndex,
    pub variables: Variables,
    #[serde(skip)]
    pub independence: Independence,
    #[serde(skip)]
    observation_ids: HashMap<Observation, u32>,
    /// By a digest. After a collision, the next digest is used.
    #[serde(skip)]
    outcome_ids: LoggedMap<u32, u32>,
    /// The outcomes of steps, which write this model's slots.
    pub step_outcomes: UsedOutcomes,
    /// The outcomes of refinement mappings, which write the slots of the abstract model. An outcome may be in
    /// both lists.
    pub mapping_outcomes: UsedOutcomes,
    /// A log of the slots whose `Triggers` are outdated, because a new tree observes the slot, or a new
    /// footprint depends on it alone.
    pub changed_slots: Vec<u32>,
    /// Incremented whenever a slot or group is added or grows. A search can thus cheaply detect that its
    /// layout is outdated.
    pub growth_count: u64,
    pub symmetry: Option<Symmetry>,
    /// Digests of the learned footprints and blind updates, in order, for checkpoints; `None` if they are not
    /// recorded.
    #[serde(skip)]
    pub digests: Option<Vec<RuleDigest>>,
    /// A digest of the model's structure: its slots, trees and views, and their values.
    #[serde(skip)]
    pub structure_digest: FxHasher,
}

replicate!(RuleSet {
    slots, groups, views, blind_updates, observations, outcomes, forest, direct, descriptions, index,
    variables, outcome_ids, step_outcomes;
    skip compiled, independence, observation_ids, mapping_outcomes, changed_slots, growth_count, symmetry, digests,
    structure_digest
});

impl RuleSet {
    /// Brings a replica up to date in all that random walks read.
    pub(crate) fn replicate_for_walks(&self, replica: &mut RuleSet) {
        self.update_replica(replica);
        let Some(program) = &self.compiled else { return replica.compiled = None };
        let copy = Arc::get_mut(replica.compiled.get_or_insert_default()).expect("a replica is not shared");
        program.update_replica(copy);
    }

    pub fn add_slot(&mut self, boolean: bool) -> u32 {
        self.slots.push(Slot { size: 1, boolean, observers: Vec::new(), memberships: SmallVec::new() });
        self.growth_count += 1;
        self.slots.len() as u32 - 1
    }

    pub fn grow_slot(&mut self, slot: u32, size: u32) {
        let current = &mut self.slots[slot as usize].size;
        if size > *current {
            *current = size;
            self.growth_count += 1;
        }
    }

    /// Estimates the memory of the rules, together with that of Python's objects for them. It depends only on
    /// counts, so it is the same on every machine.
    pub fn estimate_bytes(&self) -> usize {
        const SLOT_OR_TREE_BYTES: usize = 3000;
        const VALUE_OR_OUTCOME_BYTES: usize = 500;
        let values: usize = self.slots.iter().map(|slot| slot.size as usize).sum();
        let view_entries: usize = self.views.iter().map(|view| view.results.len()).sum();
        let update_entries: usize = self.blind_updates.iter().map(|update| update.table.len()).sum();
        SLOT_OR_TREE_BYTES * (self.slots.len() + self.forest.trees.len())
            + VALUE_OR_OUTCOME_BYTES * (values + self.outcomes.len())
            + 16 * view_entries
            + 8 * update_entries
            + self.forest.estimate_bytes()
            + self.direct.estimated_bytes()
    }

    pub fn add_group(&mut self) -> u32 {
        self.groups.push(Group::default());
        self.growth_count += 1;
        self.groups.len() as u32 - 1
    }

    /// Appends a slot to a group. Trees that observe the group now also observe the slot.
    pub fn extend_group(&mut self, group: u32, slot: u32) {
        self.groups[group as usize].slots.push(slot);
        let position = self.groups[group as usize].slots.len() as u32;
        self.slots[slot as usize].memberships.push(Membership { group, position });
        self.independence.extend_group(group, slot);
        self.growth_count += 1;
        let observers = self.groups[group as usize].observers.clone();
        for tree in observers {
            self.add_observer(slot, tree);
        }
    }

    pub fn intern_observation(&mut self, observation: Observation) -> u32 {
        *self.observation_ids.entry(observation).or_insert_with(|| {
            self.observations.push(observation);
            self.observations.len() as u32 - 1
        })
    }

    /// Returns the number of an outcome, or else the free digest for it.
    pub(crate) fn find_outcome(&self, outcome: &Outcome) -> Result<u32, u32> {
        let mut digest = hash(BuildHasherDefault::<FxHasher>::default().hash_one(outcome)) as u32;
        while let Some(&id) = self.outcome_ids.get(&digest) {
            if self.outcomes[id as usize] == *outcome {
                return Ok(id);
            }
            digest = digest.wrapping_add(1);
        }
        Err(digest)
    }

    pub fn intern_outcome(&mut self, mut outcome: Outcome) -> u32 {
        self.find_outcome(&outcome).unwrap_or_else(|digest| {
            let id = self.outcomes.len() as u32;
            outcome.writes.shrink_to_fit();
            self.outcomes.push(outcome);
            self.outcome_ids.insert(digest, id);
            id
        })
    }

    /// Estimates the memory that grows with the values and the direct runs, in the engine.
    pub fn estimate_result_bytes(&self) -> usize {
        /// With its writes, its digest and its patch.
        const OUTCOME_BYTES: usize = 160;
        let view_entries: usize = self.views.iter().map(|view| view.results.len()).sum();
        OUTCOME_BYTES * self.outcomes.len() + 4 * view_entries + self.direct.estimated_bytes()
    }

    /// Returns, for each enabled footprint of a step, its tree and the slots that it reads or writes.
    pub fn dependencies(&self) -> Vec<(u32, Vec<u32>)> {
        let mut footprints = Vec::new();
        let trees = 0..self.forest.trees.len() as u32;
        for tree in trees.filter(|&tree| self.forest.trees[tree as usize].kind == TreeKind::Step) {
            self.forest.for_each_footprint(tree, &mut |_, path, leaf| {
                let Leaf::Outcome(outcome) = leaf else { return };
                let mut slots: Vec<u32> = self.written_slots(outcome).collect();
                slots.extend(self.read_slots(path));
                slots.sort_unstable();
                slots.dedup();
                footprints.push((tree, slots));
            });
        }
        footprints
    }

    pub(crate) fn written_slots(&self, outcome: u32) -> impl Iterator<Item = u32> {
        let outcome = &self.outcomes[outcome as usize];
        let updated =
            outcome.blind_updates.iter().map(|&update_id| self.blind_updates[update_id as usize].slot);
        outcome.writes.iter().map(|&(slot, _)| slot).chain(updated)
    }

    /// Iterates over the observations on a footprint's path, with their values.
    pub(crate) fn path_observations(&self, path: &[PathEntry]) -> impl Iterator<Item = (Observation, u32)> {
        path.iter().filter(|&&(id, _)| id >= 0).map(|&(id, value)| (self.observations[id as usize], value))
    }

    /// Returns the slots that a footprint's path depends on.
    pub(crate) fn read_slots(&self, path: &[PathEntry]) -> Vec<u32> {
        let mut slots = Vec::new();
        for (observation, value) in self.path_observations(path) {
            self.add_read_slots(&mut slots, observation, value);
        }
        for &(label, pick) in path {
            if let Some(group) = decode_member_label(label).filter(|_| pick != NO_MEMBER) {
                slots.push(self.groups[group as usize].slot_at(pick - NO_MEMBER));
            }
        }
        slots
    }

    /// Decodes the `value` of `Observation::Next { group, after }` into the skipped slots and the slot of the
    /// set's first member after that position, if any. Positions count from 1. For the group `[a, b, c, d]`
    /// and `after` = 1, the value 3 gives `([b], Some(c))`, and 0 gives `([b, c, d], None)`.
    ///
    /// Returns `None` if the value is impossible for this group.
    pub(crate) fn decode_first_member(
        &self,
        group: u32,
        after: u32,
        value: u32,
    ) -> Option<(&[u32], Option<u32>)> {
        let slots = self.groups[group as usize].slots.get(after as usize..)?;
        if value == 0 {
            return Some((slots, None));
        }
        let (&first, skipped) = slots.get(..value.checked_sub(after)? as usize)?.split_last()?;
        Some((skipped, Some(first)))
    }

    /// Adds the slots that an observation with this value depends on.
    fn add_read_slots(&self, slots: &mut Vec<u32>, observation: Observation, value: u32) {
        match observation {
            Observation::Slot(slot) => slots.push(slot),
            Observation::View(view) => slots.push(self.views[view as usize].slot),
            Observation::Size(group) => slots.extend_from_slice(&self.groups[group as usize].slots),
            Observation::Next { group, after } => {
                if let Some((skipped, first)) = self.decode_first_member(group, after, value) {
                    slots.extend_from_slice(skipped);
                    slots.extend(first);
                }
            }
        }
    }

    /// Extends the table of a blind update by (old value, new value) pairs.
    pub fn define_updates(&mut self, update_id: u32, entries: &[(u32, u32)]) {
        self.record_digest(NO_TREE, |rules| (rules.blind_updates[update_id as usize].slot, entries));
        entries
            .iter()
            .for_each(|&(before, after)| self.blind_updates[update_id as usize].define(before, after));
    }

    fn record_digest<T: Hash>(&mut self, tree: u32, content: impl FnOnce(&RuleSet) -> T) {
        if let Some(mut digests) = self.digests.take() {
            digests.push((tree, BuildHasherDefault::<FxHasher>::default().hash_one(content(self))));
            self.digests = Some(digests);
        }
    }

    /// Records one footprint of `tree`. It fails if an earlier run observed the same values and then behaved
    /// differently, which means that the method is not deterministic.
    pub fn learn(&mut self, tree: u32, path: &[PathEntry], leaf: Leaf) -> Result<(), Contradiction> {
        self.record_digest(tree, |rules| {
            let observations: Vec<(Observation, u32)> = rules.path_observations(path).collect();
            let choices: Vec<PathEntry> = path.iter().copied().filter(|&(label, _)| label < 0).collect();
            (observations, choices, leaf, rules.outcome_of(tree, leaf).cloned())
        });
        let new_observations = self.forest.learn(&self.observations, tree, path, leaf)?;
        self.mark_used(tree, leaf);
        if let (Leaf::Outcome(outcome), TreeKind::Step) = (leaf, self.forest.trees[tree as usize].kind) {
            self.record_accesses(tree, path, outcome);
        }
        for observation in new_observations {
            self.add_tree_observer(observation, tree);
        }
        // If the tree's first slot alone decides this footprint, that slot's triggers can include the result.
        if path.len() == 1 {
            self.changed_slots.extend(self.first_slot(tree));
        }
        Ok(())
    }

    /// Returns the slot that a tree reads first, if its root reads a single slot or a view of one.
    pub(crate) fn first_slot(&self, tree: u32) -> Option<u32> {
        match self.forest.first_observation(tree)? {
            Observation::Slot(slot) => Some(slot),
            Observation::View(view) => Some(self.views[view as usize].slot),
            Observation::Size(_) | Observation::Next { .. } => None,
        }
    }

    /// Returns the leaf that a tree reaches directly if its first slot has this value.
    pub(crate) fn first_leaf(&self, tree: u32, value: u32) -> Option<Leaf> {
        let observed = match self.forest.first_observation(tree)? {
            Observation::View(view) => *self.views[view as usize].results.get(value as usize)?,
            _ => value,
        };
        self.forest.first_leaf(tree, observed)
    }

    /// Returns the effect that a leaf of a step or mapping stands for.
    pub(crate) fn outcome_of(&self, tree: u32, leaf: Leaf) -> Option<&Outcome> {
        match (leaf, self.forest.trees[tree as usize].kind) {
            (Leaf::Outcome(outcome), TreeKind::Step | TreeKind::Local(_) | TreeKind::Mapping) => {
                self.outcomes.get(outcome as usize)
            }
            _ => None,
        }
    }

    /// Adds the outcome of a step or mapping to the used ones, which searches compile to patches.
    pub(crate) fn mark_used(&mut self, tree: u32, leaf: Leaf) {
        match (leaf, self.forest.trees[tree as usize].kind) {
            (Leaf::Outcome(outcome), TreeKind::Step | TreeKind::Local(_)) => self.step_outcomes.add(outcome),
            (Leaf::Outcome(outcome), TreeKind::Mapping) => self.mapping_outcomes.add(outcome),
            _ => {}
        }
    }

    /// `trees` must be sorted.
    pub(crate) fn set_direct_trees(&mut self, trees: &[u32]) {
        self.direct.set_trees(trees);
        if trees.iter().any(|&tree| self.forest.trees[tree as usize].kind == TreeKind::Bound) {
            // Without footprints, the slots that a bound reads are unknown.
            self.independence.bound_all_slots();
        }
    }

    /// Records which slots a newly learned footprint of a step reads and writes, for `Independence`.
    fn record_accesses(&mut self, tree: u32, path: &[PathEntry], outcome: u32) {
        let leaf = self.forest.follow(tree, path);
        if self.independence.step_at(leaf) != UNKNOWN_STEP {
            return;
        }
        let (read, mut groups) = (self.read_slots(path), Vec::new());
        for (observation, value) in self.path_observations(path) {
            // `groups` has the groups whose future slots count as read too. A slot that joins a group later
            // can change its size, or the result "there is no further member" (0). It cannot change a member
            // that was found, because new slots are appended after that member.
            if let (Observation::Size(group), _) | (Observation::Next { group, .. }, 0) = (observation, value)
            {
                groups.push(group);
            }
        }
        let written: Vec<u32> = self.written_slots(outcome).collect();
        self.independence.add_step(tree, leaf, &read, &groups, &written);
    }

    /// Rejects a leaf that is invalid for the kind of tree, or that writes a value outside a slot's range.
    ///
    /// ```text
    /// kind of tree                  the number in `Leaf::Outcome`
    /// Step, Local                   the id of an outcome
    /// Mapping                       the id of an outcome without blind updates (called operators in Python)
    /// Liveness                      two bits: the goal holds (1), the trigger holds (2)
    /// Counter, View                 any number: a category of states, or a value of the model's `@view`
    /// StepProperty, Continuation    0 (violated), 1 (holds), or `CONTINUATION_BASE` plus the tree that
    ///                               continues the evaluation on the step's other state
    /// any other                     0 (false) or 1 (true)
    /// ```
    pub fn check_leaf(&self, tree: u32, leaf: Leaf) -> Result<(), String> {
        let Leaf::Outcome(outcome) = leaf else { return Ok(()) };
        match self.forest.trees[tree as usize].kind {
            TreeKind::Step | TreeKind::Local(_) | TreeKind::Mapping
                if outcome as usize >= self.outcomes.len() =>
            {
                Err(format!("there is no outcome {outcome}"))
            }
            TreeKind::Step | TreeKind::Local(_) => {
                self.outcomes[outcome as usize].writes.iter().try_for_each(|&(slot, value)| {
                    let is_valid = self.slots.get(slot as usize).is_some_and(|slot| value < slot.size);
                    if is_valid { Ok(()) } else { Err(format!("slot {slot} has no value {value}")) }
                })
            }
            TreeKind::Mapping if !self.outcomes[outcome as usize].blind_updates.is_empty() => {
                Err(String::from("a mapping assigns values, it has no operators"))
            }
            TreeKind::Mapping => Ok(()),
            TreeKind::Liveness if outcome > 3 => {
                Err(format!("a property says 0 to 3 of a state, not {outcome}"))
            }
            TreeKind::Liveness | TreeKind::Counter | TreeKind::View => Ok(()),
            TreeKind::StepProperty | TreeKind::Continuation
                if outcome as usize >= self.forest.trees.len() + CONTINUATION_BASE as usize =>
            {
                Err(format!("there is no tree {}", outcome - CONTINUATION_BASE))
            }
            TreeKind::StepProperty | TreeKind::Continuation => Ok(()),
            _ if outcome > 1 => Err(format!("a property is 0 or 1, not {outcome}")),
            _ => Ok(()),
        }
    }

    fn add_tree_observer(&mut self, observation: Observation, tree: u32) {
        match observation {
            Observation::Slot(slot) => self.add_observer(slot, tree),
            Observation::View(view) => self.add_observer(self.views[view as usize].slot, tree),
            Observation::Size(group) | Observation::Next { group, .. } => {
                let observers = &mut self.groups[group as usize].observers;
                if observers.contains(&tree) {
                    return;
                }
                observers.push(tree);
                for position in 0..self.groups[group as usize].slots.len() {
                    self.add_observer(self.groups[group as usize].slots[position], tree);
                }
            }
        }
    }

    fn add_observer(&mut self, slot: u32, tree: u32) {
        let observers = &mut self.slots[slot as usize].observers;
        if let Err(position) = observers.binary_search(&tree) {
            observers.insert(position, tree);
            self.changed_slots.push(slot);
            if self.forest.trees[tree as usize].kind == TreeKind::Bound {
                self.independence.add_bounded_slot(slot);
            }
        }
    }
}
