//! Checking of a temporal formula: a fair accepting lasso in the product of the state graph and an automaton.
//!
//! A run takes no stuttering step, unless it stutters forever in a state in which no fair action is enabled.
//! So the product has no stuttering steps, and such an end of a run is recognized when its node is expanded.

use super::automaton::{Alphabet, Automaton, Moves};
use super::fairness::{self, Acceptance, Fairness, MAX_LASSOS, Scc};
use super::graph::{Labels, StateGraph};
use super::lasso::Lasso;
use super::pending::{Formula, NONE, PendingStates};
use crate::budget::{Budget, StopReason};
use crate::components::FilteredGraph;
use crate::hashing::FastMap;
use crate::memory::can_map;

/// A fair run that an automaton accepts. Each step is a tree and the state that it leads to.
pub struct AcceptedRun {
    pub start: u32,
    pub stem: Vec<(u32, u32)>,
    /// The steps that repeat forever; empty if the run stutters.
    pub cycle: Vec<(u32, u32)>,
}

impl AcceptedRun {
    /// Describes the same run in the fewest steps. The automaton may have needed several rounds of the cycle.
    fn shorten(&mut self) {
        let cycle = &mut self.cycle;
        let is_period = |&length: &usize| cycle.chunks(length).all(|round| round == &cycle[..length]);
        let period = (1..cycle.len()).filter(|length| cycle.len() % length == 0).find(is_period);
        cycle.truncate(period.unwrap_or(cycle.len()));
        while !cycle.is_empty() && self.stem.last() == cycle.last() {
            let source_in_stem = self.stem.len().checked_sub(2).map_or(self.start, |at| self.stem[at].1);
            if source_in_stem != cycle[(2 * cycle.len() - 2) % cycle.len()].1 {
                break;
            }
            self.stem.pop();
            cycle.rotate_right(1);
        }
    }
}

/// The node for all steps that the automaton cannot follow. They remain, because they enable fair actions.
const SINK: u32 = 0;

/// Estimated memory use of a node, with that of the searches for components and cycles, and of a step.
const BYTES_PER_NODE: u64 = 80;
const BYTES_PER_STEP: u64 = 12;
/// The number of nodes between two checks of the memory.
const NODES_PER_CHECK: usize = 1 << 16;

/// The reachable pairs of an expanded state and a state of the automaton, numbered in breadth-first order.
pub struct Product {
    graph: StateGraph,
    /// The state of the graph, and that of the automaton, of each node.
    pairs: Vec<(u32, u32)>,
    /// The eventualities that each step postpones.
    postponed: Vec<u32>,
    /// The number of initial nodes, with the sink.
    initial_count: u32,
    /// The first node at which an accepted fair run can stutter forever.
    stuttering: Option<u32>,
    /// Whether the automaton accepts every continuation of some path.
    pub has_bad_prefix: bool,
}

impl Product {
    /// Builds the product. The first `initial_count` states of `graph` are the initial ones.
    pub fn build(
        graph: &StateGraph,
        fairness: &[Fairness],
        initial_count: u32,
        (automaton, alphabet): (&Automaton, &Alphabet),
        budget: &Budget,
    ) -> Result<Product, StopReason> {
        let mut product = Product {
            graph: StateGraph::with_capacity(graph.len(), 0),
            pairs: vec![(NONE, NONE)],
            postponed: Vec::new(),
            initial_count: 0,
            stuttering: None,
            has_bad_prefix: false,
        };
        product.graph.append(&[0], &[], &[], &[SINK]);
        let mut nodes = NodeTable { graph, nodes: vec![Vec::new(); automaton.transitions.len()] };
        for state in 0..initial_count {
            nodes.find_or_add((state, 0), &mut product.pairs, budget)?;
        }
        product.initial_count = product.pairs.len() as u32;
        let mut cache: FastMap<(u32, u64), Moves> = FastMap::default();
        let is_universal: Vec<bool> =
            (0..nodes.nodes.len()).map(|to| automaton.is_universal(to as u32)).collect();
        let (mut targets, mut trees) = (Vec::new(), Vec::new());
        while let Some(&(state, from)) = product.pairs.get(product.graph.len()) {
            product.check_limits(budget)?;
            let is_fair = |step| fairness[graph.tree(step) as usize] != Fairness::None;
            let letter = alphabet.letter_of_state(graph, state);
            let mut moves = &*cache.entry((from, letter)).or_insert_with(|| automaton.moves(from, letter));
            let mut step_letter = 0;
            if moves.accepts_repetition && !graph.edges(state).any(is_fair) {
                product.stuttering.get_or_insert(product.graph.len() as u32);
            }
            for step in graph.edges(state) {
                let tree = graph.tree(step);
                if alphabet.letter_of_step(tree) != step_letter {
                    step_letter = alphabet.letter_of_step(tree);
                    let letter = letter | step_letter;
                    moves = cache.entry((from, letter)).or_insert_with(|| automaton.moves(from, letter));
                }
                for &(to, postponed) in &moves.targets {
                    targets.push(nodes.find_or_add((graph.target(step), to), &mut product.pairs, budget)?);
                    product.postponed.push(postponed);
                    product.has_bad_prefix |= is_universal[to as usize];
                }
                if moves.targets.is_empty() && is_fair(step) {
                    targets.push(SINK);
                    product.postponed.push(u32::MAX);
                }
                trees.resize(targets.len(), tree);
            }
            if !product.graph.append(&[targets.len() as u32], &targets, &trees, &[]) {
                return Err(StopReason::Memory);
            }
            targets.clear();
            trees.clear();
        }
        Ok(product)
    }

    /// Counts a node. Now and then, checks that the vectors can double, and that the later searches fit.
    fn check_limits(&self, budget: &Budget) -> Result<(), StopReason> {
        if self.graph.len() % NODES_PER_CHECK == 0 {
            let bytes =
                BYTES_PER_NODE * self.pairs.len() as u64 + 2 * BYTES_PER_STEP * self.postponed.len() as u64;
            if self.pairs.len() > (NONE / 2) as usize || !can_map(bytes) {
                return Err(StopReason::Memory);
            }
        }
        budget.tick(1)
    }

    /// Returns a short fair run that the automaton accepts, or `None` if there is none.
    pub fn find_accepted_run(
        &self,
        fairness: &[Fairness],
        budget: &Budget,
    ) -> Result<Option<AcceptedRun>, StopReason> {
        Ok(self.find_lasso(fairness, MAX_LASSOS, budget)?.map(|lasso| self.project(&lasso)))
    }

    fn find_lasso(
        &self,
        fairness: &[Fairness],
        max_lassos: usize,
        budget: &Budget,
    ) -> Result<Option<Lasso>, StopReason> {
        let mut no_goal = Labels::default();
        self.pairs.iter().for_each(|_| no_goal.push(0));
        let levels = [self.initial_count];
        let reached = PendingStates::find(&self.graph, &levels, Formula::Eventually, &no_goal, budget)?;
        let stuttering = self.stuttering.map(|node| {
            let rank = reached.ranks[node as usize];
            Lasso { stem: reached.path(rank), cycle: Vec::new(), length: reached.distance(rank) }
        });
        fairness::find_fair_lasso(&self.graph, fairness, &reached, self, stuttering, max_lassos, budget)
    }

    /// Returns whether the automaton accepts some fair run. It is faster than finding a short one.
    pub fn has_accepted_run(&self, fairness: &[Fairness], budget: &Budget) -> Result<bool, StopReason> {
        Ok(self.stuttering.is_some() || self.find_lasso(fairness, 0, budget)?.is_some())
    }

    /// Returns the run of the state graph that a lasso of the product stands for.
    fn project(&self, lasso: &Lasso) -> AcceptedRun {
        let graph = &self.graph;
        let describe = |step: u32| (graph.tree(step), self.pairs[graph.target(step) as usize].0);
        let connect = |nodes: &[u32]| {
            let step = graph.edges(nodes[0]).find(|&step| graph.target(step) == nodes[1]);
            describe(step.expect("a stem is a path"))
        };
        let mut run = AcceptedRun {
            start: self.pairs[lasso.stem[0] as usize].0,
            stem: lasso.stem.windows(2).map(connect).collect(),
            cycle: lasso.cycle.iter().map(|&step| describe(step)).collect(),
        };
        run.shorten();
        run
    }
}

impl Acceptance for Product {
    fn accepts(&self, scc: &Scc) -> bool {
        scc.internal_steps().fold(u32::MAX, |pending, step| pending & self.postponed_by(step)) == 0
    }

    fn pending_at(&self, _: u32) -> u32 {
        u32::MAX
    }

    fn postponed_by(&self, step: u32) -> u32 {
        self.postponed[step as usize]
    }
}

/// The node of each pair.
struct NodeTable<'a> {
    graph: &'a StateGraph,
    /// For each state of the automaton that was reached, the node of each state, or `SINK` if it has none.
    nodes: Vec<Vec<u32>>,
}

impl NodeTable<'_> {
    /// Returns the node of a pair, and appends a new one to `pairs`. An unexpanded state gets the sink.
    #[inline]
    fn find_or_add(
        &mut self,
        pair: (u32, u32),
        pairs: &mut Vec<(u32, u32)>,
        budget: &Budget,
    ) -> Result<u32, StopReason> {
        let (state, nodes) = (pair.0, &mut self.nodes[pair.1 as usize]);
        if nodes.is_empty() {
            budget.check()?;
            if !can_map(4 * self.graph.len() as u64) {
                return Err(StopReason::Memory);
            }
            *nodes = vec![SINK; self.graph.len()];
        }
        if nodes[state as usize] == SINK && !self.graph.is_unexpanded(state) {
            nodes[state as usize] = pairs.len() as u32;
            pairs.push(pair);
        }
        Ok(nodes[state as usize])
    }
}
