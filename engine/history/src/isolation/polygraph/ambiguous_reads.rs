//! Rules out candidates of ambiguous reads, and adds the edges that the remaining ones force.
//!
//! ```text
//! one session:   T1: w(x, 1)   T2: w(x, 2)   T3: w(x, 1)   T4: r(x) = 1   T5: w(x, 1)
//! ```
//!
//! T1 is overwritten before the read, and T5 follows it. So T3 is its only possible source.
//!
//! Such a read is valid exactly if one writer of its value precedes it, with no write of another value in
//! between. Writers of equal values therefore need no order among themselves, and the known order rules out
//! most of them.

use dscheck_util::budget::{Budget, StopReason};

use super::encoding::{Polygraph, WriteOrder};
use super::prune::Precedence;
use super::reachability::Closure;
use crate::isolation::facts::AmbiguousRead;

pub struct ReadCandidates<'a> {
    /// Per session: the last writer of the key that is visible to the read.
    pub visible_writers: Vec<u32>,
    /// The possible writers, grouped by session. All others are overwritten before the read or follow it.
    sources_by_session: Vec<Vec<u32>>,
    read: &'a AmbiguousRead,
    /// All transactions that wrote the value that was read, sorted.
    value_writers: &'a [u32],
}

impl<'a> ReadCandidates<'a> {
    /// Finds the sources of a read. `visibility` is the part of `precedence` that a reader is required to
    /// see, if any. At the strong levels, that is all of it.
    ///
    /// Each chain has three parts, of which any may be empty. With the writers A to E, and a read of 1:
    ///
    /// ```text
    /// A: w(1)   B: w(2)  |  C: w(1)   D: w(3)  |  E: w(1)
    /// visible            |  undetermined       |  after the read
    /// ```
    ///
    /// The read must see B or a later write, so A is no source. B wrote another value, and E comes too late.
    /// That leaves C. If B had written 1, it would be a source too, unless it precedes a visible writer of
    /// another chain.
    pub fn new(
        polygraph: &Polygraph<'a>,
        precedence: &Precedence,
        visibility: Option<&Closure>,
        read: &'a AmbiguousRead,
    ) -> ReadCandidates<'a> {
        let value_writers = &polygraph.facts.candidate_writers[read.value as usize][..];
        let (writer_chains, reach) = (&precedence.writer_chains[read.key as usize], &precedence.reach);
        let mut candidates = ReadCandidates {
            visible_writers: Vec::new(),
            sources_by_session: Vec::new(),
            read,
            value_writers,
        };
        let start = polygraph.start(read.reader);
        let is_visible = |&writer: &u32| {
            visibility.is_some_and(|visibility| visibility.reaches(polygraph.commit(writer), start))
        };
        // The writers of a chain are in order, so the visible ones are a prefix of it. The reader may write
        // the key too, but cannot be the source of its own read, so it is skipped.
        let visible_counts: Vec<usize> =
            writer_chains.iter().map(|chain| chain.partition_point(is_visible)).collect();
        for (chain, &visible_count) in writer_chains.iter().zip(&visible_counts) {
            candidates
                .visible_writers
                .extend(chain[..visible_count].iter().rev().find(|&&writer| writer != read.reader));
        }
        // A source is one of three kinds. First, a visible writer that no other visible one overwrites.
        let is_last = |&writer: &u32| {
            let commit = polygraph.commit(writer);
            !candidates
                .visible_writers
                .iter()
                .any(|&other| other != writer && reach.reaches(commit, polygraph.commit(other)))
        };
        let wrote_value = |writer: &u32| value_writers.binary_search(writer).is_ok();
        let last = candidates.visible_writers.iter().copied().filter(wrote_value).filter(is_last);
        candidates.sources_by_session.extend(last.map(|writer| vec![writer]));
        // Second, the initial transaction, if no writer is visible.
        if candidates.visible_writers.is_empty() && value_writers.first() == Some(&0) {
            candidates.sources_by_session.push(vec![0]);
        }
        // Third, a writer that is not visible, but does not follow the read either.
        for (chain, visible_count) in writer_chains.iter().zip(visible_counts) {
            let rest = &chain[visible_count..];
            let end = rest.partition_point(|&writer| !reach.reaches(start, polygraph.commit(writer)));
            let sources: Vec<u32> = rest[..end].iter().copied().filter(wrote_value).collect();
            if !sources.is_empty() {
                candidates.sources_by_session.push(sources);
            }
        }
        candidates
    }

    pub(crate) fn wrote_other_value(&self, writer: u32) -> bool {
        writer != self.read.reader && self.value_writers.binary_search(&writer).is_err()
    }

    pub fn sources(&self) -> impl Iterator<Item = u32> {
        self.sources_by_session.iter().flatten().copied()
    }

    /// Returns whether every possible writer precedes an event. Each group is in session order, so it is
    /// enough to test its last writer.
    fn all_precede(&self, polygraph: &Polygraph, reach: &Closure, event: u32) -> bool {
        self.sources_by_session
            .iter()
            .filter_map(|chain| chain.last())
            .all(|&last| reach.reaches(polygraph.commit(last), event))
    }
}

/// Adds the edges implied by the remaining candidates of each ambiguous read. Returns false if a read has
/// none left.
pub fn propagate_reads(
    polygraph: &mut Polygraph,
    precedence: &Precedence,
    budget: &Budget,
) -> Result<bool, StopReason> {
    let reach = &precedence.reach;
    let mut new_edges = Vec::new();
    for read in &polygraph.facts.ambiguous_reads {
        budget.check()?;
        let candidates = ReadCandidates::new(polygraph, precedence, Some(reach), read);
        let start = polygraph.start(read.reader);
        let mut sources = candidates.sources();
        match (sources.next(), sources.next()) {
            (None, _) => return Ok(false),
            // The only source precedes the read. The read must see each other visible writer or a later
            // write, so those writers precede the source. Transaction 0 precedes everything, and is a source
            // only if no writer is visible, so it needs no edges.
            (Some(writer), None) if writer != 0 => {
                new_edges.push((polygraph.commit(writer), start));
                let older = candidates.visible_writers.iter().copied().filter(|&earlier| earlier != writer);
                let pairs = older.map(|earlier| WriteOrder { key: read.key, earlier, later: writer });
                new_edges.extend(pairs.map(|pair| polygraph.ww_edge(pair)));
            }
            _ => {}
        }
        // A writer of another value that follows all sources must also follow the read. Otherwise it would
        // come between the read and its source, whichever that is. One edge for each chain is enough, since
        // the later writers of the chain follow the first such writer. This edge is an anti-dependency (rw),
        // and the polygraph of parallel snapshot isolation has none.
        if polygraph.has_antidependencies() {
            for chain in &precedence.writer_chains[read.key as usize] {
                let is_after =
                    |&writer: &u32| candidates.all_precede(polygraph, reach, polygraph.commit(writer));
                let after = &chain[chain.partition_point(|writer| !is_after(writer))..];
                let next = after.iter().find(|&&writer| candidates.wrote_other_value(writer));
                new_edges.extend(next.map(|&writer| (start, polygraph.commit(writer))));
            }
        }
    }
    new_edges.retain(|&(from, to)| !reach.reaches(from, to));
    new_edges.into_iter().for_each(|(from, to)| polygraph.add_known_edge(from, to));
    Ok(true)
}
