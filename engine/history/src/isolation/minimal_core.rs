//! Minimises a violation in a history with ambiguous reads.
//!
//! ```text
//! one session:   T1: w(x, 1)   T2: w(x, 1)   T3: w(x, 2)   T4: r(x) = 1
//! ```
//!
//! T4 must see T3, so its read is stale whether it is from T1 or from T2. Simply removing T1 proves nothing,
//! since T1 might have explained the read. So `minimize_core` has three stages:
//!
//! 1. It removes the reads that the violation does not need.
//! 2. It rules out the writers that the base order makes impossible, but keeps one for each read. Here T1 is
//!    ruled out, and the report says that T3 overwrote it.
//! 3. It removes the transactions that the violation does not need. The core is T2, T3 and T4.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastSet;
use dscheck_util::minimization::minimize_by_chunks;

use super::excluded_writers::{ExcludedWriters, exclude_impossible_writers};
use super::facts::Facts;
use super::polygraph::TransactionOrder;
use super::subset::{add_sources, narrow_by_time, restrict, restrict_reads};
use super::weak::BaseOrder;

pub struct MinimalCore {
    /// The core, renumbered.
    pub facts: Facts,
    /// Maps ids in the core to ids in the full history.
    pub original_ids: Vec<u32>,
    /// Whether minimisation ran to completion, so that every transaction is needed.
    pub is_minimal: bool,
    /// The writers that stage 2 ruled out, for the reads of the core.
    pub excluded_writers: Vec<ExcludedWriters>,
}

/// Minimises a violation among the `suspects`: all transactions, or those of a window. `must_see_base` is
/// whether the level makes a reader see its predecessors in the base order.
pub fn minimize_core(
    facts: &Facts,
    mut suspects: Vec<u32>,
    base: BaseOrder,
    must_see_base: bool,
    budget: &Budget,
    is_violated: impl Fn(&Facts) -> Result<bool, StopReason>,
) -> MinimalCore {
    suspects.sort_unstable();
    suspects.dedup();
    let facts = &restrict_reads(facts, &suspects);
    let are_violating = |readers: &[u32]| {
        if suspects.len() + 1 == facts.count {
            return is_violated(&restrict_reads(facts, readers));
        }
        is_violated(&restrict(&narrow_by_time(facts, readers, base), &suspects))
    };
    let mut readers: Vec<u32> = facts.all_reads().map(|(reader, _, _)| reader).collect();
    readers.sort_unstable();
    readers.dedup();
    // Stage 1. A single reader often suffices, so try that first.
    if let Ok(Some(reader)) = find_unsatisfiable_reader(facts, base, must_see_base, budget)
        && matches!(are_violating(&[reader]), Ok(true))
    {
        readers = vec![reader];
    }
    let mut is_minimal = minimize_by_chunks(&mut readers, are_violating).is_ok();
    let mut facts = restrict_reads(facts, &readers);
    // Stage 2.
    let mut excluded_writers = Vec::new();
    if let Ok(Some(narrowed)) = exclude_impossible_writers(&facts, base, must_see_base, budget) {
        (facts, excluded_writers) = narrowed;
    }
    // Stage 3.
    let mut core = relevant_transactions(&facts);
    let mut nearby = add_sources(&facts, &suspects);
    nearby.retain(|txn| core.binary_search(txn).is_ok());
    if matches!(is_violated(&restrict(&facts, &nearby)), Ok(true)) {
        core = nearby;
    }
    is_minimal &= minimize_by_chunks(&mut core, |kept| is_violated(&restrict(&facts, kept))).is_ok();
    core.sort_unstable();
    let facts = restrict(&facts, &core);
    core.insert(0, 0);
    let reads: Vec<(u32, u32)> =
        facts.all_reads().map(|(reader, key, _)| (core[reader as usize], key)).collect();
    excluded_writers.retain(|group: &ExcludedWriters| reads.contains(&(group.reader, group.key)));
    MinimalCore { facts, original_ids: core, is_minimal, excluded_writers }
}

/// Returns a reader that has a read with no possible writer under the base order. Such a reader alone is
/// enough for a violation.
fn find_unsatisfiable_reader(
    facts: &Facts,
    base: BaseOrder,
    must_see_base: bool,
    budget: &Budget,
) -> Result<Option<u32>, StopReason> {
    let without_reads = Facts { reads: Vec::new(), ..facts.clone() };
    let Some(order) = TransactionOrder::new(&without_reads, base, budget)? else { return Ok(None) };
    for read in &facts.ambiguous_reads {
        budget.check()?;
        if order.candidates(read, must_see_base).sources().next().is_none() {
            return Ok(Some(read.reader));
        }
    }
    Ok(None)
}

/// Returns the readers, and the writers of every key that was read.
fn relevant_transactions(facts: &Facts) -> Vec<u32> {
    let mut transactions: Vec<u32> = facts.all_reads().map(|(reader, _, _)| reader).collect();
    let keys: FastSet<u32> = facts.all_reads().map(|(_, key, _)| key).collect();
    transactions.extend(keys.into_iter().flat_map(|key| &facts.writers[key as usize]));
    transactions.sort_unstable();
    transactions.dedup();
    transactions
}
