//! `Facts`, the form of a transaction history on which isolation levels are checked. It has no values, and
//! says instead which transaction wrote what each read returned.
//!
//! ```text
//! row 0, ann: w(x, 1)                  transaction 1
//! row 1, bob: w(x, 2), aborted         left out
//! row 2, bob: r(x) = 1, r(y) = nil     transaction 2
//! ```
//!
//! The facts are that transaction 2 read x from 1 and y from 0, that 1 is the only writer of x, and that the
//! sessions are `[1]` and `[2]`.
//!
//! Transactions have ids from 1 in invocation order, and keys from 0. Aborted transactions are left out, and
//! so are indeterminate ones whose writes were never read.

use dscheck_util::csr::{Csr, RowOffsets};
use dscheck_util::hashing::FastSet;

/// An external read: a read of a version that another transaction installed.
///
/// Reads of a transaction's own writes are checked separately. Reads from an unknown or aborted writer are
/// excluded.
///
/// A transaction may read the same version twice. The second read is dropped only if it directly follows the
/// first. Weak levels depend on the order of reads: in r(x), r(y), r(x), the read of y may oblige the second
/// read of x to return a newer version.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Read {
    pub reader: u32,
    pub key: u32,
    pub writer: u32,
    /// The position in the reader's program order. Reads made by one multi-key operation share it.
    pub position: u32,
}

impl Read {
    pub(crate) fn renumber(&mut self, ids: &[u32]) {
        (self.reader, self.writer) = (ids[self.reader as usize], ids[self.writer as usize]);
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct AmbiguousRead {
    pub reader: u32,
    pub key: u32,
    /// An index into `Facts::candidate_writers`.
    pub value: u32,
    /// See `Read::position`.
    pub position: u32,
}

/// States that one transaction's version of a key precedes another's. `earlier` may be 0.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct VersionEdge {
    pub key: u32,
    pub earlier: u32,
    pub later: u32,
}

#[derive(Default, Clone, Debug)]
pub struct Facts {
    /// The number of transactions, including the initial one.
    pub count: usize,
    /// Each transaction's history row; `u32::MAX` for the initial one.
    pub row: Vec<u32>,
    /// The transactions of each session, in order. Every transaction except the initial one is in exactly
    /// one.
    pub sessions: Vec<Vec<u32>>,
    /// Extra session-order edges (before, after). An indeterminate transaction follows the earlier
    /// transactions of its process. But it may commit at any later time, so it does not precede the later
    /// ones. Unless it is the last, it therefore gets a session of its own and an edge here from its
    /// predecessor.
    ///
    /// If a process runs 1, 2 and 3, and 2 is indeterminate, the sessions are `[1, 3]` and `[2]`, and the
    /// edge is (1, 2).
    pub branches: Vec<(u32, u32)>,
    /// Sorted by reader, then by program order.
    pub reads: Vec<Read>,
    /// Sorted like `reads`.
    pub ambiguous_reads: Vec<AmbiguousRead>,
    /// Per ambiguous value: the sorted transactions whose final write to the key was that value, including 0
    /// if it is the initial value.
    pub candidate_writers: Vec<Vec<u32>>,
    /// Per key: the transactions that installed a version, without the initial one. Their order here says
    /// nothing about the version order.
    pub writers: Vec<Vec<u32>>,
    /// The known version order, between adjacent versions where possible.
    pub version_order: Vec<VersionEdge>,
    /// The (key, writer) of each version in `reads` whose value another write has too, even an aborted one.
    pub repeated_versions: FastSet<(u32, u32)>,
    /// Per transaction: the event position of its invocation; `i64::MIN` for the initial transaction.
    pub invoked: Vec<i64>,
    /// Likewise for its completion; `i64::MAX` if it is indeterminate.
    pub returned: Vec<i64>,
    /// Whether the event positions reflect real-time order. If not, only sessions are ordered.
    pub has_real_time: bool,
}

/// Per transaction: the keys that it wrote.
pub struct WrittenKeys(Csr<u32>);

impl WrittenKeys {
    pub fn new(facts: &Facts) -> WrittenKeys {
        let writers_by_key = facts.writers.iter().zip(0u32..);
        let pairs =
            writers_by_key.flat_map(|(writers, key)| writers.iter().map(move |&writer| (writer, key)));
        WrittenKeys(Csr::from_pairs(facts.count, pairs))
    }

    /// The keys are sorted.
    pub fn keys(&self, writer: u32) -> &[u32] {
        self.0.row(writer)
    }

    pub fn contains(&self, writer: u32, key: u32) -> bool {
        let keys = self.keys(writer);
        // A short list is faster to scan than to bisect.
        if keys.len() <= 16 { keys.contains(&key) } else { keys.binary_search(&key).is_ok() }
    }
}

impl Facts {
    pub(crate) fn is_indeterminate(&self, txn: u32) -> bool {
        self.returned[txn as usize] == i64::MAX
    }

    pub(crate) fn reads_by_reader(&self) -> impl Iterator<Item = &[Read]> {
        self.reads.chunk_by(|a, b| a.reader == b.reader)
    }

    /// Returns the reader, the key and the possible writers of each read, also of the ambiguous ones.
    pub(crate) fn all_reads(&self) -> impl Iterator<Item = (u32, u32, &[u32])> + Clone {
        let known = self.reads.iter().map(|read| (read.reader, read.key, std::slice::from_ref(&read.writer)));
        let candidates = |read: &AmbiguousRead| &self.candidate_writers[read.value as usize][..];
        known.chain(self.ambiguous_reads.iter().map(move |read| (read.reader, read.key, candidates(read))))
    }

    pub(crate) fn read_offsets(&self) -> RowOffsets {
        RowOffsets::count(self.count, self.reads.iter().map(|read| read.reader))
    }

    /// Builds the sessions and times of `members`, given in invocation order. Reads, writers and version
    /// order stay empty.
    pub(crate) fn from_members(
        members: &[EffectiveTransaction],
        session_count: usize,
        has_real_time: bool,
    ) -> Facts {
        let count = members.len() + 1;
        let mut facts = Facts {
            count,
            row: Vec::with_capacity(count),
            sessions: vec![Vec::new(); session_count],
            invoked: Vec::with_capacity(count),
            returned: Vec::with_capacity(count),
            has_real_time,
            ..Facts::default()
        };
        facts.row.push(u32::MAX);
        facts.invoked.push(i64::MIN);
        facts.returned.push(i64::MIN);
        // Per session: its last transaction so far, if that is indeterminate. It stays in the session only if
        // no other follows.
        let mut last_indeterminate: Vec<Option<u32>> = vec![None; session_count];
        for (member, txn) in members.iter().zip(1u32..) {
            facts.row.push(member.row);
            facts.invoked.push(member.invoked);
            facts.returned.push(if member.is_committed { member.returned } else { i64::MAX });
            let session = member.session as usize;
            if let Some(indeterminate_txn) = last_indeterminate[session].take() {
                facts.branch_off(session, indeterminate_txn);
            }
            if member.is_committed {
                facts.sessions[session].push(txn);
            } else {
                last_indeterminate[session] = Some(txn);
            }
        }
        for (session, indeterminate_txn) in last_indeterminate.into_iter().enumerate() {
            if let Some(last) = indeterminate_txn {
                facts.sessions[session].push(last);
            }
        }
        facts.sessions.retain(|session| !session.is_empty());
        facts
    }

    /// Returns a copy in which each ambiguous read is resolved if `choose_writer` gives a writer for its
    /// index.
    pub(crate) fn with_writers(&self, choose_writer: impl Fn(usize) -> Option<u32>) -> Facts {
        let (mut reads, mut ambiguous_reads) = (self.reads.clone(), Vec::new());
        for (index, read) in self.ambiguous_reads.iter().enumerate() {
            match choose_writer(index) {
                Some(writer) => {
                    reads.push(Read { reader: read.reader, key: read.key, writer, position: read.position })
                }
                None => ambiguous_reads.push(*read),
            }
        }
        reads.sort_by_key(|read| (read.reader, read.position));
        Facts { reads, ambiguous_reads, ..self.clone() }
    }

    /// Gives an indeterminate transaction a session of its own, which follows the present end of `session`.
    fn branch_off(&mut self, session: usize, txn: u32) {
        if let Some(&before) = self.sessions[session].last() {
            self.branches.push((before, txn));
        }
        self.sessions.push(vec![txn]);
    }
}

#[derive(Clone, Copy, Debug)]
pub struct EffectiveTransaction {
    pub row: u32,
    pub session: u32,
    /// False if it is indeterminate, and counts only because one of its writes was read.
    pub is_committed: bool,
    pub invoked: i64,
    pub returned: i64,
}
