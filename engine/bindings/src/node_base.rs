//! The base class of a model's nodes, which hashes and compares them without running Python code.
//!
//! A node equals only itself, and is hashed and ordered by its attribute `_rank`, an integer. Unlike a hash
//! of the address, that gives a set of nodes the same order in every process.
//!
//! The class has no data and no constructor of its own, so that it combines with any other base class as
//! `object` does. A `#[pyclass]` would have both, so it is made with Python's C API.

use std::ffi::{CStr, c_int, c_void};
use std::ptr::null_mut;
use std::sync::atomic::{AtomicPtr, Ordering};

use pyo3::ffi;
use pyo3::prelude::*;
use pyo3::types::{PyString, PyType};

/// The Python string "_rank". It is set before the class exists, and never freed.
static RANK: AtomicPtr<ffi::PyObject> = AtomicPtr::new(null_mut());

pub fn create(py: Python<'_>) -> PyResult<Bound<'_, PyAny>> {
    RANK.store(PyString::intern(py, "_rank").into_ptr(), Ordering::Relaxed);
    let slots = [(ffi::Py_tp_hash, hash as *mut c_void), (ffi::Py_tp_richcompare, compare as *mut c_void)];
    create_class(c"dscheck._engine.NodeBase", &py.get_type::<PyAny>(), &slots)
}

/// Creates a subclass of `base` that adds no data. Each slot is its number and its function.
pub fn create_class<'py>(
    name: &'static CStr,
    base: &Bound<'py, PyType>,
    slots: &[(c_int, *mut c_void)],
) -> PyResult<Bound<'py, PyAny>> {
    let terminated = slots.iter().copied().chain([(0, null_mut())]);
    let mut slots: Vec<_> = terminated.map(|(slot, pfunc)| ffi::PyType_Slot { slot, pfunc }).collect();
    let mut spec = ffi::PyType_Spec {
        name: name.as_ptr(),
        basicsize: 0,
        itemsize: 0,
        flags: (ffi::Py_TPFLAGS_DEFAULT | ffi::Py_TPFLAGS_BASETYPE) as _,
        slots: slots.as_mut_ptr(),
    };
    // SAFETY: the slots end with a zero entry, the name is static, and Python copies everything else.
    unsafe {
        Bound::from_owned_ptr_or_err(base.py(), ffi::PyType_FromSpecWithBases(&mut spec, base.as_ptr()))
    }
}

/// Returns the rank of a node, or null with an exception. The thread must be attached to Python.
unsafe fn rank(node: *mut ffi::PyObject) -> *mut ffi::PyObject {
    unsafe { ffi::PyObject_GetAttr(node, RANK.load(Ordering::Relaxed)) }
}

unsafe extern "C" fn hash(node: *mut ffi::PyObject) -> ffi::Py_hash_t {
    // SAFETY: Python calls a slot on an attached thread, with a valid object.
    unsafe {
        let rank = rank(node);
        if rank.is_null() {
            return -1;
        }
        let hash = ffi::PyObject_Hash(rank);
        ffi::Py_DecRef(rank);
        hash
    }
}

unsafe extern "C" fn compare(
    node: *mut ffi::PyObject,
    other: *mut ffi::PyObject,
    operator: c_int,
) -> *mut ffi::PyObject {
    // SAFETY: as for `hash`. `Py_DecRef` accepts null.
    unsafe {
        if operator == ffi::Py_EQ || operator == ffi::Py_NE {
            return ffi::PyBool_FromLong(((node == other) == (operator == ffi::Py_EQ)).into());
        }
        let first = rank(node);
        let second = if first.is_null() { null_mut() } else { rank(other) };
        let result =
            if second.is_null() { null_mut() } else { ffi::PyObject_RichCompare(first, second, operator) };
        ffi::Py_DecRef(first);
        ffi::Py_DecRef(second);
        result
    }
}
