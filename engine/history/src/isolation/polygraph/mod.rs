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
//! * `windows`: runs the steps above on one part of a long history after another.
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
mod windows;

pub use ambiguous_reads::ReadCandidates;
pub use encoding::{StrongLevel, WriteOrder};
pub use explain::Edge;
pub use proof::{Proof, ProofCase};
pub use transaction_order::TransactionOrder;
pub use weak_candidates::{NarrowedFacts, can_follow_sources, narrow_candidates};

use dscheck_util::budget::{Budget, StopReason};

use super::facts::Facts;
use super::minimal_core::minimize_core;
use super::subset::{add_sources, narrow_by_time, restrict};
use super::weak::{self, BaseOrder};
use super::writer_cases::split_by_writer;
use encoding::Polygraph;
use explain::Explainer;
use proof::{LevelQuery, core_of_cycle, core_of_links};
use prune::{Precedence, PruneResult, prune};
use solver::{SolverResult, solve};
use windows::{WindowResult, WindowSearch};

/// The solver's conflicts for one window, including its retries, in a first and a second attempt. A window
/// with a violation uses up all of them.
const WINDOW_CONFLICTS: [u64; 2] = [2_000, 50_000];
/// Up to this many transactions, pruning the whole polygraph is cheaper than the second attempt.
const MAX_PRUNED_EARLY: usize = 5_000;

pub enum PolygraphVerdict {
    /// Contains the transactions in commit order, without the initial one.
    Holds(Vec<u32>),
    /// Contains a core.
    Violated(Vec<u32>),
    /// The budget ran out. `open_pairs` writer pairs were left to the solver.
    Stopped {
        stop: StopReason,
        open_pairs: usize,
        /// The number of conflicts that the SAT solver has met, as a measure of its work.
        conflicts: u64,
    },
    /// The result failed validation, which indicates a bug in the checker.
    InternalError,
}

/// Checks a level, in windows if they decide it.
pub fn check(facts: &Facts, level: StrongLevel, base: BaseOrder, budget: &Budget) -> PolygraphVerdict {
    match check_in_windows(facts, level, base, budget) {
        Ok(verdict) => verdict.unwrap_or_else(|| check_whole(facts, level, base, budget)),
        Err(stop) => PolygraphVerdict::Stopped { stop, open_pairs: 0, conflicts: 0 },
    }
}

/// Looks for an order in windows, and else for a violation where that search got stuck.
pub fn check_in_windows(
    facts: &Facts,
    level: StrongLevel,
    base: BaseOrder,
    budget: &Budget,
) -> Result<Option<PolygraphVerdict>, StopReason> {
    // A short history is hard only if it has ambiguous reads, and nothing keeps the search close to real time.
    let is_short = facts.count <= 2 * windows::STEP as usize;
    let is_easy = is_short && (facts.ambiguous_reads.is_empty() || base == BaseOrder::RealTime);
    if !facts.has_real_time || is_easy {
        return Ok(None);
    }
    let replayable = if level == StrongLevel::ParallelSnapshot { StrongLevel::Snapshot } else { level };
    let polygraph = Polygraph::new(facts, replayable, base);
    for max_conflicts in WINDOW_CONFLICTS {
        let suspects = match WindowSearch::new(&polygraph).run(base, max_conflicts, budget)? {
            WindowResult::Order(order) => {
                let verdict = validate(&polygraph, &order);
                let is_valid = matches!(verdict, PolygraphVerdict::Holds(_));
                debug_assert!(is_valid, "the windows gave an invalid order");
                return Ok(is_valid.then_some(verdict));
            }
            WindowResult::Stuck(_) if is_short => break,
            WindowResult::Stuck(suspects) => suspects,
        };
        let narrowed = narrow_by_time(facts, &suspects, base);
        let ids = add_sources(&narrowed, &suspects);
        let part = restrict(&narrowed, &ids);
        if let PolygraphVerdict::Violated(core) = prune_and_solve(&part, level, base, max_conflicts, budget) {
            return Ok(Some(PolygraphVerdict::Violated(core.iter().map(|&txn| ids[txn as usize]).collect())));
        }
        // Pruning does not depend on the number of conflicts, so once is enough.
        if max_conflicts == WINDOW_CONFLICTS[0]
            && facts.count <= MAX_PRUNED_EARLY
            && let violated @ PolygraphVerdict::Violated(_) = prune_and_solve(facts, level, base, 0, budget)
        {
            return Ok(Some(violated));
        }
    }
    Ok(None)
}

/// Checks a level on the polygraph of the whole history.
///
/// Two stronger conditions are cheaper to check, so they are tried first; if one holds, so does the requested
/// level.
///
/// * Without a base order, session order is added, since reachability can then use vector clocks. A violation
///   carries over too, if its proof uses no session edge.
/// * For parallel snapshot isolation, snapshot isolation is tried. It needs only an acyclic graph, whereas
///   parallel snapshot isolation also forbids certain paths.
pub fn check_whole(facts: &Facts, level: StrongLevel, base: BaseOrder, budget: &Budget) -> PolygraphVerdict {
    if base == BaseOrder::None {
        match check_whole(facts, level, BaseOrder::Sessions, budget) {
            holds @ PolygraphVerdict::Holds(_) => return holds,
            PolygraphVerdict::Violated(core) if facts.ambiguous_reads.is_empty() => {
                let proof = LevelQuery { facts, level, base: BaseOrder::Sessions }.build_proof(core, budget);
                if !proof.cases.is_empty() && !proof.cases.iter().any(ProofCase::uses_base_order) {
                    return PolygraphVerdict::Violated(proof.core);
                }
            }
            _ => {}
        }
    } else if level == StrongLevel::ParallelSnapshot
        && let holds @ PolygraphVerdict::Holds(_) =
            prune_and_solve(facts, StrongLevel::Snapshot, base, u64::MAX, budget)
    {
        return holds;
    }
    prune_and_solve(facts, level, base, u64::MAX, budget)
}

/// Builds a proof from a set of transactions that violates the level.
///
/// A weaker level may be violated too, and its cycle may give a smaller proof. That level is causal
/// consistency, or read atomic if there is no base order, since causal consistency includes session order.
pub fn prove(facts: &Facts, level: StrongLevel, base: BaseOrder, core: Vec<u32>, budget: &Budget) -> Proof {
    if !facts.ambiguous_reads.is_empty() {
        return prove_by_writers(facts, level, base, core, budget);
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

fn prove_by_writers(
    facts: &Facts,
    level: StrongLevel,
    base: BaseOrder,
    core: Vec<u32>,
    budget: &Budget,
) -> Proof {
    // At these levels, a transaction must see its predecessors in the base order.
    let reduced = minimize_core(facts, core, base, true, budget, |facts| {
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
    max_conflicts: u64,
    budget: &Budget,
) -> PolygraphVerdict {
    let mut polygraph = Polygraph::new(facts, level, base);
    match prune(&mut polygraph, base, budget) {
        Err(stop) => PolygraphVerdict::Stopped { stop, open_pairs: 0, conflicts: 0 },
        // Edges that come from ambiguous reads have no recorded reason, so no smaller core is known yet.
        Ok(PruneResult::Cycle(_) | PruneResult::UnsatisfiableRead) if !facts.ambiguous_reads.is_empty() => {
            PolygraphVerdict::Violated(all_transactions(facts))
        }
        // Only an ambiguous read can be left without a possible writer.
        Ok(PruneResult::UnsatisfiableRead) => PolygraphVerdict::InternalError,
        Ok(PruneResult::Cycle(nodes)) => PolygraphVerdict::Violated(core_of_cycle(&polygraph, base, &nodes)),
        Ok(PruneResult::Open { pairs, order, precedence }) => {
            solve_and_validate(&polygraph, base, &pairs, &order, &precedence, max_conflicts, budget)
        }
    }
}

fn validate(polygraph: &Polygraph, order: &[u32]) -> PolygraphVerdict {
    if !certificate::is_valid(polygraph, order) {
        return PolygraphVerdict::InternalError;
    }
    PolygraphVerdict::Holds(order.iter().filter_map(|&node| polygraph.committer(node)).skip(1).collect())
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
    mut conflicts_left: u64,
    budget: &Budget,
) -> PolygraphVerdict {
    match solve(polygraph, base, pairs, order, precedence, &mut conflicts_left, budget) {
        SolverResult::Holds { order } => validate(polygraph, &order),
        SolverResult::Violated { .. } if !polygraph.facts.ambiguous_reads.is_empty() => {
            PolygraphVerdict::Violated(all_transactions(polygraph.facts))
        }
        SolverResult::Stopped { stop, conflicts, open_pairs } => {
            PolygraphVerdict::Stopped { stop, open_pairs, conflicts }
        }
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
