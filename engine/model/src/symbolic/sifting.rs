//! Improves the variable order of the decision diagrams, by sifting.
//!
//! The order decides the size of a diagram. If `a1 = b1`, `a2 = b2`, and so on, the order a1, b1, a2, b2, ...
//! needs a few nodes for each pair. The order a1, a2, ..., b1, b2, ... needs one for each combination of the
//! a's.
//!
//! Sifting moves each slot in turn through all positions of the order, and then back to the best one. It does
//! so by swaps of two adjacent slots, which touch only their nodes. See Rudell, "Dynamic variable ordering
//! for ordered binary decision diagrams" (ICCAD 1993).
//!
//! The cost of an order is not only its nodes. A footprint spans the positions from the first to the last
//! slot that it uses, and applying it visits all nodes between them. So a node counts once more for each
//! footprint that spans it.

use std::sync::Arc;

use dscheck_util::hashing::FastMap;

use super::abort::AbortFlag;
use super::mdd::{EMPTY, Edge, Mdd, SetId, UNIT};
use super::order::VariableOrder;
use super::space::SymbolicSpace;
use super::spans::Spans;

/// The work limit of one sifting, for each node.
const EFFORT_PER_NODE: usize = 500;
/// The overall work limit of one sifting.
const MAX_EFFORT: usize = 100_000_000;
/// A slot stops trying further positions once the cost exceeds the best cost by this factor.
const MAX_GROWTH: f64 = 1.1;

impl SymbolicSpace {
    /// Improves the variable order if there are at least `min_nodes` live nodes, and twice as many as after
    /// the last sifting. Returns whether it ran.
    ///
    /// `roots` are the sets to keep, and are updated to their new ids. `prepare` must be called again. If
    /// aborted, it keeps the order reached so far.
    pub fn sift(&mut self, roots: &mut [SetId], min_nodes: usize) -> bool {
        let live = self.mdd.reachable(roots).into_iter().filter(|&live| live).count();
        if live < min_nodes.max(2 * self.nodes_after_sifting) {
            return false;
        }
        self.collect_garbage(roots);
        let (abort, shared) = (Arc::clone(&self.abort), Arc::clone(&self.rules));
        let rules = shared.read().expect("rules are not poisoned");
        self.place_new_slots(&rules);
        let spans = Spans::new(self.mdd.order.slots(), rules.dependencies());
        let mut sifter = Sifter::new(&self.mdd, roots, spans, &abort);
        sifter.run((self.mdd.len() * EFFORT_PER_NODE).min(MAX_EFFORT));
        let new_ids = sifter.export(&mut self.mdd);
        for root in roots {
            *root = new_ids[*root as usize];
        }
        self.nodes_after_sifting = self.mdd.len();
        self.discard_compiled_rules();
        true
    }
}

struct CountedNode {
    slot: u32,
    edges: Vec<Edge>,
    /// The reference count: incoming edges and roots.
    references: u32,
}

impl CountedNode {
    fn new(slot: u32, edges: Vec<Edge>) -> CountedNode {
        CountedNode { slot, edges, references: 0 }
    }
}

/// A reference-counted copy of the MDD in which adjacent slots can be swapped.
struct Sifter<'w> {
    nodes: Vec<CountedNode>,
    /// The ids in `nodes` that can be reused.
    free: Vec<SetId>,
    /// The slot at each position.
    order: Vec<u32>,
    /// For each position, its nodes by their edges (the unique table).
    levels: Vec<FastMap<Vec<Edge>, SetId>>,
    spans: Spans,
    /// The objective: the sum of `cost_at` over all positions.
    cost: usize,
    /// The number of nodes and edges visited so far.
    effort: usize,
    abort: &'w AbortFlag,
}

impl Sifter<'_> {
    fn new<'w>(mdd: &Mdd, roots: &[SetId], spans: Spans, abort: &'w AbortFlag) -> Sifter<'w> {
        let order = mdd.order.slots().to_vec();
        let mut levels: Vec<FastMap<Vec<Edge>, SetId>> = vec![FastMap::default(); order.len()];
        let mut nodes: Vec<CountedNode> = (0..mdd.len() as SetId)
            .map(|id| CountedNode::new(mdd.slot(id), mdd.edges(id).to_vec()))
            .collect();
        for id in 2..nodes.len() {
            for index in 0..nodes[id].edges.len() {
                let child = nodes[id].edges[index].child;
                nodes[child as usize].references += 1;
            }
            levels[mdd.position(id as SetId) as usize].insert(nodes[id].edges.clone(), id as SetId);
        }
        for &root in roots {
            nodes[root as usize].references += 1;
        }
        let mut sifter = Sifter { nodes, free: Vec::new(), order, levels, spans, cost: 0, effort: 0, abort };
        sifter.cost = (0..sifter.order.len()).map(|position| sifter.cost_at(position)).sum();
        sifter
    }

    fn cost_at(&self, position: usize) -> usize {
        self.levels[position].len() * (1 + self.spans.span_counts[position])
    }

    /// Sifts all slots, those with the most nodes first. Repeats that while a pass saves more than 5 % of the
    /// cost.
    fn run(&mut self, max_effort: usize) {
        loop {
            let old_cost = self.cost;
            let mut slots = self.order.clone();
            let sizes: FastMap<u32, usize> =
                self.order.iter().zip(&self.levels).map(|(&slot, level)| (slot, level.len())).collect();
            slots.sort_by_key(|slot| std::cmp::Reverse(sizes[slot]));
            for slot in slots {
                if self.effort > max_effort || self.abort.is_aborted() {
                    return;
                }
                self.sift_slot(slot);
            }
            if self.cost * 20 >= old_cost * 19 {
                return;
            }
        }
    }

    /// Moves a slot to one end of the order, then to the other, and back to the best position. If aborted,
    /// the slot stays where it is.
    ///
    /// It goes back as soon as the cost exceeds `MAX_GROWTH`, even if that is on the way to the first end.
    /// Trying the second end in that case too gave no smaller diagrams in `benchmarks.symbolic`.
    fn sift_slot(&mut self, slot: u32) {
        let start = self.order.iter().position(|&other| other == slot).expect("every slot has a position");
        let (mut best, mut best_cost, last) = (start, self.cost, self.order.len() - 1);
        let mut position = start;
        // The nearer end comes first.
        let ends = if start * 2 > last { [last, 0] } else { [0, last] };
        for end in ends {
            while position != end
                && self.cost as f64 <= best_cost as f64 * MAX_GROWTH
                && !self.abort.is_aborted()
            {
                position = self.move_towards(position, end);
                if self.cost < best_cost {
                    (best, best_cost) = (position, self.cost);
                }
            }
        }
        while position != best && !self.abort.is_aborted() {
            position = self.move_towards(position, best);
        }
    }

    /// Moves the slot at `position` one step towards `towards`, and returns its new position.
    fn move_towards(&mut self, position: usize, towards: usize) -> usize {
        let next = if towards > position { position + 1 } else { position - 1 };
        self.swap(position.min(next));
        next
    }

    /// Swaps the slots at `position` and `position + 1`.
    fn swap(&mut self, position: usize) {
        self.cost -= self.cost_at(position) + self.cost_at(position + 1);
        self.spans.swap(position, self.order[position], self.order[position + 1]);
        let upper = std::mem::take(&mut self.levels[position]);
        self.levels.swap(position, position + 1);
        self.order.swap(position, position + 1);
        self.effort += upper.len() + 1;
        // `upper` has the nodes of the slot that was above. `lower` is the slot that was below, and that has
        // just moved up to `position`.
        let lower = self.order[position];
        let tests_lower = |sifter: &Self, edge: &Edge| sifter.nodes[edge.child as usize].slot == lower;
        let (dependent, independent): (Vec<_>, Vec<_>) =
            upper.into_iter().partition(|(edges, _)| edges.iter().any(|edge| tests_lower(self, edge)));
        // A node without a child on `lower` skips that slot in either order, so it just moves down.
        self.levels[position + 1].extend(independent);
        for (edges, id) in dependent {
            self.rewrite_node(position, &edges, id);
        }
        self.cost += self.cost_at(position) + self.cost_at(position + 1);
    }

    /// Rewrites a node of the slot x after a swap, so that it tests y, the slot now at `position`, first.
    ///
    /// ```text
    /// before                paths (y, x, child)    after
    /// x=1 -> y=0 -> A       (0, 1, A)              y=0 -> x=1 -> A
    ///        y=5 -> B       (5, 1, B)                     x=2 -> C
    /// x=2 -> C              (0, 2, C)              y=5 -> x=1 -> B
    /// ```
    ///
    /// The edge for x=2 skips y, so y is 0 on that path. The paths are grouped by y, and each group becomes a
    /// node of x. The rewritten node keeps its id and stands for the same set, so its parents need no change.
    fn rewrite_node(&mut self, position: usize, edges: &[Edge], id: SetId) {
        let lower = self.order[position];
        // Each path through the two slots: the value of the slot that now comes first, and the edge below it.
        let mut paths: Vec<(u32, Edge)> = Vec::new();
        for &Edge { value, child } in edges {
            if self.nodes[child as usize].slot == lower {
                paths.extend(
                    self.nodes[child as usize]
                        .edges
                        .iter()
                        .map(|below| (below.value, Edge { value, child: below.child })),
                );
            } else {
                paths.push((0, Edge { value, child }));
            }
        }
        paths.sort_unstable();
        self.effort += paths.len();
        let new_edges: Vec<Edge> = paths
            .chunk_by(|(left, _), (right, _)| left == right)
            .map(|group| {
                let (value, _) = group[0];
                let child = self.find_or_insert(position + 1, group.iter().map(|&(_, edge)| edge).collect());
                Edge { value, child }
            })
            .collect();
        for &Edge { child, .. } in &new_edges {
            self.nodes[child as usize].references += 1;
        }
        for &Edge { child, .. } in edges {
            self.release(position, child);
        }
        self.nodes[id as usize].edges.clone_from(&new_edges);
        self.nodes[id as usize].slot = lower;
        self.levels[position].insert(new_edges, id);
    }

    /// Returns the node with these edges at a position, or the child itself if the only edge is for 0.
    fn find_or_insert(&mut self, position: usize, edges: Vec<Edge>) -> SetId {
        if let [Edge { value: 0, child }] = edges[..] {
            return child;
        }
        if let Some(&existing) = self.levels[position].get(&edges) {
            return existing;
        }
        for &Edge { child, .. } in &edges {
            self.nodes[child as usize].references += 1;
        }
        let node = CountedNode::new(self.order[position], edges.clone());
        let id = match self.free.pop() {
            Some(id) => {
                self.nodes[id as usize] = node;
                id
            }
            None => {
                self.nodes.push(node);
                self.nodes.len() as SetId - 1
            }
        };
        self.levels[position].insert(edges, id);
        id
    }

    /// Drops the reference from a rewritten node to a former child, and frees the child if that was the last.
    ///
    /// Only a node of the slot that has moved up to `position` can lose its last reference. Any deeper node,
    /// such as A, B or C in the example of `rewrite_node`, has already got a reference from the new edges.
    fn release(&mut self, position: usize, id: SetId) {
        let node = &mut self.nodes[id as usize];
        node.references -= 1;
        if node.references > 0 || id == EMPTY || id == UNIT {
            return;
        }
        let edges = std::mem::take(&mut node.edges);
        self.levels[position].remove(&edges);
        for Edge { child, .. } in edges {
            // For the same reason, this count never reaches 0.
            self.nodes[child as usize].references -= 1;
        }
        self.free.push(id);
    }

    /// Replaces `mdd` by the reordered sets. Returns the new id of each node.
    fn export(&self, mdd: &mut Mdd) -> Vec<SetId> {
        *mdd = Mdd::new(VariableOrder::new(self.order.clone()));
        let mut new_ids = vec![EMPTY; self.nodes.len()];
        new_ids[UNIT as usize] = UNIT;
        for (&slot, level) in self.order.iter().zip(&self.levels).rev() {
            let mut ids: Vec<SetId> = level.values().copied().collect();
            ids.sort_unstable(); // ids must not depend on hash table order
            for id in ids {
                let base = mdd.stack.len();
                let edges = self.nodes[id as usize].edges.iter();
                mdd.stack.extend(
                    edges.map(|&Edge { value, child }| Edge { value, child: new_ids[child as usize] }),
                );
                new_ids[id as usize] = mdd.make_node(slot, base);
            }
        }
        new_ids
    }
}
