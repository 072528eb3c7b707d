//! One random walk. It follows its script as far as that is possible, and then takes random steps.
//!
//! A walk that needs a query is `Blocked`. It must be able to resume there, so it is a state machine:
//!
//! ```text
//! Start -> (CheckState <-> TakeStep) -> CheckLiveness -> Done
//! ```
//!
//! * `CheckState` checks the properties of the state, and chooses a step. If the state exceeds a bound, the
//!   walk goes back one step and chooses again.
//! * `TakeStep` checks that step against the refinement and the step properties, and takes it.
//! * `CheckLiveness` follows when no step is left or the walk is long enough, if a liveness property may be
//!   violated.
//!
//! A violation ends the walk at once, and sets `Walker::counterexample`.

use dscheck_util::hashing::{FastSet, hash};

use super::corpus::{Discovery, FeatureExtractor, NewFeature};
use super::evaluation::{Blocked, apply, evaluate, list_enabled_steps};
use super::path::{Counterexample, Path, Violation, WalkStep};
use super::property::LivenessProperty;
use super::scheduler::Scheduler;
use super::simulation::RandomWalks;
use super::subgraph::Subgraph;
use super::summary::Summary;
use crate::expand::{Expander, Snapshot, Target, TreeSet};
use crate::layout::Layout;
use crate::rules::TreeDescriptions;
use crate::search::report::Finding;
use crate::search::task::{Context, Queries, Task};
use crate::search::violations;

/// A walk ends after this many of its steps have led beyond a bound.
const MAX_PRUNED: u64 = 32;
/// The state number in findings: walks store no states.
const NOT_STORED: u32 = 0;

/// Everything that determines a walk.
#[derive(Clone)]
pub struct WalkPlan {
    pub number: u64,
    /// A step of the script that is disabled is replaced by a similar one, or skipped.
    pub script: Path,
    /// Chooses the steps after the script. Without one, the walk ends there.
    pub scheduler: Option<Scheduler>,
    /// The most steps of the walk.
    pub length: usize,
    pub checks_liveness: bool,
    /// The most states to search for the goal of a `Recoverable` property, from the last state of the walk.
    pub goal_search_states: usize,
}

/// The next thing that a walker does. A stage that is blocked is repeated.
#[derive(Default)]
enum Stage {
    #[default]
    Start,
    CheckState,
    TakeStep(WalkStep),
    CheckLiveness(Box<Subgraph>),
    Done,
}

/// The progress of a walk. It is discarded if the bit layout of states changes, and the walk then starts
/// over.
#[derive(Default)]
struct WalkProgress {
    stage: Stage,
    scheduler: Option<Scheduler>,
    path: Path,
    /// The number of steps of the script that were taken or skipped.
    script_steps: usize,
    /// The current state, and the one before it.
    words: Vec<u64>,
    previous_words: Vec<u64>,
    /// A hash of the current state that does not depend on the layout. When a slot changes, the hashes of
    /// (slot, old value) and (slot, new value) are both XORed into it. Intermediate values cancel out, so it
    /// does not depend on the path either. The initial state counts as a change from all zeros.
    fingerprint: u64,
    /// The fingerprints of the states of the walk.
    visited: FastSet<u64>,
    /// The random steps from the current state that have not been tried, with their weights, once computed.
    candidates: Vec<(WalkStep, f64)>,
    has_candidates: bool,
    /// The tree of each step that was tried, including those that changed nothing or left a bound.
    taken: Vec<u32>,
    /// The number of steps that led beyond a bound.
    pruned: u64,
    /// Whether the walk has reached a state without enabled steps.
    is_terminal: bool,
    /// Whether the walk has repeated a state, or could have stayed in one, where a liveness property still
    /// waits for its goal.
    may_be_lasso: bool,
    extractor: FeatureExtractor,
    /// The features of its steps that are not in the corpus.
    features: Vec<NewFeature>,
}

pub struct Walker<'a> {
    walks: &'a RandomWalks,
    pub plan: WalkPlan,
    progress: WalkProgress,
    /// The trees of the `@sometimes` properties that some state of the walk satisfies.
    pub satisfied: Vec<u32>,
    pub counterexample: Option<Counterexample>,
    /// The number of states that were evaluated, as a measure of its cost.
    pub evaluated_states: u64,
    queries: Queries,
}

impl Task for Walker<'_> {
    const NEEDS_WORDS: bool = true;
    const IS_EXPLORING: bool = true;

    fn advance(&mut self, context: &Context, expander: &mut Expander) {
        let _ = self.run(context, expander); // a blocked walker stays pending
    }

    fn is_pending(&self) -> bool {
        !matches!(self.progress.stage, Stage::Done)
    }

    fn has_finding(&self) -> bool {
        self.counterexample.is_some()
    }

    fn take_queries(&mut self) -> Queries {
        std::mem::take(&mut self.queries)
    }

    fn restart(&mut self) {
        if self.is_pending() {
            self.progress = WalkProgress::default();
        }
    }
}

impl<'a> Walker<'a> {
    pub fn new(walks: &'a RandomWalks, plan: WalkPlan) -> Walker<'a> {
        Walker {
            walks,
            plan,
            progress: WalkProgress::default(),
            satisfied: Vec::new(),
            counterexample: None,
            evaluated_states: 0,
            queries: Queries::default(),
        }
    }

    /// Adds the counts of the walk so far.
    pub(crate) fn add_to(self, summary: &mut Summary) {
        let WalkProgress { path, visited, taken, pruned, is_terminal, features, .. } = self.progress;
        // A walk that was stopped before it checked its first state does not count.
        summary.walks += u64::from(!visited.is_empty() || pruned > 0);
        summary.depth = summary.depth.max(path.steps.len() as u64);
        summary.tally.pruned += pruned;
        summary.tally.terminal += u64::from(is_terminal);
        taken.into_iter().for_each(|tree| summary.tally.count_transition(tree, 1));
        visited.into_iter().for_each(|fingerprint| summary.states.add(fingerprint));
        if !features.is_empty() {
            summary.add_discovery(Discovery { walk: self.plan.number, path, features });
        }
    }

    fn liveness_properties(&self) -> &'a [LivenessProperty] {
        if self.plan.checks_liveness { &self.walks.liveness } else { &[] }
    }

    fn run(&mut self, context: &Context, expander: &mut Expander) -> Result<(), Blocked> {
        if matches!(self.progress.stage, Stage::TakeStep(_)) {
            // Other walks have used the expander since this one was blocked.
            self.evaluate_state(context, expander)?;
        }
        loop {
            if context.should_stop(self.progress.taken.len() as u32) {
                return Err(Blocked);
            }
            self.progress.stage = match &mut self.progress.stage {
                Stage::Start => self.start(context.snapshot.layout),
                Stage::CheckState => self.check_state(context, expander)?,
                &mut Stage::TakeStep(step) => self.take_step(context, expander, step)?,
                Stage::CheckLiveness(subgraph) => {
                    let properties = &self.walks.liveness;
                    self.counterexample = subgraph.check(context, expander, properties, &mut self.queries)?;
                    self.evaluated_states += subgraph.state_count() as u64;
                    Stage::Done
                }
                Stage::Done => return Ok(()),
            };
        }
    }

    fn start(&mut self, layout: &Layout) -> Stage {
        let progress = &mut self.progress;
        progress.scheduler = self.plan.scheduler.clone();
        progress.path.initial = self.plan.script.initial;
        progress.previous_words = vec![0; layout.words];
        progress.words = self.walks.encode_initial(layout, progress.path.initial);
        Stage::CheckState
    }

    fn evaluate_state(&mut self, context: &Context, expander: &mut Expander) -> Result<(), Blocked> {
        evaluate(context.snapshot, expander, &self.progress.words, self.needs_steps(), &mut self.queries)
    }

    fn is_at_length_limit(&self) -> bool {
        self.progress.path.steps.len() >= self.plan.length
    }

    /// A guided walk evaluates the steps even in its last state, to see whether it is stuck.
    fn needs_steps(&self) -> bool {
        self.walks.is_guided || !self.is_at_length_limit()
    }

    fn check_state(&mut self, context: &Context, expander: &mut Expander) -> Result<Stage, Blocked> {
        self.evaluate_state(context, expander)?;
        self.record_satisfied(&expander.goals);
        // The properties come before the bounds, so a violation counts even in a state beyond a bound.
        let mut finding = violations::check_properties(context, expander, NOT_STORED);
        if finding.is_none() && self.progress.path.steps.is_empty() {
            finding = violations::check_initial_state(context, expander, NOT_STORED);
        }
        if finding.is_none() && !expander.exceeded_bounds.is_empty() {
            return Ok(self.undo_step());
        }
        if finding.is_none() && self.needs_steps() && expander.enabled.is_empty() {
            self.progress.is_terminal = true;
            finding = violations::check_deadlock(context, expander, NOT_STORED);
            if !context.check_deadlock {
                self.record_satisfied(&expander.failed_terminals);
            }
        }
        if let Some(finding) = finding {
            self.record_state(context.snapshot);
            return Ok(self.report(finding));
        }
        // The check of liveness is costly, so it runs only if the walk may contain a counterexample. A lasso
        // needs a state in which a goal is unmet, and a way to keep it unmet forever. Either the walk has
        // returned to this state, or a run may stay here, because no fair step forces it to leave. This test
        // only selects the walks: `CheckLiveness` decides whether there is a fair lasso.
        let has_unmet_goal = !self.progress.may_be_lasso
            && self.liveness_properties().iter().any(|property| property.may_fail_by_staying(expander));
        let can_stay = has_unmet_goal && !self.has_fair_step(context.snapshot, expander)?;
        let is_repeated = self.record_state(context.snapshot);
        self.progress.may_be_lasso |= can_stay || (has_unmet_goal && is_repeated);
        self.progress.has_candidates = false;
        Ok(self.choose_step(context.snapshot, expander))
    }

    fn record_satisfied(&mut self, trees: &TreeSet) {
        for tree in std::iter::successors(trees.first_from(0), |tree| trees.first_from(tree + 1)) {
            if !self.satisfied.contains(&tree) {
                self.satisfied.push(tree);
            }
        }
    }

    /// Returns from a state beyond a bound to the previous one, or ends the walk if there is none.
    ///
    /// The previous state is checked again, and all its steps are candidates again. So the same step may be
    /// drawn once more, and `MAX_PRUNED` ends such repetition.
    fn undo_step(&mut self) -> Stage {
        let progress = &mut self.progress;
        progress.pruned += 1;
        progress.words.clone_from(&progress.previous_words);
        if progress.path.steps.pop().is_some() { Stage::CheckState } else { Stage::Done }
    }

    /// Records the fingerprint of the current state, and the features of the step to it. Returns whether the
    /// walk has been there before.
    fn record_state(&mut self, snapshot: &Snapshot) -> bool {
        self.evaluated_states += 1;
        let (progress, corpus) = (&mut self.progress, &self.walks.corpus);
        let depth = progress.path.steps.len();
        let mut changes = 0;
        let hash_slot = |slot: u32, value: u32| hash(u64::from(slot) << 32 | u64::from(value));
        for (word, (before, after)) in progress.previous_words.iter().zip(&progress.words).enumerate() {
            for (slot, field) in snapshot.layout.slots_in(word, before ^ after) {
                let written = hash_slot(slot, field.get(&progress.words));
                changes ^= written ^ hash_slot(slot, field.get(&progress.previous_words));
            }
        }
        progress.fingerprint ^= changes;
        let is_repeated = !progress.visited.insert(progress.fingerprint);
        if is_repeated {
            // With the same priorities, the walk would probably go round the same cycle again.
            progress.scheduler.iter_mut().for_each(Scheduler::change_priorities);
        } else if let Some(step) = progress.path.steps.last() {
            let method = snapshot.rules.descriptions.signature(step.tree).method;
            progress.features.extend(corpus.find_new(progress.extractor.add_step(method, changes), depth));
        }
        is_repeated
    }

    /// Returns whether a fair step changes the current state.
    fn has_fair_step(&mut self, snapshot: &Snapshot, expander: &mut Expander) -> Result<bool, Blocked> {
        for step in list_enabled_steps(expander) {
            if snapshot.rules.descriptions.is_fair(step.tree)
                && apply(snapshot, expander, step, &mut self.queries)? != Target::Same
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Chooses a step from the current state that has not been tried yet, or ends the walk.
    fn choose_step(&mut self, snapshot: &Snapshot, expander: &mut Expander) -> Stage {
        let trees = &snapshot.rules.descriptions;
        if !self.is_at_length_limit() && self.progress.pruned < MAX_PRUNED {
            let step = self.follow_script(trees, expander).or_else(|| self.draw_step(trees, expander));
            if let Some(step) = step {
                return Stage::TakeStep(step);
            }
        }
        self.end_walk(snapshot, expander)
    }

    /// Ends the walk. Liveness needs a check if the goal of a `Recoverable` property is unmet in the last
    /// state, if the walk may be a lasso, or if a finite path (a bad prefix) can violate some formula.
    fn end_walk(&self, snapshot: &Snapshot, expander: &Expander) -> Stage {
        let unmet_goals: Vec<u32> =
            self.liveness_properties().iter().filter_map(|property| property.unmet_goal(expander)).collect();
        let checks_walk = self.progress.may_be_lasso
            || self.liveness_properties().iter().any(LivenessProperty::may_have_bad_prefix);
        if unmet_goals.is_empty() && !checks_walk {
            return Stage::Done;
        }
        let path = &self.progress.path;
        let states = self.walks.list_states(snapshot, path);
        let mut subgraph = Subgraph::new(path.initial, &states, checks_walk);
        subgraph.search_for(unmet_goals, &self.progress.words, self.plan.goal_search_states);
        Stage::CheckLiveness(Box::new(subgraph))
    }

    /// Returns the next step of the script that is enabled, or a similar one.
    fn follow_script(&mut self, trees: &TreeDescriptions, expander: &Expander) -> Option<WalkStep> {
        while let Some(&wanted) = self.plan.script.steps.get(self.progress.script_steps) {
            self.progress.script_steps += 1;
            if let Some(step) = find_similar_step(trees, expander, wanted) {
                return Some(step);
            }
        }
        None
    }

    /// Returns a random step that has not been tried from this state yet.
    fn draw_step(&mut self, trees: &TreeDescriptions, expander: &Expander) -> Option<WalkStep> {
        let WalkProgress { scheduler, candidates, has_candidates, path, .. } = &mut self.progress;
        let scheduler = scheduler.as_mut()?;
        if !*has_candidates {
            *has_candidates = true;
            candidates.clear();
            expander.for_each_step(|step| candidates.push((step.into(), 0.0)));
            scheduler.weigh(trees, path.steps.len(), candidates);
        }
        scheduler.take(candidates)
    }

    /// Checks and takes a step. If it changes nothing, another one is chosen.
    fn take_step(
        &mut self,
        context: &Context,
        expander: &mut Expander,
        step: WalkStep,
    ) -> Result<Stage, Blocked> {
        let snapshot = context.snapshot;
        let target = apply(snapshot, expander, step, &mut self.queries)?;
        let from = context.refinement.map(|refinement| refinement.abstract_state(snapshot, expander));
        let checked = violations::check_step(
            context,
            expander,
            from.as_ref(),
            (step.outcome, target),
            &mut self.queries,
        )
        .ok_or(Blocked)?;
        let progress = &mut self.progress;
        progress.taken.push(step.tree);
        if checked.is_ok() && target == Target::Same {
            return Ok(self.choose_step(snapshot, expander));
        }
        progress.path.steps.push(step);
        if let Err(violation) = checked {
            let picks = expander.picks_of(step.tree, step.branch);
            return Ok(self.report(violation.into_finding(context, expander, NOT_STORED, step.tree, picks)));
        }
        if let Some(scheduler) = &mut progress.scheduler {
            let signature = snapshot.rules.descriptions.signature(step.tree);
            scheduler.record(signature, progress.path.steps.len(), &expander.enabled);
        }
        std::mem::swap(&mut progress.words, &mut progress.previous_words);
        progress.words.clone_from(&expander.successor().words);
        Ok(Stage::CheckState)
    }

    fn report(&mut self, finding: Finding) -> Stage {
        let path = self.progress.path.clone();
        self.counterexample = Some(Counterexample { path, violation: Violation::Safety(finding) });
        Stage::Done
    }
}

/// Returns the enabled step that is most like `wanted`, if any has the same method and nodes.
///
/// Removing a step from a script often changes later messages, whose deliveries are then other trees. For
/// example, the delivery of `Vote(term=2)` from s1 to s2 may have to stand in for that of `Vote(term=3)`.
/// Among such steps, the same tree is preferred, then the same writes, and then the same branch.
fn find_similar_step(trees: &TreeDescriptions, expander: &Expander, wanted: WalkStep) -> Option<WalkStep> {
    let similarity = |step: WalkStep| {
        (step.tree == wanted.tree, step.outcome == wanted.outcome, step.branch == wanted.branch)
    };
    let (signature, mut best) = (trees.signature(wanted.tree), None);
    expander.for_each_step(|step| {
        if trees.signature(step.tree) == signature
            && best.is_none_or(|best| similarity(step.into()) > similarity(best))
        {
            best = Some(step.into());
        }
    });
    best
}
