//! Finds the steps between stored states. The search stores no steps, so a state is expanded again.
//!
//! A trace has every step, including the local ones that the search has merged.

use super::report::TraceStep;
use super::space::StateSpace;
use crate::expand::{Expander, Snapshot, Target, TreeSet, edit_words, take_local_steps};
use crate::symmetry::{ConcreteStep, build_concrete_trace};

/// A step from one stored state to another.
struct Edge {
    tree: u32,
    picks: Vec<u32>,
    outcome: u32,
    target: u32,
    /// Whether the step itself changes nothing.
    is_stuttering: bool,
}

impl StateSpace {
    /// Returns the steps from a stored state to stored states, as (tree, picks, target) triples. A merged
    /// target is replaced by the first state with its view.
    pub fn successors(&self, state: u32) -> Vec<(u32, Vec<u32>, u32)> {
        self.list_edges(state).into_iter().map(|edge| (edge.tree, edge.picks, edge.target)).collect()
    }

    /// Returns the trace along `states`. Each state, or with symmetry reduction a member of its orbit, must
    /// be a successor of the previous one.
    ///
    /// Canonical states need not be successors of each other. So with symmetry reduction, the trace has the
    /// members of their orbits that are. The first entry of a trace is its start, and has no tree.
    pub fn trace_along(&self, states: &[u32]) -> Vec<TraceStep> {
        let start = |values| TraceStep { tree: None, picks: Vec::new(), values };
        if self.read_rules().symmetry.is_some() {
            let canonical: Vec<Vec<u32>> = states.iter().map(|&state| self.values(state)).collect();
            let (first, steps) = self.with_snapshot(|snapshot| build_concrete_trace(snapshot, &canonical));
            let steps = steps.into_iter().map(|ConcreteStep { tree, picks, values }| TraceStep {
                tree: Some(tree),
                picks,
                values,
            });
            return [start(first)].into_iter().chain(steps).collect();
        }
        let mut steps = vec![start(self.values(states[0]))];
        for pair in states.windows(2) {
            let edge = self.list_edges(pair[0]).into_iter().find(|edge| edge.target == pair[1]);
            let edge = edge.expect("every stored state is a successor of its parent");
            steps.extend(self.list_steps(pair[0], edge));
        }
        steps
    }

    /// Returns the trace that starts in `from` and follows the given (tree, target) pairs.
    pub fn trace_from(&self, mut from: u32, taken: &[(u32, u32)]) -> Vec<TraceStep> {
        let mut steps = Vec::new();
        for &(tree, to) in taken {
            let edges =
                self.list_edges(from).into_iter().filter(|edge| (edge.tree, edge.target) == (tree, to));
            let edge = edges.min_by_key(|edge| edge.is_stuttering);
            steps.extend(self.list_steps(from, edge.expect("the steps of a state do not change")));
            from = to;
        }
        steps
    }

    fn with_snapshot<T>(&self, inspect: impl FnOnce(&Snapshot) -> T) -> T {
        let (rules, reached_goals) = (self.read_rules(), TreeSet::default());
        inspect(&self.snapshot(&rules, &reached_goals, false))
    }

    fn list_edges(&self, state: u32) -> Vec<Edge> {
        self.with_snapshot(|snapshot| {
            let mut expander = Expander::default();
            expander.add_new_trees(snapshot);
            expander.move_to(snapshot, state);
            expander.refresh_steps(snapshot, &mut Vec::new());
            let mut edges = Vec::new();
            for (tree, picks, outcome) in expander.outcomes() {
                let result = expander.apply_merged(snapshot, outcome);
                let is_stuttering = matches!(result, Ok(None));
                let target = match result {
                    Ok(None | Some(Target::Same)) => Some(state),
                    Ok(Some(Target::Root(root))) => self.store.roots().find(root),
                    // The successor is not stored, or only Python could compute it.
                    Ok(Some(Target::New)) | Err(_) => None,
                };
                if let Some(target) = target.map(|to| self.merged.representative(to)) {
                    edges.push(Edge { tree, picks, outcome, target, is_stuttering });
                }
            }
            edges
        })
    }

    /// Returns the step of an edge, and the local steps that follow it.
    fn list_steps(
        &self,
        from: u32,
        Edge { tree, picks, outcome, target, is_stuttering }: Edge,
    ) -> Vec<TraceStep> {
        let mut words = self.encode(&self.values(from));
        let mut steps = vec![TraceStep { tree: Some(tree), picks, values: self.values(target) }];
        self.with_snapshot(|snapshot| {
            if snapshot.local_trees.is_empty() || is_stuttering {
                return;
            }
            assert!(edit_words(snapshot, outcome, &mut words).is_ok(), "{HAS_TARGET}");
            steps[0].values = self.layout.decode(&words);
            let result = take_local_steps(snapshot, &mut words, |tree, after| {
                steps.push(TraceStep {
                    tree: Some(tree),
                    picks: Vec::new(),
                    values: self.layout.decode(after),
                });
            });
            assert!(result.is_ok(), "{HAS_TARGET}");
        });
        steps
    }
}

const HAS_TARGET: &str = "the target of the edge was computed with the same rules";
