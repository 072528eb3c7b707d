//! TCP and UDP between this machine and others. See docs/design/simulated-servers.md.
//!
//! The program's internet sockets are Unix sockets, which have no timers. The other end of a connection to
//! another machine belongs to the supervisor, which turns what happens there into *segments*:
//!
//! ```text
//! server A <-> Unix socket <-> supervisor A <-> segments <-> supervisor B <-> Unix socket <-> server B
//! ```
//!
//! Segments to send collect in `Network::output`, and `receive` handles those that arrive. The simulation
//! carries them, and delivers those of a connection once each, and in order.
//!
//! A Unix socket connects at once, but a TCP socket must not become writable before its peer has accepted. So
//! `connect` fills the socket's send buffer with *filler*, which is removed when ACCEPT arrives.
//!
//! The *supervisor* is the process that traces one server, the *program*, and handles its system calls. Each
//! Unix socket has a `Name`, which holds two internet addresses. For a socket of the program, `own` is the
//! address to which the program has bound it, and `peer` is unset (`Name::local`). A socket of the supervisor
//! *stands for* another machine: `own` is that machine's address, and `peer` is the program's. The parameters
//! called `peer` hold such a name, because that socket is the peer of the program's socket. So `peer.own` is
//! the other machine, and `peer.peer` is the program.
//!
//! One connection from A to B goes as follows:
//!
//! ```text
//! program A   supervisor A               segment      supervisor B             program B
//! connect     `connect` adds filler      CONNECT ->   `accept`                 can accept
//! writable    `receive` removes filler   <- ACCEPT    (RESET if none listens)
//! write       `send`                     DATA ->      `receive`, `flush`       can read
//! close       `collect_closes`           CLOSE ->     `receive`, `flush`       reads the end of the stream
//! ```
//!
//! The supervisor's scheduler calls `flush` before it chooses a thread to run, and `collect_closes` when no
//! thread is ready.

pub mod internet;
pub mod names;
pub mod sockets;

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, Read};
use std::net::{Ipv4Addr, SocketAddrV4};
use std::ops::Range;

use super::os;
use names::Name;

const EPHEMERAL_PORTS: Range<u16> = 32768..61000;
/// A segment has its kind, its source and destination, and the size of the data that follows.
const HEADER_SIZE: usize = 1 + 6 + 6 + 4;

/// The kinds of segments, as in `simulation/servers/segments.py`.
pub mod kind {
    pub const CONNECT: u8 = 0;
    pub const ACCEPT: u8 = 1;
    pub const DATA: u8 = 2;
    pub const CLOSE: u8 = 3;
    pub const RESET: u8 = 4;
    pub const DATAGRAM: u8 = 5;
}

/// The supervisor's end of a connection.
struct Connection {
    socket: File,
    /// The bytes that keep the program's socket from being writable until the other machine accepts.
    filler: usize,
    /// The data for which the program's socket has no space yet.
    unwritten: VecDeque<u8>,
    /// The `CLOSE` or `RESET` that follows that data.
    ending: Option<u8>,
    /// Whether the other machine has been sent the `CLOSE` for the program's end.
    has_sent_close: bool,
}

impl Connection {
    fn new(socket: File, filler: usize) -> Connection {
        Connection { socket, filler, unwritten: VecDeque::new(), ending: None, has_sent_close: false }
    }

    /// Passes on what has arrived. Returns false if the connection is over.
    fn flush(&mut self) -> bool {
        if !self.unwritten.is_empty() {
            match names::send(&self.socket, self.unwritten.make_contiguous(), None) {
                Ok(count) => drop(self.unwritten.drain(..count)),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(_) => self.unwritten.clear(), // the program has closed it, which `collect_closes` reports
            }
        }
        // The ending takes effect after all data. RESET ends the connection. CLOSE ends only this direction,
        // so the program can still write.
        match self.ending.take_if(|_| self.unwritten.is_empty()) {
            Some(kind::RESET) => return false,
            Some(_) => names::shut_down_writing(&self.socket),
            None => {}
        }
        true
    }
}

pub struct Network {
    pub address: Ipv4Addr,
    /// The last ephemeral port. It survives a restart, so that a new connection is not taken for an old one.
    last_port: u16,
    /// By the name of the supervisor's end, in which `own` is the other machine and `peer` is the program.
    connections: BTreeMap<Name, Connection>,
    /// The sockets from which the datagrams of other machines come.
    datagram_sources: BTreeMap<Name, File>,
    /// The segments to send.
    pub output: Vec<u8>,
    pub sockets: sockets::Sockets,
}

impl Network {
    pub fn new(address: Ipv4Addr) -> Network {
        _ = std::fs::write("/proc/sys/net/unix/max_dgram_qlen", "512"); // the default of 10 would drop bursts
        Network {
            address,
            last_port: EPHEMERAL_PORTS.end,
            connections: BTreeMap::new(),
            datagram_sources: BTreeMap::new(),
            output: Vec::new(),
            sockets: Default::default(),
        }
    }

    /// Drops all connections without sending a segment. It is called when the program is killed.
    pub fn forget_connections(&mut self) {
        self.connections.clear();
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
        for _ in EPHEMERAL_PORTS {
            let next = self.last_port + 1;
            self.last_port = if EPHEMERAL_PORTS.contains(&next) { next } else { EPHEMERAL_PORTS.start };
            match names::bind(socket, Name::local(SocketAddrV4::new(*address.ip(), self.last_port))) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                result => return result,
            }
        }
        Err(io::Error::from_raw_os_error(libc::EADDRINUSE))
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
        let (own_end, mut filler) = (names::connect_to_new(socket, peer)?, 0);
        while os::is_ready(socket, libc::POLLOUT) {
            filler += names::send(socket, &[0; 1 << 14], None)?;
        }
        self.connections.insert(peer, Connection::new(own_end, filler));
        self.send(kind::CONNECT, peer, &[]);
        Ok(())
    }

    /// Returns whether the other machine has accepted. It is None if the connection was refused, or is over.
    pub fn is_established(&self, peer: Name) -> Option<bool> {
        self.connections.get(&peer).map(|connection| connection.filler == 0)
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
        self.output.push(kind);
        self.output.extend([peer.peer, peer.own].map(names::encode_address).as_flattened());
        self.output.extend((data.len() as u32).to_be_bytes());
        self.output.extend(data);
    }

    /// Handles segments of other machines.
    pub fn receive(&mut self, mut input: &[u8]) -> io::Result<()> {
        while let Some((header, rest)) = input.split_first_chunk::<HEADER_SIZE>() {
            let peer =
                Name { own: names::decode_address(&header[1..]), peer: names::decode_address(&header[7..]) };
            let size = u32::from_be_bytes([header[13], header[14], header[15], header[16]]);
            let data;
            (data, input) = rest.split_at(size as usize);
            // A segment of an unknown connection is dropped. If it has data, the sender gets RESET, as in
            // TCP. In a known connection, `ending` is one of the remaining kinds, CLOSE or RESET.
            match (header[0], self.connections.get_mut(&peer)) {
                (kind::CONNECT, _) => self.accept(peer),
                (kind::DATAGRAM, _) => self.deliver_datagram(peer, data)?,
                (kind::ACCEPT, Some(connection)) => {
                    let mut filler = vec![0; std::mem::take(&mut connection.filler)];
                    (&connection.socket).read_exact(&mut filler)?;
                }
                (kind::DATA, Some(connection)) => connection.unwritten.extend(data),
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
        let socket = names::create(libc::SOCK_STREAM, peer).and_then(|socket| {
            self.sockets.try_listener(peer, |name| names::connect(&socket, name)).map(|()| socket)
        });
        self.send(if socket.is_ok() { kind::ACCEPT } else { kind::RESET }, peer, &[]);
        if let Ok(socket) = socket {
            self.connections.insert(peer, Connection::new(socket, 0));
        }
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

    /// Passes the data that has arrived to the program's sockets, as far as it fits.
    pub fn flush(&mut self) {
        self.connections.retain(|_, connection| connection.flush());
    }

    /// Sends CLOSE for each connection on which the program has stopped writing.
    ///
    /// The supervisor does not intercept `close`, so it polls its own ends instead. Any event means that the
    /// program writes no more. `POLLHUP` means that both directions have ended, so the connection is removed.
    pub fn collect_closes(&mut self) {
        let events = names::poll(self.connections.values().map(|connection| &connection.socket));
        let closed = self.connections.keys().zip(events).filter(|(_, events)| *events != 0);
        for (peer, events) in closed.map(|(peer, events)| (*peer, events)).collect::<Vec<_>>() {
            let connection = self.connections.get_mut(&peer).expect("it was just polled");
            if !std::mem::replace(&mut connection.has_sent_close, true) {
                self.send(kind::CLOSE, peer, &[]);
            }
            if events & libc::POLLHUP != 0 {
                self.connections.remove(&peer);
            }
        }
    }
}

/// Tries the socket that is bound to an address of this machine, and then one that is bound to all of them.
pub fn try_receivers<T>(address: SocketAddrV4, attempt: impl Fn(Name) -> io::Result<T>) -> io::Result<T> {
    let host = if address.ip().is_unspecified() { Ipv4Addr::LOCALHOST } else { *address.ip() };
    let name = |host| Name::local(SocketAddrV4::new(host, address.port()));
    attempt(name(host)).or_else(|_| attempt(name(Ipv4Addr::UNSPECIFIED)))
}
