//! Python's `==`, `is`, `<` and `in`.

use std::cmp::Ordering;

use super::freezing::MAX_DEPTH;
use super::memory::*;
use super::{Miss, Outcome};

impl Memory {
    #[inline]
    pub fn equal(self, a: Word, b: Word) -> Outcome<bool> {
        self.equal_within(a, b, MAX_DEPTH)
    }

    #[inline]
    fn equal_within(self, a: Word, b: Word, depth: u32) -> Outcome<bool> {
        if a == b || a.max(b) < FALSE {
            return Ok(a == b);
        }
        if !self.is_mutable(a) && !self.is_mutable(b) && self.head(a) & self.head(b) & TWIN == 0 {
            return Ok(false);
        }
        self.equal_parts(a, b, depth.checked_sub(1).ok_or(Miss::TooLarge)?)
    }

    fn equal_parts(self, a: Word, b: Word, depth: u32) -> Outcome<bool> {
        if let (Some(x), Some(y)) = (to_number(a), to_number(b)) {
            return Ok(x == y);
        }
        if !are_alike(self.head(a), self.head(b)) || self.len(a) != self.len(b) {
            return Ok(false);
        }
        match self.kind(a) {
            Kind::Set | Kind::FrozenSet => self.is_subset(a, b),
            Kind::Dict => {
                for &[key, value] in self.items(a).as_chunks().0 {
                    let Some(at) = self.find_key(b, key)? else { return Ok(false) };
                    if !self.equal_within(value, self.items(b)[at + 1], depth)? {
                        return Ok(false);
                    }
                }
                Ok(true)
            }
            _ => Ok(self.find_difference(a, b, depth)?.is_none()),
        }
    }

    /// Returns the first pair of items of two sequences or records that are not equal.
    fn find_difference(self, a: Word, b: Word, depth: u32) -> Outcome<Option<(Word, Word)>> {
        if self.has_open_order(a) || self.has_open_order(b) {
            return Err(Miss::Order);
        }
        for (&x, &y) in self.items(a).iter().zip(self.items(b)) {
            if !self.equal_within(x, y, depth)? {
                return Ok(Some((x, y)));
            }
        }
        Ok(None)
    }

    /// Returns whether an immutable object that is being interned may equal another, which has its hash.
    pub fn may_be_twins(self, head: Word, items: &[Word], other: Word) -> bool {
        are_alike(head, self.head(other)) && items.len() == self.items(other).len()
    }

    /// CPython may or may not have one object for equal numbers, strings and tuples.
    pub fn identical(self, a: Word, b: Word) -> Outcome<bool> {
        let is_value = |word| {
            matches!(
                self.kind(word),
                Kind::Int | Kind::Text | Kind::Tuple | Kind::Record | Kind::FrozenSet | Kind::Range
            )
        };
        if is_value(a) && is_value(b) && self.equal(a, b)? { Err(Miss::Identity) } else { Ok(a == b) }
    }

    /// Returns the position of a key's word in a set or dict.
    #[inline]
    pub fn find_key(self, holder: Word, key: Word) -> Outcome<Option<usize>> {
        let (items, stride) = (self.items(holder), stride(self.head(holder)));
        let mut position = 0;
        while position < items.len() {
            if items[position] == key {
                return Ok(Some(position));
            }
            position += stride;
        }
        if key < FALSE && key != 0 && key != 1 {
            return Ok(None);
        }
        self.find_twin(holder, key)
    }

    fn find_twin(self, holder: Word, key: Word) -> Outcome<Option<usize>> {
        if self.is_mutable(key) {
            return Err(Miss::Unknown);
        }
        if self.head(key) & TWIN == 0 {
            return Ok(None);
        }
        Ok(self.find_item(holder, key)?.map(|position| position * stride(self.head(holder))))
    }

    /// Returns the position of the first member that equals an item.
    #[inline]
    pub fn find_item(self, holder: Word, item: Word) -> Outcome<Option<usize>> {
        for (position, member) in self.members(holder).enumerate() {
            if self.equal(member, item)? {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    #[inline]
    pub fn contains(self, holder: Word, item: Word) -> Outcome<bool> {
        match self.kind(holder) {
            Kind::Set | Kind::FrozenSet | Kind::Dict => Ok(self.find_key(holder, item)?.is_some()),
            kind if kind.is_sequence() => Ok(self.find_item(holder, item)?.is_some()),
            _ => Err(Miss::Unknown),
        }
    }

    fn is_subset(self, a: Word, b: Word) -> Outcome<bool> {
        for &member in self.items(a) {
            if self.find_key(b, member)?.is_none() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    pub fn less(self, a: Word, b: Word, or_equal: bool) -> Outcome<bool> {
        if self.kind(a).is_set() && self.kind(b).is_set() {
            return Ok(self.len(a) < self.len(b) + usize::from(or_equal) && self.is_subset(a, b)?);
        }
        Ok(if or_equal { self.compare(a, b)?.is_le() } else { self.compare(a, b)?.is_lt() })
    }

    /// Compares values whose order is total.
    #[inline]
    pub fn compare(self, a: Word, b: Word) -> Outcome<Ordering> {
        match (to_number(a), to_number(b)) {
            (Some(x), Some(y)) => Ok(x.cmp(&y)),
            _ => self.compare_objects(a, b),
        }
    }

    fn compare_objects(self, mut a: Word, mut b: Word) -> Outcome<Ordering> {
        for _ in 0..MAX_DEPTH {
            if let (Some(x), Some(y)) = (to_number(a), to_number(b)) {
                return Ok(x.cmp(&y));
            }
            match (self.kind(a), self.kind(b)) {
                (Kind::Text, Kind::Text) | (Kind::Node, Kind::Node) => {
                    return Ok(self.items(a).cmp(self.items(b)));
                }
                (Kind::Tuple | Kind::List | Kind::Deque, _) => {}
                _ if self.head(a) & SORTABLE != 0 => {}
                _ => return Err(Miss::Unknown),
            }
            if !are_alike(self.head(a), self.head(b)) {
                return Err(Miss::Unknown);
            }
            match self.find_difference(a, b, MAX_DEPTH)? {
                Some(pair) => (a, b) = pair,
                None => return Ok(self.len(a).cmp(&self.len(b))),
            }
        }
        Err(Miss::TooLarge)
    }
}

/// Returns whether Python compares the parts of two objects with these heads.
fn are_alike(first: Word, second: Word) -> bool {
    match (Kind::of(first), Kind::of(second)) {
        (Kind::Int | Kind::Bool | Kind::Atom | Kind::Text | Kind::Node, _) => false,
        (Kind::Record | Kind::MutableRecord, _) => (first ^ second) & CLASS_MASK == 0,
        (a, b) => a == b || a.is_set() && b.is_set(),
    }
}
