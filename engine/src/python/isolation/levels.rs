//! Bindings for the checks of weak isolation levels, and of strong levels with an unknown version order.

use pyo3::exceptions::{PyRuntimeError, PyValueError};
use pyo3::prelude::*;

use super::transactions::Facts;
use crate::history::isolation::polygraph::{
    self, Edge, EdgeKind, PolygraphVerdict, Proof, ProofCase, WriteOrder,
};
use crate::history::isolation::weak::{self, BaseOrder, CommitEdge, EdgeReason, WeakLevel};
use crate::history::isolation::{ExcludedWriters, Read, ambiguous_writers};
use crate::python::interrupts::{Signals, run_with_budget};
use crate::util::budget::StopReason;

fn parse_base_order(name: &str) -> PyResult<BaseOrder> {
    match name {
        "nothing" => Ok(BaseOrder::None),
        "sessions" => Ok(BaseOrder::Sessions),
        "time" => Ok(BaseOrder::RealTime),
        _ => Err(PyValueError::new_err(format!("unknown base order: {name}"))),
    }
}

/// An edge: (source, target, kind, key or -1, reader or -1).
type Link = (u32, u32, &'static str, i64, i64);
type Cycle = Vec<(Link, Vec<Link>)>;

fn link_of(step: &CommitEdge) -> Link {
    let (kind, key, reader) = match step.reason {
        EdgeReason::Session => ("session", -1, -1),
        EdgeReason::RealTime => ("real-time", -1, -1),
        EdgeReason::ReadsFrom { key } => ("wr", i64::from(key), -1),
        EdgeReason::VersionOrder { key } => ("ww", i64::from(key), -1),
        EdgeReason::Overwritten { reader, key } => ("version", i64::from(key), i64::from(reader)),
        EdgeReason::Unknown => ("untold", -1, -1),
    };
    (step.source, step.target, kind, key, reader)
}

/// (reader, key, writer) of a read whose value several transactions wrote.
type Source = (u32, u32, u32);
/// (reader, key, intervening writer, whether real time is needed, number of excluded writers).
type OthersTuple = (u32, u32, u32, bool, u32);

fn sources_of(reads: &[Read]) -> Vec<Source> {
    reads.iter().map(|read| (read.reader, read.key, read.writer)).collect()
}

fn others_of(all: &[ExcludedWriters]) -> Vec<OthersTuple> {
    all.iter().map(|of| (of.reader, of.key, of.excluded_by, of.needs_real_time, of.count)).collect()
}

/// The result of checking a weak level (up to causal consistency).
#[pyclass(frozen, get_all, module = "dscheck._engine")]
pub struct WeakLevelReport {
    /// "holds", "violated", or the stop reason.
    verdict: &'static str,
    /// The proof of a violation. Each case assigns writers to ambiguous reads and gives a commit-order cycle.
    cases: Vec<(Vec<Source>, Cycle)>,
    /// A subset of the transactions that violates the level on its own.
    core: Vec<u32>,
    excluded_writers: Vec<OthersTuple>,
    /// Whether every transaction in `core` is needed.
    minimal: bool,
    /// Whether Ctrl-C was pressed while the proof was being minimised.
    interrupted: bool,
}

/// Checks a weak level (up to causal consistency). `explain` limits the proof search, in seconds.
#[pyfunction]
#[pyo3(signature = (facts, level, base, *, seconds = None, memory = None, explain = 5.0))]
pub fn check_weak_level(
    facts: &Bound<'_, Facts>,
    level: &str,
    base: &str,
    seconds: Option<f64>,
    memory: Option<u64>,
    explain: f64,
) -> PyResult<WeakLevelReport> {
    let base = parse_base_order(base)?;
    let level = match level {
        "read-committed" => WeakLevel::Committed,
        "monotonic-atomic-view" => WeakLevel::Monotonic,
        "read-atomic" => WeakLevel::Atomic,
        "causal" => WeakLevel::Causal,
        _ => return Err(PyValueError::new_err(format!("unknown weak level: {level}"))),
    };
    let fact_set = &*facts.get().0;
    let signals = Signals::default();
    let outcome: Result<_, StopReason> = run_with_budget(facts.py(), &signals, (seconds, memory), |budget| {
        if fact_set.ambiguous_reads.is_empty() {
            return Ok(
                weak::check(fact_set, level, base, budget)?.map(ambiguous_writers::WeakProof::from_witness)
            );
        }
        let is_violated = ambiguous_writers::is_violated(fact_set, level, base, budget)?;
        Ok(is_violated
            .then(|| ambiguous_writers::prove(fact_set, level, base, &budget.with_new_deadline(explain))))
    });
    let (verdict, proof) = match outcome {
        Ok(Some(proof)) => ("violated", proof),
        _ if signals.poll() => return Err(signals.error()),
        Ok(None) => ("holds", ambiguous_writers::WeakProof::default()),
        Err(stop) => (stop.name(), ambiguous_writers::WeakProof::default()),
    };
    let cycle_of = |steps: &[CommitEdge]| {
        steps.iter().map(|step| (link_of(step), step.visibility_path.iter().map(link_of).collect())).collect()
    };
    Ok(WeakLevelReport {
        verdict,
        cases: proof.cases.iter().map(|(reads, steps)| (sources_of(reads), cycle_of(steps))).collect(),
        core: proof.core,
        excluded_writers: others_of(&proof.excluded_writers),
        minimal: proof.is_minimal,
        interrupted: verdict == "violated" && signals.take_ctrl_c(facts.py()),
    })
}

/// (earlier writer, later writer, key).
type Order = (u32, u32, u32);
/// (assumed writers, assumed write orders, lemmas, cycle). A lemma is a write order with the cycle that the
/// opposite order would close.
type CaseTuple = (Vec<Source>, Vec<Order>, Vec<(Order, Vec<Link>)>, Vec<Link>);

fn order_of(before: &WriteOrder) -> Order {
    (before.earlier, before.later, before.key)
}

fn links_of(cycle: &[Edge]) -> Vec<Link> {
    let link = |edge: &Edge| {
        let (kind, key) = match edge.kind {
            EdgeKind::Session => ("session", -1),
            EdgeKind::RealTime => ("real-time", -1),
            EdgeKind::WriteRead { key } => ("wr", i64::from(key)),
            EdgeKind::WriteWrite { key } => ("ww", i64::from(key)),
            EdgeKind::ReadWrite { key } => ("rw", i64::from(key)),
        };
        (edge.source, edge.target, kind, key, -1)
    };
    cycle.iter().map(link).collect()
}

fn case_of(case: &ProofCase) -> CaseTuple {
    let lemmas = case.lemmas.iter().map(|lemma| (order_of(&lemma.write_order), links_of(&lemma.cycle)));
    let assumed = case.assumptions.iter().map(order_of).collect();
    (sources_of(&case.sources), assumed, lemmas.collect(), links_of(&case.cycle))
}

/// The result of checking a strong level with an unknown version order.
#[pyclass(frozen, get_all, module = "dscheck._engine")]
pub struct StrongLevelReport {
    /// "holds", "violated", or the stop reason.
    verdict: &'static str,
    /// The number of write orders that pruning decided.
    decided: usize,
    /// The number of writer pairs left to the search.
    open: usize,
    conflicts: u64,
    /// If the check stopped early: (key, number of reads with several possible writers), largest count first.
    ambiguous_keys: Vec<(u32, u32)>,
    /// If violated: a subset of the transactions that violates the level on its own.
    core: Vec<u32>,
    /// The cases of the proof.
    cases: Vec<CaseTuple>,
    excluded_writers: Vec<OthersTuple>,
    /// Whether every transaction in the proof is needed.
    minimal: bool,
    /// Whether Ctrl-C was pressed while the proof was being minimised.
    interrupted: bool,
}

/// Checks a strong level (prefix consistency or above). `explain` limits the proof search, in seconds.
#[pyfunction]
#[pyo3(signature = (facts, level, base, *, seconds = None, memory = None, explain = 5.0))]
pub fn check_strong_level(
    facts: &Bound<'_, Facts>,
    level: &str,
    base: &str,
    seconds: Option<f64>,
    memory: Option<u64>,
    explain: f64,
) -> PyResult<StrongLevelReport> {
    let base = parse_base_order(base)?;
    let level = match level {
        "prefix" => polygraph::StrongLevel::Prefix,
        "parallel-snapshot" => polygraph::StrongLevel::ParallelSnapshot,
        "snapshot-isolation" => polygraph::StrongLevel::Snapshot,
        "serializable" => polygraph::StrongLevel::Serializable,
        _ => return Err(PyValueError::new_err(format!("unknown strong level: {level}"))),
    };
    let fact_set = &*facts.get().0;
    let signals = Signals::default();
    let (verdict, effort, proof) = run_with_budget(facts.py(), &signals, (seconds, memory), |budget| {
        let (verdict, effort) = polygraph::check(fact_set, level, base, budget);
        let proof = match &verdict {
            PolygraphVerdict::Violated(core) => {
                polygraph::prove(fact_set, level, base, core.clone(), &budget.with_new_deadline(explain))
            }
            _ => Proof::default(),
        };
        (verdict, effort, proof)
    });
    let is_violated = matches!(verdict, PolygraphVerdict::Violated(_));
    if !is_violated && signals.poll() {
        return Err(signals.error());
    }
    let (verdict, conflicts, open, ambiguous_keys) = match verdict {
        PolygraphVerdict::Holds => ("holds", 0, 0, Vec::new()),
        PolygraphVerdict::Violated(_) => ("violated", 0, 0, Vec::new()),
        PolygraphVerdict::Stopped { stop, conflicts, open_pairs, ambiguous_keys } => {
            (stop.name(), conflicts, open_pairs, ambiguous_keys)
        }
        PolygraphVerdict::InternalError => {
            return Err(PyRuntimeError::new_err("the order that was found failed validation"));
        }
    };
    Ok(StrongLevelReport {
        verdict,
        decided: effort.decisions,
        open: open.max(effort.open_pairs),
        conflicts,
        ambiguous_keys,
        cases: proof.cases.iter().map(case_of).collect(),
        core: proof.core,
        excluded_writers: others_of(&proof.excluded_writers),
        minimal: proof.is_minimal,
        interrupted: is_violated && signals.take_ctrl_c(facts.py()),
    })
}
