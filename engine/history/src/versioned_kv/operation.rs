//! The operations on a key-value store, in the form that the search runs: lists of simple steps on numbered
//! keys.
//!
//! A recorded result becomes a step that checks it. So an operation is possible in a state exactly if all its
//! steps succeed there:
//!
//! ```text
//! call and result                      steps
//! get(x) -> 1                          Read(x, exists with value 1)
//! put(x, 2, if_value: 1) -> succeeded  Guard([x has value 1], true), Put(x, 2)
//! put(x, 2, if_value: 1) -> refused    Guard([x has value 1], false)
//! range(a to d) -> only b              Read(b, exists), Absent(a..b), Absent(c..d)
//! ```

use std::ops::{Index, IndexMut, Range};

/// The number of a cell. The store's keys come first, in their order; then the compacted revision, and the
/// leases.
pub type Key = u32;
/// Consecutive cells, such as the keys with one prefix.
pub type Span = Range<Key>;

/// A field that was not recorded, or that nothing has determined yet.
pub const UNKNOWN: i64 = i64::MAX;
/// Replaces a value that a pending write has and that occurs nowhere else in the history. No read or
/// condition can distinguish two such values, so one code serves for all. Unlike other codes, it counts as
/// different from every value, even from another `ANONYMOUS`.
pub const ANONYMOUS: i64 = i64::MAX - 1;

/// A field of an entry. The position of a variant is its index in `Entry`. `Value` holds a code, and so does
/// `Version` if it is a tag. Other code relies on this order, and on all fields after `Version` being
/// numbers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Field {
    /// 1 or 0.
    Exists,
    Value,
    /// The tag or revision of the key's last write.
    Version,
    /// The revision of the write that created the key.
    Created,
    /// The number of writes since the key was last absent.
    Writes,
}

impl Field {
    pub const ALL: [Field; 5] = [Field::Exists, Field::Value, Field::Version, Field::Created, Field::Writes];

    /// Returns its name in a history.
    pub fn name(self) -> &'static str {
        ["exists", "value", "version", "created", "writes"][self as usize]
    }
}

/// What is known of one key: a code or number for each `Field`, or `UNKNOWN`.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Entry(pub [i64; 5]);

impl Entry {
    pub const ANY: Entry = Entry([UNKNOWN; 5]);
    pub const ABSENT: Entry = Entry::ANY.with(Field::Exists, 0);
    pub const PRESENT: Entry = Entry::ANY.with(Field::Exists, 1);

    pub(crate) const fn with(mut self, field: Field, code: i64) -> Entry {
        self.0[field as usize] = code;
        self
    }

    pub fn get(&self, field: Field) -> Option<i64> {
        Some(self[field]).filter(|&code| code != UNKNOWN)
    }
}

impl Index<Field> for Entry {
    type Output = i64;

    fn index(&self, field: Field) -> &i64 {
        &self.0[field as usize]
    }
}

impl IndexMut<Field> for Entry {
    fn index_mut(&mut self, field: Field) -> &mut i64 {
        &mut self.0[field as usize]
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Relation {
    Equal,
    Unequal,
    Less,
    Greater,
}

/// A condition on one field of a key, such as "the version of x is less than 7".
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Comparison {
    pub key: Key,
    pub field: Field,
    pub relation: Relation,
    pub operand: i64,
}

impl Comparison {
    pub(crate) fn equal(key: Key, field: Field, operand: i64) -> Comparison {
        Comparison { key, field, relation: Relation::Equal, operand }
    }

    pub(crate) fn accepts(&self, code: i64) -> bool {
        match self.relation {
            Relation::Equal => code == self.operand,
            Relation::Unequal => code != self.operand,
            Relation::Less => code < self.operand,
            Relation::Greater => code > self.operand,
        }
    }

    /// Returns the opposite comparison. Operands are integers, so "not less than 7" is "greater than 6".
    pub(crate) fn negated(self) -> Comparison {
        let (relation, operand) = match self.relation {
            Relation::Equal => (Relation::Unequal, self.operand),
            Relation::Unequal => (Relation::Equal, self.operand),
            Relation::Less => (Relation::Greater, self.operand - 1),
            Relation::Greater => (Relation::Less, self.operand + 1),
        };
        Comparison { relation, operand, ..self }
    }
}

/// What will remove a key or a lease, unless it is written again.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum Lifetime {
    Forever,
    /// It was set before the history began, so it may expire at any time.
    Initial,
    /// The `ttl` of the call in this history row.
    Timer(u32),
    /// The key is deleted with this lease.
    Lease(Key),
}

/// A change of a key at a revision, as a watch or a read shows it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Event {
    pub revision: i64,
    pub key: Key,
    /// The key's entry after the change, and before it.
    pub entry: Entry,
    pub previous: Entry,
}

/// One response of a watch: all changes of `keys` in `revisions`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct WatchResponse {
    pub keys: Vec<Span>,
    pub revisions: Range<i64>,
    /// Sorted.
    pub events: Vec<Event>,
}

/// A check or a change of the store. Those before `Either` only check.
#[derive(Clone, PartialEq, Eq, Hash)]
pub enum Step {
    /// The key has this entry. Its `UNKNOWN` fields are not compared.
    Read(Key, Entry),
    /// None of these keys exists.
    Absent(Span),
    /// The number of existing keys in `spans` is in `allowed`. If `only_named_keys` is true, the call listed
    /// its keys. Otherwise it selected them by a prefix or by bounds, so its count may include keys that the
    /// history never names, and that have no cell.
    Count { spans: Vec<Span>, allowed: Range<i64>, only_named_keys: bool },
    /// With `true`, all comparisons are true. With `false`, at least one is false.
    Guard(Vec<Comparison>, bool),
    /// The store's revision is at least this.
    Reached(i64),
    /// The store's revision is less than this.
    NotReached(i64),
    /// Reads of an earlier state, as in `get(x, at: 5)`: the revision, and the steps that check the result.
    /// They are checked when the search brings the store to that revision, and not when the operation runs.
    Past(i64, Vec<Step>),
    /// A response of a watch. It is checked whenever the store makes one of its revisions.
    Watch(Box<WatchResponse>),
    /// Two ways in which the call may have run, such as the branches of a pending transaction.
    Either(Vec<Step>, Vec<Step>),
    /// Writes a key. `tag` is `UNKNOWN` if it was not recorded, or if versions are revisions.
    Put { key: Key, value: i64, tag: i64, lifetime: Lifetime },
    /// Deletes keys, or a lease with its keys.
    Delete(Span),
    /// Sets the lifetime of a key that exists, or of a lease, which this creates if necessary.
    Schedule(Key, Lifetime),
    /// Deletes a key or a lease if it still has this lifetime. If the put in row 3 sets a `ttl`, its expiry
    /// is `Expire(x, Timer(3))`. A later put replaces the lifetime, and that expiry then deletes nothing.
    Expire(Key, Lifetime),
    /// Compacts the store up to this revision. The `Key` is the cell that holds the compacted revision.
    Compact(Key, i64),
}

impl Step {
    pub fn is_read_only(&self) -> bool {
        match self {
            Step::Either(first, second) => first.iter().chain(second).all(Step::is_read_only),
            Step::Put { .. }
            | Step::Delete(_)
            | Step::Schedule(..)
            | Step::Expire(..)
            | Step::Compact(..) => false,
            _ => true,
        }
    }

    /// Visits the cells that the step names, without those of nested steps.
    pub(crate) fn visit_keys(&self, visit: &mut dyn FnMut(Span)) {
        match self {
            Step::Read(key, _)
            | Step::Put { key, .. }
            | Step::Schedule(key, _)
            | Step::Expire(key, _)
            | Step::Compact(key, _) => visit(span_of(*key)),
            Step::Absent(span) | Step::Delete(span) => visit(span.clone()),
            Step::Count { spans, .. } => spans.iter().cloned().for_each(visit),
            Step::Watch(response) => response.keys.iter().cloned().for_each(visit),
            Step::Guard(comparisons, _) => {
                comparisons.iter().for_each(|comparison| visit(span_of(comparison.key)))
            }
            Step::Reached(_) | Step::NotReached(_) | Step::Past(..) | Step::Either(..) => {}
        }
    }
}

pub fn visit_steps<'a>(steps: &'a [Step], visit: &mut dyn FnMut(&'a Step)) {
    for step in steps {
        visit(step);
        match step {
            Step::Past(_, reads) => visit_steps(reads, visit),
            Step::Either(first, second) => {
                visit_steps(first, visit);
                visit_steps(second, visit);
            }
            _ => {}
        }
    }
}

pub fn span_of(key: Key) -> Span {
    key..key + 1
}

pub fn contains(spans: &[Span], key: Key) -> bool {
    spans.iter().any(|span| span.contains(&key))
}

/// The time of an invocation or a return.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Moment {
    /// Nanoseconds. If the history has no times, it equals `position`.
    pub time: i64,
    /// The event position, which orders events with equal times.
    pub position: i64,
}

/// What caused an operation or an entry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// The state before the history.
    Initial,
    /// The call in this history row.
    Call(u32),
    /// The expiry of the `ttl` that the call in this row set.
    Expiry(u32),
}

/// Steps that take effect atomically, between `invoked` and `returned`.
///
/// Usually it is one call. An expiry is an operation too. A range read that is not atomic is split into one
/// operation for each key.
pub struct Operation {
    pub origin: Origin,
    pub process: i64,
    pub invoked: Moment,
    /// `None` if it is pending: it may take effect at any later time, or never.
    pub returned: Option<Moment>,
    /// The store's revision after it, if that was recorded.
    pub revision: Option<i64>,
    pub steps: Vec<Step>,
}

impl Operation {
    pub fn is_read_only(&self) -> bool {
        self.steps.iter().all(Step::is_read_only)
    }

    /// Returns whether at most one of the two can take effect, because they are alternatives of one pending
    /// call. For example, a call that creates a lease may time out before it returns the lease's id. It then
    /// has one operation for each lease that it may have created.
    pub(crate) fn excludes(&self, other: &Operation) -> bool {
        self.returned.is_none() && matches!(self.origin, Origin::Call(_)) && self.origin == other.origin
    }

    /// Whether it changes a key in every state in which it is possible.
    pub(crate) fn always_writes(&self) -> bool {
        self.steps.iter().any(|step| matches!(step, Step::Put { .. }))
    }

    pub(crate) fn visit_keys(&self, visit: &mut dyn FnMut(Span)) {
        visit_steps(&self.steps, &mut |step| step.visit_keys(visit));
    }
}

/// What the version of a key is: the option `versions`.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Versions {
    /// A tag that never stands for two values of one key. An example is an ETag.
    Tags,
    /// A tag that may later stand for another value, such as a counter that restarts after a deletion. It
    /// must change only when a write directly replaces one value by another.
    Reusable,
    /// A store-wide counter that each change raises, and that may also rise by itself.
    Revisions,
    /// A store-wide counter that each change raises by exactly 1.
    Consecutive,
}

impl Versions {
    pub const ALL: [Versions; 4] =
        [Versions::Tags, Versions::Reusable, Versions::Revisions, Versions::Consecutive];

    pub fn name(self) -> &'static str {
        ["tags", "reusable", "revisions", "consecutive"][self as usize]
    }

    pub(crate) fn are_revisions(self) -> bool {
        matches!(self, Versions::Revisions | Versions::Consecutive)
    }
}

pub struct Schema {
    /// The code of each cell's name: a key or the id of a lease. It is nil for the compacted revision.
    pub names: Vec<i64>,
    /// The number of keys. With 2 keys, cells 0 and 1 are those, cell 2 is the compacted revision, and the
    /// leases start at cell 3.
    pub key_count: Key,
    /// For each lease, the keys that are ever attached to it.
    pub leased: Vec<Vec<Key>>,
    /// Whether all keys are absent at first. If not, the initial entries are unknown.
    pub starts_empty: bool,
    /// Whether the history uses `created`. If not, states that differ only in it are merged.
    pub has_created: bool,
    /// The same for `writes`.
    pub has_writes: bool,
}

impl Schema {
    pub fn compaction(&self) -> Key {
        self.key_count
    }

    pub fn is_lease(&self, cell: Key) -> bool {
        cell > self.key_count
    }

    /// Returns the keys that are ever attached to a cell; none unless it is a lease.
    pub(crate) fn leased_keys(&self, cell: Key) -> &[Key] {
        if self.is_lease(cell) { &self.leased[(cell - self.key_count - 1) as usize] } else { &[] }
    }
}
