//! Breaks a cycle of `ties` by finding another linearization of one of its components.
//!
//! This is a local search, which may miss a solution. It saves the far harder search of those components together.

use super::cells::Cells;
use super::observations::Observations;
use super::operation::{Operation, Schema, Versions};
use super::search::{Strategy, Verdict, search};
use super::store::Problem;
use super::ties::{Cycle, Edge};
use crate::util::budget::{Budget, StopReason};
use crate::util::hashing::FastSet;

/// An impossible order uses up all patience, so each edge of a cycle first gets only a little.
const PATIENCES: [u64; 3] = [1_000, 20_000, 400_000];
const STRATEGY: Strategy = Strategy::Focused(256);

/// An order of one component. All indexes are those of the whole history.
pub struct Linearization {
    /// Sorted.
    pub members: Vec<usize>,
    pub order: Vec<usize>,
    /// What the order must keep, so that no broken cycle returns.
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

pub struct Reorderer<'a> {
    schema: &'a Schema,
    versions: Versions,
    operations: &'a [&'a Operation],
    /// The edges that have displaced others. Each may do so only once, which ends the local search.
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
    pub fn break_cycle(
        &mut self,
        cycle: &Cycle,
        components: &mut [Linearization],
        cells: &mut Cells,
    ) -> Result<bool, StopReason> {
        if !cycle.iter().all(|&(component, edge)| components[component].has(edge)) {
            return Ok(true);
        }
        let time_of = |edge: &Edge| self.operations[edge.later].invoked.time;
        for patience in PATIENCES {
            for displaces in [false, true] {
                for &(component, edge) in cycle.iter().filter(|(_, edge)| edge.earlier != edge.later) {
                    let component = &mut components[component];
                    let reversed = Edge { earlier: edge.later, later: edge.earlier };
                    let mut edges = component.edges.clone();
                    if displaces {
                        edges.retain(|other| time_of(other) != time_of(&reversed));
                        if edges.len() == component.edges.len() || self.forced.contains(&reversed) {
                            continue;
                        }
                    }
                    edges.push(reversed);
                    if let Some(found) = self.linearize(&component.members, edges, patience, cells)? {
                        *component = found;
                        self.forced.extend(displaces.then_some(reversed));
                        return Ok(true);
                    }
                }
            }
        }
        Ok(false)
    }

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
