//! Finds out what a history of a key-value store tests, so that "holds" is not reported for one that could
//! not have failed.
//!
//! For example, a history with only `put(x, 1)` and `get(y) -> nil` tests nothing: a store that drops every
//! write would pass. With a `get(x)` after the put, it does.

use super::compile::Compiled;
use super::operation::{Entry, Field, Operation, Origin, Step, UNKNOWN, visit_steps};

/// Returns whether some result depends on what another call has written or found.
///
/// That is so in three cases:
///
/// 1. Several calls returned the store's revision, and one of them wrote. The revisions must then fit the
///    order of the calls.
/// 2. The store starts empty, and a call found an entry. Some write must then explain that entry.
/// 3. A call checked a key that another call may have written or found before. "May" means that the other
///    call was invoked before this one returned.
pub fn tests_anything(compiled: &Compiled) -> bool {
    let is_completed_call =
        |operation: &&Operation| matches!(operation.origin, Origin::Call(_)) && operation.returned.is_some();
    let calls = compiled.operations.iter().filter(is_completed_call);
    let with_revision = calls.clone().filter(|call| call.revision.is_some());
    if with_revision.clone().count() > 1 && with_revision.clone().any(Operation::always_writes) {
        return true;
    }
    // For each key or lease, the first call that changed it or found an entry in it.
    let mut first_calls: Vec<Option<&Operation>> = vec![None; compiled.schema.names.len()];
    let mut finds_entry = false;
    for call in calls.clone() {
        visit_steps(&call.steps, &mut |step| {
            let step_finds_entry = shows_entry(step);
            finds_entry |= step_finds_entry;
            // In a store that starts empty, a deletion changes a key only after a put, and the put is counted
            // itself. In any other store, every kind of change counts.
            let changes_key =
                matches!(step, Step::Put { .. }) || (!step.is_read_only() && !compiled.schema.starts_empty);
            if step_finds_entry || changes_key {
                step.visit_keys(&mut |span| {
                    span.for_each(|key| _ = first_calls[key as usize].get_or_insert(call))
                });
            }
        });
        if finds_entry && compiled.schema.starts_empty {
            return true;
        }
    }
    calls.into_iter().any(|call| {
        let follows_other_call = |key| {
            first_calls[key as usize]
                .is_some_and(|first| first.origin != call.origin && Some(first.invoked) < call.returned)
        };
        let mut is_test = false;
        visit_steps(&call.steps, &mut |step| {
            if is_checked(step) {
                step.visit_keys(&mut |mut span| is_test |= span.any(follows_other_call));
            }
        });
        is_test
    })
}

/// Returns whether a step shows that a key exists, or has changed.
fn shows_entry(step: &Step) -> bool {
    match step {
        Step::Read(_, entry) => *entry != Entry::ABSENT,
        Step::Watch(response) => !response.events.is_empty(),
        // `Exists` is 0 for an absent key. So a call that requires only absence was refused, and a key
        // exists.
        Step::Guard(comparisons, false) => {
            comparisons.iter().all(|comparison| comparison.field == Field::Exists && comparison.accepts(0))
        }
        _ => false,
    }
}

/// Returns whether a step checks a recorded result.
///
/// Every step that only reads does. So does a put whose value and tag were both recorded, since the store
/// must not give the same tag to another value of the key.
fn is_checked(step: &Step) -> bool {
    step.is_read_only() || matches!(*step, Step::Put { value, tag, .. } if value != UNKNOWN && tag != UNKNOWN)
}

/// Returns the number of events that all watches delivered.
pub fn count_events(compiled: &Compiled) -> usize {
    let steps = compiled.operations.iter().flat_map(|operation| &operation.steps);
    steps.map(|step| if let Step::Watch(response) = step { response.events.len() } else { 0 }).sum()
}
