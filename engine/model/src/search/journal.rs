//! The checkpoint journal, from which another process can resume a search.
//!
//! The stored states consist of value codes, and only the Python process knows which value each code stands
//! for. Those values are not saved. The journal instead records the queries. A resumed search repeats the
//! same queries in the same order, and so assigns the same codes to the same values. Digests of the replies
//! detect a changed model.
//!
//! The file is a sequence of records, in the order of the events:
//!
//! ```text
//! Checkpoint, Queries, Queries, States, Queries, States, Checkpoint, Queries, States
//! ```
//!
//! A resumed search replays them up to the last `Checkpoint`, and does the work after it again.
//!
//! The store's tables only grow, so a `States` record holds only the keys that were added since
//! `Journal::written`. Each `write_` method is called after its event has happened. To resume, the search
//! calls `open`, applies each `next_replay_record`, and then calls `mark_written`.

use std::error::Error;
use std::path::Path;
use std::time::{Duration, Instant};
use std::{fmt, io};

use dscheck_util::records::{Record, RecordReader, RecordWriter};

use super::direct::DirectQueries;
use super::new_states::NewStates;
use super::session::SearchError;
use super::space::StateSpace;
use crate::layout::Grouping;
use crate::rules::RuleDigest;

/// The type of a journal record. Its position in this list is stored in files, so new types go at the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum RecordKind {
    /// Queries to Python, the digests of the replies, and then any queries for direct runs.
    Queries,
    /// Additions to the store.
    States,
    /// Flags for the newest states that turned out to be on disk already.
    Duplicates,
    /// The progress of the search. Records after the last checkpoint are discarded on resume.
    Checkpoint,
    /// A new layout that compresses better. Files of format version 1 have no such record.
    Grouping,
}

impl RecordKind {
    pub(crate) fn build_record(self, fill: impl FnOnce(&mut Record)) -> Record {
        let mut record = Record::default();
        record.serialize_number(&mut (self as u32));
        fill(&mut record);
        record
    }

    fn read(record: &mut Record) -> RecordKind {
        let mut kind = 0_u32;
        record.serialize_number(&mut kind);
        [
            RecordKind::Queries,
            RecordKind::States,
            RecordKind::Duplicates,
            RecordKind::Checkpoint,
            RecordKind::Grouping,
        ][kind as usize]
    }
}

pub struct Journal {
    records: RecordWriter,
    /// The records of an earlier process that have not been replayed yet.
    replay: Option<RecordReader>,
    /// For each table of the store, the number of keys that a replay of the records so far would restore.
    written: Vec<usize>,
    interval: Duration,
    last_checkpoint: Instant,
}

impl Journal {
    /// Resumes the journal at `path`, or creates one. `interval` is the time between checkpoints.
    pub fn open(path: &Path, interval: Duration) -> io::Result<Journal> {
        let (records, replay) = if path.exists() {
            let (records, reader) =
                RecordWriter::resume(path, |record| RecordKind::read(record) == RecordKind::Checkpoint)?;
            (records, Some(reader))
        } else {
            (RecordWriter::create(path)?, None)
        };
        Ok(Journal { records, replay, written: Vec::new(), interval, last_checkpoint: Instant::now() })
    }

    pub(crate) fn next_replay_record(&mut self) -> io::Result<Option<(RecordKind, Record)>> {
        let Some(reader) = &mut self.replay else { return Ok(None) };
        Ok(reader.next()?.map(|mut record| (RecordKind::read(&mut record), record)))
    }

    /// Writes a record of queries, after adding the digests of their replies and the queries for direct runs.
    pub(crate) fn write_queries(
        &mut self,
        mut queries: Record,
        mut digests: Vec<RuleDigest>,
        direct: &mut DirectQueries,
        space: &StateSpace,
    ) -> io::Result<()> {
        serialize_digests(&mut digests, &mut queries);
        if !direct.is_empty() {
            direct.serialize(&mut queries);
        }
        // A reply may add a value that needs more bits, so that the store's tables are re-encoded. A replay
        // of the queries does the same, so the new tables need not be written.
        self.mark_written(space);
        self.records.write(&queries)
    }

    pub(crate) fn write_states(
        &mut self,
        space: &mut StateSpace,
        new_states: &mut NewStates,
    ) -> io::Result<()> {
        let written = std::mem::take(&mut self.written);
        let record = RecordKind::States.build_record(|record| {
            space.serialize(&written, new_states, record);
        });
        self.mark_written(space);
        self.records.write(&record)
    }

    /// Writes which states were removed as duplicates. `duplicates[i]` is about the state `first + i`.
    pub(crate) fn write_duplicates(
        &mut self,
        mut first: usize,
        mut duplicates: Vec<bool>,
        space: &StateSpace,
    ) -> io::Result<()> {
        // The removal shrinks only the last table, that of the roots. `mark_written` would be wrong: the
        // other tables may already hold parts of the next states, which still have to be written.
        if let Some(root_count) = self.written.last_mut() {
            *root_count = space.store.len();
        }
        self.records.write(
            &RecordKind::Duplicates
                .build_record(|record| serialize_duplicates(&mut first, &mut duplicates, record)),
        )
    }

    /// Writes the grouping with which the states were just re-encoded.
    pub(crate) fn write_grouping(&mut self, mut grouping: Grouping, space: &StateSpace) -> io::Result<()> {
        self.mark_written(space);
        self.records.write(&RecordKind::Grouping.build_record(|record| grouping.serialize(record)))
    }

    pub fn write(&mut self, record: &Record) -> io::Result<()> {
        self.records.write(record)
    }

    /// Treats the current contents of the store as written. A replay must be able to reproduce them.
    pub(crate) fn mark_written(&mut self, space: &StateSpace) {
        self.written = space.store.sizes();
    }

    pub(crate) fn is_checkpoint_due(&self) -> bool {
        self.last_checkpoint.elapsed() >= self.interval
    }

    /// Writes a checkpoint, and blocks until it is on disk.
    pub(crate) fn write_checkpoint(&mut self, checkpoint: &Record) -> io::Result<()> {
        self.records.write(checkpoint)?;
        self.records.sync()?;
        self.last_checkpoint = Instant::now();
        Ok(())
    }
}

pub fn serialize_duplicates(first: &mut usize, duplicates: &mut Vec<bool>, record: &mut Record) {
    record.serialize_number(first);
    record.serialize_list(duplicates, |is_duplicate, record| record.serialize_number(is_duplicate));
}

pub fn serialize_digests(digests: &mut Vec<RuleDigest>, record: &mut Record) {
    record.serialize_list(digests, |(tree, digest), record| {
        record.serialize_number(tree);
        record.serialize_number(digest);
    });
}

/// The model behaves differently than when the search began.
#[derive(Default, Debug)]
pub struct ModelChanged {
    /// The tree whose behaviour differs, if known.
    pub tree: Option<u32>,
    /// The text of the exception that the model raised; empty if there was none.
    pub error_text: String,
}

impl fmt::Display for ModelChanged {
    fn fmt(&self, out: &mut fmt::Formatter) -> fmt::Result {
        write!(out, "the model has changed {}", self.error_text)
    }
}

impl Error for ModelChanged {}

impl From<ModelChanged> for SearchError {
    fn from(changed: ModelChanged) -> SearchError {
        SearchError::Failure(Box::new(changed))
    }
}

impl From<io::Error> for SearchError {
    fn from(error: io::Error) -> SearchError {
        SearchError::Failure(Box::new(error))
    }
}
