//! Preimage computation and backward saturation, restricted to a given set.
//!
//! A step determines the new value of a slot from the old one, but not the reverse: after `x := 0`, any old
//! value is possible. So each operation takes a set `within`, usually of reachable states, and returns only
//! sources from it:
//!
//! ```text
//! within     {x=0, x=1, x=2}
//! step       x := 0
//! target     {x=0}
//! preimage   {x=1, x=2}       the step from x=0 changes nothing, and so does not count
//! ```
//!
//! The two diagrams are traversed together. Each value in `within` selects a row, whose new value selects the
//! child to follow in the target. Take the slots (x, y), the step `x := 0; y := y + 1`, `within` = {(0, 0),
//! (1, 0), (1, 1)} and the target {(0, 1)}:
//!
//! ```text
//! edge of within   its child    row      child of target   sources under y := y + 1
//! x=0              {y=0}        0 -> 0   {y=1}             {y=0}
//! x=1              {y=0, y=1}   1 -> 0   {y=1}             {y=0}
//! ```
//!
//! So the preimage is {(0, 0), (1, 0)}. `closure` repeats the preimage to a fixpoint. As in forward
//! saturation, the steps that involve only the last slots come first.
//!
//! Rows whose new value Python has not computed yet are skipped. That loses no source if the forward search
//! has expanded the states of `within`, because it has then needed every row of their enabled steps.
//! Otherwise `is_defined` lists the row as missing; the liveness check asserts that none is.

use std::hash::Hash;

use dscheck_util::hashing::FastMap;

use super::mdd::{EMPTY, Edge, SetId, find_child};
use super::order::END;
use super::relation::{EMPTY_RELATION, IDENTITY, Relation};
use super::space::SymbolicSpace;
use crate::rules::Leaf;

impl SymbolicSpace {
    /// Returns the states of `within` that have a non-stuttering step into `target`.
    pub fn preimage(&mut self, within: SetId, target: SetId) -> SetId {
        Preimage::new(self).under_all_steps(within, target, 0)
    }

    /// Like `preimage`, but only for the steps of one action, given by its decision tree.
    pub fn preimage_by_tree(&mut self, within: SetId, target: SetId, tree: u32) -> SetId {
        let steps = self.step_relation(tree);
        Preimage::new(self).under_relation(within, target, steps, false)
    }

    /// Returns the union of the relations of a tree's steps.
    pub(crate) fn step_relation(&mut self, tree: u32) -> Relation {
        let steps = self.trees[tree as usize].paths.iter();
        let steps = steps.filter(|path| matches!(path.leaf, Leaf::Outcome(_))).map(|path| path.transition);
        self.relations.sum(&self.mdd.order, steps.collect())
    }

    /// Returns the states of `within` that can reach its subset `goal` without leaving `within`.
    pub fn states_reaching(&mut self, within: SetId, goal: SetId) -> SetId {
        Preimage::new(self).closure(within, goal, 0)
    }

    /// Returns the child of `set` for a value at `position`, which must not come after the set's first node.
    /// If it comes before that node, the slot is skipped, and so has only the value 0.
    fn child_at(&self, set: SetId, position: u32, value: u32) -> SetId {
        if self.mdd.position(set) != position {
            return if value == 0 { set } else { EMPTY };
        }
        find_child(self.mdd.edges(set), value)
    }

    /// Returns the edges of `set` at `position`, which must not come after the set's first node.
    fn edges_at(&self, set: SetId, position: u32) -> Vec<Edge> {
        if self.mdd.position(set) == position {
            self.mdd.edges(set).to_vec()
        } else {
            vec![Edge { value: 0, child: set }]
        }
    }
}

/// The most entries in each memo table: a few hundred megabytes in all.
const MAX_MEMO_ENTRIES: usize = 1 << 21;

/// Memoised backward operations. The results are valid until the next garbage collection.
pub struct Preimage<'s> {
    pub space: &'s mut SymbolicSpace,
    /// Keyed by source set, target set, relation, and whether an earlier slot has changed.
    relation_memo: FastMap<(SetId, SetId, Relation, bool), SetId>,
    /// Keyed by source set, target set and first position.
    all_steps_memo: FastMap<(SetId, SetId, u32), SetId>,
    /// The same for `closure`.
    closure_memo: FastMap<(SetId, SetId, u32), SetId>,
}

impl Preimage<'_> {
    pub fn new(space: &mut SymbolicSpace) -> Preimage<'_> {
        let (relation_memo, all_steps_memo, closure_memo) = Default::default();
        Preimage { space, relation_memo, all_steps_memo, closure_memo }
    }

    /// Returns the states of `within` that `relation` changes into states of `target`. `has_changed` is true
    /// if an earlier slot has already changed.
    ///
    /// In the header's first example, the relation has the rows 0 -> 0, 1 -> 0 and 2 -> 0, each followed by
    /// `IDENTITY`. All three lead to the target's child for 0. Only the last two set `has_changed`, so only
    /// the edges for 1 and 2 are kept.
    pub fn under_relation(
        &mut self,
        within: SetId,
        target: SetId,
        relation: Relation,
        has_changed: bool,
    ) -> SetId {
        if within == EMPTY || target == EMPTY || relation == EMPTY_RELATION || self.space.is_aborted() {
            return EMPTY;
        }
        if relation == IDENTITY {
            return if has_changed { self.space.intersection(within, target) } else { EMPTY };
        }
        let key = (within, target, relation, has_changed);
        if let Some(&cached) = self.relation_memo.get(&key) {
            return cached;
        }
        // Work at the first position that either set or the relation has. Where a set skips that position, it
        // gets one edge for 0. Where the relation does, it gets one row that keeps the value.
        let mut alignment = self.space.align(within, relation);
        alignment.include(self.space.mdd.position(target));
        let position = alignment.position;
        let mut edges = Vec::new();
        for index in 0..self.space.edge_count_at(within, &alignment) {
            let Edge { value, child } = self.space.edge_at(within, &alignment, index);
            let mut sources = EMPTY;
            for number in 0.. {
                let Some(row) = self.space.row_at(relation, &alignment, value, number) else { break };
                // `sources` is a subset of `child`, so once they are equal no row can add anything.
                if sources != child && self.space.is_defined(row, child) {
                    let target = self.space.child_at(target, position, row.after);
                    let new_sources =
                        self.under_relation(child, target, row.next, has_changed || row.after != value);
                    sources = self.space.union(sources, new_sources);
                }
            }
            if sources != EMPTY {
                edges.push(Edge { value, child: sources });
            }
        }
        let result = self.space.node_at(position, &edges);
        self.space.check_node_limits();
        memoize(&mut self.relation_memo, key, result)
    }

    /// Like `under_relation`, for all steps whose top position is `from` or later.
    pub fn under_all_steps(&mut self, within: SetId, target: SetId, from: u32) -> SetId {
        if within == EMPTY || target == EMPTY || self.space.is_aborted() {
            return EMPTY;
        }
        // Skip the positions at which nothing can happen. `end` is the first one at which either set has a
        // node, so all their states have 0 in each slot before it. A step with such a top position applies
        // only if it has a row for 0, and `step_positions` includes all positions with such a step. If `from`
        // is 1, `end` is 5 and it lists 3 and 7, the work starts at 3; if it lists only 7, at 5. `END`, the
        // position after all slots, means that no step is left.
        let end = self.space.mdd.position(within).min(self.space.mdd.position(target));
        let from = self.space.table.step_positions.first_from(from, end);
        if from == END {
            return EMPTY;
        }
        if let Some(&cached) = self.all_steps_memo.get(&(within, target, from)) {
            return cached;
        }
        let mut edges = Vec::new();
        for Edge { value, child } in self.space.edges_at(within, from) {
            // Steps with a later top position keep this slot's value. Those whose top is here are added next.
            let below = self.space.child_at(target, from, value);
            let mut sources = self.under_all_steps(child, below, from + 1);
            sources = self.add_cell_sources(from, value, child, sources, |space, after| {
                space.child_at(target, from, after)
            });
            if sources != EMPTY {
                edges.push(Edge { value, child: sources });
            }
        }
        let result = self.space.node_at(from, &edges);
        memoize(&mut self.all_steps_memo, (within, target, from), result)
    }

    /// Handles the steps whose top is `position`, for the states that have `value` there and continue with
    /// `child`. Adds to `sources` the states of `child` from which such a step leads into `targets(new
    /// value)`.
    fn add_cell_sources(
        &mut self,
        position: u32,
        value: u32,
        child: SetId,
        mut sources: SetId,
        targets: impl Fn(&SymbolicSpace, u32) -> SetId,
    ) -> SetId {
        let count = self.space.table.cell(position, value).map_or(0, |cell| cell.steps.len());
        for index in 0..count {
            if sources == child {
                break;
            }
            let row = self.space.table.cell(position, value).expect("the cell exists").steps[index];
            if self.space.is_defined(row, child) {
                let target = targets(self.space, row.after);
                let new_sources = self.under_relation(child, target, row.next, row.after != value);
                sources = self.space.union(sources, new_sources);
            }
        }
        sources
    }

    /// Returns the states of `within` that can reach its subset `goal` inside it, by the steps whose top
    /// position is `from` or later.
    ///
    /// Each child of the goal is first closed under the steps with a later top position. Then the steps whose
    /// top is this position are applied until nothing grows, and a child that has grown is closed again.
    /// Suppose that `within` has x = 0, 1 and 2, the step is `x := x + 1`, and the goal is x = 2. The first
    /// pass over the edges adds x = 1, the second adds x = 0, and the third finds nothing new.
    pub fn closure(&mut self, within: SetId, goal: SetId, from: u32) -> SetId {
        if goal == EMPTY || goal == within || self.space.is_aborted() {
            return goal;
        }
        // Skip positions as in `under_all_steps`. The goal is a subset of `within`, so it has no earlier
        // node.
        let from = self.space.table.step_positions.first_from(from, self.space.mdd.position(within));
        if from == END {
            return goal;
        }
        if let Some(&cached) = self.closure_memo.get(&(within, goal, from)) {
            return cached;
        }
        let all_edges = self.space.edges_at(within, from);
        let mut goal_edges: Vec<Edge> = Vec::with_capacity(all_edges.len());
        for &Edge { value, child } in &all_edges {
            let goal = self.space.child_at(goal, from, value);
            goal_edges.push(Edge { value, child: self.closure(child, goal, from + 1) });
        }
        let mut has_grown = true;
        while has_grown && !self.space.is_aborted() {
            has_grown = false;
            for (index, &Edge { value, child }) in all_edges.iter().enumerate() {
                let before = goal_edges[index].child;
                let sources = self
                    .add_cell_sources(from, value, child, before, |_, after| find_child(&goal_edges, after));
                if sources != before {
                    goal_edges[index].child = self.closure(child, sources, from + 1);
                    has_grown = true;
                }
            }
        }
        goal_edges.retain(|edge| edge.child != EMPTY);
        let result = self.space.node_at(from, &goal_edges);
        self.space.check_node_limits();
        // The result is a fixpoint, and so is its own closure.
        memoize(&mut self.closure_memo, (within, result, from), result);
        memoize(&mut self.closure_memo, (within, goal, from), result)
    }
}

/// Stores a result and returns it. A full table is emptied, which costs only time.
fn memoize<K: Eq + Hash>(results: &mut FastMap<K, SetId>, key: K, result: SetId) -> SetId {
    if results.len() == MAX_MEMO_ENTRIES {
        results.clear();
    }
    results.insert(key, result);
    result
}
