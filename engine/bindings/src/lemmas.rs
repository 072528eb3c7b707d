//! The search for the atoms of a lemma.

use dscheck_util::hitting_sets::{Limits, Rows};
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

/// Rows of bits, each of `width` bytes.
#[pyclass(module = "dscheck._engine")]
pub struct BitRows {
    rows: Rows,
    width: usize,
}

fn to_words(bytes: &[u8]) -> Vec<u64> {
    bytes.as_chunks().0.iter().copied().map(u64::from_le_bytes).collect()
}

#[pymethods]
impl BitRows {
    #[new]
    fn new(width: usize) -> PyResult<Self> {
        if width == 0 || !width.is_multiple_of(8) {
            return Err(PyValueError::new_err("the width of a row must be a positive multiple of 8"));
        }
        Ok(Self { rows: Rows::new(width / 8), width })
    }

    fn extend(&mut self, rows: &[u8]) -> PyResult<()> {
        if !rows.len().is_multiple_of(self.width) {
            return Err(PyValueError::new_err("the rows have another width"));
        }
        rows.chunks_exact(self.width).for_each(|row| self.rows.push(&to_words(row)));
        Ok(())
    }

    #[pyo3(signature = (target, allowed, *, size, count, work))]
    fn find_hitting_sets(
        &self,
        target: &[u8],
        allowed: &[u8],
        size: usize,
        count: usize,
        work: usize,
    ) -> PyResult<(Option<Vec<Vec<usize>>>, usize)> {
        if target.len() != self.width || allowed.len() != self.width {
            return Err(PyValueError::new_err("the target or the mask has another width"));
        }
        let limits = Limits { size, count, work };
        let found = self.rows.find_hitting_sets(&to_words(target), &to_words(allowed), limits);
        Ok(((!found.is_impossible).then_some(found.sets), found.work))
    }
}
