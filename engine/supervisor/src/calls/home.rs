//! Copies an entry of the user's home or project folder into the node's own, before a call changes it.
//!
//! The node's folders begin with links to those entries; see `create_home` and `create_project` in
//! `machines/launcher.py`.

use std::fs;
use std::io;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::file_names::Name;
use super::project;
use crate::thread::Call;

/// The target of each link in the home folder has this component.
const HOST_HOME: &str = "dscheck-host-home";

/// `paths` are the entries that the call creates or removes, or whose status it changes.
pub fn copy_before_change<'a>(call: &Call, paths: impl Iterator<Item = &'a PathBuf>) {
    let [first, second, third, ..] = call.arguments;
    let writes = |flags: u64| flags as i32 & libc::O_ACCMODE != libc::O_RDONLY;
    let opened = match call.number {
        Sysno::open if writes(second) => Some(Name::new(first)),
        Sysno::openat if writes(third) => Some(Name { folder: first, address: second }),
        Sysno::bind => Some(Name::new(second.wrapping_add(2))), // the path of a Unix socket
        _ => None,
    };
    let removes_link = matches!(call.number, Sysno::unlink | Sysno::unlinkat);
    for path in paths.cloned().chain(opened.map(|name| name.read(call))) {
        if !path.iter().any(|part| part == "__pycache__") {
            replace_links(path.ancestors().skip(removes_link.into()));
        }
    }
}

/// Replaces the links among the ancestors of a path, the outermost first.
pub fn replace_links<'a>(ancestors: impl Iterator<Item = &'a Path>) {
    let entries: Vec<&Path> = ancestors.collect();
    entries.into_iter().rev().for_each(|entry| _ = replace_link(entry));
}

/// Replaces a link to a file by a copy, and a link to a folder by a folder of links.
fn replace_link(link: &Path) -> io::Result<()> {
    let target = fs::read_link(link)?;
    let is_in_project = project::is_in_host_project(&target);
    if !(is_in_project || target.iter().any(|part| part == HOST_HOME)) {
        return Ok(());
    }
    if !is_in_project && leads_into_working_folder(&target) {
        return Ok(());
    }
    fs::remove_file(link)?;
    if target.is_file() {
        copy_file(&target, link)?;
    } else {
        let mut entries = fs::read_dir(&target)?.flatten();
        fs::create_dir(link)?;
        entries.try_for_each(|entry| symlink(entry.path(), link.join(entry.file_name())))?;
    }
    if is_in_project { project::finish_copy(link, &target) } else { Ok(()) }
}

/// The watchdog's alarm can interrupt a copy, which `fs::copy` then does not resume.
fn copy_file(source: &Path, target: &Path) -> io::Result<()> {
    loop {
        match fs::copy(source, target) {
            Err(error) if error.kind() == io::ErrorKind::Interrupted => _ = fs::remove_file(target),
            result => return result.map(drop),
        }
    }
}

/// The folder of a crash test may be in the user's home, and must then get the changes itself.
fn leads_into_working_folder(path: &Path) -> bool {
    let Ok(path) = path.canonicalize() else { return false };
    std::env::current_dir().is_ok_and(|folder| path.starts_with(folder))
}
