//! Bindings that turn the columns of a history into the input of the isolation checks.
//!
//! `infer_from_appends` takes a history of appends to lists, and infers its dependency graph. `Registers`
//! takes one of reads and writes. Both lead to `Facts`, which say whose writes each transaction read, without
//! the values. If transaction 1 writes 5 to the first key and transaction 2 reads it, `reads` has (2, 0, 1).
//!
//! `TransactionColumns` describes their arguments.

use dscheck_history::isolation::registers::{self, ReadAnomalyKind};
use dscheck_history::isolation::{self, Read, TransactionColumns};
use dscheck_util::budget::Budget;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use super::dependency_graph::Dependencies;
use super::{column, read_columns};

#[pyfunction]
#[pyo3(signature = (rows, micro, values, *, timed, seconds, memory))]
pub fn infer_from_appends(
    py: Python<'_>,
    rows: [Bound<'_, PyAny>; 4],
    micro: [Bound<'_, PyAny>; 4],
    values: [Bound<'_, PyAny>; 2],
    timed: bool,
    seconds: Option<f64>,
    memory: Option<u64>,
) -> PyResult<Dependencies> {
    let (bounds, items) = (column(&values[0])?, column(&values[1])?);
    let columns = TransactionColumns { bounds, items, has_real_time: timed, ..read_columns(rows, micro)? };
    let history = py.detach(|| isolation::split_by_outcome(columns)).map_err(PyValueError::new_err)?;
    let extract = |budget: &Budget| isolation::list_append::infer_dependencies(&history, budget);
    Dependencies::new(py, history.keys.clone(), (seconds, memory), extract)
}

#[pyclass(frozen, module = "dscheck._engine")]
pub struct Facts(pub isolation::Facts);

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
}

#[pyclass(frozen, get_all, module = "dscheck._engine")]
pub struct Registers {
    facts: Py<Facts>,
    keys: Vec<i64>,
    /// Reads that no committed transaction's last write explains.
    findings: Vec<FindingTuple>,
    counts: Vec<(&'static str, u64)>,
    unknown: u64,
    /// The number of reads by committed transactions, except those that follow their own write of the key.
    external_reads: u64,
}

type FindingTuple = (&'static str, u32, u32, i64);

#[pymethods]
impl Registers {
    #[new]
    #[pyo3(signature = (rows, micro, position, *, initial, timed, partial))]
    fn new(
        rows: [Bound<'_, PyAny>; 4],
        micro: [Bound<'_, PyAny>; 4],
        position: &Bound<'_, PyAny>,
        initial: i64,
        timed: bool,
        partial: bool,
    ) -> PyResult<Registers> {
        let columns = TransactionColumns {
            position: column(position)?,
            initial,
            has_real_time: timed,
            is_partial: partial,
            ..read_columns(rows, micro)?
        };
        let extracted = position.py().detach(|| registers::analyze(&columns));
        let analysis = extracted.map_err(PyValueError::new_err)?;
        let tuple = |anomaly: &registers::ReadAnomaly| {
            (anomaly_name(anomaly.kind), anomaly.row, anomaly.micro_op, anomaly.writer.map_or(-1, i64::from))
        };
        let kinds = [
            ReadAnomalyKind::Internal,
            ReadAnomalyKind::Future,
            ReadAnomalyKind::Aborted,
            ReadAnomalyKind::Intermediate,
            ReadAnomalyKind::Garbage,
        ];
        Ok(Registers {
            facts: Py::new(position.py(), Facts(analysis.facts))?,
            keys: analysis.keys,
            findings: analysis.anomalies.iter().map(tuple).collect(),
            counts: kinds.map(|kind| (anomaly_name(kind), analysis.counts[kind as usize])).to_vec(),
            unknown: analysis.unknown_reads,
            external_reads: analysis.external_reads,
        })
    }
}

fn anomaly_name(kind: ReadAnomalyKind) -> &'static str {
    match kind {
        ReadAnomalyKind::Internal => "internal",
        ReadAnomalyKind::Future => "future",
        ReadAnomalyKind::Aborted => "aborted",
        ReadAnomalyKind::Intermediate => "intermediate",
        ReadAnomalyKind::Garbage => "garbage",
    }
}
