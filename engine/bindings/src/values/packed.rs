//! `Packed`: the immutable form in which a state holds an object with containers.

use std::hash::{Hash, Hasher};
use std::sync::Arc;

use dscheck_util::hashing::{FastMap, FxHasher};
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyString, PyTuple};
use pyo3::{PyTraverseError, PyVisit, intern};

use super::classes::{Class, Kind};
use super::encoder::{Encoder, step_to};
use super::heap::Snapshots;
use super::sharing::{Mark, Sharing, Site};

/// One part of an object. The parts are listed with each parent before its children.
pub enum Instruction {
    /// An immutable object, which all thawed copies share.
    Keep(Py<PyAny>),
    /// A new object, with this many children.
    Build(&'static Class, u32),
    /// The container that was completed as the nth.
    Repeat(u32),
    /// The container that will be completed as the nth: a reference back to an enclosing one.
    Enclosing(&'static Class, u32),
    /// This many children, which are dropped, and then a `Repeat`. It is for an object that `needs_children`,
    /// and that was completed inside one of them.
    RepeatAfter(u32, u32),
}

/// Two are equal if no model can distinguish the objects that they thaw to.
#[pyclass(frozen, module = "dscheck._engine")]
pub struct Packed {
    pub key: Arc<[u8]>,
    hash: u64,
    instructions: Box<[Instruction]>,
    #[pyo3(get)]
    pub has_order: bool,
    /// Whether it has a singleton, or records its sharing because of its classes or a cycle.
    #[pyo3(get)]
    pub has_objects: bool,
}

/// Where to report the containers that are thawed.
pub struct Recorder<'a, 'py> {
    pub sharing: &'a mut Sharing,
    pub snapshots: &'a mut Snapshots,
    /// Called with each new object, and whether it may be shared. It returns the object to use instead.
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
    targets: Option<&'a Bound<'py, PyDict>>,
    has_objects: bool,
    /// By number: the containers that have been referred to, but are still empty.
    enclosing: FastMap<u32, Bound<'py, PyAny>>,
    /// The sets and dicts that are filled last, since the hash of a key may depend on such a container.
    postponed: Vec<Postponed<'py>>,
}

struct Postponed<'py> {
    object: Bound<'py, PyAny>,
    class: &'static Class,
    children: Vec<Bound<'py, PyAny>>,
    site: Option<Site>,
}

impl<'py> Builder<'_, 'py> {
    fn run(mut self, mut recorded: Option<(&mut Recorder<'_, 'py>, Site)>) -> PyResult<Bound<'py, PyAny>> {
        let object = self.build(recorded.as_mut().map(|(recorder, site)| (&mut **recorder, *site)))?;
        for Postponed { object, class, children, site } in &self.postponed {
            class.refill(object, children)?;
            if let (Some((recorder, _)), Some(site)) = (&mut recorded, site) {
                recorder.snapshots.add_built(object, class, *site, children)?;
            }
        }
        Ok(object)
    }

    fn build(&mut self, mut recorded: Option<(&mut Recorder<'_, 'py>, Site)>) -> PyResult<Bound<'py, PyAny>> {
        let (class, count) = match *self.instructions.next().expect("each child has an instruction") {
            Instruction::Keep(ref object) => {
                let object = object.bind(self.py);
                return self.replace.map_or_else(|| Ok(object.clone()), |replace| replace.call1((object,)));
            }
            Instruction::Repeat(number) => return Ok(self.containers[number as usize].clone()),
            Instruction::RepeatAfter(count, number) => {
                for _ in 0..count {
                    self.build(recorded.as_mut().map(|(recorder, site)| (&mut **recorder, *site)))?;
                }
                return Ok(self.containers[number as usize].clone());
            }
            Instruction::Enclosing(class, number) => {
                let object = self.take_existing(number)?.map_or_else(|| class.create(self.py), Ok)?;
                return Ok(self.enclosing.entry(number).or_insert(object).clone());
            }
            Instruction::Build(class, count) => (class, count as usize),
        };
        if let Some((recorder, site)) = recorded.as_mut().filter(|_| class.has_own_caches) {
            recorder.sharing.note_mark(*site, Mark::Cached);
        }
        let first = self.stack.len();
        for position in 0..count {
            let recorded = match (&mut recorded, self.instructions.as_slice()) {
                (Some((recorder, site)), [Instruction::Build(..) | Instruction::RepeatAfter(..), ..]) => {
                    let step = step_to(self.py, class, &self.stack[first..], position);
                    let site = recorder.sharing.child(*site, step)?;
                    Some((&mut **recorder, site))
                }
                _ => None,
            };
            let child = self.build(recorded)?;
            self.stack.push(child);
        }
        let mut object = if class.is_mutable() {
            self.complete(class, first, recorded.as_mut().map(|(recorder, site)| (&mut **recorder, *site)))?
        } else {
            class.build(self.py, &self.stack[first..])?
        };
        self.stack.truncate(first);
        if let Some((Recorder { merge: Some(merge), sharing, .. }, site)) = recorded
            && self.enclosing.is_empty()
        {
            object = merge.call1((object, class.is_mutable() && sharing.may_be_shared(site)))?;
            if let Some(last) = self.containers.last_mut().filter(|_| class.is_mutable()) {
                *last = object.clone();
            }
        }
        Ok(object)
    }

    /// Returns the object that is to become the nth container, if it need not be created.
    fn take_existing(&mut self, number: u32) -> PyResult<Option<Bound<'py, PyAny>>> {
        if !self.enclosing.is_empty() && self.enclosing.contains_key(&number) {
            return Ok(self.enclosing.remove(&number));
        }
        self.targets.map_or(Ok(None), |targets| targets.get_item(number))
    }

    /// Returns the next container, whose children are on the stack from `first` on.
    fn complete(
        &mut self,
        class: &'static Class,
        first: usize,
        recorded: Option<(&mut Recorder<'_, 'py>, Site)>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let existing = self.take_existing(self.containers.len() as u32)?;
        let (py, children) = (self.py, &self.stack[first..]);
        let is_postponed = !self.enclosing.is_empty()
            && class.select_hashed(children).any(|key| !key.is_exact_instance_of::<PyString>());
        let object = match existing {
            Some(object) if is_postponed => object,
            None if is_postponed => class.create(py)?,
            Some(object) => class.refill(&object, children).map(|()| object)?,
            None => class.build(py, children)?,
        };
        // The encoder has sorted the members if some are objects, which may differ only in their identity.
        if self.has_objects && class.is_plain(Kind::Set) && object.get_type().is(&class.built) {
            let is_object = |member| Class::of(member).is_ok_and(Class::is_mutable);
            if children.iter().any(is_object) {
                object.setattr(intern!(py, "_order"), PyTuple::new(py, children)?)?;
            }
        }
        if is_postponed {
            let (object, site) = (object.clone(), recorded.map(|(_, site)| site));
            self.postponed.push(Postponed { object, class, children: children.to_vec(), site });
        } else if let Some((recorder, site)) = recorded {
            recorder.snapshots.add_built(&object, class, site, children)?;
        }
        self.containers.push(object.clone());
        Ok(object)
    }
}

impl Packed {
    pub fn new(
        key: Arc<[u8]>,
        instructions: Box<[Instruction]>,
        has_order: bool,
        has_objects: bool,
    ) -> Packed {
        let mut hasher = FxHasher::default();
        key.hash(&mut hasher);
        Packed { key, hash: hasher.finish(), instructions, has_order, has_objects }
    }

    pub fn thaw_at<'py>(
        &self,
        py: Python<'py>,
        recorded: Option<(&mut Recorder<'_, 'py>, Site)>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let targets = recorded.as_ref().and_then(|(recorder, _)| recorder.targets);
        Builder { targets, ..self.builder(py) }.run(recorded)
    }

    fn builder<'py>(&self, py: Python<'py>) -> Builder<'_, 'py> {
        Builder {
            py,
            instructions: self.instructions.iter(),
            stack: Vec::with_capacity(32),
            containers: Vec::new(),
            replace: None,
            targets: None,
            has_objects: self.has_objects,
            enclosing: FastMap::default(),
            postponed: Vec::new(),
        }
    }
}

#[pymethods]
impl Packed {
    pub fn thaw<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        self.thaw_at(py, None)
    }

    #[pyo3(signature = (replace, /))]
    fn thaw_with<'py>(&self, replace: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
        Builder { replace: Some(replace), ..self.builder(replace.py()) }.run(None)
    }

    fn unordered_key<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyBytes>> {
        let mut encoder = Encoder::new(self.has_objects);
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
