//! Orders the calls of one process that are *tied*: one returns at the very time at which the next is
//! invoked.
//!
//! ```text
//! ann: put(x, 1) from 0 to 5, then get(y) -> nil from 5 to 9
//! bob: put(y, 1) from 0 to 5, then get(x) -> nil from 5 to 9
//! ```
//!
//! Calls of different processes that touch in time count as concurrent. So x alone is linearizable, with
//! bob's get before ann's put, and likewise y. But each process's put precedes its own get, so the two orders
//! form a cycle, and the history is violated. With ties, it is therefore not enough to check each component
//! by itself.
//!
//! At equal times, invocations have earlier event positions than returns, so the intervals of tied calls
//! overlap. Operations are identified by their index, in order of invocation.

use std::ops::Range;

use dscheck_util::hashing::FastMap;

use super::operation::{Moment, Operation, Origin};

/// Two operations of one component, in their order. In a `Cycle`, `earlier` may equal `later`: the cycle then
/// enters and leaves the component at one operation, and reordering that component cannot break it.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Edge {
    pub earlier: usize,
    pub later: usize,
}

/// Two or more components, each as its index and an edge of its order. No linearization has all these edges.
pub type Cycle = Vec<(usize, Edge)>;

/// The operations that each operation must follow, beyond what real time says. A call follows those of its
/// process that returned at the time of its invocation, and an expiry follows the call that set its `ttl`.
pub struct Predecessors {
    /// For each operation, the index of its list in `lists`. A call may be split into thousands of
    /// operations, which share one.
    list_of: Vec<usize>,
    /// Ranges of `indexes`. The first is empty.
    lists: Vec<Range<usize>>,
    /// The lists of predecessors, concatenated.
    indexes: Vec<usize>,
}

impl Predecessors {
    /// Finds the predecessors in one pass. The operations of one call must be adjacent.
    pub fn new(operations: &[&Operation]) -> Self {
        let expiring = operations.iter().filter_map(|operation| match operation.origin {
            Origin::Expiry(row) => Some((row, None)),
            _ => None,
        });
        // For each row that has an expiry, the operation of that call, if it completed.
        let mut timers: FastMap<u32, Option<usize>> = expiring.collect();
        // For each process, the completed calls that a later one may touch, with their returns.
        let mut recent_calls: FastMap<i64, Vec<(usize, Moment)>> = FastMap::default();
        let (mut list_of, mut lists, mut indexes) = (Vec::new(), vec![Range::default()], Vec::new());
        for parts in operations.chunk_by(|first, second| first.origin == second.origin) {
            let Operation { origin, process, invoked, returned, .. } = *parts[0];
            let (own, start) = (list_of.len()..list_of.len() + parts.len(), indexes.len());
            match origin {
                Origin::Initial => {}
                Origin::Expiry(row) => indexes.extend(timers[&row]),
                Origin::Call(row) => {
                    let recent = recent_calls.entry(process).or_default();
                    // Real time already orders those that returned earlier.
                    recent.retain(|&(_, end)| end > invoked);
                    let tied = recent.iter().filter(|(_, end)| end.time == invoked.time);
                    indexes.extend(tied.map(|&(index, _)| index));
                    if let Some(returned) = returned {
                        if returned.time == invoked.time {
                            // This call takes no time, so the next call of the process is tied to it and to
                            // its predecessors. It is enough to list this call, which itself follows those.
                            recent.retain(|(_, end)| end.time > invoked.time);
                        }
                        recent.extend(own.clone().map(|index| (index, returned)));
                        timers.entry(row).and_modify(|source| *source = Some(own.start));
                    }
                }
            }
            if start == indexes.len() {
                list_of.resize(own.end, 0);
            } else {
                list_of.resize(own.end, lists.len());
                lists.push(start..indexes.len());
            }
        }
        Predecessors { list_of, lists, indexes }
    }

    pub fn add(&mut self, edge: Edge) {
        let start = self.indexes.len();
        self.indexes.extend_from_within(self.lists[self.list_of[edge.later]].clone());
        self.indexes.push(edge.earlier);
        self.list_of[edge.later] = self.lists.len();
        self.lists.push(start..self.indexes.len());
    }

    /// Returns a function that finds an operation's *blocker*: a predecessor that is not done.
    ///
    /// Consecutive operations often share a list, so the function keeps its result for the last list.
    pub fn blockers(&self, is_done: &[bool]) -> impl FnMut(usize) -> Option<usize> {
        let (mut list, mut blocker) = (0, None);
        move |index| {
            if list != self.list_of[index] {
                list = self.list_of[index];
                blocker = self.indexes[self.lists[list].clone()]
                    .iter()
                    .copied()
                    .find(|&predecessor| !is_done[predecessor]);
            }
            blocker
        }
    }

    /// Returns a blocker, like `blockers`. It also forgets the predecessors that are done, so the caller must
    /// never undo one.
    fn skip_to_blocker(&mut self, index: usize, is_done: &[bool]) -> Option<usize> {
        let list = &mut self.lists[self.list_of[index]];
        list.start +=
            self.indexes[list.clone()].iter().take_while(|&&predecessor| is_done[predecessor]).count();
        self.indexes[list.clone()].first().copied()
    }
}

/// Interleaves the orders of all components, or returns the cycles that prevent that.
///
/// It goes through the returns in order. An operation that returns is a *goal*: its component advances until
/// that operation is done. If the component's next operation must wait for one of another component, that one
/// becomes a goal too. If a component then waits for itself, there is a cycle. In the example at the top:
///
/// ```text
/// goal        order of its component    the next operation waits for
/// ann's put   x: bob's get, ann's put   bob's put, which becomes a goal
/// bob's put   y: ann's get, bob's put   ann's put, whose component x already has a goal
/// ```
///
/// So the cycle has the edges "ann's get before bob's put" from y, and "bob's get before ann's put" from x.
pub fn interleave(operations: &[&Operation], orders: &[&[usize]]) -> Result<Vec<usize>, Vec<Cycle>> {
    if let [order] = orders {
        return Ok(order.to_vec());
    }
    let mut predecessors = Predecessors::new(operations);
    let mut component_of = vec![0; operations.len()];
    for (component, order) in orders.iter().enumerate() {
        order.iter().for_each(|&index| component_of[index] = component);
    }
    let mut returns: Vec<(Moment, usize)> =
        (0..operations.len()).filter_map(|index| Some((operations[index].returned?, index))).collect();
    returns.sort_unstable();
    let (mut is_done, mut done_counts) = (vec![false; operations.len()], vec![0; orders.len()]);
    // A stack, in which the component of each goal waits for the next goal.
    let mut goals = Vec::new();
    let (mut merged, mut cycles) = (Vec::new(), Vec::new());
    for (deadline, due) in returns {
        goals.push(due);
        while let Some(&goal) = goals.last() {
            if is_done[goal] {
                goals.pop();
                continue;
            }
            // Returns a goal's component, and the edge from that component's next operation to the goal.
            let find_edge = |&later: &usize| {
                let component = component_of[later];
                (component, Edge { earlier: orders[component][done_counts[component]], later })
            };
            let (component, Edge { earlier: next, .. }) = find_edge(&goal);
            let has_begun = operations[next].invoked < deadline;
            // An operation that begins after the deadline must follow the one that returns then.
            let blocker = if has_begun { predecessors.skip_to_blocker(next, &is_done) } else { Some(due) };
            if let Some(blocker) = blocker {
                match goals.iter().position(|&other| component_of[other] == component_of[blocker]) {
                    // The blocker's component is already waiting, so the goals after `start` and the blocker
                    // form a cycle. Note it, and go on as if `next` were not blocked, to find the other
                    // cycles too.
                    Some(start) => {
                        cycles.push(goals[start + 1..].iter().chain([&blocker]).map(find_edge).collect())
                    }
                    None => {
                        goals.push(blocker);
                        continue;
                    }
                }
            }
            merged.push(next);
            is_done[next] = true;
            done_counts[component] += 1;
        }
    }
    if cycles.is_empty() { Ok(merged) } else { Err(cycles) }
}
