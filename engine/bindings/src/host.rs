//! Lets a search call back into Python, and converts errors between the two languages.
//!
//! `PythonHost` forwards the calls of `Host` to the objects that the protocols `Learner`, `DirectRunner` and
//! `Quotient` in `_engine.pyi` describe.

use std::error::Error;
use std::sync::Mutex;
use std::time::{Duration, Instant};

use dscheck_model::expand::Miss;
use dscheck_model::rules::DirectResult;
use dscheck_model::search::{DirectQuery, Host, ModelRole, Plan, Progress, SearchError, ViewKey};
use dscheck_util::budget::StopReason;
use pyo3::exceptions::{PyException, PyKeyboardInterrupt, PyRuntimeError};
use pyo3::prelude::*;
use pyo3::types::{IntoPyDict, PyBytes, PyDict};

use super::direct::DirectBatch;

/// The least time between two reports of progress.
pub const PROGRESS_INTERVAL: Duration = Duration::from_millis(200);

pub struct PythonHost<'a> {
    pub learner: &'a Py<PyAny>,
    /// The learner of the abstract model, in a check of refinement.
    pub spec_learner: Option<&'a Py<PyAny>>,
    /// `None` if the search makes no direct runs.
    pub direct_runner: Option<&'a Py<PyAny>>,
    /// The `Quotient`, if the model has a view.
    pub view: Option<&'a Py<PyAny>>,
    /// A callback, which gets a dict of counts, or one with the key `journal_error`.
    pub progress: Option<Py<PyAny>>,
    pub last_progress: Mutex<Instant>,
}

pub fn to_search_error(py: Python<'_>, error: PyErr) -> SearchError {
    if error.is_instance_of::<PyKeyboardInterrupt>(py) {
        StopReason::Interrupted.into()
    } else {
        SearchError::Failure(Box::new(error))
    }
}

impl PythonHost<'_> {
    fn learner(&self, role: ModelRole) -> &Py<PyAny> {
        match role {
            ModelRole::Model => self.learner,
            ModelRole::Abstract => self.spec_learner.expect("an abstract model has a learner"),
        }
    }
}

impl Host for PythonHost<'_> {
    fn learn(&self, role: ModelRole, misses: Vec<Miss>) -> Result<(), SearchError> {
        let misses: Vec<_> = misses.into_iter().map(|miss| (miss.tree, miss.values, miss.picks)).collect();
        Python::attach(|py| {
            let called = self.learner(role).call_method1(py, "learn", (misses,));
            called.map(drop).map_err(|error| to_search_error(py, error))
        })
    }

    fn learn_updates(&self, role: ModelRole, gaps: Vec<(u32, u32)>) -> Result<(), SearchError> {
        Python::attach(|py| {
            let called = self.learner(role).call_method1(py, "learn_updates", (gaps,));
            called.map(drop).map_err(|error| to_search_error(py, error))
        })
    }

    fn plan(&self, states: u64, missed: Vec<u32>) -> Result<Option<Plan>, SearchError> {
        let Some(runner) = self.direct_runner else { return Ok(None) };
        Python::attach(|py| {
            plan_direct_runs(runner.bind(py), states, missed).map_err(|error| to_search_error(py, error))
        })
    }

    fn run_directly(&self, queries: &[DirectQuery]) -> Result<Vec<Vec<DirectResult>>, SearchError> {
        let missing = || SearchError::Failure("the rules need direct runs, but there is no runner".into());
        let runner = self.direct_runner.ok_or_else(missing)?;
        Python::attach(|py| {
            run_directly(runner.bind(py), DirectBatch::new(queries))
                .map_err(|error| to_search_error(py, error))
        })
    }

    fn has_view(&self) -> bool {
        self.view.is_some()
    }

    fn list_hidden_slots(&self) -> Result<Vec<u32>, SearchError> {
        let view = self.view.expect("only a search with a view hides slots");
        Python::attach(|py| {
            let called = view.call_method0(py, "list_hidden_slots");
            called.and_then(|slots| slots.extract(py)).map_err(|error| to_search_error(py, error))
        })
    }

    fn merge(&self, first: u32, keys: &[ViewKey]) -> Result<Vec<(u32, u32)>, SearchError> {
        let view = self.view.expect("only a search with a view merges states");
        Python::attach(|py| {
            let mut bytes = Vec::new();
            let mut to_bytes = |key: &[u32]| {
                bytes.clear();
                bytes.extend(key.iter().flat_map(|number| number.to_ne_bytes()));
                PyBytes::new(py, &bytes)
            };
            let keys: Vec<_> = keys.iter().map(|key| key.as_deref().map(&mut to_bytes)).collect();
            let called = view.call_method1(py, "merge", (first, keys));
            called.and_then(|pairs| pairs.extract(py)).map_err(|error| to_search_error(py, error))
        })
    }

    fn poll(&self, progress: &Progress) -> Result<(), SearchError> {
        Python::attach(|py| {
            py.check_signals().map_err(|error| to_search_error(py, error))?;
            let Some(callback) = &self.progress else { return Ok(()) };
            let mut last = self.last_progress.lock().expect("a time is not poisoned");
            if last.elapsed() < PROGRESS_INTERVAL {
                return Ok(());
            }
            *last = Instant::now();
            let numbers = PyDict::new(py);
            let entries = [
                ("states", progress.states),
                ("transitions", progress.transitions),
                ("depth", progress.depth),
                ("frontier", progress.frontier),
                ("bytes", progress.bytes),
            ];
            let walks = progress.walks.map(|count| ("walks", count));
            let counterexample = progress.counterexample.map(|steps| ("counterexample", steps));
            let filled = entries
                .iter()
                .chain(&walks)
                .chain(&counterexample)
                .try_for_each(|(name, number)| numbers.set_item(name, number));
            filled
                .and_then(|()| callback.call1(py, (numbers,)))
                .map(drop)
                .map_err(|error| to_search_error(py, error))
        })
    }

    fn journal_failed(&self, error: &str) -> Result<(), SearchError> {
        let Some(callback) = &self.progress else { return Ok(()) };
        Python::attach(|py| {
            let event = [("journal_error", error)].into_py_dict(py);
            event
                .and_then(|event| callback.call1(py, (event,)))
                .map(drop)
                .map_err(|error| to_search_error(py, error))
        })
    }
}

pyo3::create_exception!(
    _engine,
    ModelChanged,
    PyException,
    "The model has changed since the search began. Arguments: a tree or None, and its error text."
);

/// An exception from a callback is passed on unchanged.
pub fn python_error(error: Box<dyn Error + Send + Sync>) -> PyErr {
    let error = match error.downcast::<PyErr>() {
        Ok(error) => return *error,
        Err(other) => other,
    };
    if let Some(changed) = error.downcast_ref::<dscheck_model::search::ModelChanged>() {
        return ModelChanged::new_err((changed.tree, changed.error_text.clone()));
    }
    match error.downcast::<std::io::Error>() {
        Ok(error) => PyErr::from(*error),
        Err(other) => PyRuntimeError::new_err(other.to_string()),
    }
}

fn plan_direct_runs(runner: &Bound<PyAny>, states: u64, missed: Vec<u32>) -> PyResult<Option<Plan>> {
    let plan: Option<(Vec<bool>, Vec<u32>)> = runner.call_method1("plan", (states, missed))?.extract()?;
    Ok(plan.map(|(is_tracked, direct_trees)| Plan { is_tracked, direct_trees }))
}

fn run_directly(runner: &Bound<PyAny>, batch: DirectBatch) -> PyResult<Vec<Vec<DirectResult>>> {
    let batch = Bound::new(runner.py(), batch)?;
    runner.call_method1("run", (&batch,))?;
    Ok(std::mem::take(&mut batch.try_borrow_mut()?.results))
}
