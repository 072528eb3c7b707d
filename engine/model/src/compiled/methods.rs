//! The methods of lists, tuples, deques, dicts and sets.

use super::calls::Keyword;
use super::code::{Name, Op};
use super::heap::Watch;
use super::loops::ordered;
use super::machine::{Machine, Step};
use super::value::{Kind, Value};

impl Machine<'_> {
    pub fn call_method(
        &mut self,
        owner: Value,
        name: Name,
        arguments: &[Value],
        keywords: &[Keyword],
    ) -> Step {
        if keywords.is_empty()
            && self.is_counter(owner)
            && let Some(result) = self.call_counter_method(owner, name, arguments)?
        {
            return Ok(result);
        }
        match (self.kind(owner), name, arguments, keywords) {
            (Kind::Dict, Name::Update, [] | [_], _) => {
                self.expect_not_counter(owner)?;
                self.change(owner)?;
                arguments.iter().try_for_each(|&other| self.update_dict(owner, other))?;
                keywords.iter().try_for_each(|&(key, value)| self.set_item(owner, key, value))?;
                Ok(Value::NONE)
            }
            (Kind::List, Name::Sort, [], _) => {
                // During the sort, CPython's list is empty.
                let items = std::mem::take(&mut self.change(owner)?.items);
                self.change(owner)?.items = self.sort_by_keywords(ordered(items), keywords)?;
                Ok(Value::NONE)
            }
            (.., [_, ..]) => self.raise(),
            (kind, Name::Clear, [], _) if kind.is_container() => {
                self.change(owner)?.items.clear();
                Ok(Value::NONE)
            }
            (kind, Name::Copy, [], _) if kind.is_container() || kind.is_set() => {
                self.expect_plain(owner)?;
                let items = self.copy_items(owner);
                Ok(self.heap.add(kind, items))
            }
            (Kind::Dict, ..) => self.call_dict_method(owner, name, arguments),
            (Kind::Set | Kind::FrozenSet, ..) => self.call_set_method(owner, name, arguments),
            (kind, ..) if kind.is_sequence() => self.call_sequence_method(owner, name, arguments),
            _ => self.raise(),
        }
    }

    fn call_sequence_method(&mut self, owner: Value, name: Name, arguments: &[Value]) -> Step {
        let (kind, length) = (self.kind(owner), self.items(owner).len());
        match (name, arguments) {
            (Name::Index, &[item]) => {
                let found = self.find_item(owner, item)?;
                return found.map_or_else(|| self.raise(), |position| Ok(Value::Int(position as i32)));
            }
            (Name::Count, &[item]) => {
                let mut count = 0;
                self.count_steps(length)?;
                for position in 0..length {
                    count += i32::from(self.is_equal(self.items(owner)[position], item)?);
                }
                return Ok(Value::Int(count));
            }
            _ if kind.is_tuple() => return self.raise(),
            (Name::Append, &[item]) => self.change(owner)?.items.push(item),
            (Name::AppendLeft, &[item]) if kind == Kind::Deque => self.change(owner)?.items.insert(0, item),
            (Name::Extend, &[iterable]) => self.extend(owner, iterable)?,
            (Name::ExtendLeft, &[iterable]) if kind == Kind::Deque && iterable != owner => {
                self.extend(owner, iterable)?;
                let items = &mut self.change(owner)?.items;
                items[length..].reverse();
                items.rotate_left(length);
            }
            (Name::Rotate, [] | [_]) if kind == Kind::Deque => {
                let count = self.expect_int(arguments.first().copied().unwrap_or(Value::Int(1)))?;
                self.change(owner)?.items.rotate_right(count.rem_euclid(length.max(1) as i64) as usize);
            }
            (Name::Reverse, []) => self.change(owner)?.items.reverse(),
            (Name::Insert, &[index, item]) => {
                let index = self.expect_int(index)?;
                let position = if index < 0 { index + length as i64 } else { index }.clamp(0, length as i64);
                self.change(owner)?.items.insert(position as usize, item);
            }
            (Name::Remove, &[item]) => {
                let position = self.find_item(owner, item)?.map_or_else(|| self.raise(), Ok)?;
                self.change(owner)?.items.remove(position);
            }
            (Name::Pop, []) => return self.pop(owner, Value::Int(-1)),
            (Name::Pop, &[index]) if kind == Kind::List => return self.pop(owner, index),
            (Name::PopLeft, []) if kind == Kind::Deque => return self.pop(owner, Value::Int(0)),
            _ => return self.raise(),
        }
        Ok(Value::NONE)
    }

    fn pop(&mut self, owner: Value, index: Value) -> Step {
        self.pop_item(owner, index)?.map_or_else(|| self.raise(), Ok)
    }

    /// Ends the run if an iterator may read a container that gets its items one by one.
    pub fn check_independent(&mut self, container: Value, iterable: Value) -> Step<()> {
        match self.object(iterable).map(|object| object.watch) {
            Some(Watch::Container(id, _)) if Value::Local(id) != container => Ok(()),
            None | Some(Watch::Nothing) => Ok(()),
            _ => self.fall_back("a container is extended by an iterator that may read it"),
        }
    }

    /// Returns whether a method only adds the items of its argument, one by one.
    pub fn adds_items(&self, owner: Value, name: Name) -> bool {
        match (self.kind(owner), name) {
            (Kind::Set, Name::Update) | (Kind::List | Kind::Deque, Name::Extend) => true,
            (_, name) => name == Name::Update && self.is_counter(owner),
        }
    }

    /// Adds one item, as such a method does.
    pub fn add_item(&mut self, container: Value, item: Value) -> Step<()> {
        match self.kind(container) {
            Kind::Set => self.add_member(container, item),
            Kind::Dict => self.count_once(container, item),
            _ => {
                self.check_length(self.items(container).len() + 1)?;
                self.change(container).map(|sequence| sequence.items.push(item))
            }
        }
    }

    pub fn extend(&mut self, sequence: Value, iterable: Value) -> Step<()> {
        self.check_independent(sequence, iterable)?;
        let items = self.list(iterable)?;
        self.check_length(self.items(sequence).len() + items.len())?;
        self.heap.created_items += items.len();
        self.change(sequence)?.items.extend_from_slice(&items);
        self.heap.recycle(items);
        Ok(())
    }

    fn expect_not_counter(&mut self, dict: Value) -> Step<()> {
        if self.is_counter(dict) { self.expect_plain(dict) } else { Ok(()) }
    }

    pub fn update_dict(&mut self, dict: Value, mut other: Value) -> Step<()> {
        self.expect_not_counter(dict)?;
        self.check_independent(dict, other)?;
        if self.kind(other) != Kind::Dict {
            let pairs = self.list_any(other)?;
            other = self.create_from_pairs(pairs)?;
        }
        self.change(dict)?;
        for position in (0..self.items(other).len()).step_by(2) {
            self.set_item(dict, self.items(other)[position], self.items(other)[position + 1])?;
        }
        Ok(())
    }

    fn call_dict_method(&mut self, dict: Value, name: Name, arguments: &[Value]) -> Step {
        let default = arguments.get(1).copied().unwrap_or(Value::NONE);
        match (name, arguments) {
            (Name::Keys, []) => Ok(self.heap.add_slice(Kind::Keys, &[dict])),
            (Name::Values, []) => Ok(self.heap.add_slice(Kind::Values, &[dict])),
            (Name::Items, []) => Ok(self.heap.add_slice(Kind::Items, &[dict])),
            (Name::Get, &[key] | &[key, _]) => Ok(self.look_up(dict, key)?.unwrap_or(default)),
            (Name::Pop, &[key]) => self.pop(dict, key),
            (Name::Pop, &[key, _]) => Ok(self.pop_item(dict, key)?.unwrap_or(default)),
            (Name::SetDefault, &[key] | &[key, _]) => match self.look_up(dict, key)? {
                Some(value) if self.is_own(dict) => Ok(value),
                _ => self.set_item(dict, key, default).map(|()| default),
            },
            (Name::PopItem, []) if !self.items(dict).is_empty() => {
                let items = &mut self.change(dict)?.items;
                let pair = items.split_off(items.len() - 2);
                Ok(self.heap.add(Kind::Tuple, pair))
            }
            _ => self.raise(),
        }
    }

    fn call_set_method(&mut self, set: Value, name: Name, arguments: &[Value]) -> Step {
        let kind = self.kind(set);
        let op = match name {
            Name::Intersection | Name::IntersectionUpdate => Op::BitAnd,
            Name::Difference | Name::DifferenceUpdate => Op::Sub,
            Name::SymmetricDifference | Name::SymmetricDifferenceUpdate if arguments.len() == 1 => Op::BitXor,
            Name::SymmetricDifference => return self.raise(),
            _ => Op::BitOr,
        };
        match (name, arguments) {
            (Name::Union | Name::Intersection | Name::Difference | Name::SymmetricDifference, _) => {
                let mut result = self.collect(kind, set)?;
                for &other in arguments {
                    let other = self.collect(Kind::Set, other)?;
                    let members = self.combine_sets(op, result, other)?;
                    result = self.heap.add(kind, members);
                }
                return Ok(result);
            }
            (Name::IsSubset | Name::IsSuperset | Name::IsDisjoint, &[other]) => {
                let other = self.collect(Kind::Set, other)?;
                return Ok(Value::from(match name {
                    Name::IsSubset => self.is_subset(set, other)?,
                    Name::IsSuperset => self.is_subset(other, set)?,
                    _ => self.combine_sets(Op::BitAnd, set, other)?.is_empty(),
                }));
            }
            _ if kind == Kind::FrozenSet => return self.raise(),
            (
                Name::Update
                | Name::IntersectionUpdate
                | Name::DifferenceUpdate
                | Name::SymmetricDifferenceUpdate,
                &[other],
            ) => {
                self.check_independent(set, other)?;
                let other = self.collect(Kind::Set, other)?;
                self.update_set(op, set, other)?;
            }
            (Name::Add, &[member]) => self.add_member(set, member)?,
            (Name::Discard | Name::Remove, &[member]) => {
                if !self.remove_member(set, member)? && name == Name::Remove {
                    return self.raise();
                }
            }
            (Name::Pop, []) => {
                let mut cursor = self.open(set, None)?;
                let first = self.next(&mut cursor)?.map_or_else(|| self.raise(), Ok)?;
                return self.remove_member(set, first).map(|_| first);
            }
            _ => return self.raise(),
        }
        Ok(Value::NONE)
    }
}
