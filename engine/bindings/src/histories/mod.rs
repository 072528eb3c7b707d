//! Bindings for the history readers.
//!
//! * `reader`: the streaming reader for JSON, EDN and text logs;
//! * `sources`: the splitters of tables;
//! * `records`: the parser of JSON records, for mappings;
//! * `foreign`: readers for the formats of other tools;
//! * `out_of_core`: partitioning of histories that do not fit in memory;
//! * `shared_column`: zero-copy transfer of columns to Python.

pub mod foreign;
pub mod out_of_core;
pub mod reader;
pub mod records;
mod shared_column;
pub mod sources;
