//! Parses PolyLin's format: a data type, then one completed operation per line (method, value, start, end).
//!
//! ```text
//! # queue
//! enq 5 10 20         enqueue(5), from time 10 to 20
//! deq 5 15 30         dequeue() -> 5
//! deq -1 40 50        dequeue() -> nil: the value -1 means that the object was empty
//! ```
//!
//! The operations of a set have a boolean result after the value. The format has no processes, so each
//! operation gets its own. As in PolyLin, an operation that ends at the instant another starts precedes it,
//! except for sets, where the two overlap.

use super::InterruptPoller;
use super::text::{Lines, excerpt, integer, number};
use crate::reading::{Columns, NIL, OK, ReadError};

/// The methods of a data type: (PolyLin's name, canonical name, whether it takes an argument).
type Methods = &'static [(&'static str, &'static str, bool)];
/// The data types: (PolyLin's name, canonical name, methods).
const OBJECTS: [(&str, &str, Methods); 5] = [
    ("queue", "queue", &[("enq", "enqueue", true), ("deq", "dequeue", false), ("peek", "peek", false)]),
    ("stack", "stack", &[("push", "push", true), ("pop", "pop", false), ("peek", "peek", false)]),
    (
        "pqueue",
        "priority-queue",
        &[("insert", "insert", true), ("poll", "poll", false), ("peek", "peek", false)],
    ),
    ("set", "set", &[("insert", "add", true), ("remove", "remove", true), ("contains", "contains", true)]),
    (
        "deque",
        "deque",
        &[
            ("push_front", "push_front", true),
            ("push_back", "push_back", true),
            ("pop_front", "pop_front", false),
            ("pop_back", "pop_back", false),
            ("peek_front", "peek_front", false),
            ("peek_back", "peek_back", false),
        ],
    ),
];

pub fn read(file: &[u8], poller: &InterruptPoller) -> Result<Columns, ReadError> {
    let mut history = Columns::default();
    let mut methods: Methods = &[];
    let mut lines = Lines::new(file);
    while let Some(line) = lines.next() {
        poller.tick()?;
        if let Some(header) = line.strip_prefix(b"#") {
            if methods.is_empty() {
                let name = header.trim_ascii();
                let known = OBJECTS.iter().find(|(foreign_name, _, _)| foreign_name.as_bytes() == name);
                let Some(&(_, canonical_name, own_methods)) = known else {
                    return Err(lines.error_here(format!("unknown data type: {}", excerpt(name))));
                };
                history.datatype = canonical_name.to_owned();
                methods = own_methods;
            }
        } else if !line.is_empty() {
            if methods.is_empty() {
                return Err(lines.error_here("an operation before the data type, such as `# queue`"));
            }
            parse_row(&mut history, methods, line, lines.number)
                .map_err(|message| lines.error_here(message))?;
        }
    }
    if methods.is_empty() {
        return Err(lines.error_here("no data type, such as `# queue`"));
    }
    let order = assign_positions(&mut history);
    history.select(&order);
    history.process = (0..order.len() as i64).collect();
    Ok(history)
}

fn parse_row(history: &mut Columns, methods: Methods, line: &[u8], line_number: u64) -> Result<(), String> {
    let mut parts = line.split(u8::is_ascii_whitespace).filter(|part| !part.is_empty());
    let name = parts.next().unwrap_or_default();
    let found = methods.iter().find(|(foreign_name, _, _)| foreign_name.as_bytes() == name);
    let &(_, canonical_name, takes_argument) =
        found.ok_or_else(|| format!("unknown method of a {}: {}", history.datatype, excerpt(line)))?;
    let value = parts.next().and_then(|part| integer(&mut history.pool, part));
    // The outer `None` means that the data type has no result field, and the inner that it is malformed.
    let logged_result =
        if history.datatype == "set" { Some(parts.next().and_then(parse_boolean)) } else { None };
    let began = parts.next().and_then(number);
    let ended = parts.next().and_then(number);
    let (Some(value), Some(began), Some(ended), None) = (value, began, ended, parts.next()) else {
        return Err(format!("expected method, value, start and end: {}", excerpt(line)));
    };
    if began < 0 || ended < began || ended == i64::MAX {
        return Err(format!("the start time is negative or the end time is invalid: {}", excerpt(line)));
    }
    let result = match logged_result {
        None if takes_argument || value == -1 => NIL,
        None => value,
        Some(Some(truth)) => history.pool.boolean(truth),
        Some(None) => {
            return Err(format!("expected method, value, result (0 or 1), start and end: {}", excerpt(line)));
        }
    };
    let function = history.intern_function(canonical_name);
    let row = history.push_row(NIL, function, NIL, if takes_argument { value } else { NIL }, line_number);
    (history.outcome[row], history.result[row]) = (OK, result);
    history.invoke_time.push(began);
    history.return_time.push(ended);
    Ok(())
}

fn parse_boolean(token: &[u8]) -> Option<bool> {
    match token {
        b"0" | b"false" => Some(false),
        b"1" | b"true" => Some(true),
        _ => None,
    }
}

/// Numbers all invocations and completions in time order. Returns the rows in invocation order.
fn assign_positions(history: &mut Columns) -> Vec<u32> {
    let count = history.invoke_time.len();
    let is_set = history.datatype == "set";
    // An event is its time, and a word that packs, from the high bits down: its rank among the events at that
    // time, its row, and 1 if it is a completion.
    const RANK_SHIFT: u32 = 40;
    let mut events = Vec::with_capacity(2 * count);
    for row in 0..count {
        // At equal times, completions (rank 0) come before invocations (3), so that operations which touch
        // are ordered. An operation that takes no time must still be invoked before it completes, so it lies
        // between them (1 and 2). For sets, invocations come first, so that operations which touch overlap.
        let takes_no_time = history.invoke_time[row] == history.return_time[row];
        let (invoke_rank, return_rank) = if is_set {
            (0, 1)
        } else if takes_no_time {
            (1, 2)
        } else {
            (3, 0)
        };
        events.push((history.invoke_time[row], invoke_rank << RANK_SHIFT | (row as u64) << 1));
        events.push((history.return_time[row], return_rank << RANK_SHIFT | (row as u64) << 1 | 1));
    }
    events.sort_unstable();
    history.invoked = vec![0; count];
    history.returned = vec![0; count];
    let mut order = Vec::with_capacity(count);
    for (position, (_, packed)) in events.into_iter().enumerate() {
        let row = ((packed & ((1_u64 << RANK_SHIFT) - 1)) >> 1) as usize;
        if packed & 1 == 0 {
            history.invoked[row] = position as i64;
            order.push(row as u32);
        } else {
            history.returned[row] = position as i64;
        }
    }
    order
}
