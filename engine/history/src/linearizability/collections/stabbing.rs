//! Interval stabbing queries: finds an interval that contains a point, and removes it.
//!
//! If group 0 has the intervals `(1, 4)` and `(3, 6)`, with the ids 0 and 1, then `pop_containing(0, 5)`
//! returns `Some(1)`, and a second such call `None`. A query sees only the intervals of its group, and takes
//! O(log n).
//!
//! The stack checker uses this to find the operations that can take effect at a given time.

/// A segment tree of maximum end points over grouped intervals, sorted by (group, start).
pub struct StabbingTree {
    /// Per leaf: the interval's (group, start).
    starts: Vec<(u32, u32)>,
    /// Per leaf: the interval's id.
    ids: Vec<u32>,
    /// Per node: 1 + the maximum end below it, or 0 if it has no interval. The root is node 1, and the
    /// children of node n are `2n` and `2n + 1`. The leaves are the nodes from `leaf_count` on.
    max_ends: Vec<u32>,
    /// The number of intervals, rounded up to a power of two.
    leaf_count: usize,
}

#[derive(Clone, Copy)]
struct Interval {
    group: u32,
    first: u32,
    last: u32,
    id: u32,
}

impl StabbingTree {
    /// Takes closed intervals as (group, (first, last)) and numbers them from 0.
    pub fn new(intervals: impl Iterator<Item = (u32, (u32, u32))>) -> StabbingTree {
        let mut sorted: Vec<Interval> = intervals
            .zip(0_u32..)
            .map(|((group, (first, last)), id)| Interval { group, first, last, id })
            .collect();
        sorted.sort_unstable_by_key(|interval| (interval.group, interval.first));
        let leaf_count = sorted.len().next_power_of_two();
        let mut max_ends = vec![0; 2 * leaf_count];
        for (leaf, interval) in max_ends[leaf_count..].iter_mut().zip(&sorted) {
            *leaf = interval.last + 1;
        }
        for node in (1..leaf_count).rev() {
            max_ends[node] = max_ends[2 * node].max(max_ends[2 * node + 1]);
        }
        StabbingTree {
            starts: sorted.iter().map(|interval| (interval.group, interval.first)).collect(),
            ids: sorted.iter().map(|interval| interval.id).collect(),
            max_ends,
            leaf_count,
        }
    }

    /// Removes an interval of `group` that contains `point`, and returns its id.
    pub fn pop_containing(&mut self, group: u32, point: u32) -> Option<u32> {
        // The leaves `from..to` are the group's intervals that start at or before the point.
        let from = if group == 0 { 0 } else { self.starts.partition_point(|&start| start < (group, 0)) };
        let to = self.starts.partition_point(|&start| start <= (group, point));
        let leaf = self.find_leaf(from, to, point + 1)?;
        let mut node = leaf;
        self.max_ends[node] = 0;
        while node > 1 {
            node /= 2;
            self.max_ends[node] = self.max_ends[2 * node].max(self.max_ends[2 * node + 1]);
        }
        Some(self.ids[leaf - self.leaf_count])
    }

    /// Returns the node of one of the leaves `from..to` whose entry in `max_ends` is at least `threshold`.
    ///
    /// It covers the range with whole subtrees, from the leaves upwards. `left..right` are the nodes of one
    /// level that remain to be tested. If the node at either end has its sibling outside that range, it is
    /// tested by itself. The others form pairs, for which their parents stand on the next level. With 8
    /// leaves, `1..6` is the nodes `9..14`: node 9 is tested, and then the nodes 5 and 6, the parents of 10
    /// to 13.
    fn find_leaf(&self, from: usize, to: usize, threshold: u32) -> Option<usize> {
        let (mut left, mut right) = (from + self.leaf_count, to + self.leaf_count);
        while left < right {
            if left % 2 == 1 {
                if self.max_ends[left] >= threshold {
                    return Some(self.descend(left, threshold));
                }
                left += 1;
            }
            if right % 2 == 1 {
                right -= 1;
                if self.max_ends[right] >= threshold {
                    return Some(self.descend(right, threshold));
                }
            }
            left /= 2;
            right /= 2;
        }
        None
    }

    /// Returns a leaf below `node` whose entry is at least `threshold`. The entry of `node` must be so too.
    fn descend(&self, mut node: usize, threshold: u32) -> usize {
        while node < self.leaf_count {
            node = 2 * node + usize::from(self.max_ends[2 * node] < threshold);
        }
        node
    }
}
