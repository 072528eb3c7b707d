//! Linearizability of stacks in which each value is pushed at most once, by removing values from the bottom
//! up (Lee and Mathur 2025, section 5).
//!
//! ```text
//! call         invoked  returned
//! push(a)      1        2
//! push(b)      3        4
//! pop() -> b   5        6
//! pop() -> a   7        8
//! ```
//!
//! The presence interval of `a` is 2 to 7, and that of `b` is 4 to 5. The push and the pop of `a` can take
//! effect outside both, when the stack may be empty. So `a` can be the bottom value, and is removed from the
//! history. Then the same is true of `b`, and the history is linearizable. If the pops returned `a` and then
//! `b`, the push of `b` would be inside the interval of `a`, and the pop of `a` inside that of `b`. Neither
//! could be removed: a violation.
//!
//! In general, a value can be removed if its put and its take can each take effect when no value is present,
//! and each peek at it when no other is. The history is linearizable exactly if the remainder is, so there is
//! no backtracking. A value without a presence interval can be pushed and popped at one point, and is
//! ignored.
//!
//! An operation is *placed* once such a point is found in its window.

use super::bag;
use super::coverage::CoverageTree;
use super::stabbing::StabbingTree;
use super::values::{Value, Values, Window};
use crate::linearizability::verdict::{Rule, Verdict};

/// Checks a stack in O(n log n).
pub fn check(values: &Values) -> Verdict {
    // This checks the pops and peeks that found the stack empty, which the removal then need not consider.
    match bag::check(values) {
        Verdict::Accepted => StackChecker::new(values).run(),
        violation => violation,
    }
}

/// No value, or no segment.
const NONE: u32 = u32::MAX;

/// The state of the bottom-up removal.
///
/// Time is divided into *segments*, which lie between consecutive end points of presence intervals. A value
/// covers the segments of its presence interval. The example at the top has five:
///
/// ```text
/// segment      0         1         2        3          4
/// time         until 2   2 to 4    4 to 5   5 to 7     from 7
/// covered by   none      a         a, b     a          none
/// window of    push(a)   push(b)            pop -> b   pop -> a
/// ```
///
/// A segment that no value covers is *released*: each operation whose window meets it is placed. A segment
/// that one value covers is *exclusive* to that value, and only reads of that value can be placed there.
///
/// At first, `coverage` reports 0 and 4 as not covered, and 1 and 3 as exclusive to `a`. Releasing 0 and 4
/// places both operations of `a`, which becomes ready. Removing `a` releases 1 and 3, so `b` becomes ready.
///
/// A removal only uncovers segments, so a placed operation stays placed, and ready values can be removed in
/// any order.
struct StackChecker<'a> {
    values: &'a Values<'a>,
    /// The ids in `values` of the values that have a presence interval. The other fields and the methods
    /// identify a value by its index in this list.
    present: Vec<u32>,
    /// Per value: the segments of its presence interval.
    intervals: Vec<(u32, u32)>,
    /// Per value: the number of its operations without a linearization point.
    unplaced_counts: Vec<u32>,
    /// Values whose operations are all placed, and that can be removed.
    ready: Vec<u32>,
    coverage: CoverageTree,
    /// The windows of all operations, in group 0. Window 2v belongs to the put of value v, and 2v + 1 to its
    /// take. Those of the reads follow.
    windows: StabbingTree,
    /// The windows of the reads again, with the value as the group, for the exclusive segments.
    read_windows: StabbingTree,
    /// Per read: its value.
    read_values: Vec<u32>,
    /// Per read: whether it is placed. A read is in both trees, but must be counted once.
    placed_reads: Vec<bool>,
    /// Per value: the head of a linked list of the segments that only it covers.
    exclusive_heads: Vec<u32>,
    /// Per segment: the next segment in that list.
    exclusive_next: Vec<u32>,
}

impl<'a> StackChecker<'a> {
    fn new(values: &'a Values<'a>) -> StackChecker<'a> {
        let entries = &values.values;
        let present: Vec<u32> = (0_u32..)
            .zip(entries)
            .filter(|(_, value)| value.has_presence_interval())
            .map(|(value_id, _)| value_id)
            .collect();
        let segments = Segments::new(values.end, present.iter().map(|&value_id| &entries[value_id as usize]));
        let value = |value_id: u32| &entries[value_id as usize];
        let intervals: Vec<(u32, u32)> =
            present.iter().map(|&value_id| segments.presence_range(value(value_id))).collect();
        let mut windows: Vec<(u32, u32)> = Vec::with_capacity(2 * present.len() + values.reads.len());
        for &value_id in &present {
            windows.push(segments.window_range(value(value_id).put_window));
            windows.push(segments.window_range(value(value_id).take_window));
        }
        let mut unplaced_counts = vec![2; present.len()];
        let offsets = values.read_offsets();
        let mut read_values = Vec::new();
        for (index, &value_id) in (0_u32..).zip(&present) {
            for read in &values.reads[offsets.range(value_id)] {
                windows.push(segments.window_range(read.window));
                unplaced_counts[index as usize] += 1;
                read_values.push(index);
            }
        }
        let grouped_reads = windows[2 * present.len()..].iter().zip(&read_values);
        let read_windows = StabbingTree::new(grouped_reads.map(|(&window, &group)| (group, window)));
        StackChecker {
            values,
            coverage: CoverageTree::new(segments.count, &intervals),
            windows: StabbingTree::new(windows.into_iter().map(|window| (0, window))),
            read_windows,
            placed_reads: vec![false; read_values.len()],
            read_values,
            exclusive_heads: vec![NONE; present.len()],
            exclusive_next: vec![NONE; segments.count as usize],
            present,
            intervals,
            unplaced_counts,
            ready: Vec::new(),
        }
    }

    fn run(mut self) -> Verdict {
        let mut uncovered = Vec::new();
        self.coverage.drain_uncovered(&mut uncovered);
        self.handle_uncovered(&uncovered);
        let mut remaining = self.present.len();
        while let Some(value) = self.ready.pop() {
            remaining -= 1;
            // `coverage` has reported the exclusive segments already, and will not do so again.
            let mut segment = self.exclusive_heads[value as usize];
            while segment != NONE {
                self.release_segment(segment);
                segment = self.exclusive_next[segment as usize];
            }
            uncovered.clear();
            self.coverage.remove(value, self.intervals[value as usize], &mut uncovered);
            self.handle_uncovered(&uncovered);
        }
        if remaining == 0 { Verdict::Accepted } else { self.violation() }
    }

    /// Processes the reports of `coverage`: (segment, the only value that covers it, or `NONE`).
    fn handle_uncovered(&mut self, uncovered: &[(u32, u32)]) {
        for &(segment, value) in uncovered {
            if value == NONE {
                self.release_segment(segment);
            } else {
                self.exclusive_next[segment as usize] = self.exclusive_heads[value as usize];
                self.exclusive_heads[value as usize] = segment;
                while let Some(read) = self.read_windows.pop_containing(value, segment) {
                    self.place_read(read);
                }
            }
        }
    }

    /// Places all operations whose window contains a segment that is no longer covered.
    fn release_segment(&mut self, segment: u32) {
        let puts_and_takes = 2 * self.present.len() as u32;
        while let Some(operation) = self.windows.pop_containing(0, segment) {
            match operation.checked_sub(puts_and_takes) {
                Some(read) => self.place_read(read),
                None => self.place_operation(operation / 2),
            }
        }
    }

    fn place_read(&mut self, read: u32) {
        if !std::mem::replace(&mut self.placed_reads[read as usize], true) {
            self.place_operation(self.read_values[read as usize]);
        }
    }

    fn place_operation(&mut self, value: u32) {
        let unplaced = &mut self.unplaced_counts[value as usize];
        *unplaced -= 1;
        if *unplaced == 0 {
            self.ready.push(value);
        }
    }

    fn violation(&self) -> Verdict {
        let is_blocked = |&index: &usize| self.unplaced_counts[index] > 0;
        let blocked = (0..self.present.len())
            .filter(is_blocked)
            .map(|index| &self.values.values[self.present[index] as usize]);
        let operations: Vec<u32> = blocked.flat_map(|value| [value.put, value.take]).collect();
        self.values.violation(Rule::Nesting, &operations)
    }
}

struct Segments {
    /// The segment of each gap, including the gap after `end`.
    gap_segments: Vec<u32>,
    count: u32,
    end: u32,
}

impl Segments {
    fn new<'a>(end: u32, values: impl Iterator<Item = &'a Value>) -> Segments {
        // Mark the gaps at which a segment starts. The prefix sums then number the segments.
        let mut gap_segments = vec![0_u32; end as usize + 1];
        for value in values {
            gap_segments[value.put_window.to as usize] = 1;
            gap_segments[value.take_window.from as usize] = 1;
        }
        let mut current = 0;
        for segment in &mut gap_segments {
            current += *segment;
            *segment = current;
        }
        Segments { gap_segments, count: current + 1, end }
    }

    /// Returns the half-open segment range of a value's presence interval.
    fn presence_range(&self, value: &Value) -> (u32, u32) {
        (self.gap_segments[value.put_window.to as usize], self.gap_segments[value.take_window.from as usize])
    }

    /// Returns the first and last segment of a window.
    fn window_range(&self, window: Window) -> (u32, u32) {
        let gaps = window.gaps(self.end);
        (self.gap_segments[gaps.start as usize], self.gap_segments[gaps.end as usize - 1])
    }
}
