//! Turns the objects that a run leaves in its variables into writes, and notes its facts about containers.
//!
//! A clean object that is still in its place is *skipped*: its stored value is known. If one of its parts is
//! also stored elsewhere, the commit is repeated without skipping, to note that.

use dscheck_util::hashing::hash;
use smallvec::SmallVec;

use super::machine::{Machine, Step};
use super::program::Form;
use super::shapes::CHANGES_SHAPE;
use super::state::{extend_path, root_path};
use super::value::{Kind, MAX_DEPTH, Summary, Value, build_chain};

/// The most items of a list variable. Its links are traversed recursively.
const MAX_STORED_ITEMS: usize = 4096;

pub const NEW_MEMBER: &str = "it adds a member or key for the first time, which is harmless";

/// A change of a slot.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Write {
    pub slot: u32,
    /// A frozen value. It is unset if a member is removed.
    pub value: Value,
    /// The number that the slot has held.
    pub before: u32,
}

pub type Writes = SmallVec<Write, 6>;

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
    /// Returns whether it is new.
    pub fn note_fact(&mut self, fact: Fact, first: u64, second: u64) -> bool {
        let fact = hash(hash(first.wrapping_add(fact as u64)) ^ second);
        let is_new = !self.program.facts.contains_key(&fact);
        self.run.facts.extend(is_new.then_some(fact));
        is_new
    }

    /// Notes the thawed containers that differ from what they were.
    pub fn note_changes(&mut self) -> Step<()> {
        for change in 0..self.run.changed.len() {
            let (id, count) = (self.run.changed[change].0, self.run.changed[change].1.len());
            let (object, origin) = (Value::Local(id), self.heap.objects[id as usize].origin);
            let (mut is_same, mut position) = (count == self.items(object).len(), 0);
            while is_same && position < count {
                let (old, new) = (self.run.changed[change].1[position], self.items(object)[position]);
                is_same = match self.kind(object) {
                    _ if old == new => true,
                    Kind::Set => self.find_member(object, old)?.is_some(),
                    _ => self.is_immutable(new) && self.is_same(old, new)?,
                };
                position += 1;
            }
            if let Some(origin) = origin.filter(|_| !is_same) {
                self.note_fact(Fact::Changed, origin.path, 0);
            }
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
        let writes = self.store_variables(true)?;
        if !self.run.held.iter().any(|&id| self.is_part_of_skipped(id)) {
            return Ok(writes);
        }
        self.run.number += 1; // so that no object counts as held
        self.store_variables(false)
    }

    fn is_part_of_skipped(&self, id: u32) -> bool {
        let find_parent = |id: &u32| self.heap.objects[*id as usize].origin?.parent;
        let mut ancestors = std::iter::successors(find_parent(&id), find_parent);
        ancestors.any(|id| self.heap.objects[id as usize].skipped_in == self.run.number)
    }

    /// Skips a thawed object if that is possible, given that the next state has it at this path.
    #[inline]
    pub fn try_skip(&mut self, id: u32, path: u64) -> bool {
        let (object, run) = (&mut self.heap.objects[id as usize], &mut *self.run);
        let is_unchanged = object.dirty_in != run.number && object.origin.is_some_and(|old| old.path == path);
        if !(run.skips_clean && is_unchanged && object.held.0 != run.number) {
            return false;
        }
        (object.skipped_in, object.held) = (run.number, (run.number, path));
        run.held.push(id);
        true
    }

    fn store_variables(&mut self, skips_clean: bool) -> Step<Writes> {
        let mut writes = Writes::new();
        self.run.skips_clean = skips_clean;
        self.run.held.clear();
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
        let (cell, loaded) = (&self.program.cells[id as usize], &self.states.current.cells[id as usize]);
        let is_thawed = loaded.is_current && loaded.thawed == object;
        if is_thawed && if let Value::Local(id) = object { self.try_skip(id, path) } else { true } {
            return Ok(());
        }
        if let Some(shape) = self.find_shape(cell) {
            return self.store_shape(shape, object, path, writes);
        }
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
        match cell.form {
            Form::Set => self.store_members(id, object, path, writes),
            Form::Dict => self.store_entries(id, object, path, writes),
            Form::Table => self.store_table(id, object, path, writes),
            _ => self.store_items(cell.slot, object, path, writes),
        }
    }

    fn store_items(&mut self, slot: u32, sequence: Value, path: u64, writes: &mut Writes) -> Step<()> {
        let items = self.freeze_items(sequence, Some(path), 1)?;
        if items.len() > MAX_STORED_ITEMS {
            return self.fall_back("a collection is very large");
        }
        let value = build_chain(&items, |kind, link| self.find_or_draft(kind, link));
        self.heap.recycle(items);
        self.write(slot, value, writes);
        Ok(())
    }

    fn store_table(&mut self, id: u32, object: Value, path: u64, writes: &mut Writes) -> Step<()> {
        let cell = &self.program.cells[id as usize];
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

    fn find_slot(&mut self, id: u32, member: Value) -> Step<u32> {
        match self.program.cells[id as usize].members.get(&member) {
            Some(&slot) => Ok(slot),
            None => self.fall_back(NEW_MEMBER),
        }
    }

    /// Clears those of the `former` slots of a set or dict that are not `present`.
    fn remove_others(&self, former: &[u32], present: &mut [u32], writes: &mut Writes) {
        present.sort_unstable();
        for &slot in former.iter().filter(|slot| present.binary_search(slot).is_err()) {
            let before = self.states.current.numbers[slot as usize];
            writes.push(Write { slot, value: Value::UNSET, before });
        }
    }

    fn store_members(&mut self, id: u32, set: Value, path: u64, writes: &mut Writes) -> Step<()> {
        // A set that has grown begins with its former members.
        let is_former =
            |&(&slot, &member): &(&u32, &Value)| self.program.slots[slot as usize].member == member;
        let unchanged = self.list_former(id).iter().zip(self.items(set)).take_while(is_former).count();
        let mut present = SmallVec::<u32, 16>::new();
        for position in unchanged..self.items(set).len() {
            let member = self.freeze(self.items(set)[position], Some(path), 1)?;
            let slot = self.find_slot(id, member)?;
            present.push(slot);
            if self.states.current.numbers[slot as usize] == 0 {
                writes.push(Write { slot, value: Value::TRUE, before: 0 });
            }
        }
        self.remove_others(&self.list_former(id)[unchanged..], &mut present, writes);
        Ok(())
    }

    /// Returns the slots of the members of a set before the run; in the order of its object, if it has one.
    fn list_former(&self, id: u32) -> &[u32] {
        let loaded = &self.states.current.cells[id as usize];
        if loaded.is_current { &loaded.listed } else { &loaded.present }
    }

    fn store_entries(&mut self, id: u32, dict: Value, path: u64, writes: &mut Writes) -> Step<()> {
        let (program, items) = (self.program, self.copy_items(dict));
        let mut present = SmallVec::<u32, 64>::new();
        for (position, pair) in items.as_chunks::<2>().0.iter().enumerate() {
            if let Some(slot) = self.find_unchanged_entry(id, position, pair) {
                present.push(slot);
                continue;
            }
            let path = extend_path(path, Kind::Dict, pair, 0);
            let key = self.freeze(pair[0], Some(path), 1)?;
            let slot = self.find_slot(id, key)?;
            present.push(slot);
            if let Some(shape) = program.slots[slot as usize].shape {
                self.store_shape(shape, pair[1], path, writes)?;
                continue;
            }
            let mut entry = [self.freeze(pair[1], Some(path), 1)?, Value::Int(position as i32)];
            let entry = &mut entry[..1 + usize::from(program.cells[id as usize].has_positions)];
            let before = self.states.current.numbers[slot as usize] as usize;
            if program.slots[slot as usize].values.get(before).is_none_or(|&old| self.items(old) != entry) {
                let entry = self.find_or_draft(Kind::Tuple, entry);
                self.write(slot, entry, writes);
            }
        }
        self.heap.recycle(items);
        self.remove_others(&self.states.current.cells[id as usize].present, &mut present, writes);
        if writes.iter().any(|write| program.slots[write.slot as usize].shape.is_some()) {
            return self.fall_back(CHANGES_SHAPE);
        }
        Ok(())
    }

    /// Returns the slot of a dict's entry, if it has had this position and this count, as most in a bag have.
    fn find_unchanged_entry(&self, id: u32, position: usize, pair: &[Value]) -> Option<u32> {
        let &[key, count @ Value::Int(_)] = pair else { return None };
        let number = *self.list_former(id).get(position)?;
        let slot = &self.program.slots[number as usize];
        let entry = *slot.values.get(self.states.current.numbers[number as usize] as usize)?;
        (slot.member == key && self.items(entry) == [count]).then_some(number)
    }

    pub fn write(&self, slot: u32, value: Value, writes: &mut Writes) {
        let before = self.states.current.numbers[slot as usize];
        if self.program.slots[slot as usize].values.get(before as usize) != Some(&value) {
            writes.push(Write { slot, value, before });
        }
    }

    /// Notes that the next state has a container at this path.
    pub fn hold(&mut self, container: Value, path: u64) {
        let Value::Local(id) = container else { return };
        let object = &mut self.heap.objects[id as usize];
        let ((run, first), origin) =
            (std::mem::replace(&mut object.held, (self.run.number, path)), object.origin);
        self.run.held.extend(origin.map(|_| id));
        if !object.kind.is_container() {
            return;
        }
        if run == self.run.number {
            self.note_fact(Fact::Shared, first, path);
        }
        match origin {
            Some(origin) if !self.states.touched.contains(&origin.variable) => {
                self.note_fact(Fact::Copied, origin.path, path);
            }
            Some(origin) if origin.path != path => {
                self.note_fact(Fact::Moved, origin.path, path);
            }
            _ => {}
        }
    }

    /// Returns the stored value or the draft for an object. With a path, the state is to hold it there.
    #[inline]
    pub fn freeze(&mut self, object: Value, path: Option<u64>, depth: u32) -> Step {
        match object {
            Value::Local(id) => {
                let stored = self.heap.objects[id as usize].stored;
                if stored != Value::UNSET && path.is_some_and(|path| self.try_skip(id, path)) {
                    return Ok(stored);
                }
                self.freeze_local(object, path, depth)
            }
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
            let path = match items[position] {
                Value::Special(_) | Value::Int(_) | Value::Text(_) => continue,
                Value::Local(_) => path.map(|path| extend_path(path, kind, &items, position)),
                _ => path,
            };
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
