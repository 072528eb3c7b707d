//! Infers the dependencies between transactions that append to lists and read them (Kingsbury and Alvaro,
//! Elle, VLDB 2020).
//!
//! ```text
//! T1: append(x, 1)
//! T2: append(x, 2)
//! T3: r(x) = [1]
//! T4: r(x) = [1, 2]
//! ```
//!
//! The longest list of a key shows its version order: T1 -ww-> T2. Every other read must be a prefix of it. A
//! reader follows the writer of its last element, so T1 -wr-> T3 and T2 -wr-> T4. It precedes the writer of
//! the next element, so T3 -rw-> T2. A committed element that appears in no read follows all observed
//! versions of its key.
//!
//! This needs the append that wrote each element, so elements should be unique within a key.
//!
//! Here `txn` is an index into `history.unaborted` or `history.aborted`, not a transaction's id.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::{FastMap, FastSet};

use super::facts::{EffectiveTransaction, Facts};
use super::inference::{Anomaly, AnomalyKind, Inference};
use super::observed_lists::{AppendSource, ListPrefix, ObservedLists, Owners};
use super::transactions::{TransactionHistory, Transactions};
use crate::reading::{APPEND, NIL, READ};

struct ListRead {
    /// An index into the unaborted transactions.
    reader: u32,
    key: u32,
    list: ListPrefix,
    /// The index of its micro-operation, which gives the order of a transaction's reads.
    position: u32,
    /// Whether the list ends with the reader's own earlier appends.
    sees_own_appends: bool,
}

/// Also finds the anomalies that need no cycle.
pub fn infer_dependencies(history: &TransactionHistory, budget: &Budget) -> Result<Inference, StopReason> {
    let owners = index_appends(history);
    let mut anomalies: Vec<Anomaly> = Vec::new();
    let mut lists = ObservedLists::new(history.keys.len());
    let mut reads: Vec<ListRead> = Vec::new();
    // The reads of an indeterminate transaction have no results.
    for txn in (0..history.unaborted.len()).filter(|&txn| history.unaborted.committed[txn]) {
        collect_reads(history, txn, &mut reads, &mut anomalies);
        budget.tick(history.unaborted.micro_ops(txn).len() as u64)?;
    }
    reads.iter().for_each(|read| lists.record(read.key, read.list, read.reader));
    lists.check_prefixes(history, &owners, &mut anomalies, budget)?;
    let (members, txn_ids) = select_members(history, &lists, &owners);
    let facts = Facts::from_members(&members, history.sessions.len(), history.has_real_time);
    let mut inference = Inference::new(facts, anomalies);
    inference.order_witnesses =
        lists.longest.iter().map(|list| list.reader.map(|txn| txn_ids[txn as usize])).collect();
    lists.add_write_dependencies(history, &owners, &txn_ids, &mut inference, budget)?;
    // A read that misses its own appends has been reported, and is no reliable view of a version.
    for read in reads.iter().filter(|read| read.sees_own_appends) {
        add_read_dependencies(history, read, &owners, &txn_ids, &lists, &mut inference);
        budget.tick(1)?;
    }
    lists.add_unobserved_writes(&mut inference);
    Ok(inference)
}

fn index_appends(history: &TransactionHistory) -> Owners {
    let mut owners = Owners::default();
    // Per key: the appends of the current transaction.
    let mut append_counts: FastMap<u32, u32> = FastMap::default();
    for (transactions, aborted) in [(&history.unaborted, false), (&history.aborted, true)] {
        for txn in 0..transactions.len() {
            append_counts.clear();
            for micro_op in
                transactions.micro_ops(txn).filter(|&micro_op| transactions.kind[micro_op] == APPEND)
            {
                let append_count = append_counts.entry(transactions.key[micro_op]).or_default();
                let transaction = txn as u32;
                let owner = AppendSource {
                    transaction,
                    append_index: *append_count,
                    is_last: false,
                    aborted,
                    is_ambiguous: false,
                    aborted_rival: None,
                };
                *append_count += 1;
                owners
                    .entry((transactions.key[micro_op], transactions.value[micro_op]))
                    .and_modify(|existing| {
                        // The unaborted appends come first. One of them stays the owner if only aborted ones
                        // repeat its element, since those should have had no effect. The first of those is
                        // kept as `aborted_rival`: at read uncommitted, a read may show its element instead.
                        existing.is_ambiguous |= !aborted || existing.aborted;
                        existing.aborted_rival = existing.aborted_rival.or(aborted.then_some(transaction));
                    })
                    .or_insert(owner);
            }
            for micro_op in
                transactions.micro_ops(txn).filter(|&micro_op| transactions.kind[micro_op] == APPEND)
            {
                let key = transactions.key[micro_op];
                if let Some(owner) = owners.get_mut(&(key, transactions.value[micro_op])) {
                    let is_own = owner.transaction == txn as u32 && owner.aborted == aborted;
                    if is_own {
                        owner.is_last = owner.append_index + 1 == append_counts[&key];
                    }
                }
            }
        }
    }
    owners
}

/// Returns the transactions that are known to have taken effect, in invocation order, and the id of each
/// unaborted transaction (0 if it is not among them).
///
/// An indeterminate transaction took effect if one of its elements was read. Every element that was read is
/// in one of the `maximal_lists`.
fn select_members(
    history: &TransactionHistory,
    lists: &ObservedLists,
    owners: &Owners,
) -> (Vec<EffectiveTransaction>, Vec<u32>) {
    let mut is_member: Vec<bool> = history.unaborted.committed.clone();
    let mut visited: FastSet<(u32, i64)> = FastSet::default();
    for (key, list) in lists.maximal_lists() {
        for &element in list.items(history) {
            if visited.insert((key, element))
                && let Some(owner) =
                    owners.get(&(key, element)).filter(|owner| !owner.aborted && !owner.is_ambiguous)
            {
                is_member[owner.transaction as usize] = true;
            }
        }
    }
    let mut txn_ids = vec![0; history.unaborted.len()];
    let mut members = Vec::new();
    for txn in (0..history.unaborted.len()).filter(|&txn| is_member[txn]) {
        let transactions = &history.unaborted;
        members.push(EffectiveTransaction {
            row: transactions.row[txn],
            session: transactions.session[txn],
            is_committed: transactions.committed[txn],
            invoked: transactions.invoked[txn],
            returned: transactions.returned[txn],
        });
        txn_ids[txn] = members.len() as u32;
    }
    (members, txn_ids)
}

/// Collects a transaction's reads with its own appends stripped, and reports reads that miss those appends.
fn collect_reads(
    history: &TransactionHistory,
    txn: usize,
    reads: &mut Vec<ListRead>,
    anomalies: &mut Vec<Anomaly>,
) {
    let transactions: &Transactions = &history.unaborted;
    let micro_ops = transactions.micro_ops(txn);
    for micro_op in micro_ops.clone().filter(|&micro_op| transactions.kind[micro_op] == READ) {
        let (key, list) = (transactions.key[micro_op], transactions.value[micro_op]);
        let items = history.items(list);
        let own = (micro_ops.start..micro_op)
            .filter(|&before| transactions.kind[before] == APPEND && transactions.key[before] == key)
            .map(|before| transactions.value[before]);
        let own_elements: Vec<i64> = own.collect();
        let sees_own_appends = items.ends_with(&own_elements);
        let mut own_suffix_length = own_elements.len();
        if !sees_own_appends {
            // An internal anomaly. Strip only those own elements that the list does end with.
            own_suffix_length = items
                .iter()
                .rev()
                .take(own_suffix_length)
                .take_while(|element| own_elements.contains(element))
                .count();
            let last_own_element = own_elements.last().copied().unwrap_or(NIL);
            anomalies.push(Anomaly::new(
                AnomalyKind::Internal,
                key,
                last_own_element,
                list,
                [transactions.row[txn], transactions.row[txn]],
            ));
        }
        let list = ListPrefix { code: list, length: (items.len() - own_suffix_length) as u32 };
        reads.push(ListRead { reader: txn as u32, key, list, position: micro_op as u32, sees_own_appends });
    }
}

/// Also reports a read of an intermediate version, or of the reader's own later append.
fn add_read_dependencies(
    history: &TransactionHistory,
    read: &ListRead,
    owners: &Owners,
    txn_ids: &[u32],
    lists: &ObservedLists,
    inference: &mut Inference,
) {
    let items = read.list.items(history);
    let reader = txn_ids[read.reader as usize];
    let row = history.unaborted.row[read.reader as usize];
    let mut is_future_read = false;
    let owner = |element: i64| owners.get(&(read.key, element)).filter(|owner| !owner.is_ambiguous);
    if let Some(&element) = items.last() {
        match owner(element) {
            Some(last) if last.aborted => {} // already reported by `check_prefixes`
            // The reader's earlier appends were stripped, so this one comes after the read.
            Some(last) if last.transaction == read.reader => {
                is_future_read = true;
                inference.anomalies.push(Anomaly::new(
                    AnomalyKind::FutureRead,
                    read.key,
                    element,
                    read.list.code,
                    [row, row],
                ));
            }
            Some(last) => {
                let writer = txn_ids[last.transaction as usize];
                if !last.is_last {
                    let rows = [row, history.unaborted.row[last.transaction as usize]];
                    inference.anomalies.push(Anomaly::new(
                        AnomalyKind::IntermediateRead,
                        read.key,
                        element,
                        read.list.code,
                        rows,
                    ));
                }
                // A list outside the agreed prefix has no place in the version order, so it gets only the wr
                // edge, and no rw edge below.
                if lists.is_agreed_prefix(read.key, read.list) {
                    inference.add_read(reader, read.key, writer, read.position);
                } else {
                    inference.add_wr(read.key, writer, reader);
                }
            }
            None => inference.coverage.unknown_reads += 1,
        }
    } else {
        // The empty list is the initial version.
        inference.add_read(reader, read.key, 0, read.position);
    }
    if !is_future_read && lists.is_agreed_prefix(read.key, read.list) {
        lists.add_anti_dependency(read.key, read.list, reader, inference);
    }
}
