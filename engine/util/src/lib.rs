//! Data structures, algorithms and resource limits that depend on neither models nor histories.
//!
//! * Containers and encodings: `bit_set`, `csr` (lists of rows), `varint`, `records` (an append-only file),
//!   `replicas` (copies that follow their original).
//! * Hash tables that number their keys: `dense_ids`, and `interner` with its `buckets`.
//! * Graphs: `digraph` (orders, cycles and paths), `components` (strongly connected ones).
//! * Other algorithms: `hashing`, `random`, `shards`, `minimization` (of a violating input),
//!   `hitting_sets`.
//! * Resources: `budget` (time, memory and Ctrl-C), `work` (a limit that needs no clock), `memory` (what the
//!   process uses), `large_pages`, `threads`.

pub mod bit_set;
pub mod buckets;
pub mod budget;
pub mod components;
pub mod csr;
pub mod dense_ids;
pub mod digraph;
pub mod hashing;
pub mod hitting_sets;
pub mod interner;
pub mod large_pages;
pub mod memory;
pub mod minimization;
pub mod random;
pub mod records;
pub mod replicas;
pub mod shards;
pub mod threads;
pub mod varint;
pub mod work;
