//! The Python bindings of the engine, the module `dscheck._engine`.
//!
//! They convert arguments and results, release the GIL during long work, and turn errors into exceptions.
//! `src/dscheck/_engine.pyi` documents what Python sees, and the comments here only add to it. The terms are
//! those of `dscheck_model` and `dscheck_history`.
//!
//! * Model checking: Python describes a model in `rules`, and starts a `search`, which calls back through
//!   `host`. `liveness`, `monitors`, `cluster` and `symbolic` bind the further checks and kinds of search.
//! * A model's data and methods: `values`, `direct`, `compiler` and `node_base`. Unlike the other modules,
//!   these hold logic of their own, because it works on Python objects.
//! * Histories: `histories` reads them; `linearizability`, `isolation` and `sessions` check them.
//! * Simulation: `supervisor`.
//! * For all: `interrupts` handles Ctrl-C and memory limits.

mod cluster;
mod compiler;
mod direct;
mod histories;
mod host;
mod interrupts;
mod isolation;
mod linearizability;
mod liveness;
mod monitors;
mod node_base;
mod rules;
mod search;
mod sessions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod supervisor;
mod symbolic;
mod values;

use pyo3::prelude::*;

pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    dscheck_util::memory::limit_arenas();
    module.add_class::<rules::Rules>()?;
    module.add_class::<search::Search>()?;
    module.add_class::<search::Report>()?;
    module.add_function(wrap_pyfunction!(search::read_level_sizes, module)?)?;
    module.add("NodeBase", node_base::create(module.py())?)?;
    module.add_class::<cluster::Worker>()?;
    module.add_class::<liveness::LivenessReport>()?;
    module.add_function(wrap_pyfunction!(liveness::accepts_only_by_prefixes, module)?)?;
    module.add_class::<interrupts::KeepInterrupts>()?;
    module.add_function(wrap_pyfunction!(interrupts::limit_memory, module)?)?;
    module.add_function(wrap_pyfunction!(interrupts::resident_bytes, module)?)?;
    module.add_function(wrap_pyfunction!(interrupts::address_space_left, module)?)?;
    module.add_function(wrap_pyfunction!(interrupts::address_space_ran_out, module)?)?;
    module.add_function(wrap_pyfunction!(interrupts::has_room, module)?)?;
    module.add_function(wrap_pyfunction!(interrupts::set_last_resort, module)?)?;
    module.add("Contradiction", module.py().get_type::<rules::Contradiction>())?;
    module.add("ModelChanged", module.py().get_type::<host::ModelChanged>())?;
    module.add("LevelDiffers", module.py().get_type::<host::LevelDiffers>())?;
    module.add("WorkerLost", module.py().get_type::<cluster::WorkerLost>())?;
    values::register(module)?;
    direct::register(module)?;
    compiler::register(module)?;
    histories::register(module)?;
    linearizability::register(module)?;
    isolation::register(module)?;
    monitors::register(module)?;
    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    supervisor::register(module)?;
    symbolic::register(module)?;
    sessions::register(module)
}
