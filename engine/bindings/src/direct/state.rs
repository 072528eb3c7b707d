//! `DirectState`: one state of a model, whose variables are thawed on demand.

use std::mem::swap;
use std::sync::{Arc, RwLock};

use dscheck_model::rules::{Read, RuleSet, StateKey};
use dscheck_util::hashing::FastMap;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyList, PyTuple};
use pyo3::{PyTraverseError, PyVisit, intern};
use smallvec::SmallVec;

use super::NeedsTracking;
use super::commit::Buffers;
use super::objects::{Objects, Thawed};
use super::reads::Reads;
use super::slots::{Part, Parts, Slot};
use crate::rules::Rules;
use crate::values::classes::Class;
use crate::values::heap::Change;
use crate::values::sharing::{Sharing, Site};
pub use dscheck_model::compiled::program::Form;

pub struct Cell {
    pub form: Form,
    /// Python's `Cell`, which has methods for the rare cases.
    pub handle: Py<PyAny>,
    pub site: Site,
    /// Unless it is a `Value`: the class of its object, and the children that this has while it is empty.
    pub empty: Option<(&'static Class, Vec<Py<PyAny>>)>,
    /// Whether the dicts in its values keep their order.
    pub keeps_order: bool,
    pub has_positions: bool,
    /// Its only slot, or the slots of all members so far, in canonical order.
    pub slots: Vec<u32>,
    /// The slots of the parts of its split values.
    pub part_slots: Vec<u32>,
    /// The slots of the members in the current state, in ascending order.
    pub present: Vec<u32>,
    pub slot_of: FastMap<Part, u32>,
    /// The keys and cells of a table.
    pub entries: Vec<(Py<PyAny>, u32)>,
    pub table: Option<u32>,
    /// For a set: all possible members in canonical order, if they are known.
    pub universe: Option<Py<PyTuple>>,
    version: Option<u32>,
}

#[pyclass(module = "dscheck._engine")]
pub struct DirectState {
    /// The engine's tables for the model, which number the outcomes. Other threads share them.
    pub rules: Arc<RwLock<RuleSet>>,
    pub sharing: Py<Sharing>,
    state: StateKey,
    /// While a step property runs: the state before the step or, during `before(...)`, the one after it.
    pub other_state: Option<StateKey>,
    /// Whether `before(...)` is running.
    is_earlier: bool,
    /// By cell: the versions in the state before the step that were needed so far.
    pub earlier_versions: FastMap<u32, u32>,
    #[pyo3(get)]
    pub loads: u64,
    /// The number of each slot's current value, and a copy for Python.
    pub numbers: Vec<u32>,
    python_numbers: Py<PyList>,
    pub slots: Vec<Slot>,
    pub cells: Vec<Cell>,
    /// By the addresses of a model or node, and of a variable's descriptor.
    by_variable: FastMap<(usize, usize), u32>,
    pub versions: FastMap<Box<[u32]>, u32>,
    pub parts: Parts,
    /// Whether equal items may become one object. It is false if the model might notice that, by using `is`.
    pub merges_items: bool,
    pub objects: Objects,
    /// A second set of objects, for the state before a step.
    other_objects: Objects,
    pub buffers: Buffers,
    /// Empty, but with allocated memory.
    pub spare: Thawed,
    pub reads: Reads,
    /// For each choice of the current run, the index of the option to take; later ones take the first.
    pub picks: Vec<u32>,
    /// The number of options of each choice so far.
    pub arities: Vec<u32>,
    disabled_class: Py<PyAny>,
}

pub fn needs_tracking<T>() -> PyResult<T> {
    Err(NeedsTracking::new_err(()))
}

impl DirectState {
    pub fn find_cell(&self, owner: &Bound<PyAny>, variable: &Bound<PyAny>) -> Option<u32> {
        self.by_variable.get(&(owner.as_ptr() as usize, variable.as_ptr() as usize)).copied()
    }

    pub fn begin_call(&mut self) {
        self.reads.begin_call();
        self.picks.clear();
        self.arities.clear();
    }

    #[inline]
    pub fn version(&mut self, number: u32) -> u32 {
        let cell = &self.cells[number as usize];
        match (cell.form, cell.version) {
            (Form::Value | Form::Sequence, _) if cell.part_slots.is_empty() => {
                self.numbers[cell.slots[0] as usize]
            }
            (_, Some(version)) => version,
            _ => self.number_contents(number as usize),
        }
    }

    /// Returns the version of a cell with several slots.
    fn number_contents(&mut self, number: usize) -> u32 {
        let cell = &self.cells[number];
        let mut contents: SmallVec<u32, 32> = match cell.form {
            Form::Set => cell.present.as_slice().into(),
            Form::Dict => cell.present.iter().flat_map(|&slot| [slot, self.numbers[slot as usize]]).collect(),
            _ => (0..cell.entries.len())
                .map(|position| self.version(self.cells[number].entries[position].1))
                .collect(),
        };
        contents.extend(self.cells[number].part_slots.iter().map(|&slot| self.numbers[slot as usize]));
        let version = self.versions.get(contents.as_slice()).copied().unwrap_or_else(|| {
            let next = self.versions.len() as u32;
            self.versions.insert(contents.as_slice().into(), next);
            next
        });
        *self.cells[number].version.insert(version)
    }

    /// Returns the version of a cell in the state before the step. No run may be in progress.
    pub fn earlier_version(&mut self, py: Python<'_>, number: u32) -> PyResult<u32> {
        if let Some(&version) = self.earlier_versions.get(&number) {
            return Ok(version);
        }
        self.switch_state(py)?;
        let version = self.version(number);
        self.earlier_versions.insert(number, version);
        self.switch_state(py).map(|_| version)
    }

    /// Frees the numbers of versions. No run may be in progress.
    pub fn forget_versions(&mut self) {
        self.versions = FastMap::default();
        self.cells.iter_mut().for_each(|cell| cell.version = None);
        let thawed = self.objects.thawed.iter_mut().chain(&mut self.other_objects.thawed);
        thawed.for_each(|thawed| thawed.version = None);
    }

    #[inline]
    pub fn note_read(&mut self, number: u32) {
        if self.is_earlier {
            let version = self.version(number);
            self.reads.push_once(Read::EarlierCell(number), version);
        } else if self.reads.is_new(number) {
            let version = self.version(number);
            self.reads.all.push((Read::Cell(number), version));
        }
    }

    /// Moves to another state.
    pub fn load(&mut self, py: Python<'_>, state: &StateKey) -> PyResult<()> {
        if *state == self.state {
            return Ok(());
        }
        for (slot, number) in state.changes_from(&self.state) {
            self.python_numbers.bind(py).set_item(slot as usize, number)?;
            self.set_slot(slot, number);
        }
        (self.state, self.loads) = (state.clone(), self.loads + 1);
        Ok(())
    }

    fn set_slot(&mut self, slot: u32, number: u32) {
        let before = std::mem::replace(&mut self.numbers[slot as usize], number);
        let Some(cell) = self.slots[slot as usize].cell.map(|cell| &mut self.cells[cell as usize]) else {
            return;
        };
        if self.slots[slot as usize].member.is_some() && (before == 0) != (number == 0) {
            match cell.present.binary_search(&slot) {
                Ok(position) => drop(cell.present.remove(position)),
                Err(position) => cell.present.insert(position, slot),
            }
        }
        cell.version = None;
        if let Some(table) = cell.table {
            self.cells[table as usize].version = None;
        }
    }
}

#[pymethods]
impl DirectState {
    /// `key` and `represent` are as in `Parts`, and `disabled_class` is the exception for a choice without
    /// options.
    #[new]
    fn new(
        rules: &Rules,
        numbers: Py<PyList>,
        sharing: Py<Sharing>,
        key: Py<PyAny>,
        represent: Py<PyAny>,
        disabled_class: Py<PyAny>,
        merges_items: bool,
    ) -> DirectState {
        DirectState {
            rules: Arc::clone(&rules.shared),
            sharing,
            state: StateKey::default(),
            other_state: None,
            is_earlier: false,
            earlier_versions: FastMap::default(),
            loads: 0,
            numbers: Vec::new(),
            python_numbers: numbers,
            slots: Vec::new(),
            cells: Vec::new(),
            by_variable: FastMap::default(),
            versions: FastMap::default(),
            parts: Parts::new(key, represent),
            merges_items,
            objects: Objects::default(),
            other_objects: Objects::default(),
            buffers: Buffers::default(),
            spare: Thawed::default(),
            reads: Reads::default(),
            picks: Vec::new(),
            arities: Vec::new(),
            disabled_class,
        }
    }

    fn add_cell(&mut self, handle: Bound<PyAny>) -> PyResult<u32> {
        let form = match handle.getattr("form")?.extract::<String>()?.as_str() {
            "value" => Form::Value,
            "sequence" => Form::Sequence,
            "set" => Form::Set,
            "dict" => Form::Dict,
            "table" => Form::Table,
            other => return Err(PyValueError::new_err(format!("there is no form of cell called {other:?}"))),
        };
        let (number, mut empty) = (self.cells.len() as u32, None);
        if form != Form::Value {
            let (object, mut header) = (handle.getattr("empty")?, Vec::new());
            let class = Class::of(&object)?;
            class.list_children(&object, &mut header)?;
            empty = Some((class, header.into_iter().map(Bound::unbind).collect()));
        }
        let entries: Vec<(Py<PyAny>, u32)> = handle.getattr("entries")?.extract()?;
        entries.iter().for_each(|(_, entry)| self.cells[*entry as usize].table = Some(number));
        self.cells.push(Cell {
            form,
            site: handle.getattr("site")?.extract()?,
            empty,
            keeps_order: handle.getattr("keeps_order")?.extract()?,
            has_positions: handle.getattr("has_positions")?.extract()?,
            slots: Vec::new(),
            part_slots: Vec::new(),
            present: Vec::new(),
            slot_of: FastMap::default(),
            entries,
            table: None,
            universe: handle.getattr("universe")?.extract()?,
            version: None,
            handle: handle.unbind(),
        });
        self.reads.add_cell();
        self.objects.thawed.push(Thawed::default());
        self.other_objects.thawed.push(Thawed::default());
        Ok(number)
    }

    /// Makes a cell that of a variable of the model or of a node. The caller keeps both objects alive.
    fn add_variable(&mut self, owner: &Bound<PyAny>, variable: &Bound<PyAny>, cell: u32) {
        self.by_variable.insert((owner.as_ptr() as usize, variable.as_ptr() as usize), cell);
    }

    #[pyo3(signature = (values, intern, cell = None, member = None, split = None, is_part = false, /))]
    fn add_slot(
        &mut self,
        values: Bound<PyList>,
        intern: Py<PyAny>,
        cell: Option<u32>,
        member: Option<(Bound<PyAny>, usize)>,
        split: Option<Py<PyAny>>,
        is_part: bool,
    ) -> PyResult<()> {
        let (py, number) = (values.py(), self.slots.len() as u32);
        let mut slot = Slot::new(values.unbind(), intern);
        (slot.cell, slot.split, slot.is_part) = (cell, split, is_part);
        self.slots.push(slot);
        self.numbers.push(0);
        self.python_numbers.bind(py).append(0)?;
        let Some(cell) = cell.map(|cell| &mut self.cells[cell as usize]) else { return Ok(()) };
        let Some((member, position)) = member else {
            if is_part { &mut cell.part_slots } else { &mut cell.slots }.push(number);
            return Ok(());
        };
        cell.slots.insert(position, number);
        for (rank, &slot) in cell.slots.iter().enumerate().skip(position) {
            self.slots[slot as usize].rank = rank as u32;
        }
        cell.slot_of.insert(self.parts.number_stored(&member)?, number);
        self.slots[number as usize].member = Some(member.unbind());
        Ok(())
    }

    fn switch_state(&mut self, py: Python<'_>) -> PyResult<bool> {
        let Some(other) = self.other_state.take() else { return Ok(false) };
        self.other_state = Some(self.state.clone());
        self.is_earlier = !self.is_earlier;
        swap(&mut self.objects, &mut self.other_objects);
        self.load(py, &other).map(|()| true)
    }

    #[pyo3(signature = (cell, value, /))]
    fn assign(&mut self, cell: u32, mut value: Bound<PyAny>) -> PyResult<()> {
        let (py, thawed) = (value.py(), &mut self.objects.thawed[cell as usize]);
        if thawed.current.as_ref().is_some_and(|current| current.is(&value)) && thawed.is_assigned {
            return Ok(());
        }
        if let Cell { empty: Some((expected, _)), handle, site, .. } = &self.cells[cell as usize] {
            if !Class::of(&value)?.built.is(&expected.built) {
                value = handle.bind(py).call_method1(intern!(py, "convert"), (value,))?;
            }
            let (class, sharing) = (Class::of(&value)?, &mut *self.sharing.try_borrow_mut(py)?);
            if let Some(origin) = sharing.globals.find_listed(&value) {
                sharing.note_move(origin, *site); // Python then checks it for changes
            } else if class.is_mutable() && !thawed.object.as_ref().is_some_and(|own| own.is(&value)) {
                self.objects.borrowed.add(&value, class, None, &mut Vec::new())?;
            }
        }
        if thawed.current.replace(value.unbind()).is_none() {
            self.objects.used.push(cell);
        }
        thawed.is_assigned = true;
        self.note_read(cell); // the writes are the differences from the old value
        Ok(())
    }

    #[pyo3(signature = (cell, /))]
    fn read_cell<'py>(&mut self, py: Python<'py>, cell: u32) -> PyResult<Bound<'py, PyAny>> {
        self.read(py, cell)
    }

    #[pyo3(signature = (slot, /))]
    fn read_slot<'py>(&mut self, py: Python<'py>, slot: u32) -> PyResult<Bound<'py, PyAny>> {
        self.reads.has_other_reads |= self.is_earlier;
        self.reads.push_once(Read::Slot(slot), self.numbers[slot as usize]);
        self.value(py, slot)
    }

    fn note_other_read(&mut self) {
        self.reads.has_other_reads = true;
    }

    /// Returns the option that the next pick selects.
    #[pyo3(signature = (options, /))]
    fn choose<'py>(&mut self, options: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
        let Ok(count @ 1..) = u32::try_from(options.len()?) else {
            let is_empty = options.is_empty()?;
            return if is_empty {
                Err(PyErr::from_value(self.disabled_class.bind(options.py()).call0()?))
            } else {
                needs_tracking()
            };
        };
        let pick = self.picks.get(self.arities.len()).copied().unwrap_or(0);
        self.arities.push(count);
        options.get_item(pick)
    }

    #[pyo3(signature = (allows_defaults = true, /))]
    pub fn discard(&mut self, py: Python<'_>, allows_defaults: bool) -> PyResult<bool> {
        if self.objects.used.is_empty() {
            return Ok(true);
        }
        let change = self.compare(py)?;
        self.undo(py)?;
        Ok(change == Change::None || (change == Change::Defaults && allows_defaults))
    }

    fn take_writes(this: &Bound<Self>) -> PyResult<Vec<(u32, u32)>> {
        DirectState::commit(this, false)
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        for cell in &self.cells {
            visit.call(&cell.handle)?;
            visit.call(&cell.universe)?;
            cell.entries.iter().try_for_each(|(key, _)| visit.call(key))?;
        }
        for thawed in self.objects.thawed.iter().chain(&self.other_objects.thawed) {
            visit.call(&thawed.object)?;
            visit.call(&thawed.current)?;
            thawed
                .parts
                .iter()
                .try_for_each(|part| visit.call(&part.object).and(visit.call(&part.packed)))?;
            thawed.snapshots.traverse(&visit)?;
        }
        self.slots.iter().try_for_each(|slot| slot.traverse(&visit))?;
        self.parts.traverse(&visit)
    }

    fn __clear__(&mut self) {
        self.by_variable.clear();
        self.slots.clear();
        self.cells.clear();
        (self.objects, self.other_objects) = Default::default();
    }
}
