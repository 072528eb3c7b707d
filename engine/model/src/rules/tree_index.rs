//! The trees by their use in random walks.
//!
//! A model may have thousands of deliveries, but few messages in flight. Each delivery has a *guard*: a slot
//! whose value 0 disables it. So a walk finds the possible steps from the slots of its state that are not 0.

use dscheck_util::replicas::LoggedVec;
use dscheck_util::replicate;
use serde::{Deserialize, Serialize};
use smallvec::SmallVec;

use super::{Leaf, RuleSet, TreeKind};

#[derive(Default, Serialize, Deserialize)]
pub struct TreeIndex {
    /// The steps without a guard, such as actions.
    pub unguarded: Vec<u32>,
    /// The other steps, by their guard.
    guarded: LoggedVec<GuardedTrees>,
    /// The functions of one state.
    pub predicates: Vec<u32>,
    pub step_properties: Vec<u32>,
    /// The number of trees so far.
    len: u32,
}

#[derive(Clone, Default, Serialize, Deserialize)]
struct GuardedTrees(SmallVec<u32, 4>);

replicate!(whole GuardedTrees);
replicate!(TreeIndex { guarded, len; whole unguarded, predicates, step_properties });

impl TreeIndex {
    pub(crate) fn guarded_by(&self, slot: u32) -> &[u32] {
        self.guarded.get(slot as usize).map_or(&[], |trees| &trees.0)
    }
}

impl RuleSet {
    pub(crate) fn index_new_trees(&mut self) {
        for tree in self.index.len..self.forest.trees.len() as u32 {
            let guard = self.first_slot(tree).filter(|_| self.first_leaf(tree, 0) == Some(Leaf::Disabled));
            let index = &mut self.index;
            match (self.forest.trees[tree as usize].kind, guard) {
                (TreeKind::Step, None) => index.unguarded.push(tree),
                (TreeKind::Step, Some(slot)) => {
                    index.guarded.grow(self.slots.len(), GuardedTrees::default());
                    index.guarded[slot as usize].0.push(tree);
                }
                (TreeKind::StepProperty, _) => index.step_properties.push(tree),
                (TreeKind::Continuation | TreeKind::View | TreeKind::Local(_), _) => {}
                (TreeKind::StepSymmetry(_) | TreeKind::PropertySymmetry(_), _) => {}
                _ => index.predicates.push(tree),
            }
            index.len += 1;
        }
    }

    /// Iterates over the guarded steps that a value of their guard may enable. On a channel, those are the
    /// steps for the message at its head.
    pub(crate) fn list_guarded(&self, slot: u32, value: u32) -> impl Iterator<Item = u32> {
        let trees = if value == 0 { &[] } else { self.index.guarded_by(slot) };
        trees.iter().copied().filter(move |&tree| self.first_leaf(tree, value) != Some(Leaf::Disabled))
    }
}
