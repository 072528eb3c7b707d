//! Pairs the invocations and completions that name no process.
//!
//! Each such invocation gets a process of its own. A completion belongs to one of the pending calls of its
//! function. If there are several, it must repeat the argument or the micro-operations of exactly one: while
//! `write(1)` and `write(2)` are pending, a completion of `write` with the value 2 belongs to the second.

use super::{Payload, RawEvent, Recorder, missing_process_error};
use crate::reading::error::ReadError;
use crate::reading::micro_operations::check_completion;

/// A completion without a process is compared with each pending call of its function that has none either.
/// With this many such calls, the completion is an error instead.
const MAX_ANONYMOUS_PENDING: usize = 1000;

impl Recorder {
    pub(super) fn invoke_anonymously(&mut self, event: &RawEvent) -> Result<(), ReadError> {
        let process = self.new_anonymous_process();
        let row = self.columns.process.len() as u32;
        self.invoke(process, event)?;
        self.anonymous.entry(self.columns.function[row as usize]).or_default().push(row);
        Ok(())
    }

    pub(super) fn new_anonymous_process(&mut self) -> i64 {
        let name = format!("unknown {}", self.columns.process.len() + 1);
        self.columns.pool.text(&name)
    }

    /// Returns the process of the pending invocation that matches a completion without a process.
    pub(super) fn match_anonymous_return(&mut self, event: &RawEvent) -> Result<i64, ReadError> {
        let function = match event.function {
            None if event.result == Payload::Micros => self.function("txn")?,
            function => function.ok_or_else(|| missing_process_error(event.line))?,
        };
        let pending = self.anonymous.get(&function).map_or(&[][..], Vec::as_slice);
        let at = match (pending.len(), event.result) {
            (MAX_ANONYMOUS_PENDING.., _) => return Err(missing_process_error(event.line)),
            (0, _) => return Err(ReadError::line(event.line, "a return without invoke")),
            (1, _) => 0,
            (_, result) => {
                let is_match = |row: &u32| match result {
                    Payload::Code(value) => self.columns.argument[*row as usize] == value,
                    Payload::Micros => {
                        let invoked = self.invoked_micro_ops(*row as usize);
                        invoked.len() == self.micro_ops.len()
                            && check_completion(invoked, &self.micro_ops, event.line).is_ok()
                    }
                    Payload::Nothing => false,
                };
                match pending.iter().filter(|row| is_match(row)).count() {
                    1 => pending.iter().position(is_match).unwrap_or(0),
                    _ => return Err(missing_process_error(event.line)),
                }
            }
        };
        let row = self.anonymous.entry(function).or_default().remove(at);
        Ok(self.columns.process[row as usize])
    }
}
