//! Histories that do not fit in memory: operations are encoded as records and partitioned into buckets on
//! disk.
//!
//! * `encoding`: pool-independent byte encoding of numbers and values;
//! * `record`: encoding and decoding of operations, and splitting a key's records at a blind write;
//! * `draining`: moving operations from a recorder into records;
//! * `sample`: representative records of each kind of operation;
//! * `buckets`: distributing records into files by key or time.

mod buckets;
mod draining;
mod encoding;
mod record;
mod sample;

pub use buckets::{PartitionKey, Partitioner};
pub use draining::Drain;
pub use record::{cut, restore, weight};
