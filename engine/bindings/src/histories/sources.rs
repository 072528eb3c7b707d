//! Bindings that split a CSV or JSON file into columns, and that inspect the cells of a column.
//!
//! A column is dictionary-encoded: it has its distinct `Cells`, and for each table row the index of its cell.
//! So Python examines each distinct cell only once.
//!
//! The splitter handles only well-formed files. At anything unusual it gives up, and Python's slower reader
//! takes over.
//!
//! A cell is a `Kind`, such as `Integer`, and a text. The text of a string is its content, that of a null is
//! empty, and any other is JSON. A `Missing` cell is a field that the row does not have, which differs from
//! null. Python represents it by the object that it passes as `missing`.

use crate::histories::shared_column::SharedColumn;
use crate::interrupts::check_memory;
use dscheck_history::reading::sources::{
    self, ColumnBuilder, DelimitedSplitter, Dialect, Kind, ObjectSplitter, Split, Stream, Time,
    parse_integer, parse_time, split_fields,
};
use pyo3::IntoPyObjectExt;
use pyo3::exceptions::PyIndexError;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyInt, PyList, PyMemoryView, PyString};
use std::fmt::Write;

/// An array of numbers, which Python reads without copying it.
type Buffer<'py> = Bound<'py, PyMemoryView>;
/// The codes of the rows, and the distinct cells.
type Column<'py> = (Buffer<'py>, Cells);
/// A split file: (the column names if it is JSON, the columns, the line of each row, the rows set aside). A
/// row is set aside, as (line, cells), if it may be a comment, a footer or the header again.
type Table<'py> = (Vec<String>, Vec<Column<'py>>, Buffer<'py>, Vec<(i64, Vec<String>)>);

fn export_column(py: Python<'_>, column: ColumnBuilder) -> PyResult<Column<'_>> {
    let (codes, distinct) = column.finish();
    Ok((SharedColumn::Int32(codes).into_memoryview(py)?, Cells(distinct)))
}

fn export_table(py: Python<'_>, table: Split) -> PyResult<Table<'_>> {
    let columns =
        table.columns.into_iter().map(|column| export_column(py, column)).collect::<PyResult<_>>()?;
    Ok((table.names, columns, SharedColumn::Int64(table.lines).into_memoryview(py)?, table.set_aside))
}

/// Adds a string, a 64-bit integer, a Boolean or Python's `None` to the column. Returns `None` for any other
/// object. `digits` is only a buffer.
fn push_scalar(column: &mut ColumnBuilder, cell: &Bound<'_, PyAny>, digits: &mut String) -> Option<()> {
    if cell.is_none() {
        column.push(Kind::Null, "");
    } else if let Ok(text) = cell.cast_exact::<PyString>() {
        column.push(Kind::Text, text.to_str().ok()?);
    } else if let Ok(boolean) = cell.cast_exact::<PyBool>() {
        column.push(Kind::Boolean, if boolean.is_true() { "true" } else { "false" });
    } else {
        let integer: i64 = cell.cast_exact::<PyInt>().ok()?.extract().ok()?;
        digits.clear();
        write!(digits, "{integer}").ok()?;
        column.push(Kind::Integer, digits);
    }
    Some(())
}

#[pyclass(module = "dscheck._engine")]
pub struct TableSplitter {
    /// `None` after giving up or finishing.
    stream: Option<Stream>,
}

#[pymethods]
impl TableSplitter {
    #[staticmethod]
    fn for_json() -> Self {
        Self { stream: Some(Stream::new(Box::<ObjectSplitter>::default())) }
    }

    /// Creates a splitter for CSV, whose header Python has parsed. With an unusual separator, it gives up at
    /// once.
    ///
    /// * `header_lines`: the number of lines up to and including the header.
    /// * `skips_spaces`: whether spaces at the beginning of a cell are dropped.
    /// * `first_may_be_alone`: whether a row with only its first cell filled is data, and not set aside.
    #[staticmethod]
    #[pyo3(signature = (separator, headers, *, header_lines, skips_spaces, first_may_be_alone))]
    fn for_csv(
        separator: char,
        headers: Vec<String>,
        header_lines: i64,
        skips_spaces: bool,
        first_may_be_alone: bool,
    ) -> Self {
        let is_usual = separator == '\t' || (separator.is_ascii_graphic() && separator != '"');
        let dialect =
            Dialect { separator: separator as u8, skips_spaces, header_lines, headers, first_may_be_alone };
        Self { stream: is_usual.then(|| Stream::new(Box::new(DelimitedSplitter::new(dialect)))) }
    }

    /// Fails if the rows would exceed the memory limit.
    fn feed(&mut self, py: Python<'_>, chunk: &[u8]) -> PyResult<bool> {
        let Some(stream) = &mut self.stream else { return Ok(false) };
        check_memory(stream.code_bytes())?;
        if py.detach(|| stream.feed(chunk)).is_none() {
            self.stream = None;
        }
        Ok(self.stream.is_some())
    }

    fn finish<'py>(&mut self, py: Python<'py>) -> PyResult<Option<Table<'py>>> {
        let Some(stream) = self.stream.take() else { return Ok(None) };
        check_memory(stream.code_bytes())?;
        py.detach(|| stream.finish()).map(|table| export_table(py, table)).transpose()
    }
}

#[pyclass(module = "dscheck._engine", frozen)]
pub struct Cells(sources::Cells);

#[pymethods]
impl Cells {
    #[staticmethod]
    fn of_texts(texts: &Bound<'_, PyAny>) -> PyResult<Self> {
        let mut cells = sources::Cells::default();
        for text in texts.try_iter()? {
            cells.push(Kind::Text, &text?.cast::<PyString>()?.to_string_lossy());
        }
        Ok(Self(cells))
    }

    #[staticmethod]
    fn of_scalars<'py>(
        objects: &Bound<'py, PyList>,
        attribute: Option<&Bound<'py, PyString>>,
        missing: &Bound<'py, PyAny>,
    ) -> PyResult<Option<Column<'py>>> {
        let (mut column, mut digits) = (ColumnBuilder::default(), String::new());
        for object in objects {
            let cell = if let Some(name) = attribute { object.getattr(name)? } else { object };
            if cell.is(missing) {
                column.push(Kind::Missing, "");
            } else if push_scalar(&mut column, &cell, &mut digits).is_none() {
                return Ok(None);
            }
        }
        export_column(objects.py(), column).map(Some)
    }

    /// The codes of the result translate each part's cells to the merged ones.
    #[staticmethod]
    fn merge<'py>(py: Python<'py>, parts: Vec<PyRef<'py, Self>>) -> PyResult<Column<'py>> {
        let mut column = ColumnBuilder::default();
        parts.iter().flat_map(|part| part.0.iter()).for_each(|(kind, text)| column.push(kind, text));
        export_column(py, column)
    }

    #[staticmethod]
    fn missing() -> Self {
        let mut cells = sources::Cells::default();
        cells.push(Kind::Missing, "");
        Self(cells)
    }

    fn __len__(&self) -> usize {
        self.0.len()
    }

    /// `parse` gets each cell that is not converted here, such as a list, a Boolean or a very large integer.
    fn decode<'py>(
        &self,
        start: usize,
        stop: usize,
        missing: &Bound<'py, PyAny>,
        parse: &Bound<'py, PyAny>,
    ) -> PyResult<Bound<'py, PyList>> {
        let py = parse.py();
        let list = PyList::empty(py);
        for index in start..stop.min(self.0.len()) {
            let (kind, text) = self.0.get(index);
            list.append(match kind {
                Kind::Missing => missing.clone(),
                Kind::Null => py.None().into_bound(py),
                Kind::Text => text.into_bound_py_any(py)?,
                Kind::Float => text.parse::<f64>()?.into_bound_py_any(py)?,
                _ => match parse_integer(text) {
                    Some(integer) => integer.into_bound_py_any(py)?,
                    None => parse.call1((text,))?,
                },
            })?;
        }
        Ok(list)
    }

    fn take(&self, indices: &[u8]) -> PyResult<Self> {
        let mut cells = sources::Cells::default();
        for &bytes in indices.as_chunks().0 {
            let index = u32::from_ne_bytes(bytes) as usize;
            if index >= self.0.len() {
                return Err(PyIndexError::new_err(index));
            }
            let (kind, text) = self.0.get(index);
            cells.push(kind, text);
        }
        Ok(Self(cells))
    }

    fn kinds(&self) -> Vec<u8> {
        self.0.iter().map(|(kind, _)| kind as u8).collect()
    }

    /// Returns 1 for each cell that is missing, null or the empty string, and 0 for the others.
    fn mark_empty(&self) -> Vec<u8> {
        self.0.iter().map(|(_, text)| u8::from(text.is_empty())).collect()
    }

    /// Returns 1 for each string that looks like words, as "timeout" and "error 5" do, but not "a7f3" or "5
    /// s". Such a string has no digit, or has a space beside two lower-case letters.
    fn mark_prose(&self) -> Vec<u8> {
        let is_word_edge =
            |part: &[u8]| matches!(part, [b'a'..=b'z', b'a'..=b'z', b' '] | [b' ', b'a'..=b'z', b'a'..=b'z']);
        let is_prose =
            |text: &[u8]| !text.iter().any(u8::is_ascii_digit) || text.windows(3).any(is_word_edge);
        self.0.iter().map(|(kind, text)| u8::from(kind == Kind::Text && is_prose(text.as_bytes()))).collect()
    }

    /// Returns the value of each cell that is written as Python prints an integer, so not `007` or `+7`. Any
    /// other cell, and one that does not fit into 64 bits, gives `i64::MIN`.
    fn integers<'py>(&self, py: Python<'py>) -> PyResult<Buffer<'py>> {
        let values = self.0.iter().map(|(_, text)| parse_integer(text).unwrap_or(i64::MIN));
        SharedColumn::Int64(values.collect()).into_memoryview(py)
    }

    /// `12.5` gives 12, 500,000,000 and [0, 2, 1, 0]. For a date, the whole part is the seconds since 1970.
    fn times<'py>(&self, py: Python<'py>) -> PyResult<Option<[Buffer<'py>; 3]>> {
        let (mut whole, mut billionths, mut forms) = (Vec::new(), Vec::new(), Vec::new());
        for (_, text) in self.0.iter() {
            let parsed = if text.is_empty() { Some(Time::default()) } else { parse_time(text) };
            let Some(time) = parsed else { return Ok(None) };
            whole.push(time.whole);
            billionths.push(time.billionths);
            forms.extend([text.is_empty().into(), time.integer_digits, time.decimals, time.has_zone.into()]);
        }
        Ok(Some([
            SharedColumn::Int64(whole).into_memoryview(py)?,
            SharedColumn::Int64(billionths).into_memoryview(py)?,
            SharedColumn::Bytes(forms).into_memoryview(py)?,
        ]))
    }

    fn split_fields<'py>(&self, py: Python<'py>) -> PyResult<Option<Table<'py>>> {
        py.detach(|| split_fields(&self.0)).map(|table| export_table(py, table)).transpose()
    }
}
