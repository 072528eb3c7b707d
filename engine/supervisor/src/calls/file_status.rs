//! `stat` and its relatives, and the effect of other calls on the times that they report.
//!
//! The kernel executes each call, and the supervisor then corrects its result from `inodes`. As in Linux:
//!
//! ```text
//! mkdir, unlink, rename, ...   modify the folder, and change the status of the file
//! chmod, chown, setxattr       change the status of the file
//! utimensat                    sets the given times, and changes the status
//! ```

use std::fs::File;
use std::io;
use std::mem::offset_of;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use syscalls::Sysno;

use super::Action;
use super::time::{TIMESPEC, split_time};
use crate::disk::identify;
use crate::inodes::{Times, Timestamp};
use crate::thread::Call;
use crate::{Supervisor, os};

const CWD: u64 = libc::AT_FDCWD as u64;
/// A node is no container, wherever dscheck runs. Some servers refuse loopback peers if they find these.
const CONTAINER_MARKERS: [&str; 2] = ["/.dockerenv", "/run/.containerenv"];

/// A file that a call refers to.
struct Target {
    /// The path by which the supervisor reaches it.
    path: PathBuf,
    /// Whether a symbolic link at the end of the path is followed.
    follows: bool,
}

impl Target {
    /// Takes the arguments of a call such as `fstatat`. Without a path, the target is `folder` itself.
    fn at(call: &Call, folder: u64, address: u64, flags: u64) -> Target {
        let given = if address == 0 { PathBuf::new() } else { call.thread.read_path(address) };
        let follows = flags as i32 & libc::AT_SYMLINK_NOFOLLOW == 0 || given.as_os_str().is_empty();
        Target { path: call.thread.locate(folder as i32, &given), follows }
    }

    fn open(&self) -> Option<File> {
        os::open_handle(&self.path, self.follows).ok()
    }
}

impl Supervisor {
    pub(crate) fn read_timestamp(&self) -> Timestamp {
        split_time(self.clock.read(libc::CLOCK_REALTIME), TIMESPEC)
    }

    pub(super) fn read_status(&mut self, call: &Call) -> io::Result<Action> {
        let [first, second, third, fourth, fifth, _] = call.arguments;
        let (folder, path, flags, result) = match call.number {
            Sysno::stat => (CWD, first, 0, second),
            Sysno::lstat => (CWD, first, libc::AT_SYMLINK_NOFOLLOW as u64, second),
            Sysno::fstat => (first, 0, 0, second),
            Sysno::newfstatat => (first, second, fourth, third),
            _ => (first, second, third, fifth),
        };
        // Most calls are for the host's files, such as an interpreter's modules, and need no second stop.
        let target = Target::at(call, folder, path, flags);
        if CONTAINER_MARKERS.iter().any(|marker| target.path == Path::new(marker)) {
            return Ok(Action::Fail(libc::ENOENT));
        }
        let found = if target.follows { target.path.metadata() } else { target.path.symlink_metadata() };
        if !found.is_ok_and(|found| {
            self.inodes.covers(found.dev()) || self.inodes.is_pid_namespace(identify(&found))
        }) {
            return Ok(Action::Execute);
        }
        if self.execute(call)? < 0 {
            return Ok(Action::Done);
        }
        let is_extended = call.number == Sysno::statx;
        let Some(id) = (if is_extended { read_statx_id } else { read_stat_id })(call, result) else {
            return Ok(Action::Done);
        };
        let now = self.read_timestamp();
        let times = if let Some(times) = self.inodes.find_kernel_times(id, now) {
            times
        } else if self.inodes.is_on_disk(id.0) {
            let is_same = |file: &File| file.metadata().is_ok_and(|found| identify(&found) == id);
            let file = target.open().filter(is_same);
            match file.and_then(|file| self.inodes.refresh(&file, now)) {
                Some(times) => *times,
                None if self.is_isolated => Times::all(now),
                None => return Ok(Action::Done), // a file of the host
            }
        } else if self.inodes.is_pid_namespace(id) {
            Times::all(now)
        } else {
            return Ok(Action::Done);
        };
        let id = self.inodes.renumber(id.0, id.1);
        (if is_extended { write_statx } else { write_stat })(call, result, id, times);
        Ok(Action::Done)
    }

    /// Handles `statfs` and `fstatfs`. A file system that others can fill is reported as half full.
    pub(super) fn read_file_system(&mut self, call: &Call) -> io::Result<Action> {
        let (has_succeeded, result) = (self.execute(call)? >= 0, call.arguments[1]);
        if let Some(words) = call.thread.read_words(result).filter(|_| has_succeeded) {
            let [_kind, _block_size, blocks, _, _, files, _, _id, _name_size, _fragment_size, flags] = words;
            if flags as u64 & libc::ST_RDONLY != 0 || !self.is_isolated {
                let free_blocks = result + offset_of!(libc::statfs, f_bfree) as u64;
                call.thread.write_words(free_blocks, &[blocks / 2, blocks / 2, files, files / 2]);
            }
            call.thread.write_words(result + offset_of!(libc::statfs, f_fsid) as u64, &[0]); // it is random
        }
        Ok(Action::Done)
    }

    /// Has any other call handled, and then stamps the files and folders that it has changed.
    pub(super) fn dispatch_and_stamp(&mut self, call: &Call) -> io::Result<Action> {
        let (entries, target) = (list_entries(call), find_target(call));
        super::home::copy_before_change(call, entries.iter().chain(target.iter().map(|one| &one.path)));
        if entries.is_empty() && target.is_none() {
            return self.dispatch(call);
        }
        // The files are opened first, since the call may take their names. A modification that has not been
        // noted yet must be noted now, or it would count as later than this call.
        let now = self.read_timestamp();
        let named = entries.iter().flat_map(|path| os::open_handle(path, false));
        let mut files: Vec<File> = named.chain(target.as_ref().and_then(Target::open)).collect();
        files.retain(|file| self.inodes.refresh(file, now).is_some());
        let changes_mode = matches!(call.number, Sysno::chmod | Sysno::fchmod | Sysno::fchmodat);
        let old_status = files.first().filter(|_| changes_mode).and_then(|file| file.metadata().ok());
        let action = if changes_only_status(call) { Action::Execute } else { self.dispatch(call)? };
        let (action, result) = match action {
            Action::Execute => (Action::Done, self.execute(call)?),
            Action::Done => (action, call.thread.registers().rax as i64),
            Action::Return(result) => (action, result),
            Action::Fail(_) | Action::Wait(..) => (action, -1),
        };
        if result == -i64::from(libc::EXDEV) {
            self.note_failed_move(&entries);
        }
        // `refresh` finds out by itself which of these the kernel has modified or created.
        let folders = entries.iter().filter_map(|path| os::open_handle(path.parent()?, true).ok());
        let others: Vec<File> = entries.iter().flat_map(|path| os::open_handle(path, false)).collect();
        let is_open = matches!(call.number, Sysno::open | Sysno::openat | Sysno::creat);
        for file in folders.chain(others) {
            self.inodes.refresh(&file, now);
        }
        if result >= 0
            && is_open
            && let Ok(file) = self.threads[call.thread].duplicate(result as u64)
        {
            self.inodes.refresh(&file, now);
        }
        if result >= 0 && !is_open {
            files.iter().for_each(|file| self.stamp_change(call, file, now));
            if let Some(old) = old_status {
                self.note_mode_change(&files[0], &old);
                self.report_mode_change(call, &files[0]);
            }
        }
        Ok(action)
    }

    /// Notes that a call has changed the status of a file.
    fn stamp_change(&mut self, call: &Call, file: &File, now: Timestamp) {
        let given = read_given_times(call);
        if given == Some([Given::Omitted; 2]) {
            return;
        }
        let Ok(metadata) = file.metadata() else { return };
        if let (Some([accessed, modified]), Some(times)) = (given, self.inodes.get(&metadata)) {
            match accessed {
                Given::Time => times.accessed = [metadata.atime(), metadata.atime_nsec()],
                Given::Now => times.accessed = now,
                Given::Omitted => {}
            }
            if modified == Given::Time {
                times.modified = [metadata.mtime(), metadata.mtime_nsec()];
            }
        }
        if let Some(times) = self.inodes.refresh(file, now) {
            times.changed = now;
        }
    }
}

/// Returns whether it is a call that is trapped only for its effect on a file's times.
fn changes_only_status(call: &Call) -> bool {
    use Sysno::*;
    matches!(call.number, chmod | fchmod | fchmodat | chown | lchown | fchown | fchownat)
        || matches!(call.number, utime | utimes | futimesat | utimensat)
}

/// Returns the paths of the folder entries that a call may create or remove.
fn list_entries(call: &Call) -> Vec<PathBuf> {
    use Sysno::*;
    let [first, second, third, fourth, ..] = call.arguments;
    let creates =
        |flags: u64| flags as i32 & libc::O_CREAT != 0 || flags as i32 & libc::O_TMPFILE == libc::O_TMPFILE;
    let names = match call.number {
        open if creates(second) => vec![(CWD, first)],
        openat if creates(third) => vec![(first, second)],
        creat | mkdir | mknod | unlink | rmdir => vec![(CWD, first)],
        mkdirat | mknodat | unlinkat => vec![(first, second)],
        symlink => vec![(CWD, second)],
        symlinkat => vec![(second, third)],
        link | rename => vec![(CWD, first), (CWD, second)],
        linkat | renameat | renameat2 => vec![(first, second), (third, fourth)],
        _ => return Vec::new(),
    };
    names.into_iter().map(|(folder, address)| Target::at(call, folder, address, 0).path).collect()
}

/// Returns the file whose status a call changes without changing a name. Writes are stamped by `files`.
fn find_target(call: &Call) -> Option<Target> {
    use Sysno::*;
    let [first, second, third, fourth, fifth, _] = call.arguments;
    let (folder, path, flags) = match call.number {
        chmod | chown | utime | utimes | truncate | setxattr | removexattr => (CWD, first, 0),
        lchown | lsetxattr | lremovexattr => (CWD, first, libc::AT_SYMLINK_NOFOLLOW as u64),
        fchmod | fchown | fsetxattr | fremovexattr | sendfile => (first, 0, 0),
        copy_file_range => (third, 0, 0),
        fchmodat | futimesat => (first, second, 0),
        utimensat => (first, second, fourth),
        fchownat => (first, second, fifth),
        _ => return None,
    };
    let target = Target::at(call, folder, path, flags);
    // `sendfile` may also write to a socket, and then wait.
    (call.number != sendfile || Path::is_file(&target.path)).then_some(target)
}

/// What a call such as `utimensat` says about one of a file's times.
#[derive(Clone, Copy, PartialEq)]
enum Given {
    Time,
    Now,
    Omitted,
}

/// Returns what a call says about the access time and the modification time; `None` if it sets neither.
fn read_given_times(call: &Call) -> Option<[Given; 2]> {
    let address = match call.number {
        Sysno::utime | Sysno::utimes => call.arguments[1],
        Sysno::futimesat | Sysno::utimensat => call.arguments[2],
        _ => return None,
    };
    Some(match call.thread.read_words(address).filter(|_| call.number == Sysno::utimensat) {
        Some([_, accessed, _, modified]) => [accessed, modified].map(|nanoseconds| match nanoseconds {
            libc::UTIME_NOW => Given::Now,
            libc::UTIME_OMIT => Given::Omitted,
            _ => Given::Time,
        }),
        None if address == 0 => [Given::Now; 2],
        None => [Given::Time; 2],
    })
}

// A `struct stat` begins with the device and the inode. `libc` defines `struct statx` only for glibc, so
// these are the offsets of its inode, its four times and the two halves of its device.
const STATX_INODE: u64 = 32;
const STATX_TIMES: u64 = 64;
const STATX_DEVICE: u64 = 136;

fn read_stat_id(call: &Call, result: u64) -> Option<(u64, u64)> {
    call.thread.read_words(result).map(|[device, inode]| (device as u64, inode as u64))
}

fn read_statx_id(call: &Call, result: u64) -> Option<(u64, u64)> {
    let [device] = call.thread.read_words(result + STATX_DEVICE)?;
    let [inode] = call.thread.read_words(result + STATX_INODE)?;
    Some((libc::makedev(device as u32, (device >> 32) as u32), inode as u64))
}

pub(super) fn write_stat(call: &Call, result: u64, (device, inode): (u64, u64), times: Times) {
    call.thread.write_words(result, &[device as i64, inode as i64]);
    let place = result + offset_of!(libc::stat, st_atime) as u64;
    call.thread.write_words(place, [times.accessed, times.modified, times.changed].as_flattened());
}

pub(super) fn write_statx(call: &Call, result: u64, (device, inode): (u64, u64), times: Times) {
    let halves = i64::from(libc::major(device)) | i64::from(libc::minor(device)) << 32;
    call.thread.write_words(result + STATX_DEVICE, &[halves]);
    call.thread.write_words(result + STATX_INODE, &[inode as i64]);
    let Times { accessed, born, changed, modified } = times;
    call.thread.write_words(result + STATX_TIMES, [accessed, born, changed, modified].as_flattened());
}
