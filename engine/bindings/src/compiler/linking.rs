//! Completes a program on demand: answers the questions of runs, and numbers what they write.
//!
//! A new value of a slot is stored only in the program. Python's list of the slot's values gets a
//! placeholder, and converts the value if something reads it; see `SlotValues` in slot.py.

use dscheck_model::compiled::code::{Builtin, Known};
use dscheck_model::compiled::program::{
    Callee, Cell, Entry, Form, Inbox, Member, MemberKey, Missing, Question, Reason, Received, Returns, Slot,
    Start,
};
use dscheck_model::compiled::value::{Kind, Store, Value};
use dscheck_model::compiled::worker::{Ending, Worker};
use dscheck_model::rules::{Leaf, Outcome};
use dscheck_model::search::DirectCall;
use dscheck_util::hashing::FastMap;
use dscheck_util::replicas::LoggedMap;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyList, PyString};
use pyo3::{PyTraverseError, PyVisit, intern};

use super::NotCompiled;
use super::conversion::{Converter, parse, parse_kind};
use crate::direct::state::DirectState;

/// With this many results of callouts, a run that needs another one is left to CPython.
const MAX_CALLOUTS: usize = 100_000;
const FIRST_VALUES: usize = 256;

struct PythonSlot {
    values: Py<PyList>,
    /// Whether that list has placeholders.
    is_shared: bool,
}

pub struct Link {
    pub converter: Converter,
    pub state: Py<DirectState>,
    slots: Vec<PythonSlot>,
    /// For a value with dicts: the one that stands for all orders of their keys.
    representatives: FastMap<Value, Value>,
}

impl Link {
    pub fn new(linker: &Bound<PyAny>, state: Py<DirectState>) -> PyResult<Link> {
        let (py, mut converter) = (linker.py(), Converter::new(linker.clone().unbind()));
        for (_, name) in Known::ALL {
            let atom = converter.import_atom(&linker.call_method1("find_known", (name,))?)?;
            converter.program.known.push(atom);
        }
        for (number, cell) in state.try_borrow(py)?.cells.iter().enumerate() {
            let entries =
                cell.entries.iter().map(|(key, entry)| Ok((converter.import(key.bind(py))?, *entry)));
            let entries = entries.collect::<PyResult<_>>()?;
            let (kind, is_sorted, default): (Option<String>, bool, Bound<PyAny>) =
                linker.call_method1("describe_cell", (&cell.handle,))?.extract()?;
            let missing = match converter.import(&default)? {
                Value::Atom(factory) => Missing::Inserts(factory),
                Value::NONE => Missing::Raises,
                _ => Missing::Zero,
            };
            converter.program.cells.push(Cell {
                form: cell.form,
                kind: kind.map_or(Ok(Kind::Scalar), |name| parse_kind(&name))?,
                slot: cell.slots.first().copied().unwrap_or(0),
                part_slots: cell.part_slots.clone(),
                members: LoggedMap::default(),
                entries,
                variable: cell.table.unwrap_or(number as u32),
                has_positions: cell.has_positions,
                keeps_order: cell.keeps_order,
                is_sorted,
                missing,
            });
        }
        let program = &mut *converter.program;
        let cell_count: u32;
        (cell_count, program.removes_delivered) = linker.call_method0("describe_network")?.extract()?;
        for variable in program.cells.len() as u32..cell_count {
            program.cells.push(Cell { form: Form::Dict, variable, ..Cell::default() });
        }
        Ok(Link { converter, state, slots: Vec::new(), representatives: FastMap::default() })
    }

    /// Adds the slots that Python has allocated since the last call.
    pub fn add_slots(&mut self, py: Python<'_>) -> PyResult<()> {
        let state = self.state.try_borrow(py)?;
        if state.slots.len() == self.slots.len() {
            return Ok(());
        }
        let has_new_member = state.slots[self.slots.len()..].iter().any(|slot| slot.member.is_some());
        for slot in &state.slots[self.slots.len()..] {
            let member =
                slot.member.as_ref().map(|member| self.converter.import(member.bind(py))).transpose()?;
            let network_cell: Option<u32> = self
                .converter
                .linker
                .call_method1(py, "find_network_cell", (self.slots.len(),))?
                .extract(py)?;
            let shape = slot.split.as_ref().map(|_| {
                let shape = self.converter.linker.call_method1(py, "describe_shape", (self.slots.len(),))?;
                self.converter.import(shape.bind(py))
            });
            let (shape, is_part) = (shape.transpose()?, slot.is_part);
            let program = &mut self.converter.program;
            let cell = slot.cell.or(network_cell);
            if let Some((cell, member)) = slot.cell.zip(member) {
                program.cells[cell as usize].members.insert(member, self.slots.len() as u32);
            }
            program.slots.push(Slot {
                cell,
                shape,
                is_part,
                member: member.unwrap_or_default(),
                ..Slot::default()
            });
            self.slots.push(PythonSlot { values: slot.values.clone_ref(py), is_shared: false });
        }
        if has_new_member {
            let slots = &mut self.converter.program.slots;
            for (number, slot) in state.slots.iter().enumerate() {
                if slots[number].rank != slot.rank {
                    slots[number].rank = slot.rank;
                }
            }
        }
        Ok(())
    }

    /// Turns Python's `NotCompiled` into a reason.
    fn catch<T>(&mut self, py: Python<'_>, result: PyResult<T>) -> PyResult<Result<T, Reason>> {
        match result {
            Err(error) if error.is_instance_of::<NotCompiled>(py) => {
                let text = error.value(py).str()?;
                Ok(Err(Reason::Text(self.converter.program.intern_text(&text.to_string_lossy()))))
            }
            other => other.map(Ok),
        }
    }

    /// Answers a question of the worker's last run. A reason means that it must not be put again.
    pub fn answer(
        &mut self,
        py: Python<'_>,
        question: Question,
        call: DirectCall,
        worker: &Worker,
    ) -> PyResult<Option<Reason>> {
        let linker = self.converter.linker.bind(py).clone();
        match question {
            Question::Slots => {
                linker.call_method0("add_slots")?;
            }
            Question::Entry => {
                let entry =
                    linker.call_method1("prepare", (call.tree,)).and_then(|entry| import_entry(&entry));
                let (entry, entries) = (self.catch(py, entry)?, &mut self.converter.program.entries);
                entries.grow(call.tree as usize + 1, None);
                entries[call.tree as usize] = Some(entry);
            }
            Question::Start => {
                self.state.try_borrow_mut(py)?.load(py, call.state)?;
                let start = linker.call_method1("start", (call.tree,))?;
                let start = (!start.is_none()).then(|| self.import_start(&start)).transpose()?;
                if let Some(Ok(entry)) = &mut self.converter.program.entries[call.tree as usize] {
                    entry.starts.insert(worker.read_numbers(&entry.slots), start);
                }
            }
            Question::SlotValues(slot) => self.import_values(py, slot)?,
            Question::Member(key) => {
                let member = self.find_member(&linker, key);
                let member = self.catch(py, member)?;
                self.converter.program.add_member(key, member);
            }
            Question::Callee(atom) => {
                let callee = self.find_callee(&linker, atom);
                self.converter.program.atoms[atom as usize].callee = Some(self.catch(py, callee)?);
            }
            Question::Callout(_) if self.converter.program.callouts.len() >= MAX_CALLOUTS => {
                return Ok(Some(Reason::Fixed("it calls Python with new arguments too often")));
            }
            Question::Callout(key) => {
                let key = self.converter.program.adopt(worker.drafts(), key);
                let result =
                    self.converter.export(py, key).and_then(|call| linker.call_method1("call", (call,)));
                let result = result.and_then(|result| self.converter.import(&result));
                let result = self.catch(py, result)?;
                self.converter.program.callouts.insert(key, result);
            }
        }
        Ok(None)
    }

    fn import_start(&mut self, start: &Bound<PyAny>) -> PyResult<Start> {
        let (function, arguments, kind, details): (Bound<PyAny>, Bound<PyAny>, String, Bound<PyAny>) =
            start.extract()?;
        let (arguments, function) = (self.import_all(&arguments)?, self.converter.import(&function)?);
        let received = match (kind.as_str(), self.import_all(&details)?.as_slice()) {
            ("nothing", []) => Received::Nothing,
            ("message", &[message]) => Received::Message(message),
            ("duplicate", &[message, Value::Int(cell)]) => {
                Received::Duplicate { message, budget: cell as u32 }
            }
            ("batch", &[node, selection, ref cut_off @ ..]) => {
                Received::Batch(Inbox { node, selection, cut_off: cut_off.to_vec() })
            }
            _ => return Err(PyValueError::new_err(format!("a method cannot receive {kind} {details}"))),
        };
        Ok(Start { function, arguments, received })
    }

    fn import_all(&mut self, objects: &Bound<PyAny>) -> PyResult<Vec<Value>> {
        objects.try_iter()?.map(|object| self.converter.import(&object?)).collect()
    }

    fn find_member(&mut self, linker: &Bound<PyAny>, key: MemberKey) -> PyResult<Member> {
        let owner = self.converter.export(linker.py(), Value::Atom(key.owner))?;
        let arguments = (owner, self.converter.program.text(key.name), key.is_of_record);
        let (kind, found): (String, Bound<PyAny>) =
            linker.call_method1("find_member", arguments)?.extract()?;
        Ok(match kind.as_str() {
            "cell" => Member::Cell(found.extract()?),
            "slot" => Member::Slot(found.extract()?),
            "method" => Member::Method(self.converter.import(&found)?),
            "property" => Member::Property(self.converter.import(&found)?),
            _ => Member::Constant(self.converter.import(&found)?),
        })
    }

    fn find_callee(&mut self, linker: &Bound<PyAny>, atom: u32) -> PyResult<Callee> {
        let callee =
            linker.call_method1("find_callee", (self.converter.export(linker.py(), Value::Atom(atom))?,))?;
        Ok(match callee.cast::<PyString>() {
            Ok(name) if name.to_str()? == "Event" => Callee::Event,
            Ok(name) => Callee::Builtin(parse(Builtin::ALL, name.to_str()?)?),
            Err(_) if callee.is_none() => Callee::Callout,
            Err(_) => Callee::Function(self.converter.import_function(&callee)?),
        })
    }

    /// Converts a value as Python stores it in a slot. It is unset if the interpreter cannot represent it.
    pub fn import_stored(&mut self, slot: u32, stored: &Bound<PyAny>) -> PyResult<Value> {
        let py = stored.py();
        let object = self.converter.linker.bind(py).call_method1(intern!(py, "unpack"), (slot, stored))?;
        if object.is(py.NotImplemented()) {
            return Ok(Value::UNSET);
        }
        if self.converter.program.form(slot) != Some(Form::Sequence) {
            return self.converter.import(&object);
        }
        let items = self.import_all(&object)?;
        Ok(self.converter.program.join_parts(&items))
    }

    /// Adds the values that Python has numbered since the last call.
    fn import_values(&mut self, py: Python<'_>, slot: u32) -> PyResult<()> {
        let stored = self.slots[slot as usize].values.bind(py).clone();
        for number in self.converter.program.slots[slot as usize].values.len()..stored.len() {
            let value = self.import_stored(slot, &stored.as_any().get_item(number)?)?;
            let Slot { values, numbers, .. } = &mut self.converter.program.slots[slot as usize];
            values.push(value);
            numbers.entry(value).or_insert(number as u32);
        }
        Ok(())
    }

    /// Imports the first values of some slots, even if no compiled run reads them.
    pub fn import_first_values(&mut self, py: Python<'_>, slots: &[u32]) -> PyResult<()> {
        for &slot in slots {
            if self.slots.get(slot as usize).is_some_and(|known| known.values.bind(py).len() <= FIRST_VALUES)
            {
                self.import_values(py, slot)?;
            }
        }
        Ok(())
    }

    /// Returns the number of a stored value in a slot, which may be new.
    fn number(&mut self, py: Python<'_>, slot: u32, value: Value) -> PyResult<u32> {
        self.import_values(py, slot)?;
        let Slot { values, numbers, .. } = &mut self.converter.program.slots[slot as usize];
        let number = *numbers.entry(value).or_insert(values.len() as u32);
        if number as usize == values.len() {
            values.push(value);
            let python = &mut self.slots[slot as usize];
            if !std::mem::replace(&mut python.is_shared, true) {
                self.converter.linker.call_method1(py, "share", (slot,))?;
            }
            python.values.bind(py).append(&python.values)?;
        }
        Ok(number)
    }

    fn represent(&mut self, py: Python<'_>, value: Value) -> PyResult<Value> {
        if !self.converter.program.summary(value).has_order {
            return Ok(value);
        }
        if let Some(&known) = self.representatives.get(&value) {
            return Ok(known);
        }
        let object = self.converter.export(py, value)?;
        let chosen = self.converter.linker.bind(py).call_method1(intern!(py, "represent"), (object,))?;
        let chosen = self.converter.import(&chosen)?;
        self.representatives.insert(value, chosen);
        Ok(chosen)
    }

    fn number_written(&mut self, py: Python<'_>, slot: u32, value: Value) -> PyResult<u32> {
        let program = &self.converter.program;
        if let Some(number) = program.find_number(slot, value) {
            return Ok(number);
        }
        if !program.loses_order(slot, value) {
            return self.number(py, slot, value);
        }
        // The items of a sequence, and the value of an entry, are stored one by one.
        let chosen = if program.form(slot) == Some(Form::Value) {
            self.represent(py, value)?
        } else {
            let parts = program.list_parts(value).into_iter().map(|part| self.represent(py, part));
            let parts = parts.collect::<PyResult<Vec<_>>>()?;
            self.converter.program.join_parts(&parts)
        };
        let number = self.number(py, slot, chosen)?;
        self.converter.program.slots[slot as usize].represented.insert(value, number);
        Ok(number)
    }

    fn encode_messages(&mut self, py: Python<'_>, messages: Value) -> PyResult<Outcome> {
        if let Some(outcome) = self.converter.program.messages.get(&messages) {
            return Ok(outcome.clone());
        }
        let objects = self.converter.export(py, messages)?;
        let (writes, blind_updates) =
            self.converter.linker.bind(py).call_method1("encode_messages", (objects,))?.extract()?;
        Ok(self
            .converter
            .program
            .messages
            .entry(messages)
            .or_insert(Outcome { writes: Vec::into(writes), blind_updates })
            .clone())
    }

    /// Returns the leaf of a branch, after numbering its values and its outcome.
    pub fn number_ending(&mut self, py: Python<'_>, drafts: &Store, ending: &Ending) -> PyResult<Leaf> {
        let (writes, messages) = match ending {
            Ending::Leaf(leaf) => return Ok(*leaf),
            Ending::Effects(writes, messages) => (writes, self.converter.program.adopt(drafts, *messages)),
        };
        let mut outcome =
            if messages == Value::NONE { Outcome::default() } else { self.encode_messages(py, messages)? };
        for write in writes {
            let value = self.converter.program.adopt(drafts, write.value);
            let number = if value == Value::UNSET { 0 } else { self.number_written(py, write.slot, value)? };
            outcome.writes.extend((number != write.before).then_some((write.slot, number)));
        }
        outcome.writes.sort_unstable();
        let state = self.state.try_borrow(py)?;
        let number = state.rules.write().expect("rules are not poisoned").intern_outcome(outcome);
        Ok(Leaf::Outcome(number))
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        self.slots.iter().try_for_each(|slot| visit.call(&slot.values))?;
        visit.call(&self.state)?;
        self.converter.traverse(visit)
    }
}

/// Takes Python's `Entry`.
fn import_entry(entry: &Bound<PyAny>) -> PyResult<Entry> {
    let (method, is_step, if_true, slots): (u32, bool, Option<u32>, Vec<u32>) = entry.extract()?;
    let returns = if is_step { Returns::Nothing } else { if_true.map_or(Returns::Pair, Returns::Bool) };
    Ok(Entry { method, returns, slots, starts: LoggedMap::default() })
}
