//! Checks linearizability: each operation must appear to take effect at one point between its invocation and
//! its completion.
//!
//! Python first tries the algorithms of the common data types, which take near-linear time. They have
//! preconditions, such as that no value is written twice. If one is not met, or the data type is another,
//! Python calls the general search.
//!
//! * `by_type`: splits the history by key, and chooses the algorithm.
//! * `history`, `verdict`: the input and the result of the algorithms.
//! * `registers`, `collections`: the algorithms.
//! * `witness`: removes the operations that a violation does not need, in the groups of `grouping`.
//! * `search`: works for any sequential specification, but can take exponential time.
//!
//! Terms:
//!
//! * Each key is an *object* of its own. An operation is *open* between its invocation and its completion.
//! * A *put* writes or inserts a value, a *take* removes one, and a *read* leaves it in place (see `Role`).
//! * An *observer* of a value is a completed operation that returned it, or a successful compare-and-set that
//!   expected it.
//! * Outside `search`, event positions count the events of one object, from 1. An `op_index` is an index into
//!   that object's operations; a verdict cites history rows instead.

pub mod by_type;
mod collections;
mod grouping;
pub mod history;
mod registers;
pub mod search;
pub(crate) mod verdict;
pub(crate) mod witness;
