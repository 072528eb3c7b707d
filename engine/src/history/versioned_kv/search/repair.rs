//! A local search for the operations that made the revisions which no result accounts for.
//!
//! With consecutive revisions, each such *gap* needs a *filler*: a pending write or an expiry. A wrong one shows
//! only when its key is used again, often many gaps later, and backtracking would try all combinations for
//! those. This search instead changes its preference for one filler of that key, and replays from there.

use std::ops::Range;

use super::{Search, Searched};
use crate::history::versioned_kv::conflict::{Conflict, Kind};
use crate::history::versioned_kv::operation::{Origin, Span, only};
use crate::util::hashing::FastMap;

#[derive(Clone, Default)]
struct Preference {
    /// The revisions for which the filler is tried first. It is tried last before them.
    wanted: Range<i64>,
    /// How often that has been changed.
    changes: u32,
}

type Preferences = FastMap<usize, Preference>;

impl Search<'_> {
    /// Returns whether it has found a linearization, using the `width` most recent pending operations.
    pub(super) fn repair_from_start(&mut self, width: usize) -> Searched<bool> {
        self.has_skipped = true;
        let (mut open, mut preferences) = (Vec::new(), Preferences::default());
        while let Some(deadline) = self.agenda.list_open(&self.store.is_done, &mut open) {
            self.tick(1)?;
            if self.take_reads(&open) {
                continue;
            }
            let call_count = self.sort_open(&mut open, deadline);
            let (mut calls, mut fillers) = (open[..call_count].to_vec(), open[call_count..].to_vec());
            let least = calls.first().and_then(|&index| self.operation(index).revision);
            calls.retain(|&index| self.operation(index).revision <= least);
            if self.try_each(&calls)? {
                continue;
            }
            let conflicts = self.list_conflicts(&calls, deadline);
            let count = self.count_pending(deadline);
            fillers.extend(self.pending[..count].iter().rev().take(width).map(|&(index, _)| index));
            let may_advance = least.is_none_or(|revision| revision > self.store.revision());
            if self.try_each(&self.rank(&fillers, &conflicts, may_advance, &preferences))? {
                continue;
            }
            let suspects = self.find_suspects(&calls, &conflicts);
            if self.is_deepest() {
                self.conflicts = conflicts;
            }
            if !self.change_preference(&fillers, &suspects, &mut preferences)? {
                while self.pop().is_some() {}
                return Ok(false);
            }
        }
        Ok(true)
    }

    fn try_each(&mut self, candidates: &[usize]) -> Searched<bool> {
        for &index in candidates {
            if self.try_operation(index, 0)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns the fillers that may help now, in the order in which to try them.
    fn rank(
        &self,
        fillers: &[usize],
        conflicts: &[Conflict],
        may_advance: bool,
        preferences: &Preferences,
    ) -> Vec<usize> {
        let (key_count, next) = (self.problem.schema.key_count, self.store.revision() + 1);
        let cells = conflicts.iter().filter_map(|conflict| conflict.key);
        let mut spans: Vec<Span> = cells.filter(|&cell| may_advance || cell >= key_count).map(only).collect();
        if may_advance && self.store.is_at_gap() {
            spans.push(0..key_count);
        }
        let mut ranked = fillers.to_vec();
        ranked.retain(|&index| self.is_available(index) && self.touches(index, &spans));
        ranked.sort_by_key(|index| match preferences.get(index) {
            Some(Preference { wanted, .. }) if wanted.contains(&next) => (0, wanted.end),
            Some(Preference { wanted, changes }) if next < wanted.start => (2, i64::from(*changes)),
            _ => (1, 0),
        });
        ranked
    }

    /// Returns the keys of which one probably has the wrong entry.
    fn find_suspects(&self, calls: &[usize], conflicts: &[Conflict]) -> Vec<Span> {
        let all = 0..self.problem.schema.key_count;
        let Some(conflict) = conflicts.iter().min_by_key(|conflict| conflict.is_out_of_turn()) else {
            return vec![all];
        };
        let subject = calls.iter().find(|&&index| self.operation(index).origin == conflict.subject);
        match (conflict.key, subject) {
            (Some(key), _) => vec![only(key)],
            (None, Some(&index)) if conflict.kind != Kind::MissingRevision => self.list_spans(index),
            _ => vec![all],
        }
    }

    /// Postpones a used filler of the suspect keys, or advances an unused one, and undoes the order up to its place.
    fn change_preference(
        &mut self,
        fillers: &[usize],
        suspects: &[Span],
        preferences: &mut Preferences,
    ) -> Searched<bool> {
        // The fillers that ran since the last completed write of those keys are the likeliest cause.
        let mut options = Vec::new();
        for frame in self.order.iter().rev().filter(|frame| self.touches(frame.operation, suspects)) {
            let operation = self.operation(frame.operation);
            if operation.returned.is_none() || matches!(operation.origin, Origin::Expiry(_)) {
                options.extend(frame.position.and(Some(frame.operation)));
            } else if operation.always_writes() {
                break;
            }
        }
        let mut others: Vec<_> =
            fillers.iter().copied().filter(|&index| self.touches(index, suspects)).collect();
        others.sort_by_key(|&index| self.store.is_done[index]);
        options.extend(others);
        let Some(filler) =
            options.into_iter().min_by_key(|index| preferences.get(index).map_or(0, |one| one.changes))
        else {
            return Ok(false);
        };
        let (end, length) = (self.store.revision() + 1, self.order.len());
        let preference = preferences.entry(filler).or_default();
        preference.changes += 1;
        if self.store.is_done[filler] {
            while self.pop().is_some_and(|frame| frame.operation != filler) {}
            preference.wanted = end..end;
        } else {
            // Each time it is chosen again, it may pass more of the calls on its keys.
            self.rewind_for(filler, preference.changes.div_ceil(2));
            preference.wanted = self.store.revision() + 1..end;
        }
        self.tick((length - self.order.len()) as u64 / 8).map(|()| true)
    }

    /// Undoes the order up to the invocation of a filler, or up to the `calls`-th last call on its keys.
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
