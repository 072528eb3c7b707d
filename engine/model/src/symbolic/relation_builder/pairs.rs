//! Translates one footprint of an abstract model's step to a test on pairs of states, for refinement
//! checking.
//!
//! In a pair, each slot of the abstract model is followed by a copy for its value after a step. For `x += 1`,
//! the test is:
//!
//! ```text
//! x is 0  ->  the copy is 1
//! x is 1  ->  the copy is 2
//! ```

use std::collections::BTreeSet;

use super::{NextLines, RelationBuilder, SlotConstraints};
use crate::symbolic::relation::{Continuation, EMPTY_RELATION, Line, Relation, Relations, apply_effects};

impl RelationBuilder<'_> {
    /// Builds the relation that admits a pair if the footprint leads from its first state to its second.
    ///
    /// Undefined blind updates are added to `missing`, as (update, old value) pairs.
    pub fn pair_relation(&self, relations: &mut Relations, missing: &mut BTreeSet<(u32, u32)>) -> Relation {
        if !self.preserves_zeros(missing) {
            return EMPTY_RELATION;
        }
        self.build_chains(&[self.start()], |part, next| self.build_pair_lines(relations, part, next, missing))
            [0]
    }

    /// Adds every slot of the model, so that `pair_relation` requires the untouched ones to stay unchanged.
    pub fn add_all_slots(&mut self) {
        for slot in 0..self.rules.slots.len() as u32 {
            self.part_mut(slot);
        }
    }

    /// Returns whether the footprint admits 0 in the slots without a position, and leaves them at 0.
    fn preserves_zeros(&self, missing: &mut BTreeSet<(u32, u32)>) -> bool {
        self.always_zero.values().all(|part| {
            part.may_be_zero(self.rules)
                && apply_effects(self.rules, &part.effects, 0)
                    .map_err(|undefined| missing.insert(undefined))
                    .is_ok_and(|after| after == 0)
        })
    }

    /// Builds the line of a slot, followed for each value by a line for its copy, which admits the new value.
    ///
    /// The copy is the slot with the next number. These lines only filter pairs, so each row (old value, new
    /// value, next line) keeps its value.
    fn build_pair_lines(
        &self,
        relations: &mut Relations,
        part: &SlotConstraints,
        (zero, other): NextLines,
        missing: &mut BTreeSet<(u32, u32)>,
    ) -> Relation {
        let slot = (self.mdd_slot)(part.slot);
        let mut add_listed = |slot, rows| {
            let line =
                Line { slot, guards: Vec::new(), effects: Vec::new(), next: Continuation::Listed(rows) };
            relations.add(self.rules, line)
        };
        let mut rows = Vec::new();
        for before in 0..self.rules.slots[part.slot as usize].size {
            let next = if before == 0 { zero } else { other };
            if next == EMPTY_RELATION || !part.guards.iter().all(|guard| guard.admits(self.rules, before)) {
                continue;
            }
            match apply_effects(self.rules, &part.effects, before) {
                Ok(after) => rows.push((before, before, add_listed(slot + 1, vec![(after, after, next)]))),
                Err(undefined) => {
                    missing.insert(undefined);
                }
            }
        }
        add_listed(slot, rows)
    }
}
