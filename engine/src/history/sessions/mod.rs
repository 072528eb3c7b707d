//! Session guarantees, causal consistency and staleness for register histories.
//!
//! * `accesses`: reads, writes and the reads-from relation;
//! * `version_orders`: the known version order of each key;
//! * `guarantees`: read your writes, monotonic reads, monotonic writes, writes follow reads;
//! * `causal_consistency`: causal consistency and causal convergence;
//! * `causal_memory`: PRAM and causal memory;
//! * `versions`, `delta_atomicity`, `k_atomicity`, `staleness`: staleness in time and in versions;
//! * `consistent_prefix`, `units`, `validation`, `exhaustive`: consistent prefix, alone or
//!   combined with other guarantees.

mod accesses;
mod causal_consistency;
mod causal_memory;
mod consistent_prefix;
mod delta_atomicity;
mod exhaustive;
mod guarantees;
mod k_atomicity;
mod staleness;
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
pub use k_atomicity::{check_both_bounds, compute_k, refine_delta};
pub use staleness::{ReadStaleness, time_behind, versions_behind};
pub use validation::Requirements;
pub use version_orders::{KnownOrders, OrderKind};
pub use versions::{Clock, KeyHistory, build_key_histories};
