//! The calls that create, bind and connect a server's TCP sockets, and that return their addresses.
//!
//! The kernel's TCP has timers that run in real time. So the program gets a Unix socket instead, and the
//! network's table of `Sockets` has its addresses:
//!
//! ```text
//! the server calls              the supervisor
//! socket(AF_INET6, ...)         creates a Unix socket, and an entry for it
//! bind([::]:6379)               checks that the port is free, and gives the Unix socket a unique name
//! connect([::1]:6379)           connects it to the name of the listener for that address
//! connect(127.77.0.2:6379)      begins a connection to another machine; see `connections.rs`
//! accept(...), getsockname      returns the addresses in the table
//! ```
//!
//! Machines have only IPv4 addresses for each other, which a dual-stack socket sees as `::ffff:127.77.0.2`.
//!
//! An unconnected TCP socket with the same options lets the kernel check each `bind`. Source ports come from
//! a counter, so that they repeat.

use std::io;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use syscalls::Sysno;

use super::Action;
use super::socket_options::inherit_options;
use super::sockets::{fail, read_encoded_address};
use crate::duplicates::Duplicate;
use crate::network::sockets::Socket;
use crate::network::{internet, names};
use crate::thread::Call;
use crate::{Supervisor, os};

impl Supervisor {
    pub(super) fn create_internet_socket(&mut self, call: &Call) -> io::Result<Action> {
        let [family, kind, protocol, ..] = call.arguments.map(|argument| argument as i32);
        if family == libc::AF_INET6 && internet::create(family, libc::SOCK_DGRAM, 0).is_err() {
            return Ok(self.withhold("IPv6, which this kernel lacks", libc::EAFNOSUPPORT));
        }
        match (kind & !(libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC), protocol) {
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => {}
            // It falls back to TCP, as it does if the peer lacks it.
            (libc::SOCK_STREAM, libc::IPPROTO_MPTCP) => {
                _ = self.caveats.withheld.insert("multipath TCP".into())
            }
            (_, libc::IPPROTO_SCTP) | (libc::SOCK_SEQPACKET, 0) => {
                return Ok(self.withhold("SCTP", libc::EPROTONOSUPPORT));
            }
            _ if self.is_isolated => return Ok(Action::Execute),
            // The kernel's own socket would be on the real network.
            _ => return Ok(self.deny("UDP and raw sockets, since the node has no namespaces", libc::EPERM)),
        }
        let result = self.execute(&call.with_argument(0, libc::AF_UNIX as u64).with_argument(2, 0))?;
        if let Ok(file) = self.threads[call.thread].duplicate(result as u64) {
            self.get_network().sockets.insert(&file, Socket::new(family));
        }
        Ok(Action::Return(result))
    }

    /// Returns the TCP socket whose descriptor is the first argument, with a copy of its entry.
    pub(super) fn find_tcp_socket(&self, call: &Call) -> Option<(Duplicate, Socket)> {
        let file = self.threads[call.thread].duplicate(call.arguments[0]).ok()?;
        let socket = self.network.as_ref()?.sockets.get(&file)?.clone();
        Some((file, socket))
    }

    pub(super) fn use_tcp_socket(&mut self, call: &Call, file: Duplicate, socket: Socket) -> Action {
        match call.number {
            Sysno::bind => self.bind_tcp(call, &file, socket),
            Sysno::listen => self.listen(&file, socket),
            Sysno::connect => self.connect_tcp(call, file, socket),
            Sysno::shutdown => Ok(self.shut_down(call, &file, socket)),
            Sysno::setsockopt => self.set_tcp_option(call, &file, socket),
            Sysno::getsockopt => self.get_tcp_option(call, &file, &socket),
            Sysno::getsockname => Ok(return_address(call, &socket, socket.own)),
            _ => Ok(match socket.peer.filter(|_| self.is_connected(&file)) {
                Some(peer) => return_address(call, &socket, peer),
                None => Action::Fail(libc::ENOTCONN),
            }),
        }
        .unwrap_or_else(fail)
    }

    /// Returns whether a connection has been accepted, and is not over.
    pub(super) fn is_connected(&mut self, file: &Duplicate) -> bool {
        file.read_peer()
            .is_some_and(|peer| !peer.is_remote() || self.get_network().is_established(peer) == Some(true))
    }

    fn bind_tcp(&mut self, call: &Call, file: &Duplicate, socket: Socket) -> io::Result<Action> {
        let encoded = read_encoded_address(call, call.arguments[1], call.arguments[2])?;
        internet::bind(&socket.create_probe()?, &encoded, 0)?;
        let Some(own) = internet::decode(&encoded) else { return Ok(Action::Fail(libc::EAFNOSUPPORT)) };
        if self.find_remote(own).is_some() {
            return Ok(Action::Fail(libc::EADDRNOTAVAIL));
        }
        if socket.own.port() != 0 {
            return Ok(Action::Fail(libc::EINVAL));
        }
        self.get_network().sockets.bind(file, Socket { own, ..socket })?;
        Ok(Action::Return(0))
    }

    /// Binds a socket to a free port, unless it has one.
    fn ensure_bound(&mut self, file: &Duplicate, socket: Socket) -> io::Result<Socket> {
        if socket.own.port() == 0 { self.get_network().sockets.bind(file, socket) } else { Ok(socket) }
    }

    fn listen(&mut self, file: &Duplicate, socket: Socket) -> io::Result<Action> {
        if socket.peer.is_some() {
            return Ok(Action::Fail(libc::EINVAL));
        }
        let socket = self.ensure_bound(file, socket)?;
        let sockets = &mut self.get_network().sockets;
        sockets.check_port(file, &socket)?;
        sockets.insert(file, Socket { is_listening: true, ..socket });
        Ok(Action::Execute)
    }

    fn connect_tcp(&mut self, call: &Call, file: Duplicate, socket: Socket) -> io::Result<Action> {
        let encoded = read_encoded_address(call, call.arguments[1], call.arguments[2])?;
        if encoded.len() >= 2 && internet::read_family(&encoded) == libc::AF_UNSPEC {
            return Ok(self.deny("disconnecting a TCP socket with AF_UNSPEC", libc::EINVAL));
        }
        if let Some(errno) =
            self.get_network().sockets.get_mut(&file).and_then(|entry| entry.connect_result.take())
        {
            return Ok(Action::Return(-i64::from(errno)));
        }
        match file.read_peer() {
            Some(peer) if peer.is_remote() => return self.repeat_connect(call, file, socket, peer),
            None if !socket.is_listening => {}
            _ => return Ok(Action::Fail(libc::EISCONN)),
        }
        let Some(mut destination) = internet::decode(&encoded) else { return Ok(Action::Fail(libc::EINVAL)) };
        if internet::read_family(&encoded) != socket.family {
            return Ok(Action::Fail(libc::EAFNOSUPPORT));
        }
        if self.note_unreachable(destination) {
            return Ok(Action::Fail(libc::ENETUNREACH));
        }
        let source = self.choose_source(destination);
        if destination.ip().is_unspecified() {
            destination.set_ip(source);
        }
        let mut socket = self.ensure_bound(&file, socket)?;
        if socket.covers(source) {
            socket.own.set_ip(source);
        } else if socket.own.is_ipv4() != source.is_ipv4() {
            return Ok(Action::Fail(libc::ENETUNREACH));
        }
        socket.peer = Some(destination);
        if let Some(remote) = self.find_remote(destination) {
            let network = self.get_network();
            let peer = network.name_peer(&file, remote);
            network.sockets.insert(&file, socket);
            return self.connect_to_peer(call, file, peer);
        }
        self.connect_locally(call, &file, socket, destination)
    }

    fn choose_source(&mut self, destination: SocketAddr) -> IpAddr {
        let own = self.get_network().address;
        match destination.ip() {
            IpAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
            host if host == own || self.find_remote(destination).is_some() => own.into(),
            _ => Ipv4Addr::LOCALHOST.into(),
        }
    }

    /// Connects within the machine. The result is known at once, but only a blocking call returns it.
    fn connect_locally(
        &mut self,
        call: &Call,
        file: &Duplicate,
        socket: Socket,
        destination: SocketAddr,
    ) -> io::Result<Action> {
        let sockets = &mut self.get_network().sockets;
        let listener = sockets.find_listener(destination, socket.own.port());
        let errno = match listener.map(|name| names::connect(file, name)) {
            Some(Ok(())) => {
                sockets.insert(file, socket);
                0
            }
            // The accept queue is full. Linux would drop the SYN, and send it again.
            Some(Err(error)) if error.kind() == io::ErrorKind::WouldBlock => {
                return Ok(if os::is_blocking(file) {
                    self.retry_later(call)
                } else {
                    self.deny("a pending connection to a full accept queue of the same node", libc::EAGAIN)
                });
            }
            _ => libc::ECONNREFUSED,
        };
        if os::is_blocking(file) {
            return Ok(Action::Return(-i64::from(errno)));
        }
        sockets.set_connect_result(file, errno);
        if errno != 0 {
            self.trap_all_polls(call)?;
        }
        // An edge-triggered `epoll` needs a new event. Setting the size of the send buffer causes one.
        let size = names::read_option(file, libc::SO_SNDBUF) / 2; // the kernel doubles it
        internet::set_option(file, libc::SOL_SOCKET, libc::SO_SNDBUF, &size.to_ne_bytes())?;
        Ok(Action::Fail(libc::EINPROGRESS))
    }

    /// Returns the error of a refused `connect` within the machine, if no call has reported it yet.
    pub(super) fn take_refusal(&mut self, file: &Duplicate) -> Option<i32> {
        let result = &mut self.get_network().sockets.get_mut(file)?.connect_result;
        if *result == Some(libc::ECONNREFUSED) { result.replace(libc::ECONNABORTED) } else { None }
    }

    /// Executes an `accept` that no longer blocks, and adds the new socket to the table.
    pub(super) fn accept_tcp(&mut self, call: &Call, listener: Socket) -> io::Result<()> {
        let room = call.thread.read(call.arguments[2], 4); // the kernel overwrites it
        let result = self.execute(call)?;
        if result < 0 {
            return Ok(());
        }
        let file = self.threads[call.thread].duplicate(result as u64)?;
        let sockets = &mut self.get_network().sockets;
        let mut socket = Socket { settings: listener.settings, ..Socket::new(listener.family) };
        match file.read_peer() {
            Some(name) if name.is_remote() => {
                (socket.own, socket.peer) = (name.peer.into(), Some(name.own.into()));
            }
            Some(name) => sockets.pair_with_client(&file, &mut socket, name),
            None => {}
        }
        inherit_options(&file, &socket);
        if let Some(peer) = socket.peer.filter(|_| call.arguments[1] != 0) {
            call.thread.write(call.arguments[2], &room);
            return_address(call, &socket, peer);
        }
        sockets.insert(&file, socket);
        self.configure_connection(&file);
        Ok(())
    }
}

/// Writes an address to the call's second argument, as far as it fits, and its length to the third.
fn return_address(call: &Call, socket: &Socket, address: SocketAddr) -> Action {
    let [_, place, size_place, ..] = call.arguments;
    let Some(room) = call.thread.read_u32(size_place) else { return Action::Fail(libc::EFAULT) };
    let encoded = internet::encode(socket.family, address);
    call.thread.write(place, &encoded[..encoded.len().min(room as usize)]);
    call.thread.write(size_place, &(encoded.len() as u32).to_ne_bytes());
    Action::Return(0)
}
