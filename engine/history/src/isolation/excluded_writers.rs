//! Rules out the candidates of an ambiguous read that the base order makes impossible, and records why, for
//! the report.
//!
//! ```text
//! one session:   T1: w(x, 1)   T2: w(x, 2)   T3: r(x) = 1   T4: w(x, 1)
//! another:       T5: w(x, 1)
//!
//! T1   ruled out, excluded_by T2, which overwrote it
//! T4   ruled out, excluded_by the reader T3, which it follows
//! T5   remains, so the read is no longer ambiguous
//! ```
//!
//! No valid execution has the read from T1 or T4, so removing them does not change the verdict. Without T5,
//! the read would lose all its candidates. It would then keep one, here T1, so that the proof has a writer
//! for which to show the cycle.

use dscheck_util::budget::{Budget, StopReason};

use super::facts::{AmbiguousRead, Facts};
use super::polygraph::{ReadCandidates, TransactionOrder};
use super::weak::BaseOrder;

/// The candidates of one read that are ruled out for the same reason.
#[derive(Clone, Copy, Debug)]
pub struct ExcludedWriters {
    pub reader: u32,
    pub key: u32,
    /// The transaction that overwrote them before the read, or the reader itself if they follow the read.
    pub excluded_by: u32,
    pub needs_real_time: bool,
    /// The number of such transactions, not counting the initial one.
    pub count: u32,
}

/// A candidate that is ruled out; the other fields are those of `ExcludedWriters`.
struct Exclusion {
    writer: u32,
    excluded_by: u32,
    needs_real_time: bool,
}

/// Returns the facts without the impossible candidates, and those grouped by reason; `None` if the base order
/// is cyclic. `must_see_base` is whether the level makes a reader see its predecessors in that order.
pub fn exclude_impossible_writers(
    facts: &Facts,
    base: BaseOrder,
    must_see_base: bool,
    budget: &Budget,
) -> Result<Option<(Facts, Vec<ExcludedWriters>)>, StopReason> {
    let without_reads = Facts { reads: Vec::new(), ..facts.clone() };
    let Some(base_order) = TransactionOrder::new(&without_reads, base, budget)? else { return Ok(None) };
    // A writer is first tested without real time, so that the report mentions that only where it is needed.
    let session_base = if base == BaseOrder::RealTime { BaseOrder::Sessions } else { base };
    let Some(session_order) = TransactionOrder::new(&without_reads, session_base, budget)? else {
        return Ok(None);
    };
    let mut positions = vec![0u32; base_order.polygraph.node_count];
    base_order.sorted_nodes.iter().zip(0u32..).for_each(|(&node, index)| positions[node as usize] = index);
    let (mut candidates, mut excluded_writers) = (Vec::new(), Vec::new());
    for read in &facts.ambiguous_reads {
        budget.check()?;
        let by_sessions = Excluder::new(&session_order, read, must_see_base, &positions);
        let by_base = Excluder::new(&base_order, read, must_see_base, &positions);
        let (mut remaining, mut exclusions) = (Vec::new(), Vec::new());
        for &writer in
            facts.candidate_writers[read.value as usize].iter().filter(|&&writer| writer != read.reader)
        {
            if let Some(excluded_by) = by_sessions.find_reason(writer) {
                exclusions.push(Exclusion { writer, excluded_by, needs_real_time: false });
            } else if let Some(excluded_by) = by_base.find_reason(writer) {
                exclusions.push(Exclusion { writer, excluded_by, needs_real_time: true });
            } else {
                remaining.push(writer);
            }
        }
        if remaining.is_empty() {
            remaining.extend(take_most_plausible(&mut exclusions, read.reader, &positions));
        }
        excluded_writers.extend(group_by_reason(read, exclusions));
        candidates.push(remaining);
    }
    Ok(Some((with_candidates(facts, candidates), excluded_writers)))
}

struct Excluder<'a> {
    order: &'a TransactionOrder<'a>,
    reader: u32,
    /// The last writer of the key in each session that the read must see, the latest first.
    visible_writers: Vec<u32>,
}

impl<'a> Excluder<'a> {
    fn new(
        order: &'a TransactionOrder<'a>,
        read: &'a AmbiguousRead,
        must_see: bool,
        positions: &[u32],
    ) -> Self {
        let ReadCandidates { mut visible_writers, .. } = order.candidates(read, must_see);
        visible_writers.sort_by_key(|&writer| std::cmp::Reverse(positions[writer as usize]));
        Excluder { order, reader: read.reader, visible_writers }
    }

    /// Returns the reader if the candidate follows it, and otherwise the latest visible writer that overwrote
    /// the candidate.
    fn find_reason(&self, writer: u32) -> Option<u32> {
        if self.order.precedes(self.reader, writer) {
            return Some(self.reader);
        }
        let overwrites =
            |&other: &u32| other != writer && (writer == 0 || self.order.precedes(writer, other));
        self.visible_writers.iter().copied().find(overwrites)
    }
}

/// Removes and returns the writer that the read most plausibly had. In order of importance, that is one that
/// does not follow the read, one that only real time rules out, and the latest one.
fn take_most_plausible(exclusions: &mut Vec<Exclusion>, reader: u32, positions: &[u32]) -> Option<u32> {
    exclusions.sort_by_key(|exclusion| {
        (exclusion.excluded_by != reader, exclusion.needs_real_time, positions[exclusion.writer as usize])
    });
    exclusions.pop().map(|exclusion| exclusion.writer)
}

fn group_by_reason(read: &AmbiguousRead, mut exclusions: Vec<Exclusion>) -> Vec<ExcludedWriters> {
    let reason = |exclusion: &Exclusion| (exclusion.excluded_by, exclusion.needs_real_time);
    exclusions.sort_by_key(reason);
    let merge = |group: &[Exclusion]| {
        let count = group.iter().filter(|exclusion| exclusion.writer != 0).count() as u32;
        let (excluded_by, needs_real_time) = reason(&group[0]);
        ExcludedWriters { reader: read.reader, key: read.key, excluded_by, needs_real_time, count }
    };
    exclusions.chunk_by(|a, b| reason(a) == reason(b)).map(merge).collect()
}

/// Returns the facts with these candidates for each ambiguous read. A read with only one becomes an ordinary
/// read. Two reads of one value may have lost different candidates, so each other read gets a list of its
/// own, whose index is its `value`.
fn with_candidates(facts: &Facts, mut candidates: Vec<Vec<u32>>) -> Facts {
    let mut narrowed =
        facts.with_writers(|index| (candidates[index].len() == 1).then(|| candidates[index][0]));
    candidates.retain(|writers| writers.len() > 1);
    narrowed.ambiguous_reads.iter_mut().zip(0u32..).for_each(|(read, value)| read.value = value);
    narrowed.candidate_writers = candidates;
    narrowed
}
