//! Narrows the candidates of ambiguous reads for the weak levels: from read committed to causal consistency.
//!
//! ```text
//! one session:   T1: w(x, 1)   T2: r(x) = 1   T3: w(x, 1)
//! ```
//!
//! T3 follows the read, so only T1 remains. The read is then resolved: it moves from `ambiguous_reads` to
//! `reads`. A writer that is visible to the read also rules out the writers before it.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::csr::Csr;

use super::ambiguous_reads::ReadCandidates;
use super::encoding::{Polygraph, StrongLevel};
use super::transaction_order::TransactionOrder;
use crate::isolation::facts::Facts;
use crate::isolation::weak::{BaseOrder, WeakLevel};

pub struct NarrowedFacts {
    pub facts: Facts,
    /// Per ambiguous read: its possible writers, the most likely last.
    pub writers: Vec<Vec<u32>>,
}

/// Returns `None` if the level is violated: a read has no writer left, or every choice of writers gives a
/// cycle.
pub fn narrow_candidates(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
) -> Result<Option<NarrowedFacts>, StopReason> {
    let without_reads = Facts { reads: Vec::new(), ..facts.clone() };
    // Under read atomic, a reader must see its predecessors in the base order (sessions, and perhaps real
    // time). Under causal consistency, it must also see all that reaches it through reads. At the two
    // weaker levels, no writer counts as visible here, which only keeps more candidates.
    let base_reachability = match (level, base) {
        (WeakLevel::Atomic, BaseOrder::Sessions | BaseOrder::RealTime) => {
            TransactionOrder::new(&without_reads, base, budget)?.map(|order| order.precedence.reach)
        }
        _ => None,
    };
    // Resolving a read adds an edge, which may rule out writers of other reads. So repeat until none is
    // resolved.
    let mut facts = facts.clone();
    loop {
        let Some(TransactionOrder { polygraph, precedence, .. }) =
            TransactionOrder::new(&facts, base, budget)?
        else {
            return Ok(None);
        };
        let visibility =
            if level == WeakLevel::Causal { Some(&precedence.reach) } else { base_reachability.as_ref() };
        let mut writers: Vec<Vec<u32>> = Vec::with_capacity(facts.ambiguous_reads.len());
        for read in &facts.ambiguous_reads {
            budget.check()?;
            writers.push(ReadCandidates::new(&polygraph, &precedence, visibility, read).sources().collect());
        }
        if writers.iter().all(|writers| writers.len() > 1) {
            let Some(positions) = schedule_positions(&polygraph, &writers, 0..) else { return Ok(None) };
            for (read, writers) in facts.ambiguous_reads.iter().zip(&mut writers) {
                sort_by_likelihood(writers, read.reader, &positions);
            }
            return Ok(Some(NarrowedFacts { facts, writers }));
        }
        if writers.iter().any(Vec::is_empty) {
            return Ok(None);
        }
        facts = facts.with_writers(|index| (writers[index].len() == 1).then(|| writers[index][0]));
    }
}

/// Returns whether some order has each read after a writer of its value, which decides read committed.
pub fn can_follow_sources(facts: &Facts, base: BaseOrder) -> bool {
    let polygraph = Polygraph::new(facts, StrongLevel::ParallelSnapshot, base);
    let values = facts.ambiguous_reads.iter().map(|read| read.value);
    schedule_positions(&polygraph, &facts.candidate_writers, values).is_some()
}

/// Sorts the writers of a read, the most likely last. That is the last one before the read. Those after the
/// read are the least likely, and the later the less so: the order A B read C D gives [D, C, A, B].
fn sort_by_likelihood(writers: &mut [u32], reader: u32, positions: &[u32]) {
    let limit = positions[reader as usize];
    writers.sort_unstable_by_key(|&writer| {
        let position = positions[writer as usize];
        if position < limit { (1, position) } else { (0, u32::MAX - position) }
    });
}

/// Returns each node's position in a topological order in which every ambiguous read follows one of its
/// candidate writers, or `None` if there is no such order. `lists` has each read's index into `writers`.
///
/// This is Kahn's algorithm. Each ambiguous read adds one to its reader's in-degree, and the first of its
/// candidates to be scheduled removes that. Scheduling a node never blocks another, so the greedy order gets
/// stuck only if no order exists. Of the ready nodes, the one with the earliest estimated time goes first,
/// so that the order resembles the real execution.
fn schedule_positions(
    polygraph: &Polygraph,
    writers: &[Vec<u32>],
    lists: impl Iterator<Item = u32>,
) -> Option<Vec<u32>> {
    let priorities = polygraph.estimate_times();
    let mut successors = vec![Vec::new(); polygraph.node_count];
    let mut in_degrees = vec![0u32; polygraph.node_count];
    for link in &polygraph.links {
        successors[link.from as usize].push(link.to);
        in_degrees[link.to as usize] += 1;
    }
    // Per list of writers: the readers that wait for the first of them.
    let mut waiting = vec![Vec::new(); writers.len()];
    for (read, list) in polygraph.facts.ambiguous_reads.iter().zip(lists) {
        in_degrees[read.reader as usize] += 1;
        waiting[list as usize].push(read.reader);
    }
    let memberships = writers
        .iter()
        .zip(0u32..)
        .flat_map(|(writers, list)| writers.iter().map(move |&writer| (writer, list)));
    let lists_by_writer = Csr::from_pairs(polygraph.node_count, memberships);
    let entry = |node: u32| Reverse((priorities[node as usize], node));
    let ready = (0..polygraph.node_count as u32).filter(|&node| in_degrees[node as usize] == 0);
    let mut ready: BinaryHeap<_> = ready.map(entry).collect();
    let (mut positions, mut scheduled_count) = (vec![0; polygraph.node_count], 0);
    while let Some(Reverse((_, node))) = ready.pop() {
        positions[node as usize] = scheduled_count;
        scheduled_count += 1;
        let readers =
            lists_by_writer.row(node).iter().flat_map(|&list| std::mem::take(&mut waiting[list as usize]));
        for next in successors[node as usize].iter().copied().chain(readers) {
            in_degrees[next as usize] -= 1;
            if in_degrees[next as usize] == 0 {
                ready.push(entry(next));
            }
        }
    }
    (scheduled_count as usize == polygraph.node_count).then_some(positions)
}
