//! The calls on a TCP socket whose peer is another machine.
//!
//! A write takes the bytes from the thread's memory, as far as the send buffer has space. Reads and `poll`
//! are left to the program's Unix socket, whose only error is `ECONNRESET`. So other errors are translated.

use std::io;

use libc::POLLOUT;
use syscalls::Sysno;

use super::Action;
use super::descriptors::{read_buffers, read_flags};
use super::sockets::fail;
use super::transfers::{count_queued, may_block};
use crate::duplicates::Duplicate;
use crate::network::names::{self, Name};
use crate::network::sockets::Socket;
use crate::thread::Call;
use crate::{Supervisor, os};

/// Linux often sends consecutive writes in one packet. Some stay separate here, so that a peer still gets
/// parts of requests.
const SEPARATE_ONE_IN: usize = 16;

fn read_remote_peer(socket: &Duplicate) -> Option<Name> {
    socket.read_peer().filter(|peer| peer.is_remote())
}

impl Supervisor {
    /// Begins to connect a socket to the machine for which `peer` stands.
    pub(super) fn connect_to_peer(
        &mut self,
        call: &Call,
        socket: Duplicate,
        peer: Name,
    ) -> io::Result<Action> {
        self.get_network().connect(&socket, peer)?;
        self.configure_connection(&socket);
        Ok(self.wait_for_answer(call, socket, libc::EINPROGRESS))
    }

    /// Handles a `connect` of a socket that has called it before, or that has waited for the answer.
    pub(super) fn repeat_connect(
        &mut self,
        call: &Call,
        socket: Duplicate,
        entry: Socket,
        peer: Name,
    ) -> io::Result<Action> {
        let network = self.get_network();
        let Some(connection) = network.connections.get_mut(&peer) else {
            if entry.may_reconnect {
                return self.reconnect(call, socket, entry);
            }
            let has_failed = network.failures.get(&peer).is_some_and(|failure| failure.ends_connect);
            let errno = if has_failed { self.take_error(&socket) } else { 0 };
            return Ok(Action::Fail(if errno == 0 { libc::EISCONN } else { errno }));
        };
        Ok(if connection.is_connecting {
            self.wait_for_answer(call, socket, libc::EALREADY)
        } else if std::mem::take(&mut connection.owes_connect) {
            Action::Return(0)
        } else {
            Action::Fail(libc::EISCONN)
        })
    }

    fn wait_for_answer(&self, call: &Call, socket: Duplicate, errno: i32) -> Action {
        if may_block(call, &socket) {
            self.wait_for_transfer(socket, POLLOUT, 0)
        } else {
            Action::Fail(errno)
        }
    }

    /// Applies a socket's options to its connection, if it has one with another machine.
    pub(super) fn configure_connection(&mut self, socket: &Duplicate) {
        if let Some(peer) = read_remote_peer(socket) {
            self.get_network().configure(socket, peer);
            self.capture_segments();
        }
    }

    /// Handles a write to another machine. Returns None for any other write.
    pub(super) fn send(&mut self, call: &Call, socket: &Duplicate) -> Option<Action> {
        self.network.as_ref()?;
        let peer = read_remote_peer(socket)?;
        if read_flags(call) & libc::MSG_OOB != 0 {
            return Some(self.deny("urgent data to another node", libc::EOPNOTSUPP));
        }
        let data = read_buffers(call);
        Some(match self.send_bytes(socket, peer, &data) {
            Ok(count) if count < data.len() && may_block(call, socket) => {
                self.wait_for_transfer(socket.clone(), POLLOUT, count)
            }
            Ok(count) => Action::Return(count as i64),
            Err(error) => self.handle_copy_error(call, socket.clone(), may_block(call, socket), error),
        })
    }

    /// Sends as much as fits to the machine for which `peer` stands, like a write that does not block.
    pub(super) fn send_bytes(&mut self, socket: &Duplicate, peer: Name, data: &[u8]) -> io::Result<usize> {
        let network = self.get_network();
        // An empty write fails if the socket was shut down, or its connection is over.
        let connection = network.connections.get_mut(&peer).filter(|_| names::send(socket, &[]).is_ok());
        let Some(connection) = connection else {
            let errno = self.take_error(socket);
            return Err(io::Error::from_raw_os_error(if errno == 0 { libc::EPIPE } else { errno }));
        };
        let count = connection.send(socket, data, &mut network.output);
        self.capture_segments();
        if count > 0 && !self.schedule.random.one_in(SEPARATE_ONE_IN) {
            self.streams.join_last_writes();
        }
        if count > 0 || data.is_empty() { Ok(count) } else { Err(io::ErrorKind::WouldBlock.into()) }
    }

    /// Ends a call for a pending signal, so that the kernel restarts it if the handler has `SA_RESTART`.
    ///
    /// A wait for a futex ends in that way. So the thread makes one, and then gets its own call back.
    pub(super) fn interrupt_restartably(&mut self, call: &Call) -> io::Result<Action> {
        let mut wait = call.with_number(Sysno::futex);
        wait.arguments = [call.scratch_address(), libc::FUTEX_WAIT as u64, 0, 0, 0, 0];
        call.thread.write(call.scratch_address(), &[0; 4]);
        let result = self.execute(&wait)?;
        call.load();
        call.thread.set_registers(&libc::user_regs_struct { rax: result as u64, ..call.thread.registers() });
        Ok(Action::Done)
    }

    /// Returns the value of `SO_ERROR`, and clears it.
    pub(super) fn take_error(&mut self, socket: &Duplicate) -> i32 {
        match names::read_option(socket, libc::SO_ERROR) {
            0 => 0,
            errno => {
                let network = self.get_network();
                let failure = socket.read_peer().and_then(|peer| network.failures.remove(&peer));
                if let (Some(failure), Some(entry)) = (failure, network.sockets.get_mut(socket)) {
                    entry.may_reconnect = failure.ends_connect;
                }
                failure.map_or(errno, |failure| failure.errno)
            }
        }
    }

    /// Returns the result of a call that the kernel would get wrong for a connection to another machine.
    pub(super) fn preempt_kernel(&mut self, call: &Call) -> Option<Action> {
        use Sysno::*;
        let [descriptor, second, third, ..] = call.arguments;
        let waits_for_all = read_flags(call) & libc::MSG_WAITALL != 0 && call.number != recvmmsg;
        let may_differ = match call.number {
            read | readv | recvfrom | recvmsg | recvmmsg => {
                waits_for_all || !self.get_network().failures.is_empty()
            }
            ioctl => second as u32 == libc::TIOCOUTQ as u32,
            shutdown => matches!(second as i32, libc::SHUT_RD | libc::SHUT_WR | libc::SHUT_RDWR),
            _ => false,
        };
        if !may_differ {
            return None;
        }
        let file = self.threads[call.thread].duplicate(descriptor).ok()?;
        let peer = read_remote_peer(&file)?;
        let network = self.get_network();
        match (call.number, network.connections.get_mut(&peer)) {
            (ioctl, connection) => {
                let full = connection.filter(|connection| connection.is_full());
                let count = full.map_or(0, |connection| connection.count_unacknowledged());
                call.thread.write(third, &(count as u32).to_ne_bytes());
                Some(Action::Return(0))
            }
            (shutdown, None) => Some(Action::Fail(libc::ENOTCONN)),
            (shutdown, Some(connection)) => {
                // Sent now, the CLOSE precedes the RESET of a `close` that follows.
                if connection.is_connecting || second as i32 != libc::SHUT_RD {
                    connection.shut_down(&mut network.output);
                    network.flush();
                    self.capture_segments();
                }
                None
            }
            _ if !os::is_ready(&file, 0) => None, // the connection is not over
            // With `MSG_WAITALL`, the kernel would return the data, and drop the error that follows it.
            _ if count_queued(&file, libc::FIONREAD) > 0 => waits_for_all.then(|| {
                let (index, flags) =
                    (if call.number == recvmsg { 2 } else { 3 }, read_flags(call) & !libc::MSG_WAITALL);
                self.execute(&call.with_argument(index, flags as u64)).map_or_else(fail, Action::Return)
            }),
            _ => {
                let failure = *network.failures.get(&peer)?;
                match if failure.follows_close { 0 } else { self.take_error(&file) } {
                    0 => Some(Action::Return(0)),
                    errno => Some(Action::Fail(errno)),
                }
            }
        }
    }

    /// Adds the network's new segments to the machine's output, from which the simulation delivers them.
    pub(crate) fn capture_segments(&mut self) {
        if let Some(network) = self.network.as_mut().filter(|network| !network.output.is_empty()) {
            self.streams.add_segments(self.clock.now(), std::mem::take(&mut network.output));
        }
    }
}
