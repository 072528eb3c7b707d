//! The seccomp filter. It lets a list of known system calls through, and stops the thread at all others.
//!
//! A stop costs two context switches, so calls that need no simulation avoid it. The filter is this program,
//! in classic BPF:
//!
//! ```text
//! if the architecture is not x86-64: kill the process
//! if the call is an executable or a shared mmap of a file: stop
//! if the call is in the list: allow it
//! stop
//! ```

use libc::{BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, BPF_W, sock_filter};
use syscalls::Sysno::{self, *};

use super::Rules;

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

/// The calls that do not wait, and whose result follows from what the program did before and from its files.
#[rustfmt::skip]
const DETERMINISTIC: &[Sysno] = &[
    // memory
    brk, mmap, munmap, mremap, mprotect, madvise, mincore, mlock, munlock, membarrier, memfd_create,
    pkey_alloc, pkey_free, pkey_mprotect, get_mempolicy, mbind,
    // files and descriptors
    close, close_range, dup, dup2, dup3, pipe, pipe2, eventfd, eventfd2, epoll_create, epoll_create1,
    epoll_ctl, lseek, pread64, preadv, readahead, fadvise64, stat, fstat, lstat, newfstatat, statx, statfs,
    fstatfs, access, faccessat, faccessat2, readlink, readlinkat, getdents, getdents64, getcwd, chdir,
    fchdir, chmod, fchmod, fchmodat, chown, fchown, fchownat, umask, getxattr, lgetxattr,
    fgetxattr, listxattr, llistxattr, flistxattr,
    // sockets
    socketpair, listen, shutdown,
    // processes; ptrace reports those that create or end one
    clone, clone3, fork, vfork, execve, execveat, exit_group, arch_prctl, prctl, set_tid_address,
    set_robust_list, getpid, gettid, getppid, getpgid, getpgrp, setpgid, getsid, setsid, getuid, geteuid,
    getgid, getegid, getresuid, getresgid, getgroups, capget, getrlimit, setrlimit, prlimit64, getpriority,
    setpriority, sched_getparam, sched_getscheduler, sched_setscheduler, sched_get_priority_min,
    sched_get_priority_max, pidfd_open, uname, clock_getres,
    // signals
    rt_sigaction, rt_sigprocmask, rt_sigpending, rt_sigreturn, sigaltstack, restart_syscall,
];

/// These are deterministic too, but a simulated network has to translate them.
const SOCKET_QUERIES: &[Sysno] = &[getsockname, getpeername, getsockopt, setsockopt];

/// These show or change the times of files and other state of the host, so they stop under `hides_host`.
#[rustfmt::skip]
const STATUS_CALLS: &[Sysno] = &[
    stat, fstat, lstat, newfstatat, statx, statfs, fstatfs, chmod, fchmod, fchmodat, chown, fchown, fchownat,
];

pub fn build(has_network: bool, rules: Rules) -> Vec<sock_filter> {
    let mut allowed = [DETERMINISTIC, if has_network { &[] } else { SOCKET_QUERIES }].concat();
    if has_network && rules.has_linux_calls {
        allowed.retain(|call| ![listen, shutdown].contains(call));
    }
    allowed.retain(|call| !(rules.hides_host && STATUS_CALLS.contains(call)));
    let statement = |code: u32, k: u32| sock_filter { code: code as u16, jt: 0, jf: 0, k };
    let load = |offset: usize| statement(BPF_LD | BPF_W | BPF_ABS, offset as u32);
    let skip_if_equal = |value: u32, count: usize| sock_filter {
        jt: count.try_into().expect("a jump has at most 255 instructions"),
        ..statement(BPF_JMP | BPF_JEQ, value)
    };
    let mut program = vec![
        load(std::mem::offset_of!(libc::seccomp_data, arch)),
        skip_if_equal(AUDIT_ARCH_X86_64, 1),
        statement(BPF_RET, libc::SECCOMP_RET_KILL_PROCESS),
        load(std::mem::offset_of!(libc::seccomp_data, nr)),
    ];
    if rules.hides_host {
        // Code from a file may contain `rdrand`. Each jump leads to the last instruction of this block.
        let argument =
            |index: usize| load(std::mem::offset_of!(libc::seccomp_data, args) + index * size_of::<u64>());
        let test_bit = |bit: i32, jt: u8, jf: u8| sock_filter {
            jt,
            jf,
            ..statement(BPF_JMP | libc::BPF_JSET, bit as u32)
        };
        program.extend([
            sock_filter { jf: 5, ..skip_if_equal(mmap.id() as u32, 0) },
            argument(2),
            test_bit(libc::PROT_EXEC, 0, 3),
            argument(3),
            test_bit(libc::MAP_ANONYMOUS, 1, 0),
            statement(BPF_RET, libc::SECCOMP_RET_TRACE),
            load(std::mem::offset_of!(libc::seccomp_data, nr)),
        ]);
    }
    if rules.journals_names {
        // A write to a shared mapping changes the file without a system call, so the simulated disk must know
        // which files are mapped in that way. They have MAP_SHARED set, and MAP_ANONYMOUS clear.
        program.extend([
            sock_filter { jf: 5, ..skip_if_equal(mmap.id() as u32, 0) }, // any other call skips this block
            load(std::mem::offset_of!(libc::seccomp_data, args) + 3 * size_of::<u64>()), // the flags
            statement(BPF_ALU | BPF_AND, (libc::MAP_SHARED | libc::MAP_ANONYMOUS) as u32),
            skip_if_equal(libc::MAP_SHARED as u32, 1),
            statement(BPF_RET, libc::SECCOMP_RET_ALLOW),
            statement(BPF_RET, libc::SECCOMP_RET_TRACE),
        ]);
    }
    // Each match jumps to the last instruction.
    for (index, call) in allowed.iter().enumerate() {
        program.push(skip_if_equal(call.id() as u32, allowed.len() - index));
    }
    program.push(statement(BPF_RET, libc::SECCOMP_RET_TRACE));
    program.push(statement(BPF_RET, libc::SECCOMP_RET_ALLOW));
    program
}
