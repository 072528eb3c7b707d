//! Bindings for the graph that shows whether a process is stuck.

use std::collections::BTreeSet;

use dscheck_model::liveness::{MoveKind, ProcessGraph, ProcessSlots};
use dscheck_model::search::{SearchError, SearchOptions, Stuttering, Termination};
use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;
use dscheck_util::hashing::FastSet;
use dscheck_util::memory::can_map;
use pyo3::exceptions::{PyKeyboardInterrupt, PyValueError};
use pyo3::prelude::*;
use pyo3::{PyTraverseError, PyVisit};

use super::{BYTES_PER_STATE, LabelledGraph, Scope};
use crate::interrupts::{Signals, limits, run_with_budget};
use crate::rules::check_id;
use crate::search::Search;

#[pyclass(frozen, module = "dscheck._engine")]
pub struct ProcessSteps {
    search: Py<Search>,
    graph: ProcessGraph,
}

#[pymethods]
impl ProcessSteps {
    #[staticmethod]
    #[pyo3(signature = (search, *, is_finished, processes, data, messages, owners, seconds = None, memory = None))]
    #[allow(clippy::too_many_arguments)] // Python keyword arguments
    fn build(
        search: Bound<'_, Search>,
        is_finished: bool,
        processes: Vec<usize>,
        data: Vec<usize>,
        messages: Vec<usize>,
        owners: Vec<Vec<usize>>,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<Option<ProcessSteps>> {
        let (py, states) = (search.py(), search.get());
        let options = SearchOptions { limits: limits(seconds, memory)?, ..SearchOptions::default() };
        let built = states.in_session(py, options, None, |session, search| {
            let search = search.as_ref().ok_or("only breadth_first keeps the states of a graph")?;
            let scope = if is_finished { Scope::Complete } else { Scope::Unfinished };
            match LabelledGraph::build(session, search, scope, &[], Stuttering::Kept) {
                Ok(labelled) => Ok(Ok(labelled.graph)),
                Err(SearchError::Stop(limit)) => Ok(Err(limit)),
                Err(SearchError::Failure(error)) => Err(error),
            }
        })?;
        let graph = match built {
            Ok(graph) => graph,
            Err(Termination::Budget(StopReason::Interrupted)) => {
                return Err(PyKeyboardInterrupt::new_err(()));
            }
            Err(_) => return Ok(None),
        };
        if !can_map((BYTES_PER_STATE + 4 * processes.len() as u64) * graph.len() as u64) {
            return Ok(None);
        }
        let mut slots = ProcessSlots { processes, data, messages, owners };
        if slots.owners.iter().flatten().any(|&owner| owner >= slots.processes.len()) {
            return Err(PyValueError::new_err("the owner of a tree is no process"));
        }
        let signals = Signals::default();
        let graph = states.with_data(|stored| {
            let space = &stored.space;
            slots.owners.resize(space.read_rules().forest.trees.len(), Vec::new());
            Ok(run_with_budget(py, &signals, (seconds, memory), |budget| {
                ProcessGraph::build(graph, slots, |state| space.values(state), budget)
            }))
        })?;
        match graph {
            Ok(graph) => Ok(Some(ProcessSteps { search: search.unbind(), graph })),
            Err(StopReason::Interrupted) => Err(signals.error()),
            Err(_) => Ok(None),
        }
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        visit.call(&self.search)
    }

    fn __len__(&self) -> usize {
        self.graph.count_states()
    }

    fn get_code(&self, process: u32, state: u32) -> PyResult<u32> {
        Ok(self.graph.get_code(self.check_process(process)?, self.check_state(state)?))
    }

    fn list_codes(&self, process: u32) -> PyResult<BTreeSet<u32>> {
        Ok(self.graph.list_codes(self.check_process(process)?))
    }

    fn is_terminal(&self, state: u32) -> PyResult<bool> {
        Ok(self.graph.is_terminal(self.check_state(state)?))
    }

    fn has_move(&self, process: u32, state: u32) -> PyResult<bool> {
        Ok(self.graph.has_move(self.check_process(process)?, self.check_state(state)?))
    }

    fn list_move_kinds(&self, process: u32) -> PyResult<BTreeSet<MoveKind>> {
        Ok(self.graph.list_move_kinds(self.check_process(process)?))
    }

    fn list_woken_codes(&self, waiter: u32, waker: u32) -> PyResult<BTreeSet<u32>> {
        Ok(self.graph.list_woken_codes(self.check_process(waiter)?, self.check_process(waker)?))
    }

    fn list_changes(&self, process: u32, slots: Vec<usize>) -> PyResult<Vec<(u32, u32)>> {
        let process = self.check_process(process)?;
        let search = self.search.get();
        search.with_data(|stored| {
            Ok(self.graph.list_changes(process, &slots, |state| stored.space.values(state)))
        })
    }

    fn list_dead_ends(&self, process: u32, done: Vec<u32>) -> PyResult<Vec<Vec<u32>>> {
        Ok(self.graph.list_dead_ends(self.check_process(process)?, &done.into_iter().collect()))
    }

    fn list_endless_work(&self, process: u32, done: Vec<u32>) -> PyResult<Vec<Vec<u32>>> {
        Ok(self.graph.list_endless_work(self.check_process(process)?, &done.into_iter().collect()))
    }

    fn list_stuck_states(
        &self,
        py: Python<'_>,
        process: u32,
        done: Vec<u32>,
        resting: Vec<u32>,
    ) -> PyResult<Vec<u32>> {
        let process = self.check_process(process)?;
        let (done, resting) = (done.into_iter().collect(), resting.into_iter().collect());
        run_until_interrupted(py, |budget| self.graph.list_stuck_states(process, &done, &resting, budget))
    }

    fn list_unable(&self, py: Python<'_>, goals: Vec<u32>) -> PyResult<Vec<u32>> {
        let goals: FastSet<u32> = goals.into_iter().collect();
        run_until_interrupted(py, |budget| self.graph.list_unable(|state| goals.contains(&state), budget))
    }
}

impl ProcessSteps {
    fn check_process(&self, process: u32) -> PyResult<usize> {
        check_id("process", process, self.graph.count_processes()).map(|()| process as usize)
    }

    fn check_state(&self, state: u32) -> PyResult<u32> {
        check_id("state", state, self.graph.count_states()).map(|()| state)
    }
}

fn run_until_interrupted<T: Send>(
    py: Python<'_>,
    work: impl FnOnce(&Budget) -> Result<T, StopReason> + Send,
) -> PyResult<T> {
    let signals = Signals::default();
    run_with_budget(py, &signals, (None, None), work).map_err(|_| signals.error())
}
