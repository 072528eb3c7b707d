//! What would survive a power loss. See docs/design/supervisor.md.
//!
//! Suppose that a program writes `state.new` and renames it to `state`, without a sync. After a power loss,
//! `state` may be the old file, the new one, or the new one without its content.
//!
//! The program works on real files, and `Disk` keeps enough to take its changes back:
//!
//! * Changes of names, modes and lengths wait in one ordered journal. A sync commits it up to the last entry
//!   that concerns the synced file or folder.
//! * For each file that is written or removed, it has a copy of the durable content.
//!
//! `lose_power` keeps a prefix of the journal, undoes the rest, and discards unsynced data. Where the model is
//! not exact, it keeps more than ext4 or XFS might, so it can miss a bug but does not invent one.
//!
//! For the example, the handlers of system calls do this:
//!
//! ```text
//! system call        methods of Disk
//! open(state.new)    track copies the file; record_new_file adds a Creation to the journal
//! write              note_write notes the changed blocks
//! rename             save_removed, before the call, saves the old `state`; record, after it, adds a Rename
//! fsync, if any      begin_sync takes snapshots; end_sync, some simulated time later, commits them
//! ```
//!
//! * `journal`: its entries, and how many of them a sync commits.
//! * `versions`: the durable content of one file, and the snapshots of its syncs.
//! * `content`: a copy of a file's blocks, and torn writes.
//! * `power_loss`: takes changes back.
//! * `unsynced`: describes what that could leave, without changing a file.
//! * `failed_syncs`: the effects of the fault `disk-error`.
//!
//! A file is *followed* if it is in `Disk::files`, and *write-through* if it loses no data because the model
//! cannot follow its changes.

mod content;
mod failed_syncs;
mod journal;
mod power_loss;
mod unsynced;
mod versions;

use std::collections::{HashMap, VecDeque};
use std::fs::{self, File, Metadata};
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::Overlay;
use super::clock::Time;
pub use content::BLOCK;
use content::SECTOR;
use failed_syncs::{ErrorReport, SyncError};
use journal::Dependency;
pub use journal::{Change, SyncKind};
pub use power_loss::SparedFiles;
pub use unsynced::Unsynced;
pub use versions::ALL_BYTES;
use versions::{Scope, SharedVersions, Snapshot, Versions};

const UNREADABLE: &str = "the supervisor cannot read the file";

/// The device and the inode.
type FileId = (u64, u64);

pub fn identify(metadata: &Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

/// Returns a file's name for a report: relative to the node's working directory, if it is in there.
pub fn name_file(path: &Path) -> String {
    let folder = std::env::current_dir().unwrap_or_default();
    let in_project = || path.strip_prefix(folder.with_file_name("dscheck-project"));
    path.strip_prefix(&folder).or_else(|_| in_project()).unwrap_or(path).to_string_lossy().into_owned()
}

/// What becomes durable when a sync ends.
#[derive(Default)]
pub struct PendingSync {
    /// The journal is committed up to this sequence number.
    sequence: u64,
    snapshots: Vec<Snapshot>,
    /// What the call returns, unless there is an `error`.
    pub result: i64,
    pub error: Option<ErrorReport>,
}

#[derive(Default)]
pub struct Disk {
    /// The node's own folders. Files elsewhere are not affected.
    folders: Vec<PathBuf>,
    /// The layers of one of those folders, if it has any.
    pub overlay: Option<Overlay>,
    /// The folder of a crash test. The others then count as different file systems, and are not followed.
    pub tested_folder: Option<PathBuf>,
    /// The files that the program has opened for writing since the last power loss. All others are durable.
    files: HashMap<FileId, SharedVersions>,
    /// The files that lose nothing, although a real power loss might take data, each with the reason.
    write_through: HashMap<FileId, &'static str>,
    /// The same for names that may no longer exist.
    spared_names: SparedFiles,
    /// The files whose syncs have failed since the program's start.
    sync_errors: HashMap<FileId, SyncError>,
    /// The changes that are not durable yet, with their sequence numbers.
    journal: VecDeque<(u64, Change)>,
    /// The size of the files that those changes have deleted or overwritten.
    removed_bytes: u64,
    dependencies: HashMap<FileId, Dependency>,
    /// The overwrites that have reached only the disk's volatile cache. A sync of any file flushes that.
    cached: HashMap<FileId, Snapshot>,
    /// The last sequence number that was given out. Entries of the journal and snapshots share this counter.
    last_sequence: u64,
    /// Whether a power loss may keep the length of an append without its data.
    pub loses_appended_data: bool,
    /// Whether the program has synced in a way that is not modelled. A power loss then discards nothing.
    pub keeps_everything: bool,
}

impl Disk {
    pub fn new(folders: Vec<PathBuf>) -> Disk {
        Disk { folders, ..Disk::default() }
    }

    pub fn add_folder(&mut self, folder: PathBuf) {
        self.folders.push(folder);
    }

    pub fn contains(&self, path: &Path) -> bool {
        self.folders.iter().any(|folder| path.starts_with(folder))
    }

    /// Returns whether a power loss can take back changes at this path.
    pub fn follows(&self, path: &Path) -> bool {
        self.tested_folder.as_ref().map_or_else(|| self.contains(path), |folder| path.starts_with(folder))
    }

    /// Begins to follow a regular file that is about to change. If it cannot be read, it loses nothing.
    pub fn track(&mut self, path: &Path, metadata: &Metadata) {
        if metadata.is_file() && !self.files.contains_key(&identify(metadata)) {
            match File::open(path).and_then(|file| Versions::new(&file)) {
                Ok(versions) => _ = self.files.insert(identify(metadata), versions),
                Err(_) => self.set_write_through(metadata, UNREADABLE),
            }
        }
    }

    /// Stops following a file, because a new file may get its inode.
    pub fn forget(&mut self, metadata: &Metadata) {
        let id = identify(metadata);
        self.files.remove(&id);
        self.sync_errors.remove(&id);
        self.cached.remove(&id);
        self.write_through.remove(&id);
    }

    /// Notes that a file loses nothing. Its name must then be durable too, so this commits the journal.
    pub fn set_write_through(&mut self, metadata: &Metadata, reason: &'static str) {
        self.write_through.insert(identify(metadata), reason);
        self.commit_journal();
    }

    /// Notes a shared `mmap`, through which the file can change without a system call.
    pub fn note_mapping(&mut self, metadata: &Metadata, is_writable: bool) {
        if let Some(versions) = self.files.get(&identify(metadata)) {
            let mut versions = versions.borrow_mut();
            versions.may_be_mapped = true;
            if is_writable {
                versions.has_writable_mapping = true;
                if !versions.are_stores_noted {
                    versions.failed.clear();
                }
            }
        }
    }

    /// Notes that the stores through a file's mappings will be reported like writes.
    pub fn note_watched_mapping(&mut self, metadata: &Metadata) {
        if let Some(versions) = self.files.get(&identify(metadata)) {
            versions.borrow_mut().are_stores_noted = true;
        }
    }

    /// As `note_write`, for a store through such a mapping.
    pub fn note_store(&mut self, metadata: &Metadata, bytes: Option<&Range<u64>>, now: Time) {
        self.note_write(metadata, bytes, now);
        self.note_change(metadata, |versions| versions.has_new_store = true);
    }

    pub fn stop_watching_mappings(&mut self) {
        for versions in self.files.values() {
            let mut versions = versions.borrow_mut();
            if std::mem::take(&mut versions.are_stores_noted) {
                versions.failed.clear();
            }
        }
    }

    /// Notes a write to these bytes, or to unknown ones if `bytes` is `None`.
    pub fn note_write(&mut self, metadata: &Metadata, bytes: Option<&Range<u64>>, now: Time) {
        self.note_modification_time(metadata, now);
        self.note_change(metadata, |versions| match bytes {
            Some(bytes) => versions.note_write(bytes),
            None => {
                versions.has_unknown_change = true;
                versions.failed.clear();
            }
        });
    }

    /// Notes a write whose own sync follows, so that it leaves no data at risk.
    pub fn note_synchronous_write(&mut self, metadata: &Metadata, bytes: &Range<u64>, now: Time) {
        self.note_modification_time(metadata, now);
        if let Some(versions) = self.files.get(&identify(metadata)) {
            versions.borrow_mut().change_sequence = self.last_sequence;
            versions.borrow_mut().note_write(bytes);
        }
    }

    /// A new modification time is a change of the inode, which a full sync commits.
    fn note_modification_time(&mut self, metadata: &Metadata, now: Time) {
        let id = identify(metadata);
        if self.files.get(&id).is_some_and(|versions| versions.borrow_mut().stamp(now)) {
            self.add_dependency(id, SyncKind::Full, self.last_sequence);
        }
    }

    /// Notes that the disk's cache has got these bytes. New blocks still need a sync of their own file.
    pub fn note_cached(&mut self, path: &Path, metadata: &Metadata, bytes: Range<u64>) -> io::Result<()> {
        let id = identify(metadata);
        let bytes = bytes.start..bytes.end.min(metadata.len());
        let is_overwrite = |versions: &SharedVersions| versions.borrow().needs_no_metadata(&bytes);
        if !bytes.is_empty() && self.files.get(&id).is_some_and(is_overwrite) {
            let snapshot = self.take_snapshot(path, Scope::Sync(bytes))?;
            self.cached.extend(snapshot.map(|snapshot| (id, snapshot)));
        }
        Ok(())
    }

    /// A change of a write-through file is also a sync, and so commits the journal.
    fn note_change(&mut self, metadata: &Metadata, change: impl FnOnce(&mut Versions)) {
        if let Some(versions) = self.files.get(&identify(metadata)) {
            let mut versions = versions.borrow_mut();
            versions.write_sequence = Some(self.last_sequence);
            versions.change_sequence = self.last_sequence;
            change(&mut versions);
        }
        if self.write_through.contains_key(&identify(metadata)) {
            self.commit_journal();
        }
    }

    /// Returns whether a power loss could keep only a part of these bytes, which were just written.
    pub fn can_tear(&self, metadata: &Metadata, bytes: &Range<u64>) -> bool {
        let id = identify(metadata);
        let is_append = bytes.end == metadata.len();
        let atomic_size = if is_append { BLOCK } else { SECTOR as u64 };
        let has_inner_boundary = (bytes.start + 1).next_multiple_of(atomic_size) < bytes.end;
        has_inner_boundary && self.files.contains_key(&id) && !self.write_through.contains_key(&id)
    }

    /// Returns whether a power loss could take back some change. Changes through a mapping are not noticed.
    pub fn has_unsynced_change(&self) -> bool {
        let mut files = self.files.iter().filter(|(id, _)| !self.write_through.contains_key(id));
        !self.journal.is_empty() || files.any(|(_, versions)| versions.borrow().has_unsynced_write())
    }

    /// Notes that `fallocate` has reserved space for these bytes.
    pub fn note_reservation(&mut self, metadata: &Metadata, bytes: Range<u64>) {
        if let Some(versions) = self.files.get(&identify(metadata)).filter(|_| self.tested_folder.is_some()) {
            versions.borrow_mut().reserved.push(bytes);
        }
    }

    pub fn is_reserved(&self, metadata: &Metadata, block: u64) -> bool {
        self.files.get(&identify(metadata)).is_some_and(|versions| versions.borrow().is_reserved(block))
    }

    pub fn note_resize(&mut self, path: &Path, metadata: &Metadata) {
        self.record_resize(path, metadata, Scope::Length);
    }

    /// Adds a change that may remove or move a file's blocks to the journal.
    pub fn note_new_layout(&mut self, path: &Path, metadata: &Metadata) {
        self.record_resize(path, metadata, Scope::Layout);
    }

    fn record_resize(&mut self, path: &Path, metadata: &Metadata, scope: Scope) {
        self.note_change(metadata, |versions| {
            versions.has_unknown_change = true;
            let end = if matches!(scope, Scope::Layout) { 0 } else { metadata.len() };
            versions.reserved.retain_mut(|bytes| {
                bytes.end = bytes.end.min(end);
                !bytes.is_empty()
            });
        });
        if self.write_through.contains_key(&identify(metadata)) {
            return;
        }
        match self.take_snapshot(path, scope) {
            Ok(Some(snapshot)) => {
                self.files[&identify(metadata)].borrow_mut().resize_sequence = snapshot.sequence;
                self.record(Change::Resize(fs::canonicalize(path).unwrap_or_default(), snapshot));
                self.add_dependency(identify(metadata), SyncKind::Data, self.last_sequence);
            }
            Ok(None) => {}
            Err(_) => self.set_write_through(metadata, UNREADABLE),
        }
    }

    /// Returns `None` for a file that is not followed.
    fn take_snapshot(&mut self, path: &Path, scope: Scope) -> io::Result<Option<Snapshot>> {
        let Some(versions) = self.files.get(&identify(&path.metadata()?)) else { return Ok(None) };
        self.last_sequence += 1;
        Snapshot::take(versions, &File::open(path)?, scope, self.last_sequence).map(Some)
    }

    /// Notes the present content of these parts of files. Later changes do not become durable with the sync.
    ///
    /// A path may also be that of a folder.
    pub fn begin_sync(
        &mut self,
        ranges: &[(PathBuf, Range<u64>)],
        kind: SyncKind,
    ) -> io::Result<PendingSync> {
        let mut sync = PendingSync::default();
        for (path, bytes) in ranges {
            let id = identify(&path.metadata()?);
            if let Some(snapshot) = self.take_snapshot(path, Scope::Sync(bytes.clone()))? {
                self.add_dependency(id, SyncKind::Data, snapshot.growth_sequence);
                sync.snapshots.push(snapshot);
            }
            sync.sequence = sync.sequence.max(self.find_dependency(id, kind));
        }
        self.cached.retain(|_, snapshot| !snapshot.is_committed());
        sync.snapshots.extend(self.cached.values().cloned());
        Ok(sync)
    }

    pub fn begin_sync_of_all(&mut self) -> io::Result<PendingSync> {
        let ranges: Vec<_> = self.list_files().into_iter().map(|(path, _)| (path, ALL_BYTES)).collect();
        let sync = self.begin_sync(&ranges, SyncKind::Full)?;
        Ok(PendingSync { sequence: self.last_sequence, ..sync })
    }

    /// Returns the result of the call, which is a negative `errno` if the sync has failed.
    pub fn end_sync(&mut self, sync: PendingSync) -> i64 {
        self.commit_oldest(self.count_entries_up_to(sync.sequence));
        sync.snapshots.into_iter().for_each(Snapshot::commit);
        let Some(error) = sync.error else { return sync.result };
        self.note_reported(&error);
        -i64::from(error.errno)
    }

    /// Returns the regular files in order. It follows no symbolic link, and enters no other file system.
    ///
    /// Of an overlay, it returns only the files of the upper layer, since no others can have changed.
    pub fn list_files(&self) -> Vec<(PathBuf, Metadata)> {
        let (mut files, mut folders) = (Vec::new(), self.folders.clone());
        if let Some(overlay) = &self.overlay {
            folders.retain(|folder| *folder != overlay.path);
            folders.push(overlay.upper.clone());
        }
        while let Some(folder) = folders.pop() {
            let (Ok(parent), Ok(entries)) = (folder.metadata(), fs::read_dir(&folder)) else { continue };
            for entry in entries.flatten() {
                match entry.metadata() {
                    Ok(found) if found.dev() == parent.dev() && found.is_dir() => folders.push(entry.path()),
                    Ok(found) if found.is_file() => files.extend(self.show_file(entry.path(), found)),
                    _ => {}
                }
            }
        }
        files.sort_by(|(one, _), (other, _)| one.cmp(other));
        files.dedup_by(|(one, _), (other, _)| one == other); // one folder may lie within another
        files
    }

    /// Returns the path and the status with which the program sees a file.
    fn show_file(&self, path: PathBuf, metadata: Metadata) -> Option<(PathBuf, Metadata)> {
        match self.overlay.as_ref().and_then(|overlay| overlay.find_mounted(&path)) {
            Some(mounted) => mounted.symlink_metadata().ok().map(|metadata| (mounted, metadata)),
            None => Some((path, metadata)),
        }
    }
}
