//! Splits CSV and TSV into columns, as Python's `csv` module does in strict mode.
//!
//! ```text
//! op,value                 the header, which Python has found already: skipped
//! put,"a,""b"""            a row with the cells  put  and  a,"b"
//! total,                   may be a footer: set aside, for Python to decide
//! ```
//!
//! The splitter gives up at anything malformed or unusual, such as text after a closing quote.

use super::{Kind, Split, Splitter};
use std::borrow::Cow;

/// Python's reader refuses a cell with more characters. A row that is shorter cannot have such a cell, and
/// any other row is left to Python.
const MAX_CELL_BYTES: usize = 1 << 24;

/// What Python has found out about a file from its first lines.
pub struct Dialect {
    /// An ASCII character.
    pub separator: u8,
    /// Whether spaces at the beginning of a cell are dropped.
    pub skips_spaces: bool,
    /// The number of lines up to and including the header.
    pub header_lines: i64,
    pub headers: Vec<String>,
    /// Whether a row with nothing but a first cell is data. If not, it may be a footer such as `total,`.
    pub first_may_be_alone: bool,
}

pub struct DelimitedSplitter {
    dialect: Dialect,
    /// The number of lines that were consumed.
    line: i64,
}

enum Stop {
    /// The chunk ends inside the row.
    Incomplete,
    /// The row is left to Python, with the whole file.
    Unusual,
}

impl DelimitedSplitter {
    pub fn new(mut dialect: Dialect) -> Self {
        dialect.headers.iter_mut().for_each(|header| *header = trim(header).to_owned());
        Self { dialect, line: 0 }
    }

    /// Splits the first row. Returns its length in bytes and in lines.
    fn split_row<'a>(
        &self,
        text: &'a str,
        is_last: bool,
        row: &mut Vec<Cow<'a, str>>,
    ) -> Result<(usize, i64), Stop> {
        let (bytes, separator) = (text.as_bytes(), self.dialect.separator);
        let (mut at, mut lines) = (0, 1);
        loop {
            while self.dialect.skips_spaces && bytes.get(at) == Some(&b' ') {
                at += 1;
            }
            if bytes.get(at) == Some(&b'"') {
                let (content, has_quotes) = scan_quoted(&text[at + 1..])?;
                lines += count_line_ends(content).ok_or(Stop::Unusual)?;
                at += content.len() + 2;
                row.push(if has_quotes { content.replace("\"\"", "\"").into() } else { content.into() });
            } else {
                let length = find_cell_end(&bytes[at..], separator);
                row.push(text[at..at + length].into());
                at += length;
            }
            match bytes[at..] {
                [next, ..] if next == separator => at += 1,
                [b'\n', ..] => return Ok((at + 1, lines)),
                [b'\r', b'\n', ..] => return Ok((at + 2, lines)),
                // The text ends here. Unless the file does too, the next chunk may continue the cell, or
                // bring the line feed after a carriage return.
                [] | [b'\r'] if is_last => return Ok((bytes.len(), lines)),
                [] | [b'\r'] => return Err(Stop::Incomplete),
                _ => return Err(Stop::Unusual),
            }
        }
    }

    /// Returns false for a row that may be a comment, a footer or the header again.
    fn is_data(&self, row: &[Cow<str>]) -> bool {
        let headers = &self.dialect.headers;
        let is_header = |cell: &str| headers.iter().any(|header| header == cell);
        let first_to_test = usize::from(!self.dialect.first_may_be_alone);
        row.len() == headers.len()
            && !row[0].starts_with("# ")
            && row[first_to_test..].iter().any(|cell| !cell.is_empty())
            && !row.iter().all(|cell| is_header(trim(cell)))
    }
}

impl Splitter for DelimitedSplitter {
    fn consume(&mut self, text: &str, is_last: bool, table: &mut Split) -> Option<usize> {
        table.columns.resize_with(self.dialect.headers.len(), Default::default);
        let mut at = 0;
        while self.line < self.dialect.header_lines {
            let Some(length) = text[at..].find('\n') else { return Some(at) };
            self.line += count_line_ends(&text[at..=at + length])?;
            at += length + 1;
        }
        let mut row = Vec::new();
        while at < text.len() {
            row.clear();
            let (length, lines) = match self.split_row(&text[at..], is_last, &mut row) {
                Ok((length, lines)) if length < MAX_CELL_BYTES => (length, lines),
                Err(Stop::Incomplete) => break,
                _ => return None,
            };
            (at, self.line) = (at + length, self.line + lines);
            if self.is_data(&row) {
                table.columns.iter_mut().zip(&row).for_each(|(column, cell)| column.push(Kind::Text, cell));
                table.lines.push(self.line);
            } else if row.iter().any(|cell| !cell.is_empty()) {
                table.set_aside.push((self.line, row.iter().map(|cell| cell.to_string()).collect()));
            }
        }
        Some(at)
    }
}

/// Returns the offset of the first separator or line end, or else the length.
#[inline]
fn find_cell_end(bytes: &[u8], separator: u8) -> usize {
    let is_end = |&byte: &u8| byte == separator || byte == b'\n' || byte == b'\r';
    bytes.iter().position(is_end).unwrap_or(bytes.len())
}

/// Returns the text up to the closing quote, and whether it has doubled quotes.
fn scan_quoted(text: &str) -> Result<(&str, bool), Stop> {
    let bytes = text.as_bytes();
    let (mut at, mut has_quotes) = (0, false);
    loop {
        at += bytes[at..].iter().position(|&byte| byte == b'"').ok_or(Stop::Incomplete)?;
        if bytes.get(at + 1) != Some(&b'"') {
            return Ok((&text[..at], has_quotes));
        }
        (at, has_quotes) = (at + 2, true);
    }
}

/// Counts the line feeds. Returns `None` if a carriage return alone ends a line.
fn count_line_ends(text: &str) -> Option<i64> {
    // A fast path: the bytes of a line end are 10 and 13, so a text of only greater bytes has none.
    if text.bytes().all(|byte| byte > b'\r') {
        return Some(0);
    }
    (text.matches('\r').count() == text.matches("\r\n").count()).then(|| text.matches('\n').count() as i64)
}

/// Removes everything that Python may strip from a header.
fn trim(text: &str) -> &str {
    text.trim_matches(|letter: char| letter.is_whitespace() || letter.is_control() || letter == '\u{feff}')
}

#[cfg(test)]
mod tests {
    use super::super::stream::describe;
    use super::*;

    /// Returns the lines of the rows, the cells of each column joined by `|`, and the lines set aside.
    fn split(text: &str) -> Option<String> {
        describe(text, || {
            DelimitedSplitter::new(Dialect {
                separator: b',',
                skips_spaces: false,
                header_lines: 1,
                headers: vec!["a".into(), "b".into()],
                first_may_be_alone: false,
            })
        })
    }

    #[test]
    fn a_row_has_the_number_of_its_last_line() {
        let text = "a,b\r\n1,\"x\n\"\"é\"\"\"\r\n\n2\", y";
        assert_eq!(split(text).unwrap(), "[3, 5] 1|2\" / x\n\"é\"| y");
    }

    #[test]
    fn rows_that_may_not_be_data_are_set_aside() {
        let text = "a,b\n# c,d\n1,2\nb, a\ntotal,\n3\n,\n";
        assert_eq!(split(text).unwrap(), "[3] 1 / 2 / aside 2 / aside 4 / aside 5 / aside 6");
    }

    #[test]
    fn it_gives_up_at_bad_quotes_and_lone_carriage_returns() {
        for text in ["a,b\n1,\"2", "a,b\n\"1\"x,2\n", "a,b\n1,2\r3,4\n", "a,b\n1,\"2\r\"\n"] {
            assert_eq!(split(text), None);
        }
    }
}
