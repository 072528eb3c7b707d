//! The times, device numbers and inode numbers that a program sees in place of the kernel's.
//!
//! The kernel stamps files with the real time, and only two of their four times can be set. So the times of
//! the node's own files are kept here, and the results of `stat` are corrected:
//!
//! ```text
//! mkdir("data") at 5 s   the kernel stamps "data" and "." with the real time
//! refresh of both        sees that, and sets their modification times to 5 s; "data" is new, and born at 5 s
//! ```
//!
//! So no change is missed. One that needs no system call, such as a write to a shared mapping, gets the time
//! of the next `refresh`. All times here are readings of the node's wall clock.

use std::collections::HashMap;
use std::ffi::CString;
use std::fs::{self, File, Metadata};
use std::io;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::MetadataExt;
use std::os::unix::net::UnixDatagram;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use super::clock::{SECOND, Time};
use super::disk::identify;
use super::{Overlay, os};

/// The minor number of the first renumbered device. Real ones are far lower.
const FIRST_MINOR: u32 = 100_000;
/// The inode that a crash test shows for its namespace of process ids. Linux has it for the initial one.
pub const PID_NAMESPACE: u64 = 0xEFFF_FFFC;
/// Added to the inode numbers of an overlay's upper files and of its folders, so that all are distinct.
const UPPER_INODES: u64 = 1 << 48;
const FOLDER_INODES: u64 = 2 << 48;
/// Under `relatime`, Linux's default, a read updates an access time that is this old.
const MAX_ACCESS_AGE: Time = 24 * 3600 * SECOND;

/// Seconds and nanoseconds. A program can give a file a time that is beyond the range of `Time`.
pub type Timestamp = [i64; 2];

#[derive(Clone, Copy)]
pub struct Times {
    pub accessed: Timestamp,
    pub modified: Timestamp,
    pub changed: Timestamp,
    pub born: Timestamp,
}

impl Times {
    pub fn all(time: Timestamp) -> Times {
        Times { accessed: time, modified: time, changed: time, born: time }
    }
}

#[derive(Default)]
pub struct Inodes {
    /// The node's own folders.
    folders: Vec<PathBuf>,
    /// Their devices.
    disk_devices: Vec<u64>,
    /// Whether those are file systems of the node alone. Their device numbers then differ between runs.
    is_isolated: bool,
    /// The devices of pipes, sockets, shared memory and /proc, whose inode numbers differ between runs too.
    kernel_devices: Vec<u64>,
    /// The inode numbers that the program sees on those devices, by the real device and inode.
    numbers: HashMap<(u64, u64), u64>,
    /// When the program first looked at each of those inodes. That stands for all of its times.
    first_looks: HashMap<(u64, u64), Timestamp>,
    /// By device and inode. The real time of birth distinguishes a file from an earlier one with its inode.
    times: HashMap<((u64, u64), Option<SystemTime>), Times>,
    /// A real time shortly before the machine was created.
    real_start: Timestamp,
    overlay: Option<Overlay>,
    /// The real device and inode of the namespace of process ids, if the program sees `PID_NAMESPACE`.
    pid_namespace: Option<(u64, u64)>,
}

impl Inodes {
    pub fn new(folders: Vec<PathBuf>, is_isolated: bool) -> Inodes {
        let find_device = |path: &Path| path.metadata().map(|found| found.dev());
        let samples = [
            os::pipe().map(|(end, _)| end),
            UnixDatagram::unbound().map(|socket| std::os::fd::OwnedFd::from(socket).into()),
            os::create_memory_file(c"sample"),
            File::open("/proc"),
            File::open("/sys/fs/cgroup"),
        ];
        let created = folders.first().and_then(|folder| folder.metadata().ok());
        Inodes {
            disk_devices: folders.iter().flat_map(|folder| find_device(folder)).collect(),
            kernel_devices: samples
                .iter()
                .flatten()
                .flat_map(File::metadata)
                .map(|found| found.dev())
                .collect(),
            real_start: [created.map_or(read_real_seconds(), |found| found.mtime()) - 60, 0],
            folders,
            is_isolated,
            ..Inodes::default()
        }
    }

    /// Adds the folder of a crash test. Its files keep their real times, even if those are very recent.
    pub fn add_folder(&mut self, path: &Path, overlay: Option<Overlay>) -> io::Result<()> {
        match &overlay {
            Some(overlay) => self.disk_devices.extend(overlay.list_devices()),
            None => self.disk_devices.push(path.metadata()?.dev()),
        }
        self.overlay = overlay;
        self.pid_namespace = Some(identify(&fs::metadata("/proc/self/ns/pid")?));
        if let Some(Ok(created)) = self.folders.first().map(fs::metadata) {
            self.real_start = [created.mtime(), created.mtime_nsec()];
        }
        Ok(())
    }

    pub fn is_pid_namespace(&self, id: (u64, u64)) -> bool {
        self.pid_namespace == Some(id)
    }

    pub fn is_on_disk(&self, device: u64) -> bool {
        self.disk_devices.contains(&device)
    }

    /// Returns whether a file on this device may need another time or number.
    pub fn covers(&self, device: u64) -> bool {
        self.is_on_disk(device) || self.kernel_devices.contains(&device)
    }

    /// Returns the times of a pipe, a socket or the like; `None` for any other file.
    pub fn find_kernel_times(&mut self, id: (u64, u64), now: Timestamp) -> Option<Times> {
        self.kernel_devices.contains(&id.0).then(|| Times::all(*self.first_looks.entry(id).or_insert(now)))
    }

    /// Returns the device and the inode that the program sees for the real ones.
    pub fn renumber(&mut self, device: u64, inode: u64) -> (u64, u64) {
        let inode = match &self.overlay {
            Some(overlay) if device == overlay.upper_device => UPPER_INODES + inode,
            Some(overlay) if device == overlay.folder_device => FOLDER_INODES + self.count(device, inode),
            _ if self.kernel_devices.contains(&device) => self.count(device, inode),
            _ if self.is_pid_namespace((device, inode)) => PID_NAMESPACE,
            _ => inode,
        };
        (self.renumber_device(device), inode)
    }

    /// Numbers the inodes in the order in which the program first sees them.
    fn count(&mut self, device: u64, inode: u64) -> u64 {
        let next = self.numbers.len() as u64 + 1;
        *self.numbers.entry((device, inode)).or_insert(next)
    }

    pub fn renumber_device(&self, device: u64) -> u64 {
        let device = self.find_overlay(device).map_or(device, |overlay| overlay.folder_device);
        let private = if self.is_isolated { &self.disk_devices[..] } else { &[] };
        let index = self.kernel_devices.iter().chain(private).position(|&known| known == device);
        index.map_or(device, |index| libc::makedev(0, FIRST_MINOR + index as u32))
    }

    fn find_overlay(&self, device: u64) -> Option<&Overlay> {
        self.overlay.as_ref().filter(|overlay| overlay.list_devices().contains(&device))
    }

    /// Takes note of any modification of an open file, and returns its times; `None` if it is not the node's.
    pub fn refresh(&mut self, file: &File, now: Timestamp) -> Option<&mut Times> {
        let (metadata, link) = (file.metadata().ok()?, os::link_to(file));
        let is_own = |path: PathBuf| self.folders.iter().any(|folder| path.starts_with(folder));
        if !self.is_on_disk(metadata.dev()) || !(self.is_isolated || fs::read_link(&link).is_ok_and(is_own)) {
            return None;
        }
        let key = (identify(&metadata), metadata.created().ok());
        let mut modified = [metadata.mtime(), metadata.mtime_nsec()];
        if self.overlay.as_ref().is_some_and(|overlay| overlay.lower_device == metadata.dev()) {
            // With their real times, git's index and the like still match the user's files.
            let changed = [metadata.ctime(), metadata.ctime_nsec()];
            let times = self.times.entry(key).or_insert(Times { changed, ..Times::all(modified) });
            return Some(times);
        }
        let is_known = self.times.get(&key).is_some_and(|times| times.modified == modified);
        if !is_known && self.is_real(modified) {
            modified = now;
            set_modified(&link, now);
        }
        let times = self.times.entry(key).or_insert(Times::all(modified));
        if !is_known {
            (times.modified, times.changed) = (modified, modified);
        }
        Some(times)
    }

    /// Returns the times of one of the node's files, without looking for a modification.
    pub fn get(&mut self, metadata: &Metadata) -> Option<&mut Times> {
        self.times.get_mut(&(identify(metadata), metadata.created().ok()))
    }

    /// Updates the access time of a file that is being read, by the rule `relatime`.
    pub fn note_read(&mut self, file: &File, now: Timestamp) {
        if let Some(times) = self.refresh(file, now) {
            let is_old = now[0].saturating_sub(times.accessed[0]) >= MAX_ACCESS_AGE / SECOND;
            if is_old || times.accessed <= times.modified.max(times.changed) {
                times.accessed = now;
            }
        }
    }

    pub fn refresh_all(&mut self, now: Timestamp) {
        self.visit_files(|inodes, file, _| _ = inodes.refresh(file, now));
    }

    /// Gives each file the time that it had at its last `refresh`. Otherwise what the supervisor has restored
    /// after a power loss would look newer than all other files.
    pub fn restore_times(&mut self) {
        self.visit_files(|inodes, file, metadata| {
            if let Some(times) = inodes.get(metadata) {
                set_modified(&os::link_to(file), times.modified);
            }
        });
    }

    fn visit_files(&mut self, mut visit: impl FnMut(&mut Inodes, &File, &Metadata)) {
        let mut paths = self.folders.clone();
        while let Some(path) = paths.pop() {
            let Ok(file) = os::open_handle(&path, false) else { continue };
            let is_own =
                |found: &Metadata| self.is_on_disk(found.dev()) && self.find_overlay(found.dev()).is_none();
            if let Some(metadata) = file.metadata().ok().filter(is_own) {
                visit(self, &file, &metadata);
                if metadata.is_dir() {
                    paths.extend(
                        fs::read_dir(&path).into_iter().flatten().flatten().map(|entry| entry.path()),
                    );
                }
            }
        }
    }

    /// Returns whether the kernel has taken this time from the real clock.
    fn is_real(&self, time: Timestamp) -> bool {
        self.real_start <= time && time[0] <= read_real_seconds() + 1
    }
}

fn read_real_seconds() -> i64 {
    UNIX_EPOCH.elapsed().map_or(0, |time| time.as_secs() as i64)
}

/// Sets the modification time of the file to which a link in /proc/self/fd leads.
fn set_modified(link: &Path, [tv_sec, tv_nsec]: Timestamp) {
    let times = [libc::timespec { tv_sec: 0, tv_nsec: libc::UTIME_OMIT }, libc::timespec { tv_sec, tv_nsec }];
    if let Ok(link) = CString::new(link.as_os_str().as_bytes()) {
        // SAFETY: the pointers are to a C string and to two times.
        unsafe { libc::utimensat(libc::AT_FDCWD, link.as_ptr(), times.as_ptr(), 0) };
    }
}
