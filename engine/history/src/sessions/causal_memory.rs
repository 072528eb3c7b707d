//! Checks PRAM and causal memory. Both require that each session has a *view*: one order of all writes and of
//! its own reads, in which each read returns the latest write. Different sessions may have different views.
//!
//! ```text
//! ann: w(x, 1)
//! bob: w(x, 2), r(x) = 1, r(x) = 2
//! ```
//!
//! bob's write precedes his first read, which returns ann's write, so in his view 2 is written before 1. But
//! then ann's write precedes his second read, which returns 2, so 1 is written before 2. That is a cycle.
//!
//! This is the rule by which edges are *derived*: a write that precedes a read of another write to its key
//! also precedes that other write. It is applied until nothing changes (saturation). A view exists unless the
//! resulting happens-before order (HB) has a cycle, CyclicHB, or puts a write before a read of the initial
//! value, WriteHBInitRead (Bouajjani et al. 2017). Under PRAM (Lipton and Sandberg 1988), a view respects
//! every session's order. Under causal memory (Ahamad et al. 1995), it also respects what the other sessions
//! read.
//!
//! A session's reads are totally ordered, so it suffices to track the first of them that each access
//! precedes. That index only decreases. Each session takes O(n) for n accesses if few indices decrease twice,
//! and O(n r) for r reads in the worst case.

use std::collections::BTreeSet;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastMap;

use super::accesses::{Accesses, INITIAL, NONE};
use super::causal_consistency::{BadPattern, causal_edges};

/// The `first_read` of an access that precedes none of the session's reads.
const NEVER: u32 = u32::MAX;

/// The maximum number of derived edges that a witness justifies.
const MAX_EXPLAINED_EDGES: usize = 40;

/// A violation in a session's view.
pub struct ViewViolation {
    pub pattern: BadPattern,
    /// The accesses that justify the pattern's derived edges.
    pub supporting_accesses: Vec<u32>,
}

/// The session whose reads a view explains. If it branches off, its view must also explain the earlier
/// accesses of its process.
#[derive(Clone, Copy)]
struct ViewOwner {
    session: u32,
    /// For an indeterminate operation: the session of its process, and the last access of that before it.
    /// Otherwise `NONE` and 0.
    parent_session: u32,
    branch_point: u32,
}

impl ViewOwner {
    const NONE: ViewOwner = ViewOwner { session: NONE, parent_session: NONE, branch_point: 0 };

    /// Returns the owner of the session that starts at access `start`.
    fn new(accesses: &Accesses, start: usize) -> ViewOwner {
        let (session, predecessor) = (accesses.session[start], accesses.predecessor[start]);
        if predecessor == NONE {
            return ViewOwner { session, parent_session: NONE, branch_point: 0 };
        }
        ViewOwner {
            session,
            parent_session: accesses.session[predecessor as usize],
            branch_point: predecessor,
        }
    }

    fn contains(self, accesses: &Accesses, node: u32) -> bool {
        let session = accesses.session[node as usize];
        session == self.session || (session == self.parent_session && node <= self.branch_point)
    }
}

struct SessionView<'a> {
    accesses: &'a Accesses,
    is_causal: bool,
    owner: ViewOwner,
    /// Per access: the index of the first of the session's reads that it precedes or equals.
    first_read: Vec<u32>,
    /// The owner's reads, in order.
    reads: Vec<u32>,
    /// Per key: its reads in order, each as its index in `reads` and its `source`.
    by_key: FastMap<u32, Vec<(u32, u32)>>,
    derived: Vec<DerivedEdge>,
    /// For each write, the indices in `derived` of the edges that end at it.
    derived_by_target: FastMap<u32, Vec<u32>>,
    /// The accesses whose `first_read` has decreased, and has not been propagated yet.
    worklist: Vec<u32>,
}

/// States that `write` precedes the write `later`, as implied by `read`.
#[derive(Clone, Copy)]
struct DerivedEdge {
    write: u32,
    later: u32,
    read: u32,
}

/// The direct predecessors of each access, other than by session order and `Accesses::source`.
struct ExtraPredecessors {
    write_order: FastMap<u32, Vec<u32>>,
    list_reads: FastMap<u32, Vec<u32>>,
}

/// Returns a bad pattern in some session's view, under causal memory if `is_causal` and PRAM otherwise.
pub fn check_views(
    accesses: &Accesses,
    is_causal: bool,
    budget: &Budget,
) -> Result<Option<ViewViolation>, StopReason> {
    let mut extra = ExtraPredecessors { write_order: FastMap::default(), list_reads: FastMap::default() };
    for &(earlier, later) in &accesses.write_order {
        extra.write_order.entry(later).or_default().push(earlier);
    }
    for &(write, read) in &accesses.list_reads {
        extra.list_reads.entry(read).or_default().push(write);
    }
    // First the edges that all views share. A cycle among them is a violation for every session; under causal
    // memory it is a cycle of the causal order (CO). Otherwise they are sorted, by invocation where possible.
    let graph = Digraph::new(accesses.len(), &base_edges(accesses, is_causal, ViewOwner::NONE));
    let Some(order) = graph.topological_order_by(&accesses.begin) else {
        let name = if is_causal { "CyclicCO" } else { "CyclicHB" };
        return Ok(graph.find_short_cycle().map(|cycle| {
            let conflict_reads = vec![NONE; cycle.len()];
            let pattern = BadPattern { name, accesses: cycle, conflict_reads, session: NONE };
            ViewViolation { pattern, supporting_accesses: Vec::new() }
        }));
    };
    let mut positions = vec![0u32; order.len()];
    order.iter().enumerate().for_each(|(index, &node)| positions[node as usize] = index as u32);
    let mut start = 0;
    while start < accesses.len() {
        let session = accesses.session[start];
        let length = accesses.session[start..].partition_point(|&other| other <= session);
        let range = start as u32..(start + length) as u32;
        let owner = ViewOwner::new(accesses, start);
        start += length;
        let is_read = |index: &u32| !accesses.is_write[*index as usize];
        let own_reads: Vec<u32> = range.filter(is_read).collect();
        // Without reads, any order of the shared edges is a view. The parent session's reads are checked in
        // its own view.
        if own_reads.is_empty() {
            continue;
        }
        budget.poll()?;
        let parent_start = accesses.session.partition_point(|&other| other < owner.parent_session) as u32;
        let earlier = if owner.parent_session == NONE { 0..0 } else { parent_start..owner.branch_point + 1 };
        let reads = earlier.filter(is_read).chain(own_reads).collect();
        let mut view = SessionView::new(accesses, is_causal, owner, reads);
        if let Some(violation) = view.saturate(&extra, budget)? {
            return Ok(Some(violation));
        }
        if let Some(violation) = view.find_cycle(&positions) {
            return Ok(Some(violation));
        }
    }
    Ok(None)
}

/// Returns the edges that the owner's view must respect before any is derived: session order, reads-from and
/// the known order of writes. Under PRAM, only the owner's reads contribute reads-from edges.
fn base_edges(accesses: &Accesses, is_causal: bool, owner: ViewOwner) -> Vec<(u32, u32)> {
    let mut edges = causal_edges(accesses);
    if !is_causal {
        edges.retain(|&(earlier, later)| {
            earlier == accesses.predecessor[later as usize] || owner.contains(accesses, later)
        });
    }
    edges.extend(&accesses.write_order);
    edges
}

impl<'a> SessionView<'a> {
    fn new(accesses: &'a Accesses, is_causal: bool, owner: ViewOwner, reads: Vec<u32>) -> SessionView<'a> {
        let mut by_key: FastMap<u32, Vec<(u32, u32)>> = FastMap::default();
        for (read_index, &read) in reads.iter().enumerate() {
            let source = accesses.source[read as usize];
            by_key.entry(accesses.key[read as usize]).or_default().push((read_index as u32, source));
        }
        SessionView {
            accesses,
            is_causal,
            owner,
            first_read: vec![NEVER; accesses.len()],
            reads,
            by_key,
            derived: Vec::new(),
            derived_by_target: FastMap::default(),
            worklist: Vec::new(),
        }
    }

    fn lower_first_read(&mut self, node: u32, read_index: u32) {
        if read_index < self.first_read[node as usize] {
            self.first_read[node as usize] = read_index;
            self.worklist.push(node);
        }
    }

    /// Derives all edges. Stops early if a write precedes a read of its key's initial value.
    fn saturate(
        &mut self,
        extra: &ExtraPredecessors,
        budget: &Budget,
    ) -> Result<Option<ViewViolation>, StopReason> {
        for read_index in 0..self.reads.len() as u32 {
            self.lower_first_read(self.reads[read_index as usize], read_index);
            while let Some(node) = self.worklist.pop() {
                budget.tick(1)?;
                self.propagate(node, extra);
                if self.accesses.is_write[node as usize]
                    && let Some(violation) = self.derive_edge(node)
                {
                    return Ok(Some(violation));
                }
            }
        }
        Ok(None)
    }

    fn propagate(&mut self, node: u32, extra: &ExtraPredecessors) {
        let first_read = self.first_read[node as usize];
        let accesses = self.accesses;
        if accesses.predecessor[node as usize] != NONE {
            self.lower_first_read(accesses.predecessor[node as usize], first_read);
        }
        // As in `base_edges`, PRAM ignores what the other sessions read.
        if self.is_causal || self.owner.contains(accesses, node) {
            if accesses.source[node as usize] < INITIAL {
                self.lower_first_read(accesses.source[node as usize], first_read);
            }
            extra
                .list_reads
                .get(&node)
                .into_iter()
                .flatten()
                .for_each(|&write| self.lower_first_read(write, first_read));
        }
        extra
            .write_order
            .get(&node)
            .into_iter()
            .flatten()
            .for_each(|&write| self.lower_first_read(write, first_read));
        if let Some(edge_indices) = self.derived_by_target.remove(&node) {
            edge_indices
                .iter()
                .for_each(|&index| self.lower_first_read(self.derived[index as usize].write, first_read));
            self.derived_by_target.insert(node, edge_indices);
        }
    }

    /// Orders a write before the source of the first later read that returned another write to its key.
    /// Returns a violation if that read returned the initial value.
    ///
    /// The first such read suffices. Its source precedes all further reads, so the same rule orders that
    /// source before their sources, and this write precedes them by transitivity.
    fn derive_edge(&mut self, write: u32) -> Option<ViewViolation> {
        let first_read = self.first_read[write as usize];
        let reads = self.by_key.get(&self.accesses.key[write as usize])?;
        let start = reads.partition_point(|&(read_index, _)| read_index < first_read);
        let &(read_index, later) = reads[start..].iter().find(|&&(_, source)| source != write)?;
        let read = self.reads[read_index as usize];
        if later == INITIAL {
            let path = self.find_path(self.derived.len(), write, read);
            return Some(self.explain("WriteHBInitRead", path));
        }
        let index = self.derived.len() as u32;
        self.derived.push(DerivedEdge { write, later, read });
        self.derived_by_target.entry(later).or_default().push(index);
        self.lower_first_read(write, self.first_read[later as usize]);
        None
    }

    /// Finds a cycle in the view. `positions` has each access's place in a topological order of the edges
    /// that all views share. If the view's own edges also point forward in that order, there is no cycle, and
    /// the graph need not be built.
    fn find_cycle(&self, positions: &[u32]) -> Option<ViewViolation> {
        let (accesses, agrees) =
            (self.accesses, |a: u32, b: u32| positions[a as usize] < positions[b as usize]);
        let reads_from = self.reads.iter().map(|&read| (accesses.source[read as usize], read));
        let mut sources = reads_from.filter(|&(source, _)| source < INITIAL);
        if self.derived.iter().all(|edge| agrees(edge.write, edge.later))
            && sources.all(|(source, read)| agrees(source, read))
        {
            return None;
        }
        let cycle = self.build_graph(self.derived.len()).find_short_cycle()?;
        Some(self.explain("CyclicHB", cycle))
    }

    /// Returns the base edges plus the first `derived_count` derived edges.
    fn build_graph(&self, derived_count: usize) -> Digraph {
        let mut edges = base_edges(self.accesses, self.is_causal, self.owner);
        edges.extend(self.derived[..derived_count].iter().map(|edge| (edge.write, edge.later)));
        Digraph::new(self.accesses.len(), &edges)
    }

    /// Returns a path that uses only the first `derived_count` derived edges.
    fn find_path(&self, derived_count: usize, from: u32, to: u32) -> Vec<u32> {
        let is_session_edge = |a: u32, b: u32| self.accesses.predecessor[b as usize] == a;
        self.build_graph(derived_count)
            .find_shortest_path(from, to, is_session_edge)
            .unwrap_or_else(|| vec![from, to])
    }

    /// Builds the pattern from its cycle or path of `accesses`. A derived edge is justified by a path from
    /// its write to its read. That path uses only earlier derived edges, which are justified in turn.
    fn explain(&self, name: &'static str, accesses: Vec<u32>) -> ViewViolation {
        let mut first_indices: FastMap<(u32, u32), usize> = FastMap::default();
        for (index, edge) in self.derived.iter().enumerate() {
            first_indices.entry((edge.write, edge.later)).or_insert(index);
        }
        let derived_index = |a: u32, b: u32| {
            let is_session_edge = self.accesses.predecessor[b as usize] == a;
            let is_reads_from = self.accesses.source[b as usize] == a;
            if is_session_edge || is_reads_from { None } else { first_indices.get(&(a, b)).copied() }
        };
        let step = |index: usize| derived_index(accesses[index], accesses[(index + 1) % accesses.len()]);
        let used: Vec<Option<usize>> = (0..accesses.len()).map(step).collect();
        let conflict_reads =
            used.iter().map(|index| index.map_or(NONE, |index| self.derived[index].read)).collect();
        let mut worklist: Vec<usize> = used.into_iter().flatten().collect();
        let mut explained = BTreeSet::new();
        let mut supporting = BTreeSet::new();
        while let Some(index) = worklist.pop() {
            if explained.len() >= MAX_EXPLAINED_EDGES || !explained.insert(index) {
                continue;
            }
            let DerivedEdge { write, read, .. } = self.derived[index];
            let path = self.find_path(index, write, read);
            let is_session_step = |a: u32, b: u32| self.accesses.predecessor[b as usize] == a;
            // Of consecutive accesses within one session, keep only the two ends.
            for (position, &node) in path.iter().enumerate() {
                let enters = position > 0 && is_session_step(path[position - 1], node);
                if !(enters && path.get(position + 1).is_some_and(|&next| is_session_step(node, next))) {
                    supporting.insert(node);
                }
            }
            worklist.extend(
                path.windows(2)
                    .filter_map(|pair| derived_index(pair[0], pair[1]))
                    .filter(|&other| other < index),
            );
        }
        let pattern = BadPattern { name, accesses, conflict_reads, session: self.owner.session };
        ViewViolation { pattern, supporting_accesses: supporting.into_iter().collect() }
    }
}
