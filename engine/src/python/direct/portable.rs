//! The replies that a forked process passes to its parent.
//!
//! Both number their new values, slots and outcomes independently. So an outcome is passed as its effects,
//! and only if all numbers in them were assigned before the fork. The parent repeats the other runs.

use pyo3::prelude::*;
use serde::{Deserialize, Serialize};

use super::state::DirectState;
use crate::model::rules::{DirectResult, Leaf, Outcome};

#[derive(Serialize, Deserialize)]
pub enum PortableResult {
    /// That of a predicate, or a failed guard.
    Leaf(Leaf),
    /// The picks and the effects of a step.
    Step(Vec<u32>, Outcome),
}

/// Empty if the parent must repeat the run.
pub type PortableReply = Vec<PortableResult>;

/// The numbers that were assigned before the fork.
pub struct CommonNumbers {
    /// By slot.
    value_counts: Vec<usize>,
    update_count: usize,
}

impl CommonNumbers {
    pub fn new(py: Python<'_>, state: &DirectState) -> CommonNumbers {
        CommonNumbers {
            value_counts: state.slots.iter().map(|slot| slot.values.bind(py).len()).collect(),
            update_count: state.rules.read().expect("rules are not poisoned").blind_updates.len(),
        }
    }

    fn covers(&self, outcome: &Outcome) -> bool {
        let has_value = |&(slot, number): &(u32, u32)| {
            self.value_counts.get(slot as usize).is_some_and(|&count| (number as usize) < count)
        };
        outcome.writes.iter().all(has_value)
            && outcome.blind_updates.iter().all(|&update| (update as usize) < self.update_count)
    }

    /// Converts the reply of a step, or of a predicate that returns a bool.
    pub fn export(&self, state: &DirectState, reply: &[DirectResult], is_step: bool) -> PortableReply {
        let rules = state.rules.read().expect("rules are not poisoned");
        let export = |result: &DirectResult| match result.leaf {
            Leaf::Outcome(id) if is_step => Some(&rules.outcomes[id as usize])
                .filter(|outcome| self.covers(outcome))
                .map(|outcome| PortableResult::Step(result.picks.to_vec(), outcome.clone())),
            leaf => Some(PortableResult::Leaf(leaf)),
        };
        reply.iter().map(export).collect::<Option<_>>().unwrap_or_default()
    }
}

impl PortableResult {
    pub fn import(self, state: &mut DirectState, tree: u32, step: Option<u32>) -> DirectResult {
        let (picks, leaf) = match self {
            PortableResult::Leaf(leaf) => (Vec::new(), leaf),
            PortableResult::Step(picks, outcome) => (picks, Leaf::Outcome(state.intern_outcome(outcome))),
        };
        DirectResult { tree, step, picks: picks.into(), leaf }
    }
}
