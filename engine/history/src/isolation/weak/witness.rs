//! Builds the witness of a violation of a weak isolation level: a cycle of transactions, with a reason for
//! each edge.
//!
//! The check that found the cycle keeps only the ends of its edges, to save memory. So `explain_cycles` has
//! `emit_edges` generate all edges again, and keeps the simplest reason for those of the cycle. For the cycle
//! of T1 and T2, the result may be:
//!
//! ```text
//! T1 -> T2   Session
//! T2 -> T1   Overwritten: T3 read x from T1, although T2's write of x was visible to it
//!            visibility path: T2 -> T3, ReadsFrom y
//! ```
//!
//! A path through the auxiliary nodes of real time is shown as one `RealTime` edge.

use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastMap;

use super::causal::build_causal_graph;
use super::{BaseOrder, Budget, EdgeReason, Facts, StopReason, WeakLevel, emit_edges};

/// A constraint that `source` commits before `target`.
#[derive(Clone, Debug)]
pub struct CommitEdge {
    pub source: u32,
    pub target: u32,
    pub reason: EdgeReason,
    /// For `EdgeReason::Overwritten`: the path that makes the source visible to the reader.
    pub visibility_path: Vec<CommitEdge>,
}

impl CommitEdge {
    pub fn transactions(&self) -> Vec<u32> {
        let reader = match self.reason {
            EdgeReason::Overwritten { reader, .. } => reader,
            _ => self.source,
        };
        let path = self.visibility_path.iter().flat_map(CommitEdge::transactions);
        [self.source, self.target, reader].into_iter().chain(path).collect()
    }

    pub(crate) fn renumber(&mut self, ids: &[u32]) {
        (self.source, self.target) = (ids[self.source as usize], ids[self.target as usize]);
        if let EdgeReason::Overwritten { reader, .. } = &mut self.reason {
            *reader = ids[*reader as usize];
        }
        self.visibility_path.iter_mut().for_each(|step| step.renumber(ids));
    }
}

pub fn explain_cycles(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
    cycles: &[Vec<u32>],
) -> Result<Vec<Vec<CommitEdge>>, StopReason> {
    if cycles.is_empty() {
        return Ok(Vec::new());
    }
    let reasons = find_reasons(facts, level, base, budget, cycles)?;
    let causal_graph =
        build_causal_graph(facts, if level == WeakLevel::Causal { base.with_sessions() } else { base });
    let explain = |nodes: &Vec<u32>| {
        let steps = label_cycle(facts, &reasons, nodes).into_iter();
        steps.map(|step| add_visibility_path(facts, level, base, &causal_graph, step)).collect()
    };
    Ok(cycles.iter().map(explain).collect())
}

/// Converts a cycle of nodes into edges without reasons, for when the budget ran out before they were found.
pub fn unexplained_cycle(facts: &Facts, nodes: &[u32]) -> Vec<CommitEdge> {
    let transactions: Vec<u32> =
        nodes.iter().copied().filter(|&node| (node as usize) < facts.count).collect();
    let next = transactions.iter().cycle().skip(1);
    let pairs = transactions.iter().zip(next).filter(|(source, _)| **source != 0);
    pairs
        .map(|(&source, &target)| CommitEdge {
            source,
            target,
            reason: EdgeReason::Unknown,
            visibility_path: Vec::new(),
        })
        .collect()
}

/// The simplest reason found so far for each (source, target) of the cycles.
type Reasons = FastMap<(u32, u32), Option<EdgeReason>>;

fn find_reasons(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
    cycles: &[Vec<u32>],
) -> Result<Reasons, StopReason> {
    let mut reasons = Reasons::default();
    for nodes in cycles {
        for (index, &node) in nodes.iter().enumerate() {
            reasons.insert((node, nodes[(index + 1) % nodes.len()]), None);
        }
    }
    let mut record = |before: u32, after: u32, reason: EdgeReason| {
        if let Some(best) = reasons.get_mut(&(before, after))
            && best.is_none_or(|best| complexity(reason) < complexity(best))
        {
            *best = Some(reason);
        }
    };
    emit_edges(facts, level, base, budget, &mut record)?;
    Ok(reasons)
}

/// Returns the edges of a cycle with their reasons, skipping real-time nodes.
fn label_cycle(facts: &Facts, reasons: &Reasons, nodes: &[u32]) -> Vec<CommitEdge> {
    let transaction_indices: Vec<usize> =
        (0..nodes.len()).filter(|&index| (nodes[index] as usize) < facts.count).collect();
    let steps = transaction_indices.iter().enumerate().map(|(position, &index)| {
        let next = transaction_indices[(position + 1) % transaction_indices.len()];
        let (source, target) = (nodes[index], nodes[next]);
        // If the pair has no reason, the cycle connects it through points in time.
        let reason = reasons.get(&(source, target)).copied().flatten().unwrap_or(EdgeReason::RealTime);
        CommitEdge { source, target, reason, visibility_path: Vec::new() }
    });
    steps.filter(|step| step.source != 0).collect()
}

/// Ranks the reasons by how hard they are to follow.
fn complexity(reason: EdgeReason) -> u8 {
    match reason {
        EdgeReason::ReadsFrom { .. } => 0,
        EdgeReason::Session => 1,
        EdgeReason::VersionOrder { .. } => 2,
        EdgeReason::RealTime => 3,
        EdgeReason::Overwritten { .. } | EdgeReason::AntiDependency { .. } => 4,
        EdgeReason::Unknown => 5,
    }
}

/// Adds to an `Overwritten` edge the path that makes its source visible to the reader.
///
/// Below causal consistency, the source is visible only if the reader read from it or follows it in the base
/// order, so the path has one edge. Under causal consistency, visibility is transitive. If T4 read y from T2,
/// and T3 follows T4 in a session, then T2 is visible to T3 by `T2 -> T4, ReadsFrom y` and
/// `T4 -> T3, Session`. An edge of the path for which `direct_reason` finds nothing is labelled `Session`.
fn add_visibility_path(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    causal_graph: &Digraph,
    step: CommitEdge,
) -> CommitEdge {
    let EdgeReason::Overwritten { reader, .. } = step.reason else { return step };
    let direct = |from: u32, to: u32| direct_reason(facts, base, from, to);
    let visibility_path = match (level, direct(step.source, reader)) {
        (WeakLevel::Causal, None) => {
            // The closure selects edges that do not count towards the length: here none.
            let path = causal_graph.find_shortest_path(step.source, reader, |_, _| false).unwrap_or_default();
            let transactions: Vec<u32> =
                path.into_iter().filter(|&node| (node as usize) < facts.count).collect();
            transactions
                .windows(2)
                .map(|pair| CommitEdge {
                    source: pair[0],
                    target: pair[1],
                    reason: direct_reason(facts, base.with_sessions(), pair[0], pair[1])
                        .unwrap_or(EdgeReason::Session),
                    visibility_path: Vec::new(),
                })
                .collect()
        }
        (_, reason) => vec![CommitEdge {
            source: step.source,
            target: reader,
            reason: reason.unwrap_or(EdgeReason::Session),
            visibility_path: Vec::new(),
        }],
    };
    CommitEdge { visibility_path, ..step }
}

fn direct_reason(facts: &Facts, base: BaseOrder, from: u32, to: u32) -> Option<EdgeReason> {
    let start = facts.reads.partition_point(|read| read.reader < to);
    let reads = facts.reads[start..].iter().take_while(|read| read.reader == to);
    if let Some(read) = reads.into_iter().find(|read| read.writer == from) {
        return Some(EdgeReason::ReadsFrom { key: read.key });
    }
    let same_session = facts.sessions.iter().any(|session| {
        let position_of = |txn: u32| session.iter().position(|&other| other == txn);
        position_of(from).zip(position_of(to)).is_some_and(|(a, b)| a < b)
    });
    if base != BaseOrder::None && (same_session || facts.branches.contains(&(from, to))) {
        return Some(EdgeReason::Session);
    }
    let precedes_in_time = facts.has_real_time && facts.returned[from as usize] < facts.invoked[to as usize];
    (base == BaseOrder::RealTime && precedes_in_time).then_some(EdgeReason::RealTime)
}
