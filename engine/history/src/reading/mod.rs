//! Reads history files into columns of integers, one row per operation, without calling Python.
//!
//! A file in the native format or in one of Jepsen's passes through these modules, in order:
//!
//! * `stream`: takes the file chunk by chunk, and finds the start of each event.
//! * `operation`, `log`: parse an event that is a map, or a line of text.
//! * `text`, `json`, `edn`: the cursor and the syntaxes of values, with `compounds`, `numbers` and `clojure`.
//! * `vocabulary`, `format_options`: translate the user's words, and apply them.
//! * `unknown_fields`: catches misspellings.
//! * `pool`: gives each value its code, and finds known values through a `table`.
//! * `recorder`: pairs invocations with completions, and keeps the state of each client in `processes`.
//! * `index_gaps`: finds the events that the field `index` shows to be missing.
//! * `columns`, `micro_operations`: the result.
//! * `arrange`: sorts the rows, and numbers the events.
//! * `conventions`: interprets values such as `[key value]` pairs.
//! * `error`: the error of all these.
//!
//! The other parts stand alone:
//!
//! * `foreign`: the formats of research checkers;
//! * `sources`: splits CSV and JSON logs into columns of cells, for Python's table reader;
//! * `out_of_core`: moves the operations of a history that does not fit in memory to disk;
//! * `lines`: a quick test for files whose lines have no prefix to strip.
//!
//! Terms:
//!
//! * An *event* is an invocation or a completion. A file lists either events, or *whole operations*, each
//!   with the times of its call and its return.
//! * While a file is read, an operation is *pending* until its completion arrives.
//! * A *note* is an entry that is no operation, such as an injected fault.
//! * An *echo* is a result that only repeats the argument.
//! * A *form* is the source text of one value.
//! * An *atom* is a scalar that is not its own value code, and a *compound* is a list, set or map (see
//!   `pool`).

mod arrange;
mod clojure;
mod columns;
mod compounds;
mod conventions;
mod edn;
mod error;
pub mod foreign;
mod format_options;
mod index_gaps;
mod json;
mod lines;
mod log;
mod micro_operations;
mod numbers;
mod operation;
pub mod out_of_core;
pub(crate) mod pool;
mod processes;
mod recorder;
pub mod sources;
mod stream;
mod table;
mod text;
mod unknown_fields;
mod vocabulary;

pub use columns::{Columns, FAIL, INFO, NEVER, OK, Skipped};
pub use conventions::{convert_micro_op_sets, convert_set_reads, drop_echoes, split_keys};
pub use error::{ErrorKind, ReadError};
pub use format_options::FormatOptions;
pub use lines::count_object_lines;
pub use micro_operations::{APPEND, READ, WRITE};
pub use pool::{ATOM_BASE, COMPOUND_BASE, NIL, Pool};
pub use recorder::Order;
pub use stream::{Layout, Places, StreamReader};
pub use vocabulary::{DeclaredFunctions, Meaning, Names, Vocabulary};
