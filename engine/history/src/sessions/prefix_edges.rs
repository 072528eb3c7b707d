//! The edges of the graph on which `consistent_prefix` looks for a cycle.
//!
//! `forced_edges` gives the edges that the history shows directly, such as that from a source to the snapshot
//! that read it.
//!
//! `derive_edges` adds more. Suppose that a snapshot S read x from the write A, and that B is another write
//! of x. B cannot lie between A and S, or S would have read B. That gives two rules:
//!
//! ```text
//! existing path   found by a search   new edge
//! B -> ... -> S   backward from S     B -> A
//! A -> ... -> B   forward from A      S -> B
//! ```

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;

use super::accesses::{Accesses, INITIAL, NONE};
use super::units::{Units, commit_node, snapshot_node};
use super::version_orders::{KnownOrders, OrderKind};

/// Returns the edges that every valid order respects.
pub fn forced_edges(accesses: &Accesses, orders: &KnownOrders, units: &Units) -> Vec<(u32, u32)> {
    let mut edges = commit_edges(accesses, units);
    // Below, a key's initial node follows the reads of its initial value, so that one edge puts such a read
    // before every write.
    for key in 0..accesses.key_count as u32 {
        let writes = orders.key_writes(key as usize).iter();
        edges.extend(writes.map(|&write| (units.initial_node(key), units.commit_node_of(write))));
    }
    // A snapshot precedes its own commit, and follows the source of each of its reads. If the version order
    // is known, it also precedes the next write of that key. Further writes of the source's own unit are
    // skipped, because they commit together with the source.
    let ranked = sort_versions(accesses, orders);
    for (unit, reads) in (0..).zip(&units.reads) {
        if !reads.is_empty() && units.writer[unit as usize] != NONE {
            edges.push((snapshot_node(unit), commit_node(unit)));
        }
        for &(key, source) in reads {
            if source == INITIAL {
                edges.push((snapshot_node(unit), units.initial_node(key)));
                continue;
            }
            edges.push((units.commit_node_of(source), snapshot_node(unit)));
            if orders.kinds[key as usize] == OrderKind::Total {
                let newer = ranked[key as usize][orders.rank[source as usize] as usize + 1..].iter();
                let writer = units.by_access[source as usize];
                if let Some(next) =
                    newer.map(|&write| units.by_access[write as usize]).find(|&other| other != writer)
                {
                    edges.push((snapshot_node(unit), commit_node(next)));
                }
            }
        }
    }
    edges
}

/// Returns the edges between commits: each session's writes in order, and the pairs whose order is known.
fn commit_edges(accesses: &Accesses, units: &Units) -> Vec<(u32, u32)> {
    let mut edges = Vec::new();
    // Per access: the last write before it in its session.
    let mut last_writes = vec![NONE; accesses.len()];
    for access in 0..accesses.len() {
        let predecessor = accesses.predecessor[access];
        if predecessor != NONE {
            last_writes[access] = if accesses.is_write[predecessor as usize] {
                predecessor
            } else {
                last_writes[predecessor as usize]
            };
        }
        if accesses.is_write[access] && last_writes[access] != NONE {
            edges.push((units.commit_node_of(last_writes[access]), units.commit_node_of(access as u32)));
        }
    }
    let pair = |&(a, b): &(u32, u32)| (units.commit_node_of(a), units.commit_node_of(b));
    edges.extend(accesses.write_order.iter().map(pair));
    // Two writes of one unit need no edge.
    edges.retain(|(a, b)| a != b);
    edges
}

fn sort_versions(accesses: &Accesses, orders: &KnownOrders) -> Vec<Vec<u32>> {
    let is_total = |key: &usize| orders.kinds[*key] == OrderKind::Total;
    let mut versions = vec![Vec::new(); accesses.key_count];
    for key in (0..accesses.key_count).filter(is_total) {
        versions[key] = orders.key_writes(key).to_vec();
        versions[key].sort_by_key(|&write| orders.rank[write as usize]);
    }
    versions
}

/// Returns the edges that the two rules at the top add to `edges`. If `steps_left` runs out, it returns those
/// found so far.
pub fn derive_edges(
    orders: &KnownOrders,
    units: &Units,
    undecided_units: &[usize],
    node_count: usize,
    edges: &[(u32, u32)],
    steps_left: &mut u64,
    budget: &Budget,
) -> Result<Vec<(u32, u32)>, StopReason> {
    let forward = Digraph::new(node_count, edges);
    let reversed: Vec<(u32, u32)> = edges.iter().map(|&(a, b)| (b, a)).collect();
    let backward = Digraph::new(node_count, &reversed);
    let mut derived = Vec::new();
    let mut reached = ReachedNodes { epochs: vec![u32::MAX; node_count], epoch: 0 };
    for &unit in undecided_units {
        let snapshot = snapshot_node(unit as u32);
        for &(key, source) in &units.reads[unit] {
            let source_node = if source == INITIAL { snapshot } else { units.commit_node_of(source) };
            for (graph, start) in [(&backward, snapshot), (&forward, source_node)] {
                reached.search(graph, start, steps_left, budget)?;
                if *steps_left == 0 {
                    return Ok(derived);
                }
                // Such a snapshot already precedes all writes of the key.
                if source == INITIAL {
                    continue;
                }
                for &write in orders.key_writes(key as usize) {
                    let commit = units.commit_node_of(write);
                    if commit == source_node || !reached.contains(commit) {
                        continue;
                    }
                    let (from, to) =
                        if start == snapshot { (commit, source_node) } else { (snapshot, commit) };
                    if !forward.successors(from).contains(&to) {
                        derived.push((from, to));
                    }
                }
            }
        }
    }
    derived.sort_unstable();
    derived.dedup();
    Ok(derived)
}

/// The nodes that the last search has reached. Its number is `epoch`, so the marks need no clearing.
struct ReachedNodes {
    epochs: Vec<u32>,
    epoch: u32,
}

impl ReachedNodes {
    fn search(
        &mut self,
        graph: &Digraph,
        start: u32,
        steps_left: &mut u64,
        budget: &Budget,
    ) -> Result<(), StopReason> {
        self.epoch += 1;
        let mut worklist = vec![start];
        while let Some(node) = worklist.pop() {
            budget.tick(1)?;
            *steps_left = steps_left.saturating_sub(1);
            for &other in graph.successors(node) {
                if std::mem::replace(&mut self.epochs[other as usize], self.epoch) != self.epoch {
                    worklist.push(other);
                }
            }
        }
        Ok(())
    }

    fn contains(&self, node: u32) -> bool {
        self.epochs[node as usize] == self.epoch
    }
}
