//! Turns the objects that a step leaves in its variables into writes of slots.

use std::mem::take;

use dscheck_model::rules::Outcome;
use dscheck_util::hashing::FastMap;
use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyTuple};
use smallvec::SmallVec;

use super::objects::Thawed;
use super::slots::{Part, Parts, Slot, Written};
use super::state::{Cell, DirectState, Form, needs_tracking};
use crate::values::classes::{Class, Kind, hooks, strip_common};
use crate::values::encoder::Observer;
use crate::values::heap::{Change, Holders, Snapshot};
use crate::values::sharing::{Sharing, Site, Step};

type Writes = Vec<(u32, u32)>;

/// What a commit needs, kept from one to the next.
#[derive(Default)]
pub struct Buffers {
    holders: Holders,
    /// The cell and the index of each `ThawedPart` of a changed variable, by the address of its object.
    thawed_parts: FastMap<usize, (u32, usize)>,
}

struct Commit<'a, 'py> {
    py: Python<'py>,
    cells: &'a [Cell],
    thawed: &'a [Thawed],
    numbers: &'a [u32],
    slots: &'a mut [Slot],
    parts: &'a mut Parts,
    merges_items: bool,
    sharing: &'a mut Sharing,
    buffers: &'a mut Buffers,
    /// False for a refinement mapping, which assigns by value.
    notes_sharing: bool,
    writes: Writes,
    /// The cell, and the element or key, of each member without a slot. If there is any, `writes` is void.
    new_members: Vec<(u32, Bound<'py, PyAny>)>,
}

impl<'py> Commit<'_, 'py> {
    fn store_variables(&mut self, used: &[u32]) -> PyResult<()> {
        self.buffers.holders.clear();
        self.buffers.thawed_parts.clear();
        for &number in used.iter().filter(|&&number| self.thawed[number as usize].is_read) {
            let variable = &self.thawed[number as usize];
            let is_changed = variable.is_assigned || variable.change != Change::None;
            for cell in self.cells[number as usize].entries.iter().map(|(_, entry)| *entry).chain([number]) {
                let thawed = &self.thawed[cell as usize];
                for snapshot in &thawed.snapshots.all {
                    self.buffers.holders.note_origin(&snapshot.object, snapshot.site);
                }
                for (index, part) in thawed.parts.iter().enumerate().filter(|_| is_changed) {
                    self.buffers.thawed_parts.insert(part.object.as_ptr() as usize, (cell, index));
                }
            }
        }
        for &number in used {
            let current =
                self.thawed[number as usize].current.as_ref().expect("a used variable has an object");
            self.store(number, current.bind(self.py), self.thawed[number as usize].is_read)?;
        }
        Ok(())
    }

    fn hold(&mut self, object: &Bound<PyAny>, site: Site) {
        if self.notes_sharing {
            self.buffers.holders.note_held(object, site, self.sharing);
        }
    }

    /// Notes that these containers are where they were.
    fn hold_in_place(&mut self, snapshots: &[Snapshot]) {
        for snapshot in snapshots {
            snapshot.site.inspect(|&site| self.hold(snapshot.object.bind(self.py), site));
        }
    }

    /// Stores the final object of a cell. `is_read` says whether the run has thawed the cell.
    fn store(&mut self, number: u32, object: &Bound<'py, PyAny>, is_read: bool) -> PyResult<()> {
        let (cells, all_thawed) = (self.cells, self.thawed);
        let (cell, thawed) = (&cells[number as usize], &all_thawed[number as usize]);
        if is_read
            && thawed.change == Change::None
            && thawed.object.as_ref().is_some_and(|own| own.is(object))
        {
            for (_, entry) in &cell.entries {
                self.hold_in_place(&all_thawed[*entry as usize].snapshots.all);
            }
            self.hold_in_place(&thawed.snapshots.all);
            return Ok(());
        }
        let Some((expected, header)) = &cell.empty else { return self.store_value(cell, object) };
        let (mut identity, mut object, mut class) = (object.clone(), object.clone(), Class::of(object)?);
        if class.kind == Kind::Proxy {
            (identity, object) = hooks()?.resolve_proxy.bind(self.py).call1((object,))?.extract()?;
            class = Class::of(&object)?;
        }
        let mut children = Vec::with_capacity(64);
        class.list_children(&object, &mut children)?;
        let is_expected =
            class.built.is(&expected.built) && header.iter().zip(&children).all(|(a, b)| a.is(b));
        if is_expected {
            self.hold(&identity, cell.site);
        } else if !(cell.form == Form::Set && class.kind == Kind::FrozenSet) {
            return needs_tracking();
        }
        let children = &children[header.len()..];
        match cell.form {
            Form::Table => self.store_table(cell, &object, children, is_read),
            Form::Set if is_read && thawed.object.as_ref().is_some_and(|own| own.is(&object)) => {
                // Most members are where they were. The set has the only snapshot, as they are immutable.
                let (before, now) = strip_common(thawed.snapshots.list_children(0), children);
                let before = before.iter().map(|member| self.find_slot(cell, member.bind(self.py)));
                let before = before.collect::<PyResult<Vec<_>>>()?.into_iter().flatten();
                self.store_members(number, now, before)
            }
            Form::Set | Form::Dict => self.store_members(number, children, cell.present.iter().copied()),
            _ => {
                let number_item = |item| self.number_part(item, cell, Some(Step::Any));
                let items = children.iter().map(number_item).collect::<PyResult<Vec<_>>>()?;
                self.write(cell.slots[0], Written::Tuple(&items, (!self.merges_items).then_some(children)))
            }
        }
    }

    fn store_value(&mut self, cell: &Cell, object: &Bound<'py, PyAny>) -> PyResult<()> {
        if let Ok(tuple) = object.cast_exact::<PyTuple>() {
            let objects: Vec<_> = tuple.iter().collect();
            let items = objects.iter().map(|item| self.parts.number_immutable(item));
            if let Some(items) = items.collect::<PyResult<Option<Vec<_>>>>()? {
                return self
                    .write(cell.slots[0], Written::Tuple(&items, (!self.merges_items).then_some(&objects)));
            }
        }
        let part = self.number_part(object, cell, None)?;
        self.write(cell.slots[0], Written::Whole(part))
    }

    fn store_table(
        &mut self,
        cell: &Cell,
        table: &Bound<'py, PyAny>,
        children: &[Bound<'py, PyAny>],
        is_read: bool,
    ) -> PyResult<()> {
        let pairs = children.as_chunks::<2>().0.iter();
        let has_same_keys = pairs.len() == cell.entries.len()
            && pairs
                .clone()
                .zip(&cell.entries)
                .all(|(pair, (key, _))| pair[0].is(key) || pair[0].eq(key).unwrap_or(false));
        let values: Vec<Bound<PyAny>> = if has_same_keys {
            pairs.map(|pair| pair[1].clone()).collect()
        } else {
            cell.handle.bind(self.py).call_method1(intern!(self.py, "list_entries"), (table,))?.extract()?
        };
        values
            .iter()
            .zip(&cell.entries)
            .try_for_each(|(value, (_, entry))| self.store(*entry, value, is_read))
    }

    /// Returns the slot of a member of a set or dict, if it has one.
    fn find_slot(&mut self, cell: &Cell, member: &Bound<PyAny>) -> PyResult<Option<u32>> {
        let Some(part) = self.parts.number_immutable(member)? else { return needs_tracking() };
        Ok(cell.slot_of.get(&part).copied())
    }

    /// Stores members of a set, or the keys and values of a dict, which replace those in the slots `before`.
    fn store_members(
        &mut self,
        number: u32,
        children: &[Bound<'py, PyAny>],
        before: impl Iterator<Item = u32>,
    ) -> PyResult<()> {
        let cell = &self.cells[number as usize];
        let (stride, mut present) = (if cell.form == Form::Set { 1 } else { 2 }, SmallVec::<u32, 32>::new());
        for (position, member) in children.chunks_exact(stride).enumerate() {
            let Some(slot) = self.find_slot(cell, &member[0])? else {
                self.new_members.push((number, member[0].clone()));
                continue;
            };
            present.push(slot);
            if let [key, value] = member {
                let mut entry = SmallVec::<Part, 2>::new();
                entry.push(self.number_part(value, cell, Some(Step::Key(key)))?);
                if cell.has_positions {
                    entry.extend(self.parts.number_immutable(position.into_pyobject(self.py)?.as_any())?);
                }
                self.write(slot, Written::Tuple(&entry, None))?;
            } else if self.numbers[slot as usize] == 0 {
                let part = self.parts.number_stored(PyBool::new(self.py, true).as_any())?;
                self.write(slot, Written::Whole(part))?;
            }
        }
        present.sort_unstable();
        for removed in before.filter(|slot| present.binary_search(slot).is_err()) {
            if self.slots[removed as usize].split.is_some() {
                return needs_tracking();
            }
            self.writes.push((removed, 0));
        }
        Ok(())
    }

    /// Freezes an object that is a cell's value, or one `step` below it.
    fn number_part(&mut self, object: &Bound<'py, PyAny>, cell: &Cell, step: Option<Step>) -> PyResult<Part> {
        if let Some(part) = self.parts.find_by_address(object) {
            return Ok(part);
        }
        let site = step.map_or(Ok(cell.site), |step| self.sharing.child(cell.site, step))?;
        if let Some(&(origin, index)) = self.buffers.thawed_parts.get(&(object.as_ptr() as usize)) {
            let thawed = &self.thawed[origin as usize];
            let part = &thawed.parts[index];
            let snapshots = &thawed.snapshots.all[part.snapshots.clone()];
            if part.site == site && !snapshots.iter().any(|snapshot| snapshot.is_changed) {
                self.hold_in_place(snapshots);
                return self.parts.number_stored(part.packed.bind(self.py));
            }
        }
        let mut observer = Observer { sharing: self.sharing, holders: &mut self.buffers.holders };
        self.parts.number(object, self.notes_sharing.then_some((&mut observer, site)), cell.keeps_order)
    }

    fn write(&mut self, slot: u32, written: Written<'_, 'py>) -> PyResult<()> {
        let number = self.slots[slot as usize].number(self.py, self.parts, written)?;
        if let Some(split) = &self.slots[slot as usize].split {
            let writes = split.bind(self.py).call_method1(intern!(self.py, "list_writes"), (number,))?;
            self.writes.extend(writes.extract::<Writes>()?);
        } else if number != self.numbers[slot as usize] {
            self.writes.push((slot, number));
        }
        Ok(())
    }
}

impl DirectState {
    /// Ends the run of a step: returns its (slot, number) writes, and undoes them.
    pub fn commit(this: &Bound<Self>, notes_sharing: bool) -> PyResult<Writes> {
        let (py, mut writes) = (this.py(), Vec::new());
        let mut is_pending = this.try_borrow_mut()?.compare(py)? != Change::None;
        this.try_borrow_mut()?.buffers.holders.begin_run();
        while is_pending {
            let new_members;
            (writes, new_members) = this.try_borrow_mut()?.store_variables(py, notes_sharing)?;
            is_pending = !new_members.is_empty();
            if let Some((first, _)) = new_members.first() {
                // Python adds their slots, or raises.
                let members = new_members.iter().map(|(cell, member)| (*cell, member));
                let handle = this.try_borrow()?.cells[*first as usize].handle.clone_ref(py);
                handle.call_method1(py, intern!(py, "allocate"), (members.collect::<Vec<_>>(),))?;
            }
        }
        this.try_borrow_mut()?.undo(py)?;
        Ok(writes)
    }

    #[allow(clippy::type_complexity)] // two fields of `Commit`
    fn store_variables<'py>(
        &mut self,
        py: Python<'py>,
        notes_sharing: bool,
    ) -> PyResult<(Writes, Vec<(u32, Bound<'py, PyAny>)>)> {
        let mut commit = Commit {
            py,
            cells: &self.cells,
            thawed: &self.objects.thawed,
            numbers: &self.numbers,
            slots: &mut self.slots,
            parts: &mut self.parts,
            merges_items: self.merges_items,
            sharing: &mut *self.sharing.try_borrow_mut(py)?,
            buffers: &mut self.buffers,
            notes_sharing,
            writes: Vec::new(),
            new_members: Vec::new(),
        };
        let stored = commit.store_variables(&self.objects.used);
        commit.buffers.holders.clear();
        stored.map(|()| (take(&mut commit.writes), take(&mut commit.new_members)))
    }

    /// Returns the number of an outcome. One that writes a single slot is cached, which avoids the lock.
    pub fn intern_outcome(&mut self, mut outcome: Outcome) -> u32 {
        outcome.writes.sort_unstable(); // equal outcomes must get one number, whatever the order of the writes
        let intern = |outcome| self.rules.write().expect("rules are not poisoned").intern_outcome(outcome);
        let (&[(slot, number)], []) = (outcome.writes.as_slice(), outcome.blind_updates.as_slice()) else {
            return intern(outcome);
        };
        let outcomes = &mut self.slots[slot as usize].outcomes;
        if outcomes.len() <= number as usize {
            outcomes.resize(number as usize + 1, None);
        }
        *outcomes[number as usize].get_or_insert_with(|| intern(outcome))
    }
}
