//! Checks whether one candidate version order of each key satisfies consistent prefix and the bounds on
//! staleness.
//!
//! Suppose that the candidate has `w(x, 1)` before `w(x, 2)`, and that a unit that is invoked at time 50
//! reads x = 1. Then:
//!
//! * Its snapshot must precede the commit of `w(x, 2)`. That is an edge, and the edges must form no cycle.
//! * If reads may be at most 20 ns stale, `w(x, 2)` must not take effect before 30. That narrows the *window*
//!   of its commit, which at first lasts from its invocation to its completion.
//!
//! Every constraint is of one of these two kinds. So one pass in topological order decides them all, by
//! letting each write take effect as early as possible.

use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastMap;

use super::accesses::{Accesses, INITIAL};
use super::units::{Units, commit_node, snapshot_node};
use super::versions::move_earlier;

/// Conditions to check in addition to consistent prefix.
#[derive(Clone, Copy, Default)]
pub struct Requirements {
    /// Whether the four session guarantees must hold. The caller adds their edges; this file does not read
    /// it.
    pub session_guarantees: bool,
    /// Each read must return one of this many most recent versions.
    pub max_versions: Option<i64>,
    /// Each read must return a version that was current at most this many nanoseconds earlier.
    pub max_delay: Option<i64>,
}

impl Requirements {
    pub(crate) fn uses_real_time(&self) -> bool {
        self.max_versions.is_some() || self.max_delay.is_some()
    }
}

/// Per key: its writing units, in order.
pub type VersionOrders = Vec<Vec<u32>>;

/// Returns whether the version orders are consistent with `edges`, the reads and the staleness bounds.
///
/// `edges` are the constraints that hold for every candidate, on a graph with `node_count` nodes.
pub fn is_valid_order(
    accesses: &Accesses,
    units: &Units,
    node_count: usize,
    edges: &[(u32, u32)],
    version_orders: &[Vec<u32>],
    requirements: &Requirements,
) -> bool {
    let mut all_edges = edges.to_vec();
    // Per (key, unit): the number of the key's writers up to and including that unit.
    let mut ranks: FastMap<(u32, u32), usize> = FastMap::default();
    for (key, writers) in (0..).zip(version_orders) {
        all_edges.extend(writers.windows(2).map(|pair| (commit_node(pair[0]), commit_node(pair[1]))));
        ranks.extend(writers.iter().zip(1..).map(|(&unit, rank)| ((key, unit), rank)));
    }
    let mut windows =
        requirements.uses_real_time().then(|| CommitWindows::new(accesses, units, requirements));
    for (unit, reads) in (0..).zip(&units.reads) {
        for &(key, source) in reads {
            let writer = if source == INITIAL { None } else { Some(units.by_access[source as usize]) };
            let newer = &version_orders[key as usize][writer.map_or(0, |writer| ranks[&(key, writer)])..];
            // The snapshot precedes all newer writes. One edge is enough, since the edges above order the
            // later writes after the first.
            all_edges.extend(newer.first().map(|&next| (snapshot_node(unit), commit_node(next))));
            if let Some(windows) = &mut windows {
                windows.constrain_by_read(unit as usize, writer, newer, requirements);
            }
        }
    }
    let graph = Digraph::new(node_count, &all_edges);
    graph
        .topological_order()
        .is_some_and(|order| windows.is_none_or(|windows| windows.is_schedulable(&graph, &order)))
}

/// Per unit: the window from `earliest` to `latest` in which its writes may take effect. Times are ticks of
/// the recorder's clock if `max_delay` is set, and otherwise event positions.
struct CommitWindows {
    invoked: Vec<i64>,
    completed: Vec<i64>,
    earliest: Vec<i64>,
    latest: Vec<i64>,
    ticks_per_nanosecond: i64,
}

impl CommitWindows {
    fn new(accesses: &Accesses, units: &Units, requirements: &Requirements) -> CommitWindows {
        let uses_clock = requirements.max_delay.is_some();
        let (begin, end, ticks_per_nanosecond) = if uses_clock {
            (&accesses.start_time, &accesses.end_time, accesses.ticks_per_nanosecond)
        } else {
            (&accesses.begin, &accesses.end, 1)
        };
        let (mut invoked, mut completed) = (vec![i64::MIN; units.count], vec![i64::MAX; units.count]);
        for (access, &unit) in units.by_access.iter().enumerate() {
            (invoked[unit as usize], completed[unit as usize]) = (begin[access], end[access]);
        }
        CommitWindows {
            earliest: invoked.clone(),
            latest: completed.clone(),
            invoked,
            completed,
            ticks_per_nanosecond,
        }
    }

    /// Narrows the windows for a read by `unit`. `writer` wrote what it read (`None` for the initial value),
    /// and `newer` are the later writers of the key.
    ///
    /// The writer must take effect before the read completes. With a bound of k versions, the k-th newer
    /// write must not take effect before the read is invoked, or else k versions would be more recent than
    /// the one read. With a bound of d on time, the first newer write must not take effect more than d before
    /// that invocation.
    fn constrain_by_read(
        &mut self,
        unit: usize,
        writer: Option<u32>,
        newer: &[u32],
        requirements: &Requirements,
    ) {
        if let Some(writer) = writer {
            self.latest[writer as usize] = self.latest[writer as usize].min(self.completed[unit]);
        }
        let invoked = self.invoked[unit];
        let version_bound = requirements
            .max_versions
            .and_then(|k| newer.get(usize::try_from(k - 1).ok()?))
            .map(|&newer_unit| (newer_unit, invoked));
        let time_bound = newer
            .first()
            .zip(requirements.max_delay)
            .map(|(&newer_unit, time)| (newer_unit, move_earlier(self.ticks_per_nanosecond, invoked, time)));
        for (other, since) in version_bound.into_iter().chain(time_bound) {
            self.earliest[other as usize] = self.earliest[other as usize].max(since);
        }
    }

    /// Returns whether every write can take effect within its window. `order` is a topological order.
    ///
    /// Each node gets the earliest time that its predecessors and its own window allow. A later time could
    /// only delay its successors. So if a commit misses its window even then, no schedule exists.
    fn is_schedulable(&self, graph: &Digraph, order: &[u32]) -> bool {
        let mut earliest_times = vec![i64::MIN; graph.len()];
        order.iter().all(|&node| {
            let unit = (node / 2) as usize;
            let mut now = earliest_times[node as usize];
            let is_commit = node % 2 == 0 && unit < self.earliest.len();
            if is_commit {
                now = now.max(self.earliest[unit]);
            }
            let next = graph.successors(node).iter();
            next.for_each(|&next| earliest_times[next as usize] = earliest_times[next as usize].max(now));
            !is_commit || now <= self.latest[unit]
        })
    }
}
