//! Restricts backtracking to the operations that may resolve a conflict, and collects the conflicts for the
//! witness.
//!
//! Suppose that the search is stuck because `get(x) -> 1` finds the value 2. Trying other orders of the
//! writes to y and z cannot help, and there may be exponentially many. So a focused search tries an
//! alternative only if it uses a key of the focus, here x. As in conflict-directed backjumping, it thus
//! returns straight to the cause of the dead end. This is a heuristic: once it has skipped an alternative,
//! the search cannot prove a violation.
//!
//! In each state, the search first tries the *urgent* operations: all open calls if the store has revisions,
//! and otherwise the one that is due. If they lead nowhere, it calls `find_focus`, and tries the other
//! operations for which `is_in_focus` holds. If those fail too, the state is a dead end, and
//! `record_dead_end` adds its focus to `dead_end_cells`. So the earlier states, to which the search
//! backtracks, can focus on the same keys.
//!
//! `open` and `call_count` are as `sort_open` leaves them.

use std::mem::take;

use super::{Search, Strategy};
use crate::versioned_kv::conflict::{Conflict, Kind};
use crate::versioned_kv::operation::{Moment, Span, contains, span_of};
use crate::versioned_kv::store::Choices;

/// The limit on the length of `dead_end_cells`. Without it, long backtracking would collect every key, and
/// make each iteration slow. The first entries are kept, since they are closest to the cause.
const MAX_DEAD_END_CELLS: usize = 64;

impl Search<'_> {
    /// Returns why an operation cannot be next, or `None` if it can. If it can run in several ways, only the
    /// first is tried.
    fn find_conflict(&mut self, index: usize) -> Option<Conflict> {
        let (before, choices) = (self.store.mark(), take(&mut self.store.choices));
        let conflict = self.store.apply(index).err();
        self.store.undo(before);
        self.store.choices = choices;
        conflict
    }

    /// Returns the conflicts of these operations, the most relevant first. That is the conflict of the
    /// operation that is due, unless it `is_out_of_turn`.
    pub(super) fn list_conflicts(&mut self, open: &[usize], deadline: Moment) -> Vec<Conflict> {
        let mut conflicts = Vec::new();
        for &index in open {
            if let Some(conflict) = self.find_conflict(index) {
                let is_due = self.operation(index).returned == Some(deadline) && !conflict.is_out_of_turn();
                conflicts.insert(if is_due { 0 } else { conflicts.len() }, conflict);
            }
        }
        conflicts
    }

    /// Keeps the conflicts of the calls for the witness. An expiry of the key of the first conflict might
    /// have resolved that conflict. So the reasons why such expiries cannot run are kept too.
    pub(super) fn record_conflicts(&mut self, open: &[usize], call_count: usize, deadline: Moment) {
        self.conflicts = self.list_conflicts(&open[..call_count], deadline);
        let key = self.conflicts.first().and_then(|conflict| conflict.key);
        let mut expiries = open[call_count..].to_vec();
        expiries.retain(|&index| key.is_some_and(|key| self.touches(index, &[span_of(key)])));
        let of_expiries = self.list_conflicts(&expiries, deadline);
        self.conflicts.extend(of_expiries);
    }

    /// Returns the focus: the cells that an alternative must use to be worth trying.
    ///
    /// Suppose that the urgent `get(x) -> 1` finds 2, and that the open transaction "if y is 5, put(x, 1)"
    /// succeeded, but finds y = 4. The get puts x into the focus. The transaction uses x, so its obstacle y
    /// is added too. A write of y is then worth trying, but a write of z is not.
    ///
    /// Returns `None` if the search is not focused, or if the store is at a gap, where a write of any key may
    /// help.
    pub(super) fn find_focus(&mut self, open: &[usize], call_count: usize) -> Option<Vec<Span>> {
        if !matches!(self.strategy, Strategy::Focused(_)) || self.store.is_at_gap() {
            return None;
        }
        let has_revisions = self.problem.versions.are_revisions();
        let (urgent, others) = open.split_at(if has_revisions { call_count } else { 1 });
        let mut focus = Vec::new();
        for &index in urgent {
            self.add_obstacle(index, &mut focus);
        }
        // Without revisions, suppose that the due operation has no obstacle, and uses no cell of a dead end.
        // An alternative on those cells can then just as well run after it, so the focus stays empty here.
        if has_revisions || !focus.is_empty() || self.touches(open[0], &self.dead_end_cells) {
            add_spans(&mut focus, &self.dead_end_cells);
        }
        let mut others = others.to_vec();
        while let Some(position) = others.iter().position(|&index| self.touches(index, &focus)) {
            self.add_obstacle(others.swap_remove(position), &mut focus);
        }
        Some(focus)
    }

    /// Adds the cells that keep an operation from being next.
    fn add_obstacle(&mut self, index: usize, focus: &mut Vec<Span>) {
        match self.find_conflict(index) {
            // The conflict names the key that causes it. The exception is `WrongRefusal`: a transaction was
            // refused although all its comparisons are true, so any of their keys may be the cause.
            Some(Conflict { key: Some(key), kind, .. }) if kind != Kind::WrongRefusal => {
                add_spans(focus, &[span_of(key)])
            }
            // The operation can run, or only the order of revisions prevents it. No cell is the cause.
            None | Some(Conflict { kind: Kind::MissingRevision | Kind::Overtaken, .. }) => {}
            // No single key is the cause, so all cells of the operation are added.
            Some(_) => add_spans(focus, &self.list_spans(index)),
        }
    }

    pub(super) fn record_dead_end(&mut self, focus: Option<Vec<Span>>) {
        add_spans(&mut self.dead_end_cells, &focus.unwrap_or_default());
        self.dead_end_cells.truncate(MAX_DEAD_END_CELLS);
    }

    /// Returns whether an operation is worth trying. If not, records that the search has skipped one.
    pub(super) fn is_in_focus(&mut self, index: usize, focus: Option<&[Span]>) -> bool {
        let is_relevant = focus.is_none_or(|spans| self.touches(index, spans));
        if !is_relevant {
            self.has_skipped = true;
            // The choices may have been set for this operation, and must not apply to the next one.
            self.store.choices = Choices::default();
        }
        is_relevant
    }

    /// Returns whether an operation may use one of these cells. An operation on a lease may delete the keys
    /// of that lease, so it uses those keys too.
    pub(super) fn touches(&self, index: usize, spans: &[Span]) -> bool {
        let mut is_touched = false;
        self.operation(index).visit_keys(&mut |own| {
            is_touched |= spans.iter().any(|span| span.start < own.end && own.start < span.end)
                || self.problem.schema.leased_keys(own.start).iter().any(|&key| contains(spans, key));
        });
        is_touched
    }

    pub(super) fn list_spans(&self, index: usize) -> Vec<Span> {
        let mut spans = Vec::new();
        self.operation(index).visit_keys(&mut |span| {
            spans.extend(self.problem.schema.leased_keys(span.start).iter().copied().map(span_of));
            spans.push(span);
        });
        spans
    }
}

fn add_spans(spans: &mut Vec<Span>, more: &[Span]) {
    for span in more {
        if !spans.contains(span) {
            spans.push(span.clone());
        }
    }
}
