//! Symmetry reduction: of all states that differ only by a permutation of interchangeable nodes, the search
//! stores one.
//!
//! With three servers, "s1 leads", "s2 leads" and "s3 leads" form one orbit, and one of them is its canonical
//! state. The things that are permuted are called *atoms*; most are nodes. A *class* is a set of atoms that
//! are interchangeable with each other. A *cell* is a (slot, value) pair, which a permutation maps to another
//! cell.
//!
//! Python guesses the classes. For each swap of two neighbouring atoms (an adjacent transposition), it
//! supplies the effect on the model's slots, values and decision trees. The engine verifies the guess;
//! `docs/models/reductions.md#symmetry` has the argument.
//!
//! 1. `permutations` numbers the permutations of one class.
//! 2. `images` derives the effect of every permutation, and rejects anything that is not a group action.
//! 3. `orbit` maps each successor to its canonical state, and computes the size of its orbit.
//! 4. `invariance` proves, for every stored state, that no step or property distinguishes the atoms. If one
//!    does, `explanation` describes how.
//! 5. `concrete_trace` turns a path of canonical states into a real trace.
//!
//! The last two evaluate decision trees with `evaluation`.

mod concrete_trace;
mod evaluation;
mod explanation;
mod images;
mod invariance;
mod orbit;
mod permutations;

pub use concrete_trace::{ConcreteStep, build_concrete_trace};
pub use explanation::{Asymmetry, explain_asymmetry};
pub use images::{SwapImages, Symmetry};
pub use orbit::SymmetryScratch;
