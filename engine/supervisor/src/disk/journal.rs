//! The changes of names, modes and lengths that are not durable yet, and how many of them a sync commits.
//!
//! ext4 and XFS write such changes in order. A sync waits only for the last one that concerns its own inode:
//!
//! ```text
//! journal                  fdatasync(log)   fsync(state)   fsync(.)
//! 1 create state.new       lost or kept     durable        durable
//! 2 rename it to state     lost or kept     durable        durable
//! 3 delete lock            lost or kept     lost or kept   durable
//! ```
//!
//! A write that lengthens a file or fills a hole has no entry, but a sync of its data commits the entries that
//! came before it.

use std::fs::{self, File, Metadata};
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use super::versions::{Scope, SharedVersions, Snapshot};
use super::{ALL_BYTES, Disk, FileId, identify, name_file};

/// Older changes are committed without a sync, as a real journal's are when it fills up.
const MAX_LENGTH: usize = 10_000;
/// The most that the deleted and overwritten files of the journal may hold, since they are kept in memory.
const MAX_REMOVED_BYTES: u64 = 256 << 20;
const OVERFLOW: &str = "the disk model keeps only 10,000 unsynced changes, and 256 MiB of deleted files";

/// An entry of the journal. Its paths are absolute, and lead through no symbolic link.
pub enum Change {
    Creation(PathBuf),
    Deletion(PathBuf, Box<Removed>),
    Rename {
        from: PathBuf,
        to: PathBuf,
        replaced: Option<Box<Removed>>,
    },
    Exchange(PathBuf, PathBuf),
    /// A change of permissions. A file with hard links has several names.
    Mode {
        names: Vec<PathBuf>,
        old_mode: u32,
    },
    /// A change of a file's length or allocated space, with the content that is durable once it is committed.
    Resize(PathBuf, Snapshot),
}

/// What a name stood for before it was deleted or overwritten. It comes back if that is undone.
pub struct Removed {
    pub metadata: Metadata,
    pub kind: RemovedKind,
}

pub enum RemovedKind {
    File(SharedVersions),
    /// A symbolic link, with its target.
    Link(PathBuf),
    Folder,
}

impl Change {
    pub(super) fn find_removed(&self) -> Option<&Removed> {
        match self {
            Change::Deletion(_, removed) | Change::Rename { replaced: Some(removed), .. } => Some(removed),
            _ => None,
        }
    }

    fn count_removed_bytes(&self) -> u64 {
        self.find_removed().map_or(0, |removed| count_bytes(&removed.metadata))
    }

    /// Returns the names that it has added to their folders, or removed from them.
    fn list_names(&self) -> Vec<&Path> {
        match self {
            Change::Creation(path) | Change::Deletion(path, _) => vec![path],
            Change::Rename { from, to, .. } | Change::Exchange(from, to) => vec![from, to],
            Change::Mode { .. } | Change::Resize(..) => Vec::new(),
        }
    }
}

/// Holes take no memory.
fn count_bytes(metadata: &Metadata) -> u64 {
    metadata.len().min(metadata.blocks() * 512)
}

/// What a sync covers besides the data.
#[derive(Clone, Copy, PartialEq)]
pub enum SyncKind {
    /// Only the metadata that is needed to read the data, as for `fdatasync`.
    Data,
    /// All metadata of the inode, as for `fsync`.
    Full,
}

/// The sequence numbers up to which the two kinds of sync of an inode commit the journal.
#[derive(Clone, Copy, Default)]
pub struct Dependency {
    data: u64,
    full: u64,
}

impl Disk {
    /// Saves what a name stands for, before it is deleted or overwritten. Returns `None` if that could not be
    /// restored.
    pub fn save_removed(&mut self, path: &Path, metadata: &Metadata) -> Option<Box<Removed>> {
        let kind = if metadata.is_dir() {
            RemovedKind::Folder
        } else if metadata.is_symlink() {
            RemovedKind::Link(fs::read_link(path).ok()?)
        } else {
            RemovedKind::File(self.save_file(path, metadata)?)
        };
        Some(Box::new(Removed { metadata: metadata.clone(), kind }))
    }

    fn save_file(&mut self, path: &Path, metadata: &Metadata) -> Option<SharedVersions> {
        if count_bytes(metadata) > MAX_REMOVED_BYTES {
            self.note_overflow(path);
            return None;
        }
        self.track(path, metadata);
        let versions = self.files.get(&identify(metadata))?.clone();
        if self.write_through.contains_key(&identify(metadata)) {
            // All of a write-through file is durable, but its saved copy may be outdated.
            self.take_snapshot(path, Scope::Sync(ALL_BYTES)).ok()??.commit();
        } else if self.tested_folder.is_some() {
            versions.borrow_mut().observe(&File::open(path).ok()?, self.last_sequence).ok()?;
        }
        Some(versions)
    }

    /// Adds a change that has just been made.
    pub fn record(&mut self, change: Change) {
        self.last_sequence += 1;
        self.note_dependencies(&change);
        self.removed_bytes += change.count_removed_bytes();
        self.journal.push_back((self.last_sequence, change));
        while self.journal.len() > MAX_LENGTH || self.removed_bytes > MAX_REMOVED_BYTES {
            self.commit_oldest(1);
            self.note_overflow(Path::new("."));
        }
    }

    /// Adds the creation of a regular file. Unlike a further link, it is needed to read the file's data.
    pub fn record_new_file(&mut self, path: PathBuf, metadata: &Metadata) {
        self.record(Change::Creation(path));
        self.add_dependency(identify(metadata), SyncKind::Data, self.last_sequence);
    }

    /// Adds a change of permissions, which a file had when `old` was read.
    pub fn record_mode(&mut self, path: PathBuf, old: &Metadata) {
        let mut names = vec![path];
        if old.is_file() && old.nlink() > 1 {
            let links = self.list_files().into_iter().filter(|(_, other)| identify(other) == identify(old));
            let others: Vec<_> = links.map(|(name, _)| name).filter(|name| *name != names[0]).collect();
            names.extend(others);
        }
        self.record(Change::Mode { names, old_mode: old.mode() });
        self.add_dependency(identify(old), SyncKind::Full, self.last_sequence);
    }

    /// Notes a change that cannot be undone. It is durable at once. Changes become durable in order, so the
    /// whole journal is committed with it.
    pub fn record_irreversible(&mut self) {
        self.commit_journal();
    }

    fn note_overflow(&mut self, path: &Path) {
        if self.tested_folder.is_some() {
            self.spared_names.insert(name_file(path), OVERFLOW);
        }
    }

    /// A change of a name concerns its folder, and the inodes that have lost and gained the name.
    fn note_dependencies(&mut self, change: &Change) {
        for name in change.list_names() {
            if let Some(Ok(folder)) = name.parent().map(Path::metadata) {
                self.add_dependency(identify(&folder), SyncKind::Data, self.last_sequence);
            }
            if let Ok(named) = name.symlink_metadata() {
                let kind = if named.is_dir() { SyncKind::Data } else { SyncKind::Full };
                self.add_dependency(identify(&named), kind, self.last_sequence);
            }
        }
        if let Some(Removed { metadata, .. }) = change.find_removed() {
            // A file without a name is no longer followed, so it must not come back after a later sync.
            let kind = if metadata.nlink() == 1 { SyncKind::Data } else { SyncKind::Full };
            self.add_dependency(identify(metadata), kind, self.last_sequence);
        }
    }

    /// Lets a later sync of this kind commit the journal up to `sequence`. A full sync includes one of data.
    pub(super) fn add_dependency(&mut self, id: FileId, kind: SyncKind, sequence: u64) {
        let dependency = self.dependencies.entry(id).or_default();
        dependency.full = dependency.full.max(sequence);
        if kind == SyncKind::Data {
            dependency.data = dependency.data.max(sequence);
        }
    }

    /// Returns the sequence number up to which a sync that begins now commits the journal.
    pub(super) fn find_dependency(&self, id: FileId, kind: SyncKind) -> u64 {
        let dependency = self.dependencies.get(&id).copied().unwrap_or_default();
        match kind {
            SyncKind::Data => dependency.data,
            SyncKind::Full => dependency.full,
        }
    }

    /// Returns how many entries have at most this sequence number.
    pub(super) fn count_entries_up_to(&self, sequence: u64) -> usize {
        self.journal.partition_point(|(own, _)| *own <= sequence)
    }

    pub(super) fn commit_journal(&mut self) {
        self.commit_oldest(self.journal.len());
    }

    pub(super) fn commit_oldest(&mut self, count: usize) {
        for (_, change) in self.journal.drain(..count) {
            self.removed_bytes -= change.count_removed_bytes();
            if let Change::Resize(_, snapshot) = change {
                snapshot.commit();
            }
        }
        if self.journal.is_empty() {
            self.dependencies.clear();
            self.removed_bytes = 0;
        }
    }
}
