//! Derives the commit order that read atomic requires: a transaction sees all or none of another's writes
//! (Bailis et al., SIGMOD 2014).
//!
//! ```text
//! T1: w(x, 1), w(y, 1)
//! T2: r(x) = nil, r(y) = 1
//! ```
//!
//! T2 read y from T1, so T1 is visible to all of T2's reads. Yet T2 read x from the initial transaction, so
//! T1 must have committed before that, which is a cycle.
//!
//! A transaction is also visible if it precedes the reader in the base order.

use super::{BaseOrder, Budget, EdgeReason, EdgeSink, Facts, StopReason, WrittenKeys};
use crate::isolation::facts::Read;

const NONE: u32 = u32::MAX;

/// A transaction's first read of a key. One table serves all readers in turn, so an entry counts only if it
/// names the current reader.
#[derive(Clone, Copy)]
struct FirstRead {
    reader: u32,
    /// The index among the reader's reads.
    index: u32,
}

/// The first loop handles the writers that a reader read from, in O(n^1.5) for a history of size n. The calls
/// after it handle its predecessors in the base order.
pub fn saturate(
    facts: &Facts,
    written_keys: &WrittenKeys,
    base: BaseOrder,
    budget: &Budget,
    sink: &mut impl EdgeSink,
) -> Result<(), StopReason> {
    let mut first_reads = vec![FirstRead { reader: NONE, index: NONE }; facts.writers.len()];
    // Per writer: the last reader for which it was handled, so that this happens once per reader.
    let mut last_readers = vec![NONE; facts.count];
    for reads in facts.reads_by_reader() {
        budget.check()?;
        let reader = reads[0].reader;
        // Backwards, so that the first read of each key is the one that stays in the table.
        for index in (0..reads.len() as u32).rev() {
            first_reads[reads[index as usize].key as usize] = FirstRead { reader, index };
        }
        for read in reads {
            if read.writer != 0 && last_readers[read.writer as usize] != reader {
                last_readers[read.writer as usize] = reader;
                emit_for_visible_writer(reads, read.writer, &first_reads, written_keys, sink);
            }
        }
    }
    if base != BaseOrder::None {
        emit_for_sessions(facts, written_keys, budget, sink)?;
    }
    if base == BaseOrder::RealTime && facts.has_real_time {
        emit_for_real_time(facts, budget, sink)?;
    }
    Ok(())
}

/// Orders `other`, which the reader saw, before the writer of each read of a key that `other` wrote.
fn emit_for_visible_writer(
    reads: &[Read],
    other: u32,
    first_reads: &[FirstRead],
    written_keys: &WrittenKeys,
    sink: &mut impl EdgeSink,
) {
    let reader = reads[0].reader;
    let keys = written_keys.keys(other);
    let mut emit_edge = |read: &Read| {
        if read.writer != other {
            sink.add_edge(other, read.writer, EdgeReason::Overwritten { reader, key: read.key });
        }
    };
    // Go through the smaller of the two sets, which gives the bound of O(n^1.5).
    if keys.len() < reads.len() {
        for &key in keys.iter().filter(|&&key| first_reads[key as usize].reader == reader) {
            // The key may be read again from another writer, which needs an edge too.
            let start = first_reads[key as usize].index as usize;
            reads[start..].iter().filter(|read| read.key == key).for_each(&mut emit_edge);
        }
    } else {
        reads.iter().filter(|read| written_keys.contains(other, read.key)).for_each(emit_edge);
    }
}

/// Emits the edges for a reader's session predecessors. Only the last writer of a key needs one, because the
/// earlier writers precede it.
fn emit_for_sessions(
    facts: &Facts,
    written_keys: &WrittenKeys,
    budget: &Budget,
    sink: &mut impl EdgeSink,
) -> Result<(), StopReason> {
    let read_offsets = facts.read_offsets();
    // Per key: the (session, transaction) that wrote it last.
    let mut last_writers = vec![(NONE, 0u32); facts.writers.len()];
    for (session, session_id) in facts.sessions.iter().zip(0u32..) {
        for &txn in session {
            budget.check()?;
            for read in &facts.reads[read_offsets.range(txn)] {
                let (writer_session, other) = last_writers[read.key as usize];
                // An entry of another session is left over from an earlier round of the outer loop.
                if writer_session == session_id && other != read.writer {
                    sink.add_edge(other, read.writer, EdgeReason::Overwritten { reader: txn, key: read.key });
                }
            }
            for &key in written_keys.keys(txn) {
                last_writers[key as usize] = (session_id, txn);
            }
        }
    }
    Ok(())
}

/// Emits the edges for the writers that completed before the reader was invoked.
///
/// Suppose that a reader was invoked at 20, and read x from a transaction that ran from 5 to 10. The other
/// writers of x are visited by their completions, latest first:
///
/// ```text
/// other writer   effect
/// 15 to 25       none: it had not completed at 20, so it need not be visible
/// 12 to 14       an edge, which contradicts real time; one cycle is enough, so the loop ends
/// 6 to 8         an edge, if the loop gets this far
/// 1 to 3         the loop ends: real time already orders this writer and all earlier ones before 5
/// ```
fn emit_for_real_time(facts: &Facts, budget: &Budget, sink: &mut impl EdgeSink) -> Result<(), StopReason> {
    // Per key: the (completion, writer) of its writers, earliest first.
    let completions: Vec<Vec<(i64, u32)>> = facts
        .writers
        .iter()
        .map(|writers| {
            let mut key_completions: Vec<(i64, u32)> =
                writers.iter().map(|&writer| (facts.returned[writer as usize], writer)).collect();
            key_completions.sort_unstable();
            key_completions
        })
        .collect();
    for read in &facts.reads {
        budget.check()?;
        let (writer, reader) = (read.writer as usize, read.reader as usize);
        let key_completions = &completions[read.key as usize];
        let end = key_completions.partition_point(|&(returned, _)| returned < facts.invoked[reader]);
        for &(returned, other) in key_completions[..end].iter().rev() {
            if returned < facts.invoked[writer] {
                break;
            }
            if other != read.writer {
                let reason = EdgeReason::Overwritten { reader: read.reader, key: read.key };
                sink.add_edge(other, read.writer, reason);
                if facts.invoked[other as usize] > facts.returned[writer] {
                    break; // already a cycle
                }
            }
        }
    }
    Ok(())
}
