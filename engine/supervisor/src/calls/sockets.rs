//! The calls that are different for a real server, whose machine has a simulated `network`.
//!
//! `dispatch_for_server` sees each call first, and passes those on internet sockets to `tcp.rs` or `udp.rs`.
//! Each call that the kernel is to execute then goes through `execute_for_server`.

use std::io;
use std::net::{SocketAddr, SocketAddrV4};

use syscalls::Sysno;

use super::Action;
use super::udp::is_internet_socket;
use crate::Supervisor;
use crate::network::Network;
use crate::thread::Call;

impl Supervisor {
    /// Returns None for a call that is handled as on any other machine.
    pub(super) fn dispatch_for_server(&mut self, call: &Call) -> io::Result<Option<Action>> {
        use Sysno::*;
        Ok(Some(match call.number {
            // Other machines would see the segment, and it would outlast the run.
            shmget if !self.is_isolated => {
                self.deny("System V shared memory, since the node has no namespaces", libc::EPERM)
            }
            shmget | shmat | shmdt | shmctl => Action::Execute, // the machine has its own namespace for them
            setuid | setgid | setreuid | setregid | setgroups => Action::Execute,
            socket if matches!(call.arguments[0] as i32, libc::AF_INET | libc::AF_INET6) => {
                self.create_internet_socket(call)?
            }
            bind | listen | connect | shutdown | getsockname | getpeername | setsockopt | getsockopt => {
                let Ok(file) = self.threads[call.thread].duplicate(call.arguments[0]) else {
                    return Ok(Some(Action::Execute));
                };
                match self.get_network().sockets.get(&file).cloned() {
                    Some(entry) => self.use_tcp_socket(call, file, entry),
                    None if is_internet_socket(&file) => self.use_udp_socket(call, &file)?,
                    None if call.number == connect => return Ok(None),
                    None => Action::Execute,
                }
            }
            _ => return Ok(None),
        }))
    }

    pub(super) fn get_network(&mut self) -> &mut Network {
        self.network.as_mut().expect("only a machine with a network handles these calls")
    }

    /// Returns the address if it is that of another machine.
    pub(super) fn find_remote(&mut self, address: SocketAddr) -> Option<SocketAddrV4> {
        match address {
            SocketAddr::V4(address) if self.get_network().is_remote(*address.ip()) => Some(address),
            _ => None,
        }
    }

    /// Returns whether an address is outside the simulated network, and if so, names it in the report. A real
    /// host may have no route there either.
    pub(super) fn note_unreachable(&mut self, address: SocketAddr) -> bool {
        let is_outside = !(address.ip().is_loopback() || address.ip().is_unspecified());
        if is_outside {
            self.caveats.withheld.insert(format!("a route to {}", address.ip()));
        }
        is_outside
    }

    /// Lets the kernel execute a call that no longer blocks, and corrects the address that it returns.
    pub(super) fn execute_for_server(&mut self, call: &Call) -> io::Result<()> {
        let [_, second, _, _, fifth, sixth] = call.arguments;
        // Where a call that receives has the length of the sender's address. In a `msghdr`, that follows the
        // pointer to the address.
        let size_place = match call.number {
            Sysno::recvfrom if fifth != 0 => sixth,
            Sysno::recvmsg if call.thread.read_words(second).is_some_and(|[place]| place != 0) => second + 8,
            Sysno::accept | Sysno::accept4 => 0,
            Sysno::poll | Sysno::ppoll | Sysno::epoll_wait | Sysno::epoll_pwait | Sysno::epoll_pwait2 => {
                return self.execute_poll(call);
            }
            _ => return self.run_to_next_stop(call.thread),
        };
        let Some((_, socket)) = self.find_tcp_socket(call) else { return self.run_to_next_stop(call.thread) };
        match call.number {
            Sysno::accept | Sysno::accept4 => self.accept_tcp(call, socket)?,
            _ if self.execute(call)? >= 0 => call.thread.write(size_place, &[0; 4]), // TCP names no sender
            _ => {}
        }
        Ok(())
    }
}

/// Reads a `sockaddr` from the thread's memory. It is empty for a null pointer.
pub(super) fn read_encoded_address(call: &Call, place: u64, size: u64) -> io::Result<Vec<u8>> {
    let size = size as u32 as usize;
    if size > size_of::<libc::sockaddr_storage>() {
        return Err(io::Error::from_raw_os_error(libc::EINVAL));
    }
    Ok(call.thread.read(place, size))
}

pub(super) fn fail(error: io::Error) -> Action {
    Action::Fail(error.raw_os_error().unwrap_or(libc::EMFILE))
}
