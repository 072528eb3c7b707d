//! Searches for an order of the pairs of writers that pruning left open, such that the graph of events stays
//! acyclic.
//!
//! It is a CDCL SAT solver with acyclicity as its theory. Each pair is a variable, and each of its values
//! adds edges:
//!
//! ```text
//! a = "T1 wrote x before T2"    adds T1 -> T2, and an edge to T2 from each reader of T1's x
//! b = "T2 wrote y before T1"    adds T2 -> T1, and an edge to T1 from each reader of T2's y
//! ```
//!
//! If both are true, there is a cycle, so the solver learns the clause "not a, or not b". Of several cycles
//! it uses the one with the fewest literals. Its decisions follow the current topological order, so a valid
//! history is usually solved without conflicts. This is VeriStrong's order-guided polarity (VLDB 2026), with
//! a dynamic order instead of a fixed one.
//!
//! An acyclic graph is not always enough. If T1 and T2 both wrote x = 1, a read of x = 1 is ambiguous, so it
//! adds no edges, and an order may put x = 2 right before it. `lazy_clauses` checks each complete assignment
//! for such wrong reads, and adds clauses that exclude them. Only those clauses use the variables `Source`
//! and `Events`.

mod lazy_clauses;

use std::mem::take;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastMap;

use self::lazy_clauses::SourceVariable;
use super::dynamic_order::DynamicOrder;
use super::encoding::{Polygraph, WriteOrder};
use super::prune::Precedence;
use crate::isolation::cdcl::{CdclSolver, literal_of, variable_of};
use crate::isolation::weak::BaseOrder;

pub enum SolverResult {
    /// Satisfiable, with a topological order of the events.
    Holds { order: Vec<u32> },
    /// Unsatisfiable. The pairs and fixed edges form an unsatisfiable core.
    Violated { pairs: Vec<WriteOrder>, fixed_edges: Vec<(u32, u32)> },
    /// The budget ran out.
    Stopped { stop: StopReason, conflicts: u64, open_pairs: usize },
}

/// The meaning of a solver variable.
#[derive(Clone, Copy)]
enum Variable {
    /// Whether two writers of a key are in this order.
    Writers(WriteOrder),
    /// Whether the first event precedes the second.
    Events(u32, u32),
    /// Whether an ambiguous read follows this writer, and saw its version or a later one of equal value.
    Source { read: u32, writer: u32 },
}

struct PolygraphSolver<'a, 'b> {
    polygraph: &'a Polygraph<'b>,
    base: BaseOrder,
    /// Reachability over the edges that were known before the search.
    precedence: &'a Precedence,
    variables: Vec<Variable>,
    /// The variable of each event pair, keyed with the smaller event first.
    event_variables: FastMap<(u32, u32), u32>,
    /// The candidate writers, with their variables, of each ambiguous read that was wrong in some order.
    sources: FastMap<u32, Vec<SourceVariable>>,
    sat: CdclSolver,
    /// The known edges and the edges of the assigned literals, with a topological order.
    order: DynamicOrder,
    /// The number of trail literals whose edges are in `order`.
    applied_count: usize,
    /// Per applied literal: the number of added edges before it.
    edge_counts: Vec<usize>,
    conflicts: u64,
}

/// `order` is a topological order of the known edges. Using up `conflicts_left` counts as a time limit.
pub fn solve(
    polygraph: &Polygraph,
    base: BaseOrder,
    pairs: &[WriteOrder],
    order: &[u32],
    precedence: &Precedence,
    conflicts_left: &mut u64,
    budget: &Budget,
) -> SolverResult {
    let edges: Vec<(u32, u32)> = polygraph.links.iter().map(|link| (link.from, link.to)).collect();
    let mut solver = PolygraphSolver {
        polygraph,
        base,
        precedence,
        variables: Vec::with_capacity(pairs.len()),
        event_variables: FastMap::default(),
        sources: FastMap::default(),
        sat: CdclSolver::new(),
        order: DynamicOrder::new(polygraph.node_count, &edges, order),
        applied_count: 0,
        edge_counts: Vec::with_capacity(pairs.len()),
        conflicts: 0,
    };
    for &pair in pairs {
        solver.add_variable(Variable::Writers(pair));
    }
    let result = solver.run(*conflicts_left, budget);
    *conflicts_left = conflicts_left.saturating_sub(solver.conflicts);
    match result {
        Ok(true) => SolverResult::Holds { order: solver.order.nodes() },
        Ok(false) => {
            // The pairs are the first variables.
            let core = pairs.iter().zip(&solver.sat.in_conflict).filter(|(_, in_conflict)| **in_conflict);
            let pairs = core.map(|(pair, _)| *pair).collect();
            SolverResult::Violated {
                pairs,
                fixed_edges: solver.order.used_fixed_edges.iter().copied().collect(),
            }
        }
        Err(stop) => SolverResult::Stopped { stop, conflicts: solver.conflicts, open_pairs: pairs.len() },
    }
}

impl PolygraphSolver<'_, '_> {
    /// Returns whether there is a valid order. If so, `order` has it.
    fn run(&mut self, max_conflicts: u64, budget: &Budget) -> Result<bool, StopReason> {
        let mut luby = Luby::default();
        let mut next_restart = luby.next();
        while self.conflicts <= max_conflicts {
            budget.check()?;
            budget.tick(take(&mut self.sat.work) + take(&mut self.order.work))?;
            if let Some(conflict) = self.propagate() {
                self.conflicts += 1;
                if !self.sat.learn(&conflict) {
                    return Ok(false);
                }
                self.undo_edges();
                if self.conflicts >= next_restart {
                    next_restart = self.conflicts + luby.next();
                    self.restart();
                }
            } else if let Some(variable) = self.sat.pick_branch_variable() {
                self.sat.decide(self.preferred_literal(variable));
            } else {
                // All variables are assigned, and the graph is acyclic.
                let clauses = self.find_lazy_clauses(budget)?;
                if clauses.is_empty() {
                    return Ok(true);
                }
                self.conflicts += clauses.len() as u64;
                self.restart();
                if !clauses.into_iter().all(|clause| self.sat.add_clause(clause)) {
                    return Ok(false);
                }
            }
        }
        Err(StopReason::Time)
    }

    fn restart(&mut self) {
        self.sat.backtrack_to(0);
        self.undo_edges();
    }

    /// Creates a variable. Those whose events are early in the order are decided first.
    fn add_variable(&mut self, variable: Variable) -> u32 {
        let (from, to) = self.primary_edge(variable);
        self.variables.push(variable);
        match variable {
            // Of a read's sources, the last undecided one is forced. That should be one that committed.
            Variable::Source { writer, .. } if self.polygraph.facts.is_indeterminate(writer) => {
                self.sat.new_variable(0)
            }
            _ => self.sat.new_variable(self.order.position(from).max(self.order.position(to))),
        }
    }

    /// Returns the edge that orders a variable's two events when it is true.
    fn primary_edge(&self, variable: Variable) -> (u32, u32) {
        match variable {
            Variable::Writers(pair) => {
                (self.polygraph.commit(pair.earlier), self.polygraph.commit(pair.later))
            }
            Variable::Events(from, to) => (from, to),
            Variable::Source { read, writer } => {
                let reader = self.polygraph.facts.ambiguous_reads[read as usize].reader;
                (self.polygraph.commit(writer), self.polygraph.start(reader))
            }
        }
    }

    /// Returns the literal that agrees with the current order.
    ///
    /// Of the candidate writers of a read, only the last one before the read is preferred as its source.
    fn preferred_literal(&self, variable: u32) -> u32 {
        let meaning = self.variables[variable as usize];
        let (from, to) = self.primary_edge(meaning);
        let is_before = self.order.position(from) < self.order.position(to);
        let is_true = match meaning {
            Variable::Source { read, writer } => is_before && self.latest_source(read) == Some(writer),
            _ => is_before,
        };
        literal_of(variable, is_true)
    }

    fn undo_edges(&mut self) {
        let stable_length = self.sat.take_stable_trail_length();
        if self.applied_count > stable_length {
            self.order.truncate(self.edge_counts[stable_length]);
            self.edge_counts.truncate(stable_length);
            self.applied_count = stable_length;
        }
    }

    /// Alternates unit propagation and edge insertion to a fixed point. Returns the conflicting clause, if
    /// any.
    fn propagate(&mut self) -> Option<Vec<u32>> {
        loop {
            if let Some(conflict) = self.sat.propagate() {
                return Some(conflict);
            }
            let literal = *self.sat.trail.get(self.applied_count)?;
            self.edge_counts.push(self.order.added_count());
            self.applied_count += 1;
            if let Err(mut cycle) = self.insert_edges(literal) {
                cycle.push(literal);
                return Some(blocking_clause(cycle));
            }
        }
    }

    /// Adds the edges that a literal implies. If one would close a cycle, returns the other literals of that
    /// cycle.
    fn insert_edges(&mut self, literal: u32) -> Result<(), Vec<u32>> {
        let variable = self.variables[variable_of(literal)];
        let is_true = literal & 1 == 0; // an odd literal is a negation
        let write_order = match variable {
            Variable::Writers(pair) if is_true => pair,
            Variable::Writers(pair) => pair.reversed(),
            // A writer that is not the source may come before or after the read.
            Variable::Source { .. } if !is_true => return Ok(()),
            _ => {
                let (from, to) = self.primary_edge(variable);
                return if is_true {
                    self.order.add_edge(from, to, literal)
                } else {
                    self.order.add_edge(to, from, literal)
                };
            }
        };
        let (from, to) = self.polygraph.ww_edge(write_order);
        self.order.add_edge(from, to, literal)?;
        if self.polygraph.has_antidependencies() {
            for &reader in self.polygraph.readers(write_order.key, write_order.earlier) {
                // A transaction that reads a version and overwrites it needs no edge to itself.
                if reader != write_order.later {
                    let (from, to) = self.polygraph.rw_edge(reader, write_order.later);
                    self.order.add_edge(from, to, literal)?;
                }
            }
        }
        Ok(())
    }
}

fn blocking_clause(mut literals: Vec<u32>) -> Vec<u32> {
    literals.iter_mut().for_each(|literal| *literal ^= 1);
    literals.sort_unstable();
    literals.dedup();
    literals
}

/// The Luby restart sequence (Luby, Sinclair and Zuckerman 1993): 1, 1, 2, 1, 1, 2, 4, ...
///
/// `term` doubles until it equals the lowest set bit of `round`, and then the next round begins at 1.
#[derive(Default)]
struct Luby {
    round: u64,
    term: u64,
}

impl Luby {
    /// Returns the number of conflicts until the next restart.
    fn next(&mut self) -> u64 {
        const CONFLICTS_PER_UNIT: u64 = 100;
        if self.round == 0 {
            (self.round, self.term) = (1, 1);
        } else if self.round & self.round.wrapping_neg() == self.term {
            (self.round, self.term) = (self.round + 1, 1);
        } else {
            self.term *= 2;
        }
        CONFLICTS_PER_UNIT * self.term
    }
}
