//! The search for a bad prefix: a finite path that violates a temporal formula, however it goes on.
//!
//! For `always(implies(p, always(p)))`, that is a path on which `p` is true and later false. After a bad
//! prefix, the automaton of the formula's violations is in a universal state, which accepts every
//! continuation. So `find_bad_prefix` searches the pairs of a state of the graph and one of the automaton,
//! breadth-first.
//!
//! Each finite path can be extended to a fair run, so fairness plays no part, and the state graph need not be
//! complete. In the last state of a path, some propositions are unknown, such as those about the next step.
//! The path counts only if it is a bad prefix for all their values.

use dscheck_util::budget::{Budget, StopReason};
use dscheck_util::components::FilteredGraph;
use dscheck_util::hashing::FastMap;
use dscheck_util::memory::can_map;

use super::automaton::Moves;
use super::product::Factors;

/// An initial state, and the steps from it as (tree, target) pairs.
pub struct BadPrefix {
    pub start: u32,
    pub steps: Vec<(u32, u32)>,
}

/// A state of the graph and one of the automaton, with the step by which the pair was reached first.
#[derive(Clone, Copy)]
struct Node {
    state: u32,
    automaton_state: u32,
    /// The number of the previous node, and the tree of the step. `None` for an initial node.
    origin: Option<(u32, u32)>,
}

/// Returns a shortest bad prefix. Its last state may be unexpanded. The state predicates of such a state are
/// known only if its number is below `labelled`.
pub fn find_bad_prefix(
    factors: Factors,
    labelled: u32,
    budget: &Budget,
) -> Result<Option<BadPrefix>, StopReason> {
    if !factors.automaton.has_universal_state() {
        return Ok(None);
    }
    let mut search = PrefixSearch {
        factors,
        labelled,
        step_propositions: factors.alphabet.taken.iter().fold(0, |all, propositions| all | propositions),
        nodes: Vec::new(),
        is_visited: vec![Vec::new(); factors.automaton.len()],
        is_final: FastMap::default(),
    };
    Ok(search.run(budget)?.then(|| search.list_steps()))
}

/// A breadth-first search in the product of the graph and the automaton.
struct PrefixSearch<'a> {
    factors: Factors<'a>,
    labelled: u32,
    /// The propositions that depend on the next step.
    step_propositions: u64,
    nodes: Vec<Node>,
    /// For each state of the automaton that was reached, a flag for each state of the graph.
    is_visited: Vec<Vec<bool>>,
    /// A cache by (automaton state, letter, unknown propositions): whether that letter leads to a universal
    /// state for all values of the unknown propositions.
    is_final: FastMap<(u32, u64, u64), bool>,
}

impl PrefixSearch<'_> {
    /// Returns whether there is a bad prefix. It then ends at the last node.
    fn run(&mut self, budget: &Budget) -> Result<bool, StopReason> {
        let Factors { graph, alphabet, automaton, initial_count, .. } = self.factors;
        for state in 0..initial_count {
            if self.visit(Node { state, automaton_state: 0, origin: None })? {
                return Ok(true);
            }
        }
        let mut cache: FastMap<(u32, u64), Moves> = FastMap::default();
        let mut number = 0;
        while let Some(&Node { state, automaton_state: from, .. }) = self.nodes.get(number as usize) {
            budget.tick(1)?;
            let state_letter = alphabet.letter_of_state(graph, state);
            for step in graph.edges(state) {
                let tree = graph.tree(step);
                let letter = state_letter | alphabet.letter_of_step(tree);
                let moves = cache.entry((from, letter)).or_insert_with(|| automaton.moves(from, letter));
                for &(automaton_state, _) in &moves.targets {
                    let origin = Some((number, tree));
                    if self.visit(Node { state: graph.target(step), automaton_state, origin })? {
                        return Ok(true);
                    }
                }
            }
            number += 1;
        }
        Ok(false)
    }

    /// Adds a node if it is new. Returns whether the path to it is a bad prefix.
    fn visit(&mut self, node: Node) -> Result<bool, StopReason> {
        let Factors { graph, automaton, .. } = self.factors;
        let is_visited = &mut self.is_visited[node.automaton_state as usize];
        if is_visited.is_empty() {
            // This automaton state is new, and may be paired with every state of the graph. Check now that so
            // many nodes can be numbered and allocated. A growing vector doubles its capacity, hence the
            // factor 2.
            let most_nodes = (self.nodes.len() + graph.len()) as u64;
            if most_nodes > u64::from(u32::MAX) || !can_map(2 * size_of::<Node>() as u64 * most_nodes) {
                return Err(StopReason::Memory);
            }
            *is_visited = vec![false; graph.len()];
        }
        if std::mem::replace(&mut is_visited[node.state as usize], true) {
            return Ok(false);
        }
        self.nodes.push(node);
        // In a node, the automaton has read the letters of the earlier states, but not yet that of the node's
        // own state. So that letter is tested here.
        let (from, (letter, unknown)) = (node.automaton_state, self.read_letter(node.state));
        let is_final = self.is_final.entry((from, letter, unknown));
        Ok(*is_final.or_insert_with(|| automaton.accepts_all_after(from, letter, unknown)))
    }

    /// Returns the letter of a state at the end of a path, and the propositions whose values are unknown.
    ///
    /// ```text
    /// the state                                  unknown propositions
    /// is expanded                                which action is taken
    /// is unexpanded, with evaluated predicates   all but the state predicates
    /// is unexpanded, without them                all
    /// ```
    fn read_letter(&self, state: u32) -> (u64, u64) {
        let Factors { graph, alphabet, .. } = self.factors;
        let unknown = if !graph.is_unexpanded(state) {
            self.step_propositions
        } else if state < self.labelled {
            alphabet.predicates.iter().fold(u64::MAX, |unknown, (proposition, _)| unknown & !proposition)
        } else {
            u64::MAX
        };
        (alphabet.letter_of_state(graph, state) & !unknown, unknown)
    }

    /// Returns the path to the last node.
    fn list_steps(&self) -> BadPrefix {
        let (mut node, mut steps) = (self.nodes[self.nodes.len() - 1], Vec::new());
        while let Some((previous, tree)) = node.origin {
            steps.push((tree, node.state));
            node = self.nodes[previous as usize];
        }
        steps.reverse();
        BadPrefix { start: node.state, steps }
    }
}
