//! Skips any form that Clojure prints or reads, without interpreting it.
//!
//! Jepsen's histories have fields that dscheck does not use, and that are not valid EDN, such as `:exception
//! #object[java.io.IOException 0x5f3 "closed"]`. The parser must still find where such a value ends. So only
//! the extent of a form is determined: brackets must match and strings must end, but tokens are not validated
//! and the nesting depth is not limited.

use super::error::ReadError;
use super::text::Text;

/// Skips one form, with its tags, its metadata and any discarded forms before it.
pub fn skip_form(text: &mut Text) -> Result<(), ReadError> {
    let mut closing_brackets = Vec::new();
    // The number of top-level forms still to skip. A complete form subtracts 1. `^` and `#_` add 1, because
    // metadata or a discarded form comes before the value. Inside brackets, nothing is counted. For example:
    //
    //     element     ^    :private    #tag    [    1    ]
    //     remaining   2    1           1       1    1    0
    let mut remaining: i64 = 1;
    while remaining > 0 || !closing_brackets.is_empty() {
        skip_blank(text)?;
        let Some(byte) = text.peek() else { return Err(text.error("")) };
        let change = match byte {
            b'(' | b'[' | b'{' => {
                closing_brackets.push(match byte {
                    b'(' => b')',
                    b'[' => b']',
                    _ => b'}',
                });
                text.at += 1;
                0
            }
            b')' | b']' | b'}' => {
                match closing_brackets.pop() {
                    Some(expected) if expected == byte => text.at += 1,
                    Some(_) => return Err(wrong_bracket_error(text)),
                    None => return Err(text.error(format!("{} is not an EDN value", text.excerpt()))),
                }
                -1
            }
            _ => skip_element(text, byte)?,
        };
        remaining += if closing_brackets.is_empty() { change } else { 0 };
    }
    Ok(())
}

/// Skips an atom or a prefix, and returns the change in the number of forms that remain to be skipped.
fn skip_element(text: &mut Text, first: u8) -> Result<i64, ReadError> {
    let (length, change) = match (first, text.bytes.get(text.at + 1)) {
        (b'"', _) => return skip_string(text).map(|_| -1),
        (b'#' | b'\\', None) => return Err(incomplete(text)),
        (b'\\', _) => return skip_token(text, 2).map(|()| -1), // a character
        (b'#', Some(b'<')) => return skip_unreadable(text).map(|()| -1),
        (b'#', Some(b'#')) => return skip_token(text, 2).map(|()| -1), // such as ##NaN
        (b'#', Some(b'_' | b'^')) => (2, 1),                           // a discarded form, or metadata
        (b'#', Some(b'=' | b'\'')) => (2, 0),                          // an evaluation, or a var
        (b'#', _) => return skip_token(text, 1).map(|()| 0),           // a tag, or the `#` of a set or regex
        (b'^', _) => (1, 1),                                           // metadata
        (b'\'' | b'`' | b'~' | b'@', _) => (1, 0),                     // a quote, an unquote or a deref
        _ => return skip_token(text, 1).map(|()| -1),
    };
    text.at += length;
    Ok(change)
}

/// Skips whitespace, commas and comments.
#[inline]
pub fn skip_blank(text: &mut Text) -> Result<(), ReadError> {
    while let Some(byte) = text.peek() {
        match byte {
            b' ' | b'\n' | b',' | b'\t' | b'\r' | 0x0c => text.at += 1,
            b';' => match text.bytes[text.at..].iter().position(|&byte| byte == b'\n') {
                Some(count) => text.at += count,
                None if text.is_last => text.at = text.bytes.len(),
                None => return Err(ReadError::incomplete(text.at, "a comment")),
            },
            _ => break,
        }
    }
    Ok(())
}

/// Skips `prefix` bytes, and then everything up to the next delimiter.
fn skip_token(text: &mut Text, prefix: usize) -> Result<(), ReadError> {
    let rest = &text.bytes[text.at + prefix..];
    match rest.iter().position(|byte| b" \n\t\r\x0c,;\"()[]{}".contains(byte)) {
        Some(count) => text.at += prefix + count,
        None if text.is_last => text.at = text.bytes.len(),
        None => return Err(incomplete(text)),
    }
    Ok(())
}

/// Skips a string and returns the offset of its closing quote.
pub fn skip_string(text: &mut Text) -> Result<usize, ReadError> {
    let mut at = text.at + 1;
    loop {
        match text.bytes.get(at) {
            Some(b'"') => break,
            Some(b'\\') => at += 2,
            Some(_) => at += 1,
            None => return Err(incomplete(text)),
        }
    }
    text.at = at + 1;
    Ok(at)
}

/// Skips `#<Class description>`, as Clojure before 1.7 prints objects. It must end on its line, so that a
/// missing `>` cannot swallow the next operations.
fn skip_unreadable(text: &mut Text) -> Result<(), ReadError> {
    let mut depth = 0_usize;
    for at in text.at + 1..text.bytes.len() {
        match (text.bytes[at - 1], text.bytes[at]) {
            (_, b'\n') => return Err(text.error(format!("{} has no closing >", text.excerpt()))),
            (_, b'<') => depth += 1,
            (b'-', b'>') => {} // an arrow in a name
            (_, b'>') if depth > 1 => depth -= 1,
            (_, b'>') => {
                text.at = at + 1;
                return Ok(());
            }
            _ => {}
        }
    }
    Err(incomplete(text))
}

pub fn wrong_bracket_error(text: &Text) -> ReadError {
    text.error(format!("a closing bracket of the wrong kind: {}", text.excerpt()))
}

fn incomplete(text: &mut Text) -> ReadError {
    text.at = text.bytes.len();
    text.error("")
}
