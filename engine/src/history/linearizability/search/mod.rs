//! General search for an order of operations that a sequential specification accepts.
//!
//! * `columns`, `timeline`: the operations and events of each object;
//! * `step_cache`, `oracle`: memoised transitions of the specification;
//! * `configurations`, `linearizability`: the Wing-Gong-Lowe search;
//! * `objects`: runs that search on each key;
//! * `sequential_consistency`: depth-first search for sequential consistency.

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
