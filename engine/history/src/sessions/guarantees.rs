//! Checks the four session guarantees of Terry et al. (PDIS 1994), each separately. These histories violate
//! them:
//!
//! ```text
//! read your writes      ann: w(x, 1), r(x) = nil
//! monotonic reads       ann: w(x, 1)                      bob: r(x) = 1, r(x) = nil
//! monotonic writes      ann: append(x, 1), append(x, 2)   bob: r(x) = [2, 1]
//! writes follow reads   ann: r(x) = 1, w(y, 1)            bob: r(y) = 1, w(x, 1)
//! ```
//!
//! A key's version order is often not fully known. So a guarantee is violated only if it fails for every
//! *admissible* order: one that respects the known order of writes and, unless that contradicts it, each
//! session's order of its own writes.
//!
//! `session_scan` checks the first two guarantees, for each session and key. The other two are about all
//! sessions together: `check_write_order` looks for a cycle in the order that they require of all writes.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::accesses::{Accesses, INITIAL, NONE};
use super::session_scan::{Tracked, scan_sessions};
use super::version_orders::KnownOrders;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Guarantee {
    ReadYourWrites,
    MonotonicReads,
    MonotonicWrites,
    WritesFollowReads,
}

/// The first violation of a guarantee in one session.
pub struct GuaranteeViolation {
    pub session: u32,
    pub access: u32,
    /// The earlier access of the session that it conflicts with.
    pub prior: u32,
    /// A cycle of accesses, each of which must precede the next; empty if `prior` and `access` show the
    /// violation alone. If a session reads versions A, B and A again, it may instead be just the read of B.
    pub cycle: Vec<u32>,
    /// Per edge of the cycle: the earlier access and the read of the session that require it, or `None` if no
    /// such pair does.
    pub cycle_reasons: Vec<Option<(u32, u32)>>,
    /// The number of violations in the session.
    pub count: u64,
}

/// Returns the violations of a guarantee, at most one per session.
pub fn find_violations(
    accesses: &Accesses,
    orders: &KnownOrders,
    guarantee: Guarantee,
    budget: &Budget,
) -> Result<Vec<GuaranteeViolation>, StopReason> {
    match guarantee {
        Guarantee::ReadYourWrites => scan_sessions(accesses, orders, Tracked::Writes, budget),
        Guarantee::MonotonicReads => scan_sessions(accesses, orders, Tracked::Reads, budget),
        Guarantee::MonotonicWrites => check_write_order(accesses, false),
        Guarantee::WritesFollowReads => check_write_order(accesses, true),
    }
}

/// Checks monotonic writes, or writes-follow-reads if `follow_reads`, by looking for a cycle among all
/// writes.
///
/// The graph has the known order of writes, and the order that the guarantee requires. For monotonic writes,
/// that is an edge to each write from the session's previous write. For writes-follow-reads, the reads are
/// nodes too: each follows its source, and each access follows the session's previous read. So a path leads
/// from every version that a session has read to each of its later writes.
fn check_write_order(accesses: &Accesses, follow_reads: bool) -> Result<Vec<GuaranteeViolation>, StopReason> {
    let mut edges = accesses.write_order.clone();
    // Per access: the last earlier one of its session that a write must follow. That is a read if
    // `follow_reads`, and otherwise a write.
    let mut last = vec![NONE; accesses.len()];
    for index in 0..accesses.len() {
        let predecessor = accesses.predecessor[index];
        if predecessor != NONE {
            let is_tracked = accesses.is_write[predecessor as usize] != follow_reads;
            last[index] = if is_tracked { predecessor } else { last[predecessor as usize] };
            if last[index] != NONE && (follow_reads || accesses.is_write[index]) {
                edges.push((last[index], index as u32));
            }
        }
        if follow_reads && !accesses.is_write[index] && accesses.source[index] < INITIAL {
            edges.push((accesses.source[index], index as u32));
        }
    }
    // Session order alone has no cycle.
    if accesses.write_order.is_empty() && !follow_reads {
        return Ok(Vec::new());
    }
    let Some(cycle) = Digraph::new(accesses.len(), &edges).find_short_cycle() else {
        return Ok(Vec::new());
    };
    // Report an edge of the cycle that the guarantee requires.
    let session_step = (0..cycle.len()).find(|&index| {
        let next = cycle[(index + 1) % cycle.len()] as usize;
        accesses.is_write[next] && last[next] == cycle[index]
    });
    let (prior, access) =
        session_step.map_or((cycle[0], cycle[0]), |index| (cycle[index], cycle[(index + 1) % cycle.len()]));
    let (session, cycle_reasons) = (accesses.session[access as usize], vec![None; cycle.len()]);
    Ok(vec![GuaranteeViolation { session, access, prior, cycle, cycle_reasons, count: 1 }])
}
