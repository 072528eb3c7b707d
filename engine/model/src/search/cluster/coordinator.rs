//! The coordinator of a distributed breadth-first search. It runs Python and directs the workers.
//!
//! All states are in its `StateArchive` on disk. The store of its `Session` holds only the states that it is
//! examining.
//!
//! The result, including its counts, must equal that of a search on one machine, which stops in the window of
//! its first finding. So a round consists of whole windows, and deferred states are processed in the blocks
//! that they would have there. Suppose that a round has the windows A, B and C, and that `process_deferred`
//! meets a finding in B. The workers have already gone beyond it, so their results are dropped, and they
//! repeat the round with A alone. The coordinator then runs B by itself, up to the finding.
//!
//! If a worker is lost, all are replaced, `redistribute` restores their visited sets, and the round is
//! repeated.

use std::io;
use std::ops::Range;
use std::path::Path;

use dscheck_util::budget::StopReason;
use dscheck_util::records::Record;

use super::archive::{EncodedSegment, SEGMENT_STATES, StateArchive};
use super::messages::{Command, SliceResult};
use super::pool::{Transport, WorkerPool};
use crate::search::block::{BLOCK_STATES, Block, BlockMode};
use crate::search::journal::RecordKind;
use crate::search::levels::Levels;
use crate::search::{SearchError, Session, StateBackend, StateSpace};
use crate::store::MAX_STATES;

pub struct Coordinator {
    pool: WorkerPool,
    archive: StateArchive,
    /// The memory that states use on all workers together.
    bytes: u64,
}

impl Coordinator {
    /// Creates a coordinator that stores the states in a temporary file in `folder`.
    pub fn new(transport: Box<dyn Transport>, folder: &Path) -> io::Result<Coordinator> {
        Ok(Coordinator { pool: WorkerPool::new(transport), archive: StateArchive::new(folder)?, bytes: 0 })
    }

    /// Sends each stored state to the worker that owns its hash, after the workers have been replaced.
    fn redistribute(&mut self, session: &mut Session) -> Result<(), SearchError> {
        let (total, per_round) = (self.archive.len(), self.pool.states_per_worker * self.pool.size as u64);
        for start in (0..total).step_by(per_round as usize) {
            let part = self.pool.split(start..total.min(start + per_round));
            self.pool
                .send::<()>(session, |worker| Command::Redistribute(self.archive.read_range(part(worker))))?;
            self.exchange(session)?;
            session.poll()?;
        }
        Ok(())
    }

    /// Has the workers process some windows. Counts and states are committed only at the end, so a round can
    /// be retried.
    fn run_round(
        &mut self,
        session: &mut Session,
        levels: &mut Levels,
        mode: BlockMode,
    ) -> Result<(), SearchError> {
        if self.pool.ensure_started()? {
            self.redistribute(session)?;
        }
        let per_round = self.pool.states_per_worker * self.pool.size as u64;
        let last = levels.current_level().end.min(levels.checked + per_round) - 1;
        let (mut end, mut finding_window) = (levels.window(last).end, None);
        // A local search stops in the window of a finding, so the round is redone without that window and
        // later ones.
        let results = loop {
            match self.delegate(session, levels, mode, end)? {
                Ok(results) => break results,
                Err(window) => (end, finding_window) = (window.start, Some(window)),
            }
        };
        if mode == BlockMode::Expand {
            self.exchange(session)?;
            levels.expanded = end;
        }
        results.iter().for_each(|result| levels.tally.add(&result.tally));
        levels.checked = end;
        let Some(window) = finding_window else { return Ok(()) };
        // Load the window of the finding into the empty store, where state number `end` gets the index 0.
        session.clear();
        self.fetch(session, window.clone())?;
        // Python plans its work by this measure of the search's size, so it must be as in a local search.
        session.window_end = window.end;
        let state_number = |index: u32| end + u64::from(index);
        let mut blocks = Block::split_window(0..(window.end - end) as u32, mode, levels.is_initial());
        // Running the blocks may extend the rules, so the workers must get them again with the next command.
        self.pool.is_up_to_date = false;
        levels.run_blocks(session, &mut blocks, state_number)?;
        levels.merge_blocks(session, &mut blocks, state_number, window.end);
        Ok(())
    }

    /// Has the workers process the unchecked states before `end`. The inner result is their counts, or else
    /// the first window with a finding.
    fn delegate(
        &mut self,
        session: &mut Session,
        levels: &mut Levels,
        mode: BlockMode,
        end: u64,
    ) -> Result<Result<Vec<SliceResult>, Range<u64>>, SearchError> {
        let (part, is_initial) = (self.pool.split(levels.checked..end), levels.is_initial());
        let begin =
            |worker| Command::Begin { states: self.archive.read_range(part(worker)), mode, is_initial };
        let mut results: Vec<SliceResult> = self.pool.send(session, begin)?;
        while results.iter().any(|result| !result.deferred_numbers.is_empty()) {
            // `process_deferred` extends the rules, and `send` then passes them on to the workers.
            self.pool.is_up_to_date = false;
            if let Some(window) = process_deferred(session, levels, mode, &results)? {
                return Ok(Err(window));
            }
            results = self.pool.send(session, |_| Command::Continue)?;
        }
        Ok(Ok(results))
    }

    /// Routes the successors to their owners, and stores the new ones.
    fn exchange(&mut self, session: &mut Session) -> Result<(), SearchError> {
        let outputs = self.pool.exchange()?;
        self.bytes = outputs.iter().map(|output| output.bytes).sum();
        for mut segment in outputs.into_iter().flat_map(|output| output.segments) {
            self.archive.add(&segment)?;
            session.write_journal(|journal, _| {
                journal.write(&RecordKind::States.build_record(|record| segment.serialize(record)))
            });
        }
        Ok(())
    }

    /// Loads archived states into the session's store.
    fn fetch(&self, session: &mut Session, states: Range<u64>) -> Result<(), SearchError> {
        let (roots, orbit_sizes) = self.archive.read_range(states).unpack(&mut session.space)?;
        session.space.append(&roots, &orbit_sizes);
        Ok(())
    }
}

/// Processes the deferred states, so that Python learns the rules that they lack, and records their goals.
/// Returns the first window with a finding.
///
/// The other states need nothing from Python, so it receives the same queries as in a local search.
fn process_deferred(
    session: &mut Session,
    levels: &mut Levels,
    mode: BlockMode,
    results: &[SliceResult],
) -> Result<Option<Range<u64>>, SearchError> {
    session.clear();
    for result in results {
        session.space.insert_packed(&result.deferred);
    }
    // The store holds only the deferred states, in order. These translate between its indices and state
    // numbers.
    let numbers: Vec<u64> =
        results.iter().flat_map(|result| result.deferred_numbers.iter().copied()).collect();
    let state_number = |index: u32| numbers[index as usize];
    let count_before = |state: u64| numbers.partition_point(|&number| number < state) as u32;
    let mut next = 0;
    while let Some(&state) = numbers.get(next) {
        // Each block gets only its deferred states. With blocks of 512 states, the deferred numbers 3, 40 and
        // 600 give blocks with the indices 0..2 and 2..3, and the window's other blocks are empty.
        let window = levels.window(state);
        session.window_end = window.end;
        let block =
            |start: u64| count_before(start)..count_before(window.end.min(start + u64::from(BLOCK_STATES)));
        let ranges = window.clone().step_by(BLOCK_STATES as usize).map(block);
        let mut blocks: Vec<Block> =
            ranges.map(|range| Block::new(range, mode, levels.is_initial())).collect();
        levels.run_blocks(session, &mut blocks, state_number)?;
        if levels.record_finding(&mut blocks, state_number) {
            return Ok(Some(window));
        }
        blocks.iter().for_each(|block| levels.record_goals(session, block, state_number));
        next = count_before(window.end) as usize;
    }
    Ok(None)
}

impl StateBackend for Coordinator {
    fn begin(&mut self, session: &mut Session) -> Result<(), SearchError> {
        let space = &session.space;
        let orbit_sizes =
            (0..space.store.len()).map(|state| space.count_represented(state..state + 1) as u32).collect();
        Ok(self.archive.add(&EncodedSegment::new(space.pack_all(), [], orbit_sizes))?)
    }

    fn replay_record(
        &mut self,
        _: &mut Session,
        _: RecordKind,
        record: &mut Record,
    ) -> Result<(), SearchError> {
        let mut segment = EncodedSegment::default();
        segment.serialize(record);
        Ok(self.archive.add(&segment)?)
    }

    /// Runs one round. `handle_loss` returns `None` if a worker was lost, and the round is then repeated.
    fn advance(
        &mut self,
        session: &mut Session,
        levels: &mut Levels,
        mode: BlockMode,
    ) -> Result<(), SearchError> {
        loop {
            let attempt = self.run_round(session, levels, mode);
            if self.pool.handle_loss(attempt)?.is_some() {
                return Ok(());
            }
        }
    }

    fn load_into_memory(&self, session: &mut Session) -> Result<(), SearchError> {
        let total = self.archive.len();
        session.clear();
        if total > MAX_STATES || !session.has_room_for(total as usize) {
            return Err(StopReason::Memory.into());
        }
        for start in (0..total).step_by(16 * SEGMENT_STATES) {
            self.fetch(session, start..total.min(start + 16 * SEGMENT_STATES as u64))?;
            session.poll()?;
        }
        Ok(())
    }

    fn len(&self, _: &StateSpace) -> u64 {
        self.archive.len()
    }

    fn count_represented(&self, _: &StateSpace, states: Range<u64>) -> u64 {
        self.archive.represented_before(states.end) - self.archive.represented_before(states.start)
    }

    fn bytes(&self, _: &StateSpace) -> u64 {
        self.bytes
    }

    /// Slots that were added after the state was archived are 0.
    fn values(&self, space: &StateSpace, state: u64) -> Vec<u32> {
        let mut values = self.archive.values(state);
        values.resize(space.layout.fields.len(), 0);
        values
    }

    fn parent(&self, state: u64) -> Option<u64> {
        self.archive.parent(state)
    }
}
