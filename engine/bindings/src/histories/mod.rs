//! Bindings for the history readers.
//!
//! * `reader`: the streaming reader for JSON, EDN and text logs;
//! * `sources`: the splitters of tables;
//! * `records`: the parser of JSON records, for mappings;
//! * `foreign`: readers for the formats of other tools;
//! * `out_of_core`: partitioning of histories that do not fit in memory;
//! * `shared_column`: zero-copy transfer of columns to Python.

mod foreign;
mod out_of_core;
mod reader;
mod records;
mod shared_column;
mod sources;

use pyo3::prelude::*;

pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    reader::register(module)?;
    out_of_core::register(module)?;
    records::register(module)?;
    sources::register(module)?;
    foreign::register(module)
}
