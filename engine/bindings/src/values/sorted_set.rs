//! The base class of thawed sets: a `set` that iterates in canonical order.
//!
//! The order of a built-in set of strings differs between processes, and a search must not. Sorting records
//! is slow, so the Python subclass has an attribute `_order`: a tuple in canonical order, which is used
//! whenever it has all members. It is empty unless it is assigned.

use std::ffi::c_void;
use std::ptr::null_mut;

use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::types::{PyInt, PyList, PySet, PyString, PyTuple};
use pyo3::{PyTraverseError, PyVisit, ffi, intern};
use smallvec::SmallVec;

use super::classes::hooks;
use crate::node_base::create_class;

pub fn create(py: Python<'_>) -> PyResult<Bound<'_, PyAny>> {
    let slots = [(ffi::Py_tp_iter, iterate as *mut c_void)];
    create_class(c"dscheck._engine.SortedSetBase", &py.get_type::<PySet>(), &slots)
}

/// Iterates over a set in the order of its hash table, whatever its class. It must not change meanwhile.
pub fn iterate_unsorted<'py>(
    set: &Bound<'py, PyAny>,
) -> PyResult<impl Iterator<Item = Bound<'py, PyAny>> + use<'py>> {
    let (py, size) = (set.py(), set.cast::<PySet>()?.len());
    // SAFETY: `set` has the slot `tp_iter`, which takes any instance and returns a new reference or an error.
    let iterator = unsafe {
        let slot = ffi::PyType_GetSlot(&raw mut ffi::PySet_Type, ffi::Py_tp_iter);
        let iterate = std::mem::transmute::<*mut c_void, ffi::getiterfunc>(slot);
        Bound::from_owned_ptr_or_err(py, iterate(set.as_ptr()))?
    };
    // SAFETY: the iterator has `size` members, and returns a new reference to each.
    Ok((0..size).map(move |_| unsafe { Bound::from_owned_ptr(py, ffi::PyIter_Next(iterator.as_ptr())) }))
}

/// Appends the members of a set in the order of its hash table.
pub fn list_unsorted<'py>(set: &Bound<'py, PyAny>, members: &mut Vec<Bound<'py, PyAny>>) -> PyResult<()> {
    if !set.cast::<PySet>()?.is_empty() {
        members.extend(iterate_unsorted(set)?);
    }
    Ok(())
}

/// The addresses of some objects, for tests of membership that hash no Python object.
struct Addresses(SmallVec<usize, 32>);

impl Addresses {
    fn new(objects: &[Bound<PyAny>]) -> Addresses {
        let mut addresses: SmallVec<_, _> = objects.iter().map(|object| object.as_ptr() as usize).collect();
        addresses.sort_unstable();
        Addresses(addresses)
    }

    fn contains(&self, object: &Bound<PyAny>) -> bool {
        self.0.binary_search(&(object.as_ptr() as usize)).is_ok()
    }
}

fn list_sorted<'py>(set: &Bound<'py, PyAny>) -> PyResult<Vec<Bound<'py, PyAny>>> {
    let (py, mut members) = (set.py(), Vec::new());
    list_unsorted(set, &mut members)?;
    if members.len() < 2 {
        return Ok(members);
    }
    let order = set.getattr(intern!(py, "_order"))?.cast_into::<PyTuple>()?;
    if !order.is_empty() {
        let (present, mut sorted) = (Addresses::new(&members), Vec::with_capacity(members.len()));
        sorted.extend(order.iter().filter(|item| present.contains(item)));
        if sorted.len() == members.len() {
            return Ok(sorted);
        }
    } else if members.iter().all(Bound::is_exact_instance_of::<PyString>) {
        // SAFETY: both are strings, whose comparison cannot fail.
        members.sort_by(|a, b| unsafe { ffi::PyUnicode_Compare(a.as_ptr(), b.as_ptr()) }.cmp(&0));
        return Ok(members);
    } else if members.iter().all(Bound::is_exact_instance_of::<PyInt>) {
        let list = PyList::new(py, members)?;
        list.sort()?;
        return Ok(list.iter().collect());
    }
    hooks()?.sort_members.bind(py).call1((set,))?.extract()
}

/// Like the iterator of a built-in set, it raises if the set changes its size.
#[pyclass(module = "dscheck._engine")]
struct SortedIterator {
    set: Py<PySet>,
    size: usize,
    members: std::vec::IntoIter<Py<PyAny>>,
}

#[pymethods]
impl SortedIterator {
    fn __iter__(this: Py<Self>) -> Py<Self> {
        this
    }

    fn __next__(&mut self, py: Python<'_>) -> PyResult<Option<Py<PyAny>>> {
        if self.set.bind(py).len() != self.size {
            return Err(PyRuntimeError::new_err("Set changed size during iteration"));
        }
        Ok(self.members.next())
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        visit.call(&self.set)?;
        self.members.as_slice().iter().try_for_each(|member| visit.call(member))
    }
}

fn create_iterator<'py>(set: &Bound<'py, PyAny>) -> PyResult<Bound<'py, SortedIterator>> {
    let members: Vec<_> = list_sorted(set)?.into_iter().map(Bound::unbind).collect();
    let (size, members) = (members.len(), members.into_iter());
    Bound::new(set.py(), SortedIterator { set: set.cast::<PySet>()?.clone().unbind(), size, members })
}

unsafe extern "C" fn iterate(set: *mut ffi::PyObject) -> *mut ffi::PyObject {
    Python::attach(|py| {
        // SAFETY: Python calls a slot with a valid object.
        let set = unsafe { Bound::from_borrowed_ptr(py, set) };
        create_iterator(&set).map(Bound::into_ptr).unwrap_or_else(|error| {
            error.restore(py);
            null_mut()
        })
    })
}
