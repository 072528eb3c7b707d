//! `Trail`: a finished walk, with all that its features depend on.
//!
//! It does not refer to the rules, so threads can compute the features while Python changes those.

use super::path::{Path, WalkStep};
use crate::expand::{Change, Changes};
use crate::rules::{RuleSet, Signature};

/// The changes of each step of a path.
#[derive(Default)]
pub struct PathChanges {
    all: Changes,
    /// The end of those of each step.
    ends: Vec<usize>,
}

impl PathChanges {
    pub fn reserve(&mut self, steps: usize) {
        self.all.reserve(4 * steps);
        self.ends.reserve(steps);
    }

    pub fn push(&mut self, changes: &[Change]) {
        self.all.extend_from_slice(changes);
        self.ends.push(self.all.len());
    }

    pub fn iter(&self) -> impl Iterator<Item = &[Change]> {
        self.ends.iter().scan(0, |start, &end| Some(&self.all[std::mem::replace(start, end)..end]))
    }
}

pub struct Trail {
    pub path: Path,
    changes: PathChanges,
    /// For each step: its signature, and whether its features count.
    steps: Vec<(Signature, bool)>,
}

impl Trail {
    /// `has_features` gets each step with its number.
    pub fn new(
        rules: &RuleSet,
        path: Path,
        changes: PathChanges,
        has_features: impl Fn(usize, &WalkStep) -> bool,
    ) -> Trail {
        let describe =
            |(depth, step): (usize, &WalkStep)| (rules.descriptions.signature(step.tree), has_features(depth, step));
        Trail { steps: (1..).zip(&path.steps).map(describe).collect(), path, changes }
    }

    /// Iterates over the signature of each step, whether its features count, and its changes.
    pub fn iter(&self) -> impl Iterator<Item = (Signature, bool, &[Change])> {
        let steps = self.steps.iter().zip(self.changes.iter());
        steps.map(|(&(signature, has_features), changes)| (signature, has_features, changes))
    }
}
