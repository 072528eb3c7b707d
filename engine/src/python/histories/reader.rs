//! Reads histories in JSON, EDN and text logs, as they come in pieces.

use crate::histories::pieces::{Drain, restore};
use crate::histories::{
    Columns, Habits, Order, ReadError, Shape, StreamReader, echoes, keys, micro_sets, sets,
};
use crate::python::histories::lent::Lent;
use crate::python::interrupts::afford;
use pyo3::exceptions::{PyException, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyDict;

pyo3::create_exception!(_engine, Unreadable, PyException, "A history that cannot be read.");

/// Adds them to the module.
pub fn register(module: &Bound<'_, PyModule>) -> PyResult<()> {
    module.add_class::<Reader>()?;
    module.add("Unreadable", module.py().get_type::<Unreadable>())
}

/// Bytes of an operation that is not complete, from which on it matters that its values are copies.
const LARGE: usize = 1 << 26;

/// Reads one history, which comes in pieces.
#[pyclass(module = "dscheck._engine")]
pub struct Reader {
    feeder: Option<StreamReader>,
    habits: Habits,
    drain: Option<Drain>,
}

#[pymethods]
impl Reader {
    /// `shape`: json-lines, json, edn or log; `order`: checked, line or time.
    #[new]
    #[pyo3(signature = (shape, *, order = "line", strict = false, jepsen = false, exact = false, truncated = false))]
    fn new(
        shape: &str,
        order: &str,
        strict: bool,
        jepsen: bool,
        exact: bool,
        truncated: bool,
    ) -> PyResult<Self> {
        let shape = match shape {
            "json-lines" => Shape::JsonLines,
            "json" => Shape::Json,
            "edn" => Shape::Edn,
            "log" => Shape::Log,
            _ => return Err(PyValueError::new_err("shape: json-lines, json, edn or log")),
        };
        let order = match order {
            "checked" => Order::Checked,
            "line" => Order::Lines,
            "time" => Order::Times,
            _ => return Err(PyValueError::new_err("order: checked, line or time")),
        };
        let habits = Habits { strict, jepsen, exact };
        let mut feeder = StreamReader::new(shape, habits, order);
        feeder.truncated = truncated;
        Ok(Self { feeder: Some(feeder), habits, drain: None })
    }

    /// The next bytes.
    fn feed(&mut self, py: Python<'_>, piece: &[u8]) -> PyResult<()> {
        let feeder = self.feeder.as_mut().ok_or_else(finished)?;
        afford(if feeder.waiting() < LARGE { 0 } else { 2 * feeder.waiting() })?;
        py.detach(|| feeder.feed(piece)).map_err(unreadable)
    }

    /// Takes out the records of operations that are over.
    fn drain(&mut self, py: Python<'_>) -> PyResult<Vec<u8>> {
        let (feeder, drain) =
            (self.feeder.as_mut().ok_or_else(finished)?, self.drain.get_or_insert_default());
        py.detach(|| drain.take(&mut feeder.recorder, false)).map_err(unreadable)
    }

    /// The history, of which there are no more bytes; a sample of it if it was drained.
    fn finish<'py>(&mut self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let mut feeder = self.feeder.take().ok_or_else(finished)?;
        afford(2 * feeder.waiting() + feeder.recorder.columns.size())?;
        let habits = self.habits;
        py.detach(|| feeder.end()).map_err(unreadable)?;
        let (mut sample, mut drained) = (None, None);
        if let Some(mut drain) = self.drain.take() {
            let rest = drain.take(&mut feeder.recorder, true).map_err(unreadable)?;
            let legend = drain.legend(&feeder.recorder);
            sample = Some(restore(&legend, &drain.sample.records).0);
            drained = Some((rest, legend, drain.operations, drain.has_ties));
        }
        let work = move || {
            let certain = feeder.tuples;
            let long_names = feeder.recorder.long_names;
            let mut columns = feeder.recorder.finish()?;
            let skipped = std::mem::take(&mut columns.skipped);
            if let Some(sample) = sample {
                columns = Columns { doubts: columns.doubts, ..sample };
            }
            let paired = habits.jepsen && keys(&mut columns, certain)?;
            let mut is_set = false;
            if !habits.exact {
                echoes(&mut columns, habits.jepsen);
                is_set = sets(&mut columns);
                micro_sets(&mut columns);
            }
            Ok((columns, long_names, is_set, paired, skipped))
        };
        let (columns, long_names, is_set, paired, skipped) = py.detach(work).map_err(unreadable)?;
        let found = give(py, columns)?;
        found.set_item("long_names", long_names)?;
        found.set_item("is_set", is_set)?;
        found.set_item("paired", paired)?;
        found.set_item("skipped", (skipped.fields, skipped.lines, skipped.events))?;
        found.set_item("drained", drained)?;
        Ok(found)
    }
}

fn finished() -> PyErr {
    PyValueError::new_err("the reader has finished")
}

/// ReadError as an exception: its arguments are the line, what is wrong, and what to do.
pub fn unreadable(error: ReadError) -> PyErr {
    Unreadable::new_err((error.line, error.what.clone(), error.fix.clone()))
}

/// A history as a dictionary: per column its bytes, `functions` and `notes` as lists.  Columns are freed as they
/// are given.
pub fn give(py: Python<'_>, mut columns: Columns) -> PyResult<Bound<'_, PyDict>> {
    let (error_rows, errors) = columns.take_errors();
    let found = PyDict::new(py);
    let wide = [
        ("process", columns.process),
        ("key", columns.key),
        ("argument", columns.argument),
        ("result", columns.result),
        ("error_rows", error_rows),
        ("errors", errors),
        ("invoked", columns.invoked),
        ("returned", columns.returned),
        ("line", columns.line),
        ("invoke_time", columns.invoke_time),
        ("return_time", columns.return_time),
        ("begin_stamp", columns.begin_stamp),
        ("commit_stamp", columns.commit_stamp),
        ("micro_ends", columns.micro_ends),
        ("micro_key", columns.micro_key),
        ("micro_value", columns.micro_value),
        ("atom_ends", columns.pool.atom_ends),
        ("compound_ends", columns.pool.ends),
        ("items", columns.pool.items),
    ];
    for (name, column) in wide {
        found.set_item(name, Lent::Words(column).lend(py)?)?;
    }
    let narrow = [
        ("outcome", columns.outcome),
        ("micro_kind", columns.micro_kind),
        ("atom_kinds", columns.pool.atom_kinds),
        ("atom_bytes", columns.pool.atom_bytes),
        ("compound_kinds", columns.pool.kinds),
    ];
    for (name, column) in narrow {
        found.set_item(name, Lent::Bytes(column).lend(py)?)?;
    }
    found.set_item("function", Lent::Halves(columns.function).lend(py)?)?;
    found.set_item("functions", &columns.functions)?;
    let notes: Vec<_> =
        columns.notes.iter().map(|n| (n.line, &n.phase, &n.name, n.detail, n.position, n.time)).collect();
    found.set_item("notes", notes)?;
    found.set_item("unordered", columns.unordered)?;
    found.set_item("doubts", &columns.doubts)?;
    Ok(found)
}
