//! Time limits, memory limits and cancellation of long computations.
//!
//! A computation takes a `Budget`, and calls `budget.tick(1)?` in its inner loop. That is nearly always a
//! mere subtraction. Now and then it checks the limits, and fails with a `StopReason`, which `?` passes up.
//! The checks differ in cost, so there are three layers:
//!
//! * `Limits` holds the deadline and the memory limit, and does all comparisons with them.
//! * `Poller` reads the clock on every call, but the memory only once per interval.
//! * `Budget` calls a poller once per 16,384 small units of work, and adds the checks for Ctrl-C and for the
//!   limit of the module `work`.

use std::cell::Cell;
use std::time::{Duration, Instant};

use crate::memory::has_room;
use crate::work;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum StopReason {
    Time,
    Work,
    Memory,
    Interrupted,
}

impl StopReason {
    /// Returns the name that is passed to Python.
    pub fn name(self) -> &'static str {
        match self {
            StopReason::Time => "time",
            StopReason::Work => "work",
            StopReason::Memory => "memory",
            StopReason::Interrupted => "interrupted",
        }
    }
}

/// `None` means unlimited.
#[derive(Clone, Copy, Default)]
pub struct Limits {
    pub deadline: Option<Instant>,
    /// Bytes of resident memory of the whole process.
    pub memory: Option<u64>,
}

impl Limits {
    pub fn new(timeout: Option<Duration>, memory: Option<u64>) -> Limits {
        Limits { deadline: timeout.and_then(|timeout| Instant::now().checked_add(timeout)), memory }
    }

    #[inline]
    pub fn is_expired(&self) -> bool {
        self.deadline.is_some_and(|deadline| Instant::now() >= deadline)
    }

    pub fn check_memory(&self, extra_bytes: u64) -> Result<(), StopReason> {
        if has_room(self.memory, extra_bytes) { Ok(()) } else { Err(StopReason::Memory) }
    }
}

#[derive(Clone, Copy)]
pub struct Poller {
    interval: Duration,
    next_due: Instant,
}

impl Poller {
    /// Returns a poller whose first memory check is due after one interval.
    pub fn new(interval: Duration) -> Poller {
        Poller { interval, next_due: Instant::now() + interval }
    }

    /// Checks the limits. Returns true once per interval, when the caller should also check for signals.
    pub fn poll(&mut self, limits: &Limits) -> Result<bool, StopReason> {
        let now = Instant::now();
        if limits.deadline.is_some_and(|deadline| now >= deadline) {
            return Err(StopReason::Time);
        }
        if now < self.next_due {
            return Ok(false);
        }
        self.next_due = now + self.interval;
        limits.check_memory(0).map(|()| true)
    }
}

/// Small units of work between two readings of the clock.
const STEPS_PER_POLL: u64 = 1 << 14;
/// The work that is counted for a call of `check`. Most are cheap, but it polls often because some are not.
const WORK_PER_CHECK: u64 = 16;
/// Time between two checks of memory and signals.
const POLL_INTERVAL: Duration = Duration::from_millis(10);
/// Time that is always available to explain a violation once it has been detected.
const GRACE_PERIOD: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub struct Budget<'a> {
    limits: Cell<Limits>,
    poller: Cell<Poller>,
    is_interrupted: &'a dyn Fn() -> bool,
    steps_until_poll: Cell<u64>,
    work_since_poll: Cell<u64>,
    /// Whether the thread's limit on work applies.
    counts_work: bool,
    /// The time that `start_grace_period` guarantees; zero once it has been used.
    grace_period: Cell<Duration>,
}

impl<'a> Budget<'a> {
    /// Returns a budget that starts now. `None` means unlimited.
    pub fn new(
        seconds: Option<f64>,
        memory: Option<u64>,
        is_interrupted: &'a dyn Fn() -> bool,
    ) -> Budget<'a> {
        let timeout = seconds.and_then(|seconds| Duration::try_from_secs_f64(seconds.max(0.0)).ok());
        Budget {
            limits: Cell::new(Limits::new(timeout, memory)),
            poller: Cell::new(Poller { interval: POLL_INTERVAL, next_due: Instant::now() }),
            is_interrupted,
            steps_until_poll: Cell::new(STEPS_PER_POLL),
            work_since_poll: Cell::new(0),
            counts_work: true,
            grace_period: Cell::new(GRACE_PERIOD),
        }
    }

    /// Returns the budget for explaining a violation: these seconds, or the remaining work if that is less.
    ///
    /// Work that this new deadline may cut short is not counted, or the clock would decide what later checks
    /// get.
    pub fn for_explanation(&self, seconds: f64) -> Budget<'a> {
        let timed = Budget::new(Some(seconds), self.memory_limit(), self.is_interrupted);
        if work::seconds_left() < seconds {
            Budget { limits: self.limits.clone(), ..timed }
        } else {
            Budget { counts_work: false, ..timed }
        }
    }

    pub fn without_work_limit(&self) -> Budget<'a> {
        Budget { counts_work: false, ..self.clone() }
    }

    pub fn memory_limit(&self) -> Option<u64> {
        self.limits.get().memory
    }

    /// Counts small units of work, and polls when enough have accumulated.
    #[inline]
    pub fn tick(&self, steps: u64) -> Result<(), StopReason> {
        self.advance(steps, steps)
    }

    #[inline]
    fn advance(&self, steps: u64, work: u64) -> Result<(), StopReason> {
        self.work_since_poll.set(self.work_since_poll.get() + work);
        match self.steps_until_poll.get().checked_sub(steps) {
            Some(remaining) => {
                self.steps_until_poll.set(remaining);
                Ok(())
            }
            None => self.poll(),
        }
    }

    /// Counts one larger unit of work, such as processing one transaction. About every 64th call polls.
    #[inline]
    pub fn check(&self) -> Result<(), StopReason> {
        self.advance(STEPS_PER_POLL / 64, WORK_PER_CHECK)
    }

    /// Checks the work and the deadline now, and memory and Ctrl-C if they are due.
    #[cold]
    pub fn poll(&self) -> Result<(), StopReason> {
        self.steps_until_poll.set(STEPS_PER_POLL);
        if self.counts_work {
            work::spend(self.work_since_poll.take())?;
        }
        let mut poller = self.poller.get();
        let is_due = poller.poll(&self.limits.get());
        self.poller.set(poller);
        if is_due? && (self.is_interrupted)() { Err(StopReason::Interrupted) } else { Ok(()) }
    }

    pub fn check_memory(&self, extra_bytes: u64) -> Result<(), StopReason> {
        self.limits.get().check_memory(extra_bytes)
    }

    /// Extends the deadline, if necessary, to leave time to explain a violation. Only the first call adds
    /// time.
    pub fn start_grace_period(&self) {
        let end = Instant::now() + self.grace_period.take();
        let limits = self.limits.get();
        self.limits.set(Limits { deadline: limits.deadline.map(|deadline| deadline.max(end)), ..limits });
    }
}
