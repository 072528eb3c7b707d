//! What Linux does after a sync has failed to write a file's blocks.
//!
//! ```text
//! write(f, "new"); fsync(f)   EIO: the blocks are now in `Versions::failed`
//! fsync(f)                    succeeds, and writes nothing
//! fsync(g)                    EIO, once, for each other descriptor that was open at the failure
//! read(f)                     "new"
//! the program restarts        `evict_failed_blocks` brings the old data back
//! ```
//!
//! A descriptor that is opened after the failure gets no error. A write to a failed block makes the next sync
//! write that whole block. After the restart, appended blocks are cut off, or are holes if a later one was
//! written.

use std::collections::HashSet;
use std::fs::{File, Metadata};
use std::io;
use std::ops::Range;
use std::path::Path;

use super::power_loss::{open_own_file, replace_content};
use super::{ALL_BYTES, Disk, FileId, identify};

/// A process id, and the number of one of its descriptors.
///
/// Linux reports an error once for each open file description. Here, each duplicate reports it too. That is
/// just one more error of a failing disk, whereas a missing one could make a correct program lose data.
pub type Descriptor = (i32, i32);

/// The last failure of a file's syncs.
pub struct SyncError {
    errno: i32,
    /// The descriptors that will not report it: they have done so, or were opened after another had.
    informed: HashSet<Descriptor>,
}

/// An error that a sync in progress will return.
pub struct ErrorReport {
    pub errno: i32,
    file: FileId,
    descriptor: Descriptor,
}

impl Disk {
    /// Returns whether the file's writes and syncs can be made to fail.
    pub fn can_fail(&self, metadata: &Metadata) -> bool {
        self.files.contains_key(&identify(metadata)) && !self.write_through.contains_key(&identify(metadata))
    }

    pub fn has_sync_errors(&self) -> bool {
        !self.sync_errors.is_empty()
    }

    pub fn has_silent_stores(&self, metadata: &Metadata) -> bool {
        self.files.get(&identify(metadata)).is_some_and(|versions| versions.borrow().has_silent_stores())
    }

    /// Returns whether a sync of these bytes has blocks to write, without which it cannot fail.
    pub fn has_dirty_blocks(&self, path: &Path, bytes: &Range<u64>) -> io::Result<bool> {
        let metadata = path.metadata()?;
        if !self.can_fail(&metadata) {
            return Ok(false);
        }
        let mut versions = self.files[&identify(&metadata)].borrow_mut();
        Ok(!versions.list_dirty(&File::open(path)?, bytes)?.is_empty())
    }

    /// Makes the blocks fail that a sync of these bytes has to write. Returns false if there are none.
    ///
    /// If the file has silent stores, the error is reported but no block fails. The program could store
    /// the same bytes again, and such a repair would not be noticed.
    pub fn fail_blocks(&mut self, path: &Path, bytes: &Range<u64>, errno: i32) -> io::Result<bool> {
        let id = identify(&path.metadata()?);
        let Some(versions) = self.files.get(&id) else { return Ok(false) };
        let mut versions = versions.borrow_mut();
        let dirty = versions.list_dirty(&File::open(path)?, bytes)?;
        if dirty.is_empty() {
            return Ok(false);
        }
        if !versions.has_silent_stores() {
            versions.failed.extend(dirty);
        }
        self.sync_errors.insert(id, SyncError { errno, informed: HashSet::new() });
        Ok(true)
    }

    /// Returns the error that a sync through this descriptor has to report, if any.
    pub fn find_unreported_error(&self, metadata: &Metadata, descriptor: Descriptor) -> Option<ErrorReport> {
        let file = identify(metadata);
        let error = self.sync_errors.get(&file).filter(|error| !error.informed.contains(&descriptor))?;
        Some(ErrorReport { errno: error.errno, file, descriptor })
    }

    pub(super) fn note_reported(&mut self, report: &ErrorReport) {
        if let Some(error) = self.sync_errors.get_mut(&report.file) {
            error.informed.insert(report.descriptor);
        }
    }

    /// Notes a new descriptor. It reports an earlier error only if no other has done so.
    pub fn note_descriptor(&mut self, metadata: &Metadata, descriptor: Descriptor) {
        let error = self.sync_errors.get_mut(&identify(metadata));
        if let Some(error) = error.filter(|error| !error.informed.is_empty()) {
            error.informed.insert(descriptor);
        }
    }

    /// Drops the failed blocks from the page cache, as a clean reboot does. No program may be running.
    ///
    /// A file that cannot be rewritten keeps their data, as if the disk had stored it despite the error.
    pub fn evict_failed_blocks(&mut self) {
        if std::mem::take(&mut self.sync_errors).is_empty() {
            return;
        }
        let files = self.list_files();
        for (path, metadata) in &files {
            let Some(versions) = self.files.get(&identify(metadata)) else { continue };
            let mut versions = versions.borrow_mut();
            if versions.failed.is_empty() {
                continue;
            }
            if let Ok(file) = open_own_file(path, metadata, &files) {
                let content = versions.write_back(&file, &ALL_BYTES);
                _ = content.and_then(|content| replace_content(&file, metadata, &content));
            }
            versions.failed.clear();
            versions.has_unknown_change = true;
        }
    }
}
