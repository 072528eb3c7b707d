//! Encodes an isolation level as a polygraph.
//!
//! ```text
//! T1: w(x, 1)     known:                   T1 -wr-> T3
//! T2: w(x, 2)     if T1 is before T2:      T1 -ww-> T2 and T3 -rw-> T2
//! T3: r(x) = 1    if T2 is before T1:      T2 -ww-> T1
//! ```
//!
//! The base order adds links for sessions and perhaps real time, the latter through auxiliary nodes.
//!
//! Serializability has one event per transaction. Snapshot isolation and prefix consistency have a start s
//! and a commit c, with s -> c. Their edges follow Cerone and Gotsman (J. ACM 2018) and Viper's BC-polygraphs
//! (Zhang et al., EuroSys 2023):
//!
//! ```text
//! T1 wr T2, or T1 before T2 in the base order   c1 -> s2
//! T1 ww T2                                      c1 -> s2; for prefix consistency c1 -> c2
//! T1 rw T2                                      s1 -> c2
//! ```
//!
//! Parallel snapshot isolation has one event per transaction and no rw edges. Instead, no path may lead from
//! the target of an rw dependency back to its source.

use dscheck_util::csr::Csr;
use dscheck_util::digraph::Digraph;

use crate::isolation::facts::{Facts, VersionEdge};
use crate::isolation::weak::{BaseOrder, emit_base_edges};

/// An isolation level for which the order of each key's writes must be searched.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StrongLevel {
    Prefix,
    ParallelSnapshot,
    Snapshot,
    Serializable,
}

#[derive(Clone, Copy, Debug)]
pub struct Link {
    pub from: u32,
    pub to: u32,
    /// The index of the decision that implies it, or `NO_DECISION` if it is given.
    pub decision: u32,
}

pub const NO_DECISION: u32 = u32::MAX;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct WriteOrder {
    pub key: u32,
    pub earlier: u32,
    pub later: u32,
}

impl WriteOrder {
    pub(crate) fn reversed(self) -> WriteOrder {
        WriteOrder { key: self.key, earlier: self.later, later: self.earlier }
    }
}

/// The reason why the opposite write order is impossible.
#[derive(Clone, Copy, Debug)]
pub enum DecisionReason {
    /// The order is an input, or one writer is the initial transaction, which precedes all others.
    Given,
    /// The opposite ww edge would close a cycle.
    WriteCycle,
    /// In the opposite order, this reader of the version of `later` would have an rw edge to `earlier`, which
    /// would close a cycle.
    ReadCycle(u32),
}

#[derive(Clone, Copy, Debug)]
pub struct Decision {
    pub write_order: WriteOrder,
    pub reason: DecisionReason,
    /// The number of links when the decision was made. Its explanation may use only those, because later
    /// links may follow from the decision itself.
    pub link_count: u32,
}

pub struct Polygraph<'a> {
    pub facts: &'a Facts,
    pub level: StrongLevel,
    /// The number of events, plus the auxiliary nodes of real time, which follow them.
    pub node_count: usize,
    pub links: Vec<Link>,
    pub decisions: Vec<Decision>,
    /// Per key: its writers in ascending order, starting with the initial transaction.
    pub writers: Vec<Vec<u32>>,
    /// Per key: the id of its first version. Versions are numbered in the order of `writers`.
    first_versions: Vec<u32>,
    /// Per version: the transactions that read it.
    readers: Csr<u32>,
}

impl<'a> Polygraph<'a> {
    /// Adds the links that need no choice.
    pub fn new(facts: &'a Facts, level: StrongLevel, base: BaseOrder) -> Polygraph<'a> {
        let mut first_versions = Vec::with_capacity(facts.writers.len());
        let mut version_count = 0;
        let writers: Vec<Vec<u32>> = facts
            .writers
            .iter()
            .map(|writers| {
                let mut sorted = Vec::with_capacity(writers.len() + 1);
                sorted.push(0);
                sorted.extend_from_slice(writers);
                sorted.sort_unstable();
                first_versions.push(version_count);
                version_count += sorted.len() as u32;
                sorted
            })
            .collect();
        let mut polygraph = Polygraph {
            facts,
            level,
            node_count: 0,
            links: Vec::with_capacity(4 * facts.reads.len()),
            decisions: Vec::new(),
            writers,
            first_versions,
            readers: Csr::default(),
        };
        polygraph.index_readers(version_count as usize);
        polygraph.add_initial_edges(base);
        polygraph
    }

    fn index_readers(&mut self, version_count: usize) {
        let versions: Vec<u32> = self
            .facts
            .reads
            .iter()
            .map(|read| self.find_version(read.key, read.writer).unwrap_or(0))
            .collect();
        let readers = self.facts.reads.iter().map(|read| read.reader);
        self.readers = Csr::from_pairs(version_count, versions.iter().copied().zip(readers));
    }

    fn find_version(&self, key: u32, writer: u32) -> Option<u32> {
        let position = self.writers[key as usize].binary_search(&writer).ok()?;
        Some(self.first_versions[key as usize] + position as u32)
    }

    pub(crate) fn readers(&self, key: u32, writer: u32) -> &[u32] {
        self.find_version(key, writer).map_or(&[], |version| self.readers.row(version))
    }

    fn events_per_transaction(&self) -> u32 {
        if matches!(self.level, StrongLevel::Serializable | StrongLevel::ParallelSnapshot) { 1 } else { 2 }
    }

    pub fn start(&self, txn: u32) -> u32 {
        txn * self.events_per_transaction()
    }

    pub fn commit(&self, txn: u32) -> u32 {
        txn * self.events_per_transaction() + self.events_per_transaction() - 1
    }

    /// Returns the transaction that commits at a node, if any.
    pub(crate) fn committer(&self, node: u32) -> Option<u32> {
        self.transaction(node).filter(|&txn| node == self.commit(txn))
    }

    /// Returns the transaction of an event, or `None` for a real-time node.
    pub(crate) fn transaction(&self, node: u32) -> Option<u32> {
        let txn = node / self.events_per_transaction();
        ((txn as usize) < self.facts.count).then_some(txn)
    }

    /// Returns a topological order close to the actual execution order; `None` if the graph has a cycle.
    pub(crate) fn likely_order(&self, graph: &Digraph) -> Option<Vec<u32>> {
        let mut times = self.estimate_times();
        // An indeterminate transaction that nothing depends on may well have had no effect.
        for txn in (0..self.facts.count as u32).filter(|&txn| self.facts.is_indeterminate(txn)) {
            if graph.successors(self.commit(txn)).is_empty() {
                times[self.start(txn) as usize..=self.commit(txn) as usize].fill(i64::MAX);
            }
        }
        graph.topological_order_by(&times)
    }

    /// Estimates when each node happened: by invocation order or, without real time, by relative position in
    /// its session.
    pub(crate) fn estimate_times(&self) -> Vec<i64> {
        let mut times: Vec<i64> = (0..self.facts.count as i64).collect();
        if !self.facts.has_real_time {
            for session in &self.facts.sessions {
                for (&txn, index) in session.iter().zip(0i64..) {
                    // The fraction of its session that precedes it, with 32 bits after the point.
                    times[txn as usize] = (index << 32) / session.len() as i64;
                }
            }
        }
        let time_of = |node| self.transaction(node).map_or(0, |txn| times[txn as usize]);
        (0..self.node_count as u32).map(time_of).collect()
    }

    pub(crate) fn ww_edge(&self, pair: WriteOrder) -> (u32, u32) {
        let to =
            if self.level == StrongLevel::Prefix { self.commit(pair.later) } else { self.start(pair.later) };
        (self.commit(pair.earlier), to)
    }

    pub(crate) fn rw_edge(&self, reader: u32, later: u32) -> (u32, u32) {
        (self.start(reader), self.commit(later))
    }

    pub(crate) fn has_antidependencies(&self) -> bool {
        self.level != StrongLevel::ParallelSnapshot
    }

    pub(crate) fn add_known_edge(&mut self, from: u32, to: u32) {
        self.links.push(Link { from, to, decision: NO_DECISION });
    }

    fn add_initial_edges(&mut self, base: BaseOrder) {
        let count = self.facts.count as u32;
        let has_start_events = self.events_per_transaction() == 2;
        let mut edges = Vec::new();
        let base_node_count =
            emit_base_edges(self.facts, base, &mut |before: u32, after: u32, _| edges.push((before, after)));
        // In `edges`, the auxiliary nodes of real time are numbered from `count` on, after the transactions.
        // Here they follow the events. With 3 transactions of two events each, node 3 becomes node 6.
        let shift = count * (self.events_per_transaction() - 1);
        self.node_count = base_node_count + shift as usize;
        for (before, after) in edges {
            let from = if before < count { self.commit(before) } else { before + shift };
            let to = if after < count { self.start(after) } else { after + shift };
            self.add_known_edge(from, to);
        }
        for txn in 0..count {
            if has_start_events {
                self.add_known_edge(self.start(txn), self.commit(txn));
            }
        }
        // The initial transaction precedes all others. With session edges, the first of each session is
        // enough.
        for session in self.facts.sessions.iter() {
            let heads = if base == BaseOrder::None { &session[..] } else { &session[..1] };
            heads.iter().for_each(|&head| self.add_known_edge(self.commit(0), self.start(head)));
        }
        for read in self.facts.reads.iter().filter(|read| read.writer != 0) {
            self.add_known_edge(self.commit(read.writer), self.start(read.reader));
        }
        for &VersionEdge { key, earlier, later } in
            self.facts.version_order.iter().filter(|edge| edge.earlier != 0)
        {
            self.decide(WriteOrder { key, earlier, later }, DecisionReason::Given, |_, _| false);
        }
    }

    /// Returns whether the order of two writers must be chosen: if the level forbids them to overlap, or
    /// either has a known reader.
    ///
    /// Otherwise, an order of the two implies only one edge between their commits. Any topological order of
    /// the rest of the graph satisfies one of the two directions.
    pub(crate) fn needs_ordering(&self, pair: WriteOrder) -> bool {
        matches!(self.level, StrongLevel::Snapshot | StrongLevel::ParallelSnapshot)
            || !self.readers(pair.key, pair.earlier).is_empty()
            || !self.readers(pair.key, pair.later).is_empty()
    }

    /// Fixes a write order, and adds the edges that it implies: the ww edge, and an rw edge from each reader
    /// of the earlier version to the later writer.
    ///
    /// It omits the edges (from, to) for which `is_known` holds, and records no decision if none remains. A
    /// ww edge from the initial transaction is omitted too, since that precedes all others already. And if
    /// the later writer is itself a reader, it needs no edge to itself.
    pub(crate) fn decide(
        &mut self,
        pair: WriteOrder,
        reason: DecisionReason,
        is_known: impl Fn(u32, u32) -> bool,
    ) {
        let decision = self.decisions.len() as u32;
        let link_count = self.links.len() as u32;
        let (from, to) = self.ww_edge(pair);
        let mut added = Vec::new();
        if pair.earlier != 0 && !is_known(from, to) {
            added.push((from, to));
        }
        if self.has_antidependencies() {
            for &reader in self.readers(pair.key, pair.earlier) {
                let (from, to) = self.rw_edge(reader, pair.later);
                if reader != pair.later && !is_known(from, to) {
                    added.push((from, to));
                }
            }
        }
        if !added.is_empty() {
            self.decisions.push(Decision { write_order: pair, reason, link_count });
            self.links.extend(added.into_iter().map(|(from, to)| Link { from, to, decision }));
        }
    }
}
