//! Collects the fields of one map, such as `{"type": "invoke", "f": "write", "value": 5}`, without
//! interpreting them.
//!
//! A *word* is a name without escapes, such as `"read"` or `:read`.

use std::borrow::Cow;

use crate::reading::Pool;
use crate::reading::columns::NEVER;
use crate::reading::error::{ErrorKind, ReadError};
use crate::reading::format_options::FormatOptions;
use crate::reading::numbers::nanoseconds;
use crate::reading::pool::{NIL, TEXT};
use crate::reading::recorder::Recorder;
use crate::reading::text::{Syntax, Text, validate};
use crate::reading::unknown_fields::{find_header_field, suggest_field, unknown_field_error};

/// The content of a field that holds an argument, a result or the detail of a note.
#[derive(Clone, Copy, Default)]
pub enum FieldValue {
    #[default]
    Nothing,
    Code(i64),
    /// The offset of a list of lists. It is parsed later, because its meaning depends on the function.
    Deferred(usize),
    /// The offset of a form that can be skipped but not parsed. Only a note may contain such a form.
    Invalid(usize),
}

#[derive(Default)]
pub struct Fields<'a> {
    /// The field `type`.
    pub kind: Option<&'a str>,
    pub process: Option<i64>,
    pub function: Option<Cow<'a, str>>,
    /// Whether `function` is the source text of something other than a word, such as a number or a vector.
    pub is_function_raw: bool,
    pub key: Option<i64>,
    pub value: FieldValue,
    pub argument: FieldValue,
    pub result: FieldValue,
    /// The offset of the value of `txn`.
    pub txn: Option<usize>,
    pub time: Option<i64>,
    pub index: Option<i64>,
    /// The fields `call` and `return`: the times of a whole operation.
    pub call: Option<i64>,
    pub end: Option<i64>,
    /// The database's own timestamps of a transaction.
    pub begin_stamp: Option<i64>,
    pub commit_stamp: Option<i64>,
    /// The name of a note, such as "partition", and its further data.
    pub event: Option<Cow<'a, str>>,
    pub detail: FieldValue,
    /// The source text of the field `error`.
    pub error: &'a str,
    pub header: bool,
    /// The name of a field that is only allowed in the header.
    pub header_field: Option<&'static str>,
    /// An unknown field, and the known one that it resembles.
    pub misspelt: Option<(String, &'static str)>,
    /// Whether the process is Jepsen's nemesis, whose events are faults and not operations.
    pub nemesis: bool,
    /// Whether the process is a string such as "clock-nemesis", which a client may be called too.
    pub may_be_nemesis: bool,
    /// Whether the operation is marked as a final read.
    pub is_final: Option<bool>,
    /// The codes of the names and values for `Columns::extra`.
    pub extra: Vec<(i64, i64)>,
}

impl Fields<'_> {
    pub fn is_whole(&self) -> bool {
        self.call.is_some() || self.end.is_some()
    }

    /// Whether a field is both missing and needed. Only then is an unknown field of a similar name an error.
    pub fn lacks(&self, name: &str) -> bool {
        match name {
            "type" => self.kind.is_none() && !self.is_whole(),
            "process" => self.process.is_none(),
            "function" => self.function.is_none(),
            "value" | "argument" | "result" => {
                self.txn.is_none()
                    && [self.value, self.argument, self.result]
                        .iter()
                        .all(|slot| matches!(slot, FieldValue::Nothing))
            }
            _ => false,
        }
    }

    /// Whether it is the return of an earlier invocation.
    pub fn is_return(&self) -> bool {
        self.kind.is_some_and(|kind| kind != "invoke") && !self.is_whole()
    }
}

/// Parses the rest of a map, after its opening bracket.
#[inline]
pub fn parse_fields<'a, S: Syntax>(
    text: &mut Text<'a>,
    recorder: &mut Recorder,
    options: &FormatOptions,
) -> Result<Fields<'a>, ReadError> {
    let mut fields = Fields::default();
    let mut first = true;
    while S::next_item(text, first)? {
        let begin = text.at;
        let name = &*parse_field_name::<S>(text, &mut recorder.columns.pool)?;
        S::skip_colon(text)?;
        first = false;
        if options.vocabulary.ignored.iter().any(|ignored| ignored == name) && !fields.header {
            recorder.columns.skipped.field(name);
            skip::<S>(text, &mut recorder.columns.pool)?;
            continue;
        }
        let at = text.at;
        parse_field::<S>(text, recorder, options, &mut fields, name, begin)?;
        if name == "error" {
            fields.error = text.part(at, text.at);
        }
    }
    if text.bytes[text.at - 1] != b'}' {
        return Err(ReadError::at(text.at - 1, "an operation ends with a bracket of the wrong kind"));
    }
    Ok(fields)
}

/// Parses the name of a field. For an EDN key that is not a name, returns its source text.
#[inline(always)]
fn parse_field_name<'a, S: Syntax>(text: &mut Text<'a>, pool: &mut Pool) -> Result<Cow<'a, str>, ReadError> {
    if let Some(name) = S::word(text)? {
        return Ok(Cow::Borrowed(name));
    }
    if !S::ALLOWS_ANY_KEY && text.peek() != Some(b'"') {
        return Err(text.error(format!("the name of a field is missing before {}", text.excerpt())));
    }
    Ok(parse_name::<S>(text, pool)?.map_or(Cow::Borrowed("nil"), |name| name.text))
}

/// Parses the value of the field `name` into `fields`. `begin` is the offset of the name, for errors.
fn parse_field<'a, S: Syntax>(
    text: &mut Text<'a>,
    recorder: &mut Recorder,
    options: &FormatOptions,
    fields: &mut Fields<'a>,
    name: &str,
    begin: usize,
) -> Result<(), ReadError> {
    let pool = &mut recorder.columns.pool;
    // Each arm consumes the value, and returns whether the field has been set before.
    let is_duplicate = match name {
        "type" => fields.kind.replace(parse_type::<S>(text, pool, options)?).is_some(),
        "f" | "function" => parse_name::<S>(text, pool)?.is_some_and(|function| {
            fields.is_function_raw = function.is_raw;
            fields.function.replace(function.text).is_some()
        }),
        "process" => {
            let at = text.at;
            let process = S::value(text, pool, 1)?;
            let source = &text.bytes[at..text.at];
            fields.nemesis =
                source.ends_with(b"nemesis") || matches!(source, b"\"nemesis\"" | b"\":nemesis\"");
            fields.may_be_nemesis = source.ends_with(b"nemesis\"");
            fields.process.replace(process).is_some()
        }
        "value" => parse_field_value::<S>(text, pool, &mut fields.value)?,
        "argument" => parse_field_value::<S>(text, pool, &mut fields.argument)?,
        "result" => parse_field_value::<S>(text, pool, &mut fields.result)?,
        "txn" => fields.txn.replace(text.at).is_some() | skip::<S>(text, pool)?,
        "key" => fields.key.replace(S::value(text, pool, 1)?).is_some(),
        "time" => parse_time::<S>(text, recorder, options, name, &mut fields.time)?,
        "index" => parse_integer_field::<S>(text, pool, name, &mut fields.index)?,
        "call" => parse_time::<S>(text, recorder, options, name, &mut fields.call)?,
        "return" => parse_time::<S>(text, recorder, options, name, &mut fields.end)?,
        "begin_stamp" => parse_integer_field::<S>(text, pool, name, &mut fields.begin_stamp)?,
        "commit_stamp" => parse_integer_field::<S>(text, pool, name, &mut fields.commit_stamp)?,
        "event" => match parse_name::<S>(text, pool)? {
            Some(Name { text: event, is_raw: true }) if options.strict => {
                return Err(ReadError::at(begin, format!("event must be a word, not {event:.24}")));
            }
            event => std::mem::replace(&mut fields.event, event.map(|event| event.text)).is_some(),
        },
        "detail" => parse_field_value::<S>(text, pool, &mut fields.detail).map(|_| false)?,
        "final" if options.strict => fields.is_final.replace(parse_final::<S>(text, pool)?).is_some(),
        // `jepsen/extra_fields.py` explains these, and decides whether they count as unused.
        "rebalance-log" | "seek-to-beginning?" | "link" | "position" if options.jepsen => {
            if let FieldValue::Code(value) = parse_or_skip::<S>(text, pool)? {
                fields.extra.push((pool.text(name), value));
            }
            recorder.columns.skipped.field(name);
            false
        }
        "dscheck" | "error" | "node" | "comment" => {
            fields.header |= name == "dscheck" && options.strict;
            if !options.strict {
                recorder.columns.skipped.field(name);
            }
            skip::<S>(text, pool)?
        }
        // Fields that begin with `x-` are the user's own. A field of the header may precede `dscheck`, so
        // whether it is misplaced is decided at the end of the map.
        _ if options.strict && !fields.header && !name.starts_with("x-") => {
            fields.header_field =
                Some(find_header_field(name).ok_or_else(|| unknown_field_error(name, begin))?);
            skip::<S>(text, pool)?
        }
        _ => {
            fields.misspelt =
                suggest_field(name).map(|known| (name.to_owned(), known)).or(fields.misspelt.take());
            if !fields.header {
                recorder.columns.skipped.field(name);
            }
            skip::<S>(text, pool)?
        }
    };
    if is_duplicate {
        return Err(ReadError::at(begin, format!("duplicate field {name}")));
    }
    Ok(())
}

fn parse_final<S: Syntax>(text: &mut Text, pool: &mut Pool) -> Result<bool, ReadError> {
    let begin = text.at;
    match source_text::<S>(text, pool)? {
        "true" => Ok(true),
        "false" | "null" => Ok(false),
        other => Err(ReadError::at(begin, format!("final must be true or false, not {other:.24}"))),
    }
}

/// Skips a value. Returns false: a skipped field is never a duplicate.
fn skip<S: Syntax>(text: &mut Text, pool: &mut Pool) -> Result<bool, ReadError> {
    S::skip(text, pool).map(|()| false)
}

pub fn source_text<'a, S: Syntax>(text: &mut Text<'a>, pool: &mut Pool) -> Result<&'a str, ReadError> {
    let begin = text.at;
    S::skip(text, pool)?;
    Ok(text.part(begin, text.at))
}

/// Parses an event type: a word, or a number that the vocabulary declares.
#[inline]
fn parse_type<'a, S: Syntax>(
    text: &mut Text<'a>,
    pool: &mut Pool,
    options: &FormatOptions,
) -> Result<&'a str, ReadError> {
    if let Some(word) = S::word(text)? {
        return Ok(word);
    }
    let error = text.error(format!("type must be a word, not {}", text.excerpt()));
    let kind = source_text::<S>(text, pool)?;
    options.vocabulary.meaning(kind, "").map(|_| kind).ok_or(error)
}

/// What stands where a name is expected.
struct Name<'a> {
    text: Cow<'a, str>,
    /// Whether it is another kind of value, of which `text` is the source.
    is_raw: bool,
}

/// Parses a name, which may have escapes. Returns `None` for nil.
#[inline]
fn parse_name<'a, S: Syntax>(text: &mut Text<'a>, pool: &mut Pool) -> Result<Option<Name<'a>>, ReadError> {
    let begin = text.at;
    if let Some(word) = S::word(text)? {
        // Only the bare `nil` is nil. `:nil` and `"nil"` are names.
        let is_nil = word == "nil" && text.bytes[begin] == b'n';
        return Ok((!is_nil).then_some(Name { text: Cow::Borrowed(word), is_raw: false }));
    }
    let FieldValue::Code(code) = parse_or_skip::<S>(text, pool)? else {
        return Ok(Some(Name { text: Cow::Borrowed(text.part(begin, text.at)), is_raw: true }));
    };
    Ok(match pool.atom_of(code) {
        Some((TEXT, bytes)) => {
            Some(Name { text: Cow::Owned(String::from_utf8_lossy(bytes).into_owned()), is_raw: false })
        }
        _ if code == NIL => None,
        _ => Some(Name { text: Cow::Borrowed(text.part(begin, text.at)), is_raw: true }),
    })
}

/// Parses the value of a field into `slot`. Returns whether the field is a duplicate.
#[inline]
fn parse_field_value<S: Syntax>(
    text: &mut Text,
    pool: &mut Pool,
    slot: &mut FieldValue,
) -> Result<bool, ReadError> {
    let previous = std::mem::replace(slot, parse_or_skip::<S>(text, pool)?);
    Ok(!matches!(previous, FieldValue::Nothing))
}

/// Parses a value. Of a list of lists, it only checks the syntax, and returns the offset.
///
/// A form that cannot be parsed but can be skipped becomes `Invalid`. That is no error yet, because the map
/// may turn out to be a note.
#[inline]
pub fn parse_or_skip<S: Syntax>(text: &mut Text, pool: &mut Pool) -> Result<FieldValue, ReadError> {
    let begin = text.at;
    let is_nested = S::open_list(text) && {
        S::skip_space(text)?;
        S::open_list(text)
    };
    text.at = begin;
    let parsed = if is_nested {
        validate::<S>(text, pool).map(|()| FieldValue::Deferred(begin))
    } else {
        S::value(text, pool, 1).map(FieldValue::Code)
    };
    parsed.or_else(|error| {
        text.at = begin;
        match S::skip(text, pool) {
            // An incomplete error makes the caller try again with more input, so it is not hidden.
            Ok(()) if !error.is_incomplete => Ok(FieldValue::Invalid(begin)),
            Err(skip_error) if skip_error.is_incomplete && !text.is_last => Err(skip_error),
            _ => Err(error),
        }
    })
}

/// Parses a time into nanoseconds, or nil. Returns whether the field is a duplicate.
#[inline]
fn parse_time<S: Syntax>(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    name: &str,
    into: &mut Option<i64>,
) -> Result<bool, ReadError> {
    let (begin, pool) = (text.at, &mut recorder.columns.pool);
    if !options.fractional_times {
        return parse_integer_field::<S>(text, pool, name, into).map_err(|error| {
            text.at = begin;
            let is_number = source_text::<S>(text, pool).is_ok_and(|source| nanoseconds(source).is_some());
            if is_number { error.kind(ErrorKind::FractionalTime) } else { error }
        });
    }
    let source = source_text::<S>(text, pool)?;
    // A number at the end of a chunk may be incomplete. Its map is then parsed again.
    if matches!(source, "null" | "nil") || text.peek().is_none() {
        return Ok(into.is_some());
    }
    let problem = match nanoseconds(source) {
        None | Some((NEVER, _)) => "must be a number of seconds, since some time has a fraction, not",
        Some((time, unit)) if *recorder.time_unit.get_or_insert(unit) == unit => {
            return Ok(into.replace(time).is_some());
        }
        Some(_) => "seems to have another unit than the earlier times:",
    };
    let fix = "write all times in whole nanoseconds, or all in seconds";
    Err(ReadError::at(begin, format!("{name} {problem} {source:.40}")).fix(fix))
}

/// Parses a 64-bit integer or nil. Returns whether the field is a duplicate.
fn parse_integer_field<S: Syntax>(
    text: &mut Text,
    pool: &mut Pool,
    name: &str,
    into: &mut Option<i64>,
) -> Result<bool, ReadError> {
    let begin = text.at;
    let is_duplicate = into.is_some();
    let is_negative = text.eat(b'-');
    let digits = text.digits();
    let end = text.at;
    // The fast path: up to 18 digits cannot overflow.
    if (1..=18).contains(&digits.len())
        && digits[0] != b'0'
        && matches!(text.peek(), Some(b',' | b'}' | b' '))
    {
        let value = digits.iter().fold(0, |value, digit| value * 10 + i64::from(digit - b'0'));
        *into = Some(if is_negative { -value } else { value });
        return Ok(is_duplicate);
    }
    text.at = begin;
    // Without a sign or digits, only nil is valid. Anything else is consumed, and its text is parsed below.
    // `NEVER` is refused, since it would read as a missing time.
    if end == begin {
        if S::value(text, pool, 1)? == NIL {
            return Ok(is_duplicate);
        }
    } else {
        skip::<S>(text, pool)?;
    }
    *into = text.part(begin, text.at).parse().ok().filter(|&number| number != NEVER);
    if into.is_none() {
        text.at = begin;
        return Err(text.error(format!("{name} must be a 64-bit integer, not {}", text.excerpt())));
    }
    Ok(is_duplicate)
}
