//! Measures how much of a process's CPU time more cores would divide.
//!
//! No number of threads makes a section shorter than its longest task. The CPU time of the other tasks is
//! `parallel_time`, and so is that of polling for another thread. All else that the process does is serial.

use std::mem::{replace, take};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

static PARALLEL_NANOSECONDS: AtomicU64 = AtomicU64::new(0);
static BACKGROUND_NANOSECONDS: AtomicU64 = AtomicU64::new(0);

/// Returns the parallel time of this process so far. A section with one thread counts too.
pub fn parallel_time() -> Duration {
    Duration::from_nanos(PARALLEL_NANOSECONDS.load(Ordering::Relaxed))
}

/// Returns the CPU time of the finished tasks of the background jobs that are still running. Their
/// foregrounds subtract it from that of the process, to measure themselves.
pub fn background_time() -> Duration {
    Duration::from_nanos(BACKGROUND_NANOSECONDS.load(Ordering::Relaxed))
}

/// The CPU time of some tasks.
#[derive(Clone, Copy, Default)]
pub(super) struct TaskTimes {
    total: Duration,
    longest: Duration,
}

impl TaskTimes {
    /// Calls `work` on each task.
    ///
    /// Reading a thread's clock is a system call, which costs as much as a short task. The wall clock is
    /// cheap, and never shows less. So the thread's clock is read only after a task that may be the longest.
    pub fn measure<T>(tasks: impl Iterator<Item = T>, mut work: impl FnMut(T)) -> TaskTimes {
        let (first_reading, mut longest) = (read_thread_clock(), Duration::ZERO);
        // `unread` is the real time of the tasks since the last reading.
        let (mut last_reading, mut unread, mut started) = (first_reading, Duration::ZERO, Instant::now());
        for task in tasks {
            work(task);
            let ended = Instant::now();
            let real_time = ended - replace(&mut started, ended);
            if real_time <= longest {
                unread += real_time;
            } else {
                let reading = read_thread_clock();
                let cpu_time = reading - replace(&mut last_reading, reading);
                longest = longest.max(cpu_time.saturating_sub(take(&mut unread)));
            }
        }
        if !unread.is_zero() {
            last_reading = read_thread_clock();
        }
        TaskTimes { total: last_reading - first_reading, longest }
    }

    /// No part of it is serial.
    pub fn of_polling(poll: impl FnOnce()) -> TaskTimes {
        let started = read_thread_clock();
        poll();
        TaskTimes { total: read_thread_clock() - started, longest: Duration::ZERO }
    }

    pub fn add(&mut self, other: TaskTimes) {
        self.total += other.total;
        self.longest = self.longest.max(other.longest);
    }

    /// Counts them as those of one section.
    pub fn record(self) {
        PARALLEL_NANOSECONDS.fetch_add((self.total - self.longest).as_nanos() as u64, Ordering::Relaxed);
    }
}

/// The times of one background job. They count as `background_time` until it is dropped.
#[derive(Default)]
pub(super) struct BackgroundTimes(TaskTimes);

impl BackgroundTimes {
    pub fn add(&mut self, times: TaskTimes) {
        self.0.add(times);
        BACKGROUND_NANOSECONDS.fetch_add(times.total.as_nanos() as u64, Ordering::Relaxed);
    }
}

impl Drop for BackgroundTimes {
    fn drop(&mut self) {
        BACKGROUND_NANOSECONDS.fetch_sub(self.0.total.as_nanos() as u64, Ordering::Relaxed);
        self.0.record();
    }
}

/// Returns the CPU time of this thread.
#[cfg(unix)]
fn read_thread_clock() -> Duration {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: the pointer is to a valid `timespec`. A failure leaves it at zero.
    unsafe { libc::clock_gettime(libc::CLOCK_THREAD_CPUTIME_ID, &mut time) };
    Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

/// Elsewhere, the wall clock stands in.
#[cfg(not(unix))]
fn read_thread_clock() -> Duration {
    static START: std::sync::LazyLock<Instant> = std::sync::LazyLock::new(Instant::now);
    START.elapsed()
}
