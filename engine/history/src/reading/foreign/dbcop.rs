//! Parses the binary histories of dbcop, a checker of transactions. They are serialised by `bincode` 1:
//! little-endian, with a 64-bit length before each string and list, and no padding.
//!
//! ```text
//! history     = five u64 (id, and four counts), three strings (info, start, end), a list of sessions
//! session     = a list of transactions
//! transaction = a list of events, success: bool
//! event       = is_write: bool, key: u64, value: u64, success: bool
//!
//! [(true, 1, 5, true), (false, 2, 0, true)], true       becomes, committed:  w(1, 5); r(2) = 0
//! [(true, 1, 6, true)], false                           becomes, aborted:    w(1, 6)
//! ```
//!
//! An unsuccessful event of a successful transaction had no effect. If it is a write, it becomes a separate
//! aborted transaction, so that reading it is reported as an aborted read.

use super::InterruptPoller;
use crate::reading::{Columns, FAIL, OK, READ, ReadError, WRITE};

/// Sizes in bytes: exact for an event, minimum for a transaction and a session.
const EVENT: u64 = 18;
const TRANSACTION: u64 = 9;
const SESSION: u64 = 8;

struct Bytes<'a> {
    all: &'a [u8],
    at: usize,
}

impl<'a> Bytes<'a> {
    fn take(&mut self, count: usize) -> Result<&'a [u8], ReadError> {
        let from = self.at;
        let end = from.checked_add(count).filter(|&end| end <= self.all.len());
        let end = end.ok_or_else(|| self.error_here("the file ends in the middle of a value"))?;
        self.at = end;
        Ok(&self.all[from..end])
    }

    fn u64(&mut self) -> Result<u64, ReadError> {
        let mut word = [0; 8];
        word.copy_from_slice(self.take(8)?);
        Ok(u64::from_le_bytes(word))
    }

    fn bool(&mut self) -> Result<bool, ReadError> {
        match self.take(1)?[0] {
            0 => Ok(false),
            1 => Ok(true),
            other => {
                self.at -= 1;
                Err(self.error_here(&format!("a boolean must be 0 or 1, but this byte is {other}")))
            }
        }
    }

    /// Reads a length prefix and checks that the items, of at least `min_bytes` bytes each, fit in the rest
    /// of the file.
    fn length(&mut self, min_bytes: u64, kind: &str) -> Result<u64, ReadError> {
        let length = self.u64()?;
        let rest = (self.all.len() - self.at) as u64;
        if length > rest / min_bytes {
            self.at -= 8;
            return Err(
                self.error_here(&format!("{length} {kind} do not fit into the {rest} bytes that follow"))
            );
        }
        Ok(length)
    }

    fn text(&mut self) -> Result<(), ReadError> {
        let length = self.length(1, "bytes of a string")?;
        let from = self.at;
        let text = self.take(length as usize)?;
        if std::str::from_utf8(text).is_err() {
            self.at = from;
            return Err(self.error_here("a string is not UTF-8"));
        }
        Ok(())
    }

    fn error_here(&self, message: &str) -> ReadError {
        ReadError::line(self.at as u64, message)
    }
}

pub fn read(file: &[u8], poller: &InterruptPoller) -> Result<Columns, ReadError> {
    let mut bytes = Bytes { all: file, at: 0 };
    let mut history = Columns::default();
    for _ in 0..5 {
        bytes.u64()?;
    }
    for _ in ["info", "start", "end"] {
        bytes.text()?;
    }
    let mut failed_writes = Vec::new();
    let mut number = 0;
    for session in 0..bytes.length(SESSION, "sessions")? {
        for _ in 0..bytes.length(TRANSACTION, "transactions")? {
            poller.tick()?;
            number += 1;
            parse_transaction(&mut bytes, &mut history, session as i64, number, &mut failed_writes)?;
        }
    }
    if bytes.at < file.len() {
        let rest = file.len() - bytes.at;
        return Err(bytes.error_here(&format!("{rest} bytes follow the last session")));
    }
    Ok(history)
}

/// Parses a transaction, whose `number` serves as its line in reports. `failed_writes` is scratch space for
/// (key, value) pairs.
///
/// One transaction of the file becomes one or two of the history:
///
/// ```text
/// success   failed writes   successful events   becomes
/// true      none            any                 OK with the successful events
/// true      some            some                OK with the successful events, and FAIL with the writes
/// true      some            none                FAIL with the writes
/// false     any             any                 FAIL with the successful events and the failed writes
/// ```
fn parse_transaction(
    bytes: &mut Bytes,
    history: &mut Columns,
    session: i64,
    number: u64,
    failed_writes: &mut Vec<(i64, i64)>,
) -> Result<(), ReadError> {
    failed_writes.clear();
    let first = history.micro_kind.len(); // the number of micro-operations before this transaction
    for _ in 0..bytes.length(EVENT, "events")? {
        let write = bytes.bool()?;
        let (variable, value) = (bytes.u64()?, bytes.u64()?);
        let success = bytes.bool()?;
        let (key, value) = (history.unsigned(variable), history.unsigned(value));
        if success {
            history.add_step(if write { WRITE } else { READ }, key, value);
        } else if write {
            failed_writes.push((key, value));
        } else {
            history.count("reads that were aborted", 1);
        }
    }
    let success = bytes.bool()?;
    if success && (history.micro_kind.len() > first || failed_writes.is_empty()) {
        history.add_transaction(session, OK, number);
    }
    if !success || !failed_writes.is_empty() {
        for &(key, value) in failed_writes.iter() {
            history.add_step(WRITE, key, value);
        }
        history.add_transaction(session, FAIL, number);
    }
    Ok(())
}
