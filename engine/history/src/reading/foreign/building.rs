//! What the parsers of research checkers' formats share: adding rows, and interrupt polling.
//!
//! A parser of transactions calls `add_step` for each micro-operation, and then `add_transaction`, which
//! makes a row of them. The transactions `w(1, 5); r(2) = 0` and `r(1) = 5` become:
//!
//! ```text
//! micro_ends   2 3
//! micro_kind   WRITE READ READ
//! micro_key    1     2    1
//! micro_value  5     0    5
//! ```

use std::cell::Cell;

use crate::reading::{Columns, INFO, NEVER, NIL, ReadError};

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
    pub(crate) fn tick(&self) -> Result<(), ReadError> {
        let ticks = self.ticks.get().wrapping_add(1);
        self.ticks.set(ticks);
        if ticks.is_multiple_of(Self::POLL_INTERVAL) && !(self.should_continue)() {
            return Err(ReadError::line(0, "interrupted"));
        }
        Ok(())
    }
}

impl Columns {
    pub(crate) fn intern_function(&mut self, name: &str) -> u16 {
        let at = self.functions.iter().position(|known| known == name);
        at.unwrap_or_else(|| {
            self.functions.push(name.into());
            self.functions.len() - 1
        }) as u16
    }

    /// These formats have no real time, so the positions only give the order within each process.
    pub(crate) fn add_transaction(&mut self, process: i64, outcome: u8, line: u64) {
        let function = self.intern_function("txn");
        let row = self.push_row(process, function, NIL, NIL, line);
        self.outcome[row] = outcome;
        self.invoked.push(2 * row as i64);
        self.returned.push(if outcome == INFO { NEVER } else { 2 * row as i64 + 1 });
        self.micro_ends.push(self.micro_kind.len() as i64);
        self.unordered = true;
    }

    pub(crate) fn add_step(&mut self, kind: u8, key: i64, value: i64) {
        self.micro_kind.push(kind);
        self.micro_key.push(key);
        self.micro_value.push(value);
    }

    /// Adds `times` to the count of an irregularity. A count of zero is not created.
    pub(crate) fn count(&mut self, name: &'static str, times: u64) {
        if let Some((_, count)) = self.counts.iter_mut().find(|(known, _)| *known == name) {
            *count += times;
        } else if times > 0 {
            self.counts.push((name, times));
        }
    }

    pub(crate) fn unsigned(&mut self, value: u64) -> i64 {
        match i64::try_from(value) {
            Ok(small) => self.pool.integer(small),
            Err(_) => self.pool.digits(&value.to_string()),
        }
    }
}
