//! Finds out which values and versions of a key some operation needs, and how often they are written.
//!
//! If `get(x) -> 1` has not run yet, and only one write gives x that value, then the search must not
//! overwrite it.

use super::{Observations, leading_reads};
use crate::versioned_kv::operation::{Field, Key, Operation, Relation, Step, UNKNOWN, Versions, visit_steps};

/// The operations on one value or version of a key.
#[derive(Clone, Copy)]
pub struct Usage {
    /// Of the operations that need the key to have this value or version, the one that is invoked last.
    pub last_reader: u32,
    /// The number of steps that write it.
    pub writer_count: u32,
}

impl Observations<'_> {
    /// Returns the usage of a code, if an operation needs it. Returns `None` also if some write gives the
    /// field an unknown code, because that write might restore this one.
    pub fn usage(&self, key: Key, field: Field, code: i64) -> Option<Usage> {
        self.usages.get(&(key, field, code)).copied().filter(|_| !self.unknown_writes.contains(&(key, field)))
    }

    /// Finds the codes that reads and successful comparisons need, and the last operation that needs each.
    pub(super) fn index_readers(&mut self, operations: &[&Operation], versions: Versions) {
        for (last_reader, operation) in (0..).zip(operations) {
            let mut add = |key, field, code| {
                if code != UNKNOWN {
                    self.usages.insert((key, field, code), Usage { last_reader, writer_count: 0 });
                }
            };
            for step in leading_reads(operation) {
                match step {
                    Step::Read(key, entry) => {
                        add(*key, Field::Version, entry[Field::Version]);
                        // A read that shows a revision already forbids every overwrite before it, since a
                        // revision never comes back. Its value would add nothing.
                        if !versions.are_revisions() || entry[Field::Version] == UNKNOWN {
                            add(*key, Field::Value, entry[Field::Value]);
                        }
                    }
                    Step::Guard(comparisons, true) => {
                        for comparison in
                            comparisons.iter().filter(|comparison| comparison.relation == Relation::Equal)
                        {
                            add(comparison.key, comparison.field, comparison.operand);
                        }
                    }
                    _ => {}
                }
            }
        }
    }

    /// Counts the writers of the codes that `index_readers` has found, and fills `unknown_writes`.
    pub(super) fn count_writers(&mut self, operations: &[&Operation], versions: Versions) {
        let mut add_writer = |key, field, code| {
            if code == UNKNOWN {
                self.unknown_writes.insert((key, field));
            } else if let Some(usage) = self.usages.get_mut(&(key, field, code)) {
                usage.writer_count += 1;
            }
        };
        for operation in operations {
            visit_steps(&operation.steps, &mut |step| {
                if let Step::Put { key, value, tag, .. } = *step {
                    add_writer(key, Field::Value, value);
                    if !versions.are_revisions() {
                        add_writer(key, Field::Version, tag); // a revision never comes back
                    }
                }
            });
        }
    }
}
