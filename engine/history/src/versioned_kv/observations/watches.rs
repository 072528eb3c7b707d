//! An interval tree over the responses of watches. Each response covers a range of revisions, such as 5 to 9,
//! and `find` looks among those that cover a given one.

use std::ops::Range;

use crate::versioned_kv::operation::{Origin, WatchResponse};

#[derive(Default)]
pub struct WatchIndex<'a> {
    /// Sorted by their first revision, each with the call that returned it.
    responses: Vec<(&'a WatchResponse, Origin)>,
    /// The middle item of each part that a binary search visits has the greatest end of a response in that
    /// part.
    response_ends: Vec<i64>,
}

impl<'a> WatchIndex<'a> {
    pub fn new(mut responses: Vec<(&'a WatchResponse, Origin)>) -> Self {
        responses.sort_by_key(|&(response, origin)| (response.revisions.start, origin));
        let mut response_ends: Vec<i64> =
            responses.iter().map(|(response, _)| response.revisions.end).collect();
        build_interval_tree(&mut response_ends);
        WatchIndex { responses, response_ends }
    }

    pub fn find(&self, revision: i64, condition: &dyn Fn(&WatchResponse) -> bool) -> Option<Origin> {
        self.find_in(0..self.responses.len(), revision, condition)
    }

    /// Searches one part of the interval tree, unless all its responses end too early or start too late.
    fn find_in(
        &self,
        part: Range<usize>,
        revision: i64,
        condition: &dyn Fn(&WatchResponse) -> bool,
    ) -> Option<Origin> {
        let middle = usize::midpoint(part.start, part.end);
        if part.is_empty()
            || self.response_ends[middle] <= revision
            || self.responses[part.start].0.revisions.start > revision
        {
            return None;
        }
        let (response, origin) = self.responses[middle];
        self.find_in(part.start..middle, revision, condition)
            .or_else(|| (response.revisions.contains(&revision) && condition(response)).then_some(origin))
            .or_else(|| self.find_in(middle + 1..part.end, revision, condition))
    }
}

/// Replaces the middle item of each part by the maximum of that part, and returns the maximum of the whole.
fn build_interval_tree(ends: &mut [i64]) -> i64 {
    let (left, rest) = ends.split_at_mut(ends.len() / 2);
    let Some((middle, right)) = rest.split_first_mut() else { return i64::MIN };
    *middle = build_interval_tree(left).max(*middle).max(build_interval_tree(right));
    *middle
}
