//! Symmetry checks: whether a step or property treats interchangeable nodes alike.
//!
//! Symmetry reduction visits only one state of each orbit, which is sound only if the others behave in the
//! same way. For `timeout(s1)` and the swap of s1 and s2, these two must be equal:
//!
//! ```text
//! state --timeout(s1)--> successor       --swap-->         ?
//! state --swap-->        permuted state  --timeout(s2)-->  ?
//! ```
//!
//! A check makes this comparison for one method with fixed arguments, one stored state and every permutation.
//! It evaluates the method's recorded runs, and needs Python only if none fits one of the states.
//!
//! The permuted state is not built. Each observation of it is translated to one of the original: `s2.term`
//! there is `s1.term` here. So the result of the check depends only on the values that it read in the
//! original state. `RuleSet::learn_symmetry_check` caches it in a decision tree of its own, which the search
//! evaluates like an invariant.
//!
//! If the method makes member choices, so does the check: the branches that choose one member are compared with
//! those that choose its image. Only if these differ are all branches compared at once.

use super::evaluation::{Change, Selection, TreeBranch};
use super::images::{Permutation, Symmetry};
use crate::expand::{Miss, MissingRule};
use crate::rules::{
    Contradiction, Leaf, NO_MEMBER, Observation, PathEntry, RuleSet, TreeKind, encode_member_label,
};

/// An impossible (slot, value) pair. It takes the place of the writes of a branch that raised an exception.
const RAISED: (u32, u32) = (u32::MAX, u32::MAX);

impl RuleSet {
    /// Runs a symmetry check on the state `values`, and records its observations and its result in `tree`.
    ///
    /// `tree` is the check's own decision tree. Its kind names the `subject`, the tree that is checked.
    pub(crate) fn learn_symmetry_check(
        &mut self,
        tree: u32,
        values: &[u32],
        abstract_symmetry: Option<&Symmetry>,
    ) -> Result<(), MissingRule> {
        while let Some(picks) = self.find_gap(tree, values) {
            self.learn_symmetry_branch(tree, values, &picks, abstract_symmetry)?;
        }
        Ok(())
    }

    fn learn_symmetry_branch(
        &mut self,
        tree: u32,
        values: &[u32],
        picks: &[u32],
        abstract_symmetry: Option<&Symmetry>,
    ) -> Result<(), MissingRule> {
        let (Some(symmetry), TreeKind::StepSymmetry(subject) | TreeKind::PropertySymmetry(subject)) =
            (&self.symmetry, self.forest.trees[tree as usize].kind)
        else {
            unreachable!("the tree is a symmetry check, so symmetry reduction is on")
        };
        let mut check = SymmetryCheck::new(self, symmetry, abstract_symmetry, values);
        let is_invariant = check.check_branch(subject, picks)?;
        let SymmetryCheck { observed, assumed_fixed, choices, .. } = check;
        let mut path: Vec<PathEntry> = observed
            .into_iter()
            .map(|(observation, value)| (i64::from(self.intern_observation(observation)), value))
            .collect();
        for (position, entry) in choices.into_iter().rev() {
            path.insert(position, entry);
        }
        self.symmetry.iter_mut().for_each(|symmetry| {
            symmetry.assume_fixed(&assumed_fixed);
            symmetry.comparisons += u64::from(symmetry.order);
        });
        let learned = self.learn(tree, &path, Leaf::Outcome(u32::from(is_invariant)));
        let Err(Contradiction { .. }) = learned else { return Ok(()) };
        unreachable!("a symmetry check is deterministic")
    }
}

/// A symmetry check of one state, with the observations made so far.
pub struct SymmetryCheck<'a> {
    rules: &'a RuleSet,
    symmetry: &'a Symmetry,
    /// The action of the same permutations on the abstract model, if the model refines one.
    abstract_symmetry: Option<&'a Symmetry>,
    values: &'a [u32],
    /// The observations of the state so far, with their values.
    observed: Vec<(Observation, u32)>,
    /// The slots of which `recorded_effects` has assumed that no permutation changes them or their values.
    assumed_fixed: Vec<u32>,
    /// The branches that are compared; `None` for all.
    selection: Option<Selection>,
    /// The member choices so far, each with the number of observations before it.
    choices: Vec<(usize, PathEntry)>,
}

impl<'a> SymmetryCheck<'a> {
    pub fn new(
        rules: &'a RuleSet,
        symmetry: &'a Symmetry,
        abstract_symmetry: Option<&'a Symmetry>,
        values: &'a [u32],
    ) -> SymmetryCheck<'a> {
        SymmetryCheck {
            rules,
            symmetry,
            abstract_symmetry,
            values,
            observed: Vec::new(),
            assumed_fixed: Vec::new(),
            selection: None,
            choices: Vec::new(),
        }
    }

    /// Compares the branches that choose no member, and then those that choose the members of `picks`, with
    /// one more each time.
    fn check_branch(&mut self, tree: u32, picks: &[u32]) -> Result<bool, MissingRule> {
        let mut members = Vec::new();
        loop {
            self.selection = Some(Selection { members: members.clone(), open_groups: Vec::new() });
            let is_invariant = self.find_asymmetry(tree)?.is_none();
            let Selection { open_groups, .. } = self.selection.take().expect("it has been set");
            if !is_invariant {
                return Ok(self.find_asymmetry(tree)?.is_none());
            }
            let Some(member) = self.choose_member(open_groups, picks) else { return Ok(true) };
            members.push(member);
        }
    }

    /// Makes a member choice for each of the groups, until one gives a member. Returns its slot.
    fn choose_member(&mut self, mut groups: Vec<u32>, picks: &[u32]) -> Option<u32> {
        groups.sort_unstable();
        groups.dedup();
        groups.into_iter().find_map(|group| {
            let pick = picks.get(self.choices.len()).copied().unwrap_or(NO_MEMBER);
            self.choices.push((self.observed.len(), (encode_member_label(group), pick)));
            (pick != NO_MEMBER).then(|| self.rules.groups[group as usize].slot_at(pick - NO_MEMBER))
        })
    }

    /// Returns the first permutation under which `tree` is not invariant in this state.
    pub fn find_asymmetry(&mut self, tree: u32) -> Result<Option<Permutation>, MissingRule> {
        for (permutation, inverse) in &self.symmetry.permutations {
            if !self.is_invariant(tree, permutation, inverse)? {
                return Ok(Some(permutation.clone()));
            }
        }
        Ok(None)
    }

    /// Returns whether the permuted result of `tree` equals the result of the permuted tree on the permuted
    /// state.
    pub fn is_invariant(
        &mut self,
        tree: u32,
        permutation: &[u32],
        inverse: &[u32],
    ) -> Result<bool, MissingRule> {
        let original = self.list_original_branches(tree)?;
        let permuted = self.list_permuted_branches(tree, permutation, inverse)?;
        match self.rules.forest.trees[tree as usize].kind {
            TreeKind::Step | TreeKind::Local(_) => {
                self.have_same_effects(&original, &permuted, permutation, inverse)
            }
            TreeKind::Mapping => {
                Ok(self.mapped_values(&original, Some(permutation)) == self.mapped_values(&permuted, None))
            }
            _ => {
                // With member choices, a predicate has several branches, and is true if all are.
                let results = |branches: &[TreeBranch]| {
                    branches.iter().map(|(_, leaf)| comparable_result(*leaf)).find(|&result| result != 1)
                };
                Ok(results(&original) == results(&permuted))
            }
        }
    }

    fn list_original_branches(&mut self, tree: u32) -> Result<Vec<TreeBranch>, MissingRule> {
        let (rules, mut selection) = (self.rules, self.selection.take());
        let root = rules.forest.trees[tree as usize].root;
        let branches =
            rules.enabled_branches(root, &mut |observation| self.observe(observation), selection.as_mut());
        self.selection = selection;
        branches.map_err(|(gap, picks)| {
            MissingRule::Footprint(Miss { gap, tree, picks, values: self.values.to_vec(), direct: None })
        })
    }

    /// Evaluates the image of a tree on the permuted state, with the images of the selected members.
    fn list_permuted_branches(
        &mut self,
        tree: u32,
        permutation: &[u32],
        inverse: &[u32],
    ) -> Result<Vec<TreeBranch>, MissingRule> {
        let (rules, symmetry) = (self.rules, self.symmetry);
        let tree = symmetry.permute_tree(permutation, tree);
        let mut image = self.selection.as_ref().map(|selection| Selection {
            members: selection.members.iter().map(|&slot| symmetry.permute_slot(permutation, slot)).collect(),
            open_groups: Vec::new(),
        });
        let mut observe = |observation| self.observe_permuted(permutation, inverse, observation);
        let branches =
            rules.enabled_branches(rules.forest.trees[tree as usize].root, &mut observe, image.as_mut());
        if let (Some(selection), Some(image)) = (&mut self.selection, image) {
            let sources = image.open_groups.iter().map(|&group| symmetry.permute_group(inverse, group));
            selection.open_groups.extend(sources);
        }
        branches.map_err(|(gap, picks)| {
            let values = symmetry.permute_state(permutation, self.values);
            MissingRule::Footprint(Miss { gap, tree, picks, values, direct: None })
        })
    }

    /// Returns whether permuting the effects of a step's `original` branches gives those of the `permuted`
    /// ones, in any order of the branches.
    fn have_same_effects(
        &mut self,
        original: &[TreeBranch],
        permuted: &[TreeBranch],
        permutation: &[u32],
        inverse: &[u32],
    ) -> Result<bool, MissingRule> {
        // Compare the recorded writes first. That needs no further observation, so the cached result applies
        // to more states. But different writes can have the same effect: if x holds 1, a run that writes
        // x := 1 equals one that writes nothing. So fall back to comparing the actual changes, which reads
        // every written slot.
        let expected = self.recorded_effects(original, Some(permutation));
        let actual = self.recorded_effects(permuted, None);
        if expected.is_some() && expected == actual {
            return Ok(true);
        }
        let mut changes = Vec::new();
        for (_, leaf) in original {
            let change = self.actual_change(*leaf, &mut |check, observation| check.observe(observation))?;
            changes.push(self.permute_change(change, permutation));
        }
        let mut permuted_changes = Vec::new();
        for (_, leaf) in permuted {
            permuted_changes.push(self.actual_change(*leaf, &mut |check, observation| {
                check.observe_permuted(permutation, inverse, observation)
            })?);
        }
        changes.sort();
        permuted_changes.sort();
        Ok(changes == permuted_changes)
    }

    /// Returns the nonzero values that a refinement mapping assigns to the slots of the abstract model,
    /// optionally permuted. A slot that is not assigned holds 0, so assignments of 0 make no difference.
    fn mapped_values(&self, branches: &[TreeBranch], permutation: Option<&[u32]>) -> Vec<Change> {
        let assigned = |(_, leaf): &TreeBranch| {
            let Leaf::Outcome(outcome) = *leaf else { return vec![RAISED] };
            let writes = self.rules.outcomes[outcome as usize].writes.iter().copied();
            let mut change: Change = writes.filter(|&(_, value)| value != 0).collect();
            if let (Some(permutation), Some(symmetry)) = (permutation, self.abstract_symmetry) {
                change
                    .iter_mut()
                    .for_each(|cell| *cell = symmetry.permute_value(permutation, cell.0, cell.1));
            }
            change.sort_unstable();
            change
        };
        branches.iter().map(assigned).collect()
    }

    /// Evaluates an observation on this state, and records it once.
    fn observe(&mut self, observation: Observation) -> u32 {
        if let Some(&(_, value)) = self.observed.iter().find(|(recorded, _)| *recorded == observation) {
            return value;
        }
        let value = self.rules.evaluate_observation(self.values, observation);
        self.observed.push((observation, value));
        value
    }

    /// Evaluates an observation on the permuted state, by observing this one.
    fn observe_permuted(&mut self, permutation: &[u32], inverse: &[u32], observation: Observation) -> u32 {
        let symmetry = self.symmetry;
        match observation {
            Observation::Slot(slot) => {
                let source = symmetry.permute_slot(inverse, slot);
                let value = self.observe(Observation::Slot(source));
                symmetry.permute_value(permutation, source, value).1
            }
            Observation::View(view) => {
                let view = &self.rules.views[view as usize];
                view.results
                    [self.observe_permuted(permutation, inverse, Observation::Slot(view.slot)) as usize]
            }
            Observation::Size(group) => {
                self.observe(Observation::Size(symmetry.permute_group(inverse, group)))
            }
            Observation::Next { group, after } => {
                // A permutation changes the order of the members. So this lists all members of the original
                // set, and takes the least position (`rank`) of their images.
                //
                // For example, a group has the slots [s1, s2, s3], and the original set is {s1, s2}. If s1
                // and s3 are swapped, the images have the ranks 3 and 2. With `after` 0, the result is 2.
                let source = symmetry.permute_group(inverse, group);
                let slots = &self.rules.groups[group as usize].slots;
                let (mut first, mut position) = (0, 0);
                loop {
                    position = self.observe(Observation::Next { group: source, after: position });
                    if position == 0 {
                        return first;
                    }
                    let member = self.rules.groups[source as usize].slots[position as usize - 1];
                    let image = symmetry.permute_slot(permutation, member);
                    let rank = slots.iter().position(|&slot| slot == image);
                    let rank = rank.expect("a permutation maps a group onto its image") as u32 + 1;
                    if rank > after && (first == 0 || rank < first) {
                        first = rank;
                    }
                }
            }
        }
    }

    /// Returns the writes, optionally permuted, and the ids of the blind updates of all branches, sorted.
    ///
    /// A blind update cannot be permuted, so two runs are compared by the ids of theirs. That is valid only
    /// for a slot that `is_fixed`. For a blind update of another slot, this returns `None`.
    fn recorded_effects(
        &mut self,
        branches: &[TreeBranch],
        permutation: Option<&[u32]>,
    ) -> Option<Vec<(Change, Vec<u32>)>> {
        let mut effects = Vec::new();
        for (_, leaf) in branches {
            let Leaf::Outcome(outcome) = *leaf else {
                effects.push((vec![RAISED], Vec::new()));
                continue;
            };
            let outcome = &self.rules.outcomes[outcome as usize];
            for &update_id in &outcome.blind_updates {
                let slot = self.rules.blind_updates[update_id as usize].slot;
                if !self.symmetry.is_fixed(slot) {
                    return None;
                }
                self.assumed_fixed.push(slot);
            }
            let mut change = outcome.writes.to_vec();
            if let Some(permutation) = permutation {
                change = self.permute_change(change, permutation);
            }
            change.sort_unstable();
            effects.push((change, outcome.blind_updates.clone()));
        }
        effects.sort();
        Some(effects)
    }

    /// Returns the slots that one branch actually changes, with their new values.
    fn actual_change(
        &mut self,
        leaf: Leaf,
        observe: &mut dyn FnMut(&mut Self, Observation) -> u32,
    ) -> Result<Change, MissingRule> {
        let Leaf::Outcome(outcome) = leaf else { return Ok(vec![RAISED]) };
        let rules = self.rules;
        let mut change = rules
            .outcome_change(outcome, &mut |observation| observe(self, observation))
            .map_err(MissingRule::Update)?;
        change.retain(|&(slot, value)| observe(self, Observation::Slot(slot)) != value);
        Ok(change)
    }

    fn permute_change(&self, change: Change, permutation: &[u32]) -> Change {
        let permute_cell = |(slot, value)| {
            if (slot, value) == RAISED {
                RAISED
            } else {
                self.symmetry.permute_value(permutation, slot, value)
            }
        };
        let mut moved: Change = change.into_iter().map(permute_cell).collect();
        moved.sort_unstable();
        moved
    }
}

/// Returns a comparable result. All exceptions are equal, because their messages may name nodes.
fn comparable_result(leaf: Leaf) -> u32 {
    match leaf {
        Leaf::Outcome(value) => value,
        Leaf::Disabled | Leaf::Raised(_) => u32::MAX,
    }
}
