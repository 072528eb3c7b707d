//! Lazy clause generation: refutes a complete assignment whose event order still violates the level.
//!
//! Most of these constraints are never violated, so their clauses and variables are created on demand.

use super::ambiguous_reads::ReadCandidates;
use super::certificate;
use super::encoding::WriteOrder;
use super::reachability::Closure;
use super::solver::{PolygraphSolver, Variable, blocking_clause};
use crate::util::budget::{Budget, StopReason};
use crate::util::digraph::Digraph;

/// New clauses; empty if the order is valid.
type LazyClauses = Vec<Vec<u32>>;

/// A candidate writer of an ambiguous read, and the variable that selects it.
pub type SourceVariable = (u32, u32);

impl PolygraphSolver<'_, '_> {
    /// Returns clauses for the ambiguous reads that get a wrong value when the order is replayed.
    pub fn refute_wrong_reads(&mut self, budget: &Budget) -> Result<LazyClauses, StopReason> {
        let polygraph = self.polygraph;
        let mut clauses = Vec::new();
        for read_index in certificate::replay(polygraph, &self.order.nodes()).unwrap_or_default() {
            budget.check()?;
            let read = &polygraph.facts.ambiguous_reads[read_index as usize];
            let start = polygraph.start(read.reader);
            let is_visible =
                |search: &Self, writer: u32| search.commit_position(writer) < search.order.position(start);
            let Some((writer, variable)) = self.select_source(read_index, is_visible, &mut clauses) else {
                continue;
            };
            for other in self.intervening_writers(read_index, writer, is_visible) {
                let pair = WriteOrder { key: read.key, earlier: other, later: writer };
                let (commit, later) = polygraph.ww_edge(pair);
                let mut clause = vec![2 * variable + 1];
                clause.extend(self.precedence_literal(commit, later));
                clause.extend(self.precedence_literal(start, commit));
                clauses.push(clause);
            }
        }
        Ok(clauses)
    }

    /// Returns clauses for the reads that miss a newer visible version, under parallel snapshot isolation.
    pub fn refute_stale_reads(&mut self, budget: &Budget) -> Result<LazyClauses, StopReason> {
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
            if clauses.len() > MAX_CLAUSES {
                return Ok(clauses);
            }
        }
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
            let Some((older, variable)) = self.select_source(read_index, is_visible, &mut clauses) else {
                continue;
            };
            for newer in self.intervening_writers(read_index, older, is_visible) {
                let mut clause = self.stale_read_clause(older, newer, read.reader);
                clause.push(2 * variable + 1);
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

    /// Returns the latest candidate writer of a read that is either selected, or unassigned and visible.
    ///
    /// The first call for a read creates its variables and the clause that one of them is true.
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
            let source = |writer| (writer, self.add_variable(Variable::Source(read_index, writer)));
            let sources: Vec<SourceVariable> = writers.into_iter().map(source).collect();
            clauses.push(sources.iter().map(|source| 2 * source.1).collect());
            self.sources.insert(read_index, sources);
        }
        let is_chosen = |&&(writer, variable): &&SourceVariable| {
            let is_unassigned = !self.sat.is_assigned(variable);
            if is_unassigned { is_visible(self, writer) } else { self.sat.is_true(2 * variable) }
        };
        self.sources[&read_index]
            .iter()
            .filter(is_chosen)
            .max_by_key(|source| self.commit_position(source.0))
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
    pub fn latest_source(&self, read_index: u32) -> Option<u32> {
        let reader = self.polygraph.facts.ambiguous_reads[read_index as usize].reader;
        let limit = self.order.position(self.polygraph.start(reader));
        let writers = self.sources.get(&read_index)?.iter().map(|source| source.0);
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
        Some(2 * variable + u32::from(from > to))
    }
}
