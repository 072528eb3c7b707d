//! Splits a history that does not fit in memory into partitions on disk, for `dscheck verify --disk`.
//!
//! Python's `histories/partitioning.py` drives these stages:
//!
//! 1. After each chunk of the file, `draining` removes the completed operations from the reader. Each becomes
//!    a `record`: a few bytes that hold its values in a self-contained `encoding`.
//! 2. `sample` keeps a few of them in memory, from which the data type is detected.
//! 3. `buckets` appends each record to a file, by the hash of its key.
//! 4. `record::restore` turns the records of some buckets into a history again. If one key has too many,
//!    `record::cut` first splits them in time.
//!
//! Terms:
//!
//! * A *partition* is a part of the history that is checked by itself.
//! * An operation is *back to back* if it was invoked at the instant that the previous operation of its
//!   process returned. Their times alone would make the two concurrent.

mod buckets;
mod draining;
mod encoding;
mod record;
mod sample;

pub use buckets::{PartitionKey, Partitioner};
pub use draining::Drain;
pub use record::{cut, restore, weight};
