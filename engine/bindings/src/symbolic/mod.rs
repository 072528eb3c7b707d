//! Bindings for symbolic model checking, which stores sets of states as multi-valued decision diagrams
//! (MDDs).
//!
//! Python drives the search, and holds each set as an opaque `StateSet`. In outline:
//!
//! ```text
//! known = diagrams.states(initial)
//! diagrams.prepare()                               # compiles the rules learned so far
//! known, _ = diagrams.saturate(known, closed=...)  # adds all that these rules can reach
//! diagrams.probe(known)
//! diagrams.probe_hits(known)                       # violations, goals and gaps
//! ```
//!
//! For each gap, Python runs the model's method, which adds a rule, and repeats from `prepare`.
//!
//! * `roots` keeps the sets that Python holds from being garbage collected.
//! * `work` runs an operation so that a limit, Ctrl-C or a violation can abort it. Most methods go through
//!   it.

pub mod roots;
pub mod work;

use std::sync::{Arc, Mutex, MutexGuard};

use dscheck_model::liveness::Fairness;
use dscheck_model::rules::Leaf;
use dscheck_model::symbolic::{
    AbortFlag, AbortReason, AbstractModel, EMPTY, IDENTITY, Natural, Probe, ProbeCondition, ProbeKind, SetId,
    State, SymbolicSpace,
};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use self::roots::{Roots, StateSet};
use self::work::Supervision;
use super::interrupts::limits;
use super::rules::Rules;

/// Smaller MDDs are not worth sifting.
const MIN_SIFT_NODES: usize = 10_000;

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Diagrams {
    /// The nodes of all diagrams, and the compiled rules.
    space: Mutex<SymbolicSpace>,
    abort: Arc<AbortFlag>,
    roots: Arc<Mutex<Roots>>,
    supervision: Mutex<Supervision>,
    /// The number of live nodes after the last garbage collection.
    in_use: Mutex<usize>,
}

/// A tree with its picks and a state. `find_gaps` returns the state before the picks.
type TreeStep = (u32, Vec<u32>, Vec<u32>);
/// (kind, tree, picks, state).
type ProbeHit = (&'static str, u32, Vec<u32>, Vec<u32>);

impl Diagrams {
    fn lock(&self) -> MutexGuard<'_, SymbolicSpace> {
        self.space.lock().expect("the space is not poisoned")
    }

    /// Wraps a set for Python, which protects it from garbage collection.
    fn hold(&self, node: SetId) -> StateSet {
        StateSet::new(&self.roots, node)
    }

    /// Frees the nodes that no `StateSet` uses.
    fn collect(&self, space: &mut SymbolicSpace) {
        let mut roots = self.roots.lock().expect("roots are not poisoned");
        space.collect_garbage(&mut roots.nodes);
        *self.in_use.lock().expect("the lock is not poisoned") = space.mdd.len();
    }
}

#[pymethods]
impl Diagrams {
    #[new]
    fn new(rules: &Rules, order: Vec<u32>, max_bytes: usize) -> PyResult<Diagrams> {
        let mut sorted = order.clone();
        sorted.sort_unstable();
        if sorted.iter().enumerate().any(|(at, &slot)| at as u32 != slot) {
            return Err(PyValueError::new_err("the order must be a permutation of the slots"));
        }
        let space = SymbolicSpace::new(rules.shared.clone(), order, max_bytes);
        let abort = Arc::clone(&space.abort);
        Ok(Diagrams {
            space: Mutex::new(space),
            abort,
            roots: Arc::default(),
            supervision: Mutex::default(),
            in_use: Mutex::default(),
        })
    }

    #[pyo3(signature = (*, seconds = None, memory = None, progress = None, steps = None))]
    fn limit(
        &self,
        seconds: Option<f64>,
        memory: Option<u64>,
        progress: Option<Py<PyAny>>,
        steps: Option<u64>,
    ) -> PyResult<()> {
        self.abort.set_step_limit(steps);
        *self.supervision.lock().expect("the lock is not poisoned") =
            Supervision { limits: limits(seconds, memory)?, progress, last_progress: None };
        Ok(())
    }

    fn states(&self, py: Python<'_>, states: Vec<Vec<u32>>) -> PyResult<StateSet> {
        self.compute_set(py, [], move |space, []| {
            states.iter().fold(EMPTY, |set, values| {
                let state = space.mdd.singleton(values);
                space.union(set, state)
            })
        })
    }

    #[pyo3(signature = (*, properties_only = false, stops_at_findings = true))]
    fn prepare(&self, py: Python<'_>, properties_only: bool, stops_at_findings: bool) -> PyResult<()> {
        self.work(py, [], |space, []| {
            space.stops_at_findings = stops_at_findings;
            space.prepare(properties_only);
        })
    }

    /// `closed` saves applying again the steps that were known at the last `mark_fixpoint`.
    #[pyo3(signature = (set, *, closed, nodes = None))]
    fn saturate(
        &self,
        py: Python<'_>,
        set: &StateSet,
        closed: bool,
        nodes: Option<usize>,
    ) -> PyResult<(StateSet, Option<&'static str>)> {
        let (output, abort_reason) = self.run_partial(py, [set], |space, [from]| {
            let (mut set, mut closed) = (from, closed);
            space.max_nodes = nodes.map_or(usize::MAX, |nodes| space.mdd.len().saturating_add(nodes));
            loop {
                set = space.saturate(set, closed);
                if self.abort.reason() != Some(AbortReason::NodeTableFull) {
                    break;
                }
                // The node table is full. Collect the garbage, and continue if that frees enough.
                let kept = self.hold(set);
                self.collect(space);
                set = kept.node();
                if space.mdd.bytes() > space.max_bytes / 2 {
                    self.abort.raise(AbortReason::Memory);
                    break;
                }
                if !self.abort.clear_table_full() {
                    break;
                }
                closed = false; // the partial result has new states, to which all steps must be applied
            }
            space.max_nodes = usize::MAX;
            set
        })?;
        Ok((self.hold(output), abort_reason.map(abort_reason_name)))
    }

    fn mark_fixpoint(&self) {
        self.lock().mark_fixpoint();
    }

    /// Notes which probes match in `set`. `probe_hits` then finds example states.
    fn probe(&self, py: Python<'_>, set: &StateSet) -> PyResult<()> {
        self.work(py, [set], |space, [set]| {
            space.run_unconditional_probes(set);
            space.run_probes(set, 0); // 0: from the first position of the variable order
        })
    }

    fn probe_hits(&self, py: Python<'_>, set: &StateSet) -> PyResult<Vec<ProbeHit>> {
        self.work(py, [set], |space, [set]| {
            let mut results = Vec::new();
            for probe in 0..space.probes.len() {
                if !space.probe_hits[probe] {
                    continue;
                }
                let Probe { kind, tree, conditions } = space.probes[probe].clone();
                if kind == ProbeKind::Gap {
                    let gap_states = space.find_gap_states(set, tree).into_iter();
                    results
                        .extend(gap_states.map(|(picks, state)| (probe_kind_name(kind), tree, picks, state)));
                    continue;
                }
                for ProbeCondition { picks, relation, .. } in conditions {
                    if let Some(state) = space.find_witness(set, relation, false) {
                        results.push((probe_kind_name(kind), tree, picks, state.values));
                    }
                }
            }
            results
        })
    }

    /// Recompiles `trees` first, to include new rules.
    fn find_gaps(&self, py: Python<'_>, set: &StateSet, trees: Vec<u32>) -> PyResult<Vec<TreeStep>> {
        self.work(py, [set], |space, [set]| {
            space.recompile(&trees);
            let mut results = Vec::new();
            for tree in trees {
                let gap_states = space.find_gap_states(set, tree).into_iter();
                results.extend(gap_states.map(|(picks, state)| (tree, state, picks)));
            }
            results
        })
    }

    fn missing(&self) -> Vec<(u32, u32)> {
        self.lock().missing.iter().copied().collect()
    }

    fn missing_in_spec(&self) -> Vec<(u32, u32)> {
        self.lock().abstract_model.iter().flat_map(|spec| &spec.missing).copied().collect()
    }

    fn retire(&self, tree: u32) {
        let mut space = self.lock();
        let trees = space.reached_goals.len().max(tree as usize + 1);
        space.reached_goals.resize(trees, false);
        space.reached_goals[tree as usize] = true;
    }

    fn successors(&self, py: Python<'_>, set: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [set], |space, [set]| space.successors(set, 0))
    }

    #[pyo3(signature = (within, target, tree = None))]
    fn preimage(
        &self,
        py: Python<'_>,
        within: &StateSet,
        target: &StateSet,
        tree: Option<u32>,
    ) -> PyResult<StateSet> {
        self.compute_set(py, [within, target], |space, [within, target]| match tree {
            Some(tree) => space.preimage_by_tree(within, target, tree),
            None => space.preimage(within, target),
        })
    }

    fn states_reaching(&self, py: Python<'_>, within: &StateSet, part: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [within, part], |space, [within, part]| space.states_reaching(within, part))
    }

    fn find_fair_states(
        &self,
        py: Python<'_>,
        known: &StateSet,
        region: &StateSet,
        visited: &StateSet,
        fairness: Vec<u32>,
    ) -> PyResult<(StateSet, StateSet)> {
        let fairness: Vec<_> = fairness.into_iter().map(Fairness::from_number).collect();
        let output = self.work(py, [known, region, visited], |space, [known, region, visited]| {
            space.find_fair_states(known, region, visited, &fairness)
        })?;
        Ok((self.hold(output.states), self.hold(output.quiescent)))
    }

    fn enabled(&self, py: Python<'_>, set: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [set], |space, [set]| {
            if space.is_always_enabled() { set } else { space.enabled_states(set, 0) }
        })
    }

    fn select(&self, py: Python<'_>, set: &StateSet, trees: Vec<u32>, leaf: u32) -> PyResult<StateSet> {
        self.compute_set(py, [set], |space, [set]| {
            let mut output = EMPTY;
            for tree in trees {
                let paths = space.trees.get(tree as usize).map(|tree| tree.paths.clone()).unwrap_or_default();
                for path in paths.iter().filter(|path| path.leaf == Leaf::Outcome(leaf)) {
                    let matching = space.select(set, path.guard);
                    output = space.union(output, matching);
                }
            }
            output
        })
    }

    fn union(&self, py: Python<'_>, a: &StateSet, b: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [a, b], |space, [a, b]| space.union(a, b))
    }

    fn difference(&self, py: Python<'_>, a: &StateSet, b: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [a, b], |space, [a, b]| space.difference(a, b))
    }

    fn intersection(&self, py: Python<'_>, a: &StateSet, b: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [a, b], |space, [a, b]| space.intersection(a, b))
    }

    fn count(&self, py: Python<'_>, set: &StateSet) -> PyResult<Py<PyAny>> {
        let count = self.work(py, [set], |space, [set]| space.count(set))?;
        to_python_int(py, &count)
    }

    fn count_steps(&self, py: Python<'_>, set: &StateSet, tree: u32) -> PyResult<(Py<PyAny>, Py<PyAny>)> {
        let (taken, enabled) = self.work(py, [set], |space, [set]| space.count_steps(set, tree))?;
        Ok((to_python_int(py, &taken)?, to_python_int(py, &enabled)?))
    }

    fn is_possible(&self, py: Python<'_>, set: &StateSet, tree: u32) -> PyResult<bool> {
        self.work(py, [set], |space, [set]| {
            let paths = space.trees[tree as usize].paths.clone();
            paths
                .iter()
                .any(|path| matches!(path.leaf, Leaf::Outcome(_)) && space.is_satisfiable(set, path.guard))
        })
    }

    fn pick(&self, py: Python<'_>, set: &StateSet) -> PyResult<Option<Vec<u32>>> {
        let picked = self.work(py, [set], |space, [set]| space.find_witness(set, IDENTITY, false))?;
        Ok(picked.map(|state| state.values))
    }

    fn pick_pair(&self, py: Python<'_>, set: &StateSet) -> PyResult<Option<Vec<u32>>> {
        let picked = self.work(py, [set], |space, [set]| space.find_witness(set, IDENTITY, false))?;
        Ok(picked.map(|state| state.pair))
    }

    #[pyo3(signature = (set, target, pair = Vec::new()))]
    fn find_predecessor(
        &self,
        py: Python<'_>,
        set: &StateSet,
        target: Vec<u32>,
        pair: Vec<u32>,
    ) -> PyResult<Option<TreeStep>> {
        let target = State { values: target, pair };
        let results = self.work(py, [set], |space, [set]| space.find_predecessor(set, &target))?;
        Ok(results.map(|before| (before.tree, before.picks, before.values)))
    }

    fn attach(&self, spec: &Rules) {
        self.lock().abstract_model = Some(AbstractModel::new(spec.shared.clone()));
    }

    fn apply_mapping(&self, py: Python<'_>, set: &StateSet, side: u32) -> PyResult<StateSet> {
        self.compute_set(py, [set], |space, [set]| space.apply_mapping(set, side.min(1)))
    }

    fn changes(&self, py: Python<'_>, set: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [set], |space, [set]| space.abstract_changes(set))
    }

    fn with_pair(&self, py: Python<'_>, set: &StateSet, pair: Vec<u32>) -> PyResult<StateSet> {
        self.compute_set(py, [set], |space, [set]| space.select_pair(set, &pair))
    }

    fn subtract_abstract_steps(&self, py: Python<'_>, changes: &StateSet) -> PyResult<StateSet> {
        self.compute_set(py, [changes], |space, [changes]| space.subtract_abstract_steps(changes))
    }

    fn values(&self, py: Python<'_>, set: &StateSet) -> PyResult<Vec<Vec<u32>>> {
        self.work(py, [set], |space, [set]| space.values(set))
    }

    fn size(&self, set: &StateSet) -> PyResult<(usize, usize, usize)> {
        let space = self.lock();
        let set = set.node();
        Ok((space.mdd.node_count(set), space.mdd.len(), space.mdd.bytes() + space.cache.bytes()))
    }

    fn reorder(&self, py: Python<'_>, order: Vec<u32>) -> PyResult<()> {
        self.work(py, [], |space, []| {
            let mut roots = self.roots.lock().expect("roots are not poisoned");
            space.reorder(order, &mut roots.nodes);
        })
    }

    #[pyo3(signature = (*, min_nodes = MIN_SIFT_NODES))]
    fn sift(&self, py: Python<'_>, min_nodes: usize) -> PyResult<bool> {
        self.work(py, [], |space, []| {
            let mut roots = self.roots.lock().expect("roots are not poisoned");
            space.sift(&mut roots.nodes, min_nodes)
        })
    }

    fn order(&self) -> Vec<u32> {
        self.lock().mdd.order.slots().to_vec()
    }
}

fn to_python_int(py: Python<'_>, number: &Natural) -> PyResult<Py<PyAny>> {
    let int = py.get_type::<pyo3::types::PyInt>();
    Ok(int.call_method1("from_bytes", (number.to_le_bytes(), "little"))?.unbind())
}

fn abort_reason_name(reason: AbortReason) -> &'static str {
    match reason {
        AbortReason::NodeTableFull | AbortReason::Memory => "memory",
        AbortReason::TooManyNodes => "nodes",
        AbortReason::Violation => "found",
        AbortReason::Time => "time",
        AbortReason::Interrupted => "interrupted",
    }
}

fn probe_kind_name(kind: ProbeKind) -> &'static str {
    match kind {
        ProbeKind::Gap => "gap",
        ProbeKind::Violated => "violated",
        ProbeKind::Raised => "raised",
        ProbeKind::Reached => "reached",
    }
}
