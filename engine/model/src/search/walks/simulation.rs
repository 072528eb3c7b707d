//! The loop over random walks. The entry point is `Simulation::run`.
//!
//! The first generations are small, so that the corpus improves soon. Later ones are larger, so that each
//! call of Python serves many walks. The sizes depend only on counts, so one seed gives one result.
//!
//! The loop ends after the first generation with a violation, whose counterexample is then shrunk.

use std::error::Error;
use std::iter::once;
use std::mem::take;
use std::ops::Range;
use std::time::Duration;

use dscheck_util::threads::for_each_beside;

use super::generation::{Pipeline, RecentGenerations};
use super::path::{Counterexample, Path, Violation};
use super::plan::{RandomWalks, WalkPlan};
use super::shrinking::shrink;
use super::summary::{Summary, Work};
use super::walker::{Counts, SuspendedWalker, Walker};
use crate::expand::{Changes, Cursor};
use crate::rules::RuleSet;
use crate::search::cluster::DistributedWalks;
use crate::search::report::{Report, Termination, TraceStep, WalkReport};
use crate::search::session::{SearchError, Session};
use crate::search::task::{Queries, Task};

/// After n walks, a generation has this many times the square root of n, within the following limits.
const GENERATION_FACTOR: u64 = 6;
const MIN_GENERATION_WALKS: u64 = 16;
/// The most steps, actions and predicates that its walks have together. It bounds their memory.
const MAX_GENERATION_SIZE: u64 = 500_000;
const UNGUIDED_GENERATION_WALKS: u64 = 512;
/// Few states recur, so the direct results are dropped when they take this much memory.
const MAX_DIRECT_BYTES: usize = 8 << 20;
/// Beyond this much work, the checks of liveness get about one part in `LIVENESS_SHARE` of the total.
const FREE_LIVENESS_WORK: u64 = Work::SECOND / 20;
const LIVENESS_SHARE: u64 = 5;

/// Decides after a generation whether to stop with `Termination::States`, from the numbers of steps and of
/// distinct states so far, and the `Work` in seconds. For walks, that reason stands for any limit on their
/// size.
pub type StopRule<'a> = &'a dyn Fn(u64, u64, f64) -> Result<bool, SearchError>;

pub struct WalkLimits<'a> {
    /// The number after that of the last walk.
    pub end: u64,
    /// The walks stop with `Termination::States` once the learned rules take about this much memory.
    pub max_cache_bytes: u64,
    pub should_stop: StopRule<'a>,
}

pub struct Simulation {
    walks: RandomWalks,
    cluster: Option<DistributedWalks>,
    /// The numbers of the walks so far.
    numbers: Range<u64>,
    /// Those of them that are unfinished. There are none between two calls of `run`.
    carried: Vec<SuspendedWalker>,
    /// The counts of the finished ones, until they are added to the summary.
    finished: Vec<Counts>,
    summary: Summary,
    /// That of the queries of earlier sessions.
    earlier_work: u64,
    /// As `Report::goals`.
    goals: Vec<(u32, i64)>,
    counterexample: Option<Counterexample>,
}

impl RandomWalks {
    /// Returns a path as the report shows it: the initial state, and then each step with its successor.
    fn build_trace(&self, rules: &RuleSet, path: &Path) -> Vec<TraceStep> {
        let (mut cursor, mut changes) = (Cursor::default(), Changes::new());
        cursor.load(rules, &self.initial[path.initial]);
        let mut trace = vec![TraceStep { tree: None, picks: Vec::new(), values: cursor.values().to_vec() }];
        for step in &path.steps {
            cursor.repeat(rules, step.outcome, &mut changes);
            let (picks, values) = (step.picks().to_vec(), cursor.values().to_vec());
            trace.push(TraceStep { tree: Some(step.tree), picks, values });
        }
        trace
    }
}

impl Simulation {
    pub fn new(walks: RandomWalks, first: u64, cluster: Option<DistributedWalks>) -> Simulation {
        let (carried, finished, summary, earlier_work, goals, counterexample) = Default::default();
        Simulation {
            walks,
            cluster,
            numbers: first..first,
            carried,
            finished,
            summary,
            earlier_work,
            goals,
            counterexample,
        }
    }

    /// Runs walks up to a limit, or to the first generation with a violation. After `Termination::States`,
    /// another call continues them, and its report has the total.
    pub fn run(
        &mut self,
        session: &mut Session,
        limits: &WalkLimits,
    ) -> Result<Report, Box<dyn Error + Send + Sync>> {
        session.begin_walks();
        session.reached_goals.resize(session.space.read_rules().forest.trees.len());
        self.goals.iter().for_each(|&(goal, _)| session.reached_goals.insert(goal));
        self.update_progress(session);
        let stop = match self.run_generations(session, limits) {
            Ok(()) => Termination::Walks,
            Err(SearchError::Stop(stop)) => stop,
            Err(SearchError::Failure(error)) => return Err(error),
        };
        self.finished.extend(self.carried.drain(..).map(SuspendedWalker::into_counts));
        self.finished.drain(..).for_each(|counts| counts.add_to(&mut self.summary));
        self.earlier_work += Work::of_queries(session);
        Ok(self.build_report(session, stop))
    }

    fn run_generations(&mut self, session: &mut Session, limits: &WalkLimits) -> Result<(), SearchError> {
        let mut recent = RecentGenerations::default();
        while self.numbers.end < limits.end {
            let start = self.numbers.end;
            let size = self.size_generation(&session.space.read_rules(), start - self.numbers.start);
            self.numbers.end = limits.end.min(start + size);
            let numbers = start..self.numbers.end;
            let pipeline = recent.add(&numbers, numbers.end == limits.end).filter(|_| self.walks.is_guided);
            self.run_generation(session, numbers, pipeline)?;
            let stop =
                if self.counterexample.is_some() { Ok(()) } else { self.check_limits(session, limits) };
            if matches!(stop, Err(SearchError::Stop(Termination::States))) {
                let queries = self.run_locally(session, Vec::new(), None)?;
                self.learn_from_walks(session, queries)?;
            }
            let work = self.count_work(session);
            match &mut self.counterexample {
                Some(counterexample) if self.walks.is_guided => {
                    return shrink(&self.walks, session, counterexample, work);
                }
                Some(_) => return Ok(()),
                None => stop?,
            }
        }
        Ok(())
    }

    fn count_work(&self, session: &Session) -> u64 {
        self.summary.work.total + self.earlier_work + Work::of_queries(session)
    }

    /// Fails if no further generation is to begin.
    fn check_limits(&self, session: &mut Session, limits: &WalkLimits) -> Result<(), SearchError> {
        session.poll()?;
        let (steps, states) = (self.summary.tally.transitions, self.summary.states.estimate());
        let work = self.count_work(session) as f64 / Work::SECOND as f64;
        let is_over = self.numbers.end < limits.end
            && ((limits.should_stop)(steps, states, work)?
                || estimate_cache_bytes(session) > limits.max_cache_bytes);
        if is_over { Err(SearchError::Stop(Termination::States)) } else { Ok(()) }
    }

    fn size_generation(&self, rules: &RuleSet, earlier_walks: u64) -> u64 {
        let steps = self.walks.longest_walk.unwrap_or(self.walks.length);
        let walk_size = steps.saturating_add(1 + rules.index.unguarded.len() + rules.index.predicates.len());
        let wanted = if self.walks.is_guided {
            GENERATION_FACTOR * earlier_walks.isqrt()
        } else {
            UNGUIDED_GENERATION_WALKS
        };
        wanted.min(MAX_GENERATION_SIZE / walk_size as u64).max(MIN_GENERATION_WALKS)
    }

    fn run_generation(
        &mut self,
        session: &mut Session,
        numbers: Range<u64>,
        pipeline: Option<Pipeline>,
    ) -> Result<(), SearchError> {
        let (size, work_before) = (numbers.end - numbers.start, self.summary.work);
        let rules = session.space.read_rules();
        let mut plans = numbers.map(|number| self.walks.plan(&rules, number)).collect();
        drop(rules);
        if let Some(cluster) = &mut self.cluster {
            cluster.run(session, &self.walks, &mut plans, !self.carried.is_empty(), &mut self.summary)?;
        }
        let queries = self.run_locally(session, plans, pipeline)?;
        let improvements = self.walks.corpus.improvements;
        self.learn_from_walks(session, queries)?;
        self.walks.is_saturated = self.walks.corpus.improvements == improvements;
        self.walks.longest_walk = Some(self.summary.depth as usize);
        self.adapt_liveness_interval(work_before, size);
        let direct = &mut session.space.write_rules().direct;
        if direct.estimated_bytes() > MAX_DIRECT_BYTES {
            direct.clear_results();
        }
        Ok(())
    }

    /// Adds the discoveries to the corpora, in the order of their walks, and the other counts to the summary.
    /// Each corpus is one task, and so are those counts. They need no rules, so threads do them while this one
    /// calls `foreground`.
    fn add_finished_walks<R>(&mut self, foreground: impl FnOnce() -> R) -> R {
        let mut discoveries = take(&mut self.summary.discoveries);
        discoveries.extend(self.finished.iter_mut().filter_map(|counts| counts.discovery.take()));
        discoveries.sort_by_key(|discovery| discovery.walk);
        let side_corpora = self.walks.side_searches.all.iter_mut().map(|search| &mut search.corpus);
        let corpora = once(&mut self.walks.corpus).chain(side_corpora);
        let mut by_corpus: Vec<_> = corpora.map(|corpus| (corpus, Vec::new())).collect();
        for discovery in discoveries {
            let (_, own) = &mut by_corpus[discovery.side_search.map_or(0, |position| position + 1)];
            own.push(discovery);
        }
        let mut tasks: Vec<Box<dyn FnOnce() + Send>> = Vec::new();
        for (corpus, discoveries) in by_corpus {
            tasks.push(Box::new(|| discoveries.into_iter().for_each(|discovery| corpus.add(discovery))));
        }
        tasks.push(Box::new(|| self.finished.drain(..).for_each(|counts| counts.add_to(&mut self.summary))));
        for_each_beside(foreground, tasks, |task| task())
    }

    /// Gives the summary, the corpora and the side searches what the finished walks have found. Meanwhile,
    /// Python answers the queries.
    fn learn_from_walks(&mut self, session: &mut Session, queries: Queries) -> Result<(), SearchError> {
        let answer =
            || if queries.is_empty() { Ok(()) } else { session.answer_and_journal(queries).map(drop) };
        self.add_finished_walks(answer)?;
        self.update_progress(session);
        let (rules, searches) = (&session.space.read_rules(), &mut self.walks.side_searches);
        self.summary.clues.sort_by_key(|clues| clues.walk);
        self.summary.clues.drain(..).for_each(|clues| searches.add(rules, clues));
        let new_positions = searches.update(rules);
        self.carried.iter_mut().for_each(|walker| walker.plan.move_side_search(&new_positions));
        Ok(())
    }

    /// A check of liveness evaluates every step of many states, and can cost as much as a hundred walks.
    fn adapt_liveness_interval(&mut self, before: Work, generation_size: u64) {
        let (now, interval) = (self.summary.work, &mut self.walks.liveness_interval);
        if now.liveness <= FREE_LIVENESS_WORK + now.total / LIVENESS_SHARE {
            *interval = interval.div_ceil(2);
        } else if now.liveness - before.liveness > (now.total - before.total) / LIVENESS_SHARE {
            *interval = (4 * *interval).min(4 * generation_size);
        }
    }

    /// Runs the carried walks and new ones in this process. Their counts and violations are kept even if a
    /// limit stops them. Returns the queries that are not answered yet.
    fn run_locally(
        &mut self,
        session: &mut Session,
        plans: Vec<WalkPlan>,
        pipeline: Option<Pipeline>,
    ) -> Result<Queries, SearchError> {
        let resumed = self.carried.drain(..).map(|walker| walker.with(&self.walks));
        let mut walkers: Vec<Walker> =
            resumed.chain(plans.into_iter().map(|plan| Walker::new(&self.walks, plan))).collect();
        let outcome = match pipeline {
            Some(pipeline) => pipeline.run(session, &mut walkers),
            None => session.run_to_completion(&mut walkers).map(|()| Queries::default()),
        };
        let counterexamples = walkers.iter_mut().filter_map(|walker| walker.counterexample.take());
        self.counterexample = counterexamples.min_by_key(Counterexample::rank);
        for walker in walkers {
            for &goal in &walker.satisfied {
                if !session.reached_goals.contains(goal) {
                    session.reached_goals.insert(goal);
                    self.goals.push((goal, -1));
                }
            }
            if walker.is_pending() && outcome.is_ok() && self.counterexample.is_none() {
                self.carried.push(walker.with(()));
            } else {
                self.finished.push(walker.into_counts());
            }
        }
        outcome
    }

    fn update_progress(&self, session: &mut Session) {
        session.window_end = self.summary.states.estimate();
        session.progress.states = self.summary.states.estimate();
        session.progress.transitions = self.summary.tally.transitions;
        session.progress.depth = self.summary.depth;
        session.progress.bytes = self.summary.states.bytes();
        session.progress.walks = Some(self.summary.walks);
    }

    fn build_report(&mut self, session: &Session, stop: Termination) -> Report {
        let Summary { walks, depth, ref tally, ref states, .. } = self.summary;
        let mut report = Report {
            stop,
            finding: None,
            trace: Vec::new(),
            states: states.estimate(),
            depth: if walks == 0 { -1 } else { depth as i64 },
            frontier: 0,
            tally: tally.clone(),
            goals: self.goals.clone(),
            bytes: states.bytes(),
            levels: Vec::new(),
            stored: Vec::new(),
            previous_elapsed: Duration::ZERO,
            // Above level 0, the counter of distinct states has kept only a sample of them.
            walks: WalkReport { count: walks, is_estimate: states.level > 0, ..WalkReport::default() },
        };
        if let Some(counterexample) = self.counterexample.take() {
            // With a counterexample, any other `stop` means that a limit ended the run before it was shrunk.
            report.walks.is_unshortened = stop != Termination::Walks;
            report.stop = Termination::Violation;
            report.trace = self.walks.build_trace(&session.space.read_rules(), &counterexample.path);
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
