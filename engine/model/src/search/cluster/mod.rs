//! Distributed breadth-first search, with the same state numbers, counts and traces as a local search.
//!
//! The *coordinator* runs Python, and owns the rules. The *workers* have copies of the rules, and no Python.
//! Here, a round covers a part of one level:
//!
//! 1. Each worker expands a *slice* of those states. It *defers* a state that the rules do not cover, or that
//!    reaches a goal or has a violation.
//! 2. The coordinator processes the deferred states in the same batches as a local search, so Python runs the
//!    same methods in the same order. The workers get the new rules, and finish those states.
//! 3. In the *exchange*, each successor goes to the worker that *owns* its hash, which reports whether it is
//!    new.
//! 4. The new states are written to the coordinator's disk in *segments*, in the order of their parents and
//!    steps.
//!
//! Later slices are read from the segments. All worker state can be rebuilt from them, which is how a lost
//! worker is replaced. Ownership by hash follows Stern and Dill, "Parallelizing the Murphi Verifier", 1997.
//!
//! * `coordinator`, `worker`: the two sides; `frontier_slice`: a worker's share of a round;
//! * `archive`: the segments; `pool`: the workers and their transport; `messages`: the protocol;
//! * `walks`: distributed random walks.

mod archive;
mod coordinator;
mod frontier_slice;
mod messages;
mod pool;
mod walks;
mod worker;

pub use coordinator::Coordinator;
pub use messages::Message;
pub use pool::{Transport, WorkerLost};
pub use walks::DistributedWalks;
pub use worker::Worker;
