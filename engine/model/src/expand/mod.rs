//! Incremental evaluation of one state: its properties, enabled steps and successors.
//!
//! To *walk* a decision tree is to follow the branches that the state selects. A walk ends at the method's
//! result, or at a gap, which is reported as a `Miss`.
//!
//! Each worker thread moves one [`Expander`] from state to state. Consecutive states mostly have the same
//! parent, so few slots differ. If only `s1.term` differs, then only the trees whose last walk read `s1.term`
//! become *stale*, and are walked again. All other results carry over. For each state, a search calls:
//!
//! 1. `move_to`, which loads the state and marks the stale trees, with the help of `triggers`;
//! 2. `refresh_properties` and `refresh_steps`, which walk them, and update sets such as `violated` and
//!    `enabled` (see `tree_set`). `direct` fills gaps with the results of runs that recorded no footprint;
//! 3. `apply_outcome` (in `step`) for each enabled step, which computes its successor. `merging` may go on
//!    with local steps.
//!
//! Random walks use a `cursor` instead, which evaluates one tree at a time, and returns a `read_mask`.
//!
//! The other modules only save time:
//!
//! * `bitmap_index` replaces the walks of 2, in states with nothing to report;
//! * `properties` caches that the invariants hold, and `valid_steps` that steps pass their checks;
//! * `member_cache` keeps the walks below member choices;
//! * `affected_trees` lists the parts of a refinement mapping that a step can change;
//! * `step_cache` and `recent_roots` avoid lookups of successors in the store.

mod affected_trees;
mod bitmap_index;
mod cursor;
mod direct;
mod member_cache;
mod merging;
mod properties;
mod read_mask;
mod recent_roots;
mod step;
mod step_cache;
mod tree_set;
mod triggers;
mod valid_steps;

pub use affected_trees::AffectedTrees;
pub use bitmap_index::{BitmapIndex, EnabledSteps, IndexCache};
pub use cursor::{Blocked, Change, Changes, Cursor, Entries, EvaluationCounts};
pub use direct::{DirectRequest, evaluate_predicate};
pub use merging::LocalTree;
pub(crate) use merging::take_local_steps;
pub use properties::ObservedBits;
pub use read_mask::ReadMask;
pub use recent_roots::RecentRoots;
pub use step::{Branch, MissingUpdate, Step, StepCounts, Successor, Target, edit_few_words, edit_words};
pub use tree_set::{TreeSet, members};
pub use triggers::Triggers;
pub use valid_steps::StepEffects;

use std::cell::OnceCell;

use direct::InlineRunner;
use member_cache::MemberCache;
use properties::PartialStateCache;
use step_cache::StepCache;
use tree_set::{ReadSets, SparseSet};
use valid_steps::EffectSet;

use dscheck_util::bit_set::BitSet;

use crate::layout::{Layout, NO_SLOT};
use crate::patches::Patches;
use crate::rules::{
    Gap, Leaf, NO_MEMBER, Node, NodeId, Observation, Picks, RuleSet, StateResults, StepId, TreeKind,
    UNKNOWN_STEP, WalkEnd,
};
use crate::store::{MergedStates, Store};
use crate::symmetry::SymmetryScratch;

/// States are mostly visited in order, so one that is this far ahead is prefetched.
const PREFETCH_STATES: u32 = 4;

/// The read-only data that all worker threads share during a round: the time between two calls to Python.
pub struct Snapshot<'a> {
    pub rules: &'a RuleSet,
    pub layout: &'a Layout,
    pub patches: &'a Patches,
    pub affected: &'a AffectedTrees,
    pub triggers: &'a Triggers,
    pub store: &'a Store,
    /// Empty without symmetry reduction.
    pub orbit_sizes: &'a [u32],
    /// The states that are not expanded, because an earlier one has the same `@view`.
    pub merged: &'a MergedStates,
    /// Empty unless local steps are merged.
    pub local_trees: &'a [LocalTree],
    pub invariant_bits: &'a ObservedBits,
    pub step_effects: &'a StepEffects,
    pub bitmap_index: Option<&'a BitmapIndex>,
    /// Whether the words of each successor are needed, and not only its root.
    pub needs_words: bool,
    /// Whether the states are new, and their misses will be answered. Otherwise they were expanded before.
    pub is_exploring: bool,
    pub has_other_threads: bool,
    /// Goals that have been reached and are no longer evaluated.
    pub reached_goals: &'a TreeSet,
}

impl Snapshot<'_> {
    /// Returns the number of states that a stored state represents.
    #[inline]
    pub(crate) fn orbit_size(&self, state: u32) -> u64 {
        self.orbit_sizes.get(state as usize).map_or(1, |&orbit| u64::from(orbit))
    }
}

/// A cache miss: a state in which a tree has a gap, so that Python must run its method.
#[derive(Clone, Default)]
pub struct Miss {
    pub gap: Gap,
    pub tree: u32,
    /// The alternative to take at each nondeterministic choice on the way to the gap.
    pub picks: Vec<u32>,
    /// The state, as the value of each slot.
    pub values: Vec<u32>,
    /// Set if the method is to be run directly. In that case `gap`, `picks` and `values` are not valid.
    pub direct: Option<DirectRequest>,
}

/// What Python must compute before an evaluation can finish.
pub enum MissingRule {
    /// A run of a method on a state that its tree does not cover.
    Footprint(Miss),
    /// An entry of the table of a blind update.
    Update(MissingUpdate),
}

impl From<MissingUpdate> for MissingRule {
    fn from(missing: MissingUpdate) -> MissingRule {
        MissingRule::Update(missing)
    }
}

/// The result of a tree in the current state.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum TreeResult {
    Disabled,
    Leaf(Leaf),
    /// The tree makes nondeterministic choices, and has a result for each; see `Expander::branches`.
    Branches,
}

/// The trees that are evaluated together.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    Steps,
    Invariants,
    /// Goals, bounds, terminal conditions, mappings and all other functions of a state.
    Others,
}

impl Phase {
    fn of(kind: TreeKind) -> Option<Phase> {
        match kind {
            TreeKind::Step | TreeKind::StepSymmetry(_) => Some(Phase::Steps),
            TreeKind::Always => Some(Phase::Invariants),
            TreeKind::StepProperty | TreeKind::Continuation => None, // evaluated on steps, not on states
            TreeKind::View => None,                                  // evaluated before a state is checked
            TreeKind::Local(_) => None,                              // evaluated on successors
            _ => Some(Phase::Others),
        }
    }
}

/// One worker thread's evaluation of the current state. Aligned to prevent false sharing.
#[derive(Default)]
#[repr(align(128))]
pub struct Expander {
    /// The current state.
    words: Vec<u64>,
    /// The ids of its nodes in the store.
    ids: Vec<u32>,
    /// The state that the results of the trees are about. It differs from `words` between a call of `load`
    /// and the next `mark_stale_trees`.
    evaluated_words: Vec<u64>,
    /// The result of each tree; that of a disabled step may be outdated.
    result: Vec<TreeResult>,
    /// For each step, the number of the footprint that its walk ended in; `UNKNOWN_STEP` if it has branches
    /// or a direct result.
    step_ids: Vec<StepId>,
    /// The slots that each tree read on its last walk. Other slots cannot affect its result.
    read_sets: ReadSets,
    /// For each tree whose result is `Branches`, those that are not disabled.
    branches: Vec<Vec<Branch>>,
    /// The trees whose result may have changed.
    stale: BitSet,
    /// `Forest::restarts` at the last call of `add_new_trees`.
    restarts: u32,
    /// The trees of each `Phase`.
    phases: [SparseSet; 3],
    /// The values of `Snapshot::invariant_bits` for which all invariants are known to hold. A state that
    /// agrees with an earlier one in these bits needs no walk of an invariant.
    invariant_cache: PartialStateCache<()>,
    /// The same for "no property has anything to report", such as a violation or a reached goal. Only the
    /// bitmap index uses it.
    unexceptional: PartialStateCache<()>,
    /// The steps that are known to satisfy the refinement and the step properties.
    valid_steps: PartialStateCache<EffectSet>,
    /// The trees that have a step from the current state.
    pub enabled: BitSet,
    /// Violated properties, and methods that raised.
    pub violated: TreeSet,
    /// Goals that hold.
    pub goals: TreeSet,
    /// Bounds that are false.
    pub exceeded_bounds: TreeSet,
    /// Terminal conditions that are false.
    pub failed_terminals: TreeSet,
    /// The trees of the kind `TreeKind::Counter` that count this state.
    pub counters: TreeSet,
    /// The direct results of the current state, loaded at the first use.
    direct_results: OnceCell<StateResults>,
    compiled: InlineRunner,
    /// The result of the last `apply_outcome`.
    successor: Successor,
    member_cache: MemberCache,
    step_cache: StepCache,
    symmetry_scratch: SymmetryScratch,
    pub recent_roots: RecentRoots,
    /// The thread's state in random walks, which use none of the other fields.
    pub cursor: Cursor,
}

impl Expander {
    /// Discards all cached results. Needed when the layout or the node ids change.
    pub(crate) fn reset(&mut self) {
        let Expander { recent_roots, compiled, cursor, .. } = std::mem::take(self);
        *self = Expander { recent_roots, compiled, cursor, ..Expander::default() };
        self.recent_roots.clear();
    }

    /// Makes room for the trees added since the last call, and marks them stale.
    pub(crate) fn add_new_trees(&mut self, snapshot: &Snapshot) {
        // A result from before a restart would hide a gap, and so make the queries depend on the thread.
        if self.restarts != snapshot.rules.forest.restarts {
            self.reset();
            self.restarts = snapshot.rules.forest.restarts;
        }
        let is_new = self.words.is_empty();
        if is_new {
            self.words = vec![0; snapshot.layout.words];
            self.evaluated_words = self.words.clone();
            self.ids = vec![0; snapshot.store.node_count()];
        }
        let old_count = self.result.len();
        let trees = &snapshot.rules.forest.trees;
        self.result.resize(trees.len(), TreeResult::Disabled);
        self.read_sets.resize(trees.len());
        self.branches.resize_with(trees.len(), Vec::new);
        self.invariant_cache.set_bits(snapshot.invariant_bits);
        self.valid_steps.set_bits(&snapshot.step_effects.bits);
        if let Some(index) = snapshot.bitmap_index {
            self.unexceptional.set_bits(&index.property_bits);
        }
        self.step_ids.resize(trees.len(), UNKNOWN_STEP);
        self.stale.resize(trees.len());
        self.enabled.resize(trees.len());
        let sets = [&mut self.violated, &mut self.goals, &mut self.exceeded_bounds];
        for set in sets.into_iter().chain([&mut self.failed_terminals, &mut self.counters]) {
            set.resize(trees.len());
        }
        for (tree, kind) in (0..).zip(trees.iter().map(|tree| tree.kind)).skip(old_count) {
            self.stale.set_member(tree, true);
            Phase::of(kind).into_iter().for_each(|phase| self.phases[phase as usize].push(tree));
        }
    }

    pub(crate) fn words(&self) -> &[u64] {
        &self.words
    }

    pub fn result(&self, tree: u32) -> TreeResult {
        self.result[tree as usize]
    }

    /// Returns the category in which a counter tree counts the current state.
    pub(crate) fn counter_category(&self, tree: u32) -> Option<u32> {
        match self.result(tree) {
            TreeResult::Leaf(Leaf::Outcome(category)) => category.checked_sub(1),
            _ => None,
        }
    }

    pub(crate) fn branches(&self, tree: u32) -> &[Branch] {
        &self.branches[tree as usize]
    }

    /// Makes a stored state the current one.
    #[inline]
    pub(crate) fn move_to(&mut self, snapshot: &Snapshot, state: u32) {
        self.load(snapshot, state);
        self.mark_stale_trees(snapshot);
    }

    /// Like `move_to`, but only for computing successors. Call `mark_stale_trees` before evaluating trees.
    #[inline(always)]
    pub fn load(&mut self, snapshot: &Snapshot, state: u32) {
        self.symmetry_scratch.reset_parent();
        snapshot.store.prefetch_halves(state.saturating_add(PREFETCH_STATES));
        snapshot.store.decompress(snapshot.store.root(state), &mut self.words, &mut self.ids);
    }

    /// Marks the trees whose result may differ between the last evaluated state and the current one, by the
    /// triggers of each slot that has changed.
    pub(crate) fn mark_stale_trees(&mut self, snapshot: &Snapshot) {
        if !self.violated.is_empty() {
            self.recheck_violated(snapshot);
        }
        self.direct_results.take();
        let Expander { words, evaluated_words, stale, enabled, read_sets, member_cache, .. } = self;
        for (position, &word) in words.iter().enumerate() {
            let mut changed = std::mem::replace(&mut evaluated_words[position], word) ^ word;
            let slot_of_bit = &snapshot.layout.slot_of_bit[position];
            while changed != 0 {
                let slot = slot_of_bit[changed.trailing_zeros() as usize];
                debug_assert!(slot != NO_SLOT, "only bits of slots can change");
                let field = snapshot.layout.fields[slot as usize];
                changed &= !(field.mask << field.shift);
                member_cache.note_change(slot, field);
                // A tree that was decided without a walk still has the read set of an older walk. That is
                // safe: its result depends only on its first slot, which every walk reads. The other slots in
                // the set only cause extra walks.
                for trigger in snapshot.triggers.get(slot, (word >> field.shift & field.mask) as u32) {
                    let dependents = read_sets.dependents(field.dependency_bit, trigger.word);
                    stale.words[trigger.word as usize] |= trigger.stale & dependents;
                    enabled.words[trigger.word as usize] &= !trigger.disabled;
                }
            }
        }
    }

    /// Marks violated trees stale, for searches that continue after a violation: `Triggers` assumes that all
    /// properties held in the previous state.
    #[cold]
    fn recheck_violated(&mut self, snapshot: &Snapshot) {
        let mut from = 0;
        while let Some(tree) = self.violated.first_from(from) {
            from = tree + 1;
            self.stale.set_member(tree, true);
            // Properties are walked next, which updates their entries in `violated`. A step may not be walked
            // at all, so its entry is removed here.
            if Phase::of(snapshot.rules.forest.trees[tree as usize].kind) == Some(Phase::Steps) {
                self.violated.remove(tree);
            }
        }
    }

    #[inline]
    fn has_stale(&self, phase: Phase) -> bool {
        self.phases[phase as usize].intersects(&self.stale)
    }

    /// Re-evaluates stale properties, goals, bounds and mappings. Missing footprints are added to `misses`.
    #[inline]
    pub(crate) fn refresh_properties(&mut self, snapshot: &Snapshot, misses: &mut Vec<Miss>) {
        if self.has_stale(Phase::Others) {
            self.refresh_all(snapshot, Phase::Others, misses);
        }
        // Stale invariants stay unevaluated, and stale, as long as the cache shows that all of them hold. The
        // cache is not used while `violated` has members, because only a walk removes an invariant from it.
        if self.has_stale(Phase::Invariants)
            && !(self.violated.is_empty() && self.invariant_cache.get(&self.words).is_some())
        {
            self.refresh_all(snapshot, Phase::Invariants, misses);
            // An invariant that is still stale had a gap, so the state is not cached.
            if !self.has_stale(Phase::Invariants) && self.violated.is_empty() {
                self.invariant_cache.insert(&self.words);
            }
        }
    }

    /// Re-evaluates stale steps. Missing footprints are added to `misses`.
    pub(crate) fn refresh_steps(&mut self, snapshot: &Snapshot, misses: &mut Vec<Miss>) {
        self.refresh_all(snapshot, Phase::Steps, misses);
    }

    /// Walks the stale trees of a phase. A tree with a gap stays stale even if it has a direct result: a
    /// direct run does not record what it read, so its result is valid in one state only.
    fn refresh_all(&mut self, snapshot: &Snapshot, phase: Phase, misses: &mut Vec<Miss>) {
        for position in 0..self.phases[phase as usize].words.len() {
            let (word, trees) = self.phases[phase as usize].words[position];
            let stale = self.stale.words[word as usize] & trees;
            self.stale.words[word as usize] ^= stale;
            for tree in members(word, stale) {
                if phase == Phase::Others && snapshot.reached_goals.contains(tree) {
                    // A reached goal is not evaluated again, so its last result must be cleared.
                    self.violated.remove(tree);
                    self.goals.remove(tree);
                    self.read_sets.set(tree, 0);
                } else if !self.refresh(snapshot, tree, misses) {
                    self.stale.set_member(tree, true);
                }
            }
        }
    }

    /// Walks one tree. Returns false if a footprint is missing, even if a direct result replaces it.
    #[inline]
    fn refresh(&mut self, snapshot: &Snapshot, tree: u32, misses: &mut Vec<Miss>) -> bool {
        let (rules, mut read_mask) = (snapshot.rules, 0);
        let (end, node) = rules.forest.walk_to_node(rules.forest.trees[tree as usize].root, |observation| {
            observe_recording(snapshot, &self.words, observation, &mut read_mask)
        });
        let WalkEnd::Leaf(leaf) = end else { return self.refresh_without_leaf(snapshot, tree, end, misses) };
        self.read_sets.set(tree, read_mask);
        self.step_ids[tree as usize] = rules.independence.step_at(node);
        self.record_leaf(snapshot, tree, leaf);
        true
    }

    /// Continues after a walk that ended in a gap or a choice. Returns false if a footprint is missing.
    ///
    /// A gap may also lie below a choice, where `collect_branches` finds it and requests a tracked run.
    /// `fill_gap_directly` may then replace that request.
    #[inline(never)]
    fn refresh_without_leaf(
        &mut self,
        snapshot: &Snapshot,
        tree: u32,
        end: WalkEnd,
        misses: &mut Vec<Miss>,
    ) -> bool {
        // The reads below a choice are not collected, so any change of a slot may affect the tree.
        self.read_sets.set(tree, u64::MAX);
        self.step_ids[tree as usize] = UNKNOWN_STEP;
        let former_root = snapshot.rules.forest.trees[tree as usize].former_root;
        if let Some(root) = former_root.filter(|_| !snapshot.is_exploring)
            && self.refresh_branches(snapshot, tree, walk(snapshot, root, &self.words), &mut Vec::new())
        {
            return false;
        }
        let miss_count = misses.len();
        if matches!(end, WalkEnd::Gap(_)) && self.fill_gap_directly(snapshot, tree, misses, miss_count) {
            return false;
        }
        let is_covered = self.refresh_branches(snapshot, tree, end, misses);
        if !is_covered {
            self.fill_gap_directly(snapshot, tree, misses, miss_count);
        }
        is_covered
    }

    /// Records the result of all branches below the end of a walk. Returns false if one has a gap.
    fn refresh_branches(
        &mut self,
        snapshot: &Snapshot,
        tree: u32,
        end: WalkEnd,
        misses: &mut Vec<Miss>,
    ) -> bool {
        let miss_count = misses.len();
        let mut branches = std::mem::take(&mut self.branches[tree as usize]);
        branches.clear();
        self.collect_branches(snapshot, tree, (end, 0), &mut Picks::new(), &mut branches, misses);
        self.branches[tree as usize] = branches;
        if misses.len() > miss_count {
            return false;
        }
        if snapshot.rules.forest.trees[tree as usize].kind == TreeKind::Step {
            self.record_branches(tree);
        } else {
            let failed = self.branches(tree).iter().find(|branch| branch.leaf != Leaf::Outcome(1));
            self.record_leaf(snapshot, tree, failed.map_or(Leaf::Outcome(1), |branch| branch.leaf));
        }
        true
    }

    /// Collects the branches and gaps at and below the end of a walk, to which `picks` lead.
    fn collect_branches(
        &mut self,
        snapshot: &Snapshot,
        tree: u32,
        (end, node): (WalkEnd, NodeId),
        picks: &mut Picks,
        branches: &mut Vec<Branch>,
        misses: &mut Vec<Miss>,
    ) {
        let Snapshot { rules, layout, .. } = *snapshot;
        match end {
            WalkEnd::Leaf(Leaf::Disabled) => {}
            WalkEnd::Leaf(leaf) => branches.push(Branch {
                picks: picks.clone(),
                leaf,
                step_id: rules.independence.step_at(node),
            }),
            // `fill_gap_directly` replaces the requests of a direct tree, so they need no content.
            WalkEnd::Gap(_) if rules.direct.is_direct(tree) => misses.push(Miss::default()),
            WalkEnd::Gap(gap) => {
                misses.push(Miss { picks: picks.to_vec(), ..Miss::tracked(snapshot, gap, tree, &self.words) })
            }
            WalkEnd::Choice(choice) => {
                // Returns whether to go on. After a gap, one direct run covers all branches.
                let mut take = |this: &mut Self, pick: u32, end: (WalkEnd, NodeId)| {
                    let miss_count = misses.len();
                    picks.push(pick);
                    this.collect_branches(snapshot, tree, end, picks, branches, misses);
                    picks.pop();
                    misses.len() == miss_count || !rules.direct.is_direct(tree)
                };
                match rules.forest.node(choice) {
                    Node::Choose { children } => {
                        (0..).zip(rules.forest.choices(children)).all(|(pick, &child)| {
                            let observe = |observation| layout.observe(rules, &self.words, observation);
                            let end = rules.forest.walk_to_node(child, observe);
                            take(self, pick, end)
                        })
                    }
                    Node::Member { group, .. } => {
                        let is_step = rules.forest.trees[tree as usize].kind == TreeKind::Step;
                        let neutral = if is_step { Leaf::Disabled } else { Leaf::Outcome(1) };
                        let walks =
                            self.member_cache.walk_members(snapshot, (choice, group), &self.words, neutral);
                        walks.iter().all(|walk| take(self, NO_MEMBER + walk.position, walk.end))
                    }
                    _ => unreachable!("a walk stops with Choice at choices only"),
                };
            }
        }
    }

    /// Stores the result of a tree, and updates the sets that it belongs in.
    #[inline]
    fn record_leaf(&mut self, snapshot: &Snapshot, tree: u32, leaf: Leaf) {
        let kind = snapshot.rules.forest.trees[tree as usize].kind;
        if kind == TreeKind::Step && !matches!(leaf, Leaf::Raised(_)) {
            // `recheck_violated` has removed the step from `violated`.
            self.result[tree as usize] = TreeResult::Leaf(leaf);
            self.enabled.set_member(tree, matches!(leaf, Leaf::Outcome(_)));
            return;
        }
        let must_hold =
            matches!(kind, TreeKind::Always | TreeKind::StepSymmetry(_) | TreeKind::PropertySymmetry(_));
        if must_hold && leaf == Leaf::Outcome(1) && self.violated.is_empty() {
            return; // the usual case: a property holds, as it did before
        }
        self.result[tree as usize] =
            if leaf == Leaf::Disabled { TreeResult::Disabled } else { TreeResult::Leaf(leaf) };
        let raised = matches!(leaf, Leaf::Raised(_));
        let (is_true, is_false) = (leaf == Leaf::Outcome(1), leaf == Leaf::Outcome(0));
        match kind {
            TreeKind::Step => self.enabled.set_member(tree, false),
            TreeKind::Sometimes => self.goals.set_member(tree, is_true),
            TreeKind::Bound => self.exceeded_bounds.set_member(tree, is_false),
            TreeKind::Terminal => self.failed_terminals.set_member(tree, is_false),
            TreeKind::Counter => self.counters.set_member(tree, matches!(leaf, Leaf::Outcome(1..))),
            _ => {}
        }
        self.violated.set_member(tree, raised || must_hold && is_false);
    }

    /// Like `record_leaf`, for a step whose `branches` are set.
    fn record_branches(&mut self, tree: u32) {
        self.result[tree as usize] = TreeResult::Branches;
        let branches = &self.branches[tree as usize];
        let raised = branches.iter().any(|branch| matches!(branch.leaf, Leaf::Raised(_)));
        self.enabled.set_member(tree, branches.iter().any(|branch| matches!(branch.leaf, Leaf::Outcome(_))));
        self.violated.set_member(tree, raised);
    }

    /// Returns the picks of the first branch that raised; empty if the tree makes no choices.
    pub(crate) fn picks_to_exception(&self, tree: u32) -> Vec<u32> {
        let raising =
            self.branches[tree as usize].iter().find(|branch| matches!(branch.leaf, Leaf::Raised(_)));
        match self.result[tree as usize] {
            TreeResult::Branches => raising.map(|branch| branch.picks.to_vec()).unwrap_or_default(),
            TreeResult::Disabled | TreeResult::Leaf(_) => Vec::new(),
        }
    }
}

/// Evaluates an observation, and adds the dependency bits of its slots to `read_mask`.
#[inline(always)]
fn observe_recording(
    snapshot: &Snapshot,
    words: &[u64],
    observation: Observation,
    read_mask: &mut u64,
) -> u32 {
    // The usual case is tested alone, since a jump table would be mispredicted more often.
    if let Observation::Slot(slot) = observation {
        let field = snapshot.layout.fields[slot as usize];
        *read_mask |= 1 << field.dependency_bit;
        return field.get(words);
    }
    observe_derived(snapshot, words, observation, read_mask)
}

#[inline(never)]
fn observe_derived(snapshot: &Snapshot, words: &[u64], observation: Observation, read_mask: &mut u64) -> u32 {
    let (rules, layout) = (snapshot.rules, snapshot.layout);
    *read_mask |= match observation {
        Observation::View(view) => {
            1 << layout.fields[rules.views[view as usize].slot as usize].dependency_bit
        }
        _ => u64::MAX, // a group has many slots, and more may join it
    };
    layout.observe(rules, words, observation)
}

#[inline]
pub fn walk(snapshot: &Snapshot, from: NodeId, words: &[u64]) -> WalkEnd {
    snapshot
        .rules
        .forest
        .walk(from, |observation| snapshot.layout.observe(snapshot.rules, words, observation))
}
