//! The micro-operations of a transaction, such as `["append", "x", 1]`.
//!
//! The numbers must match `dscheck.histories.history`, which says what each kind does.

use super::error::ReadError;
use super::pool::NIL;

/// The kind, the key and the value.
pub type MicroOp = (u8, i64, i64);

pub const READ: u8 = 0;
pub const WRITE: u8 = 1;
pub const APPEND: u8 = 2;
pub const INCREMENT: u8 = 3;
pub const ADD: u8 = 4;
pub const DELETE: u8 = 5;
pub const SCAN: u8 = 6;

/// Returns the kind for a micro-operation name, native or from a Jepsen workload.
pub fn kind(name: &[u8]) -> Option<u8> {
    match name {
        b"r" | b"read" => Some(READ),
        b"w" | b"write" | b"insert" => Some(WRITE),
        b"append" => Some(APPEND),
        b"inc" | b"increment" => Some(INCREMENT),
        b"add" => Some(ADD),
        b"delete" => Some(DELETE),
        b"scan" | b"rp" => Some(SCAN),
        _ => None,
    }
}

/// Checks that the completion in `line` has the micro-operations of its invocation, in order. It may add
/// others, and fill in what was read, and any nil. `dscheck.histories.building` has the same rule.
pub fn check_completion(
    mut invoked: impl Iterator<Item = MicroOp>,
    completed: &[MicroOp],
    line: u64,
) -> Result<(), ReadError> {
    let mut rest = completed.iter();
    let is_missing = |(kind, key, value): MicroOp| {
        let is_open = value == NIL || kind == READ || kind == SCAN;
        !rest.any(|&(new_kind, new_key, new_value)| {
            kind == new_kind && (key == NIL || key == new_key) && (is_open || value == new_value)
        })
    };
    let Some(missing) = invoked.position(is_missing) else { return Ok(()) };
    let message = format!("the transaction is ok, but differs from its invocation at step {}", missing + 1);
    let fix = "if the system replied so, that is its bug; if the steps are not known in advance, \
               list them only in the completion";
    Err(ReadError::line(line, message).fix(fix))
}
