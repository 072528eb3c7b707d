//! A part of the state graph, its strongly connected components, and the fair actions that they neglect.
//!
//! In the region {a, b}, the two states form one component. It enables `finish` but never takes it:
//!
//! ```text
//! a <--> b --finish--> c
//! ```
//!
//! An action is enabled in a state if it has a step from there.

use std::ops::Range;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;

use super::fairness::Fairness;
use super::graph::StateGraph;
use super::pending::NONE;

/// A subgraph in which a run may stay forever. Its nodes are indices into `states`.
pub struct Region<'a> {
    pub graph: &'a StateGraph,
    pub fairness: &'a [Fairness],
    pub states: &'a [u32],
    /// For each state of the graph, its node in the region, or `NONE`.
    pub node_of: &'a [u32],
}

impl FilteredGraph for Region<'_> {
    fn len(&self) -> usize {
        self.states.len()
    }

    fn edges(&self, node: u32) -> Range<u32> {
        self.graph.edges(self.states[node as usize])
    }

    fn target(&self, _: u32, step: u32) -> Option<u32> {
        let node = self.node_of[self.graph.target(step) as usize];
        (node != NONE).then_some(node)
    }
}

impl Region<'_> {
    pub fn fairness(&self, tree: u32) -> Fairness {
        self.fairness[tree as usize]
    }

    /// Iterates over the fair actions that are enabled at a node, as a tree and its range of steps. The
    /// graph stores the steps of one state and tree next to each other.
    pub fn fair_actions(&self, node: u32) -> impl Iterator<Item = (u32, Range<u32>)> {
        let Range { start: mut from, end } = self.edges(node);
        std::iter::from_fn(move || {
            while from < end {
                let (tree, start) = (self.graph.tree(from), from);
                while from < end && self.graph.tree(from) == tree {
                    from += 1;
                }
                if self.fairness(tree) != Fairness::None {
                    return Some((tree, start..from));
                }
            }
            None
        })
    }
}

pub struct Scc<'a> {
    pub region: &'a Region<'a>,
    pub nodes: &'a [u32],
    /// The number of the component of each node of the region. All components that consist of a single node
    /// share the number 0, so two nodes with that number are not in the same component.
    pub component_of: &'a [u32],
}

impl Scc<'_> {
    /// Iterates over the steps that stay in the component.
    pub fn internal_steps(&self) -> impl Iterator<Item = u32> {
        let steps = self.nodes.iter().flat_map(|&node| self.region.edges(node));
        steps.filter(|&step| self.has_internal_step(step..step + 1))
    }

    /// Returns whether any of the steps stays in the component.
    fn has_internal_step(&self, mut steps: Range<u32>) -> bool {
        let component = self.component_of[self.nodes[0] as usize];
        // `target` ignores its first argument. The test for `nodes[0]` covers the self-loop of a single node.
        steps.any(|step| {
            self.region.target(0, step).is_some_and(|to| {
                to == self.nodes[0] || component != 0 && self.component_of[to as usize] == component
            })
        })
    }

    /// Returns whether some fair action is enabled throughout the component but never taken within it.
    ///
    /// Such an action is also enabled throughout every part of the component, so no run in it is fair. A
    /// single node without such an action has a fair run even if it has no self-loop: the run stutters.
    pub fn starves_fair_action(&self, budget: &Budget) -> Result<bool, StopReason> {
        if self.nodes.len() == 1 {
            budget.tick(1)?;
            return Ok(self
                .region
                .fair_actions(self.nodes[0])
                .any(|(_, steps)| !self.has_internal_step(steps)));
        }
        let mut starved: Vec<u32> = self.region.fair_actions(self.nodes[0]).map(|(tree, _)| tree).collect();
        for &node in self.nodes {
            budget.tick(1)?;
            if starved.is_empty() {
                return Ok(false);
            }
            let mut remaining = Vec::with_capacity(starved.len());
            for (tree, steps) in self.region.fair_actions(node) {
                if starved.contains(&tree) && !self.has_internal_step(steps) {
                    remaining.push(tree);
                }
            }
            starved = remaining;
        }
        Ok(!starved.is_empty())
    }

    /// Flags the nodes that enable a strongly fair action that is never taken within the component.
    pub fn nodes_to_avoid(&self, budget: &Budget) -> Result<Vec<bool>, StopReason> {
        let is_strong = |&(tree, _): &(u32, Range<u32>)| self.region.fairness(tree) == Fairness::Strong;
        let mut is_taken = vec![false; self.region.fairness.len()];
        for &node in self.nodes {
            budget.tick(1)?;
            for (tree, steps) in self.region.fair_actions(node).filter(is_strong) {
                is_taken[tree as usize] |= self.has_internal_step(steps);
            }
        }
        let must_avoid = |&node: &u32| {
            self.region.fair_actions(node).filter(is_strong).any(|(tree, _)| !is_taken[tree as usize])
        };
        Ok(self.nodes.iter().map(must_avoid).collect())
    }
}
