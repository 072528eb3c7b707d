//! Switches away from a thread that spins on memory, at a point that is the same in every run.
//!
//! Threads are switched only at system calls, so `while (!flag) {}` would never let the thread run that sets
//! the flag. The watchdog notices such a loop, but at an instruction that depends on real time.
//!
//! While no other thread runs, the loop goes through a cycle of states. The supervisor single-steps it until
//! a state recurs, and then on to a point that depends only on the cycle and the seed. There the thread is
//! stalled. So it does not matter when the search began, and a search that finds no cycle has no effect on
//! the run.
//!
//! A state has only the registers and the top of the stack. A loop that ends by itself can therefore look
//! like a cycle, if it keeps its counter elsewhere. So a cycle that the watchdog has found counts only if the
//! next search finds it again.
//!
//! Single steps are slow, and a server tends to spin in the same loop again. So its first stalls are at one
//! instruction of the loop, the *anchor*, where a breakpoint can later recognise the cycle in two stops.
//!
//! Other nodes and runs have that loop too. So the supervisors share the instructions of confirmed cycles, and
//! a cycle of only such *familiar* instructions needs neither the wait for a search, nor a second search.

use std::cmp::Reverse;
use std::collections::HashSet;
use std::io;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};

use super::clock::{MICROSECOND, MILLISECOND, TICK, Time};
use super::tracee::{Stop, Tracee};
use super::{Supervisor, os};

const MAX_CYCLE_INSTRUCTIONS: usize = 3000;
/// A thread is stalled for this much longer each time that it is still found spinning.
const STALL_INCREMENT: Time = 500 * MICROSECOND;
const MAX_STALL: Time = 100 * MILLISECOND;
/// The bytes below the stack pointer that a function may use.
const RED_ZONE: u64 = 128;
const COMPARED_STACK_BYTES: usize = 1024;
/// A thread that goes on spinning after so many stalls may hold a lock at the anchor.
const STALLS_AT_ANCHOR: i64 = 3;
const MAX_BREAKPOINT_HITS: usize = 4;
const FAMILIAR_SLOTS: usize = 1 << 20;

/// Whether an instruction is familiar, by the low bits of its address. The address 0 is familiar if any is.
static FAMILIAR: OnceLock<&[AtomicBool; FAMILIAR_SLOTS]> = OnceLock::new();

/// Makes the supervisors that are forked from this process share the familiar instructions.
pub fn share_loops() -> io::Result<()> {
    let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_ANONYMOUS);
    // SAFETY: the mapping is new and never removed, and its zeros are valid values.
    unsafe {
        let slots = libc::mmap(std::ptr::null_mut(), FAMILIAR_SLOTS, access, flags, -1, 0);
        os::check("mmap", slots as i64)?;
        _ = FAMILIAR.set(&*slots.cast());
    }
    Ok(())
}

fn find_slot(address: u64) -> Option<&'static AtomicBool> {
    FAMILIAR.get().map(|slots| &slots[address as usize % FAMILIAR_SLOTS])
}

fn is_familiar(address: u64) -> bool {
    find_slot(address).is_some_and(|slot| slot.load(Relaxed))
}

pub fn has_familiar_loop() -> bool {
    is_familiar(0)
}

/// The loop in which a thread of this machine has last spun.
#[derive(Default)]
pub struct KnownLoop {
    anchor: u64,
    /// The instructions from which the breakpoint is worth trying. They do not affect the run.
    addresses: HashSet<u64>,
}

impl KnownLoop {
    /// Returns the position of a cycle's anchor, which occurs only once in it. That is the known one if
    /// possible, as the breakpoint would have found, and otherwise the first of the outermost function.
    fn learn(&mut self, cycle: &[[u64; 17]]) -> Option<usize> {
        let is_unique = |rip| cycle.iter().filter(|registers| registers[0] == rip).count() == 1;
        let (position, &[anchor, ..]) = cycle
            .iter()
            .enumerate()
            .filter(|&(_, &[rip, ..])| is_unique(rip))
            .min_by_key(|&(_, &[rip, rsp, ..])| (rip != self.anchor, Reverse(rsp), rip))?;
        *self = KnownLoop { anchor, addresses: cycle.iter().map(|&[rip, ..]| rip).collect() };
        for slot in self.addresses.iter().copied().chain([0]).filter_map(find_slot) {
            slot.store(true, Relaxed);
        }
        Some(position)
    }
}

impl Supervisor {
    /// Stalls a stopped thread if it is in a cycle, and then returns `Stop::Interrupt`.
    ///
    /// If the thread reaches another stop during the search, such as a system call, it returns that stop. If
    /// no state recurs, it returns `None`. `is_timed` says whether the watchdog has started the search.
    pub(super) fn stall_if_spinning(&mut self, id: Tracee, is_timed: bool) -> io::Result<Option<Stop>> {
        let uses_anchor = self.saves_stops() && self.threads[id].spin_count < STALLS_AT_ANCHOR;
        let is_early = is_timed && self.watchdog.is_early;
        if is_early && !is_familiar(id.registers().rip) {
            return Ok(None);
        }
        let known = &self.known_loop;
        if uses_anchor
            && known.addresses.contains(&id.registers().rip)
            && id.set_breakpoint(Some(known.anchor))
        {
            let stop = self.stall_at_breakpoint(id);
            id.set_breakpoint(None);
            if let Some(stop) = stop? {
                return Ok(Some(stop));
            }
        }
        // The first step may only leave a system call or enter a signal handler.
        if let Some(stop) = self.step(id)? {
            return Ok(Some(stop));
        }
        let mut cycle = vec![read_general_registers(id)];
        let other_state = read_other_state(id);
        loop {
            if let Some(stop) = self.step(id)? {
                return Ok(Some(stop));
            }
            let registers = read_general_registers(id);
            if registers == cycle[0] && read_other_state(id) == other_state {
                break;
            }
            if cycle.len() == MAX_CYCLE_INSTRUCTIONS || (is_early && !is_familiar(registers[0])) {
                return Ok(None);
            }
            cycle.push(registers);
        }
        // The search may have begun anywhere in the cycle, and have recorded B, C, A or C, A, B. But the
        // lexicographically least rotation is A, B, C in both cases. The thread stops at a seeded offset from
        // A, because at a fixed offset it might always hold a lock that another thread needs.
        let rotation = |start: usize| cycle[start..].iter().chain(&cycle[..start]);
        let least = (0..cycle.len()).min_by(|&one, &other| rotation(one).cmp(rotation(other))).unwrap_or(0);
        if is_timed && !is_early && !self.watchdog.confirm_cycle(cycle[least]) {
            return Ok(None);
        }
        let anchor = if uses_anchor { self.known_loop.learn(&cycle) } else { None };
        for _ in 0..anchor.unwrap_or_else(|| (least + self.schedule.random.below(cycle.len())) % cycle.len())
        {
            if let Some(stop) = self.step(id)? {
                return Ok(Some(stop));
            }
        }
        Ok(Some(self.stall_spinner(id)))
    }

    /// Like `stall_if_spinning`, for a thread that has a breakpoint at the known anchor.
    fn stall_at_breakpoint(&mut self, id: Tracee) -> io::Result<Option<Stop>> {
        let mut last_state = None;
        for _ in 0..MAX_BREAKPOINT_HITS {
            id.resume(0);
            match self.wait_for_stop(id)? {
                Stop::Signal(libc::SIGTRAP) if id.registers().rip == self.known_loop.anchor => {}
                Stop::Interrupt if !self.watchdog.has_preempted => {
                    self.known_loop.addresses.clear(); // it is in another loop
                    break;
                }
                stop => return Ok(Some(stop)),
            }
            let state = Some((read_general_registers(id), read_other_state(id)));
            if state == last_state {
                return Ok(Some(self.stall_spinner(id)));
            }
            last_state = state;
        }
        Ok(None)
    }

    fn stall_spinner(&mut self, id: Tracee) -> Stop {
        self.log_event(id, || format!("spins in a loop at {:#x}", id.registers().rip));
        // It probably waits for a stalled thread, and each further look at it takes many single steps.
        let others = self.threads.iter().filter(|other| other.spin_count == 0 && self.saves_stops());
        let end_of_stalls =
            others.map(|other| other.stalled_until).max().unwrap_or(0).min(self.clock.after(MAX_STALL));
        let thread = &mut self.threads[id];
        thread.spin_count += 1;
        thread.stalled_until =
            self.clock.after((thread.spin_count * STALL_INCREMENT).min(MAX_STALL)).max(end_of_stalls + TICK);
        Stop::Interrupt
    }

    /// Executes one instruction, and returns `None`. If another stop comes first, returns that stop.
    fn step(&mut self, id: Tracee) -> io::Result<Option<Stop>> {
        loop {
            id.single_step();
            match self.wait_for_stop(id)? {
                Stop::Signal(libc::SIGTRAP) => return Ok(None),
                // This interrupt was meant to start a search. Only a preemption ends the present one.
                Stop::Interrupt if !self.watchdog.has_preempted => {}
                stop => return Ok(Some(stop)),
            }
        }
    }
}

fn read_general_registers(id: Tracee) -> [u64; 17] {
    let libc::user_regs_struct {
        rip,
        rsp,
        rbp,
        rax,
        rbx,
        rcx,
        rdx,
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
    } = id.registers();
    [rip, rsp, rbp, rax, rbx, rcx, rdx, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15]
}

/// Returns the other places in which a loop that ends by itself may keep its counter.
fn read_other_state(id: Tracee) -> ([u32; 64], Vec<u8>) {
    (id.vector_registers(), id.read(id.registers().rsp.wrapping_sub(RED_ZONE), COMPARED_STACK_BYTES))
}
