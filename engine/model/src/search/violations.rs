//! The checks that all explicit searches share: of a state (properties, initial states, deadlock) and of a
//! step (step properties, refinement).
//!
//! The caller has evaluated a state with an `Expander`, and the functions here turn its results into a
//! `Finding`. The parameter `state` is only the number under which a finding reports the state.

use super::refinement::AbstractState;
use super::report::{Finding, FindingKind};
use super::task::{Context, Queries};
use crate::expand::{Expander, Miss, Snapshot, Target, TreeResult, walk};
use crate::rules::{CONTINUATION_BASE, Leaf, TreeKind, WalkEnd};

fn new_finding(kind: FindingKind, state: u32) -> Finding {
    Finding { kind, tree: None, picks: Vec::new(), property: None, state, successor: None }
}

/// Returns the first violated property or raising method, in the order of their trees. A failed symmetry
/// check is reported only if there is no other violation.
pub fn check_properties(context: &Context, expander: &Expander, state: u32) -> Option<Finding> {
    let kind_of = |tree: u32| context.snapshot.rules.forest.trees[tree as usize].kind;
    let is_user_method =
        |tree: &u32| !matches!(kind_of(*tree), TreeKind::StepSymmetry(_) | TreeKind::PropertySymmetry(_));
    let first = expander.violated.first_from(0)?;
    let mut violated = std::iter::successors(Some(first), |tree| expander.violated.first_from(tree + 1));
    let tree = violated.find(is_user_method).unwrap_or(first);
    let raised = matches!(expander.result(tree), TreeResult::Leaf(Leaf::Raised(_)));
    let kind = match kind_of(tree) {
        TreeKind::StepSymmetry(_) | TreeKind::PropertySymmetry(_) => FindingKind::Asymmetric,
        TreeKind::Always if !raised => FindingKind::Always,
        _ => FindingKind::Raised,
    };
    Some(Finding { tree: Some(tree), picks: expander.picks_to_exception(tree), ..new_finding(kind, state) })
}

/// Returns a finding if the refinement maps an initial state to one that is not initial in the abstract
/// model.
pub fn check_initial_state(context: &Context, expander: &Expander, state: u32) -> Option<Finding> {
    let refinement = context.refinement?;
    let is_initial = refinement.is_initial(&refinement.image(context.snapshot, expander));
    (!is_initial).then(|| new_finding(FindingKind::Initial, state))
}

/// Checks a state without enabled steps. It is a deadlock if deadlocks are checked and it is not a valid
/// terminal state.
///
/// A state is a valid terminal state if the model has terminal conditions (`@ends`), and all of them hold.
pub fn check_deadlock(context: &Context, expander: &Expander, state: u32) -> Option<Finding> {
    let has_terminal_condition =
        context.snapshot.rules.forest.trees.iter().any(|tree| tree.kind == TreeKind::Terminal);
    let is_valid_terminal = has_terminal_condition && expander.failed_terminals.is_empty();
    (context.check_deadlock && !is_valid_terminal).then(|| new_finding(FindingKind::Deadlock, state))
}

/// The reason why a step is invalid.
pub struct StepViolation {
    kind: FindingKind,
    /// The tree of the violated step property; `None` if the step violates the refinement.
    property: Option<u32>,
}

impl StepViolation {
    /// Builds the finding for the step from the current state to the expander's successor.
    pub fn into_finding(
        self,
        context: &Context,
        expander: &Expander,
        state: u32,
        tree: u32,
        picks: Vec<u32>,
    ) -> Finding {
        let successor = Some(context.snapshot.layout.decode(&expander.successor().words));
        Finding { kind: self.kind, property: self.property, tree: Some(tree), picks, state, successor }
    }
}

/// Checks the step that the expander has just taken. With a refinement, `from` is the abstract state before
/// it.
///
/// Returns `None` if Python must first answer a query.
///
/// A violation is returned even if another check still needs a query, since the answer cannot undo it.
pub fn check_step(
    context: &Context,
    expander: &mut Expander,
    from: Option<&AbstractState>,
    (outcome, target): (u32, Target),
    queries: &mut Queries,
) -> Option<Result<(), StepViolation>> {
    let mut is_complete = true;
    for &property in &context.snapshot.affected.step_properties {
        match evaluate_property(context.snapshot, expander, property, outcome, queries) {
            Some(true) => {}
            Some(false) => {
                return Some(Err(StepViolation { kind: FindingKind::EveryStep, property: Some(property) }));
            }
            None => is_complete = false,
        }
    }
    // A step that leaves the state the same keeps its image too, which a refinement always allows.
    if let (Some(refinement), Some(from), true) = (context.refinement, from, target != Target::Same) {
        let trees = context.snapshot.affected;
        // Only the parts of the mapping that read a written slot can change. But if Python ran a part
        // directly on this state, it is unknown what it read.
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

/// Returns whether a step property holds, or `None` if Python must first answer a query. An exception counts
/// as a violation.
///
/// The evaluation alternates between the two states; see `TreeKind::StepProperty`.
fn evaluate_property(
    snapshot: &Snapshot,
    expander: &mut Expander,
    property: u32,
    outcome: u32,
    queries: &mut Queries,
) -> Option<bool> {
    fn select_state(expander: &Expander, is_after: bool) -> &[u64] {
        if is_after { &expander.successor().words } else { expander.words() }
    }
    let (mut tree, mut is_after) = (property, false);
    loop {
        let root = snapshot.rules.forest.trees[tree as usize].root;
        match walk(snapshot, root, select_state(expander, is_after)) {
            WalkEnd::Leaf(Leaf::Outcome(result)) if result >= CONTINUATION_BASE => {
                tree = result - CONTINUATION_BASE
            }
            WalkEnd::Leaf(leaf) => return Some(leaf == Leaf::Outcome(1)),
            WalkEnd::Gap(gap) => {
                // A direct run may already have given the result of the whole property for this step.
                let resolved =
                    expander.resolve_step_property(snapshot, property, outcome).unwrap_or_else(|| {
                        Err(Miss::tracked(snapshot, gap, tree, select_state(expander, is_after)))
                    });
                let leaf = resolved.map_err(|miss| queries.add(&mut vec![miss])).ok()?;
                return Some(leaf == Leaf::Outcome(1));
            }
            WalkEnd::Choice(_) => unreachable!("a property does not choose"),
        }
        is_after = !is_after;
    }
}
