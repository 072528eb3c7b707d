//! Opening, syncing and locking files.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::time::{Duration, UNIX_EPOCH};

use syscalls::Sysno;

use super::Action;
use super::time::{TIMESPEC, split_time};
use crate::supervisor::clock::{MILLISECOND, Time};
use crate::supervisor::thread::{Call, Event};
use crate::supervisor::{Supervisor, os};

/// A sync takes up to this long. Other threads run meanwhile, and a power loss may come first.
const MAX_SYNC_DURATION: Time = 5 * MILLISECOND;

impl Supervisor {
    pub(super) fn open(&mut self, call: &Call) -> io::Result<Action> {
        let [first, second, third, ..] = call.arguments;
        let (path, flags) = match call.number {
            Sysno::openat => (second, third as i32),
            Sysno::open => (first, second as i32),
            _ => (first, libc::O_WRONLY),
        };
        if flags & (libc::O_ACCMODE | libc::O_CREAT) == libc::O_RDONLY {
            return Ok(Action::Execute);
        }
        let descriptor = self.execute_with_path(call, path)?;
        if let Ok(file) = self.threads[call.thread].duplicate(descriptor as u64) {
            let metadata = file.metadata()?;
            // `O_SYNC` includes `O_DSYNC`. Direct writes are durable on a disk without a volatile cache.
            if flags & (libc::O_DSYNC | libc::O_DIRECT) != 0 {
                self.disk.set_write_through(&metadata);
            }
            if metadata.is_file() && metadata.len() == 0 {
                self.note_change(&file); // it is new or truncated
            }
            let path = fs::read_link(os::link_to(&file))?;
            if metadata.is_file() && metadata.nlink() > 0 && !self.disk.contains(&path) {
                self.note_outside_file(&path);
            }
        }
        Ok(Action::Done)
    }

    /// Executes a call that changes the file in its first argument.
    pub(super) fn modify_file(&mut self, call: &Call) -> io::Result<Action> {
        let Ok(file) = self.threads[call.thread].duplicate(call.arguments[0]) else {
            return Ok(Action::Execute);
        };
        if self.execute(call)? >= 0 {
            self.note_change(&file);
        }
        Ok(Action::Done)
    }

    /// Executes any other call that changes files or their names.
    pub(super) fn change_files(&mut self, call: &Call, is_rename: bool) -> io::Result<Action> {
        if self.execute(call)? >= 0 {
            self.has_renamed_file |= is_rename;
            self.note_crash_point();
        }
        Ok(Action::Done)
    }

    fn note_crash_point(&mut self) {
        self.has_changed_file = true;
        self.streams.must_end_turn |= self.stop_at_file_change;
    }

    fn note_change(&mut self, file: &File) {
        self.note_crash_point();
        // By the kernel's real time, a new file would look years old to the program.
        if self.is_isolated || fs::read_link(os::link_to(file)).is_ok_and(|path| self.disk.contains(&path)) {
            _ = file.set_modified(
                UNIX_EPOCH + Duration::from_nanos(self.clock.read(libc::CLOCK_REALTIME) as u64),
            );
        }
    }

    /// Handles `utimensat`, in which a null pointer means the current time.
    pub(super) fn touch(&mut self, call: &Call) -> io::Result<Action> {
        if call.arguments[2] != 0 {
            return Ok(Action::Execute);
        }
        let now = split_time(self.clock.read(libc::CLOCK_REALTIME), TIMESPEC);
        call.thread.write_words(call.scratch_address(), [now, now].as_flattened());
        self.execute(&call.with_argument(2, call.scratch_address())).map(Action::Return)
    }

    pub(super) fn make_folder(&mut self, call: &Call) -> io::Result<Action> {
        let path = if call.number == Sysno::mkdir { call.arguments[0] } else { call.arguments[1] };
        self.execute_with_path(call, path)?;
        Ok(Action::Done)
    }

    /// Executes a call that writes to the path at this address, and notes if isolation made it fail.
    fn execute_with_path(&mut self, call: &Call, path: u64) -> io::Result<i64> {
        let result = self.execute(call)?;
        if result == -i64::from(libc::EROFS) {
            self.note_outside_file(Path::new(&call.thread.read_path(path)));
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

    pub(super) fn sync(&mut self, call: &Call) -> io::Result<Action> {
        let file;
        let paths = match call.number {
            Sysno::sync | Sysno::syncfs => self.disk.list_files().into_iter().map(|(path, _)| path).collect(),
            Sysno::msync if call.arguments[2] as i32 & libc::MS_SYNC == 0 => return Ok(Action::Execute),
            Sysno::msync => match self.execute(call)? {
                0 => self.list_mapped_files(call),
                _ => return Ok(Action::Done),
            },
            _ => {
                let Ok(duplicate) = self.threads[call.thread].duplicate(call.arguments[0]) else {
                    return Ok(Action::Execute);
                };
                file = duplicate;
                match file.metadata()? {
                    found if found.is_file() => vec![os::link_to(&file)],
                    found if found.is_dir() => Vec::new(),
                    _ => return Ok(Action::Execute),
                }
            }
        };
        let snapshots: io::Result<Vec<_>> = paths.iter().map(|path| self.disk.take_snapshot(path)).collect();
        if snapshots.is_err() {
            self.allow_unmodelled_sync(call);
        }
        let duration = self.schedule.draw_duration(MAX_SYNC_DURATION);
        Ok(Action::Wait(Event::Sync(snapshots.unwrap_or_default()), self.clock.after(duration)))
    }

    /// Returns the files that are mapped in the range of an `msync`.
    fn list_mapped_files(&self, call: &Call) -> Vec<PathBuf> {
        let [address, length, ..] = call.arguments;
        let find_inode = |line: &str| -> Option<u64> {
            let mut fields = line.split_whitespace(); // range, permissions, offset, device, inode
            let (start, end) = fields.next()?.split_once('-')?;
            let (start, end) = (u64::from_str_radix(start, 16).ok()?, u64::from_str_radix(end, 16).ok()?);
            let inode = fields.nth(3)?.parse().ok()?;
            (start < address + length && address < end).then_some(inode)
        };
        let inodes: Vec<u64> = call.thread.read_proc("maps").lines().filter_map(find_inode).collect();
        let files = self.disk.list_files().into_iter();
        files.filter(|(_, metadata)| inodes.contains(&metadata.ino())).map(|(path, _)| path).collect()
    }

    pub(super) fn allow_unmodelled_sync(&mut self, call: &Call) -> Action {
        self.disk.keeps_everything = true;
        self.caveats.syncs.insert(call.number.name().to_owned());
        Action::Execute
    }

    /// Handles `flock` and `fcntl`. A request that would wait for a lock is retried every millisecond.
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
