//! `Worker`: one thread's runs of compiled trees, with its cache of their results.

use smallvec::SmallVec;

use super::choices::Decisions;
use super::commit::{Fact, NEW_MEMBER, Writes};
use super::loops::DEPENDS_ON_ORDER;
use super::machine::{Machine, Memory, Step, Stop};
use super::program::{Entry, Program, Question, Reason, Received, Returns, Start};
use super::value::{Kind, Store, Value};
use crate::rules::{DirectResult, Leaf, Memo, MemoNode, Outcome, Picks, Read, RuleSet};
use crate::search::DirectCall;

/// How many runs a call may repeat with other orders of sets: this many, and `REPEATS_PER_BRANCH` for each
/// combination of choices. With more, CPython would be faster.
const FIRST_REPEATS: usize = 48;
const REPEATS_PER_BRANCH: usize = 2;
/// A call with more combinations of choices is left to CPython, which can be interrupted.
const MAX_BRANCHES: usize = 100_000;
/// A run and a commit count as this many steps.
const RUN_STEPS: u32 = 4;
const COMMIT_STEPS: u32 = 12;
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

pub type Branches = Vec<(Picks, Ending)>;

#[derive(Clone, Copy, PartialEq)]
pub struct Fallback {
    pub reason: Reason,
    pub location: u32,
}

pub enum Reply {
    /// This many results have been appended.
    Final(usize),
    /// The enabled branches, and the new facts. It has drafts, or needs new numbers.
    Pending(Branches, Vec<u64>),
    Question(Question),
    Fallback(Fallback),
}

#[derive(Default)]
pub struct Worker {
    memory: Memory,
    memo: Memo,
    /// The memo has a fallback as `Leaf::Raised`, with its position here.
    fallbacks: Vec<Fallback>,
    /// These two only keep their memory.
    branches: Branches,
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

    /// Returns what the last reply depends on, if that was final.
    pub fn reads(&self) -> &[Read] {
        &self.memory.states.reads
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
            Some(&Some(Err(reason))) => return Reply::Fallback(Fallback { reason, location: 0 }),
            _ => return Reply::Question(Question::Entry),
        };
        let (states, first, step) =
            (&mut self.memory.states, results.len(), call.step.map(|(outcome, _)| outcome));
        if self.memo.len() + states.versions.len() + states.selections.count_entries() > MAX_CACHED {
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
        states.reads.clear();
        while let Some(MemoNode::Branch(read, id)) = node {
            states.reads.push(read);
            node = self.memo.follow(id, states.version(program, read));
        }
        if let Some(MemoNode::End(reply)) = node {
            self.memo.reuse(call.tree, step, reply, results);
            let Leaf::Raised(position) = results[first].leaf else {
                return Reply::Final(results.len() - first);
            };
            results.truncate(first);
            return Reply::Fallback(self.fallbacks[position as usize]);
        }
        states.begin_call();
        states.reads.extend(entry.slots.iter().copied().map(Read::Slot));
        let numbers = if entry.slots.is_empty() { Picks::new() } else { self.read_numbers(&entry.slots) };
        let Some(start) = entry.starts.get(&numbers) else { return Reply::Question(Question::Start) };
        let (mut machine, branches) = (Machine::new(program, &mut self.memory), &mut self.branches);
        branches.clear();
        machine.run.facts.clear();
        (machine.run.steps, machine.run.repeats, machine.heap.created_items) = (0, 0, 0);
        if let Some(start) = start
            && machine.run_call(entry, start, branches).is_err()
        {
            let reply = machine.explain();
            self.cache_fallback(program, call, &reply);
            return reply;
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
        self.cache(program, call.tree, &results[first..]);
        Reply::Final(results.len() - first)
    }

    #[inline]
    fn cache(&mut self, program: &Program, tree: u32, results: &[DirectResult]) {
        if self.memo.wants(tree) {
            let (states, mut path) = (&mut self.memory.states, SmallVec::<(Read, u32), 16>::new());
            for position in 0..states.reads.len() {
                path.push((states.reads[position], states.version(program, states.reads[position])));
            }
            self.memo.add(tree, &path, results, self.memory.run.steps);
        }
    }

    /// CPython has a memo too, so another try could take longer than its reply.
    #[cold]
    fn cache_fallback(&mut self, program: &Program, call: DirectCall, reply: &Reply) {
        let &Reply::Fallback(fallback) = reply else { return };
        if fallback.reason == Reason::Fixed(NEW_MEMBER) {
            return; // the member will have a slot
        }
        let position = self.fallbacks.iter().position(|&known| known == fallback).unwrap_or_else(|| {
            self.fallbacks.push(fallback);
            self.fallbacks.len() - 1
        });
        self.cache(program, call.tree, &[call.result(Picks::new(), Leaf::Raised(position as u32))]);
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
                Reply::Fallback(Fallback { reason, location: self.run.location })
            }
        }
    }

    /// Runs all branches, with unordered sequences if those suffice.
    #[inline]
    fn run_call(&mut self, entry: &Entry, start: &Start, branches: &mut Branches) -> Step<()> {
        (self.run.allows_unordered_sequences, self.run.has_unordered_sequences) = (true, false);
        loop {
            let ran = self.run_branches(entry, start, branches);
            let is_temporary = self.run.stop == Stop::Question
                || (self.run.stop == Stop::Fallback && self.run.reason == Some(Reason::Fixed(NEW_MEMBER)));
            if ran.is_ok() || is_temporary || !self.run.has_unordered_sequences {
                return ran;
            }
            (self.run.allows_unordered_sequences, self.run.has_unordered_sequences) = (false, false);
            self.run.repeats = 0;
            self.run.facts.clear();
            branches.clear();
        }
    }

    /// Runs a method for each combination of its choices, and appends the enabled ones.
    #[inline]
    fn run_branches(&mut self, entry: &Entry, start: &Start, branches: &mut Branches) -> Step<()> {
        self.run.prefix.truncate(0);
        self.free_objects();
        let is_large =
            self.heap.objects.len() > SMALL_HEAP + 2 * self.states.thawed_count.min(SMALL_HEAP * 8);
        if is_large || self.run.number > u32::MAX / 2 {
            self.heap.truncate(0);
            self.states.forget_objects();
            self.run.number = 0;
        }
        if let Received::Batch(inbox) = &start.received {
            (self.run.location, self.run.first_object) =
                (0, self.heap.objects.len() - self.states.thawed_count);
            self.list_batches(inbox)?;
        }
        self.run.choices.picks.clear();
        self.run.tries_all_orders = false;
        for branch in 0..MAX_BRANCHES {
            let count = branches.len();
            self.run.orders.picks.clear();
            match self.run_once(entry, start, branches) {
                Ok(()) if self.run.orders.arities.is_empty() => {}
                first => self.try_other_orders(first, (entry, start), (branches, count), branch)?,
            }
            if !self.run.choices.advance() {
                return Ok(());
            }
            self.run.prefix.truncate(self.run.choices.picks.len());
            self.free_objects();
        }
        self.fall_back("the run is very long")
    }

    /// After the `first` run with the current choices, repeats it with the other orders of its sets.
    /// `branches` has had `count` before it.
    #[inline(never)]
    fn try_other_orders(
        &mut self,
        first: Step<()>,
        (entry, start): (&Entry, &Start),
        (branches, count): (&mut Branches, usize),
        branch: usize,
    ) -> Step<()> {
        let mut ran = first.and_then(|()| {
            let (arities, mut other) = (self.run.choices.arities.clone(), Branches::new());
            while self.run.orders.advance() {
                self.run.repeats += 1;
                other.clear();
                if self.run.repeats > FIRST_REPEATS + REPEATS_PER_BRANCH * branch
                    || self.run_once(entry, start, &mut other).map(|()| other != branches[count..])?
                    || self.run.choices.arities != arities
                {
                    self.run.location = self.run.ordered_at;
                    return self.fall_back(DEPENDS_ON_ORDER);
                }
            }
            Ok(())
        });
        if ran.is_err() && self.run.stop == Stop::NeedsOrders && !self.run.tries_all_orders {
            self.run.tries_all_orders = true;
            self.run.prefix.truncate(0);
            self.run.orders.picks.clear();
            branches.truncate(count);
            ran = self.run_once(entry, start, branches);
            return self.try_other_orders(ran, (entry, start), (branches, count), branch);
        }
        ran
    }

    /// Appends the branch, unless it is disabled.
    fn run_once(&mut self, entry: &Entry, start: &Start, branches: &mut Branches) -> Step<()> {
        let run = &mut *self.run;
        (run.pinned, run.call_depth, run.location, run.coverage) = (0, 0, 0, 0);
        (run.number, run.first_object) = (run.number + 1, self.heap.objects.len() - self.states.thawed_count);
        run.steps += RUN_STEPS;
        run.stack.clear();
        run.taken.clear();
        run.sent.clear();
        run.events.clear();
        run.network_views.clear();
        run.prefix.rewind();
        run.choices.arities.clear();
        run.orders.arities.clear();
        let returned = self.call_start(start);
        let is_disabled = self.is_disabled(&returned) && entry.returns == Returns::Nothing;
        let result = if is_disabled { Ok(1) } else { self.add_branch(returned, entry, branches) };
        let ended = result.and_then(|result| {
            let covered = (self.run.coverage, u64::from(entry.method) << 32 | u64::from(result));
            if Some(covered) != self.run.covered && !self.note_fact(Fact::Covered, covered.0, covered.1) {
                self.run.covered = Some(covered);
            }
            if self.run.changed.is_empty() { Ok(()) } else { self.note_changes() }
        });
        self.undo();
        ended
    }

    #[inline]
    fn call_start(&mut self, start: &Start) -> Step {
        let received = match start.received {
            Received::Nothing => return self.call(start.function, &start.arguments, &[]),
            Received::Message(message) => {
                self.take(message);
                self.unseal(message)?
            }
            Received::Duplicate { message, budget } => {
                let Value::Int(remaining) = self.read_variable(budget)? else { return self.raise() };
                self.require(Value::from(remaining > 0))?;
                self.assign_variable(budget, Value::Int(remaining - 1))?;
                self.unseal(message)?
            }
            Received::Batch(_) => self.take_batch()?,
        };
        let [model, node] = start.arguments[..] else { unreachable!("a handler has a model and a node") };
        self.call(start.function, &[model, node, received], &[])
    }

    /// Returns a number for the kind of result. That of a disabled step is 1.
    #[inline(never)]
    fn add_branch(&mut self, returned: Step, entry: &Entry, branches: &mut Branches) -> Step<u32> {
        let (ending, result) = match (returned, entry.returns) {
            (Ok(Value::NONE), Returns::Nothing) => {
                self.run.steps += COMMIT_STEPS;
                (Ending::Effects(self.commit()?, self.list_messages()?), 0)
            }
            (Err(stopped), _) if self.run.stop != Stop::Disabled => return Err(stopped),
            (Ok(_), Returns::Nothing) | (Err(_), _) => return self.raise(),
            (Ok(result), returns) => {
                let leaf = self.encode_result(result, returns)?;
                (Ending::Leaf(Leaf::Outcome(leaf)), leaf + 2)
            }
        };
        let Decisions { picks, arities } = &self.run.choices;
        let picks = (0..arities.len()).map(|choice| picks.get(choice).copied().unwrap_or(0));
        branches.push((picks.collect(), ending));
        Ok(result)
    }

    fn list_messages(&mut self) -> Step {
        if self.run.taken.is_empty() && self.run.sent.is_empty() && self.run.events.is_empty() {
            return Ok(Value::NONE);
        }
        if !self.run.orders.arities.is_empty() {
            self.sort_sent()?;
        }
        let mut messages = SmallVec::<Value, 8>::from(&self.run.taken[..]);
        messages.push(Value::NONE);
        messages.extend_from_slice_copy(&self.run.sent);
        messages.extend_from_slice_copy(&self.run.events);
        Ok(self.find_or_draft(Kind::Tuple, &mut messages))
    }

    fn encode_result(&mut self, result: Value, returns: Returns) -> Step<u32> {
        let has_only_read = self.states.touched.is_empty()
            && self.run.sent.is_empty()
            && self.run.events.is_empty()
            && self.run.choices.arities.is_empty();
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
