//! The contents of the key-value store during the search, with an undo log and a fingerprint.
//!
//! The search tries an operation and may take it back:
//!
//! ```text
//! let mark = cells.mark();
//! cells.set(key, cell);   // logs the old cell, and updates the fingerprint
//! cells.undo(mark);       // restores both
//! ```
//!
//! The fingerprint is a 128-bit hash of the contents, by which the search recognises a state that it has
//! seen. Each change XORs in the hashes of the old and the new cell. So it takes constant time, and equal
//! contents have equal fingerprints in any order of changes.

use dscheck_util::hashing::{FastMap, hash};

use super::operation::{Comparison, Entry, Field, Key, Lifetime, Origin, Schema, Span};

#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Cell {
    pub entry: Entry,
    pub lifetime: Lifetime,
    /// The index in `Cells::constraints` of the comparisons that its unknown fields must satisfy; 0 for none.
    pub constraints: u32,
    /// What last changed it: a call or an expiry. It is `Origin::Initial` if nothing has.
    pub writer: Origin,
}

impl Cell {
    pub fn new(entry: Entry, lifetime: Lifetime, writer: Origin) -> Cell {
        Cell { entry, lifetime, constraints: 0, writer }
    }

    fn fingerprint(&self, key: Key) -> u128 {
        // Encode each lifetime as a different number.
        let lifetime = match self.lifetime {
            Lifetime::Forever => -1,
            Lifetime::Initial => -2,
            Lifetime::Timer(row) => i64::from(row),
            Lifetime::Lease(lease) => -3 - i64::from(lease),
        };
        let Entry([exists, value, version, created, writes]) = self.entry;
        // The writer is left out, so that orders with the same contents are recognised as equal. But it
        // matters whether the value is still the initial one. The search refuses to overwrite a value that a
        // later read needs, unless some call can write it again. Suppose that x starts as 1, and that the
        // history has one put(x, 1). The initial 1 may be overwritten, since the put may still come. The 1
        // that the put wrote may not.
        let is_initial = exists != 0 && self.writer == Origin::Initial;
        let key_and_origin = 2 * i64::from(key) + i64::from(is_initial);
        let constraints = i64::from(self.constraints);
        fingerprint(&[key_and_origin, exists, value, version, created, writes, lifetime, constraints])
    }
}

pub fn fingerprint(words: &[i64]) -> u128 {
    let (mut low, mut high) = (words.len() as u64, 0);
    for &word in words {
        // Three Feistel rounds, which lose nothing of the state.
        low ^= word as u64;
        high ^= hash(low);
        low ^= hash(high);
        high ^= hash(low);
        low = low.rotate_left(1).wrapping_add(high);
    }
    (u128::from(high) << 64) | u128::from(low)
}

enum Change {
    /// The cell had this content before.
    Cell(Key, Cell),
    /// This tag of the key was added to `Cells::tags`.
    Tag(Key, i64),
}

#[derive(Clone, Copy, Default)]
pub struct Mark {
    /// The length of the undo log.
    changes: usize,
    pub fingerprint: u128,
}

pub struct Cells {
    cells: Vec<Cell>,
    /// A bit for each cell that exists or may exist.
    occupied: Vec<u64>,
    /// Maps (key, tag) to the value that the tag stands for, and its writer. A tag must never stand for two
    /// values of a key. This map has the pairs that follow only from the current order, as when a call
    /// returns the tag without the value. Pairs that a single result shows are the same in every order, and
    /// are in `Observations::tags`.
    tags: FastMap<(Key, i64), (i64, Origin)>,
    /// Each distinct list of constraints, so that a cell needs only its index. The first is empty.
    constraints: Vec<Vec<Comparison>>,
    /// The index of each such list.
    constraint_numbers: FastMap<Vec<Comparison>, u32>,
    undo_log: Vec<Change>,
    /// It is 0 for the initial contents, and covers the changes of `cells` and `tags` since then.
    fingerprint: u128,
}

impl Cells {
    /// Returns the initial contents: absent keys if the store starts empty, and otherwise unknown ones.
    pub fn new(schema: &Schema) -> Cells {
        let count = schema.names.len();
        let mut cells = Cells {
            cells: vec![Cell::new(Entry::ABSENT, Lifetime::Forever, Origin::Initial); count],
            occupied: vec![0; count.div_ceil(64)],
            tags: FastMap::default(),
            constraints: vec![Vec::new()],
            constraint_numbers: FastMap::default(),
            undo_log: Vec::new(),
            fingerprint: 0,
        };
        if !schema.starts_empty {
            for key in 0..count as Key {
                cells.write(key, Cell::new(Entry::ANY, Lifetime::Initial, Origin::Initial));
            }
        }
        // The value of the compaction's cell is the compacted revision. An empty store has not been
        // compacted, which is written as -1. For any other store, that value is unknown.
        let compacted =
            if schema.starts_empty { Entry::PRESENT.with(Field::Value, -1) } else { Entry::PRESENT };
        cells.write(schema.compaction(), Cell::new(compacted, Lifetime::Forever, Origin::Initial));
        cells
    }

    pub fn get(&self, key: Key) -> &Cell {
        &self.cells[key as usize]
    }

    /// Changes a cell so that `undo` can restore it.
    pub fn set(&mut self, key: Key, cell: Cell) {
        let old = *self.get(key);
        self.undo_log.push(Change::Cell(key, old));
        self.fingerprint ^= old.fingerprint(key) ^ cell.fingerprint(key);
        self.write(key, cell);
    }

    /// Changes a cell without logging it.
    fn write(&mut self, key: Key, cell: Cell) {
        let (word, bit) = (&mut self.occupied[key as usize / 64], 1 << (key % 64));
        *word = if cell.entry[Field::Exists] == 0 { *word & !bit } else { *word | bit };
        self.cells[key as usize] = cell;
    }

    /// Returns the first cell of a span that exists or may exist, and moves the span's start past it.
    pub fn next_occupied(&self, span: &mut Span) -> Option<Key> {
        while span.start < span.end {
            let bits = self.occupied[span.start as usize / 64] >> (span.start % 64);
            if bits != 0 {
                let key = span.start + bits.trailing_zeros();
                span.start = key + 1;
                return (key < span.end).then_some(key);
            }
            span.start = (span.start + 1).next_multiple_of(64);
        }
        None
    }

    pub fn tagged_value(&self, key: Key, tag: i64) -> Option<&(i64, Origin)> {
        self.tags.get(&(key, tag))
    }

    pub fn add_tag(&mut self, key: Key, tag: i64, value: i64, writer: Origin) {
        self.tags.insert((key, tag), (value, writer));
        self.undo_log.push(Change::Tag(key, tag));
        self.fingerprint ^= fingerprint(&[key.into(), tag, value]);
    }

    pub fn constraints(&self, key: Key) -> &[Comparison] {
        &self.constraints[self.get(key).constraints as usize]
    }

    /// Returns the index of a list of constraints, for `Cell::constraints`.
    pub fn number_constraints(&mut self, mut constraints: Vec<Comparison>) -> u32 {
        if constraints.is_empty() {
            return 0;
        }
        constraints.sort();
        *self.constraint_numbers.entry(constraints).or_insert_with_key(|constraints| {
            self.constraints.push(constraints.clone());
            self.constraints.len() as u32 - 1
        })
    }

    pub fn mark(&self) -> Mark {
        Mark { changes: self.undo_log.len(), fingerprint: self.fingerprint }
    }

    pub fn undo(&mut self, mark: Mark) {
        while self.undo_log.len() > mark.changes {
            match self.undo_log.pop() {
                Some(Change::Cell(key, cell)) => self.write(key, cell),
                Some(Change::Tag(key, tag)) => drop(self.tags.remove(&(key, tag))),
                None => {}
            }
        }
        self.fingerprint = mark.fingerprint;
    }
}
