//! Checks the levels below linearizability on histories of registers and lists: session guarantees, causal
//! consistency, bounded staleness and consistent prefix.
//!
//! Every check starts from two modules. `accesses` splits the operations into single reads and writes, and
//! finds the write that each read returned. `version_orders` collects what is known of each key's version
//! order. Then:
//!
//! * `guarantees` checks read your writes, monotonic reads, monotonic writes, and writes follow reads. It
//!   leaves the first two to `session_scan`.
//! * `causal_consistency` checks causal consistency and causal convergence; `causal_memory` checks PRAM and
//!   causal memory.
//! * `versions` bounds when each write took effect. From that, `delta_atomicity` computes how stale a key's
//!   reads are in time, and `k_atomicity` in versions. `staleness` does both for each single read. If the
//!   order of the writes matters, `k_atomicity` and `time_bounds` look for one with `order_search`.
//! * `consistent_prefix` checks that level, alone or with other guarantees, on the graph of `units` and
//!   `prefix_edges`. It tests a candidate order of the writes with `validation`, and leaves small undecided
//!   histories to `exhaustive`.
//!
//! Terms:
//!
//! * An *access* is one read or write of one key, given by its index in `Accesses`. The *source* of a read is
//!   the write that it returned, or `INITIAL`.
//! * Each write makes a *version*. It is identified by that access, or in a `KeyHistory` by its id there.
//!   `Version` defines its `start`, `finish` and `last_read`.
//! * A *unit* is an operation or transaction: its writes take effect together, at its *commit* node, and its
//!   reads see one state, at its *snapshot* node (see `units`).
//! * A session is the accesses of one process, in order. But an indeterminate operation follows the earlier
//!   ones of its process without preceding the later ones. So if the process continued, it *branches off* as
//!   a session of its own, whose first access has a `predecessor` in the process's session.

mod accesses;
mod causal_consistency;
mod causal_memory;
mod consistent_prefix;
mod delta_atomicity;
mod exhaustive;
mod guarantees;
mod k_atomicity;
mod order_search;
mod prefix_edges;
mod session_scan;
mod staleness;
mod time_bounds;
mod units;
mod validation;
mod version_orders;
mod versions;

pub use accesses::{AccessColumns, Accesses, INITIAL, Lists, NONE};
pub use causal_consistency::check_causal;
pub use causal_memory::{ViewViolation, check_views};
pub use consistent_prefix::{PrefixVerdict, check_consistent_prefix};
pub use delta_atomicity::{StalenessBounds, StalenessWitness};
pub use guarantees::{Guarantee, find_violations};
pub use k_atomicity::compute_k;
pub use staleness::{ReadStaleness, time_behind, versions_behind};
pub use time_bounds::{check_both_bounds, refine_delta};
pub use validation::Requirements;
pub use version_orders::{KnownOrders, OrderKind};
pub use versions::{Clock, KeyHistory, build_key_histories};
