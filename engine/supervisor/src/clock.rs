//! The virtual clock. It is in memory that the program shares, so that most reads need no stop.
//!
//! Programs normally read the time through the vDSO, without a system call that the supervisor could trap. So
//! `patch_vdso` redirects `clock_gettime` to code in two shared pages. The first has a `Page`, and the second
//! has code that does this:
//!
//! ```text
//! reads_left -= 1
//! if reads_left < 0, or the clock's id is unknown: make the real system call, which is trapped
//! now += TICK
//! return now + origins[id]
//! ```
//!
//! There is one virtual time, `now`. The wall clock and the monotonic clock differ only in their origins.
//!
//! The scheduler refills `reads_left` each time that it resumes a thread. So a thread that polls the clock in
//! a loop still stops regularly.
//!
//! About one read in 50 stops.

use std::ffi::CStr;
use std::fs::{File, Metadata};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::path::Path;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use dscheck_util::random::Random;

use super::os::{check, create_memory_file, own};
use super::tracee::Tracee;

/// Nanoseconds; as a point in time, since the start of the run.
pub type Time = i64;
pub const MICROSECOND: Time = 1_000;
pub const MILLISECOND: Time = 1_000_000;
pub const SECOND: Time = 1_000_000_000;
pub const NEVER: Time = Time::MAX;
/// The duration of a read of the clock and of a trapped call. If it were 0, polling would never end.
pub const TICK: Time = MICROSECOND;
/// The wall clock at the start of a run: 2030-01-01. It is after the custom epochs of id generators.
const EPOCH: Time = 1_893_456_000 * SECOND;
/// After this many reads without a stop, the next is a system call, so that another thread can run.
const UNTRAPPED_READS: i64 = 50;
/// The shared code handles the clock ids below this, from `CLOCK_REALTIME` to `CLOCK_BOOTTIME`.
const CLOCK_COUNT: usize = 8;

const PAGE_SIZE: u64 = 4096;
pub const SHARED_SIZE: u64 = 2 * PAGE_SIZE;
/// The address of the shared pages in the program.
pub const SHARED_ADDRESS: u64 = 0x6ff0_0000_0000;
/// The descriptor under which the program inherits them.
pub const SHARED_DESCRIPTOR: i32 = 63;
/// Where two further functions begin in the second page. Both call its `clock_gettime`.
const GETTIMEOFDAY_OFFSET: u64 = 128;
const TIME_OFFSET: u64 = 192;

#[repr(C)]
struct Page {
    now: AtomicI64,
    reads_left: AtomicI64,
    /// The value of each clock at time 0, by its id.
    origins: [AtomicI64; CLOCK_COUNT],
}

// The code of the second page, as in the module's comment. `edi` has the clock's id, and `rsi` points to the
// `timespec` for the result. `r8` points to the `Page`, which has `now` at offset 0, `reads_left` at 8 and
// `origins` at 16. The supervisor only copies this code, padded to 256 bytes, so it is data here.
std::arch::global_asm!(
    ".pushsection .rodata",
    ".globl dscheck_clock_gettime",
    ".hidden dscheck_clock_gettime",
    "dscheck_clock_gettime:",
    "4: cmp edi, {count}",
    "jae 2f",
    "movabs r8, {page}",
    "dec qword ptr [r8 + 8]",
    "js 2f",
    "add qword ptr [r8], {tick}",
    "mov rax, [r8]",
    "mov ecx, edi",
    "add rax, [r8 + 16 + 8 * rcx]",
    "xor edx, edx",
    "mov ecx, {second}",
    "div rcx",
    "mov [rsi], rax",
    "mov [rsi + 8], rdx",
    "xor eax, eax",
    "ret",
    "2: mov eax, {call}",
    "3: syscall",
    "ret",
    // `gettimeofday(result, zone)`. The kernel's call is left for a zone, or for no result.
    ".org dscheck_clock_gettime + {gettimeofday}",
    "mov eax, {gettimeofday_call}",
    "test rsi, rsi",
    "jnz 3b",
    "test rdi, rdi",
    "jz 3b",
    "xchg rdi, rsi", // the clock 0 is `CLOCK_REALTIME`
    "call 4b",
    "mov eax, [rsi + 8]",
    "xor edx, edx",
    "mov ecx, 1000",
    "div ecx",
    "mov [rsi + 8], rax",
    "xor eax, eax",
    "ret",
    // `time(result)`
    ".org dscheck_clock_gettime + {time}",
    "mov r9, rdi",
    "sub rsp, 16",
    "mov rsi, rsp",
    "xor edi, edi",
    "call 4b",
    "pop rax",
    "pop rcx",
    "test r9, r9",
    "jz 5f",
    "mov [r9], rax",
    "5: ret",
    ".org dscheck_clock_gettime + 256",
    ".popsection",
    gettimeofday = const GETTIMEOFDAY_OFFSET,
    gettimeofday_call = const libc::SYS_gettimeofday,
    time = const TIME_OFFSET,
    count = const CLOCK_COUNT,
    page = const SHARED_ADDRESS,
    tick = const TICK,
    second = const SECOND,
    call = const libc::SYS_clock_gettime,
);

unsafe extern "C" {
    safe static dscheck_clock_gettime: [u8; 256];
}

pub struct Clock {
    page: &'static Page,
    /// The file in memory that has both shared pages.
    file: File,
    /// The monotonic clock at time 0. It is 0 until `boot_once` has chosen it.
    uptime: Time,
    /// How far a fault has moved the wall clock.
    wall_offset: Time,
    /// The time in which all threads have waited. The CPU clocks leave it out.
    idle_time: Time,
}

impl Clock {
    pub fn new() -> io::Result<Clock> {
        // SAFETY: the descriptors are new, and this process has opened too few files to own the fixed one.
        // The mapping is never removed, and any bytes are a valid `Page`.
        unsafe {
            let original = create_memory_file(c"clock")?;
            let file = own("dup2", libc::dup2(original.as_raw_fd(), SHARED_DESCRIPTOR))?;
            file.write_all_at(&dscheck_clock_gettime, PAGE_SIZE)?;
            let (size, access) = (size_of::<Page>(), libc::PROT_READ | libc::PROT_WRITE);
            let page = libc::mmap(std::ptr::null_mut(), size, access, libc::MAP_SHARED, file.as_raw_fd(), 0);
            check("mmap", page as i64)?;
            Ok(Clock { page: &*page.cast(), file, uptime: 0, wall_offset: 0, idle_time: 0 })
        }
    }

    /// Chooses the origin of the monotonic clock, which differs between machines and survives restarts.
    pub fn boot_once(&mut self, random: &mut Random) {
        if self.uptime == 0 {
            self.uptime = 1000 * SECOND + random.below(1000 * SECOND as usize) as Time;
        }
    }

    pub fn now(&self) -> Time {
        self.page.now.load(Relaxed)
    }

    pub fn after(&self, duration: Time) -> Time {
        self.now().saturating_add(duration)
    }

    pub fn advance_to(&self, time: Time) {
        self.page.now.fetch_max(time, Relaxed);
    }

    /// Returns how far the wall clock jumps ahead.
    pub fn set_wall_offset(&mut self, offset: Time) -> Time {
        let previous = std::mem::replace(&mut self.wall_offset, offset);
        self.share_origins();
        offset - previous
    }

    pub fn add_idle_time(&mut self, duration: Time) {
        self.idle_time += duration;
        self.share_origins();
    }

    fn share_origins(&self) {
        for (id, origin) in self.page.origins.iter().enumerate() {
            origin.store(self.origin(id as i32), Relaxed);
        }
    }

    /// Returns the value of a clock at time 0. Negative ids are the CPU clocks of given processes or threads.
    fn origin(&self, id: i32) -> Time {
        match id {
            libc::CLOCK_REALTIME | libc::CLOCK_REALTIME_COARSE | libc::CLOCK_TAI => EPOCH + self.wall_offset,
            ..0 | libc::CLOCK_PROCESS_CPUTIME_ID | libc::CLOCK_THREAD_CPUTIME_ID => -self.idle_time,
            _ => self.uptime,
        }
    }

    pub fn read(&self, id: i32) -> Time {
        self.origin(id) + self.now()
    }

    /// Returns the time at which the program's clock with this id will show `value`.
    pub fn time_of(&self, id: i32, value: Time) -> Time {
        if value == NEVER { NEVER } else { value.saturating_sub(self.origin(id)) }
    }

    pub fn allow_untrapped_reads(&self, is_allowed: bool) {
        self.page.reads_left.store(if is_allowed { UNTRAPPED_READS } else { 0 }, Relaxed);
    }

    pub fn is_shared_file(&self, path: &Path) -> bool {
        let identify = |found: io::Result<Metadata>| found.map(|found| (found.dev(), found.ino())).ok();
        identify(path.metadata()) == identify(self.file.metadata())
    }
}

/// Redirects the vDSO, at the address `vdso`, of a program that has mapped the shared pages. Returns whether
/// that succeeded.
pub fn patch_vdso(thread: Tracee, vdso: u64, saves_stops: bool) -> bool {
    // movabs rax, ADDRESS; jmp rax
    let jump = |offset: u64| {
        [&[0x48, 0xb8], &(SHARED_ADDRESS + PAGE_SIZE + offset).to_le_bytes()[..], &[0xff, 0xe0]].concat()
    };
    // mov eax, NUMBER; syscall; ret
    let call = |number: i64| [&[0xb8], &(number as u32).to_le_bytes()[..], &[0x0f, 0x05, 0xc3]].concat();
    let read_clock = |offset, number| if saves_stops { jump(offset) } else { call(number) };
    // mov rax, -ENOSYS; ret
    let refuse = [&[0x48, 0xc7, 0xc0], &(-libc::ENOSYS).to_le_bytes()[..], &[0xc3]].concat();
    let patch = |name, code: &[u8]| find_in_vdso(name).map(|offset| thread.patch_code(vdso + offset, code));
    // These functions would also bypass the supervisor. The first three are redirected. `getrandom`
    // fails, so that its caller uses the system call, which returns seeded bytes. A kernel's vDSO may lack
    // any of them, and `patch` then returns `None`, which is no failure.
    let optional = [
        patch(c"__vdso_gettimeofday", &read_clock(GETTIMEOFDAY_OFFSET, libc::SYS_gettimeofday)),
        patch(c"__vdso_time", &read_clock(TIME_OFFSET, libc::SYS_time)),
        patch(c"__vdso_getcpu", &call(libc::SYS_getcpu)),
        patch(c"__vdso_getrandom", &refuse),
    ];
    patch(c"__vdso_clock_gettime", &jump(0)) == Some(true) && !optional.contains(&Some(false))
}

/// Returns the offset of a function in the vDSO, which has the same layout in every process.
fn find_in_vdso(name: &CStr) -> Option<u64> {
    // SAFETY: both names are C strings, and nothing is loaded or called.
    unsafe {
        let vdso = libc::dlopen(c"linux-vdso.so.1".as_ptr(), libc::RTLD_NOW | libc::RTLD_NOLOAD);
        let address = libc::dlsym(vdso.as_mut()?, name.as_ptr()) as u64;
        address.checked_sub(libc::getauxval(libc::AT_SYSINFO_EHDR))
    }
}
