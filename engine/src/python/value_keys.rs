//! Byte strings that identify Python values exactly, by type and content.
//!
//! Equal strings imply values that no model can distinguish. The converse need not hold, so the strings serve
//! as keys of a cache in front of Python's own, much slower, comparison.

use pyo3::prelude::*;
use pyo3::types::{PyBool, PyDict, PyFloat, PyFrozenSet, PyInt, PyString, PyTuple};
use pyo3::{PyTraverseError, PyVisit, intern};

use crate::util::hashing::FastMap;
use crate::util::varint::write_varint;

/// Python checks deeper values.
const MAX_DEPTH: u32 = 20;

/// How the instances of a class are read. Python's `describe` returns the name, and the attribute names.
enum Shape {
    /// Equal only to itself.
    Identity,
    /// A subclass of `tuple` without attributes.
    Tuple,
    /// Its content is its `__dict__`, without these interned names of caches.
    Dict(Vec<Py<PyString>>),
    /// Its content is in these slots.
    Slots(Vec<Py<PyString>>),
    Unsupported,
}

#[derive(Clone, Copy)]
enum Tag {
    Identity,
    Int,
    Float,
    Str,
    Tuple,
    Set,
    Instance,
}

pub struct ValueKeys {
    describe: Py<PyAny>,
    /// By the address of the class, which is kept alive. The number stands for the class in keys.
    classes: FastMap<usize, (u64, Shape, Py<PyAny>)>,
}

impl ValueKeys {
    pub fn new(describe: Py<PyAny>) -> ValueKeys {
        ValueKeys { describe, classes: FastMap::default() }
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        visit.call(&self.describe)?;
        self.classes.values().try_for_each(|(_, _, class)| visit.call(class))
    }

    /// Appends the key of a value. Returns false if it has none, which is always so for an invalid value. A
    /// key contains addresses, so it is valid only while the value is alive.
    pub fn append(&mut self, value: &Bound<PyAny>, key: &mut Vec<u8>, depth: u32) -> PyResult<bool> {
        if value.is_exact_instance_of::<PyInt>() {
            let Ok(number) = value.extract::<i64>() else { return Ok(false) };
            start(key, Tag::Int, number as u64);
        } else if value.is_none() || value.is_exact_instance_of::<PyBool>() {
            start(key, Tag::Identity, value.as_ptr() as u64);
        } else if let Ok(text) = value.cast_exact::<PyString>() {
            let Ok(text) = text.to_str() else { return Ok(false) };
            start(key, Tag::Str, text.len() as u64);
            key.extend_from_slice(text.as_bytes());
        } else if depth == MAX_DEPTH {
            return Ok(false);
        } else if let Ok(tuple) = value.cast_exact::<PyTuple>() {
            return self.append_tuple(tuple, key, depth);
        } else if let Ok(set) = value.cast_exact::<PyFrozenSet>() {
            return self.append_set(set, key, depth);
        } else if let Ok(number) = value.cast_exact::<PyFloat>() {
            start(key, Tag::Float, number.value().to_bits());
        } else {
            return self.append_instance(value, key, depth);
        }
        Ok(true)
    }

    fn append_tuple(&mut self, tuple: &Bound<PyTuple>, key: &mut Vec<u8>, depth: u32) -> PyResult<bool> {
        start(key, Tag::Tuple, tuple.len() as u64);
        for item in tuple.iter_borrowed() {
            if !self.append(&item, key, depth + 1)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn append_set(&mut self, set: &Bound<PyFrozenSet>, key: &mut Vec<u8>, depth: u32) -> PyResult<bool> {
        let (mut bytes, mut members) = (Vec::new(), Vec::with_capacity(set.len()));
        for member in set.iter() {
            let first = bytes.len();
            if !self.append(&member, &mut bytes, depth + 1)? {
                return Ok(false);
            }
            members.push(first..bytes.len());
        }
        members.sort_unstable_by_key(|range| &bytes[range.clone()]);
        start(key, Tag::Set, members.len() as u64);
        members.into_iter().for_each(|range| key.extend_from_slice(&bytes[range]));
        Ok(true)
    }

    fn append_instance(&mut self, value: &Bound<PyAny>, key: &mut Vec<u8>, depth: u32) -> PyResult<bool> {
        let (py, address) = (value.py(), value.get_type_ptr() as usize);
        if !self.classes.contains_key(&address) {
            self.add_class(value.get_type().into_any())?;
        }
        let (number, shape, _) = &self.classes[&address];
        start(key, Tag::Instance, *number);
        let parts = match shape {
            Shape::Unsupported => return Ok(false),
            Shape::Identity => {
                write_varint(key, value.as_ptr() as u64);
                return Ok(true);
            }
            Shape::Tuple => return self.append_tuple(value.cast()?, key, depth),
            Shape::Dict(caches) => {
                let attributes = value.getattr(intern!(py, "__dict__"))?.cast_into::<PyDict>()?;
                let content =
                    attributes.iter().filter(|(name, _)| !caches.iter().any(|cache| name.is(cache)));
                content.flat_map(|(name, part)| [name, part]).collect()
            }
            Shape::Slots(names) => {
                names.iter().map(|name| value.getattr(name)).collect::<PyResult<Vec<_>>>()?
            }
        };
        write_varint(key, parts.len() as u64);
        for part in parts {
            if !self.append(&part, key, depth + 1)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn add_class(&mut self, class: Bound<PyAny>) -> PyResult<()> {
        let (name, names): (String, _) = self.describe.bind(class.py()).call1((&class,))?.extract()?;
        let shape = match name.as_str() {
            "identity" => Shape::Identity,
            "tuple" => Shape::Tuple,
            "dict" => Shape::Dict(names),
            "slots" => Shape::Slots(names),
            _ => Shape::Unsupported,
        };
        self.classes.insert(class.as_ptr() as usize, (self.classes.len() as u64, shape, class.unbind()));
        Ok(())
    }
}

fn start(key: &mut Vec<u8>, tag: Tag, number: u64) {
    key.push(tag as u8);
    write_varint(key, number);
}
