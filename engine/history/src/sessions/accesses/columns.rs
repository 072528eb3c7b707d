//! The accesses of a history, as Python passes them.

use super::{INITIAL, NONE};

/// Flag: the operation is indeterminate.
pub const PENDING: u8 = 1;
/// Flag: a write that its own transaction overwrites.
pub const SHADOWED: u8 = 2;
/// Flag: the write of a compare-and-set, whose read is its `predecessor`.
pub const CAS_WRITE: u8 = 4;
/// Flag: the read of an indeterminate compare-and-set, whose write is the next access.
pub const PENDING_CAS_READ: u8 = 8;
/// Flag: the read of a compare-and-set that reported a mismatch. It is only known to have returned something
/// other than `value`.
pub const FAILED_COMPARE: u8 = 16;

/// The input from Python: one entry per access, grouped by session and in session order.
#[derive(Default)]
pub struct AccessColumns {
    pub session: Vec<u32>,
    /// The previous access in session order, or `NONE`.
    pub predecessor: Vec<u32>,
    /// 1 for a write, and 0 for a read.
    pub is_write: Vec<u8>,
    /// A combination of the flags above.
    pub flags: Vec<u8>,
    /// Value codes. The `value` of a list is its last element.
    pub key: Vec<i64>,
    pub value: Vec<i64>,
    /// For a read of a list: its index in `Lists`; otherwise -1.
    pub list: Vec<i64>,
    /// The history row of its operation.
    pub row: Vec<u32>,
    /// The event positions of its operation's invocation and completion.
    pub begin: Vec<i64>,
    pub end: Vec<i64>,
    /// Invocation and completion times, in ticks.
    pub start_time: Vec<i64>,
    pub end_time: Vec<i64>,
    /// Known (earlier, later) pairs of writes, in addition to those that reads imply.
    pub write_order: Vec<(u32, u32)>,
    /// Ticks subdivide a nanosecond to order the events that share a timestamp.
    pub ticks_per_nanosecond: i64,
    /// The initial value of every key.
    pub initial: i64,
    /// Whether to assign a likely source to each ambiguous read instead of dropping it.
    pub guess_sources: bool,
}

impl AccessColumns {
    /// Returns false for the read of an indeterminate compare-and-set whose write is not `observed`. That
    /// operation may never have run.
    pub(super) fn has_happened(&self, read: usize, observed: &[bool]) -> bool {
        self.flags[read] & PENDING_CAS_READ == 0 || observed[read + 1]
    }

    /// Checks that all columns have the same length and all indices are in range.
    pub fn validate(&self, lists: &Lists) -> Result<(), &'static str> {
        let count = self.session.len();
        let lengths = [
            self.predecessor.len(),
            self.is_write.len(),
            self.flags.len(),
            self.key.len(),
            self.value.len(),
            self.list.len(),
            self.row.len(),
            self.begin.len(),
            self.end.len(),
            self.start_time.len(),
            self.end_time.len(),
        ];
        if lengths.iter().any(|&length| length != count) || count >= INITIAL as usize {
            return Err("columns differ in length, or are too long");
        }
        let is_index = |access: u32| (access as usize) < count;
        let has_cas_write = |access: usize| {
            self.flags[access] & PENDING_CAS_READ == 0
                || (access + 1 < count && self.is_write[access + 1] != 0)
        };
        if self.ticks_per_nanosecond < 1 {
            return Err("a nanosecond must have at least one tick");
        }
        let lists_valid = self.list.iter().all(|&list| list < 0 || (list as usize + 1) < lists.offsets.len());
        let offsets_valid = lists.offsets.windows(2).all(|pair| pair[0] <= pair[1])
            && lists.offsets.first().is_none_or(|&first| first >= 0)
            && lists.offsets.last().is_none_or(|&last| last as usize <= lists.items.len());
        let predecessors_valid =
            (0..count).all(|access| self.predecessor[access] == NONE || is_index(self.predecessor[access]));
        let has_cas_read =
            |access: usize| self.flags[access] & CAS_WRITE == 0 || is_index(self.predecessor[access]);
        let is_write = |access: u32| is_index(access) && self.is_write[access as usize] != 0;
        let order_valid = self.write_order.iter().all(|&(a, b)| is_write(a) && is_write(b));
        let sessions_grouped = self.session.windows(2).all(|pair| pair[0] <= pair[1]);
        if lists_valid
            && offsets_valid
            && predecessors_valid
            && order_valid
            && sessions_grouped
            && (0..count).all(|access| has_cas_read(access) && has_cas_write(access))
        {
            Ok(())
        } else {
            Err("the columns have an invalid index, or are not grouped by session")
        }
    }
}

/// The lists that reads returned. List i has the elements `items[offsets[i]..offsets[i + 1]]`.
#[derive(Default)]
pub struct Lists {
    pub offsets: Vec<i64>,
    pub items: Vec<i64>,
}

impl Lists {
    pub(super) fn items(&self, list: i64) -> &[i64] {
        &self.items[self.offsets[list as usize] as usize..self.offsets[list as usize + 1] as usize]
    }
}
