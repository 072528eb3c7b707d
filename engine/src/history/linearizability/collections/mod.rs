//! Linearizability of collections in which each value is inserted at most once.
//!
//! Lee and Mathur, "Efficient decrease-and-conquer linearizability monitoring", OOPSLA 2025 (arXiv
//! 2410.04581); Abdulla, Grahn, Jonsson, Krishna, Mishra, "Efficient linearizability monitoring", PLDI 2025
//! (arXiv 2509.17795); Henzinger, Sezgin, Vafeiadis, "Aspect-oriented linearizability proofs", CONCUR 2013.
//!
//! A *put* inserts a value, a *take* removes one, and a *read* peeks at one. An operation's *window* bounds
//! its linearization point. All algorithms here use *presence intervals*: a value must be in the collection
//! from the end of its put's window to the start of its take's window.
//!
//! Invocations and completions have consecutive positions. *Gap* g lies between positions g and g + 1.

mod bag;
mod coverage;
mod grow_only_sets;
mod priority_queue;
mod queue;
mod sets_and_locks;
mod stabbing;
mod stack;
mod values;

use super::history::{Operation, Role};
use super::verdict::{Unsupported, Verdict};
pub use grow_only_sets::Compounds;
pub use sets_and_locks::check_lock;
use values::{PendingTakes, Values};

/// The value that a read or take must return.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Discipline {
    /// The oldest.
    Queue,
    /// Any.
    Bag,
    /// The newest.
    Stack,
    MaxPriority,
    MinPriority,
}

/// Checks one collection.
///
/// A pending take may or may not have happened, and its result is unknown. Three cases are tried in turn:
/// 1. The pending takes removed nothing. If that is linearizable, so is the history.
/// 2. Every untaken value may be removed after the first pending take's invocation. If even that fails, so
///    does the history.
/// 3. Two concrete assignments of values to pending takes. If both fail, the result is `NotApplicable`.
pub fn check(operations: &[Operation], discipline: Discipline) -> Verdict {
    let (strict, pending_takes, untaken_count) =
        check_assuming(operations, discipline, PendingTakes::Nothing);
    if !strict.is_violated() || pending_takes == 0 || untaken_count == 0 {
        return strict;
    }
    let (relaxed, ..) = check_assuming(operations, discipline, PendingTakes::Unlimited);
    if relaxed != Verdict::Accepted || untaken_count == 1 {
        return relaxed;
    }
    for assumption in [PendingTakes::OldestValues, PendingTakes::NewestValues] {
        if check_assuming(operations, discipline, assumption).0 == Verdict::Accepted {
            return Verdict::Accepted;
        }
    }
    let first_pending = operations.iter().find(|o| o.is_pending() && o.role == Role::Take);
    Verdict::NotApplicable(
        Unsupported::PendingTakes,
        first_pending.iter().map(|operation| operation.row).collect(),
    )
}

/// Checks a set: element by element, or as a grow-only set if the history has whole-set reads.
pub fn check_set(operations: &[Operation], compounds: Compounds) -> Verdict {
    if operations.iter().any(|operation| operation.role == Role::Scan && !operation.is_pending()) {
        return grow_only_sets::check(operations, compounds);
    }
    sets_and_locks::check_set(operations)
}

/// Returns the verdict under an assumption, the number of pending takes and the number of untaken values.
fn check_assuming(
    operations: &[Operation],
    discipline: Discipline,
    assumption: PendingTakes,
) -> (Verdict, usize, usize) {
    let values = match Values::new(operations, assumption) {
        Ok(values) => values,
        Err(verdict) => return (verdict, 0, 0),
    };
    let (pending_takes, untaken_count) = (values.pending_takes.len(), values.untaken_count());
    let verdict = match discipline {
        Discipline::Queue => queue::check(values),
        Discipline::Bag => bag::check(&values),
        Discipline::Stack => stack::check(&values),
        Discipline::MaxPriority => priority_queue::check(&values, false),
        Discipline::MinPriority => priority_queue::check(&values, true),
    };
    (verdict, pending_takes, untaken_count)
}
