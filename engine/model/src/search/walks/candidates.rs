//! `Candidates`: the steps that may be enabled in the state of one walk.
//!
//! They are all actions, and the deliveries of the messages in flight. A candidate is evaluated when it is
//! drawn. If it is disabled, changes nothing or leaves a bound, it is *idle* until a step changes something
//! that it read.

use crate::expand::{Change, Cursor, ReadMask};
use crate::rules::{RuleSet, Signature};

#[derive(Clone)]
pub struct Candidate {
    pub tree: u32,
    pub signature: Signature,
    /// The slot of its message, if it has one.
    pub guard: Option<u32>,
    /// The length of the walk when the message was sent, or the action became enabled.
    pub since: usize,
    /// How often the walk has taken it since then.
    pub uses: u32,
    pub is_idle: bool,
    /// What has made it idle.
    reads: ReadMask,
}

impl Candidate {
    fn new(rules: &RuleSet, tree: u32, guard: Option<u32>, since: usize) -> Candidate {
        let signature = rules.descriptions.signature(tree);
        Candidate { tree, signature, guard, since, uses: 0, is_idle: false, reads: ReadMask::NOTHING }
    }

    pub fn set_idle(&mut self, reads: ReadMask) {
        (self.is_idle, self.reads) = (true, reads);
    }

    /// Makes an action idle if it is known to be disabled. Schedulers prefer the actions that a step has just
    /// enabled, so this cannot wait until the action is drawn.
    fn test_action(&mut self, rules: &RuleSet, cursor: &mut Cursor) {
        if let Some(reads) = cursor.try_evaluate(rules, self.tree).filter(|_| cursor.results.is_empty()) {
            self.set_idle(reads);
        }
    }
}

#[derive(Default)]
pub struct Candidates {
    /// The actions come first.
    pub all: Vec<Candidate>,
    actions: usize,
}

impl Candidates {
    /// Lists those of the cursor's state. `sent_at` gives `Candidate::since` for a guard.
    pub fn new(rules: &RuleSet, cursor: &mut Cursor, sent_at: impl Fn(u32) -> usize) -> Candidates {
        let actions = rules.index.unguarded.len();
        let mut all = Vec::with_capacity(actions + cursor.entries().len().max(16));
        all.extend(rules.index.unguarded.iter().map(|&tree| Candidate::new(rules, tree, None, 0)));
        all.iter_mut().for_each(|action| action.test_action(rules, cursor));
        for &(slot, value) in cursor.entries() {
            let trees = rules.list_guarded(slot, value);
            all.extend(trees.map(|tree| Candidate::new(rules, tree, Some(slot), sent_at(slot))));
        }
        Candidates { all, actions }
    }

    /// Makes the action that was just taken idle if it would now do nothing, as a flush would. It is then
    /// new again once it has work to do. Call this after `update`.
    pub fn retest(&mut self, rules: &RuleSet, cursor: &mut Cursor, position: usize) {
        let Some(taken) = self.all[..self.actions].get_mut(position) else { return };
        let Some(mut reads) = cursor.try_evaluate(rules, taken.tree) else { return };
        for branch in &cursor.results {
            let Some(outcome) = branch.leaf.outcome() else { return };
            // Even a step without changes can violate a step property.
            if cursor.may_change(rules, outcome) || !rules.index.step_properties.is_empty() {
                return;
            }
            rules.written_slots(outcome).for_each(|slot| reads.add_slot(slot));
        }
        taken.set_idle(reads);
    }

    /// Adapts to step number `depth`, which has led to the cursor's state.
    pub fn update(
        &mut self,
        rules: &RuleSet,
        cursor: &mut Cursor,
        (changes, changed): (&[Change], &ReadMask),
        depth: usize,
    ) {
        for candidate in &mut self.all {
            if candidate.is_idle && candidate.reads.intersects(changed) {
                candidate.is_idle = false;
                if candidate.guard.is_none() {
                    (candidate.since, candidate.uses) = (depth, 0);
                    candidate.test_action(rules, cursor);
                }
            }
        }
        for &Change { slot, before, after } in changes {
            if before != 0 && !rules.index.guarded_by(slot).is_empty() {
                for position in (self.actions..self.all.len()).rev() {
                    if self.all[position].guard == Some(slot) {
                        self.all.swap_remove(position);
                    }
                }
            }
            let trees = rules.list_guarded(slot, after);
            self.all.extend(trees.map(|tree| Candidate::new(rules, tree, Some(slot), depth)));
        }
    }
}
