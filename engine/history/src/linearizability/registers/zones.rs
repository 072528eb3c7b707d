//! The zones of a register, and the test for two conflicting ones.
//!
//! ```text
//! write(1) from 1 to 2, read() -> 1 from 5 to 6    forward zone 2 to 5
//! write(2) from 3 to 4                             backward zone 3 to 4
//! ```
//!
//! A block occupies all of a forward zone, but needs only one point of a backward zone, in which all its
//! operations are open at once. Hence two forward zones must not overlap, and a backward zone must not lie
//! inside a forward one, as it does here.

use crate::linearizability::history::{Event, OPEN, Operation};
use crate::linearizability::verdict::{Rule, Verdict};

/// In place of the index of an operation: none.
pub const NONE: u32 = u32::MAX;
/// In place of an index or a row: the write of the register's initial value, which is not in the history.
pub const INITIAL: u32 = u32::MAX - 1;

#[derive(Clone, Copy, Debug)]
pub struct Zone {
    pub first_return: Event,
    pub last_invocation: Event,
}

impl Zone {
    /// Returns the zone of the write of the initial value. It is at position 0, before any operation.
    pub fn initial() -> Zone {
        Zone { first_return: Event::new(0, INITIAL), last_invocation: Event::new(0, INITIAL) }
    }

    /// Returns the zone of no operations. Its bounds are the neutral elements of `add` and `merge`.
    pub fn empty() -> Zone {
        Zone { first_return: Event::new(OPEN, NONE), last_invocation: Event::new(0, NONE) }
    }

    pub fn add(&mut self, op_index: u32, operation: &Operation) {
        self.first_return = self.first_return.min(Event::new(operation.returned, op_index));
        self.last_invocation = self.last_invocation.max(Event::new(operation.invoked, op_index));
    }

    pub fn merge(&mut self, other: &Zone) {
        self.first_return = self.first_return.min(other.first_return);
        self.last_invocation = self.last_invocation.max(other.last_invocation);
    }

    fn is_forward(&self) -> bool {
        self.first_return.position < self.last_invocation.position
    }

    /// Returns the history rows of its two bounding operations. An index beyond `operations` is that of the
    /// initial value, and gives `INITIAL`.
    fn rows(&self, operations: &[Operation]) -> [u32; 2] {
        let ends = [self.first_return.op_index, self.last_invocation.op_index];
        ends.map(|op_index| operations.get(op_index as usize).map_or(INITIAL, |operation| operation.row))
    }
}

pub fn find_conflict(operations: &[Operation], zones: Vec<Zone>) -> Option<Verdict> {
    let (mut forward, backward): (Vec<Zone>, Vec<Zone>) = zones.into_iter().partition(Zone::is_forward);
    forward.sort_unstable_by_key(|zone| zone.first_return);
    let violation = |rule, first: &Zone, other: &Zone| {
        let rows = [first.rows(operations), other.rows(operations)];
        Some(Verdict::Violated(rule, rows.concat()))
    };
    // The forward zones are sorted by their starts, so if any two overlap, two neighbours do.
    for pair in forward.windows(2) {
        if pair[1].first_return.position < pair[0].last_invocation.position {
            return violation(Rule::Overlap, &pair[0], &pair[1]);
        }
    }
    // A backward zone starts at its `last_invocation`, and ends at its `first_return`.
    // The forward zones are disjoint, so only the last that starts before a backward zone can contain it.
    for zone in &backward {
        let count =
            forward.partition_point(|other| other.first_return.position < zone.last_invocation.position);
        if count > 0 && zone.first_return.position < forward[count - 1].last_invocation.position {
            return violation(Rule::Inside, &forward[count - 1], zone);
        }
    }
    None
}
