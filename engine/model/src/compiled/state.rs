//! The state that a worker has loaded, and the objects of its variables.
//!
//! A variable is thawed when a run first reads it. Later runs get the same objects, since the changes of a
//! run are undone. If a state has another value there, only the parts that differ are thawed again.

use std::mem::swap;
use std::sync::Arc;

use dscheck_util::hashing::{FastMap, hash};
use smallvec::SmallVec;

use super::heap::{Object, Order, Origin};
use super::machine::{Machine, Step};
use super::program::{Form, Program, Question};
use super::selections::{Selection, Selections};
use super::value::{Kind, Value};
use crate::rules::{Read, StateKey};

pub const HOLDS_OBJECTS: &str = "it reads a variable that holds objects";

#[derive(Clone, Default)]
pub struct LoadedCell {
    /// The slots of the members of a set or dict.
    pub present: Vec<u32>,
    /// A number for the contents of a cell with several slots.
    version: Option<u32>,
    /// Its object, in this state if it `is_current`, or else in an earlier one.
    pub thawed: Value,
    pub is_current: bool,
    /// The slots of the members of that object, in their order.
    pub listed: Vec<u32>,
    /// The object that the current run has assigned.
    pub assigned: Value,
    /// The last call that has read it.
    read_in: u64,
}

#[derive(Default)]
pub struct Loaded {
    key: StateKey,
    /// Counts the states that it has held.
    loads: u64,
    pub numbers: Vec<u32>,
    pub cells: Vec<LoadedCell>,
}

impl Loaded {
    /// Returns false, and changes nothing, if the state has a slot that the program lacks.
    #[inline]
    pub fn load(&mut self, program: &Program, key: &StateKey) -> bool {
        (Arc::ptr_eq(&key.0, &self.key.0) && self.numbers.len() == program.slots.len())
            || self.load_other(program, key)
    }

    fn load_other(&mut self, program: &Program, key: &StateKey) -> bool {
        let changes = key.changes_from(&self.key);
        if changes.iter().any(|&(slot, _)| slot as usize >= program.slots.len()) {
            return false;
        }
        self.numbers.resize(program.slots.len(), 0);
        self.cells.resize_with(program.cells.len(), LoadedCell::default);
        for (slot, number) in changes {
            let before = std::mem::replace(&mut self.numbers[slot as usize], number);
            let Some(id) = program.slots[slot as usize].cell else { continue };
            let (cell, present) = (&program.cells[id as usize], &mut self.cells[id as usize].present);
            if matches!(program.form(slot), Some(Form::Set | Form::Dict)) && (before == 0) != (number == 0) {
                match present.binary_search(&slot) {
                    Ok(position) => drop(present.remove(position)),
                    Err(position) => present.insert(position, slot),
                }
            }
            for outdated in [id, cell.variable] {
                let outdated = &mut self.cells[outdated as usize];
                (outdated.version, outdated.is_current) = (None, false);
            }
        }
        self.key = key.clone();
        self.loads += 1;
        true
    }

    fn version(&mut self, program: &Program, id: u32, versions: &mut Versions) -> u32 {
        let (cell, loaded) = (&program.cells[id as usize], &self.cells[id as usize]);
        let mut contents: SmallVec<u32, 32> = match (cell.form, loaded.version) {
            (Form::Value | Form::Sequence, _) if cell.part_slots.is_empty() => {
                return self.numbers[cell.slot as usize];
            }
            (_, Some(version)) => return version,
            (Form::Set, _) => loaded.present.as_slice().into(),
            (Form::Dict, _) => {
                loaded.present.iter().flat_map(|&slot| [slot, self.numbers[slot as usize]]).collect()
            }
            _ => cell.entries.iter().map(|&(_, entry)| self.version(program, entry, versions)).collect(),
        };
        contents.extend(cell.part_slots.iter().map(|&slot| self.numbers[slot as usize]));
        *self.cells[id as usize].version.insert(intern_version(versions, &contents))
    }

    fn version_of_selection(&self, cell: u32, selection: &mut Selection, versions: &mut Versions) -> u32 {
        if let Some((_, version)) = selection.version.filter(|&(loads, _)| loads == self.loads) {
            return version;
        }
        let mut contents = SmallVec::<u32, 64>::new();
        for &slot in &self.cells[cell as usize].present {
            let number = self.numbers[slot as usize];
            if !selection.is_inert(slot, number) {
                contents.push(slot);
                contents.push(number);
            }
        }
        let version = intern_version(versions, &contents);
        selection.version = Some((self.loads, version));
        version
    }
}

/// A number for each of the contents that cells and selections have had.
type Versions = FastMap<Box<[u32]>, u32>;

fn intern_version(versions: &mut Versions, contents: &[u32]) -> u32 {
    let next = versions.len() as u32;
    versions.get(contents).copied().unwrap_or_else(|| {
        versions.insert(contents.into(), next);
        next
    })
}

#[derive(Default)]
pub struct States {
    pub current: Loaded,
    /// For a step property: the state before the step or, during `before(...)`, the one after it.
    pub other: Loaded,
    pub has_other: bool,
    pub is_earlier: bool,
    /// The variables that the run has assigned or changed.
    pub touched: Vec<u32>,
    /// What the current call has read, in all its runs.
    pub reads: Vec<Read>,
    /// Counts the calls.
    call: u64,
    /// Counts the reads, also repeated ones.
    pub read_count: u64,
    pub versions: Versions,
    pub selections: Selections,
    /// The number of thawed objects on the heap, and the position after the last one.
    pub thawed_count: usize,
    pub thawed_end: usize,
}

impl States {
    pub fn begin_call(&mut self) {
        self.call += 1;
        self.reads.clear();
    }

    pub fn switch(&mut self) {
        swap(&mut self.current, &mut self.other);
        self.is_earlier = !self.is_earlier;
    }

    pub fn touch(&mut self, variable: u32) {
        if !self.touched.contains(&variable) {
            self.touched.push(variable);
        }
    }

    #[inline]
    pub fn note_read(&mut self, cell: u32) {
        self.read_count += 1;
        if std::mem::replace(&mut self.current.cells[cell as usize].read_in, self.call) != self.call {
            self.reads.push(if self.is_earlier { Read::EarlierCell(cell) } else { Read::Cell(cell) });
        }
    }

    pub fn note_other_read(&mut self, read: Read) {
        self.read_count += 1;
        if !self.reads.contains(&read) {
            self.reads.push(read);
        }
    }

    pub fn version(&mut self, program: &Program, read: Read) -> u32 {
        match read {
            Read::Cell(cell) => self.current.version(program, cell, &mut self.versions),
            Read::EarlierCell(cell) => self.other.version(program, cell, &mut self.versions),
            Read::Slot(slot) => self.current.numbers[slot as usize],
            Read::Selection { cell, selection } => {
                let selection = &mut self.selections.all[selection as usize];
                self.current.version_of_selection(cell, selection, &mut self.versions)
            }
        }
    }

    pub fn forget_objects(&mut self) {
        (self.thawed_count, self.thawed_end) = (0, 0);
        for cell in self.current.cells.iter_mut().chain(&mut self.other.cells) {
            (cell.thawed, cell.is_current) = (Value::UNSET, false);
        }
    }

    pub fn forget_versions(&mut self) {
        (self.versions, self.selections) = Default::default();
        self.current.cells.iter_mut().chain(&mut self.other.cells).for_each(|cell| cell.version = None);
    }
}

/// Returns the path of a container's item. It distinguishes at least what the sites of `Sharing` do.
pub fn extend_path(path: u64, kind: Kind, items: &[Value], position: usize) -> u64 {
    let step = match kind {
        Kind::Dict if matches!(items[position & !1], Value::Text(_)) => items[position & !1].bits(),
        Kind::Tuple => position as u64 + 1,
        _ => kind.class().map_or(0, |class| Value::Atom(class).bits() + ((position as u64) << 40)),
    };
    hash(path.wrapping_add(hash(step)))
}

pub fn root_path(variable: u32) -> u64 {
    hash(u64::from(variable))
}

impl Machine<'_> {
    #[inline(always)]
    pub fn read_variable(&mut self, cell: u32) -> Step {
        self.states.note_read(cell);
        self.peek_variable(cell)
    }

    /// The caller must note what it reads of the variable.
    #[inline(always)]
    pub fn peek_variable(&mut self, cell: u32) -> Step {
        match self.states.current.cells[cell as usize] {
            LoadedCell { assigned: Value::UNSET, is_current: true, thawed, .. } => Ok(thawed),
            _ => self.read_other_variable(cell),
        }
    }

    #[inline(never)]
    fn read_other_variable(&mut self, cell: u32) -> Step {
        match self.states.current.cells[cell as usize] {
            LoadedCell { assigned: Value::UNSET, .. } => {
                self.thaw_cell(cell, Origin { variable: cell, parent: None, path: root_path(cell) })
            }
            LoadedCell { assigned, .. } => {
                if self.program.cells[cell as usize].form == Form::Set && self.kind(assigned) != Kind::Set {
                    return self.fall_back("it reads a set variable after assigning a frozenset");
                }
                Ok(assigned)
            }
        }
    }

    pub fn assign_variable(&mut self, id: u32, mut value: Value) -> Step<()> {
        if self.kind(value) == Kind::Each {
            if self.program.cells[id as usize].form != Form::Table {
                return self.raise();
            }
            value = self.fill_table(id, self.items(value)[0])?;
        }
        self.check_class(id, value)?;
        if self.program.cells[id as usize].form != Form::Value && !self.is_own(value) {
            return self.fall_back("it stores a constant container");
        }
        self.note_effect();
        self.states.note_read(id); // the writes are the differences from the old value
        self.states.touch(id);
        self.states.current.cells[id as usize].assigned = value;
        Ok(())
    }

    /// Returns whether a value is no constant with containers.
    pub fn is_own(&self, value: Value) -> bool {
        !matches!(value, Value::Stored(id) if self.program.store.summary(id).has_containers)
    }

    pub fn check_class(&mut self, id: u32, value: Value) -> Step<()> {
        let (cell, kind) = (&self.program.cells[id as usize], self.kind(value));
        let is_declared = kind == cell.kind && self.missing(value) == cell.missing;
        if cell.form == Form::Value || is_declared || (cell.form == Form::Set && kind.is_set()) {
            return Ok(());
        }
        self.fall_back("it assigns a container of another class than the variable's")
    }

    pub fn read_slot(&mut self, slot: u32) -> Step {
        if self.states.is_earlier {
            return self.fall_back("it reads the state of a fault before the step");
        }
        self.states.note_other_read(Read::Slot(slot));
        self.slot_value(slot)
    }

    #[inline]
    pub fn slot_value(&mut self, slot: u32) -> Step {
        let number = self.states.current.numbers[slot as usize];
        match self.program.slots[slot as usize].values.get(number as usize) {
            Some(&Value::UNSET) => self.fall_back(HOLDS_OBJECTS),
            Some(&value) => Ok(value),
            None => self.ask(None, Question::SlotValues(slot)),
        }
    }

    /// Undoes the changes of a run, and frees its objects.
    #[inline]
    pub fn undo(&mut self) {
        if self.states.is_earlier {
            self.states.switch();
        }
        while let Some((id, items, order)) = self.run.changed.pop() {
            let object = &mut self.heap.objects[id as usize];
            object.order = order;
            let changed = std::mem::replace(&mut object.items, items);
            self.heap.recycle(changed);
        }
        while let Some(variable) = self.states.touched.pop() {
            // A property may have assigned it in either state.
            for loaded in [&mut self.states.current, &mut self.states.other] {
                loaded
                    .cells
                    .get_mut(variable as usize)
                    .into_iter()
                    .for_each(|cell| cell.assigned = Value::UNSET);
            }
        }
        self.free_objects();
    }

    #[inline]
    pub fn free_objects(&mut self) {
        self.heap.truncate(self.states.thawed_end.max(self.run.prefix.heap_end()));
    }

    fn thaw_cell(&mut self, id: u32, origin: Origin) -> Step {
        let LoadedCell { thawed: old, is_current, .. } = self.states.current.cells[id as usize];
        let cell = &self.program.cells[id as usize];
        if is_current {
            return Ok(old);
        }
        let thawed = if let Some(shape) = self.find_shape(cell) {
            self.states.current.cells[id as usize].thawed = Value::UNSET; // in case a question interrupts it
            self.thaw_shape(shape, old, origin)?
        } else if cell.form == Form::Value {
            let value = self.slot_value(cell.slot)?;
            self.thaw(value, old, origin)
        } else {
            let (container, former) = self.reuse(old, cell.kind, origin);
            self.states.current.cells[id as usize].thawed = Value::Local(container);
            let mut items = self.list_cell(id, Origin { parent: Some(container), ..origin })?;
            if !cell.part_slots.is_empty() {
                self.thaw_split_entries(
                    id,
                    &mut items,
                    &former,
                    Origin { parent: Some(container), ..origin },
                )?;
            }
            if matches!(cell.form, Form::Dict | Form::Sequence) {
                self.thaw_items(cell.kind, &mut items, &former, Origin { parent: Some(container), ..origin });
            }
            self.heap.recycle(former);
            let object = &mut self.heap.objects[container as usize];
            object.order = if cell.is_sorted { Order::Sorted } else { Order::Listed };
            (object.items, object.missing) = (items, cell.missing);
            Value::Local(container)
        };
        let loaded = &mut self.states.current.cells[id as usize];
        (loaded.thawed, loaded.is_current) = (thawed, true);
        Ok(thawed)
    }

    /// Returns the items of a cell's container. Only those of a table are thawed.
    fn list_cell(&mut self, id: u32, origin: Origin) -> Step<Vec<Value>> {
        let (program, cell) = (self.program, &self.program.cells[id as usize]);
        let mut items = self.heap.take_vec();
        let LoadedCell { present, listed, .. } = &mut self.states.current.cells[id as usize];
        listed.clone_from(present);
        listed.sort_by_key(|&slot| program.slots[slot as usize].rank);
        match cell.form {
            Form::Set => items.extend(listed.iter().map(|&slot| program.slots[slot as usize].member)),
            Form::Dict => {
                let mut entries = SmallVec::<(Value, Value, Value), 16>::new();
                for position in 0..listed.len() {
                    let slot = self.states.current.cells[id as usize].listed[position];
                    let entry = self.slot_value(slot)?;
                    let (key, entry) = (program.slots[slot as usize].member, self.items(entry));
                    entries.push((entry.get(1).copied().unwrap_or_default(), key, entry[0]));
                }
                if cell.has_positions {
                    entries.sort_by_key(|&(position, ..)| position);
                }
                entries.iter().for_each(|&(_, key, value)| items.extend([key, value]));
            }
            Form::Table => {
                for &(key, entry) in &cell.entries {
                    let path = extend_path(origin.path, Kind::Dict, &[key], 0);
                    items.extend([key, self.thaw_cell(entry, Origin { path, ..origin })?]);
                }
            }
            _ => {
                let stored = self.slot_value(cell.slot)?;
                program.store.list_chain(stored, &mut items);
            }
        }
        Ok(items)
    }

    /// Returns an empty object, which is `old` if that is on the heap, and its former items.
    pub fn reuse(&mut self, old: Value, kind: Kind, origin: Origin) -> (u32, Vec<Value>) {
        let object = Object { kind, origin: Some(origin), ..Object::default() };
        if let Value::Local(id) = old {
            return (id, std::mem::replace(&mut self.heap.objects[id as usize], object).items);
        }
        self.heap.add_object(object);
        self.states.thawed_count += 1;
        self.states.thawed_end = self.heap.objects.len();
        (self.states.thawed_end as u32 - 1, Vec::new())
    }

    /// Returns the object for a stored value. `old` has been in the same place, and is updated.
    pub fn thaw(&mut self, value: Value, old: Value, origin: Origin) -> Value {
        if self.is_own(value) {
            return value;
        }
        let is_same =
            |old: &Object| old.stored == value && old.origin.is_some_and(|old| old.path == origin.path);
        if self.object(old).is_some_and(is_same) {
            return old;
        }
        let (kind, mut items) = (self.kind(value), self.copy_items(value));
        let (id, former) = self.reuse(old, kind, origin);
        self.thaw_items(kind, &mut items, &former, Origin { parent: Some(id), ..origin });
        self.heap.recycle(former);
        let order = if kind == Kind::Set { self.sort_thawed(&mut items) } else { Order::Unknown };
        let object = &mut self.heap.objects[id as usize];
        (object.items, object.order, object.stored) = (items, order, value);
        Value::Local(id)
    }

    /// A set is sorted at once, since the runs that try the orders of its copy must begin with the same one.
    fn sort_thawed(&mut self, members: &mut [Value]) -> Order {
        let steps = std::mem::take(&mut self.run.steps); // which run thaws it depends on the thread
        let sorted = self.sort_members(members, 0);
        self.run.steps = steps;
        if sorted.is_ok() { Order::Sorted } else { Order::NeedsSorting }
    }

    /// `origin` has the path of their parent.
    #[inline]
    fn thaw_items(&mut self, kind: Kind, items: &mut [Value], former: &[Value], origin: Origin) {
        for position in 0..items.len() {
            if !self.is_own(items[position]) {
                let old = former.get(position).copied().unwrap_or_default();
                let path = extend_path(origin.path, kind, items, position);
                items[position] = self.thaw(items[position], old, Origin { path, ..origin });
            }
        }
    }

    /// Returns a stored value with new containers, which are no part of the state.
    pub fn copy_constant(&mut self, value: Value) -> Value {
        if self.is_own(value) {
            return value;
        }
        let mut items = self.copy_items(value);
        items.iter_mut().for_each(|item| *item = self.copy_constant(*item));
        self.heap.add(self.kind(value), items)
    }
}
