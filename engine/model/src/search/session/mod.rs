//! The loop of every explicit search: run tasks in parallel, query Python for what they lack, and repeat.
//!
//! `Session::run_to_completion` repeats:
//!
//! 1. A round: threads advance all pending tasks. The shared data is read-only, so they need no locks.
//! 2. The queries of the tasks are merged, in the order of the tasks. If there are none, the loop ends.
//! 3. Python answers them, and the rules grow.
//! 4. If new values have outgrown the layout, all states are encoded again, and the tasks start over.
//!
//! The queries depend only on the tasks and the rules, never on the number of threads or their timing. So
//! Python sees values in the same order on every run, and gives them the same codes. A resumed search relies
//! on that, because it repeats the queries from its journal.
//!
//! * `host`: the callbacks into Python.
//! * `journaling`: records the queries, and repeats them on a resume.
//! * `overlap`: a round of walks during step 3.

mod host;
mod journaling;
mod overlap;

pub use host::{Host, ModelRole, Progress};

use std::error::Error;
use std::io;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use dscheck_util::budget::{Limits, Poller, StopReason};
use dscheck_util::threads::for_each_with;

use super::direct::DirectQueries;
use super::journal::Journal;
use super::refinement::Refinement;
use super::report::Termination;
use super::space::StateSpace;
use super::task::{Context, Queries, Task};
use crate::expand::{Expander, TreeSet};
use crate::layout::Fit;

/// The reason why the loop cannot continue.
pub enum SearchError {
    /// A limit was reached. The results so far are valid.
    Stop(Termination),
    /// Python raised, I/O failed, or the model is invalid.
    Failure(Box<dyn Error + Send + Sync>),
}

impl From<StopReason> for SearchError {
    fn from(reason: StopReason) -> Self {
        SearchError::Stop(Termination::Budget(reason))
    }
}

/// The time between two checks of memory and signals.
const POLL_INTERVAL: Duration = Duration::from_millis(30);

/// The number of misses that Python answers between two polls.
const MISSES_PER_POLL: usize = 64;
/// The same for the entries of blind updates, most of which need no Python code.
const UPDATES_PER_POLL: usize = 1024;

/// A model, its visited states and its threads, for the duration of one call from Python.
pub struct Session<'h> {
    pub host: &'h dyn Host,
    pub space: StateSpace,
    pub refinement: Option<Refinement>,
    pub options: SearchOptions,
    /// The `@sometimes` properties that some state has satisfied. They need not be evaluated again.
    pub reached_goals: TreeSet,
    pub progress: Progress,
    /// The size of the search so far, for `Host::plan`. In a breadth-first search, it is the number of states
    /// up to the end of those that are being expanded; unlike `progress`, that is the same for every backend.
    /// In random walks, it is the states before the current generation.
    pub window_end: u64,
    /// The numbers of runs that were requested from Python: those that extend the rules, and the others.
    pub tracked_queries: u64,
    pub direct_queries: u64,
    /// The number of rounds that have had queries.
    pub query_rounds: u64,
    pub journal: Option<Journal>,
    /// The I/O error that stopped the journal.
    pub journal_error: Option<io::Error>,
    /// The text of that error, until the host has been notified.
    unreported_error: Option<String>,
    /// One for each thread.
    expanders: Vec<Expander>,
    /// A space without states, whose rules are a replica.
    replica: Option<StateSpace>,
    poller: Poller,
}

/// The parts of a session that check for limits and signals during a round.
struct Polling<'a> {
    poller: &'a mut Poller,
    host: &'a dyn Host,
    progress: &'a Progress,
}

impl Polling<'_> {
    /// Like `for_each_with`. After a failed poll, `Context::stop` makes all tasks return early.
    fn run_section<S: Send, T: Send>(
        self,
        context: &Context,
        states: &mut [S],
        tasks: impl Iterator<Item = T>,
        work: impl Fn(&mut S, T) + Sync,
    ) -> Result<(), SearchError> {
        let mut poll =
            || if self.poller.poll(&context.limits)? { self.host.poll(self.progress) } else { Ok(()) };
        let mut outcome = Ok(());
        for_each_with(states, tasks, work, || {
            if outcome.is_ok() {
                outcome = poll().inspect_err(|_| context.stop.store(true, Ordering::Relaxed));
            }
        });
        // A task sets `stop` too if it sees the deadline pass. A last poll turns that into the error.
        if outcome.is_ok() && context.stop.load(Ordering::Relaxed) { poll() } else { outcome }
    }
}

impl<'h> Session<'h> {
    pub fn new(
        host: &'h dyn Host,
        space: StateSpace,
        refinement: Option<Refinement>,
        options: SearchOptions,
        workers: usize,
    ) -> Self {
        let mut session = Session {
            host,
            space,
            refinement,
            options,
            reached_goals: TreeSet::default(),
            progress: Progress::default(),
            window_end: 0,
            tracked_queries: 0,
            direct_queries: 0,
            query_rounds: 0,
            journal: None,
            journal_error: None,
            unreported_error: None,
            expanders: (0..workers.max(1)).map(|_| Expander::default()).collect(),
            replica: None,
            poller: Poller::new(POLL_INTERVAL),
        };
        session.sync();
        session
    }

    pub(crate) fn begin_walks(&mut self) {
        self.progress.walks = Some(0);
        self.sync();
    }

    /// Adapts to newly learned rules. Returns whether a layout changed, which invalidates all encoded states.
    pub fn sync(&mut self) -> bool {
        let layout_changed = if self.progress.walks.is_some() {
            // Walks need no layout, nor anything else that the space derives from the rules.
            let rules = &mut *self.space.write_rules();
            rules.index_new_trees();
            rules.compiled.iter().for_each(|program| rules.variables.digest_new_values(program));
            false
        } else {
            self.space.sync() == Fit::Outgrown
        };
        let refinement = self.refinement.as_mut();
        // `|` and not `||`, because the abstract model must be adapted in either case.
        layout_changed
            | refinement.is_some_and(|refinement| {
                refinement.sync(&self.space.rules.read().expect("rules are not poisoned"))
            })
    }

    /// Discards the expanders' caches. They refer to stored parts of states by ids, which become invalid when
    /// the states are encoded again or removed.
    pub(crate) fn reset_expanders(&mut self) {
        self.expanders.iter_mut().for_each(Expander::reset);
    }

    pub(crate) fn thread_count(&self) -> usize {
        self.expanders.len()
    }

    pub fn clear(&mut self) {
        self.space.clear();
        self.reset_expanders();
    }

    pub fn into_parts(self) -> (StateSpace, Option<Refinement>) {
        (self.space, self.refinement)
    }

    /// Runs the tasks until all are done, or all up to the first one that has found a violation.
    pub(crate) fn run_to_completion<T: Task>(&mut self, tasks: &mut [T]) -> Result<(), SearchError> {
        loop {
            self.run_round(tasks)?;
            let queries = Queries::take_from(tasks);
            if queries.is_empty() {
                return Ok(());
            }
            if self.answer_and_journal(queries)? {
                tasks.iter_mut().for_each(Task::restart);
                self.reset_expanders();
            }
            self.poll()?;
        }
    }

    /// Runs one round, in which every pending task advances as far as it can.
    pub(crate) fn run_round<T: Task>(&mut self, tasks: &mut [T]) -> Result<(), SearchError> {
        let rules = Arc::clone(&self.space.rules);
        let rules = rules.read().expect("rules are not poisoned");
        self.reached_goals.resize(rules.forest.trees.len());
        let states = tasks.iter().map(Task::indexable_states).sum();
        self.space.index_cache.prepare(&rules, &self.space.layout, &self.reached_goals, states);
        let mut expanders = std::mem::take(&mut self.expanders);
        let checks_steps = self.refinement.is_some() || !self.space.affected.step_properties.is_empty();
        let mut snapshot = self.space.snapshot(&rules, &self.reached_goals, T::NEEDS_WORDS || checks_steps);
        (snapshot.is_exploring, snapshot.has_other_threads) = (T::IS_EXPLORING, expanders.len() > 1);
        let stop = AtomicBool::new(false);
        let (limits, check_deadlock) = (self.options.limits, self.options.check_deadlock);
        let context = Context {
            snapshot: &snapshot,
            refinement: self.refinement.as_ref(),
            stop: &stop,
            limits,
            check_deadlock,
        };
        let pending: Vec<&mut T> = tasks.iter_mut().filter(|task| task.is_pending()).collect();
        // Each thread has its expander, and the position of its last task. Walks use only the cursor.
        let is_walking = self.progress.walks.is_some();
        let mut threads: Vec<_> = expanders.iter_mut().map(|expander| (expander, None)).collect();
        let advance = |(expander, last): &mut (&mut Expander, Option<usize>),
                       (position, task): (_, &mut T)| {
            if !is_walking && last.is_none() {
                expander.add_new_trees(&snapshot);
            }
            // A successor may be left out only because an earlier task has it.
            if last.replace(position).is_none_or(|last| last > position) {
                expander.recent_roots.clear();
            }
            task.advance(&context, expander);
        };
        let polling = Polling { poller: &mut self.poller, host: self.host, progress: &self.progress };
        let outcome = polling.run_section(&context, &mut threads, pending.into_iter().enumerate(), advance);
        self.expanders = expanders;
        outcome
    }

    /// Has Python answer the queries. Returns whether a layout changed.
    fn answer_queries(
        &mut self,
        mut queries: Queries,
        direct: &mut DirectQueries,
    ) -> Result<bool, SearchError> {
        let abstract_rules = self.refinement.as_ref().map(|refinement| refinement.space.read_rules());
        let abstract_symmetry = abstract_rules.as_ref().and_then(|rules| rules.symmetry.as_ref());
        queries.resolve_symmetry_checks(
            &mut self.space.rules.write().expect("rules are not poisoned"),
            abstract_symmetry,
            self.progress.states,
        )?;
        drop(abstract_rules);
        let mut misses = queries.misses.into_iter().peekable();
        while misses.peek().is_some() {
            self.host.learn(ModelRole::Model, misses.by_ref().take(MISSES_PER_POLL).collect())?;
            self.poll()?;
        }
        self.answer_direct(direct)?;
        if !queries.updates.is_empty() {
            let mut entries = queries.updates;
            entries.sort();
            entries.dedup();
            for chunk in entries.chunks(UPDATES_PER_POLL) {
                self.host.learn_updates(ModelRole::Model, chunk.to_vec())?;
                self.poll()?;
            }
        }
        let (mut layout_changed, mut abstract_expander) = (false, None);
        for from in queries.abstract_states {
            let Some(refinement) = &mut self.refinement else { break };
            if layout_changed {
                break; // the remaining abstract states are in the old layout; they will be queried again
            }
            layout_changed =
                refinement.learn_steps(self.host, abstract_expander.get_or_insert_default(), &from)?;
            self.poll()?;
        }
        Ok(layout_changed | self.sync()) // sync last, so that an early stop leaves the states unchanged
    }

    /// Checks the limits, and periodically checks for signals and reports progress.
    pub fn poll(&mut self) -> Result<(), SearchError> {
        if let Some(error) = self.unreported_error.take() {
            self.host.journal_failed(&error)?;
        }
        if self.poller.poll(&self.options.limits)? { self.host.poll(&self.progress) } else { Ok(()) }
    }

    /// Returns whether `count` more states fit within the memory limit.
    pub(crate) fn has_room_for(&self, count: usize) -> bool {
        let roots = self.space.store.roots();
        let growth = self.space.store.bytes_needed(count) as u64;
        // If states can spill to disk, keep a margin of 10% below the limit.
        let memory =
            self.options.limits.memory.map(|limit| if roots.can_spill() { limit / 10 * 9 } else { limit });
        let is_within = |max_in_memory: usize| roots.len() - roots.archived() <= max_in_memory;
        Limits { memory, ..self.options.limits }.check_memory(growth).is_ok()
            && self.options.max_in_memory.is_none_or(is_within)
    }
}

#[derive(Default, Clone)]
pub struct SearchOptions {
    pub max_depth: Option<u64>,
    pub max_states: Option<u64>,
    /// Unlike at `max_states`, the search stops between two windows, and can be resumed.
    pub pause_states: Option<u64>,
    pub limits: Limits,
    /// With a disk archive: the most states to keep in memory. `None` means as many as fit.
    pub max_in_memory: Option<usize>,
    /// Whether to report a state without successors, unless it is a valid terminal state.
    pub check_deadlock: bool,
}
