//! The methods and operators of `collections.Counter`, for counts that are integers.

use super::code::{Name, Op};
use super::heap::Watch;
use super::loops::ordered;
use super::machine::{Machine, Step};
use super::program::Missing;
use super::value::{Kind, Value};

const ONE: Value = Value::Int(1);

impl Machine<'_> {
    pub fn is_counter(&self, value: Value) -> bool {
        self.missing(value) == Missing::Zero
    }

    /// Returns `None` for a method that all dicts have alike.
    pub fn call_counter_method(
        &mut self,
        counter: Value,
        name: Name,
        arguments: &[Value],
    ) -> Step<Option<Value>> {
        let result = match (name, arguments) {
            (Name::Update, &[added]) => self.update_counts(counter, Op::Add, added).map(|()| Value::NONE),
            (Name::Subtract, &[removed]) => {
                self.update_counts(counter, Op::Sub, removed).map(|()| Value::NONE)
            }
            (Name::Copy, []) => self.copy_counts(counter),
            (Name::Total, []) => self.sum_counts(counter),
            (Name::Elements, []) => self.list_elements(counter),
            _ => return Ok(None),
        };
        result.map(Some)
    }

    /// Creates a counter with the entries of a dict.
    pub fn copy_counts(&mut self, dict: Value) -> Step {
        let items = self.copy_items(dict);
        Ok(self.create_with_default(Missing::Zero, items))
    }

    /// Applies `+=` or `-=`. `left + right` is the same on a copy of `left`.
    pub fn combine_counts(&mut self, op: Op, left: Value, right: Value) -> Step {
        self.update_counts(left, op, right)?;
        let mut kept = self.heap.take_vec();
        for position in (0..self.items(left).len()).step_by(2) {
            if self.read_count(left, position)? > 0 {
                kept.extend_from_slice(&self.items(left)[position..position + 2]);
            }
        }
        let former = std::mem::replace(&mut self.change(left)?.items, kept);
        self.heap.recycle(former);
        Ok(left)
    }

    pub fn count_once(&mut self, counter: Value, key: Value) -> Step<()> {
        self.change_count(counter, Op::Add, key, ONE)
    }

    fn change_count(&mut self, counter: Value, op: Op, key: Value, amount: Value) -> Step<()> {
        let (count @ Value::Int(_), Value::Int(_)) = (self.get_item(counter, key)?, amount) else {
            return self.raise();
        };
        let count = self.apply(op, count, amount)?;
        self.set_item(counter, key, count)
    }

    fn update_counts(&mut self, counter: Value, op: Op, other: Value) -> Step<()> {
        let items = match self.kind(other) {
            Kind::Dict => self.copy_items(other),
            Kind::Keys | Kind::Values | Kind::Items => return self.raise(), // it may be a view of the counter
            _ => {
                self.check_independent(counter, other)?;
                self.list(other)?.iter().flat_map(|&key| [key, ONE]).collect()
            }
        };
        self.change(counter)?;
        items
            .as_chunks::<2>()
            .0
            .iter()
            .try_for_each(|pair| self.change_count(counter, op, pair[0], pair[1]))?;
        self.heap.recycle(items);
        Ok(())
    }

    /// `position` is that of the key among the items.
    fn read_count(&mut self, counter: Value, position: usize) -> Step<i32> {
        if let Value::Int(count) = self.items(counter)[position + 1] { Ok(count) } else { self.raise() }
    }

    fn sum_counts(&mut self, counter: Value) -> Step {
        let mut total = Value::Int(0);
        for position in (0..self.items(counter).len()).step_by(2) {
            let count = self.read_count(counter, position)?;
            total = self.apply(Op::Add, total, Value::Int(count))?;
        }
        Ok(total)
    }

    fn list_elements(&mut self, counter: Value) -> Step {
        let mut elements = self.heap.take_vec();
        for position in (0..self.items(counter).len()).step_by(2) {
            let length = elements.len() + self.read_count(counter, position)?.max(0) as usize;
            self.check_length(length)?;
            elements.resize(length, self.items(counter)[position]);
        }
        self.create_iterator(ordered(elements), Watch::Everything(self.run.changes))
    }
}
