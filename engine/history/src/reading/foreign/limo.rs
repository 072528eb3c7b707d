//! Parses the logs of the linearizability checkers Violin and LiMo: calls on one object, in real-time order.
//!
//! ```text
//! # @object atomic-queue
//! [1] call enq(a)           thread 1: enqueue("a")
//! [1] return
//! [2] call deq              thread 2: dequeue() -> nil
//! [2] return empty
//! ```
//!
//! A call without a return stays pending, even if its thread makes further calls. A line `crash` ends all
//! threads, so their pending calls never return.

use std::collections::HashMap;

use super::InterruptPoller;
use super::text::{Lines, excerpt, integer, number};
use crate::reading::{Columns, NEVER, NIL, OK, ReadError};

/// Data types: (name in the log, canonical name).
const OBJECTS: [(&str, &str); 6] = [
    ("queue", "queue"),
    ("stack", "stack"),
    ("set", "set"),
    ("deque", "deque"),
    ("priority-queue", "priority-queue"),
    ("pqueue", "priority-queue"),
];

/// Methods: (name in the log, canonical name, whether it takes an argument).
const CALLS: [(&str, &str, bool); 17] = [
    ("enq", "enqueue", true),
    ("enqueue", "enqueue", true),
    ("deq", "dequeue", false),
    ("dequeue", "dequeue", false),
    ("push", "push", true),
    ("pop", "pop", false),
    ("peek", "peek", false),
    ("top", "peek", false),
    ("contains", "contains", true),
    ("push_front", "push_front", true),
    ("push_back", "push_back", true),
    ("pop_front", "pop_front", false),
    ("pop_back", "pop_back", false),
    ("peek_front", "peek_front", false),
    ("peek_back", "peek_back", false),
    ("insert", "insert", true),
    ("poll", "poll", false),
];

/// Alternative method names that some logs use for queues and stacks.
const QUEUE_CALLS: [(&str, &str, bool); 2] = [("add", "enqueue", true), ("remove", "dequeue", false)];
const STACK_CALLS: [(&str, &str, bool); 2] = [("add", "push", true), ("remove", "pop", false)];
const SET_CALLS: [(&str, &str, bool); 3] =
    [("add", "add", true), ("insert", "add", true), ("remove", "remove", true)];

struct Pending {
    row: usize,
    takes_argument: bool,
    /// The result, in logs that record it on the call line, as in `[2] call deq(a)`.
    logged_result: Option<i64>,
}

pub fn read(file: &[u8], poller: &InterruptPoller) -> Result<Columns, ReadError> {
    let mut history = Columns::default();
    let mut pending: HashMap<i64, Pending> = HashMap::new();
    let mut position = 0; // the number of calls and returns so far
    let mut abandoned_calls = 0;
    let mut lines = Lines::new(file);
    while let Some(line) = lines.next() {
        poller.tick()?;
        if line.is_empty() {
            continue;
        }
        if let Some(comment) = line.strip_prefix(b"#") {
            if let Some(name) = comment.trim_ascii_start().strip_prefix(b"@object") {
                history.datatype = find_data_type(name).ok_or_else(|| {
                    lines.error_here(format!("unknown object type: {}", excerpt(name.trim_ascii())))
                })?;
            }
            continue;
        }
        if line == b"crash" {
            pending.clear();
            continue;
        }
        let syntax_error =
            || lines.error_here(format!("expected an event such as `[1] call push(2)`: {}", excerpt(line)));
        let (thread, event, rest) = split_line(line).ok_or_else(syntax_error)?;
        if event == b"call" {
            let pending_call = parse_call(&mut history, thread, rest, lines.number)
                .map_err(|message| lines.error_here(message))?;
            history.invoked.push(position);
            // A new call replaces the thread's pending one, which then never returns.
            abandoned_calls += u64::from(pending.insert(thread, pending_call).is_some());
        } else if event == b"return" {
            let Some(pending_call) = pending.remove(&thread) else {
                return Err(lines.error_here(format!("thread {thread} returns without a call")));
            };
            let logged_result =
                parse_value(&mut history, rest).map_err(|message| lines.error_here(message))?;
            history.outcome[pending_call.row] = OK;
            history.returned[pending_call.row] = position;
            // Of the calls with an argument, only those of a set have a result.
            let function = history.functions[history.function[pending_call.row] as usize].as_str();
            if !pending_call.takes_argument || matches!(function, "contains" | "add" | "remove") {
                history.result[pending_call.row] =
                    logged_result.or(pending_call.logged_result).unwrap_or(NIL);
            }
        } else {
            return Err(syntax_error());
        }
        position += 1;
    }
    history.count("calls given up", abandoned_calls);
    Ok(history)
}

fn find_data_type(name: &[u8]) -> Option<String> {
    let name = std::str::from_utf8(name.trim_ascii()).ok()?;
    let name = name.strip_prefix("atomic-").unwrap_or(name);
    let found = OBJECTS.iter().find(|(known, _)| *known == name);
    found.map(|(_, canonical_name)| (*canonical_name).to_owned())
}

/// Splits a line into the thread, the event type (`call` or `return`) and the remainder.
fn split_line(line: &[u8]) -> Option<(i64, &[u8], &[u8])> {
    let line = line.strip_prefix(b"[")?;
    let close = line.iter().position(|&b| b == b']')?;
    // A thread's number is used as its code, and only an integer below 2^60 is its own code.
    let thread = number(&line[..close]).filter(|&thread| (0..1 << 60).contains(&thread))?;
    let rest = line[close + 1..].trim_ascii_start();
    let end = rest.iter().position(u8::is_ascii_whitespace).unwrap_or(rest.len());
    Some((thread, &rest[..end], rest[end..].trim_ascii()))
}

/// Parses a call such as `enq(a)`, and appends its row, which is indeterminate until it returns.
fn parse_call(history: &mut Columns, thread: i64, text: &[u8], line: u64) -> Result<Pending, String> {
    let end = text.iter().position(|b| !b.is_ascii_alphabetic() && *b != b'_').unwrap_or(text.len());
    let name = String::from_utf8_lossy(&text[..end]).to_ascii_lowercase();
    let type_specific: &[_] = match history.datatype.as_str() {
        "queue" => &QUEUE_CALLS,
        "stack" => &STACK_CALLS,
        "set" => &SET_CALLS,
        _ => &[],
    };
    let found = type_specific.iter().chain(&CALLS).find(|(known, _, _)| *known == name);
    let &(_, canonical_name, takes_argument) =
        found.ok_or_else(|| format!("unknown call: {}", excerpt(text)))?;
    let argument = parse_value(history, &text[end..])?;
    if takes_argument && argument.is_none() {
        return Err(format!("{name} needs a value"));
    }
    let function = history.intern_function(canonical_name);
    let row =
        history.push_row(thread, function, NIL, argument.filter(|_| takes_argument).unwrap_or(NIL), line);
    history.returned.push(NEVER);
    Ok(Pending { row, takes_argument, logged_result: if takes_argument { None } else { argument } })
}

/// Parses a value, ignoring enclosing parentheses, and returns its code; `None` for a missing value or
/// `empty`.
fn parse_value(history: &mut Columns, text: &[u8]) -> Result<Option<i64>, String> {
    let mut token = text.trim_ascii();
    while let Some(inside) = token.strip_prefix(b"(") {
        let Some(inside) = inside.strip_suffix(b")") else {
            return Err(format!("unclosed parenthesis: {}", excerpt(text)));
        };
        token = inside.trim_ascii();
    }
    match token {
        b"" | b"empty" | b"Empty" => return Ok(None),
        b"true" => return Ok(Some(history.pool.boolean(true))),
        b"false" => return Ok(Some(history.pool.boolean(false))),
        _ => {}
    }
    if let Some(code) = integer(&mut history.pool, token) {
        return Ok(Some(code));
    }
    if token.iter().any(|b| b"() \t".contains(b)) {
        return Err(format!("expected one value: {}", excerpt(text)));
    }
    let text = std::str::from_utf8(token).map_err(|_| "a value that is not UTF-8".to_owned())?;
    Ok(Some(history.pool.text(text)))
}
