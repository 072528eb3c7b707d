//! Fair-cycle detection by recursive decomposition into strongly connected components (SCCs).
//!
//! A liveness property is violated if a fair run can stay forever among the pending states, in which its goal
//! is due but not reached. Suppose that a and b are pending, and that `finish` reaches the goal:
//!
//! ```text
//! a <--> b --finish--> goal
//! ```
//!
//! If `finish` is weakly fair, the cycle of a and b is a counterexample, because `finish` is disabled in a.
//! If it is strongly fair, a fair run cannot visit b infinitely often. Only a remains, where a run can stay
//! (stutter) unless a fair action is enabled.
//!
//! In general, the states that a run visits infinitely often lie in one SCC. Under weak fairness, an SCC has
//! a fair run exactly if the run that takes all of its steps is fair. If a strongly fair action is enabled in
//! the SCC but never taken within it, the states that enable it are removed, and the rest is decomposed
//! again. See Emerson and Lei, "Modalities for Model Checking", 1987 (Streett's condition, without its normal
//! form).
//!
//! To keep the counterexample short, the components that are nearest to an initial state are preferred.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::{Components, FilteredGraph};
use serde::{Deserialize, Serialize};

use super::graph::{Labels, StateGraph};
use super::lasso::{Lasso, build_lasso};
use super::pending::{FixedForm, NONE, PendingStates};
use super::region::{Region, Scc};

/// The fairness assumption of an action.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Fairness {
    /// The action need never be taken.
    None,
    /// The action is taken if it stays enabled.
    Weak,
    /// The action is taken if it is enabled infinitely often.
    Strong,
}

impl Fairness {
    /// Decodes the number that Python passes.
    pub fn from_number(number: u32) -> Fairness {
        match number {
            0 => Fairness::None,
            1 => Fairness::Weak,
            _ => Fairness::Strong,
        }
    }
}

/// Returns a short fair run that violates the property, or `None` if there is none. `levels[d]` is the number
/// of states at depth `d` or less.
pub fn find_fair_violation(
    graph: &StateGraph,
    fairness: &[Fairness],
    levels: &[u32],
    property: FixedForm,
    labels: &Labels,
    budget: &Budget,
) -> Result<Option<Lasso>, StopReason> {
    let pending = PendingStates::find(graph, levels, property, labels, budget)?;
    let acceptance = &VisitsViolation { graph, property, labels };
    FairCycles { graph, fairness, pending: &pending, acceptance }.find_lasso(None, budget)
}

/// The condition under which a cycle violates a property. It is a set of eventualities, with one bit for
/// each. A cycle is accepted if every eventuality is met by at least one of its steps.
pub trait Acceptance {
    /// Returns false if no accepted cycle can visit the state.
    fn may_repeat(&self, state: u32) -> bool;

    /// Returns whether a run that takes all steps of the component forever meets the condition.
    fn accepts(&self, scc: &Scc) -> bool;

    /// Returns the eventualities that a cycle from this state has yet to meet.
    fn unmet_at(&self, state: u32) -> u32;

    /// Returns the eventualities that a step does not meet.
    fn postponed_by(&self, step: u32) -> u32;
}

/// The acceptance condition of a `FixedForm`.
///
/// It has one eventuality: the cycle visits a state without the goal. For the first three forms, every
/// pending state meets that. For "eventually always", states with the goal are pending too, because a run
/// violates the property if it keeps leaving the goal.
struct VisitsViolation<'a> {
    graph: &'a StateGraph,
    property: FixedForm,
    labels: &'a Labels,
}

impl Acceptance for VisitsViolation<'_> {
    fn may_repeat(&self, _: u32) -> bool {
        true
    }

    fn accepts(&self, scc: &Scc) -> bool {
        scc.nodes.iter().any(|&node| self.unmet_at(scc.region.states[node as usize]) == 0)
    }

    fn unmet_at(&self, state: u32) -> u32 {
        u32::from(!self.property.is_violated_by(self.labels, state))
    }

    fn postponed_by(&self, step: u32) -> u32 {
        self.unmet_at(self.graph.target(step))
    }
}

/// After this many counterexamples, the search for a shorter one stops.
const MAX_LASSOS: usize = 256;

/// The search for cycles among the pending states that are fair and accepted.
pub struct FairCycles<'a, A> {
    pub graph: &'a StateGraph,
    pub fairness: &'a [Fairness],
    pub pending: &'a PendingStates,
    pub acceptance: &'a A,
}

impl<A: Acceptance> FairCycles<'_, A> {
    /// Returns a short lasso, or `best` if none is shorter.
    pub fn find_lasso(&self, mut best: Option<Lasso>, budget: &Budget) -> Result<Option<Lasso>, StopReason> {
        let mut lasso_count = 0;
        self.visit_components(best.as_ref().map_or(usize::MAX, |best| best.length), budget, |scc| {
            let candidate = build_lasso(scc, self.pending, self.acceptance, budget)?;
            let shortest = best.take().filter(|best| best.length <= candidate.length).unwrap_or(candidate);
            let length = best.insert(shortest).length;
            lasso_count += 1;
            Ok(if lasso_count > MAX_LASSOS { 0 } else { length })
        })?;
        Ok(best)
    }

    /// Returns whether there is such a cycle.
    pub fn exist(&self, budget: &Budget) -> Result<bool, StopReason> {
        let mut is_found = false;
        self.visit_components(usize::MAX, budget, |_| {
            is_found = true;
            Ok(0)
        })?;
        Ok(is_found)
    }

    /// Visits the components in which the run that takes all steps is fair and accepted, if they are fewer
    /// than `max_distance` steps from an initial state. `visit` returns the new value of that limit, and 0
    /// ends the search.
    ///
    /// `regions` is a stack of the sets of states that remain to be decomposed. In the example at the top,
    /// with a strongly fair `finish`, the first region is {a, b}, and is one component. It enables `finish`
    /// at b and never takes it, so b is removed, and {a} is pushed as a new region.
    fn visit_components(
        &self,
        mut max_distance: usize,
        budget: &Budget,
        mut visit: impl FnMut(&Scc) -> Result<usize, StopReason>,
    ) -> Result<(), StopReason> {
        let FairCycles { graph, fairness, pending, acceptance } = *self;
        let has_strong = fairness.contains(&Fairness::Strong);
        let mut node_of = vec![NONE; graph.len()];
        let may_repeat = |&state: &u32| acceptance.may_repeat(state);
        let mut regions: Vec<Vec<u32>> = vec![pending.states.iter().copied().filter(may_repeat).collect()];
        while let Some(states) = regions.pop().filter(|_| max_distance > 0) {
            states.iter().enumerate().for_each(|(node, &state)| node_of[state as usize] = node as u32);
            let region = Region { graph, fairness, states: &states, node_of: &node_of };
            let components = Components::find(&region, budget)?;
            for nodes in nearest_first(&components) {
                let nearest = nodes.iter().map(|&node| pending.ranks[states[node as usize] as usize]).min();
                // A lasso is at least as long as the distance of its component. The limit applies only once a
                // counterexample is known, so skipping the rest of the region cannot change the verdict.
                if max_distance <= pending.distance(nearest.unwrap_or(0)) {
                    break;
                }
                let scc = Scc { region: &region, nodes, component_of: &components.component_of };
                // If the run that takes all steps fails one of these tests, so does a run in any part.
                if !acceptance.accepts(&scc) || scc.starves_fair_action(budget)? {
                    continue;
                }
                let avoided = if has_strong { scc.nodes_to_avoid(budget)? } else { Vec::new() };
                if !avoided.contains(&true) {
                    max_distance = visit(&scc)?;
                    continue;
                }
                let remaining = nodes.iter().zip(avoided).filter(|(_, avoided)| !avoided);
                regions.push(remaining.map(|(&node, _)| states[node as usize]).collect());
            }
            states.iter().for_each(|&state| node_of[state as usize] = NONE);
        }
        Ok(())
    }
}

/// Iterates over the components of a region, ordered by their lowest node. In the first region, the nodes are
/// in the order of their ranks, so this is the order of distance.
fn nearest_first(components: &Components) -> impl Iterator<Item = &[u32]> {
    // For the lowest node of each component, `starts` gets the index in `components.order` at which that
    // component begins.
    let mut starts = vec![NONE; components.order.len()];
    let mut start = 0;
    for scc in components.groups(0) {
        let lowest = scc.iter().fold(NONE, |lowest, &node| lowest.min(node));
        starts[lowest as usize] = start;
        start += scc.len() as u32;
    }
    let starts = starts.into_iter().filter(|&start| start != NONE);
    starts.filter_map(|start| components.groups(start as usize).next())
}
