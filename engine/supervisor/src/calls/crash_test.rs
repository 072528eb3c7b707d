//! The calls that differ on the machines of `dscheck crash`.
//!
//! The command and its check run on separate machines, which stand for one computer. So all of them show the
//! same namespace of process ids. Mercurial, for example, breaks a stale lock only if it is from its own.

use std::io;
use std::os::unix::ffi::OsStrExt;
use std::path::PathBuf;

use syscalls::Sysno;

use super::Action;
use super::file_names::{Name, resolve_folders};
use crate::disk::name_file;
use crate::inodes::PID_NAMESPACE;
use crate::thread::Call;
use crate::{FailedCall, Supervisor};

impl Supervisor {
    /// Returns the calls that the seccomp filter must trap only here.
    pub(crate) fn list_crash_test_traps(&self) -> Vec<Sysno> {
        let mut calls = Vec::new();
        if self.is_crash_test {
            calls.extend([Sysno::readlink, Sysno::readlinkat]);
        }
        if !self.stores.names.is_empty() {
            calls.extend([Sysno::pread64, Sysno::preadv, Sysno::mprotect]);
        }
        calls
    }

    /// Handles `readlink` and `readlinkat`, which give `pid:[INODE]` for /proc/self/ns/pid.
    pub(super) fn read_namespace_link(&mut self, call: &Call) -> Action {
        let [first, second, third, fourth, ..] = call.arguments;
        let (name, buffer, size) = match call.number {
            Sysno::readlink => (Name::new(first), second, third),
            _ => (Name { folder: first, address: second }, third, fourth),
        };
        let path = name.read(call);
        let is_namespace = |target: PathBuf| target.as_os_str().as_bytes().starts_with(b"pid:[");
        if !(path.starts_with("/proc") && path.read_link().is_ok_and(is_namespace)) {
            return Action::Execute;
        }
        let mut text = format!("pid:[{PID_NAMESPACE}]");
        text.truncate(size as usize);
        call.thread.write(buffer, text.as_bytes());
        Action::Return(text.len() as i64)
    }

    /// Ends the run if the kernel has found the machine's own disk full, which is no fault of the test.
    pub(super) fn require_space(&self, result: i64) -> io::Result<()> {
        if self.is_crash_test && result == -i64::from(libc::ENOSPC) {
            return Err(FailedCall::error("write", libc::ENOSPC));
        }
        Ok(())
    }

    /// Notes a call on these paths that has failed with `EXDEV`. An overlay cannot rename a folder that is in
    /// its lower layer.
    pub(super) fn note_failed_move(&mut self, paths: &[PathBuf]) {
        let Some(overlay) = &self.disk.overlay else { return };
        let paths: Vec<PathBuf> = paths.iter().filter_map(|path| resolve_folders(path)).collect();
        if paths.iter().all(|path| path.starts_with(&overlay.path)) {
            for name in paths.iter().filter(|path| path.is_dir()).map(|path| name_file(path)) {
                self.caveats.denials.insert(format!("the rename of the folder {name}"));
                self.file_uses.unmovable.insert(name);
            }
        }
    }
}
