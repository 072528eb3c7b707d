//! A bucket of a hash index: 16 entries, which fill one cache line.
//!
//! `Bucket::select` compares all entries at once, with SIMD instructions. A loop over them would end in a
//! mispredicted branch on nearly every lookup. For the entries 0x12, 0x25, 0x17, 0, ..., `select(0xF0, 0x10)`
//! returns 0b101, because the first and the third match.

use std::sync::atomic::AtomicU32;
use std::sync::atomic::Ordering::Relaxed;

pub const BUCKET_ENTRIES: usize = 16;

/// Entries are filled from the first; 0 is a free one.
#[derive(Clone, Copy, Default)]
#[repr(C, align(64))]
pub struct Bucket(pub [u32; BUCKET_ENTRIES]);

impl Bucket {
    /// Returns a bit for each entry that equals `value` in the bits of `mask`.
    #[cfg(target_arch = "x86_64")]
    #[inline]
    pub fn select(&self, mask: u32, value: u32) -> u32 {
        use std::arch::x86_64::*;
        // SAFETY: every x86-64 CPU has SSE2, and four vectors have the size of the entries.
        unsafe {
            let (mask, value) = (_mm_set1_epi32(mask as i32), _mm_set1_epi32(value as i32));
            let [a, b, c, d]: [__m128i; 4] = std::mem::transmute(self.0);
            let compare = |entries| _mm_cmpeq_epi32(_mm_and_si128(entries, mask), value);
            // Each comparison gives 32 equal bits. They are narrowed to one byte, and then to one bit.
            let low = _mm_packs_epi32(compare(a), compare(b));
            let high = _mm_packs_epi32(compare(c), compare(d));
            _mm_movemask_epi8(_mm_packs_epi16(low, high)) as u32
        }
    }

    #[cfg(not(target_arch = "x86_64"))]
    #[inline]
    pub fn select(&self, mask: u32, value: u32) -> u32 {
        self.0.iter().rev().fold(0, |bits, entry| bits << 1 | u32::from(entry & mask == value))
    }

    #[inline]
    pub fn is_full(&self) -> bool {
        self.0[BUCKET_ENTRIES - 1] != 0
    }

    /// Adds an entry. Returns false if the bucket is full.
    #[inline]
    pub fn try_push(&mut self, entry: u32) -> bool {
        let position = self.select(u32::MAX, 0).trailing_zeros() as usize;
        self.0.get_mut(position).map(|free| *free = entry).is_some()
    }
}

/// A bucket to which several threads add entries.
#[repr(C, align(64))]
pub struct SharedBucket([AtomicU32; BUCKET_ENTRIES]);

impl SharedBucket {
    pub fn share(buckets: &mut [Bucket]) -> &[SharedBucket] {
        // SAFETY: both types have the same layout, and the borrow rules out any other access.
        unsafe { &*(std::ptr::from_mut(buckets) as *const [SharedBucket]) }
    }

    /// As `Bucket::try_push`.
    #[inline]
    pub fn try_push(&self, entry: u32) -> bool {
        // A search without branches, for the first free entry or else the last: first its quarter, and then its
        // place there. Other threads only fill entries, so all before `position` are taken.
        let count_taken = |positions: [usize; 3]| -> usize {
            positions.iter().map(|&position| usize::from(self.0[position].load(Relaxed) != 0)).sum()
        };
        let quarter = 4 * count_taken([3, 7, 11]);
        let position = quarter + count_taken([quarter, quarter + 1, quarter + 2]);
        // A compare-and-swap is slow even if it fails, as it would in each full bucket.
        let mut free = self.0[position..].iter().filter(|entry| entry.load(Relaxed) == 0);
        free.any(|free| free.compare_exchange(0, entry, Relaxed, Relaxed).is_ok())
    }
}

/// Hints the CPU to load `target` into its cache.
#[inline]
pub fn prefetch<T>(target: *const T) {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: prefetching never faults, whatever the address.
    unsafe {
        use std::arch::x86_64::{_MM_HINT_T0, _mm_prefetch};
        _mm_prefetch(target.cast::<i8>(), _MM_HINT_T0);
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = target;
}

/// Like `prefetch`, but also takes the target from the caches of the other cores.
#[inline]
pub fn prefetch_for_write<T>(target: *const T) {
    #[cfg(target_arch = "x86_64")]
    // SAFETY: it never faults either. The intrinsic gives this instruction only with a target feature.
    unsafe {
        std::arch::asm!("prefetchw [{}]", in(reg) target, options(nostack, readonly, preserves_flags));
    }
    #[cfg(not(target_arch = "x86_64"))]
    let _ = target;
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn selects_the_matching_entries() {
        let mut bucket = Bucket::default();
        assert!((1..=16).all(|entry| bucket.try_push(entry << 27)));
        assert!(!bucket.try_push(1));
        assert_eq!((bucket.select(1 << 27, 1 << 27), bucket.select(u32::MAX, 1 << 31)), (0x5555, 1 << 15));
    }
}
