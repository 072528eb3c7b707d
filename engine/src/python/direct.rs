//! Calls of Python's `DirectRunner`: converts its arguments and results.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyInt, PyList};

use super::rules::decode_leaf;
use crate::model::rules::{DirectResult, StateKey};
use crate::model::search::{DirectQuery, Plan};

/// (slot, value) writes.
type Changes = Vec<(u32, u32)>;

pub fn plan(runner: &Bound<PyAny>, states: u64, missed: Vec<u32>) -> PyResult<Option<Plan>> {
    let plan: Option<(Vec<bool>, Vec<u32>)> = runner.call_method1("plan", (states, missed))?.extract()?;
    Ok(plan.map(|(is_tracked, direct_trees)| Plan { is_tracked, direct_trees }))
}

/// Passes each state as its changes from the previous one, and returns the results of each query.
pub fn run(runner: &Bound<PyAny>, queries: &[DirectQuery]) -> PyResult<Vec<Vec<DirectResult>>> {
    let (batch, zero) = (PyList::empty(runner.py()), StateKey::default());
    let mut previous = &zero;
    for query in queries {
        batch.append((query.state.changes_from(previous), &query.trees, group_by_step(query)))?;
        previous = &query.state;
    }
    let replies = runner.call_method1("run", (batch,))?.cast_into::<PyList>()?;
    let mut replies = replies.iter();
    let mut read_results = |query: &DirectQuery| {
        let on_state = query.trees.iter().map(|&tree| (tree, None));
        let on_steps = query.steps.iter().map(|&(outcome, tree, _)| (tree, Some(outcome)));
        let mut results = Vec::with_capacity(query.run_count());
        for (tree, step) in on_state.chain(on_steps) {
            let reply = replies.next().ok_or_else(|| PyValueError::new_err("a direct run has no reply"))?;
            let result = |(picks, leaf)| DirectResult { tree, step, picks, leaf: decode_leaf(leaf) };
            if reply.is_instance_of::<PyInt>() {
                results.push(result((Vec::new(), reply.extract()?)));
            } else {
                results.extend(reply.extract::<Vec<(Vec<u32>, i64)>>()?.into_iter().map(result));
            }
        }
        Ok(results)
    };
    queries.iter().map(&mut read_results).collect()
}

/// Returns the changes of each step, with the step properties to evaluate on it.
fn group_by_step(query: &DirectQuery) -> Vec<(Changes, Vec<u32>)> {
    let groups = query.steps.chunk_by(|first, second| first.0 == second.0);
    groups
        .map(|group| (group[0].2.changes_from(&query.state), group.iter().map(|step| step.1).collect()))
        .collect()
}
