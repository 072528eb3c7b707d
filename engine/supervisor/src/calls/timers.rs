//! Timers that send a signal or make a descriptor readable: `setitimer`, POSIX timers and `timerfd`.
//!
//! The kernel's timers run in real time, so none is ever armed. The supervisor keeps a `Timer` for each, and
//! the scheduler calls `fire_timers`. After `alarm(2)`, for example, the supervisor itself sends SIGALRM when
//! the virtual clock has advanced by 2 s.

use std::io::{self, Read, Write};

use syscalls::Sysno;

use super::Action;
use super::time::{TIMESPEC, TIMEVAL, read_time, split_time};
use super::wall_clock::{is_wall_clock, move_deadline};
use crate::clock::{NEVER, SECOND, Time};
use crate::duplicates::Duplicate;
use crate::thread::Call;
use crate::tracee::Tracee;
use crate::{Supervisor, os};

/// How a process refers to a timer.
#[derive(Clone, Copy, PartialEq)]
enum Name {
    /// The one timer of a process that `alarm` and `setitimer` share.
    Alarm,
    /// The id from `timer_create`.
    Posix(i32),
    /// The descriptor from `timerfd_create`.
    Descriptor(i32),
}

/// What happens when a timer fires.
enum Notification {
    Nothing,
    Alarm,
    /// A POSIX timer's signal, to one thread or else to the process. It carries the timer's id and `value`.
    Signal {
        thread: Option<Tracee>,
        signal: i32,
        timer: i32,
        value: i64,
    },
    /// An `eventfd` replaces a `timerfd`: a read of either returns a count and resets it.
    Counter(Duplicate),
}

pub struct Timer {
    pub process: Tracee,
    name: Name,
    /// The id of the clock to which an absolute setting refers.
    clock: i32,
    notification: Notification,
    /// It is `NEVER` while the timer is not armed.
    deadline: Time,
    /// It is 0 for a timer that fires once.
    interval: Time,
    /// Those of its last setting, such as `TIMER_ABSTIME`.
    flags: i32,
}

impl Timer {
    pub(super) fn follows_wall_clock(&self) -> bool {
        self.deadline != NEVER && is_wall_clock(self.clock) && self.flags & libc::TIMER_ABSTIME != 0
    }

    /// Returns 0 only for a timer that is not armed, as the kernel does.
    fn time_left(&self, now: Time) -> Time {
        if self.deadline == NEVER { 0 } else { self.deadline.saturating_sub(now).max(1) }
    }

    /// Notifies the process, and sets the next deadline. `missed` counts further intervals that have passed.
    fn fire(&mut self, now: Time) {
        // The division fails for a timer that fires once, whose interval is 0.
        let missed = (now - self.deadline).checked_div(self.interval).unwrap_or(0);
        self.deadline = match self.interval {
            0 => NEVER,
            interval => self.deadline.saturating_add((missed + 1) * interval),
        };
        match &mut self.notification {
            Notification::Nothing => {}
            Notification::Alarm => self.process.signal_process(libc::SIGALRM),
            Notification::Signal { thread, signal, timer, value } => {
                self.process.signal_timer(*thread, *signal, *timer, *value)
            }
            Notification::Counter(file) => _ = (&**file).write_all(&(missed + 1).to_ne_bytes()),
        }
    }
}

impl Supervisor {
    /// Returns the next deadline.
    pub(crate) fn fire_timers(&mut self) -> Time {
        let now = self.clock.now();
        let mut has_signalled = false;
        for timer in self.timers.iter_mut().filter(|timer| timer.deadline <= now) {
            timer.fire(now);
            has_signalled |= !matches!(timer.notification, Notification::Counter(_));
        }
        if has_signalled {
            self.expect_signal(None);
        }
        self.timers.iter().map(|timer| timer.deadline).min().unwrap_or(NEVER)
    }

    /// Moves the timers that follow the wall clock, which has jumped ahead.
    pub(super) fn move_timers(&mut self, jump: Time) {
        for timer in self.timers.iter_mut().filter(|timer| timer.follows_wall_clock()) {
            timer.deadline = move_deadline(timer.deadline, jump, self.clock.now());
            if matches!(timer.name, Name::Descriptor(_)) && timer.flags & libc::TFD_TIMER_CANCEL_ON_SET != 0 {
                self.caveats.denials.insert("the effect of TFD_TIMER_CANCEL_ON_SET".to_owned());
            }
        }
    }

    pub(super) fn create_timer(&mut self, call: &Call) -> io::Result<Action> {
        let [clock, event, id_address, ..] = call.arguments;
        if call.number == Sysno::timerfd_create {
            // The call becomes `eventfd2(0, flags)`, whose flags are the same. The supervisor keeps a
            // duplicate of the descriptor, and writes to it when the timer fires.
            let result = self.execute(&call.with_number(Sysno::eventfd2).with_argument(0, 0))?;
            if let Ok(file) = self.threads[call.thread].duplicate(result as u64) {
                self.add_timer(
                    call,
                    Name::Descriptor(result as i32),
                    clock as i32,
                    Notification::Counter(file),
                );
            }
            return Ok(Action::Return(result));
        }
        // The kernel checks the arguments and assigns the id. Its own timer is never armed.
        if self.execute(call)? == 0 {
            let timer = call.thread.read_u32(id_address).unwrap_or(0) as i32;
            self.add_timer(call, Name::Posix(timer), clock as i32, read_sigevent(call.thread, event, timer));
        }
        Ok(Action::Done)
    }

    /// Handles `alarm`, `setitimer` and `getitimer`. Timers of CPU time are not simulated.
    pub(super) fn use_alarm(&mut self, call: &Call) -> Action {
        let [first, second, third, ..] = call.arguments;
        if call.number != Sysno::alarm && first as i32 != libc::ITIMER_REAL {
            return self.allow_unsimulated(call.number.name());
        }
        let existing = self.find_timer(call, Name::Alarm);
        let index = existing
            .unwrap_or_else(|| self.add_timer(call, Name::Alarm, libc::CLOCK_MONOTONIC, Notification::Alarm));
        match call.number {
            Sysno::getitimer => self.swap_setting(call, index, 0, second, 0),
            Sysno::setitimer => self.swap_setting(call, index, second, third, 0),
            // `alarm(seconds)` returns the seconds that the previous setting had left. 0 disarms it.
            _ => {
                let (timer, seconds) = (&mut self.timers[index], Time::from(first as u32));
                let time_left = timer.time_left(self.clock.now()) as u64;
                timer.deadline = if seconds == 0 { NEVER } else { self.clock.after(seconds * SECOND) };
                timer.interval = 0;
                // Linux rounds to the nearest second, but not down to 0.
                let rounded =
                    (time_left.saturating_add(SECOND as u64 / 2) / SECOND as u64).max(time_left.min(1));
                Action::Return(rounded as i64)
            }
        }
    }

    pub(super) fn use_timer(&mut self, call: &Call) -> Action {
        let [id, second, new, old, ..] = call.arguments;
        let name = match call.number {
            Sysno::timerfd_settime | Sysno::timerfd_gettime => Name::Descriptor(id as i32),
            _ => Name::Posix(id as i32),
        };
        let Some(index) = self.find_timer(call, name) else {
            return match name {
                Name::Descriptor(_) if self.threads[call.thread].duplicate(id).is_ok() => {
                    self.deny("setting a timerfd through a duplicate, or from another process", libc::EINVAL)
                }
                _ => Action::Execute, // it fails
            };
        };
        match call.number {
            Sysno::timer_delete => {
                self.timers.remove(index);
                Action::Execute
            }
            Sysno::timer_gettime | Sysno::timerfd_gettime => self.swap_setting(call, index, 0, second, 0),
            _ => self.swap_setting(call, index, new, old, second as i32),
        }
    }

    /// Writes a timer's setting to the address `old`, and takes the one at `new`. Either may be null.
    fn swap_setting(&mut self, call: &Call, index: usize, new: u64, old: u64, flags: i32) -> Action {
        let timer = &mut self.timers[index];
        let unit = if timer.name == Name::Alarm { TIMEVAL } else { TIMESPEC };
        let previous = [timer.interval, timer.time_left(self.clock.now())].map(|time| split_time(time, unit));
        if new != 0 {
            timer.flags = flags;
            // A setting is two times of 16 bytes each: the interval, and the first expiry.
            timer.interval = read_time(call.thread, new, unit).max(0);
            timer.deadline = match read_time(call.thread, new + 16, unit) {
                ..=0 => NEVER,
                value if flags & libc::TIMER_ABSTIME != 0 => self.clock.time_of(timer.clock, value),
                value => self.clock.after(value),
            };
            // Setting a `timerfd` discards the expiries that have not been read.
            match &mut timer.notification {
                Notification::Counter(file) if os::is_ready(file, libc::POLLIN) => {
                    _ = (&**file).read_exact(&mut [0; 8])
                }
                _ => {}
            }
        }
        call.thread.write_words(old, previous.as_flattened());
        Action::Return(0)
    }

    fn find_timer(&self, call: &Call, name: Name) -> Option<usize> {
        let process = self.threads[call.thread].process;
        self.timers.iter().position(|timer| (timer.process, timer.name) == (process, name))
    }

    /// Adds a timer that is not armed, and returns its index. It replaces one whose descriptor was closed.
    fn add_timer(&mut self, call: &Call, name: Name, clock: i32, notification: Notification) -> usize {
        let process = self.threads[call.thread].process;
        self.timers.retain(|timer| (timer.process, timer.name) != (process, name));
        self.timers.push(Timer {
            process,
            name,
            clock,
            notification,
            deadline: NEVER,
            interval: 0,
            flags: 0,
        });
        self.timers.len() - 1
    }
}

/// Reads the `struct sigevent` of `timer_create`. A null pointer means SIGALRM.
fn read_sigevent(thread: Tracee, address: u64, timer: i32) -> Notification {
    // Its words are `sigev_value`; `sigev_signo` in the low half and `sigev_notify` in the high; a thread id.
    let Some([value, signal_and_kind, target]) = thread.read_words(address) else {
        return Notification::Alarm;
    };
    let signal = signal_and_kind as i32;
    match (signal_and_kind >> 32) as i32 {
        libc::SIGEV_NONE => Notification::Nothing,
        libc::SIGEV_THREAD_ID => {
            Notification::Signal { thread: Some(Tracee(target as i32)), signal, timer, value }
        }
        _ => Notification::Signal { thread: None, signal, timer, value },
    }
}
