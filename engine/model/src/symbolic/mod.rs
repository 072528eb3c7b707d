//! Symbolic model checking: sets of states as multi-valued decision diagrams (MDDs).
//!
//! A footprint is already a rule about a set of states: "where slot 0 holds 1, write 2 to slot 3". This
//! module applies such rules to whole sets. It never calls Python. If a set has a state that no footprint
//! covers, that state is returned to the caller, which runs the method and repeats the search.
//!
//! Read `mdd` (the sets) and `relation` (the rules) first. `space` holds everything, and a search uses the
//! other modules in this order:
//!
//! 1. `compile` and `relation_builder` translate each footprint to a `relation`, slot by slot.
//! 2. `preparation` enters the relations in the `table`, which indexes them by their first slot.
//! 3. `saturation` computes the reachable states, from the `image` of sets under relations, and `probes`
//!    tests them for violations.
//! 4. `witness` extracts single states and steps, for Python and for traces; `counting` counts them.
//! 5. `preimage` and `fairness` check liveness, and `refinement` checks a refinement mapping.
//!
//! They build on `sets` (union, difference and intersection), `cache` (their results), `order` (the variable
//! order, which `reordering`, `sifting` and `spans` change), and `abort` (cancellation).
//!
//! * A `position` is an index in the variable order. The diagrams are zero-suppressed: a slot that a path
//!   skips holds 0.
//! * A *relation* is a chain of `Line`s, one for each slot that it reads or writes. Its *top* is the first
//!   position among those. A *guard* is a relation that changes nothing.
//! * Python learns new steps between two saturations. The *last fixpoint* is the last time that the reachable
//!   states were complete, and the steps and probes that were added since are *new*.
//! * An operation that is *aborted*, as by a limit, returns at once. Its result is meaningless unless it says
//!   otherwise, and is not cached.

mod abort;
mod cache;
mod compile;
mod counting;
mod fairness;
mod image;
mod mdd;
mod order;
mod preimage;
mod preparation;
mod probes;
mod refinement;
mod relation;
mod relation_builder;
mod reordering;
mod saturation;
mod sets;
mod sifting;
mod space;
mod spans;
mod table;
mod witness;

pub use abort::{AbortFlag, AbortReason};
pub use counting::Natural;
pub use mdd::{EMPTY, SetId};
pub use probes::{Probe, ProbeCondition, ProbeKind};
pub use refinement::AbstractModel;
pub use relation::IDENTITY;
pub use space::SymbolicSpace;
pub use witness::State;
