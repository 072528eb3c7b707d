//! A block: the task in which one thread checks and expands up to 512 stored states.
//!
//! For each state, in order, a block evaluates the properties, lists the enabled steps and looks up their
//! successors. Its results are counts, the successors that are not stored yet, and the first finding, at
//! which it stops.
//!
//! If a state needs a query, the block is *blocked*. A round trip to Python for each query would be slow, so
//! the block goes on through the later states:
//!
//! ```text
//! state   what it needs     first call of `advance`       second call, after Python's replies
//! 100     nothing           finished
//! 101     a query           its query is collected        finished
//! 102     nothing           finished ahead                skipped
//! 103     a query           its query is collected        finished
//! ```
//!
//! The result must be that of handling the states strictly in order. So a state is *finished ahead* only if
//! it has nothing to report, and the successors are sorted by parent at the end. If an earlier state then
//! turns out to have a finding, the block starts over.
//!
//! The loop is `process_states`. Its parts are in:
//!
//! * `properties`: checks one state.
//! * `steps`: counts, checks and takes its steps.
//! * `ahead`: handles the later states of a blocked block.

mod ahead;
mod properties;
mod steps;

use std::ops::Range;

use dscheck_util::bit_set::FixedBitSet;
use serde::{Deserialize, Serialize};

use super::lookups::{LookupBatch, Successors};
use super::report::{Finding, Tally};
use super::task::{Context, Queries, Task};
use crate::expand::{BitmapIndex, EnabledSteps, Expander, Step, StepCounts};
use crate::rules::StepId;

pub const BLOCK_STATES: u32 = 512;
pub const WINDOW_STATES: u32 = 64 * BLOCK_STATES;

/// The work that is done on each state of a block.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum BlockMode {
    /// Check properties only. This is for the states at the depth limit.
    Check,
    /// Check properties and generate successors.
    Expand,
    /// Check properties, deadlock and exceptions in steps, but generate no successors.
    Inspect,
}

impl BlockMode {
    /// Returns the mode for the rest of a breadth-first level, once a step from that level is known to
    /// violate a property. The search will end, so it needs no more successors. But a finding in a state of
    /// the level would have a shorter trace than that step, so the remaining states are still checked.
    pub(crate) fn without_steps(self) -> BlockMode {
        match self {
            BlockMode::Check => BlockMode::Check,
            BlockMode::Expand | BlockMode::Inspect => BlockMode::Inspect,
        }
    }
}

pub struct Block {
    /// The numbers of its states.
    pub range: Range<u32>,
    /// The step that first reached each state of the range, for its sleep set; empty if they are unknown.
    pub last_steps: Vec<StepId>,
    /// The first unfinished state.
    next: u32,
    /// The later states that are finished too, by their position in the range. See `try_expand_ahead`.
    finished_ahead: FixedBitSet<{ BLOCK_STATES as usize / 64 }>,
    mode: BlockMode,
    /// Whether the range holds initial states, which a refinement must map to initial states of the abstract
    /// model.
    is_initial: bool,
    pub successors: Successors,
    pub tally: Tally,
    pub finding: Option<Finding>,
    /// The goals that were reached, as (tree, first state) pairs.
    pub goals: Vec<(u32, u32)>,
    queries: Queries,
    /// On a worker of a cluster: the states that it leaves to the coordinating process, because they have a
    /// query, a goal or a finding. So such a block is never blocked. `None` in any other search.
    pub deferred: Option<Vec<u32>>,
    /// The steps that are not in `tally` yet.
    step_counts: StepCounts,
    /// Buffers for the steps of the current state, and for those whose successors are needed.
    all_steps: Vec<Step>,
    steps: Vec<Step>,
}

impl Block {
    pub fn new(range: Range<u32>, mode: BlockMode, is_initial: bool) -> Block {
        Block {
            next: range.start,
            range,
            finished_ahead: Default::default(),
            mode,
            is_initial,
            last_steps: Vec::new(),
            successors: Successors::default(),
            step_counts: StepCounts::default(),
            tally: Tally::default(),
            finding: None,
            goals: Vec::new(),
            queries: Queries::default(),
            deferred: None,
            all_steps: Vec::new(),
            steps: Vec::new(),
        }
    }

    pub(crate) fn split_window(window: Range<u32>, mode: BlockMode, is_initial: bool) -> Vec<Block> {
        let starts = window.clone().step_by(BLOCK_STATES as usize);
        starts
            .map(|from| Block::new(from..window.end.min(from.saturating_add(BLOCK_STATES)), mode, is_initial))
            .collect()
    }
}

impl Task for Block {
    const NEEDS_WORDS: bool = false;
    const IS_EXPLORING: bool = true;

    fn advance(&mut self, context: &Context, expander: &mut Expander) {
        self.step_counts = StepCounts::new(context.snapshot.rules.forest.trees.len());
        let mut batch = LookupBatch::new(std::mem::take(&mut self.successors));
        let ran_ahead = !self.finished_ahead.is_empty();
        self.process_states(context, expander, &mut batch);
        batch.look_up(context.snapshot, expander);
        self.successors = batch.successors;
        self.successors.candidates.shrink_to_fit(); // all blocks of a window are in memory at once
        self.tally.add_steps(&std::mem::take(&mut self.step_counts));
        if ran_ahead && self.finding.is_some() {
            // The states that were finished ahead may come after the finding, and must not be counted.
            self.restart();
            self.advance(context, expander);
        } else if !self.is_pending()
            && !self.successors.candidates.is_sorted_by_key(|candidate| candidate.parent)
        {
            // A state that was tried ahead may have left successors, even if it was not finished.
            self.successors.candidates.sort_by_key(|candidate| candidate.parent);
        }
    }

    fn is_pending(&self) -> bool {
        self.finding.is_none() && self.next < self.range.end
    }

    fn indexable_states(&self) -> usize {
        if !self.is_pending() || !self.is_indexable() {
            return 0;
        }
        (self.range.end - self.next).min(self.range.len() as u32 - self.finished_ahead.count()) as usize
    }

    fn has_finding(&self) -> bool {
        self.finding.is_some()
    }

    fn take_queries(&mut self) -> Queries {
        std::mem::take(&mut self.queries)
    }

    fn restart(&mut self) {
        let last_steps = std::mem::take(&mut self.last_steps);
        *self = Block { last_steps, ..Block::new(self.range.clone(), self.mode, self.is_initial) };
    }
}

impl Block {
    /// Processes the unfinished states, until all are done or there are enough queries.
    fn process_states(&mut self, context: &Context, expander: &mut Expander, batch: &mut LookupBatch) {
        // After the first state with a query, the remaining states are scanned for more queries.
        let mut is_blocked = false;
        let bitmap_index = context.snapshot.bitmap_index.filter(|_| self.is_indexable());
        let mut enabled = bitmap_index.map(BitmapIndex::new_step_set);
        for state in self.next..self.range.end {
            if context.should_stop(state) {
                break;
            }
            let position = (state - self.range.start) as usize;
            if self.finished_ahead.contains(position as u32) {
                self.next += u32::from(!is_blocked);
                continue;
            }
            expander.load(context.snapshot, state);
            // The fast path. It finishes only states that the general path would finish too, so the queries
            // do not depend on this thread's caches.
            if let Some(enabled) = enabled.as_mut()
                && self.try_with_index(context, expander, batch, enabled, state)
            {
                if is_blocked {
                    self.finished_ahead.insert(position as u32);
                } else {
                    self.next = state + 1;
                }
                continue;
            }
            // The general path: first the properties, and then the steps.
            expander.mark_stale_trees(context.snapshot);
            let mut is_done = self.evaluate_properties(context, expander);
            if is_done && !is_blocked {
                self.check_state(context, expander, state);
            }
            if self.try_defer(state, is_done) {
                continue;
            }
            if is_done && self.finding.is_none() {
                let exceeds_bound = !expander.exceeded_bounds.is_empty();
                let is_merged = context.snapshot.merged.contains(state);
                let is_only_counted = !is_merged && (exceeds_bound || self.mode == BlockMode::Check);
                // A blocked block must not count a state that it will visit again in its next round.
                let must_wait = is_blocked && is_only_counted && !self.try_count_ahead(expander, state);
                match self.mode {
                    _ if is_merged || must_wait => {}
                    _ if exceeds_bound => self.tally.pruned += context.snapshot.orbit_size(state),
                    BlockMode::Check => self.tally.at_depth_limit += context.snapshot.orbit_size(state),
                    BlockMode::Expand | BlockMode::Inspect if is_blocked => {
                        if !self.try_expand_ahead(context, expander, batch, state) {
                            self.collect_queries(context, expander);
                        }
                    }
                    BlockMode::Expand | BlockMode::Inspect => {
                        is_done = self.expand(context, expander, batch, state)
                    }
                }
            }
            if self.try_defer(state, is_done) {
                continue;
            }
            is_blocked |= !is_done;
            if is_blocked && self.queries.is_full() {
                break;
            }
            if !is_blocked {
                self.count_categories(context, expander, state);
                self.next = state + 1;
                if self.finding.is_some() {
                    break;
                }
            }
        }
        if let Some(enabled) = &mut enabled {
            enabled.flush_counts(&mut self.step_counts);
        }
    }

    /// Returns whether the fast path, `try_with_index`, can handle this block's states.
    fn is_indexable(&self) -> bool {
        !self.is_initial && self.mode != BlockMode::Inspect
    }

    /// Processes the current state with the bitmap index, which handles only states with nothing to report.
    ///
    /// Returns false if the state needs a query or has something to report, so that the general path must
    /// process it. Its first successors may then stay in the batch, as in `expand`.
    #[inline]
    fn try_with_index(
        &mut self,
        context: &Context,
        expander: &mut Expander,
        batch: &mut LookupBatch,
        enabled: &mut EnabledSteps,
        state: u32,
    ) -> bool {
        let (snapshot, weight) = (context.snapshot, context.snapshot.orbit_size(state));
        if snapshot.merged.contains(state) || expander.has_exceptional_property(snapshot, enabled.index) {
            return false;
        }
        if self.mode == BlockMode::Check {
            self.tally.at_depth_limit += weight;
            return true;
        }
        if !enabled.find(snapshot, expander.words())
            || (context.checks_steps() && !expander.are_known_valid(snapshot, enabled.iter()))
        {
            return false;
        }
        enabled.select_awake(snapshot.rules, self.last_step(state), &mut self.steps);
        let is_complete = batch.take_steps(snapshot, expander, state, &self.steps);
        if is_complete {
            enabled.count(weight, &mut self.step_counts);
        }
        is_complete
    }

    /// On a cluster worker, defers a state that needs the coordinator. `is_done` is false if the state has a
    /// query. Returns whether it was deferred.
    #[inline]
    fn try_defer(&mut self, state: u32, is_done: bool) -> bool {
        let Some(deferred) = &mut self.deferred else { return false };
        if is_done && self.finding.is_none() && self.goals.is_empty() {
            return false;
        }
        deferred.push(state);
        (self.finding, self.goals, self.queries) = Default::default();
        self.next = state + 1;
        true
    }
}
