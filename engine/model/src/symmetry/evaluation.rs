//! Evaluation of decision trees on a state that is a plain list of slot values.
//!
//! The search evaluates trees on bit-packed states, and caches the results. The symmetry checks cannot use
//! that: they must record every observation, and evaluate trees on permuted states that are never built. So
//! the functions here take a callback `observe`, which returns the value of each observation.

use crate::expand::MissingUpdate;
use crate::rules::{Gap, Leaf, NO_MEMBER, Node, NodeId, Observation, Positions, RuleSet, WalkEnd};

/// The picks of a path through a tree, and its leaf.
pub type TreeBranch = (Vec<u32>, Leaf);

/// A list of (slot, new value) pairs, sorted by slot.
pub type Change = Vec<(u32, u32)>;

/// Restricts an evaluation to the branches that choose exactly these members, in this order.
pub struct Selection {
    /// Their slots, which are not 0.
    pub members: Vec<u32>,
    /// The evaluation adds the groups from which these branches could choose a further member.
    pub open_groups: Vec<u32>,
}

/// Collects the branches of a tree.
struct Collector<'a> {
    rules: &'a RuleSet,
    observe: &'a mut dyn FnMut(Observation) -> u32,
    selection: Option<&'a mut Selection>,
    picks: Vec<u32>,
    branches: Vec<TreeBranch>,
}

impl Collector<'_> {
    /// Adds the branches at and below the end of a walk. After a gap, `picks` lead to it.
    fn collect(&mut self, end: WalkEnd) -> Result<(), Gap> {
        match end {
            WalkEnd::Leaf(Leaf::Disabled) => {}
            WalkEnd::Leaf(leaf) => {
                if self
                    .selection
                    .as_ref()
                    .is_none_or(|selection| selection.members.len() == self.count_members())
                {
                    self.branches.push((self.picks.clone(), leaf));
                }
            }
            WalkEnd::Gap(gap) => return Err(gap),
            WalkEnd::Choice(choice) => {
                for pick in self.list_picks(choice) {
                    self.picks.push(pick);
                    let (end, _) = self.rules.forest.walk_child(choice, pick, &mut *self.observe);
                    self.collect(end)?;
                    self.picks.pop();
                }
            }
        }
        Ok(())
    }

    fn count_members(&self) -> usize {
        self.picks.iter().filter(|&&pick| pick > NO_MEMBER).count()
    }

    fn list_picks(&mut self, choice: NodeId) -> Vec<u32> {
        match self.rules.forest.node(choice) {
            Node::Choose { children } => (0..self.rules.forest.choices(children).len() as u32).collect(),
            Node::Member { group, .. } => {
                let mut positions = self.list_members(group);
                self.rules.groups[group as usize].arrange(&mut positions);
                positions.iter().map(|position| NO_MEMBER + position).collect()
            }
            _ => unreachable!("a walk stops with Choice at choices only"),
        }
    }

    fn list_members(&mut self, group: u32) -> Positions {
        let chosen = self.count_members();
        let Some(selection) = &mut self.selection else {
            let next = |&after: &u32| {
                Some((self.observe)(Observation::Next { group, after })).filter(|&next| next != 0)
            };
            return std::iter::successors(Some(0), next).skip(1).collect();
        };
        if let Some(&slot) = selection.members.get(chosen) {
            return self.rules.find_position(group, slot).into_iter().collect();
        }
        selection.open_groups.push(group);
        Positions::new()
    }
}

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

    /// Returns the branches below a root that are not disabled. Fails with the first gap and the picks that
    /// lead to it.
    pub(crate) fn enabled_branches(
        &self,
        root: NodeId,
        observe: &mut dyn FnMut(Observation) -> u32,
        selection: Option<&mut Selection>,
    ) -> Result<Vec<TreeBranch>, (Gap, Vec<u32>)> {
        let end = self.forest.walk(root, &mut *observe);
        let mut collector =
            Collector { rules: self, observe, selection, picks: Vec::new(), branches: Vec::new() };
        match collector.collect(end) {
            Ok(()) => Ok(collector.branches),
            Err(gap) => Err((gap, collector.picks)),
        }
    }

    /// Returns the picks that lead to the first gap that a tree has in a state.
    pub fn find_gap(&self, tree: u32, values: &[u32]) -> Option<Vec<u32>> {
        let mut observe = |observation| self.evaluate_observation(values, observation);
        let root = self.forest.trees[tree as usize].root;
        self.enabled_branches(root, &mut observe, None).err().map(|(_, picks)| picks)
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
