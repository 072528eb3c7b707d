//! Bindings for the search with generated machine code.

use std::time::{Duration, Instant};

use dscheck_model::native::{Event, Heap, Instance, Miss, Role, Search, Word, list_symbols};
use dscheck_util::threads::with_threads;
use pyo3::exceptions::{PyIndexError, PyRuntimeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::PyDict;

use super::compiler::NotCompiled;

/// (kind, instance, site, number of a refusal, reason)
type EventTuple = (&'static str, Option<usize>, i32, Option<i32>, &'static str);

fn event_to_tuple(event: Event) -> EventTuple {
    match event {
        Event::Violation { instance } => ("always", Some(instance), 0, None, ""),
        Event::Deadlock => ("deadlock", None, 0, None, ""),
        Event::Miss { miss, instance, site } => {
            let refusal = if let Miss::Refused(number) = miss { Some(number) } else { None };
            ("miss", instance, site, refusal, miss.describe())
        }
    }
}

fn not_compiled(miss: Miss) -> PyErr {
    NotCompiled::new_err(miss.describe())
}

#[pyclass(module = "dscheck._engine")]
pub struct NativeCore {
    heap: Heap,
    workers: usize,
    search: Option<Search>,
}

impl NativeCore {
    fn parts(&mut self) -> PyResult<(&mut Heap, &mut Search)> {
        let search =
            self.search.as_mut().ok_or_else(|| PyRuntimeError::new_err("the search has not begun"))?;
        Ok((&mut self.heap, search))
    }

    fn parts_with(&mut self, state: u32) -> PyResult<(&mut Heap, &mut Search)> {
        let (heap, search) = self.parts()?;
        if state < search.len() { Ok((heap, search)) } else { Err(PyIndexError::new_err(state)) }
    }
}

#[pymethods]
impl NativeCore {
    #[new]
    fn new(workers: usize) -> NativeCore {
        let workers = workers.clamp(1, Heap::MAX_THREADS);
        NativeCore { heap: Heap::new(workers), workers, search: None }
    }

    #[staticmethod]
    fn list_symbols() -> dscheck_model::native::Symbols {
        list_symbols()
    }

    fn add_atom(&mut self, head: Word, items: Vec<Word>) -> PyResult<Word> {
        self.heap.add_atom(head, &items).map_err(not_compiled)
    }

    fn add_constant(&mut self, head: Word, items: Vec<Word>) -> PyResult<Word> {
        self.heap.add_constant(head, &items).map_err(not_compiled)
    }

    fn add_frozen(&mut self, head: Word, items: Vec<Word>) -> PyResult<Word> {
        self.heap.add_frozen(head, items).map_err(not_compiled)
    }

    fn read(&self, word: Word) -> (Word, Vec<Word>) {
        self.heap.read(word)
    }

    fn begin(
        &mut self,
        groups: Vec<u32>,
        instances: Vec<(String, usize, Vec<Word>)>,
        initial: Vec<Vec<Word>>,
        deadlock: bool,
    ) -> PyResult<()> {
        let convert = |(kind, address, arguments): (String, usize, Vec<Word>)| {
            let role = match kind.as_str() {
                "step" => Role::Step,
                "always" => Role::Invariant,
                "bound" => Role::Bound,
                "sometimes" => Role::Goal,
                "ends" => Role::End,
                _ => return Err(PyValueError::new_err(kind)),
            };
            // SAFETY: the caller has generated the function, and keeps its code for as long as this object.
            Ok(unsafe { Instance::new(role, address, arguments) })
        };
        let instances = instances.into_iter().map(convert).collect::<PyResult<_>>()?;
        let search = self.search.insert(Search::new(&self.heap, groups, instances, deadlock));
        initial.iter().try_for_each(|cells| search.add_initial(&mut self.heap, cells)).map_err(not_compiled)
    }

    fn advance(
        &mut self,
        py: Python<'_>,
        depth: Option<usize>,
        states: Option<u32>,
        seconds: f64,
    ) -> PyResult<()> {
        let states = states.unwrap_or(u32::MAX);
        let (workers, deadline) = (self.workers, Instant::now() + Duration::from_secs_f64(seconds));
        let (heap, search) = self.parts()?;
        py.detach(|| {
            with_threads(workers, || {
                let is_due = |search: &Search| search.checked < search.len() && search.len() < states;
                while search.event.is_none() && is_due(search) && Instant::now() < deadline {
                    search.advance(heap, depth, deadline);
                }
            })
        });
        Ok(())
    }

    fn describe<'py>(&mut self, py: Python<'py>) -> PyResult<Bound<'py, PyDict>> {
        let ((heap, search), dict) = (self.parts()?, PyDict::new(py));
        dict.set_item("stored", search.len())?;
        dict.set_item("checked", search.checked)?;
        dict.set_item("levels", &search.levels)?;
        dict.set_item("taken", &search.tally.taken)?;
        dict.set_item("reached", &search.tally.reached)?;
        dict.set_item("runs", search.count_runs())?;
        dict.set_item("pruned", search.tally.pruned)?;
        dict.set_item("terminal", search.tally.terminal)?;
        dict.set_item("at_depth_limit", search.tally.at_depth_limit)?;
        dict.set_item("bytes", search.bytes() + heap.bytes())?;
        dict.set_item("event", search.event.map(|(state, event)| (state, event_to_tuple(event))))?;
        Ok(dict)
    }

    fn extend_cover(&mut self) -> PyResult<Vec<(usize, usize, Word)>> {
        self.parts().map(|(heap, search)| search.extend_cover(heap))
    }

    fn state(&mut self, state: u32) -> PyResult<Vec<Word>> {
        self.parts_with(state).map(|(heap, search)| search.state(heap, state))
    }

    fn parent(&mut self, state: u32) -> PyResult<Option<u32>> {
        self.parts_with(state).map(|(_, search)| search.parent(state))
    }

    fn find(&mut self, cells: Vec<Word>) -> PyResult<Option<u32>> {
        let (heap, search) = self.parts()?;
        search.find(heap, &cells).map_err(not_compiled)
    }

    fn evaluate(&mut self, state: u32, instance: usize) -> PyResult<(Vec<Vec<Word>>, Option<EventTuple>)> {
        let (heap, search) = self.parts_with(state)?;
        Ok(match search.evaluate(heap, state, instance) {
            Ok(successors) => (successors, None),
            Err(event) => (Vec::new(), Some(event_to_tuple(event))),
        })
    }
}
