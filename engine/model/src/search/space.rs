//! The explicit state space: a model's rules together with its visited states.
//!
//! Python extends the rules during a search, and most other fields of `StateSpace` are derived from them. So
//! after Python has run, `sync` must bring those fields up to date. `snapshot` then gives the worker threads
//! read-only access to all of it.
//!
//! A state appears in four forms:
//!
//! ```text
//! values   the value of each slot (variable), as Python sees it    [2, 0, 1]
//! words    the same, packed by the layout                          [0b110]
//! root     64 bits that identify the words in the store            0b110
//! number   its position in the order of discovery                  17
//! ```

use std::ops::Range;
use std::sync::{Arc, RwLock, RwLockReadGuard, RwLockWriteGuard};

use dscheck_util::records::Record;

use crate::expand::{
    AffectedTrees, IndexCache, LocalTree, ObservedBits, Snapshot, StepEffects, TreeSet, Triggers,
};
use crate::layout::{Fit, Grouping, Layout};
use crate::patches::Patches;
use crate::rules::{RuleSet, TreeKind};
use crate::store::{MergedStates, OrbitSizes, PackedStates, Roots, Store};
use crate::symmetry::SymmetryScratch;

use super::new_states::NewStates;

pub struct StateSpace {
    pub rules: Arc<RwLock<RuleSet>>,
    pub layout: Layout,
    pub patches: Patches,
    pub affected: AffectedTrees,
    pub triggers: Triggers,
    local_trees: Vec<LocalTree>,
    invariant_bits: ObservedBits,
    step_effects: StepEffects,
    /// An optional index that evaluates all trees at once. It is dropped when the rules change.
    pub index_cache: IndexCache,
    pub store: Store,
    orbit_sizes: OrbitSizes,
    pub merged: MergedStates,
    /// The number of times that a state was re-encoded because a slot outgrew the layout.
    pub reencoded_states: usize,
    /// `RuleSet::growth_count` at the last `sync`.
    growth_count: u64,
}

impl StateSpace {
    pub fn new(rules: Arc<RwLock<RuleSet>>) -> StateSpace {
        let initial_slots = rules.read().expect("rules are not poisoned").slots.len();
        let layout = Layout::new(&rules.read().expect("rules are not poisoned"), initial_slots);
        let store = Store::new(&layout);
        let patches = Patches::default();
        let affected = AffectedTrees::default();
        let triggers = Triggers::default();
        let mut space = StateSpace {
            rules,
            layout,
            patches,
            affected,
            triggers,
            local_trees: Vec::new(),
            invariant_bits: ObservedBits::default(),
            step_effects: StepEffects::default(),
            index_cache: IndexCache::default(),
            store,
            orbit_sizes: OrbitSizes::default(),
            merged: MergedStates::default(),
            reencoded_states: 0,
            growth_count: 0,
        };
        space.sync();
        space
    }

    pub fn read_rules(&self) -> RwLockReadGuard<'_, RuleSet> {
        self.rules.read().expect("rules are not poisoned")
    }

    pub(crate) fn write_rules(&self) -> RwLockWriteGuard<'_, RuleSet> {
        self.rules.write().expect("rules are not poisoned")
    }

    /// Adapts to newly learned rules. If the layout is `Outgrown`, the store is re-encoded in a new one, and
    /// any words and roots that the caller holds are invalid.
    pub fn sync(&mut self) -> Fit {
        let rules = Arc::clone(&self.rules);
        let rules = rules.read().expect("rules are not poisoned");
        let mut fit = Fit::Same;
        if rules.growth_count != self.growth_count {
            self.growth_count = rules.growth_count;
            fit = self.layout.extend(&rules);
            if fit == Fit::Outgrown {
                let layout = self.layout.replacement(&rules);
                self.reencoded_states += self.store.len();
                self.store.relayout(&self.layout, &layout);
                self.layout = layout;
            }
            if fit != Fit::Same {
                self.patches = Patches::default();
            }
        }
        self.patches.extend(&rules, &rules.step_outcomes.order, &self.layout);
        self.affected.update(&rules);
        self.triggers.update(&rules);
        self.local_trees = LocalTree::list(&rules);
        self.invariant_bits = ObservedBits::new(&rules, &self.layout, &[TreeKind::Always]);
        self.step_effects.update(&rules, &self.layout);
        self.index_cache.index = None;
        fit
    }

    /// Encodes all states in a layout with this assignment of slots to leaves, if the slots fit.
    pub(crate) fn regroup(&mut self, grouping: &Grouping) {
        let Some(layout) = self.layout.regroup(&self.read_rules(), grouping) else { return };
        self.store.relayout(&self.layout, &layout);
        (self.layout, self.patches) = (layout, Patches::default());
        self.sync();
    }

    /// Takes over newer rules and their layout from another machine. Returns whether the states were
    /// re-encoded.
    pub fn adopt(&mut self, rules: Arc<RwLock<RuleSet>>, mut layout: Layout) -> bool {
        let layout_changed = !layout.is_compatible_with(&self.layout.fields, self.layout.words);
        if layout_changed {
            self.store.relayout(&self.layout, &layout);
        }
        self.rules = rules;
        layout.rebuild_indexes(&self.read_rules());
        (self.layout, self.patches) = (layout, Patches::default());
        self.sync();
        layout_changed
    }

    /// Replaces the table of roots, and so the set of stored states, and returns the old one. The shared
    /// parts of states stay, so the old roots remain valid. Clears the orbit sizes.
    pub(crate) fn replace_roots(&mut self, roots: Roots) -> Roots {
        self.orbit_sizes = OrbitSizes::default();
        std::mem::replace(self.store.roots_mut(), roots)
    }

    /// Removes all states and the nodes that they share.
    pub fn clear(&mut self) {
        self.orbit_sizes = OrbitSizes::default();
        self.store = Store::new(&self.layout);
    }

    pub fn pack(&self, roots: impl IntoIterator<Item = u64>) -> PackedStates {
        PackedStates::new(&self.store, &self.layout, roots)
    }

    pub(crate) fn pack_all(&self) -> PackedStates {
        self.pack((0..self.store.len() as u32).map(|state| self.store.root(state)))
    }

    /// Returns the local roots of a range of packed states, without storing the states.
    pub(crate) fn unpack(&mut self, packed: &PackedStates, range: Range<usize>) -> Vec<u64> {
        packed.unpack(range, &mut self.store, &self.layout)
    }

    /// Stores packed states. Returns for each whether it is new.
    pub(crate) fn insert_packed(&mut self, packed: &PackedStates) -> Vec<bool> {
        let roots = self.unpack(packed, 0..packed.len());
        self.store.roots_mut().intern_all(&roots)
    }

    /// Returns the data that worker threads read. `rules` must be those of `read_rules`. Symmetry reduction
    /// always needs the words of successors, to permute them.
    pub(crate) fn snapshot<'a>(
        &'a self,
        rules: &'a RuleSet,
        reached_goals: &'a TreeSet,
        needs_words: bool,
    ) -> Snapshot<'a> {
        Snapshot {
            rules,
            layout: &self.layout,
            patches: &self.patches,
            affected: &self.affected,
            triggers: &self.triggers,
            store: &self.store,
            orbit_sizes: self.orbit_sizes.sizes(),
            merged: &self.merged,
            local_trees: &self.local_trees,
            invariant_bits: &self.invariant_bits,
            step_effects: &self.step_effects,
            bitmap_index: self.index_cache.index.as_ref(),
            needs_words: needs_words || rules.symmetry.is_some(),
            is_exploring: false,
            has_other_threads: false,
            reached_goals,
        }
    }

    /// Stores a state, or with symmetry reduction its canonical state. Returns whether it is new.
    pub fn insert(&mut self, values: &[u32]) -> bool {
        let mut words = self.encode(values);
        let rules = Arc::clone(&self.rules);
        let rules = rules.read().expect("rules are not poisoned");
        // `canonicalize` works from the differences to a parent. This state has none, so zeros stand in.
        let zero_state = vec![0; words.len()];
        let orbit_size = rules.symmetry.as_ref().map(|symmetry| {
            symmetry.canonicalize(&self.layout, &zero_state, &mut words, &mut SymmetryScratch::default())
        });
        let (_, is_new) = self.store.insert(&words);
        self.orbit_sizes.extend(orbit_size.filter(|_| is_new).as_slice());
        is_new
    }

    /// Stores states that are known to be new, with their orbit sizes.
    pub fn append(&mut self, roots: &[u64], orbit_sizes: &[u32]) {
        self.store.append(roots);
        if self.read_rules().symmetry.is_some() {
            self.orbit_sizes.extend(orbit_sizes);
        }
    }

    /// Saves or restores new states, with their parents and orbit sizes. Saving writes what was added since
    /// the store's tables had the sizes `written`.
    pub(crate) fn serialize(&mut self, written: &[usize], new_states: &mut NewStates, record: &mut Record) {
        self.store.serialize(written, record);
        new_states.serialize_parents(record);
        if self.read_rules().symmetry.is_some() {
            record.serialize_numbers(&mut new_states.orbit_sizes);
            if record.is_reading() {
                self.orbit_sizes.extend(&new_states.orbit_sizes);
            }
        }
    }

    /// Removes the states from number `first` on that are flagged in `duplicates`.
    pub(crate) fn remove_duplicates(&mut self, first: usize, duplicates: &[bool]) {
        self.store.roots_mut().remove_duplicates(first, duplicates);
        self.orbit_sizes.remove_duplicates(first, duplicates);
    }

    /// Returns the trees that need no more evaluation once `goal` is reached.
    ///
    /// Without symmetry reduction, that is only the goal. With it, a state that reaches `is_leader(s1)` has a
    /// permuted state at the same depth that reaches `is_leader(s2)`. So all such images of the goal are
    /// included, and so are the trees that only check whether those goals are symmetric.
    pub(crate) fn symmetric_goals(&self, goal: u32) -> Vec<u32> {
        let rules = self.read_rules();
        let Some(symmetry) = &rules.symmetry else { return vec![goal] };
        let images =
            symmetry.permutations.iter().map(|(permutation, _)| symmetry.permute_tree(permutation, goal));
        let goals: Vec<u32> = images.collect();
        let is_symmetry_check = |&tree: &u32| {
            let kind = rules.forest.trees[tree as usize].kind;
            matches!(kind, TreeKind::PropertySymmetry(checked) if goals.contains(&checked))
        };
        let checks: Vec<u32> = (0..rules.forest.trees.len() as u32).filter(is_symmetry_check).collect();
        [goals, checks].concat()
    }

    /// Returns the number of states that a range of stored states represents. With symmetry reduction, each
    /// represents its orbit, and a merged state represents none.
    pub fn count_represented(&self, stored: Range<usize>) -> u64 {
        self.orbit_sizes.count_represented(stored.clone()) - self.merged.count(&stored)
    }

    pub fn values(&self, state: u32) -> Vec<u32> {
        let (mut words, mut ids) = (vec![0; self.layout.words], vec![0; self.store.node_count()]);
        self.store.decompress(self.store.root(state), &mut words, &mut ids);
        self.layout.decode(&words)
    }

    pub fn encode(&self, values: &[u32]) -> Vec<u64> {
        let mut words = vec![0; self.layout.words];
        self.layout.encode(values, &mut words);
        words
    }
}
