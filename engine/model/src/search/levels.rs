//! The progress of a breadth-first search: its levels, counts and finding.
//!
//! States are numbered in order of discovery, so a level is a range of numbers. If `Levels::ends` is
//! `[1, 4, 9]`, the levels are `0..1`, `1..4` and `4..9`, and the last is the current one.
//!
//! The blocks of a window run in parallel. `merge_blocks` then adds up their results in the order of their
//! states, up to the first finding. So the result does not depend on which block finished first.

use std::ops::Range;
use std::time::{Duration, Instant};

use dscheck_util::records::Record;

use super::block::{Block, WINDOW_STATES};
use super::journal::RecordKind;
use super::report::{Finding, Tally};
use super::session::{SearchError, Session};
use super::task::Task;
use crate::expand::TreeSet;

/// Many threads need large windows, but the successors of a window take memory. So a window has
/// `WINDOW_STATES` for each this many states of the earlier levels, up to `MAX_WINDOW_GROWTH` times.
const STATES_PER_GROWTH: u64 = 1 << 21;
const MAX_WINDOW_GROWTH: u64 = 8;

pub struct Levels {
    pub tally: Tally,
    /// The goals that were reached, as (tree of the goal, first state) pairs.
    pub goals: Vec<(u32, i64)>,
    /// The number of states at the end of each level.
    pub ends: Vec<u64>,
    /// For each level, the number of states in earlier levels that exceed a bound.
    pruned_before: Vec<u64>,
    /// All states with a smaller number have their successors stored.
    pub expanded: u64,
    /// All states with a smaller number have had their properties checked.
    pub checked: u64,
    /// The last level that was checked completely; -1 if there is none.
    pub depth: i64,
    /// The finding, and the number of its state.
    pub finding: Option<(Finding, u64)>,
    /// Identifies the model and the options, so that a resume can detect a change.
    pub model_digest: u64,
    start_time: Instant,
    /// If the search was resumed, the time that it had taken until then.
    pub previous_elapsed: Duration,
}

/// Maps the number of a state in the session's store to its number in the search. The two differ on a
/// cluster, where that store holds only the states that are being examined.
pub trait Numbering: Fn(u32) -> u64 + Copy {}
impl<F: Fn(u32) -> u64 + Copy> Numbering for F {}

impl Levels {
    pub fn new(model_digest: u64) -> Levels {
        Levels {
            tally: Tally::default(),
            goals: Vec::new(),
            ends: Vec::new(),
            pruned_before: Vec::new(),
            expanded: 0,
            checked: 0,
            depth: -1,
            finding: None,
            model_digest,
            start_time: Instant::now(),
            previous_elapsed: Duration::ZERO,
        }
    }

    /// Starts the next level, which ends before state number `end`.
    pub(crate) fn start_level(&mut self, end: u64) {
        self.ends.push(end);
        self.pruned_before.push(self.tally.pruned);
    }

    pub(crate) fn is_initial(&self) -> bool {
        self.ends.len() == 1
    }

    pub fn current_level(&self) -> Range<u64> {
        let last = self.ends.len() - 1;
        last.checked_sub(1).map_or(0, |previous| self.ends[previous])..self.ends[last]
    }

    /// Returns the unchecked part of the window that contains `state`, which is in the current level. The
    /// windows of a level have one size, and the first begins at its start.
    pub(crate) fn window(&self, state: u64) -> Range<u64> {
        let level = self.current_level();
        let size = u64::from(WINDOW_STATES) * (level.start / STATES_PER_GROWTH).clamp(1, MAX_WINDOW_GROWTH);
        let start = state - (state - level.start) % size;
        start.max(self.checked)..level.end.min(start + size)
    }

    /// Returns the number of states of a level that are known to exceed a bound.
    pub(crate) fn pruned_in(&self, level: usize) -> u64 {
        let until = |level: usize| self.pruned_before.get(level).copied().unwrap_or(self.tally.pruned);
        until(level + 1) - until(level)
    }

    /// Runs the blocks of a window. A finding is kept even if the search is stopped meanwhile.
    pub(crate) fn run_blocks(
        &mut self,
        session: &mut Session,
        blocks: &mut [Block],
        state_number: impl Numbering,
    ) -> Result<(), SearchError> {
        session.run_to_completion(blocks).inspect_err(|_| {
            self.record_finding(blocks, state_number);
        })
    }

    /// Records the first finding of the blocks, and returns whether it did. A finding after an unfinished
    /// block is ignored, since that block might have an earlier one.
    pub(crate) fn record_finding(&mut self, blocks: &mut [Block], state_number: impl Numbering) -> bool {
        let mut finished = blocks.iter_mut().take_while(|block| !block.is_pending());
        let Some(finding) = finished.find_map(|block| block.finding.take()) else { return false };
        let state = state_number(finding.state);
        self.finding = Some((finding, state));
        true
    }

    /// Merges the results of a window that ends before state `end`, up to the first finding.
    pub(crate) fn merge_blocks(
        &mut self,
        session: &mut Session,
        blocks: &mut [Block],
        state_number: impl Numbering,
        end: u64,
    ) {
        for block in blocks {
            self.tally.add(&block.tally);
            self.record_goals(session, block, state_number);
            if let Some(finding) = block.finding.take() {
                let state = state_number(finding.state);
                (self.finding, self.checked) = (Some((finding, state)), state + 1);
                return;
            }
        }
        self.checked = end;
    }

    /// Records the goals that a block has reached, so that they are no longer evaluated.
    pub(crate) fn record_goals(
        &mut self,
        session: &mut Session,
        block: &Block,
        state_number: impl Numbering,
    ) {
        for &(goal, index) in &block.goals {
            if !session.reached_goals.contains(goal) {
                // With symmetry reduction, the same goal for the other nodes is reached at the same depth.
                let symmetric = session.space.symmetric_goals(goal);
                symmetric.into_iter().for_each(|tree| session.reached_goals.insert(tree));
                self.goals.push((goal, state_number(index) as i64));
            }
        }
    }

    pub(crate) fn serialize(&mut self, reached_goals: &mut TreeSet, record: &mut Record) {
        record.serialize_number(&mut self.model_digest);
        self.tally.serialize(record);
        record.serialize_list(&mut self.goals, |(tree, index), record| {
            record.serialize_number(tree);
            record.serialize_number(index);
        });
        reached_goals.serialize(record);
        record.serialize_numbers(&mut self.ends);
        record.serialize_numbers(&mut self.pruned_before);
        record.serialize_number(&mut self.expanded);
        record.serialize_number(&mut self.checked);
        record.serialize_number(&mut self.depth);
        let mut elapsed_millis = (self.previous_elapsed + self.start_time.elapsed()).as_millis() as u64;
        record.serialize_number(&mut elapsed_millis);
        if record.is_reading() {
            self.previous_elapsed = Duration::from_millis(elapsed_millis);
        }
    }

    /// Writes a checkpoint, if the search has a journal.
    pub(crate) fn write_checkpoint(&mut self, session: &mut Session) {
        if session.journal.is_some() {
            let checkpoint = RecordKind::Checkpoint
                .build_record(|record| self.serialize(&mut session.reached_goals, record));
            session.write_journal(|journal, _| journal.write_checkpoint(&checkpoint));
        }
    }
}
