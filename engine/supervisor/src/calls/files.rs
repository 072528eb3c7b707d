//! Opening, mapping and locking files.
//!
//! The kernel executes these calls on real files. The supervisor reports each change to the `Disk`, which
//! keeps what a power loss could undo:
//!
//! ```text
//! open("log", O_CREAT)   Disk::track copies the file, and Disk::record_new_file notes its creation
//! truncate(...)          Disk::note_resize adds the new length to the journal
//! ```

use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use syscalls::Sysno;

use super::Action;
use super::file_names::Name;
use super::time::{TIMESPEC, split_time};
use crate::clock::MILLISECOND;
use crate::disk::identify;
use crate::streams::ASSERTIONS_FILE;
use crate::thread::{Call, Event};
use crate::{Supervisor, os};

impl Supervisor {
    /// Handles `open`, `openat` and `creat`.
    pub(super) fn open(&mut self, call: &Call) -> io::Result<Action> {
        let [first, second, third, ..] = call.arguments;
        let (name, flags) = match call.number {
            Sysno::openat => (Name { folder: first, address: second }, third as i32),
            Sysno::open => (Name::new(first), second as i32),
            _ => (Name::new(first), libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC),
        };
        if flags & (libc::O_ACCMODE | libc::O_CREAT) == libc::O_RDONLY {
            return self.open_for_reading(call);
        }
        let given_path = name.read(call);
        let before = given_path.metadata();
        if self.has_limited_space() && flags & libc::O_CREAT != 0 && before.is_err() {
            let path = name.resolve(call);
            if path.is_some_and(|path| self.lacks_space(call, &path)) {
                return Ok(Action::Fail(libc::ENOSPC));
            }
        }
        if flags & libc::O_TRUNC != 0 {
            self.track_before_truncation(&given_path);
        }
        let descriptor = self.execute_with_path(call, name)?;
        let Ok(file) = self.threads[call.thread].duplicate(descriptor as u64) else {
            return Ok(Action::Done);
        };
        let (metadata, link) = (file.metadata()?, os::link_to(&file));
        let path = fs::read_link(&link)?;
        if path.ends_with(ASSERTIONS_FILE) {
            self.streams.assertions = Some(metadata);
            return Ok(Action::Done);
        }
        if metadata.is_file() && self.disk.contains(&path) {
            let is_new = before.is_err()
                && given_path.metadata().is_ok_and(|new| identify(&new) == identify(&metadata));
            // A new file may have the inode of a deleted one, whose saved content must not be applied to it.
            if is_new || flags & libc::O_TMPFILE == libc::O_TMPFILE {
                self.disk.forget(&metadata);
            }
            let is_followed = self.disk.follows(&path);
            if is_followed {
                self.disk.track(&link, &metadata);
            }
            if is_new {
                if is_followed {
                    self.disk.record_new_file(path, &metadata);
                }
                self.report_file_change(call, &file);
            } else if flags & libc::O_TRUNC != 0 && !before.is_ok_and(|old| old.len() == 0) {
                self.disk.note_resize(&link, &metadata);
                self.report_file_change(call, &file);
            }
        } else if metadata.is_file() && metadata.nlink() > 0 {
            // A file without any name, such as a `memfd`, does not outlast the program, and is not reported.
            self.note_outside_file(&path);
        }
        self.disk.note_descriptor(&metadata, (self.threads[call.thread].process.0, descriptor as i32));
        if metadata.is_file() && metadata.len() == 0 {
            self.note_change(&file); // it is new or truncated
        }
        Ok(Action::Done)
    }

    /// Such a descriptor matters only after a failed sync, which it need not report.
    fn open_for_reading(&mut self, call: &Call) -> io::Result<Action> {
        if !self.disk.has_sync_errors() {
            return Ok(Action::Execute);
        }
        let descriptor = self.execute(call)?;
        if let Ok(file) = self.threads[call.thread].duplicate(descriptor as u64) {
            let process = self.threads[call.thread].process.0;
            self.disk.note_descriptor(&file.metadata()?, (process, descriptor as i32));
        }
        Ok(Action::Done)
    }

    /// Lets the disk copy a file while it still has its content.
    fn track_before_truncation(&mut self, path: &Path) {
        if let (Ok(path), Ok(metadata)) = (path.canonicalize(), path.metadata())
            && self.disk.follows(&path)
        {
            self.disk.track(&path, &metadata);
        }
    }

    /// Handles a shared `mmap`, after which a file can change without a system call. Even a read-only mapping
    /// can become writable later.
    pub(super) fn map_file(&mut self, call: &Call) -> io::Result<Action> {
        if let Ok(file) = self.threads[call.thread].duplicate(call.arguments[4]) {
            self.disk.note_mapping(&file.metadata()?, call.arguments[2] as i32 != libc::PROT_READ);
            if call.arguments[2] as i32 & libc::PROT_WRITE != 0 {
                self.note_writable_mapping(&file);
                if self.map_protected(call, &file)? {
                    return Ok(Action::Done);
                }
            }
        }
        Ok(Action::Execute)
    }

    pub(super) fn truncate(&mut self, call: &Call) -> io::Result<Action> {
        let path = Name::new(call.arguments[0]).read(call);
        self.track_before_truncation(&path);
        let old_length = path.metadata().map_or(0, |old| old.len());
        if self.execute(call)? >= 0 {
            if let Ok(metadata) = path.metadata() {
                self.note_length(&path, &metadata, old_length);
            }
            self.note_crash_point();
            self.report_change(call, path.canonicalize().ok().as_slice());
        }
        Ok(Action::Done)
    }

    /// Reports a call that sets a file's length. If that stays as it was, the journal gets no entry.
    pub(super) fn note_length(&mut self, path: &Path, metadata: &Metadata, old_length: u64) {
        if metadata.len() != old_length {
            self.disk.note_resize(path, metadata);
        }
    }

    /// Reports a change of permissions, before which a file had the status `old`.
    pub(super) fn note_mode_change(&mut self, file: &File, old: &Metadata) {
        let Ok(path) = fs::read_link(os::link_to(file)) else { return };
        let is_named = old.nlink() > 0 && (old.is_file() || old.is_dir()) && path.exists();
        let has_changed = file.metadata().is_ok_and(|new| new.mode() != old.mode());
        if is_named && has_changed && self.disk.follows(&path) {
            self.disk.record_mode(path, old);
        }
    }

    /// Notes a change of a file. The simulation may end the turn there, to crash the node between two
    /// changes.
    pub(super) fn note_crash_point(&mut self) {
        self.has_changed_file = true;
        self.streams.must_end_turn |= self.stop_at_file_change;
    }

    /// Notes a change of a file's content, and gives the file the virtual time as its modification time.
    pub(super) fn note_change(&mut self, file: &File) {
        self.note_crash_point();
        self.inodes.refresh(file, self.read_timestamp());
    }

    /// Handles `utimensat`, in which a null pointer means the current time.
    pub(super) fn touch(&mut self, call: &Call) -> io::Result<Action> {
        if call.arguments[2] != 0 {
            return Ok(Action::Execute);
        }
        // The virtual time is passed instead, in unused memory on the thread's stack, for both access and
        // modification.
        let now = split_time(self.clock.read(libc::CLOCK_REALTIME), TIMESPEC);
        call.thread.write_words(call.scratch_address(), [now, now].as_flattened());
        self.execute(&call.with_argument(2, call.scratch_address())).map(Action::Return)
    }

    /// Executes a call that writes to this name, and notes if that is denied outside the node's own folders.
    ///
    /// For an isolated node, the error is then `EROFS`. For any other, it is Landlock's `EACCES`.
    pub(super) fn execute_with_path(&mut self, call: &Call, name: Name) -> io::Result<i64> {
        let result = self.execute(call)?;
        let is_outside = || {
            let path = name.read(call).canonicalize().ok().or_else(|| name.resolve(call));
            path.is_some_and(|path| !self.disk.contains(&path))
        };
        let is_denied = !self.is_isolated && result == -i64::from(libc::EACCES) && is_outside();
        if is_denied || result == -i64::from(libc::EROFS) {
            self.note_outside_file(&call.thread.read_path(name.address));
        }
        Ok(result)
    }

    fn note_outside_file(&mut self, path: &Path) {
        let name = path.to_string_lossy();
        // Python's bytecode cache and the JVM's counters hold none of the program's state.
        let is_cache = ["__pycache__", "hsperfdata_"].iter().any(|part| name.contains(part));
        if !(path.starts_with("/proc") || is_cache) {
            self.caveats.outside_files.insert(name.into_owned());
        }
    }

    /// Handles `flock` and `fcntl`.
    ///
    /// Only one thread runs at a time, so a thread that waited for a lock in the kernel would keep the holder
    /// from releasing it. A waiting request is therefore replaced by its non-blocking form. If the lock is
    /// taken, the thread repeats the original call after a millisecond of virtual time.
    pub(super) fn lock(&mut self, call: &Call) -> io::Result<Action> {
        let without_waiting = match (call.number, call.arguments[1] as i32) {
            (Sysno::flock, request @ (libc::LOCK_SH | libc::LOCK_EX)) => request | libc::LOCK_NB,
            (Sysno::fcntl, libc::F_SETLKW) => libc::F_SETLK,
            (Sysno::fcntl, libc::F_OFD_SETLKW) => libc::F_OFD_SETLK,
            _ => return Ok(Action::Execute),
        };
        let result = self.execute(&call.with_argument(1, without_waiting as u64))?;
        if result != -i64::from(libc::EAGAIN) {
            return Ok(Action::Return(result));
        }
        call.rewind();
        Ok(Action::Wait(Event::Retry, self.clock.after(MILLISECOND)))
    }
}
