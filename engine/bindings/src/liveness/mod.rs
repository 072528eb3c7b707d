//! Bindings for checking liveness properties on the states that a breadth-first search has stored.
//!
//! `check` takes the properties (`question`), and fills in a `report`:
//!
//! 1. It builds the graph of the steps between the states, and labels each state with the values of the
//!    properties' predicates. For "a request leads to a reply", those are "request" and "reply".
//! 2. It checks the properties in order, up to the first that has a counterexample.
//! 3. For a property that holds, it collects evidence of whether it holds only vacuously, as it would if
//!    there were never a request.
//!
//! `processes` builds the same graph for the check for stuck processes.

mod processes;
mod question;
mod report;

pub use processes::ProcessSteps;
pub use question::{Question, accepts_only_by_prefixes};
pub use report::LivenessReport;

use std::time::Instant;

use dscheck_model::liveness::{
    self, Alphabet, Counterexample, Factors, Fairness, Labels, Product, Property, StateGraph,
};
use dscheck_model::search::{
    BreadthFirst, SearchError, SearchOptions, Session, Stuttering, build_state_graph,
};
use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;
use dscheck_util::memory::can_map;
use pyo3::exceptions::PyKeyboardInterrupt;
use pyo3::prelude::*;

use self::question::{FormulaQuestion, to_automaton};
use self::report::PremiseEvidence;
use super::interrupts::{Signals, run_with_budget};
use super::search::Search;

/// Estimated memory use of the SCC and cycle searches.
const BYTES_PER_STATE: u64 = 48;

/// How much of the state space a search has covered.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Scope {
    /// All states, or all up to a depth.
    Complete,
    /// The states within the model's `@bound`. The bound may cut off all runs that exercise a property, so a
    /// check also collects evidence that the property does not hold vacuously.
    Bounded,
    /// The search has paused, or reached its limit of states. Only bad prefixes are looked for.
    Unfinished,
}

pub fn check(
    search: &Search,
    py: Python<'_>,
    properties: &[Question],
    fairness: &[u32],
    scope: Scope,
    options: SearchOptions,
    progress: Option<Py<PyAny>>,
) -> PyResult<LivenessReport> {
    let fairness: Vec<_> = fairness.iter().map(|&number| Fairness::from_number(number)).collect();
    let predicates: Vec<u32> = properties.iter().flat_map(Question::trees).collect();
    let (deadline, memory) = (options.limits.deadline, options.limits.memory);
    let graph_or_limit = search.in_session(py, options, progress, |session, search| {
        let search =
            search.as_ref().ok_or("only breadth_first keeps the states that liveness checking needs")?;
        match LabelledGraph::build(session, search, scope, &predicates, Stuttering::Dropped) {
            Ok(labelled) => Ok(Ok(labelled)),
            Err(SearchError::Stop(limit)) => Ok(Err(limit)),
            Err(SearchError::Failure(error)) => Err(error),
        }
    })?;
    let labelled = match graph_or_limit {
        Ok(labelled) => labelled,
        Err(limit) => return Ok(LivenessReport::new(limit.name())),
    };
    let signals = Signals::default();
    let report = LivenessReport::new("exhausted");
    let mut checks = Checks { labelled: &labelled, fairness: &fairness, scope, has_fair_run: None, report };
    let mut remaining_labels = &labelled.labels[..];
    for question in properties {
        let labels;
        (labels, remaining_labels) = remaining_labels.split_at(question.trees().len());
        let seconds_left =
            deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()).as_secs_f64());
        let result = run_with_budget(py, &signals, (seconds_left, memory), |budget| {
            checks.check(question, labels, budget)
        });
        let report = &mut checks.report;
        match result {
            Ok(None) => report.holding_count += 1,
            Ok(Some(counterexample)) => {
                search.with_data(|data| {
                    report.set_counterexample(&counterexample, &labelled.graph, data);
                    Ok(())
                })?;
                break;
            }
            Err(stop) => {
                report.stop = stop.name();
                break;
            }
        }
    }
    // Ctrl-C gives a report, but any other exception of a signal handler is raised.
    if checks.report.stop == StopReason::Interrupted.name() {
        let raised = signals.error();
        if !raised.is_instance_of::<PyKeyboardInterrupt>(py) {
            return Err(raised);
        }
    }
    Ok(checks.report)
}

/// The stored states, numbered in order of depth, with their steps and labels.
struct LabelledGraph {
    graph: StateGraph,
    /// For each predicate of each property, its values in all states.
    labels: Vec<Labels>,
    /// The states from this number on have no labels, because the search stopped before it evaluated them.
    first_unlabelled: u32,
    /// For each depth, the number of the first state beyond it.
    depth_ends: Vec<u32>,
}

impl LabelledGraph {
    fn build(
        session: &mut Session,
        search: &BreadthFirst,
        scope: Scope,
        predicates: &[u32],
        stuttering: Stuttering,
    ) -> Result<LabelledGraph, SearchError> {
        // The graph needs all states in memory. But a paused search can resume only if the states that it has
        // moved to disk stay there.
        if search.is_paused && session.space.store.roots().archived() > 0 {
            return Err(StopReason::Memory.into());
        }
        search.backend.load_into_memory(session)?;
        let progress = &search.levels;
        // In an unfinished search, the limit of states may have cut off successors of any state of the
        // current depth.
        let first_unexpanded =
            if scope == Scope::Unfinished { progress.current_level().start } else { progress.expanded }
                as u32;
        let first_unlabelled = progress.checked as u32;
        let step_count = progress.tally.transitions as usize;
        let (graph, labels) = build_state_graph(
            session,
            (first_unexpanded, first_unlabelled),
            step_count,
            predicates,
            stuttering,
        )?;
        let depth_ends = progress.ends.iter().map(|&end| end as u32).collect();
        Ok(LabelledGraph { graph, labels, first_unlabelled, depth_ends })
    }
}

struct Checks<'a> {
    labelled: &'a LabelledGraph,
    fairness: &'a [Fairness],
    scope: Scope,
    /// Whether the graph has any fair run, once that has been computed.
    has_fair_run: Option<bool>,
    report: LivenessReport,
}

impl Checks<'_> {
    /// Checks a property, given the labels of its predicates. If it holds, adds its evidence to the report.
    fn check(
        &mut self,
        question: &Question,
        labels: &[Labels],
        budget: &Budget,
    ) -> Result<Option<Counterexample>, StopReason> {
        if !can_map(BYTES_PER_STATE * self.labelled.graph.len() as u64) {
            return Err(StopReason::Memory);
        }
        match question {
            Question::Fixed(_, form) => self.check_fixed_form(*form, &labels[0], budget),
            Question::Formula(formula) => self.check_formula(formula, labels, budget),
        }
    }

    fn check_fixed_form(
        &mut self,
        form: Property,
        labels: &Labels,
        budget: &Budget,
    ) -> Result<Option<Counterexample>, StopReason> {
        let LabelledGraph { graph, depth_ends, .. } = self.labelled;
        let counterexample =
            liveness::check_property(graph, self.fairness, depth_ends, form, labels, budget)?;
        if self.scope == Scope::Bounded && counterexample.is_none() {
            let has_fair_run = &mut self.has_fair_run;
            let evidence = liveness::collect_evidence(
                graph,
                self.fairness,
                depth_ends,
                (form, labels),
                has_fair_run,
                budget,
            )?;
            self.report.evidence.push(evidence);
        }
        Ok(counterexample)
    }

    fn check_formula(
        &mut self,
        formula: &FormulaQuestion,
        labels: &[Labels],
        budget: &Budget,
    ) -> Result<Option<Counterexample>, StopReason> {
        let LabelledGraph { graph, depth_ends, first_unlabelled, .. } = self.labelled;
        let predicates = formula.predicates.iter().map(|&(proposition, _)| proposition).zip(labels).collect();
        let alphabet = &Alphabet { predicates, enabled: &formula.enabled, taken: &formula.taken };
        let automaton = &to_automaton(&formula.violations);
        let factors =
            Factors { graph, fairness: self.fairness, initial_count: depth_ends[0], alphabet, automaton };
        if self.scope == Scope::Unfinished {
            return Ok(
                liveness::find_bad_prefix(factors, *first_unlabelled, budget)?.map(Counterexample::Prefix)
            );
        }
        let counterexample = liveness::check_formula(factors, *first_unlabelled, budget)?;
        if counterexample.is_none() {
            self.report.formula_evidence.push(check_premise(formula, factors, budget)?);
        }
        Ok(counterexample)
    }
}

/// Searches for runs that meet a formula's premise, in the same way as for runs that violate the formula.
fn check_premise(
    formula: &FormulaQuestion,
    factors: Factors,
    budget: &Budget,
) -> Result<PremiseEvidence, StopReason> {
    let Some(premise) = &formula.witnesses else {
        return Ok(PremiseEvidence { is_met_by_fair_run: true, is_met_by_finite_path: true }); // it has none
    };
    let factors = Factors { automaton: &to_automaton(premise), ..factors };
    // The 0 means that the labels of unexpanded states are not used.
    let is_met_by_finite_path = liveness::find_bad_prefix(factors, 0, budget)?.is_some();
    let is_met_by_fair_run = (is_met_by_finite_path && formula.is_trigger_enough)
        || Product::build(factors, budget)?.has_accepted_run(budget)?;
    Ok(PremiseEvidence { is_met_by_fair_run, is_met_by_finite_path })
}
