//! The calls on a server's UDP sockets, and on raw ones.
//!
//! UDP has no timers, so these are the kernel's own sockets, and a datagram within the machine needs no
//! simulation. The supervisor only chooses the ephemeral ports, which would be random, and turns a datagram
//! to another machine into a segment.
//!
//! That machine's supervisor injects it through a raw socket.

use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddr, SocketAddrV4};

use libc::{IPPROTO_IP, IPPROTO_IPV6, IPPROTO_UDP, SOL_SOCKET};
use syscalls::Sysno;

use super::Action;
use super::descriptors::{read_buffers, read_flags};
use super::sockets::{fail, read_encoded_address};
use crate::Supervisor;
use crate::network::names::{self, Name};
use crate::network::{internet, kind};
use crate::thread::Call;

/// Returns whether the file is an internet socket of the kernel.
pub(super) fn is_internet_socket(file: &File) -> bool {
    matches!(names::read_option(file, libc::SO_DOMAIN), libc::AF_INET | libc::AF_INET6)
}

impl Supervisor {
    pub(super) fn use_udp_socket(&mut self, call: &Call, file: &File) -> io::Result<Action> {
        let [_, second, third, ..] = call.arguments;
        Ok(match (call.number, second as i32, third as i32) {
            (Sysno::bind, ..) => self.bind_udp(call, file).unwrap_or_else(fail),
            (Sysno::connect, ..) => {
                let encoded = read_encoded_address(call, second, third).unwrap_or_default();
                if internet::decode(&encoded).is_some_and(|address| !self.note_unreachable(address)) {
                    _ = self.ensure_port(file);
                }
                Action::Execute
            }
            // With these, one write would be several datagrams, or several writes one.
            (Sysno::setsockopt | Sysno::getsockopt, IPPROTO_UDP, libc::UDP_SEGMENT) => {
                self.withhold("UDP_SEGMENT", libc::ENOPROTOOPT)
            }
            (Sysno::setsockopt, IPPROTO_UDP, libc::UDP_CORK) => self.deny("UDP_CORK", libc::ENOPROTOOPT),
            (
                Sysno::setsockopt,
                SOL_SOCKET,
                libc::SO_TIMESTAMP | libc::SO_TIMESTAMPNS | libc::SO_TIMESTAMPING,
            ) => {
                self.caveats.denials.insert("the times of datagrams, which are real".to_owned());
                Action::Execute
            }
            // No interface has a route for multicast. Joining a group succeeds anyway, and sending is denied.
            (Sysno::setsockopt, IPPROTO_IP, libc::IP_ADD_MEMBERSHIP | libc::MCAST_JOIN_GROUP)
            | (Sysno::setsockopt, IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP | libc::MCAST_JOIN_GROUP) => {
                let result = self.execute(call)?;
                Action::Return(if result == -i64::from(libc::ENODEV) { 0 } else { result })
            }
            _ => Action::Execute,
        })
    }

    fn bind_udp(&mut self, call: &Call, file: &File) -> io::Result<Action> {
        let encoded = read_encoded_address(call, call.arguments[1], call.arguments[2])?;
        let Some(address) = internet::decode(&encoded) else { return Ok(Action::Execute) };
        if self.find_remote(address).is_some() {
            return Ok(Action::Fail(libc::EADDRNOTAVAIL));
        }
        match address.port() {
            0 => self.get_network().sockets.try_ports(|_, port| internet::bind(file, &encoded, port))?,
            port => internet::bind(file, &encoded, port)?,
        }
        if names::read_option(file, libc::SO_REUSEPORT) != 0 {
            _ = internet::prefer_first_receiver(file);
        }
        Ok(Action::Return(0))
    }

    /// Returns the socket's port, after binding it to a free one if it has none.
    fn ensure_port(&mut self, file: &File) -> io::Result<u16> {
        if let Some(port @ 1..) = internet::read_own(file).map(|address| address.port()) {
            return Ok(port);
        }
        let family = names::read_option(file, libc::SO_DOMAIN);
        let any = internet::encode(family, internet::any_address(family));
        self.get_network().sockets.try_ports(|_, port| internet::bind(file, &any, port).map(|()| port))
    }

    /// Handles `write`, `sendto` and the like. The kernel executes those that stay within the machine.
    pub(super) fn send_datagram(&mut self, call: &Call, file: &File) -> Action {
        let Some(destination) = find_destination(call, file) else {
            return Action::Execute;
        };
        let port = match self.ensure_port(file) {
            Ok(port) => port,
            Err(error) => return fail(error),
        };
        if is_for_many(destination, self.get_network().address) {
            return self.deny("multicast or broadcast", libc::ENETUNREACH);
        }
        let Some(remote) = self.find_remote(destination).filter(|remote| remote.port() != 0 || is_raw(file))
        else {
            self.note_unreachable(destination);
            return Action::Execute;
        };
        if is_raw(file) || names::read_option(file, libc::SO_PROTOCOL) != IPPROTO_UDP {
            return self.deny("a protocol other than TCP and UDP between nodes", libc::ENETUNREACH);
        }
        if read_flags(call) & libc::MSG_MORE != 0 {
            return self.deny("MSG_MORE on a datagram to another node", libc::EOPNOTSUPP);
        }
        let data = read_buffers(call);
        if data.len() > internet::MAX_DATAGRAM {
            return Action::Fail(libc::EMSGSIZE);
        }
        let network = self.get_network();
        let peer = Name { own: remote, peer: SocketAddrV4::new(network.address, port) };
        network.send(kind::DATAGRAM, peer, &data);
        self.capture_segments();
        Action::Return(data.len() as i64)
    }
}

fn is_raw(file: &File) -> bool {
    names::read_option(file, libc::SO_TYPE) == libc::SOCK_RAW
}

fn is_for_many(destination: SocketAddr, own: Ipv4Addr) -> bool {
    let broadcasts = [Ipv4Addr::BROADCAST, own | Ipv4Addr::new(0, 0, 0, 255)];
    destination.ip().is_multicast() || broadcasts.iter().any(|host| destination.ip() == *host)
}

/// Returns the encoded address of a call that sends, which is empty if it has none.
pub(super) fn read_destination(call: &Call) -> Vec<u8> {
    let [_, second, _, _, fifth, sixth] = call.arguments;
    let [place, size] = match call.number {
        Sysno::sendto => [fifth, sixth],
        // A `msghdr` begins with the pointer to the address, and its length.
        Sysno::sendmsg => call.thread.read_words(second).unwrap_or([0, 0]).map(|word| word as u64),
        _ => [0, 0],
    };
    read_encoded_address(call, place, size).unwrap_or_default()
}

/// Returns where a datagram goes: to the call's address, or else to the socket's peer.
pub(super) fn find_destination(call: &Call, file: &File) -> Option<SocketAddr> {
    internet::decode(&read_destination(call)).or_else(|| internet::read_peer(file))
}
