//! The Python bindings of the engine, the module `dscheck._engine`.
//!
//! They convert arguments and results, release the GIL during long work, and turn errors into exceptions.
//! `src/dscheck/_engine.pyi` documents what Python sees, and the comments here only add to it. The terms are
//! those of `dscheck_model` and `dscheck_history`.
//!
//! * Model checking: Python describes a model in `rules`, and starts a `search`, which calls back through
//!   `host`. `liveness`, `monitors`, `cluster`, `symbolic` and `native` bind the further checks and kinds of
//!   search, and `lemmas` serves `prove`.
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
mod lemmas;
mod linearizability;
mod liveness;
mod monitors;
mod native;
mod node_base;
mod rules;
mod search;
mod sessions;
#[cfg(all(target_os = "linux", target_arch = "x86_64"))]
mod supervisor;
mod symbolic;
mod values;

/// The engine relies on the GIL, so a free-threaded Python enables it on import.
#[pyo3::pymodule(gil_used = true)]
mod _engine {
    use pyo3::prelude::*;

    #[cfg(all(target_os = "linux", target_arch = "x86_64"))]
    #[pymodule_export]
    use crate::supervisor::{
        Supervisor, enter_namespaces, mount_aliases, mount_memory, mount_overlay, set_up_namespaces,
        share_code_searches,
    };
    #[pymodule_export]
    use crate::{
        cluster::{Worker, WorkerLost},
        compiler::{Compiler, NotCompiled},
        direct::access::call_with_states,
        direct::dispatcher::Dispatcher,
        direct::state::DirectState,
        direct::{DirectBatch, NeedsTracking},
        histories::foreign::read_foreign,
        histories::out_of_core::{Partitioner, cut_records, restore_records},
        histories::reader::{ParseError, Reader, count_object_lines},
        histories::records::RecordParser,
        histories::sources::{Cells, TableSplitter},
        host::ModelChanged,
        interrupts::{
            KeepInterrupts, address_space_left, address_space_ran_out, has_room, limit_memory,
            resident_bytes, set_last_resort, set_work_left, work_left,
        },
        isolation::cycles::find_short_cycle,
        isolation::dependency_graph::Dependencies,
        isolation::levels::{StrongLevelReport, WeakLevelReport, check_strong_level, check_weak_level},
        isolation::timestamps::replay_timestamps,
        isolation::transactions::{Facts, Registers, infer_from_appends},
        lemmas::BitRows,
        linearizability::by_type::near_linear,
        linearizability::search::{LinearizationReport, Operations, Prefix, SequentialReport, StepCache},
        linearizability::values::{ValueNumbers, have_same_key},
        linearizability::versioned_kv::{InvalidCallError, StoreConflict, StoreHistory},
        liveness::{LivenessReport, ProcessSteps, accepts_only_by_prefixes},
        monitors::LinearizabilityMonitor,
        native::NativeCore,
        rules::{Contradiction, Rules},
        search::{Report, Search, read_background_seconds, read_parallel_seconds},
        sessions::Accesses,
        symbolic::Diagrams,
        symbolic::roots::StateSet,
        symbolic::work::Aborted,
        values::InvalidValue,
        values::classes::{configure_codec, list_children, set_singleton},
        values::encoder::{encode_key, freeze, list_containers, list_repeated, take_encountered},
        values::heap::Heap,
        values::packed::Packed,
        values::sharing::Sharing,
    };

    #[pymodule_init]
    fn init(module: &Bound<'_, PyModule>) -> PyResult<()> {
        dscheck_util::memory::limit_arenas();
        module.add("NO_MEMBER", dscheck_model::rules::NO_MEMBER)?;
        module.add("FIRST_MEMBER_LABEL", dscheck_model::rules::FIRST_MEMBER_LABEL)?;
        module.add("SAMPLING_INTERVAL", dscheck_model::rules::SAMPLING_INTERVAL)?;
        module.add("NodeBase", crate::node_base::create(module.py())?)?;
        module.add("SortedSetBase", crate::values::sorted_set::create(module.py())?)?;
        module.add("VariableBase", crate::direct::access::create(module.py())?)
    }
}
