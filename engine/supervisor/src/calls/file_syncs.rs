//! System calls that make files durable: `fsync` and its relatives, and synchronous writes.
//!
//! The kernel does not sync anything. The simulated `Disk` only notes what a power loss can no longer undo:
//!
//! ```text
//! the thread calls fsync     Disk::begin_sync notes the file's content
//! it waits up to 5 ms        in virtual time
//! its wait ends              Disk::end_sync makes that content durable, and the entries that it needs
//! ```
//!
//! `msync`, `sync_file_range` and a synchronous write do that only for the blocks of their range.

use std::fs::File;
use std::io;
use std::ops::Range;
use std::os::unix::fs::MetadataExt;
use std::path::PathBuf;

use syscalls::Sysno;

use super::Action;
use super::file_writes::get_offset;
use crate::clock::{MILLISECOND, Time};
use crate::disk::{ALL_BYTES, PendingSync, SyncKind, name_file};
use crate::maps::Mapping;
use crate::network::{build_notice, kind};
use crate::thread::{Call, Event};
use crate::{Supervisor, os};

/// A sync takes up to this long. Other threads run meanwhile, and a power loss may come first.
const MAX_SYNC_DURATION: Time = 5 * MILLISECOND;
/// Stands for the descriptor of an `msync`, which has none.
const MAPPING: i32 = -1;

/// Files, each with the bytes that a sync covers.
type Ranges = Vec<(PathBuf, Range<u64>)>;

impl Supervisor {
    /// Handles `fsync` and its relatives. The data become durable only when the thread's wait ends.
    pub(super) fn sync(&mut self, call: &Call) -> io::Result<Action> {
        let file;
        // An `msync` without `MS_SYNC` does not wait for the disk, and so guarantees nothing.
        let sync = match call.number {
            Sysno::syncfs if self.is_on_other_file_system(call) => Ok(PendingSync::default()),
            Sysno::sync | Sysno::syncfs => self.disk.begin_sync_of_all(),
            Sysno::msync if call.arguments[2] as i32 & libc::MS_SYNC == 0 => return Ok(Action::Execute),
            Sysno::msync => match self.execute(call)? {
                0 => self.begin_fallible_sync(call, MAPPING, &self.list_mapped_ranges(call), SyncKind::Data),
                _ => return Ok(Action::Done),
            },
            _ => {
                let Ok(duplicate) = self.threads[call.thread].duplicate(call.arguments[0]) else {
                    return Ok(Action::Execute);
                };
                file = duplicate;
                let metadata = file.metadata()?;
                if !(metadata.is_file() || metadata.is_dir()) {
                    return Ok(Action::Execute);
                }
                let kind = if call.number == Sysno::fsync { SyncKind::Full } else { SyncKind::Data };
                self.begin_fallible_sync(
                    call,
                    call.arguments[0] as i32,
                    &[(os::link_to(&file), ALL_BYTES)],
                    kind,
                )
            }
        };
        Ok(self.wait_for_sync(call, sync, 0))
    }

    /// Returns whether the descriptor of a `syncfs` is outside the folder of a crash test.
    fn is_on_other_file_system(&self, call: &Call) -> bool {
        let link = format!("/proc/{}/fd/{}", call.thread.0, call.arguments[0]);
        self.disk.tested_folder.is_some()
            && std::fs::read_link(link)
                .is_ok_and(|path| self.disk.contains(&path) && !self.disk.follows(&path))
    }

    /// Syncs the bytes that a write with `O_DSYNC` or `RWF_DSYNC` has just put into the page cache.
    pub(super) fn sync_write(
        &mut self,
        call: &Call,
        file: &File,
        bytes: Range<u64>,
        kind: SyncKind,
    ) -> Action {
        let ranges = [(os::link_to(file), bytes.clone())];
        let sync = self.begin_fallible_sync(call, call.arguments[0] as i32, &ranges, kind);
        // If the sync fails, Linux leaves the descriptor's offset where it was.
        if sync.as_ref().is_ok_and(|sync| sync.error.is_some()) && get_offset(call).is_none() {
            os::seek(file, bytes.start, libc::SEEK_SET);
        }
        self.wait_for_sync(call, sync, (bytes.end - bytes.start) as i64)
    }

    /// Notes bytes that a call sends to the disk without flushing the disk's cache, as a direct write does.
    pub(super) fn sync_without_flush(
        &mut self,
        call: &Call,
        file: &File,
        bytes: Range<u64>,
    ) -> io::Result<Action> {
        if self.disk.note_cached(&os::link_to(file), &file.metadata()?, bytes).is_err() {
            self.allow_unmodelled_sync(call);
        }
        Ok(Action::Done)
    }

    /// Handles `sync_file_range`. If it waits for no write, it guarantees nothing. PostgreSQL only starts
    /// writes with it, and RocksDB calls it without flags to see whether it exists.
    pub(super) fn sync_range(&mut self, call: &Call) -> io::Result<Action> {
        let [descriptor, offset, length, flags, ..] = call.arguments;
        if flags as u32 == libc::SYNC_FILE_RANGE_WRITE {
            return Ok(Action::Execute);
        }
        let writes = flags as u32 & libc::SYNC_FILE_RANGE_WRITE != 0;
        if self.execute(call)? < 0 || !writes {
            return Ok(Action::Done);
        }
        let file = self.threads[call.thread].duplicate(descriptor)?;
        let end = if length == 0 { u64::MAX } else { offset + length };
        self.sync_without_flush(call, &file, offset..end)
    }

    /// Begins a sync that the fault `disk-error` can hit, and that reports the files' earlier errors.
    fn begin_fallible_sync(
        &mut self,
        call: &Call,
        descriptor: i32,
        ranges: &[(PathBuf, Range<u64>)],
        kind: SyncKind,
    ) -> io::Result<PendingSync> {
        let (descriptor, mut error) = ((self.threads[call.thread].process.0, descriptor), None);
        for (path, bytes) in ranges {
            self.draw_sync_error(call, path, bytes)?;
            error = error.or(self.disk.find_unreported_error(&path.metadata()?, descriptor));
        }
        let mut sync = self.disk.begin_sync(ranges, kind)?;
        sync.error = error;
        Ok(sync)
    }

    /// `result` is what the call returns if the sync succeeds. `sync` is an error if a file was unreadable.
    fn wait_for_sync(&mut self, call: &Call, sync: io::Result<PendingSync>, result: i64) -> Action {
        if sync.is_err() {
            self.allow_unmodelled_sync(call);
        }
        let mut sync = sync.unwrap_or_default();
        sync.result = result;
        let duration = self.schedule.draw_duration(MAX_SYNC_DURATION);
        self.report_sync(call, kind::SYNC);
        Action::Wait(Event::Sync(sync), self.clock.after(duration))
    }

    pub(super) fn end_sync(&mut self, call: &Call, sync: PendingSync) -> Action {
        self.report_sync(call, kind::SYNCED);
        Action::Return(self.disk.end_sync(sync))
    }

    /// Sends a server's notice with the name of the file, or with that of a call that has none.
    fn report_sync(&mut self, call: &Call, kind: u8) {
        if self.network.is_none() {
            return;
        }
        let link = format!("/proc/{}/fd/{}", call.thread.0, call.arguments[0]);
        let path = std::fs::read_link(link).ok().filter(|_| call.number != Sysno::sync).unwrap_or_default();
        self.file_uses.last_sync = (call.number.name(), name_file(&path));
        let name = path.file_name().and_then(|name| name.to_str()).unwrap_or(call.number.name());
        self.streams.add_notice(self.clock.now(), build_notice(kind, name.as_bytes()));
    }

    /// Returns the parts of files that have a shared mapping in the range of an `msync`.
    fn list_mapped_ranges(&self, call: &Call) -> Ranges {
        let [address, length, ..] = call.arguments;
        let parse = |line: &str| -> Option<(u64, Range<u64>)> {
            let Mapping { addresses: Range { start, end }, permissions, offset, inode, .. } =
                Mapping::parse(line)?;
            if address + length <= start || end <= address {
                return None;
            }
            let bytes = offset + (address.max(start) - start)..offset + ((address + length).min(end) - start);
            (permissions.ends_with('s') && length > 0).then_some((inode, bytes))
        };
        let mappings: Vec<_> = call.thread.read_proc("maps").lines().filter_map(parse).collect();
        let mut ranges = Ranges::new();
        for (path, metadata) in self.disk.list_files() {
            for (_, bytes) in mappings.iter().filter(|(inode, _)| *inode == metadata.ino()) {
                let is_whole_file = bytes.start == 0 && bytes.end >= metadata.len();
                ranges.push((path.clone(), if is_whole_file { ALL_BYTES } else { bytes.clone() }));
            }
        }
        ranges
    }

    /// Executes a call that may make data durable in an unknown way. From now on, a power loss takes nothing.
    pub(super) fn allow_unmodelled_sync(&mut self, call: &Call) -> Action {
        self.disk.keeps_everything = true;
        self.caveats.syncs.insert(call.number.name().to_owned());
        Action::Execute
    }
}
