//! Thaws and stores a *split* value, whose parts have slots of their own (notation/shapes.py).
//!
//! Its *shape* is a stored container of the same form, with the number of a slot in place of each part, as in
//! `[{"count": 4}, {"count": 5}]`. It is `None` for a value with objects.

use super::commit::Writes;
use super::heap::Origin;
use super::machine::{Machine, Step};
use super::program::{Cell, Form};
use super::state::{HOLDS_OBJECTS, extend_path};
use super::value::{Kind, Value};

pub const CHANGES_SHAPE: &str = "it changes the shape of a value";

fn is_key(kind: Kind, position: usize) -> bool {
    kind == Kind::Dict && position % 2 == 0
}

impl Machine<'_> {
    /// Returns the shape of a cell that is one split value. The entries of a dict have one each.
    #[inline]
    pub fn find_shape(&self, cell: &Cell) -> Option<Value> {
        let is_split = !cell.part_slots.is_empty() && cell.form != Form::Dict;
        if is_split { self.program.slots[cell.slot as usize].shape } else { None }
    }

    /// `old` is as for `thaw`.
    pub fn thaw_shape(&mut self, shape: Value, old: Value, origin: Origin) -> Step {
        if !matches!(shape, Value::Stored(_)) {
            return self.fall_back(HOLDS_OBJECTS);
        }
        let (kind, mut items) = (self.kind(shape), self.copy_items(shape));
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
        let (Value::Stored(shape_id), Value::Local(id)) = (shape, object) else {
            return self.fall_back("it stores a constant or an object in a nested value");
        };
        if self.heap.objects[id as usize].shape == shape && self.try_skip(id, path) {
            return Ok(());
        }
        let (kind, expected) = (self.kind(shape), self.program.store.items(shape_id));
        if self.kind(object) != kind || self.items(object).len() != expected.len() {
            return self.fall_back(CHANGES_SHAPE);
        }
        self.expect_plain(object)?;
        self.hold(object, path);
        for (position, &child) in expected.iter().enumerate() {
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
}
