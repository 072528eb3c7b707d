//! Finds the anomalies that a single list shows. Suppose that T1 appended 1 and then 2, and that T2 appended
//! 3 and aborted:
//!
//! ```text
//! list     anomaly                    reason
//! [9]      Garbage                    no transaction appended 9
//! [1, 1]   Duplicate                  one append took effect twice
//! [3]      AbortedRead                T2 aborted
//! [3, 1]   AbortedRead, DirtyUpdate   T1 also appended on top of the aborted element
//! [2]      Lost                       T1's earlier append is missing
//! [2, 1]   Incompatible               T1's appends are out of order
//! ```
//!
//! If an aborted transaction had appended 1 as well, then `[1, 1]` would show both appends. That is an
//! AbortedRead, and the element becomes *contested*, since either copy may be T1's.

use dscheck_util::hashing::{FastMap, FastSet};

use super::inference::{Anomaly, AnomalyKind};
use super::observed_lists::{AppendSource, ListRead, Owners};
use super::transactions::TransactionHistory;
use crate::reading::APPEND;

pub fn check_list(
    history: &TransactionHistory,
    owners: &Owners,
    ListRead { key, list, reader }: ListRead,
    anomalies: &mut Vec<Anomaly>,
    contested_elements: &mut FastSet<(u32, i64)>,
) {
    let row = history.unaborted.row[reader as usize];
    let mut report =
        |kind, element, other| anomalies.push(Anomaly::new(kind, key, element, list.code, [row, other]));
    // Per transaction: which of its appends to the key must come next.
    let mut next_append_index: FastMap<u32, u32> = FastMap::default();
    let mut seen: FastSet<i64> = FastSet::default();
    // Built only if an anomaly needs it.
    let mut element_set: Option<FastSet<i64>> = None;
    // The history row of the writer of the first aborted element since the last committed one.
    let mut aborted_row: Option<u32> = None;
    let items = list.items(history);
    // An ambiguous element is skipped below, which would look like a gap in its writer's appends. So the
    // order of appends is checked only in a list without such elements.
    let is_unambiguous =
        !items.iter().any(|&element| owners.get(&(key, element)).is_some_and(|owner| owner.is_ambiguous));
    for &element in items {
        let Some(owner) = owners.get(&(key, element)) else {
            report(AnomalyKind::Garbage, element, row);
            continue;
        };
        if owner.is_ambiguous {
            continue;
        }
        if !seen.insert(element) {
            match owner.aborted_rival {
                Some(rival) => {
                    contested_elements.insert((key, element));
                    report(AnomalyKind::AbortedRead, element, history.aborted.row[rival as usize]);
                }
                None => report(AnomalyKind::Duplicate, element, row),
            }
            continue;
        }
        if owner.aborted {
            let writer_row = history.aborted.row[owner.transaction as usize];
            report(AnomalyKind::AbortedRead, element, writer_row);
            aborted_row = aborted_row.or(Some(writer_row));
            continue;
        }
        let writer_row = history.unaborted.row[owner.transaction as usize];
        let expected = next_append_index.entry(owner.transaction).or_default();
        if is_unambiguous && *expected != owner.append_index {
            let element_set = element_set.get_or_insert_with(|| items.iter().copied().collect());
            let is_reordered = earlier_appends(history, key, owner).all(|other| element_set.contains(&other));
            report(
                if is_reordered { AnomalyKind::Incompatible } else { AnomalyKind::Lost },
                element,
                writer_row,
            );
        }
        *expected = owner.append_index + 1;
        if let Some(other) = aborted_row.take() {
            report(AnomalyKind::DirtyUpdate, element, other);
        }
    }
}

/// Returns the elements that an unaborted append's transaction appended to the key before it.
fn earlier_appends(
    history: &TransactionHistory,
    key: u32,
    append: &AppendSource,
) -> impl Iterator<Item = i64> {
    let transactions = &history.unaborted;
    transactions
        .micro_ops(append.transaction as usize)
        .filter(move |&micro_op| transactions.kind[micro_op] == APPEND && transactions.key[micro_op] == key)
        .take(append.append_index as usize)
        .map(|micro_op| transactions.value[micro_op])
}
