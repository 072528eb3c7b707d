//! Gives a node its own process ids, network and temporary folders, and makes all other files read-only.
//!
//! This keeps nodes and runs from affecting each other. It is not a sandbox for hostile programs.
//!
//! The process that launches a node calls `enter_namespaces`, and forks. The child calls `set_up_namespaces`,
//! and becomes the supervisor. A node whose program is /tmp/raft/node then sees a /tmp that has only `raft`,
//! read-only, and its own files.

use std::ffi::{CStr, CString};
use std::fs::{self, File};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::ffi::OsStrExt;
use std::os::unix::fs::{chroot, symlink};
use std::path::{Path, PathBuf};

use dscheck_util::random::Random;

use super::os::{self, FailedCall, check};

const TMPFS_OPTIONS: &CStr = c"size=1g,mode=1777";

/// Enters new namespaces. The next child of this process is process 1 in them.
pub fn enter_namespaces() -> io::Result<()> {
    let namespaces = libc::CLONE_NEWPID | libc::CLONE_NEWNS | libc::CLONE_NEWNET | libc::CLONE_NEWIPC;
    // SAFETY: these calls take no pointer.
    unsafe {
        if libc::unshare(namespaces) == 0 {
            return Ok(());
        }
        // Without root, a user namespace gives the right to create the others.
        let (user, group) = (libc::geteuid(), libc::getegid());
        check("unshare", libc::unshare(namespaces | libc::CLONE_NEWUSER))?;
        // Keep the same ids inside it. The kernel accepts the map of groups only after this "deny".
        fs::write("/proc/self/setgroups", "deny")
            .and_then(|()| fs::write("/proc/self/uid_map", format!("{user} {user} 1")))
            .and_then(|()| fs::write("/proc/self/gid_map", format!("{group} {group} 1")))
            .map_err(|error| FailedCall::error("write to uid_map", error.raw_os_error().unwrap_or(0)))
    }
}

/// As process 1 of the new namespaces, replaces each of `folders` by an empty one.
///
/// `visible` are the entries of those folders that stay, read-only, because the program is among them.
pub fn set_up_namespaces(folders: &[PathBuf], visible: &[PathBuf]) -> io::Result<()> {
    if std::process::id() != 1 {
        return Err(io::Error::other("this process is not in namespaces of its own"));
    }
    let none = Path::new("none");
    // Keep the following changes from propagating to the mounts of the host.
    mount(none, Path::new("/"), c"", libc::MS_REC | libc::MS_PRIVATE, c"")?;
    make_all_read_only()?;
    // A new /proc shows the process ids of this namespace.
    mount(none, Path::new("/proc"), c"proc", libc::MS_NOSUID | libc::MS_NODEV | libc::MS_NOEXEC, c"")?;
    // Language runtimes size their heaps and thread pools by the host's limits in this folder, so it is
    // hidden under an empty one. An error is ignored, because the folder need not exist.
    _ = mount(none, Path::new("/sys/fs/cgroup"), c"tmpfs", libc::MS_RDONLY, c"");
    // The new mounts will hide the visible entries, so they are opened first, and mounted again afterwards.
    let open = |path| os::open_handle(path, true).ok();
    let originals: Vec<_> = visible.iter().filter_map(|path| Some((path, open(path)?))).collect();
    for folder in folders {
        mount(none, folder, c"tmpfs", 0, TMPFS_OPTIONS)?;
    }
    for (path, original) in originals {
        restore(&original, path)?;
    }
    start_loopback()
}

/// Shows the first folder of each pair at the second path too. A folder that is not visible is skipped.
///
/// A replay thus gives its nodes the paths of the saved run. Call this after `set_up_namespaces`.
pub fn mount_aliases(mut aliases: Vec<(PathBuf, PathBuf)>) -> io::Result<()> {
    if std::process::id() != 1 {
        return Err(io::Error::other("this process is not in namespaces of its own"));
    }
    // An alias may lie within another, or hide the folder of another.
    aliases.sort_by(|one, other| one.1.cmp(&other.1));
    let open = |(folder, alias): (PathBuf, PathBuf)| Some((os::open_handle(&folder, true).ok()?, alias));
    let originals: Vec<_> = aliases.into_iter().filter_map(open).collect();
    for (original, alias) in originals {
        if fs::create_dir_all(&alias).is_err() {
            create_in_read_only_folder(&alias)?;
        }
        bind(&original, &alias)?;
    }
    Ok(())
}

/// Mounts an empty file system in memory, which has room for so many bytes.
pub fn mount_memory(path: &Path, bytes: u64) -> io::Result<()> {
    mount(Path::new("none"), path, c"tmpfs", 0, &CString::new(format!("size={bytes},mode=755"))?)
}

/// Covers a read-only folder with an overlay, whose changes go to `upper`. `work` is the kernel's scratch
/// folder beside that.
///
/// The options are those that Linux allows without root, so that the mount behaves alike for all users.
pub fn mount_overlay(path: &Path, upper: &Path, work: &Path) -> io::Result<()> {
    // The path of a descriptor has no comma or colon, which would need escapes.
    let handles = [os::open_handle(path, true)?, os::open_handle(upper, true)?, os::open_handle(work, true)?];
    let [lower, upper, work] = handles.each_ref().map(|handle| os::link_to(handle).display().to_string());
    let options = format!("lowerdir={lower},upperdir={upper},workdir={work},userxattr,index=off,xino=off");
    mount(Path::new("none"), path, c"overlay", 0, &CString::new(options)?)
}

/// Creates a folder, by replacing its nearest existing ancestor with one in memory that has the same entries.
fn create_in_read_only_folder(path: &Path) -> io::Result<()> {
    let parent = path.ancestors().find(|folder| folder.is_dir()).ok_or(io::ErrorKind::NotFound)?;
    let rest = path.strip_prefix(parent).map_err(io::Error::other)?;
    let open = |entry: fs::DirEntry| {
        Some((
            entry.file_name(),
            os::open_handle(&entry.path(), false).ok()?,
            fs::read_link(entry.path()).ok(),
        ))
    };
    let entries: Vec<_> = fs::read_dir(parent)?.flatten().filter_map(open).collect();
    let none = Path::new("none");
    mount(none, parent, c"tmpfs", 0, c"mode=755")?;
    // The path `/` still leads to the old root, and `/..` to what is mounted on it.
    let is_root = parent == Path::new("/");
    let copy = if is_root { Path::new("/..") } else { parent };
    for (name, original, link_target) in entries {
        match link_target {
            Some(target) => symlink(target, copy.join(name))?,
            None => restore(&original, &copy.join(name))?,
        }
    }
    fs::create_dir_all(copy.join(rest))?;
    mount(none, copy, c"", libc::MS_REMOUNT | libc::MS_RDONLY, c"")?;
    if is_root { chroot(copy) } else { Ok(()) }
}

/// Shows an entry that a mount has hidden, at a path that does not exist yet.
fn restore(original: &File, path: &Path) -> io::Result<()> {
    if original.metadata()?.is_dir() {
        fs::create_dir(path)?;
    } else {
        File::create_new(path)?;
    }
    bind(original, path)
}

fn bind(original: &File, path: &Path) -> io::Result<()> {
    mount(&os::link_to(original), path, c"", libc::MS_BIND | libc::MS_REC, c"")
}

/// Gives this process and its later children a host name of their own.
pub fn rename_host(name: &str) -> io::Result<()> {
    // SAFETY: the pointer is to a name of the given length.
    unsafe {
        check("unshare", libc::unshare(libc::CLONE_NEWUTS))?;
        check("sethostname", libc::sethostname(name.as_ptr().cast(), name.len())).map(drop)
    }
}

/// Draws the id of the next process, so that ids differ between nodes, as they would on one host.
///
/// Otherwise each namespace would count from 1. An error is ignored, because not every kernel has this
/// setting.
pub fn choose_next_process_id(random: &mut Random) {
    _ = fs::write("/proc/sys/kernel/ns_last_pid", (1000 + random.below(29_000)).to_string());
}

fn mount(source: &Path, target: &Path, kind: &CStr, flags: u64, options: &CStr) -> io::Result<()> {
    let source = CString::new(source.as_os_str().as_bytes())?;
    let target = CString::new(target.as_os_str().as_bytes())?;
    // SAFETY: all pointers are to C strings.
    let result = unsafe {
        libc::mount(source.as_ptr(), target.as_ptr(), kind.as_ptr(), flags, options.as_ptr().cast())
    };
    check("mount", result).map(drop)
}

fn make_all_read_only() -> io::Result<()> {
    let change =
        libc::mount_attr { attr_set: libc::MOUNT_ATTR_RDONLY, attr_clr: 0, propagation: 0, userns_fd: 0 };
    let (root, size) = (c"/".as_ptr(), size_of_val(&change));
    // SAFETY: the pointers are to a C string and to a value of the given size.
    let result = unsafe {
        libc::syscall(
            libc::SYS_mount_setattr,
            libc::AT_FDCWD,
            root,
            libc::AT_RECURSIVE,
            &raw const change,
            size,
        )
    };
    check("mount_setattr", result).map(drop)
}

/// Lets a node listen on localhost, as a profiler or a metrics endpoint does.
fn start_loopback() -> io::Result<()> {
    // SAFETY: the descriptor is new, and all zeros are a valid request.
    unsafe {
        let socket = os::own("socket", libc::socket(libc::AF_INET, libc::SOCK_DGRAM, 0))?;
        let mut request: libc::ifreq = std::mem::zeroed();
        request.ifr_name[..2].copy_from_slice(&[b'l' as _, b'o' as _]);
        request.ifr_ifru.ifru_flags = libc::IFF_UP as i16;
        let result = libc::ioctl(socket.as_raw_fd(), libc::SIOCSIFFLAGS as _, &raw const request);
        check("ioctl SIOCSIFFLAGS", result).map(drop)
    }
}
