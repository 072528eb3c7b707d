//! Parsing of an event's argument and result, which may be the micro-operations of a transaction.

use super::error::ReadError;
use super::micro_operations;
use super::operation::{FieldValue, Fields, FormatOptions};
use super::pool::{Kind, NIL};
use super::recorder::{Payload, Recorder};
use super::text::{Syntax, Text};

/// Returns the argument and the result.
pub(super) fn parse_payloads<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    fields: &Fields,
    name: Option<&str>,
    line: u64,
) -> Result<(Payload, Payload), ReadError> {
    let (argument, result) = split_value(fields, line)?;
    let Some(begin) = fields.txn else {
        let is_named = name.is_some() || fields.is_return();
        let require_txn = !options.exact
            && (name == Some("txn") || (name.is_none() && has_pending_transaction(recorder, fields.process)));
        let allow_txn = !options.exact && (options.jepsen || !is_named);
        let argument = parse_payload::<S>(text, recorder, options, argument, require_txn, allow_txn)?;
        return Ok((argument, parse_payload::<S>(text, recorder, options, result, require_txn, allow_txn)?));
    };
    if !matches!((argument, result), (FieldValue::Nothing, FieldValue::Nothing)) {
        let fix = "leave out value, argument and result";
        return Err(ReadError::line(line, "txn is combined with another value").fix(fix));
    }
    text.at = begin;
    if !S::open_list(text) {
        return Err(text.error("txn is a list of micro-operations"));
    }
    let micro_ops = parse_payload::<S>(text, recorder, options, FieldValue::Deferred(begin), true, true)?;
    Ok(if fields.is_return() { (Payload::Nothing, micro_ops) } else { (micro_ops, Payload::Nothing) })
}

fn has_pending_transaction(recorder: &mut Recorder, process: Option<i64>) -> bool {
    let function = recorder.pending_function(process);
    function.is_some_and(|function| recorder.columns.functions[function as usize] == "txn")
}

/// Assigns `value` to the argument or the result, and returns both.
fn split_value(fields: &Fields, line: u64) -> Result<(FieldValue, FieldValue), ReadError> {
    let is_invocation = fields.kind == Some("invoke");
    match (fields.value, fields.argument, fields.result) {
        (_, _, FieldValue::Code(_) | FieldValue::Deferred(_) | FieldValue::Invalid(_)) if is_invocation => {
            Err(ReadError::line(line, "an invocation has no result yet"))
        }
        (FieldValue::Nothing, argument, result) => Ok((argument, result)),
        (value, FieldValue::Nothing, FieldValue::Nothing) if fields.is_whole() => {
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

/// Parses a field's payload. It must be micro-operations if `require_txn`, and may be if `allow_txn`.
fn parse_payload<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    slot: FieldValue,
    require_txn: bool,
    allow_txn: bool,
) -> Result<Payload, ReadError> {
    match slot {
        FieldValue::Nothing => Ok(Payload::Nothing),
        FieldValue::Code(code) if require_txn && code != NIL => {
            if recorder.columns.pool.items_of(code, Kind::List) == Some(&[]) {
                recorder.micro_ops.clear();
                return Ok(Payload::Micros);
            }
            let message = "a transaction is a list of micro-operations, such as [[\"r\", \"x\", 1]]";
            Err(ReadError::at(text.at, message))
        }
        FieldValue::Code(code) => Ok(Payload::Code(code)),
        FieldValue::Invalid(begin) => {
            text.at = begin;
            S::value(text, &mut recorder.columns.pool, 1).map(Payload::Code)
        }
        FieldValue::Deferred(begin) => {
            text.at = begin;
            if (require_txn || allow_txn) && parse_micro_ops::<S>(text, recorder, options, require_txn)? {
                return Ok(Payload::Micros);
            }
            text.at = begin;
            Ok(Payload::Code(S::value(text, &mut recorder.columns.pool, 1)?))
        }
    }
}

/// Parses a list of micro-operations into the recorder. Returns false for the sends and polls of a log's
/// transaction, and for any other list unless `require_txn`.
pub fn parse_micro_ops<S: Syntax>(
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
        let renamed = name.and_then(|name| options.vocabulary.function(name));
        let name = renamed.filter(|name| micro_operations::kind(name.as_bytes()).is_some()).or(name);
        recorder.long_names |= matches!(name, Some("read" | "write"));
        let Some(kind) = name.and_then(|name| micro_operations::kind(name.as_bytes())) else {
            let is_log_step = recorder.micro_ops.is_empty() && matches!(name, Some("send" | "poll"));
            if require_txn && !is_log_step {
                let message = format!("{} is not a micro-operation", name.unwrap_or("this"));
                let fix = "they are [kind, key, value]; kinds are r, w, append, inc, add, delete and scan";
                return Err(ReadError::at(begin, message).fix(fix));
            }
            return Ok(false);
        };
        let mut parts = [NIL; 2];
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
