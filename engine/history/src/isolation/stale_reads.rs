//! Checks the weak isolation levels when the version order is known.
//!
//! ```text
//! T1: append(x, 1), append(y, 1)
//! T2: r(x) = [1], r(y) = []
//! ```
//!
//! T2 read from T1, so T1 is visible to it. Its read of y is therefore stale: T1 wrote a later version of y.
//! The witness is the cycle T2 -rw(y)-> T1 -wr(x)-> T2. The first edge of every witness here is such an rw
//! edge, from the reader to the writer that it missed. The rest shows why that writer is visible.
//!
//! The levels differ in what is visible (`Visibility`). These are the axioms of Biswas and Enea (OOPSLA
//! 2019), with the version order as the commit order of a key's writers.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastMap;

use super::facts::{Facts, Read, VersionEdge};
use super::graph::{CycleStep, DependencyGraph, NO_KEY, REAL_TIME, RW, SESSION, WR, WW};
use super::reachability::{BATCH_WORDS, GoalSet, Reachability};

/// The transactions whose writes a reader must see.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Visibility {
    /// Those that the reader read from earlier in program order: monotonic atomic view.
    EarlierReads,
    /// Those that the reader reads from, or its session or real-time predecessors: read atomic.
    Direct,
    /// Those that reach the reader through reads-from and session order: causal consistency.
    Transitive,
}

/// The rank of each version in its key's version order, from 0 for the initial version.
pub struct VersionRanks {
    /// Maps (key, writer) to a rank. Versions whose order is unknown have equal ranks.
    by_version: FastMap<(u32, u32), u32>,
    /// Per writer: sorted (key, rank) pairs.
    writes: Vec<Vec<(u32, u32)>>,
    /// Per key: sorted (rank, writer) pairs.
    versions: Vec<Vec<(u32, u32)>>,
}

impl VersionRanks {
    /// Requires `facts.version_order` to list each key's versions in order. For a partially ordered key, only
    /// the initial version is ranked below the others.
    ///
    /// A writer that is missing from the version order also gets rank 1, just above the initial version. A
    /// read is stale only if its rank is strictly lower than another, so equal ranks cause no false
    /// violation.
    pub fn new(facts: &Facts, is_partially_ordered: &[bool]) -> VersionRanks {
        let mut ranks = VersionRanks {
            by_version: FastMap::default(),
            writes: vec![Vec::new(); facts.count],
            versions: vec![Vec::new(); facts.writers.len()],
        };
        for &VersionEdge { key, earlier, later } in &facts.version_order {
            let is_partial = is_partially_ordered.get(key as usize).is_some_and(|&flag| flag);
            let rank = if is_partial { 1 } else { 1 + ranks.rank(key, earlier) };
            ranks.by_version.insert((key, later), rank);
        }
        for (key, writers) in (0u32..).zip(&facts.writers) {
            writers.iter().for_each(|&writer| {
                ranks.by_version.entry((key, writer)).or_insert(1);
            });
        }
        for (&(key, writer), &rank) in &ranks.by_version {
            ranks.writes[writer as usize].push((key, rank));
            ranks.versions[key as usize].push((rank, writer));
        }
        ranks.versions.iter_mut().for_each(|versions| versions.sort_unstable());
        ranks.writes.iter_mut().for_each(|writes| writes.sort_unstable());
        ranks
    }

    /// Returns the rank of a writer's version of a key; 0 for the initial transaction, or if it wrote no such
    /// version.
    fn rank(&self, key: u32, writer: u32) -> u32 {
        self.by_version.get(&(key, writer)).copied().unwrap_or(0)
    }
}

fn step(source: u32, target: u32, kind: u8, key: u32) -> CycleStep {
    CycleStep { source, target, kind, key }
}

/// Finds a read that misses a write of a transaction that the reader also read from.
///
/// In the module's example, `source` is the read of x, and the stale read is that of y. With `EarlierReads`,
/// the read of y counts only because it comes after the read of x.
pub fn find_fractured_read(
    facts: &Facts,
    ranks: &VersionRanks,
    visibility: Visibility,
    budget: &Budget,
) -> Result<Option<[CycleStep; 2]>, StopReason> {
    for reads in facts.reads_by_reader() {
        for source in reads.iter().filter(|source| source.writer != 0) {
            let writes = &ranks.writes[source.writer as usize];
            budget.tick(1 + reads.len().min(writes.len()) as u64)?;
            // `rank` is that of the version of `read.key` that the visible writer wrote. It is 0 if that
            // writer did not write the key, and then no read is stale.
            let is_stale = |read: &&Read, rank: u32| {
                let is_later = visibility != Visibility::EarlierReads || read.position > source.position;
                is_later && read.writer != source.writer && rank > ranks.rank(read.key, read.writer)
            };
            // The two branches differ only in which list the outer loop goes over, the shorter one.
            let stale_read = if reads.len() <= writes.len() {
                reads.iter().find(|read| is_stale(read, ranks.rank(read.key, source.writer)))
            } else {
                writes.iter().find_map(|&(key, rank)| {
                    reads.iter().filter(|read| read.key == key).find(|read| is_stale(read, rank))
                })
            };
            if let Some(read) = stale_read {
                let (reader, newer) = (read.reader, source.writer);
                return Ok(Some([step(reader, newer, RW, read.key), step(newer, reader, WR, source.key)]));
            }
        }
    }
    Ok(None)
}

pub fn find_session_stale_read(
    facts: &Facts,
    ranks: &VersionRanks,
    budget: &Budget,
) -> Result<Option<[CycleStep; 2]>, StopReason> {
    let reads_by_txn: FastMap<u32, &[Read]> =
        facts.reads_by_reader().map(|reads| (reads[0].reader, reads)).collect();
    for session in &facts.sessions {
        // Per key: the (rank, writer) of the newest version that the session has written so far.
        let mut newest: FastMap<u32, (u32, u32)> = FastMap::default();
        for &txn in session {
            for read in reads_by_txn.get(&txn).copied().unwrap_or_default() {
                budget.tick(1)?;
                if let Some(&(rank, newer)) = newest.get(&read.key)
                    && rank > ranks.rank(read.key, read.writer)
                {
                    return Ok(Some([step(txn, newer, RW, read.key), step(newer, txn, SESSION, NO_KEY)]));
                }
            }
            for &(key, rank) in &ranks.writes[txn as usize] {
                let newest = newest.entry(key).or_default();
                *newest = (*newest).max((rank, txn));
            }
        }
    }
    Ok(None)
}

/// Finds a read that misses a write that completed before the reader was invoked.
///
/// Of the writers of all newer versions, only the one that completed first needs a test: if any of them
/// completed before the reader was invoked, that one did. Suppose that the versions of ranks 1, 2 and 3
/// completed at 4, 9 and 7. A read of rank 1 is then stale if its reader was invoked after 7.
pub fn find_real_time_stale_read(
    facts: &Facts,
    ranks: &VersionRanks,
    budget: &Budget,
) -> Result<Option<[CycleStep; 2]>, StopReason> {
    // Per key and index into its versions: the (completion, writer) that is earliest from that index on. The
    // extra last entry, `i64::MAX`, serves reads of the newest version, which are never stale.
    let mut earliest_completions: Vec<Vec<(i64, u32)>> = Vec::with_capacity(ranks.versions.len());
    for versions in &ranks.versions {
        let mut suffix: Vec<(i64, u32)> = vec![(i64::MAX, 0); versions.len() + 1];
        for (index, &(_, writer)) in versions.iter().enumerate().rev() {
            suffix[index] = suffix[index + 1].min((facts.returned[writer as usize], writer));
        }
        earliest_completions.push(suffix);
    }
    for read in &facts.reads {
        budget.tick(1)?;
        let rank = ranks.rank(read.key, read.writer);
        let versions = &ranks.versions[read.key as usize];
        let later = versions.partition_point(|&(other_rank, _)| other_rank <= rank);
        let (returned, newer) = earliest_completions[read.key as usize][later];
        if returned < facts.invoked[read.reader as usize] {
            let reader = read.reader;
            return Ok(Some([step(reader, newer, RW, read.key), step(newer, reader, REAL_TIME, NO_KEY)]));
        }
    }
    Ok(None)
}

/// Finds a transaction that overwrote a version newer than the one that it read.
///
/// For example, x has the versions of T1, T2 and T3 in this order, and T3 read that of T1. Then `other` is
/// T2, the writer just before the reader, and the cycle is T3 -rw(x)-> T2 -ww(x)-> T3.
pub fn find_lost_update(
    facts: &Facts,
    ranks: &VersionRanks,
    budget: &Budget,
) -> Result<Option<[CycleStep; 2]>, StopReason> {
    let previous_writers: FastMap<(u32, u32), u32> = facts
        .version_order
        .iter()
        .map(|&VersionEdge { key, earlier, later }| ((key, later), earlier))
        .collect();
    for read in &facts.reads {
        budget.tick(1)?;
        if let Some(&other) = previous_writers.get(&(read.key, read.reader))
            && ranks.rank(read.key, other) > ranks.rank(read.key, read.writer)
        {
            let steps = [step(read.reader, other, RW, read.key), step(other, read.reader, WW, read.key)];
            return Ok(Some(steps));
        }
    }
    Ok(None)
}

/// Finds a read that misses a write that reaches the reader along the edge kinds in `mask`.
///
/// A stale read closes a cycle, so it suffices to search `graph`, the cyclic part of the dependency graph.
/// Its nodes have local ids, which `original_ids` maps to transaction ids, and the witness uses the local
/// ones.
///
/// The readers are handled in batches, each the goals of one reachability query. For a key with the versions
/// of W1, W2 and W3, where W2 reaches the reader B and W3 reaches no reader:
///
/// ```text
/// read                   newer writers   seen_by   stale?
/// A read W2's version    W3              {}        no
/// B read W1's version    W3, W2          {B}       yes: B missed W2
/// ```
pub fn find_causally_stale_read(
    facts: &Facts,
    ranks: &VersionRanks,
    (graph, original_ids): (&DependencyGraph, &[u32]),
    mask: u8,
    budget: &Budget,
) -> Result<Option<Vec<CycleStep>>, StopReason> {
    let local_ids: FastMap<u32, u32> = (0u32..)
        .zip(&original_ids[..graph.transaction_count])
        .map(|(local, &global)| (global, local))
        .collect();
    let reads: Vec<&[Read]> =
        facts.reads_by_reader().filter(|reads| local_ids.contains_key(&reads[0].reader)).collect();
    let reach = Reachability::new(graph, mask);
    for batch in reads.chunks(BATCH_WORDS * 64) {
        let goals: Vec<u32> = batch.iter().map(|reads| local_ids[&reads[0].reader]).collect();
        let mut reached_readers = reach.reachable_goals(&goals, budget)?;
        // Each goal counts as reaching itself. Remove that, because a transaction may read a key and then
        // write a newer version of it.
        for (bit, &goal) in (0u32..).zip(&goals) {
            reached_readers[goal as usize].remove(bit);
        }
        // Per key: the (rank of the version read, bit of the reader, reader) of each read.
        let mut by_key: FastMap<u32, Vec<(u32, u32, u32)>> = FastMap::default();
        for (bit, reads) in (0u32..).zip(batch) {
            for read in *reads {
                let rank = ranks.rank(read.key, read.writer);
                by_key.entry(read.key).or_default().push((rank, bit, read.reader));
            }
        }
        for (key, mut reads) in by_key {
            // Go from the newest version read to the oldest. `seen_by` has the readers that some writer of a
            // newer version reaches, and so only grows.
            reads.sort_unstable_by(|a, b| b.cmp(a));
            let mut newer = ranks.versions[key as usize].iter().rev().peekable();
            let mut seen_by = GoalSet::EMPTY;
            for (rank, bit, reader) in reads {
                while let Some(&(_, writer)) = newer.next_if(|&&(other_rank, _)| other_rank > rank) {
                    if let Some(&node) = local_ids.get(&writer) {
                        seen_by.union_with(&reached_readers[node as usize]);
                    }
                    budget.tick(BATCH_WORDS as u64)?;
                }
                if seen_by.contains(bit) {
                    let stale_read = (key, rank, reader);
                    return Ok(build_witness(ranks, stale_read, &local_ids, &reached_readers, bit, &reach));
                }
            }
        }
    }
    Ok(None)
}

/// Returns the cycle for a stale read of the version with this rank: the rw edge to a newer writer, and a
/// shortest path back to the reader. Its nodes are those of the cyclic graph.
fn build_witness(
    ranks: &VersionRanks,
    (key, rank, reader): (u32, u32, u32),
    local_ids: &FastMap<u32, u32>,
    reached_readers: &[GoalSet],
    bit: u32,
    reach: &Reachability,
) -> Option<Vec<CycleStep>> {
    let reaches_reader = |node: u32| reached_readers[node as usize].contains(bit);
    let newer = ranks.versions[key as usize]
        .iter()
        .filter(|&&(other_rank, writer)| other_rank > rank && writer != reader);
    let paths =
        newer.filter_map(|(_, writer)| local_ids.get(writer).copied().filter(|&node| reaches_reader(node)));
    let shortest = paths
        .map(|node| (node, reach.find_path(node, local_ids[&reader])))
        .min_by_key(|(_, path)| path.len());
    shortest
        .map(|(node, path)| std::iter::once(step(local_ids[&reader], node, RW, key)).chain(path).collect())
}
