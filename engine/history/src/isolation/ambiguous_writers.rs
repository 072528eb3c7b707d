//! Checks the levels up to causal consistency on histories with ambiguous reads.
//!
//! ```text
//! T1: w(x, 1), w(y, 1)
//! T2: w(x, 1), w(y, 2)
//! T3: r(x) = 1, r(y) = 1
//! ```
//!
//! T3 read x from T1 or from T2. Under read atomic, T2 leads to a cycle: T3 would see both writers, so each
//! must have overwritten the other. T1 leads to none, so the level holds.
//!
//! `is_violated` chooses a writer for each ambiguous read, and checks the result with `weak`. Each cycle
//! becomes a clause, here "T3 did not read x from T2", and a SAT solver makes the next choice. The level is
//! violated if no choice is left. `prove` then builds the explanation.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastMap;

use super::cdcl::{CdclSolver, literal_of};
use super::excluded_writers::ExcludedWriters;
use super::facts::Facts;
use super::minimal_core::minimize_core;
use super::polygraph::{self, NarrowedFacts, PolygraphVerdict, StrongLevel, narrow_candidates};
use super::weak::{self, BaseOrder, CommitEdge, EdgeReason, WeakLevel};
use super::writer_cases::{WriterCase, split_by_writer};

/// The search for a choice of writers without a cycle.
///
/// An ambiguous read is given by its index in `narrowed.facts.ambiguous_reads`. A variable of the SAT solver
/// means "this read has this writer". A read gets variables only once it occurs in a cycle, and keeps its
/// first choice until then.
struct WriterSearch<'a> {
    narrowed: &'a NarrowedFacts,
    sat: CdclSolver,
    /// The (ambiguous read, writer) of each variable.
    variables: Vec<(u32, u32)>,
    /// The variables of each read that has occurred in a cycle.
    read_variables: FastMap<u32, Vec<u32>>,
    chosen_writers: Vec<u32>,
}

#[derive(Default)]
pub struct WeakProof {
    /// Cases that cover all choices. Each has the writers that it assumes for some reads, and the cycle that
    /// follows. Empty if the budget ran out or there are too many.
    pub cases: Vec<WriterCase<Vec<CommitEdge>>>,
    pub core: Vec<u32>,
    pub is_minimal: bool,
    pub excluded_writers: Vec<ExcludedWriters>,
}

impl WeakProof {
    pub fn from_witness((steps, is_minimal): weak::WeakWitness) -> WeakProof {
        let core = weak::cycle_transactions(&steps);
        WeakProof { cases: vec![(Vec::new(), steps)], core, is_minimal, excluded_writers: Vec::new() }
    }
}

/// Prefix consistency is tried before the search. It implies all levels of this module, and is cheaper to
/// check when it holds.
pub fn is_violated(
    facts: &Facts,
    level: WeakLevel,
    base: BaseOrder,
    budget: &Budget,
) -> Result<bool, StopReason> {
    let base = if level == WeakLevel::Causal { base.with_sessions() } else { base };
    if level == WeakLevel::Committed {
        return Ok(!polygraph::can_follow_sources(facts, base));
    }
    let in_windows = polygraph::check_in_windows(facts, StrongLevel::Prefix, base, budget)?;
    if matches!(in_windows, Some(PolygraphVerdict::Holds(_))) {
        return Ok(false);
    }
    // `None` means that some read has no candidate left.
    let Some(narrowed) = narrow_candidates(facts, level, base, budget)? else { return Ok(true) };
    let prefix = in_windows
        .unwrap_or_else(|| polygraph::check_whole(facts, StrongLevel::Prefix, base.with_sessions(), budget));
    if matches!(prefix, PolygraphVerdict::Holds(_)) {
        return Ok(false);
    }
    let mut search = WriterSearch {
        narrowed: &narrowed,
        sat: CdclSolver::new(),
        variables: Vec::new(),
        read_variables: FastMap::default(),
        // Each read starts with its most likely writer, which is listed last.
        chosen_writers: narrowed.writers.iter().filter_map(|writers| writers.last().copied()).collect(),
    };
    loop {
        budget.check()?;
        let resolved = narrowed.facts.with_writers(|index| Some(search.chosen_writers[index]));
        let cycles = weak::find_disjoint_cycles(&resolved, level, base, budget)?;
        if cycles.is_empty() {
            return Ok(false);
        }
        if !cycles.iter().all(|steps| search.block_cycle(steps)) || !search.solve(budget)? {
            return Ok(true);
        }
    }
}

/// Builds a proof of a violation, minimised as far as the budget allows.
pub fn prove(facts: &Facts, level: WeakLevel, base: BaseOrder, budget: &Budget) -> WeakProof {
    // Only at these levels must a reader see the writes of its predecessors in the base order.
    let must_see_base = matches!(level, WeakLevel::Atomic | WeakLevel::Causal);
    let base = if level == WeakLevel::Causal { base.with_sessions() } else { base };
    let reduced =
        minimize_core(facts, (1..facts.count as u32).collect(), base, must_see_base, budget, |facts| {
            is_violated(facts, level, base, budget)
        });
    let result = split_by_writer(&reduced.facts, &|facts: &Facts| {
        Ok(weak::find_disjoint_cycles(facts, level, base, budget)?.into_iter().min_by_key(Vec::len))
    });
    let mut cases = result.ok().flatten().unwrap_or_default();
    for (sources, steps) in &mut cases {
        sources.iter_mut().for_each(|read| read.renumber(&reduced.original_ids));
        steps.iter_mut().for_each(|step| step.renumber(&reduced.original_ids));
    }
    WeakProof {
        cases,
        core: reduced.original_ids[1..].to_vec(),
        is_minimal: reduced.is_minimal,
        excluded_writers: reduced.excluded_writers,
    }
}

impl WriterSearch<'_> {
    /// Blocks the choices on which a cycle depends. Returns false if no choice remains.
    ///
    /// The cycle's edges follow from the reads that they mention, so the cycle recurs as long as those reads
    /// keep their writers. If it mentions the ambiguous reads a, from T1, and b, from T2, the new clause is
    /// "a is not from T1, or b is not from T2". If it mentions no ambiguous read, the clause is empty, and no
    /// choice can avoid the cycle.
    fn block_cycle(&mut self, steps: &[CommitEdge]) -> bool {
        let ambiguous_reads = &self.narrowed.facts.ambiguous_reads;
        let mut clause = Vec::new();
        for (reader, key, writer) in collect_reads(steps) {
            let first = ambiguous_reads.partition_point(|read| read.reader < reader);
            let own_reads = ambiguous_reads[first..].iter().take_while(|read| read.reader == reader);
            let key_reads = own_reads.zip(first as u32..).filter(|(read, _)| read.key == key);
            let causing_reads: Vec<u32> = key_reads
                .map(|(_, index)| index)
                .filter(|&index| self.chosen_writers[index as usize] == writer)
                .collect();
            for read in causing_reads {
                let variable = self
                    .ensure_variables(read)
                    .into_iter()
                    .find(|&candidate| self.variables[candidate as usize] == (read, writer));
                clause.extend(variable.map(|variable| literal_of(variable, false)));
            }
        }
        clause.sort_unstable();
        clause.dedup();
        self.sat.backtrack_to(0);
        self.sat.add_clause(clause)
    }

    /// Returns a read's variables, one per possible writer. The first call creates them, with the clause that
    /// at least one of them is true. Several may be true: all other clauses that this module adds only forbid
    /// writers, so any of the true ones is a valid choice.
    fn ensure_variables(&mut self, read: u32) -> Vec<u32> {
        if let Some(existing) = self.read_variables.get(&read) {
            return existing.clone();
        }
        let writers = &self.narrowed.writers[read as usize];
        let variables: Vec<u32> = writers.iter().map(|_| self.sat.new_variable(read)).collect();
        self.variables.extend(writers.iter().map(|&writer| (read, writer)));
        self.sat.backtrack_to(0);
        self.sat.add_clause(variables.iter().map(|&variable| literal_of(variable, true)).collect());
        self.read_variables.insert(read, variables.clone());
        variables
    }

    /// Chooses writers that satisfy all clauses, preferring the previous choice. Returns false if there are
    /// none.
    fn solve(&mut self, budget: &Budget) -> Result<bool, StopReason> {
        loop {
            budget.tick(std::mem::take(&mut self.sat.work))?;
            if let Some(conflict) = self.sat.propagate() {
                if !self.sat.learn(&conflict) {
                    return Ok(false);
                }
            } else if let Some(variable) = self.sat.pick_branch_variable() {
                let (read, writer) = self.variables[variable as usize];
                self.sat.decide(literal_of(variable, self.chosen_writers[read as usize] == writer));
            } else {
                break;
            }
        }
        for (&(read, writer), variable) in self.variables.iter().zip(0u32..) {
            if self.sat.is_true(literal_of(variable, true)) {
                self.chosen_writers[read as usize] = writer;
            }
        }
        Ok(true)
    }
}

/// Returns the (reader, key, writer) of every read that the edges mention.
fn collect_reads(steps: &[CommitEdge]) -> Vec<(u32, u32, u32)> {
    let read_of = |step: &CommitEdge| match step.reason {
        EdgeReason::ReadsFrom { key } => Some((step.target, key, step.source)),
        // The edges of `visibility_path` may rest on further reads.
        EdgeReason::Overwritten { reader, key } => Some((reader, key, step.target)),
        _ => None,
    };
    steps
        .iter()
        .flat_map(|step| read_of(step).into_iter().chain(collect_reads(&step.visibility_path)))
        .collect()
}
