//! System calls that make files durable: `fsync` and its relatives.
//!
//! The kernel does not sync anything. The simulated `Disk` only notes what a power loss can no longer undo:
//!
//! ```text
//! the thread calls fsync     Disk::begin_sync notes the file's content
//! it waits up to 5 ms        in virtual time
//! its wait ends              Disk::end_sync makes that content durable, and the earlier part of the journal
//! ```
//!
//! The disk's *journal* lists creations, renames and changes of length. A handler returns an `Action`:
//! `Execute` leaves the call to the kernel, and `Done` means that the handler has had it executed.

use std::io;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use syscalls::Sysno;

use super::Action;
use crate::supervisor::clock::{MILLISECOND, Time};
use crate::supervisor::thread::{Call, Event};
use crate::supervisor::{Supervisor, os};

/// A sync takes up to this long. Other threads run meanwhile, and a power loss may come first.
const MAX_SYNC_DURATION: Time = 5 * MILLISECOND;

impl Supervisor {
    /// Handles `fsync` and its relatives. The data become durable only when the thread's wait ends.
    pub(super) fn sync(&mut self, call: &Call) -> io::Result<Action> {
        let file;
        // The files whose content the call makes durable. Every sync also commits the journal. An `msync`
        // without `MS_SYNC` does not wait for the disk, and so guarantees nothing.
        let paths = match call.number {
            Sysno::sync | Sysno::syncfs => self.disk.list_paths(),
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
                    found if found.is_dir() => Vec::new(), // it commits only the journal
                    _ => return Ok(Action::Execute),
                }
            }
        };
        // This notes the files' present content, since later writes do not become durable with this sync.
        let sync = self.disk.begin_sync(&paths);
        if sync.is_err() {
            self.allow_unmodelled_sync(call);
        }
        let duration = self.schedule.draw_duration(MAX_SYNC_DURATION);
        Ok(Action::Wait(Event::Sync(sync.unwrap_or_default()), self.clock.after(duration)))
    }

    /// Handles `sync_file_range`, which is not modelled.
    ///
    /// With only the flag `SYNC_FILE_RANGE_WRITE`, as PostgreSQL uses it, it starts writes but waits for
    /// none, and so can be ignored.
    pub(super) fn sync_range(&mut self, call: &Call) -> Action {
        if call.arguments[3] as u32 == libc::SYNC_FILE_RANGE_WRITE && self.rules.journals_names {
            return Action::Execute;
        }
        self.allow_unmodelled_sync(call)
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

    /// Executes a call that may make data durable in an unknown way. From now on, a power loss takes nothing.
    pub(super) fn allow_unmodelled_sync(&mut self, call: &Call) -> Action {
        self.disk.keeps_everything = true;
        self.caveats.syncs.insert(call.number.name().to_owned());
        Action::Execute
    }
}
