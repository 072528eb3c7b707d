//! The relations of all steps and probes, indexed by where they begin.
//!
//! An operation that descends through a diagram needs, at each edge, the relations that begin there. So the
//! table has a `Cell` for each position and value. If x has position 0:
//!
//! ```text
//! step                         cell                  row in the cell
//! if x = 1: x := 2, y := 5     position 0, value 1   new value 2, and the rest "y := 5"
//! ```
//!
//! To fill the table, call `reset`, add the entries of each relation with `cell_mut`, and call `finish`.

use dscheck_util::hashing::FastSet;

use super::abort::AbortFlag;
use super::compile::FootprintId;
use super::order::{END, VariableOrder};
use super::relation::{EMPTY_RELATION, Relation, Relations, Row};

/// The rest of a probe's condition below a cell.
#[derive(Clone, Copy)]
pub struct ProbeEntry {
    /// The index in `SymbolicSpace::probes`.
    pub probe: u32,
    /// The conditions at later positions.
    pub next: Relation,
    /// Whether the states of the last fixpoint have yet to be tested for it.
    pub is_new: bool,
}

/// The probe entries of a cell, with their union as a quick filter.
#[derive(Clone)]
pub struct ProbeEntries {
    pub all: Vec<ProbeEntry>,
    /// The union of all entries. If no state satisfies it, none of them needs a test.
    pub any: Relation,
    /// The union of the new entries.
    pub any_new: Relation,
}

impl Default for ProbeEntries {
    fn default() -> Self {
        ProbeEntries { all: Vec::new(), any: EMPTY_RELATION, any_new: EMPTY_RELATION }
    }
}

impl ProbeEntries {
    fn finish(&mut self, order: &VariableOrder, relations: &mut Relations) {
        self.any = relations.sum(order, self.all.iter().map(|entry| entry.next).collect());
        let new_entries = self.all.iter().filter(|entry| entry.is_new);
        self.any_new = relations.sum(order, new_entries.map(|entry| entry.next).collect());
    }
}

/// The steps and probes that start at one position with one value.
#[derive(Default, Clone)]
pub struct Cell {
    /// The rows of the steps. `finish` merges those that have the same new value, and puts the row that
    /// leaves the value unchanged first.
    pub steps: Vec<Row>,
    /// The same, for the steps added since the last fixpoint only.
    pub new_steps: Vec<Row>,
    /// The rest of each step's guard, for finding the states in which a step is enabled.
    pub guards: Vec<Relation>,
    pub probes: ProbeEntries,
    /// The probes for violations and exceptions. They end a search, and so must be run as early as possible.
    pub failures: ProbeEntries,
}

/// The positions whose cell for the value 0 has entries of some kind.
///
/// A diagram has no node at a position where all its states hold 0. If x is always 0 so far, an edge passes
/// over x's position. But the step "if x = 0: x := 1" begins there, so an operation must stop at that
/// position all the same. It finds such positions on an edge with `first_from` and `last_in`.
#[derive(Default)]
pub struct ZeroPositions {
    /// In descending order.
    positions: Vec<u32>,
    /// For each position, the first of `positions` at or after it; `END`, the greatest number, if there is
    /// none.
    next: Vec<u32>,
}

impl ZeroPositions {
    fn new(cells: &[Vec<Cell>], has_work: impl Fn(&Cell) -> bool) -> ZeroPositions {
        let end = cells.len() as u32;
        let has_work = |position: &u32| cells[*position as usize].first().is_some_and(&has_work);
        let mut zeros = ZeroPositions {
            positions: (0..end).rev().filter(has_work).collect(),
            next: vec![END; cells.len() + 1],
        };
        for position in (0..end).rev() {
            let later = zeros.next[position as usize + 1];
            zeros.next[position as usize] = if has_work(&position) { position } else { later };
        }
        zeros
    }

    /// Returns the first of these positions at or after `position`, but at most `end`.
    #[inline]
    pub(crate) fn first_from(&self, position: u32, end: u32) -> u32 {
        self.next.get(position as usize).map_or(end, |&zero| zero.min(end))
    }

    /// Returns the last of these positions in `from..end`.
    #[inline]
    pub(crate) fn last_in(&self, from: u32, end: u32) -> Option<u32> {
        let index = self.positions.partition_point(|&zero| zero >= end);
        self.positions.get(index).copied().filter(|&zero| zero >= from)
    }
}

#[derive(Default)]
pub struct RuleTable {
    /// Indexed by position and value.
    cells: Vec<Vec<Cell>>,
    /// The positions with steps, guards or failure probes for the value 0.
    pub step_positions: ZeroPositions,
    /// The positions with probes for the value 0.
    pub probe_positions: ZeroPositions,
    /// The footprints that were known at the last fixpoint, and so are not new. Applying them to the states
    /// of that fixpoint gives no further state, and no violation or exception.
    pub fixpoint_footprints: FastSet<FootprintId>,
}

impl RuleTable {
    /// Empties the cells, for a variable order with this many positions.
    pub(crate) fn reset(&mut self, positions: u32) {
        self.cells = vec![Vec::new(); positions as usize];
    }

    pub(crate) fn cell_mut(&mut self, position: u32, value: u32) -> &mut Cell {
        let cells = &mut self.cells[position as usize];
        if cells.len() <= value as usize {
            cells.resize(value as usize + 1, Cell::default());
        }
        &mut cells[value as usize]
    }

    #[inline]
    pub fn cell(&self, position: u32, value: u32) -> Option<&Cell> {
        self.cells[position as usize].get(value as usize)
    }

    /// Completes the table after all cells are filled: merges the rows of each, and finds the
    /// `ZeroPositions`.
    pub fn finish(&mut self, order: &VariableOrder, relations: &mut Relations, abort: &AbortFlag) {
        for (value, cell) in self.cells.iter_mut().flat_map(|cells| cells.iter_mut().enumerate()) {
            if abort.is_aborted() {
                return;
            }
            for steps in [&mut cell.steps, &mut cell.new_steps] {
                *steps = relations.merge_rows(order, std::mem::take(steps));
                steps.sort_by_key(|row| row.after as usize != value);
            }
            cell.probes.finish(order, relations);
            cell.failures.finish(order, relations);
        }
        let has_work =
            |cell: &Cell| !(cell.steps.is_empty() && cell.guards.is_empty() && cell.failures.all.is_empty());
        self.step_positions = ZeroPositions::new(&self.cells, has_work);
        self.probe_positions = ZeroPositions::new(&self.cells, |cell| !cell.probes.all.is_empty());
    }
}
