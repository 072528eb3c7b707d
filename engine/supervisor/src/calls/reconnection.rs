//! Lets a TCP socket connect again after a `connect` to another machine has failed.
//!
//! A Unix socket connects only once. So the thread is made to replace it, and then repeats its call.

use std::io;

use syscalls::Sysno;

use super::Action;
use super::socket_options::inherit_options;
use crate::duplicates::Duplicate;
use crate::network::sockets::{EPHEMERAL_PORTS, Socket};
use crate::thread::Call;
use crate::tracee::Stop;
use crate::{Supervisor, os};

const REFUSAL: &str = "connecting a socket again after a failure, if it is non-blocking or has duplicates";

impl Supervisor {
    pub(super) fn reconnect(&mut self, call: &Call, old: Duplicate, mut entry: Socket) -> io::Result<Action> {
        // A non-blocking socket may be in an epoll set, which would lose it.
        if !os::is_blocking(&old) {
            return Ok(self.deny(REFUSAL, libc::ECONNABORTED));
        }
        drop(old);
        // A pending signal is handled first, since `insert_call` would discard it.
        if !self.is_interrupted(call) {
            let new = self.replace_socket(call)?;
            inherit_options(&new, &entry);
            (entry.peer, entry.has_stopped_writing, entry.may_reconnect) = (None, false, false);
            if EPHEMERAL_PORTS.contains(&entry.own.port()) {
                entry.own.set_port(0);
            }
            if self.get_network().sockets.bind(&new, entry).is_err() {
                return Ok(self.deny(REFUSAL, libc::ECONNABORTED));
            }
        }
        call.rewind();
        Ok(Action::Done)
    }

    /// Puts a new Unix socket at the call's descriptor, and returns a duplicate of it.
    fn replace_socket(&mut self, call: &Call) -> io::Result<Duplicate> {
        let descriptor = call.arguments[0];
        let closes_at_exec =
            self.insert_call(call, Sysno::fcntl, [descriptor, libc::F_GETFD as u64, 0])? != 0;
        let new =
            self.insert_call(call, Sysno::socket, [libc::AF_UNIX as u64, libc::SOCK_STREAM as u64, 0])?;
        let flags = if closes_at_exec { libc::O_CLOEXEC as u64 } else { 0 };
        self.close(&call.with_number(Sysno::close));
        self.insert_call(call, Sysno::dup3, [new, descriptor, flags])?;
        self.insert_call(call, Sysno::close, [new, 0, 0])?;
        self.threads[call.thread].duplicate(descriptor)
    }

    /// Lets the thread make another call first, and stops it at the entry of its own again.
    fn insert_call(&mut self, call: &Call, number: Sysno, arguments: [u64; 3]) -> io::Result<u64> {
        let mut other = call.with_number(number);
        other.arguments[..3].copy_from_slice(&arguments);
        let result = self.execute(&other)?;
        let result = u64::try_from(result).map_err(|_| io::Error::from_raw_os_error(-result as i32))?;
        call.rewind();
        loop {
            call.thread.resume(0);
            match self.wait_for_stop(call.thread)? {
                Stop::CallEntry => return Ok(result),
                Stop::Exit(_) => return Err(io::Error::from_raw_os_error(libc::ESRCH)),
                _ => {}
            }
        }
    }
}
