//! Direct runs: a model's methods run on built-in objects, without recording a footprint.
//!
//! A *cell* is a variable or an entry of a table, with the slots that hold it. It is thawed when a method
//! first reads it, and compared with its snapshots when the method has ended:
//!
//! ```text
//! self.log                 `access` finds the cell, and `objects` builds a list from its slot
//! self.log.append(entry)   is a call of the built-in method, which the engine does not see
//! return                   `commit` freezes the list into a write of that slot; `objects` undoes the change
//! ```
//!
//! * `state` has the cells and slots.
//! * `batch` has the runs that a search asks for.
//! * `dispatcher` passes them to the compiler, and calls the methods of the rest, once for each combination
//!   of their choices.
//! * `reads` records what a method has read, so that a `Memo` can reuse its result in other states.
//! * `slots` numbers the values that are written.
//!
//! The *version* of a cell is the value code in its slot or, if it has several slots, a number for their
//! contents. The *reply* of a tree is the list of its results in one state.

pub mod access;
mod batch;
mod commit;
pub mod dispatcher;
mod objects;
mod reads;
mod slots;
pub mod state;

use pyo3::exceptions::PyException;

pub use batch::DirectBatch;

pyo3::create_exception!(_engine, NeedsTracking, PyException, "Only a tracked run can do or report this.");
