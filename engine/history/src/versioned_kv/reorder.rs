//! Breaks a cycle between the orders of separately checked keys, by finding another order for one of them.
//!
//! ```text
//! ann: put(x, 1) from 0 to 5, then put(y, 1) from 5 to 9
//! bob: put(y, 2) from 0 to 5, then put(x, 2) from 5 to 9
//! ```
//!
//! Here x and y each have a component, which is linearized by itself. Calls of different processes that touch
//! at time 5 count as concurrent. So the search may put bob first on x, and ann first on y. Together with
//! each process's own order, that is a cycle. `break_cycle` searches x again, and requires ann's put to come
//! first. Then the cycle is gone.
//!
//! This is a local search, which may miss a solution. The caller then searches the components of the cycle
//! together, which is far harder.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::hashing::FastSet;

use super::cells::Cells;
use super::observations::Observations;
use super::operation::{Operation, Schema, Versions};
use super::search::{Strategy, Verdict, search};
use super::store::Problem;
use super::ties::{Cycle, Edge};

/// The units of work without progress after which a search gives up. An impossible order uses them all, so
/// each edge of a cycle first gets only a few.
const PATIENCES: [u64; 3] = [1_000, 20_000, 400_000];
/// A fast, incomplete search. Of the operations that never returned, it tries only this many recent ones.
const STRATEGY: Strategy = Strategy::Focused(256);

/// An order of one component. All indexes are those of the whole history.
pub struct Linearization {
    /// The component's operations, sorted.
    pub members: Vec<usize>,
    /// Those that take effect, in their order.
    pub order: Vec<usize>,
    /// The edges that every new order must have too, so that no broken cycle returns.
    edges: Vec<Edge>,
}

impl Linearization {
    /// `positions` is the order, as indexes of `members`.
    pub fn new(members: Vec<usize>, positions: &[usize]) -> Self {
        let order = positions.iter().map(|&position| members[position]).collect();
        Linearization { members, order, edges: Vec::new() }
    }

    fn has(&self, edge: Edge) -> bool {
        self.order.iter().skip_while(|&&index| index != edge.earlier).any(|&index| index == edge.later)
    }
}

/// Breaks the cycles of one history. `operations` are all its operations.
pub struct Reorderer<'a> {
    schema: &'a Schema,
    versions: Versions,
    operations: &'a [&'a Operation],
    /// The edges that have displaced others (see `break_cycle`). Each may do so only once, so that two edges
    /// cannot displace each other forever.
    forced: FastSet<Edge>,
    budget: &'a Budget<'a>,
}

impl<'a> Reorderer<'a> {
    pub fn new(
        schema: &'a Schema,
        versions: Versions,
        operations: &'a [&'a Operation],
        budget: &'a Budget<'a>,
    ) -> Self {
        Reorderer { schema, versions, operations, forced: FastSet::default(), budget }
    }

    /// Tries to reverse one edge of the cycle, and returns whether the cycle is gone.
    ///
    /// A reversed edge may contradict those that its component is already required to have. Suppose that an
    /// earlier cycle was broken by requiring a before b at time 5, and that this one needs b before a. No
    /// order has both. So in a second attempt, the new edge *displaces* the component's required edges at
    /// time 5: they are dropped, and the earlier cycle may return. The time of an edge is that at which its
    /// later operation is invoked.
    pub fn break_cycle(
        &mut self,
        cycle: &Cycle,
        components: &mut [Linearization],
        cells: &mut Cells,
    ) -> Result<bool, StopReason> {
        // Breaking another cycle may have broken this one too.
        if !cycle.iter().all(|&(component, edge)| components[component].has(edge)) {
            return Ok(true);
        }
        let time_of = |edge: &Edge| self.operations[edge.later].invoked.time;
        for patience in PATIENCES {
            for displaces in [false, true] {
                // A cycle may enter and leave a component at one operation. That edge cannot be reversed.
                for &(component, edge) in cycle.iter().filter(|(_, edge)| edge.earlier != edge.later) {
                    let component = &mut components[component];
                    let reversed = Edge { earlier: edge.later, later: edge.earlier };
                    let mut edges = component.edges.clone();
                    if displaces {
                        edges.retain(|other| time_of(other) != time_of(&reversed));
                        // If nothing was dropped, this would only repeat the first attempt.
                        if edges.len() == component.edges.len() || self.forced.contains(&reversed) {
                            continue;
                        }
                    }
                    edges.push(reversed);
                    if let Some(reordered) = self.linearize(&component.members, edges, patience, cells)? {
                        *component = reordered;
                        self.forced.extend(displaces.then_some(reversed));
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }

    /// Searches for an order of a component that has these edges.
    fn linearize(
        &self,
        members: &[usize],
        edges: Vec<Edge>,
        patience: u64,
        cells: &mut Cells,
    ) -> Result<Option<Linearization>, StopReason> {
        let Reorderer { schema, versions, budget, .. } = *self;
        let operations: Vec<_> = members.iter().map(|&index| self.operations[index]).collect();
        let Ok(observations) = Observations::new(&operations, versions) else { return Ok(None) };
        let problem = Problem { schema, versions, operations: &operations, observations };
        // The search numbers the operations by their positions in `members`.
        let locate = |index| members.partition_point(|&member| member < index);
        let local: Vec<_> = edges
            .iter()
            .map(|edge| Edge { earlier: locate(edge.earlier), later: locate(edge.later) })
            .collect();
        Ok(match search(&problem, &local, cells, STRATEGY, patience, budget)? {
            (Verdict::Holds(order), _) => {
                Some(Linearization { edges, ..Linearization::new(members.to_vec(), &order) })
            }
            _ => None,
        })
    }
}
