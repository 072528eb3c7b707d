//! Tasks, the units of parallel work, and the queries to Python that they collect.
//!
//! Worker threads do not call Python. When a task, such as "expand states 512 to 1023" or "do walk number 7",
//! lacks something, it adds a query to its `Queries`, looks for more, and returns. There are four kinds of
//! query:
//!
//! * a tracked run of a method, on a state that its tree does not cover;
//! * a direct run;
//! * an entry of a blind update: a slot's new value for an old one, as for `acks.add(1)`;
//! * the steps of an abstract state, for refinement checking.

use std::collections::HashSet;
use std::sync::atomic::{AtomicBool, Ordering};

use dscheck_util::budget::Limits;
use dscheck_util::records::Record;

use super::direct::DirectQueries;
use super::refinement::Refinement;
use super::session::SearchError;
use crate::expand::{Expander, Miss, MissingRule, MissingUpdate, Snapshot};
use crate::rules::{Gap, RuleSet, TreeKind};
use crate::symmetry::Symmetry;

/// With this many misses, a task stops looking for more and waits for the replies.
const MAX_MISSES: usize = 256;
/// The same for entries of blind updates, which are answered in bulk.
const MAX_MISSING_UPDATES: usize = 8192;
/// The same for direct runs.
const MAX_DIRECT_RUNS: usize = 65536;

/// The queries that Python must answer before a task can continue.
#[derive(Default)]
pub struct Queries {
    pub misses: Vec<Miss>,
    /// The missing entries of blind updates, as (update, old value) pairs.
    pub updates: Vec<(u32, u32)>,
    /// The words of abstract states whose steps are not known yet.
    pub abstract_states: Vec<Vec<u64>>,
    /// `serialize` leaves these out.
    pub direct: DirectQueries,
    /// The positions in the trees that `misses` will fill. One run serves all states that stop at the same
    /// one.
    seen_gaps: HashSet<Gap>,
    seen_updates: HashSet<(u32, u32)>,
}

impl Queries {
    pub fn is_empty(&self) -> bool {
        self.misses.is_empty()
            && self.updates.is_empty()
            && self.abstract_states.is_empty()
            && self.direct.is_empty()
    }

    /// Returns whether a task should stop looking for more queries.
    pub(crate) fn is_full(&self) -> bool {
        self.misses.len() + self.abstract_states.len() >= MAX_MISSES
            || self.updates.len() >= MAX_MISSING_UPDATES
            || self.direct.run_count >= MAX_DIRECT_RUNS
    }

    /// Moves `misses` into the queries, skipping duplicates. A `Miss` with the field `direct` stands for a
    /// direct run.
    pub fn add(&mut self, misses: &mut Vec<Miss>) {
        for miss in misses.drain(..) {
            if let Some(request) = miss.direct {
                self.direct.add(miss.tree, request);
            } else if self.seen_gaps.insert(miss.gap) {
                self.misses.push(miss);
            }
        }
    }

    pub(crate) fn add_update(&mut self, missing: MissingUpdate) {
        let entry = (missing.update_id, missing.before);
        if self.seen_updates.insert(entry) {
            self.updates.push(entry);
        }
    }

    pub(crate) fn add_missing(&mut self, missing: MissingRule) {
        match missing {
            MissingRule::Footprint(miss) => self.add(&mut vec![miss]),
            MissingRule::Update(update) => self.add_update(update),
        }
    }

    /// Handles the misses of the trees that check symmetry.
    ///
    /// The engine fills their gaps without Python, by comparing the results of a method's trees under
    /// permutations of the nodes. But the comparison may reach a gap in one of those, or a missing entry of a
    /// blind update. That then becomes a query in place of the check.
    ///
    /// `abstract_symmetry` is the symmetry of the abstract model, if there is one. Fails if the checks cost
    /// more than they save in a search that has covered `states`, as happens when steps read the state of all
    /// nodes.
    pub(crate) fn resolve_symmetry_checks(
        &mut self,
        rules: &mut RuleSet,
        abstract_symmetry: Option<&Symmetry>,
        states: u64,
    ) -> Result<(), SearchError> {
        let Some(symmetry) = &rules.symmetry else { return Ok(()) };
        // Each state that was covered allows two more comparisons.
        let limit = symmetry.max_comparisons.map_or(u64::MAX, |max_comparisons| max_comparisons + 2 * states);
        let is_symmetry_check = |miss: &Miss| {
            matches!(
                rules.forest.trees[miss.tree as usize].kind,
                TreeKind::StepSymmetry(_) | TreeKind::PropertySymmetry(_)
            )
        };
        let (checks, others): (Vec<Miss>, Vec<Miss>) = self.misses.drain(..).partition(is_symmetry_check);
        self.misses = others;
        for miss in checks {
            if let Err(missing) = rules.learn_symmetry_check(miss.tree, &miss.values, abstract_symmetry) {
                self.add_missing(missing);
            }
            if rules.symmetry.as_ref().is_some_and(|symmetry| symmetry.comparisons > limit) {
                return Err(SearchError::Failure(
                    "it takes longer to compare nodes than to visit all states".into(),
                ));
            }
        }
        Ok(())
    }

    pub(crate) fn serialize(&mut self, record: &mut Record) {
        record.serialize_list(&mut self.misses, |miss, record| {
            for number in [&mut miss.gap.node, &mut miss.gap.value, &mut miss.tree] {
                record.serialize_number(number);
            }
            record.serialize_numbers(&mut miss.picks);
            record.serialize_numbers(&mut miss.values);
        });
        record.serialize_list(&mut self.updates, |(update_id, before), record| {
            record.serialize_number(update_id);
            record.serialize_number(before);
        });
        record.serialize_list(&mut self.abstract_states, |words, record| record.serialize_numbers(words));
        self.seen_gaps = self.misses.iter().map(|miss| miss.gap).collect();
    }

    /// Takes the queries of some tasks, up to the first that has a finding.
    pub(crate) fn take_from(tasks: &mut [impl Task]) -> Queries {
        let mut queries = Queries::default();
        for task in tasks {
            if task.has_queries() {
                queries.merge(task.take_queries());
            }
            if task.has_finding() {
                break;
            }
        }
        queries
    }

    /// Drops the runs that Python has made since they were requested. The gaps must be those of a `Cursor`.
    pub(crate) fn drop_answered(&mut self, rules: &RuleSet) {
        self.misses.retain(|miss| rules.forest.is_open(miss.gap));
        self.direct.drop_answered(&rules.direct);
    }

    /// Appends the queries of a later task.
    pub fn merge(&mut self, mut later: Queries) {
        self.add(&mut later.misses);
        self.updates.append(&mut later.updates);
        self.direct.merge(later.direct);
        self.abstract_states.append(&mut later.abstract_states);
    }
}

/// The shared inputs of all tasks in a round.
pub struct Context<'a> {
    pub snapshot: &'a Snapshot<'a>,
    pub refinement: Option<&'a Refinement>,
    /// Set when all threads must stop, because of a limit or a signal.
    pub stop: &'a AtomicBool,
    pub limits: Limits,
    pub check_deadlock: bool,
}

/// Reading the clock costs as much as a few tree walks, so it is read about once per this many trees.
const TREES_PER_CLOCK_READ: usize = 4096;

impl Context<'_> {
    /// Returns whether transitions are checked too: for refinement, or for a property of steps.
    #[inline]
    pub(crate) fn checks_steps(&self) -> bool {
        self.refinement.is_some() || !self.snapshot.affected.step_properties.is_empty()
    }

    /// Returns whether to stop before this state. The more trees a model has, the more often the deadline is
    /// checked.
    #[inline]
    pub fn should_stop(&self, state: u32) -> bool {
        // The clock is read at each state whose number is a multiple of `interval`: with 100 trees, that is
        // 4096 / 64 = 64. The interval is a power of two, so a mask tests for its multiples. With very many
        // trees it is 0, and the clock is read at every state.
        let interval = TREES_PER_CLOCK_READ >> (self.snapshot.rules.forest.trees.len() + 1).ilog2();
        // An inline run may take milliseconds.
        let is_due =
            state as usize & interval.saturating_sub(1) == 0 || self.snapshot.rules.compiled.is_some();
        // Any write, even of the same value, would take the flag from the caches of all other cores.
        if is_due && self.limits.is_expired() {
            self.stop.store(true, Ordering::Relaxed);
        }
        self.stop.load(Ordering::Relaxed)
    }
}

/// A resumable unit of work.
pub trait Task: Send {
    /// Whether the task needs the words of successors, and not only their roots.
    const NEEDS_WORDS: bool;
    /// See `Snapshot::is_exploring`.
    const IS_EXPLORING: bool = false;
    /// Works until the task is done, is blocked on queries, or must stop.
    fn advance(&mut self, context: &Context, expander: &mut Expander);
    fn is_pending(&self) -> bool;
    /// Estimates the number of states that `advance` could evaluate with a `BitmapIndex`, which takes time to
    /// build.
    fn indexable_states(&self) -> usize {
        0
    }
    /// Returns whether the task has found a violation, which makes all later tasks unnecessary.
    fn has_finding(&self) -> bool;
    /// Returns false only if `take_queries` would give none.
    fn has_queries(&self) -> bool {
        true
    }
    fn take_queries(&mut self) -> Queries;
    /// Starts over, because the bit layout of states has changed.
    fn restart(&mut self);
}
