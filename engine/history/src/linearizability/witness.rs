//! Builds a witness for a non-linearizable history of one object: a few of its operations that are not
//! linearizable by themselves.
//!
//! ```text
//! history, one call after another   witness
//! enqueue(a)
//! dequeue() -> a
//! enqueue(b)                        enqueue(b)
//! enqueue(c)                        enqueue(c)
//! dequeue() -> c                    dequeue() -> c
//! enqueue(d)
//! ```
//!
//! `build_witness` knows no data type, and only calls the given checker on parts of the history:
//!
//! 1. It finds the shortest prefix that is violating. Operations that complete after the prefix become
//!    pending.
//! 2. It removes groups of operations, such as all those on one value, while the violation remains.
//! 3. It restores the completions that stage 1 cut off, and adds the other updates of the remaining values,
//!    so that the witness shows what happened to them.

use dscheck_util::minimization::{Reducible, minimize_by_prefixes};

use super::grouping::ALWAYS_KEPT;
use super::history::{OPEN, Operation, Response, Role, assign_positions};
use super::verdict::{Rule, Verdict};
use crate::reading::NIL;

/// The maximum history length for which the first violating prefix is located.
const MAX_BISECTED_OPERATIONS: usize = 20_000;
/// Minimisation may check this many times as many operations as the history has, plus `BASE_WORK`.
const WORK_FACTOR: usize = 8;
const BASE_WORK: usize = 100_000;
/// Selecting from this many operations takes about as long as checking one.
const SELECTIONS_PER_CHECK: usize = 16;
/// The maximum witness length that is refined one operation at a time.
const MAX_REFINED_OPERATIONS: usize = 64;

pub type Checker<'a> = &'a dyn Fn(&[Operation]) -> Verdict;
pub type HasTime<'a> = &'a dyn Fn() -> bool;

/// Assigns each operation to a group, numbered from 0 in time order, or to `ALWAYS_KEPT`. Removing whole
/// groups must never create a violation.
pub type Grouping = fn(&[Operation]) -> Vec<u32>;

pub struct Witness {
    pub rule: Rule,
    pub rows: Vec<u32>,
    /// If `is_minimal`, the rows of a subhistory that is a violation on its own. Otherwise the same as
    /// `rows`.
    pub subhistory_rows: Vec<u32>,
    /// Whether minimisation finished, so that it found each remaining group necessary. The updates that stage
    /// 3 adds afterwards need not be.
    pub is_minimal: bool,
    /// The row whose completion first makes the subhistory non-linearizable; `OPEN` if unknown.
    pub first_violating_row: u32,
}

impl Witness {
    pub(crate) fn unminimized(rule: Rule, rows: Vec<u32>) -> Witness {
        Witness { rule, subhistory_rows: rows.clone(), rows, is_minimal: false, first_violating_row: OPEN }
    }
}

/// Builds a witness, from the shortest violating prefix if the history is short enough to find it. Returns
/// `None` if the checker finds no violation in the result.
///
/// `grouping` is `None` for a data type whose operations cannot be removed safely. Stage 2 is then skipped.
pub fn build_witness(
    operations: &[Operation],
    checker: Checker,
    grouping: Option<Grouping>,
    has_time: HasTime,
) -> Option<Witness> {
    let is_short = operations.len() <= MAX_BISECTED_OPERATIONS && has_time();
    let prefix_end = if is_short { find_first_violation(operations, checker) } else { None };
    let mut subhistory =
        prefix_end.map_or_else(|| operations.to_vec(), |position| truncate(operations, position));
    let mut is_minimal = false;
    if let Some(grouping) = grouping {
        (subhistory, is_minimal) = minimize(subhistory, checker, grouping, has_time);
    }
    let mut subhistory = renumber(restore_completions(subhistory, operations, checker));
    let Verdict::Violated(mut rule, mut rows) = checker(&subhistory) else { return None };
    // A prefix may end before the last operation on a value, such as its dequeue. The extended witness is
    // used only if it is still a violation.
    if prefix_end.is_some() && subhistory.len() <= MAX_REFINED_OPERATIONS {
        let extended = add_related_updates(&subhistory, operations);
        if let Verdict::Violated(extended_rule, extended_rows) = checker(&extended) {
            (subhistory, rule, rows) = (extended, extended_rule, extended_rows);
        }
    }
    // If the history was not searched for its first violation, the witness may be short enough for that
    // search.
    let first_violating = match prefix_end {
        Some(position) => operations.iter().find(|operation| operation.returned == position),
        None if subhistory.len() > MAX_BISECTED_OPERATIONS => None,
        None => find_first_violation(&subhistory, checker)
            .and_then(|returned_at| subhistory.iter().find(|operation| operation.returned == returned_at)),
    };
    let first_violating = first_violating.map_or(OPEN, |operation| operation.row);
    let subhistory_rows =
        if is_minimal { subhistory.iter().map(|operation| operation.row).collect() } else { rows.clone() };
    Some(Witness { rule, rows, subhistory_rows, is_minimal, first_violating_row: first_violating })
}

/// Replaces each operation that `truncate` made pending, so that the witness shows none as pending that did
/// complete. Returns the input unchanged if that removes the violation.
///
/// ```text
/// the operation             what happens to it
/// was not cut off           it stays, even if it is pending in the full history
/// is a cut-off put          it gets its completion back
/// is any other cut-off one  it is dropped
/// ```
///
/// A put must stay, because an operation within the prefix may have returned its value. The other operations
/// have results, and a restored result may be a value whose put is not in the witness. For example, a
/// restored `dequeue() -> d` without `enqueue(d)` would be a false violation. The input is a violation even
/// if these operations may return anything, so the violation does not depend on their results.
///
/// `subhistory` must be in the order of `operations`, which is the full history.
fn restore_completions(
    subhistory: Vec<Operation>,
    operations: &[Operation],
    checker: Checker,
) -> Vec<Operation> {
    let mut completed = Vec::with_capacity(subhistory.len());
    let mut remaining = operations.iter();
    for member in &subhistory {
        let Some(operation) = remaining.find(|operation| operation.row == member.row) else {
            return subhistory;
        };
        if !member.is_pending() || operation.is_pending() || operation.role == Role::Put {
            completed.push(*operation);
        }
    }
    if checker(&renumber(completed.clone())).is_violated() { completed } else { subhistory }
}

/// Adds all operations that put or took one of the subhistory's values.
fn add_related_updates(subhistory: &[Operation], operations: &[Operation]) -> Vec<Operation> {
    let codes: Vec<i64> = subhistory
        .iter()
        .flat_map(|operation| match operation.role {
            Role::CompareAndSet => [operation.value, operation.expected],
            _ => [operation.value; 2],
        })
        .filter(|&code| code != NIL)
        .collect();
    let is_member = |operation: &Operation| subhistory.iter().any(|other| other.row == operation.row);
    let is_related_update =
        |operation: &Operation| operation.role != Role::Read && codes.contains(&operation.value);
    let selected = operations.iter().filter(|operation| is_member(operation) || is_related_update(operation));
    renumber(selected.copied().collect())
}

/// Returns the first position at which the prefix is not linearizable, by binary search.
///
/// A prefix of a linearizable history is linearizable, so all prefixes from the first violating one on are
/// violating. Only completions are tried: an invocation adds a pending operation, which need not take effect.
fn find_first_violation(operations: &[Operation], checker: Checker) -> Option<u32> {
    let mut returns: Vec<u32> =
        operations.iter().map(|o| o.returned).filter(|&returned_at| returned_at != OPEN).collect();
    returns.sort_unstable();
    let index = returns.partition_point(|&position| !checker(&truncate(operations, position)).is_violated());
    returns.get(index).copied()
}

/// Returns the prefix up to a position, with operations that complete later marked as pending.
fn truncate(operations: &[Operation], position: u32) -> Vec<Operation> {
    let invoked = operations.iter().take_while(|operation| operation.invoked <= position);
    let cut = |operation: &Operation| match operation.returned <= position {
        true => *operation,
        false => Operation { returned: OPEN, response: Response::Pending, ..*operation },
    };
    invoked.map(cut).collect()
}

/// Removes groups until the rest is minimal or the work limit is reached. Also returns whether it is minimal.
fn minimize(
    operations: Vec<Operation>,
    checker: Checker,
    grouping: Grouping,
    has_time: HasTime,
) -> (Vec<Operation>, bool) {
    let groups = grouping(&operations);
    let remaining_work = WORK_FACTOR * operations.len() + BASE_WORK;
    let mut minimizer = Minimizer { groups, operations, checker, has_time, remaining_work };
    let last = minimizer.groups.iter().filter(|&&group| group != ALWAYS_KEPT).max();
    let mut selection = vec![true; last.map_or(0, |&last| last as usize + 1)];
    // The groups of the rows that the checker names often suffice, so try those first.
    if let Verdict::Violated(_, mut rows) = checker(&minimizer.operations) {
        let mut core = vec![false; selection.len()];
        rows.sort_unstable();
        for (operation, &group) in minimizer.operations.iter().zip(&minimizer.groups) {
            if group != ALWAYS_KEPT && rows.binary_search(&operation.row).is_ok() {
                core[group as usize] = true;
            }
        }
        if minimizer.is_violated(&core) == Some(true) {
            minimizer.retain(&core);
            selection = core;
        }
    }
    let is_minimal = minimize_by_prefixes(&mut minimizer, &selection);
    minimizer.remove_redundant_reads();
    (minimizer.operations, is_minimal)
}

struct Minimizer<'a> {
    operations: Vec<Operation>,
    groups: Vec<u32>,
    checker: Checker<'a>,
    has_time: HasTime<'a>,
    /// The number of operations that may still be checked.
    remaining_work: usize,
}

impl Reducible for Minimizer<'_> {
    /// `selection` has one flag for each group. Returns `None` if the work or time limit is reached.
    fn is_violated(&mut self, selection: &[bool]) -> Option<bool> {
        let kept = |&(_, &group): &(&Operation, &u32)| Self::is_kept(selection, group);
        let subhistory: Vec<Operation> =
            self.operations.iter().zip(&self.groups).filter(kept).map(|(o, _)| *o).collect();
        self.remaining_work = self
            .remaining_work
            .checked_sub(subhistory.len() + self.groups.len() / SELECTIONS_PER_CHECK)
            .filter(|_| (self.has_time)())?;
        Some((self.checker)(&renumber(subhistory)).is_violated())
    }

    fn retain(&mut self, selection: &[bool]) {
        let mut groups = self.groups.iter();
        self.operations.retain(|_| groups.next().is_some_and(|&group| Self::is_kept(selection, group)));
        self.groups.retain(|&group| Self::is_kept(selection, group));
    }
}

impl Minimizer<'_> {
    fn is_kept(selection: &[bool], group: u32) -> bool {
        group == ALWAYS_KEPT || selection[group as usize]
    }

    /// Removes the reads that the violation does not need, if the witness is small.
    ///
    /// A read changes nothing, so removing one cannot create a violation, even if the rest of its group
    /// stays.
    fn remove_redundant_reads(&mut self) {
        let mut index = self.operations.len();
        while index > 0 && self.operations.len() <= MAX_REFINED_OPERATIONS {
            index -= 1;
            if self.operations[index].role == Role::Read {
                let mut rest = self.operations.clone();
                rest.remove(index);
                if (self.checker)(&renumber(rest)).is_violated() {
                    self.operations.remove(index);
                }
            }
        }
    }
}

/// Renumbers the positions of a subhistory without gaps, because the checkers index arrays by position.
fn renumber(mut subhistory: Vec<Operation>) -> Vec<Operation> {
    let to_time = |position: u32| if position == OPEN { i64::MAX } else { i64::from(position) };
    let times: Vec<(i64, i64)> =
        subhistory.iter().map(|o| (i64::from(o.invoked), to_time(o.returned))).collect();
    assign_positions(&mut subhistory, &times);
    subhistory
}
