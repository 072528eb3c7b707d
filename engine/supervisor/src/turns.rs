//! Serves the simulation's requests for turns.
//!
//! The supervisor lives in a Python process, to which the simulation sends requests over a socket. That
//! process calls `serve_turns`, handles the message that this returns, and calls it again. A run has
//! thousands of turns, so these are served here, without Python.
//!
//! The layouts are these, with the sizes in bytes. Numbers are little-endian, and `NEVER` stands for none.
//!
//! ```text
//! request  TAG, stop_at_output (1), stop_at_file_change (1), stop_at_tearable_write (1),
//!          the percentages of writes (1) and syncs (1) that fail,
//!          now (8), until (8), clock_offset (8), input
//! reply    TAG, time (8), wake time (8), exit status (8), has changed a file (1), has renamed one (1),
//!          has data at risk (1), a byte whose bit 0 is "has caveats" and bit 1 "awaits the wall clock",
//!          the size (2) and the text of a disk error,
//!          and for each write: is to the log (1), time (8), size (8), data
//! ```
//!
//! In the reply, `time` is the program's clock after the turn, and the wake time is when it has work again
//! without further input. The writes are the program's output, followed by its log.
//!
//! `simulation/machines/supervised.py` is the other side. A message is sent in packets, and ends with the
//! first one that is not full. So a message that fills its last packet is followed by an empty packet.

use std::io;
use std::os::unix::net::UnixDatagram;

use super::clock::{NEVER, Time};
use super::{Caveats, Supervisor};

const PACKET_BYTES: usize = 1 << 14;
/// The first byte of a request for a turn, and of its reply. No other message starts with it.
const TAG: u8 = 0;

struct Request<'a> {
    /// The simulation's time. The program's clock may be ahead of it.
    now: Time,
    /// The time up to which the program may run. If it is negative, only the network handles its input.
    until: Time,
    clock_offset: Time,
    /// These three end the turn early, so that a fault can begin directly after such an event.
    stop_at_output: bool,
    stop_at_file_change: bool,
    stop_at_tearable_write: bool,
    /// The percentages of the writes and of the syncs that fail.
    disk_errors: [u8; 2],
    input: &'a [u8],
}

impl Request<'_> {
    /// Returns `None` for a message of another kind.
    fn parse(message: &[u8]) -> Option<Request<'_>> {
        let [TAG, stop_at_output, stop_at_file_change, stop_at_tearable_write, rest @ ..] = message else {
            return None;
        };
        let (disk_errors, rest) = rest.split_first_chunk()?;
        let (now, rest) = rest.split_first_chunk()?;
        let (until, rest) = rest.split_first_chunk()?;
        let (clock_offset, input) = rest.split_first_chunk()?;
        Some(Request {
            now: Time::from_le_bytes(*now),
            until: Time::from_le_bytes(*until),
            clock_offset: Time::from_le_bytes(*clock_offset),
            stop_at_output: *stop_at_output != 0,
            stop_at_file_change: *stop_at_file_change != 0,
            stop_at_tearable_write: *stop_at_tearable_write != 0,
            disk_errors: *disk_errors,
            input,
        })
    }
}

impl Supervisor {
    /// Serves turns until another message arrives, and returns that. It is empty if the peer has closed.
    pub fn serve_turns(&mut self, socket: &UnixDatagram) -> io::Result<Vec<u8>> {
        let (mut packet, mut message, mut reply) = ([0; PACKET_BYTES], Vec::new(), Vec::new());
        loop {
            message.clear();
            let mut size = PACKET_BYTES;
            while size == PACKET_BYTES {
                size = self.watchdog.wait_in(|| socket.recv(&mut packet))?;
                message.extend_from_slice(&packet[..size]);
            }
            let Some(request) = Request::parse(&message) else { return Ok(message) };
            let wake_time = self.run_turn(&request)?;
            reply.clear();
            self.report_turn(wake_time, &mut reply);
            for start in (0..=reply.len()).step_by(PACKET_BYTES) {
                self.watchdog
                    .wait_in(|| socket.send(&reply[start..reply.len().min(start + PACKET_BYTES)]))?;
            }
        }
    }

    /// Passes the input to the program, and runs it. Returns the time at which it has work again.
    fn run_turn(&mut self, request: &Request) -> io::Result<Option<Time>> {
        self.pass_time(request.now);
        self.set_wall_offset(request.clock_offset);
        if let Some(network) = &mut self.network {
            network.receive(request.input)?;
            if request.until < 0 {
                network.flush();
                network.collect_closes();
            }
            self.capture_segments();
        }
        if request.until < 0 {
            return Ok(None);
        }
        let input = if self.network.is_some() { &[] } else { request.input };
        self.streams.begin_turn(input, request.stop_at_output);
        self.stop_at_file_change = request.stop_at_file_change;
        self.stop_at_tearable_write = request.stop_at_tearable_write;
        [self.disk_errors.write_percentage, self.disk_errors.sync_percentage] = request.disk_errors;
        self.schedule.begin_turn(request.now);
        self.run_threads(request.until)
    }

    fn report_turn(&mut self, wake_time: Option<Time>, reply: &mut Vec<u8>) {
        reply.push(TAG);
        reply.extend(self.clock.now().to_le_bytes());
        reply.extend(wake_time.unwrap_or(NEVER).to_le_bytes());
        reply.extend(self.exit_status.map_or(NEVER, i64::from).to_le_bytes());
        reply.push(std::mem::take(&mut self.has_changed_file).into());
        reply.push(std::mem::take(&mut self.has_renamed_file).into());
        reply.push(std::mem::take(&mut self.has_data_at_risk).into());
        reply.push(u8::from(self.caveats != Caveats::default()) | (u8::from(self.awaits_wall_clock()) << 1));
        let disk_error = std::mem::take(&mut self.disk_errors.description);
        reply.extend((disk_error.len() as u16).to_le_bytes());
        reply.extend(disk_error.bytes());
        let (output, log) = self.streams.take_chunks();
        for (is_log, chunks) in [(false, output), (true, log)] {
            for (time, data) in chunks {
                reply.push(is_log.into());
                reply.extend(time.to_le_bytes());
                reply.extend((data.len() as u64).to_le_bytes());
                reply.extend(data);
            }
        }
    }
}
