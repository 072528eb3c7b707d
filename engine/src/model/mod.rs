//! Model checking.
//!
//! * `rules`: the learned behaviour of a model, as decision trees over slots;
//! * `layout`, `patches`: the bit layout of a state, and outcomes compiled to bit edits;
//! * `store`: the set of visited states;
//! * `expand`: property evaluation and successor generation for one state;
//! * `search`: breadth-first search and random walks, on one machine or a cluster;
//! * `liveness`: fair-cycle detection and goal reachability on the state graph;
//! * `symmetry`: symmetry reduction;
//! * `symbolic`: symbolic model checking with multi-valued decision diagrams (MDDs);
//! * `monitor`: the linearizability monitor for the operations that a model records.

pub mod expand;
pub mod layout;
pub mod liveness;
pub mod monitor;
pub mod patches;
pub mod rules;
pub mod search;
pub mod store;
pub mod symbolic;
pub mod symmetry;
