//! `sendmmsg` and `recvmmsg`, which transfer several messages in one call.

use std::io;

use libc::{POLLIN, POLLOUT};
use syscalls::Sysno;

use super::Action;
use super::descriptors::read_buffers;
use super::transfers::{count_bytes, may_block, waits_for_input};
use super::udp::{find_destination, is_internet_socket, read_destination};
use crate::duplicates::Duplicate;
use crate::network::internet;
use crate::thread::Call;
use crate::{Supervisor, os};

const HEADER_SIZE: u64 = size_of::<libc::mmsghdr>() as u64;
/// Where the kernel writes how many bytes of a message it has transferred.
const COUNT_OFFSET: u64 = std::mem::offset_of!(libc::mmsghdr, msg_len) as u64;

/// Returns the `sendmsg` for each message of a `sendmmsg`.
fn list_messages(call: &Call) -> Vec<Call> {
    let [_, headers, count, flags, ..] = call.arguments;
    let single = call.with_number(Sysno::sendmsg).with_argument(2, flags);
    let indices = 0..u64::from(count as u32).min(libc::UIO_MAXIOV as u64);
    indices.map(|index| single.with_argument(1, headers + index * HEADER_SIZE)).collect()
}

fn write_count(message: &Call, count: usize) {
    message.thread.write(message.arguments[1] + COUNT_OFFSET, &(count as u32).to_ne_bytes());
}

impl Supervisor {
    pub(super) fn send_batch(&mut self, call: &Call) -> io::Result<Action> {
        let messages = list_messages(call);
        let Ok(file) = self.threads[call.thread].duplicate(call.arguments[0]) else {
            return Ok(Action::Execute);
        };
        if messages.is_empty() {
            return Ok(Action::Execute);
        }
        if self.network.is_some() && is_internet_socket(&file) {
            return Ok(self.send_datagrams(&file, &messages));
        }
        let may_block = may_block(call, &file);
        let count = if self.find_tcp_socket(call).is_some() {
            match self.send_on_stream(&file, &messages) {
                Ok(count) => count,
                Err(error) => return Ok(self.handle_copy_error(call, file, may_block, error)),
            }
        } else if may_block && !os::is_ready(&file, POLLOUT) {
            return Ok(self.wait_for_transfer(file, POLLOUT, 0));
        } else {
            match self.execute_without_blocking(call, &file)? {
                result if may_block && result == -i64::from(libc::EAGAIN) => {
                    return Ok(self.retry_later(call));
                }
                ..=0 => return Ok(Action::Done),
                count => count as usize,
            }
        };
        let last = &messages[count - 1];
        let is_whole =
            call.thread.read_u32(last.arguments[1] + COUNT_OFFSET) == Some(count_bytes(last) as u32);
        if may_block && !(is_whole && count == messages.len()) {
            self.caveats.denials.insert("waiting for room in the middle of a sendmmsg".to_owned());
        }
        Ok(Action::Return(count as i64))
    }

    /// Returns the number of messages of which something was sent.
    fn send_on_stream(&mut self, file: &Duplicate, messages: &[Call]) -> io::Result<usize> {
        for (index, message) in messages.iter().enumerate() {
            let data = read_buffers(message);
            match self.write_bytes(file, &data) {
                Ok(count) => {
                    write_count(message, count);
                    if count < data.len() {
                        return Ok(index + 1);
                    }
                }
                Err(error) if index == 0 => return Err(error),
                Err(_) => return Ok(index),
            }
        }
        Ok(messages.len())
    }

    /// If no datagram is for another machine, the kernel sends them. Otherwise the supervisor sends all.
    fn send_datagrams(&mut self, file: &Duplicate, messages: &[Call]) -> Action {
        let is_remote = |message| {
            find_destination(message, file).is_some_and(|address| self.find_remote(address).is_some())
        };
        if !messages.iter().any(is_remote) {
            return self.send_datagram(&messages[0], file);
        }
        for (index, message) in messages.iter().enumerate() {
            let result = match self.send_datagram(message, file) {
                Action::Return(count) => Ok(count as usize),
                Action::Fail(errno) => Err(errno),
                _ => internet::send_to(file, &read_buffers(message), &read_destination(message))
                    .map_err(|error| error.raw_os_error().unwrap_or(libc::EINVAL)),
            };
            match result {
                Ok(count) => write_count(message, count),
                Err(errno) if index == 0 => return Action::Fail(errno),
                Err(_) => return Action::Return(index as i64),
            }
        }
        Action::Return(messages.len() as i64)
    }

    /// Waits for the first message, and returns those that have arrived, as with `MSG_WAITFORONE`.
    pub(super) fn receive_batch(&mut self, call: &Call) -> io::Result<Action> {
        let [descriptor, _, count, flags, timeout, _] = call.arguments;
        let Ok(file) = self.threads[call.thread].duplicate(descriptor) else { return Ok(Action::Execute) };
        let may_block = may_block(call, &file);
        if !os::is_ready(&file, POLLIN) {
            if may_block && waits_for_input(call, &file) {
                return Ok(self.wait_for_transfer(file, POLLIN, 0));
            }
            self.count_poll(call.thread);
        }
        if let Some(action) = self.network.is_some().then(|| self.preempt_kernel(call)).flatten() {
            return Ok(action);
        }
        // The kernel would measure the timeout in real time.
        let result = self.execute_without_blocking(&call.with_argument(4, 0), &file)?;
        let waits_for_all = may_block && timeout == 0 && flags as i32 & libc::MSG_WAITFORONE == 0;
        if waits_for_all && (1..i64::from(count as u32)).contains(&result) {
            self.caveats.denials.insert("waiting for all messages of a recvmmsg".to_owned());
        }
        Ok(Action::Return(result))
    }
}
