//! Checks of a single step: step properties and refinement.

use super::refinement::AbstractState;
use super::report::{Finding, FindingKind};
use super::task::{Context, Queries};
use crate::model::expand::{Expander, Miss, Snapshot, Target, walk};
use crate::model::rules::{CONTINUATION_BASE, Leaf, WalkEnd};

/// The reason why a step is invalid.
pub struct StepViolation {
    kind: FindingKind,
    property: Option<u32>,
}

impl StepViolation {
    /// Builds the finding for the step from the current state to the expander's successor.
    pub fn into_finding(
        self,
        context: &Context,
        expander: &Expander,
        index: u32,
        (tree, picks): (u32, Vec<u32>),
    ) -> Finding {
        let successor = Some(context.snapshot.layout.decode(&expander.successor().words));
        Finding { kind: self.kind, property: self.property, tree: Some(tree), picks, index, successor }
    }
}

/// Checks the step that the expander has just taken. Returns `None` if Python must first answer a query.
pub fn check_step(
    context: &Context,
    expander: &Expander,
    from: Option<&AbstractState>,
    (outcome, target): (u32, Target),
    queries: &mut Queries,
) -> Option<Result<(), StepViolation>> {
    let mut is_complete = true;
    for &property in &context.snapshot.affected.step_properties {
        match evaluate_property(context.snapshot, expander, (property, outcome), queries) {
            Some(true) => {}
            Some(false) => {
                return Some(Err(StepViolation { kind: FindingKind::EveryStep, property: Some(property) }));
            }
            None => is_complete = false,
        }
    }
    if let (Some(refinement), Some(from), true) = (context.refinement, from, target != Target::Same) {
        let trees = context.snapshot.affected;
        let affected =
            if expander.has_direct_results() { &trees.mappings } else { trees.affected_by(outcome) };
        match refinement.check_step(context.snapshot, expander, from, affected, queries) {
            Some(true) => {}
            Some(false) => return Some(Err(StepViolation { kind: FindingKind::Refines, property: None })),
            None => is_complete = false,
        }
    }
    is_complete.then_some(Ok(()))
}

/// Evaluates a step property, alternating between the states before and after the step. An exception counts
/// as a violation. Returns `None` if Python must first answer a query.
fn evaluate_property(
    snapshot: &Snapshot,
    expander: &Expander,
    (property, outcome): (u32, u32),
    queries: &mut Queries,
) -> Option<bool> {
    let (mut tree, mut states) = (property, [expander.words(), expander.successor().words.as_slice()]);
    loop {
        match walk(snapshot, snapshot.rules.forest.trees[tree as usize].root, states[0]) {
            WalkEnd::Leaf(Leaf::Outcome(result)) if result >= CONTINUATION_BASE => {
                tree = result - CONTINUATION_BASE
            }
            WalkEnd::Leaf(leaf) => return Some(leaf == Leaf::Outcome(1)),
            WalkEnd::Gap(gap) => {
                let tracked = || Miss::tracked(snapshot, gap, tree, states[0]);
                let resolved = expander.resolve_step_property(snapshot, (property, outcome), tracked);
                let leaf = resolved.map_err(|miss| queries.add(&mut vec![miss])).ok()?;
                return Some(leaf == Leaf::Outcome(1));
            }
            WalkEnd::Choice(_) => unreachable!("a property does not choose"),
        }
        states.swap(0, 1);
    }
}
