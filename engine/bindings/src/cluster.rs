//! Bindings for the search on several machines.
//!
//! The coordinator and the workers are in Rust, and their messages are opaque bytes. Python only carries
//! them: the coordinator calls a pool of workers through `PythonTransport`, and that pool calls the methods
//! of a `Worker` in each process.

use std::sync::Mutex;

use dscheck_model::search::{self, Message, SearchError, Transport};
use dscheck_util::budget::StopReason;
use pyo3::exceptions::{PyException, PyMemoryError};
use pyo3::prelude::*;

use super::host::{python_error, to_search_error};

pyo3::create_exception!(_engine, WorkerLost, PyException, "A worker has died, and its states are lost.");

struct PythonTransport(Py<PyAny>);

pub fn make_transport(pool: Py<PyAny>) -> Box<dyn Transport> {
    Box::new(PythonTransport(pool))
}

impl PythonTransport {
    /// Calls the pool. A lost worker and a lack of memory become the errors that the coordinator handles.
    fn call<T>(&self, call: impl FnOnce(&Bound<'_, PyAny>) -> PyResult<T>) -> Result<T, SearchError> {
        Python::attach(|py| {
            call(self.0.bind(py)).map_err(|error| match error {
                _ if error.is_instance_of::<WorkerLost>(py) => {
                    SearchError::Failure(Box::new(search::WorkerLost))
                }
                _ if error.is_instance_of::<PyMemoryError>(py) => StopReason::Memory.into(),
                _ => to_search_error(py, error),
            })
        })
    }
}

impl Transport for PythonTransport {
    fn start_workers(&self) -> Result<(usize, u64), SearchError> {
        self.call(|pool| pool.call_method0("start_workers")?.extract())
    }

    fn send(&self, setup: Option<Message>, commands: Vec<Message>) -> Result<Vec<Message>, SearchError> {
        self.call(|pool| pool.call_method1("send", (setup, commands))?.extract())
    }

    fn exchange(&self) -> Result<Vec<Message>, SearchError> {
        self.call(|pool| pool.call_method0("exchange")?.extract())
    }
}

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Worker(Mutex<search::Worker>);

impl Worker {
    /// Runs `work` without the GIL, and converts its error to a Python exception.
    fn work<T: Send>(
        &self,
        py: Python<'_>,
        work: impl FnOnce(&mut search::Worker) -> Result<T, SearchError> + Send,
    ) -> PyResult<T> {
        py.detach(|| work(&mut self.0.lock().expect("a worker is not poisoned"))).map_err(|error| match error
        {
            // Memory is a worker's only limit.
            SearchError::Stop(_) => PyMemoryError::new_err("a worker is out of memory"),
            SearchError::Failure(error) => python_error(error),
        })
    }
}

#[pymethods]
impl Worker {
    #[new]
    fn new(threads: usize, memory: Option<u64>) -> Worker {
        Worker(Mutex::new(search::Worker::new(threads, memory)))
    }

    fn execute(&self, py: Python<'_>, setup: Option<&[u8]>, command: &[u8]) -> PyResult<Message> {
        self.work(py, |worker| {
            setup.map(|setup| worker.apply_setup(setup)).transpose()?;
            worker.execute(command)
        })
    }

    fn partition(&self, py: Python<'_>, owners: usize) -> PyResult<Vec<Message>> {
        self.work(py, |worker| Ok(worker.partition(owners)))
    }

    #[pyo3(signature = (*batches))]
    fn insert_owned(&self, py: Python<'_>, batches: Vec<Message>) -> PyResult<Vec<Message>> {
        self.work(py, |worker| batches.iter().map(|batch| worker.insert_owned(batch)).collect())
    }

    #[pyo3(signature = (*replies))]
    fn collect_output(&self, py: Python<'_>, replies: Vec<Message>) -> PyResult<Message> {
        self.work(py, |worker| Ok(worker.collect_output(&replies)))
    }
}
