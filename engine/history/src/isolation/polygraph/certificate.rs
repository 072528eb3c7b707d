//! Validates the solver's order of events by replaying it.
//!
//! Suppose that T1 writes x, and that T2 reads x from T1:
//!
//! ```text
//! start T1, commit T1, start T2, commit T2    valid
//! start T1, start T2, commit T1, commit T2    invalid: T2 would read the initial value
//! ```
//!
//! The replay follows the operational definition of the level, and uses none of the polygraph's edges. So a
//! verdict of "holds" does not depend on the solver being correct.
//!
//! The solver also calls `replay` to find the ambiguous reads that its order does not satisfy yet.

use dscheck_util::digraph::Digraph;

use super::encoding::{Polygraph, StrongLevel};
use crate::isolation::facts::{AmbiguousRead, WrittenKeys};

#[derive(Clone, Copy)]
struct Commit {
    writer: u32,
    /// The index of its commit event in the order.
    time: usize,
}

/// Returns whether an order has each event once, agrees with the links, which include the base order and the
/// known version order, and gives each read its value. It may lack the auxiliary nodes.
pub fn is_valid(polygraph: &Polygraph, order: &[u32]) -> bool {
    let event_count = order.iter().filter_map(|&node| polygraph.transaction(node)).count();
    let mut edges: Vec<(u32, u32)> = polygraph.links.iter().map(|link| (link.from, link.to)).collect();
    edges.extend(order.windows(2).map(|pair| (pair[0], pair[1])));
    event_count as u32 == polygraph.start(polygraph.facts.count as u32)
        && Digraph::new(polygraph.node_count, &edges).topological_order().is_some()
        && replay(polygraph, order).is_some_and(|mismatches| mismatches.is_empty())
}

/// Starts and commits the transactions in the given event order.
///
/// Returns the indices of the ambiguous reads that get a wrong value, or `None` if any other read does or if
/// conflicting writers overlap.
///
/// Reads see the last commit before their transaction's start. Snapshot isolation also forbids another commit
/// to a written key between start and commit. Under serializability, start and commit coincide. Parallel
/// snapshot isolation has no such replay, so nothing is checked for it.
pub fn replay(polygraph: &Polygraph, order: &[u32]) -> Option<Vec<u32>> {
    if polygraph.level == StrongLevel::ParallelSnapshot {
        return Some(Vec::new());
    }
    let facts = polygraph.facts;
    let mut mismatches = Vec::new();
    let read_offsets = facts.read_offsets();
    let written_keys = WrittenKeys::new(facts);
    let mut last_commits = vec![Commit { writer: 0, time: 0 }; facts.writers.len()];
    let mut started = vec![0usize; facts.count];
    for (time, &node) in order.iter().enumerate() {
        // The order also has auxiliary nodes for points in real time, which belong to no transaction.
        let Some(txn) = polygraph.transaction(node).filter(|&txn| txn != 0) else { continue };
        if node == polygraph.start(txn) {
            started[txn as usize] = time;
            let own_reads = &facts.reads[read_offsets.range(txn)];
            if own_reads.iter().any(|read| last_commits[read.key as usize].writer != read.writer) {
                return None;
            }
            let first = facts.ambiguous_reads.partition_point(|read| read.reader < txn);
            let ambiguous_reads = facts.ambiguous_reads[first..]
                .iter()
                .take_while(|read| read.reader == txn)
                .zip(first as u32..);
            let is_wrong = |read: &AmbiguousRead| {
                let writers = &facts.candidate_writers[read.value as usize];
                writers.binary_search(&last_commits[read.key as usize].writer).is_err()
            };
            mismatches.extend(ambiguous_reads.filter(|(read, _)| is_wrong(read)).map(|(_, index)| index));
        }
        if node == polygraph.commit(txn) {
            for &key in written_keys.keys(txn) {
                let previous = last_commits[key as usize];
                let overlaps = previous.writer != 0 && previous.time > started[txn as usize];
                if overlaps && polygraph.level == StrongLevel::Snapshot {
                    return None;
                }
                last_commits[key as usize] = Commit { writer: txn, time };
            }
        }
    }
    Some(mismatches)
}
