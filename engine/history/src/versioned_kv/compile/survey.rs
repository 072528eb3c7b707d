//! A first pass over the calls on a key-value store, for what must be known to compile any of them: all keys,
//! and what kind of versions the store has.
//!
//! ```text
//! the history has                      the versions are taken as
//! "revision": 7, or a watch            Revisions: one counter for the whole store
//! only versions like 3 or "v3"         Reusable: perhaps a counter for each key
//! a version like "9b2cf535f27731c9"    Tags: opaque, and never reused for another value
//! ```
//!
//! This pass reports no errors. It skips what it does not understand, and leaves that to the compiler.

use dscheck_util::hashing::FastSet;

use super::Row;
use super::values::{Scalar, Values};
use crate::reading::pool::{Kind, NIL};
use crate::versioned_kv::operation::Versions;

/// A tag with fewer letters and digits than this, such as `W/"v3"`, may be a counter.
const MIN_OPAQUE_TAG_LENGTH: usize = 8;

#[derive(Default)]
pub struct Survey {
    /// The codes of all keys, also of those inside arguments and results.
    pub keys: FastSet<i64>,
    /// Whether the field `created` occurs.
    pub has_created: bool,
    /// Whether the field `writes` occurs.
    pub has_writes: bool,
    /// Whether `version` or `if_version` occurs.
    pub has_versions: bool,
    /// Whether a call needs a store with revisions.
    pub has_revisions: bool,
    /// Whether some version does not look like a counter.
    has_opaque_tags: bool,
}

impl Survey {
    pub fn add(&mut self, values: &Values, row: &Row) {
        self.keys.insert(row.key);
        self.has_revisions |= row.function == "watch";
        self.add_map(values, row.argument);
        if let Some(result) = row.result {
            self.add_result(values, result, matches!(row.function, "range" | "watch"));
        }
    }

    /// Returns the default of the option `versions`.
    ///
    /// The first row of the table above that applies to any call decides, except that one opaque version
    /// outweighs those that look like counters. A history without versions gets `Tags`.
    pub fn guess_versions(&self) -> Versions {
        if self.has_revisions {
            Versions::Revisions
        } else if self.has_versions && !self.has_opaque_tags {
            Versions::Reusable
        } else {
            Versions::Tags
        }
    }

    /// Adds a result. If `may_list_keys`, it may be a bare list of keys or entries.
    fn add_result(&mut self, values: &Values, code: i64, may_list_keys: bool) {
        self.add_map(values, code);
        if may_list_keys {
            self.add_list(values, code);
        }
    }

    fn add_list(&mut self, values: &Values, code: i64) {
        for &item in values.items(code, Kind::List).unwrap_or_default() {
            if values.items(item, Kind::Map).is_some() {
                self.add_map(values, item);
            } else {
                self.keys.insert(item);
            }
        }
    }

    /// Adds the fields of a map, and of those nested in it. Any other value is ignored.
    fn add_map(&mut self, values: &Values, map: i64) {
        for pair in values.items(map, Kind::Map).unwrap_or_default().chunks(2) {
            let code = pair[1];
            match &*values.text(pair[0]) {
                _ if code == NIL => {}
                b"key" => self.keys.extend([code]),
                // A transaction has its conditions in `if`, and its operations in `then` and `else`.
                b"keys" | b"entries" | b"events" | b"if" | b"then" | b"else" => self.add_list(values, code),
                b"previous" => self.add_map(values, code),
                // The results of the operations of a transaction. Any of them may be that of a `range`.
                b"results" => {
                    for &result in values.items(code, Kind::List).unwrap_or_default() {
                        self.add_result(values, result, true);
                    }
                }
                b"version" | b"if_version" => {
                    self.has_versions = true;
                    self.has_opaque_tags = self.has_opaque_tags || is_opaque(&values.scalar(code));
                }
                b"created" => (self.has_created, self.has_revisions) = (true, true),
                // `at` is the revision at which a call reads or compacts.
                b"revision" | b"at" => self.has_revisions = true,
                b"writes" => self.has_writes = true,
                _ => {}
            }
        }
    }
}

/// Returns whether a version looks like a hash, and not like a counter. It must be long, and have a letter
/// after its first digit or no digit at all. So "9b2cf535" is opaque, and "version-12" is not.
fn is_opaque(tag: &Scalar) -> bool {
    let Scalar::Text(text) = tag else { return false };
    let first_digit = text.iter().position(u8::is_ascii_digit).unwrap_or(0);
    text.iter().filter(|byte| byte.is_ascii_alphanumeric()).count() >= MIN_OPAQUE_TAG_LENGTH
        && text[first_digit..].iter().any(u8::is_ascii_alphabetic)
}
