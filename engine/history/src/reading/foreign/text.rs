//! Splits lines and parses integers, for the text formats of research checkers.

use super::history::FormatError;
use crate::reading::{Atom, Pool};

/// The maximum length of an integer: ample for histories, and below Python's conversion limit.
const MAX_DIGITS: usize = 1000;

pub struct Lines<'a> {
    rest: &'a [u8],
    /// The number of the line most recently returned, from 1.
    pub number: u64,
    /// The byte offset of the line most recently returned.
    pub byte: u64,
    /// The byte offset of the next line.
    next: u64,
}

impl<'a> Lines<'a> {
    /// Creates the iterator, skipping a UTF-8 byte order mark.
    pub fn new(text: &'a [u8]) -> Self {
        let rest = text.strip_prefix(b"\xef\xbb\xbf").unwrap_or(text);
        let next = (text.len() - rest.len()) as u64;
        Lines { rest, number: 0, byte: 0, next }
    }

    pub fn error_here(&self, message: impl Into<String>) -> FormatError {
        FormatError { message: message.into(), line: self.number, byte: self.byte, file: 0 }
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
        self.byte = self.next;
        self.next += (self.rest.len() - rest.len()) as u64;
        self.rest = rest;
        self.number += 1;
        Some(line.trim_ascii())
    }
}

/// Parses a decimal integer. Returns `None` if it is malformed or overflows.
pub fn number(token: &[u8]) -> Option<i64> {
    let (negative, digits) = match token.strip_prefix(b"-") {
        Some(digits) => (true, digits),
        None => (false, token),
    };
    if digits.is_empty() {
        return None;
    }
    let mut value: i64 = 0;
    for &digit in digits {
        let digit = digit.wrapping_sub(b'0');
        if digit > 9 {
            return None;
        }
        value = value.checked_mul(10)?.checked_add(i64::from(digit))?;
    }
    Some(if negative { -value } else { value })
}

/// Returns the value code of an integer of up to `MAX_DIGITS` digits, or `None` if the token is not one.
///
/// An integer beyond 64 bits is kept as text, without leading zeros, so that equal integers get equal codes.
pub fn integer(pool: &mut Pool, token: &[u8]) -> Option<i64> {
    if let Some(value) = number(token) {
        return Some(pool.integer(value));
    }
    let (sign, digits) = match token.strip_prefix(b"-") {
        Some(digits) => ("-", digits),
        None => ("", token),
    };
    if digits.is_empty() || digits.len() > MAX_DIGITS || !digits.iter().all(u8::is_ascii_digit) {
        return None;
    }
    let digits = std::str::from_utf8(digits).ok()?.trim_start_matches('0');
    let digits = format!("{sign}{digits}");
    match digits.parse::<i64>() {
        Ok(value) => Some(pool.integer(value)),
        Err(_) => Some(pool.atom(Atom::Integer(digits.into()))),
    }
}

pub fn excerpt(line: &[u8]) -> String {
    let text = String::from_utf8_lossy(&line[..line.len().min(60)]).into_owned();
    if line.len() > 60 { format!("{text}...") } else { text }
}
