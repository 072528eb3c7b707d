//! What a history tests.

use super::compile::Compiled;
use super::operation::{Entry, Field, Operation, Origin, Step, UNKNOWN, visit_steps};

/// Whether some result depends on what another call has written or found.
pub fn tests_anything(compiled: &Compiled) -> bool {
    let is_completed_call =
        |operation: &&Operation| matches!(operation.origin, Origin::Call(_)) && operation.returned.is_some();
    let calls = compiled.operations.iter().filter(is_completed_call);
    let with_revision = calls.clone().filter(|call| call.revision.is_some());
    if with_revision.clone().count() > 1 && with_revision.clone().any(Operation::always_writes) {
        return true;
    }
    // For each cell, the first call that changed it or found an entry in it.
    let mut first_calls: Vec<Option<&Operation>> = vec![None; compiled.schema.names.len()];
    let mut finds_entry = false;
    for call in calls.clone() {
        visit_steps(&call.steps, &mut |step| {
            let is_found = match step {
                Step::Read(_, entry) => *entry != Entry::ABSENT,
                Step::Watch(response) => !response.events.is_empty(),
                Step::Guard(comparisons, false) => {
                    comparisons.iter().all(|one| one.field == Field::Exists && one.accepts(0))
                }
                _ => false,
            };
            finds_entry |= is_found;
            if is_found
                || matches!(step, Step::Put { .. })
                || (!step.is_read_only() && !compiled.schema.starts_empty)
            {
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
        let follows = |key| {
            first_calls[key as usize]
                .is_some_and(|first| first.origin != call.origin && Some(first.invoked) < call.returned)
        };
        let mut is_test = false;
        visit_steps(&call.steps, &mut |step| {
            if step.is_read_only()
                || matches!(*step, Step::Put { value, tag, .. } if value != UNKNOWN && tag != UNKNOWN)
            {
                step.visit_keys(&mut |mut span| is_test |= span.any(follows));
            }
        });
        is_test
    })
}

pub fn count_events(compiled: &Compiled) -> usize {
    let steps = compiled.operations.iter().flat_map(|operation| &operation.steps);
    steps.map(|step| if let Step::Watch(response) = step { response.events.len() } else { 0 }).sum()
}
