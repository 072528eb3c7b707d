//! Extraction of single states and steps from sets, for traces and queries.

use std::collections::HashSet;

use super::compile::CompiledGap;
use super::mdd::{EMPTY, Edge, SetId};
use super::refinement::ABSTRACT_BASE;
use super::relation::{IDENTITY, Relation};
use super::space::SymbolicSpace;

/// The values of one state, and of its pair of abstract states if it has been mapped.
pub struct State {
    pub values: Vec<u32>,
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
    /// High values tend to give long footprints, which reveal more of the remaining gaps in one round.
    pub fn find_witness(&mut self, set: SetId, relation: Relation, prefer_last: bool) -> Option<State> {
        let mut path = Vec::new();
        let mut set =
            self.descend(set, relation, prefer_last, &mut |position, value| path.push((position, value)))?;
        let mut state = self.zero_state();
        for (position, value) in path {
            state.set(self.mdd.order.slot(position), value);
        }
        while self.mdd.edge_count(set) > 0 {
            let index = if prefer_last { self.mdd.edge_count(set) - 1 } else { 0 };
            let Edge { value, child } = self.mdd.edge(set, index);
            state.set(self.mdd.slot(set), value);
            set = child;
        }
        Some(state)
    }

    /// Returns the state in which every slot holds 0.
    fn zero_state(&self) -> State {
        State { values: vec![0; self.mdd.order.count_below(ABSTRACT_BASE)], pair: Vec::new() }
    }

    /// Returns the picks and the values of one state of `set` for each query that `tree` has there.
    pub fn find_gap_states(&mut self, set: SetId, tree: u32) -> Vec<(Vec<u32>, Vec<u32>)> {
        let mut queries = Vec::new();
        for CompiledGap { picks, relation, parts } in self.trees[tree as usize].gaps.clone() {
            if self.is_aborted() {
                break;
            }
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

struct PredecessorSearch<'s> {
    space: &'s SymbolicSpace,
    target: &'s State,
    state: State,
    failed: HashSet<(SetId, Relation, u32)>,
}

impl PredecessorSearch<'_> {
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
