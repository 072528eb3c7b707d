//! Applies relations to sets of states: the image, the successors, and the states that satisfy a guard.
//!
//! An operation descends through the set and the relation together:
//!
//! ```text
//! set        {x=0 y=0,  x=1 y=0,  x=1 y=1}
//! relation   x: 1 -> 2;  y: 0 -> 1
//! image      {x=2 y=1}
//! ```
//!
//! `relation` explains rows and sums. The image under a guard is a subset. `successors` and `enabled_states`
//! apply the relations of all the model's steps at once, which they find in the `RuleTable`.

use super::cache::Op;
use super::mdd::{EMPTY, Edge, SetId};
use super::order::END;
use super::relation::{EMPTY_RELATION, IDENTITY, Relation, Row, RowLookup};
use super::space::SymbolicSpace;

/// The alignment of a set's top node with a relation's first line: the earlier of their positions.
pub struct Alignment {
    pub position: u32,
    /// Whether the set's top node is at this position. If not, all its states hold 0 here.
    in_set: bool,
    /// Whether the relation has a line at this position.
    in_relation: bool,
}

impl Alignment {
    /// Also aligns with a second set, whose top node is at `position`.
    pub(crate) fn include(&mut self, position: u32) {
        if position < self.position {
            *self = Alignment { position, in_set: false, in_relation: false };
        }
    }
}

impl SymbolicSpace {
    /// Finds the first position that the set or the relation has.
    pub(crate) fn align(&self, set: SetId, relation: Relation) -> Alignment {
        let set_position = self.mdd.position(set);
        let relation_position = self.mdd.order.position(self.relations.slot(relation));
        let position = set_position.min(relation_position);
        Alignment { position, in_set: set_position == position, in_relation: relation_position == position }
    }

    /// Returns the number of the set's edges at the aligned position.
    pub(crate) fn edge_count_at(&self, set: SetId, alignment: &Alignment) -> usize {
        if alignment.in_set { self.mdd.edge_count(set) } else { 1 }
    }

    /// Returns one of the set's edges at the aligned position.
    pub(crate) fn edge_at(&self, set: SetId, alignment: &Alignment, index: usize) -> Edge {
        if alignment.in_set { self.mdd.edge(set, index) } else { Edge { value: 0, child: set } }
    }

    /// Returns the row and the child for edge `index` of the set, if `relation` admits its value. The
    /// relation must not be a sum.
    ///
    /// If the relation has no line at this position, the row keeps the value, and continues with the whole
    /// relation.
    pub(crate) fn matching_row(
        &self,
        set: SetId,
        relation: Relation,
        alignment: &Alignment,
        index: usize,
    ) -> Option<(Row, SetId)> {
        let Edge { value: before, child } = self.edge_at(set, alignment, index);
        if !alignment.in_relation {
            return Some((Row { before, after: before, next: relation, source: relation }, child));
        }
        Some((self.relations.row(relation, before)?, child))
    }

    /// Returns row `number` among the rows for the value `before`, or `None` after the last one. The relation
    /// may be a sum.
    pub(crate) fn row_at(
        &mut self,
        relation: Relation,
        alignment: &Alignment,
        before: u32,
        number: usize,
    ) -> Option<Row> {
        if !alignment.in_relation {
            let identity = Row { before, after: before, next: relation, source: relation };
            return (number == 0).then_some(identity);
        }
        match self.relations.lookup(&self.mdd.order, relation, before) {
            RowLookup::One(row) => row.filter(|_| number == 0),
            RowLookup::Range(from, to) => {
                let index = from + number as u32;
                (index < to).then(|| self.relations.row_of_sum(index))
            }
        }
    }

    /// Calls `visit` with each edge of `set` that `relation` admits, and the rest of the relation.
    pub(crate) fn for_each_admitted_edge(
        &self,
        set: SetId,
        relation: Relation,
        mut visit: impl FnMut(Edge, Relation),
    ) {
        let alignment = self.align(set, relation);
        for index in 0..self.edge_count_at(set, &alignment) {
            if let Some((row, child)) = self.matching_row(set, relation, &alignment, index) {
                visit(Edge { value: row.before, child }, row.next);
            }
        }
    }

    /// Returns the image of a set under a relation.
    ///
    /// A row whose new value is still unknown is skipped (see `is_defined`), which leaves the image
    /// incomplete. Once the table of its `BlindUpdate` has grown, the step is compiled to a different
    /// relation. So it does no harm that the nodes above an incomplete one are cached.
    pub(crate) fn image(&mut self, set: SetId, relation: Relation) -> SetId {
        if relation == EMPTY_RELATION {
            return EMPTY;
        }
        if set == EMPTY || relation == IDENTITY || self.is_aborted() {
            return set;
        }
        if let Some(cached) = self.cache.get(Op::Image, set, relation) {
            return cached;
        }
        let alignment = self.align(set, relation);
        let mut edges = Vec::new();
        let mut is_complete = true;
        for index in 0..self.edge_count_at(set, &alignment) {
            let Edge { value, child } = self.edge_at(set, &alignment, index);
            for number in 0.. {
                let Some(row) = self.row_at(relation, &alignment, value, number) else { break };
                if self.is_defined(row, child) {
                    let child = self.image(child, row.next);
                    self.add_edge(&mut edges, row.after, child);
                } else {
                    is_complete = false;
                }
            }
        }
        let result = self.node_at(alignment.position, &edges);
        self.check_node_limits();
        if is_complete { self.cache_result(Op::Image, set, relation, result) } else { result }
    }

    /// Adds `child` to the set that `value` leads to in `edges`.
    pub(crate) fn add_edge(&mut self, edges: &mut Vec<Edge>, value: u32, child: SetId) {
        if child == EMPTY {
            return;
        }
        match edges.binary_search_by_key(&value, |edge| edge.value) {
            Ok(index) => edges[index].child = self.union(edges[index].child, child),
            Err(index) => edges.insert(index, Edge { value, child }),
        }
    }

    /// Returns the node with these edges, which must be sorted by value and have non-empty children.
    pub(crate) fn node_at(&mut self, position: u32, edges: &[Edge]) -> SetId {
        let base = self.mdd.stack.len();
        self.mdd.stack.extend_from_slice(edges);
        let slot = self.mdd.order.slot(position);
        self.mdd.make_node(slot, base)
    }

    /// Returns the image of a set under all steps whose top position is `from` or later.
    ///
    /// The steps that begin at a later position keep the value at this one, so they are applied to each child
    /// recursively. `apply_steps` then adds the steps that begin here:
    ///
    /// ```text
    /// set                    {x=0 y=0,  x=1 y=0}
    /// steps                  A, which is x: 1 -> 2, and B, which is y: 0 -> 1
    /// B, below each edge     {x=0 y=1,  x=1 y=1}
    /// A, at the edge x=1     {x=2 y=0}
    /// ```
    ///
    /// The result is the union of the last two sets. `enabled_states` descends in the same way.
    pub fn successors(&mut self, set: SetId, from: u32) -> SetId {
        if set == EMPTY || self.is_aborted() {
            return EMPTY;
        }
        let end = self.mdd.position(set);
        // The set skips the positions before `end`, so all its states hold 0 there. Go to the first of them
        // at which a step begins with the value 0, or else to the set's own top node.
        let from = self.table.step_positions.first_from(from, end);
        if from == END {
            return EMPTY;
        }
        if let Some(cached) = self.cache.get(Op::Successors, set, from) {
            return cached;
        }
        let result = if from < end {
            let below = self.successors(set, from + 1);
            self.apply_steps(from, &[Edge { value: 0, child: set }], &[Edge { value: 0, child: below }])
        } else {
            let edges = self.mdd.edges(set).to_vec();
            let below: Vec<Edge> = edges
                .iter()
                .map(|&Edge { value, child }| Edge { value, child: self.successors(child, from + 1) })
                .collect();
            self.apply_steps(from, &edges, &below)
        };
        self.check_node_limits();
        self.cache_result(Op::Successors, set, from, result)
    }

    /// Returns the node for the images of `edges` under the steps whose top is `position`, together with
    /// `below`: their images under the later steps.
    fn apply_steps(&mut self, position: u32, edges: &[Edge], below: &[Edge]) -> SetId {
        let mut result_edges: Vec<Edge> = below.iter().copied().filter(|edge| edge.child != EMPTY).collect();
        for &Edge { value, child } in edges {
            let count = self.table.cell(position, value).map_or(0, |cell| cell.steps.len());
            for index in 0..count {
                let row = self.table.cell(position, value).expect("the cell exists").steps[index];
                if self.is_defined(row, child) {
                    let child = self.image(child, row.next);
                    self.add_edge(&mut result_edges, row.after, child);
                }
            }
        }
        self.node_at(position, &result_edges)
    }

    /// Returns the states of a set that enable a step whose top position is `from` or later.
    pub fn enabled_states(&mut self, set: SetId, from: u32) -> SetId {
        if set == EMPTY || self.is_aborted() {
            return EMPTY;
        }
        let end = self.mdd.position(set);
        let from = self.table.step_positions.first_from(from, end);
        if from == END {
            return EMPTY;
        }
        if let Some(cached) = self.cache.get(Op::Enabled, set, from) {
            return cached;
        }
        let edges =
            if from < end { vec![Edge { value: 0, child: set }] } else { self.mdd.edges(set).to_vec() };
        let mut result_edges = Vec::new();
        for &Edge { value, child } in &edges {
            let mut enabling = self.enabled_states(child, from + 1);
            let count = self.table.cell(from, value).map_or(0, |cell| cell.guards.len());
            for index in 0..count {
                // All states below this edge enable a step already, so further guards add nothing.
                if enabling == child {
                    break;
                }
                let guard = self.table.cell(from, value).expect("the cell exists").guards[index];
                let satisfying = self.select(child, guard);
                enabling = self.union(enabling, satisfying);
            }
            self.add_edge(&mut result_edges, value, enabling);
        }
        let result = self.node_at(from, &result_edges);
        self.cache_result(Op::Enabled, set, from, result)
    }

    /// Returns the states of a set that satisfy a relation without effects.
    pub fn select(&mut self, set: SetId, guard: Relation) -> SetId {
        self.image(set, guard)
    }

    /// Returns whether some state of a set satisfies a relation.
    pub fn is_satisfiable(&mut self, set: SetId, relation: Relation) -> bool {
        self.descend(set, relation, false, &mut |_, _| {}).is_some()
    }

    /// Finds one path through the set that satisfies the relation, and follows it to the end of the relation.
    /// Returns the set below that point, or `None` if there is no such path.
    ///
    /// Calls `visit` with each position and value on the path, from the bottom up. Prefers the highest values
    /// if `prefer_last` is set, and otherwise the lowest.
    pub(crate) fn descend(
        &mut self,
        set: SetId,
        relation: Relation,
        prefer_last: bool,
        visit: &mut impl FnMut(u32, u32),
    ) -> Option<SetId> {
        if set == EMPTY || relation == IDENTITY || relation == EMPTY_RELATION {
            return (set != EMPTY && relation == IDENTITY).then_some(set);
        }
        if self.is_aborted() || self.cache.get(Op::Unsatisfiable, set, relation).is_some() {
            return None;
        }
        let alignment = self.align(set, relation);
        let edge_count = self.edge_count_at(set, &alignment);
        for index in 0..edge_count {
            let Edge { value, child } =
                self.edge_at(set, &alignment, if prefer_last { edge_count - 1 - index } else { index });
            for number in 0.. {
                let Some(row) = self.row_at(relation, &alignment, value, number) else { break };
                if let Some(end) = self.descend(child, row.next, prefer_last, visit) {
                    visit(alignment.position, value);
                    return Some(end);
                }
            }
        }
        self.cache_result(Op::Unsatisfiable, set, relation, 1);
        None
    }

    /// Returns whether some step has no guard, and so is enabled in every state.
    pub fn is_always_enabled(&self) -> bool {
        let mut paths = self.steps();
        paths.any(|(_, path)| path.guard == IDENTITY)
    }
}
