//! Probes: the tests of whether a set of states has a violation, an exception, a reached goal or a gap.
//!
//! The tree of the invariant `x < 2`, after runs on 0 and on 2, gives two probes:
//!
//! ```text
//! kind        condition
//! Violated    x = 2
//! Gap         x is neither 0 nor 2
//! ```
//!
//! `run_probes` descends through the diagram. At each edge, the table's `Cell` for that position and value
//! has the conditions that begin there.

use std::sync::Arc;

use super::abort::AbortReason;
use super::cache::Op;
use super::compile::{CompiledGap, CompiledPath, CompiledTree, FootprintId};
use super::mdd::{EMPTY, Edge, SetId};
use super::order::END;
use super::relation::{EMPTY_RELATION, IDENTITY, Relation};
use super::space::SymbolicSpace;
use super::table::{Cell, ProbeEntries};
use crate::rules::{Leaf, TreeKind};

/// The meaning of a state that satisfies a probe.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum ProbeKind {
    /// The tree has no footprint for it, so Python must run the method.
    Gap,
    /// A property is violated.
    Violated,
    /// A method raises.
    Raised,
    /// A goal is reached.
    Reached,
}

impl ProbeKind {
    /// Returns whether such a state ends a search.
    pub(crate) fn is_failure(self) -> bool {
        matches!(self, ProbeKind::Violated | ProbeKind::Raised)
    }
}

/// A test that is run on every set of states: whether a tree has this kind of result in some state.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Probe {
    pub kind: ProbeKind,
    pub tree: u32,
    /// The tree has that result in a state that satisfies any of these.
    pub conditions: Vec<ProbeCondition>,
}

/// One path of a tree that a probe tests for.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ProbeCondition {
    /// The picks on the path.
    pub picks: Vec<u32>,
    /// The guard of the path.
    pub relation: Relation,
    /// `None` for a gap.
    pub id: Option<FootprintId>,
}

pub fn build_probes(tree: u32, kind: TreeKind, compiled: &CompiledTree) -> Vec<Probe> {
    let condition =
        |gap: &CompiledGap| ProbeCondition { picks: gap.picks.clone(), relation: gap.relation, id: None };
    let gaps = compiled.gaps.iter().map(condition).collect();
    let mut probes = vec![Probe { kind: ProbeKind::Gap, tree, conditions: gaps }];
    for probe_kind in [ProbeKind::Violated, ProbeKind::Raised, ProbeKind::Reached] {
        let paths = compiled.paths.iter().filter(|path| probe_kind_of(kind, path.leaf) == Some(probe_kind));
        let condition = |path: &Arc<CompiledPath>| ProbeCondition {
            picks: path.picks.clone(),
            relation: path.guard,
            id: Some(path.id),
        };
        let conditions = paths.map(condition).collect();
        probes.push(Probe { kind: probe_kind, tree, conditions });
    }
    probes.retain(|probe| !probe.conditions.is_empty());
    probes
}

/// Returns the kind of probe that a footprint belongs to, if any.
fn probe_kind_of(kind: TreeKind, leaf: Leaf) -> Option<ProbeKind> {
    match (kind, leaf) {
        (_, Leaf::Raised(_)) => Some(ProbeKind::Raised),
        (TreeKind::Always, Leaf::Outcome(0)) => Some(ProbeKind::Violated),
        (TreeKind::Sometimes, Leaf::Outcome(1)) => Some(ProbeKind::Reached),
        _ => None,
    }
}

impl SymbolicSpace {
    /// Runs all probes on a set whose nodes are at `from` or later. Each probe that some state satisfies is
    /// marked in `probe_hits`.
    pub fn run_probes(&mut self, set: SetId, from: u32) {
        if set == EMPTY || self.is_aborted() {
            return;
        }
        let end = self.mdd.position(set);
        let from = self.table.probe_positions.first_from(from, end);
        if from == END || self.cache.get(Op::Probed, set, from).is_some() {
            return;
        }
        let edges =
            if from < end { vec![Edge { value: 0, child: set }] } else { self.mdd.edges(set).to_vec() };
        for &Edge { value, child } in &edges {
            self.run_probes(child, from + 1);
            self.run_cell_probes(child, from, value, |cell| &cell.probes, false);
        }
        self.cache_result(Op::Probed, set, from, 1);
    }

    /// Runs the probes of one cell that look for violations and exceptions. `child` is the set below the
    /// cell's value.
    ///
    /// `only_new` selects the new probes. The states of the last fixpoint have been tested with all others.
    pub(crate) fn run_failure_probes(&mut self, position: u32, value: u32, child: SetId, only_new: bool) {
        self.run_cell_probes(child, position, value, |cell| &cell.failures, only_new);
    }

    /// Runs the selected probes of a cell on `child`, the set below the cell's value.
    fn run_cell_probes(
        &mut self,
        child: SetId,
        position: u32,
        value: u32,
        select_probes: fn(&Cell) -> &ProbeEntries,
        only_new: bool,
    ) {
        let Some(cell) = self.table.cell(position, value) else { return };
        let (probes, count) = (select_probes(cell), select_probes(cell).all.len());
        let any = if only_new { probes.any_new } else { probes.any };
        if any == EMPTY_RELATION || !self.is_satisfiable(child, any) {
            return;
        }
        for index in 0..count {
            let entry = select_probes(self.table.cell(position, value).expect("the cell exists")).all[index];
            let is_pending = !self.probe_hits[entry.probe as usize] && (entry.is_new || !only_new);
            if is_pending && self.is_satisfiable(child, entry.next) {
                self.record_hit(entry.probe);
            }
        }
    }

    /// Records the probes that every state satisfies, unless the set is empty. Their condition is the empty
    /// chain `IDENTITY`, so `run_probes` does not find them in any cell.
    pub fn run_unconditional_probes(&mut self, set: SetId) {
        for probe in 0..self.probes.len() as u32 {
            let is_unconditional =
                self.probes[probe as usize].conditions.iter().any(|condition| condition.relation == IDENTITY);
            if set != EMPTY && is_unconditional {
                self.record_hit(probe);
            }
        }
    }

    pub(crate) fn record_hit(&mut self, probe: u32) {
        self.probe_hits[probe as usize] = true;
        if self.stops_at_findings && self.probes[probe as usize].kind.is_failure() {
            self.abort.raise(AbortReason::Violation);
        }
    }
}
