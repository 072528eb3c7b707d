//! Reads of clocks, and sleeps, in virtual time.
//!
//! A sleep leaves the thread stopped until a deadline. As on Linux, it lasts a little longer than requested:
//! `nanosleep` for 1 ms takes 1.05 ms.
//!
//! A loop that watches the clock always has work, so it would keep the clock from jumping ahead. Each read
//! therefore counts as a poll (`count_poll`).

use syscalls::Sysno;

use super::Action;
use crate::Supervisor;
use crate::clock::{MICROSECOND, MILLISECOND, NEVER, SECOND, Time};
use crate::thread::{Call, Event, State};
use crate::tracee::Tracee;

/// The unit of the second field of a `timespec`.
pub const TIMESPEC: Time = 1;
/// The unit of the second field of a `timeval`.
pub const TIMEVAL: Time = MICROSECOND;
/// Linux lets a sleep last this much longer by default.
const TIMER_SLACK: Time = 50 * MICROSECOND;
/// The most that `draw_oversleep` adds to the slack.
const MAX_OVERSLEEP: Time = 8 * MILLISECOND;
/// In a server, only a monitor's sleeps are stretched, up to this length. Any other thread may have to reach a
/// safepoint, for which the rest would poll meanwhile.
const MAX_MONITOR_SLEEP: Time = 10 * MILLISECOND;
const MAX_MONITOR_OVERSLEEP: Time = 50 * MILLISECOND;

/// Reads a `timespec` or a `timeval`. A null pointer means no time limit.
pub fn read_time(thread: Tracee, address: u64, unit: Time) -> Time {
    thread.read_words(address).map_or(NEVER, |fields| join_time(fields, unit))
}

fn is_invalid_time([seconds, fraction]: [i64; 2], unit: Time) -> bool {
    seconds < 0 || !(0..SECOND / unit).contains(&fraction)
}

fn join_time([seconds, fraction]: [i64; 2], unit: Time) -> Time {
    seconds.saturating_mul(SECOND).saturating_add(fraction.saturating_mul(unit))
}

/// Returns the fields of a `timespec` or a `timeval`.
pub fn split_time(time: Time, unit: Time) -> [i64; 2] {
    [time / SECOND, time % SECOND / unit]
}

/// Returns whether a call has a time or the id of a clock that the kernel would reject. Sleeps and futexes
/// are frequent, so they read their time only once, by `read_valid_time`.
pub(super) fn has_invalid_time(call: &Call) -> bool {
    use Sysno::*;
    let [first, second, third, fourth, fifth, _] = call.arguments;
    let is_invalid = |address, unit: Time| {
        let fields = call.thread.read_words(address);
        fields.is_some_and(|fields| is_invalid_time(fields, unit))
    };
    let has_invalid_setting =
        |address, unit| address != 0 && (is_invalid(address, unit) || is_invalid(address + 16, unit));
    // A negative id is the CPU clock of a process or thread.
    let is_unknown_clock = first as i32 > libc::CLOCK_TAI;
    match call.number {
        clock_gettime | clock_nanosleep => is_unknown_clock,
        ppoll | rt_sigtimedwait => is_invalid(third, TIMESPEC),
        epoll_pwait2 => is_invalid(fourth, TIMESPEC),
        pselect6 => is_invalid(fifth, TIMESPEC),
        select => read_time(call.thread, fifth, TIMEVAL) < 0,
        setitimer => has_invalid_setting(second, TIMEVAL),
        timer_settime | timerfd_settime => has_invalid_setting(third, TIMESPEC),
        _ => false,
    }
}

impl Supervisor {
    /// Reads a `timespec` like `read_time`, but returns `None` if the kernel would reject it.
    pub(super) fn read_valid_time(&self, call: &Call, address: u64) -> Option<Time> {
        match call.thread.read_words(address) {
            Some(fields) if is_invalid_time(fields, TIMESPEC) => None,
            fields => Some(fields.map_or(NEVER, |fields| join_time(fields, TIMESPEC))),
        }
    }

    /// Advances the clock while no thread runs. If all of them wait, that takes no CPU time.
    pub(crate) fn pass_time(&mut self, until: Time) {
        let is_idle = self.threads.iter().all(|thread| !matches!(thread.state, State::Ready | State::AtCall));
        if is_idle {
            self.clock.add_idle_time((until - self.clock.now()).max(0));
        }
        self.clock.advance_to(until);
    }

    /// Handles `adjtimex` and `clock_adjtime`. The kernel would change the host's clock, or report on it.
    pub(super) fn adjust_clock(&mut self, call: &Call) -> Action {
        let place = call.arguments[usize::from(call.number == Sysno::clock_adjtime)];
        match call.thread.read_u32(place) {
            Some(0) | None => self.allow_unsimulated(call.number.name()),
            _ => self.withhold("setting the clock", libc::EPERM),
        }
    }

    /// Handles `clock_gettime(clock, result)`, `gettimeofday(result, zone)` and `time(result)`.
    pub(super) fn read_clock(&mut self, call: &Call) -> Action {
        let [first, second, ..] = call.arguments;
        let wall_time = self.clock.read(libc::CLOCK_REALTIME);
        self.count_poll(call.thread);
        match call.number {
            Sysno::clock_gettime => {
                call.thread.write_words(second, &split_time(self.clock.read(first as i32), TIMESPEC));
                Action::Return(0)
            }
            Sysno::gettimeofday => {
                call.thread.write_words(first, &split_time(wall_time, TIMEVAL));
                call.thread.write_words(second, &[0]);
                Action::Return(0)
            }
            _ => {
                call.thread.write_words(first, &[wall_time / SECOND]);
                Action::Return(wall_time / SECOND)
            }
        }
    }

    /// Handles `times(result)` and `getrusage(who, result)`. Reports the machine's CPU time as that in user
    /// mode, which is the first field of both results, and no use of other resources.
    pub(super) fn read_usage(&self, call: &Call) -> Action {
        let used = self.clock.read(libc::CLOCK_PROCESS_CPUTIME_ID);
        if call.number == Sysno::times {
            let tick = 10 * MILLISECOND; // Linux reports 100 ticks a second
            call.thread.write_words(call.arguments[0], &[used / tick, 0, 0, 0]);
            return Action::Return(self.clock.now() / tick);
        }
        call.thread.write(call.arguments[1], &[0; size_of::<libc::rusage>()]);
        call.thread.write_words(call.arguments[1], &split_time(used, TIMEVAL));
        Action::Return(0)
    }

    /// Emulates `rdtsc` and `rdtscp`, which are set to fault. Returns false at any other instruction.
    pub(crate) fn emulate_cycle_counter(&mut self, thread: Tracee) -> bool {
        let mut registers = thread.registers();
        match thread.read(registers.rip, 3)[..] {
            [0x0f, 0x31, ..] => registers.rip += 2, // rdtsc
            [0x0f, 0x01, 0xf9] => {
                // rdtscp, which also returns the number of the core
                registers.rip += 3;
                registers.rcx = 0;
            }
            _ => return false,
        }
        // The virtual processor has one cycle per nanosecond.
        let cycles = self.clock.read(libc::CLOCK_MONOTONIC) as u64;
        registers.rax = cycles & 0xffff_ffff;
        registers.rdx = cycles >> 32;
        thread.set_registers(&registers);
        self.count_poll(thread);
        true
    }

    /// Handles `nanosleep(duration, remainder)` and `clock_nanosleep(clock, flags, request, remainder)`. With
    /// `TIMER_ABSTIME`, the request is a reading of that clock, and no duration.
    pub(super) fn sleep(&mut self, call: &Call) -> Action {
        let [first, flags, request, ..] = call.arguments;
        let address = if call.number == Sysno::nanosleep { first } else { request };
        let Some(time) = self.read_valid_time(call, address) else { return Action::Fail(libc::EINVAL) };
        let deadline = match call.number {
            Sysno::nanosleep => self.clock.after(time),
            _ if flags as i32 & libc::TIMER_ABSTIME == 0 => self.clock.after(time),
            _ => self.clock.time_of(first as i32, time),
        };
        let is_back_off = deadline < self.clock.after(TIMER_SLACK);
        let saves_stops = self.saves_stops();
        let thread = &mut self.threads[call.thread];
        thread.back_off_count += i64::from(is_back_off && saves_stops);
        let is_monitor = thread.is_monitor() && deadline <= self.clock.after(MAX_MONITOR_SLEEP);
        let slack = if is_monitor {
            self.draw_oversleep(MAX_MONITOR_OVERSLEEP)
        } else if is_back_off && !saves_stops {
            self.draw_oversleep(MAX_OVERSLEEP)
        } else {
            TIMER_SLACK
        };
        Action::Wait(Event::Nothing, deadline.saturating_add(slack))
    }

    /// Returns how much longer a back-off lasts, which is a sleep that is shorter than the slack.
    ///
    /// No program can keep time with such sleeps, so they are a way of polling: Go's runtime makes 50 of them
    /// after each wake-up. Stretching them leaves fewer to simulate. They stay short while the program has
    /// unread input, so as not to delay that.
    fn draw_oversleep(&mut self, limit: Time) -> Time {
        let limit = if self.streams.has_unread_input() { TIMER_SLACK } else { limit };
        TIMER_SLACK + self.schedule.draw_duration(limit)
    }

    /// Ends a sleep because of a signal, and writes the remaining time if the call returns that.
    pub(super) fn interrupt_sleep(&self, call: &Call, deadline: Time) -> Action {
        let remainder = match call.number {
            Sysno::nanosleep => call.arguments[1],
            Sysno::clock_nanosleep if call.arguments[1] as i32 & libc::TIMER_ABSTIME == 0 => {
                call.arguments[3]
            }
            Sysno::clock_nanosleep => 0, // a sleep until an absolute time returns no remainder
            _ => return Action::Execute, // a call that waits for a signal: the kernel returns at once
        };
        // The deadline includes the slack, which is no part of the requested time.
        let time_left = deadline.saturating_sub(self.clock.after(TIMER_SLACK)).max(0);
        call.thread.write_words(remainder, &split_time(time_left, TIMESPEC));
        Action::Fail(libc::EINTR)
    }

    /// Handles `sched_yield`. The thread pauses briefly, so that the others can run first.
    pub(super) fn yield_thread(&mut self, call: &Call) -> Action {
        self.count_poll(call.thread);
        self.threads[call.thread].stalled_until += 5 * MICROSECOND;
        Action::Return(0)
    }
}
