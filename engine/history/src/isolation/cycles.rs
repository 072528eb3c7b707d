//! Finds a shortest cycle of a class in the dependency graph of transactions.
//!
//! For example, G-single has exactly one rw edge:
//!
//! ```text
//! T1 -rw-> T2 -wr-> T3 -ww-> T1    in the class
//! T1 -rw-> T4 -rw-> T1             shorter, but not in the class
//! ```
//!
//! `find_shortest_cycle` has two stages:
//!
//! 1. Strongly connected components or reachability give the *starts*: the edges that can lie on such a
//!    cycle, here the rw edge from T1 to T2. For a class with a real-time edge, the starts are transactions.
//! 2. From each start, a breadth-first search (BFS) runs on the *product*, whose states are pairs of a node
//!    and an automaton state. It uses iterative deepening, bounded by the best cycle so far.
//!
//! If the budget runs out in stage 2, the result is still a cycle of the class, but perhaps not a shortest
//! one.
//!
//! A class with real time has exactly one real-time edge, which is not searched for but added to close the
//! cycle.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::{Components, FilteredGraph};

use super::cycle_classes::{AutomatonState, CycleClass, CycleShape, OrderEdges, STATE_COUNT};
use super::graph::{
    CycleStep, DependencyGraph, INFERRED_WW, MaskedGraph, REAL_TIME, SESSION, WR, WW, collapse_hubs,
};
use super::reachability::Reachability;
use super::real_time::EarliestCompletions;

/// Each edge starts where the previous one ends.
#[derive(Clone, Debug)]
pub struct Cycle {
    pub steps: Vec<CycleStep>,
    /// Whether the search for a shorter cycle ran to its end. If a simple cycle was preferred, the class may
    /// still have a shorter walk that is not simple.
    pub is_shortest: bool,
    /// The number of start edges (start transactions, for real-time classes) found by the first stage.
    pub start_count: u32,
}

/// The number of edge visits after which the search stops looking for a shorter cycle.
const MAX_EDGE_VISITS: u64 = 40_000_000;
/// The number of leading `DEPTH_LIMITS` at which simple cycles are tried first, for the shape `NonAdjacent`.
const SIMPLE_CYCLE_ROUNDS: usize = 4;
/// The greatest length of a cycle in each round of iterative deepening.
const DEPTH_LIMITS: [u32; 10] = [2, 3, 4, 6, 9, 14, 24, 48, 128, u32::MAX];

pub fn find_shortest_cycle(
    graph: &DependencyGraph,
    class: CycleClass,
    budget: &Budget,
) -> Result<Option<Cycle>, StopReason> {
    let mut search = CycleSearch::new(graph, class);
    if class.orders == OrderEdges::RealTime {
        // Transaction 0 has no invocation, so it is no start.
        let earliest = EarliestCompletions::compute(graph, class, budget)?;
        let starts: Vec<u32> =
            (1..graph.transaction_count as u32).filter(|&txn| earliest.starts_cycle(graph, txn)).collect();
        return Ok(search.find_real_time_cycle(&starts, &earliest, budget));
    }
    let view = MaskedGraph { graph, mask: class.edge_mask(), gate: class.gate() };
    let components = Components::find(&view, budget)?;
    // The (source, edge) of the start edges within a component, since every cycle lies within one. The nodes
    // on no cycle all have the component number 0.
    let mut starts: Vec<(u32, u32)> = Vec::new();
    for state in 0..view.len() as u32 {
        let (node, component) = (view.node(state), components.component_of[state as usize]);
        if graph.is_hub(node) || component == 0 {
            continue;
        }
        for edge in graph.edges(node).filter(|&edge| graph.kind(edge) & class.start_edge_mask() != 0) {
            let is_internal = view
                .target(state, edge)
                .is_some_and(|next| components.component_of[next as usize] == component);
            if is_internal {
                starts.push((node, edge));
            }
        }
        budget.tick(1)?;
    }
    starts.sort_unstable();
    starts.dedup();
    // A G-single cycle starts with its only rw edge, so the rest must lead back without another.
    if class.shape == CycleShape::Single {
        starts = Reachability::new(graph, WW | INFERRED_WW | WR | class.edge_mask() & SESSION)
            .filter_cycle_edges(&starts, budget)?;
    }
    if class.shape == CycleShape::NonAdjacent {
        // Any closed walk of this shape proves the violation, but a simple cycle is easier to read, so try a
        // short one first.
        search.simple_only = true;
        let cycle = search.find_through_edges(&starts, &DEPTH_LIMITS[..SIMPLE_CYCLE_ROUNDS], budget);
        search.simple_only = false;
        if cycle.is_some() {
            return Ok(cycle);
        }
    }
    Ok(search.find_through_edges(&starts, &DEPTH_LIMITS, budget))
}

/// The BFS, with memory that is reused from one start to the next.
struct CycleSearch<'a> {
    graph: &'a DependencyGraph,
    class: CycleClass,
    /// Per automaton state and node: the epoch of the last BFS that visited it.
    visit_epochs: Vec<Vec<u32>>,
    current_epoch: u32,
    /// All entries of the running BFS, also the expanded ones, so that a walk can be traced back.
    queue: Vec<QueueEntry>,
    edge_visits: u64,
    /// Whether to accept only walks that visit no transaction twice.
    simple_only: bool,
}

#[derive(Clone, Copy)]
struct QueueEntry {
    node: u32,
    state: AutomatonState,
    /// The queue index of the previous entry of the walk; `u32::MAX` at its start.
    parent: u32,
    /// The edge from the parent.
    edge: u32,
}

impl<'a> CycleSearch<'a> {
    fn new(graph: &'a DependencyGraph, class: CycleClass) -> CycleSearch<'a> {
        CycleSearch {
            graph,
            class,
            visit_epochs: vec![Vec::new(); STATE_COUNT],
            current_epoch: 0,
            queue: Vec::new(),
            edge_visits: 0,
            simple_only: false,
        }
    }

    fn find_through_edges(
        &mut self,
        starts: &[(u32, u32)],
        depths: &[u32],
        budget: &Budget,
    ) -> Option<Cycle> {
        self.deepen(starts, depths, budget, |search, (node, first), max_length, budget| {
            let (class, kind) = (search.class, search.graph.kind(first));
            let is_goal = |state, target| target == node && class.accepts(state, kind);
            let end = search.run_bfs(node, Some(first), max_length, budget, is_goal, |_, _| true)?;
            Ok(end.map(|end| search.build_steps(end)))
        })
    }

    /// Returns the shortest cycle that runs from a start transaction to one that completed before the start
    /// was invoked.
    fn find_real_time_cycle(
        &mut self,
        starts: &[u32],
        earliest: &EarliestCompletions,
        budget: &Budget,
    ) -> Option<Cycle> {
        self.deepen(starts, &DEPTH_LIMITS, budget, |search, node, max_length, budget| {
            let (graph, class, invoked) = (search.graph, search.class, search.graph.invoked[node as usize]);
            let precedes_start =
                |target: u32| !graph.is_hub(target) && graph.returned[target as usize] < invoked;
            let is_goal = |state, target| precedes_start(target) && class.accepts(state, 0);
            let can_reach_goal = |state, target| earliest.get(target, state) < invoked;
            // The closing real-time edge counts towards `max_length`.
            let end = search.run_bfs(node, None, max_length - 1, budget, is_goal, can_reach_goal)?;
            Ok(end.map(|end| {
                let mut steps = search.build_steps(end);
                let source = steps.last().map_or(node, |last| last.target);
                steps.push(CycleStep { source, target: node, kind: REAL_TIME, key: super::graph::NO_KEY });
                steps
            }))
        })
    }

    /// Returns the shortest cycle that `walk` finds from any start, trying each depth limit in turn. `walk`
    /// takes a start and the greatest length, and fails if the budget runs out.
    ///
    /// Suppose that the limits up to 4 find nothing, and at the limit 6 one start gives a cycle of 6 edges.
    /// The remaining starts are then searched only up to 5 edges. No start has a shorter cycle than the best
    /// of that round, so the higher limits are skipped. A cycle has at least 2 edges.
    fn deepen<T: Copy>(
        &mut self,
        starts: &[T],
        depths: &[u32],
        budget: &Budget,
        mut walk: impl FnMut(&mut Self, T, u32, &Budget) -> Result<Option<Vec<CycleStep>>, StopReason>,
    ) -> Option<Cycle> {
        let mut best: Option<Vec<CycleStep>> = None;
        let mut is_shortest = true;
        'deeper: for &depth in depths {
            for &start in starts {
                let max_length = best.as_ref().map_or(depth, |best| depth.min(best.len() as u32 - 1));
                if max_length < 2 {
                    break;
                }
                if best.is_some() && self.edge_visits > MAX_EDGE_VISITS {
                    is_shortest = false;
                    break 'deeper;
                }
                let Ok(cycle) = walk(self, start, max_length, budget) else {
                    is_shortest = false;
                    break 'deeper;
                };
                best = cycle.or(best);
            }
            if best.as_ref().is_some_and(|best| best.len() as u32 <= depth) {
                break;
            }
        }
        // The budget ran out before any cycle was found. The verdict needs one, so search on without limits.
        // The attempt with `simple_only` need not, because the general search follows it.
        if best.is_none() && !is_shortest && !self.simple_only {
            let unlimited = &Budget::new(None, None, &|| false);
            best = starts.iter().find_map(|&start| walk(self, start, u32::MAX, unlimited).ok().flatten());
        }
        let start_count = starts.len() as u32;
        best.map(|steps| Cycle { steps, is_shortest, start_count })
    }

    /// Finds a walk of at most `max_length` edges to a goal, and returns the queue index of its last entry.
    /// The walk begins with `first_edge`, if that is given.
    fn run_bfs(
        &mut self,
        start: u32,
        first_edge: Option<u32>,
        max_length: u32,
        budget: &Budget,
        is_goal: impl Fn(AutomatonState, u32) -> bool,
        can_reach_goal: impl Fn(AutomatonState, u32) -> bool,
    ) -> Result<Option<u32>, StopReason> {
        self.current_epoch += 1;
        self.queue.clear();
        self.queue.push(QueueEntry {
            node: start,
            state: self.class.initial_state(),
            parent: u32::MAX,
            edge: u32::MAX,
        });
        let mut level = 0..1;
        for depth in 0..max_length {
            // A path through hubs counts as one edge, so a hub is expanded at the depth that reaches it.
            let mut hubs: Vec<u32> = Vec::new();
            for entry in level.clone() {
                let forced_edge = first_edge.filter(|_| depth == 0);
                let edges =
                    forced_edge.map_or(self.graph.edges(self.queue[entry].node), |edge| edge..edge + 1);
                let mut expansion = Some((entry as u32, edges));
                while let Some((parent, edges)) = expansion.take() {
                    let state = self.queue[parent as usize].state;
                    self.edge_visits += edges.len() as u64;
                    budget.tick(edges.len() as u64)?;
                    for edge in edges {
                        let (kind, target) = (self.graph.kind(edge), self.graph.target(edge));
                        let Some(next) = self.class.step(state, kind) else { continue };
                        if !self.mark_visited(target, next) || !can_reach_goal(next, target) {
                            continue;
                        }
                        self.queue.push(QueueEntry { node: target, state: next, parent, edge });
                        let index = self.queue.len() as u32 - 1;
                        if self.graph.is_hub(target) {
                            hubs.push(index);
                        } else if is_goal(next, target)
                            && !(self.simple_only && self.repeats_transaction(index))
                        {
                            return Ok(Some(index));
                        }
                    }
                    expansion =
                        hubs.pop().map(|index| (index, self.graph.edges(self.queue[index as usize].node)));
                }
            }
            level = level.end..self.queue.len();
            if level.is_empty() {
                break;
            }
        }
        Ok(None)
    }

    /// Returns whether the walk to a queue entry visits a transaction twice, ignoring its last node.
    fn repeats_transaction(&self, end: u32) -> bool {
        let mut seen: Vec<u32> = Vec::new();
        let mut entry = self.queue[end as usize].parent;
        while entry != u32::MAX {
            let QueueEntry { node, parent, .. } = self.queue[entry as usize];
            if !self.graph.is_hub(node) {
                seen.push(node);
            }
            entry = parent;
        }
        let length = seen.len();
        seen.sort_unstable();
        seen.dedup();
        seen.len() < length
    }

    /// Returns whether the product state was new.
    fn mark_visited(&mut self, node: u32, state: AutomatonState) -> bool {
        let epochs = &mut self.visit_epochs[state as usize];
        if epochs.is_empty() {
            epochs.resize(self.graph.len(), 0);
        }
        let epoch = &mut epochs[node as usize];
        let is_new = *epoch != self.current_epoch;
        *epoch = self.current_epoch;
        is_new
    }

    fn build_steps(&self, end: u32) -> Vec<CycleStep> {
        let mut edges = Vec::new();
        let mut entry = end;
        while self.queue[entry as usize].parent != u32::MAX {
            let QueueEntry { node: target, parent, edge, .. } = self.queue[entry as usize];
            edges.push((self.queue[parent as usize].node, target, edge));
            entry = parent;
        }
        edges.reverse();
        collapse_hubs(self.graph, &edges)
    }
}
