//! The input of the session checks: the accesses of a history in columns, with the source of each read.
//!
//! ```text
//! session  operation       accesses             source
//! ann      write(x, 1)     0: write x = 1
//! bob      cas(x, 1, 2)    1: read x = 1        0
//!                          2: write x = 2
//! bob      read(y) -> nil  3: read y = nil      INITIAL
//! ```
//!
//! `Accesses::new` also collects the known order of writes: here 0 is before 2, because a compare-and-set
//! replaces what it read. An indeterminate write is kept only if it was *observed*, that is, read.
//!
//! * `columns`: the input from Python.
//! * `reads_from`: finds the sources. That of a list is the append of its last element.
//! * `list_order`: derives the order of appends from the lists that were read.

mod columns;
mod list_order;
mod reads_from;

pub use self::columns::{AccessColumns, Lists};

use dscheck_util::csr::Csr;

use self::columns::{CAS_WRITE, PENDING, SHADOWED};
use self::list_order::ListOrder;
use self::reads_from::{ReadsFrom, observe_whole_transactions};

/// No access.
pub const NONE: u32 = u32::MAX;
/// The source of a read that returned the initial value. All real accesses are less than this.
pub const INITIAL: u32 = u32::MAX - 1;

/// An indeterminate write whose value was never read. It may not have happened, so it is no access, and only
/// its key and its invocation are kept.
pub struct UnobservedWrite {
    pub key: u32,
    pub begin: i64,
    pub start_time: i64,
}

/// The accesses to check: writes that took effect, and reads with a known source.
///
/// They are renumbered, and keys are numbered from 0. Columns without a comment are as in `AccessColumns`.
#[derive(Default)]
pub struct Accesses {
    /// The index in `AccessColumns`. It ascends, so each session is contiguous and in order.
    pub input_index: Vec<u32>,
    pub row: Vec<u32>,
    pub session: Vec<u32>,
    pub predecessor: Vec<u32>,
    pub is_write: Vec<bool>,
    pub key: Vec<u32>,
    /// For a read: the write it returned, or `INITIAL`. For a write: `NONE`.
    pub source: Vec<u32>,
    pub begin: Vec<i64>,
    pub end: Vec<i64>,
    pub start_time: Vec<i64>,
    pub end_time: Vec<i64>,
    /// Whether it is a write that its own transaction overwrites.
    pub is_shadowed: Vec<bool>,
    pub session_count: usize,
    pub key_count: usize,
    /// Known (earlier, later) pairs of writes to the same key.
    pub write_order: Vec<(u32, u32)>,
    /// (append, read) pairs: the read is the first in its session whose list contains the appended element.
    /// The session's later reads need no pair, because they follow that read in session order.
    pub list_reads: Vec<(u32, u32)>,
    /// Per key: whether its lists totally order all observed appends.
    pub is_ordered_by_lists: Vec<bool>,
    /// Per access: whether it is an append that is in no list, to a key ordered by lists. Such appends follow
    /// those in the lists, in an unknown order.
    pub is_unordered: Vec<bool>,
    /// Per key: whether two of its lists contradict each other.
    pub has_incompatible_lists: Vec<bool>,
    pub unobserved_writes: Vec<UnobservedWrite>,
    pub ticks_per_nanosecond: i64,
    /// The input indices of reads of values that were never written.
    pub thin_air_reads: Vec<u32>,
    /// The input indices of reads with several possible sources.
    pub ambiguous_reads: Vec<u32>,
}

impl Accesses {
    /// Resolves reads-from, and drops unresolved reads and unobserved indeterminate writes.
    pub fn new(columns: &AccessColumns, lists: &Lists) -> Accesses {
        let mut sources = ReadsFrom::new(columns);
        let mut observed = sources.find_observed_writes(columns);
        sources.thin_air_reads.retain(|&read| columns.has_happened(read as usize, &observed));
        sources.ambiguous_reads.retain(|&read| columns.has_happened(read as usize, &observed));
        let list_order = ListOrder::new(columns, lists, &sources);
        for &(append, _) in &list_order.list_reads {
            observed[append as usize] = true;
        }
        observe_whole_transactions(columns, &mut observed);

        let mut accesses = Accesses {
            key_count: sources.key_count,
            ticks_per_nanosecond: columns.ticks_per_nanosecond,
            is_ordered_by_lists: list_order.is_ordered_by_lists,
            has_incompatible_lists: list_order.has_incompatible_lists,
            ..Accesses::default()
        };
        let new_indices = accesses.select(columns, &sources, &observed);
        accesses.copy_columns(columns, &sources, &new_indices);
        accesses.order_compare_and_sets(columns, &new_indices);
        accesses.is_unordered =
            accesses.input_index.iter().map(|&access| list_order.is_unordered[access as usize]).collect();
        let map_pair = |&(first, second): &(u32, u32)| {
            let (first, second) = (new_indices[first as usize], new_indices[second as usize]);
            (first != NONE && second != NONE).then_some((first, second))
        };
        accesses.write_order.extend(columns.write_order.iter().filter_map(map_pair));
        accesses.write_order.extend(list_order.write_order.iter().filter_map(map_pair));
        accesses.list_reads.extend(list_order.list_reads.iter().filter_map(map_pair));
        accesses.thin_air_reads = sources.thin_air_reads;
        accesses.ambiguous_reads = sources.ambiguous_reads;
        accesses
    }

    /// Lists the accesses to keep in `input_index`. Returns the new index of each input access, or `NONE`.
    fn select(&mut self, columns: &AccessColumns, sources: &ReadsFrom, observed: &[bool]) -> Vec<u32> {
        let mut new_indices = vec![NONE; columns.key.len()];
        for (access, new_index) in new_indices.iter_mut().enumerate() {
            let is_write = columns.is_write[access] != 0;
            let is_pending = columns.flags[access] & PENDING != 0;
            if is_write && is_pending && !observed[access] {
                let key = sources.key[access];
                let begin = columns.begin[access];
                let start_time = columns.start_time[access];
                self.unobserved_writes.push(UnobservedWrite { key, begin, start_time });
            } else if is_write || (sources.source[access] != NONE && columns.has_happened(access, observed)) {
                *new_index = self.input_index.len() as u32;
                self.input_index.push(access as u32);
            }
        }
        new_indices
    }

    fn copy_columns(&mut self, columns: &AccessColumns, sources: &ReadsFrom, new_indices: &[u32]) {
        let map_index = |access: u32| if access >= INITIAL { access } else { new_indices[access as usize] };
        for &input_index in &self.input_index {
            let access = input_index as usize;
            // Skip the predecessors that were dropped.
            let mut predecessor = columns.predecessor[access];
            while predecessor != NONE && new_indices[predecessor as usize] == NONE {
                predecessor = columns.predecessor[predecessor as usize];
            }
            self.predecessor.push(map_index(predecessor));
            self.source.push(map_index(sources.source[access]));
            self.row.push(columns.row[access]);
            self.session.push(columns.session[access]);
            self.is_write.push(columns.is_write[access] != 0);
            self.key.push(sources.key[access]);
            self.begin.push(columns.begin[access]);
            self.end.push(columns.end[access]);
            self.start_time.push(columns.start_time[access]);
            self.end_time.push(columns.end_time[access]);
            self.is_shadowed.push(columns.flags[access] & SHADOWED != 0);
        }
        self.session_count = columns.session.iter().max().map_or(0, |&last| last as usize + 1);
    }

    /// A compare-and-set directly replaces the value that it read, so the source of its read precedes its
    /// write. There is no pair if that read was dropped, or returned the initial value.
    fn order_compare_and_sets(&mut self, columns: &AccessColumns, new_indices: &[u32]) {
        for access in (0..self.input_index.len()).filter(|&access| self.is_write[access]) {
            if columns.flags[self.input_index[access] as usize] & CAS_WRITE != 0 {
                let read = new_indices[columns.predecessor[self.input_index[access] as usize] as usize];
                if read != NONE && !self.is_write[read as usize] && self.source[read as usize] < INITIAL {
                    self.write_order.push((self.source[read as usize], access as u32));
                }
            }
        }
    }

    pub fn len(&self) -> usize {
        self.input_index.len()
    }

    pub(crate) fn writes_by_key(&self) -> Csr<u32> {
        let writes = (0..self.len()).filter(|&access| self.is_write[access]);
        Csr::from_pairs(self.key_count, writes.map(|access| (self.key[access], access as u32)))
    }
}
