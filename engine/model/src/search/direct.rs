//! Queries for direct runs, and the choice between them and tracked runs.
//!
//! A direct run suits a method that reads so much that its footprints are seldom reused, such as an invariant
//! over all logs. After each round, `Session::plan` lets Python choose the *direct trees*, whose misses get
//! direct runs from then on. `Session::answer_direct` has Python make those runs, grouped by state so that
//! each state is decoded once. The tasks find the results in the next round.

use std::collections::BTreeMap;
use std::hash::{Hash, Hasher};

use dscheck_util::hashing::{FastMap, FxHasher};
use dscheck_util::records::Record;

use super::session::{SearchError, Session};
use super::task::Queries;
use crate::expand::DirectRequest;
use crate::rules::{DirectResult, DirectTable, Leaf, Picks, StateKey, TreeKind};

/// The number of runs that Python makes between two checks of the limits and signals.
const RUNS_PER_POLL: usize = 2048;

/// The direct runs to make on one state.
#[derive(Clone, Default)]
pub struct DirectQuery {
    pub state: StateKey,
    /// The steps and predicates to run.
    pub trees: Vec<u32>,
    /// The step properties to run, as (outcome of the step, tree of the property, state after the step).
    pub steps: Vec<(u32, u32, StateKey)>,
}

/// One run of a query, with all its choices.
#[derive(Clone, Copy)]
pub struct DirectCall<'a> {
    pub tree: u32,
    pub state: &'a StateKey,
    /// For a step property: the outcome of the step, and the state after it.
    pub step: Option<(u32, &'a StateKey)>,
}

impl DirectCall<'_> {
    pub fn result(&self, picks: Picks, leaf: Leaf) -> DirectResult {
        DirectResult { tree: self.tree, step: self.step.map(|(outcome, _)| outcome), picks, leaf }
    }
}

impl DirectQuery {
    pub fn run_count(&self) -> usize {
        self.trees.len() + self.steps.len()
    }

    pub fn calls(&self) -> impl Iterator<Item = DirectCall<'_>> {
        let call = |tree, step| DirectCall { tree, state: &self.state, step };
        let on_steps =
            self.steps.iter().map(move |(outcome, tree, after)| call(*tree, Some((*outcome, after))));
        self.trees.iter().map(move |&tree| call(tree, None)).chain(on_steps)
    }
}

/// Python's choice of how to answer the misses of a round.
pub struct Plan {
    /// For each miss, whether it gets a tracked run. The others must belong to direct trees.
    pub is_tracked: Vec<bool>,
    /// The trees whose misses get direct runs from now on.
    pub direct_trees: Vec<u32>,
}

/// The direct part of a round's queries.
#[derive(Default)]
pub struct DirectQueries {
    /// In order of first request. Until `deduplicate`, a state may have several.
    queries: Vec<DirectQuery>,
    /// The number of requested runs, including duplicates.
    pub run_count: usize,
    /// The new set of direct trees, if it changes in this round.
    new_trees: Option<Vec<u32>>,
}

impl DirectQueries {
    pub fn is_empty(&self) -> bool {
        self.queries.is_empty() && self.new_trees.is_none()
    }

    pub fn add(&mut self, tree: u32, request: DirectRequest) {
        self.run_count += 1;
        if self.queries.last().is_none_or(|last| last.state != request.state) {
            self.queries.push(DirectQuery { state: request.state, ..DirectQuery::default() });
        }
        let query = self.queries.last_mut().expect("the state has a query");
        match request.step {
            None => query.trees.push(tree),
            Some((outcome, after)) => query.steps.push((outcome, tree, after)),
        }
    }

    /// Appends the queries of a later task.
    pub fn merge(&mut self, mut later: DirectQueries) {
        self.run_count += later.run_count;
        self.queries.append(&mut later.queries);
    }

    pub fn drop_answered(&mut self, table: &DirectTable) {
        for query in &mut self.queries {
            let known = table.load(query.state.clone());
            query.trees.retain(|&tree| known.get(tree, None).is_empty());
            query.steps.retain(|&(outcome, tree, _)| known.get(tree, Some(outcome)).is_empty());
        }
    }

    fn deduplicate(&mut self) {
        let mut firsts: FastMap<&StateKey, usize> = FastMap::default();
        let mut repeated = Vec::new();
        for (position, query) in self.queries.iter().enumerate() {
            let first = *firsts.entry(&query.state).or_insert(position);
            repeated.extend((first < position).then_some((first, position)));
        }
        drop(firsts);
        for (first, position) in repeated {
            let mut later = std::mem::take(&mut self.queries[position]);
            self.queries[first].trees.append(&mut later.trees);
            self.queries[first].steps.append(&mut later.steps);
        }
        self.queries.retain(|query| query.run_count() > 0);
        for query in &mut self.queries {
            query.trees.sort_unstable();
            query.trees.dedup();
            query.steps.sort_unstable();
            query.steps.dedup();
        }
    }

    pub(crate) fn serialize(&mut self, record: &mut Record) {
        let mut changes_trees = self.new_trees.is_some();
        record.serialize_number(&mut changes_trees);
        if changes_trees {
            record.serialize_numbers(self.new_trees.get_or_insert_default());
        }
        record.serialize_list(&mut self.queries, |query, record| {
            serialize_state(&mut query.state, record);
            record.serialize_numbers(&mut query.trees);
            record.serialize_list(&mut query.steps, |(outcome, tree, after), record| {
                record.serialize_number(outcome);
                record.serialize_number(tree);
                serialize_state(after, record);
            });
        });
    }
}

fn serialize_state(state: &mut StateKey, record: &mut Record) {
    let mut bytes = state.0.to_vec();
    record.serialize_bytes(&mut bytes);
    if record.is_reading() {
        *state = StateKey(bytes.into());
    }
}

impl Session<'_> {
    /// Has Python choose the direct trees, and drops the misses that it leaves to direct runs. The tasks
    /// request those again in their next round.
    ///
    /// The choice becomes part of the queries, so that a resumed search replays it without choosing again.
    pub(super) fn plan(&mut self, queries: &mut Queries) -> Result<(), SearchError> {
        let missed: Vec<u32> = queries.misses.iter().map(|miss| miss.tree).collect();
        let Some(mut plan) = self.host.plan(self.window_end, missed)? else { return Ok(()) };
        let mut is_tracked = plan.is_tracked.into_iter();
        queries.misses.retain(|_| is_tracked.next() != Some(false));
        plan.direct_trees.sort(); // the stable sort is faster, since each method's trees are in order
        let is_new = plan.direct_trees != self.space.read_rules().direct.trees;
        queries.direct.new_trees = is_new.then_some(plan.direct_trees);
        Ok(())
    }

    /// Has Python make the direct runs, and stores their results.
    pub(super) fn answer_direct(&mut self, direct: &mut DirectQueries) -> Result<(), SearchError> {
        if let Some(trees) = &direct.new_trees {
            self.space.rules.write().expect("rules are not poisoned").set_direct_trees(trees);
        }
        direct.deduplicate();
        let mut rest = direct.queries.as_slice();
        while !rest.is_empty() {
            // A batch ends with the query that completes `RUNS_PER_POLL` runs.
            let mut runs = 0;
            let is_last = |query: &DirectQuery| {
                runs += query.run_count();
                runs >= RUNS_PER_POLL
            };
            let (batch, later) =
                rest.split_at(rest.iter().position(is_last).map_or(rest.len(), |last| last + 1));
            let results = self.host.run_directly(batch)?;
            self.store_direct_results(batch, &results).map_err(|error| SearchError::Failure(error.into()))?;
            self.poll()?;
            rest = later;
        }
        Ok(())
    }

    /// Stores the results of each query. If there is a journal, also records a digest of the results of each
    /// tree, by which a resumed search detects a changed model.
    fn store_direct_results(
        &self,
        batch: &[DirectQuery],
        results: &[Vec<DirectResult>],
    ) -> Result<(), String> {
        let mut rules = self.space.rules.write().expect("rules are not poisoned");
        let mut hashers: BTreeMap<u32, FxHasher> = BTreeMap::new();
        for (query, results) in batch.iter().zip(results) {
            for result in results {
                let is_step = rules.forest.trees[result.tree as usize].kind == TreeKind::Step;
                // An outcome that is in `step_outcomes` has been checked and marked already.
                if matches!(result.leaf, Leaf::Outcome(id) if !(is_step && rules.step_outcomes.contains(id)))
                {
                    rules.check_leaf(result.tree, result.leaf)?;
                    rules.mark_used(result.tree, result.leaf);
                }
                if rules.digests.is_some() {
                    let outcome = rules.outcome_of(result.tree, result.leaf);
                    (&result.picks, result.leaf, outcome).hash(hashers.entry(result.tree).or_default());
                }
            }
            if !results.is_empty() {
                rules.direct.add(&query.state, results);
            }
        }
        if let Some(digests) = &mut rules.digests {
            digests.extend(hashers.into_iter().map(|(tree, hasher)| (tree, hasher.finish())));
        }
        Ok(())
    }
}
