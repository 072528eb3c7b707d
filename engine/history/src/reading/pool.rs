//! Interns values as 64-bit codes; mirrors `dscheck.histories.values`.
//!
//! Two values have the same code exactly if they are equal and of the same type, so the checkers compare
//! values as integers. In a new pool:
//!
//! ```text
//! value           code
//! nil             NIL
//! 7               7                    an integer below 2^60 is its own code
//! "ann"           ATOM_BASE + 0        any other scalar is an atom
//! [7, "ann"]      COMPOUND_BASE + 0    a list, set or map is a compound, stored as the codes of its items
//! ```

use super::table::{Table, hash_bytes, hash_codes};

pub const NIL: i64 = i64::MIN;
pub const COMPOUND_BASE: i64 = 1 << 61;
pub const ATOM_BASE: i64 = 1 << 62;
/// Integers of a smaller magnitude are their own codes.
const SMALL: i64 = 1 << 60;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
#[repr(u8)]
pub enum Kind {
    List = 0,
    Set = 1,
    Map = 2,
}

/// Atom kinds; must match `dscheck.histories.values`.
pub const TEXT: u8 = 0;
pub const BYTES: u8 = 1;
pub const BOOL: u8 = 2;
pub const FLOAT: u8 = 3;
pub const INTEGER: u8 = 4;
pub const DECIMAL: u8 = 5;
pub const RATIO: u8 = 6;

#[derive(Default)]
pub struct Pool {
    pub atom_kinds: Vec<u8>,
    /// The end offset of each atom in `atom_bytes`. An atom starts where the previous one ends.
    pub atom_ends: Vec<i64>,
    /// Atom contents: UTF-8 text, raw bytes, one byte for a boolean, eight little-endian bytes for a float,
    /// or digits for other numbers.
    pub atom_bytes: Vec<u8>,
    pub kinds: Vec<u8>,
    /// The end offset of each compound in `items`.
    pub ends: Vec<i64>,
    /// The codes of the items of all compounds. A map's keys and values alternate.
    pub items: Vec<i64>,
    /// If set, nothing is interned and atoms and compounds get the code NIL. Used to validate skipped input.
    pub discard_values: bool,
    /// A hash index of the atoms. Its IDs are the indices into `atom_kinds`.
    known_atoms: Table,
    /// The same for the compounds.
    known_compounds: Table,
}

impl Pool {
    pub(crate) fn integer(&mut self, value: i64) -> i64 {
        if value > -SMALL && value < SMALL {
            value
        } else {
            self.intern(INTEGER, value.to_string().as_bytes())
        }
    }

    /// `digits` are decimal, with an optional minus sign and no leading zeros.
    pub(crate) fn digits(&mut self, digits: &str) -> i64 {
        match digits.parse() {
            Ok(value) => self.integer(value),
            Err(_) => self.intern(INTEGER, digits.as_bytes()),
        }
    }

    pub fn text(&mut self, text: &str) -> i64 {
        self.intern(TEXT, text.as_bytes())
    }

    pub(crate) fn boolean(&mut self, value: bool) -> i64 {
        self.intern(BOOL, &[value.into()])
    }

    /// Both zeros share one code, and so do all NaNs.
    pub(crate) fn float(&mut self, value: f64) -> i64 {
        let value = if value == 0.0 { 0.0 } else { value };
        let value = if value.is_nan() { f64::NAN } else { value };
        self.intern(FLOAT, &value.to_le_bytes())
    }

    /// `digits` must be in the canonical form of the module `numbers`, since only the texts are compared.
    pub(crate) fn decimal(&mut self, digits: &str) -> i64 {
        self.intern(DECIMAL, digits.as_bytes())
    }

    /// The ratio must be in lowest terms.
    pub(crate) fn ratio(&mut self, digits: &str) -> i64 {
        self.intern(RATIO, digits.as_bytes())
    }

    pub fn bytes(&mut self, bytes: &[u8]) -> i64 {
        self.intern(BYTES, bytes)
    }

    /// Set items and map pairs must be sorted by code and free of duplicates.
    pub(crate) fn compound(&mut self, kind: Kind, items: &[i64]) -> i64 {
        if self.discard_values {
            return NIL;
        }
        let hash = hash_codes(kind as u8, items);
        let same = |at| self.kinds[at] == kind as u8 && self.compound_items(at) == items;
        if let Some(number) = self.known_compounds.find(hash, same) {
            return COMPOUND_BASE + number as i64;
        }
        self.kinds.push(kind as u8);
        self.items.extend_from_slice(items);
        self.ends.push(self.items.len() as i64);
        COMPOUND_BASE + self.known_compounds.add(hash) as i64
    }

    /// Sorts and deduplicates `items` in place, and returns the code of their set.
    pub fn set(&mut self, items: &mut Vec<i64>) -> i64 {
        items.sort_unstable();
        items.dedup();
        self.compound(Kind::Set, items)
    }

    /// Returns the code of the map with these pairs, or `None` if a key is duplicated.
    pub fn map(&mut self, pairs: &mut [(i64, i64)]) -> Option<i64> {
        pairs.sort_unstable();
        // While values are discarded, different keys may all have the code NIL, so duplicates cannot be seen.
        if !self.discard_values && pairs.windows(2).any(|two| two[0].0 == two[1].0) {
            return None;
        }
        let items: Vec<i64> = pairs.iter().flat_map(|&(key, value)| [key, value]).collect();
        Some(self.compound(Kind::Map, &items))
    }

    /// Returns the items of `code` if it is a compound of the given kind.
    pub(crate) fn items_of(&self, code: i64, kind: Kind) -> Option<&[i64]> {
        let at = usize::try_from(code.checked_sub(COMPOUND_BASE)?).ok()?;
        (self.kinds.get(at) == Some(&(kind as u8))).then(|| self.compound_items(at))
    }

    /// Returns the kind (TEXT, BYTES, ...) and the bytes of `code` if it is an atom.
    pub(crate) fn atom_of(&self, code: i64) -> Option<(u8, &[u8])> {
        let at = usize::try_from(code.checked_sub(ATOM_BASE)?).ok()?;
        self.atom_kinds.get(at).map(|&kind| (kind, self.atom_content(at)))
    }

    fn compound_items(&self, at: usize) -> &[i64] {
        let begin = if at == 0 { 0 } else { self.ends[at - 1] };
        &self.items[begin as usize..self.ends[at] as usize]
    }

    fn atom_content(&self, at: usize) -> &[u8] {
        let begin = if at == 0 { 0 } else { self.atom_ends[at - 1] };
        &self.atom_bytes[begin as usize..self.atom_ends[at] as usize]
    }

    /// Frees the hash index of the atoms. It is rebuilt if another atom is interned.
    pub(crate) fn free_atom_index(&mut self) {
        self.known_atoms = Table::default();
    }

    fn rebuild_atom_index(&mut self) {
        for at in 0..self.atom_kinds.len() {
            self.known_atoms.add(hash_bytes(self.atom_kinds[at], self.atom_content(at)));
        }
    }

    pub(super) fn intern(&mut self, kind: u8, bytes: &[u8]) -> i64 {
        if self.discard_values {
            return NIL;
        }
        if self.known_atoms.is_empty() && !self.atom_kinds.is_empty() {
            self.rebuild_atom_index();
        }
        let hash = hash_bytes(kind, bytes);
        let same = |at| self.atom_kinds[at] == kind && self.atom_content(at) == bytes;
        if let Some(number) = self.known_atoms.find(hash, same) {
            return ATOM_BASE + number as i64;
        }
        self.atom_kinds.push(kind);
        self.atom_bytes.extend_from_slice(bytes);
        self.atom_ends.push(self.atom_bytes.len() as i64);
        ATOM_BASE + self.known_atoms.add(hash) as i64
    }
}

#[cfg(test)]
mod tests {
    use super::Pool;

    #[test]
    fn strings_keep_their_codes_after_the_index_is_freed() {
        let mut pool = Pool::default();
        let texts: Vec<String> = (0..1000).map(|number| format!("value-{number}")).collect();
        let codes: Vec<i64> = texts.iter().map(|text| pool.text(text)).collect();
        pool.free_atom_index();
        assert!(texts.iter().zip(&codes).all(|(text, &code)| pool.text(text) == code));
        assert!(!codes.contains(&pool.text("another")));
        assert_eq!(pool.atom_kinds.len(), 1001);
    }
}
