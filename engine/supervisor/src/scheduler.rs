//! Chooses which thread runs, and for how long. All other threads are stopped meanwhile.
//!
//! `run_threads` is the loop of one turn:
//!
//! 1. If no thread is ready, the clock jumps to the next deadline. If that is too late, the turn ends.
//! 2. The seed picks one of the ready threads, which runs to its next trapped system call.
//! 3. The thread goes on, unless it waits. But one time in 8 another is picked, and sometimes it is
//!    stalled for up to 10 ms, as if the kernel had preempted it.
//!
//! Computing takes no virtual time, and a trapped call takes only 1 µs. A thread in a busy loop would thus
//! need a million stops for one second. So such a thread is stalled too; see `count_poll` and `count_call`.

use std::io;

use dscheck_util::random::Random;

use super::Supervisor;
use super::clock::{MICROSECOND, MILLISECOND, NEVER, TICK, Time};
use super::thread::State;
use super::tracee::{Stop, Tracee};

/// Every turn lasts at least this long, so that it makes progress.
const MIN_TURN: Time = 200 * MICROSECOND;
const SWITCH_ONE_IN: usize = 8;
/// A thread is stalled after one in so many stops. Each start of a program draws one of these rates.
///
/// Without stalls, handlers would be too short to overlap.
const STALL_ONE_IN: [usize; 3] = [20, 100, 1000];
const MAX_STALL: Time = 10 * MILLISECOND;
/// A thread that polls more often than this without waiting is in a busy loop, and is slowed down.
const FAST_POLLS: i64 = 20;
const MAX_POLL_INTERVAL: Time = MILLISECOND;
/// After this many calls of any kind without waiting, each takes `SLOW_CALL_DURATION`.
const FAST_CALLS: i64 = 20_000;
const SLOW_CALL_DURATION: Time = 250 * MICROSECOND;

pub struct Schedule {
    seed: u64,
    pub random: Random,
    stall_one_in: usize,
}

impl Schedule {
    pub fn new(seed: u64) -> Schedule {
        let mut random = Random::new(seed, 0);
        Schedule { seed, stall_one_in: random.pick(&STALL_ONE_IN), random }
    }

    /// Derives the random numbers of a turn from the seed and the turn's time alone.
    ///
    /// Shrinking removes calls and faults from a failed run. With a single sequence of random numbers,
    /// removing one would change the choices in all later turns.
    pub fn begin_turn(&mut self, time: Time) {
        self.random = Random::new(self.seed, time as u64);
    }

    pub fn draw_duration(&mut self, limit: Time) -> Time {
        self.random.below(limit as usize) as Time
    }

    /// Returns the length of a stall, if there is one. Its limit is halved up to 9 times, so most are short.
    fn draw_stall(&mut self) -> Option<Time> {
        self.random.one_in(self.stall_one_in).then(|| {
            let limit = MAX_STALL >> self.random.below(10);
            self.draw_duration(limit)
        })
    }
}

impl Supervisor {
    /// Runs threads until none has work by `until`. Returns the time at which one has work again, or `None`
    /// if the program has exited or only waits for input.
    pub(super) fn run_threads(&mut self, until: Time) -> io::Result<Option<Time>> {
        let until = until.max(self.clock.after(MIN_TURN));
        let mut ready = Vec::new();
        // Polling is much of the cost of a switch. It is left out while nothing can have changed a file.
        let (mut next_poll, mut has_closes) = (0, false);
        while self.exit_status.is_none() {
            let now = self.clock.now();
            if now >= next_poll {
                self.streams.feed_input()?;
                if let Some(network) = &mut self.network {
                    network.flush();
                }
                next_poll = self.fire_timers();
                has_closes = self.threads.poll_files(self.network.as_ref().map(|network| &network.closes));
            }
            // The earliest time at which a timer fires or a thread can run. It is `now` if a thread is ready.
            let (mut next_time, mut due_time) = (next_poll, next_poll);
            ready.clear();
            for thread in self.threads.iter() {
                let time = thread.ready_time().max(now);
                next_time = next_time.min(time);
                due_time = due_time.min(thread.due_time().max(now));
                if time == now {
                    ready.push(thread.id);
                }
            }
            let is_last = next_time > until || self.streams.must_end_turn;
            // Once all of a server's threads wait or the turn ends, its closes are sent.
            let is_due = ready.is_empty() || is_last;
            if let Some(network) = self.network.as_mut().filter(|_| is_due) {
                if has_closes {
                    network.collect_closes();
                    next_poll = now;
                }
                self.capture_segments();
            }
            if is_last || self.streams.must_end_turn {
                return Ok((due_time != NEVER).then_some(due_time));
            }
            if ready.is_empty() {
                self.pass_time(next_time);
            } else {
                let chosen = self.schedule.random.pick(&ready);
                self.run_thread(chosen)?;
                next_poll = now;
            }
        }
        Ok(None)
    }

    /// Runs a thread until it waits, ends or is switched out.
    fn run_thread(&mut self, id: Tracee) -> io::Result<()> {
        loop {
            self.watchdog.reset();
            // `take` leaves the state `Ready`, which the handlers may change again.
            match std::mem::take(&mut self.threads[id].state) {
                State::AtCall => self.handle_call(id)?,
                State::Waiting(wait) => self.end_wait(*wait)?,
                _ => self.run_to_next_stop(id)?,
            }
            let can_go_on = self.threads.get(id).is_some_and(|thread| {
                matches!(thread.state, State::Ready | State::AtCall)
                    && thread.stalled_until <= self.clock.now()
            });
            if !can_go_on || self.streams.must_end_turn {
                return Ok(());
            }
            if self.threads[id].host_file.is_some() {
                continue; // a series of calls on the host's files counts as one
            }
            // Stalls before the first output would only make start-up slow.
            if let Some(duration) = self.schedule.draw_stall().filter(|_| self.streams.has_output) {
                self.threads[id].stalled_until = self.clock.after(duration);
                return Ok(());
            }
            if self.schedule.random.one_in(SWITCH_ONE_IN) {
                return Ok(());
            }
        }
    }

    pub(super) fn run_to_next_stop(&mut self, id: Tracee) -> io::Result<()> {
        let process = self.threads[id].process;
        self.clock.allow_untrapped_reads(!self.traps_clock_reads());
        let stop = self.resume(id)?;
        if self.continue_series(id, &stop) {
            self.threads[id].state = State::AtCall;
            return Ok(());
        }
        self.clock.advance_to(self.clock.after(TICK));
        match stop {
            Stop::CallEntry => {
                self.threads[id].state = State::AtCall;
                self.count_call(id);
            }
            Stop::Clone => _ = self.add_child(id)?,
            Stop::Vfork => self.threads[id].state = State::InVfork(self.add_child(id)?),
            Stop::Exec => self.handle_exec(process)?,
            // `rdtsc` would read the real time, so it is set to fault, and is emulated, like `rdrand`. Any
            // other signal is delivered when the thread is next resumed.
            Stop::Signal(libc::SIGSEGV) if self.emulate_cycle_counter(id) => {}
            Stop::Signal(libc::SIGSEGV) if self.follow_store(id)? => {}
            Stop::Signal(libc::SIGILL) if self.emulate_rdrand(id) => self.count_call(id),
            // A preemption can overtake the trap of a single step or a breakpoint of the supervisor.
            Stop::Signal(libc::SIGTRAP) if self.caveats.was_preempted && id.is_at_debug_trap()? => {}
            Stop::Signal(signal) => self.threads[id].next_signal = signal,
            Stop::Exit(_) => self.wait_for_end(process)?, // `exit_thread` handles the end of a single thread
            Stop::Interrupt if self.watchdog.has_preempted => {
                self.log_event(id, || format!("is preempted in real time at {:#x}", id.registers().rip));
            }
            Stop::CallExit | Stop::Interrupt => {}
        }
        Ok(())
    }

    /// Resumes a thread, and returns its next stop.
    ///
    /// The watchdog interrupts a long computation at a point that depends on real time. Unless the thread is
    /// then found spinning, or is preempted, it is resumed as if nothing had happened, so that the run
    /// repeats.
    fn resume(&mut self, id: Tracee) -> io::Result<Stop> {
        let thread = &mut self.threads[id];
        let mut signal = std::mem::take(&mut thread.next_signal);
        // A thread that was spinning, and has made no call since, probably still is. So it is examined at
        // once, without waiting for the watchdog, unless it has a signal to handle.
        let mut may_spin = thread.spin_count > 0 && signal == 0;
        let mut is_timed = false;
        loop {
            if may_spin && let Some(stop) = self.stall_if_spinning(id, is_timed)? {
                return Ok(stop);
            }
            id.resume(std::mem::take(&mut signal));
            match self.wait_for_stop(id)? {
                Stop::Interrupt if !self.watchdog.has_preempted => (may_spin, is_timed) = (true, true),
                stop => return Ok(stop),
            }
        }
    }

    /// Counts any trapped call, so that time passes for a thread in an endless loop of them.
    fn count_call(&mut self, id: Tracee) {
        let thread = &mut self.threads[id];
        thread.spin_time = 0;
        thread.spin_count = 0;
        thread.call_count += 1;
        if thread.call_count > FAST_CALLS {
            thread.stalled_until = self.clock.after(SLOW_CALL_DURATION);
        }
    }

    /// Counts a call that may be part of a busy loop, such as a read of the clock.
    ///
    /// Each one beyond `FAST_POLLS` stalls the thread for 10 µs longer than the last, up to
    /// `MAX_POLL_INTERVAL`.
    pub(super) fn count_poll(&mut self, id: Tracee) {
        let thread = &mut self.threads[id];
        thread.poll_count += 1;
        let excess = (thread.poll_count - FAST_POLLS).max(0);
        thread.stalled_until = self.clock.after((excess * 10 * MICROSECOND).min(MAX_POLL_INTERVAL));
    }
}
