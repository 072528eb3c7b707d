//! A per-thread cache of recently generated successors, by root.
//!
//! Steps that commute reach the same state twice in quick succession. Caching a few thousand roots avoids
//! most of the repeated lookups in the large table.

const ENTRIES: usize = 1 << 13;
/// Never a valid root: flat states leave a bit free, and node ids never reach the maximum.
const EMPTY: u64 = u64::MAX;

pub struct RecentRoots {
    roots: Vec<u64>,
    is_dirty: bool,
}

impl Default for RecentRoots {
    fn default() -> Self {
        RecentRoots { roots: vec![EMPTY; ENTRIES], is_dirty: false }
    }
}

impl RecentRoots {
    /// Inserts a root. Returns whether it was already cached.
    #[inline]
    pub fn test_and_insert(&mut self, root: u64, hash: u64) -> bool {
        self.is_dirty = true;
        std::mem::replace(&mut self.roots[hash as usize % ENTRIES], root) == root
    }

    pub fn clear(&mut self) {
        if std::mem::take(&mut self.is_dirty) {
            self.roots.fill(EMPTY);
        }
    }
}
