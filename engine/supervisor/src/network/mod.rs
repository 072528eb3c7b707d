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
    pub connections: BTreeMap<Name, Connection>,
    /// An epoll instance that is readable if `collect_closes` may have work.
    pub closes: File,
    /// The errors that the program has yet to get. A plain `ECONNRESET` needs no entry.
    pub failures: BTreeMap<Name, Failure>,
    /// The segments to send.
    pub output: Vec<u8>,
    pub sockets: sockets::Sockets,
}

impl Network {
    pub fn new(address: Ipv4Addr, is_isolated: bool) -> io::Result<Network> {
        if is_isolated {
            // A new namespace lets a Unix socket queue only 10 datagrams, whereas systemd's hosts allow 512.
            _ = std::fs::write("/proc/sys/net/unix/max_dgram_qlen", "512");
        } else {
            names::make_unique();
        }
        Ok(Network {
            address,
            closes: os::create_epoll()?,
            connections: BTreeMap::new(),
            failures: BTreeMap::new(),
            output: Vec::new(),
            sockets: Default::default(),
        })
    }

    /// Ends the connections of a program that has been killed.
    pub fn forget_connections(&mut self) {
        self.collect_closes();
        self.connections.clear();
        self.failures.clear();
        self.sockets.clear();
    }

    /// Returns whether the host is another machine. They all have the first three bytes in common.
    pub fn is_remote(&self, host: Ipv4Addr) -> bool {
        host != self.address && host.octets()[..3] == self.address.octets()[..3]
    }

    /// Returns the name of the supervisor's socket that stands for `destination`, as the peer of `socket`.
    pub fn name_peer(&self, socket: &File, destination: SocketAddrV4) -> Name {
        let port = names::read_own(socket).map_or(0, |name| name.own.port());
        Name { own: destination, peer: SocketAddrV4::new(self.address, port) }
    }

    /// Begins to connect a stream socket to another machine. It becomes writable when that has answered.
    pub fn connect(&mut self, socket: &File, peer: Name) -> io::Result<()> {
        if self.connections.contains_key(&peer) {
            self.collect_closes(); // the program has reused the port of a socket that it has just closed
        }
        let connection = Connection::new(names::connect_to_new(socket, peer)?, peer, true);
        os::watch_for_close(&self.closes, &connection.socket)?;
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
                    connection.remove_filler(1);
                }
                (kind::DATA, Some(connection)) => connection.unwritten.extend(data),
                (kind::ACK, Some(connection)) => {
                    let bytes = data.try_into().map(u64::from_be_bytes).map_err(io::Error::other)?;
                    connection.acknowledge(bytes, &mut self.output);
                }
                (kind::ABORT, Some(connection)) => connection.abort(data[0].into()),
                (kind::RESET, Some(connection)) => {
                    connection.abort(if connection.is_connecting {
                        libc::ECONNREFUSED
                    } else {
                        libc::ECONNRESET
                    });
                }
                (kind::CLOSE, Some(connection)) => connection.has_pending_close = true,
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
        let socket = names::create(peer).and_then(|socket| {
            let listener = self.sockets.find_listener(peer.peer.into(), peer.own.port());
            names::connect(&socket, listener.ok_or(io::ErrorKind::ConnectionRefused)?)?;
            os::watch_for_close(&self.closes, &socket).map(|()| socket)
        });
        let answer = match socket {
            Ok(socket) => {
                self.connections.insert(peer, Connection::new(socket, peer, false));
                kind::ACCEPT
            }
            Err(error) if error.kind() != io::ErrorKind::ConnectionRefused => kind::OVERFLOW,
            Err(_) => kind::RESET,
        };
        self.send(answer, peer, &[]);
    }

    /// A datagram is lost if no socket takes it.
    fn deliver_datagram(&mut self, source: Name, data: &[u8]) -> io::Result<()> {
        if self.sockets.has_udp { internet::inject_datagram(source.own, source.peer, data) } else { Ok(()) }
    }

    /// Passes the data and the errors that have arrived to the program's sockets, as far as the data fits.
    pub fn flush(&mut self) {
        self.connections.retain(|peer, connection| {
            connection.flush();
            if let Some(failure) = connection.find_failure() {
                if failure.errno != libc::ECONNRESET || failure.ends_connect {
                    self.failures.insert(*peer, failure);
                }
                return false;
            }
            connection.update_window(&mut self.output);
            true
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
            if is_over {
                connection.release(events, &mut self.output);
            } else if events != 0 {
                connection.send_close(&mut self.output);
            }
            !is_over
        });
    }
}
