//! Linearizability of collections: queues, stacks, priority queues and bags in which each value is inserted
//! at most once, and sets and locks.
//!
//! ```text
//! call                 invoked  returned
//! enqueue(a)           1        2
//! dequeue() -> empty   3        4
//! dequeue() -> a       5        6
//! ```
//!
//! Wherever the calls take effect, `a` is in the queue from 2 to 5. The second call lies inside that time, so
//! it cannot have found the queue empty.
//!
//! * `values`: groups the operations by value, and computes their windows.
//! * `bag`, `queue`, `stack`, `priority_queue`: decide their types from those windows.
//! * `coverage`, `stabbing`: the data structures of `stack`.
//! * `sets_and_locks`, `grow_only_sets`: have algorithms of their own, and allow repeated values.
//!
//! Terms:
//!
//! * An operation's *window* is the period in which it can take effect.
//! * A value's *presence interval* lasts from the end of its put's window to the start of its take's.
//! * Operations take effect between events: *gap* g lies between the event positions g and g + 1.
//! * A value is *untaken* if no completed take returned it.
//!
//! Sources: Lee and Mathur, "Efficient decrease-and-conquer linearizability monitoring", OOPSLA 2025 (arXiv
//! 2410.04581); Abdulla, Grahn, Jonsson, Krishna, Mishra, "Efficient linearizability monitoring", PLDI 2025
//! (arXiv 2509.17795); Henzinger, Sezgin, Vafeiadis, "Aspect-oriented linearizability proofs", CONCUR 2013.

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
use super::verdict::Verdict;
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
/// A pending take may have removed any untaken value, or none. Three assumptions are tried in turn:
///
/// 1. The pending takes removed nothing. If that is linearizable, so is the history.
/// 2. Any number of untaken values may be removed once the first pending take is invoked. This allows more
///    than is possible, so if even that is not linearizable, the history is not.
/// 3. They removed the oldest untaken values, or else the newest. If either is linearizable, so is the
///    history. Otherwise the result is `NotApplicable`, and the caller must use the general search.
///
/// For example, take a queue with `enqueue(a)`, `enqueue(b)`, a pending dequeue and `dequeue() -> empty`, one
/// after another. It violates 1, since both values remain. It passes 2, where both are removed. It fails 3,
/// since the one pending take removes only one value. So this function does not decide it.
pub fn check(operations: &[Operation], discipline: Discipline) -> Verdict {
    let (strict, pending_takes, untaken_count) =
        check_assuming(operations, discipline, PendingTakes::Nothing);
    // Without a pending take, or a value for it to remove, assumption 1 is the only possibility.
    if !strict.is_violated() || pending_takes == 0 || untaken_count == 0 {
        return strict;
    }
    let (relaxed, ..) = check_assuming(operations, discipline, PendingTakes::Unlimited);
    // If only one value is untaken, the first pending take can remove it. Assumption 2 then allows nothing
    // impossible, so its acceptance is final too.
    if relaxed != Verdict::Accepted || untaken_count == 1 {
        return relaxed;
    }
    for assumption in [PendingTakes::OldestValues, PendingTakes::NewestValues] {
        if check_assuming(operations, discipline, assumption).0 == Verdict::Accepted {
            return Verdict::Accepted;
        }
    }
    Verdict::NotApplicable
}

/// Checks a set: element by element, or as a grow-only set if a read of the whole set completed.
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
