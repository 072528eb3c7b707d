//! The *features* of a walk's steps: hashes by which the corpus recognises a rare event without knowing the
//! model.
//!
//! ```text
//! family    a feature is                                  for example
//! Methods   how often each method has been taken          two elections, and no crash
//! Effect    a step's changes, with the methods so far     a commit of entry 2, after a crash
//! Values    the values of two variables at all nodes      a leader in term 1, and two followers in term 3
//! Ranks     the same, with outlines for values            a leader whose term is behind both followers
//! Order     two outlines, and which variable is greater   a commit while another node has a later log
//! ```
//!
//! The *outline* of a variable is its shape, its rank among the nodes, and whether it has been greater
//! before. Most combinations of exact values are rare merely because there are so many. Outlines are few, so
//! a rare one is an unusual situation.
//!
//! A *projection* is a family together with the names of its variables, such as "Ranks of role and term".
//! One of the family `Order` has only the name of the variable that has changed.

use dscheck_util::hashing::hash;
use serde::{Deserialize, Serialize};

use crate::expand::{Change, members};
use crate::rules::{Digest, MAX_COLUMNS, MAX_ROWS, Signature, Variables};

/// The count of a method's steps stops at this number.
const MAX_COUNTED_STEPS: u8 = 2;
/// Further methods are counted together with these.
const MAX_METHODS: usize = 64;

#[derive(Clone, Copy)]
pub enum Family {
    Methods,
    Effect,
    Values,
    Ranks,
    Order,
}

pub const FAMILIES: usize = 5;

#[derive(Clone, Copy, Serialize, Deserialize)]
pub struct ProjectionId(u16);

impl ProjectionId {
    pub const COUNT: usize = FAMILIES * MAX_COLUMNS * MAX_COLUMNS;

    #[inline]
    fn new(family: Family, first: usize, second: usize) -> ProjectionId {
        let columns = first * MAX_COLUMNS + second;
        ProjectionId((columns * FAMILIES + family as usize) as u16)
    }

    pub fn index(self) -> usize {
        self.0.into()
    }

    pub fn family(self) -> usize {
        self.index() % FAMILIES
    }
}

/// A variable of one node.
#[derive(Clone, Copy, Default)]
struct Variable {
    digest: Digest,
    /// The highest level that it has had before the last step.
    peak: i32,
    /// Hashes of its value and of its outline, each with its column.
    value: u64,
    outline: u64,
}

/// Follows the steps of one walk.
pub struct FeatureExtractor<'a> {
    variables: &'a Variables,
    /// By column.
    table: Vec<[Variable; MAX_ROWS]>,
    /// A bit for each column that the last step has changed, and for each whose hashes are outdated.
    changed: u32,
    stale: u32,
    /// By column: the row of its last change.
    changed_rows: [usize; MAX_COLUMNS],
    /// The number of steps of each method, whatever their arguments.
    counts: [u8; MAX_METHODS],
    counts_hash: u64,
    has_new_count: bool,
    /// A bit for each method that was taken.
    methods: u64,
    /// A hash of the last step's method, and of its changes to the variables.
    effect: u64,
}

impl<'a> FeatureExtractor<'a> {
    pub fn new(variables: &'a Variables, initial: &[(u32, u32)]) -> FeatureExtractor<'a> {
        let mut extractor = FeatureExtractor {
            variables,
            table: vec![Default::default(); variables.columns],
            changed: 0,
            changed_rows: [0; MAX_COLUMNS],
            stale: (1 << variables.columns) - 1,
            counts: [0; MAX_METHODS],
            counts_hash: 0,
            has_new_count: false,
            methods: 0,
            effect: 0,
        };
        initial.iter().for_each(|&(slot, after)| extractor.add_change(Change { slot, before: 0, after }));
        extractor
    }

    pub fn add_step(&mut self, signature: Signature, changes: &[Change]) {
        let method = signature.method as usize % MAX_METHODS;
        let method_hash = hash(method as u64);
        (self.changed, self.effect) = (0, method_hash);
        changes.iter().for_each(|&change| self.add_change(change));
        self.stale |= self.changed;
        self.methods |= 1 << method;
        self.has_new_count = self.counts[method] < MAX_COUNTED_STEPS;
        if self.has_new_count {
            self.counts[method] += 1;
            self.counts_hash = self.counts_hash.wrapping_add(method_hash);
        }
    }

    fn add_change(&mut self, change: Change) {
        let Some(slot) = self.variables.get(change.slot) else { return };
        let column = &mut self.table[slot.column][..self.variables.rows];
        if self.changed & 1 << slot.column == 0 {
            self.changed |= 1 << slot.column;
            column.iter_mut().for_each(|variable| variable.peak = variable.peak.max(variable.digest.level));
        }
        let (before, after) = (slot.digest(change.before), slot.digest(change.after));
        column[slot.row].digest.replace_part(before, after);
        self.changed_rows[slot.column] = slot.row;
        let difference = after.exact.wrapping_sub(before.exact);
        self.effect = self.effect.wrapping_add(hash(difference ^ slot.column as u64));
    }

    fn update_hashes(&mut self) {
        for number in list_bits(std::mem::take(&mut self.stale)) {
            let column = &mut self.table[number][..self.variables.rows];
            for row in 0..column.len() {
                let Digest { exact, shape, level } = column[row].digest;
                let rank = column.iter().filter(|other| other.digest.level > level).count();
                let position = (number * MAX_ROWS + rank) * 2 + usize::from(level < column[row].peak);
                column[row].outline = hash(u64::from(shape) << 32 | position as u64);
                column[row].value = hash(!exact ^ number as u64);
            }
        }
    }

    /// Calls `visit` with each feature that the last step may have changed.
    #[inline]
    pub fn for_each(&mut self, mut visit: impl FnMut(ProjectionId, u64)) {
        if self.has_new_count {
            visit(ProjectionId::new(Family::Methods, 0, 0), self.counts_hash);
        }
        visit(ProjectionId::new(Family::Effect, 0, 0), hash(self.effect ^ self.methods));
        self.update_hashes();
        // Each pair is visited once, so a changed column is no partner of the later ones.
        let mut partners = (1 << self.variables.columns) - 1;
        for column in list_bits(self.changed) {
            for partner in list_bits(partners) {
                self.visit_columns(column.min(partner), column.max(partner), &mut visit);
                self.visit_orders(column, partner, &mut visit);
            }
            partners &= !(1 << column);
        }
    }

    #[inline]
    fn visit_columns(&self, first: usize, second: usize, visit: &mut impl FnMut(ProjectionId, u64)) {
        // These are sums, so the order of the nodes does not matter.
        let (mut values, mut ranks) = (0_u64, 0_u64);
        for (one, other) in self.table[first][..self.variables.rows].iter().zip(&self.table[second]) {
            values = values.wrapping_add(combine(one.value, other.value));
            ranks = ranks.wrapping_add(combine(one.outline, other.outline));
        }
        visit(ProjectionId::new(Family::Values, first, second), values);
        visit(ProjectionId::new(Family::Ranks, first, second), ranks);
    }

    /// Compares the changed variable of a column with those of the other rows. Its own row counts only if no
    /// other has the partner.
    #[inline]
    fn visit_orders(&self, column: usize, partner: usize, visit: &mut impl FnMut(ProjectionId, u64)) {
        let (row, rows) = (self.changed_rows[column], self.variables.rows_of[partner]);
        let changed = &self.table[column][row];
        for other_row in list_bits(if rows == 1 << row { rows } else { rows & !(1 << row) }) {
            let other = &self.table[partner][other_row];
            let comparison = changed.digest.level.cmp(&other.digest.level) as i32;
            let feature = combine(changed.outline, other.outline.rotate_left((32 + 16 * comparison) as u32));
            visit(ProjectionId::new(Family::Order, column, 0), feature);
        }
    }
}

fn list_bits(bits: u32) -> impl Iterator<Item = usize> {
    members(0, bits.into()).map(|bit| bit as usize)
}

/// Mixes two hashes.
#[inline]
fn combine(first: u64, second: u64) -> u64 {
    let product = u128::from(first) * u128::from(second);
    (product >> 64) as u64 ^ product as u64
}
