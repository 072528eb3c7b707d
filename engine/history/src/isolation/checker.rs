//! Searches the dependency graph of a history for the anomalies that define the isolation levels.
//!
//! ```text
//! T1: append(x, 1), append(y, 1)
//! T2: r(x) = [1], r(y) = []
//! ```
//!
//! T2 read T1's write of x, so it follows T1 (a wr edge). But it missed T1's write of y, so it precedes T1
//! (an rw edge). `find_cycle` returns this cycle for the class G-single, which has exactly one rw edge.
//! `find_stale_read` returns it too, as a violation of read atomic.
//!
//! Every cycle lies within a strongly connected component, so only those components are kept. A correct
//! history usually has none.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::Components;

use super::cycle_classes::{CycleClass, OrderEdges};
use super::cycles::{self, Cycle};
use super::graph::{CycleStep, DATA, DependencyGraph, MaskedGraph, REAL_TIME, SESSION, WR};
use super::inference::Inference;
use super::stale_reads::{self, VersionRanks, Visibility};

pub struct DependencyChecker {
    pub inference: Inference,
    /// The non-trivial strongly connected components, including session and real-time edges.
    cyclic_graph: DependencyGraph,
    /// Maps nodes of `cyclic_graph` to nodes of the full graph.
    original_ids: Vec<u32>,
    /// The bit of each kind of edge, with the number of such edges.
    pub edge_counts: Vec<(u8, usize)>,
}

impl DependencyChecker {
    pub fn new(inference: Inference, budget: &Budget) -> Result<DependencyChecker, StopReason> {
        let graph =
            DependencyGraph::new(&inference.facts, &inference.dependencies, inference.hub_count as usize);
        let edge_counts = (0..8).map(|bit| (1 << bit, graph.count_edges(1 << bit))).collect();
        let view = MaskedGraph { graph: &graph, mask: DATA | SESSION | REAL_TIME, gate: None };
        let (cyclic_graph, original_ids) =
            graph.restrict_to_components(&Components::find(&view, budget)?.component_of);
        Ok(DependencyChecker { inference, cyclic_graph, original_ids, edge_counts })
    }

    /// Returns whether the graph is acyclic even with session and real-time edges.
    pub fn is_acyclic(&self) -> bool {
        // The initial transaction is always kept.
        self.cyclic_graph.len() <= 1
    }

    /// Returns a shortest cycle of a class, in original transaction ids.
    pub fn find_cycle(&self, class: CycleClass, budget: &Budget) -> Result<Option<Cycle>, StopReason> {
        let shortest = cycles::find_shortest_cycle(&self.cyclic_graph, class, budget)?;
        Ok(shortest.map(|cycle| Cycle { steps: self.restore_ids(cycle.steps), ..cycle }))
    }

    /// Returns a read that missed a write that it had to see, as a cycle. `visibility` says which
    /// transactions a read must see. With `Direct`, if `orders` names session or real-time order, the search
    /// is instead for a missed predecessor in that order. `Transitive` follows wr and session edges, and also
    /// real-time edges if `orders` says so.
    pub fn find_stale_read(
        &self,
        visibility: Visibility,
        orders: OrderEdges,
        budget: &Budget,
    ) -> Result<Option<Cycle>, StopReason> {
        let facts = &self.inference.facts;
        // A stale read gives a cycle of two edges, except under `Transitive`.
        let ranks = VersionRanks::new(facts, &self.inference.is_partially_ordered);
        let two_steps = match (orders, visibility) {
            (OrderEdges::None, Visibility::EarlierReads | Visibility::Direct) => {
                stale_reads::find_fractured_read(facts, &ranks, visibility, budget)?
            }
            (OrderEdges::Sessions, Visibility::Direct) => {
                stale_reads::find_session_stale_read(facts, &ranks, budget)?
            }
            (OrderEdges::RealTime, Visibility::Direct) => {
                stale_reads::find_real_time_stale_read(facts, &ranks, budget)?
            }
            // These orders make nothing more visible at this level, so they add no stale read.
            (OrderEdges::Sessions | OrderEdges::RealTime, Visibility::EarlierReads) => None,
            (_, Visibility::Transitive) => {
                let mask = WR | SESSION | if orders == OrderEdges::RealTime { REAL_TIME } else { 0 };
                let subgraph = (&self.cyclic_graph, &self.original_ids[..]);
                let steps = stale_reads::find_causally_stale_read(facts, &ranks, subgraph, mask, budget)?;
                let steps = steps.map(|steps| self.inference.label_predicate_steps(&self.restore_ids(steps)));
                return Ok(steps.map(|steps| Cycle { steps, is_shortest: false, start_count: 1 }));
            }
        };
        // No cycle has fewer than two edges.
        Ok(two_steps.map(|steps| Cycle {
            steps: self.inference.label_predicate_steps(&steps),
            is_shortest: true,
            start_count: 1,
        }))
    }

    pub fn find_lost_update(&self, budget: &Budget) -> Result<Option<Cycle>, StopReason> {
        let two_steps = stale_reads::find_lost_update(
            &self.inference.facts,
            &VersionRanks::new(&self.inference.facts, &self.inference.is_partially_ordered),
            budget,
        )?;
        Ok(two_steps.map(|steps| Cycle {
            steps: self.inference.label_predicate_steps(&steps),
            is_shortest: true,
            start_count: 1,
        }))
    }

    fn restore_ids(&self, steps: Vec<CycleStep>) -> Vec<CycleStep> {
        let original_id = |node: u32| self.original_ids[node as usize];
        steps
            .into_iter()
            .map(|step| CycleStep {
                source: original_id(step.source),
                target: original_id(step.target),
                ..step
            })
            .collect()
    }
}
