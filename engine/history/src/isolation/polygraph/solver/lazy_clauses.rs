//! Lazy clause generation: refutes a complete assignment whose graph is acyclic, but whose order still
//! violates the level. That is rare, so these clauses and their variables are created on demand.
//!
//! Suppose that T1 and T2 wrote x = 1, T3 wrote x = 2, and T4 read x = 1. In the order T2, T1, T3, T4, the
//! read would get 2. Every valid order satisfies these clauses:
//!
//! ```text
//! T1 is the source, or T2 is                                  added once, by `select_source`
//! T1 is not the source, or T3 precedes T1, or T4 precedes T3
//! ```

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::{PolygraphSolver, Variable, blocking_clause};
use crate::isolation::cdcl::literal_of;
use crate::isolation::polygraph::ambiguous_reads::ReadCandidates;
use crate::isolation::polygraph::certificate;
use crate::isolation::polygraph::encoding::{StrongLevel, WriteOrder};
use crate::isolation::polygraph::reachability::Closure;

/// New clauses; empty if the order is valid.
type LazyClauses = Vec<Vec<u32>>;

#[derive(Clone, Copy)]
pub struct SourceVariable {
    writer: u32,
    variable: u32,
}

impl PolygraphSolver<'_, '_> {
    pub(super) fn find_lazy_clauses(&mut self, budget: &Budget) -> Result<LazyClauses, StopReason> {
        match self.polygraph.level {
            StrongLevel::ParallelSnapshot => self.refute_stale_reads(budget),
            _ => self.refute_wrong_reads(budget),
        }
    }

    /// Returns clauses for the ambiguous reads that get a wrong value when the order is replayed.
    ///
    /// Reads with only one candidate need no clause, since their edges already ensure the right value.
    fn refute_wrong_reads(&mut self, budget: &Budget) -> Result<LazyClauses, StopReason> {
        let polygraph = self.polygraph;
        let mut clauses = Vec::new();
        budget.tick((polygraph.node_count + polygraph.facts.ambiguous_reads.len()) as u64)?;
        for read_index in certificate::replay(polygraph, &self.order.nodes()).unwrap_or_default() {
            budget.check()?;
            let read = &polygraph.facts.ambiguous_reads[read_index as usize];
            let start = polygraph.start(read.reader);
            let is_visible =
                |search: &Self, writer: u32| search.commit_position(writer) < search.order.position(start);
            // If no candidate is visible yet, the new clause that one of them is the source is enough for
            // now.
            let Some(SourceVariable { writer, variable }) =
                self.select_source(read_index, is_visible, &mut clauses)
            else {
                continue;
            };
            // If `writer` is the source, then `other` must precede it or follow the read.
            for other in self.intervening_writers(read_index, writer, is_visible) {
                let pair = WriteOrder { key: read.key, earlier: other, later: writer };
                // `commit` is the commit of `other`, and `later` is the event of `writer` that would have to
                // follow it. A literal that the known edges make false is left out of the clause.
                let (commit, later) = polygraph.ww_edge(pair);
                let mut clause = vec![literal_of(variable, false)];
                clause.extend(self.precedence_literal(commit, later));
                clause.extend(self.precedence_literal(start, commit));
                clauses.push(clause);
            }
        }
        Ok(clauses)
    }

    /// Returns clauses for the reads that miss a newer visible version, under parallel snapshot isolation.
    ///
    /// At this level, each transaction is one node. A read of the version of `older` is stale if there are
    /// paths from `older` to `newer` and from `newer` to the reader, where `newer` is another writer of the
    /// key. The initial version is older than all others, and needs no path.
    fn refute_stale_reads(&mut self, budget: &Budget) -> Result<LazyClauses, StopReason> {
        const MAX_CLAUSES: usize = 2000;
        let polygraph = self.polygraph;
        let graph = Digraph::new(polygraph.node_count, &self.order.edges());
        let reach = Closure::new(polygraph, self.base, &graph, &self.order.nodes(), budget)?;
        let mut clauses = Vec::new();
        for read in &polygraph.facts.reads {
            budget.check()?;
            let (older, reader) = (read.writer, read.reader);
            for &newer in &polygraph.writers[read.key as usize] {
                let is_other_writer = newer != older && newer != reader && newer != 0;
                if is_other_writer
                    && reach.reaches(newer, reader)
                    && (older == 0 || reach.reaches(older, newer))
                {
                    clauses.push(self.stale_read_clause(older, newer, reader));
                }
            }
            // The other stale reads are found after the next complete assignment, if they remain.
            if clauses.len() > MAX_CLAUSES {
                return Ok(clauses);
            }
        }
        self.refute_stale_ambiguous_reads(&reach, clauses, budget)
    }

    /// Adds to `clauses` for the ambiguous reads whose last visible writer is no candidate. The paths that
    /// make such a read stale are forbidden only together with the choice of `older` as its source.
    fn refute_stale_ambiguous_reads(
        &mut self,
        reach: &Closure,
        mut clauses: LazyClauses,
        budget: &Budget,
    ) -> Result<LazyClauses, StopReason> {
        let polygraph = self.polygraph;
        for (read, read_index) in polygraph.facts.ambiguous_reads.iter().zip(0u32..) {
            budget.check()?;
            let is_visible =
                |_: &Self, writer: u32| writer != read.reader && reach.reaches(writer, read.reader);
            let writers = polygraph.writers[read.key as usize].iter().copied();
            let last = writers
                .filter(|&writer| is_visible(self, writer))
                .max_by_key(|&writer| self.commit_position(writer));
            if polygraph.facts.candidate_writers[read.value as usize]
                .binary_search(&last.unwrap_or(0))
                .is_ok()
            {
                continue;
            }
            let Some(SourceVariable { writer: older, variable }) =
                self.select_source(read_index, is_visible, &mut clauses)
            else {
                continue;
            };
            for newer in self.intervening_writers(read_index, older, is_visible) {
                let mut clause = self.stale_read_clause(older, newer, read.reader);
                clause.push(literal_of(variable, false));
                clauses.push(clause);
            }
        }
        Ok(clauses)
    }

    /// Returns the clause that forbids the current paths from `older` to `newer` and from `newer` to
    /// `reader`.
    fn stale_read_clause(&mut self, older: u32, newer: u32, reader: u32) -> Vec<u32> {
        let mut path = self.order.find_path_literals(newer, reader).unwrap_or_default();
        if older != 0 {
            path.extend(self.order.find_path_literals(older, newer).unwrap_or_default());
        }
        blocking_clause(path)
    }

    fn commit_position(&self, writer: u32) -> u32 {
        self.order.position(self.polygraph.commit(writer))
    }

    /// Returns the source of a read in the current assignment: the latest candidate writer whose variable is
    /// true.
    ///
    /// The first call for a read creates its variables, and adds the clause that one of them is true to
    /// `clauses`. Those variables are still unassigned, so that call returns the latest visible candidate
    /// instead, if there is one.
    fn select_source(
        &mut self,
        read_index: u32,
        is_visible: impl Fn(&Self, u32) -> bool,
        clauses: &mut LazyClauses,
    ) -> Option<SourceVariable> {
        let polygraph = self.polygraph;
        if !self.sources.contains_key(&read_index) {
            let read = &polygraph.facts.ambiguous_reads[read_index as usize];
            let candidates =
                ReadCandidates::new(polygraph, self.precedence, Some(&self.precedence.reach), read);
            let writers: Vec<u32> = candidates.sources().collect();
            let source = |writer| SourceVariable {
                writer,
                variable: self.add_variable(Variable::Source { read: read_index, writer }),
            };
            let sources: Vec<SourceVariable> = writers.into_iter().map(source).collect();
            clauses.push(sources.iter().map(|source| literal_of(source.variable, true)).collect());
            self.sources.insert(read_index, sources);
        }
        let is_chosen = |&&SourceVariable { writer, variable }: &&SourceVariable| {
            let is_unassigned = !self.sat.is_assigned(variable);
            if is_unassigned {
                is_visible(self, writer)
            } else {
                self.sat.is_true(literal_of(variable, true))
            }
        };
        self.sources[&read_index]
            .iter()
            .filter(is_chosen)
            .max_by_key(|source| self.commit_position(source.writer))
            .copied()
    }

    /// Returns the visible writers after `writer` that wrote a value other than the one read.
    fn intervening_writers(
        &self,
        read_index: u32,
        writer: u32,
        is_visible: impl Fn(&Self, u32) -> bool,
    ) -> Vec<u32> {
        let read = &self.polygraph.facts.ambiguous_reads[read_index as usize];
        let value_writers = &self.polygraph.facts.candidate_writers[read.value as usize];
        let intervenes = |&other: &u32| {
            let is_excluded =
                other == 0 || other == read.reader || value_writers.binary_search(&other).is_ok();
            !is_excluded
                && self.commit_position(other) > self.commit_position(writer)
                && is_visible(self, other)
        };
        self.polygraph.writers[read.key as usize].iter().copied().filter(intervenes).collect()
    }

    /// Returns the last candidate writer that precedes an ambiguous read in the current order.
    pub(super) fn latest_source(&self, read_index: u32) -> Option<u32> {
        let reader = self.polygraph.facts.ambiguous_reads[read_index as usize].reader;
        let limit = self.order.position(self.polygraph.start(reader));
        let writers = self.sources.get(&read_index)?.iter().map(|source| source.writer);
        writers
            .filter(|&writer| self.commit_position(writer) < limit)
            .max_by_key(|&writer| self.commit_position(writer))
    }

    /// Returns the literal for "`from` precedes `to`", or `None` if the known edges rule that out.
    fn precedence_literal(&mut self, from: u32, to: u32) -> Option<u32> {
        if self.precedence.reach.reaches(to, from) {
            return None;
        }
        let pair = (from.min(to), from.max(to));
        let variable = match self.event_variables.get(&pair) {
            Some(&variable) => variable,
            None => self.add_variable(Variable::Events(pair.0, pair.1)),
        };
        self.event_variables.insert(pair, variable);
        Some(literal_of(variable, from <= to))
    }
}
