//! Vacuity detection: whether a search with bounds exercised a liveness property that has no counterexample.
//!
//! A state beyond a bound is not expanded, and a run through it is never a counterexample. Suppose that the
//! bound is `term <= 2`, and that timeouts, which raise the term, are fair. If every fair run then leaves the
//! bound, "eventually there is a leader" has no counterexample, but nothing was checked.
//!
//! `collect_evidence` finds the facts from which Python decides whether a property held only in that way.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;

use super::fairness::{self, Fairness};
use super::graph::{GOAL, Labels, StateGraph, TRIGGER};
use super::{FixedForm, Property, stuck};

/// The evidence from the expanded states that a property was exercised.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Evidence {
    /// The goal holds in some state.
    pub has_goal: bool,
    /// The trigger of a leads-to property holds in some state; true for all other properties.
    pub has_trigger: bool,
    /// Some fair run stays among the expanded states, and passes the trigger if there is one. For
    /// recoverability: every expanded state has a path to the goal among them.
    pub has_witness: bool,
}

/// Collects the evidence for a property. `levels[d]` is the number of states at depth `d` or less.
/// `has_fair_run` caches whether any fair run stays among the expanded states, which is the same for all
/// properties.
pub fn collect_evidence(
    graph: &StateGraph,
    fairness: &[Fairness],
    levels: &[u32],
    (property, labels): (Property, &Labels),
    has_fair_run: &mut Option<bool>,
    budget: &Budget,
) -> Result<Evidence, StopReason> {
    let states = || 0..graph.len() as u32;
    let holds_somewhere = |flag| states().any(|state| labels.has(state, flag) && !graph.is_unexpanded(state));
    // The search for counterexamples can also find a witness. Remove the goal from all labels. Then a fair
    // run among the expanded states violates `LeadsTo` exactly if it passes the trigger, and every such run
    // violates `AlwaysEventually`.
    let has_applicable_run = |form| {
        let mut triggers = Labels::default();
        states().for_each(|state| triggers.push(if labels.has(state, TRIGGER) { TRIGGER } else { 0 }));
        fairness::find_fair_violation(graph, fairness, levels, form, &triggers, budget)
            .map(|run| run.is_some())
    };
    let has_witness = match (property, *has_fair_run) {
        (Property::Recoverable, _) => {
            let is_goal = |state| labels.has(state, GOAL) && !graph.is_unexpanded(state);
            stuck::find_states_not_reaching(graph, is_goal, budget)?
                .into_iter()
                .all(|state| graph.is_unexpanded(state))
        }
        (Property::Temporal(FixedForm::LeadsTo), _) => has_applicable_run(FixedForm::LeadsTo)?,
        (_, Some(cached)) => cached,
        (_, None) => *has_fair_run.insert(has_applicable_run(FixedForm::AlwaysEventually)?),
    };
    let has_trigger = property != Property::Temporal(FixedForm::LeadsTo) || holds_somewhere(TRIGGER);
    Ok(Evidence { has_goal: holds_somewhere(GOAL), has_trigger, has_witness })
}
