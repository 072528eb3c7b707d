//! `Machine`: the registers of a run, and its access to values. Most other modules add methods to it.

use super::choices::{Decisions, Prefix};
use super::code::Known;
use super::heap::{Heap, Object, Order};
use super::network::Batches;
use super::program::{Missing, Program, Question, Reason};
use super::state::States;
use super::value::{Kind, MAX_DEPTH, Store, Value};

/// A run with more calls and iterations is left to CPython, which can be interrupted.
const MAX_STEPS: u32 = 2_000_000;
/// So is one with more objects, which CPython would free.
const MAX_OBJECTS: usize = 500_000;
/// So is one that has created more items. They take 32 MB.
const MAX_ITEMS: usize = 4_000_000;
/// The most items of a sequence that one operation creates.
pub const MAX_LENGTH: usize = 65_536;

pub const RAISES: &str = "the operation raises an exception, or is not compiled for these operands";

/// Why a run has ended early.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub enum Stop {
    #[default]
    Disabled,
    /// `Registers::question` has it.
    Question,
    /// `Registers::reason` has it.
    Fallback,
    /// A loop over an unordered set may depend on the order, so all orders must be tried.
    NeedsOrders,
}

/// The run has ended early, and `Registers::stop` says why. Without data, a `Step` fits into registers.
pub struct Stopped;

pub type Step<T = Value> = Result<T, Stopped>;

#[derive(Default)]
pub struct Registers {
    /// The frames. Those below `pinned` may be used by a closure, and stay until the run ends.
    pub stack: Vec<Value>,
    pub frame: usize,
    pub pinned: usize,
    pub call_depth: u32,
    pub returned: Value,
    /// Counts the runs since the heap was empty.
    pub number: u32,
    pub steps: u32,
    /// The number of objects that earlier runs have left on the heap, besides the thawed ones.
    pub first_object: usize,
    pub location: u32,
    /// The location of the last decision on the order of a set.
    pub ordered_at: u32,
    /// The runs that the current call has repeated with other orders.
    pub repeats: usize,
    /// A bit for each statement that has run, by its location modulo 64.
    pub coverage: u64,
    /// Those of `choose`.
    pub choices: Decisions,
    pub prefix: Prefix,
    /// Those among the orders of unordered sets.
    pub orders: Decisions,
    /// Counts the iterations over unordered values that have begun.
    pub unordered_loops: u64,
    pub tries_all_orders: bool,
    /// Whether the call may create unordered sequences, and whether it has.
    pub allows_unordered_sequences: bool,
    pub has_unordered_sequences: bool,
    /// Counts the changes to objects and variables.
    pub changes: u64,
    /// Counts the assignments to local variables that a generator or closure reads.
    pub rebindings: u64,
    /// The lowest index on the heap that has changed since `begin_pure`; 0 after any other effect.
    pub oldest_change: usize,
    /// Whether a comparison has found two values equal that a model can distinguish, such as 1 and True.
    pub is_loosely_equal: bool,
    /// The thawed containers that have changed, each with its former items and their order.
    pub changed: Vec<(u32, Vec<Value>, Order)>,
    /// Whether the commit may skip the parts of clean objects.
    pub skips_clean: bool,
    /// The thawed objects that it has stored.
    pub held: Vec<u32>,
    pub sent: Vec<Value>,
    /// Python's numbers for the events of client operations.
    pub events: Vec<Value>,
    /// The messages that the run has removed from the network.
    pub taken: Vec<Value>,
    pub batches: Batches,
    /// The results of `in_flight` in the current state: the index on the heap, and the selection.
    pub network_views: Vec<(u32, Value)>,
    pub facts: Vec<u64>,
    pub stop: Stop,
    pub question: Option<Question>,
    pub reason: Option<Reason>,
    /// The arguments of a recent `Fact::Covered` that is not new.
    pub covered: Option<(u64, u64)>,
    /// A cache of callouts: by class, the second arguments of `isinstance`, each with the result.
    pub subclasses: Vec<Vec<(Value, bool)>>,
}

/// What a worker keeps from one run to the next.
#[derive(Default)]
pub struct Memory {
    pub run: Registers,
    pub heap: Heap,
    pub states: States,
    pub drafts: Store,
}

pub struct Machine<'a> {
    pub program: &'a Program,
    pub run: &'a mut Registers,
    pub heap: &'a mut Heap,
    pub states: &'a mut States,
    pub drafts: &'a mut Store,
}

impl<'a> Machine<'a> {
    pub fn new(program: &'a Program, Memory { run, heap, states, drafts }: &'a mut Memory) -> Machine<'a> {
        Machine { program, run, heap, states, drafts }
    }

    #[cold]
    pub fn stop_for(&mut self, reason: Reason) -> Stopped {
        (self.run.stop, self.run.reason) = (Stop::Fallback, Some(reason));
        Stopped
    }

    #[inline]
    pub fn stop<T>(&mut self, stop: Stop) -> Step<T> {
        self.run.stop = stop;
        Err(Stopped)
    }

    pub fn is_disabled<T>(&self, step: &Step<T>) -> bool {
        step.is_err() && self.run.stop == Stop::Disabled
    }

    #[inline]
    pub fn fall_back<T>(&mut self, reason: &'static str) -> Step<T> {
        Err(self.stop_for(Reason::Fixed(reason)))
    }

    #[inline]
    pub fn raise<T>(&mut self) -> Step<T> {
        self.fall_back(RAISES)
    }

    /// Returns Python's answer to a question, or else ends the run.
    #[inline]
    pub fn ask<T: Copy>(&mut self, answer: Option<&Result<T, Reason>>, question: Question) -> Step<T> {
        match answer {
            Some(&Ok(answer)) => Ok(answer),
            Some(&Err(reason)) => Err(self.stop_for(reason)),
            None => {
                self.run.question = Some(question);
                self.stop(Stop::Question)
            }
        }
    }

    #[inline]
    pub fn count_step(&mut self) -> Step<()> {
        self.run.steps += 1;
        if self.run.steps.is_multiple_of(256) || self.heap.created_items > MAX_ITEMS {
            self.check_limits()
        } else {
            Ok(())
        }
    }

    #[inline]
    pub fn count_steps(&mut self, count: usize) -> Step<()> {
        let before = self.run.steps;
        self.run.steps += count as u32;
        if self.run.steps / 256 != before / 256 { self.check_limits() } else { Ok(()) }
    }

    #[cold]
    fn check_limits(&mut self) -> Step<()> {
        if self.run.steps > MAX_STEPS
            || self.heap.created_items > MAX_ITEMS
            || self.heap.objects.len() - self.states.thawed_count - self.run.first_object > MAX_OBJECTS
        {
            return self.fall_back("the run is very long");
        }
        Ok(())
    }

    #[inline]
    pub fn descend(&mut self, depth: u32) -> Step<u32> {
        if depth < MAX_DEPTH { Ok(depth + 1) } else { self.fall_back("a value is nested deeply") }
    }

    pub fn check_length(&mut self, length: usize) -> Step<()> {
        if length <= MAX_LENGTH { Ok(()) } else { self.fall_back("a collection is very large") }
    }

    #[inline(always)]
    pub fn kind(&self, value: Value) -> Kind {
        match value {
            Value::Local(id) => self.heap.objects[id as usize].kind,
            Value::Stored(id) => self.program.store.kind(id),
            _ => Kind::Scalar,
        }
    }

    #[inline(always)]
    pub fn items(&self, value: Value) -> &[Value] {
        match value {
            Value::Local(id) => &self.heap.objects[id as usize].items,
            Value::Stored(id) => self.program.store.items(id),
            _ => &[],
        }
    }

    /// Returns both with one lookup.
    #[inline(always)]
    pub fn kind_and_items(&self, value: Value) -> (Kind, &[Value]) {
        match value {
            Value::Local(id) => {
                let object = &self.heap.objects[id as usize];
                (object.kind, &object.items)
            }
            Value::Stored(id) => (self.program.store.kind(id), self.program.store.items(id)),
            _ => (Kind::Scalar, &[]),
        }
    }

    #[inline]
    pub fn object(&self, value: Value) -> Option<&Object> {
        if let Value::Local(id) = value { Some(&self.heap.objects[id as usize]) } else { None }
    }

    #[inline]
    pub fn missing(&self, dict: Value) -> Missing {
        self.object(dict).map_or(Missing::Raises, |object| object.missing)
    }

    /// Ends the run for a `Counter` or `defaultdict`, of which only the basic operations are compiled.
    pub fn expect_plain(&mut self, value: Value) -> Step<()> {
        if self.missing(value) == Missing::Raises {
            return Ok(());
        }
        self.fall_back("this use of a Counter or defaultdict is not compiled")
    }

    #[inline]
    pub fn copy_items(&mut self, value: Value) -> Vec<Value> {
        let mut copy = self.heap.take_vec();
        copy.extend_from_slice(self.items(value));
        copy
    }

    /// Returns a container for a change.
    pub fn change(&mut self, container: Value) -> Step<&mut Object> {
        let Value::Local(id) = container else { return self.fall_back("it changes a constant") };
        let object = &self.heap.objects[id as usize];
        self.run.changes += 1;
        self.run.oldest_change = self.run.oldest_change.min(id as usize);
        if let Some(origin) = object.origin {
            self.run.oldest_change = 0;
            if object.changed_in != self.run.number {
                let (order, before) = (object.order, self.copy_items(container));
                self.run.changed.push((id, before, order));
                self.states.touch(origin.variable);
                let mut next = Some(id);
                while let Some(object) = next.map(|id| &mut self.heap.objects[id as usize]) {
                    (object.dirty_in, next) =
                        (self.run.number, object.origin.and_then(|origin| origin.parent));
                }
            }
        }
        let object = &mut self.heap.objects[id as usize];
        (object.changed_in, object.version) = (self.run.number, object.version.wrapping_add(1));
        Ok(object)
    }

    /// Notes an effect other than a change to an object, such as an assignment or a choice.
    pub fn note_effect(&mut self) {
        self.run.changes += 1;
        self.run.oldest_change = 0;
    }

    /// Converts an index or a count, which may be a member of an `IntEnum`.
    pub fn expect_int(&mut self, value: Value) -> Step<i64> {
        let plain = if let Value::Atom(id) = value { self.program.atom(id).plain } else { value };
        plain.as_int().map_or_else(|| self.raise(), |number| Ok(i64::from(number)))
    }

    #[inline]
    pub fn class_of(&mut self, value: Value) -> Step<u32> {
        let known = match (value, self.kind(value)) {
            (Value::Atom(id), _) => return Ok(self.program.atom(id).class),
            (_, Kind::NamedTuple(class) | Kind::Record(class) | Kind::MutableRecord(class)) => {
                return Ok(class);
            }
            (Value::NONE, _) => Known::NoneType,
            (Value::FALSE | Value::TRUE, _) => Known::Bool,
            (Value::Int(_), _) => Known::Int,
            (Value::Text(_), _) => Known::Str,
            (_, Kind::Tuple) => Known::Tuple,
            (_, Kind::List) => Known::List,
            (_, Kind::Deque) => Known::Deque,
            (_, Kind::Dict) => self.expect_plain(value).map(|()| Known::Dict)?,
            (_, Kind::Set) => Known::Set,
            (_, Kind::FrozenSet) => Known::FrozenSet,
            (_, Kind::Range) => Known::Range,
            _ => return self.fall_back("it needs the class of a function, view or iterator"),
        };
        Ok(self.program.known(known))
    }
}
