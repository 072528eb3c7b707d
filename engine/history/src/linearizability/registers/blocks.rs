//! Groups a register's operations into blocks, and computes the zone of each.
//!
//! ```text
//! call          invoked  returned  block  zone
//! write(1)      1        2         A      2 to 7
//! read() -> 1   3        4         A
//! cas(1, 2)     5        6         A
//! read() -> 2   7        8         A
//! write(3)      9        10        B      9 to 10
//! ```
//!
//! Within a block, the order is fixed: the write, its reads, the compare-and-set that replaced its value, the
//! reads of the new value, and so on. `compute_zones` checks that real time allows this order. That needs the
//! writer of each value that was read, so such a value must have been written only once.
//!
//! `INITIAL` and `NONE` are above every real `op_index`, and `NONE` is the greater.

use dscheck_util::dense_ids::DenseIds;

use super::zones::{INITIAL, NONE, Zone};
use crate::linearizability::history::{Event, Operation, Response, Role};
use crate::linearizability::verdict::{Rule, Verdict};

/// The operations on one value, as indices into the register's operations.
#[derive(Clone)]
struct RegisterValue {
    /// The operation that may have written it (any of them if there are several), `INITIAL`, or `NONE`.
    writer: u32,
    writer_count: u32,
    /// A read or compare-and-set that observed it, or `NONE`.
    observer: u32,
    /// The compare-and-set that definitely replaced it, or `NONE`.
    replacer: u32,
    /// The zone of its reads alone.
    reads: Zone,
}

impl RegisterValue {
    fn new() -> RegisterValue {
        RegisterValue { writer: NONE, writer_count: 0, observer: NONE, replacer: NONE, reads: Zone::empty() }
    }

    fn add_writer(&mut self, op_index: u32) {
        self.writer = op_index;
        self.writer_count += 1;
    }
}

fn may_write(operation: &Operation) -> bool {
    match operation.role {
        Role::Put => true,
        Role::CompareAndSet => operation.response != Response::False && operation.value != operation.expected,
        Role::Read | Role::Take | Role::Scan => false,
    }
}

/// Returns the value that a completed operation observed, which proves that its write took effect.
fn observed_value(operation: &Operation) -> Option<i64> {
    match operation.role {
        _ if operation.is_pending() => None,
        Role::Read => Some(operation.value),
        Role::CompareAndSet if operation.response != Response::False => Some(operation.expected),
        _ => None,
    }
}

/// Returns the zones of all blocks. Fails early on a violation, or if zones do not apply.
///
/// A pending write or compare-and-set took effect if its value was observed. Otherwise it is dropped, because
/// nothing depends on it. Pending reads are ignored. A compare-and-set that writes its expected value counts
/// as a read.
pub fn compute_zones(operations: &[Operation], initial: i64) -> Result<Vec<Zone>, Verdict> {
    let mut history = RegisterHistory::new(operations, initial);
    history.resolve_pending()?;
    let mut zones = history.observed_zones()?;
    // A completed write that nothing observed is a block by itself.
    for (op_index, operation) in (0_u32..).zip(operations) {
        let is_completed_write = operation.role == Role::Put && !operation.is_pending();
        if is_completed_write && history.value_of(operation.value).observer == NONE {
            let mut zone = Zone::empty();
            zone.add(op_index, operation);
            zones.push(zone);
        }
    }
    Ok(zones)
}

struct RegisterHistory<'a> {
    operations: &'a [Operation],
    code_ids: DenseIds,
    values: Vec<RegisterValue>,
    /// A value that two compare-and-sets replaced, and the second of them.
    replaced_twice: Option<(usize, u32)>,
}

impl<'a> RegisterHistory<'a> {
    fn new(operations: &'a [Operation], initial: i64) -> RegisterHistory<'a> {
        let code_ids = DenseIds::with_capacity(operations.len() / 2 + 1);
        let mut history = RegisterHistory { operations, code_ids, values: Vec::new(), replaced_twice: None };
        history.value_mut(initial).add_writer(INITIAL);
        for (op_index, operation) in (0_u32..).zip(operations) {
            if may_write(operation) {
                history.value_mut(operation.value).add_writer(op_index);
            }
            if let Some(code) = observed_value(operation) {
                history.observe(code, op_index);
            }
        }
        history
    }

    fn value_mut(&mut self, code: i64) -> &mut RegisterValue {
        let value_id = self.code_ids.intern(code) as usize;
        if value_id == self.values.len() {
            self.values.push(RegisterValue::new());
        }
        &mut self.values[value_id]
    }

    fn value_of(&self, code: i64) -> &RegisterValue {
        &self.values
            [self.code_ids.index_of(code).expect("every code of an operation that writes has a number")]
    }

    fn observe(&mut self, code: i64, op_index: u32) {
        let operations = self.operations;
        let operation = &operations[op_index as usize];
        let value = self.value_mut(code);
        value.observer = value.observer.min(op_index);
        if !may_write(operation) {
            value.reads.add(op_index, operation);
        } else if value.replacer == NONE {
            value.replacer = op_index;
        } else {
            let value_id = self.code_ids.intern(code) as usize;
            self.replaced_twice.get_or_insert((value_id, op_index));
        }
    }

    fn row(&self, op_index: u32) -> u32 {
        self.operations[op_index as usize].row
    }

    /// Checks that every observed value has exactly one writer. If that is a pending compare-and-set, it took
    /// effect, so its expected value counts as observed too.
    ///
    /// Suppose that `cas(1, 2)` and `cas(2, 3)` are pending, and a read returned 3. Only `cas(2, 3)` writes
    /// 3, so it took effect, and observed 2. That puts 2 on the worklist, which proves `cas(1, 2)` in turn.
    ///
    /// A value without a writer is a violation in any case. Two replacements of a value are one only if it
    /// was written once, so `replaced_twice` is reported last, when no observed value has several writers.
    fn resolve_pending(&mut self) -> Result<(), Verdict> {
        let mut is_ambiguous = false;
        let mut worklist: Vec<usize> =
            (0..self.values.len()).filter(|&value_id| self.values[value_id].observer != NONE).collect();
        while let Some(value_id) = worklist.pop() {
            let RegisterValue { writer, writer_count, observer, .. } = self.values[value_id];
            if writer_count == 0 {
                return Err(Verdict::Violated(Rule::Unwritten, vec![self.row(observer)]));
            }
            if writer_count > 1 {
                is_ambiguous = true;
                continue;
            }
            if writer < INITIAL && self.operations[writer as usize].is_pending() {
                let cas = self.operations[writer as usize];
                if cas.role == Role::CompareAndSet {
                    let was_unobserved = self.value_mut(cas.expected).observer == NONE;
                    self.observe(cas.expected, writer);
                    if was_unobserved {
                        worklist.push(self.code_ids.intern(cas.expected) as usize);
                    }
                }
            }
        }
        if is_ambiguous {
            return Err(Verdict::NotApplicable);
        }
        match self.replaced_twice {
            Some((value_id, op_index)) => {
                let rows = vec![self.row(self.values[value_id].replacer), self.row(op_index)];
                Err(Verdict::Violated(Rule::TakenTwice, rows))
            }
            None => Ok(()),
        }
    }

    fn observed_zones(&self) -> Result<Vec<Zone>, Verdict> {
        let mut zones = Vec::with_capacity(self.values.len());
        let mut visited = vec![false; self.values.len()];
        for (value_id, value) in self.values.iter().enumerate() {
            // A block begins with the initial value or a plain write. A compare-and-set continues a block.
            let is_root = value.writer >= INITIAL || self.operations[value.writer as usize].role == Role::Put;
            if value.observer != NONE && is_root {
                zones.push(self.chain_zone(value_id, &mut visited)?);
            }
        }
        // A value that no chain from a write reaches can only come from a cycle of compare-and-sets.
        match (0..self.values.len())
            .find(|&value_id| self.values[value_id].observer != NONE && !visited[value_id])
        {
            Some(value_id) => Err(self.cycle_violation(value_id)),
            None => Ok(zones),
        }
    }

    /// Computes the zone of the block that begins with the write of the value `root`, and marks its values as
    /// visited. Fails if an operation completes before an earlier one of the block is invoked.
    ///
    /// Each round of the loop adds a writer, and then the reads of its value. For block A at the top, the
    /// first round adds `write(1)` and the read of 1. The replacer of 1 is the next writer, so the second
    /// round adds `cas(1, 2)` and the read of 2. Nothing replaced 2, which ends the loop.
    ///
    /// `zone` thus always covers the operations that must precede the next ones. A failure in the first round
    /// is a read before its write (`Rule::Early`), and a later one a chain out of order (`Rule::Chain`).
    fn chain_zone(&self, root: usize, visited: &mut [bool]) -> Result<Zone, Verdict> {
        let mut zone = Zone::empty();
        let (mut value_id, mut writer) = (Some(root), self.values[root].writer);
        let mut rule = Rule::Early;
        while writer != NONE {
            // `get` fails for `INITIAL`, which is no operation.
            let operation = self.operations.get(writer as usize);
            if let Some(operation) = operation {
                self.check_real_time(rule, Event::new(operation.returned, writer), &zone)?;
                zone.add(writer, operation);
            } else {
                zone.merge(&Zone::initial());
            }
            // `value_id` is `None` if nothing observed the value of this writer. The chain then ends with it.
            let Some(value) = value_id.map(|value_id| &self.values[value_id]) else { break };
            visited[value_id.unwrap_or(root)] = true;
            self.check_real_time(rule, value.reads.first_return, &zone)?;
            zone.merge(&value.reads);
            (writer, rule) = (value.replacer, Rule::Chain);
            value_id = self
                .operations
                .get(writer as usize)
                .and_then(|replacer| self.code_ids.index_of(replacer.value));
            value_id = value_id.filter(|&value_id| self.values[value_id].observer != NONE);
        }
        Ok(zone)
    }

    /// Fails with `rule` if a completion precedes an invocation of the operations that must come `before` it.
    fn check_real_time(&self, rule: Rule, completion: Event, before: &Zone) -> Result<(), Verdict> {
        let invocation = before.last_invocation;
        if completion.position >= invocation.position {
            return Ok(());
        }
        Err(Verdict::Violated(rule, vec![self.row(invocation.op_index), self.row(completion.op_index)]))
    }

    /// Reports the cycle of compare-and-sets through a value, such as `cas(1, 2)` and `cas(2, 1)` without a
    /// write of either value. It goes from each value to the one that its writer expected.
    fn cycle_violation(&self, start: usize) -> Verdict {
        let mut rows = Vec::new();
        let mut value_id = start;
        loop {
            let writer = self.values[value_id].writer;
            rows.push(self.row(writer));
            value_id = match self.code_ids.index_of(self.operations[writer as usize].expected) {
                Some(before) if before != start && rows.len() < self.values.len() => before,
                _ => return Verdict::Violated(Rule::Cycle, rows),
            };
        }
    }
}
