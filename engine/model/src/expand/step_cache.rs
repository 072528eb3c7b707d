//! A lossy cache of the effect of a step on one half of a stored state. An entry says, for example:
//!
//! ```text
//! outcome 7 turns the left half 120 into the left half 345
//! ```
//!
//! The effect of an outcome on a half does not depend on the other half, and the same halves occur in many
//! states. So most successors are found here, without editing any words and without lookups in the store.

const ENTRIES: usize = 1 << 16;

#[derive(Clone, Copy)]
struct StepEntry {
    key: u64,
    /// The id of the half after the outcome.
    after: u32,
}

/// Never a valid entry: node ids never reach the maximum.
const EMPTY: StepEntry = StepEntry { key: u64::MAX, after: 0 };

/// Direct-mapped: a new entry overwrites an old one.
#[derive(Default)]
pub struct StepCache {
    entries: Vec<StepEntry>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Half {
    Left,
    Right,
}

#[inline]
fn key(half: Half, node_id: u32, outcome: u32) -> u64 {
    u64::from(node_id) << 32 | u64::from(outcome) << 1 | u64::from(half == Half::Right)
}

#[inline]
fn bucket(key: u64) -> usize {
    (key.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> (u64::BITS - ENTRIES.trailing_zeros())) as usize
}

impl StepCache {
    /// Returns the id that the half `before` has after an outcome, if it is cached.
    #[inline]
    pub fn get(&self, half: Half, before: u32, outcome: u32) -> Option<u32> {
        let key = key(half, before, outcome);
        self.entries.get(bucket(key)).filter(|entry| entry.key == key).map(|entry| entry.after)
    }

    pub fn put(&mut self, half: Half, before: u32, outcome: u32, after: u32) {
        if self.entries.is_empty() {
            self.entries = vec![EMPTY; ENTRIES]; // lazily: one-word states have no halves
        }
        let key = key(half, before, outcome);
        self.entries[bucket(key)] = StepEntry { key, after };
    }
}
