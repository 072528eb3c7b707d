//! A depth-first search for a linearization of operations on a key-value store (Wing and Gong 1993), with a
//! cache of visited states (Lowe 2017).
//!
//! ```text
//! A: put(x, 1)     from 1 to 4
//! B: put(x, 2)     from 2 to 5
//! C: get(x) -> 1   from 6 to 7
//! ```
//!
//! The search builds an order by running one operation after another on a `Store`. It tries A and then B. C
//! cannot follow, since it needs the value 1. So the search backtracks, and finds the order B, A, C. A read
//! is linearized as soon as it is possible, which never rules out an order.
//!
//! * `agenda`: lists the open operations.
//! * `candidates`: tries them in turn; `pending` tries those that never returned.
//! * `visited`: the cache.
//! * `focus`, `repair`: two of the strategies.
//!
//! Terms:
//!
//! * The *deadline* is the earliest return of the operations that are not in the order yet, at first A's. The
//!   operation that returns then is *due*. The completed ones that begin before then are *open*: here A and
//!   B.
//! * Pending operations with equal steps form a *class*, and are interchangeable.
//! * The *focus* is the cells that cause the current conflicts. A focus of `None` allows every candidate.
//! * If revisions are consecutive, a *gap* is one that some write must make, while no result shows which.
//!
//! Operations are identified by their index, in order of invocation.
//!
//! An operation may be able to run in several ways, such as the branches of a pending transaction.
//! `store.choices` selects the way for the next `store.apply`, and its default is the first way. `backtrack`
//! leaves it at the next way of the candidate to be tried again, so code that skips that one must reset it.

mod agenda;
mod candidates;
mod focus;
mod pending;
mod repair;
mod visited;

use std::mem::take;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastMap;

use self::agenda::Agenda;
use self::visited::{UsedPending, Visited};
use super::cells::{Cells, fingerprint};
use super::conflict::Conflict;
use super::operation::{Entry, Key, Operation, Span, Step};
use super::store::{Choices, Mark, Problem, Store};
use super::ties::Edge;

/// How to treat pending operations, whose subsets make a complete search exponential.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Strategy {
    /// Tries only this many of the newest pending operations, and skips the candidates that use no key with
    /// a conflict. It may miss a linearization.
    Focused(usize),
    /// Tries this many of the newest ones, by the local search in `repair`. It may miss a linearization.
    Repairing(usize),
    /// Lets each take effect again after every completed operation, so that fewer states differ. This allows
    /// more orders than the real rule, so finding none proves a violation. An order that it finds is valid
    /// only if it uses no pending call twice.
    Relaxed,
    /// Tries them all, each at most once.
    Complete,
}

#[derive(PartialEq, Eq)]
pub enum Verdict {
    /// With the indexes of the operations that took effect, in their order.
    Holds(Vec<usize>),
    Violated,
    /// The strategy cannot decide it, or the search made no progress within its patience.
    GaveUp,
}

/// Returns the verdict, and the conflicts at the end of the longest valid order, the most relevant first.
///
/// `patience` limits the units of work that do not lead to a longer order. `edges` are pairs of operations
/// that the order must have in that order. If there are any, `Violated` means only that no such order exists.
pub fn search(
    problem: &Problem,
    edges: &[Edge],
    cells: &mut Cells,
    strategy: Strategy,
    patience: u64,
    budget: &Budget,
) -> Result<(Verdict, Vec<Conflict>), StopReason> {
    let mut search = Search::new(problem, edges, cells, strategy, patience, budget);
    let verdict = match search.run() {
        Ok(true) if strategy == Strategy::Relaxed && search.reuses_pending() => Verdict::GaveUp,
        Ok(true) => Verdict::Holds(search.order.iter().map(|frame| frame.operation).collect()),
        Ok(false) if search.has_skipped => Verdict::GaveUp,
        Ok(false) => Verdict::Violated,
        Err(None) => Verdict::GaveUp,
        Err(Some(reason)) => return Err(reason),
    };
    Ok((verdict, search.conflicts))
}

/// The error is the reason why the budget ran out, or `None` if the patience did.
type SearchResult<T> = Result<T, Option<StopReason>>;

/// An operation of the current order, with what is needed to replace it by the next candidate.
struct Frame {
    operation: usize,
    /// The store before it.
    before: Mark,
    used_before: UsedPending,
    /// Its position among the candidates; `None` if no other needs to be tried.
    position: Option<usize>,
    /// The way in which it ran, if there are several, such as which branch a pending transaction took.
    choices: Choices,
}

struct Search<'a> {
    problem: &'a Problem<'a>,
    strategy: Strategy,
    store: Store<'a>,
    agenda: Agenda<'a>,
    /// The index and class of each pending operation.
    pending: Vec<(usize, u32)>,
    /// The leases that a pending operation may create.
    pending_grants: Vec<Key>,
    /// For each class, the value of `steps` in the last call of `try_pending` that has tried a member. That
    /// value differs in each call, so the marks need no clearing.
    tried_in: Vec<u64>,
    visited: Visited,
    order: Vec<Frame>,
    /// The number and the fingerprint of the completed operations in `order`.
    done_count: usize,
    done_fingerprint: u128,
    /// The multiset of the classes of the pending operations in `order`, as a number that `visited` assigns.
    /// The empty one is 0.
    used: UsedPending,
    /// The greatest `done_count` and revision at which the search was stuck. `conflicts` has the reasons.
    deepest: Option<(usize, i64)>,
    conflicts: Vec<Conflict>,
    /// The cells that have led to a dead end since `longest` last grew. `find_focus` adds them to the focus.
    dead_end_cells: Vec<Span>,
    /// Whether the strategy has left out a candidate, so that finding no order proves nothing.
    has_skipped: bool,
    /// The greatest `done_count` so far. Whenever it grows, `step_limit` is set to `patience` beyond `steps`.
    longest: usize,
    /// The units of work so far, which are unrelated to the `Step`s of an operation.
    steps: u64,
    step_limit: u64,
    patience: u64,
    budget: &'a Budget<'a>,
}

impl<'a> Search<'a> {
    fn new(
        problem: &'a Problem<'a>,
        edges: &[Edge],
        cells: &'a mut Cells,
        strategy: Strategy,
        patience: u64,
        budget: &'a Budget<'a>,
    ) -> Self {
        let mut classes: FastMap<&[Step], u32> = FastMap::default();
        let (mut pending, mut pending_grants) = (Vec::new(), Vec::new());
        for (index, operation) in problem.operations.iter().enumerate() {
            if operation.returned.is_none() {
                // These are the steps of a grant: the lease must be absent, and then gets its timer.
                if let [Step::Read(lease, Entry::ABSENT), Step::Schedule(..)] = operation.steps[..] {
                    pending_grants.push(lease);
                }
                let new_class = classes.len() as u32;
                pending.push((index, *classes.entry(&operation.steps).or_insert(new_class)));
            }
        }
        Search {
            problem,
            strategy,
            store: Store::new(problem, cells),
            agenda: Agenda::new(problem.operations, edges),
            pending,
            pending_grants,
            tried_in: vec![0; classes.len()],
            visited: Visited::default(),
            order: Vec::new(),
            done_count: 0,
            done_fingerprint: 0,
            used: 0,
            deepest: None,
            conflicts: Vec::new(),
            dead_end_cells: Vec::new(),
            has_skipped: false,
            longest: 0,
            steps: 0,
            step_limit: patience,
            patience,
            budget,
        }
    }

    fn operation(&self, index: usize) -> &'a Operation {
        self.problem.operations[index]
    }

    /// Counts units of work, and fails if the budget or the patience has run out.
    fn tick(&mut self, steps: u64) -> SearchResult<()> {
        self.steps += steps;
        self.budget.tick(4 * steps)?;
        if self.steps > self.step_limit { Err(None) } else { Ok(()) }
    }

    /// Returns whether there is a linearization. Tries each revision at which the store may have started, the
    /// greatest first.
    fn run(&mut self) -> SearchResult<bool> {
        let Problem { schema, versions, operations, ref observations } = *self.problem;
        for revision in observations.list_starts(operations, schema, versions).into_iter().flatten().rev() {
            self.tick(1)?;
            match self.store.start(revision) {
                Ok(()) if self.run_from_start()? => return Ok(true),
                Err(conflict) if self.conflicts.is_empty() => self.conflicts.push(conflict),
                _ => {}
            }
        }
        Ok(false)
    }

    /// Returns whether there is a linearization from the store's current state.
    fn run_from_start(&mut self) -> SearchResult<bool> {
        if let Strategy::Repairing(width) = self.strategy {
            return self.repair_from_start(width);
        }
        let mut open = Vec::new();
        // After backtracking, the position of the next candidate.
        let mut resume_at = None;
        while let Some(deadline) = self.agenda.list_open(&self.store.is_done, &mut open) {
            let work = take(&mut self.visited.work);
            self.tick(1 + work)?;
            let has_advanced = match resume_at.take() {
                Some(position) => self.try_candidates(&mut open, deadline, position)?,
                // Each operation that real time allows waits for another one. So the `edges` contradict
                // the order that the agenda enforces itself, such as that of a process's calls.
                None if open.is_empty() => false,
                None if self.linearize_reads(&open) => true,
                // The same state was reached before with a subset of these pending operations used. Having
                // more of them left is no disadvantage, so nothing new can be found from here.
                None if self.visited.dominates(self.fingerprint(), self.used) => false,
                None => self.try_candidates(&mut open, deadline, 0)?,
            };
            if !has_advanced {
                resume_at = self.backtrack();
                if resume_at.is_none() {
                    return Ok(false);
                }
            }
        }
        Ok(true)
    }

    /// Returns a hash of the store and of the set of completed operations in the order.
    fn fingerprint(&self) -> u128 {
        self.store.fingerprint() ^ self.done_fingerprint
    }

    /// Linearizes the open operations that change nothing now, and could change nothing later. Returns
    /// whether there were any.
    ///
    /// Such an operation can move to the front of any valid order of the rest, so no alternative is tried. A
    /// read that returned another revision must wait for it. A read can also change the store, by determining
    /// a value that was unknown. That is a real choice, so it is left to `try_candidates`.
    fn linearize_reads(&mut self, open: &[usize]) -> bool {
        let (before, length) = (self.store.mark(), self.order.len());
        for &index in open {
            let operation = self.operation(index);
            let is_read = match (operation.revision, &operation.steps[..]) {
                (Some(revision), _) if revision != self.store.revision() => false,
                // An expiry does nothing once its key has another lifetime.
                (_, &[Step::Expire(key, lifetime)]) => self.store.lifetime(key) != lifetime,
                _ => operation.is_read_only(),
            };
            if is_read {
                if self.store.apply(index).is_ok() && !self.store.has_changed(before) {
                    self.push(index, before, None);
                } else {
                    self.store.undo(before);
                    self.store.choices = Choices::default();
                }
            }
        }
        self.order.len() > length
    }

    /// Linearizes an operation with the first of the remaining choices that makes it possible, and returns
    /// whether there is one. A pending operation that changes nothing is useless, and counts as impossible.
    fn try_operation(&mut self, index: usize, position: usize) -> SearchResult<bool> {
        let (before, is_required) = (self.store.mark(), self.operation(index).returned.is_some());
        loop {
            self.tick(1)?;
            if self.store.apply(index).is_ok() && (is_required || self.store.has_changed(before)) {
                self.push(index, before, Some(position));
                return Ok(true);
            }
            self.store.undo(before);
            if !self.store.choices.advance() {
                return Ok(false);
            }
        }
    }

    fn push(&mut self, index: usize, before: Mark, position: Option<usize>) {
        let choices = take(&mut self.store.choices);
        self.order.push(Frame { operation: index, before, used_before: self.used, position, choices });
        self.store.is_done[index] = true;
        if self.operation(index).returned.is_none() {
            return;
        }
        self.agenda.remove(index);
        self.done_fingerprint ^= fingerprint(&[index as i64]);
        self.done_count += 1;
        if self.done_count > self.longest {
            self.dead_end_cells.clear();
            (self.longest, self.step_limit) = (self.done_count, self.steps.saturating_add(self.patience));
        }
        if self.strategy == Strategy::Relaxed {
            self.used = 0;
        }
    }

    fn pop(&mut self) -> Option<Frame> {
        let frame = self.order.pop()?;
        let index = frame.operation;
        self.store.undo(frame.before);
        (self.store.is_done[index], self.used) = (false, frame.used_before);
        if self.operation(index).returned.is_some() {
            self.agenda.restore(index);
            self.done_fingerprint ^= fingerprint(&[index as i64]);
            self.done_count -= 1;
        }
        Some(frame)
    }

    /// Undoes operations up to the last one that has alternatives, and returns the position of the next
    /// candidate. That is the same operation again if it can run in another way. Returns `None` if there are
    /// no alternatives.
    fn backtrack(&mut self) -> Option<usize> {
        loop {
            let Frame { position, choices, .. } = self.pop()?;
            if let Some(position) = position {
                self.store.choices = choices;
                return Some(if self.store.choices.advance() { position } else { position + 1 });
            }
        }
    }
}
