//! Parses one map of a history, in JSON or EDN, and passes it to the `Recorder`. A map is one of these:
//!
//! ```text
//! {"dscheck": 1, ...}                                                    the header
//! {"type": "invoke", "process": 0, "f": "write", "value": 5}             an event: invocation or completion
//! {"process": 0, "f": "read", "result": 5, "call": 10, "return": 20}     a whole operation
//! {"type": "begin", "event": "partition"}                                a note, such as a fault
//! ```
//!
//! The fields may come in any order, and the meaning of one depends on others. So `fields` first collects
//! them all, and `record_fields` then interprets them, with `payloads` for the argument and the result.

mod fields;
mod payloads;

use self::fields::{FieldValue, Fields, parse_fields, source_text};
pub use self::payloads::parse_logged_value;
use self::payloads::parse_payloads;
use super::columns::{INFO, NEVER, OK};
use super::error::ReadError;
use super::format_options::{FormatOptions, apply_meaning, error_code};
use super::pool::NIL;
use super::recorder::{Phase, RawEvent, Recorder, outcome};
use super::text::{Syntax, Text};

/// Parses a map and records it. Returns false if the next value is not a map.
pub fn operation<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    line: u64,
) -> Result<bool, ReadError> {
    if !S::open_map(text)? {
        return Ok(false);
    }
    let fields = parse_fields::<S>(text, recorder, options)?;
    let end = text.at;
    record_fields::<S>(text, recorder, options, &fields, line)?;
    text.at = end;
    Ok(true)
}

fn record_fields<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    fields: &Fields,
    line: u64,
) -> Result<(), ReadError> {
    if fields.header {
        return recorder.header(line);
    }
    check_field_names(fields, line)?;
    let kind = fields.kind.unwrap_or("");
    // A nemesis logs only `info` events, without an invocation.
    let acts_as_nemesis = fields.may_be_nemesis
        && kind == "info"
        && !fields.is_whole()
        && recorder.pending_function(fields.process).is_none();
    if fields.nemesis || acts_as_nemesis || matches!(kind, "begin" | "end" | "note") {
        return record_note::<S>(text, recorder, fields, line);
    }
    record_final(recorder, fields, line)?;
    let mut raw_event = build_event::<S>(text, recorder, options, fields, line)?;
    let (mut kind, mut returned) = (kind, outcome(kind.as_bytes()));
    if let Some(meaning) = options.vocabulary.meaning(kind, fields.error) {
        let outcome = apply_meaning(recorder, options, &mut raw_event, meaning, returned);
        (kind, returned) = (["ok", "fail", "info"][usize::from(outcome)], Some(outcome));
    }
    let unknown_type = || {
        let message = match kind {
            "" => "the event has no type: expected invoke, ok, fail or info".into(),
            _ => format!("the type is {kind:.40}, not invoke, ok, fail or info"),
        };
        ReadError::line(line, message)
    };
    if !fields.is_whole() {
        let phase =
            if kind == "invoke" { Phase::Invoke } else { Phase::Return(returned.ok_or_else(unknown_type)?) };
        return recorder.record_event(phase, &raw_event);
    }
    // A whole operation needs no type: it succeeded if it has a return time and no error. Otherwise its outcome
    // is unknown.
    let has_error = !matches!(fields.error.trim(), "" | "null" | "nil" | "false" | "0" | "\"\"");
    let outcome = match (kind, fields.end) {
        ("", Some(_)) if !has_error => OK,
        ("", _) => INFO,
        ("ok" | "fail", None) => return Err(ReadError::line(line, "the operation has no return time")),
        _ => returned.ok_or_else(unknown_type)?,
    };
    recorder.record_operation(&raw_event, fields.end.unwrap_or(NEVER), outcome)
}

/// Rejects a field that belongs in the header, or that seems to be a misspelling of a missing one.
fn check_field_names(fields: &Fields, line: u64) -> Result<(), ReadError> {
    if let Some(name) = fields.header_field {
        let fix = "a header begins with \"dscheck\": 1, and is the first line";
        return Err(
            ReadError::line(line, format!("{name}: this field is only allowed in the header")).fix(fix)
        );
    }
    if let Some((name, known)) = fields.misspelt.as_ref().filter(|(_, known)| fields.lacks(known)) {
        let fix = format!("rename it, if it is the {known}");
        return Err(ReadError::line(line, format!("found the field {name:.40}, but no {known}")).fix(fix));
    }
    Ok(())
}

/// Collects what the recorder needs of an event or a whole operation, except for its type.
fn build_event<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    fields: &Fields,
    line: u64,
) -> Result<RawEvent, ReadError> {
    let name = fields.function.as_deref();
    if let Some(raw) = name.filter(|raw| fields.is_function_raw && options.vocabulary.function(raw).is_none())
    {
        return Err(ReadError::line(line, format!("f must be a word, not {raw:.24}")));
    }
    let name = name.map(|name| options.function(name));
    // The field `txn` implies the function, except in a completion, which takes that of its invocation.
    let name = name.or(fields.txn.filter(|_| !fields.is_return()).map(|_| "txn"));
    let function = name.map(|name| recorder.function(name)).transpose()?;
    let (argument, result) = parse_payloads::<S>(text, recorder, options, fields, name, line)?;
    let error = error_code(&mut recorder.columns.pool, name, fields.error);
    if options.strict && fields.process.is_none() {
        return Err(ReadError::line(line, "the process is missing")
            .fix("add a process field that identifies the client"));
    }
    let Fields { process, key, index, .. } = *fields;
    let time = fields.time.or(fields.call);
    let stamps = (fields.begin_stamp.unwrap_or(NEVER), fields.commit_stamp.unwrap_or(NEVER));
    let mut extra = NIL;
    if !fields.extra.is_empty() {
        let map = recorder.columns.pool.map(&mut fields.extra.clone());
        extra = map.ok_or_else(|| ReadError::line(line, "duplicate field"))?;
    }
    Ok(RawEvent { line, process, function, key, argument, result, error, time, index, stamps, extra })
}

fn record_final(recorder: &mut Recorder, fields: &Fields, line: u64) -> Result<(), ReadError> {
    if fields.is_final != Some(true) {
        return Ok(());
    }
    if fields.is_return() {
        return Err(ReadError::line(line, "a completion is marked as final").fix("mark only the invocation"));
    }
    recorder.columns.final_lines.push(line as i64);
    Ok(())
}

fn record_note<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    fields: &Fields,
    line: u64,
) -> Result<(), ReadError> {
    let pool = &mut recorder.columns.pool;
    // Jepsen has a note's data in `value`, and dscheck in `detail`. What cannot be parsed is kept as text.
    let detail = match (fields.value, fields.detail) {
        (FieldValue::Nothing, detail) | (detail, _) => detail,
    };
    let detail = match detail {
        FieldValue::Nothing => NIL,
        FieldValue::Code(code) => code,
        FieldValue::Deferred(begin) | FieldValue::Invalid(begin) => {
            text.at = begin;
            S::value(text, pool, 1).or_else(|_| {
                text.at = begin;
                source_text::<S>(text, pool).map(|source| pool.text(source))
            })?
        }
    };
    let name = fields.event.as_deref().or(fields.function.as_deref()).unwrap_or("nemesis").to_owned();
    recorder.note(line, fields.kind.unwrap_or("info"), name, detail, fields.time);
    Ok(())
}
