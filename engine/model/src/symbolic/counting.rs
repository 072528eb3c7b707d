//! Exact counts of states and transitions.
//!
//! Each path to `UNIT` is one state. So the size of a node is the sum of the sizes of its children, and each
//! node is visited once. A diagram of 100 nodes can have 2^100 paths, so the counts are `Natural`s, of any
//! size.

use std::collections::HashMap;
use std::sync::Arc;

use super::compile::CompiledPath;
use super::mdd::{EMPTY, Edge, SetId, UNIT};
use super::relation::{IDENTITY, Relation};
use super::space::SymbolicSpace;
use crate::rules::Leaf;

impl SymbolicSpace {
    pub fn count(&self, set: SetId) -> Natural {
        let live = self.mdd.reachable(&[set]);
        let mut counts = vec![Natural::default(); live.len()];
        counts[UNIT as usize] = Natural::one();
        // A node has a greater id than its children, so they are counted before it.
        for node in (2..=set).filter(|&node| live[node as usize]) {
            if self.is_aborted() {
                break;
            }
            let mut sum = Natural::default();
            for &Edge { child, .. } in self.mdd.edges(node) {
                sum.add(&counts[child as usize]);
            }
            counts[node as usize] = sum;
        }
        counts.swap_remove(set as usize)
    }

    /// Returns the number of transitions of one action (a decision `tree`) from a set, and the number of
    /// states that enable it.
    pub fn count_steps(&mut self, set: SetId, tree: u32) -> (Natural, Natural) {
        let is_step = |path: &&Arc<CompiledPath>| matches!(path.leaf, Leaf::Outcome(_));
        let paths: Vec<Arc<CompiledPath>> =
            self.trees[tree as usize].paths.iter().filter(is_step).cloned().collect();
        let (mut taken, mut enabled) = (Natural::default(), Natural::default());
        let mut counter = Counter { space: self, totals: HashMap::new(), satisfying: HashMap::new() };
        for path in &paths {
            let count = counter.count_satisfying(set, path.guard);
            if path.picks.is_empty() {
                enabled.add(&count);
            }
            taken.add(&count);
        }
        // A state takes one path through the tree, so the loop above could add up the states that enable each
        // path. The exception is an action that makes a nondeterministic choice. A state then takes one path
        // for each option, and such paths have `picks`. Their guards overlap, so their union is counted.
        let mut with_choices = EMPTY;
        for path in paths.iter().filter(|path| !path.picks.is_empty()) {
            let selected = self.select(set, path.guard);
            with_choices = self.union(with_choices, selected);
        }
        enabled.add(&self.count(with_choices));
        (taken, enabled)
    }
}

/// Counts with memoisation.
struct Counter<'s> {
    space: &'s SymbolicSpace,
    /// The results of `count_all`.
    totals: HashMap<SetId, Natural>,
    /// The results of `count_satisfying`.
    satisfying: HashMap<(SetId, Relation), Natural>,
}

impl Counter<'_> {
    fn count_all(&mut self, set: SetId) -> Natural {
        if set == EMPTY || set == UNIT {
            return if set == UNIT { Natural::one() } else { Natural::default() };
        }
        if self.space.is_aborted() {
            return Natural::default();
        }
        if let Some(cached) = self.totals.get(&set) {
            return cached.clone();
        }
        let mut sum = Natural::default();
        for index in 0..self.space.mdd.edge_count(set) {
            sum.add(&self.count_all(self.space.mdd.edge(set, index).child));
        }
        self.totals.insert(set, sum.clone());
        sum
    }

    /// Returns the number of states of a set that satisfy a guard, without building that subset.
    fn count_satisfying(&mut self, set: SetId, relation: Relation) -> Natural {
        if set == EMPTY || relation == IDENTITY {
            return self.count_all(set);
        }
        if self.space.is_aborted() {
            return Natural::default();
        }
        if let Some(cached) = self.satisfying.get(&(set, relation)) {
            return cached.clone();
        }
        let mut sum = Natural::default();
        self.space.for_each_admitted_edge(set, relation, |Edge { child, .. }, next| {
            sum.add(&self.count_satisfying(child, next));
        });
        self.satisfying.insert((set, relation), sum.clone());
        sum
    }
}

/// A natural number as 64-bit digits, least significant first. Zero has no digits.
#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct Natural(pub Vec<u64>);

impl Natural {
    pub(crate) fn one() -> Natural {
        Natural(vec![1])
    }

    pub fn add(&mut self, other: &Natural) {
        if self.0.len() < other.0.len() {
            self.0.resize(other.0.len(), 0);
        }
        let mut carry = false;
        for (index, digit) in self.0.iter_mut().enumerate() {
            let addend = other.0.get(index).copied().unwrap_or(0);
            if addend == 0 && !carry && index >= other.0.len() {
                return;
            }
            let (sum, overflow) = digit.overflowing_add(addend);
            let (sum, carry_overflow) = sum.overflowing_add(u64::from(carry));
            (*digit, carry) = (sum, overflow || carry_overflow);
        }
        if carry {
            self.0.push(1);
        }
    }

    pub fn to_le_bytes(&self) -> Vec<u8> {
        self.0.iter().flat_map(|digit| digit.to_le_bytes()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_carry_goes_through_all_digits() {
        let mut sum = Natural(vec![u64::MAX, u64::MAX]);
        sum.add(&Natural::one());
        assert_eq!(sum, Natural(vec![0, 0, 1]));
        let mut small = Natural::one();
        small.add(&sum);
        assert_eq!(small, Natural(vec![1, 0, 1]));
        small.add(&Natural::default());
        assert_eq!(small, Natural(vec![1, 0, 1]));
    }
}
