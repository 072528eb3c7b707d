//! The supervisor's end of a TCP connection to another machine, with the connection's two buffers.
//!
//! What the program writes does not pass through its Unix socket. That direction carries only *filler*, by
//! which the kernel shows the right events to `poll`:
//!
//! * Enough of it makes the program's socket unwritable, while it connects or its send buffer is full.
//! * One byte always stays. Closing this end with that byte unread gives the program `ECONNRESET`.
//!
//! If another error is due, the supervisor translates that one. A write is copied from the program's memory
//! into a segment, as far as the simulated send buffer has space. A `close` is noticed by polling this end
//! once all threads wait, and the kernel then shows whether data was unread.

use std::collections::VecDeque;
use std::fs::File;
use std::io::{self, Read};

use libc::{IPPROTO_TCP, SOL_SOCKET};

use super::internet;
use super::names::{self, Name};
use super::segments::{self, kind};
use super::sockets::Socket;
use crate::os;

// The sizes of Linux on Ethernet. The send buffer grows while it limits a sender whose data gets through.
const FIRST_SEND_BUFFER: usize = 87_040;
pub const MAX_SEND_BUFFER: usize = 4 << 20;
pub const MIN_SEND_BUFFER: usize = 4608;
pub const RECEIVE_WINDOW: usize = 128 << 10;
/// The default of `wmem_default` and of `wmem_max`, and so a size that any host allows for a Unix socket.
const UNIX_BUFFER: usize = 212_992;

/// Why a connection has ended, until the program learns it.
#[derive(Clone, Copy)]
pub struct Failure {
    pub errno: i32,
    /// Whether the end of the stream came first. Reads then return that, and not the error.
    pub follows_close: bool,
    /// Whether it is the result of the program's `connect`.
    pub ends_connect: bool,
}

pub struct Connection {
    pub socket: File,
    peer: Name,
    filler: usize,
    pub is_connecting: bool,
    /// Whether the program has yet to get the result of its `connect`.
    pub owes_connect: bool,
    has_sent_close: bool,

    sent_bytes: u64,
    /// It may lag behind by a few, since the transport reports small amounts only to a full buffer.
    acknowledged_bytes: u64,
    send_buffer: usize,
    /// Whether the program has set `SO_SNDBUF`.
    has_fixed_buffer: bool,

    /// The data for which the program's socket has no space yet.
    pub unwritten: VecDeque<u8>,
    /// Whether a `CLOSE` follows that data.
    pub has_pending_close: bool,
    /// Whether the program can read the end of the stream.
    is_at_end: bool,
    /// The size of `unwritten` from which the peer's data is no longer acknowledged.
    window: usize,
    has_zero_window: bool,

    /// The last data of a `TIMERS` notice.
    timers: [u32; 5],
    /// Whether `SO_LINGER` is on with no time.
    resets_at_close: bool,
    /// The `errno` with which it ends, as soon as the program has accepted it.
    error: Option<i32>,
}

/// Returns the options that the transport needs, in the order of `_Timers` in `transport.py`.
fn read_timers(entry: &Socket) -> [u32; 5] {
    let read = |option, default| entry.read_option(IPPROTO_TCP, option).map_or(default, |value| value as u32);
    [
        if entry.has_flag(libc::SO_KEEPALIVE) { read(libc::TCP_KEEPIDLE, 7200) } else { 0 },
        read(libc::TCP_KEEPINTVL, 75),
        read(libc::TCP_KEEPCNT, 9),
        read(libc::TCP_USER_TIMEOUT, 0),
        read(libc::TCP_SYNCNT, 6),
    ]
}

impl Connection {
    pub fn new(socket: File, peer: Name, is_connecting: bool) -> Connection {
        Connection {
            socket,
            peer,
            filler: 0,
            is_connecting,
            owes_connect: is_connecting,
            has_sent_close: false,
            sent_bytes: 0,
            acknowledged_bytes: 0,
            send_buffer: FIRST_SEND_BUFFER,
            has_fixed_buffer: false,
            unwritten: VecDeque::new(),
            has_pending_close: false,
            is_at_end: false,
            window: RECEIVE_WINDOW,
            has_zero_window: false,
            timers: read_timers(&Socket::new(libc::AF_INET)),
            resets_at_close: false,
            error: None,
        }
    }

    /// Applies the options of the program's socket `file`, which has this `entry`.
    pub fn configure(&mut self, file: &File, entry: &Socket, output: &mut Vec<u8>) {
        if let Some(size) = entry.read_buffer_size(libc::SO_SNDBUF) {
            (self.send_buffer, self.has_fixed_buffer) = (size, true);
        }
        if let Some(size) = entry.read_buffer_size(libc::SO_RCVBUF) {
            self.window = size;
            self.resize_socket(size.min(UNIX_BUFFER));
        }
        self.resets_at_close = entry.read_linger() == Some(0);
        let timers = read_timers(entry);
        if std::mem::replace(&mut self.timers, timers) != timers {
            segments::append(output, kind::TIMERS, self.peer, timers.map(u32::to_be_bytes).as_flattened());
        }
        if self.filler == 0 {
            self.filler = names::send(file, &[0]).unwrap_or(0);
        }
        self.update_filler(Some(file), output);
    }

    /// Sets how much the program's socket takes from `unwritten`.
    fn resize_socket(&self, size: usize) {
        _ = internet::set_option(&self.socket, SOL_SOCKET, libc::SO_SNDBUF, &(size as i32 / 2).to_ne_bytes());
    }

    /// Makes the program's socket unwritable.
    fn add_filler(&mut self, file: &File) {
        let size = (names::read_option(file, libc::SO_SNDBUF) as usize / 8).min(1 << 14);
        let before = self.filler;
        while os::is_ready(file, libc::POLLOUT) {
            let Ok(count) = names::send(file, &[0; 1 << 14][..size]) else { break };
            self.filler += count;
        }
        // The byte that stays must be a write of its own, since the kernel frees only whole writes.
        if before > 0 && self.filler > before {
            self.filler += names::send(file, &[0]).unwrap_or(0);
        }
    }

    pub fn remove_filler(&mut self, kept: usize) {
        let mut filler = vec![0; self.filler.saturating_sub(kept)];
        self.filler -= filler.len();
        _ = (&self.socket).read_exact(&mut filler);
    }

    /// Makes the program's socket writable or not. Only the second needs that socket.
    fn update_filler(&mut self, file: Option<&File>, output: &mut Vec<u8>) {
        if self.is_full() {
            segments::append(output, kind::FULL, self.peer, &self.acknowledged_bytes.to_be_bytes());
        }
        if !self.is_full() && !self.is_connecting {
            self.remove_filler(1);
        } else if let Some(file) = file {
            self.add_filler(file);
        }
    }

    pub fn count_unacknowledged(&self) -> usize {
        (self.sent_bytes - self.acknowledged_bytes) as usize
    }

    /// Returns whether `poll` reports no space. As in Linux, a write may still succeed.
    pub fn is_full(&self) -> bool {
        !self.has_sent_close && self.count_unacknowledged() > self.send_buffer / 3 * 2
    }

    fn count_space(&self) -> usize {
        if self.is_connecting { 0 } else { self.send_buffer.saturating_sub(self.count_unacknowledged()) }
    }

    /// Sends as much as fits into the send buffer, and returns the number of bytes.
    pub fn send(&mut self, file: &File, data: &[u8], output: &mut Vec<u8>) -> usize {
        let count = data.len().min(self.count_space());
        if count > 0 {
            segments::append(output, kind::DATA, self.peer, &data[..count]);
            self.sent_bytes += count as u64;
            self.update_filler(Some(file), output);
        }
        count
    }

    pub fn acknowledge(&mut self, bytes: u64, output: &mut Vec<u8>) {
        if self.is_full() && !self.has_fixed_buffer {
            self.send_buffer = (2 * self.send_buffer).min(MAX_SEND_BUFFER);
        }
        self.acknowledged_bytes = bytes.min(self.sent_bytes);
        self.update_filler(None, output);
    }

    pub fn send_close(&mut self, output: &mut Vec<u8>) {
        if !std::mem::replace(&mut self.has_sent_close, true) {
            segments::append(output, kind::CLOSE, self.peer, &[]);
        }
    }

    /// Ends the program's direction, or its attempt to connect.
    pub fn shut_down(&mut self, output: &mut Vec<u8>) {
        self.send_close(output);
        self.update_filler(None, output);
        if self.is_connecting {
            self.abort(libc::ECONNRESET);
        }
    }

    /// Handles the close of the program's socket, or the end of both directions. `events` are this end's.
    pub fn release(&mut self, events: i16, output: &mut Vec<u8>) {
        // The kernel sets an error if the program has left data unread, or has never accepted the connection.
        let has_unread_data = events & libc::POLLERR != 0 || !self.unwritten.is_empty();
        let is_finished = self.has_sent_close && self.is_at_end;
        if has_unread_data || (self.resets_at_close && !is_finished) {
            segments::append(output, kind::RESET, self.peer, &[]);
        } else {
            self.send_close(output);
            segments::append(output, kind::RELEASE, self.peer, &[]);
        }
        self.remove_filler(0);
    }

    pub fn abort(&mut self, errno: i32) {
        self.error.get_or_insert(errno);
        // The error must not wait until the program reads. So data that does not fit now is lost.
        self.resize_socket(2 * UNIX_BUFFER);
    }

    /// Returns the failure with which this end must now be closed, if any.
    pub fn find_failure(&self) -> Option<Failure> {
        let errno = match self.error.filter(|_| self.filler > 0)? {
            libc::ECONNRESET if self.is_at_end => libc::EPIPE,
            errno => errno,
        };
        Some(Failure { errno, follows_close: self.is_at_end, ends_connect: self.owes_connect })
    }

    /// Passes on what has arrived.
    pub fn flush(&mut self) {
        if !self.unwritten.is_empty() {
            match names::send(&self.socket, self.unwritten.make_contiguous()) {
                Ok(count) => drop(self.unwritten.drain(..count)),
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                Err(_) => self.unwritten.clear(), // the program has closed it, which `collect_closes` reports
            }
        }
        if self.unwritten.is_empty() && std::mem::take(&mut self.has_pending_close) {
            names::shut_down_writing(&self.socket);
            self.is_at_end = true;
        }
    }

    /// Notifies the transport if the receive buffer has become full, or half empty.
    pub fn update_window(&mut self, output: &mut Vec<u8>) {
        let is_full =
            self.unwritten.len() >= if self.has_zero_window { self.window / 2 } else { self.window };
        if std::mem::replace(&mut self.has_zero_window, is_full) != is_full {
            segments::append(
                output,
                if is_full { kind::ZERO_WINDOW } else { kind::WINDOW_UPDATE },
                self.peer,
                &[],
            );
        }
    }
}
