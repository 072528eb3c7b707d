//! Linearizability of registers with unique written values, in O(n log n), by the zones of Gibbons and Korach
//! ("Testing shared memories", SIAM J. Comput. 26, 1997, section 4).
//!
//! A *block* is a write together with its reads, the compare-and-set that replaced its value, that
//! operation's reads, and so on. A block is contiguous in every linearization. If its first completion
//! precedes its last invocation, it occupies that whole interval (a *forward* zone). Otherwise it can be
//! linearized at any single point between the two (a *backward* zone).

mod blocks;
mod zones;

use super::history::{Operation, Response, Role};
use super::verdict::{Unsupported, Verdict};

/// Checks one register. `initial` is the code of its initial value.
pub fn check(operations: &[Operation], initial: i64) -> Verdict {
    let zones = match blocks::compute_zones(operations, initial) {
        Ok(zones) => zones,
        Err(verdict) => return verdict,
    };
    if let Some(violation) = zones::find_conflict(operations, zones) {
        return violation;
    }
    match operations.iter().find(|operation| is_failed_compare(operation)) {
        Some(operation) => Verdict::NotApplicable(Unsupported::FailedCompare, vec![operation.row]),
        None => Verdict::Accepted,
    }
}

fn is_failed_compare(operation: &Operation) -> bool {
    operation.role == Role::CompareAndSet && operation.response == Response::False
}
