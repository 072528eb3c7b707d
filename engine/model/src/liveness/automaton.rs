//! Transition-based generalized Büchi automata, and the letters that they read from a state graph.
//!
//! Python translates the negation of a temporal formula to such an automaton. At each position of a run, it
//! reads a letter: the set of the propositions that are true there, as a bit mask. An eventuality is a
//! subformula that must come true at some point. Each transition says which eventualities it postpones, and a
//! run is accepted if it postpones none of them forever.
//!
//! The violations of `always(p)` satisfy `eventually(not p)`, which has one eventuality:
//!
//! ```text
//! from   reads    to   postpones
//! 0      any      0    the eventuality
//! 0      not p    1    nothing
//! 1      any      1    nothing
//! ```
//!
//! State 1 is *universal*: it accepts every continuation, so a finite path that reaches it is a violation
//! already.
//!
//! A `state` is one of the automaton, except in `Alphabet`, where it is a state of the model. Some functions
//! take a mask of `unknown` propositions. The letter's bits for these are ignored, because the caller lacks
//! their values, as for the step after the end of a finite path.

use std::ops::Range;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::{Components, FilteredGraph};
use serde::{Deserialize, Serialize};

use super::graph::{GOAL, Labels, StateGraph};

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Transition {
    /// The propositions that must be true.
    pub required: u64,
    /// The propositions that must be false.
    pub forbidden: u64,
    pub target: u32,
    /// The eventualities that it postpones, as a bit mask.
    pub postponed: u32,
}

impl Transition {
    /// Returns whether it can read a letter, for at least one choice of values of the `unknown` propositions.
    fn allows(&self, letter: u64, unknown: u64) -> bool {
        (self.required & !letter | self.forbidden & letter) & !unknown == 0
    }
}

/// An automaton that accepts the runs that violate a formula. State 0 is the initial one.
#[derive(Clone, Serialize, Deserialize)]
pub struct Automaton {
    /// The outgoing transitions of each state.
    pub transitions: Vec<Vec<Transition>>,
}

/// The moves of an automaton from one state, on one letter.
pub struct Moves {
    /// (target, postponed) pairs. Several transitions with one target are merged, and the result postpones
    /// only what all of them postpone. Suppose that one postpones only A, and another only B. Acceptance
    /// depends on the moves that repeat forever, and a run that alternates between the two postpones neither
    /// forever.
    pub targets: Vec<(u32, u32)>,
    /// Whether the automaton accepts the infinite repetition of the letter.
    pub accepts_repetition: bool,
}

impl Automaton {
    pub(crate) fn moves(&self, state: u32, letter: u64) -> Moves {
        let mut moves = Moves { targets: Vec::new(), accepts_repetition: false };
        for transition in &self.transitions[state as usize] {
            if !transition.allows(letter, 0) {
                continue;
            }
            // A state stands for the subformulas that the rest of the run must satisfy, and there is no
            // "next" operator. If a transition postpones nothing, this letter has fulfilled all
            // eventualities. What remains are subformulas such as `always(p)`, which require of the next
            // letter what this one has just satisfied. So the letter can repeat forever.
            moves.accepts_repetition |= transition.postponed == 0;
            match moves.targets.iter_mut().find(|(target, _)| *target == transition.target) {
                Some((_, postponed)) => *postponed &= transition.postponed,
                None => moves.targets.push((transition.target, transition.postponed)),
            }
        }
        moves
    }

    /// Flags the states that lie on an accepting cycle: those of the strongly connected components in which
    /// no eventuality is postponed by every transition.
    pub(crate) fn find_recurring(&self, budget: &Budget) -> Result<Vec<bool>, StopReason> {
        let mut is_recurring = vec![false; self.len()];
        for states in Components::find(self, budget)?.groups(0) {
            let transitions = states.iter().flat_map(|&state| &self.transitions[state as usize]);
            let internal = transitions.filter(|transition| states.contains(&transition.target));
            // A component without an internal transition has no cycle. It keeps `u32::MAX`, and is not
            // flagged.
            let postponed = internal.fold(u32::MAX, |postponed, transition| postponed & transition.postponed);
            states.iter().for_each(|&state| is_recurring[state as usize] = postponed == 0);
        }
        Ok(is_recurring)
    }

    /// Returns whether a state accepts every continuation, by a loop without any condition.
    fn is_universal(&self, state: u32) -> bool {
        self.transitions[state as usize].iter().any(|transition| {
            (transition.required, transition.forbidden, transition.postponed, transition.target)
                == (0, 0, 0, state)
        })
    }

    /// Returns whether a finite path can suffice for acceptance.
    pub(crate) fn has_universal_state(&self) -> bool {
        (0..self.len() as u32).any(|state| self.is_universal(state))
    }

    /// Returns whether a finite path suffices for each accepted run, as with the violations of a safety
    /// formula. An accepted run ends up among the states on accepting cycles, so this holds if all of those
    /// are universal.
    pub fn accepts_only_by_prefixes(&self, budget: &Budget) -> Result<bool, StopReason> {
        let is_recurring = self.find_recurring(budget)?;
        Ok((0..self.len()).all(|state| !is_recurring[state] || self.is_universal(state as u32)))
    }

    /// Returns whether a letter leads from a state to a universal one, whatever the values of the `unknown`
    /// propositions.
    ///
    /// Different values may use different transitions. If q is unknown, and one transition to a universal
    /// state requires q while another forbids it, neither suffices alone, but the result is true.
    pub(crate) fn accepts_all_after(&self, state: u32, letter: u64, unknown: u64) -> bool {
        let transitions = self.transitions[state as usize].iter();
        let to_universal = transitions
            .filter(|transition| transition.allows(letter, unknown) && self.is_universal(transition.target));
        let unknowns_tested =
            to_universal.map(|transition| (transition.required | transition.forbidden) & unknown);
        match unknowns_tested.min_by_key(|tested| tested.count_ones()) {
            None => false,
            Some(0) => true,
            // Every such transition depends on an unknown proposition, so both values of one are tried.
            Some(tested) => {
                let proposition = 1 << tested.trailing_zeros();
                let cases = [letter & !proposition, letter | proposition];
                cases.into_iter().all(|letter| self.accepts_all_after(state, letter, unknown & !proposition))
            }
        }
    }
}

impl FilteredGraph for Automaton {
    fn len(&self) -> usize {
        self.transitions.len()
    }

    fn edges(&self, state: u32) -> Range<u32> {
        0..self.transitions[state as usize].len() as u32
    }

    fn target(&self, state: u32, transition: u32) -> Option<u32> {
        Some(self.transitions[state as usize][transition as usize].target)
    }
}

/// The meaning of the propositions. The letter at a position of a run describes its state and the next step.
pub struct Alphabet<'a> {
    /// For each state predicate: the bit of its proposition, and its flags for each state. The flag `GOAL` is
    /// set where the predicate holds.
    pub predicates: Vec<(u64, &'a Labels)>,
    /// For each tree, the propositions that are true in a state in which it has a step. It may be empty if
    /// there are no such propositions, and so may `taken`.
    pub enabled: &'a [u64],
    /// For each tree, the propositions that are true if the next step is one of its steps.
    pub taken: &'a [u64],
}

impl Alphabet<'_> {
    /// Returns the letter of a state that no step follows.
    pub(crate) fn letter_of_state(&self, graph: &StateGraph, state: u32) -> u64 {
        let holding = self.predicates.iter().filter(|(_, labels)| labels.has(state, GOAL));
        let letter = holding.fold(0, |letter, (proposition, _)| letter | proposition);
        if self.enabled.is_empty() {
            return letter;
        }
        graph.edges(state).fold(letter, |letter, step| letter | self.enabled[graph.tree(step) as usize])
    }

    /// Returns the propositions that a step of this tree adds to the letter of its source.
    pub(crate) fn letter_of_step(&self, tree: u32) -> u64 {
        self.taken.get(tree as usize).copied().unwrap_or(0)
    }
}
