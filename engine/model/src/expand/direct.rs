//! Direct results as a substitute for missing footprints.
//!
//! When the walk of a tree ends at a gap:
//!
//! 1. If the tree has a direct result for this state, that result is used.
//! 2. Otherwise, if Python has chosen direct runs for the tree, this thread may make a compiled one. That is
//!    an *inline* run. If it gives anything new, such as a value, a `Miss` requests a direct run.
//! 3. Otherwise a `Miss` requests a tracked run.
//!
//! The result of an inline run is not stored. The program only grows, so the run can be repeated when a trace
//! or the state graph needs the steps again, whatever Python has chosen by then.

use dscheck_util::bit_set::BitSet;

use super::{Branch, Expander, Miss, Phase, Snapshot, members, walk};
use crate::compiled::worker::{Reply, Worker};
use crate::rules::{DirectResult, Gap, Leaf, StateKey, StateResults, UNKNOWN_STEP, WalkEnd};
use crate::search::DirectCall;

/// With more slots, most hold 0, so it is faster to find the others by their bits.
const FEW_SLOTS: usize = 128;

/// The subject of a direct run.
#[derive(Clone)]
pub struct DirectRequest {
    pub state: StateKey,
    /// For a step property: the outcome of the step, and the state after it.
    pub step: Option<(u32, StateKey)>,
}

impl Miss {
    pub(super) fn direct(tree: u32, state: &StateKey, step: Option<(u32, StateKey)>) -> Miss {
        Miss { tree, direct: Some(DirectRequest { state: state.clone(), step }), ..Miss::default() }
    }

    pub(crate) fn tracked(snapshot: &Snapshot, gap: Gap, tree: u32, words: &[u64]) -> Miss {
        Miss { gap, tree, values: snapshot.layout.decode(words), ..Miss::default() }
    }
}

/// Makes a thread's inline runs.
#[derive(Default)]
pub struct InlineRunner {
    worker: Worker,
    results: Vec<DirectResult>,
}

impl InlineRunner {
    /// Returns the results of a call in the state of `stored`; none if it needs a query.
    fn run(&mut self, snapshot: &Snapshot, stored: &StateResults, call: DirectCall) -> &[DirectResult] {
        let Some(program) = &snapshot.rules.compiled else { return &[] };
        let is_planned =
            program.runs_inline && !stored.is_sampled && snapshot.rules.direct.is_direct(call.tree);
        self.results.clear();
        let is_final = (is_planned || !snapshot.is_exploring)
            && matches!(self.worker.reply(program, snapshot.rules, call, &mut self.results), Reply::Final(_));
        if is_final { &self.results } else { &[] }
    }
}

fn state_key(snapshot: &Snapshot, words: &[u64]) -> StateKey {
    let layout = snapshot.layout;
    if layout.fields.len() <= FEW_SLOTS {
        return StateKey::new(layout.fields.iter().map(|field| field.get(words)));
    }
    let mut occupied = BitSet::with_capacity(layout.fields.len());
    for (index, &word) in words.iter().enumerate() {
        layout.slots_in(index, word).for_each(|(slot, _)| occupied.insert(slot));
    }
    let slots = (0..).zip(&occupied.words).flat_map(|(index, &bits)| members(index, bits));
    StateKey::from_entries(slots.map(|slot| (slot, layout.fields[slot as usize].get(words))))
}

impl Expander {
    /// Returns the direct results of all trees in the current state, which are loaded at the first call.
    fn direct_results(&self, snapshot: &Snapshot) -> &StateResults {
        self.direct_results.get_or_init(|| snapshot.rules.direct.load(state_key(snapshot, &self.words)))
    }

    /// Takes a tree's result from its direct or inline runs in the current state. Returns false if there are
    /// none.
    fn use_direct_results(&mut self, snapshot: &Snapshot, tree: u32) -> bool {
        self.direct_results(snapshot);
        let stored = self.direct_results.get().expect("they are loaded");
        let mut results: &[DirectResult] = stored.get(tree, None);
        if results.is_empty() {
            let call = DirectCall { tree, state: &stored.state, step: None };
            results = self.compiled.run(snapshot, stored, call);
        }
        match results {
            [] => return false,
            [only] if only.picks.is_empty() => {
                let leaf = only.leaf;
                self.record_leaf(snapshot, tree, leaf);
            }
            results => {
                let branches = results.iter().map(|result| Branch {
                    picks: result.picks.clone(),
                    leaf: result.leaf,
                    step_id: UNKNOWN_STEP,
                });
                self.branches[tree as usize].clear();
                self.branches[tree as usize].extend(branches);
                self.record_branches(tree);
            }
        }
        true
    }

    /// Handles a gap in `tree` by case 1 or 2 of the module comment. Returns false in case 3.
    ///
    /// The walk has already appended its requests for tracked runs, as `misses[first..]`. Cases 1 and 2
    /// remove them, and case 3 leaves them in place.
    #[cold]
    pub(super) fn fill_gap_directly(
        &mut self,
        snapshot: &Snapshot,
        tree: u32,
        misses: &mut Vec<Miss>,
        first: usize,
    ) -> bool {
        let direct = &snapshot.rules.direct;
        let is_known = direct.is_used() && self.use_direct_results(snapshot, tree);
        if !is_known && !direct.is_direct(tree) {
            return false;
        }
        misses.truncate(first);
        if !is_known {
            misses.push(Miss::direct(tree, &self.direct_results(snapshot).state, None));
        }
        true
    }

    /// Returns whether a refinement mapping or another tree of `Phase::Others`, such as a goal or a bound,
    /// may have a direct result in the current state. Call it after `refresh_properties`.
    ///
    /// That clears the stale mark of a tree only if it knows which slots the result depends on. For a direct
    /// result it does not know them, so the mark stays.
    pub(crate) fn has_direct_results(&self) -> bool {
        self.has_stale(Phase::Others)
    }

    /// Returns the direct result of a step property for the step with this outcome that was just taken, or
    /// the request for a direct run; `None` if it needs a tracked run.
    pub(crate) fn resolve_step_property(
        &mut self,
        snapshot: &Snapshot,
        property: u32,
        outcome: u32,
    ) -> Option<Result<Leaf, Miss>> {
        if !snapshot.rules.direct.is_used() {
            return None;
        }
        if let [result, ..] = self.direct_results(snapshot).get(property, Some(outcome)) {
            return Some(Ok(result.leaf));
        }
        let stored = self.direct_results.get().filter(|_| snapshot.rules.direct.is_direct(property))?;
        let after = state_key(snapshot, &self.successor.words);
        let call = DirectCall { tree: property, state: &stored.state, step: Some((outcome, &after)) };
        let leaf = self.compiled.run(snapshot, stored, call).first().map(|result| result.leaf);
        Some(leaf.ok_or_else(|| Miss::direct(property, &stored.state, Some((outcome, after)))))
    }

    /// Evaluates a tree of the refinement mapping on the successor, or returns the request for a run.
    pub(crate) fn map_successor(&self, snapshot: &Snapshot, tree: u32) -> Result<Leaf, Miss> {
        evaluate_predicate(snapshot, tree, &self.successor.words)
    }
}

/// Evaluates a tree without choices on the state in `words`, or returns the request for a run.
#[inline]
pub fn evaluate_predicate(snapshot: &Snapshot, tree: u32, words: &[u64]) -> Result<Leaf, Miss> {
    let gap = match walk(snapshot, snapshot.rules.forest.trees[tree as usize].root, words) {
        WalkEnd::Leaf(leaf) => return Ok(leaf),
        WalkEnd::Gap(gap) => gap,
        WalkEnd::Choice(_) => unreachable!("only steps choose"),
    };
    let direct = &snapshot.rules.direct;
    if direct.is_used() {
        let results = direct.load(state_key(snapshot, words));
        if let Some(result) = results.get(tree, None).first() {
            return Ok(result.leaf);
        }
        if direct.is_direct(tree) {
            return Err(Miss::direct(tree, &results.state, None));
        }
    }
    Err(Miss::tracked(snapshot, gap, tree, words))
}
