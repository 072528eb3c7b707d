//! Model checking, on integers only.
//!
//! The search never interprets a model's code. Python runs a method once and records its footprint, such as
//! "slot 0 held 1, so it wrote 2 to slot 3". The engine then applies that footprint to every state in which
//! slot 0 holds 1. If no footprint covers a state, the engine sends Python a query to run the method there.
//!
//! The explicit-state search uses these modules, in this order:
//!
//! 1. `rules` keeps the footprints, as one decision tree for each method and its arguments.
//! 2. `layout` packs the slots of a state into 64-bit words, and `patches` compiles the writes of footprints
//!    to edits of those words.
//! 3. `expand` evaluates the trees on one state, which gives its violations and successors.
//! 4. `symmetry`, if it is on, replaces each successor by the canonical state of its orbit.
//! 5. `store` holds the visited states.
//! 6. `search` repeats 3 to 5, breadth-first or along random walks, on one machine or a cluster.
//! 7. `liveness` looks for fair cycles and unreachable goals, once the state graph is known.
//!
//! `symbolic` is the alternative to 2 to 7: it applies the same rules to sets of states, which are decision
//! diagrams. `monitor` checks the linearizability of the client operations that a model records. `compiled`
//! answers queries for direct runs faster than Python. `native` searches with machine code that Python has
//! generated, and needs none of the other modules but `store`'s links to parents.
//!
//! Terms of all these modules:
//!
//! * A *slot* is one cell of a state: a variable, or the presence of a set element or a message. It holds a
//!   value code, from 0 on, and 0 is the default. Slots and values appear during the search. A state's
//!   `values` are the codes of its slots, and its `words` are the same, packed by the layout.
//! * A *footprint* records one run of a method: what it read, its `picks` (the alternative taken at each
//!   nondeterministic choice), and its result. A *tracked* run records one. A *direct* run does not, so it is
//!   cheaper, but its result is valid in one state only.
//! * A `tree` is the number of a decision tree, and so identifies a method with its arguments. A *gap* is a
//!   branch that no run has taken yet. The *rules* are the trees and all else that has been learned.
//! * An `outcome` is the number of a list of writes, the effect of a step.
//! * A `root` is the 64 bits by which the store identifies a state. A *flat* state has one word, which is its
//!   own root.
//! * A *goal* must hold in some reachable state. A state in which a *bound* is false is not expanded.

pub mod compiled;
pub mod expand;
mod layout;
pub mod liveness;
pub mod monitor;
pub mod native;
mod patches;
pub mod rules;
pub mod search;
mod store;
pub mod symbolic;
pub mod symmetry;
