//! Evaluation of decision trees on a state that is a plain list of slot values.
//!
//! The search evaluates trees on bit-packed states, and caches the results. The symmetry checks cannot use
//! that: they must record every observation, and evaluate trees on permuted states that are never built. So
//! the functions here take a callback `observe`, which returns the value of each observation.

use crate::expand::MissingUpdate;
use crate::rules::{Gap, Leaf, Node, NodeId, Observation, RuleSet, WalkEnd};

/// The picks of a path through a tree, and its leaf.
pub type TreeBranch = (Vec<u32>, Leaf);

/// A list of (slot, new value) pairs, sorted by slot.
pub type Change = Vec<(u32, u32)>;

impl RuleSet {
    /// Evaluates an observation. Slots beyond the end of `values` hold 0.
    pub(crate) fn evaluate_observation(&self, values: &[u32], observation: Observation) -> u32 {
        let value = |slot: u32| values.get(slot as usize).copied().unwrap_or(0);
        match observation {
            Observation::Slot(slot) => value(slot),
            Observation::View(view) => {
                let view = &self.views[view as usize];
                view.results[value(view.slot) as usize]
            }
            Observation::Size(group) => {
                self.groups[group as usize].slots.iter().filter(|&&slot| value(slot) != 0).count() as u32
            }
            Observation::Next { group, after } => {
                let mut slots = self.groups[group as usize].slots.iter().enumerate().skip(after as usize);
                slots.find(|&(_, &slot)| value(slot) != 0).map_or(0, |(position, _)| position as u32 + 1)
            }
        }
    }

    /// Returns all branches of `tree` that are not disabled. Fails with the first gap and the picks that lead
    /// to it.
    pub(crate) fn enabled_branches(
        &self,
        tree: u32,
        observe: &mut dyn FnMut(Observation) -> u32,
    ) -> Result<Vec<TreeBranch>, (Gap, Vec<u32>)> {
        let mut branches = Vec::new();
        self.collect_branches(
            self.forest.trees[tree as usize].root,
            &mut Vec::new(),
            observe,
            &mut branches,
        )?;
        Ok(branches)
    }

    /// Adds the branches below the node `from`, to which `picks` lead.
    fn collect_branches(
        &self,
        from: NodeId,
        picks: &mut Vec<u32>,
        observe: &mut dyn FnMut(Observation) -> u32,
        branches: &mut Vec<TreeBranch>,
    ) -> Result<(), (Gap, Vec<u32>)> {
        match self.forest.walk(from, &mut *observe) {
            WalkEnd::Leaf(Leaf::Disabled) => {}
            WalkEnd::Leaf(leaf) => branches.push((picks.clone(), leaf)),
            WalkEnd::Gap(gap) => return Err((gap, picks.clone())),
            WalkEnd::Choice(node) => {
                let Node::Choose { children } = self.forest.node(node) else {
                    unreachable!("a walk stops with Choice at choices only")
                };
                for (pick, &child) in self.forest.choices(children).iter().enumerate() {
                    picks.push(pick as u32);
                    self.collect_branches(child, picks, observe, branches)?;
                    picks.pop();
                }
            }
        }
        Ok(())
    }

    /// Returns the values that an outcome writes: `slot 2 := 1` and an increment of slot 0, which holds 4,
    /// give `[(0, 5), (2, 1)]`.
    ///
    /// A blind update starts from the outcome's own earlier write to the slot if there is one, and otherwise
    /// observes the slot. This fails if the update's table lacks that value.
    pub(crate) fn outcome_change(
        &self,
        outcome: u32,
        observe: &mut dyn FnMut(Observation) -> u32,
    ) -> Result<Change, MissingUpdate> {
        let outcome = &self.outcomes[outcome as usize];
        let mut after = outcome.writes.to_vec();
        for &update_id in &outcome.blind_updates {
            let update = &self.blind_updates[update_id as usize];
            let written = after.iter().position(|&(slot, _)| slot == update.slot);
            let before =
                written.map_or_else(|| observe(Observation::Slot(update.slot)), |index| after[index].1);
            let value = update.apply(before).ok_or(MissingUpdate { update_id, before })?;
            match written {
                Some(index) => after[index].1 = value,
                None => after.push((update.slot, value)),
            }
        }
        after.sort_unstable();
        Ok(after)
    }
}
