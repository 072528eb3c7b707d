//! The fault `disk-error`: chooses the writes and syncs that fail.
//!
//! A write that fails has no effect. A sync that fails loses the blocks that it had to write; see
//! `disk/failed_syncs.rs`. Each error ends the turn, whose reply describes it to the simulation.

use std::fs;
use std::io;
use std::ops::Range;
use std::path::Path;

use super::full_disk::Space;
use crate::Supervisor;
use crate::disk::name_file;
use crate::thread::Call;

/// A sync fails for lack of space one time in so many, as on a thinly provisioned volume.
const SYNC_LACKS_SPACE_ONE_IN: usize = 4;

/// The fault's state in the current turn.
#[derive(Default)]
pub struct DiskErrors {
    /// The percentage of the writes that fail.
    pub write_percentage: u8,
    pub sync_percentage: u8,
    /// This and the next field last beyond the turn.
    pub space: Space,
    /// In a crash test, the one sync that fails, numbered as by `FileUses::fallible_syncs`.
    failing_sync: Option<usize>,
    /// Describes the error that has ended the turn, such as "fsync of log failed with EIO". Otherwise empty.
    pub description: String,
}

impl Supervisor {
    /// Makes one sync fail. Those that have blocks to write are numbered from 1.
    pub fn fail_sync(&mut self, number: usize) {
        self.disk_errors.failing_sync = Some(number);
    }

    /// Returns the `errno` of a write that is to fail. Only one that needs new space can lack it.
    pub(super) fn draw_write_error(&mut self, call: &Call, path: &Path, needs_space: bool) -> Option<i32> {
        if !self.draw_failure(self.disk_errors.write_percentage, path) {
            return None;
        }
        let errno =
            if needs_space { self.schedule.random.pick(&[libc::EIO, libc::ENOSPC]) } else { libc::EIO };
        self.report_disk_error(call, path, errno);
        Some(errno)
    }

    /// Perhaps lets the blocks fail that a sync of these bytes is about to write.
    pub(super) fn draw_sync_error(&mut self, call: &Call, path: &Path, bytes: &Range<u64>) -> io::Result<()> {
        let Some(errno) = self.choose_sync_error(path, bytes)? else { return Ok(()) };
        if self.disk.fail_blocks(path, bytes, errno)? {
            self.report_disk_error(call, path, errno);
            // A crash test reports such a mapping anyway.
            if self.disk.has_silent_stores(&path.metadata()?) && !self.is_crash_test {
                let reason = "a failed sync loses nothing in a file with a writable mapping";
                self.caveats.spared_files.insert(name_target(path), reason);
            }
        }
        Ok(())
    }

    fn choose_sync_error(&mut self, path: &Path, bytes: &Range<u64>) -> io::Result<Option<i32>> {
        if self.disk.tested_folder.is_some() && self.disk.has_dirty_blocks(path, bytes)? {
            self.file_uses.fallible_syncs += 1;
            if self.disk_errors.failing_sync == Some(self.file_uses.fallible_syncs) {
                return Ok(Some(libc::EIO));
            }
        }
        if !self.draw_failure(self.disk_errors.sync_percentage, path) {
            return Ok(None);
        }
        let lacks_space = self.schedule.random.one_in(SYNC_LACKS_SPACE_ONE_IN);
        Ok(Some(if lacks_space { libc::ENOSPC } else { libc::EIO }))
    }

    /// Without the fault, this takes no random number, so it does not change the schedule.
    fn draw_failure(&mut self, percentage: u8, path: &Path) -> bool {
        percentage > 0
            && self.disk_errors.description.is_empty()
            && path.metadata().is_ok_and(|metadata| self.disk.can_fail(&metadata))
            && self.schedule.random.below(100) < percentage.into()
    }

    fn report_disk_error(&mut self, call: &Call, path: &Path, errno: i32) {
        let error = if errno == libc::ENOSPC { "ENOSPC" } else { "EIO" };
        self.disk_errors.description =
            format!("{} of {} failed with {error}", call.number.name(), name_target(path));
        self.streams.must_end_turn = true;
    }
}

/// `path` may be a link to a descriptor.
fn name_target(path: &Path) -> String {
    name_file(&fs::read_link(path).unwrap_or_else(|_| path.to_owned()))
}
