//! Parses the binary logs of Cobra, a checker of serializability. There is one file per session. A record is
//! a letter and some big-endian 64-bit words.
//!
//! ```text
//! S transaction                           begins a transaction
//! W write key value                       `write` is the ID of this write; keys and values are hashes
//! R transaction write key value           reads that write of that transaction
//! C transaction,  A transaction           commits, aborts
//!
//! S 1    W 70 5 999      C 1              becomes  w(5, 70)
//! S 2    R 1 70 5 999    C 2              becomes  r(5) = 70
//! ```
//!
//! The ID of a write is unique, unlike the hash of its value, so it serves as the written value. If a client
//! gave all writes the same ID, the hash is used instead. Reads of the initial state or of a missing key have
//! reserved IDs, and return nil.

use dscheck_util::hashing::FastSet;

use super::InterruptPoller;
use crate::reading::stream::FILE_SHIFT;
use crate::reading::{Columns, FAIL, INFO, NIL, OK, READ, ReadError, WRITE};

/// The IDs that a read names if it found the initial state, or no such key.
const INITIAL: i64 = 0xbebe_ebee;
const NOTHING: i64 = 0xdead_beef;
/// The write ID used by clients that do not number their writes.
const UNNUMBERED: i64 = 0xabdd_efee;
/// The write IDs of *fences*: extra operations that Cobra's clients add for its garbage collection. They are
/// not part of the workload.
const FENCES: [i64; 2] = [0x2333_2333, 0x6666_6666];

/// A read whose writer is looked up after all files have been parsed. `transaction` is the ID of that writer.
struct UnresolvedRead {
    transaction: i64,
    key: i64,
    value: i64,
}

#[derive(Default)]
struct Log {
    history: Columns,
    known: FastSet<i64>,
    unresolved: Vec<UnresolvedRead>,
    /// The number of reads of fences, which are skipped.
    fences: u64,
}

pub fn read(files: &[&[u8]], poller: &InterruptPoller) -> Result<Columns, ReadError> {
    let mut log = Log::default();
    for (number, file) in files.iter().enumerate() {
        parse_session(&mut log, file, number, poller)?;
    }
    // Count the reads for which no file has either the writing transaction or the write. They show that files
    // are missing, so Python does not treat them as violations. UNNUMBERED identifies no transaction.
    let known = |id| id != UNNUMBERED && log.known.contains(&id);
    log.unresolved.retain(|read| !known(read.transaction));
    let mut written = FastSet::default();
    if !log.unresolved.is_empty() {
        let writes = (0..log.history.micro_kind.len()).filter(|&at| log.history.micro_kind[at] == WRITE);
        written.extend(writes.map(|at| (log.history.micro_key[at], log.history.micro_value[at])));
    }
    let is_elsewhere = |read: &&UnresolvedRead| !written.contains(&(read.key, read.value));
    let elsewhere = log.unresolved.iter().filter(is_elsewhere).count() as u64;
    log.history.count("reads of other files", elsewhere);
    log.history.count("fence reads", log.fences);
    Ok(log.history)
}

fn parse_session(
    log: &mut Log,
    file: &[u8],
    session: usize,
    poller: &InterruptPoller,
) -> Result<(), ReadError> {
    let (mut at, mut begin) = (0, 0); // the offsets of the record and of its transaction
    let mut open: Option<i64> = None; // the transaction that has begun, but not ended
    while at < file.len() {
        poller.tick()?;
        let error_here =
            |message: String| ReadError::line(((session as u64) << FILE_SHIFT) + at as u64, message);
        let letter = file[at];
        let words = match letter {
            b'S' | b'C' | b'A' => 1,
            b'W' => 3,
            b'R' => 4,
            other => return Err(error_here(format!("no record begins with the byte {other}"))),
        };
        let Some(record) = file.get(at + 1..at + 1 + 8 * words) else {
            return Err(error_here("the file ends in the middle of a record".into()));
        };
        let word = |number: usize| {
            let mut bytes = [0; 8];
            bytes.copy_from_slice(&record[8 * number..8 * number + 8]);
            i64::from_be_bytes(bytes)
        };
        match (letter, open) {
            (b'S', None) => {
                begin = at as u64;
                if !log.known.insert(word(0)) {
                    return Err(error_here(format!("transaction {} begins twice", word(0))));
                }
                open = Some(word(0));
            }
            (b'S', Some(id)) => return Err(error_here(format!("transaction {id} has not ended"))),
            (_, None) => return Err(error_here("outside of a transaction".into())),
            (b'W', _) => record_write(log, word(0), word(1), word(2)),
            (b'R', _) => record_read(log, [word(0), word(1), word(2), word(3)]),
            (_, Some(id)) if word(0) != id => {
                return Err(error_here(format!("transaction {} ends inside of {id}", word(0))));
            }
            (end, _) => {
                log.history.add_transaction(session as i64, if end == b'C' { OK } else { FAIL }, begin);
                open = None;
            }
        }
        at += 1 + 8 * words;
    }
    if open.is_some() {
        log.history.add_transaction(session as i64, INFO, begin);
        log.history.count("transactions without an end", 1);
    }
    Ok(())
}

fn record_write(log: &mut Log, write_id: i64, key: i64, value: i64) {
    let key = log.history.pool.integer(key);
    let value = log.history.pool.integer(write_identity(write_id, value));
    log.history.add_step(WRITE, key, value);
}

fn record_read(log: &mut Log, [transaction, write_id, key, value]: [i64; 4]) {
    let initial = |id| id == INITIAL || id == NOTHING;
    if transaction == INITIAL && FENCES.contains(&write_id) {
        log.fences += 1;
        return;
    }
    let key = log.history.pool.integer(key);
    let finds_nothing = initial(transaction) && initial(write_id);
    let value = if finds_nothing { NIL } else { log.history.pool.integer(write_identity(write_id, value)) };
    if !finds_nothing {
        log.unresolved.push(UnresolvedRead { transaction, key, value });
    }
    log.history.add_step(READ, key, value);
}

/// Returns the value that distinguishes this write from other writes to the same key.
fn write_identity(write_id: i64, value: i64) -> i64 {
    if write_id == UNNUMBERED { value } else { write_id }
}
