//! Validates the solver's event order by replaying it.
//!
//! The replay follows the operational definition of the level, so that a "holds" verdict does not depend on
//! the solver being correct.

use super::encoding::{Polygraph, StrongLevel};
use crate::history::isolation::facts::AmbiguousRead;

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
    let mut read_offsets = vec![0usize; facts.count + 1];
    for read in &facts.reads {
        read_offsets[read.reader as usize + 1] += 1;
    }
    for index in 0..facts.count {
        read_offsets[index + 1] += read_offsets[index];
    }
    let mut written_keys: Vec<Vec<u32>> = vec![Vec::new(); facts.count];
    for (writers, key) in facts.writers.iter().zip(0u32..) {
        writers.iter().for_each(|&writer| written_keys[writer as usize].push(key));
    }
    let mut last_commits = vec![(0u32, 0usize); facts.writers.len()];
    let mut started = vec![0usize; facts.count];
    for (time, &node) in order.iter().enumerate() {
        let Some(txn) = polygraph.transaction(node).filter(|&txn| txn != 0) else { continue };
        if node == polygraph.start(txn) {
            started[txn as usize] = time;
            let own_reads = &facts.reads[read_offsets[txn as usize]..read_offsets[txn as usize + 1]];
            if own_reads.iter().any(|read| last_commits[read.key as usize].0 != read.writer) {
                return None;
            }
            let first = facts.ambiguous_reads.partition_point(|read| read.reader < txn);
            let ambiguous_reads = facts.ambiguous_reads[first..]
                .iter()
                .take_while(|read| read.reader == txn)
                .zip(first as u32..);
            let is_wrong = |read: &AmbiguousRead| {
                let writers = &facts.candidate_writers[read.value as usize];
                writers.binary_search(&last_commits[read.key as usize].0).is_err()
            };
            mismatches.extend(ambiguous_reads.filter(|(read, _)| is_wrong(read)).map(|(_, index)| index));
        }
        if node == polygraph.commit(txn) {
            for &key in &written_keys[txn as usize] {
                let (other, commit_time) = last_commits[key as usize];
                let overlaps = other != 0 && commit_time > started[txn as usize];
                if overlaps && polygraph.level == StrongLevel::Snapshot {
                    return None;
                }
                last_commits[key as usize] = (txn, time);
            }
        }
    }
    Some(mismatches)
}
