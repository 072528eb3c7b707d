//! Distributes records, which are encoded operations, into bucket files: one pass of a distribution sort.
//!
//! A `Partitioner` divides a range of key hashes or of times evenly. With two buckets for the times 0 to 99,
//! an operation invoked at 0 to 49 goes to the file `stem.0`, and a later one to `stem.1`. Each `Bucket`
//! notes the range that it actually holds, so that the caller can split one that is still too large with
//! another pass.

use super::encoding::{Cursor, write_bytes};
use super::record::Record;
use crate::reading::table::mix;
use std::fs::File;
use std::io::{self, Write};
use std::path::PathBuf;

/// The number of bytes buffered per bucket before they are written.
const BUFFER_BYTES: usize = 1 << 15;

#[derive(Clone, Copy)]
pub enum PartitionKey {
    Key,
    Time,
}

#[derive(Default)]
pub struct Bucket {
    pub path: PathBuf,
    /// The size of the file.
    pub bytes: usize,
    /// The estimated bytes of memory that checking its operations takes.
    pub weight: usize,
    /// The (minimum, maximum) of the key hashes and of the invocation times, indexed by `PartitionKey`.
    pub ranges: [(i64, i64); 2],
    /// Whether the bucket holds several keys. The hash range is not enough, because hashes can collide.
    pub is_mixed: bool,
    /// The line number of the first record.
    pub line: i64,
    /// The encoded key of the first record.
    key: Vec<u8>,
    buffer: Vec<u8>,
}

impl Bucket {
    /// Adds a record. `measures` has the hash of its key, and its invocation time.
    fn add(&mut self, record: &Record, key: &[u8], measures: [i64; 2]) -> io::Result<()> {
        // Every record has a positive weight, so this is the first one.
        if self.weight == 0 {
            self.line = record.line;
            (self.key, self.ranges) = (key.to_vec(), measures.map(|measure| (measure, measure)));
        }
        for ((low, high), measure) in self.ranges.iter_mut().zip(measures) {
            (*low, *high) = (measure.min(*low), measure.max(*high));
        }
        self.is_mixed = self.is_mixed || self.key != key;
        self.weight += record.weight();
        write_bytes(&mut self.buffer, record.bytes);
        if self.buffer.len() < BUFFER_BYTES { Ok(()) } else { self.flush() }
    }

    /// Appends the buffer to the file. The file is reopened each time, because there may be more buckets than
    /// file descriptors.
    fn flush(&mut self) -> io::Result<()> {
        self.bytes += self.buffer.len();
        File::options().create(true).append(true).open(&self.path)?.write_all(&self.buffer)?;
        self.buffer.clear();
        self.buffer.shrink_to(2 * BUFFER_BYTES);
        Ok(())
    }
}

pub struct Partitioner {
    buckets: Vec<Bucket>,
    by: PartitionKey,
    /// The start of the range, and the part of it that each bucket covers.
    low: i64,
    width: u64,
    /// Whether to take the key from an argument of the form `[key value]`, as Jepsen records it.
    paired: bool,
    /// Whether the key of some record was taken from such a pair. If the whole history later shows that these
    /// were plain values, the caller must distribute the records again.
    pub has_pairs: bool,
    /// The buffered start of an incomplete record.
    rest: Vec<u8>,
}

impl Partitioner {
    /// Creates `count` buckets (at least two), with the files `stem.0`, `stem.1`, ...
    ///
    /// All hashes or times must lie in `low..=high`. The width is rounded up, so that `high` falls into a
    /// bucket too.
    pub fn new(stem: &str, count: u64, by: PartitionKey, (low, high): (i64, i64), paired: bool) -> Self {
        let bucket = |number| Bucket { path: format!("{stem}.{number}").into(), ..Bucket::default() };
        let (buckets, width) = ((0..count).map(bucket).collect(), high.abs_diff(low) / count + 1);
        Self { buckets, by, low, width, paired, has_pairs: false, rest: Vec::new() }
    }

    /// Distributes the next chunk of encoded records, which may end in the middle of a record.
    pub fn distribute(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.rest.extend_from_slice(bytes);
        let mut cursor = Cursor { unread: &self.rest };
        while let Some(mut record) = cursor.bytes().map(Record::new) {
            let key = record.paired_key().filter(|_| self.paired);
            self.has_pairs |= key.is_some();
            // The record's own key is the first of its encoded values.
            let key = key.unwrap_or_else(|| record.values.skip());
            let key_hash = key.iter().fold(0, |hash, &byte| mix(hash, byte.into())) as i64;
            let measures = [key_hash, record.begin]; // indexed by `PartitionKey`
            let number = measures[self.by as usize].abs_diff(self.low) / self.width;
            self.buckets[number as usize].add(&record, key, measures)?;
        }
        self.rest.drain(..self.rest.len() - cursor.unread.len());
        Ok(())
    }

    pub fn close(&mut self) -> io::Result<Vec<Bucket>> {
        let filled = self.buckets.drain(..).filter(|bucket| bucket.weight > 0);
        filled.map(|mut bucket| bucket.flush().map(|()| bucket)).collect()
    }
}
