//! Builds a dictionary-encoded column of a table: each distinct cell once, and for each row its code.
//!
//! ```text
//! rows       get  put  get  get
//! distinct   get  put
//! codes      0    1    0    0
//! ```
//!
//! Python then examines only the distinct cells (`histories/sources/column.py`). A cell is its text and its
//! `Kind`, so the JSON values `1` and `"1"` are distinct.

use dscheck_util::hashing::FastMap;

use crate::reading::table::{Table, hash_bytes};

/// The type of a cell. Python's `sources/column.py` lists the same numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u8)]
pub enum Kind {
    /// A field that the row does not have.
    Missing,
    Null,
    Text,
    Integer,
    Float,
    Decimal,
    Boolean,
    List,
    Object,
}

/// A list of cells. The text of a string is its content, that of a null is empty, and any other is JSON.
#[derive(Default)]
pub struct Cells {
    kinds: Vec<Kind>,
    /// The offset in `text` at which each cell ends.
    ends: Vec<usize>,
    text: String,
}

impl Cells {
    pub fn len(&self) -> usize {
        self.kinds.len()
    }

    #[inline]
    pub fn get(&self, index: usize) -> (Kind, &str) {
        let begin = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        (self.kinds[index], &self.text[begin..self.ends[index]])
    }

    #[inline]
    fn has_at(&self, index: usize, kind: Kind, text: &str) -> bool {
        let begin = index.checked_sub(1).map_or(0, |before| self.ends[before]);
        self.kinds[index] == kind && self.text.as_bytes()[begin..self.ends[index]] == *text.as_bytes()
    }

    pub fn iter(&self) -> impl ExactSizeIterator<Item = (Kind, &str)> {
        (0..self.len()).map(|index| self.get(index))
    }

    #[inline]
    pub fn push(&mut self, kind: Kind, text: &str) {
        self.kinds.push(kind);
        self.text.push_str(text);
        self.ends.push(self.text.len());
    }

    pub fn clear(&mut self) {
        self.kinds.clear();
        self.ends.clear();
        self.text.clear();
    }
}

#[derive(Default)]
pub struct ColumnBuilder {
    codes: Vec<i32>,
    distinct: Cells,
    index: Table,
    /// The codes of cells of at most seven bytes, by their `pack`. It is faster than `index`, and is used
    /// only while there are at most `CACHED_CELLS` distinct cells.
    short_cells: FastMap<u64, i32>,
    /// The cells of the last rows, which have no code yet. They are looked up in batches, so that their CPU
    /// cache misses overlap.
    pending: Cells,
    pending_hashes: Vec<u32>,
}

/// With more distinct cells than this, the index does not stay in the CPU's cache.
const CACHED_CELLS: usize = 1 << 12;
const BATCH_ROWS: usize = 64;

impl ColumnBuilder {
    pub fn len(&self) -> usize {
        self.codes.len() + self.pending.len()
    }

    /// Adds a row. While there are few distinct cells it is looked up at once, and later in a batch.
    #[inline]
    pub fn push(&mut self, kind: Kind, text: &str) {
        let hash = || hash_bytes(kind as u8, text.as_bytes());
        if self.distinct.len() <= CACHED_CELLS {
            let packed = pack(kind, text);
            if let Some(&code) = packed.and_then(|packed| self.short_cells.get(&packed)) {
                self.codes.push(code);
                return;
            }
            self.intern(hash(), kind, text);
            if let (Some(packed), Some(&code)) = (packed, self.codes.last()) {
                self.short_cells.insert(packed, code);
            }
            return;
        }
        self.pending.push(kind, text);
        self.pending_hashes.push(hash());
        if self.pending.len() == BATCH_ROWS {
            self.flush();
        }
    }

    /// Adds missing cells until the column has `rows` rows.
    #[inline]
    pub fn pad(&mut self, rows: usize) {
        if self.len() < rows {
            self.flush();
            self.intern(hash_bytes(Kind::Missing as u8, b""), Kind::Missing, "");
            self.codes.resize(rows, self.codes[self.codes.len() - 1]);
        }
    }

    pub fn finish(mut self) -> (Vec<i32>, Cells) {
        self.flush();
        (self.codes, self.distinct)
    }

    /// Gives the pending rows their codes. The two buffers are put back afterwards, to reuse their memory.
    fn flush(&mut self) {
        let mut pending = std::mem::take(&mut self.pending);
        let mut hashes = std::mem::take(&mut self.pending_hashes);
        self.index.load_slots(&hashes);
        for ((kind, text), &hash) in pending.iter().zip(&hashes) {
            self.intern(hash, kind, text);
        }
        pending.clear();
        hashes.clear();
        (self.pending, self.pending_hashes) = (pending, hashes);
    }

    /// Appends the code of a cell to `codes`, and adds the cell to `distinct` if it is new.
    #[inline]
    fn intern(&mut self, hash: u32, kind: Kind, text: &str) {
        let found = self.index.find(hash, |code| self.distinct.has_at(code, kind, text));
        let code = found.unwrap_or_else(|| {
            self.distinct.push(kind, text);
            self.index.add(hash)
        });
        self.codes.push(code as i32);
    }
}

/// Returns a number that identifies a cell of at most seven bytes; `None` for a longer one. Its lowest four
/// bits are the kind, the next four the length, and the rest the text.
#[inline]
fn pack(kind: Kind, text: &str) -> Option<u64> {
    let bytes = || text.bytes().fold(0, |word, byte| word << 8 | u64::from(byte));
    (text.len() < 8).then(|| bytes() << 8 | (text.len() as u64) << 4 | kind as u64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn codes_follow_the_first_occurrence_and_kinds_stay_apart() {
        let mut column = ColumnBuilder::default();
        column.push(Kind::Text, "1");
        column.pad(3);
        column.push(Kind::Integer, "1");
        column.push(Kind::Text, "");
        column.push(Kind::Text, "1");
        assert_eq!(column.finish().0, [0, 1, 1, 2, 3, 0]);
    }

    #[test]
    fn batches_keep_the_order_of_rows() {
        let mut column = ColumnBuilder::default();
        let rows = || (0..5 * CACHED_CELLS).filter(|row| row % 101 != 0);
        for row in rows() {
            column.pad(row);
            column.push(Kind::Text, &(row % 9000).to_string());
        }
        let (codes, distinct) = column.finish();
        assert_eq!(distinct.len(), 9001);
        assert!(rows().all(|row| distinct.get(codes[row] as usize).1 == (row % 9000).to_string()));
    }
}
