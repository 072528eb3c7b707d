//! Union, difference and intersection of sets of states, and the values that each slot takes in a set.
//!
//! The three operations pair the edges of two nodes by value, and recurse:
//!
//! ```text
//! a        x: 0 -> A0, 1 -> A1
//! b        x:          1 -> B1,            2 -> B2
//! union    x: 0 -> A0, 1 -> union(A1, B1), 2 -> B2
//! ```
//!
//! If b tests a later slot than x, it counts as `x: 0 -> b`.

use super::cache::Op;
use super::mdd::{EMPTY, Edge, SetId, UNIT};
use super::order::END;
use super::refinement::ABSTRACT_BASE;
use super::space::SymbolicSpace;

impl SymbolicSpace {
    /// Returns the union. If aborted, the result may lack states of one operand.
    pub fn union(&mut self, a: SetId, b: SetId) -> SetId {
        if a == b || b == EMPTY || self.is_aborted() {
            return a;
        }
        if a == EMPTY {
            return b;
        }
        let (a, b) = (a.min(b), a.max(b));
        if let Some(cached) = self.cache.get(Op::Union, a, b) {
            return cached;
        }
        let (slot, base) = self.merge(a, b, |space, left, right| match (left, right) {
            (Some(left), Some(right)) => space.union(left, right),
            (left, right) => left.or(right).unwrap_or(EMPTY),
        });
        let result = self.mdd.make_node(slot, base);
        self.cache_result(Op::Union, a, b, result)
    }

    /// Returns the states of `a` that are not in `b`.
    pub fn difference(&mut self, a: SetId, b: SetId) -> SetId {
        if a == b || a == EMPTY {
            return EMPTY;
        }
        if b == EMPTY || self.is_aborted() {
            return a;
        }
        if let Some(cached) = self.cache.get(Op::Difference, a, b) {
            return cached;
        }
        let (slot, base) = self.merge(a, b, |space, left, right| match (left, right) {
            (Some(left), Some(right)) => space.difference(left, right),
            (left, _) => left.unwrap_or(EMPTY),
        });
        let result = self.mdd.make_node(slot, base);
        self.cache_result(Op::Difference, a, b, result)
    }

    pub fn intersection(&mut self, a: SetId, b: SetId) -> SetId {
        if a == b {
            return a;
        }
        if a == EMPTY || b == EMPTY || self.is_aborted() {
            return EMPTY;
        }
        let (a, b) = (a.min(b), a.max(b));
        if let Some(cached) = self.cache.get(Op::Intersection, a, b) {
            return cached;
        }
        let (slot, base) = self.merge(a, b, |space, left, right| match (left, right) {
            (Some(left), Some(right)) => space.intersection(left, right),
            _ => EMPTY,
        });
        let result = self.mdd.make_node(slot, base);
        self.cache_result(Op::Intersection, a, b, result)
    }

    /// Combines the children of two distinct nodes, value by value. `combine` gets `None` for a node that
    /// lacks the value. Returns the arguments for `Mdd::make_node`: the slot, and the start of the resulting
    /// edges on the stack.
    fn merge(
        &mut self,
        a: SetId,
        b: SetId,
        mut combine: impl FnMut(&mut SymbolicSpace, Option<SetId>, Option<SetId>) -> SetId,
    ) -> (u32, usize) {
        let (mut cursor_a, mut cursor_b) = (EdgeCursor::new(self, a), EdgeCursor::new(self, b));
        let position = cursor_a.position.min(cursor_b.position);
        cursor_a.align_to(position);
        cursor_b.align_to(position);
        let base = self.mdd.stack.len();
        loop {
            let (left, right) = (cursor_a.edge(self), cursor_b.edge(self));
            let value = match (left, right) {
                (Some(left), Some(right)) => left.value.min(right.value),
                (Some(left), None) => left.value,
                (None, Some(right)) => right.value,
                (None, None) => break,
            };
            let left = left.filter(|edge| edge.value == value);
            let right = right.filter(|edge| edge.value == value);
            cursor_a.index += usize::from(left.is_some());
            cursor_b.index += usize::from(right.is_some());
            let child = combine(self, left.map(|edge| edge.child), right.map(|edge| edge.child));
            if child != EMPTY {
                self.mdd.stack.push(Edge { value, child });
            }
        }
        (self.mdd.order.slot(position), base)
    }

    /// Caches and returns a result. Nothing is cached after an abort.
    pub(crate) fn cache_result(&mut self, op: Op, a: u32, b: u32, result: SetId) -> SetId {
        if !self.is_aborted() {
            self.cache.put(op, a, b, result);
        }
        result
    }
}

/// An iterator over the edges of a node at some position. A node that skips the position has one edge, for 0.
struct EdgeCursor {
    node: SetId,
    /// The position of the node's own slot in the variable order.
    position: u32,
    /// Whether the edges are wanted for an earlier position.
    skips: bool,
    index: usize,
}

impl EdgeCursor {
    fn new(space: &SymbolicSpace, node: SetId) -> EdgeCursor {
        let position = if node == UNIT { END } else { space.mdd.position(node) };
        EdgeCursor { node, position, skips: false, index: 0 }
    }

    fn align_to(&mut self, position: u32) {
        self.skips = self.position != position;
    }

    fn edge(&self, space: &SymbolicSpace) -> Option<Edge> {
        if self.skips {
            (self.index == 0).then_some(Edge { value: 0, child: self.node })
        } else {
            (self.index < space.mdd.edge_count(self.node)).then(|| space.mdd.edge(self.node, self.index))
        }
    }
}

impl SymbolicSpace {
    /// Returns, for each slot of the model, the sorted values that it has in some state of the set.
    pub fn values(&self, set: SetId) -> Vec<Vec<u32>> {
        let order = &self.mdd.order;
        let mut slot_values: Vec<Vec<u32>> = vec![Vec::new(); order.extent()];
        if set == EMPTY {
            return slot_values;
        }
        // A skipped slot holds 0. `skips` gets +1 where a range of skipped positions begins and -1 where it
        // ends, so its running sum is positive at the positions that some edge skips.
        let mut skips = vec![0_i64; order.len() as usize + 1];
        let mut skip = |from: u32, to: u32| {
            skips[from as usize] += 1;
            skips[if to == END { order.len() } else { to } as usize] -= 1;
        };
        skip(0, self.mdd.position(set));
        let live = self.mdd.reachable(&[set]);
        for node in (2..=set).filter(|&node| live[node as usize]) {
            if self.is_aborted() {
                break;
            }
            let slot = self.mdd.slot(node);
            for &Edge { value, child } in self.mdd.edges(node) {
                skip(order.position(slot) + 1, self.mdd.position(child));
                if !slot_values[slot as usize].contains(&value) {
                    slot_values[slot as usize].push(value);
                }
            }
        }
        let mut skipping = 0;
        for position in 0..order.len() {
            skipping += skips[position as usize];
            let values = &mut slot_values[order.slot(position) as usize];
            if skipping > 0 && !values.contains(&0) {
                values.push(0);
            }
            values.sort_unstable();
        }
        slot_values.truncate(order.count_below(ABSTRACT_BASE));
        slot_values
    }
}
