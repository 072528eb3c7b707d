//! Access to a traced thread through ptrace and /proc: its registers, its memory, and resuming it.
//!
//! A request for a thread that has been killed has no effect. The next `wait` reports its end.

use std::ffi::OsStr;
use std::fs::File;
use std::io::{self, Read};
use std::mem::zeroed;
use std::os::unix::ffi::OsStrExt;
use std::path::{Path, PathBuf};

use libc::user_regs_struct as Registers;

use super::os::{FailedCall, check, own};

/// The id of a thread. A process has the id of its first thread.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Tracee(pub i32);

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stop {
    /// The seccomp filter has trapped a system call, which has not run yet.
    CallEntry,
    /// It is at the boundary of a system call, after `resume_to_call_boundary`. If it was resumed at
    /// `CallEntry`, that call has returned.
    CallExit,
    Clone,
    /// It has created a process with `vfork`, and will wait until that calls `exec` or exits.
    Vfork,
    Exec,
    /// It is new, or was interrupted.
    Interrupt,
    /// A signal is about to be delivered.
    Signal(i32),
    /// The exit code, or minus the number of a fatal signal.
    Exit(i32),
}

/// Waits until any thread stops. Returns `None` if the supervisor received a signal first.
pub fn wait() -> io::Result<Option<(Tracee, Stop)>> {
    let mut status = 0;
    // SAFETY: the pointer is to a local variable.
    match check("waitpid", unsafe { libc::waitpid(-1, &mut status, libc::__WALL) }) {
        Ok(id) => Ok(Some((Tracee(id as i32), decode_status(status)))),
        Err(error) if error.kind() == io::ErrorKind::Interrupted => Ok(None),
        Err(error) => Err(error),
    }
}

pub fn reap_all() {
    while wait().is_ok() {}
}

fn decode_status(status: i32) -> Stop {
    if libc::WIFEXITED(status) {
        return Stop::Exit(libc::WEXITSTATUS(status));
    }
    if libc::WIFSIGNALED(status) {
        return Stop::Exit(-libc::WTERMSIG(status));
    }
    // The high bits have the ptrace event, if any. A stop at a system call sets the bit 0x80 of its signal.
    match status >> 16 {
        0 if libc::WSTOPSIG(status) == libc::SIGTRAP | 0x80 => Stop::CallExit,
        0 => Stop::Signal(libc::WSTOPSIG(status)),
        libc::PTRACE_EVENT_SECCOMP => Stop::CallEntry,
        libc::PTRACE_EVENT_CLONE | libc::PTRACE_EVENT_FORK => Stop::Clone,
        libc::PTRACE_EVENT_VFORK => Stop::Vfork,
        libc::PTRACE_EVENT_EXEC => Stop::Exec,
        _ => Stop::Interrupt,
    }
}

// SAFETY, for all blocks below: each pointer into this process is to a live value of the size that the
// request expects. The kernel checks addresses in the tracee.
impl Tracee {
    /// Begins to trace a child and its future descendants. They are killed when the supervisor ends.
    pub(crate) fn seize(self) -> io::Result<()> {
        let options = libc::PTRACE_O_EXITKILL
            | libc::PTRACE_O_TRACESECCOMP
            | libc::PTRACE_O_TRACESYSGOOD
            | libc::PTRACE_O_TRACECLONE
            | libc::PTRACE_O_TRACEFORK
            | libc::PTRACE_O_TRACEVFORK
            | libc::PTRACE_O_TRACEEXEC;
        check("ptrace", unsafe { libc::ptrace(libc::PTRACE_SEIZE, self.0, 0u64, options as u64) }).map(drop)
    }

    /// Resumes the thread, and delivers `signal` unless that is 0.
    pub fn resume(self, signal: i32) {
        unsafe { libc::ptrace(libc::PTRACE_CONT, self.0, 0u64, signal as u64) };
    }

    /// Resumes the thread until it enters or leaves a system call.
    pub(crate) fn resume_to_call_boundary(self) {
        unsafe { libc::ptrace(libc::PTRACE_SYSCALL, self.0, 0u64, 0u64) };
    }

    pub(crate) fn single_step(self) {
        unsafe { libc::ptrace(libc::PTRACE_SINGLESTEP, self.0, 0u64, 0u64) };
    }

    /// Sets or clears a hardware breakpoint, which raises `SIGTRAP`. Returns whether the kernel allowed that.
    pub(crate) fn set_breakpoint(self, address: Option<u64>) -> bool {
        // SAFETY: the request takes an offset and a value, and no pointer into this process.
        let set_debug_register = |index: usize, value: u64| unsafe {
            let offset = std::mem::offset_of!(libc::user, u_debugreg) + index * size_of::<u64>();
            libc::ptrace(libc::PTRACE_POKEUSER, self.0, offset, value) == 0
        };
        address.is_none_or(|address| set_debug_register(0, address))
            && set_debug_register(7, address.is_some().into())
    }

    pub(crate) fn interrupt(self) {
        unsafe { libc::ptrace(libc::PTRACE_INTERRUPT, self.0, 0u64, 0u64) };
    }

    /// Returns whether it is in a ptrace stop. A thread that is being killed is not.
    pub(crate) fn is_stopped(self) -> bool {
        let mut message = 0u64;
        unsafe { libc::ptrace(libc::PTRACE_GETEVENTMSG, self.0, 0u64, &raw mut message) == 0 }
    }

    /// Returns whether its stop is a `Stop::CallEntry`.
    pub(crate) fn is_at_call_entry(self) -> io::Result<bool> {
        Ok(self.read_signal_code()? >> 8 == libc::PTRACE_EVENT_SECCOMP)
    }

    /// Returns whether its `SIGTRAP` comes from a single step or a hardware breakpoint.
    pub(crate) fn is_at_debug_trap(self) -> io::Result<bool> {
        Ok(matches!(self.read_signal_code()?, libc::TRAP_TRACE | libc::TRAP_BRKPT | libc::TRAP_HWBKPT))
    }

    /// Returns the address whose access has caused its `SIGSEGV`.
    pub(crate) fn read_fault_address(self) -> io::Result<u64> {
        // SAFETY: the information of a `SIGSEGV` has an address, which is only read as a number.
        Ok(unsafe { self.read_signal()?.si_addr() } as u64)
    }

    fn read_signal_code(self) -> io::Result<i32> {
        Ok(self.read_signal()?.si_code)
    }

    fn read_signal(self) -> io::Result<libc::siginfo_t> {
        let mut info: libc::siginfo_t = unsafe { zeroed() };
        check("ptrace", unsafe { libc::ptrace(libc::PTRACE_GETSIGINFO, self.0, 0u64, &raw mut info) })?;
        Ok(info)
    }

    /// Waits until this thread stops. If it ends instead, that is an error, and is left for `wait` to report.
    pub(crate) fn wait_for_own_stop(self) -> io::Result<Stop> {
        let mut info: libc::siginfo_t = unsafe { zeroed() };
        while unsafe { libc::waitid(libc::P_PID, self.0 as u32, &mut info, libc::WSTOPPED | libc::__WALL) }
            < 0
        {
            if io::Error::last_os_error().kind() != io::ErrorKind::Interrupted {
                return Err(FailedCall::error("waitid", libc::ESRCH));
            }
        }
        Ok(decode_status(libc::W_STOPCODE(unsafe { info.si_status() })))
    }

    /// Sets the signals that it blocks, and returns the previous ones.
    pub(crate) fn replace_signal_mask(self, mask: u64) -> io::Result<u64> {
        let (mut previous, size) = (0u64, size_of::<u64>());
        check("ptrace", unsafe { libc::ptrace(libc::PTRACE_GETSIGMASK, self.0, size, &raw mut previous) })?;
        check("ptrace", unsafe { libc::ptrace(libc::PTRACE_SETSIGMASK, self.0, size, &raw const mask) })?;
        Ok(previous)
    }

    /// Returns the new thread, at `Stop::Clone` or `Stop::Vfork`.
    pub(crate) fn new_child(self) -> Tracee {
        let mut id = 0u64;
        unsafe { libc::ptrace(libc::PTRACE_GETEVENTMSG, self.0, 0u64, &raw mut id) };
        Tracee(id as i32)
    }

    pub fn registers(self) -> Registers {
        unsafe {
            let mut registers: Registers = zeroed();
            libc::ptrace(libc::PTRACE_GETREGS, self.0, 0u64, &raw mut registers);
            registers
        }
    }

    /// Returns the 16 XMM registers, as four words each.
    pub(crate) fn vector_registers(self) -> [u32; 64] {
        unsafe {
            let mut registers: libc::user_fpregs_struct = zeroed();
            libc::ptrace(libc::PTRACE_GETFPREGS, self.0, 0u64, &raw mut registers);
            registers.xmm_space
        }
    }

    pub(crate) fn set_registers(self, registers: &Registers) {
        unsafe { libc::ptrace(libc::PTRACE_SETREGS, self.0, 0u64, registers as *const Registers) };
    }

    /// Reads up to `size` bytes. There are fewer if the range is not all mapped.
    pub fn read(self, address: u64, size: usize) -> Vec<u8> {
        self.try_read(address, size).unwrap_or_default()
    }

    pub(crate) fn read_exactly(self, address: u64, size: usize) -> io::Result<Vec<u8>> {
        let bytes = self.try_read(address, size)?;
        if bytes.len() == size { Ok(bytes) } else { Err(FailedCall::error("process_vm_readv", libc::EFAULT)) }
    }

    fn try_read(self, address: u64, size: usize) -> io::Result<Vec<u8>> {
        let mut bytes = vec![0u8; size];
        let local = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: size };
        let remote = libc::iovec { iov_base: address as *mut _, iov_len: size };
        let count = unsafe { libc::process_vm_readv(self.0, &local, 1, &remote, 1, 0) };
        bytes.truncate(check("process_vm_readv", count as i64)? as usize);
        Ok(bytes)
    }

    /// Reads `N` words of 8 bytes. Returns `None` for a null pointer, or if they are not all mapped.
    pub(crate) fn read_words<const N: usize>(self, address: u64) -> Option<[i64; N]> {
        if address == 0 {
            return None;
        }
        let bytes = self.read(address, 8 * N);
        let word = |index: usize| i64::from_ne_bytes(std::array::from_fn(|byte| bytes[8 * index + byte]));
        (bytes.len() == 8 * N).then(|| std::array::from_fn(word))
    }

    pub(crate) fn read_u32(self, address: u64) -> Option<u32> {
        self.read(address, 4).try_into().ok().map(u32::from_ne_bytes)
    }

    pub(crate) fn read_path(self, address: u64) -> PathBuf {
        // Most paths are short, and each further page takes time.
        let mut bytes = self.read(address, 256);
        if !bytes.contains(&0) {
            bytes = self.read(address, libc::PATH_MAX as usize);
        }
        OsStr::from_bytes(bytes.split(|&byte| byte == 0).next().unwrap_or_default()).into()
    }

    /// Returns the path by which the supervisor reaches what this thread calls `path`.
    ///
    /// A relative path starts at the descriptor `folder`, or `AT_FDCWD`. An empty one means `folder`.
    pub fn locate(self, folder: i32, path: &Path) -> PathBuf {
        let own = PathBuf::from(format!("/proc/{}", self.0));
        let aliases = [
            ("/proc/self", ""),
            ("/proc/thread-self", ""),
            ("/dev/fd", "fd"),
            ("/dev/stdin", "fd/0"),
            ("/dev/stdout", "fd/1"),
            ("/dev/stderr", "fd/2"),
        ];
        if let Some((rest, place)) =
            aliases.iter().find_map(|(alias, place)| Some((path.strip_prefix(alias).ok()?, place)))
        {
            return own.join(place).components().chain(rest.components()).collect();
        }
        let start =
            own.join(if folder == libc::AT_FDCWD { "cwd".to_owned() } else { format!("fd/{folder}") });
        if path.as_os_str().is_empty() { start } else { start.join(path) }
    }

    /// Writes to the thread's memory. Does nothing for a null pointer, which omits an optional result.
    pub fn write(self, address: u64, bytes: &[u8]) {
        let local = libc::iovec { iov_base: bytes.as_ptr() as *mut _, iov_len: bytes.len() };
        let remote = libc::iovec { iov_base: address as *mut _, iov_len: bytes.len() };
        if address != 0 {
            unsafe { libc::process_vm_writev(self.0, &local, 1, &remote, 1, 0) };
        }
    }

    pub(crate) fn write_words(self, address: u64, words: &[i64]) {
        self.write(address, &words.iter().flat_map(|word| word.to_ne_bytes()).collect::<Vec<u8>>());
    }

    /// Overwrites read-only memory, and returns whether the kernel allowed that.
    pub(crate) fn patch_code(self, address: u64, code: &[u8]) -> bool {
        (address..).step_by(8).zip(code.chunks(8)).all(|(address, chunk)| unsafe {
            let mut word = libc::ptrace(libc::PTRACE_PEEKTEXT, self.0, address, 0u64).to_ne_bytes();
            word[..chunk.len()].copy_from_slice(chunk);
            libc::ptrace(libc::PTRACE_POKETEXT, self.0, address, u64::from_ne_bytes(word)) == 0
        })
    }

    /// Returns whether it is a thread of `process`. The signal 0 is not delivered, but only tests that.
    pub(crate) fn belongs_to(self, process: Tracee) -> bool {
        unsafe { libc::syscall(libc::SYS_tgkill, process.0, self.0, 0) == 0 }
    }

    pub(crate) fn signal_process(self, signal: i32) {
        unsafe { libc::kill(self.0, signal) };
    }

    /// Sends the signal of a POSIX timer to the process `self`, or to one of its threads. The handler gets
    /// the id `timer`, and the `value` that the program gave when it created the timer.
    pub(crate) fn signal_timer(self, thread: Option<Tracee>, signal: i32, timer: i32, value: i64) {
        let mut info = [0i64; 16]; // a `siginfo_t`, whose fields for timers `libc` does not expose
        info[..4].copy_from_slice(&[signal.into(), libc::SI_TIMER.into(), timer.into(), value]);
        let info = info.as_ptr();
        match thread {
            Some(thread) => unsafe {
                libc::syscall(libc::SYS_rt_tgsigqueueinfo, self.0, thread.0, signal, info)
            },
            None => unsafe { libc::syscall(libc::SYS_rt_sigqueueinfo, self.0, signal, info) },
        };
    }

    pub(crate) fn open_pidfd(self) -> io::Result<File> {
        unsafe { own("pidfd_open", libc::syscall(libc::SYS_pidfd_open, self.0, 0)) }
    }

    /// Returns the real CPU time of the process `self`, in nanoseconds; 0 if it cannot be read.
    pub(crate) fn cpu_time(self) -> i64 {
        let (mut clock, mut time) = (0, libc::timespec { tv_sec: 0, tv_nsec: 0 });
        if unsafe { libc::clock_getcpuclockid(self.0, &mut clock) } == 0 {
            unsafe { libc::clock_gettime(clock, &mut time) };
        }
        time.tv_sec * 1_000_000_000 + time.tv_nsec
    }

    /// Returns the number of its minor page faults so far.
    pub(crate) fn count_page_faults(self) -> Option<u64> {
        let status = self.read_proc(&format!("task/{}/stat", self.0));
        status.rsplit_once(')')?.1.split_whitespace().nth(7)?.parse().ok()
    }

    /// Returns a file of /proc, such as "maps". It is empty if the thread has ended.
    pub(crate) fn read_proc(self, name: &str) -> String {
        let mut bytes = Vec::with_capacity(4096); // the file has no size, so `fs::read` would take many calls
        _ = File::open(format!("/proc/{}/{name}", self.0)).and_then(|mut file| file.read_to_end(&mut bytes));
        String::from_utf8_lossy(&bytes).into_owned()
    }
}
