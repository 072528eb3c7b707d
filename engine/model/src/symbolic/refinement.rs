//! Symbolic refinement checking: every step must map to a step of the abstract model, or change nothing
//! there.
//!
//! The decision diagram gets two more slots for each slot of the abstract model, for its values before and
//! after a step. The mapping writes them, and concrete steps leave them unchanged. Python then applies these
//! operations to the reachable states; in the example, the mapping is `total = x + y`:
//!
//! ```text
//!                           x  y  total before  total after
//! a reachable state         1  0
//! apply_mapping, side 0     1  0  1
//! successors                1  1  1
//! apply_mapping, side 1     1  1  1             2
//! abstract_changes                1             2
//! ```
//!
//! The last operation drops the concrete slots, and the pairs of abstract states whose two sides are equal.
//! Few pairs are left. `subtract_abstract_steps` removes those that a footprint of the abstract model allows.
//! Python runs the abstract model on the rest, and a pair that still remains is a violation.
//!
//! A slot without a position holds 0 in every state.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, RwLock};

use dscheck_util::hashing::FastSet;

use super::compile::{CompiledTree, compile};
use super::mdd::{EMPTY, SetId};
use super::order::VariableOrder;
use super::relation::{Continuation, EMPTY_RELATION, Effect, IDENTITY, Line};
use super::relation_builder::{RelationBuilder, ValueConstraint};
use super::space::SymbolicSpace;
use crate::rules::{Leaf, NodeId, Observation, PathEntry, RuleSet, TreeKind};

/// The first MDD slot of the abstract model; the concrete slots are below it. Even offsets from it hold the
/// values before a step, and odd ones those after it.
pub const ABSTRACT_BASE: u32 = 1 << 17;

/// Returns the MDD slot for the value of an abstract slot before a step.
fn abstract_slot(slot: u32) -> u32 {
    ABSTRACT_BASE + 2 * slot
}

/// The abstract model, and which of its footprints have been subtracted from the current set of pairs.
pub struct AbstractModel {
    rules: Arc<RwLock<RuleSet>>,
    /// The results of blind updates that Python has yet to compute, as (id of the update, old value).
    pub missing: BTreeSet<(u32, u32)>,
    /// The footprints that have been subtracted, by their leaves in the decision trees.
    subtracted: FastSet<NodeId>,
    /// For each decision tree, its number of footprints when all of them had last been subtracted. A tree
    /// that still has this number is skipped.
    footprints: Vec<u32>,
}

impl AbstractModel {
    pub fn new(rules: Arc<RwLock<RuleSet>>) -> AbstractModel {
        AbstractModel {
            rules,
            missing: BTreeSet::new(),
            subtracted: FastSet::default(),
            footprints: Vec::new(),
        }
    }
}

impl SymbolicSpace {
    /// Writes the abstract state into each state of a set. `side` is 0 before a step and 1 after it.
    ///
    /// The mapping may have several parts, each with its own tree. They are applied one after another.
    pub fn apply_mapping(&mut self, set: SetId, side: u32) -> SetId {
        let shared = Arc::clone(&self.rules);
        let rules = shared.read().expect("rules are not poisoned");
        self.place_written_slots(&rules);
        let trees = 0..rules.forest.trees.len() as u32;
        let mut result = set;
        for tree in trees.filter(|&tree| rules.forest.trees[tree as usize].kind == TreeKind::Mapping) {
            let abstract_base = Some(ABSTRACT_BASE + side);
            let mut compiled = CompiledTree::default();
            let (order, abort) = (&self.mdd.order, &self.abort);
            compile(&mut compiled, &rules, order, &mut self.relations, abort, tree, abstract_base);
            let paths = compiled.paths.iter().filter(|path| matches!(path.leaf, Leaf::Outcome(_)));
            let relation = self.relations.sum(&self.mdd.order, paths.map(|path| path.transition).collect());
            result = if relation == EMPTY_RELATION { result } else { self.image(result, relation) };
        }
        result
    }

    /// Gives a position to each new abstract slot that the mapping writes. A slot that is always 0 gets none.
    ///
    /// The position is directly after the last concrete slot that the mapping reads to compute it. With
    /// `total = x + y`, the order `x, y, z` becomes `x, y, total before, total after, z`.
    fn place_written_slots(&mut self, rules: &RuleSet) {
        let order = &self.mdd.order;
        let mut positions: BTreeMap<u32, u32> = BTreeMap::new();
        for (tree, _) in
            rules.forest.trees.iter().enumerate().filter(|(_, tree)| tree.kind == TreeKind::Mapping)
        {
            rules.forest.for_each_footprint(tree as u32, &mut |_, path, leaf| {
                let Leaf::Outcome(outcome) = leaf else { return };
                let observed = rules.read_slots(path).into_iter();
                let last = observed.map(|slot| order.position(slot) + 1).max().unwrap_or(0);
                let writes = rules.outcomes[outcome as usize].writes.iter();
                for &(slot, _) in
                    writes.filter(|&&(slot, value)| value != 0 && !order.contains(abstract_slot(slot)))
                {
                    let position = positions.entry(slot).or_default();
                    *position = last.max(*position);
                }
            });
        }
        if !positions.is_empty() {
            self.cache.invalidate_positions();
        }
        let mut new_slots: Vec<(u32, u32)> = positions.into_iter().collect();
        // Insert from the last position to the first, because an insertion shifts all later positions.
        new_slots.sort_by_key(|&(_, position)| Reverse(position));
        for (slot, position) in new_slots {
            self.mdd.order.insert(abstract_slot(slot) + 1, position);
            self.mdd.order.insert(abstract_slot(slot), position);
        }
    }

    /// Returns the pairs of abstract states whose sides differ, in a set that has been mapped on both sides.
    pub fn abstract_changes(&mut self, set: SetId) -> SetId {
        let Some(model) = &mut self.abstract_model else { return set };
        // This is a new set of pairs, from which no footprint has been subtracted yet.
        (model.subtracted, model.footprints) = Default::default();
        let shared = Arc::clone(&model.rules);
        let abstract_rules = shared.read().expect("rules are not poisoned");
        let pairs = self.project_to_abstract(set);
        // `pair_relation` keeps the pairs whose second state follows from the first by a given step. Here
        // that step has no conditions and no writes, so it keeps the pairs whose sides are equal.
        let mut stuttering =
            RelationBuilder::with_slot_map(&abstract_rules, &self.mdd.order, abstract_slot, &[]);
        stuttering.add_all_slots();
        let stuttering = stuttering.pair_relation(&mut self.relations, &mut BTreeSet::new());
        let unchanged = self.image(pairs, stuttering);
        self.difference(pairs, unchanged)
    }

    /// Projects away the concrete slots by setting them to 0.
    fn project_to_abstract(&mut self, set: SetId) -> SetId {
        let shared = Arc::clone(&self.rules);
        let rules = shared.read().expect("rules are not poisoned");
        let mut relation = IDENTITY;
        for &slot in self.mdd.order.slots().iter().rev().filter(|&&slot| slot < ABSTRACT_BASE) {
            let (guards, effects) = (Vec::new(), vec![Effect::Write(0)]);
            relation = self
                .relations
                .add(&rules, Line { slot, guards, effects, next: Continuation::Always(relation) });
        }
        self.image(set, relation)
    }

    /// Returns the pairs in `changes` that no known step of the abstract model allows.
    ///
    /// `changes` must be the last result of `abstract_changes` or of this method: only new footprints are
    /// subtracted.
    ///
    /// Python calls this in a loop. After each call, it computes the blind updates in `missing`. If there are
    /// none, it runs the abstract model on the first state of a remaining pair, which adds footprints. A
    /// footprint that lacked a blind update does not count as subtracted, so the next call tries it again.
    pub fn subtract_abstract_steps(&mut self, changes: SetId) -> SetId {
        let Some(mut model) = self.abstract_model.take() else { return changes };
        let shared = Arc::clone(&model.rules);
        let rules = shared.read().expect("rules are not poisoned");
        model.missing.clear();
        model.footprints.resize(rules.forest.trees.len(), 0);
        let order = self.mdd.order.clone();
        let mut remaining = changes;
        for (tree, subtracted_count) in model.footprints.iter_mut().enumerate() {
            let (kind, footprints) = (rules.forest.trees[tree].kind, rules.forest.trees[tree].footprints);
            if kind != TreeKind::Step || *subtracted_count == footprints {
                continue;
            }
            let mut is_complete = true;
            rules.forest.for_each_footprint(tree as u32, &mut |node, path, leaf| {
                let Leaf::Outcome(outcome) = leaf else { return };
                if model.subtracted.contains(&node) || self.is_aborted() {
                    return;
                }
                let mut missing = BTreeSet::new();
                remaining = self.subtract_footprint(remaining, &rules, &order, path, outcome, &mut missing);
                if missing.is_empty() && !self.is_aborted() {
                    model.subtracted.insert(node);
                }
                is_complete &= missing.is_empty();
                model.missing.append(&mut missing);
            });
            if is_complete && !self.is_aborted() {
                *subtracted_count = footprints;
            }
        }
        self.abstract_model = Some(model);
        remaining
    }

    /// Returns the pairs in `changes` that one abstract footprint does not allow.
    fn subtract_footprint(
        &mut self,
        changes: SetId,
        abstract_rules: &RuleSet,
        order: &VariableOrder,
        path: &[PathEntry],
        outcome: u32,
        missing: &mut BTreeSet<(u32, u32)>,
    ) -> SetId {
        let observed = abstract_rules
            .path_observations(path)
            .map(|(observation, value)| (observation, ValueConstraint::Is(value)));
        let constraints: Vec<(Observation, ValueConstraint)> = observed.collect();
        let mut step = RelationBuilder::with_slot_map(abstract_rules, order, abstract_slot, &constraints);
        step.add_effects(outcome);
        // The footprint allows a pair if the first side has the values that it read, the second side has
        // those that it wrote, and all other slots are unchanged. Match only the slots that it reads or
        // writes first. That leaves few pairs, or none, for the larger relation over all slots.
        let change = step.pair_relation(&mut self.relations, missing);
        let candidates = self.image(changes, change);
        if candidates == EMPTY {
            return changes;
        }
        step.add_all_slots();
        let full_step = step.pair_relation(&mut self.relations, missing);
        let allowed = self.image(candidates, full_step);
        self.difference(changes, allowed)
    }

    /// Returns the states of a set, mapped on both sides, that have the given pair of abstract states.
    ///
    /// `pair` holds, for each abstract slot, its values before and after the step.
    pub fn select_pair(&mut self, set: SetId, pair: &[u32]) -> SetId {
        let shared = Arc::clone(&self.rules);
        let rules = shared.read().expect("rules are not poisoned");
        let mut relation = IDENTITY;
        for &slot in self.mdd.order.slots().iter().rev().filter(|&&slot| slot >= ABSTRACT_BASE) {
            let value = pair.get((slot - ABSTRACT_BASE) as usize).copied().unwrap_or(0);
            // A row is (old value, new value, rest of the relation), so this admits only `value`.
            let next = Continuation::Listed(vec![(value, value, relation)]);
            relation =
                self.relations.add(&rules, Line { slot, guards: Vec::new(), effects: Vec::new(), next });
        }
        self.select(set, relation)
    }
}
