//! The loop over random walks. The entry point is `RandomWalks::run`.
//!
//! The first generations have 16 walks, since those need Python for nearly every step. Later, 32,000 earlier
//! walks give a generation of 1,000. The sizes depend on nothing but the options, so one seed gives one
//! result.
//!
//! The loop ends after the first batch with a violation, whose counterexample is then shrunk.

use std::error::Error;
use std::ops::Range;
use std::time::Duration;

use dscheck_util::random::Random;
use serde::{Deserialize, Serialize};

use super::corpus::Corpus;
use super::path::{Counterexample, Path, Violation};
use super::property::LivenessProperty;
use super::scheduler::Scheduler;
use super::shrinking::shrink;
use super::summary::Summary;
use super::walker::{WalkPlan, Walker};
use crate::expand::{Expander, Snapshot, edit_words};
use crate::layout::Layout;
use crate::search::cluster::DistributedWalks;
use crate::search::report::{Report, Termination, TraceStep, WalkReport};
use crate::search::session::{SearchError, Session};

/// The size of a generation is the number of all earlier walks divided by this, within the following limits.
const GENERATION_DIVISOR: u64 = 32;
const MIN_GENERATION_WALKS: u64 = 16;
const MAX_GENERATION_WALKS: u64 = 1 << 17;
/// A batch has about this many steps, within the following limits on its walks.
const BATCH_STEPS: u64 = 50_000;
const MIN_BATCH_WALKS: u64 = 16;
const MAX_BATCH_WALKS: u64 = 512;

/// A walk that ends without the goal of a `Recoverable` property searches for it from there. Half of the
/// walks search this many states, a quarter twice as many, and so on.
const MIN_GOAL_SEARCH_STATES: usize = 16;
const MAX_GOAL_SEARCH_DOUBLINGS: u32 = 10;

/// The numbers of the walks of a batch.
pub type Batch = Range<u64>;

/// Everything that determines a walk, given its number and the rules.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct RandomWalks {
    /// The initial states, each as the value of each slot.
    pub initial: Vec<Vec<u32>>,
    /// The most steps of a walk.
    pub length: usize,
    pub seed: u64,
    /// Guided walks look for bugs, with the corpus and with biased schedulers. Unguided walks serve only to
    /// learn rules: they choose their steps uniformly, and their counterexample is not shrunk.
    pub is_guided: bool,
    pub liveness: Vec<LivenessProperty>,
    pub corpus: Corpus,
    /// The number of steps of the longest walk of the earlier generations.
    pub longest_walk: Option<usize>,
}

/// Decides after a generation, from the numbers of steps and of distinct states so far, whether to stop with
/// `Termination::States`. For walks, that reason stands for any limit on their size.
pub type StopRule<'a> = &'a dyn Fn(u64, u64) -> Result<bool, SearchError>;

struct Simulation<'a> {
    walks: RandomWalks,
    cluster: Option<DistributedWalks>,
    max_cache_bytes: u64,
    should_stop: StopRule<'a>,
    summary: Summary,
    /// As `Report::goals`.
    goals: Vec<(u32, i64)>,
    counterexample: Option<Counterexample>,
}

impl RandomWalks {
    /// Runs the walks with these numbers, up to the first batch with a violation. Stops with
    /// `Termination::States` once the learned rules take about `max_cache_bytes`.
    pub fn run(
        self,
        session: &mut Session,
        numbers: Range<u64>,
        max_cache_bytes: u64,
        should_stop: StopRule,
        cluster: Option<DistributedWalks>,
    ) -> Result<Report, Box<dyn Error + Send + Sync>> {
        let (summary, goals) = (Summary::default(), Vec::new());
        let mut simulation = Simulation {
            walks: self,
            cluster,
            max_cache_bytes,
            should_stop,
            summary,
            goals,
            counterexample: None,
        };
        let stop = match simulation.run(session, numbers) {
            Ok(()) => Termination::Walks,
            Err(SearchError::Stop(stop)) => stop,
            Err(SearchError::Failure(error)) => return Err(error),
        };
        session.sync();
        Ok(simulation.into_report(session, stop))
    }

    pub(crate) fn create_walkers(&self, numbers: Vec<u64>) -> Vec<Walker<'_>> {
        numbers.into_iter().map(|number| Walker::new(self, self.plan(number))).collect()
    }

    /// Draws the script and the scheduler of a walk. Three of four guided walks try to start with a path from
    /// the corpus.
    fn plan(&self, number: u64) -> WalkPlan {
        let mut random = Random::new(self.seed, number);
        let initial = random.below(self.initial.len());
        let restart = if self.is_guided && !random.one_in(4) { self.corpus.draw(&mut random) } else { None };
        let script = restart.unwrap_or(Path { initial, steps: Vec::new() });
        let checks_liveness = !self.liveness.is_empty();
        let scheduler = if self.is_guided {
            Scheduler::draw(random, self.longest_walk.unwrap_or(self.length), checks_liveness)
        } else {
            Scheduler::uniform(random)
        };
        // Half of all numbers end in no 1 bit, a quarter in exactly one, and so on.
        let doublings = number.trailing_ones().min(MAX_GOAL_SEARCH_DOUBLINGS);
        WalkPlan {
            number,
            script,
            scheduler: Some(scheduler),
            length: self.length,
            checks_liveness,
            goal_search_states: MIN_GOAL_SEARCH_STATES << doublings,
        }
    }

    pub(crate) fn encode_initial(&self, layout: &Layout, number: usize) -> Vec<u64> {
        let mut words = vec![0; layout.words];
        layout.encode(&self.initial[number], &mut words);
        words
    }

    /// Returns the words of each state on a path that a walk has taken.
    pub(crate) fn list_states(&self, snapshot: &Snapshot, path: &Path) -> Vec<Vec<u64>> {
        let mut words = self.encode_initial(snapshot.layout, path.initial);
        let mut states = vec![words.clone()];
        for step in &path.steps {
            let edited = edit_words(snapshot, step.outcome, &mut words);
            assert!(edited.is_ok(), "the blind updates of a step that was taken are known");
            states.push(words.clone());
        }
        states
    }

    /// Returns a path as the report shows it: the initial state, and then each step with its successor.
    fn build_trace(&self, session: &Session, path: &Path) -> Vec<TraceStep> {
        let rules = session.space.read_rules();
        let snapshot = session.space.snapshot(&rules, &session.reached_goals, true);
        let mut expander = Expander::default();
        expander.add_new_trees(&snapshot);
        let states = self.list_states(&snapshot, path);
        let mut trace =
            vec![TraceStep { tree: None, picks: Vec::new(), values: snapshot.layout.decode(&states[0]) }];
        for (&step, pair) in path.steps.iter().zip(states.windows(2)) {
            // A path has only the number of each step's branch. Evaluating the state again gives the picks.
            expander.move_to_words(&snapshot, &pair[0]);
            expander.refresh_steps(&snapshot, &mut Vec::new());
            let (picks, values) =
                (expander.picks_of(step.tree, step.branch), snapshot.layout.decode(&pair[1]));
            trace.push(TraceStep { tree: Some(step.tree), picks, values });
        }
        trace
    }
}

impl Simulation<'_> {
    fn run(&mut self, session: &mut Session, numbers: Range<u64>) -> Result<(), SearchError> {
        let batch_walks =
            (BATCH_STEPS / self.walks.length.max(1) as u64).clamp(MIN_BATCH_WALKS, MAX_BATCH_WALKS);
        session.progress.walks = Some(0);
        let mut start = numbers.start;
        while start < numbers.end {
            // Unguided walks do not start from the corpus, so their generations have the greatest size.
            let size =
                if self.walks.is_guided { (start - numbers.start) / GENERATION_DIVISOR } else { u64::MAX };
            let end = numbers.end.min(start + size.clamp(MIN_GENERATION_WALKS, MAX_GENERATION_WALKS));
            let starts = (start..end).step_by(batch_walks as usize);
            let batches: Vec<Batch> = starts.map(|first| first..end.min(first + batch_walks)).collect();
            for position in 0..batches.len() {
                if self.summary.walks > 0 && estimate_cache_bytes(session) > self.max_cache_bytes {
                    return Err(SearchError::Stop(Termination::States));
                }
                // A cluster runs the batch and adds its counts. It returns the walks that its workers have
                // deferred to this process. It gets the later batches too, so that it can run them ahead.
                let local_walks = match &mut self.cluster {
                    Some(cluster) => {
                        cluster.run_next(session, &self.walks, &batches[position..], &mut self.summary)?
                    }
                    None => batches[position].clone().collect(),
                };
                self.run_locally(session, local_walks)?;
                match &mut self.counterexample {
                    Some(counterexample) if self.walks.is_guided => {
                        return shrink(&self.walks, session, counterexample);
                    }
                    Some(_) => return Ok(()),
                    None => session.poll()?,
                }
            }
            self.walks.corpus.update(&self.summary.discoveries);
            self.summary.discoveries.clear();
            self.walks.longest_walk = Some(self.summary.depth as usize);
            start = end;
            if start < numbers.end
                && (self.should_stop)(self.summary.tally.transitions, self.summary.states.estimate())?
            {
                return Err(SearchError::Stop(Termination::States));
            }
        }
        Ok(())
    }

    /// Runs walks in this process. Their counts and violations are kept even if a limit stops them.
    fn run_locally(&mut self, session: &mut Session, numbers: Vec<u64>) -> Result<(), SearchError> {
        let mut walkers = self.walks.create_walkers(numbers);
        let outcome = session.run_to_completion(&mut walkers);
        let counterexamples = walkers.iter_mut().filter_map(|walker| walker.counterexample.take());
        self.counterexample = counterexamples.min_by_key(Counterexample::rank);
        for walker in walkers {
            for &goal in &walker.satisfied {
                if !session.reached_goals.contains(goal) {
                    session.reached_goals.insert(goal);
                    self.goals.push((goal, -1));
                }
            }
            walker.add_to(&mut self.summary);
        }
        session.window_end = self.summary.states.estimate();
        session.progress.states = self.summary.states.estimate();
        session.progress.transitions = self.summary.tally.transitions;
        session.progress.depth = self.summary.depth;
        session.progress.bytes = self.summary.states.bytes();
        session.progress.walks = Some(self.summary.walks);
        outcome
    }

    fn into_report(self, session: &Session, stop: Termination) -> Report {
        let Summary { walks, depth, tally, states, .. } = self.summary;
        let mut report = Report {
            stop,
            finding: None,
            trace: Vec::new(),
            states: states.estimate(),
            depth: if walks == 0 { -1 } else { depth as i64 },
            frontier: 0,
            tally,
            goals: self.goals,
            bytes: states.bytes(),
            levels: Vec::new(),
            stored: Vec::new(),
            previous_elapsed: Duration::ZERO,
            // Above level 0, the counter of distinct states has kept only a sample of them.
            walks: WalkReport { count: walks, is_estimate: states.level > 0, ..WalkReport::default() },
        };
        if let Some(counterexample) = self.counterexample {
            // With a counterexample, any other `stop` means that a limit ended the run before it was shrunk.
            report.walks.is_unshortened = stop != Termination::Walks;
            report.stop = Termination::Violation;
            report.trace = self.walks.build_trace(session, &counterexample.path);
            match counterexample.violation {
                Violation::Safety(finding) => report.finding = Some(finding),
                Violation::Liveness(violation) => report.walks.liveness = Some(violation),
            }
        }
        report
    }
}

/// Estimates the memory of everything that was learned from Python, in the engine and in Python.
fn estimate_cache_bytes(session: &Session) -> u64 {
    /// A state, with its steps, of the abstract model that a refinement check compares the walks with.
    const ABSTRACT_STATE_BYTES: usize = 200;
    let abstract_bytes = session.refinement.as_ref().map_or(0, |refinement| {
        refinement.space.read_rules().estimate_bytes() + ABSTRACT_STATE_BYTES * refinement.space.store.len()
    });
    (session.space.read_rules().estimate_bytes() + abstract_bytes) as u64
}
