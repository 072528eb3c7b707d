//! Checks linearizability with the algorithm of a data type, key by key.
//!
//! ```text
//! row  key  call            invoked  returned
//! 0    x    write(1)        1        2
//! 1    y    write(7)        3        4
//! 2    x    read() -> nil   5        6
//! ```
//!
//! `partition_by_key` makes one `ObjectHistory` of rows 0 and 2, and another of row 1. `ObjectHistory::check`
//! then finds that x is violated and accepts y. This is valid because a history is linearizable exactly if
//! the history of each object is.

use dscheck_util::dense_ids::DenseIds;

pub use super::collections::{Compounds, Discipline};
use super::history::{Operation, Response, Role, assign_positions};
use super::verdict::Verdict;
use super::witness::{self, Checker, Grouping, HasTime, Witness};
use super::{collections, grouping, registers};
use crate::reading::NIL;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum DataType {
    Register,
    Collection(Discipline),
    Set,
    Lock,
}

pub struct CheckOptions<'a> {
    pub data_type: DataType,
    /// Per function: its role, or `None` if the data type does not support it.
    pub roles: Vec<Option<Role>>,
    /// The code of every register's initial value.
    pub initial: i64,
    pub true_code: i64,
    pub false_code: i64,
    /// The items of lists and sets, such as the argument `[expected, new]` of a compare-and-set.
    pub compounds: Compounds<'a>,
}

/// A recorded operation that took effect or may have.
#[derive(Clone, Copy)]
pub struct HistoryRow {
    /// Its index in the history.
    pub number: u32,
    /// An index into `CheckOptions::roles`.
    pub function: u16,
    pub is_pending: bool,
    pub key: i64,
    pub argument: i64,
    pub result: i64,
    /// Event positions in the whole history.
    pub invoked: i64,
    pub returned: i64,
}

#[derive(Default)]
pub struct ObjectHistory {
    pub key: i64,
    operations: Vec<Operation>,
    /// Per operation: its `invoked` and `returned`, until `check` numbers the object's own events.
    times: Vec<(i64, i64)>,
    has_unsupported_call: bool,
}

/// Groups rows by key, in order of first appearance.
pub fn partition_by_key(
    rows: impl Iterator<Item = HistoryRow>,
    options: &CheckOptions,
) -> Vec<ObjectHistory> {
    let mut keys = DenseIds::default();
    let mut objects: Vec<ObjectHistory> = Vec::new();
    for row in rows {
        let object_id = keys.intern(row.key) as usize;
        if object_id == objects.len() {
            objects.push(ObjectHistory { key: row.key, ..ObjectHistory::default() });
        }
        let object = &mut objects[object_id];
        match decode_operation(&row, options) {
            Some(operation) => {
                object.operations.push(operation);
                object.times.push((row.invoked, row.returned));
            }
            None => object.has_unsupported_call = true,
        }
    }
    objects
}

/// Converts a row. Returns `None` if the algorithm supports no such function, argument or result.
///
/// The operation's `value` is the one that it is about. It comes from the argument or from the result:
///
/// ```text
/// data type   call                    value      the result of a completed call must be
/// set         scan() -> s             s          anything
/// set         contains(x)             x          a Boolean
/// set         add(x), remove(x)       x          a Boolean or nil
/// lock        acquire(), release()    NIL        a Boolean or nil
/// others      cas([expected, new])    new        anything
/// others      put(x)                  x          anything
/// others      read(), take() -> x     x          anything
/// ```
///
/// The event positions are left 0, for `assign_positions` to fill in.
fn decode_operation(row: &HistoryRow, options: &CheckOptions) -> Option<Operation> {
    let role = options.roles.get(usize::from(row.function)).copied().flatten()?;
    let response = match row.result {
        _ if row.is_pending => Response::Pending,
        result if result == options.true_code => Response::True,
        result if result == options.false_code => Response::False,
        _ => Response::Done,
    };
    let is_boolean_or_pending = row.is_pending || response != Response::Done;
    // Only a compare-and-set has an expected value.
    let (expected, value) = match (options.data_type, role) {
        (DataType::Set, Role::Scan) => (0, row.result),
        (DataType::Set, Role::Read) => is_boolean_or_pending.then_some((0, row.argument))?,
        (DataType::Set, _) => (is_boolean_or_pending || row.result == NIL).then_some((0, row.argument))?,
        (DataType::Lock, _) => (is_boolean_or_pending || row.result == NIL).then_some((0, NIL))?,
        (_, Role::CompareAndSet) => match options.compounds.items(row.argument)? {
            &[expected, value] => (expected, value),
            _ => return None,
        },
        (_, Role::Put) => (0, row.argument),
        (_, Role::Read | Role::Take | Role::Scan) => (0, row.result),
    };
    Some(Operation { row: row.number, invoked: 0, returned: 0, role, response, value, expected })
}

impl ObjectHistory {
    pub fn len(&self) -> usize {
        self.operations.len()
    }

    /// `has_time` returns false after the time limit.
    pub fn check(&mut self, options: &CheckOptions, has_time: HasTime) -> ObjectResult {
        if self.has_unsupported_call || !has_time() {
            return ObjectResult::NotApplicable;
        }
        assign_positions(&mut self.operations, &std::mem::take(&mut self.times));
        let checker: Checker = &|operations| match options.data_type {
            DataType::Register => registers::check(operations, options.initial),
            DataType::Set => collections::check_set(operations, options.compounds),
            DataType::Lock => collections::check_lock(operations),
            DataType::Collection(discipline) => collections::check(operations, discipline),
        };
        let grouping: Option<Grouping> = match options.data_type {
            DataType::Register => Some(grouping::group_register),
            DataType::Set if self.operations.iter().all(|o| o.role != Role::Scan) => {
                Some(grouping::group_set)
            }
            DataType::Set | DataType::Lock => None,
            DataType::Collection(_) => Some(grouping::group_collection),
        };
        match checker(&self.operations) {
            Verdict::Accepted => ObjectResult::Accepted,
            Verdict::NotApplicable => ObjectResult::NotApplicable,
            Verdict::Violated(rule, rows) => {
                let witness = witness::build_witness(&self.operations, checker, grouping, has_time);
                ObjectResult::Violated(witness.unwrap_or_else(|| Witness::unminimized(rule, rows)))
            }
        }
    }
}

pub enum ObjectResult {
    Accepted,
    Violated(Witness),
    /// The algorithm cannot decide the object.
    NotApplicable,
}
