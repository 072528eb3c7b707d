//! Encodes an operation as a record on disk, and turns records into a history again.
//!
//! ```text
//! length, function and flags, interval, line, key, argument, result, process [, interval of times]
//! ```
//!
//! The first interval orders the operations. It holds times if the history is ordered by time. Otherwise it
//! holds event positions, and any recorded times follow at the end.
//!
//! If the records of one key do not fit in memory, `cut` splits them before a blind write:
//!
//! ```text
//! write(1) [0, 3]    read -> 1 [2, 5]    |    write(2) [7, 8]    read -> 2 [9, 12]
//! ```

use dscheck_util::varint::write_varint;

use super::encoding::{Cursor, NOTHING, PAIR, write_bytes, write_interval, write_value};
use crate::reading::columns::{Columns, FAIL, INFO, NEVER, Note, OK};
use crate::reading::recorder::{Order, Recorder};

/// An encoded operation whose values have not been decoded yet.
pub struct Record<'a> {
    /// The whole record, without its length prefix.
    pub bytes: &'a [u8],
    /// The index of the function's name in the history's list of names.
    pub function: u16,
    pub outcome: u8,
    pub back_to_back: bool,
    /// With `end`, the first interval: times or positions.
    pub begin: i64,
    pub end: i64,
    pub line: i64,
    /// The encoded key, argument, result and process, and any times after them.
    pub values: Cursor<'a>,
}

impl<'a> Record<'a> {
    /// Encodes a row, without the length prefix. `by_time` is whether the history is ordered by time.
    pub fn encode(into: &mut Vec<u8>, columns: &Columns, row: usize, by_time: bool, back_to_back: bool) {
        // From the lowest bit: one for `back_to_back`, two for the outcome, and the rest for the function.
        let flags = u64::from(columns.outcome[row]) << 1 | u64::from(back_to_back);
        write_varint(into, u64::from(columns.function[row]) << 3 | flags);
        let times = columns.invoke_time.get(row).map(|&begin| (begin, columns.return_time[row]));
        let (interval, trailing_times) = match times {
            Some(times) if by_time => (times, None),
            _ => ((columns.invoked[row], columns.returned[row]), times),
        };
        write_interval(into, interval);
        write_varint(into, columns.line[row] as u64);
        for column in [&columns.key, &columns.argument, &columns.result, &columns.process] {
            write_value(into, &columns.pool, column[row]);
        }
        if let Some(times) = trailing_times {
            write_interval(into, times);
        }
    }

    /// Decodes the fields before the values.
    pub fn new(bytes: &'a [u8]) -> Self {
        let mut values = Cursor { unread: bytes };
        let header = values.number();
        let function = (header >> 3) as u16;
        let outcome = ((header >> 1) & 3) as u8;
        let back_to_back = header & 1 == 1;
        let (begin, end) = values.interval();
        let line = values.number() as i64;
        Self { bytes, function, outcome, back_to_back, begin, end, line, values }
    }

    /// Returns the encoded key if the record has no key of its own and its argument is `[key value]`, as
    /// Jepsen logs the operations on independent keys.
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
    let mut cursor = Cursor { unread: bytes };
    std::iter::from_fn(move || cursor.bytes().map(Record::new))
}

pub fn weight(bytes: &[u8]) -> usize {
    records(bytes).map(|record| record.weight()).sum()
}

/// Returns the records in invocation order. At equal times, those that take no time or never return come
/// first, and further ties go by line. `Recorder::finish` orders a history in memory in the same way.
pub fn sort_by_invocation(bytes: &[u8]) -> Vec<Record<'_>> {
    let mut all: Vec<_> = records(bytes).collect();
    all.sort_by_key(|record| (record.begin, record.begin < record.end && record.end != NEVER, record.line));
    all
}

/// Splits the records of one key just before the last blind write that overlaps no other operation.
///
/// That write has the same place, and leaves the same state, in every linearization, so the parts can be
/// checked separately. `blind` lists the functions that are blind writes, and `pure` those that change
/// nothing. An indeterminate operation overlaps everything after it, unless its function is pure.
///
/// The key may have further records that have not been read yet, and one of those may overlap the last write
/// here. So a write counts only if a record here begins after its end. If there is no such write, the first
/// part is empty.
pub fn cut(bytes: &[u8], blind: &[u16], pure: &[u16]) -> [Vec<u8>; 2] {
    let all = sort_by_invocation(bytes);
    // `busy_until` is the latest end so far. `candidate` is the previous operation, if it is a successful
    // blind write that began after all earlier operations had ended.
    let (mut cut_index, mut candidate, mut busy_until) = (0, None, None);
    for (at, record) in all.iter().enumerate() {
        // These neither changed the state nor returned a result, so they do not prevent a cut.
        if record.outcome == FAIL || (record.outcome == INFO && pure.contains(&record.function)) {
            continue;
        }
        let is_quiescent = busy_until.is_some_and(|end| end < record.begin);
        // The candidate began after all earlier operations had ended. It overlaps no later one either if this
        // operation begins after its end.
        if is_quiescent {
            cut_index = candidate.unwrap_or(cut_index);
        }
        candidate = (is_quiescent && record.outcome == OK && blind.contains(&record.function)).then_some(at);
        busy_until = busy_until.max(Some(record.end));
    }
    let mut parts = [Vec::new(), Vec::new()];
    for (at, record) in all.iter().enumerate() {
        let part = if at < cut_index { 0 } else { 1 };
        write_bytes(&mut parts[part], record.bytes);
    }
    parts
}

/// Returns the history formed by the records, with their original lines and times, and each row's
/// back-to-back flag.
///
/// `metadata` is the same for all partitions. It has 1 if the history is ordered by time, then the number and
/// the names of the functions, and then the notes.
pub fn restore(metadata: &[u8], records: &[u8]) -> (Columns, Vec<u8>) {
    let (mut recorder, mut metadata) = (Recorder::new(Order::Times), Cursor { unread: metadata });
    let (columns, by_time) = (&mut recorder.columns, metadata.number() == 1);
    columns.functions = (0..metadata.number()).map(|_| metadata.text()).collect();
    while !metadata.unread.is_empty() {
        let (line, phase, name) = (metadata.number(), metadata.text(), metadata.text());
        let (detail, time) = (metadata.value(&mut columns.pool), metadata.number() as i64);
        columns.notes.push(Note { line, phase, name, detail, position: 0, time });
    }
    let (mut invoke_times, mut return_times) = (Vec::new(), Vec::new());
    let mut back_to_back = Vec::new();
    for mut record in sort_by_invocation(records) {
        columns.function.push(record.function);
        columns.outcome.push(record.outcome);
        columns.line.push(record.line);
        columns.invoke_time.push(record.begin);
        columns.return_time.push(record.end);
        back_to_back.push(record.back_to_back.into());
        for column in [&mut columns.key, &mut columns.argument, &mut columns.result, &mut columns.process] {
            column.push(record.values.value(&mut columns.pool));
        }
        if !record.values.unread.is_empty() {
            let (begin, end) = record.values.interval();
            invoke_times.push(begin);
            return_times.push(end);
        }
    }
    // `sort` computes the positions within the partition from the two columns of times. If the history is not
    // ordered by time, those columns hold its positions so far, which give the right order. The recorded
    // times, if any, then replace them.
    recorder.sort();
    if !by_time {
        recorder.columns.invoke_time = invoke_times;
        recorder.columns.return_time = return_times;
    }
    (recorder.columns, back_to_back)
}
