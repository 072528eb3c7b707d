//! Restricts a history to a subset of its transactions, for witness minimisation.
//!
//! ```text
//! full history                 restricted to T2 and T3
//! T1: writes x
//! T2: writes y                 T1: writes y
//! T3: reads x from T1,         T2: reads y from T1
//!     reads y from T2
//! ```
//!
//! The transactions are renumbered; 0 remains the initial transaction. Session order and version order are
//! kept, also where they led through a removed transaction.

use std::collections::BTreeSet;

use dscheck_util::hashing::FastMap;

use super::facts::{AmbiguousRead, Facts, Read, VersionEdge};
use super::weak::BaseOrder;

/// The new id of a transaction that is not kept.
const REMOVED: u32 = u32::MAX;

/// Returns the facts of the `kept` transactions and the initial one, renumbered in order.
///
/// Reads that may be from a removed transaction are dropped. This only removes constraints, so a violation in
/// the subset is a violation in the full history.
pub fn restrict(facts: &Facts, kept: &[u32]) -> Facts {
    let mut new_ids = vec![REMOVED; facts.count];
    new_ids[0] = 0;
    let mut original_ids = vec![0u32];
    let mut sorted = kept.to_vec();
    sorted.sort_unstable();
    for old in sorted.into_iter().filter(|&old| old != 0) {
        new_ids[old as usize] = original_ids.len() as u32;
        original_ids.push(old);
    }
    let new_id = |old: u32| Some(new_ids[old as usize]).filter(|&new_id| new_id != REMOVED);
    let select_times = |times: &[i64]| original_ids.iter().map(|&old| times[old as usize]).collect();
    // The renumbering keeps the reads sorted by reader.
    let mut reads: Vec<Read> = Vec::new();
    for &old in &original_ids {
        let start = facts.reads.partition_point(|read| read.reader < old);
        let own_reads = facts.reads[start..].iter().take_while(|read| read.reader == old);
        reads.extend(own_reads.filter_map(|read| {
            Some(Read {
                reader: new_id(read.reader)?,
                key: read.key,
                writer: new_id(read.writer)?,
                position: read.position,
            })
        }));
    }
    let (ambiguous_reads, candidate_writers) = restrict_ambiguous_reads(facts, &new_ids);
    let sessions: Vec<Vec<u32>> = facts
        .sessions
        .iter()
        .map(|session| session.iter().filter_map(|&old| new_id(old)).collect::<Vec<u32>>())
        .filter(|session| !session.is_empty())
        .collect();
    Facts {
        count: original_ids.len(),
        row: original_ids.iter().map(|&old| facts.row[old as usize]).collect(),
        sessions,
        branches: restrict_branches(facts, &new_ids),
        reads,
        ambiguous_reads,
        candidate_writers,
        writers: facts
            .writers
            .iter()
            .map(|writers| writers.iter().filter_map(|&old| new_id(old)).collect())
            .collect(),
        version_order: restrict_version_order(facts, &new_ids),
        invoked: select_times(&facts.invoked),
        returned: select_times(&facts.returned),
        has_real_time: facts.has_real_time,
        ..Facts::default()
    }
}

/// Keeps only the reads of the sorted `readers`.
pub fn restrict_reads(facts: &Facts, readers: &[u32]) -> Facts {
    let mut restricted = facts.clone();
    restricted.reads.retain(|read| readers.binary_search(&read.reader).is_ok());
    restricted.ambiguous_reads.retain(|read| readers.binary_search(&read.reader).is_ok());
    restricted
}

/// Like `restrict_reads`, but if reads must follow real time, they lose the candidates that it rules out:
/// those that were invoked after the read, or overwritten before it.
pub fn narrow_by_time(facts: &Facts, readers: &[u32], base: BaseOrder) -> Facts {
    let mut narrowed = restrict_reads(facts, readers);
    let precedes =
        |earlier: u32, later: u32| facts.returned[earlier as usize] < facts.invoked[later as usize];
    for read in narrowed.ambiguous_reads.iter_mut().filter(|_| base == BaseOrder::RealTime) {
        let last = facts.writers[read.key as usize].iter().rfind(|&&writer| precedes(writer, read.reader));
        let mut writers = facts.candidate_writers[read.value as usize].clone();
        writers.retain(|&writer| {
            !precedes(read.reader, writer) && last.is_none_or(|&last| !precedes(writer, last))
        });
        read.value = narrowed.candidate_writers.len() as u32;
        narrowed.candidate_writers.push(writers);
    }
    narrowed
}

/// Returns the sorted `transactions` with the initial one, and the possible writers of reads that have few.
pub fn add_sources(facts: &Facts, transactions: &[u32]) -> Vec<u32> {
    const MAX_CANDIDATES: usize = 64;
    let sources =
        facts.all_reads().map(|(_, _, writers)| writers).filter(|writers| writers.len() <= MAX_CANDIDATES);
    let sorted: BTreeSet<u32> = sources.flatten().chain(transactions).chain(&[0]).copied().collect();
    sorted.into_iter().collect()
}

/// Returns the ambiguous reads whose reader and candidates are all kept, and the lists of those candidates.
///
/// Suppose that T3 read x from T1 or T2, and that T1 is removed. Keeping the read with the list `[T2]` would
/// claim that T3 read from T2, which could create a violation. So the read is dropped.
fn restrict_ambiguous_reads(facts: &Facts, new_ids: &[u32]) -> (Vec<AmbiguousRead>, Vec<Vec<u32>>) {
    let is_kept = |txn: &u32| new_ids[*txn as usize] != REMOVED;
    let (mut ambiguous_reads, mut candidate_writers) = (Vec::new(), Vec::new());
    // Maps the index of a list of writers to its new index, or to `None` if one of them is removed.
    let mut values: FastMap<u32, Option<u32>> = FastMap::default();
    for read in facts.ambiguous_reads.iter().filter(|read| is_kept(&read.reader)) {
        let value = *values.entry(read.value).or_insert_with(|| {
            let writers = &facts.candidate_writers[read.value as usize];
            writers.iter().all(is_kept).then(|| {
                candidate_writers.push(writers.iter().map(|&writer| new_ids[writer as usize]).collect());
                candidate_writers.len() as u32 - 1
            })
        });
        ambiguous_reads.extend(value.map(|value| AmbiguousRead {
            reader: new_ids[read.reader as usize],
            value,
            ..*read
        }));
    }
    (ambiguous_reads, candidate_writers)
}

/// For the session `[T1, T2, T4]` and the branch (T2, T3), removing T2 gives the branch (T1, T3), in the old
/// ids. If T1 is removed too, no branch remains.
fn restrict_branches(facts: &Facts, new_ids: &[u32]) -> Vec<(u32, u32)> {
    let kept = facts.branches.iter().filter(|&&(_, after)| new_ids[after as usize] != REMOVED);
    kept.filter_map(|&(before, after)| {
        let (session, end) = facts
            .sessions
            .iter()
            .find_map(|session| Some((session, session.binary_search(&before).ok()?)))?;
        let last = session[..=end].iter().rev().find(|&&other| new_ids[other as usize] != REMOVED)?;
        Some((new_ids[*last as usize], new_ids[after as usize]))
    })
    .collect()
}

fn restrict_version_order(facts: &Facts, new_ids: &[u32]) -> Vec<VersionEdge> {
    if facts.version_order.is_empty() {
        return Vec::new();
    }
    let mut sorted = facts.version_order.clone();
    sorted.sort_unstable();
    let successors = |key: u32, earlier: u32| {
        let start = sorted.partition_point(|edge| (edge.key, edge.earlier) < (key, earlier));
        sorted[start..]
            .iter()
            .take_while(move |edge| (edge.key, edge.earlier) == (key, earlier))
            .map(|edge| edge.later)
    };
    let mut order = Vec::new();
    for &VersionEdge { key, earlier, .. } in
        sorted.iter().filter(|edge| new_ids[edge.earlier as usize] != REMOVED)
    {
        // Follow the edges of this key through removed transactions, and stop at each kept one. Without T2,
        // the edges T1 -> T2 -> T3 become T1 -> T3.
        let mut worklist: Vec<u32> = successors(key, earlier).collect();
        let mut seen = worklist.clone();
        while let Some(later) = worklist.pop() {
            if new_ids[later as usize] != REMOVED {
                order.push(VersionEdge {
                    key,
                    earlier: new_ids[earlier as usize],
                    later: new_ids[later as usize],
                });
                continue;
            }
            for next in successors(key, later) {
                if !seen.contains(&next) {
                    seen.push(next);
                    worklist.push(next);
                }
            }
        }
    }
    order.sort_unstable();
    order.dedup();
    order
}
