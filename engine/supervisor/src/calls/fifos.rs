//! Opening a named pipe, which waits until its other end is open too.
//!
//! The kernel opens it without blocking. A writer that finds no reader then fails, and tries again after each
//! reader's call. A reader has its descriptor at once, but its call returns only after a writer's.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::FileTypeExt;

use syscalls::Sysno;

use super::Action;
use super::file_names::Name;
use crate::clock::NEVER;
use crate::disk::identify;
use crate::thread::{Call, Event, State};
use crate::{Supervisor, os};

impl Supervisor {
    pub(super) fn create_node(&mut self, call: &Call) -> Action {
        let mode = call.arguments[if call.number == Sysno::mknod { 1 } else { 2 }] as u32;
        if mode & libc::S_IFMT != libc::S_IFIFO {
            return self.allow_unsimulated(call.number.name());
        }
        self.has_named_pipe = true;
        Action::Execute
    }

    /// Handles `open` and `openat`. Returns None unless the path is that of a named pipe.
    pub(super) fn open_fifo(&mut self, call: &Call) -> io::Result<Option<Action>> {
        let [first, second, ..] = call.arguments;
        let (name, index) = match call.number {
            Sysno::openat => (Name { folder: first, address: second }, 2),
            _ => (Name::new(first), 1),
        };
        let (flags, path) = (call.arguments[index] as i32, name.read(call));
        // To the supervisor, a path such as /dev/stderr is one of its own files.
        let is_fifo = path.metadata().is_ok_and(|found| found.file_type().is_fifo())
            && path.canonicalize().is_ok_and(|path| self.disk.contains(&path));
        if !is_fifo || flags & libc::O_PATH != 0 {
            return Ok(None);
        }
        let may_block = flags & libc::O_NONBLOCK == 0;
        let descriptor = self.execute(&call.with_argument(index, (flags | libc::O_NONBLOCK) as u64))?;
        if may_block && descriptor == -i64::from(libc::ENXIO) {
            call.rewind();
            return Ok(Some(Action::Wait(Event::Retry, NEVER)));
        }
        let Ok(file) = self.threads[call.thread].duplicate(descriptor as u64) else {
            return Ok(Some(Action::Return(descriptor)));
        };
        if may_block {
            os::set_status_flags(&file, os::read_status_flags(&file) & !libc::O_NONBLOCK);
        }
        let (pipe, is_writer) = (identify(&file.metadata()?), flags & libc::O_ACCMODE != libc::O_RDONLY);
        for thread in self.threads.iter_mut() {
            let Some(wait) = thread.wait() else { continue };
            match wait.event {
                Event::Writer { pipe: other, descriptor } if is_writer && other == pipe => {
                    wait.call.finish(descriptor);
                }
                Event::Retry => {}
                _ => continue,
            }
            thread.state = State::Ready;
        }
        Ok(Some(if may_block && !is_writer && !has_writer(&file)? {
            Action::Wait(Event::Writer { pipe, descriptor }, NEVER)
        } else {
            Action::Return(descriptor)
        }))
    }
}

/// Returns whether a read would wait or get data, and not find the end of the file.
fn has_writer(file: &File) -> io::Result<bool> {
    let (_read_end, write_end) = os::pipe()?;
    // SAFETY: the call takes no pointer.
    Ok(unsafe { libc::tee(file.as_raw_fd(), write_end.as_raw_fd(), 1, libc::SPLICE_F_NONBLOCK) } != 0)
}
