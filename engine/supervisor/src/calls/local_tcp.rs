//! Where a TCP connection within one machine differs from the Unix sockets that stand for it.
//!
//! ```text
//! a call                                   a Unix socket      TCP
//! reads, or shuts down, unconnected        EINVAL, or works   ENOTCONN
//! writes first after the peer's close      EPIPE              works; the peer then resets the connection
//! writes after the peer's SHUT_RD          EPIPE              works
//! reads after a close with SO_LINGER 0     end of the file    ECONNRESET
//! writes 1 MB that is not read             blocks at 200 kB   works
//! ```

use std::io;

use syscalls::Sysno;

use super::Action;
use super::descriptors::read_flags;
use super::transfers::{count_queued, is_remote};
use crate::duplicates::Duplicate;
use crate::network::connection::{MAX_SEND_BUFFER, RECEIVE_WINDOW};
use crate::network::sockets::Socket;
use crate::network::{internet, names};
use crate::thread::Call;
use crate::{Supervisor, os};

impl Supervisor {
    /// Returns the result of a read, if it is not that of the Unix socket.
    pub(super) fn check_tcp_read(&mut self, call: &Call, file: &Duplicate, inode: u64) -> Option<Action> {
        let socket = self.network.as_ref()?.sockets.get_by_inode(inode)?;
        if matches!(call.number, Sysno::accept | Sysno::accept4) {
            None
        } else if read_flags(call) & libc::MSG_ERRQUEUE != 0 {
            Some(Action::Fail(libc::EAGAIN))
        } else if socket.connect_result == Some(libc::ECONNABORTED) {
            Some(Action::Return(0))
        } else if socket.peer.is_none() {
            Some(Action::Fail(self.take_refusal(file).unwrap_or(libc::ENOTCONN)))
        } else if socket.partner.is_some() && count_queued(file, libc::FIONREAD) == 0 {
            self.report_reset(file)
        } else {
            None
        }
    }

    /// Returns the result of a write of `size` bytes, if it is not that of the Unix socket.
    pub(super) fn check_tcp_write(&mut self, file: &Duplicate, size: usize) -> Option<Action> {
        let socket = self.network.as_ref()?.sockets.get(file)?;
        if socket.peer.is_none() {
            return Some(Action::Fail(self.take_refusal(file).unwrap_or(libc::EPIPE)));
        }
        let is_refused = |error: io::Error| error.kind() == io::ErrorKind::BrokenPipe;
        if socket.has_stopped_writing || is_remote(file) {
            return None;
        }
        if !names::send(file, &[]).is_err_and(is_refused) {
            self.grow_buffer(file, size);
            return None;
        }
        if let Some(action) = self.report_reset(file) {
            return Some(action);
        }
        if size == 0 || !has_hung_up(file) {
            return Some(Action::Return(size as i64));
        }
        self.get_network().sockets.get_mut(file)?.has_stopped_writing = true;
        // The reset arrives before the send buffer has room again.
        Some(Action::Return(size.min(names::read_option(file, libc::SO_SNDBUF) as usize) as i64))
    }

    /// Gives the Unix socket the space of both buffers of TCP, if a write of `size` bytes needs that.
    fn grow_buffer(&mut self, file: &Duplicate, size: usize) {
        let read_capacity = || names::read_option(file, libc::SO_SNDBUF) as usize;
        let needed = count_queued(file, libc::TIOCOUTQ).saturating_add(size);
        // A Unix socket stops being writable when it is a quarter full.
        if needed <= read_capacity() / 4 {
            return;
        }
        let sockets = &self.get_network().sockets;
        let Some(socket) = sockets.get(file) else { return };
        let window = sockets.find_partner(socket).and_then(|peer| peer.read_buffer_size(libc::SO_RCVBUF));
        let wanted = socket.read_buffer_size(libc::SO_SNDBUF).unwrap_or(MAX_SEND_BUFFER)
            + window.unwrap_or(RECEIVE_WINDOW);
        // The first needs root, and the second is limited by `wmem_max`. The kernel doubles the value.
        for option in [libc::SO_SNDBUFFORCE, libc::SO_SNDBUF] {
            if read_capacity() < wanted {
                _ = internet::set_option(file, libc::SOL_SOCKET, option, &(wanted as i32 / 2).to_ne_bytes());
            }
        }
        if read_capacity() < wanted.min(needed) {
            self.caveats.withheld.insert("TCP buffers above net.core.wmem_max within a node".to_owned());
        }
    }

    /// Fails one call if the peer has closed its socket with data unread, or with a linger time of 0.
    fn report_reset(&mut self, file: &Duplicate) -> Option<Action> {
        let sockets = &mut self.get_network().sockets;
        let socket = sockets.get(file).filter(|_| has_hung_up(file))?;
        let has_aborted = sockets.find_partner(socket).is_some_and(|partner| {
            partner.read_linger() == Some(0) && !partner.has_stopped_writing && !socket.has_stopped_writing
        });
        if names::read_option(file, libc::SO_ERROR) == 0 && !has_aborted {
            return None;
        }
        let socket = sockets.get_mut(file)?;
        (socket.has_stopped_writing, socket.partner) = (true, None);
        Some(Action::Fail(libc::ECONNRESET))
    }

    pub(super) fn shut_down(&mut self, call: &Call, file: &Duplicate, mut socket: Socket) -> Action {
        if socket.peer.is_none() && !socket.is_listening {
            return Action::Fail(libc::ENOTCONN);
        }
        socket.has_stopped_writing |= matches!(call.arguments[1] as i32, libc::SHUT_WR | libc::SHUT_RDWR);
        self.get_network().sockets.insert(file, socket);
        Action::Execute
    }
}

/// Returns whether both directions of a connection have ended.
fn has_hung_up(file: &Duplicate) -> bool {
    os::is_ready(file, 0)
}
