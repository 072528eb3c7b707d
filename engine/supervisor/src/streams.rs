//! The program's standard streams, which carry the input and the output of each turn.
//!
//! The input is fed into the pipe of standard input. Standard output and error are pipes too, but nothing
//! goes through them: the supervisor takes the bytes from the memory of the thread that writes. So a write
//! never blocks, and its virtual time is known.
//!
//! The file in which a program reports its assertions is captured too, so no fault of the disk affects it.
//!
//! A *command* is a further process whose end is not that of the program. It has streams of its own. Its
//! output and its exit status are passed on in the log, in chunks with a prefix.

use std::collections::VecDeque;
use std::fs::{File, Metadata};
use std::io::{self, Write};
use std::mem::take;
use std::os::fd::AsRawFd;
use std::os::unix::fs::MetadataExt;

use super::clock::{MICROSECOND, Time};
use super::tracee::Tracee;
use super::{network, os};

/// A turn ends after this many bytes of output, so that the caller can enforce its own limits.
const MAX_TURN_BYTES: usize = 1 << 20;
/// The most time between two writes that are joined.
const MAX_WRITE_GAP: Time = 5 * MICROSECOND;

/// The name of the file of assertions, and the prefix of the chunks of the log that were written to it. Both
/// are also in `dscheck/simulation/servers/assertions.py`.
pub const ASSERTIONS_FILE: &str = "dscheck-assertions.jsonl";
const ASSERTIONS_PREFIX: &[u8] = b"\0assertions\0";
/// The prefix of a command's chunks. Its number follows in 4 bytes, then an `Event` in one, and the data.
/// `dscheck/simulation/servers/commands.py` reads them.
const COMMAND_PREFIX: &[u8] = b"\0command\0";

#[derive(Clone, Copy)]
enum Event {
    /// The data is the exit status, in 4 bytes.
    Exit = 0,
    Output = 1,
    ErrorOutput = 2,
}
/// It is also in `dscheck/simulation/crash/runs.py`.
const STDOUT_PREFIX: &[u8] = b"\0stdout\0";

/// The time and the bytes of one write.
pub type Chunk = (Time, Vec<u8>);

struct Pipe {
    read_end: File,
    write_end: File,
    metadata: Metadata,
}

impl Pipe {
    fn new() -> io::Result<Pipe> {
        let (read_end, write_end) = os::pipe()?;
        Ok(Pipe { metadata: read_end.metadata()?, read_end, write_end })
    }

    fn is(&self, file: &Metadata) -> bool {
        (file.dev(), file.ino()) == (self.metadata.dev(), self.metadata.ino())
    }
}

pub struct CommandStreams {
    number: u32,
    stdin: File,
    stdout: Pipe,
    stderr: Pipe,
}

impl CommandStreams {
    /// `number` identifies the command in the log.
    pub fn new(number: u32) -> io::Result<CommandStreams> {
        let (stdin, _) = os::pipe()?;
        Ok(CommandStreams { number, stdin, stdout: Pipe::new()?, stderr: Pipe::new()? })
    }

    /// Returns the descriptors that become the command's 0, 1 and 2. Its input is empty.
    pub fn program_ends(&self) -> [i32; 3] {
        [&self.stdin, &self.stdout.write_end, &self.stderr.write_end].map(File::as_raw_fd)
    }

    fn classify_write(&self, file: &Metadata) -> Option<Event> {
        if self.stdout.is(file) {
            Some(Event::Output)
        } else {
            self.stderr.is(file).then_some(Event::ErrorOutput)
        }
    }

    fn encode(&self, event: Event, data: &[u8]) -> Vec<u8> {
        [COMMAND_PREFIX, &self.number.to_be_bytes(), &[event as u8], data].concat()
    }
}

pub struct Streams {
    stdin: Pipe,
    stdout: Pipe,
    stderr: Pipe,
    /// The running commands, each with its first process.
    pub commands: Vec<(Tracee, CommandStreams)>,
    /// The file of assertions, once a program has opened it.
    pub assertions: Option<Metadata>,
    /// The input for which the pipe has no space yet.
    input: VecDeque<u8>,
    output: Vec<Chunk>,
    /// The writes to standard error.
    log: Vec<Chunk>,
    /// The number of bytes added to `output` and `log` in the current turn.
    turn_bytes: usize,
    /// Whether the turn ends with the first complete line of output, or a server's first segment. The
    /// simulation sets it to inject a fault right after the program has sent something.
    stop_at_output: bool,
    /// Whether a server's turn ends after each write to standard output, whose chunk of the log gets a prefix.
    pub watches_stdout: bool,
    /// It makes the scheduler end the turn at the running thread's next stop.
    pub must_end_turn: bool,
    /// Whether anything has ever been added to `output`. Until then, the program counts as starting up.
    pub has_output: bool,
    /// Whether writes to standard output go to `log` instead of `output`. This is set for a server.
    pub logs_output: bool,
}

impl Streams {
    pub fn new() -> io::Result<Streams> {
        Ok(Streams {
            stdin: Pipe::new()?,
            stdout: Pipe::new()?,
            stderr: Pipe::new()?,
            commands: Vec::new(),
            assertions: None,
            input: VecDeque::new(),
            output: Vec::new(),
            log: Vec::new(),
            turn_bytes: 0,
            stop_at_output: false,
            watches_stdout: false,
            must_end_turn: false,
            has_output: false,
            logs_output: false,
        })
    }

    /// Returns the descriptors that become the program's 0, 1 and 2.
    pub fn program_ends(&self) -> [i32; 3] {
        [&self.stdin.read_end, &self.stdout.write_end, &self.stderr.write_end].map(File::as_raw_fd)
    }

    /// Sends the byte for which a new process waits before it executes the program.
    pub fn send_start_byte(&self) -> io::Result<()> {
        (&self.stdin.write_end).write_all(&[0])
    }

    pub fn begin_turn(&mut self, input: &[u8], stop_at_output: bool) {
        self.input.extend(input);
        self.turn_bytes = 0;
        self.stop_at_output = stop_at_output;
        self.must_end_turn = false;
    }

    pub fn feed_input(&mut self) -> io::Result<()> {
        let count = write_what_fits(&self.stdin.write_end, self.input.make_contiguous())?;
        self.input.drain(..count);
        Ok(())
    }

    pub fn has_unread_input(&self) -> bool {
        os::is_ready(&self.stdin.read_end, libc::POLLIN)
    }

    pub fn is_captured(&self, file: &Metadata) -> bool {
        self.stdout.is(file)
            || self.stderr.is(file)
            || self.is_assertions(file)
            || self.find_command(file).is_some()
    }

    fn find_command(&self, file: &Metadata) -> Option<(&CommandStreams, Event)> {
        self.commands.iter().find_map(|(_, command)| Some((command, command.classify_write(file)?)))
    }

    /// Reports the exit status of a process and ends the turn, if it is that of a command.
    pub fn end_command(&mut self, process: Tracee, time: Time, status: i32) {
        if let Some(index) = self.commands.iter().position(|(first, _)| *first == process) {
            let (_, command) = self.commands.remove(index);
            self.log.push((time, command.encode(Event::Exit, &status.to_be_bytes())));
            self.must_end_turn = true;
        }
    }

    fn is_assertions(&self, file: &Metadata) -> bool {
        self.assertions.as_ref().is_some_and(|own| (own.dev(), own.ino()) == (file.dev(), file.ino()))
    }

    /// Returns whether writes to this file are messages, and not a part of the log.
    pub fn is_output(&self, file: &Metadata) -> bool {
        self.stdout.is(file) && !self.logs_output
    }

    pub fn capture(&mut self, file: &Metadata, time: Time, data: Vec<u8>) {
        self.turn_bytes += data.len();
        self.must_end_turn |= self.turn_bytes > MAX_TURN_BYTES;
        if self.is_output(file) {
            self.must_end_turn |= self.stop_at_output && data.contains(&b'\n');
            self.has_output = true;
            self.output.push((time, data));
        } else if self.is_assertions(file) {
            self.log.push((time, [ASSERTIONS_PREFIX, &data].concat()));
        } else if let Some((command, event)) = self.find_command(file) {
            self.log.push((time, command.encode(event, &data)));
        } else if self.watches_stdout && self.stdout.is(file) {
            self.must_end_turn = true;
            self.log.push((time, [STDOUT_PREFIX, &data].concat()));
        } else {
            self.log.push((time, data));
        }
    }

    pub fn add_segments(&mut self, time: Time, segments: Vec<u8>) {
        self.has_output = true;
        self.add_notice(time, segments);
    }

    /// Adds output that does not end the program's start-up.
    pub fn add_notice(&mut self, time: Time, notice: Vec<u8>) {
        self.turn_bytes += notice.len();
        self.must_end_turn |= self.stop_at_output || self.turn_bytes > MAX_TURN_BYTES;
        self.output.push((time, notice));
    }

    /// Joins the last two segments, if they are small writes to one connection in quick succession.
    pub fn join_last_writes(&mut self) {
        let [.., earlier, (time, later)] = &mut self.output[..] else { return };
        if let Some(joined) = network::join(&earlier.1, later).filter(|_| *time - earlier.0 <= MAX_WRITE_GAP)
        {
            *earlier = (*time, joined);
            self.output.pop();
        }
    }

    /// Returns the writes to standard output and to standard error since the last call.
    pub fn take_chunks(&mut self) -> (Vec<Chunk>, Vec<Chunk>) {
        (take(&mut self.output), take(&mut self.log))
    }
}

/// Writes to a blocking pipe or socket until it is full, and returns the number of bytes.
///
/// `POLLOUT` on a pipe guarantees space for only `PIPE_BUF` bytes, so a larger write could block.
fn write_what_fits(mut file: &File, data: &[u8]) -> io::Result<usize> {
    let mut count = 0;
    while count < data.len() && os::is_ready(file, libc::POLLOUT) {
        count += file.write(&data[count..data.len().min(count + libc::PIPE_BUF)])?;
    }
    Ok(count)
}
