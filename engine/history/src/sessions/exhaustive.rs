//! Decides consistent prefix for small histories, by searching all orders of their writes.
//!
//! The search builds a topological order of the units' nodes, and *places* a node by appending it to that
//! order. A version is *current* if its writer is the last placed writer of its key.
//!
//! ```text
//! u0: w(x, 1)    u1: w(x, 2)    u2: w(y, 1)    u3: r(x) = 1, r(y) = 1
//! ```
//!
//! After the commit of u0, that of u1 cannot be next, since it would overwrite a version that u3 has yet to
//! read. So u2 commits. Then both versions that u3 read are current, its snapshot is placed, and u1 can
//! follow.
//!
//! A snapshot changes no version, and placing it only allows more nodes to follow. So placing it as soon as
//! possible never rules out an order, and the search branches only on the next commit. The same holds for all
//! other nodes that write nothing: the commits of read-only units, and the nodes from 2 * `units.count` on,
//! which only connect edges.

use std::collections::HashSet;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::accesses::{Accesses, INITIAL, NONE};
use super::units::{Units, commit_node, snapshot_node};
use super::validation::{Requirements, VersionOrders, is_valid_order};

/// The limit set by the bit mask `PartialSchedule::committed`.
const MAX_UNITS: usize = 64;
/// The number of states after which the search gives up.
const MAX_STATES: usize = 50_000;

struct OrderSearch<'a> {
    units: &'a Units,
    /// The edges that the order must respect.
    graph: Digraph,
    /// The keys that each unit writes.
    writes: Vec<Vec<u32>>,
    requirements: &'a Requirements,
    /// The `state_key` of each state that has been expanded.
    visited: HashSet<Vec<u32>>,
}

#[derive(Clone)]
struct PartialSchedule {
    /// Per node: the number of unplaced predecessors, or `NONE` once it is placed.
    in_degrees: Vec<u32>,
    /// Per key: the units that have written it so far.
    version_orders: VersionOrders,
    /// One bit for each unit whose commit is placed.
    committed: u64,
}

impl PartialSchedule {
    /// Returns the unit that wrote a key last, or `NONE`.
    fn last_writer(&self, key: u32) -> u32 {
        self.version_orders[key as usize].last().copied().unwrap_or(NONE)
    }
}

/// Returns whether some order that respects `edges` explains all reads, or `None` if the search is too large.
///
/// The search ignores the bounds on staleness until it has placed all nodes, and `is_valid_order` then checks
/// them.
pub fn has_valid_order(
    accesses: &Accesses,
    units: &Units,
    node_count: usize,
    edges: &[(u32, u32)],
    requirements: &Requirements,
    budget: &Budget,
) -> Result<Option<bool>, StopReason> {
    if units.count > MAX_UNITS {
        return Ok(None);
    }
    let mut writes = vec![Vec::new(); units.count];
    for access in (0..accesses.len()).filter(|&access| accesses.is_write[access]) {
        let keys = &mut writes[units.by_access[access] as usize];
        if !keys.contains(&accesses.key[access]) {
            keys.push(accesses.key[access]);
        }
    }
    let mut in_degrees = vec![0; node_count];
    edges.iter().for_each(|&(_, target)| in_degrees[target as usize] += 1);
    let graph = Digraph::new(node_count, edges);
    let mut search = OrderSearch { units, graph, writes, requirements, visited: HashSet::new() };
    let mut worklist = vec![PartialSchedule {
        in_degrees,
        version_orders: vec![Vec::new(); accesses.key_count],
        committed: 0,
    }];
    while let Some(mut state) = worklist.pop() {
        budget.tick((node_count + edges.len()) as u64)?;
        budget.poll()?;
        search.place_non_commits(&mut state);
        if state.in_degrees.iter().all(|&degree| degree == NONE)
            && is_valid_order(accesses, units, node_count, edges, &state.version_orders, requirements)
        {
            return Ok(Some(true));
        }
        if search.visited.len() > MAX_STATES {
            return Ok(None);
        }
        if search.visited.insert(search.state_key(&state)) {
            let enabled = (0..units.count as u32).rev().filter(|&unit| search.can_commit(&state, unit));
            worklist.extend(enabled.map(|unit| search.commit(state.clone(), unit)));
        }
    }
    Ok(Some(false))
}

impl OrderSearch<'_> {
    /// Returns a summary that is equal for two states only if the same continuations succeed from both.
    ///
    /// What can be placed next depends only on the committed units and the current versions. But staleness
    /// also depends on the order of overwritten versions. So if staleness is bounded (`uses_real_time`), the
    /// summary has each key's full order of writers instead, with `NONE` as a separator.
    fn state_key(&self, state: &PartialSchedule) -> Vec<u32> {
        if self.requirements.uses_real_time() {
            return state
                .version_orders
                .iter()
                .flat_map(|writers| writers.iter().copied().chain([NONE]))
                .collect();
        }
        let last_writers = (0..state.version_orders.len() as u32).map(|key| state.last_writer(key));
        last_writers.chain([state.committed as u32, (state.committed >> 32) as u32]).collect()
    }

    /// Returns whether a node is the commit of a unit that writes.
    fn is_commit(&self, node: usize) -> bool {
        node < 2 * self.units.count && node.is_multiple_of(2) && !self.writes[node / 2].is_empty()
    }

    /// Places the nodes that write nothing, for as long as one has no unplaced predecessor and only current
    /// reads.
    fn place_non_commits(&self, state: &mut PartialSchedule) {
        let mut is_done = false;
        while !is_done {
            is_done = true;
            for node in 0..state.in_degrees.len() {
                if state.in_degrees[node] == 0 && !self.is_commit(node) && self.has_current_reads(state, node)
                {
                    self.place(state, node);
                    is_done = false;
                }
            }
        }
    }

    fn place(&self, state: &mut PartialSchedule, node: usize) {
        state.in_degrees[node] = NONE;
        self.graph.successors(node as u32).iter().for_each(|&next| state.in_degrees[next as usize] -= 1);
    }

    /// Returns whether a snapshot's reads all return current versions. True for other nodes.
    fn has_current_reads(&self, state: &PartialSchedule, node: usize) -> bool {
        let is_snapshot = node < 2 * self.units.count && node % 2 == 1;
        !is_snapshot
            || self.units.reads[node / 2]
                .iter()
                .all(|&(key, source)| state.last_writer(key) == self.writer_of(source))
    }

    /// Returns the unit that wrote the version read, or `NONE` for the initial version.
    fn writer_of(&self, source: u32) -> u32 {
        if source == INITIAL { NONE } else { self.units.by_access[source as usize] }
    }

    /// Returns whether a unit's commit has no unplaced predecessor, and overwrites no version that an
    /// unplaced snapshot reads.
    ///
    /// An overwritten version never becomes current again, so such a snapshot could never be placed.
    fn can_commit(&self, state: &PartialSchedule, unit: u32) -> bool {
        let is_blocking_reader = |(other, reads): (usize, &Vec<(u32, u32)>)| {
            let is_overwritten = |&(key, source): &(u32, u32)| {
                self.writes[unit as usize].contains(&key) && state.last_writer(key) == self.writer_of(source)
            };
            state.in_degrees[snapshot_node(other as u32) as usize] != NONE && reads.iter().any(is_overwritten)
        };
        let node = commit_node(unit) as usize;
        state.in_degrees[node] == 0
            && self.is_commit(node)
            && !self.units.reads.iter().enumerate().any(is_blocking_reader)
    }

    fn commit(&self, mut state: PartialSchedule, unit: u32) -> PartialSchedule {
        self.place(&mut state, commit_node(unit) as usize);
        state.committed |= 1 << unit;
        self.writes[unit as usize].iter().for_each(|&key| state.version_orders[key as usize].push(unit));
        state
    }
}
