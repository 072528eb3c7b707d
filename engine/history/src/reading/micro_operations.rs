//! The kinds of micro-operations of a transaction, such as `["append", "x", 1]`.
//!
//! The numbers must match `dscheck.histories.history`, which says what each kind does.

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
