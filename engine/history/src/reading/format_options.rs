//! What the parsers apply to each event: the conventions of its format, and the user's vocabulary.
//!
//! In a Jepsen file, the function `r` becomes `read`. With `--outcomes not-found=absent`, a read that failed
//! with that error becomes OK with the result nil, and such a delete becomes OK with the result false.

use super::Pool;
use super::columns::{Columns, FAIL, INFO, OK};
use super::conventions::pair;
use super::pool::{Kind, NIL};
use super::recorder::{Payload, RawEvent, Recorder};
use super::vocabulary::{Meaning, Vocabulary};

pub struct FormatOptions {
    /// Whether unknown fields are refused.
    pub strict: bool,
    /// Whether functions have the names that Jepsen's workloads give them.
    pub jepsen: bool,
    /// Whether results are taken literally, so that echoes stay. Also, only the field `txn` then holds
    /// micro-operations.
    pub exact: bool,
    /// Whether times may have fractions. Whole numbers then have the same unit, instead of nanoseconds.
    pub fractional_times: bool,
    pub vocabulary: Vocabulary,
}

impl FormatOptions {
    /// Translates a recorded function name by the user's vocabulary, and then by Jepsen's.
    #[inline]
    pub(crate) fn function<'a>(&'a self, name: &'a str) -> &'a str {
        let name = self.vocabulary.function(name).unwrap_or(name);
        if self.jepsen { canonical_name(name) } else { name }
    }

    /// Whether an event of this type, with this error, completes a call that failed or may have failed.
    pub(crate) fn is_unsuccessful(&self, kind: &str, error: &str) -> bool {
        match self.vocabulary.meaning(kind, error) {
            Some(meaning) => matches!(meaning, Meaning::Outcome(FAIL | INFO)),
            None => matches!(kind, "fail" | "info"),
        }
    }
}

/// Translates Jepsen's name of a function to that of the specifications.
fn canonical_name(name: &str) -> &str {
    match name {
        "r" => "read",
        "w" => "write",
        "compare-and-set" => "cas",
        "lock" => "acquire",
        "unlock" => "release",
        "increment" => "inc",
        "decrement" => "dec",
        "transaction" => "txn",
        _ => name,
    }
}

/// Applies the meaning that the user declared for a completion's type or error, and returns the outcome.
///
/// Only the functions that are declared as `finding` or `deleting` can be absent. Others keep their
/// `recorded` outcome, or become INFO (unknown) if the event's type is no outcome.
pub fn apply_meaning(
    recorder: &mut Recorder,
    options: &FormatOptions,
    event: &mut RawEvent,
    meaning: Meaning,
    recorded: Option<u8>,
) -> u8 {
    event.error = NIL;
    if let Meaning::Outcome(outcome) = meaning {
        return outcome;
    }
    // The meaning is "absent". A completion without a function has that of its process's open call.
    let function = event.function.or_else(|| recorder.pending_function(event.process));
    let Columns { functions, pool, .. } = &mut recorder.columns;
    let result = match function.map(|function| &functions[function as usize]) {
        Some(name) if options.vocabulary.declared.finding.contains(name) => NIL,
        Some(name) if options.vocabulary.declared.deleting.contains(name) => {
            // Nothing was deleted. If the value is a `[key value]` pair, the result must be one too.
            let result = pool.boolean(false);
            let value = if let Payload::Code(value) = event.result { value } else { NIL };
            let key = pair(pool, value).filter(|_| options.jepsen).map(|(key, _)| key);
            key.map_or(result, |key| pool.compound(Kind::List, &[key, result]))
        }
        _ => return recorded.unwrap_or(INFO),
    };
    event.result = Payload::Code(result);
    OK
}

/// Returns the code of the start of an error text, or NIL for an empty text and for transactions.
///
/// The text is kept because the error of a read, such as "not found", may really mean the result nil.
pub fn error_code(pool: &mut Pool, function: Option<&str>, error: &str) -> i64 {
    const MAX_CHARS: usize = 200;
    if error.is_empty() || function == Some("txn") {
        return NIL;
    }
    pool.text(error.char_indices().nth(MAX_CHARS).map_or(error, |(end, _)| &error[..end]))
}
