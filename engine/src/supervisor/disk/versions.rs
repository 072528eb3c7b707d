//! The durable content of one file, and its changes since then.
//!
//! ```text
//! open for writing   `Versions::new` copies the file; that copy is `durable`
//! write              `note_write` notes the blocks
//! start of a sync    `Snapshot::take` reads those blocks, which gives the present content
//! end of the sync    `Snapshot::commit` makes that content `durable`
//! ```
//!
//! After a power loss, the disk compares `durable` with the present content, and decides what survives.
//!
//! The *supervisor* traces a simulated program's system calls, and its *disk* models what a power loss does
//! to the program's files. The program writes to real files, so the older contents are kept here, in memory.
//! A `Content` is a copy of a file, in blocks of `BLOCK` bytes.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::fs::File;
use std::io;
use std::ops::Range;
use std::rc::Rc;

use super::content::{BLOCK, Content};

/// A file has several owners. The disk's journal of changes to folders, and any unfinished sync, refer to it
/// even after it has lost its name.
pub type SharedVersions = Rc<RefCell<Versions>>;

#[derive(Default)]
pub struct Versions {
    /// The content that survives any power loss.
    pub durable: Rc<Content>,
    /// The sequence number of the snapshot from which that came.
    durable_sequence: u64,
    /// The last sequence number that had been given out at the file's last write; `None` if it has had none.
    pub write_sequence: Option<u64>,
    /// The content when it was last read.
    latest: Rc<Content>,
    /// The blocks that were written since then. A sync reads only these and the file's new end.
    written: BTreeSet<u64>,
    /// Whether blocks outside `written` may have changed since then. The disk sets it after a change whose
    /// range it does not know, and `read` then reads the whole file and clears it.
    pub has_unknown_change: bool,
    /// Whether the file may be mapped into memory, and so can change without a system call. Each `read` then
    /// reads the whole file.
    pub may_be_mapped: bool,
}

impl Versions {
    /// Begins to follow a file whose present content is durable.
    pub fn new(file: &File, may_be_mapped: bool) -> io::Result<SharedVersions> {
        let mut versions = Versions { may_be_mapped, ..Versions::default() };
        versions.durable = versions.read(file)?;
        Ok(Rc::new(RefCell::new(versions)))
    }

    /// Returns whether the file was written after the snapshot that is durable.
    pub fn has_unsynced_write(&self) -> bool {
        self.write_sequence.is_some_and(|sequence| sequence >= self.durable_sequence)
    }

    pub fn note_write(&mut self, bytes: Range<u64>) {
        self.written.extend(bytes.start / BLOCK..bytes.end.div_ceil(BLOCK));
    }

    /// Returns the present content. Reading moves the offset of `file`, so `file` must be the supervisor's
    /// own handle, and not one that it shares with the program.
    pub fn read(&mut self, file: &File) -> io::Result<Rc<Content>> {
        let length = file.metadata()?.len();
        let is_unknown = self.has_unknown_change || self.may_be_mapped;
        if is_unknown || !self.written.is_empty() || length != self.latest.length {
            // This copies `latest` if a snapshot or `durable` shares it, so those keep their content.
            let content = Rc::make_mut(&mut self.latest);
            // All blocks from `tail` on are read again, which covers a change of length. Before `tail`, only
            // the written ones are. If a file grew from 2.5 to 4 blocks, `tail` is 2.
            let tail = if is_unknown { 0 } else { content.length.min(length) / BLOCK };
            content.read_from(file, tail)?;
            for &index in self.written.range(..tail) {
                content.read_block(file, index, None)?;
            }
            self.written.clear();
            self.has_unknown_change = false;
        }
        Ok(self.latest.clone())
    }
}

/// The content of a file at one moment, which may become durable later.
pub struct Snapshot {
    versions: SharedVersions,
    /// Numbers the snapshots in the order in which they were taken, from 1. Overlapping syncs may end in any
    /// order, and an older snapshot must not replace a newer one.
    sequence: u64,
    content: Rc<Content>,
}

impl Snapshot {
    pub fn take(versions: &SharedVersions, file: &File, sequence: u64) -> io::Result<Snapshot> {
        let content = versions.borrow_mut().read(file)?;
        Ok(Snapshot { versions: versions.clone(), sequence, content })
    }

    pub fn commit(self) {
        let mut versions = self.versions.borrow_mut();
        if versions.durable_sequence < self.sequence {
            versions.durable_sequence = self.sequence;
            versions.durable = self.content;
        }
    }
}
