//! Parses the test format of AWDIT, a checker of isolation levels. Each line has one micro-operation, as `r
//! key value` or `w key value`.
//!
//! ```text
//! w 1 5           session 0, first transaction:   w(1, 5); w(2, 6)
//! w 2 6
//! -----
//! r 1 5           session 0, second transaction:  r(1) = 5
//! =====
//! r 2 6           session 1, first transaction:   r(2) = 6
//! ```
//!
//! A line of `-` ends a transaction, and a line of `=` ends a session. All transactions are committed.

use super::InterruptPoller;
use super::text::{Lines, excerpt, integer};
use crate::reading::{Columns, OK, READ, ReadError, WRITE};

pub fn read(file: &[u8], poller: &InterruptPoller) -> Result<Columns, ReadError> {
    let mut history = Columns::default();
    let mut session = 0;
    let mut first_line = None; // of the current transaction
    let mut lines = Lines::new(file);
    while let Some(line) = lines.next() {
        poller.tick()?;
        let separator =
            line.first().filter(|first| b"-=".contains(first) && line.iter().all(|b| b == *first));
        if let Some(separator) = separator {
            if let Some(line) = first_line.take() {
                history.add_transaction(session, OK, line);
            }
            session += i64::from(*separator == b'=');
            continue;
        }
        if line.is_empty() {
            continue;
        }
        let mut parts = line.split(u8::is_ascii_whitespace).filter(|part| !part.is_empty());
        let kind = match parts.next() {
            Some(b"r") => READ,
            Some(b"w") => WRITE,
            _ => {
                return Err(lines.error_here(format!("expected an event such as `r 1 2`: {}", excerpt(line))));
            }
        };
        let key = parts.next().and_then(|part| integer(&mut history.pool, part));
        let value = parts.next().and_then(|part| integer(&mut history.pool, part));
        let (Some(key), Some(value), None) = (key, value, parts.next()) else {
            return Err(
                lines.error_here(format!("an event has a key and a value, two numbers: {}", excerpt(line)))
            );
        };
        first_line.get_or_insert(lines.number);
        history.add_step(kind, key, value);
    }
    if let Some(line) = first_line.take() {
        history.add_transaction(session, OK, line);
    }
    Ok(history)
}
