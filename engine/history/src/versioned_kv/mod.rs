//! Checks linearizability of a key-value store with versions, ranges, transactions, expiry and watches, such
//! as etcd or S3. `docs/reference/versioned-kv.md` defines the data type.
//!
//! The general search numbers whole states, which does not suit a store with thousands of keys. So this one
//! runs the calls on a single store, and undoes them when it backtracks. Python calls `compile`, and then
//! `check`:
//!
//! * `compile`: turns each recorded call into an `operation`, a list of simple steps.
//! * `partition`: splits the operations into components, and projects them onto single keys.
//! * `check`: chooses the strategies with which `search` looks for an order of each component.
//! * `store`: runs an operation on the `cells`, and reports a `conflict` if its result is impossible.
//! * `observations`: an index of all results, with which the store notices a wrong order early.
//! * `ties`: interleaves the orders of the components. If equal timestamps prevent that, `reorder` looks for
//!   other orders.
//! * `coverage`: finds out whether a history that holds has tested anything.
//!
//! Terms:
//!
//! * A *step* is a `Step`: one check or change within an operation, such as "x must be absent" or "write x".
//! * The store's state is an array of *cells*: one for each key, one for the revision up to which it is
//!   compacted, and one for each lease. A `Key` is the number of any cell, and a *span* is a range of cells.
//!   A cell's `Entry` has the key's value, version and other fields.
//! * Depending on `Versions`, a key's version is a *tag*, which is opaque like an ETag, or a *store
//!   revision*: a value of a store-wide counter that each change raises. The operation that raises it *makes*
//!   that revision. Here "revision" always means this.
//! * An operation *shows* whatever its recorded result reveals.
//! * A *component* is a group of operations that shares no cell with the others.
//! * Leases, watches and compaction are as in etcd. A watch's *progress* is a revision up to which it has
//!   delivered all events.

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
