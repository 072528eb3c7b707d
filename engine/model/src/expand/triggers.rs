//! An index from a slot's new value to the decision trees that must be evaluated again.
//!
//! When the expander moves from one state to the next, a few slots change. In general, each tree that
//! observes one of them must be walked again. But many trees are decided by the first slot that they read.
//! Suppose that `s1.role` changes to "follower":
//!
//! ```text
//! tree                                           effect of the change
//! a step that first requires a leader s1         disabled, without a walk
//! an invariant "if s1 is the leader, then ..."   none: it holds
//! any other tree that observes s1.role           stale: it needs a walk
//! ```
//!
//! The trees and the slots grow during the search. So `Triggers::update` must be called after the rules have
//! changed, and before the next `get`.

use crate::rules::{Leaf, Observation, RuleSet, Slot, TreeKind};

/// A slot with more values than this has the same triggers for all of them: every observer becomes stale.
const MAX_TABULATED_VALUES: u32 = 64;
/// Replaces `MAX_TABULATED_VALUES` for a slot if some tree begins by reading a `View` of it, such as the head
/// of a queue.
const MAX_VIEWED_VALUES: u32 = 1 << 12;
/// `MAX_VIEWED_VALUES` applies only to slots that at most this many trees observe. With more, the table would
/// take too long to rebuild.
const MAX_VIEWERS: usize = 16;

/// The effects of a slot's new value on 64 consecutive trees.
#[derive(Default, Clone, Copy)]
pub struct Trigger {
    /// Bit b of the masks stands for tree `64 * word + b`.
    pub word: u32,
    /// Trees that must be walked again if their last walk read the slot. The expander tests that.
    pub stale: u64,
    /// Steps that are disabled by this value alone.
    pub disabled: u64,
}

#[derive(Default)]
struct SlotTriggers {
    /// The triggers of value 0, then those of value 1, and so on.
    triggers: Vec<Trigger>,
    /// The number of triggers of each value.
    per_value: u32,
    /// The number of tabulated values; 1 if the triggers apply to all values.
    values: u32,
    /// The limit on `values` for this slot; 0 until `update` has chosen it.
    max_values: u32,
}

impl SlotTriggers {
    /// Adds the triggers of the values that the slot has gained.
    fn update(&mut self, rules: &RuleSet, slot: u32) {
        let Slot { size, ref observers, .. } = rules.slots[slot as usize];
        if self.max_values == 0 {
            let starts_with_view = |&tree: &u32| {
                matches!(rules.forest.first_observation(tree), Some(Observation::View(_)))
                    && rules.first_slot(tree) == Some(slot)
            };
            let is_viewed = observers.len() <= MAX_VIEWERS && observers.iter().any(starts_with_view);
            self.max_values = if is_viewed { MAX_VIEWED_VALUES } else { MAX_TABULATED_VALUES };
        }
        // A table of one entry is built without regard to the value, so it stays valid as the slot grows.
        let values = if size <= self.max_values { size } else { 1 };
        if values == self.values {
            return;
        }
        // That single entry is not the entry of value 0. So a change to or from it needs a new table, whereas
        // a table by value is only extended.
        if values == 1 || self.values == 1 {
            (self.triggers, self.values) = (Vec::new(), 0);
        }
        for value in self.values..values {
            self.triggers.extend(build_triggers(rules, slot, (values > 1).then_some(value)));
        }
        (self.values, self.per_value) = (values, self.triggers.len() as u32 / values);
    }
}

#[derive(Default)]
pub struct Triggers {
    slots: Vec<SlotTriggers>,
    /// The number of entries of `RuleSet::changed_slots` that have been handled.
    changes_seen: usize,
}

impl Triggers {
    pub(crate) fn update(&mut self, rules: &RuleSet) {
        self.slots.resize_with(rules.slots.len(), SlotTriggers::default);
        for &slot in &rules.changed_slots[self.changes_seen..] {
            self.slots[slot as usize] = SlotTriggers::default();
        }
        self.changes_seen = rules.changed_slots.len();
        (0..).zip(&mut self.slots).for_each(|(slot, triggers)| triggers.update(rules, slot));
    }

    #[inline]
    pub fn get(&self, slot: u32, value: u32) -> &[Trigger] {
        let slot = &self.slots[slot as usize];
        // `min` selects the single entry of a slot that is not tabulated by value.
        &slot.triggers[(value.min(slot.values - 1) * slot.per_value) as usize..][..slot.per_value as usize]
    }
}

/// Returns one trigger for each word that has observers of the slot. Without a `value`, all of them are
/// stale.
fn build_triggers(rules: &RuleSet, slot: u32, value: Option<u32>) -> impl Iterator<Item = Trigger> {
    rules.slots[slot as usize].observers.chunk_by(|tree, next| tree / 64 == next / 64).map(move |trees| {
        let mut trigger = Trigger { word: trees[0] / 64, ..Trigger::default() };
        for &tree in trees {
            let is_first_slot = rules.first_slot(tree) == Some(slot);
            // The leaf that the tree reaches by this value alone, if there is one.
            let leaf = value.filter(|_| is_first_slot).and_then(|value| rules.first_leaf(tree, value));
            match (rules.forest.trees[tree as usize].kind, leaf) {
                (TreeKind::Step, Some(Leaf::Disabled)) => trigger.disabled |= 1 << (tree % 64),
                // The property holds. If it held in the previous state too, its result is unchanged. If it
                // was violated, the expander has already made it stale, in `recheck_violated`.
                (
                    TreeKind::Always | TreeKind::StepSymmetry(_) | TreeKind::PropertySymmetry(_),
                    Some(Leaf::Outcome(1)),
                ) => {}
                _ => trigger.stale |= 1 << (tree % 64),
            }
        }
        trigger
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A step that is disabled by its slot's first value must be triggered by any later value.
    #[test]
    fn a_slot_may_grow_by_any_number_of_values_at_once() {
        for size in [2, MAX_TABULATED_VALUES, MAX_TABULATED_VALUES + 1, 1000] {
            let mut rules = RuleSet::default();
            let slot = rules.add_slot(false);
            let tree = rules.forest.add_tree(TreeKind::Step);
            let observation = i64::from(rules.intern_observation(Observation::Slot(slot)));
            rules.learn(tree, &[(observation, 0)], Leaf::Disabled).expect("the tree is empty");
            let mut triggers = Triggers::default();
            triggers.update(&rules);
            rules.grow_slot(slot, size);
            triggers.update(&rules);
            assert_eq!(triggers.get(slot, size - 1)[0].stale, 1, "size {size}");
        }
    }
}
