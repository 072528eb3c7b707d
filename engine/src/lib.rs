//! The Rust engine of dscheck: state storage, search and consistency checking. It contains no protocol logic
//! and calls Python for behaviour that it has not cached yet. It prints only when an allocation fails.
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

#[pymodule]
fn _engine(module: &Bound<'_, PyModule>) -> PyResult<()> {
    util::memory::limit_arenas();
    python::register(module)
}
