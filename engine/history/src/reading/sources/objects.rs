//! Splits JSON objects into one column per field. The objects are on lines, concatenated, or in one list.
//!
//! ```text
//! {"op": "put", "args": [1, 2]}            op     args
//! {"op": "get"}                    =>      put    [1, 2]
//!                                          get    (missing)
//! ```
//!
//! A field that is a list or an object is checked for valid syntax, and stays text.

use super::{Cells, Kind, Split, Splitter};
use crate::reading::json::{Json, parse_string};
use crate::reading::numbers::spell_float;
use crate::reading::text::{MAX_DEPTH, MAX_DIGITS, Syntax, Text};
use std::borrow::Cow;
use std::collections::HashMap;

/// An error this close to the end of a chunk may be due to the cut, such as in `fal` or `\u00`.
const LONGEST_TOKEN: usize = 16;
/// The most columns into which `split_fields` splits a column of objects. With more names, the objects are
/// likely to be data, such as maps by user id, and a column for each name would take too much memory.
const MAX_NESTED_NAMES: usize = 256;

pub struct Field<'a> {
    pub name: Cow<'a, str>,
    pub kind: Kind,
    pub text: Cow<'a, str>,
}

/// Where the splitter is between the objects.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    /// Before the first object or bracket.
    Start,
    /// The file is a sequence of objects without a list around them.
    TopLevel,
    InList,
    AfterList,
}

#[derive(Default)]
pub struct ObjectSplitter {
    state: State,
    /// The number of line feeds that were consumed.
    line_ends: i64,
    /// The index of each name's column.
    column_of: HashMap<String, usize>,
    /// The columns of the fields of the previous row, which the next one is likely to repeat.
    previous: Vec<usize>,
}

impl ObjectSplitter {
    /// Adds a row, and a column for each new name. Returns `None` if a name occurs twice.
    fn add_row(&mut self, fields: &[Field], line: i64, table: &mut Split) -> Option<()> {
        let row = table.lines.len();
        self.previous.resize(self.previous.len().max(fields.len()), 0);
        for (field, index) in fields.iter().zip(&mut self.previous) {
            // Look the name up only if it differs from the one at this position in the previous row.
            if table.names.get(*index).is_none_or(|name| *name != field.name) {
                *index = self.column_of.get(&*field.name).copied().unwrap_or_else(|| {
                    self.column_of.insert(field.name.to_string(), table.names.len());
                    table.names.push(field.name.to_string());
                    table.columns.push(Default::default());
                    table.names.len() - 1
                });
            }
            let column = &mut table.columns[*index];
            // The column has a cell for this row already, so the name occurs twice.
            if column.len() > row {
                return None;
            }
            column.pad(row);
            column.push(field.kind, &field.text);
        }
        table.lines.push(line);
        Some(())
    }
}

impl Splitter for ObjectSplitter {
    /// For the chunk `{"a": 1} {"a": fal`, it adds one row, and returns the offset of the second object. If
    /// that object is really malformed, a later call finds the error far from the end or in the last chunk.
    fn consume(&mut self, whole: &str, is_last: bool, table: &mut Split) -> Option<usize> {
        let mut text = Text::new(whole, is_last, true);
        let mut fields = Vec::new();
        while let Some(byte) = text.peek() {
            match (byte, self.state) {
                (b' ' | b'\t' | b'\r', _) | (b',', State::Start | State::TopLevel | State::InList) => {}
                (b'\n', _) => self.line_ends += 1,
                (b'[', State::Start) => self.state = State::InList,
                (b']', State::InList) => self.state = State::AfterList,
                (b'{', State::Start) => {
                    self.state = State::TopLevel;
                    continue;
                }
                (b'{', State::TopLevel | State::InList) => {
                    let begin = text.at;
                    fields.clear();
                    if scan_fields(&mut text, &mut fields, 0).is_none() {
                        let is_cut = !is_last && text.at + LONGEST_TOKEN >= whole.len();
                        return is_cut.then_some(begin);
                    }
                    self.add_row(&fields, self.line_ends + 1, table)?;
                    self.line_ends += whole[begin..text.at].matches('\n').count() as i64;
                    continue;
                }
                _ => return None,
            }
            text.at += 1;
        }
        // The file must not end within the list.
        (!is_last || self.state != State::InList).then_some(text.at)
    }
}

/// Splits a column of nested objects into a table, with one row per cell. A cell that is no object gives a
/// row without fields. Returns `None` if the objects have too many names.
pub fn split_fields(cells: &Cells) -> Option<Split> {
    let (mut splitter, mut table) = (ObjectSplitter::default(), Split::default());
    let mut fields = Vec::new();
    for (kind, object) in cells.iter() {
        fields.clear();
        if kind == Kind::Object {
            scan_fields(&mut Text::new(object, true, true), &mut fields, 0)?;
        }
        if table.names.len() + fields.len() > MAX_NESTED_NAMES {
            return None;
        }
        splitter.add_row(&fields, 0, &mut table)?;
    }
    table.columns.iter_mut().for_each(|column| column.pad(cells.len()));
    Some(table)
}

/// Returns the fields of a text that is one object, with nothing but white space after it.
pub fn scan_object(whole: &str) -> Option<Vec<Field<'_>>> {
    if !whole.starts_with('{') {
        return None;
    }
    let (mut text, mut fields) = (Text::new(whole, true, true), Vec::with_capacity(16));
    scan_fields(&mut text, &mut fields, 0)?;
    Json::skip_space(&mut text).ok()?;
    text.peek().is_none().then_some(fields)
}

/// Appends the fields of the object at the cursor.
fn scan_fields<'a>(text: &mut Text<'a>, fields: &mut Vec<Field<'a>>, depth: u32) -> Option<()> {
    text.at += 1;
    let mut is_first = true;
    while Json::next_item(text, is_first).ok()? {
        is_first = false;
        if text.peek()? != b'"' {
            return None;
        }
        let name = parse_string(text).ok()?;
        Json::skip_colon(text).ok()?;
        let (kind, value) = scan_value(text, fields, depth + 1)?;
        fields.push(Field { name, kind, text: value });
    }
    (text.bytes[text.at - 1] == b'}').then_some(())
}

/// Returns the cell at the cursor. `fields` is scratch space, and ends unchanged.
#[inline]
fn scan_value<'a>(
    text: &mut Text<'a>,
    fields: &mut Vec<Field<'a>>,
    depth: u32,
) -> Option<(Kind, Cow<'a, str>)> {
    let begin = text.at;
    let kind = match text.peek()? {
        b'"' => return Some((Kind::Text, parse_string(text).ok()?)),
        b'0'..=b'9' | b'-' => return scan_number(text),
        b'n' => return eat_word(text, "null").map(|()| (Kind::Null, "".into())),
        b't' => eat_word(text, "true").map(|()| Kind::Boolean)?,
        b'f' => eat_word(text, "false").map(|()| Kind::Boolean)?,
        b'[' if depth < MAX_DEPTH => check_list(text, fields, depth).map(|()| Kind::List)?,
        b'{' if depth < MAX_DEPTH => check_object(text, fields, depth).map(|()| Kind::Object)?,
        _ => return None,
    };
    Some((kind, text.part(begin, text.at).into()))
}

fn eat_word(text: &mut Text, word: &str) -> Option<()> {
    text.bytes[text.at..].starts_with(word.as_bytes()).then(|| text.at += word.len())
}

fn check_list<'a>(text: &mut Text<'a>, fields: &mut Vec<Field<'a>>, depth: u32) -> Option<()> {
    text.at += 1;
    let mut is_first = true;
    while Json::next_item(text, is_first).ok()? {
        is_first = false;
        scan_value(text, fields, depth + 1)?;
    }
    (text.bytes[text.at - 1] == b']').then_some(())
}

/// Skips a nested object. Returns `None` if it is malformed, or has a name twice.
fn check_object<'a>(text: &mut Text<'a>, fields: &mut Vec<Field<'a>>, depth: u32) -> Option<()> {
    let base = fields.len();
    scan_fields(text, fields, depth)?;
    let own = &mut fields[base..];
    own.sort_by(|one, other| (one.name.len(), &one.name).cmp(&(other.name.len(), &other.name)));
    let has_duplicate = own.windows(2).any(|pair| pair[0].name == pair[1].name);
    fields.truncate(base);
    (!has_duplicate).then_some(())
}

/// Returns the number at the cursor. Equal integers get one spelling, and so do equal floats.
#[inline]
fn scan_number<'a>(text: &mut Text<'a>) -> Option<(Kind, Cow<'a, str>)> {
    let begin = text.at;
    text.eat(b'-');
    // JSON requires at least one digit here, and forbids a leading zero.
    if matches!(text.digits(), [] | [b'0', _, ..]) {
        return None;
    }
    let integer_end = text.at;
    if text.eat(b'.') && text.digits().is_empty() {
        return None;
    }
    if text.eat(b'e') || text.eat(b'E') {
        let _ = text.eat(b'+') || text.eat(b'-');
        if !(1..=4).contains(&text.digits().len()) {
            return None;
        }
    }
    match text.part(begin, text.at) {
        "-0" => Some((Kind::Integer, "0".into())),
        literal if literal.len() > MAX_DIGITS => None,
        literal if text.at == integer_end => Some((Kind::Integer, literal.into())),
        // `1.50` and `15e-1` both become `1.5`. If a float would lose digits, the number keeps its text.
        literal => Some(match spell_float(literal).ok()? {
            Some(float) => (Kind::Float, float),
            None => (Kind::Decimal, literal.into()),
        }),
    }
}

#[cfg(test)]
mod tests {
    use super::super::stream::describe;
    use super::*;

    fn split(text: &str) -> Option<String> {
        describe(text, ObjectSplitter::default)
    }

    #[test]
    fn a_row_has_the_number_of_its_first_line() {
        let text = "[\n{\"a\": 1,\n\"b\": \"\\u00e9é\"},\n{\"c\": {\"d\": [false]}, \"a\": null}]\n";
        assert_eq!(split(text).unwrap(), "[2, 4] 1| / éé| / |{\"d\": [false]}");
    }

    #[test]
    fn equal_numbers_get_one_spelling() {
        let text = r#"{"a":1.50}{"a":15e-1}{"a":-0}{"a":1e2}{"a":0.1000000000000000000010}"#;
        assert_eq!(split(text).unwrap(), "[1, 1, 1, 1, 1] 1.5|1.5|0|100.0|0.1000000000000000000010");
    }

    #[test]
    fn it_gives_up_at_anything_invalid() {
        let values =
            ["01", "1.", "NaN", "1e999", "[1}", "[1,]", r#""\ud800""#, r#"{"b":1,"b":2}"#, r#"1,"a":1"#];
        for value in values {
            assert_eq!(split(&format!("{{\"a\":{value}}}")), None, "{value}");
        }
        for text in ["[{}", "[{}]{}", "{}]", "{} 1", "{\"a\":1", "{\"a\":1]"] {
            assert_eq!(split(text), None, "{text}");
        }
    }
}
