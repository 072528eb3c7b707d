//! The contents of a history's compound values (lists and sets).

use crate::history::reading::{COMPOUND_BASE, NIL};

/// Compound value i consists of `items[offsets[i]..offsets[i + 1]]`.
#[derive(Clone, Copy)]
pub struct Compounds<'a> {
    pub items: &'a [i64],
    pub offsets: &'a [i64],
}

impl<'a> Compounds<'a> {
    /// Returns the item codes of a list or set, no items for nil, and `None` for any other code.
    pub fn items(&self, code: i64) -> Option<&'a [i64]> {
        if code == NIL {
            return Some(&[]);
        }
        let index = usize::try_from(code.checked_sub(COMPOUND_BASE)?).ok()?;
        let (from, to) = (*self.offsets.get(index)?, *self.offsets.get(index + 1)?);
        self.items.get(usize::try_from(from).ok()?..usize::try_from(to).ok()?)
    }
}
