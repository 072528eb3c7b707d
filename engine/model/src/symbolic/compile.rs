//! Compiles a decision tree to relations, the form in which the symbolic search applies it to sets of states.
//!
//! Each footprint and each gap becomes a relation:
//!
//! ```text
//! x?                     compiled to
//! +- 0: disabled         nothing
//! +- 1: write y := 2     a CompiledPath with the guard "x = 1" and the transition "x = 1, y := 2"
//! +- others: a gap       a CompiledGap with the guard "x is neither 0 nor 1"
//! ```
//!
//! Trees grow during the search, so `compile` is called again and again, and reuses the nodes that have not
//! changed.

use std::sync::Arc;

use dscheck_util::hashing::FastMap;

use super::abort::AbortFlag;
use super::order::VariableOrder;
use super::relation::{EMPTY_RELATION, Relation, Relations};
use super::relation_builder::{RelationBuilder, ValueConstraint};
use crate::rules::{Leaf, Node, NodeId, Observation, RuleSet, TreeKind};

/// Identifies a footprint independently of the variable order: its tree, its leaf, and the number of defined
/// entries of its blind updates.
///
/// A footprint whose table has grown applies to more states than before, so it counts as a new one.
pub type FootprintId = (u32, NodeId, usize);

#[derive(Debug)]
pub struct CompiledPath {
    pub leaf: Leaf,
    pub picks: Vec<u32>,
    /// The condition under which it applies.
    pub guard: Relation,
    /// The guard together with the effects. Properties have no effects.
    pub transition: Relation,
    pub id: FootprintId,
}

#[derive(Default, Clone)]
pub struct CompiledTree {
    /// The number of footprints that the tree had when it was compiled; `None` if it must be compiled.
    footprints: Option<u32>,
    table_sizes: TableSizes,
    /// Whether it observes a set as a whole. Its relations are then outdated when a group grows.
    uses_groups: bool,
    /// Whether it has a blind update. Its relations are then outdated when the table of one grows.
    uses_updates: bool,
    pub paths: Vec<Arc<CompiledPath>>,
    pub gaps: Vec<CompiledGap>,
    node_cache: NodeCache,
}

/// The states in which a tree has no footprint.
#[derive(Clone)]
pub struct CompiledGap {
    /// The picks on the path to the gap.
    pub picks: Vec<u32>,
    /// The guard of the gap.
    pub relation: Relation,
    /// The guard, split by the size of a set if the gap is at an observation of that size; otherwise the
    /// whole guard. Python gets one state from each part, and so learns several sizes in one round.
    pub parts: Vec<Relation>,
}

/// The compiled nodes of a tree, most of which the next compilation reuses.
#[derive(Default, Clone)]
struct NodeCache {
    paths: FastMap<NodeId, Arc<CompiledPath>>,
    /// For each node with a gap: its number of children when the gap was compiled, and the compiled gap.
    gaps: FastMap<NodeId, (usize, CompiledGap)>,
}

/// The sizes of the tables, other than the trees, that compiled relations depend on. The tables only grow, so
/// an equal total means that none has changed.
#[derive(Default, Clone, Copy, PartialEq, Eq)]
pub struct TableSizes {
    /// The total number of slots in groups.
    members: usize,
    /// The total number of defined entries of blind updates.
    updates: usize,
}

impl TableSizes {
    pub fn of(rules: &RuleSet) -> TableSizes {
        TableSizes {
            members: rules.groups.iter().map(|group| group.slots.len()).sum(),
            updates: rules.blind_updates.iter().map(|update| update.defined_count()).sum(),
        }
    }
}

impl CompiledTree {
    /// Returns whether the tree needs no new compilation.
    pub(crate) fn is_current(&self, rules: &RuleSet, tree: u32, table_sizes: &TableSizes) -> bool {
        self.footprints == Some(rules.forest.trees[tree as usize].footprints) && self.is_valid(table_sizes)
    }

    /// Returns whether the cached nodes are still valid.
    fn is_valid(&self, table_sizes: &TableSizes) -> bool {
        let groups_grew = self.uses_groups && self.table_sizes.members != table_sizes.members;
        let updates_grew = self.uses_updates && self.table_sizes.updates != table_sizes.updates;
        !(groups_grew || updates_grew)
    }
}

/// Recompiles the changed parts of a tree. If aborted, the tree keeps its old paths and stays outdated.
///
/// `abstract_base` is for the tree of a refinement mapping, which computes a state of an abstract model. The
/// decision diagram has two extra slots for each abstract slot `s`, for its values before and after a step.
/// The mapping writes `s` to slot `abstract_base + 2 * s`, so the caller selects one of the two by an even or
/// odd base.
pub fn compile(
    compiled: &mut CompiledTree,
    rules: &RuleSet,
    order: &VariableOrder,
    relations: &mut Relations,
    abort: &AbortFlag,
    tree: u32,
    abstract_base: Option<u32>,
) {
    let table_sizes = TableSizes::of(rules);
    if !compiled.is_valid(&table_sizes) {
        (compiled.node_cache, compiled.footprints) = (NodeCache::default(), None);
    }
    let node_cache = std::mem::take(&mut compiled.node_cache);
    let footprints = Some(rules.forest.trees[tree as usize].footprints);
    let output = CompiledTree { footprints, table_sizes, node_cache, ..CompiledTree::default() };
    let (observed, picks) = (Vec::new(), Vec::new());
    let mut compiler =
        Compiler { rules, order, relations, abort, tree, abstract_base, observed, picks, output };
    compiler.visit(rules.forest.trees[tree as usize].root);
    let output = compiler.output;
    if !abort.is_aborted() {
        *compiled = output;
    } else {
        // Keep the nodes that were compiled, for the next attempt. The cache may also have nodes that this
        // traversal did not reach, so the old flags must stay set.
        (compiled.node_cache, compiled.table_sizes) = (output.node_cache, table_sizes);
        compiled.uses_groups |= output.uses_groups;
        compiled.uses_updates |= output.uses_updates;
        compiled.footprints = None;
    }
}

/// A depth-first traversal of one tree.
struct Compiler<'c> {
    rules: &'c RuleSet,
    order: &'c VariableOrder,
    relations: &'c mut Relations,
    abort: &'c AbortFlag,
    tree: u32,
    abstract_base: Option<u32>,
    /// The observations on the path to the current node.
    observed: Vec<(Observation, ValueConstraint)>,
    picks: Vec<u32>,
    output: CompiledTree,
}

impl Compiler<'_> {
    fn visit(&mut self, node: NodeId) {
        if self.abort.is_aborted() {
            return;
        }
        match self.rules.forest.node(node) {
            Node::Unknown => self.add_gap(node, 0),
            Node::Leaf(Leaf::Disabled) => {}
            Node::Leaf(leaf) => self.add_leaf(node, leaf),
            Node::Member { .. } => unreachable!("a symbolic search makes no member choices"),
            Node::Choose { children } => {
                for (pick, &child) in self.rules.forest.choices(children).iter().enumerate() {
                    self.picks.push(pick as u32);
                    self.visit(child);
                    self.picks.pop();
                }
            }
            Node::Observe { observation, children, .. } => {
                self.output.uses_groups |=
                    matches!(observation, Observation::Size(_) | Observation::Next { .. });
                let mut known_values = Vec::new();
                for (value, &child) in self.rules.forest.choices(children).iter().enumerate() {
                    // A child of 0 means that no run has observed this value.
                    if child != 0 {
                        known_values.push(value as u32);
                        self.observed.push((observation, ValueConstraint::Is(value as u32)));
                        self.visit(child);
                        self.observed.pop();
                    }
                }
                // Any other value is a gap, unless the slot can have no other.
                let is_boolean =
                    matches!(observation, Observation::Slot(slot) if self.rules.slots[slot as usize].boolean);
                if !(is_boolean && known_values.len() == 2) {
                    let count = known_values.len();
                    self.observed.push((observation, ValueConstraint::NotAmong(known_values)));
                    self.add_gap(node, count);
                    self.observed.pop();
                }
            }
        }
    }

    /// Adds the gap at a node that has `child_count` children, under the current observations. Each new child
    /// makes the gap smaller, so a cached gap is valid only for the same count.
    fn add_gap(&mut self, node: NodeId, child_count: usize) {
        let gap = match self.output.node_cache.gaps.get(&node) {
            Some((cached_count, gap)) if *cached_count == child_count => gap.clone(),
            _ => self.new_gap(),
        };
        self.output.node_cache.gaps.insert(node, (child_count, gap.clone()));
        if gap.relation != EMPTY_RELATION {
            self.output.gaps.push(gap);
        }
    }

    /// Compiles the gap under the current observations.
    ///
    /// If the last of them is the size of a set, the gap is also split. For a group of 3 slots whose sizes 0
    /// and 2 are known, the guard is "size is neither 0 nor 2", and the parts are "size = 1" and "size = 3".
    fn new_gap(&mut self) -> CompiledGap {
        let builder = RelationBuilder::new(self.rules, self.order, &self.observed);
        let relation = builder.build_guard(self.relations);
        let mut parts = vec![relation];
        if let Some((Observation::Size(group), ValueConstraint::NotAmong(known_values))) =
            self.observed.last()
        {
            let (group, known_values, last) = (*group, known_values, self.observed.len() - 1);
            let max_size = self.rules.groups[group as usize].slots.len() as u32;
            let sizes: Vec<u32> = (0..=max_size).filter(|size| !known_values.contains(size)).collect();
            let mut observed = self.observed[..last].to_vec();
            // The 0 is a placeholder, which `guards_by_size` replaces by each of the sizes.
            observed.push((Observation::Size(group), ValueConstraint::Is(0)));
            parts = RelationBuilder::new(self.rules, self.order, &observed)
                .guards_by_size(self.relations, &sizes);
        }
        CompiledGap { picks: self.picks.clone(), relation, parts }
    }

    fn add_leaf(&mut self, node: NodeId, leaf: Leaf) {
        let path = match self.output.node_cache.paths.get(&node) {
            Some(cached) => Arc::clone(cached),
            None => Arc::new(self.compile_path(node, leaf)),
        };
        self.output.uses_updates |= !self.updates(leaf).is_empty();
        self.output.node_cache.paths.insert(node, Arc::clone(&path));
        if path.guard != EMPTY_RELATION {
            self.output.paths.push(path);
        }
    }

    fn compile_path(&mut self, node: NodeId, leaf: Leaf) -> CompiledPath {
        let mut builder = RelationBuilder::new(self.rules, self.order, &self.observed);
        let guard = builder.build_guard(self.relations);
        let kind = self.rules.forest.trees[self.tree as usize].kind;
        match (leaf, kind, self.abstract_base) {
            (Leaf::Outcome(outcome), TreeKind::Step, _) => builder.add_effects(outcome),
            (Leaf::Outcome(outcome), TreeKind::Mapping, Some(base)) => {
                // An abstract slot that is always 0 is not in the variable order, and needs no write.
                let writes = self.rules.outcomes[outcome as usize].writes.iter();
                for &(slot, value) in writes.filter(|&&(slot, _)| self.order.contains(base + 2 * slot)) {
                    builder.write_abstract(base + 2 * slot, value);
                }
            }
            _ => {}
        }
        let transition = builder.build_transition(self.relations);
        let id = (self.tree, node, self.count_defined_updates(leaf));
        CompiledPath { leaf, picks: self.picks.clone(), guard, transition, id }
    }

    fn updates(&self, leaf: Leaf) -> &[u32] {
        let is_step = self.rules.forest.trees[self.tree as usize].kind == TreeKind::Step;
        match leaf {
            Leaf::Outcome(outcome) if is_step => &self.rules.outcomes[outcome as usize].blind_updates,
            _ => &[],
        }
    }

    fn count_defined_updates(&self, leaf: Leaf) -> usize {
        self.updates(leaf)
            .iter()
            .map(|&update_id| self.rules.blind_updates[update_id as usize].defined_count())
            .sum()
    }
}
