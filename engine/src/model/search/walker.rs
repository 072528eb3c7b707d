//! A single random walk, determined by the seed and the walk's number.

use std::sync::atomic::Ordering;

use super::report::{Finding, Tally, TraceStep};
use super::session::Session;
use super::task::{Context, Queries, Task};
use super::violations;
use crate::model::expand::Expander;
use crate::util::hashing::hash;

/// A random walk. As a task, it computes one step at a time.
pub struct Walker {
    pub number: u64,
    random: u64,
    /// The stored states on the walk. `steps` holds the tree and picks of each step between them.
    indices: Vec<u32>,
    steps: Vec<(u32, Vec<u32>)>,
    /// The step just computed. It is committed when all walkers of the batch have computed theirs.
    pending_step: Option<PendingStep>,
    pub has_ended: bool,
    pub is_at_length_limit: bool,
    is_state_done: bool,
    pub tally: Tally,
    pub goals: Vec<u32>,
    pub finding: Option<Finding>,
    queries: Queries,
}

struct PendingStep {
    words: Vec<u64>,
    tree: u32,
    picks: Vec<u32>,
    random: u64,
}

impl Walker {
    /// Appends the pending step to the walk.
    pub fn commit_step(&mut self, session: &mut Session) {
        let step = self.pending_step.take().expect("the walker has a pending step");
        self.indices.push(session.space.store.insert(&step.words).0);
        self.random = step.random;
        self.tally.count_transition(step.tree, 1);
        self.steps.push((step.tree, step.picks));
        self.is_state_done = false;
    }

    /// Starts a walk in one of `initial_count` initial states. `start` maps the chosen one to its index in
    /// the store.
    pub fn new(seed: u64, number: u64, initial_count: usize, start: impl Fn(usize) -> u32) -> Walker {
        let random = hash(hash(seed) ^ number);
        Walker {
            number,
            random,
            indices: vec![start((random % initial_count as u64) as usize)],
            steps: Vec::new(),
            pending_step: None,
            has_ended: false,
            is_at_length_limit: false,
            is_state_done: false,
            tally: Tally::default(),
            goals: Vec::new(),
            finding: None,
            queries: Queries::default(),
        }
    }

    /// Returns the trace of the walk, including the invalid step of the finding, if any.
    pub fn build_trace(&self, session: &Session, finding: &Finding) -> Vec<TraceStep> {
        let mut steps =
            vec![TraceStep { tree: None, picks: Vec::new(), values: session.space.values(self.indices[0]) }];
        for ((tree, picks), &index) in self.steps.iter().zip(&self.indices[1..]) {
            steps.push(TraceStep {
                tree: Some(*tree),
                picks: picks.clone(),
                values: session.space.values(index),
            });
        }
        if let Some(values) = &finding.successor {
            steps.push(TraceStep {
                tree: finding.tree,
                picks: finding.picks.clone(),
                values: values.clone(),
            });
        }
        steps
    }

    fn current_state(&self) -> u32 {
        *self.indices.last().expect("a walk has an initial state")
    }

    /// Checks the current state. Returns false if there are queries.
    fn check_state(&mut self, context: &Context, expander: &mut Expander) -> bool {
        let mut misses = Vec::new();
        expander.refresh_properties(context.snapshot, &mut misses);
        if misses.is_empty()
            && expander.violated.is_empty()
            && expander.exceeded_bounds.is_empty()
            && !self.is_at_length_limit
        {
            expander.refresh_steps(context.snapshot, &mut misses);
        }
        if !misses.is_empty() {
            self.queries.add(&mut misses);
            return false;
        }
        self.finding = violations::check_properties(context, expander, self.current_state());
        if self.finding.is_none() && self.indices.len() == 1 {
            self.finding = violations::check_initial_state(context, expander, self.current_state());
        }
        let mut from = 0;
        while let Some(tree) = expander.goals.first_from(from) {
            from = tree + 1;
            self.goals.push(tree);
        }
        true
    }

    fn take_step(&mut self, context: &Context, expander: &mut Expander) {
        let mut enabled = expander.outcomes();
        if enabled.is_empty() {
            self.tally.terminal += 1;
            self.has_ended = true;
            self.finding = violations::check_deadlock(context, expander, self.current_state());
            return;
        }
        let random = hash(self.random);
        let (tree, picks, outcome) = enabled.swap_remove((random % enabled.len() as u64) as usize);
        let target = match expander.apply_outcome(context.snapshot, outcome) {
            Ok(target) => target,
            Err(missing) => return self.queries.add_update(missing),
        };
        let from = context.refinement.map(|refinement| refinement.abstract_state(context.snapshot, expander));
        match violations::check_step(context, expander, from.as_ref(), (outcome, target), &mut self.queries) {
            Some(Ok(())) => {
                let words = expander.successor().words.clone();
                self.pending_step = Some(PendingStep { words, tree, picks, random });
            }
            Some(Err(violation)) => {
                self.finding =
                    Some(violation.into_finding(context, expander, self.current_state(), tree, picks));
            }
            None => {}
        }
    }
}

impl Task for Walker {
    const NEEDS_WORDS: bool = true;

    fn advance(&mut self, context: &Context, expander: &mut Expander) {
        if context.stop.load(Ordering::Relaxed) {
            return;
        }
        expander.move_to(context.snapshot, self.current_state());
        if !self.check_state(context, expander) || self.finding.is_some() {
            return;
        }
        if !expander.exceeded_bounds.is_empty() {
            self.tally.pruned += 1;
            self.has_ended = true;
        } else if self.is_at_length_limit {
            self.has_ended = true;
        } else {
            self.take_step(context, expander);
        }
        self.is_state_done = self.has_ended || self.pending_step.is_some();
    }

    fn is_pending(&self) -> bool {
        self.finding.is_none() && !self.is_state_done
    }

    fn has_finding(&self) -> bool {
        self.finding.is_some()
    }

    fn take_queries(&mut self) -> Queries {
        std::mem::take(&mut self.queries)
    }

    fn restart(&mut self) {
        self.pending_step = None;
        self.is_state_done = self.has_ended;
    }
}
