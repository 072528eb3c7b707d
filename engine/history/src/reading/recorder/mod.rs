//! Pairs invocations and completions into operations, and rejects malformed histories.
//!
//! ```text
//! event                        effect on the columns
//! ann invokes write(5)         row 0 is added: invoked 0, outcome INFO
//! bob invokes read             row 1 is added: invoked 1, outcome INFO
//! bob returns ok with 5        row 1: returned 2, outcome OK, result 5
//! ```
//!
//! A row is indeterminate (INFO) until its completion arrives, so ann's write stays so. A process has at most
//! one pending operation.
//!
//! The parsers call `record_event` for each event, or `record_operation` for a whole operation. `finish` (in
//! `arrange`) then returns the columns.
//!
//! * `checks`: compares an event with the earlier ones.
//! * `anonymous`: pairs the events that name no process.

mod anonymous;
mod checks;

use std::collections::HashMap;

use super::columns::{Columns, FAIL, INFO, NEVER, Note, OK};
use super::error::{ErrorKind, ReadError, show};
use super::micro_operations::{MicroOp, READ, SCAN, check_completion};
use super::pool::NIL;
use super::processes::{Indices, NONE, Processes};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Phase {
    Invoke,
    Return(u8),
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Payload {
    Nothing,
    Code(i64),
    /// Micro-operations, stored in `Recorder::micro_ops`.
    Micros,
}

pub struct RawEvent {
    pub line: u64,
    /// `None` if the event has no process field.
    pub process: Option<i64>,
    pub function: Option<u16>,
    pub key: Option<i64>,
    pub argument: Payload,
    pub result: Payload,
    /// The code of the error text, or NIL. Replaces the result unless the outcome is OK.
    pub error: i64,
    pub time: Option<i64>,
    /// The field `index`, by which Jepsen numbers its events.
    pub index: Option<i64>,
    /// The database's start and commit timestamps of a transaction, each NEVER if it is missing.
    pub stamps: (i64, i64),
    /// The entry for `Columns::extra`.
    pub extra: i64,
}

/// How events are ordered.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Order {
    /// By line; times that contradict the line order are an error.
    Checked,
    /// By line; times are only checked within each process.
    Lines,
    /// By time; `finish` sorts the rows.
    Times,
}

pub struct Recorder {
    pub columns: Columns,
    pub order: Order,
    /// The micro-operations of the next event to be recorded.
    pub micro_ops: Vec<MicroOp>,
    /// Whether micro-operations are called `read` and `write`, rather than `r` and `w`.
    pub long_names: bool,
    /// Whether some transaction was recorded as `[key micro-operations]`.
    pub has_keyed_transactions: bool,
    /// Whether the file may begin in mid-run, so that the first event of a process may be a completion.
    pub is_excerpt: bool,
    /// The (start, count) of each row's entries in the `micro_` columns; empty if there are no transactions.
    pub(super) spans: Vec<(u64, u32)>,
    /// Whether lines hold whole operations rather than events; `None` before the first.
    pub(super) has_whole_operations: Option<bool>,
    /// The field `index` of each whole operation that has one. `finish` checks that they are distinct.
    pub(super) indices: Vec<i64>,
    names: HashMap<Box<[u8]>, u16>,
    pub(super) processes: Processes,
    /// For each function, the pending rows whose invocation named no process.
    pub(super) anonymous: HashMap<u16, Vec<u32>>,
    next_position: i64,
    /// Whether the events have times; `None` before the first.
    has_times: Option<bool>,
    /// The greatest time of any event so far.
    last_time: i64,
    /// With `FormatOptions::fractional_times`: the unit of the times so far, as in `numbers::nanoseconds`.
    pub(super) time_unit: Option<i64>,
    pub(super) event_indices: Indices,
    pub(super) has_header: bool,
}

impl Recorder {
    pub fn new(order: Order) -> Self {
        Self {
            columns: Columns::default(),
            order,
            micro_ops: Vec::new(),
            long_names: false,
            has_keyed_transactions: false,
            is_excerpt: false,
            spans: Vec::new(),
            has_whole_operations: None,
            indices: Vec::new(),
            names: HashMap::new(),
            processes: Processes::default(),
            anonymous: HashMap::new(),
            next_position: 0,
            has_times: None,
            last_time: i64::MIN,
            time_unit: None,
            event_indices: Indices::default(),
            has_header: false,
        }
    }

    pub(crate) fn record_event(&mut self, phase: Phase, event: &RawEvent) -> Result<(), ReadError> {
        self.check_line_style(false, event.line)?;
        self.check_index(event)?;
        self.check_time(event)?;
        // Jepsen gives the index 0 to the first event of a run.
        if self.columns.process.is_empty() && event.index == Some(0) {
            self.is_excerpt = false;
        }
        self.pair_event(phase, event).map_err(|error| self.columns.index_gaps.explain(error))
    }

    fn pair_event(&mut self, phase: Phase, event: &RawEvent) -> Result<(), ReadError> {
        // Some files list only the completions of their transactions. Such a file is recognised by its first
        // event, and `unordered` is set from then on.
        let has_no_invocations = self.columns.process.is_empty() || self.columns.unordered;
        match (phase, event.process) {
            (Phase::Return(outcome), Some(process)) if self.began_earlier(process) => {
                self.record_earlier_call(process, outcome, event)
            }
            (Phase::Return(outcome), _) if has_no_invocations && event.result == Payload::Micros => {
                self.record_lone_completion(outcome, event)
            }
            (Phase::Invoke, _) if self.columns.unordered => {
                let message = "found an invocation, but the earlier transactions have none";
                let error = ReadError::line(event.line, message).fix("record all invocations, or none");
                Err(error.kind(ErrorKind::NoInvocation))
            }
            (Phase::Invoke, Some(process)) => self.invoke(process, event),
            (Phase::Return(outcome), Some(process)) => self.respond(process, outcome, event),
            (Phase::Invoke, None) => self.invoke_anonymously(event),
            (Phase::Return(outcome), None) => {
                let process = self.match_anonymous_return(event)?;
                self.respond(process, outcome, event)
            }
        }
    }

    /// Records a whole operation, invoked at `event.time` and completed at `end` (NEVER if unknown).
    ///
    /// It gets no positions here. `finish` derives those from the times of all operations.
    pub(crate) fn record_operation(
        &mut self,
        event: &RawEvent,
        end: i64,
        outcome: u8,
    ) -> Result<(), ReadError> {
        self.check_line_style(true, event.line)?;
        if let Some(index) = event.index {
            self.indices.push(index);
        }
        let begin =
            event.time.ok_or_else(|| ReadError::line(event.line, "the time of the call is missing"))?;
        if end < begin {
            let message = format!("time runs backwards: it returned at {end} and was called at {begin}");
            return Err(ReadError::line(event.line, message));
        }
        let process = event.process.ok_or_else(|| missing_process_error(event.line))?;
        let row = self.push(process, event)?;
        let result = if outcome == OK { code(event.result) } else { event.error };
        self.columns.outcome[row] = outcome;
        self.columns.result[row] = result;
        self.columns.return_time[row] = if outcome == INFO { NEVER } else { end };
        Ok(())
    }

    pub(crate) fn function(&mut self, name: &str) -> Result<u16, ReadError> {
        // Most histories have few functions, so a linear search is faster than hashing.
        let mut first = self.columns.functions.iter().take(8);
        if let Some(number) = first.position(|known| known == name) {
            return Ok(number as u16);
        }
        if let Some(&number) = self.names.get(name.as_bytes()) {
            return Ok(number);
        }
        let number = u16::try_from(self.columns.functions.len())
            .map_err(|_| ReadError::at(0, "more than 65,536 different functions"))?;
        self.columns.functions.push(name.into());
        self.names.insert(Box::from(name.as_bytes()), number);
        Ok(number)
    }

    pub(crate) fn header(&mut self, line: u64) -> Result<(), ReadError> {
        let is_first = self.columns.process.is_empty() && self.columns.notes.is_empty();
        if !is_first || std::mem::replace(&mut self.has_header, true) {
            return Err(ReadError::line(line, "a header after the first line")
                .fix("a file has one header, at its top"));
        }
        Ok(())
    }

    pub(crate) fn pending_function(&mut self, process: Option<i64>) -> Option<u16> {
        let pending = process.map_or(NONE, |process| self.processes.state_mut(process).pending);
        self.columns.function.get(pending as usize).copied()
    }

    pub(crate) fn pending_argument(&mut self, process: Option<i64>) -> Option<i64> {
        let pending = process.map_or(NONE, |process| self.processes.state_mut(process).pending);
        self.columns.argument.get(pending as usize).copied()
    }

    /// Whether the process has a pending call, whose invocation says what it does. That of a transaction may
    /// leave the steps to its completion.
    pub(crate) fn knows_pending_call(&mut self, process: Option<i64>) -> bool {
        let row = process.map_or(NONE, |process| self.processes.state_mut(process).pending) as usize;
        self.columns.function.get(row).is_some_and(|&function| {
            self.columns.functions[function as usize] != "txn"
                || self.columns.argument[row] != NIL
                || self.invoked_micro_ops(row).len() > 0
        })
    }

    /// Records a note at the current event position.
    pub(crate) fn note(&mut self, line: u64, phase: &str, name: String, detail: i64, time: Option<i64>) {
        self.columns.index_gaps.add_note();
        let (phase, position) = (phase.to_owned(), self.next_position);
        self.columns.notes.push(Note { line, phase, name, detail, position, time: time.unwrap_or(NEVER) });
    }

    /// Records a transaction of a file that has only completions, and so no real-time order.
    fn record_lone_completion(&mut self, outcome: u8, event: &RawEvent) -> Result<(), ReadError> {
        self.columns.unordered = true;
        let process = event.process.unwrap_or_else(|| self.new_anonymous_process());
        let row = self.push(process, &RawEvent { time: None, ..*event })?;
        self.columns.outcome[row] = outcome;
        self.columns.invoked.push(self.next_position);
        self.columns.returned.push(if outcome == INFO { NEVER } else { self.next_position + 1 });
        self.next_position += 2;
        Ok(())
    }

    /// Returns whether a completion by this process would end a call that began before the excerpt.
    pub(crate) fn began_earlier(&mut self, process: i64) -> bool {
        self.is_excerpt && self.processes.state_mut(process).line == 0
    }

    /// Records a call of which the excerpt has only the completion. In Jepsen, that repeats the argument.
    fn record_earlier_call(&mut self, process: i64, outcome: u8, event: &RawEvent) -> Result<(), ReadError> {
        self.columns.earlier_rows.push(self.columns.process.len() as i64);
        let argument = if event.argument == Payload::Nothing { event.result } else { event.argument };
        self.invoke(process, &RawEvent { argument, ..*event })?;
        self.respond(process, outcome, event)
    }

    /// Appends a row for an invocation, with an indeterminate outcome, and returns its index.
    fn push(&mut self, process: i64, event: &RawEvent) -> Result<usize, ReadError> {
        let row = self.columns.process.len();
        if row >= NONE as usize {
            return Err(ReadError::line(event.line, "more than 4,294,967,294 operations"));
        }
        let function = match (event.function, event.argument, event.result) {
            (Some(function), _, _) => function,
            (None, Payload::Micros, _) | (None, _, Payload::Micros) => self.function("txn")?,
            _ => return Err(ReadError::line(event.line, "the function is missing: the event has no f")),
        };
        let columns = &mut self.columns;
        columns.push_row(process, function, event.key.unwrap_or(NIL), code(event.argument), event.line);
        if let Some(time) = event.time {
            columns.invoke_time.push(time);
            columns.return_time.push(NEVER);
        }
        self.store_stamps(row, event.stamps);
        self.store_extra(row, event.extra);
        if event.argument == Payload::Micros || event.result == Payload::Micros {
            self.store_micro_ops(row);
        } else if !self.spans.is_empty() {
            self.spans.push((0, 0));
        }
        Ok(row)
    }

    fn invoke(&mut self, process: i64, event: &RawEvent) -> Result<(), ReadError> {
        let row = self.columns.process.len();
        let state = self.processes.state_mut(process);
        if state.pending != NONE {
            let (pending, line) = (state.pending as usize, state.line);
            let function = &self.columns.functions[self.columns.function[pending] as usize];
            let process_name = show(&self.columns.pool, process);
            let message = format!(
                "two operations at once in process {process_name}: its {function} of line {line} has not returned yet"
            );
            let fix = "end it with ok, fail or info, or give each thread a process of its own";
            return Err(ReadError::line(event.line, message).fix(fix));
        }
        self.advance_process(process, row as u32, event)?;
        self.push(process, event)?;
        self.columns.invoked.push(self.next_position);
        self.columns.returned.push(NEVER);
        self.next_position += 1;
        Ok(())
    }

    fn respond(&mut self, process: i64, outcome: u8, event: &RawEvent) -> Result<(), ReadError> {
        let state = self.processes.state_mut(process);
        if state.pending == NONE {
            let process_name = show(&self.columns.pool, process);
            let message = format!("a return without invoke: process {process_name} has no pending operation");
            return Err(ReadError::line(event.line, message).kind(ErrorKind::NoInvocation));
        }
        let row = state.pending as usize;
        self.advance_process(process, NONE, event)?;
        self.check_matches_invocation(row, event)?;
        self.columns.outcome[row] = outcome;
        // An indeterminate operation may still take effect later, so its `returned` stays NEVER.
        if outcome != INFO {
            self.columns.returned[row] = self.next_position;
            self.next_position += 1;
            if let Some(time) = event.time {
                self.columns.return_time[row] = time;
            }
        }
        self.store_stamps(row, event.stamps);
        self.store_extra(row, event.extra);
        self.store_result(row, outcome, event)
    }

    /// Stores the result of a completion, or its error if the outcome is not OK.
    ///
    /// A row whose invocation listed micro-operations ("a list" below) has `count > 0`. The cases, in the
    /// order of the `match`, are:
    ///
    /// ```text
    /// completion has   outcome   invocation has   effect
    /// a list           OK        anything         the list is stored; an error if it lacks an invoked step
    /// a list           not OK    no list          the list is stored, since no other is known
    /// a value          OK        no list          the value is the result
    /// no list          OK        a list           that list stays; an error if it has a read or a scan
    /// anything else    not OK    anything         the error text is the result
    /// ```
    ///
    /// If an OK completion has nothing and its invocation has no list, the result stays NIL.
    fn store_result(&mut self, row: usize, outcome: u8, event: &RawEvent) -> Result<(), ReadError> {
        let count = self.invoked_micro_ops(row).len();
        match event.result {
            Payload::Micros if outcome == OK || count == 0 => {
                if self.columns.argument[row] != NIL {
                    let message = "the completion is a transaction, but its invocation is not";
                    return Err(ReadError::line(event.line, message));
                }
                check_completion(self.invoked_micro_ops(row), &self.micro_ops, event.line)?;
                self.warn_of_added_steps(count);
                self.store_micro_ops(row);
            }
            Payload::Code(value) if outcome == OK && count == 0 => self.columns.result[row] = value,
            Payload::Code(_) | Payload::Nothing if outcome == OK => {
                let has_reads = self.invoked_micro_ops(row).any(|(kind, _, _)| kind == READ || kind == SCAN);
                if has_reads {
                    let message = "the transaction is ok, but the values that it read are missing";
                    let fix = "give its micro-operations with their values";
                    return Err(ReadError::line(event.line, message).fix(fix));
                }
            }
            _ if outcome != OK => self.columns.result[row] = event.error,
            _ => {}
        }
        Ok(())
    }

    fn invoked_micro_ops(&self, row: usize) -> impl ExactSizeIterator<Item = MicroOp> {
        let (first, count) = self.spans.get(row).copied().unwrap_or((0, 0));
        let Columns { micro_kind, micro_key, micro_value, .. } = &self.columns;
        (first as usize..first as usize + count as usize)
            .map(|at| (micro_kind[at], micro_key[at], micro_value[at]))
    }

    pub(super) fn warn_of_added_steps(&mut self, invoked_count: usize) {
        let warning = "some transactions completed with more steps than they were invoked with";
        let warnings = &mut self.columns.warnings;
        if (1..self.micro_ops.len()).contains(&invoked_count) && !warnings.iter().any(|old| old == warning) {
            warnings.push(warning.into());
        }
    }

    /// Stores `micro_ops` for a row. They overwrite those of its invocation, if these are equally many.
    fn store_micro_ops(&mut self, row: usize) {
        self.spans.resize(self.columns.process.len(), (0, 0));
        let columns = &mut self.columns;
        let (first, count) = self.spans[row];
        let first = if count > 0 && count as usize == self.micro_ops.len() {
            first as usize
        } else {
            let end = columns.micro_kind.len();
            columns.micro_kind.resize(end + self.micro_ops.len(), 0);
            columns.micro_key.resize(end + self.micro_ops.len(), NIL);
            columns.micro_value.resize(end + self.micro_ops.len(), NIL);
            end
        };
        for (at, &(kind, key, value)) in self.micro_ops.iter().enumerate() {
            columns.micro_kind[first + at] = kind;
            columns.micro_key[first + at] = key;
            columns.micro_value[first + at] = value;
        }
        self.spans[row] = (first as u64, self.micro_ops.len() as u32);
    }

    /// A completion without further fields keeps those of its invocation.
    fn store_extra(&mut self, row: usize, extra: i64) {
        let columns = &mut self.columns;
        if extra != NIL || !columns.extra.is_empty() {
            columns.extra.resize(columns.process.len(), NIL);
        }
        if extra != NIL {
            columns.extra[row] = extra;
        }
    }

    /// Stores the database's timestamps of an event. Where the event has none, the row keeps its own.
    ///
    /// The two columns stay empty until some event has a timestamp.
    fn store_stamps(&mut self, row: usize, (begin, commit): (i64, i64)) {
        let columns = &mut self.columns;
        if (begin, commit) == (NEVER, NEVER) && columns.begin_stamp.is_empty() {
            return;
        }
        for (column, stamp) in [(&mut columns.begin_stamp, begin), (&mut columns.commit_stamp, commit)] {
            column.resize(columns.process.len(), NEVER);
            if stamp != NEVER {
                column[row] = stamp;
            }
        }
    }
}

fn code(payload: Payload) -> i64 {
    if let Payload::Code(code) = payload { code } else { NIL }
}

fn missing_process_error(line: u64) -> ReadError {
    ReadError::line(line, "the process is missing").fix("add a process field that identifies the client")
}

pub fn outcome(name: &[u8]) -> Option<u8> {
    match name {
        b"ok" => Some(OK),
        b"fail" => Some(FAIL),
        b"info" => Some(INFO),
        _ => None,
    }
}
