//! Random walks (simulation). They prove nothing, but reach deep states early, and store none.
//!
//! * `simulation`: the loop over batches of walks; `summary`: their counts;
//! * `walker`: one walk, which follows a script and then takes random steps;
//! * `scheduler`: the weights of those steps;
//! * `corpus`: the paths to rare events, from which later walks start;
//! * `subgraph`: liveness checking on the states of one walk;
//! * `shrinking`: the search for a shorter counterexample.

mod corpus;
mod scheduler;
mod shrinking;
mod simulation;
mod subgraph;
mod summary;
mod walker;

pub use simulation::{Batch, RandomWalks};
pub use subgraph::LivenessProperty;
pub use summary::Summary;
