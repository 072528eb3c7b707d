//! Bindings for the isolation checks that must find an order of the writes themselves.
//!
//! For a violation, they return a proof by cases. Each case assumes what the history leaves open, and shows a
//! cycle of dependencies. The weak levels need cases only for the writers of ambiguous reads, and the strong
//! levels also for the order of two writers of a key. Most of this file converts these proofs to tuples, in
//! which transactions and keys have their numbers in `Facts`.

use dscheck_history::isolation::polygraph::{self, Edge, PolygraphVerdict, Proof, ProofCase, WriteOrder};
use dscheck_history::isolation::weak::{self, BaseOrder, CommitEdge, EdgeReason, WeakLevel};
use dscheck_history::isolation::{ExcludedWriters, Read, ambiguous_writers};
use dscheck_util::budget::StopReason;
use pyo3::exceptions::{PyRuntimeError, PyValueError};
use pyo3::prelude::*;

use super::transactions::Facts;
use crate::interrupts::{Signals, run_with_budget};

fn parse_base_order(name: &str) -> PyResult<BaseOrder> {
    match name {
        "nothing" => Ok(BaseOrder::None),
        "sessions" => Ok(BaseOrder::Sessions),
        "time" => Ok(BaseOrder::RealTime),
        _ => Err(PyValueError::new_err(format!("unknown base order: {name}"))),
    }
}

/// An edge, which says that the source precedes the target: (source, target, kind, key or -1, reader or -1).
///
/// ```text
/// kind         reason
/// session      session order
/// real-time    the source completed before the target was invoked
/// wr           the target read the source's write of the key
/// ww           the source's version of the key precedes the target's
/// rw           the target overwrote the version that the source read (strong levels only)
/// version      the reader saw the source, but read the key from the target (weak levels only)
/// untold       there was no time to find the reason
/// ```
type Link = (u32, u32, &'static str, i64, i64);
/// A cycle of a weak level. A `version` edge may come with a path that shows why the reader saw its source.
type Cycle = Vec<(Link, Vec<Link>)>;

fn to_link(source: u32, target: u32, reason: EdgeReason) -> Link {
    let (kind, key, reader) = match reason {
        EdgeReason::Session => ("session", -1, -1),
        EdgeReason::RealTime => ("real-time", -1, -1),
        EdgeReason::ReadsFrom { key } => ("wr", i64::from(key), -1),
        EdgeReason::VersionOrder { key } => ("ww", i64::from(key), -1),
        EdgeReason::AntiDependency { key } => ("rw", i64::from(key), -1),
        EdgeReason::Overwritten { reader, key } => ("version", i64::from(key), i64::from(reader)),
        EdgeReason::Unknown => ("untold", -1, -1),
    };
    (source, target, kind, key, reader)
}

type WriterChoice = (u32, u32, u32);
/// A group of transactions that wrote the value of an ambiguous read, but need no case, because the base
/// order shows that the read did not see them. The fields are:
///
/// * the reader and the key;
/// * the transaction that overwrote them before the read, or the reader itself if they follow the read;
/// * whether that argument needs real time, and not only session order;
/// * the number of transactions in the group.
type ExcludedTuple = (u32, u32, u32, bool, u32);

fn to_writer_choices(reads: &[Read]) -> Vec<WriterChoice> {
    reads.iter().map(|read| (read.reader, read.key, read.writer)).collect()
}

fn to_excluded_tuples(groups: &[ExcludedWriters]) -> Vec<ExcludedTuple> {
    groups
        .iter()
        .map(|group| (group.reader, group.key, group.excluded_by, group.needs_real_time, group.count))
        .collect()
}

#[pyclass(frozen, get_all, module = "dscheck._engine")]
pub struct WeakLevelReport {
    verdict: &'static str,
    cases: Vec<(Vec<WriterChoice>, Cycle)>,
    core: Vec<u32>,
    excluded_writers: Vec<ExcludedTuple>,
    /// Whether every transaction in `core` is needed.
    minimal: bool,
    interrupted: bool,
}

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
    let fact_set = &facts.get().0;
    let signals = Signals::default();
    let outcome: Result<_, StopReason> = run_with_budget(facts.py(), &signals, (seconds, memory), |budget| {
        // Without ambiguous reads, one cycle is the whole proof.
        if fact_set.ambiguous_reads.is_empty() {
            return Ok(
                weak::check(fact_set, level, base, budget)?.map(ambiguous_writers::WeakProof::from_witness)
            );
        }
        let is_violated = ambiguous_writers::is_violated(fact_set, level, base, budget)?;
        Ok(is_violated
            .then(|| ambiguous_writers::prove(fact_set, level, base, &budget.for_explanation(explain))))
    });
    let (verdict, proof) = match outcome {
        Ok(Some(proof)) => ("violated", proof),
        // A violation is reported even after Ctrl-C, but no other result is.
        _ if signals.poll() => return Err(signals.error()),
        Ok(None) => ("holds", ambiguous_writers::WeakProof::default()),
        Err(stop) => (stop.name(), ambiguous_writers::WeakProof::default()),
    };
    let link = |step: &CommitEdge| to_link(step.source, step.target, step.reason);
    let to_cycle = |steps: &[CommitEdge]| {
        steps.iter().map(|step| (link(step), step.visibility_path.iter().map(link).collect())).collect()
    };
    Ok(WeakLevelReport {
        verdict,
        cases: proof.cases.iter().map(|(reads, steps)| (to_writer_choices(reads), to_cycle(steps))).collect(),
        core: proof.core,
        excluded_writers: to_excluded_tuples(&proof.excluded_writers),
        minimal: proof.is_minimal,
        interrupted: verdict == "violated" && signals.take_ctrl_c(facts.py()),
    })
}

type Order = (u32, u32, u32);
type CaseTuple = (Vec<WriterChoice>, Vec<Order>, Vec<(Order, Vec<Link>)>, Vec<Link>);

fn to_order(order: &WriteOrder) -> Order {
    (order.earlier, order.later, order.key)
}

fn to_links(cycle: &[Edge]) -> Vec<Link> {
    cycle.iter().map(|edge| to_link(edge.source, edge.target, edge.kind)).collect()
}

fn to_case(case: &ProofCase) -> CaseTuple {
    let lemmas = case.lemmas.iter().map(|lemma| (to_order(&lemma.write_order), to_links(&lemma.cycle)));
    let assumed = case.assumptions.iter().map(to_order).collect();
    (to_writer_choices(&case.sources), assumed, lemmas.collect(), to_links(&case.cycle))
}

#[pyclass(frozen, get_all, module = "dscheck._engine")]
pub struct StrongLevelReport {
    verdict: &'static str,
    /// If the level holds: the transactions in commit order.
    order: Vec<u32>,
    open: usize,
    /// If the check stopped early: the number of conflicts that the SAT solver met, as a measure of its work.
    conflicts: u64,
    core: Vec<u32>,
    cases: Vec<CaseTuple>,
    excluded_writers: Vec<ExcludedTuple>,
    /// Whether every transaction in the proof is needed.
    minimal: bool,
    interrupted: bool,
}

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
    let fact_set = &facts.get().0;
    let signals = Signals::default();
    let (verdict, proof) = run_with_budget(facts.py(), &signals, (seconds, memory), |budget| {
        let verdict = polygraph::check(fact_set, level, base, budget);
        let proof = match &verdict {
            PolygraphVerdict::Violated(core) => {
                polygraph::prove(fact_set, level, base, core.clone(), &budget.for_explanation(explain))
            }
            _ => Proof::default(),
        };
        (verdict, proof)
    });
    let is_violated = matches!(verdict, PolygraphVerdict::Violated(_));
    if !is_violated && signals.poll() {
        return Err(signals.error());
    }
    let (verdict, conflicts, open, order) = match verdict {
        PolygraphVerdict::Holds(order) => ("holds", 0, 0, order),
        PolygraphVerdict::Violated(_) => ("violated", 0, 0, Vec::new()),
        PolygraphVerdict::Stopped { stop, conflicts, open_pairs } => {
            (stop.name(), conflicts, open_pairs, Vec::new())
        }
        PolygraphVerdict::InternalError => {
            return Err(PyRuntimeError::new_err("the order that was found failed validation"));
        }
    };
    Ok(StrongLevelReport {
        verdict,
        order,
        open,
        conflicts,
        cases: proof.cases.iter().map(to_case).collect(),
        core: proof.core,
        excluded_writers: to_excluded_tuples(&proof.excluded_writers),
        minimal: proof.is_minimal,
        interrupted: is_violated && signals.take_ctrl_c(facts.py()),
    })
}
