//! Transition relations as chains of guards and effects, with one link for each slot, in the variable order.
//!
//! A *line* covers one slot: the values that it admits, their new values, and the next line. It is tabulated
//! as one `Row` for each admitted value. The step "if x is not 0 and y is 0, set y to 1" is:
//!
//! ```text
//! line 2   slot x   rows 1 -> 1 and 2 -> 2   next: line 1
//! line 1   slot y   row  0 -> 1              next: IDENTITY
//! ```
//!
//! Slots without a line are unconstrained and unchanged, so no decision diagram over pairs of states is
//! needed. Lines are hash-consed, so relations with a common suffix share it, along with its cached results.
//!
//! A *sum* is a union of relations. It can have several rows for one value, one for each new value. `lookup`
//! has an example.

use dscheck_util::hashing::FastMap;

use super::order::VariableOrder;
use crate::rules::RuleSet;

/// The id of a line or a sum. The id of a line also denotes the relation that starts with it.
pub type Relation = u32;

/// The identity relation, which ends every chain.
pub const IDENTITY: Relation = 0;
/// The relation without any transition.
pub const EMPTY_RELATION: Relation = u32::MAX;
/// The new value of a row, if Python has yet to compute it (see `Effect::Update`).
pub const UNDEFINED: u32 = u32::MAX;

/// A condition on the value of a slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Guard {
    Is(u32),
    NonZero,
    NotAmong(Vec<u32>),
    /// A `View` of the value has this result.
    View {
        view: u32,
        result: u32,
    },
    ViewNotAmong {
        view: u32,
        results: Vec<u32>,
    },
}

impl Guard {
    pub(crate) fn admits(&self, rules: &RuleSet, value: u32) -> bool {
        let view_result = |view: u32| rules.views[view as usize].results[value as usize];
        match self {
            Guard::Is(expected) => value == *expected,
            Guard::NonZero => value != 0,
            Guard::NotAmong(excluded) => !excluded.contains(&value),
            Guard::View { view, result } => view_result(*view) == *result,
            Guard::ViewNotAmong { view, results } => !results.contains(&view_result(*view)),
        }
    }
}

/// A change to the value of a slot.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Effect {
    Write(u32),
    /// A blind update, such as `x + 1`.
    ///
    /// `defined` is the number of entries in the table. Rows are never recomputed, so a line keeps its
    /// `UNDEFINED` rows. Once the table has grown, the greater `defined` makes the same step a different
    /// line, which gets fresh rows.
    Update {
        update_id: u32,
        defined: u32,
    },
}

/// The continuation of a line.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub enum Continuation {
    Always(Relation),
    /// The next line depends on whether the slot holds 0. This is for counting the members of a set, which
    /// has one slot for each possible member. In "the set has 2 members", `zero` (absent) goes on with "the
    /// other slots have 2 members", and `other` (present) with "the other slots have 1".
    Depends {
        zero: Relation,
        other: Relation,
    },
    /// Explicit (before, after, next) rows, in ascending order of `before`. No other value is admitted, and
    /// the guards and effects of the line are not used.
    Listed(Vec<(u32, u32, Relation)>),
}

/// A line admits the values that satisfy all its guards, and applies its effects to them in order.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Line {
    pub slot: u32,
    pub guards: Vec<Guard>,
    pub effects: Vec<Effect>,
    pub next: Continuation,
}

/// The transition of a relation for one value.
#[derive(Clone, Copy, Debug)]
pub struct Row {
    pub before: u32,
    pub after: u32,
    pub next: Relation,
    /// The line that the row belongs to. For an `UNDEFINED` row, pass it to `missing_update`.
    pub source: Relation,
}

/// A line with its table.
struct LineRows {
    line: Line,
    /// The rows of the admitted values in `0..covered`, in ascending order.
    rows: Vec<Row>,
    /// The number of values that the slot had when the rows were last extended.
    covered: u32,
    /// For each value whose update is undefined: the value, and the missing (update, old value) entry.
    missing: Vec<(u32, (u32, u32))>,
}

enum RelationData {
    Line(LineRows),
    Sum {
        members: Vec<Relation>,
        /// The earliest slot in the variable order at which a member begins.
        slot: u32,
        /// For each value, its range in `rows_of_sums`; `NOT_COMPUTED` until it is needed.
        row_ranges: Vec<(u32, u32)>,
    },
}

const NOT_COMPUTED: (u32, u32) = (u32::MAX, 0);

#[derive(Default)]
pub struct Relations {
    /// Indexed by id minus one.
    relations: Vec<RelationData>,
    lines: FastMap<Line, Relation>,
    sums: FastMap<Vec<Relation>, Relation>,
    rows_of_sums: Vec<Row>,
}

impl Relations {
    /// Interns a line. Ids start at 1, because 0 is `IDENTITY`.
    pub fn add(&mut self, rules: &RuleSet, line: Line) -> Relation {
        let is_empty = match &line.next {
            Continuation::Always(next) => *next == EMPTY_RELATION,
            Continuation::Depends { zero, other } => *zero == EMPTY_RELATION && *other == EMPTY_RELATION,
            Continuation::Listed(rows) => rows.iter().all(|&(_, _, next)| next == EMPTY_RELATION),
        };
        if is_empty {
            return EMPTY_RELATION;
        }
        if let Some(&id) = self.lines.get(&line) {
            return id;
        }
        let entry = LineRows { line: line.clone(), rows: Vec::new(), covered: 0, missing: Vec::new() };
        self.relations.push(RelationData::Line(entry));
        let number = self.relations.len() as Relation;
        self.lines.insert(line, number);
        self.extend_rows(rules, number);
        number
    }

    /// Interns the union of some relations.
    pub fn sum(&mut self, order: &VariableOrder, mut members: Vec<Relation>) -> Relation {
        members.sort_unstable();
        members.dedup();
        match members[..] {
            [] => return EMPTY_RELATION,
            [only] => return only,
            _ => {}
        }
        if let Some(&id) = self.sums.get(&members) {
            return id;
        }
        let slots = members.iter().filter(|&&member| member != IDENTITY).map(|&member| self.slot(member));
        let slot = slots.min_by_key(|&slot| order.position(slot)).expect("at most one of them is IDENTITY");
        self.relations.push(RelationData::Sum { members: members.clone(), slot, row_ranges: Vec::new() });
        let number = self.relations.len() as Relation;
        self.sums.insert(members, number);
        number
    }

    /// Adds rows for the values that slots have gained.
    pub(crate) fn add_new_values(&mut self, rules: &RuleSet) {
        for number in 1..=self.relations.len() as Relation {
            self.extend_rows(rules, number);
        }
    }

    /// Adds the missing rows of a line.
    fn extend_rows(&mut self, rules: &RuleSet, number: Relation) {
        let RelationData::Line(entry) = &mut self.relations[number as usize - 1] else { return };
        if let Continuation::Listed(rows) = &entry.line.next {
            let row = |&(before, after, next)| Row { before, after, next, source: number };
            entry.rows = rows.iter().filter(|&&(_, _, next)| next != EMPTY_RELATION).map(row).collect();
            return;
        }
        let size = rules.slots[entry.line.slot as usize].size;
        for before in entry.covered..size {
            let Some(next) = next_line(rules, &entry.line, before) else { continue };
            let after = match apply_effects(rules, &entry.line.effects, before) {
                Ok(after) => after,
                Err(missing) => {
                    entry.missing.push((before, missing));
                    UNDEFINED
                }
            };
            entry.rows.push(Row { before, after, next, source: number });
        }
        entry.covered = size;
    }

    #[inline]
    pub(crate) fn slot(&self, relation: Relation) -> u32 {
        match &self.relations[relation as usize - 1] {
            RelationData::Line(entry) => entry.line.slot,
            RelationData::Sum { slot, .. } => *slot,
        }
    }

    fn line_rows(&self, relation: Relation) -> &LineRows {
        match &self.relations[relation as usize - 1] {
            RelationData::Line(entry) => entry,
            RelationData::Sum { .. } => unreachable!("rows of sums are read with `lookup`"),
        }
    }

    /// Returns the rows of the first line of a relation, which must not be a sum.
    pub fn rows(&self, relation: Relation) -> &[Row] {
        &self.line_rows(relation).rows
    }

    /// Returns the missing (update, old value) entry that makes the row of `value` undefined.
    pub(crate) fn missing_update(&self, relation: Relation, value: u32) -> (u32, u32) {
        let missing = &self.line_rows(relation).missing;
        missing.iter().find(|(before, _)| *before == value).expect("the row is undefined").1
    }

    /// Returns the row of a value in the first line of a relation, which must not be a sum.
    #[inline]
    pub fn row(&self, relation: Relation, value: u32) -> Option<Row> {
        let entry = self.line_rows(relation);
        match entry.rows[..] {
            [only] => (only.before == value).then_some(only),
            // If every value has a row, the value is the index of its row.
            _ if entry.rows.len() == entry.covered as usize => entry.rows.get(value as usize).copied(),
            _ => {
                entry.rows.binary_search_by_key(&value, |row| row.before).ok().map(|index| entry.rows[index])
            }
        }
    }

    /// Returns the rows of any relation for a value. The rows of a sum are computed on first use.
    ///
    /// Take the sum of two lines on the slot x, with the next lines A and B, and of a relation C that begins
    /// at a later slot. For the value 0:
    ///
    /// ```text
    /// member        its row         rows of the sum
    /// first line    0 -> 1, then A  0 -> 1, then the sum of A and B
    /// second line   0 -> 1, then B
    /// C             0 -> 0, then C  0 -> 0, then C
    /// ```
    pub(crate) fn lookup(&mut self, order: &VariableOrder, relation: Relation, value: u32) -> RowLookup {
        let RelationData::Sum { members, slot, row_ranges } = &self.relations[relation as usize - 1] else {
            return RowLookup::One(self.row(relation, value));
        };
        if let Some(&(from, to)) = row_ranges.get(value as usize).filter(|&&range| range != NOT_COMPUTED) {
            return RowLookup::Range(from, to);
        }
        let (members, slot) = (members.clone(), *slot);
        let rows: Vec<Row> =
            members.iter().filter_map(|&member| self.member_row(member, slot, value)).collect();
        let from = self.rows_of_sums.len() as u32;
        let mut merged = self.merge_rows(order, rows);
        self.rows_of_sums.append(&mut merged);
        let to = self.rows_of_sums.len() as u32;
        if let RelationData::Sum { row_ranges, .. } = &mut self.relations[relation as usize - 1] {
            row_ranges.resize(row_ranges.len().max(value as usize + 1), NOT_COMPUTED);
            row_ranges[value as usize] = (from, to);
        }
        RowLookup::Range(from, to)
    }

    /// Returns the row that one member of a sum has for a value of `slot`. A member that begins at a later
    /// slot admits the value, and keeps it.
    fn member_row(&self, member: Relation, slot: u32, value: u32) -> Option<Row> {
        if member == IDENTITY || self.slot(member) != slot {
            return Some(Row { before: value, after: value, next: member, source: member });
        }
        self.row(member, value)
    }

    /// Merges the rows of one value, so that each new value has one row, which goes on with the sum of their
    /// next lines. `UNDEFINED` rows stay separate, because their true new values may differ.
    pub(crate) fn merge_rows(&mut self, order: &VariableOrder, mut rows: Vec<Row>) -> Vec<Row> {
        rows.sort_by_key(|row| row.after);
        let mut merged_rows = Vec::new();
        for group in rows.chunk_by(|row, other| row.after == other.after) {
            if group[0].after == UNDEFINED {
                merged_rows.extend_from_slice(group);
                continue;
            }
            let next = self.sum(order, group.iter().map(|row| row.next).collect());
            merged_rows.push(Row { next, ..group[0] });
        }
        merged_rows
    }

    #[inline]
    pub(crate) fn row_of_sum(&self, number: u32) -> Row {
        self.rows_of_sums[number as usize]
    }

    pub fn clear(&mut self) {
        *self = Relations::default();
    }
}

/// The rows of a relation for one value: at most one row, or a range for `row_of_sum`.
#[derive(Clone, Copy)]
pub enum RowLookup {
    One(Option<Row>),
    Range(u32, u32),
}

/// Returns the next line for a value, if the line admits it.
fn next_line(rules: &RuleSet, line: &Line, value: u32) -> Option<Relation> {
    let next = match line.next {
        Continuation::Always(next) => next,
        Continuation::Depends { zero, .. } if value == 0 => zero,
        Continuation::Depends { other, .. } => other,
        Continuation::Listed(_) => unreachable!("listed rows are not computed"),
    };
    let is_admitted = line.guards.iter().all(|guard| guard.admits(rules, value));
    (is_admitted && next != EMPTY_RELATION).then_some(next)
}

/// Returns the value after the effects, or the missing (update, old value) entry of a blind update.
pub fn apply_effects(rules: &RuleSet, effects: &[Effect], before: u32) -> Result<u32, (u32, u32)> {
    effects.iter().try_fold(before, |value, effect| match *effect {
        Effect::Write(written) => Ok(written),
        Effect::Update { update_id, .. } => {
            rules.blind_updates[update_id as usize].apply(value).ok_or((update_id, value))
        }
    })
}
