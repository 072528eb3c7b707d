//! `Cursor`: evaluates single trees on a state that is not stored, for random walks.
//!
//! A walk needs one step of each state, so nothing is evaluated in advance. The state has no bit layout,
//! since walks meet new messages and values all the time.
//!
//! A tree's result comes from its footprints, a stored direct result or an inline run, as in `direct`. If
//! there is none, the cursor notes a query and returns `Blocked`. The caller repeats the call once Python has
//! answered.

use smallvec::SmallVec;

use super::read_mask::ReadMask;
use super::{Miss, MissingUpdate};
use crate::compiled::worker::{Reply, Worker};
use crate::rules::{
    CONTINUATION_BASE, DirectResult, Gap, Leaf, Node, NodeId, Observation, Picks, RuleSet, StateKey,
    StateResults, WalkEnd,
};
use crate::search::DirectCall;

/// The task must wait for Python's replies, or must stop.
pub struct Blocked;

/// The (slot, value) pairs of a state whose value is not 0, in ascending order.
pub type Entries = Vec<(u32, u32)>;

#[derive(Clone, Copy)]
pub struct Change {
    pub slot: u32,
    pub before: u32,
    pub after: u32,
}

/// What a step does to a state. Each slot occurs once, with two different values.
pub type Changes = Vec<Change>;

/// Computes the changes that an outcome makes to the state with these values.
fn list_changes(
    rules: &RuleSet,
    values: &[u32],
    outcome: u32,
    changes: &mut Changes,
) -> Result<(), MissingUpdate> {
    let outcome = &rules.outcomes[outcome as usize];
    let change_to = |slot: u32, after: u32| Change { slot, before: values[slot as usize], after };
    changes.clear();
    changes.extend(outcome.writes.iter().map(|&(slot, value)| change_to(slot, value)));
    for &update_id in &outcome.blind_updates {
        let update = &rules.blind_updates[update_id as usize];
        let position = changes.iter().position(|change| change.slot == update.slot).unwrap_or_else(|| {
            changes.push(change_to(update.slot, values[update.slot as usize]));
            changes.len() - 1
        });
        let before = changes[position].after;
        changes[position].after = update.apply(before).ok_or(MissingUpdate { update_id, before })?;
    }
    changes.retain(|change| change.before != change.after);
    Ok(())
}

#[derive(Default)]
pub struct Cursor {
    /// The state, by slot.
    values: Vec<u32>,
    entries: Entries,
    /// The direct results of the state, loaded at the first use.
    stored: Option<StateResults>,
    worker: Worker,
    /// The branches of the last evaluated tree that are not disabled.
    pub results: Vec<DirectResult>,
    /// The gaps of that tree, each with the picks that lead to it.
    gaps: Vec<(Gap, Picks)>,
    pub misses: Vec<Miss>,
    pub missing_updates: Vec<MissingUpdate>,
    pub counts: EvaluationCounts,
}

#[derive(Clone, Copy, Default)]
pub struct EvaluationCounts {
    pub all: u64,
    /// Those that no footprint has covered.
    pub uncovered: u64,
}

impl Cursor {
    pub fn load(&mut self, rules: &RuleSet, entries: &[(u32, u32)]) {
        self.values.resize(rules.slots.len(), 0);
        for (slot, _) in self.entries.drain(..) {
            self.values[slot as usize] = 0;
        }
        for &(slot, value) in entries {
            self.values[slot as usize] = value;
        }
        self.entries.extend_from_slice(entries);
        self.stored = None;
    }

    pub fn values(&self) -> &[u32] {
        &self.values
    }

    pub fn entries(&self) -> &[(u32, u32)] {
        &self.entries
    }

    /// Computes the changes of a step, without applying them.
    pub fn prepare(&mut self, rules: &RuleSet, outcome: u32, changes: &mut Changes) -> Result<(), Blocked> {
        list_changes(rules, &self.values, outcome, changes).map_err(|missing| {
            self.missing_updates.push(missing);
            Blocked
        })
    }

    pub fn may_change(&self, rules: &RuleSet, outcome: u32) -> bool {
        let outcome = &rules.outcomes[outcome as usize];
        !outcome.blind_updates.is_empty()
            || outcome.writes.iter().any(|&(slot, value)| self.values[slot as usize] != value)
    }

    /// Repeats a step that some walk has taken from this state.
    pub fn repeat(&mut self, rules: &RuleSet, outcome: u32, changes: &mut Changes) {
        let listed = list_changes(rules, &self.values, outcome, changes);
        assert!(listed.is_ok(), "the blind updates of a step that was taken are known");
        self.apply(changes);
    }

    pub fn apply(&mut self, changes: &[Change]) {
        changes.iter().for_each(|change| self.set(change.slot, change.after));
        self.stored = None;
    }

    pub fn undo(&mut self, changes: &[Change]) {
        changes.iter().for_each(|change| self.set(change.slot, change.before));
        self.stored = None;
    }

    /// Calls `read` in the state after some changes, and returns to the current one.
    pub fn with_successor<T>(&mut self, changes: &[Change], read: impl FnOnce(&Cursor) -> T) -> T {
        changes.iter().for_each(|change| self.set(change.slot, change.after));
        let result = read(self);
        changes.iter().for_each(|change| self.set(change.slot, change.before));
        result
    }

    fn set(&mut self, slot: u32, value: u32) {
        self.values[slot as usize] = value;
        match self.entries.binary_search_by_key(&slot, |&(slot, _)| slot) {
            Ok(position) if value == 0 => drop(self.entries.remove(position)),
            Ok(position) => self.entries[position].1 = value,
            Err(position) => self.entries.insert(position, (slot, value)),
        }
    }

    fn key(&self) -> StateKey {
        StateKey::from_entries(self.entries.iter().copied())
    }

    /// Evaluates a step or a predicate into `results`, and returns what they depend on.
    pub fn evaluate(&mut self, rules: &RuleSet, tree: u32) -> Result<ReadMask, Blocked> {
        if let Some(reads) = self.try_evaluate(rules, tree) {
            return Ok(reads);
        }
        if rules.direct.is_direct(tree) {
            self.misses.push(Miss::direct(tree, &self.key(), None));
        } else {
            for (gap, picks) in self.gaps.drain(..) {
                let values = self.values.clone();
                self.misses.push(Miss { gap, tree, picks: picks.to_vec(), values, direct: None });
            }
        }
        Err(Blocked)
    }

    /// Like `evaluate`, but returns `None` instead of waiting for Python.
    pub fn try_evaluate(&mut self, rules: &RuleSet, tree: u32) -> Option<ReadMask> {
        let mut reads = ReadMask::NOTHING;
        self.counts.all += 1;
        self.results.clear();
        self.gaps.clear();
        self.collect(rules, tree, rules.forest.trees[tree as usize].root, &mut Picks::new(), &mut reads);
        if self.gaps.is_empty() { Some(reads) } else { self.run_directly(rules, tree, None) }
    }

    /// Collects the results and gaps below a node, to which `picks` lead.
    fn collect(&mut self, rules: &RuleSet, tree: u32, node: NodeId, picks: &mut Picks, reads: &mut ReadMask) {
        match self.walk(rules, node, reads) {
            WalkEnd::Leaf(Leaf::Disabled) => {}
            WalkEnd::Leaf(leaf) => {
                self.results.push(DirectResult { tree, step: None, picks: picks.clone(), leaf })
            }
            WalkEnd::Gap(gap) => self.gaps.push((gap, picks.clone())),
            WalkEnd::Choice(choice) => {
                let Node::Choose { children } = rules.forest.node(choice) else {
                    unreachable!("a walk stops with Choice at choices only")
                };
                for (pick, &child) in (0..).zip(rules.forest.choices(children)) {
                    picks.push(pick);
                    self.collect(rules, tree, child, picks, reads);
                    picks.pop();
                    if !self.gaps.is_empty() && rules.direct.is_direct(tree) {
                        break; // one direct run covers all branches
                    }
                }
            }
        }
    }

    #[inline]
    fn walk(&self, rules: &RuleSet, node: NodeId, reads: &mut ReadMask) -> WalkEnd {
        rules.forest.walk(node, |observation| match observation {
            Observation::Slot(slot) => {
                reads.add_slot(slot);
                self.values[slot as usize]
            }
            Observation::View(view) => {
                let view = &rules.views[view as usize];
                reads.add_slot(view.slot);
                view.results[self.values[view.slot as usize] as usize]
            }
            Observation::Size(group) => {
                reads.add_group(group);
                self.list_members(rules, group).len() as u32
            }
            Observation::Next { group, after } => {
                reads.add_group(group);
                let members = self.list_members(rules, group);
                members.iter().copied().filter(|&position| position > after).min().unwrap_or(0)
            }
        })
    }

    /// Returns the positions of a group's members, from 1 and in any order. A group of messages may have far
    /// more slots than the state has entries, so the shorter list is searched.
    fn list_members(&self, rules: &RuleSet, group: u32) -> SmallVec<u32, 16> {
        let slots = &rules.groups[group as usize].slots;
        if slots.len() <= 4 * self.entries.len() {
            let members = (1..).zip(slots).filter(|&(_, &slot)| self.values[slot as usize] != 0);
            return members.map(|(position, _)| position).collect();
        }
        let memberships = self.entries.iter().flat_map(|&(slot, _)| &rules.slots[slot as usize].memberships);
        memberships.filter(|member| member.group == group).map(|member| member.position).collect()
    }

    /// Sets `results` from a stored direct result or an inline run, if there is one. `step` is as in
    /// `DirectCall`.
    fn run_directly(
        &mut self,
        rules: &RuleSet,
        tree: u32,
        step: Option<(u32, &StateKey)>,
    ) -> Option<ReadMask> {
        self.counts.uncovered += 1;
        if !rules.direct.is_used() {
            return None;
        }
        if self.stored.is_none() {
            self.stored = Some(rules.direct.load(self.key()));
        }
        let stored = self.stored.as_ref().expect("they are loaded");
        self.results.clear();
        self.results.extend_from_slice(stored.get(tree, step.map(|(outcome, _)| outcome)));
        let mut reads = ReadMask::EVERYTHING;
        if self.results.is_empty() {
            let program = rules.compiled.as_ref().filter(|_| rules.direct.is_direct(tree))?;
            let call = DirectCall { tree, state: &stored.state, step };
            let Reply::Final(_) = self.worker.reply(program, rules, call, &mut self.results) else {
                return None;
            };
            reads = ReadMask::of_compiled_run(self.worker.reads());
            if stored.is_sampled {
                // Python checks and audits these runs, but the walk need not wait for that.
                let step = step.map(|(outcome, after)| (outcome, after.clone()));
                self.misses.push(Miss::direct(tree, &stored.state, step));
            }
        }
        self.results.retain(|result| result.leaf != Leaf::Disabled);
        Some(reads)
    }

    /// Returns whether a step property holds for a step from the current state, and what that depends on in
    /// either state. An exception counts as a violation. See `TreeKind::StepProperty`.
    pub fn check_step(
        &mut self,
        rules: &RuleSet,
        property: u32,
        outcome: u32,
        changes: &[Change],
    ) -> Result<(bool, ReadMask), Blocked> {
        let (mut tree, mut is_after, mut reads) = (property, false, ReadMask::NOTHING);
        self.counts.all += 1;
        let (gap, applied) = loop {
            let root = rules.forest.trees[tree as usize].root;
            let applied = if is_after { changes } else { &[] };
            match self.with_successor(applied, |cursor| cursor.walk(rules, root, &mut reads)) {
                WalkEnd::Leaf(Leaf::Outcome(result)) if result >= CONTINUATION_BASE => {
                    (tree, is_after) = (result - CONTINUATION_BASE, !is_after);
                }
                WalkEnd::Leaf(leaf) => return Ok((leaf == Leaf::Outcome(1), reads)),
                WalkEnd::Gap(gap) => break (gap, applied),
                WalkEnd::Choice(_) => unreachable!("a property does not choose"),
            }
        };
        let after = self.with_successor(changes, Cursor::key);
        if let Some(reads) = self.run_directly(rules, property, Some((outcome, &after))) {
            return Ok((self.leaf() == Leaf::Outcome(1), reads));
        }
        let miss = if rules.direct.is_direct(property) {
            Miss::direct(property, &self.key(), Some((outcome, after)))
        } else {
            let values = self.with_successor(applied, |cursor| cursor.values.clone());
            Miss { gap, tree, values, ..Miss::default() }
        };
        self.misses.push(miss);
        Err(Blocked)
    }

    /// Returns the result of the last evaluated tree, which makes no choices.
    pub fn leaf(&self) -> Leaf {
        self.results.first().map_or(Leaf::Disabled, |result| result.leaf)
    }
}
