//! Truth, equality, identity and order of values.

use std::cmp::Ordering;

use smallvec::SmallVec;

use super::code::{Known, Op};
use super::collections::{DICT_STRIDE, SET_STRIDE};
use super::machine::{Machine, Step};
use super::program::{Equality, Missing};
use super::value::{Kind, Value};

const UNKNOWN_EQUALITY: &str = "it compares or hashes an object whose `==` is not compiled";
const UNKNOWN_ORDER: &str = "the order of a set's members is not compiled";

impl Machine<'_> {
    #[inline]
    pub fn is_true(&mut self, value: Value) -> Step<bool> {
        match value {
            Value::Special(_) => Ok(value == Value::TRUE),
            Value::Int(number) => Ok(number != 0),
            _ => self.is_object_true(value),
        }
    }

    fn is_object_true(&mut self, value: Value) -> Step<bool> {
        match (value, self.kind(value)) {
            (Value::Text(id), _) => Ok(!self.program.text(id).is_empty()),
            (Value::Atom(id), _) if self.program.atom(id).equality == Equality::Identity => Ok(true),
            (Value::Atom(_), _) => Ok(self.operate(Op::Not, &[value])? == Value::FALSE),
            (_, Kind::Record(_) | Kind::MutableRecord(_) | Kind::Method | Kind::Closure | Kind::Iterator) => {
                Ok(true)
            }
            _ => Ok(self.length(value)? > 0),
        }
    }

    /// Applies an operator in CPython.
    pub fn operate(&mut self, op: Op, operands: &[Value]) -> Step {
        let arguments: SmallVec<Value, 5> = [op.text()].iter().chain(operands).copied().collect();
        self.call_known(Known::Operate, &arguments)
    }

    /// Returns a hash that equal values share. It ends the run if CPython could not hash the value.
    #[inline]
    pub fn hash(&mut self, value: Value, depth: u32) -> Step<u32> {
        if let Value::Local(_) = value {
            return self.hash_local(value, depth);
        }
        let summary = self.program.summary(value);
        if summary.has_hash { Ok(summary.hash) } else { self.fall_back(UNKNOWN_EQUALITY) }
    }

    fn hash_local(&mut self, value: Value, depth: u32) -> Step<u32> {
        let (kind, depth, mut hash) = (self.kind(value), self.descend(depth)?, 0);
        if kind.is_container() || !kind.is_data() {
            return self.raise();
        }
        self.count_step()?;
        for position in 0..self.items(value).len() {
            hash = kind.add_hash(hash, self.hash(self.items(value)[position], depth)?);
        }
        Ok(hash)
    }

    /// Returns whether no model can distinguish two values, unless by the identity or order of containers.
    pub fn is_same(&mut self, left: Value, right: Value) -> Step<bool> {
        self.run.is_loosely_equal = false;
        Ok(self.is_equal(left, right)? && !self.run.is_loosely_equal)
    }

    #[inline]
    pub fn is_equal(&mut self, left: Value, right: Value) -> Step<bool> {
        self.is_equal_at(left, right, 0)
    }

    #[inline(always)]
    pub fn is_equal_at(&mut self, left: Value, right: Value, depth: u32) -> Step<bool> {
        match (left, right) {
            (Value::Int(left), Value::Int(right)) => Ok(left == right),
            (Value::Text(left), Value::Text(right)) => Ok(left == right),
            (Value::Special(left), Value::Special(right)) => Ok(left == right),
            _ => self.are_others_equal(left, right, depth),
        }
    }

    #[inline(never)]
    fn are_others_equal(&mut self, left: Value, right: Value, depth: u32) -> Step<bool> {
        match (left, right) {
            (Value::Stored(left), Value::Stored(right)) if self.have_other_hashes(left, right) => Ok(false),
            (Value::Atom(_), Value::Atom(_))
                if [left, right].map(|atom| self.equality(atom)) == [Equality::Identity; 2] =>
            {
                Ok(left == right)
            }
            _ => self.are_objects_equal(left, right, depth),
        }
    }

    #[inline]
    fn have_other_hashes(&self, left: u32, right: u32) -> bool {
        let (left, right) = (self.program.store.summary(left), self.program.store.summary(right));
        left.hash != right.hash && left.has_hash && right.has_hash
    }

    fn equality(&self, value: Value) -> Equality {
        if let Value::Atom(id) = value { self.program.atom(id).equality } else { Equality::Identity }
    }

    #[inline(never)]
    fn are_objects_equal(&mut self, left: Value, right: Value, depth: u32) -> Step<bool> {
        let is_equal = match (self.equality(left), self.equality(right)) {
            (Equality::Identity, Equality::Identity) => match (self.kind(left), self.kind(right)) {
                (Kind::Scalar, Kind::Scalar) => {
                    left == right || left.as_int().is_some_and(|number| right.as_int() == Some(number))
                }
                (Kind::Scalar, _) | (_, Kind::Scalar) => false,
                _ => return self.are_composites_equal(left, right, depth),
            },
            (Equality::Unknown, _) | (_, Equality::Unknown) => return self.fall_back(UNKNOWN_EQUALITY),
            _ => left == right || self.operate(Op::Eq, &[left, right])? == Value::TRUE,
        };
        self.run.is_loosely_equal |= is_equal && left != right;
        Ok(is_equal)
    }

    fn are_composites_equal(&mut self, left: Value, right: Value, depth: u32) -> Step<bool> {
        if left == right && matches!(left, Value::Stored(id) if self.program.store.summary(id).has_hash) {
            return Ok(true);
        }
        let (left, right) = (self.keys_as_set(left), self.keys_as_set(right));
        let (kind, other, depth) = (self.kind(left), self.kind(right), self.descend(depth)?);
        if !kind.is_data() || !other.is_data() {
            return self.fall_back("it compares a range, function, view or iterator");
        }
        if self.missing(left) == Missing::Zero {
            self.expect_plain(right)?; // two Counters ignore their zeros
        }
        let is_comparable =
            kind == other || (kind.is_tuple() && other.is_tuple()) || (kind.is_set() && other.is_set());
        if !is_comparable || self.items(left).len() != self.items(right).len() {
            return Ok(false);
        }
        self.count_step()?;
        let was_loose = self.run.is_loosely_equal;
        for position in (0..self.items(left).len()).step_by(if kind == Kind::Dict { 2 } else { 1 }) {
            let item = self.items(left)[position];
            let is_equal = match kind {
                Kind::Set | Kind::FrozenSet => self.find_at(right, item, SET_STRIDE, depth)?.is_some(),
                Kind::Dict => match self.find_at(right, item, DICT_STRIDE, depth)? {
                    Some(found) => {
                        self.is_equal_at(self.items(left)[position + 1], self.items(right)[found + 1], depth)?
                    }
                    None => false,
                },
                _ => self.is_equal_at(item, self.items(right)[position], depth)?,
            };
            if !is_equal {
                self.run.is_loosely_equal = was_loose;
                return Ok(false);
            }
        }
        self.run.is_loosely_equal |= kind != other;
        Ok(true)
    }

    /// Implements `is`.
    #[inline]
    pub fn is_identical(&mut self, left: Value, right: Value) -> Step<bool> {
        let is_unique = |value| match value {
            Value::Special(_) => true,
            Value::Atom(id) => self.program.atom(id).is_unique,
            _ => false,
        };
        if is_unique(left) || is_unique(right) {
            return Ok(left == right);
        }
        if self.is_equal(left, right)? {
            self.fall_back("it applies `is` to equal values")
        } else {
            Ok(false)
        }
    }

    /// Implements `<`, `<=`, `>` and `>=`.
    pub fn is_in_order(&mut self, op: Op, left: Value, right: Value) -> Step<bool> {
        let (left, right) = (self.keys_as_set(left), self.keys_as_set(right));
        if self.kind(left).is_set() && self.kind(right).is_set() {
            let (small, large) = if matches!(op, Op::Lt | Op::LtE) { (left, right) } else { (right, left) };
            let may_be_equal = matches!(op, Op::LtE | Op::GtE);
            return Ok((may_be_equal || self.items(small).len() < self.items(large).len())
                && self.is_subset(small, large)?);
        }
        Ok(holds(op, self.compare(left, right, 0)?))
    }

    /// Compares values of which `<` is a total order.
    #[inline]
    pub fn compare(&mut self, left: Value, right: Value, depth: u32) -> Step<Ordering> {
        match (left.as_int(), right.as_int()) {
            (Some(left), Some(right)) => Ok(left.cmp(&right)),
            _ => self.compare_objects(left, right, depth),
        }
    }

    fn compare_objects(&mut self, left: Value, right: Value, depth: u32) -> Step<Ordering> {
        let program = self.program;
        match (left, right) {
            (Value::Text(left), Value::Text(right)) => {
                return Ok(program.text(left).cmp(program.text(right)));
            }
            (Value::Atom(left), Value::Atom(right))
                if program.atom(left).is_node && program.atom(right).is_node =>
            {
                return Ok(program.atom(left).rank.cmp(&program.atom(right).rank));
            }
            _ if self.equality(left) == Equality::Callout || self.equality(right) == Equality::Callout => {
                let is_less = self.operate(Op::Lt, &[left, right])? == Value::TRUE;
                let is_greater = self.operate(Op::Gt, &[left, right])? == Value::TRUE;
                return Ok(is_greater.cmp(&is_less));
            }
            _ => {}
        }
        let (kind, other, depth) = (self.kind(left), self.kind(right), self.descend(depth)?);
        let is_ordered =
            kind.is_sequence() || kind.class().is_some_and(|class| program.atom(class).is_ordered);
        if !is_ordered || (kind != other && !(kind.is_tuple() && other.is_tuple())) {
            return self.raise();
        }
        let lengths = (self.items(left).len(), self.items(right).len());
        for position in 0..lengths.0.min(lengths.1) {
            let (first, second) = (self.items(left)[position], self.items(right)[position]);
            if !self.is_equal_at(first, second, depth)? {
                return self.compare(first, second, depth);
            }
        }
        Ok(lengths.0.cmp(&lengths.1))
    }

    /// Compares two messages, or members of sets, as `order` in values.py does.
    pub fn compare_canonically(&mut self, left: Value, right: Value, depth: u32) -> Step<Ordering> {
        if left == right {
            return Ok(Ordering::Equal);
        }
        let has_other_order =
            |value| matches!(self.kind(value), Kind::Dict | Kind::Set | Kind::MutableRecord(_));
        if has_other_order(left) || has_other_order(right) {
            return self.fall_back(UNKNOWN_ORDER);
        }
        let (program, class, other) = (self.program, self.class_of(left)?, self.class_of(right)?);
        let ordering = match (left, right) {
            _ if class != other => program.atom(class).name.cmp(&program.atom(other).name),
            (Value::Atom(left), Value::Atom(right)) => {
                let ranks = program.atom(left).rank.zip(program.atom(right).rank);
                ranks.map_or(Ordering::Equal, |(left, right)| left.cmp(&right))
            }
            (Value::Stored(_) | Value::Local(_), _) => {
                return self.compare_items_canonically(left, right, depth);
            }
            _ => self.compare(left, right, depth)?,
        };
        if ordering.is_eq() { self.fall_back(UNKNOWN_ORDER) } else { Ok(ordering) }
    }

    fn compare_items_canonically(&mut self, left: Value, right: Value, depth: u32) -> Step<Ordering> {
        let (kind, depth) = (self.kind(left), self.descend(depth)?);
        let (mut first, mut second) = (self.copy_items(left), self.copy_items(right));
        let (by_length, mut ordering) = (first.len().cmp(&second.len()), Ordering::Equal);
        if kind.is_set() {
            ordering = by_length;
            self.sort_members(&mut first, depth)?;
            self.sort_members(&mut second, depth)?;
        }
        for (&left, &right) in first.iter().zip(&second) {
            if ordering.is_eq() {
                ordering = self.compare_canonically(left, right, depth)?;
            }
        }
        self.heap.recycle(first);
        self.heap.recycle(second);
        Ok(ordering.then(by_length))
    }

    pub fn sort_members(&mut self, members: &mut [Value], depth: u32) -> Step<()> {
        self.sort(members, &mut |this, left, right| this.compare_canonically(left, right, depth))
    }

    /// A stable insertion sort. The standard one cannot end early, and panics if an order is inconsistent.
    pub fn sort<T: Copy>(
        &mut self,
        items: &mut [T],
        compare: &mut dyn FnMut(&mut Self, T, T) -> Step<Ordering>,
    ) -> Step<()> {
        for end in 1..items.len() {
            if compare(self, items[end], items[end - 1])?.is_ge() {
                continue;
            }
            let (mut low, mut high) = (0, end - 1);
            while low < high {
                let middle = (low + high) / 2;
                if compare(self, items[end], items[middle])?.is_lt() {
                    high = middle;
                } else {
                    low = middle + 1;
                }
            }
            items[low..=end].rotate_right(1);
            self.count_steps((end - low) / 16)?;
        }
        Ok(())
    }
}

/// Returns whether `<`, `<=`, `>` or `>=` holds.
#[inline]
pub fn holds(op: Op, ordering: Ordering) -> bool {
    match op {
        Op::Lt => ordering.is_lt(),
        Op::LtE => ordering.is_le(),
        Op::Gt => ordering.is_gt(),
        _ => ordering.is_ge(),
    }
}
