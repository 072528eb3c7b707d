//! The parsers' cursor over the input, and the `Syntax` trait that JSON and EDN implement.
//!
//! An operation has the same fields in both notations: `{"f": "read"}` or `{:f :read}`. So `operation` is
//! written once, in terms of `Syntax`.
//!
//! A `Text` may be only one chunk of a file, and end within a value. An error at its end is marked as
//! incomplete, so that the caller can try again with more input.

use super::Pool;
use super::error::ReadError;

/// The maximum nesting depth of values, which bounds the parser's recursion.
pub const MAX_DEPTH: u32 = 100;

/// The maximum number of digits in an integer; within Python's conversion limit.
pub const MAX_DIGITS: usize = 4000;

pub struct Text<'a> {
    whole: &'a str,
    pub bytes: &'a [u8],
    /// The offset of the next byte.
    pub at: usize,
    /// Whether this is the last chunk of the input.
    pub is_last: bool,
    /// Whether a value may span several lines.
    pub is_multiline: bool,
    /// The codes of the items of the lists, sets and maps that are being parsed, innermost last.
    pub stack: Vec<i64>,
    /// Whether a value had the tag with which `jepsen.independent` marks a `[key value]` pair.
    pub has_key_tuples: bool,
}

impl<'a> Text<'a> {
    pub fn new(whole: &'a str, is_last: bool, is_multiline: bool) -> Self {
        Self {
            whole,
            bytes: whole.as_bytes(),
            at: 0,
            is_last,
            is_multiline,
            stack: Vec::new(),
            has_key_tuples: false,
        }
    }

    #[inline]
    pub fn peek(&self) -> Option<u8> {
        self.bytes.get(self.at).copied()
    }

    /// Consumes `byte` if it is next, and returns whether it was.
    #[inline]
    pub fn eat(&mut self, byte: u8) -> bool {
        let is_next = self.peek() == Some(byte);
        self.at += usize::from(is_next);
        is_next
    }

    /// Creates an error at the cursor. At a premature end of the input or line, reports that instead of
    /// `message`. That is why callers pass "" at the end of a chunk.
    pub fn error(&self, message: impl Into<String>) -> ReadError {
        match self.peek() {
            None => ReadError::incomplete(self.at, "the file ends in the middle of an operation")
                .fix("it may have been cut off while it was written: remove what is incomplete"),
            Some(b'\n') if !self.is_multiline => {
                ReadError::at(self.at, "the line ends in the middle of an operation")
                    .fix("write one complete JSON object per line")
            }
            Some(_) => ReadError::at(self.at, message),
        }
    }

    /// Returns the start of the token at the cursor, for error messages: at most 24 bytes of its line. A
    /// string ends at its closing quote, a compound is not shortened further, and anything else ends at a
    /// delimiter.
    pub fn excerpt(&self) -> String {
        let rest = &self.bytes[self.at.min(self.bytes.len())..];
        let line = rest.iter().take(24).take_while(|&&byte| byte != b'\n').count();
        // `after` skips the first byte, so its offsets are 1 too small. A string also includes its last
        // quote.
        let after = |ends: &[u8]| rest[..line].iter().skip(1).position(|byte| ends.contains(byte));
        let count = match rest[..line].first() {
            Some(b'"') => after(b"\"").map_or(line, |at| at + 2),
            Some(b'[' | b'{' | b'(' | b'#') | None => line,
            Some(_) => after(b",]}) \t\r").map_or(line, |at| at + 1),
        };
        // The limit may cut a character in two, which is decoded as U+FFFD.
        String::from_utf8_lossy(&rest[..count]).trim_end_matches('\u{fffd}').to_owned()
    }

    /// Consumes and returns a run of digits, which may be empty.
    pub fn digits(&mut self) -> &'a [u8] {
        let rest = &self.bytes[self.at..];
        let count = rest.iter().take_while(|byte| byte.is_ascii_digit()).count();
        self.at += count;
        &rest[..count]
    }

    pub fn part(&self, begin: usize, end: usize) -> &'a str {
        self.whole.get(begin..end).unwrap_or_default()
    }
}

/// Returns the code of a decimal integer, negated if `has_minus` is set. `begin` is its offset, for errors.
pub fn integer(pool: &mut Pool, begin: usize, has_minus: bool, digits: &[u8]) -> Result<i64, ReadError> {
    // An integer below 2^60 is its own code, and one of 17 digits always is. Longer ones go to the pool, in a
    // canonical spelling so that equal integers get equal codes.
    if digits.len() <= 17 {
        let value = digits.iter().fold(0, |value, digit| value * 10 + i64::from(digit - b'0'));
        return Ok(if has_minus { -value } else { value });
    }
    if digits.len() > MAX_DIGITS {
        let message = format!("an integer of {} digits; the limit is {MAX_DIGITS}", digits.len());
        return Err(ReadError::at(begin, message));
    }
    let digits = String::from_utf8_lossy(digits);
    let digits = digits.trim_start_matches('0');
    let digits = if digits.is_empty() { "0" } else { digits };
    let is_negative = has_minus && digits != "0";
    Ok(pool.digits(&format!("{}{digits}", if is_negative { "-" } else { "" })))
}

/// Parses a value only to check its syntax. The pool does not store it.
pub fn validate<S: Syntax>(text: &mut Text, pool: &mut Pool) -> Result<(), ReadError> {
    pool.discard_values = true;
    let parsed = S::value(text, pool, 1);
    pool.discard_values = false;
    parsed.map(drop)
}

pub trait Syntax {
    /// Whether a map key may be any value, rather than only a string.
    const ALLOWS_ANY_KEY: bool;
    /// Skips whitespace and anything else that the syntax ignores.
    fn skip_space(text: &mut Text) -> Result<(), ReadError>;
    /// Parses a value nested in `depth` compounds and returns its code.
    fn value(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError>;
    fn skip(text: &mut Text, pool: &mut Pool) -> Result<(), ReadError>;
    /// Consumes the opening of a list, and returns whether there was one.
    fn open_list(text: &mut Text) -> bool;
    /// Consumes the opening of a map, and returns whether there was one.
    fn open_map(text: &mut Text) -> Result<bool, ReadError>;
    /// Advances to the next item of a list or map and returns true, or consumes the closing bracket and
    /// returns false. `first` says that no item has been read yet, so that no separator is expected.
    fn next_item(text: &mut Text, first: bool) -> Result<bool, ReadError>;
    /// Skips the separator between a key and its value.
    fn skip_colon(text: &mut Text) -> Result<(), ReadError>;
    /// Parses a field, function or type name without escapes. Returns `None` if something else is next.
    fn word<'a>(text: &mut Text<'a>) -> Result<Option<&'a str>, ReadError>;
}
