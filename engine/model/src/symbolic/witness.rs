//! Extracts single states and steps from sets of states, for traces and for Python.
//!
//! From {x=0 y=3, x=1 y=0, x=1 y=2} and the condition "x = 1", `find_witness` returns x=1 y=0. A trace is
//! built backwards, with `find_predecessor`.

use std::collections::HashSet;

use super::compile::CompiledGap;
use super::mdd::{EMPTY, Edge, SetId};
use super::refinement::ABSTRACT_BASE;
use super::relation::{IDENTITY, Relation};
use super::space::SymbolicSpace;

pub struct State {
    pub values: Vec<u32>,
    /// Only in refinement checking: for each slot of the abstract model, its values before and after a step.
    /// The diagram has these as further slots, whose numbers begin at `ABSTRACT_BASE`.
    pub pair: Vec<u32>,
}

impl State {
    fn get(&self, slot: u32) -> u32 {
        let value = match slot.checked_sub(ABSTRACT_BASE) {
            None => self.values.get(slot as usize),
            Some(slot) => self.pair.get(slot as usize),
        };
        value.copied().unwrap_or(0)
    }

    fn set(&mut self, slot: u32, value: u32) {
        let (values, slot) = match slot.checked_sub(ABSTRACT_BASE) {
            None => (&mut self.values, slot as usize),
            Some(slot) => (&mut self.pair, slot as usize),
        };
        values.resize(values.len().max(slot + 1), 0);
        values[slot] = value;
    }
}

/// A step, and the values of its source state.
pub struct Predecessor {
    pub tree: u32,
    pub picks: Vec<u32>,
    pub values: Vec<u32>,
}

impl SymbolicSpace {
    /// Returns a state of `set` that satisfies `relation`, with the lowest values or, with `prefer_last`, the
    /// highest.
    ///
    /// A method tends to read more in a state with high values, so that one run there reveals more of its
    /// gaps.
    pub fn find_witness(&mut self, set: SetId, relation: Relation, prefer_last: bool) -> Option<State> {
        let mut path = Vec::new();
        let mut set =
            self.descend(set, relation, prefer_last, &mut |position, value| path.push((position, value)))?;
        let mut state = self.zero_state();
        for (position, value) in path {
            state.set(self.mdd.order.slot(position), value);
        }
        // The relation has ended, so any path through the rest will do.
        while self.mdd.edge_count(set) > 0 {
            let index = if prefer_last { self.mdd.edge_count(set) - 1 } else { 0 };
            let Edge { value, child } = self.mdd.edge(set, index);
            state.set(self.mdd.slot(set), value);
            set = child;
        }
        Some(state)
    }

    fn zero_state(&self) -> State {
        State { values: vec![0; self.mdd.order.count_below(ABSTRACT_BASE)], pair: Vec::new() }
    }

    /// Returns (picks, state) pairs for the gaps of `tree` that states of `set` reach, one for each of a
    /// gap's `parts`.
    pub fn find_gap_states(&mut self, set: SetId, tree: u32) -> Vec<(Vec<u32>, Vec<u32>)> {
        let mut queries = Vec::new();
        for CompiledGap { picks, relation, parts } in self.trees[tree as usize].gaps.clone() {
            if self.is_aborted() {
                break;
            }
            // One test of the whole condition saves a search for each part if no state reaches the gap.
            if parts.len() == 1 || self.is_satisfiable(set, relation) {
                let states = parts.into_iter().filter_map(|part| self.find_witness(set, part, true));
                queries.extend(states.map(|state| (picks.clone(), state.values)));
            }
        }
        queries
    }

    /// Returns a step from a state of `set` to `target`: the first in the order of trees and footprints.
    pub fn find_predecessor(&self, set: SetId, target: &State) -> Option<Predecessor> {
        let mut search =
            PredecessorSearch { space: self, target, state: self.zero_state(), failed: HashSet::new() };
        let (tree, path) = self.steps().find(|(_, path)| search.search(set, path.transition, 0))?;
        Some(Predecessor { tree, picks: path.picks.clone(), values: search.state.values })
    }
}

/// A depth-first search for a state that a relation changes into `target`.
struct PredecessorSearch<'s> {
    space: &'s SymbolicSpace,
    target: &'s State,
    /// The values on the current path.
    state: State,
    /// The arguments for which `search` has returned false.
    failed: HashSet<(SetId, Relation, u32)>,
}

impl PredecessorSearch<'_> {
    /// Returns whether `relation` changes some state of `set` into the target, in the slots from `position`
    /// of the variable order on. If so, `state` has its values.
    fn search(&mut self, set: SetId, relation: Relation, position: u32) -> bool {
        let (mdd, relations) = (&self.space.mdd, &self.space.relations);
        if set == EMPTY || position == mdd.order.len() {
            return set != EMPTY && relation == IDENTITY;
        }
        if self.space.is_aborted() || self.failed.contains(&(set, relation, position)) {
            return false;
        }
        let slot = mdd.order.slot(position);
        let target_value = self.target.get(slot);
        // The diagram and the relation may each skip this slot. If the diagram does, 0 is the only value to
        // try. If the relation does, the slot keeps its value.
        let in_set = mdd.position(set) == position;
        let in_relation = relation != IDENTITY && relations.slot(relation) == slot;
        for index in 0..if in_set { mdd.edge_count(set) } else { 1 } {
            let Edge { value, child } =
                if in_set { mdd.edge(set, index) } else { Edge { value: 0, child: set } };
            let (after, next) = if in_relation {
                match relations.row(relation, value) {
                    Some(row) => (row.after, row.next),
                    None => continue,
                }
            } else {
                (value, relation)
            };
            self.state.set(slot, value);
            if after == target_value && self.search(child, next, position + 1) {
                return true;
            }
        }
        self.failed.insert((set, relation, position));
        false
    }
}
