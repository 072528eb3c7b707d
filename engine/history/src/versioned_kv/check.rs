//! Decides whether a history of a key-value store is linearizable, by running several searches in rounds of
//! growing effort.
//!
//! A complete search can take exponential time, mostly because each pending operation may or may not have
//! taken effect. So `check` splits the operations into components, and tries cheaper searches on each first:
//!
//! ```text
//! search       what it does                                 what it can prove
//! focused      backtracks only on keys that had a conflict  holds
//! repairing    guesses which write made each revision       holds
//! projection   checks what the operations do to one key     violated
//! relaxed      may use a pending operation several times    violated
//! complete     tries every order                            both
//! ```
//!
//! A focused or relaxed search that happens not to use its shortcut can prove both too. Each search gives up
//! after some units of work without progress, its *patience*, and the next round gives it more. Effort is not
//! counted in seconds, so the result is deterministic.
//!
//! Finally the orders of the components are interleaved. With equal timestamps, they may form a cycle with
//! the orders of the processes. Then one component is reordered or, if that fails, those of the cycle are
//! searched together.
//!
//! A `group` is a component, given as the indexes of its operations.

use std::mem::take;

use dscheck_util::budget::{Budget, StopReason};

use super::cells::Cells;
use super::compile::Compiled;
use super::conflict::Conflict;
use super::observations::Observations;
use super::operation::{Key, Operation, Schema, Versions};
use super::partition::{find_components, project};
use super::reorder::{Linearization, Reorderer};
use super::search::{Strategy, Verdict, search};
use super::store::Problem;
use super::ties::{Cycle, interleave};

/// The factor by which each round raises the limits below.
const GROWTH: u64 = 4;
/// The units of work without progress after which a search gives up.
const PATIENCE: u64 = 200_000;
/// A search that is to prove a violation backtracks over all operations, and gets this many more units for
/// each.
const STEPS_PER_OPERATION: u64 = 20;
/// The number of recent pending operations that a focused or repairing search considers.
const WIDTH: u64 = 256;
/// The number of operations that may be scanned for projections. Each projection scans the whole component.
const PROJECTED_OPERATIONS: u64 = 1_000_000;

pub enum Decision {
    /// With the indexes of the operations that took effect, in their order.
    Holds(Vec<usize>),
    /// With the reasons why the longest valid order cannot go on, the most relevant first.
    Violated(Vec<Conflict>),
    /// Undecided: each key is linearizable, and no order was found for all together. But keys from before the
    /// history may share a lease and so expire in one revision, which the search does not try.
    DependsOnInitialLeases,
}

pub fn check(compiled: &Compiled, budget: &Budget) -> Result<Decision, StopReason> {
    let Compiled { ref schema, versions, ref operations, conflict, .. } = *compiled;
    // The compilation has already found a result that is impossible in any order.
    if let Some(conflict) = conflict {
        return Ok(Decision::Violated(vec![conflict]));
    }
    let operations: Vec<_> = operations.iter().collect();
    let mut checker = Checker { schema, cells: Cells::new(schema), effort: 1, budget };
    let mut reorderer = Reorderer::new(schema, versions, &operations, budget);
    // Revisions are counted across all keys, so they connect all operations.
    let mut groups = if versions.are_revisions() {
        vec![(0..operations.len()).collect()]
    } else {
        find_components(schema, &operations)
    };
    let mut linearized = Vec::new();
    loop {
        budget.poll()?;
        if let Some(decision) =
            checker.linearize_each(&operations, take(&mut groups), versions, &mut linearized)?
        {
            return Ok(decision);
        }
        let orders: Vec<_> = linearized.iter().map(|component| &component.order[..]).collect();
        let cycles = match interleave(&operations, &orders) {
            Ok(order) => return Ok(Decision::Holds(order)),
            Err(cycles) => cycles,
        };
        for cycle in cycles {
            // If no component of the cycle can be reordered, they become one group for the next pass. That
            // renumbers the components, so the remaining cycles are no longer valid.
            if !reorderer.break_cycle(&cycle, &mut linearized, &mut checker.cells)? {
                groups.push(join(&cycle, &mut linearized));
                break;
            }
        }
    }
}

/// Removes the components of a cycle, and returns their operations as one group.
fn join(cycle: &Cycle, components: &mut Vec<Linearization>) -> Vec<usize> {
    let mut group: Vec<_> =
        cycle.iter().flat_map(|&(component, _)| take(&mut components[component].members)).collect();
    components.retain(|component| !component.members.is_empty());
    group.sort_unstable();
    group
}

struct Component<'a> {
    operations: Vec<&'a Operation>,
    /// The keys and leases whose projection may still show a violation; `None` until they are needed. A
    /// projection itself gets an empty list, so that it is not projected again.
    open_keys: Option<Vec<Key>>,
}

struct Checker<'a> {
    schema: &'a Schema,
    /// The contents of the store, which all searches reuse.
    cells: Cells,
    /// The factor by which the current round multiplies the limits.
    effort: u64,
    budget: &'a Budget<'a>,
}

impl Checker<'_> {
    /// Adds an order of each group to `linearized`, or returns the decision for a group that has none.
    fn linearize_each(
        &mut self,
        operations: &[&Operation],
        mut groups: Vec<Vec<usize>>,
        versions: Versions,
        linearized: &mut Vec<Linearization>,
    ) -> Result<Option<Decision>, StopReason> {
        groups.sort_by_key(Vec::len); // a small one has a simpler witness
        let mut undecided = Vec::new();
        for group in groups {
            let operations = group.iter().map(|&index| operations[index]).collect();
            undecided.push((group, Component { operations, open_keys: None }));
        }
        self.effort = 1;
        while !undecided.is_empty() {
            for (group, mut component) in take(&mut undecided) {
                match self.decide(&mut component, versions)? {
                    Some(Decision::Holds(order)) => linearized.push(Linearization::new(group, &order)),
                    Some(decision) => return Ok(Some(decision)),
                    None => undecided.push((group, component)),
                }
            }
            self.effort *= GROWTH;
        }
        Ok(None)
    }

    /// Runs one round on a component. Returns `None` if that needs more effort.
    ///
    /// Building the `Observations` may find a contradiction without a search. Then the searches run in the
    /// order of the table at the top, until one decides.
    fn decide(
        &mut self,
        component: &mut Component,
        versions: Versions,
    ) -> Result<Option<Decision>, StopReason> {
        let (schema, operations) = (self.schema, &component.operations[..]);
        let problem = match Observations::new(operations, versions) {
            Ok(observations) => Problem { schema, versions, operations, observations },
            Err(conflict) => return Ok(Some(Decision::Violated(vec![conflict]))),
        };
        let width = (self.effort * WIDTH) as usize;
        let (mut verdict, mut conflicts) = self.search(&problem, Strategy::Focused(width))?;
        if verdict == Verdict::GaveUp && versions == Versions::Consecutive {
            let (repaired, mut repair_conflicts) = self.search(&problem, Strategy::Repairing(width))?;
            // The conflicts decide which keys are projected first: that of the best conflict of the repair,
            // and then those of the focused search.
            repair_conflicts.truncate(1);
            (verdict, conflicts) = (repaired, [repair_conflicts, conflicts].concat());
        }
        if let Verdict::Holds(order) = verdict {
            return Ok(Some(Decision::Holds(order)));
        }
        // Projections are tried even if the search has proved a violation, since a witness about one key is
        // simpler.
        let open_keys = component.open_keys.get_or_insert_with(|| list_cells_to_project(operations));
        if let Some(conflicts) = self.refute_by_projection(&problem, open_keys, &conflicts)? {
            return Ok(Some(Decision::Violated(conflicts)));
        }
        for strategy in [Strategy::Relaxed, Strategy::Complete] {
            if verdict == Verdict::GaveUp {
                (verdict, conflicts) = self.search(&problem, strategy)?;
            }
        }
        // Suppose that x and y exist before the history, and are attached to one lease that the history does
        // not show. They then expire together, in one revision. The search gives each initial key a revision
        // of its own for that, so it may miss a valid order. With several keys, its failure therefore proves
        // nothing, and only a projection can show a violation.
        //
        // The result is then undecided, once no projection is open and more effort is pointless: the search
        // has tried every order, or has given up in the third round or later.
        let may_share_lease = versions.are_revisions() && !schema.starts_empty && !schema.leased.is_empty();
        Ok(match verdict {
            Verdict::Holds(order) => Some(Decision::Holds(order)),
            _ if may_share_lease && count_keys(schema, operations) > 1 => {
                let is_last_round = verdict == Verdict::Violated || self.effort > GROWTH;
                (is_last_round && open_keys.is_empty()).then_some(Decision::DependsOnInitialLeases)
            }
            Verdict::Violated => Some(Decision::Violated(conflicts)),
            Verdict::GaveUp => None,
        })
    }

    /// Checks the projections onto some keys, those with conflicts first, and removes the keys that hold.
    fn refute_by_projection(
        &mut self,
        problem: &Problem,
        open_keys: &mut Vec<Key>,
        conflicts: &[Conflict],
    ) -> Result<Option<Vec<Conflict>>, StopReason> {
        // The other keys make revisions too, so those of one key are not consecutive.
        let versions = if problem.versions.are_revisions() { Versions::Revisions } else { problem.versions };
        // Sort by the index of the first conflict on the key. Keys without a conflict come last.
        open_keys.sort_by_key(|&key| {
            (conflicts.iter().take_while(|conflict| conflict.key != Some(key)).count(), key)
        });
        // However large the component is, each round checks two projections.
        let count = open_keys
            .len()
            .min(2 + (self.effort * PROJECTED_OPERATIONS) as usize / problem.operations.len().max(1));
        for key in open_keys.drain(..count).collect::<Vec<_>>() {
            self.budget.poll()?;
            let projection = project(self.schema, problem.operations, key);
            let mut part = Component { operations: projection.iter().collect(), open_keys: Some(Vec::new()) };
            match self.decide(&mut part, versions)? {
                Some(Decision::Violated(conflicts)) => return Ok(Some(conflicts)),
                Some(_) => {}
                None => open_keys.push(key),
            }
        }
        Ok(None)
    }

    fn search(
        &mut self,
        problem: &Problem,
        strategy: Strategy,
    ) -> Result<(Verdict, Vec<Conflict>), StopReason> {
        let is_proof = matches!(strategy, Strategy::Relaxed | Strategy::Complete);
        let size = if is_proof { problem.operations.len() as u64 } else { 0 };
        let patience = self.effort.saturating_mul(PATIENCE + STEPS_PER_OPERATION * size);
        search(problem, &[], &mut self.cells, strategy, patience, self.budget)
    }
}

/// Returns the keys and leases that the operations use, ascending. If there is only one, returns none, since
/// the projection onto it would be the same problem.
fn list_cells_to_project(operations: &[&Operation]) -> Vec<Key> {
    let mut spans = Vec::new();
    for operation in operations {
        operation.visit_keys(&mut |span| spans.push((span.start, span.end)));
    }
    spans.sort_unstable();
    let mut cells: Vec<Key> = Vec::new();
    for (start, end) in spans {
        cells.extend(start.max(cells.last().map_or(0, |last| last + 1))..end);
    }
    if cells.len() > 1 { cells } else { Vec::new() }
}

/// Returns the number of keys in `list_cells_to_project`, without the leases.
fn count_keys(schema: &Schema, operations: &[&Operation]) -> usize {
    list_cells_to_project(operations).partition_point(|&cell| cell < schema.key_count)
}
