//! Tries the pending operations as the next of the search's order.
//!
//! Ten pending `put(x, 1)` form one class, so only one of them is tried at each point.

use std::ops::Range;

use super::{Search, SearchResult, Strategy};
use crate::versioned_kv::operation::{Moment, Operation, Span, Step, Versions, span_of};
use crate::versioned_kv::store::Choices;

impl Search<'_> {
    /// Returns the number of pending operations that begin before the deadline.
    pub(super) fn count_pending(&self, deadline: Moment) -> usize {
        self.pending.partition_point(|&(index, _)| self.operation(index).invoked < deadline)
    }

    /// Tries the pending operations, the newest first, except for the first `skipped`. Only one of each class
    /// is tried. The newest has the position `first_position` among the candidates. The skipped ones were
    /// tried before backtracking, so they still mark their classes as tried.
    pub(super) fn try_pending(
        &mut self,
        deadline: Moment,
        first_position: usize,
        skipped: usize,
        focus: Option<&[Span]>,
    ) -> SearchResult<bool> {
        let count = self.count_pending(deadline);
        let width = if let Strategy::Focused(width) = self.strategy { width.min(count) } else { count };
        self.has_skipped |= width < count;
        // An empty focus would reject each of them, so the scan is not needed.
        if width > 0 && focus.is_some_and(<[Span]>::is_empty) {
            self.has_skipped = true;
            self.store.choices = Choices::default();
            return Ok(false);
        }
        // Scanning an operation is cheaper than running it, so it counts as a fraction of a unit of work.
        self.tick(1 + width as u64 / 8)?;
        let stamp = self.steps;
        for age in 0..width {
            let (index, class) = self.pending[count - 1 - age];
            if self.tried_in[class as usize] == stamp || !self.is_available(index) {
                continue;
            }
            self.tried_in[class as usize] = stamp;
            if age >= skipped
                && !self.overwrites_last_pending(index)
                && self.is_in_focus(index, focus)
                && self.try_operation(index, first_position + age)?
            {
                self.used = self.visited.extend(self.used, class);
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the pending operations at the end of the order, the last one first.
    fn trailing_pending(&self) -> impl Iterator<Item = usize> {
        self.order
            .iter()
            .rev()
            .map(|frame| frame.operation)
            .take_while(|&index| self.operation(index).returned.is_none())
    }

    /// Returns whether a pending operation is still unused, and all that must precede it is in the order. In
    /// the relaxed strategy, only a use since the last completed operation counts.
    pub(super) fn is_available(&self, index: usize) -> bool {
        let is_used = match self.strategy {
            Strategy::Relaxed => self.trailing_pending().any(|used| used == index),
            _ => self.store.is_done[self.list_alternatives(index)].contains(&true),
        };
        !is_used && self.agenda.is_ready(index, &self.store.is_done)
    }

    /// Returns the adjacent operations of which at most one may take effect (`Operation::excludes`),
    /// including this one.
    fn list_alternatives(&self, index: usize) -> Range<usize> {
        let (before, after) = (&self.problem.operations[..index], &self.problem.operations[index + 1..]);
        let excludes = |other: &&&Operation| self.operation(index).excludes(other);
        index - before.iter().rev().take_while(excludes).count()
            ..index + 1 + after.iter().take_while(excludes).count()
    }

    /// Returns whether the order uses a pending call twice, as only the relaxed strategy can.
    pub(super) fn reuses_pending(&self) -> bool {
        let mut is_seen = vec![false; self.problem.operations.len()];
        self.order
            .iter()
            .any(|frame| std::mem::replace(&mut is_seen[self.list_alternatives(frame.operation).start], true))
    }

    /// Returns whether an operation is a put that would leave no trace of the pending operation before it.
    ///
    /// If the order ends with a pending `put(x, 1)`, then a pending `put(x, 2)` gives the same state as it
    /// would without the first. A pending operation may be left out, so the order with both need not be
    /// tried.
    fn overwrites_last_pending(&self, index: usize) -> bool {
        let (&[Step::Put { key, .. }], Some(last)) =
            (&self.operation(index).steps[..], self.trailing_pending().next())
        else {
            return false;
        };
        // An overwritten write does leave a trace if the versions are not tags, or if the history shows a
        // key's number of writes (`has_writes`).
        let mut is_overwritten = self.problem.versions == Versions::Tags && !self.problem.schema.has_writes;
        self.operation(last).visit_keys(&mut |span| is_overwritten &= span == span_of(key));
        is_overwritten
    }
}
