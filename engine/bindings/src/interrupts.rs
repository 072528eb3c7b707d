//! Lets Ctrl-C and limits stop a long call into the engine.
//!
//! Python runs its signal handlers only when it gets control. So the engine's work polls for signals through
//! `Signals`, which keeps the exception that a handler raises. The work then stops, and its binding raises
//! that exception or reports a partial result. dscheck's time and memory limits use a signal too.
//!
//! The module also has the process's memory limit, which bindings check before a large allocation.

use std::ffi::c_int;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use dscheck_util::budget::{Budget, Limits};
use dscheck_util::{memory, work};
use pyo3::exceptions::{PyKeyboardInterrupt, PyMemoryError, PyValueError};
use pyo3::prelude::*;

/// A `sys.unraisablehook` that re-raises interrupts which Python would discard, such as those in finalisers.
///
/// It cannot be written in Python: the new interrupt would be raised inside the hook and be lost again.
#[pyclass(frozen, module = "dscheck._engine")]
pub struct KeepInterrupts {
    /// The hook that handles all other exceptions.
    other: Py<PyAny>,
}

#[pymethods]
impl KeepInterrupts {
    #[new]
    fn new(other: Py<PyAny>) -> KeepInterrupts {
        KeepInterrupts { other }
    }

    fn __call__(&self, lost: &Bound<'_, PyAny>) -> PyResult<()> {
        let py = lost.py();
        let kind = lost.getattr("exc_type")?;
        if kind.is(py.get_type::<PyKeyboardInterrupt>()) {
            // SAFETY: it only marks the signal as pending, and may be called from any thread.
            unsafe { pyo3::ffi::PyErr_SetInterrupt() };
            return Ok(());
        }
        // An exception class that stands for another signal has its number in the attribute `signal`.
        if let Ok(signal) = kind.getattr("signal").and_then(|signal| signal.extract::<c_int>()) {
            // SAFETY: as above
            unsafe { pyo3::ffi::PyErr_SetInterruptEx(signal) };
            return Ok(());
        }
        self.other.call1(py, (lost,)).map(drop)
    }
}

/// Holds the first exception that a Python signal handler raised during an engine call (Ctrl-C or a limit).
#[derive(Default)]
pub struct Signals(Mutex<Option<PyErr>>);

impl Signals {
    /// Runs pending signal handlers. Returns whether any has raised an exception so far.
    pub fn poll(&self) -> bool {
        let raised = Python::attach(|py| py.check_signals()).err();
        let mut first = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        *first = first.take().or(raised);
        first.is_some()
    }

    /// Takes the stored exception, or returns a `KeyboardInterrupt` if there is none.
    pub fn error(&self) -> PyErr {
        let raised = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        raised.unwrap_or_else(|| PyKeyboardInterrupt::new_err(()))
    }

    /// Consumes a pending exception and returns whether it was Ctrl-C.
    ///
    /// Call it after finding a violation. Raising the exception would lose that violation, so the caller
    /// returns it instead, and skips the remaining checks if the result is true. An exception for an exceeded
    /// limit can be dropped, because the next check tests the limits again.
    pub fn take_ctrl_c(&self, py: Python<'_>) -> bool {
        self.poll() && self.error().get_type(py).is(py.get_type::<PyKeyboardInterrupt>())
    }
}

pub fn to_duration(seconds: f64) -> PyResult<Duration> {
    Duration::try_from_secs_f64(seconds).map_err(|error| PyValueError::new_err(error.to_string()))
}

/// Starts the time limit now.
pub fn limits(seconds: Option<f64>, memory: Option<u64>) -> PyResult<Limits> {
    Ok(Limits::new(seconds.map(to_duration).transpose()?, memory))
}

/// Runs a long computation with the GIL released, under a time and memory budget.
///
/// The limits are in seconds and bytes. `work` must poll the `Budget`, and stop once that reports a limit or
/// a signal.
pub fn run_with_budget<T: Send>(
    py: Python<'_>,
    signals: &Signals,
    (seconds, memory): (Option<f64>, Option<u64>),
    work: impl FnOnce(&Budget) -> T + Send,
) -> T {
    let interrupted = || signals.poll();
    py.detach(|| work(&Budget::new(seconds, memory, &interrupted)))
}

#[pyfunction]
pub fn resident_bytes() -> Option<u64> {
    memory::resident_bytes()
}

#[pyfunction]
pub fn address_space_left() -> Option<u64> {
    memory::address_space_left()
}

#[pyfunction]
pub fn address_space_ran_out() -> bool {
    memory::address_space_ran_out()
}

#[pyfunction]
pub fn has_room(limit: u64) -> bool {
    memory::has_room(Some(limit), 0)
}

#[pyfunction]
pub fn set_last_resort(exit: Option<(String, i32)>) {
    memory::set_out_of_memory_exit(exit);
}

#[pyfunction]
pub fn work_left() -> f64 {
    work::seconds_left()
}

#[pyfunction]
pub fn set_work_left(seconds: f64) {
    work::set_seconds_left(seconds);
}

/// The limit in bytes that `check_memory` enforces.
static MEMORY_LIMIT: AtomicU64 = AtomicU64::new(u64::MAX);

#[pyfunction]
pub fn limit_memory(most: Option<u64>) {
    MEMORY_LIMIT.store(most.unwrap_or(u64::MAX), Ordering::Relaxed);
}

/// Raises `MemoryError` if allocating `bytes` would exceed the limit. Call it before a large allocation.
pub fn check_memory(bytes: usize) -> PyResult<()> {
    let most = MEMORY_LIMIT.load(Ordering::Relaxed);
    if most < u64::MAX && !memory::has_room(Some(most), bytes as u64) {
        return Err(PyMemoryError::new_err("the memory limit would be exceeded"));
    }
    Ok(())
}
