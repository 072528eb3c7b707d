//! Bindings for the checker of `versioned-kv`: a key-value store with versions, ranges, expiry and watches.
//!
//! `StoreHistory` reads the columns of a Python `History`, and compiles its calls into a few kinds of steps.
//! Its `check` returns the verdict and, for a violation, `StoreConflict`s, which Python puts into words.

use std::cell::OnceCell;

use dscheck_history::reading::{FAIL, INFO};
use dscheck_history::versioned_kv::check::{Decision, check};
use dscheck_history::versioned_kv::compile::values::{Scalar, Values};
use dscheck_history::versioned_kv::compile::{Compiled, Failure, Options, Row, compile};
use dscheck_history::versioned_kv::conflict::{Conflict, Kind};
use dscheck_history::versioned_kv::coverage::{count_events, tests_anything};
use dscheck_history::versioned_kv::operation::{ANONYMOUS, Moment, Origin, Schema, Versions};
use dscheck_util::budget::{Budget, StopReason};
use pyo3::buffer::{Element, PyBuffer};
use pyo3::exceptions::{PyMemoryError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyString};

use crate::interrupts::{Signals, run_with_budget};

pyo3::create_exception!(dscheck._engine, InvalidCallError, PyValueError);

/// In one second.
const NANOSECONDS: f64 = 1e9;

#[pyclass(frozen, module = "dscheck._engine")]
pub struct StoreHistory(Compiled);

#[pymethods]
impl StoreHistory {
    /// `versions` names the kind of the keys' versions, such as tags or revisions; `None` means to guess.
    /// Without `starts_empty`, each key may have any entry at first.
    #[new]
    #[pyo3(signature = (history, *, versions, starts_empty, has_times, early, late, memory))]
    fn new(
        history: &Bound<'_, PyAny>,
        versions: Option<&str>,
        starts_empty: bool,
        has_times: bool,
        early: f64,
        late: f64,
        memory: Option<u64>,
    ) -> PyResult<Self> {
        let options = Options {
            versions: Versions::ALL.into_iter().find(|kind| Some(kind.name()) == versions),
            starts_empty,
            has_times,
            early: (early * NANOSECONDS).round() as i64,
            late: (late * NANOSECONDS).round() as i64,
        };
        let table = history.getattr("values")?;
        // Decoding runs Python code, in which Ctrl-C or a limit can raise an exception. `decode` cannot
        // return it, so it is kept here. It stops the compilation, and is raised in place of any result.
        let raised = OnceCell::new();
        let decode = |code: i64| {
            table.call_method1("value", (code,)).map(|atom| to_scalar(&atom)).unwrap_or_else(|error| {
                let _ = raised.set(error);
                Scalar::Other
            })
        };
        let values = Values::new(
            column(&table, "kinds")?,
            column(&table, "offsets")?,
            column(&table, "items")?,
            &decode,
        );
        let functions: Vec<String> = history.getattr("functions")?.extract()?;
        let signals = Signals::default();
        let is_interrupted = || raised.get().is_some() || signals.poll();
        let budget = Budget::new(None, memory, &is_interrupted).without_work_limit();
        let compiled = compile(&values, &list_rows(history, &functions, has_times)?, &options, &budget);
        match (compiled, raised.get()) {
            (_, Some(error)) => Err(error.clone_ref(history.py())),
            (Ok(compiled), _) => Ok(StoreHistory(compiled)),
            (Err(Failure::Invalid(row, error)), _) => {
                Err(InvalidCallError::new_err((row, error.message, error.code)))
            }
            (Err(Failure::Stopped(StopReason::Memory)), _) => Err(PyMemoryError::new_err(())),
            (Err(Failure::Stopped(_)), _) => Err(signals.error()),
        }
    }

    #[getter]
    fn versions(&self) -> Option<&'static str> {
        self.0.has_versions.then_some(self.0.versions.name())
    }

    #[getter]
    fn deletes_ranges(&self) -> bool {
        self.0.deletes_ranges
    }

    #[getter]
    fn has_uncertain_ttl(&self) -> bool {
        self.0.has_uncertain_ttl
    }

    #[getter]
    fn key_count(&self) -> u32 {
        self.0.schema.key_count
    }

    #[getter]
    fn longest_ttl(&self) -> Option<f64> {
        self.0.longest_ttl.map(|ttl| ttl as f64 / NANOSECONDS)
    }

    fn count_events(&self) -> usize {
        count_events(&self.0)
    }

    fn tests_anything(&self) -> bool {
        tests_anything(&self.0)
    }

    fn check(
        &self,
        py: Python<'_>,
        seconds: Option<f64>,
        memory: Option<u64>,
    ) -> PyResult<(&'static str, Vec<StoreConflict>)> {
        let signals = Signals::default();
        match run_with_budget(py, &signals, (seconds, memory), |budget| check(&self.0, budget)) {
            Ok(Decision::Holds(_)) => Ok(("holds", Vec::new())),
            Ok(Decision::Violated(conflicts)) => Ok((
                "violated",
                conflicts.iter().map(|conflict| StoreConflict::new(conflict, &self.0.schema)).collect(),
            )),
            Ok(Decision::DependsOnInitialLeases) => Ok(("leases", Vec::new())),
            Err(StopReason::Interrupted) => Err(signals.error()),
            Err(reason) => Ok((reason.name(), Vec::new())),
        }
    }
}

/// Suppose that row 0 put 1 in x, and that row 1 got 2 from x. The `kind` is then "WrongEntry", `subject` is
/// row 1, `other` is row 0, `cell` is x, and `code` is 1.
#[pyclass(frozen, get_all, module = "dscheck._engine")]
pub struct StoreConflict {
    kind: String,
    subject: Option<(u32, bool)>,
    /// The operation that it contradicts.
    other: Option<(u32, bool)>,
    /// For a stale entry or a reused version tag: the operation that wrote the entry.
    writer: Option<(u32, bool)>,
    /// The part of the store's state, and the code of its name. It is a "key", a "lease", or "compaction":
    /// the oldest revision that is still readable.
    cell: Option<(&'static str, i64)>,
    /// The field of the entry that is wrong, such as its value or its version.
    field: &'static str,
    /// Depending on the kind: the content of that field, a revision or a count.
    code: Option<i64>,
    /// Whether the subject may be correct, and only waiting for its turn in the order of revisions.
    is_out_of_turn: bool,
}

impl StoreConflict {
    fn new(conflict: &Conflict, schema: &Schema) -> StoreConflict {
        let locate = |origin| match origin {
            Origin::Initial => None,
            Origin::Call(row) => Some((row, false)),
            Origin::Expiry(row) => Some((row, true)),
        };
        let kind_of = |key| match key {
            _ if key == schema.compaction() => "compaction",
            _ if schema.is_lease(key) => "lease",
            _ => "key",
        };
        StoreConflict {
            // Both of these kinds mean that the subject's revision is too small, so Python gets one name.
            kind: format!(
                "{:?}",
                if conflict.kind == Kind::Overtaken { Kind::OldRevision } else { conflict.kind }
            ),
            subject: locate(conflict.subject),
            other: locate(conflict.other),
            writer: locate(conflict.writer),
            cell: conflict.key.map(|key| (kind_of(key), schema.names[key as usize])),
            field: conflict.field.name(),
            // The numbers from `ANONYMOUS` on stand for values that the history does not show.
            code: Some(conflict.code).filter(|&code| code < ANONYMOUS),
            is_out_of_turn: conflict.is_out_of_turn(),
        }
    }
}

/// Copies the array in the attribute `name`.
fn column<T: Element>(owner: &Bound<'_, PyAny>, name: &str) -> PyResult<Vec<T>> {
    let array = owner.getattr(name)?;
    // The buffer of an empty array need not be aligned.
    if array.is_empty()? { Ok(Vec::new()) } else { PyBuffer::get(&array)?.to_vec(owner.py()) }
}

/// Returns the calls that did not fail. Without timestamps, their event positions also serve as times.
fn list_rows<'a>(
    history: &Bound<'_, PyAny>,
    functions: &'a [String],
    has_times: bool,
) -> PyResult<Vec<Row<'a>>> {
    let codes = |name| column::<i64>(history, name);
    let (function, outcome) = (column::<u16>(history, "function")?, column::<u8>(history, "outcome")?);
    let (process, key, argument, result) =
        (codes("process")?, codes("key")?, codes("argument")?, codes("result")?);
    let (invoked, returned) = (codes("invoked")?, codes("returned")?);
    let invoke_time = codes(if has_times { "invoke_time" } else { "invoked" })?;
    let return_time = codes(if has_times { "return_time" } else { "returned" })?;
    let row = |index: usize| Row {
        number: index as u32,
        process: process[index],
        function: &functions[usize::from(function[index])],
        key: key[index],
        argument: argument[index],
        result: (outcome[index] != INFO).then_some(result[index]),
        invoked: Moment { time: invoke_time[index], position: invoked[index] },
        returned: (outcome[index] != INFO)
            .then_some(Moment { time: return_time[index], position: returned[index] }),
    };
    Ok((0..outcome.len()).filter(|&index| outcome[index] != FAIL).map(row).collect())
}

/// Converts a value that is no list or map. A fractional number, such as a time to live, is kept in
/// billionths.
fn to_scalar(atom: &Bound<'_, PyAny>) -> Scalar {
    if let Ok(text) = atom.cast::<PyString>() {
        Scalar::Text(text.to_string_lossy().as_bytes().into())
    } else if let Ok(bytes) = atom.cast::<PyBytes>() {
        Scalar::Text(bytes.as_bytes().into())
    } else if let Ok(truth) = atom.cast::<PyBool>() {
        Scalar::Boolean(truth.is_true())
    } else if let Ok(integer) = atom.extract() {
        Scalar::Integer(integer)
    } else {
        atom.extract()
            .map_or(Scalar::Other, |number: f64| Scalar::Billionths((number * NANOSECONDS).round() as i64))
    }
}
