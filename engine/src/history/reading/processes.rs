//! Per-process state kept while a history is recorded.

use super::pool::{ATOM_BASE, NIL};
use std::collections::HashMap;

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
    /// The index of its last event, if events have indices.
    pub index: Option<i64>,
    /// The end time and the key of its last drained operation.
    pub drained: (i64, i64),
}

/// All processes of a history.
#[derive(Default)]
pub struct Processes {
    /// Maps a small integer process ID to its index in `all` plus one, or 0 if unseen. `atoms` does the same
    /// for atoms.
    numbers: Vec<u32>,
    atoms: Vec<u32>,
    others: HashMap<i64, u32>,
    pub all: Vec<ProcessState>,
}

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
            drained: (i64::MIN, NIL),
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
