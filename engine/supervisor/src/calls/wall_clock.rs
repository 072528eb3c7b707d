//! Moves the waits and timers that end at a reading of the wall clock, when a fault sets that clock.
//!
//! A sleep until 12:00:30 that begins at 12:00:00 ends at once if the clock jumps to 12:01:00. A sleep for
//! 30 s is not affected.

use syscalls::Sysno;

use crate::Supervisor;
use crate::clock::{NEVER, Time};
use crate::thread::{State, Thread, Wait};

pub(super) fn is_wall_clock(id: i32) -> bool {
    matches!(id, libc::CLOCK_REALTIME | libc::CLOCK_TAI)
}

/// Returns a deadline after the wall clock has jumped ahead. One that has passed stays so.
pub(super) fn move_deadline(deadline: Time, jump: Time, now: Time) -> Time {
    if deadline == NEVER || deadline <= now { deadline } else { deadline.saturating_sub(jump).max(now) }
}

fn follows_wall_clock(wait: &Wait) -> bool {
    let [first, flags, ..] = wait.call.arguments.map(|argument| argument as i32);
    wait.deadline != NEVER
        && match wait.call.number {
            Sysno::clock_nanosleep => is_wall_clock(first) && flags & libc::TIMER_ABSTIME != 0,
            Sysno::futex => {
                flags & libc::FUTEX_CMD_MASK == libc::FUTEX_WAIT_BITSET
                    && flags & libc::FUTEX_CLOCK_REALTIME != 0
            }
            _ => false,
        }
}

impl Supervisor {
    pub(crate) fn set_wall_offset(&mut self, offset: Time) {
        let (jump, now) = (self.clock.set_wall_offset(offset), self.clock.now());
        if jump == 0 {
            return;
        }
        for thread in self.threads.iter_mut() {
            match &mut thread.state {
                State::Waiting(wait) if follows_wall_clock(wait) => {
                    wait.deadline = move_deadline(wait.deadline, jump, now)
                }
                _ => {}
            }
        }
        self.move_timers(jump);
    }

    /// Returns whether a jump of the wall clock would change when the program has work again.
    pub(crate) fn awaits_wall_clock(&self) -> bool {
        self.threads.iter().filter_map(Thread::wait).any(follows_wall_clock)
            || self.timers.iter().any(|timer| timer.follows_wall_clock())
    }
}
