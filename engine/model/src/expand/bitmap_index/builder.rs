//! Builds the bitmap index from the decision trees, in two stages.
//!
//! 1. `add_paths` numbers the paths depth-first, and notes a `Split` for each node. If paths 3 to 7 pass a
//!    node on x, and only 3 and 4 take its branch for x = 0, then x = 0 rules out paths 5 to 7.
//! 2. `build_section` starts with full bitmaps, and removes what each split rules out.

use std::ops::Range;
use std::sync::OnceLock;

use super::BitmapIndex;
use super::table::{Bitmap, Column, MAX_SECTIONS, SECTION_PATHS, Section, Table, is_ordinary};
use crate::expand::{ObservedBits, Phase, Step, TreeSet};
use crate::layout::{Layout, NO_SLOT};
use crate::rules::{Children, Leaf, Node, NodeId, Observation, Positions, RuleSet, Tree, TreeKind};

/// With more columns than this, walking the trees that have changed is faster.
const MAX_COLUMNS: usize = 400;
/// A property with more footprints (paths) gets no bits: one walk costs less than their bitmaps.
const MAX_FOOTPRINTS: u32 = 128;
/// Longer paths are exceptional, which limits the recursion.
const MAX_DEPTH: usize = 256;

/// The work of building an index is counted in bitmaps. A node of a tree counts as this many.
const WORK_PER_NODE: usize = 16;
/// This many pairs of steps, for the sleep sets, count as one.
const STEP_PAIRS_PER_WORK: usize = 16;

/// The number on which a node branches.
#[derive(Clone, Copy)]
enum Subject {
    Slot(u32),
    GroupSize(u32),
}

/// The paths through a node, and those among them that each value of its subject allows. Paths are numbered
/// depth-first, so all of these are ranges. A value puts no limit on the paths outside `paths`.
struct Split {
    subject: Subject,
    paths: Range<usize>,
    allowed: Vec<Range<usize>>,
}

/// Builds an index. Its methods return `None` when the budget of work is spent, or the index is too large.
pub struct Builder<'a> {
    rules: &'a RuleSet,
    layout: &'a Layout,
    /// The work that is left.
    pub budget: usize,
    max_footprints: u32,
    column_count: usize,
    has_choices: bool,
    /// The step at the end of each path of the current table; `None` if the path is exceptional.
    paths: Vec<Option<Step>>,
    splits: Vec<Split>,
    /// The trees that have a symmetry check. Their gaps need no paths: the check has a gap in the same
    /// states, which already makes them exceptional.
    checked: TreeSet,
}

impl<'a> Builder<'a> {
    pub fn new(rules: &'a RuleSet, layout: &'a Layout, budget: usize) -> Self {
        Builder {
            rules,
            layout,
            budget,
            max_footprints: MAX_FOOTPRINTS,
            column_count: 0,
            has_choices: false,
            paths: Vec::new(),
            splits: Vec::new(),
            checked: TreeSet::default(),
        }
    }

    fn spend(&mut self, work: usize) -> Option<()> {
        self.budget = self.budget.checked_sub(work)?;
        Some(())
    }

    pub fn build_index(&mut self, reached_goals: &TreeSet) -> Option<BitmapIndex> {
        let (mut properties, mut steps) = (Vec::new(), Vec::new());
        self.checked.resize(self.rules.forest.trees.len());
        for (tree, definition) in (0..).zip(&self.rules.forest.trees) {
            if reached_goals.contains(tree) {
                continue;
            }
            if let TreeKind::StepSymmetry(subject) | TreeKind::PropertySymmetry(subject) = definition.kind {
                self.checked.insert(subject);
            }
            match Phase::of(definition.kind) {
                Some(Phase::Steps) => steps.push(tree),
                Some(Phase::Invariants | Phase::Others) => properties.push(tree),
                None => {} // evaluated elsewhere, such as a property of steps
            }
        }
        let step_count = self.rules.independence.step_count();
        self.spend(step_count * step_count / STEP_PAIRS_PER_WORK)?;
        Some(BitmapIndex {
            sleep_sets: vec![OnceLock::new(); step_count],
            properties: self.build_table(&properties)?,
            steps: self.build_table(&steps)?,
            has_choices: self.has_choices,
            property_bits: ObservedBits::of_trees(self.rules, self.layout, properties),
        })
    }

    fn build_table(&mut self, trees: &[u32]) -> Option<Table> {
        let mut walked = Vec::new();
        for &tree in trees {
            let Tree { kind, root, footprints, .. } = self.rules.forest.trees[tree as usize];
            if kind != TreeKind::Step && footprints > self.max_footprints {
                walked.push(tree);
            } else {
                self.add_paths(tree, root, 0)?;
            }
        }
        if self.paths.len() > MAX_SECTIONS * SECTION_PATHS {
            return None;
        }
        let (splits, mut sections) = (std::mem::take(&mut self.splits), Vec::new());
        for first in (0..self.paths.len()).step_by(SECTION_PATHS) {
            sections.push(self.build_section(first, &splits)?);
        }
        Some(Table { sections, ends: self.paths.drain(..).map(Option::unwrap_or_default).collect(), walked })
    }

    /// Adds the paths through a node, and returns their numbers. `Node::Unknown` is a gap.
    fn add_paths(&mut self, tree: u32, node: NodeId, depth: usize) -> Option<Range<usize>> {
        self.spend(WORK_PER_NODE)?;
        let (rules, start) = (self.rules, self.paths.len());
        match rules.forest.node(node) {
            _ if depth > MAX_DEPTH => self.paths.push(None),
            Node::Unknown if self.checked.contains(tree) => {}
            Node::Unknown | Node::Leaf(Leaf::Raised(_)) => self.paths.push(None),
            Node::Leaf(Leaf::Disabled) => {}
            Node::Leaf(Leaf::Outcome(outcome)) => self.add_leaf(tree, node, outcome),
            Node::Choose { children } => {
                self.has_choices = true;
                for &child in rules.forest.choices(children) {
                    self.add_paths(tree, child, depth + 1)?;
                }
            }
            Node::Member { group, children } => self.add_members(tree, group, children, depth)?,
            Node::Observe { observation, children, .. } => match observation {
                Observation::Slot(slot) => {
                    self.add_split(tree, Subject::Slot(slot), None, children, depth)?
                }
                Observation::View(view) => {
                    let view = &rules.views[view as usize];
                    self.add_split(tree, Subject::Slot(view.slot), Some(&view.results), children, depth)?
                }
                Observation::Size(group) => {
                    self.add_split(tree, Subject::GroupSize(group), None, children, depth)?
                }
                Observation::Next { group, after } => {
                    self.add_next_member(tree, group, after, children, depth)?
                }
            },
        }
        Some(start..self.paths.len())
    }

    fn add_leaf(&mut self, tree: u32, node: NodeId, outcome: u32) {
        let kind = self.rules.forest.trees[tree as usize].kind;
        if kind == TreeKind::Step {
            let id = self.rules.independence.step_at(node);
            self.paths.push(Some(Step { tree, branch: 0, outcome, id }));
        } else if !is_ordinary(kind, outcome) {
            self.paths.push(None);
        }
    }

    /// Adds the paths through a node that branches on its subject. With `view`, it branches on a function of
    /// the subject instead, and `view` has that function's result for each value.
    fn add_split(
        &mut self,
        tree: u32,
        subject: Subject,
        view: Option<&[u32]>,
        children: Children,
        depth: usize,
    ) -> Option<()> {
        let values = match subject {
            Subject::Slot(slot) => self.rules.slots[slot as usize].size as usize,
            Subject::GroupSize(group) => self.rules.groups[group as usize].slots.len() + 1,
        };
        let (children, start) = (self.rules.forest.choices(children), self.paths.len());
        self.spend(values + children.len())?;
        let mut child_paths = vec![None; children.len()];
        let mut gap_path = None; // all gaps of the node share one
        let mut allowed = Vec::with_capacity(values);
        for value in 0..values {
            // A value that `view` lacks, or for which there is no child, leads to node 0, which is a gap.
            let observed =
                view.map_or(value, |view| view.get(value).map_or(usize::MAX, |&result| result as usize));
            let child = children.get(observed).copied().unwrap_or(0);
            let paths = if child == 0 { &mut gap_path } else { &mut child_paths[observed] };
            if paths.is_none() {
                *paths = Some(self.add_paths(tree, child, depth + 1)?);
            }
            allowed.extend(paths.clone());
        }
        self.splits.push(Split { subject, paths: start..self.paths.len(), allowed });
        Some(())
    }

    /// Adds the paths through a node that branches on the first member of a group after position `after`.
    /// Child p is taken if that member is at position p, counted from 1, and child 0 if there is none. This
    /// becomes a chain of splits: either a slot is that member, or it is 0 and the later slots decide.
    fn add_next_member(
        &mut self,
        tree: u32,
        group: u32,
        after: u32,
        children: Children,
        depth: usize,
    ) -> Option<()> {
        let (rules, mut members) = (self.rules, Vec::new());
        for (position, &slot) in (1..).zip(&rules.groups[group as usize].slots).skip(after as usize) {
            // A slot with only one value is always 0, and so never a member.
            if rules.slots[slot as usize].size > 1 {
                members
                    .push((slot, self.add_paths(tree, rules.forest.child(children, position), depth + 1)?));
            }
        }
        let end = self.add_paths(tree, rules.forest.child(children, 0), depth + 1)?.end;
        for (slot, paths) in members {
            let mut allowed = vec![paths.clone(); rules.slots[slot as usize].size as usize];
            self.spend(allowed.len())?;
            allowed[0] = paths.end..end;
            self.splits.push(Split { subject: Subject::Slot(slot), paths: paths.start..end, allowed });
        }
        Some(())
    }

    /// Adds the paths through a member choice. A slot's value 0 rules out those of its member.
    fn add_members(&mut self, tree: u32, group: u32, children: Children, depth: usize) -> Option<()> {
        let rules = self.rules;
        let group = &rules.groups[group as usize];
        self.has_choices |= rules.forest.trees[tree as usize].kind == TreeKind::Step;
        let count_values = |position: u32| rules.slots[group.slot_at(position) as usize].size as usize;
        let mut positions: Positions =
            (1..=group.slots.len() as u32).filter(|&position| count_values(position) > 1).collect();
        group.arrange(&mut positions);
        for position in positions {
            let paths = self.add_paths(tree, rules.forest.child(children, position), depth + 1)?;
            if position != 0 {
                let mut allowed = vec![paths.clone(); count_values(position)];
                self.spend(allowed.len())?;
                allowed[0] = paths.end..paths.end;
                self.splits.push(Split { subject: Subject::Slot(group.slot_at(position)), paths, allowed });
            }
        }
        Some(())
    }

    /// Builds the section that begins at path `first`.
    fn build_section(&mut self, first: usize, splits: &[Split]) -> Option<Section> {
        let end = self.paths.len().min(first + SECTION_PATHS);
        let mut by_slot = vec![Vec::new(); self.rules.slots.len()];
        let mut by_group = vec![Vec::new(); self.rules.groups.len()];
        self.spend(by_slot.len() + by_group.len())?;
        for Split { subject, paths, allowed } in splits {
            // A split excludes nothing if it lies outside the section, or its subject has only one value.
            if paths.start.max(first) >= paths.end.min(end) || allowed.len() == 1 {
                continue;
            }
            let bitmaps = match *subject {
                Subject::Slot(slot) => &mut by_slot[slot as usize],
                Subject::GroupSize(group) => &mut by_group[group as usize],
            };
            self.spend(allowed.len())?;
            bitmaps.resize(allowed.len(), Bitmap::ALL);
            for (bitmap, allowed) in bitmaps.iter_mut().zip(allowed) {
                bitmap.remove(first, paths.start..allowed.start);
                bitmap.remove(first, allowed.end..paths.end);
            }
        }
        let mut all = Bitmap::ALL;
        all.remove(first, end..usize::MAX);
        let mut exceptional = all;
        for path in (first..end).filter(|&path| self.paths[path].is_some()) {
            exceptional.remove(first, path..path + 1);
        }
        let columns = self.build_columns(by_slot)?;
        let group_sizes: Vec<_> = (0..).zip(by_group).filter(|(_, bitmaps)| !bitmaps.is_empty()).collect();
        self.column_count += columns.len() + group_sizes.len();
        (self.column_count <= MAX_COLUMNS).then_some(Section { all, exceptional, columns, group_sizes })
    }

    /// Turns the bitmaps of each slot into columns, in the order of the slots' bits.
    fn build_columns(&mut self, mut by_slot: Vec<Vec<Bitmap>>) -> Option<Vec<Column>> {
        let mut columns: Vec<Column> = Vec::new();
        for &slot in self.layout.slot_of_bit.as_flattened() {
            if slot == NO_SLOT || by_slot[slot as usize].is_empty() {
                continue;
            }
            let column =
                Column::new(self.layout.fields[slot as usize], std::mem::take(&mut by_slot[slot as usize]));
            if !columns.last_mut().is_some_and(|last| last.try_merge(&column)) {
                columns.push(column);
            }
        }
        self.spend(columns.iter().map(|column| column.bitmaps.len()).sum())?;
        Some(columns)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, RwLock};

    use super::*;
    use crate::expand::{Expander, StepCounts};
    use crate::rules::{Outcome, PathEntry, StepId, View};
    use crate::search::StateSpace;
    use dscheck_util::hashing::hash;

    const SLOTS: u32 = 40;

    fn random(seed: &mut u64, limit: u32) -> u32 {
        *seed = hash(*seed + 1);
        (*seed >> 32) as u32 % limit
    }

    /// Learns a random subtree below `path`, with every kind of node. Few of its paths are exceptional.
    fn grow(rules: &mut RuleSet, tree: u32, path: &[PathEntry], has_choices: bool, seed: &mut u64) {
        let is_step = rules.forest.trees[tree as usize].kind == TreeKind::Step;
        if path.len() == 3 {
            let leaf = match random(seed, 200) {
                0 => return,
                1 => Leaf::Raised(0),
                2 => Leaf::Outcome(0),
                3..100 if is_step => Leaf::Disabled,
                _ => Leaf::Outcome(1),
            };
            return rules.learn(tree, path, leaf).expect("the path is new");
        }
        let slot = random(seed, SLOTS);
        let observation = match random(seed, 5) {
            0 => Observation::View(slot),
            1 => Observation::Size(0),
            2 => Observation::Next { group: 0, after: slot % 3 },
            _ => Observation::Slot(slot),
        };
        let is_choice = has_choices && is_step && random(seed, 8) == 0;
        let label = if is_choice { -5 } else { i64::from(rules.intern_observation(observation)) };
        for value in 0..5 {
            grow(rules, tree, &[path, &[(label, value)]].concat(), has_choices, seed);
        }
    }

    fn random_rules(trees: u32, has_choices: bool, seed: &mut u64) -> RuleSet {
        let mut rules = RuleSet::default();
        for _ in 0..SLOTS {
            let slot = rules.add_slot(false);
            rules.grow_slot(slot, 1 + random(seed, 5));
            rules.views.push(View { slot, results: vec![1, 0, 1, 2, 0].into() });
        }
        let group = rules.add_group();
        [7, 3, 30, 4].into_iter().for_each(|slot| rules.extend_group(group, slot));
        for slot in 0..2 {
            rules.intern_outcome(Outcome { writes: vec![(slot, 0)].into(), blind_updates: Vec::new() });
        }
        for number in 0..trees {
            let tree = rules.forest.add_tree(if number % 4 == 0 { TreeKind::Always } else { TreeKind::Step });
            grow(&mut rules, tree, &[], has_choices, seed);
        }
        rules
    }

    #[test]
    fn the_index_agrees_with_walks_down_the_trees() {
        let (mut seed, no_goals) = (1, TreeSet::default());
        for (trees, has_choices, max_footprints) in
            [(4, false, 200), (4, true, 0), (60, false, 124), (40, true, 200)]
        {
            let rules = random_rules(trees, has_choices, &mut seed);
            let sizes: Vec<u32> = rules.slots.iter().map(|slot| slot.size).collect();
            let mut space = StateSpace::new(Arc::new(RwLock::new(rules)));
            for _ in 0..1000 {
                space.insert(&Vec::from_iter(sizes.iter().map(|&size| random(&mut seed, size))));
            }
            let (rules, layout) = (space.read_rules(), &space.layout);
            let mut builder = Builder { max_footprints, ..Builder::new(&rules, layout, usize::MAX) };
            let index = builder.build_index(&no_goals).expect("it is small");
            assert_eq!(index.steps.sections.len() > 1, trees > 4);
            let (snapshot, mut enabled) = (space.snapshot(&rules, &no_goals, false), index.new_step_set());
            let [mut counts, mut expected_counts] = [trees as usize; 2].map(StepCounts::new);
            for state in 0..space.store.len() as u32 {
                let (mut expander, mut misses) = (Expander::default(), Vec::new());
                expander.add_new_trees(&snapshot);
                expander.move_to(&snapshot, state);
                expander.refresh_properties(&snapshot, &mut misses);
                expander.refresh_steps(&snapshot, &mut misses);
                let is_plain = !expander.has_exceptional_property(&snapshot, &index)
                    && enabled.find(&snapshot, expander.words());
                assert_eq!(
                    is_plain,
                    misses.is_empty() && expander.violated.is_empty() && !expander.enabled.is_empty()
                );
                if is_plain {
                    let last = random(&mut seed, rules.independence.step_count() as u32) as StepId;
                    let (mut steps, mut expected) = (Vec::new(), Vec::new());
                    expander.select_steps(
                        &rules.independence.sleep_set(last),
                        1,
                        &mut expected_counts,
                        &mut expected,
                    );
                    enabled.select_awake(&rules, last, &mut steps);
                    enabled.count(1, &mut counts);
                    let key = |step: &Step| (step.tree, step.outcome, step.id);
                    assert!(steps.iter().map(key).eq(expected.iter().map(key)));
                }
            }
            enabled.flush_counts(&mut counts);
            assert!(counts.enabled.iter().sum::<u64>() > 500);
            assert_eq!(counts.enabled, expected_counts.enabled);
            assert_eq!(counts.extra_branches, expected_counts.extra_branches);
        }
    }
}
