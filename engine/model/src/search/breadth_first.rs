//! Level-by-level breadth-first search, independent of where the states are stored.
//!
//! `BreadthFirst::run` takes the initial states, and returns a `Report`. States are numbered in order of
//! discovery, so a level is a range of numbers, and no queue is needed:
//!
//! ```text
//! level 0: states 0..1     expanding them stores 1..4
//! level 1: states 1..4     expanding them stores 4..9
//! level 2: states 4..9     expanding them stores nothing: the search is exhausted
//! ```
//!
//! A `StateBackend` does the work on a level, one window at a time. Between windows, this module checks for a
//! finding and for limits, and writes checkpoints to the journal.
//!
//! The first finding has a shortest trace, with one exception. The trace to an invalid step is one step
//! longer than that to its state, so after such a finding the rest of the level is still checked.

use std::error::Error;
use std::hash::{BuildHasher, BuildHasherDefault};
use std::ops::Range;
use std::sync::Arc;

use dscheck_util::hashing::FxHasher;
use dscheck_util::records::Record;

use super::block::BlockMode;
use super::journal::{Journal, ModelChanged, RecordKind};
use super::levels::Levels;
use super::report::{Finding, Report, Termination, TraceStep};
use super::session::{SearchError, Session};
use super::space::StateSpace;

/// Stores the numbered states and expands them, on one machine or on a cluster.
pub trait StateBackend: Send {
    /// Takes over the initial states, which are in the session's store.
    fn begin(&mut self, session: &mut Session) -> Result<(), SearchError>;
    /// Replays a journal record that this backend wrote in an earlier process.
    fn replay_record(
        &mut self,
        session: &mut Session,
        kind: RecordKind,
        record: &mut Record,
    ) -> Result<(), SearchError>;
    /// Processes at least one more window of the current level, stopping early at a finding, and records the
    /// progress in `levels`. `mode` says whether to store successors, or only to check the states.
    fn advance(
        &mut self,
        session: &mut Session,
        levels: &mut Levels,
        mode: BlockMode,
    ) -> Result<(), SearchError>;
    /// Removes the states that were stored twice, which can happen if some states are on disk.
    fn deduplicate(&mut self, _session: &mut Session) -> Result<(), SearchError> {
        Ok(())
    }
    /// Loads all states into the memory of the session's store, so that any successor can be looked up.
    fn load_into_memory(&self, session: &mut Session) -> Result<(), SearchError>;
    fn len(&self, space: &StateSpace) -> u64;
    /// Returns the number of states that a range of stored states represents. With symmetry reduction, each
    /// represents its whole orbit.
    fn count_represented(&self, space: &StateSpace, states: Range<u64>) -> u64;
    fn bytes(&self, space: &StateSpace) -> u64;
    fn values(&self, space: &StateSpace, state: u64) -> Vec<u32>;
    /// Returns the state from which `state` was discovered; `None` for an initial state.
    fn parent(&self, state: u64) -> Option<u64>;
}

/// A breadth-first search. It is kept after the run, for traces and liveness checking.
pub struct BreadthFirst {
    pub backend: Box<dyn StateBackend>,
    pub levels: Levels,
    /// Whether it stopped between two windows because it had `SearchOptions::pause_states` states. It can
    /// then be continued with `resume`.
    pub is_paused: bool,
}

impl BreadthFirst {
    /// Runs the search. Reaching a limit gives a report; only failures, such as Python exceptions, give an
    /// error.
    pub fn run(
        session: &mut Session,
        initial: &[Vec<u32>],
        backend: Box<dyn StateBackend>,
    ) -> Result<(BreadthFirst, Report), Box<dyn Error + Send + Sync>> {
        let model = model_digest(session, initial);
        let mut search = BreadthFirst { backend, levels: Levels::new(model), is_paused: false };
        for values in initial {
            session.space.insert(values);
        }
        let replayed = search.backend.begin(session).and_then(|()| search.replay_journal(session));
        if replayed.is_err() {
            search.levels = Levels::new(model); // a partly replayed journal gives no valid result
        }
        let outcome = replayed.and_then(|()| search.search_levels(session));
        search.finish(session, outcome)
    }

    /// Continues a paused search in a new session. The rules may have grown since.
    pub fn resume(
        mut self,
        session: &mut Session,
    ) -> Result<(BreadthFirst, Report), Box<dyn Error + Send + Sync>> {
        self.is_paused = false;
        session.reached_goals.resize(session.space.read_rules().forest.trees.len());
        self.levels.goals.iter().for_each(|&(goal, _)| session.reached_goals.insert(goal));
        let outcome = self.search_levels(session);
        self.finish(session, outcome)
    }

    /// Writes a last checkpoint if the search can be resumed from it, and builds the report.
    fn finish(
        mut self,
        session: &mut Session,
        mut outcome: Result<Termination, SearchError>,
    ) -> Result<(BreadthFirst, Report), Box<dyn Error + Send + Sync>> {
        if let Err(SearchError::Failure(error)) = self.backend.deduplicate(session) {
            outcome = Err(SearchError::Failure(error));
        }
        let has_finding = self.levels.finding.is_some();
        // The state limit or a failure may have left a window half done, and a checkpoint must not record
        // that. A pause is reported as the state limit too, but always comes between two windows.
        let is_within_window =
            matches!(outcome, Err(SearchError::Stop(Termination::States) | SearchError::Failure(_)));
        if !has_finding && (self.is_paused || !is_within_window) {
            self.levels.write_checkpoint(session);
        }
        let stop = match outcome {
            // A violation found before the stop is still valid.
            Err(SearchError::Stop(_)) if has_finding => Termination::Violation,
            Ok(stop) | Err(SearchError::Stop(stop)) => stop,
            Err(SearchError::Failure(error)) => return Err(error),
        };
        session.sync(); // the search may have stopped while Python was adding rules
        let report = self.build_report(&session.space, stop);
        Ok((self, report))
    }

    /// Replays the journal of an earlier process, if there is one.
    fn replay_journal(&mut self, session: &mut Session) -> Result<(), SearchError> {
        let Some(mut journal) = session.journal.take() else { return Ok(()) };
        // The replay compares the digests of the rules that it learns with those in the journal. Rules from
        // before the search are not in the journal, so their digests are discarded.
        session.take_digests();
        self.update_progress(session);
        while let Some((kind, mut record)) = journal.next_replay_record()? {
            match kind {
                RecordKind::Queries => session.replay_queries(&mut record)?,
                RecordKind::States | RecordKind::Duplicates | RecordKind::Grouping => {
                    self.backend.replay_record(session, kind, &mut record)?
                }
                RecordKind::Checkpoint => {
                    let model = self.levels.model_digest;
                    self.levels.serialize(&mut session.reached_goals, &mut record);
                    if self.levels.model_digest != model {
                        return Err(ModelChanged::default().into());
                    }
                }
            }
            self.update_progress(session);
            session.poll()?;
        }
        journal.mark_written(&session.space);
        session.journal = Some(journal);
        Ok(())
    }

    /// Processes levels until there is a finding or no new state.
    fn search_levels(&mut self, session: &mut Session) -> Result<Termination, SearchError> {
        if self.levels.ends.is_empty() {
            // The search is new. Write the model digest first, so that a resume can detect a changed model.
            self.levels.write_checkpoint(session);
            self.levels.start_level(self.backend.len(&session.space));
        }
        self.update_progress(session);
        loop {
            let (depth, end) = (self.levels.ends.len() as u64 - 1, self.levels.current_level().end);
            let should_expand = session.options.max_depth.is_none_or(|max_depth| depth < max_depth);
            session.progress.depth = depth;
            self.finish_level(session, if should_expand { BlockMode::Expand } else { BlockMode::Check })?;
            if self.levels.finding.is_some() {
                return Ok(Termination::Violation);
            }
            self.levels.depth = depth as i64;
            self.backend.deduplicate(session)?;
            // The level gave no new state. The search is complete unless the depth limit kept some state from
            // being expanded.
            if self.backend.len(&session.space) == end {
                return Ok(if self.levels.tally.at_depth_limit == 0 {
                    Termination::Exhausted
                } else {
                    Termination::Depth
                });
            }
            self.levels.start_level(self.backend.len(&session.space));
        }
    }

    /// Processes the current level to its end, or until no finding with a shorter trace is possible.
    fn finish_level(&mut self, session: &mut Session, mut mode: BlockMode) -> Result<(), SearchError> {
        while self.levels.checked < self.levels.current_level().end {
            let stored = self.backend.len(&session.space);
            if mode == BlockMode::Expand && session.options.pause_states.is_some_and(|limit| stored >= limit)
            {
                self.is_paused = true;
                return Err(SearchError::Stop(Termination::States));
            }
            self.backend.advance(session, &mut self.levels, mode)?;
            match &self.levels.finding {
                // A later state of this level may have a finding with a shorter trace, so continue, but
                // without storing successors.
                Some((finding, _)) if finding.is_about_step() => mode = mode.without_steps(),
                Some(_) => break,
                None if session.journal.as_ref().is_some_and(Journal::is_checkpoint_due) => {
                    // A resumed search may keep all states in memory and then never looks for duplicates, so
                    // they are removed before the checkpoint.
                    self.backend.deduplicate(session)?;
                    self.levels.write_checkpoint(session);
                }
                None => {}
            }
            self.update_progress(session);
            session.poll()?;
        }
        Ok(())
    }

    fn update_progress(&self, session: &mut Session) {
        let (space, progress) = (&session.space, &mut session.progress);
        let states = self.backend.len(space);
        progress.states = self.backend.count_represented(space, 0..states);
        progress.transitions = self.levels.tally.transitions;
        progress.frontier = self.backend.count_represented(space, self.levels.checked..states);
        progress.bytes = self.backend.bytes(space);
    }

    fn build_report(&self, space: &StateSpace, stop: Termination) -> Report {
        let Levels { ends, finding, tally, .. } = &self.levels;
        let states = if ends.is_empty() { 0 } else { self.backend.len(space) };
        // By depth: `levels` has the number of represented states that are not pruned, and `stored` that of
        // the stored ones. States after the last of `ends` are the part of the next level found so far.
        let (mut levels, mut stored) = (Vec::new(), Vec::new());
        let mut start = 0;
        for (level, &end) in ends.iter().chain([&states]).enumerate() {
            if end > start {
                levels.push(self.backend.count_represented(space, start..end) - self.levels.pruned_in(level));
                stored.push(end - start);
            }
            start = end;
        }
        // The last level does not count if all of its states exceed a bound.
        levels.truncate(levels.len() - usize::from(levels.last() == Some(&0)));
        // The frontier is the states that were found but not expanded. If all states were checked, only the
        // depth limit can have left any.
        let all_checked = finding.is_none() && self.levels.checked == states;
        Report {
            stop,
            finding: finding.as_ref().map(|(finding, _)| finding.clone()),
            trace: finding.as_ref().map(|entry| self.build_trace(space, entry)).unwrap_or_default(),
            states: levels.iter().sum(),
            depth: self.levels.depth.min(levels.len() as i64 - 1),
            frontier: if all_checked {
                tally.at_depth_limit
            } else {
                self.backend.count_represented(space, self.levels.expanded..states)
            },
            tally: tally.clone(),
            goals: self.levels.goals.clone(),
            bytes: self.backend.bytes(space),
            levels,
            stored,
            previous_elapsed: self.levels.previous_elapsed,
            walks: Default::default(),
        }
    }

    /// Returns the trace to the state of a finding, followed by the invalid step if there is one.
    fn build_trace(&self, space: &StateSpace, (finding, state): &(Finding, u64)) -> Vec<TraceStep> {
        let mut steps = self.trace_to(space, *state);
        if let Some(values) = &finding.successor {
            steps.push(TraceStep {
                tree: finding.tree,
                picks: finding.picks.clone(),
                values: values.clone(),
            });
        }
        steps
    }

    /// Returns the state numbers on the path from an initial state to `state`.
    pub fn ancestry(&self, state: u64) -> Vec<u64> {
        let mut ancestors: Vec<u64> =
            std::iter::successors(Some(state), |&child| self.backend.parent(child)).collect();
        ancestors.reverse();
        ancestors
    }

    /// Returns a shortest trace to a state.
    pub fn trace_to(&self, space: &StateSpace, state: u64) -> Vec<TraceStep> {
        // A lookup among all states may scan the disk for hours, so the trace is built in a space that holds
        // only the states of the path.
        let mut path_space = StateSpace::new(Arc::clone(&space.rules));
        for state in self.ancestry(state) {
            path_space.insert(&self.backend.values(space, state));
        }
        path_space.trace_along(&Vec::from_iter(0..path_space.store.len() as u32))
    }

    /// Returns, for each slot, the sorted values that it has in some state.
    pub fn values_seen(&self, space: &StateSpace) -> Vec<Vec<u32>> {
        let mut seen: Vec<Vec<bool>> =
            space.read_rules().slots.iter().map(|slot| vec![false; slot.size as usize]).collect();
        for state in 0..self.backend.len(space) {
            for (slot, value) in seen.iter_mut().zip(self.backend.values(space, state)) {
                slot[value as usize] = true;
            }
        }
        let numbers =
            |slot: &Vec<bool>| (0..slot.len() as u32).filter(|&value| slot[value as usize]).collect();
        seen.iter().map(numbers).collect()
    }
}

/// Hashes everything that determines the result of a search, including the abstract model of a refinement,
/// except what the methods do. The replay of the journal checks that separately.
fn model_digest(session: &Session, initial: &[Vec<u32>]) -> u64 {
    let structure_digests: Vec<u64> = session.structure_digests().collect();
    let abstract_space = session.refinement.iter().map(|refinement| &refinement.space);
    // At this point the abstract store holds only initial states.
    let abstract_initial: Vec<Vec<u32>> = abstract_space
        .flat_map(|space| (0..space.store.len() as u32).map(|index| space.values(index)))
        .collect();
    let options = (session.options.max_depth, session.options.check_deadlock);
    BuildHasherDefault::<FxHasher>::default().hash_one((
        structure_digests,
        initial,
        abstract_initial,
        options,
    ))
}
