//! The seccomp filter. It lets a list of known system calls through, and stops the thread at all others.
//!
//! A stop costs two context switches, so calls that need no simulation avoid it. The filter is this program,
//! in classic BPF:
//!
//! ```text
//! if the architecture is not x86-64: kill the process
//! if the call is an executable or a shared mmap of a file: stop
//! if the call is in the list, or its arguments make it harmless: allow it
//! stop
//! ```

use libc::{BPF_ABS, BPF_ALU, BPF_AND, BPF_JEQ, BPF_JMP, BPF_LD, BPF_RET, BPF_W, sock_filter};
use syscalls::Sysno::{self, *};

use super::duplicates::KEPT_DESCRIPTORS;

const AUDIT_ARCH_X86_64: u32 = 0xc000_003e;

/// The calls that do not wait, and whose result follows from what the program did before and from its files.
#[rustfmt::skip]
const DETERMINISTIC: &[Sysno] = &[
    // memory
    brk, mmap, munmap, mremap, mprotect, madvise, mincore, mlock, munlock, membarrier, memfd_create,
    pkey_alloc, pkey_free, pkey_mprotect, get_mempolicy, mbind,
    // files and descriptors
    close, close_range, dup, dup2, dup3, pipe, pipe2, eventfd, eventfd2, epoll_create, epoll_create1,
    epoll_ctl, lseek, pread64, preadv, readahead, fadvise64, access, faccessat, faccessat2, readlink,
    readlinkat, getdents, getcwd, chdir, fchdir, umask, getxattr, lgetxattr, fgetxattr, listxattr,
    llistxattr, flistxattr,
    // sockets
    socketpair,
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
const SOCKET_CALLS: &[Sysno] = &[listen, shutdown, getsockname, getpeername, getsockopt, setsockopt];

/// These could reveal the links of a project folder, so they stop on a machine that has one.
const PROJECT_CALLS: &[Sysno] = &[chdir, readlink, readlinkat];

/// These stop under `saves_stops`, so that the supervisor can keep its duplicates until then.
const CLOSING_CALLS: &[Sysno] = &[close, close_range, dup2, dup3];

/// The calls that `saves_stops` allows if the argument with this index has one of these values.
const HARMLESS_USES: &[(Sysno, usize, &[i32])] = &[
    // Go and libuv make it in each round. They also read the clock, so a busy loop still stops.
    (epoll_pwait, 3, &[0]),
    (fcntl, 1, &[libc::F_GETFD, libc::F_SETFD, libc::F_GETFL, libc::F_SETFL]),
    (ioctl, 1, &[libc::FIONBIO as i32, libc::FIOCLEX as i32, libc::TCGETS as i32]),
];

fn statement(code: u32, k: u32) -> sock_filter {
    sock_filter { code: code as u16, jt: 0, jf: 0, k }
}

fn load(offset: usize) -> sock_filter {
    statement(BPF_LD | BPF_W | BPF_ABS, offset as u32)
}

/// Loads the lower half of an argument.
fn argument(index: usize) -> sock_filter {
    load(std::mem::offset_of!(libc::seccomp_data, args) + index * size_of::<u64>())
}

fn skip_if_equal(value: u32, count: usize) -> sock_filter {
    let jt = count.try_into().expect("a jump has at most 255 instructions");
    sock_filter { jt, ..statement(BPF_JMP | BPF_JEQ, value) }
}

/// Returns a further filter that traps each use of a call, as the words of its instructions.
pub fn encode_trap(call: Sysno) -> [i64; 4] {
    let program = [
        load(std::mem::offset_of!(libc::seccomp_data, nr)),
        skip_if_equal(call.id() as u32, 1),
        statement(BPF_RET, libc::SECCOMP_RET_ALLOW),
        statement(BPF_RET, libc::SECCOMP_RET_TRACE),
    ];
    program.map(|sock_filter { code, jt, jf, k }| {
        i64::from(code) | i64::from(jt) << 16 | i64::from(jf) << 24 | i64::from(k) << 32
    })
}

/// `trapped` are further calls that must stop.
pub fn build(has_network: bool, has_project: bool, trapped: &[Sysno], saves_stops: bool) -> Vec<sock_filter> {
    let mut allowed = [DETERMINISTIC, if has_network { &[] } else { SOCKET_CALLS }].concat();
    allowed.retain(|call| !(saves_stops && CLOSING_CALLS.contains(call)));
    allowed.retain(|&call| !(has_project && PROJECT_CALLS.contains(&call)));
    allowed.retain(|call| !trapped.contains(call));
    let mut program = vec![
        load(std::mem::offset_of!(libc::seccomp_data, arch)),
        skip_if_equal(AUDIT_ARCH_X86_64, 1),
        statement(BPF_RET, libc::SECCOMP_RET_KILL_PROCESS),
        load(std::mem::offset_of!(libc::seccomp_data, nr)),
    ];
    // Code from a file may contain `rdrand`. Each jump leads to the last instruction of this block.
    let test_bit =
        |bit: i32, jt: u8, jf: u8| sock_filter { jt, jf, ..statement(BPF_JMP | libc::BPF_JSET, bit as u32) };
    program.extend([
        sock_filter { jf: 5, ..skip_if_equal(mmap.id() as u32, 0) },
        argument(2),
        test_bit(libc::PROT_EXEC, 0, 3),
        argument(3),
        test_bit(libc::MAP_ANONYMOUS, 1, 0),
        statement(BPF_RET, libc::SECCOMP_RET_TRACE),
        load(std::mem::offset_of!(libc::seccomp_data, nr)),
    ]);
    // A write to a shared mapping changes the file without a system call, so the simulated disk must know
    // which files are mapped in that way. They have MAP_SHARED set, and MAP_ANONYMOUS clear.
    program.extend([
        sock_filter { jf: 5, ..skip_if_equal(mmap.id() as u32, 0) }, // any other call skips this block
        argument(3),                                                 // the flags
        statement(BPF_ALU | BPF_AND, (libc::MAP_SHARED | libc::MAP_ANONYMOUS) as u32),
        skip_if_equal(libc::MAP_SHARED as u32, 1),
        statement(BPF_RET, libc::SECCOMP_RET_ALLOW),
        statement(BPF_RET, libc::SECCOMP_RET_TRACE),
    ]);
    if saves_stops {
        program.extend([
            sock_filter { jf: 4, ..skip_if_equal(close.id() as u32, 0) },
            argument(0),
            sock_filter { jt: 1, ..statement(BPF_JMP | libc::BPF_JGE, KEPT_DESCRIPTORS) },
            statement(BPF_RET, libc::SECCOMP_RET_TRACE),
            statement(BPF_RET, libc::SECCOMP_RET_ALLOW),
        ]);
    }
    for &(call, index, values) in if saves_stops { HARMLESS_USES } else { &[] } {
        program.push(sock_filter { jf: values.len() as u8 + 3, ..skip_if_equal(call.id() as u32, 0) });
        program.push(argument(index));
        for (position, &value) in values.iter().enumerate() {
            program.push(skip_if_equal(value as u32, values.len() - position));
        }
        program.push(statement(BPF_RET, libc::SECCOMP_RET_TRACE));
        program.push(statement(BPF_RET, libc::SECCOMP_RET_ALLOW));
    }
    // Each match jumps to the last instruction.
    for (index, call) in allowed.iter().enumerate() {
        program.push(skip_if_equal(call.id() as u32, allowed.len() - index));
    }
    program.push(statement(BPF_RET, libc::SECCOMP_RET_TRACE));
    program.push(statement(BPF_RET, libc::SECCOMP_RET_ALLOW));
    program
}
