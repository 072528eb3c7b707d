//! Splits tables into dictionary-encoded columns, without giving a meaning to their cells.
//!
//! The splitters handle well-formed input only. At anything else they *give up*, by returning `None`, and
//! Python's readers, which define the result and the error messages, read the file instead.
//!
//! * `cells`: the distinct cells of a column, and the builder of a column;
//! * `stream`: feeds chunks to a splitter;
//! * `delimited`, `objects`: the splitters of CSV and JSON;
//! * `times`: plain numbers and ISO 8601 dates.
//!
//! A row here is a table row, and a code is the index of a cell among the distinct cells of its column.

mod cells;
mod delimited;
mod objects;
mod stream;
mod times;

pub use cells::{Cells, ColumnBuilder, Kind};
pub use delimited::{DelimitedSplitter, Dialect};
pub use objects::{ObjectSplitter, scan_object, split_fields};
pub use stream::{Split, Splitter, Stream};
pub use times::{Time, parse_integer, parse_time};
