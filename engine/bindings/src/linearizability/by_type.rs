//! Bindings for the near-linear linearizability checks of registers, sets, locks, queues and the like.
//!
//! The algorithms know no function names. Python gives each function a `Role` instead: a queue's `enqueue`
//! puts, its `dequeue` takes, and its `peek` reads.

use std::cell::{Cell, OnceCell};
use std::time::{Duration, Instant};

use dscheck_history::linearizability::by_type::{
    CheckOptions, Compounds, DataType, Discipline, HistoryRow, ObjectHistory, ObjectResult, partition_by_key,
};
use dscheck_history::linearizability::history::{OPEN, Role};
use dscheck_history::linearizability::search::OperationColumns;
use dscheck_history::reading::{FAIL, INFO};
use pyo3::buffer::PyBuffer;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

use super::search::{ColumnBuffers, read_columns};
use crate::interrupts::{check_memory, limits};

/// Time between checks for signals.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Rows between memory checks.
const MEMORY_CHECK_ROWS: usize = 4096;
/// Estimated size of one result, including its Python copy.
const RESULT_BYTES: usize = 500;

type ResultTuple = (i64, usize, u8, u8, Vec<u32>, Vec<u32>, bool, u32);

#[pyfunction]
#[pyo3(signature = (data_type, columns, roles, *, initial, true_code, false_code, items, offsets, seconds=None))]
#[expect(clippy::too_many_arguments)]
pub fn near_linear(
    py: Python<'_>,
    data_type: &str,
    columns: ColumnBuffers,
    roles: Vec<i8>,
    initial: i64,
    true_code: i64,
    false_code: i64,
    items: PyBuffer<i64>,
    offsets: PyBuffer<i64>,
    seconds: Option<f64>,
) -> PyResult<Vec<ResultTuple>> {
    let (items, offsets) = (items.to_vec(py)?, offsets.to_vec(py)?);
    let roles = roles.into_iter().map(role).collect();
    let data_type = data_type_of(data_type)?;
    let options = CheckOptions {
        data_type,
        roles,
        initial,
        true_code,
        false_code,
        compounds: Compounds { items: &items, offsets: &offsets },
    };
    let columns = read_columns(py, &columns)?;
    let deadline = limits(seconds, None)?.deadline;
    py.detach(|| {
        // The exception of a signal handler, such as KeyboardInterrupt. It stops the checks, and is raised at
        // the end.
        let interrupted = OnceCell::new();
        let last_poll = Cell::new(Instant::now());
        let may_continue = || {
            let now = Instant::now();
            if now.duration_since(last_poll.get()) >= POLL_INTERVAL {
                last_poll.set(now);
                if let Err(error) = Python::attach(|py| py.check_signals()) {
                    let _ = interrupted.set(error);
                }
            }
            interrupted.get().is_none() && deadline.is_none_or(|deadline| now < deadline)
        };
        let objects = partition_within_memory(&columns, &options)?;
        check_memory(objects.len() * RESULT_BYTES)?;
        let results = objects.into_iter().map(|mut object| {
            result_to_tuple(object.key, object.len(), object.check(&options, &may_continue))
        });
        let results = results.collect();
        interrupted.into_inner().map_or(Ok(results), Err)
    })
}

/// Groups rows by key. Raises `MemoryError` if that exceeds the memory limit.
fn partition_within_memory(
    columns: &OperationColumns,
    options: &CheckOptions,
) -> PyResult<Vec<ObjectHistory>> {
    let mut memory_check = Ok(());
    let rows = (0..columns.outcome.len()).filter_map(|row_number| read_row(columns, row_number));
    let rows = rows.enumerate().take_while(|(number, _)| {
        if number % MEMORY_CHECK_ROWS == 0 {
            memory_check = check_memory(0);
        }
        memory_check.is_ok()
    });
    let objects = partition_by_key(rows.map(|(_, row)| row), options);
    memory_check.map(|()| objects)
}

fn data_type_of(name: &str) -> PyResult<DataType> {
    match name {
        "register" => Ok(DataType::Register),
        "set" => Ok(DataType::Set),
        "lock" => Ok(DataType::Lock),
        "queue" => Ok(DataType::Collection(Discipline::Queue)),
        "bag" => Ok(DataType::Collection(Discipline::Bag)),
        "stack" => Ok(DataType::Collection(Discipline::Stack)),
        "greatest" => Ok(DataType::Collection(Discipline::MaxPriority)),
        "least" => Ok(DataType::Collection(Discipline::MinPriority)),
        _ => Err(PyValueError::new_err(format!("no near-linear check of a {name}"))),
    }
}

fn role(number: i8) -> Option<Role> {
    let roles = [Role::Read, Role::Put, Role::Take, Role::CompareAndSet, Role::Scan];
    roles.get(usize::try_from(number).ok()?).copied()
}

fn result_to_tuple(key: i64, count: usize, result: ObjectResult) -> ResultTuple {
    let (verdict, reason, rows) = match result {
        ObjectResult::Accepted => (0, 0, Vec::new()),
        ObjectResult::NotApplicable => (2, 0, Vec::new()),
        ObjectResult::Violated(violation) => {
            let rule = violation.rule as u8;
            return (
                key,
                count,
                1,
                rule,
                violation.rows,
                violation.subhistory_rows,
                violation.is_minimal,
                violation.first_violating_row,
            );
        }
    };
    (key, count, verdict, reason, rows, Vec::new(), false, OPEN)
}

/// Returns a row, or `None` if its operation failed.
fn read_row(columns: &OperationColumns, row_number: usize) -> Option<HistoryRow> {
    let outcome = columns.outcome[row_number];
    (outcome != FAIL).then(|| HistoryRow {
        number: row_number as u32,
        function: columns.function[row_number],
        is_pending: outcome == INFO,
        key: columns.key[row_number],
        argument: columns.argument[row_number],
        result: columns.result[row_number],
        invoked: columns.invoked[row_number],
        returned: if outcome == INFO { i64::MAX } else { columns.returned[row_number] },
    })
}
