//! Starts the program's first process, and removes the kernel's sources of variation after each `exec`.
//!
//! 1. `fix_addresses` turns off address randomisation, if that is allowed, and `spawn` forks.
//! 2. The child waits for one byte on the machine's standard input, which comes once it is traced. It then
//!    makes `rdtsc` fault, installs the seccomp filter, and executes the program.
//! 3. After this and each later `exec`, `prepare_new_image` replaces the random bytes that the kernel passes
//!    (`AT_RANDOM`), patches `rdrand`, and redirects the vDSO's reads of the time to the virtual clock.

use std::env::set_current_dir;
use std::ffi::{CString, c_char};
use std::fs::File;
use std::io::{self, Read, Write};
use std::path::Path;
use std::ptr::{null, null_mut};

use super::clock::{self, SHARED_ADDRESS, SHARED_DESCRIPTOR, SHARED_SIZE};
use super::os::{self, FailedCall, check};
use super::thread::SYSCALL_INSTRUCTION;
use super::tracee::{self, Stop, Tracee};
use super::{Supervisor, filter, rdrand};

/// The value of the register `cs` in a 64-bit program.
const CODE_SEGMENT_64_BIT: u64 = 0x33;
/// The calls of the child that can fail. It reports the index of one.
const CHILD_CALLS: [&str; 5] = ["read", "chdir", "setuid", "prctl", "execve"];

/// Gives all programs that start from now on the same addresses in each run.
pub fn fix_addresses() -> Result<(), FailedCall> {
    // SAFETY: the call takes no pointer.
    match unsafe { libc::personality(libc::ADDR_NO_RANDOMIZE as u64) } {
        -1 => Err(FailedCall::last("personality")),
        _ => Ok(()),
    }
}

impl Supervisor {
    /// Starts a traced process, and returns it stopped in `exec`. `streams` become its descriptors 0 to 2.
    pub(super) fn spawn(
        &self,
        command: &[CString],
        environment: &[CString],
        streams: [i32; 3],
    ) -> io::Result<Tracee> {
        let (mut failures, child_end) = os::pipe()?;
        // SAFETY: this process has one thread, so the child may run any code.
        let child = Tracee(check("fork", unsafe { libc::fork() })? as i32);
        if child.0 == 0 {
            self.execute_program(command, environment, streams, &child_end);
        }
        drop(child_end);
        child.seize().inspect_err(|_| child.signal_process(libc::SIGKILL))?;
        self.streams.send_start_byte()?;
        loop {
            match tracee::wait()? {
                Some((_, Stop::Exec)) => return Ok(child),
                Some((id, Stop::Exit(errno))) if id == child => {
                    let mut index = [0];
                    failures.read_exact(&mut index).map_err(|_| io::Error::other("it was killed"))?;
                    return Err(FailedCall::error(CHILD_CALLS[usize::from(index[0])], errno));
                }
                Some((_, Stop::Signal(signal))) => child.resume(signal),
                Some(_) => child.resume(0),
                None => {}
            }
        }
    }

    /// In the child, waits until it is traced and executes the program. After an error it writes the
    /// call to `failures`, and exits with `errno`.
    fn execute_program(
        &self,
        command: &[CString],
        environment: &[CString],
        streams: [i32; 3],
        mut failures: &File,
    ) -> ! {
        let pointers = |words: &[CString]| -> Vec<*const c_char> {
            words.iter().map(|word| word.as_ptr()).chain([null()]).collect()
        };
        let (command, environment) = (pointers(command), pointers(environment));
        let mut instructions = filter::build(
            self.network.is_some(),
            self.project_folder.is_some(),
            &self.list_crash_test_traps(),
            self.saves_stops(),
        );
        let filter = libc::sock_fprog { len: instructions.len() as u16, filter: instructions.as_mut_ptr() };
        let [start_pipe, ..] = self.streams.program_ends();
        let mut start_byte = 0u8;
        // SAFETY: all pointers are to local values, and both lists end with a null pointer.
        // The first calls make the child independent of how the supervisor was started: it gets its own
        // session, no core dumps, default signal handling, and `streams` as descriptors 0 to 2.
        // If `user` is set, the program runs with that user and group.
        unsafe {
            libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL as u64);
            libc::setsid();
            libc::setrlimit(libc::RLIMIT_CORE, &libc::rlimit { rlim_cur: 0, rlim_max: 0 });
            libc::sigprocmask(libc::SIG_SETMASK, &std::mem::zeroed(), null_mut());
            for signal in 1..libc::SIGRTMIN() {
                libc::signal(signal, libc::SIG_DFL);
            }
            for (target, source) in (0..).zip(streams) {
                libc::dup2(source, target);
            }
            let call = if libc::read(start_pipe, (&raw mut start_byte).cast(), 1) != 1 {
                "read"
            } else if self.project_folder.as_ref().is_some_and(|folder| set_current_dir(folder).is_err()) {
                "chdir"
            } else if self.user.is_some_and(|(user, group)| {
                libc::setgroups(0, null()) != 0 || libc::setgid(group) != 0 || libc::setuid(user) != 0
            }) {
                "setuid"
            } else if libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_SIGSEGV as u64) != 0
                || libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1u64, 0u64, 0u64, 0u64) != 0
                || libc::prctl(libc::PR_SET_SECCOMP, libc::SECCOMP_MODE_FILTER as u64, &raw const filter) != 0
            {
                "prctl"
            } else {
                libc::execve(command[0], command.as_ptr(), environment.as_ptr());
                "execve"
            };
            let errno = *libc::__errno_location();
            let index = CHILD_CALLS.iter().position(|known| *known == call).unwrap_or(0);
            _ = failures.write(&[index as u8]);
            libc::_exit(errno)
        }
    }

    /// Completes `exec`, seeds the random bytes that the kernel passes, and redirects the vDSO.
    pub(super) fn prepare_new_image(&mut self, thread: Tracee) -> io::Result<()> {
        thread.resume_to_call_boundary();
        self.wait_for_stop(thread)?;
        if thread.registers().cs != CODE_SEGMENT_64_BIT {
            return Err(io::Error::other("32-bit programs cannot be simulated; use --real-time"));
        }
        // Being its tracer is not enough for this, if the program has another user.
        thread.read_exactly(thread.registers().rsp, 1)?;
        rdrand::patch_new_image(thread);
        self.note_executables(thread);
        let mut entry = find_auxiliary_vector(thread).ok_or(io::Error::other("its memory cannot be read"))?;
        while let Some([key, value]) = thread.read_words(entry) {
            match key as u64 {
                libc::AT_NULL => break,
                libc::AT_RANDOM => _ = self.write_entropy(thread, value as u64, 16),
                libc::AT_SYSINFO_EHDR => {
                    let is_patched = self.map_clock(thread)?
                        && clock::patch_vdso(thread, value as u64, self.saves_stops());
                    if !is_patched {
                        // Without a vDSO, each read of the clock is a system call.
                        thread.write_words(entry, &[libc::AT_IGNORE as i64]);
                    }
                }
                _ => {}
            }
            entry += 16; // a key and a value
        }
        Ok(())
    }

    /// Makes the thread map the clock's shared pages. Returns false if it has not inherited their descriptor.
    ///
    /// It puts a `syscall` instruction at the thread's position, runs that as `mmap`, and restores the
    /// thread.
    fn map_clock(&mut self, thread: Tracee) -> io::Result<bool> {
        let inherited = thread.locate(SHARED_DESCRIPTOR, Path::new(""));
        let original = thread.registers();
        let code = thread.read(original.rip, SYSCALL_INSTRUCTION.len());
        if !self.clock.is_shared_file(&inherited) || !thread.patch_code(original.rip, &SYSCALL_INSTRUCTION) {
            return Ok(false);
        }
        thread.set_registers(&libc::user_regs_struct {
            rax: libc::SYS_mmap as u64,
            rdi: SHARED_ADDRESS,
            rsi: SHARED_SIZE,
            rdx: (libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC) as u64,
            r10: (libc::MAP_SHARED | libc::MAP_FIXED_NOREPLACE) as u64,
            r8: SHARED_DESCRIPTOR as u64,
            r9: 0,
            ..original
        });
        // Run until the thread has stopped at the entry and at the exit of the call. `Stop::CallEntry` is a
        // further stop, which the seccomp filter causes, and does not count. A signal that arrives meanwhile
        // is kept, and delivered when the thread is next resumed.
        let mut boundaries = 0;
        while boundaries < 2 {
            thread.resume_to_call_boundary();
            match self.wait_for_stop(thread)? {
                Stop::Signal(signal) => self.threads[thread].next_signal = signal,
                Stop::Interrupt | Stop::CallEntry => {}
                _ => boundaries += 1,
            }
        }
        let address = thread.registers().rax;
        thread.patch_code(original.rip, &code);
        thread.set_registers(&original);
        Ok(address == SHARED_ADDRESS)
    }
}

/// Returns the address of the key-value pairs that the kernel passes to a new program.
///
/// A new stack has the number of arguments, the arguments, 0, the environment, 0, and then that vector.
fn find_auxiliary_vector(thread: Tracee) -> Option<u64> {
    let stack = thread.registers().rsp;
    let [argument_count] = thread.read_words(stack)?;
    let mut address = stack + 8 * (argument_count as u64 + 2);
    while thread.read_words(address)? != [0] {
        address += 8;
    }
    Some(address + 8)
}
