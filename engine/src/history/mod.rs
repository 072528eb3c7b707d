//! History checking.
//!
//! * `reading`: columnar storage of histories, and file readers;
//! * `linearizability`: type-specific algorithms and a general search;
//! * `isolation`: transactional isolation levels;
//! * `sessions`: session guarantees, causal consistency and staleness;
//! * `versioned_kv`: key-value stores with versions, ranges, expiry and watches.

pub mod isolation;
pub mod linearizability;
pub mod reading;
pub mod sessions;
pub mod versioned_kv;
