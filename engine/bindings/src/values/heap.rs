//! Keeps track of the containers of one run of a method: which it changes, and where it leaves them.
//!
//! Built-in containers do not report their changes. So each is compared with a *snapshot*, the list of its
//! children at the time when it was thawed.

use std::ops::Range;

use dscheck_util::hashing::FastMap;
use pyo3::prelude::*;
use pyo3::types::{PyBytes, PyDict, PyInt, PyString};
use pyo3::{PyTraverseError, PyVisit};

use super::classes::{Class, Kind};
use super::encoder::{Encoder, Observer};
use super::packed::{Packed, Recorder};
use super::sharing::{Mark, Sharing, Site, Step};
use super::sorted_set;

pub struct Snapshot {
    pub object: Py<PyAny>,
    class: &'static Class,
    /// `None` for a container that does not come from the state.
    pub site: Option<Site>,
    children: Range<usize>,
    /// The same in the order that restores it. For a set, that is the order of insertion, if it is known.
    inserted: Range<usize>,
    /// The result of the last comparison.
    pub is_changed: bool,
}

/// What a method has done to some containers.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Change {
    #[default]
    None,
    /// It has only added keys to defaultdicts, which reading does.
    Defaults,
    Any,
}

impl Snapshot {
    /// `children` are those of all snapshots.
    fn compare<'py>(
        &self,
        py: Python<'py>,
        children: &[Py<PyAny>],
        stack: &mut Vec<Bound<'py, PyAny>>,
    ) -> PyResult<Change> {
        let (object, before, first) = (self.object.bind(py), &children[self.children.clone()], stack.len());
        if self.class.was_left_by(object) {
            return Ok(Change::Any);
        }
        if self.class.surely_has(object, before)? {
            return Ok(Change::None);
        }
        if [Kind::List, Kind::Set, Kind::Dict].into_iter().any(|kind| self.class.is_plain(kind)) {
            return Ok(Change::Any); // for these, that test is exact
        }
        self.class.list_children(object, stack)?;
        let now = &stack[first..];
        let is_same = |(now, before): (&Bound<PyAny>, &Py<PyAny>)| {
            now.is(before) || (self.class.adapter.is_some() && is_equal_data(now, before.bind(py)))
        };
        let is_extended = now.len() >= before.len() && now.iter().zip(before).all(is_same);
        let change = match (is_extended, now.len() > before.len()) {
            (true, false) => Change::None,
            (true, true) if self.class.kind == Kind::DefaultDict => Change::Defaults,
            _ => Change::Any,
        };
        stack.truncate(first);
        Ok(change)
    }
}

/// Compares the bytes, strings and integers that an adapter creates each time that it lists them.
fn is_equal_data(first: &Bound<PyAny>, second: &Bound<PyAny>) -> bool {
    (first.is_exact_instance_of::<PyBytes>()
        || first.is_exact_instance_of::<PyString>()
        || first.is_exact_instance_of::<PyInt>())
        && first.get_type_ptr() == second.get_type_ptr()
        && first.eq(second).unwrap_or(false)
}

#[derive(Default)]
pub struct Snapshots {
    pub all: Vec<Snapshot>,
    children: Vec<Py<PyAny>>,
}

impl Snapshots {
    /// Takes the snapshot of a container. Here and below, `stack` is a buffer that ends as it began.
    pub fn add<'py>(
        &mut self,
        object: &Bound<'py, PyAny>,
        class: &'static Class,
        site: Option<Site>,
        stack: &mut Vec<Bound<'py, PyAny>>,
    ) -> PyResult<()> {
        let first = stack.len();
        class.list_children(object, stack)?;
        let (object, children) =
            (object.clone().unbind(), self.append(stack.drain(first..).map(Bound::unbind)));
        self.all.push(Snapshot {
            object,
            class,
            site,
            inserted: children.clone(),
            children,
            is_changed: false,
        });
        Ok(())
    }

    /// Like `add`, for a container that was just built from these children.
    pub fn add_built<'py>(
        &mut self,
        object: &Bound<'py, PyAny>,
        class: &'static Class,
        site: Site,
        children: &[Bound<'py, PyAny>],
    ) -> PyResult<()> {
        if ![Kind::List, Kind::Dict, Kind::Record, Kind::Set].into_iter().any(|kind| class.is_plain(kind)) {
            return self.add(object, class, Some(site), &mut Vec::with_capacity(children.len()));
        }
        let inserted = self.append(children.iter().map(|child| child.clone().unbind()));
        let children = if class.kind == Kind::Set {
            self.append(sorted_set::iterate_unsorted(object)?.map(Bound::unbind))
        } else {
            inserted.clone()
        };
        let (object, site) = (object.clone().unbind(), Some(site));
        self.all.push(Snapshot { object, class, site, children, inserted, is_changed: false });
        Ok(())
    }

    fn append(&mut self, children: impl Iterator<Item = Py<PyAny>>) -> Range<usize> {
        let start = self.children.len();
        self.children.extend(children);
        start..self.children.len()
    }

    /// Appends some snapshots of unchanged containers from another list.
    pub fn copy_from(&mut self, py: Python<'_>, other: &Snapshots, range: Range<usize>) {
        for snapshot in &other.all[range] {
            let mut copy = |range: &Range<usize>| {
                self.append(other.children[range.clone()].iter().map(|child| child.clone_ref(py)))
            };
            let children = copy(&snapshot.children);
            let is_same = snapshot.inserted == snapshot.children;
            let inserted = if is_same { children.clone() } else { copy(&snapshot.inserted) };
            self.all.push(Snapshot {
                object: snapshot.object.clone_ref(py),
                children,
                inserted,
                ..*snapshot
            });
        }
    }

    pub fn list_children(&self, index: usize) -> &[Py<PyAny>] {
        &self.children[self.all[index].children.clone()]
    }

    pub fn is_unchanged(&self, py: Python<'_>) -> PyResult<bool> {
        for snapshot in &self.all {
            if snapshot.compare(py, &self.children, &mut Vec::new())? != Change::None {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Compares each container with its snapshot, and reports the sites of those that differ.
    pub fn compare<'py>(
        &mut self,
        py: Python<'py>,
        sharing: &mut Sharing,
        stack: &mut Vec<Bound<'py, PyAny>>,
    ) -> PyResult<Change> {
        let mut total = Change::None;
        for snapshot in &mut self.all {
            let change = snapshot.compare(py, &self.children, stack)?;
            snapshot.is_changed = change != Change::None;
            if let Some(site) = snapshot.site.filter(|_| snapshot.is_changed) {
                sharing.note_changed(site);
            }
            total = total.max(change);
        }
        Ok(total)
    }

    /// Undoes the changes that `compare` has found.
    pub fn restore<'py>(&mut self, py: Python<'py>, stack: &mut Vec<Bound<'py, PyAny>>) -> PyResult<()> {
        let first = stack.len();
        for snapshot in self.all.iter_mut().filter(|snapshot| snapshot.is_changed) {
            let object = snapshot.object.bind(py);
            stack.extend(self.children[snapshot.inserted.clone()].iter().map(|child| child.bind(py).clone()));
            snapshot.class.refill(object, &stack[first..])?;
            stack.truncate(first);
            if snapshot.class.kind == Kind::Set {
                // Its members may be in another order now.
                snapshot.class.list_children(object, stack)?;
                let children = &mut self.children[snapshot.children.clone()];
                children.iter_mut().zip(stack.drain(first..)).for_each(|(old, new)| *old = new.unbind());
            }
            snapshot.is_changed = false;
        }
        Ok(())
    }

    pub fn clear(&mut self) {
        self.all.clear();
        self.children.clear();
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        let objects = self.all.iter().map(|snapshot| &snapshot.object);
        objects.chain(&self.children).try_for_each(|object| visit.call(object))
    }
}

#[derive(Default)]
struct Holding {
    before: Option<Site>,
    after: Option<Site>,
    /// A container that is not from the state is kept alive, so that no other gets its address.
    _object: Option<Py<PyAny>>,
}

/// The site of each container before and after a run, by its address.
#[derive(Default)]
pub struct Holders {
    holdings: FastMap<usize, Holding>,
    /// The number of the run in `Globals`, once it is needed.
    run: Option<u64>,
}

impl Holders {
    /// Notes where a container came from. The caller keeps it alive.
    pub fn note_origin(&mut self, object: &Py<PyAny>, site: Option<Site>) {
        self.holdings.entry(object.as_ptr() as usize).or_default().before = site;
    }

    /// Notes that the next state has a container at this site.
    pub fn note_held(&mut self, object: &Bound<PyAny>, site: Site, sharing: &mut Sharing) {
        if sharing.is_paused {
            return;
        }
        let new = || Holding { _object: Some(object.clone().unbind()), ..Holding::default() };
        let holding = self.holdings.entry(object.as_ptr() as usize).or_insert_with(new);
        if let Some(before) = holding.before.or_else(|| sharing.globals.find_listed(object)) {
            sharing.note_move(before, site);
        } else if sharing.globals.compares_runs {
            let run = *self.run.get_or_insert_with(|| sharing.globals.begin_run());
            if sharing.globals.note_stored(object, run) {
                sharing.note_mark(site, Mark::Global);
            }
        }
        if let Some(other) = holding.after.replace(site) {
            sharing.note_shared(other, site);
        }
    }

    /// Notes that a value refers again to one of its own containers, and records that it does.
    pub fn note_repeated(&self, object: &Bound<PyAny>, site: Site, sharing: &mut Sharing) {
        if let Some(first) = self.holdings.get(&(object.as_ptr() as usize)).and_then(|holding| holding.after)
        {
            sharing.note_move(first, site);
            sharing.note_move(site, first);
        }
    }

    /// Forgets the containers, but not the run.
    pub fn clear(&mut self) {
        self.holdings.clear();
    }

    pub fn begin_run(&mut self) {
        self.run = None;
    }
}

#[pyclass(module = "dscheck._engine")]
pub struct Heap {
    sharing: Py<Sharing>,
    merge: Option<Py<PyAny>>,
    snapshots: Snapshots,
    /// The number of snapshots whose origins `holders` has.
    noted: usize,
    proxies: Vec<Py<PyAny>>,
    holders: Holders,
}

impl Heap {
    fn note_origins(&mut self) {
        for snapshot in &self.snapshots.all[self.noted..] {
            self.holders.note_origin(&snapshot.object, snapshot.site);
        }
        self.noted = self.snapshots.all.len();
    }
}

#[pymethods]
impl Heap {
    #[new]
    #[pyo3(signature = (sharing, merge = None, /))]
    fn new(sharing: Py<Sharing>, merge: Option<Py<PyAny>>) -> Heap {
        let (snapshots, proxies, holders) = Default::default();
        Heap { sharing, merge, snapshots, noted: 0, proxies, holders }
    }

    /// `targets` is as in `Recorder`.
    #[pyo3(signature = (packed, site, targets = None, /))]
    fn thaw<'py>(
        &mut self,
        packed: &Bound<'py, Packed>,
        site: Site,
        targets: Option<&Bound<'py, PyDict>>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let py = packed.py();
        let (sharing, merge) =
            (&mut *self.sharing.try_borrow_mut(py)?, self.merge.as_ref().map(|merge| merge.bind(py)));
        let mut recorder = Recorder { sharing, snapshots: &mut self.snapshots, merge, targets };
        packed.get().thaw_at(py, Some((&mut recorder, site)))
    }

    #[pyo3(signature = (entries, site, /))]
    fn thaw_entries(&mut self, entries: &Bound<PyDict>, site: Site) -> PyResult<usize> {
        let packed: Vec<_> =
            entries.iter().filter(|(_, value)| value.is_exact_instance_of::<Packed>()).collect();
        for (key, value) in &packed {
            let site = self.sharing.try_borrow_mut(key.py())?.child(site, Step::Key(key))?;
            entries.as_any().set_item(key, self.thaw(value.cast_exact()?, site, None)?)?;
        }
        Ok(packed.len())
    }

    #[pyo3(signature = (object, site, /))]
    fn adopt(&mut self, object: Bound<PyAny>, site: Site) -> PyResult<()> {
        let class = Class::of_contents(&object)?;
        if class.is_mutable() {
            return self.snapshots.add(&object, class, Some(site), &mut Vec::new());
        }
        self.holders.note_origin(object.as_unbound(), Some(site));
        self.proxies.push(object.unbind());
        Ok(())
    }

    /// Returns a `Change` as a number.
    fn compare(&mut self, py: Python<'_>) -> PyResult<u8> {
        Ok(self.snapshots.compare(py, &mut *self.sharing.try_borrow_mut(py)?, &mut Vec::new())? as u8)
    }

    fn restore(&mut self, py: Python<'_>) -> PyResult<()> {
        self.snapshots.restore(py, &mut Vec::new())
    }

    #[pyo3(signature = (object, site, /))]
    fn hold(&mut self, object: &Bound<PyAny>, site: Site) -> PyResult<()> {
        self.note_origins();
        self.holders.note_held(object, site, &mut *self.sharing.try_borrow_mut(object.py())?);
        Ok(())
    }

    /// The caller must have read the content of all proxies in the object, since that may thaw values.
    #[pyo3(signature = (object, site, /))]
    fn freeze<'py>(&mut self, object: &Bound<'py, PyAny>, site: Site) -> PyResult<Bound<'py, PyAny>> {
        self.note_origins();
        let sharing = &mut *self.sharing.try_borrow_mut(object.py())?;
        Encoder::default().freeze(object, Some((&mut Observer { sharing, holders: &mut self.holders }, site)))
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        self.proxies.iter().chain(&self.merge).try_for_each(|object| visit.call(object))?;
        self.snapshots.traverse(&visit)
    }
}
