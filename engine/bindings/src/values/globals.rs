//! Recognises *globals*: the containers that outlive a run, such as constants and default arguments.
//!
//! Python lists those that it can find. Any other container that does not come from the state is usually new.
//! But if two runs store the very same object, it has existed between them.

use dscheck_util::hashing::FastMap;
use pyo3::prelude::*;
use pyo3::{PyTraverseError, PyVisit, ffi};

use super::sharing::Site;

const MAX_KEPT: usize = 2048;

#[derive(Default)]
pub struct Globals {
    /// The site of each listed container, by its address. Python keeps them alive.
    pub listed: FastMap<usize, Site>,
    /// False during set-up, whose repeated runs all stand for one.
    pub compares_runs: bool,
    runs: u64,
    /// By address: the containers that recent runs have stored, each with the number of its run.
    stored: FastMap<usize, (Py<PyAny>, u64)>,
}

impl Globals {
    pub fn find_listed(&self, object: &Bound<PyAny>) -> Option<Site> {
        self.listed.get(&(object.as_ptr() as usize)).copied()
    }

    /// Returns the number of a new run.
    pub fn begin_run(&mut self) -> u64 {
        if self.stored.len() > MAX_KEPT {
            // An object that only this map refers to cannot come back. Dropping it frees its children.
            for _ in 0..3 {
                // SAFETY: the map keeps the object alive, and a method of a Python object holds the GIL.
                self.stored.retain(|_, (object, _)| unsafe { ffi::Py_REFCNT(object.as_ptr()) } > 1);
            }
            if self.stored.len() > MAX_KEPT / 2 {
                self.stored.clear();
            }
        }
        self.runs += 1;
        self.runs
    }

    /// Notes that a run stores a container. Returns whether another run has stored it too.
    pub fn note_stored(&mut self, object: &Bound<PyAny>, run: u64) -> bool {
        self.stored.entry(object.as_ptr() as usize).or_insert_with(|| (object.clone().unbind(), run)).1 != run
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        self.stored.values().try_for_each(|(object, _)| visit.call(object))
    }
}
