//! The kernel's own internet sockets, as the supervisor uses them, and the layout of their addresses.

use std::fs::File;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr, SocketAddrV4};
use std::os::fd::{AsRawFd, FromRawFd};

use super::names::check;

const IPV4_SIZE: usize = size_of::<libc::sockaddr_in>();
const IPV6_SIZE: usize = size_of::<libc::sockaddr_in6>();
/// An IPv6 address may lack its last field, the scope.
const MIN_IPV6_SIZE: usize = IPV6_SIZE - 4;
/// The sizes of the headers of IPv4 and UDP.
const HEADER_SIZES: usize = 20 + 8;
pub const MAX_DATAGRAM: usize = u16::MAX as usize - HEADER_SIZES;

/// Reads a `sockaddr_in` or a `sockaddr_in6`. `::ffff:1.2.3.4` becomes the IPv4 address that it stands for.
pub fn decode(bytes: &[u8]) -> Option<SocketAddr> {
    let host: IpAddr = match read_family(bytes) {
        libc::AF_INET if bytes.len() >= IPV4_SIZE => (*bytes[4..].first_chunk::<4>()?).into(),
        libc::AF_INET6 if bytes.len() >= MIN_IPV6_SIZE => (*bytes[8..].first_chunk::<16>()?).into(),
        _ => return None,
    };
    Some(SocketAddr::new(host.to_canonical(), u16::from_be_bytes([bytes[2], bytes[3]])))
}

pub fn read_family(address: &[u8]) -> i32 {
    address.first_chunk().map_or(libc::AF_UNSPEC, |bytes| u16::from_ne_bytes(*bytes).into())
}

/// Returns an address in the form for a socket of this family.
pub fn encode(family: i32, address: SocketAddr) -> Vec<u8> {
    let head = [(family as u16).to_ne_bytes(), address.port().to_be_bytes()].concat();
    let host = match address.ip() {
        IpAddr::V4(host) if family == libc::AF_INET => return [&head[..], &host.octets(), &[0; 8]].concat(),
        IpAddr::V4(host) => host.to_ipv6_mapped(),
        IpAddr::V6(host) => host,
    };
    [&head[..], &[0; 4], &host.octets(), &[0; 4]].concat()
}

/// Returns `0.0.0.0:0` or `[::]:0`.
pub fn any_address(family: i32) -> SocketAddr {
    if family == libc::AF_INET { ([0u8; 4], 0).into() } else { ([0u8; 16], 0).into() }
}

pub fn create(family: i32, kind: i32, protocol: i32) -> io::Result<File> {
    // SAFETY: the call takes no pointer, and returns a new descriptor.
    unsafe {
        let descriptor = check(libc::socket(family, kind | libc::SOCK_CLOEXEC, protocol) as isize)?;
        Ok(File::from_raw_fd(descriptor as i32))
    }
}

/// Binds to an encoded address, with another port.
pub fn bind(socket: &File, address: &[u8], port: u16) -> io::Result<()> {
    let mut address = address.to_vec();
    if let Some(field) = address.get_mut(2..4) {
        field.copy_from_slice(&port.to_be_bytes());
    }
    // SAFETY: the pointer is to that many bytes.
    check(unsafe { libc::bind(socket.as_raw_fd(), address.as_ptr().cast(), address.len() as u32) } as isize)
        .map(drop)
}

pub fn read_own(socket: &File) -> Option<SocketAddr> {
    read_address(socket, libc::getsockname)
}

pub fn read_peer(socket: &File) -> Option<SocketAddr> {
    read_address(socket, libc::getpeername)
}

fn read_address(
    socket: &File,
    call: unsafe extern "C" fn(i32, *mut libc::sockaddr, *mut u32) -> i32,
) -> Option<SocketAddr> {
    let (mut bytes, mut size) = ([0u8; IPV6_SIZE], IPV6_SIZE as u32);
    // SAFETY: the pointers are to a buffer and its size.
    unsafe { call(socket.as_raw_fd(), bytes.as_mut_ptr().cast(), &mut size) };
    decode(&bytes)
}

/// The value must hold no pointer into another process.
pub fn set_option(socket: &File, level: i32, option: i32, value: &[u8]) -> io::Result<()> {
    let (descriptor, size) = (socket.as_raw_fd(), value.len() as u32);
    // SAFETY: the pointer is to that many bytes, which the kernel only reads.
    check(unsafe { libc::setsockopt(descriptor, level, option, value.as_ptr().cast(), size) } as isize)
        .map(drop)
}

/// Returns at most `size` bytes of an option.
pub fn get_option(socket: &File, level: i32, option: i32, size: usize) -> io::Result<Vec<u8>> {
    let (descriptor, mut value, mut size) = (socket.as_raw_fd(), vec![0u8; size], size as u32);
    // SAFETY: the pointers are to a buffer and its size. The buffer is zeroed, so it holds no further
    // pointer.
    check(
        unsafe { libc::getsockopt(descriptor, level, option, value.as_mut_ptr().cast(), &mut size) } as isize
    )?;
    value.truncate(size as usize);
    Ok(value)
}

/// Makes the first of the UDP sockets that share this one's port get all datagrams. The kernel would choose
/// by a hash with a random key.
pub fn prefer_first_receiver(socket: &File) -> io::Result<()> {
    let mut return_zero = libc::sock_filter { code: libc::BPF_RET as u16, jt: 0, jf: 0, k: 0 };
    let program = [1, &raw mut return_zero as u64].map(u64::to_ne_bytes); // a `sock_fprog`
    set_option(socket, libc::SOL_SOCKET, libc::SO_ATTACH_REUSEPORT_CBPF, program.as_flattened())
}

/// Sends a UDP datagram to this machine, as if it came from `source`.
pub fn inject_datagram(source: SocketAddrV4, destination: SocketAddrV4, data: &[u8]) -> io::Result<()> {
    let socket = create(libc::AF_INET, libc::SOCK_RAW, libc::IPPROTO_RAW)
        .map_err(|error| io::Error::other(format!("UDP between nodes needs a raw socket: {error}")))?;
    // The kernel fills in the length and the checksum of the IP header. That of UDP is optional.
    let ip_header = [0x45, 0, 0, 0, 0, 0, 0, 0, 64, libc::IPPROTO_UDP as u8, 0, 0];
    let hosts = [source, destination].map(|address| address.ip().octets());
    let udp_header = [source.port(), destination.port(), (8 + data.len()) as u16, 0].map(u16::to_be_bytes);
    let packet = [&ip_header, hosts.as_flattened(), udp_header.as_flattened(), data].concat();
    _ = send_to(&socket, &packet, &encode(libc::AF_INET, destination.into())); // a datagram may be lost
    Ok(())
}

/// Sends to an encoded address without waiting, or to the peer if that is empty.
pub fn send_to(socket: &File, data: &[u8], address: &[u8]) -> io::Result<usize> {
    let (descriptor, size) = (socket.as_raw_fd(), address.len() as u32);
    let address = if address.is_empty() { std::ptr::null() } else { address.as_ptr().cast() };
    // SAFETY: each pointer is to as many bytes as is passed with it.
    check(unsafe {
        libc::sendto(descriptor, data.as_ptr().cast(), data.len(), libc::MSG_DONTWAIT, address, size)
    })
}

/// Adds the machine's address to the loopback interface. Programs then find it among the interfaces, and the
/// kernel chooses it as the source of a datagram to another machine.
pub fn add_to_loopback(host: Ipv4Addr) -> io::Result<()> {
    let socket = create(libc::AF_INET, libc::SOCK_DGRAM, 0)?;
    for (request, host) in [(libc::SIOCSIFADDR, host), (libc::SIOCSIFNETMASK, [255, 255, 255, 0].into())] {
        let mut fields = [0u8; size_of::<libc::ifreq>()];
        fields[..4].copy_from_slice(b"lo:1");
        fields[libc::IFNAMSIZ..][..IPV4_SIZE].copy_from_slice(&encode(libc::AF_INET, (host, 0).into()));
        // SAFETY: the pointer is to as many bytes as an `ifreq` has.
        check(unsafe { libc::ioctl(socket.as_raw_fd(), request as _, fields.as_ptr()) } as isize)?;
    }
    Ok(())
}
