//! The input of the type-specific linearizability checks: the operations of one object, such as one register.
//!
//! The algorithms index arrays by time. So `assign_positions` replaces the times of an object's invocations
//! and completions by event positions, which count those events from 1:
//!
//! ```text
//! times         positions
//! 100 to 350    1 to 4
//! 200 to 300    2 to 3
//! 400, pending  5 to OPEN
//! ```

/// The completion position of a pending operation: after all other events.
pub const OPEN: u32 = u32::MAX;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Role {
    /// Read, peek or contains.
    Read,
    /// Write, enqueue, push, insert or add.
    Put,
    /// Dequeue, pop, poll or remove.
    Take,
    CompareAndSet,
    /// A read of a whole set, which returns all its elements.
    Scan,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Response {
    Pending,
    /// A completion without a Boolean result.
    Done,
    /// A Boolean result, such as whether a compare-and-set succeeded or a set has an element.
    True,
    False,
}

/// An operation that took effect or may have; 40 bytes.
#[derive(Clone, Copy, Debug)]
pub struct Operation {
    /// The history row.
    pub row: u32,
    /// Positions among the object's events, from 1. All are distinct, except for `OPEN`.
    pub invoked: u32,
    pub returned: u32,
    pub role: Role,
    pub response: Response,
    /// The code of the value written or returned; `NIL` for an empty result.
    pub value: i64,
    /// The expected value of a compare-and-set, whose new value is `value`.
    pub expected: i64,
}

impl Operation {
    pub(crate) fn is_pending(&self) -> bool {
        self.response == Response::Pending
    }

    pub(crate) fn is_failed_compare(&self) -> bool {
        self.role == Role::CompareAndSet && self.response == Response::False
    }
}

/// A point in time, and the operation whose invocation or completion determines it. Ordered by position.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Event {
    pub position: u32,
    /// An index into the object's operations.
    pub op_index: u32,
}

impl Event {
    pub fn new(position: u32, op_index: u32) -> Event {
        Event { position, op_index }
    }
}

/// Numbers the events from 1 and sorts the operations by invocation.
///
/// `times` has each operation's invocation and completion time (`i64::MAX` if pending). No two events may
/// have the same time.
pub fn assign_positions(operations: &mut Vec<Operation>, times: &[(i64, i64)]) {
    let mut sorted = Vec::with_capacity(operations.len());
    // For each operation, its index in `sorted`. An invocation sets it, and the later completion uses it.
    let mut sorted_indices = vec![0_u32; operations.len()];
    for (position, event) in (1_u32..).zip(sort_events(times)) {
        let index = event as usize / 2;
        if event % 2 == 0 {
            sorted_indices[index] = sorted.len() as u32;
            sorted.push(Operation { invoked: position, returned: OPEN, ..operations[index] });
        } else {
            sorted[sorted_indices[index] as usize].returned = position;
        }
    }
    *operations = sorted;
}

/// Returns the event ids in time order: 2i for the invocation of operation i, and 2i + 1 for its completion.
fn sort_events(times: &[(i64, i64)]) -> Vec<u32> {
    const MAX_TABLE_ENTRIES_PER_OPERATION: usize = 8;
    let timed_events = times.iter().zip(0_u32..).flat_map(|(&(invoked, returned), index)| {
        [(invoked, 2 * index), (returned, 2 * index + 1)].into_iter().filter(|&(time, _)| time != i64::MAX)
    });
    let last = timed_events.clone().map(|(time, _)| time).max().unwrap_or(0);
    let first = timed_events.clone().map(|(time, _)| time).min().unwrap_or(0);
    let span = last.saturating_sub(first) as usize;
    if span > MAX_TABLE_ENTRIES_PER_OPERATION * times.len() {
        let mut events: Vec<(i64, u32)> = timed_events.collect();
        events.sort_unstable();
        return events.into_iter().map(|(_, event)| event).collect();
    }
    // The times are dense, so a table with one entry per time sorts them in linear time.
    // Here `OPEN` only marks a time without an event.
    let mut table = vec![OPEN; span + 1];
    for (time, event) in timed_events {
        table[(time - first) as usize] = event;
    }
    table.retain(|&event| event != OPEN);
    table
}
