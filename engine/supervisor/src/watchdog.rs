//! Interrupts a thread that does not stop by itself: it spins, or waits in a call that is not simulated.
//!
//! Such a thread may be waiting for another one, which cannot run meanwhile. So a periodic alarm makes the
//! supervisor look at the CPU time that the thread has used since its last stop:
//!
//! ```text
//! 2 ms, once a server has spun              interrupt it, so that `spinning` can look for a familiar cycle
//! 15 ms, and then after ever longer times   interrupt it, so that `spinning` can look for a cycle
//! 1 s, or it is asleep at 4 alarms          preempt it, and from then on any thread after 5 ms
//! 3 s in the same loop                      let virtual time pass 50 times as fast as CPU time
//! ```
//!
//! The search for a cycle keeps the run repeatable. A preemption does not, since its point depends on real
//! time. The speed-up lets a loop that waits for a distant timer end in little real time.

use std::io;
use std::ptr::null_mut;

use super::clock::{MICROSECOND, MILLISECOND, SECOND, Time};
use super::thread::Thread;

/// The CPU time without a stop after which the first search for a cycle begins.
const FIRST_SEARCH: i64 = 15 * MILLISECOND;
const ALARM_INTERVAL: i64 = 20 * MILLISECOND;
/// The time from a thread's first alarm to the search for a familiar cycle.
const EARLY_SEARCH: i64 = 2 * MILLISECOND;
/// The CPU time for which a thread must stay in a cycle that a search has found.
const CONFIRMATION: i64 = 30 * MILLISECOND;
/// The CPU time without a stop after which the first preemption comes. Compilers and start-up need less.
const FIRST_SLICE: i64 = SECOND;
/// The CPU time for later preemptions.
const SLICE: i64 = 5 * MILLISECOND;
/// After this much CPU time in one loop, virtual time passes `SPEED_UP` times as fast as CPU time.
const ENDLESS_LOOP: i64 = 3 * SECOND;
const SPEED_UP: i64 = 50;
/// A thread that is asleep in the kernel at so many alarms in a row is preempted.
const MAX_SLEEP_COUNT: u32 = 4;

pub struct Watchdog {
    /// The CPU time after which the running thread is preempted.
    slice: i64,
    /// The CPU time of the running process at the first alarm since it was resumed.
    first_sample: Option<i64>,
    /// The CPU time after which the next search for a cycle begins.
    next_search: i64,
    /// The page faults of the running thread at the last alarm.
    page_faults: Option<u64>,
    /// The registers at the start of the cycle that the last search has found.
    last_cycle: Option<[u64; 17]>,
    /// The CPU time at which that search began.
    last_search: i64,
    /// The number of consecutive alarms at which the running thread was asleep in the kernel.
    sleep_count: u32,
    /// Whether the last interrupt was a preemption, and not for a search.
    pub has_preempted: bool,
    /// Whether it was for the early search.
    pub is_early: bool,
    awaits_early_alarm: bool,
    /// Whether the thread only executes one system call. An interrupt for a search would cut a long copy short.
    pub is_in_call: bool,
}

impl Watchdog {
    /// Starts a periodic alarm, which interrupts the wait for a thread.
    pub fn start() -> Watchdog {
        extern "C" fn do_nothing(_: i32) {}
        // SAFETY: the handler does nothing, and all zeros are an action without `SA_RESTART`.
        unsafe {
            let action =
                libc::sigaction { sa_sigaction: do_nothing as *const () as usize, ..std::mem::zeroed() };
            libc::sigaction(libc::SIGALRM, &action, null_mut());
            libc::sigprocmask(libc::SIG_SETMASK, &std::mem::zeroed(), null_mut());
        }
        set_alarm(ALARM_INTERVAL, ALARM_INTERVAL);
        Watchdog {
            slice: FIRST_SLICE,
            first_sample: None,
            next_search: FIRST_SEARCH,
            page_faults: None,
            last_cycle: None,
            last_search: 0,
            sleep_count: 0,
            has_preempted: false,
            is_early: false,
            awaits_early_alarm: false,
            is_in_call: false,
        }
    }

    fn interval(&self) -> i64 {
        ALARM_INTERVAL.min(self.slice / 2)
    }

    /// Repeats a blocking call that the alarm has interrupted, without further alarms. Those would wake each
    /// idle supervisor, on the core that the run needs.
    pub fn wait_in(&self, mut call: impl FnMut() -> io::Result<usize>) -> io::Result<usize> {
        let is_interrupted = |error: &io::Error| error.kind() == io::ErrorKind::Interrupted;
        let mut result = call();
        while result.as_ref().is_err_and(is_interrupted) {
            set_alarm(0, 0);
            result = call();
            set_alarm(self.interval(), self.interval());
        }
        result
    }

    /// Notes that a thread has stopped by itself, so that the measurement starts again.
    pub fn reset(&mut self) {
        self.first_sample = None;
        self.next_search = FIRST_SEARCH;
        self.last_cycle = None;
        self.sleep_count = 0;
        self.has_preempted = false;
    }

    /// Returns whether the last search has found the same cycle. If this is the first, the next comes early.
    pub fn confirm_cycle(&mut self, start: [u64; 17]) -> bool {
        if self.last_cycle.is_none() {
            self.next_search = self.last_search + CONFIRMATION;
        }
        self.last_cycle.replace(start) == Some(start)
    }

    /// A thread that touches new memory is in no cycle. This spares the start of a runtime any search.
    fn may_be_in_cycle(&mut self, thread: &Thread) -> bool {
        let faults = thread.id.count_page_faults();
        std::mem::replace(&mut self.page_faults, faults) == faults && !self.is_in_call
    }

    /// Handles an alarm. If it preempts the thread, it returns the virtual time that the thread has used.
    pub fn check(&mut self, thread: &mut Thread, searches_early: bool) -> Option<Time> {
        let sample = thread.process.cpu_time();
        let Some(first_sample) = self.first_sample else {
            // The CPU time is read only at alarms, so the first one starts the measurement.
            self.first_sample = Some(sample);
            self.page_faults = thread.id.count_page_faults();
            self.awaits_early_alarm = searches_early;
            if searches_early {
                set_alarm(EARLY_SEARCH, self.interval());
            }
            return None;
        };
        let used = sample - first_sample;
        self.is_early = std::mem::take(&mut self.awaits_early_alarm);
        if self.is_early {
            if used >= EARLY_SEARCH / 2 && self.may_be_in_cycle(thread) {
                thread.id.interrupt();
            }
            return None;
        }
        let is_asleep = thread.id.read_proc("status").contains("State:\tS");
        self.sleep_count = if is_asleep { self.sleep_count + 1 } else { 0 };
        if used < self.slice && self.sleep_count < MAX_SLEEP_COUNT {
            if self.may_be_in_cycle(thread) && used >= self.next_search {
                self.last_search = used;
                self.next_search = 6 * used; // single-stepping is slow, so searches become rarer
                thread.id.interrupt();
            }
            return None;
        }
        thread.id.interrupt();
        thread.spin_time += used;
        self.slice = SLICE;
        self.reset();
        self.has_preempted = true;
        thread.spin_count = 0;
        set_alarm(self.interval(), self.interval());
        Some(if thread.spin_time > ENDLESS_LOOP { SPEED_UP * SLICE } else { SLICE })
    }
}

fn set_alarm(first: i64, interval: i64) {
    let [it_value, it_interval] =
        [first, interval].map(|time| libc::timeval { tv_sec: 0, tv_usec: time / MICROSECOND });
    let timer = libc::itimerval { it_interval, it_value };
    // SAFETY: the pointer is to a local value.
    unsafe { libc::syscall(libc::SYS_setitimer, libc::ITIMER_REAL, &raw const timer, 0u64) };
}
