//! Signals between the program's threads and processes, and waits for children.
//!
//! The kernel delivers signals. But a thread that waits in a simulated call is stopped, so no signal can
//! interrupt it there. If thread A sends SIGUSR1 while B is in `nanosleep`:
//!
//! 1. `send_signal` lets the kernel send it, and sets B's `may_have_signal`, which makes B ready to run.
//! 2. `is_interrupted` reads B's pending, blocked and ignored signals from /proc.
//! 3. If one of them would end a real wait, B's call returns EINTR, and the kernel runs its handler.
//!    Otherwise B goes on waiting.

use std::fs;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileTypeExt;

use syscalls::Sysno;

use super::Action;
use super::descriptors::list_polled;
use super::time::{TIMESPEC, read_time};
use crate::clock::NEVER;
use crate::duplicates::Duplicate;
use crate::thread::{Call, Event, Thread};
use crate::tracee::Tracee;
use crate::{Supervisor, os};

const IGNORED_BY_DEFAULT: u64 =
    bit(libc::SIGCHLD) | bit(libc::SIGCONT) | bit(libc::SIGURG) | bit(libc::SIGWINCH);

/// The result with which a call asks the kernel to restart it, or to fail it with `EINTR`.
const ERESTARTSYS: i64 = 512;

const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

impl Supervisor {
    /// Handles a call that sends a signal. `tgkill` and `tkill` name the receiving thread. The others, such
    /// as `kill`, name a process, so any thread may receive the signal.
    pub(super) fn send_signal(&mut self, call: &Call) -> io::Result<Action> {
        let [first, second, third, ..] = call.arguments;
        let (target, signal) = match call.number {
            Sysno::tgkill | Sysno::rt_tgsigqueueinfo => (Some(Tracee(second as i32)), third as i32),
            Sysno::tkill => (Some(Tracee(first as i32)), second as i32),
            _ => (None, second as i32),
        };
        self.execute(call)?;
        match signal {
            libc::SIGKILL => self.reap_killed()?,
            libc::SIGSTOP => {
                self.caveats.denials.insert("stopping a process with SIGSTOP".to_owned());
            }
            _ if call.number == Sysno::kill => self.expect_signal_in_process(Tracee(first as i32)),
            _ => self.expect_signal(target),
        }
        Ok(Action::Done)
    }

    /// Sends a signal to the first process of each program, as an operator does to shut a server down.
    pub fn signal_programs(&mut self, signal: i32) {
        for root in self.roots.iter().filter(|&&root| self.threads.get(root).is_some()) {
            root.signal_process(signal);
        }
        self.expect_signal(None);
    }

    /// Notes a signal for the process of the thread `id`. Any other id, as of a group, may mean all threads.
    fn expect_signal_in_process(&mut self, id: Tracee) {
        let process = self.threads.get(id).filter(|_| self.saves_stops()).map(|thread| thread.process);
        for thread in self.threads.iter_mut().filter(|thread| process.is_none_or(|id| id == thread.process)) {
            (thread.may_have_signal, thread.may_have_unread_signal) = (true, true);
        }
    }

    /// Notes that a signal may be pending for one thread, or for any.
    pub(crate) fn expect_signal(&mut self, target: Option<Tracee>) {
        for thread in self.threads.iter_mut().filter(|thread| target.is_none_or(|id| id == thread.id)) {
            thread.may_have_signal = true;
            thread.may_have_unread_signal = true;
        }
    }

    /// Returns whether a signal is pending that ends the wait in this call. As in Linux, a signal for a whole
    /// process goes to its main thread, if that waits and can take it.
    pub(super) fn is_interrupted(&self, call: &Call) -> bool {
        let (own, mut shared) = read_interrupting(call);
        let process = self.threads[call.thread].process;
        if shared != 0 && process != call.thread {
            let main = self.threads.get(process).filter(|main| main.may_have_signal);
            shared &= !main.and_then(Thread::wait).map_or(0, |wait| read_interrupting(&wait.call).1);
        }
        own | shared != 0
    }

    /// Interrupts a call that is set up to be repeated. Unless the signal's handler has `SA_RESTART`, it
    /// fails.
    pub(super) fn interrupt_retry(&mut self, call: &Call) -> io::Result<Action> {
        use Sysno::*;
        // The kernel has tried these calls, so the thread is on its way back from one. It must go on at once,
        // before another thread takes the signal.
        if matches!(call.number, wait4 | waitid | flock | fcntl | open | openat | write | sendto | sendmsg) {
            call.load();
            call.thread.set_registers(&libc::user_regs_struct {
                rax: -ERESTARTSYS as u64,
                ..call.thread.registers()
            });
            self.run_to_next_stop(call.thread)?;
        }
        Ok(Action::Done)
    }

    pub(super) fn create_signalfd(&mut self, call: &Call) -> Action {
        let mask = call.thread.read_words(call.arguments[1]).unwrap_or([0])[0] as u64;
        let process = self.threads[call.thread].process;
        for thread in self.threads.iter_mut() {
            if thread.process == process {
                thread.signalfd_mask |= mask;
            }
        }
        Action::Execute
    }

    /// Returns whether a file is a `signalfd` from which the calling thread can read a signal.
    pub(super) fn has_signal_to_read(&self, call: &Call, file: &Duplicate) -> bool {
        let is_socket = file.first_metadata().file_type().is_socket();
        if self.threads[call.thread].signalfd_mask == 0 || is_socket || os::is_ready(file, libc::POLLIN) {
            return false;
        }
        let details =
            fs::read_to_string(format!("/proc/self/fdinfo/{}", file.as_raw_fd())).unwrap_or_default();
        let mask = read_signals(&details, "sigmask:");
        mask != 0 && read_pending(&call.thread.read_proc("status")) & mask != 0
    }

    /// Returns whether a call of the `poll` family would find a signal in a `signalfd`. The supervisor's
    /// duplicate would not show that, so the thread itself must then execute the call.
    pub(super) fn has_signal_for_signalfd(&mut self, call: &Call) -> bool {
        use Sysno::*;
        let is_epoll = matches!(call.number, epoll_wait | epoll_pwait | epoll_pwait2);
        let thread = &mut self.threads[call.thread];
        if thread.signalfd_mask == 0 || !(is_epoll || matches!(call.number, poll | ppoll | select | pselect6))
        {
            return false;
        }
        let is_pending = || read_pending(&call.thread.read_proc("status")) & thread.signalfd_mask != 0;
        thread.may_have_unread_signal = thread.may_have_unread_signal && is_pending();
        if !thread.may_have_unread_signal {
            return false;
        }
        let descriptors: Vec<u64> = if is_epoll {
            let details = call.thread.read_proc(&format!("fdinfo/{}", call.arguments[0] as i32));
            let entries = details.lines().filter_map(|line| line.strip_prefix("tfd:"));
            entries.filter_map(|entry| entry.split_whitespace().next()?.parse().ok()).collect()
        } else {
            list_polled(call).into_iter().map(|(descriptor, _)| descriptor).collect()
        };
        let thread = &self.threads[call.thread];
        let mut files = descriptors.into_iter().filter_map(|descriptor| thread.duplicate(descriptor).ok());
        files.any(|file| self.has_signal_to_read(call, &file))
    }

    pub(super) fn wait_for_signal(&self, call: &Call) -> Action {
        let timeout = if call.number == Sysno::rt_sigtimedwait { call.arguments[2] } else { 0 };
        Action::Wait(Event::Nothing, self.clock.after(read_time(call.thread, timeout, TIMESPEC)))
    }

    /// Handles `wait4` and `waitid`. It tries the call with `WNOHANG`, and again whenever a process ends.
    pub(super) fn wait_for_child(&mut self, call: &Call) -> io::Result<Action> {
        let is_waitid = call.number == Sysno::waitid;
        let index = if is_waitid { 3 } else { 2 }; // of the argument `options`
        let (options, no_hang) = (call.arguments[index], libc::WNOHANG as u64);
        if options & no_hang != 0 {
            self.count_poll(call.thread);
            return Ok(Action::Execute);
        }
        let mut attempt = call.with_argument(index, options | no_hang);
        // The test below needs the `siginfo_t`. If the program passed none, use free space on its stack.
        if is_waitid && attempt.arguments[2] == 0 {
            attempt.arguments[2] = call.scratch_address();
        }
        let result = self.execute(&attempt)?;
        // `waitid` returns 0 either way, and sets the first field of its `siginfo_t` if it found a child.
        if result != 0 || (is_waitid && call.thread.read_u32(attempt.arguments[2]) != Some(0)) {
            return Ok(Action::Return(result));
        }
        call.rewind();
        Ok(Action::Wait(Event::Retry, NEVER))
    }
}

/// Returns the set of signals among the arguments of a call that waits; `None` if it has none.
///
/// For `rt_sigtimedwait`, these are the signals to wait for. For the other calls, they are the signals to
/// block during the call, in place of the thread's usual mask.
fn read_own_mask(call: &Call) -> Option<u64> {
    let address = match call.number {
        Sysno::rt_sigsuspend | Sysno::rt_sigtimedwait => call.arguments[0],
        Sysno::ppoll => call.arguments[3],
        Sysno::epoll_pwait | Sysno::epoll_pwait2 => call.arguments[4],
        Sysno::pselect6 => call.thread.read_words::<1>(call.arguments[5])?[0] as u64,
        _ => return None,
    };
    call.thread.read_words(address).map(|[mask]| mask as u64)
}

/// Returns whether the call has such a set. If so, a signal that is already pending may end its wait.
pub fn has_own_mask(call: &Call) -> bool {
    read_own_mask(call).is_some()
}

/// Returns a set of signals from a thread's `status` in /proc.
fn read_signals(status: &str, field: &str) -> u64 {
    let digits = status.lines().find_map(|line| line.strip_prefix(field));
    digits.and_then(|digits| u64::from_str_radix(digits.trim(), 16).ok()).unwrap_or(0)
}

fn read_pending(status: &str) -> u64 {
    read_signals(status, "SigPnd:") | read_signals(status, "ShdPnd:")
}

/// Returns the pending signals that end the wait in this call: those for the thread, and those for its
/// process.
fn read_interrupting(call: &Call) -> (u64, u64) {
    let status = call.thread.read_proc("status");
    let signals = |field| read_signals(&status, field);
    // `SigCgt` has the signals with a handler.
    let ignored = signals("SigIgn:") | (IGNORED_BY_DEFAULT & !signals("SigCgt:"));
    let (awaited, blocked) = match read_own_mask(call) {
        Some(mask) if call.number == Sysno::rt_sigtimedwait => (mask, signals("SigBlk:")),
        mask => (0, mask.unwrap_or_else(|| signals("SigBlk:"))),
    };
    let effective = awaited | !(blocked | ignored);
    (signals("SigPnd:") & effective, signals("ShdPnd:") & effective)
}
