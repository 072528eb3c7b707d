//! Guards and choices.
//!
//! A method runs from its start for each combination of its choices. Up to the choice that differs, a run
//! repeats the previous one, so it takes the argument of each `require` and `choose` from the `Prefix`:
//!
//! ```text
//! require(self.is_leader())    evaluated in the first run only
//! m = choose(self.inbox())     `self.inbox()` too
//! s = choose(self.peers(m))    `self.peers(m)` is evaluated once for each m
//! ```

use std::ops::Range;

use super::code::{Node, Op};
use super::loops::{DEPENDS_ON_ORDER, Goal, Listing};
use super::machine::{MAX_LENGTH, Machine, Step, Stop};
use super::value::{Kind, MAX_DEPTH, Value};

/// The decisions of a run, each among several alternatives. They are enumerated depth first.
#[derive(Default)]
pub struct Decisions {
    /// The alternative to take at each; later ones take the first.
    pub picks: Vec<u32>,
    /// The number of alternatives of each so far.
    pub arities: Vec<u32>,
}

impl Decisions {
    pub fn pick(&mut self, count: usize) -> usize {
        self.arities.push(count as u32);
        self.picks.get(self.arities.len() - 1).map_or(0, |&pick| pick as usize)
    }

    /// Moves to the next combination, after a run. Returns false if there is none.
    #[inline]
    pub fn advance(&mut self) -> bool {
        if self.arities.is_empty() {
            return false;
        }
        self.picks.resize(self.arities.len(), 0);
        while self.picks.last().is_some_and(|last| last + 1 >= self.arities[self.picks.len() - 1]) {
            self.picks.pop();
        }
        self.picks.last_mut().map(|last| *last += 1).is_some()
    }
}

/// The calls of `require` and `choose` that the next run will repeat.
#[derive(Default)]
pub struct Prefix {
    calls: Vec<Call>,
    options: Vec<Value>,
    /// The number of such calls that the current run has begun.
    position: usize,
}

#[derive(Clone, Copy)]
struct Call {
    /// The number of choices before it.
    choices: usize,
    /// The start of its options, and their number. That is `None` if the argument must be evaluated again.
    start: usize,
    count: Option<usize>,
    /// The run's coverage after it.
    coverage: u64,
    /// The length of the heap that its options and the earlier ones need.
    heap_end: usize,
}

impl Prefix {
    pub fn rewind(&mut self) {
        self.position = 0;
    }

    pub fn count_calls(&self) -> usize {
        self.position
    }

    pub fn heap_end(&self) -> usize {
        self.calls.last().map_or(0, |call| call.heap_end)
    }

    /// Keeps the calls that come before this many choices.
    pub fn truncate(&mut self, choices: usize) {
        while let Some(call) = self.calls.last().filter(|call| call.choices >= choices) {
            self.options.truncate(call.start);
            self.calls.pop();
        }
    }
}

impl Machine<'_> {
    /// Evaluates `require(condition)`.
    #[inline(never)]
    pub fn evaluate_guard(&mut self, condition: &Node) -> Step {
        if self.repeat_call().is_none() {
            self.record_call(|this| {
                let condition = this.evaluate(condition)?;
                this.require(condition).map(|_| Vec::new())
            })?;
        }
        Ok(Value::NONE)
    }

    /// Evaluates `choose(iterable)`.
    pub fn evaluate_choice(&mut self, iterable: &Node) -> Step {
        if let Some(options) = self.repeat_call() {
            let position = self.pick(options.len())?;
            return Ok(self.run.prefix.options[options.start + position]);
        }
        let options = self.record_call(|this| {
            if matches!(iterable.op, Op::Generator | Op::ListOf) {
                return this
                    .comprehend(iterable, Goal::Items)
                    .and_then(|listing| this.expect_ordered(listing));
            }
            this.evaluate(iterable).and_then(|iterable| this.list_options(iterable))
        })?;
        self.choose(options)
    }

    /// Returns the range of the options that the previous run has had at this call, if they are kept.
    #[inline(always)]
    fn repeat_call(&mut self) -> Option<Range<usize>> {
        let prefix = &mut self.run.prefix;
        let call = prefix.calls.get(prefix.position)?;
        let options = call.start..call.start + call.count?;
        prefix.position += 1;
        self.run.coverage |= call.coverage;
        Some(options)
    }

    /// Evaluates the options of a call, and keeps them if possible. A guard has none.
    #[inline(always)]
    fn record_call(&mut self, list: impl FnOnce(&mut Self) -> Step<Vec<Value>>) -> Step<Vec<Value>> {
        let (prefix, choices) = (&mut self.run.prefix, self.run.choices.arities.len());
        let position = prefix.position;
        prefix.position += 1;
        // After a decision on the order of a set, the next run may differ.
        let is_new = position == prefix.calls.len() && self.run.orders.arities.is_empty();
        let call = Call {
            choices,
            start: prefix.options.len(),
            count: None,
            coverage: 0,
            heap_end: prefix.heap_end(),
        };
        if is_new {
            prefix.calls.push(call);
        }
        let pure = self.begin_pure();
        let options = list(self);
        let (is_pure, options) = (self.end_pure(pure), options?);
        let may_keep = is_new && is_pure && self.run.orders.arities.is_empty();
        let mut items_left = MAX_LENGTH;
        if may_keep && options.iter().all(|&option| self.is_reusable(option, 0, &mut items_left)) {
            let (prefix, coverage) = (&mut self.run.prefix, self.run.coverage);
            prefix.calls.truncate(position + 1); // the next run skips the calls inside the argument
            let heap_end = if options.is_empty() { call.heap_end } else { self.heap.objects.len() };
            prefix.calls[position] = Call { count: Some(options.len()), coverage, heap_end, ..call };
            prefix.options.extend(options.iter().copied());
            prefix.position = position + 1;
        }
        Ok(options)
    }

    /// Returns whether another run can have this object: it is immutable, or its changes are undone.
    fn is_reusable(&self, value: Value, depth: u32, items_left: &mut usize) -> bool {
        let Some(object) = self.object(value).filter(|object| object.origin.is_none()) else { return true };
        *items_left = items_left.saturating_sub(object.items.len());
        let is_immutable = object.kind.is_data() && !object.kind.is_container();
        (is_immutable && depth < MAX_DEPTH && *items_left > 0)
            && object.items.iter().all(|&item| self.is_reusable(item, depth + 1, items_left))
    }

    pub fn list_options(&mut self, iterable: Value) -> Step<Vec<Value>> {
        match self.kind(iterable) {
            Kind::Set | Kind::FrozenSet => {
                let mut members = self.copy_items(iterable);
                self.sort_members(&mut members, 0).map(|()| members)
            }
            Kind::Scalar if !matches!(iterable, Value::Atom(_)) => self.raise(),
            _ => self.list_any(iterable).and_then(|listing| self.expect_ordered(listing)),
        }
    }

    fn expect_ordered(&mut self, Listing { items, is_unordered }: Listing) -> Step<Vec<Value>> {
        if is_unordered && items.len() > 1 { self.fall_back(DEPENDS_ON_ORDER) } else { Ok(items) }
    }

    pub fn choose(&mut self, options: Vec<Value>) -> Step {
        let picked = self.pick(options.len()).map(|position| options[position]);
        self.heap.recycle(options);
        picked
    }

    #[inline]
    pub fn pick(&mut self, count: usize) -> Step<usize> {
        if count == 0 {
            return self.stop(Stop::Disabled);
        }
        self.note_effect();
        // With another order of a set, an earlier choice may have had other options.
        let position = self.run.choices.pick(count);
        if position < count { Ok(position) } else { self.fall_back(DEPENDS_ON_ORDER) }
    }

    #[inline]
    pub fn require(&mut self, condition: Value) -> Step {
        match condition {
            Value::TRUE => Ok(Value::NONE),
            Value::FALSE => self.stop(Stop::Disabled),
            _ => self.require_object(condition),
        }
    }

    fn require_object(&mut self, condition: Value) -> Step {
        if !self.is_true(condition)? {
            return self.stop(Stop::Disabled);
        }
        // CPython rejects some guards that are always true; see conditions.py.
        let is_bool = |item: &Value| item.as_bool().is_some();
        let is_suspect = match (condition, self.kind(condition)) {
            (Value::Int(number), _) => number == -1 || number == -2,
            (Value::Atom(id), _) => self.program.atom(id).is_callable,
            (_, Kind::Tuple | Kind::List) => is_bool(&self.items(condition)[0]),
            (_, kind) if kind.is_set() || kind.is_unordered_sequence() => {
                self.items(condition).iter().any(is_bool)
            }
            (_, kind) => matches!(kind, Kind::Method | Kind::Closure | Kind::Iterator),
        };
        if is_suspect { self.fall_back("a guard may be always true") } else { Ok(Value::NONE) }
    }
}
