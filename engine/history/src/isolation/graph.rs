//! The dependency graph of transactions (Adya's direct serialization graph), with session and real-time
//! edges.
//!
//! An edge says that its source must precede its target. Some relations are dense: if 1,000 transactions
//! complete before 1,000 others are invoked, real time orders a million pairs. So they go through hubs, which
//! keep the graph linear in size:
//!
//! ```text
//! T1 -REAL_TIME-+           +-HUB-> T3
//!               +--> hub ---+
//! T2 -REAL_TIME-+           +-HUB-> T4
//! ```
//!
//! An edge into a hub has the kind of the edges that it stands for. An edge out of a hub has the kind `HUB`,
//! and does not count towards the length of a path. Hubs encode session order, real-time order, and the rw
//! edges from many readers to many writers.
//!
//! The nodes are numbered in this order: the transactions, the hubs of rw edges, and those of sessions and
//! real time.

use std::ops::Range;

use dscheck_util::components::FilteredGraph;
use dscheck_util::csr::RowOffsets;

use super::facts::Facts;

/// A write dependency: the target overwrote the source's write. Edge kinds are bits, so that a set of kinds
/// is a mask.
pub const WW: u8 = 1;
/// A read dependency: the target read the source's write.
pub const WR: u8 = 2;
/// An anti-dependency: the target overwrote what the source read.
pub const RW: u8 = 4;
/// A predicate anti-dependency: a later write changes the set of matches.
pub const PREDICATE: u8 = 8;
/// The target is a later transaction of the source's session.
pub const SESSION: u8 = 16;
/// The target was invoked after the source completed.
pub const REAL_TIME: u8 = 32;
pub const HUB: u8 = 64;
/// A write dependency that was not observed directly, but follows if transactions read only committed data.
/// So it holds only at read committed and above. For example, an append that nobody read must follow all
/// appends that were read.
pub const INFERRED_WW: u8 = 128;
/// All data dependencies: every kind except session, real-time and hub edges.
pub const DATA: u8 = WW | INFERRED_WW | WR | RW | PREDICATE;

/// The key of a session or real-time edge.
pub const NO_KEY: u32 = u32::MAX;

/// An edge of one of the kinds above, and the key that causes it.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Dependency {
    pub source: u32,
    pub target: u32,
    pub kind: u8,
    pub key: u32,
}

/// A graph in compressed sparse row form.
pub struct DependencyGraph {
    /// Nodes below this id are transactions; the rest are hubs.
    pub transaction_count: usize,
    /// The first session or real-time hub.
    first_order_hub: usize,
    /// Per node: the ids of its outgoing edges, which index the three arrays below.
    offsets: RowOffsets,
    targets: Vec<u32>,
    kinds: Vec<u8>,
    keys: Vec<u32>,
    pub invoked: Vec<i64>,
    pub returned: Vec<i64>,
}

impl DependencyGraph {
    /// Builds the graph and adds session and real-time edges. Hubs in `dependencies` are numbered from
    /// `facts.count`.
    pub fn new(facts: &Facts, dependencies: &[Dependency], hub_count: usize) -> DependencyGraph {
        let mut edges = dependencies.to_vec();
        edges.sort_unstable();
        edges.dedup();
        let mut node_count = facts.count + hub_count;
        add_session_edges(facts, &mut edges, &mut node_count);
        if facts.has_real_time {
            add_real_time_edges(facts, &mut edges, &mut node_count);
        }
        let first_order_hub = facts.count + hub_count;
        DependencyGraph::from_edges(
            &edges,
            node_count,
            facts.count,
            first_order_hub,
            (facts.invoked.clone(), facts.returned.clone()),
        )
    }

    fn from_edges(
        edges: &[Dependency],
        node_count: usize,
        transaction_count: usize,
        first_order_hub: usize,
        (invoked, returned): (Vec<i64>, Vec<i64>),
    ) -> DependencyGraph {
        let offsets = RowOffsets::count(node_count, edges.iter().map(|edge| edge.source));
        let (mut targets, mut kinds) = (vec![0; edges.len()], vec![0; edges.len()]);
        let mut keys = vec![0; edges.len()];
        offsets.scatter(edges.iter().map(|edge| (edge.source, edge)), |index, edge| {
            targets[index] = edge.target;
            kinds[index] = edge.kind;
            keys[index] = edge.key;
        });
        DependencyGraph {
            transaction_count,
            first_order_hub,
            offsets,
            targets,
            kinds,
            keys,
            invoked,
            returned,
        }
    }

    /// Returns the subgraph of edges inside strongly connected components, and the original id of each of its
    /// nodes.
    ///
    /// `components` has the component of each node, or 0 if it is on no cycle. Such nodes are dropped, except
    /// for the initial transaction, which is node 0.
    pub fn restrict_to_components(&self, components: &[u32]) -> (DependencyGraph, Vec<u32>) {
        let original_ids: Vec<u32> =
            (0..self.len() as u32).filter(|&node| node == 0 || components[node as usize] != 0).collect();
        let count_below = |end: usize| original_ids.partition_point(|&node| (node as usize) < end);
        let mut new_ids = vec![u32::MAX; self.len()];
        for (new_id, &node) in (0u32..).zip(&original_ids) {
            new_ids[node as usize] = new_id;
        }
        let mut edges = Vec::new();
        for &node in original_ids.iter().filter(|&&node| components[node as usize] != 0) {
            for edge in self.edges(node) {
                let target = self.target(edge);
                if components[node as usize] == components[target as usize] {
                    edges.push(Dependency {
                        source: new_ids[node as usize],
                        target: new_ids[target as usize],
                        kind: self.kind(edge),
                        key: self.key(edge),
                    });
                }
            }
        }
        let transaction_count = count_below(self.transaction_count);
        let select_times = |times: &[i64]| {
            original_ids[..transaction_count].iter().map(|&node| times[node as usize]).collect()
        };
        let times = (select_times(&self.invoked), select_times(&self.returned));
        (
            DependencyGraph::from_edges(
                &edges,
                original_ids.len(),
                transaction_count,
                count_below(self.first_order_hub),
                times,
            ),
            original_ids,
        )
    }

    /// Includes the hubs.
    pub fn len(&self) -> usize {
        self.offsets.row_count()
    }

    pub fn edges(&self, node: u32) -> std::ops::Range<u32> {
        let range = self.offsets.range(node);
        range.start as u32..range.end as u32
    }

    pub fn target(&self, edge: u32) -> u32 {
        self.targets[edge as usize]
    }

    pub fn kind(&self, edge: u32) -> u8 {
        self.kinds[edge as usize]
    }

    pub fn key(&self, edge: u32) -> u32 {
        self.keys[edge as usize]
    }

    pub fn is_hub(&self, node: u32) -> bool {
        node as usize >= self.transaction_count
    }

    pub fn is_order_hub(&self, node: u32) -> bool {
        node as usize >= self.first_order_hub
    }

    /// Counts the edges of a kind. Session and real-time edges are counted as edges into hubs.
    pub fn count_edges(&self, kind: u8) -> usize {
        self.kinds.iter().filter(|&&other| other == kind).count()
    }
}

fn order_edge(source: u32, target: u32, kind: u8) -> Dependency {
    Dependency { source, target, kind, key: NO_KEY }
}

/// Adds a chain of hubs per session, through which each transaction reaches all later ones.
///
/// The session T1, T2, T3 gets the hubs h1 and h2. T1 reaches T3 through h1 and h2, which counts as one edge:
///
/// ```text
/// T1 -> h1 -> T2 -> h2 -> T3        h1 -> h2
/// ```
fn add_session_edges(facts: &Facts, edges: &mut Vec<Dependency>, node_count: &mut usize) {
    for session in &facts.sessions {
        let mut hub: Option<u32> = None;
        for pair in session.windows(2) {
            let node = *node_count as u32;
            *node_count += 1;
            edges.extend(hub.map(|before| order_edge(before, node, HUB)));
            edges.push(order_edge(pair[0], node, SESSION));
            edges.push(order_edge(node, pair[1], HUB));
            hub = Some(node);
        }
    }
    // A second chain of hubs leads to the indeterminate transactions of `facts.branches`. If U branches off
    // after T2, it gets a hub g, with the edges T1 -> g, T2 -> g and g -> U. The loop goes backwards, so that
    // `next_hub` is the nearest such hub at or after each transaction.
    let mut branches_after: std::collections::HashMap<u32, Vec<u32>> = Default::default();
    for &(before, after) in &facts.branches {
        branches_after.entry(before).or_default().push(after);
    }
    for session in facts.sessions.iter().filter(|_| !branches_after.is_empty()) {
        let mut next_hub: Option<u32> = None;
        for &txn in session.iter().rev() {
            if let Some(after) = branches_after.get(&txn) {
                let node = *node_count as u32;
                *node_count += 1;
                edges.extend(after.iter().map(|&after| order_edge(node, after, HUB)));
                edges.extend(next_hub.map(|next| order_edge(node, next, HUB)));
                next_hub = Some(node);
            }
            edges.extend(next_hub.map(|node| order_edge(txn, node, SESSION)));
        }
    }
}

/// Adds a hub wherever an invocation follows one or more completions.
///
/// The hubs form a chain in the order of time. A transaction has an edge to the first hub after its
/// completion, and an edge from the last hub before its invocation. So T reaches U through hubs exactly if T
/// completed before U was invoked. At equal positions, invocations sort first, so such calls are concurrent.
fn add_real_time_edges(facts: &Facts, edges: &mut Vec<Dependency>, node_count: &mut usize) {
    let mut events: Vec<(i64, bool, u32)> = Vec::with_capacity(2 * facts.count);
    for txn in 1..facts.count {
        events.push((facts.invoked[txn], false, txn as u32));
        if facts.returned[txn] != i64::MAX {
            events.push((facts.returned[txn], true, txn as u32));
        }
    }
    events.sort_unstable();
    let mut returned: Vec<u32> = Vec::new();
    let mut hub: Option<u32> = None;
    for (_, is_return, txn) in events {
        if is_return {
            returned.push(txn);
            continue;
        }
        if !returned.is_empty() {
            let node = *node_count as u32;
            *node_count += 1;
            edges.extend(hub.map(|before| order_edge(before, node, HUB)));
            edges.extend(returned.drain(..).map(|before| order_edge(before, node, REAL_TIME)));
            hub = Some(node);
        }
        edges.extend(hub.map(|node| order_edge(node, txn, HUB)));
    }
}

/// An edge between two transactions, which may stand for a path through hubs.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct CycleStep {
    pub source: u32,
    pub target: u32,
    pub kind: u8,
    pub key: u32,
}

/// Merges each path through hubs into one edge. `edges` has (source, target, edge id) triples.
pub fn collapse_hubs(graph: &DependencyGraph, edges: &[(u32, u32, u32)]) -> Vec<CycleStep> {
    let mut steps: Vec<CycleStep> = Vec::new();
    for &(source, target, edge) in edges {
        let kind = graph.kind(edge);
        match steps.last_mut() {
            Some(last) if kind & HUB != 0 => last.target = target,
            _ => steps.push(CycleStep { source, target, kind, key: graph.key(edge) }),
        }
    }
    steps
}

/// A view of a graph with only the edges whose kind is in `mask`, for finding strongly connected components.
///
/// Some levels forbid only cycles in which each anti-dependency directly follows an edge of certain kinds.
/// Those kinds are the `gate`. For example, snapshot isolation allows a cycle with two rw edges in a row, so
/// its gate has the kinds that are no anti-dependencies.
///
/// With a gate, the view has two *states* for node n. A path is in state 2n + 1 if it arrived by an edge of
/// the gate, and in 2n otherwise. Anti-dependencies leave only 2n + 1, so the view has only the forbidden
/// cycles. An edge out of a hub continues the edge into it, so it is in every view, and keeps the lowest bit
/// of the state. Without a gate, the states are the nodes.
#[derive(Clone, Copy)]
pub struct MaskedGraph<'a> {
    pub graph: &'a DependencyGraph,
    pub mask: u8,
    pub gate: Option<u8>,
}

impl FilteredGraph for MaskedGraph<'_> {
    fn len(&self) -> usize {
        self.graph.len() << u32::from(self.gate.is_some())
    }

    fn edges(&self, state: u32) -> Range<u32> {
        self.graph.edges(self.node(state))
    }

    fn target(&self, state: u32, edge: u32) -> Option<u32> {
        let is_gate_open = self.gate.is_none() || state & 1 == 1;
        let (kind, target) = (self.graph.kind(edge), self.graph.target(edge));
        if kind & (HUB | self.mask) == 0 {
            return None;
        }
        match self.gate {
            None => Some(target),
            Some(_) if kind & HUB != 0 => Some(target << 1 | state & 1),
            Some(_) if kind & (RW | PREDICATE) != 0 && !is_gate_open => None,
            Some(gate) => Some(target << 1 | u32::from(kind & gate != 0)),
        }
    }
}

impl MaskedGraph<'_> {
    pub fn node(&self, state: u32) -> u32 {
        if self.gate.is_some() { state >> 1 } else { state }
    }
}
