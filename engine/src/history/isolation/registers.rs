//! Infers reads-from for read-write register histories.
//!
//! A value identifies its writer if only one transaction wrote it to the key. Otherwise the read is ambiguous
//! and is listed separately. A read that no committed write explains is an anomaly.

use super::facts::{AmbiguousRead, EffectiveTransaction, Facts, Read};
use crate::history::reading::{FAIL, INFO, READ, WRITE};
use crate::util::hashing::FastMap;

const NONE: u32 = u32::MAX;
/// Further anomalies of a kind are only counted.
const MAX_ANOMALIES_PER_KIND: usize = 100;

/// The columns of a history, as in `dscheck.histories.history`.
pub struct RegisterColumns {
    pub process: Vec<i64>,
    pub outcome: Vec<u8>,
    pub invoked: Vec<i64>,
    pub returned: Vec<i64>,
    pub offsets: Vec<i64>,
    pub kind: Vec<u8>,
    pub key: Vec<i64>,
    pub value: Vec<i64>,
    /// Per micro-operation: its position in program order. Reads made by one multi-key operation share it.
    pub position: Vec<i64>,
    /// The initial value of every key.
    pub initial: i64,
    /// Whether `invoked` and `returned` reflect real-time order.
    pub has_real_time: bool,
    /// Whether the history is incomplete, so that values may come from unrecorded writes.
    pub is_partial: bool,
}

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
    /// Row of the reader.
    pub row: u32,
    /// The read's index among all micro-operations.
    pub micro_op: u32,
    /// Row of the writer, if there is one.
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
    /// The number of external reads by committed transactions.
    pub external_reads: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum VersionState {
    Final,
    Intermediate,
    Aborted,
}

/// A write of a value to a key. `next` links the writes of the same value.
struct RegisterWrite {
    row: u32,
    state: VersionState,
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
    /// The head of the list of versions with this value.
    first_version: u32,
    micro_op: u32,
}

struct Analyzer<'a> {
    columns: &'a RegisterColumns,
    keys: Vec<i64>,
    /// The key id of each micro-operation.
    key: Vec<u32>,
    versions: Vec<RegisterWrite>,
    first_versions: FastMap<(u32, i64), u32>,
    /// Per key: the row and value of the last write scanned.
    last_writes: Vec<(u32, i64)>,
    reads: Vec<RawRead>,
    ambiguous_reads: Vec<RawAmbiguousRead>,
    observed: Vec<bool>,
    analysis: RegisterAnalysis,
}

/// Infers the facts and read anomalies of a history. Fails if the columns are malformed.
pub fn analyze(columns: &RegisterColumns) -> Result<RegisterAnalysis, String> {
    validate(columns)?;
    let mut key = Vec::with_capacity(columns.key.len());
    let mut keys = Vec::new();
    let mut key_ids: FastMap<i64, u32> = FastMap::default();
    for &code in &columns.key {
        key.push(*key_ids.entry(code).or_insert_with(|| {
            keys.push(code);
            keys.len() as u32 - 1
        }));
    }
    let mut analyzer = Analyzer {
        columns,
        last_writes: vec![(NONE, 0); keys.len()],
        keys,
        key,
        versions: Vec::new(),
        first_versions: FastMap::default(),
        reads: Vec::new(),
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
        analyzer.discard_external_reads(); // any value may come from an unrecorded write
    }
    Ok(analyzer.finish())
}

fn validate(columns: &RegisterColumns) -> Result<(), String> {
    let rows = columns.process.len();
    let micro_op_count = columns.kind.len();
    let lengths_match =
        [columns.outcome.len(), columns.invoked.len(), columns.returned.len()].iter().all(|&n| n == rows)
            && [columns.key.len(), columns.value.len(), columns.position.len()] == [micro_op_count; 3]
            && columns.offsets.len() == rows + 1;
    let offsets_valid = columns.offsets.first() == Some(&0)
        && columns.offsets.last() == Some(&(micro_op_count as i64))
        && columns.offsets.windows(2).all(|pair| pair[0] <= pair[1]);
    if !lengths_match || !offsets_valid {
        return Err("columns of transactions do not fit together".into());
    }
    if micro_op_count >= NONE as usize || rows >= NONE as usize - 1 {
        return Err("more than four billion micro-operations".into());
    }
    if columns.kind.iter().any(|&kind| kind != READ && kind != WRITE) {
        return Err("transactions of registers only read and write".into());
    }
    Ok(())
}

impl Analyzer<'_> {
    fn micro_ops(&self, row: u32) -> std::ops::Range<usize> {
        self.columns.offsets[row as usize] as usize..self.columns.offsets[row as usize + 1] as usize
    }

    /// Indexes all writes by key and value.
    fn collect_writes(&mut self) {
        let writes = self.columns.kind.iter().filter(|&&kind| kind == WRITE).count();
        self.versions.reserve(writes);
        self.first_versions.reserve(writes);
        let mut last_writers = vec![NONE; self.keys.len()];
        for row in 0..self.columns.process.len() as u32 {
            let failed = self.columns.outcome[row as usize] == FAIL;
            for micro_op in self.micro_ops(row).rev().filter(|&micro_op| self.columns.kind[micro_op] == WRITE)
            {
                let key = self.key[micro_op];
                let is_last = last_writers[key as usize] != row;
                last_writers[key as usize] = row;
                let state = match (failed, is_last) {
                    (true, _) => VersionState::Aborted,
                    (false, true) => VersionState::Final,
                    (false, false) => VersionState::Intermediate,
                };
                self.add_version(key, self.columns.value[micro_op], row, state);
            }
        }
    }

    fn add_version(&mut self, key: u32, value: i64, row: u32, state: VersionState) {
        let version_id = self.versions.len() as u32;
        let slot = self.first_versions.entry((key, value)).or_insert(NONE);
        if *slot != NONE && self.versions[*slot as usize].row == row {
            return; // an earlier write of the same value by the same transaction
        }
        self.analysis.has_repeated_values |= *slot != NONE;
        self.versions.push(RegisterWrite { row, state, next: *slot });
        *slot = version_id;
    }

    /// Finds the writer of each read of a committed transaction.
    fn analyze_reads(&mut self, row: u32) {
        for micro_op in self.micro_ops(row) {
            let (key, value) = (self.key[micro_op], self.columns.value[micro_op]);
            if self.columns.kind[micro_op] == WRITE {
                self.last_writes[key as usize] = (row, value);
                continue;
            }
            let is_initial = value == self.columns.initial;
            let (last_row, last_value) = self.last_writes[key as usize];
            if last_row == row {
                if last_value != value {
                    let is_known = is_initial
                        || self.columns.is_partial
                        || self.first_versions.contains_key(&(key, value));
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
            match self.first_versions.get(&(key, value)).copied() {
                Some(first_version) => self.match_writer(row, micro_op, key, first_version, is_initial),
                None if is_initial => self.record_read(row, micro_op, key, NONE),
                None if self.columns.is_partial => self.analysis.unknown_reads += 1,
                None => self.report(ReadAnomalyKind::Garbage, row, micro_op, None),
            }
        }
    }

    fn match_writer(&mut self, row: u32, micro_op: usize, key: u32, first_version: u32, is_initial: bool) {
        let mut writer = is_initial.then_some(NONE);
        let mut anomaly = None;
        let mut next = first_version;
        while next != NONE {
            let version = &self.versions[next as usize];
            if version.row == row {
                anomaly = anomaly.or(Some((ReadAnomalyKind::Future, None)));
            } else if version.state != VersionState::Final {
                let kind = if version.state == VersionState::Aborted {
                    ReadAnomalyKind::Aborted
                } else {
                    ReadAnomalyKind::Intermediate
                };
                anomaly = Some((kind, Some(version.row)));
            } else if writer.is_none() {
                writer = Some(version.row);
            } else {
                self.record_ambiguous_read(row, micro_op, key, first_version);
                return;
            }
            next = version.next;
        }
        match (writer, anomaly) {
            (Some(writer), _) => self.record_read(row, micro_op, key, writer),
            (None, Some((kind, writer))) => self.report(kind, row, micro_op, writer),
            (None, None) => self.report(ReadAnomalyKind::Garbage, row, micro_op, None),
        }
    }

    fn record_read(&mut self, row: u32, micro_op: usize, key: u32, writer: u32) {
        let is_last =
            |last: &RawRead| self.ambiguous_reads.last().is_none_or(|read| read.micro_op < last.micro_op);
        let is_repeat =
            |last: &RawRead| (last.row, last.key, last.writer) == (row, key, writer) && is_last(last);
        if self.reads.last().is_some_and(is_repeat) {
            return; // only adjacent repeats are dropped: a read in between may make a repeat invalid
        }
        if writer != NONE {
            self.observed[writer as usize] = true;
        }
        self.reads.push(RawRead { row, key, writer, micro_op: micro_op as u32 });
    }

    fn record_ambiguous_read(&mut self, row: u32, micro_op: usize, key: u32, first_version: u32) {
        let is_last =
            |last: &RawAmbiguousRead| self.reads.last().is_none_or(|read| read.micro_op < last.micro_op);
        let is_repeat =
            |last: &RawAmbiguousRead| (last.row, last.first_version) == (row, first_version) && is_last(last);
        if !self.ambiguous_reads.last().is_some_and(is_repeat) {
            self.ambiguous_reads.push(RawAmbiguousRead {
                row,
                key,
                first_version,
                micro_op: micro_op as u32,
            });
        }
    }

    fn report(&mut self, kind: ReadAnomalyKind, row: u32, micro_op: usize, writer: Option<u32>) {
        self.analysis.counts[kind as usize] += 1;
        if self.analysis.counts[kind as usize] <= MAX_ANOMALIES_PER_KIND as u64 {
            self.analysis.anomalies.push(ReadAnomaly { kind, row, micro_op: micro_op as u32, writer });
        }
    }

    /// Treats every external read as having an unknown writer.
    fn discard_external_reads(&mut self) {
        self.analysis.unknown_reads = self.analysis.external_reads;
        self.analysis.anomalies.retain(|anomaly| anomaly.kind == ReadAnomalyKind::Internal);
        let internal = self.analysis.counts[ReadAnomalyKind::Internal as usize];
        self.analysis.counts = [internal, 0, 0, 0, 0];
        self.reads.clear();
        self.ambiguous_reads.clear();
        self.observed.fill(false);
    }

    /// Returns the rows whose final write has each ambiguous value, keyed by the value's first version.
    fn collect_candidate_rows(&mut self) -> FastMap<u32, Vec<u32>> {
        let mut candidates: FastMap<u32, Vec<u32>> = FastMap::default();
        for read in &self.ambiguous_reads {
            candidates.entry(read.first_version).or_insert_with(|| {
                let next = |&id: &u32| Some(self.versions[id as usize].next).filter(|&next| next != NONE);
                let versions = std::iter::successors(Some(read.first_version), next);
                let versions = versions.map(|id| &self.versions[id as usize]);
                let last = versions.filter(|version| version.state == VersionState::Final);
                last.map(|version| version.row).collect()
            });
        }
        candidates.values().flatten().for_each(|&row| self.observed[row as usize] = true);
        candidates
    }

    /// Numbers the transactions that took effect, and builds the facts.
    fn finish(mut self) -> RegisterAnalysis {
        let candidate_rows = self.collect_candidate_rows();
        let mut sessions: FastMap<i64, u32> = FastMap::default();
        let mut members = Vec::with_capacity(self.columns.process.len());
        let mut txn_ids = vec![NONE; self.columns.process.len()];
        for (row, &outcome) in self.columns.outcome.iter().enumerate() {
            if outcome == FAIL || (outcome == INFO && !self.observed[row]) {
                continue;
            }
            let next = sessions.len() as u32;
            txn_ids[row] = members.len() as u32 + 1;
            members.push(EffectiveTransaction {
                row: row as u32,
                session: *sessions.entry(self.columns.process[row]).or_insert(next),
                is_committed: outcome != INFO,
                invoked: self.columns.invoked[row],
                returned: self.columns.returned[row],
            });
        }
        let txn_of = |row: u32| if row == NONE { 0 } else { txn_ids[row as usize] };
        let mut facts = Facts::from_members(&members, sessions.len(), self.columns.has_real_time);
        facts.reads = self
            .reads
            .iter()
            .map(|read| {
                let position = self.columns.position[read.micro_op as usize] as u32;
                Read { reader: txn_of(read.row), key: read.key, writer: txn_of(read.writer), position }
            })
            .collect();
        facts.writers = vec![Vec::new(); self.keys.len()];
        for (member, txn) in members.iter().zip(1u32..) {
            for micro_op in
                self.micro_ops(member.row).filter(|&micro_op| self.columns.kind[micro_op] == WRITE)
            {
                let writers = &mut facts.writers[self.key[micro_op] as usize];
                if writers.last() != Some(&txn) {
                    writers.push(txn);
                }
            }
        }
        let mut values: FastMap<u32, u32> = FastMap::default();
        for read in &self.ambiguous_reads {
            let position = self.columns.position[read.micro_op as usize] as u32;
            let value = *values.entry(read.first_version).or_insert_with(|| {
                let is_initial = self.columns.value[read.micro_op as usize] == self.columns.initial;
                let rows = is_initial
                    .then_some(NONE)
                    .into_iter()
                    .chain(candidate_rows[&read.first_version].iter().copied());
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
