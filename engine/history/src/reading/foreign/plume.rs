//! Parses Plume's format: one read or write per line, as `r(key,value,session,transaction)` or `w(...)`.
//!
//! ```text
//! w(1,5,0,10)         session 0:  w(1, 5); r(2) = 0
//! r(1,5,1,11)         session 1:  r(1) = 5
//! r(2,0,0,10)         a further event of the first transaction, number 10
//! w(1,6,0,-1)         session 0:  w(1, 6), aborted
//! ```
//!
//! The lines of different transactions may be interleaved, but all events of a transaction must have the same
//! session. Aborted events all have the transaction -1, so adjacent ones of a session are taken as one
//! transaction.
//!
//! Each event is a micro-operation. They are first stored in file order, and are grouped by transaction at
//! the end.

use std::collections::HashMap;

use dscheck_util::csr::RowOffsets;

use super::InterruptPoller;
use super::text::{Lines, excerpt, integer, number};
use crate::reading::arrange::permute;
use crate::reading::{Columns, FAIL, OK, READ, ReadError, WRITE};

/// The transaction ID shared by all aborted events.
const ABORTED: i64 = -1;

pub fn read(file: &[u8], poller: &InterruptPoller) -> Result<Columns, ReadError> {
    let mut history = Columns::default();
    let mut row_by_id: HashMap<i64, u32> = HashMap::new();
    let mut owner: Vec<u32> = Vec::new(); // the history row of each event
    let mut last: Option<(i64, i64, u32)> = None; // the session, transaction and row of the last event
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
            history.count("reads that were aborted", 1);
            continue; // reads of aborted transactions are not checked
        }
        // An event continues the previous event's row if session and transaction are the same. Otherwise a
        // committed transaction is looked up by its number, and an aborted one starts a new row.
        let row = match last {
            Some((last_session, last_id, row)) if (last_session, last_id) == (session, id) => row,
            _ => {
                let next = history.process.len() as u32;
                let row = if id == ABORTED { next } else { *row_by_id.entry(id).or_insert(next) };
                if row == next {
                    let outcome = if id == ABORTED { FAIL } else { OK };
                    history.add_transaction(session, outcome, lines.number);
                }
                row
            }
        };
        let own_session = history.process[row as usize];
        if own_session != session {
            return Err(
                lines.error_here(format!("transaction {id} belongs to session {own_session}, not {session}"))
            );
        }
        last = Some((session, id, row));
        owner.push(row);
        history.add_step(if write { WRITE } else { READ }, key, value);
    }
    group_by_transaction(&mut history, &owner);
    Ok(history)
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

/// Groups the micro-operations by transaction, preserving file order (counting sort). `owner` has the history
/// row of each. For the owners `[0, 1, 0]`, they get the order `[0, 2, 1]` and the ends `[2, 3]`.
fn group_by_transaction(history: &mut Columns, owner: &[u32]) {
    let offsets = RowOffsets::count(history.process.len(), owner.iter().copied());
    history.micro_ends = offsets.as_slice()[1..].iter().map(|&offset| i64::from(offset)).collect();
    if !owner.is_sorted() {
        let mut order = vec![0; owner.len()];
        offsets.scatter(owner.iter().copied().zip(0_u32..), |index, at| order[index] = at);
        permute(&mut history.micro_kind, &order);
        permute(&mut history.micro_key, &order);
        permute(&mut history.micro_value, &order);
    }
}
