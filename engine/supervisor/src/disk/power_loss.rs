//! Simulates a power loss, by taking back a part of the changes to real files that are not durable yet.
//!
//! A power loss keeps a prefix of the journal, undoes the rest, and returns each file to its durable content.
//! Suppose that a program has written `state.new` and renamed it to `state`, without a sync:
//!
//! ```text
//! kept entries        afterwards
//! none                the old `state`
//! the creation        the old `state`, and an empty `state.new`
//! both                an empty `state`; sometimes it has the new content, a part of it, or zeros
//! ```

use std::collections::BTreeMap;
use std::fs::{self, File, Metadata, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, lchown, symlink};
use std::path::{Path, PathBuf};
use std::rc::Rc;

use dscheck_util::random::Random;

use super::content::Content;
use super::journal::{Removed, RemovedKind};
use super::versions::{SharedVersions, Versions};
use super::{Change, Disk, identify, name_file};
use crate::os;

/// One power loss in so many may keep unsynced data.
const KEEPS_DATA_ONE_IN: usize = 3;
/// In such a power loss, one file in so many of those that have grown keeps only its length.
const KEEPS_ONLY_LENGTH_ONE_IN: usize = 4;
/// This share of the other power losses discards all data. The rest keeps what was overwritten in place.
const DISCARDS_OVERWRITES_SHARE: f64 = 0.75;

/// The files of which the model keeps data that a real disk might lose, by their names, with the reasons.
pub type SparedFiles = BTreeMap<String, &'static str>;

impl Disk {
    /// Discards a seeded part of what is not durable. Returns the number of names and files that changed.
    pub fn lose_power(&mut self, seed: u64, spared: &mut SparedFiles) -> io::Result<usize> {
        if self.keeps_everything {
            let files = self.list_files().into_iter();
            let written = files.filter(|(_, metadata)| self.files.contains_key(&identify(metadata)));
            spared.extend(written.map(|(path, _)| (name_file(&path), "a way of syncing is not modelled")));
            return Ok(0);
        }
        let mut random = Random::new(seed, 0);
        let keeps_data = random.one_in(KEEPS_DATA_ONE_IN);
        // An append changes the file's length, and a real journal would have that change after the earlier
        // ones. Appends are not in this journal, so appended data is kept only together with the whole
        // journal. Otherwise, nothing of the journal survives, or a random prefix, or all.
        let length = self.journal.len();
        let some = random.below(length + 1);
        let kept = if keeps_data { length } else { random.pick(&[0, some, length]) };
        let count = self.shorten_journal(kept);
        self.commit_journal();
        let loses_appended_data = self.loses_appended_data;
        let keeps_overwrites = random.fraction() >= DISCARDS_OVERWRITES_SHARE;
        let choose = |versions: &Versions| {
            let (durable, present) = (&versions.durable, &versions.latest);
            if durable == present {
                durable.clone()
            } else if keeps_data {
                draw_survivor(durable, present, loses_appended_data, &mut random)
            } else if keeps_overwrites && !versions.has_pending_resize() {
                Rc::new(durable.overwrite_with(present))
            } else {
                durable.clone()
            }
        };
        let count = count + self.discard_data(choose, spared)?;
        self.files.clear();
        self.cached.clear();
        Ok(count)
    }

    /// Undoes the latest changes until `length` are left, and counts the names that changed.
    ///
    /// It stops early if a change cannot be undone, as for lack of permissions. That leaves a longer prefix.
    fn shorten_journal(&mut self, length: usize) -> usize {
        let mut count = 0;
        while self.journal.len() > length {
            let result = match self.journal.pop_back().map(|(_, change)| change) {
                Some(Change::Creation(path)) => remove(&path),
                Some(Change::Deletion(path, removed)) => self.restore(&path, *removed),
                Some(Change::Rename { from, to, replaced }) => fs::rename(&to, from)
                    .and_then(|()| replaced.map_or(Ok(()), |removed| self.restore(&to, *removed))),
                Some(Change::Exchange(one, other)) => os::exchange(&one, &other),
                Some(Change::Mode { names, old_mode }) => {
                    fs::set_permissions(&names[0], Permissions::from_mode(old_mode))
                }
                // A `Resize` is only dropped. `discard_data` restores the file's content and length.
                Some(Change::Resize(..)) | None => continue,
            };
            if result.is_err() {
                break;
            }
            count += 1;
        }
        count
    }

    /// Recreates what a deletion or a rename has removed.
    fn restore(&mut self, path: &Path, Removed { metadata, kind }: Removed) -> io::Result<()> {
        _ = fs::remove_file(path); // a socket or a named pipe may have taken the name
        match kind {
            RemovedKind::File(versions) => match self.find_other_name(&versions, &metadata) {
                Some(other) => return fs::hard_link(other, path),
                None => self.restore_file(path, versions, &metadata)?,
            },
            RemovedKind::Link(target) => symlink(target, path)?,
            RemovedKind::Folder => fs::create_dir(path)?,
        }
        _ = lchown(path, Some(metadata.uid()), Some(metadata.gid()));
        if metadata.is_symlink() { Ok(()) } else { fs::set_permissions(path, metadata.permissions()) }
    }

    /// Returns a present name of a file that had several when `metadata` was read.
    fn find_other_name(&self, versions: &SharedVersions, metadata: &Metadata) -> Option<PathBuf> {
        if metadata.nlink() == 1 {
            return None;
        }
        let is_same =
            |found: &Metadata| self.files.get(&identify(found)).is_some_and(|one| Rc::ptr_eq(one, versions));
        self.list_files().into_iter().find(|(_, found)| is_same(found)).map(|(path, _)| path)
    }

    /// Creates a file with its durable content.
    fn restore_file(&mut self, path: &Path, versions: SharedVersions, metadata: &Metadata) -> io::Result<()> {
        let file = File::create_new(path)?;
        versions.borrow().durable.write(&file)?;
        versions.borrow_mut().has_unknown_change = true;
        self.files.insert(identify(&file.metadata()?), versions);
        file.set_modified(metadata.modified()?)
    }

    /// Gives each file the content that `choose` returns for it, and counts those that changed.
    fn discard_data(
        &mut self,
        mut choose: impl FnMut(&Versions) -> Rc<Content>,
        spared: &mut SparedFiles,
    ) -> io::Result<usize> {
        let files = self.list_files();
        let mut count = 0;
        for (path, metadata) in &files {
            let id = identify(metadata);
            if let Some(reason) = self.write_through.get(&id) {
                spared.insert(name_file(path), reason);
            }
            let Some(versions) = self.files.remove(&id).filter(|_| !self.write_through.contains_key(&id))
            else {
                continue;
            };
            let file = match open_own_file(path, metadata, &files) {
                Ok(file) => file,
                Err(reason) => {
                    spared.insert(name_file(path), reason);
                    continue;
                }
            };
            let present = versions.borrow_mut().read(&file)?;
            let survivor = choose(&versions.borrow());
            if survivor != present {
                replace_content(&file, metadata, &survivor)?;
                count += 1;
            }
        }
        Ok(count)
    }
}

/// A folder may hold sockets and named pipes, which are not in the journal.
fn remove(path: &Path) -> io::Result<()> {
    fs::remove_file(path).or_else(|_| fs::remove_dir_all(path))
}

/// Opens one of the disk's `files` for changing it, or returns why it must be left as it is: it may belong to
/// the user, and not to the node.
pub fn open_own_file(
    path: &Path,
    metadata: &Metadata,
    files: &[(PathBuf, Metadata)],
) -> Result<File, &'static str> {
    let own_links = || files.iter().filter(|(_, other)| identify(other) == identify(metadata)).count() as u64;
    if metadata.nlink() > 1 && metadata.nlink() > own_links() {
        return Err("the file has a hard link outside the node's folders");
    }
    File::options().read(true).write(true).open(path).map_err(|_| "the supervisor cannot write the file")
}

/// Keeps the file's modification time.
pub fn replace_content(file: &File, metadata: &Metadata, content: &Content) -> io::Result<()> {
    content.write(file)?;
    file.set_modified(metadata.modified()?)
}

/// Keeps none, all or a part of a file's unsynced data, or only its length.
///
/// Few writes are large enough to be torn. So if this one is, the torn content is chosen two times in three.
fn draw_survivor(
    durable: &Rc<Content>,
    present: &Rc<Content>,
    loses_appended_data: bool,
    random: &mut Random,
) -> Rc<Content> {
    if loses_appended_data
        && random.one_in(KEEPS_ONLY_LENGTH_ONE_IN)
        && let Some(padded) = durable.pad_to(present.length)
    {
        return Rc::new(padded);
    }
    match durable.tear(present, random) {
        Some(torn) if !random.one_in(3) => Rc::new(torn),
        _ => random.pick(&[durable, present]).clone(),
    }
}
