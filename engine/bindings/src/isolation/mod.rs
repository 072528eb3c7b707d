//! Bindings for the transaction isolation checkers.
//!
//! * `transactions`: extraction of reads and writes from a history;
//! * `dependency_graph`: dependency cycles, for a known version order;
//! * `cycles`: a cycle among dependencies that Python has found;
//! * `levels`: weak levels, and strong levels with an unknown version order;
//! * `timestamps`: replay in the order of the database's timestamps.

pub mod cycles;
pub mod dependency_graph;
pub mod levels;
pub mod timestamps;
pub mod transactions;

use dscheck_history::isolation::TransactionColumns;
use pyo3::buffer::{Element, PyBuffer};
use pyo3::prelude::*;

fn column<T: Element>(array: &Bound<'_, PyAny>) -> PyResult<Vec<T>> {
    PyBuffer::<T>::get(array)?.to_vec(array.py())
}

/// Copies the columns that all checks use.
fn read_columns(rows: [Bound<'_, PyAny>; 4], micro: [Bound<'_, PyAny>; 4]) -> PyResult<TransactionColumns> {
    let [process, outcome, invoked, returned] = &rows;
    let [offsets, kind, key, value] = &micro;
    Ok(TransactionColumns {
        process: column(process)?,
        outcome: column(outcome)?,
        invoked: column(invoked)?,
        returned: column(returned)?,
        offsets: column(offsets)?,
        kind: column(kind)?,
        key: column(key)?,
        value: column(value)?,
        ..TransactionColumns::default()
    })
}
