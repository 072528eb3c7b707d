//! System calls that create, move and delete the names of files and folders.
//!
//! The kernel executes them on real files, and each handler reports the change to the disk's journal:
//!
//! ```text
//! mkdir("data")               Change::Creation goes into the journal
//! rename("state.new", ...)    Change::Rename goes into the journal
//! unlink("log")               Change::Deletion goes into the journal, with a copy of the file
//! ```
//!
//! In doubt, a change counts as irreversible, which makes the whole journal durable. So the simulation may miss
//! a bug, but does not invent one.

use std::fs::Metadata;
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::Action;
use crate::Supervisor;
use crate::disk::{Change, identify};
use crate::thread::Call;

/// The arguments of a call that name a file.
#[derive(Clone, Copy)]
pub struct Name {
    /// The descriptor of the folder at which a relative path starts.
    pub folder: u64,
    /// The address of the path in the thread's memory.
    pub address: u64,
}

impl Name {
    pub fn new(address: u64) -> Name {
        Name { folder: libc::AT_FDCWD as u64, address }
    }

    /// Returns the path by which the supervisor reaches the file.
    ///
    /// If the program's path goes through /proc/self, it means another file to the supervisor than to the
    /// program. So callers check that the call really had its effect at the returned path. `Tracee::locate`
    /// translates such paths.
    pub fn read(self, call: &Call) -> PathBuf {
        let folder = match self.folder as i32 {
            libc::AT_FDCWD => format!("/proc/{}/cwd", call.thread.0),
            descriptor => format!("/proc/{}/fd/{descriptor}", call.thread.0),
        };
        Path::new(&folder).join(call.thread.read_path(self.address))
    }

    /// Returns the absolute path, with the links in its folders resolved.
    pub fn resolve(self, call: &Call) -> Option<PathBuf> {
        resolve_folders(&self.read(call))
    }
}

pub(super) fn resolve_folders(path: &Path) -> Option<PathBuf> {
    Some(path.parent()?.canonicalize().ok()?.join(path.file_name()?))
}

/// Sockets, named pipes and devices hold no data, and the journal leaves them out.
fn is_special(metadata: &Metadata) -> bool {
    !(metadata.is_file() || metadata.is_dir() || metadata.is_symlink())
}

/// What a call means for the disk's journal, if it succeeds.
enum Effect {
    None,
    Change(Change),
    Irreversible,
}

fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

impl Supervisor {
    /// Executes a call that creates a folder or a link.
    pub(super) fn add_name(&mut self, call: &Call) -> io::Result<Action> {
        let [first, second, third, fourth, ..] = call.arguments;
        let name = match call.number {
            Sysno::mkdir => Name::new(first),
            Sysno::mkdirat => Name { folder: first, address: second },
            Sysno::symlinkat => Name { folder: second, address: third },
            Sysno::linkat => Name { folder: third, address: fourth },
            _ => Name::new(second),
        };
        let path = self.locate(call, name).filter(|path| !exists(path));
        if path.as_ref().is_some_and(|path| self.lacks_space(call, path)) {
            return Ok(Action::Fail(libc::ENOSPC));
        }
        let paths = match call.number {
            Sysno::link => self.resolve_for_notice(call, &[Name::new(first), name]),
            Sysno::linkat => self.resolve_for_notice(call, &[Name { folder: first, address: second }, name]),
            _ => self.resolve_for_notice(call, &[name]),
        };
        let is_folder = matches!(call.number, Sysno::mkdir | Sysno::mkdirat);
        let result = if is_folder { self.execute_with_path(call, name)? } else { self.execute(call)? };
        if result >= 0 {
            if let Some(path) = path.filter(|path| exists(path)) {
                self.disk.record(Change::Creation(path));
            }
            if !is_folder {
                self.note_rename();
            }
            self.report_change(call, &paths);
        }
        Ok(Action::Done)
    }

    pub(super) fn rename(&mut self, call: &Call) -> io::Result<Action> {
        let [first, second, third, fourth, ..] = call.arguments;
        let (from, to) = match call.number {
            Sysno::rename => (Name::new(first), Name::new(second)),
            _ => (Name { folder: first, address: second }, Name { folder: third, address: fourth }),
        };
        let paths = self.resolve_for_notice(call, &[from, to]);
        let (from, to) = (self.locate(call, from).filter(|path| exists(path)), self.locate(call, to));
        let replaced = to.as_ref().and_then(|path| path.symlink_metadata().ok());
        let is_exchange =
            call.number == Sysno::renameat2 && call.arguments[4] as u32 & libc::RENAME_EXCHANGE != 0;
        let effect = self.prepare_rename(from.clone(), to, is_exchange);
        if self.execute(call)? >= 0 {
            // The old name stays if the call exchanged two files, or if both names were of one file.
            let has_moved = from.is_some_and(|path| !exists(&path));
            self.record_effect(effect);
            self.forget_if_deleted(replaced.filter(|_| has_moved));
            self.note_rename();
            self.report_change(call, &paths);
        }
        Ok(Action::Done)
    }

    /// Describes a rename that is about to happen. A path is `None` if it is not on the disk.
    fn prepare_rename(&mut self, from: Option<PathBuf>, to: Option<PathBuf>, is_exchange: bool) -> Effect {
        let (from, to) = match (from, to) {
            (Some(from), Some(to)) => (from, to),
            (None, None) => return Effect::None,
            _ => return Effect::Irreversible,
        };
        let Ok(moved) = from.symlink_metadata() else { return Effect::Irreversible };
        let replaced = to.symlink_metadata().ok();
        if replaced.as_ref().is_some_and(|replaced| identify(replaced) == identify(&moved)) {
            return Effect::None;
        }
        if is_exchange {
            return Effect::Change(Change::Exchange(from, to));
        }
        let replaced = replaced.filter(|replaced| !is_special(replaced));
        if is_special(&moved) {
            return if replaced.is_some() { Effect::Irreversible } else { Effect::None };
        }
        match replaced.map(|metadata| self.disk.save_removed(&to, &metadata)) {
            Some(None) => Effect::Irreversible,
            saved => Effect::Change(Change::Rename { from, to, replaced: saved.flatten() }),
        }
    }

    pub(super) fn delete(&mut self, call: &Call) -> io::Result<Action> {
        let [first, second, ..] = call.arguments;
        let name = match call.number {
            Sysno::unlinkat => Name { folder: first, address: second },
            _ => Name::new(first),
        };
        let deleted = name.read(call).symlink_metadata().ok();
        let paths = self.resolve_for_notice(call, &[name]);
        let effect = self.prepare_deletion(call, name);
        if self.execute(call)? >= 0 {
            self.record_effect(effect);
            self.forget_if_deleted(deleted);
            self.note_rename();
            self.report_change(call, &paths);
        }
        Ok(Action::Done)
    }

    fn prepare_deletion(&mut self, call: &Call, name: Name) -> Effect {
        let Some(path) = self.locate(call, name) else { return Effect::None };
        let Some(metadata) = path.symlink_metadata().ok().filter(|found| !is_special(found)) else {
            return Effect::None;
        };
        match self.disk.save_removed(&path, &metadata) {
            Some(removed) => Effect::Change(Change::Deletion(path, removed)),
            None => Effect::Irreversible,
        }
    }

    fn record_effect(&mut self, effect: Effect) {
        match effect {
            Effect::None => {}
            Effect::Change(change) => self.disk.record(change),
            Effect::Irreversible => self.disk.record_irreversible(),
        }
    }

    /// Stops tracking a file that has lost its last name, because a new file may get its inode. `metadata` is
    /// from before the loss, when the last name gave it a link count of 1.
    fn forget_if_deleted(&mut self, metadata: Option<Metadata>) {
        if let Some(metadata) = metadata.filter(|metadata| metadata.nlink() == 1) {
            self.disk.forget(&metadata);
        }
    }

    /// Returns the absolute path of a name; `None` if it is not on the disk.
    fn locate(&self, call: &Call, name: Name) -> Option<PathBuf> {
        let path = call.thread.locate(name.folder as i32, &call.thread.read_path(name.address));
        resolve_folders(&path).filter(|path| self.disk.follows(path))
    }

    /// Returns the paths for `report_change`. They are read before the call, which may remove a part of them.
    fn resolve_for_notice(&self, call: &Call, names: &[Name]) -> Vec<PathBuf> {
        if !self.reports_changes() {
            return Vec::new();
        }
        // A file without a name is linked by its descriptor, or by a path in /proc.
        let resolve = |name: &Name| name.resolve(call).filter(|path| !path.starts_with("/proc"));
        names
            .iter()
            .map(|name| resolve(name).unwrap_or_else(|| call.thread.read_path(name.address)))
            .collect()
    }

    /// Notes that a file was renamed, linked or deleted. A fault may wait for just such a change.
    fn note_rename(&mut self) {
        self.has_renamed_file = true;
        self.note_crash_point();
    }
}
