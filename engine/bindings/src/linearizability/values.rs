//! Compares and numbers the states and calls of a specification, by type and value.
//!
//! `dscheck.specifications.equality.typed_key` defines which values are the same. Its keys copy the whole
//! value, which costs more than most steps of a specification. So the built-in containers are walked here,
//! and `typed_key` gets only the other parts.

use dscheck_util::hashing::{FastMap, hash};
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyDict, PyFloat, PyFrozenSet, PyInt, PyString, PyTuple};

/// Deeper parts go to `typed_key`, which raises `RecursionError` instead of overflowing the stack.
const MAX_DEPTH: u32 = 32;

type Object<'py> = Bound<'py, PyAny>;

/// Returns whether `==` and `hash` can be used on the value and one of the same type.
fn is_atom(value: &Object) -> bool {
    value.is_exact_instance_of::<PyInt>()
        || value.is_exact_instance_of::<PyString>()
        || value.is_none()
        || value.is_exact_instance_of::<PyBool>()
        || value.cast_exact::<PyFloat>().is_ok_and(|number| !number.value().is_nan())
}

/// Returns the elements of a frozenset or the items of a dict; `None` for any other value.
fn list_unordered<'py>(value: &Object<'py>) -> Option<Vec<Object<'py>>> {
    if let Ok(set) = value.cast_exact::<PyFrozenSet>() {
        return Some(set.iter().collect());
    }
    value.cast_exact::<PyDict>().ok().map(|dict| dict.items().iter().collect())
}

fn compute_hash(value: &Object, typed_key: &Object, depth: u32) -> PyResult<u64> {
    if is_atom(value) {
        return Ok(value.hash()? as u64);
    }
    if depth < MAX_DEPTH {
        let mut sum = 1u64;
        if let Ok(tuple) = value.cast::<PyTuple>() {
            for item in tuple.iter_borrowed() {
                sum = hash(sum).wrapping_add(compute_hash(&item, typed_key, depth + 1)?);
            }
            return Ok(hash(sum));
        }
        if let Some(items) = list_unordered(value) {
            for item in items {
                sum = sum.wrapping_add(hash(compute_hash(&item, typed_key, depth + 1)?));
            }
            return Ok(sum);
        }
    }
    Ok(typed_key.call1((value,))?.hash()? as u64)
}

fn is_same(first: &Object, second: &Object, typed_key: &Object, depth: u32) -> PyResult<bool> {
    if first.is(second) {
        return Ok(true);
    }
    if first.get_type_ptr() != second.get_type_ptr() {
        return Ok(false);
    }
    if is_atom(first) {
        return first.eq(second);
    }
    if depth < MAX_DEPTH {
        if let (Ok(first), Ok(second)) = (first.cast::<PyTuple>(), second.cast::<PyTuple>()) {
            if first.len() != second.len() {
                return Ok(false);
            }
            for (left, right) in first.iter_borrowed().zip(second.iter_borrowed()) {
                if !is_same(&left, &right, typed_key, depth + 1)? {
                    return Ok(false);
                }
            }
            return Ok(true);
        }
        if let Some(answer) = compare_unordered(first, second, typed_key, depth + 1) {
            return Ok(answer);
        }
    }
    typed_key.call1((first,))?.eq(typed_key.call1((second,))?)
}

/// Compares two frozensets or dicts, by pairing their items in the order of their hashes. Returns `None` for
/// other values, for an item without a hash, and if hashes collide.
fn compare_unordered(first: &Object, second: &Object, typed_key: &Object, depth: u32) -> Option<bool> {
    let is_container = first.is_exact_instance_of::<PyFrozenSet>() || first.is_exact_instance_of::<PyDict>();
    if is_container && first.len().ok()? != second.len().ok()? {
        return Some(false);
    }
    let mut sides = [Vec::new(), Vec::new()];
    for (side, value) in sides.iter_mut().zip([first, second]) {
        for item in list_unordered(value)? {
            side.push((compute_hash(&item, typed_key, depth).ok()?, item));
        }
        side.sort_by_key(|(hash, _)| *hash);
    }
    for ((left_hash, left), (right_hash, right)) in sides[0].iter().zip(&sides[1]) {
        if left_hash != right_hash {
            return Some(false);
        }
        if !is_same(left, right, typed_key, depth).ok()? {
            return None;
        }
    }
    Some(true)
}

#[pyfunction]
pub fn have_same_key(first: &Object, second: &Object, typed_key: &Object) -> PyResult<bool> {
    is_same(first, second, typed_key, 0)
}

#[pyclass(module = "dscheck._engine")]
pub struct ValueNumbers {
    typed_key: Py<PyAny>,
    values: Vec<Py<PyAny>>,
    /// The number of each value, under its hash or, after a collision, under the next free key.
    numbers: FastMap<u64, u32>,
}

#[pymethods]
impl ValueNumbers {
    #[new]
    fn new(typed_key: Py<PyAny>) -> ValueNumbers {
        ValueNumbers { typed_key, values: Vec::new(), numbers: FastMap::default() }
    }

    fn intern(&mut self, value: &Object) -> PyResult<u32> {
        let typed_key = self.typed_key.bind(value.py());
        let mut key = compute_hash(value, typed_key, 0)?;
        while let Some(&number) = self.numbers.get(&key) {
            if is_same(value, self.values[number as usize].bind(value.py()), typed_key, 0)? {
                return Ok(number);
            }
            key = hash(key);
        }
        let number = self.values.len() as u32;
        self.numbers.insert(key, number);
        self.values.push(value.clone().unbind());
        Ok(number)
    }
}
