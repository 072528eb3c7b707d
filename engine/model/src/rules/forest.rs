//! Decision trees of footprints.
//!
//! A method is deterministic apart from its choices, so its footprints form a tree, with one path for each.
//! Learning these two paths
//!
//! ```text
//! [(observation 0, value 3), (observation 1, value 7)]  ->  outcome 5
//! [(observation 0, value 2)]                            ->  disabled
//! ```
//!
//! gives this tree:
//!
//! ```text
//! observation 0
//! +- 2: disabled
//! +- 3: observation 1
//!       +- 7: outcome 5
//! ```
//!
//! `Forest::walk` follows the branches that a state's values select. If they are 3 and 7, it ends at outcome
//! 5. If they are 3 and 6, it ends at a gap. Python must then run the method on that state, and
//! `Forest::learn` adds the new path.

use dscheck_util::replicas::LoggedVec;
use dscheck_util::replicate;
use serde::{Deserialize, Serialize};

use super::members::{NO_MEMBER, decode_member_label, encode_member_label};
use super::observation::Observation;

/// An index in the table of the nodes of all trees.
pub type NodeId = u32;

/// One entry of a footprint's path, as a label and a value. An observation is (its id, the observed value). A
/// choice is (minus the number of its alternatives, the picked alternative). So `(-3, 1)` is the second of
/// three alternatives, and the sign of the label distinguishes the two kinds of entry. `members` has the labels
/// and picks of member choices.
pub type PathEntry = (i64, u32);

/// The role of the method that a tree caches.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum TreeKind {
    /// An action, a delivery or a fault. Only steps make choices other than member choices.
    Step,
    /// An invariant.
    Always,
    /// A predicate that must hold in some reachable state.
    Sometimes,
    /// A state constraint: a state in which it is false is not expanded.
    Bound,
    /// A predicate that says whether a state without steps is a valid end, and not a deadlock.
    Terminal,
    /// The two state predicates of a liveness property "whenever the trigger holds, the goal eventually
    /// holds". The result has the bit 1 if the goal holds, and the bit 2 if the trigger holds.
    Liveness,
    /// Counts states by category. The result is the category plus one, or 0 if the state is not counted.
    Counter,
    /// A part of the refinement mapping, which translates a state into one of a more abstract model. Its
    /// outcomes write the slots of that model.
    Mapping,
    /// A property of the two states before and after a step. A tree can observe only one state, so this one
    /// observes the state before. Its result is 1 (holds), 0 (violated), or `CONTINUATION_BASE` plus the
    /// number of a `Continuation` tree, which is evaluated next, on the state after the step.
    ///
    /// For "`term` never decreases", the branch for `term` = 3 leads to a tree that tests `term >= 3`.
    StepProperty,
    /// Continues a step property on the state that the previous tree did not observe.
    Continuation,
    /// Checks that the step tree with this number is invariant under all permutations of the model's
    /// interchangeable nodes, as symmetry reduction requires.
    StepSymmetry(u32),
    /// The same check for a tree that is not a step.
    PropertySymmetry(u32),
    /// One method of the model's `@view`, the part of a state by which a search identifies it. The values
    /// that the method returns are numbered, and the result is that number.
    View,
    /// The local steps among those of the step tree with this number; see `expand::merging`. It makes no
    /// choices, and is disabled where that tree has any other step.
    Local(u32),
}

/// Results of a step property from this value on encode a continuation tree.
pub const CONTINUATION_BASE: u32 = 2;

/// The result of one run of a method.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
pub enum Leaf {
    /// A guard was false.
    Disabled,
    /// For a step or a mapping, the id of its outcome. For a predicate, 1 is true and 0 is false. For other
    /// results, see `TreeKind`.
    Outcome(u32),
    /// The method raised. Python stores the exception under this id.
    Raised(u32),
}

impl Leaf {
    pub(crate) fn outcome(self) -> Option<u32> {
        if let Leaf::Outcome(outcome) = self { Some(outcome) } else { None }
    }
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub enum Node {
    /// No run has reached this node yet.
    Unknown,
    /// Branches on the value of an observation. `observation` is a copy of the table entry `id`, to save a
    /// lookup.
    Observe {
        id: u32,
        observation: Observation,
        children: Children,
    },
    /// A nondeterministic choice: every child is possible.
    Choose {
        children: Children,
    },
    /// A member choice. Its children are by position in the group.
    Member {
        group: u32,
        children: Children,
    },
    Leaf(Leaf),
}

impl Node {
    /// Returns the label that a path has for an inner node, and its children.
    fn describe_inner(self) -> Option<(i64, Children)> {
        match self {
            Node::Observe { id, children, .. } => Some((i64::from(id), children)),
            Node::Choose { children } => Some((-i64::from(children.len), children)),
            Node::Member { group, children } => Some((encode_member_label(group), children)),
            Node::Unknown | Node::Leaf(_) => None,
        }
    }

    /// Returns the value that a path has for the first child.
    fn first_value(self) -> u32 {
        if matches!(self, Node::Member { .. }) { NO_MEMBER } else { 0 }
    }
}

/// A slice of the forest's shared table of children. An entry of 0 means that no run has reached the child.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
pub struct Children {
    start: u32,
    len: u32,
}

/// The end of a walk down a tree.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum WalkEnd {
    Leaf(Leaf),
    /// A choice or a member choice: continue with `Forest::walk_child` for each of its picks.
    Choice(NodeId),
    Gap(Gap),
}

/// The position of a missing footprint in a tree. If the walks of several states end at equal gaps, a run of
/// the method on one of those states fills the gap for all.
#[derive(Clone, Copy, Default, PartialEq, Eq, Hash, PartialOrd, Ord, Debug)]
pub struct Gap {
    /// The node that lacks a child for `value`, or a node that is `Unknown`.
    pub node: NodeId,
    /// The observed value, or `u32::MAX` if the node is `Unknown`.
    pub value: u32,
}

/// Evidence of nondeterminism: two runs observed the same values and then diverged.
#[derive(Debug, PartialEq, Eq)]
pub struct Contradiction {
    pub tree: u32,
    /// The index in the path at which they diverged.
    pub position: usize,
    /// The label of the recorded path there (see `PathEntry`); `None` if the earlier run ended there.
    pub expected: Option<i64>,
    /// The same for the new run. Both are `None` if the runs ended at the same point with different results.
    pub actual: Option<i64>,
}

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct Tree {
    pub kind: TreeKind,
    pub root: NodeId,
    pub footprints: u32,
    /// The root before a restart. A trace needs it for the states that were expanded by then.
    pub former_root: Option<NodeId>,
}

/// All decision trees, with their nodes in one table.
#[derive(Serialize, Deserialize)]
pub struct Forest {
    pub trees: LoggedVec<Tree>,
    nodes: LoggedVec<Node>,
    children: LoggedVec<NodeId>,
    /// The total of all trees.
    pub footprints: u64,
    pub restarts: u32,
}

replicate!(whole Tree, Node);
replicate!(Forest { trees, nodes, children; whole footprints, restarts });

impl Default for Forest {
    fn default() -> Self {
        // Node 0 is the shared "unknown" child, so a fresh table of children is a table of zeros.
        Forest {
            trees: LoggedVec::default(),
            nodes: vec![Node::Unknown].into(),
            children: LoggedVec::default(),
            footprints: 0,
            restarts: 0,
        }
    }
}

impl Forest {
    pub fn estimate_bytes(&self) -> usize {
        40 * self.nodes.len() + 8 * self.children.len()
    }

    pub fn add_tree(&mut self, kind: TreeKind) -> u32 {
        self.nodes.push(Node::Unknown);
        self.trees.push(Tree { kind, root: self.nodes.len() as u32 - 1, footprints: 0, former_root: None });
        self.trees.len() as u32 - 1
    }

    pub(super) fn restart(&mut self, tree: u32) {
        let tree = &mut self.trees[tree as usize];
        assert!(tree.former_root.is_none(), "a tree restarts only once");
        *tree = Tree { root: self.nodes.len() as u32, footprints: 0, former_root: Some(tree.root), ..*tree };
        self.nodes.push(Node::Unknown);
        self.restarts += 1;
    }

    /// Makes an invariant, and the check of its symmetry, hold in every state.
    pub fn retire(&mut self, retired: u32) {
        for (number, tree) in (0..).zip(self.trees.rewrite()) {
            if number == retired || tree.kind == TreeKind::PropertySymmetry(retired) {
                self.nodes[tree.root as usize] = Node::Leaf(Leaf::Outcome(1));
                tree.footprints = 1;
            }
        }
    }

    #[inline]
    pub fn node(&self, id: NodeId) -> Node {
        self.nodes[id as usize]
    }

    pub(crate) fn first_observation(&self, tree: u32) -> Option<Observation> {
        match self.node(self.trees[tree as usize].root) {
            Node::Observe { observation, .. } => Some(observation),
            _ => None,
        }
    }

    /// Returns the leaf that a tree reaches directly if its first observation has this value.
    pub(crate) fn first_leaf(&self, tree: u32, value: u32) -> Option<Leaf> {
        let Node::Observe { children, .. } = self.node(self.trees[tree as usize].root) else { return None };
        match self.node(self.child(children, value)) {
            Node::Leaf(leaf) => Some(leaf),
            _ => None,
        }
    }

    /// Returns the child for a value, or 0 (an `Unknown` node) if no run has reached it.
    #[inline]
    pub fn child(&self, children: Children, value: u32) -> NodeId {
        if value < children.len { self.children[(children.start + value) as usize] } else { 0 }
    }

    /// Returns all children, by pick or by value.
    pub(crate) fn choices(&self, children: Children) -> &[NodeId] {
        &self.children[children.start as usize..(children.start + children.len) as usize]
    }

    /// Returns whether no footprint has filled a gap since a walk has met it.
    pub(crate) fn is_open(&self, gap: Gap) -> bool {
        match self.node(gap.node) {
            Node::Unknown => true,
            Node::Leaf(_) => false,
            _ => gap.value != u32::MAX && self.follow_entry(gap.node, gap.value) == 0,
        }
    }

    /// Follows observations down from `from` to a leaf, a choice or a gap.
    #[inline]
    pub(crate) fn walk(&self, from: NodeId, observe: impl FnMut(Observation) -> u32) -> WalkEnd {
        self.walk_to_node(from, observe).0
    }

    /// Like `walk`, but also returns the last node.
    #[inline]
    pub(crate) fn walk_to_node(
        &self,
        from: NodeId,
        mut observe: impl FnMut(Observation) -> u32,
    ) -> (WalkEnd, NodeId) {
        let mut id = from;
        // A loop and then a match: one jump table for all nodes would be mispredicted more often.
        while let Node::Observe { observation, children, .. } = &self.nodes[id as usize] {
            let observed = observe(*observation);
            let next = self.child(*children, observed);
            if next == 0 {
                return (WalkEnd::Gap(Gap { node: id, value: observed }), id);
            }
            id = next;
        }
        match self.nodes[id as usize] {
            Node::Leaf(leaf) => (WalkEnd::Leaf(leaf), id),
            Node::Choose { .. } | Node::Member { .. } => (WalkEnd::Choice(id), id),
            _ => (WalkEnd::Gap(Gap { node: id, value: u32::MAX }), id),
        }
    }

    /// Like `walk_to_node`, from the child of a choice with this pick.
    #[inline]
    pub(crate) fn walk_child(
        &self,
        choice: NodeId,
        pick: u32,
        observe: impl FnMut(Observation) -> u32,
    ) -> (WalkEnd, NodeId) {
        match self.follow_entry(choice, pick) {
            0 => (WalkEnd::Gap(Gap { node: choice, value: pick }), choice),
            child => self.walk_to_node(child, observe),
        }
    }

    /// Returns the child of an inner node for the value of a `PathEntry`.
    #[inline]
    fn follow_entry(&self, id: NodeId, value: u32) -> NodeId {
        let node = self.node(id);
        let (_, children) = node.describe_inner().expect("a path passes inner nodes");
        self.child(children, value - node.first_value())
    }

    /// Returns the node at the end of a recorded path.
    pub fn follow(&self, tree: u32, path: &[PathEntry]) -> NodeId {
        path.iter().fold(self.trees[tree as usize].root, |id, &(_, value)| self.follow_entry(id, value))
    }

    /// Records one footprint of a tree. `observations` is the table that the ids in `path` refer to.
    ///
    /// Returns the observations of the newly created nodes. A contradicting run leaves the tree unchanged.
    pub fn learn(
        &mut self,
        observations: &[Observation],
        tree: u32,
        path: &[PathEntry],
        leaf: Leaf,
    ) -> Result<Vec<Observation>, Contradiction> {
        self.check_consistency(tree, path, leaf)?;
        let mut id = self.trees[tree as usize].root;
        let mut new_observations = Vec::new();
        for &(label, value) in path {
            if matches!(self.node(id), Node::Unknown) {
                self.nodes[id as usize] = if let Some(group) = decode_member_label(label) {
                    new_observations.push(Observation::Size(group)); // it depends on the same slots
                    Node::Member { group, children: Children { start: 0, len: 0 } }
                } else if label >= 0 {
                    let (observation_id, observation) = (label as u32, observations[label as usize]);
                    new_observations.push(observation);
                    Node::Observe { id: observation_id, observation, children: Children { start: 0, len: 0 } }
                } else {
                    Node::Choose { children: self.new_choices(-label as u32) }
                };
            }
            id = self.descend(id, value);
        }
        if matches!(self.node(id), Node::Unknown) {
            self.nodes[id as usize] = Node::Leaf(leaf);
            self.footprints += 1;
            self.trees[tree as usize].footprints += 1;
        }
        Ok(new_observations)
    }

    /// Fails if a recorded footprint begins like this one, but then observes something else or ends
    /// differently.
    fn check_consistency(&self, tree: u32, path: &[PathEntry], leaf: Leaf) -> Result<(), Contradiction> {
        let mut id = self.trees[tree as usize].root;
        let contradiction =
            |position, expected, actual| Err(Contradiction { tree, position, expected, actual });
        let label_of = |node: Node| node.describe_inner().map(|(label, _)| label);
        for (position, &(label, value)) in path.iter().enumerate() {
            match self.node(id) {
                Node::Unknown => return Ok(()),
                node if label_of(node) == Some(label) => id = self.follow_entry(id, value),
                node => return contradiction(position, label_of(node), Some(label)),
            }
        }
        match self.node(id) {
            Node::Unknown => Ok(()),
            Node::Leaf(recorded_leaf) if recorded_leaf == leaf => Ok(()),
            node => contradiction(path.len(), label_of(node), None),
        }
    }

    fn new_choices(&mut self, arity: u32) -> Children {
        let start = self.children.len() as u32;
        for _ in 0..arity {
            // Allocate every alternative now, so that untried ones are distinct gaps.
            self.nodes.push(Node::Unknown);
            self.children.push(self.nodes.len() as u32 - 1);
        }
        Children { start, len: arity }
    }

    /// Returns the child of a node for a value, and creates it if there is none.
    fn descend(&mut self, id: NodeId, value: u32) -> NodeId {
        let mut node = self.node(id);
        let offset = value - node.first_value();
        if let Node::Observe { children, .. } | Node::Member { children, .. } = &mut node {
            *children = self.widen(*children, offset);
            let index = (children.start + offset) as usize;
            self.nodes[id as usize] = node;
            if self.children[index] == 0 {
                self.nodes.push(Node::Unknown);
                self.children[index] = self.nodes.len() as u32 - 1;
            }
        }
        self.follow_entry(id, value)
    }

    /// Grows a node's slice of children to include `value`, by copying it to the end of the shared table.
    ///
    /// The old slice is never used again. Each copy is at least twice as long, so all the old slices of a
    /// node together are shorter than its current one.
    fn widen(&mut self, children: Children, value: u32) -> Children {
        if value < children.len {
            return children;
        }
        let len = (value + 1).max(2 * children.len);
        let start = self.children.len() as u32;
        for position in children.start..children.start + children.len {
            self.children.push(self.children[position as usize]);
        }
        self.children.grow((start + len) as usize, 0);
        Children { start, len }
    }

    /// Calls `visit` with the leaf node, path and leaf of every footprint of `tree`.
    pub fn for_each_footprint(&self, tree: u32, visit: &mut impl FnMut(NodeId, &[PathEntry], Leaf)) {
        self.visit_footprints(self.trees[tree as usize].root, &mut Vec::new(), visit);
    }

    fn visit_footprints(
        &self,
        id: NodeId,
        path: &mut Vec<PathEntry>,
        visit: &mut impl FnMut(NodeId, &[PathEntry], Leaf),
    ) {
        let node = self.node(id);
        if let Node::Leaf(leaf) = node {
            return visit(id, path, leaf);
        }
        let Some((label, children)) = node.describe_inner() else { return };
        for (value, &child) in (node.first_value()..).zip(self.choices(children)) {
            path.push((label, value));
            self.visit_footprints(child, path, visit);
            path.pop();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OBSERVATIONS: [Observation; 2] = [Observation::Slot(0), Observation::Slot(1)];

    fn learn(forest: &mut Forest, path: &[PathEntry], leaf: Leaf) -> Result<Vec<Observation>, Contradiction> {
        forest.learn(&OBSERVATIONS, 0, path, leaf)
    }

    fn forest() -> Forest {
        let mut forest = Forest::default();
        forest.add_tree(TreeKind::Step);
        forest
    }

    fn walk(forest: &Forest, state: [u32; 2]) -> WalkEnd {
        forest.walk(forest.trees[0].root, |observation| match observation {
            Observation::Slot(slot) => state[slot as usize],
            _ => unreachable!("the tests observe slots only"),
        })
    }

    #[test]
    fn walks_a_learned_path_and_reports_gaps_elsewhere() {
        let mut forest = forest();
        assert!(matches!(walk(&forest, [0, 0]), WalkEnd::Gap(_)));
        learn(&mut forest, &[(0, 3), (1, 7)], Leaf::Outcome(5)).expect("the first path");
        assert_eq!(walk(&forest, [3, 7]), WalkEnd::Leaf(Leaf::Outcome(5)));
        assert!(matches!(walk(&forest, [3, 6]), WalkEnd::Gap(_)));
        assert!(matches!(walk(&forest, [2, 7]), WalkEnd::Gap(_)));
        assert_eq!(forest.footprints, 1);
    }

    #[test]
    fn a_choice_keeps_a_gap_for_every_alternative_not_tried() {
        let mut forest = forest();
        learn(&mut forest, &[(-3, 1)], Leaf::Disabled).expect("the first path");
        let WalkEnd::Choice(node) = walk(&forest, [0, 0]) else { panic!("the tree begins with a choice") };
        let Node::Choose { children } = forest.node(node) else { panic!("the node is the choice") };
        let untried = forest.choices(children).iter().filter(|&&id| matches!(forest.node(id), Node::Unknown));
        assert_eq!(untried.count(), 2);
    }

    #[test]
    fn rejects_a_contradicting_run_without_changing_the_tree() {
        let mut forest = forest();
        learn(&mut forest, &[(0, 1), (1, 1)], Leaf::Outcome(0)).expect("the first path");
        let contradictions = [
            (vec![(1, 1)], 0, 0),
            (vec![(0, 1)], 0, 1),
            (vec![(0, 1), (1, 1), (0, 0)], 0, 2),
            (vec![(0, 1), (-2, 0)], 0, 1),
            (vec![(0, 1), (1, 1)], 9, 2),
        ];
        for (path, outcome, position) in contradictions {
            let error = learn(&mut forest, &path, Leaf::Outcome(outcome))
                .expect_err("the run contradicts the first one");
            assert_eq!(error.position, position, "{path:?}");
        }
        assert_eq!(forest.footprints, 1);
        assert_eq!(walk(&forest, [1, 1]), WalkEnd::Leaf(Leaf::Outcome(0)));
    }

    #[test]
    fn every_footprint_is_listed() {
        let mut forest = forest();
        let paths: [&[PathEntry]; 3] = [&[(0, 0)], &[(0, 2), (-2, 0)], &[(0, 2), (-2, 1)]];
        for (outcome, path) in paths.iter().enumerate() {
            learn(&mut forest, path, Leaf::Outcome(outcome as u32)).expect("the paths agree");
        }
        let mut footprints = Vec::new();
        forest.for_each_footprint(0, &mut |_, path, leaf| footprints.push((path.to_vec(), leaf)));
        let expected: Vec<_> = paths
            .iter()
            .enumerate()
            .map(|(index, path)| (path.to_vec(), Leaf::Outcome(index as u32)))
            .collect();
        assert_eq!(footprints, expected);
    }
}
