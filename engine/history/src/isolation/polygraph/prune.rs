//! Prunes a polygraph: decides the order of each pair of writers of a key for which the other order would
//! close a cycle.
//!
//! ```text
//! T1: w(x, 1)
//! T2: w(x, 2), w(y, 2)
//! T3: r(x) = 1, r(y) = 2
//! ```
//!
//! T2 precedes T3, which read its y. If T1 wrote x before T2, then T3 read a version that T2 overwrote, and
//! would precede T2 (an rw edge). That is a cycle, so T2 wrote x before T1. A decision adds edges, which may
//! force others, so `prune` works in rounds. The pairs that stay open are left to the solver.
//!
//! This follows Cobra (Tan et al., OSDI 2020) and PolySI (Huang et al., VLDB 2023), but does not list all
//! pairs of a key's writers. Those of one session form a *chain*, in which each precedes the next. So the
//! ones that are concurrent with a given writer are a range of the chain, which binary search finds.
//!
//! `reach` is the transitive closure of the links at the start of a round. Links are never removed, so its
//! paths stay valid. The paths through new links are found in the next round.

use std::rc::Rc;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::ambiguous_reads::propagate_reads;
use super::encoding::{DecisionReason, Polygraph, StrongLevel, WriteOrder};
use super::reachability::Closure;
use crate::isolation::vector_clocks::ChainPosition;
use crate::isolation::weak::BaseOrder;

pub enum PruneResult {
    /// A cycle of events that no choice avoids.
    Cycle(Vec<u32>),
    /// An ambiguous read has no candidate left.
    UnsatisfiableRead,
    /// The undecided pairs, and a topological order of the known edges. The order approximates the execution
    /// order, so choices that follow it are usually right.
    Open { pairs: Vec<WriteOrder>, order: Vec<u32>, precedence: Precedence },
}

pub struct Precedence {
    pub writer_chains: Rc<WriterChains>,
    pub reach: Closure,
}

/// With ambiguous reads, pruning stops once a round adds less than one edge per this many existing edges.
/// From then on the solver is faster.
const MIN_PROGRESS_RATIO: usize = 1000;

pub fn prune(polygraph: &mut Polygraph, base: BaseOrder, budget: &Budget) -> Result<PruneResult, StopReason> {
    let writer_chains = Rc::new(group_writers(polygraph, base));
    // The open pairs; `None` before the first round.
    let mut pairs: Option<Vec<WriteOrder>> = None;
    let mut added_count = polygraph.links.len();
    loop {
        let edges: Vec<(u32, u32)> = polygraph.links.iter().map(|link| (link.from, link.to)).collect();
        let graph = Digraph::new(polygraph.node_count, &edges);
        let Some(order) = graph.topological_order() else {
            return Ok(PruneResult::Cycle(graph.find_short_cycle().unwrap_or_default()));
        };
        let precedence = Precedence {
            writer_chains: Rc::clone(&writer_chains),
            reach: Closure::new(polygraph, base, &graph, &order, budget)?,
        };
        let reach = &precedence.reach;
        let link_count = polygraph.links.len();
        // `added_count` is the number of links that the previous round added. The first round always runs,
        // because `pairs` is still `None`.
        let is_slow =
            !polygraph.facts.ambiguous_reads.is_empty() && added_count * MIN_PROGRESS_RATIO < link_count;
        if let Some(pairs) = pairs.take_if(|_| is_slow) {
            let order = polygraph.likely_order(&graph).unwrap_or(order);
            return Ok(PruneResult::Open { pairs, order, precedence });
        }
        let open_pairs = match pairs.take() {
            Some(open_pairs) => open_pairs,
            None => {
                let mut position = vec![0; polygraph.node_count];
                order.iter().zip(0u32..).for_each(|(&node, index)| position[node as usize] = index);
                collect_open_pairs(polygraph, &writer_chains, reach, &position, budget)?
            }
        };
        let mut undecided = Vec::with_capacity(open_pairs.len());
        for pair in open_pairs {
            budget.check()?;
            if let Some(reason) = find_forcing_reason(polygraph, reach, pair) {
                polygraph.decide(pair, reason, |from, to| reach.reaches(from, to));
            } else if let Some(reason) = find_forcing_reason(polygraph, reach, pair.reversed()) {
                polygraph.decide(pair.reversed(), reason, |from, to| reach.reaches(from, to));
            } else {
                undecided.push(pair);
            }
        }
        if polygraph.level == StrongLevel::ParallelSnapshot {
            order_visible_writers(polygraph, &writer_chains, reach, budget)?;
        }
        if !polygraph.facts.ambiguous_reads.is_empty() && !propagate_reads(polygraph, &precedence, budget)? {
            return Ok(PruneResult::UnsatisfiableRead);
        }
        added_count = polygraph.links.len() - link_count;
        if added_count == 0 {
            let order = polygraph.likely_order(&graph).unwrap_or(order);
            return Ok(PruneResult::Open { pairs: undecided, order, precedence });
        }
        pairs = Some(undecided);
    }
}

/// Per key: its writers without the initial transaction, split into chains in which each precedes the next.
pub type WriterChains = Vec<Vec<Vec<u32>>>;

/// Makes a chain of each session's writers of a key. If the level ignores sessions, each writer is a chain by
/// itself.
pub fn group_writers(polygraph: &Polygraph, base: BaseOrder) -> WriterChains {
    let mut position = vec![ChainPosition { chain: 0, position: 0 }; polygraph.facts.count];
    for (session, session_id) in polygraph.facts.sessions.iter().zip(1u32..) {
        for (&txn, index) in session.iter().zip(0u32..) {
            position[txn as usize] = if base == BaseOrder::None {
                ChainPosition { chain: txn, position: 0 }
            } else {
                ChainPosition { chain: session_id, position: index }
            };
        }
    }
    let group_key_writers = |writers: &Vec<u32>| {
        let mut sorted = writers[1..].to_vec();
        sorted.sort_unstable_by_key(|&txn| position[txn as usize]);
        sorted
            .chunk_by(|&a, &b| position[a as usize].chain == position[b as usize].chain)
            .map(<[u32]>::to_vec)
            .collect()
    };
    polygraph.writers.iter().map(group_key_writers).collect()
}

fn is_implied(polygraph: &Polygraph, reach: &Closure, pair: WriteOrder) -> bool {
    let (from, to) = polygraph.ww_edge(pair);
    pair.earlier != pair.later && reach.reaches(from, to)
}

/// Returns the reason why the opposite of `pair` is impossible, if there is one.
fn find_forcing_reason(polygraph: &Polygraph, reach: &Closure, pair: WriteOrder) -> Option<DecisionReason> {
    let opposite = pair.reversed();
    let (from, to) = polygraph.ww_edge(opposite);
    if reach.reaches(to, from) {
        return Some(DecisionReason::WriteCycle);
    }
    // The opposite order adds an rw edge from each reader of `later` to `earlier`.
    let closes_cycle = |&&reader: &&u32| {
        let (from, to) = polygraph.rw_edge(reader, pair.earlier);
        reader != pair.earlier && reach.reaches(to, from)
    };
    polygraph
        .readers(pair.key, pair.later)
        .iter()
        .find(closes_cycle)
        .map(|&reader| DecisionReason::ReadCycle(reader))
}

/// Returns the initially undecided pairs, and adds rw edges from readers to the nearest writers known to be
/// later. `position` has the index of each event in a topological order.
///
/// Take the writer W as `earlier`, and the chain [A, B, C, D], where paths lead from A to W and from W to D:
///
/// ```text
/// A       precedes W
/// B, C    `begin..end`: concurrent with W, so each forms an open pair with it
/// D       follows W, and goes into `next`
/// ```
///
/// A reader of W's version needs an rw edge to every later writer. But paths lead from the nearest later
/// writers to all the others, so edges to the nearest ones imply the rest.
fn collect_open_pairs(
    polygraph: &mut Polygraph,
    writer_chains: &WriterChains,
    reach: &Closure,
    position: &[u32],
    budget: &Budget,
) -> Result<Vec<WriteOrder>, StopReason> {
    let mut open_pairs = Vec::new();
    for (key, chains) in writer_chains.iter().enumerate() {
        let writers = polygraph.writers[key].clone();
        let key = key as u32;
        for &earlier in &writers {
            budget.check()?;
            // The first writer of each chain that is known to follow `earlier`.
            let mut next = Vec::new();
            for chain in chains {
                let pair_with = |later: u32| WriteOrder { key, earlier, later };
                let is_later = |later: u32| earlier == 0 || is_implied(polygraph, reach, pair_with(later));
                let end = chain.partition_point(|&later| !is_later(later));
                next.extend(chain.get(end).copied());
                let begin =
                    chain.partition_point(|&other| is_implied(polygraph, reach, pair_with(other).reversed()));
                // `later > earlier` below lists each unordered pair only once.
                let concurrent = chain.get(begin..end).unwrap_or_default();
                let concurrent =
                    concurrent.iter().filter(|&&later| later > earlier).map(|&later| pair_with(later));
                open_pairs.extend(concurrent.filter(|&pair| polygraph.needs_ordering(pair)));
            }
            if polygraph.has_antidependencies() && !polygraph.readers(key, earlier).is_empty() {
                next.sort_by_key(|&later| position[polygraph.commit(later) as usize]);
                for later in minimal_writers(polygraph, reach, key, &next) {
                    let reason =
                        if earlier == 0 { DecisionReason::Given } else { DecisionReason::WriteCycle };
                    polygraph.decide(WriteOrder { key, earlier, later }, reason, |from, to| {
                        reach.reaches(from, to)
                    });
                }
            }
        }
    }
    Ok(open_pairs)
}

/// Returns the writers that follow none of the others. `writers` must be in topological order.
fn minimal_writers(polygraph: &Polygraph, reach: &Closure, key: u32, writers: &[u32]) -> Vec<u32> {
    let mut minimal: Vec<u32> = Vec::new();
    for &later in writers {
        if !minimal.iter().any(|&earlier| is_implied(polygraph, reach, WriteOrder { key, earlier, later })) {
            minimal.push(later);
        }
    }
    minimal
}

/// Applies the rule of parallel snapshot isolation: every writer from which a path leads to a reader is
/// visible to it, and so precedes the version that it read.
///
/// If R read x from W, and another writer V of x is visible to R, then V wrote x before W. Otherwise R would
/// have read the newer version of V. It is enough to order the last visible writer of each chain, since the
/// others precede that one. At this level, a transaction's number is also that of its only event.
fn order_visible_writers(
    polygraph: &mut Polygraph,
    writer_chains: &WriterChains,
    reach: &Closure,
    budget: &Budget,
) -> Result<(), StopReason> {
    for read in &polygraph.facts.reads {
        budget.check()?;
        let mut visible = Vec::new();
        for chain in &writer_chains[read.key as usize] {
            let end = chain.partition_point(|&other| reach.reaches(other, read.reader));
            let last = chain[..end].iter().rev().find(|&&other| other != read.reader);
            visible.extend(last.filter(|&&other| other != read.writer));
        }
        for earlier in visible {
            let pair = WriteOrder { key: read.key, earlier, later: read.writer };
            if !is_implied(polygraph, reach, pair) {
                polygraph.decide(pair, DecisionReason::ReadCycle(read.reader), |_, _| false);
            }
        }
    }
    Ok(())
}
