//! Checks the properties of one state of a block. The `Expander` has a set of trees for each kind of result:
//!
//! ```text
//! violated    false invariants, and exceptions    the first becomes the block's finding, and ends it
//! goals       true `@sometimes` properties        the first state is recorded for each
//! counters    categories for statistics           the state is counted in the block's `tally`
//! ```

use super::Block;
use crate::expand::{Expander, TreeSet};
use crate::search::task::Context;
use crate::search::violations;

impl Block {
    /// Re-evaluates the properties of the current state. Returns false if there are queries.
    pub(super) fn evaluate_properties(&mut self, context: &Context, expander: &mut Expander) -> bool {
        let mut misses = Vec::new();
        expander.refresh_properties(context.snapshot, &mut misses);
        if misses.is_empty() {
            return true;
        }
        self.queries.add(&mut misses);
        false
    }

    /// Checks the current state, whose properties must be up to date.
    pub(super) fn check_state(&mut self, context: &Context, expander: &Expander, state: u32) {
        if !self.detect_violation(context, expander, state) {
            self.record_goals(context, &expander.goals, state);
            if self.is_initial {
                self.finding = violations::check_initial_state(context, expander, state);
            }
        }
    }

    /// Sets the finding of the current state, and returns whether there is one.
    #[inline]
    pub(super) fn detect_violation(&mut self, context: &Context, expander: &Expander, state: u32) -> bool {
        if expander.violated.is_empty() {
            return false;
        }
        self.finding = violations::check_properties(context, expander, state);
        self.finding.is_some()
    }

    /// Records the goals that hold in the current state, unless an earlier state has reached them.
    pub(super) fn record_goals(&mut self, context: &Context, goals: &TreeSet, state: u32) {
        if goals.is_empty() {
            return;
        }
        let mut from = 0;
        while let Some(tree) = goals.first_from(from) {
            from = tree + 1;
            if !context.snapshot.reached_goals.contains(tree)
                && self.goals.iter().all(|&(goal, _)| goal != tree)
            {
                self.goals.push((tree, state));
            }
        }
    }

    /// Counts the current state in its categories, unless it exceeds a `@bound` or has the `@view` of an
    /// earlier state. It counts once in each category, even if several counters assign it there.
    pub(super) fn count_categories(&mut self, context: &Context, expander: &Expander, state: u32) {
        if expander.counters.is_empty()
            || !expander.exceeded_bounds.is_empty()
            || context.snapshot.merged.contains(state)
        {
            return;
        }
        let trees = std::iter::successors(expander.counters.first_from(0), |tree| {
            expander.counters.first_from(tree + 1)
        });
        let mut categories: Vec<u32> = trees.filter_map(|tree| expander.counter_category(tree)).collect();
        categories.sort_unstable();
        categories.dedup();
        categories
            .into_iter()
            .for_each(|category| self.tally.count_category(category, context.snapshot.orbit_size(state)));
    }
}
