//! The base order of a level: none, session order, or session and real-time order.

use super::{EdgeReason, EdgeSink, Facts};

/// The order that a variant of a level must respect.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum BaseOrder {
    None,
    Sessions,
    /// Session order and real-time order.
    RealTime,
}

impl BaseOrder {
    /// Returns this order, strengthened to include session order.
    pub fn with_sessions(self) -> BaseOrder {
        if self == BaseOrder::None { BaseOrder::Sessions } else { self }
    }
}

/// Emits the edges of a base order and returns the number of nodes.
///
/// Real time is encoded as a chain of auxiliary nodes, which keeps the edge count linear. Each transaction
/// points to the first node after its completion, and each node points to the next node and to the
/// transactions invoked there.
pub fn emit_base_edges(facts: &Facts, base: BaseOrder, sink: &mut impl EdgeSink) -> usize {
    if base != BaseOrder::None {
        for session in &facts.sessions {
            session.windows(2).for_each(|pair| sink.add_edge(pair[0], pair[1], EdgeReason::Session));
        }
        facts.branches.iter().for_each(|&(before, after)| sink.add_edge(before, after, EdgeReason::Session));
    }
    if base == BaseOrder::RealTime && facts.has_real_time {
        emit_real_time_edges(facts, sink)
    } else {
        facts.count
    }
}

fn emit_real_time_edges(facts: &Facts, sink: &mut impl EdgeSink) -> usize {
    let mut returned: Vec<(i64, u32)> = (1..facts.count as u32)
        .filter(|&txn| facts.returned[txn as usize] != i64::MAX)
        .map(|txn| (facts.returned[txn as usize], txn))
        .collect();
    returned.sort_unstable();
    let mut invoked: Vec<(i64, u32)> =
        (1..facts.count as u32).map(|txn| (facts.invoked[txn as usize], txn)).collect();
    invoked.sort_unstable();
    let mut time_node: Option<u32> = None;
    let mut node_count = facts.count as u32;
    let mut end = 0;
    for (invocation, txn) in invoked {
        let start = end;
        while returned.get(end).is_some_and(|&(completion, _)| completion < invocation) {
            end += 1;
        }
        if end > start {
            if let Some(last) = time_node {
                sink.add_edge(last, node_count, EdgeReason::RealTime);
            }
            for &(_, finished) in &returned[start..end] {
                sink.add_edge(finished, node_count, EdgeReason::RealTime);
            }
            time_node = Some(node_count);
            node_count += 1;
        }
        if let Some(now) = time_node {
            sink.add_edge(now, txn, EdgeReason::RealTime);
        }
    }
    node_count as usize
}
