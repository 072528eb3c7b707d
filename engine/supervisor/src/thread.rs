//! The supervisor's record of each thread: the system call at which it is stopped, and what it waits for.
//!
//! A thread that reads from an empty pipe goes through these values of `State`:
//!
//! ```text
//! Ready     the scheduler resumes it, and the seccomp filter stops it at `read`
//! AtCall    the call would block, so it becomes a `Wait` for `Event::Descriptors`
//! Waiting   once the pipe has data, the kernel executes the call, and the thread runs on
//! ```

use std::fs::File;
use std::io;
use std::ops::{Index, IndexMut};
use std::path::PathBuf;
use std::rc::Rc;

use libc::user_regs_struct as Registers;
use smallvec::SmallVec;
use syscalls::Sysno;

use super::clock::{MILLISECOND, NEVER, Time};
use super::disk::PendingSync;
use super::duplicates::{Duplicate, Duplicator};
use super::os;
use super::tracee::Tracee;

/// As the number of a system call, it makes the kernel skip the call.
pub const NO_CALL: u64 = u64::MAX;
pub const SYSCALL_INSTRUCTION: [u8; 2] = [0x0f, 0x05];
const MONITOR_BACK_OFFS: i64 = 16;
const MAX_MONITOR_DELAY: Time = 50 * MILLISECOND;

/// A system call at which a thread is stopped. Its methods edit the thread's registers, to change the call,
/// to skip it, or to repeat it later.
#[derive(Clone, Copy)]
pub struct Call {
    pub thread: Tracee,
    pub number: Sysno,
    pub arguments: [u64; 6],
    registers: Registers,
}

impl Call {
    pub fn new(thread: Tracee, number: Sysno, registers: Registers) -> Call {
        let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = registers;
        Call { thread, number, arguments: [rdi, rsi, rdx, r10, r8, r9], registers }
    }

    pub fn with_argument(mut self, index: usize, value: u64) -> Call {
        self.arguments[index] = value;
        self
    }

    pub fn with_number(self, number: Sysno) -> Call {
        Call { number, ..self }
    }

    /// Returns the address of 128 unused bytes on the thread's stack, below the red zone.
    pub fn scratch_address(&self) -> u64 {
        self.registers.rsp - 256
    }

    /// Puts the number and the arguments into the thread's registers.
    pub fn load(&self) {
        let [rdi, rsi, rdx, r10, r8, r9] = self.arguments;
        let orig_rax = self.number.id() as u64;
        self.thread.set_registers(&Registers { orig_rax, rdi, rsi, rdx, r10, r8, r9, ..self.registers });
    }

    /// Makes the call return `result`, with its original arguments in the registers.
    pub fn finish(&self, result: i64) {
        self.thread.set_registers(&Registers { orig_rax: NO_CALL, rax: result as u64, ..self.registers });
    }

    /// Makes the thread repeat the original call when it is resumed.
    pub fn rewind(&self) {
        let (rax, rip) = (self.registers.orig_rax, self.registers.rip - SYSCALL_INSTRUCTION.len() as u64);
        self.thread.set_registers(&Registers { orig_rax: NO_CALL, rax, rip, ..self.registers });
    }
}

/// What a system call waits for, besides its deadline and signals.
pub enum Event {
    Nothing,
    /// A wake-up of the word at `address`, which had `value` when the wait began, at the time `since`.
    Futex {
        address: u64,
        value: u32,
        since: Time,
    },
    /// Any of these files has one of its events for `poll`. They are the supervisor's duplicates.
    Descriptors(Vec<(Duplicate, i16)>),
    /// A pipe or socket has one of these events, for a call that has transferred `done` bytes so far.
    Transfer {
        file: Duplicate,
        events: i16,
        done: usize,
    },
    /// The named pipe with this device and inode is opened for writing. The call then returns `descriptor`.
    Writer {
        pipe: (u64, u64),
        descriptor: i64,
    },
    /// A simulated `fsync` or similar call, which ends at the deadline.
    Sync(PendingSync),
    /// A process ends, or the deadline comes. The call has been rewound, so that it is then tried again.
    Retry,
}

pub struct Wait {
    pub call: Call,
    pub event: Event,
    pub deadline: Time,
}

impl Wait {
    pub fn has_ready_file(&self) -> bool {
        let mut entries = Vec::new();
        self.list_files(&mut entries);
        os::poll(&mut entries)
    }

    fn list_files(&self, entries: &mut impl Extend<libc::pollfd>) {
        match &self.event {
            Event::Descriptors(files) => {
                entries.extend(files.iter().map(|(file, events)| os::poll_entry(file, *events)));
            }
            Event::Transfer { file, events, .. } => entries.extend([os::poll_entry(file, *events)]),
            _ => {}
        }
    }
}

#[derive(Default)]
pub enum State {
    #[default]
    Ready,
    /// It is stopped at a system call that has not been handled yet.
    AtCall,
    Waiting(Box<Wait>),
    /// It is suspended until this child of `vfork` calls `exec` or ends.
    InVfork(Tracee),
    /// It is the main thread of its process, and has called `exit`. It is kept until the others have ended.
    Finished,
}

pub struct Thread {
    pub id: Tracee,
    pub process: Tracee,
    /// The threads of a process share it.
    pub duplicator: Rc<Duplicator>,
    pub state: State,
    /// Whether a file of its wait was ready at the last `poll_files`.
    pub has_ready_file: bool,
    /// Whether `trap_all_polls` has been called for its process. Only the first thread has it set.
    pub traps_all_polls: bool,
    /// It is not scheduled before this time.
    pub stalled_until: Time,
    /// The signal to deliver when it is resumed, or 0.
    pub next_signal: i32,
    /// Whether a signal may be pending that would interrupt its wait.
    pub may_have_signal: bool,
    /// The signals for which it has a `signalfd`. Such a file shows the signals of the thread that polls it,
    /// so the supervisor cannot poll it in this thread's place.
    pub signalfd_mask: u64,
    /// Whether one of those may be pending.
    pub may_have_unread_signal: bool,
    /// The number of times that it has polled since it last waited. This and the next two counts detect busy
    /// waiting. As they grow, the thread is stalled, so that simulated time passes and others can run.
    pub poll_count: i64,
    /// The number of its trapped calls since it last waited.
    pub call_count: i64,
    /// The number of its back-offs since it last read, wrote or waited without a limit; see `draw_oversleep`.
    pub back_off_count: i64,
    /// How often it was found spinning in a loop since its last trapped system call.
    pub spin_count: i64,
    /// The real CPU time for which it has been seen to run since its last trapped system call.
    pub spin_time: i64,
    /// The host's file of its current call, if that is part of a series; see `calls::host_files`.
    pub host_file: Option<PathBuf>,
    /// The number of its calls in series since it last waited.
    pub uncounted_calls: i64,
}

impl Thread {
    pub fn first_of_process(id: Tracee, duplicator: Duplicator) -> Thread {
        Thread::new(id, id, Rc::new(duplicator))
    }

    pub fn sibling(&self, id: Tracee) -> Thread {
        Thread::new(id, self.process, self.duplicator.clone())
    }

    fn new(id: Tracee, process: Tracee, duplicator: Rc<Duplicator>) -> Thread {
        Thread {
            id,
            process,
            duplicator,
            state: State::Ready,
            has_ready_file: false,
            traps_all_polls: false,
            stalled_until: 0,
            next_signal: 0,
            may_have_signal: false,
            signalfd_mask: 0,
            may_have_unread_signal: true,
            poll_count: 0,
            call_count: 0,
            back_off_count: 0,
            spin_count: 0,
            spin_time: 0,
            host_file: None,
            uncounted_calls: 0,
        }
    }

    /// Returns the supervisor's own descriptor for one of the thread's open files. The thread must be
    /// stopped at a system call, which may have been executed.
    pub fn duplicate(&self, descriptor: u64) -> io::Result<Duplicate> {
        self.duplicator.duplicate(self.id, descriptor as u32)
    }

    pub fn wait(&self) -> Option<&Wait> {
        match &self.state {
            State::Waiting(wait) => Some(wait),
            _ => None,
        }
    }

    /// Returns whether it seems only to watch the other threads of a server, like Go's `sysmon`.
    pub fn is_monitor(&self) -> bool {
        self.back_off_count > MONITOR_BACK_OFFS
    }

    /// Returns the time by which it needs a turn. A monitor's timer waits a while for that of another thread.
    pub fn due_time(&self) -> Time {
        let can_wait =
            self.is_monitor() && self.wait().is_some_and(|wait| wait.deadline == self.ready_time());
        self.ready_time().saturating_add(if can_wait { MAX_MONITOR_DELAY } else { 0 })
    }

    /// Returns the time from which it can run, unless another thread or new input wakes it earlier.
    pub fn ready_time(&self) -> Time {
        match &self.state {
            State::Ready | State::AtCall => self.stalled_until,
            State::Waiting(_) if self.may_have_signal || self.has_ready_file => self.stalled_until,
            State::Waiting(wait) => wait.deadline.max(self.stalled_until),
            State::InVfork(_) | State::Finished => NEVER,
        }
    }
}

/// All threads, in the order of their creation. Unlike the order of their ids, that is the same in each run.
#[derive(Default)]
pub struct Threads(Vec<Thread>);

impl Threads {
    pub fn push(&mut self, thread: Thread) {
        self.0.push(thread);
    }

    pub fn get(&self, id: Tracee) -> Option<&Thread> {
        self.iter().find(|thread| thread.id == id)
    }

    pub fn iter(&self) -> impl Iterator<Item = &Thread> {
        self.0.iter()
    }

    pub fn iter_mut(&mut self) -> impl Iterator<Item = &mut Thread> {
        self.0.iter_mut()
    }

    /// Sets `has_ready_file` in all threads, by one system call. Returns whether `further` is readable.
    pub fn poll_files(&mut self, further: Option<&File>) -> bool {
        let mut entries = SmallVec::<libc::pollfd, 32>::new();
        let mut owners = SmallVec::<usize, 32>::new();
        for (index, thread) in self.0.iter_mut().enumerate() {
            thread.has_ready_file = false;
            // A thread that may have a signal counts as ready anyway. Its files are not polled, because a
            // poll by the supervisor would lose the event of a `signalfd` among them.
            if let Some(wait) = thread.wait().filter(|_| !thread.may_have_signal) {
                wait.list_files(&mut entries);
                owners.resize(entries.len(), index);
            }
        }
        entries.extend(further.map(|file| os::poll_entry(file, libc::POLLIN)));
        os::poll(&mut entries);
        for (&index, entry) in owners.iter().zip(&entries) {
            self.0[index].has_ready_file |= entry.revents != 0;
        }
        entries.get(owners.len()).is_some_and(|entry| entry.revents != 0)
    }

    pub fn remove_if(&mut self, condition: impl Fn(&Thread) -> bool) {
        self.0.retain(|thread| !condition(thread));
    }

    pub fn take_all(&mut self) -> Vec<Thread> {
        std::mem::take(&mut self.0)
    }
}

impl Index<Tracee> for Threads {
    type Output = Thread;

    fn index(&self, id: Tracee) -> &Thread {
        self.get(id).expect("a thread was killed from outside")
    }
}

impl IndexMut<Tracee> for Threads {
    fn index_mut(&mut self, id: Tracee) -> &mut Thread {
        self.iter_mut().find(|thread| thread.id == id).expect("a thread was killed from outside")
    }
}
