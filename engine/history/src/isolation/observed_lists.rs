//! The lists that were read from each key, and the order of appends that they imply.
//!
//! ```text
//! read of x      what it shows
//! [1, 2, 3, 4]   the longest list
//! [1]            a prefix of it, as it should be
//! [1, 2, 5]      a divergent list, which is an anomaly
//! ```
//!
//! All reads agree on `[1, 2]`, the *agreed prefix*; without an anomaly, that is the whole longest list. Only
//! the agreed prefix enters the version order. An append that is not in the longest list is *unobserved*. If
//! no list diverges, it follows all observed ones.
//!
//! The methods are called in this order: `record` for each read, `check_prefixes`, `add_write_dependencies`,
//! `add_anti_dependency` for each read, and `add_unobserved_writes`.
//!
//! A transaction's index is into `history.unaborted` or `history.aborted`, and differs from its id. The id 0
//! also stands for an unknown writer, since `Inference` drops ww edges from it.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::{FastMap, FastSet};

use super::anti_dependencies::add_anti_dependencies;
use super::facts::VersionEdge;
use super::inference::{Anomaly, AnomalyKind, Inference};
use super::list_anomalies::check_list;
use super::transactions::TransactionHistory;

/// Maps each (key, element) to the append that wrote it.
pub type Owners = FastMap<(u32, i64), AppendSource>;

#[derive(Clone, Copy, Debug)]
pub struct AppendSource {
    /// The transaction's index among the aborted or the unaborted transactions, according to `aborted`.
    pub transaction: u32,
    /// The number of earlier appends to the key by the same transaction.
    pub append_index: u32,
    /// Whether it is the transaction's last append to the key, which alone makes a version that others may
    /// read.
    pub is_last: bool,
    pub aborted: bool,
    /// Whether the writer is unknown, because several unaborted appends have this element, or several aborted
    /// ones and no other.
    pub is_ambiguous: bool,
    /// The index of an aborted transaction that appended the same element. That append should have had no
    /// effect, but at read uncommitted it may be the one that was read.
    pub aborted_rival: Option<u32>,
}

/// A list as read, without the reader's own trailing appends.
///
/// Such a read does not show the final position of those appends: before it commits, a transaction may see
/// them after a version that is no longer the latest.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Debug, Default)]
pub struct ListPrefix {
    /// The code of the whole list that was read.
    pub code: i64,
    /// The number of its elements that count.
    pub length: u32,
}

impl ListPrefix {
    pub fn items(self, history: &TransactionHistory) -> &[i64] {
        &history.items(self.code)[..self.length as usize]
    }
}

/// A list that was read from a key, with the index of the first transaction that read it.
#[derive(Clone, Copy)]
pub struct ListRead {
    pub key: u32,
    pub list: ListPrefix,
    pub reader: u32,
}

#[derive(Clone, Copy)]
struct ElementWriter {
    /// 0 if it is unknown.
    id: u32,
    /// Whether an aborted transaction appended the same element.
    has_aborted_rival: bool,
}

#[derive(Clone, Copy, Default)]
pub struct LongestRead {
    pub list: ListPrefix,
    /// The index of a committed transaction that read it; `None` if the key was never read.
    pub reader: Option<u32>,
}

impl LongestRead {
    fn length(&self) -> usize {
        self.list.length as usize
    }
}

pub struct ObservedLists {
    /// Per key.
    pub longest: Vec<LongestRead>,
    distinct_reads: Vec<ListRead>,
    recorded: FastSet<(u32, ListPrefix)>,
    /// For each list that is not a prefix of its key's longest list: the length of their common prefix.
    divergent: FastMap<(u32, ListPrefix), usize>,
    /// Per key: the length of the duplicate-free prefix that no read contradicts.
    agreed_lengths: Vec<usize>,
    /// The (key, element) pairs of the longest lists.
    observed_elements: FastSet<(u32, i64)>,
    /// Elements that occur twice in a list and that an aborted transaction also appended. Their writer is
    /// unknown.
    contested_elements: FastSet<(u32, i64)>,
    /// Per key: the writer of each element of the agreed prefix; 0 if unknown.
    versions: Vec<Vec<u32>>,
    /// Per key: the `next_known_writers` of its `versions`.
    next_writers: Vec<Vec<u32>>,
    /// Per key: the transactions whose final append is not in the longest list.
    unobserved_writers: Vec<Vec<u32>>,
}

impl ObservedLists {
    pub fn new(key_count: usize) -> ObservedLists {
        ObservedLists {
            longest: vec![LongestRead::default(); key_count],
            distinct_reads: Vec::new(),
            recorded: FastSet::default(),
            divergent: FastMap::default(),
            agreed_lengths: vec![0; key_count],
            observed_elements: FastSet::default(),
            contested_elements: FastSet::default(),
            versions: vec![Vec::new(); key_count],
            next_writers: vec![Vec::new(); key_count],
            unobserved_writers: vec![Vec::new(); key_count],
        }
    }

    /// `reader` is the index of a committed transaction.
    pub fn record(&mut self, key: u32, list: ListPrefix, reader: u32) {
        if !self.recorded.insert((key, list)) {
            return;
        }
        self.distinct_reads.push(ListRead { key, list, reader });
        let longest = &mut self.longest[key as usize];
        if longest.reader.is_none() || list.length > longest.list.length {
            *longest = LongestRead { list, reader: Some(reader) };
        }
    }

    /// Returns each key's longest list, and all lists that diverge from it.
    pub fn maximal_lists(&self) -> impl Iterator<Item = (u32, ListPrefix)> + '_ {
        let longest = self.longest.iter().enumerate().filter(|(_, longest)| longest.reader.is_some());
        longest.map(|(key, longest)| (key as u32, longest.list)).chain(self.divergent.keys().copied())
    }

    /// Checks that every list is a prefix of the longest list of its key, and that its elements are valid.
    pub fn check_prefixes(
        &mut self,
        history: &TransactionHistory,
        owners: &Owners,
        anomalies: &mut Vec<Anomaly>,
        budget: &Budget,
    ) -> Result<(), StopReason> {
        // The agreed prefix ends before the first repeated element, and where the first list diverges.
        for (key, longest) in self.longest.iter().enumerate() {
            let mut seen = FastSet::default();
            let items = longest.list.items(history);
            self.agreed_lengths[key] = items.iter().take_while(|&&element| seen.insert(element)).count();
            self.observed_elements
                .extend(longest.list.items(history).iter().map(|&element| (key as u32, element)));
        }
        for &read in &self.distinct_reads {
            let ListRead { key, list, reader } = read;
            let longest = &self.longest[key as usize];
            let (items, longest_items) = (list.items(history), longest.list.items(history));
            let common_length = items.iter().zip(longest_items).take_while(|(a, b)| a == b).count();
            budget.tick(1 + common_length as u64)?;
            if common_length < items.len() {
                self.divergent.insert((key, list), common_length);
                self.agreed_lengths[key as usize] = self.agreed_lengths[key as usize].min(common_length);
                let other = longest.reader.unwrap_or(reader);
                let rows = [history.unaborted.row[reader as usize], history.unaborted.row[other as usize]];
                anomalies.push(Anomaly::new(
                    AnomalyKind::Incompatible,
                    key,
                    items[common_length],
                    list.code,
                    rows,
                ));
            }
            // Any other list is a prefix of the longest one, whose check covers its elements.
            if common_length < items.len() || list == longest.list {
                check_list(history, owners, read, anomalies, &mut self.contested_elements);
            }
        }
        Ok(())
    }

    /// Adds the ww dependencies and records the writer of each version. `txn_ids` maps the index of an
    /// unaborted transaction to its id.
    pub fn add_write_dependencies(
        &mut self,
        history: &TransactionHistory,
        owners: &Owners,
        txn_ids: &[u32],
        inference: &mut Inference,
        budget: &Budget,
    ) -> Result<(), StopReason> {
        let writer = |key: u32, element: i64| match owners.get(&(key, element)) {
            Some(owner)
                if !owner.aborted
                    && !owner.is_ambiguous
                    && !self.contested_elements.contains(&(key, element)) =>
            {
                ElementWriter {
                    id: txn_ids[owner.transaction as usize],
                    has_aborted_rival: owner.aborted_rival.is_some(),
                }
            }
            _ => ElementWriter { id: 0, has_aborted_rival: false },
        };
        // A divergent list still shows an order of its writers, so it gives ww edges, but no version order.
        let mut divergent: Vec<_> = self.divergent.keys().copied().collect();
        divergent.sort_unstable();
        for (key, list) in divergent {
            add_write_chain(
                key,
                list.items(history).iter().map(|&element| writer(key, element)),
                inference,
                0,
            );
        }
        for key in 0..self.longest.len() {
            let items = self.longest[key].list.items(history);
            budget.tick(items.len() as u64)?;
            let writers = items.iter().map(|&element| writer(key as u32, element));
            add_write_chain(key as u32, writers.clone(), inference, self.agreed_lengths[key]);
            self.versions[key] = writers.take(self.agreed_lengths[key]).map(|writer| writer.id).collect();
            self.next_writers[key] = next_known_writers(&self.versions[key]);
        }
        self.collect_writers(owners, txn_ids, inference);
        Ok(())
    }

    fn collect_writers(&mut self, owners: &Owners, txn_ids: &[u32], inference: &mut Inference) {
        inference.facts.writers = vec![Vec::new(); self.longest.len()];
        inference.coverage.keys = self.longest.len() as u32;
        inference.coverage.ambiguous_elements =
            owners.values().filter(|owner| owner.is_ambiguous).count() as u32;
        let mut final_appends: Vec<(u32, i64, u32, bool)> = owners
            .iter()
            .filter(|(_, owner)| !owner.aborted && owner.is_last && txn_ids[owner.transaction as usize] != 0)
            .map(|(&(key, element), owner)| {
                (key, element, txn_ids[owner.transaction as usize], owner.is_ambiguous)
            })
            .collect();
        final_appends.sort_unstable();
        for (key, element, txn, is_ambiguous) in final_appends {
            inference.facts.writers[key as usize].push(txn);
            if !is_ambiguous && !self.observed_elements.contains(&(key, element)) {
                self.unobserved_writers[key as usize].push(txn);
            }
        }
    }

    pub fn is_agreed_prefix(&self, key: u32, list: ListPrefix) -> bool {
        let divergence = self.divergent.get(&(key, list));
        divergence.is_none() && list.length as usize <= self.agreed_lengths[key as usize]
    }

    /// Adds the rw dependency from the id `reader` to the first known writer of an element after its list,
    /// which must lie within the agreed prefix.
    ///
    /// If there is no such writer, the reader still precedes the unobserved appends. It is then noted in
    /// `last_version_reads`, for `add_unobserved_writes`, unless that method skips the key.
    pub fn add_anti_dependency(&self, key: u32, list: ListPrefix, reader: u32, inference: &mut Inference) {
        let length = list.length as usize;
        match self.next_writers[key as usize].get(length) {
            Some(&writer) if writer != 0 => inference.add_rw(key, reader, writer),
            _ if self.agreed_lengths[key as usize] == self.longest[key as usize].length() => {
                inference.last_version_reads.push((key, reader));
            }
            _ => {}
        }
    }

    /// Suppose that T3 read the longest list `[1, 2]`, T2 appended 2, and T4 appended 9. A list only grows,
    /// so 9 comes after 2. That gives T2 -ww-> T4 and T3 -rw-> T4. Several unobserved writers stay unordered
    /// among themselves. A key whose longest list is not agreed in full has no certain last version, and is
    /// skipped.
    pub fn add_unobserved_writes(&self, inference: &mut Inference) {
        let mut readers: Vec<Vec<u32>> = vec![Vec::new(); self.unobserved_writers.len()];
        let mut last_version_reads = std::mem::take(&mut inference.last_version_reads);
        last_version_reads.sort_unstable();
        last_version_reads.dedup();
        for (key, reader) in last_version_reads {
            readers[key as usize].push(reader);
        }
        for (key, writers) in self.unobserved_writers.iter().enumerate() {
            if self.agreed_lengths[key] < self.longest[key].length() || writers.is_empty() {
                inference.coverage.partially_ordered_keys +=
                    u32::from(self.agreed_lengths[key] < self.longest[key].length());
                continue;
            }
            inference.coverage.partially_ordered_keys += u32::from(writers.len() > 1);
            let mut writers = writers.clone();
            writers.sort_unstable();
            writers.dedup();
            let last = self.versions[key].iter().rev().copied().find(|&writer| writer != 0).unwrap_or(0);
            for &writer in &writers {
                inference.add_inferred_ww(key as u32, last, writer);
                if last != writer {
                    inference.facts.version_order.push(VersionEdge {
                        key: key as u32,
                        earlier: last,
                        later: writer,
                    });
                }
            }
            add_anti_dependencies(key as u32, &readers[key], &writers, inference);
        }
    }
}

/// Returns the first known writer at or after each position: `[4, 0, 7, 0]` gives `[4, 7, 7, 0]`.
fn next_known_writers(writers: &[u32]) -> Vec<u32> {
    let mut next = writers.to_vec();
    for index in (1..next.len()).rev() {
        if next[index - 1] == 0 {
            next[index - 1] = next[index];
        }
    }
    next
}

/// Adds ww dependencies along a list.
///
/// Read uncommitted allows reads of aborted writes. So at that level a list does not prove that an
/// indeterminate transaction committed, or which of two appends it shows. Dependencies that rest on that are
/// *inferred*, and hold only from read committed up. The other writers are *certain*, and ordinary edges link
/// each to the next certain one. If T1, T2 and T3 wrote a list in this order, and T2 is indeterminate:
///
/// ```text
/// at every level   T1 -ww-> T3
/// inferred         T1 -ww-> T2 -ww-> T3
/// ```
///
/// The writers of the first `agreed_length` elements also enter the version order.
fn add_write_chain(
    key: u32,
    writers: impl Iterator<Item = ElementWriter>,
    inference: &mut Inference,
    agreed_length: usize,
) {
    let (mut previous, mut last_certain) = (0, 0);
    let known_writers = writers.enumerate().filter(|(_, writer)| writer.id != 0);
    for (index, ElementWriter { id: writer, has_aborted_rival }) in known_writers {
        let is_certain = !has_aborted_rival && inference.facts.returned[writer as usize] != i64::MAX;
        if is_certain {
            inference.add_ww(key, last_certain, writer);
        }
        if writer != previous {
            if index < agreed_length {
                inference.facts.version_order.push(VersionEdge { key, earlier: previous, later: writer });
            }
            // Otherwise the ordinary edge above already links these two writers.
            if !is_certain || last_certain != previous {
                inference.add_inferred_ww(key, previous, writer);
            }
        }
        previous = writer;
        last_certain = if is_certain { writer } else { last_certain };
    }
}
