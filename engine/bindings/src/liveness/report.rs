//! The result of checking liveness properties, with its counterexample as a trace.
//!
//! A counterexample has one of three shapes:
//!
//! ```text
//! shape         meaning                                              trace            cycle
//! lasso         a path to a cycle that can repeat forever            the path         the cycle
//! bad prefix    a path that violates a formula however it goes on    the path         None
//! stuck state   a state from which no path leads to the goal         a path to it     None
//! ```

use dscheck_model::liveness::{Counterexample, Evidence, StateGraph, StuckStates};
use dscheck_model::search::{StateSpace, TraceStep};
use pyo3::prelude::*;

use crate::search::{SearchData, StepTuple, step_to_tuple};

#[pyclass(frozen, module = "dscheck._engine")]
#[derive(Default)]
pub struct LivenessReport {
    #[pyo3(get)]
    pub stop: &'static str,
    #[pyo3(get)]
    pub holding_count: usize,
    #[pyo3(get)]
    trace: Vec<StepTuple>,
    #[pyo3(get)]
    cycle: Option<Vec<StepTuple>>,
    /// The number of stuck states, including those that symmetry reduction has not stored.
    #[pyo3(get)]
    stuck: u64,
    /// For each fixed form that holds within the model's `@bound`: whether it was exercised at all.
    pub evidence: Vec<Evidence>,
    /// The same for each formula that holds, with or without a bound.
    pub formula_evidence: Vec<PremiseEvidence>,
}

/// Whether the premise of a formula is ever met. If it is not, the formula holds vacuously.
#[derive(Clone, Copy)]
pub struct PremiseEvidence {
    pub is_met_by_fair_run: bool,
    pub is_met_by_finite_path: bool,
}

#[pymethods]
impl LivenessReport {
    #[getter]
    fn evidence(&self) -> Vec<(bool, bool, bool)> {
        self.evidence.iter().map(|found| (found.has_goal, found.has_trigger, found.has_witness)).collect()
    }

    #[getter]
    fn formula_evidence(&self) -> Vec<(bool, bool)> {
        self.formula_evidence
            .iter()
            .map(|found| (found.is_met_by_fair_run, found.is_met_by_finite_path))
            .collect()
    }
}

impl LivenessReport {
    pub fn new(stop: &'static str) -> LivenessReport {
        LivenessReport { stop, ..LivenessReport::default() }
    }

    pub fn set_counterexample(
        &mut self,
        counterexample: &Counterexample,
        graph: &StateGraph,
        data: &SearchData,
    ) {
        let space = &data.space;
        match counterexample {
            Counterexample::Stuck(StuckStates(stuck)) => {
                let count = |&state: &u32| space.count_represented(state as usize..state as usize + 1);
                self.stuck = stuck.iter().map(count).sum();
                self.trace = trace_through(data, &stuck[..1]);
            }
            Counterexample::Prefix(prefix) => self.trace = trace_of_steps(space, prefix.start, &prefix.steps),
            Counterexample::Run(run) => {
                let cycle_start = run.stem.last().map_or(run.start, |&(_, state)| state);
                self.cycle = Some(to_tuples(space.trace_from(cycle_start, &run.cycle)));
                self.trace = trace_of_steps(space, run.start, &run.stem);
            }
            Counterexample::Lasso(lasso) => {
                let cycle_start = lasso.stem[lasso.stem.len() - 1];
                let steps: Vec<_> =
                    lasso.cycle.iter().map(|&step| (graph.tree(step), graph.target(step))).collect();
                self.cycle = Some(to_tuples(space.trace_from(cycle_start, &steps)));
                self.trace = trace_through(data, &lasso.stem);
            }
        }
    }
}

/// Returns the trace of the search's path to the first of `states`, and on through the others.
fn trace_through(data: &SearchData, states: &[u32]) -> Vec<StepTuple> {
    let search = data.search.as_ref().expect("the graph was built from this search");
    let mut path: Vec<u32> =
        search.ancestry(states[0].into()).into_iter().map(|state| state as u32).collect();
    path.extend(&states[1..]);
    to_tuples(data.space.trace_along(&path))
}

/// Returns the trace from an initial state through `steps`, each of which is (action, next state).
fn trace_of_steps(space: &StateSpace, initial: u32, steps: &[(u32, u32)]) -> Vec<StepTuple> {
    to_tuples(space.trace_along(&[initial]).into_iter().chain(space.trace_from(initial, steps)))
}

fn to_tuples(trace: impl IntoIterator<Item = TraceStep>) -> Vec<StepTuple> {
    trace.into_iter().map(step_to_tuple).collect()
}
