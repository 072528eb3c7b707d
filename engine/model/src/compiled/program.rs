//! `Program`: the code, constants and state layout of one model, as far as runs have asked for them.

use std::sync::Arc;

use dscheck_util::hashing::hash;
use dscheck_util::replicas::{LoggedMap, LoggedVec};
use dscheck_util::replicate;
use smallvec::SmallVec;

use super::code::{Builtin, Function, Known, Name, Op};
use super::value::{Kind, Store, Summary, Value, build_chain};
use crate::rules::Outcome;

/// Something that a run needs, and the program lacks.
#[derive(Clone, Copy, Debug)]
pub enum Question {
    /// The slots that Python has added.
    Slots,
    Entry,
    Start,
    /// The values of a slot that Python has numbered.
    SlotValues(u32),
    Member(MemberKey),
    Callee(u32),
    /// A tuple of the function, `None` or a tuple of alternating keywords and values, and the other
    /// arguments.
    Callout(Value),
}

#[derive(Clone, Copy, Debug)]
pub struct MemberKey {
    pub owner: u32,
    pub name: u32,
    /// Whether it is looked up on a record, whose class is the owner.
    pub is_of_record: bool,
}

/// Why a run is left to CPython.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Reason {
    Fixed(&'static str),
    Text(u32),
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Equality {
    /// It equals only itself, as a node does.
    Identity,
    /// An immutable value such as a float, whose operations are callouts.
    Callout,
    Unknown,
}

#[derive(Clone)]
pub struct Atom {
    pub equality: Equality,
    /// The atom of its class.
    pub class: u32,
    /// For a member of an `IntEnum` or a `StrEnum`: the value that it equals.
    pub plain: Value,
    /// Whether it is the only object with its value, so that `is` can be decided.
    pub is_unique: bool,
    pub is_storable: bool,
    pub is_node: bool,
    pub is_callable: bool,
    /// Its position among the nodes, or among the members of its enum.
    pub rank: Option<u32>,
    /// For a class: the name by which its instances are ordered.
    pub name: Box<str>,
    /// For the class of a record: the names of its fields, and whether `<` compares them.
    pub fields: Vec<Value>,
    pub is_ordered: bool,
    pub is_frozen: bool,
    pub is_tuple: bool,
    pub callee: Option<Result<Callee, Reason>>,
    /// The position of each field.
    pub positions: ByName,
    /// Indexes of `Program::members`: for its own attributes, and for the others of its records.
    pub members: [ByName; 2],
}

/// A number for some texts. Most names in code are among a program's first texts, so the table is small.
#[derive(Clone, Default)]
pub struct ByName(Vec<u32>);

impl ByName {
    #[inline(always)]
    pub fn get(&self, name: u32) -> Option<usize> {
        self.0.get(name as usize).filter(|&&number| number != u32::MAX).map(|&number| number as usize)
    }

    pub fn insert(&mut self, name: u32, number: usize) {
        self.0.resize(self.0.len().max(name as usize + 1), u32::MAX);
        self.0[name as usize] = number as u32;
    }
}

#[derive(Clone, Copy)]
pub enum Callee {
    Function(u32),
    Builtin(Builtin),
    Callout,
    /// `invoke`, `respond` and the like.
    Event,
}

#[derive(Clone, Copy)]
pub enum Member {
    Cell(u32),
    /// A read-only variable without a cell, such as `up`.
    Slot(u32),
    Constant(Value),
    /// A function that takes the owner first.
    Method(Value),
    Property(Value),
}

#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub enum Form {
    /// One slot, with any value.
    #[default]
    Value,
    /// One slot, with the items of a list or deque.
    Sequence,
    /// A slot for each member.
    Set,
    /// A slot for each key, with the tuple `(value,)`, or `(value, position)` if the order is stored.
    Dict,
    /// A cell for each key.
    Table,
}

/// What a dict gives for a key that it lacks.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub enum Missing {
    #[default]
    Raises,
    /// It is a `Counter`.
    Zero,
    /// It is a `defaultdict`, with the atom of its factory.
    Inserts(u32),
}

/// A variable, or an entry of a table.
#[derive(Clone, Default)]
pub struct Cell {
    pub form: Form,
    /// That of its object, unless the form is `Value`.
    pub kind: Kind,
    /// Its only slot, if it is a `Value` or a `Sequence`.
    pub slot: u32,
    /// The slots of the parts of its split values.
    pub part_slots: Vec<u32>,
    /// The slots of a set or dict, by member.
    pub members: LoggedMap<Value, u32>,
    /// The keys and cells of a table.
    pub entries: Vec<(Value, u32)>,
    /// The cell of the whole variable.
    pub variable: u32,
    pub has_positions: bool,
    pub keeps_order: bool,
    /// For a set or dict: whether its members are in the canonical order, and not in that of an annotation.
    pub is_sorted: bool,
    pub missing: Missing,
}

replicate!(Cell {
    members;
    whole form, kind, slot, part_slots, entries, variable, has_positions, keeps_order, is_sorted, missing
});

#[derive(Clone, Default)]
pub struct Slot {
    pub cell: Option<u32>,
    /// If its value is split; see `shapes`.
    pub shape: Option<Value>,
    pub is_part: bool,
    /// For a set or dict: the element or key, and its position in the order of iteration.
    pub member: Value,
    pub rank: u32,
    /// By number, as far as they are known. One that cannot be represented is unset.
    pub values: LoggedVec<Value>,
    pub numbers: LoggedMap<Value, u32>,
    /// For values whose order of keys the slot does not keep: the number that stands for each.
    pub represented: LoggedMap<Value, u32>,
}

replicate!(Slot { values, numbers, represented; whole cell, shape, is_part, member, rank });

/// What the method of a tree returns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Returns {
    Nothing,
    /// A bool, with the leaf of `True`.
    Bool(u32),
    /// The two conditions of a leads-to property.
    Pair,
}

#[derive(Clone)]
pub struct Entry {
    /// The number of the method, which its trees share.
    pub method: u32,
    pub returns: Returns,
    /// The slots that decide whether the method is called, and with which message.
    pub slots: Vec<u32>,
    /// By the numbers in those slots; `None` if the step is disabled.
    pub starts: LoggedMap<SmallVec<u32, 4>, Option<Start>>,
}

replicate!(Entry { starts; whole method, returns, slots });

#[derive(Clone)]
pub struct Start {
    pub function: Value,
    pub arguments: Vec<Value>,
    /// The last argument of a handler.
    pub received: Received,
}

#[derive(Clone)]
pub enum Received {
    Nothing,
    Message(Value),
    /// The message stays in the network, and the budget in this cell is decremented.
    Duplicate {
        message: Value,
        budget: u32,
    },
    Batch(Inbox),
}

/// The messages among which a batch handler chooses.
#[derive(Clone)]
pub struct Inbox {
    pub node: Value,
    /// See `network`.
    pub selection: Value,
    /// The senders on the other side of a partition.
    pub cut_off: Vec<Value>,
}

#[derive(Default)]
pub struct Program {
    pub store: Store,
    texts: LoggedVec<Arc<str>>,
    text_ids: LoggedMap<Arc<str>, u32>,
    pub atoms: LoggedVec<Atom>,
    /// By `Known`.
    pub known: Vec<u32>,
    pub functions: LoggedVec<Function>,
    pub members: LoggedVec<Result<Member, Reason>>,
    pub callouts: LoggedMap<Value, Result<Value, Reason>>,
    /// The effects on the network and the monitors, by a tuple of the taken messages, `None`, the sent ones,
    /// and the numbers of the events.
    pub messages: LoggedMap<Value, Outcome>,
    /// False for a persistent network.
    pub removes_delivered: bool,
    /// The last ones are those of the network. They have the form of a dict, and no object.
    pub cells: LoggedVec<Cell>,
    pub slots: LoggedVec<Slot>,
    /// By tree.
    pub entries: LoggedVec<Option<Result<Entry, Reason>>>,
    /// Those of the runs that CPython has repeated.
    pub facts: LoggedMap<u64, ()>,
    /// Whether a search makes inline runs in new states. That pays only if few of them need a query anyway.
    pub runs_inline: bool,
}

replicate!(whole Atom, Function, Member);
replicate!(Program {
    store, texts, text_ids, atoms, functions, members, callouts, messages, cells, slots, entries, facts;
    whole known, removes_delivered, runs_inline
});

impl Program {
    pub fn new() -> Program {
        let mut program = Program::default();
        for name in Name::ALL.iter().map(|(_, name)| name).chain(Op::ALL.iter().map(|(_, name)| name)) {
            program.intern_text(name);
        }
        program
    }

    pub fn text(&self, id: u32) -> &str {
        &self.texts[id as usize]
    }

    pub fn intern_text(&mut self, text: &str) -> u32 {
        self.text_ids.get(text).copied().unwrap_or_else(|| {
            let (id, text) = (self.texts.len() as u32, Arc::<str>::from(text));
            self.texts.push(Arc::clone(&text));
            self.text_ids.insert(text, id);
            id
        })
    }

    #[inline]
    pub(crate) fn atom(&self, id: u32) -> &Atom {
        &self.atoms[id as usize]
    }

    #[inline(always)]
    pub fn find_member(&self, key: MemberKey) -> Option<&Result<Member, Reason>> {
        self.members.get(self.atom(key.owner).members[usize::from(key.is_of_record)].get(key.name)?)
    }

    pub fn add_member(&mut self, key: MemberKey, member: Result<Member, Reason>) {
        self.atoms[key.owner as usize].members[usize::from(key.is_of_record)]
            .insert(key.name, self.members.len());
        self.members.push(member);
    }

    pub fn record_kind(&self, class: u32) -> Kind {
        match self.atom(class) {
            Atom { is_tuple: true, .. } => Kind::NamedTuple(class),
            Atom { is_frozen: true, .. } => Kind::Record(class),
            _ => Kind::MutableRecord(class),
        }
    }

    /// Takes a scalar, an atom or a stored value.
    #[inline]
    pub fn summary(&self, value: Value) -> Summary {
        let (hashed, is_storable) = match value {
            Value::Stored(id) => return self.store.summary(id),
            Value::FALSE | Value::TRUE => (Value::Int(i32::from(value == Value::TRUE)), true),
            Value::Atom(id) => {
                let atom = self.atom(id);
                (if atom.equality == Equality::Identity { value } else { atom.plain }, atom.is_storable)
            }
            _ => (value, true),
        };
        let (hash, has_hash) = (hash(hashed.bits()) as u32, hashed != Value::UNSET);
        Summary { hash, has_hash, is_storable, ..Summary::default() }
    }

    pub fn intern(&mut self, kind: Kind, items: &mut [Value]) -> Value {
        if kind.is_set() {
            items.sort_unstable();
        }
        let mut whole = Summary {
            has_hash: kind.is_data() && !kind.is_container(),
            has_containers: kind.is_container(),
            has_order: kind == Kind::Dict && items.len() > 2,
            is_storable: kind.is_data(),
            ..Summary::default()
        };
        for part in items.iter().map(|&item| self.summary(item)) {
            whole.hash = kind.add_hash(whole.hash, part.hash);
            whole.has_hash &= part.has_hash;
            whole.has_containers |= part.has_containers;
            whole.has_order |= part.has_order;
            whole.is_storable &= part.is_storable;
            whole.depth = whole.depth.max(part.depth.saturating_add(1));
        }
        Value::Stored(self.store.intern(kind, items, whole))
    }

    pub fn form(&self, slot: u32) -> Option<Form> {
        let slot = &self.slots[slot as usize];
        slot.cell.map(|cell| if slot.is_part { Form::Value } else { self.cells[cell as usize].form })
    }

    /// Returns the value of a slot that has several parts: the items of a list, or those of a dict's entry.
    pub fn join_parts(&mut self, parts: &[Value]) -> Value {
        build_chain(parts, |kind, link| self.intern(kind, link))
    }

    pub fn list_parts(&self, value: Value) -> Vec<Value> {
        let mut parts = Vec::new();
        self.store.list_chain(value, &mut parts);
        parts
    }

    /// Adds a value that may be a worker's draft.
    pub fn adopt(&mut self, drafts: &Store, value: Value) -> Value {
        let Value::Draft(id) = value else { return value };
        let mut items: SmallVec<Value, 16> =
            drafts.items(id).iter().map(|&item| self.adopt(drafts, item)).collect();
        self.intern(drafts.kind(id), &mut items)
    }

    /// Returns whether a slot stores one value for all orders of the keys in this one.
    pub fn loses_order(&self, slot: u32, value: Value) -> bool {
        let keeps_order = |cell: u32| self.cells[cell as usize].keeps_order;
        matches!(value, Value::Stored(id) if self.store.summary(id).has_order)
            && !self.slots[slot as usize].cell.is_some_and(keeps_order)
    }

    pub fn find_number(&self, slot: u32, value: Value) -> Option<u32> {
        let Slot { numbers, represented, .. } = &self.slots[slot as usize];
        if self.loses_order(slot, value) { represented } else { numbers }.get(&value).copied()
    }

    pub(crate) fn known(&self, known: Known) -> u32 {
        self.known[known as usize]
    }

    pub fn estimated_bytes(&self) -> usize {
        let of_slot = |slot: &Slot| {
            size_of_val(slot.values.as_slice()) + 13 * (slot.numbers.capacity() + slot.represented.capacity())
        };
        self.store.estimated_bytes() + self.slots.iter().map(of_slot).sum::<usize>()
    }
}
