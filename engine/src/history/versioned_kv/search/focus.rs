//! The conflicts of the open operations, and the cells whose change may resolve them.
//!
//! A focused search tries no alternative that leaves those cells alone. As in conflict-directed backjumping,
//! it so returns to the cause of a dead end without trying all orders of the unrelated operations in between.

use std::mem::take;

use super::{Search, Strategy};
use crate::history::versioned_kv::conflict::{Conflict, Kind};
use crate::history::versioned_kv::operation::{Moment, Span, contains, only};
use crate::history::versioned_kv::store::Choices;

/// Long backtracking would blame every key, and make each step slow. The first ones are closest to the cause.
const MAX_BLAMED: usize = 64;

impl Search<'_> {
    /// Returns why an operation cannot be next, with its first choices.
    fn find_conflict(&mut self, index: usize) -> Option<Conflict> {
        let (before, choices) = (self.store.mark(), take(&mut self.store.choices));
        let conflict = self.store.apply(index).err();
        self.store.undo(before);
        self.store.choices = choices;
        conflict
    }

    /// The conflict of the operation that is due comes first, unless that one waits for its revision.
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

    /// Keeps the conflicts of the calls for the witness, and those of the expiries that could resolve the first.
    pub(super) fn record_conflicts(&mut self, open: &[usize], call_count: usize, deadline: Moment) {
        self.conflicts = self.list_conflicts(&open[..call_count], deadline);
        let key = self.conflicts.first().and_then(|conflict| conflict.key);
        let mut expiries = open[call_count..].to_vec();
        expiries.retain(|&index| key.is_some_and(|key| self.touches(index, &[only(key)])));
        let of_expiries = self.list_conflicts(&expiries, deadline);
        self.conflicts.extend(of_expiries);
    }

    /// Returns the cells that an alternative must use to be worth trying; `None` for all.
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
        // Without revisions, an unrelated operation can just as well run before the alternative.
        if has_revisions || !focus.is_empty() || self.touches(open[0], &self.blamed) {
            add_spans(&mut focus, &self.blamed);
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
            // Any comparison of a refused transaction may be the one that should be false.
            Some(Conflict { key: Some(key), kind, .. }) if kind != Kind::WrongRefusal => {
                add_spans(focus, &[only(key)])
            }
            None | Some(Conflict { kind: Kind::MissingRevision | Kind::Overtaken, .. }) => {}
            Some(_) => add_spans(focus, &self.list_spans(index)),
        }
    }

    pub(super) fn blame(&mut self, focus: Option<Vec<Span>>) {
        add_spans(&mut self.blamed, &focus.unwrap_or_default());
        self.blamed.truncate(MAX_BLAMED);
    }

    pub(super) fn is_in_focus(&mut self, index: usize, focus: Option<&[Span]>) -> bool {
        let is_relevant = focus.is_none_or(|spans| self.touches(index, spans));
        if !is_relevant {
            self.has_skipped = true;
            self.store.choices = Choices::default();
        }
        is_relevant
    }

    /// Whether an operation may use one of these cells.
    pub(super) fn touches(&self, index: usize, spans: &[Span]) -> bool {
        let mut is_touched = false;
        self.operation(index).visit_keys(&mut |own| {
            is_touched |= spans.iter().any(|span| span.start < own.end && own.start < span.end)
                || self.problem.schema.leased_keys(own.start).iter().any(|&key| contains(spans, key));
        });
        is_touched
    }

    /// Returns the cells that an operation may use.
    pub(super) fn list_spans(&self, index: usize) -> Vec<Span> {
        let mut spans = Vec::new();
        self.operation(index).visit_keys(&mut |span| {
            spans.extend(self.problem.schema.leased_keys(span.start).iter().copied().map(only));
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
