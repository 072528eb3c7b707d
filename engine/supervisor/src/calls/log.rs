//! A log of the trapped calls, which shows where two runs of a plan begin to differ. It is off by default.
//!
//! Each line has the virtual time, the index of the thread, and the call. Data is shown by its size, its
//! start and a hash:
//!
//! ```text
//! 1042000 0 openat(/etc/hosts)
//! 1043000 2 write(5, 4 bytes "PING" #9c01d4e7)
//! ```

use std::hash::{DefaultHasher, Hasher};
use std::io::Write;

use syscalls::Sysno;

use super::descriptors::read_buffers;
use crate::Supervisor;
use crate::thread::Call;
use crate::tracee::Tracee;

/// Later calls are not logged.
const MAX_LOG_BYTES: usize = 32 << 20;
const SHOWN_BYTES: usize = 40;

impl Supervisor {
    pub(super) fn log_call(&mut self, call: &Call) {
        let has_fixed_addresses = self.layout_failure.is_none();
        self.log_event(call.thread, || {
            format!("{}({})", call.number.name(), describe_arguments(call, has_fixed_addresses))
        });
    }

    /// Adds a line for a thread. `describe` is called only if the log is on.
    pub(crate) fn log_event(&mut self, thread: Tracee, describe: impl FnOnce() -> String) {
        if let Some(log) = self.call_log.as_mut().filter(|log| log.len() < MAX_LOG_BYTES) {
            let index = self.threads.iter().position(|known| known.id == thread).unwrap_or(0);
            _ = writeln!(log, "{} {index} {}", self.clock.now(), describe().replace('\n', "\\n"));
        }
    }
}

/// Shows only arguments that the call uses, since other registers may differ without any effect. So
/// may random addresses.
fn describe_arguments(call: &Call, has_fixed_addresses: bool) -> String {
    use Sysno::*;
    let [first, second, third, fourth, ..] = call.arguments;
    let show_path = |address| call.thread.read_path(address).display().to_string();
    let show_time = |address| match call.thread.read_words(address) {
        Some([seconds, nanoseconds]) => format!("{seconds}.{nanoseconds:09} s"),
        None => "no limit".to_owned(),
    };
    let descriptor = first as i32;
    match call.number {
        write | writev | pwritev | pwritev2 | sendto | sendmsg => {
            format!("{descriptor}, {}", describe_data(&read_buffers(call)))
        }
        pwrite64 => {
            format!("{descriptor}, {}, {fourth}", describe_data(&read_buffers(&call.with_number(write))))
        }
        read | recvfrom => format!("{descriptor}, {third} bytes"),
        open | creat | stat | lstat | statfs | mkdir | rmdir | unlink | rename | truncate => show_path(first),
        openat | mkdirat | unlinkat | renameat | renameat2 => show_path(second),
        newfstatat | statx => {
            Some(show_path(second)).filter(|path| !path.is_empty()).unwrap_or(descriptor.to_string())
        }
        nanosleep => show_time(first),
        clock_nanosleep => show_time(third),
        futex => {
            let word = if has_fixed_addresses { format!("{first:#x}") } else { "a word".to_owned() };
            match second as i32 & libc::FUTEX_CMD_MASK {
                libc::FUTEX_WAIT | libc::FUTEX_WAIT_BITSET => format!("{word}, wait, {}", show_time(fourth)),
                _ => word,
            }
        }
        epoll_wait | epoll_pwait => format!("{descriptor}, {} ms", fourth as i32),
        poll => format!("{} ms", third as i32),
        getrandom => format!("{second} bytes"),
        readv | recvmsg | accept | accept4 | bind | connect | fstat | fsync | fdatasync | ftruncate
        | fcntl => descriptor.to_string(),
        _ => String::new(),
    }
}

fn describe_data(data: &[u8]) -> String {
    let mut hasher = DefaultHasher::new();
    hasher.write(data);
    let start = data[..data.len().min(SHOWN_BYTES)].escape_ascii();
    format!("{} bytes \"{start}\" #{:08x}", data.len(), hasher.finish() as u32)
}
