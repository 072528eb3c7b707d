//! Computes lower and upper bounds on the staleness of each read, in versions and in time.
//!
//! ```text
//! call          invoked  returned
//! write(1)      0        10
//! write(2)      20       30
//! read() -> 1   50       60
//! write(3)      55       70
//! ```
//!
//! The read certainly missed `write(2)`, and perhaps also `write(3)`, so it is 1 to 2 versions behind. Its
//! value was overwritten between 20 and 30, and it read between 50 and 60, so it is 20 to 40 behind in time.
//!
//! The lower bounds count the versions that are certainly newer than the one read (they start after it
//! finishes) and certainly available (they finish before the read is invoked). The upper bounds count all
//! that may be both, including the unobserved writes: those of unknown outcome that no read returned.
//!
//! If the version order is `Total`, "newer" means a greater id. Otherwise only the times are used.

use super::version_orders::OrderKind;
use super::versions::{KeyHistory, LatestTwo, Version};

/// Bounds on the staleness of one read, in versions or in time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ReadStaleness {
    pub access: u32,
    pub lower: i64,
    pub upper: i64,
}

/// Answers range queries over the start and finish times of versions.
pub struct VersionIndex<'a> {
    versions: &'a [Version],
    /// (start, version id), ascending.
    starts: Vec<(i64, u32)>,
    /// Ascending.
    finishes: Vec<i64>,
    /// Per index in `starts`: the earliest (finish, id) from that index on.
    suffix_min_finishes: Vec<(i64, u32)>,
    /// Per index in `starts`: the two latest finishes up to that index.
    prefix_max_finishes: Vec<LatestTwo>,
}

impl<'a> VersionIndex<'a> {
    pub fn new(versions: &'a [Version]) -> VersionIndex<'a> {
        let mut starts: Vec<(i64, u32)> =
            (0..).zip(versions).map(|(id, version)| (version.start, id)).collect();
        starts.sort_unstable();
        let mut finishes: Vec<i64> = versions.iter().map(|version| version.finish).collect();
        finishes.sort_unstable();
        let finish = |version_id: u32| (versions[version_id as usize].finish, version_id);
        let mut suffix_min_finishes: Vec<(i64, u32)> =
            starts.iter().map(|&(_, version_id)| finish(version_id)).collect();
        for index in (1..suffix_min_finishes.len()).rev() {
            suffix_min_finishes[index - 1] = suffix_min_finishes[index - 1].min(suffix_min_finishes[index]);
        }
        let mut latest_two = LatestTwo::EMPTY;
        let mut prefix_max_finishes = Vec::with_capacity(starts.len());
        for &(_, version_id) in &starts {
            latest_two.add(versions[version_id as usize].finish, version_id);
            prefix_max_finishes.push(latest_two);
        }
        VersionIndex { versions, starts, finishes, suffix_min_finishes, prefix_max_finishes }
    }

    /// Returns the earliest (finish, id) among the versions that start after `time`.
    pub fn first_finish_after(&self, time: i64) -> Option<(i64, u32)> {
        self.suffix_min_finishes.get(self.starts.partition_point(|&(start, _)| start <= time)).copied()
    }

    /// Counts, for each (after, before), the versions that start after the first and finish before the
    /// second, using a Fenwick tree.
    pub fn count_between(&self, queries: &[(i64, i64)]) -> Vec<i64> {
        // Go through the queries by decreasing `after`. The tree counts, by finish, the versions that start
        // after it.
        let mut order: Vec<u32> = (0..queries.len() as u32).collect();
        order.sort_unstable_by_key(|&query| std::cmp::Reverse(queries[query as usize].0));
        let mut tree = vec![0i64; self.finishes.len() + 1];
        let mut remaining = self.starts.len();
        let mut counts = vec![0; queries.len()];
        for query in order {
            let (after, before) = queries[query as usize];
            while remaining > 0 && self.starts[remaining - 1].0 > after {
                remaining -= 1;
                let (_, id) = self.starts[remaining];
                let finish = self.versions[id as usize].finish;
                let mut index = self.finishes.partition_point(|&other| other < finish) + 1;
                while index < tree.len() {
                    tree[index] += 1;
                    index += index.isolate_lowest_one();
                }
            }
            let mut index = self.finishes.partition_point(|&other| other < before);
            while index > 0 {
                counts[query as usize] += tree[index];
                index -= index.isolate_lowest_one();
            }
        }
        counts
    }

    /// Returns the earliest time at which a version may have been overwritten, or `i64::MAX` if it never was.
    ///
    /// Another version that started no later, but had not finished when this one started, may take effect
    /// right after it. The answer is then this version's own start. Without such a concurrent write, it is
    /// the next start of any version. The initial version has no concurrent write.
    fn earliest_overwrite(&self, id: u32) -> i64 {
        let version = &self.versions[id as usize];
        let started_count = self.starts.partition_point(|&(start, _)| start <= version.start);
        let latest_two = started_count.checked_sub(1).map(|last| self.prefix_max_finishes[last]);
        let has_concurrent_write = latest_two.is_some_and(|latest_two| {
            latest_two.latest_except(id) >= version.start && version.start > i64::MIN
        });
        if has_concurrent_write {
            version.start
        } else {
            self.starts.get(started_count).map_or(i64::MAX, |&(start, _)| start)
        }
    }
}

/// Returns each read's staleness in versions. `span` gives a read's invocation and completion.
pub fn versions_behind(history: &KeyHistory, span: &dyn Fn(u32) -> (i64, i64)) -> Vec<ReadStaleness> {
    let versions = &history.versions;
    let unobserved = |end: i64| history.unobserved_starts.partition_point(|&start| start <= end) as i64;
    if history.order_kind == OrderKind::Total {
        let (earliest, latest) = effect_bounds(history);
        let staleness_of = |&(access, id): &(u32, u32)| {
            let (begin, end) = span(access);
            // Count the versions that certainly took effect before the read began, or possibly before it
            // ended. Then subtract the `id + 1` versions up to the one that was read. In the example at the
            // top, `id` is 1, and the counts with the initial version are 3 and 4, which gives 1 and 2.
            let lower = latest.partition_point(|&time| time < begin) as i64 - 1 - i64::from(id);
            let upper_count = earliest.partition_point(|&time| time <= end) as i64 - 1 - i64::from(id);
            ReadStaleness {
                access,
                lower: lower.max(0),
                upper: upper_count.max(lower).max(0) + unobserved(end),
            }
        };
        return history.reads.iter().map(staleness_of).collect();
    }
    let version_index = VersionIndex::new(versions);
    let mut results: Vec<ReadStaleness> = Vec::with_capacity(history.reads.len());
    // The reads that are certainly stale. Their lower bounds are counted together at the end.
    let (mut stale_reads, mut queries) = (Vec::new(), Vec::new());
    for &(access, id) in &history.reads {
        let version = &versions[id as usize];
        let (begin, end) = span(access);
        if version_index.first_finish_after(version.finish).is_some_and(|(finish, _)| finish < begin) {
            stale_reads.push(results.len());
            queries.push((version.finish, begin));
        }
        // The upper bound counts the versions that started by the end of the read, except the one that was
        // read, and those that are certainly older because they finished before it started.
        let started_count = version_index.starts.partition_point(|&(start, _)| start <= end);
        let older = version_index.finishes.partition_point(|&finish| finish < version.start);
        let upper = started_count as i64 - older as i64 - 1;
        results.push(ReadStaleness { access, lower: 0, upper: upper.max(0) + unobserved(end) });
    }
    for (index, count) in stale_reads.into_iter().zip(version_index.count_between(&queries)) {
        results[index].lower = count;
        results[index].upper = results[index].upper.max(count);
    }
    results
}

/// Returns each read's staleness as the time since its version was overwritten. `span` gives a read's
/// invocation and completion.
pub fn time_behind(history: &KeyHistory, span: &dyn Fn(u32) -> (i64, i64)) -> Vec<ReadStaleness> {
    let versions = &history.versions;
    let is_total = history.order_kind == OrderKind::Total;
    let (earliest, latest) = if is_total { effect_bounds(history) } else { (Vec::new(), Vec::new()) };
    let version_index = VersionIndex::new(versions);
    let staleness_of = |&(access, id): &(u32, u32)| {
        let (begin, end) = span(access);
        let version = &versions[id as usize];
        let next = id as usize + 1;
        // The earliest and the latest time at which the version may have been overwritten.
        let (mut first, last) = if is_total {
            (earliest.get(next).copied().unwrap_or(i64::MAX), latest.get(next).copied().unwrap_or(i64::MAX))
        } else {
            let last =
                version_index.first_finish_after(version.finish).map_or(i64::MAX, |(finish, _)| finish);
            (version_index.earliest_overwrite(id), last)
        };
        // An unobserved write may overwrite the version at any time after both have started.
        if let Some(&unobserved) = history.unobserved_starts.first() {
            first = first.min(unobserved.max(version.start));
        }
        let lower = history.lag(begin, last);
        ReadStaleness { access, lower, upper: history.lag(end, first).max(lower) }
    };
    history.reads.iter().map(staleness_of).collect()
}

/// Returns the earliest and latest time at which each version took effect, for a total version order.
///
/// A version takes effect after the starts of all earlier versions, and before the finishes of all later
/// ones. If version 1 has the interval 5 to 40, and version 2 has 0 to 30, both took effect between 5 and 30.
/// Both results are therefore ascending.
fn effect_bounds(history: &KeyHistory) -> (Vec<i64>, Vec<i64>) {
    let versions = &history.versions;
    let mut earliest: Vec<i64> = versions.iter().map(|version| version.start).collect();
    // The last `unordered_count` versions are sorted by finish. With their starts sorted too, the nth entry
    // has the bounds of whichever of them took effect nth.
    earliest[versions.len() - history.unordered_count..].sort_unstable();
    let mut latest: Vec<i64> = versions.iter().map(|version| version.finish).collect();
    for index in 1..versions.len() {
        earliest[index] = earliest[index].max(earliest[index - 1]);
    }
    for index in (1..versions.len()).rev() {
        latest[index - 1] = latest[index - 1].min(latest[index]);
    }
    (earliest, latest)
}
