//! Explicit-state search: breadth-first search and random walks.
//!
//! * `session`: the loop that alternates between parallel work and queries to Python;
//! * `task`: a unit of parallel work; `direct`: its queries for runs without footprints;
//! * `breadth_first`, `levels`, `block`, `new_states`: exhaustive search, level by level;
//! * `lookups`: batched lookups of successors; `regrouping`: the choice of a better layout;
//! * `local`, `cluster`: its backends for one machine and for several;
//! * `views`: the states that a view merges;
//! * `walks`: random simulation;
//! * `journal`: checkpoints;
//! * `violations`, `refinement`: checks of states, of steps, and against an abstract model;
//! * `transitions`: the state graph of a search, for liveness checking;
//! * `space`: the rules and the visited states; `report`: the result.

mod block;
mod breadth_first;
mod cluster;
mod direct;
mod journal;
mod levels;
mod local;
mod lookups;
mod new_states;
mod refinement;
mod regrouping;
mod report;
mod session;
mod space;
mod task;
mod transitions;
mod views;
mod violations;
mod walks;

pub use breadth_first::{BreadthFirst, StateBackend};
pub use cluster::{Coordinator, DistributedWalks, Message, Transport, Worker, WorkerLost};
pub use direct::{DirectQuery, Plan};
pub use journal::{Journal, ModelChanged};
pub use local::LocalBackend;
pub use refinement::Refinement;
pub use report::{Report, Termination, TraceStep};
pub use session::{Host, ModelRole, Progress, SearchError, SearchOptions, Session};
pub use space::StateSpace;
pub use transitions::build_state_graph;
pub use views::ViewKey;
pub use walks::{LivenessProperty, RandomWalks};
