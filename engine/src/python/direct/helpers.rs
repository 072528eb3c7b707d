//! Caches the results of *helpers*: the methods of a model or node that its steps and properties call.
//!
//! A call with immutable arguments has a decision tree over the variables that it reads, as in `memo`. Its
//! result is reused while the run has not changed these.
//!
//! If the run has changed nothing at all, the caller's own tree has only that result, and not the reads
//! behind it. So `require(self.total() < 9)` is the same in all states with the same total. After any change
//! that would be wrong, since in other states the helper may read the changed variable.
//!
//! A helper is *retired*, and runs at every call, once it has made a choice, has had an effect, or has taken
//! or returned a container other than a new list; and also if its results are seldom reused.

use pyo3::prelude::*;
use pyo3::types::{PyDict, PyList, PyString, PyTuple};
use pyo3::{PyTraverseError, PyVisit, ffi, intern};

use super::state::DirectState;
use crate::model::rules::{Edges, MemoNode, Read};
use crate::util::hashing::FastMap;

/// After this many misses, a helper with fewer than `MIN_HITS` is retired.
const WINDOW: u32 = 2048;
const MIN_HITS: u32 = WINDOW / 2;

/// No key of the encoder begins with this byte.
const BY_ADDRESS: u8 = u8::MAX;

struct Helper {
    method: Py<PyAny>,
    hits: u32,
    misses: u32,
    is_retired: bool,
}

/// A helper with arguments.
struct Call {
    helper: u32,
    arguments: Py<PyTuple>,
    /// Its tree ends in the numbers of results.
    root: Option<MemoNode<u32>>,
    /// The last value of `DirectState::loads` at which its result was found, and that result.
    last: (u64, u32),
}

#[derive(Default)]
struct Cache {
    calls: Vec<Call>,
    call_numbers: FastMap<Box<[u8]>, u32>,
    edges: Edges<u32>,
    /// A list among them is copied for each caller.
    results: Vec<Py<PyAny>>,
    result_numbers: FastMap<Box<[u8]>, u32>,
    /// The size of the keys and their objects, in edges.
    size: usize,
}

#[derive(Default)]
pub struct Helpers {
    helpers: Vec<Helper>,
    cache: Cache,
    /// While the cache may be used: Python's `DirectRun`, and the exceptions that the run has raised.
    pub run: Option<(Py<PyAny>, Py<PyList>)>,
    key: Vec<u8>,
}

impl Helpers {
    pub fn len(&self) -> usize {
        self.cache.edges.len() + self.cache.size
    }

    pub fn clear(&mut self) {
        self.cache = Cache::default();
    }

    /// Returns whether the run has done nothing but use cells, and has raised nothing.
    fn is_run_plain(&self, py: Python<'_>) -> PyResult<bool> {
        let Some((run, raised)) = &self.run else { return Ok(false) };
        Ok(raised.bind(py).is_empty() && !run.bind(py).getattr(intern!(py, "has_effects"))?.is_truthy()?)
    }

    fn result<'py>(&self, py: Python<'py>, number: u32) -> Bound<'py, PyAny> {
        let result = self.cache.results[number as usize].bind(py);
        result.cast_exact::<PyList>().map_or(result.clone(), |list| list.get_slice(0, usize::MAX).into_any())
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        self.run.iter().try_for_each(|(run, raised)| visit.call(run).and(visit.call(raised)))?;
        self.cache.calls.iter().try_for_each(|call| visit.call(&call.arguments))?;
        let methods = self.helpers.iter().map(|helper| &helper.method);
        methods.chain(&self.cache.results).try_for_each(|object| visit.call(object))
    }
}

fn count_references(object: &Bound<PyAny>) -> isize {
    // SAFETY: the object is valid.
    unsafe { ffi::Py_REFCNT(object.as_ptr()) }
}

enum Lookup {
    Found(u32),
    Missing,
    /// The run has changed a variable that it reads.
    Outdated,
}

impl DirectState {
    /// Appends the key of an argument or result to `helpers.key`. Returns false if it is not immutable.
    ///
    /// If the model may use `is`, an object with parts is identified by its address. With `is_new`, nothing
    /// else refers to it, and it is then rejected, since two calls would return different objects.
    fn append_key(&mut self, object: &Bound<PyAny>, is_new: bool) -> bool {
        let helpers = &mut self.helpers;
        if self.parts.find_by_address(object).is_none() {
            let encoder = &mut self.parts.encoder;
            if encoder.encode(object, None).unwrap_or(true) {
                return false;
            }
            if self.merges_items || encoder.is_scalar() {
                helpers.key.extend_from_slice(&encoder.key);
                return true;
            }
            if is_new {
                return false;
            }
        }
        helpers.key.push(BY_ADDRESS);
        helpers.key.extend_from_slice(&(object.as_ptr() as usize).to_ne_bytes());
        true
    }

    /// Returns the number of a call; `None` if it cannot be cached.
    fn number_call(&mut self, helper: u32, arguments: &Bound<PyTuple>) -> Option<u32> {
        self.helpers.key.clear();
        self.helpers.key.extend_from_slice(&helper.to_ne_bytes());
        arguments.iter_borrowed().all(|argument| self.append_key(&argument, false)).then_some(())?;
        let Helpers { cache, key, .. } = &mut self.helpers;
        if let Some(&number) = cache.call_numbers.get(key.as_slice()) {
            return Some(number);
        }
        let number = cache.calls.len() as u32;
        cache.calls.push(Call { helper, arguments: arguments.clone().unbind(), root: None, last: (0, 0) });
        cache.call_numbers.insert(key.as_slice().into(), number);
        cache.size += 4 + key.len() / 4;
        Some(number)
    }

    /// Returns the number of a result; `None` if it cannot be cached.
    fn number_result(&mut self, result: &Bound<PyAny>) -> Option<u32> {
        let (is_new, list) = (count_references(result) == 1, result.cast_exact::<PyList>().ok());
        self.helpers.key.clear();
        self.helpers.key.push(list.is_some().into());
        match list {
            // The list and the iterator refer to each item.
            Some(list) => {
                is_new && list.iter().all(|item| self.append_key(&item, count_references(&item) == 2))
            }
            None => self.append_key(result, is_new),
        }
        .then_some(())?;
        let Helpers { cache, key, .. } = &mut self.helpers;
        if let Some(&number) = cache.result_numbers.get(key.as_slice()) {
            return Some(number);
        }
        let number = cache.results.len() as u32;
        cache
            .results
            .push(list.map_or(result.clone(), |list| list.get_slice(0, usize::MAX).into_any()).unbind());
        cache.result_numbers.insert(key.as_slice().into(), number);
        cache.size += 4 + key.len() / 4;
        Some(number)
    }

    /// Returns the variables that the run has changed or assigned.
    fn list_changed(&self, py: Python<'_>) -> PyResult<Vec<u32>> {
        let mut changed = Vec::new();
        for &cell in &self.objects.used {
            changed.extend((!self.is_unchanged(py, cell)?).then_some(cell));
        }
        Ok(changed)
    }

    /// Looks a call up, and notes the reads of a result that is found.
    fn look_up(&mut self, py: Python<'_>, call: u32) -> PyResult<Lookup> {
        let mut node = self.helpers.cache.calls[call as usize].root;
        let notes_result = matches!(node, Some(MemoNode::Branch(..)))
            && !self.reads.scope.is_helper
            && self.list_changed(py)?.is_empty();
        // The tree of a helper has only cells. If the call is not found, it reads these next anyway.
        while let Some(MemoNode::Branch(Read::Cell(cell), id)) = node {
            if !notes_result {
                if !self.is_unchanged(py, cell)? {
                    return Ok(Lookup::Outdated);
                }
                self.note_read(cell);
            }
            let version = self.version(cell);
            node = self.helpers.cache.edges.follow(id, version);
        }
        let Some(MemoNode::End(result)) = node else { return Ok(Lookup::Missing) };
        if notes_result {
            self.reads.push_once(Read::Call(call), result);
        }
        let found = &mut self.helpers.cache.calls[call as usize];
        found.last = (self.loads, result);
        self.helpers.helpers[found.helper as usize].hits += 1;
        Ok(Lookup::Found(result))
    }

    /// Adds the result of a call whose scope is the current one, and returns its number.
    ///
    /// `changed` has the cells that the run had changed before, and `choices` the number of its choices then.
    fn add_result(
        &mut self,
        call: u32,
        result: &Bound<PyAny>,
        changed: &[u32],
        choices: usize,
    ) -> PyResult<Option<u32>> {
        let py = result.py();
        let mut is_pure = self.arities.len() == choices
            && !self.reads.scope.has_other_reads
            && self.helpers.is_run_plain(py)?;
        for &(read, _) in self.reads.list() {
            match read {
                Read::Cell(cell) if changed.contains(&cell) => return Ok(None),
                Read::Cell(cell) => is_pure = is_pure && self.is_unchanged(py, cell)?,
                _ => is_pure = false,
            }
        }
        let number = if is_pure { self.number_result(result) } else { None };
        let Helpers { cache, helpers, .. } = &mut self.helpers;
        let call = &mut cache.calls[call as usize];
        match number {
            Some(number) => {
                cache.edges.add(&mut call.root, self.reads.list(), number);
                call.last = (self.loads, number);
            }
            None => helpers[call.helper as usize].is_retired = true,
        }
        Ok(number)
    }

    /// Returns the number of a call's result, if that was found since the last move to a state.
    pub fn find_last_result(&self, call: u32) -> Option<u32> {
        let (loads, result) = self.helpers.cache.calls[call as usize].last;
        (loads == self.loads).then_some(result)
    }

    /// Makes a call again, as a run of its own. Does nothing if its helper is retired.
    pub fn repeat_call(this: &Bound<Self>, call: u32) -> PyResult<()> {
        let (py, mut state) = (this.py(), this.try_borrow_mut()?);
        let Call { helper, arguments, .. } = &state.helpers.cache.calls[call as usize];
        let Helper { method, is_retired, .. } = &state.helpers.helpers[*helper as usize];
        let (method, arguments, is_retired) =
            (method.bind(py).clone(), arguments.bind(py).clone(), *is_retired);
        state.begin_call();
        if !is_retired && matches!(state.look_up(py, call)?, Lookup::Missing) {
            drop(state);
            DirectState::run_call(this, call, &method, &arguments)?;
        }
        Ok(())
    }

    /// Runs a call that the cache lacks, and adds its result.
    fn run_call<'py>(
        this: &Bound<'py, Self>,
        call: u32,
        method: &Bound<'py, PyAny>,
        arguments: &Bound<'py, PyTuple>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let (py, mut state) = (this.py(), this.try_borrow_mut()?);
        let changed = state.list_changed(py)?;
        let (choices, enclosing) = (state.arities.len(), state.reads.begin_helper());
        drop(state);
        let result = method.call1(arguments);
        let state = &mut *this.try_borrow_mut()?;
        let added =
            result.as_ref().map_or(Ok(None), |result| state.add_result(call, result, &changed, choices));
        let read = added
            .as_ref()
            .ok()
            .and_then(|number| number.filter(|_| !enclosing.is_helper && changed.is_empty()));
        let is_constant = state.reads.list().is_empty();
        state.reads.end_helper(enclosing, read.is_none());
        if let Some(number) = read.filter(|_| !is_constant) {
            state.reads.push_once(Read::Call(call), number);
        }
        let helper = &mut state.helpers.helpers[state.helpers.cache.calls[call as usize].helper as usize];
        helper.misses += 1;
        helper.is_retired |= result.is_err();
        if helper.misses == WINDOW {
            helper.is_retired |= helper.hits < MIN_HITS;
            (helper.hits, helper.misses) = (0, 0);
        }
        added.and(result)
    }
}

#[pyclass(frozen, module = "dscheck._engine")]
pub struct CachedHelper {
    state: Py<DirectState>,
    method: Py<PyAny>,
    number: u32,
}

#[pymethods]
impl CachedHelper {
    #[new]
    #[pyo3(signature = (state, method, /))]
    fn new(state: &Bound<DirectState>, method: &Bound<PyAny>) -> PyResult<CachedHelper> {
        let helpers = &mut state.try_borrow_mut()?.helpers.helpers;
        helpers.push(Helper { method: method.clone().unbind(), hits: 0, misses: 0, is_retired: false });
        let (state, method) = (state.clone().unbind(), method.clone().unbind());
        Ok(CachedHelper { state, method, number: helpers.len() as u32 - 1 })
    }

    #[pyo3(signature = (*arguments, **keywords))]
    fn __call__<'py>(
        &self,
        arguments: &Bound<'py, PyTuple>,
        keywords: Option<&Bound<'py, PyDict>>,
    ) -> PyResult<Bound<'py, PyAny>> {
        let (py, number) = (arguments.py(), self.number as usize);
        let (method, mut state) = (self.method.bind(py), self.state.try_borrow_mut(py)?);
        if keywords.is_none()
            && !state.helpers.helpers[number].is_retired
            && state.helpers.is_run_plain(py)?
        {
            match state.number_call(self.number, arguments) {
                None => state.helpers.helpers[number].is_retired = true,
                Some(call) => match state.look_up(py, call)? {
                    Lookup::Found(result) => return Ok(state.helpers.result(py, result)),
                    Lookup::Missing => {
                        drop(state);
                        return DirectState::run_call(self.state.bind(py), call, method, arguments);
                    }
                    Lookup::Outdated => {}
                },
            }
        }
        drop(state);
        method.call(arguments, keywords)
    }

    fn __getattr__<'py>(&self, name: &Bound<'py, PyString>) -> PyResult<Bound<'py, PyAny>> {
        self.method.bind(name.py()).getattr(name)
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        visit.call(&self.state)?;
        visit.call(&self.method)
    }
}
