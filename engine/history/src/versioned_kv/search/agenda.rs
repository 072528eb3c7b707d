//! Lists the open operations: those that real time allows the search to linearize next.
//!
//! ```text
//! A from 1 to 4     B from 2 to 9     C from 5 to 6
//! ```
//!
//! At first the deadline is 4. A and B begin before it, so they are open, but C must follow A. Once A is
//! removed, the deadline is 6, and B and C are open.
//!
//! The remaining operations form a doubly linked list, so that backtracking can put one back in constant
//! time. Pending operations are not in it.

use crate::versioned_kv::operation::{Moment, Operation};
use crate::versioned_kv::ties::{Edge, Predecessors};

/// A linked list of the completed operations that are not linearized yet, in the order of their invocations.
pub struct Agenda<'a> {
    operations: &'a [&'a Operation],
    /// The links, by the index of an operation. The list is circular, and the extra last item is its head.
    next: Vec<u32>,
    previous: Vec<u32>,
    predecessors: Predecessors,
}

impl<'a> Agenda<'a> {
    /// Takes operations in the order of their invocations. Each of the `edges` is a further pair of
    /// operations whose order the linearization must respect.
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

    /// Removes an operation that has been linearized. It keeps its own links, for `restore`.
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

    /// Fills `open` with the open operations whose predecessors are done, and returns the deadline; `None` if
    /// no operation remains.
    ///
    /// One pass is enough, although the deadline falls on the way. An operation can lower it only to its own
    /// return, which is after the invocations of all earlier operations in the list. So those stay open. The
    /// pass ends at the first invocation after the deadline, since all operations from there on return later
    /// still.
    pub fn list_open(&self, is_done: &[bool], open: &mut Vec<usize>) -> Option<Moment> {
        open.clear();
        let mut find_blocker = self.predecessors.blockers(is_done);
        let mut index = self.next[self.operations.len()] as usize;
        // `get` gives `None` for the head of the list. Every operation in the list has returned.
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
