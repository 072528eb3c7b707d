//! Parses the lines of a JSON log into dicts, for the user's mapping.
//!
//! The dicts equal those of Python's `json`. But the lines of a log mostly have the same field names in the
//! same order, so the strings for the names are reused from the previous line, which is faster.

use dscheck_history::reading::sources::{Kind, parse_integer, scan_object};
use pyo3::IntoPyObjectExt;
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyString};

#[pyclass(module = "dscheck._engine")]
pub struct RecordParser {
    /// Python's parser, for lists and uncommon numbers.
    parse_json: Py<PyAny>,
    /// The names in the previous record, also the nested ones, which the next one is likely to repeat.
    names: Vec<(String, Py<PyString>)>,
    /// The index in `names` of the current record's next field.
    next_name: usize,
}

#[pymethods]
impl RecordParser {
    #[new]
    fn new(parse_json: Py<PyAny>) -> Self {
        Self { parse_json, names: Vec::new(), next_name: 0 }
    }

    fn parse<'py>(&mut self, line: &Bound<'py, PyString>) -> PyResult<Option<Bound<'py, PyDict>>> {
        self.next_name = 0;
        line.to_str().map_or(Ok(None), |text| self.parse_object(line.py(), text))
    }
}

impl RecordParser {
    fn parse_object<'py>(&mut self, py: Python<'py>, text: &str) -> PyResult<Option<Bound<'py, PyDict>>> {
        let Some(fields) = scan_object(text) else { return Ok(None) };
        let record = PyDict::new(py);
        for field in &fields {
            let value = self.parse_value(py, field.kind, &field.text)?;
            record.set_item(self.share_name(py, &field.name), value)?;
        }
        Ok(Some(record))
    }

    /// Converts one field. The `text` of a string is its content, and that of any other value is its JSON.
    fn parse_value<'py>(&mut self, py: Python<'py>, kind: Kind, text: &str) -> PyResult<Bound<'py, PyAny>> {
        match kind {
            Kind::Null => Ok(py.None().into_bound(py)),
            Kind::Text => text.into_bound_py_any(py),
            Kind::Boolean => (text == "true").into_bound_py_any(py),
            Kind::Float | Kind::Decimal => text.parse::<f64>()?.into_bound_py_any(py),
            Kind::Object => self.parse_object(py, text)?.into_bound_py_any(py),
            // An integer or a list. Python's parser gets whatever `parse_integer` does not accept.
            _ => match parse_integer(text) {
                Some(integer) => integer.into_bound_py_any(py),
                None => self.parse_json.bind(py).call1((text,)),
            },
        }
    }

    /// Returns the Python string for the next field's name: that of the previous record, if it is the same.
    fn share_name(&mut self, py: Python<'_>, name: &str) -> &Py<PyString> {
        let index = self.next_name;
        self.next_name += 1;
        let create = || (name.to_owned(), PyString::new(py, name).unbind());
        match self.names.get_mut(index) {
            Some(entry) if entry.0 == name => {}
            Some(entry) => *entry = create(),
            None => self.names.push(create()),
        }
        &self.names[index].1
    }
}
