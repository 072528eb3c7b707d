//! Thaws and stores a *split* value, whose parts have slots of their own (notation/shapes.py).
//!
//! Its *shape* is a stored container of the same form, with the number of a slot in place of each part, as in
//! `[{"count": 4}, {"count": 5}]`. It is `None` for a value with objects. That of a resizable list is a
//! tuple: the slot of its length, and a list with a shape for each position up to its capacity.

use super::commit::Writes;
use super::heap::Origin;
use super::machine::{Machine, Step};
use super::program::{Cell, Form, Question};
use super::state::{HOLDS_OBJECTS, extend_path};
use super::value::{Kind, Value};

pub const CHANGES_SHAPE: &str = "it changes the shape of a value";

fn is_key(kind: Kind, position: usize) -> bool {
    kind == Kind::Dict && position.is_multiple_of(2)
}

impl Machine<'_> {
    /// Returns the shape of a cell that is one split value. The entries of a dict have one each.
    #[inline]
    pub fn find_shape(&self, cell: &Cell) -> Option<Value> {
        let is_split = !cell.part_slots.is_empty() && cell.form != Form::Dict;
        if is_split { self.program.slots[cell.slot as usize].shape } else { None }
    }

    /// Returns the slot of the length if the shape is resizable, and the container with its children.
    fn open_shape(&self, shape: Value) -> (Option<u32>, Value) {
        if matches!(shape, Value::Stored(_))
            && self.kind(shape) == Kind::Tuple
            && let [Value::Int(length_slot), positions] = *self.items(shape)
        {
            return (Some(length_slot as u32), positions);
        }
        (None, shape)
    }

    /// `old` is as for `thaw`.
    pub fn thaw_shape(&mut self, shape: Value, old: Value, origin: Origin) -> Step {
        if !matches!(shape, Value::Stored(_)) {
            return self.fall_back(HOLDS_OBJECTS);
        }
        let (length_slot, shape) = self.open_shape(shape);
        let (kind, mut items) = (self.kind(shape), self.copy_items(shape));
        if let Some(slot) = length_slot {
            let Value::Int(length) = self.slot_value(slot)? else { unreachable!("a length is an int") };
            items.truncate(length as usize);
        }
        let (id, former) = self.reuse(old, kind, origin);
        for position in (0..items.len()).filter(|&position| !is_key(kind, position)) {
            let part = if let Value::Int(slot) = items[position] {
                Some(self.slot_value(slot as u32)?)
            } else {
                None
            };
            if let Some(value) = part.filter(|&value| self.is_own(value)) {
                items[position] = value;
                continue;
            }
            let (old, path) = (
                former.get(position).copied().unwrap_or_default(),
                extend_path(origin.path, kind, &items, position),
            );
            let origin = Origin { parent: Some(id), path, ..origin };
            items[position] = match part {
                Some(value) => self.thaw(value, old, origin),
                None => self.thaw_shape(items[position], old, origin)?,
            };
        }
        self.heap.recycle(former);
        let object = &mut self.heap.objects[id as usize];
        (object.items, object.shape) = (items, shape);
        Ok(Value::Local(id))
    }

    /// Replaces the markers among the items of a dict variable.
    pub fn thaw_split_entries(
        &mut self,
        cell: u32,
        items: &mut [Value],
        former: &[Value],
        origin: Origin,
    ) -> Step<()> {
        for position in (1..items.len()).step_by(2) {
            let slot = self.states.current.cells[cell as usize].listed[position / 2];
            if let Some(shape) = self.program.slots[slot as usize].shape {
                let old = former.get(position).copied().unwrap_or_default();
                let path = extend_path(origin.path, Kind::Dict, items, position);
                items[position] = self.thaw_shape(shape, old, Origin { path, ..origin })?;
            }
        }
        Ok(())
    }

    pub fn store_shape(&mut self, shape: Value, object: Value, path: u64, writes: &mut Writes) -> Step<()> {
        let (length_slot, shape) = self.open_shape(shape);
        let (Value::Stored(shape_id), Value::Local(id)) = (shape, object) else {
            return self.fall_back("it stores a constant or an object in a nested value");
        };
        if self.heap.objects[id as usize].shape == shape && self.try_skip(id, path) {
            return Ok(());
        }
        let (kind, expected) = (self.kind(shape), self.program.store.items(shape_id));
        let length = self.items(object).len();
        let fits = if length_slot.is_some() { length <= expected.len() } else { length == expected.len() };
        if self.kind(object) != kind || !fits {
            return self.fall_back(CHANGES_SHAPE);
        }
        self.expect_plain(object)?;
        self.hold(object, path);
        if let Some(slot) = length_slot {
            self.write(slot, Value::Int(length as _), writes);
            for &unused in &expected[length..] {
                self.store_padding(unused, writes)?;
            }
        }
        for (position, &child) in expected[..length].iter().enumerate() {
            let item = self.items(object)[position];
            if is_key(kind, position) {
                if item != child && !self.is_same(child, item)? {
                    return self.fall_back(CHANGES_SHAPE);
                }
                continue;
            }
            let path = extend_path(path, kind, expected, position);
            if let Value::Int(slot) = child {
                let value = self.freeze(item, Some(path), 1)?;
                self.write(slot as u32, value, writes);
            } else {
                self.store_shape(child, item, path, writes)?;
            }
        }
        Ok(())
    }

    /// Gives the value code 0 to a part, or to all parts of a shape, beyond the length of a resizable list.
    fn store_padding(&mut self, child: Value, writes: &mut Writes) -> Step<()> {
        if let Value::Int(slot) = child {
            match self.program.slots[slot as usize].values.first() {
                Some(&Value::UNSET) => return self.fall_back(HOLDS_OBJECTS),
                Some(&padding) => self.write(slot as u32, padding, writes),
                None => return self.ask(None, Question::SlotValues(slot as u32)),
            }
            return Ok(());
        }
        let kind = self.kind(child);
        for position in (0..self.items(child).len()).filter(|&position| !is_key(kind, position)) {
            self.store_padding(self.items(child)[position], writes)?;
        }
        Ok(())
    }
}
