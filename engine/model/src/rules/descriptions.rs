//! What random walks need to know of each step of a model, besides its behaviour.
//!
//! To slow down one node, to delay faults or to check liveness, a walk needs the method, the nodes and the
//! fairness of each tree, which Python supplies here. The delivery of a vote from s1 to s2 has s2 as its
//! `actor`, and s1 as its `peer`.

use dscheck_util::replicas::LoggedVec;
use dscheck_util::replicate;
use serde::{Deserialize, Serialize};

use crate::liveness::Fairness;

/// The method and the nodes of a tree. Methods are numbered from 0 and nodes from 1; node 0 is "none".
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Signature {
    pub method: u32,
    /// The node that takes the step.
    pub actor: u32,
    /// The sender of its message, or its second node.
    pub peer: u32,
    /// Whether the step is a fault, such as a crash or a lost message.
    pub is_fault: bool,
    /// Whether the step is that of a handler for one message.
    pub is_delivery: bool,
}

impl Signature {
    pub(crate) fn swap_nodes(self, (first, second): (u32, u32)) -> Signature {
        let swap = |node| match node {
            _ if node == first => second,
            _ if node == second => first,
            _ => node,
        };
        Signature { actor: swap(self.actor), peer: swap(self.peer), ..self }
    }
}

/// The propositions of one temporal formula that are about steps, such as "a timeout is enabled" or "the next
/// step is a timeout". Each entry is a set of them, as a bit mask.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct StepPropositions {
    /// For each tree, the propositions that are true in a state in which it has a step.
    pub enabled: Vec<u64>,
    /// For each tree, the propositions that are true if the next step is one of its steps.
    pub taken: Vec<u64>,
}

/// Tables that are indexed by tree. Python extends them as it adds trees, but only for guided walks.
#[derive(Default, Serialize, Deserialize)]
pub struct TreeDescriptions {
    pub signatures: LoggedVec<Signature>,
    /// The highest node in them.
    pub nodes: u32,
    pub fairness: LoggedVec<Fairness>,
    /// One for each liveness property.
    pub propositions: Vec<StepPropositions>,
}

replicate!(whole Signature, Fairness);
replicate!(TreeDescriptions { signatures, nodes, fairness; whole propositions });

impl TreeDescriptions {
    /// Describes the next tree. `propositions` has an (enabled, taken) pair for each liveness property.
    pub fn push(&mut self, signature: Signature, fairness: Fairness, propositions: &[(u64, u64)]) {
        self.signatures.push(signature);
        self.nodes = self.nodes.max(signature.actor).max(signature.peer);
        self.fairness.push(fairness);
        self.propositions.resize_with(propositions.len(), StepPropositions::default);
        for (tables, &(enabled, taken)) in self.propositions.iter_mut().zip(propositions) {
            tables.enabled.push(enabled);
            tables.taken.push(taken);
        }
    }

    /// Returns the signature of a tree, or the default if it is not described.
    pub(crate) fn signature(&self, tree: u32) -> Signature {
        self.signatures.get(tree as usize).copied().unwrap_or_default()
    }

    pub(crate) fn is_fair(&self, tree: u32) -> bool {
        self.fairness.get(tree as usize).is_some_and(|&fairness| fairness != Fairness::None)
    }
}
