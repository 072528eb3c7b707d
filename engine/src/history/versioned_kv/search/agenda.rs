//! The operations that real time allows to be linearized next.

use crate::history::versioned_kv::operation::{Moment, Operation};
use crate::history::versioned_kv::ties::{Edge, Predecessors};

/// A linked list of the completed operations that are not linearized yet, in the order of their invocations.
pub struct Agenda<'a> {
    operations: &'a [&'a Operation],
    /// By the index of an operation. The last item is the head of the list.
    next: Vec<u32>,
    previous: Vec<u32>,
    predecessors: Predecessors,
}

impl<'a> Agenda<'a> {
    pub fn new(operations: &'a [&'a Operation], edges: &[Edge]) -> Self {
        let head = operations.len() as u32;
        let mut agenda = Agenda {
            operations,
            next: (1..=head).chain([0]).collect(),
            previous: [head].into_iter().chain(0..head).collect(),
            predecessors: Predecessors::new(operations),
        };
        edges.iter().for_each(|&edge| agenda.predecessors.add(edge));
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
        self.predecessors.blockers(is_done)(index).is_none()
    }

    /// Lists the operations that may be next, and returns the first return of any; `None` if all are done.
    pub fn list_open(&self, is_done: &[bool], open: &mut Vec<usize>) -> Option<Moment> {
        open.clear();
        let mut find_blocker = self.predecessors.blockers(is_done);
        let mut index = self.next[self.operations.len()] as usize;
        let mut deadline = self.operations.get(index)?.returned?;
        while let Some(operation) =
            self.operations.get(index).filter(|operation| operation.invoked < deadline)
        {
            deadline = deadline.min(operation.returned?);
            if find_blocker(index).is_none() {
                open.push(index);
            }
            index = self.next[index] as usize;
        }
        Some(deadline)
    }
}
