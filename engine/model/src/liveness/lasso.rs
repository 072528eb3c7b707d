//! Builds a short lasso in a strongly connected component that has a fair run.
//!
//! The cycle starts at one node, and collects obligations. Suppose that the weakly fair action `send` is
//! enabled at the start a. The cycle must then take `send`, or visit a node that disables it:
//!
//! ```text
//! a -> b          a shortest path that meets the obligation, because b disables `send`
//! b -> c -> a     no obligation is left, so a shortest path closes the cycle
//! ```
//!
//! The stem comes from `PendingStates`.

use std::collections::VecDeque;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;

use super::fairness::{Acceptance, Fairness};
use super::pending::PendingStates;
use super::region::{Region, Scc};

/// A counterexample to a liveness property: a stem, and a cycle that repeats forever. An empty cycle means
/// stuttering.
pub struct Lasso {
    /// The states from the trigger to the start of the cycle. The caller adds the path to the trigger.
    pub stem: Vec<u32>,
    /// The steps of the cycle.
    pub cycle: Vec<u32>,
    /// The number of steps from an initial state to the end of the first cycle.
    pub length: usize,
}

/// After this many steps have been visited, the search for a shorter lasso stops.
const MAX_STEP_VISITS: usize = 2_000_000;

/// Returns a short fair lasso whose cycle lies in a component.
///
/// It tries a cycle from each node, nearest first. It stops at a node whose distance alone is as long as the
/// best lasso so far.
pub fn build_lasso(
    &Scc { region, nodes, component_of }: &Scc,
    pending: &PendingStates,
    acceptance: &impl Acceptance,
    budget: &Budget,
) -> Result<Lasso, StopReason> {
    let rank = |node: u32| pending.ranks[region.states[node as usize] as usize];
    let mut starts = nodes.to_vec();
    starts.sort_by_key(|&node| rank(node));
    let mut finder = CycleFinder {
        region,
        component_of,
        seen: vec![Visit::default(); region.len()],
        searches: 0,
        step_visits: 0,
    };
    struct Candidate {
        length: usize,
        start: u32,
        cycle: Vec<u32>,
    }
    let mut best: Option<Candidate> = None;
    for start in starts {
        let distance = pending.distance(rank(start));
        if best.as_ref().is_some_and(|best| best.length <= distance || finder.step_visits > MAX_STEP_VISITS) {
            break;
        }
        let cycle = finder.find_cycle(start, acceptance, budget)?;
        let (start, cycle) = finder.rotate_to_nearest(cycle, start, rank);
        let distance = pending.distance(rank(start));
        if best.as_ref().is_none_or(|best| distance + cycle.len() < best.length) {
            best = Some(Candidate { length: distance + cycle.len(), start, cycle });
        }
    }
    let Candidate { length, start, cycle } = best.expect("a component is not empty");
    Ok(Lasso { stem: pending.path(rank(start)), cycle, length })
}

/// The obligations that a cycle must meet before it may close.
#[derive(Default)]
struct Obligations {
    /// Weakly fair actions that have been enabled at every node since the start, and not taken.
    weak: Vec<u32>,
    /// Strongly fair actions that have been enabled and not taken.
    strong: Vec<u32>,
    /// The actions that the cycle has taken.
    taken: Vec<u32>,
    /// The eventualities of the acceptance condition that the cycle has yet to meet.
    eventualities: u32,
}

impl Obligations {
    fn is_empty(&self) -> bool {
        self.weak.is_empty() && self.strong.is_empty() && self.eventualities == 0
    }

    /// Records a step of the action `tree`, which does not meet the eventualities `postponed`.
    fn take(&mut self, tree: u32, postponed: u32) {
        self.eventualities &= postponed;
        self.weak.retain(|&action| action != tree);
        self.strong.retain(|&action| action != tree);
        self.taken.push(tree);
    }

    /// Records a visit to a node: weakly fair actions that it disables are met, and strongly fair ones that
    /// it enables become due.
    fn visit(&mut self, region: &Region, node: u32) {
        self.weak.retain(|&action| region.fair_actions(node).any(|(tree, _)| tree == action));
        for (tree, _) in
            region.fair_actions(node).filter(|&(tree, _)| region.fairness(tree) == Fairness::Strong)
        {
            if !self.taken.contains(&tree) && !self.strong.contains(&tree) {
                self.strong.push(tree);
            }
        }
    }

    /// Returns whether taking a step of `tree` to `node` meets an obligation.
    fn is_advanced_by(&self, region: &Region, tree: u32, node: u32, postponed: u32) -> bool {
        self.weak.contains(&tree)
            || self.strong.contains(&tree)
            || self.eventualities & !postponed != 0
            || self.weak.iter().any(|&action| region.fair_actions(node).all(|(tree, _)| tree != action))
    }
}

/// Breadth-first searches within the components of a region.
struct CycleFinder<'a> {
    region: &'a Region<'a>,
    component_of: &'a [u32],
    seen: Vec<Visit>,
    searches: u32,
    step_visits: usize,
}

/// The last visit of a node: the number of the search, and how it reached the node.
#[derive(Clone, Copy, Default)]
struct Visit {
    search: u32,
    step: u32,
    predecessor: u32,
}

impl CycleFinder<'_> {
    /// Returns the steps of a fair, accepted cycle through `start`. It repeatedly takes a shortest path that
    /// meets an obligation, and returns to `start` when none is left.
    ///
    /// The way back may enable a strongly fair action, which is a new obligation. The loop still ends,
    /// because an action that the cycle has taken never becomes due again. A path always exists, because the
    /// run that takes all steps of the component is fair and accepted. If there is no obligation at `start`,
    /// the cycle is empty: the run stutters there.
    fn find_cycle(
        &mut self,
        start: u32,
        acceptance: &impl Acceptance,
        budget: &Budget,
    ) -> Result<Vec<u32>, StopReason> {
        let region = self.region;
        let weak = region.fair_actions(start).map(|(tree, _)| tree);
        let weak = weak.filter(|&tree| region.fairness(tree) == Fairness::Weak).collect();
        let eventualities = acceptance.unmet_at(region.states[start as usize]);
        let mut obligations = Obligations { weak, eventualities, ..Obligations::default() };
        obligations.visit(region, start);
        let (mut cycle, mut current) = (Vec::new(), start);
        while !obligations.is_empty() || current != start {
            let is_closing = obligations.is_empty();
            let path = self.find_path(current, budget, |step, node| {
                if is_closing {
                    node == start
                } else {
                    obligations.is_advanced_by(
                        region,
                        region.graph.tree(step),
                        node,
                        acceptance.postponed_by(step),
                    )
                }
            })?;
            for &step in &path {
                current = region.node_of[region.graph.target(step) as usize];
                obligations.take(region.graph.tree(step), acceptance.postponed_by(step));
                obligations.visit(region, current);
            }
            cycle.extend(path);
        }
        Ok(cycle)
    }

    /// Rotates a cycle to start at the node that is nearest to an initial state.
    fn rotate_to_nearest(
        &self,
        mut cycle: Vec<u32>,
        start: u32,
        rank: impl Fn(u32) -> u32,
    ) -> (u32, Vec<u32>) {
        let nodes = cycle.iter().map(|&step| self.region.node_of[self.region.graph.target(step) as usize]);
        let Some((index, nearest)) = nodes.enumerate().min_by_key(|&(_, node)| rank(node)) else {
            return (start, cycle);
        };
        cycle.rotate_left(index + 1);
        (nearest, cycle)
    }

    /// Returns a shortest path within the component whose last step and target satisfy `is_end`.
    fn find_path(
        &mut self,
        from: u32,
        budget: &Budget,
        is_end: impl Fn(u32, u32) -> bool,
    ) -> Result<Vec<u32>, StopReason> {
        self.searches += 1;
        let mut queue = VecDeque::from([from]);
        while let Some(node) = queue.pop_front() {
            budget.tick(1)?;
            for step in self.region.edges(node) {
                let Some(next) = self.region.target(node, step) else { continue };
                // Skip a step that leaves the component. A self-loop never does.
                let component = self.component_of[node as usize]; // 0 for all components of one node
                if next != node && (component == 0 || self.component_of[next as usize] != component) {
                    continue;
                }
                self.step_visits += 1;
                if is_end(step, next) {
                    return Ok(self.backtrack(from, node, step));
                }
                if self.seen[next as usize].search != self.searches {
                    self.seen[next as usize] = Visit { search: self.searches, step, predecessor: node };
                    queue.push_back(next);
                }
            }
        }
        unreachable!("a fair component can meet every obligation")
    }

    /// Returns the steps of the current search from `from` to `node`, followed by the step `last`.
    fn backtrack(&self, from: u32, mut node: u32, last: u32) -> Vec<u32> {
        let mut steps = vec![last];
        while node != from {
            let Visit { step, predecessor, .. } = self.seen[node as usize];
            steps.push(step);
            node = predecessor;
        }
        steps.reverse();
        steps
    }
}
