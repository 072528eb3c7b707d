//! The contents of files that would survive a power loss.
//!
//! A file returns to its last synced content, or to none. Creating, renaming and deleting are durable at
//! once. Where the model is not exact, it keeps more than a real disk might, and never less.

use std::collections::{HashMap, HashSet};
use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::{Path, PathBuf};

use super::os;

/// The device and the inode.
type FileId = (u64, u64);

fn identify(metadata: &Metadata) -> FileId {
    (metadata.dev(), metadata.ino())
}

/// The content of a file without its holes, so that a preallocated log is cheap to copy.
#[derive(Default, PartialEq)]
struct Content {
    length: u64,
    extents: Vec<(u64, Vec<u8>)>,
}

impl Content {
    fn read(file: &File) -> io::Result<Content> {
        let mut content = Content { length: file.metadata()?.len(), extents: Vec::new() };
        let mut end = 0;
        while let Some(start) = os::seek(file, end, libc::SEEK_DATA) {
            end = os::seek(file, start, libc::SEEK_HOLE).unwrap_or(content.length);
            let mut data = vec![0; (end - start) as usize];
            file.read_exact_at(&mut data, start)?;
            content.extents.push((start, data));
        }
        Ok(content)
    }

    fn write(&self, file: &File) -> io::Result<()> {
        file.set_len(0)?;
        file.set_len(self.length)?;
        self.extents.iter().try_for_each(|(offset, data)| file.write_all_at(data, *offset))
    }
}

/// A file at the start of a sync.
pub struct Snapshot {
    id: FileId,
    /// While it is open, no new file can get the same inode number.
    file: File,
    /// Concurrent syncs may complete in any order, and the one that began last counts.
    sequence: u64,
    content: Content,
}

#[derive(Default)]
pub struct Disk {
    folders: Vec<PathBuf>,
    synced: HashMap<FileId, Snapshot>,
    /// The files that lose nothing, such as those opened with `O_SYNC`.
    write_through: HashSet<FileId>,
    sync_count: u64,
    /// Whether the program has synced in a way that is not modelled.
    pub keeps_everything: bool,
}

impl Disk {
    pub fn new(folders: Vec<PathBuf>) -> Disk {
        Disk { folders, ..Disk::default() }
    }

    pub fn contains(&self, path: &Path) -> bool {
        self.folders.iter().any(|folder| path.starts_with(folder))
    }

    pub fn set_write_through(&mut self, metadata: &Metadata) {
        self.write_through.insert(identify(metadata));
    }

    pub fn take_snapshot(&mut self, path: &Path) -> io::Result<Snapshot> {
        let file = File::open(path)?;
        self.sync_count += 1;
        let (id, content) = (identify(&file.metadata()?), Content::read(&file)?);
        Ok(Snapshot { id, file, sequence: self.sync_count, content })
    }

    /// Completes a sync.
    pub fn commit(&mut self, snapshot: Snapshot) {
        if snapshot.sequence % 32 == 31 {
            self.synced.retain(|_, old| old.file.metadata().is_ok_and(|found| found.nlink() > 0));
        }
        if self.synced.get(&snapshot.id).is_none_or(|old| old.sequence < snapshot.sequence) {
            self.synced.insert(snapshot.id, snapshot);
        }
    }

    /// Returns the regular files. It follows no symbolic link, and enters no other file system.
    pub fn list_files(&self) -> Vec<(PathBuf, Metadata)> {
        let (mut files, mut folders) = (Vec::new(), self.folders.clone());
        while let Some(folder) = folders.pop() {
            let (Ok(parent), Ok(entries)) = (folder.metadata(), fs::read_dir(&folder)) else { continue };
            for entry in entries.flatten() {
                match entry.metadata() {
                    Ok(found) if found.dev() == parent.dev() && found.is_dir() => folders.push(entry.path()),
                    Ok(found) if found.is_file() => files.push((entry.path(), found)),
                    _ => {}
                }
            }
        }
        files
    }

    /// Returns each file to its last sync, and counts those that changed.
    pub fn lose_power(&self) -> io::Result<usize> {
        if self.keeps_everything {
            return Ok(0);
        }
        let (files, empty) = (self.list_files(), Content::default());
        let mut count = 0;
        for (path, metadata) in &files {
            let id = identify(metadata);
            // A file with a hard link from elsewhere is the user's, and so is one that is mounted read-only.
            let own_links = || files.iter().filter(|(_, other)| identify(other) == id).count() as u64;
            if self.write_through.contains(&id) || (metadata.nlink() > 1 && metadata.nlink() > own_links()) {
                continue;
            }
            let Ok(file) = File::options().read(true).write(true).open(path) else { continue };
            let durable = self.synced.get(&id).map_or(&empty, |snapshot| &snapshot.content);
            if Content::read(&file)? != *durable {
                durable.write(&file)?;
                file.set_modified(metadata.modified()?)?;
                count += 1;
            }
        }
        Ok(count)
    }
}
