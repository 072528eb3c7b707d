//! Emulates futexes, so that no thread waits for one in the kernel.
//!
//! `FUTEX_WAIT` leaves its thread stopped, with a deadline in virtual time. `FUTEX_WAKE` finishes the calls
//! of the threads that have waited longest for that word, so the order is the same in each run. A waiter must
//! tolerate spurious wake-ups, so the rarer operations, such as a requeue, simply wake all waiters.

use std::io;

use super::Action;
use crate::Supervisor;
use crate::thread::{Call, Event, State, Thread, Wait};

const PAGE_SIZE: u64 = 4096;

impl Supervisor {
    pub(super) fn futex(&mut self, call: &Call) -> io::Result<Action> {
        let [address, flags, count, _, second_address, bits] = call.arguments;
        // The most threads to wake; `u32::MAX` means all. The bit masks of waiters are not stored, so a
        // wake-up for only some bits wakes all waiters.
        let limit = match flags as i32 & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => return Ok(self.wait_for_futex(call)),
            libc::FUTEX_WAKE => count as u32,
            libc::FUTEX_WAKE_BITSET if bits as u32 == u32::MAX => count as u32,
            libc::FUTEX_WAKE_BITSET | libc::FUTEX_REQUEUE | libc::FUTEX_CMP_REQUEUE => u32::MAX,
            libc::FUTEX_WAKE_OP => {
                // This operation changes the second word, and wakes waiters of both. The kernel makes the
                // change, but has no waiters to wake.
                self.execute(call)?;
                self.wake_futex(call, second_address, u32::MAX);
                u32::MAX
            }
            _ => return Ok(self.allow_unsimulated("futex with priority inheritance")),
        };
        let woken = self.wake_futex(call, address, limit);
        // A futex that is not private may have waiters in other processes, where the word may have another
        // address. They cannot be found by address, so they are woken if their word has changed.
        if flags as i32 & libc::FUTEX_PRIVATE_FLAG == 0 {
            self.wake_changed_futexes();
            self.wake_other_processes(call, address);
        }
        Ok(Action::Return(woken))
    }

    fn wait_for_futex(&self, call: &Call) -> Action {
        let [address, flags, value, timeout, ..] = call.arguments;
        let (flags, value) = (flags as i32, value as u32);
        let Some(timeout) = self.read_valid_time(call, timeout) else { return Action::Fail(libc::EINVAL) };
        if call.thread.read_u32(address) != Some(value) {
            return Action::Fail(libc::EAGAIN);
        }
        // The timeout of `FUTEX_WAIT` is relative, and that of `FUTEX_WAIT_BITSET` is absolute.
        let deadline = if flags & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT {
            self.clock.after(timeout)
        } else if flags & libc::FUTEX_CLOCK_REALTIME != 0 {
            self.clock.time_of(libc::CLOCK_REALTIME, timeout)
        } else {
            self.clock.time_of(libc::CLOCK_MONOTONIC, timeout)
        };
        Action::Wait(Event::Futex { address, value, since: self.clock.now() }, deadline)
    }

    /// Wakes up to `limit` threads of the caller's process that wait at the address `word`, those that have
    /// waited longest first. Returns their number.
    fn wake_futex(&mut self, call: &Call, word: u64, limit: u32) -> i64 {
        let process = self.threads[call.thread].process;
        let mut waiters = Vec::new();
        for thread in self.threads.iter_mut().filter(|thread| thread.process == process) {
            match thread.wait() {
                Some(&Wait { event: Event::Futex { address, since, .. }, .. }) if address == word => {
                    waiters.push((since, thread));
                }
                _ => {}
            }
        }
        waiters.sort_by_key(|(since, _)| *since);
        waiters.truncate(limit as usize);
        waiters.iter_mut().for_each(|(_, thread)| wake(thread));
        waiters.len() as i64
    }

    /// Wakes the threads of other processes that may wait for this shared word, although it has not changed.
    /// Its offset within a page is the same in each mapping.
    fn wake_other_processes(&mut self, call: &Call, word: u64) {
        let process = self.threads[call.thread].process;
        for thread in self.threads.iter_mut().filter(|thread| thread.process != process) {
            if let Some(&Wait { event: Event::Futex { address, .. }, call: waiter, .. }) = thread.wait() {
                let is_shared = waiter.arguments[1] as i32 & libc::FUTEX_PRIVATE_FLAG == 0;
                if is_shared && address % PAGE_SIZE == word % PAGE_SIZE {
                    wake(thread);
                }
            }
        }
    }

    /// Wakes each thread whose word no longer has the value with which it began to wait.
    pub(crate) fn wake_changed_futexes(&mut self) {
        for thread in self.threads.iter_mut() {
            let Some(&Wait { event: Event::Futex { address, value, .. }, .. }) = thread.wait() else {
                continue;
            };
            if thread.id.read_u32(address) != Some(value) {
                wake(thread);
            }
        }
    }
}

fn wake(thread: &mut Thread) {
    if let State::Waiting(wait) = std::mem::take(&mut thread.state) {
        wait.call.finish(0);
    }
}
