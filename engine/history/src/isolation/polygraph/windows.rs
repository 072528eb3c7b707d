//! Finds an order for a long history with times, by solving one *window* of transactions after another.
//!
//! ```text
//! window 1    T1 T2 T3 T4           the solver finds T2 T1 T4 T3, and T2 T1 is kept
//! window 2          T3 T4 T5 T6     the state after T2 T1 is its initial transaction
//! ```
//!
//! If a window has no order, the end of the kept order is undone and solved with it, more with each retry.
//! The search may miss an order, so it shows no violation. An order that it finds must still be validated.
//!
//! An indeterminate transaction is *optional* if only ambiguous reads may have seen it. It is concurrent with
//! all later ones, which makes the whole polygraph quadratic. Here it is soon left out, unless a retry needs
//! its value, and commits at the end of the history.
//!
//! Solving by windows takes linear time. If they get stuck, the transactions around that point are checked
//! for a violation, and only then the whole history.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::csr::Csr;
use dscheck_util::dense_ids::DenseIds;
use dscheck_util::hashing::FastSet;

use super::encoding::{Polygraph, StrongLevel};
use super::prune::{PruneResult, prune};
use super::solver::{SolverResult, solve};
use crate::isolation::facts::{AmbiguousRead, EffectiveTransaction, Facts, Read, VersionEdge, WrittenKeys};
use crate::isolation::weak::BaseOrder;

/// The least number of new transactions in a window.
pub const STEP: u32 = 192;
/// This many transactions at the end of a window are solved again in the next.
const OVERLAP: u32 = 48;
const MAX_RETRIES: usize = 4;
/// An order close to real time is the easiest to find, and the likeliest to suit the later windows. So these
/// base orders are tried in turn, with each completion delayed until this many more invocations.
const ATTEMPTS: [(BaseOrder, usize); 5] = [
    (BaseOrder::RealTime, 0),
    (BaseOrder::RealTime, 16),
    (BaseOrder::RealTime, 48),
    (BaseOrder::Sessions, 0),
    (BaseOrder::None, 0),
];

pub enum WindowResult {
    /// The events of all transactions.
    Order(Vec<u32>),
    /// The transactions around the point that the search did not get past.
    Stuck(Vec<u32>),
}

pub struct WindowSearch<'a> {
    /// The polygraph of the whole history, which numbers the events.
    whole: &'a Polygraph<'a>,
    facts: &'a Facts,
    written_keys: WrittenKeys,
    /// Per transaction: the key and the possible writers of each read.
    reads: Csr<(u32, &'a [u32])>,
    /// Per transaction: the (key, writer) of the versions that are known to precede its own.
    earlier_versions: Csr<(u32, u32)>,
    /// Per key, in ascending order.
    readers: Vec<Vec<u32>>,
    /// Per transaction: the session of its process.
    sessions: Vec<u32>,
    is_optional: Vec<bool>,
    /// The events that are kept so far.
    order: Vec<u32>,
    /// Per event: whether it is in `order`.
    is_kept: Vec<bool>,
    /// Per key: its writers in `order`.
    versions: Vec<Vec<u32>>,
    conflicts_left: u64,
}

impl<'a> WindowSearch<'a> {
    pub fn new(whole: &'a Polygraph<'a>) -> WindowSearch<'a> {
        let facts = whole.facts;
        let mut readers = vec![Vec::new(); facts.writers.len()];
        facts.all_reads().for_each(|(reader, key, _)| readers[key as usize].push(reader));
        readers.iter_mut().for_each(|readers| readers.sort_unstable());
        let mut sessions = vec![0; facts.count];
        for (session, id) in facts.sessions.iter().zip(0u32..) {
            session.iter().for_each(|&txn| sessions[txn as usize] = id);
        }
        for &(before, after) in &facts.branches {
            sessions[after as usize] = sessions[before as usize];
        }
        let mut is_optional: Vec<bool> =
            (0..facts.count as u32).map(|txn| facts.is_indeterminate(txn)).collect();
        facts.reads.iter().for_each(|read| is_optional[read.writer as usize] = false);
        facts.version_order.iter().for_each(|edge| is_optional[edge.earlier as usize] = false);
        let reads = facts.all_reads().map(|(reader, key, writers)| (reader, (key, writers)));
        let version_edges = facts.version_order.iter().map(|edge| (edge.later, (edge.key, edge.earlier)));
        WindowSearch {
            whole,
            facts,
            written_keys: WrittenKeys::new(facts),
            reads: Csr::from_pairs(facts.count, reads),
            earlier_versions: Csr::from_pairs(facts.count, version_edges),
            readers,
            sessions,
            is_optional,
            conflicts_left: 0,
            order: Vec::new(),
            is_kept: vec![false; whole.node_count],
            versions: vec![Vec::new(); facts.writers.len()],
        }
    }

    pub fn run(
        mut self,
        base: BaseOrder,
        max_conflicts: u64,
        budget: &Budget,
    ) -> Result<WindowResult, StopReason> {
        let count = self.facts.count as u32;
        (0..=self.whole.commit(0)).for_each(|event| self.keep(event));
        let (mut window, mut end) = (Vec::new(), 1);
        while end < count {
            let start = end;
            end = count.min(start + STEP.max(window.len() as u32));
            window.extend(start..end);
            self.conflicts_left = max_conflicts;
            for retry in 0.. {
                let ids = self.list_members(&window, end, retry);
                // Without real time, ambiguous reads are much harder, so a retry is cheaper.
                let is_strict = retry < 2 && !self.facts.ambiguous_reads.is_empty();
                if self.extend_order(&ids, end, if is_strict { BaseOrder::RealTime } else { base }, budget)? {
                    window = ids;
                    break;
                }
                if retry == MAX_RETRIES || self.conflicts_left == 0 {
                    let nearby = start.saturating_sub(STEP)..count.min(end + OVERLAP);
                    let later_readers = ids.into_iter().filter(|&txn| txn >= end + OVERLAP);
                    return Ok(WindowResult::Stuck(nearby.chain(later_readers).collect()));
                }
                window.extend(self.undo((OVERLAP as usize) << (2 * retry)));
            }
            window.retain(|&txn| txn < end && !self.is_kept[self.whole.commit(txn) as usize]);
            window.retain(|&txn| txn + STEP >= end || !self.is_unused(txn));
        }
        self.order.extend((0..self.whole.start(count)).filter(|&event| !self.is_kept[event as usize]));
        Ok(WindowResult::Order(self.order))
    }

    fn has_started(&self, txn: u32) -> bool {
        self.is_kept[self.whole.start(txn) as usize]
    }

    fn is_unused(&self, txn: u32) -> bool {
        self.is_optional[txn as usize] && !self.has_started(txn)
    }

    fn keep(&mut self, event: u32) {
        self.order.push(event);
        self.is_kept[event as usize] = true;
        if let Some(txn) = self.whole.committer(event) {
            self.written_keys.keys(txn).iter().for_each(|&key| self.versions[key as usize].push(txn));
        }
    }

    /// Undoes the last `count` commits and the starts between them, and returns their transactions.
    fn undo(&mut self, count: usize) -> Vec<u32> {
        let mut undone = Vec::new();
        while let Some(&event) =
            self.order.last().filter(|&&event| event > self.whole.commit(0) && undone.len() < count)
        {
            self.order.pop();
            self.is_kept[event as usize] = false;
            if let Some(txn) = self.whole.committer(event) {
                for &key in self.written_keys.keys(txn) {
                    self.versions[key as usize].pop();
                }
                undone.push(txn);
            }
        }
        undone
    }

    /// Returns the sorted transactions that are solved for a window that ends before `end`. Besides its own,
    /// they are the initial one, in a retry some unused writers of each value that it reads, and later
    /// readers, which show what each key must be left with.
    fn list_members(&self, window: &[u32], end: u32, retry: usize) -> Vec<u32> {
        let mut ids = [&[0], window].concat();
        for &txn in window {
            for &key in self.written_keys.keys(txn) {
                let readers = &self.readers[key as usize];
                ids.extend(readers.get(readers.partition_point(|&reader| reader < end)));
                ids.extend(self.whole.readers(key, txn).last().filter(|&&reader| reader >= end));
            }
        }
        for txn in ids.clone().into_iter().filter(|txn| txn + 2 * STEP >= end) {
            for (_, writers) in self.reads.row(txn) {
                let earlier =
                    writers[..writers.partition_point(|&writer| writer < txn.min(end))].iter().rev();
                ids.extend(earlier.filter(|&&writer| self.is_unused(writer)).take(retry * retry));
            }
        }
        ids.sort_unstable();
        ids.dedup();
        ids
    }

    /// Solves a window, and keeps the start of its order. Returns false if it finds none.
    fn extend_order(
        &mut self,
        ids: &[u32],
        end: u32,
        base: BaseOrder,
        budget: &Budget,
    ) -> Result<bool, StopReason> {
        let (mut facts, incomplete) = self.build_facts(ids, end);
        let attempts = ATTEMPTS
            .into_iter()
            .filter(|&(stronger, delay)| stronger > base || (stronger == base && delay == 0));
        for (base, delay) in attempts {
            for (txn, returned) in facts.returned.iter_mut().enumerate().skip(1) {
                *returned = facts.invoked[(txn + delay).min(facts.count - 1)].max(*returned);
            }
            let mut polygraph = Polygraph::new(&facts, self.whole.level, base);
            let PruneResult::Open { pairs, order, precedence } = prune(&mut polygraph, base, budget)? else {
                continue;
            };
            let conflicts_left = &mut self.conflicts_left;
            let order = match solve(&polygraph, base, &pairs, &order, &precedence, conflicts_left, budget) {
                SolverResult::Holds { order } => order,
                SolverResult::Violated { .. } => continue,
                SolverResult::Stopped { .. } if self.conflicts_left == 0 => break,
                SolverResult::Stopped { stop, .. } => return Err(stop),
            };
            let original = |&node: &u32| {
                let local = polygraph.transaction(node)?;
                let txn = ids[local as usize];
                Some((txn, self.whole.start(txn) + node - polygraph.start(local)))
            };
            for (txn, event) in self.drop_unread(order.iter().filter_map(original).collect()) {
                if incomplete.contains(&txn) || (txn + OVERLAP >= end && (end as usize) < self.facts.count) {
                    break;
                }
                if !self.is_kept[event as usize] {
                    self.keep(event);
                }
            }
            return Ok(true);
        }
        Ok(false)
    }

    /// Removes the optional transactions that no read sees from an order of (transaction, event), so that
    /// later windows can use them.
    fn drop_unread(&self, mut order: Vec<(u32, u32)>) -> Vec<(u32, u32)> {
        let (mut keys_to_be_read, mut unread) = (FastSet::default(), FastSet::default());
        for &(txn, event) in order.iter().rev() {
            if event == self.whole.commit(txn) {
                let seen = self.written_keys.keys(txn).iter().filter(|&key| keys_to_be_read.remove(key));
                if seen.count() == 0 && self.is_unused(txn) {
                    unread.insert(txn);
                }
            }
            if event == self.whole.start(txn) {
                keys_to_be_read.extend(self.reads.row(txn).iter().map(|&(key, _)| key));
            }
        }
        order.retain(|(txn, _)| !unread.contains(txn));
        order
    }

    /// Returns the facts of `ids` after the kept order, with transactions, sessions and keys renumbered.
    /// Those from `end` on write nothing. Also returns the transactions that may depend on such writes.
    fn build_facts(&self, ids: &[u32], end: u32) -> (Facts, FastSet<u32>) {
        let (mut sessions, mut keys) = (DenseIds::default(), DenseIds::default());
        let member = |&txn: &u32| EffectiveTransaction {
            row: txn,
            session: sessions.intern(self.sessions[txn as usize].into()),
            is_committed: !self.facts.is_indeterminate(txn),
            invoked: self.facts.invoked[txn as usize],
            returned: self.facts.returned[txn as usize],
        };
        let members: Vec<_> = ids[1..].iter().map(member).collect();
        let mut facts = Facts::from_members(&members, sessions.codes.len(), true);
        let mut incomplete = FastSet::default();
        for (&txn, local) in ids.iter().zip(0u32..).filter(|&(&txn, _)| txn < end) {
            for &key in self.written_keys.keys(txn) {
                let key = keys.intern(key.into());
                facts.writers.resize(keys.codes.len(), Vec::new());
                facts.writers[key as usize].push(local);
                // Under snapshot isolation, no other writer may commit while it runs, as if it read the key.
                if self.has_started(txn) && self.whole.level == StrongLevel::Snapshot {
                    facts.reads.push(Read { reader: local, key, writer: 0, position: 0 });
                }
            }
            for &(key, earlier) in self.earlier_versions.row(txn) {
                if earlier >= end {
                    incomplete.insert(txn);
                } else if let Ok(earlier) = ids.binary_search(&earlier) {
                    facts.version_order.push(VersionEdge {
                        key: keys.intern(key.into()),
                        earlier: earlier as u32,
                        later: local,
                    });
                }
            }
        }
        for (&txn, reader) in ids.iter().zip(0u32..).filter(|&(&txn, _)| !self.has_started(txn)) {
            for &(key, writers) in self.reads.row(txn) {
                let is_in_time =
                    |&writer: &u32| self.facts.invoked[writer as usize] <= self.facts.returned[txn as usize];
                let outside = writers.partition_point(|&writer| writer < end);
                if outside == 0 || writers.get(outside).is_some_and(is_in_time) {
                    incomplete.insert(txn);
                    continue;
                }
                let current = self.versions[key as usize].last().unwrap_or(&0);
                let key = keys.intern(key.into());
                facts.writers.resize(keys.codes.len(), Vec::new());
                let mut sources = Vec::from_iter(writers.binary_search(current).is_ok().then_some(0));
                let is_source =
                    |&&local: &&u32| local != reader && writers.binary_search(&ids[local as usize]).is_ok();
                sources.extend(facts.writers[key as usize].iter().filter(is_source));
                if let [writer] = sources[..] {
                    facts.reads.push(Read { reader, key, writer, position: 0 });
                } else {
                    let value = facts.candidate_writers.len() as u32;
                    facts.ambiguous_reads.push(AmbiguousRead { reader, key, value, position: 0 });
                    facts.candidate_writers.push(sources);
                }
            }
        }
        facts.reads.sort_by_key(|read| read.reader);
        (facts, incomplete)
    }
}
