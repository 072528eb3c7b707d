//! Checks transactions that carry the database's start and commit timestamps, by replaying them in that
//! order.
//!
//! ```text
//! T1: start 1, commit 3   w(x, 1)
//! T2: start 2, commit 4   r(x) = nil
//! ```
//!
//! Under snapshot isolation, T2 reads at its start, before T1 commits, so nil is right. Under
//! serializability, it reads at its commit, so it should have read 1.
//!
//! No order needs to be searched for, so `replay` takes O(n log n). It compares values, not writers, so
//! values need not be unique. It follows Chronos ("Online Timestamp-based Transactional Isolation Checking of
//! Database Systems", Li et al., ICDE 2025, arXiv 2504.01477).
//!
//! A transaction is *unstamped* if it lacks a timestamp that the mode needs. Its place in the order is
//! unknown, so it is not replayed. A read that has a value which such a transaction wrote may be right
//! although it differs from the replay, and so is only counted as unknown.

use dscheck_util::hashing::{FastMap, FastSet};

use super::transactions::TransactionColumns;
use crate::reading::{APPEND, ATOM_BASE, COMPOUND_BASE, FAIL, NEVER, NIL, OK, READ, WRITE};

/// Further anomalies of a kind are only counted.
const MAX_ANOMALIES_PER_KIND: u64 = 100;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Mode {
    /// Reads happen at the start timestamp, and overlapping transactions may not write the same key.
    Snapshot,
    /// Reads and writes happen at the commit timestamp.
    Serializable,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum TimestampAnomalyKind {
    /// A read does not return the last committed value.
    External,
    /// A read does not return the transaction's own last write.
    Internal,
    /// Two overlapping transactions write the same key.
    Conflict,
    /// The timestamps contradict the order of a client's transactions.
    Session,
    /// The timestamps contradict real-time order.
    RealTime,
    CommitBeforeStart,
}

pub const KINDS: [TimestampAnomalyKind; 6] = [
    TimestampAnomalyKind::External,
    TimestampAnomalyKind::Internal,
    TimestampAnomalyKind::Conflict,
    TimestampAnomalyKind::Session,
    TimestampAnomalyKind::RealTime,
    TimestampAnomalyKind::CommitBeforeStart,
];

#[derive(Clone, Copy, Debug)]
pub struct TimestampAnomaly {
    pub kind: TimestampAnomalyKind,
    pub row: u32,
    pub micro_op: Option<u32>,
    /// The row of the other transaction involved: the last writer, or the session or real-time predecessor.
    pub other: Option<u32>,
}

#[derive(Default)]
pub struct ReplayReport {
    pub anomalies: Vec<TimestampAnomaly>,
    /// The number of anomalies of each kind, in the order of `KINDS`.
    pub counts: [u64; 6],
    /// Reads that may have returned a write of a transaction without timestamps.
    pub unknown_reads: u64,
    /// Committed transactions without timestamps.
    pub unstamped: u64,
    pub transactions: u64,
    pub reads: u64,
}

/// The committed state of a key: a `value` if it is a register, or a `list` if it is appended to.
struct KeyState {
    value: i64,
    list: Vec<i64>,
    /// The row of the last transaction that wrote it, which committed at `commit_timestamp`.
    writer: Option<u32>,
    commit_timestamp: i64,
}

struct Replay<'a> {
    columns: &'a TransactionColumns,
    mode: Mode,
    /// Maps the code of a key to its id, which indexes `key_states` and `own_writes`.
    keys: FastMap<i64, u32>,
    key_states: Vec<KeyState>,
    /// Per key: the uncommitted writes of the last transaction that wrote it.
    own_writes: Vec<OwnWrites>,
    /// The (key, value) pairs that transactions without timestamps may have written.
    unstamped_writes: FastSet<(i64, i64)>,
    report: ReplayReport,
}

/// An event of the replay under snapshot isolation. Events with equal timestamps are replayed in this order.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SnapshotEvent {
    /// The start of a writer whose commit has the same timestamp. It must not see its own commit.
    EarlyStart,
    Commit,
    Start,
}

/// What the transaction `row` has written to one key so far.
///
/// `check_reads` handles a whole transaction at once, so one entry for each key is enough. An entry is not
/// cleared afterwards: the next transaction ignores it, because its `row` differs. At first, `row` is
/// `u32::MAX`, which matches no transaction.
struct OwnWrites {
    row: u32,
    last_value: i64,
    appends: Vec<i64>,
}

impl OwnWrites {
    fn new(row: u32) -> OwnWrites {
        OwnWrites { row, last_value: NIL, appends: Vec::new() }
    }
}

/// Replays the unaborted transactions that have timestamps. Fails if the columns are malformed.
///
/// An indeterminate transaction with a commit timestamp is replayed as committed, but its reads are not
/// checked. The two flags also compare the timestamps with session order and with real-time order.
pub fn replay(
    columns: &TransactionColumns,
    mode: Mode,
    check_sessions: bool,
    check_real_time: bool,
) -> Result<ReplayReport, String> {
    validate(columns)?;
    let mut replayer = Replay {
        columns,
        mode,
        keys: FastMap::default(),
        key_states: Vec::new(),
        own_writes: Vec::new(),
        unstamped_writes: FastSet::default(),
        report: ReplayReport::default(),
    };
    let mut rows = Vec::with_capacity(columns.process.len());
    for row in 0..columns.process.len() as u32 {
        let index = row as usize;
        let stamped =
            columns.commit[index] != NEVER && (columns.begin[index] != NEVER || mode == Mode::Serializable);
        if columns.outcome[index] != FAIL && stamped {
            rows.push(row);
        } else if columns.outcome[index] != FAIL {
            replayer.report.unstamped += u64::from(columns.outcome[index] == OK);
            replayer.record_unstamped_writes(row);
        }
    }
    replayer.report.transactions = rows.len() as u64;
    if mode == Mode::Snapshot {
        replayer.replay_snapshots(&rows)
    } else {
        replayer.replay_serially(&rows)
    }
    if check_sessions {
        replayer.check_session_order(&rows);
    }
    if check_real_time {
        replayer.check_real_time_order(&rows);
    }
    Ok(replayer.report)
}

fn validate(columns: &TransactionColumns) -> Result<(), String> {
    columns.validate()?;
    if [columns.begin.len(), columns.commit.len()] != [columns.process.len(); 2] {
        return Err("the columns of timestamps do not fit the transactions".into());
    }
    let compounds = columns.bounds.len() as i64 - 1;
    let lists_valid = columns.bounds.windows(2).all(|pair| 0 <= pair[0] && pair[0] <= pair[1])
        && columns.bounds.last().is_none_or(|&last| last <= columns.items.len() as i64)
        && columns
            .value
            .iter()
            .all(|&value| !(COMPOUND_BASE..ATOM_BASE).contains(&value) || value - COMPOUND_BASE < compounds);
    if !lists_valid {
        return Err("lists of a history do not fit its table of values".into());
    }
    if columns.kind.iter().any(|&kind| kind > APPEND) {
        return Err("timestamped transactions read, write and append, no more".into());
    }
    Ok(())
}

impl Replay<'_> {
    fn intern_key(&mut self, key: i64) -> usize {
        let key_states = &mut self.key_states;
        let own_writes = &mut self.own_writes;
        let initial = self.columns.initial;
        *self.keys.entry(key).or_insert_with(|| {
            key_states.push(KeyState {
                value: initial,
                list: Vec::new(),
                writer: None,
                commit_timestamp: i64::MIN,
            });
            own_writes.push(OwnWrites::new(u32::MAX));
            key_states.len() as u32 - 1
        }) as usize
    }

    fn record_unstamped_writes(&mut self, row: u32) {
        for micro_op in self.columns.writes(row) {
            self.unstamped_writes.insert((self.columns.key[micro_op], self.columns.value[micro_op]));
        }
    }

    fn add_anomaly(
        &mut self,
        kind: TimestampAnomalyKind,
        row: u32,
        micro_op: Option<usize>,
        other: Option<u32>,
    ) {
        let count = &mut self.report.counts[kind as usize];
        *count += 1;
        if *count <= MAX_ANOMALIES_PER_KIND {
            self.report.anomalies.push(TimestampAnomaly {
                kind,
                row,
                micro_op: micro_op.map(|micro_op| micro_op as u32),
                other,
            });
        }
    }

    /// Replays starts and commits in timestamp order. A commit is visible to a start with the same timestamp.
    fn replay_snapshots(&mut self, rows: &[u32]) {
        let mut events: Vec<(i64, SnapshotEvent, u32)> = Vec::with_capacity(2 * rows.len());
        for &row in rows {
            let (begin, commit) = (self.columns.begin[row as usize], self.columns.commit[row as usize]);
            if begin > commit {
                self.add_anomaly(TimestampAnomalyKind::CommitBeforeStart, row, None, None);
            }
            let is_early = begin == commit && self.has_writes(row);
            let start = if is_early { SnapshotEvent::EarlyStart } else { SnapshotEvent::Start };
            events.push((begin, start, row));
            events.push((commit, SnapshotEvent::Commit, row));
        }
        events.sort_unstable();
        for (_, event, row) in events {
            if event == SnapshotEvent::Commit { self.commit(row) } else { self.check_reads(row) }
        }
    }

    fn has_writes(&self, row: u32) -> bool {
        self.columns.micro_ops(row).any(|micro_op| self.columns.kind[micro_op] != READ)
    }

    /// Replays whole transactions by commit timestamp. Among equal timestamps the writers come first, because
    /// a commit is visible to a read with the same timestamp.
    fn replay_serially(&mut self, rows: &[u32]) {
        let mut order: Vec<(i64, bool, u32)> =
            rows.iter().map(|&row| (self.columns.commit[row as usize], !self.has_writes(row), row)).collect();
        order.sort_unstable();
        for (_, _, row) in order {
            self.check_reads(row);
            self.commit(row);
        }
    }

    fn check_reads(&mut self, row: u32) {
        for micro_op in self.columns.micro_ops(row) {
            let (key, value) = (self.columns.key[micro_op], self.columns.value[micro_op]);
            let key_id = self.intern_key(key);
            if self.own_writes[key_id].row != row && self.columns.kind[micro_op] != READ {
                self.own_writes[key_id] = OwnWrites::new(row);
            }
            match self.columns.kind[micro_op] {
                WRITE => self.own_writes[key_id].last_value = value,
                APPEND => self.own_writes[key_id].appends.push(value),
                _ if self.columns.outcome[row as usize] == OK => {
                    self.report.reads += 1;
                    self.check_read(row, micro_op, key_id);
                }
                _ => {}
            }
        }
    }

    /// Returns the items of a list, or `None` if the code is that of a scalar.
    fn items(&self, value: i64) -> Option<&[i64]> {
        let row = usize::try_from(value.checked_sub(COMPOUND_BASE)?).ok().filter(|_| value < ATOM_BASE)?;
        Some(&self.columns.items[self.columns.bounds[row] as usize..self.columns.bounds[row + 1] as usize])
    }

    /// Checks one read. The expected result is:
    ///
    /// ```text
    /// a list                              the committed items, and then the transaction's own appends
    /// a register that it has written      its own last write
    /// another register                    the committed value
    /// ```
    ///
    /// Suppose that x is committed as `[1]`, and that the transaction has appended 2. It must then read `[1,
    /// 2]`. The result `[1]` lacks its own append, which is an internal anomaly. The result `[3, 2]` is an
    /// external anomaly, unless an unstamped transaction has appended 3. No write of another transaction can
    /// explain an internal anomaly.
    fn check_read(&mut self, row: u32, micro_op: usize, key_id: usize) {
        let value = self.columns.value[micro_op];
        let has_own_write = self.own_writes[key_id].row == row;
        let stored = &self.key_states[key_id];
        let list = self.items(value);
        // Keys have no declared type, so any sign of a list counts. A scalar result, such as nil, then stands
        // for the empty list.
        let is_list = !stored.list.is_empty()
            || list.is_some()
            || (has_own_write && !self.own_writes[key_id].appends.is_empty());
        let (is_valid, is_internal) = if is_list {
            let read = list.unwrap_or_default();
            let own_appends: &[i64] = if has_own_write { &self.own_writes[key_id].appends } else { &[] };
            let is_valid = read.len() == stored.list.len() + own_appends.len()
                && read.starts_with(&stored.list)
                && read.ends_with(own_appends);
            (is_valid, !read.ends_with(own_appends))
        } else if has_own_write {
            (value == self.own_writes[key_id].last_value, true)
        } else {
            (value == stored.value, false)
        };
        if is_valid {
            return;
        }
        let key = self.columns.key[micro_op];
        let may_be_unstamped = match list {
            Some(items) => items.iter().any(|&item| self.unstamped_writes.contains(&(key, item))),
            None => self.unstamped_writes.contains(&(key, value)),
        };
        if may_be_unstamped && !is_internal {
            self.report.unknown_reads += 1;
        } else {
            let writer = stored.writer;
            self.add_anomaly(
                if is_internal { TimestampAnomalyKind::Internal } else { TimestampAnomalyKind::External },
                row,
                Some(micro_op),
                writer,
            );
        }
    }

    /// Applies a transaction's writes, and under snapshot isolation reports write conflicts.
    ///
    /// A conflict is another writer of the key that committed after this transaction's start. Commits are
    /// replayed in timestamp order, so if there is such a writer, the key's last writer is one too.
    fn commit(&mut self, row: u32) {
        let (begin, commit) = (self.columns.begin[row as usize], self.columns.commit[row as usize]);
        // The other transaction of the last report, so that a conflict on several keys in a row counts once.
        let mut reported_conflict = None;
        for micro_op in self.columns.writes(row) {
            let key_id = self.intern_key(self.columns.key[micro_op]);
            let stored = &mut self.key_states[key_id];
            let other = stored.writer.filter(|&other| other != row && Some(other) != reported_conflict);
            let overlaps = self.mode == Mode::Snapshot && stored.commit_timestamp > begin;
            if self.columns.kind[micro_op] == APPEND {
                stored.list.push(self.columns.value[micro_op]);
            } else {
                stored.value = self.columns.value[micro_op];
            }
            (stored.writer, stored.commit_timestamp) = (Some(row), commit);
            if let Some(other) = other.filter(|_| overlaps) {
                reported_conflict = Some(other);
                self.add_anomaly(TimestampAnomalyKind::Conflict, row, Some(micro_op), Some(other));
            }
        }
    }

    fn read_timestamp(&self, row: u32) -> i64 {
        if self.mode == Mode::Snapshot {
            self.columns.begin[row as usize]
        } else {
            self.columns.commit[row as usize]
        }
    }

    /// Checks that each transaction sees the earlier transactions of its session.
    ///
    /// It sees those whose commit timestamp is at most its `read_timestamp`. So it is enough to compare it
    /// with the one that has the greatest commit timestamp. `check_real_time_order` uses the same argument.
    fn check_session_order(&mut self, rows: &[u32]) {
        // Per process: its committed transaction with the greatest commit timestamp so far.
        let mut last: FastMap<i64, u32> = FastMap::default();
        for &row in rows {
            let process = self.columns.process[row as usize];
            if let Some(&before) = last.get(&process)
                && self.columns.commit[before as usize] > self.read_timestamp(row)
            {
                self.add_anomaly(TimestampAnomalyKind::Session, row, None, Some(before));
            }
            // An indeterminate transaction does not precede the later ones of its session.
            if self.columns.outcome[row as usize] == OK {
                let is_later = last.get(&process).is_none_or(|&before| {
                    self.columns.commit[before as usize] <= self.columns.commit[row as usize]
                });
                if is_later {
                    last.insert(process, row);
                }
            }
        }
    }

    /// Checks that each transaction sees those that completed before its invocation.
    fn check_real_time_order(&mut self, rows: &[u32]) {
        let mut returned: Vec<u32> =
            rows.iter().copied().filter(|&row| self.columns.returned[row as usize] != NEVER).collect();
        returned.sort_by_key(|&row| self.columns.returned[row as usize]);
        let mut invoked = rows.to_vec();
        invoked.sort_by_key(|&row| self.columns.invoked[row as usize]);
        // Of the transactions that have completed so far, the one with the greatest commit timestamp.
        let mut latest: Option<u32> = None;
        let mut index = 0;
        for row in invoked {
            while index < returned.len()
                && self.columns.returned[returned[index] as usize] < self.columns.invoked[row as usize]
            {
                let commit = self.columns.commit[returned[index] as usize];
                if latest.is_none_or(|before| self.columns.commit[before as usize] < commit) {
                    latest = Some(returned[index]);
                }
                index += 1;
            }
            if let Some(before) =
                latest.filter(|&before| self.columns.commit[before as usize] > self.read_timestamp(row))
            {
                self.add_anomaly(TimestampAnomalyKind::RealTime, row, None, Some(before));
            }
        }
    }
}
