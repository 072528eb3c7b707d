//! Random walks (simulation). They prove nothing, but reach deep states early, and store none.
//!
//! 1. `simulation` is the entry point. It runs batches of walks, and adds up their counts in a `summary`.
//! 2. `corpus` may give a walk its start: the path of an earlier walk to a rare event.
//! 3. `walker` runs one walk: it follows that path, and then takes the random steps that `scheduler` chooses.
//! 4. `subgraph` and `numbered_graph` check each liveness `property` on the states of a finished walk.
//! 5. `shrinking` looks for a shorter counterexample, once a walk has found one.
//!
//! They share `path`, the record of a walk, and `evaluation`, which evaluates the model on one state.
//!
//! Walks are numbered, and grouped in two ways. The walks of a *batch* run in parallel, and Python answers
//! their queries at once. The batches of a *generation* use the same corpus, so a cluster can run them at
//! once. A walk's *script* is the given steps that it follows before it takes random ones.

mod corpus;
mod evaluation;
mod numbered_graph;
mod path;
mod property;
mod scheduler;
mod shrinking;
mod simulation;
mod subgraph;
mod summary;
mod walker;

pub use property::LivenessProperty;
pub use simulation::{Batch, RandomWalks};
pub use summary::Summary;
