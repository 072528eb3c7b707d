//! Checks causal consistency (CC) and causal convergence (CCv), by the bad patterns of Bouajjani, Enea,
//! Guerraoui and Hamza (POPL 2017, section 5).
//!
//! The causal order (CO) is the transitive closure of session order and reads-from. A read of a list reads
//! from the appends of all its elements. CC holds unless the history has one of three patterns:
//!
//! ```text
//! CyclicCO          ann: r(x) = 1, w(y, 1)    bob: r(y) = 1, w(x, 1)
//! WriteCOInitRead   ann: w(x, 1), r(x) = nil
//! WriteCORead       ann: w(x, 1), w(x, 2)     bob: r(x) = 2, r(x) = 1
//! ```
//!
//! In the first, the causal order is cyclic. In the others, a read returns a value that was overwritten in
//! its causal past.
//!
//! CCv also needs one order of the writes for all sessions. If a read has a write of its key in its causal
//! past but returns another, the first must precede the second. That is a *conflict edge* (CF), and these
//! must form no cycle with the causal order:
//!
//! ```text
//! CyclicCF          ann: w(x, 1), r(x) = 2    bob: w(x, 2), r(x) = 1
//! ```
//!
//! The causal past of each access is kept as a vector clock. For n accesses in k sessions, that takes at most
//! O(n k log n) time and O(n k) memory, and far less if few sessions are active at once.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::csr::Csr;
use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastMap;

use super::accesses::{Accesses, INITIAL, NONE};
use crate::isolation::vector_clocks::{ChainPosition, VectorClocks};

/// A violation, also of the levels in `causal_memory`. Only those use the two names with HB (happens-before),
/// and the field `session`.
pub struct BadPattern {
    /// The paper's name: CyclicCO, WriteCOInitRead, WriteCORead, CyclicCF, WriteHBInitRead or CyclicHB.
    pub name: &'static str,
    /// A path or cycle of accesses, each of which must precede the next.
    pub accesses: Vec<u32>,
    /// Per edge: the read that implies it if it is a conflict edge or a derived one, otherwise `NONE`.
    pub conflict_reads: Vec<u32>,
    /// The session in whose view the pattern occurs, or `NONE`.
    pub session: u32,
}

pub fn causal_edges(accesses: &Accesses) -> Vec<(u32, u32)> {
    let mut edges = Vec::with_capacity(2 * accesses.len());
    for access in 0..accesses.len() {
        if accesses.predecessor[access] != NONE {
            edges.push((accesses.predecessor[access], access as u32));
        }
        if accesses.source[access] < INITIAL {
            edges.push((accesses.source[access], access as u32));
        }
    }
    edges.extend(&accesses.list_reads);
    edges
}

/// Returns a bad pattern of CC, or of CCv if `require_convergence`; `None` if the level holds.
pub fn check_causal(
    accesses: &Accesses,
    require_convergence: bool,
    budget: &Budget,
) -> Result<Option<BadPattern>, StopReason> {
    let edges = causal_edges(accesses);
    // The last node stands for the initial values, whose causal past is empty.
    let graph = Digraph::new(accesses.len() + 1, &edges);
    let Some(order) = graph.topological_order() else {
        return Ok(graph.find_short_cycle().map(|cycle| causal_pattern("CyclicCO", cycle)));
    };
    budget.poll()?;
    let sessions =
        accesses.session.iter().zip(0..).map(|(&chain, position)| ChainPosition { chain, position });
    let positions = sessions.chain([ChainPosition::NONE]).collect();
    let mut checker = CausalChecker {
        accesses,
        graph: &graph,
        require_convergence,
        clocks: VectorClocks::new(&graph, &order, accesses.session_count, positions, budget)?,
        writes_by_key: accesses.writes_by_key(),
        conflicts: Vec::new(),
    };
    for &read in order.iter().filter(|&&node| accesses.is_write.get(node as usize) == Some(&false)) {
        budget.tick(1)?;
        if let Some(bad_pattern) = checker.check_read(read) {
            return Ok(Some(bad_pattern));
        }
    }
    if !require_convergence {
        return Ok(None);
    }
    // For each conflict edge, a read that implies it.
    let reasons: FastMap<(u32, u32), u32> =
        checker.conflicts.iter().map(|&(a, b, read)| ((a, b), read)).collect();
    let mut all_edges = edges;
    all_edges.extend(reasons.keys());
    all_edges.extend(&accesses.write_order);
    budget.poll()?;
    Ok(Digraph::new(accesses.len(), &all_edges).find_short_cycle().map(|cycle| {
        let next = |index: usize| cycle[(index + 1) % cycle.len()];
        let conflict_reads = (0..cycle.len()).map(|index| {
            let is_causal = graph.successors(cycle[index]).contains(&next(index));
            if is_causal { NONE } else { reasons.get(&(cycle[index], next(index))).copied().unwrap_or(NONE) }
        });
        let conflict_reads = conflict_reads.collect();
        BadPattern { name: "CyclicCF", accesses: cycle, conflict_reads, session: NONE }
    }))
}

fn causal_pattern(name: &'static str, accesses: Vec<u32>) -> BadPattern {
    BadPattern { name, conflict_reads: vec![NONE; accesses.len()], accesses, session: NONE }
}

/// The accesses are numbered session by session, so within a session a greater number is later.
struct CausalChecker<'a> {
    accesses: &'a Accesses,
    /// Session order and reads-from.
    graph: &'a Digraph,
    require_convergence: bool,
    /// Each entry is one more than the last access of that session in the causal past.
    clocks: VectorClocks,
    writes_by_key: Csr<u32>,
    /// Conflict edges as (write, later write, read), where the read returned the later write and has the
    /// first in its causal past.
    conflicts: Vec<(u32, u32, u32)>,
}

impl CausalChecker<'_> {
    /// Returns a causal path with as few reads-from edges as possible.
    fn causal_path(&self, from: u32, to: u32) -> Vec<u32> {
        let is_session_edge = |earlier: u32, later: u32| self.accesses.predecessor[later as usize] == earlier;
        self.graph.find_shortest_path(from, to, is_session_edge).unwrap_or_else(|| vec![from, to])
    }

    /// Checks a read against each session's last write to its key in the read's causal past.
    ///
    /// The earlier writes of a session precede its last one, so they need no check. If one of them overwrote
    /// the source, the last one did too. If the last one is ordered before the source, so are they.
    ///
    /// ```text
    /// ann: 0: w(x, 1), 1: w(x, 2)     bob: 2: r(x) = 2, 3: r(x) = 1
    /// ```
    ///
    /// At read 3, bob's clock has the entry 2 for ann, so `last` is write 1. The source, write 0, is in the
    /// causal past of `last`, which is the pattern WriteCORead.
    fn check_read(&mut self, read: u32) -> Option<BadPattern> {
        let accesses = self.accesses;
        let writes = self.writes_by_key.row(accesses.key[read as usize]);
        let source = accesses.source[read as usize];
        let source_node = if source == INITIAL { accesses.len() as u32 } else { source };
        // The source is newer than the writes in its own causal past, which settles the other sessions.
        let mut sessions = Vec::new();
        self.clocks.for_each_ahead(read, source_node, &mut |session| sessions.push(session));
        for &session in sessions.iter().rev() {
            let past_bound = self.clocks.get(read, session);
            let past = &writes[..writes.partition_point(|&write| write < past_bound)];
            let Some(&last) = past.last() else { continue };
            if accesses.session[last as usize] != session || self.clocks.reaches(last, source_node) {
                continue;
            }
            if source == INITIAL {
                let path = self.causal_path(last, read);
                return Some(causal_pattern("WriteCOInitRead", path));
            }
            // The source is in the causal past of `last`, so it was overwritten.
            if self.clocks.reaches(source, last) {
                let mut path = self.causal_path(source, last);
                path.extend(self.causal_path(last, read).into_iter().skip(1));
                return Some(causal_pattern("WriteCORead", path));
            }
            if self.require_convergence {
                // The two writes are concurrent. The read saw both and returned the source, so the source
                // must come later in the common order of writes.
                self.conflicts.push((last, source, read));
            }
        }
        None
    }
}
