//! An append-only file of checksummed records that survives a power failure. Checkpoints are kept in such a
//! file.
//!
//! A record is a non-empty sequence of bytes, mostly varints, after a header:
//!
//! ```text
//! | length: 8 bytes | checksum: 8 bytes | content | length | checksum | content | ...
//! ```
//!
//! Anything after the last complete record is a torn write, and is truncated before the next record is
//! appended.
//!
//! A record has no schema. Each `serialize` method works in both directions, so that a format is described
//! only once: `record.serialize_number(&mut depth)` appends `depth` to a record that is being written, and
//! assigns `depth` from one that is being read.

use std::fs::{File, OpenOptions};
use std::hash::Hasher;
use std::io::{self, BufReader, BufWriter, Read, Seek, SeekFrom, Write};
use std::path::Path;

use crate::hashing::FxHasher;
use crate::varint::{read_varint, write_varint};

const HEADER_BYTES: usize = 16;

/// A record that is being written or read.
#[derive(Default)]
pub struct Record {
    bytes: Vec<u8>,
    /// The read position; `None` if the record is being written.
    read_position: Option<usize>,
}

/// A value that fits in 64 bits.
pub trait Number: Copy + Default {
    fn to_bits(self) -> u64;
    fn from_bits(bits: u64) -> Self;
}

macro_rules! number {
    ($($kind:ty),*) => {$(
        impl Number for $kind {
            fn to_bits(self) -> u64 {
                self as u64
            }
            fn from_bits(bits: u64) -> Self {
                bits as $kind
            }
        }
    )*};
}
number!(u32, u64, i64, usize);

impl Number for bool {
    fn to_bits(self) -> u64 {
        u64::from(self)
    }
    fn from_bits(bits: u64) -> Self {
        bits == 1
    }
}

impl Record {
    #[inline]
    pub fn serialize_number<N: Number>(&mut self, number: &mut N) {
        match &mut self.read_position {
            None => write_varint(&mut self.bytes, number.to_bits()),
            Some(position) => *number = N::from_bits(read_varint(&self.bytes, position)),
        }
    }

    pub fn serialize_numbers<N: Number>(&mut self, numbers: &mut Vec<N>) {
        self.serialize_list(numbers, |number, record| record.serialize_number(number));
    }

    pub fn serialize_bytes(&mut self, bytes: &mut Vec<u8>) {
        let mut len = bytes.len();
        self.serialize_number(&mut len);
        match &mut self.read_position {
            None => self.bytes.extend_from_slice(bytes),
            Some(position) => {
                *bytes = self.bytes[*position..*position + len].to_vec();
                *position += len;
            }
        }
    }

    pub fn serialize_list<T: Default + Clone>(
        &mut self,
        items: &mut Vec<T>,
        serialize: impl Fn(&mut T, &mut Record),
    ) {
        let mut len = items.len();
        self.serialize_number(&mut len);
        items.resize(len, T::default());
        items.iter_mut().for_each(|item| serialize(item, self));
    }

    pub fn is_reading(&self) -> bool {
        self.read_position.is_some()
    }

    /// Returns whether a record that is being read has more content.
    pub fn has_more(&self) -> bool {
        self.read_position.is_some_and(|position| position < self.bytes.len())
    }

    fn checksum(&self) -> u64 {
        let mut hasher = FxHasher::default();
        hasher.write(&self.bytes);
        hasher.write_usize(self.bytes.len());
        hasher.finish()
    }
}

/// A record file that is open for appending.
pub struct RecordWriter {
    file: BufWriter<File>,
    /// For a resumed file: the length to which the first write truncates it.
    pending_len: Option<u64>,
}

impl RecordWriter {
    /// Creates an empty file, replacing any existing one.
    pub fn create(path: &Path) -> io::Result<RecordWriter> {
        Ok(RecordWriter { file: BufWriter::new(File::create(path)?), pending_len: None })
    }

    /// Returns a reader of the records up to the last one that `is_commit` accepts, and a writer that appends
    /// after that one. The file is unchanged until the first write, so the caller may still refuse it.
    ///
    /// A checkpoint may consist of several records, the last of which commits it. The records after the last
    /// commit belong to a checkpoint that was not completed, so they are dropped even if intact.
    pub fn resume(
        path: &Path,
        is_commit: impl Fn(&mut Record) -> bool,
    ) -> io::Result<(RecordWriter, RecordReader)> {
        let file = OpenOptions::new().write(true).open(path)?;
        let mut reader = RecordReader::open(path)?;
        let (file_len, mut end) = (reader.unread_bytes, 0);
        while let Some(mut record) = reader.next()? {
            if is_commit(&mut record) {
                end = file_len - reader.unread_bytes;
            }
        }
        reader.file.seek(SeekFrom::Start(0))?;
        reader.unread_bytes = end;
        Ok((RecordWriter { file: BufWriter::new(file), pending_len: Some(end) }, reader))
    }

    /// Appends a record. It is not durable until `sync`.
    pub fn write(&mut self, record: &Record) -> io::Result<()> {
        if let Some(len) = self.pending_len.take() {
            self.file.get_ref().set_len(len)?;
            self.file.seek(SeekFrom::Start(len))?;
        }
        self.file.write_all(&(record.bytes.len() as u64).to_le_bytes())?;
        self.file.write_all(&record.checksum().to_le_bytes())?;
        self.file.write_all(&record.bytes)
    }

    /// Blocks until all records are on disk.
    pub fn sync(&mut self) -> io::Result<()> {
        self.file.flush()?;
        self.file.get_ref().sync_data()
    }
}

pub struct RecordReader {
    file: BufReader<File>,
    unread_bytes: u64,
}

impl RecordReader {
    pub fn open(path: &Path) -> io::Result<RecordReader> {
        let file = File::open(path)?;
        Ok(RecordReader { unread_bytes: file.metadata()?.len(), file: BufReader::new(file) })
    }

    /// Returns the next record, or `None` at the end of the file or at a torn record.
    pub fn next(&mut self) -> io::Result<Option<Record>> {
        if self.unread_bytes < HEADER_BYTES as u64 {
            return Ok(None);
        }
        let [len, checksum] = [self.read_u64()?, self.read_u64()?];
        if len == 0 || len > self.unread_bytes - HEADER_BYTES as u64 {
            return Ok(None); // after a power failure, a file may end in zeros
        }
        let mut record = Record { bytes: vec![0; len as usize], read_position: Some(0) };
        self.file.read_exact(&mut record.bytes)?;
        if record.checksum() != checksum {
            return Ok(None);
        }
        self.unread_bytes -= HEADER_BYTES as u64 + len;
        Ok(Some(record))
    }

    fn read_u64(&mut self) -> io::Result<u64> {
        let mut bytes = [0; 8];
        self.file.read_exact(&mut bytes)?;
        Ok(u64::from_le_bytes(bytes))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn record_of(numbers: &[u64]) -> Record {
        let mut record = Record::default();
        record.serialize_numbers(&mut numbers.to_vec());
        record
    }

    /// The records before the cut are recovered, and new records can be appended.
    #[test]
    fn a_truncated_file_keeps_its_complete_records() {
        let path = std::env::temp_dir().join(format!("dscheck-records-{}", std::process::id()));
        let lists = [vec![0, 127, 128, u64::MAX], vec![], vec![1 << 40]];
        let mut records = RecordWriter::create(&path).unwrap();
        lists.iter().for_each(|list| records.write(&record_of(list)).unwrap());
        records.sync().unwrap();
        let contents = std::fs::read(&path).unwrap();
        for (cut, zeros) in (0..=contents.len()).flat_map(|cut| [(cut, 0), (cut, 40)]) {
            let damaged = [&contents[..cut], &vec![0; zeros]].concat();
            std::fs::write(&path, &damaged).unwrap();
            let (mut writer, mut reader) = RecordWriter::resume(&path, |_| true).unwrap();
            let mut recovered = Vec::new();
            while let Some(mut record) = reader.next().unwrap() {
                let mut list: Vec<u64> = Vec::new();
                record.serialize_numbers(&mut list);
                recovered.push(list);
            }
            assert_eq!(recovered, lists[..recovered.len()], "cut at {cut}");
            assert!(cut < contents.len() || recovered.len() == lists.len());
            assert_eq!(std::fs::read(&path).unwrap(), damaged, "reading changed the file");
            writer.write(&record_of(&[7])).unwrap();
            writer.sync().unwrap();
            let (_, mut second_reader) = RecordWriter::resume(&path, |_| true).unwrap();
            (0..recovered.len()).for_each(|_| assert!(second_reader.next().unwrap().is_some()));
            assert!(second_reader.next().unwrap().is_some(), "cut at {cut}");
        }
        std::fs::remove_file(&path).unwrap();
    }
}
