//! Handles the system calls at which the seccomp filter stops a thread.
//!
//! `dispatch` lists all calls that are simulated, and passes each to a handler, which decides on an `Action`:
//!
//! ```text
//! clock_gettime              Return(0), after writing the virtual time
//! read of a pipe with data   Execute: the kernel can complete it at once
//! read of an empty pipe      Wait: the thread stays stopped, and `end_wait` continues the call later
//! io_uring_setup             Fail(ENOSYS), so that the runtime uses older calls
//! ```
//!
//! A simulated call never blocks in the kernel, so the supervisor knows when all threads wait. An unknown
//! call goes to the kernel, and is noted in `caveats`, because the run may then not repeat.
//!
//! A call with an invalid descriptor also goes to the kernel, which reports the error. For a blocking call,
//! `apply` stores a `Wait` in the thread, and other threads run. When the scheduler next chooses the thread,
//! it calls `end_wait`. That completes the call, or stores the wait again.
//!
//! ```text
//! time, timers, wall_clock     clocks and sleeps; timers; the effect of a clock jump on both
//! futex, signals               waits for other threads and processes
//! descriptors                  read, write and poll
//! transfers                    reads and writes that wait more than once
//! copies, batches, fifos       sendfile and splice; sendmmsg and recvmmsg; named pipes
//! files                        opening, mapping and locking files
//! file_writes, file_names      changes of a file's content, and of its names
//! file_notices                 the reports of those changes to the simulation
//! file_syncs, disk_errors      fsync and its relatives; the writes and syncs that fail
//! full_disk                    the calls that fail for lack of space
//! crash_test                   the calls that differ on the machines of `dscheck crash`
//! mapped_stores                its points after the stores to a shared mapping
//! host, file_status            entropy, cores and memory; stat, and the times of files
//! host_files                   the host's files, such as libraries and /etc/passwd
//! home                         the node's own copies of the files in the user's home and project folders
//! project                      hides the links of which the node's project folder consists
//! proc_files, proc_text        the replacements for files of /proc and /sys
//! sockets                      the entry point for a server's sockets
//! tcp, udp, socket_options     their creation, addresses and options
//! connections, reconnection    TCP to another machine
//! local_tcp, refusals          TCP within the machine
//! log                          a log of the calls, for debugging
//! ```

mod batches;
mod connections;
mod copies;
mod crash_test;
mod descriptors;
pub mod disk_errors;
mod fifos;
mod file_names;
mod file_notices;
mod file_status;
mod file_syncs;
mod file_writes;
mod files;
mod full_disk;
mod futex;
mod home;
pub mod host;
pub mod host_files;
mod local_tcp;
mod log;
pub mod mapped_stores;
mod proc_files;
mod proc_text;
mod project;
mod reconnection;
mod refusals;
mod signals;
mod socket_options;
mod sockets;
mod tcp;
mod time;
pub mod timers;
mod transfers;
mod udp;
mod wall_clock;

use std::io;

use syscalls::Sysno;

use super::Supervisor;
use super::clock::{MILLISECOND, NEVER, Time};
use super::thread::{Call, Event, State, Wait};
use super::tracee::{Stop, Tracee};

/// The most bytes that one simulated call reads or writes.
const MAX_TRANSFER: usize = 1 << 26;

enum Action {
    /// The kernel executes it now. It cannot block, as long as no other thread runs first.
    Execute,
    Return(i64),
    /// It returns this `errno`.
    Fail(i32),
    /// The thread waits for the event, at most until the deadline.
    Wait(Event, Time),
    /// Nothing remains to do: the kernel has executed it already, or the thread is set up to repeat it.
    Done,
}

impl Supervisor {
    pub(super) fn handle_call(&mut self, id: Tracee) -> io::Result<()> {
        let registers = id.registers();
        let Some(number) = Sysno::new(registers.orig_rax as usize) else {
            self.caveats.system_calls.insert(format!("number {}", registers.orig_rax));
            return self.run_to_next_stop(id);
        };
        let call = Call::new(id, number, registers);
        if self.stall_before(&call) {
            return Ok(());
        }
        self.log_call(&call);
        self.release_for_call(&call)?;
        let action = self.dispatch_hiding_host(&call)?;
        // The handlers leave a call to the kernel if they get no duplicate, as if its descriptor were invalid.
        if let Some(failure) = self.threads.get(id).and_then(|thread| thread.duplicator.failure.take()) {
            let cause = if failure.errno == libc::EPERM { ", which needs CAP_SYS_PTRACE" } else { "" };
            self.caveats
                .denials
                .insert(format!("calls on the files of a process for which {failure}{cause}"));
        }
        // A call such as `ppoll` may have a signal mask of its own, which can unblock a signal that is
        // pending already. `may_have_signal` makes `end_wait` look for one.
        if matches!(action, Action::Wait(..)) {
            self.threads[id].may_have_signal |= signals::has_own_mask(&call);
        }
        self.apply(call, action)
    }

    fn dispatch(&mut self, call: &Call) -> io::Result<Action> {
        use Sysno::*;
        if self.network.is_some()
            && let Some(action) = self.dispatch_for_server(call)?
        {
            return Ok(action);
        }
        if self::time::has_invalid_time(call) {
            return Ok(Action::Fail(libc::EINVAL));
        }
        if matches!(call.number, open | openat)
            && self.has_named_pipe
            && let Some(action) = self.open_fifo(call)?
        {
            return Ok(action);
        }
        Ok(match call.number {
            clock_gettime | gettimeofday | time => self.read_clock(call),
            adjtimex | clock_adjtime => self.adjust_clock(call),
            getrusage | times => self.read_usage(call),
            nanosleep | clock_nanosleep => self.sleep(call),
            sched_yield => self.yield_thread(call),
            alarm | setitimer | getitimer => self.use_alarm(call),
            timer_create | timerfd_create => self.create_timer(call)?,
            timer_settime | timer_gettime | timer_delete | timerfd_settime | timerfd_gettime => {
                self.use_timer(call)
            }
            futex => self.futex(call)?,

            read | readv | recvfrom | recvmsg | accept | accept4 => self.read(call)?,
            write | writev | pwritev2 | sendto | sendmsg => self.write(call)?,
            sendmmsg => self.send_batch(call)?,
            recvmmsg => self.receive_batch(call)?,
            sendfile | splice | tee | vmsplice => self.copy(call)?,
            epoll_wait | epoll_pwait | epoll_pwait2 | poll | ppoll | select | pselect6 => self.poll(call),
            connect if self.is_unix_socket(call) => self.connect_unix(call)?,
            socket | bind | connect => self.use_socket(call),
            ioctl => self.ioctl(call),
            close | close_range | dup2 | dup3 => self.close(call),

            open | openat | creat => self.open(call)?,
            mmap => self.map_file(call)?,
            pread64 | preadv | mprotect => Action::Execute, // they are trapped only for `mapped_stores`
            fsync | fdatasync | msync | sync | syncfs => self.sync(call)?,
            sync_file_range => self.sync_range(call)?,
            io_submit => self.allow_unmodelled_sync(call),
            flock | fcntl => self.lock(call)?,
            pwrite64 | pwritev | ftruncate | fallocate => self.modify_file(call)?,
            utimensat => self.touch(call)?,
            copy_file_range => self.copy_range(call)?,
            truncate => self.truncate(call)?,
            mkdir | mkdirat | link | linkat | symlink | symlinkat => self.add_name(call)?,
            mknod | mknodat => self.create_node(call),
            rename | renameat | renameat2 => self.rename(call)?,
            unlink | unlinkat | rmdir => self.delete(call)?,

            kill | tkill | tgkill | pidfd_send_signal | rt_sigqueueinfo | rt_tgsigqueueinfo => {
                self.send_signal(call)?
            }
            signalfd | signalfd4 => self.create_signalfd(call),
            pause | rt_sigsuspend | rt_sigtimedwait => self.wait_for_signal(call),
            wait4 | waitid => self.wait_for_child(call)?,
            exit => self.exit_thread(call.thread).map(|()| Action::Done)?,

            getrandom => {
                Action::Return(self.write_entropy(call.thread, call.arguments[0], call.arguments[1]))
            }
            sched_getaffinity | getcpu | sysinfo => self.describe_host(call),
            sched_setaffinity => {
                self.caveats.withheld.insert("pinning threads to cores".to_owned());
                Action::Return(0)
            }
            sethostname | setdomainname => self.withhold("renaming the host", libc::EPERM),
            clock_settime | settimeofday => self.withhold("setting the clock", libc::EPERM),
            // Runtimes probe for these, and do without them.
            rseq | openat2 | futex_waitv | io_uring_setup => self.withhold(call.number.name(), libc::ENOSYS),
            _ => self.allow_unsimulated(call.number.name()),
        })
    }

    fn apply(&mut self, call: Call, action: Action) -> io::Result<()> {
        match action {
            Action::Execute if self.network.is_some() => match self.preempt_kernel(&call) {
                Some(action) => self.apply(call, action)?,
                None => self.execute_for_server(&call)?,
            },
            Action::Execute => self.run_to_next_stop(call.thread)?,
            Action::Return(result) => call.finish(result),
            Action::Fail(errno) => call.finish(-i64::from(errno)),
            Action::Wait(event, deadline) => {
                if deadline == NEVER {
                    self.threads[call.thread].back_off_count = 0;
                }
                // A very short wait is a form of polling. Only a longer one shows that there is no busy loop.
                if deadline < self.clock.after(MILLISECOND / 2) {
                    self.count_poll(call.thread);
                } else {
                    self.threads[call.thread].poll_count = 0;
                    self.threads[call.thread].call_count = 0;
                    self.threads[call.thread].uncounted_calls = 0;
                }
                self.threads[call.thread].state = State::Waiting(Box::new(Wait { call, event, deadline }));
            }
            Action::Done => {}
        }
        Ok(())
    }

    /// Continues a call whose file is ready, whose deadline has passed, or that may have been interrupted.
    pub(super) fn end_wait(&mut self, wait: Wait) -> io::Result<()> {
        // The supervisor's duplicate of a `signalfd` is never ready, so the thread executes the call itself.
        let can_read_signal =
            matches!(&wait.event, Event::Transfer { file, .. } if self.has_signal_to_read(&wait.call, file));
        if can_read_signal || self.has_signal_for_signalfd(&wait.call) {
            return self.apply(wait.call, Action::Execute);
        }
        let may_have_signal = std::mem::take(&mut self.threads[wait.call.thread].may_have_signal);
        let is_interrupted = may_have_signal && self.is_interrupted(&wait.call);
        let is_ready = if may_have_signal {
            wait.has_ready_file()
        } else {
            self.threads[wait.call.thread].has_ready_file
        };
        let Wait { call, event, deadline } = wait;
        let has_expired = deadline <= self.clock.now();
        let action = match event {
            Event::Transfer { file, done, .. } if is_ready => {
                self.threads[call.thread].may_have_signal |= is_interrupted; // in case it waits again
                self.continue_transfer(&call, file, done)?
            }
            Event::Transfer { done: done @ 1.., .. } if has_expired || is_interrupted => {
                Action::Return(done as i64)
            }
            Event::Transfer { file, events, .. } if is_interrupted => {
                self.interrupt_transfer(&call, file, events, deadline)?
            }
            Event::Transfer { .. } if has_expired && call.number == Sysno::connect => {
                Action::Fail(libc::EINPROGRESS)
            }
            Event::Transfer { .. } if has_expired => Action::Fail(libc::EAGAIN),
            Event::Writer { descriptor, .. } if is_interrupted => Action::Return(descriptor),
            Event::Sync(sync) if has_expired => self.end_sync(&call, sync),
            Event::Retry if is_interrupted => self.interrupt_retry(&call)?,
            Event::Retry if has_expired || is_interrupted => Action::Done,
            // With a signal pending, the kernel returns at once, and knows whether to restart the call.
            Event::Descriptors(files) if is_ready || is_interrupted => {
                // The thread may close its files next, and the duplicates would keep them open.
                drop(files);
                let is_select = matches!(call.number, Sysno::select | Sysno::pselect6);
                if is_select && deadline != NEVER {
                    self.finish_select(&call, deadline)?
                } else {
                    Action::Execute
                }
            }
            Event::Descriptors(_) if has_expired => descriptors::time_out(&call),
            Event::Futex { .. } if has_expired => Action::Fail(libc::ETIMEDOUT),
            // Without a timeout, the kernel returns at once and decides on a restart, as above. A wait with a
            // timeout fails with EINTR instead.
            Event::Futex { .. } if is_interrupted && deadline == NEVER => Action::Execute,
            Event::Futex { .. } if is_interrupted => Action::Fail(libc::EINTR),
            Event::Nothing if is_interrupted => self.interrupt_sleep(&call, deadline),
            // This call reports its timeout as an error, whereas a sleep succeeds.
            Event::Nothing if has_expired && call.number == Sysno::rt_sigtimedwait => {
                Action::Fail(libc::EAGAIN)
            }
            Event::Nothing if has_expired => Action::Return(0),
            event => Action::Wait(event, deadline),
        };
        self.apply(call, action)
    }

    /// Lets the kernel execute a call, which may have been changed. Returns its result, or a negative
    /// `errno`.
    fn execute(&mut self, call: &Call) -> io::Result<i64> {
        call.load();
        call.thread.resume_to_call_boundary();
        self.watchdog.is_in_call = true;
        let stop = self.wait_for_stop(call.thread);
        self.watchdog.is_in_call = false;
        let result = match stop? {
            Stop::Exit(_) => -i64::from(libc::ESRCH),
            _ => call.thread.registers().rax as i64,
        };
        self.require_space(result)?;
        Ok(result)
    }

    /// Fails a call that Linux would allow. A later failure of the run is then undecided. `what` is a noun
    /// phrase for the report, such as "a connection to 10.0.0.1".
    fn deny(&mut self, what: &str, errno: i32) -> Action {
        self.caveats.denials.insert(what.to_owned());
        Action::Fail(errno)
    }

    /// Fails a call as an older or restricted kernel does. The report names it, but a failure still counts.
    fn withhold(&mut self, what: &str, errno: i32) -> Action {
        self.caveats.withheld.insert(what.to_owned());
        Action::Fail(errno)
    }

    /// Lets the kernel execute a call that is not simulated, and notes its name for the report.
    fn allow_unsimulated(&mut self, name: &str) -> Action {
        self.caveats.system_calls.insert(name.to_owned());
        Action::Execute
    }
}
