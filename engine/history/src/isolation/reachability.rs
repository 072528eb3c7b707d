//! Answers many queries of the form "is there a path from a to b?" on the dependency graph at once.
//!
//! The ends of the paths are the *goals*. Each node gets a bit set of the goals that it reaches, which is the
//! union of its successors' sets. For the path a -> b -> c and the goals b and c:
//!
//! ```text
//! node   goals that it reaches
//! c      c
//! b      b, c
//! a      b, c
//! ```
//!
//! The nodes of a strongly connected component share one set. So one pass over the components, in reverse
//! topological order, answers the queries for up to 512 goals.

use std::collections::VecDeque;

use dscheck_util::bit_set::FixedBitSet;
use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::{Components, FilteredGraph};

use super::graph::{CycleStep, DependencyGraph, MaskedGraph, collapse_hubs};

/// Words per node, for batches of 512 goals.
pub const BATCH_WORDS: usize = 8;
/// Bit i stands for goal i of a batch.
pub type GoalSet = FixedBitSet<BATCH_WORDS>;

pub struct Reachability<'a> {
    graph: &'a DependencyGraph,
    mask: u8,
}

impl<'a> Reachability<'a> {
    pub fn new(graph: &'a DependencyGraph, mask: u8) -> Reachability<'a> {
        Reachability { graph, mask }
    }

    /// Returns those (source, edge) pairs whose edge closes a cycle, because its target reaches its source.
    /// The edge's own kind need not be in the mask. `edges` must be sorted by source.
    pub fn filter_cycle_edges(
        &self,
        edges: &[(u32, u32)],
        budget: &Budget,
    ) -> Result<Vec<(u32, u32)>, StopReason> {
        let pairs: Vec<(u32, u32)> =
            edges.iter().map(|&(source, edge)| (self.graph.target(edge), source)).collect();
        let reached = self.query_pairs(&pairs, budget)?;
        Ok(edges
            .iter()
            .zip(reached)
            .filter(|&(_, is_reachable)| is_reachable)
            .map(|(&edge, _)| edge)
            .collect())
    }

    /// Returns, for each (from, to), whether `from` reaches `to` by zero or more edges. `pairs` must be
    /// sorted by `to`.
    pub fn query_pairs(&self, pairs: &[(u32, u32)], budget: &Budget) -> Result<Vec<bool>, StopReason> {
        let mut answers = vec![false; pairs.len()];
        if pairs.is_empty() {
            return Ok(answers);
        }
        let view = MaskedGraph { graph: self.graph, mask: self.mask, gate: None };
        let components = Components::find(&view, budget)?;
        let mut start = 0;
        while start < pairs.len() {
            let mut goals: Vec<u32> = Vec::new();
            let mut end = start;
            while end < pairs.len() {
                let (_, to) = pairs[end];
                if goals.last() != Some(&to) {
                    if goals.len() == BATCH_WORDS * 64 {
                        break;
                    }
                    goals.push(to);
                }
                end += 1;
            }
            let goal_sets = self.compute_goal_sets(&view, &components, &goals, budget)?;
            let mut bit = 0;
            for index in start..end {
                let (from, to) = pairs[index];
                while goals[bit] != to {
                    bit += 1;
                }
                answers[index] = goal_sets[from as usize].contains(bit as u32);
            }
            start = end;
        }
        Ok(answers)
    }

    /// Returns, per node, the set of goals that it reaches. There may be at most 512 goals, and each reaches
    /// itself.
    pub fn reachable_goals(&self, goals: &[u32], budget: &Budget) -> Result<Vec<GoalSet>, StopReason> {
        let view = MaskedGraph { graph: self.graph, mask: self.mask, gate: None };
        let components = Components::find(&view, budget)?;
        self.compute_goal_sets(&view, &components, goals, budget)
    }

    fn compute_goal_sets(
        &self,
        view: &MaskedGraph,
        components: &Components,
        goals: &[u32],
        budget: &Budget,
    ) -> Result<Vec<GoalSet>, StopReason> {
        let mut goal_sets = vec![GoalSet::EMPTY; self.graph.len()];
        for (bit, &goal) in goals.iter().enumerate() {
            goal_sets[goal as usize].insert(bit as u32);
        }
        self.propagate(view, components, &mut goal_sets, budget)?;
        Ok(goal_sets)
    }

    /// Returns a shortest path between two nodes; empty if there is none. It takes no budget, because it only
    /// explains a violation that has been found already.
    pub fn find_path(&self, from: u32, to: u32) -> Vec<CycleStep> {
        let view = MaskedGraph { graph: self.graph, mask: self.mask, gate: None };
        // Per node: the node and the edge by which the search reached it.
        let mut parents = vec![u32::MAX; self.graph.len()];
        let mut parent_edges = vec![u32::MAX; self.graph.len()];
        let mut queue = VecDeque::from([from]);
        parents[from as usize] = from;
        while let Some(node) = queue.pop_front().filter(|&node| node != to) {
            for edge in self.graph.edges(node) {
                let Some(next) = view.target(node, edge) else { continue };
                if parents[next as usize] == u32::MAX {
                    parents[next as usize] = node;
                    parent_edges[next as usize] = edge;
                    // A hub does not count towards the length, so it is expanded before the other nodes.
                    if self.graph.is_hub(next) { queue.push_front(next) } else { queue.push_back(next) }
                }
            }
        }
        let mut edges = Vec::new();
        let mut current = to;
        while current != from && parents[current as usize] != u32::MAX {
            let before = parents[current as usize];
            edges.push((before, current, parent_edges[current as usize]));
            current = before;
        }
        edges.reverse();
        collapse_hubs(self.graph, &edges)
    }

    fn propagate(
        &self,
        view: &MaskedGraph,
        components: &Components,
        goal_sets: &mut [GoalSet],
        budget: &Budget,
    ) -> Result<(), StopReason> {
        // `groups(0)` yields all components in reverse topological order, so the sets of each one's
        // successors are complete.
        for members in components.groups(0) {
            let mut union = GoalSet::EMPTY;
            for &member in members {
                union.union_with(&goal_sets[member as usize]);
                for edge in self.graph.edges(member) {
                    if let Some(next) = view.target(member, edge) {
                        union.union_with(&goal_sets[next as usize]);
                    }
                }
                budget.tick(self.graph.edges(member).len() as u64 + 1)?;
            }
            for &member in members {
                goal_sets[member as usize] = union;
            }
        }
        Ok(())
    }
}
