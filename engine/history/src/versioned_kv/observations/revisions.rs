//! Collects what the results show about each store revision.
//!
//! `get(x) -> value 1, version 7` shows a *change*: revision 7 set x to 1. A put that returned revision 7
//! shows that it made that revision, so no other put can have.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;

use dscheck_util::hashing::FastMap;

use super::watches::WatchIndex;
use super::{Observations, leading_reads};
use crate::versioned_kv::conflict::{Conflict, Kind};
use crate::versioned_kv::operation::{
    Entry, Event, Field, Key, Operation, Origin, Step, UNKNOWN, WatchResponse, visit_steps,
};

/// A revision that the store certainly had.
pub struct Revision {
    pub number: i64,
    /// An operation whose result shows it.
    pub shown_by: Origin,
    /// Whether `shown_by` is the write that made it.
    pub has_known_writer: bool,
    /// Its part of `Observations::changes`.
    pub changes: Range<usize>,
    /// Its part of `Observations::returned_by`.
    pub returned_by: Range<usize>,
}

/// A result that shows a revision. Those of one revision are sorted with its writers first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct RevisionEvidence {
    number: i64,
    /// False if the operation certainly made the revision.
    is_observer: bool,
    origin: Origin,
    /// The operation's index, if it returned this as the store's revision.
    returned_by: Option<u32>,
}

impl<'a> Observations<'a> {
    /// Fills `changes`, `past_reads` and `watches`.
    ///
    /// A watch shows changes directly. A read shows up to two: its entry was written at the revision
    /// `version`, and the key was created at the revision `created`.
    pub(super) fn index_changes(&mut self, operations: &[&'a Operation]) {
        // Most reads repeat the previous read of their key, and then show no new change.
        let mut last_reads: FastMap<Key, Entry> = FastMap::default();
        let mut responses: Vec<(&WatchResponse, Origin)> = Vec::new();
        for operation in operations {
            let origin = operation.origin;
            // A transaction may put x = 1, read x, and put x = 2, all in its own revision. That read does not
            // show what the revision finally wrote. So only versions below `end` count, where `end` is the
            // revision of the transaction. Without such a revision, only the reads before the first write are
            // used, and `end` excludes only an `UNKNOWN` version, which is the greatest integer.
            let (steps, end) = match operation.revision {
                Some(revision) if !operation.is_read_only() => (&operation.steps[..], revision),
                _ => (leading_reads(operation), UNKNOWN),
            };
            let mut add_read = |key, entry: Entry| {
                let last = last_reads.insert(key, entry).unwrap_or(Entry::ANY);
                let (version, created) = (entry[Field::Version], entry[Field::Created]);
                let mut add = |revision, entry| {
                    self.changes.push((Event { revision, key, entry, previous: Entry::ANY }, origin))
                };
                if version < end && entry != last {
                    add(version, entry);
                }
                // If `created` equals `version`, the change above is the creation itself.
                if created < end.min(version) && created != last[Field::Created] {
                    add(created, Entry::PRESENT);
                }
            };
            visit_steps(steps, &mut |step| match step {
                Step::Read(key, entry) => add_read(*key, *entry),
                Step::Watch(response) => {
                    response.events.iter().for_each(|event| add_read(event.key, event.previous))
                }
                _ => {}
            });
            for step in &operation.steps {
                match step {
                    Step::Past(at, reads) => self.past_reads.push((*at, origin, reads)),
                    Step::Watch(response) => {
                        self.changes.extend(response.events.iter().map(|&event| (event, origin)));
                        responses.push((response, origin));
                    }
                    _ => {}
                }
            }
        }
        self.changes.sort_unstable_by_key(|&(event, origin)| (event.revision, origin));
        self.changes.dedup_by_key(|(event, _)| *event);
        self.past_reads.sort_by_key(|&(at, origin, _)| (at, origin));
        self.watches = WatchIndex::new(responses);
    }

    /// Fills `revisions` and `returned_by`. Fails if two writes returned the same revision.
    pub(super) fn index_revisions(&mut self, operations: &[&Operation]) -> Result<(), Conflict> {
        let returned = (0..).zip(operations).filter_map(|(index, operation)| {
            Some(RevisionEvidence {
                number: operation.revision?,
                is_observer: !operation.always_writes(),
                origin: operation.origin,
                returned_by: Some(index),
            })
        });
        let changed = self.changes.iter().map(|&(event, origin)| RevisionEvidence {
            number: event.revision,
            is_observer: true,
            origin,
            returned_by: None,
        });
        let mut shown: Vec<_> = returned.chain(changed).collect();
        shown.sort_unstable();
        let mut start = 0;
        for group in shown.chunk_by(|first, second| first.number == second.number) {
            let RevisionEvidence { number, is_observer, origin: shown_by, .. } = group[0];
            // Writers are sorted first, so if the second item is a writer, there are two.
            if let Some(&RevisionEvidence { is_observer: false, origin: second_writer, .. }) = group.get(1) {
                return Err(Conflict::new(Kind::SharedRevision, second_writer).against(shown_by, number));
            }
            let end = start
                + self.changes[start..].iter().take_while(|(event, _)| event.revision == number).count();
            let first_index = self.returned_by.len();
            self.returned_by.extend(group.iter().filter_map(|evidence| evidence.returned_by));
            let returned_by = first_index..self.returned_by.len();
            self.revisions.push(Revision {
                returned_by,
                number,
                shown_by,
                has_known_writer: !is_observer,
                changes: start..end,
            });
            start = end;
        }
        Ok(())
    }
}

/// Checks that no operation has a smaller revision than one that returned before it began.
pub fn check_real_time(operations: &[&Operation]) -> Result<(), Conflict> {
    // The (return, revision, origin) of the operations that have begun but not returned, earliest return
    // first.
    let mut open = BinaryHeap::new();
    let (mut greatest, mut shown_by) = (0, Origin::Initial);
    for operation in operations {
        while let Some(&Reverse((returned, revision, origin))) = open.peek() {
            if returned > operation.invoked {
                break;
            }
            open.pop();
            if revision > greatest {
                (greatest, shown_by) = (revision, origin);
            }
        }
        if operation
            .revision
            // A put raised the revision, so the store had at most `revision - 1` before it.
            .is_some_and(|revision| revision - i64::from(operation.always_writes()) < greatest)
        {
            return Err(Conflict::new(Kind::OldRevision, operation.origin).against(shown_by, greatest));
        }
        // If the operation has no recorded revision, those that its steps show are lower bounds of it.
        let shown = operation.steps.iter().filter_map(|step| match step {
            Step::Reached(revision) => Some(*revision),
            Step::Read(_, entry) => entry.get(Field::Version),
            _ => None,
        });
        if let (Some(returned), Some(revision)) =
            (operation.returned, operation.revision.or_else(|| shown.max()))
        {
            open.push(Reverse((returned, revision, operation.origin)));
        }
    }
    Ok(())
}
