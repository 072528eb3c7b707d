//! Bindings for the readers of the history formats of other checkers, such as dbcop and Cobra.
//!
//! Each reader takes the bytes of whole files, and returns a dict of columns for numpy.
//!
//! ```text
//! process, function, outcome,   one entry for each operation; `function` is an index into `names`
//!   argument, result, line
//! invoked, returned             its event positions
//! began, ended                  its times in the file; empty if the file has none
//! kind, key, value              the micro-operations; those of row i are offsets[i]..offsets[i + 1]
//! atom_kinds, atom_ends,        the table of the values, such as strings, for which the columns have only
//!   atom_bytes                  a code: the type of each, the end of its bytes, and all the bytes
//! datatype, notes               the data type that the file declares, and irregularities with their counts
//! ```

use std::sync::{Mutex, PoisonError};

use dscheck_history::reading::foreign::{self, FormatError, History, InterruptPoller};
use pyo3::create_exception;
use pyo3::exceptions::PyException;
use pyo3::prelude::*;
use pyo3::types::{PyByteArray, PyBytes, PyDict};

create_exception!(
    _engine,
    MalformedFile,
    PyException,
    "A malformed file. Arguments: message, line, byte offset, file index."
);

pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add("MalformedFile", module.py().get_type::<MalformedFile>())?;
    module.add_function(wrap_pyfunction!(read_foreign, module)?)
}

#[pyfunction]
fn read_foreign<'py>(
    py: Python<'py>,
    format: &str,
    files: Vec<Bound<'py, PyBytes>>,
) -> PyResult<Bound<'py, PyDict>> {
    let parts: Vec<&[u8]> = files.iter().map(|file| file.as_bytes()).collect();
    let first = parts.first().copied().unwrap_or_default();
    // The reader runs without the GIL, and calls `should_continue` now and then. If Ctrl-C has raised an
    // exception, that stops the reader, and `signal` keeps the exception until it can be returned.
    let signal: Mutex<Option<PyErr>> = Mutex::new(None);
    let read = py.detach(|| {
        let should_continue = || {
            let raised = Python::attach(|py| py.check_signals()).err();
            let may_continue = raised.is_none();
            *signal.lock().unwrap_or_else(PoisonError::into_inner) = raised;
            may_continue
        };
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
    if let Some(raised) = signal.into_inner().unwrap_or_else(PoisonError::into_inner) {
        return Err(raised);
    }
    match read {
        Some(Ok(history)) => to_columns(py, history),
        Some(Err(FormatError { message, line, byte, file })) => {
            Err(MalformedFile::new_err((message, line, byte, file)))
        }
        None => Err(MalformedFile::new_err((format!("no reader of {format}"), 0, 0, 0))),
    }
}

fn to_columns<'py>(py: Python<'py>, history: History) -> PyResult<Bound<'py, PyDict>> {
    let dict = PyDict::new(py);
    let History { process, function, outcome, argument, result, invoked, returned, began, ended, .. } =
        &history;
    let History { line, offsets, kind, key, value, names, datatype, notes, pool, .. } = &history;
    let int64_columns = [
        ("process", process),
        ("argument", argument),
        ("result", result),
        ("invoked", invoked),
        ("returned", returned),
        ("began", began),
        ("ended", ended),
        ("line", line),
        ("offsets", offsets),
        ("key", key),
        ("value", value),
    ];
    for (name, column) in int64_columns {
        dict.set_item(name, to_bytearray(py, column)?)?;
    }
    let function: Vec<u8> = function.iter().flat_map(|number| number.to_ne_bytes()).collect();
    dict.set_item("function", PyByteArray::new(py, &function))?;
    dict.set_item("outcome", PyByteArray::new(py, outcome))?;
    dict.set_item("kind", PyByteArray::new(py, kind))?;
    dict.set_item("names", names)?;
    dict.set_item("datatype", datatype)?;
    dict.set_item("notes", notes)?;
    dict.set_item("atom_kinds", PyBytes::new(py, &pool.atom_kinds))?;
    dict.set_item("atom_ends", to_bytearray(py, &pool.atom_ends)?)?;
    dict.set_item("atom_bytes", PyBytes::new(py, &pool.atom_bytes))?;
    Ok(dict)
}

/// Copies a column into a `bytearray` in native byte order, which numpy can use directly.
fn to_bytearray<'py>(py: Python<'py>, column: &[i64]) -> PyResult<Bound<'py, PyByteArray>> {
    PyByteArray::new_with(py, 8 * column.len(), |bytes| {
        for (chunk, number) in bytes.chunks_exact_mut(8).zip(column) {
            chunk.copy_from_slice(&number.to_ne_bytes());
        }
        Ok(())
    })
}
