//! Limits of a long computation: time, memory and Ctrl-C, looked at often enough to hold.

use std::cell::Cell;
use std::time::{Duration, Instant};

use crate::memory::has_room;

/// Why a computation was given up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Stop {
    Time,
    Memory,
    Interrupted,
}

impl Stop {
    /// How Python sees it.
    pub fn name(self) -> &'static str {
        match self {
            Stop::Time => "time",
            Stop::Memory => "memory",
            Stop::Interrupted => "interrupted",
        }
    }
}

/// Small steps between two looks at the clock.
const STEPS: u64 = 1 << 14;
/// Time between two looks at memory and signals.
const PAUSE: Duration = Duration::from_millis(10);
/// What there is in any case to say what is wrong, once that is known.
const GRACE: Duration = Duration::from_millis(500);

/// Counts the steps of a computation, and looks at its limits now and then.
pub struct Watch<'a> {
    deadline: Cell<Option<Instant>>,
    /// Bytes of resident memory of the whole process.
    pub memory: Option<u64>,
    /// Whether the user wants an end of it.
    interrupted: &'a dyn Fn() -> bool,
    steps_left: Cell<u64>,
    /// When to look at memory and signals again.
    next_look: Cell<Option<Instant>>,
    grace: Cell<Duration>,
}

impl<'a> Watch<'a> {
    /// Limits from now on; None: no limit.
    pub fn new(seconds: Option<f64>, memory: Option<u64>, interrupted: &'a dyn Fn() -> bool) -> Watch<'a> {
        let deadline = seconds
            .and_then(|seconds| Duration::try_from_secs_f64(seconds.max(0.0)).ok())
            .and_then(|duration| Instant::now().checked_add(duration));
        Watch {
            deadline: Cell::new(deadline),
            memory,
            interrupted,
            steps_left: Cell::new(STEPS),
            next_look: Cell::new(None),
            grace: Cell::new(GRACE),
        }
    }

    /// The same limits, but for the time, which begins anew.
    pub fn anew(&self, seconds: f64) -> Watch<'a> {
        Watch::new(Some(seconds), self.memory, self.interrupted)
    }

    /// So many small steps were done.
    #[inline]
    pub fn tick(&self, steps: u64) -> Result<(), Stop> {
        match self.steps_left.get().checked_sub(steps) {
            Some(left) => {
                self.steps_left.set(left);
                Ok(())
            }
            None => self.look(),
        }
    }

    /// One larger piece of work was done, such as all that one transaction needs.
    #[inline]
    pub fn check(&self) -> Result<(), Stop> {
        self.tick(STEPS / 64)
    }

    /// A look at the clock, and at the rest if that is due.
    #[cold]
    pub fn look(&self) -> Result<(), Stop> {
        self.steps_left.set(STEPS);
        let now = Instant::now();
        if self.deadline.get().is_some_and(|deadline| now >= deadline) {
            return Err(Stop::Time);
        }
        if self.next_look.get().is_some_and(|next| now < next) {
            return Ok(());
        }
        self.next_look.set(Some(now + PAUSE));
        self.affords(0)?;
        if (self.interrupted)() { Err(Stop::Interrupted) } else { Ok(()) }
    }

    /// Whether there is memory for so many more bytes.
    pub fn affords(&self, bytes: u64) -> Result<(), Stop> {
        if has_room(self.memory, bytes) { Ok(()) } else { Err(Stop::Memory) }
    }

    /// A violation is known: there is time to say which, though it be over; but only once.
    pub fn grant(&self) {
        let until = Instant::now() + self.grace.take();
        self.deadline.set(self.deadline.get().map(|deadline| deadline.max(until)));
    }
}
