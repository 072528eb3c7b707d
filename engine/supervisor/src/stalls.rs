//! Stalls one thread at a chosen point, while the others go on. The simulation then crashes the node.
//!
//! Say that one thread updates an index and then the data, and that another saves both every 100 ms. A crash
//! does harm only if the first thread is between its two steps during the last save. Computing takes no
//! virtual time, so that needs a long stall at this very point.
//!
//! Such code may make no system call, but it often reads the wall clock, for a log or a metric. So all reads
//! of a clock are trapped while a stall waits for one. The monotonic clock does not count, because runtimes
//! read it far more often than their programs do.
//!
//! Linux can delay a thread at any instruction, for example at a page fault, so such a stall can really
//! happen.

use syscalls::Sysno;

use super::Supervisor;
use super::clock::Time;
use super::thread::{Call, State};

/// The kind of call before which a thread is stalled.
#[derive(Clone, Copy, PartialEq)]
pub enum StallPoint {
    WallClock,
    /// A write to any descriptor, a sync, or a change of a file's name or length.
    Write,
}

impl StallPoint {
    fn of(call: &Call) -> Option<StallPoint> {
        use Sysno::*;
        let first = call.arguments[0] as i32;
        match call.number {
            clock_gettime if !matches!(first, libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE) => None,
            clock_gettime | gettimeofday | time => Some(StallPoint::WallClock),
            write | writev | pwrite64 | pwritev | pwritev2 | sendto | sendmsg | fsync | fdatasync | msync
            | ftruncate | rename | renameat | renameat2 | unlink | unlinkat => Some(StallPoint::Write),
            _ => None,
        }
    }
}

pub struct Stall {
    pub point: StallPoint,
    /// The number of such calls, by any threads, up to and including the one that is stalled.
    pub remaining: u32,
    /// From this time on, calls no longer count.
    pub deadline: Time,
    /// The time at which the thread goes on, if it is still alive.
    pub end: Time,
}

impl Stall {
    fn awaits(&self, point: StallPoint, now: Time) -> bool {
        self.point == point && self.remaining > 0 && now < self.deadline
    }
}

impl Supervisor {
    pub(super) fn traps_clock_reads(&self) -> bool {
        self.stalls.iter().any(|stall| stall.awaits(StallPoint::WallClock, self.clock.now()))
    }

    /// Counts a call that has not been handled yet. Returns whether its thread is now stalled before it.
    pub(super) fn stall_before(&mut self, call: &Call) -> bool {
        let Some(point) = StallPoint::of(call) else { return false };
        let now = self.clock.now();
        for stall in self.stalls.iter_mut().filter(|stall| stall.awaits(point, now)) {
            stall.remaining -= 1;
            if stall.remaining == 0 {
                let thread = &mut self.threads[call.thread];
                (thread.state, thread.stalled_until) = (State::AtCall, stall.end);
                return true;
            }
        }
        false
    }
}
