//! The states that the model's `@view` merges with earlier ones.
//!
//! As in TLC, states with equal views count as one. If states 3 and 8 have the same view, then 8 is merged,
//! and 3 is its representative. State 8 is stored and checked, but not expanded, and a step to it counts as a
//! step to 3 in the state graph.

use std::ops::Range;

/// Empty if the model has no view.
#[derive(Default)]
pub struct MergedStates {
    /// (state, representative) pairs in ascending order.
    pairs: Vec<(u32, u32)>,
    /// For each of the leading states whose view is known, whether it is merged.
    flags: Vec<bool>,
}

impl MergedStates {
    /// Records that the views of all states before number `end` are known. `pairs` has the (state,
    /// representative) pairs of the newly merged ones.
    pub fn extend(&mut self, pairs: Vec<(u32, u32)>, end: u32) {
        self.flags.resize(end as usize, false);
        pairs.iter().for_each(|&(state, _)| self.flags[state as usize] = true);
        self.pairs.extend(pairs);
    }

    /// Returns the number of leading states whose view is known.
    pub(crate) fn classified(&self) -> u32 {
        self.flags.len() as u32
    }

    #[inline]
    pub fn contains(&self, state: u32) -> bool {
        self.flags.get(state as usize).is_some_and(|&is_merged| is_merged)
    }

    /// Returns the state that stands for `state`, which may be itself.
    #[inline]
    pub(crate) fn representative(&self, state: u32) -> u32 {
        let position = self.pairs.binary_search_by_key(&state, |&(merged, _)| merged);
        position.map_or(state, |position| self.pairs[position].1)
    }

    /// Returns the number of merged states in a range.
    pub fn count(&self, states: &Range<usize>) -> u64 {
        let count_before = |end: usize| self.pairs.partition_point(|&(state, _)| (state as usize) < end);
        (count_before(states.end) - count_before(states.start)) as u64
    }
}
