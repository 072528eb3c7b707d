//! `Compiler`: gives the reply of a call from its compiled method, and selects the calls that CPython
//! repeats.
//!
//! These are the first calls of each method, a sample of the later ones, and each call with a new fact. The
//! selection depends on counts alone, so it is the same for any number of threads.

use std::collections::{BTreeMap, VecDeque};
use std::sync::{Arc, RwLock};

use dscheck_model::compiled::cover::cover;
use dscheck_model::compiled::program::{Program, Reason};
use dscheck_model::compiled::value::Value;
use dscheck_model::compiled::worker::{Ending, Fallback, Reply, Worker};
use dscheck_model::rules::{DirectResult, Leaf, Picks, RuleSet, SAMPLING_INTERVAL};
use dscheck_model::search::{DirectCall, DirectQuery};
use dscheck_util::hashing::FastMap;
use dscheck_util::threads::thread_count;
use pyo3::exceptions::PyRuntimeError;
use pyo3::prelude::*;
use pyo3::{PyTraverseError, PyVisit};

use super::ahead::{Ahead, Replies, run_ahead};
use super::linking::Link;
use crate::direct::state::DirectState;

/// After call number n of a method is compared, the next n / `SPACING` are not, up to `MAX_GAP`.
const SPACING: u64 = 32;
const MAX_GAP: u64 = 1024;
/// A run that has put this many questions is left to CPython. The answers are kept.
const MAX_QUESTIONS: usize = 256;
/// A method is tried only in one of `RETRY` calls, while it has more fallbacks than this, and four times as
/// many as compiled calls.
const MANY_FALLBACKS: u64 = 256;
const RETRY: u64 = 32;

#[derive(Clone, Default)]
struct Method {
    compiled: u64,
    compared: u64,
    next_compared: u64,
    /// The calls that were left to CPython after a try.
    failed: u64,
    /// Those without a try, since the last fallback.
    skipped: u64,
    last_fallback: Option<(Reason, u32)>,
    /// An estimate of its inline runs, from the sampled states.
    inline: u64,
}

impl Method {
    fn mostly_falls_back(&self) -> bool {
        self.failed > MANY_FALLBACKS.max(4 * self.compiled)
    }
}

/// A compiled reply that CPython must repeat.
pub struct Unconfirmed {
    /// `None` for the compiler's own.
    worker: Option<usize>,
    branches: Vec<(Picks, Ending)>,
    facts: Vec<u64>,
}

/// How many runs are in states that need a query even with inline runs. It counts recent sampled states.
#[derive(Default)]
struct Novelty {
    runs: usize,
    new_runs: usize,
    /// Of the current query.
    is_sampled: bool,
    is_new: bool,
}

impl Novelty {
    /// After this many runs, the earlier ones count half.
    const WINDOW: usize = 4096;

    /// A state with a query is evaluated again in the next round, so its inline runs are wasted.
    fn is_low(&self) -> bool {
        3 * self.new_runs < self.runs
    }
}

pub enum Answer {
    /// The results have been appended.
    Compiled,
    NotCompiled,
    Unconfirmed(Unconfirmed),
}

#[pyclass(module = "dscheck._engine")]
pub struct Compiler {
    /// `None` after the garbage collector has cleared it.
    link: Option<Link>,
    rules: Arc<RwLock<RuleSet>>,
    compares_all: bool,
    /// Whether the rules have the program between batches.
    is_published: bool,
    novelty: Novelty,
    worker: Worker,
    /// Those that run ahead.
    workers: Vec<Worker>,
    methods: Vec<Method>,
    /// The number of calls that were left to CPython, by the method, the reason and the location.
    fallbacks: FastMap<(u32, Reason, u32), u64>,
}

fn open(link: &mut Option<Link>) -> PyResult<&mut Link> {
    link.as_mut().ok_or_else(|| PyRuntimeError::new_err("the compiler has been freed"))
}

fn find_method(program: &Program, tree: u32) -> Option<usize> {
    Some(program.entries.get(tree as usize)?.as_ref()?.as_ref().ok()?.method as usize)
}

impl Compiler {
    /// Takes the program from the rules, so that it can change. Returns whether they had it.
    pub fn withdraw(&self) -> bool {
        self.is_published && self.rules.write().expect("rules are not poisoned").compiled.take().is_some()
    }

    pub fn publish(&self) {
        if let Some(link) = self.link.as_ref().filter(|_| self.is_published) {
            self.rules.write().expect("rules are not poisoned").compiled =
                Some(Arc::clone(&link.converter.program.0));
        }
    }

    pub fn begin_query(&mut self, query: &DirectQuery) {
        (self.novelty.is_sampled, self.novelty.is_new) = (query.state.is_sampled(), false);
    }

    pub fn end_query(&mut self, query: &DirectQuery) {
        let Novelty { runs, new_runs, is_sampled: true, is_new } = &mut self.novelty else { return };
        *runs += query.run_count();
        *new_runs += if *is_new { query.run_count() } else { 0 };
        if *runs > Novelty::WINDOW {
            (*runs, *new_runs) = (*runs / 2, *new_runs / 2);
        }
    }

    pub fn run_ahead(&mut self, py: Python<'_>, queries: &[DirectQuery]) -> PyResult<VecDeque<Replies>> {
        let link = open(&mut self.link)?;
        link.add_slots(py)?;
        self.workers.resize_with(thread_count(), Worker::default);
        let (program, methods) = (&link.converter.program, &self.methods);
        let is_tried = |tree| {
            let method = find_method(program, tree).and_then(|method| methods.get(method));
            method.is_some_and(|method| !method.mostly_falls_back())
        };
        let rules = self.rules.read().expect("rules are not poisoned");
        Ok(run_ahead((program, &rules), &mut self.workers, queries, &is_tried))
    }

    /// Runs a call until it has no more questions.
    fn run(&mut self, py: Python<'_>, call: DirectCall, results: &mut Vec<DirectResult>) -> PyResult<Reply> {
        let (link, mut reason) = (open(&mut self.link)?, Reason::Fixed("it needs Python many times"));
        for _ in 0..MAX_QUESTIONS {
            link.add_slots(py)?;
            self.worker.clear_drafts();
            let rules = self.rules.read().expect("rules are not poisoned");
            let reply = self.worker.reply(&link.converter.program, &rules, call, results);
            drop(rules);
            let Reply::Question(question) = reply else { return Ok(reply) };
            self.novelty.is_new = true;
            if let Some(given) = link.answer(py, question, call, &self.worker)? {
                reason = given;
                break;
            }
        }
        Ok(Reply::Fallback(Fallback { reason, location: 0 }))
    }

    fn method(&mut self, tree: u32) -> Option<(u32, &mut Method)> {
        let number = find_method(&self.link.as_ref()?.converter.program, tree)?;
        if self.methods.len() <= number {
            self.methods.resize(number + 1, Method::default());
        }
        Some((number as u32, &mut self.methods[number]))
    }

    pub fn reply(
        &mut self,
        py: Python<'_>,
        call: DirectCall,
        ahead: Option<Ahead>,
        results: &mut Vec<DirectResult>,
    ) -> PyResult<Answer> {
        // A reply from `ahead` needs no new slots. But inline runs, and so the choices of random walks,
        // depend on which ones the program has, and that must not depend on the number of threads.
        open(&mut self.link)?.add_slots(py)?;
        if let Some((_, method)) = self.method(call.tree).filter(|(_, method)| method.mostly_falls_back())
            && method.skipped + 1 < RETRY
        {
            method.skipped += 1;
            self.novelty.is_new = true;
            return Ok(Answer::NotCompiled);
        }
        let first = results.len();
        let (reply, worker) = match ahead {
            // Any other reply may be outdated. For a pending one, that matters only to the counts of
            // `novelty`.
            Some(Ahead { reply, worker, results: found })
                if matches!(
                    (&reply, self.novelty.is_sampled),
                    (Reply::Final(_), _) | (Reply::Pending(..), false)
                ) =>
            {
                results.extend_from_slice(found);
                (reply, Some(worker))
            }
            _ => (self.run(py, call, results)?, None),
        };
        let is_final = matches!(reply, Reply::Final(_));
        self.novelty.is_new |= !is_final;
        let (branches, mut facts) = match reply {
            Reply::Pending(branches, facts) => (Some(branches), facts),
            Reply::Fallback(fallback) => return Ok(self.count_fallback(call.tree, fallback)),
            _ => (None, Vec::new()),
        };
        let program = &open(&mut self.link)?.converter.program;
        facts.retain(|fact| !program.facts.contains_key(fact));
        let stands_for_others = program.runs_inline && self.novelty.is_sampled && is_final;
        let is_new = self.compares_all || !facts.is_empty();
        let (_, method) = self.method(call.tree).expect("a tree that has run has a method");
        method.compiled += 1;
        method.inline += if stands_for_others { SAMPLING_INTERVAL - 1 } else { 0 };
        if is_new || method.compiled > method.next_compared {
            method.compared += 1;
            method.next_compared = method.compiled + (method.compiled / SPACING).min(MAX_GAP);
            let as_branch = |result: DirectResult| (result.picks, Ending::Leaf(result.leaf));
            let branches = branches.unwrap_or_else(|| results.drain(first..).map(as_branch).collect());
            return Ok(Answer::Unconfirmed(Unconfirmed { worker, branches, facts }));
        }
        if let Some(branches) = branches {
            self.number_branches(py, call, (worker, &branches), results)?;
        }
        Ok(Answer::Compiled)
    }

    fn count_fallback(&mut self, tree: u32, Fallback { reason, location }: Fallback) -> Answer {
        if let Some((number, method)) = self.method(tree) {
            method.failed += 1;
            method.last_fallback = Some((reason, location));
            let count = 1 + std::mem::take(&mut method.skipped);
            *self.fallbacks.entry((number, reason, location)).or_default() += count;
        }
        Answer::NotCompiled
    }

    fn number_branches(
        &mut self,
        py: Python<'_>,
        call: DirectCall,
        (worker, branches): (Option<usize>, &[(Picks, Ending)]),
        results: &mut Vec<DirectResult>,
    ) -> PyResult<()> {
        let (link, worker) =
            (open(&mut self.link)?, worker.map_or(&self.worker, |number| &self.workers[number]));
        for (picks, ending) in branches {
            results.push(call.result(picks.clone(), link.number_ending(py, worker.drafts(), ending)?));
        }
        results.extend(branches.is_empty().then(|| call.result(Picks::new(), Leaf::Disabled)));
        Ok(())
    }

    /// Returns whether a compiled reply has the results of CPython, which has none if it has declined the
    /// run.
    pub fn confirm(
        &mut self,
        py: Python<'_>,
        call: DirectCall,
        Unconfirmed { worker, branches, facts }: Unconfirmed,
        expected: &[DirectResult],
    ) -> PyResult<bool> {
        if expected.is_empty() {
            return Ok(false);
        }
        let mut results = Vec::new();
        self.number_branches(py, call, (worker, &branches), &mut results)?;
        let known = &mut open(&mut self.link)?.converter.program.facts;
        facts.into_iter().for_each(|fact| known.insert(fact, ()));
        Ok(results == expected)
    }
}

#[pymethods]
impl Compiler {
    #[new]
    fn new(linker: &Bound<PyAny>, state: &Bound<DirectState>, compares_all: bool) -> PyResult<Compiler> {
        let (is_published, novelty, worker, workers, methods, fallbacks) = Default::default();
        let (link, rules) = (Link::new(linker, state.clone().unbind())?, Arc::clone(&state.borrow().rules));
        Ok(Compiler {
            link: Some(link),
            rules,
            compares_all,
            is_published,
            novelty,
            worker,
            workers,
            methods,
            fallbacks,
        })
    }

    #[pyo3(signature = (slot, number, /))]
    fn export_value<'py>(
        &mut self,
        py: Python<'py>,
        slot: usize,
        number: usize,
    ) -> PyResult<Bound<'py, PyAny>> {
        let converter = &mut open(&mut self.link)?.converter;
        converter.export(py, converter.program.slots[slot].values[number])
    }

    #[pyo3(signature = (slot, stored, /))]
    fn find_value(&mut self, slot: u32, stored: &Bound<PyAny>) -> PyResult<Option<u32>> {
        let was_published = self.withdraw();
        let value = open(&mut self.link).and_then(|link| link.import_stored(slot, stored));
        if was_published {
            self.publish();
        }
        let (value, program) = (value?, &open(&mut self.link)?.converter.program);
        let numbers = &program.slots[slot as usize].numbers;
        Ok(numbers.get(&value).copied().filter(|_| value != Value::UNSET))
    }

    #[pyo3(signature = (slot, /))]
    fn cover_values(&mut self, slot: u32) -> PyResult<Vec<u32>> {
        Ok(cover(&open(&mut self.link)?.converter.program, slot))
    }

    #[pyo3(signature = (*, always))]
    fn plan_inline_runs(&mut self, py: Python<'_>, always: bool) -> PyResult<bool> {
        let runs_inline = always || self.novelty.is_low();
        self.withdraw();
        // Only random walks describe variables. Their features need the values.
        let slots: Vec<u32> =
            self.rules.read().expect("rules are not poisoned").variables.list_slots().collect();
        let link = open(&mut self.link)?;
        link.import_first_values(py, &slots)?;
        link.converter.program.runs_inline = runs_inline;
        self.is_published |= runs_inline;
        self.publish();
        Ok(runs_inline)
    }

    fn count_calls(&self) -> Vec<(u64, u64, u64)> {
        self.methods.iter().map(|method| (method.compiled, method.compared, method.inline)).collect()
    }

    fn count_fallbacks(&mut self) -> PyResult<BTreeMap<(u32, u32, String), u64>> {
        let (program, mut counts) = (&open(&mut self.link)?.converter.program, BTreeMap::new());
        let tried = self.fallbacks.iter().map(|(&key, &count)| (key, count));
        let skipped = (0..).zip(&self.methods).filter_map(|(number, method)| {
            method.last_fallback.map(|(reason, location)| ((number, reason, location), method.skipped))
        });
        for ((method, reason, location), count) in tried.chain(skipped) {
            let reason = match reason {
                Reason::Fixed(text) => text,
                Reason::Text(id) => program.text(id),
            };
            *counts.entry((method, location, reason.to_owned())).or_default() += count;
        }
        Ok(counts)
    }

    fn estimate_bytes(&mut self) -> PyResult<usize> {
        Ok(open(&mut self.link)?.converter.program.estimated_bytes())
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        self.link.iter().try_for_each(|link| link.traverse(&visit))
    }

    fn __clear__(&mut self) {
        self.link = None;
    }
}
