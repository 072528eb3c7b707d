//! Finds the *pending* states of a liveness property: those in which a violating run can be, once the
//! property has been triggered.
//!
//! For "a request leads to a reply", a state is pending if it has the trigger or can be reached from one that
//! has, without passing the goal:
//!
//! ```text
//! idle -> requested -> retrying -> replied -> idle
//!         pending      pending
//! ```
//!
//! The property is violated exactly if a fair run can stay among the pending states forever, which the module
//! `fairness` decides. `EventuallyAlways` is the exception: all states are pending, and the run must also
//! visit one without the goal infinitely often.
//!
//! The search here is breadth-first, so that the counterexample can be short.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;
use serde::{Deserialize, Serialize};

use super::graph::{GOAL, Labels, StateGraph, TRIGGER};

/// The form of a temporal property that is checked without an automaton.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum FixedForm {
    /// The goal holds at some point.
    Eventually,
    /// Whenever the trigger holds, the goal holds then or later.
    LeadsTo,
    /// The goal holds infinitely often.
    AlwaysEventually,
    /// From some point on, the goal holds forever.
    EventuallyAlways,
}

impl FixedForm {
    /// Returns the form for the name of its decorator in Python.
    pub fn from_name(name: &str) -> Option<FixedForm> {
        match name {
            "eventually" => Some(FixedForm::Eventually),
            "leads_to" => Some(FixedForm::LeadsTo),
            "always_eventually" => Some(FixedForm::AlwaysEventually),
            "eventually_always" => Some(FixedForm::EventuallyAlways),
            _ => None,
        }
    }

    /// Returns whether a violating run can visit this state after the trigger. A violation of
    /// `EventuallyAlways` may pass the goal, as long as it keeps leaving it.
    fn allows(self, labels: &Labels, state: u32) -> bool {
        self == FixedForm::EventuallyAlways || !labels.has(state, GOAL)
    }

    /// Returns whether the property is triggered in this state. Only `LeadsTo` has a trigger of its own. A
    /// violation of the last two forms may begin anywhere, since they depend only on the end of a run.
    fn is_triggered(self, labels: &Labels, state: u32, is_initial: bool) -> bool {
        match self {
            FixedForm::Eventually => is_initial,
            FixedForm::LeadsTo => labels.has(state, TRIGGER),
            FixedForm::AlwaysEventually | FixedForm::EventuallyAlways => true,
        }
    }

    /// Returns whether a run that stays among the pending states violates the property by visiting this one
    /// infinitely often.
    pub(crate) fn is_violated_by(self, labels: &Labels, state: u32) -> bool {
        self != FixedForm::EventuallyAlways || !labels.has(state, GOAL)
    }
}

/// The pending states. A state's rank is its position in their breadth-first search. Its distance is the
/// length of the shortest run from an initial state that makes it pending, and may exceed its depth in the
/// graph.
pub struct PendingStates {
    /// The state of each rank.
    pub states: Vec<u32>,
    /// The rank of each state, or `NONE`.
    pub ranks: Vec<u32>,
    /// The rank of each rank's predecessor; its own rank if the property was triggered there.
    predecessors: Vec<u32>,
    /// For each distance from an initial state, the number of ranks within it.
    level_ends: Vec<u32>,
}

/// Stands for a missing number, such as the rank of a state that is not pending.
pub const NONE: u32 = u32::MAX;

impl PendingStates {
    /// Searches forwards from the states that trigger the property.
    ///
    /// The graph's states are numbered by depth, and `levels[d]` is the number of those at depth `d` or less.
    /// Unexpanded states are omitted, because it is unknown whether a run can stay in them.
    pub fn find(
        graph: &StateGraph,
        levels: &[u32],
        form: FixedForm,
        labels: &Labels,
        budget: &Budget,
    ) -> Result<PendingStates, StopReason> {
        let mut pending = PendingStates {
            states: Vec::new(),
            ranks: vec![NONE; graph.len()],
            predecessors: Vec::new(),
            level_ends: Vec::new(),
        };
        let (mut frontier_start, mut level) = (0, 0..0);
        // Each iteration handles one distance from the initial states: it adds the triggered states of that
        // depth, and then the successors of all pending states at that distance.
        while frontier_start < pending.states.len() || pending.level_ends.len() < levels.len() {
            level = level.end..levels.get(pending.level_ends.len()).copied().unwrap_or(level.end);
            for state in level.clone() {
                let is_triggered = form.is_triggered(labels, state, pending.level_ends.is_empty());
                if is_triggered && form.allows(labels, state) && !graph.is_unexpanded(state) {
                    pending.add(state, pending.states.len() as u32); // it is its own predecessor
                }
            }
            let end = pending.states.len();
            pending.level_ends.push(end as u32);
            for rank in frontier_start..end {
                budget.tick(1)?;
                for step in graph.edges(pending.states[rank]) {
                    let next = graph.target(step);
                    if form.allows(labels, next) && !graph.is_unexpanded(next) {
                        pending.add(next, rank as u32);
                    }
                }
            }
            frontier_start = end;
        }
        Ok(pending)
    }

    /// Takes the result of another breadth-first search, in which every state is pending and its number is
    /// its rank. The check of a general formula uses this, for the product of the graph and an automaton.
    pub fn in_order(predecessors: Vec<u32>, level_ends: Vec<u32>) -> PendingStates {
        let states: Vec<u32> = (0..predecessors.len() as u32).collect();
        PendingStates { ranks: states.clone(), states, predecessors, level_ends }
    }

    /// Gives a state the next rank, unless it has one.
    fn add(&mut self, state: u32, predecessor: u32) {
        let rank = &mut self.ranks[state as usize];
        if *rank == NONE {
            *rank = self.states.len() as u32;
            self.states.push(state);
            self.predecessors.push(predecessor);
        }
    }

    /// Returns the number of steps from an initial state to the state of this rank.
    pub fn distance(&self, rank: u32) -> usize {
        self.level_ends.partition_point(|&count| count <= rank)
    }

    /// Returns the states from the trigger to the state of this rank.
    pub fn path(&self, mut rank: u32) -> Vec<u32> {
        let mut path = vec![self.states[rank as usize]];
        while self.predecessors[rank as usize] != rank {
            rank = self.predecessors[rank as usize];
            path.push(self.states[rank as usize]);
        }
        path.reverse();
        path
    }
}
