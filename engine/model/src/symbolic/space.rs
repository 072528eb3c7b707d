//! The symbolic state space: the decision diagrams (MDDs) of one model, together with its compiled rules.
//!
//! Python repeats these calls:
//!
//! 1. `prepare` compiles each footprint to a relation, such as "if x = 1: x := 2, y := 5".
//! 2. `saturate` computes the states that those relations reach.
//! 3. `run_probes` tests them: does a state violate a property, or does no footprint cover it?
//! 4. Python runs the method on a state that is not covered, and goes back to 1.
//!
//! This file has the data. The other modules add their operations to `SymbolicSpace`.

use std::collections::BTreeSet;
use std::sync::atomic::Ordering;
use std::sync::{Arc, RwLock};

use super::abort::{AbortFlag, AbortReason};
use super::cache::Cache;
use super::compile::{CompiledPath, CompiledTree};
use super::mdd::{EMPTY, Mdd, SetId};
use super::order::VariableOrder;
use super::probes::Probe;
use super::refinement::AbstractModel;
use super::relation::{Relations, Row, UNDEFINED};
use super::table::RuleTable;
use crate::rules::{Leaf, RuleSet, TreeKind};

pub struct SymbolicSpace {
    pub rules: Arc<RwLock<RuleSet>>,
    pub mdd: Mdd,
    pub cache: Cache,
    pub relations: Relations,
    pub table: RuleTable,
    pub trees: Vec<CompiledTree>,
    /// `RuleSet::growth_count` when the variable order and the relations last adapted to the rules.
    pub growth_count: Option<u64>,
    pub probes: Vec<Probe>,
    /// For each probe, whether a state has satisfied it.
    pub probe_hits: Vec<bool>,
    /// The entries that Python must add to the tables of blind updates, as (update, old value) pairs.
    pub missing: BTreeSet<(u32, u32)>,
    /// For each tree, whether it is a goal that has been reached and needs no more probing.
    pub reached_goals: Vec<bool>,
    pub abort: Arc<AbortFlag>,
    /// The bytes that nodes may use before garbage collection is needed.
    pub max_bytes: usize,
    /// Saturation is aborted above this number of nodes, including dead ones.
    pub max_nodes: usize,
    /// The number of live nodes after the last sifting.
    pub nodes_after_sifting: usize,
    /// Whether a violation or an exception aborts the current operation.
    pub stops_at_findings: bool,
    pub abstract_model: Option<AbstractModel>,
}

impl SymbolicSpace {
    pub fn new(rules: Arc<RwLock<RuleSet>>, order: Vec<u32>, max_bytes: usize) -> SymbolicSpace {
        SymbolicSpace {
            rules,
            mdd: Mdd::new(VariableOrder::new(order)),
            cache: Cache::new(max_bytes / 2),
            relations: Relations::default(),
            table: RuleTable::default(),
            trees: Vec::new(),
            growth_count: None,
            probes: Vec::new(),
            probe_hits: Vec::new(),
            missing: BTreeSet::new(),
            reached_goals: Vec::new(),
            abort: Arc::default(),
            max_bytes,
            max_nodes: usize::MAX,
            nodes_after_sifting: 0,
            stops_at_findings: true,
            abstract_model: None,
        }
    }

    #[inline]
    pub(crate) fn is_aborted(&self) -> bool {
        self.abort.is_aborted()
    }

    /// Publishes the node count, and aborts if the nodes exceed a limit. Called periodically.
    pub(crate) fn check_node_limits(&mut self) {
        self.abort.nodes.store(self.mdd.len() as u64, Ordering::Relaxed);
        if self.mdd.bytes() > self.max_bytes {
            self.abort.raise(AbortReason::NodeTableFull);
        } else if self.mdd.len() > self.max_nodes {
            self.abort.raise(AbortReason::TooManyNodes);
        }
    }

    /// Iterates over the compiled runs in which a step was enabled, each with its tree.
    pub fn steps(&self) -> impl Iterator<Item = (u32, &CompiledPath)> {
        let numbered = self.trees.iter().enumerate();
        let is_step = |path: &&Arc<CompiledPath>| matches!(path.leaf, Leaf::Outcome(_));
        let rules = self.rules.read().expect("rules are not poisoned");
        let kinds: Vec<TreeKind> = rules.forest.trees.iter().map(|tree| tree.kind).collect();
        numbered.filter(move |(tree, _)| kinds[*tree] == TreeKind::Step).flat_map(move |(tree, compiled)| {
            compiled.paths.iter().filter(is_step).map(move |path| (tree as u32, &**path))
        })
    }

    /// Returns whether the new value of a row is known. It is not if the table of a blind update lacks the
    /// entry.
    ///
    /// `child` is the diagram below the edge that the row is applied to. The entry is added to `missing` only
    /// if a state of `child` satisfies the rest of the relation, since the step is disabled otherwise.
    pub(crate) fn is_defined(&mut self, row: Row, child: SetId) -> bool {
        if row.after == UNDEFINED && self.is_satisfiable(child, row.next) {
            self.missing.insert(self.relations.missing_update(row.source, row.before));
        }
        row.after != UNDEFINED
    }

    /// Removes all nodes that are unreachable from `roots`, and updates `roots` to the new ids.
    pub fn collect_garbage(&mut self, roots: &mut [SetId]) {
        self.mdd.collect_garbage(roots);
        self.cache.clear();
        self.abort.nodes.store(self.mdd.len() as u64, Ordering::Relaxed);
        debug_assert!(roots.iter().all(|&root| root == EMPTY || (root as usize) < self.mdd.len()));
    }
}
