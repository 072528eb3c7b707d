//! Memory use of the process, the limits that the system sets on it, and the handling of failed allocations.
//!
//! `--memory` limits resident memory.  `ulimit -v` and `ulimit -d` limit what is mapped, which also counts thread
//! stacks, malloc arenas and the unused capacity of vectors.  Every check here covers both.

use std::alloc::{GlobalAlloc, Layout, System};
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// Address space that stays free at least, so that a computation can stop and report its result.
const RESERVE: u64 = 8 << 20;

/// Whether a check has failed near a `ulimit`, so that a higher `--memory` alone would help little.
static RAN_OUT: AtomicBool = AtomicBool::new(false);
/// The message and the exit status for a failed allocation; None: abort, as Rust does.
static LAST_RESORT: Mutex<Option<(String, i32)>> = Mutex::new(None);

/// Resident memory of this process; None on systems that do not report it.
pub fn resident_bytes() -> Option<u64> {
    memory_stats::memory_stats().map(|stats| stats.physical_mem as u64)
}

/// Whether `more` bytes fit within `limit` bytes of resident memory, and within the limits of the system.
pub fn has_room(limit: Option<u64>, more: u64) -> bool {
    let Some(limit) = limit else { return true };
    if resident_bytes().is_none_or(|used| used.saturating_add(more) <= limit) {
        return can_map(more);
    }
    RAN_OUT.fetch_or(address_space_left().is_some_and(|left| left < limit), Ordering::Relaxed);
    false
}

/// Whether `ulimit` leaves room for `more` bytes, and for what is allocated until the next check.
pub fn can_map(more: u64) -> bool {
    let Some(left) = address_space_left() else { return true };
    let fits = left >= more.saturating_add(RESERVE.max(resident_bytes().unwrap_or(0) / 6));
    RAN_OUT.fetch_or(!fits, Ordering::Relaxed);
    fits
}

/// Whether a check has failed because of `ulimit` since the last call.
pub fn address_space_ran_out() -> bool {
    RAN_OUT.swap(false, Ordering::Relaxed)
}

/// Bytes that can still be mapped under `ulimit -v` and `ulimit -d`; None if neither is set.
#[cfg(target_os = "linux")]
pub fn address_space_left() -> Option<u64> {
    // Each resource with the field of /proc/self/statm that it limits.
    let limited =
        [(libc::RLIMIT_AS, 0), (libc::RLIMIT_DATA, 5)].into_iter().filter_map(|(resource, field)| {
            let mut limit = libc::rlimit { rlim_cur: 0, rlim_max: 0 };
            // SAFETY: the pointer is to a valid `rlimit`.
            if unsafe { libc::getrlimit(resource, &mut limit) } != 0 || limit.rlim_cur == libc::RLIM_INFINITY
            {
                return None;
            }
            let mut statm = [0; 256]; // on the stack: this also runs when nothing can be allocated
            let length =
                std::io::Read::read(&mut std::fs::File::open("/proc/self/statm").ok()?, &mut statm).ok()?;
            let pages: usize =
                std::str::from_utf8(&statm[..length]).ok()?.split_whitespace().nth(field)?.parse().ok()?;
            let most = usize::try_from(limit.rlim_cur).unwrap_or(usize::MAX);
            Some(most.saturating_sub(pages * page_bytes()) as u64)
        });
    limited.min()
}

#[cfg(not(target_os = "linux"))]
pub fn address_space_left() -> Option<u64> {
    None
}

#[cfg(target_os = "linux")]
pub fn page_bytes() -> usize {
    // SAFETY: it only reads a constant of the system.
    unsafe { libc::sysconf(libc::_SC_PAGESIZE) as usize }
}

/// Like `Vec::reserve`, but under `ulimit` it adds a sixteenth, which `can_map` keeps free, instead of doubling.
#[inline]
pub fn reserve<T>(items: &mut Vec<T>, more: usize) {
    #[cold]
    fn grow<T>(items: &mut Vec<T>, more: usize) {
        if size_of_val(&items[..]) >= 1 << 20 && address_space_left().is_some() {
            items.reserve_exact(more.max(items.len() / 16));
        } else {
            items.reserve(more);
        }
    }
    if items.capacity() - items.len() < more {
        grow(items, more);
    }
}

/// Bytes that new thread stacks may take together: an eighth of the address space that is left.
pub fn room_for_stacks() -> usize {
    address_space_left().map_or(usize::MAX, |left| (left / 8) as usize)
}

/// Under `ulimit`, allows one malloc arena per free GiB: glibc maps 64 MiB for each, and makes one per thread.
pub fn limit_arenas() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if let Some(gibibytes @ ..64) = address_space_left().map(|left| left >> 30) {
        // SAFETY: it only sets a parameter of malloc.
        unsafe { libc::mallopt(libc::M_ARENA_MAX, gibibytes as i32 + 1) };
    }
}

/// From now on a failed allocation prints the message and exits with the status.  None restores the abort.
pub fn set_last_resort(exit: Option<(String, i32)>) {
    *LAST_RESORT.lock().unwrap_or_else(PoisonError::into_inner) = exit;
    #[cfg(target_os = "linux")]
    if address_space_left().is_some() {
        cover_libraries();
    }
}

/// Extends the last resort to C libraries that end the process when they get no memory: OpenBLAS calls `exit(1)`,
/// which would mean "violated", C++ aborts, and others use the null pointer.
#[cfg(target_os = "linux")]
fn cover_libraries() {
    /// More than any of them requests at once.
    const NEARLY_FULL: u64 = 64 << 20;
    static INSTALLED: std::sync::Once = std::sync::Once::new();

    extern "C" fn on_exit() {
        if address_space_left().is_some_and(|left| left < NEARLY_FULL) {
            exit_if_requested();
        }
    }
    extern "C" fn on_crash(signal: libc::c_int) {
        on_exit();
        // SAFETY: both may be called in a signal handler.
        unsafe {
            libc::signal(signal, libc::SIG_DFL);
            libc::raise(signal);
        }
    }
    // SAFETY: the handlers allocate nothing, and Python never unloads an extension.
    INSTALLED.call_once(|| unsafe {
        libc::atexit(on_exit);
        for signal in [libc::SIGABRT, libc::SIGSEGV] {
            libc::signal(signal, on_crash as *const () as libc::sighandler_t);
        }
    });
}

/// The system's allocator, with the last resort.  An allocator must not unwind, so it cannot raise an error.
struct Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

// SAFETY: every call goes to `System` unchanged.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        checked(unsafe { System.alloc(layout) })
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        checked(unsafe { System.alloc_zeroed(layout) })
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        checked(unsafe { System.realloc(block, layout, size) })
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        unsafe { System.dealloc(block, layout) }
    }
}

#[inline]
fn checked(block: *mut u8) -> *mut u8 {
    if block.is_null() {
        exit_if_requested();
    }
    block
}

/// Allocates nothing.  The lock stays held, so that only one thread prints.
#[cold]
fn exit_if_requested() {
    if let Some((message, status)) = &*LAST_RESORT.lock().unwrap_or_else(PoisonError::into_inner) {
        let _ = std::io::stderr().write_all(message.as_bytes()); // the status still reports it
        // SAFETY: it ends the process without running any handler.
        unsafe { libc::_exit(*status) }
    }
}
