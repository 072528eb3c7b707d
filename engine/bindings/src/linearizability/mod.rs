//! Bindings for the linearizability checkers of recorded histories.
//!
//! * `by_type`: near-linear checks for specific data types;
//! * `search`: the general search for a linearization, for any sequential specification;
//! * `values`: compares and numbers the states and calls of such a specification;
//! * `versioned_kv`: the checker of that data type.

mod by_type;
mod search;
mod values;
mod versioned_kv;

use pyo3::prelude::*;

pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    by_type::register(module)?;
    versioned_kv::register(module)?;
    values::register(module)?;
    search::register(module)
}
