//! The codec between a model's Python objects and the immutable values of its states.
//!
//! An immutable object is stored as it is. Any other is *packed*, and *thawed* again for each method that
//! reads it:
//!
//! ```text
//! freeze((1, "a"))      the same tuple
//! freeze({"a": [1]})    a `Packed`; its `thaw()` is a new dict with a new list
//! ```
//!
//! A *container* is a mutable object: a list, set, dict, deque or record. A `Packed` does not show that two
//! places held one container. `sharing` finds out whether that can matter, for each *site*: a position in the
//! variables, such as `queue[*]`. A *singleton* is a constant that is never copied.
//!
//! * `classes` reads and builds the objects of each class.
//! * `encoder` freezes an object, and `packed` thaws it.
//! * `heap` keeps track of the containers of one run of a method, for `sharing`.
//! * `globals` recognises the containers that outlive a run.
//! * `sorted_set` is the class of thawed sets, which iterate in the same order in every process.

pub mod classes;
pub mod encoder;
mod globals;
pub mod heap;
pub mod packed;
pub mod sharing;
pub mod sorted_set;

use pyo3::exceptions::PyValueError;

pyo3::create_exception!(_engine, InvalidValue, PyValueError, "A state cannot hold this object.");
