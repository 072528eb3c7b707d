//! Bindings for the check of a temporal formula, which Python has translated into automata.

use pyo3::prelude::*;

use crate::model::liveness::{
    AcceptedRun, Alphabet, Automaton, Factors, Fairness, Labels, Product, StateGraph, Transition,
};
use crate::util::budget::{Budget, StopReason};

/// The fields of the `Transition`s of each state.
type TransitionTable = Vec<Vec<(u64, u64, u32, u32)>>;

/// The attributes of Python's `FormulaQuestion`.
#[derive(FromPyObject)]
pub struct FormulaQuestion {
    /// The automaton of the runs that violate the formula.
    violations: TransitionTable,
    /// The automaton of the runs that meet its premise; `None` if these are not of interest.
    witnesses: Option<TransitionTable>,
    /// Whether no bound has cut the search, so that every path starts a fair run.
    is_complete: bool,
    /// The proposition and the tree of each state predicate.
    predicates: Vec<(u64, u32)>,
    /// As in `Alphabet`.
    enabled: Vec<u64>,
    taken: Vec<u64>,
}

impl FormulaQuestion {
    pub fn trees(&self) -> impl Iterator<Item = u32> {
        self.predicates.iter().map(|&(_, tree)| tree)
    }

    /// Returns a fair run that violates the formula, given the labels of its trees. If there is none, appends
    /// to `evidence` whether a fair run meets the premise, whether a finite path does, and whether a finite
    /// path violates the formula.
    pub fn check(
        &self,
        graph: &StateGraph,
        fairness: &[Fairness],
        initial_count: u32,
        labels: &[Labels],
        evidence: &mut Vec<(bool, bool, bool)>,
        budget: &Budget,
    ) -> Result<Option<AcceptedRun>, StopReason> {
        let predicates = self.predicates.iter().map(|&(proposition, _)| proposition).zip(labels).collect();
        let alphabet = Alphabet { predicates, enabled: &self.enabled, taken: &self.taken };
        let automaton = &to_automaton(&self.violations);
        let factors = Factors { graph, fairness, initial_count, alphabet: &alphabet, automaton };
        let product = Product::build(factors, false, budget)?;
        let has_bad_prefix = product.has_bad_prefix;
        if let Some(run) = product.find_accepted_run(budget)? {
            return Ok(Some(run));
        }
        let (has_witness, has_trigger) = match &self.witnesses {
            Some(table) => {
                let automaton = &to_automaton(table);
                let product = Product::build(Factors { automaton, ..factors }, self.is_complete, budget)?;
                let has_trigger = product.has_bad_prefix;
                ((has_trigger && self.is_complete) || product.has_accepted_run(budget)?, has_trigger)
            }
            None => (true, true),
        };
        evidence.push((has_witness, has_trigger, has_bad_prefix));
        Ok(None)
    }
}

fn to_automaton(table: &TransitionTable) -> Automaton {
    let to_transition =
        |&(required, forbidden, target, postponed)| Transition { required, forbidden, target, postponed };
    Automaton { transitions: table.iter().map(|row| row.iter().map(to_transition).collect()).collect() }
}
