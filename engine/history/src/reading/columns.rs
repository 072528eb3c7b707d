//! A history as columns, with one row per operation; mirrors `dscheck.histories.history`.
//!
//! If ann writes 5 while bob reads it, the rows are:
//!
//! ```text
//! process  function  outcome  key  argument  result  invoked  returned
//! ann      write     OK       NIL  5         NIL     0        2
//! bob      read      OK       NIL  NIL       5       1        3
//! ```
//!
//! A transaction is one row, and its micro-operations have columns of their own.

use super::Pool;
use super::index_gaps::IndexGaps;
use super::pool::NIL;

/// Sentinel for a missing position, time or timestamp, such as that of a completion that was not recorded.
pub const NEVER: i64 = i64::MAX;

/// The outcomes: it took effect, it did not, or it may have. They must match `dscheck.histories.history`.
pub const OK: u8 = 0;
pub const FAIL: u8 = 1;
pub const INFO: u8 = 2;

/// The rows are in invocation order. Unused columns are empty.
#[derive(Default)]
pub struct Columns {
    pub process: Vec<i64>,
    /// Index into `functions`.
    pub function: Vec<u16>,
    pub outcome: Vec<u8>,
    pub key: Vec<i64>,
    pub argument: Vec<i64>,
    /// For outcomes other than OK, this holds the code of the error text until `take_errors` is called.
    pub result: Vec<i64>,
    /// Event positions.
    pub invoked: Vec<i64>,
    pub returned: Vec<i64>,
    /// The line of the invocation in the file, from 1.
    pub line: Vec<i64>,
    /// Nanoseconds; empty if the file has no times.
    pub invoke_time: Vec<i64>,
    pub return_time: Vec<i64>,
    /// The database's own timestamps of the transactions; empty if the file has none.
    pub begin_stamp: Vec<i64>,
    pub commit_stamp: Vec<i64>,
    /// A map of the further fields that Jepsen's checkers use, or NIL; empty if the file has none.
    pub extra: Vec<i64>,
    /// The lines of the invocations that are marked as final reads.
    pub final_lines: Vec<i64>,
    /// In an excerpt: the rows of the calls that began before it. Their `invoked` is only a placeholder.
    pub earlier_rows: Vec<i64>,
    pub index_gaps: IndexGaps,
    /// Row i owns the micro-operations `micro_ends[i - 1]..micro_ends[i]`. Empty if there are no
    /// transactions.
    pub micro_ends: Vec<i64>,
    /// Per micro-operation: its kind (see `micro_operations`), key and value.
    pub micro_kind: Vec<u8>,
    pub micro_key: Vec<i64>,
    pub micro_value: Vec<i64>,
    pub functions: Vec<String>,
    pub notes: Vec<Note>,
    /// Whether only completions were recorded, so that the real-time order is unknown.
    pub unordered: bool,
    pub warnings: Vec<String>,
    pub skipped: Skipped,
    pub pool: Pool,
    /// Only in the formats of `foreign`: the data type that the file declares, and counts of irregularities.
    pub datatype: String,
    pub counts: Vec<(&'static str, u64)>,
}

/// The parts of a file that became neither an operation nor a note.
#[derive(Default)]
pub struct Skipped {
    /// The names of unused fields, at most `MAX_FIELDS`.
    pub fields: Vec<String>,
    /// The number of lines from other loggers.
    pub lines: u64,
    /// The number of those lines that look like an operation, and so may hide a violation.
    pub events: u64,
}

impl Skipped {
    const MAX_FIELDS: usize = 32;

    pub(crate) fn field(&mut self, name: &str) {
        if self.fields.len() < Self::MAX_FIELDS && !self.fields.iter().any(|known| known == name) {
            self.fields.push(name.to_owned());
        }
    }
}

impl Columns {
    /// Appends a row with an indeterminate outcome, but no positions or times, and returns its index.
    #[inline]
    pub(crate) fn push_row(
        &mut self,
        process: i64,
        function: u16,
        key: i64,
        argument: i64,
        line: u64,
    ) -> usize {
        self.process.push(process);
        self.function.push(function);
        self.outcome.push(INFO);
        self.key.push(key);
        self.argument.push(argument);
        self.result.push(NIL);
        self.line.push(line as i64);
        self.line.len() - 1
    }

    /// Removes the errors from the results, and returns their rows and their codes.
    pub fn take_errors(&mut self) -> (Vec<i64>, Vec<i64>) {
        let rows = self.outcome.iter().zip(&mut self.result).enumerate();
        rows.filter(|(_, (outcome, result))| **outcome != OK && **result != NIL)
            .map(|(row, (_, result))| (row as i64, std::mem::replace(result, NIL)))
            .unzip()
    }

    /// Returns the approximate memory use in bytes.
    pub fn size(&self) -> usize {
        // A row takes about ten words, and a micro-operation two.
        let words = 10 * self.process.len() + 2 * self.micro_kind.len();
        8 * (words + self.pool.items.len() + self.pool.atom_ends.len()) + self.pool.atom_bytes.len()
    }
}

pub struct Note {
    pub line: u64,
    /// The event type as written in the file: begin, end, info, ...
    pub phase: String,
    pub name: String,
    /// The value code of the note's details.
    pub detail: i64,
    /// The position of the next invocation or completion.
    pub position: i64,
    /// The time in nanoseconds, or NEVER if there is none.
    pub time: i64,
}
