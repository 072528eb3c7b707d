//! Recoverability (AG EF): finds the states from which a goal is unreachable.
//!
//! In this graph, c and d are stuck. Fairness plays no part: a and b can reach the goal, though a run may
//! circle between them forever.
//!
//! ```text
//! goal <- a <-> b -> c <-> d
//! ```

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::{Components, FilteredGraph};

use super::graph::{GOAL, Labels, StateGraph};

/// The states from which the goal is unreachable, nearest first.
pub struct StuckStates(pub Vec<u32>);

/// Returns the states from which the goal is unreachable, or `None` if there are none.
///
/// An unexpanded state, whose steps are unknown, is assumed to reach the goal.
pub fn find_stuck_states(
    graph: &StateGraph,
    labels: &Labels,
    budget: &Budget,
) -> Result<Option<StuckStates>, StopReason> {
    let stuck = find_states_not_reaching(
        graph,
        |state| labels.has(state, GOAL) || graph.is_unexpanded(state),
        budget,
    )?;
    Ok((!stuck.is_empty()).then_some(StuckStates(stuck)))
}

/// Returns the states without a path to a target.
pub fn find_states_not_reaching(
    graph: &StateGraph,
    is_target: impl Fn(u32) -> bool,
    budget: &Budget,
) -> Result<Vec<u32>, StopReason> {
    list_states_not_reaching(graph, &Components::find(graph, budget)?, is_target, budget)
}

/// Does the same, given the components of the graph.
///
/// All states of a strongly connected component reach the same states. The components come in reverse
/// topological order, each after those that it leads to, so one pass suffices.
pub fn list_states_not_reaching(
    graph: &StateGraph,
    components: &Components,
    is_target: impl Fn(u32) -> bool,
    budget: &Budget,
) -> Result<Vec<u32>, StopReason> {
    let mut can_reach = vec![false; graph.len()];
    for component in components.groups(0) {
        budget.tick(component.len() as u64)?;
        let reaches = component.iter().any(|&state| {
            is_target(state) || graph.edges(state).any(|step| can_reach[graph.target(step) as usize])
        });
        component.iter().for_each(|&state| can_reach[state as usize] = reaches);
    }
    Ok((0..can_reach.len() as u32).filter(|&state| !can_reach[state as usize]).collect())
}
