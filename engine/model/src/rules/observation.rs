//! Observations (the ways in which a method can read the state) and blind updates.
//!
//! The engine reuses a run of a method for every state in which it would observe the same, so the less an
//! observation reveals, the more states the run covers:
//!
//! ```text
//! Python                recorded as
//! s.term                Observation::Slot, the value itself
//! s.acks >= 2           Observation::View, which reveals only true or false
//! len(self.voters)      Observation::Size
//! for v in self.voters  Observation::Next, once for each member and once for the end
//! s.acks.add(1)         a BlindUpdate, which increments the counter and observes nothing
//! ```

use dscheck_util::replicas::LoggedVec;
use dscheck_util::replicate;
use serde::{Deserialize, Serialize};

/// A table entry that Python has not filled yet.
const UNDEFINED: u32 = u32::MAX;

/// One read of the state. Its value is a number.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Observation {
    /// The value of the slot with this number.
    Slot(u32),
    /// The result of the `View` with this number.
    View(u32),
    /// The number of members of the `Group` with this number.
    Size(u32),
    /// The 1-based position of the first member of a group after position `after`, or 0 if there is none. If
    /// the slots hold 0, 1, 0, 1, it is 2 after 0, 4 after 2, and 0 after 4.
    ///
    /// A group grows when the search meets a new element. The new slot holds 0 in all earlier states, so this
    /// value stays the same in them.
    Next { group: u32, after: u32 },
}

replicate!(whole Observation);

/// A growing, ordered list of slots that encodes a set. Each slot stands for one element, which is a member
/// unless the slot holds 0.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Group {
    pub slots: LoggedVec<u32>,
    /// The trees that observe the group.
    pub observers: Vec<u32>,
    /// For member choices: the place of each of the first slots in the order of iteration.
    pub ranks: Vec<u32>,
}

replicate!(Group { slots; whole observers, ranks });

/// A group that a slot belongs to, and its position there, from 1.
#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Membership {
    pub group: u32,
    pub position: u32,
}

/// A function of one slot's value, as a table. It is unrelated to a model's `@view`.
#[derive(Clone, Serialize, Deserialize)]
pub struct View {
    pub slot: u32,
    /// Indexed by the slot's value.
    pub results: LoggedVec<u32>,
}

replicate!(View { slot, results });

/// A blind update: a function applied to one slot without observing its value, as a table filled on demand.
#[derive(Clone, Serialize, Deserialize)]
pub struct BlindUpdate {
    pub slot: u32,
    /// The new value for each old one, or `UNDEFINED`.
    pub table: LoggedVec<u32>,
}

replicate!(BlindUpdate { slot, table });

impl BlindUpdate {
    pub(crate) fn define(&mut self, before: u32, after: u32) {
        self.table.grow(before as usize + 1, UNDEFINED);
        self.table[before as usize] = after;
    }

    pub(crate) fn defined_count(&self) -> usize {
        self.table.iter().filter(|&&after| after != UNDEFINED).count()
    }

    /// Returns the new value, or `None` if Python must first compute it.
    #[inline]
    pub(crate) fn apply(&self, before: u32) -> Option<u32> {
        self.table.get(before as usize).copied().filter(|&after| after != UNDEFINED)
    }
}
