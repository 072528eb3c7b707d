//! A server's sockets under the rules before `has_linux_calls`, by which plans of release 0.4.0 replay.
//!
//! There is no IPv6, and options are ignored. Each TCP or UDP socket is a Unix socket, whose `Name` is its
//! address.

use std::io;
use std::net::{Ipv4Addr, SocketAddrV4};

use syscalls::Sysno;

use super::Action;
use super::sockets::fail;
use crate::Supervisor;
use crate::duplicates::Duplicate;
use crate::network::names::{self, ADDRESS_SIZE, Name};
use crate::network::try_receivers;
use crate::thread::Call;

impl Supervisor {
    /// Returns None for a call that does not concern sockets.
    pub(super) fn dispatch_early_call(&mut self, call: &Call) -> io::Result<Option<Action>> {
        use Sysno::*;
        let [first, second, third, ..] = call.arguments;
        Ok(Some(match call.number {
            socket if first as i32 == libc::AF_INET => {
                // The third argument is the protocol, such as TCP, which must be 0 for a Unix socket.
                let unix = call.with_argument(0, libc::AF_UNIX as u64).with_argument(2, 0);
                Action::Return(self.execute(&unix)?)
            }
            socket if first as i32 == libc::AF_INET6 => Action::Fail(libc::EAFNOSUPPORT),
            bind | connect => {
                match (self.threads[call.thread].duplicate(first), read_address(call, second)) {
                    (Ok(file), Some(address)) if call.number == bind => {
                        self.bind(&file, address).unwrap_or_else(fail)
                    }
                    (Ok(file), Some(address)) => self.connect(file, address).unwrap_or_else(fail),
                    _ => Action::Execute,
                }
            }
            getsockname | getpeername => Action::Execute,
            // A Unix socket does not have the options of TCP and IP, so they are accepted and ignored.
            setsockopt if second as i32 != libc::SOL_SOCKET || third as i32 == libc::SO_REUSEPORT => {
                Action::Return(0)
            }
            setsockopt => Action::Execute,
            getsockopt => self.read_option(call),
            _ => return Ok(None),
        }))
    }

    fn bind(&mut self, socket: &Duplicate, address: SocketAddrV4) -> io::Result<Action> {
        let network = self.get_network();
        if !network.is_local(*address.ip()) {
            return Ok(Action::Fail(libc::EADDRNOTAVAIL));
        }
        network.bind(socket, address).map(|()| Action::Return(0))
    }

    fn connect(&mut self, socket: Duplicate, address: SocketAddrV4) -> io::Result<Action> {
        let network = self.get_network();
        let is_remote = network.is_remote(*address.ip());
        if !is_remote && !network.is_local(*address.ip()) {
            return Ok(Action::Fail(libc::ENETUNREACH));
        }
        let peer = network.name_peer(&socket, address)?;
        if is_datagram(&socket) {
            // Unlike UDP, a Unix socket can connect only to a socket that exists. So if this machine has no
            // receiver at the address, the supervisor creates a socket that stands for it.
            if is_remote || try_receivers(address, |name| names::connect(&socket, name)).is_err() {
                network.open_datagram_source(peer)?;
                names::connect(&socket, peer)?;
            }
            return Ok(Action::Return(0));
        }
        // A stream socket that has a peer is calling `connect` for the second time.
        if let Some(peer) = names::read_peer(&socket) {
            return Ok(if peer.is_remote() { self.connect_again(peer) } else { Action::Fail(libc::EISCONN) });
        }
        if !is_remote {
            return try_receivers(address, |name| names::connect(&socket, name)).map(|()| Action::Return(0));
        }
        self.connect_to_remote(socket, peer)
    }

    /// Handles `getsockopt`. All options of TCP and IP read as zero.
    fn read_option(&mut self, call: &Call) -> Action {
        let [descriptor, level, option, value, size, _] = call.arguments;
        if level as i32 != libc::SOL_SOCKET {
            call.thread.write(value, &vec![0; call.thread.read_u32(size).unwrap_or(0).min(1024) as usize]);
            return Action::Return(0);
        }
        let Ok(socket) = self.threads[call.thread].duplicate(descriptor) else { return Action::Execute };
        let result = match option as i32 {
            libc::SO_ERROR if names::read_peer(&socket).is_some_and(Name::is_remote) => {
                self.take_error(&socket)
            }
            libc::SO_DOMAIN if names::read_own(&socket).is_some() => libc::AF_INET,
            _ => return Action::Execute,
        };
        call.thread.write(value, &result.to_ne_bytes());
        call.thread.write(size, &4u32.to_ne_bytes());
        Action::Return(0)
    }

    /// Lets the kernel execute a call that no longer blocks, and translates the address that it returns.
    pub(super) fn execute_early_call(&mut self, call: &Call) -> io::Result<()> {
        let [descriptor, second, third, _, fifth, sixth] = call.arguments;
        // Where the kernel will write an address, and where its length. 0 if the call returns none.
        let (address, size) = match call.number {
            Sysno::accept | Sysno::accept4 | Sysno::getsockname | Sysno::getpeername => (second, third),
            Sysno::recvfrom => (fifth, sixth),
            // A `msghdr` begins with the pointer to the address, and has its length at offset 8.
            Sysno::recvmsg => (call.thread.read_words(second).unwrap_or([0])[0] as u64, second + 8),
            // A blocking `connect` to another machine has waited for the answer.
            Sysno::connect if read_address(call, second).is_some() => {
                self.finish_connect(call);
                return Ok(());
            }
            _ => (0, 0),
        };
        // Without room for a whole address, there is nothing to translate. A name has the same size as a
        // `sockaddr_in`, so a returned address of any other size is not a name.
        if address == 0 || call.thread.read_u32(size) < Some(ADDRESS_SIZE as u32) {
            return self.run_to_next_stop(call.thread);
        }
        if self.execute(call)? < 0 || call.thread.read_u32(size) != Some(ADDRESS_SIZE as u32) {
            return Ok(());
        }
        if let Some(Name { mut own, .. }) = Name::decode(&call.thread.read(address, ADDRESS_SIZE)) {
            // A connected TCP socket has a definite address, even if it was bound to 0.0.0.0, but a Unix
            // socket keeps its name. So 0.0.0.0 is replaced: by 127.0.0.1 if the other end has that address,
            // and otherwise by this machine's address. Without another end, it stays.
            if own.ip().is_unspecified() {
                let socket = self.threads[call.thread].duplicate(descriptor)?;
                let is_own = call.number == Sysno::getsockname;
                let other_end = if is_own { names::read_peer(&socket) } else { names::read_own(&socket) };
                match other_end.map(|name| *name.own.ip()) {
                    Some(Ipv4Addr::LOCALHOST) => own.set_ip(Ipv4Addr::LOCALHOST),
                    Some(_) => own.set_ip(self.get_network().address),
                    None => {}
                }
            }
            // A `sockaddr_in`: the family, the port and the host, and padding.
            let bytes = [&[libc::AF_INET as u8, 0][..], &names::encode_address(own), &[0; 8]].concat();
            call.thread.write(address, &bytes);
        }
        Ok(())
    }
}

pub(super) fn is_datagram(socket: &Duplicate) -> bool {
    names::read_option(socket, libc::SO_TYPE) == libc::SOCK_DGRAM
}

/// Returns the `sockaddr_in` at this place in the thread's memory, if there is one.
pub(super) fn read_address(call: &Call, place: u64) -> Option<SocketAddrV4> {
    let bytes = call.thread.read_words::<1>(place)?[0].to_ne_bytes();
    (bytes[..2] == [libc::AF_INET as u8, 0]).then(|| names::decode_address(&bytes[2..]))
}
