//! The result of a search: why it ended, its finding and its counts.

use std::time::Duration;

use dscheck_util::budget::StopReason;
use dscheck_util::records::Record;
use serde::{Deserialize, Serialize};

use crate::expand::StepCounts;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Termination {
    /// All reachable states within the bounds were visited.
    Exhausted,
    /// All states up to the depth limit were visited, and some at that depth were not expanded.
    Depth,
    /// There is a finding, or a walk has violated a liveness property.
    Violation,
    /// The limit on states was reached. For random walks: their cache of method runs is full, or the caller
    /// stopped them because of their numbers of steps and states.
    States,
    /// Time or memory ran out, or the user interrupted.
    Budget(StopReason),
    /// All random walks were run.
    Walks,
    /// Cluster workers were lost repeatedly.
    Workers,
}

impl Termination {
    /// Returns the name that is passed to Python.
    pub fn name(self) -> &'static str {
        match self {
            Termination::Exhausted => "exhausted",
            Termination::Depth => "depth",
            Termination::Violation => "violation",
            Termination::States => "states",
            Termination::Budget(reason) => reason.name(),
            Termination::Walks => "walks",
            Termination::Workers => "workers",
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum FindingKind {
    /// An invariant is violated in the state.
    Always,
    /// A method raised in the state.
    Raised,
    /// A step is neither a step of the abstract model nor a stuttering step.
    Refines,
    /// A step property is violated, or raised.
    EveryStep,
    /// The refinement mapping of an initial state is not an initial state of the abstract model.
    Initial,
    /// No step is enabled, and the state is not a valid terminal state.
    Deadlock,
    /// A method treats nodes differently that were assumed to be interchangeable, so the search with symmetry
    /// reduction proves nothing. The engine tests that with an additional tree, which is the finding's tree.
    /// The tree numbered just before that one is the asymmetric method.
    Asymmetric,
}

impl FindingKind {
    /// Returns the name that is passed to Python.
    pub fn name(self) -> &'static str {
        match self {
            FindingKind::Always => "always",
            FindingKind::Raised => "fault",
            FindingKind::Refines => "refines",
            FindingKind::EveryStep => "every_step",
            FindingKind::Initial => "initial",
            FindingKind::Deadlock => "deadlock",
            FindingKind::Asymmetric => "unlike",
        }
    }
}

/// A violation in a stored state, or in a step from it.
#[derive(Clone, Debug)]
pub struct Finding {
    pub kind: FindingKind,
    /// The violated property, the method that raised, or the invalid step.
    pub tree: Option<u32>,
    /// The picks of that run.
    pub picks: Vec<u32>,
    /// For `EveryStep`: the violated step property.
    pub property: Option<u32>,
    /// The number of the state in the session's store.
    pub state: u32,
    /// For an invalid step: the values of its successor.
    pub successor: Option<Vec<u32>>,
}

impl Finding {
    /// Returns whether the finding is about a step. Its trace then ends with that step, and so is one step
    /// longer than the trace of a finding about a state of the same level.
    pub(crate) fn is_about_step(&self) -> bool {
        matches!(self.kind, FindingKind::Refines | FindingKind::EveryStep)
    }
}

/// One step of a trace and the state after it. The first entry of a trace has no tree, and is the initial
/// state.
#[derive(Clone, Debug)]
pub struct TraceStep {
    pub tree: Option<u32>,
    pub picks: Vec<u32>,
    pub values: Vec<u32>,
}

/// The counts of a search. With symmetry reduction, each state is weighted by its orbit size.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct Tally {
    pub transitions: u64,
    /// States that were not expanded because they exceed a bound.
    pub pruned: u64,
    /// States that were not expanded because they lie at the depth limit.
    pub at_depth_limit: u64,
    /// States without an enabled step.
    pub terminal: u64,
    /// For each tree, the number of its transitions.
    pub taken: Vec<u64>,
    /// For each tree, the number of states in which it is enabled.
    pub enabled: Vec<u64>,
    /// The number of states in each category. A model can have methods that sort states into numbered
    /// categories, only so that they are counted.
    pub categories: Vec<u64>,
}

impl Tally {
    pub(crate) fn serialize(&mut self, record: &mut Record) {
        for number in [&mut self.transitions, &mut self.pruned, &mut self.at_depth_limit, &mut self.terminal]
        {
            record.serialize_number(number);
        }
        for counts in [&mut self.taken, &mut self.enabled, &mut self.categories] {
            record.serialize_numbers(counts);
        }
    }

    #[inline]
    pub(crate) fn count_transition(&mut self, tree: u32, weight: u64) {
        self.transitions += weight;
        increment(&mut self.taken, tree, weight);
    }

    pub(crate) fn count_category(&mut self, category: u32, weight: u64) {
        increment(&mut self.categories, category, weight);
    }

    /// The transitions are the sum of both counts of `StepCounts`.
    pub(crate) fn add_steps(&mut self, counts: &StepCounts) {
        add_elementwise(&mut self.enabled, &counts.enabled);
        for counts in [&counts.enabled, &counts.extra_branches] {
            add_elementwise(&mut self.taken, counts);
            self.transitions += counts.iter().sum::<u64>();
        }
    }

    pub fn add(&mut self, other: &Tally) {
        self.transitions += other.transitions;
        self.pruned += other.pruned;
        self.at_depth_limit += other.at_depth_limit;
        self.terminal += other.terminal;
        add_elementwise(&mut self.taken, &other.taken);
        add_elementwise(&mut self.enabled, &other.enabled);
        add_elementwise(&mut self.categories, &other.categories);
    }
}

#[inline]
fn increment(counts: &mut Vec<u64>, tree: u32, weight: u64) {
    if counts.len() <= tree as usize {
        counts.resize(tree as usize + 1, 0);
    }
    counts[tree as usize] += weight;
}

fn add_elementwise(sums: &mut Vec<u64>, counts: &[u64]) {
    if sums.len() < counts.len() {
        sums.resize(counts.len(), 0);
    }
    for (sum, count) in sums.iter_mut().zip(counts) {
        *sum += count;
    }
}

/// A violation of liveness that a random walk has found.
#[derive(Clone, Copy)]
pub struct LivenessViolation {
    /// The position of the property among the liveness properties.
    pub property: usize,
    /// The number of steps before the cycle. `None` if there is no cycle: the finite trace violates the
    /// property by itself, or the goal is unreachable from its last state.
    pub stem: Option<usize>,
}

/// The results that only random walks have.
#[derive(Clone, Default)]
pub struct WalkReport {
    pub count: u64,
    /// Whether the number of states is an estimate.
    pub is_estimate: bool,
    /// The violation of the report's trace, if it is one of liveness.
    pub liveness: Option<LivenessViolation>,
    /// Whether a limit stopped the shortening of the trace.
    pub is_unshortened: bool,
}

#[derive(Clone)]
pub struct Report {
    pub stop: Termination,
    pub finding: Option<Finding>,
    /// The counterexample; empty if there is none.
    pub trace: Vec<TraceStep>,
    /// The number of states within the bounds.
    pub states: u64,
    /// The deepest level that was checked completely; -1 if there is none.
    pub depth: i64,
    /// The number of states that were found but not expanded.
    pub frontier: u64,
    pub tally: Tally,
    /// The goals that were reached, as (tree, first state) pairs. Random walks store no states, and give -1.
    pub goals: Vec<(u32, i64)>,
    /// The memory that the states use.
    pub bytes: u64,
    /// The number of states within the bounds, by depth.
    pub levels: Vec<u64>,
    /// The number of stored states by depth: including those that exceed a bound, and only one for each
    /// orbit.
    pub stored: Vec<u64>,
    /// The time that earlier processes spent on the search, if it was resumed from a checkpoint.
    pub previous_elapsed: Duration,
    pub walks: WalkReport,
}
