//! The state of each process (client) while a history is read, and the check of the field `index`.
//!
//! A process has at most one pending operation, so the reader finds the invocation of a completion by looking
//! up its process here. That happens for every event, so the usual processes, small integers and strings,
//! index a vector.

use std::collections::HashMap;

use super::error::ReadError;
use super::pool::{ATOM_BASE, NIL};

/// Sentinel for "no row".
pub const NONE: u32 = u32::MAX;

/// The state of a process after its latest event.
#[derive(Clone)]
pub struct ProcessState {
    pub process: i64,
    /// The row of its pending operation, or NONE.
    pub pending: u32,
    /// The time of its last event; initially `i64::MIN`.
    pub time: i64,
    /// The line of its last event.
    pub line: u64,
    /// The field `index` of its last event, if events have one.
    pub index: Option<i64>,
    /// Only with `--disk`: the end time of its last operation that was moved to disk. Its next operation must
    /// not begin earlier.
    pub drained_end: i64,
    /// The key of that operation.
    pub drained_key: i64,
    /// That operation, if it ended later than it began.
    pub lasting: Option<Lasting>,
}

/// An operation that takes some time, remembered because a later line may belong before it.
///
/// ```text
/// line 1   ann: put(x) from 5 to 9
/// line 2   ann: get(y) from 5 to 5
/// ```
///
/// A process makes one call at a time, so the get came first. `out_of_core` stores a `Lasting` at line 1, and
/// uses it at line 2 to accept the get and to order it before the put.
#[derive(Clone, Copy)]
pub struct Lasting {
    pub begin: i64,
    pub line: i64,
    /// Whether the process is known to have ended another call at `begin`. In the example, line 2 sets it.
    pub back_to_back: bool,
}

#[derive(Default)]
pub struct Processes {
    /// For a process that is a small integer, its index in `all` plus one; 0 if it is unseen.
    numbers: Vec<u32>,
    /// The same for a process that is an atom, by its code minus `ATOM_BASE`.
    atoms: Vec<u32>,
    /// The same for all other processes.
    others: HashMap<i64, u32>,
    pub all: Vec<ProcessState>,
}

/// The most entries of `numbers` and of `atoms`. A process beyond them goes into `others`.
const SMALL: usize = 1 << 16;

impl Processes {
    /// Returns the state of a process, creating it on first use.
    pub fn state_mut(&mut self, process: i64) -> &mut ProcessState {
        let new = ProcessState {
            process,
            pending: NONE,
            time: i64::MIN,
            line: 0,
            index: None,
            drained_end: i64::MIN,
            drained_key: NIL,
            lasting: None,
        };
        let next = self.all.len() as u32 + 1;
        let (known, first) =
            if process < ATOM_BASE { (&mut self.numbers, 0) } else { (&mut self.atoms, ATOM_BASE) };
        let number = match usize::try_from(process - first) {
            Ok(at) if at < SMALL => {
                if known.len() <= at {
                    known.resize(at + 1, 0);
                }
                &mut known[at]
            }
            _ => self.others.entry(process).or_insert(0),
        };
        if *number == 0 {
            *number = next;
            self.all.push(new);
        }
        &mut self.all[*number as usize - 1]
    }
}

/// Checks that the field `index`, by which Jepsen numbers its events, increases.
#[derive(Default)]
pub struct Indices {
    first: Option<i64>,
    last: Option<i64>,
    /// Whether each process numbers its own events. If so, only the line order relates events of different
    /// processes.
    pub by_process: bool,
}

impl Indices {
    /// Checks the index of the next event. `before` is the previous index in the same process.
    ///
    /// Indices are treated as per process once a second process starts with the history's first index. So
    /// ann 0, ann 1, bob 0 is valid, whereas ann 0, ann 2, bob 1 is an error.
    pub fn check(&mut self, index: i64, before: Option<i64>, line: u64) -> Result<(), ReadError> {
        self.by_process |= before.is_none() && self.first == Some(index);
        let last = if self.by_process { before } else { self.last };
        if let Some(last) = last.filter(|&last| index <= last) {
            let message = if index == last { "duplicate index" } else { "indices run backwards: index" };
            let message = format!("{message} {index} follows index {last}");
            let fix = "put the lines in the order of their indices, or leave the indices out if the lines are right";
            return Err(ReadError::line(line, message).fix(fix));
        }
        self.first = self.first.or(Some(index));
        self.last = Some(index);
        Ok(())
    }
}
