//! What a block does with its later states, while an earlier one waits for Python: it finishes them ahead, or
//! collects their queries too.
//!
//! The `Expander` holds the state in question, and has evaluated its properties.

use super::{Block, BlockMode};
use crate::expand::Expander;
use crate::search::lookups::LookupBatch;
use crate::search::task::Context;
use crate::search::violations;

fn has_nothing_to_report(expander: &Expander) -> bool {
    expander.violated.is_empty() && expander.goals.is_empty() && expander.counters.is_empty()
}

impl Block {
    /// Expands a state while an earlier state waits for Python, which saves evaluating the later state twice.
    /// This applies only to a state that needs no query and has nothing to report: no violation, goal or
    /// category, and at least one step. The initial states may give findings that are not visible here, so
    /// they are excluded.
    ///
    /// Returns whether the state is dealt with for this round. If not, the caller must still collect its
    /// queries.
    pub(super) fn try_expand_ahead(
        &mut self,
        context: &Context,
        expander: &mut Expander,
        batch: &mut LookupBatch,
        state: u32,
    ) -> bool {
        if self.is_initial || self.mode != BlockMode::Expand {
            return false;
        }
        if !self.evaluate_steps(context, expander) {
            return true;
        }
        if !has_nothing_to_report(expander) || expander.enabled.is_empty() {
            return false;
        }
        let position = (state - self.range.start) as usize;
        // If a step fails its checks, that is found again once the earlier states are finished.
        if self.take_steps(context, expander, batch, state) && self.finding.take().is_none() {
            self.finished_ahead.insert(position as u32);
        }
        true
    }

    /// Finishes a state that is not to be expanded, if it has nothing to report. The caller then counts it.
    pub(super) fn try_count_ahead(&mut self, expander: &Expander, state: u32) -> bool {
        let is_finished = !self.is_initial && has_nothing_to_report(expander);
        if is_finished {
            self.finished_ahead.insert(state - self.range.start);
        }
        is_finished
    }

    /// Collects the queries of a state that will be expanded later.
    pub(super) fn collect_queries(&mut self, context: &Context, expander: &mut Expander) {
        if !self.evaluate_steps(context, expander) {
            return;
        }
        if let (false, Some(refinement)) = (expander.enabled.is_empty(), context.refinement) {
            self.queries
                .abstract_states
                .extend(refinement.abstract_state(context.snapshot, expander).into_unexpanded());
        }
        expander.find_missing_rules(context.snapshot, |missing| self.queries.add_missing(missing));
        if self.mode == BlockMode::Expand && context.snapshot.affected.has_direct_checks {
            self.collect_step_queries(context, expander);
        }
    }

    /// Collects the queries of the refinement and the step properties, for each step.
    ///
    /// This is for `has_direct_checks`: Python runs these checks on each single state, without extending a
    /// tree. So every state has queries, and finding them only when it is expanded would take one round for
    /// each state. The verdicts are ignored here, since `check_steps` computes them again in order.
    fn collect_step_queries(&mut self, context: &Context, expander: &mut Expander) {
        let from = context.refinement.map(|refinement| refinement.abstract_state(context.snapshot, expander));
        let abstract_count = self.queries.abstract_states.len();
        for (_, _, outcome) in expander.outcomes() {
            if let Ok(target) = expander.apply_outcome(context.snapshot, outcome) {
                violations::check_step(
                    context,
                    expander,
                    from.as_ref(),
                    (outcome, target),
                    &mut self.queries,
                );
            }
        }
        // Each step may have added a query for the steps of `from`, but the caller has added that already.
        self.queries.abstract_states.truncate(abstract_count);
    }
}
