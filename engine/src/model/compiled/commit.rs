//! Turns the objects that a run leaves in its variables into writes, and notes its facts about containers.

use smallvec::SmallVec;

use super::machine::{Machine, Step};
use super::program::Form;
use super::state::{extend_path, root_path};
use super::value::{Kind, MAX_DEPTH, Summary, Value, build_chain};
use crate::util::hashing::hash;

/// The most items of a list variable. Its links are traversed recursively.
const MAX_STORED_ITEMS: usize = 4096;

/// A change of a slot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Write {
    pub slot: u32,
    /// A frozen value. It is unset if a member is removed.
    pub value: Value,
    /// The number that the slot has held.
    pub before: u32,
}

pub type Writes = SmallVec<[Write; 6]>;

/// What a fact says of a path.
#[derive(Clone, Copy)]
pub enum Fact {
    Changed,
    Moved,
    /// The container is also still where it was.
    Copied,
    /// The run has stored the container in two places.
    Shared,
    /// It has no path: a run has covered these statements, with this result.
    Covered,
}

impl Machine<'_> {
    pub fn note_fact(&mut self, fact: Fact, first: u64, second: u64) {
        let fact = hash(hash(first.wrapping_add(fact as u64)) ^ second);
        if !self.program.facts.contains(&fact) {
            self.run.facts.push(fact);
        }
    }

    /// Notes the thawed containers that differ from what they were.
    pub fn note_changes(&mut self) -> Step<()> {
        while let Some((id, before)) = self.run.changed.pop() {
            let (object, origin) = (Value::Local(id), self.heap.objects[id as usize].origin);
            let mut is_same = before.len() == self.items(object).len();
            for (position, &old) in before.iter().enumerate() {
                if is_same && self.kind(object) == Kind::Set {
                    is_same = self.find_member(object, old)?.is_some();
                } else if is_same {
                    let new = self.items(object)[position];
                    is_same = old == new || (self.is_immutable(new) && self.is_same(old, new)?);
                }
            }
            if let Some(origin) = origin.filter(|_| !is_same) {
                self.note_fact(Fact::Changed, origin.path, 0);
            }
            self.heap.recycle(before);
        }
        Ok(())
    }

    fn is_immutable(&self, value: Value) -> bool {
        // A tuple cannot contain itself without a container.
        self.object(value).is_none_or(|object| {
            !object.kind.is_container() && object.items.iter().all(|&item| !matches!(item, Value::Local(_)))
        })
    }

    pub fn commit(&mut self) -> Step<Writes> {
        let mut writes = Writes::new();
        for position in 0..self.states.touched.len() {
            let variable = self.states.touched[position];
            let object = match self.states.current.cells[variable as usize].assigned {
                Value::UNSET => self.read_variable(variable)?,
                assigned => assigned,
            };
            self.store(variable, object, root_path(variable), &mut writes)?;
        }
        writes.sort_unstable();
        Ok(writes)
    }

    fn store(&mut self, id: u32, object: Value, path: u64, writes: &mut Writes) -> Step<()> {
        let cell = &self.program.cells[id as usize];
        if cell.form == Form::Value {
            let value = self.freeze(object, Some(path), 0)?;
            self.write(cell.slot, value, writes);
            return Ok(());
        }
        self.check_class(id, object)?;
        if !self.is_own(object) {
            return self.fall_back("it stores a constant container");
        }
        self.hold(object, path);
        if cell.form == Form::Sequence {
            let items = self.freeze_items(object, Some(path), 1)?;
            if items.len() > MAX_STORED_ITEMS {
                return self.fall_back("a collection is very large");
            }
            let value = build_chain(&items, |kind, link| self.find_or_draft(kind, link));
            self.heap.recycle(items);
            self.write(cell.slot, value, writes);
            return Ok(());
        }
        if cell.form != Form::Table {
            return self.store_members(id, object, path, writes);
        }
        let mut has_same_keys = self.items(object).len() == 2 * cell.entries.len();
        for (position, &(key, entry)) in cell.entries.iter().enumerate() {
            has_same_keys = has_same_keys && self.is_same(key, self.items(object)[2 * position])?;
            if has_same_keys {
                let path = extend_path(path, Kind::Dict, &[key], 0);
                self.store(entry, self.items(object)[2 * position + 1], path, writes)?;
            }
        }
        if has_same_keys { Ok(()) } else { self.fall_back("it changes the keys of a table, or their order") }
    }

    fn store_members(&mut self, id: u32, object: Value, path: u64, writes: &mut Writes) -> Step<()> {
        let (cell, items) = (&self.program.cells[id as usize], self.freeze_items(object, Some(path), 1)?);
        let mut present = SmallVec::<[u32; 32]>::new();
        for (position, member) in items.chunks_exact(if cell.form == Form::Set { 1 } else { 2 }).enumerate() {
            let Some(&slot) = cell.members.get(&member[0]) else {
                return self.fall_back("it adds a member or key for the first time, which is harmless");
            };
            present.push(slot);
            if let [_, value] = *member {
                let mut entry = [value, Value::Int(position as i32)];
                let entry =
                    self.find_or_draft(Kind::Tuple, &mut entry[..1 + usize::from(cell.has_positions)]);
                self.write(slot, entry, writes);
            } else if self.states.current.numbers[slot as usize] == 0 {
                writes.push(Write { slot, value: Value::TRUE, before: 0 });
            }
        }
        self.heap.recycle(items);
        present.sort_unstable();
        let state = &self.states.current;
        for &slot in
            state.cells[id as usize].present.iter().filter(|slot| present.binary_search(slot).is_err())
        {
            writes.push(Write { slot, value: Value::UNSET, before: state.numbers[slot as usize] });
        }
        Ok(())
    }

    fn write(&self, slot: u32, value: Value, writes: &mut Writes) {
        let before = self.states.current.numbers[slot as usize];
        if self.program.slots[slot as usize].values.get(before as usize) != Some(&value) {
            writes.push(Write { slot, value, before });
        }
    }

    /// Notes that the next state has a container at this path.
    fn hold(&mut self, container: Value, path: u64) {
        let Value::Local(id) = container else { return };
        let object = &mut self.heap.objects[id as usize];
        let ((run, first), origin) =
            (std::mem::replace(&mut object.held, (self.run.number, path)), object.origin);
        if !object.kind.is_container() {
            return;
        }
        if run == self.run.number {
            self.note_fact(Fact::Shared, first, path);
        }
        match origin {
            Some(origin) if !self.states.touched.contains(&origin.variable) => {
                self.note_fact(Fact::Copied, origin.path, path)
            }
            Some(origin) if origin.path != path => self.note_fact(Fact::Moved, origin.path, path),
            _ => {}
        }
    }

    /// Returns the stored value or the draft for an object. With a path, the state is to hold it there.
    #[inline]
    pub fn freeze(&mut self, object: Value, path: Option<u64>, depth: u32) -> Step {
        match object {
            Value::Local(_) => self.freeze_local(object, path, depth),
            Value::Atom(_) | Value::Stored(_) if path.is_some() => match self.program.summary(object) {
                Summary { has_containers: true, .. } => self.fall_back("it stores a constant container"),
                Summary { is_storable: false, .. } => {
                    self.fall_back("it stores a value that is not compiled")
                }
                summary if u32::from(summary.depth) + depth >= MAX_DEPTH => {
                    self.descend(MAX_DEPTH).map(|_| object)
                }
                _ => Ok(object),
            },
            _ => Ok(object),
        }
    }

    fn freeze_local(&mut self, object: Value, path: Option<u64>, depth: u32) -> Step {
        let (kind, depth) = (self.kind(object), self.descend(depth)?);
        if !kind.is_data() {
            return self.fall_back("it stores or passes on a range, function, view or iterator");
        }
        self.expect_plain(object)?;
        if let Some(path) = path {
            self.hold(object, path);
        }
        let mut items = self.freeze_items(object, path, depth)?;
        let value = self.find_or_draft(kind, &mut items);
        self.heap.recycle(items);
        Ok(value)
    }

    fn freeze_items(&mut self, object: Value, path: Option<u64>, depth: u32) -> Step<Vec<Value>> {
        let (kind, mut items) = (self.kind(object), self.copy_items(object));
        self.count_step()?;
        for position in 0..items.len() {
            let is_local = matches!(items[position], Value::Local(_));
            let path =
                path.map(|path| if is_local { extend_path(path, kind, &items, position) } else { path });
            items[position] = self.freeze(items[position], path, depth)?;
        }
        Ok(items)
    }

    pub fn find_or_draft(&mut self, kind: Kind, items: &mut [Value]) -> Value {
        if kind.is_set() {
            items.sort_unstable();
        }
        let has_drafts = items.iter().any(|item| matches!(item, Value::Draft(_)));
        match if has_drafts { None } else { self.program.store.find(kind, items).ok() } {
            Some(id) => Value::Stored(id),
            None => Value::Draft(self.drafts.intern(kind, items, Summary::default())),
        }
    }
}
