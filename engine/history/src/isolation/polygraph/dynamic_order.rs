//! Detects cycles while edges are added to a graph, by keeping its nodes in topological order.
//!
//! ```text
//! edges                order
//! a -> b               a, b, c
//! add c -> a           c, a, b
//! add b -> c           refused: it would close a cycle
//! ```
//!
//! An edge that agrees with the order costs nothing. Any other moves only nodes between its two ends (Pearce
//! and Kelly, "A Dynamic Topological Sort Algorithm for Directed Acyclic Graphs", JEA 2007). Removing an edge
//! keeps the order valid.
//!
//! The SAT solver uses this. The *fixed* edges are given at the start. Each *added* edge is labelled with the
//! literal that implies it, so that a cycle can be reported as literals that cannot all be true. Added edges
//! are removed in reverse order when the solver backtracks.

use std::collections::VecDeque;

use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastSet;

/// The label of a fixed edge, which depends on no literal.
pub const NO_LITERAL: u32 = u32::MAX;

#[derive(Clone, Copy, Default)]
struct Visit {
    /// The number of that search.
    epoch: u32,
    parent: u32,
    /// The label of the edge from the parent.
    literal: u32,
}

pub struct DynamicOrder {
    fixed_successors: Digraph,
    fixed_predecessors: Digraph,
    /// Per node: the (other node, literal) of its added edges.
    added_successors: Vec<Vec<(u32, u32)>>,
    added_predecessors: Vec<Vec<(u32, u32)>>,
    /// (from, to), in the order in which they were added.
    added_edges: Vec<(u32, u32)>,
    /// Per node: its index in the topological order.
    position: Vec<u32>,
    visits: Vec<Visit>,
    /// The number of the running search, so that `visits` need not be cleared.
    epoch: u32,
    /// The fixed edges of all cycles and paths returned so far. Those are returned as literals only, so if
    /// the solver proves that a cycle is unavoidable, it takes the other edges of its proof from here.
    pub used_fixed_edges: FastSet<(u32, u32)>,
    /// The edges that searches have followed, since the caller last reset this.
    pub work: u64,
}

impl DynamicOrder {
    /// Takes the fixed edges and a topological order of them.
    pub fn new(node_count: usize, edges: &[(u32, u32)], order: &[u32]) -> DynamicOrder {
        let reversed: Vec<(u32, u32)> = edges.iter().map(|&(from, to)| (to, from)).collect();
        let mut position = vec![0; node_count];
        order.iter().zip(0u32..).for_each(|(&node, index)| position[node as usize] = index);
        DynamicOrder {
            fixed_successors: Digraph::new(node_count, edges),
            fixed_predecessors: Digraph::new(node_count, &reversed),
            added_successors: vec![Vec::new(); node_count],
            added_predecessors: vec![Vec::new(); node_count],
            added_edges: Vec::new(),
            position,
            visits: vec![Visit::default(); node_count],
            epoch: 0,
            used_fixed_edges: FastSet::default(),
            work: 0,
        }
    }

    pub fn position(&self, node: u32) -> u32 {
        self.position[node as usize]
    }

    pub fn added_count(&self) -> usize {
        self.added_edges.len()
    }

    pub fn truncate(&mut self, length: usize) {
        while self.added_edges.len() > length {
            if let Some((from, to)) = self.added_edges.pop() {
                self.added_successors[from as usize].pop();
                self.added_predecessors[to as usize].pop();
            }
        }
    }

    /// Adds an edge labelled with a literal. If it would close a cycle, returns the other literals of that
    /// cycle as an error, choosing the cycle with the fewest literals.
    pub fn add_edge(&mut self, from: u32, to: u32, literal: u32) -> Result<(), Vec<u32>> {
        if self.position(from) >= self.position(to) {
            let descendants = self.search_forward(to, from)?;
            self.reorder(from, to, descendants);
        }
        self.added_successors[from as usize].push((to, literal));
        self.added_predecessors[to as usize].push((from, literal));
        self.added_edges.push((from, to));
        Ok(())
    }

    /// Returns the descendants of `start` up to the position of `end`. If `end` is one of them, returns
    /// the literals of a path to it as an error.
    ///
    /// Every edge leads to a later position, so no path to `end` passes a node after `end`. The search is a
    /// 0-1 BFS, which finds the path with the fewest literals: a fixed edge costs nothing and goes to the
    /// front of the queue, while an added edge goes to the back. An entry is (node, label of the edge to it,
    /// parent).
    fn search_forward(&mut self, start: u32, end: u32) -> Result<Vec<u32>, Vec<u32>> {
        let max_position = self.position(end);
        self.epoch += 1;
        let mut descendants = Vec::new();
        let mut queue = VecDeque::from([(start, NO_LITERAL, start)]);
        while let Some((node, literal, from)) = queue.pop_front() {
            if self.visits[node as usize].epoch == self.epoch {
                continue;
            }
            self.visits[node as usize] = Visit { epoch: self.epoch, parent: from, literal };
            if node == end {
                return Err(self.collect_path_literals(start, end));
            }
            descendants.push(node);
            self.work += self.fixed_successors.successors(node).len() as u64;
            self.work += self.added_successors[node as usize].len() as u64;
            for &next in self.fixed_successors.successors(node) {
                if self.position[next as usize] <= max_position
                    && self.visits[next as usize].epoch != self.epoch
                {
                    queue.push_front((next, NO_LITERAL, node));
                }
            }
            for &(next, literal) in &self.added_successors[node as usize] {
                if self.position[next as usize] <= max_position
                    && self.visits[next as usize].epoch != self.epoch
                {
                    queue.push_back((next, literal, node));
                }
            }
        }
        Ok(descendants)
    }

    /// Returns the literals on the path by which the last search reached `end`, and records its fixed edges.
    fn collect_path_literals(&mut self, start: u32, end: u32) -> Vec<u32> {
        let mut literals = Vec::new();
        let mut node = end;
        while node != start {
            let Visit { parent: from, literal, .. } = self.visits[node as usize];
            if literal == NO_LITERAL {
                self.used_fixed_edges.insert((from, node));
            } else {
                literals.push(literal);
            }
            node = from;
        }
        literals
    }

    /// Makes room for an edge from `from` to `to`. Among the nodes between the two, the ancestors of `from`
    /// move ahead of the `descendants` of `to`. Together they keep the same set of positions.
    ///
    /// ```text
    /// edges                    order
    /// to -> d, a -> from       to, x, d, a, from     the ancestors are a, from; the descendants are to, d
    /// add from -> to           a, x, from, to, d     x is neither, and keeps its position
    /// ```
    ///
    /// No node is in both groups, since the edge closes no cycle. Each group keeps its own order, ancestors
    /// only move to earlier positions, and descendants only to later ones. So all other edges stay valid.
    fn reorder(&mut self, from: u32, to: u32, mut descendants: Vec<u32>) {
        let min_position = self.position(to);
        self.epoch += 1;
        let mut ancestors = Vec::new();
        let mut stack = vec![from];
        self.visits[from as usize].epoch = self.epoch;
        while let Some(node) = stack.pop() {
            ancestors.push(node);
            let added = self.added_predecessors[node as usize].iter().map(|&(before, _)| before);
            // `fixed_predecessors` is the reversed graph, so its successors are the node's predecessors.
            for before in self.fixed_predecessors.successors(node).iter().copied().chain(added) {
                self.work += 1;
                if self.position[before as usize] >= min_position
                    && self.visits[before as usize].epoch != self.epoch
                {
                    self.visits[before as usize].epoch = self.epoch;
                    stack.push(before);
                }
            }
        }
        ancestors.sort_unstable_by_key(|&node| self.position[node as usize]);
        descendants.sort_unstable_by_key(|&node| self.position[node as usize]);
        ancestors.append(&mut descendants);
        let mut positions: Vec<u32> = ancestors.iter().map(|&node| self.position[node as usize]).collect();
        positions.sort_unstable();
        ancestors.iter().zip(positions).for_each(|(&node, position)| self.position[node as usize] = position);
    }

    /// Returns the literals of a path with as few literals as possible, or `None` if there is no path.
    pub fn find_path_literals(&mut self, start: u32, end: u32) -> Option<Vec<u32>> {
        if start == end {
            return Some(Vec::new());
        }
        if self.position(start) > self.position(end) {
            return None;
        }
        self.search_forward(start, end).err()
    }

    pub fn nodes(&self) -> Vec<u32> {
        let mut nodes = vec![0; self.position.len()];
        self.position.iter().zip(0u32..).for_each(|(&position, node)| nodes[position as usize] = node);
        nodes
    }

    pub fn edges(&self) -> Vec<(u32, u32)> {
        let fixed = (0..self.position.len() as u32)
            .flat_map(|node| self.fixed_successors.successors(node).iter().map(move |&next| (node, next)));
        fixed.chain(self.added_edges.iter().copied()).collect()
    }
}
