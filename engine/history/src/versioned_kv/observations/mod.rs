//! Indexes what the results of a key-value history show, whatever order the operations ran in.
//!
//! The search runs operations on a store, one at a time. A wrong choice may be contradicted only by a read
//! thousands of operations later. With these indexes, the store can reject it at once:
//!
//! ```text
//! result                           what the store then knows
//! get(x) -> value 1                1 must not be overwritten before this read, unless it is written again
//! get(x) -> value 1, version 7     the write that makes revision 7 must set x to 1
//! get(x) -> value 1, tag "e1"      the tag "e1" of x never stands for another value
//! watch(x), revisions 5 to 9       a change of x at these revisions must be one of its events
//! ```
//!
//! The four lines of the table are in `usages`, `revisions`, `index_tags` and `watches`, in that order.
//! `candidates` lists the revisions that are worth trying where no result shows one.

mod candidates;
mod revisions;
mod usages;
mod watches;

use std::ops::Range;

pub use self::revisions::Revision;

use dscheck_util::hashing::{FastMap, FastSet};

use self::revisions::check_real_time;
use self::usages::Usage;
use self::watches::WatchIndex;
use super::conflict::{Conflict, Kind};
use super::operation::{Event, Field, Key, Operation, Origin, Step, UNKNOWN, Versions, WatchResponse};

/// The indexes for one list of operations. Those of revisions are empty if the store has none.
#[derive(Default)]
pub struct Observations<'a> {
    /// By key, field (the value or the version) and the code of its content.
    usages: FastMap<(Key, Field, i64), Usage>,
    /// The fields to which some write gives an unknown code.
    unknown_writes: FastSet<(Key, Field)>,
    /// With `Versions::Tags`: the value that each (key, tag) stands for, and an operation that shows it.
    pub tags: FastMap<(Key, i64), (i64, Origin)>,
    /// This and the lists below are sorted by revision.
    pub revisions: Vec<Revision>,
    /// The changes that watches and reads show, each with an operation that shows it.
    pub changes: Vec<(Event, Origin)>,
    /// The operations that returned the store's revision.
    pub returned_by: Vec<u32>,
    /// All numbers that the history shows as a revision, or compares one with. No result can distinguish two
    /// revisions that lie between the same two of these.
    mentions: Vec<i64>,
    /// The reads of a given revision, as (revision, operation, steps).
    past_reads: Vec<(i64, Origin, &'a [Step])>,
    watches: WatchIndex<'a>,
}

impl<'a> Observations<'a> {
    /// Builds the indexes. Fails if two results contradict each other in every order of the operations.
    pub fn new(operations: &[&'a Operation], versions: Versions) -> Result<Self, Conflict> {
        let mut observations = Observations::default();
        match versions {
            Versions::Tags => observations.index_tags(operations)?,
            Versions::Reusable => {}
            Versions::Revisions | Versions::Consecutive => {
                check_real_time(operations)?;
                observations.index_changes(operations);
                observations.index_revisions(operations)?;
                observations.index_mentions(operations);
            }
        }
        observations.index_readers(operations, versions);
        observations.count_writers(operations, versions);
        Ok(observations)
    }

    pub fn past_reads(&self, revisions: Range<i64>) -> &[(i64, Origin, &'a [Step])] {
        let find = |revision| self.past_reads.partition_point(|&(at, ..)| at < revision);
        if revisions.is_empty() { &[] } else { &self.past_reads[find(revisions.start)..find(revisions.end)] }
    }

    /// Returns a response of a watch that covers a revision, and satisfies a condition.
    pub fn find_response(&self, revision: i64, condition: &dyn Fn(&WatchResponse) -> bool) -> Option<Origin> {
        self.watches.find(revision, condition)
    }

    /// Fails if a tag of a key is shown with two values.
    fn index_tags(&mut self, operations: &[&Operation]) -> Result<(), Conflict> {
        for operation in operations {
            for step in &operation.steps {
                let (key, value, tag) = match *step {
                    Step::Read(key, entry) => (key, entry[Field::Value], entry[Field::Version]),
                    Step::Put { key, value, tag, .. } => (key, value, tag),
                    _ => continue,
                };
                if value != UNKNOWN && tag != UNKNOWN {
                    let (known, other) = *self.tags.entry((key, tag)).or_insert((value, operation.origin));
                    if known != value {
                        return Err(Conflict::new(Kind::ReusedTag, operation.origin)
                            .on(key)
                            .against(other, tag));
                    }
                }
            }
        }
        Ok(())
    }
}

/// Returns the steps that certainly observed the state before the operation: those before its first write, if
/// it completed.
fn leading_reads(operation: &Operation) -> &[Step] {
    let count = operation.steps.iter().take_while(|step| step.is_read_only()).count();
    if operation.returned.is_some() { &operation.steps[..count] } else { &[] }
}
