//! Checks the isolation levels up to causal consistency, without knowing the order of each key's writes.
//!
//! ```text
//! ann:  T1: w(x, 1)
//!       T2: w(x, 2), w(y, 2)
//! bob:  T3: r(y) = 2, r(x) = 1
//! ```
//!
//! T3 read from T2, so T2 is visible to it. T2 wrote x too, but T3 got T1's version, so T2 must have
//! committed before T1. Session order says the opposite, so there is a cycle.
//!
//! That is the only rule: if a transaction reads a key from T1, and another writer T2 of that key is visible
//! to it, then T2 commits before T1. The levels differ in what is visible. Adding all such edges is called
//! *saturation*. A level holds exactly if there is no cycle of these edges, reads-from, the known order of
//! writes and the base order. An edge into the initial transaction is a cycle by itself, so edges from it are
//! left out.
//!
//! This follows "AWDIT: An Optimal Weak Database Isolation Tester" (Møldrup and Pavlogiannis, PLDI 2025),
//! with the axioms of Biswas and Enea (OOPSLA 2019).
//!
//! * `base`: the edges of the base order.
//! * `monotonic`, `atomic`, `causal`: saturation for each level.
//! * `witness`: finds the reason for each edge of a cycle.

mod atomic;
mod base;
mod causal;
mod monotonic;
mod witness;

pub use base::BaseOrder;
pub use witness::CommitEdge;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;
use dscheck_util::minimization::minimize_by_chunks;

use super::facts::{Facts, VersionEdge, WrittenKeys};
use super::subset::restrict;
pub use base::emit_base_edges;

/// A weak isolation level. Each variant states which transactions must be visible to a read.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WeakLevel {
    /// Read committed (Adya's PL-2): none.
    Committed,
    /// Monotonic atomic view (read committed in AWDIT): those that the reader read from earlier.
    Monotonic,
    /// Read atomic: those that the reader reads from, and its predecessors in the base order.
    Atomic,
    /// Causal consistency: the transitive closure of the above.
    Causal,
}

/// The reason why one transaction must precede another.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EdgeReason {
    Session,
    RealTime,
    ReadsFrom {
        key: u32,
    },
    /// The source's version is known to precede the target's.
    VersionOrder {
        key: u32,
    },
    /// The source's write of the key is visible to `reader`, which read the key from the target.
    Overwritten {
        reader: u32,
        key: u32,
    },
    /// The target overwrote a version that the source read. Only the strong levels have such edges.
    AntiDependency {
        key: u32,
    },
    /// The budget ran out before the reason was found.
    Unknown,
}

/// A consumer of edges. The nodes from `Facts::count` on are not transactions, but points in real time.
pub trait EdgeSink {
    fn add_edge(&mut self, before: u32, after: u32, reason: EdgeReason);
}

impl<F: FnMut(u32, u32, EdgeReason)> EdgeSink for F {
    fn add_edge(&mut self, before: u32, after: u32, reason: EdgeReason) {
        self(before, after, reason);
    }
}

/// A cycle, and whether every transaction in it is needed.
pub type WeakWitness = (Vec<CommitEdge>, bool);

/// If the budget runs out after a cycle is found, the witness is still returned, but may be non-minimal or
/// lack reasons.
pub fn check(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
) -> Result<Option<WeakWitness>, StopReason> {
    let Some(nodes) = find_cycle(facts, level, base, budget)? else { return Ok(None) };
    // The violation is certain. Extend the deadline if it leaves too little time to explain it.
    budget.start_grace_period();
    let cycle = [nodes];
    let Some(steps) =
        witness::explain_cycles(facts, level, base, budget, &cycle).ok().and_then(|mut cycles| cycles.pop())
    else {
        return Ok(Some((witness::unexplained_cycle(facts, &cycle[0]), false)));
    };
    let minimized = minimize_witness(facts, level, base, budget, cycle_transactions(&steps));
    Ok(Some(minimized.map_or((steps, false), |minimized| (minimized, true))))
}

/// Returns several disjoint cycles, not minimised; none if the level holds.
///
/// If some edges lead into transaction 0, it returns only the cycle of each such edge, and these share 0.
pub fn find_disjoint_cycles(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
) -> Result<Vec<Vec<CommitEdge>>, StopReason> {
    let (node_count, edges) = collect_edges(facts, level, base, budget)?;
    let mut cycles: Vec<Vec<u32>> =
        edges.iter().filter(|&&(_, after)| after == 0).map(|&(before, _)| vec![before, 0]).collect();
    if cycles.is_empty() {
        cycles = Digraph::new(node_count, &edges).find_disjoint_cycles(budget)?;
    }
    witness::explain_cycles(facts, level, base, budget, &cycles)
}

/// Returns a cycle over a minimal violating subset of the transactions in `core`. Returns `None` if the
/// budget runs out, or if `core` does not violate the level on its own.
fn minimize_witness(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
    mut core: Vec<u32>,
) -> Option<Vec<CommitEdge>> {
    let is_violated =
        |kept: &[u32]| find_cycle(&restrict(facts, kept), level, base, budget).map(|cycle| cycle.is_some());
    if !is_violated(&core).ok()? {
        return None;
    }
    minimize_by_chunks(&mut core, is_violated).ok()?;
    let core_facts = restrict(facts, &core);
    let nodes = find_cycle(&core_facts, level, base, budget).ok()??;
    let mut steps = witness::explain_cycles(&core_facts, level, base, budget, &[nodes]).ok()?.pop()?;
    // `restrict` has numbered the kept transactions from 1, in order.
    core.sort_unstable();
    core.insert(0, 0);
    steps.iter_mut().for_each(|step| step.renumber(&core));
    Some(steps)
}

fn find_cycle(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
) -> Result<Option<Vec<u32>>, StopReason> {
    let (node_count, edges) = collect_edges(facts, level, base, budget)?;
    Ok(match edges.iter().find(|&&(_, after)| after == 0) {
        Some(&(before, _)) => Some(vec![before, 0]),
        None => Digraph::new(node_count, &edges).find_short_cycle(),
    })
}

/// Returns the number of nodes and the edges of the saturated commit order.
fn collect_edges(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
) -> Result<(usize, Vec<(u32, u32)>), StopReason> {
    let mut edges: Vec<(u32, u32)> = Vec::with_capacity(facts.reads.len() * 2 + facts.count);
    let mut collect = |before: u32, after: u32, _: EdgeReason| edges.push((before, after));
    let node_count = emit_edges(facts, level, base, budget, &mut collect)?;
    Ok((node_count, edges))
}

/// Returns the transactions that a cycle mentions, sorted and without the initial one.
pub fn cycle_transactions(cycle: &[CommitEdge]) -> Vec<u32> {
    let mut transactions: Vec<u32> =
        cycle.iter().flat_map(CommitEdge::transactions).filter(|&txn| txn != 0).collect();
    transactions.sort_unstable();
    transactions.dedup();
    transactions
}

/// Emits all edges of a level and returns the number of nodes.
fn emit_edges(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
    sink: &mut impl EdgeSink,
) -> Result<usize, StopReason> {
    // Causal consistency includes session order by definition.
    let node_count =
        emit_base_edges(facts, if level == WeakLevel::Causal { base.with_sessions() } else { base }, sink);
    for read in facts.reads.iter().filter(|read| read.writer != 0) {
        sink.add_edge(read.writer, read.reader, EdgeReason::ReadsFrom { key: read.key });
    }
    for &VersionEdge { key, earlier, later } in facts.version_order.iter().filter(|edge| edge.earlier != 0) {
        sink.add_edge(earlier, later, EdgeReason::VersionOrder { key });
    }
    match level {
        WeakLevel::Committed => {}
        WeakLevel::Monotonic => monotonic::saturate(facts, &WrittenKeys::new(facts), budget, sink)?,
        WeakLevel::Atomic => atomic::saturate(facts, &WrittenKeys::new(facts), base, budget, sink)?,
        WeakLevel::Causal => causal::saturate(facts, base.with_sessions(), budget, sink)?,
    }
    Ok(node_count)
}
