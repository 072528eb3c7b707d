//! The steps of each process in a state graph, from which Python decides whether a process is stuck.
//!
//! A *move* is a step of a process. It has an *effect* if it changes the data, which is all but the processes
//! and the faults. A process's *code* is the value of its slot. Python knows what a code means, so each
//! question here has an answer that lists codes or few states, however large the graph is.

use std::collections::BTreeSet;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::{Components, FilteredGraph};
use dscheck_util::hashing::{FastMap, FastSet};

use super::graph::StateGraph;
use super::stuck::list_states_not_reaching;

/// What the slots and the trees of a model mean to its processes.
pub struct ProcessSlots {
    /// The slot of each process.
    pub processes: Vec<usize>,
    pub data: Vec<usize>,
    /// Those slots of the data that are 0 unless a message is in the network.
    pub messages: Vec<usize>,
    /// For each tree, the processes whose step it may be.
    pub owners: Vec<Vec<usize>>,
}

/// A move between two codes, whether it has an effect, and whether it sends a message.
pub type MoveKind = (u32, u32, bool, bool);

/// The values that the states have in some slots. Equal ones have the same number.
struct Projection {
    numbers: Vec<u32>,
    known: FastMap<Box<[u32]>, u32>,
}

impl Projection {
    fn new(states: usize) -> Projection {
        Projection { numbers: Vec::with_capacity(states), known: FastMap::default() }
    }

    /// Adds the next state. `buffer` is scratch space.
    fn push(&mut self, values: &[u32], slots: &[usize], buffer: &mut Vec<u32>) {
        buffer.clear();
        buffer.extend(slots.iter().map(|&slot| read(values, slot)));
        let number = self.known.get(&buffer[..]).copied().unwrap_or_else(|| {
            let number = self.known.len() as u32;
            self.known.insert(buffer[..].into(), number);
            number
        });
        self.numbers.push(number);
    }
}

/// A state may lack the slots that were added after it, which are 0.
fn read(values: &[u32], slot: usize) -> u32 {
    values.get(slot).copied().unwrap_or(0)
}

pub struct ProcessGraph {
    /// It includes the steps that change nothing.
    graph: StateGraph,
    components: Components,
    owners: Vec<Vec<usize>>,
    /// For each process, its code in each state.
    codes: Vec<Vec<u32>>,
    /// The number of each state's data.
    data: Vec<u32>,
    /// For each of those numbers, the message slots in use, in ascending order.
    messages: Vec<Box<[u32]>>,
}

impl ProcessGraph {
    /// `values` returns the slots of a state.
    pub fn build(
        graph: StateGraph,
        slots: ProcessSlots,
        values: impl Fn(u32) -> Vec<u32>,
        budget: &Budget,
    ) -> Result<ProcessGraph, StopReason> {
        let mut codes: Vec<_> = slots.processes.iter().map(|_| Vec::with_capacity(graph.len())).collect();
        let (mut data, mut messages, mut buffer) = (Projection::new(graph.len()), Vec::new(), Vec::new());
        for state in 0..graph.len() as u32 {
            budget.tick(1)?;
            let values = values(state);
            for (column, &slot) in codes.iter_mut().zip(&slots.processes) {
                column.push(read(&values, slot));
            }
            data.push(&values, &slots.data, &mut buffer);
            if messages.len() < data.known.len() {
                let in_use = (0..).zip(&slots.messages).filter(|&(_, &slot)| read(&values, slot) != 0);
                messages.push(in_use.map(|(number, _)| number).collect());
            }
        }
        let components = Components::find(&graph, budget)?;
        Ok(ProcessGraph { graph, components, owners: slots.owners, codes, data: data.numbers, messages })
    }

    pub fn count_states(&self) -> usize {
        self.graph.len()
    }

    pub fn count_processes(&self) -> usize {
        self.codes.len()
    }

    pub fn get_code(&self, process: usize, state: u32) -> u32 {
        self.codes[process][state as usize]
    }

    pub fn list_codes(&self, process: usize) -> BTreeSet<u32> {
        self.codes[process].iter().copied().collect::<FastSet<_>>().into_iter().collect()
    }

    pub fn is_terminal(&self, state: u32) -> bool {
        self.graph.edges(state).is_empty() && !self.graph.is_unexpanded(state)
    }

    pub fn has_move(&self, process: usize, state: u32) -> bool {
        self.list_targets(process, state).next().is_some()
    }

    pub fn list_move_kinds(&self, process: usize) -> BTreeSet<MoveKind> {
        let kinds = self.list_moves(process).map(|(source, target)| {
            let has_effect = self.has_effect(source, target);
            let codes = (self.get_code(process, source), self.get_code(process, target));
            (codes.0, codes.1, has_effect, has_effect && self.sends(source, target))
        });
        kinds.collect::<FastSet<_>>().into_iter().collect()
    }

    /// Returns the codes at which `waiter` has no move until a move of `waker` gives it one.
    pub fn list_woken_codes(&self, waiter: usize, waker: usize) -> BTreeSet<u32> {
        let waiting = self.states().filter(|&state| !self.has_move(waiter, state));
        let woken = waiting
            .filter(|&state| self.list_targets(waker, state).any(|target| self.has_move(waiter, target)));
        woken.map(|state| self.get_code(waiter, state)).collect()
    }

    /// Returns a move with an effect for each way in which the process changes these slots.
    pub fn list_changes(
        &self,
        process: usize,
        slots: &[usize],
        values: impl Fn(u32) -> Vec<u32>,
    ) -> Vec<(u32, u32)> {
        let (mut projection, mut buffer) = (Projection::new(self.graph.len()), Vec::new());
        self.states().for_each(|state| projection.push(&values(state), slots, &mut buffer));
        let number = |state: u32| projection.numbers[state as usize];
        let mut seen = FastSet::default();
        let is_new = |&(source, target): &(u32, u32)| {
            self.has_effect(source, target) && seen.insert((number(source), number(target)))
        };
        self.list_moves(process).filter(is_new).collect()
    }

    /// Returns the components that no step leaves, and in which the process never gets on.
    pub fn list_dead_ends(&self, process: usize, done: &FastSet<u32>) -> Vec<Vec<u32>> {
        self.list_final_components(|state| self.gets_on(process, done, state))
    }

    /// Returns those in which it never has one of the codes `done`, but does have a move with an effect.
    pub fn list_endless_work(&self, process: usize, done: &FastSet<u32>) -> Vec<Vec<u32>> {
        let mut components = self.list_final_components(|state| {
            done.contains(&self.get_code(process, state)) || self.graph.is_unexpanded(state)
        });
        components.retain(|states| states.iter().any(|&state| self.gets_on(process, done, state)));
        components
    }

    /// Returns the components that no step leaves, and that have no excluded state.
    fn list_final_components(&self, is_excluded: impl Fn(u32) -> bool) -> Vec<Vec<u32>> {
        let component_of = |state: u32| self.components.component_of[state as usize];
        let stays = |state: u32| {
            let mut targets = self.graph.edges(state).map(|step| self.graph.target(step));
            targets
                .all(|to| to == state || (component_of(to) != 0 && component_of(to) == component_of(state)))
        };
        let is_dead_end =
            |component: &&[u32]| component.iter().all(|&state| stays(state) && !is_excluded(state));
        self.components.groups(0).filter(is_dead_end).map(<[u32]>::to_vec).collect()
    }

    /// Returns the states from which the process never gets on, and none of the states `resting` is reachable.
    pub fn list_stuck_states(
        &self,
        process: usize,
        done: &FastSet<u32>,
        resting: &FastSet<u32>,
        budget: &Budget,
    ) -> Result<Vec<u32>, StopReason> {
        self.list_unable(|state| resting.contains(&state) || self.gets_on(process, done, state), budget)
    }

    /// Returns the states without a path to a goal.
    pub fn list_unable(
        &self,
        is_goal: impl Fn(u32) -> bool,
        budget: &Budget,
    ) -> Result<Vec<u32>, StopReason> {
        list_states_not_reaching(&self.graph, &self.components, is_goal, budget)
    }

    /// Returns whether the process has one of the codes `done` or a move with an effect, or the steps of the
    /// state are unknown.
    fn gets_on(&self, process: usize, done: &FastSet<u32>, state: u32) -> bool {
        done.contains(&self.get_code(process, state))
            || self.list_targets(process, state).any(|target| self.has_effect(state, target))
            || self.graph.is_unexpanded(state)
    }

    fn states(&self) -> impl Iterator<Item = u32> + use<> {
        0..self.graph.len() as u32
    }

    fn list_moves(&self, process: usize) -> impl Iterator<Item = (u32, u32)> {
        self.states()
            .flat_map(move |source| self.list_targets(process, source).map(move |target| (source, target)))
    }

    /// Returns the targets of the moves from a state. A step with several owners, such as a handler of their
    /// node, is the move of those whose code it changes, or else of all.
    fn list_targets(&self, process: usize, source: u32) -> impl Iterator<Item = u32> {
        self.graph.edges(source).filter_map(move |step| {
            let (owners, target) = (&self.owners[self.graph.tree(step) as usize], self.graph.target(step));
            let changes = |&owner: &usize| self.get_code(owner, source) != self.get_code(owner, target);
            let is_own = owners.contains(&process)
                && (owners.len() == 1 || changes(&process) || !owners.iter().any(changes));
            is_own.then_some(target)
        })
    }

    fn has_effect(&self, source: u32, target: u32) -> bool {
        self.data[source as usize] != self.data[target as usize]
    }

    fn sends(&self, source: u32, target: u32) -> bool {
        let in_use = |state: u32| &self.messages[self.data[state as usize] as usize];
        in_use(target).iter().any(|slot| in_use(source).binary_search(slot).is_err())
    }
}
