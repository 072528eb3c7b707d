//! Bindings for replaying transactions in the order of the database's timestamps.

use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use super::column;
use crate::history::isolation::timestamps;

type StampTuple = (&'static str, u32, i64, i64);

fn stamp_name(kind: timestamps::TimestampAnomalyKind) -> &'static str {
    match kind {
        timestamps::TimestampAnomalyKind::External => "external",
        timestamps::TimestampAnomalyKind::Internal => "internal",
        timestamps::TimestampAnomalyKind::Conflict => "conflict",
        timestamps::TimestampAnomalyKind::Session => "session",
        timestamps::TimestampAnomalyKind::RealTime => "time",
        timestamps::TimestampAnomalyKind::CommitBeforeStart => "stamps",
    }
}

/// Replays transactions in timestamp order. Returns the anomalies, their counts by kind, and coverage counts.
#[pyfunction]
#[pyo3(signature = (rows, micro, values, *, initial, serializable, sessions, time))]
#[allow(clippy::type_complexity)]
pub fn replay_timestamps(
    rows: (
        Bound<'_, PyAny>,
        Bound<'_, PyAny>,
        Bound<'_, PyAny>,
        Bound<'_, PyAny>,
        Bound<'_, PyAny>,
        Bound<'_, PyAny>,
    ),
    micro: (Bound<'_, PyAny>, Bound<'_, PyAny>, Bound<'_, PyAny>, Bound<'_, PyAny>),
    values: (Bound<'_, PyAny>, Bound<'_, PyAny>),
    initial: i64,
    serializable: bool,
    sessions: bool,
    time: bool,
) -> PyResult<(Vec<StampTuple>, Vec<(&'static str, u64)>, (u64, u64, u64, u64))> {
    let (process, outcome, invoked, returned, begin, commit) = rows;
    let (offsets, kind, key, value) = micro;
    let (bounds, items) = values;
    let stamped = timestamps::TimestampedColumns {
        process: column(&process)?,
        outcome: column(&outcome)?,
        invoked: column(&invoked)?,
        returned: column(&returned)?,
        begin: column(&begin)?,
        commit: column(&commit)?,
        offsets: column(&offsets)?,
        kind: column(&kind)?,
        key: column(&key)?,
        value: column(&value)?,
        bounds: column(&bounds)?,
        items: column(&items)?,
        initial,
    };
    let mode = if serializable { timestamps::Mode::Serializable } else { timestamps::Mode::Snapshot };
    let py = process.py();
    let found =
        py.detach(|| timestamps::replay(&stamped, mode, sessions, time)).map_err(PyValueError::new_err)?;
    let tuple = |finding: &timestamps::TimestampAnomaly| {
        let at = finding.micro_op.map_or(-1, i64::from);
        (stamp_name(finding.kind), finding.row, at, finding.other.map_or(-1, i64::from))
    };
    let counts = timestamps::KINDS.iter().zip(found.counts).map(|(&kind, count)| (stamp_name(kind), count));
    Ok((
        found.anomalies.iter().map(tuple).collect(),
        counts.collect(),
        (found.transactions, found.reads, found.unknown_reads, found.unstamped),
    ))
}
