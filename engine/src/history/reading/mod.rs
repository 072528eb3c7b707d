//! Columnar histories: the value pool and the performance-critical readers.
//!
//! * `table`, `pool`: interning of values as integer codes;
//! * `columns`: the history representation;
//! * `processes`, `recorder`, `arrange`: pairing events into operations, and validation;
//! * `numbers`: floats, decimals, ratios and non-decimal integers;
//! * `text`, `json`, `edn`, `clojure`, `operation`, `log`, `stream`: parsing bytes into events;
//! * `vocabulary`: the user's names of functions and outcomes;
//! * `lines`: the test for files that need no normalising;
//! * `sources`: splitting CSV and JSON logs into columns of cells;
//! * `conventions`: normalisation of recording conventions;
//! * `out_of_core`: histories that do not fit in memory;
//! * `foreign`: formats of other checkers.

mod arrange;
mod clojure;
mod columns;
mod conventions;
mod edn;
mod error;
pub mod foreign;
mod json;
mod lines;
mod log;
mod micro_operations;
mod numbers;
mod operation;
pub mod out_of_core;
pub mod pool;
mod processes;
mod recorder;
pub mod sources;
mod stream;
mod table;
mod text;
mod unknown_fields;
mod vocabulary;

pub use columns::{Columns, FAIL, INFO, NEVER, OK};
pub use conventions::{FormatOptions, convert_micro_op_sets, convert_set_reads, drop_echoes, split_keys};
pub use error::ReadError;
pub use lines::count_object_lines;
pub use micro_operations::{APPEND, READ, WRITE};
pub use pool::{ATOM_BASE, Atom, COMPOUND_BASE, NIL, Pool};
pub use recorder::Order;
pub use stream::{Layout, StreamReader};
pub use vocabulary::{DeclaredFunctions, Meaning, Names, Vocabulary};
