//! Parses strict JSON into value codes.
//!
//! ```text
//! JSON                        value
//! [1, "a", null]              the list [1, "a", nil]
//! {"$set": [2, 1]}            the set {1, 2}; see `parse_tagged` for the other types that JSON lacks
//! 0.1                         a float
//! 0.10000000000000000001      an exact decimal, since a float would make it equal to 0.1
//! ```

use super::Pool;
use super::compounds::{items, list, map, set};
use super::error::ReadError;
use super::numbers::{decimal, float_or_decimal, ratio};
use super::pool::NIL;
use super::text::{Syntax, Text, integer, validate};
use std::borrow::Cow;

/// An object whose only key starts with `$` encodes a type that JSON lacks.
pub struct Json;

impl Syntax for Json {
    const ALLOWS_ANY_KEY: bool = false;

    #[inline(always)]
    fn skip_space(text: &mut Text) -> Result<(), ReadError> {
        while let Some(byte) = text.peek() {
            if byte == b' ' || byte == b'\t' || byte == b'\r' || (byte == b'\n' && text.is_multiline) {
                text.at += 1;
            } else {
                break;
            }
        }
        Ok(())
    }

    #[inline]
    fn value(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError> {
        match text.peek() {
            Some(b'0'..=b'9' | b'-') => number(text, pool),
            Some(b'"') => Ok(pool.text(&parse_string(text)?)),
            Some(b'[') => list::<Self>(text, pool, depth),
            Some(b'{') => object(text, pool, depth),
            _ => literal(text, pool),
        }
    }

    fn skip(text: &mut Text, pool: &mut Pool) -> Result<(), ReadError> {
        validate::<Self>(text, pool)
    }

    fn open_list(text: &mut Text) -> bool {
        text.eat(b'[')
    }

    fn open_map(text: &mut Text) -> Result<bool, ReadError> {
        Ok(text.eat(b'{'))
    }

    /// Consumes a closing bracket of either kind, so the caller must check which one it was.
    #[inline(always)]
    fn next_item(text: &mut Text, first: bool) -> Result<bool, ReadError> {
        Self::skip_space(text)?;
        match text.peek() {
            Some(b']' | b'}') => {
                text.at += 1;
                Ok(false)
            }
            Some(b',') if !first => {
                text.at += 1;
                Self::skip_space(text)?;
                if matches!(text.peek(), Some(b']' | b'}')) {
                    return Err(text.error("trailing comma"));
                }
                Ok(true)
            }
            Some(_) if first => Ok(true),
            _ => Err(text.error(format!("expected a comma or a closing bracket, found {}", text.excerpt()))),
        }
    }

    #[inline(always)]
    fn skip_colon(text: &mut Text) -> Result<(), ReadError> {
        Self::skip_space(text)?;
        if !text.eat(b':') {
            return Err(text.error(format!("expected a colon, found {}", text.excerpt())));
        }
        Self::skip_space(text)
    }

    /// Consumes and returns a string without escapes. For any other value, returns `None` and consumes
    /// nothing.
    #[inline(always)]
    fn word<'a>(text: &mut Text<'a>) -> Result<Option<&'a str>, ReadError> {
        if text.peek() != Some(b'"') {
            return if text.at == text.bytes.len() { Err(text.error("")) } else { Ok(None) };
        }
        let begin = text.at + 1;
        match scan_plain_string(text)? {
            Some(end) => Ok(Some(text.part(begin, end))),
            None => Ok(None),
        }
    }
}

/// Consumes a string without escapes and returns the offset of its closing quote. If the string has escapes,
/// returns `None` and consumes nothing.
#[inline]
fn scan_plain_string(text: &mut Text) -> Result<Option<usize>, ReadError> {
    let begin = text.at + 1;
    let rest = &text.bytes[begin..];
    match find_special_byte(rest) {
        Some(count) if rest[count] == b'"' => {
            text.at = begin + count + 1;
            Ok(Some(begin + count))
        }
        Some(count) if rest[count] == b'\\' => Ok(None),
        Some(count) => {
            text.at = begin + count;
            Err(text
                .error("a control character in a string")
                .fix("write it as an escape, \\n for a new line"))
        }
        None => {
            text.at = text.bytes.len();
            Err(text.error(""))
        }
    }
}

/// Returns the offset of the first quote, backslash or control character.
#[inline]
fn find_special_byte(bytes: &[u8]) -> Option<usize> {
    let is_special = |byte: u8| byte == b'"' || byte == b'\\' || byte < 0x20;
    // Test eight bytes at a time (SWAR). `ONES * n` has n in every byte. Subtracting n from a byte below n
    // wraps around and sets the byte's high bit, and `& !word` excludes the bytes that had that bit before.
    // So n = 0x20 marks control characters, and n = 1 marks zeros. A quote becomes a zero by XOR with a
    // quote.
    //
    // A byte that wraps around borrows from the next one, which may then be marked wrongly. But that happens
    // only after a true match, so the lowest marked byte is always the first match.
    const ONES: u64 = u64::from_ne_bytes([1; 8]);
    const HIGH: u64 = ONES << 7;
    let mut begin = 0;
    while let Some(eight) = bytes[begin..].first_chunk() {
        let word = u64::from_le_bytes(*eight);
        let mark_zeros = |word: u64| word.wrapping_sub(ONES) & !word;
        let is_control = word.wrapping_sub(ONES * 0x20) & !word;
        let is_quote = mark_zeros(word ^ (ONES * u64::from(b'"')));
        let is_backslash = mark_zeros(word ^ (ONES * u64::from(b'\\')));
        let matches = (is_quote | is_backslash | is_control) & HIGH;
        if matches != 0 {
            return Some(begin + matches.trailing_zeros() as usize / 8);
        }
        begin += 8;
    }
    bytes[begin..].iter().position(|&byte| is_special(byte)).map(|at| begin + at)
}

/// Parses the string at the cursor, without interning it.
#[inline]
pub fn parse_string<'a>(text: &mut Text<'a>) -> Result<Cow<'a, str>, ReadError> {
    let begin = text.at + 1;
    Ok(match scan_plain_string(text)? {
        Some(end) => text.part(begin, end).into(),
        None => parse_escaped_string(text, false)?.into(),
    })
}

/// EDN has the same escapes, but `allows_controls`, such as a line break, without one.
pub fn parse_escaped_string(text: &mut Text, allows_controls: bool) -> Result<String, ReadError> {
    let mut decoded = Vec::new();
    text.at += 1;
    loop {
        match text.peek() {
            Some(b'"') => break text.at += 1,
            Some(b'\\') => {
                text.at += 1;
                let letter = escape(text)?;
                decoded.extend_from_slice(letter.encode_utf8(&mut [0; 4]).as_bytes());
            }
            Some(byte) if byte >= 0x20 || allows_controls => {
                decoded.push(byte);
                text.at += 1;
            }
            _ => return Err(text.error("a control character in a string")),
        }
    }
    String::from_utf8(decoded).map_err(|_| ReadError::at(text.at, "text that is not UTF-8"))
}

fn escape(text: &mut Text) -> Result<char, ReadError> {
    let letter = match text.peek() {
        Some(b'n') => '\n',
        Some(b't') => '\t',
        Some(b'r') => '\r',
        Some(b'b') => '\u{8}',
        Some(b'f') => '\u{c}',
        Some(byte @ (b'"' | b'\\' | b'/')) => byte.into(),
        Some(b'u') => return unicode(text),
        _ => return Err(text.error(format!("an unknown escape: \\{}", text.excerpt()))),
    };
    text.at += 1;
    Ok(letter)
}

/// Parses the `uXXXX` of an escape. For a surrogate pair, also consumes the second escape.
fn unicode(text: &mut Text) -> Result<char, ReadError> {
    let half = || "half of a surrogate pair in a string";
    let first = hex(text)?;
    let code = match first {
        0xd800..0xdc00 => {
            if !(text.eat(b'\\') && text.peek() == Some(b'u')) {
                return Err(text.error(half()));
            }
            let second = hex(text)?;
            if !(0xdc00..0xe000).contains(&second) {
                return Err(text.error(half()));
            }
            0x10000 + ((first - 0xd800) << 10) + (second - 0xdc00)
        }
        _ => first,
    };
    char::from_u32(code).ok_or_else(|| text.error(half()))
}

fn hex(text: &mut Text) -> Result<u32, ReadError> {
    text.at += 1;
    let mut code = 0;
    for _ in 0..4 {
        let digit = text.peek().and_then(|byte| char::from(byte).to_digit(16));
        code = code * 16 + digit.ok_or_else(|| text.error("an escape \\u needs four hexadecimal digits"))?;
        text.at += 1;
    }
    Ok(code)
}

#[inline]
fn number(text: &mut Text, pool: &mut Pool) -> Result<i64, ReadError> {
    let begin = text.at;
    let is_negative = text.eat(b'-');
    let digits = text.digits();
    if digits.is_empty() || (digits.len() > 1 && digits[0] == b'0') {
        text.at = if digits.is_empty() { text.at } else { begin };
        return Err(text.error(format!("{} is not a JSON number", Text::excerpt(text))));
    }
    match text.peek() {
        Some(b'.' | b'e' | b'E') => float(text, pool, begin),
        Some(b' ' | b',' | b']' | b'}' | b'\n' | b'\t' | b'\r') => integer(pool, begin, is_negative, digits),
        None if text.is_last => integer(pool, begin, is_negative, digits),
        _ => {
            // The excerpt shows the number from its start. The error is made at its end, so that a number at
            // the end of a chunk, which may go on in the next one, is reported as incomplete.
            let end = std::mem::replace(&mut text.at, begin);
            let shown = text.excerpt();
            text.at = end;
            Err(text.error(format!("{shown} is not a JSON number")))
        }
    }
}

fn float(text: &mut Text, pool: &mut Pool, begin: usize) -> Result<i64, ReadError> {
    if text.eat(b'.') && text.digits().is_empty() {
        return Err(text.error("a number has no digits after its decimal point"));
    }
    if text.eat(b'e') || text.eat(b'E') {
        let _ = text.eat(b'+') || text.eat(b'-');
        if text.digits().is_empty() {
            return Err(text.error("a number has no digits in its exponent"));
        }
    }
    if !text.is_last && text.at == text.bytes.len() {
        return Err(text.error(""));
    }
    float_or_decimal(pool, text.part(begin, text.at), begin)
}

fn literal(text: &mut Text, pool: &mut Pool) -> Result<i64, ReadError> {
    let rest = &text.bytes[text.at..];
    for (word, code) in [("null", None), ("true", Some(true)), ("false", Some(false))] {
        if rest.starts_with(word.as_bytes()) && !rest.get(word.len()).is_some_and(u8::is_ascii_alphanumeric) {
            text.at += word.len();
            return Ok(code.map_or(NIL, |value| pool.boolean(value)));
        }
        // The text ends within the word, as in `tru`.
        if word.as_bytes().starts_with(rest) {
            text.at = text.bytes.len();
            return Err(text.error(""));
        }
    }
    let fix = match rest {
        [b'N' | b'I', ..] => {
            "JSON has no NaN and no infinity: write {\"$float\": \"nan\"}, \"inf\" or \"-inf\""
        }
        _ => "values are JSON: null, true, false, numbers, \"strings\", [lists] and {objects}",
    };
    Err(text.error(format!("{} is not a JSON value", text.excerpt())).fix(fix))
}

fn object(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError> {
    let begin = text.at;
    let rest = &text.bytes[begin + 1..];
    let name_start = rest.iter().position(|byte| !byte.is_ascii_whitespace()).unwrap_or(0);
    if rest[name_start..].starts_with(b"\"$") {
        return parse_tagged(text, pool, depth);
    }
    let base = items::<Json>(text, pool, depth)?;
    map(text, pool, base, begin)
}

/// Parses a type that JSON lacks: `{"$set": [...]}`, `{"$map": [[key, value], ...]}`, `{"$bytes": "00ff"}`,
/// `{"$float": "nan"}`, `{"$decimal": "0.10"}`, `{"$ratio": "1/3"}`.
fn parse_tagged(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError> {
    let begin = text.at;
    let depth = depth + 1;
    text.at += 1;
    Json::skip_space(text)?;
    let name = Json::word(text)?.unwrap_or_default();
    Json::skip_colon(text)?;
    let is_list = text.peek() == Some(b'[');
    let code = match name {
        "$set" if is_list => set::<Json>(text, pool, depth)?,
        "$map" if is_list => pairs(text, pool, depth, begin)?,
        "$bytes" => bytes(text, pool)?,
        "$float" => match Json::word(text)? {
            Some("nan") => pool.float(f64::NAN),
            Some("inf") => pool.float(f64::INFINITY),
            Some("-inf") => pool.float(f64::NEG_INFINITY),
            _ => return Err(text.error("a $float is \"nan\", \"inf\" or \"-inf\"")),
        },
        "$decimal" | "$ratio" => parse_exact_number(text, pool, name)?,
        _ => {
            let fix = "names with a dollar are reserved for $set, $map, $bytes, $float, $decimal and $ratio";
            return Err(text.error(format!("{name} is not a valid tagged value")).fix(fix));
        }
    };
    if Json::next_item(text, false)? || text.bytes[text.at - 1] != b'}' {
        return Err(text.error(format!("{name} must be alone in its object")));
    }
    Ok(code)
}

/// Parses the `[[key, value], ...]` of a `$map`.
fn pairs(text: &mut Text, pool: &mut Pool, depth: u32, begin: usize) -> Result<i64, ReadError> {
    let base = text.stack.len();
    let mut first = true;
    text.at += 1;
    while Json::next_item(text, first)? {
        if text.peek() != Some(b'[') {
            return Err(text.error("a $map is a list of pairs"));
        }
        // A pair must push exactly two items, which stay on the stack for `map`.
        if items::<Json>(text, pool, depth + 1)? + 2 != text.stack.len() {
            return Err(text.error("a $map is a list of pairs"));
        }
        first = false;
    }
    if text.bytes[text.at - 1] != b']' {
        return Err(text.error("a $map is a list of pairs"));
    }
    map(text, pool, base, begin)
}

fn parse_exact_number(text: &mut Text, pool: &mut Pool, name: &str) -> Result<i64, ReadError> {
    let begin = text.at;
    let digits = Json::word(text)?.unwrap_or_default();
    let code = if name == "$ratio" { ratio(pool, digits) } else { decimal(pool, digits) };
    code.ok_or_else(|| ReadError::at(begin, format!("{digits:.40} is not a valid {}", &name[1..])))
}

fn bytes(text: &mut Text, pool: &mut Pool) -> Result<i64, ReadError> {
    let digits = Json::word(text)?.unwrap_or("?").as_bytes();
    let digit = |byte: u8| char::from(byte).to_digit(16).map(|digit| digit as u8);
    let decoded: Option<Vec<u8>> =
        digits.as_chunks::<2>().0.iter().map(|pair| Some(digit(pair[0])? << 4 | digit(pair[1])?)).collect();
    match decoded {
        Some(decoded) if digits.len() % 2 == 0 => Ok(pool.bytes(&decoded)),
        _ => Err(text.error("$bytes are pairs of hexadecimal digits")),
    }
}

#[cfg(test)]
mod tests {
    use super::find_special_byte;

    #[test]
    fn the_first_special_byte_is_found_wherever_it_is() {
        for byte in 0..=255 {
            for at in 0..20 {
                let mut text = *b"\x7f\xc3\xa9 !#[]\xff\x80\xa2\xdc\xe2\x82\xac zyxw\"\x1f";
                text[at] = byte;
                let plain = text.iter().position(|&byte| byte == b'"' || byte == b'\\' || byte < 0x20);
                assert_eq!(find_special_byte(&text), plain, "{byte} at {at}");
                assert_eq!(find_special_byte(&text[..at]), None);
            }
        }
    }
}
