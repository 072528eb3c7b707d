//! Builds the proof that a history violates a strong isolation level.
//!
//! The order of the writes of a core is unknown, so the proof must show a cycle for every order. Often each
//! order that matters is forced, and one case with lemmas is enough. Otherwise the proof splits on a pair of
//! writers:
//!
//! ```text
//! case 1: assume that T1 wrote x before T2; lemmas; a cycle
//! case 2: assume that T2 wrote x before T1; lemmas; a cycle
//! ```
//!
//! The core is minimised first, so that there are few cases.
//!
//! For example, T1 and T2 both write x and y, and T3 reads x from T1 and y from T2. The proof has one case:
//!
//! ```text
//! lemma   T2 wrote x before T1, or else T2 -wr(y)-> T3 -rw(x)-> T2
//! lemma   T1 wrote y before T2, or else T1 -wr(x)-> T3 -rw(y)-> T1
//! cycle   T1 -ww(y)-> T2 -ww(x)-> T1
//! ```

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::minimization::minimize_by_chunks;

use super::encoding::{DecisionReason, Polygraph, StrongLevel, WriteOrder};
use super::explain::{Edge, Explainer, Justification, Lemma};
use super::prune::{PruneResult, prune};
use super::{PolygraphVerdict, prune_and_solve};
use crate::isolation::excluded_writers::ExcludedWriters;
use crate::isolation::facts::{Facts, Read};
use crate::isolation::subset::restrict;
use crate::isolation::weak::{BaseOrder, EdgeReason};

/// A core of at most this many transactions is not worth minimising a second time.
const SMALL_CORE: usize = 6;

/// One case of a proof: its assumptions and lemmas imply a cycle.
#[derive(Clone, Debug)]
pub struct ProofCase {
    /// The assumed source of each ambiguous read.
    pub sources: Vec<Read>,
    /// The assumed orders of writers.
    pub assumptions: Vec<WriteOrder>,
    pub lemmas: Vec<Lemma>,
    pub cycle: Vec<Edge>,
}

#[derive(Clone, Debug, Default)]
pub struct Proof {
    pub core: Vec<u32>,
    /// Cases that cover every order of the writers involved. Empty if the budget ran out.
    pub cases: Vec<ProofCase>,
    /// Whether every transaction of the core is needed.
    pub is_minimal: bool,
    /// Other writers of a repeated value. They need no case, because the base order rules them out.
    pub excluded_writers: Vec<ExcludedWriters>,
}

#[derive(Clone, Copy)]
pub struct LevelQuery<'a> {
    pub facts: &'a Facts,
    pub level: StrongLevel,
    pub base: BaseOrder,
}

impl LevelQuery<'_> {
    fn is_violated_by(&self, kept: &[u32], budget: &Budget) -> Result<bool, StopReason> {
        LevelQuery { facts: &restrict(self.facts, kept), ..*self }.is_violated(budget)
    }

    pub fn is_violated(&self, budget: &Budget) -> Result<bool, StopReason> {
        match prune_and_solve(self.facts, self.level, self.base, u64::MAX, budget) {
            PolygraphVerdict::Violated(_) => Ok(true),
            PolygraphVerdict::Stopped { stop, .. } => Err(stop),
            PolygraphVerdict::Holds(_) | PolygraphVerdict::InternalError => Ok(false),
        }
    }

    /// Builds a proof from transactions that are known to violate the level. The proof has no cases if that
    /// violation cannot be confirmed, as when the budget runs out.
    pub fn build_proof(&self, mut core: Vec<u32>, budget: &Budget) -> Proof {
        core.sort_unstable();
        core.dedup();
        core.retain(|&txn| txn != 0);
        if !matches!(self.is_violated_by(&core, budget), Ok(true)) {
            return Proof { core, ..Proof::default() };
        }
        let is_minimal = self.shrink_core(&mut core, budget).is_ok();
        let facts = restrict(self.facts, &core);
        let mut cases = LevelQuery { facts: &facts, ..*self }.enumerate_cases(budget).unwrap_or_default();
        let mut original_ids = core.clone();
        original_ids.insert(0, 0);
        cases.iter_mut().for_each(|case| case.renumber(&original_ids));
        Proof { core, cases, is_minimal, excluded_writers: Vec::new() }
    }

    pub fn enumerate_cases(&self, budget: &Budget) -> Result<Vec<ProofCase>, StopReason> {
        let mut cases = Vec::new();
        self.split(&mut Vec::new(), budget, &mut cases)?;
        Ok(cases)
    }

    /// Minimises the core. The result depends on the order in which transactions are removed. So unless it is
    /// small, the reverse order is tried too.
    fn shrink_core(&self, core: &mut Vec<u32>, budget: &Budget) -> Result<(), StopReason> {
        let mut reversed: Vec<u32> = core.iter().rev().copied().collect();
        minimize_by_chunks(core, |kept| self.is_violated_by(kept, budget))?;
        let has_alternative = core.len() > SMALL_CORE
            && minimize_by_chunks(&mut reversed, |kept| self.is_violated_by(kept, budget)).is_ok();
        if has_alternative && reversed.len() < core.len() {
            *core = reversed;
        }
        core.sort_unstable();
        Ok(())
    }

    /// Branches on undecided writer pairs until every branch has a cycle.
    fn split(
        &self,
        assumptions: &mut Vec<WriteOrder>,
        budget: &Budget,
        cases: &mut Vec<ProofCase>,
    ) -> Result<(), StopReason> {
        let mut polygraph = Polygraph::new(self.facts, self.level, self.base);
        for &write_order in assumptions.iter() {
            // The closure says that no link is known yet, so all links of the assumption are added.
            polygraph.decide(write_order, DecisionReason::Given, |_, _| false);
        }
        match prune(&mut polygraph, self.base, budget)? {
            PruneResult::Cycle(nodes) => {
                cases.push(build_case(&polygraph, self.base, &nodes, assumptions.clone()));
                Ok(())
            }
            // This branch is impossible, but has no cycle to show.
            PruneResult::UnsatisfiableRead => Ok(()),
            PruneResult::Open { pairs, .. } => {
                let Some(&pair) = pairs.first() else { return Ok(()) };
                for write_order in [pair, pair.reversed()] {
                    assumptions.push(write_order);
                    self.split(assumptions, budget, cases)?;
                    assumptions.pop();
                }
                Ok(())
            }
        }
    }
}

/// Explains the cycle of events `nodes`, which pruning found under the assumptions.
fn build_case(
    polygraph: &Polygraph,
    base: BaseOrder,
    nodes: &[u32],
    assumptions: Vec<WriteOrder>,
) -> ProofCase {
    let explainer = Explainer::new(polygraph, base);
    let links = explainer.links_along(nodes, true);
    let lemmas = explainer.collect_lemmas(&links);
    let cycle_of = |path: &[u32], closing: Edge| {
        let mut cycle = explainer.to_edges(path);
        cycle.push(closing);
        cycle
    };
    let lemmas = lemmas.into_iter().filter_map(|Justification { decision, path, closing }| {
        let write_order = polygraph.decisions[decision as usize].write_order;
        Some(Lemma { write_order, cycle: cycle_of(&path, closing?) })
    });
    let mut lemmas: Vec<Lemma> = lemmas.collect();
    // A lemma may derive that some write precedes the initial one. The opposite order is then certain, since
    // the initial write always comes first. So the cycle of that lemma is already a contradiction. It becomes
    // the cycle of the case, and the later lemmas are dropped.
    let cycle = match lemmas.iter().position(|lemma| lemma.write_order.later == 0) {
        Some(index) => lemmas.drain(index..).next().map(|last| last.cycle).unwrap_or_default(),
        None => explainer.to_edges(&links),
    };
    ProofCase { sources: Vec::new(), assumptions, lemmas, cycle }
}

impl ProofCase {
    pub(crate) fn renumber(&mut self, ids: &[u32]) {
        let renumber_edges = |cycle: &mut Vec<Edge>| {
            for edge in cycle {
                (edge.source, edge.target) = (ids[edge.source as usize], ids[edge.target as usize]);
            }
        };
        let renumber_pair = |pair: &mut WriteOrder| {
            pair.earlier = ids[pair.earlier as usize];
            pair.later = ids[pair.later as usize];
        };
        self.sources.iter_mut().for_each(|read| read.renumber(ids));
        self.assumptions.iter_mut().for_each(renumber_pair);
        renumber_edges(&mut self.cycle);
        for lemma in &mut self.lemmas {
            renumber_pair(&mut lemma.write_order);
            renumber_edges(&mut lemma.cycle);
        }
    }

    pub(crate) fn uses_base_order(&self) -> bool {
        let is_base = |edge: &Edge| matches!(edge.kind, EdgeReason::Session | EdgeReason::RealTime);
        self.cycle.iter().any(is_base) || self.lemmas.iter().any(|lemma| lemma.cycle.iter().any(is_base))
    }
}

/// Returns the transactions in a cycle of events and in the lemmas that it depends on.
pub fn core_of_cycle(polygraph: &Polygraph, base: BaseOrder, nodes: &[u32]) -> Vec<u32> {
    let explainer = Explainer::new(polygraph, base);
    let links = explainer.links_along(nodes, true);
    core_of_links(&explainer, polygraph, &links)
}

/// Returns the transactions in the links and in the lemmas that they depend on.
pub fn core_of_links(explainer: &Explainer, polygraph: &Polygraph, links: &[u32]) -> Vec<u32> {
    let mut core = explainer.transactions_of(links);
    for Justification { decision, path, closing } in explainer.collect_lemmas(links) {
        let pair = polygraph.decisions[decision as usize].write_order;
        core.extend([pair.earlier, pair.later]);
        core.extend(explainer.transactions_of(&path));
        core.extend(closing.map(|edge| edge.source));
    }
    core
}
