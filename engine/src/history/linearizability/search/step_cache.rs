//! A cache of the sequential specification's transitions, so that Python runs once per distinct (state,
//! class). For a register, the entries could stand for:
//!
//! ```text
//! state     class          successor states
//! value 1   write(2)       value 2
//! value 1   read() -> 1    value 1
//! value 1   read() -> 2    none: the class is disabled
//! ```
//!
//! A nondeterministic specification may have several successors.

use crate::util::hashing::hash;

pub const DISABLED: u32 = u32::MAX;
const UNKNOWN: u32 = u32::MAX - 1;
/// Flags an entry with several successor states. The other bits index `successor_lists`.
const MULTIPLE: u32 = 1 << 31;
/// The key of an unused hash table slot.
const EMPTY: u64 = u64::MAX;

/// The successors of one (state, class), in 32 bits:
///
/// ```text
/// below MULTIPLE    the only successor state
/// MULTIPLE + i      the states in successor_lists[i]
/// DISABLED          no successor
/// UNKNOWN           not cached
/// ```
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct StepEntry(u32);

impl StepEntry {
    pub fn is_disabled(self) -> bool {
        self.0 == DISABLED
    }

    pub fn is_cached(self) -> bool {
        self.0 != UNKNOWN
    }
}

/// An open-addressing hash table keyed by (state, class). `keys` and `entries` have one item per slot, and
/// their length is a power of two. An unused slot has the entry `UNKNOWN`, so a lookup needs no test for a
/// miss.
pub struct SpecStepCache {
    keys: Vec<u64>,
    entries: Vec<u32>,
    count: usize,
    successor_lists: Vec<Box<[u32]>>,
}

impl Default for SpecStepCache {
    fn default() -> Self {
        SpecStepCache {
            keys: vec![EMPTY; 64],
            entries: vec![UNKNOWN; 64],
            count: 0,
            successor_lists: Vec::new(),
        }
    }
}

#[inline]
fn key_of(state: u32, class: u32) -> u64 {
    u64::from(state) << 32 | u64::from(class)
}

impl SpecStepCache {
    pub fn len(&self) -> usize {
        self.count
    }

    /// Returns the slot that has a key, or else the empty one where it belongs.
    #[inline]
    fn find_slot(&self, key: u64) -> usize {
        let mask = self.keys.len() - 1;
        let mut slot = hash(key) as usize & mask;
        while self.keys[slot] != key && self.keys[slot] != EMPTY {
            slot = (slot + 1) & mask;
        }
        slot
    }

    #[inline]
    pub fn entry(&self, state: u32, class: u32) -> StepEntry {
        StepEntry(self.entries[self.find_slot(key_of(state, class))])
    }

    #[inline]
    pub fn states<'a>(&'a self, entry: &'a StepEntry) -> &'a [u32] {
        match entry.0 {
            DISABLED | UNKNOWN => &[],
            state if state < MULTIPLE => std::slice::from_ref(&entry.0),
            flagged => &self.successor_lists[(flagged - MULTIPLE) as usize],
        }
    }

    pub fn insert(&mut self, state: u32, class: u32, states: &[u32]) {
        let entry = match states {
            [] => DISABLED,
            [only] => *only,
            several => {
                self.successor_lists.push(several.into());
                MULTIPLE + (self.successor_lists.len() - 1) as u32
            }
        };
        // Keep the table at most two thirds full.
        if 3 * self.count >= 2 * self.keys.len() {
            self.grow();
        }
        let key = key_of(state, class);
        let slot = self.find_slot(key);
        self.count += usize::from(self.keys[slot] == EMPTY);
        self.keys[slot] = key;
        self.entries[slot] = entry;
    }

    fn grow(&mut self) {
        let size = self.keys.len() * 2;
        let keys = std::mem::replace(&mut self.keys, vec![EMPTY; size]);
        let entries = std::mem::replace(&mut self.entries, vec![UNKNOWN; size]);
        for (key, entry) in keys.into_iter().zip(entries).filter(|(key, _)| *key != EMPTY) {
            let slot = self.find_slot(key);
            self.keys[slot] = key;
            self.entries[slot] = entry;
        }
    }
}
