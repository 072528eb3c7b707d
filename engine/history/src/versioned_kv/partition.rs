//! Splits a history of a key-value store into parts that can be checked separately, in two ways.
//!
//! ```text
//! A: put(x, 1)
//! B: one transaction with get(x) and put(y, 2)
//! C: get(y)
//! D: put(z, 3)
//! ```
//!
//! `find_components` groups the operations that are connected by shared keys: here A, B and C, and apart from
//! them D. Nothing is lost by that.
//!
//! `project` keeps only what the operations do to one key. For y, that is B's put and C. A projection is much
//! easier to search, but forgets that B is atomic, so it can only prove a violation.

use super::operation::{Entry, Key, Operation, Schema, Step, WatchResponse, contains, span_of};

/// Groups the indexes of the operations so that no two groups share a cell.
///
/// The history is linearizable if each group is, with two exceptions:
///
/// * A process may invoke a call in one group at the very time at which its call in another group returns.
///   The orders of the groups must then also agree with the order of those calls, which `ties` checks.
/// * In a store with revisions, all operations share that counter, so the groups are not independent.
pub fn find_components(schema: &Schema, operations: &[&Operation]) -> Vec<Vec<usize>> {
    // A union-find structure over the cells.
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
    // For each operation, one of its cells, by which its group is found. An operation that uses no cell gets
    // that of the compacted revision.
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
    // A pending call may have several adjacent operations as alternatives, such as one for each lease that a
    // grant may have created. At most one of them may take effect, so one search must see them all.
    for index in (1..operations.len()).filter(|&index| operations[index].excludes(operations[index - 1])) {
        unite(&mut parents, first_cells[index], first_cells[index - 1]);
    }
    // Join the cells within each span. Doing that in one pass is linear, however many spans overlap.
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

/// Splits a read of a range that is not atomic into one operation for each key, all with the same interval.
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
/// `key` is that cell. Its leases are those that it is ever attached to.
///
/// Every linearization of the operations is also one of their projection, provided that the projection may
/// skip the revisions of other keys. So a violation in a projection is real.
pub fn project(schema: &Schema, operations: &[&Operation], key: Key) -> Vec<Operation> {
    let leases =
        (schema.key_count..schema.names.len() as Key).filter(|&cell| schema.leased_keys(cell).contains(&key));
    let cells: Vec<Key> = std::iter::once(key).chain(leases).collect();
    let mut projection = Vec::new();
    for &operation in operations {
        let part = Operation { steps: project_steps(&operation.steps, &cells), ..*operation };
        // A pending operation that only checks is dropped: it need not take effect, and changes nothing.
        if !part.steps.is_empty() && (part.returned.is_some() || !part.is_read_only()) {
            projection.push(part);
        }
    }
    projection
}

/// Keeps the steps, or the parts of steps, that concern `cells`. Those are sorted, and only the first can be
/// a key.
///
/// Each check in the result must follow from the original step, so that no false violation arises. Dropping a
/// check is always safe. For the key x:
///
/// ```text
/// step                                         projection
/// Absent(a..z): none of these keys exists      x does not exist
/// Count: a..z has 3 keys                       dropped, since it depends on the other keys
/// Guard: "x = 1 and y = 2" was true            "x = 1" was true
/// Guard: "x = 1 and y = 2" was false           dropped
/// Reached(7): the revision is at least 7       kept, if another step is kept too
/// NotReached(7): the revision is less than 7   dropped
/// Past(7, reads): reads of revision 7          the projection of those reads
/// Watch: the changes of a..z in 5..9           the changes of x in 5..9
/// Either(first, second): two possible runs     the projections of both
/// ```
fn project_steps(steps: &[Step], cells: &[Key]) -> Vec<Step> {
    let (key, is_kept) = (cells[0], |cell: &Key| cells.binary_search(cell).is_ok());
    let project_step = |step: &Step| match step {
        Step::Read(cell, _)
        | Step::Put { key: cell, .. }
        | Step::Schedule(cell, _)
        | Step::Expire(cell, _)
        | Step::Compact(cell, _) => is_kept(cell).then(|| step.clone()),
        Step::Absent(span) => span.contains(&key).then(|| Step::Absent(span_of(key))),
        // A span of one cell may be a lease. A longer span has only keys.
        Step::Delete(span) if span.len() == 1 => is_kept(&span.start).then(|| step.clone()),
        Step::Delete(span) => span.contains(&key).then(|| Step::Delete(span_of(key))),
        Step::Count { .. } | Step::NotReached(_) => None,
        Step::Reached(_) => Some(step.clone()),
        Step::Guard(comparisons, is_true) => {
            let kept: Vec<_> =
                comparisons.iter().filter(|comparison| comparison.key == key).copied().collect();
            // If all comparisons were true, so were these. If one was false, it may be one on another key.
            let is_implied = *is_true || kept.len() == comparisons.len();
            (is_implied && !kept.is_empty()).then_some(Step::Guard(kept, *is_true))
        }
        Step::Past(at, reads) => {
            let reads = project_steps(reads, cells);
            (!reads.is_empty()).then_some(Step::Past(*at, reads))
        }
        Step::Watch(response) => contains(&response.keys, key).then(|| {
            let events = response.events.iter().filter(|event| event.key == key).copied().collect();
            Step::Watch(Box::new(WatchResponse {
                keys: vec![span_of(key)],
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
    // A bound on the revision alone does not concern these cells.
    if kept.iter().all(|step| matches!(step, Step::Reached(_))) { Vec::new() } else { kept }
}
