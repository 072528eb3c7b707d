//! The durable content of one file, and its changes since then.
//!
//! ```text
//! open for writing   `Versions::new` copies the file; that copy is `durable`
//! write              `note_write` notes the blocks
//! start of a sync    `Snapshot::take` reads those blocks, which gives the present content
//! end of the sync    `Snapshot::commit` makes that content `durable`
//! ```
//!
//! A snapshot of a range is the previous snapshot with the present blocks of that range. So each snapshot
//! includes the earlier ones, and the syncs of one file take effect in the order in which they began.
//!
//! A block is *failed* if a sync could not write it. Linux then marks its page as clean: reads still return
//! the new data, but no later sync writes it, unless the program writes to that block again.
//!
//! The copy leaves out the file's holes. If the file has had a shared mapping, a sync cannot rely on the
//! noted blocks alone.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io;
use std::ops::Range;
use std::rc::Rc;

use super::content::{BLOCK, Content};
use crate::clock::{SECOND, Time};

/// The range of a sync of the whole file.
pub const ALL_BYTES: Range<u64> = 0..u64::MAX;

/// So many unsynced versions of a file are remembered.
const MAX_OBSERVATIONS: usize = 4;
/// A write that follows another within this time may leave the modification time as it is. That is the
/// resolution of ext4 with small inodes.
const TIME_RESOLUTION: Time = SECOND;

/// An unsynced version of a file.
pub struct Observation {
    pub content: Rc<Content>,
    /// The last sequence number that had been given out when it was read.
    pub sequence: u64,
    /// The value of `Versions::growth_sequence` then.
    pub growth_sequence: u64,
    is_from_store: bool,
}

/// A truncation within a block. XFS clears the rest of that block only in the page cache, so the old bytes can
/// come back if the file grows again.
struct CutBlock {
    offset: u64,
    old: Rc<Content>,
}

/// A file has several owners. The disk's journal of changes to folders, and any unfinished sync, refer to it
/// even after it has lost its name.
pub type SharedVersions = Rc<RefCell<Versions>>;

#[derive(Default)]
pub struct Versions {
    /// The content that survives any power loss.
    pub durable: Rc<Content>,
    /// The sequence number of the snapshot from which that came.
    pub durable_sequence: u64,
    /// The content of the last snapshot, which may not be committed yet.
    submitted: Rc<Content>,
    /// The sequence number of the last snapshot of the whole file that was committed.
    clean_sequence: u64,
    /// The last sequence number that had been given out at the file's last write that needs a sync.
    pub write_sequence: Option<u64>,
    /// The same for its last change of any kind.
    pub change_sequence: u64,
    /// The same for its last write that changed its length or filled a hole.
    growth_sequence: u64,
    /// The sequence number of the snapshot of its last `Change::Resize`.
    pub resize_sequence: u64,
    /// Its last change of length, if that has cut a block which no sync has written since.
    cut_block: Option<CutBlock>,
    /// When a write last changed its modification time for certain.
    stamp_time: Option<Time>,
    /// The latest versions that a crash test has seen since the durable one, the oldest first.
    pub observations: Vec<Observation>,
    /// The sequence number of the last observation that was dropped for lack of room.
    forgotten_sequence: Option<u64>,
    /// The bytes that `fallocate` has reserved. They may still look like holes.
    pub reserved: Vec<Range<u64>>,
    /// The content when it was last read.
    pub latest: Rc<Content>,
    /// The blocks that were written since then. A sync reads only these and the file's new end.
    written: BTreeSet<u64>,
    /// The failed blocks, each with the data that was not written.
    pub failed: BTreeMap<u64, Rc<[u8]>>,
    /// Whether blocks outside `written` may have changed since then. The disk sets it after a change whose
    /// range it does not know, and `read` then reads the whole file and clears it.
    pub has_unknown_change: bool,
    /// Whether the file may be mapped into memory, and so can change without a system call. Each `read` then
    /// reads the whole file.
    pub may_be_mapped: bool,
    /// Whether one of those mappings was not created read-only.
    pub has_writable_mapping: bool,
    /// Whether each store through them is noted like a write.
    pub are_stores_noted: bool,
    /// Whether such a store has changed it since it was last observed.
    pub has_new_store: bool,
}

fn to_blocks(bytes: &Range<u64>) -> Range<u64> {
    bytes.start / BLOCK..bytes.end.div_ceil(BLOCK)
}

impl Versions {
    /// Begins to follow a file whose present content is durable.
    pub fn new(file: &File) -> io::Result<SharedVersions> {
        let mut versions = Versions::default();
        versions.durable = versions.read(file)?;
        versions.submitted = versions.durable.clone();
        Ok(Rc::new(RefCell::new(versions)))
    }

    /// Returns whether the file was written after its last complete sync began.
    pub fn has_unsynced_write(&self) -> bool {
        self.write_sequence.is_some_and(|sequence| sequence >= self.clean_sequence)
    }

    /// Returns whether the file can change without being noted.
    pub fn has_silent_stores(&self) -> bool {
        self.has_writable_mapping && !self.are_stores_noted
    }

    pub fn has_pending_resize(&self) -> bool {
        self.resize_sequence > self.durable_sequence
    }

    /// Returns whether every power loss leaves the content that was last observed.
    pub fn is_durable(&self) -> bool {
        !self.has_pending_resize() && self.observations.is_empty() && self.restore_cut_block().is_none()
    }

    /// Returns the durable content with the old bytes of a cut block, if that is a different content.
    pub fn restore_cut_block(&self) -> Option<Content> {
        let CutBlock { offset, old } = self.cut_block.as_ref().filter(|_| !self.has_pending_resize())?;
        Some(self.durable.restore_rest_of_block(old, *offset)).filter(|content| *content != *self.durable)
    }

    /// Call it once a snapshot has been read, and before it is submitted.
    fn update_cut_block(&mut self, scope: &Scope) {
        let offset = self.latest.length;
        match scope {
            Scope::Length if offset < self.submitted.length && !offset.is_multiple_of(BLOCK) => {
                self.cut_block = Some(CutBlock { offset, old: self.submitted.clone() });
            }
            Scope::Sync(bytes) => {
                _ = self.cut_block.take_if(|cut| to_blocks(bytes).contains(&(cut.offset / BLOCK)))
            }
            _ => self.cut_block = None,
        }
    }

    /// Returns whether the disk can take these bytes without a change of the file's metadata.
    pub fn needs_no_metadata(&self, bytes: &Range<u64>) -> bool {
        !self.has_pending_resize()
            && bytes.end <= self.durable.length
            && self.submitted.has_layout_of(&self.durable)
            && to_blocks(bytes).all(|index| self.durable.block(index).is_some())
    }

    /// Returns whether a write at this time changes the file's modification time for certain.
    pub fn stamp(&mut self, now: Time) -> bool {
        let is_due = self.stamp_time.is_none_or(|time| now - time >= TIME_RESOLUTION);
        if is_due {
            self.stamp_time = Some(now);
        }
        is_due
    }

    /// Remembers the present content, which the disk may get at any time from now on.
    pub fn observe(&mut self, file: &File, sequence: u64) -> io::Result<()> {
        self.date_stores(sequence);
        let content = self.read(file)?;
        self.observations.retain(|one| one.sequence >= self.durable_sequence);
        let (known, known_since) = match self.observations.last() {
            Some(last) => (&last.content, last.sequence),
            None => (&self.durable, self.durable_sequence),
        };
        let is_from_store = std::mem::take(&mut self.has_new_store);
        if content != *known || known_since < self.resize_sequence {
            // Of consecutive stores only the last is kept, or a few of them would displace all other versions.
            if is_from_store && self.observations.last().is_some_and(|last| last.is_from_store) {
                self.forgotten_sequence = self.observations.pop().map(|last| last.sequence);
            }
            let growth_sequence = self.growth_sequence;
            self.observations.push(Observation { content, sequence, growth_sequence, is_from_store });
        }
        if self.observations.len() > MAX_OBSERVATIONS {
            self.forgotten_sequence = self.forgotten_sequence.max(Some(self.observations.remove(0).sequence));
        }
        Ok(())
    }

    pub fn has_forgotten_observation(&self) -> bool {
        self.forgotten_sequence.is_some_and(|sequence| sequence >= self.durable_sequence)
    }

    /// A store that is not noted counts as made when the file is read.
    fn date_stores(&mut self, sequence: u64) {
        if self.has_silent_stores() {
            self.change_sequence = sequence;
        }
    }

    /// Returns whether `fallocate` has reserved the block with this index.
    pub fn is_reserved(&self, index: u64) -> bool {
        self.reserved.iter().any(|bytes| to_blocks(bytes).contains(&index))
    }

    pub fn note_write(&mut self, bytes: &Range<u64>) {
        let blocks = to_blocks(bytes);
        self.failed.retain(|index, _| !blocks.contains(index));
        self.written.extend(blocks);
    }

    /// Returns the present content. Reading moves the offset of `file`, so `file` must be the supervisor's
    /// own handle, and not one that it shares with the program.
    pub fn read(&mut self, file: &File) -> io::Result<Rc<Content>> {
        let length = file.metadata()?.len();
        let is_unknown = self.has_unknown_change || self.may_be_mapped;
        if is_unknown || !self.written.is_empty() || length != self.latest.length {
            let old_layout = self.latest.layout();
            // This copies `latest` if a snapshot or `durable` shares it, so those keep their content.
            let content = Rc::make_mut(&mut self.latest);
            // All blocks from `tail` on are read again, which covers a change of length. Before `tail`, only
            // the written ones are. If a file grew from 2.5 to 4 blocks, `tail` is 2.
            let tail = if is_unknown { 0 } else { content.length.min(length) / BLOCK };
            content.read_from(file, tail)?;
            for &index in self.written.range(..tail) {
                content.read_block(file, index, None)?;
            }
            if content.layout() != old_layout {
                self.growth_sequence = self.change_sequence;
            }
            self.written.clear();
            self.has_unknown_change = false;
            self.failed.retain(|&index, data| content.block(index) == Some(data));
        }
        Ok(self.latest.clone())
    }

    /// Returns the blocks that a sync of these bytes has to write, each with its data.
    pub fn list_dirty(&mut self, file: &File, bytes: &Range<u64>) -> io::Result<Vec<(u64, Rc<[u8]>)>> {
        let present = self.read(file)?;
        let dirty = present.list_blocks(to_blocks(bytes)).filter(|&(index, data)| {
            self.submitted.block(index) != Some(data) && !self.failed.contains_key(&index)
        });
        Ok(dirty.map(|(index, data)| (index, data.clone())).collect())
    }

    /// Returns what the disk holds once these bytes are written back. The file grows only as far as its last
    /// block that is written, and has holes before that where appended blocks are not.
    pub fn write_back(&mut self, file: &File, bytes: &Range<u64>) -> io::Result<Rc<Content>> {
        let present = self.read(file)?;
        if *bytes == ALL_BYTES && self.failed.is_empty() {
            return Ok(present);
        }
        let mut content = Content::clone(&self.submitted);
        for (index, _) in present.list_blocks(to_blocks(bytes)) {
            if !self.failed.contains_key(&index) {
                content.set_length(content.length.max(present.length.min((index + 1) * BLOCK)));
                content.copy_block(&present, index);
            }
        }
        Ok(Rc::new(content))
    }

    /// Returns what the disk holds once only the file's length is recorded. As in ext4, appended blocks that
    /// were not written back are holes.
    fn record_length(&mut self, file: &File) -> io::Result<Rc<Content>> {
        let mut content = self.submitted.clone();
        Rc::make_mut(&mut content).set_length(self.read(file)?.length);
        Ok(content)
    }

    /// Returns the present content with its length and its holes, but with the old data of failed blocks.
    fn read_without_failed(&mut self, file: &File) -> io::Result<Rc<Content>> {
        let mut content = self.read(file)?;
        for &index in self.failed.keys() {
            Rc::make_mut(&mut content).copy_block(&self.submitted, index);
        }
        Ok(content)
    }
}

/// What a snapshot is taken for.
pub enum Scope {
    /// A sync of these bytes.
    Sync(Range<u64>),
    /// A change of the file's length.
    Length,
    /// A change that may also remove or move blocks, such as punching a hole. It takes all data with it.
    Layout,
}

/// The content of a file at one moment, which may become durable later.
#[derive(Clone)]
pub struct Snapshot {
    versions: SharedVersions,
    /// Numbers the snapshots in the order in which they were taken, from 1. Overlapping syncs may end in any
    /// order, and an older snapshot must not replace a newer one.
    pub sequence: u64,
    /// If it has new blocks or another length, the journal must be committed up to this number. Otherwise 0.
    pub growth_sequence: u64,
    content: Rc<Content>,
    is_whole_file: bool,
}

impl Snapshot {
    pub fn take(shared: &SharedVersions, file: &File, scope: Scope, sequence: u64) -> io::Result<Snapshot> {
        let mut versions = shared.borrow_mut();
        versions.date_stores(sequence);
        let (content, is_whole_file) = match &scope {
            Scope::Sync(bytes) => (versions.write_back(file, bytes)?, *bytes == ALL_BYTES),
            Scope::Length => (versions.record_length(file)?, false),
            Scope::Layout => (versions.read_without_failed(file)?, true),
        };
        versions.update_cut_block(&scope);
        let growth_sequence =
            if content.has_layout_of(&versions.submitted) { 0 } else { versions.growth_sequence };
        versions.submitted = content.clone();
        Ok(Snapshot { versions: shared.clone(), sequence, growth_sequence, content, is_whole_file })
    }

    /// Returns the content that committing it would make durable in this file, if any.
    pub fn find_content(&self, versions: &SharedVersions) -> Option<Rc<Content>> {
        let applies =
            Rc::ptr_eq(&self.versions, versions) && versions.borrow().durable_sequence < self.sequence;
        applies.then(|| self.content.clone())
    }

    pub fn is_committed(&self) -> bool {
        self.versions.borrow().durable_sequence >= self.sequence
    }

    pub fn commit(self) {
        let mut versions = self.versions.borrow_mut();
        if self.is_whole_file {
            versions.clean_sequence = versions.clean_sequence.max(self.sequence);
        }
        if versions.durable_sequence < self.sequence {
            versions.durable_sequence = self.sequence;
            versions.durable = self.content;
        }
    }
}
