//! Bindings for replaying transactions in the order of the database's own start and commit timestamps.

use dscheck_history::isolation::{TransactionColumns, timestamps};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use super::{column, read_columns};

type AnomalyTuple = (&'static str, u32, i64, i64);

fn anomaly_name(kind: timestamps::TimestampAnomalyKind) -> &'static str {
    match kind {
        timestamps::TimestampAnomalyKind::External => "external",
        timestamps::TimestampAnomalyKind::Internal => "internal",
        timestamps::TimestampAnomalyKind::Conflict => "conflict",
        timestamps::TimestampAnomalyKind::Session => "session",
        timestamps::TimestampAnomalyKind::RealTime => "time",
        timestamps::TimestampAnomalyKind::CommitBeforeStart => "stamps",
    }
}

/// With `sessions` or `time`, the timestamps must also respect session order or real time. `micro` and
/// `values` are as for `infer_from_appends`. The list of anomalies has a limit for each kind.
#[pyfunction]
#[pyo3(signature = (rows, micro, values, *, initial, serializable, sessions, time))]
#[allow(clippy::type_complexity)]
pub fn replay_timestamps(
    rows: [Bound<'_, PyAny>; 6],
    micro: [Bound<'_, PyAny>; 4],
    values: [Bound<'_, PyAny>; 2],
    initial: i64,
    serializable: bool,
    sessions: bool,
    time: bool,
) -> PyResult<(Vec<AnomalyTuple>, Vec<(&'static str, u64)>, (u64, u64, u64, u64))> {
    let [process, outcome, invoked, returned, begin, commit] = rows;
    let [bounds, items] = values;
    let stamped = TransactionColumns {
        begin: column(&begin)?,
        commit: column(&commit)?,
        bounds: column(&bounds)?,
        items: column(&items)?,
        initial,
        ..read_columns([process, outcome, invoked, returned], micro)?
    };
    let mode = if serializable { timestamps::Mode::Serializable } else { timestamps::Mode::Snapshot };
    let py = begin.py();
    let replay =
        py.detach(|| timestamps::replay(&stamped, mode, sessions, time)).map_err(PyValueError::new_err)?;
    let tuple = |finding: &timestamps::TimestampAnomaly| {
        let micro_op = finding.micro_op.map_or(-1, i64::from);
        (anomaly_name(finding.kind), finding.row, micro_op, finding.other.map_or(-1, i64::from))
    };
    let counts =
        timestamps::KINDS.iter().zip(replay.counts).map(|(&kind, count)| (anomaly_name(kind), count));
    Ok((
        replay.anomalies.iter().map(tuple).collect(),
        counts.collect(),
        (replay.transactions, replay.reads, replay.unknown_reads, replay.unstamped),
    ))
}
