//! Advances the store's revision, and checks all that watches and reads show of each revision when it is made.
//! So the store never keeps old versions.

use std::ops::Range;

use super::{Outcome, Store};
use crate::history::versioned_kv::cells;
use crate::history::versioned_kv::conflict::{Conflict, Kind};
use crate::history::versioned_kv::observations::Revision;
use crate::history::versioned_kv::operation::{Event, Origin, Response, Versions, contains};

#[derive(Clone, Copy)]
pub struct Clock {
    pub revision: i64,
    made_by: Origin,
    /// The index of the first greater one in `Observations::revisions`.
    next: usize,
}

impl Clock {
    pub const START: Clock = Clock { revision: 0, made_by: Origin::Initial, next: 0 };
}

impl<'a> Store<'a> {
    pub fn revision(&self) -> i64 {
        self.clock.revision
    }

    /// Resets the store to its initial state, at this revision.
    pub fn start(&mut self, revision: i64) -> Outcome {
        self.cells.undo(cells::Mark::default());
        let next = self.problem.observations.revisions.partition_point(|shown| shown.number <= revision);
        (self.first_revision, self.clock) = (revision, Clock { revision, next, ..Clock::START });
        if !self.problem.schema.starts_empty {
            return self.check_past_reads(revision..revision + 1);
        }
        match self.problem.observations.changes.first() {
            Some(&(event, origin)) if event.revision <= revision => {
                Err(Conflict::new(Kind::MissingRevision, origin)
                    .on(event.key)
                    .against(Origin::Initial, event.revision))
            }
            _ => self.check_past_reads(0..revision + 1),
        }
    }

    /// Whether a write of any key could make the next revision, and some write must.
    pub fn is_at_gap(&self) -> bool {
        let shown = self.shown(self.clock.revision + 1);
        self.problem.versions == Versions::Consecutive
            && shown.is_none_or(|shown| !shown.is_owned && shown.changes.is_empty())
    }

    fn next_shown(&self) -> Option<&'a Revision> {
        self.problem.observations.revisions.get(self.clock.next)
    }

    /// Returns what is known of a revision that may be the next one.
    fn shown(&self, revision: i64) -> Option<&'a Revision> {
        self.next_shown().filter(|shown| shown.number == revision)
    }

    fn shown_changes(&self, revision: i64) -> &'a [(Event, Origin)] {
        self.shown(revision).map_or(&[], |shown| &self.problem.observations.changes[shown.changes.clone()])
    }

    /// Returns the greatest revision that may be the next one.
    fn limit(&self) -> i64 {
        if self.problem.versions == Versions::Consecutive {
            return self.clock.revision + 1;
        }
        self.next_shown().map_or(i64::MAX, |shown| shown.number)
    }

    pub(super) fn old_revision(&self) -> Conflict {
        self.conflict(Kind::OldRevision).against(self.clock.made_by, self.clock.revision)
    }

    fn missing_revision(&self, revision: i64) -> Conflict {
        let conflict = self.conflict(Kind::MissingRevision).against(self.clock.made_by, revision);
        match self.shown_changes(revision).first() {
            Some(&(event, subject)) => Conflict { subject, ..conflict.on(event.key) },
            None => conflict,
        }
    }

    /// Fails unless a revision is the current one, or may be the next.
    pub(super) fn check_turn(&self, revision: i64) -> Outcome {
        if revision < self.clock.revision {
            return Err(self.old_revision());
        }
        if revision > self.limit() { Err(self.missing_revision(self.limit())) } else { Ok(()) }
    }

    /// Requires the store to have at least this revision, to which it rises by itself if that is allowed.
    pub(super) fn reach(&mut self, revision: i64) -> Outcome {
        if revision <= self.clock.revision {
            return Ok(());
        }
        self.check_turn(revision)?;
        let is_written =
            self.shown(revision).is_some_and(|shown| shown.is_owned || !shown.changes.is_empty());
        if is_written || self.problem.versions == Versions::Consecutive {
            return Err(self.missing_revision(revision));
        }
        self.leave_for(revision)?;
        self.finish_revision(revision)
    }

    /// Returns the revision of the running operation, before its first change.
    pub(super) fn begin_revision(&mut self) -> Outcome<i64> {
        let operation = self.operation();
        let revision = operation.revision.unwrap_or_else(|| self.choose_revision());
        if revision <= self.clock.revision {
            return Err(self.old_revision());
        }
        if let Some(shown) =
            self.shown(revision).filter(|shown| shown.is_owned && shown.shown_by != operation.origin)
        {
            return Err(self.conflict(Kind::SharedRevision).against(shown.shown_by, revision));
        }
        self.leave_for(revision)?;
        for &(ref event, subject) in self.shown_changes(revision) {
            self.read(event.key, &event.previous).map_err(|conflict| Conflict { subject, ..conflict })?;
        }
        Ok(revision)
    }

    /// Checks that no call still needs the current revision, and the reads of those that are skipped.
    fn leave_for(&mut self, revision: i64) -> Outcome {
        let observations = &self.problem.observations;
        let current = observations.revisions[..self.clock.next].last();
        for &index in current.map_or(&[][..], |shown| &observations.returners[shown.returners.clone()]) {
            if !self.is_done[index as usize] {
                let waiting = self.problem.operations[index as usize].origin;
                return Err(
                    Conflict::new(Kind::Overtaken, waiting).against(self.operation().origin, revision)
                );
            }
        }
        self.check_past_reads(self.clock.revision + 1..revision)
    }

    fn choose_revision(&mut self) -> i64 {
        let (first, last) = (self.clock.revision + 1, self.limit());
        if first == last {
            return first;
        }
        let mut candidates = self.problem.observations.list_candidates(first, last);
        if self.shown(last).is_some_and(|shown| !shown.is_owned && !shown.changes.is_empty()) {
            candidates.rotate_right(1); // some write must make that one
        }
        candidates[self.choices.choose(candidates.len())]
    }

    pub(super) fn finish_revision(&mut self, revision: i64) -> Outcome {
        let made_by = self.operation().origin;
        self.changed.sort_unstable();
        for &(ref event, subject) in self.shown_changes(revision) {
            if self.changed.binary_search(&event.key).is_err() {
                return Err(Conflict::new(Kind::WrongChange, subject)
                    .on(event.key)
                    .against(made_by, revision));
            }
            self.read(event.key, &event.entry).map_err(|conflict| Conflict { subject, ..conflict })?;
        }
        for &key in &self.changed {
            let lacks_event = |response: &Response| {
                contains(&response.keys, key)
                    && response
                        .events
                        .binary_search_by_key(&(revision, key), |event| (event.revision, event.key))
                        .is_err()
            };
            if let Some(watch) = self.problem.observations.find_response(revision, &lacks_event) {
                return Err(Conflict::new(Kind::MissingEvent, watch).on(key).against(made_by, revision));
            }
        }
        let next = self.clock.next + usize::from(self.shown(revision).is_some());
        self.clock = Clock { revision, made_by, next };
        self.check_past_reads(revision..revision + 1)
    }

    fn check_past_reads(&mut self, revisions: Range<i64>) -> Outcome {
        for &(_, subject, reads) in self.problem.observations.past_reads(revisions) {
            self.run(reads).map_err(|conflict| Conflict { subject, ..conflict })?;
        }
        Ok(())
    }
}
