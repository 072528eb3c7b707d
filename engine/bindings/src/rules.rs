//! Bindings for the rule set, in which Python records what a model's methods do, as numbers.
//!
//! Python records a run of `require(not self.done); self.done = True` like this:
//!
//! ```text
//! done = rules.add_slot(boolean=True)
//! rules.grow_slot(done, 2)
//! tree = rules.add_tree("step")
//! leaf = rules.add_outcome([(done, 1)], [])                 # the effect: done := 1
//! rules.learn(tree, [(rules.observe_slot(done), 0)], leaf)  # if done is 0
//! ```
//!
//! The methods mostly check that the given ids exist, and then change the `RuleSet`. What Python calls an
//! operator is a `BlindUpdate`.

use std::hash::Hash;
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use dscheck_model::liveness::Fairness;
use dscheck_model::rules::{
    BlindUpdate, Leaf, NO_MEMBER, Observation, Outcome, RuleSet, Signature, TreeKind, View,
    decode_member_label,
};
use dscheck_model::symmetry::{SwapImages, Symmetry};
use dscheck_util::replicas::LoggedVec;
use pyo3::exceptions::{PyException, PyValueError};
use pyo3::prelude::*;

pyo3::create_exception!(_engine, Contradiction, PyException, "A run contradicts a recorded footprint.");

#[pyclass(frozen, module = "dscheck._engine")]
#[derive(Default)]
pub struct Rules {
    pub shared: Arc<RwLock<RuleSet>>,
}

type Footprint = (Vec<(i64, u32)>, i64);
/// The images of the (slot, value) pairs, the trees and the groups, when two interchangeable nodes are
/// swapped: (s1.term, 3) becomes (s2.term, 3).
type Swap = (Vec<(u32, u32)>, Vec<u32>, Vec<u32>);

impl Rules {
    fn read(&self) -> RwLockReadGuard<'_, RuleSet> {
        self.shared.read().expect("rules are not poisoned")
    }

    fn write(&self) -> RwLockWriteGuard<'_, RuleSet> {
        self.shared.write().expect("rules are not poisoned")
    }

    /// Locks the rules for writing, and adds `item`, a description of the change, to the structure digest.
    ///
    /// A checkpoint stores that digest to detect a changed model, so the descriptions must never change.
    fn write_with_digest(&self, item: impl Hash) -> RwLockWriteGuard<'_, RuleSet> {
        let mut rules = self.write();
        item.hash(&mut rules.structure_digest);
        rules
    }
}

fn unknown_id_error(item: &str, id: u32) -> PyErr {
    PyValueError::new_err(format!("there is no {item} {id}"))
}

pub(crate) fn check_id(item: &str, id: u32, count: usize) -> PyResult<()> {
    if (id as usize) < count { Ok(()) } else { Err(unknown_id_error(item, id)) }
}

/// Converts Python's number for a leaf: an outcome's id, -1 for a disabled step, or -2 - k for exception k.
pub fn decode_leaf(number: i64) -> Leaf {
    match number {
        -1 => Leaf::Disabled,
        0.. => Leaf::Outcome(number as u32),
        _ => Leaf::Raised((-2 - number) as u32),
    }
}

fn encode_leaf(leaf: Leaf) -> i64 {
    match leaf {
        Leaf::Disabled => -1,
        Leaf::Outcome(outcome) => i64::from(outcome),
        Leaf::Raised(error) => -2 - i64::from(error),
    }
}

#[pymethods]
impl Rules {
    #[new]
    fn new() -> Rules {
        Rules::default()
    }

    #[pyo3(signature = (*, boolean = false))]
    fn add_slot(&self, boolean: bool) -> u32 {
        self.write_with_digest(("slot", boolean)).add_slot(boolean)
    }

    fn grow_slot(&self, slot: u32, size: u32) -> PyResult<()> {
        let mut rules = self.write_with_digest(("values", slot, size));
        check_id("slot", slot, rules.slots.len())?;
        rules.grow_slot(slot, size);
        Ok(())
    }

    /// `nodes` begins with the node that takes the step and its peer, such as the sender of its message; 0
    /// means none. `fairness` is the number of a `Fairness`, and `propositions` has bit masks.
    fn describe_next_tree(
        &self,
        method: u32,
        nodes: Vec<u32>,
        is_fault: bool,
        is_delivery: bool,
        fairness: u32,
        propositions: Vec<(u64, u64)>,
    ) {
        let node = |position: usize| nodes.get(position).copied().unwrap_or(0);
        let signature = Signature { method, actor: node(0), peer: node(1), is_fault, is_delivery };
        self.write().descriptions.push(signature, Fairness::from_number(fairness), &propositions);
    }

    fn describe_slot(&self, slot: u32, row: u32, column: usize, member: u64) -> PyResult<()> {
        let mut rules = self.write();
        check_id("slot", slot, rules.slots.len())?;
        let is_membership = rules.slots[slot as usize].boolean;
        rules.variables.add_slot(slot, row, column, member, is_membership);
        Ok(())
    }

    fn add_group(&self) -> u32 {
        self.write_with_digest("group").add_group()
    }

    fn extend_group(&self, group: u32, slot: u32) -> PyResult<()> {
        let mut rules = self.write_with_digest(("member", group, slot));
        check_id("group", group, rules.groups.len())?;
        check_id("slot", slot, rules.slots.len())?;
        rules.extend_group(group, slot);
        Ok(())
    }

    fn add_view(&self, slot: u32) -> PyResult<u32> {
        let mut rules = self.write_with_digest(("view", slot));
        check_id("slot", slot, rules.slots.len())?;
        rules.views.push(View { slot, results: LoggedVec::default() });
        Ok(rules.views.len() as u32 - 1)
    }

    fn extend_view(&self, view: u32, results: Vec<u32>) -> PyResult<()> {
        let mut rules = self.write_with_digest(("results", view, &results));
        check_id("view", view, rules.views.len())?;
        rules.views[view as usize].results.extend(results);
        Ok(())
    }

    fn estimate_result_bytes(&self) -> usize {
        self.write().estimate_result_bytes()
    }

    fn fill_view(&self, view: u32, result: u32, count: usize) -> PyResult<()> {
        self.extend_view(view, vec![result; count])
    }

    fn observe_slot(&self, slot: u32) -> PyResult<u32> {
        let mut rules = self.write();
        check_id("slot", slot, rules.slots.len())?;
        Ok(rules.intern_observation(Observation::Slot(slot)))
    }

    fn observe_view(&self, view: u32) -> PyResult<u32> {
        let mut rules = self.write();
        check_id("view", view, rules.views.len())?;
        Ok(rules.intern_observation(Observation::View(view)))
    }

    fn observe_size(&self, group: u32) -> PyResult<u32> {
        let mut rules = self.write();
        check_id("group", group, rules.groups.len())?;
        Ok(rules.intern_observation(Observation::Size(group)))
    }

    fn observe_next(&self, group: u32, after: u32) -> PyResult<u32> {
        let mut rules = self.write();
        check_id("group", group, rules.groups.len())?;
        Ok(rules.intern_observation(Observation::Next { group, after }))
    }

    fn add_operator(&self, slot: u32) -> PyResult<u32> {
        let mut rules = self.write_with_digest(("operator", slot));
        check_id("slot", slot, rules.slots.len())?;
        rules.blind_updates.push(BlindUpdate { slot, table: LoggedVec::default() });
        Ok(rules.blind_updates.len() as u32 - 1)
    }

    fn define_operator(&self, operator: u32, entries: Vec<(u32, u32)>) -> PyResult<()> {
        let mut rules = self.write();
        check_id("operator", operator, rules.blind_updates.len())?;
        let size = rules.slots[rules.blind_updates[operator as usize].slot as usize].size as usize;
        for &(before, after) in &entries {
            check_id("value", before, size)?;
            check_id("value", after, size)?;
        }
        rules.define_updates(operator, &entries);
        Ok(())
    }

    fn add_outcome(&self, writes: Vec<(u32, u32)>, operators: Vec<u32>) -> PyResult<u32> {
        let mut rules = self.write();
        operators
            .iter()
            .try_for_each(|&operator| check_id("operator", operator, rules.blind_updates.len()))?;
        Ok(rules.intern_outcome(Outcome { writes: writes.into(), blind_updates: operators }))
    }

    /// Adds an empty tree for a method of one of these kinds:
    ///
    /// ```text
    /// step        an action, a delivery or a fault
    /// always      an invariant
    /// sometimes   a predicate that must hold in some reachable state
    /// bound       a predicate that must hold for a state to be expanded
    /// ends        whether a state without steps is a valid end, and not a deadlock
    /// live        the state predicates of a liveness property
    /// counted     the category under which a state is counted
    /// view        the model's `@view`, by which a search identifies a state; unrelated to a slot's view
    /// map         a part of the refinement mapping to a more abstract model
    /// across      a property of a step, as far as it reads the state before the step
    /// onward      the rest of such a property, which reads the step's other state
    /// ```
    fn add_tree(&self, kind: &str) -> PyResult<u32> {
        let kind = match kind {
            "step" => TreeKind::Step,
            "always" => TreeKind::Always,
            "sometimes" => TreeKind::Sometimes,
            "bound" => TreeKind::Bound,
            "ends" => TreeKind::Terminal,
            "live" => TreeKind::Liveness,
            "counted" => TreeKind::Counter,
            "view" => TreeKind::View,
            "map" => TreeKind::Mapping,
            "across" => TreeKind::StepProperty,
            "onward" => TreeKind::Continuation,
            _ => return Err(PyValueError::new_err(format!("there is no kind of tree called {kind:?}"))),
        };
        Ok(self.write_with_digest(("tree", kind)).forest.add_tree(kind))
    }

    /// Adds an empty tree for the local steps of a step tree. From now on, searches merge those.
    fn add_local_tree(&self, step: u32) -> PyResult<u32> {
        let mut rules = self.write_with_digest(("local", step));
        check_id("tree", step, rules.forest.trees.len())?;
        Ok(rules.forest.add_tree(TreeKind::Local(step)))
    }

    fn retire(&self, tree: u32) -> PyResult<()> {
        let mut rules = self.write_with_digest(("retire", tree));
        check_id("tree", tree, rules.forest.trees.len())?;
        rules.forest.retire(tree);
        Ok(())
    }

    fn restart_tree(&self, tree: u32) -> PyResult<()> {
        let mut rules = self.write_with_digest(("restart", tree));
        check_id("tree", tree, rules.forest.trees.len())?;
        rules.restart_tree(tree);
        Ok(())
    }

    fn rank_members(&self, group: u32, ranks: Vec<u32>) -> PyResult<()> {
        let mut rules = self.write();
        check_id("group", group, rules.groups.len())?;
        rules.groups[group as usize].ranks = ranks;
        Ok(())
    }

    fn find_gap(&self, tree: u32, state: Vec<u32>) -> PyResult<Option<Vec<u32>>> {
        let rules = self.read();
        check_id("tree", tree, rules.forest.trees.len())?;
        Ok(rules.find_gap(tree, &state))
    }

    fn add_symmetry_tree(&self, about: u32) -> PyResult<u32> {
        let mut rules = self.write_with_digest(("likeness", about));
        check_id("tree", about, rules.forest.trees.len())?;
        let is_step = matches!(rules.forest.trees[about as usize].kind, TreeKind::Step | TreeKind::Local(_));
        Ok(rules.forest.add_tree(if is_step {
            TreeKind::StepSymmetry(about)
        } else {
            TreeKind::PropertySymmetry(about)
        }))
    }

    #[pyo3(signature = (classes, max_comparisons = None))]
    fn enable_symmetry(&self, classes: Vec<usize>, max_comparisons: Option<u64>) -> PyResult<()> {
        let mut symmetry = Symmetry::new(&classes).map_err(PyValueError::new_err)?;
        symmetry.max_comparisons = max_comparisons;
        self.write_with_digest(("exchange", classes)).symmetry = Some(symmetry);
        Ok(())
    }

    fn disable_symmetry(&self) {
        let mut rules = self.write_with_digest("no exchange");
        rules.symmetry = None;
        for tree in rules.forest.trees.rewrite() {
            if matches!(tree.kind, TreeKind::StepSymmetry(_) | TreeKind::PropertySymmetry(_)) {
                // A tree of this kind is evaluated only if a leaf refers to it, and none refers to this one.
                tree.kind = TreeKind::Continuation;
            }
        }
    }

    fn extend_symmetry(&self, cells: Vec<(u32, u32)>, swaps: Vec<Swap>) -> PyResult<()> {
        let mut rules = self.write_with_digest(("exchanges", &cells, &swaps));
        let symmetry = rules
            .symmetry
            .as_mut()
            .ok_or_else(|| PyValueError::new_err("symmetry reduction is not enabled"))?;
        let swaps: Vec<SwapImages> =
            swaps.into_iter().map(|(cells, trees, groups)| SwapImages { cells, trees, groups }).collect();
        symmetry.extend(&cells, &swaps).map_err(PyValueError::new_err)
    }

    fn learn(&self, tree: u32, path: Vec<(i64, u32)>, leaf: i64) -> PyResult<()> {
        let mut rules = self.write();
        check_id("tree", tree, rules.forest.trees.len())?;
        for &(item, _) in path.iter().filter(|(item, _)| *item >= 0) {
            check_id("observation", item as u32, rules.observations.len())?;
        }
        for &(item, picked) in path.iter().filter(|(item, _)| *item < 0) {
            if let Some(group) = decode_member_label(item) {
                check_id("group", group, rules.groups.len())?;
                let member_count = rules.groups[group as usize].slots.len();
                check_id("member", picked.wrapping_sub(NO_MEMBER), member_count + 1)?;
            } else {
                check_id("alternative", picked, item.unsigned_abs() as usize)?;
            }
        }
        rules.check_leaf(tree, decode_leaf(leaf)).map_err(PyValueError::new_err)?;
        rules.learn(tree, &path, decode_leaf(leaf)).map_err(|error| {
            Contradiction::new_err((error.tree, error.position, error.expected, error.actual))
        })
    }

    fn footprints(&self, tree: u32) -> PyResult<Vec<Footprint>> {
        let rules = self.read();
        check_id("tree", tree, rules.forest.trees.len())?;
        let mut result = Vec::new();
        rules
            .forest
            .for_each_footprint(tree, &mut |_, path, leaf| result.push((path.to_vec(), encode_leaf(leaf))));
        Ok(result)
    }

    fn dependencies(&self) -> Vec<(u32, Vec<u32>)> {
        self.read().dependencies()
    }

    fn slot_count(&self) -> usize {
        self.read().slots.len()
    }

    fn footprint_count(&self) -> u64 {
        self.read().forest.footprints
    }
}
