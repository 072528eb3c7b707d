//! Reader for Plume's format: one event per line, `r(key,value,session,transaction)` or `w(...)`.
//!
//! Transaction -1 marks aborted events. The lines of different transactions may be interleaved, but all
//! events of a transaction must have the same session.

use std::collections::HashMap;

use super::history::{FormatError, History, InterruptPoller};
use super::text::{Lines, excerpt, integer, number};
use crate::history::reading::{FAIL, OK};
use crate::util::csr::RowOffsets;

/// The transaction ID shared by all aborted events.
const ABORTED: i64 = -1;

/// Parses a file in Plume's format.
pub fn read(file: &[u8], poller: &InterruptPoller) -> Result<History, FormatError> {
    let mut history = History::default();
    let mut rows: HashMap<i64, u32> = HashMap::new();
    let mut owner: Vec<u32> = Vec::new();
    let mut last: Option<(i64, i64, u32)> = None;
    let mut lines = Lines::new(file);
    while let Some(line) = lines.next() {
        poller.tick()?;
        if line.is_empty() {
            continue;
        }
        let Some((write, parts)) = parse_event(line) else {
            return Err(lines.error_here(format!("expected an event such as r(1,2,3,4): {}", excerpt(line))));
        };
        let key = integer(&mut history.pool, parts[0]);
        let value = integer(&mut history.pool, parts[1]);
        let (Some(key), Some(value), Some(session), Some(id)) =
            (key, value, number(parts[2]), number(parts[3]))
        else {
            return Err(lines.error_here(format!("expected four integers: {}", excerpt(line))));
        };
        if !(ABORTED..1 << 60).contains(&id) || !(-1..1 << 60).contains(&session) {
            return Err(lines.error_here(format!("invalid session or transaction number: {}", excerpt(line))));
        }
        if id == ABORTED && !write {
            history.note("reads that were aborted", 1);
            continue; // reads of aborted transactions are not checked
        }
        let row = match last {
            Some((of, same, row)) if (of, same) == (session, id) => row,
            _ => {
                let next = history.process.len() as u32;
                let row = if id == ABORTED { next } else { *rows.entry(id).or_insert(next) };
                if row == next {
                    let outcome = if id == ABORTED { FAIL } else { OK };
                    history.transaction(session, outcome, lines.number);
                }
                row
            }
        };
        let of = history.process[row as usize];
        if of != session {
            return Err(lines.error_here(format!("transaction {id} belongs to session {of}, not {session}")));
        }
        last = Some((session, id, row));
        owner.push(row);
        history.kind.push(u8::from(write));
        history.key.push(key);
        history.value.push(value);
    }
    group_by_transaction(&mut history, &owner);
    Ok(history.finish_transactions())
}

/// Parses a line into a write flag and its four fields.
fn parse_event(line: &[u8]) -> Option<(bool, [&[u8]; 4])> {
    let write = match line.first()? {
        b'r' => false,
        b'w' => true,
        _ => return None,
    };
    let inside = line[1..].strip_prefix(b"(")?.strip_suffix(b")")?;
    let mut parts = inside.split(|&b| b == b',');
    let four = [parts.next()?, parts.next()?, parts.next()?, parts.next()?];
    parts.next().is_none().then_some((write, four.map(<[u8]>::trim_ascii)))
}

/// Groups the micro-operations by transaction, preserving file order (counting sort).
fn group_by_transaction(history: &mut History, owner: &[u32]) {
    let offsets = RowOffsets::count(history.process.len(), owner.iter().copied());
    history.offsets = offsets.as_slice().iter().map(|&offset| i64::from(offset)).collect();
    if !owner.is_sorted() {
        let mut order = vec![0; owner.len()];
        offsets.scatter(owner.iter().copied().zip(0_usize..), |index, at| order[index] = at);
        history.kind = order.iter().map(|&at| history.kind[at]).collect();
        history.key = order.iter().map(|&at| history.key[at]).collect();
        history.value = order.iter().map(|&at| history.value[at]).collect();
    }
}
