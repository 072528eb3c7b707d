//! The general search for an order of operations that a sequential specification accepts.
//!
//! The specification is Python code. The engine sees its states only as numbers.
//!
//! * `columns`: numbers the objects, requests and classes.
//! * `timeline`: sorts the events of one object.
//! * `objects`: runs the search on each object, and explains a violation.
//! * `linearizability`: the search, which keeps the possible outcomes of the events so far in
//!   `configurations`.
//! * `sequential_consistency`: a depth-first search of all objects together, in place of those three.
//! * `oracle`: looks up a transition of the specification in `step_cache`, or else calls Python.
//!
//! Terms:
//!
//! * A *request* is a function with its argument, and a *class* is a request with its result. The
//!   specification treats all operations of a class alike. A class is *enabled* in a state if its result is
//!   possible there.
//! * An *optional* operation, such as one that timed out, may be left out of the order. Any other is
//!   *required*.
//! * An *update* is any operation that is not read-only. A *blind write* is an update that is always enabled,
//!   and leads to the same state from every state.
//! * An open operation has a *slot*: its index in the search's bit sets, which have `W` words.

mod columns;
mod configurations;
mod linearizability;
mod objects;
mod oracle;
mod sequential_consistency;
mod step_cache;
mod timeline;

pub use columns::{OperationColumns, Operations, Projection};
pub use objects::{check_objects, explain};
pub use oracle::{SearchStop, SpecCallback, StepOracle};
pub use sequential_consistency::{ProgramOrders, SequentialSearch};
pub use step_cache::SpecStepCache;
