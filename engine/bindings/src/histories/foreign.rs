//! Bindings for the readers of the history formats of other checkers, such as dbcop and Cobra.
//!
//! Each reader takes the bytes of whole files, and returns the same dict of columns as `Reader`.

use dscheck_history::reading::foreign::{self, InterruptPoller};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict};

use super::reader::{columns_to_dict, to_python_error};
use crate::interrupts::Signals;

#[pyfunction]
pub fn read_foreign<'py>(
    py: Python<'py>,
    format: &str,
    files: Vec<Bound<'py, PyBytes>>,
) -> PyResult<Bound<'py, PyDict>> {
    let parts: Vec<&[u8]> = files.iter().map(|file| file.as_bytes()).collect();
    let first = parts.first().copied().unwrap_or_default();
    let signals = Signals::default();
    let read = py.detach(|| {
        let should_continue = || !signals.poll();
        let poller = InterruptPoller::new(&should_continue);
        match format {
            "dbcop" => Some(foreign::dbcop(first, &poller)),
            "plume" => Some(foreign::plume(first, &poller)),
            "awdit" => Some(foreign::awdit(first, &poller)),
            "polylin" => Some(foreign::polylin(first, &poller)),
            "limo" => Some(foreign::limo(first, &poller)),
            "cobra" => Some(foreign::cobra(&parts, &poller)),
            _ => None,
        }
    });
    if signals.poll() {
        return Err(signals.error());
    }
    let read = read.ok_or_else(|| PyValueError::new_err(format!("no reader of {format}")))?;
    columns_to_dict(py, read.map_err(to_python_error)?)
}
