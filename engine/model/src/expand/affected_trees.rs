//! The decision trees that must be evaluated to check a step: step properties, and the refinement mapping.
//!
//! The mapping has several trees, each of which computes some variables of the abstract model. If one reads
//! only `s1.log` and a step writes only `s2.log`, that tree has the same result after the step, and need not
//! be evaluated again.

use crate::rules::{RuleSet, TreeKind};

#[derive(Default)]
pub struct AffectedTrees {
    /// For each outcome, the mapping trees that observe a slot that it writes.
    trees: Vec<Vec<u32>>,
    /// For each slot, the mapping trees that observe it, as of the last update.
    observers: Vec<Vec<u32>>,
    pub mappings: Vec<u32>,
    pub step_properties: Vec<u32>,
    /// Whether a mapping or a step property is run directly.
    pub has_direct_checks: bool,
}

impl AffectedTrees {
    /// Adapts to newly learned rules.
    pub(crate) fn update(&mut self, rules: &RuleSet) {
        let is_mapping = |tree: &u32| rules.forest.trees[*tree as usize].kind == TreeKind::Mapping;
        let is_step_property = |tree: &u32| rules.forest.trees[*tree as usize].kind == TreeKind::StepProperty;
        self.mappings = (0..rules.forest.trees.len() as u32).filter(is_mapping).collect();
        self.step_properties = (0..rules.forest.trees.len() as u32).filter(is_step_property).collect();
        self.has_direct_checks =
            self.mappings.iter().chain(&self.step_properties).any(|&tree| rules.direct.is_direct(tree));
        let observers: Vec<Vec<u32>> = rules
            .slots
            .iter()
            .map(|slot| slot.observers.iter().copied().filter(is_mapping).collect())
            .collect();
        // The lists in `trees` were computed from the old observers, so a change invalidates all of them.
        // Otherwise only the outcomes that were added since the last update need a list.
        if observers != self.observers {
            self.observers = observers;
            self.trees.clear();
        }
        for outcome in rules.outcomes[self.trees.len()..].iter().take_while(|_| !self.mappings.is_empty()) {
            let written = outcome.writes.iter().map(|&(slot, _)| slot);
            let updated = outcome.blind_updates.iter().map(|&id| rules.blind_updates[id as usize].slot);
            let affected =
                written.chain(updated).filter_map(|slot| self.observers.get(slot as usize)).flatten();
            let mut trees: Vec<u32> = affected.copied().collect();
            trees.sort_unstable();
            trees.dedup();
            self.trees.push(trees);
        }
    }

    /// Returns the mapping trees whose result an outcome may change.
    #[inline]
    pub(crate) fn affected_by(&self, outcome: u32) -> &[u32] {
        if self.mappings.is_empty() { &[] } else { &self.trees[outcome as usize] }
    }
}
