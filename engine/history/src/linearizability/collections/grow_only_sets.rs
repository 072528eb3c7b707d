//! Linearizability of grow-only sets: sets with adds and reads of the whole set, but no removals.
//!
//! ```text
//! call            invoked  returned
//! add(a)          1        2
//! add(b)          3        4
//! read() -> {b}   5        6
//! ```
//!
//! The read lacks `a`, so `add(a)` must take effect after it, at 5 or later. But that add completed at 2, so
//! the history is violated.
//!
//! A set that only grows is read in order of size, and each read must contain the one before. Each element is
//! added after the last read that lacks it, and before the first that contains it. `check` goes through the
//! reads from smallest to largest, and places each operation as early as possible. That leaves the most room
//! for the rest, so it finds a linearization if there is one.
//!
//! An operation that is placed at event position p takes effect just after that event, so p must be less than
//! its completion. A history that passes:
//!
//! ```text
//! call              invoked  returned  placed at
//! add(a)            1        4         1, its invocation
//! read() -> {a}     2        6         2, the later of its invocation and add(a)
//! add(b)            3        8         3, the later of its invocation and the read that lacks b
//! read() -> {a, b}  5        7         5, the later of its invocation and add(b)
//! ```
//!
//! An add may return true (the element was new), false (it was present already), or neither.

use dscheck_util::dense_ids::DenseIds;

use crate::linearizability::history::{Event, OPEN, Operation, Response, Role};
use crate::linearizability::verdict::{Rule, Verdict};
use crate::reading::{COMPOUND_BASE, NIL};

/// No operation, or no read.
const NONE: u32 = u32::MAX;

#[derive(Clone, Copy)]
struct Element {
    /// The first invocation of an add that can have inserted it. It is absent before that.
    earliest: Event,
    /// The first completion of an add. It is present after that.
    latest: Event,
    /// The add that returned true; `NONE` if there is none.
    inserter: u32,
    /// The index of the first read that contains it, or `NONE`.
    first_read: u32,
}

struct SetRead {
    op_index: u32,
    /// The ids of the elements, sorted.
    contents: Vec<u32>,
}

/// Checks a history of adds and whole-set reads, in O(n log n) for n operations and read elements.
pub fn check(operations: &[Operation], compounds: Compounds) -> Verdict {
    // A pending removal may have made the set shrink. Pending reads show nothing, and are ignored.
    let is_unsupported = |operation: &Operation| !matches!(operation.role, Role::Put | Role::Scan);
    if operations.iter().filter(|o| o.role == Role::Take || !o.is_pending()).any(is_unsupported) {
        return Verdict::NotApplicable;
    }
    match GrowOnlySetChecker::new(operations, compounds).and_then(|mut checker| checker.linearize()) {
        Ok(()) => Verdict::Accepted,
        Err(verdict) => verdict,
    }
}

/// The state of the greedy pass. Operations are indices into `operations`, and elements into `elements`.
struct GrowOnlySetChecker<'a> {
    operations: &'a [Operation],
    element_ids: DenseIds,
    elements: Vec<Element>,
    /// Smallest first.
    reads: Vec<SetRead>,
    /// The point of the latest read that lacks the elements which are added next. They must be added after
    /// it.
    frontier: Event,
}

impl<'a> GrowOnlySetChecker<'a> {
    fn new(operations: &'a [Operation], compounds: Compounds) -> Result<GrowOnlySetChecker<'a>, Verdict> {
        let mut checker = GrowOnlySetChecker {
            operations,
            element_ids: DenseIds::default(),
            elements: Vec::new(),
            reads: Vec::new(),
            frontier: Event::new(0, NONE),
        };
        for (op_index, operation) in
            (0_u32..).zip(operations).filter(|(_, operation)| operation.role == Role::Put)
        {
            checker.record_add(op_index, operation)?;
        }
        for (op_index, operation) in (0_u32..).zip(operations) {
            if operation.role == Role::Scan && !operation.is_pending() {
                let contents = checker.decode_read(op_index, operation, compounds)?;
                checker.reads.push(SetRead { op_index, contents });
            }
        }
        checker.reads.sort_by_key(|read| read.contents.len());
        Ok(checker)
    }

    /// Builds a violation from operation indices, ignoring `NONE`.
    fn violation(&self, rule: Rule, operations: &[u32]) -> Verdict {
        let present = operations.iter().filter(|&&op_index| op_index != NONE);
        Verdict::Violated(rule, present.map(|&op_index| self.operations[op_index as usize].row).collect())
    }

    /// Narrows the period in which an add's element was inserted. Fails if two adds both inserted it.
    ///
    /// After any add has completed, the element is present, so each lowers `latest`. For `earliest`:
    ///
    /// ```text
    /// response           effect
    /// true               it is the inserter, so only its invocation counts
    /// false              none, since it cannot have inserted the element
    /// other, or pending  its invocation counts, unless another add is known to be the inserter
    /// ```
    fn record_add(&mut self, op_index: u32, operation: &Operation) -> Result<(), Verdict> {
        let element_id = self.element_ids.intern(operation.value) as usize;
        if element_id == self.elements.len() {
            self.elements.push(Element {
                earliest: Event::new(OPEN, NONE),
                latest: Event::new(OPEN, NONE),
                inserter: NONE,
                first_read: NONE,
            });
        }
        let element = &mut self.elements[element_id];
        if !operation.is_pending() {
            element.latest = element.latest.min(Event::new(operation.returned, op_index));
        }
        if operation.response == Response::True {
            let other = std::mem::replace(&mut element.inserter, op_index);
            if other != NONE {
                return Err(self.violation(Rule::Present, &[op_index, other]));
            }
            element.earliest = Event::new(operation.invoked, op_index);
        } else if operation.response != Response::False && element.inserter == NONE {
            element.earliest = element.earliest.min(Event::new(operation.invoked, op_index));
        }
        Ok(())
    }

    /// Returns the sorted element ids of a read. An element that no add names is a violation. A result that
    /// is no collection, or repeats an element, is outside the scope of this check.
    fn decode_read(
        &self,
        op_index: u32,
        operation: &Operation,
        compounds: Compounds,
    ) -> Result<Vec<u32>, Verdict> {
        let Some(codes) = compounds.items(operation.value) else {
            return Err(Verdict::NotApplicable);
        };
        let mut elements = Vec::with_capacity(codes.len());
        for &code in codes {
            match self.element_ids.index_of(code) {
                Some(element_id) => elements.push(element_id as u32),
                None => return Err(self.violation(Rule::Unwritten, &[op_index])),
            }
        }
        elements.sort_unstable();
        if elements.windows(2).any(|pair| pair[0] == pair[1]) {
            return Err(Verdict::NotApplicable);
        }
        Ok(elements)
    }

    fn linearize(&mut self) -> Result<(), Verdict> {
        let reads = std::mem::take(&mut self.reads);
        let mut previous: Option<&SetRead> = None;
        // Reads with equal contents form a group, within which any order is valid. No read of the current
        // group may go before `group_start`, and the latest one so far is at `group_end`.
        let mut group_start = self.frontier;
        let mut group_end = self.frontier;
        for (read_index, read) in (0_u32..).zip(&reads) {
            let SetRead { op_index, contents } = read;
            let previous_op = previous.map_or(NONE, |read| read.op_index);
            if previous.is_none_or(|previous| previous.contents.len() < contents.len()) {
                self.frontier = group_end;
                group_start = self.frontier;
                // Each earlier read contained the one before it. So the elements with a `first_read` are
                // exactly those of the previous read.
                let common_count = contents
                    .iter()
                    .filter(|&&element_id| self.elements[element_id as usize].first_read != NONE)
                    .count();
                self.check_inclusion(previous, read, common_count)?;
                for &element_id in contents {
                    if self.elements[element_id as usize].first_read == NONE {
                        group_start = group_start.max(self.linearize_add(element_id, previous_op)?);
                        self.elements[element_id as usize].first_read = read_index;
                    }
                }
                group_end = group_start;
            } else {
                // Of two reads of one size, one contains the other only if they are equal. Otherwise, 0 makes
                // `check_inclusion` fail.
                let common_count = if previous.is_some_and(|previous| &previous.contents == contents) {
                    contents.len()
                } else {
                    0
                };
                self.check_inclusion(previous, read, common_count)?;
            }
            let operation = &self.operations[*op_index as usize];
            let point = group_start.max(Event::new(operation.invoked, *op_index));
            if point.position >= operation.returned {
                return Err(self.violation(Rule::ReadTooEarly, &[*op_index, point.op_index]));
            }
            group_end = group_end.max(point);
            previous = Some(read);
        }
        self.frontier = group_end;
        // The completed adds of elements that no read contains must follow all reads.
        let last = previous.map_or(NONE, |read| read.op_index);
        for element_id in 0..self.elements.len() as u32 {
            let element = &self.elements[element_id as usize];
            if element.first_read == NONE && element.latest.op_index != NONE {
                self.linearize_add(element_id, last)?;
            }
        }
        Ok(())
    }

    /// Checks that a read contains all elements of the previous one, given that they share `common_count`.
    fn check_inclusion(
        &self,
        previous: Option<&SetRead>,
        read: &SetRead,
        common_count: usize,
    ) -> Result<(), Verdict> {
        match previous {
            Some(previous) if common_count < previous.contents.len() => {
                Err(self.violation(Rule::Incomparable, &[previous.op_index, read.op_index]))
            }
            _ => Ok(()),
        }
    }

    /// Returns the earliest linearization point for adding an element. `lacking_read` is the last read
    /// without it, for the report.
    ///
    /// Fails if that point is not before `latest`, or if no add can have inserted the element because all of
    /// them returned false.
    fn linearize_add(&self, element_id: u32, lacking_read: u32) -> Result<Event, Verdict> {
        let Element { earliest, latest, .. } = self.elements[element_id as usize];
        let point = self.frontier.max(earliest);
        if point.position < latest.position && earliest.op_index != NONE {
            return Ok(point);
        }
        Err(self.violation(Rule::MissingElement, &[latest.op_index, lacking_read, self.frontier.op_index]))
    }
}

/// The lists and sets of a history. The one with the code `COMPOUND_BASE + i` consists of
/// `items[offsets[i]..offsets[i + 1]]`.
#[derive(Clone, Copy)]
pub struct Compounds<'a> {
    pub items: &'a [i64],
    pub offsets: &'a [i64],
}

impl<'a> Compounds<'a> {
    /// Returns the item codes of a list or set, no items for nil, and `None` for any other code.
    pub fn items(&self, code: i64) -> Option<&'a [i64]> {
        if code == NIL {
            return Some(&[]);
        }
        let index = usize::try_from(code.checked_sub(COMPOUND_BASE)?).ok()?;
        let (from, to) = (*self.offsets.get(index)?, *self.offsets.get(index + 1)?);
        self.items.get(usize::try_from(from).ok()?..usize::try_from(to).ok()?)
    }
}
