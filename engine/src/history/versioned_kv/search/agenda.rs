//! The operations that real time allows to be linearized next.

use crate::history::versioned_kv::operation::{Moment, Operation, Origin};
use crate::util::hashing::FastMap;

/// A linked list of the completed operations that are not linearized yet, in the order of their invocations.
pub struct Agenda<'a> {
    operations: &'a [&'a Operation],
    /// By the index of an operation. The last item is the head of the list.
    next: Vec<u32>,
    previous: Vec<u32>,
    /// For each operation, one that must precede it although their intervals overlap.
    predecessors: Vec<Option<u32>>,
}

impl<'a> Agenda<'a> {
    pub fn new(operations: &'a [&'a Operation]) -> Self {
        let head = operations.len() as u32;
        let mut agenda = Agenda {
            operations,
            next: (1..=head).chain([0]).collect(),
            previous: [head].into_iter().chain(0..head).collect(),
            predecessors: find_predecessors(operations),
        };
        for index in (0..operations.len()).filter(|&index| operations[index].returned.is_none()) {
            agenda.remove(index);
        }
        agenda
    }

    pub fn remove(&mut self, index: usize) {
        let (previous, next) = (self.previous[index], self.next[index]);
        (self.next[previous as usize], self.previous[next as usize]) = (next, previous);
    }

    /// Reverses the last `remove`.
    pub fn restore(&mut self, index: usize) {
        let (previous, next) = (self.previous[index], self.next[index]);
        (self.next[previous as usize], self.previous[next as usize]) = (index as u32, index as u32);
    }

    pub fn is_ready(&self, index: usize, is_done: &[bool]) -> bool {
        self.predecessors[index].is_none_or(|earlier| is_done[earlier as usize])
    }

    /// Lists the operations that may be next, and returns the first return of any; `None` if all are done.
    pub fn list_open(&self, is_done: &[bool], open: &mut Vec<usize>) -> Option<Moment> {
        open.clear();
        let mut index = self.next[self.operations.len()] as usize;
        let mut deadline = self.operations.get(index)?.returned?;
        while let Some(operation) =
            self.operations.get(index).filter(|operation| operation.invoked < deadline)
        {
            deadline = deadline.min(operation.returned?);
            if self.is_ready(index, is_done) {
                open.push(index);
            }
            index = self.next[index] as usize;
        }
        Some(deadline)
    }
}

/// A call follows the one of its process that returned at the same time, and an expiry the call that set it.
fn find_predecessors(operations: &[&Operation]) -> Vec<Option<u32>> {
    let expiring = operations.iter().filter_map(|operation| match operation.origin {
        Origin::Expiry(row) => Some((row, None)),
        _ => None,
    });
    let mut timers: FastMap<u32, Option<u32>> = expiring.collect();
    let mut last_calls: FastMap<i64, u32> = FastMap::default();
    let mut predecessors = Vec::with_capacity(operations.len());
    for (index, operation) in (0..).zip(operations) {
        let predecessor = match (operation.origin, last_calls.get(&operation.process)) {
            (Origin::Expiry(row), _) => timers[&row],
            (Origin::Call(_), Some(&last)) if operations[last as usize].origin == operation.origin => {
                predecessors[last as usize] // both are parts of a range that is not atomic
            }
            (Origin::Call(_), Some(&last)) => operations[last as usize]
                .returned
                .filter(|end| end.time == operation.invoked.time)
                .and(Some(last)),
            _ => None,
        };
        predecessors.push(predecessor);
        if let (Origin::Call(row), Some(_)) = (operation.origin, operation.returned) {
            last_calls.insert(operation.process, index);
            timers.entry(row).and_modify(|source| *source = Some(index));
        }
    }
    predecessors
}
