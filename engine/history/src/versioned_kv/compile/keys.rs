//! Numbers the keys of a history in their order, so that a range of keys is a span.
//!
//! ```text
//! key      "a/1"  "a/2"  "b/1"
//! number   0      1      2
//! ```
//!
//! The prefix "a/" is then the span `0..2`, and the keys from "a/2" on are `1..3`. Only keys that the history
//! names get a number.

use std::mem::discriminant;

use dscheck_util::hashing::{FastMap, FastSet};

use super::values::{Fields, Parsed, Scalar, Values, expected, invalid};
use crate::reading::pool::NIL;
use crate::versioned_kv::operation::{Key, Span, span_of};

pub struct Keys<'a> {
    values: &'a Values<'a>,
    /// Each key with its code, in the order of their numbers.
    pub sorted: Vec<(Scalar, i64)>,
    numbers: FastMap<i64, Key>,
}

impl<'a> Keys<'a> {
    /// Numbers the keys with these codes. A call without a key has the code NIL. If no call has a key, the
    /// history is about a single object, and nil is its key. Otherwise nil gets no number.
    pub fn new(values: &'a Values<'a>, codes: &FastSet<i64>) -> Self {
        let named = codes.iter().filter(|&&code| code != NIL || codes.len() == 1);
        let mut sorted: Vec<_> = named.map(|&code| (values.scalar(code), code)).collect();
        sorted.sort_unstable();
        let numbers = sorted.iter().map(|&(_, code)| code).zip(0..).collect();
        Keys { values, sorted, numbers }
    }

    /// Returns the number of a call's key. Fails if it has none, although other calls do.
    pub fn number(&self, code: Option<i64>) -> Parsed<Key> {
        self.numbers.get(&code.unwrap_or(NIL)).map_or_else(|| invalid("a key is missing"), |&key| Ok(key))
    }

    pub fn all(&self) -> Span {
        0..self.sorted.len() as Key
    }

    /// Takes the fields that select several keys: `keys`, `prefix`, or `start` and `end`. Returns sorted
    /// spans, or `None` if there are no such fields. A range includes `start` and excludes `end`, and either
    /// may be missing. It is empty if `end` is before `start`.
    pub fn take_selection(&self, fields: &mut Fields) -> Parsed<Option<Vec<Span>>> {
        if let Some(codes) = fields.list("keys")? {
            let mut keys = codes.iter().map(|&code| self.number(Some(code))).collect::<Parsed<Vec<_>>>()?;
            keys.sort_unstable();
            keys.dedup();
            return Ok(Some(keys.into_iter().map(span_of).collect()));
        }
        let span = match fields.take("prefix") {
            Some(prefix) => self.find_prefix(prefix)?,
            None => match (fields.take("start"), fields.take("end")) {
                (None, None) => return Ok(None),
                (start, end) => {
                    let start = start.map_or(Ok(0), |code| self.find_bound("start", code))?;
                    let end = end.map_or(Ok(self.all().end), |code| self.find_bound("end", code))?;
                    start..end.max(start)
                }
            },
        };
        Ok(Some(vec![span]))
    }

    fn find_prefix(&self, code: i64) -> Parsed<Span> {
        let Scalar::Text(prefix) = self.values.scalar(code) else {
            return expected("prefix", "a string", code);
        };
        if prefix.is_empty() {
            return Ok(self.all());
        }
        // In sorted order, the keys with the prefix are consecutive, from the first that is not less than it.
        let start = self.find_bound("prefix", code)?;
        let has_prefix =
            |(key, _): &(Scalar, i64)| matches!(key, Scalar::Text(text) if text.starts_with(&prefix));
        Ok(start..start + self.sorted[start as usize..].partition_point(has_prefix) as Key)
    }

    /// Returns the first key that is not less than a bound. `name` is the bound's field, for the error
    /// message.
    fn find_bound(&self, name: &str, code: i64) -> Parsed<Key> {
        let bound = self.values.scalar(code);
        // Keys are sorted by type first, so all have the bound's type if the first and the last do.
        // Nil, the key of a history without keys, is exempt.
        let mut extremes = self.sorted.first().into_iter().chain(self.sorted.last());
        if !matches!(bound, Scalar::Integer(_) | Scalar::Text(_))
            || extremes.any(|(key, code)| *code != NIL && discriminant(key) != discriminant(&bound))
        {
            return expected(name, "of the same type as all keys, a string or an integer", code);
        }
        Ok(self.sorted.partition_point(|(key, _)| *key < bound) as Key)
    }
}
