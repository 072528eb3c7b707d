//! `Packed`: the immutable form in which a state holds an object with containers.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict};
use pyo3::{PyTraverseError, PyVisit};

use super::classes::Class;
use super::encoder::{Encoder, step_to};
use super::heap::Snapshots;
use super::sharing::{Mark, Sharing, Site};
use crate::util::hashing::FxHasher;

/// One part of an object. The parts are listed with each parent before its children.
pub enum Instruction {
    /// An immutable object, which all thawed copies share.
    Keep(Py<PyAny>),
    /// A new object, with this many children.
    Build(&'static Class, u32),
    /// The container that was completed as the nth.
    Repeat(u32),
}

/// Two are equal if no model can distinguish the objects that they thaw to.
#[pyclass(frozen, module = "dscheck._engine")]
pub struct Packed {
    pub key: Arc<[u8]>,
    hash: u64,
    instructions: Box<[Instruction]>,
    #[pyo3(get)]
    pub has_order: bool,
}

/// Where to report the containers that are thawed.
pub struct Recorder<'a, 'py> {
    pub sharing: &'a mut Sharing,
    pub snapshots: &'a mut Snapshots,
    /// Called with each container at a site that may be shared. It returns the object to use instead.
    pub merge: Option<&'a Bound<'py, PyAny>>,
    /// Existing containers to fill instead of new ones, by their numbers as in `Instruction::Repeat`.
    pub targets: Option<&'a Bound<'py, PyDict>>,
}

struct Builder<'a, 'py> {
    py: Python<'py>,
    instructions: std::slice::Iter<'a, Instruction>,
    /// The children of the objects that are being built.
    stack: Vec<Bound<'py, PyAny>>,
    containers: Vec<Bound<'py, PyAny>>,
    /// A function that replaces each immutable part.
    replace: Option<&'a Bound<'py, PyAny>>,
}

impl<'py> Builder<'_, 'py> {
    fn build(&mut self, mut recorded: Option<(&mut Recorder<'_, 'py>, Site)>) -> PyResult<Bound<'py, PyAny>> {
        let (class, count) = match self.instructions.next().expect("each child has an instruction") {
            Instruction::Keep(object) => {
                let object = object.bind(self.py);
                return self.replace.map_or_else(|| Ok(object.clone()), |replace| replace.call1((object,)));
            }
            Instruction::Repeat(number) => return Ok(self.containers[*number as usize].clone()),
            Instruction::Build(class, count) => (*class, *count as usize),
        };
        if let Some((recorder, site)) = recorded.as_mut().filter(|_| class.has_own_caches) {
            recorder.sharing.note_mark(*site, Mark::Cached);
        }
        let first = self.stack.len();
        for position in 0..count {
            let recorded = match (&mut recorded, self.instructions.as_slice()) {
                (Some((recorder, site)), [Instruction::Build(..), ..]) => {
                    let step = step_to(self.py, class, &self.stack[first..], position);
                    let site = recorder.sharing.child(*site, step)?;
                    Some((&mut **recorder, site))
                }
                _ => None,
            };
            let child = self.build(recorded)?;
            self.stack.push(child);
        }
        let targets =
            recorded.as_ref().and_then(|(recorder, _)| recorder.targets).filter(|_| class.is_mutable());
        let mut object = match targets.map_or(Ok(None), |targets| targets.get_item(self.containers.len()))? {
            Some(target) => class.refill(&target, &self.stack[first..]).map(|()| target)?,
            None => class.build(self.py, &self.stack[first..])?,
        };
        if class.is_mutable() {
            self.containers.push(object.clone());
            if let Some((recorder, site)) = recorded {
                recorder.snapshots.add_built(&object, class, site, &self.stack[first..])?;
                if let Some(merge) = recorder.merge.filter(|_| recorder.sharing.may_be_shared(site)) {
                    object = merge.call1((object,))?;
                }
            }
        }
        self.stack.truncate(first);
        Ok(object)
    }
}

impl Packed {
    pub fn new(key: Arc<[u8]>, instructions: Box<[Instruction]>, has_order: bool) -> Packed {
        let mut hasher = FxHasher::default();
        key.hash(&mut hasher);
        Packed { key, hash: hasher.finish(), instructions, has_order }
    }

    pub fn thaw_at<'py>(
        &self,
        py: Python<'py>,
        recorded: Option<(&mut Recorder<'_, 'py>, Site)>,
    ) -> PyResult<Bound<'py, PyAny>> {
        self.builder(py, None).build(recorded)
    }

    fn builder<'a, 'py>(
        &'a self,
        py: Python<'py>,
        replace: Option<&'a Bound<'py, PyAny>>,
    ) -> Builder<'a, 'py> {
        let (instructions, stack) = (self.instructions.iter(), Vec::with_capacity(32));
        Builder { py, instructions, stack, containers: Vec::new(), replace }
    }
}

#[pymethods]
impl Packed {
    pub fn thaw<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.thaw_at(py, None)
    }

    #[pyo3(signature = (replace, /))]
    fn thaw_with<'py>(&self, replace: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
        self.builder(replace.py(), Some(replace)).build(None)
    }

    fn unordered_key<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyBytes>> {
        let mut encoder = Encoder::default();
        encoder.ignores_order = true;
        encoder.encode(&self.thaw(py)?, None)?;
        Ok(PyBytes::new(py, &encoder.key))
    }

    fn __eq__(&self, other: &Packed) -> bool {
        self.key == other.key
    }

    fn __hash__(&self) -> u64 {
        self.hash
    }

    fn __repr__(&self, py: Python<'_>) -> PyResult<String> {
        Ok(self.thaw(py)?.repr()?.to_string())
    }

    fn __reduce__<'py>(&self, py: Python<'py>) -> PyResult<(Bound<'py, PyAny>, (Bound<'py, PyAny>,))> {
        Ok((py.import("dscheck.checker.notation.codec")?.getattr("pack_whole")?, (self.thaw(py)?,)))
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        self.instructions.iter().try_for_each(|instruction| match instruction {
            Instruction::Keep(object) => visit.call(object),
            _ => Ok(()),
        })
    }
}
