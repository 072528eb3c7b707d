//! Compares the liveness algorithms with a brute-force reading of the definitions, on small random graphs.
//!
//! The brute force tries every set of states as the one that a run visits infinitely often. Each lasso that
//! the algorithms return is also checked step by step.

use std::cell::Cell;

use dscheck_util::budget::Budget;
use dscheck_util::components::FilteredGraph;

use super::graph::{GOAL, TRIGGER};
use super::{
    Counterexample, Fairness, FixedForm, Labels, Lasso, Property, StateGraph, StuckStates, check_property,
};

/// The number of actions.
const TREES: u32 = 3;

/// A random graph whose states are numbered in BFS order. Sets of states are bit masks.
struct RandomGraph {
    states: u32,
    /// Sorted (source, tree, target) triples, without self-loops.
    steps: Vec<(u32, u32, u32)>,
    /// The states whose steps are unknown, as if a limit had ended the search. A violation must not depend on
    /// them.
    unexpanded: Vec<u32>,
    /// For each depth, the number of states within it.
    levels: Vec<u32>,
    labels: Vec<u32>,
    fairness: Vec<Fairness>,
}

/// Marsaglia's xorshift generator.
struct Rng(Cell<u64>);

impl Rng {
    fn below(&self, limit: u32) -> u32 {
        let mut x = self.0.get();
        x ^= x << 13;
        x ^= x >> 7;
        x ^= x << 17;
        self.0.set(x);
        (x >> 33) as u32 % limit
    }
}

/// Draws up to 13 steps between up to 6 states, and numbers the reachable states in breadth-first order.
fn generate_graph(rng: &Rng) -> RandomGraph {
    let max_states = 2 + rng.below(5);
    let raw_steps: Vec<_> = (0..rng.below(14))
        .map(|_| (rng.below(max_states), rng.below(TREES), rng.below(max_states)))
        .collect();
    let (mut order, mut levels, mut next) = (vec![0], vec![1], 0);
    while next < order.len() {
        let level = order.len();
        let frontier = order[next..].to_vec();
        for from in frontier {
            for &(_, _, to) in raw_steps.iter().filter(|&&(source, ..)| source == from) {
                if !order.contains(&to) {
                    order.push(to);
                }
            }
        }
        levels.push(order.len() as u32);
        next = level;
    }
    let number = |state: u32| order.iter().position(|&other| other == state).map(|index| index as u32);
    let unexpanded: Vec<u32> = (0..order.len() as u32).filter(|_| rng.below(9) == 0).collect();
    let numbered = raw_steps.iter().filter_map(|&(from, tree, to)| Some((number(from)?, tree, number(to)?)));
    let mut steps: Vec<_> =
        numbered.filter(|&(from, _, to)| from != to && !unexpanded.contains(&from)).collect();
    steps.sort_unstable();
    steps.dedup();
    RandomGraph {
        states: order.len() as u32,
        steps,
        unexpanded,
        levels,
        labels: order.iter().map(|_| rng.below(4)).collect(),
        fairness: (0..TREES).map(|_| Fairness::from_number(rng.below(3))).collect(),
    }
}

impl RandomGraph {
    fn graph(&self) -> StateGraph {
        let mut graph = StateGraph::with_capacity(self.states as usize, self.steps.len());
        let degree = |state| self.steps.iter().filter(|&&(source, ..)| source == state).count() as u32;
        let degrees: Vec<u32> = (0..self.states).map(degree).collect();
        let (trees, targets): (Vec<u32>, Vec<u32>) =
            self.steps.iter().map(|&(_, tree, to)| (tree, to)).unzip();
        assert!(graph.append(&degrees, &targets, &trees, &self.unexpanded));
        graph
    }

    fn has(&self, state: u32, flag: u32) -> bool {
        self.labels[state as usize] & flag != 0
    }

    /// Returns the states reachable from the set `from` without leaving `within`.
    fn reachable(&self, from: u32, within: u32) -> u32 {
        let mut reached = from & within;
        loop {
            let steps = self.steps.iter().filter(|&&(from, ..)| reached >> from & 1 == 1);
            let next = steps.fold(reached, |result, &(.., to)| result | 1 << to) & within;
            if next == reached {
                return reached;
            }
            reached = next;
        }
    }

    fn states_where(&self, predicate: impl Fn(u32) -> bool) -> u32 {
        (0..self.states).filter(|&state| predicate(state)).fold(0, |set, state| set | 1 << state)
    }

    /// Returns whether a run that visits these states and takes these steps infinitely often is fair.
    fn is_fair(&self, states: u32, taken: &[(u32, u32, u32)]) -> bool {
        (0..TREES).all(|tree| {
            let enabled = self.states_where(|state| {
                self.steps.iter().any(|&(from, step_tree, _)| (from, step_tree) == (state, tree))
            }) & states;
            let is_required = match self.fairness[tree as usize] {
                Fairness::None => false,
                Fairness::Weak => enabled == states,
                Fairness::Strong => enabled != 0,
            };
            !is_required || taken.iter().any(|&(_, step_tree, _)| step_tree == tree)
        })
    }

    /// Returns whether a run that visits exactly these states infinitely often can violate the property.
    fn is_violated_in(&self, property: FixedForm, states: u32) -> bool {
        let (bad, expanded) = (
            self.states_where(|state| !self.has(state, GOAL)),
            self.states_where(|state| !self.unexpanded.contains(&state)),
        );
        // `bad` has the states without the goal, and `start` those from which on the goal is required. The
        // last two forms depend only on the states that recur.
        let start = match property {
            FixedForm::Eventually => 1, // the set of state 0
            FixedForm::LeadsTo => self.states_where(|state| self.has(state, TRIGGER)),
            FixedForm::AlwaysEventually => return states & !bad == 0,
            FixedForm::EventuallyAlways => return states & bad != 0,
        };
        // The run must get from a start to these states, and stay there, without ever passing the goal.
        states & !bad == 0 && self.reachable(start & bad, bad & expanded) & states != 0
    }

    /// Returns whether some strongly connected set of states contains a fair run that violates the property.
    ///
    /// A run that takes every step within the set is the fairest one, so only that is tried. A single state
    /// counts as connected, since a run may stay in it (stutter) if fairness requires no step.
    fn has_fair_violation(&self, property: FixedForm) -> bool {
        (1..1 << self.states).any(|states: u32| {
            let inner: Vec<_> = self
                .steps
                .iter()
                .copied()
                .filter(|(from, _, to)| states >> from & states >> to & 1 == 1)
                .collect();
            let is_connected = (0..self.states)
                .filter(|state| states >> state & 1 == 1)
                .all(|state| self.reachable(1 << state, states) == states);
            let is_expanded = self.unexpanded.iter().all(|state| states >> state & 1 == 0);
            is_expanded
                && is_connected
                && self.is_fair(states, &inner)
                && self.is_violated_in(property, states)
        })
    }

    fn assert_valid_lasso(&self, property: FixedForm, graph: &StateGraph, lasso: &Lasso) {
        let start = lasso.stem[lasso.stem.len() - 1];
        let (mut current, mut states, mut taken) = (start, 1 << start, Vec::new());
        for &step in &lasso.cycle {
            assert!(graph.edges(current).contains(&step), "each step begins where the last one ended");
            taken.push((current, graph.tree(step), graph.target(step)));
            current = graph.target(step);
            states |= 1 << current;
        }
        assert_eq!(current, start, "the cycle is closed");
        assert!(self.is_fair(states, &taken) && self.is_violated_in(property, states));
        for pair in lasso.stem.windows(2) {
            assert!(self.steps.iter().any(|&(from, _, to)| (from, to) == (pair[0], pair[1])));
        }
        // The stem begins at the trigger, so it must avoid the goal too. Only a violation of
        // `EventuallyAlways` may pass the goal.
        if property != FixedForm::EventuallyAlways {
            assert!(lasso.stem.iter().all(|&state| !self.has(state, GOAL)));
        }
    }
}

#[test]
fn verdicts_match_the_definitions() {
    let rng = Rng(Cell::new(0x9E37_79B9_7F4A_7C15));
    let properties =
        [FixedForm::Eventually, FixedForm::LeadsTo, FixedForm::AlwaysEventually, FixedForm::EventuallyAlways];
    let mut violations = [0; 4];
    for iteration in 0..40_000 {
        let sample = generate_graph(&rng);
        let graph = sample.graph();
        let mut labels = Labels::default();
        sample.labels.iter().for_each(|&label| labels.push(label));
        let budget = Budget::new(None, None, &|| false);
        let verdict =
            |property| check_property(&graph, &sample.fairness, &sample.levels, property, &labels, &budget);
        for (index, property) in properties.into_iter().enumerate() {
            let result = verdict(Property::Temporal(property)).expect("no limit was set");
            assert_eq!(
                result.is_some(),
                sample.has_fair_violation(property),
                "round {iteration}, {property:?}"
            );
            if let Some(Counterexample::Lasso(lasso)) = result {
                violations[index] += 1;
                sample.assert_valid_lasso(property, &graph, &lasso);
            }
        }
        // Recoverability: a state is stuck if it cannot reach the goal, nor an unexpanded state, which might
        // lead there. The first stuck state and their number are compared.
        let targets =
            sample.states_where(|state| sample.has(state, GOAL) || sample.unexpanded.contains(&state));
        let all = u32::MAX >> (32 - sample.states);
        let stuck = sample.states_where(|state| sample.reachable(1 << state, all) & targets == 0);
        let result = verdict(Property::Recoverable).expect("no limit was set");
        let result = result.map(|result| match result {
            Counterexample::Stuck(StuckStates(stuck)) => (stuck[0], stuck.len() as u32),
            _ => unreachable!("recoverability has no lasso"),
        });
        assert_eq!(
            result,
            (stuck != 0).then(|| (stuck.trailing_zeros(), stuck.count_ones())),
            "round {iteration}"
        );
    }
    assert!(
        violations.iter().all(|&count| count > 1_000),
        "too few violations were generated: {violations:?}"
    );
}
