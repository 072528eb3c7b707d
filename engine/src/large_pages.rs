//! What the system is asked about the memory of large tables.

/// Asks for large pages: lookups are random, and the tables of small ones are larger than the processor's caches.
#[cfg(target_os = "linux")]
pub fn in_large_pages<T>(items: &[T]) {
    let page = crate::memory::page_bytes();
    let start = (items.as_ptr() as usize).next_multiple_of(page);
    let end = (items.as_ptr() as usize + size_of_val(items)) & !(page - 1);
    if end > start {
        // SAFETY: the range lies within the slice, and the advice changes none of its contents; a refusal is no harm.
        unsafe { libc::madvise(start as *mut libc::c_void, end - start, libc::MADV_HUGEPAGE) };
    }
}

#[cfg(not(target_os = "linux"))]
pub fn in_large_pages<T>(_: &[T]) {}

/// From now on large blocks go back to the system when they are freed.  By itself glibc learns to keep those of up to
/// 32 MB, and then a search that has moved states to disk has no more room than before.
pub fn give_back_promptly() {
    #[cfg(all(target_os = "linux", target_env = "gnu"))]
    {
        unsafe extern "C" {
            safe fn mallopt(parameter: i32, value: i32) -> i32;
        }
        const MMAP_THRESHOLD: i32 = -3;
        mallopt(MMAP_THRESHOLD, 1 << 20);
    }
}
