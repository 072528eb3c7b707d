//! Merges local steps with the step before them.
//!
//! A step is *local* if no other step and no property can notice it, or change what it does. Python decides
//! that, and gives each process a tree of the kind `TreeKind::Local`, which has only its local steps. The
//! search takes all of these at once in each successor, and stores only the result:
//!
//! ```text
//! stored --w1 runs its SELECT--> not stored --w1 takes the reply, and prepares its UPDATE--> stored
//! ```
//!
//! `docs/design/model-checker.md#local-steps` has the argument.

use super::{Expander, Miss, MissingRule, Snapshot, Target, edit_words, walk};
use crate::rules::{Leaf, RuleSet, TreeKind, WalkEnd};

/// The most local steps that one process takes at once, since it may have an endless loop of them.
const MAX_LOCAL_STEPS: usize = 16;

/// A tree of the kind `TreeKind::Local`.
pub struct LocalTree {
    tree: u32,
    /// The tree with all steps of its process.
    step: u32,
    /// The tree that checks its symmetry, if symmetry reduction is on.
    symmetry_check: Option<u32>,
}

impl LocalTree {
    pub(crate) fn list(rules: &RuleSet) -> Vec<LocalTree> {
        let kinds = || (0..).zip(rules.forest.trees.iter().map(|tree| tree.kind));
        let find_check = |tree| kinds().find(|&(_, kind)| kind == TreeKind::StepSymmetry(tree));
        kinds()
            .filter_map(|(tree, kind)| {
                let TreeKind::Local(step) = kind else { return None };
                Some(LocalTree { tree, step, symmetry_check: find_check(tree).map(|(check, _)| check) })
            })
            .collect()
    }

    /// Returns the outcome of the local step that the process has in a state, if any.
    ///
    /// An asymmetric step is not taken. Its state is then stored, where the search reports the asymmetry.
    fn find_outcome(&self, snapshot: &Snapshot, words: &[u64]) -> Result<Option<u32>, MissingRule> {
        let Some(outcome) = evaluate(snapshot, self.tree, words)? else { return Ok(None) };
        match self.symmetry_check {
            Some(check) if evaluate(snapshot, check, words)? != Some(1) => Ok(None),
            _ => Ok(Some(outcome)),
        }
    }
}

#[inline]
fn evaluate(snapshot: &Snapshot, tree: u32, words: &[u64]) -> Result<Option<u32>, MissingRule> {
    match walk(snapshot, snapshot.rules.forest.trees[tree as usize].root, words) {
        WalkEnd::Leaf(Leaf::Outcome(outcome)) => Ok(Some(outcome)),
        WalkEnd::Leaf(_) | WalkEnd::Choice(_) => Ok(None),
        WalkEnd::Gap(gap) => Err(MissingRule::Footprint(Miss::tracked(snapshot, gap, tree, words))),
    }
}

/// Takes the local steps of a state. `visit` gets the step tree of each, and the state after it.
///
/// A local step enables none of another process, so one pass over the processes takes all.
pub(crate) fn take_local_steps(
    snapshot: &Snapshot,
    words: &mut [u64],
    mut visit: impl FnMut(u32, &[u64]),
) -> Result<(), MissingRule> {
    for local in snapshot.local_trees {
        for _ in 0..MAX_LOCAL_STEPS {
            let Some(outcome) = local.find_outcome(snapshot, words)? else { break };
            edit_words(snapshot, outcome, words)?;
            visit(local.step, words);
        }
    }
    Ok(())
}

impl Expander {
    /// Like `apply_outcome`, and then takes the local steps. Returns `None` if the outcome changes nothing.
    /// `Target::Same` thus means a real cycle, as when a process polls.
    #[inline]
    pub(crate) fn apply_merged(
        &mut self,
        snapshot: &Snapshot,
        outcome: u32,
    ) -> Result<Option<Target>, MissingRule> {
        if snapshot.local_trees.is_empty() {
            return Ok(Some(self.apply_outcome(snapshot, outcome)?).filter(|&target| target != Target::Same));
        }
        self.compute_words(snapshot, outcome)?;
        if self.successor.words == self.words {
            return Ok(None);
        }
        take_local_steps(snapshot, &mut self.successor.words, |_, _| {})?;
        Ok(Some(self.locate_successor(snapshot)))
    }
}
