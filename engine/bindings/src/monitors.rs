//! Bindings for the monitor that checks the linearizability of client operations while a model is explored.
//!
//! The monitor is an automaton whose state, here called a *value*, is part of the model's state. Python
//! numbers the clients, operations and results. It first gets a number for an event, and then applies that
//! event to values:
//!
//! ```text
//! event = monitor.invoked(client, operation)
//! [value] = monitor.after(event, [0])          # 0 is the initial value
//! monitor.verdict(value)                       # ("holds", 0)
//! ```

use dscheck_model::monitor::{self, ClientEvent, MonitorVerdict, Specification};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

struct PythonSpec(Py<PyAny>);

impl Specification for PythonSpec {
    type Error = PyErr;

    fn effects(&self, state: u32, operation: u32) -> PyResult<Vec<(u32, u32)>> {
        Python::attach(|py| self.0.call_method1(py, "effects", (state, operation))?.extract(py))
    }

    fn next_states(&self, state: u32, operation: u32, result: u32) -> PyResult<Vec<u32>> {
        Python::attach(|py| self.0.call_method1(py, "next_states", (state, operation, result))?.extract(py))
    }

    fn matches_prophecy(&self, prophecy: u32, operation: u32, result: u32) -> PyResult<bool> {
        Python::attach(|py| {
            self.0.call_method1(py, "matches_prophecy", (prophecy, operation, result))?.extract(py)
        })
    }

    fn is_read_only(&self, operation: u32) -> PyResult<bool> {
        Python::attach(|py| self.0.call_method1(py, "is_pure", (operation,))?.extract(py))
    }
}

#[pyclass(module = "dscheck._engine")]
pub struct LinearizabilityMonitor {
    inner: monitor::LinearizabilityMonitor<PythonSpec>,
}

type Description = (Vec<(u32, u32)>, Vec<(u32, Vec<u32>)>);

#[pymethods]
impl LinearizabilityMonitor {
    #[new]
    fn new(steps: Py<PyAny>, start: u32, may_crash: bool) -> LinearizabilityMonitor {
        LinearizabilityMonitor {
            inner: monitor::LinearizabilityMonitor::new(PythonSpec(steps), start, may_crash),
        }
    }

    fn __len__(&self) -> usize {
        self.inner.len()
    }

    fn invoked(&mut self, client: u32, operation: u32) -> u32 {
        self.inner.intern_event(ClientEvent::Invoked { client, operation })
    }

    fn responded(&mut self, client: u32, result: u32) -> u32 {
        self.inner.intern_event(ClientEvent::Responded { client, result })
    }

    fn abandoned(&mut self, client: u32) -> u32 {
        self.inner.intern_event(ClientEvent::Abandoned { client })
    }

    fn failed(&mut self, client: u32) -> u32 {
        self.inner.intern_event(ClientEvent::Failed { client })
    }

    fn after(&mut self, event: u32, values: Vec<u32>) -> PyResult<Vec<u32>> {
        if !self.inner.has_event(event) {
            return Err(PyValueError::new_err(format!("there is no event {event}")));
        }
        values.iter().try_for_each(|&value| self.check_value(value))?;
        values.into_iter().map(|value| self.inner.step(value, event)).collect()
    }

    fn verdict(&self, value: u32) -> PyResult<(&'static str, u32)> {
        self.check_value(value)?;
        Ok(match self.inner.verdict(value) {
            MonitorVerdict::Holds => ("holds", 0),
            MonitorVerdict::Violated => ("violated", 0),
            MonitorVerdict::Misused { event, has_open_operation: true } => ("already pending", event),
            MonitorVerdict::Misused { event, has_open_operation: false } => ("not pending", event),
        })
    }

    fn content(&self, value: u32) -> PyResult<Description> {
        self.check_value(value)?;
        let (pending, configurations) = self.inner.describe(value);
        let clients_of = |linearized: &[(u32, u32)]| linearized.iter().map(|&(client, _)| client).collect();
        Ok((
            pending,
            configurations
                .iter()
                .map(|configuration| (configuration.state, clients_of(&configuration.linearized)))
                .collect(),
        ))
    }
}

impl LinearizabilityMonitor {
    fn check_value(&self, value: u32) -> PyResult<()> {
        let known = (value as usize) < self.inner.len();
        if known { Ok(()) } else { Err(PyValueError::new_err(format!("there is no value {value}"))) }
    }
}
