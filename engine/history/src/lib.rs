//! Checks recorded histories against consistency levels.
//!
//! `reading` parses files into columns. Python (`dscheck.consistency`) chooses a checker, passes it the
//! columns through the bindings, and puts its result into words. The checkers are:
//!
//! * `linearizability`: algorithms for common data types, and a general search for any other;
//! * `isolation`: the isolation levels of transactions;
//! * `sessions`: session guarantees, causal consistency and staleness;
//! * `versioned_kv`: key-value stores with versions, ranges, expiry and watches.
//!
//! They all work on integers:
//!
//! * A *history row* is the index of an operation or transaction in the history. Results name operations by
//!   it.
//! * A key or a value is a *value code* (dictionary encoding): two values have the same code exactly if they
//!   are equal. `NIL` is the code of "no value".
//! * A time, such as `invoked` or `returned`, is usually an *event position*: the rank of an event among all
//!   invocations and completions.
//!
//! ```text
//! row  call           invoked  returned
//! 0    write(1)       1        3
//! 1    read() -> 1    2        4
//! 2    write(2)       5        never
//! ```
//!
//! Here rows 0 and 1 are concurrent, and both precede row 2. Row 2 is *pending*, or *indeterminate*: it may
//! take effect at any time after its invocation, or never. Its result is unknown, and its `returned` is
//! `i64::MAX`.
//!
//! A long computation takes a `Budget` of time and memory, and fails with a `StopReason` when that runs out.

pub mod isolation;
pub mod linearizability;
pub mod reading;
pub mod sessions;
pub mod versioned_kv;
