//! The Rust engine of dscheck, which Python imports as `dscheck._engine`.
//!
//! It does the work that Python would be too slow for, and does it on integers: Python numbers the values of
//! a model or a history, and translates the results back. The engine contains no protocol logic. When it
//! needs a behaviour that it has not cached yet, it calls Python, or interprets a method that Python has
//! translated. It prints only when an allocation fails.
//!
//! * `model`: model checking;
//! * `history`: reading and checking recorded histories;
//! * `supervisor`: running a user's program in virtual time;
//! * `util`: data structures, algorithms and resource limits;
//! * `python`: the bindings, which are the only part that depends on Python.
#![deny(unsafe_op_in_unsafe_fn)]

mod history;
mod model;
mod python;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod supervisor;
mod util;

use pyo3::prelude::*;

/// The engine relies on the GIL, so a free-threaded Python enables it on import.
#[pymodule(gil_used = true)]
fn _engine(module: &Bound<'_, PyModule>) -> PyResult<()> {
    util::memory::limit_arenas();
    python::register(module)
}
