//! Replaces the files of /proc and /sys whose content differs between runs, such as /proc/stat.
//!
//! When a program opens one, it gets a file in memory instead, with the text from `proc_text`. As in Linux, a
//! `read` from the start of the file gets a new text. All other files of those folders are the kernel's.

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::Action;
use crate::disk::identify;
use crate::duplicates::Duplicate;
use crate::thread::Call;
use crate::tracee::Tracee;
use crate::{Supervisor, os};

impl Supervisor {
    /// Handles an `open` or `openat` of a file that is replaced. Returns `None` for any other.
    pub(super) fn open_proc_file(&mut self, call: &Call) -> io::Result<Option<Action>> {
        let [first, second, third, ..] = call.arguments;
        let (folder, address, flags) = match call.number {
            Sysno::open => (libc::AT_FDCWD, first, second as i32),
            _ => (first as i32, second, third as i32),
        };
        if flags & (libc::O_ACCMODE | libc::O_PATH | libc::O_DIRECTORY) != libc::O_RDONLY {
            return Ok(None);
        }
        let Some(path) = self.resolve_proc_path(call.thread, folder, address) else { return Ok(None) };
        let Some(text) = self.write_proc_text(call.thread, &path) else {
            self.log_event(call.thread, || format!("reads the host's {}", path.display()));
            return Ok(None);
        };
        // `epoll_ctl` rejects a file in memory. It is not trapped, so the attempt itself cannot be noted.
        // Once is enough, since each report of a caveat costs a round trip.
        if self.host.replaced_files.is_empty() {
            self.caveats.withheld.insert("epoll on /proc".to_owned());
        }
        let (descriptor, file) = self.open_in_memory(call, "proc", flags, text.as_bytes())?;
        if let Some(file) = file {
            self.host.replaced_files.insert(identify(&file.metadata()?), path);
        }
        Ok(Some(Action::Return(descriptor)))
    }

    /// Executes an `open` as the creation of a file in memory. Returns the call's result, and the file.
    pub(super) fn open_in_memory(
        &mut self,
        call: &Call,
        name: &str,
        flags: i32,
        content: &[u8],
    ) -> io::Result<(i64, Option<Duplicate>)> {
        // The thread creates the file itself, so that it gets the descriptor that `open` would have returned.
        call.thread.write(call.scratch_address(), format!("{name:.100}\0").as_bytes());
        let closes = if flags & libc::O_CLOEXEC == 0 { 0 } else { libc::MFD_CLOEXEC };
        let create = call.with_number(Sysno::memfd_create).with_argument(0, call.scratch_address());
        let descriptor = self.execute(&create.with_argument(1, closes.into()))?;
        let file = self.threads.get(call.thread).and_then(|thread| thread.duplicate(descriptor as u64).ok());
        if let Some(file) = &file {
            file.write_all_at(content, 0)?;
        }
        Ok((descriptor, file))
    }

    /// Returns the path, without links, of a file in /proc or /sys; `None` for any other file.
    fn resolve_proc_path(&self, thread: Tracee, folder: i32, address: u64) -> Option<PathBuf> {
        let is_inside = |path: &PathBuf| path.starts_with("/proc") || path.starts_with("/sys");
        let mut path = thread.read_path(address);
        if path.is_relative() {
            path = fs::read_link(thread.locate(folder, Path::new(""))).ok()?.join(path);
        }
        if let Ok(rest) = path.strip_prefix("/proc/self") {
            path = Path::new(&format!("/proc/{}", self.threads[thread].process.0)).join(rest);
        }
        let path = thread.locate(folder, &Some(path).filter(is_inside)?);
        path.canonicalize().ok().filter(is_inside)
    }

    /// Prepares a `read` of a regular file: renews the text of a replaced one, or notes the access.
    pub(super) fn prepare_read(&mut self, thread: Tracee, file: &File, metadata: &Metadata) {
        if self.inodes.is_on_disk(identify(metadata).0) {
            return self.inodes.note_read(file, self.read_timestamp());
        }
        let path = self.host.replaced_files.get(&identify(metadata)).cloned();
        if path.is_none() {
            self.threads[thread].host_file.get_or_insert_default(); // it begins a series, and needs no path
        }
        let path = path.filter(|_| os::seek(file, 0, libc::SEEK_CUR) == Some(0));
        if let Some(text) = path.and_then(|path| self.write_proc_text(thread, &path)) {
            _ = file.set_len(0).and_then(|()| file.write_all_at(text.as_bytes(), 0));
        }
    }
}
