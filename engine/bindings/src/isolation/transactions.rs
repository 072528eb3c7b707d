//! Bindings that turn the columns of a history into the input of the isolation checks.
//!
//! `Transactions` takes a history of appends to lists, and infers its dependency graph. `Registers` takes one
//! of reads and writes. Both lead to `Facts`, which say whose writes each transaction read, without the
//! values. If transaction 1 writes 5 to the first key and transaction 2 reads it, `reads` has (2, 0, 1).
//!
//! Both constructors take `timed`, whether the event positions reflect real time, and `micro`, the columns of
//! the micro-operations. Row i has those at `offsets[i]..offsets[i + 1]`.

use std::sync::Arc;

use dscheck_history::isolation::registers::{self, ReadAnomalyKind};
use dscheck_history::isolation::{self, Read, TransactionColumns, TransactionHistory};
use dscheck_util::budget::Budget;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use super::column;
use super::dependency_graph::Dependencies;

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Transactions(TransactionHistory);

/// The offset, kind, key and value columns of the micro-operations.
type MicroColumns<'py> = (Bound<'py, PyAny>, Bound<'py, PyAny>, Bound<'py, PyAny>, Bound<'py, PyAny>);

#[pymethods]
impl Transactions {
    #[new]
    #[pyo3(signature = (process, outcome, invoked, returned, micro, values, *, timed))]
    fn new(
        process: &Bound<'_, PyAny>,
        outcome: &Bound<'_, PyAny>,
        invoked: &Bound<'_, PyAny>,
        returned: &Bound<'_, PyAny>,
        micro: MicroColumns<'_>,
        values: (Bound<'_, PyAny>, Bound<'_, PyAny>),
        timed: bool,
    ) -> PyResult<Transactions> {
        let (offsets, kind, key, value) = micro;
        // The lists that reads returned: list i has the elements `items[bounds[i]..bounds[i + 1]]`.
        let (bounds, items) = values;
        let columns = TransactionColumns {
            process: column(process)?,
            outcome: column(outcome)?,
            invoked: column(invoked)?,
            returned: column(returned)?,
            offsets: column(&offsets)?,
            kind: column(&kind)?,
            key: column(&key)?,
            value: column(&value)?,
            bounds: column(&bounds)?,
            items: column(&items)?,
            has_real_time: timed,
        };
        let transactions =
            process.py().detach(|| isolation::split_by_outcome(columns)).map_err(PyValueError::new_err)?;
        Ok(Transactions(transactions))
    }

    #[pyo3(signature = (*, seconds = None, memory = None))]
    fn appends(&self, py: Python<'_>, seconds: Option<f64>, memory: Option<u64>) -> PyResult<Dependencies> {
        let extract = |budget: &Budget| isolation::list_append::infer_dependencies(&self.0, budget);
        Dependencies::new(py, self.0.keys.clone(), (seconds, memory), extract)
    }
}

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Facts(pub Arc<isolation::Facts>);

#[pymethods]
impl Facts {
    #[getter]
    fn rows(&self) -> Vec<i64> {
        self.0.row.iter().map(|&row| if row == u32::MAX { -1 } else { i64::from(row) }).collect()
    }

    #[getter]
    fn reads(&self) -> Vec<(u32, u32, u32)> {
        self.0.reads.iter().map(|&Read { reader, key, writer, .. }| (reader, key, writer)).collect()
    }

    #[getter]
    fn open(&self) -> Vec<(u32, u32, u32)> {
        self.0.ambiguous_reads.iter().map(|read| (read.reader, read.key, read.value)).collect()
    }

    #[getter]
    fn repeated(&self) -> Vec<Vec<u32>> {
        self.0.candidate_writers.clone()
    }

    #[getter]
    fn writers(&self) -> Vec<Vec<u32>> {
        self.0.writers.clone()
    }

    #[getter]
    fn order(&self) -> Vec<(u32, u32, u32)> {
        self.0.version_order.iter().map(|edge| (edge.key, edge.earlier, edge.later)).collect()
    }

    #[getter]
    fn sessions(&self) -> Vec<Vec<u32>> {
        self.0.sessions.clone()
    }
}

/// `initial` is the code of every key's initial value. `partial` means that the history is incomplete, so
/// that a value may come from a write that was not recorded.
#[pyclass(frozen, module = "dscheck._engine")]
pub struct Registers {
    facts: Arc<isolation::Facts>,
    analysis: registers::RegisterAnalysis,
}

type FindingTuple = (&'static str, u32, u32, i64);
/// The offset, kind, key, value and position columns of the micro-operations. The position is that in program
/// order, which the reads of one multi-key operation share.
type RegisterColumns<'py> =
    (Bound<'py, PyAny>, Bound<'py, PyAny>, Bound<'py, PyAny>, Bound<'py, PyAny>, Bound<'py, PyAny>);

#[pymethods]
impl Registers {
    #[new]
    #[pyo3(signature = (process, outcome, invoked, returned, micro, *, initial, timed, partial))]
    #[allow(clippy::too_many_arguments)] // the columns of a history
    fn new(
        process: &Bound<'_, PyAny>,
        outcome: &Bound<'_, PyAny>,
        invoked: &Bound<'_, PyAny>,
        returned: &Bound<'_, PyAny>,
        micro: RegisterColumns<'_>,
        initial: i64,
        timed: bool,
        partial: bool,
    ) -> PyResult<Registers> {
        let (offsets, kind, key, value, position) = micro;
        let columns = registers::RegisterColumns {
            process: column(process)?,
            outcome: column(outcome)?,
            invoked: column(invoked)?,
            returned: column(returned)?,
            offsets: column(&offsets)?,
            kind: column(&kind)?,
            key: column(&key)?,
            value: column(&value)?,
            position: column(&position)?,
            initial,
            has_real_time: timed,
            is_partial: partial,
        };
        let extracted = process.py().detach(|| registers::analyze(&columns));
        let mut analysis = extracted.map_err(PyValueError::new_err)?;
        Ok(Registers { facts: Arc::new(std::mem::take(&mut analysis.facts)), analysis })
    }

    #[getter]
    fn facts(&self) -> Facts {
        Facts(Arc::clone(&self.facts))
    }

    #[getter]
    fn keys(&self) -> Vec<i64> {
        self.analysis.keys.clone()
    }

    /// Reads that no committed transaction's last write explains.
    #[getter]
    fn findings(&self) -> Vec<FindingTuple> {
        let tuple = |anomaly: &registers::ReadAnomaly| {
            (anomaly_name(anomaly.kind), anomaly.row, anomaly.micro_op, anomaly.writer.map_or(-1, i64::from))
        };
        self.analysis.anomalies.iter().map(tuple).collect()
    }

    #[getter]
    fn counts(&self) -> Vec<(&'static str, u64)> {
        let kinds = [
            ReadAnomalyKind::Internal,
            ReadAnomalyKind::Future,
            ReadAnomalyKind::Aborted,
            ReadAnomalyKind::Intermediate,
            ReadAnomalyKind::Garbage,
        ];
        kinds.into_iter().map(|kind| (anomaly_name(kind), self.analysis.counts[kind as usize])).collect()
    }

    #[getter]
    fn unknown(&self) -> u64 {
        self.analysis.unknown_reads
    }

    /// The number of reads by committed transactions, except those that follow their own write of the key.
    #[getter]
    fn external_reads(&self) -> u64 {
        self.analysis.external_reads
    }
}

/// Returns the name of an anomaly for Python.
///
/// ```text
/// internal       the read does not return its transaction's own last write
/// future         its transaction wrote the value only after the read
/// aborted        an aborted transaction wrote the value
/// intermediate   the writer later overwrote the value
/// garbage        no transaction wrote the value
/// ```
fn anomaly_name(kind: ReadAnomalyKind) -> &'static str {
    match kind {
        ReadAnomalyKind::Internal => "internal",
        ReadAnomalyKind::Future => "future",
        ReadAnomalyKind::Aborted => "aborted",
        ReadAnomalyKind::Intermediate => "intermediate",
        ReadAnomalyKind::Garbage => "garbage",
    }
}
