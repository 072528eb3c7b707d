//! Linearizability of a key-value store with versions, ranges, transactions, expiry and watches.
//!
//! `docs/reference/versioned-kv.md` defines the data type.
//!
//! * `compile` turns recorded calls into the few kinds of steps in `operation`;
//! * `partition` splits them into independent components, and projects them onto one key;
//! * `ties` orders the calls of a process that touch in time, and `reorder` makes the components agree on that;
//! * `observations` indexes what the results show, in whatever order the operations ran;
//! * `store` executes steps on the `cells`, and reports a `conflict` if a result is impossible;
//! * `search` looks for an order of the operations, and `check` chooses which searches to run;
//! * `coverage` finds out whether the history tests anything.

mod cells;
pub mod check;
pub mod compile;
pub mod conflict;
pub mod coverage;
mod observations;
pub mod operation;
mod partition;
mod reorder;
mod search;
mod store;
mod ties;
