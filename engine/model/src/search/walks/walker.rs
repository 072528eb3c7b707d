//! One random walk. It repeats its prefix, follows its script as far as that is possible, and then takes
//! random steps.
//!
//! A walk that needs a query is `Blocked`. It must be able to resume there, so it is a state machine:
//!
//! ```text
//! Start -> CheckState -> Choose -> Evaluate -> TakeBranch -> CheckState ...
//!                        Choose -> End -> CheckLiveness -> Done
//! ```
//!
//! `Choose` draws a candidate, `Evaluate` computes its branches, and `TakeBranch` takes one. If that changes
//! nothing or exceeds a bound, the next branch is tried, and then the next candidate. `End` follows when none
//! is left or the walk is long enough.
//!
//! A violation ends the walk at once, and sets `Walker::counterexample`.

use std::mem::{replace, take};

use dscheck_util::buckets::prefetch;
use dscheck_util::hashing::{FastSet, hash};

use super::candidates::Candidates;
use super::checks::{Checks, create_finding};
use super::corpus::Discovery;
use super::hold::Hold;
use super::path::{Counterexample, Path, Violation, WalkStep};
use super::plan::{RandomWalks, WalkPlan};
use super::property::LivenessProperty;
use super::revivals::find_revivals;
use super::scheduler::Scheduler;
use super::side_searches::Clues;
use super::subgraph::Subgraph;
use super::summary::{Summary, Work};
use crate::expand::{Blocked, Change, Changes, Cursor, Entries, Expander, ReadMask};
use crate::rules::{DirectResult, Leaf, RuleSet};
use crate::search::report::{Finding, FindingKind};
use crate::search::task::{Context, Queries, Task};

/// A walk ends after this many of its steps have led beyond a bound.
const MAX_PRUNED: u64 = 32;
/// Once this many candidates of a state have had to wait for Python, all others are requested at once.
const MAX_SINGLE_QUERIES: u32 = 2;
/// A walk begins with memory for this many steps after its prefix.
const RESERVED_STEPS: usize = 28;
/// The number of steps between two looks at the clock.
const STEPS_PER_POLL: usize = 8;

/// The next thing that a walker does. A stage that is blocked is repeated.
#[derive(Default)]
enum Stage {
    #[default]
    Start,
    CheckState,
    Choose,
    Evaluate,
    TakeBranch,
    End,
    CheckLiveness(Box<Subgraph>),
    Done,
}

/// The choice of the next step from the current state.
#[derive(Default)]
struct Choice {
    /// The step of the script that is being tried.
    scripted: Option<usize>,
    /// Whether the scheduler has been given all candidates.
    is_random: bool,
    waits: u32,
    /// The position of the drawn candidate; `None` before the first step.
    candidate: Option<usize>,
    /// Its branches that have not been tried. The next one is last.
    branches: Vec<DirectResult>,
    /// What the failure of the others depends on.
    reads: ReadMask,
    /// Those of the last tried branch, and their mask.
    changes: Changes,
    changed: ReadMask,
}

/// What only an unfinished walk needs.
#[derive(Default)]
struct Progress {
    path: Path,
    /// The changes of all its steps, and the end of those of each step.
    changes: Changes,
    change_ends: Vec<usize>,
    /// The number of steps of the prefix.
    known_steps: usize,
    /// The number of steps of the script that were taken or skipped.
    script_steps: usize,
    /// The current state, while the walk is blocked.
    entries: Entries,
    /// A hash of the current state: the XOR of those of its entries.
    fingerprint: u64,
    /// The outcomes of the refinement mapping in that state.
    mapping: Option<Vec<u32>>,
    checks: Checks,
    candidates: Candidates,
    choice: Choice,
    /// Whether the walk has repeated a state, or could have stayed in one, where a liveness property still
    /// waits for its goal.
    may_be_lasso: bool,
}

/// What a walk adds to the `Summary`. The prefix counts only for `depth`.
#[derive(Default)]
pub struct Counts {
    /// The fingerprints of its states.
    visited: FastSet<u64>,
    /// The tree of each step that was tried, including those that changed nothing or left a bound.
    taken: Vec<u32>,
    /// The number of steps that led beyond a bound.
    pruned: u64,
    depth: usize,
    /// Whether the walk has reached a state without enabled steps.
    is_terminal: bool,
    pub discovery: Option<Discovery>,
    clues: Option<Clues>,
    work: Work,
}

impl Counts {
    pub fn add_to(self, summary: &mut Summary) {
        let Counts { visited, taken, pruned, depth, is_terminal, discovery, clues, work } = self;
        // A walk that was stopped before it checked its first state does not count.
        summary.walks += u64::from(!visited.is_empty() || pruned > 0);
        summary.depth = summary.depth.max(depth as u64);
        summary.work.add(work);
        summary.tally.pruned += pruned;
        summary.tally.terminal += u64::from(is_terminal);
        taken.into_iter().for_each(|tree| summary.tally.count_transition(tree, 1));
        visited.into_iter().for_each(|fingerprint| summary.states.add(fingerprint));
        summary.discoveries.extend(discovery);
        summary.clues.extend(clues);
    }
}

pub type Walker<'a> = Walk<&'a RandomWalks>;
/// A walker between two generations, when the `RandomWalks` change.
pub type SuspendedWalker = Walk<()>;

pub struct Walk<Walks> {
    walks: Walks,
    pub plan: WalkPlan,
    scheduler: Scheduler,
    hold: Option<Hold>,
    stage: Stage,
    progress: Progress,
    counts: Counts,
    /// The trees of the `@sometimes` properties that some state of the walk satisfies.
    pub satisfied: Vec<u32>,
    pub counterexample: Option<Counterexample>,
    pub work: Work,
    /// Whether footprints have covered all its evaluations.
    pub is_covered: bool,
    queries: Queries,
}

impl<Walks> Walk<Walks> {
    /// Returns the counts of the walk so far.
    pub fn into_counts(self) -> Counts {
        Counts { work: self.work, ..self.counts }
    }

    /// Suspends or resumes it.
    pub fn with<Other>(self, walks: Other) -> Walk<Other> {
        let Walk { plan, scheduler, hold, stage, progress, counts, .. } = self;
        let Walk { satisfied, counterexample, work, is_covered, queries, .. } = self;
        Walk {
            walks,
            plan,
            scheduler,
            hold,
            stage,
            progress,
            counts,
            satisfied,
            counterexample,
            work,
            is_covered,
            queries,
        }
    }
}

impl Task for Walker<'_> {
    const NEEDS_WORDS: bool = false;

    fn advance(&mut self, context: &Context, expander: &mut Expander) {
        let cursor = &mut expander.cursor;
        cursor.load(context.snapshot.rules, &self.progress.entries);
        let outcome = self.run(context, cursor);
        self.satisfied.append(&mut self.progress.checks.satisfied);
        match outcome {
            Ok(()) => self.finish(context.snapshot.rules, cursor),
            Err(Blocked) => cursor.entries().clone_into(&mut self.progress.entries),
        }
        self.queries.add(&mut cursor.misses);
        cursor.missing_updates.drain(..).for_each(|missing| self.queries.add_update(missing));
        self.count_work(cursor);
    }

    fn is_pending(&self) -> bool {
        !matches!(self.stage, Stage::Done)
    }

    fn has_finding(&self) -> bool {
        self.counterexample.is_some()
    }

    fn has_queries(&self) -> bool {
        !self.queries.is_empty()
    }

    fn take_queries(&mut self) -> Queries {
        take(&mut self.queries)
    }

    /// Nothing that a walker keeps depends on a layout.
    fn restart(&mut self) {}
}

impl<'a> Walker<'a> {
    pub fn new(walks: &'a RandomWalks, plan: WalkPlan) -> Walker<'a> {
        Walker {
            walks,
            scheduler: walks.create_scheduler(&plan),
            hold: walks.create_hold(&plan),
            plan,
            stage: Stage::Start,
            progress: Progress::default(),
            counts: Counts::default(),
            satisfied: Vec::new(),
            counterexample: None,
            work: Work::default(),
            is_covered: true,
            queries: Queries::default(),
        }
    }

    /// Moves the cursor's counts to the walk, and returns their work.
    fn count_work(&mut self, cursor: &mut Cursor) -> u64 {
        let counts = take(&mut cursor.counts);
        self.is_covered &= counts.uncovered == 0;
        self.work.total += Work::of_evaluations(counts);
        Work::of_evaluations(counts)
    }

    fn liveness_properties(&self) -> &'a [LivenessProperty] {
        if self.plan.checks_liveness { &self.walks.liveness } else { &[] }
    }

    fn depth(&self) -> usize {
        self.progress.path.steps.len()
    }

    fn run(&mut self, context: &Context, cursor: &mut Cursor) -> Result<(), Blocked> {
        let rules = context.snapshot.rules;
        loop {
            self.stage = match &mut self.stage {
                Stage::Start => self.start(context, cursor)?,
                Stage::CheckState => self.check_state(context, cursor)?,
                Stage::Choose => self.choose(rules, cursor)?,
                Stage::Evaluate => self.evaluate(rules, cursor)?,
                Stage::TakeBranch => self.take_branch(rules, cursor)?,
                Stage::End => self.end(context, cursor)?,
                Stage::CheckLiveness(subgraph) => {
                    let checked = subgraph.check(context, cursor, &self.walks.liveness);
                    self.work.liveness += self.count_work(cursor);
                    self.counterexample = checked?;
                    Stage::Done
                }
                Stage::Done => return Ok(()),
            };
        }
    }

    /// Repeats the prefix, which an earlier walk has checked.
    fn start(&mut self, context: &Context, cursor: &mut Cursor) -> Result<Stage, Blocked> {
        if context.should_stop(0) {
            return Err(Blocked);
        }
        let (rules, progress) = (context.snapshot.rules, &mut self.progress);
        progress.path = take(&mut self.plan.prefix);
        progress.known_steps = progress.path.steps.len();
        cursor.load(rules, &self.walks.initial[progress.path.initial]);
        // Schedulers distinguish the messages of the last steps from older ones.
        let (mut changes, mut recent_changes) = (Changes::new(), Vec::new());
        let expected_steps = self.plan.length.min(progress.known_steps + RESERVED_STEPS);
        progress.path.steps.reserve(RESERVED_STEPS);
        progress.change_ends.reserve(expected_steps);
        progress.changes.reserve(4 * expected_steps);
        self.counts.visited.reserve(RESERVED_STEPS);
        self.counts.taken.reserve(RESERVED_STEPS);
        for step in &progress.path.steps {
            prefetch(rules.outcomes[step.outcome as usize].writes.as_ptr());
        }
        for (depth, step) in (1..).zip(&progress.path.steps) {
            cursor.repeat(rules, step.outcome, &mut changes);
            progress.changes.extend_from_slice(&changes);
            progress.change_ends.push(progress.changes.len());
            if let Some(hold) = &mut self.hold {
                hold.follow(rules, cursor, (depth, step, &changes), depth == progress.known_steps);
            }
            if depth + Scheduler::RECENT_STEPS > progress.known_steps {
                recent_changes.extend(changes.iter().map(|change| (change.slot, depth)));
                self.scheduler.record(rules.descriptions.signature(step.tree), depth);
            }
        }
        let sent_at =
            |guard| recent_changes.iter().rfind(|(slot, _)| *slot == guard).map_or(0, |sent| sent.1);
        // They also prefer the actions that the last step has enabled.
        cursor.undo(&changes);
        progress.candidates = Candidates::new(rules, cursor, sent_at);
        cursor.apply(&changes);
        let changed = ReadMask::of_changes(rules, &changes);
        progress.candidates.update(rules, cursor, (&changes, &changed), progress.known_steps);
        progress.checks = Checks::new(context);
        progress.fingerprint =
            cursor.entries().iter().fold(0, |all, &(slot, value)| all ^ hash_entry(slot, value));
        Ok(Stage::CheckState)
    }

    /// Checks the state that the last step has led to, and accepts or undoes that step.
    fn check_state(&mut self, context: &Context, cursor: &mut Cursor) -> Result<Stage, Blocked> {
        let (rules, depth) = (context.snapshot.rules, self.depth());
        if depth % STEPS_PER_POLL == 0 && context.should_stop(depth as u32) {
            return Err(Blocked);
        }
        let report = self.progress.checks.check_state(rules, cursor)?;
        let mapping = context.refinement.and_then(|_| self.progress.checks.list_mapping());
        let unrefined = self.check_refinement(context, mapping.as_deref())?;
        // As in an exhaustive search, a step is checked before its successor, and the properties come before
        // the bounds.
        let finding = if depth == 0 { report.finding.or(unrefined) } else { unrefined.or(report.finding) };
        if let Some(finding) = finding {
            self.record_state();
            return Ok(self.report(finding));
        }
        if let Some(reads) = report.exceeded_bound {
            return Ok(self.undo_step(rules, cursor, &reads));
        }
        if self.record_state() {
            // With the same priorities, the walk would probably go round the same cycle again.
            self.scheduler.change_priorities();
            self.progress.may_be_lasso |= self.has_unmet_goal();
        }
        let Progress { path, candidates, choice, changes, change_ends, .. } = &mut self.progress;
        if let Some(taken) = choice.candidate.take() {
            changes.extend_from_slice(&choice.changes);
            change_ends.push(changes.len());
            candidates.all[taken].uses += 1;
            self.scheduler.record(candidates.all[taken].signature, depth);
            candidates.update(rules, cursor, (&choice.changes, &choice.changed), depth);
            candidates.retest(rules, cursor, taken);
            if let Some(hold) = &mut self.hold {
                hold.follow(rules, cursor, (depth, &path.steps[depth - 1], &choice.changes), true);
            }
        }
        (choice.is_random, choice.waits) = (false, 0);
        self.progress.mapping = mapping;
        Ok(Stage::Choose)
    }

    /// Checks the initial state, or the last step, given the outcomes of the mapping in the new state.
    fn check_refinement(
        &mut self,
        context: &Context,
        after: Option<&[u32]>,
    ) -> Result<Option<Finding>, Blocked> {
        let (Some(refinement), Some(after)) = (context.refinement, after) else { return Ok(None) };
        let Some(step) = self.progress.path.steps.last() else {
            let is_initial = refinement.is_initial(&refinement.encode(after));
            return Ok((!is_initial).then(|| create_finding(FindingKind::Initial, None, &[])));
        };
        let before = self.progress.mapping.as_deref().unwrap_or(after); // the prefix has been checked
        let is_allowed = refinement.check_mappings(before, after, &mut self.queries).ok_or(Blocked)?;
        Ok((!is_allowed).then(|| create_finding(FindingKind::Refines, Some(step.tree), step.picks())))
    }

    /// Returns from a state beyond a bound to the previous one, or ends the walk if there is none.
    fn undo_step(&mut self, rules: &RuleSet, cursor: &mut Cursor, bound_reads: &ReadMask) -> Stage {
        let Progress { path, checks, choice, .. } = &mut self.progress;
        self.counts.pruned += 1;
        if choice.candidate.is_none() {
            return Stage::Done;
        }
        path.steps.pop();
        cursor.undo(&choice.changes);
        // The mask is computed again, since the check may have added groups or cells.
        checks.invalidate(&ReadMask::of_changes(rules, &choice.changes));
        choice.reads.add(bound_reads);
        if self.counts.pruned < MAX_PRUNED { self.draw_branch() } else { Stage::End }
    }

    /// Records the fingerprint of the current state. Returns whether the walk has been there before.
    fn record_state(&mut self) -> bool {
        for &Change { slot, before, after } in &self.progress.choice.changes {
            self.progress.fingerprint ^= hash_entry(slot, before) ^ hash_entry(slot, after);
        }
        self.counts.depth = self.depth();
        !self.counts.visited.insert(self.progress.fingerprint)
    }

    fn has_unmet_goal(&self) -> bool {
        self.liveness_properties().iter().any(|property| property.may_fail_by_staying(&self.progress.checks))
    }

    /// Returns whether a fair step changes the current state.
    fn has_fair_step(&self, rules: &RuleSet, cursor: &mut Cursor) -> Result<bool, Blocked> {
        let (mut changes, mut result) = (Changes::new(), Ok(false));
        for candidate in self.progress.candidates.all.iter().rev() {
            if candidate.is_idle || !rules.descriptions.is_fair(candidate.tree) {
                continue;
            }
            if cursor.evaluate(rules, candidate.tree).is_err() {
                result = Err(Blocked); // go on, to collect all queries
                continue;
            }
            for branch in 0..cursor.results.len() {
                let Leaf::Outcome(outcome) = cursor.results[branch].leaf else { continue };
                cursor.prepare(rules, outcome, &mut changes)?;
                if !changes.is_empty() {
                    return Ok(true);
                }
            }
        }
        result
    }

    /// Returns the first exception of the candidates that have the same method as a tree.
    fn find_raising_step(
        &self,
        rules: &RuleSet,
        cursor: &mut Cursor,
        tree: u32,
    ) -> Result<Option<Finding>, Blocked> {
        let method = rules.descriptions.signature(tree).method;
        for candidate in self.progress.candidates.all.iter().filter(|one| one.signature.method == method) {
            cursor.evaluate(rules, candidate.tree)?;
            if let Some(finding) = find_exception(cursor) {
                return Ok(Some(finding));
            }
        }
        Ok(None)
    }

    /// Evaluates all candidates that are not idle, only for the queries that this makes.
    fn request_all(&self, rules: &RuleSet, cursor: &mut Cursor) -> Result<(), Blocked> {
        let active = self.progress.candidates.all.iter().filter(|candidate| !candidate.is_idle);
        let blocked = active.filter(|candidate| cursor.evaluate(rules, candidate.tree).is_err()).count();
        if blocked == 0 { Ok(()) } else { Err(Blocked) }
    }

    /// Draws a candidate that has not been tried from this state yet, or ends the walk.
    fn choose(&mut self, rules: &RuleSet, cursor: &mut Cursor) -> Result<Stage, Blocked> {
        let (depth, is_first_try) = (self.depth(), self.progress.choice.candidate.is_none());
        // The check of liveness is costly, so it runs only if the walk may contain a counterexample. A lasso
        // needs a state in which a goal is unmet, and a way to keep it unmet forever. Either the walk returns
        // to this state, or a run may stay here, because no fair step forces it to leave. This test only
        // selects the walks: `CheckLiveness` decides whether there is a fair lasso.
        if is_first_try && !self.progress.may_be_lasso && self.has_unmet_goal() {
            self.progress.may_be_lasso = !self.has_fair_step(rules, cursor)?;
        }
        if let Some(watched) = self.plan.watched_step.filter(|_| is_first_try)
            && let Some(finding) = self.find_raising_step(rules, cursor, watched)?
        {
            return Ok(self.report(finding));
        }
        if depth >= self.plan.length {
            return Ok(Stage::End);
        }
        if is_first_try && !self.walks.is_guided {
            self.request_all(rules, cursor)?; // these walks are to learn as many rules as possible
        }
        let Progress { candidates, choice, script_steps, .. } = &mut self.progress;
        if let Some(position) = self.hold.as_mut().and_then(|hold| hold.release(&candidates.all)) {
            (choice.candidate, choice.scripted) = (Some(position), None);
            return Ok(Stage::Evaluate);
        }
        loop {
            choice.candidate = self.scheduler.take();
            if let Some(position) = choice.candidate {
                if self.hold.as_ref().is_some_and(|hold| hold.blocks(&candidates.all[position])) {
                    continue;
                }
                return Ok(Stage::Evaluate);
            }
            if let Some(wanted) = self.plan.script.get(*script_steps) {
                let signature = rules.descriptions.signature(wanted.tree).swap_nodes(self.plan.swapped_nodes);
                self.scheduler.offer_similar(&candidates.all, wanted.tree, signature, depth);
                choice.scripted = Some(*script_steps);
                *script_steps += 1;
            } else if self.plan.takes_random_steps && !choice.is_random {
                self.scheduler.offer(&rules.descriptions, &candidates.all, depth);
                (choice.scripted, choice.is_random) = (None, true);
            } else {
                return Ok(Stage::End);
            }
        }
    }

    /// Computes the branches of the drawn candidate.
    fn evaluate(&mut self, rules: &RuleSet, cursor: &mut Cursor) -> Result<Stage, Blocked> {
        let Progress { candidates, choice, .. } = &mut self.progress;
        let tree = candidates.all[choice.candidate.expect("one was drawn")].tree;
        let Ok(reads) = cursor.evaluate(rules, tree) else {
            choice.waits += 1;
            if choice.waits > MAX_SINGLE_QUERIES && choice.is_random {
                self.request_all(rules, cursor)?;
            }
            return Err(Blocked);
        };
        if let Some(finding) = find_exception(cursor) {
            return Ok(self.report(finding));
        }
        choice.reads = reads;
        std::mem::swap(&mut choice.branches, &mut cursor.results);
        Ok(self.draw_branch())
    }

    /// Selects the next branch of the drawn candidate. If none is left, the candidate is idle.
    fn draw_branch(&mut self) -> Stage {
        let Progress { candidates, choice, .. } = &mut self.progress;
        let Some(last) = choice.branches.len().checked_sub(1) else {
            candidates.all[choice.candidate.expect("one was drawn")].set_idle(choice.reads);
            return Stage::Choose;
        };
        let scripted = choice.scripted.and_then(|step| self.plan.script[step].find_among(&choice.branches));
        let next = scripted.unwrap_or_else(|| self.scheduler.choose_branch(&choice.branches));
        choice.branches.swap(next, last);
        Stage::TakeBranch
    }

    /// Checks the selected branch against the step properties, and takes it unless it changes nothing.
    fn take_branch(&mut self, rules: &RuleSet, cursor: &mut Cursor) -> Result<Stage, Blocked> {
        let Progress { path, checks, choice, .. } = &mut self.progress;
        let step = choice.branches.last().and_then(WalkStep::new).expect("an enabled branch is selected");
        cursor.prepare(rules, step.outcome, &mut choice.changes)?;
        choice.changed = ReadMask::of_changes(rules, &choice.changes);
        let violated = checks.check_step(rules, cursor, (step.outcome, &choice.changes), &choice.changed)?;
        choice.branches.pop();
        self.counts.taken.push(step.tree);
        self.work.total += Work::STEP;
        if violated.is_some() {
            let finding = create_finding(FindingKind::EveryStep, Some(step.tree), step.picks());
            path.steps.push(step);
            return Ok(self.report(Finding { property: violated, ..finding }));
        }
        if choice.changes.is_empty() {
            rules.written_slots(step.outcome).for_each(|slot| choice.reads.add_slot(slot));
            return Ok(self.draw_branch());
        }
        path.steps.push(step);
        cursor.apply(&choice.changes);
        checks.invalidate(&choice.changed);
        Ok(Stage::CheckState)
    }

    /// Checks whether the last state is a deadlock, and whether liveness needs a check. It does if the goal
    /// of a `Recoverable` property is unmet in that state, if the walk may be a lasso, or if a finite path (a
    /// bad prefix) can violate some formula.
    fn end(&mut self, context: &Context, cursor: &mut Cursor) -> Result<Stage, Blocked> {
        let rules = context.snapshot.rules;
        if !self.walks.is_guided && self.depth() >= self.plan.length {
            return Ok(Stage::Done);
        }
        self.progress.checks.check_state(rules, cursor)?; // the last checked state may have been undone
        self.counts.is_terminal = !self.find_enabled_step(rules, cursor)?;
        let finding = if self.counts.is_terminal {
            self.progress.checks.check_deadlock(context.check_deadlock)
        } else {
            find_exception(cursor)
        };
        if let Some(finding) = finding {
            return Ok(self.report(finding));
        }
        let (properties, Progress { path, checks, may_be_lasso, .. }) =
            (self.liveness_properties(), &self.progress);
        let unmet_goals: Vec<u32> =
            properties.iter().filter_map(|property| property.unmet_goal(checks)).collect();
        let checks_walk = *may_be_lasso || properties.iter().any(LivenessProperty::may_have_bad_prefix);
        if unmet_goals.is_empty() && !checks_walk {
            return Ok(Stage::Done);
        }
        let states = self.walks.list_states(rules, cursor, path);
        let mut subgraph = Subgraph::new(path.initial, &states, checks_walk);
        subgraph.search_for(unmet_goals, cursor.entries(), self.plan.goal_search_states);
        self.count_work(cursor);
        Ok(Stage::CheckLiveness(Box::new(subgraph)))
    }

    /// Returns whether some candidate is enabled or raises, and if so leaves its branches in the cursor.
    fn find_enabled_step(&self, rules: &RuleSet, cursor: &mut Cursor) -> Result<bool, Blocked> {
        let mut unknown = Vec::new();
        for candidate in self.progress.candidates.all.iter().rev() {
            match cursor.try_evaluate(rules, candidate.tree) {
                Some(_) if cursor.results.is_empty() => {}
                Some(_) => return Ok(true),
                None => unknown.push(candidate.tree),
            }
        }
        unknown.retain(|&tree| cursor.evaluate(rules, tree).is_err());
        if unknown.is_empty() { Ok(false) } else { Err(Blocked) }
    }

    fn report(&mut self, finding: Finding) -> Stage {
        self.counts.depth = self.depth();
        let path = self.progress.path.clone();
        self.counterexample = Some(Counterexample { path, violation: Violation::Safety(finding) });
        Stage::Done
    }

    /// Computes what the walk adds to its corpus and to the side searches, and frees the rest.
    fn finish(&mut self, rules: &RuleSet, cursor: &mut Cursor) {
        let Progress { path, changes, change_ends, known_steps, .. } = take(&mut self.progress);
        if !self.plan.extends_corpus || self.counterexample.is_some() {
            return;
        }
        self.work.total += Work::FEATURES * (path.steps.len() - known_steps) as u64;
        let (initial, searches) = (&self.walks.initial[path.initial], &self.walks.side_searches);
        let by_step = change_ends.iter().scan(0, |start, &end| Some(&changes[replace(start, end)..end]));
        let corpus = self.plan.side_search.map_or(&self.walks.corpus, |side| &searches.all[side].corpus);
        let is_examined = |depth: usize, step: &WalkStep| {
            depth > known_steps && self.hold.as_ref().is_none_or(|hold| hold.has_features(rules, depth, step))
        };
        self.counts.discovery =
            corpus.examine(rules, initial, (&self.plan, &path), by_step.clone(), is_examined);
        if self.plan.side_search.is_some() {
            return;
        }
        // A prefix may be older than the suspects, so some walks examine it again.
        let skipped = if self.plan.seeks_revivals { 0 } else { known_steps };
        let mut clues = searches.examine(rules, (self.plan.number, &path), by_step, skipped);
        if self.plan.seeks_revivals {
            cursor.load(rules, initial);
            clues.revivals = find_revivals(rules, cursor, &path);
        }
        self.counts.clues = Some(clues);
    }
}

fn hash_entry(slot: u32, value: u32) -> u64 {
    if value == 0 { 0 } else { hash(u64::from(slot) << 32 | u64::from(value)) }
}

/// Returns the first branch of the last evaluated step that has raised.
fn find_exception(cursor: &Cursor) -> Option<Finding> {
    let raised = cursor.results.iter().find(|result| matches!(result.leaf, Leaf::Raised(_)))?;
    Some(create_finding(FindingKind::Raised, Some(raised.tree), &raised.picks))
}
