//! Linearizability checkers.
//!
//! * `by_type`: the entry point of the type-specific checks, with their input (`history`) and result
//!   (`verdict`);
//! * `registers`: registers with unique written values (Gibbons-Korach zones);
//! * `collections`: queues, stacks, priority queues and bags with unique values, and sets and locks;
//! * `witness`, `grouping`: witness minimisation;
//! * `search`: the general search (Wing-Gong-Lowe) for any sequential specification.

pub mod by_type;
mod collections;
mod grouping;
pub mod history;
mod registers;
pub mod search;
pub mod verdict;
pub mod witness;
