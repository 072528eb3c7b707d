//! A local search for the operations that made the revisions which no result accounts for.
//!
//! Suppose that each change raises the store's revision by exactly 1, and that two writes returned the
//! revisions 5 and 7. Revision 6 is then a gap, and needs a *filler*: a pending write or an expiry. If a put
//! of x and a put of y are both pending, either fits. A wrong choice shows only when x or y is used again,
//! often many gaps later, and backtracking would try all combinations for the gaps in between.
//!
//! So this search does not backtrack. It runs forward, and fills each gap with the filler that it prefers.
//! When it is stuck on a key, it changes its preference for one filler of that key, undoes the order up to
//! there, and runs forward again. It can find a linearization, but never prove that there is none.
//!
//! In the example, suppose that the search fills the gap with the put of y, and that a later read at revision
//! 7 returns the value of the put of x:
//!
//! ```text
//! first run    write (5), put y (6), write (7)         stuck: the read of x finds the old value
//! repair       the put of x is wanted for 6..8; the order is undone back to revision 5
//! second run   write (5), put x (6), write (7), read x
//! ```

use std::ops::Range;

use dscheck_util::hashing::FastMap;

use super::{Search, SearchResult};
use crate::versioned_kv::conflict::{Conflict, Kind};
use crate::versioned_kv::operation::{Origin, Span, span_of};

/// When to try a filler.
#[derive(Clone, Default)]
struct Preference {
    /// The revisions for which the filler is tried first. It is tried last before them.
    wanted: Range<i64>,
    /// How often `wanted` has been changed. The filler with the fewest changes is changed next.
    changes: u32,
}

/// By the index of the filler's operation.
type Preferences = FastMap<usize, Preference>;

impl Search<'_> {
    /// Returns whether it has found a linearization, using the `width` most recent pending operations.
    pub(super) fn repair_from_start(&mut self, width: usize) -> SearchResult<bool> {
        // This search leaves out orders, so its failure must not count as a violation.
        self.has_skipped = true;
        let (mut open, mut preferences) = (Vec::new(), Preferences::default());
        while let Some(deadline) = self.agenda.list_open(&self.store.is_done, &mut open) {
            self.tick(1)?;
            if self.linearize_reads(&open) {
                continue;
            }
            let call_count = self.sort_open(&mut open, deadline);
            let (mut calls, mut fillers) = (open[..call_count].to_vec(), open[call_count..].to_vec());
            // The calls are sorted by the revision that they returned, and those without one come last.
            // Revisions never fall, so only a call with the least one can be next, or a call without one
            // (`None` is less than any `Some`).
            let least_revision = calls.first().and_then(|&index| self.operation(index).revision);
            calls.retain(|&index| self.operation(index).revision <= least_revision);
            if self.try_each(&calls)? {
                continue;
            }
            let conflicts = self.list_conflicts(&calls, deadline);
            // The newest are tried first.
            let count = self.count_pending(deadline);
            fillers.extend(self.pending[..count].iter().rev().take(width).map(|&(index, _)| index));
            // A filler that changes a key makes a revision, so it must not run while a call needs the current
            // one.
            let may_advance = least_revision.is_none_or(|revision| revision > self.store.revision());
            if self.try_each(&self.rank(&fillers, &conflicts, may_advance, &preferences))? {
                continue;
            }
            let wrong_keys = self.find_wrong_keys(&calls, &conflicts);
            if self.is_deepest() {
                self.conflicts = conflicts;
            }
            if !self.change_preference(&fillers, &wrong_keys, &mut preferences)? {
                while self.pop().is_some() {}
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn try_each(&mut self, candidates: &[usize]) -> SearchResult<bool> {
        for &index in candidates {
            if self.try_operation(index, 0)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the fillers that may help now, in the order in which to try them: those that are wanted for
    /// the next revision, then those without a preference for it, and last those that are wanted later.
    ///
    /// A filler may help if it is still unused and touches the cell of a conflict. At a gap, a filler of any
    /// key may help. Unless `may_advance`, the revision must not change, so conflicts on keys are ignored.
    fn rank(
        &self,
        fillers: &[usize],
        conflicts: &[Conflict],
        may_advance: bool,
        preferences: &Preferences,
    ) -> Vec<usize> {
        let (key_count, next) = (self.problem.schema.key_count, self.store.revision() + 1);
        let cells = conflicts.iter().filter_map(|conflict| conflict.key);
        // The numbers from `key_count` on are not keys but leases, whose change need not make a revision.
        let mut spans: Vec<Span> =
            cells.filter(|&cell| may_advance || cell >= key_count).map(span_of).collect();
        if may_advance && self.store.is_at_gap() {
            spans.push(0..key_count);
        }
        let mut ranked = fillers.to_vec();
        ranked.retain(|&index| self.is_available(index) && self.touches(index, &spans));
        // Among the wanted fillers, the one whose range ends first has the least time left. Among those that
        // are wanted later, the one with the fewest changes comes first.
        ranked.sort_by_key(|index| match preferences.get(index) {
            Some(Preference { wanted, .. }) if wanted.contains(&next) => (0, wanted.end),
            Some(Preference { wanted, changes }) if next < wanted.start => (2, i64::from(*changes)),
            _ => (1, 0),
        });
        ranked
    }

    /// Returns some keys, of which one probably has the wrong state.
    ///
    /// They come from the first conflict that is not out of turn, or else from the first conflict. The result
    /// is the key that this conflict names, or else the cells of its subject. It is all keys if the subject
    /// needs a revision that nothing can make, since a write of any key could make that revision.
    fn find_wrong_keys(&self, calls: &[usize], conflicts: &[Conflict]) -> Vec<Span> {
        let all = 0..self.problem.schema.key_count;
        let Some(conflict) = conflicts.iter().min_by_key(|conflict| conflict.is_out_of_turn()) else {
            return vec![all];
        };
        let subject = calls.iter().find(|&&index| self.operation(index).origin == conflict.subject);
        match (conflict.key, subject) {
            (Some(key), _) => vec![span_of(key)],
            (None, Some(&index)) if conflict.kind != Kind::MissingRevision => self.list_spans(index),
            _ => vec![all],
        }
    }

    /// Chooses a filler of the keys that are probably wrong. If the order has it, it is postponed; otherwise
    /// it is wanted earlier. Then undoes the order up to where that matters. Returns false if there is no
    /// such filler.
    fn change_preference(
        &mut self,
        fillers: &[usize],
        wrong_keys: &[Span],
        preferences: &mut Preferences,
    ) -> SearchResult<bool> {
        // The fillers that ran since the last completed write of those keys are the likeliest cause, because
        // that write replaced the effects of earlier ones. They come first among the candidates, the latest
        // first, and so win a tie in the number of changes.
        let mut candidates = Vec::new();
        for frame in self.order.iter().rev().filter(|frame| self.touches(frame.operation, wrong_keys)) {
            let operation = self.operation(frame.operation);
            if operation.returned.is_none() || matches!(operation.origin, Origin::Expiry(_)) {
                // A frame has no `position` if `linearize_reads` added it. Its operation then changed
                // nothing, so it filled no gap.
                candidates.extend(frame.position.and(Some(frame.operation)));
            } else if operation.always_writes() {
                break;
            }
        }
        let mut others: Vec<_> =
            fillers.iter().copied().filter(|&index| self.touches(index, wrong_keys)).collect();
        others.sort_by_key(|&index| self.store.is_done[index]);
        candidates.extend(others);
        let Some(filler) = candidates
            .into_iter()
            .min_by_key(|index| preferences.get(index).map_or(0, |preference| preference.changes))
        else {
            return Ok(false);
        };
        let (end, length) = (self.store.revision() + 1, self.order.len());
        let preference = preferences.entry(filler).or_default();
        preference.changes += 1;
        if self.store.is_done[filler] {
            // The filler ran too early. With this empty range, it is tried last for all revisions before
            // `end`, and has no preference from then on.
            while self.pop().is_some_and(|frame| frame.operation != filler) {}
            preference.wanted = end..end;
        } else {
            // The filler may be missing. It is wanted from the point to which the order is undone, up to the
            // revision at which the search was stuck. At its first two changes, that point is just after the
            // last call on its keys. At the next two it is one such call earlier, and so on.
            self.rewind_for(filler, preference.changes.div_ceil(2));
            preference.wanted = self.store.revision() + 1..end;
        }
        // Undoing an operation is cheaper than running it, so it counts as a fraction of a unit of work.
        self.tick((length - self.order.len()) as u64 / 8).map(|()| true)
    }

    /// Undoes the order until it ends with the `calls`-th last completed operation on the cells of a filler.
    /// Stops sooner at an operation that returned before the filler was invoked, which the filler must
    /// follow.
    fn rewind_for(&mut self, filler: usize, mut calls: u32) {
        let spans = self.list_spans(filler);
        while let Some(index) = self.order.last().map(|frame| frame.operation) {
            if let Some(returned) = self.operation(index).returned {
                calls -= u32::from(self.touches(index, &spans));
                if calls == 0 || returned < self.operation(filler).invoked {
                    break;
                }
            }
            self.pop();
        }
    }
}
