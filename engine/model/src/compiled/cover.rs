//! Selects a few of a slot's values, which together have every part that any of them has.
//!
//! A list of events has a new value in each state, but few different events. A check of the parts, such as
//! one against an annotation, then needs only the first value with each:
//!
//! ```text
//! [a]  [b]  [a, a]  [a, b]  [b, a]  [b, c]        the cover is [a], [b], [a, a] and [b, c]
//! ```

use dscheck_util::hashing::FastSet;

use super::program::{Form, Program};
use super::state::extend_path;
use super::value::{Kind, Value};

struct Parts<'a> {
    program: &'a Program,
    /// Each with its path.
    values: FastSet<(u64, Value)>,
    lengths: FastSet<(u64, Kind, usize)>,
}

impl Parts<'_> {
    /// Returns whether a composite value has a new class or length, or a new scalar at some path.
    fn add_items(&mut self, path: u64, kind: Kind, items: &[Value]) -> bool {
        let mut is_new = self.lengths.insert((path, kind, items.len()));
        for (position, &item) in items.iter().enumerate() {
            let is_key = kind == Kind::Dict && position % 2 == 0;
            is_new |= self.add(extend_path(path, kind, items, position) ^ u64::from(is_key), item);
        }
        is_new
    }

    fn add(&mut self, path: u64, value: Value) -> bool {
        let is_new = self.values.insert((path, value));
        match value {
            Value::Stored(id) if is_new => {
                self.add_items(path, self.program.store.kind(id), self.program.store.items(id))
            }
            _ => is_new,
        }
    }
}

/// Returns the numbers of the selected values, in ascending order.
pub fn cover(program: &Program, slot: u32) -> Vec<u32> {
    let mut parts = Parts { program, values: FastSet::default(), lengths: FastSet::default() };
    let is_list = program.form(slot) == Some(Form::Sequence);
    let mut is_new = |value| match value {
        Value::Stored(_) if is_list => parts.add_items(0, Kind::List, &program.list_parts(value)),
        Value::Stored(id) => parts.add_items(0, program.store.kind(id), program.store.items(id)),
        _ => true,
    };
    let values = (0..).zip(&program.slots[slot as usize].values);
    values.filter(|&(_, &value)| is_new(value)).map(|(number, _)| number).collect()
}
