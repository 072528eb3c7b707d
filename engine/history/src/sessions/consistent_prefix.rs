//! Checks consistent prefix: one order of all writes respects every session's write order, and each operation
//! reads the state after some prefix of it (Terry, "Replicated data consistency explained through baseball",
//! CACM 2013).
//!
//! ```text
//! ann: w(x, 1), then w(y, 1)
//! bob: one transaction with r(x) = nil and r(y) = 1
//! ```
//!
//! Every prefix with the write of y also has that of x, so this is violated. If bob's reads were two
//! operations, each could see its own prefix.
//!
//! The check builds a graph of the units' commits and snapshots. A snapshot follows the writes that it read,
//! and precedes those that overwrote them. A cycle is a violation.
//!
//! Those edges need each key's version order. If that is known for all keys that are read together, an
//! acyclic graph proves the level. Otherwise the problem is NP-complete (Biswas and Enea 2019), and three
//! things are tried:
//!
//! 1. An order close to real time may be valid, which proves the level.
//! 2. Deriving further edges (saturation) may close a cycle.
//! 3. A small history is searched exhaustively. A larger one remains undecided.
//!
//! `Requirements` may add the session guarantees, which are further edges. They may also add bounds on
//! staleness, which depend on real time and are not edges, so only `is_valid_order` tests them.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::accesses::Accesses;
use super::exhaustive;
use super::prefix_edges::{derive_edges, forced_edges};
use super::units::{Units, commit_node, group_into_units, guarantee_edges, snapshot_node};
use super::validation::{Requirements, VersionOrders, is_valid_order};
use super::version_orders::{KnownOrders, OrderKind};

pub enum PrefixVerdict {
    Holds,
    /// A cycle of units, each represented by one of its accesses.
    Violated(Vec<u32>),
    /// The exhaustive search found no valid order.
    NoValidOrder,
    Undecided,
}

/// The number of nodes that saturation may visit in total.
const MAX_SATURATION_STEPS: u64 = 60_000_000;

pub fn check_consistent_prefix(
    accesses: &Accesses,
    orders: &KnownOrders,
    requirements: &Requirements,
    budget: &Budget,
) -> Result<PrefixVerdict, StopReason> {
    let units = group_into_units(accesses);
    let mut edges = forced_edges(accesses, orders, &units);
    if requirements.session_guarantees {
        edges.extend(guarantee_edges(accesses, &units));
    }
    let verdict = check_by_saturation(accesses, orders, &units, &mut edges, requirements, budget)?;
    if !matches!(verdict, PrefixVerdict::Undecided) {
        return Ok(verdict);
    }
    let node_count = units.node_count(accesses);
    Ok(match exhaustive::has_valid_order(accesses, &units, node_count, &edges, requirements, budget)? {
        Some(true) => PrefixVerdict::Holds,
        Some(false) => PrefixVerdict::NoValidOrder,
        None => PrefixVerdict::Undecided,
    })
}

/// Adds derived edges until there is a cycle, a valid order, or no more progress.
fn check_by_saturation(
    accesses: &Accesses,
    orders: &KnownOrders,
    units: &Units,
    edges: &mut Vec<(u32, u32)>,
    requirements: &Requirements,
    budget: &Budget,
) -> Result<PrefixVerdict, StopReason> {
    let undecided_units = find_undecided_units(accesses, orders, units);
    let node_count = units.node_count(accesses);
    // A topological order of the nodes fixes a version order for every key, which can then be tested.
    let is_valid = |edges: &[(u32, u32)], order: &[u32]| {
        is_valid_order(
            accesses,
            units,
            node_count,
            edges,
            &version_orders_of(accesses, orders, units, order),
            requirements,
        )
    };
    let begins = node_times(accesses, units, &accesses.begin);
    let order_by_completion =
        |graph: &Digraph| graph.topological_order_by(&node_times(accesses, units, &accesses.end));
    let mut steps_left = MAX_SATURATION_STEPS;
    loop {
        let graph = Digraph::new(node_count, edges);
        let Some(order_by_invocation) = graph.topological_order_by(&begins) else {
            let cycle = graph.find_short_cycle().unwrap_or_default();
            return Ok(PrefixVerdict::Violated(accesses_of_cycle(units, cycle)));
        };
        let edges_suffice = undecided_units.is_empty() && !requirements.uses_real_time();
        if edges_suffice || is_valid(edges, &order_by_invocation) {
            return Ok(PrefixVerdict::Holds);
        }
        if requirements.uses_real_time()
            && order_by_completion(&graph).is_some_and(|order| is_valid(edges, &order))
        {
            return Ok(PrefixVerdict::Holds);
        }
        if steps_left == 0 {
            return Ok(PrefixVerdict::Undecided);
        }
        budget.poll()?;
        let derived =
            derive_edges(orders, units, &undecided_units, node_count, &*edges, &mut steps_left, budget)?;
        if derived.is_empty() {
            return Ok(PrefixVerdict::Undecided);
        }
        edges.extend(derived);
    }
}

/// Returns the units whose snapshot the edges may not constrain enough. A unit with a single read is not
/// among them: in any version order, it can take its snapshot just after the write that it read.
fn find_undecided_units(accesses: &Accesses, orders: &KnownOrders, units: &Units) -> Vec<usize> {
    // Per key: the appends that no list shows. If there are several, their order is unknown.
    let mut unordered_counts = vec![0; accesses.key_count];
    (0..accesses.len())
        .filter(|&access| accesses.is_unordered[access])
        .for_each(|access| unordered_counts[accesses.key[access] as usize] += 1);
    let is_order_unknown =
        |key: u32| orders.kinds[key as usize] != OrderKind::Total || unordered_counts[key as usize] > 1;
    (0..units.count)
        .filter(|&unit| {
            units.reads[unit].len() > 1 && units.reads[unit].iter().any(|&(key, _)| is_order_unknown(key))
        })
        .collect()
}

/// Represents each commit of a cycle by a write, and each snapshot by a read. Auxiliary nodes are left out.
fn accesses_of_cycle(units: &Units, cycle: Vec<u32>) -> Vec<u32> {
    let access_of = |node: u32| {
        let unit = (node / 2) as usize;
        if node.is_multiple_of(2) { units.writer[unit] } else { units.reader[unit] }
    };
    cycle.into_iter().filter(|&node| node < 2 * units.count as u32).map(access_of).collect()
}

/// Returns the time of each commit and snapshot node; `i64::MIN` for the other nodes.
fn node_times(accesses: &Accesses, units: &Units, access_times: &[i64]) -> Vec<i64> {
    let mut times = vec![i64::MIN; units.node_count(accesses)];
    for (&unit, &time) in units.by_access.iter().zip(access_times) {
        times[commit_node(unit) as usize] = time;
        times[snapshot_node(unit) as usize] = time;
    }
    times
}

/// Returns the writing units of each key, sorted by a topological order of the nodes.
fn version_orders_of(
    accesses: &Accesses,
    orders: &KnownOrders,
    units: &Units,
    order: &[u32],
) -> VersionOrders {
    let mut position = vec![0u32; order.len()];
    order.iter().enumerate().for_each(|(index, &node)| position[node as usize] = index as u32);
    let key_writers = |key| {
        let mut writers: Vec<u32> =
            orders.key_writes(key).iter().map(|&index| units.by_access[index as usize]).collect();
        writers.sort_by_key(|&unit| position[commit_node(unit) as usize]);
        writers.dedup();
        writers
    };
    (0..accesses.key_count).map(key_writers).collect()
}
