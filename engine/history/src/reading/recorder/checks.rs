//! Rejects an event that contradicts the earlier ones: for example, a completion of `read` by a process that
//! has invoked `write`, or an event without a time after events with one.

use super::{Order, Payload, RawEvent, Recorder};
use crate::reading::error::{ErrorKind, ReadError, show};
use crate::reading::index_gaps::IndexGaps;
use crate::reading::pool::NIL;

impl Recorder {
    pub(super) fn check_line_style(&mut self, whole: bool, line: u64) -> Result<(), ReadError> {
        if *self.has_whole_operations.get_or_insert(whole) != whole {
            let message = "events (invoke, ok, ...) and whole operations (call, return) in one history";
            return Err(ReadError::line(line, message).fix("record all operations in one of the two ways"));
        }
        Ok(())
    }

    pub(super) fn check_index(&mut self, event: &RawEvent) -> Result<(), ReadError> {
        let Some(index) = event.index else { return Ok(()) };
        // `before` is the previous index of the same process. A process's first event has `None`, and if it
        // repeats the history's first index, each process is taken to number its own events. An event without
        // a process must not cause that, so it gets an index that is below all others.
        let before = match event.process {
            Some(process) => self.processes.state_mut(process).index.replace(index),
            None => Some(i64::MIN),
        };
        self.event_indices.check(index, before, event.line)?;
        if self.event_indices.by_process {
            self.columns.index_gaps = IndexGaps::default();
        } else {
            self.columns.index_gaps.add_event(index, self.next_position);
        }
        Ok(())
    }

    /// Checks that all events have a time or none has, and with `Order::Checked` that times never decrease.
    pub(super) fn check_time(&mut self, event: &RawEvent) -> Result<(), ReadError> {
        let has_time = event.time.is_some();
        if *self.has_times.get_or_insert(has_time) != has_time {
            let message = if has_time { "the event has a time" } else { "the event has no time" };
            let message = format!("{message}, unlike the earlier events");
            return Err(ReadError::line(event.line, message).fix("give all events a time, or none"));
        }
        let Some(time) = event.time else { return Ok(()) };
        if time < self.last_time && self.order == Order::Checked {
            let message = format!("time runs backwards: {time} comes after {}", self.last_time);
            let fix = "if the times are right, read with {order=time}; \
                       if the lines are in the right order, {order=line}";
            return Err(ReadError::line(event.line, message).fix(fix).kind(ErrorKind::TimeOrder));
        }
        self.last_time = self.last_time.max(time);
        Ok(())
    }

    /// Makes `event` the last one of its process, with this `pending` row. Its time must not be earlier.
    pub(super) fn advance_process(
        &mut self,
        process: i64,
        pending: u32,
        event: &RawEvent,
    ) -> Result<(), ReadError> {
        let (state, time) = (self.processes.state_mut(process), event.time.unwrap_or(i64::MIN));
        if time < state.time {
            let (name, line, last) = (show(&self.columns.pool, process), state.line, state.time);
            let message =
                format!("time runs backwards in process {name}: {time}, but its line {line} has {last}");
            return Err(ReadError::line(event.line, message).kind(ErrorKind::ProcessTimeOrder));
        }
        (state.pending, state.line, state.time) = (pending, event.line, time);
        Ok(())
    }

    /// Checks that a completion has the same function, key and argument as the invocation in `row`.
    ///
    /// The completion may omit any of them. If only the completion has a key, the row gets that key.
    pub(super) fn check_matches_invocation(&mut self, row: usize, event: &RawEvent) -> Result<(), ReadError> {
        let columns = &mut self.columns;
        let line = columns.line[row];
        if let Some(function) = event.function.filter(|&function| function != columns.function[row]) {
            let name = |number: u16| &columns.functions[number as usize];
            let (actual, expected) = (name(function), name(columns.function[row]));
            let message = format!("a return of {actual}, but the invocation in line {line} is {expected}");
            return Err(ReadError::line(event.line, message));
        }
        if let Some(key) = event.key.filter(|&key| key != columns.key[row]) {
            if columns.key[row] != NIL {
                let (actual, expected) = (show(&columns.pool, key), show(&columns.pool, columns.key[row]));
                let message = format!(
                    "a return under key {actual}, but it was invoked in line {line} under {expected}"
                );
                return Err(ReadError::line(event.line, message));
            }
            columns.key[row] = key;
        }
        if let Payload::Code(argument) = event.argument
            && argument != columns.argument[row]
        {
            let actual = show(&columns.pool, argument);
            let expected = show(&columns.pool, columns.argument[row]);
            let message =
                format!("a return with argument {actual}, but it was invoked in line {line} with {expected}");
            return Err(ReadError::line(event.line, message));
        }
        Ok(())
    }
}
