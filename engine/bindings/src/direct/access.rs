//! The base class of the descriptors of variables. It reads a variable without running Python code, if a
//! direct run is in progress on this thread. Otherwise it calls the descriptor's method `get`.

use std::cell::RefCell;
use std::ffi::c_void;
use std::ptr::null_mut;

use pyo3::prelude::*;
use pyo3::{ffi, intern};

use super::state::DirectState;
use crate::node_base::create_class;

thread_local! {
    /// That of the model, and of its abstract model if there is one.
    static STATES: RefCell<Vec<Py<DirectState>>> = const { RefCell::new(Vec::new()) };
}

pub fn create(py: Python<'_>) -> PyResult<Bound<'_, PyAny>> {
    create_class(
        c"dscheck._engine.VariableBase",
        &py.get_type::<PyAny>(),
        &[(ffi::Py_tp_descr_get, get as *mut c_void)],
    )
}

#[pyfunction]
#[pyo3(signature = (states, function, /))]
pub fn call_with_states<'py>(
    states: Vec<Py<DirectState>>,
    function: &Bound<'py, PyAny>,
) -> PyResult<Bound<'py, PyAny>> {
    let outer = STATES.replace(states);
    let result = function.call0();
    drop(STATES.replace(outer));
    result
}

fn read<'py>(variable: &Bound<'py, PyAny>, owner: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
    let py = owner.py();
    let found = STATES.with_borrow(|states| {
        for state in states {
            let state = state.bind(py).try_borrow_mut()?;
            if let Some(cell) = state.find_cell(owner, variable) {
                return Ok(Some((state, cell)));
            }
        }
        PyResult::Ok(None)
    });
    match found? {
        Some((mut state, cell)) => state.read(py, cell),
        None => variable.call_method1(intern!(py, "get"), (owner,)),
    }
}

unsafe extern "C" fn get(
    variable: *mut ffi::PyObject,
    owner: *mut ffi::PyObject,
    _class: *mut ffi::PyObject,
) -> *mut ffi::PyObject {
    // SAFETY: Python calls this slot on an attached thread, with a valid descriptor, and with a valid owner
    // or null.
    let (py, variable, owner) = unsafe {
        let py = Python::assume_attached();
        (py, Borrowed::from_ptr(py, variable), Borrowed::from_ptr_or_opt(py, owner))
    };
    let Some(owner) = owner.filter(|owner| !owner.is_none()) else { return variable.to_owned().into_ptr() };
    read(&variable, &owner).map(Bound::into_ptr).unwrap_or_else(|error| {
        error.restore(py);
        null_mut()
    })
}
