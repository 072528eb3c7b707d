//! Orbit sizes of the stored states, for exact state counts under symmetry reduction.
//!
//! With three servers, "no server leads" has an orbit of 1, and "one server leads" an orbit of 3. So these
//! two stored states represent four.

use std::ops::Range;

use dscheck_util::interner::remove_flagged;
use dscheck_util::large_pages::extend_table;

const PREFIX_STRIDE: usize = 256;

/// The orbit size of each stored state. Empty without symmetry reduction: each state then represents only
/// itself.
#[derive(Default)]
pub struct OrbitSizes {
    sizes: Vec<u32>,
    /// Entry `i` is the sum of the first `(i + 1) * PREFIX_STRIDE` sizes. These sums keep `count_represented`
    /// fast, which a search calls for every progress report.
    prefix_sums: Vec<u64>,
}

impl OrbitSizes {
    pub fn sizes(&self) -> &[u32] {
        &self.sizes
    }

    pub fn extend(&mut self, sizes: &[u32]) {
        extend_table(&mut self.sizes, sizes);
        for chunk in self.sizes[self.prefix_sums.len() * PREFIX_STRIDE..].as_chunks::<PREFIX_STRIDE>().0 {
            self.prefix_sums.push(self.prefix_sums.last().unwrap_or(&0) + total_size(chunk));
        }
    }

    /// Removes the sizes of states that the store has dropped as duplicates. `duplicates[i]` says whether to
    /// remove that of state `first + i`.
    pub fn remove_duplicates(&mut self, first: usize, duplicates: &[bool]) {
        remove_flagged(&mut self.sizes, first, duplicates);
        self.prefix_sums.truncate(first / PREFIX_STRIDE);
        // Computes the prefix sums that were cut off.
        self.extend(&[]);
    }

    /// Returns the number of states that a range of stored states represents.
    pub fn count_represented(&self, stored: Range<usize>) -> u64 {
        let prefix_sum = |end: usize| {
            self.prefix_sums[..end / PREFIX_STRIDE].last().unwrap_or(&0)
                + total_size(&self.sizes[end - end % PREFIX_STRIDE..end])
        };
        if self.sizes.is_empty() {
            stored.len() as u64
        } else {
            prefix_sum(stored.end) - prefix_sum(stored.start)
        }
    }
}

pub fn total_size(sizes: &[u32]) -> u64 {
    sizes.iter().map(|&size| u64::from(size)).sum()
}
