//! TCP and UDP between this machine and others. See docs/design/fault-testing.md#simulated-servers.
//!
//! The program's TCP sockets are Unix sockets, which have no timers. The other end of a connection to
//! another machine belongs to the supervisor, which turns what happens there into *segments*:
//!
//! ```text
//! server A <-> Unix socket <-> supervisor A <-> segments <-> supervisor B <-> Unix socket <-> server B
//! ```
//!
//! Segments to send collect in `Network::output`, and `receive` handles those that arrive. The simulation's
//! transport carries them, keeps them in order, and has TCP's timers. *Notices* have the format of segments,
//! but pass only between the transport and the supervisor.
//!
//! The supervisor's end of a connection has a `Name`, in which `own` is the other machine and `peer` is the
//! program. The parameters called `peer` hold such a name.
//!
//! ```text
//! program A   supervisor A       segment      supervisor B         program B
//! connect     `connect`          CONNECT ->   `accept`             can accept
//! writable    `receive`          <- ACCEPT    (RESET if none listens)
//! write       `Connection::send` DATA ->      `receive`, `flush`   can read
//! close       `collect_closes`   CLOSE ->     `receive`, `flush`   reads the end of the stream
//! ```
//!
//! * `names`: the Unix sockets, whose names encode addresses.
//! * `sockets`: the table of the program's TCP sockets, with their addresses and options.
//! * `connection`: the buffers and the state of one connection to another machine.
//! * `segments`: the format of segments and notices.
//! * `internet`: the kernel's own sockets, for UDP and for checking options.

pub mod connection;
pub mod internet;
pub mod names;
mod segments;
pub mod sockets;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::fs::File;
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};

use super::duplicates::Duplicate;
use super::os;
use connection::{Connection, Failure};
use names::Name;
pub use segments::{build_notice, join, kind};

pub struct Network {
    pub address: Ipv4Addr,
    /// See `Rules`.
    pub has_tcp_states: bool,
    pub connections: BTreeMap<Name, Connection>,
    /// An epoll instance that is readable if `collect_closes` may have work.
    pub closes: File,
    /// The errors that the program has yet to get. A plain `ECONNRESET` needs no entry.
    pub failures: BTreeMap<Name, Failure>,
    /// The sockets from which the datagrams of other machines come.
    datagram_sources: BTreeMap<Name, File>,
    /// The segments to send.
    pub output: Vec<u8>,
    pub sockets: sockets::Sockets,
}

impl Network {
    pub fn new(address: Ipv4Addr, is_isolated: bool) -> io::Result<Network> {
        if is_isolated {
            // The default of 10 would drop bursts.
            _ = std::fs::write("/proc/sys/net/unix/max_dgram_qlen", "512");
        } else {
            names::make_unique();
        }
        Ok(Network {
            address,
            closes: os::create_epoll()?,
            has_tcp_states: false,
            connections: BTreeMap::new(),
            failures: BTreeMap::new(),
            datagram_sources: BTreeMap::new(),
            output: Vec::new(),
            sockets: Default::default(),
        })
    }

    /// Ends the connections of a program that has been killed.
    pub fn forget_connections(&mut self) {
        if self.has_tcp_states {
            self.collect_closes();
        }
        self.connections.clear();
        self.failures.clear();
        self.datagram_sources.clear();
        self.sockets.clear();
    }

    /// Returns whether the host is another machine. They all have the first three bytes in common.
    pub fn is_remote(&self, host: Ipv4Addr) -> bool {
        host != self.address && host.octets()[..3] == self.address.octets()[..3]
    }

    /// Returns whether the host is this machine. The addresses of all machines are loopback addresses, so
    /// those of the other machines must be excluded.
    pub fn is_local(&self, host: Ipv4Addr) -> bool {
        host.is_unspecified() || (host.is_loopback() && !self.is_remote(host))
    }

    /// Binds a socket of the program. The port 0 stands for any that is free.
    pub fn bind(&mut self, socket: &File, address: SocketAddrV4) -> io::Result<()> {
        if address.port() != 0 {
            return names::bind(socket, Name::local(address));
        }
        self.sockets
            .try_ports(|_, port| names::bind(socket, Name::local(SocketAddrV4::new(*address.ip(), port))))
    }

    /// Returns the name of the supervisor's socket that stands for `destination`, as the peer of `socket`.
    ///
    /// It first binds `socket` to a free port, if it has none.
    pub fn name_peer(&mut self, socket: &File, destination: SocketAddrV4) -> io::Result<Name> {
        if names::read_own(socket).is_none() {
            let is_to_localhost = *destination.ip() == Ipv4Addr::LOCALHOST;
            let host = if is_to_localhost { Ipv4Addr::LOCALHOST } else { self.address };
            self.bind(socket, SocketAddrV4::new(host, 0))?;
        }
        let port = names::read_own(socket).map_or(0, |name| name.own.port());
        Ok(Name { own: destination, peer: SocketAddrV4::new(self.address, port) })
    }

    /// Begins to connect a stream socket to another machine. It becomes writable when that has answered.
    pub fn connect(&mut self, socket: &File, peer: Name) -> io::Result<()> {
        if self.has_tcp_states && self.connections.contains_key(&peer) {
            self.collect_closes(); // the program has reused the port of a socket that it has just closed
        }
        let mut connection = Connection::new(names::connect_to_new(socket, peer)?, peer, true);
        os::watch_for_close(&self.closes, &connection.socket)?;
        if !self.has_tcp_states {
            connection.add_filler(socket);
        }
        self.failures.remove(&peer);
        self.connections.insert(peer, connection);
        self.send(kind::CONNECT, peer, &[]);
        Ok(())
    }

    /// Applies the options of the program's socket to its connection. A new socket needs this too.
    pub fn configure(&mut self, socket: &Duplicate, peer: Name) {
        if let (Some(connection), Some(entry)) = (self.connections.get_mut(&peer), self.sockets.get(socket)) {
            connection.configure(socket, entry, &mut self.output);
            if connection.find_failure().is_some() {
                self.flush();
            }
        }
    }

    /// Returns whether the other machine has accepted. It is None if the connection was refused, or is over.
    pub fn is_established(&self, peer: Name) -> Option<bool> {
        self.connections.get(&peer).map(|connection| !connection.is_connecting)
    }

    /// Returns the supervisor's datagram socket with this name, and creates it at the first use. A datagram
    /// that is sent from it appears to the program to come from `name.own`.
    pub fn open_datagram_source(&mut self, name: Name) -> io::Result<&File> {
        Ok(match self.datagram_sources.entry(name) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => entry.insert(names::create(libc::SOCK_DGRAM, name)?),
        })
    }

    /// Appends a segment from the program to the machine for which `peer` stands.
    pub fn send(&mut self, kind: u8, peer: Name, data: &[u8]) {
        segments::append(&mut self.output, kind, peer, data);
    }

    pub fn receive(&mut self, input: &[u8]) -> io::Result<()> {
        for (segment_kind, peer, data) in segments::decode(input) {
            match (segment_kind, self.connections.get_mut(&peer)) {
                (kind::CONNECT, _) => self.accept(peer),
                (kind::DATAGRAM, _) => self.deliver_datagram(peer, data)?,
                (kind::ACCEPT, Some(connection)) => {
                    connection.is_connecting = false;
                    connection.remove_filler(self.has_tcp_states.into());
                }
                (kind::DATA, Some(connection)) => connection.unwritten.extend(data),
                (kind::ACK, Some(connection)) => {
                    let bytes = data.try_into().map(u64::from_be_bytes).map_err(io::Error::other)?;
                    connection.acknowledge(bytes, &mut self.output);
                }
                (kind::ABORT, Some(connection)) => connection.abort(data[0].into()),
                (kind::RESET, Some(connection)) if self.has_tcp_states => {
                    connection.abort(if connection.is_connecting {
                        libc::ECONNREFUSED
                    } else {
                        libc::ECONNRESET
                    });
                }
                (ending, Some(connection)) => connection.ending = Some(ending),
                (kind::DATA, None) => self.send(kind::RESET, peer, &[]),
                _ => {}
            }
        }
        Ok(())
    }

    /// Connects a socket that stands for another machine to the program's listener, and sends the answer.
    fn accept(&mut self, peer: Name) {
        self.connections.remove(&peer);
        self.failures.remove(&peer);
        let socket = names::create(libc::SOCK_STREAM, peer).and_then(|socket| {
            self.sockets.try_listener(peer, |name| names::connect(&socket, name))?;
            os::watch_for_close(&self.closes, &socket).map(|()| socket)
        });
        let answer = match socket {
            Ok(socket) => {
                self.connections.insert(peer, Connection::new(socket, peer, false));
                kind::ACCEPT
            }
            Err(error) if self.has_tcp_states && error.kind() != io::ErrorKind::ConnectionRefused => {
                kind::OVERFLOW
            }
            Err(_) => kind::RESET,
        };
        self.send(answer, peer, &[]);
    }

    /// A datagram is lost if no socket takes it.
    fn deliver_datagram(&mut self, source: Name, data: &[u8]) -> io::Result<()> {
        if self.sockets.has_real_udp {
            return internet::inject_datagram(source.own, source.peer, data);
        }
        let socket = self.open_datagram_source(source)?;
        _ = try_receivers(source.peer, |name| names::send(socket, data, Some(name)));
        Ok(())
    }

    /// Passes the data and the errors that have arrived to the program's sockets, as far as the data fits.
    pub fn flush(&mut self) {
        self.connections.retain(|peer, connection| {
            let is_open = connection.flush();
            if let Some(failure) = connection.find_failure() {
                if failure.errno != libc::ECONNRESET || failure.ends_connect {
                    self.failures.insert(*peer, failure);
                }
                return false;
            }
            if self.has_tcp_states {
                connection.update_window(&mut self.output);
            }
            is_open
        });
    }

    /// Sends CLOSE or RESET for each connection on which the program has stopped writing.
    ///
    /// The supervisor cannot determine which `close` is the last, so it polls its ends. Any event means that
    /// the program writes no more. `POLLHUP` means that both directions have ended, so the connection is
    /// removed.
    pub fn collect_closes(&mut self) {
        let mut all_events =
            names::poll(self.connections.values().map(|connection| &connection.socket)).into_iter();
        self.connections.retain(|_, connection| {
            let events = all_events.next().unwrap_or(0);
            let is_over = events & libc::POLLHUP != 0;
            if is_over && self.has_tcp_states {
                connection.release(events, &mut self.output);
            } else if events != 0 {
                connection.send_close(&mut self.output);
            }
            !is_over
        });
    }
}

/// Tries the socket that is bound to an address of this machine, and then one that is bound to all of them.
pub fn try_receivers<T>(address: SocketAddrV4, attempt: impl Fn(Name) -> io::Result<T>) -> io::Result<T> {
    let host = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST } else { *address.ip() };
    let name = |host| Name::local(SocketAddrV4::new(host, address.port()));
    attempt(name(host)).or_else(|_| attempt(name(Ipv4Addr::UNSPECIFIED)))
}
