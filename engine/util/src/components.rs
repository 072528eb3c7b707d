//! Strongly connected components (Tarjan, SIAM J. Comput. 1972), without recursion.
//!
//! For the graph `0 -> 1 <-> 2 -> 3`, `Components::find` gives:
//!
//! ```text
//! order          3, 1, 2, 0     the components {3}, {1, 2} and {0}, each after those that it leads to
//! component_of   0, 1, 1, 0     a component of a single node gets no number
//! ```

use std::ops::Range;

use crate::budget::{Budget, StopReason};

/// A directed graph whose edges can be filtered during the traversal.
pub trait FilteredGraph {
    /// The number of nodes; they are numbered `0..len`.
    fn len(&self) -> usize;

    fn edges(&self, node: u32) -> Range<u32>;

    /// The target of an edge, or `None` if the edge is filtered out.
    fn target(&self, node: u32, edge: u32) -> Option<u32>;
}

pub struct Components {
    /// The component of each node, numbered from 1 in reverse topological order; 0 for a single-node
    /// component.
    pub component_of: Vec<u32>,
    /// All nodes, grouped by component, in reverse topological order of the components.
    pub order: Vec<u32>,
}

/// A node on the path of the depth-first search, in place of a recursive call.
struct Frame {
    node: u32,
    next_edge: u32,
    discovered: u32,
}

impl Components {
    /// Fails if the budget is used up.
    pub fn find(graph: &impl FilteredGraph, budget: &Budget) -> Result<Components, StopReason> {
        const UNVISITED: u32 = 0;
        let nodes = graph.len();
        let mut component_of = vec![0u32; nodes];
        // The low-link of each node.
        let mut low = vec![UNVISITED; nodes];
        let mut count = 0;
        let mut order = Vec::with_capacity(nodes);
        let mut clock = 0u32;
        // The visited nodes whose component is not finished.
        let mut stack: Vec<u32> = Vec::new();
        let mut path: Vec<Frame> = Vec::new();
        for root in 0..nodes as u32 {
            if low[root as usize] != UNVISITED {
                continue;
            }
            // The node on which the recursive algorithm would call itself next, if any.
            let mut entering = Some(root);
            loop {
                if let Some(node) = entering.take() {
                    clock += 1;
                    low[node as usize] = clock;
                    stack.push(node);
                    path.push(Frame { node, next_edge: graph.edges(node).start, discovered: clock });
                    budget.tick(1)?;
                }
                let Some(Frame { node, next_edge: edge, discovered }) = path.last_mut() else { break };
                let (node, discovered) = (*node, *discovered);
                let end = graph.edges(node).end;
                while *edge < end {
                    let next = graph.target(node, *edge);
                    *edge += 1;
                    let Some(next) = next else { continue };
                    if low[next as usize] == UNVISITED {
                        entering = Some(next);
                        break;
                    }
                    // No test for membership in `stack` is needed: the nodes of finished components have the
                    // low-link `u32::MAX`. Tarjan takes the discovery time of `next` here. Its low-link
                    // serves as well, because `node` reaches whatever `next` reaches.
                    low[node as usize] = low[node as usize].min(low[next as usize]);
                }
                if entering.is_some() {
                    continue;
                }
                path.pop();
                if low[node as usize] == discovered {
                    let first = finish_component(node, &mut stack, &mut low, &mut component_of, &mut count);
                    order.extend(stack.drain(first..));
                }
                if let Some(&Frame { node: parent, .. }) = path.last() {
                    low[parent as usize] = low[parent as usize].min(low[node as usize]);
                }
            }
        }
        Ok(Components { component_of, order })
    }

    /// Iterates over the nodes of each component in `order[from..]`; `from` must be the start of a component.
    pub fn groups(&self, from: usize) -> impl Iterator<Item = &[u32]> {
        let component_of = |node: u32| self.component_of[node as usize];
        self.order[from..]
            .chunk_by(move |&node, &next| component_of(node) != 0 && component_of(node) == component_of(next))
    }
}

/// Numbers the finished component rooted at `node`, and returns its start on the stack. Its nodes get the
/// largest low-link, so that they no longer lower that of other nodes.
fn finish_component(
    node: u32,
    stack: &mut [u32],
    low: &mut [u32],
    component_of: &mut [u32],
    count: &mut u32,
) -> usize {
    let first = stack.iter().rposition(|&member| member == node).unwrap_or(0);
    let is_singleton = first + 1 == stack.len();
    *count += u32::from(!is_singleton);
    for &member in &stack[first..] {
        low[member as usize] = u32::MAX;
        component_of[member as usize] = if is_singleton { 0 } else { *count };
    }
    first
}
