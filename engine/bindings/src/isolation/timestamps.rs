//! Bindings for replaying transactions in the order of the database's own start and commit timestamps.

use dscheck_history::isolation::timestamps;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use super::column;

type AnomalyTuple = (&'static str, u32, i64, i64);

/// Returns the name by which Python knows a kind of anomaly:
///
/// ```text
/// external   a read does not return the last committed value
/// internal   a read does not return the transaction's own last write
/// conflict   two overlapping transactions write the same key
/// session    the timestamps contradict the order of a client's transactions
/// time       the timestamps contradict real-time order
/// stamps     a transaction commits before it starts
/// ```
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
/// `values` are as for `Transactions`. The list of anomalies has a limit for each kind.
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
) -> PyResult<(Vec<AnomalyTuple>, Vec<(&'static str, u64)>, (u64, u64, u64, u64))> {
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
