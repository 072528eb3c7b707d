//! Feeds the chunks of a file to a splitter, which turns CSV or JSON text into the columns of a table.
//!
//! A chunk may end inside a row, or inside a UTF-8 character. The splitter takes the complete rows, and the
//! `Stream` keeps the rest for the next chunk.

use super::ColumnBuilder;

#[derive(Default)]
pub struct Split {
    /// The name of each column, if the file is JSON. For CSV, Python knows the header.
    pub names: Vec<String>,
    pub columns: Vec<ColumnBuilder>,
    /// The line of each row.
    pub lines: Vec<i64>,
    /// The line and the cells of each row that may not be data, such as a comment.
    pub set_aside: Vec<(i64, Vec<String>)>,
}

pub trait Splitter: Send + Sync {
    /// Adds the complete rows at the beginning of `text`, and returns their length in bytes.
    /// Returns `None` to give up. `is_last` means that `text` reaches the end of the file.
    fn consume(&mut self, text: &str, is_last: bool, table: &mut Split) -> Option<usize>;
}

pub struct Stream {
    splitter: Box<dyn Splitter>,
    table: Split,
    /// The bytes that the splitter has not consumed yet.
    buffer: Vec<u8>,
    /// The splitter is not called again until the buffer has this length, which is twice what it left over.
    /// Otherwise a row that spans many chunks would be scanned once for each of them, in quadratic time.
    retry_length: usize,
}

impl Stream {
    pub fn new(splitter: Box<dyn Splitter>) -> Self {
        Self { splitter, table: Split::default(), buffer: Vec::new(), retry_length: 0 }
    }

    /// Returns the bytes of memory that the rows need: each cell is a 32-bit code.
    pub fn code_bytes(&self) -> usize {
        self.table.columns.len() * self.table.lines.len() * size_of::<i32>()
    }

    pub fn feed(&mut self, chunk: &[u8]) -> Option<()> {
        self.buffer.extend_from_slice(chunk);
        if self.buffer.len() < self.retry_length {
            return Some(());
        }
        let text = match std::str::from_utf8(&self.buffer) {
            Ok(text) => text,
            // The buffer ends inside a character, which the next chunk will complete.
            Err(cut) if cut.error_len().is_none() => {
                std::str::from_utf8(&self.buffer[..cut.valid_up_to()]).ok()?
            }
            Err(_) => return None,
        };
        let used = self.splitter.consume(text, false, &mut self.table)?;
        self.buffer.drain(..used);
        self.retry_length = 2 * self.buffer.len();
        // The codes are 32-bit, so give up long before they could overflow.
        (self.table.lines.len() < i32::MAX as usize / 2).then_some(())
    }

    pub fn finish(mut self) -> Option<Split> {
        let text = std::str::from_utf8(&self.buffer).ok()?;
        let used = self.splitter.consume(text, true, &mut self.table)?;
        self.table.columns.iter_mut().for_each(|column| column.pad(self.table.lines.len()));
        (used == text.len()).then_some(self.table)
    }
}

/// Splits a text in chunks of every size, and returns the result, which must always be the same.
#[cfg(test)]
pub fn describe<S: Splitter + 'static>(text: &str, splitter: impl Fn() -> S) -> Option<String> {
    let split = |size| {
        let mut stream = Stream::new(Box::new(splitter()));
        text.as_bytes().chunks(size).try_for_each(|chunk| stream.feed(chunk))?;
        let table = stream.finish()?;
        let columns = table.columns.into_iter().map(|column| {
            let (codes, distinct) = column.finish();
            codes.iter().map(|&code| distinct.get(code as usize).1).collect::<Vec<_>>().join("|")
        });
        let aside = table.set_aside.iter().map(|(line, _)| format!("aside {line}"));
        Some(format!("{:?} {}", table.lines, columns.chain(aside).collect::<Vec<_>>().join(" / ")))
    };
    (1..text.len()).for_each(|size| assert_eq!(split(size), split(text.len())));
    split(text.len())
}
