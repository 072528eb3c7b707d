//! What the parsers of research checkers' formats share: their result, their error, and interrupt polling.
//!
//! A parser of transactions calls `add_transaction` for each history row, `add_step` for each
//! micro-operation, and `end_steps` after the last one of a row. After the last row, it calls
//! `finish_transactions`. The transactions `w(1, 5); r(2) = 0` and `r(1) = 5` become:
//!
//! ```text
//! offsets  0 2 3
//! kind     WRITE READ READ
//! key      1     2    1
//! value    5     0    5
//! ```

use std::cell::Cell;

use crate::reading::{Atom, INFO, NEVER, NIL, Pool};

#[derive(Debug)]
pub struct FormatError {
    pub message: String,
    /// The 1-based line number, or 0 in binary formats.
    pub line: u64,
    /// The 0-based byte offset.
    pub byte: u64,
    /// The 0-based file index, for formats with several files.
    pub file: usize,
}

/// Polls a callback periodically, so that a long parse can be cancelled.
pub struct InterruptPoller<'a> {
    ticks: Cell<u32>,
    should_continue: &'a dyn Fn() -> bool,
}

impl<'a> InterruptPoller<'a> {
    /// The number of lines or records between polls; about 10 ms of parsing.
    const POLL_INTERVAL: u32 = 1 << 16;

    pub fn new(should_continue: &'a dyn Fn() -> bool) -> Self {
        InterruptPoller { ticks: Cell::new(0), should_continue }
    }

    /// Counts one line or record. Returns an error if parsing was cancelled.
    pub(crate) fn tick(&self) -> Result<(), FormatError> {
        let ticks = self.ticks.get().wrapping_add(1);
        self.ticks.set(ticks);
        if ticks % Self::POLL_INTERVAL == 0 && !(self.should_continue)() {
            return Err(FormatError { message: "interrupted".into(), line: 0, byte: 0, file: 0 });
        }
        Ok(())
    }
}

/// The operations of a file, in columns. Transaction rows have no argument, result or time.
#[derive(Default)]
pub struct History {
    pub process: Vec<i64>,
    /// An index into `names`.
    pub function: Vec<u16>,
    /// OK, FAIL, or INFO if it is unknown whether the operation took effect.
    pub outcome: Vec<u8>,
    pub argument: Vec<i64>,
    pub result: Vec<i64>,
    /// Event positions.
    pub invoked: Vec<i64>,
    /// NEVER if the outcome is INFO.
    pub returned: Vec<i64>,
    /// The times of invocation and completion as recorded in the file; empty if it has none.
    pub began: Vec<i64>,
    pub ended: Vec<i64>,
    pub line: Vec<i64>,
    /// Row i owns the micro-operations `offsets[i]..offsets[i + 1]` of the next three columns.
    pub offsets: Vec<i64>,
    pub kind: Vec<u8>,
    pub key: Vec<i64>,
    pub value: Vec<i64>,
    pub pool: Pool,
    pub names: Vec<&'static str>,
    /// The data type declared in the file, or empty if there is none.
    pub datatype: String,
    /// Irregularities to report to the user, with their counts.
    pub notes: Vec<(&'static str, u64)>,
}

impl History {
    pub(crate) fn intern_function(&mut self, name: &'static str) -> u16 {
        let at = self.names.iter().position(|known| *known == name);
        at.unwrap_or_else(|| {
            self.names.push(name);
            self.names.len() - 1
        }) as u16
    }

    pub(crate) fn add_transaction(&mut self, process: i64, outcome: u8, line: u64) {
        self.process.push(process);
        self.outcome.push(outcome);
        self.line.push(line as i64);
    }

    pub(crate) fn add_step(&mut self, kind: u8, key: i64, value: i64) {
        self.kind.push(kind);
        self.key.push(key);
        self.value.push(value);
    }

    /// Ends the micro-operations of the newest transaction. The parser must have pushed a 0 to `offsets`
    /// before the first transaction.
    pub(crate) fn end_steps(&mut self) {
        self.offsets.push(self.kind.len() as i64);
    }

    /// Adds `times` to the count of a note. A note with a count of zero is not created.
    pub(crate) fn note(&mut self, name: &'static str, times: u64) {
        if let Some((_, count)) = self.notes.iter_mut().find(|(known, _)| *known == name) {
            *count += times;
        } else if times > 0 {
            self.notes.push((name, times));
        }
    }

    pub(crate) fn unsigned(&mut self, value: u64) -> i64 {
        match i64::try_from(value) {
            Ok(small) => self.pool.integer(small),
            Err(_) => self.pool.atom(Atom::Integer(value.to_string().into())),
        }
    }

    /// Fills the function, argument, result and position columns, treating the transactions as sequential in
    /// row order. These formats have no real time, so the positions only give the order within each process.
    pub(crate) fn finish_transactions(mut self) -> Self {
        let rows = self.process.len();
        self.function = vec![self.intern_function("txn"); rows];
        self.argument = vec![NIL; rows];
        self.result = vec![NIL; rows];
        self.invoked = (0..rows as i64).map(|row| 2 * row).collect();
        self.returned =
            (0..rows).map(|row| if self.outcome[row] == INFO { NEVER } else { 2 * row as i64 + 1 }).collect();
        self
    }
}
