//! A full disk, on which each call that needs space in the working folder fails with `ENOSPC`.
//!
//! A call needs space if it creates a name, makes a file longer or fills a hole, unless `fallocate` has
//! reserved those blocks.
//! ext4 still appends to a file's last block, but a file system that copies on write need not. Overwriting,
//! truncating, renaming and deleting always succeed.
//!
//! Each failure ends the turn, as the errors of `disk_errors` do.
//!
//! The first write that needs space may instead be cut short at the end of a block.

use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::path::Path;

use syscalls::Sysno;

use super::descriptors::list_buffers;
use super::file_writes::get_offset;
use crate::disk::{BLOCK, name_file};
use crate::thread::Call;
use crate::{Supervisor, os};

#[derive(Clone, Copy, Default, PartialEq)]
pub enum Space {
    #[default]
    Unlimited,
    /// The next call that needs space fills the disk. If it is a write that spans blocks, it is cut short.
    LastBlock,
    Full,
}

impl Supervisor {
    pub fn fill_disk(&mut self, has_last_block: bool) {
        self.disk_errors.space = if has_last_block { Space::LastBlock } else { Space::Full };
    }

    pub(super) fn has_limited_space(&self) -> bool {
        self.disk_errors.space != Space::Unlimited
    }

    /// Returns whether a call that needs space for the file with this absolute path fails, and reports that.
    pub(super) fn lacks_space(&mut self, call: &Call, path: &Path) -> bool {
        if !self.has_limited_space() || !is_in_working_folder(path) {
            return false;
        }
        self.report_full_disk(call, path, "failed with ENOSPC");
        true
    }

    /// As `lacks_space`, for a call that writes or allocates these bytes of a file.
    pub(super) fn lacks_space_for(
        &mut self,
        call: &Call,
        file: &File,
        bytes: &Range<u64>,
    ) -> io::Result<bool> {
        Ok(self.find_first_new_byte(file, bytes)?.is_some()
            && self.lacks_space(call, &fs::read_link(os::link_to(file))?))
    }

    /// Returns the size to which the disk's last block cuts a write of these bytes, if it does.
    pub(super) fn cut_write(
        &mut self,
        call: &Call,
        file: &File,
        bytes: &Range<u64>,
    ) -> io::Result<Option<u64>> {
        let has_one_buffer = matches!(call.number, Sysno::write | Sysno::pwrite64);
        if self.disk_errors.space != Space::LastBlock || !has_one_buffer {
            return Ok(None);
        }
        let Some(first) = self.find_first_new_byte(file, bytes)? else { return Ok(None) };
        let end = (first + 1).next_multiple_of(BLOCK);
        let path = fs::read_link(os::link_to(file))?;
        if end >= bytes.end || !is_in_working_folder(&path) {
            return Ok(None);
        }
        let size = end - bytes.start;
        self.report_full_disk(
            call,
            &path,
            &format!("wrote only {size} of {} bytes", bytes.end - bytes.start),
        );
        Ok(Some(size))
    }

    /// Returns the first of these bytes that needs space, if any.
    fn find_first_new_byte(&self, file: &File, bytes: &Range<u64>) -> io::Result<Option<u64>> {
        let metadata = file.metadata()?;
        if !metadata.is_file() {
            return Ok(None);
        }
        // Seeking in `file` would move the program's offset.
        let own = File::open(os::link_to(file)).ok();
        let mut offset = bytes.start;
        while offset < bytes.end {
            // The end of the file counts as a hole.
            let hole = own.as_ref().and_then(|own| os::seek(own, offset, libc::SEEK_HOLE));
            offset = hole.unwrap_or(offset.max(metadata.len()));
            if offset < bytes.end && !self.disk.is_reserved(&metadata, offset / BLOCK) {
                return Ok(Some(offset));
            }
            offset = (offset + 1).next_multiple_of(BLOCK);
        }
        Ok(None)
    }

    fn report_full_disk(&mut self, call: &Call, path: &Path, result: &str) {
        self.disk_errors.space = Space::Full;
        self.disk_errors.description = format!("{} of {} {result}", call.number.name(), name_file(path));
        self.streams.must_end_turn = true;
    }
}

/// Returns the bytes that a write or a `fallocate` is about to fill. `flags` are those of the write.
pub(super) fn find_filled_bytes(call: &Call, file: &File, flags: i32) -> io::Result<Range<u64>> {
    let [_, second, third, fourth, ..] = call.arguments;
    let size = match call.number {
        _ if flags & libc::O_ACCMODE == libc::O_RDONLY => return Ok(0..0),
        Sysno::ftruncate => return Ok(0..0),
        Sysno::fallocate if second as i32 & !libc::FALLOC_FL_KEEP_SIZE != 0 => return Ok(0..0),
        Sysno::fallocate => return Ok(third..third.saturating_add(fourth)),
        Sysno::write | Sysno::pwrite64 => third,
        _ => list_buffers(call).iter().fold(0, |sum, &(_, size)| size.saturating_add(sum)),
    };
    let start = match get_offset(call) {
        _ if flags & libc::O_APPEND != 0 => file.metadata()?.len(),
        Some(offset) => offset,
        None => os::seek(file, 0, libc::SEEK_CUR).unwrap_or(0),
    };
    Ok(start..start.saturating_add(size))
}

fn is_in_working_folder(path: &Path) -> bool {
    std::env::current_dir().is_ok_and(|folder| path.starts_with(folder))
}
