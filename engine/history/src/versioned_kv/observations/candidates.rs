//! Lists the revisions that the search must try where no result shows one: for a write whose revision was not
//! recorded, and for the start of the store.
//!
//! A revision is *mentioned* if the history shows it, or compares one with it. If only 5 and 9 are mentioned,
//! no result can distinguish 6, 7 and 8, so it is enough to try 6.

use std::ops::Range;

use super::Observations;
use crate::versioned_kv::operation::{
    Entry, Field, Operation, Relation, Schema, Step, Versions, visit_steps,
};

impl Observations<'_> {
    /// Returns the revisions in `first..=last` that are worth trying: the mentioned ones, and the least of
    /// each interval between them. If 5 and 9 are mentioned, those from 3 to 9 are 3, 5, 6 and 9.
    pub fn list_candidates(&self, first: i64, last: i64) -> Vec<i64> {
        let later = &self.mentions[self.mentions.partition_point(|&number| number < first)..];
        let mut candidates = vec![first];
        candidates.extend(
            later.iter().flat_map(|&number| [number, number + 1]).take_while(|&number| number <= last),
        );
        candidates.dedup();
        candidates
    }

    /// Returns the revisions at which the store may have started, as ascending ranges.
    ///
    /// Suppose that the least recorded revision is 10, and that a put made it. Then the store started at 9 or
    /// earlier. The starts that are worth trying are:
    ///
    /// ```text
    /// Consecutive                  9, and one less for each write that may have come before that put
    /// Revisions, initial keys      those of `list_candidates(0, 9)`
    /// Revisions, `starts_empty`    only 0, since the counter can rise from there by itself
    /// no revisions                 0, as a placeholder
    /// ```
    pub fn list_starts(
        &self,
        operations: &[&Operation],
        schema: &Schema,
        versions: Versions,
    ) -> Vec<Range<i64>> {
        // The store started at or before each revision that was returned, and before each one that a call
        // made.
        let bounds = operations
            .iter()
            .filter_map(|operation| Some(operation.revision? - i64::from(operation.always_writes())));
        // If the store starts empty, each change was made during the history, and so after the start.
        // Otherwise a read may show a change from before the start.
        let first_change = self.changes.first().filter(|_| schema.starts_empty);
        let latest =
            bounds.chain(first_change.map(|(event, _)| event.revision - 1)).min().map(|bound| bound.max(0));
        // Each range ends at an anchor, and begins up to `slack` revisions before it. With consecutive
        // revisions, each write without a recorded revision may have come first. One more is needed because a
        // write that is no put, such as a delete, may have made the revision `latest` itself.
        let (anchors, slack) = match versions {
            Versions::Consecutive => {
                let unnumbered = operations
                    .iter()
                    .filter(|operation| operation.revision.is_none() && !operation.is_read_only());
                (
                    latest.map_or_else(|| self.list_candidates(0, i64::MAX), |bound| vec![bound]),
                    unnumbered.count() as i64 + 1,
                )
            }
            Versions::Revisions if !schema.starts_empty => {
                (self.list_candidates(0, latest.unwrap_or(i64::MAX)), 0)
            }
            _ => (vec![0], 0),
        };
        let mut starts = Vec::with_capacity(anchors.len());
        let mut previous_end = 0;
        for anchor in anchors {
            starts.push((anchor - slack).max(previous_end)..anchor + 1);
            previous_end = anchor + 1;
        }
        starts
    }

    pub(super) fn index_mentions(&mut self, operations: &[&Operation]) {
        let mut mentions: Vec<i64> =
            self.revisions.iter().map(|revision| revision.number).chain([0]).collect();
        let numbers =
            |entry: Entry| [entry.get(Field::Version), entry.get(Field::Created)].into_iter().flatten();
        for operation in operations {
            visit_steps(&operation.steps, &mut |step| match step {
                Step::Read(_, entry) => mentions.extend(numbers(*entry)),
                Step::Guard(comparisons, _) => {
                    let on_revisions = comparisons.iter().filter(|comparison| {
                        // The compacted revision is the value of its cell. No other value can be compared
                        // with `<`.
                        let is_compaction =
                            comparison.field == Field::Value && comparison.relation == Relation::Less;
                        is_compaction || matches!(comparison.field, Field::Version | Field::Created)
                    });
                    mentions.extend(on_revisions.map(|comparison| comparison.operand));
                }
                Step::Reached(at) | Step::NotReached(at) => mentions.push(*at),
                Step::Watch(response) => {
                    mentions.push(response.revisions.start);
                    mentions.extend(
                        response
                            .events
                            .iter()
                            .flat_map(|event| numbers(event.entry).chain(numbers(event.previous))),
                    );
                }
                _ => {}
            });
        }
        mentions.sort_unstable();
        mentions.dedup();
        self.mentions = mentions;
    }
}
