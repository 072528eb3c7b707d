//! Lookups, subscripts and slices, and the algebra of sets.
//!
//! Sets and dicts are lists that are searched by hash, since those of a model are small.

use super::code::{Known, Op};
use super::heap::Order;
use super::machine::{Machine, Step};
use super::program::{Equality, Missing};
use super::value::{Kind, Value};

/// CPython searches a larger set or dict faster.
pub const MAX_MEMBERS: usize = 512;
/// The number of items that an entry takes: a set has a member, and a dict has a key and its value.
pub const SET_STRIDE: usize = 1;
pub const DICT_STRIDE: usize = 2;

/// The positions that a slice or a range selects.
#[derive(Clone, Copy)]
pub struct Span {
    pub start: i64,
    pub step: i64,
    pub count: usize,
}

impl Span {
    fn new(start: i64, stop: i64, step: i64) -> Span {
        let distance = if step > 0 { stop - start } else { start - stop };
        Span { start, step, count: ((distance.max(0) + step.abs() - 1) / step.abs()) as usize }
    }

    #[inline]
    pub fn at(self, position: usize) -> i64 {
        self.start + self.step * position as i64
    }
}

impl Machine<'_> {
    pub fn span(&self, range: Value) -> Span {
        let bound =
            |position: usize| i64::from(self.items(range)[position].as_int().expect("it has integers"));
        Span::new(bound(0), bound(1), bound(2))
    }

    pub fn length(&mut self, value: Value) -> Step<usize> {
        Ok(match self.kind(value) {
            Kind::Dict => self.items(value).len() / 2,
            Kind::Keys | Kind::Values | Kind::Items => self.items(self.items(value)[0]).len() / 2,
            Kind::Range => self.span(value).count,
            Kind::InFlight => self.check_network_view(value).map(|()| self.items(value).len())?,
            kind if kind.is_sequence() || kind.is_set() || kind.is_unordered_sequence() => {
                self.items(value).len()
            }
            _ => {
                let length = self.call_known(Known::Len, &[value])?;
                self.expect_int(length)? as usize
            }
        })
    }

    /// Returns the position of a key among the items of a dict. Its value is the next item.
    #[inline]
    fn find_key(&mut self, dict: Value, key: Value) -> Step<Option<usize>> {
        self.find_at(dict, key, DICT_STRIDE, 0)
    }

    #[inline]
    fn find_in_set(&mut self, set: Value, wanted: Value) -> Step<Option<usize>> {
        self.find_at(set, wanted, SET_STRIDE, 0)
    }

    /// Returns the position of a member or key among the items, of which every `stride`th is one.
    ///
    /// `depth` is the nesting of the comparison that this search is part of.
    #[inline]
    pub fn find_at(
        &mut self,
        holder: Value,
        wanted: Value,
        stride: usize,
        depth: u32,
    ) -> Step<Option<usize>> {
        // Among values of these kinds, only the same one is equal.
        let is_simple = |value| match value {
            Value::Atom(id) => self.program.atom(id).equality == Equality::Identity,
            _ => matches!(value, Value::Text(_) | Value::Int(_)),
        };
        let items = self.items(holder);
        if is_simple(wanted) && items.len() <= MAX_MEMBERS {
            let mut position = 0;
            while items.get(position).is_some_and(|&member| member != wanted && is_simple(member)) {
                position += stride;
            }
            if items.get(position).is_none_or(|&member| member == wanted) {
                return Ok((position < items.len()).then_some(position));
            }
        }
        self.find_by_hash(holder, wanted, stride, depth)
    }

    fn find_by_hash(
        &mut self,
        holder: Value,
        wanted: Value,
        stride: usize,
        depth: u32,
    ) -> Step<Option<usize>> {
        let (hash, count) = (self.hash(wanted, depth)?, self.items(holder).len());
        if count > stride * MAX_MEMBERS {
            return self.fall_back("a collection is very large");
        }
        if let Value::Local(id) = wanted {
            self.heap.objects[id as usize].hash = Some(hash);
        }
        let mut position = 0;
        while let Some(&member) = self.items(holder).get(position) {
            let may_be_equal = match member {
                _ if member == wanted => return Ok(Some(position)),
                Value::Stored(id) => {
                    let summary = self.program.store.summary(id);
                    summary.hash == hash || !summary.has_hash
                }
                Value::Local(id) => self.heap.objects[id as usize].hash.is_none_or(|own| own == hash),
                _ => true,
            };
            if may_be_equal && self.is_equal_at(member, wanted, depth)? {
                return Ok(Some(position));
            }
            position += stride;
        }
        Ok(None)
    }

    /// Searches a set. Which of two equal members a result has is not imitated, so they must be the same.
    #[inline]
    pub fn find_member(&mut self, set: Value, wanted: Value) -> Step<Option<usize>> {
        self.run.is_loosely_equal = false;
        let found = self.find_in_set(set, wanted)?;
        if self.run.is_loosely_equal {
            self.fall_back("a set gets equal members of two classes")
        } else {
            Ok(found)
        }
    }

    pub fn look_up(&mut self, dict: Value, key: Value) -> Step<Option<Value>> {
        Ok(self.find_key(dict, key)?.map(|position| self.items(dict)[position + 1]))
    }

    /// Returns the position of the first equal item of a sequence.
    pub fn find_item(&mut self, sequence: Value, wanted: Value) -> Step<Option<usize>> {
        self.count_steps(self.items(sequence).len())?;
        for position in 0..self.items(sequence).len() {
            if self.is_equal(self.items(sequence)[position], wanted)? {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    pub fn contains(&mut self, holder: Value, wanted: Value) -> Step<bool> {
        match (self.kind(holder), wanted.as_int()) {
            (Kind::Set | Kind::FrozenSet, _) => Ok(self.find_in_set(holder, wanted)?.is_some()),
            (Kind::Dict, _) => Ok(self.find_key(holder, wanted)?.is_some()),
            (Kind::Keys, _) => self.contains(self.items(holder)[0], wanted),
            (Kind::Range, Some(number)) => {
                let span = self.span(holder);
                let distance = i64::from(number) - span.start;
                Ok(distance % span.step == 0 && (0..span.count as i64).contains(&(distance / span.step)))
            }
            // CPython compares any other value with each item.
            (Kind::Range, None) => match wanted {
                Value::Atom(id) if self.program.atom(id).equality != Equality::Identity => self.raise(),
                _ => Ok(false),
            },
            (Kind::Items, _) if self.kind(wanted) == Kind::Tuple && self.items(wanted).len() == 2 => {
                let found = self.look_up(self.items(holder)[0], self.items(wanted)[0])?;
                found.map_or(Ok(false), |value| self.is_equal(value, self.items(wanted)[1]))
            }
            (Kind::InFlight, _) => self.is_in_flight(holder, wanted),
            (Kind::Iterator | Kind::UnorderedList | Kind::UnorderedTuple, _) => {
                let (items, mut is_found) = (self.list_any(holder)?.items, false);
                for item in items {
                    is_found |= self.is_equal(item, wanted)?;
                }
                Ok(is_found)
            }
            (Kind::Values, _) => {
                let values = self.collect(Kind::Tuple, holder)?;
                self.contains(values, wanted)
            }
            (Kind::Scalar, _) => Ok(self.operate(Op::In, &[wanted, holder])? == Value::TRUE),
            (kind, _) if kind.is_sequence() => Ok(self.find_item(holder, wanted)?.is_some()),
            _ => self.raise(),
        }
    }

    /// Returns the position that an index selects among `count`.
    #[inline]
    pub fn locate(&mut self, index: Value, count: usize) -> Step<usize> {
        let index = self.expect_int(index)?;
        let position = if index < 0 { index + count as i64 } else { index };
        if (0..count as i64).contains(&position) { Ok(position as usize) } else { self.raise() }
    }

    #[inline]
    pub fn get_item(&mut self, holder: Value, index: Value) -> Step {
        match self.kind(holder) {
            Kind::Dict => self.look_up(holder, index)?.map_or_else(|| self.get_missing(holder, index), Ok),
            Kind::Range => {
                let span = self.span(holder);
                Ok(Value::Int(span.at(self.locate(index, span.count)?) as i32))
            }
            kind if kind.is_sequence() => {
                let position = self.locate(index, self.items(holder).len())?;
                Ok(self.items(holder)[position])
            }
            _ => self.operate(Op::Item, &[holder, index]),
        }
    }

    fn get_missing(&mut self, dict: Value, key: Value) -> Step {
        match self.missing(dict) {
            Missing::Raises => self.raise(),
            Missing::Zero => Ok(Value::Int(0)),
            Missing::Inserts(factory) => {
                let value = self.call(Value::Atom(factory), &[], &[])?;
                self.set_item(dict, key, value).map(|()| value)
            }
        }
    }

    pub fn set_item(&mut self, holder: Value, index: Value, value: Value) -> Step<()> {
        match self.kind(holder) {
            Kind::Dict => match self.find_key(holder, index)? {
                Some(position) => {
                    let dict = self.change(holder)?;
                    (dict.items[position + 1], dict.version) = (value, dict.version.wrapping_sub(1));
                }
                None => self.change(holder)?.items.extend([index, value]),
            },
            Kind::List | Kind::Deque => {
                let position = self.locate(index, self.items(holder).len())?;
                self.change(holder)?.items[position] = value;
            }
            _ => return self.raise(),
        }
        Ok(())
    }

    /// Removes an item or entry, and returns its value; `None` if a dict lacks the key.
    pub fn pop_item(&mut self, holder: Value, index: Value) -> Step<Option<Value>> {
        match self.kind(holder) {
            Kind::Dict => {
                let Some(position) = self.find_key(holder, index)? else {
                    return if self.is_own(holder) { Ok(None) } else { self.change(holder).map(|_| None) };
                };
                Ok(self.change(holder)?.items.drain(position..position + 2).next_back())
            }
            Kind::List | Kind::Deque => {
                let position = self.locate(index, self.items(holder).len())?;
                Ok(Some(self.change(holder)?.items.remove(position)))
            }
            _ => self.raise(),
        }
    }

    /// Applies the start, stop and step of a slice to a list or tuple.
    fn select(&mut self, holder: Value, [start, stop, step]: [Value; 3]) -> Step<Span> {
        let step = if step == Value::NONE { 1 } else { self.expect_int(step)? };
        if step == 0
            || !(self.kind(holder).is_tuple() || matches!(self.kind(holder), Kind::List | Kind::Range))
        {
            return self.raise();
        }
        let count = self.length(holder)? as i64;
        let (lowest, highest) = if step > 0 { (0, count) } else { (-1, count - 1) };
        let mut clamp = |bound: Value, default: i64| match bound {
            Value::NONE => Ok(default),
            _ => self.expect_int(bound).map(|at| if at < 0 { at + count } else { at }.clamp(lowest, highest)),
        };
        let (first, last) = if step > 0 { (lowest, highest) } else { (highest, lowest) };
        Ok(Span::new(clamp(start, first)?, clamp(stop, last)?, step))
    }

    pub fn get_slice(&mut self, holder: Value, bounds: [Value; 3]) -> Step {
        if self.kind(holder) == Kind::Scalar {
            return self.operate(Op::Slice, &[holder, bounds[0], bounds[1], bounds[2]]);
        }
        let span = self.select(holder, bounds)?;
        if self.kind(holder) == Kind::Range {
            // The result has the same items as CPython's, but perhaps another stop.
            let whole = self.span(holder);
            let (start, step) = (whole.start + whole.step * span.start, whole.step * span.step);
            let bounds = [start, start + step * span.count as i64, step]
                .map(|bound| i32::try_from(bound).map(Value::Int));
            let [Ok(start), Ok(stop), Ok(step)] = bounds else { return self.raise() };
            return Ok(self.heap.add_slice(Kind::Range, &[start, stop, step]));
        }
        let mut items = self.heap.take_vec();
        items.extend((0..span.count).map(|position| self.items(holder)[span.at(position) as usize]));
        Ok(self.heap.add(if self.kind(holder) == Kind::List { Kind::List } else { Kind::Tuple }, items))
    }

    pub fn set_slice(&mut self, list: Value, bounds: [Value; 3], items: &[Value]) -> Step<()> {
        let Span { start, step, count } = self.select(list, bounds)?;
        if step != 1 || self.kind(list) != Kind::List {
            return self.raise();
        }
        self.check_length(self.items(list).len() + items.len())?;
        self.heap.created_items += items.len();
        self.change(list)?.items.splice(start as usize..start as usize + count, items.iter().copied());
        Ok(())
    }

    pub fn add_member(&mut self, set: Value, member: Value) -> Step<()> {
        let is_new = self.find_member(set, member)?.is_none();
        let set = self.change(set)?;
        if is_new {
            set.items.push(member);
            let is_sorted = matches!(set.order, Order::Sorted | Order::NeedsSorting);
            set.order = if is_sorted { Order::NeedsSorting } else { Order::Unknown };
        } else {
            set.version = set.version.wrapping_sub(1);
        }
        Ok(())
    }

    /// Returns whether the set had the member.
    pub fn remove_member(&mut self, set: Value, member: Value) -> Step<bool> {
        let found = self.find_in_set(set, member)?;
        let set = self.change(set)?;
        Ok(found.map(|position| set.items.remove(position)).is_some())
    }

    /// Creates a set or frozenset from items that may repeat.
    pub fn create_set(&mut self, kind: Kind, items: Vec<Value>) -> Step {
        let empty = self.heap.take_vec();
        let set @ Value::Local(id) = self.heap.add(kind, empty) else { unreachable!("it is on the heap") };
        for &item in &items {
            if self.find_member(set, item)?.is_none() {
                self.heap.objects[id as usize].items.push(item);
            }
        }
        self.heap.recycle(items);
        Ok(set)
    }

    /// Creates a dict from alternating keys and values.
    pub fn create_dict(&mut self, items: Vec<Value>) -> Step {
        let empty = self.heap.take_vec();
        let dict @ Value::Local(id) = self.heap.add(Kind::Dict, empty) else {
            unreachable!("it is on the heap")
        };
        for pair in items.as_chunks::<2>().0 {
            match self.find_key(dict, pair[0])? {
                Some(position) => self.heap.objects[id as usize].items[position + 1] = pair[1],
                None => self.heap.objects[id as usize].items.extend_from_slice(pair),
            }
        }
        self.heap.recycle(items);
        Ok(dict)
    }

    /// Returns a set for the view of a dict's keys, and any other value as it is.
    #[inline]
    pub fn keys_as_set(&mut self, value: Value) -> Value {
        if self.kind(value) != Kind::Keys {
            return value;
        }
        let mut keys = self.heap.take_vec();
        keys.extend(self.items(self.items(value)[0]).iter().step_by(2));
        self.heap.add(Kind::Set, keys)
    }

    pub fn is_subset(&mut self, small: Value, large: Value) -> Step<bool> {
        for position in 0..self.items(small).len() {
            if self.find_in_set(large, self.items(small)[position])?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Returns the members of the result of `|`, `&`, `-` or `^`. Those of `left` come first, in their order.
    pub fn combine_sets(&mut self, op: Op, left: Value, right: Value) -> Step<Vec<Value>> {
        let mut members = self.heap.take_vec();
        for position in 0..self.items(left).len() {
            let member = self.items(left)[position];
            if op == Op::BitOr || self.find_member(right, member)?.is_some() == (op == Op::BitAnd) {
                members.push(member);
            }
        }
        for position in (0..self.items(right).len()).filter(|_| matches!(op, Op::BitOr | Op::BitXor)) {
            let member = self.items(right)[position];
            if self.find_member(left, member)?.is_none() {
                members.push(member);
            }
        }
        Ok(members)
    }

    /// Applies `|=`, `&=`, `-=` or `^=` to a set.
    pub fn update_set(&mut self, op: Op, set: Value, other: Value) -> Step<()> {
        let members = self.combine_sets(op, set, other)?;
        let set = self.change(set)?;
        if matches!(op, Op::BitOr | Op::BitXor) {
            let is_sorted = matches!(set.order, Order::Sorted | Order::NeedsSorting);
            set.order = if is_sorted { Order::NeedsSorting } else { Order::Unknown };
        }
        let former = std::mem::replace(&mut set.items, members);
        self.heap.recycle(former);
        Ok(())
    }
}
