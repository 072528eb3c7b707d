//! Symbolic fair-cycle detection, as a greatest fixpoint.
//!
//! A liveness property is violated if a fair run can stay forever in a region, such as the states that lack
//! the goal. Suppose that the region is {a, b}, with a step from a to b, and that `finish` is weakly fair, is
//! enabled in both, and leaves the region. Neither state can reach a state of the region that disables
//! `finish`, or a step of it that stays inside. So both are removed, and the property holds.
//!
//! In general, states that cannot meet a fairness obligation within the region are removed until nothing
//! changes (Emerson and Lei, "Efficient model checking in fragments of the propositional mu-calculus", 1986):
//!
//! * For a weakly fair action, a state must reach a step of the action or a state that disables it.
//! * A state that enables a strongly fair action must reach a step of it (after Kesten, Pnueli and Raviv,
//!   "Algorithmic verification of linear temporal logic specifications", 1998).
//!
//! If any states remain, they contain a fair run: each reaches a bottom strongly connected component, in
//! which every obligation can be met infinitely often. Conversely, a state that a fair run visits infinitely
//! often is never removed.
//!
//! A run may repeat one state forever, unless fairness forbids that. A step that changes nothing does not
//! count as taking an action.

use super::mdd::{EMPTY, SetId};
use super::preimage::Preimage;
use super::relation::Relation;
use super::space::SymbolicSpace;
use crate::liveness::Fairness;

pub struct FairStates {
    /// The states that remain. A fair run can stay in the region forever from each of them.
    pub states: SetId,
    /// A subset that all of `states` can reach, in which few weakly fair actions are enabled. A cycle there
    /// has few obligations to meet, and so tends to be a short counterexample.
    pub quiescent: SetId,
}

/// An action with a fairness assumption.
struct FairAction {
    /// The union of the action's steps.
    steps: Relation,
    /// The states that enable it.
    enabled: SetId,
}

struct Fixpoint<'s> {
    preimage: Preimage<'s>,
    weak: Vec<FairAction>,
    strong: Vec<FairAction>,
    /// The states of which a run must visit one infinitely often.
    recurrent: SetId,
    /// As in `FairStates`.
    quiescent: SetId,
}

impl SymbolicSpace {
    /// Returns the states from which a fair run can stay in `region` and visit `recurrent` infinitely often.
    /// `reachable` is the set of all states, and `fairness` is indexed by tree.
    pub fn find_fair_states(
        &mut self,
        reachable: SetId,
        region: SetId,
        recurrent: SetId,
        fairness: &[Fairness],
    ) -> FairStates {
        let (mut preimage, mut states) = (Preimage::new(self), region);
        let (mut weak, mut strong) = (Vec::new(), Vec::new());
        for (tree, &fairness) in fairness.iter().enumerate() {
            if fairness == Fairness::None || states == EMPTY {
                continue;
            }
            let steps = preimage.space.step_relation(tree as u32);
            let enabled = preimage.under_relation(states, reachable, steps, false);
            if enabled == states {
                // The action is enabled in all remaining states, so a fair run must take it, whether it is
                // weakly or strongly fair. Keeping only the states that can reach such a step often leaves
                // none, and the other actions are then skipped.
                let taking = preimage.under_relation(states, states, steps, false);
                states = preimage.closure(states, taking, 0);
            }
            if enabled != EMPTY {
                let actions = if fairness == Fairness::Weak { &mut weak } else { &mut strong };
                actions.push(FairAction { steps, enabled });
            }
        }
        let mut fixpoint = Fixpoint { preimage, weak, strong, recurrent, quiescent: states };
        let states = fixpoint.compute(states);
        FairStates { states, quiescent: fixpoint.quiescent }
    }
}

impl Fixpoint<'_> {
    /// Removes states until each of the rest can reach a recurrent state and meet every obligation.
    fn compute(&mut self, mut states: SetId) -> SetId {
        loop {
            let recurrent = self.preimage.space.intersection(states, self.recurrent);
            let mut remaining = self.preimage.closure(states, recurrent, 0);
            remaining = self.apply_weak_fairness(remaining);
            remaining = self.apply_strong_fairness(remaining);
            if remaining == states || self.preimage.space.is_aborted() {
                return remaining;
            }
            states = remaining;
        }
    }

    /// Removes the states from which a weakly fair action stays enabled and cannot be taken.
    ///
    /// Throughout, every one of `states` can reach `quiescent`. That allows two shortcuts. Take the states
    /// a -> b -> c, with `quiescent` = {a, b, c} at first:
    ///
    /// ```text
    /// enabled in   quiescent before   what happens
    /// a and b      {a, b, c}          all reach c, which disables the action; `quiescent` becomes {c}
    /// a            {c}                c disables this action too, so nothing has to be computed
    /// c            {c}                no shortcut: find the states that disable or take the action
    /// ```
    fn apply_weak_fairness(&mut self, mut states: SetId) -> SetId {
        self.quiescent = states;
        // Actions are numbered as the search discovers them, so later ones tend to happen later in a run. In
        // reverse order, one removal therefore often leads to the next within the same pass.
        for FairAction { steps, enabled } in self.weak.iter().rev() {
            let still_quiescent = self.preimage.space.difference(self.quiescent, *enabled);
            // The obligation is met if the action is disabled in all of `quiescent`, or in a part of that set
            // which every state can reach too.
            if still_quiescent == self.quiescent {
                continue;
            }
            if self.preimage.closure(states, still_quiescent, 0) == states {
                self.quiescent = still_quiescent;
                continue;
            }
            let disabled = self.preimage.space.difference(states, *enabled);
            let taking = self.preimage.under_relation(states, states, *steps, false);
            let satisfied = self.preimage.space.union(disabled, taking);
            let remaining = self.preimage.closure(states, satisfied, 0);
            if remaining != states {
                // The paths to `quiescent` may have led through removed states, so it starts again.
                (states, self.quiescent) = (remaining, remaining);
            }
        }
        states
    }

    /// Removes the states that enable a strongly fair action but cannot reach a step of it.
    fn apply_strong_fairness(&mut self, mut states: SetId) -> SetId {
        for FairAction { steps, enabled } in self.strong.iter().rev() {
            let enabling = self.preimage.space.intersection(states, *enabled);
            if enabling != EMPTY {
                let taking = self.preimage.under_relation(states, states, *steps, false);
                let can_take = self.preimage.closure(states, taking, 0);
                let starving = self.preimage.space.difference(enabling, can_take);
                states = self.preimage.space.difference(states, starving);
            }
        }
        states
    }
}
