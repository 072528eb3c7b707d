//! Checkers for transaction isolation levels.
//!
//! * `transactions`: columnar input;
//! * `list_append`, `observed_lists`, `registers`, `versions`, `inference`: dependency inference per data
//!   type;
//! * `facts`, `subset`: the value-free history on which levels are checked;
//! * `graph`, `checker`: the dependency graph and the queries on it;
//! * `cycle_classes`, `cycles`, `reachability`, `real_time`: shortest cycles of each anomaly class;
//! * `stale_reads`: weak levels with a known version order;
//! * `weak`: levels up to causal consistency with an unknown version order;
//! * `polygraph`: prefix consistency and stronger levels with an unknown version order;
//! * `ambiguous_writers`, `minimal_core`: histories whose written values are not unique;
//! * `timestamps`: transactions that carry the database's timestamps;
//! * `cdcl`, `vector_clocks`: shared algorithms.

pub mod ambiguous_writers;
mod cdcl;
mod checker;
mod cycle_classes;
pub mod cycles;
mod facts;
pub mod graph;
mod inference;
pub mod list_append;
mod minimal_core;
mod observed_lists;
pub mod polygraph;
mod reachability;
mod real_time;
pub mod registers;
mod stale_reads;
mod subset;
pub mod timestamps;
mod transactions;
mod vector_clocks;
pub mod versions;
pub mod weak;

pub use checker::DependencyChecker;
pub use cycle_classes::{CycleClass, CycleShape, OrderEdges};
pub use cycles::Cycle;
pub use facts::{Facts, Read};
pub use inference::Inference;
pub use minimal_core::ExcludedWriters;
pub use stale_reads::Visibility;
pub use transactions::{TransactionColumns, TransactionHistory, split_by_outcome};
