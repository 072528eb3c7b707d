//! Choices, and the orders in which a run may find the entries of a set or dict.
//!
//! A state records no such order, so a run must have the same outcome for all. There are two ways to show it:
//!
//! ```text
//! all(s.up for s in quorum)     The rounds of the loop *commute*: none changes an object that is older than
//!                               the loop, or reads a local of another round. One order then suffices. A
//!                               round that leaves the loop does so only after all rounds, and all that leave
//!                               must agree.
//! for s in quorum: s.term += 1  The run is repeated with each order, and the outcomes are compared.
//! ```
//!
//! The generated code knows about locals. Changes are noticed here, and restart the method.

use super::machine::*;
use super::memory::*;
use super::{Miss, Outcome};

/// The most entries whose orders are all tried.
const MAX_PERMUTED: usize = 6;

/// The options that a run takes at its successive decisions. `advance` goes through all, depth first.
#[derive(Default)]
pub struct Script {
    /// Each is the option, and the number of options.
    pub entries: Vec<(u32, u32)>,
    pub position: usize,
}

impl Script {
    /// A decision has another number of options than before only if an order has had an effect.
    #[inline]
    fn decide(&mut self, count: usize) -> Outcome<usize> {
        if self.position == self.entries.len() {
            self.entries.push((0, count as u32));
        }
        let (option, earlier_count) = self.entries[self.position];
        self.position += 1;
        if earlier_count as usize == count { Ok(option as usize) } else { Err(Miss::Order) }
    }

    /// Returns false after the last combination, and is then empty.
    #[inline]
    pub fn advance(&mut self) -> bool {
        while let Some((option, count)) = self.entries.pop() {
            if option + 1 < count {
                self.entries.push((option + 1, count));
                return true;
            }
        }
        false
    }
}

#[derive(Default)]
pub struct Decisions {
    pub picks: Script,
    pub orders: Script,
    /// The numbers of the loops that have had an effect in this state.
    pub permuted: Vec<Word>,
}

impl Machine {
    /// Returns one of the options, or `ABSENT` if there is none.
    pub fn choose(&mut self, options: Word) -> Outcome {
        let (memory, head) = (self.memory, self.memory.head(options));
        if head & ITERABLE == 0 || self.is_property {
            return Err(Miss::Unknown);
        }
        if self.floor != 0 {
            return Err(self.note_effect());
        }
        match memory.len(options) {
            0 => Ok(ABSENT),
            count => Ok(memory.items(options)[self.decisions.picks.decide(count)? * stride(head)]),
        }
    }

    #[cold]
    pub fn note_effect(&mut self) -> Miss {
        self.decisions.permuted.push(self.memory.get(self.floor - 1));
        Miss::Effect
    }

    /// Returns the object over which a loop iterates. If its rounds are to commute, this raises the floor.
    pub fn open_loop(&mut self, source: Word, number: Word, has_carried_locals: Word) -> Outcome {
        if self.memory.head(source) & ITERABLE == 0 {
            return Err(Miss::Unknown);
        }
        if has_carried_locals != 0 || self.decisions.permuted.contains(&number) {
            return self.arrange(source);
        }
        if self.memory.has_open_order(source) {
            let address = self.allocate(1)?;
            self.memory.set(address, number);
            self.floor = address + 1;
        }
        Ok(source)
    }

    /// Returns a container with a definite order: this one, or a copy in the order that is due.
    pub fn arrange(&mut self, source: Word) -> Outcome {
        let (memory, head, len) = (self.memory, self.memory.head(source), self.memory.len(source));
        if !memory.has_open_order(source) {
            return Ok(source);
        }
        if len > MAX_PERMUTED {
            return Err(Miss::TooManyOrders);
        }
        let copy = self.create(head & !UNORDERED, memory.items(source), 0)?;
        let (items, stride) = (self.items_mut(copy), stride(head));
        for position in 0..len - 1 {
            let other = position + self.decisions.orders.decide(len - position)?;
            (0..stride).for_each(|part| items.swap(position * stride + part, other * stride + part));
        }
        Ok(copy)
    }

    pub fn version(&mut self, object: Word) -> Outcome {
        let is_in_arena = (ARENAS..self.memory.interned).contains(&object);
        Ok(if is_in_arena { self.memory.get(object + VERSION) } else { 0 })
    }

    /// Ends a round of a loop that may have changed its source. `iterated` is the result of `open_loop`.
    pub fn end_round(&mut self, source: Word, iterated: Word, version: Word) -> Outcome {
        let (memory, kind) = (self.memory, self.memory.kind(source));
        // Python iterates over a list by position. Any other container must keep its entries.
        let is_live_list = kind == Kind::List && source == iterated && !memory.has_open_order(source);
        if !is_live_list && self.version(source)? != version {
            return Err(Miss::Unknown);
        }
        if kind == Kind::Dict && source != iterated && iterated != NONE {
            for [key, value] in self.items_mut(iterated).as_chunks_mut().0 {
                *value = self.get_item(source, *key)?;
            }
        }
        Ok(NONE)
    }

    /// Notes that a round leaves a loop by an exit, with a value. `earlier` is the last result, or 0.
    pub fn defer_exit(&mut self, earlier: Word, exit: Word, earlier_value: Word, value: Word) -> Outcome {
        if earlier == 0 || (earlier, earlier_value) == (exit, value) { Ok(exit) } else { Err(Miss::Order) }
    }

    /// Adds an item to the result of a comprehension, which the model's code cannot see yet.
    pub fn collect(&mut self, result: Word, item: Word) -> Outcome {
        if result == NONE {
            return Err(Miss::Unknown);
        }
        let is_unordered = result < self.floor;
        if self.memory.kind(result) != Kind::Set {
            self.add_flag(result, if is_unordered { UNORDERED } else { 0 });
            return self.push(result, &[item]);
        }
        match self.memory.find_key(result, item)? {
            None => self.push(result, &[item]),
            Some(at) if is_unordered && self.memory.items(result)[at] != item => Err(self.note_effect()),
            Some(_) => Ok(NONE),
        }
    }

    /// Like `collect`, for a dict, or for the list of keys and items that `sort` takes.
    pub fn collect_pair(&mut self, result: Word, key: Word, value: Word) -> Outcome {
        if result == NONE {
            return Err(Miss::Unknown);
        }
        let is_unordered = result < self.floor;
        self.add_flag(result, if is_unordered { UNORDERED } else { 0 });
        let is_dict = self.memory.kind(result) == Kind::Dict;
        let Some(at) = (if is_dict { self.memory.find_key(result, key)? } else { None }) else {
            return self.push(result, &[key, value]);
        };
        let entry = &mut self.items_mut(result)[at..at + 2];
        if is_unordered && entry != [key, value] {
            return Err(self.note_effect());
        }
        entry[1] = value;
        Ok(NONE)
    }
}
