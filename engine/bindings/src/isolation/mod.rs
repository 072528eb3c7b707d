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

use pyo3::buffer::{Element, PyBuffer};
use pyo3::prelude::*;

pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<transactions::Transactions>()?;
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
