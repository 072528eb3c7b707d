//! Bindings for the transaction isolation checkers.
//!
//! * `transactions`: extraction of reads and writes from a history;
//! * `dependency_graph`: dependency cycles, for a known version order;
//! * `levels`: weak levels, and strong levels with an unknown version order;
//! * `timestamps`: replay in the order of the database's timestamps.

mod dependency_graph;
mod levels;
mod timestamps;
mod transactions;

use dscheck_history::isolation::TransactionColumns;
use pyo3::buffer::{Element, PyBuffer};
use pyo3::prelude::*;

pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_function(wrap_pyfunction!(transactions::infer_from_appends, module)?)?;
    module.add_class::<transactions::Registers>()?;
    module.add_class::<transactions::Facts>()?;
    module.add_class::<dependency_graph::Dependencies>()?;
    module.add_class::<levels::StrongLevelReport>()?;
    module.add_class::<levels::WeakLevelReport>()?;
    module.add_function(wrap_pyfunction!(levels::check_weak_level, module)?)?;
    module.add_function(wrap_pyfunction!(levels::check_strong_level, module)?)?;
    module.add_function(wrap_pyfunction!(timestamps::replay_timestamps, module)?)
}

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
