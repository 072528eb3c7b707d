//! Memory use of the process, the limits that the system sets on it, and the handling of failed allocations.
//!
//! There are two kinds of limit. `--memory` limits resident memory, and only dscheck enforces it. `ulimit -v`
//! and `ulimit -d` limit the mapped address space, which also counts thread stacks, malloc arenas and the
//! unused capacity of vectors. Beyond those, an allocation fails.
//!
//! A computation that runs out of memory should end as "undecided", and not crash. So:
//!
//! * `has_room` and `can_map` check the limits in advance, so that the computation can stop by itself;
//! * `reserve`, `stack_allowance` and `limit_arenas` save address space under `ulimit`;
//! * if an allocation fails anyway, the process exits as `set_out_of_memory_exit` has specified.

use std::alloc::{GlobalAlloc, Layout, System};
use std::io::Write;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};

/// The minimum address space to keep free, so that a computation can stop and report its result.
const RESERVE_BYTES: u64 = 8 << 20;

/// Whether a check has failed with little address space left. The advice to the user must then name `ulimit`,
/// since a higher `--memory` alone would help little.
static RAN_OUT: AtomicBool = AtomicBool::new(false);
/// The message and the exit status for a failed allocation; None: abort, as Rust does.
static OUT_OF_MEMORY_EXIT: Mutex<Option<(String, i32)>> = Mutex::new(None);

/// Returns the resident memory of this process, or `None` on systems that do not report it.
pub fn resident_bytes() -> Option<u64> {
    memory_stats::memory_stats().map(|stats| stats.physical_mem as u64)
}

/// Returns whether `extra` bytes fit within `limit` bytes of resident memory and within the system's limits.
/// Always true without a `limit`.
pub fn has_room(limit: Option<u64>, extra: u64) -> bool {
    let Some(limit) = limit else { return true };
    if resident_bytes().is_none_or(|used| used.saturating_add(extra) <= limit) {
        return can_map(extra);
    }
    // `--memory` is exceeded. If the free address space is less than that limit again, then `ulimit` would
    // not even allow twice the memory, so it counts as a cause too.
    RAN_OUT.fetch_or(address_space_left().is_some_and(|free| free < limit), Ordering::Relaxed);
    false
}

/// Returns whether `ulimit` leaves room for `extra` bytes, and for the allocations until the next check.
/// Those are estimated as a sixth of the resident memory.
pub fn can_map(extra: u64) -> bool {
    let Some(free) = address_space_left() else { return true };
    let fits = free >= extra.saturating_add(RESERVE_BYTES.max(resident_bytes().unwrap_or(0) / 6));
    RAN_OUT.fetch_or(!fits, Ordering::Relaxed);
    fits
}

/// Returns and clears `RAN_OUT`.
pub fn address_space_ran_out() -> bool {
    RAN_OUT.swap(false, Ordering::Relaxed)
}

/// Returns the bytes that can still be mapped under `ulimit -v` and `ulimit -d`; `None` if neither is set.
#[cfg(target_os = "linux")]
pub fn address_space_left() -> Option<u64> {
    // Each resource with the field of /proc/self/statm that it limits.
    let free_bytes =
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
            let max_bytes = usize::try_from(limit.rlim_cur).unwrap_or(usize::MAX);
            Some(max_bytes.saturating_sub(pages * page_bytes()) as u64)
        });
    free_bytes.min()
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

/// Like `Vec::reserve`. But under `ulimit`, a large vector grows by a sixteenth instead of doubling, which
/// fits in the room that `can_map` keeps free.
#[inline]
pub fn reserve<T>(items: &mut Vec<T>, extra: usize) {
    #[cold]
    fn grow<T>(items: &mut Vec<T>, extra: usize) {
        if size_of_val(&items[..]) >= 1 << 20 && address_space_left().is_some() {
            items.reserve_exact(extra.max(items.len() / 16));
        } else {
            items.reserve(extra);
        }
    }
    if items.capacity() - items.len() < extra {
        grow(items, extra);
    }
}

/// The stack size of a worker thread: Rust's default.
pub const STACK_BYTES: usize = 2 << 20;

/// Returns the total bytes that new thread stacks may use: an eighth of the free address space.
pub fn stack_allowance() -> usize {
    address_space_left().map_or(usize::MAX, |free| (free / 8) as usize)
}

/// Under `ulimit`, allows one malloc arena, and one more per free GiB. By default, glibc makes an arena for
/// each thread, and maps 64 MiB for each arena. With 64 GiB or more free, the default stays.
pub fn limit_arenas() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    if let Some(gibibytes @ ..64) = address_space_left().map(|free| free >> 30) {
        // SAFETY: it only sets a parameter of malloc.
        unsafe { libc::mallopt(libc::M_ARENA_MAX, gibibytes as i32 + 1) };
    }
}

/// Makes a failed allocation print the message and exit with the status. `None` restores the default, an
/// abort.
pub fn set_out_of_memory_exit(exit: Option<(String, i32)>) {
    *OUT_OF_MEMORY_EXIT.lock().unwrap_or_else(PoisonError::into_inner) = exit;
    #[cfg(target_os = "linux")]
    if address_space_left().is_some() {
        install_exit_handlers();
    }
}

/// Applies the out-of-memory exit to C libraries that end the process when an allocation fails: OpenBLAS
/// calls `exit(1)`, which would mean "violated", C++ aborts, and others dereference the null pointer.
///
/// The handlers cannot see why the process ends. So they assume a failed allocation if little address space
/// is left, and otherwise let the exit or the crash proceed.
#[cfg(target_os = "linux")]
fn install_exit_handlers() {
    /// Larger than any single allocation of these libraries.
    const LOW_ADDRESS_SPACE_BYTES: u64 = 64 << 20;
    static INSTALLED: std::sync::Once = std::sync::Once::new();

    extern "C" fn on_exit() {
        if address_space_left().is_some_and(|free| free < LOW_ADDRESS_SPACE_BYTES) {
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

/// The system allocator plus the out-of-memory exit. An allocator must not unwind, so it cannot raise an
/// error.
struct Allocator;

#[global_allocator]
static ALLOCATOR: Allocator = Allocator;

// SAFETY: every call goes to `System` unchanged.
unsafe impl GlobalAlloc for Allocator {
    #[inline]
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        check_allocation(unsafe { System.alloc(layout) })
    }

    #[inline]
    unsafe fn alloc_zeroed(&self, layout: Layout) -> *mut u8 {
        check_allocation(unsafe { System.alloc_zeroed(layout) })
    }

    #[inline]
    unsafe fn realloc(&self, block: *mut u8, layout: Layout, size: usize) -> *mut u8 {
        check_allocation(unsafe { System.realloc(block, layout, size) })
    }

    #[inline]
    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        unsafe { System.dealloc(block, layout) }
    }
}

#[inline]
fn check_allocation(block: *mut u8) -> *mut u8 {
    if block.is_null() {
        exit_if_requested();
    }
    block
}

/// Exits as set by `set_out_of_memory_exit`, without allocating. The lock stays held, so that only one thread
/// prints.
#[cold]
fn exit_if_requested() {
    if let Some((message, status)) = &*OUT_OF_MEMORY_EXIT.lock().unwrap_or_else(PoisonError::into_inner) {
        let _ = std::io::stderr().write_all(message.as_bytes()); // the status still reports it
        // SAFETY: it ends the process without running any handler.
        unsafe { libc::_exit(*status) }
    }
}
