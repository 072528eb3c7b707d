//! Directed graphs whose nodes are numbered from 0: topological orders, short cycles and shortest paths.
//!
//! With the edges 0 -> 1 -> 2 -> 3 -> 0 and 2 -> 1, `topological_order` returns `None`, and
//! `find_short_cycle` returns `[1, 2]`. The history checkers report such cycles, and a short one is easier to
//! read.

use std::cmp::Reverse;
use std::collections::{BinaryHeap, VecDeque};

use super::budget::{Budget, StopReason};
use super::csr::Csr;

pub struct Digraph {
    successors: Csr<u32>,
}

/// The last visit of a node by a search for a cycle. It names its search, so the array of visits need not be
/// cleared between searches.
#[derive(Clone, Copy)]
struct Visit {
    /// The node at which that search began.
    start: u32,
    parent: u32,
}

const UNVISITED: Visit = Visit { start: u32::MAX, parent: 0 };

/// After visiting this many edges, the search for short cycles tries no further start node.
const MAX_EDGE_VISITS: usize = 20_000_000;

impl Digraph {
    /// Edges may repeat.
    pub fn new(nodes: usize, edges: &[(u32, u32)]) -> Digraph {
        Digraph { successors: Csr::from_pairs(nodes, edges.iter().copied()) }
    }

    pub fn len(&self) -> usize {
        self.successors.row_count()
    }

    #[inline]
    pub fn successors(&self, node: u32) -> &[u32] {
        self.successors.row(node)
    }

    /// Returns `None` if there is a cycle.
    pub fn topological_order(&self) -> Option<Vec<u32>> {
        let (order, _) = self.kahn_sort();
        (order.len() == self.len()).then_some(order)
    }

    /// Like `topological_order`, but among the ready nodes the one with the smallest key comes first.
    pub fn topological_order_by(&self, keys: &[i64]) -> Option<Vec<u32>> {
        let mut in_degrees = self.predecessor_counts();
        let entry = |node: u32| Reverse((keys[node as usize], node));
        let mut ready: BinaryHeap<_> =
            (0..self.len() as u32).filter(|&node| in_degrees[node as usize] == 0).map(entry).collect();
        let mut order = Vec::with_capacity(self.len());
        while let Some(Reverse((_, node))) = ready.pop() {
            order.push(node);
            for &target in self.successors(node) {
                in_degrees[target as usize] -= 1;
                if in_degrees[target as usize] == 0 {
                    ready.push(entry(target));
                }
            }
        }
        (order.len() == self.len()).then_some(order)
    }

    fn predecessor_counts(&self) -> Vec<u32> {
        let mut counts = vec![0u32; self.len()];
        self.successors.items().iter().for_each(|&target| counts[target as usize] += 1);
        counts
    }

    /// Runs Kahn's algorithm. Returns the sorted nodes and the remaining in-degrees, which are positive
    /// exactly for the nodes on a cycle or reachable from one. The searches for cycles visit only those
    /// nodes.
    fn kahn_sort(&self) -> (Vec<u32>, Vec<u32>) {
        let mut in_degrees = self.predecessor_counts();
        let mut order: Vec<u32> =
            (0..self.len() as u32).filter(|&node| in_degrees[node as usize] == 0).collect();
        let mut head = 0;
        while head < order.len() {
            for &target in self.successors(order[head]) {
                in_degrees[target as usize] -= 1;
                if in_degrees[target as usize] == 0 {
                    order.push(target);
                }
            }
            head += 1;
        }
        (order, in_degrees)
    }

    /// Returns the nodes of a short cycle in order, or `None` if the graph is acyclic. Tries one start node
    /// after another, within `MAX_EDGE_VISITS`.
    pub fn find_short_cycle(&self) -> Option<Vec<u32>> {
        let (order, in_degrees) = self.kahn_sort();
        if order.len() == self.len() {
            return None;
        }
        let mut best = self.find_any_cycle(&in_degrees);
        // Only cycles with fewer than `bound` nodes are searched for. At first that includes the length of
        // the arbitrary `best`, so that the result is the shortest cycle with the smallest start node.
        let mut bound = best.len() + 1;
        let mut edge_visits = 0;
        let mut seen = vec![UNVISITED; self.len()];
        for start in (0..self.len() as u32).filter(|&node| in_degrees[node as usize] > 0) {
            // A cycle of two nodes is short enough: only a self-loop would be shorter.
            if edge_visits > MAX_EDGE_VISITS || bound <= 2 {
                break;
            }
            if let Some(cycle) =
                self.find_cycle_through(start, bound, &in_degrees, &mut seen, &mut edge_visits)
            {
                bound = cycle.len();
                best = cycle;
            }
        }
        Some(best)
    }

    /// Returns short, node-disjoint cycles: at least one unless the graph is acyclic.
    pub fn find_disjoint_cycles(&self, budget: &Budget) -> Result<Vec<Vec<u32>>, StopReason> {
        let (order, mut in_degrees) = self.kahn_sort();
        if order.len() == self.len() {
            return Ok(Vec::new());
        }
        let fallback = self.find_any_cycle(&in_degrees);
        let (mut cycles, mut edge_visits) = (Vec::new(), 0);
        let mut seen = vec![UNVISITED; self.len()];
        for start in 0..self.len() as u32 {
            if in_degrees[start as usize] == 0 || edge_visits > MAX_EDGE_VISITS {
                continue;
            }
            if let Some(cycle) =
                self.find_cycle_through(start, usize::MAX, &in_degrees, &mut seen, &mut edge_visits)
            {
                // An in-degree of 0 hides these nodes from the later searches.
                cycle.iter().for_each(|&node| in_degrees[node as usize] = 0);
                cycles.push(cycle);
            }
        }
        budget.tick(edge_visits as u64)?;
        // The edge visits may have run out before a start node on a cycle was tried.
        Ok(if cycles.is_empty() { vec![fallback] } else { cycles })
    }

    /// Finds a cycle by walking backwards: every node that `kahn_sort` left has a predecessor that it also
    /// left.
    fn find_any_cycle(&self, in_degrees: &[u32]) -> Vec<u32> {
        let mut predecessor = vec![u32::MAX; self.len()];
        for node in (0..self.len() as u32).filter(|&node| in_degrees[node as usize] > 0) {
            self.successors(node).iter().for_each(|&target| predecessor[target as usize] = node);
        }
        let mut current = in_degrees.iter().position(|&count| count > 0).unwrap_or(0) as u32;
        let mut seen = vec![false; self.len()];
        while !std::mem::replace(&mut seen[current as usize], true) {
            current = predecessor[current as usize];
        }
        let mut cycle = vec![current];
        let mut node = predecessor[current as usize];
        while node != current {
            cycle.push(node);
            node = predecessor[node as usize];
        }
        cycle.reverse();
        cycle
    }

    /// Returns a shortest cycle through `start`, if one has fewer than `bound` nodes. It searches
    /// breadth-first, among the nodes with a positive entry in `in_degrees`.
    fn find_cycle_through(
        &self,
        start: u32,
        bound: usize,
        in_degrees: &[u32],
        seen: &mut [Visit],
        edge_visits: &mut usize,
    ) -> Option<Vec<u32>> {
        let mut queue = vec![start];
        let (mut head, mut level_end, mut length) = (0, 1, 1);
        seen[start as usize] = Visit { start, parent: start };
        while head < queue.len() && length < bound {
            let node = queue[head];
            for &next in self.successors(node).iter().filter(|&&next| in_degrees[next as usize] > 0) {
                *edge_visits += 1;
                if next == start {
                    return Some(backtrack(start, node, |node| seen[node as usize].parent));
                }
                if seen[next as usize].start != start {
                    seen[next as usize] = Visit { start, parent: node };
                    queue.push(next);
                }
            }
            head += 1;
            if head == level_end {
                level_end = queue.len();
                length += 1;
            }
        }
        None
    }

    /// Returns the nodes of a path from `from` to `to`, including both, with the fewest edges that are not
    /// `is_free` (0-1 BFS). Returns `None` if there is no path or if `from == to`.
    pub fn find_shortest_path(
        &self,
        from: u32,
        to: u32,
        is_free: impl Fn(u32, u32) -> bool,
    ) -> Option<Vec<u32>> {
        const UNSEEN: u32 = u32::MAX;
        let mut predecessor = vec![UNSEEN; self.len()];
        let mut queue = VecDeque::from([(from, from)]);
        while let Some((node, parent)) = queue.pop_front() {
            if predecessor[node as usize] != UNSEEN {
                continue;
            }
            predecessor[node as usize] = parent;
            if node == to {
                break;
            }
            for &target in
                self.successors(node).iter().filter(|&&target| predecessor[target as usize] == UNSEEN)
            {
                if is_free(node, target) {
                    queue.push_front((target, node));
                } else {
                    queue.push_back((target, node));
                }
            }
        }
        let is_found = from != to && predecessor[to as usize] != UNSEEN;
        is_found.then(|| backtrack(from, to, |node| predecessor[node as usize]))
    }
}

fn backtrack(start: u32, end: u32, predecessor: impl Fn(u32) -> u32) -> Vec<u32> {
    let mut path = vec![end];
    let mut node = end;
    while node != start {
        node = predecessor(node);
        path.push(node);
    }
    path.reverse();
    path
}

#[cfg(test)]
mod tests {
    use super::Digraph;

    #[test]
    fn finds_a_topological_order_or_a_short_cycle() {
        let edges = [(0, 1), (1, 2), (2, 3), (3, 0), (2, 1), (4, 0)];
        assert_eq!(Digraph::new(5, &edges).topological_order(), None);
        assert_eq!(Digraph::new(5, &edges).find_short_cycle(), Some(vec![1, 2]));
        assert_eq!(Digraph::new(3, &[(2, 0), (0, 1)]).topological_order(), Some(vec![2, 0, 1]));
        assert_eq!(Digraph::new(3, &[(2, 0), (0, 1)]).find_short_cycle(), None);
        assert_eq!(Digraph::new(1, &[(0, 0)]).find_short_cycle(), Some(vec![0]));
    }

    #[test]
    fn free_edges_do_not_count_towards_path_length() {
        let graph = Digraph::new(5, &[(0, 1), (1, 4), (0, 2), (2, 3), (3, 4)]);
        assert_eq!(graph.find_shortest_path(0, 4, |_, _| false), Some(vec![0, 1, 4]));
        assert_eq!(graph.find_shortest_path(0, 4, |a, b| (a, b) != (0, 2)), Some(vec![0, 1, 4]));
        assert_eq!(graph.find_shortest_path(0, 4, |a, _| a >= 2), Some(vec![0, 2, 3, 4]));
        assert_eq!(graph.find_shortest_path(4, 0, |_, _| false), None);
    }
}
