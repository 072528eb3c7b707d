//! Words, and the layout of objects.
//!
//! A word below `OBJECTS` is an integer. Any other is the address of an object, in one of these regions:
//!
//! ```text
//! OBJECTS    None, strings, nodes and other atoms, each of which equals only itself
//! FALSE      the two booleans
//! CONSTANTS  the model's constant containers
//! ARENAS     for each thread, its mutable objects
//! (the rest) interned tuples and records, frozen containers, and the parts of states
//! ```
//!
//! An object begins with its *head* (class, kind and flags), its length, and the address of its items. The
//! length is also its truth value. A dict has a key and a value for each entry.

pub type Word = i32;

/// The object at this address stands for all integers: `word.max(OBJECTS)` always has a head. As a value, it
/// means that a variable or an argument has none.
pub const OBJECTS: Word = 1 << 30;
pub const ABSENT: Word = OBJECTS;
pub const NONE: Word = OBJECTS + HEADER;
pub const FALSE: Word = OBJECTS + (1 << 20);
pub const TRUE: Word = FALSE + HEADER;
pub const CONSTANTS: Word = TRUE + HEADER;
pub const ARENAS: Word = CONSTANTS + (1 << 20);
pub const ARENA_WORDS: Word = 1 << 20;

pub const HEAD: Word = 0;
pub const LEN: Word = 1;
pub const DATA: Word = 2;
/// Of an immutable object. It is equal for values that Python finds equal, and depends on no address.
pub const HASH: Word = 3;
pub const HEADER: Word = 4;

pub const CLASS_MASK: Word = 0xffff;
const KIND_SHIFT: Word = 16;
pub const ITERABLE: Word = 1 << 20;
/// Its entries have two words each.
pub const PAIRS: Word = 1 << 21;
/// Python may have its entries in any order. This includes a list that was built from such a container.
pub const UNORDERED: Word = 1 << 22;
/// It can change, or has a part that can.
pub const MUTABLE: Word = 1 << 23;
/// It has such a part.
pub const NESTED: Word = 1 << 24;
/// Python finds it equal to another immutable value, as with `(1,)` and `(True,)`.
pub const TWIN: Word = 1 << 25;
/// A record with `order=True`.
pub const SORTABLE: Word = 1 << 26;

/// How an object behaves. A built-in class has the number of its kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    Int,
    Bool,
    Atom,
    /// Its items are its code points.
    Text,
    /// Its first item is its rank.
    Node,
    Tuple,
    Record,
    FrozenSet,
    Range,
    List,
    Deque,
    Set,
    Dict,
    MutableRecord,
}

impl Kind {
    pub const ALL: [Kind; 14] = {
        use Kind::*;
        [Int, Bool, Atom, Text, Node, Tuple, Record, FrozenSet, Range, List, Deque, Set, Dict, MutableRecord]
    };

    #[inline]
    pub fn of(head: Word) -> Kind {
        Kind::ALL[((head >> KIND_SHIFT & 15) as usize).min(Kind::ALL.len() - 1)]
    }

    pub const fn head(self) -> Word {
        let flags = match self {
            Kind::Int | Kind::Bool => TWIN,
            Kind::Atom | Kind::Text | Kind::Node | Kind::Record => 0,
            Kind::Tuple => ITERABLE,
            Kind::FrozenSet => ITERABLE | UNORDERED,
            Kind::Range | Kind::List | Kind::Deque => ITERABLE | MUTABLE,
            Kind::Set => ITERABLE | MUTABLE | UNORDERED,
            Kind::Dict => ITERABLE | MUTABLE | PAIRS,
            Kind::MutableRecord => MUTABLE,
        };
        self as Word | (self as Word) << KIND_SHIFT | flags
    }

    pub fn is_set(self) -> bool {
        matches!(self, Kind::Set | Kind::FrozenSet)
    }

    pub fn is_sequence(self) -> bool {
        matches!(self, Kind::Tuple | Kind::Range | Kind::List | Kind::Deque)
    }
}

#[inline]
pub fn stride(head: Word) -> usize {
    1 + usize::from(head & PAIRS != 0)
}

pub fn from_bool(truth: bool) -> Word {
    if truth { TRUE } else { FALSE }
}

/// Returns the value of an integer or a boolean.
#[inline]
pub fn to_number(word: Word) -> Option<i32> {
    match word {
        ..OBJECTS => Some(word),
        FALSE => Some(0),
        TRUE => Some(1),
        _ => None,
    }
}

/// A view of the heap's words, which is valid until the heap grows.
///
/// Its methods do not check addresses. They rely on this invariant: each word that the runtime returns to
/// generated code, or stores in an object, is an integer or the address of a live object, even after a miss.
/// A thread writes only to its own arena, and to objects that it has not published yet.
#[derive(Clone, Copy)]
pub struct Memory {
    /// The address of word 0, which is before the allocation.
    pub base: *mut Word,
    /// The end of the arenas.
    pub interned: Word,
}

// SAFETY: threads write to disjoint words, but for the flag `TWIN`, which is set atomically.
unsafe impl Send for Memory {}
// SAFETY: as for `Send`.
unsafe impl Sync for Memory {}

impl Memory {
    #[inline]
    pub fn pointer(self, address: Word) -> *mut Word {
        debug_assert!(address >= OBJECTS);
        self.base.wrapping_add(address as usize)
    }

    #[inline]
    pub fn get(self, address: Word) -> Word {
        // SAFETY: see `Memory`.
        unsafe { self.pointer(address).read() }
    }

    #[inline]
    pub fn set(self, address: Word, word: Word) {
        // SAFETY: see `Memory`.
        unsafe { self.pointer(address).write(word) }
    }

    /// The caller must not write to these words while it has the slice.
    #[inline]
    pub fn slice<'a>(self, address: Word, count: usize) -> &'a [Word] {
        // SAFETY: see `Memory`.
        unsafe { std::slice::from_raw_parts(self.pointer(address), count) }
    }

    /// The caller must not read these words in another way while it has the slice.
    #[inline]
    pub fn slice_mut<'a>(self, address: Word, count: usize) -> &'a mut [Word] {
        // SAFETY: see `Memory`.
        unsafe { std::slice::from_raw_parts_mut(self.pointer(address), count) }
    }

    #[inline]
    pub fn head(self, word: Word) -> Word {
        self.get(word.max(OBJECTS) + HEAD)
    }

    #[inline]
    pub fn kind(self, word: Word) -> Kind {
        Kind::of(self.head(word))
    }

    /// Returns the number of entries; 0 for an integer.
    #[inline]
    pub fn len(self, word: Word) -> usize {
        self.get(word.max(OBJECTS) + LEN) as usize
    }

    #[inline]
    pub fn items<'a>(self, word: Word) -> &'a [Word] {
        let object = word.max(OBJECTS);
        self.slice(self.get(object + DATA), self.len(object) * stride(self.head(object)))
    }

    /// Returns the items of a container, or the keys of a dict.
    #[inline]
    pub fn members<'a>(self, word: Word) -> impl Iterator<Item = Word> + 'a {
        self.items(word).iter().copied().step_by(stride(self.head(word)))
    }

    #[inline]
    pub fn hash(self, word: Word) -> Word {
        if word < OBJECTS { word } else { self.get(word + HASH) }
    }

    /// Returns whether a word that a method can see is an object that is not interned.
    #[inline]
    pub fn is_mutable(self, word: Word) -> bool {
        (CONSTANTS..self.interned).contains(&word)
    }

    #[inline]
    pub fn has_open_order(self, word: Word) -> bool {
        self.head(word) & UNORDERED != 0 && self.len(word) > 1
    }

    /// Returns the flag that a container needs if it takes the entries of this one.
    #[inline]
    pub fn order_flag(self, word: Word) -> Word {
        if self.has_open_order(word) { UNORDERED } else { 0 }
    }

    /// Writes an object whose items follow its header.
    pub fn write_object(self, address: Word, head: Word, hash: Word, items: &[Word]) {
        let len = (items.len() / stride(head)) as Word;
        self.slice_mut(address, HEADER as usize).copy_from_slice(&[head, len, address + HEADER, hash]);
        self.slice_mut(address + HEADER, items.len()).copy_from_slice(items);
    }
}
