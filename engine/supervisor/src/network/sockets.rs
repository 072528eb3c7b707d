//! The table of the program's TCP sockets: the addresses and options that their Unix sockets cannot hold.
//!
//! The supervisor does not see every `close`, so entries stay until the program ends. A socket that was bound is
//! still open if its `Name` is taken.

use std::collections::{BTreeMap, HashSet};
use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::ops::Range;
use std::os::unix::fs::MetadataExt;

use super::connection::{MAX_SEND_BUFFER, MIN_SEND_BUFFER};
use super::internet;
use super::names::{self, Name};
use crate::duplicates::Duplicate;

pub const EPHEMERAL_PORTS: Range<u16> = 32768..61000;

/// The arguments of a successful `setsockopt`.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Setting {
    pub level: i32,
    pub option: i32,
    pub value: Vec<u8>,
}

#[derive(Clone)]
pub struct Socket {
    /// `AF_INET` or `AF_INET6`. A socket of the second kind can have IPv4 addresses too.
    pub family: i32,
    pub own: SocketAddr,
    pub peer: Option<SocketAddr>,
    pub is_listening: bool,
    /// Whether it has been shut down for writing, or its connection has been reset.
    pub has_stopped_writing: bool,
    /// Whether its `connect` to another machine has failed, and the program has got the error.
    pub may_reconnect: bool,
    /// The `errno`, or 0, of the next `connect`, after one within the machine has returned `EINPROGRESS`.
    pub connect_result: Option<i32>,
    /// The inode of the other end of a connection within the machine, once that is accepted.
    pub partner: Option<u64>,
    /// The latest of each option, in the order in which they were set.
    pub settings: Vec<Setting>,
}

impl Socket {
    pub fn new(family: i32) -> Socket {
        let own = internet::any_address(family);
        Socket {
            family,
            own,
            peer: None,
            is_listening: false,
            has_stopped_writing: false,
            may_reconnect: false,
            connect_result: None,
            partner: None,
            settings: Vec::new(),
        }
    }

    /// Returns an unconnected socket of the kernel with the same family and options. With it, the kernel
    /// checks the arguments of a call, and supplies the defaults and the rounding of options.
    pub fn create_probe(&self) -> io::Result<File> {
        let probe = internet::create(self.family, libc::SOCK_STREAM, 0)?;
        for setting in &self.settings {
            _ = internet::set_option(&probe, setting.level, setting.option, &setting.value);
        }
        Ok(probe)
    }

    /// Returns whether its `connect` within the machine was refused, and no call has reported that yet.
    pub fn is_refused(&self) -> bool {
        self.connect_result == Some(libc::ECONNREFUSED)
    }

    pub fn store(&mut self, setting: Setting) {
        self.settings.retain(|old| (old.level, old.option) != (setting.level, setting.option));
        self.settings.push(setting);
    }

    /// Returns an integer option, if the program has set it.
    pub fn read_option(&self, level: i32, option: i32) -> Option<i32> {
        self.read_field(level, option, 0)
    }

    /// Returns the effect of `SO_SNDBUF` or `SO_RCVBUF`. Linux doubles the value, for its own bookkeeping.
    pub fn read_buffer_size(&self, option: i32) -> Option<usize> {
        let size = self.read_option(libc::SOL_SOCKET, option)?;
        Some((2 * size as u32 as usize).clamp(MIN_SEND_BUFFER, MAX_SEND_BUFFER))
    }

    /// Returns the seconds of `SO_LINGER`, if it is on.
    pub fn read_linger(&self) -> Option<i32> {
        self.read_field(libc::SOL_SOCKET, libc::SO_LINGER, 1).filter(|_| self.has_flag(libc::SO_LINGER))
    }

    fn read_field(&self, level: i32, option: i32, index: usize) -> Option<i32> {
        let setting =
            self.settings.iter().find(|setting| (setting.level, setting.option) == (level, option))?;
        setting.value.get(4 * index..)?.first_chunk().copied().map(i32::from_ne_bytes)
    }

    /// Returns whether an option of `SOL_SOCKET` is on.
    pub fn has_flag(&self, option: i32) -> bool {
        self.read_option(libc::SOL_SOCKET, option).is_some_and(|value| value != 0)
    }

    /// Returns whether its own address is `host`, or a wildcard that includes it.
    pub fn covers(&self, host: IpAddr) -> bool {
        let is_dual_stack = || self.read_option(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY).unwrap_or(0) == 0;
        match self.own.ip() {
            own if !own.is_unspecified() => own == host,
            IpAddr::V4(_) => host.is_ipv4(),
            IpAddr::V6(_) => host.is_ipv6() || is_dual_stack(),
        }
    }

    /// Returns whether it cannot have the same port as `other`.
    fn conflicts_with(&self, other: &Socket) -> bool {
        let both_have = |option| self.has_flag(option) && other.has_flag(option);
        let may_share =
            both_have(libc::SO_REUSEPORT) || (both_have(libc::SO_REUSEADDR) && !other.is_listening);
        !may_share && (self.covers(other.own.ip()) || other.covers(self.own.ip()))
    }
}

#[derive(Default)]
pub struct Sockets {
    /// By the inode of the Unix socket.
    entries: BTreeMap<u64, Socket>,
    /// The name and the inode of each socket that was bound, by port.
    ports: BTreeMap<u16, Vec<(Name, u64)>>,
    /// The name and the inode of each socket that may still be open and refused.
    refused: Vec<(Name, u64)>,
    /// The family, the earlier options and the new one, for each success of `check_setting`.
    valid_settings: HashSet<(i32, Vec<Setting>, Setting)>,
    /// The number of names so far. It makes those of sockets with the same address differ.
    name_count: u16,
    /// The last ephemeral port. It survives a restart, so that a new connection is not taken for an old one.
    last_port: u16,
    /// Whether the machine can use UDP, which needs a network namespace.
    pub has_udp: bool,
}

impl Sockets {
    /// Gives the machine's network namespace this address, unless it has it already.
    pub fn start(&mut self, host: Ipv4Addr) -> io::Result<()> {
        if std::mem::replace(&mut self.has_udp, true) { Ok(()) } else { internet::add_to_loopback(host) }
    }

    pub fn clear(&mut self) {
        *self = Sockets { last_port: self.last_port, has_udp: self.has_udp, ..Sockets::default() };
    }

    pub fn insert(&mut self, file: &Duplicate, socket: Socket) {
        self.entries.insert(identify(file), socket);
    }

    pub fn get(&self, file: &Duplicate) -> Option<&Socket> {
        self.get_by_inode(identify(file))
    }

    pub fn get_by_inode(&self, inode: u64) -> Option<&Socket> {
        self.entries.get(&inode)
    }

    pub fn get_mut(&mut self, file: &Duplicate) -> Option<&mut Socket> {
        self.entries.get_mut(&identify(file))
    }

    /// Fails if the kernel rejects a further option of a socket. Most connections have the same options.
    pub fn check_setting(&mut self, socket: &Socket, setting: &Setting) -> io::Result<()> {
        let key = (socket.family, socket.settings.clone(), setting.clone());
        if !self.valid_settings.contains(&key) {
            internet::set_option(&socket.create_probe()?, setting.level, setting.option, &setting.value)?;
            self.valid_settings.insert(key);
        }
        Ok(())
    }

    pub fn set_connect_result(&mut self, file: &Duplicate, errno: i32) {
        let Some(socket) = self.get_mut(file) else { return };
        socket.connect_result = Some(errno);
        if socket.is_refused() {
            self.refused.extend(names::read_own(file).map(|name| (name, identify(file))));
        }
    }

    /// Returns the inodes of the open sockets that are refused.
    pub fn list_refused(&mut self) -> Vec<u64> {
        self.refused.retain(|(name, inode)| self.entries[inode].is_refused() && names::is_taken(*name));
        self.refused.iter().map(|(_, inode)| *inode).collect()
    }

    pub fn find_partner(&self, socket: &Socket) -> Option<&Socket> {
        self.entries.get(&socket.partner?)
    }

    /// Makes an accepted socket the other end of the one that was bound with this name, which may be closed.
    pub fn pair_with_client(&mut self, file: &Duplicate, socket: &mut Socket, name: Name) {
        socket.partner =
            self.list_bound(name.own.port()).filter(|bound| bound.0 == name).last().map(|bound| bound.1);
        if let Some(client) = socket.partner.and_then(|inode| self.entries.get_mut(&inode)) {
            (socket.own, socket.peer) = (client.peer.unwrap_or(socket.own), Some(client.own));
            client.partner = Some(identify(file));
        }
    }

    /// Calls `bind` with one ephemeral port after another, until one is free. They come from a counter, and
    /// so are the same in each run.
    pub fn try_ports<T>(&mut self, mut bind: impl FnMut(&mut Self, u16) -> io::Result<T>) -> io::Result<T> {
        for _ in EPHEMERAL_PORTS {
            let next = self.last_port + 1;
            self.last_port = if EPHEMERAL_PORTS.contains(&next) { next } else { EPHEMERAL_PORTS.start };
            match bind(self, self.last_port) {
                Err(error) if error.kind() == io::ErrorKind::AddrInUse => {}
                result => return result,
            }
        }
        Err(io::Error::from_raw_os_error(libc::EADDRINUSE))
    }

    /// Binds a socket to `socket.own`, and returns its new entry. The port 0 stands for any that is free.
    pub fn bind(&mut self, file: &Duplicate, mut socket: Socket) -> io::Result<Socket> {
        if socket.own.port() == 0 {
            return self.try_ports(|sockets, port| {
                if sockets.list_bound(port).any(|(name, ..)| names::is_taken(name)) {
                    return Err(io::Error::from_raw_os_error(libc::EADDRINUSE));
                }
                socket.own.set_port(port);
                sockets.bind(file, socket.clone())
            });
        }
        self.check_port(file, &socket)?;
        self.name_count = self.name_count.wrapping_add(1);
        let name = Name::numbered(socket.own.port(), self.name_count);
        names::bind(file, name)?;
        self.ports.entry(socket.own.port()).or_default().push((name, identify(file)));
        self.insert(file, socket.clone());
        Ok(socket)
    }

    /// Fails if another open socket keeps this one from binding to its address, or from listening there.
    pub fn check_port(&self, file: &Duplicate, socket: &Socket) -> io::Result<()> {
        let own_inode = identify(file);
        let mut others = self.list_bound(socket.own.port()).filter(|(_, inode, _)| *inode != own_inode);
        if others.any(|(name, _, other)| socket.conflicts_with(other) && names::is_taken(name)) {
            return Err(io::Error::from_raw_os_error(libc::EADDRINUSE));
        }
        Ok(())
    }

    fn list_bound(&self, port: u16) -> impl Iterator<Item = (Name, u64, &Socket)> {
        let bound = self.ports.get(&port).into_iter().flatten();
        bound.map(|(name, inode)| (*name, *inode, &self.entries[inode]))
    }

    /// Returns the listener that gets a connection to `destination`, as Linux chooses it: one with that very
    /// address comes before a wildcard, and those that share an address get connections by their source port.
    pub fn find_listener(&self, destination: SocketAddr, source_port: u16) -> Option<Name> {
        let mut listeners: Vec<_> = self
            .list_bound(destination.port())
            .filter(|(name, _, socket)| {
                socket.is_listening && socket.covers(destination.ip()) && names::is_taken(*name)
            })
            .map(|(name, _, socket)| (socket.own.ip().is_unspecified(), name))
            .collect();
        let best = listeners.iter().map(|(is_wildcard, _)| *is_wildcard).min()?;
        listeners.retain(|(is_wildcard, _)| *is_wildcard == best);
        Some(listeners[usize::from(source_port) % listeners.len()].1)
    }
}

fn identify(file: &Duplicate) -> u64 {
    file.first_metadata().ino()
}
