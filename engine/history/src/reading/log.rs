//! Parses Jepsen's text logs: one event per line, with the process, type, function and value.
//!
//! ```text
//! INFO  jepsen.util - 0  :invoke  :write  5              process 0 invokes write(5)
//! WARN  jepsen.db - node n1 is slow                      another logger: skipped
//! INFO  jepsen.util - 0  :info    :write  5  :timeout    its outcome is unknown
//! ```
//!
//! `history.txt` has only the events, without a prefix. In a log they follow the logger name `jepsen.util`,
//! and are mixed with the entries of other loggers. The etcd tests put a dash after the logger name, as
//! above, and record a compare-and-set that found another value as a failure.
//!
//! The fields are EDN values. The type of an event, `kind` in the code, is `:invoke` or a completion: `:ok`,
//! `:fail` or `:info`.

use super::Pool;
use super::clojure::skip_form;
use super::columns::{NEVER, OK};
use super::edn::Edn;
use super::error::ReadError;
use super::format_options::{FormatOptions, apply_meaning, error_code};
use super::operation::parse_logged_value;
use super::pool::{Kind, NIL};
use super::recorder::{Payload, Phase, RawEvent, Recorder, outcome};
use super::text::{Syntax, Text};

const ETCD_PREFIX: &str = "jepsen.util - ";
const LOGGER: &str = "jepsen.util";
const LEVELS: [&str; 5] = ["INFO", "WARN", "ERROR", "DEBUG", "TRACE"];

/// The kind of entry that the previous line belongs to, which decides what a line without an event means.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Entry {
    /// An event without an error, which has no further lines.
    Event,
    /// An event with an error. Jepsen prints an error without escapes, so it may span several lines.
    Error {
        /// Whether the event has a logger's prefix. If not, a log level in the error starts no new entry.
        has_prefix: bool,
    },
    /// An entry of another logger, whose further lines, such as a stack trace, are skipped.
    Foreign,
}

/// Parses all lines, skipping those from other loggers, and returns the number of bytes consumed.
///
/// The input comes in chunks, so the caller keeps `line` and `entry` between calls.
pub fn lines(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    line: &mut u64,
    entry: &mut Entry,
) -> Result<usize, ReadError> {
    while text.at < text.bytes.len() {
        let rest = text.part(text.at, text.bytes.len());
        let length = rest.find('\n').unwrap_or(rest.len());
        let content = rest[..length].trim_end();
        let etcd_event = content.split_once(ETCD_PREFIX).map(|(_, event_text)| event_text);
        if let Some(event_text) = etcd_event.or_else(|| extract_event(content, options)) {
            let has_error = parse_event(event_text, recorder, options, *line, etcd_event.is_some())?;
            // An error that begins with a line break leaves only its separator on the event's line.
            let has_separator = rest[content.len()..length].contains('\t');
            let has_prefix = event_text.len() < content.trim_start().len();
            *entry = if has_error || has_separator { Entry::Error { has_prefix } } else { Entry::Event };
        } else if is_foreign_entry(content) {
            if *entry != (Entry::Error { has_prefix: false }) {
                *entry = Entry::Foreign;
            }
            recorder.columns.skipped.lines += 1;
            // A skipped line that looks like an event may hide a violation, so such lines are counted
            // separately.
            recorder.columns.skipped.events += u64::from(has_event(content));
        } else if !content.is_empty() {
            check_continuation(content, *entry, *line)?;
            recorder.columns.skipped.lines += 1;
        }
        text.at = (text.at + length + 1).min(text.bytes.len());
        *line += 1;
    }
    Ok(text.at)
}

/// Refuses a line that starts no entry, unless it continues the previous one.
fn check_continuation(content: &str, entry: Entry, line: u64) -> Result<(), ReadError> {
    let fix = match entry {
        Entry::Event => "lines are LEVEL  logger - text, or process, type, function and value",
        Entry::Error { .. } if resembles_event(content) => {
            "it looks like a damaged operation: repair it, or remove it if it belongs to the error above"
        }
        Entry::Error { .. } | Entry::Foreign => return Ok(()),
    };
    let message = format!("not a log line: {}", content.chars().take(40).collect::<String>());
    Err(ReadError::line(line, message).fix(fix))
}

/// Returns whether the line may be what is left of an event: it has fields that tabs separate, or an event
/// type before a function, or it begins with a process number that no prose follows, or it is an event's map.
fn resembles_event(line: &str) -> bool {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    let is_type = |word: &str| matches!(word.trim_start_matches(':'), "invoke" | "ok" | "fail" | "info");
    let is_keyword = |word: &&str| word.starts_with(':');
    let has_process = line.starts_with(|first: char| first.is_ascii_digit())
        && words[0].bytes().all(|byte| byte.is_ascii_digit())
        && (words.len() == 1 || words.iter().take(3).any(is_keyword));
    let has_type = words.windows(2).take(2).any(|two| is_type(two[0]) && is_keyword(&two[1]));
    let names: Vec<&str> =
        line.split(|c: char| !c.is_alphanumeric()).filter(|name| !name.is_empty()).collect();
    let is_map = line.trim_start().starts_with('{')
        && names.contains(&"process")
        && names.windows(2).any(|two| two[0] == "type" && is_type(two[1]));
    line.trim_start().contains('\t') || has_process || has_type || is_map || has_event(line)
}

fn extract_event<'a>(line: &'a str, options: &FormatOptions) -> Option<&'a str> {
    let event_text = line
        .split_once(LOGGER)
        .map_or(line, |(_, event_text)| event_text.strip_prefix(':').unwrap_or(event_text));
    let mut words = event_text.split_ascii_whitespace();
    let process = words.next()?;
    let kind = words.next()?.strip_prefix(':')?;
    let is_process = process.starts_with(':') || process.bytes().all(|byte| byte.is_ascii_digit());
    let is_type = kind == "invoke"
        || outcome(kind.as_bytes()).is_some()
        || options.vocabulary.meaning(kind, "").is_some();
    (is_process && is_type).then(|| event_text.trim_start())
}

/// Returns whether the line contains a process number, an event type and a function in sequence.
fn has_event(line: &str) -> bool {
    let words: Vec<&str> = line.split_ascii_whitespace().collect();
    words.windows(3).any(|three| {
        three[0].bytes().all(|byte| byte.is_ascii_digit())
            && matches!(three[1], ":invoke" | ":ok" | ":fail" | ":info")
            && three[2].starts_with(':')
    })
}

/// Returns whether the line starts another logger's entry: one of its first four words is a log level.
fn is_foreign_entry(line: &str) -> bool {
    line.split_ascii_whitespace().take(4).any(|word| LEVELS.contains(&word))
}

/// Records the event of one line, and returns whether text follows its value, which is the operation's error.
/// `is_etcd` says that the line has the prefix of the etcd tests.
fn parse_event(
    event_text: &str,
    recorder: &mut Recorder,
    options: &FormatOptions,
    line: u64,
    is_etcd: bool,
) -> Result<bool, ReadError> {
    let mut text = Text::new(event_text, true, true);
    record_event(&mut text, recorder, options, line, is_etcd).map_err(|mut error| {
        if error.is_incomplete {
            error.message = "the line ends in the middle of an operation".into();
        }
        error.line = line;
        error
    })
}

fn record_event(
    text: &mut Text,
    recorder: &mut Recorder,
    options: &FormatOptions,
    line: u64,
    is_etcd: bool,
) -> Result<bool, ReadError> {
    let begin = text.at;
    let process = Edn::value(text, &mut recorder.columns.pool, 1)?;
    let is_nemesis = &text.bytes[begin..text.at] == b":nemesis";
    let kind = parse_keyword(text)?;
    if is_nemesis {
        return record_nemesis(text, recorder, kind, line);
    }
    let name = options.function(parse_keyword(text)?);
    Edn::skip_space(text)?;
    // The outcome of a completion; `None` for an invocation or an unknown type.
    let mut recorded = outcome(kind.as_bytes());
    let value_begin = text.at;
    let mut payload = match parse_logged_value::<Edn>(text, recorder, options, name) {
        // The value of a call that did not succeed may be any form, such as the reason for an abort.
        Err(error) if options.is_unsuccessful(kind, "") && recorder.knows_pending_call(Some(process)) => {
            text.at = value_begin;
            skip_form(text).map_err(|_| error)?;
            Payload::Nothing
        }
        payload => payload?,
    };
    // In the etcd tests, a failed cas is a valid result: the register held a different value.
    let pool = &mut recorder.columns.pool;
    let is_failed_cas = is_etcd && kind == "fail" && name == "cas";
    let logged = payload;
    if is_failed_cas && matches!(payload, Payload::Code(value) if is_pair(pool, value)) {
        (recorded, payload) = (Some(OK), Payload::Code(pool.boolean(false)));
    }
    // Whatever follows the value is the error.
    let error = text.part(text.at, text.bytes.len());
    let (argument, result) = match kind {
        "invoke" => (payload, Payload::Nothing),
        _ if recorder.began_earlier(process) => (logged, payload),
        _ => (Payload::Nothing, payload),
    };
    let mut event = RawEvent {
        line,
        process: Some(process),
        function: Some(recorder.function(name)?),
        key: None,
        argument,
        result,
        error: error_code(&mut recorder.columns.pool, Some(name), error),
        time: None,
        index: None,
        stamps: (NEVER, NEVER),
        extra: NIL,
    };
    if let Some(meaning) = options.vocabulary.meaning(kind, error) {
        recorded = Some(apply_meaning(recorder, options, &mut event, meaning, recorded));
    }
    let phase = match (kind, recorded) {
        ("invoke", _) => Phase::Invoke,
        (_, Some(outcome)) => Phase::Return(outcome),
        _ => return Err(ReadError::line(line, format!("{kind:.40} is not an event type"))),
    };
    recorder.record_event(phase, &event)?;
    Ok(!error.trim().is_empty())
}

/// Records an action of the nemesis, which injects faults. Its name may be any form, and its value any text.
fn record_nemesis(
    text: &mut Text,
    recorder: &mut Recorder,
    kind: &str,
    line: u64,
) -> Result<bool, ReadError> {
    Edn::skip_space(text)?;
    let begin = text.at;
    skip_form(text)?;
    let name = text.part(begin, text.at).trim_start_matches(':').to_owned();
    let source = text.part(text.at, text.bytes.len()).trim();
    let pool = &mut recorder.columns.pool;
    let parsed = Edn::value(&mut Text::new(source, true, true), pool, 1);
    let detail = parsed.unwrap_or_else(|_| if source.is_empty() { NIL } else { pool.text(source) });
    recorder.note(line, kind, name, detail, None);
    Ok(source.contains('\t'))
}

fn parse_keyword<'a>(text: &mut Text<'a>) -> Result<&'a str, ReadError> {
    Edn::skip_space(text)?;
    if text.peek() != Some(b':') {
        return Err(text.error(format!("a keyword is missing before {}", text.excerpt())));
    }
    Ok(Edn::word(text)?.unwrap_or_default())
}

fn is_pair(pool: &Pool, value: i64) -> bool {
    pool.items_of(value, Kind::List).is_some_and(|items| items.len() == 2)
}
