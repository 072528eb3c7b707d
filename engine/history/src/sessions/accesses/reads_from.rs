//! Finds the source of each read, by key and value.
//!
//! After `write(x, 1)`, `write(x, 2)` and another `write(x, 2)`, a read of 1 has the first as its source. A
//! read of 2 is ambiguous, and a read of 3 is out of thin air.
//!
//! If there are ambiguous reads, Python checks the history twice. Without `guess_sources`, they are dropped,
//! so a violation in the rest is real. With it, each gets a likely source, so a pass shows one valid
//! execution. A wrong guess can therefore only leave the verdict undecided.
//!
//! All accesses here are indices into `AccessColumns`.

use dscheck_util::dense_ids::DenseIds;
use dscheck_util::hashing::FastMap;

use super::columns::{AccessColumns, CAS_WRITE, FAILED_COMPARE, PENDING_CAS_READ};
use super::{INITIAL, NONE};

/// Maps each (key, value) to its first write.
type Writers = FastMap<(u32, i64), u32>;

pub struct ReadsFrom {
    /// Per access: the number of its key.
    pub key: Vec<u32>,
    pub key_count: usize,
    pub writers: Writers,
    /// All writes of each (key, value) that has several. The initial value counts as a write, `INITIAL`.
    duplicate_writers: FastMap<(u32, i64), Vec<u32>>,
    /// Per access: as `Accesses::source`, but also `NONE` for a read without a known source.
    pub source: Vec<u32>,
    pub thin_air_reads: Vec<u32>,
    pub ambiguous_reads: Vec<u32>,
}

impl ReadsFrom {
    pub fn new(columns: &AccessColumns) -> ReadsFrom {
        let mut key_ids = DenseIds::default();
        let key: Vec<u32> = columns.key.iter().map(|&code| key_ids.intern(code)).collect();
        let mut writers = Writers::with_capacity_and_hasher(columns.key.len() / 2, Default::default());
        let mut duplicate_writers = FastMap::<(u32, i64), Vec<u32>>::default();
        for access in (0..key.len()).filter(|&access| columns.is_write[access] != 0) {
            // A read of the initial value may also have seen a write of that value. So even one such write
            // makes a duplicate.
            let version = (key[access], columns.value[access]);
            let first = *writers.entry(version).or_insert(access as u32);
            if columns.value[access] == columns.initial {
                duplicate_writers.entry(version).or_insert_with(|| vec![INITIAL]).push(access as u32);
            } else if first != access as u32 {
                duplicate_writers.entry(version).or_insert_with(|| vec![first]).push(access as u32);
            }
        }
        let count = key.len();
        let key_count = key_ids.codes.len();
        let source = vec![NONE; count];
        let mut reads_from = ReadsFrom {
            key,
            key_count,
            writers,
            duplicate_writers,
            source,
            thin_air_reads: vec![],
            ambiguous_reads: vec![],
        };
        reads_from.resolve(columns);
        reads_from
    }

    /// Finds the source of each read, or lists the read as ambiguous or as out of thin air.
    ///
    /// ```text
    /// the read                                  its source
    /// has one write of its value                that write
    /// has the initial value, never written      INITIAL
    /// has several candidates                    ambiguous: a guess, or NONE
    /// has no candidate                          out of thin air: NONE
    /// is a failed compare                       ambiguous; out of thin air if no other value exists
    /// ```
    fn resolve(&mut self, columns: &AccessColumns) {
        let mut by_key = Vec::new();
        for access in (0..self.key.len()).filter(|&access| columns.is_write[access] == 0) {
            if columns.flags[access] & FAILED_COMPARE != 0 {
                match self.guess_other_source(columns, access, &mut by_key) {
                    None => self.thin_air_reads.push(access as u32),
                    Some(source) => {
                        self.ambiguous_reads.push(access as u32);
                        self.source[access] = if columns.guess_sources { source } else { NONE };
                    }
                }
                continue;
            }
            let version = (self.key[access], columns.value[access]);
            // A compare-and-set cannot read its own write.
            let is_cas_read = columns.flags.get(access + 1).is_some_and(|flags| flags & CAS_WRITE != 0);
            let is_other_write = |write: u32| !is_cas_read || write as usize != access + 1;
            if let Some(candidates) = self.duplicate_writers.get(&version) {
                let candidates: Vec<u32> =
                    candidates.iter().copied().filter(|&write| is_other_write(write)).collect();
                if candidates.len() > 1 {
                    self.ambiguous_reads.push(access as u32);
                }
                if candidates.len() == 1 || columns.guess_sources {
                    self.source[access] = guess_source(columns, &candidates, columns.end[access]);
                }
            } else if columns.value[access] == columns.initial {
                self.source[access] = INITIAL;
            } else if let Some(&writer) = self.writers.get(&version).filter(|&&writer| is_other_write(writer))
            {
                self.source[access] = writer;
            } else {
                self.thin_air_reads.push(access as u32);
            }
        }
    }

    /// Guesses the source of a failed compare: the last write of another value invoked before the read
    /// completed, else the initial value, else the first later write of another value. `by_key` caches each
    /// key's writes in order of invocation.
    fn guess_other_source(
        &self,
        columns: &AccessColumns,
        access: usize,
        by_key: &mut Vec<Vec<u32>>,
    ) -> Option<u32> {
        if by_key.is_empty() {
            by_key.resize(self.key_count, Vec::new());
            for write in (0..self.key.len()).filter(|&access| columns.is_write[access] != 0) {
                by_key[self.key[write] as usize].push(write as u32);
            }
            by_key.iter_mut().for_each(|writes| writes.sort_by_key(|&write| columns.begin[write as usize]));
        }
        let writes = &by_key[self.key[access] as usize];
        let invoked_count =
            writes.partition_point(|&write| columns.begin[write as usize] < columns.end[access]);
        let differs = |write: &&u32| columns.value[**write as usize] != columns.value[access];
        let initial = (columns.value[access] != columns.initial).then_some(INITIAL);
        let before = writes[..invoked_count].iter().rev().find(differs).copied();
        before.or(initial).or_else(|| writes[invoked_count..].iter().find(differs).copied())
    }

    /// Returns, per access, whether it is a write that was read.
    ///
    /// An indeterminate compare-and-set may never have run, so its read counts only if its write was
    /// observed. For example, `write(1)` and `cas(1, 2)` are both indeterminate. If a read returns 2, the
    /// write of the `cas` is observed. Then its read, the access just before, has happened too, and so
    /// `write(1)` is observed. Without the read of 2, neither write is observed.
    pub fn find_observed_writes(&self, columns: &AccessColumns) -> Vec<bool> {
        let mut observed = vec![false; self.key.len()];
        let is_pending_cas_read = |access: usize| columns.flags[access] & PENDING_CAS_READ != 0;
        let sources = (0..self.key.len())
            .filter(|&access| !is_pending_cas_read(access))
            .map(|access| self.source[access]);
        let mut worklist: Vec<u32> = sources.filter(|&source| source < INITIAL).collect();
        while let Some(write) = worklist.pop() {
            if !std::mem::replace(&mut observed[write as usize], true)
                && write > 0
                && is_pending_cas_read(write as usize - 1)
            {
                worklist.extend(Some(self.source[write as usize - 1]).filter(|&source| source < INITIAL));
            }
        }
        observed
    }
}

/// Returns the last candidate invoked before the read completed, or else the first candidate.
fn guess_source(columns: &AccessColumns, candidates: &[u32], end: i64) -> u32 {
    let begin = |&write: &u32| if write == INITIAL { i64::MIN } else { columns.begin[write as usize] };
    let before = candidates.iter().filter(|write| begin(write) < end).max_by_key(|write| begin(write));
    *before.unwrap_or(&candidates[0])
}

/// Marks all writes of a transaction as observed if any of them is, since a transaction commits as a
/// whole. Its accesses are adjacent, and have the same `row`.
pub fn observe_whole_transactions(columns: &AccessColumns, observed: &mut [bool]) {
    let mut start = 0;
    while start < observed.len() {
        let row = columns.row[start];
        let length = columns.row[start..].iter().take_while(|&&other| other == row).count();
        let range = start..start + length;
        if observed[range.clone()].contains(&true) {
            range.filter(|&access| columns.is_write[access] != 0).for_each(|access| observed[access] = true);
        }
        start += length;
    }
}
