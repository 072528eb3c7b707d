//! Gives a crash test a point after each store to a shared mapping of a file.
//!
//! Such a store needs no system call, so the mapping is created without write permission:
//!
//! ```text
//! mmap(PROT_WRITE, MAP_SHARED)   the kernel gets PROT_READ instead
//! a store                        SIGSEGV, which the program does not see
//!                                the supervisor permits writes, runs that one instruction, and forbids them again
//!                                it reports `store FILE`, as it does a system call
//! ```
//!
//! The kernel cannot write to such a mapping either, as for a `read` into it. So the supervisor gives up before
//! such a call, before an `mprotect` of the mapping, and after many stores. Each mapping then gets its write
//! permission back when it is next used, and the report says that stores were missed.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::path::PathBuf;

use syscalls::Sysno;

use super::descriptors::list_buffers;
use crate::disk::name_file;
use crate::duplicates::change_protection;
use crate::maps::Mapping;
use crate::thread::{Call, SYSCALL_INSTRUCTION};
use crate::tracee::{Stop, Tracee};
use crate::{Supervisor, os};

const MAX_STORES: usize = 2000;
const WRITABLE: i32 = libc::PROT_READ | libc::PROT_WRITE;

#[derive(Default)]
pub struct StoreWatch {
    /// The files whose stores are reported, by the names with which they are mapped. Set it before `start`.
    pub names: BTreeSet<String>,
    pub has_given_up: bool,
    count: usize,
    /// Where the `syscall` instructions are that have created such mappings. The supervisor uses them too.
    instructions: BTreeSet<u64>,
    /// The inodes of those files, as /proc/PID/maps shows them.
    inodes: BTreeSet<u64>,
    /// The address of the last store, if that is an instruction with a `rep` prefix and has not ended.
    unfinished: Option<u64>,
}

/// A mapping whose write permission was withheld.
struct Protected {
    addresses: Range<u64>,
    offset: u64,
    path: PathBuf,
}

impl Supervisor {
    /// Executes a shared `mmap` without write permission, if its stores are watched. Returns whether they are.
    pub(super) fn map_protected(&mut self, call: &Call, file: &File) -> io::Result<bool> {
        if self.stores.names.is_empty() || self.stores.has_given_up || self.disk.tested_folder.is_none() {
            return Ok(false);
        }
        let is_writable = os::read_status_flags(file) & libc::O_ACCMODE == libc::O_RDWR;
        if !(is_writable && self.stores.names.contains(&name_file(&fs::read_link(os::link_to(file))?))) {
            return Ok(false);
        }
        if call.arguments[2] as i32 & libc::PROT_EXEC != 0 {
            self.give_up();
            return Ok(false);
        }
        self.stores.instructions.insert(call.thread.registers().rip - SYSCALL_INSTRUCTION.len() as u64);
        let address = self.execute_instead(call, &call.with_argument(2, libc::PROT_READ as u64))? as u64;
        let maps = call.thread.read_proc("maps");
        let created = maps.lines().filter_map(Mapping::parse).find(|one| one.addresses.contains(&address));
        self.stores.inodes.extend(created.map(|mapping| mapping.inode));
        self.disk.note_watched_mapping(&file.metadata()?);
        Ok(true)
    }

    /// Gives up if a call is about to write to a protected mapping, or to change its protection.
    pub(super) fn release_for_call(&mut self, call: &Call) -> io::Result<()> {
        use Sysno::*;
        if self.stores.inodes.is_empty() {
            return Ok(());
        }
        let [first, second, third, ..] = call.arguments;
        let targets = match call.number {
            read | pread64 | recvfrom => vec![(second, third)],
            readv | preadv | preadv2 | recvmsg => list_buffers(call),
            getrandom | mprotect => vec![(first, second)],
            _ => return Ok(()),
        };
        let mappings = self.list_protected(call.thread);
        let is_hit = |Protected { addresses, .. }: &Protected| {
            targets
                .iter()
                .any(|&(start, size)| start < addresses.end && addresses.start < start.saturating_add(size))
        };
        if mappings.iter().any(is_hit) {
            self.give_up();
            self.protect(call.thread, &mappings, WRITABLE)?;
        }
        Ok(())
    }

    /// Handles a `SIGSEGV`, if it comes from a store to a protected mapping. Returns whether it does.
    pub(crate) fn follow_store(&mut self, id: Tracee) -> io::Result<bool> {
        if self.stores.inodes.is_empty() {
            return Ok(false);
        }
        let (address, mappings) = (id.read_fault_address()?, self.list_protected(id));
        let Some(target) = mappings.iter().find(|mapping| mapping.addresses.contains(&address)) else {
            return Ok(false);
        };
        // A mapping of a descriptor that is not open for writing cannot become writable.
        if !self.protect(id, std::slice::from_ref(target), WRITABLE)? {
            return Ok(false);
        }
        self.protect(id, &mappings, WRITABLE)?;
        if self.stores.count == MAX_STORES {
            self.give_up();
        }
        if self.stores.has_given_up {
            return Ok(true);
        }
        self.stores.count += 1;
        let is_long = self.stores.unfinished.is_some();
        match self.execute_store(id)? {
            Stop::Signal(libc::SIGTRAP) => {}
            Stop::Signal(signal) => self.threads[id].next_signal = signal,
            _ => return Ok(true), // it has ended
        }
        self.protect(id, &mappings, libc::PROT_READ)?;
        if let Ok(metadata) = target.path.metadata() {
            let offset = target.offset + (address - target.addresses.start);
            self.disk.note_store(&metadata, (!is_long).then_some(&(offset..offset + 1)), self.clock.now());
            self.report_named_change("store", std::slice::from_ref(&target.path));
        }
        Ok(true)
    }

    /// Runs one instruction. One with a `rep` prefix counts as two stores: its first round, and all others.
    fn execute_store(&mut self, id: Tracee) -> io::Result<Stop> {
        let start = id.registers().rip;
        let end = self
            .stores
            .unfinished
            .take()
            .filter(|&address| address == start)
            .and_then(|_| find_end(id, start));
        let has_breakpoint = end.is_some() && id.set_breakpoint(end);
        let mut stop = Stop::Interrupt;
        while stop == Stop::Interrupt {
            if has_breakpoint {
                id.resume(0);
            } else {
                id.single_step();
            }
            stop = self.wait_for_stop(id)?;
        }
        if has_breakpoint {
            id.set_breakpoint(None);
        } else if id.registers().rip == start {
            self.stores.unfinished = Some(start);
        }
        Ok(stop)
    }

    fn give_up(&mut self) {
        self.stores.has_given_up = true;
        self.disk.stop_watching_mappings();
    }

    fn list_protected(&self, id: Tracee) -> Vec<Protected> {
        let maps = id.read_proc("maps");
        let mappings = maps.lines().filter_map(Mapping::parse);
        mappings
            .filter(|one| one.permissions == "r--s" && self.stores.inodes.contains(&one.inode))
            .map(|one| Protected { addresses: one.addresses, offset: one.offset, path: one.path.into() })
            .filter(|one| self.disk.follows(&one.path))
            .collect()
    }

    /// Returns whether the kernel has accepted the protection for all of the mappings.
    fn protect(&self, id: Tracee, mappings: &[Protected], protection: i32) -> io::Result<bool> {
        let is_call = |address: &&u64| id.read(**address, SYSCALL_INSTRUCTION.len()) == SYSCALL_INSTRUCTION;
        let Some(&instruction) = self.stores.instructions.iter().find(is_call) else { return Ok(false) };
        let ranges: Vec<_> = mappings.iter().map(|mapping| mapping.addresses.clone()).collect();
        change_protection(id, instruction, &ranges, protection)
    }
}

/// Returns the address that follows a string instruction, which has only prefixes and one byte of opcode.
fn find_end(id: Tracee, start: u64) -> Option<u64> {
    let is_opcode = |byte: &u8| matches!(byte, 0xa4 | 0xa5 | 0xaa | 0xab); // movs and stos
    id.read(start, 4).iter().position(is_opcode).map(|index| start + index as u64 + 1)
}
