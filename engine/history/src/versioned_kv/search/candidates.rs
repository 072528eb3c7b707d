//! Chooses the operation that the search appends to its order next. The candidates are tried in this order:
//!
//! 1. The open calls, by the revision that they returned, and then by the time of their return. If all writes
//!    have revisions, only one can be next, so the search never backtracks.
//! 2. The open expiries.
//! 3. The pending operations, newest first.
//!
//! Candidates that use no cell of the focus are skipped, unless they are urgent.

use super::{Search, SearchResult};
use crate::versioned_kv::operation::{Lifetime, Moment, Operation, Origin, Span, Step, span_of};

impl Search<'_> {
    /// Linearizes the first possible candidate from position `first` on, and returns whether there is one.
    ///
    /// For example, with three open calls, one expiry that can wait, and no revisions, the positions are:
    ///
    /// ```text
    /// 0       the urgent call, which is tried whatever the focus
    /// 1, 2    the other calls; `call_count` is 3
    /// 3       the expiry
    /// 4, ...  the pending operations, the newest first
    /// ```
    ///
    /// If the candidate at position 1 leads to a dead end, the search returns here with `first` = 2.
    pub(super) fn try_candidates(
        &mut self,
        open: &mut [usize],
        deadline: Moment,
        first: usize,
    ) -> SearchResult<bool> {
        let call_count = self.sort_open(open, deadline);
        // Without revisions, the first call is the one that is due, and the others can wait. With revisions,
        // the next call need not be the one that is due, so all are urgent.
        let urgent_count = if self.problem.versions.are_revisions() { call_count } else { 1 };
        if self.try_open(&open[..urgent_count], first, None)? {
            return Ok(true);
        }
        let focus = self.find_focus(open, call_count);
        if self.try_open(&open[..call_count], first.max(urgent_count), focus.as_deref())? {
            return Ok(true);
        }
        // The state is cached as soon as its calls have all failed, and not again after each later candidate.
        // That is safe although candidates remain: if they lead back to this state, all that could follow
        // there is tried here anyway.
        if first <= call_count {
            self.visited.insert(self.fingerprint(), self.used);
        }
        if self.is_deepest() {
            self.record_conflicts(open, call_count, deadline);
        }
        for (position, &index) in open.iter().enumerate().skip(first.max(call_count)) {
            if !self.is_idle_expiry(index, &open[..call_count])
                && self.is_in_focus(index, focus.as_deref())
                && self.try_operation(index, position)?
            {
                return Ok(true);
            }
        }
        if self.try_pending(deadline, open.len(), first.saturating_sub(open.len()), focus.as_deref())? {
            return Ok(true);
        }
        self.record_dead_end(focus);
        Ok(false)
    }

    /// Linearizes the first possible one of these operations from position `first` on, and returns whether
    /// there is one.
    fn try_open(&mut self, open: &[usize], first: usize, focus: Option<&[Span]>) -> SearchResult<bool> {
        for (position, &index) in open.iter().enumerate().skip(first) {
            if self.is_in_focus(index, focus) && self.try_operation(index, position)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether this is the expiry of a lease that has no keys now, and that no call could notice yet.
    /// Such an expiry deletes no key, so it can wait until an open call uses the lease, or until it is due.
    /// The exception is a lease that a pending grant may create again, since the grant needs it to be absent.
    fn is_idle_expiry(&self, index: usize, calls: &[usize]) -> bool {
        let [Step::Expire(lease, _)] = self.operation(index).steps[..] else { return false };
        let schema = self.problem.schema;
        schema.is_lease(lease)
            && !self.pending_grants.contains(&lease)
            && schema.leased_keys(lease).iter().all(|&key| self.store.lifetime(key) != Lifetime::Lease(lease))
            && !calls.iter().any(|&call| self.touches(call, &[span_of(lease)]))
    }

    /// Sorts the open operations into the order in which they are tried. Expiries that are not due come last;
    /// returns the number of the others, the `call_count`.
    pub(super) fn sort_open(&self, open: &mut [usize], deadline: Moment) -> usize {
        let can_wait = |operation: &Operation| {
            matches!(operation.origin, Origin::Expiry(_)) && operation.returned != Some(deadline)
        };
        open.sort_unstable_by_key(|&index| {
            let operation = self.operation(index);
            (can_wait(operation), operation.revision.unwrap_or(i64::MAX), operation.returned, index)
        });
        open.partition_point(|&index| !can_wait(self.operation(index)))
    }

    /// Records that the search is stuck, and returns whether it has never got as far.
    pub(super) fn is_deepest(&mut self) -> bool {
        let previous = self.deepest;
        self.deepest = previous.max(Some((self.done_count, self.store.revision())));
        self.deepest > previous
    }
}
