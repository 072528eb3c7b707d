//! Linearizability of a Boolean state: whether a set has one element, or whether a lock is held.
//!
//! The state starts as false. A put (add, acquire) makes it true, and a take (remove, release) makes it
//! false. Such a change is a *flip*.
//!
//! ```text
//! call                   invoked  returned
//! add(a) -> true         1        6
//! contains(a) -> true    2        3
//! contains(a) -> false   4        5
//! ```
//!
//! A sweep goes through the invocations and completions, and flips the state only when it must. At 3 the
//! first `contains` completes and needs the element, so the open add takes effect. At 5 the second needs a
//! flip back, but no remove is open, so the history is violated.
//!
//! The sweep never backtracks, because neither of its two choices rules out a linearization:
//!
//! * It delays each flip until a completion needs it. The operation that flips is still open then, and every
//!   operation that has been invoked in the meantime can see the states both before and after the flip.
//! * If several open operations can make the flip, it uses the one that completes first. Suppose that two
//!   successful adds complete at 6 and at 9. Both must flip the state, and the second can make any later flip
//!   that the first could. A pending add has no deadline and need not flip at all, so it is used last.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use dscheck_util::dense_ids::DenseIds;

use crate::linearizability::history::{OPEN, Operation, Response, Role};
use crate::linearizability::verdict::{Rule, Verdict};

/// The effect that an operation must have on the state.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Requirement {
    /// Changes the state to this value from the opposite one, as an add that returns true does.
    Flip(bool),
    /// Changes the state to this value, unless it already has it, as an add without a result does.
    Ensure(bool),
    Observe(bool),
    /// Like `Ensure`, but may never happen: a pending put or take.
    MaybeEnsure(bool),
    /// Has no effect and shows nothing, such as a pending read.
    None,
}

fn requirement_of(operation: &Operation) -> Requirement {
    let target = operation.role == Role::Put;
    match (operation.role, operation.response) {
        (Role::Read, Response::True) => Requirement::Observe(true),
        (Role::Read, Response::False) => Requirement::Observe(false),
        // Sets and locks have no compare-and-set. A scan occurs here only if it is pending, since histories
        // with completed scans go to another checker.
        (Role::Read | Role::CompareAndSet | Role::Scan, _) => Requirement::None,
        (_, Response::Pending) => Requirement::MaybeEnsure(target),
        (_, Response::Done) => Requirement::Ensure(target),
        (_, Response::True) => Requirement::Flip(target),
        // An add that returns false found the element present; a remove found it absent.
        (_, Response::False) => Requirement::Observe(target),
    }
}

/// Checks each element of a set independently, in O(n log n).
///
/// If some element cannot be checked, the verdict is `NotApplicable`, unless another one has a violation.
pub fn check_set(operations: &[Operation]) -> Verdict {
    let mut element_ids = DenseIds::with_capacity(operations.len() / 2);
    let mut elements: Vec<Vec<Operation>> = Vec::new();
    for operation in operations {
        let element_id = element_ids.intern(operation.value) as usize;
        if element_id == elements.len() {
            elements.push(Vec::new());
        }
        elements[element_id].push(*operation);
    }
    let mut verdict = Verdict::Accepted;
    for element in &elements {
        // An add or remove without a Boolean result may or may not flip the state. If the state can flip both
        // ways, the greedy choice is not known to be safe for those. If it can flip only one way, it flips at
        // most once, and any such operation is satisfied from then on.
        let unreported =
            element.iter().find(|operation| matches!(requirement_of(operation), Requirement::Ensure(_)));
        let has_put_and_take =
            [Role::Put, Role::Take].iter().all(|&role| element.iter().any(|other| other.role == role));
        match unreported {
            Some(_) if has_put_and_take => verdict = Verdict::NotApplicable,
            _ => {
                if let Some(violation) = BooleanSweep::new(element).find_violation() {
                    return violation;
                }
            }
        }
    }
    verdict
}

/// Checks a lock in O(n log n).
pub fn check_lock(operations: &[Operation]) -> Verdict {
    // An acquire or release that completes without a result has changed the state.
    let normalize = |operation: &Operation| {
        let response = if operation.response == Response::Done { Response::True } else { operation.response };
        Operation { response, ..*operation }
    };
    let changes: Vec<Operation> = operations.iter().map(normalize).collect();
    BooleanSweep::new(&changes).find_violation().unwrap_or(Verdict::Accepted)
}

/// The progress of the sweep. The arrays of two are indexed by a state: false, then true.
///
/// An operation that has taken effect may remain in these queues, and `flip` skips it by `linearized`.
struct BooleanSweep<'a> {
    operations: &'a [Operation],
    state: bool,
    linearized: Vec<bool>,
    /// Per target state: the open `Flip` operations as (completion, operation), earliest completion first.
    required_flips: [BinaryHeap<Reverse<(u32, u32)>>; 2],
    /// Per target state: the open operations that can flip the state but need not.
    optional_flips: [Vec<u32>; 2],
    /// Per state: the open operations that are satisfied as soon as it holds.
    waiting: [Vec<u32>; 2],
}

impl<'a> BooleanSweep<'a> {
    fn new(operations: &'a [Operation]) -> BooleanSweep<'a> {
        BooleanSweep {
            operations,
            state: false,
            linearized: vec![false; operations.len()],
            required_flips: [BinaryHeap::new(), BinaryHeap::new()],
            optional_flips: [Vec::new(), Vec::new()],
            waiting: [Vec::new(), Vec::new()],
        }
    }

    fn find_violation(mut self) -> Option<Verdict> {
        let mut events: Vec<(u32, u32, bool)> = Vec::with_capacity(2 * self.operations.len());
        for (op_index, operation) in (0_u32..).zip(self.operations) {
            events.push((operation.invoked, op_index, false));
            if !operation.is_pending() {
                events.push((operation.returned, op_index, true));
            }
        }
        events.sort_unstable();
        for (_, op_index, is_return) in events {
            if is_return {
                if !self.on_completion(op_index) {
                    return Some(self.violation(op_index));
                }
            } else {
                self.on_invocation(op_index);
            }
        }
        None
    }

    /// Opens an operation. It takes effect at once if that needs no flip, and otherwise waits.
    fn on_invocation(&mut self, op_index: u32) {
        let operation = &self.operations[op_index as usize];
        match requirement_of(operation) {
            Requirement::Flip(state) => {
                self.required_flips[usize::from(state)].push(Reverse((operation.returned, op_index)))
            }
            Requirement::MaybeEnsure(state) => self.optional_flips[usize::from(state)].push(op_index),
            Requirement::Ensure(state) | Requirement::Observe(state) if self.state == state => {
                self.linearized[op_index as usize] = true
            }
            Requirement::Ensure(state) => {
                self.optional_flips[usize::from(state)].push(op_index);
                self.waiting[usize::from(state)].push(op_index);
            }
            Requirement::Observe(state) => self.waiting[usize::from(state)].push(op_index),
            Requirement::None => self.linearized[op_index as usize] = true,
        }
    }

    /// Linearizes a completing operation if necessary. Returns false if that is impossible.
    fn on_completion(&mut self, op_index: u32) -> bool {
        if self.linearized[op_index as usize] {
            return true;
        }
        match requirement_of(&self.operations[op_index as usize]) {
            Requirement::Flip(state) => {
                // If the state already has the target value, another operation must first flip it back.
                if self.state == state && !self.flip() {
                    return false;
                }
                self.linearized[op_index as usize] = true;
                self.set_state(state);
                true
            }
            // It is still waiting, so the state is the opposite of what it needs.
            Requirement::Ensure(_) | Requirement::Observe(_) => self.flip(),
            Requirement::MaybeEnsure(_) | Requirement::None => true,
        }
    }

    /// Flips the state with the most urgent open operation. Returns false if there is none.
    fn flip(&mut self) -> bool {
        let state = !self.state;
        let index = usize::from(state);
        while let Some(Reverse((_, op_index))) = self.required_flips[index].pop() {
            if !std::mem::replace(&mut self.linearized[op_index as usize], true) {
                self.set_state(state);
                return true;
            }
        }
        while let Some(op_index) = self.optional_flips[index].pop() {
            if !std::mem::replace(&mut self.linearized[op_index as usize], true) {
                self.set_state(state);
                return true;
            }
        }
        false
    }

    fn set_state(&mut self, state: bool) {
        self.state = state;
        for op_index in self.waiting[usize::from(state)].drain(..) {
            self.linearized[op_index as usize] = true;
        }
    }

    /// Reports the operation that cannot be linearized, followed by the last operations invoked before its
    /// completion. The rule is `Absent` if it needed the state to be true, and `Present` if false.
    fn violation(&self, op_index: u32) -> Verdict {
        const MAX_CONTEXT_ROWS: usize = 12;
        let operation = &self.operations[op_index as usize];
        let needed_state = match requirement_of(operation) {
            Requirement::Flip(state) => !state,
            Requirement::Ensure(state) | Requirement::MaybeEnsure(state) | Requirement::Observe(state) => {
                state
            }
            Requirement::None => false,
        };
        let earlier = self.operations.iter().filter(|other| other.invoked < operation.returned.min(OPEN - 1));
        let mut rows: Vec<u32> = earlier.map(|other| other.row).filter(|&row| row != operation.row).collect();
        rows.drain(..rows.len().saturating_sub(MAX_CONTEXT_ROWS));
        rows.insert(0, operation.row);
        Verdict::Violated(if needed_state { Rule::Absent } else { Rule::Present }, rows)
    }
}
