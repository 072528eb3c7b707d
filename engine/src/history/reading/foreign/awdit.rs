//! Reader for AWDIT's test format: one event per line (`r key value`, `w key value`). Lines of `-` separate
//! transactions, and lines of `=` separate sessions.

use super::history::{FormatError, History, InterruptPoller};
use super::text::{Lines, excerpt, integer};
use crate::history::reading::OK;

/// Parses a file in AWDIT's test format.
pub fn read(file: &[u8], poller: &InterruptPoller) -> Result<History, FormatError> {
    let mut history = History::default();
    let mut session = 0;
    let mut inside = false;
    let mut lines = Lines::new(file);
    history.offsets.push(0);
    while let Some(line) = lines.next() {
        poller.tick()?;
        let separator =
            line.first().filter(|first| b"-=".contains(first) && line.iter().all(|b| b == *first));
        if let Some(separator) = separator {
            if inside {
                history.offsets.push(history.kind.len() as i64);
            }
            inside = false;
            session += i64::from(*separator == b'=');
            continue;
        }
        if line.is_empty() {
            continue;
        }
        let mut parts = line.split(u8::is_ascii_whitespace).filter(|part| !part.is_empty());
        let kind = match parts.next() {
            Some(b"r") => 0,
            Some(b"w") => 1,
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
        if !inside {
            history.transaction(session, OK, lines.number);
            inside = true;
        }
        history.kind.push(kind);
        history.key.push(key);
        history.value.push(value);
    }
    if inside {
        history.offsets.push(history.kind.len() as i64);
    }
    Ok(history.finish_transactions())
}
