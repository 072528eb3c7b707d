//! Reachability by saturation.
//!
//! See Ciardo, Lüttgen and Siminiceanu, "Saturation: an efficient iteration strategy for symbolic state-space
//! generation" (TACAS 2001). To fire a step is to add its image. A node is saturated if it is closed under
//! all steps whose top is its position or a later one.
//!
//! Nodes are saturated bottom-up. With the order x, y and two independent counters, the node for y first gets
//! all values of y. Each step of x then adds an edge to that finished node. A breadth-first search would
//! instead build the larger diagrams of "x + y is at most 1, 2, 3, ...".
//!
//! This version differs from the paper in three ways:
//!
//! * A diagram has no node at a position where all its states hold 0, so an edge may skip positions. A step
//!   such as "if x = 0: x := 1" must still be fired at a skipped position, between a node and its parent.
//! * An image is saturated after it is complete, not while it is built. Cached images then stay valid when
//!   steps are added, and it measured faster on Raft.
//! * Python learns new steps between two saturations. A set that was closed at the last fixpoint needs only
//!   those.
//!
//! Each set that has grown is also probed for violations and exceptions, so that the search stops early. An
//! aborted saturation returns a set between its input and the reachable states.

use super::cache::Op;
use super::mdd::{EMPTY, Edge, SetId, find_child};
use super::order::END;
use super::relation::Relation;
use super::space::SymbolicSpace;

/// An edge whose steps must be fired.
#[derive(Clone, Copy)]
struct WorkItem {
    /// The value that labels the edge.
    value: u32,
    /// Whether only new steps and new failure probes need to be tried. That is so if the edge is unchanged
    /// from a set that was closed at the last fixpoint.
    only_new: bool,
}

impl SymbolicSpace {
    /// Returns the states reachable from a set. `is_closed` means that it is closed under the steps of the
    /// last fixpoint.
    pub fn saturate(&mut self, set: SetId, is_closed: bool) -> SetId {
        // A probe that every state satisfies has no top, so the descent below would not meet it.
        self.run_unconditional_probes(set);
        self.saturate_from(set, 0, is_closed)
    }

    /// Closes a set under the steps whose top is `from` or later.
    fn saturate_from(&mut self, set: SetId, from: u32, is_closed: bool) -> SetId {
        if set == EMPTY || self.is_aborted() {
            return set;
        }
        let top_position = self.mdd.position(set);
        // Advance to the first position with work: a skipped one that has steps for 0, or else the top node.
        let from = self.table.step_positions.first_from(from, top_position);
        if from == END {
            return set;
        }
        if let Some(cached) = self.cache.get(Op::Saturate, set, from) {
            return cached;
        }
        // Starting from the cached result of the last fixpoint avoids firing the old steps again.
        let closed_set =
            if is_closed { Some(set) } else { self.cache.get_at_fixpoint(Op::Saturate, set, from) };
        let start = closed_set.unwrap_or(set);
        let result = self.saturate_uncached(start, from, closed_set.is_some());
        // The result is saturated, so it is also its own saturation.
        self.cache_result(Op::Saturate, result, from, result);
        self.cache_result(Op::Saturate, set, from, result)
    }

    /// Saturates the children of a set, then its top node, and then the skipped positions from there up to
    /// `from`.
    fn saturate_uncached(&mut self, set: SetId, from: u32, is_closed: bool) -> SetId {
        let top_position = self.mdd.position(set);
        let mut result = set;
        if top_position != END {
            let mut edges = self.mdd.edges(set).to_vec();
            let mut worklist = Vec::with_capacity(edges.len());
            for edge in &mut edges {
                let child = self.saturate_from(edge.child, top_position + 1, is_closed);
                worklist.push(WorkItem { value: edge.value, only_new: is_closed && child == edge.child });
                edge.child = child;
            }
            result = self.fire_to_fixpoint(top_position, edges, worklist);
        }
        let mut below = top_position;
        while let Some(skipped_position) = self.table.step_positions.last_in(from, below) {
            let worklist = vec![WorkItem { value: 0, only_new: is_closed && result == set }];
            result =
                self.fire_to_fixpoint(skipped_position, vec![Edge { value: 0, child: result }], worklist);
            below = skipped_position;
        }
        result
    }

    /// Returns the image of a set, saturated from position `from` on.
    fn fire(&mut self, set: SetId, relation: Relation, from: u32) -> SetId {
        let result = self.image(set, relation);
        self.saturate_from(result, from, false)
    }

    /// Fires the steps whose top is `position` until a fixpoint is reached, and returns the resulting node.
    /// The children must be saturated. `worklist` has the edges whose steps have not been fired.
    ///
    /// With the step "if x = 1: x := 2, y := 5", the edge for x = 1 is taken from the worklist. The image of
    /// its child under "y := 5" is saturated, and united with the child for x = 2. A union of saturated sets
    /// is saturated. If the child for x = 2 has grown, all steps must be fired on its new states, so its edge
    /// joins the worklist.
    fn fire_to_fixpoint(
        &mut self,
        position: u32,
        mut edges: Vec<Edge>,
        mut worklist: Vec<WorkItem>,
    ) -> SetId {
        // The edges to test for failures. Each is tested at the end, when its child has stopped growing.
        let mut to_probe = worklist.clone();
        while let Some(WorkItem { value, mut only_new }) = worklist.pop() {
            let mut next_row = 0;
            while let (Some(cell), false) = (self.table.cell(position, value), self.is_aborted()) {
                let rows = if only_new { &cell.new_steps } else { &cell.steps };
                let Some(&row) = rows.get(next_row) else { break };
                let Ok(index) = edges.binary_search_by_key(&value, |edge| edge.value) else { break };
                let child = edges[index].child;
                next_row += 1;
                // If the new value is unknown, the row is skipped in this saturation.
                if !self.is_defined(row, child) {
                    continue;
                }
                let (after, fired) = (row.after, self.fire(child, row.next, position + 1));
                if !self.grow_edge(&mut edges, after, fired) {
                    continue;
                }
                to_probe.retain(|item| item.value != after);
                to_probe.push(WorkItem { value: after, only_new: false });
                if after == value {
                    // The current edge has grown, so all its rows must be fired again. The row that keeps the
                    // value is the first of its cell, so few firings are repeated.
                    (next_row, only_new) = (0, false);
                } else if !worklist.iter().any(|item| item.value == after && !item.only_new) {
                    worklist.push(WorkItem { value: after, only_new: false });
                }
            }
        }
        for WorkItem { value, only_new } in to_probe {
            if let Ok(index) = edges.binary_search_by_key(&value, |edge| edge.value) {
                self.run_failure_probes(position, value, edges[index].child, only_new);
            }
        }
        self.check_node_limits();
        self.node_at(position, &edges)
    }

    /// Adds `child` to the set that `value` leads to. Returns whether that set grew.
    fn grow_edge(&mut self, edges: &mut Vec<Edge>, value: u32, child: SetId) -> bool {
        let before = find_child(edges, value);
        self.add_edge(edges, value, child);
        let after = find_child(edges, value);
        before != after
    }
}
