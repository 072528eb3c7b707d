//! Translates one footprint to a relation, with one `Line` for each slot that it reads or writes.
//!
//! A footprint lists its observations in the order of the method's code, whereas a relation must be in the
//! variable order. So the builder collects the constraints of each slot, and then chains them. With x before
//! y:
//!
//! ```text
//! footprint   saw y = 1, saw x = 0, wrote y := 2
//! relation    x: admits 0  ->  y: admits 1, writes 2  ->  IDENTITY
//! ```
//!
//! An observation of a set constrains several slots together, each of which is a member unless it holds 0.
//! For such an observation a counter runs along the chain, and each slot gets one line for each count that
//! can reach it. For "exactly one of a and b is a member":
//!
//! ```text
//! a, with 1 needed:   if a is 0, go to "b, with 1 needed"; otherwise to "b, with 0 needed"
//! b, with 1 needed:   admits any value but 0
//! b, with 0 needed:   admits 0
//! ```
//!
//! * `counter`: those counters.
//! * `pairs`: relations on pairs of states, for refinement checking.

mod counter;
mod pairs;

use std::collections::BTreeMap;

use self::counter::{CounterKind, GroupCounter};
use super::order::VariableOrder;
use super::relation::{Continuation, EMPTY_RELATION, Effect, Guard, IDENTITY, Line, Relation, Relations};
use crate::rules::{Observation, RuleSet};

/// A constraint on the value of an observation.
#[derive(Clone)]
pub enum ValueConstraint {
    Is(u32),
    NotAmong(Vec<u32>),
}

/// The guards and effects of one slot.
#[derive(Default)]
struct SlotConstraints {
    slot: u32,
    guards: Vec<Guard>,
    effects: Vec<Effect>,
    /// For a slot of the abstract model: the value that the refinement mapping writes in place of its 0.
    abstract_write: Option<u32>,
    /// The counters that include the slot: the index of each in `RelationBuilder::counters`, and the slot's
    /// 1-based position in that counter's group.
    counters: Vec<(usize, u32)>,
}

impl SlotConstraints {
    fn may_be_zero(&self, rules: &RuleSet) -> bool {
        self.guards.iter().all(|guard| guard.admits(rules, 0))
    }

    /// Returns false if a guard requires the value 0.
    fn may_be_member(&self) -> bool {
        !self.guards.contains(&Guard::Is(0))
    }
}

/// The count of each group counter, at one point of a chain.
type CounterValues = Vec<u32>;
/// The next line if a slot holds 0, and if it does not.
type NextLines = (Relation, Relation);

/// The constraints of one footprint: guards on several slots, and the effects on those slots.
pub struct RelationBuilder<'r> {
    rules: &'r RuleSet,
    order: &'r VariableOrder,
    /// Maps a slot of the model to its slot in the decision diagram (MDD).
    mdd_slot: fn(u32) -> u32,
    /// The constraints of each slot, by its position in the variable order.
    parts: BTreeMap<u32, SlotConstraints>,
    /// The constraints of the slots that are not in the variable order, because they are always 0. They get
    /// no line. Only `pair_relation` checks them.
    always_zero: BTreeMap<u32, SlotConstraints>,
    counters: Vec<GroupCounter>,
    /// Whether some observation can never have its required value.
    is_impossible: bool,
}

impl<'r> RelationBuilder<'r> {
    /// Starts with these observations, and no effects.
    pub fn new(
        rules: &'r RuleSet,
        order: &'r VariableOrder,
        observed: &[(Observation, ValueConstraint)],
    ) -> RelationBuilder<'r> {
        RelationBuilder::with_slot_map(rules, order, |slot| slot, observed)
    }

    /// Like `new`, for a model whose slots are mapped to other slots of the MDD.
    pub fn with_slot_map(
        rules: &'r RuleSet,
        order: &'r VariableOrder,
        mdd_slot: fn(u32) -> u32,
        observed: &[(Observation, ValueConstraint)],
    ) -> RelationBuilder<'r> {
        let (parts, always_zero, counters) = (BTreeMap::new(), BTreeMap::new(), Vec::new());
        let mut builder =
            RelationBuilder { rules, order, mdd_slot, parts, always_zero, counters, is_impossible: false };
        for (observation, constraint) in observed {
            builder.add_observation(*observation, constraint);
        }
        builder
    }

    fn add_observation(&mut self, observation: Observation, constraint: &ValueConstraint) {
        match (observation, constraint.clone()) {
            (Observation::Slot(slot), ValueConstraint::Is(value)) => self.add_guard(slot, Guard::Is(value)),
            (Observation::Slot(slot), ValueConstraint::NotAmong(excluded)) => {
                self.add_guard(slot, Guard::NotAmong(excluded))
            }
            (Observation::View(view), ValueConstraint::Is(result)) => {
                self.add_guard(self.rules.views[view as usize].slot, Guard::View { view, result });
            }
            (Observation::View(view), ValueConstraint::NotAmong(results)) => {
                self.add_guard(self.rules.views[view as usize].slot, Guard::ViewNotAmong { view, results });
            }
            (Observation::Size(group), constraint) => {
                self.add_counter(group, 0, GroupCounter { kind: CounterKind::Size, constraint })
            }
            (Observation::Next { group, after }, ValueConstraint::Is(first)) => {
                self.require_first_member(group, after, first)
            }
            (Observation::Next { group, after }, constraint) => {
                self.add_counter(group, after, GroupCounter { kind: CounterKind::First, constraint });
            }
        }
    }

    /// Returns the constraints of a slot, which are empty at first.
    fn part_mut(&mut self, slot: u32) -> &mut SlotConstraints {
        let mapped_slot = (self.mdd_slot)(slot);
        let entry = if self.order.contains(mapped_slot) {
            self.parts.entry(self.order.position(mapped_slot))
        } else {
            self.always_zero.entry(slot)
        };
        entry.or_insert_with(|| SlotConstraints { slot, ..SlotConstraints::default() })
    }

    fn add_guard(&mut self, slot: u32, guard: Guard) {
        self.part_mut(slot).guards.push(guard);
    }

    /// Requires that the first member of a group after position `after` is at position `first`. Positions
    /// count from 1, and `first` = 0 means that there is no such member.
    ///
    /// This needs no counter. For the group `[a, b, c, d]`, `after` = 1 and `first` = 3, the guards are that
    /// b is 0 and that c is not.
    fn require_first_member(&mut self, group: u32, after: u32, first: u32) {
        let Some((skipped, first)) = self.rules.decode_first_member(group, after, first) else {
            self.is_impossible = true;
            return;
        };
        for &slot in skipped {
            self.add_guard(slot, Guard::Is(0));
        }
        if let Some(first) = first {
            self.add_guard(first, Guard::NonZero);
        }
    }

    /// Adds a counter over the slots of a group after position `after`.
    fn add_counter(&mut self, group: u32, after: u32, counter: GroupCounter) {
        let index = self.counters.len();
        for (position, &slot) in
            self.rules.groups[group as usize].slots.iter().enumerate().skip(after as usize)
        {
            self.part_mut(slot).counters.push((index, position as u32 + 1));
        }
        self.counters.push(counter);
    }

    /// Adds the writes and the blind updates of an outcome.
    pub fn add_effects(&mut self, outcome: u32) {
        let outcome = &self.rules.outcomes[outcome as usize];
        for &(slot, value) in &outcome.writes {
            self.part_mut(slot).effects.push(Effect::Write(value));
        }
        for &update_id in &outcome.blind_updates {
            let update = &self.rules.blind_updates[update_id as usize];
            let effect = Effect::Update { update_id, defined: update.defined_count() as u32 };
            self.part_mut(update.slot).effects.push(effect);
        }
    }

    /// For a refinement mapping: writes a value to a slot of the abstract model, which holds 0 until then.
    pub fn write_abstract(&mut self, slot: u32, value: u32) {
        self.part_mut(slot).abstract_write = Some(value);
    }

    pub fn build_guard(&self, relations: &mut Relations) -> Relation {
        self.build_relation(relations, false)
    }

    pub fn build_transition(&self, relations: &mut Relations) -> Relation {
        self.build_relation(relations, true)
    }

    fn build_relation(&self, relations: &mut Relations, with_effects: bool) -> Relation {
        self.build_chains(&[self.start()], |part, next| self.build_line(relations, part, with_effects, next))
            [0]
    }

    /// Builds one relation without effects for each of `sizes`, in which the last observation has that value.
    ///
    /// That observation must be a group's size under the constraint `Is`. Its counter then starts at the
    /// required size, so the relations differ only in their start, and share their lines.
    pub fn guards_by_size(&self, relations: &mut Relations, sizes: &[u32]) -> Vec<Relation> {
        let mut starts = vec![self.start(); sizes.len()];
        for (start, &size) in starts.iter_mut().zip(sizes) {
            *start.last_mut().expect("a size observation has a counter") = size;
        }
        self.build_chains(&starts, |part, next| self.build_line(relations, part, false, next))
    }

    fn start(&self) -> CounterValues {
        self.counters.iter().map(GroupCounter::start).collect()
    }

    /// Builds one chain of lines for each initial value of the counters. `build_line` builds the line of one
    /// slot.
    ///
    /// A line refers to the next one, so the lines are built from last to first. A forward pass before that
    /// finds the counts for which each slot needs a line. For "exactly one of a and b is a member":
    ///
    /// ```text
    ///             forward: members still needed    backward: next line if the slot is 0, and if it is not
    /// before a    1                                1: ("b with 1", "b with 0")
    /// before b    0 or 1                           0: (IDENTITY, EMPTY_RELATION)
    ///                                              1: (EMPTY_RELATION, IDENTITY)
    /// at the end  0                                0: IDENTITY
    /// ```
    ///
    /// The count 1 is dropped at the end, because no slot remains to supply the member. A count that was
    /// dropped leads to `EMPTY_RELATION`. Without counters, each slot has one empty list of counts, and so
    /// one line.
    fn build_chains(
        &self,
        starts: &[CounterValues],
        mut build_line: impl FnMut(&SlotConstraints, NextLines) -> Relation,
    ) -> Vec<Relation> {
        if self.is_impossible {
            return vec![EMPTY_RELATION; starts.len()];
        }
        let mut counts_by_line = self.list_reachable_counts(starts);
        // The backward pass. `below` has the rest of the chain for each count. At the end of the chain, the
        // counts decide whether the state is admitted.
        let mut below: BTreeMap<CounterValues, Relation> = BTreeMap::new();
        for counts in counts_by_line.pop().expect("there is a start") {
            let is_satisfied =
                self.counters.iter().zip(&counts).all(|(counter, &count)| counter.is_satisfied(count));
            below.insert(counts, if is_satisfied { IDENTITY } else { EMPTY_RELATION });
        }
        for part in self.parts.values().rev() {
            let mut lines = BTreeMap::new();
            for counts in counts_by_line.pop().expect("there are counts before each line") {
                let next = |counts: &CounterValues| below.get(counts).copied().unwrap_or(EMPTY_RELATION);
                let zero = next(&counts);
                let other =
                    self.count_member(part, &counts).map_or(EMPTY_RELATION, |next_values| next(&next_values));
                // If the guards exclude one case, both get the same next line, so that more lines are shared.
                let next_lines = match (part.may_be_zero(self.rules), part.may_be_member()) {
                    (true, true) => (zero, other),
                    (true, false) => (zero, zero),
                    (false, _) => (other, other),
                };
                lines.insert(counts, build_line(part, next_lines));
            }
            below = lines;
        }
        starts.iter().map(|start| below[start]).collect()
    }

    /// The forward pass: returns the counts that can occur before each slot, and after the last one.
    fn list_reachable_counts(&self, starts: &[CounterValues]) -> Vec<Vec<CounterValues>> {
        // `remaining` has the number of slots that each counter has yet to pass.
        let mut counts_by_line: Vec<Vec<CounterValues>> = vec![starts.to_vec()];
        let mut remaining: Vec<u32> =
            (0..self.counters.len()).map(|counter| self.slot_count(counter)).collect();
        for part in self.parts.values() {
            part.counters.iter().for_each(|&(counter, _)| remaining[counter] -= 1);
            let before = counts_by_line.last().expect("there is a start");
            let mut after = Vec::new();
            if part.may_be_zero(self.rules) {
                after.extend_from_slice(before);
            }
            if part.may_be_member() {
                after.extend(before.iter().filter_map(|values| self.count_member(part, values)));
            }
            after.retain(|counts| self.is_satisfiable(counts, &remaining));
            after.sort_unstable();
            after.dedup();
            counts_by_line.push(after);
        }
        counts_by_line
    }

    /// Returns the number of slots that a counter includes.
    fn slot_count(&self, counter: usize) -> u32 {
        let memberships = self.parts.values().flat_map(|part| &part.counters);
        memberships.filter(|&&(other, ..)| other == counter).count() as u32
    }

    /// Returns whether all counters can still meet their constraints, given how many slots remain for each.
    fn is_satisfiable(&self, counts: &CounterValues, remaining: &[u32]) -> bool {
        let mut counters = self.counters.iter().zip(counts).zip(remaining);
        counters.all(|((counter, &count), &remaining)| counter.is_satisfiable(count, remaining))
    }

    /// Returns the counter values after a slot that holds a member.
    fn count_member(&self, part: &SlotConstraints, counts: &CounterValues) -> Option<CounterValues> {
        let mut updated = counts.clone();
        for &(counter, position) in &part.counters {
            updated[counter] = self.counters[counter].after_member(updated[counter], position)?;
        }
        Some(updated)
    }

    fn build_line(
        &self,
        relations: &mut Relations,
        part: &SlotConstraints,
        with_effects: bool,
        (zero, other): NextLines,
    ) -> Relation {
        let effects = if with_effects { part.effects.clone() } else { Vec::new() };
        let next = match part.abstract_write {
            Some(value) => Continuation::Listed(vec![(0, value, zero)]),
            None if zero == other => Continuation::Always(zero),
            None => Continuation::Depends { zero, other },
        };
        // The line is left out if no state gets past the rest of the chain, or if it would neither test nor
        // change its slot.
        match next {
            Continuation::Always(next)
                if next == EMPTY_RELATION || (part.guards.is_empty() && effects.is_empty()) =>
            {
                next
            }
            _ => {
                let slot = (self.mdd_slot)(part.slot);
                relations.add(self.rules, Line { slot, guards: part.guards.clone(), effects, next })
            }
        }
    }
}
