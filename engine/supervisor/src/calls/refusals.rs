//! Makes `poll` and `epoll_wait` report the error of a `connect` that was refused within the machine.
//!
//! The Unix socket stays unconnected, so that it can connect again. The kernel then reports only `POLLOUT`
//! and `POLLHUP` for it, whereas a TCP socket also has `POLLERR`, and is readable.

use std::io;
use std::mem::offset_of;

use syscalls::Sysno;

use super::descriptors::{POLLFD_SIZE, read_pollfds};
use crate::thread::Call;
use crate::{Supervisor, filter};

const EPOLL_EVENT_SIZE: usize = size_of::<libc::epoll_event>();

/// Returns the events that the Unix socket lacks. `poll` and `epoll` use the same bits for them.
fn list_missing_events(wanted: i16) -> i16 {
    libc::POLLERR | (wanted & (libc::POLLIN | libc::POLLRDNORM | libc::POLLRDHUP))
}

impl Supervisor {
    /// Makes a process stop even at an `epoll_pwait` that does not wait, so that it can be corrected.
    ///
    /// The thread installs a further filter in place of its own call, which the caller must then finish.
    pub(super) fn trap_all_polls(&mut self, call: &Call) -> io::Result<()> {
        let process = self.threads[call.thread].process;
        if !self.saves_stops() || std::mem::replace(&mut self.threads[process].traps_all_polls, true) {
            return Ok(());
        }
        let (header, program) = (call.scratch_address(), filter::encode_trap(Sysno::epoll_pwait));
        let place = header + size_of::<libc::sock_fprog>() as u64;
        call.thread.write_words(header, &[program.len() as i64, place as i64]);
        call.thread.write_words(place, &program);
        let mut install = call.with_number(Sysno::seccomp);
        install.arguments =
            [libc::SECCOMP_SET_MODE_FILTER.into(), libc::SECCOMP_FILTER_FLAG_TSYNC, header, 0, 0, 0];
        if self.execute(&install)? != 0 {
            self.caveats.denials.insert("EPOLLERR for a refused connection within a node".to_owned());
        }
        Ok(())
    }

    /// Executes a `poll` or an `epoll_wait` that does not block, or one of their variants.
    pub(super) fn execute_poll(&mut self, call: &Call) -> io::Result<()> {
        let refused = self.get_network().sockets.list_refused();
        if refused.is_empty() {
            return self.run_to_next_stop(call.thread);
        }
        match usize::try_from(self.execute(call)?) {
            Ok(1..) if matches!(call.number, Sysno::poll | Sysno::ppoll) => self.correct_pollfds(call),
            Ok(count @ 1..) => correct_epoll_events(call, count, &refused),
            _ => {}
        }
        Ok(())
    }

    fn correct_pollfds(&mut self, call: &Call) {
        for (index, entry) in read_pollfds(call).as_chunks::<POLLFD_SIZE>().0.iter().enumerate() {
            let descriptor = i32::from_ne_bytes([entry[0], entry[1], entry[2], entry[3]]);
            let [wanted, found] = [4, 6].map(|start| i16::from_ne_bytes([entry[start], entry[start + 1]]));
            let Ok(file) = self.threads[call.thread].duplicate(descriptor as u64) else { continue };
            if self.get_network().sockets.get(&file).is_some_and(|socket| socket.is_refused()) {
                let offset = index * POLLFD_SIZE + offset_of!(libc::pollfd, revents);
                let events = found | list_missing_events(wanted);
                call.thread.write(call.arguments[0] + offset as u64, &events.to_ne_bytes());
            }
        }
    }
}

/// An event does not name its file, only the program's own `data`. `fdinfo` has that for each inode:
///
/// ```text
/// tfd:        5 events:       1d data:                5  pos:0 ino:61af sdev:9
/// ```
fn correct_epoll_events(call: &Call, count: usize, refused: &[u64]) {
    for line in call.thread.read_proc(&format!("fdinfo/{}", call.arguments[0] as i32)).lines() {
        let read = |name| u64::from_str_radix(line.split_once(name)?.1.split_whitespace().next()?, 16).ok();
        let (Some(wanted), Some(data), Some(inode)) = (read("events:"), read("data:"), read("ino:")) else {
            continue;
        };
        if !refused.contains(&inode) {
            continue;
        }
        for place in (0..count).map(|index| call.arguments[1] + (index * EPOLL_EVENT_SIZE) as u64) {
            let found = call.thread.read_u32(place).unwrap_or(0);
            let own_data = call.thread.read_words(place + offset_of!(libc::epoll_event, u64) as u64);
            if own_data == Some([data as i64]) && found & libc::EPOLLHUP as u32 != 0 {
                call.thread.write(place, &(found | list_missing_events(wanted as i16) as u32).to_ne_bytes());
            }
        }
    }
}
