//! Handles the fields of a key that were not recorded, such as an initial value, or the tag of a write that
//! timed out.
//!
//! The store does not guess such a field. It stays unknown until a result shows it, and until then the key's
//! cell collects *constraints*, the comparisons that it must satisfy:
//!
//! ```text
//! call                                      version of x afterwards
//! put(x, 1), timed out but took effect      unknown
//! put(x, 2, if_version: "e1") -> refused    unknown, but not "e1"
//! get(x) -> version "e2"                    "e2"; a result of "e1" would be a conflict
//! ```
//!
//! Some things cannot be left open, such as whether a deleted key existed, if that decides whether the
//! store's revision rises. Those are `Choices`, and the search tries each alternative.
//!
//! While `Exists` is unknown, the other fields and the constraints describe the key in case it exists.

use super::{Outcome, Store};
use crate::reading::pool::NIL;
use crate::versioned_kv::cells::Cell;
use crate::versioned_kv::conflict::Kind;
use crate::versioned_kv::operation::{
    ANONYMOUS, Comparison, Entry, Field, Key, Lifetime, Relation, UNKNOWN, Versions,
};

/// Enumerates the ways in which an operation can run, by running it again with other choices.
///
/// If an attempt calls `choose(2)` twice, the successive attempts get 0 and 0, 0 and 1, 1 and 0, and 1 and 1.
/// The caller calls `advance` between them.
#[derive(Default)]
pub struct Choices {
    /// Each choice, with the number of its alternatives.
    made: Vec<(usize, usize)>,
    /// The number of choices that the current attempt has made.
    replayed: usize,
}

impl Choices {
    /// Returns which of `count` alternatives the current attempt takes.
    pub(super) fn choose(&mut self, count: usize) -> usize {
        if count == 1 {
            return 0;
        }
        if self.replayed == self.made.len() {
            self.made.push((0, count));
        }
        self.replayed += 1;
        self.made[self.replayed - 1].0
    }

    /// Moves to the next combination. After the last one, returns false and is ready for another operation.
    pub fn advance(&mut self) -> bool {
        self.replayed = 0;
        while let Some((choice, count)) = self.made.pop() {
            if choice + 1 < count {
                self.made.push((choice + 1, count));
                return true;
            }
        }
        false
    }
}

impl Store<'_> {
    /// Returns whether a comparison is true for some contents of the unknown fields.
    pub(super) fn is_possible(&self, comparison: Comparison) -> bool {
        let exists = self.cells.get(comparison.key).entry[Field::Exists];
        // If `exists` is unknown, it is neither 0 nor 1, and both cases are tried.
        (exists != 1 && self.is_true_if_absent(comparison))
            || (exists != 0 && self.is_possible_if_present(comparison))
    }

    /// Evaluates a comparison for an absent key, whose value and tag are nil and whose numbers are 0.
    fn is_true_if_absent(&self, comparison: Comparison) -> bool {
        let is_tag = comparison.field == Field::Version && !self.problem.versions.are_revisions();
        comparison.accepts(if is_tag || comparison.field == Field::Value { NIL } else { 0 })
    }

    /// Returns whether a comparison can be true if its key exists.
    fn is_possible_if_present(&self, comparison: Comparison) -> bool {
        let Comparison { key, field, .. } = comparison;
        let entry = self.cells.get(key).entry.with(Field::Exists, 1);
        if let Some(code) = entry.get(field) {
            return comparison.accepts(code);
        }
        // A tag stands for one value of a key. If a result anywhere in the history pairs the tag "e1" with
        // the value 1, the key cannot have that tag while its value is 2.
        if field == Field::Version && comparison.relation == Relation::Equal {
            let tagged = self.problem.observations.tags.get(&(key, comparison.operand));
            if tagged.zip(entry.get(Field::Value)).is_some_and(|(&(tagged, _), value)| tagged != value) {
                return false;
            }
        }
        // The field is unknown, so start from the range of its possible codes. An unknown revision is from
        // before the history, so it is at most `first_revision`, at which the store started. `Created` is at
        // most `Version`; an unknown `Version` is `i64::MAX`, and so limits nothing.
        let (mut least, mut greatest) = match field {
            Field::Writes => (1, i64::MAX),
            Field::Created => (1, self.first_revision.min(entry[Field::Version])),
            Field::Version if self.problem.versions.are_revisions() => {
                (entry.get(Field::Created).unwrap_or(1), self.first_revision)
            }
            // The compacted revision is -1 if nothing was discarded.
            _ if key == self.problem.schema.compaction() => (-1, self.first_revision),
            // A value or a tag can have any code but NIL, which is the least.
            _ => (NIL + 1, i64::MAX),
        };
        let on_field = self.cells.constraints(key).iter().filter(|constraint| constraint.field == field);
        let constraints = on_field.chain([&comparison]);
        for &Comparison { relation, operand, .. } in constraints.clone() {
            match relation {
                Relation::Equal => (least, greatest) = (least.max(operand), greatest.min(operand)),
                Relation::Less => greatest = greatest.min(operand - 1),
                Relation::Greater => least = least.max(operand + 1),
                Relation::Unequal => {}
            }
        }
        // Only `Unequal` can still exclude a code, and each excludes one, so this ends quickly.
        (least..=greatest).any(|code| constraints.clone().all(|constraint| constraint.accepts(code)))
    }

    /// Restricts the unknown fields so that a comparison is true, or fails with a conflict of this kind.
    ///
    /// If nothing is known of x, these are the effects:
    ///
    /// ```text
    /// comparison     can be true if x is   x afterwards
    /// created = 0    absent                absent
    /// value = 1      present               present, with the value 1
    /// writes > 2     present               present, with the constraint `writes > 2`
    /// value != 1     absent or present     may still be either, and has the constraint `value != 1`
    /// ```
    pub(super) fn require(&mut self, comparison: Comparison, kind: Kind) -> Outcome {
        let Comparison { key, field, relation, operand } = comparison;
        if !self.is_possible(comparison) {
            return Err(self.conflict_on(kind, key, field));
        }
        if !self.is_possible(comparison.negated()) {
            return Ok(()); // it is already certain
        }
        let mut cell = *self.cells.get(key);
        if !self.is_possible_if_present(comparison) {
            self.cells.set(key, Cell::new(Entry::ABSENT, Lifetime::Forever, cell.writer));
            return Ok(());
        }
        if !self.is_true_if_absent(comparison) {
            cell.entry[Field::Exists] = 1;
        }
        let mut constraints = self.cells.constraints(key).to_vec();
        // An equality determines the field, which then needs no constraints. A comparison of `Exists` needs
        // none either, because it has been applied above.
        let is_fixed = field != Field::Exists && relation == Relation::Equal;
        if is_fixed {
            cell.entry[field] = operand;
            constraints.retain(|constraint| constraint.field != field);
        } else if field != Field::Exists {
            constraints.push(comparison);
        }
        cell.constraints = self.cells.number_constraints(constraints);
        self.cells.set(key, cell);
        // If the value or the tag has just become known, the two must still agree. Those are the fields up to
        // `Version`, since `is_fixed` excludes `Exists`.
        if is_fixed && field <= Field::Version { self.match_tag(key) } else { Ok(()) }
    }

    /// Returns whether a key exists, which is a choice if it is unknown.
    pub(super) fn decide_existence(&mut self, key: Key) -> Outcome<bool> {
        if self.cells.get(key).entry[Field::Exists] == UNKNOWN {
            let exists = self.choices.choose(2) as i64;
            self.require(Comparison::equal(key, Field::Exists, exists), Kind::WrongEntry)?;
        }
        Ok(self.cells.get(key).entry[Field::Exists] == 1)
    }

    /// Returns the constraints that remain when a key that exists is written.
    ///
    /// The write replaces the value and the version, so their constraints end. It keeps `Created`, and adds
    /// one to `Writes`, so `writes < 5` becomes `writes < 6`.
    pub(super) fn constraints_after_write(&self, key: Key) -> Vec<Comparison> {
        let survives = |constraint: &Comparison| matches!(constraint.field, Field::Created | Field::Writes);
        let mut kept: Vec<_> = self.cells.constraints(key).iter().copied().filter(survives).collect();
        // An unknown count of writes was at least 1, so it is at least 2 afterwards. To keep that fact, add
        // `writes > 0`, which the loop below raises. It matters only if the history has that field.
        let is_unknown =
            self.problem.schema.has_writes && self.cells.get(key).entry[Field::Writes] == UNKNOWN;
        let is_lower_bound = |constraint: &Comparison| {
            constraint.field == Field::Writes && constraint.relation == Relation::Greater
        };
        if is_unknown && !kept.iter().any(is_lower_bound) {
            kept.push(Comparison { key, field: Field::Writes, relation: Relation::Greater, operand: 0 });
        }
        for constraint in kept.iter_mut().filter(|constraint| constraint.field == Field::Writes) {
            constraint.operand += 1;
        }
        kept
    }

    /// Enforces that a tag stands for one value, after a key's tag or value has become known. If only the tag
    /// is known, it may determine the value.
    ///
    /// Only the option `Versions::Tags` promises this. The cases, in the order of the `match`, are:
    ///
    /// ```text
    /// the tag stands for     the key's value   effect
    /// nothing or ANONYMOUS   unknown           none
    /// nothing                known             the tag stands for that value from here on
    /// v                      unknown           the key's value must be v
    /// v                      v                 none
    /// v                      another           a conflict: the tag was reused
    /// ```
    ///
    /// Two `ANONYMOUS` values differ, although they have the same code.
    pub(super) fn match_tag(&mut self, key: Key) -> Outcome {
        let Cell { entry: Entry([_, value, tag, ..]), writer, .. } = *self.cells.get(key);
        if self.problem.versions != Versions::Tags || tag == UNKNOWN {
            return Ok(());
        }
        // The value that the tag stands for, and the operation that shows it.
        let tagged = self.problem.observations.tags.get(&(key, tag)).or(self.cells.tagged_value(key, tag));
        match (tagged.copied(), value) {
            (None | Some((ANONYMOUS, _)), UNKNOWN) => {}
            (None, _) => self.cells.add_tag(key, tag, value, writer),
            (Some((tagged, _)), UNKNOWN) => {
                self.require(Comparison::equal(key, Field::Value, tagged), Kind::WrongEntry)?
            }
            (Some((tagged, _)), _) if tagged == value && value != ANONYMOUS => {}
            (Some((_, other)), _) => {
                let mut conflict = self.conflict(Kind::ReusedTag).on(key).against(other, tag);
                conflict.writer = writer;
                return Err(conflict);
            }
        }
        Ok(())
    }
}
