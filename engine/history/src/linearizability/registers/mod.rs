//! Linearizability of registers with unique written values, in O(n log n), by the zones of Gibbons and Korach
//! ("Testing shared memories", SIAM J. Comput. 26, 1997, section 4).
//!
//! ```text
//! call          invoked  returned
//! write(1)      1        2
//! write(2)      3        4
//! read() -> 1   5        6
//! ```
//!
//! The register must have the value 1 from 2 to 5, and the value 2 at some point between 3 and 4. It cannot
//! have both, so the history is violated.
//!
//! In general, a *block* is a write together with its reads, the compare-and-set that replaced its value,
//! that operation's reads, and so on. A block is contiguous in every linearization. Its *zone* lies between
//! its first completion and its last invocation. If the completion comes first, as for the value 1, the block
//! occupies the whole zone, which is called *forward*. Otherwise the block can take effect at any one point
//! of the zone, which is called *backward*.
//!
//! A write that timed out happened if its value was read, and is otherwise dropped.
//!
//! `blocks` computes the zones, and `zones` looks for two that conflict.

mod blocks;
mod zones;

use super::history::Operation;
use super::verdict::Verdict;

pub fn check(operations: &[Operation], initial: i64) -> Verdict {
    let zones = match blocks::compute_zones(operations, initial) {
        Ok(zones) => zones,
        Err(verdict) => return verdict,
    };
    if let Some(violation) = zones::find_conflict(operations, zones) {
        return violation;
    }
    // Zones ignore failed compare-and-sets. A violation stands without them, but "accepted" does not.
    if operations.iter().any(Operation::is_failed_compare) {
        Verdict::NotApplicable
    } else {
        Verdict::Accepted
    }
}
