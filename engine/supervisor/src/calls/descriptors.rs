//! System calls that may wait for a descriptor: `read`, `write`, `poll` and their relatives.
//!
//! For a `read` of an empty pipe, the supervisor keeps the thread stopped, and polls its own duplicate of the
//! descriptor. Once that is readable, it lets the kernel execute the call. If a timeout expires first, in
//! virtual time, `time_out` writes the result itself.

use std::fs::Metadata;
use std::io;
use std::os::unix::fs::{FileTypeExt, MetadataExt};

use libc::{POLLIN, POLLOUT, POLLPRI};
use syscalls::Sysno;

use super::time::{TIMESPEC, TIMEVAL, read_time, split_time};
use super::udp::is_internet_socket;
use super::{Action, MAX_TRANSFER};
use crate::clock::{MILLISECOND, NEVER, Time};
use crate::duplicates::Duplicate;
use crate::thread::{Call, Event};
use crate::{Supervisor, os};

/// /dev/random and /dev/urandom.
const RANDOM_DEVICES: [u64; 2] = [libc::makedev(1, 8), libc::makedev(1, 9)];
/// The second byte of the requests for terminals, and for the flags and the fill level of any descriptor.
const GENERIC_IOCTL_GROUP: u8 = b'T';
/// From this timeout on, a server's `epoll_pwait` ends a millisecond late. Go rounds its timeouts down
/// to milliseconds, so it would otherwise wake early, and need a second round for each timer.
const MIN_LATE_TIMEOUT: Time = 2 * MILLISECOND;
pub(super) const POLLFD_SIZE: usize = size_of::<libc::pollfd>();

impl Supervisor {
    /// Handles `read`, `recvfrom`, `accept` and the like. The random devices return seeded bytes.
    pub(super) fn read(&mut self, call: &Call) -> io::Result<Action> {
        self.threads[call.thread].back_off_count = 0;
        let Some((file, metadata)) = self.inspect(call, 0) else { return Ok(Action::Execute) };
        if metadata.file_type().is_char_device() && RANDOM_DEVICES.contains(&metadata.rdev()) {
            let buffers = list_buffers(call).into_iter();
            let sizes = buffers.map(|(address, size)| self.write_entropy(call.thread, address, size));
            return Ok(Action::Return(sizes.sum()));
        }
        if metadata.is_file() {
            self.prepare_read(call.thread, &file, &metadata);
        }
        if metadata.is_file() || self.has_signal_to_read(call, &file) {
            return Ok(Action::Execute);
        }
        if let Some(action) = self.check_tcp_read(call, &file, metadata.ino()) {
            return Ok(action);
        }
        self.read_in_parts(call, file)
    }

    pub(super) fn write(&mut self, call: &Call) -> io::Result<Action> {
        self.threads[call.thread].back_off_count = 0;
        let Some((file, metadata)) = self.inspect(call, 0) else { return Ok(Action::Execute) };
        let is_send = matches!(call.number, Sysno::sendto | Sysno::sendmsg);
        // The standard streams are not sockets, so a `send` to them is left to the kernel.
        if self.streams.is_captured(&metadata) && !is_send {
            let data = read_buffers(call);
            let size = data.len() as i64;
            self.capture(&metadata, data);
            return Ok(Action::Return(size));
        }
        if metadata.file_type().is_socket() {
            let may_be_udp = self
                .network
                .as_ref()
                .is_some_and(|network| network.sockets.get_by_inode(metadata.ino()).is_none());
            if may_be_udp && is_internet_socket(&file) {
                return Ok(self.send_datagram(call, &file));
            }
            if let Some(action) = self.send(call, &file) {
                return Ok(action);
            }
        }
        // A regular file never blocks.
        if metadata.is_file() {
            return self.modify_file(call);
        }
        self.write_in_parts(call, file)
    }

    pub(super) fn capture(&mut self, stream: &Metadata, data: Vec<u8>) {
        self.streams.capture(stream, self.clock.now(), data);
        self.has_data_at_risk |= self.streams.is_output(stream) && self.disk.has_unsynced_change();
    }

    pub(super) fn poll(&mut self, call: &Call) -> Action {
        if self.has_signal_for_signalfd(call) {
            self.count_poll(call.thread);
            return Action::Execute;
        }
        if has_invalid_count(call) {
            return Action::Execute;
        }
        let mut files = Vec::new();
        for (descriptor, events) in list_polled(call) {
            match self.threads[call.thread].duplicate(descriptor) {
                Ok(file) if !os::is_ready(&file, events) => files.push((file, events)),
                _ => {
                    // The descriptor is ready or invalid, so the call returns at once. It may do so every
                    // time, as in a loop that polls a closed pipe.
                    self.count_poll(call.thread);
                    return Action::Execute;
                }
            }
        }
        let timeout = read_timeout(call);
        let is_late = self.saves_stops() && call.number == Sysno::epoll_pwait && timeout >= MIN_LATE_TIMEOUT;
        let slack = if is_late { MILLISECOND } else { 0 };
        Action::Wait(Event::Descriptors(files), self.clock.after(timeout.saturating_add(slack)))
    }

    /// Handles `socket`, `bind` and `connect` on a machine without a simulated network.
    ///
    /// Unix sockets work like pipes. Internet sockets have timers in the kernel, so their use is noted as not
    /// simulated; merely creating one is not. Without namespaces they could reach a real network, and are
    /// refused.
    pub(super) fn use_socket(&mut self, call: &Call) -> Action {
        let family = match call.number {
            Sysno::socket => call.arguments[0] as u16,
            _ => call.thread.read_u32(call.arguments[1]).unwrap_or(0) as u16,
        };
        if !matches!(family.into(), libc::AF_INET | libc::AF_INET6 | libc::AF_PACKET) {
            Action::Execute
        } else if !self.is_isolated {
            self.allow_unsimulated(call.number.name());
            self.deny("internet sockets, since the node has no namespaces", libc::EAFNOSUPPORT)
        } else if call.number == Sysno::socket {
            Action::Execute
        } else {
            self.allow_unsimulated(call.number.name())
        }
    }

    /// Handles a call that closes descriptors. Another process may share them, after `CLONE_FILES`.
    pub(super) fn close(&self, call: &Call) -> Action {
        let [first, second, ..] = call.arguments.map(|argument| argument as u32);
        for thread in self.threads.iter().filter(|thread| thread.id == thread.process) {
            thread.duplicator.forget(match call.number {
                Sysno::close => first..=first,
                Sysno::close_range => first..=second,
                _ => second..=second,
            });
        }
        Action::Execute
    }

    pub(super) fn ioctl(&mut self, call: &Call) -> Action {
        let request = call.arguments[1] as u32;
        if (request >> 8) as u8 == GENERIC_IOCTL_GROUP {
            Action::Execute
        } else if request == libc::FS_IOC_SETFLAGS as u32 {
            // One of the flags makes a file synchronous, which the simulated disk does not model.
            self.allow_unmodelled_sync(call)
        } else {
            self.allow_unsimulated(&format!("ioctl {request:#x}"))
        }
    }

    /// Returns the file whose descriptor is the argument with this index.
    fn inspect(&self, call: &Call, index: usize) -> Option<(Duplicate, Metadata)> {
        let file = self.threads[call.thread].duplicate(call.arguments[index]).ok()?;
        let metadata = file.first_metadata().clone();
        Some((file, metadata))
    }

    /// Executes a `select` that has waited. It returns the time that is left, which must be virtual.
    pub(super) fn finish_select(&mut self, call: &Call, deadline: Time) -> io::Result<Action> {
        self.execute(call)?;
        let unit = if call.number == Sysno::select { TIMEVAL } else { TIMESPEC };
        call.thread.write_words(call.arguments[4], &split_time((deadline - self.clock.now()).max(0), unit));
        Ok(Action::Done)
    }
}

/// Completes a call for which no descriptor became ready.
pub(super) fn time_out(call: &Call) -> Action {
    match call.number {
        Sysno::poll | Sysno::ppoll => {
            let mut entries = read_pollfds(call);
            for entry in entries.as_chunks_mut::<POLLFD_SIZE>().0 {
                entry[std::mem::offset_of!(libc::pollfd, revents)..].fill(0);
            }
            call.thread.write(call.arguments[0], &entries);
        }
        Sysno::select | Sysno::pselect6 => {
            for &set in &call.arguments[1..4] {
                call.thread.write(set, &vec![0; count_selected(call).div_ceil(8)]);
            }
            call.thread.write_words(call.arguments[4], &[0, 0]); // the time that is left
        }
        Sysno::epoll_wait | Sysno::epoll_pwait | Sysno::epoll_pwait2 => {}
        _ => return Action::Fail(libc::EAGAIN), // the timeout of a socket
    }
    Action::Return(0)
}

/// Returns the flags of `recvfrom`, `sendto` or one of their variants, and 0 for any other call.
pub(super) fn read_flags(call: &Call) -> i32 {
    match call.number {
        Sysno::recvfrom | Sysno::sendto | Sysno::recvmmsg | Sysno::sendmmsg => call.arguments[3] as i32,
        Sysno::recvmsg | Sysno::sendmsg => call.arguments[2] as i32,
        _ => 0,
    }
}

/// Returns the address and the size of each buffer of `read`, `write` or one of their variants.
pub(super) fn list_buffers(call: &Call) -> Vec<(u64, u64)> {
    let [_, mut address, mut count, ..] = call.arguments;
    if matches!(call.number, Sysno::read | Sysno::write | Sysno::sendto | Sysno::recvfrom) {
        return vec![(address, count)];
    }
    if matches!(call.number, Sysno::sendmsg | Sysno::recvmsg) {
        let header = call.thread.read_words(address + std::mem::offset_of!(libc::msghdr, msg_iov) as u64);
        [address, count] = header.unwrap_or([0, 0]).map(|word| word as u64);
    }
    // `address` points to `count` iovec structures of 16 bytes, each an address and a size.
    let indices = 0..count.min(libc::UIO_MAXIOV as u64);
    let entries = indices.map_while(|index| call.thread.read_words(address + 16 * index));
    entries.map(|[address, size]| (address as u64, size as u64)).collect()
}

pub(super) fn read_buffers(call: &Call) -> Vec<u8> {
    let mut data = Vec::new();
    for (address, size) in list_buffers(call) {
        data.extend(call.thread.read(address, (size as usize).min(MAX_TRANSFER - data.len())));
    }
    data
}

pub(super) fn read_pollfds(call: &Call) -> Vec<u8> {
    call.thread.read(call.arguments[0], MAX_TRANSFER.min(call.arguments[1] as u32 as usize * POLLFD_SIZE))
}

/// Returns whether the kernel rejects the number of descriptors or events in a call of the `poll` family.
fn has_invalid_count(call: &Call) -> bool {
    match call.number {
        Sysno::select | Sysno::pselect6 => (call.arguments[0] as i32) < 0,
        Sysno::poll | Sysno::ppoll => false,
        _ => call.arguments[2] as i32 <= 0,
    }
}

/// Returns `nfds`, the number of bits in each set of a `select`.
fn count_selected(call: &Call) -> usize {
    MAX_TRANSFER.min((call.arguments[0] as i32).max(0) as usize)
}

/// Returns the descriptors that a call of the `poll` family waits for, each with its events.
pub(super) fn list_polled(call: &Call) -> Vec<(u64, i16)> {
    let mut polled = Vec::new();
    match call.number {
        Sysno::poll | Sysno::ppoll => {
            for entry in read_pollfds(call).as_chunks::<POLLFD_SIZE>().0 {
                // A `pollfd` begins with the descriptor, which is ignored if negative, and the events.
                let descriptor = i32::from_ne_bytes([entry[0], entry[1], entry[2], entry[3]]);
                if descriptor >= 0 {
                    polled.push((descriptor as u64, i16::from_ne_bytes([entry[4], entry[5]])));
                }
            }
        }
        Sysno::select | Sysno::pselect6 => {
            let count = count_selected(call);
            for (&address, events) in call.arguments[1..4].iter().zip([POLLIN, POLLOUT, POLLPRI]) {
                let set = call.thread.read(address, count.div_ceil(8));
                let members =
                    (0..count.min(8 * set.len())).filter(|index| set[index / 8] & (1 << (index % 8)) != 0);
                polled.extend(members.map(|index| (index as u64, events)));
            }
        }
        // An epoll descriptor is itself readable when it has events to report.
        _ => polled.push((call.arguments[0], POLLIN)),
    }
    polled
}

/// Returns the timeout of a call of the `poll` family, or `NEVER`.
fn read_timeout(call: &Call) -> Time {
    let milliseconds =
        |value: u64| if (value as i32) < 0 { NEVER } else { Time::from(value as i32) * MILLISECOND };
    let [_, _, third, fourth, fifth, _] = call.arguments;
    match call.number {
        Sysno::poll => milliseconds(third),
        Sysno::ppoll => read_time(call.thread, third, TIMESPEC),
        Sysno::select => read_time(call.thread, fifth, TIMEVAL),
        Sysno::pselect6 => read_time(call.thread, fifth, TIMESPEC),
        Sysno::epoll_pwait2 => read_time(call.thread, fourth, TIMESPEC),
        _ => milliseconds(fourth),
    }
}
