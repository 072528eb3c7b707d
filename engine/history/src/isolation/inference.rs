//! `Inference`, what the values of a history show about its transactions. It has three main parts:
//!
//! * Dependencies. If T2 read what T1 wrote to x, and T3 wrote the next version of x, they are T1 -wr-> T2,
//!   T1 -ww-> T3 and T2 -rw-> T3.
//! * Anomalies that need no cycle, such as a read of a value that no transaction wrote.
//! * Coverage: counts of what could not be inferred, so that the report can say what "holds" covers.
//!
//! The initial transaction is on no cycle, so edges from it are left out.

use std::collections::HashSet;

use super::facts::{Facts, Read};
use super::graph::{CycleStep, Dependency, INFERRED_WW, PREDICATE, RW, WR, WW};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum AnomalyKind {
    /// A read of a value written by an aborted transaction (Adya's G1a).
    AbortedRead,
    /// A committed write on top of an aborted one.
    DirtyUpdate,
    /// A read of a value that its own writer later overwrote (G1b).
    IntermediateRead,
    /// A transaction did not see its own write.
    Internal,
    /// A transaction read a value that it wrote only later.
    FutureRead,
    /// One write took effect twice.
    Duplicate,
    /// A list has an element but lacks an earlier append of the same transaction.
    Lost,
    /// Two reads of a key of which neither is a prefix of the other, or one transaction's appends out of
    /// order.
    Incompatible,
    /// A read of a value that no transaction wrote.
    Garbage,
    /// Two transactions read the same version and both overwrote it.
    LostUpdate,
    /// The inferred version order of a key is cyclic.
    CyclicVersions,
}

impl AnomalyKind {
    /// Returns the name passed to Python.
    pub fn name(self) -> &'static str {
        match self {
            AnomalyKind::AbortedRead => "aborted-read",
            AnomalyKind::DirtyUpdate => "dirty-update",
            AnomalyKind::IntermediateRead => "intermediate-read",
            AnomalyKind::Internal => "internal",
            AnomalyKind::FutureRead => "future-read",
            AnomalyKind::Duplicate => "duplicate",
            AnomalyKind::Lost => "lost",
            AnomalyKind::Incompatible => "incompatible",
            AnomalyKind::Garbage => "garbage",
            AnomalyKind::LostUpdate => "lost-update",
            AnomalyKind::CyclicVersions => "cyclic-versions",
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub struct Anomaly {
    pub kind: AnomalyKind,
    pub key: u32,
    /// The value code of the offending element of a list; 0 if the kind has none.
    pub element: i64,
    /// The code of the value that was read, or of a second element; 0 if the kind has neither.
    pub value: i64,
    /// History rows: the reader first, then the writer or the other reader.
    pub rows: [u32; 2],
}

impl Anomaly {
    pub fn new(kind: AnomalyKind, key: u32, element: i64, value: i64, rows: [u32; 2]) -> Anomaly {
        Anomaly { kind, key, element, value, rows }
    }
}

#[derive(Default, Clone, Copy, Debug)]
pub struct Coverage {
    /// Reads whose writer is unknown.
    pub unknown_reads: u32,
    pub keys: u32,
    pub partially_ordered_keys: u32,
    /// Elements that were written more than once, so that their writer is unknown.
    pub ambiguous_elements: u32,
}

pub struct Inference {
    pub facts: Facts,
    pub dependencies: Vec<Dependency>,
    /// The number of hubs that `dependencies` uses.
    pub hub_count: u32,
    pub anomalies: Vec<Anomaly>,
    /// Per key: the transaction whose read shows the version order, as a read of a whole list does.
    pub order_witnesses: Vec<Option<u32>>,
    pub coverage: Coverage,
    /// Per key: whether the version order in `facts` is partial, so that versions cannot be compared by their
    /// position in it. Empty if all are total.
    pub is_partially_ordered: Vec<bool>,
    /// The (key, reader) of each read of a key's last observed version. A write that no read saw comes after
    /// that version. So each of these readers gets rw edges to such writers, once those are all known.
    pub last_version_reads: Vec<(u32, u32)>,
    /// The (history row, key) of each predicate read, such as `WHERE value > 5`, that did not return the key.
    /// Such a miss counts as a read of the key, but its rw edges have the kind `PREDICATE`, because some
    /// isolation levels allow cycles through those.
    predicate_misses: HashSet<(u32, u32)>,
}

impl Inference {
    pub fn new(facts: Facts, anomalies: Vec<Anomaly>) -> Inference {
        Inference {
            facts,
            anomalies,
            dependencies: Vec::new(),
            hub_count: 0,
            order_witnesses: Vec::new(),
            coverage: Coverage::default(),
            is_partially_ordered: Vec::new(),
            last_version_reads: Vec::new(),
            predicate_misses: HashSet::new(),
        }
    }

    /// Records a read and its wr dependency. Calls must come sorted by reader, then by program order.
    ///
    /// An immediate repetition of a read adds nothing, and is dropped.
    pub(crate) fn add_read(&mut self, reader: u32, key: u32, writer: u32, position: u32) {
        let is_same = |last: &Read| (last.reader, last.key, last.writer) == (reader, key, writer);
        if self.facts.reads.last().is_some_and(is_same) {
            return;
        }
        self.facts.reads.push(Read { reader, key, writer, position });
        self.add_wr(key, writer, reader);
    }

    /// Adds a wr dependency without recording a read of a particular version.
    pub(crate) fn add_wr(&mut self, key: u32, writer: u32, reader: u32) {
        if writer != 0 {
            self.dependencies.push(Dependency { source: writer, target: reader, kind: WR, key });
        }
    }

    pub(crate) fn add_ww(&mut self, key: u32, earlier: u32, later: u32) {
        if earlier != 0 && earlier != later {
            self.dependencies.push(Dependency { source: earlier, target: later, kind: WW, key });
        }
    }

    /// Adds a ww dependency that holds only at read committed and above.
    ///
    /// Its evidence is weaker than for `add_ww`. For example, no read saw the later write, or a value that
    /// shows the order may come from an aborted transaction, which lower levels allow a read to return.
    pub(crate) fn add_inferred_ww(&mut self, key: u32, earlier: u32, later: u32) {
        if earlier != 0 && earlier != later {
            self.dependencies.push(Dependency { source: earlier, target: later, kind: INFERRED_WW, key });
        }
    }

    pub(crate) fn add_rw(&mut self, key: u32, reader: u32, writer: u32) {
        if reader != writer {
            self.dependencies.push(Dependency { source: reader, target: writer, kind: RW, key });
        }
    }

    pub fn mark_predicate_reads(&mut self, reads: HashSet<(u32, u32)>) {
        self.predicate_misses = reads;
        let mut dependencies = std::mem::take(&mut self.dependencies);
        dependencies
            .iter_mut()
            .for_each(|edge| edge.kind = self.refine_kind(edge.source, edge.kind, edge.key));
        self.dependencies = dependencies;
    }

    pub(crate) fn label_predicate_steps(&self, steps: &[CycleStep]) -> Vec<CycleStep> {
        steps
            .iter()
            .map(|&step| CycleStep { kind: self.refine_kind(step.source, step.kind, step.key), ..step })
            .collect()
    }

    fn refine_kind(&self, source: u32, kind: u8, key: u32) -> u8 {
        let is_predicate_miss = kind == RW
            && !self.predicate_misses.is_empty()
            && self
                .facts
                .row
                .get(source as usize)
                .is_some_and(|&row| self.predicate_misses.contains(&(row, key)));
        if is_predicate_miss { PREDICATE } else { kind }
    }

    /// Returns the node id of a new hub.
    pub(crate) fn new_hub(&mut self) -> u32 {
        self.hub_count += 1;
        self.facts.count as u32 + self.hub_count - 1
    }
}
