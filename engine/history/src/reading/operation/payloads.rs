//! Turns the fields `value`, `argument`, `result` and `txn` of a map into its argument and its result.
//!
//! `[["r", "x", 1]]` is a list of micro-operations if the function is `txn`, but may otherwise be a plain
//! value. So `fields` has kept only the offset of such a list, and it is parsed here. Micro-operations go
//! into `Recorder::micro_ops`, and any other value becomes a value code.

use super::fields::{FieldValue, Fields, parse_or_skip};
use crate::reading::Pool;
use crate::reading::conventions::{has_field, pair};
use crate::reading::error::ReadError;
use crate::reading::format_options::FormatOptions;
use crate::reading::micro_operations;
use crate::reading::pool::{Kind, NIL, TEXT};
use crate::reading::recorder::{Payload, Recorder};
use crate::reading::text::{Syntax, Text};

/// Whether an argument or a result is read as micro-operations.
#[derive(Clone, Copy, PartialEq, Eq)]
enum MicroOps {
    Required,
    /// If it has their shape.
    Allowed,
    Never,
}

/// Returns the argument and the result. `name` is that of the function.
pub fn parse_payloads<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    fields: &Fields,
    name: Option<&str>,
    line: u64,
) -> Result<(Payload, Payload), ReadError> {
    let (argument, result) = split_value(fields, line)?;
    let Some(begin) = fields.txn else {
        let expected = expect_micro_ops(recorder, options, fields, name, argument);
        let argument = parse_payload::<S>(text, recorder, options, argument, expected)?;
        let has_two_lists = argument == Payload::Micros && !matches!(result, FieldValue::Nothing);
        let invoked = if has_two_lists { recorder.micro_ops.clone() } else { Vec::new() };
        let result = match parse_payload::<S>(text, recorder, options, result, expected) {
            Err(_) if is_result_unused(recorder, options, fields, argument) => {
                recorder.micro_ops = invoked;
                return Ok((argument, Payload::Nothing));
            }
            result => result?,
        };
        if result == Payload::Micros && !matches!(fields.kind, Some("fail" | "info")) {
            recorder.warn_of_added_steps(invoked.len());
            micro_operations::check_completion(invoked.into_iter(), &recorder.micro_ops, line)?;
        }
        return Ok((argument, result));
    };
    if !matches!((argument, result), (FieldValue::Nothing, FieldValue::Nothing)) {
        let fix = "leave out value, argument and result";
        return Err(ReadError::line(line, "txn is combined with another value").fix(fix));
    }
    text.at = begin;
    if !S::open_list(text) {
        return Err(text.error("txn is a list of micro-operations"));
    }
    let micro_ops =
        parse_payload::<S>(text, recorder, options, FieldValue::Deferred(begin), MicroOps::Required)?;
    Ok(if fields.is_return() { (Payload::Nothing, micro_ops) } else { (micro_ops, Payload::Nothing) })
}

/// Whether the call did not succeed, and its argument is known. Its result may then be anything, such as the
/// reason for an abort.
fn is_result_unused(
    recorder: &mut Recorder,
    options: &FormatOptions,
    fields: &Fields,
    argument: Payload,
) -> bool {
    let has_argument = if fields.is_whole() {
        argument != Payload::Nothing
    } else {
        recorder.knows_pending_call(fields.process)
    };
    has_argument && options.is_unsuccessful(fields.kind.unwrap_or(""), fields.error)
}

/// Parses the value in a line of a text log, by the same rules as the field `value` of a map.
pub fn parse_logged_value<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    name: &str,
) -> Result<Payload, ReadError> {
    let expected = match text.peek() {
        None => return Ok(Payload::Code(NIL)),
        Some(b'[') if name == "txn" => MicroOps::Required,
        Some(_) => MicroOps::Allowed,
    };
    let value = parse_or_skip::<S>(text, &mut recorder.columns.pool)?;
    parse_payload::<S>(text, recorder, options, value, expected)
}

/// Decides whether a map without the field `txn` has micro-operations. They are allowed in Jepsen's files,
/// and in an operation that has no function at all. A completion without one has that of its invocation.
fn expect_micro_ops(
    recorder: &mut Recorder,
    options: &FormatOptions,
    fields: &Fields,
    name: Option<&str>,
    argument: FieldValue,
) -> MicroOps {
    if options.exact {
        return MicroOps::Never;
    }
    let is_txn = name == Some("txn") || (name.is_none() && has_pending_transaction(recorder, fields.process));
    let has_function = name.is_some() || fields.is_return();
    if is_txn && !is_guarded_transaction(recorder, fields.process, argument) {
        MicroOps::Required
    } else if options.jepsen || !has_function {
        MicroOps::Allowed
    } else {
        MicroOps::Never
    }
}

fn has_pending_transaction(recorder: &mut Recorder, process: Option<i64>) -> bool {
    let function = recorder.pending_function(process);
    function.is_some_and(|function| recorder.columns.functions[function as usize] == "txn")
}

/// Whether a `txn` is that of a store such as etcd (the data type `versioned-kv`). Its argument is a map with
/// `if`, `then` or `else`, and no list of micro-operations. A completion may lack the argument, so that of
/// the pending invocation is used then.
fn is_guarded_transaction(recorder: &mut Recorder, process: Option<i64>, argument: FieldValue) -> bool {
    let code =
        if let FieldValue::Code(code) = argument { Some(code) } else { recorder.pending_argument(process) };
    code.is_some_and(|code| has_field(&recorder.columns.pool, code, &["if", "then", "else"]))
}

/// Returns the argument and the result. Jepsen's `value` is the former in an invocation, and else the latter.
fn split_value(fields: &Fields, line: u64) -> Result<(FieldValue, FieldValue), ReadError> {
    let is_invocation = fields.kind == Some("invoke");
    match (fields.value, fields.argument, fields.result) {
        (_, _, FieldValue::Code(_) | FieldValue::Deferred(_) | FieldValue::Invalid(_)) if is_invocation => {
            Err(ReadError::line(line, "an invocation has no result yet"))
        }
        (FieldValue::Nothing, argument, result) => Ok((argument, result)),
        (value, FieldValue::Nothing, FieldValue::Nothing) if fields.is_whole() => {
            // A list of lists is taken as micro-operations, which hold both arguments and results.
            if let FieldValue::Deferred(_) = value {
                return Ok((value, FieldValue::Nothing));
            }
            let fix = "rename the field to argument or result";
            Err(ReadError::line(line, "value is ambiguous in an operation with call and return times")
                .fix(fix))
        }
        (value, FieldValue::Nothing, result) if is_invocation => Ok((value, result)),
        (value, argument, FieldValue::Nothing) if !is_invocation => Ok((argument, value)),
        _ => Err(ReadError::line(line, "value is combined with an argument or a result")
            .fix("leave out the value")),
    }
}

fn parse_payload<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    slot: FieldValue,
    expected: MicroOps,
) -> Result<Payload, ReadError> {
    let require_txn = expected == MicroOps::Required;
    let may_have_key = options.jepsen && expected != MicroOps::Never;
    let unwrap = |recorder: &mut Recorder, code: i64| {
        if may_have_key { unwrap_independent_key(recorder, options, code, require_txn) } else { None }
    };
    match slot {
        FieldValue::Nothing => Ok(Payload::Nothing),
        FieldValue::Code(code) if require_txn && code != NIL => {
            // Any list of lists is `Deferred`, so a transaction here is empty, or has a key.
            if recorder.columns.pool.items_of(code, Kind::List) == Some(&[]) {
                recorder.micro_ops.clear();
                return Ok(Payload::Micros);
            }
            let message = "a transaction is a list of micro-operations, such as [[\"r\", \"x\", 1]]";
            unwrap(recorder, code).ok_or_else(|| ReadError::at(text.at, message))
        }
        FieldValue::Code(code) => Ok(unwrap(recorder, code).unwrap_or(Payload::Code(code))),
        FieldValue::Invalid(begin) => {
            // The map is no note, so parse the form again to get its error.
            text.at = begin;
            S::value(text, &mut recorder.columns.pool, 1).map(Payload::Code)
        }
        FieldValue::Deferred(begin) => {
            text.at = begin;
            let parsed = match expected {
                MicroOps::Never => Ok(false),
                _ => parse_micro_ops::<S>(text, recorder, options, require_txn),
            };
            if matches!(parsed, Ok(true)) {
                return Ok(Payload::Micros);
            }
            text.at = begin;
            let code = S::value(text, &mut recorder.columns.pool, 1)?;
            // The first list may be an independent key, and no micro-operation.
            match unwrap(recorder, code) {
                Some(payload) => Ok(payload),
                None => parsed.map(|_| Payload::Code(code)),
            }
        }
    }
}

/// Reads a transaction under a key of `jepsen.independent`; returns `None` for any other value.
///
/// Each such key has objects of its own, so `[7 [[:w 1 5]]]` becomes a write of the key `[7 1]`.
fn unwrap_independent_key(
    recorder: &mut Recorder,
    options: &FormatOptions,
    code: i64,
    require_txn: bool,
) -> Option<Payload> {
    let pool = &mut recorder.columns.pool;
    let (outer_key, steps) = pair(pool, code)?;
    let steps = pool.items_of(steps, Kind::List).filter(|steps| require_txn || !steps.is_empty())?;
    let mut micro_ops = Vec::new();
    for &step in steps {
        let (&name, operands) = pool.items_of(step, Kind::List)?.split_first()?;
        let name = rename_step(options, text_of(pool, name)?);
        if is_log_step(name) {
            return Some(Payload::Code(code));
        }
        let kind = micro_operations::kind(name.as_bytes())?;
        micro_ops.push(match *operands {
            [key] => (kind, key, NIL),
            [key, value] => (kind, key, value),
            _ => return None,
        });
    }
    // A predicate would range over the objects of all keys.
    if micro_ops.iter().any(|&(kind, ..)| kind == micro_operations::SCAN) {
        return None;
    }
    for (_, key, _) in &mut micro_ops {
        *key = pool.compound(Kind::List, &[outer_key, *key]);
    }
    recorder.micro_ops = micro_ops;
    recorder.has_keyed_transactions = true;
    Some(Payload::Micros)
}

fn text_of(pool: &Pool, code: i64) -> Option<&str> {
    match pool.atom_of(code)? {
        (TEXT, bytes) => std::str::from_utf8(bytes).ok(),
        _ => None,
    }
}

/// Applies the user's vocabulary, if that gives the name of a micro-operation.
fn rename_step<'a>(options: &'a FormatOptions, name: &'a str) -> &'a str {
    let renamed = options.vocabulary.function(name);
    renamed.filter(|name| micro_operations::kind(name.as_bytes()).is_some()).unwrap_or(name)
}

fn is_log_step(name: &str) -> bool {
    matches!(name, "send" | "poll")
}

/// Parses a list such as `[["r", "x", 1], ["w", "y", 2]]` into `recorder.micro_ops`.
///
/// Returns false if the list is a plain value instead. That is an error if `require_txn`, except for the
/// `send` and `poll` of a Kafka-style log, whose transactions are plain values.
fn parse_micro_ops<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    require_txn: bool,
) -> Result<bool, ReadError> {
    recorder.micro_ops.clear();
    S::open_list(text);
    let mut first = true;
    while S::next_item(text, first)? {
        let begin = text.at;
        first = false;
        let is_list = S::open_list(text) && S::next_item(text, true)?;
        let name = if is_list { S::word(text)? } else { None };
        let name = name.map(|name| rename_step(options, name));
        // Jepsen's multi-register workload differs from its rw-register only by these longer names.
        recorder.long_names |= matches!(name, Some("read" | "write"));
        let Some(kind) = name.and_then(|name| micro_operations::kind(name.as_bytes())) else {
            let is_of_log = recorder.micro_ops.is_empty() && name.is_some_and(is_log_step);
            if require_txn && !is_of_log {
                let message = format!("{} is not a micro-operation", name.unwrap_or("this"));
                let fix = "they are [kind, key, value]; kinds are r, w, append, inc, add, delete and scan";
                return Err(ReadError::at(begin, message).fix(fix));
            }
            return Ok(false);
        };
        let mut parts = [NIL; 2]; // the key and the value
        let mut count = 0;
        while S::next_item(text, false)? {
            let value = S::value(text, &mut recorder.columns.pool, 3)?;
            if count == 2 {
                return Err(ReadError::at(
                    begin,
                    "a micro-operation has a kind, a key and a value, and this has more",
                ));
            }
            parts[count] = value;
            count += 1;
        }
        if count == 0 {
            return Err(ReadError::at(begin, "a micro-operation has no key"));
        }
        recorder.micro_ops.push((kind, parts[0], parts[1]));
    }
    Ok(true)
}
