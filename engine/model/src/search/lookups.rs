//! Batched lookups of successors in the store.
//!
//! A thread passes each state and its steps to `LookupBatch::take_steps`. The result is a list of
//! `Candidate`s. Threads only read the store, so `new_states` later removes the remaining duplicates and
//! inserts the candidates. If the store lacks a node of a successor's binary tree, the successor is certainly
//! new, and the candidate describes that node instead.
//!
//! Looking up a root misses the CPU cache twice: in the hash index, and at the key. So 64 successors wait,
//! and `look_up` then takes them through three stages, each of which prefetches what the next one reads:
//!
//! 1. Prefetch the bucket of the index. Drop the roots that this thread has looked up recently: they are
//!    stored, or are candidates already.
//! 2. Read the bucket. If it shows that the root is absent, that is a candidate; otherwise prefetch the key.
//! 3. Compare the key.
//!
//! Branches would be mispredicted, so each stage selects its successors by a bit mask of their positions.

use dscheck_util::hashing::hash;
use dscheck_util::interner::Key;

use crate::expand::{
    Expander, MissingRule, MissingUpdate, Snapshot, Step, Successor, Target, edit_few_words, members,
};
use crate::rules::{StepId, UNKNOWN_STEP};
use crate::store::{LeafKey, NEW_NODE, pair, unpair};

/// The number of lookups that are batched to hide memory latency.
pub const LOOKUP_BATCH: usize = u64::BITS as usize;

/// A successor that is not among the states in memory.
#[derive(Clone, Copy, Default)]
pub struct Candidate {
    /// The root, or with `has_new_nodes` an offset in `Successors::new_nodes`.
    pub root: u64,
    /// The number of the state that it is a successor of.
    pub parent: u32,
    /// The orbit size; 1 without symmetry reduction.
    pub orbit_size: u32,
    /// The step that leads to it from its parent; unknown if canonicalization has permuted it.
    pub step: StepId,
    /// Whether the store lacks a node of its tree.
    pub has_new_nodes: bool,
}

/// The successors of a block of states.
#[derive(Default)]
pub struct Successors {
    pub candidates: Vec<Candidate>,
    /// The contents of the tree nodes that the store lacks, from which they are added to it later.
    pub new_nodes: Vec<u64>,
}

/// Successors that have not been looked up yet.
pub struct LookupBatch {
    pub successors: Successors,
    /// The number of entries of `waiting` that are in use.
    len: usize,
    waiting: [Candidate; LOOKUP_BATCH],
    /// A bit for each waiting successor that has new nodes.
    with_new_nodes: u64,
    /// Only if states have two leaves: the words of both, for each waiting successor. Until they are looked
    /// up, the successor has its parent's root.
    leaves: [[LeafKey; 2]; LOOKUP_BATCH],
    /// For the left and the right leaf: a bit for each waiting successor in which it differs from the
    /// parent's.
    changed_leaves: [u64; 2],
}

impl LookupBatch {
    pub fn new(successors: Successors) -> LookupBatch {
        LookupBatch {
            successors,
            len: 0,
            waiting: [Candidate::default(); LOOKUP_BATCH],
            with_new_nodes: 0,
            leaves: [Default::default(); LOOKUP_BATCH],
            changed_leaves: [0; 2],
        }
    }

    /// Adds the successors of the expander's state, which has the number `parent`. Returns false if Python
    /// must first compute one of them; see `Expander::find_missing_rules`.
    #[inline]
    pub fn take_steps(
        &mut self,
        snapshot: &Snapshot,
        expander: &mut Expander,
        parent: u32,
        steps: &[Step],
    ) -> bool {
        if !snapshot.local_trees.is_empty() {
            return self.take_merged_steps(snapshot, expander, parent, steps).is_ok();
        }
        match *expander.words() {
            [word] => self.take_steps_on_words(snapshot, expander, parent, steps, [word]).is_ok(),
            [a, b, c, d] => self.take_steps_on_words(snapshot, expander, parent, steps, [a, b, c, d]).is_ok(),
            _ => {
                for &step in steps {
                    let Ok(target) = expander.apply_outcome(snapshot, step.outcome) else { return false };
                    self.add(snapshot, expander, parent, step, target);
                }
                true
            }
        }
    }

    /// Like `take_steps`, with local steps. A successor is then not the result of one step, and so gets no
    /// sleep set.
    #[inline(never)]
    fn take_merged_steps(
        &mut self,
        snapshot: &Snapshot,
        expander: &mut Expander,
        parent: u32,
        steps: &[Step],
    ) -> Result<(), MissingRule> {
        for &step in steps {
            if let Some(target) = expander.apply_merged(snapshot, step.outcome)? {
                self.add(snapshot, expander, parent, Step { id: UNKNOWN_STEP, ..step }, target);
            }
        }
        Ok(())
    }

    /// Like `take_steps`, for a state of one word or of two leaves, which fits in registers.
    #[inline(never)]
    fn take_steps_on_words<const WORDS: usize>(
        &mut self,
        snapshot: &Snapshot,
        expander: &mut Expander,
        parent: u32,
        steps: &[Step],
        before: [u64; WORDS],
    ) -> Result<(), MissingUpdate> {
        let root = if WORDS == 1 { before[0] } else { expander.tree_root() };
        for step in steps {
            let mut after = before;
            edit_few_words(snapshot, step.outcome, &mut after)?;
            let mut candidate =
                Candidate { root, parent, orbit_size: 1, step: step.id, has_new_nodes: false };
            if let Some(symmetry) = &snapshot.rules.symmetry {
                candidate.orbit_size = expander.canonicalize_words(snapshot, symmetry, &mut after);
                candidate.step = expander.last_step(step.id);
            }
            // The `%` only lets the compiler omit bounds checks.
            let position = self.len % LOOKUP_BATCH;
            let mut is_changed = false;
            if WORDS == 1 {
                (candidate.root, is_changed) = (after[0], after[0] != root);
            }
            // With four words, side 0 is the left leaf and side 1 the right. With one, this loop is empty.
            for side in 0..WORDS / 2 {
                let leaf = [after[2 * side], after[2 * side + 1]];
                let differs = (leaf[0] ^ before[2 * side]) | (leaf[1] ^ before[2 * side + 1]) != 0;
                self.leaves[position][side] = leaf;
                self.changed_leaves[side] |= u64::from(differs) << position;
                is_changed |= differs;
            }
            // A successor that equals its parent is already stored.
            self.push_if(is_changed, snapshot, expander, candidate);
        }
        Ok(())
    }

    /// Adds the successor that the expander has just computed.
    pub fn add(
        &mut self,
        snapshot: &Snapshot,
        expander: &mut Expander,
        parent: u32,
        step: Step,
        target: Target,
    ) {
        if target == Target::Same {
            return;
        }
        let (target, orbit_size) = expander.canonicalize(snapshot, target);
        let root = match target {
            Target::Root(root) => root,
            Target::New => {
                let Successor { words, ids, .. } = expander.successor();
                self.describe_new_nodes(snapshot, self.len, words, ids)
            }
            Target::Same => return,
        };
        let has_new_nodes = target == Target::New;
        let step = expander.last_step(step.id);
        self.push_if(true, snapshot, expander, Candidate { root, parent, orbit_size, step, has_new_nodes });
    }

    /// Appends the new nodes of the successor at `position` to `Successors::new_nodes`. Returns their offset.
    fn describe_new_nodes(
        &mut self,
        snapshot: &Snapshot,
        position: usize,
        words: &[u64],
        ids: &[u32],
    ) -> u64 {
        let offset = self.successors.new_nodes.len();
        snapshot.store.describe_new_nodes(1, words, ids, &mut self.successors.new_nodes);
        self.with_new_nodes |= 1 << position;
        offset as u64
    }

    /// Adds a successor to the waiting ones if `condition` is true, without a branch. Looks up a full batch.
    #[inline(always)]
    fn push_if(
        &mut self,
        condition: bool,
        snapshot: &Snapshot,
        expander: &mut Expander,
        candidate: Candidate,
    ) {
        self.waiting[self.len] = candidate;
        self.len += usize::from(condition);
        if self.len == LOOKUP_BATCH {
            self.look_up(snapshot, expander);
        }
    }

    /// Looks up the waiting successors. Those that are not in memory become candidates.
    #[inline(never)]
    pub fn look_up(&mut self, snapshot: &Snapshot, expander: &mut Expander) {
        if self.changed_leaves != [0; 2] {
            self.look_up_leaves(snapshot);
        }
        // A bit for each waiting successor.
        let all = u64::MAX.checked_shr((LOOKUP_BATCH - std::mem::take(&mut self.len)) as u32).unwrap_or(0);
        // Masks of positions: `unstored` become candidates, `unseen` passed stage 1, and `uncertain` need
        // stage 3.
        let mut unstored = std::mem::take(&mut self.with_new_nodes);
        let (roots, mut hashes, mut unseen) = (snapshot.store.roots(), [0; LOOKUP_BATCH], 0);
        for position in positions(all & !unstored) {
            let root = self.waiting[position].root;
            hashes[position] = hash(root);
            roots.prefetch_index(hashes[position]);
            unseen |= u64::from(!expander.recent_roots.test_and_insert(root, hashes[position])) << position;
        }
        let mut uncertain = 0;
        for position in positions(unseen) {
            uncertain |= u64::from(roots.prefetch_key(hashes[position])) << position;
        }
        // All unseen roots count as absent, until stage 3 finds them in memory (`is_recent`).
        unstored |= unseen;
        for position in positions(uncertain) {
            unstored ^= u64::from(roots.is_recent(self.waiting[position].root, hashes[position])) << position;
        }
        self.successors.candidates.extend(positions(unstored).map(|position| self.waiting[position]));
    }

    /// Completes the roots of successors with two leaves: the id of each changed leaf replaces the parent's.
    /// The leaves are looked up in three stages too: prefetch the bucket; take its first matching id as a
    /// guess, and prefetch that key; compare the key, and do a full lookup if the guess was wrong.
    fn look_up_leaves(&mut self, snapshot: &Snapshot) {
        let changed = std::mem::take(&mut self.changed_leaves);
        let mut hashes = [[0; LOOKUP_BATCH]; 2];
        let mut missing = 0;
        let tables = [0, 1].map(|side| snapshot.store.leaf_table(side));
        for side in 0..2 {
            for position in positions(changed[side]) {
                hashes[side][position] = self.leaves[position][side].hash();
                tables[side].prefetch_index(hashes[side][position]);
            }
        }
        let mut guesses = [[0; LOOKUP_BATCH]; 2];
        for side in 0..2 {
            for position in positions(changed[side]) {
                guesses[side][position] = tables[side].prefetch_guess(hashes[side][position]);
            }
        }
        for side in 0..2 {
            for position in positions(changed[side]) {
                let (key, mut id) = (self.leaves[position][side], guesses[side][position]);
                if tables[side].keys().get(id as usize) != Some(&key) {
                    id = tables[side].find_hashed(key, hashes[side][position]).unwrap_or(NEW_NODE);
                    missing |= u64::from(id == NEW_NODE) << position;
                }
                let (left, right) = unpair(self.waiting[position].root);
                self.waiting[position].root = if side == 0 { pair(id, right) } else { pair(left, id) };
            }
        }
        for position in positions(missing) {
            let (leaves, (left, right)) = (self.leaves[position], unpair(self.waiting[position].root));
            let root =
                self.describe_new_nodes(snapshot, position, leaves.as_flattened(), &[0, 0, left, right]);
            self.waiting[position] = Candidate { root, has_new_nodes: true, ..self.waiting[position] };
        }
    }
}

/// Iterates over the set bits of a mask. The `%` changes nothing, but lets the compiler omit bounds checks.
#[inline]
fn positions(mask: u64) -> impl Iterator<Item = usize> {
    members(0, mask).map(|position| position as usize % LOOKUP_BATCH)
}
