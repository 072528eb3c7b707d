//! The calls on a TCP socket whose peer is another machine.
//!
//! A write takes the bytes from the thread's memory, as far as the send buffer has space. Reads and `poll` are
//! left to the program's Unix socket, whose only error is `ECONNRESET`. So other errors are translated.

use std::fs::File;
use std::io;

use libc::POLLOUT;
use syscalls::Sysno;

use super::Action;
use super::descriptors::{read_buffers, read_flags};
use super::transfers::{count_queued, may_block};
use crate::supervisor::clock::{NEVER, Time};
use crate::supervisor::network::names::{self, Name};
use crate::supervisor::thread::{Call, Event};
use crate::supervisor::{Supervisor, os};

/// A write or a `connect` that may have to wait until its socket is writable.
pub struct Transfer {
    pub socket: File,
    peer: Name,
    data: Vec<u8>,
    written: usize,
}

fn read_remote_peer(socket: &File) -> Option<Name> {
    names::read_peer(socket).filter(|peer| peer.is_remote())
}

impl Supervisor {
    /// Begins to connect a socket to the machine for which `peer` stands.
    pub(super) fn connect_to_peer(&mut self, call: &Call, socket: File, peer: Name) -> io::Result<Action> {
        self.get_network().connect(&socket, peer)?;
        self.configure_connection(&socket);
        Ok(self.wait_for_answer(call, socket, peer, libc::EINPROGRESS))
    }

    /// Handles a `connect` of a socket that has called it before.
    pub(super) fn repeat_connect(&mut self, call: &Call, socket: File, peer: Name) -> Action {
        if self.get_network().is_established(peer) == Some(false) {
            self.wait_for_answer(call, socket, peer, libc::EALREADY)
        } else {
            self.conclude_connect(&socket, peer)
        }
    }

    fn wait_for_answer(&mut self, call: &Call, socket: File, peer: Name, errno: i32) -> Action {
        if !may_block(call, &socket) {
            return Action::Fail(errno);
        }
        let deadline = self.compute_deadline(&socket);
        Action::Wait(Event::Peer(Transfer { socket, peer, data: Vec::new(), written: 0 }), deadline)
    }

    fn conclude_connect(&mut self, socket: &File, peer: Name) -> Action {
        if let Some(connection) = self.get_network().connections.get_mut(&peer) {
            let is_owed = std::mem::take(&mut connection.owes_connect);
            return if is_owed { Action::Return(0) } else { Action::Fail(libc::EISCONN) };
        }
        match self.take_error(socket) {
            0 => self.deny("connecting a socket again after its connection has failed", libc::ECONNREFUSED),
            errno => Action::Fail(errno),
        }
    }

    /// Applies a socket's options to its connection, if it has one with another machine.
    pub(super) fn configure_connection(&mut self, socket: &File) {
        if let Some(peer) = read_remote_peer(socket) {
            self.get_network().configure(socket, peer);
            self.capture_segments();
        }
    }

    /// Handles a write to another machine. Returns None for any other write.
    pub(super) fn send(&mut self, call: &Call, socket: &File) -> Option<Action> {
        if !self.rules.has_tcp_states {
            return self.send_without_buffer(call, socket);
        }
        self.network.as_ref()?;
        let peer = read_remote_peer(socket)?;
        if read_flags(call) & libc::MSG_OOB != 0 {
            return Some(self.deny("urgent data to another node", libc::EOPNOTSUPP));
        }
        let transfer =
            Transfer { socket: socket.try_clone().ok()?, peer, data: read_buffers(call), written: 0 };
        Some(self.continue_send(call, transfer, None))
    }

    /// Sends what fits, and waits for more space if the call blocks. `deadline` is None at first.
    fn continue_send(&mut self, call: &Call, mut transfer: Transfer, deadline: Option<Time>) -> Action {
        let Transfer { socket, peer, data, written } = &mut transfer;
        // An empty write fails if the socket was shut down, or its connection is over.
        let network = self.get_network();
        let connection = network.connections.get_mut(peer).filter(|_| names::send(socket, &[], None).is_ok());
        let Some(connection) = connection else {
            return match if *written > 0 { 0 } else { self.take_error(socket) } {
                0 if *written > 0 => Action::Return(*written as i64),
                0 | libc::EPIPE => Action::Execute, // the kernel reports the broken pipe, with its signal
                errno => Action::Fail(errno),
            };
        };
        *written += connection.send(socket, &data[*written..], &mut network.output);
        self.capture_segments();
        let blocks = *written < data.len() && may_block(call, socket);
        if blocks && deadline.is_none_or(|deadline| self.clock.now() < deadline) {
            let deadline = deadline.unwrap_or_else(|| self.compute_deadline(socket));
            Action::Wait(Event::Peer(transfer), deadline)
        } else if *written > 0 || data.is_empty() {
            Action::Return(*written as i64)
        } else {
            self.count_poll(call.thread);
            Action::Fail(libc::EAGAIN)
        }
    }

    fn compute_deadline(&self, socket: &File) -> Time {
        self.clock.after(os::read_socket_timeout(socket, libc::SO_SNDTIMEO).unwrap_or(NEVER))
    }

    /// Continues a call that has waited for its socket to become writable.
    pub(super) fn end_transfer(
        &mut self,
        call: &Call,
        transfer: Transfer,
        deadline: Time,
        is_interrupted: bool,
    ) -> io::Result<Action> {
        let is_connect = call.number == Sysno::connect;
        if is_connect && self.get_network().is_established(transfer.peer) != Some(false) {
            return Ok(self.conclude_connect(&transfer.socket, transfer.peer));
        }
        let action = if !is_connect {
            self.continue_send(call, transfer, Some(deadline))
        } else if deadline <= self.clock.now() {
            Action::Fail(libc::EINPROGRESS)
        } else if os::is_ready(&transfer.socket, POLLOUT) {
            Action::Fail(libc::ECONNRESET) // another thread has shut the socket down
        } else {
            Action::Wait(Event::Peer(transfer), deadline)
        };
        match action {
            Action::Wait(Event::Peer(transfer), _) if is_interrupted => match transfer.written {
                0 if deadline == NEVER => self.interrupt_restartably(call),
                0 => Ok(Action::Fail(libc::EINTR)),
                written => Ok(Action::Return(written as i64)),
            },
            action => Ok(action),
        }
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
    pub(super) fn take_error(&mut self, socket: &File) -> i32 {
        match names::read_option(socket, libc::SO_ERROR) {
            0 => 0,
            _ if !self.rules.has_tcp_states => libc::ECONNREFUSED,
            errno => {
                let failure =
                    names::read_peer(socket).and_then(|peer| self.get_network().failures.remove(&peer));
                failure.map_or(errno, |failure| failure.errno)
            }
        }
    }

    /// Returns the result of a call that the kernel would get wrong for a connection to another machine.
    pub(super) fn preempt_kernel(&mut self, call: &Call) -> Option<Action> {
        use Sysno::*;
        let [descriptor, second, third, ..] = call.arguments;
        let may_differ = match call.number {
            read | readv | recvfrom | recvmsg | recvmmsg => !self.get_network().failures.is_empty(),
            ioctl => second as u32 == libc::TIOCOUTQ as u32,
            shutdown => matches!(second as i32, libc::SHUT_RD | libc::SHUT_WR | libc::SHUT_RDWR),
            _ => false,
        };
        if !(may_differ && self.rules.has_tcp_states) {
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
                if second as i32 != libc::SHUT_RD {
                    connection.send_close(&mut network.output);
                    connection.update_filler(None, &mut network.output);
                    self.capture_segments();
                }
                None
            }
            _ => {
                let failure = *network.failures.get(&peer)?;
                if !os::is_ready(&file, 0) || count_queued(&file, libc::FIONREAD) > 0 {
                    return None;
                }
                match if failure.follows_close { 0 } else { self.take_error(&file) } {
                    0 => Some(Action::Return(0)),
                    errno => Some(Action::Fail(errno)),
                }
            }
        }
    }

    /// Adds the network's new segments to the machine's output, from which the simulation delivers them.
    pub(in crate::supervisor) fn capture_segments(&mut self) {
        if let Some(network) = self.network.as_mut().filter(|network| !network.output.is_empty()) {
            self.streams.add_segments(self.clock.now(), std::mem::take(&mut network.output));
        }
    }
}
