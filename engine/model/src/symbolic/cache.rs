//! The lossy operation cache (computed table) of the decision diagrams.
//!
//! It maps an operation and two numbers to a result, such as (`Union`, set 12, set 40) to set 57. Diagrams
//! share their nodes, so a recursive operation meets the same arguments again and again.
//!
//! Some results, such as the successors of a set, depend on the rules, which grow during a search. Instead of
//! clearing the cache each time, the key of such a result includes a generation, which is then incremented.
//!
//! The results of one older generation stay useful. Suppose that saturation took S to T in generation 5, and
//! that the search then called `mark_fixpoint`. New steps lead to generation 6, in which `get` no longer
//! finds that result, but `get_at_fixpoint` does. Steps are only added, so all of T is still reachable from
//! S, and the saturation of S can start from T.

use dscheck_util::large_pages::advise_huge_pages;

/// A cached operation. The first three take two sets, and the next two a set and a relation. The others take
/// a set and a position, and apply only the rules that begin there or later.
#[derive(Clone, Copy, PartialEq, Eq)]
#[repr(u32)]
pub enum Op {
    Union = 1,
    Difference,
    Intersection,
    /// The successors of the set under the relation.
    Image,
    /// No state of the set satisfies the relation. Only the presence of the entry matters.
    Unsatisfiable,
    // The remaining operations also depend on the current rules.
    /// The states that one step leads to.
    Successors,
    /// The states of the set that enable a step.
    Enabled,
    /// The states that any number of steps lead to.
    Saturate,
    /// The set has been tested against the properties, and for states whose rules are not known yet. Only the
    /// presence of the entry matters.
    Probed,
}

impl Op {
    fn depends_on_rules(self) -> bool {
        self as u32 >= Op::Successors as u32
    }
}

#[derive(Clone, Copy, Default)]
struct CacheEntry {
    /// The operation with its generation, from `Cache::key`. It is 0 for a free entry.
    op: u32,
    a: u32,
    b: u32,
    result: u32,
}

/// The low bits of a key, which hold the operation. The higher ones hold the generation.
const OP_BITS: u32 = 4;
const INITIAL_ENTRIES: usize = 1 << 14;
/// One gigabyte.
const MAX_ENTRIES: usize = 1 << 26;

/// Direct-mapped: a new result overwrites an old one.
pub struct Cache {
    entries: Vec<CacheEntry>,
    /// The number of insertions since the cache last grew or was cleared.
    inserted: usize,
    /// Incremented whenever the rules change.
    generation: u32,
    /// The generation of the last `mark_fixpoint`; 0 if there is none, or the variable order has changed
    /// since.
    fixpoint_generation: u32,
    max_entries: usize,
}

fn allocate_entries(count: usize) -> Vec<CacheEntry> {
    let entries = vec![CacheEntry::default(); count];
    advise_huge_pages(&entries);
    entries
}

impl Cache {
    /// Creates a cache that grows to at most `bytes`.
    pub fn new(bytes: usize) -> Cache {
        let max_entries = (bytes / size_of::<CacheEntry>()).clamp(INITIAL_ENTRIES, MAX_ENTRIES);
        Cache {
            entries: allocate_entries(INITIAL_ENTRIES),
            inserted: 0,
            generation: 0,
            fixpoint_generation: 0,
            max_entries,
        }
    }

    #[inline]
    fn key(&self, op: Op) -> u32 {
        op as u32 | if op.depends_on_rules() { self.generation << OP_BITS } else { 0 }
    }

    #[inline]
    fn find(&self, key: u32, a: u32, b: u32) -> Option<u32> {
        let entry = self.entries[self.bucket(key, a, b)];
        (entry.op == key && entry.a == a && entry.b == b).then_some(entry.result)
    }

    #[inline]
    fn bucket(&self, op: u32, a: u32, b: u32) -> usize {
        let mixed = (u64::from(a) << 32 | u64::from(b))
            .wrapping_add(u64::from(op).wrapping_mul(0xD6E8_FEB8_6659_FD93));
        let hash = (mixed ^ (mixed >> 31)).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        (hash >> 24) as usize & (self.entries.len() - 1)
    }

    #[inline]
    pub fn get(&self, op: Op, a: u32, b: u32) -> Option<u32> {
        self.find(self.key(op), a, b)
    }

    pub(crate) fn get_at_fixpoint(&self, op: Op, a: u32, b: u32) -> Option<u32> {
        if self.fixpoint_generation == 0 {
            return None;
        }
        self.find(op as u32 | self.fixpoint_generation << OP_BITS, a, b)
    }

    #[inline]
    pub(crate) fn put(&mut self, op: Op, a: u32, b: u32, result: u32) {
        self.inserted += 1;
        // After more insertions than entries, results are being overwritten, so the table grows if it may.
        if self.inserted > self.entries.len() && self.entries.len() * 4 <= self.max_entries {
            self.grow();
        }
        let op = self.key(op);
        let bucket = self.bucket(op, a, b);
        self.entries[bucket] = CacheEntry { op, a, b, result };
    }

    fn grow(&mut self) {
        let old = std::mem::take(&mut self.entries);
        self.entries = allocate_entries(old.len() * 4);
        self.inserted = 0;
        for entry in old.into_iter().filter(|entry| entry.op != 0) {
            let bucket = self.bucket(entry.op, entry.a, entry.b);
            self.entries[bucket] = entry;
        }
    }

    pub(crate) fn invalidate_rules(&mut self) {
        self.generation += 1;
    }

    /// Records that saturation has reached a fixpoint under the current rules.
    pub fn mark_fixpoint(&mut self) {
        self.fixpoint_generation = self.generation;
    }

    /// Invalidates the results that depend on positions, because a variable was inserted into the order.
    /// These are the same operations that depend on the rules, but the last fixpoint is lost too.
    pub(crate) fn invalidate_positions(&mut self) {
        self.fixpoint_generation = 0;
        self.invalidate_rules();
    }

    pub fn clear(&mut self) {
        self.entries.fill(CacheEntry::default());
        self.inserted = 0;
    }

    pub fn bytes(&self) -> usize {
        self.entries.len() * size_of::<CacheEntry>()
    }
}
