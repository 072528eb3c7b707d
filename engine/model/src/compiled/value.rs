//! The values of compiled runs, and the store that interns the composite ones.

use std::hash::{Hash, Hasher};

use dscheck_util::hashing::{FxHasher, hash};
use dscheck_util::replicas::{LoggedMap, LoggedVec};
use dscheck_util::replicate;

/// Values that are nested more deeply are left to CPython. The limit also ends the traversal of a cycle.
pub const MAX_DEPTH: u32 = 24;
const LINK_ITEMS: usize = 4;

/// Every variant has 32 bits of data, so that a value is passed in two registers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Value {
    /// One of the constants below.
    Special(u32),
    Int(i32),
    Text(u32),
    Atom(u32),
    /// In the program's store. If it has containers and a method sees it, it is a constant.
    Stored(u32),
    /// In a worker's store, since the program's lacks it.
    Draft(u32),
    /// On the heap of a run.
    Local(u32),
}

impl Default for Value {
    fn default() -> Value {
        Value::UNSET
    }
}

impl From<bool> for Value {
    #[inline]
    fn from(flag: bool) -> Value {
        Value::Special(u32::from(flag))
    }
}

impl Value {
    pub const FALSE: Value = Value::Special(0);
    pub const TRUE: Value = Value::Special(1);
    pub const NONE: Value = Value::Special(2);
    /// No value, as in a local variable that has not been assigned.
    pub const UNSET: Value = Value::Special(3);

    #[inline]
    pub(crate) fn as_bool(self) -> Option<bool> {
        matches!(self, Value::FALSE | Value::TRUE).then_some(self == Value::TRUE)
    }

    #[inline]
    pub(crate) fn bits(self) -> u64 {
        let (tag, payload) = match self {
            Value::Special(id) => (0, id),
            Value::Int(number) => (1, number as u32),
            Value::Text(id) => (2, id),
            Value::Atom(id) => (3, id),
            Value::Stored(id) => (4, id),
            Value::Draft(id) => (5, id),
            Value::Local(id) => (6, id),
        };
        tag << 32 | u64::from(payload)
    }

    #[inline]
    pub(crate) fn as_int(self) -> Option<i32> {
        match self {
            Value::Int(number) => Some(number),
            _ => self.as_bool().map(i32::from),
        }
    }
}

impl Hash for Value {
    #[inline]
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        hasher.write_i64(self.bits() as i64);
    }
}

/// The class of a value. A composite one has a list of items, and a record also the atom of its class.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Default, Debug)]
pub enum Kind {
    #[default]
    Scalar,
    Tuple,
    NamedTuple(u32),
    Record(u32),
    MutableRecord(u32),
    List,
    Deque,
    /// Keys and values alternate.
    Dict,
    Set,
    FrozenSet,
    /// The value of a list variable: a `Chain` with its earlier items, and then up to `LINK_ITEMS` more. So
    /// lists with the same beginning share their memory. A short list is a `Tuple`, and so is the first link.
    Chain,
    /// The messages in the network that match a filter.
    InFlight,
    /// A list or tuple with the members of an unordered set; see `loops`.
    UnorderedList,
    UnorderedTuple,
    /// The result of `each`, whose only item is the value.
    Each,
    /// Start, stop and step.
    Range,
    /// A function and its first argument. For the method of a container, the function is its name.
    Method,
    /// The number of a function, the position of the enclosing frame, and the children of its `Lambda`.
    Closure,
    /// The only item of these three views is their dict.
    Keys,
    Values,
    Items,
    /// The remaining items, last first.
    Iterator,
}

impl Kind {
    /// Whether it is mutable, and a state can hold it.
    pub(crate) fn is_container(self) -> bool {
        matches!(self, Kind::List | Kind::Deque | Kind::Dict | Kind::Set | Kind::MutableRecord(_))
    }

    pub(crate) fn is_data(self) -> bool {
        self.is_container() || self.is_tuple() || matches!(self, Kind::Record(_) | Kind::FrozenSet)
    }

    pub(crate) fn is_tuple(self) -> bool {
        matches!(self, Kind::Tuple | Kind::NamedTuple(_))
    }

    pub(crate) fn is_sequence(self) -> bool {
        self.is_tuple() || matches!(self, Kind::List | Kind::Deque)
    }

    pub(crate) fn is_set(self) -> bool {
        matches!(self, Kind::Set | Kind::FrozenSet)
    }

    pub(crate) fn is_unordered_sequence(self) -> bool {
        matches!(self, Kind::UnorderedList | Kind::UnorderedTuple)
    }

    pub fn class(self) -> Option<u32> {
        match self {
            Kind::NamedTuple(class) | Kind::Record(class) | Kind::MutableRecord(class) => Some(class),
            _ => None,
        }
    }

    /// Adds the hash of an item to that of the earlier ones. Values that are `==` get the same result.
    #[inline]
    pub(crate) fn add_hash(self, earlier: u32, item: u32) -> u32 {
        if self.is_set() {
            earlier.wrapping_add(hash(u64::from(item)) as u32)
        } else {
            (earlier.rotate_left(13) ^ item).wrapping_mul(0x9e37_79b1).wrapping_add(1)
        }
    }
}

/// Builds the value of a list variable, given the function that interns one link.
pub fn build_chain(items: &[Value], mut intern: impl FnMut(Kind, &mut [Value]) -> Value) -> Value {
    let (first, rest) = items.split_at(items.len().min(LINK_ITEMS));
    let mut link = [Value::UNSET; 1 + LINK_ITEMS];
    link[..first.len()].copy_from_slice(first);
    let mut chain = intern(Kind::Tuple, &mut link[..first.len()]);
    for chunk in rest.chunks(LINK_ITEMS) {
        link[0] = chain;
        link[1..=chunk.len()].copy_from_slice(chunk);
        chain = intern(Kind::Chain, &mut link[..=chunk.len()]);
    }
    chain
}

/// What is known of a stored value with all its parts.
#[derive(Clone, Copy, Default)]
pub struct Summary {
    /// Valid if `has_hash`.
    pub hash: u32,
    pub has_hash: bool,
    pub has_containers: bool,
    /// Whether it has a dict with several keys.
    pub has_order: bool,
    /// Whether a state can hold it.
    pub is_storable: bool,
    pub depth: u8,
}

#[derive(Clone)]
struct Object {
    kind: Kind,
    /// The range of its items.
    start: u32,
    end: u32,
    summary: Summary,
}

/// Gives one number to each list of items. The members of a set must be sorted.
#[derive(Default)]
pub struct Store {
    objects: LoggedVec<Object>,
    items: LoggedVec<Value>,
    /// By a digest. After a collision, the next digest is used.
    index: LoggedMap<u32, u32>,
}

replicate!(whole Object, Value);
replicate!(Store { objects, items, index });

impl Store {
    #[inline]
    pub fn kind(&self, id: u32) -> Kind {
        self.objects[id as usize].kind
    }

    #[inline]
    pub fn summary(&self, id: u32) -> Summary {
        self.objects[id as usize].summary
    }

    #[inline]
    pub fn items(&self, id: u32) -> &[Value] {
        let Object { start, end, .. } = self.objects[id as usize];
        &self.items[start as usize..end as usize]
    }

    /// Appends the items of a stored chain or tuple.
    pub(crate) fn list_chain(&self, mut chain: Value, items: &mut Vec<Value>) {
        let first = items.len();
        while let Value::Stored(id) = std::mem::take(&mut chain) {
            let is_linked = self.kind(id) == Kind::Chain;
            items.extend(self.items(id)[usize::from(is_linked)..].iter().rev());
            chain = if is_linked { self.items(id)[0] } else { Value::UNSET };
        }
        items[first..].reverse();
    }

    /// Returns the number of an object, or else the free digest for it.
    pub fn find(&self, kind: Kind, items: &[Value]) -> Result<u32, u32> {
        let mut hasher = FxHasher::default();
        kind.hash(&mut hasher);
        items.iter().for_each(|item| item.hash(&mut hasher));
        let mut digest = hash(hasher.finish()) as u32;
        while let Some(&id) = self.index.get(&digest) {
            if self.kind(id) == kind && self.items(id) == items {
                return Ok(id);
            }
            digest = digest.wrapping_add(1);
        }
        Err(digest)
    }

    pub fn intern(&mut self, kind: Kind, items: &[Value], summary: Summary) -> u32 {
        self.find(kind, items).unwrap_or_else(|digest| {
            let (id, start) = (self.objects.len() as u32, self.items.len() as u32);
            self.items.extend_from_slice(items);
            let end = u32::try_from(self.items.len()).expect("values have fewer than 2^32 items in all");
            self.objects.push(Object { kind, start, end, summary });
            self.index.insert(digest, id);
            id
        })
    }

    pub fn clear(&mut self) {
        self.objects.rewrite().clear();
        self.items.rewrite().clear();
        self.index.clear();
    }

    pub fn estimated_bytes(&self) -> usize {
        size_of_val(self.objects.as_slice()) + size_of_val(self.items.as_slice()) + 9 * self.index.capacity()
    }
}
