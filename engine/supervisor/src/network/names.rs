//! Unix sockets that stand for TCP sockets, and their abstract names.
//!
//! A name is a `sockaddr_un` of 16 bytes. That is the length of a `sockaddr_in`, so the kernel writes no more
//! than the program expects:
//!
//! ```text
//! AF_UNIX (2 bytes) | 0 | TAG | own port (2) | own host (4) | peer's port (2) | peer's host (4)
//! ```
//!
//! The 0 makes the name abstract. For each connection to another machine, the supervisor has a socket that
//! stands for the remote end. Suppose that the program connects from 10.0.0.1:4000 to 10.0.0.2:5432:
//!
//! ```text
//! socket             own              peer
//! the program's      0.0.0.0:4000     0.0.0.0:N, where N makes the name unique
//! the supervisor's   10.0.0.2:5432    10.0.0.1:4000
//! ```
//!
//! Several connections may go to 10.0.0.2:5432, so the supervisor's sockets need `peer` for unique names.
//!
//! Without a network namespace, all machines share the abstract names. Each then appends a suffix of its own.

use std::fs::File;
use std::hash::{BuildHasher, RandomState};
use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};
use std::os::fd::AsRawFd;
use std::sync::OnceLock;
use std::time::SystemTime;

use crate::os;

const ADDRESS_SIZE: usize = size_of::<libc::sockaddr_in>();
/// The first byte after the 0. It is not ASCII, unlike the abstract names that programs choose.
const TAG: u8 = 0xd5;
const SUFFIX_SIZE: usize = size_of::<u64>();
static SUFFIX: OnceLock<[u8; SUFFIX_SIZE]> = OnceLock::new();

/// Makes the names of this process differ from those of all others. Call it before the first is used.
pub fn make_unique() {
    SUFFIX.get_or_init(|| RandomState::new().hash_one((std::process::id(), SystemTime::now())).to_ne_bytes());
}

fn get_suffix() -> &'static [u8] {
    SUFFIX.get().map_or(&[], |suffix| suffix)
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Name {
    pub own: SocketAddrV4,
    pub peer: SocketAddrV4,
}

impl Name {
    /// Returns the name for a socket of the program whose address is in the table of `Sockets`. The number
    /// makes it unique.
    pub fn numbered(port: u16, number: u16) -> Name {
        let [own, peer] = [port, number].map(|port| SocketAddrV4::new(Ipv4Addr::UNSPECIFIED, port));
        Name { own, peer }
    }

    /// Returns whether the socket is one of the supervisor, which stands for another machine.
    pub fn is_remote(self) -> bool {
        !self.peer.ip().is_unspecified()
    }

    /// Reads a `sockaddr_un`.
    pub fn decode(bytes: &[u8]) -> Option<Name> {
        let bytes = bytes.strip_suffix(get_suffix())?;
        let is_name = bytes.len() == ADDRESS_SIZE && bytes[..4] == [libc::AF_UNIX as u8, 0, 0, TAG];
        is_name.then(|| Name { own: decode_address(&bytes[4..]), peer: decode_address(&bytes[10..]) })
    }

    fn encode(self) -> Vec<u8> {
        let addresses = [self.own, self.peer].map(encode_address);
        [&[libc::AF_UNIX as u8, 0, 0, TAG], addresses.as_flattened(), get_suffix()].concat()
    }
}

/// Returns the port and the host, in the order of a `sockaddr_in`.
pub fn encode_address(address: SocketAddrV4) -> [u8; 6] {
    let ([p, q], [a, b, c, d]) = (address.port().to_be_bytes(), address.ip().octets());
    [p, q, a, b, c, d]
}

pub fn decode_address(bytes: &[u8]) -> SocketAddrV4 {
    let host = Ipv4Addr::new(bytes[2], bytes[3], bytes[4], bytes[5]);
    SocketAddrV4::new(host, u16::from_be_bytes([bytes[0], bytes[1]]))
}

/// Turns -1 into an error. Unlike `os::check`, it keeps `errno`, which may be passed on to the program.
pub fn check(result: isize) -> io::Result<usize> {
    usize::try_from(result).map_err(|_| io::Error::last_os_error())
}

// SAFETY, for all blocks below: each pointer is to a live value of the size that is passed with it.

/// Returns a socket of the supervisor, which never blocks.
pub fn create(name: Name) -> io::Result<File> {
    let kind = libc::SOCK_STREAM | libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
    let socket = unsafe { os::own("socket", libc::socket(libc::AF_UNIX, kind, 0))? };
    bind(&socket, name).map(|()| socket)
}

/// Returns whether an open stream socket was bound with this name.
pub fn is_taken(name: Name) -> bool {
    create(name).is_err()
}

pub fn bind(socket: &File, name: Name) -> io::Result<()> {
    let bytes = name.encode();
    check(unsafe { libc::bind(socket.as_raw_fd(), bytes.as_ptr().cast(), bytes.len() as u32) } as isize)
        .map(drop)
}

/// Connects without waiting, even if the program has made the socket a blocking one.
pub fn connect(socket: &File, name: Name) -> io::Result<()> {
    let (bytes, descriptor) = (name.encode(), socket.as_raw_fd());
    os::without_blocking(socket, || {
        check(unsafe { libc::connect(descriptor, bytes.as_ptr().cast(), bytes.len() as u32) } as isize)
            .map(drop)
    })
}

/// Connects a stream socket to a new socket of the supervisor that has this name, and returns the new one.
pub fn connect_to_new(socket: &File, name: Name) -> io::Result<File> {
    let listener = create(name)?;
    let (descriptor, none) = (listener.as_raw_fd(), std::ptr::null_mut());
    check(unsafe { libc::listen(descriptor, 1) } as isize)?;
    connect(socket, name)?;
    let flags = libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC;
    unsafe { os::own("accept4", libc::accept4(descriptor, none, none.cast(), flags)) }
}

/// Sends as much as fits.
pub fn send(socket: &File, data: &[u8]) -> io::Result<usize> {
    let flags = libc::MSG_DONTWAIT | libc::MSG_NOSIGNAL;
    check(unsafe { libc::send(socket.as_raw_fd(), data.as_ptr().cast(), data.len(), flags) })
}

pub fn shut_down_writing(socket: &File) {
    unsafe { libc::shutdown(socket.as_raw_fd(), libc::SHUT_WR) };
}

pub fn read_own(socket: &File) -> Option<Name> {
    read(socket, libc::getsockname)
}

pub fn read_peer(socket: &File) -> Option<Name> {
    read(socket, libc::getpeername)
}

/// Returns the name that `getsockname` or `getpeername` gives, if it is one of these names.
fn read(
    socket: &File,
    call: unsafe extern "C" fn(i32, *mut libc::sockaddr, *mut u32) -> i32,
) -> Option<Name> {
    let (mut bytes, mut size) = ([0u8; ADDRESS_SIZE + SUFFIX_SIZE], (ADDRESS_SIZE + SUFFIX_SIZE) as u32);
    unsafe { call(socket.as_raw_fd(), bytes.as_mut_ptr().cast(), &mut size) };
    Name::decode(bytes.get(..size as usize)?)
}

/// Returns an integer option of the level `SOL_SOCKET`, or 0 if the file is no socket.
pub fn read_option(socket: &File, option: i32) -> i32 {
    let (mut value, mut size) = (0i32, 4);
    unsafe {
        libc::getsockopt(socket.as_raw_fd(), libc::SOL_SOCKET, option, (&raw mut value).cast(), &mut size)
    };
    value
}

/// Returns the pending events of each socket, such as `POLLHUP`.
pub fn poll<'a>(sockets: impl Iterator<Item = &'a File>) -> Vec<i16> {
    let mut entries: Vec<_> = sockets.map(|socket| os::poll_entry(socket, libc::POLLRDHUP)).collect();
    os::poll(&mut entries);
    entries.iter().map(|entry| entry.revents).collect()
}
