//! Checks of a single state, shared by all searches: properties, initial states and deadlock.

use super::report::{Finding, FindingKind};
use super::task::Context;
use crate::model::expand::{Expander, TreeResult};
use crate::model::rules::{Leaf, TreeKind};

fn new_finding(kind: FindingKind, index: u32) -> Finding {
    Finding { kind, tree: None, picks: Vec::new(), property: None, index, successor: None }
}

/// Returns the first violated property or raising method, in tree order.
///
/// A failed symmetry check is reported only if there is no other violation.
pub fn check_properties(context: &Context, expander: &Expander, index: u32) -> Option<Finding> {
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
    Some(Finding { tree: Some(tree), picks: expander.picks_to_exception(tree), ..new_finding(kind, index) })
}

/// Returns a finding if the image of an initial state is not an initial state of the abstract model.
pub fn check_initial_state(context: &Context, expander: &Expander, index: u32) -> Option<Finding> {
    let refinement = context.refinement?;
    let is_initial = refinement.is_initial(&refinement.image(context.snapshot, expander));
    (!is_initial).then(|| new_finding(FindingKind::Initial, index))
}

/// Checks a state without enabled steps. It is a deadlock if deadlocks are checked and it is not a valid
/// terminal state.
pub fn check_deadlock(context: &Context, expander: &Expander, index: u32) -> Option<Finding> {
    let has_terminal_condition =
        context.snapshot.rules.forest.trees.iter().any(|tree| tree.kind == TreeKind::Terminal);
    let is_valid_terminal = has_terminal_condition && expander.failed_terminals.is_empty();
    (context.check_deadlock && !is_valid_terminal).then(|| new_finding(FindingKind::Deadlock, index))
}
