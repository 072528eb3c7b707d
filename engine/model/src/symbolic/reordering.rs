//! Rebuilds sets of states for a given variable order of the decision diagrams.
//!
//! The set of a node of x is the union, over its edges, of the child's states with x set to the edge's value:
//!
//! ```text
//! node of x       1 -> {y=5},  2 -> {y=0, y=7}
//! its set         "x := 1" applied to {y=5},  and  "x := 2" applied to {y=0, y=7}
//! ```
//!
//! `image` applies such a write, wherever x is in the new order.

use std::sync::Arc;

use super::mdd::{EMPTY, Edge, Mdd, SetId, UNIT};
use super::order::VariableOrder;
use super::relation::{Continuation, Effect, IDENTITY, Line, Relation};
use super::space::SymbolicSpace;
use crate::rules::RuleSet;

impl SymbolicSpace {
    /// Switches to another variable order, and updates `roots` to the new ids. `prepare` must be called
    /// again.
    ///
    /// If aborted, the sets and the order are unchanged.
    pub fn reorder(&mut self, order: Vec<u32>, roots: &mut [SetId]) {
        self.mdd.collect_garbage(roots);
        let old = std::mem::replace(&mut self.mdd, Mdd::new(VariableOrder::new(order)));
        self.cache.clear();
        self.discard_compiled_rules();
        let shared = Arc::clone(&self.rules);
        let rules = shared.read().expect("rules are not poisoned");
        // Children have lower ids than their parents, so they are rebuilt first.
        let mut new_ids: Vec<SetId> = vec![EMPTY, UNIT];
        for node in 2..old.len() as SetId {
            if self.is_aborted() {
                break;
            }
            let mut result = EMPTY;
            for &Edge { value, child } in old.edges(node) {
                let write = self.write_relation(&rules, old.slot(node), value);
                let branch = self.image(new_ids[child as usize], write);
                result = self.union(result, branch);
            }
            new_ids.push(result);
        }
        if self.is_aborted() {
            self.mdd = old;
            self.cache.clear();
            self.relations.clear();
            return;
        }
        for root in roots {
            *root = new_ids[*root as usize];
        }
    }

    /// Returns the relation that writes a value to a slot that holds 0.
    fn write_relation(&mut self, rules: &RuleSet, slot: u32, value: u32) -> Relation {
        if value == 0 {
            return IDENTITY; // the slot already holds 0
        }
        let (guards, effects) = (Vec::new(), vec![Effect::Write(value)]);
        self.relations.add(rules, Line { slot, guards, effects, next: Continuation::Always(IDENTITY) })
    }
}
