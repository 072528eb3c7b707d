//! Advances the store revision, and checks each revision at the moment when it is made.
//!
//! Suppose that the store is at revision 4, and that a watch shows x changing to 1 at revision 5:
//!
//! ```text
//! put(y, 1) makes revision 5    conflict: x did not change
//! put(x, 2) makes revision 5    conflict: x has another value
//! put(x, 1) makes revision 5    accepted; the reads of revision 5 are checked now
//! ```
//!
//! Since watches and past reads (`Step::Past`) are checked at that moment, the store never keeps old
//! versions.
//!
//! With `Versions::Consecutive`, each change adds exactly 1. With `Versions::Revisions`, the store may also
//! skip revisions or rise by itself, but it must pass through every revision that a result shows. A write
//! calls `begin_revision` before its first change, and `finish_revision` after its last.

use std::ops::Range;

use super::{Outcome, Store};
use crate::versioned_kv::cells;
use crate::versioned_kv::conflict::{Conflict, Kind};
use crate::versioned_kv::observations::Revision;
use crate::versioned_kv::operation::{Event, Origin, Versions, WatchResponse, contains};

#[derive(Clone, Copy)]
pub struct Clock {
    pub revision: i64,
    /// The operation that made this revision.
    made_by: Origin,
    /// The index of the first greater revision in `Observations::revisions`.
    next: usize,
}

impl Clock {
    pub const START: Clock = Clock { revision: 0, made_by: Origin::Initial, next: 0 };
}

impl<'a> Store<'a> {
    pub fn revision(&self) -> i64 {
        self.clock.revision
    }

    pub fn start(&mut self, revision: i64) -> Outcome {
        // The default mark is the point before the first change.
        self.cells.undo(cells::Mark::default());
        let next = self.problem.observations.revisions.partition_point(|shown| shown.number <= revision);
        (self.first_revision, self.clock) = (revision, Clock { revision, next, ..Clock::START });
        if !self.problem.schema.starts_empty {
            return self.check_past_reads(revision..revision + 1);
        }
        // A store that starts empty has had no change yet, and was empty at all earlier revisions too. So no
        // result may show a change up to this revision, and all past reads up to it must fit the empty store.
        match self.problem.observations.changes.first() {
            Some(&(event, origin)) if event.revision <= revision => {
                Err(Conflict::new(Kind::MissingRevision, origin)
                    .on(event.key)
                    .against(Origin::Initial, event.revision))
            }
            _ => self.check_past_reads(0..revision + 1),
        }
    }

    /// Returns whether the next revision is a gap: some write must make it, but no result shows which, or of
    /// which key.
    pub fn is_at_gap(&self) -> bool {
        let shown = self.shown(self.clock.revision + 1);
        self.problem.versions == Versions::Consecutive
            && shown.is_none_or(|shown| !shown.has_known_writer && shown.changes.is_empty())
    }

    /// Returns the least revision after the current one that a result shows.
    fn next_shown(&self) -> Option<&'a Revision> {
        self.problem.observations.revisions.get(self.clock.next)
    }

    /// Returns what results show of a revision, if anything. `revision` must not be beyond `next_shown`.
    fn shown(&self, revision: i64) -> Option<&'a Revision> {
        self.next_shown().filter(|shown| shown.number == revision)
    }

    /// Returns the changes of `shown(revision)`, each with the operation that shows it.
    fn shown_changes(&self, revision: i64) -> &'a [(Event, Origin)] {
        self.shown(revision).map_or(&[], |shown| &self.problem.observations.changes[shown.changes.clone()])
    }

    /// Returns the greatest revision that may be the next one. The store must not skip a shown revision.
    fn max_next_revision(&self) -> i64 {
        if self.problem.versions == Versions::Consecutive {
            return self.clock.revision + 1;
        }
        self.next_shown().map_or(i64::MAX, |shown| shown.number)
    }

    /// Returns the conflict that the running operation needs a revision that the store has passed.
    pub(super) fn old_revision(&self) -> Conflict {
        self.conflict(Kind::OldRevision).against(self.clock.made_by, self.clock.revision)
    }

    /// Returns the conflict that a revision must come first, and that the running operation cannot make it.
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
        if revision > self.max_next_revision() {
            Err(self.missing_revision(self.max_next_revision()))
        } else {
            Ok(())
        }
    }

    /// Requires the store to have at least this revision, to which it rises by itself if that is allowed.
    ///
    /// Suppose that the store is at revision 4, and the running read returned revision 6. The store rises to
    /// 6 without changing a key. That is a conflict if revisions are consecutive, or if a result shows a
    /// writer or a change of revision 6: a write must then make that revision first.
    pub(super) fn reach(&mut self, revision: i64) -> Outcome {
        if revision <= self.clock.revision {
            return Ok(());
        }
        self.check_turn(revision)?;
        let is_written =
            self.shown(revision).is_some_and(|shown| shown.has_known_writer || !shown.changes.is_empty());
        if is_written || self.problem.versions == Versions::Consecutive {
            return Err(self.missing_revision(revision));
        }
        self.leave_current_revision(revision)?;
        self.finish_revision(revision)
    }

    /// Returns the revision that the running write makes: the one in its result, or else a chosen one. It
    /// must be new, and no other write may be known to have made it. Nothing has changed yet, so each key
    /// must still have the entry that watches show from just before that revision.
    pub(super) fn begin_revision(&mut self) -> Outcome<i64> {
        let operation = self.operation();
        let revision = operation.revision.unwrap_or_else(|| self.choose_revision());
        if revision <= self.clock.revision {
            return Err(self.old_revision());
        }
        if let Some(shown) =
            self.shown(revision).filter(|shown| shown.has_known_writer && shown.shown_by != operation.origin)
        {
            return Err(self.conflict(Kind::SharedRevision).against(shown.shown_by, revision));
        }
        self.leave_current_revision(revision)?;
        for &(ref event, subject) in self.shown_changes(revision) {
            self.read(event.key, &event.previous).map_err(|conflict| Conflict { subject, ..conflict })?;
        }
        Ok(revision)
    }

    /// Checks that the store may go on to `revision`.
    ///
    /// Revisions never fall, so a call that returned the current revision cannot run later, and must have run
    /// already. Nothing changes at the skipped revisions, so their past reads must match the current state.
    fn leave_current_revision(&mut self, revision: i64) -> Outcome {
        let observations = &self.problem.observations;
        let current = observations.revisions[..self.clock.next].last();
        for &index in current.map_or(&[][..], |shown| &observations.returned_by[shown.returned_by.clone()]) {
            if !self.is_done[index as usize] {
                let waiting = self.problem.operations[index as usize].origin;
                return Err(
                    Conflict::new(Kind::Overtaken, waiting).against(self.operation().origin, revision)
                );
            }
        }
        self.check_past_reads(self.clock.revision + 1..revision)
    }

    /// Chooses the revision of a write that did not record one. The search tries the other candidates by
    /// running the write again, and `choices` then selects the next one.
    fn choose_revision(&mut self) -> i64 {
        let (first, last) = (self.clock.revision + 1, self.max_next_revision());
        if first == last {
            return first;
        }
        let mut candidates = self.problem.observations.list_candidates(first, last);
        if self.shown(last).is_some_and(|shown| !shown.has_known_writer && !shown.changes.is_empty()) {
            // `last` has changes, so some write without a recorded revision must make it. Try it first.
            candidates.rotate_right(1);
        }
        candidates[self.choices.choose(candidates.len())]
    }

    /// Moves the store to a revision, after the running operation has changed the keys in `changed`. Checks:
    ///
    /// * Each change that results show for this revision has happened, and has left the entry that they show.
    /// * Each watch that covers this revision and a changed key has an event for that change.
    /// * The past reads of this revision match the new state.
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
            let lacks_event = |response: &WatchResponse| {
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

    /// Runs the reads of these revisions on the current state.
    fn check_past_reads(&mut self, revisions: Range<i64>) -> Outcome {
        for &(_, subject, reads) in self.problem.observations.past_reads(revisions) {
            self.run(reads).map_err(|conflict| Conflict { subject, ..conflict })?;
        }
        Ok(())
    }
}
