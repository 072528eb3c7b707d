//! Explicit-state search: breadth-first search and random walks.
//!
//! The engine knows a model only by the *footprints* of the method runs that Python has made so far. A
//! footprint is the values that one run read, with its result. It covers every state that has those values.
//!
//! A search therefore alternates between two things. Threads work on *tasks*, such as expanding a block of
//! states, until they meet states that no footprint covers. Each such state, with the method to run, is a
//! *query*. Python answers the queries by running the methods, and the tasks resume.
//!
//! That loop is shared by all searches:
//!
//! * `session` runs it, on a `space`: the footprints together with the visited states;
//! * `task` defines tasks and queries, and `direct` the queries for runs that record no footprint;
//! * `violations` checks a state or a step, and `refinement` compares a step with an abstract model;
//! * `report` is the result.
//!
//! The exhaustive search uses, in this order:
//!
//! 1. `breadth_first`, which goes through the states by depth, and keeps its progress in `levels`;
//! 2. a backend that holds the states: `local` for one machine, or `cluster`;
//! 3. `regrouping`, which may improve how the variables are packed into bits, and `views`, which merges
//!    states for which the model's `@view` methods return the same values;
//! 4. `block`, the task that checks and expands states, and `lookups`, which looks up their successors;
//! 5. `new_states`, which orders the new ones for the store, and `journal`, which writes checkpoints;
//! 6. `transitions`, which builds the state graph afterwards, for liveness checking.
//!
//! `walks` is the random search, which stores no states.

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
pub use journal::{Journal, LevelDiffers, ModelChanged, read_level_sizes};
pub use local::LocalBackend;
pub use refinement::Refinement;
pub use report::{Report, Termination, TraceStep};
pub use session::{Host, ModelRole, Progress, SearchError, SearchOptions, Session};
pub use space::StateSpace;
pub use transitions::build_state_graph;
pub use views::ViewKey;
pub use walks::{LivenessProperty, RandomWalks};
