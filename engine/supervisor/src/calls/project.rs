//! Makes a node's project folder look like a copy of the user's, although it begins as a folder of links.
//!
//! `home` replaces a link before a call changes what it leads to. But a program that noticed the link could
//! reach the user's read-only file by its real path, as SQLite would. So the links are hidden:
//!
//! ```text
//! call                             link to a file                 link to a folder
//! lstat, readlink                  acts as for the file itself    becomes a folder of links
//! chdir, open with O_NOFOLLOW      becomes a copy                 becomes a folder of links
//! getdents64                       has an unknown type            has an unknown type
//! ```
//!
//! Only `node_modules` stays a visible link, since Node.js resolves the path of each module.

use std::fs;
use std::io;
use std::os::unix::fs::{MetadataExt, chown, symlink};
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::Action;
use super::file_names::Name;
use super::home::replace_links;
use super::host_files::{ENTRY_LENGTH, ENTRY_NAME};
use crate::Supervisor;
use crate::thread::Call;

/// The target of each such link has this component; see `create_project` in `machines/launcher.py`.
const HOST_PROJECT: &str = "dscheck-host-project";
/// Node.js resolves the path of each module, which would replace thousands of links in this folder.
const VISIBLE_LINK: &str = "node_modules";
const BYTECODE_FOLDER: &str = "__pycache__";

pub fn is_in_host_project(target: &Path) -> bool {
    target.iter().any(|part| part == HOST_PROJECT)
}

fn is_hidden_link(path: &Path) -> bool {
    !path.ends_with(VISIBLE_LINK) && fs::read_link(path).is_ok_and(|target| is_in_host_project(&target))
}

fn replace_hidden_link(path: &Path) {
    if is_hidden_link(path) {
        replace_links(path.ancestors());
    }
}

/// Completes the entry that has replaced a link to `original`.
pub fn finish_copy(copy: &Path, original: &Path) -> io::Result<()> {
    let metadata = original.metadata()?;
    if metadata.is_dir() {
        // Python gets its bytecode from the supervisor only for a path outside the node's disk.
        _ = fs::remove_file(copy.join(BYTECODE_FOLDER));
        let is_source = |entry: fs::DirEntry| entry.path().extension() == Some("py".as_ref());
        if fs::read_dir(copy)?.flatten().any(is_source) {
            symlink("/dev/null", copy.join(BYTECODE_FOLDER))?;
        }
    }
    chown(copy, Some(metadata.uid()), Some(metadata.gid())) // a role may run as that user
}

impl Supervisor {
    /// Handles the calls that could reveal a link. Returns `None` if the usual handler must follow.
    pub(super) fn hide_project_links(&mut self, call: &Call) -> io::Result<Option<Action>> {
        use Sysno::*;
        let [first, second, third, fourth, ..] = call.arguments;
        let (name, name_at) = (Name::new(first), Name { folder: first, address: second });
        let (no_follow, open_no_follow) = (libc::AT_SYMLINK_NOFOLLOW as u64, libc::O_NOFOLLOW as u64);
        match call.number {
            lstat => self.read_link_status(name.read(call), &call.with_number(stat)),
            newfstatat if fourth & no_follow != 0 => {
                self.read_link_status(name_at.read(call), &call.with_argument(3, fourth & !no_follow))
            }
            statx if third & no_follow != 0 => {
                self.read_link_status(name_at.read(call), &call.with_argument(2, third & !no_follow))
            }
            readlink => Ok(Some(self.read_link(call, name))),
            readlinkat => Ok(Some(self.read_link(call, name_at))),
            chdir => {
                replace_links(name.read(call).components().collect::<PathBuf>().ancestors());
                Ok(Some(Action::Execute))
            }
            open if second & open_no_follow != 0 => {
                replace_hidden_link(&name.read(call));
                Ok(None)
            }
            openat if third & open_no_follow != 0 => {
                replace_hidden_link(&name_at.read(call));
                Ok(None)
            }
            getdents64 => self.list_without_links(call),
            _ => Ok(None),
        }
    }

    /// `following` is the variant of the program's call that follows links.
    fn read_link_status(&mut self, path: PathBuf, following: &Call) -> io::Result<Option<Action>> {
        if !is_hidden_link(&path) {
            return Ok(None);
        }
        if path.is_dir() {
            replace_links(path.ancestors());
            return Ok(None);
        }
        Ok(Some(match self.read_status(following)? {
            Action::Execute => Action::Return(self.execute(following)?),
            Action::Done => Action::Return(following.thread.registers().rax as i64),
            action => action,
        }))
    }

    fn read_link(&mut self, call: &Call, name: Name) -> Action {
        let path = name.read(call);
        if !is_hidden_link(&path) {
            self.threads[call.thread].host_file = self.find_host_file(call); // it may begin a series
            return Action::Execute;
        }
        if path.is_dir() {
            replace_links(path.ancestors());
        }
        Action::Fail(libc::EINVAL)
    }

    /// Lists a folder of the project without the types of its links, so that the program calls `lstat`.
    fn list_without_links(&mut self, call: &Call) -> io::Result<Option<Action>> {
        let folder = fs::read_link(call.thread.locate(call.arguments[0] as i32, Path::new("")));
        let project = self.project_folder.as_deref();
        if !folder.ok().zip(project).is_some_and(|(folder, project)| folder.starts_with(project)) {
            return Ok(None);
        }
        let size = usize::try_from(self.execute(call)?).unwrap_or(0);
        let (mut entries, mut start) = (call.thread.read(call.arguments[1], size), 0);
        while let Some([low, high, kind]) = entries.get_mut(start + ENTRY_LENGTH..start + ENTRY_NAME) {
            if *kind == libc::DT_LNK {
                *kind = libc::DT_UNKNOWN;
            }
            start += usize::from(u16::from_le_bytes([*low, *high]));
        }
        call.thread.write(call.arguments[1], &entries);
        Ok(Some(Action::Done))
    }
}
