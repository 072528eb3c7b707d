//! The on-disk record of an operation, and splitting of a key's records at a blind write.
//!
//!     length, function and flags, interval, line, key, argument, result, process [, interval of times]
//!
//! The first interval holds times if the history is ordered by time, and positions otherwise. In the second
//! case, any recorded times follow at the end.

use super::encoding::{Cursor, NOTHING, PAIR, write_bytes, write_interval, write_value, write_varint};
use crate::history::reading::columns::{Columns, FAIL, INFO, OK};

/// An encoded operation whose values have not been decoded yet.
pub struct Record<'a> {
    /// The whole record, without its length prefix.
    pub bytes: &'a [u8],
    pub function: u16,
    pub outcome: u8,
    /// Whether it was invoked at the instant the previous operation of its process returned.
    pub back_to_back: bool,
    pub begin: i64,
    pub end: i64,
    pub line: i64,
    pub values: Cursor<'a>,
}

impl<'a> Record<'a> {
    /// Encodes a row, without the length prefix.
    pub fn encode(into: &mut Vec<u8>, columns: &Columns, row: usize, by_time: bool, back_to_back: bool) {
        let flags = u64::from(columns.outcome[row]) << 1 | u64::from(back_to_back);
        write_varint(into, u64::from(columns.function[row]) << 3 | flags);
        let mut times = columns.invoke_time.get(row).map(|&begin| (begin, columns.return_time[row]));
        let positions = || (columns.invoked[row], columns.returned[row]);
        write_interval(into, times.take_if(|_| by_time).unwrap_or_else(positions));
        write_varint(into, columns.line[row] as u64);
        for column in [&columns.key, &columns.argument, &columns.result, &columns.process] {
            write_value(into, &columns.pool, column[row]);
        }
        if let Some(times) = times {
            write_interval(into, times);
        }
    }

    pub fn new(bytes: &'a [u8]) -> Self {
        let mut values = Cursor(bytes);
        let (first, (begin, end), line) = (values.number(), values.interval(), values.number() as i64);
        let (function, outcome, back_to_back) = ((first >> 3) as u16, first as u8 >> 1 & 3, first & 1 == 1);
        Self { bytes, function, outcome, back_to_back, begin, end, line, values }
    }

    /// Returns the encoded key if the record has no key of its own and its argument is `[key value]`.
    pub fn paired_key(&self) -> Option<&'a [u8]> {
        let mut values = self.values;
        (values.number() == NOTHING && values.number() == PAIR).then(|| values.skip())
    }

    /// Estimates the bytes of memory needed to check the operation: its row, its values and the checker's
    /// data.
    pub fn weight(&self) -> usize {
        128 + 12 * self.bytes.len()
    }
}

fn records(bytes: &[u8]) -> impl Iterator<Item = Record<'_>> {
    let mut cursor = Cursor(bytes);
    std::iter::from_fn(move || cursor.bytes().map(Record::new))
}

/// Returns the total weight of the encoded records.
pub fn weight(bytes: &[u8]) -> usize {
    records(bytes).map(|record| record.weight()).sum()
}

/// Returns the records in invocation order.
pub fn sort_by_invocation(bytes: &[u8]) -> Vec<Record<'_>> {
    let mut all: Vec<_> = records(bytes).collect();
    all.sort_by_key(|record| (record.begin, record.line));
    all
}

/// Splits the earliest records of one key just before the last blind write that overlaps no other operation.
///
/// That write has the same position, and leaves the same state, in every linearization. An indeterminate
/// operation overlaps everything after it, unless its function is pure. If there is no such write, the first
/// part is empty.
pub fn cut(bytes: &[u8], blind: &[u16], pure: &[u16]) -> [Vec<u8>; 2] {
    let all = sort_by_invocation(bytes);
    let (mut place, mut candidate, mut busy_until) = (0, None, None);
    for (at, record) in all.iter().enumerate() {
        if record.outcome == FAIL || (record.outcome == INFO && pure.contains(&record.function)) {
            continue;
        }
        let is_quiescent = busy_until.is_some_and(|end| end < record.begin);
        place = candidate.filter(|_| is_quiescent).unwrap_or(place);
        candidate = (is_quiescent && record.outcome == OK && blind.contains(&record.function)).then_some(at);
        busy_until = busy_until.max(Some(record.end));
    }
    let mut parts = [Vec::new(), Vec::new()];
    for (at, record) in all.iter().enumerate() {
        write_bytes(&mut parts[usize::from(at >= place)], record.bytes);
    }
    parts
}
