//! Bindings for the check of a temporal formula, which Python has translated into automata.

use pyo3::prelude::*;

use crate::budget::{Budget, StopReason};
use crate::liveness::{AcceptedRun, Alphabet, Automaton, Fairness, Labels, Product, StateGraph, Transition};

/// The fields of the `Transition`s of each state.
type TransitionTable = Vec<Vec<(u64, u64, u32, u32)>>;

/// The attributes of Python's `FormulaQuestion`.
#[derive(FromPyObject)]
pub struct FormulaQuestion {
    /// The automaton of the runs that violate the formula.
    violations: TransitionTable,
    /// The automaton of the runs that meet its premise; `None` if these are not of interest.
    witnesses: Option<TransitionTable>,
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
        let build_product =
            |table| Product::build(graph, fairness, initial_count, (&to_automaton(table), &alphabet), budget);
        let product = build_product(&self.violations)?;
        if let Some(run) = product.find_accepted_run(fairness, budget)? {
            return Ok(Some(run));
        }
        let has_bad_prefix = product.has_bad_prefix;
        drop(product);
        let (has_witness, has_trigger) = match &self.witnesses {
            Some(table) => {
                let product = build_product(table)?;
                (product.has_accepted_run(fairness, budget)?, product.has_bad_prefix)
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
