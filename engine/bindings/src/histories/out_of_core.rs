//! Bindings for checking a history that does not fit in memory, one part at a time.
//!
//! `Reader.drain` yields the operations as records, a byte encoding that needs no table of values.
//! `Partitioner` distributes them to files, `cut_records` splits those of one key if even they are too many,
//! and `restore_records` turns one part back into columns.

use crate::histories::reader::{FunctionTable, columns_to_dict, to_python_error};
use dscheck_history::reading::out_of_core::{self, PartitionKey};
use dscheck_history::reading::{convert_set_reads, drop_echoes, split_keys};
use pyo3::prelude::*;
use pyo3::types::PyDict;
use std::path::PathBuf;

/// The least and the greatest value, both included.
type Range = (i64, i64);
type Bucket = (PathBuf, usize, usize, Range, Range, bool, i64);

#[pyclass(module = "dscheck._engine")]
pub struct Partitioner(out_of_core::Partitioner);

#[pymethods]
impl Partitioner {
    /// There are at least two buckets, with the files `stem.0`, `stem.1`, ... `bounds` is a range of key
    /// hashes, or of invocation times with `by_time`.
    #[new]
    #[pyo3(signature = (stem, count, bounds, *, paired, by_time = false))]
    fn new(stem: &str, count: u64, bounds: Range, paired: bool, by_time: bool) -> Self {
        Self(out_of_core::Partitioner::new(
            stem,
            count.max(2),
            if by_time { PartitionKey::Time } else { PartitionKey::Key },
            bounds,
            paired,
        ))
    }

    /// If the whole history later shows that the pairs were plain values, the caller must distribute the
    /// records again.
    #[getter]
    fn has_pairs(&self) -> bool {
        self.0.has_pairs
    }

    fn distribute(&mut self, py: Python<'_>, records: &[u8]) -> PyResult<()> {
        Ok(py.detach(|| self.0.distribute(records))?)
    }

    fn close(&mut self) -> PyResult<Vec<Bucket>> {
        let buckets = self.0.close()?.into_iter();
        Ok(buckets
            .map(|bucket| {
                let [hashes, times] = bucket.ranges;
                (bucket.path, bucket.bytes, bucket.weight, hashes, times, bucket.is_mixed, bucket.line)
            })
            .collect())
    }
}

/// `blind` has the numbers of the functions that set the state whatever it was, and `pure` those of the
/// functions that only read.
#[pyfunction]
pub fn cut_records(
    py: Python<'_>,
    records: &[u8],
    blind: Vec<u16>,
    pure: Vec<u16>,
) -> (Vec<u8>, Vec<u8>, usize) {
    let [before, after] = py.detach(|| out_of_core::cut(records, &blind, &pure));
    let weight = out_of_core::weight(&after);
    (before, after, weight)
}

/// Converts records back to columns, with the same normalisation as the history that they came from.
///
/// `metadata` is the reader's encoding of what all parts share, such as the names of the functions, and
/// `functions` says what each name means. The flags repeat what was decided for the whole history:
///
/// * `jepsen`: it is in one of Jepsen's formats, where the recorded argument of a read is usually dropped.
/// * `exact`: results are literal. Otherwise an *echo*, as in `write(5) -> 5`, is cleared.
/// * `paired`: arguments and results are `[key value]` pairs, which are split.
/// * `is_set`: it is of a set, so the lists that reads return become sets.
///
/// Besides the columns, the result has two flags for each row. `echoed` marks the cleared results, and
/// `back_to_back` the calls that began at the instant when the previous one of their process returned.
#[pyfunction]
#[pyo3(signature = (metadata, records, functions, *, jepsen, exact, paired, is_set))]
#[allow(clippy::too_many_arguments)]
pub fn restore_records<'py>(
    py: Python<'py>,
    metadata: &[u8],
    records: &[u8],
    functions: FunctionTable,
    jepsen: bool,
    exact: bool,
    paired: bool,
    is_set: bool,
) -> PyResult<Bound<'py, PyDict>> {
    let (mut columns, back_to_back) = py.detach(|| out_of_core::restore(metadata, records));
    let declared = functions.into();
    if paired {
        split_keys(&mut columns, true, &declared).map_err(to_python_error)?;
    }
    let echoed = if exact { Vec::new() } else { drop_echoes(&mut columns, jepsen, &declared) };
    if is_set {
        convert_set_reads(&mut columns);
    }
    let dict = columns_to_dict(py, columns)?;
    dict.set_item("echoed", echoed)?;
    dict.set_item("back_to_back", back_to_back)?;
    Ok(dict)
}
