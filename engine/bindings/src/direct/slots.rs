//! Finds the number that a written value has in its slot.
//!
//! Python assigns these numbers, but slowly, so they are cached here. A step mostly rearranges values that
//! exist already, as when it appends to a log. So each item of a list or tuple is numbered as a *part*, and a
//! value is looked up by the numbers of its parts.

use std::sync::Arc;

use dscheck_util::hashing::FastMap;
use dscheck_util::varint::write_varint;
use pyo3::prelude::*;
use pyo3::types::{PyList, PyTuple};
use pyo3::{PyTraverseError, PyVisit};

use crate::values::encoder::{Encoder, Observer};
use crate::values::packed::Packed;
use crate::values::sharing::Site;

pub type Part = u32;

/// The frozen values and items of all slots.
pub struct Parts {
    /// Python's function for the identity of a value.
    python_key: Py<PyAny>,
    /// Python's function that returns the `Packed` which stands for all orders of the dicts in a given one.
    represent: Py<PyAny>,
    /// By number: the value, and its Python key once that was needed.
    stored: Vec<(Py<PyAny>, Option<Py<PyAny>>)>,
    /// By the encoder's key: the parts as they are, and those that `represent` has chosen.
    exact: FastMap<Arc<[u8]>, Part>,
    represented: FastMap<Arc<[u8]>, Part>,
    /// By the address of a value in `stored` or `aliases`.
    by_address: FastMap<usize, Part>,
    /// Other objects that must stay alive, since a key of the maps above has their address.
    aliases: Vec<Py<PyAny>>,
    pub encoder: Encoder,
}

impl Parts {
    pub fn new(python_key: Py<PyAny>, represent: Py<PyAny>) -> Parts {
        let ((stored, exact, represented, by_address, aliases), encoder) =
            (Default::default(), Encoder::with_cache());
        Parts { python_key, represent, stored, exact, represented, by_address, aliases, encoder }
    }

    pub fn find_by_address(&self, value: &Bound<PyAny>) -> Option<Part> {
        self.by_address.get(&(value.as_ptr() as usize)).copied()
    }

    fn add(&mut self, value: &Bound<PyAny>, key: Arc<[u8]>) -> Part {
        let part = self.stored.len() as Part;
        self.stored.push((value.clone().unbind(), None));
        self.by_address.insert(value.as_ptr() as usize, part);
        self.exact.insert(key, part);
        part
    }

    /// Returns the part for a value that a state holds, and recognises that very object from here on.
    pub fn number_stored(&mut self, value: &Bound<PyAny>) -> PyResult<Part> {
        if let Some(part) = self.find_by_address(value) {
            return Ok(part);
        }
        let key = if let Ok(packed) = value.cast_exact::<Packed>() {
            Arc::clone(&packed.get().key)
        } else {
            self.encoder.encode(value, None)?;
            self.encoder.key.as_slice().into()
        };
        let Some(&part) = self.exact.get(&key) else { return Ok(self.add(value, key)) };
        self.aliases.push(value.clone().unbind());
        self.by_address.insert(value.as_ptr() as usize, part);
        Ok(part)
    }

    /// Returns the part for an object without containers, and `None` for any other.
    pub fn number_immutable(&mut self, object: &Bound<PyAny>) -> PyResult<Option<Part>> {
        if let Some(part) = self.find_by_address(object) {
            return Ok(Some(part));
        }
        Ok((!self.encoder.encode(object, None)?).then(|| self.number_encoded(object)))
    }

    fn number_encoded(&mut self, object: &Bound<PyAny>) -> Part {
        let key = self.encoder.key.as_slice();
        self.exact.get(key).copied().unwrap_or_else(|| self.add(object, self.encoder.key.as_slice().into()))
    }

    /// Freezes an object, and returns its part.
    pub fn number(
        &mut self,
        object: &Bound<PyAny>,
        observed: Option<(&mut Observer, Site)>,
        keeps_order: bool,
    ) -> PyResult<Part> {
        if !self.encoder.encode(object, observed)? {
            return Ok(self.number_encoded(object));
        }
        let known = if keeps_order { &self.exact } else { &self.represented };
        if let Some(&part) = known.get(self.encoder.key.as_slice()) {
            return Ok(part);
        }
        let value = self.encoder.pack(object.py())?;
        let Some(packed) = value.cast_exact::<Packed>().ok().filter(|_| !keeps_order) else {
            return self.number_stored(&value);
        };
        let chosen = if packed.get().has_order {
            self.represent.bind(value.py()).call1((packed,))?
        } else {
            value.clone()
        };
        let part = self.number_stored(&chosen)?;
        self.represented.insert(Arc::clone(&packed.get().key), part);
        if !chosen.is(&value) {
            self.aliases.push(value.unbind());
        }
        Ok(part)
    }

    fn value<'py>(&self, py: Python<'py>, part: Part) -> &Bound<'py, PyAny> {
        self.stored[part as usize].0.bind(py)
    }

    fn python_key<'py>(&mut self, py: Python<'py>, part: Part) -> PyResult<Bound<'py, PyAny>> {
        let (value, key) = &mut self.stored[part as usize];
        let key = match key {
            Some(key) => key,
            None => key.insert(self.python_key.call1(py, (&*value,))?),
        };
        Ok(key.bind(py).clone())
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        self.encoder.traverse(visit)?;
        let stored = self.stored.iter().flat_map(|(value, key)| [Some(value), key.as_ref()]).flatten();
        stored.chain(&self.aliases).chain([&self.represent]).try_for_each(|object| visit.call(object))
    }
}

/// A map from keys to numbers. A short key is stored in the table itself, which saves a CPU cache miss.
#[derive(Default)]
struct NumbersByKey {
    short: FastMap<[u8; 16], u32>,
    long: FastMap<Box<[u8]>, u32>,
}

impl NumbersByKey {
    /// Returns a short key, followed by zeros and its length; `None` if it has more than 15 bytes.
    fn pad(key: &[u8]) -> Option<[u8; 16]> {
        let mut padded = [0; 16];
        let (length, bytes) = padded.split_last_mut()?;
        bytes.get_mut(..key.len())?.copy_from_slice(key);
        *length = key.len() as u8;
        Some(padded)
    }

    fn get(&self, key: &[u8]) -> Option<u32> {
        Self::pad(key).map_or_else(|| self.long.get(key), |padded| self.short.get(&padded)).copied()
    }

    fn insert(&mut self, key: &[u8], number: u32) {
        match Self::pad(key) {
            Some(padded) => self.short.insert(padded, number),
            None => self.long.insert(key.into(), number),
        };
    }
}

#[derive(Clone, Copy)]
pub enum Written<'a, 'py> {
    Whole(Part),
    /// A tuple of parts. If the objects themselves are given, a new value consists of them, and not of the
    /// first equal ones.
    Tuple(&'a [Part], Option<&'a [Bound<'py, PyAny>]>),
}

pub struct Slot {
    /// The slot's values, by number. Python appends to it.
    pub values: Py<PyList>,
    /// Python's function that returns the number of a value, given the value and the keys of its items.
    intern: Py<PyAny>,
    numbers: NumbersByKey,
    key: Vec<u8>,
    /// `None` for a slot that Python reads itself, such as that of a message.
    pub cell: Option<u32>,
    /// For a member of a set or dict: the element or key, and its position in the canonical order.
    pub member: Option<Py<PyAny>>,
    pub rank: u32,
    /// Python's `SplitSlot`, if other slots have the parts of its value.
    pub split: Option<Py<PyAny>>,
    pub is_part: bool,
    /// At index n, the number of the outcome "this slot := n" with no other effect, once that is known.
    pub outcomes: Vec<Option<u32>>,
}

impl Slot {
    pub fn new(values: Py<PyList>, intern: Py<PyAny>) -> Slot {
        let (numbers, key, outcomes) = Default::default();
        Slot {
            values,
            intern,
            numbers,
            key,
            cell: None,
            member: None,
            rank: 0,
            split: None,
            is_part: false,
            outcomes,
        }
    }

    pub fn number<'py>(
        &mut self,
        py: Python<'py>,
        parts: &mut Parts,
        written: Written<'_, 'py>,
    ) -> PyResult<u32> {
        self.key.clear();
        match written {
            Written::Whole(part) => write_varint(&mut self.key, 2 * u64::from(part) + 1),
            Written::Tuple(items, _) => {
                items.iter().for_each(|&part| write_varint(&mut self.key, 2 * u64::from(part)))
            }
        }
        if let Some(number) = self.numbers.get(&self.key) {
            return Ok(number);
        }
        let (value, item_keys) = match written {
            Written::Whole(part) => (parts.value(py, part).clone(), None),
            Written::Tuple(items, objects) => {
                let keys =
                    items.iter().map(|&part| parts.python_key(py, part)).collect::<PyResult<Vec<_>>>()?;
                let values = items.iter().enumerate().map(|(position, &part)| match objects {
                    Some(objects) if !parts.value(py, part).is_exact_instance_of::<Packed>() => {
                        &objects[position]
                    }
                    _ => parts.value(py, part),
                });
                (PyTuple::new(py, values)?.into_any(), Some(PyTuple::new(py, keys)?))
            }
        };
        let number = self.intern.bind(py).call1((value, item_keys))?.extract()?;
        self.numbers.insert(&self.key, number);
        Ok(number)
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        visit.call(&self.values)?;
        visit.call(&self.intern)?;
        visit.call(&self.split)?;
        visit.call(&self.member)
    }
}
