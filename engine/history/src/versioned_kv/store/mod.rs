//! The key-value store on which the search runs operations. It executes their steps, and reports a conflict
//! if a recorded result is impossible.
//!
//! ```text
//! let before = store.mark();
//! if store.apply(index).is_err() {   // such as get(x) -> 2, while x is 1
//!     store.undo(before);
//! }
//! ```
//!
//! The store also knows the results of the operations that have not run yet (`Observations`). So it already
//! refuses `put(x, 2)` if a later `get(x) -> 1` could then never succeed.
//!
//! Its state is the cells and the store revision.
//!
//! * `revisions`: advances the revision, and checks what results show about it.
//! * `unknowns`: handles the fields of a cell that no result has shown yet.
//!
//! With unknown fields, an operation may be able to run in several ways, and `choices` selects one. After
//! `apply` and `undo`, the search calls `choices.advance()`, and applies the same operation again until all
//! combinations have been tried.

mod revisions;
mod unknowns;

use std::ops::Range;

use self::revisions::Clock;
pub use self::unknowns::Choices;
use super::cells::{self, Cell, Cells, fingerprint};
use super::conflict::{Conflict, Kind};
use super::observations::Observations;
use super::operation::{
    ANONYMOUS, Comparison, Entry, Field, Key, Lifetime, Operation, Origin, Relation, Schema, Span, Step,
    UNKNOWN, Versions,
};

/// The result of a step, or the reason why it is impossible.
type Outcome<T = ()> = Result<T, Conflict>;

/// Operations that are checked together: all those on a group of keys, or what they do to one key.
pub struct Problem<'a> {
    pub schema: &'a Schema,
    pub versions: Versions,
    /// In the order of their invocations.
    pub operations: &'a [&'a Operation],
    pub observations: Observations<'a>,
}

#[derive(Clone, Copy)]
pub struct Mark(cells::Mark, Clock);

pub struct Store<'a> {
    problem: &'a Problem<'a>,
    cells: &'a mut Cells,
    clock: Clock,
    /// The revision at which the store started. No initial entry can have a greater version.
    first_revision: i64,
    /// For each operation, whether it has been linearized. The search maintains this.
    pub is_done: Vec<bool>,
    pub choices: Choices,
    /// The index of the running operation.
    running: usize,
    /// Its revision, once it has changed a key.
    new_revision: Option<i64>,
    /// The keys that it has changed.
    changed: Vec<Key>,
}

impl<'a> Store<'a> {
    pub fn new(problem: &'a Problem<'a>, cells: &'a mut Cells) -> Self {
        Store {
            problem,
            cells,
            clock: Clock::START,
            first_revision: 0,
            is_done: vec![false; problem.operations.len()],
            choices: Choices::default(),
            running: 0,
            new_revision: None,
            changed: Vec::new(),
        }
    }

    pub fn mark(&self) -> Mark {
        Mark(self.cells.mark(), self.clock)
    }

    pub fn undo(&mut self, Mark(cells, clock): Mark) {
        self.cells.undo(cells);
        self.clock = clock;
    }

    pub fn has_changed(&self, Mark(cells, clock): Mark) -> bool {
        self.cells.mark().fingerprint != cells.fingerprint || self.clock.revision != clock.revision
    }

    pub fn fingerprint(&self) -> u128 {
        // The first revision matters only as the limit on the versions of initial entries.
        let limit = if self.problem.schema.starts_empty { 0 } else { self.first_revision };
        self.cells.mark().fingerprint ^ fingerprint(&[self.clock.revision, limit])
    }

    pub fn lifetime(&self, key: Key) -> Lifetime {
        self.cells.get(key).lifetime
    }

    /// Runs an operation with the current `choices`. After a conflict, the caller must `undo` it.
    pub fn apply(&mut self, index: usize) -> Outcome {
        (self.running, self.new_revision) = (index, None);
        self.changed.clear();
        let operation = self.operation();
        if let Some(revision) = operation.revision {
            self.check_turn(revision)?;
            if operation.is_read_only() {
                self.reach(revision)?;
            }
        }
        self.run(&operation.steps)?;
        // A write completes the revision that it began. Any other operation must leave the store at the
        // revision that it returned, to which the store may have to rise by itself.
        match (self.new_revision, operation.revision) {
            (Some(revision), _) => self.finish_revision(revision),
            (None, Some(revision)) => self.check_turn(revision).and_then(|()| self.reach(revision)),
            (None, None) => Ok(()),
        }
    }

    fn operation(&self) -> &'a Operation {
        self.problem.operations[self.running]
    }

    fn conflict(&self, kind: Kind) -> Conflict {
        Conflict::new(kind, self.operation().origin)
    }

    /// Returns a conflict of the running operation with a field of a cell. For the report, it names the call
    /// that set that field.
    ///
    /// If the key is absent, the conflict is about its existence, whichever field was compared. If a key with
    /// a timer exists, the call to name is the one that set the timer.
    fn conflict_on(&self, kind: Kind, key: Key, field: Field) -> Conflict {
        let cell = self.cells.get(key);
        let field = if cell.entry == Entry::ABSENT { Field::Exists } else { field };
        let other = match cell.lifetime {
            Lifetime::Timer(row) if field == Field::Exists => Origin::Call(row),
            _ => cell.writer,
        };
        Conflict { field, ..self.conflict(kind).on(key).against(other, cell.entry[field]) }
    }

    fn run(&mut self, steps: &[Step]) -> Outcome {
        for step in steps {
            match *step {
                Step::Read(key, ref entry) => self.read(key, entry)?,
                Step::Absent(ref span) => {
                    self.for_each_occupied(span, |store, key| store.read(key, &Entry::ABSENT))?
                }
                Step::Count { ref spans, ref allowed, only_named_keys } => {
                    self.count(spans, allowed, only_named_keys)?
                }
                Step::Guard(ref comparisons, true) => {
                    comparisons
                        .iter()
                        .try_for_each(|&comparison| self.require(comparison, Kind::WrongSuccess))?;
                }
                Step::Guard(ref comparisons, false) => self.refuse(comparisons)?,
                Step::Reached(revision) => self.reach(revision)?,
                Step::NotReached(revision) if revision <= self.clock.revision => {
                    return Err(self.old_revision());
                }
                // Reads of the past and watches are checked when their revisions are made.
                Step::NotReached(_) | Step::Past(..) | Step::Watch(_) => {}
                Step::Either(ref first, ref second) => {
                    let branch = if self.choices.choose(2) == 0 { first } else { second };
                    self.run(branch)?;
                }
                Step::Put { key, value, tag, lifetime } => self.put(key, value, tag, lifetime)?,
                Step::Delete(ref span) => self.for_each_occupied(span, Self::delete)?,
                Step::Schedule(key, lifetime) => {
                    let cell = *self.cells.get(key);
                    self.cells.set(key, Cell { entry: cell.entry.with(Field::Exists, 1), lifetime, ..cell });
                }
                Step::Expire(key, lifetime) if self.lifetime(key) == lifetime => self.expire(key)?,
                Step::Expire(..) => {}
                Step::Compact(key, revision) => {
                    self.replace(key, Entry::PRESENT.with(Field::Value, revision))
                }
            }
        }
        Ok(())
    }

    /// Calls `action` on each cell of a span that exists or may exist.
    fn for_each_occupied(&mut self, span: &Span, action: fn(&mut Self, Key) -> Outcome) -> Outcome {
        let mut rest = span.clone();
        while let Some(key) = self.cells.next_occupied(&mut rest) {
            action(self, key)?;
        }
        Ok(())
    }

    /// Checks a `Step::Count`.
    fn count(&mut self, spans: &[Span], allowed: &Range<i64>, only_named_keys: bool) -> Outcome {
        let mut count = 0;
        for mut rest in spans.iter().cloned() {
            while let Some(key) = self.cells.next_occupied(&mut rest) {
                if only_named_keys {
                    self.decide_existence(key)?;
                }
                count += i64::from(self.cells.get(key).entry[Field::Exists] == 1);
            }
        }
        // If such unnamed keys may exist, `count` is only a lower bound.
        let is_exact = only_named_keys || self.problem.schema.starts_empty;
        if count >= allowed.end || (is_exact && count < allowed.start) {
            return Err(self.conflict(Kind::WrongCount).against(Origin::Initial, count));
        }
        Ok(())
    }

    /// Requires a cell to have all known fields of an entry.
    fn read(&mut self, key: Key, entry: &Entry) -> Outcome {
        for field in Field::ALL {
            if entry[field] != UNKNOWN && entry[field] != self.cells.get(key).entry[field] {
                self.require(Comparison::equal(key, field, entry[field]), Kind::WrongEntry)?;
            }
        }
        Ok(())
    }

    /// Requires one of the comparisons to be false, for a call that reported its condition as false.
    ///
    /// An empty condition is always true. If a comparison is certainly false, nothing more follows from the
    /// refusal. Otherwise it is a choice which of them was false.
    fn refuse(&mut self, comparisons: &[Comparison]) -> Outcome {
        if comparisons.is_empty() {
            return Err(self.conflict(Kind::Inconsistent));
        }
        if comparisons.iter().any(|&comparison| !self.is_possible(comparison)) {
            return Ok(());
        }
        let chosen = comparisons[self.choices.choose(comparisons.len())];
        self.require(chosen.negated(), Kind::WrongRefusal)
    }

    /// Writes a key. Its version is the new revision, or `tag` in a store without revisions. At revision 7:
    ///
    /// ```text
    /// old entry                        new entry
    /// absent                           version 7, created 7, writes 1
    /// version 5, created 3, writes 2   version 7, created 3, writes 3
    /// ```
    fn put(&mut self, key: Key, value: i64, tag: i64, lifetime: Lifetime) -> Outcome {
        let Problem { schema, versions, .. } = *self.problem;
        let version = self.begin_change(key)?.unwrap_or(tag);
        let existed = (schema.has_created || schema.has_writes) && self.decide_existence(key)?;
        let old = *self.cells.get(key);
        let mut entry = Entry::PRESENT.with(Field::Value, value).with(Field::Version, version);
        let mut constraints = Vec::new();
        if existed {
            entry[Field::Created] = old.entry[Field::Created];
            // `UNKNOWN` is the greatest integer, so an unknown count stays unknown.
            entry[Field::Writes] = old.entry[Field::Writes].saturating_add(1);
            constraints = self.constraints_after_write(key);
        } else {
            entry[Field::Created] = if schema.has_created { version } else { UNKNOWN };
            entry[Field::Writes] = if schema.has_writes { 1 } else { UNKNOWN };
        }
        // A reusable tag may repeat, but a write that changes the value must change the tag too. If the new
        // tag was not recorded, that becomes a constraint. `ANONYMOUS` differs even from another `ANONYMOUS`.
        let old_value = old.entry[Field::Value];
        let changes_value =
            old_value != UNKNOWN && value != UNKNOWN && (old_value != value || value == ANONYMOUS);
        if let Some(old_tag) =
            old.entry.get(Field::Version).filter(|_| changes_value && versions == Versions::Reusable)
        {
            if tag == old_tag {
                return Err(self.conflict_on(Kind::ReusedTag, key, Field::Version));
            }
            if tag == UNKNOWN {
                constraints.push(Comparison {
                    key,
                    field: Field::Version,
                    relation: Relation::Unequal,
                    operand: old_tag,
                });
            }
        }
        let constraints = self.cells.number_constraints(constraints);
        self.cells.set(key, Cell { entry, lifetime, constraints, writer: self.operation().origin });
        // If each tag stands for one value, the tag may determine a value that was not recorded.
        if value == UNKNOWN { self.match_tag(key) } else { Ok(()) }
    }

    fn expire(&mut self, key: Key) -> Outcome {
        if self.cells.get(key).entry[Field::Exists] == UNKNOWN {
            // The cell stays unknown, which already allows it to be absent. But with revisions, the expiry of
            // an existing key raises the revision, so that case has to be run.
            if !self.problem.versions.are_revisions() || self.problem.schema.is_lease(key) {
                return Ok(());
            }
            self.read(key, &Entry::PRESENT)?;
        }
        self.delete(key)
    }

    /// Deletes a key or a lease that exists or may exist. A lease takes its current keys with it.
    ///
    /// With revisions, only the deletion of an existing key makes a revision, so its existence must be
    /// decided.
    fn delete(&mut self, key: Key) -> Outcome {
        let Problem { schema, versions, .. } = *self.problem;
        if schema.is_lease(key) {
            for &leased in schema.leased_keys(key) {
                if self.lifetime(leased) == Lifetime::Lease(key) {
                    self.delete(leased)?;
                }
            }
        } else if !versions.are_revisions() || self.decide_existence(key)? {
            self.begin_change(key)?;
        }
        self.replace(key, Entry::ABSENT);
        Ok(())
    }

    /// Gives a cell an entry that never expires.
    fn replace(&mut self, key: Key, entry: Entry) {
        self.cells.set(key, Cell::new(entry, Lifetime::Forever, self.operation().origin));
    }

    /// Prepares to replace a key's entry, and returns the revision of that change if there are revisions.
    fn begin_change(&mut self, key: Key) -> Outcome<Option<i64>> {
        if self.problem.versions.are_revisions() && self.new_revision.is_none() {
            self.new_revision = Some(self.begin_revision()?);
        }
        self.changed.push(key);
        self.check_not_needed(key).map(|()| self.new_revision)
    }

    /// Fails if a later operation needs a key's value or version, and no other write can restore it.
    ///
    /// Suppose that x is 1, that only one write in the history gives it that value, and that `get(x) -> 1`
    /// has not run yet. Once x is overwritten, that read is impossible, so the search can backtrack at once.
    /// With two writes of 1, the other one may yet restore the value, and nothing is concluded.
    ///
    /// If the reader is the running operation, as in a compare-and-set, it has already had its chance to
    /// read.
    fn check_not_needed(&self, key: Key) -> Outcome {
        let Cell { entry, writer, .. } = *self.cells.get(key);
        for field in [Field::Value, Field::Version] {
            let Some(usage) =
                entry.get(field).and_then(|code| self.problem.observations.usage(key, field, code))
            else {
                continue;
            };
            let reader = usage.last_reader as usize;
            // The current entry accounts for one of the writes, unless it is the initial one.
            let is_last_copy = usage.writer_count <= u32::from(writer != Origin::Initial);
            if is_last_copy && reader != self.running && !self.is_done[reader] {
                let stale = Conflict::new(Kind::Stale, self.problem.operations[reader].origin);
                return Err(Conflict {
                    field,
                    writer,
                    ..stale.on(key).against(self.operation().origin, entry[field])
                });
            }
        }
        Ok(())
    }
}
