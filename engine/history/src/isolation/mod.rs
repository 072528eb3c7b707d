//! Checks histories of transactions against isolation levels.
//!
//! A check has two stages. The first finds out which transaction wrote what each read returned, and as much
//! as possible of each key's version order.
//!
//! * `facts`: the result of this stage, a history without values.
//! * `registers`: derives it from reads and writes; `versions` adds the order that read-modify-writes show.
//! * `list_append`: derives it from appends to lists, which `transactions` holds. `observed_lists` compares
//!   the lists of a key, and `list_anomalies` checks each list by itself.
//! * `anti_dependencies`: the edges from readers to later writers, for both.
//!
//! The second stage looks for a cycle of transactions that must each precede the next. If the version order
//! is known, the dependencies are too:
//!
//! * `inference`, `graph`: the dependencies, and their graph with its kinds of edge.
//! * `checker`: runs the two searches below.
//! * `cycles`: finds a shortest cycle of one of the `cycle_classes`, with the help of `reachability` and
//!   `real_time`.
//! * `stale_reads`: checks the weak levels, which say what a read must see.
//!
//! If the version order is unknown, the level holds if some order has no cycle:
//!
//! * `weak`: decides that for the levels up to causal consistency, in polynomial time.
//! * `polygraph`: decides it for prefix consistency and above, with the SAT solver in `cdcl`.
//! * `vector_clocks`, `subset`: reachability and the minimisation of witnesses, for both.
//! * `ambiguous_writers`: extends `weak` to ambiguous reads.
//! * `minimal_core`, `excluded_writers`, `writer_cases`: minimise and prove a violation with ambiguous reads.
//!
//! `timestamps` needs neither stage: it replays transactions in the order of the database's own timestamps.
//!
//! Terms:
//!
//! * Transactions and keys have dense *ids*, which differ from history rows and value codes. Transaction 0 is
//!   the *initial transaction*: it wrote every key's initial value, and precedes all others.
//! * A transaction's last write to a key installs a *version*, which is identified by its writer.
//! * An *ambiguous read* returned a value that several transactions wrote to the key. They are its
//!   *candidates*, and the one that it read from is its *source*.
//! * A writer is *visible* to a read if the level requires the read to return that write or a later one.
//! * The *base order* (`BaseOrder`) is what a level must respect besides reads: nothing, session order, or
//!   also real time.
//! * A *hub* is an auxiliary node that replaces the edges from many transactions to many others (see
//!   `graph`).
//! * A *core* is a set of transactions that violates a level on its own.

pub mod ambiguous_writers;
mod anti_dependencies;
mod cdcl;
mod checker;
mod cycle_classes;
pub(crate) mod cycles;
mod excluded_writers;
mod facts;
pub(crate) mod graph;
mod inference;
mod list_anomalies;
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
pub(crate) mod vector_clocks;
pub mod versions;
pub mod weak;
mod writer_cases;

pub use checker::DependencyChecker;
pub use cycle_classes::{CycleClass, CycleShape, OrderEdges};
pub use cycles::Cycle;
pub use excluded_writers::ExcludedWriters;
pub use facts::{Facts, Read};
pub use inference::Inference;
pub use stale_reads::Visibility;
pub use transactions::{TransactionColumns, split_by_outcome};
