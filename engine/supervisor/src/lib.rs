//! Runs one unmodified program in virtual time, one thread at a time. See docs/design/supervisor.md.
//!
//! The program is one node of a simulation. The supervisor traces it with ptrace, and decides all that could
//! differ between two runs: its clocks, its entropy and the order of its threads. If it calls `sleep(5)`, for
//! example, its thread stays stopped, and the clock jumps ahead once no other thread has work.
//!
//! The simulation runs the program in *turns*. A turn passes it some input, and lasts until it has no work up
//! to a given virtual time. The program is either a node that exchanges lines on its standard streams, or a
//! *server*, such as a database, which uses sockets on a simulated network.
//!
//! * `turns`: receives the input and the time limit of each turn, and sends back the output.
//! * `streams`: the standard streams, which carry both.
//! * `scheduler`: chooses the next thread, and advances the clock when all of them wait.
//! * `clock`: the virtual clock.
//! * `thread`: the state of each thread.
//! * `filter`: the seccomp filter, which traps each system call that is not known to be deterministic.
//! * `calls`: answers a trapped call, lets the kernel execute it, or makes the thread wait.
//! * `duplicates`: gives those handlers their own descriptors for the program's files.
//! * `watchdog`, `spinning`: switch away from a thread that makes no system call.
//! * `stalls`: holds one thread at a chosen call, before a crash.
//! * `processes`: follows the starts and ends of threads.
//! * `launch`, `isolation`: start the program, in namespaces of its own.
//! * `network`: carries the connections of a server to other machines.
//! * `disk`: keeps what would survive a power loss.
//! * `inspection`: shows that to `dscheck crash`, while the program runs.
//! * `overlay`: the layers of a large folder in such a test.
//! * `inodes`, `rdrand`: make the times of files and the processor's random numbers deterministic.
//! * `tracee`, `maps`, `os`: wrap the kernel's interfaces.
//!
//! A *stop* is a point at which a thread returns control to the supervisor, usually a trapped call. A
//! *stalled* thread is not scheduled for some virtual time.
//!
//! A supervisor waits for any child and uses `SIGALRM`, so it needs a single-threaded process of its own.
#![cfg(all(target_os = "linux", target_arch = "x86_64"))]

mod calls;
mod clock;
mod disk;
mod duplicates;
mod filter;
mod inodes;
mod inspection;
pub mod isolation;
mod launch;
mod maps;
mod network;
mod os;
mod overlay;
mod processes;
pub mod rdrand;
mod scheduler;
mod spinning;
mod stalls;
mod streams;
mod thread;
mod tracee;
mod turns;
mod watchdog;

use std::collections::BTreeSet;
use std::ffi::CString;
use std::io;
use std::net::Ipv4Addr;
use std::path::PathBuf;
use std::rc::Rc;

use dscheck_util::random::Random;

use calls::disk_errors::DiskErrors;
use calls::host::Host;
use calls::host_files::HostFiles;
use calls::mapped_stores::StoreWatch;
use calls::timers::Timer;
use clock::Clock;
pub use disk::Unsynced;
use disk::{Disk, SparedFiles};
use duplicates::{Duplicator, Receiver};
use inodes::Inodes;
use network::Network;
pub use os::FailedCall;
pub use overlay::Overlay;
use scheduler::Schedule;
pub use spinning::share_loops;
pub use stalls::{Stall, StallPoint};
use streams::{CommandStreams, Streams};
use thread::Threads;
use tracee::Tracee;
use watchdog::Watchdog;

/// What a program did that the simulation does not cover.
#[derive(Default, PartialEq)]
pub struct Caveats {
    /// The calls that are neither simulated nor known to be deterministic.
    pub system_calls: BTreeSet<String>,
    /// The ways of syncing files that `disk` does not model. After one, a power loss keeps all data.
    pub syncs: BTreeSet<String>,
    /// The paths outside its own folders that it tried to write.
    pub outside_files: BTreeSet<String>,
    /// Whether a thread was interrupted at a point that depends on real time.
    pub was_preempted: bool,
    /// What Linux would have allowed, but the supervisor refused or changed; see `deny`.
    pub denials: BTreeSet<String>,
    /// The features that it reported as absent, as some real kernels do too; see `withhold`.
    pub withheld: BTreeSet<String>,
    pub spared_files: SparedFiles,
}

/// The state of one simulated machine. The modules above add their own methods to it.
pub struct Supervisor {
    /// Whether it is in Linux namespaces of its own, with its own process ids, /tmp and network.
    is_isolated: bool,
    /// Whether it runs a command or a check of `dscheck crash`.
    is_crash_test: bool,
    /// Why the addresses of its programs are random; `None` if they are the same in each run.
    pub layout_failure: Option<FailedCall>,
    /// Only where `pidfd_getfd` is denied.
    receiver: Option<Rc<Receiver>>,
    clock: Clock,
    disk: Disk,
    disk_errors: DiskErrors,
    pub file_uses: inspection::FileUses,
    pub stores: StoreWatch,
    inodes: Inodes,
    host: Host,
    pub host_files: HostFiles,
    /// The text of `calls::log`; `None` if calls are not logged.
    pub call_log: Option<Vec<u8>>,
    watchdog: Watchdog,
    known_loop: spinning::KnownLoop,
    pub caveats: Caveats,
    streams: Streams,
    /// Only a server has one. The input and the output of a turn are then TCP and UDP segments, and its
    /// standard output goes to the log, like its standard error.
    network: Option<Network>,
    /// The user and the group of the programs that start from now on, if not the supervisor's.
    pub user: Option<(u32, u32)>,
    /// The node's version of the user's project folder, if it has one. Its programs start there.
    pub project_folder: Option<PathBuf>,
    threads: Threads,
    /// New threads that have stopped before their parent's `clone` was reported. The kernel reports the two
    /// events in either order. `processes` does not wait again for a thread that is listed here.
    early_threads: Vec<Tracee>,
    timers: Vec<Timer>,
    /// Whether a program has created a named pipe. Until then, no `open` needs to look for one.
    has_named_pipe: bool,
    schedule: Schedule,
    /// All that the simulation has requested in this run.
    pub stalls: Vec<Stall>,
    /// The source of the random bytes that the program reads.
    entropy: Random,
    /// The processes that `start` and `add_program` created. The end of one is the end of the program.
    roots: Vec<Tracee>,
    /// `None` until the program has ended.
    exit_status: Option<i32>,
    /// Whether the current turn ends at the first change of a file, because a fault is waiting for one.
    stop_at_file_change: bool,
    /// Whether it ends at the first write that a power loss could tear.
    stop_at_tearable_write: bool,
    /// Whether the program has changed a file in the current turn. `turns` reports this and the next field to
    /// the simulation, whose faults can wait for such events.
    has_changed_file: bool,
    /// Whether one of the turn's changes renamed, linked or deleted a file.
    has_renamed_file: bool,
    /// Whether a power loss could have done harm in the current turn: the program made a write that can be
    /// torn, or it wrote output while a change of its files was not durable.
    has_data_at_risk: bool,
}

impl Supervisor {
    /// Creates a supervisor whose programs have `folders` as their disk.
    pub fn new(folders: Vec<PathBuf>, is_isolated: bool) -> io::Result<Supervisor> {
        os::become_subreaper()?;
        Ok(Supervisor {
            is_isolated,
            is_crash_test: false,
            layout_failure: launch::fix_addresses().err(),
            receiver: None,
            clock: Clock::new()?,
            inodes: Inodes::new(folders.clone(), is_isolated),
            host: Host::default(),
            host_files: HostFiles::default(),
            call_log: None,
            disk: Disk::new(folders),
            disk_errors: DiskErrors::default(),
            file_uses: Default::default(),
            stores: StoreWatch::default(),
            watchdog: Watchdog::start(),
            known_loop: Default::default(),
            caveats: Caveats::default(),
            streams: Streams::new()?,
            network: None,
            user: None,
            project_folder: None,
            threads: Threads::default(),
            early_threads: Vec::new(),
            timers: Vec::new(),
            has_named_pipe: false,
            schedule: Schedule::new(0),
            stalls: Vec::new(),
            entropy: Random::new(0, 0),
            roots: Vec::new(),
            exit_status: None,
            stop_at_file_change: false,
            stop_at_tearable_write: false,
            has_changed_file: false,
            has_renamed_file: false,
            has_data_at_risk: false,
        })
    }

    /// Gives the machine an address on a simulated network. Call it before `start`.
    pub fn join_network(&mut self, address: Ipv4Addr) -> io::Result<()> {
        self.network = Some(Network::new(address, self.is_isolated)?);
        Ok(())
    }

    /// Returns whether the program runs with fewer stops and turns, as servers do. See "Cost" in
    /// docs/design/supervisor.md.
    fn saves_stops(&self) -> bool {
        self.network.is_some()
    }

    /// Starts a program in the current directory, and stops it before its first instruction.
    ///
    /// The seed decides its entropy and its schedule. `loses_appended_data` says whether a power loss may keep
    /// the length of an append without its data.
    pub fn start(
        &mut self,
        command: &[CString],
        environment: &[CString],
        seed: u64,
        loses_appended_data: bool,
    ) -> io::Result<()> {
        self.kill();
        self.disk.loses_appended_data = loses_appended_data;
        self.exit_status = None;
        self.entropy = Random::new(seed, 0);
        self.schedule = Schedule::new(self.entropy.bits());
        self.clock.boot_once(&mut self.entropy); // the monotonic clock keeps its origin across restarts
        self.streams = Streams::new()?;
        if self.is_isolated {
            isolation::choose_next_process_id(&mut self.entropy);
        }
        if let Some(network) = self.network.as_mut().filter(|_| self.is_isolated) {
            network.sockets.start(network.address)?;
        }
        self.prepare_host();
        self.roots.clear();
        self.add_program(command, environment)
    }

    /// Starts a further program beside the one that `start` has started.
    pub fn add_program(&mut self, command: &[CString], environment: &[CString]) -> io::Result<()> {
        self.streams.logs_output = self.network.is_some();
        let root = self.spawn(command, environment, self.streams.program_ends())?;
        self.watchdog.reset();
        self.roots.push(root);
        let try_pidfd = || Duplicator::new(root, None, false)?.duplicate(root, 0);
        if self.receiver.is_none() && try_pidfd().is_err() {
            self.receiver = Some(Rc::new(Receiver::new()?));
        }
        self.threads.push(self.create_first_thread(root)?);
        self.prepare_new_image(root)
    }

    /// Starts a command beside the running program. `streams` reports its output and its end under `number`.
    pub fn add_command(
        &mut self,
        command: &[CString],
        environment: &[CString],
        number: u32,
    ) -> io::Result<()> {
        let streams = CommandStreams::new(number)?;
        let process = self.spawn(command, environment, streams.program_ends())?;
        self.watchdog.reset();
        self.streams.commands.push((process, streams));
        self.streams.has_output = true; // the start-up is over, so threads may be stalled
        self.threads.push(self.create_first_thread(process)?);
        self.prepare_new_image(process)
    }

    /// Kills all of the program's processes, and waits for their end.
    pub fn kill(&mut self) {
        for thread in self.threads.take_all() {
            thread.process.signal_process(libc::SIGKILL);
        }
        self.timers.clear();
        self.streams.commands.clear();
        self.early_threads.clear();
        tracee::reap_all();
        self.disk.evict_failed_blocks();
        if let Some(network) = &mut self.network {
            network.forget_connections();
        }
    }

    /// Makes all files durable as they are.
    pub fn sync_disk(&mut self) -> io::Result<()> {
        let sync = self.disk.begin_sync_of_all()?;
        self.disk.end_sync(sync);
        Ok(())
    }

    /// Kills the program, and discards a seeded part of what it has not synced. Returns the number of files
    /// and names that this affects.
    pub fn lose_power(&mut self, seed: u64) -> io::Result<usize> {
        self.kill();
        self.reboot(|machine| machine.disk.lose_power(seed, &mut machine.caveats.spared_files))
    }
}
