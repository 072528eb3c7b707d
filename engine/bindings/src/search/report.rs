//! The result of a breadth-first search or of random walks, as Python sees it.
//!
//! The trace `[(-1, [], [0, 0]), (4, [1], [0, 2])]` starts in the state `[0, 0]`, from which tree 4 with the
//! pick 1 leads to `[0, 2]`.

use dscheck_model::search;
use pyo3::prelude::*;

/// A step of a trace: (tree or -1 for an initial state, picks, the state after the step).
pub type StepTuple = (i64, Vec<u32>, Vec<u32>);

#[pyclass(frozen, get_all, module = "dscheck._engine")]
#[derive(Default)]
pub struct Report {
    stop: String,
    /// Its tree is that of the property, or else that of the step.
    finding: Option<(String, i64, Vec<u32>)>,
    pub(super) trace: Vec<StepTuple>,
    states: u64,
    transitions: u64,
    depth: i64,
    frontier: u64,
    pruned: u64,
    ended: u64,
    taken: Vec<u64>,
    enabled: Vec<u64>,
    counted: Vec<u64>,
    reached: Vec<(u32, i64)>,
    bytes: u64,
    levels: Vec<u64>,
    stored: Vec<u64>,
    previous_seconds: f64,
    journal_error: Option<String>,
    walks: u64,
    is_estimate: bool,
    liveness: Option<(usize, Option<usize>)>,
    is_unshortened: bool,
    is_paused: bool,
}

pub fn step_to_tuple(step: search::TraceStep) -> StepTuple {
    (step.tree.map_or(-1, i64::from), step.picks, step.values)
}

#[pymethods]
impl Report {
    #[new]
    #[pyo3(signature = (*, stop, finding, trace, states, transitions, depth, frontier, pruned, ended, taken,
                        reached, bytes, levels, stored, is_paused))]
    #[allow(clippy::too_many_arguments)] // Python keyword arguments
    fn from_fields(
        stop: String,
        finding: Option<(String, i64, Vec<u32>)>,
        trace: Vec<StepTuple>,
        states: u64,
        transitions: u64,
        depth: i64,
        frontier: u64,
        pruned: u64,
        ended: u64,
        taken: Vec<u64>,
        reached: Vec<(u32, i64)>,
        bytes: u64,
        levels: Vec<u64>,
        stored: Vec<u64>,
        is_paused: bool,
    ) -> Report {
        Report {
            stop,
            finding,
            trace,
            states,
            transitions,
            depth,
            frontier,
            pruned,
            ended,
            taken,
            reached,
            bytes,
            levels,
            stored,
            is_paused,
            ..Report::default()
        }
    }
}

impl Report {
    pub fn new(
        report: search::Report,
        trees: usize,
        journal_error: Option<String>,
        is_paused: bool,
    ) -> Report {
        // Python expects an entry for each of the `trees`.
        let (mut taken, mut enabled) = (report.tally.taken, report.tally.enabled);
        taken.resize(trees, 0);
        enabled.resize(trees, 0);
        Report {
            stop: report.stop.name().into(),
            finding: report.finding.map(|result| {
                (
                    result.kind.name().into(),
                    result.property.or(result.tree).map_or(-1, i64::from),
                    result.picks,
                )
            }),
            trace: report.trace.into_iter().map(step_to_tuple).collect(),
            states: report.states,
            transitions: report.tally.transitions,
            depth: report.depth,
            frontier: report.frontier,
            pruned: report.tally.pruned,
            ended: report.tally.terminal,
            taken,
            enabled,
            counted: report.tally.categories,
            reached: report.goals,
            bytes: report.bytes,
            levels: report.levels,
            stored: report.stored,
            previous_seconds: report.previous_elapsed.as_secs_f64(),
            journal_error,
            walks: report.walks.count,
            is_estimate: report.walks.is_estimate,
            liveness: report.walks.liveness.map(|violation| (violation.property, violation.stem)),
            is_unshortened: report.walks.is_unshortened,
            is_paused,
        }
    }
}
