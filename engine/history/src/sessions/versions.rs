//! The versions of each key, with the real-time interval in which each took effect. The measures of staleness
//! start from these.
//!
//! ```text
//! call          invoked  returned
//! write(1)      0        40
//! read() -> 1   10       20
//! read() -> 1   50       60
//! ```
//!
//! This version's `start` is 0. Its `finish` is 20, since a read had returned it by then. Its `last_read` is
//! 50: without stale reads, it was still current at that time.

use super::accesses::{Accesses, INITIAL, NONE};
use super::version_orders::{KnownOrders, OrderKind};

#[derive(Clone, Copy)]
pub struct Version {
    /// The write, or INITIAL.
    pub write: u32,
    /// The write's invocation: a lower bound on when it took effect.
    pub start: i64,
    /// The first completion of the write or of one of its reads: an upper bound on when it took effect.
    pub finish: i64,
    /// The access that completed at `finish`; `INITIAL` for the initial version.
    pub finisher: u32,
    /// The last invocation of one of its reads, or `i64::MIN`.
    pub last_read: i64,
    /// That read, or NONE.
    pub reader: u32,
}

/// The two latest of some (time, version id) pairs with distinct ids. They suffice to find the latest time of
/// all versions but any given one.
#[derive(Clone, Copy)]
pub struct LatestTwo {
    latest_id: u32,
    latest: i64,
    second: i64,
}

impl LatestTwo {
    pub const EMPTY: LatestTwo = LatestTwo { latest_id: NONE, latest: i64::MIN, second: i64::MIN };

    pub fn add(&mut self, time: i64, id: u32) {
        if time > self.latest {
            *self = LatestTwo { latest_id: id, latest: time, second: self.latest };
        } else {
            self.second = self.second.max(time);
        }
    }

    /// Returns the latest time of the versions other than `id`, or `i64::MIN` if there are none.
    pub fn latest_except(&self, id: u32) -> i64 {
        if id == self.latest_id { self.second } else { self.latest }
    }
}

impl Version {
    fn unread(write: u32, start: i64, finish: i64) -> Version {
        Version { write, start, finish, finisher: write, last_read: i64::MIN, reader: NONE }
    }

    /// Returns the time at which the version's zone starts (Gibbons and Korach 1997). Sorting by this gives a
    /// likely version order.
    ///
    /// The zone lies between two times: the first completion and the last invocation among the write and its
    /// reads. In the example above it is 20 to 50. Without the second read it would be 10 to 20.
    pub(crate) fn zone_start(&self) -> i64 {
        self.finish.min(self.start.max(self.last_read))
    }
}

/// The time base for staleness.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Clock {
    /// Event positions.
    Position,
    /// The recorder's time.
    Time,
}

/// The versions of one key, and its reads except those of their own transaction's writes.
pub struct KeyHistory {
    /// The initial version, followed by the others in version order if that is total, and otherwise by
    /// invocation. A version's id is its index here.
    pub versions: Vec<Version>,
    pub order_kind: OrderKind,
    /// Under a total order: the number of versions at the end of `versions` whose mutual order is unknown.
    /// They are appends to a list that no read saw, so they follow all others. They are sorted by completion.
    pub unordered_count: usize,
    /// The (access, version id) of each read.
    pub reads: Vec<(u32, u32)>,
    /// Under a partial order: the known pairs of version ids.
    pub edges: Vec<(u32, u32)>,
    /// A read that completed before its write was invoked.
    pub future_read: Option<u32>,
    /// The invocations of the writes of unknown outcome that no read returned, ascending. They have no
    /// version.
    pub unobserved_starts: Vec<i64>,
    /// As in `AccessColumns`; 1 for event positions.
    pub ticks_per_nanosecond: i64,
}

impl KeyHistory {
    /// Returns the nanoseconds from a completion to a later invocation, at least 1; 0 if the invocation is
    /// not later.
    pub(crate) fn lag(&self, invoked: i64, returned: i64) -> i64 {
        if invoked <= returned {
            return 0;
        }
        invoked
            .div_euclid(self.ticks_per_nanosecond)
            .saturating_sub(returned.div_euclid(self.ticks_per_nanosecond))
            .max(1)
    }

    pub(crate) fn move_earlier(&self, invoked: i64, nanoseconds: i64) -> i64 {
        move_earlier(self.ticks_per_nanosecond, invoked, nanoseconds)
    }
}

/// Moves an invocation `nanoseconds` earlier, ahead of all completions in the resulting nanosecond.
///
/// With 2 ticks per nanosecond, tick 11 is in nanosecond 5. Moved by 2, it becomes tick 6, the first of
/// nanosecond 3. `i64::MIN`, the time of the initial version, stays as it is.
pub fn move_earlier(ticks_per_nanosecond: i64, invoked: i64, nanoseconds: i64) -> i64 {
    if nanoseconds == 0 || invoked == i64::MIN {
        return invoked;
    }
    invoked.div_euclid(ticks_per_nanosecond).saturating_sub(nanoseconds).saturating_mul(ticks_per_nanosecond)
}

/// Returns whether an access reads the initial value or another operation's write.
fn is_external_read(accesses: &Accesses, access: usize) -> bool {
    let source = accesses.source[access];
    !accesses.is_write[access] && (source == INITIAL || accesses.row[source as usize] != accesses.row[access])
}

fn find_externally_read(accesses: &Accesses) -> Vec<bool> {
    let mut is_externally_read = vec![false; accesses.len()];
    for access in (0..accesses.len()).filter(|&access| is_external_read(accesses, access)) {
        if accesses.source[access] < INITIAL {
            is_externally_read[accesses.source[access] as usize] = true;
        }
    }
    is_externally_read
}

pub fn build_key_histories(accesses: &Accesses, orders: &KnownOrders, clock: Clock) -> Vec<KeyHistory> {
    let (begin, end) = match clock {
        Clock::Position => (&accesses.begin, &accesses.end),
        Clock::Time => (&accesses.start_time, &accesses.end_time),
    };
    // For each write, the id of its version within its key; `NONE` if it makes no version.
    let mut version_ids = vec![NONE; accesses.len()];
    let is_externally_read = find_externally_read(accesses);
    let mut histories: Vec<KeyHistory> = (0..accesses.key_count)
        .map(|key| {
            let order_kind = orders.kinds[key];
            let written = orders.key_writes(key).iter().copied();
            // A write that its own transaction overwrites makes no version, unless another transaction read
            // it.
            let is_visible =
                |&access: &u32| !accesses.is_shadowed[access as usize] || is_externally_read[access as usize];
            let mut writes: Vec<u32> = written.filter(is_visible).collect();
            let mut unordered_count = 0;
            match order_kind {
                OrderKind::Total => {
                    writes.sort_by_key(|&access| orders.rank[access as usize]);
                    unordered_count =
                        writes.iter().filter(|&&access| accesses.is_unordered[access as usize]).count();
                    let ordered_count = writes.len() - unordered_count;
                    writes[ordered_count..].sort_by_key(|&access| end[access as usize]);
                }
                _ => writes.sort_by_key(|&access| begin[access as usize]),
            }
            let mut versions = vec![Version::unread(INITIAL, i64::MIN, i64::MIN)];
            for &write in &writes {
                version_ids[write as usize] = versions.len() as u32;
                versions.push(Version::unread(write, begin[write as usize], end[write as usize]));
            }
            let map_pair = |&(a, b): &(u32, u32)| {
                let (a, b) = (version_ids[a as usize], version_ids[b as usize]);
                (a != NONE && b != NONE).then_some((a, b))
            };
            let edges = if order_kind == OrderKind::Partial { &orders.partial_edges[key][..] } else { &[] };
            let edges = edges.iter().filter_map(map_pair).collect();
            let ticks_per_nanosecond = if clock == Clock::Time { accesses.ticks_per_nanosecond } else { 1 };
            KeyHistory {
                versions,
                order_kind,
                unordered_count,
                reads: Vec::new(),
                edges,
                future_read: None,
                unobserved_starts: Vec::new(),
                ticks_per_nanosecond,
            }
        })
        .collect();
    add_reads(&mut histories, accesses, &version_ids, begin, end);
    for unobserved in &accesses.unobserved_writes {
        let start = if clock == Clock::Time { unobserved.start_time } else { unobserved.begin };
        histories[unobserved.key as usize].unobserved_starts.push(start);
    }
    histories.iter_mut().for_each(|history| history.unobserved_starts.sort_unstable());
    histories
}

fn add_reads(
    histories: &mut [KeyHistory],
    accesses: &Accesses,
    version_ids: &[u32],
    begin: &[i64],
    end: &[i64],
) {
    for access in (0..accesses.len()).filter(|&access| is_external_read(accesses, access)) {
        let history = &mut histories[accesses.key[access] as usize];
        let source = accesses.source[access];
        let version_id = if source == INITIAL { 0 } else { version_ids[source as usize] };
        history.reads.push((access as u32, version_id));
        let version = &mut history.versions[version_id as usize];
        if end[access] < version.start && history.future_read.is_none() {
            history.future_read = Some(access as u32);
        }
        // A read that completed before the write began must not move `finish` before `start`.
        let finish = end[access].max(version.start);
        if finish < version.finish {
            (version.finish, version.finisher) = (finish, access as u32);
        }
        if begin[access] > version.last_read {
            (version.last_read, version.reader) = (begin[access], access as u32);
        }
    }
}
