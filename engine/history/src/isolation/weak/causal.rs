//! Derives the commit order that transactional causal consistency requires, in O(n k) for k sessions.
//!
//! ```text
//! T1: w(x, 1)
//! T2: r(x) = 1, w(y, 1)
//! T3: r(y) = 1, r(x) = nil
//! ```
//!
//! A transaction's causal past is all that reaches it through reads-from and the base order. T1 is in that of
//! T3, by way of T2. Yet T3 read x from the initial transaction, so T1 must have committed before the initial
//! transaction, which is a cycle.
//!
//! A causal past has a prefix of each session, so it is stored as a vector clock. Of a session's writers in
//! it, only the last needs an edge, since the others precede that one.

use dscheck_util::digraph::Digraph;

use super::base::emit_base_edges;
use super::{BaseOrder, Budget, EdgeReason, EdgeSink, Facts, StopReason};
use crate::isolation::facts::Read;
use crate::isolation::vector_clocks::{ChainPosition, compute_vector_clocks};

/// Emits t2 -> t1 for each read of a key from t1 and each other writer t2 of that key that causally precedes
/// the reader but not t1. Emits nothing if the causal order is cyclic, because its own edges then show the
/// violation.
///
/// If t2 causally precedes t1, the causal order has that edge already.
pub fn saturate(
    facts: &Facts,
    base: BaseOrder,
    budget: &Budget,
    sink: &mut impl EdgeSink,
) -> Result<(), StopReason> {
    let Some(clocks) = CausalClocks::new(facts, base, budget)? else { return Ok(()) };
    // With few writers per session, a scan of all is faster than a binary search in each session.
    let scan_limit = 2 * clocks.width.max(8);
    let mut writers_by_key: Vec<Option<WritersBySession>> = vec![None; facts.writers.len()];
    // Per session: the last read for which one of its writers got an edge. The scan meets a session's last
    // writer first, and uses this to skip the earlier ones.
    let mut last_emitted = vec![u32::MAX; clocks.width];
    for (read, read_index) in facts.reads.iter().zip(0u32..) {
        budget.check()?;
        let writers = &facts.writers[read.key as usize];
        if writers.len() <= scan_limit {
            clocks.emit_by_scan(read, writers, read_index, &mut last_emitted, sink);
        } else {
            let by_session =
                writers_by_key[read.key as usize].get_or_insert_with(|| clocks.group_by_session(writers));
            clocks.emit_by_binary_search(read, by_session, sink);
        }
    }
    Ok(())
}

/// The writers of a key as (session, writers in session order).
type WritersBySession = Vec<(u32, Vec<u32>)>;

/// Returns the graph of the base order and reads-from, without transitive edges.
pub fn build_causal_graph(facts: &Facts, base: BaseOrder) -> Digraph {
    let mut edges = Vec::with_capacity(facts.reads.len() + 2 * facts.count);
    let node_count =
        emit_base_edges(facts, base, &mut |before, after, _: EdgeReason| edges.push((before, after)));
    edges.extend(facts.reads.iter().filter(|read| read.writer != 0).map(|read| (read.writer, read.reader)));
    Digraph::new(node_count, &edges)
}

/// Per transaction: the length of each session's prefix in its causal past, itself included.
struct CausalClocks {
    /// The number of sessions.
    width: usize,
    /// The clocks of all nodes of the graph, concatenated. The nodes are the transactions, followed by any
    /// auxiliary ones that encode real time.
    rows: Vec<u32>,
    /// Per transaction: its session (`chain`), and its index in that session (`position`).
    positions: Vec<ChainPosition>,
}

impl CausalClocks {
    /// Returns `None` if the causal order is cyclic.
    fn new(facts: &Facts, base: BaseOrder, budget: &Budget) -> Result<Option<CausalClocks>, StopReason> {
        let graph = build_causal_graph(facts, base);
        let Some(order) = graph.topological_order() else { return Ok(None) };
        let width = facts.sessions.len();
        let mut positions = vec![ChainPosition::NONE; facts.count];
        for (session, session_id) in facts.sessions.iter().zip(0u32..) {
            for (&txn, position) in session.iter().zip(0u32..) {
                positions[txn as usize] = ChainPosition { chain: session_id, position };
            }
        }
        let rows = compute_vector_clocks(&graph, &order, width, &positions, budget)?;
        Ok(Some(CausalClocks { width, rows, positions }))
    }

    fn row(&self, node: u32) -> &[u32] {
        &self.rows[node as usize * self.width..(node as usize + 1) * self.width]
    }

    /// Emits the edges of one read by scanning all writers of the key, latest first. `writers` must be in
    /// invocation order.
    fn emit_by_scan(
        &self,
        read: &Read,
        writers: &[u32],
        read_index: u32,
        last_emitted: &mut [u32],
        sink: &mut impl EdgeSink,
    ) {
        let (reader_clock, writer_clock) = (self.row(read.reader), self.row(read.writer));
        for &other in writers.iter().rev() {
            let ChainPosition { chain, position } = self.positions[other as usize];
            let session = chain as usize;
            // A transaction is in a causal past if its position is less than that clock's entry for its
            // session. With the entries 5 for the reader and 2 for the writer, the positions 2 to 4 are in
            // the reader's past alone. Each clock includes its own transaction. That excludes the writer, but
            // the reader must be excluded explicitly.
            if position < reader_clock[session]
                && position >= writer_clock[session]
                && other != read.reader
                && last_emitted[session] != read_index
            {
                last_emitted[session] = read_index;
                sink.add_edge(
                    other,
                    read.writer,
                    EdgeReason::Overwritten { reader: read.reader, key: read.key },
                );
            }
        }
    }

    fn group_by_session(&self, writers: &[u32]) -> WritersBySession {
        let mut sorted: Vec<u32> = writers.to_vec();
        sorted.sort_unstable_by_key(|&writer| self.positions[writer as usize]);
        sorted
            .chunk_by(|&a, &b| self.positions[a as usize].chain == self.positions[b as usize].chain)
            .map(|group| (self.positions[group[0] as usize].chain, group.to_vec()))
            .collect()
    }

    /// Emits the same edges as `emit_by_scan`.
    fn emit_by_binary_search(&self, read: &Read, by_session: &[(u32, Vec<u32>)], sink: &mut impl EdgeSink) {
        let (reader_clock, writer_clock) = (self.row(read.reader), self.row(read.writer));
        for (session, writers) in by_session {
            // The positions `from..until` of the session are in the reader's causal past, but not in the
            // writer's.
            let (until, from) = (reader_clock[*session as usize], writer_clock[*session as usize]);
            if until <= from {
                continue;
            }
            let end = writers.partition_point(|&writer| self.positions[writer as usize].position < until);
            let latest = writers[..end].iter().rev().find(|&&writer| writer != read.reader);
            if let Some(&other) = latest.filter(|&&other| self.positions[other as usize].position >= from) {
                sink.add_edge(
                    other,
                    read.writer,
                    EdgeReason::Overwritten { reader: read.reader, key: read.key },
                );
            }
        }
    }
}
