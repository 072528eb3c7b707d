//! A set of covered time gaps, as a union-find structure with path halving.

/// Gap g lies between positions g and g + 1. Gaps are never uncovered, so finding the next free one takes
/// amortised O(log n).
pub struct Gaps {
    next: Vec<u32>,
}

impl Gaps {
    /// Creates the free gaps `0..count`, plus gap `count` as a sentinel.
    pub fn new(count: u32) -> Gaps {
        Gaps { next: (0..=count).collect() }
    }

    /// Returns the first free gap at or after `gap`.
    pub fn next_free(&mut self, gap: u32) -> u32 {
        let mut current = gap as usize;
        while self.next[current] as usize != current {
            let parent = self.next[current] as usize;
            self.next[current] = self.next[parent];
            current = parent;
        }
        current as u32
    }

    /// Covers the gaps `from..to`.
    pub fn cover(&mut self, from: u32, to: u32) {
        let mut gap = self.next_free(from);
        while gap < to {
            self.next[gap as usize] = gap + 1;
            gap = self.next_free(gap + 1);
        }
    }
}
