//! Safe wrappers for system calls of the supervisor itself that the standard library lacks.

use std::error::Error;
use std::ffi::{CStr, CString};
use std::fmt;
use std::fs::File;
use std::io;
use std::os::fd::{AsRawFd, FromRawFd, RawFd};
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// The content of an error of a system call. From these fields, dscheck finds what would allow the call.
#[derive(Clone, Copy, Debug)]
pub struct FailedCall {
    pub call: &'static str,
    pub errno: i32,
}

impl FailedCall {
    /// Takes the `errno` of the call that has just failed.
    pub fn last(call: &'static str) -> FailedCall {
        FailedCall { call, errno: io::Error::last_os_error().raw_os_error().unwrap_or(0) }
    }

    pub fn error(call: &'static str, errno: i32) -> io::Error {
        FailedCall { call, errno }.into()
    }

    pub fn find(error: &io::Error) -> Option<FailedCall> {
        error.get_ref()?.downcast_ref().copied()
    }
}

impl From<FailedCall> for io::Error {
    fn from(failure: FailedCall) -> io::Error {
        io::Error::new(io::Error::from_raw_os_error(failure.errno).kind(), failure)
    }
}

impl fmt::Display for FailedCall {
    fn fmt(&self, formatter: &mut fmt::Formatter) -> fmt::Result {
        write!(formatter, "{} failed: {}", self.call, io::Error::from_raw_os_error(self.errno))
    }
}

impl Error for FailedCall {}

/// Turns the result -1 into an error that names the call.
pub fn check(call: &'static str, result: impl Into<i64>) -> io::Result<i64> {
    match result.into() {
        -1 => Err(FailedCall::last(call).into()),
        result => Ok(result),
    }
}

/// Takes ownership of the descriptor that a call returned.
///
/// # Safety
/// `result` is -1 or a descriptor that has no other owner.
pub unsafe fn own(call: &'static str, result: impl Into<i64>) -> io::Result<File> {
    Ok(unsafe { File::from_raw_fd(check(call, result)? as RawFd) })
}

/// Returns the read end and the write end of a new pipe.
pub fn pipe() -> io::Result<(File, File)> {
    let mut ends = [0; 2];
    // SAFETY: the call fills the array with two new descriptors.
    unsafe {
        check("pipe2", libc::pipe2(ends.as_mut_ptr(), libc::O_CLOEXEC))?;
        Ok((File::from_raw_fd(ends[0]), File::from_raw_fd(ends[1])))
    }
}

/// Returns a new file that is only in memory. The name is for /proc.
pub fn create_memory_file(name: &CStr) -> io::Result<File> {
    // SAFETY: the pointer is to a C string, and the descriptor is new.
    unsafe { own("memfd_create", libc::memfd_create(name.as_ptr(), libc::MFD_CLOEXEC)) }
}

/// Returns a descriptor that only refers to a file of any kind (`O_PATH`). Opening it has no effect.
pub fn open_handle(path: &Path, follows_link: bool) -> io::Result<File> {
    let flags = if follows_link { libc::O_PATH } else { libc::O_PATH | libc::O_NOFOLLOW };
    File::options().read(true).custom_flags(flags).open(path)
}

/// Swaps two names, as `renameat2` does with `RENAME_EXCHANGE`.
pub fn exchange(one: &Path, other: &Path) -> io::Result<()> {
    let (one, other) =
        (CString::new(one.as_os_str().as_bytes())?, CString::new(other.as_os_str().as_bytes())?);
    let (here, flags) = (libc::AT_FDCWD, libc::RENAME_EXCHANGE);
    // SAFETY: the pointers are to C strings.
    let result =
        unsafe { libc::syscall(libc::SYS_renameat2, here, one.as_ptr(), here, other.as_ptr(), flags) };
    check("renameat2", result).map(drop)
}

/// Returns whether one of `poll`'s events, an error or the end of the file is pending.
pub fn is_ready(file: &File, events: i16) -> bool {
    poll(&mut [poll_entry(file, events)])
}

pub fn poll_entry(file: &File, events: i16) -> libc::pollfd {
    libc::pollfd { fd: file.as_raw_fd(), events, revents: 0 }
}

/// Sets `revents` in each entry without waiting, and returns whether any is ready.
pub fn poll(entries: &mut [libc::pollfd]) -> bool {
    // SAFETY: the pointer is to that many entries. The call is interrupted only if nothing is pending.
    !entries.is_empty() && unsafe { libc::poll(entries.as_mut_ptr(), entries.len() as libc::nfds_t, 0) > 0 }
}

pub fn create_epoll() -> io::Result<File> {
    // SAFETY: the call takes no pointer, and returns a new descriptor.
    unsafe { own("epoll_create1", libc::epoll_create1(libc::EPOLL_CLOEXEC)) }
}

/// Makes `epoll` readable while the socket's peer has stopped writing, until the socket is closed.
pub fn watch_for_close(epoll: &File, socket: &File) -> io::Result<()> {
    let mut event = libc::epoll_event { events: libc::EPOLLRDHUP as u32, u64: 0 };
    // SAFETY: the pointer is to a local value.
    let result =
        unsafe { libc::epoll_ctl(epoll.as_raw_fd(), libc::EPOLL_CTL_ADD, socket.as_raw_fd(), &mut event) };
    check("epoll_ctl", result).map(drop)
}

pub fn read_status_flags(file: &File) -> i32 {
    // SAFETY: the call takes no pointer.
    unsafe { libc::fcntl(file.as_raw_fd(), libc::F_GETFL) }
}

pub fn set_status_flags(file: &File, flags: i32) {
    // SAFETY: the call takes no pointer.
    unsafe { libc::fcntl(file.as_raw_fd(), libc::F_SETFL, flags) };
}

pub fn is_blocking(file: &File) -> bool {
    read_status_flags(file) & libc::O_NONBLOCK == 0
}

/// Sets `O_NONBLOCK` during an action. No other thread runs meanwhile, so the program cannot notice.
pub fn without_blocking<T>(file: &File, action: impl FnOnce() -> T) -> T {
    let flags = read_status_flags(file);
    set_status_flags(file, flags | libc::O_NONBLOCK);
    let result = action();
    set_status_flags(file, flags);
    result
}

/// Returns `SO_RCVTIMEO` or `SO_SNDTIMEO` in nanoseconds, if the file is a socket that has one.
pub fn read_socket_timeout(file: &File, option: i32) -> Option<i64> {
    let mut time = libc::timeval { tv_sec: 0, tv_usec: 0 };
    let mut size = size_of_val(&time) as libc::socklen_t;
    // SAFETY: the pointers are to a value and its size.
    unsafe {
        libc::getsockopt(file.as_raw_fd(), libc::SOL_SOCKET, option, (&raw mut time).cast(), &mut size)
    };
    let nanoseconds = time.tv_sec.saturating_mul(1_000_000_000).saturating_add(time.tv_usec * 1000);
    (nanoseconds > 0).then_some(nanoseconds)
}

/// Returns the offset of the next data (`SEEK_DATA`) or hole (`SEEK_HOLE`) of a sparse file.
pub fn seek(file: &File, offset: u64, whence: i32) -> Option<u64> {
    // SAFETY: the call takes no pointer.
    unsafe { libc::lseek(file.as_raw_fd(), offset as i64, whence) }.try_into().ok()
}

/// Returns a symbolic link to an open file. It works even if the file has been renamed or hidden.
pub fn link_to(file: &File) -> PathBuf {
    format!("/proc/self/fd/{}", file.as_raw_fd()).into()
}

/// Makes this process the parent of its orphaned descendants, so that it can reap them.
pub fn become_subreaper() -> io::Result<()> {
    // SAFETY: the call takes no pointer.
    check("prctl", unsafe { libc::prctl(libc::PR_SET_CHILD_SUBREAPER, 1u64) }).map(drop)
}
