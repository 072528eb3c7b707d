//! What random walks need to know of each tree, besides its footprints.

use serde::{Deserialize, Serialize};

use crate::model::liveness::Fairness;

/// The method and the nodes of a tree. Methods are numbered from 0 and nodes from 1; node 0 is "none".
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    pub method: u32,
    /// The node that takes the step.
    pub actor: u32,
    /// The sender of its message, or its second node.
    pub peer: u32,
    pub is_fault: bool,
}

/// The `enabled` and `taken` tables of the `Alphabet` of one temporal formula.
#[derive(Default, Serialize, Deserialize)]
pub struct StepPropositions {
    pub enabled: Vec<u64>,
    pub taken: Vec<u64>,
}

/// Tables that are indexed by tree. Python extends them as it adds trees, but only for guided walks.
#[derive(Default, Serialize, Deserialize)]
pub struct TreeDescriptions {
    pub signatures: Vec<Signature>,
    pub fairness: Vec<Fairness>,
    /// One for each liveness property.
    pub propositions: Vec<StepPropositions>,
}

impl TreeDescriptions {
    /// Describes the next tree. `propositions` has an (enabled, taken) pair for each liveness property.
    pub fn push(&mut self, signature: Signature, fairness: Fairness, propositions: &[(u64, u64)]) {
        self.signatures.push(signature);
        self.fairness.push(fairness);
        self.propositions.resize_with(propositions.len(), StepPropositions::default);
        for (tables, &(enabled, taken)) in self.propositions.iter_mut().zip(propositions) {
            tables.enabled.push(enabled);
            tables.taken.push(taken);
        }
    }

    pub fn signature(&self, tree: u32) -> Signature {
        self.signatures.get(tree as usize).copied().unwrap_or_default()
    }

    pub fn is_fair(&self, tree: u32) -> bool {
        self.fairness.get(tree as usize).is_some_and(|&fairness| fairness != Fairness::None)
    }
}
