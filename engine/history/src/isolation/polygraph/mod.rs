//! Checks prefix consistency, parallel snapshot isolation, snapshot isolation and serializability when the
//! order of each key's writes is unknown.
//!
//! ```text
//! T1: w(x, 1)
//! T2: w(x, 2)
//! T3: r(x) = 1
//! ```
//!
//! T1 precedes T3, which read its write. T2 must not come between them, so it either precedes T1 or follows
//! T3. A graph with such choices of edges is a polygraph (Papadimitriou 1979). The level holds if some choice
//! for every pair of writers of a key leaves the graph acyclic. Deciding that is NP-complete.
//!
//! The files, in the order in which they run:
//!
//! * `encoding`: builds the polygraph.
//! * `prune`: makes the choices that are forced, using `reachability`.
//! * `ambiguous_reads`: does the same for the sources of ambiguous reads.
//! * `solver`: searches the remaining choices, and detects cycles with `dynamic_order`.
//! * `certificate`: replays the order that was found, as an independent check of "holds".
//! * `proof`: minimises a violation, and splits it into cases.
//! * `explain`: gives the reason for each edge of a cycle.
//! * `transaction_order`, `weak_candidates`: narrow the candidates of ambiguous reads for the weak levels.
//!
//! Terms:
//!
//! * The nodes are *events*: a transaction reads at its start, and writes at its commit. At some levels these
//!   are one event. Auxiliary nodes encode real time.
//! * A *link* is a known edge between events, as opposed to an `Edge` between transactions, which a proof
//!   shows.
//! * A *decision* fixes the order of two writers of a key, and adds the links that follow from it. A pair
//!   without one is *open*.
//! * A *lemma* is the cycle that the opposite of a decision would close.

mod ambiguous_reads;
mod certificate;
mod dynamic_order;
mod encoding;
mod explain;
mod proof;
mod prune;
mod reachability;
mod solver;
mod transaction_order;
mod weak_candidates;

pub use ambiguous_reads::ReadCandidates;
use ambiguous_reads::count_ambiguous_reads;
pub use encoding::{StrongLevel, WriteOrder};
pub use explain::{Edge, EdgeKind};
pub use proof::{Proof, ProofCase};
pub use transaction_order::TransactionOrder;
pub use weak_candidates::{NarrowedFacts, narrow_candidates};

use dscheck_util::budget::{Budget, StopReason};

use super::facts::Facts;
use super::minimal_core::minimize_core;
use super::weak::{self, BaseOrder};
use super::writer_cases::split_by_writer;
use encoding::Polygraph;
use explain::Explainer;
use proof::{LevelQuery, core_of_cycle, core_of_links};
use prune::{Precedence, PruneResult, prune};
use solver::{SolverResult, solve};

pub enum PolygraphVerdict {
    Holds,
    /// Contains a core.
    Violated(Vec<u32>),
    /// The budget ran out. `open_pairs` writer pairs were left to the solver.
    Stopped {
        stop: StopReason,
        open_pairs: usize,
        /// The number of conflicts that the SAT solver has met, as a measure of its work.
        conflicts: u64,
        /// (key, number of reads with several possible writers), in descending order of that number.
        ambiguous_keys: Vec<(u32, u32)>,
    },
    /// The result failed validation, which indicates a bug in the checker.
    InternalError,
}

#[derive(Default, Clone, Copy, Debug)]
pub struct Statistics {
    pub decisions: usize,
    pub open_pairs: usize,
}

/// Checks a level.
///
/// Two stronger conditions are cheaper to check, so they are tried first; if one holds, so does the requested
/// level.
///
/// * Without a base order, session order is added, since reachability can then use vector clocks. A violation
///   carries over too, if its proof uses no session edge.
/// * For parallel snapshot isolation, snapshot isolation is tried. It needs only an acyclic graph, whereas
///   parallel snapshot isolation also forbids certain paths.
pub fn check(
    facts: &Facts,
    level: StrongLevel,
    base: BaseOrder,
    budget: &Budget,
) -> (PolygraphVerdict, Statistics) {
    if base == BaseOrder::None {
        match check(facts, level, BaseOrder::Sessions, budget) {
            (PolygraphVerdict::Holds, statistics) => return (PolygraphVerdict::Holds, statistics),
            (PolygraphVerdict::Violated(core), statistics) if facts.ambiguous_reads.is_empty() => {
                let proof = LevelQuery { facts, level, base: BaseOrder::Sessions }.build_proof(core, budget);
                if !proof.cases.is_empty() && !proof.cases.iter().any(ProofCase::uses_base_order) {
                    return (PolygraphVerdict::Violated(proof.core), statistics);
                }
            }
            _ => {}
        }
    } else if level == StrongLevel::ParallelSnapshot {
        if let (PolygraphVerdict::Holds, statistics) =
            prune_and_solve(facts, StrongLevel::Snapshot, base, budget)
        {
            return (PolygraphVerdict::Holds, statistics);
        }
    }
    prune_and_solve(facts, level, base, budget)
}

/// Builds a proof from a set of transactions that violates the level.
///
/// A weaker level may be violated too, and its cycle may give a smaller proof. That level is causal
/// consistency, or read atomic if there is no base order, since causal consistency includes session order.
pub fn prove(facts: &Facts, level: StrongLevel, base: BaseOrder, core: Vec<u32>, budget: &Budget) -> Proof {
    if !facts.ambiguous_reads.is_empty() {
        return prove_by_writers(facts, level, base, budget);
    }
    let query = LevelQuery { facts, level, base };
    let proof = query.build_proof(core, budget);
    let weaker_level =
        if base == BaseOrder::None { weak::WeakLevel::Atomic } else { weak::WeakLevel::Causal };
    if let Ok(Some((cycle, _))) = weak::check(facts, weaker_level, base, budget) {
        let alternative = query.build_proof(weak::cycle_transactions(&cycle), budget);
        let is_better = alternative.core.len() < proof.core.len();
        if !alternative.cases.is_empty() && (proof.cases.is_empty() || is_better) {
            return alternative;
        }
    }
    proof
}

fn prove_by_writers(facts: &Facts, level: StrongLevel, base: BaseOrder, budget: &Budget) -> Proof {
    // At these levels, a transaction must see its predecessors in the base order.
    let reduced = minimize_core(facts, base, true, budget, |facts| {
        LevelQuery { facts, level, base }.is_violated(budget)
    });
    let prove = |facts: &Facts| {
        let query = LevelQuery { facts, level, base };
        if query.is_violated(budget)? { query.enumerate_cases(budget).map(Some) } else { Ok(None) }
    };
    let mut cases = Vec::new();
    // `sources` is one choice of writers for the ambiguous reads, and `order_cases` is the proof under it.
    for (sources, order_cases) in split_by_writer(&reduced.facts, &prove).ok().flatten().unwrap_or_default() {
        cases.extend(order_cases.into_iter().map(|case| ProofCase { sources: sources.clone(), ..case }));
    }
    cases.iter_mut().for_each(|case| case.renumber(&reduced.original_ids));
    let core = reduced.original_ids[1..].to_vec();
    Proof { core, cases, is_minimal: reduced.is_minimal, excluded_writers: reduced.excluded_writers }
}

/// Checks exactly this level and base order.
fn prune_and_solve(
    facts: &Facts,
    level: StrongLevel,
    base: BaseOrder,
    budget: &Budget,
) -> (PolygraphVerdict, Statistics) {
    let mut polygraph = Polygraph::new(facts, level, base);
    let pruned = prune(&mut polygraph, base, budget);
    let mut statistics = Statistics { decisions: polygraph.decisions.len(), open_pairs: 0 };
    let verdict = match pruned {
        Err(stop) => PolygraphVerdict::Stopped {
            stop,
            open_pairs: 0,
            conflicts: 0,
            ambiguous_keys: count_ambiguous_reads(&polygraph, None),
        },
        // Edges that come from ambiguous reads have no recorded reason, so no smaller core is known yet.
        Ok(PruneResult::Cycle(_) | PruneResult::UnsatisfiableRead) if !facts.ambiguous_reads.is_empty() => {
            PolygraphVerdict::Violated(all_transactions(facts))
        }
        // Only an ambiguous read can be left without a possible writer.
        Ok(PruneResult::UnsatisfiableRead) => PolygraphVerdict::InternalError,
        Ok(PruneResult::Cycle(nodes)) => PolygraphVerdict::Violated(core_of_cycle(&polygraph, base, &nodes)),
        Ok(PruneResult::Open { pairs, order, precedence }) => {
            statistics.open_pairs = pairs.len();
            solve_and_validate(&polygraph, base, &pairs, &order, &precedence, budget)
        }
    };
    (verdict, statistics)
}

fn all_transactions(facts: &Facts) -> Vec<u32> {
    (1..facts.count as u32).collect()
}

/// Runs the solver on the `pairs` of writers that pruning left open. Replays the order that it finds, or
/// returns a core if there is none. `order` is a topological order of the known edges, which guides the
/// solver, and `precedence` is their reachability.
fn solve_and_validate(
    polygraph: &Polygraph,
    base: BaseOrder,
    pairs: &[WriteOrder],
    order: &[u32],
    precedence: &Precedence,
    budget: &Budget,
) -> PolygraphVerdict {
    match solve(polygraph, base, pairs, order, precedence, budget) {
        SolverResult::Holds { order } => match certificate::replay(polygraph, &order) {
            Some(mismatches) if mismatches.is_empty() => PolygraphVerdict::Holds,
            _ => PolygraphVerdict::InternalError,
        },
        SolverResult::Violated { .. } if !polygraph.facts.ambiguous_reads.is_empty() => {
            PolygraphVerdict::Violated(all_transactions(polygraph.facts))
        }
        SolverResult::Stopped { stop, conflicts, open_pairs } => PolygraphVerdict::Stopped {
            stop,
            open_pairs,
            conflicts,
            ambiguous_keys: count_ambiguous_reads(polygraph, Some(precedence)),
        },
        // These pairs and known edges cannot be satisfied together. The core has the transactions that
        // justify the edges, and each pair's writers and their readers.
        SolverResult::Violated { pairs, fixed_edges } => {
            let explainer = Explainer::new(polygraph, base);
            let links: Vec<u32> = fixed_edges
                .iter()
                .flat_map(|&(from, to)| explainer.links_along(&[from, to], false))
                .collect();
            let mut core = core_of_links(&explainer, polygraph, &links);
            for pair in pairs {
                core.extend([pair.earlier, pair.later]);
                core.extend(polygraph.readers(pair.key, pair.earlier));
                core.extend(polygraph.readers(pair.key, pair.later));
            }
            PolygraphVerdict::Violated(core)
        }
    }
}
