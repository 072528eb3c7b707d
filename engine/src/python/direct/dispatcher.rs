//! The loop that calls a model's methods on the states of a batch.
//!
//! Each result of a reply has a leaf:
//!
//! ```text
//! the method                      the reply
//! fails a guard                   the leaf `Disabled`
//! is a step                       the number of its effects
//! is a step that calls `choose`   a result for each enabled combination of choices
//! is a property                   the number of its result
//! raises                          none; `executor.decline` is called
//! ```
//!
//! The executor is the Python object that drives the loop, and handles messages, counters and errors.
//!
//! If `vote(s1, s2)` fails a guard that does not depend on its second argument, so would `vote(s1, s3)`. The
//! loop then skips that tree; see `share_guard`.

use std::collections::hash_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::time::Instant;

use pyo3::exceptions::{PyKeyboardInterrupt, PyMemoryError};
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyList, PyTuple};
use pyo3::{PyTraverseError, PyVisit, intern};

use super::batch::DirectBatch;
use super::state::{DirectState, needs_tracking};
use crate::model::rules::{DirectResult, Leaf, Memo, MemoNode, Outcome, Picks, Read, Reply};
use crate::model::search::DirectCall;
use crate::python::compiler::{Ahead, Answer, Compiler};
use crate::python::rules::decode_leaf;
use crate::util::hashing::FastMap;

/// One query in this many is timed, for the profiler.
const TIMING_STRIDE: usize = 32;

/// The most entries of the caches together, which take about 200 MB.
const MAX_ENTRIES: usize = 4_000_000;

/// How to run one tree.
struct Call {
    function: Py<PyAny>,
    arguments: Py<PyTuple>,
    /// Whether it is an action, rather than a property.
    is_step: bool,
    /// For a predicate that returns a bool: the leaf of `True`.
    if_true: Option<i64>,
    /// By the bytecode offset of a failed guard: the trees that fail it too.
    shared_guards: FastMap<u32, Vec<u32>>,
}

#[pyclass(module = "dscheck._engine")]
pub struct Dispatcher {
    state: Py<DirectState>,
    /// Python's `DirectRun`. Its `has_effects` says whether the run has done more than use cells.
    run: Py<PyAny>,
    /// The exceptions that the run has raised, even if it has caught them.
    raised: Py<PyList>,
    /// The exception of a failed guard.
    disabled_class: Py<PyAny>,
    /// Some actions do not raise it, but return the guard's bytecode offset as an instance of this class.
    failed_guard_class: Py<PyAny>,
    /// By tree.
    calls: FastMap<u32, Call>,
    memo: Memo,
    /// Counts the states in which it has run trees.
    round: u64,
    /// For each tree, the last round in which a shared guard has disabled it.
    disabled_in: Vec<u64>,
}

impl Dispatcher {
    fn answer_queries(
        &mut self,
        executor: &Bound<PyAny>,
        batch: &mut DirectBatch,
        uses_memo: bool,
        compiler: Option<&Bound<Compiler>>,
    ) -> PyResult<BTreeMap<u32, f64>> {
        let (py, mut timings, mut ahead) = (executor.py(), BTreeMap::new(), VecDeque::new());
        for (index, (query, results)) in batch.queries.iter().zip(&mut batch.results).enumerate() {
            if let Some(compiler) = compiler.filter(|_| ahead.is_empty() && batch.threads > 1) {
                ahead = compiler.try_borrow_mut()?.run_ahead(py, &batch.queries[index..], batch.threads)?;
            }
            py.check_signals()?;
            self.begin_query(py)?;
            results.reserve(2 * query.run_count());
            let mut replies = ahead.pop_front().unwrap_or_default();
            compiler.inspect(|compiler| compiler.borrow_mut().begin_query(query));
            for call in query.calls() {
                let started = (index % TIMING_STRIDE == 0).then(Instant::now);
                match compiler {
                    Some(compiler) => {
                        self.reply_compiled(executor, compiler, (call, replies.next()), results)?
                    }
                    None => self.reply(executor, call, uses_memo, results)?,
                }
                if let Some(started) = started {
                    *timings.entry(call.tree).or_default() += started.elapsed().as_secs_f64();
                }
            }
            compiler.inspect(|compiler| compiler.borrow_mut().end_query(query));
        }
        self.state.try_borrow_mut(py)?.other_state = None;
        Ok(timings)
    }

    fn begin_query(&mut self, py: Python<'_>) -> PyResult<()> {
        self.round += 1;
        let state = &mut *self.state.try_borrow_mut(py)?;
        if self.memo.len() + state.helpers.len() + state.versions.len() > MAX_ENTRIES {
            self.memo = Memo::default();
            state.forget_versions();
        }
        state.earlier_versions.clear();
        Ok(())
    }

    /// Loads the state of a call. A step property runs in the state after the step.
    fn enter(&self, py: Python<'_>, call: DirectCall, uses_memo: bool) -> PyResult<()> {
        let state = &mut *self.state.try_borrow_mut(py)?;
        state.load(py, call.step.map_or(call.state, |(_, after)| after))?;
        state.other_state = call.step.map(|_| call.state.clone());
        // A step property reads two states, which cached helpers cannot.
        let caches_helpers = uses_memo && call.step.is_none();
        state.helpers.run = caches_helpers.then(|| (self.run.clone_ref(py), self.raised.clone_ref(py)));
        Ok(())
    }

    /// Appends the reply of a call, from its compiled method if that has one.
    fn reply_compiled(
        &mut self,
        executor: &Bound<PyAny>,
        compiler: &Bound<Compiler>,
        (call, ahead): (DirectCall, Option<Ahead>),
        results: &mut Vec<DirectResult>,
    ) -> PyResult<()> {
        let first = results.len();
        let answer = compiler.try_borrow_mut()?.reply(executor.py(), call, ahead, results)?;
        match answer {
            Answer::Compiled => Ok(()),
            Answer::NotCompiled => self.reply(executor, call, true, results),
            Answer::Unconfirmed(unconfirmed) => {
                self.reply(executor, call, false, results)?;
                if compiler.try_borrow_mut()?.confirm(executor.py(), call, unconfirmed, &results[first..])? {
                    return Ok(());
                }
                executor.call_method1("report_difference", (call.tree, results.len() == first)).map(drop)
            }
        }
    }

    fn find_reply(&self, py: Python<'_>, tree: u32) -> PyResult<Option<Reply>> {
        let Some(mut node) = self.memo.root(tree) else { return Ok(None) };
        let mut state = self.state.try_borrow_mut(py)?;
        loop {
            let (version, id) = match node {
                MemoNode::End(reply) => return Ok(Some(reply)),
                MemoNode::Branch(Read::Cell(cell), id) => (Some(state.version(cell)), id),
                MemoNode::Branch(Read::EarlierCell(cell), id) => (Some(state.earlier_version(py, cell)?), id),
                MemoNode::Branch(Read::Slot(slot), id) => (Some(state.numbers[slot as usize]), id),
                MemoNode::Branch(Read::Call(call), id) => {
                    if state.find_last_result(call).is_none() {
                        drop(state);
                        self.repeat_call(py, call)?;
                        state = self.state.try_borrow_mut(py)?;
                    }
                    (state.find_last_result(call), id)
                }
            };
            let Some(next) = version.and_then(|version| self.memo.follow(id, version)) else {
                return Ok(None);
            };
            node = next;
        }
    }

    /// Calls a helper, and undoes whatever it does. If it raises, so will the method that calls it.
    fn repeat_call(&self, py: Python<'_>, call: u32) -> PyResult<()> {
        let is_fatal = |error: &PyErr| {
            error.is_instance_of::<PyKeyboardInterrupt>(py) || error.is_instance_of::<PyMemoryError>(py)
        };
        DirectState::repeat_call(self.state.bind(py), call).err().filter(is_fatal).map_or(Ok(()), Err)?;
        if !self.raised.bind(py).is_empty() {
            self.raised.bind(py).del_slice(0, usize::MAX)?;
        }
        self.discard(py).map(drop)
    }

    /// Undoes a run. Returns whether it has made a choice.
    fn discard(&self, py: Python<'_>) -> PyResult<bool> {
        if self.has_effects(py)? {
            self.run.call_method0(py, intern!(py, "clear"))?;
        }
        let mut state = self.state.try_borrow_mut(py)?;
        state.discard(py)?;
        Ok(!state.arities.is_empty())
    }

    /// Appends the reply of a call in CPython.
    fn reply(
        &mut self,
        executor: &Bound<PyAny>,
        call: DirectCall,
        uses_memo: bool,
        results: &mut Vec<DirectResult>,
    ) -> PyResult<()> {
        let (py, tree, first) = (executor.py(), call.tree, results.len());
        let result = |leaf| call.result(Picks::new(), leaf);
        if self.disabled_in.get(tree as usize) == Some(&self.round) {
            results.push(result(Leaf::Disabled));
            return Ok(());
        }
        self.enter(py, call, uses_memo)?;
        if let Some(reply) = if uses_memo { self.find_reply(py, tree)? } else { None } {
            self.memo.reuse(tree, call.step.map(|(outcome, _)| outcome), reply, results);
            return Ok(());
        }
        self.state.try_borrow_mut(py)?.begin_call();
        if let Entry::Vacant(new) = self.calls.entry(tree) {
            let (function, arguments, is_step, if_true) =
                executor.call_method1("prepare", (tree,))?.extract()?;
            new.insert(Call { function, arguments, is_step, if_true, shared_guards: FastMap::default() });
        }
        let ran = if self.calls[&tree].is_step {
            self.run_step(executor, tree, results)
        } else {
            self.run_predicate(executor, tree).map(|leaf| results.push(result(decode_leaf(leaf))))
        };
        if let Err(error) = ran {
            results.truncate(first);
            return executor.call_method1(intern!(py, "decline"), (tree, error.into_value(py))).map(drop);
        }
        if results.len() == first {
            results.push(result(Leaf::Disabled));
        }
        let reads = &self.state.try_borrow(py)?.reads;
        if uses_memo && !reads.scope.has_other_reads && self.memo.wants(tree) {
            self.memo.add(tree, reads.list(), &results[first..]);
        }
        Ok(())
    }

    fn call<'py>(&self, py: Python<'py>, tree: u32) -> PyResult<Bound<'py, PyAny>> {
        let call = &self.calls[&tree];
        call.function.bind(py).call1(call.arguments.bind(py))
    }

    fn has_effects(&self, py: Python<'_>) -> PyResult<bool> {
        self.run.bind(py).getattr(intern!(py, "has_effects"))?.is_truthy()
    }

    fn run_predicate(&self, executor: &Bound<PyAny>, tree: u32) -> PyResult<i64> {
        let (py, result) = (executor.py(), self.call(executor.py(), tree)?);
        let leaf = match (self.calls[&tree].if_true, result.cast_exact::<PyBool>()) {
            (Some(if_true), Ok(result)) if !self.has_effects(py)? => if_true * i64::from(result.is_true()),
            _ => executor.call_method1(intern!(py, "finish_reading"), (tree, result))?.extract()?,
        };
        let mut state = self.state.try_borrow_mut(py)?;
        let has_only_read = state.discard(py)? && state.arities.is_empty();
        if has_only_read && self.raised.bind(py).is_empty() { Ok(leaf) } else { needs_tracking() }
    }

    /// Runs a step once for each combination of its choices, depth first, and appends the enabled ones.
    fn run_step(
        &mut self,
        executor: &Bound<PyAny>,
        tree: u32,
        results: &mut Vec<DirectResult>,
    ) -> PyResult<()> {
        let py = executor.py();
        loop {
            let leaf = self.run_branch(executor, tree)?;
            let DirectState { picks, arities, .. } = &mut *self.state.try_borrow_mut(py)?;
            if arities.len() < picks.len() {
                return needs_tracking(); // the step depends on something outside the state
            }
            picks.resize(arities.len(), 0);
            if leaf != Leaf::Disabled {
                results.push(DirectResult { tree, step: None, picks: picks.as_slice().into(), leaf });
            }
            // Backtrack to the last choice that has another option.
            while picks.last().is_some_and(|last| last + 1 == arities[picks.len() - 1]) {
                picks.pop();
            }
            arities.clear();
            match picks.last_mut() {
                Some(last) => *last += 1,
                None => return Ok(()),
            }
        }
    }

    fn run_branch(&mut self, executor: &Bound<PyAny>, tree: u32) -> PyResult<Leaf> {
        let (py, raised) = (executor.py(), self.raised.bind(executor.py()).clone());
        let guard = match self.call(py, tree) {
            Ok(result) if result.is_none() && raised.is_empty() => return self.take_outcome(executor),
            Ok(result) if result.get_type_ptr().cast() == self.failed_guard_class.as_ptr() => Some(result),
            Ok(_) => return needs_tracking(),
            Err(error) if error.get_type(py).is(&self.disabled_class) => {
                // `raised` has the guard's own exception, unless the function keeps a list of its own.
                raised.del_slice(raised.len().saturating_sub(1), raised.len())?;
                error.traceback(py).map(|traceback| traceback.getattr(intern!(py, "tb_lasti"))).transpose()?
            }
            Err(error) => return Err(error),
        };
        if !raised.is_empty() {
            return needs_tracking(); // the method has caught a failed guard or a ModelError
        }
        let has_chosen = self.discard(py)?;
        if let Some(offset) = guard.filter(|_| !has_chosen) {
            self.share_guard(executor, tree, offset.extract()?)?;
        }
        Ok(Leaf::Disabled)
    }

    fn take_outcome(&self, executor: &Bound<PyAny>) -> PyResult<Leaf> {
        let py = executor.py();
        let (mut writes, blind_updates): (Vec<(u32, u32)>, _) = if self.has_effects(py)? {
            executor.call_method0(intern!(py, "take_effects"))?.extract()?
        } else {
            Default::default()
        };
        writes.extend(DirectState::commit(self.state.bind(py), true)?);
        Ok(Leaf::Outcome(self.state.try_borrow_mut(py)?.intern_outcome(Outcome { writes, blind_updates })))
    }

    /// Disables, for the current state, the other trees that would fail the guard at this bytecode offset.
    fn share_guard(&mut self, executor: &Bound<PyAny>, tree: u32, offset: u32) -> PyResult<()> {
        let call = self.calls.get_mut(&tree).expect("the tree has run");
        let others = match call.shared_guards.entry(offset) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(new) => {
                new.insert(executor.call_method1("list_disabled", (tree, offset))?.extract()?)
            }
        };
        for other in others.iter().map(|&other| other as usize) {
            if other >= self.disabled_in.len() {
                self.disabled_in.resize(other + 1, 0);
            }
            self.disabled_in[other] = self.round;
        }
        Ok(())
    }
}

#[pymethods]
impl Dispatcher {
    #[new]
    fn new(
        state: Py<DirectState>,
        run: Py<PyAny>,
        raised: Py<PyList>,
        disabled_class: Py<PyAny>,
        failed_guard_class: Py<PyAny>,
    ) -> Dispatcher {
        let (calls, memo, disabled_in) = Default::default();
        Dispatcher {
            state,
            run,
            raised,
            disabled_class,
            failed_guard_class,
            calls,
            memo,
            round: 0,
            disabled_in,
        }
    }

    #[pyo3(signature = (executor, batch, uses_memo, compiler, /))]
    fn answer(
        &mut self,
        executor: &Bound<PyAny>,
        batch: &mut DirectBatch,
        uses_memo: bool,
        compiler: Option<&Bound<Compiler>>,
    ) -> PyResult<BTreeMap<u32, f64>> {
        let Some(compiler) = compiler else { return self.answer_queries(executor, batch, uses_memo, None) };
        compiler.try_borrow()?.withdraw();
        let timings = self.answer_queries(executor, batch, uses_memo, Some(compiler));
        compiler.try_borrow()?.publish();
        timings
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        for call in self.calls.values() {
            visit.call(&call.function)?;
            visit.call(&call.arguments)?;
        }
        visit.call(&self.state)?;
        visit.call(&self.run)?;
        visit.call(&self.raised)
    }
}
