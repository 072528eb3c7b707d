//! Parses EDN as Clojure prints it, into value codes.
//!
//! ```text
//! EDN                         value
//! [:cas (1 nil)]              the list ["cas", [1, nil]]
//! {:a #{1 2}}                 the map {"a": the set {1, 2}}
//! #inst "2026" ^:meta x       the strings "2026" and "x"
//! ```
//!
//! Keywords (without the colon), symbols and characters become strings, and so does the source text of a
//! regex, a var or a `#<object>`. Vectors and lists both become lists. Tags and metadata are ignored.

use super::Pool;
use super::clojure::{skip_blank, skip_form, skip_string};
use super::compounds::{items, list, map, set};
use super::error::ReadError;
use super::json::parse_escaped_string;
use super::numbers::{decimal, float, parse_radix, ratio};
use super::pool::{NIL, TEXT};
use super::text::{MAX_DEPTH, Syntax, Text, integer};

pub struct Edn;

impl Syntax for Edn {
    const ALLOWS_ANY_KEY: bool = true;

    /// Skips whitespace, comments, metadata (`^x` or `#^x`) and discarded forms (`#_x`).
    fn skip_space(text: &mut Text) -> Result<(), ReadError> {
        loop {
            skip_blank(text)?;
            match text.peek() {
                Some(b'^') => discard(text, 1)?,
                Some(b'#') => match text.bytes.get(text.at + 1) {
                    Some(b'_' | b'^') => discard(text, 2)?,
                    None if !text.is_last => return Err(ReadError::incomplete(text.at, "a tag")),
                    _ => return Ok(()),
                },
                _ => return Ok(()),
            }
        }
    }

    fn value(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError> {
        let next = text.bytes.get(text.at + 1).copied();
        match text.peek() {
            Some(b'0'..=b'9') => number(text, pool),
            Some(b'-' | b'+') if next.is_some_and(|byte| byte.is_ascii_digit()) => number(text, pool),
            Some(b':') => Ok(pool.text(keyword(text)?)),
            Some(b'"') => match Self::word(text)? {
                Some(plain) => Ok(pool.text(plain)),
                None => Ok(pool.text(&parse_escaped_string(text, true)?)),
            },
            Some(b'[' | b'(') => list::<Self>(text, pool, depth),
            Some(b'{') => parse_map(text, pool, depth, None),
            Some(b'#') => parse_tagged(text, pool, depth),
            Some(b'\\') => parse_character(text, pool),
            Some(byte) if is_symbol(byte) => match symbol(text)? {
                "nil" => Ok(NIL),
                "true" => Ok(pool.boolean(true)),
                "false" => Ok(pool.boolean(false)),
                name => Ok(pool.text(name)),
            },
            _ => Err(text.error(format!("{} is not an EDN value", text.excerpt()))),
        }
    }

    fn skip(text: &mut Text, _pool: &mut Pool) -> Result<(), ReadError> {
        skip_form(text)
    }

    fn open_list(text: &mut Text) -> bool {
        text.eat(b'[') || text.eat(b'(')
    }

    /// Also accepts a record, which is a tagged map: `#jepsen.history.Op{...}`.
    fn open_map(text: &mut Text) -> Result<bool, ReadError> {
        let begin = text.at;
        if text.eat(b'#') {
            symbol(text)?;
            Self::skip_space(text)?;
        }
        let is_map = text.eat(b'{');
        if !is_map {
            if text.at == text.bytes.len() {
                return Err(text.error(""));
            }
            text.at = begin;
        }
        Ok(is_map)
    }

    /// Consumes a closing bracket of any kind.
    fn next_item(text: &mut Text, _first: bool) -> Result<bool, ReadError> {
        Self::skip_space(text)?;
        match text.peek() {
            Some(b']' | b')' | b'}') => {
                text.at += 1;
                Ok(false)
            }
            Some(_) => Ok(true),
            None => Err(text.error("")),
        }
    }

    fn skip_colon(text: &mut Text) -> Result<(), ReadError> {
        Self::skip_space(text)
    }

    /// Parses a keyword, a symbol or a string without escapes, and returns its text. For anything else,
    /// returns `None` and consumes nothing.
    fn word<'a>(text: &mut Text<'a>) -> Result<Option<&'a str>, ReadError> {
        match text.peek() {
            Some(b':') => keyword(text).map(Some),
            Some(b'"') => {
                let begin = text.at + 1;
                let end = skip_string(text)?;
                let inside = text.part(begin, end);
                if inside.contains('\\') {
                    text.at = begin - 1;
                    return Ok(None);
                }
                Ok(Some(inside))
            }
            Some(byte) if is_symbol(byte) && byte != b'#' => symbol(text).map(Some),
            Some(_) => Ok(None),
            None => Err(text.error("")),
        }
    }
}

fn is_symbol(byte: u8) -> bool {
    byte.is_ascii_alphanumeric() || b".*+!-_?$%&=<>/'|:#@".contains(&byte) || byte >= 0x80
}

/// Parses a symbol, or the name of a keyword or tag.
fn symbol<'a>(text: &mut Text<'a>) -> Result<&'a str, ReadError> {
    let rest = &text.bytes[text.at..];
    let count = rest.iter().take_while(|&&byte| is_symbol(byte)).count();
    // The symbol may continue in the next chunk.
    if count == rest.len() && !text.is_last {
        text.at = text.bytes.len();
        return Err(text.error(""));
    }
    if count == 0 {
        return Err(text.error(format!("a name is missing before {}", text.excerpt())));
    }
    let begin = text.at;
    text.at += count;
    Ok(text.part(begin, text.at))
}

fn keyword<'a>(text: &mut Text<'a>) -> Result<&'a str, ReadError> {
    text.at += 1;
    symbol(text)
}

/// Skips the `prefix` bytes of `#_` or `^`, and the discarded form or the metadata after them.
///
/// If the chunk ends within the form, the error points at the prefix, where the incomplete part begins.
fn discard(text: &mut Text, prefix: usize) -> Result<(), ReadError> {
    let begin = text.at;
    text.at += prefix;
    skip_form(text).map_err(|mut error| {
        error.at = if error.is_incomplete { begin } else { error.at };
        error
    })
}

/// Parses a map. The `namespace` of `#:namespace{...}` qualifies its keys.
fn parse_map(
    text: &mut Text,
    pool: &mut Pool,
    depth: u32,
    namespace: Option<&str>,
) -> Result<i64, ReadError> {
    let begin = text.at;
    let base = items::<Edn>(text, pool, depth)?;
    if (text.stack.len() - base) % 2 == 1 {
        return Err(ReadError::at(begin, "a map has a key without a value"));
    }
    if let Some(namespace) = namespace {
        for key in text.stack[base..].iter_mut().step_by(2) {
            *key = qualify(pool, *key, namespace);
        }
    }
    map(text, pool, base, begin)
}

/// Adds a namespace to a name that has none. `_/` marks a name that is to stay without one.
fn qualify(pool: &mut Pool, key: i64, namespace: &str) -> i64 {
    let Some((TEXT, name)) = pool.atom_of(key) else { return key };
    let name = String::from_utf8_lossy(name).into_owned();
    match name.split_once('/') {
        None => pool.text(&format!("{namespace}/{name}")),
        Some(("_", plain)) => pool.text(plain),
        Some(_) => key,
    }
}

/// Parses a form that starts with `#`:
///
/// ```text
/// #"a+"  #'name  #<Object>   the source text, as a string
/// #{1 2}                     a set
/// ##NaN  ##Inf  ##-Inf       a float
/// #:ns{:a 1}                 the map {"ns/a": 1}
/// #tag value                 the value
/// ```
///
/// A tag is ignored, with one exception. Jepsen's tests of independent keys tag their `[key value]` pairs,
/// and such a tag sets `has_key_tuples`, so that the caller can split the pairs.
fn parse_tagged(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError> {
    let begin = text.at;
    if matches!(text.bytes.get(begin + 1), Some(b'"' | b'\'' | b'<')) {
        skip_form(text)?;
        return Ok(pool.text(text.part(begin, text.at)));
    }
    text.at += 1;
    if text.peek() == Some(b'{') {
        return set::<Edn>(text, pool, depth);
    }
    let name = symbol(text)?;
    match name {
        "#NaN" => return Ok(pool.float(f64::NAN)),
        "#Inf" => return Ok(pool.float(f64::INFINITY)),
        "#-Inf" => return Ok(pool.float(f64::NEG_INFINITY)),
        _ => {}
    }
    if name.starts_with(['#', '?']) {
        return Err(ReadError::at(begin, format!("#{name:.40} is not understood")));
    }
    Edn::skip_space(text)?;
    if depth >= MAX_DEPTH {
        return Err(ReadError::at(begin, format!("values are nested more than {MAX_DEPTH} deep")));
    }
    if let Some(namespace) = name.strip_prefix(':') {
        if text.peek() != Some(b'{') {
            return Err(text.error(format!("a map is missing after #{name:.40}")));
        }
        return parse_map(text, pool, depth, Some(namespace));
    }
    text.has_key_tuples |= name.contains("independent") && name.to_ascii_lowercase().contains("tuple");
    Edn::value(text, pool, depth + 1)
}

/// Parses a Clojure number: `7`, `7N`, `0x7f`, `017`, `2r101`, `7/2`, `7.5`, `7e3`, `7.5M`.
fn number(text: &mut Text, pool: &mut Pool) -> Result<i64, ReadError> {
    let begin = text.at;
    let is_negative = text.eat(b'-');
    text.at += usize::from(!is_negative && text.peek() == Some(b'+'));
    let (first, digits) = (text.at, text.digits());
    let end = text.at + text.bytes[text.at..].iter().take_while(|&&byte| is_symbol(byte)).count();
    if end == text.bytes.len() && !text.is_last {
        text.at = end;
        return Err(text.error(""));
    }
    let (token, tail) = (text.part(begin, end), text.part(text.at, end));
    let is_base_ten = digits.len() == 1 || digits[0] != b'0'; // a leading zero means octal
    let parsed = match tail {
        "" | "N" if is_base_ten => Some(integer(pool, begin, is_negative, digits)?),
        _ if tail.starts_with('/') => ratio(pool, token),
        _ if tail.ends_with('M') => decimal(pool, &token[..token.len() - 1]),
        _ if tail.starts_with(['.', 'e', 'E']) => Some(float(pool, token, begin)?),
        _ => split_radix(text.part(first, end))
            .and_then(|(base, digits)| parse_radix(pool, is_negative, digits, base)),
    };
    text.at = if parsed.is_some() { end } else { begin };
    parsed.ok_or_else(|| text.error(format!("{} is not an EDN number", text.excerpt())))
}

/// Splits a non-decimal integer into its base and its digits.
fn split_radix(number: &str) -> Option<(u32, &str)> {
    let number = number.strip_suffix('N').unwrap_or(number);
    if let Some(digits) = number.strip_prefix("0x").or_else(|| number.strip_prefix("0X")) {
        return Some((16, digits));
    }
    match number.split_once(['r', 'R']) {
        Some((base, digits)) => {
            Some((base.parse::<u32>().ok().filter(|base| (2..=36).contains(base))?, digits))
        }
        None => Some((8, number)),
    }
}

fn parse_character(text: &mut Text, pool: &mut Pool) -> Result<i64, ReadError> {
    let begin = text.at + 1;
    let rest = &text.bytes[begin..];
    // The length of the first UTF-8 character. Further letters make it a name, as in `\newline`.
    let first = rest.first().map_or(0, |&byte| match byte {
        0xf0.. => 4,
        0xe0.. => 3,
        0xc0.. => 2,
        _ => 1,
    });
    let more = rest.iter().skip(first).take_while(|&&byte| byte.is_ascii_alphanumeric()).count();
    let end = begin + first + more;
    if first == 0 || (end >= text.bytes.len() && !text.is_last) || end > text.bytes.len() {
        text.at = text.bytes.len();
        return Err(text.error(""));
    }
    let name = text.part(begin, end);
    let code = || u32::from_str_radix(name.strip_prefix('u')?, 16).ok().and_then(char::from_u32);
    let parsed = match name {
        "newline" => '\n',
        "space" => ' ',
        "tab" => '\t',
        "return" => '\r',
        "backspace" => '\u{8}',
        "formfeed" => '\u{c}',
        _ if more == 0 => name.chars().next().unwrap_or('?'),
        _ => code().ok_or_else(|| ReadError::at(begin, format!("\\{name:.40} is not a valid character")))?,
    };
    text.at = end;
    Ok(pool.text(parsed.encode_utf8(&mut [0; 4])))
}
