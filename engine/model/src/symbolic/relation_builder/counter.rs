//! Evaluates an observation of a set one slot at a time, with a running count.
//!
//! For the constraint "the size is 2" and the values [1, 0, 1], the count starts at 2, becomes 1 and then 0,
//! and so meets the constraint.

use super::ValueConstraint;

pub struct GroupCounter {
    pub kind: CounterKind,
    pub constraint: ValueConstraint,
}

pub enum CounterKind {
    /// The group's size. Under the constraint `Is`, the counter holds the number of members still needed.
    /// Under `NotAmong`, it holds the number seen so far.
    Size,
    /// The 1-based position of the first member. The variable order can differ from the group's order, so the
    /// counter holds the least position seen so far, or 0 for none.
    First,
}

impl GroupCounter {
    /// Returns the count before the first slot.
    pub fn start(&self) -> u32 {
        match (&self.kind, &self.constraint) {
            (CounterKind::Size, ValueConstraint::Is(size)) => *size,
            _ => 0,
        }
    }

    /// Returns whether the count after the last slot meets the constraint.
    pub fn is_satisfied(&self, count: u32) -> bool {
        match (&self.kind, &self.constraint) {
            (CounterKind::Size, ValueConstraint::Is(_)) => count == 0,
            (_, ValueConstraint::Is(expected)) => count == *expected,
            (_, ValueConstraint::NotAmong(excluded)) => !excluded.contains(&count),
        }
    }

    /// Returns whether the constraint can still be met with `remaining` more slots.
    pub fn is_satisfiable(&self, count: u32, remaining: u32) -> bool {
        !matches!((&self.kind, &self.constraint), (CounterKind::Size, ValueConstraint::Is(_)))
            || count <= remaining
    }

    /// Returns the count after a member at `position` of the group; `None` if the constraint can no longer be
    /// met.
    pub fn after_member(&self, count: u32, position: u32) -> Option<u32> {
        match (&self.kind, &self.constraint) {
            (CounterKind::Size, ValueConstraint::Is(_)) => count.checked_sub(1),
            // All sizes above the excluded ones are equivalent.
            (CounterKind::Size, ValueConstraint::NotAmong(excluded)) => {
                Some((count + 1).min(excluded.iter().max().map_or(0, |largest| largest + 1)))
            }
            (CounterKind::First, _) => Some(if count == 0 { position } else { count.min(position) }),
        }
    }
}
