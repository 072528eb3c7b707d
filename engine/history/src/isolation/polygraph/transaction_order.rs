//! The order of transactions that is known without any choice: the base order, and each writer before the
//! transactions that are known to have read from it.

use std::rc::Rc;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::ambiguous_reads::ReadCandidates;
use super::encoding::{Polygraph, StrongLevel};
use super::prune::{Precedence, group_writers};
use super::reachability::Closure;
use crate::isolation::facts::{AmbiguousRead, Facts};
use crate::isolation::weak::BaseOrder;

/// In its `polygraph`, a transaction's node has the transaction's number.
pub struct TransactionOrder<'a> {
    pub polygraph: Polygraph<'a>,
    pub precedence: Precedence,
    /// The nodes in a topological order.
    pub sorted_nodes: Vec<u32>,
}

impl<'a> TransactionOrder<'a> {
    /// Returns `None` if the order is cyclic. For facts without `reads`, it is the base order alone.
    pub fn new(facts: &'a Facts, base: BaseOrder, budget: &Budget) -> Result<Option<Self>, StopReason> {
        // This level has one node per transaction and no anti-dependencies (rw edges), so it gives just the
        // order that is wanted.
        let polygraph = Polygraph::new(facts, StrongLevel::ParallelSnapshot, base);
        let edges: Vec<(u32, u32)> = polygraph.links.iter().map(|link| (link.from, link.to)).collect();
        let graph = Digraph::new(polygraph.node_count, &edges);
        let Some(sorted_nodes) = polygraph.likely_order(&graph) else { return Ok(None) };
        let reach = Closure::new(&polygraph, base, &graph, &sorted_nodes, budget)?;
        let writer_chains = Rc::new(group_writers(&polygraph, base));
        Ok(Some(TransactionOrder {
            polygraph,
            precedence: Precedence { writer_chains, reach },
            sorted_nodes,
        }))
    }

    pub(crate) fn precedes(&self, earlier: u32, later: u32) -> bool {
        self.precedence.reach.reaches(earlier, later)
    }

    /// Returns the possible writers of a read, at a level at which a reader `must_see` its predecessors in
    /// this order, or need not.
    pub(crate) fn candidates(&self, read: &'a AmbiguousRead, must_see: bool) -> ReadCandidates<'a> {
        let visibility = must_see.then_some(&self.precedence.reach);
        ReadCandidates::new(&self.polygraph, &self.precedence, visibility, read)
    }
}
