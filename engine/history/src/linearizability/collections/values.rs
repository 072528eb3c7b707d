//! Groups a collection's operations by value, and derives each operation's window. The checkers of queues,
//! stacks, priority queues and bags start from this.
//!
//! A value is put before it is read, and read before it is taken, so its operations narrow each other's
//! windows:
//!
//! ```text
//! call             invoked  returned  window
//! enqueue(a)       1        6         1 to 3
//! peek() -> a      2        3         2 to 3
//! dequeue() -> a   4        5         4 to 5
//! ```
//!
//! Here the presence interval is 3 to 4. `Values::new` also finds the violations that a single value shows,
//! such as being taken twice.

use dscheck_util::csr::RowOffsets;
use dscheck_util::dense_ids::DenseIds;

use crate::linearizability::history::{Event, OPEN, Operation, Role};
use crate::linearizability::verdict::{Rule, Verdict};
use crate::reading::NIL;

/// No operation.
pub const NONE: u32 = u32::MAX;

/// An assumption about what the pending takes removed. A history that passes under any but `Unlimited` is
/// linearizable. One that fails under `Unlimited` is not.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum PendingTakes {
    Nothing,
    /// Any value may be removed after the first pending take's invocation. This over-approximates.
    Unlimited,
    /// The first pending take removed the oldest untaken value, the second the next oldest, and so on.
    OldestValues,
    /// Like `OldestValues`, but for the newest values, as many as there are pending takes.
    NewestValues,
}

#[derive(Clone, Copy, Debug)]
pub struct Window {
    pub from: u32,
    pub to: u32,
}

impl Window {
    /// Returns the gaps in which the operation can take effect: the window 2 to 4 has the gaps 2 and 3. A
    /// window that reaches `Values::end` has no upper bound, and also includes the gap after `end`.
    pub fn gaps(&self, end: u32) -> std::ops::Range<u32> {
        self.from..if self.to >= end { end + 1 } else { self.to }
    }
}

/// A value that was definitely inserted.
#[derive(Clone, Debug)]
pub struct Value {
    pub code: i64,
    pub put: u32,
    /// The operation that removed it, or `NONE` if there is no known one.
    pub take: u32,
    pub put_window: Window,
    /// The empty window at `Values::end` if the value is untaken, unless a pending take is assumed to have
    /// removed it.
    pub take_window: Window,
    /// The earliest end of an observer's window; without an observer, `end`. The put's window ends by then.
    pub first_observed: Event,
    /// The latest start of such a window; without an observer, 0. The take's window starts no earlier.
    pub last_observed: Event,
}

impl Value {
    pub fn add_observer(&mut self, op_index: u32, window: Window) {
        self.first_observed = self.first_observed.min(Event::new(window.to, op_index));
        self.last_observed = self.last_observed.max(Event::new(window.from, op_index));
    }

    pub fn has_presence_interval(&self) -> bool {
        self.put_window.to < self.take_window.from
    }
}

#[derive(Clone, Copy)]
pub struct Read {
    /// The index into `Values::values`.
    pub value_id: u32,
    pub op_index: u32,
    pub window: Window,
}

/// The values of one collection. `end` is a position after all events of `operations`.
pub struct Values<'a> {
    pub operations: &'a [Operation],
    pub values: Vec<Value>,
    /// Sorted by value.
    pub reads: Vec<Read>,
    /// The reads and takes that found the collection empty.
    pub empty_results: Vec<u32>,
    /// The takes that never completed, in order of invocation.
    pub pending_takes: Vec<u32>,
    pub end: u32,
}

impl<'a> Values<'a> {
    /// Groups operations by value, and narrows each window using the other operations on that value.
    ///
    /// A pending put took effect if its value was observed, and is dropped otherwise. Dropping is sound: at
    /// most a pending take can have removed that value, and a linearization stays valid without the two. A
    /// pending read has no result and no effect, so it is dropped too.
    pub fn new(operations: &'a [Operation], assumption: PendingTakes) -> Result<Values<'a>, Verdict> {
        let last =
            operations.iter().map(|o| if o.returned == OPEN { o.invoked } else { o.returned.max(o.invoked) });
        let end = last.max().unwrap_or(0) + 1;
        let mut values = Values {
            operations,
            values: Vec::new(),
            reads: Vec::new(),
            empty_results: Vec::new(),
            pending_takes: Vec::new(),
            end,
        };
        values.group_by_value()?;
        values.narrow_windows()?;
        values.apply_pending_takes(assumption);
        Ok(values)
    }

    pub fn untaken_count(&self) -> usize {
        self.values.iter().filter(|value| value.take == NONE).count()
    }

    pub fn read_offsets(&self) -> RowOffsets {
        RowOffsets::count(self.values.len(), self.reads.iter().map(|read| read.value_id))
    }

    pub fn row(&self, op_index: u32) -> u32 {
        self.operations[op_index as usize].row
    }

    /// Builds a violation from operation indices, ignoring `NONE`.
    pub fn violation(&self, rule: Rule, operations: &[u32]) -> Verdict {
        let present = operations.iter().filter(|&&op_index| op_index != NONE);
        Verdict::Violated(rule, present.map(|&op_index| self.row(op_index)).collect())
    }

    /// Returns an operation's window before narrowing.
    fn window(&self, op_index: u32) -> Window {
        let operation = &self.operations[op_index as usize];
        Window { from: operation.invoked, to: operation.returned.min(self.end) }
    }

    fn group_by_value(&mut self) -> Result<(), Verdict> {
        let mut code_ids = DenseIds::with_capacity(self.operations.len() / 2);
        let mut groups: Vec<CodeOperations> = Vec::new();
        for (op_index, operation) in (0_u32..).zip(self.operations) {
            let is_observer = operation.role != Role::Put;
            if is_observer && operation.is_pending() {
                if operation.role == Role::Take {
                    self.pending_takes.push(op_index);
                }
                continue;
            }
            if operation.value == NIL {
                // If nil is inserted, a result of nil no longer shows that the collection was empty.
                if !is_observer {
                    return Err(Verdict::NotApplicable);
                }
                self.empty_results.push(op_index);
                continue;
            }
            let code_id = code_ids.intern(operation.value) as usize;
            if code_id == groups.len() {
                groups.push(CodeOperations::default());
            }
            groups[code_id].add(op_index, operation);
            if operation.role == Role::Read {
                // Values are not numbered yet, so the read holds the id of its code until they are.
                self.reads.push(Read { value_id: code_id as u32, op_index, window: self.window(op_index) });
            }
        }
        self.collect_values(&code_ids, &mut groups)?;
        for read in &mut self.reads {
            read.value_id = groups[read.value_id as usize].value;
        }
        self.reads.sort_unstable_by_key(|read| (read.value_id, read.op_index));
        Ok(())
    }

    /// Creates a `Value` for each code that was definitely inserted. Fails if one was observed but never put,
    /// was taken twice, or may have been put twice.
    ///
    /// The first two are violations. The third only means that these algorithms do not apply, since they need
    /// one put for each value. So it is reported last, if no other value shows a violation. Further pending
    /// puts of a value that nothing observed do not count, because they are dropped.
    fn collect_values(&mut self, code_ids: &DenseIds, groups: &mut [CodeOperations]) -> Result<(), Verdict> {
        let mut has_duplicate = false;
        for (code_id, group) in groups.iter_mut().enumerate() {
            let observer = group.observer;
            if group.completed_puts + group.pending_puts == 0 {
                return Err(self.violation(Rule::Unwritten, &[observer]));
            }
            let observed = observer != NONE;
            if group.completed_puts > 1 || (observed && group.completed_puts + group.pending_puts > 1) {
                has_duplicate = true;
            } else if group.second_take != NONE {
                return Err(self.violation(Rule::TakenTwice, &[group.take, group.second_take]));
            }
            if group.completed_puts == 0 && !observed {
                continue;
            }
            group.value = self.values.len() as u32;
            let never = Window { from: self.end, to: self.end };
            self.values.push(Value {
                code: code_ids.codes[code_id],
                put: group.put,
                take: group.take,
                put_window: self.window(group.put),
                take_window: if group.take == NONE { never } else { self.window(group.take) },
                first_observed: Event::new(self.end, NONE),
                last_observed: Event::new(0, NONE),
            });
        }
        if has_duplicate { Err(Verdict::NotApplicable) } else { Ok(()) }
    }

    /// Enforces that a value is put before it is read or taken, and read before it is taken. A window that
    /// would become empty is a violation.
    fn narrow_windows(&mut self) -> Result<(), Verdict> {
        for value in &mut self.values {
            if value.take != NONE {
                value.first_observed = Event::new(value.take_window.to, value.take);
                value.last_observed = Event::new(value.take_window.from, value.take);
            }
        }
        let read_before_put =
            |this: &Values, put: u32, observer: u32| Err(this.violation(Rule::Early, &[put, observer]));
        for index in 0..self.reads.len() {
            let Read { value_id, op_index, mut window } = self.reads[index];
            let value = &self.values[value_id as usize];
            if window.from > value.take_window.to {
                return Err(self.violation(Rule::ReadAfterTake, &[value.take, op_index]));
            }
            if window.to < value.put_window.from {
                return read_before_put(self, value.put, op_index);
            }
            window.from = window.from.max(value.put_window.from);
            window.to = window.to.min(value.take_window.to);
            self.values[value_id as usize].add_observer(op_index, window);
            self.reads[index].window = window;
        }
        for index in 0..self.values.len() {
            let value = &self.values[index];
            if value.take != NONE && value.take_window.to < value.put_window.from {
                return read_before_put(self, value.put, value.take);
            }
            let value = &mut self.values[index];
            value.put_window.to = value.put_window.to.min(value.first_observed.position);
            value.take_window.from =
                value.take_window.from.max(value.last_observed.position).max(value.put_window.from);
            // The take is an observer itself, so `last_observed` follows if its start has moved.
            if value.take != NONE && value.take_window.from > value.last_observed.position {
                value.last_observed.position = value.take_window.from;
            }
        }
        Ok(())
    }

    /// Assigns untaken values to the pending takes, according to `assumption`.
    ///
    /// An assigned value gets a take window from the invocation of its pending take, or from its put or last
    /// read if that is later. The window still ends at `end`, so the value may also stay in the collection.
    /// The value's `take` remains `NONE`. Under `Unlimited`, all values are assigned to the first pending
    /// take.
    fn apply_pending_takes(&mut self, assumption: PendingTakes) {
        if self.pending_takes.is_empty() || assumption == PendingTakes::Nothing {
            return;
        }
        let mut untaken: Vec<usize> =
            (0..self.values.len()).filter(|&index| self.values[index].take == NONE).collect();
        if assumption != PendingTakes::Unlimited {
            untaken.sort_by_key(|&index| self.values[index].put_window.to);
        }
        if assumption == PendingTakes::NewestValues {
            untaken.drain(..untaken.len().saturating_sub(self.pending_takes.len()));
        }
        for (rank, index) in untaken.into_iter().enumerate() {
            let taker = if assumption == PendingTakes::Unlimited { 0 } else { rank };
            let Some(&taker) = self.pending_takes.get(taker) else { break };
            let from = self.operations[taker as usize].invoked;
            let value = &mut self.values[index];
            value.take_window.from = from.max(value.last_observed.position).max(value.put_window.from);
            value.last_observed = value.last_observed.max(Event::new(value.take_window.from, taker));
        }
    }
}

struct CodeOperations {
    /// A put, a completed one if there is any.
    put: u32,
    completed_puts: u32,
    pending_puts: u32,
    /// The first read or take that returned it.
    observer: u32,
    take: u32,
    second_take: u32,
    /// The index into `Values::values`.
    value: u32,
}

impl Default for CodeOperations {
    fn default() -> CodeOperations {
        CodeOperations {
            put: NONE,
            completed_puts: 0,
            pending_puts: 0,
            observer: NONE,
            take: NONE,
            second_take: NONE,
            value: NONE,
        }
    }
}

impl CodeOperations {
    fn add(&mut self, op_index: u32, operation: &Operation) {
        if operation.role == Role::Put {
            if operation.is_pending() {
                self.pending_puts += 1;
            } else {
                self.completed_puts += 1;
            }
            if !operation.is_pending() || self.put == NONE {
                self.put = op_index;
            }
            return;
        }
        self.observer = self.observer.min(op_index);
        if operation.role == Role::Take {
            if self.take == NONE {
                self.take = op_index;
            } else {
                self.second_take = op_index;
            }
        }
    }
}
