//! Grow-only sets with reads of the whole set.
//!
//! The reads must form a chain under inclusion. Each element is added after the last read that lacks it and
//! before the first that contains it. Scheduling the reads from smallest to largest, each as early as
//! possible, leaves the most room for the rest, so this greedy pass finds a linearization if one exists.

use super::compounds::Compounds;
use crate::history::linearizability::history::{CodeIds, OPEN, Operation, Response, Role};
use crate::history::linearizability::verdict::{Rule, Unsupported, Verdict};

const NONE: u32 = u32::MAX;

/// The constraints on when an element was added.
#[derive(Clone, Copy)]
struct Element {
    /// (position, operation) of the first invocation of an add that can have inserted it.
    earliest: (u32, u32),
    /// (position, operation) of the first completion of an add.
    latest: (u32, u32),
    /// The add that returned true.
    inserter: u32,
    /// The index of the first read that contains it, or `NONE`.
    first_read: u32,
}

/// Checks a history of adds and whole-set reads, in O(n log n) for n operations and read elements.
pub fn check(operations: &[Operation], compounds: Compounds) -> Verdict {
    let is_unsupported = |operation: &&Operation| !matches!(operation.role, Role::Put | Role::Scan);
    if let Some(unsupported) =
        operations.iter().filter(|o| o.role == Role::Take || !o.is_pending()).find(is_unsupported)
    {
        return Verdict::NotApplicable(Unsupported::WholeSetRead, vec![unsupported.row]);
    }
    match GrowOnlySetChecker::new(operations, compounds).and_then(|mut checker| checker.linearize()) {
        Ok(()) => Verdict::Accepted,
        Err(verdict) => verdict,
    }
}

struct GrowOnlySetChecker<'a> {
    operations: &'a [Operation],
    element_ids: CodeIds,
    elements: Vec<Element>,
    /// Each read with its elements, smallest first.
    reads: Vec<(u32, Vec<u32>)>,
    /// The gap up to which operations are linearized, and the operation that forced it that far.
    frontier: (u32, u32),
}

impl<'a> GrowOnlySetChecker<'a> {
    fn new(operations: &'a [Operation], compounds: Compounds) -> Result<GrowOnlySetChecker<'a>, Verdict> {
        let mut checker = GrowOnlySetChecker {
            operations,
            element_ids: CodeIds::default(),
            elements: Vec::new(),
            reads: Vec::new(),
            frontier: (0, NONE),
        };
        for (op_index, operation) in
            (0_u32..).zip(operations).filter(|(_, operation)| operation.role == Role::Put)
        {
            checker.record_add(op_index, operation)?;
        }
        for (op_index, operation) in (0_u32..).zip(operations) {
            if operation.role == Role::Scan && !operation.is_pending() {
                let contents = checker.decode_read(op_index, operation, compounds)?;
                checker.reads.push((op_index, contents));
            }
        }
        checker.reads.sort_by_key(|(_, contents)| contents.len());
        Ok(checker)
    }

    fn violation(&self, rule: Rule, operations: &[u32]) -> Verdict {
        let present = operations.iter().filter(|&&op_index| op_index != NONE);
        Verdict::Violated(rule, present.map(|&op_index| self.operations[op_index as usize].row).collect())
    }

    fn record_add(&mut self, op_index: u32, operation: &Operation) -> Result<(), Verdict> {
        let element_id = self.element_ids.intern(operation.value);
        if element_id == self.elements.len() {
            self.elements.push(Element {
                earliest: (OPEN, NONE),
                latest: (OPEN, NONE),
                inserter: NONE,
                first_read: NONE,
            });
        }
        let element = &mut self.elements[element_id];
        if !operation.is_pending() {
            element.latest = element.latest.min((operation.returned, op_index));
        }
        if operation.response == Response::True {
            let other = std::mem::replace(&mut element.inserter, op_index);
            if other != NONE {
                return Err(self.violation(Rule::Present, &[op_index, other]));
            }
            element.earliest = (operation.invoked, op_index);
        } else if operation.response != Response::False && element.inserter == NONE {
            element.earliest = element.earliest.min((operation.invoked, op_index));
        }
        Ok(())
    }

    /// Returns the sorted element ids of a read.
    fn decode_read(
        &self,
        op_index: u32,
        operation: &Operation,
        compounds: Compounds,
    ) -> Result<Vec<u32>, Verdict> {
        let Some(codes) = compounds.items(operation.value) else {
            return Err(Verdict::NotApplicable(Unsupported::Function, vec![operation.row]));
        };
        let mut elements = Vec::with_capacity(codes.len());
        for &code in codes {
            match self.element_ids.get(code) {
                Some(element_id) => elements.push(element_id as u32),
                None => return Err(self.violation(Rule::Unwritten, &[op_index])),
            }
        }
        elements.sort_unstable();
        if elements.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(Verdict::NotApplicable(Unsupported::Function, vec![operation.row]));
        }
        Ok(elements)
    }

    fn linearize(&mut self) -> Result<(), Verdict> {
        let reads = std::mem::take(&mut self.reads);
        let mut previous: Option<&(u32, Vec<u32>)> = None;
        // For the current run of equal reads: the earliest point at which they may go, and the latest one
        // used.
        let mut group = (self.frontier, self.frontier);
        for (read_index, read) in (0_u32..).zip(&reads) {
            let (op_index, contents) = read;
            if previous.is_none_or(|(_, smaller)| smaller.len() < contents.len()) {
                self.frontier = group.1;
                group.0 = self.frontier;
                let common_count = contents
                    .iter()
                    .filter(|&&element_id| self.elements[element_id as usize].first_read != NONE)
                    .count();
                self.check_inclusion(previous, read, common_count)?;
                for &element_id in contents {
                    if self.elements[element_id as usize].first_read == NONE {
                        group.0 = group
                            .0
                            .max(self.linearize_add(element_id, previous.map_or(NONE, |(read, _)| *read))?);
                        self.elements[element_id as usize].first_read = read_index;
                    }
                }
                group.1 = group.0;
            } else {
                let common_count =
                    if previous.is_some_and(|(_, same)| same == contents) { contents.len() } else { 0 };
                self.check_inclusion(previous, read, common_count)?;
            }
            let operation = &self.operations[*op_index as usize];
            let point = group.0.max((operation.invoked, *op_index));
            if point.0 >= operation.returned {
                return Err(self.violation(Rule::ReadTooEarly, &[*op_index, point.1]));
            }
            group.1 = group.1.max(point);
            previous = Some(read);
        }
        self.frontier = group.1;
        let last = previous.map_or(NONE, |(op_index, _)| *op_index);
        for element_id in 0..self.elements.len() as u32 {
            let element = &self.elements[element_id as usize];
            if element.first_read == NONE && element.latest.1 != NONE {
                self.linearize_add(element_id, last)?;
            }
        }
        Ok(())
    }

    /// Checks that a read contains all elements of the previous one.
    fn check_inclusion(
        &self,
        previous: Option<&(u32, Vec<u32>)>,
        read: &(u32, Vec<u32>),
        common_count: usize,
    ) -> Result<(), Verdict> {
        match previous {
            Some((op_index, smaller)) if common_count < smaller.len() => {
                Err(self.violation(Rule::Incomparable, &[*op_index, read.0]))
            }
            _ => Ok(()),
        }
    }

    /// Returns the earliest linearization point for adding an element, after the last read that lacks it.
    fn linearize_add(&self, element_id: u32, lacking_read: u32) -> Result<(u32, u32), Verdict> {
        let Element { earliest, latest, .. } = self.elements[element_id as usize];
        let point = self.frontier.max(earliest);
        if point.0 < latest.0 && earliest.1 != NONE {
            return Ok(point);
        }
        Err(self.violation(Rule::MissingElement, &[latest.1, lacking_read, self.frontier.1]))
    }
}
