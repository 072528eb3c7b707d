//! Checks a temporal formula, by looking for a fair accepting cycle in the product of the state graph and an
//! automaton.
//!
//! The automaton accepts the runs that violate the formula. A node of the product is a pair of a state of the
//! graph and a state of the automaton. It has a step wherever the graph has one, and the automaton can read
//! the propositions of that state and step. For the violations of "always eventually p", the automaton may
//! move from 0 to 1 at any time, and stays there while p is false:
//!
//! ```text
//! graph     a -> b <-> c                        p holds only in a
//! product   (a, 0) -> (b, 0) -> (c, 1) <-> (b, 1), and more steps
//! ```
//!
//! The cycle of (c, 1) and (b, 1) is accepting, so if it is fair, it is a counterexample. `Product::build`
//! constructs the product, and `find_accepted_run` has `fairness` search it for cycles.
//!
//! A run takes no stuttering step, unless it stutters forever in a state in which no fair action is enabled.
//! So the product has no stuttering steps, and such an end of a run is recognized when its node is expanded.

use std::mem::take;

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;
use dscheck_util::hashing::FastMap;
use dscheck_util::memory::can_map;

use super::automaton::{Alphabet, Automaton, Moves};
use super::fairness::{Acceptance, FairCycles, Fairness};
use super::graph::StateGraph;
use super::lasso::Lasso;
use super::pending::{NONE, PendingStates};
use super::region::Scc;

/// A fair run that an automaton accepts, from the state `start`. Each step is a (tree, target state) pair.
pub struct AcceptedRun {
    pub start: u32,
    pub stem: Vec<(u32, u32)>,
    /// The steps that repeat forever; empty if the run stutters.
    pub cycle: Vec<(u32, u32)>,
}

impl AcceptedRun {
    /// Describes the same run in the fewest steps. The automaton may have needed several rounds of the cycle.
    ///
    /// ```text
    ///                          stem          cycle
    /// as found                 a -> b -> c   c -> b -> c -> b -> c
    /// with one round           a -> b -> c   c -> b -> c
    /// with the shortest stem   a -> b        b -> c -> b
    /// ```
    fn shorten(&mut self) {
        let cycle = &mut self.cycle;
        let is_period = |&length: &usize| cycle.chunks(length).all(|round| round == &cycle[..length]);
        let period = (1..cycle.len()).filter(|length| cycle.len().is_multiple_of(*length)).find(is_period);
        cycle.truncate(period.unwrap_or(cycle.len()));
        // If the stem and the cycle end with the same step from the same state, the cycle can begin there.
        while !cycle.is_empty() && self.stem.last() == cycle.last() {
            let source_in_stem = self.stem.iter().nth_back(1).map_or(self.start, |&(_, state)| state);
            let (_, source_in_cycle) = cycle[cycle.len().saturating_sub(2)];
            if source_in_stem != source_in_cycle {
                break;
            }
            self.stem.pop();
            cycle.rotate_right(1);
        }
    }
}

/// Node 0, which has no steps, and so lies on no cycle.
///
/// The product leaves out the steps that can be on no accepting cycle. But the check of fairness takes an
/// action to be enabled at a node exactly if the node has a step of it. Without any step of a fair action, a
/// cycle that neglects the action would wrongly count as fair. So one step is kept, and leads to the sink.
///
/// The number also means "no node" in `Product::numbers`, since no pair of states has it. An unexpanded state
/// never gets a node, so a step to it leads to the sink as well, and still shows that its action is enabled.
const SINK: u32 = 0;

/// Estimated memory use of a node, with that of the searches for components and cycles, and of a step.
const BYTES_PER_NODE: u64 = 80;
const BYTES_PER_STEP: u64 = 12;
/// The number of nodes between two checks of the memory.
const NODES_PER_CHECK: usize = 1 << 16;

#[derive(Clone, Copy)]
struct Node {
    state: u32,
    automaton_state: u32,
    /// The tree of the step by which it was reached first.
    tree: u32,
}

/// The two factors of a product, the graph and the automaton, with what connects them.
#[derive(Clone, Copy)]
pub struct Factors<'a> {
    pub graph: &'a StateGraph,
    pub fairness: &'a [Fairness],
    /// The number of initial states, which come first.
    pub initial_count: u32,
    pub alphabet: &'a Alphabet<'a>,
    pub automaton: &'a Automaton,
}

/// The reachable nodes, numbered in breadth-first order. States whose steps are unknown are left out.
pub struct Product<'a> {
    factors: Factors<'a>,
    nodes: Vec<Node>,
    /// For each state of the automaton that was reached, the node of each state, or `SINK` if it has none.
    numbers: Vec<Vec<u32>>,
    /// For each node, the one from which it was reached first; itself for an initial node.
    predecessors: Vec<u32>,
    /// For each distance from an initial node, the number of nodes within it.
    level_ends: Vec<u32>,
    /// The product's own steps, between nodes; those of the model are in `factors.graph`. Only a node whose
    /// automaton state is recurring has any, since no other node can be on an accepting cycle.
    graph: StateGraph,
    /// For each step, the eventualities that it postpones.
    postponed: Vec<u32>,
    /// For each state of the automaton, whether it lies on an accepting cycle of the automaton.
    is_recurring: Vec<bool>,
    /// The first node at which an accepted fair run can stutter forever.
    stuttering: Option<u32>,
}

/// Buffers that the expansions of all nodes share.
#[derive(Default)]
struct Scratch {
    /// A cache of the automaton's moves, by its state and the letter.
    moves: FastMap<(u32, u64), Moves>,
    /// The target node and the tree of each step of the node that is being expanded.
    targets: Vec<u32>,
    trees: Vec<u32>,
}

impl<'a> Product<'a> {
    /// Constructs the reachable nodes, starting from each initial state with the automaton's state 0.
    pub fn build(factors: Factors<'a>, budget: &Budget) -> Result<Product<'a>, StopReason> {
        let automaton = factors.automaton;
        let mut product = Product {
            factors,
            nodes: vec![Node { state: NONE, automaton_state: 0, tree: NONE }],
            numbers: vec![Vec::new(); automaton.len()],
            predecessors: vec![SINK],
            level_ends: Vec::new(),
            graph: StateGraph::with_capacity(factors.graph.len(), 0),
            postponed: Vec::new(),
            is_recurring: automaton.find_recurring(budget)?,
            stuttering: None,
        };
        // The sink gets its empty list of steps. From here on, `graph.len()` counts the expanded nodes.
        product.graph.append(&[0], &[], &[], &[]);
        for state in 0..factors.initial_count {
            product
                .find_or_add(Node { state, automaton_state: 0, tree: NONE }, product.nodes.len() as u32)?;
        }
        let mut scratch = Scratch::default();
        while product.graph.len() < product.nodes.len() {
            product.level_ends.push(product.nodes.len() as u32);
            for number in product.graph.len()..product.nodes.len() {
                if number % NODES_PER_CHECK == 0 {
                    product.check_memory()?;
                }
                budget.tick(1)?;
                product.expand(number as u32, &mut scratch)?;
            }
        }
        Ok(product)
    }

    /// Adds the successors of the next node, and its steps. Each step of the model is combined with each move
    /// of the automaton on that step's letter.
    ///
    /// Every successor becomes a node, since a stem may pass through it. But a step is stored only between
    /// two recurring automaton states. Stems need no stored steps, because they follow `predecessors`.
    fn expand(&mut self, number: u32, scratch: &mut Scratch) -> Result<(), StopReason> {
        let Factors { graph, fairness, alphabet, automaton, .. } = self.factors;
        let Scratch { moves: cache, targets, trees } = scratch;
        let Node { state, automaton_state: from, .. } = self.nodes[number as usize];
        let is_fair = |step| fairness[graph.tree(step) as usize] != Fairness::None;
        let letter = alphabet.letter_of_state(graph, state);
        let mut moves = &*cache.entry((from, letter)).or_insert_with(|| automaton.moves(from, letter));
        // A run that stutters here repeats the state's letter forever. It is fair if no fair action is
        // enabled.
        if moves.accepts_repetition && !graph.edges(state).any(is_fair) {
            self.stuttering.get_or_insert(number);
        }
        let (is_recurring, mut step_letter) = (self.is_recurring[from as usize], 0);
        for step in graph.edges(state) {
            let tree = graph.tree(step);
            // `moves` are those for `letter | step_letter`, so they are looked up only when that changes.
            if alphabet.letter_of_step(tree) != step_letter {
                step_letter = alphabet.letter_of_step(tree);
                let letter = letter | step_letter;
                moves = cache.entry((from, letter)).or_insert_with(|| automaton.moves(from, letter));
            }
            for &(to, postponed) in &moves.targets {
                let target =
                    self.find_or_add(Node { state: graph.target(step), automaton_state: to, tree }, number)?;
                if is_recurring && self.is_recurring[to as usize] {
                    targets.push(target);
                    trees.push(tree);
                    self.postponed.push(postponed);
                }
            }
            // No step of this fair action was stored, so one to the sink shows that it is enabled. That step
            // postpones everything. The graph keeps a state's steps of one tree adjacent, so it is enough to
            // look at the last stored step.
            if is_recurring && trees.last() != Some(&tree) && is_fair(step) {
                targets.push(SINK);
                trees.push(tree);
                self.postponed.push(u32::MAX);
            }
        }
        let fits = self.graph.append(&[targets.len() as u32], targets, trees, &[]);
        targets.clear();
        trees.clear();
        if fits { Ok(()) } else { Err(StopReason::Memory) }
    }

    /// Returns the number of a node, and adds it if it is new. An unexpanded state gets the sink.
    #[inline]
    fn find_or_add(&mut self, node: Node, predecessor: u32) -> Result<u32, StopReason> {
        let (graph, numbers) = (self.factors.graph, &mut self.numbers[node.automaton_state as usize]);
        if numbers.is_empty() {
            if !can_map(4 * graph.len() as u64) {
                return Err(StopReason::Memory);
            }
            *numbers = vec![SINK; graph.len()];
        }
        let number = &mut numbers[node.state as usize];
        if *number == SINK && !graph.is_unexpanded(node.state) {
            *number = self.nodes.len() as u32;
            self.nodes.push(node);
            self.predecessors.push(predecessor);
        }
        Ok(*number)
    }

    /// Checks that the vectors can double, and that the later searches fit.
    fn check_memory(&self) -> Result<(), StopReason> {
        let bytes =
            BYTES_PER_NODE * self.nodes.len() as u64 + 2 * BYTES_PER_STEP * self.postponed.len() as u64;
        if self.nodes.len() < (NONE / 2) as usize && can_map(bytes) {
            Ok(())
        } else {
            Err(StopReason::Memory)
        }
    }

    /// Ends the construction, and returns the shortest path from an initial node to each node. The search for
    /// cycles takes these as `PendingStates`, its type for the nodes that it may use. Here that is all nodes.
    fn take_paths(&mut self) -> PendingStates {
        self.numbers.clear();
        PendingStates::in_order(take(&mut self.predecessors), take(&mut self.level_ends))
    }

    fn fair_cycles(&'a self, pending: &'a PendingStates) -> FairCycles<'a, Self> {
        FairCycles { graph: &self.graph, fairness: self.factors.fairness, pending, acceptance: self }
    }

    /// Returns a short fair run that the automaton accepts, or `None` if there is none.
    pub(crate) fn find_accepted_run(mut self, budget: &Budget) -> Result<Option<AcceptedRun>, StopReason> {
        let paths = self.take_paths();
        // A run that stutters is a lasso with an empty cycle. It is the first candidate for `find_lasso`.
        let stuttering = self.stuttering.map(|node| Lasso {
            stem: paths.path(node),
            cycle: Vec::new(),
            length: paths.distance(node),
        });
        Ok(self.fair_cycles(&paths).find_lasso(stuttering, budget)?.map(|lasso| self.project(&lasso)))
    }

    /// Returns whether the automaton accepts some fair run.
    pub fn has_accepted_run(mut self, budget: &Budget) -> Result<bool, StopReason> {
        let paths = self.take_paths();
        Ok(self.stuttering.is_some() || self.fair_cycles(&paths).exist(budget)?)
    }

    /// Returns the run of the state graph that a lasso of the product stands for. The stem of a `Lasso` lists
    /// nodes, but its cycle lists steps.
    fn project(&self, lasso: &Lasso) -> AcceptedRun {
        let node = |number: u32| self.nodes[number as usize];
        let describe = |&step: &u32| (self.graph.tree(step), node(self.graph.target(step)).state);
        let mut run = AcceptedRun {
            start: node(lasso.stem[0]).state,
            stem: lasso.stem[1..].iter().map(|&number| (node(number).tree, node(number).state)).collect(),
            cycle: lasso.cycle.iter().map(describe).collect(),
        };
        run.shorten();
        run
    }
}

/// At the start of a cycle, all eventualities are unmet, and each step meets those that it does not postpone.
/// A component is accepting if its steps together meet all. Steps that postpone 0b01 and 0b10 do so, since
/// 0b01 & 0b10 = 0. In this block, `pending` is the mask of the unmet ones, and unrelated to `PendingStates`.
impl Acceptance for Product<'_> {
    fn may_repeat(&self, node: u32) -> bool {
        !self.graph.edges(node).is_empty()
    }

    fn accepts(&self, scc: &Scc) -> bool {
        let mut pending = u32::MAX;
        scc.internal_steps().any(|step| {
            pending &= self.postponed_by(step);
            pending == 0
        })
    }

    fn unmet_at(&self, _: u32) -> u32 {
        u32::MAX
    }

    fn postponed_by(&self, step: u32) -> u32 {
        self.postponed[step as usize]
    }
}
