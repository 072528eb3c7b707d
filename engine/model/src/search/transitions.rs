//! Builds the state graph of a finished search, for liveness checking.
//!
//! The search stores no edges, to save memory. `build_state_graph` therefore expands every stored state
//! again, in parallel, and looks up the number of each successor. An edge also names its tree, which
//! determines its fairness. A step that changes nothing usually gets no edge. One that local steps undo gets an edge
//! to its own state, since it satisfies its fairness.
//!
//! The same pass computes the labels of each state: for each liveness property, whether its goal and its
//! trigger hold there. For "a request leads to a reply":
//!
//! ```text
//! state   label      edges
//! 0       none       tree 2 to state 1
//! 1       trigger    tree 5 to state 2, tree 6 to state 0
//! 2       goal       none
//! ```
//!
//! A state is unexpanded, and has no edges here, if it exceeds a bound, if the search stopped before it, or
//! if the `@view` merges it with an earlier state. An edge to a merged state is redirected to that earlier
//! one.

use std::ops::Range;

use dscheck_util::budget::StopReason;
use dscheck_util::hashing::hash;
use dscheck_util::memory::can_map;

use super::block::BLOCK_STATES;
use super::lookups::LOOKUP_BATCH;
use super::report::Termination;
use super::session::{SearchError, Session};
use super::task::{Context, Queries, Task};
use crate::expand::{Expander, Target, TreeResult};
use crate::liveness::{Labels, StateGraph};
use crate::rules::Leaf;

/// The number of blocks that run before their results are merged.
const BLOCKS_PER_MERGE: usize = 64;

/// Whether a step that changes nothing gets an edge.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Stuttering {
    Dropped,
    Kept,
}

/// Returns the graph of the stored states, and the labels of each tree in `label_trees`, which are the
/// liveness properties.
///
/// States are numbered in the order in which they were found. The first `expanded` have all their successors
/// stored. The first `checked` had their properties evaluated by the search, and any later one gets the empty
/// label. `steps` estimates the number of edges.
pub fn build_state_graph(
    session: &mut Session,
    (expanded, checked): (u32, u32),
    steps: usize,
    label_trees: &[u32],
    stuttering: Stuttering,
) -> Result<(StateGraph, Vec<Labels>), SearchError> {
    let states = session.space.store.len() as u32;
    // With symmetry reduction, `steps` counts the steps of all states of each orbit.
    let mean_orbit_size =
        (session.space.count_represented(0..states as usize) as usize / states.max(1) as usize).max(1);
    // The graph takes 4 bytes for each state, and 8 for each edge.
    if !can_map(4 * u64::from(states) + 8 * (steps / mean_orbit_size) as u64) {
        return Err(StopReason::Memory.into());
    }
    let mut graph = StateGraph::with_capacity(states as usize, steps / mean_orbit_size);
    let mut labels: Vec<Labels> = label_trees.iter().map(|_| Labels::default()).collect();
    session.progress.states = u64::from(states);
    session.window_end = u64::from(states);
    for start in (0..states).step_by(BLOCKS_PER_MERGE * BLOCK_STATES as usize) {
        let end = states.min(start.saturating_add(BLOCKS_PER_MERGE as u32 * BLOCK_STATES));
        let starts = (start..end).step_by(BLOCK_STATES as usize);
        let mut blocks: Vec<GraphBlock> = starts
            .map(|from| from..end.min(from + BLOCK_STATES))
            .map(|range| GraphBlock::new(range, (expanded, checked), label_trees, stuttering))
            .collect();
        session.run_to_completion(&mut blocks)?;
        for block in blocks {
            // This fails if there are too many edges for 32-bit numbers.
            if !graph.append(&block.degrees, &block.targets, &block.trees, &block.unexpanded) {
                return Err(SearchError::Stop(Termination::States));
            }
            for (number, &label) in block.labels.iter().enumerate() {
                labels[number % label_trees.len()].push(u32::from(label));
            }
        }
        session.progress.frontier = u64::from(states - end);
        session.poll()?;
    }
    Ok((graph, labels))
}

/// The task of computing the edges and labels of a range of states.
struct GraphBlock<'a> {
    range: Range<u32>,
    /// The first unfinished state.
    next: u32,
    /// As for `build_state_graph`.
    expanded: u32,
    checked: u32,
    label_trees: &'a [u32],
    stuttering: Stuttering,
    /// The number of edges of each finished state.
    degrees: Vec<u32>,
    /// The target of each edge, except those that are still in `waiting`.
    targets: Vec<u32>,
    /// The tree of each edge.
    trees: Vec<u32>,
    /// The numbers of the unexpanded states.
    unexpanded: Vec<u32>,
    /// The labels of the first state, one for each tree in `label_trees`, then those of the second, and so
    /// on. A label has bit 0 for the goal, and bit 1 for the trigger.
    labels: Vec<u8>,
    /// The roots of the successors whose numbers have not been looked up yet.
    waiting: Vec<u64>,
    queries: Queries,
    /// A buffer for the outcomes of the current tree.
    outcomes: Vec<u32>,
}

impl GraphBlock<'_> {
    fn new(
        range: Range<u32>,
        (expanded, checked): (u32, u32),
        label_trees: &[u32],
        stuttering: Stuttering,
    ) -> GraphBlock<'_> {
        GraphBlock {
            next: range.start,
            range,
            expanded,
            checked,
            label_trees,
            stuttering,
            degrees: Vec::new(),
            targets: Vec::new(),
            trees: Vec::new(),
            unexpanded: Vec::new(),
            labels: Vec::new(),
            waiting: Vec::new(),
            queries: Queries::default(),
            outcomes: Vec::new(),
        }
    }

    /// Adds the current state. Returns false, and keeps nothing of the state, if there are queries.
    fn add(&mut self, context: &Context, expander: &mut Expander, state: u32) -> bool {
        if state >= self.checked {
            self.unexpanded.push(state);
            self.degrees.push(0);
            self.labels.extend(self.label_trees.iter().map(|_| 0));
            return true;
        }
        expander.move_to(context.snapshot, state);
        let mut misses = Vec::new();
        expander.refresh_properties(context.snapshot, &mut misses);
        let is_unexpanded = state >= self.expanded
            || !expander.exceeded_bounds.is_empty()
            || context.snapshot.merged.contains(state);
        if !is_unexpanded {
            expander.refresh_steps(context.snapshot, &mut misses);
        }
        if !misses.is_empty() {
            self.queries.add(&mut misses);
            return false;
        }
        let old_len = self.trees.len();
        if is_unexpanded {
            self.unexpanded.push(state);
        } else if !self.take_steps(context, expander, state) {
            // Each edge of this state has added one entry to both lists. Remove them, since the state will be
            // repeated.
            self.waiting.truncate(self.waiting.len() + old_len - self.trees.len());
            self.trees.truncate(old_len);
            return false;
        }
        self.degrees.push((self.trees.len() - old_len) as u32);
        self.labels.extend(self.label_trees.iter().map(|&tree| match expander.result(tree) {
            TreeResult::Leaf(Leaf::Outcome(label)) => label as u8,
            _ => 0,
        }));
        true
    }

    /// Collects the successors of the current state. Returns false if Python must first compute the effect of
    /// a step.
    fn take_steps(&mut self, context: &Context, expander: &mut Expander, state: u32) -> bool {
        let (mut outcomes, mut next_tree) = (std::mem::take(&mut self.outcomes), 0);
        let mut is_complete = true;
        while let Some(tree) = expander.enabled.first_from(next_tree) {
            next_tree = tree + 1;
            outcomes.clear();
            expander.for_each_outcome(tree, |_, outcome| outcomes.push(outcome));
            for &outcome in &outcomes {
                let root = match expander.apply_merged(context.snapshot, outcome) {
                    Ok(None) if self.stuttering == Stuttering::Dropped => continue,
                    Ok(None | Some(Target::Same)) => context.snapshot.store.root(state),
                    Ok(Some(target)) => match expander.canonicalize(context.snapshot, target).0 {
                        Target::Same => continue,
                        Target::Root(root) => root,
                        Target::New => unreachable!("{STORED}"),
                    },
                    Err(missing) => {
                        self.queries.add_missing(missing);
                        is_complete = false;
                        continue;
                    }
                };
                context.snapshot.store.roots().prefetch_index(hash(root));
                self.waiting.push(root);
                self.trees.push(tree);
            }
        }
        self.outcomes = outcomes;
        is_complete
    }

    /// Moves the waiting successors to `targets`. They are batched so that their lookups can be prefetched.
    fn look_up(&mut self, context: &Context) {
        let roots = context.snapshot.store.roots();
        for &root in &self.waiting {
            roots.prefetch_key(hash(root));
        }
        let states = self.waiting.drain(..).map(|root| roots.find(root).expect(STORED));
        self.targets.extend(states.map(|state| context.snapshot.merged.representative(state)));
    }
}

const STORED: &str = "the successors of an expanded state are stored";

impl Task for GraphBlock<'_> {
    const NEEDS_WORDS: bool = false;

    fn advance(&mut self, context: &Context, expander: &mut Expander) {
        while self.next < self.range.end && !context.should_stop(self.next) {
            if !self.add(context, expander, self.next) {
                break;
            }
            self.next += 1;
            if self.waiting.len() >= LOOKUP_BATCH {
                self.look_up(context);
            }
        }
        self.look_up(context);
    }

    fn is_pending(&self) -> bool {
        self.next < self.range.end
    }

    fn has_finding(&self) -> bool {
        false
    }

    fn take_queries(&mut self) -> Queries {
        std::mem::take(&mut self.queries)
    }

    fn restart(&mut self) {
        *self = GraphBlock::new(
            self.range.clone(),
            (self.expanded, self.checked),
            self.label_trees,
            self.stuttering,
        );
    }
}
