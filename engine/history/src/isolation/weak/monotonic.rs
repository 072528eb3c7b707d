//! Derives the commit order that monotonic atomic view requires: after a transaction reads from another, it
//! sees all of that one's writes (Bailis et al., VLDB 2014).
//!
//! ```text
//! T1: w(x, 1), w(y, 1)
//! T2: r(y) = 1, r(x) = nil
//! ```
//!
//! T2 has read from T1, so it must see T1's write of x or a later one. But it then reads x from the initial
//! transaction. So T1 must have committed before the initial transaction, which is a cycle. With the two
//! reads in the other order, there is no edge. The reads of one multi-key operation are unordered.

use super::{Budget, EdgeReason, EdgeSink, Facts, StopReason, WrittenKeys};
use crate::isolation::facts::Read;

const NONE: u32 = u32::MAX;

/// Emits edges of the commit order to `sink`. If a transaction reads from A, and A wrote a key k, then A
/// precedes the writer that the transaction's next read of k returns, unless that is A itself.
///
/// Later reads of k need no edge from A. Suppose that the transaction reads from A, then k from B, and then k
/// from C. The first read gives A -> B. B wrote k, so the second read gives B -> C, and A -> C follows.
///
/// The keys that A wrote are intersected with those that are read later, by iterating over the smaller set.
/// That bounds the work by O(n^1.5) for n reads and writes.
pub fn saturate(
    facts: &Facts,
    written_keys: &WrittenKeys,
    budget: &Budget,
    sink: &mut impl EdgeSink,
) -> Result<(), StopReason> {
    let mut next_reads = NextReads { indices: vec![NONE; facts.writers.len()], keys: Vec::new() };
    // Per writer: the last reader that read from it, and the index of that reader's first such read. Storing
    // the reader makes it unnecessary to clear the entries between readers.
    let mut first_reads = vec![(NONE, 0u32); facts.count];
    for reads in facts.reads_by_reader() {
        budget.check()?;
        let reader = reads[0].reader;
        for index in (0..reads.len() as u32).rev() {
            first_reads[reads[index as usize].writer as usize] = (reader, index);
        }
        // Go backwards, so that `next_reads` has the reads after the current ones. A batch is the reads of
        // one operation.
        let mut end = reads.len();
        for batch in reads.chunk_by(|a, b| a.position == b.position).rev() {
            let begin = end - batch.len();
            for (read, index) in batch.iter().zip(begin as u32..).filter(|(read, _)| read.writer != 0) {
                // The first read from a writer covers all keys that it wrote, as explained above. A later
                // read from it only continues the chain of edges between consecutive reads of its own key.
                if first_reads[read.writer as usize] == (reader, index) {
                    next_reads.emit_for_written_keys(reads, *read, written_keys, sink);
                } else {
                    next_reads.emit_for_key(reads, *read, read.key, sink);
                }
            }
            batch.iter().zip(begin as u32..).for_each(|(read, index)| next_reads.insert(read.key, index));
            end = begin;
        }
        next_reads.clear();
    }
    Ok(())
}

/// Per key: the index of its next read in the current transaction.
struct NextReads {
    indices: Vec<u32>,
    /// The keys whose index is not `NONE`.
    keys: Vec<u32>,
}

impl NextReads {
    fn insert(&mut self, key: u32, index: u32) {
        if self.indices[key as usize] == NONE {
            self.keys.push(key);
        }
        self.indices[key as usize] = index;
    }

    fn clear(&mut self) {
        for key in self.keys.drain(..) {
            self.indices[key as usize] = NONE;
        }
    }

    /// Orders the writer of `source` before the writer of the next read of `key`.
    fn emit_for_key(&self, reads: &[Read], source: Read, key: u32, sink: &mut impl EdgeSink) {
        let index = self.indices[key as usize];
        if index != NONE && reads[index as usize].writer != source.writer {
            let reason = EdgeReason::Overwritten { reader: source.reader, key };
            sink.add_edge(source.writer, reads[index as usize].writer, reason);
        }
    }

    fn emit_for_written_keys(
        &self,
        reads: &[Read],
        source: Read,
        written_keys: &WrittenKeys,
        sink: &mut impl EdgeSink,
    ) {
        let keys = written_keys.keys(source.writer);
        let mut emit_edge = |key: u32| self.emit_for_key(reads, source, key, sink);
        if keys.len() <= self.keys.len() {
            keys.iter().for_each(|&key| emit_edge(key));
        } else {
            self.keys
                .iter()
                .filter(|&&key| written_keys.contains(source.writer, key))
                .for_each(|&key| emit_edge(key));
        }
    }
}
