//! Parses lists, sets and maps, in either syntax. `depth` is the number of compounds around one.

use super::clojure::wrong_bracket_error;
use super::error::ReadError;
use super::pool::{Kind, Pool};
use super::text::{MAX_DEPTH, Syntax, Text};

/// Pushes the items of a list or set, or the alternating keys and values of a map, onto the stack. Returns
/// the index of the first.
pub fn items<S: Syntax>(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<usize, ReadError> {
    if depth >= MAX_DEPTH {
        return Err(ReadError::at(text.at, format!("values are nested more than {MAX_DEPTH} deep")));
    }
    let base = text.stack.len();
    let close = match text.peek() {
        Some(b'[') => b']',
        Some(b'(') => b')',
        _ => b'}',
    };
    text.at += 1;
    while S::next_item(text, text.stack.len() == base)? {
        if close == b'}' && !S::ALLOWS_ANY_KEY {
            if text.peek() != Some(b'"') {
                let message = format!("a name in an object must be a string, not {}", text.excerpt());
                return Err(text.error(message));
            }
            let name = S::value(text, pool, depth + 1)?;
            text.stack.push(name);
            S::skip_colon(text)?;
        }
        let item = S::value(text, pool, depth + 1)?;
        text.stack.push(item);
    }
    if text.bytes[text.at - 1] != close {
        text.at -= 1;
        return Err(wrong_bracket_error(text));
    }
    Ok(base)
}

pub fn list<S: Syntax>(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError> {
    let base = items::<S>(text, pool, depth)?;
    let code = pool.compound(Kind::List, &text.stack[base..]);
    text.stack.truncate(base);
    Ok(code)
}

pub fn set<S: Syntax>(text: &mut Text, pool: &mut Pool, depth: u32) -> Result<i64, ReadError> {
    let begin = text.at;
    let base = items::<S>(text, pool, depth)?;
    let mut inside = text.stack.split_off(base);
    let count = inside.len();
    let code = pool.set(&mut inside);
    // `pool.set` removes duplicates from `inside`. With `discard_values`, the input is only validated and
    // different items may all have the code NIL, so duplicates mean nothing.
    if inside.len() != count && !pool.discard_values {
        return Err(ReadError::at(begin, "duplicate element in a set"));
    }
    Ok(code)
}

/// Pops the keys and values from `base` onwards off the stack and interns them as a map. `begin` is
/// the map's offset in the text, for errors.
pub fn map(text: &mut Text, pool: &mut Pool, base: usize, begin: usize) -> Result<i64, ReadError> {
    let mut pairs: Vec<(i64, i64)> =
        text.stack[base..].as_chunks::<2>().0.iter().map(|pair| (pair[0], pair[1])).collect();
    text.stack.truncate(base);
    pool.map(&mut pairs).ok_or_else(|| ReadError::at(begin, "duplicate key in a map"))
}
