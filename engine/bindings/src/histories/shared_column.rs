//! Zero-copy export of columns through Python's buffer protocol. A copy would double the memory use.

use pyo3::exceptions::PyBufferError;
use pyo3::ffi::{Py_buffer, PyBuffer_FillInfo};
use pyo3::prelude::*;
use pyo3::types::PyMemoryView;
use std::ffi::{c_int, c_void};

#[pyclass(module = "dscheck._engine", frozen)]
pub enum SharedColumn {
    Int64(Vec<i64>),
    Int32(Vec<i32>),
    UInt16(Vec<u16>),
    Bytes(Vec<u8>),
}

impl SharedColumn {
    /// Returns a read-only byte view that keeps the column alive.
    pub fn into_memoryview(self, py: Python<'_>) -> PyResult<Bound<'_, PyMemoryView>> {
        PyMemoryView::from(Bound::new(py, self)?.as_any())
    }

    /// Returns the address of the data and its length in bytes.
    fn bytes(&self) -> (*const c_void, usize) {
        match self {
            Self::Int64(column) => (column.as_ptr().cast(), size_of_val(&column[..])),
            Self::Int32(column) => (column.as_ptr().cast(), size_of_val(&column[..])),
            Self::UInt16(column) => (column.as_ptr().cast(), size_of_val(&column[..])),
            Self::Bytes(column) => (column.as_ptr().cast(), column.len()),
        }
    }
}

#[pymethods]
impl SharedColumn {
    /// Exports the data as a read-only buffer.
    ///
    /// # Safety
    /// `view` must be the buffer structure that Python passed to this call.
    unsafe fn __getbuffer__(slf: &Bound<'_, Self>, view: *mut Py_buffer, flags: c_int) -> PyResult<()> {
        let (begin, count) = slf.get().bytes();
        // SAFETY: the view is read-only and holds a reference to this frozen object, so the column is neither
        // changed nor dropped while the view exists.
        let done =
            unsafe { PyBuffer_FillInfo(view, slf.as_ptr(), begin.cast_mut(), count as isize, 1, flags) };
        if done == 0 {
            Ok(())
        } else {
            Err(PyErr::take(slf.py()).unwrap_or_else(|| PyBufferError::new_err(())))
        }
    }
}
