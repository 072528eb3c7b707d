//! The objects that runs create. They are freed from the end, between two runs.

use super::program::Missing;
use super::value::{Kind, Value};

/// The order in which CPython iterates over a set or an iterator.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub enum Order {
    #[default]
    Unknown,
    /// That of its items. After a member is added to a set, it is unknown.
    Listed,
    /// That of its items, which is the canonical one. After a member is added, they need sorting.
    Sorted,
    /// The canonical order.
    NeedsSorting,
}

/// Where a thawed object is in the state.
#[derive(Clone, Copy)]
pub struct Origin {
    pub variable: u32,
    /// The object that holds it, unless it is the whole variable.
    pub parent: Option<u32>,
    /// A hash of the steps from the variable.
    pub path: u64,
}

#[derive(Default)]
pub struct Object {
    pub kind: Kind,
    pub order: Order,
    pub missing: Missing,
    pub items: Vec<Value>,
    /// Counts the changes, except to the values of a dict.
    pub version: u32,
    /// Set if it was thawed from the state.
    pub origin: Option<Origin>,
    /// The value that it was thawed from, unless that has the form of a cell.
    pub stored: Value,
    /// That of a tuple, frozenset or frozen record, once it has been looked up in a set or dict.
    pub hash: Option<u32>,
    /// Its shape, if it was thawed from the slots of its parts.
    pub shape: Value,
    /// The last run that has changed it.
    pub changed_in: u32,
    /// The last run that has changed it or a part of it. In any other run, it is *clean*.
    pub dirty_in: u32,
    /// The last run that has stored it without visiting its parts.
    pub skipped_in: u32,
    /// The last run that has stored it, and the path.
    pub held: (u32, u64),
    /// For an iterator, whose items are computed in advance: what must not change until they are used.
    pub watch: Watch,
}

#[derive(Clone, Copy, Default)]
pub enum Watch {
    #[default]
    Nothing,
    /// A container, with its version.
    Container(u32, u32),
    /// The machine's count of changes.
    Everything(u64),
    /// That, and its count of assignments to captured variables.
    Code(u64, u64),
}

#[derive(Default)]
pub struct Heap {
    pub objects: Vec<Object>,
    /// The items that the current call has put into new objects, or added to others.
    pub created_items: usize,
    /// Empty, but with allocated memory.
    spare: Vec<Vec<Value>>,
}

impl Heap {
    #[inline]
    pub fn take_vec(&mut self) -> Vec<Value> {
        self.spare.pop().unwrap_or_default()
    }

    #[inline]
    pub fn recycle(&mut self, mut items: Vec<Value>) {
        if (1..=256).contains(&items.capacity()) {
            items.clear();
            self.spare.push(items);
        }
    }

    #[inline]
    pub fn add(&mut self, kind: Kind, items: Vec<Value>) -> Value {
        self.add_object(Object { kind, items, ..Object::default() })
    }

    #[inline]
    pub fn add_object(&mut self, object: Object) -> Value {
        self.created_items += object.items.len();
        self.objects.push(object);
        Value::Local(self.objects.len() as u32 - 1)
    }

    #[inline]
    pub fn add_slice(&mut self, kind: Kind, items: &[Value]) -> Value {
        let mut copy = self.take_vec();
        copy.extend_from_slice(items);
        self.add(kind, copy)
    }

    #[inline]
    pub fn truncate(&mut self, length: usize) {
        while self.objects.len() > length {
            let items = self.objects.pop().map(|object| object.items);
            self.recycle(items.unwrap_or_default());
        }
        self.spare.truncate(4096);
    }
}
