//! Random walks (simulation). They prove nothing, but reach deep states early, and store none.
//!
//! 1. `simulation` is the entry point. It runs each `generation`, and adds up the counts in a `summary`.
//! 2. `plan` may give a walk its start from the `corpus`: the path of an earlier walk to rare `features`.
//!    Walks look those up in the `feature_cache`.
//! 3. `walker` runs one walk: `scheduler` chooses its steps among the `candidates`, and `checks` evaluates
//!    its properties. `path` is its record.
//! 4. `revivals` finds messages that regain an effect. `side_searches` gives some of them a corpus of their
//!    own, whose walks `hold` the message back.
//! 5. `subgraph` and `numbered_graph` check each liveness `property` on the states of a finished walk.
//! 6. `shrinking` looks for a shorter counterexample, once a walk has found one.
//!
//! Walks are numbered. Those of a *generation* use the same corpus and run in parallel, and Python answers
//! their queries at once. A walk repeats its *prefix* without a check, tries the steps of its *script*, and
//! then takes random ones.

mod candidates;
mod checks;
mod corpus;
mod feature_cache;
mod features;
mod generation;
mod hold;
mod numbered_graph;
mod path;
mod plan;
mod property;
mod revivals;
mod scheduler;
mod shrinking;
mod side_searches;
mod simulation;
mod subgraph;
mod summary;
mod walker;

pub use plan::{RandomWalks, WalkPlan};
pub use property::LivenessProperty;
pub use simulation::{Simulation, WalkLimits};
pub use summary::Summary;
pub use walker::Walker;
