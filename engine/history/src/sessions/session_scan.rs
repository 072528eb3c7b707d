//! Checks read your writes or monotonic reads, by going through each session once.
//!
//! ```text
//! bob: r(x) = 1, r(x) = 2, r(x) = 1
//! ```
//!
//! Each read gives a `Constraint`: its version must not be older than the newest that the session has seen.
//! Here 1 must precede 2, and 2 must precede 1, so monotonic reads is violated. How a constraint is checked
//! depends on the key's `OrderKind`.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::digraph::Digraph;
use dscheck_util::hashing::FastMap;

use super::accesses::{Accesses, INITIAL, NONE};
use super::guarantees::GuaranteeViolation;
use super::version_orders::{KnownOrders, OrderKind};

/// The accesses of a session whose versions its later reads must not be older than.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tracked {
    /// For read your writes.
    Writes,
    /// For monotonic reads.
    Reads,
}

/// Returns the first violation of each session.
pub fn scan_sessions(
    accesses: &Accesses,
    orders: &KnownOrders,
    tracked: Tracked,
    budget: &Budget,
) -> Result<Vec<GuaranteeViolation>, StopReason> {
    SessionScan { accesses, orders, tracked, violations: Vec::new() }.run(budget)
}

/// Version `earlier` must precede `later`, because the read `access` follows `prior` in its session.
#[derive(Clone, Copy)]
struct Constraint {
    earlier: u32,
    later: u32,
    access: u32,
    prior: u32,
}

struct SessionScan<'a> {
    accesses: &'a Accesses,
    orders: &'a KnownOrders,
    tracked: Tracked,
    violations: Vec<GuaranteeViolation>,
}

/// The newest version of a key that a session has seen, and the access that saw it.
#[derive(Clone, Copy)]
struct NewestVersion {
    session: u32,
    version: u32,
    access: u32,
}

#[derive(Default)]
struct SessionState {
    /// Per key. It is not cleared between sessions, so an entry counts only if it names the current one.
    newest: Vec<NewestVersion>,
    /// Per (key, writing session): the latest of that session's versions that was read, and the read.
    last_reads: FastMap<(u32, u32), (u32, u32)>,
    /// The constraints on each partially ordered key.
    constraints: FastMap<u32, Vec<Constraint>>,
    /// The session's writes to keys whose known write order contradicts session order.
    own_writes: FastMap<u32, Vec<u32>>,
}

impl SessionScan<'_> {
    fn run(mut self, budget: &Budget) -> Result<Vec<GuaranteeViolation>, StopReason> {
        let accesses = self.accesses;
        let unseen = NewestVersion { session: NONE, version: NONE, access: NONE };
        let mut state = SessionState { newest: vec![unseen; accesses.key_count], ..SessionState::default() };
        let mut start = 0;
        while start < accesses.len() {
            let session = accesses.session[start];
            let end = start + accesses.session[start..].partition_point(|&other| other <= session);
            for predecessor in self.inherited_accesses(start, end).into_iter().rev() {
                self.record_access(session, predecessor, &mut state);
            }
            for access in start as u32..end as u32 {
                budget.tick(1)?;
                self.check_read(session, access, &mut state);
                self.record_access(session, access, &mut state);
            }
            self.check_partial_orders(&mut state.constraints, budget)?;
            state.last_reads.clear();
            state.own_writes.clear();
            start = end;
        }
        Ok(self.violations)
    }

    /// Returns the earlier accesses of the process, latest first, if the session `start..end` is a
    /// compare-and-set of unknown outcome.
    ///
    /// Such an operation branches off, but its read must still respect the earlier accesses. An ordinary
    /// session begins without a predecessor, and a session without reads has nothing to check, so those
    /// inherit nothing.
    fn inherited_accesses(&self, start: usize, end: usize) -> Vec<u32> {
        let accesses = self.accesses;
        let mut inherited = Vec::new();
        if accesses.is_write[start..end].iter().any(|&is_write| !is_write) {
            let mut predecessor = accesses.predecessor[start];
            while predecessor != NONE {
                inherited.push(predecessor);
                predecessor = accesses.predecessor[predecessor as usize];
            }
        }
        inherited
    }

    fn check_read(&mut self, session: u32, access: u32, state: &mut SessionState) {
        let key = self.accesses.key[access as usize];
        let newest = state.newest[key as usize];
        let later = self.accesses.source[access as usize];
        if self.accesses.is_write[access as usize] || newest.session != session {
            return;
        }
        let constraint = Constraint { earlier: newest.version, later, access, prior: newest.access };
        // Normally a version that follows the session's last write follows all its writes. That fails where
        // the known order contradicts the session's, so there each write needs a constraint of its own. A
        // read of the initial value is left to `check_constraint`.
        let own_writes =
            state.own_writes.get(&key).into_iter().flatten().filter(|&&earlier| earlier != later);
        for &earlier in own_writes.filter(|_| later != INITIAL) {
            state.constraints.entry(key).or_default().push(Constraint {
                earlier,
                prior: earlier,
                ..constraint
            });
        }
        if later != newest.version {
            self.check_constraint(session, key, constraint, state);
        }
    }

    /// Notes the version that an access wrote or read, if later reads must not be older than that.
    fn record_access(&mut self, session: u32, access: u32, state: &mut SessionState) {
        let (accesses, is_write) = (self.accesses, self.accesses.is_write[access as usize]);
        let version = if is_write { access } else { accesses.source[access as usize] };
        if is_write != (self.tracked == Tracked::Writes) || version == INITIAL {
            return;
        }
        let key = accesses.key[access as usize];
        let newest = state.newest[key as usize];
        if newest.session != session || self.supersedes(key, newest.version, version) {
            state.newest[key as usize] = NewestVersion { session, version, access };
        }
        if self.tracked == Tracked::Writes {
            if self.orders.contradicts_sessions[key as usize] {
                state.own_writes.entry(key).or_default().push(access);
            }
        } else {
            let writer_session = accesses.session[version as usize];
            let last = state.last_reads.entry((key, writer_session)).or_insert((version, access));
            let (last_version, _) = *last;
            if last_version < version {
                *last = (version, access);
            }
        }
    }

    /// Returns whether `version` replaces `current` as the newest version seen.
    ///
    /// Without a total order, the one seen last always does. Each version is required to follow the one
    /// before it, so by transitivity a read that follows the last one follows them all.
    fn supersedes(&self, key: u32, current: u32, version: u32) -> bool {
        match self.orders.kinds[key as usize] {
            OrderKind::Total => self.orders.rank[version as usize] >= self.orders.rank[current as usize],
            _ => true,
        }
    }

    /// Reports a constraint that no admissible order (see `guarantees`) satisfies. For a partially ordered
    /// key, that depends on the session's other constraints, so it is kept for `check_partial_orders`.
    fn check_constraint(&mut self, session: u32, key: u32, constraint: Constraint, state: &mut SessionState) {
        // Such a key has no admissible order at all, which another check reports.
        if self.orders.kinds[key as usize] == OrderKind::Contradictory {
            return;
        }
        if constraint.later == INITIAL {
            return self.report_pair(session, constraint);
        }
        match self.orders.kinds[key as usize] {
            OrderKind::Contradictory => {}
            OrderKind::Total => {
                if self.orders.rank[constraint.later as usize] < self.orders.rank[constraint.earlier as usize]
                {
                    self.report_pair(session, constraint);
                }
            }
            OrderKind::Partial => state.constraints.entry(key).or_default().push(constraint),
            OrderKind::SessionsOnly => self.check_writer_order(session, key, constraint, state),
        }
    }

    /// Checks a constraint on a key of which only the writes of the same session are ordered. Among those, a
    /// greater number is later.
    fn check_writer_order(&mut self, session: u32, key: u32, constraint: Constraint, state: &SessionState) {
        let accesses = self.accesses;
        let writer_session = accesses.session[constraint.later as usize];
        if self.tracked == Tracked::Writes {
            // A version of another session can always be placed after the reader's own writes.
            if writer_session == accesses.session[constraint.earlier as usize]
                && constraint.later < constraint.earlier
            {
                self.report_pair(session, constraint);
            }
        } else if let Some(&(last, prior)) = state.last_reads.get(&(key, writer_session)) {
            // The session has read `last` from the same writer. An older version of that writer is a
            // violation. So is `last` itself, because another version was read in between, and no order has A
            // before B before A.
            if constraint.later <= last {
                let between = Constraint { earlier: last, prior, ..constraint };
                let cycle = if last == constraint.later { vec![constraint.prior] } else { Vec::new() };
                self.report(session, between, cycle, Vec::new());
            }
        }
    }

    /// Looks for a cycle of known write order and the session's constraints, for each partially ordered key.
    fn check_partial_orders(
        &mut self,
        constraints: &mut FastMap<u32, Vec<Constraint>>,
        budget: &Budget,
    ) -> Result<(), StopReason> {
        let mut by_key: Vec<(u32, Vec<Constraint>)> = constraints.drain().collect();
        by_key.sort_by_key(|&(key, _)| key);
        for (key, key_constraints) in by_key {
            budget.poll()?;
            let writes = self.orders.key_writes(key as usize);
            let local_index = |write: u32| writes.binary_search(&write).unwrap_or(0) as u32;
            let known_edges = self.orders.partial_edges[key as usize]
                .iter()
                .map(|&(a, b)| (local_index(a), local_index(b)));
            let mut edges: Vec<(u32, u32)> = known_edges.collect();
            edges.extend(
                key_constraints
                    .iter()
                    .map(|required| (local_index(required.earlier), local_index(required.later))),
            );
            if let Some(cycle) = Digraph::new(writes.len(), &edges).find_short_cycle() {
                let cycle: Vec<u32> = cycle.into_iter().map(|index| writes[index as usize]).collect();
                self.report_cycle(key, cycle, &key_constraints);
            }
        }
        Ok(())
    }

    /// Reports a cycle of versions, each edge of which is a known pair or a constraint. It is reported at the
    /// latest read among those constraints, which closed the cycle.
    fn report_cycle(&mut self, key: u32, cycle: Vec<u32>, key_constraints: &[Constraint]) {
        let steps = (0..cycle.len()).map(|index| (cycle[index], cycle[(index + 1) % cycle.len()]));
        let is_known = |step: &(u32, u32)| self.orders.partial_edges[key as usize].contains(step);
        let constraint_of = |step: (u32, u32)| {
            key_constraints
                .iter()
                .filter(|_| !is_known(&step))
                .find(|constraint| (constraint.earlier, constraint.later) == step)
        };
        let step_constraints: Vec<Option<&Constraint>> = steps.map(constraint_of).collect();
        if let Some(&last) =
            step_constraints.iter().copied().flatten().max_by_key(|constraint| constraint.access)
        {
            let session = self.accesses.session[last.access as usize];
            let cycle_reasons = step_constraints
                .iter()
                .map(|constraint| constraint.map(|constraint| (constraint.prior, constraint.access)))
                .collect();
            self.report(session, last, cycle, cycle_reasons);
        }
    }

    fn report_pair(&mut self, session: u32, constraint: Constraint) {
        self.report(session, constraint, Vec::new(), Vec::new());
    }

    /// Records a session's first violation, and only counts its others.
    fn report(
        &mut self,
        session: u32,
        constraint: Constraint,
        cycle: Vec<u32>,
        cycle_reasons: Vec<Option<(u32, u32)>>,
    ) {
        if let Some(last) = self.violations.last_mut().filter(|last| last.session == session) {
            last.count += 1;
        } else {
            let Constraint { access, prior, .. } = constraint;
            self.violations.push(GuaranteeViolation {
                session,
                access,
                prior,
                cycle,
                cycle_reasons,
                count: 1,
            });
        }
    }
}
