//! Blocking reads and writes of pipes and sockets, which may have to wait again after some of their bytes.
//!
//! Suppose that a thread writes 1 MB to a socket that has room for 200 kB:
//!
//! 1. The kernel executes the call without blocking, and takes 200 kB, with any control messages.
//! 2. The thread waits in `Event::Transfer`. Whenever there is room, the supervisor writes more on its behalf.
//! 3. The call returns 1 MB. After a signal, a timeout or an error, it returns the count so far.
//!
//! A read with `MSG_WAITALL` is completed in the same way.

use std::fs::File;
use std::io::{self, Read, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileTypeExt;

use libc::{POLLIN, POLLOUT};
use syscalls::Sysno;

use super::Action;
use super::descriptors::{list_buffers, read_flags};
use super::udp::read_destination;
use crate::clock::{MILLISECOND, NEVER, Time};
use crate::duplicates::Duplicate;
use crate::network::names::{self, Name};
use crate::thread::{Call, Event};
use crate::{Supervisor, os};

/// A write of this size fits into any pipe or socket that `poll` reports as writable.
const SMALL_WRITE: usize = 2048;
/// The most bytes that the supervisor copies at once.
pub(super) const PART_SIZE: usize = 1 << 18;
/// How often a call is repeated if `poll` cannot show when it would succeed.
const RETRY_INTERVAL: Time = 5 * MILLISECOND;

impl Supervisor {
    pub(super) fn read_in_parts(&mut self, call: &Call, file: Duplicate) -> io::Result<Action> {
        if !os::is_ready(&file, POLLIN) {
            if may_block(call, &file) && waits_for_input(call, &file) {
                return Ok(self.wait_for_transfer(file, POLLIN, 0));
            }
            self.count_poll(call.thread);
            return Ok(Action::Execute);
        }
        let flags = read_flags(call);
        let is_partial = flags & libc::MSG_WAITALL != 0
            && may_block(call, &file)
            && is_stream(&file)
            && !os::is_ready(&file, libc::POLLRDHUP)
            && count_queued(&file, libc::FIONREAD) < count_bytes(call);
        if !is_partial {
            return Ok(Action::Execute);
        }
        if flags & libc::MSG_PEEK != 0 {
            return Ok(self.retry_later(call));
        }
        Ok(match self.execute_without_blocking(call, &file)? {
            count @ 1.. => self.wait_for_transfer(file, POLLIN, count as usize),
            _ => Action::Done,
        })
    }

    /// Handles `write` and the like, for a file that is not regular and stays within the machine.
    pub(super) fn write_in_parts(&mut self, call: &Call, file: Duplicate) -> io::Result<Action> {
        if read_flags(call) & libc::MSG_FASTOPEN != 0 && self.find_tcp_socket(call).is_some() {
            return Ok(self.withhold("TCP Fast Open", libc::EOPNOTSUPP));
        }
        let (size, may_block) = (count_bytes(call), may_block(call, &file));
        if let Some(action) = self.check_tcp_write(&file, size) {
            return Ok(action);
        }
        let has_destination = !read_destination(call).is_empty();
        let is_ready = os::is_ready(&file, POLLOUT);
        if !is_ready && !has_room(&file) {
            if may_block && size > 0 && !has_access_mode(&file, libc::O_RDONLY) {
                return Ok(self.wait_for_transfer(file, POLLOUT, 0));
            }
            self.count_poll(call.thread);
            return Ok(Action::Execute);
        }
        if !has_destination && (!may_block || (is_ready && size <= SMALL_WRITE)) {
            return Ok(Action::Execute);
        }
        let result = if has_destination && self.find_tcp_socket(call).is_some() {
            self.execute_without_destination(call, &file)?
        } else {
            self.execute_without_blocking(call, &file)?
        };
        Ok(match usize::try_from(result) {
            // The receiver of a datagram has too many.
            _ if may_block && result == -i64::from(libc::EAGAIN) => self.retry_later(call),
            Ok(count @ 1..) if may_block && count < size => self.wait_for_transfer(file, POLLOUT, count),
            _ if has_destination => Action::Return(result), // this restores its arguments
            _ => Action::Done,
        })
    }

    pub(super) fn is_unix_socket(&self, call: &Call) -> bool {
        let file = self.threads[call.thread].duplicate(call.arguments[0]);
        file.is_ok_and(|file| names::read_option(&file, libc::SO_DOMAIN) == libc::AF_UNIX)
    }

    /// Handles `connect` for a Unix socket, which waits while the listener's queue is full.
    pub(super) fn connect_unix(&mut self, call: &Call) -> io::Result<Action> {
        let file = self.threads[call.thread].duplicate(call.arguments[0])?;
        let is_full = self.execute_without_blocking(call, &file)? == -i64::from(libc::EAGAIN);
        Ok(if is_full && os::is_blocking(&file) { self.retry_later(call) } else { Action::Done })
    }

    /// TCP ignores the address in a call that sends, whereas a Unix socket rejects it.
    fn execute_without_destination(&mut self, call: &Call, file: &Duplicate) -> io::Result<i64> {
        if call.number == Sysno::sendto {
            return self.execute_without_blocking(&call.with_argument(4, 0).with_argument(5, 0), file);
        }
        let place = call.arguments[1] + std::mem::offset_of!(libc::msghdr, msg_namelen) as u64;
        let original = call.thread.read(place, 4);
        call.thread.write(place, &[0; 4]);
        let result = self.execute_without_blocking(call, file);
        call.thread.write(place, &original);
        result
    }

    /// Continues a call whose file has become ready, and that has transferred `done` bytes before.
    pub(super) fn continue_transfer(
        &mut self,
        call: &Call,
        file: Duplicate,
        mut done: usize,
    ) -> io::Result<Action> {
        if done == 0 {
            drop(file);
            return self.dispatch(call);
        }
        if call.number == Sysno::sendfile {
            return self.send_file(call, file, done);
        }
        let is_read = matches!(call.number, Sysno::recvfrom | Sysno::recvmsg);
        while let Some((address, size)) = find_next_part(call, done) {
            let result = if is_read {
                read_part(call, &file, address, size)
            } else if os::is_ready(&file, 0) && is_remote(&file) {
                break; // the connection's error is for the next call
            } else if is_remote(&file) {
                self.write_bytes(&file, &call.thread.read(address, size))
            } else {
                write_without_blocking(&file, &call.thread.read(address, size))
            };
            match result {
                Ok(count @ 1..) => done += count,
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {
                    return Ok(self.wait_for_transfer(file, if is_read { POLLIN } else { POLLOUT }, done));
                }
                _ => break,
            }
        }
        Ok(Action::Return(done as i64))
    }

    /// Ends a call that a signal has interrupted before its first byte.
    pub(super) fn interrupt_transfer(
        &mut self,
        call: &Call,
        file: Duplicate,
        events: i16,
        deadline: Time,
    ) -> io::Result<Action> {
        if events == POLLIN || !is_remote(&file) {
            return Ok(Action::Execute); // it returns at once, and the kernel knows whether to restart it
        }
        if deadline == NEVER { self.interrupt_restartably(call) } else { Ok(Action::Fail(libc::EINTR)) }
    }

    /// Waits until the file is ready, at most for the timeout of a socket.
    pub(super) fn wait_for_transfer(&self, file: Duplicate, events: i16, done: usize) -> Action {
        let option = if events == POLLIN { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
        let timeout = os::read_socket_timeout(&file, option).unwrap_or(NEVER);
        Action::Wait(Event::Transfer { file, events, done }, self.clock.after(timeout))
    }

    pub(super) fn retry_later(&self, call: &Call) -> Action {
        call.rewind();
        Action::Wait(Event::Retry, self.clock.after(RETRY_INTERVAL))
    }

    pub(super) fn execute_without_blocking(&mut self, call: &Call, file: &Duplicate) -> io::Result<i64> {
        os::without_blocking(file, || self.execute(call))
    }
}

pub(super) fn write_without_blocking(mut file: &File, data: &[u8]) -> io::Result<usize> {
    os::without_blocking(file, || file.write(data))
}

/// Moves the bytes that have arrived into the thread's memory. A pending error stays for the next call.
fn read_part(call: &Call, mut file: &File, address: u64, size: usize) -> io::Result<usize> {
    let mut data = vec![0; size.min(count_queued(file, libc::FIONREAD))];
    if data.is_empty() {
        return if os::is_ready(file, POLLIN) { Ok(0) } else { Err(io::ErrorKind::WouldBlock.into()) };
    }
    let count = os::without_blocking(file, || file.read(&mut data))?;
    call.thread.write(address, &data[..count]);
    Ok(count)
}

/// Returns the address and the size of the memory that follows the first `done` bytes of a call's buffers.
fn find_next_part(call: &Call, done: usize) -> Option<(u64, usize)> {
    let mut skipped = done as u64;
    for (address, size) in list_buffers(call) {
        if skipped < size {
            return Some((address + skipped, PART_SIZE.min((size - skipped) as usize)));
        }
        skipped -= size;
    }
    None
}

pub(super) fn count_bytes(call: &Call) -> usize {
    list_buffers(call).iter().fold(0, |sum, (_, size)| sum.saturating_add(*size as usize))
}

pub(super) fn may_block(call: &Call, file: &Duplicate) -> bool {
    os::is_blocking(file) && read_flags(call) & libc::MSG_DONTWAIT == 0
}

/// Returns whether a blocking call waits if the file has no input. Otherwise it fails, or needs none.
pub(super) fn waits_for_input(call: &Call, file: &Duplicate) -> bool {
    let is_socket = file.first_metadata().file_type().is_socket();
    let is_listening = names::read_option(file, libc::SO_ACCEPTCONN) != 0;
    match call.number {
        Sysno::accept | Sysno::accept4 => is_listening,
        Sysno::read | Sysno::readv => {
            !is_listening && count_bytes(call) > 0 && !has_access_mode(file, libc::O_WRONLY)
        }
        _ => is_socket && !is_listening && read_flags(call) & (libc::MSG_OOB | libc::MSG_ERRQUEUE) == 0,
    }
}

/// Returns whether a Unix socket of this machine takes more. It stops being writable when it is a quarter
/// full.
fn has_room(file: &Duplicate) -> bool {
    let capacity = names::read_option(file, libc::SO_SNDBUF) as usize;
    count_queued(file, libc::TIOCOUTQ) < capacity && !is_remote(file)
}

pub(super) fn is_remote(file: &Duplicate) -> bool {
    file.read_peer().is_some_and(Name::is_remote)
}

fn is_stream(file: &Duplicate) -> bool {
    names::read_option(file, libc::SO_TYPE) == libc::SOCK_STREAM
}

pub(super) fn has_access_mode(file: &Duplicate, mode: i32) -> bool {
    os::read_status_flags(file) & libc::O_ACCMODE == mode
}

/// Returns the bytes that wait to be read (`FIONREAD`), or that the peer has not read (`TIOCOUTQ`).
pub(super) fn count_queued(file: &File, request: libc::Ioctl) -> usize {
    let mut count = 0i32;
    // SAFETY: both requests write one integer.
    unsafe { libc::ioctl(file.as_raw_fd(), request, &mut count) };
    count as usize
}
