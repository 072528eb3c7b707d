//! Bindings for the streaming reader of histories in JSON, EDN and text logs.
//!
//! Python creates a `Reader`, passes the file to `feed` in chunks, and gets a dict of columns from `finish`.
//! For a history that does not fit in memory, it calls `drain` between the chunks, and stores the records on
//! disk.

use crate::histories::shared_column::SharedColumn;
use crate::interrupts::check_memory;
use dscheck_history::reading::out_of_core::{Drain, restore};
use dscheck_history::reading::{
    Columns, DeclaredFunctions, ErrorKind, FormatOptions, Layout, Meaning, Names, Order, Places, ReadError,
    Skipped, StreamReader, Vocabulary, convert_micro_op_sets, convert_set_reads, drop_echoes, split_keys,
};
use pyo3::exceptions::{PyException, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyDict;

pyo3::create_exception!(_engine, ParseError, PyException, "A history that cannot be read.");

/// Once this much unparsed input is buffered, the memory check allows for the copies that parsing makes.
const LARGE_BUFFER_BYTES: usize = 1 << 26;

/// How to read the words of a log: the user's pairs (logged function, its new name) and (logged outcome, its
/// meaning), the built-in functions, and the fields to skip.
type VocabularyTuple = (Vec<(String, String)>, Vec<(String, String)>, FunctionTable, Vec<String>);

/// The names of the built-in functions, grouped by how their calls are read.
#[derive(FromPyObject)]
pub struct FunctionTable {
    /// Their only value is their result, as for `read`.
    without_argument: Vec<String>,
    /// They take `[old, new]`.
    comparing: Vec<String>,
    /// They return nil if they find nothing.
    finding: Vec<String>,
    /// They remove a key.
    deleting: Vec<String>,
    /// Jepsen's workloads call them without an argument.
    jepsen_reads: Vec<String>,
    /// Their completion may repeat the argument in place of a result, as for `write`.
    echoing: Vec<String>,
}

impl From<FunctionTable> for DeclaredFunctions {
    fn from(table: FunctionTable) -> Self {
        Self {
            without_argument: Names(table.without_argument),
            comparing: Names(table.comparing),
            finding: Names(table.finding),
            deleting: Names(table.deleting),
            jepsen_reads: table.jepsen_reads,
            echoing: table.echoing,
        }
    }
}

fn to_vocabulary((functions, outcomes, table, ignored): VocabularyTuple) -> PyResult<Vocabulary> {
    let outcomes = outcomes.into_iter().map(|(word, name)| Some((word, Meaning::parse(&name)?)));
    let invalid = || PyValueError::new_err("an outcome means ok, fail, unknown or absent");
    let outcomes = outcomes.collect::<Option<_>>().ok_or_else(invalid)?;
    Ok(Vocabulary { functions, outcomes, declared: table.into(), ignored })
}

/// A chunk that passes has no log prefixes, such as `12:00 INFO`, that Python must strip. `opener` is `#` for
/// a file of `#jepsen.history.Op{...}`.
#[pyfunction]
pub fn count_object_lines(chunk: &[u8], opener: u8) -> Option<usize> {
    dscheck_history::reading::count_object_lines(chunk, opener)
}

#[pyclass(module = "dscheck._engine")]
pub struct Reader {
    /// `None` after `finish`. Its `recorder` collects the columns.
    stream: Option<StreamReader>,
    /// `None` until `drain` is called.
    drain: Option<Drain>,
}

#[pymethods]
impl Reader {
    #[new]
    #[pyo3(signature = (shape, *, order = "line", strict = false, jepsen = false, exact = false, truncated = false, fractional_times = false, excerpt = false, places = "lines", vocabulary = None))]
    #[allow(clippy::too_many_arguments)]
    fn new(
        shape: &str,
        order: &str,
        strict: bool,
        jepsen: bool,
        exact: bool,
        truncated: bool,
        fractional_times: bool,
        excerpt: bool,
        places: &str,
        vocabulary: Option<VocabularyTuple>,
    ) -> PyResult<Self> {
        let shape = match shape {
            "json-lines" => Layout::JsonLines,
            "json" => Layout::Json,
            "edn" => Layout::Edn,
            "log" => Layout::Log,
            _ => return Err(PyValueError::new_err("shape: json-lines, json, edn or log")),
        };
        let order = match order {
            "checked" => Order::Checked,
            "line" => Order::Lines,
            "time" => Order::Times,
            _ => return Err(PyValueError::new_err("order: checked, line or time")),
        };
        let vocabulary = vocabulary.map(to_vocabulary).transpose()?.unwrap_or_default();
        let options = FormatOptions { strict, jepsen, exact, fractional_times, vocabulary };
        let mut stream = StreamReader::new(shape, options, order);
        stream.truncated = truncated;
        stream.recorder.is_excerpt = excerpt;
        stream.places = match places {
            "lines" => Places::Lines,
            "distinct lines" => Places::DistinctLines,
            "indices" => Places::Indices,
            _ => return Err(PyValueError::new_err("places: lines, distinct lines or indices")),
        };
        Ok(Self { stream: Some(stream), drain: None })
    }

    fn feed(&mut self, py: Python<'_>, chunk: &[u8]) -> PyResult<()> {
        let stream = self.stream.as_mut().ok_or_else(finished_error)?;
        check_memory(if stream.buffered_bytes() < LARGE_BUFFER_BYTES {
            0
        } else {
            2 * stream.buffered_bytes()
        })?;
        py.detach(|| stream.feed(chunk)).map_err(to_python_error)
    }

    fn next_file(&mut self, py: Python<'_>) -> PyResult<()> {
        let stream = self.stream.as_mut().ok_or_else(finished_error)?;
        py.detach(|| stream.next_file()).map_err(to_python_error)
    }

    fn drain(&mut self, py: Python<'_>) -> PyResult<Vec<u8>> {
        let stream = self.stream.as_mut().ok_or_else(finished_error)?;
        let drain = self.drain.get_or_insert_default();
        py.detach(|| drain.take(&mut stream.recorder, false)).map_err(to_python_error)
    }

    fn finish<'py>(&mut self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let mut stream = self.stream.take().ok_or_else(finished_error)?;
        check_memory(2 * stream.buffered_bytes() + stream.recorder.columns.size())?;
        py.detach(|| stream.end()).map_err(to_python_error)?;
        let (mut sample, mut drained, mut early_lines) = (None, None, Vec::new());
        if let Some(mut drain) = self.drain.take() {
            let rest = drain.take(&mut stream.recorder, true).map_err(to_python_error)?;
            let metadata = drain.metadata(&stream.recorder);
            sample = Some(restore(&metadata, &drain.sample.records).0);
            drained = Some((rest, metadata, drain.operations, drain.has_ties));
            early_lines = drain.early_lines;
        }
        let long_names = stream.recorder.long_names;
        let record_lines = SharedColumn::Int64(std::mem::take(&mut stream.record_lines));
        let Normalized { columns, skipped, paired, echoed, is_set } =
            py.detach(move || normalize(stream, sample)).map_err(to_python_error)?;
        let dict = columns_to_dict(py, columns)?;
        dict.set_item("long_names", long_names)?;
        dict.set_item("record_lines", record_lines.into_memoryview(py)?)?;
        dict.set_item("is_set", is_set)?;
        dict.set_item("paired", paired)?;
        dict.set_item("echoed", echoed)?;
        dict.set_item("skipped", (skipped.fields, skipped.lines, skipped.events))?;
        dict.set_item("drained", drained)?;
        if !early_lines.is_empty() {
            dict.set_item("early_lines", early_lines)?;
        }
        Ok(dict)
    }
}

/// The final columns, and what `normalize` did to them. The stub of `Reader.finish` explains the fields.
struct Normalized {
    columns: Columns,
    skipped: Skipped,
    paired: bool,
    echoed: Vec<u8>,
    is_set: bool,
}

/// Moves keys out of Jepsen's `[key value]` pairs, clears the results that only echo the argument, and
/// converts the reads of sets. If operations were drained, their `sample` replaces the stream's operations.
fn normalize(stream: StreamReader, sample: Option<Columns>) -> Result<Normalized, ReadError> {
    let FormatOptions { jepsen, exact, .. } = stream.options;
    let declared = &stream.options.vocabulary.declared;
    let has_keyed_transactions = stream.recorder.has_keyed_transactions;
    let mut columns = stream.recorder.finish()?;
    let skipped = std::mem::take(&mut columns.skipped);
    if let Some(sample) = sample {
        let Columns { warnings, final_lines, index_gaps, .. } = columns;
        columns = Columns { warnings, final_lines, index_gaps, ..sample };
    }
    let paired =
        has_keyed_transactions || (jepsen && split_keys(&mut columns, stream.has_key_tuples, declared)?);
    let (mut is_set, mut echoed) = (false, Vec::new());
    if !exact {
        echoed = drop_echoes(&mut columns, jepsen, declared);
        is_set = convert_set_reads(&mut columns);
        convert_micro_op_sets(&mut columns);
    }
    Ok(Normalized { columns, skipped, paired, echoed, is_set })
}

fn finished_error() -> PyErr {
    PyValueError::new_err("the reader has finished")
}

pub fn to_python_error(error: ReadError) -> PyErr {
    let kind = match error.kind {
        ErrorKind::NoTimes => "no times",
        ErrorKind::TimeOrder => "time order",
        ErrorKind::ProcessTimeOrder => "process time order",
        ErrorKind::FractionalTime => "fractional time",
        ErrorKind::SharedLine => "shared line",
        ErrorKind::NoInvocation => "no invocation",
        ErrorKind::Other => "other",
    };
    ParseError::new_err((error.line, error.message.clone(), error.fix.clone(), kind))
}

/// Columns move into memoryviews without a copy.
pub fn columns_to_dict(py: Python<'_>, mut columns: Columns) -> PyResult<Bound<'_, PyDict>> {
    let (error_rows, errors) = columns.take_errors();
    let dict = PyDict::new(py);
    let int64_columns = [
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
        ("extra", columns.extra),
        ("final_lines", columns.final_lines),
        ("earlier_rows", columns.earlier_rows),
        ("micro_ends", columns.micro_ends),
        ("micro_key", columns.micro_key),
        ("micro_value", columns.micro_value),
        ("atom_ends", columns.pool.atom_ends),
        ("compound_ends", columns.pool.ends),
        ("items", columns.pool.items),
    ];
    for (name, column) in int64_columns {
        dict.set_item(name, SharedColumn::Int64(column).into_memoryview(py)?)?;
    }
    let byte_columns = [
        ("outcome", columns.outcome),
        ("micro_kind", columns.micro_kind),
        ("atom_kinds", columns.pool.atom_kinds),
        ("atom_bytes", columns.pool.atom_bytes),
        ("compound_kinds", columns.pool.kinds),
    ];
    for (name, column) in byte_columns {
        dict.set_item(name, SharedColumn::Bytes(column).into_memoryview(py)?)?;
    }
    dict.set_item("function", SharedColumn::UInt16(columns.function).into_memoryview(py)?)?;
    dict.set_item("functions", &columns.functions)?;
    let notes: Vec<_> = columns
        .notes
        .iter()
        .map(|note| (note.line, &note.phase, &note.name, note.detail, note.position, note.time))
        .collect();
    dict.set_item("notes", notes)?;
    dict.set_item("first_gap", columns.index_gaps.first.map(|gap| (gap.before, gap.after, gap.position)))?;
    dict.set_item("unordered", columns.unordered)?;
    dict.set_item("datatype", columns.datatype)?;
    dict.set_item("counts", columns.counts)?;
    dict.set_item("doubts", &columns.warnings)?;
    Ok(dict)
}
