//! Decodes the arguments and results of calls on a key-value store from their value codes.
//!
//! `Fields` parses a map by taking one field after another:
//!
//! ```text
//! let mut fields = values.fields("the argument", code)?;   // {"limit": 2, "limt": 3}
//! fields.natural("limit")?;                                // Some(2)
//! fields.finish()?;                                        // the argument cannot have the field "limt"
//! ```
//!
//! So a field that the caller does not take is an error unless it is nil, and is not silently ignored.

use std::cell::RefCell;
use std::rc::Rc;

use dscheck_util::hashing::FastMap;

use crate::reading::pool::{ATOM_BASE, COMPOUND_BASE, Kind, NIL};

/// An error in a call's argument or result.
pub struct Invalid {
    /// If there is a `code`, Python appends its value to the message.
    pub message: String,
    pub code: Option<i64>,
}

pub type Parsed<T> = Result<T, Invalid>;

pub fn invalid<T>(message: &str) -> Parsed<T> {
    Err(Invalid { message: message.into(), code: None })
}

/// Fails with a message such as "ttl must be a positive number of seconds, not -1".
pub fn expected<T>(name: &str, form: &str, code: i64) -> Parsed<T> {
    Err(Invalid { message: format!("{name} must be {form}, not"), code: Some(code) })
}

/// A decoded value. The store's keys are sorted in the derived order of this type.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scalar {
    Integer(i64),
    /// A string as UTF-8, or bytes.
    Text(Rc<[u8]>),
    Boolean(bool),
    /// Any other number, times 10^9.
    Billionths(i64),
    /// Nil, a list, a map, or anything else.
    Other,
}

pub struct Values<'a> {
    /// The list, set or map number i has the `Kind` `kinds[i]`, and `items[offsets[i]..offsets[i + 1]]` are
    /// the codes of its items. In a map, names and values alternate.
    kinds: Vec<u8>,
    offsets: Vec<i64>,
    items: Vec<i64>,
    /// Decodes an atom by calling Python, so its results are cached in `atoms`.
    decode_atom: &'a dyn Fn(i64) -> Scalar,
    atoms: RefCell<FastMap<i64, Scalar>>,
}

impl<'a> Values<'a> {
    /// The arrays are those of `dscheck.histories.values.Values`.
    pub fn new(
        kinds: Vec<u8>,
        offsets: Vec<i64>,
        items: Vec<i64>,
        decode_atom: &'a dyn Fn(i64) -> Scalar,
    ) -> Self {
        Values { kinds, offsets, items, decode_atom, atoms: RefCell::default() }
    }

    pub(crate) fn scalar(&self, code: i64) -> Scalar {
        match code {
            ATOM_BASE.. => {
                self.atoms.borrow_mut().entry(code).or_insert_with(|| (self.decode_atom)(code)).clone()
            }
            NIL | COMPOUND_BASE.. => Scalar::Other,
            _ => Scalar::Integer(code),
        }
    }

    /// Returns the bytes of a string. They are empty for any other value.
    pub fn text(&self, code: i64) -> Rc<[u8]> {
        if let Scalar::Text(text) = self.scalar(code) { text } else { Rc::default() }
    }

    /// Returns the codes of the items, if a value is of this kind.
    pub fn items(&self, code: i64, kind: Kind) -> Option<&[i64]> {
        let index = usize::try_from(code.checked_sub(COMPOUND_BASE)?).ok()?;
        let is_of_kind = self.kinds.get(index) == Some(&(kind as u8));
        is_of_kind.then(|| &self.items[self.offsets[index] as usize..self.offsets[index + 1] as usize])
    }

    /// Returns the fields of a map. Nil has none. `name` is what error messages call the map.
    pub(crate) fn fields(&'a self, name: &'static str, code: i64) -> Parsed<Fields<'a>> {
        let mut fields = Fields { values: self, name, rest: Vec::new() };
        match self.items(code, Kind::Map) {
            Some(items) => fields.rest.extend(items.chunks(2).map(|pair| (self.text(pair[0]), pair[1]))),
            None if code == NIL => {}
            None => return expected(name, "a map", code),
        }
        Ok(fields)
    }

    /// As `fields`, but a value that is not a map is short for a map with the one field `short`.
    /// If `short` is "value", then `5` stands for `{"value": 5}`.
    pub(crate) fn fields_or(&'a self, name: &'static str, code: i64, short: &str) -> Parsed<Fields<'a>> {
        if self.items(code, Kind::Map).is_some() {
            return self.fields(name, code);
        }
        Ok(self.fields(name, NIL)?.with(short, code))
    }
}

/// The fields of a map that have not been taken yet.
pub struct Fields<'a> {
    values: &'a Values<'a>,
    name: &'static str,
    /// The name and the code of each field.
    rest: Vec<(Rc<[u8]>, i64)>,
}

impl<'a> Fields<'a> {
    pub(crate) fn with(mut self, name: &str, code: i64) -> Self {
        self.rest.push((name.as_bytes().into(), code));
        self
    }

    /// Returns whether a field is there and is not nil.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.rest.iter().any(|(field, code)| **field == *name.as_bytes() && *code != NIL)
    }

    /// Takes a field if it is the only one and has this string as its value. Returns whether it did.
    pub(crate) fn take_only(&mut self, name: &str, word: &str) -> bool {
        let is_only = matches!(&self.rest[..], [(field, code)] if **field == *name.as_bytes()
            && matches!(self.values.scalar(*code), Scalar::Text(text) if *text == *word.as_bytes()));
        if is_only {
            self.rest.clear();
        }
        is_only
    }

    /// Takes a field, also if it is nil.
    pub(crate) fn nullable(&mut self, name: &str) -> Option<i64> {
        let index = self.rest.iter().position(|(field, _)| **field == *name.as_bytes())?;
        Some(self.rest.swap_remove(index).1)
    }

    /// Takes a field, and returns its code. Nil counts as missing.
    pub fn take(&mut self, name: &str) -> Option<i64> {
        self.nullable(name).filter(|&code| code != NIL)
    }

    pub(crate) fn natural(&mut self, name: &str) -> Parsed<Option<i64>> {
        match self.take(name) {
            Some(code) if matches!(self.values.scalar(code), Scalar::Text(_)) => {
                expected(name, "an integer without quotes", code)
            }
            Some(code) if !(0..COMPOUND_BASE).contains(&code) => {
                expected(name, "an integer from 0 to 2^60", code)
            }
            number => Ok(number),
        }
    }

    /// Takes a number for which 0 means "none", as in etcd.
    pub(crate) fn positive(&mut self, name: &str) -> Parsed<Option<i64>> {
        Ok(self.natural(name)?.filter(|&number| number > 0))
    }

    pub(crate) fn boolean(&mut self, name: &str) -> Parsed<Option<bool>> {
        let Some(code) = self.take(name) else { return Ok(None) };
        match self.values.scalar(code) {
            Scalar::Boolean(truth) => Ok(Some(truth)),
            _ => expected(name, "true or false", code),
        }
    }

    /// Takes a number of seconds, and returns nanoseconds.
    pub(crate) fn duration(&mut self, name: &str) -> Parsed<Option<i64>> {
        let Some(code) = self.take(name) else { return Ok(None) };
        match self.values.scalar(code) {
            Scalar::Integer(seconds @ 1..) => Ok(Some(seconds.saturating_mul(1_000_000_000))),
            Scalar::Billionths(nanoseconds @ 1..) => Ok(Some(nanoseconds)),
            _ => expected(name, "a positive number of seconds", code),
        }
    }

    pub(crate) fn list(&mut self, name: &str) -> Parsed<Option<&'a [i64]>> {
        let Some(code) = self.take(name) else { return Ok(None) };
        match self.values.items(code, Kind::List) {
            None => expected(name, "a list", code),
            items => Ok(items),
        }
    }

    /// Takes a string that must be one of `words`.
    pub(crate) fn word(&mut self, name: &str, words: &[&'static str]) -> Parsed<Option<&'static str>> {
        let Some(code) = self.take(name) else { return Ok(None) };
        let text = self.values.text(code);
        match words.iter().find(|word| *word.as_bytes() == *text) {
            Some(word) => Ok(Some(word)),
            None => expected(name, &format!("\"{}\"", words.join("\" or \"")), code),
        }
    }

    /// Fails if a field other than nil has not been taken.
    pub fn finish(&self) -> Parsed<()> {
        match self.rest.iter().find(|(_, code)| *code != NIL) {
            Some((field, _)) => {
                invalid(&format!("{} cannot have the field {:?}", self.name, String::from_utf8_lossy(field)))
            }
            None => Ok(()),
        }
    }
}
