//! `Worker`: one thread's runs of compiled trees, with its cache of their results.

use super::commit::{Fact, Writes};
use super::loops::DEPENDS_ON_ORDER;
use super::machine::{Machine, Memory, Step, Stop};
use super::program::{Entry, Program, Question, Reason, Returns, Start};
use super::value::{Kind, Store, Value};
use crate::model::rules::{DirectResult, Leaf, Memo, MemoNode, Outcome, Picks, Read, RuleSet};
use crate::model::search::DirectCall;

/// How many runs a call may repeat with other orders of sets: this many, and `REPEATS_PER_BRANCH` for each
/// combination of choices. With more, CPython would be faster.
const FIRST_REPEATS: usize = 48;
const REPEATS_PER_BRANCH: usize = 2;
/// A call with more combinations of choices is left to CPython, which can be interrupted.
const MAX_BRANCHES: usize = 100_000;
/// The result of a call with fewer steps is not cached, since a lookup would take as long.
const MIN_CACHED_STEPS: u32 = 12;
/// The most entries of the cache, which then takes about 30 MB.
const MAX_CACHED: usize = 500_000;
/// The heap is cleared when it has this many objects, besides twice the thawed ones.
const SMALL_HEAP: usize = 512;

#[derive(PartialEq)]
pub enum Ending {
    Leaf(Leaf),
    /// The writes of a step, and its key for `Program::messages`, or `None`.
    Effects(Writes, Value),
}

pub struct Fallback {
    pub reason: Reason,
    pub location: u32,
    /// The runs that the call has repeated with other orders of sets.
    pub repeats: usize,
}

pub enum Reply {
    /// This many results have been appended.
    Final(usize),
    /// The enabled branches, and the new facts. It has drafts, or needs new numbers.
    Pending(Vec<(Picks, Ending)>, Vec<u64>),
    Question(Question),
    Fallback(Fallback),
}

#[derive(Default)]
pub struct Worker {
    memory: Memory,
    memo: Memo,
    /// These two only keep their memory.
    branches: Vec<(Picks, Ending)>,
    outcome: Outcome,
}

impl Worker {
    pub fn drafts(&self) -> &Store {
        &self.memory.drafts
    }

    pub fn clear_drafts(&mut self) {
        self.memory.drafts.clear();
    }

    /// Returns the numbers in some slots of the loaded state.
    pub fn read_numbers(&self, slots: &[u32]) -> Picks {
        slots.iter().map(|&slot| self.memory.states.current.numbers[slot as usize]).collect()
    }

    pub fn reply(
        &mut self,
        program: &Program,
        rules: &RuleSet,
        call: DirectCall,
        results: &mut Vec<DirectResult>,
    ) -> Reply {
        let entry = match program.entries.get(call.tree as usize) {
            Some(Some(Ok(entry))) => entry,
            Some(&Some(Err(reason))) => return Reply::Fallback(Fallback { reason, location: 0, repeats: 0 }),
            _ => return Reply::Question(Question::Entry),
        };
        let (states, first, step) =
            (&mut self.memory.states, results.len(), call.step.map(|(outcome, _)| outcome));
        if self.memo.len() + states.versions.len() > MAX_CACHED {
            self.memo = Memo::default();
            states.forget_versions();
        }
        states.has_other = call.step.is_some();
        if !states.current.load(program, call.step.map_or(call.state, |(_, after)| after))
            || (states.has_other && !states.other.load(program, call.state))
        {
            return Reply::Question(Question::Slots);
        }
        let mut node = self.memo.root(call.tree);
        while let Some(MemoNode::Branch(read, id)) = node {
            node = self.memo.follow(id, states.version(program, read));
        }
        if let Some(MemoNode::End(reply)) = node {
            self.memo.reuse(call.tree, step, reply, results);
            return Reply::Final(results.len() - first);
        }
        states.begin_call();
        states.reads.extend(entry.slots.iter().copied().map(Read::Slot));
        let numbers = if entry.slots.is_empty() { Picks::new() } else { self.read_numbers(&entry.slots) };
        let Some(start) = entry.starts.get(&numbers) else { return Reply::Question(Question::Start) };
        let (mut machine, branches) = (Machine::new(program, &mut self.memory), &mut self.branches);
        branches.clear();
        machine.run.facts.clear();
        (machine.run.steps, machine.run.repeats) = (0, 0);
        if let Some(start) = start {
            if machine.run_branches(entry, start, branches).is_err() {
                return machine.explain();
            }
        }
        let mut is_final = machine.run.facts.is_empty();
        for (picks, ending) in branches.iter() {
            match find_leaf(program, rules, ending, &mut self.outcome).filter(|_| is_final) {
                Some(leaf) => results.push(call.result(picks.clone(), leaf)),
                None => is_final = false,
            }
        }
        if !is_final {
            results.truncate(first);
            return Reply::Pending(std::mem::take(branches), std::mem::take(&mut machine.run.facts));
        }
        if branches.is_empty() {
            results.push(call.result(Picks::new(), Leaf::Disabled));
        }
        if machine.run.steps >= MIN_CACHED_STEPS && self.memo.wants(call.tree) {
            let states = &mut self.memory.states;
            let mut path = smallvec::SmallVec::<[(Read, u32); 16]>::new();
            for position in 0..states.reads.len() {
                path.push((states.reads[position], states.version(program, states.reads[position])));
            }
            self.memo.add(call.tree, &path, &results[first..]);
        }
        Reply::Final(results.len() - first)
    }
}

/// Returns the leaf of a branch, if all that it needs has a number.
fn find_leaf(program: &Program, rules: &RuleSet, ending: &Ending, outcome: &mut Outcome) -> Option<Leaf> {
    let (writes, messages) = match ending {
        Ending::Leaf(leaf) => return Some(*leaf),
        Ending::Effects(writes, messages) => (writes, messages),
    };
    outcome.writes.clear();
    outcome.blind_updates.clear();
    if *messages != Value::NONE {
        outcome.clone_from(program.messages.get(messages)?);
    }
    for write in writes {
        let number =
            if write.value == Value::UNSET { 0 } else { program.find_number(write.slot, write.value)? };
        outcome.writes.extend((number != write.before).then_some((write.slot, number)));
    }
    outcome.writes.sort_unstable();
    // A search can apply an outcome only once a step has had it.
    rules.find_outcome(outcome).ok().filter(|&id| rules.step_outcomes.contains(id)).map(Leaf::Outcome)
}

impl Machine<'_> {
    fn explain(&mut self) -> Reply {
        match self.run.stop {
            Stop::Question => Reply::Question(self.run.question.expect("it has noted the question")),
            _ => {
                let reason = self.run.reason.filter(|_| self.run.stop == Stop::Fallback);
                let reason = reason.unwrap_or(Reason::Fixed(DEPENDS_ON_ORDER));
                Reply::Fallback(Fallback { reason, location: self.run.location, repeats: self.run.repeats })
            }
        }
    }

    /// Runs a method for each combination of its choices, and appends the enabled ones.
    fn run_branches(
        &mut self,
        entry: &Entry,
        start: &Start,
        branches: &mut Vec<(Picks, Ending)>,
    ) -> Step<()> {
        self.run.choices.picks.clear();
        self.run.tries_all_orders = false;
        for branch in 0..MAX_BRANCHES {
            let max_repeats = FIRST_REPEATS + REPEATS_PER_BRANCH * branch;
            let ending = match self.run_in_all_orders(entry, start, max_repeats) {
                Err(_) if self.run.stop == Stop::NeedsOrders => {
                    self.run.tries_all_orders = true;
                    self.run_in_all_orders(entry, start, max_repeats)?
                }
                ending => ending?,
            };
            let choices = &mut self.run.choices;
            choices.picks.resize(choices.arities.len(), 0);
            if ending != Ending::Leaf(Leaf::Disabled) {
                branches.push((choices.picks.as_slice().into(), ending));
            }
            if !choices.advance() {
                return Ok(());
            }
        }
        self.fall_back("the run is very long")
    }

    /// Runs a method with the current choices, once for each order of its unordered sets.
    fn run_in_all_orders(&mut self, entry: &Entry, start: &Start, max_repeats: usize) -> Step<Ending> {
        self.run.orders.picks.clear();
        let first = self.run_once(entry, start)?;
        if self.run.orders.arities.is_empty() {
            return Ok(first);
        }
        let arities = self.run.choices.arities.clone();
        while self.run.orders.advance() {
            self.run.repeats += 1;
            if self.run.repeats > max_repeats
                || self.run_once(entry, start)? != first
                || self.run.choices.arities != arities
            {
                self.run.location = self.run.ordered_at;
                return self.fall_back(DEPENDS_ON_ORDER);
            }
        }
        Ok(first)
    }

    fn run_once(&mut self, entry: &Entry, start: &Start) -> Step<Ending> {
        if self.heap.objects.len() > SMALL_HEAP + 2 * self.states.thawed_count.min(SMALL_HEAP * 8) {
            self.heap.clear();
            self.states.forget_objects();
        }
        let run = &mut *self.run;
        (run.pinned, run.call_depth, run.location, run.coverage) = (0, 0, 0, 0);
        (run.number, run.first_object) = (run.number + 1, self.heap.objects.len() - self.states.thawed_count);
        run.stack.clear();
        run.has_taken = start.taken != Value::NONE;
        run.sent.clear();
        run.network_views.clear();
        run.changed.clear();
        run.choices.arities.clear();
        run.orders.arities.clear();
        let ending = self.call_entry(entry, start);
        self.states.undo();
        ending
    }

    fn call_entry(&mut self, entry: &Entry, start: &Start) -> Step<Ending> {
        let ending = match (self.call(start.function, &start.arguments, &[]), entry.returns) {
            (Ok(Value::NONE), Returns::Nothing) => Ending::Effects(self.commit()?, self.list_messages(start)),
            (Err(stopped), _) if self.run.stop != Stop::Disabled => return Err(stopped),
            (Err(_), Returns::Nothing) => Ending::Leaf(Leaf::Disabled),
            (Ok(_), Returns::Nothing) | (Err(_), _) => return self.raise(),
            (Ok(result), returns) => Ending::Leaf(Leaf::Outcome(self.encode_result(result, returns)?)),
        };
        self.note_changes()?;
        let result = match ending {
            Ending::Leaf(Leaf::Outcome(leaf)) => leaf + 2,
            Ending::Leaf(_) => 1,
            Ending::Effects(..) => 0,
        };
        self.note_fact(Fact::Covered, self.run.coverage, u64::from(entry.method) << 32 | u64::from(result));
        Ok(ending)
    }

    fn list_messages(&mut self, start: &Start) -> Value {
        if start.taken == Value::NONE && self.run.sent.is_empty() {
            return Value::NONE;
        }
        let mut messages = [&[start.taken], self.run.sent.as_slice()].concat();
        self.find_or_draft(Kind::Tuple, &mut messages)
    }

    fn encode_result(&mut self, result: Value, returns: Returns) -> Step<u32> {
        let has_only_read =
            self.states.touched.is_empty() && self.run.sent.is_empty() && self.run.choices.arities.is_empty();
        match (returns, result, self.items(result)) {
            (Returns::Bool(if_true), Value::FALSE | Value::TRUE, _) if has_only_read => {
                Ok(if_true * u32::from(result == Value::TRUE))
            }
            (Returns::Pair, _, &[Value::Special(premise @ 0..2), Value::Special(goal @ 0..2)])
                if has_only_read && self.kind(result).is_tuple() =>
            {
                Ok(2 * premise + goal)
            }
            _ => self.fall_back("a property changes the state, or returns no bool"),
        }
    }
}
