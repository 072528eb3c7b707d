//! Bindings for the graph of dependencies between transactions, and for the search for its cycles.
//!
//! Python builds `Dependencies` once for a history, and then calls `cycle` for each class of cycles that an
//! isolation level forbids, such as `cycle("G-single", "session")`.
//!
//! The engine numbers the transactions and the keys. Results are translated back to history rows and value
//! codes.

use std::collections::{HashMap, HashSet};

use dscheck_history::isolation::{
    self, Cycle, CycleClass, CycleShape, DependencyChecker, Inference, OrderEdges, Visibility,
};
use dscheck_util::budget::{Budget, StopReason};
use pyo3::exceptions::{PyMemoryError, PyTimeoutError, PyValueError};
use pyo3::prelude::*;

use super::transactions::Facts;
use crate::interrupts::{Signals, run_with_budget};

type StepTuple = (i64, i64, u8, i64);
type CycleTuple = (Vec<StepTuple>, bool, u32, bool);
type FindingTuple = (&'static str, i64, i64, i64, u32, u32);

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Dependencies {
    checker: DependencyChecker,
    /// Value codes of the keys, indexed by key number.
    keys: Vec<i64>,
}

/// Runs `work` under a budget. If it stops early, raises `TimeoutError`, `MemoryError` or the signal
/// handler's exception. The limit on work is for exponential searches, and does not apply.
fn run_or_raise<T: Send>(
    py: Python<'_>,
    signals: &Signals,
    limits: (Option<f64>, Option<u64>),
    work: impl FnOnce(&Budget) -> Result<T, StopReason> + Send,
) -> PyResult<T> {
    run_with_budget(py, signals, limits, |budget| work(&budget.without_work_limit())).map_err(|stop| {
        match stop {
            StopReason::Time | StopReason::Work => PyTimeoutError::new_err("out of time"),
            StopReason::Memory => PyMemoryError::new_err("out of memory"),
            StopReason::Interrupted => signals.error(),
        }
    })
}

impl Dependencies {
    /// Builds the graph from the dependencies that `extract` infers. `keys` holds the codes of the keys.
    pub fn new(
        py: Python<'_>,
        keys: Vec<i64>,
        limits: (Option<f64>, Option<u64>),
        extract: impl FnOnce(&Budget) -> Result<Inference, StopReason> + Send,
    ) -> PyResult<Dependencies> {
        let checker = run_or_raise(py, &Signals::default(), limits, |budget| {
            DependencyChecker::new(extract(budget)?, budget)
        })?;
        Ok(Dependencies { checker, keys })
    }

    fn cycle_to_tuple(&self, cycle: Cycle, interrupted: bool) -> CycleTuple {
        let rows = &self.checker.inference.facts.row;
        let steps = cycle.steps.iter().map(|step| {
            let (source, target) = (rows[step.source as usize], rows[step.target as usize]);
            (i64::from(source), i64::from(target), step.kind, self.key(step.key))
        });
        (steps.collect(), cycle.is_shortest, cycle.start_count, interrupted)
    }

    /// Returns the code of the key with this number; that of nil for an edge without a key.
    fn key(&self, number: u32) -> i64 {
        self.keys.get(number as usize).copied().unwrap_or(dscheck_history::reading::NIL)
    }
}

#[pymethods]
impl Dependencies {
    /// A predicate read is a query, such as "all keys with a value above 5". A later write of a key that it
    /// did not return gives a predicate anti-dependency (a phantom), which some levels allow although they
    /// forbid the ordinary kind.
    #[staticmethod]
    #[pyo3(signature = (facts, keys, predicates, *, seconds = None, memory = None))]
    fn of_facts(
        facts: &Bound<'_, Facts>,
        keys: Vec<i64>,
        predicates: Vec<(u32, i64)>,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<Dependencies> {
        // Without predicate reads, the map from codes to numbers is not needed, and stays empty.
        let keys_to_look_up = if predicates.is_empty() { &[] } else { &keys[..] };
        let numbers: HashMap<i64, u32> = keys_to_look_up.iter().copied().zip(0..).collect();
        let unmatched_reads: HashSet<(u32, u32)> =
            predicates.iter().filter_map(|&(row, key)| Some((row, *numbers.get(&key)?))).collect();
        let fact_set = &facts.get().0;
        Dependencies::new(facts.py(), keys, (seconds, memory), |budget| {
            let mut inference = isolation::versions::infer_dependencies(fact_set, budget)?;
            inference.mark_predicate_reads(unmatched_reads);
            Ok(inference)
        })
    }

    #[getter]
    fn facts(&self) -> Facts {
        Facts(self.checker.inference.facts.clone())
    }

    /// `element` is the code of the offending element of a list. `value` is that of the value read, or of a
    /// second element. The other row is the writer, or a second reader.
    #[getter]
    fn findings(&self) -> Vec<FindingTuple> {
        let findings = &self.checker.inference.anomalies;
        findings
            .iter()
            .map(|anomaly| {
                let [reader, other] = anomaly.rows;
                (anomaly.kind.name(), self.key(anomaly.key), anomaly.element, anomaly.value, reader, other)
            })
            .collect()
    }

    #[getter]
    fn coverage(&self) -> (u32, u32, u32, u32) {
        let counts = self.checker.inference.coverage;
        (counts.unknown_reads, counts.keys, counts.partially_ordered_keys, counts.ambiguous_elements)
    }

    /// For example, a read of the list `[1, 2]` shows that 1 was appended before 2.
    fn evidence(&self, key: i64) -> i64 {
        let number = self.keys.iter().position(|&code| code == key);
        let reader =
            number.and_then(|number| self.checker.inference.order_witnesses.get(number).copied().flatten());
        reader.map_or(-1, |reader| i64::from(self.checker.inference.facts.row[reader as usize]))
    }

    #[getter]
    fn keys(&self) -> Vec<i64> {
        self.keys.clone()
    }

    #[getter]
    fn edges(&self) -> Vec<(u8, usize)> {
        self.checker.edge_counts.clone()
    }

    #[getter]
    fn acyclic(&self) -> bool {
        self.checker.is_acyclic()
    }

    /// Raising `KeyboardInterrupt` would lose a cycle that was found, so Python gets a flag instead, and
    /// skips its remaining checks.
    #[pyo3(signature = (shape, orders, *, seconds = None, memory = None))]
    fn cycle(
        &self,
        py: Python<'_>,
        shape: &str,
        orders: &str,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<Option<CycleTuple>> {
        let orders = parse_order_edges(orders)?;
        let checker = &self.checker;
        // Stale reads and lost updates have searches of their own, so they have no `class`.
        let visibility = match shape {
            "monotonic" => Some(Visibility::EarlierReads),
            "atomic" => Some(Visibility::Direct),
            "causal" => Some(Visibility::Transitive),
            _ => None,
        };
        let class =
            if shape == "lost-update" || visibility.is_some() { None } else { Some(parse_shape(shape)?) };
        let signals = Signals::default();
        let cycle = run_or_raise(py, &signals, (seconds, memory), |budget| match (class, visibility) {
            (Some(shape), _) => checker.find_cycle(CycleClass { shape, orders }, budget),
            (None, Some(visibility)) => checker.find_stale_read(visibility, orders, budget),
            (None, None) => checker.find_lost_update(budget),
        })?;
        Ok(cycle.map(|cycle| self.cycle_to_tuple(cycle, signals.take_ctrl_c(py))))
    }
}

/// Parses the name of a pattern of dependencies. Those that start with G follow Adya.
///
/// ```text
/// G0              only write-write edges
/// G1c             write-write and write-read edges, other than G0
/// G-single        exactly one anti-dependency
/// G-nonadjacent   several anti-dependencies, none adjacent
/// prefix          each anti-dependency follows a write-read, session or real-time edge
/// G2-item         two adjacent anti-dependencies that are not from predicate reads
/// item            some anti-dependency, and none from a predicate read
/// G2              an anti-dependency from a predicate read
/// ```
fn parse_shape(name: &str) -> PyResult<CycleShape> {
    Ok(match name {
        "G0" => CycleShape::G0,
        "G1c" => CycleShape::G1c,
        "G-single" => CycleShape::Single,
        "G-nonadjacent" => CycleShape::NonAdjacent,
        "prefix" => CycleShape::Prefix,
        "G2-item" => CycleShape::Item,
        "item" => CycleShape::AnyItem,
        "G2" => CycleShape::Predicate,
        _ => return Err(PyValueError::new_err(format!("unknown cycle class: {name}"))),
    })
}

fn parse_order_edges(name: &str) -> PyResult<OrderEdges> {
    Ok(match name {
        "" => OrderEdges::None,
        "session" => OrderEdges::Sessions,
        "real-time" => OrderEdges::RealTime,
        _ => return Err(PyValueError::new_err(format!("unknown order: {name}"))),
    })
}
