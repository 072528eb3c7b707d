//! The variables of a model as a table, from which random walks compute the features of a state.
//!
//! ```text
//!            term   voted_for   votes
//! s1         2      itself      {itself, another}
//! s2         2      another     {}
//! ```
//!
//! A *row* is a node, a key of the model's tables, or the model itself (row 0). A *column* is the name of a
//! variable. In the `Digest` of a value, nodes have no names, so that states which differ only in those have
//! the same features. Messages are not in the table.

use dscheck_util::hashing::hash;
use dscheck_util::replicas::LoggedVec;
use dscheck_util::replicate;
use serde::{Deserialize, Serialize};

use crate::compiled::program::Program;
use crate::compiled::value::{Kind, Value};

/// Further rows and columns are merged with these, which bounds the features of a step.
pub const MAX_ROWS: usize = 8;
pub const MAX_COLUMNS: usize = 24;
/// The later values of a slot, such as those of a history, count by their numbers.
const MAX_DIGESTS: usize = 1 << 14;

/// The later values of a slot that no compiled run has read share one shape.
const MAX_UNKNOWN_SHAPES: u32 = 4;
/// The shape of a collection is its size, up to this number.
const SHAPE_ITEMS: usize = 2;

/// That of a variable is the sum of those of its slots. A slot's first value has the default.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub struct Digest {
    pub exact: u64,
    /// A hash of the value without its integers.
    pub shape: u32,
    /// Its greatest integer, such as the latest term in a log.
    pub level: i32,
}

impl Digest {
    #[inline]
    pub fn replace_part(&mut self, old: Digest, new: Digest) {
        self.exact = self.exact.wrapping_sub(old.exact).wrapping_add(new.exact);
        self.shape = self.shape.wrapping_sub(old.shape).wrapping_add(new.shape);
        self.level = self.level.wrapping_sub(old.level).wrapping_add(new.level);
    }

    fn of_atom(key: u64) -> Digest {
        Digest { exact: hash(key), shape: hash(key) as u32, level: 0 }
    }
}

/// One of the slots of a variable.
#[derive(Clone, Serialize, Deserialize)]
pub struct VariableSlot {
    slot: u32,
    /// The number of its row before any merging. For a node, that is as in a `Signature`.
    owner: u32,
    pub row: usize,
    pub column: usize,
    /// Identifies the member or key that the slot is for.
    member: u64,
    /// By value, as far as they are known.
    digests: LoggedVec<Digest>,
}

replicate!(whole Digest);
replicate!(VariableSlot { digests; whole slot, owner, row, column, member });

impl VariableSlot {
    /// The engine knows only the values that compiled runs have used, so any other counts as different from
    /// those of all other slots.
    #[inline]
    pub fn digest(&self, value: u32) -> Digest {
        let by_number = || Digest {
            shape: value.min(MAX_UNKNOWN_SHAPES),
            ..Digest::of_atom(u64::from(self.slot) << 32 | u64::from(value))
        };
        self.digests.get(value as usize).copied().unwrap_or_else(by_number)
    }
}

#[derive(Default, Serialize, Deserialize)]
pub struct Variables {
    slots: LoggedVec<VariableSlot>,
    /// By slot: its position in `slots`.
    positions: LoggedVec<Option<u32>>,
    pub rows: usize,
    pub columns: usize,
    /// By column: a bit for each row that has this variable.
    pub rows_of: [u32; MAX_COLUMNS],
}

replicate!(Variables { slots, positions; whole rows, columns, rows_of });

impl Variables {
    pub fn add_slot(&mut self, slot: u32, owner: u32, column: usize, member: u64, is_membership: bool) {
        let (row, column, member) = (owner as usize % MAX_ROWS, column % MAX_COLUMNS, hash(member));
        (self.rows, self.columns) = (self.rows.max(row + 1), self.columns.max(column + 1));
        self.rows_of[column] |= 1 << row;
        self.positions.grow(slot as usize + 1, None);
        self.positions[slot as usize] = Some(self.slots.len() as u32);
        let mut digests = vec![Digest::default()];
        digests.extend(is_membership.then_some(Digest { exact: member, shape: 1, level: 0 }));
        self.slots.push(VariableSlot { slot, owner, row, column, member, digests: digests.into() });
    }

    #[inline]
    pub(crate) fn get(&self, slot: u32) -> Option<&VariableSlot> {
        Some(&self.slots[(*self.positions.get(slot as usize)?)? as usize])
    }

    pub fn list_slots(&self) -> impl Iterator<Item = u32> {
        self.slots.iter().map(|slot| slot.slot)
    }

    pub(crate) fn digest_new_values(&mut self, program: &Program) {
        for position in 0..self.slots.len() {
            let Some(known) = program.slots.get(self.slots[position].slot as usize) else { continue };
            for number in self.slots[position].digests.len()..known.values.len().min(MAX_DIGESTS) {
                let slot = &mut self.slots[position];
                let digest = match known.values[number] {
                    Value::UNSET => slot.digest(number as u32),
                    value => {
                        let digest = digest_value(program, value, slot.owner, 0);
                        Digest { exact: hash(slot.member ^ digest.exact), ..digest }
                    }
                };
                slot.digests.push(digest);
            }
        }
    }
}

fn digest_value(program: &Program, value: Value, owner: u32, depth: u32) -> Digest {
    match value {
        Value::Int(level) => Digest { exact: hash(value.bits()), shape: 1, level },
        Value::Atom(id) if program.atom(id).is_node => {
            let is_owner = program.atom(id).rank.is_some_and(|rank| rank + 1 == owner);
            Digest::of_atom(u64::MAX - u64::from(is_owner))
        }
        // The earlier items of a long list are not traversed again for each new one.
        Value::Stored(id) if depth == 0 || program.store.kind(id) != Kind::Chain => {
            let (kind, items) = (program.store.kind(id), program.store.items(id));
            let mut whole = Digest::of_atom(kind.class().map_or(0, u64::from));
            whole.shape ^= items.len().min(SHAPE_ITEMS) as u32;
            for &item in items {
                let item = digest_value(program, item, owner, depth + 1);
                let earlier = if kind.is_set() { whole.exact } else { hash(whole.exact) };
                (whole.exact, whole.level) =
                    (earlier.wrapping_add(hash(item.exact)), whole.level.max(item.level));
                // The entry of a dict is a tuple of one item.
                if kind.class().is_some() || (kind == Kind::Tuple && items.len() == 1) {
                    whole.shape = kind.add_hash(whole.shape, item.shape);
                }
            }
            whole
        }
        _ => Digest::of_atom(value.bits()),
    }
}
