//! System calls that change the content of an open file.
//!
//! The kernel executes them, and the `Disk` notes which blocks have changed. The descriptor's flags decide
//! whether a sync of those blocks follows:
//!
//! ```text
//! O_DSYNC, O_SYNC, RWF_DSYNC, RWF_SYNC   yes; writes through other descriptors of the file are not affected
//! O_DIRECT                               no, but they reach the disk's cache, which any sync flushes
//! ```

use std::fs::File;
use std::io;
use std::ops::Range;

use syscalls::Sysno;

use super::Action;
use super::full_disk::find_filled_bytes;
use crate::disk::SyncKind;
use crate::thread::Call;
use crate::{Supervisor, os};

/// Smaller allocations are cheap, and larger ones must fail, since they exceed a node's disk.
const SPARSE_ALLOCATIONS: Range<u64> = 1 << 20..1 << 30;

/// Returns the flags of an open file, with those that a `pwritev2` adds for its own write.
fn read_write_flags(call: &Call, file: &File) -> i32 {
    let mut flags = os::read_status_flags(file);
    let own_flags = if call.number == Sysno::pwritev2 { call.arguments[5] as i32 } else { 0 };
    if own_flags & libc::RWF_DSYNC != 0 {
        flags |= libc::O_DSYNC;
    }
    if own_flags & libc::RWF_SYNC != 0 {
        flags |= libc::O_SYNC;
    }
    if own_flags & libc::RWF_APPEND != 0 {
        flags |= libc::O_APPEND;
    }
    if own_flags & libc::RWF_NOAPPEND != 0 {
        flags &= !libc::O_APPEND;
    }
    flags
}

/// Returns the offset of a positional write; `None` for a write at the descriptor's own offset.
pub(super) fn get_offset(call: &Call) -> Option<u64> {
    let is_positional = matches!(call.number, Sysno::pwrite64 | Sysno::pwritev | Sysno::pwritev2);
    Some(call.arguments[3]).filter(|&offset| is_positional && offset != u64::MAX)
}

impl Supervisor {
    /// Executes a call that changes the file in its first argument.
    pub(super) fn modify_file(&mut self, call: &Call) -> io::Result<Action> {
        let Ok(file) = self.threads[call.thread].duplicate(call.arguments[0]) else {
            return Ok(Action::Execute);
        };
        let flags = read_write_flags(call, &file);
        if let Some(errno) = self.find_write_error(call, &file, flags)? {
            return Ok(Action::Fail(errno));
        }
        let is_resize = matches!(call.number, Sysno::ftruncate | Sysno::fallocate);
        let old_length = if is_resize { file.metadata()?.len() } else { 0 };
        let result = if self.has_limited_space() {
            let bytes = find_filled_bytes(call, &file, flags)?;
            match self.cut_write(call, &file, &bytes)? {
                Some(size) => self.execute_instead(call, &call.with_argument(2, size))?,
                None if self.lacks_space_for(call, &file, &bytes)? => return Ok(Action::Fail(libc::ENOSPC)),
                None => self.execute_change(call)?,
            }
        } else {
            self.execute_change(call)?
        };
        let Ok(count) = u64::try_from(result) else { return Ok(Action::Done) };
        if is_resize || count > 0 {
            self.report_file_change(call, &file);
        }
        let mut action = Action::Done;
        if is_resize {
            self.follow_resize(call, &file, flags, old_length)?;
        } else {
            action = self.follow_write(call, &file, flags, count)?;
        }
        self.note_change(&file);
        Ok(action)
    }

    /// Reports an `ftruncate` or a `fallocate` to the disk.
    fn follow_resize(&mut self, call: &Call, file: &File, flags: i32, old_length: u64) -> io::Result<()> {
        let [_, mode, offset, size, ..] = call.arguments;
        let (path, metadata) = (os::link_to(file), file.metadata()?);
        let is_truncation = call.number == Sysno::ftruncate;
        if is_truncation {
            self.note_length(&path, &metadata, old_length);
        } else if mode as i32 & !libc::FALLOC_FL_KEEP_SIZE == 0 {
            self.note_length(&path, &metadata, old_length);
            self.disk.note_reservation(&metadata, offset..offset + size);
        } else {
            self.disk.note_new_layout(&path, &metadata);
        }
        // Linux syncs a `fallocate` through a synchronous descriptor, but no truncation.
        if flags & libc::O_DSYNC != 0 && !is_truncation {
            self.disk.record_irreversible();
        }
        Ok(())
    }

    /// Of a large `fallocate`, only the last byte is allocated. The rest is a hole, which reads the same.
    fn execute_change(&mut self, call: &Call) -> io::Result<i64> {
        let [_, mode, offset, size, ..] = call.arguments;
        let allocates = call.number == Sysno::fallocate && mode as i32 & !libc::FALLOC_FL_KEEP_SIZE == 0;
        if !(self.saves_stops() && allocates && SPARSE_ALLOCATIONS.contains(&size) && offset as i64 >= 0) {
            return self.execute(call);
        }
        self.execute_instead(call, &call.with_argument(2, offset + size - 1).with_argument(3, 1))
    }

    pub(super) fn execute_instead(&mut self, call: &Call, changed: &Call) -> io::Result<i64> {
        let result = self.execute(changed)?;
        call.finish(result); // this restores its arguments
        Ok(result)
    }

    /// Returns the `errno` with which the fault `disk-error` fails a change of a file, if it does.
    fn find_write_error(&mut self, call: &Call, file: &File, flags: i32) -> io::Result<Option<i32>> {
        let is_writable = flags & libc::O_ACCMODE != libc::O_RDONLY;
        if self.disk_errors.write_percentage == 0 || !is_writable || call.number == Sysno::ftruncate {
            return Ok(None);
        }
        let needs_space = call.number == Sysno::fallocate
            || flags & libc::O_APPEND != 0
            || get_offset(call).or_else(|| os::seek(file, 0, libc::SEEK_CUR)) >= Some(file.metadata()?.len());
        Ok(self.draw_write_error(call, &os::link_to(file), needs_space))
    }

    /// Reports a write of `count` bytes to the disk, and syncs them if its `flags` require that.
    fn follow_write(&mut self, call: &Call, file: &File, flags: i32, count: u64) -> io::Result<Action> {
        let metadata = file.metadata()?;
        // With `O_APPEND`, Linux ignores the offset of a positional write.
        let end = match get_offset(call) {
            _ if flags & libc::O_APPEND != 0 => Some(metadata.len()),
            Some(offset) => Some(offset + count),
            None => os::seek(file, 0, libc::SEEK_CUR),
        };
        let bytes = end.map(|end| end.saturating_sub(count)..end);
        // The turn may end here, so that the simulation can cut the power before the write is synced.
        if bytes.as_ref().is_some_and(|bytes| self.disk.can_tear(&metadata, bytes)) {
            self.has_data_at_risk = true;
            self.streams.must_end_turn |= self.stop_at_tearable_write;
        }
        let now = self.clock.now();
        match bytes {
            Some(bytes) if flags & libc::O_DSYNC != 0 && count > 0 => {
                self.disk.note_synchronous_write(&metadata, &bytes, now);
                let kind = if flags & libc::O_SYNC == libc::O_SYNC { SyncKind::Full } else { SyncKind::Data };
                Ok(self.sync_write(call, file, bytes, kind))
            }
            Some(bytes) if flags & libc::O_DIRECT != 0 && count > 0 => {
                self.disk.note_write(&metadata, Some(&bytes), now);
                self.sync_without_flush(call, file, bytes)
            }
            bytes => {
                self.disk.note_write(&metadata, bytes.as_ref(), now);
                Ok(Action::Done)
            }
        }
    }

    /// Notes that the kernel is about to copy data to the file with this descriptor. Any of its bytes may
    /// change. So if the descriptor is synchronous, the file loses nothing from now on.
    pub(super) fn note_copy(&mut self, call: &Call, descriptor: u64) {
        let Ok(file) = self.threads[call.thread].duplicate(descriptor) else { return };
        let Ok(metadata) = file.metadata() else { return };
        self.disk.note_write(&metadata, None, self.clock.now());
        if read_write_flags(call, &file) & libc::O_DSYNC != 0 {
            self.disk.set_write_through(&metadata, "a copy through a synchronous descriptor is not followed");
        }
    }

    pub(super) fn copy_range(&mut self, call: &Call) -> io::Result<Action> {
        let [source, source_place, target, target_place, size, _] = call.arguments;
        if self.lacks_space_for_copy(call, (source, source_place), (target, target_place), size)? {
            return Ok(Action::Fail(libc::ENOSPC));
        }
        self.note_copy(call, target);
        let result = self.execute(call)?;
        if result >= 0 {
            self.note_crash_point();
        }
        if result > 0
            && self.reports_changes()
            && let Ok(file) = self.threads[call.thread].duplicate(target)
        {
            self.report_file_change(call, &file);
        }
        Ok(Action::Done)
    }
}
