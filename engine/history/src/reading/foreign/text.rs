//! Splits lines and parses integers, for the text formats of research checkers.

use crate::reading::{Pool, ReadError};

/// The maximum length of an integer: ample for histories, and below Python's conversion limit.
const MAX_DIGITS: usize = 1000;

pub struct Lines<'a> {
    rest: &'a [u8],
    /// The number of the line most recently returned, from 1.
    pub number: u64,
}

impl<'a> Lines<'a> {
    /// Creates the iterator, skipping a UTF-8 byte order mark.
    pub fn new(text: &'a [u8]) -> Self {
        let rest = text.strip_prefix(b"\xef\xbb\xbf").unwrap_or(text);
        Lines { rest, number: 0 }
    }

    pub fn error_here(&self, message: impl Into<String>) -> ReadError {
        ReadError::line(self.number, message)
    }
}

impl<'a> Iterator for Lines<'a> {
    type Item = &'a [u8];

    /// Returns the next line, trimmed of whitespace.
    fn next(&mut self) -> Option<&'a [u8]> {
        if self.rest.is_empty() {
            return None;
        }
        let end = self.rest.iter().position(|&b| b == b'\n');
        let (line, rest) = match end {
            Some(end) => (&self.rest[..end], &self.rest[end + 1..]),
            None => (self.rest, &self.rest[self.rest.len()..]),
        };
        self.rest = rest;
        self.number += 1;
        Some(line.trim_ascii())
    }
}

/// Parses a decimal integer. Returns `None` if it is malformed or overflows.
pub fn number(token: &[u8]) -> Option<i64> {
    std::str::from_utf8(token).ok().filter(|text| !text.starts_with('+'))?.parse().ok()
}

/// Returns the value code of an integer of up to `MAX_DIGITS` digits, or `None` if the token is not one.
pub fn integer(pool: &mut Pool, token: &[u8]) -> Option<i64> {
    let digits = token.strip_prefix(b"-").unwrap_or(token);
    if digits.is_empty() || digits.len() > MAX_DIGITS || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    crate::reading::text::integer(pool, 0, digits.len() < token.len(), digits).ok()
}

pub fn excerpt(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(&line[..line.len().min(60)]).into_owned();
    if line.len() > 60 { format!("{text}...") } else { text }
}
