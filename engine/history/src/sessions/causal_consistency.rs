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
//! The causal past of each write is kept as a vector clock. For n accesses in k sessions, that takes O(n k
//! log n) time and O(n k) memory.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::csr::Csr;
use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastMap;

use super::accesses::{Accesses, INITIAL, NONE};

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

/// The memory allowed for vector clocks when there is no memory limit.
const DEFAULT_MAX_CLOCK_BYTES: u64 = 6 << 30;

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
    let graph = Digraph::new(accesses.len(), &edges);
    let Some(order) = graph.topological_order() else {
        return Ok(graph.find_short_cycle().map(|cycle| causal_pattern("CyclicCO", cycle)));
    };
    budget.poll()?;
    let mut checker = CausalChecker::new(accesses, &graph, require_convergence, budget)?;
    for &access in &order {
        budget.tick(1)?;
        if let Some(bad_pattern) = checker.visit(access) {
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

/// Visits the accesses in causal order. They are numbered session by session, so within a session a greater
/// number is later.
struct CausalChecker<'a> {
    accesses: &'a Accesses,
    /// Session order and reads-from.
    graph: &'a Digraph,
    require_convergence: bool,
    /// The number of sessions, which is the length of a vector clock.
    width: usize,
    /// Per session: the vector clock of its last visited access. Each entry is one more than the last access
    /// of that session in the causal past, which includes the access itself. So access `a` of session `s` is
    /// in the causal past exactly if `clock[s] > a`.
    session_clocks: Vec<u32>,
    /// The vector clock of each write, indexed by `clock_index`.
    write_clocks: Vec<u32>,
    /// Per access: its number among the writes.
    clock_index: Vec<u32>,
    writes_by_key: Csr<u32>,
    /// Per read of a list: the appends from `Accesses::list_reads`.
    list_writes: FastMap<u32, Vec<u32>>,
    /// Conflict edges as (write, later write, read), where the read returned the later write and has the
    /// first in its causal past.
    conflicts: Vec<(u32, u32, u32)>,
}

impl<'a> CausalChecker<'a> {
    fn new(
        accesses: &'a Accesses,
        graph: &'a Digraph,
        require_convergence: bool,
        budget: &Budget,
    ) -> Result<CausalChecker<'a>, StopReason> {
        let width = accesses.session_count;
        let writes_by_key = accesses.writes_by_key();
        let write_count = writes_by_key.items().len();
        let mut clock_index = vec![NONE; accesses.len()];
        let write_accesses = (0..accesses.len()).filter(|&access| accesses.is_write[access]);
        write_accesses.enumerate().for_each(|(index, access)| clock_index[access] = index as u32);
        let bytes = size_of::<u32>() as u64 * (write_count as u64 + width as u64) * width as u64;
        if bytes > budget.memory_limit().unwrap_or(DEFAULT_MAX_CLOCK_BYTES) {
            return Err(StopReason::Memory);
        }
        let mut list_writes: FastMap<u32, Vec<u32>> = FastMap::default();
        for &(write, read) in &accesses.list_reads {
            list_writes.entry(read).or_default().push(write);
        }
        Ok(CausalChecker {
            accesses,
            graph,
            require_convergence,
            width,
            session_clocks: vec![0; width * width],
            write_clocks: vec![0; width * write_count],
            clock_index,
            writes_by_key,
            list_writes,
            conflicts: Vec::new(),
        })
    }

    fn clock(&self, write: u32) -> &[u32] {
        let offset = self.clock_index[write as usize] as usize * self.width;
        &self.write_clocks[offset..offset + self.width]
    }

    /// Returns the writes that a read saw: the one that it returned, and for a list the elements that are new
    /// to its session.
    fn observed_writes(&self, read: u32) -> Vec<u32> {
        let source = Some(self.accesses.source[read as usize]).filter(|&source| source < INITIAL);
        self.list_writes.get(&read).into_iter().flatten().copied().chain(source).collect()
    }

    /// Advances the clock of an access's session, and checks the access if it is a read.
    fn visit(&mut self, access: u32) -> Option<BadPattern> {
        let (accesses, width) = (self.accesses, self.width);
        let session = accesses.session[access as usize] as usize;
        let predecessor = accesses.predecessor[access as usize];
        if predecessor != NONE && accesses.session[predecessor as usize] as usize != session {
            // The session branches off from another.
            self.inherit_clock(predecessor, session);
        }
        let source = accesses.source[access as usize];
        let mut bad_pattern = None;
        if accesses.is_write[access as usize] {
            self.session_clocks[session * width + session] = access + 1;
            let to = self.clock_index[access as usize] as usize * width;
            self.write_clocks[to..to + width]
                .copy_from_slice(&self.session_clocks[session * width..(session + 1) * width]);
        } else {
            for write in self.observed_writes(access) {
                let from = self.clock_index[write as usize] as usize * width;
                let clock = &self.write_clocks[from..from + width];
                let session_clock = &mut self.session_clocks[session * width..(session + 1) * width];
                session_clock.iter_mut().zip(clock).for_each(|(entry, &other)| *entry = (*entry).max(other));
            }
            bad_pattern = self.check_read(access, session, source);
            self.session_clocks[session * width + session] = access + 1;
        }
        bad_pattern
    }

    /// Returns a causal path with as few reads-from edges as possible.
    fn causal_path(&self, from: u32, to: u32) -> Vec<u32> {
        let is_session_edge = |earlier: u32, later: u32| self.accesses.predecessor[later as usize] == earlier;
        self.graph.find_shortest_path(from, to, is_session_edge).unwrap_or_else(|| vec![from, to])
    }

    /// Recomputes the vector clock of `predecessor`, and starts `session` from it.
    ///
    /// The predecessor's session may have been visited further by now, and only writes keep their clocks. So
    /// this goes back to the last write, and merges its clock with those of the writes that the reads since
    /// then saw.
    fn inherit_clock(&mut self, predecessor: u32, session: usize) {
        let width = self.width;
        let mut clock = vec![0u32; width];
        let parent_session = self.accesses.session[predecessor as usize] as usize;
        let mut access = predecessor;
        while access != NONE {
            let is_write = self.accesses.is_write[access as usize];
            for write in if is_write { vec![access] } else { self.observed_writes(access) } {
                let from = self.clock_index[write as usize] as usize * width;
                let other = &self.write_clocks[from..from + width];
                clock.iter_mut().zip(other).for_each(|(entry, &other)| *entry = (*entry).max(other));
            }
            access = if is_write { NONE } else { self.accesses.predecessor[access as usize] };
        }
        clock[parent_session] = predecessor + 1;
        self.session_clocks[session * width..(session + 1) * width].copy_from_slice(&clock);
    }

    /// Checks a read against each session's last write to its key in the read's causal past. `source` is the
    /// write that it returned.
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
    fn check_read(&mut self, read: u32, session: usize, source: u32) -> Option<BadPattern> {
        let (accesses, width) = (self.accesses, self.width);
        let writes = self.writes_by_key.row(accesses.key[read as usize]);
        let clock = &self.session_clocks[session * width..][..width];
        let source_start = (source != INITIAL).then(|| self.clock_index[source as usize] as usize * width);
        for (writer_session, &past_bound) in clock.iter().enumerate() {
            // The source is newer than the writes in its own causal past. That settles nearly all sessions
            // that have ended, of which each timeout leaves one.
            let source_bound = source_start.map_or(0, |start| self.write_clocks[start + writer_session]);
            if past_bound <= source_bound {
                continue;
            }
            let past = &writes[..writes.partition_point(|&write| write < past_bound)];
            let Some(&last) = past.last() else { continue };
            if last < source_bound || accesses.session[last as usize] as usize != writer_session {
                continue;
            }
            if source == INITIAL {
                let path = self.causal_path(last, read);
                return Some(causal_pattern("WriteCOInitRead", path));
            }
            // The source is in the causal past of `last`, so it was overwritten.
            if self.clock(last)[accesses.session[source as usize] as usize] > source {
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
