//! The items and methods of lists, deques, sets, dicts and records. An omitted argument is `ABSENT`.

use super::machine::*;
use super::memory::*;
use super::{Miss, Outcome};

fn require(condition: bool) -> Outcome<()> {
    if condition { Ok(()) } else { Err(Miss::Unknown) }
}

impl Machine {
    /// Returns a container, after checking its class. A set may be frozen.
    pub fn expect(&mut self, object: Word, head: Word) -> Outcome {
        let (kind, wanted) = (self.memory.kind(object), Kind::of(head));
        require(kind == wanted || kind.is_set() && wanted.is_set()).map(|()| object)
    }

    /// Checks that items can be added to a set, or else to a list or deque.
    pub fn expect_changeable(&mut self, holder: Word, is_set: Word) -> Outcome {
        let kind = self.memory.kind(holder);
        require(if is_set == 0 { matches!(kind, Kind::List | Kind::Deque) } else { kind == Kind::Set })?;
        self.touch(holder).map(|()| NONE)
    }

    /// Returns a new set with the members of a frozen one.
    pub fn thaw_set(&mut self, set: Word) -> Outcome {
        require(self.memory.kind(set) == Kind::FrozenSet)?;
        self.convert(set, Kind::Set.head())
    }

    pub fn seal(&mut self, object: Word) -> Outcome {
        self.touch(object)?;
        self.memory.set(object + HOME, SEALED);
        Ok(object)
    }

    pub fn length(&mut self, object: Word) -> Outcome {
        require(self.memory.head(object) & ITERABLE != 0 || self.memory.kind(object) == Kind::Text)?;
        Ok(self.memory.len(object) as Word)
    }

    /// Implements a call such as `list(source)` or `frozenset(source)`. A dict is only made from a dict.
    pub fn convert(&mut self, source: Word, head: Word) -> Outcome {
        let (memory, from, kind) = (self.memory, self.memory.head(source), Kind::of(head));
        require(from & ITERABLE != 0 && (kind != Kind::Dict || Kind::of(from) == Kind::Dict))?;
        let source = if kind == Kind::Tuple { self.arrange(source)? } else { source };
        let result = if stride(from) == stride(head) && (!kind.is_set() || Kind::of(from).is_set()) {
            self.create(head | memory.order_flag(source), memory.items(source), 2)?
        } else {
            let result = self.create(head | memory.order_flag(source), &[], memory.len(source))?;
            self.add_members(result, source)?;
            result
        };
        if head & MUTABLE == 0 { self.finish_object(head, result) } else { Ok(result) }
    }

    /// Adds the members of any container to a set or sequence that is new or touched.
    pub fn add_members(&mut self, target: Word, source: Word) -> Outcome {
        let memory = self.memory;
        require(memory.head(source) & ITERABLE != 0 && target != NONE)?;
        let (is_set, is_unordered) = (memory.kind(target).is_set(), memory.has_open_order(source));
        let (len, stride) = (memory.len(source), stride(memory.head(source)));
        for position in 0..len {
            let member = memory.items(source)[position * stride];
            match if is_set { memory.find_key(target, member)? } else { None } {
                None => _ = self.push(target, &[member])?,
                // Of two equal members, a set keeps the first.
                Some(at) if is_unordered && memory.items(target)[at] != member => return Err(Miss::Order),
                Some(_) => {}
            }
        }
        self.add_flag(target, memory.order_flag(source));
        Ok(NONE)
    }

    pub fn copy(&mut self, object: Word) -> Outcome {
        let kind = self.memory.kind(object);
        require(matches!(kind, Kind::List | Kind::Deque | Kind::Set | Kind::FrozenSet | Kind::Dict))?;
        self.convert(object, kind.head())
    }

    // -- records

    /// Returns the tuple or record of the first `count` operands.
    pub fn build(&mut self, head: Word, count: Word) -> Outcome {
        let items = std::ptr::slice_from_raw_parts_mut(self.operands.as_mut_ptr(), count as usize);
        // SAFETY: the generated code has checked the count, and `finish` does not use the operands.
        self.finish(head, unsafe { &mut *items })
    }

    /// Makes the fields of a record the operands, for `replace`.
    pub fn load_operands(&mut self, record: Word) -> Outcome {
        let items = self.memory.items(record);
        self.operands.get_mut(..items.len()).ok_or(Miss::TooLarge)?.copy_from_slice(items);
        Ok(NONE)
    }

    /// Returns a record of the same class as this one, with the operands as its fields.
    pub fn rebuild(&mut self, record: Word) -> Outcome {
        let (head, len) = (self.memory.head(record), self.memory.len(record));
        let is_record = matches!(Kind::of(head), Kind::Tuple | Kind::Record | Kind::MutableRecord);
        require(is_record && len <= MAX_OPERANDS && self.miss.is_none())?;
        self.build(head, len as Word)
    }

    pub fn set_field(&mut self, record: Word, position: Word, value: Word) -> Outcome {
        require(self.memory.kind(record) == Kind::MutableRecord)?;
        self.touch(record)?;
        *self.items_mut(record).get_mut(position as usize).ok_or(Miss::Unknown)? = value;
        Ok(NONE)
    }

    // -- items

    fn locate(&self, sequence: Word, index: Word) -> Outcome<usize> {
        let (index, len) = (to_number(index).ok_or(Miss::Unknown)?, self.memory.len(sequence) as i32);
        require((-len..len).contains(&index))?;
        Ok((if index < 0 { index + len } else { index }) as usize)
    }

    /// Returns the position that a bound of a slice stands for.
    fn clamp(&self, sequence: Word, bound: Word, default: usize) -> Outcome<usize> {
        if bound == NONE {
            return Ok(default);
        }
        let (bound, len) = (to_number(bound).ok_or(Miss::Unknown)?, self.memory.len(sequence) as i32);
        Ok((if bound < 0 { bound + len } else { bound }).clamp(0, len) as usize)
    }

    /// Prepares a change of a list or deque that depends on the order of its items.
    fn touch_sequence(&mut self, sequence: Word) -> Outcome<()> {
        require(matches!(self.memory.kind(sequence), Kind::List | Kind::Deque))?;
        if self.memory.has_open_order(sequence) { Err(Miss::Order) } else { self.touch(sequence) }
    }

    pub fn get_item(&mut self, holder: Word, index: Word) -> Outcome {
        let memory = self.memory;
        if memory.kind(holder) == Kind::Dict {
            return Ok(memory.items(holder)[memory.find_key(holder, index)?.ok_or(Miss::Unknown)? + 1]);
        }
        require(memory.kind(holder).is_sequence())?;
        Ok(memory.items(self.arrange(holder)?)[self.locate(holder, index)?])
    }

    pub fn set_item(&mut self, holder: Word, index: Word, value: Word) -> Outcome {
        if self.memory.kind(holder) != Kind::Dict {
            self.touch_sequence(holder)?;
            self.items_mut(holder)[self.locate(holder, index)?] = value;
            return Ok(NONE);
        }
        self.touch(holder)?;
        match self.memory.find_key(holder, index)? {
            Some(at) => self.items_mut(holder)[at + 1] = value,
            None => _ = self.push(holder, &[index, value])?,
        }
        Ok(NONE)
    }

    pub fn get_slice(&mut self, sequence: Word, start: Word, end: Word) -> Outcome {
        let (memory, kind) = (self.memory, self.memory.kind(sequence));
        require(matches!(kind, Kind::List | Kind::Tuple))?;
        let (start, end) =
            (self.clamp(sequence, start, 0)?, self.clamp(sequence, end, memory.len(sequence))?);
        if end.saturating_sub(start) == memory.len(sequence) {
            return self.convert(sequence, kind.head());
        }
        let items = &memory.items(self.arrange(sequence)?)[start..end.max(start)];
        let slice = self.create(kind.head(), items, 2)?;
        if kind == Kind::Tuple { self.finish_object(kind.head(), slice) } else { Ok(slice) }
    }

    /// Replaces a slice of a list by the members of a container.
    pub fn set_slice(&mut self, list: Word, start: Word, end: Word, source: Word) -> Outcome {
        self.expect(list, Kind::List.head())?;
        self.touch_sequence(list)?;
        let len = self.memory.len(list);
        let start = self.clamp(list, start, 0)?;
        let end = self.clamp(list, end, len)?.max(start);
        self.add_members(list, source)?;
        self.items_mut(list)[end..].rotate_left(len - end);
        self.remove_entries(list, start, end);
        Ok(NONE)
    }

    /// Returns the items of a container that is unpacked to `count` targets, as a sequence.
    pub fn unpack(&mut self, source: Word, count: Word) -> Outcome {
        let memory = self.memory;
        require(memory.len(source) == count as usize)?;
        self.list_in_order(source)
    }

    /// Returns a sequence with the members of a container, in a definite order. It may be the container.
    pub fn list_in_order(&mut self, source: Word) -> Outcome {
        require(self.memory.head(source) & ITERABLE != 0)?;
        let source = self.arrange(source)?;
        if self.memory.kind(source).is_sequence() {
            Ok(source)
        } else {
            self.convert(source, Kind::List.head())
        }
    }

    // -- methods

    pub fn append(&mut self, sequence: Word, item: Word) -> Outcome {
        require(matches!(self.memory.kind(sequence), Kind::List | Kind::Deque))?;
        self.touch(sequence)?;
        self.push(sequence, &[item])
    }

    pub fn extend(&mut self, sequence: Word, source: Word) -> Outcome {
        require(matches!(self.memory.kind(sequence), Kind::List | Kind::Deque))?;
        self.touch(sequence)?;
        self.add_members(sequence, source)
    }

    pub fn insert(&mut self, sequence: Word, index: Word, item: Word) -> Outcome {
        self.touch_sequence(sequence)?;
        require(index != NONE)?;
        let position = self.clamp(sequence, index, 0)?;
        self.push(sequence, &[item])?;
        self.items_mut(sequence)[position..].rotate_right(1);
        Ok(NONE)
    }

    /// Gives a list the items of another, whose order is definite.
    pub fn replace_items(&mut self, list: Word, source: Word) -> Outcome {
        self.expect(list, Kind::List.head())?;
        self.clear(list)?;
        self.add_members(list, source)
    }

    pub fn reverse(&mut self, sequence: Word) -> Outcome {
        require(matches!(self.memory.kind(sequence), Kind::List | Kind::Deque))?;
        self.touch(sequence)?;
        self.items_mut(sequence).reverse();
        self.set_len(sequence, self.memory.len(sequence));
        Ok(NONE)
    }

    pub fn add(&mut self, set: Word, member: Word) -> Outcome {
        require(self.memory.kind(set) == Kind::Set)?;
        self.touch(set)?;
        if self.memory.find_key(set, member)?.is_none() { self.push(set, &[member]) } else { Ok(NONE) }
    }

    pub fn discard(&mut self, set: Word, member: Word) -> Outcome {
        require(self.memory.kind(set) == Kind::Set)?;
        self.touch(set)?;
        if let Some(at) = self.memory.find_key(set, member)? {
            self.remove_entries(set, at, at + 1);
        }
        Ok(NONE)
    }

    pub fn remove(&mut self, holder: Word, item: Word) -> Outcome {
        if self.memory.kind(holder) == Kind::Set {
            require(self.memory.find_key(holder, item)?.is_some())?;
            return self.discard(holder, item);
        }
        let position = self.index(holder, item)?;
        self.delete_item(holder, position).map(|_| NONE)
    }

    /// Removes an item or entry, and returns its value.
    pub fn delete_item(&mut self, holder: Word, index: Word) -> Outcome {
        let position = if self.memory.kind(holder) == Kind::Dict {
            self.touch(holder)?;
            self.memory.find_key(holder, index)?.ok_or(Miss::Unknown)? / 2
        } else {
            self.touch_sequence(holder)?;
            self.locate(holder, index)?
        };
        let value = self.memory.items(holder)[(position + 1) * stride(self.memory.head(holder)) - 1];
        self.remove_entries(holder, position, position + 1);
        Ok(value)
    }

    pub fn pop(&mut self, holder: Word, index: Word, default: Word) -> Outcome {
        match (self.memory.kind(holder), index, default) {
            (Kind::List | Kind::Deque, ABSENT, _) => self.delete_item(holder, -1),
            (Kind::Set, ABSENT, _) => {
                let member = self.arrange(holder).map(|set| self.memory.items(set).first())?;
                let member = *member.ok_or(Miss::Unknown)?;
                self.discard(holder, member).map(|_| member)
            }
            (_, ABSENT, _) => Err(Miss::Unknown),
            (Kind::List | Kind::Dict, _, ABSENT) => self.delete_item(holder, index),
            (Kind::Dict, ..) if self.memory.contains(holder, index)? => self.delete_item(holder, index),
            (Kind::Dict, ..) => self.touch(holder).map(|()| default),
            _ => Err(Miss::Unknown),
        }
    }

    pub fn clear(&mut self, holder: Word) -> Outcome {
        require(matches!(self.memory.kind(holder), Kind::List | Kind::Deque | Kind::Set | Kind::Dict))?;
        self.touch(holder)?;
        self.set_len(holder, 0);
        self.memory.set(holder + HEAD, self.memory.kind(holder).head());
        Ok(NONE)
    }

    pub fn get(&mut self, dict: Word, key: Word, default: Word) -> Outcome {
        require(self.memory.kind(dict) == Kind::Dict)?;
        Ok(self.memory.find_key(dict, key)?.map_or(default, |at| self.memory.items(dict)[at + 1]))
    }

    /// Adds the members of any container to a set, or the entries of a dict to a dict.
    pub fn update(&mut self, holder: Word, source: Word) -> Outcome {
        let memory = self.memory;
        self.touch(holder)?;
        if memory.kind(holder) == Kind::Set {
            return self.add_members(holder, source);
        }
        require(memory.kind(holder) == Kind::Dict && memory.kind(source) == Kind::Dict)?;
        for position in 0..memory.len(source) {
            let entry = &memory.items(source)[2 * position..];
            self.set_item(holder, entry[0], entry[1])?;
        }
        self.add_flag(holder, memory.order_flag(source));
        Ok(NONE)
    }

    pub fn index(&mut self, sequence: Word, item: Word) -> Outcome {
        require(self.memory.kind(sequence).is_sequence())?;
        let sequence = self.arrange(sequence)?;
        Ok(self.memory.find_item(sequence, item)?.ok_or(Miss::Unknown)? as Word)
    }

    pub fn count(&mut self, sequence: Word, item: Word) -> Outcome {
        let memory = self.memory;
        require(memory.kind(sequence).is_sequence())?;
        memory.members(sequence).map(|member| memory.equal(member, item).map(Word::from)).sum()
    }

    // -- sorting. Its input is a new list of items, or of keys and items.

    /// Sorts the input, and returns whether there is a tie between different items.
    fn sort_entries(&mut self, input: Word, is_reversed: bool) -> Outcome<bool> {
        let (memory, items, stride) = (self.memory, self.items_mut(input), stride(self.memory.head(input)));
        let mut has_tie = false;
        for next in (stride..items.len()).step_by(stride) {
            for position in (stride..=next).rev().step_by(stride) {
                let order = memory.compare(items[position], items[position - stride])?;
                has_tie |= order.is_eq() && items[position + stride - 1] != items[position - 1];
                if !(if is_reversed { order.is_gt() } else { order.is_lt() }) {
                    break;
                }
                (position..position + stride).for_each(|at| items.swap(at, at - stride));
            }
        }
        Ok(has_tie)
    }

    pub fn sort(&mut self, mut input: Word, is_reversed: Word) -> Outcome {
        let (memory, is_reversed) = (self.memory, to_number(is_reversed).ok_or(Miss::Unknown)? != 0);
        require(input != NONE)?;
        if self.sort_entries(input, is_reversed)? && memory.has_open_order(input) {
            input = self.arrange(input)?;
            self.sort_entries(input, is_reversed)?;
        }
        let (result, stride) =
            (self.create(Kind::List.head(), &[], memory.len(input))?, stride(memory.head(input)));
        for entry in memory.items(input).chunks_exact(stride) {
            self.push(result, &entry[stride - 1..])?;
        }
        Ok(result)
    }

    /// Implements `min` and `max`.
    pub fn select_extreme(&mut self, input: Word, is_max: Word, default: Word) -> Outcome {
        let (memory, stride, is_max) = (self.memory, stride(self.memory.head(input)), is_max != 0);
        if memory.len(input) == 0 {
            return require(default != ABSENT).map(|()| default);
        }
        // In an open order, Python may compare any two of the keys, and that must not raise.
        if memory.has_open_order(input) {
            self.sort_entries(input, is_max)?;
        }
        let mut entries = memory.items(input).chunks_exact(stride);
        let (mut best, mut has_tie) = (entries.next().ok_or(Miss::Unknown)?, false);
        for entry in entries {
            let order = memory.compare(entry[0], best[0])?;
            if order.is_eq() {
                has_tie |= entry[stride - 1] != best[stride - 1];
            } else if order.is_gt() == is_max {
                (best, has_tie) = (entry, false);
            }
        }
        if has_tie && memory.has_open_order(input) {
            let arranged = self.arrange(input)?;
            return self.select_extreme(arranged, Word::from(is_max), default);
        }
        Ok(best[stride - 1])
    }
}
