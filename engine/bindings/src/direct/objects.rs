//! Thaws the cells of a `DirectState` into objects, and undoes what a run has done to them.
//!
//! A thawed cell is kept for later runs and states, for as long as its version stays the same.

use std::mem::take;
use std::ops::Range;

use pyo3::intern;
use pyo3::prelude::*;
use pyo3::types::{PySet, PyTuple};

use super::state::{Cell, DirectState, Form};
use crate::values::classes::Kind;
use crate::values::heap::{Change, Snapshots};
use crate::values::packed::{Packed, Recorder};
use crate::values::sharing::{Sharing, Site, Step};

/// How many parts of a cell's previous object are searched for one that can be used again.
const MAX_SKIPPED_PARTS: usize = 16;

/// An item, entry or value that was thawed from a `Packed`.
pub struct ThawedPart {
    pub object: Py<PyAny>,
    pub packed: Py<PyAny>,
    pub site: Site,
    /// Its containers, among the snapshots of its cell.
    pub snapshots: Range<usize>,
}

#[derive(Default)]
pub struct Thawed {
    pub version: Option<u32>,
    pub object: Option<Py<PyAny>>,
    pub snapshots: Snapshots,
    pub parts: Vec<ThawedPart>,
    /// What the current run has done to it. For a table, this includes its entries.
    pub change: Change,
    /// The object that the variable holds in the current run, if that has used it.
    pub current: Option<Py<PyAny>>,
    pub is_read: bool,
    pub is_assigned: bool,
}

#[derive(Default)]
pub struct Objects {
    /// By cell.
    pub thawed: Vec<Thawed>,
    /// The cells of the variables that the run has read or assigned.
    pub used: Vec<u32>,
    /// The containers that it has assigned. Their changes are undone, since they may be globals.
    pub borrowed: Snapshots,
}

/// Returns whether an object is a built-in or a constant set.
fn is_unsorted_set(object: &Bound<PyAny>, cell: &Cell) -> bool {
    let is_sorted = cell.empty.as_ref().is_some_and(|(class, _)| object.get_type().is(&class.built));
    !is_sorted && object.is_instance_of::<PySet>()
}

impl DirectState {
    /// Returns the object that a variable holds.
    pub fn read<'py>(&mut self, py: Python<'py>, number: u32) -> PyResult<Bound<'py, PyAny>> {
        self.note_read(number);
        let (cell, thawed) = (&self.cells[number as usize], &mut self.objects.thawed[number as usize]);
        if let Some(current) = &mut thawed.current {
            // An assigned set must iterate in canonical order too.
            if cell.form == Form::Set && thawed.is_assigned && is_unsorted_set(current.bind(py), cell) {
                *current = cell.handle.call_method1(py, intern!(py, "wrap_set"), (&*current,))?;
            }
            return Ok(current.bind(py).clone());
        }
        let object = self.thaw(py, number)?;
        let thawed = &mut self.objects.thawed[number as usize];
        (thawed.current, thawed.is_read) = (Some(object.clone().unbind()), true);
        self.objects.used.push(number);
        Ok(object)
    }

    pub fn value<'py>(&self, py: Python<'py>, slot: u32) -> PyResult<Bound<'py, PyAny>> {
        if let Some(split) = &self.slots[slot as usize].split {
            return split.bind(py).call_method0(intern!(py, "join"));
        }
        self.slots[slot as usize].values.bind(py).as_any().get_item(self.numbers[slot as usize])
    }

    fn thaw<'py>(&mut self, py: Python<'py>, number: u32) -> PyResult<Bound<'py, PyAny>> {
        let version = Some(self.version(number));
        let thawed = &mut self.objects.thawed[number as usize];
        if let Some(object) = thawed.object.as_ref().filter(|_| thawed.version == version) {
            return Ok(object.bind(py).clone());
        }
        let (mut former, mut thawed) = (take(thawed), take(&mut self.spare));
        former.parts.reverse(); // they are taken from the end
        let object = self.build(py, number, &mut former, &mut thawed)?;
        former.snapshots.clear();
        former.parts.clear();
        self.spare = Thawed { snapshots: former.snapshots, parts: former.parts, ..Thawed::default() };
        (thawed.version, thawed.object) = (version, Some(object.clone().unbind()));
        self.objects.thawed[number as usize] = thawed;
        Ok(object)
    }

    /// Creates the object of a cell. It may take parts from `former`, the previous one.
    fn build<'py>(
        &mut self,
        py: Python<'py>,
        number: u32,
        former: &mut Thawed,
        thawed: &mut Thawed,
    ) -> PyResult<Bound<'py, PyAny>> {
        let cell = &self.cells[number as usize];
        let Some((class, header)) = &cell.empty else {
            return self.thaw_part(self.value(py, cell.slots[0])?, cell.site, None, former, thawed);
        };
        let (class, site) = (*class, cell.site);
        let mut children = Vec::with_capacity(64);
        children.extend(header.iter().map(|child| child.bind(py).clone()));
        match cell.form {
            Form::Table => {
                for position in 0..cell.entries.len() {
                    let (key, entry) = &self.cells[number as usize].entries[position];
                    children.push(key.bind(py).clone());
                    children.push(self.thaw(py, *entry)?);
                }
            }
            Form::Set => children.extend(self.list_members(py, cell).into_iter().map(|(_, member)| member)),
            Form::Dict => {
                let mut entries = Vec::new();
                for (slot, key) in self.list_members(py, cell) {
                    let entry = self.value(py, slot)?;
                    let position: usize = if cell.has_positions { entry.get_item(1)?.extract()? } else { 0 };
                    entries.push((position, key, entry.get_item(0)?));
                }
                entries.sort_by_key(|(position, ..)| *position);
                for (_, key, value) in entries {
                    let value = self.thaw_part(value, site, Some(Step::Key(&key)), former, thawed)?;
                    children.extend([key, value]);
                }
            }
            _ => {
                let items = self.value(py, cell.slots[0])?.getattr(intern!(py, "items"))?;
                for item in items.cast::<PyTuple>()? {
                    children.push(self.thaw_part(item, site, Some(Step::Any), former, thawed)?);
                }
            }
        }
        let object = match former.object.take().map(|object| object.into_bound(py)) {
            Some(set) if class.kind == Kind::Set => class.refill(&set, &children).map(|()| set)?,
            _ => class.build(py, &children)?,
        };
        if class.kind == Kind::Set {
            let order = match &self.cells[number as usize].universe {
                Some(universe) => universe.bind(py).clone(),
                None => PyTuple::new(py, &children)?,
            };
            object.setattr(intern!(py, "_order"), order)?;
        }
        thawed.snapshots.add_built(&object, class, site, &children)?;
        Ok(object)
    }

    /// Returns the slots and the elements or keys of a set or dict, in canonical order.
    fn list_members<'py>(&self, py: Python<'py>, cell: &Cell) -> Vec<(u32, Bound<'py, PyAny>)> {
        let member = |slot: u32| Some((slot, self.slots[slot as usize].member.as_ref()?.bind(py).clone()));
        let mut members = Vec::with_capacity(cell.present.len());
        members.extend(cell.present.iter().copied().filter_map(member));
        members.sort_by_key(|(slot, _)| self.slots[*slot as usize].rank);
        members
    }

    /// Thaws a stored value, which is at `site` or one `step` below it.
    fn thaw_part<'py>(
        &self,
        value: Bound<'py, PyAny>,
        site: Site,
        step: Option<Step>,
        former: &mut Thawed,
        thawed: &mut Thawed,
    ) -> PyResult<Bound<'py, PyAny>> {
        let Ok(packed) = value.cast_exact::<Packed>() else { return Ok(value) };
        let sharing = &mut *self.sharing.try_borrow_mut(value.py())?;
        let (site, first) =
            (step.map_or(Ok(site), |step| sharing.child(site, step))?, thawed.snapshots.all.len());
        let is_same = |part: &ThawedPart| part.packed.is(&value) && part.site == site;
        let object = if let Some(index) = former.parts.iter().rev().take(MAX_SKIPPED_PARTS).position(is_same)
        {
            let part = former.parts.remove(former.parts.len() - 1 - index);
            thawed.snapshots.copy_from(value.py(), &former.snapshots, part.snapshots);
            part.object.into_bound(value.py())
        } else {
            let mut recorder =
                Recorder { sharing, snapshots: &mut thawed.snapshots, merge: None, targets: None };
            packed.get().thaw_at(value.py(), Some((&mut recorder, site)))?
        };
        let snapshots = first..thawed.snapshots.all.len();
        thawed.parts.push(ThawedPart {
            object: object.clone().unbind(),
            packed: value.unbind(),
            site,
            snapshots,
        });
        Ok(object)
    }

    /// Finds the containers that the run has changed. An assignment counts as any change.
    pub fn compare(&mut self, py: Python<'_>) -> PyResult<Change> {
        let (sharing, stack) = (&mut *self.sharing.try_borrow_mut(py)?, &mut Vec::new());
        let (mut total, thawed) = (Change::None, &mut self.objects.thawed);
        for number in self.objects.used.iter().map(|&number| number as usize) {
            if thawed[number].is_read {
                let mut change = thawed[number].snapshots.compare(py, sharing, stack)?;
                for (_, entry) in &self.cells[number].entries {
                    let entry = &mut thawed[*entry as usize];
                    entry.change = entry.snapshots.compare(py, sharing, stack)?;
                    change = change.max(entry.change);
                }
                thawed[number].change = change;
            }
            total = total.max(if thawed[number].is_assigned { Change::Any } else { thawed[number].change });
        }
        Ok(total)
    }

    /// Undoes the assignments of the run, and the changes that `compare` has found.
    pub fn undo(&mut self, py: Python<'_>) -> PyResult<()> {
        let (Objects { thawed, used, borrowed }, stack) = (&mut self.objects, &mut Vec::new());
        // A borrowed container may be part of a variable too. Restoring it then outdates the comparison.
        let is_outdated =
            !borrowed.all.is_empty() && borrowed.compare(py, &mut Sharing::default(), stack)? != Change::None;
        borrowed.restore(py, stack)?;
        borrowed.clear();
        for number in used.drain(..) {
            let variable = &mut thawed[number as usize];
            (variable.current, variable.is_read, variable.is_assigned) = (None, false, false);
            if variable.change == Change::None && !is_outdated {
                continue;
            }
            for cell in self.cells[number as usize].entries.iter().map(|(_, entry)| *entry).chain([number]) {
                let cell = &mut thawed[cell as usize];
                if take(&mut cell.change) == Change::None && !is_outdated {
                    continue;
                }
                if is_outdated {
                    cell.object = None;
                    cell.parts.clear();
                    thawed[number as usize].version = None;
                } else {
                    cell.snapshots.restore(py, stack)?;
                }
            }
        }
        Ok(())
    }
}
