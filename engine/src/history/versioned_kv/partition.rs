//! Splits a history into parts that can be checked separately.

use super::operation::{Entry, Key, Operation, Response, Schema, Step, contains, only};

/// Groups the indexes of the operations so that no two groups share a cell.
///
/// Apart from `ties`, linearizability holds if it does for each group. That does not apply with revisions, which
/// all operations share.
pub fn find_components(schema: &Schema, operations: &[&Operation]) -> Vec<Vec<usize>> {
    fn find(parents: &mut [Key], mut cell: Key) -> Key {
        while parents[cell as usize] != cell {
            parents[cell as usize] = parents[parents[cell as usize] as usize];
            cell = parents[cell as usize];
        }
        cell
    }
    fn unite(parents: &mut [Key], first: Key, second: Key) {
        let root = find(parents, first);
        parents[root as usize] = find(parents, second);
    }
    let mut parents: Vec<Key> = (0..schema.names.len() as Key).collect();
    // For each cell, the end of the longest span that starts there.
    let mut span_ends = vec![0; parents.len()];
    let mut first_cells = Vec::with_capacity(operations.len());
    for operation in operations {
        let mut first = None;
        operation.visit_keys(&mut |span| {
            if !span.is_empty() {
                unite(&mut parents, *first.get_or_insert(span.start), span.start);
                span_ends[span.start as usize] = span.end.max(span_ends[span.start as usize]);
            }
        });
        first_cells.push(first.unwrap_or(schema.compaction()));
    }
    for index in (1..operations.len()).filter(|&index| operations[index].excludes(operations[index - 1])) {
        unite(&mut parents, first_cells[index], first_cells[index - 1]);
    }
    let mut end = 0;
    for (cell, span_end) in (0..).zip(span_ends) {
        if cell < end {
            unite(&mut parents, cell, cell - 1);
        }
        end = end.max(span_end);
    }
    let mut components = vec![Vec::new(); parents.len()];
    for (index, cell) in first_cells.into_iter().enumerate() {
        components[find(&mut parents, cell) as usize].push(index);
    }
    components.retain(|component| !component.is_empty());
    components
}

/// Returns a read of each key of a range that is not atomic.
pub fn split_by_key(range: &Operation) -> Vec<Operation> {
    let mut reads = Vec::new();
    for step in &range.steps {
        match step {
            Step::Read(..) => reads.push(step.clone()),
            Step::Absent(span) => reads.extend(span.clone().map(|key| Step::Read(key, Entry::ABSENT))),
            _ => {}
        }
    }
    reads.into_iter().map(|read| Operation { steps: vec![read], ..*range }).collect()
}

/// Returns what the operations do to one cell and to its leases.
///
/// A linearization of the operations is also one of their projection, if that may skip revisions. So a violation
/// in a projection is real.
pub fn project(schema: &Schema, operations: &[&Operation], key: Key) -> Vec<Operation> {
    let leases =
        (schema.key_count..schema.names.len() as Key).filter(|&cell| schema.leased_keys(cell).contains(&key));
    let cells: Vec<Key> = std::iter::once(key).chain(leases).collect();
    let mut projection = Vec::new();
    for &operation in operations {
        let part = Operation { steps: project_steps(&operation.steps, &cells), ..*operation };
        if !part.steps.is_empty() && (part.returned.is_some() || !part.is_read_only()) {
            projection.push(part);
        }
    }
    projection
}

/// `cells` is sorted, and only the first can be a key.
fn project_steps(steps: &[Step], cells: &[Key]) -> Vec<Step> {
    let (key, is_kept) = (cells[0], |cell: &Key| cells.binary_search(cell).is_ok());
    let project_step = |step: &Step| match step {
        Step::Read(cell, _)
        | Step::Put { key: cell, .. }
        | Step::Schedule(cell, _)
        | Step::Expire(cell, _)
        | Step::Compact(cell, _) => is_kept(cell).then(|| step.clone()),
        Step::Absent(span) => span.contains(&key).then(|| Step::Absent(only(key))),
        Step::Delete(span) if span.len() == 1 => is_kept(&span.start).then(|| step.clone()),
        Step::Delete(span) => span.contains(&key).then(|| Step::Delete(only(key))),
        Step::Count { .. } | Step::NotReached(_) => None,
        Step::Reached(_) => Some(step.clone()),
        Step::Guard(comparisons, is_true) => {
            let kept: Vec<_> = comparisons.iter().filter(|one| one.key == key).copied().collect();
            let follows = *is_true || kept.len() == comparisons.len();
            (follows && !kept.is_empty()).then_some(Step::Guard(kept, *is_true))
        }
        Step::Past(at, reads) => {
            let reads = project_steps(reads, cells);
            (!reads.is_empty()).then_some(Step::Past(*at, reads))
        }
        Step::Watch(response) => contains(&response.keys, key).then(|| {
            let events = response.events.iter().filter(|event| event.key == key).copied().collect();
            Step::Watch(Box::new(Response {
                keys: vec![only(key)],
                revisions: response.revisions.clone(),
                events,
            }))
        }),
        Step::Either(first, second) => {
            let (first, second) = (project_steps(first, cells), project_steps(second, cells));
            (!first.is_empty() || !second.is_empty()).then_some(Step::Either(first, second))
        }
    };
    let kept: Vec<Step> = steps.iter().filter_map(project_step).collect();
    if kept.iter().all(|step| matches!(step, Step::Reached(_))) { Vec::new() } else { kept }
}
