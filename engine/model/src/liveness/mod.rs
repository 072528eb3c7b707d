//! Liveness checking on an explicit state graph: fair-cycle detection, and the reachability of goals.
//!
//! The input is a `graph` whose states have *labels*, which say whether a property's goal and trigger hold
//! there. In "each request gets a reply", the *trigger* is that there is a request, and the *goal* is that
//! there is a reply. A `step` is the number of an edge. Its `tree` identifies its action, and indexes the
//! `fairness` arguments. A state is *unexpanded* if the search did not take its steps, so that they are
//! unknown. There are three kinds of property:
//!
//! * "The goal stays reachable" (AG EF): `stuck` finds the states from which it is not.
//! * A *fixed form*, such as "the trigger leads to the goal": `pending` finds the states in which the goal is
//!   still due, `fairness` finds a `region` of them with a fair cycle, and `lasso` a short counterexample.
//! * Any other temporal formula, as the `automaton` of its violations: `prefixes` looks for a finite path
//!   that violates it, and `product` for a fair cycle.
//!
//! The entry points are `check_property` for the first two, and `check_formula` for the third. If a property
//! holds in a search with bounds, `vacuity` finds out whether the search exercised it at all. `oracle_tests`
//! compares the algorithms with their definitions. `processes` serves the check for stuck processes.

mod automaton;
mod fairness;
mod graph;
mod lasso;
#[cfg(test)]
mod oracle_tests;
mod pending;
mod prefixes;
mod processes;
mod product;
mod region;
mod stuck;
mod vacuity;

pub use automaton::{Alphabet, Automaton, Transition};
pub use fairness::Fairness;
pub use graph::{GOAL, Labels, StateGraph};
pub use lasso::Lasso;
pub use pending::FixedForm;
pub use prefixes::{BadPrefix, find_bad_prefix};
pub use processes::{MoveKind, ProcessGraph, ProcessSlots};
pub use product::{AcceptedRun, Factors, Product};
pub use stuck::StuckStates;
pub use vacuity::{Evidence, collect_evidence};

use dscheck_util::budget::{Budget, StopReason};
use serde::{Deserialize, Serialize};

/// The kind of a liveness property that needs no automaton.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Property {
    /// The goal is reachable from every state (AG EF).
    Recoverable,
    /// Every fair run satisfies a formula of this form.
    Temporal(FixedForm),
}

impl Property {
    /// Returns the kind for the name of its decorator in Python.
    pub fn from_name(name: &str) -> Option<Property> {
        if name == "recoverable" {
            Some(Property::Recoverable)
        } else {
            FixedForm::from_name(name).map(Property::Temporal)
        }
    }
}

/// The evidence that a property is violated.
pub enum Counterexample {
    /// The states from which the goal is unreachable.
    Stuck(StuckStates),
    /// A fair run that violates a fixed form.
    Lasso(Lasso),
    /// A fair run that violates a formula.
    Run(AcceptedRun),
    /// A finite path that violates a formula, however it goes on.
    Prefix(BadPrefix),
}

/// Checks a formula. Returns `None` if it holds. A bad prefix is preferred to a run with a cycle.
///
/// A bad prefix may end in an unexpanded state, whose labels are known only if its number is below
/// `labelled`.
pub fn check_formula(
    factors: Factors,
    labelled: u32,
    budget: &Budget,
) -> Result<Option<Counterexample>, StopReason> {
    if let Some(prefix) = find_bad_prefix(factors, labelled, budget)? {
        return Ok(Some(Counterexample::Prefix(prefix)));
    }
    Ok(Product::build(factors, budget)?.find_accepted_run(budget)?.map(Counterexample::Run))
}

/// Checks one property, given its labels. Returns `None` if it holds. `levels[d]` is the number of states at
/// depth `d` or less.
pub fn check_property(
    graph: &StateGraph,
    fairness: &[Fairness],
    levels: &[u32],
    property: Property,
    labels: &Labels,
    budget: &Budget,
) -> Result<Option<Counterexample>, StopReason> {
    Ok(match property {
        Property::Recoverable => stuck::find_stuck_states(graph, labels, budget)?.map(Counterexample::Stuck),
        Property::Temporal(form) => {
            fairness::find_fair_violation(graph, fairness, levels, form, labels, budget)?
                .map(Counterexample::Lasso)
        }
    })
}
