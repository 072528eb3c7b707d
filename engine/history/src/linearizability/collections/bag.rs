//! Linearizability of bags (unordered queues). A take may remove any value, so only empty results constrain
//! the order. Queues, stacks and priority queues check their empty results here too.
//!
//! ```text
//! call              invoked  returned
//! put(a)            1        2
//! take() -> empty   3        8
//! put(b)            4        5
//! take() -> a       6        7
//! ```
//!
//! The presence interval of `a` is 2 to 6, and that of `b` begins at 5 and never ends. Together they cover
//! all of 3 to 8, so the bag was never empty in that time, and the history is violated.

use super::values::{Value, Values};
use crate::linearizability::verdict::{Rule, Verdict};

/// Checks that every operation with an empty result overlaps a gap outside all presence intervals, in O(n).
///
/// This condition suffices for the empty results of every collection. In a gap outside its presence interval,
/// a value's put can still come later, or its take can already have happened. So each value can be absent
/// there.
pub fn check(values: &Values) -> Verdict {
    let mut gaps = Gaps::new(values.end);
    if !values.empty_results.is_empty() {
        for value in values.values.iter().filter(|value| value.has_presence_interval()) {
            gaps.cover(value.put_window.to, value.take_window.from);
        }
    }
    for &op_index in &values.empty_results {
        let operation = &values.operations[op_index as usize];
        if gaps.next_free(operation.invoked) >= operation.returned.min(values.end) {
            let mut rows = vec![op_index];
            let present = values.values.iter().filter(|value| value.has_presence_interval());
            rows.extend(find_cover(present, operation.invoked, operation.returned.min(values.end)));
            return values.violation(Rule::Empty, &rows);
        }
    }
    Verdict::Accepted
}

/// Returns the puts of a few values whose presence intervals together cover the gaps `from..to`.
///
/// It is greedy: of the intervals that contain the first uncovered gap, it takes the one that ends last.
pub fn find_cover<'a>(candidates: impl Iterator<Item = &'a Value>, from: u32, to: u32) -> Vec<u32> {
    let mut candidates: Vec<&Value> = candidates.collect();
    candidates.sort_by_key(|value| value.put_window.to);
    let mut candidates = candidates.into_iter().peekable();
    let (mut puts, mut position) = (Vec::new(), from);
    while position < to {
        let mut longest: Option<&Value> = None;
        while let Some(value) = candidates.next_if(|value| value.put_window.to <= position) {
            if longest.is_none_or(|longest| longest.take_window.from < value.take_window.from) {
                longest = Some(value);
            }
        }
        match longest {
            Some(value) if value.take_window.from > position => {
                puts.push(value.put);
                position = value.take_window.from;
            }
            _ => break,
        }
    }
    puts
}

/// A set of covered gaps, as a union-find structure with path halving. Gaps are never uncovered, so finding
/// the next free one takes amortised O(log n).
pub struct Gaps {
    /// Per gap: the gap itself if it is free, otherwise a later gap with no free one in between.
    next: Vec<u32>,
}

impl Gaps {
    /// Creates the free gaps `0..count`, plus gap `count` as a sentinel.
    pub fn new(count: u32) -> Gaps {
        Gaps { next: (0..=count).collect() }
    }

    pub fn next_free(&mut self, gap: u32) -> u32 {
        let mut current = gap as usize;
        while self.next[current] as usize != current {
            let parent = self.next[current] as usize;
            self.next[current] = self.next[parent];
            current = parent;
        }
        current as u32
    }

    pub fn cover(&mut self, from: u32, to: u32) {
        let mut gap = self.next_free(from);
        while gap < to {
            self.next[gap as usize] = gap + 1;
            gap = self.next_free(gap + 1);
        }
    }
}
