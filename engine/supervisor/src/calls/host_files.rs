//! Calls on the host's files, which differ between computers.
//!
//! * Some files, such as /etc/hosts, have a *fixed* version, which `open` and `stat` show instead.
//! * The others are listed when they are first opened or executed, so that a replay can compare them.
//! * A thread's consecutive calls on such files are a *series*, which the scheduler counts as one call: no
//!   time passes between them, and no other thread runs. These two imports thus take the same time, and
//!   leave the same random numbers:
//!
//! ```text
//! stat(/a/raft.py)  open(/a/raft.pyc)  read  read
//! stat(/b/raft.py)  stat(/c/raft.py)  open(/c/raft.pyc)  open(/c/raft.py)  read  read
//! ```

use std::collections::{HashMap, HashSet};
use std::ffi::{OsStr, OsString};
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};
use std::{fs, io};

use syscalls::Sysno;

use super::Action;
use super::file_status::{write_stat, write_statx};
use crate::clock::Time;
use crate::inodes::Times;
use crate::maps::Mapping;
use crate::thread::Call;
use crate::tracee::{Stop, Tracee};
use crate::{Supervisor, os};

/// After this many calls in series without a wait, each counts again, so that time passes in an endless loop.
const MAX_UNCOUNTED_CALLS: i64 = 50_000;
/// The offsets of the length and the name in a `linux_dirent64`.
pub const ENTRY_LENGTH: usize = 16;
pub const ENTRY_NAME: usize = 19;
/// The last result of the `compiler` is a fixed file with this path, whose `fstat` needs no second stop.
const BYTECODE: &str = "/dscheck-bytecode";
const STATX_SIZE: usize = 256;
/// The device of the fixed files, which no real file has, and their time, 2020-01-01.
const FIXED_DEVICE: u64 = libc::makedev(0, 99_999);
const FIXED_SECONDS: i64 = 1_577_836_800;

type Compiler = Box<dyn Fn(&Path) -> Option<Vec<u8>>>;

#[derive(Default)]
pub struct HostFiles {
    /// Returns the content for a `.pyc` file of Python in place of the host's.
    pub compiler: Option<Compiler>,
    /// The inode number and the content of each fixed file.
    fixed: HashMap<PathBuf, (u64, Vec<u8>)>,
    /// The files that were read, in order, each with the time of its first use.
    pub used: Vec<(Time, OsString)>,
    /// Those, and the paths that were tried but are no files.
    tried: HashSet<PathBuf>,
}

impl HostFiles {
    pub fn fix(&mut self, files: Vec<(PathBuf, Vec<u8>)>) {
        self.fixed = (1..).zip(files).map(|(inode, (path, content))| (path, (inode, content))).collect();
    }

    fn note_use(&mut self, time: Time, path: &Path) {
        if self.tried.insert(path.to_owned()) && (self.fixed.contains_key(path) || path.is_file()) {
            self.used.push((time, path.into()));
        }
    }

    /// Takes note of a `.pyc` file that the `compiler` has provided. The host may have only its source.
    fn note_compiled(&mut self, time: Time, path: &Path) {
        if self.tried.insert(path.to_owned()) {
            self.used.push((time, path.into()));
        }
    }
}

impl Supervisor {
    /// Takes note of an `open` or `stat` of a host's file, and handles it if the file is fixed.
    pub(super) fn use_host_file(&mut self, call: &Call) -> io::Result<Option<Action>> {
        use Sysno::*;
        let flags = match call.number {
            open => Some(call.arguments[1] as i32),
            openat => Some(call.arguments[2] as i32),
            stat | lstat | fstat | newfstatat | statx => None,
            read if self.threads[call.thread].host_file.as_deref() == Some(BYTECODE.as_ref()) => {
                return Ok(Some(Action::Execute));
            }
            _ => return Ok(None),
        };
        if self.threads[call.thread].host_file.is_none() {
            self.threads[call.thread].host_file = self.find_host_file(call);
        }
        let Some(path) = self.threads[call.thread].host_file.clone() else { return Ok(None) };
        let Some(flags) = flags else { return self.stat_fixed(call, &path) };
        if flags & (libc::O_ACCMODE | libc::O_CREAT | libc::O_DIRECTORY) != libc::O_RDONLY {
            return Ok(None);
        }
        if let Some(action) = self.open_bytecode(call, &path, flags)? {
            self.host_files.note_compiled(self.clock.now(), &path);
            return Ok(Some(action));
        }
        self.host_files.note_use(self.clock.now(), &path);
        self.open_fixed(call, &path, flags)
    }

    /// Answers a `stat` if the file is fixed.
    fn stat_fixed(&self, call: &Call, path: &Path) -> io::Result<Option<Action>> {
        let Some((inode, content)) = self.host_files.fixed.get(path) else { return Ok(None) };
        write_fixed_status(call, *inode, content.len()).map(Some)
    }

    /// Answers the `open` of a `.pyc` file, if the compiler has content for it.
    fn open_bytecode(&mut self, call: &Call, path: &Path, flags: i32) -> io::Result<Option<Action>> {
        let compiler = self.host_files.compiler.as_ref().filter(|_| path.extension() == Some("pyc".as_ref()));
        let Some(content) = compiler.and_then(|compile| compile(path)) else { return Ok(None) };
        let (descriptor, _) = self.open_in_memory(call, BYTECODE, flags, &content)?;
        self.host_files.fixed.insert(BYTECODE.into(), (0, content));
        Ok(Some(Action::Return(descriptor)))
    }

    /// Answers an `open` if the file is fixed.
    fn open_fixed(&mut self, call: &Call, path: &Path, flags: i32) -> io::Result<Option<Action>> {
        let Some((_, content)) = self.host_files.fixed.get(path).cloned() else { return Ok(None) };
        let (descriptor, _) = self.open_in_memory(call, &path.to_string_lossy(), flags, &content)?;
        Ok(Some(Action::Return(descriptor)))
    }

    /// Lists a folder of the host without Python's caches and dscheck's saved runs. Python keeps the names in
    /// memory, so one more shifts the addresses of its objects, and thereby the order of its sets.
    pub(super) fn list_folder(&mut self, call: &Call) -> io::Result<Action> {
        let Some(folder) = self.find_host_file(call) else { return Ok(Action::Execute) };
        let Ok(size @ 1..) = usize::try_from(self.execute(call)?) else { return Ok(Action::Done) };
        let (entries, mut shown) = (call.thread.read(call.arguments[1], size), Vec::new());
        let mut rest = &entries[..];
        while let Some(&[low, high, kind]) = rest.get(ENTRY_LENGTH..ENTRY_NAME) {
            let entry;
            (entry, rest) = rest.split_at(u16::from_le_bytes([low, high]).into());
            let name = entry[ENTRY_NAME..].split(|&byte| byte == 0).next().unwrap_or_default();
            let is_saved_run =
                kind == libc::DT_DIR && folder.join(OsStr::from_bytes(name)).join("host-files.json").exists();
            if !(is_saved_run || matches!(name, b"__pycache__" | b".pytest_cache")) {
                shown.extend_from_slice(entry);
            }
        }
        if shown.is_empty() {
            return Ok(Action::Done); // no entry would mean the end of the folder
        }
        call.thread.write(call.arguments[1], &shown);
        Ok(Action::Return(shown.len() as i64))
    }

    /// Takes note of a new program and its loader, which the kernel has opened.
    pub(crate) fn note_executables(&mut self, thread: Tracee) {
        let maps = fs::read_to_string(format!("/proc/{}/maps", thread.0)).unwrap_or_default();
        for path in maps.lines().filter_map(Mapping::parse).map(|mapping| Path::new(mapping.path)) {
            if self.is_host_path(path) {
                self.host_files.note_use(self.clock.now(), path);
            }
        }
    }

    /// Returns whether a thread's new stop is a further call of a series.
    pub(crate) fn continue_series(&mut self, id: Tracee, stop: &Stop) -> bool {
        if self.threads.get(id).is_none() || self.threads[id].host_file.take().is_none() {
            return false;
        }
        if matches!(stop, Stop::CallEntry) && self.threads[id].uncounted_calls < MAX_UNCOUNTED_CALLS {
            let registers = id.registers();
            self.threads[id].uncounted_calls += 1;
            self.threads[id].host_file = Sysno::new(registers.orig_rax as usize)
                .and_then(|number| self.find_host_file(&Call::new(id, number, registers)));
        }
        self.threads[id].host_file.is_some()
    }

    /// Returns the host's file or folder that a call refers to. It need not exist.
    pub(super) fn find_host_file(&self, call: &Call) -> Option<PathBuf> {
        use Sysno::*;
        let [first, second, _, _, fifth, _] = call.arguments;
        // An interpreter that has no cached bytecode tries to write it, with `mkdir` and `unlink`.
        let (folder, address) = match call.number {
            open | stat | lstat | mkdir | unlink | readlink => (libc::AT_FDCWD as u64, first),
            openat | newfstatat | statx | readlinkat => (first, second),
            read | fstat | fcntl | ioctl | getdents64 => (first, 0),
            mmap => (fifth, 0),
            close => return Some(PathBuf::new()), // within a series, nearly always of the file just read
            _ => return None,
        };
        let mut path = if address == 0 { PathBuf::new() } else { call.thread.read_path(address) };
        if path.is_relative() {
            let start = fs::read_link(call.thread.locate(folder as i32, Path::new(""))).ok()?;
            // A fixed file is in memory, and has its path as its name.
            let name =
                start.to_str().and_then(|text| text.strip_prefix("/memfd:")?.strip_suffix(" (deleted)"));
            path = name.map_or(start.as_path(), Path::new).components().chain(path.components()).collect();
        }
        self.is_host_path(&path).then_some(path)
    }

    fn is_host_path(&self, path: &Path) -> bool {
        if !self.disk.contains(path) {
            return path.is_absolute() && !["/proc", "/sys", "/dev"].iter().any(|top| path.starts_with(top));
        }
        // A folder of the host may be mounted in the node's /tmp, which is then on the way to its files.
        let is_top = path.parent().is_some_and(|parent| !self.disk.contains(parent));
        let find_device = || path.ancestors().find_map(|path| path.metadata().ok()).map(|found| found.dev());
        self.is_isolated && (is_top || find_device().is_some_and(|device| !self.inodes.covers(device)))
    }
}

/// Answers a `stat` or one of its relatives for a fixed file.
fn write_fixed_status(call: &Call, inode: u64, size: usize) -> io::Result<Action> {
    let sample = os::create_memory_file(c"sample")?;
    sample.set_len(size as u64)?;
    sample.set_permissions(fs::Permissions::from_mode(0o644))?;
    let [_, second, third, fourth, fifth, _] = call.arguments;
    let (id, times) = ((FIXED_DEVICE, inode), Times::all([FIXED_SECONDS, 0]));
    let (descriptor, mut status) = (sample.as_raw_fd(), [0u8; STATX_SIZE]);
    if call.number == Sysno::statx {
        let (path, flags) = (c"".as_ptr(), libc::AT_EMPTY_PATH);
        // SAFETY: the path is a C string, and the buffer has the size of the result.
        if unsafe { libc::syscall(libc::SYS_statx, descriptor, path, flags, fourth, status.as_mut_ptr()) } < 0
        {
            return Ok(Action::Execute); // the kernel rejects the program's call too
        }
        call.thread.write(fifth, &status);
        write_statx(call, fifth, id, times);
    } else {
        // SAFETY: the buffer is larger than the result.
        os::check("fstat", unsafe { libc::syscall(libc::SYS_fstat, descriptor, status.as_mut_ptr()) })?;
        let result = if call.number == Sysno::newfstatat { third } else { second };
        call.thread.write(result, &status[..size_of::<libc::stat>()]);
        write_stat(call, result, id, times);
    }
    Ok(Action::Return(0))
}
