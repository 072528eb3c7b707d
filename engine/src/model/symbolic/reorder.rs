//! Rebuilds sets under a given variable order.

use super::mdd::{EMPTY, Mdd, SetId, UNIT};
use super::order::VariableOrder;
use super::relation::{Continuation, Effect, IDENTITY, Line, Relation};
use super::space::SymbolicSpace;
use crate::model::rules::RuleSet;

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
        let shared = std::sync::Arc::clone(&self.rules);
        let rules = shared.read().expect("rules are not poisoned");
        let mut new_ids: Vec<SetId> = vec![EMPTY, UNIT];
        for node in 2..old.len() as SetId {
            if self.is_aborted() {
                break;
            }
            let mut result = EMPTY;
            for &(value, child) in old.edges(node) {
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

    fn write_relation(&mut self, rules: &RuleSet, slot: u32, value: u32) -> Relation {
        if value == 0 {
            return IDENTITY; // the slot already holds 0
        }
        let (guards, effects) = (Vec::new(), vec![Effect::Write(value)]);
        self.relations.add(rules, Line { slot, guards, effects, next: Continuation::Always(IDENTITY) })
    }
}
