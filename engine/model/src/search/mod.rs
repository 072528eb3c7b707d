//! Explicit-state search: breadth-first search and random walks.
//!
//! A search alternates between two things. Threads work on *tasks*, such as expanding a block of states,
//! until they meet states that no footprint covers. Each such state, with the method to run, is a *miss*, and
//! becomes a query. Python answers the queries by running the methods, and the tasks resume. A *round*
//! advances each task once. Every search ends at a *finding*: a violation, or an exception in the model.
//!
//! That loop is shared by all searches:
//!
//! * `session` runs it, on a `space`: the rules together with the visited states;
//! * `task` defines tasks and queries, and `direct` the queries for direct runs;
//! * `violations` checks a state or a step, and `refinement` compares a step with an abstract model;
//! * `report` is the result.
//!
//! The exhaustive search goes through each level in *windows*: ranges of states that are all expanded before
//! their successors are stored. A window is split into *blocks*, which are its tasks. It uses, in this order:
//!
//! 1. `breadth_first`, which goes through the states by depth, and keeps its progress in `levels`;
//! 2. a backend that holds the states: `local` for one machine, or `cluster`;
//! 3. `regrouping`, which may improve the layout, and `views`, which merges states with the same `@view`;
//! 4. `block`, the task that checks and expands states, and `lookups`, which looks up their successors;
//! 5. `new_states`, which orders the new ones for the store, and `journal`, which writes checkpoints;
//! 6. `transitions`, which builds the state graph afterwards, for liveness checking, and `traces`, which
//!    finds the steps between stored states.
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
mod traces;
mod transitions;
mod views;
mod violations;
mod walks;

pub use breadth_first::{BreadthFirst, StateBackend};
pub use cluster::{Coordinator, DistributedWalks, Message, Transport, Worker, WorkerLost};
pub use direct::{DirectCall, DirectQuery, Plan};
pub use journal::{Journal, ModelChanged};
pub use local::LocalBackend;
pub use refinement::Refinement;
pub use report::{Report, Termination, TraceStep};
pub use session::{Host, ModelRole, Progress, SearchError, SearchOptions, Session};
pub use space::StateSpace;
pub use transitions::{Stuttering, build_state_graph};
pub use views::ViewKey;
pub use walks::{LivenessProperty, RandomWalks, Simulation, WalkLimits};
