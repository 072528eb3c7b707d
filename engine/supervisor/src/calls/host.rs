//! Entropy, and the properties of the host, which must not differ between runs or computers.
//!
//! `getrandom` returns bytes from the seed, and every program sees four cores and 4 GiB of memory.

use std::collections::HashMap;
use std::io;
use std::path::PathBuf;

use syscalls::Sysno;

use super::{Action, MAX_TRANSFER};
use crate::clock::{SECOND, Time};
use crate::thread::Call;
use crate::tracee::Tracee;
use crate::{Supervisor, rdrand};

/// With a single core, a runtime would have one worker thread. That hides races, and a program that blocks
/// this thread would deadlock.
pub const CORE_COUNT: u32 = 4;
pub const MEMORY_BYTES: i64 = 4 << 30;

/// What /proc shows of the simulated machine, beside its clock.
#[derive(Default)]
pub struct Host {
    /// It is drawn at its first use after each power loss.
    pub boot_id: Option<String>,
    /// The uptime at the last start of the program.
    pub start_uptime: Time,
    /// The path for which each file of `proc_files` stands, by its device and inode.
    pub replaced_files: HashMap<(u64, u64), PathBuf>,
}

impl Supervisor {
    /// Prepares /proc and the times of the files for a start of the program.
    pub(crate) fn prepare_host(&mut self) {
        self.host.start_uptime = self.clock.read(libc::CLOCK_BOOTTIME);
        self.host.replaced_files.clear();
        self.inodes.refresh_all(self.read_timestamp());
    }

    /// Lets `lose_data` change the files as a power loss does, without any effect on their times.
    pub(crate) fn reboot<T>(&mut self, lose_data: impl FnOnce(&mut Supervisor) -> T) -> T {
        self.host.boot_id = None;
        self.inodes.refresh_all(self.read_timestamp());
        let result = lose_data(self);
        self.inodes.restore_times();
        result
    }

    /// Handles the calls that would show the host's state, and has all others handled by `dispatch`.
    pub(super) fn dispatch_hiding_host(&mut self, call: &Call) -> io::Result<Action> {
        use Sysno::*;
        if self.project_folder.is_some()
            && let Some(action) = self.hide_project_links(call)?
        {
            return Ok(action);
        }
        if let Some(action) = self.use_host_file(call)? {
            return Ok(action);
        }
        match call.number {
            stat | lstat | fstat | newfstatat | statx => self.read_status(call),
            readlink | readlinkat => Ok(self.read_namespace_link(call)),
            getdents64 => self.list_folder(call),
            statfs | fstatfs => self.read_file_system(call),
            mmap if call.arguments[3] as i32 & libc::MAP_SHARED == 0 => self.map_code(call),
            open | openat => self.open_proc_file(call)?.map_or_else(|| self.dispatch_and_stamp(call), Ok),
            _ => self.dispatch_and_stamp(call),
        }
    }

    /// Handles a private `mmap` of a file, which is trapped only if it is executable.
    fn map_code(&mut self, call: &Call) -> io::Result<Action> {
        let [_, size, _, _, descriptor, offset] = call.arguments;
        let file = self.threads[call.thread].duplicate(descriptor);
        if let (Ok(address), Ok(file)) = (u64::try_from(self.execute(call)?), file) {
            rdrand::patch_mapping(call.thread, &file, address, size, offset);
        }
        Ok(Action::Done)
    }

    /// Writes seeded random bytes, and returns their number.
    pub(crate) fn write_entropy(&mut self, thread: Tracee, address: u64, size: u64) -> i64 {
        let words = std::iter::repeat_with(|| self.entropy.bits().to_le_bytes());
        let bytes: Vec<u8> = words.flatten().take(MAX_TRANSFER.min(size as usize)).collect();
        thread.write(address, &bytes);
        bytes.len() as i64
    }

    /// Answers `sched_getaffinity`, `getcpu` and `sysinfo`.
    pub(super) fn describe_host(&self, call: &Call) -> Action {
        let [first, second, third, ..] = call.arguments;
        match call.number {
            Sysno::sched_getaffinity if second < 8 => return Action::Fail(libc::EINVAL),
            Sysno::sched_getaffinity => {
                call.thread.write_words(third, &[(1 << CORE_COUNT) - 1]);
                return Action::Return(8);
            }
            Sysno::getcpu => {
                call.thread.write(first, &[0; 4]);
                call.thread.write(second, &[0; 4]);
            }
            Sysno::sysinfo => {
                // The words of a `struct sysinfo`. The loads, the shared memory and the swap are 0.
                let uptime = self.clock.read(libc::CLOCK_BOOTTIME) / SECOND;
                let (total, free, processes, unit) = (MEMORY_BYTES, MEMORY_BYTES / 2, 1, 1);
                call.thread
                    .write_words(first, &[uptime, 0, 0, 0, total, free, 0, 0, 0, 0, processes, 0, 0, unit]);
            }
            _ => {}
        }
        Action::Return(0)
    }
}
