//! The options of a server's TCP sockets.
//!
//! The program's socket is a Unix socket, which lacks most of them. So each is stored in the socket's entry,
//! and a real TCP socket, its *probe*, checks the values and reads them back. Options that only tune the
//! speed, such as `TCP_NODELAY`, have no further effect.

use std::io;

use libc::{IPPROTO_TCP, SOL_SOCKET};

use super::Action;
use crate::Supervisor;
use crate::duplicates::Duplicate;
use crate::network::internet;
use crate::network::names::Name;
use crate::network::sockets::{Setting, Socket};
use crate::thread::Call;

/// The options of `SOL_SOCKET` that are also set on the Unix socket, where they have the same effect.
const SHARED_OPTIONS: [i32; 5] =
    [libc::SO_RCVTIMEO, libc::SO_SNDTIMEO, libc::SO_SNDBUF, libc::SO_OOBINLINE, libc::SO_PEEK_OFF];
/// These replace the rules of iptables, arptables and ebtables. Their values hold pointers.
const FIREWALL_OPTIONS: [i32; 4] = [64, 96, 128, 129];
/// No option has a longer value.
const MAX_VALUE_SIZE: usize = 4096;
// The first field of `TCP_INFO`.
const ESTABLISHED: u8 = 1;
const LISTENING: u8 = 10;

impl Supervisor {
    pub(super) fn set_tcp_option(
        &mut self,
        call: &Call,
        file: &Duplicate,
        mut socket: Socket,
    ) -> io::Result<Action> {
        let [_, level, option, place, size, _] = call.arguments;
        let Ok(size) = usize::try_from(size as i32) else { return Ok(Action::Fail(libc::EINVAL)) };
        let value = call.thread.read(place, size.min(MAX_VALUE_SIZE));
        if value.len() < size.min(MAX_VALUE_SIZE) {
            return Ok(Action::Fail(libc::EFAULT));
        }
        let setting = Setting { level: level as i32, option: option as i32, value };
        match (setting.level, setting.option) {
            (SOL_SOCKET, libc::SO_ZEROCOPY) => return Ok(self.withhold("SO_ZEROCOPY", libc::ENOPROTOOPT)),
            (IPPROTO_TCP, libc::TCP_ULP) => return Ok(self.withhold("TLS in the kernel", libc::ENOENT)),
            (IPPROTO_TCP, libc::TCP_REPAIR) => return Ok(self.withhold("TCP_REPAIR", libc::EPERM)),
            (SOL_SOCKET, libc::SO_ATTACH_FILTER | libc::SO_ATTACH_BPF)
            | (SOL_SOCKET, libc::SO_ATTACH_REUSEPORT_CBPF | libc::SO_ATTACH_REUSEPORT_EBPF) => {
                return Ok(self.deny("a BPF program on a TCP socket", libc::ENOPROTOOPT));
            }
            (libc::IPPROTO_IP | libc::IPPROTO_IPV6, option) if FIREWALL_OPTIONS.contains(&option) => {
                return Ok(self.withhold("setting the firewall", libc::EPERM));
            }
            _ => {}
        }
        self.get_network().sockets.check_setting(&socket, &setting)?;
        share_option(file, &setting);
        socket.store(setting);
        if socket.read_option(SOL_SOCKET, libc::SO_RCVLOWAT) > Some(1) {
            self.caveats.denials.insert("the effect of SO_RCVLOWAT".to_owned());
        }
        self.get_network().sockets.insert(file, socket);
        self.configure_connection(file);
        Ok(Action::Return(0))
    }

    pub(super) fn get_tcp_option(
        &mut self,
        call: &Call,
        file: &Duplicate,
        socket: &Socket,
    ) -> io::Result<Action> {
        let [_, level, option, place, size_place, _] = call.arguments;
        let (level, option) = (level as i32, option as i32);
        let Some(size) = call.thread.read_u32(size_place) else { return Ok(Action::Fail(libc::EFAULT)) };
        let Ok(size) = usize::try_from(size as i32) else { return Ok(Action::Fail(libc::EINVAL)) };
        let mut value = match (level, option) {
            (SOL_SOCKET, libc::SO_ERROR) if file.read_peer().is_some_and(Name::is_remote) => {
                self.take_error(file).to_ne_bytes().to_vec()
            }
            (SOL_SOCKET, libc::SO_ERROR) if socket.peer.is_none() => {
                self.take_refusal(file).unwrap_or(0).to_ne_bytes().to_vec()
            }
            (SOL_SOCKET, libc::SO_ERROR | libc::SO_ACCEPTCONN) => return Ok(Action::Execute),
            _ => internet::get_option(&socket.create_probe()?, level, option, size.min(MAX_VALUE_SIZE))?,
        };
        value.truncate(size);
        if let (IPPROTO_TCP, libc::TCP_INFO, Some(state)) = (level, option, value.first_mut()) {
            self.caveats.withheld.insert("the statistics of TCP_INFO".to_owned());
            if socket.is_listening {
                *state = LISTENING;
            } else if self.is_connected(file) {
                *state = ESTABLISHED;
            }
        }
        call.thread.write(place, &value);
        call.thread.write(size_place, &(value.len() as u32).to_ne_bytes());
        Ok(Action::Return(0))
    }
}

/// Gives an accepted socket the options of its listener, which a Unix socket does not inherit.
pub(super) fn inherit_options(file: &Duplicate, socket: &Socket) {
    socket.settings.iter().for_each(|setting| share_option(file, setting));
}

fn share_option(file: &Duplicate, setting: &Setting) {
    if setting.level == SOL_SOCKET && SHARED_OPTIONS.contains(&setting.option) {
        _ = internet::set_option(file, setting.level, setting.option, &setting.value);
    }
}
