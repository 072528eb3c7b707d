//! Connects the compiled methods of `dscheck_model::compiled` with Python, and checks them against CPython.
//!
//! * `replies` has `Compiler`, which gives the reply of a call, and decides whether CPython repeats it.
//! * `ahead` makes the runs of a batch in advance, on several threads.
//! * `linking` puts the questions of runs to Python's `Linker`, and numbers the values that they write.
//! * `conversion` converts between Python's objects and the interpreter's values and code.

mod ahead;
mod conversion;
mod linking;
mod replies;

use pyo3::exceptions::PyException;

pub use ahead::Ahead;
pub use replies::{Answer, Compiler};

pyo3::create_exception!(
    _engine,
    NotCompiled,
    PyException,
    "Only CPython can do this. The argument says why."
);
