//! Finds the time segments that at most one interval covers, while intervals are removed.
//!
//! Each interval is the presence interval of one value of a stack.
//!
//! ```text
//! segment   0  1  2
//! value 0   #  #  #
//! value 1      #
//! ```
//!
//! `drain_uncovered` reports segments 0 and 2, each with value 0. After value 1 is removed, segment 1 is
//! reported, also with value 0. Each segment is reported only once.
//!
//! A segment tree counts the intervals that cover each segment. A second tree has the XOR of their values'
//! ids, which is the id of the only one when the count is 1.

/// The value that is reported for a segment that no interval covers.
const NONE: u32 = u32::MAX;
/// The count assigned to a segment once it has been reported. It is so large that it never falls to 1 again.
const REPORTED: u32 = u32::MAX / 2;

/// A segment tree with range decrement and minimum count.
pub struct CoverageTree {
    /// Per node: the least count below it, before the `decrements` of its ancestors are subtracted. Node n
    /// has the children 2n and 2n + 1, and segment s is the leaf `leaf_count + s`.
    min_counts: Vec<u32>,
    /// Per inner node: the decrement that still applies to its whole subtree.
    decrements: Vec<u32>,
    leaf_count: usize,
    /// A Fenwick tree whose prefix at a segment is the XOR of the ids of the values that cover it.
    xor_tree: Vec<u32>,
}

impl CoverageTree {
    /// Takes the half-open range of segments of each value. The index of a range is the id of its value.
    pub fn new(segment_count: u32, intervals: &[(u32, u32)]) -> CoverageTree {
        let leaf_count = (segment_count as usize).next_power_of_two();
        // The leaves beyond `segment_count` only fill up the tree. They keep `REPORTED`, so are never
        // reported.
        let mut min_counts = vec![REPORTED; 2 * leaf_count];
        let mut count_changes = vec![0_i32; segment_count as usize + 1];
        let mut xor_tree = vec![0; segment_count as usize + 1];
        for (value_id, &(from, to)) in (0_u32..).zip(intervals) {
            count_changes[from as usize] += 1;
            count_changes[to as usize] -= 1;
            // From `to` on, the two toggles cancel, which leaves the id in just the segments `from..to`.
            toggle_suffix(&mut xor_tree, from, value_id);
            toggle_suffix(&mut xor_tree, to, value_id);
        }
        let mut count = 0;
        for (leaf, change) in
            min_counts[leaf_count..].iter_mut().zip(&count_changes[..segment_count as usize])
        {
            count += change;
            *leaf = count as u32;
        }
        for node in (1..leaf_count).rev() {
            min_counts[node] = min_counts[2 * node].min(min_counts[2 * node + 1]);
        }
        CoverageTree { min_counts, decrements: vec![0; leaf_count], leaf_count, xor_tree }
    }

    /// Appends each unreported segment covered by at most one value, as (segment, that value or `NONE`).
    pub fn drain_uncovered(&mut self, uncovered: &mut Vec<(u32, u32)>) {
        self.collect(1, 0, uncovered);
    }

    /// Removes a value's interval, then reports segments like `drain_uncovered`.
    pub fn remove(&mut self, value: u32, (from, to): (u32, u32), uncovered: &mut Vec<(u32, u32)>) {
        toggle_suffix(&mut self.xor_tree, from, value);
        toggle_suffix(&mut self.xor_tree, to, value);
        self.subtract(1, 0, self.leaf_count, from as usize, to as usize);
        self.collect(1, 0, uncovered);
    }

    /// Decrements the segments `from..to` below a node, which spans the segments `begin..end`.
    fn subtract(&mut self, node: usize, begin: usize, end: usize, from: usize, to: usize) {
        if to <= begin || end <= from {
            return;
        }
        if from <= begin && end <= to {
            self.min_counts[node] -= 1;
            if node < self.leaf_count {
                self.decrements[node] += 1;
            }
            return;
        }
        let middle = usize::midpoint(begin, end);
        self.subtract(2 * node, begin, middle, from, to);
        self.subtract(2 * node + 1, middle, end, from, to);
        self.min_counts[node] =
            self.min_counts[2 * node].min(self.min_counts[2 * node + 1]) - self.decrements[node];
    }

    /// Reports the leaves below `node` whose count is at most 1. `pending_decrement` is the sum of its
    /// ancestors' decrements.
    fn collect(&mut self, node: usize, pending_decrement: u32, uncovered: &mut Vec<(u32, u32)>) {
        if self.min_counts[node] - pending_decrement > 1 {
            return;
        }
        if node >= self.leaf_count {
            let segment = (node - self.leaf_count) as u32;
            // The segment's count is `min_counts[node] - pending_decrement`, which is 0 or 1 here.
            let value = if self.min_counts[node] == pending_decrement {
                NONE
            } else {
                prefix_xor(&self.xor_tree, segment)
            };
            uncovered.push((segment, value));
            self.min_counts[node] = REPORTED;
            return;
        }
        let pending_decrement = pending_decrement + self.decrements[node];
        self.collect(2 * node, pending_decrement, uncovered);
        self.collect(2 * node + 1, pending_decrement, uncovered);
        self.min_counts[node] =
            self.min_counts[2 * node].min(self.min_counts[2 * node + 1]) - self.decrements[node];
    }
}

fn toggle_suffix(tree: &mut [u32], segment: u32, value_id: u32) {
    let mut index = segment as usize + 1;
    while index <= tree.len() {
        tree[index - 1] ^= value_id;
        index += index.isolate_lowest_one();
    }
}

fn prefix_xor(tree: &[u32], segment: u32) -> u32 {
    let mut index = segment as usize + 1;
    let mut sum = 0;
    while index > 0 {
        sum ^= tree[index - 1];
        index &= index - 1;
    }
    sum
}
