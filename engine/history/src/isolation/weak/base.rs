//! The base order of an isolation level: what the commit order must respect, whatever the transactions read.
//!
//! For example, serializability has none, strong session serializability has session order, and strict
//! serializability also has real time: a transaction precedes those that were invoked after it completed.

use super::{EdgeReason, EdgeSink, Facts};

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Debug)]
pub enum BaseOrder {
    None,
    Sessions,
    /// Session order and real-time order.
    RealTime,
}

impl BaseOrder {
    pub(crate) fn with_sessions(self) -> BaseOrder {
        if self == BaseOrder::None { BaseOrder::Sessions } else { self }
    }
}

/// Emits the edges of a base order, and returns the number of nodes: the transactions and any auxiliary ones.
///
/// An edge for each pair that real time orders would take quadratic space, so it is encoded as a chain of
/// auxiliary nodes. If T1 and T2 complete, and then T3 and T4 are invoked, T1 and T2 point to a new node,
/// which points to T3 and T4. It also points to the next such node.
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
    let mut time_node: Option<u32> = None; // the latest auxiliary node
    let mut node_count = facts.count as u32;
    let mut end = 0;
    for (invocation, txn) in invoked {
        // `returned[start..end]` are the completions since the previous invocation.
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
