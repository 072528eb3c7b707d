//! Bindings for explicit-state search: breadth-first search and random walks. `report` has their result.
//!
//! Python creates a `Search` from a model's `Rules` and initial states, and runs `breadth_first` or `walks`
//! once. The states stay stored afterwards, for liveness checks and for questions about traces, in which a
//! state's `index` is its place in the order of discovery. Only a search that has paused, at `pause_states`
//! or by `should_stop`, may be called again, and then continues.

mod report;

pub use report::{Report, StepTuple, step_to_tuple};

use std::error::Error;
use std::io;
use std::path::PathBuf;
use std::sync::Mutex;
use std::time::Instant;

use dscheck_model::expand::MissingRule;
use dscheck_model::rules::NO_MEMBER;
use dscheck_model::search::{
    self, BreadthFirst, Coordinator, DistributedWalks, Journal, LocalBackend, RandomWalks, Refinement,
    SearchOptions, Session, Simulation, StateBackend, StateSpace, Termination, WalkLimits,
};
use dscheck_model::symmetry::{self, Asymmetry};
use dscheck_util::budget::StopReason;
use dscheck_util::threads::{background_time, parallel_time, with_threads};
use pyo3::exceptions::{PyKeyboardInterrupt, PyRuntimeError, PyValueError};
use pyo3::prelude::*;
use pyo3::{PyTraverseError, PyVisit};

use super::cluster::make_transport;
use super::host::{PythonHost, python_error, to_search_error};
use super::interrupts::{limits, to_duration};
use super::liveness::{self, LivenessReport, Scope};
use super::rules::{Rules, check_id};

/// The rules, the learner and the initial states of the abstract model, for a check of refinement.
type SpecArguments<'py> = (Bound<'py, Rules>, Py<PyAny>, Vec<Vec<u32>>);

/// What a `Search` keeps between calls from Python.
pub struct SearchData {
    pub space: StateSpace,
    /// The rules and states of the abstract model, in a check of refinement.
    refinement: Option<Refinement>,
    /// The breadth-first search, once it has ended or paused. Random walks leave it `None`.
    pub search: Option<BreadthFirst>,
    /// The checkpoint file of a paused search.
    journal: Option<Journal>,
    /// The error that has stopped the writing of that file.
    journal_error: Option<io::Error>,
}

impl SearchData {
    fn finished(&self) -> PyResult<&BreadthFirst> {
        self.search
            .as_ref()
            .ok_or_else(|| PyRuntimeError::new_err("only breadth_first keeps states and paths"))
    }

    /// Returns the finished search, or an error if it has no state `index`.
    fn search_containing(&self, index: u64) -> PyResult<&BreadthFirst> {
        let search = self.finished()?;
        check_stored(index, search.backend.len(&self.space))?;
        Ok(search)
    }
}

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Search {
    learner: Py<PyAny>,
    /// The learner of the abstract model, in a check of refinement.
    spec_learner: Option<Py<PyAny>>,
    direct_runner: Option<Py<PyAny>>,
    view: Option<Py<PyAny>>,
    initial: Vec<Vec<u32>>,
    workers: usize,
    /// `None` while a search is running, and after one has failed.
    data: Mutex<Option<SearchData>>,
    /// The random walks, after `should_stop` or a full cache has stopped them.
    paused_walks: Mutex<Option<Simulation>>,
}

#[pymethods]
impl Search {
    #[new]
    #[pyo3(signature = (rules, learner, initial, *, workers = 1, spec = None, direct = None, view = None))]
    fn new(
        rules: &Rules,
        learner: Py<PyAny>,
        initial: Vec<Vec<u32>>,
        workers: usize,
        spec: Option<SpecArguments>,
        direct: Option<Py<PyAny>>,
        view: Option<Py<PyAny>>,
    ) -> Search {
        let space = StateSpace::new(rules.shared.clone());
        let (mut refinement, mut spec_learner) = (None, None);
        if let Some((spec_rules, abstract_learner, spec_initial)) = spec {
            refinement =
                Some(Refinement::new(StateSpace::new(spec_rules.get().shared.clone()), &spec_initial));
            spec_learner = Some(abstract_learner);
        }
        let data = Mutex::new(Some(SearchData {
            space,
            refinement,
            search: None,
            journal: None,
            journal_error: None,
        }));
        Search {
            learner,
            spec_learner,
            direct_runner: direct,
            view,
            initial,
            workers,
            data,
            paused_walks: Mutex::default(),
        }
    }

    #[pyo3(signature = (*, depth = None, states = None, seconds = None, memory = None, deadlock = false,
                        journal = None, sync_seconds = 600.0, disk = None, max_in_memory = None, pool = None,
                        progress = None, pause_states = None))]
    #[allow(clippy::too_many_arguments)] // Python keyword arguments
    fn breadth_first(
        &self,
        py: Python<'_>,
        depth: Option<u64>,
        states: Option<u64>,
        seconds: Option<f64>,
        memory: Option<u64>,
        deadlock: bool,
        journal: Option<PathBuf>,
        sync_seconds: f64,
        disk: Option<PathBuf>,
        max_in_memory: Option<usize>,
        pool: Option<Py<PyAny>>,
        progress: Option<Py<PyAny>>,
        pause_states: Option<u64>,
    ) -> PyResult<Report> {
        let options = SearchOptions {
            max_depth: depth,
            pause_states,
            max_states: states,
            limits: limits(seconds, memory)?,
            max_in_memory,
            check_deadlock: deadlock,
        };
        let sync_seconds = to_duration(sync_seconds)?;
        self.run_search(py, options, progress, |session, paused| {
            if let Some(paused) = paused {
                return paused.resume(session).map(|(search, report)| (Some(search), report));
            }
            let backend: Box<dyn StateBackend> = if let Some(pool) = pool {
                Box::new(Coordinator::new(make_transport(pool), &disk.unwrap_or_else(std::env::temp_dir))?)
            } else {
                disk.map(|folder| session.space.store.roots_mut().enable_spilling(&folder)).transpose()?;
                Box::new(LocalBackend::default())
            };
            session.journal = journal.map(|path| Journal::open(&path, sync_seconds)).transpose()?;
            let (search, report) = BreadthFirst::run(session, &self.initial, backend)?;
            Ok((Some(search), report))
        })
    }

    #[pyo3(signature = (*, walks, length, seed, first = 0, guided = false, liveness = Vec::new(),
                        max_cache_bytes = None, should_stop = None, seconds = None, memory = None, deadlock = false,
                        pool = None, progress = None))]
    #[allow(clippy::too_many_arguments)] // Python keyword arguments
    fn walks(
        &self,
        py: Python<'_>,
        walks: u64,
        length: usize,
        seed: u64,
        first: u64,
        guided: bool,
        liveness: Vec<liveness::Question>,
        max_cache_bytes: Option<u64>,
        should_stop: Option<Py<PyAny>>,
        seconds: Option<f64>,
        memory: Option<u64>,
        deadlock: bool,
        pool: Option<Py<PyAny>>,
        progress: Option<Py<PyAny>>,
    ) -> PyResult<Report> {
        let options = SearchOptions {
            limits: limits(seconds, memory)?,
            check_deadlock: deadlock,
            ..SearchOptions::default()
        };
        self.run_search(py, options, progress, |session, _| {
            let liveness = liveness.into_iter().map(liveness::Question::into_walk_property).collect();
            let random_walks = RandomWalks::new(&self.initial, length, seed, guided, liveness);
            let cluster = pool.map(|pool| DistributedWalks::new(make_transport(pool)));
            let should_stop = |steps: u64, states: u64, work: f64| {
                let Some(callback) = &should_stop else { return Ok(false) };
                Python::attach(|py| {
                    let result =
                        callback.call1(py, (steps, states, work)).and_then(|result| result.is_truthy(py));
                    result.map_err(|error| to_search_error(py, error))
                })
            };
            let max_cache_bytes = max_cache_bytes.unwrap_or(u64::MAX);
            let mut paused = self.paused_walks.lock().expect("the walks are not poisoned");
            let mut simulation =
                paused.take().unwrap_or_else(|| Simulation::new(random_walks, first, cluster));
            let limits = WalkLimits { end: walks, max_cache_bytes, should_stop: &should_stop };
            let report = simulation.run(session, &limits)?;
            *paused = (report.stop == Termination::States).then_some(simulation);
            Ok((None, report))
        })
    }

    #[pyo3(signature = (properties, fairness, *, bounded = false, seconds = None, memory = None, progress = None))]
    #[allow(clippy::too_many_arguments)] // Python keyword arguments
    fn check_liveness(
        &self,
        py: Python<'_>,
        properties: Vec<liveness::Question>,
        fairness: Vec<u32>,
        bounded: bool,
        seconds: Option<f64>,
        memory: Option<u64>,
        progress: Option<Py<PyAny>>,
    ) -> PyResult<LivenessReport> {
        let options = SearchOptions { limits: limits(seconds, memory)?, ..SearchOptions::default() };
        let scope = if bounded { Scope::Bounded } else { Scope::Complete };
        liveness::check(self, py, &properties, &fairness, scope, options, progress)
    }

    #[pyo3(signature = (formulas, *, seconds = None, memory = None))]
    fn find_bad_prefix(
        &self,
        py: Python<'_>,
        formulas: Vec<liveness::Question>,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<LivenessReport> {
        let options = SearchOptions { limits: limits(seconds, memory)?, ..SearchOptions::default() };
        liveness::check(self, py, &formulas, &[], Scope::Unfinished, options, None)
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        visit.call(&self.learner)?;
        [&self.spec_learner, &self.direct_runner, &self.view].into_iter().try_for_each(|one| visit.call(one))
    }

    fn state(&self, index: u64) -> PyResult<Vec<u32>> {
        self.with_data(|data| Ok(data.search_containing(index)?.backend.values(&data.space, index)))
    }

    fn find_uncovered(&self, trees: Vec<u32>, start: u64, end: u64) -> PyResult<Option<u64>> {
        self.with_data(|data| {
            let rules = data.space.read_rules();
            trees.iter().try_for_each(|&tree| check_id("tree", tree, rules.forest.trees.len()))?;
            for index in start..end {
                let values = data.search_containing(index)?.backend.values(&data.space, index);
                if trees.iter().any(|&tree| rules.find_gap(tree, &values).is_some()) {
                    return Ok(Some(index));
                }
            }
            Ok(None)
        })
    }

    /// A search on disk is too slow, so with states there the result is true.
    fn may_contain(&self, state: Vec<u32>) -> PyResult<bool> {
        self.with_data(|SearchData { space, .. }| {
            Ok(space.store.roots().archived() > 0 || space.store.find(&space.encode(&state)).is_some())
        })
    }

    fn values(&self, py: Python<'_>) -> PyResult<Vec<Vec<u32>>> {
        py.detach(|| self.with_data(|data| Ok(data.finished()?.values_seen(&data.space))))
    }

    fn path(&self, index: u64) -> PyResult<Vec<StepTuple>> {
        let trace = self.with_data(|data| Ok(data.search_containing(index)?.trace_to(&data.space, index)))?;
        self.replace_member_picks(trace.into_iter().map(step_to_tuple).collect())
    }

    /// The explanation may need a footprint or a blind update that is missing. The learner then adds it, and
    /// the loop tries again.
    fn explain_asymmetry(&self, py: Python<'_>, tree: u32, state: Vec<u32>) -> PyResult<Asymmetry> {
        loop {
            let result = self.with_data(|stored| {
                let spec = stored.refinement.as_ref().map(|refinement| refinement.space.read_rules());
                let abstract_symmetry = spec.as_ref().and_then(|rules| rules.symmetry.as_ref());
                Ok(symmetry::explain_asymmetry(&stored.space.read_rules(), abstract_symmetry, tree, &state))
            })?;
            match result {
                Ok(result) => return Ok(result),
                Err(MissingRule::Footprint(miss)) => {
                    let misses = vec![(miss.tree, miss.values, miss.picks)];
                    self.learner.call_method1(py, "learn", (misses,))?;
                }
                Err(MissingRule::Update(gap)) => {
                    self.learner.call_method1(py, "learn_updates", (vec![(gap.update_id, gap.before)],))?;
                }
            }
        }
    }

    fn successors(&self, index: u32) -> PyResult<Vec<(u32, Vec<u32>, u32)>> {
        self.with_data(|data| {
            check_stored(index.into(), data.space.store.len() as u64)?;
            Ok(data.space.successors(index))
        })
    }
}

#[pyfunction]
pub fn read_background_seconds() -> f64 {
    background_time().as_secs_f64()
}

#[pyfunction]
pub fn read_parallel_seconds() -> f64 {
    parallel_time().as_secs_f64()
}

/// Consumes a Ctrl-C that arrived as the search ended, and returns whether there was one. Otherwise Python
/// would raise it on return and the report would be lost.
fn poll_late_interrupt() -> PyResult<bool> {
    Python::attach(|py| match py.check_signals() {
        Err(error) if !error.is_instance_of::<PyKeyboardInterrupt>(py) => Err(error),
        outcome => Ok(outcome.is_err()),
    })
}

impl Search {
    /// Gives each step that has chosen a member the picks of the method as the user wrote it.
    fn replace_member_picks(&self, trace: Vec<StepTuple>) -> PyResult<Vec<StepTuple>> {
        if trace.iter().flat_map(|(_, picks, _)| picks).all(|&pick| pick < NO_MEMBER) {
            return Ok(trace);
        }
        Python::attach(|py| self.learner.call_method1(py, "replace_member_picks", (trace,))?.extract(py))
    }

    pub fn with_data<T>(&self, inspect: impl FnOnce(&SearchData) -> PyResult<T>) -> PyResult<T> {
        let mut data = self.data.lock().expect("the state is not poisoned");
        let data = data.as_mut();
        let data =
            data.ok_or_else(|| PyRuntimeError::new_err("the search is still running, or has failed"))?;
        data.space.sync(); // Python may have added rules since the search
        inspect(data)
    }

    /// Calls `run` with the GIL released, in a session that has exclusive access to the stored states.
    ///
    /// The data is moved into the session, and is put back only if `run` succeeds. Meanwhile the mutex holds
    /// `None` and is unlocked, so another call fails at once instead of blocking.
    pub fn in_session<T: Send>(
        &self,
        py: Python<'_>,
        options: SearchOptions,
        progress: Option<Py<PyAny>>,
        run: impl FnOnce(&mut Session, &mut Option<BreadthFirst>) -> Result<T, Box<dyn Error + Send + Sync>>
        + Send,
    ) -> PyResult<T> {
        let taken = self.data.lock().expect("the state is not poisoned").take();
        let data =
            taken.ok_or_else(|| PyRuntimeError::new_err("the search is still running, or has failed"))?;
        py.detach(|| {
            let host = PythonHost {
                learner: &self.learner,
                spec_learner: self.spec_learner.as_ref(),
                direct_runner: self.direct_runner.as_ref(),
                view: self.view.as_ref(),
                progress,
                last_progress: Mutex::new(Instant::now()),
            };
            let mut search = data.search;
            let mut session = Session::new(&host, data.space, data.refinement, options, self.workers);
            (session.journal, session.journal_error) = (data.journal, data.journal_error);
            let result =
                with_threads(self.workers, || run(&mut session, &mut search)).map_err(python_error)?;
            let (mut journal, mut journal_error) = (None, None);
            if search.as_ref().is_some_and(|search| search.is_paused) {
                (journal, journal_error) = (session.journal.take(), session.journal_error.take());
            }
            let (space, refinement) = session.into_parts();
            *self.data.lock().expect("the state is not poisoned") =
                Some(SearchData { space, refinement, search, journal, journal_error });
            Ok(result)
        })
    }

    /// Calls `run`, which starts a search or continues a paused one, and converts its report.
    fn run_search(
        &self,
        py: Python<'_>,
        options: SearchOptions,
        progress: Option<Py<PyAny>>,
        run: impl FnOnce(
            &mut Session,
            Option<BreadthFirst>,
        ) -> Result<(Option<BreadthFirst>, search::Report), Box<dyn Error + Send + Sync>>
        + Send,
    ) -> PyResult<Report> {
        // Random walks leave no `search`, so stored states are the sign that they have run.
        let has_ended = |data: &SearchData| match &data.search {
            Some(search) => Ok(!search.is_paused),
            None => Ok(data.space.store.len() > 0),
        };
        if self.with_data(has_ended)? {
            return Err(PyRuntimeError::new_err("this search has already run; create a new one"));
        }
        self.in_session(py, options, progress, |session, search| {
            let (finished, mut report) = run(session, search.take())?;
            if poll_late_interrupt()?
                && matches!(
                    report.stop,
                    Termination::States | Termination::Budget(StopReason::Time) | Termination::Walks
                )
            {
                // After these stops a caller may go on searching, so the report has to show the Ctrl-C.
                report.stop = Termination::Budget(StopReason::Interrupted);
            }
            let is_paused = finished.as_ref().is_some_and(|search| search.is_paused);
            *search = finished;
            let journal_error = session.journal_error.as_ref().map(|error| error.to_string());
            let trees = session.space.read_rules().forest.trees.len();
            let mut report = Report::new(report, trees, journal_error, is_paused);
            report.trace = self.replace_member_picks(report.trace)?;
            Ok(report)
        })
    }
}

fn check_stored(index: u64, count: u64) -> PyResult<()> {
    if index < count {
        return Ok(());
    }
    Err(PyValueError::new_err(format!("there is no state {index}: {count} are stored")))
}
