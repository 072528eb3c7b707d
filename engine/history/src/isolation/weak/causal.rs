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
use crate::isolation::vector_clocks::{ChainPosition, MAX_FLAT_CHAINS, VectorClocks};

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
    let graph = build_causal_graph(facts, base);
    let Some(order) = graph.topological_order() else { return Ok(()) };
    let mut positions = vec![ChainPosition::NONE; graph.len()];
    for (session, chain) in facts.sessions.iter().zip(0u32..) {
        for (&txn, position) in session.iter().zip(0u32..) {
            positions[txn as usize] = ChainPosition { chain, position };
        }
    }
    let clocks = VectorClocks::new(&graph, &order, facts.sessions.len(), positions, budget)?;
    let position_of = |&txn: &u32| clocks.positions[txn as usize];
    let mut writers_by_key = facts.writers.clone();
    writers_by_key.iter_mut().for_each(|writers| writers.sort_unstable_by_key(position_of));
    // With few writers per session, a scan of all is faster than a binary search in each session.
    let scan_limit = 2 * facts.sessions.len().clamp(8, MAX_FLAT_CHAINS);
    for read in &facts.reads {
        budget.check()?;
        // The writer that last got an edge. Those in its causal past need none.
        let mut last = read.writer;
        let mut emit_edge = |&other: &u32| {
            let is_visible = other != read.reader && clocks.reaches(other, read.reader);
            if is_visible && !clocks.reaches(other, read.writer) && !clocks.reaches(other, last) {
                sink.add_edge(
                    other,
                    read.writer,
                    EdgeReason::Overwritten { reader: read.reader, key: read.key },
                );
                last = other;
            }
        };
        let writers = &writers_by_key[read.key as usize];
        if writers.len() <= scan_limit {
            writers.iter().rev().for_each(emit_edge);
            continue;
        }
        clocks.for_each_ahead(read.reader, read.writer, &mut |chain| {
            let unseen = ChainPosition { chain, position: clocks.get(read.reader, chain) };
            let seen = &writers[..writers.partition_point(|writer| position_of(writer) < unseen)];
            if let Some(other) = seen.iter().rfind(|&&other| other != read.reader) {
                emit_edge(other);
            }
        });
    }
    Ok(())
}

/// Returns the graph of the base order and reads-from, without transitive edges.
pub fn build_causal_graph(facts: &Facts, base: BaseOrder) -> Digraph {
    let mut edges = Vec::with_capacity(facts.reads.len() + 2 * facts.count);
    let node_count =
        emit_base_edges(facts, base, &mut |before, after, _: EdgeReason| edges.push((before, after)));
    edges.extend(facts.reads.iter().filter(|read| read.writer != 0).map(|read| (read.writer, read.reader)));
    Digraph::new(node_count, &edges)
}
