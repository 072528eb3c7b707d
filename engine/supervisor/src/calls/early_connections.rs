//! The calls on a socket whose peer is another machine, under the rules before `has_tcp_states`.

use std::io;

use syscalls::Sysno;

use super::Action;
use super::descriptors::read_buffers;
use super::early_sockets::{is_datagram, read_address};
use crate::clock::NEVER;
use crate::duplicates::Duplicate;
use crate::network::names::{self, Name};
use crate::network::{kind, try_receivers};
use crate::thread::{Call, Event};
use crate::{Supervisor, os};

impl Supervisor {
    pub(super) fn connect_to_remote(&mut self, socket: Duplicate, peer: Name) -> io::Result<Action> {
        self.get_network().connect(&socket, peer)?;
        self.capture_segments();
        if !os::is_blocking(&socket) {
            return Ok(Action::Fail(libc::EINPROGRESS));
        }
        // The socket becomes writable when the other machine has answered. `finish_connect` then follows.
        Ok(Action::Wait(Event::Descriptors(vec![(socket, libc::POLLOUT)]), NEVER))
    }

    /// Handles a `connect` of a stream socket that has called it before.
    pub(super) fn connect_again(&mut self, peer: Name) -> Action {
        Action::Fail(match self.get_network().is_established(peer) {
            Some(true) => libc::EISCONN,
            Some(false) => libc::EALREADY,
            None => libc::ECONNREFUSED,
        })
    }

    /// Completes a blocking `connect` that has waited for the answer.
    pub(super) fn finish_connect(&mut self, call: &Call) {
        let socket = self.threads[call.thread].duplicate(call.arguments[0]);
        let peer = socket.ok().and_then(|socket| names::read_peer(&socket));
        call.finish(match peer.and_then(|peer| self.get_network().is_established(peer)) {
            Some(true) => 0,
            Some(false) => -i64::from(libc::EINTR),
            None => -i64::from(libc::ECONNREFUSED),
        });
    }

    /// Handles a write to another machine, or a datagram with a destination address, by taking the bytes from
    /// the thread's memory. Returns None for any other write, which is then handled as usual.
    pub(super) fn send_without_buffer(&mut self, call: &Call, socket: &Duplicate) -> Option<Action> {
        let network = self.network.as_mut()?;
        let segment_kind = if is_datagram(socket) { kind::DATAGRAM } else { kind::DATA };
        let destination = match call.number {
            Sysno::sendto => read_address(call, call.arguments[4]),
            Sysno::sendmsg => read_address(call, call.thread.read_words::<1>(call.arguments[1])?[0] as u64),
            _ => None,
        };
        let peer = match destination.filter(|_| segment_kind == kind::DATAGRAM) {
            Some(address) => network.name_peer(socket, address).ok()?,
            None => names::read_peer(socket).filter(|name| name.is_remote())?,
        };
        if segment_kind == kind::DATA {
            network.is_established(peer)?; // otherwise the kernel reports the broken pipe
        }
        let data = read_buffers(call);
        if network.is_local(*peer.own.ip()) {
            _ = try_receivers(peer.own, |name| names::send(socket, &data, Some(name)));
        } else if !network.is_remote(*peer.own.ip()) {
            return Some(Action::Fail(libc::ENETUNREACH));
        } else if !data.is_empty() || segment_kind == kind::DATAGRAM {
            network.send(segment_kind, peer, &data);
            self.capture_segments();
        }
        Some(Action::Return(data.len() as i64))
    }
}
