//! Makes the instructions `rdrand` and `rdseed` return seeded numbers. C++'s `std::random_device` uses them.
//!
//! They cannot be set to fault, and only some processors let `cpuid` hide them. So when a program or a
//! library is mapped, `search` finds them in its file, and one byte of each is changed in memory:
//!
//! ```text
//! 48 0f c7 f0   rdrand rax
//! 48 0f ff f0   ud0, which raises SIGILL; the supervisor then sets rax
//! ```
//!
//! `lengths` decodes the lengths of instructions for `search`.

mod lengths;
mod search;

use std::fs::File;
use std::os::unix::fs::MetadataExt;

use super::Supervisor;
use super::maps::Mapping;
use super::tracee::Tracee;
pub use search::share_code_searches;

const OPCODE: [u8; 2] = [0x0f, 0xc7];
const FAULTING_OPCODE: [u8; 2] = [0x0f, 0xff];
/// The byte after the opcode is at least this. Its low three bits name the register.
const MIN_OPERAND: u8 = 0xf0;
const CARRY_FLAG: u64 = 1;
/// The carry, parity, adjust, zero, sign and overflow flags.
const STATUS_FLAGS: u64 = 0x8d5;

/// Patches a private mapping of `size` bytes at `address`, which shows a file from `offset` on.
pub fn patch_mapping(thread: Tracee, file: &File, address: u64, size: u64, offset: u64) {
    for place in search::find_opcodes(file) {
        if let Some(distance) = place.checked_sub(offset).filter(|&distance| distance < size)
            && thread.read(address + distance, OPCODE.len()) == OPCODE
        {
            thread.patch_code(address + distance, &FAULTING_OPCODE);
        }
    }
}

/// Patches what the kernel has mapped at `exec`: the program and its dynamic loader.
pub fn patch_new_image(thread: Tracee) {
    for mapping in thread.read_proc("maps").lines().filter_map(Mapping::parse) {
        if mapping.permissions != "r-xp" || !mapping.path.starts_with('/') {
            continue;
        }
        let Ok(file) = File::open(mapping.path) else { continue };
        if file.metadata().is_ok_and(|found| found.ino() == mapping.inode) {
            let addresses = mapping.addresses;
            patch_mapping(thread, &file, addresses.start, addresses.end - addresses.start, mapping.offset);
        }
    }
}

impl Supervisor {
    /// Emulates a patched instruction at which a thread has faulted. Returns false at any other.
    pub(super) fn emulate_rdrand(&mut self, thread: Tracee) -> bool {
        let mut registers = thread.registers();
        let code = thread.read(registers.rip, 5);
        // Two optional prefixes: 0x66 for a result of 16 bits, and REX for 64 bits or the registers from r8.
        let (is_16_bit, rest) = code.strip_prefix(&[0x66]).map_or((false, &code[..]), |rest| (true, rest));
        let (rex, rest) = match rest {
            [rex @ 0x40..=0x4f, rest @ ..] => (*rex, rest),
            _ => (0, rest),
        };
        let Some([operand @ MIN_OPERAND..=u8::MAX, rest @ ..]) = rest.strip_prefix(&FAULTING_OPCODE) else {
            return false;
        };
        registers.rip += (code.len() - rest.len()) as u64;
        registers.eflags = registers.eflags & !STATUS_FLAGS | CARRY_FLAG; // the carry flag means success
        let libc::user_regs_struct {
            rax,
            rcx,
            rdx,
            rbx,
            rsp,
            rbp,
            rsi,
            rdi,
            r8,
            r9,
            r10,
            r11,
            r12,
            r13,
            r14,
            r15,
            ..
        } = &mut registers;
        let by_number = [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15];
        let target = &mut *by_number[usize::from((rex & 1) << 3 | operand & 7)];
        let bits = self.entropy.bits();
        *target = match (rex & 8 != 0, is_16_bit) {
            (true, _) => bits,
            (false, true) => *target & !0xffff | bits & 0xffff,
            (false, false) => bits & 0xffff_ffff,
        };
        thread.set_registers(&registers);
        true
    }
}
