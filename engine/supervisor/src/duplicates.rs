//! Gives the supervisor its own descriptor for an open file of the program.
//!
//! `pidfd_getfd` does that in one call, but a container may deny it. The program's thread then sends the
//! descriptor over a Unix socket, as any process can. It is made to execute three calls, and is restored:
//!
//! ```text
//! socket(AF_UNIX, SOCK_DGRAM)
//! sendmsg(to the supervisor's `Receiver`, SCM_RIGHTS)
//! close
//! ```
//!
//! That takes six stops, but no virtual time, and the program keeps no further descriptor. So a run is the
//! same either way.
//!
//! Under `saves_stops`, the calls that close a descriptor are trapped. A duplicate is then kept until that
//! call, which saves three system calls at most stops.
//!
//! Docker's `--cap-add SYS_PTRACE` allows `pidfd_getfd`. If no descriptor can be had, as when the program has
//! none free or has changed its user, the report lists that as denied.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;
use std::fs::{File, Metadata};
use std::io;
use std::mem::{offset_of, zeroed};
use std::ops::{Deref, Range, RangeInclusive};
use std::os::fd::{AsRawFd, FromRawFd};
use std::rc::Rc;

use libc::user_regs_struct as Registers;
use syscalls::Sysno;

use super::network::names::{self, Name};
use super::os::{self, FailedCall, check};
use super::thread::{NO_CALL, SYSCALL_INSTRUCTION};
use super::tracee::{Stop, Tracee};

const PAGE_SIZE: u64 = 4096;
/// Only the duplicates of lower descriptors are kept. Some programs close thousands in a loop, just in case.
pub const KEPT_DESCRIPTORS: u32 = 128;
/// A supervisor with so many open files keeps no more, since its limit may be as low as 1,024.
const MAX_OWN_DESCRIPTORS: i32 = 400;

/// The supervisor's descriptor for a file of the program. It is closed with its last clone.
#[derive(Clone)]
pub struct Duplicate(Rc<OpenFile>);

struct OpenFile {
    file: File,
    first_metadata: Metadata,
    peer: OnceCell<Name>,
}

impl Duplicate {
    /// Returns the metadata from the time of its creation, of which the type and the numbers stay true.
    pub fn first_metadata(&self) -> &Metadata {
        &self.0.first_metadata
    }

    /// Like `names::read_peer`, for a stream socket. That connects only once.
    pub fn read_peer(&self) -> Option<Name> {
        let peer = self.0.peer.get().copied().or_else(|| names::read_peer(self))?;
        Some(*self.0.peer.get_or_init(|| peer))
    }
}

impl Deref for Duplicate {
    type Target = File;

    fn deref(&self) -> &File {
        &self.0.file
    }
}

/// The way to the descriptors of one process.
pub struct Duplicator {
    process: Tracee,
    way: Way,
    sees_closes: bool,
    /// By the program's descriptor.
    kept: RefCell<BTreeMap<u32, Duplicate>>,
    /// Why a duplicate of a valid descriptor could not be made. The supervisor takes it, for the report.
    pub failure: Cell<Option<FailedCall>>,
}

enum Way {
    Pidfd(File),
    Socket(Rc<Receiver>),
}

impl Duplicator {
    /// Without a receiver, it uses `pidfd_getfd`.
    pub fn new(process: Tracee, receiver: Option<Rc<Receiver>>, sees_closes: bool) -> io::Result<Duplicator> {
        let way = match receiver {
            Some(receiver) => Way::Socket(receiver),
            None => Way::Pidfd(process.open_pidfd()?),
        };
        Ok(Duplicator { process, way, sees_closes, kept: RefCell::default(), failure: Cell::new(None) })
    }

    /// `thread` belongs to the process, and is stopped at the entry or the exit of a system call.
    pub fn duplicate(&self, thread: Tracee, descriptor: u32) -> io::Result<Duplicate> {
        if let Some(file) = self.kept.borrow().get(&descriptor) {
            return Ok(file.clone());
        }
        let file = self.fetch(thread, descriptor as i32)?;
        let file =
            Duplicate(Rc::new(OpenFile { first_metadata: file.metadata()?, file, peer: OnceCell::new() }));
        if self.sees_closes && descriptor < KEPT_DESCRIPTORS && file.as_raw_fd() < MAX_OWN_DESCRIPTORS {
            self.kept.borrow_mut().insert(descriptor, file.clone());
        }
        Ok(file)
    }

    /// Call this before the program closes or replaces these descriptors.
    pub fn forget(&self, descriptors: RangeInclusive<u32>) {
        self.kept.borrow_mut().retain(|descriptor, _| !descriptors.contains(descriptor));
    }

    fn fetch(&self, thread: Tracee, descriptor: i32) -> io::Result<File> {
        let result = match &self.way {
            // SAFETY: the call takes no pointer, and returns a new descriptor.
            Way::Pidfd(pidfd) => unsafe {
                os::own("pidfd_getfd", libc::syscall(libc::SYS_pidfd_getfd, pidfd.as_raw_fd(), descriptor, 0))
            },
            Way::Socket(_) if descriptor < 0 => Err(FailedCall::error("sendmsg", libc::EBADF)),
            Way::Socket(receiver) => {
                send_descriptor(thread, descriptor, receiver).and_then(|()| receiver.receive(self.process))
            }
        };
        let failure = result.as_ref().err().and_then(FailedCall::find);
        if failure.is_some_and(|failure| !matches!(failure.errno, libc::EBADF | libc::ESRCH)) {
            self.failure.set(failure);
        }
        result
    }
}

/// The supervisor's socket for descriptors.
pub struct Receiver {
    socket: File,
    /// A `sockaddr_un` with an abstract name. The kernel chooses five characters, so it has 8 bytes.
    address: [u8; 8],
}

/// The control message `SCM_RIGHTS` with one descriptor.
#[repr(C)]
struct Rights {
    header: libc::cmsghdr,
    descriptor: i32,
}

/// The control messages that a `Receiver` gets, in the kernel's order.
#[repr(C)]
struct Received {
    header: libc::cmsghdr,
    sender: libc::ucred,
    rights: Rights,
}

impl Receiver {
    pub fn new() -> io::Result<Receiver> {
        let kind = libc::SOCK_DGRAM | libc::SOCK_CLOEXEC | libc::SOCK_NONBLOCK;
        let (family, is_on) = (libc::AF_UNIX as u16, 1i32);
        let (mut address, mut size) = ([0u8; 8], 8);
        // SAFETY: the descriptor is new, and each pointer is to as many bytes as is passed with it.
        unsafe {
            let socket = os::own("socket", libc::socket(libc::AF_UNIX, kind, 0))?;
            let (own, option) = (socket.as_raw_fd(), (&raw const is_on).cast());
            check("setsockopt", libc::setsockopt(own, libc::SOL_SOCKET, libc::SO_PASSCRED, option, 4))?;
            check("bind", libc::bind(own, (&raw const family).cast(), 2))?;
            check("getsockname", libc::getsockname(own, address.as_mut_ptr().cast(), &mut size))?;
            Ok(Receiver { socket, address })
        }
    }

    /// Returns the descriptor that `process` has sent. Others can find the socket too, and are ignored.
    fn receive(&self, process: Tracee) -> io::Result<File> {
        loop {
            // SAFETY: all zeros are valid for both types, and the pointer is to a value of the given size.
            // The kernel writes `SCM_RIGHTS` only together with a new descriptor.
            unsafe {
                let (mut message, mut control): (libc::msghdr, Received) = (zeroed(), zeroed());
                message.msg_control = (&raw mut control).cast();
                message.msg_controllen = (offset_of!(Received, rights.descriptor) + size_of::<i32>()) as _;
                let flags = libc::MSG_CMSG_CLOEXEC;
                check("recvmsg", libc::recvmsg(self.socket.as_raw_fd(), &mut message, flags) as i64)?;
                let file = (control.rights.header.cmsg_type == libc::SCM_RIGHTS)
                    .then(|| File::from_raw_fd(control.rights.descriptor));
                if control.sender.pid == process.0 {
                    return file.ok_or_else(|| FailedCall::error("recvmsg", libc::EMFILE));
                }
            }
        }
    }
}

fn send_descriptor(thread: Tracee, descriptor: i32, receiver: &Receiver) -> io::Result<()> {
    let registers = thread.registers();
    // The space below the stack pointer may not be mapped, or hold the arguments of a changed call. So the
    // message is put into the stack's current page, whose content is restored.
    let place = registers.rsp & !(PAGE_SIZE - 1);
    let message = encode_message(place, descriptor, receiver.address);
    let original = thread.read_exactly(place, message.len())?;
    let mut detour = Detour::begin(thread, registers)?;
    thread.write(place, &message);
    let result = detour.send(place, descriptor);
    thread.write(place, &original);
    detour.end().and(result)
}

/// Makes a thread call `mprotect` for each range, with the `syscall` instruction at the given address. Returns
/// whether all of the calls have succeeded.
pub fn change_protection(
    thread: Tracee,
    instruction: u64,
    ranges: &[Range<u64>],
    protection: i32,
) -> io::Result<bool> {
    let mut detour = Detour::begin_at(thread, thread.registers(), instruction)?;
    let mut has_succeeded = true;
    for Range { start, end } in ranges {
        has_succeeded &= detour.execute(Sysno::mprotect, [*start, end - start, protection as u64]).is_ok();
    }
    detour.end().map(|()| has_succeeded)
}

/// Returns a `msghdr` for the address `place`, followed by the name and the `Rights` to which it points.
fn encode_message(place: u64, descriptor: i32, name: [u8; 8]) -> Vec<u8> {
    let name_place = place + size_of::<libc::msghdr>() as u64;
    let (name_size, rights_size) = (name.len() as u64, (offset_of!(Rights, descriptor) + 4) as u64);
    let header = [name_place, name_size, 0, 0, name_place + name_size, rights_size, 0].map(u64::to_ne_bytes);
    let rights = [libc::SOL_SOCKET, libc::SCM_RIGHTS, descriptor].map(i32::to_ne_bytes);
    [header.as_flattened(), &name, &rights_size.to_ne_bytes(), rights.as_flattened()].concat()
}

/// A thread that makes calls for the supervisor, with all signals blocked, and then returns to its own.
struct Detour {
    thread: Tracee,
    registers: Registers,
    signal_mask: u64,
    /// The address of a `syscall` instruction.
    instruction: u64,
    /// Whether its own call had not been executed yet.
    began_at_entry: bool,
    is_at_entry: bool,
}

impl Detour {
    fn begin(thread: Tracee, registers: Registers) -> io::Result<Detour> {
        // The instruction is behind the thread, unless its call has been rewound.
        let size = SYSCALL_INSTRUCTION.len();
        let instruction = [registers.rip - size as u64, registers.rip]
            .into_iter()
            .find(|&address| thread.read(address, size) == SYSCALL_INSTRUCTION)
            .ok_or_else(|| FailedCall::error("process_vm_readv", libc::EFAULT))?;
        Detour::begin_at(thread, registers, instruction)
    }

    fn begin_at(thread: Tracee, registers: Registers, instruction: u64) -> io::Result<Detour> {
        let is_at_entry = thread.is_at_call_entry()?;
        let signal_mask = thread.replace_signal_mask(u64::MAX)?;
        Ok(Detour { thread, registers, signal_mask, instruction, began_at_entry: is_at_entry, is_at_entry })
    }

    fn send(&mut self, message: u64, descriptor: i32) -> io::Result<()> {
        let kind = libc::SOCK_DGRAM | libc::SOCK_NONBLOCK;
        let socket = self.execute(Sysno::socket, [libc::AF_UNIX as u64, kind as u64, 0])?;
        let result = if socket == descriptor as u64 {
            Err(FailedCall::error("sendmsg", libc::EBADF)) // the descriptor was free
        } else {
            self.execute(Sysno::sendmsg, [socket, message, 0]).map(drop)
        };
        self.execute(Sysno::close, [socket, 0, 0]).and(result)
    }

    fn execute(&mut self, number: Sysno, [rdi, rsi, rdx]: [u64; 3]) -> io::Result<u64> {
        self.enter_call()?;
        let rip = self.instruction + SYSCALL_INSTRUCTION.len() as u64;
        let orig_rax = number.id() as u64;
        self.thread.set_registers(&Registers { orig_rax, rdi, rsi, rdx, rip, ..self.registers });
        self.run_until(Stop::CallExit, Tracee::resume_to_call_boundary)?;
        let result = self.thread.registers().rax as i64;
        u64::try_from(result).map_err(|_| FailedCall::error(number.name(), -result as i32))
    }

    /// Stops the thread at the entry of a trapped call, which the caller replaces.
    fn enter_call(&mut self) -> io::Result<()> {
        if self.is_at_entry {
            return Ok(());
        }
        let (rax, rip) = (Sysno::sched_yield.id() as u64, self.instruction);
        self.thread.set_registers(&Registers { orig_rax: NO_CALL, rax, rip, ..self.registers });
        self.run_until(Stop::CallEntry, |thread| thread.resume(0))
    }

    /// Any other stop is a late interrupt by the watchdog, or `SIGSTOP`, which is not simulated.
    fn run_until(&mut self, wanted: Stop, resume: impl Fn(Tracee)) -> io::Result<()> {
        loop {
            resume(self.thread);
            if self.thread.wait_for_own_stop()? == wanted {
                self.is_at_entry = wanted == Stop::CallEntry;
                return Ok(());
            }
        }
    }

    fn end(mut self) -> io::Result<()> {
        if self.began_at_entry {
            self.enter_call()?;
        }
        self.thread.set_registers(&self.registers);
        self.thread.replace_signal_mask(self.signal_mask).map(drop)
    }
}
