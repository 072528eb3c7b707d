//! Finds the writer of each read, in a history of transactions that read and write registers.
//!
//! ```text
//! T1: w(x, 1), w(y, 5)
//! T2: w(x, 2), w(y, 5)
//! T3: w(z, 7), aborted
//! T4: r(x) = 1      read from T1
//!     r(y) = 5      ambiguous: from T1 or from T2
//!     r(z) = 7      an anomaly: no committed write explains it
//! ```
//!
//! `analyze` first indexes all writes by key and value, and then looks up each read of a committed
//! transaction. A read of a key that its transaction has already written is not external: it must return that
//! transaction's own last write.
//!
//! The reads of an indeterminate transaction are ignored. It is kept only if a committed transaction may have
//! read one of its writes.

use dscheck_util::dense_ids::DenseIds;
use dscheck_util::hashing::FastMap;

use super::facts::{AmbiguousRead, EffectiveTransaction, Facts, Read};
use super::transactions::TransactionColumns;
use crate::reading::{FAIL, INFO, READ, WRITE};

/// No history row or no write. As the row of a writer, it stands for the initial transaction.
const NONE: u32 = u32::MAX;
/// Further anomalies of a kind are only counted.
const MAX_ANOMALIES_PER_KIND: usize = 100;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ReadAnomalyKind {
    /// The read does not return the transaction's own last write.
    Internal,
    /// The transaction wrote the value only after the read.
    Future,
    /// An aborted transaction wrote the value.
    Aborted,
    /// The writer later overwrote the value.
    Intermediate,
    /// No transaction wrote the value.
    Garbage,
}

/// A read that no committed transaction's last write explains.
#[derive(Clone, Copy, Debug)]
pub struct ReadAnomaly {
    pub kind: ReadAnomalyKind,
    /// The history row of the reader.
    pub row: u32,
    /// The read's index among all micro-operations.
    pub micro_op: u32,
    /// The history row of the writer, if there is one.
    pub writer: Option<u32>,
}

#[derive(Default)]
pub struct RegisterAnalysis {
    pub facts: Facts,
    /// The code of each key, by key id.
    pub keys: Vec<i64>,
    pub anomalies: Vec<ReadAnomaly>,
    /// The number of anomalies of each kind, indexed by `ReadAnomalyKind`.
    pub counts: [u64; 5],
    /// In a partial history: the reads of unrecorded values, or all external reads if values repeat.
    pub unknown_reads: u64,
    /// Whether different transactions wrote equal values to a key.
    pub has_repeated_values: bool,
    pub external_reads: u64,
}

/// Whether another transaction may read a write.
#[derive(Clone, Copy, PartialEq, Eq)]
enum WriteState {
    /// The last write to its key by a transaction that did not abort. Only these may be read.
    Final,
    /// Its own transaction overwrote it.
    Intermediate,
    Aborted,
}

/// A write of a value to a key. The writes of the same value to the same key form a linked list.
struct RegisterWrite {
    row: u32,
    state: WriteState,
    /// Whether this transaction, or one further down the list, wrote the value too.
    is_repeated: bool,
    /// The index of the next write in that list, or `NONE`.
    next: u32,
}

/// A read with a known writer, before rows are mapped to transaction ids.
struct RawRead {
    row: u32,
    key: u32,
    /// The writer's row, or `NONE` for the initial transaction.
    writer: u32,
    micro_op: u32,
}

/// An ambiguous read, before rows are mapped to transaction ids.
struct RawAmbiguousRead {
    row: u32,
    key: u32,
    /// The head of the list of writes with this key and value. The head also identifies that pair.
    first_write: u32,
    micro_op: u32,
}

/// The state of `analyze`. Transactions are identified by their row until `finish` numbers them.
struct Analyzer<'a> {
    columns: &'a TransactionColumns,
    keys: Vec<i64>,
    /// The key id of each micro-operation.
    key: Vec<u32>,
    writes: Vec<RegisterWrite>,
    /// Per (key id, value): the head of its list in `writes`.
    first_writes: FastMap<(u32, i64), u32>,
    /// Per key: the row and value of the last write that `analyze_reads` has passed. If the row is the
    /// current one, the transaction has written the key itself.
    last_writes: Vec<(u32, i64)>,
    reads: Vec<RawRead>,
    repeated_versions: Vec<(u32, u32)>,
    ambiguous_reads: Vec<RawAmbiguousRead>,
    /// Per row: whether one of its writes may have been read. An indeterminate transaction counts only then.
    observed: Vec<bool>,
    analysis: RegisterAnalysis,
}

/// Fails if the columns are malformed.
pub fn analyze(columns: &TransactionColumns) -> Result<RegisterAnalysis, String> {
    columns.validate()?;
    if columns.position.len() != columns.kind.len() {
        return Err("every micro-operation needs a position".into());
    }
    if columns.kind.iter().any(|&kind| kind != READ && kind != WRITE) {
        return Err("transactions of registers only read and write".into());
    }
    let mut key_ids = DenseIds::default();
    let key = columns.key.iter().map(|&code| key_ids.intern(code)).collect();
    let keys = key_ids.codes;
    let mut analyzer = Analyzer {
        columns,
        last_writes: vec![(NONE, 0); keys.len()],
        keys,
        key,
        writes: Vec::new(),
        first_writes: FastMap::default(),
        reads: Vec::new(),
        repeated_versions: Vec::new(),
        ambiguous_reads: Vec::new(),
        observed: vec![false; columns.process.len()],
        analysis: RegisterAnalysis::default(),
    };
    analyzer.collect_writes();
    for row in 0..columns.process.len() as u32 {
        if columns.outcome[row as usize] != FAIL && columns.outcome[row as usize] != INFO {
            analyzer.analyze_reads(row);
        }
    }
    if columns.is_partial && analyzer.analysis.has_repeated_values {
        // If written values are unique, a recorded write of a value is its only write. Here they are not, so
        // an unrecorded write may be the source of any read, even if a recorded write has the same value.
        analyzer.discard_external_reads();
    }
    Ok(analyzer.finish())
}

impl Analyzer<'_> {
    fn collect_writes(&mut self) {
        let write_count = self.columns.kind.iter().filter(|&&kind| kind == WRITE).count();
        self.writes.reserve(write_count);
        self.first_writes.reserve(write_count);
        let mut last_writers = vec![NONE; self.keys.len()];
        for row in 0..self.columns.process.len() as u32 {
            let failed = self.columns.outcome[row as usize] == FAIL;
            // Backwards, so that the first write of a key that is seen is the transaction's last.
            for micro_op in self.columns.writes(row).rev() {
                let key = self.key[micro_op];
                let is_last = last_writers[key as usize] != row;
                last_writers[key as usize] = row;
                let state = match (failed, is_last) {
                    (true, _) => WriteState::Aborted,
                    (false, true) => WriteState::Final,
                    (false, false) => WriteState::Intermediate,
                };
                self.add_write(key, self.columns.value[micro_op], row, state);
            }
        }
    }

    fn add_write(&mut self, key: u32, value: i64, row: u32, state: WriteState) {
        let write_id = self.writes.len() as u32;
        let slot = self.first_writes.entry((key, value)).or_insert(NONE);
        if *slot != NONE && self.writes[*slot as usize].row == row {
            // The same transaction writes this value again later. The scan is backwards, so that write is
            // listed already, and it is the one that may be final.
            self.writes[*slot as usize].is_repeated = true;
            return;
        }
        self.analysis.has_repeated_values |= *slot != NONE;
        self.writes.push(RegisterWrite { row, state, is_repeated: *slot != NONE, next: *slot });
        *slot = write_id;
    }

    fn analyze_reads(&mut self, row: u32) {
        for micro_op in self.columns.micro_ops(row) {
            let (key, value) = (self.key[micro_op], self.columns.value[micro_op]);
            if self.columns.kind[micro_op] == WRITE {
                self.last_writes[key as usize] = (row, value);
                continue;
            }
            let is_initial = value == self.columns.initial;
            let (last_row, last_value) = self.last_writes[key as usize];
            if last_row == row {
                if last_value != value {
                    // The read is wrong in any case. If nothing can have written its value, it is reported
                    // as `Garbage`.
                    let is_known = is_initial
                        || self.columns.is_partial
                        || self.first_writes.contains_key(&(key, value));
                    self.report(
                        if is_known { ReadAnomalyKind::Internal } else { ReadAnomalyKind::Garbage },
                        row,
                        micro_op,
                        None,
                    );
                }
                continue;
            }
            self.analysis.external_reads += 1;
            match self.first_writes.get(&(key, value)).copied() {
                Some(first_write) => self.match_writer(row, micro_op, key, first_write, is_initial),
                None if is_initial => self.record_read(row, micro_op, key, NONE),
                None if self.columns.is_partial => self.analysis.unknown_reads += 1,
                None => self.report(ReadAnomalyKind::Garbage, row, micro_op, None),
            }
        }
    }

    /// Classifies an external read by the list of writes of its value. `is_initial` says whether that is also
    /// the initial value.
    ///
    /// The possible writers are the other transactions whose write is `Final`, and the initial transaction if
    /// `is_initial`. With one, the read is recorded, and with several it is ambiguous. Only if there is none
    /// do the remaining writes matter: they decide the kind of the anomaly. For T4's `r(x) = 1`:
    ///
    /// ```text
    /// writes of 1 to x                        result
    /// T1 final, T2 aborted                    read from T1
    /// T1 final, T2 final                      ambiguous
    /// T1 final, and 1 is the initial value    ambiguous
    /// T2 aborted, T4 after its read           `Aborted`, which takes precedence over `Future`
    /// only T4 after its read                  `Future`
    /// ```
    fn match_writer(&mut self, row: u32, micro_op: usize, key: u32, first_write: u32, is_initial: bool) {
        let mut writer = is_initial.then_some(NONE);
        let mut anomaly = None;
        let mut next = first_write;
        while next != NONE {
            let write = &self.writes[next as usize];
            if write.row == row {
                anomaly = anomaly.or(Some((ReadAnomalyKind::Future, None)));
            } else if write.state != WriteState::Final {
                let kind = if write.state == WriteState::Aborted {
                    ReadAnomalyKind::Aborted
                } else {
                    ReadAnomalyKind::Intermediate
                };
                anomaly = Some((kind, Some(write.row)));
            } else if writer.is_none() {
                writer = Some(write.row);
            } else {
                self.record_ambiguous_read(row, micro_op, key, first_write);
                return;
            }
            next = write.next;
        }
        if self.writes[first_write as usize].is_repeated {
            self.repeated_versions.extend(writer.map(|writer| (key, writer)));
        }
        match (writer, anomaly) {
            (Some(writer), _) => self.record_read(row, micro_op, key, writer),
            (None, Some((kind, writer))) => self.report(kind, row, micro_op, writer),
            (None, None) => self.report(ReadAnomalyKind::Garbage, row, micro_op, None),
        }
    }

    /// Records a read whose writer is known, unless it repeats the directly preceding recorded read.
    ///
    /// A repeat with another read in between must be kept. Suppose that a transaction reads x from T1, y from
    /// T2, and x from T1 again. If T2 has overwritten T1's x, only the third read goes back in time.
    fn record_read(&mut self, row: u32, micro_op: usize, key: u32, writer: u32) {
        // Ambiguous reads are in a separate list, so one of them may have come after `last`.
        let is_last =
            |last: &RawRead| self.ambiguous_reads.last().is_none_or(|read| read.micro_op < last.micro_op);
        let is_repeat =
            |last: &RawRead| (last.row, last.key, last.writer) == (row, key, writer) && is_last(last);
        if self.reads.last().is_some_and(is_repeat) {
            return;
        }
        if writer != NONE {
            self.observed[writer as usize] = true;
        }
        self.reads.push(RawRead { row, key, writer, micro_op: micro_op as u32 });
    }

    /// A repeat is dropped as in `record_read`.
    fn record_ambiguous_read(&mut self, row: u32, micro_op: usize, key: u32, first_write: u32) {
        let is_last =
            |last: &RawAmbiguousRead| self.reads.last().is_none_or(|read| read.micro_op < last.micro_op);
        let is_repeat =
            |last: &RawAmbiguousRead| (last.row, last.first_write) == (row, first_write) && is_last(last);
        if !self.ambiguous_reads.last().is_some_and(is_repeat) {
            self.ambiguous_reads.push(RawAmbiguousRead { row, key, first_write, micro_op: micro_op as u32 });
        }
    }

    fn report(&mut self, kind: ReadAnomalyKind, row: u32, micro_op: usize, writer: Option<u32>) {
        self.analysis.counts[kind as usize] += 1;
        if self.analysis.counts[kind as usize] <= MAX_ANOMALIES_PER_KIND as u64 {
            self.analysis.anomalies.push(ReadAnomaly { kind, row, micro_op: micro_op as u32, writer });
        }
    }

    /// Treats every external read as having an unknown writer. Only the `Internal` anomalies remain, since
    /// they do not depend on what other transactions wrote.
    fn discard_external_reads(&mut self) {
        self.analysis.unknown_reads = self.analysis.external_reads;
        self.analysis.anomalies.retain(|anomaly| anomaly.kind == ReadAnomalyKind::Internal);
        let internal = self.analysis.counts[ReadAnomalyKind::Internal as usize];
        self.analysis.counts = [internal, 0, 0, 0, 0];
        self.reads.clear();
        self.ambiguous_reads.clear();
        self.observed.fill(false);
    }

    /// Returns the rows whose final write has each ambiguous value, keyed by the head of the value's list.
    fn collect_candidate_rows(&mut self) -> FastMap<u32, Vec<u32>> {
        let mut candidates: FastMap<u32, Vec<u32>> = FastMap::default();
        for read in &self.ambiguous_reads {
            candidates.entry(read.first_write).or_insert_with(|| {
                let next = |&id: &u32| Some(self.writes[id as usize].next).filter(|&next| next != NONE);
                let writes = std::iter::successors(Some(read.first_write), next);
                let writes = writes.map(|id| &self.writes[id as usize]);
                let last = writes.filter(|write| write.state == WriteState::Final);
                last.map(|write| write.row).collect()
            });
        }
        candidates.values().flatten().for_each(|&row| self.observed[row as usize] = true);
        candidates
    }

    /// Numbers the transactions that took effect, and builds the facts. Each process becomes a session.
    fn finish(mut self) -> RegisterAnalysis {
        let candidate_rows = self.collect_candidate_rows();
        let mut sessions = DenseIds::default();
        let mut members = Vec::with_capacity(self.columns.process.len());
        let mut txn_ids = vec![NONE; self.columns.process.len()];
        for (row, &outcome) in self.columns.outcome.iter().enumerate() {
            if outcome == FAIL || (outcome == INFO && !self.observed[row]) {
                continue;
            }
            txn_ids[row] = members.len() as u32 + 1;
            members.push(EffectiveTransaction {
                row: row as u32,
                session: sessions.intern(self.columns.process[row]),
                is_committed: outcome != INFO,
                invoked: self.columns.invoked[row],
                returned: self.columns.returned[row],
            });
        }
        let txn_of = |row: u32| if row == NONE { 0 } else { txn_ids[row as usize] };
        let mut facts = Facts::from_members(&members, sessions.codes.len(), self.columns.has_real_time);
        facts.reads = self
            .reads
            .iter()
            .map(|read| {
                let position = self.columns.position[read.micro_op as usize] as u32;
                Read { reader: txn_of(read.row), key: read.key, writer: txn_of(read.writer), position }
            })
            .collect();
        let repeated = self.repeated_versions.iter().map(|&(key, row)| (key, txn_of(row)));
        facts.repeated_versions = repeated.collect();
        facts.writers = vec![Vec::new(); self.keys.len()];
        for (member, txn) in members.iter().zip(1u32..) {
            for micro_op in self.columns.writes(member.row) {
                let writers = &mut facts.writers[self.key[micro_op] as usize];
                if writers.last() != Some(&txn) {
                    writers.push(txn);
                }
            }
        }
        // All ambiguous reads of one key and value share one list in `candidate_writers`, and have its index
        // as their `value`. This maps the head of the writes of that key and value to the index.
        let mut values: FastMap<u32, u32> = FastMap::default();
        for read in &self.ambiguous_reads {
            let position = self.columns.position[read.micro_op as usize] as u32;
            let value = *values.entry(read.first_write).or_insert_with(|| {
                let is_initial = self.columns.value[read.micro_op as usize] == self.columns.initial;
                let rows = is_initial
                    .then_some(NONE)
                    .into_iter()
                    .chain(candidate_rows[&read.first_write].iter().copied());
                let mut writers: Vec<u32> = rows.map(txn_of).collect();
                writers.sort_unstable();
                facts.candidate_writers.push(writers);
                facts.candidate_writers.len() as u32 - 1
            });
            facts.ambiguous_reads.push(AmbiguousRead {
                reader: txn_of(read.row),
                key: read.key,
                value,
                position,
            });
        }
        self.analysis.facts = facts;
        self.analysis.keys = self.keys;
        self.analysis
    }
}
