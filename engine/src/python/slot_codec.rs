//! The inner loops of direct runs: loading slot values into Python objects, and encoding what a run wrote.

use std::sync::{Arc, RwLock};

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyList};
use pyo3::{PyTraverseError, PyVisit};

use super::rules::Rules;
use super::value_keys::ValueKeys;
use crate::model::rules::{Outcome, RuleSet};
use crate::util::hashing::FastMap;

/// The Python side of one slot.
struct Variable {
    place: Py<PyAny>,
    values: Py<PyList>,
    load: Py<PyAny>,
    intern: Py<PyAny>,
    /// The numbers of values by their keys. `values` keeps alive whatever the keys refer to.
    numbers: FastMap<Box<[u8]>, u32>,
}

impl Variable {
    fn load(&self, py: Python<'_>, number: u32) -> PyResult<()> {
        self.load.call1(py, (self.values.bind(py).get_item(number as usize)?,)).map(drop)
    }

    fn number(&mut self, value: &Bound<PyAny>, keys: &mut ValueKeys, key: &mut Vec<u8>) -> PyResult<u32> {
        key.clear();
        let has_key = keys.append(value, key, 0)?;
        if let Some(&number) = self.numbers.get(key.as_slice()).filter(|_| has_key) {
            return Ok(number);
        }
        let number = self.intern.bind(value.py()).call1((value, has_key))?.extract()?;
        if has_key {
            self.numbers.insert(key.as_slice().into(), number);
        }
        Ok(number)
    }
}

/// Converts between the slot values of a state and the Python objects that direct runs use.
#[pyclass(module = "dscheck._engine")]
pub struct SlotCodec {
    rules: Arc<RwLock<RuleSet>>,
    state: Vec<u32>,
    /// A copy of `state` for Python.
    numbers: Py<PyList>,
    variables: Vec<Option<Variable>>,
    /// By the address of the place.
    slots: FastMap<usize, usize>,
    keys: ValueKeys,
    key_buffer: Vec<u8>,
}

impl SlotCodec {
    fn push(&mut self, py: Python<'_>, variable: Option<Variable>) -> PyResult<()> {
        self.variables.push(variable);
        self.state.push(0);
        self.numbers.bind(py).append(0)
    }
}

#[pymethods]
impl SlotCodec {
    #[new]
    fn new(rules: &Rules, numbers: Py<PyList>, describe: Py<PyAny>) -> SlotCodec {
        SlotCodec {
            rules: Arc::clone(&rules.shared),
            state: Vec::new(),
            numbers,
            variables: Vec::new(),
            slots: FastMap::default(),
            keys: ValueKeys::new(describe),
            key_buffer: Vec::new(),
        }
    }

    fn add_slot(
        &mut self,
        py: Python<'_>,
        place: Py<PyAny>,
        values: Py<PyList>,
        load: Py<PyAny>,
        intern: Py<PyAny>,
    ) -> PyResult<()> {
        self.slots.insert(place.as_ptr() as usize, self.state.len());
        self.push(py, Some(Variable { place, values, load, intern, numbers: FastMap::default() }))
    }

    fn skip_slot(&mut self, py: Python<'_>) -> PyResult<()> {
        self.push(py, None)
    }

    #[pyo3(signature = (changes, /))]
    fn load(&mut self, changes: &Bound<PyList>) -> PyResult<()> {
        for change in changes {
            let (slot, number): (usize, u32) = change.extract()?;
            self.numbers.bind(changes.py()).set_item(slot, number)?;
            let unknown = || PyValueError::new_err(format!("unknown slot {slot}"));
            *self.state.get_mut(slot).ok_or_else(unknown)? = number;
            self.variables[slot].iter().try_for_each(|variable| variable.load(changes.py(), number))?;
        }
        Ok(())
    }

    #[pyo3(signature = (written, effects = None, /))]
    #[allow(clippy::type_complexity)] // the fields of an `Outcome`
    fn take_outcome(
        &mut self,
        written: &Bound<PyDict>,
        effects: Option<(Vec<(u32, u32)>, Vec<u32>)>,
    ) -> PyResult<Option<u32>> {
        let find_slot =
            |(place, value): (Bound<PyAny>, _)| Some((*self.slots.get(&(place.as_ptr() as usize))?, value));
        let Some(entries) = written.iter().map(find_slot).collect::<Option<Vec<_>>>() else {
            return Ok(None);
        };
        let (mut writes, operators) = effects.unwrap_or_default();
        for (slot, value) in entries {
            let variable = self.variables[slot].as_mut().expect("a slot with a place has a variable");
            let number = variable.number(&value, &mut self.keys, &mut self.key_buffer)?;
            if number != self.state[slot] {
                writes.push((slot as u32, number));
            }
            variable.load(written.py(), self.state[slot])?;
        }
        written.clear();
        writes.sort_unstable();
        let mut rules = self.rules.write().expect("rules are not poisoned");
        Ok(Some(rules.intern_outcome(Outcome { writes, operators })))
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        for variable in self.variables.iter().flatten() {
            visit.call(&variable.values)?;
            [&variable.place, &variable.load, &variable.intern]
                .into_iter()
                .try_for_each(|it| visit.call(it))?;
        }
        self.keys.traverse(&visit)
    }

    fn __clear__(&mut self) {
        self.slots.clear();
        self.state.clear();
        self.variables.clear();
    }
}
