//! Takes the steps from one state of a block: counts them, checks them, and collects their successors.
//!
//! A step in the sleep set is counted and checked, but its successor is not computed. With symmetry
//! reduction, the size of the state's orbit is its `weight` in all counts.

use super::{Block, BlockMode};
use crate::expand::Expander;
use crate::rules::{SleepSet, StepId, UNKNOWN_STEP};
use crate::search::lookups::LookupBatch;
use crate::search::task::Context;
use crate::search::violations;

impl Block {
    /// Expands the current state, or sets the finding if a step raises or there is a deadlock.
    ///
    /// Returns false if there are queries. The state is then not counted, and is expanded again in the next
    /// round. Its first successors may stay in the batch. That does not change the order of new states,
    /// because the next round generates the same ones first.
    pub(super) fn expand(
        &mut self,
        context: &Context,
        expander: &mut Expander,
        batch: &mut LookupBatch,
        state: u32,
    ) -> bool {
        if !self.evaluate_steps(context, expander) {
            return false;
        }
        // The properties have been checked, so a violation now comes from a step.
        if self.detect_violation(context, expander, state) {
            return true;
        }
        if expander.enabled.is_empty() {
            self.tally.terminal += context.snapshot.orbit_size(state);
            self.finding = violations::check_deadlock(context, expander, state);
            if !context.check_deadlock {
                // Like a goal, the first invalid terminal state is reported without ending the search.
                self.record_goals(context, &expander.failed_terminals, state);
            }
            return true;
        }
        self.mode == BlockMode::Inspect || self.take_steps(context, expander, batch, state)
    }

    /// Re-evaluates the steps of the current state. Returns false if there are queries.
    #[inline(always)]
    pub(super) fn evaluate_steps(&mut self, context: &Context, expander: &mut Expander) -> bool {
        let mut misses = Vec::new();
        expander.refresh_steps(context.snapshot, &mut misses);
        if misses.is_empty() {
            return true;
        }
        self.queries.add(&mut misses);
        false
    }

    /// Counts the enabled steps of the current state, and adds their successors to the batch. Returns false
    /// if there are queries.
    #[inline(always)]
    pub(super) fn take_steps(
        &mut self,
        context: &Context,
        expander: &mut Expander,
        batch: &mut LookupBatch,
        state: u32,
    ) -> bool {
        let (snapshot, weight) = (context.snapshot, context.snapshot.orbit_size(state));
        let sleep_set = snapshot.rules.independence.sleep_set(self.last_step(state));
        expander.select_steps(&sleep_set, weight, &mut self.step_counts, &mut self.steps);
        let mut is_complete = true;
        if context.checks_steps() {
            is_complete = self.check_steps(context, expander, batch, state, &sleep_set);
        } else if !batch.take_steps(snapshot, expander, state, &self.steps) {
            expander.find_missing_rules(snapshot, |missing| self.queries.add_missing(missing));
            is_complete = false;
        }
        if !is_complete || self.finding.is_some() {
            self.uncount_steps(expander, &sleep_set, weight);
        }
        is_complete
    }

    #[inline]
    pub(super) fn last_step(&self, state: u32) -> StepId {
        self.last_steps.get((state - self.range.start) as usize).copied().unwrap_or(UNKNOWN_STEP)
    }

    /// Undoes the counting of the current state's steps, by counting them again with the negated weight.
    #[cold]
    fn uncount_steps(&mut self, expander: &Expander, sleep_set: &SleepSet, weight: u64) {
        expander.select_steps(sleep_set, weight.wrapping_neg(), &mut self.step_counts, &mut self.steps);
    }

    /// Checks every step against the refinement and the step properties, up to the first finding. Adds the
    /// successors of those that are not asleep to the batch. Returns false if there are queries.
    #[inline(never)]
    fn check_steps(
        &mut self,
        context: &Context,
        expander: &mut Expander,
        batch: &mut LookupBatch,
        state: u32,
        sleep_set: &SleepSet,
    ) -> bool {
        self.all_steps.clear();
        expander.for_each_step(|step| self.all_steps.push(step));
        if expander.are_known_valid(context.snapshot, self.all_steps.iter().copied())
            && batch.take_steps(context.snapshot, expander, state, &self.steps)
        {
            return true;
        }
        let from = context.refinement.map(|refinement| refinement.abstract_state(context.snapshot, expander));
        let mut is_complete = true;
        for &step in &self.all_steps {
            let target = match expander.apply_outcome(context.snapshot, step.outcome) {
                Ok(target) => target,
                Err(missing) => {
                    self.queries.add_update(missing);
                    is_complete = false;
                    continue;
                }
            };
            let verdict = violations::check_step(
                context,
                expander,
                from.as_ref(),
                (step.outcome, target),
                &mut self.queries,
            );
            // The verdict is `None` if the check needs a query. From then on, the loop only collects queries:
            // the undecided step may fail too, and the finding must be that of the first failing step.
            is_complete &= verdict.is_some();
            if let (Some(Err(violation)), true) = (verdict, is_complete) {
                let picks = expander.picks_of(step.tree, step.branch);
                self.finding = Some(violation.into_finding(context, expander, state, step.tree, picks));
                return true;
            }
            if is_complete && !sleep_set.contains(step.tree, step.id) {
                batch.add(context.snapshot, expander, state, step, target);
            }
        }
        if is_complete {
            expander.record_valid(context.snapshot, &self.all_steps);
        }
        is_complete
    }
}
