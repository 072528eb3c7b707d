//! The memory that all threads share, and the interning of values in it.
//!
//! Threads add values without locks, so addresses depend on timing. No result does: sets are sorted by the
//! hashes of their members. The heap grows only while no thread runs.

use std::cell::Cell;
use std::cmp::Ordering;
use std::mem::MaybeUninit;
use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed};
use std::sync::atomic::{AtomicI32, AtomicU64, AtomicUsize};

use dscheck_util::hashing::hash;

use super::memory::*;
use super::{Miss, Outcome};

const FIRST_WORDS: usize = 1 << 18;
const FIRST_ENTRIES: usize = 1 << 12;

/// A hash table of addresses, with linear probing. An entry has the hash in its high half; 0 is free.
struct Index {
    entries: Vec<AtomicU64>,
    used: AtomicUsize,
}

impl Index {
    fn new(size: usize) -> Index {
        Index { entries: (0..size).map(|_| AtomicU64::new(0)).collect(), used: AtomicUsize::new(0) }
    }

    #[inline]
    fn intern(&self, hash: u32, is_same: impl Fn(Word) -> bool, create: impl Fn() -> Outcome) -> Outcome {
        let (mask, mut created) = (self.entries.len() - 1, None);
        let mut position = hash as usize & mask;
        loop {
            let mut entry = self.entries[position].load(Acquire);
            if entry == 0 {
                if self.used.load(Relaxed) > mask / 8 * 7 {
                    return Err(Miss::Full);
                }
                let address = created.map_or_else(&create, Ok)?;
                created = Some(address);
                let new = u64::from(hash) << 32 | address as u64;
                match self.entries[position].compare_exchange(0, new, AcqRel, Acquire) {
                    Ok(_) => {
                        self.used.fetch_add(1, Relaxed);
                        return Ok(address);
                    }
                    Err(other) => entry = other,
                }
            }
            if (entry >> 32) as u32 == hash && is_same(entry as Word) {
                return Ok(entry as Word);
            }
            position = (position + 1) & mask;
        }
    }

    fn grow_if_loaded(&mut self) {
        let used = *self.used.get_mut();
        if used <= self.entries.len() / 8 * 5 {
            return;
        }
        let mut larger = Index::new(2 * self.entries.len());
        let mask = larger.entries.len() - 1;
        for entry in self.entries.iter_mut().map(|entry| *entry.get_mut()).filter(|&entry| entry != 0) {
            let mut position = (entry >> 32) as usize & mask;
            while *larger.entries[position].get_mut() != 0 {
                position = (position + 1) & mask;
            }
            *larger.entries[position].get_mut() = entry;
        }
        self.entries = larger.entries;
    }
}

pub struct Heap {
    /// Untouched pages of it take no memory.
    words: Vec<MaybeUninit<Word>>,
    memory: Memory,
    /// The number of words in use, from `OBJECTS` on.
    used: AtomicUsize,
    next_atom: Word,
    next_constant: Word,
    values: Index,
    nodes: Index,
}

impl Heap {
    /// Their arenas take a sixteenth of the addresses.
    pub const MAX_THREADS: usize = 64;

    pub fn new(threads: usize) -> Heap {
        let interned = ARENAS + threads as Word * ARENA_WORDS;
        let used = (interned - OBJECTS) as usize;
        let mut words = Vec::new();
        let memory = Memory { base: resize(&mut words, used + FIRST_WORDS), interned };
        memory.write_object(OBJECTS, Kind::Int.head(), 0, &[]);
        memory.write_object(NONE, Kind::Atom.head(), hash(0) as Word, &[]);
        memory.write_object(FALSE, Kind::Bool.head(), 0, &[]);
        memory.slice_mut(TRUE, HEADER as usize).copy_from_slice(&[Kind::Bool.head(), 1, TRUE + LEN, 1]);
        Heap {
            words,
            memory,
            used: AtomicUsize::new(used),
            next_atom: NONE + HEADER,
            next_constant: CONSTANTS,
            values: Index::new(FIRST_ENTRIES),
            nodes: Index::new(FIRST_ENTRIES),
        }
    }

    pub(super) fn memory(&self) -> Memory {
        self.memory
    }

    pub(super) fn thread_count(&self) -> usize {
        ((self.memory.interned - ARENAS) / ARENA_WORDS) as usize
    }

    pub fn bytes(&self) -> usize {
        let words = self.used.load(Relaxed) - (self.memory.interned - OBJECTS) as usize;
        size_of::<Word>() * words + size_of::<u64>() * (self.values.entries.len() + self.nodes.entries.len())
    }

    /// Grows whatever is nearly full, and returns whether there is room now.
    pub(super) fn make_room(&mut self) -> bool {
        self.values.grow_if_loaded();
        self.nodes.grow_if_loaded();
        // A failed allocation has advanced the count.
        let used = (*self.used.get_mut()).min(self.words.len());
        *self.used.get_mut() = used;
        let interned = used - (self.memory.interned - OBJECTS) as usize;
        let wanted = (used + FIRST_WORDS.max(interned / 8)).min(OBJECTS as usize);
        if wanted > self.words.len() {
            self.memory.base = resize(&mut self.words, (wanted + interned / 2).min(OBJECTS as usize));
        }
        wanted >= used + FIRST_WORDS
    }

    fn allocate(&self, count: usize) -> Outcome {
        let start = self.used.fetch_add(count, Relaxed);
        if start + count <= self.words.len() { Ok(OBJECTS + start as Word) } else { Err(Miss::Full) }
    }

    /// Returns the one object with this head and these items. It sorts the entries of a set or dict first.
    pub(super) fn intern(&self, head: Word, items: &mut [Word]) -> Outcome {
        let memory = self.memory;
        if head & UNORDERED != 0 {
            sort_entries(memory, items, stride(head));
        }
        let (hash, has_twin, created) = (self.hash(head, items), Cell::new(false), Cell::new(None));
        let is_same = |other: Word| {
            if memory.head(other) & !TWIN == head && memory.items(other).iter().eq(&*items) {
                return true;
            }
            // Both get the flag before the new one is published, so no thread has both without it.
            if head & MUTABLE == 0 && memory.may_be_twins(head, items, other) {
                has_twin.set(true);
                [Some(other), created.get()].into_iter().flatten().for_each(|one| self.mark_twin(one));
            }
            false
        };
        let create = || {
            let address = self.allocate(HEADER as usize + items.len())?;
            memory.write_object(
                address,
                if has_twin.get() { head | TWIN } else { head },
                hash as Word,
                items,
            );
            created.set(Some(address));
            Ok(address)
        };
        self.values.intern(hash, is_same, create)
    }

    fn mark_twin(&self, object: Word) {
        // SAFETY: the pointer is valid and aligned, and no thread writes a published head in another way.
        unsafe { AtomicI32::from_ptr(self.memory.pointer(object + HEAD)) }.fetch_or(TWIN, AcqRel);
    }

    #[inline]
    fn hash(&self, head: Word, items: &[Word]) -> u32 {
        let mix = |sum: u64, word: Word| {
            (sum.rotate_left(23) ^ word as u32 as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15)
        };
        let sum = if head & MUTABLE != 0 {
            // It is never a member of a set, so its hash may depend on addresses.
            items.iter().copied().fold(head as u64, mix)
        } else {
            // A named tuple equals a plain one.
            let seed = if Kind::of(head) == Kind::Tuple { Kind::Tuple.head() } else { head };
            items.iter().map(|&item| self.memory.hash(item)).fold(seed as u64, mix)
        };
        hash(sum) as u32
    }

    /// Interns a part of a state, which has no header.
    #[inline]
    pub(super) fn intern_node(&self, children: [Word; 4]) -> Outcome {
        let [a, b, c, d] = children.map(|word| word as u32 as u64);
        let hash = hash((a << 32 | b) ^ (c << 32 | d).wrapping_mul(0xA076_1D64_78BD_642F).rotate_left(29));
        let create = || {
            let address = self.allocate(children.len())?;
            self.memory.slice_mut(address, children.len()).copy_from_slice(&children);
            Ok(address)
        };
        self.nodes.intern(hash as u32, |other| self.memory.slice(other, 4) == children, create)
    }

    // What follows is for Python, between the runs of threads.

    /// Adds an object that equals no other.
    pub fn add_atom(&mut self, head: Word, items: &[Word]) -> Outcome {
        let address = take(&mut self.next_atom, FALSE, items.len())?;
        self.memory.write_object(address, head, hash(address as u64) as Word, items);
        Ok(address)
    }

    /// Adds a container that runs can read, but neither change nor store.
    pub fn add_constant(&mut self, head: Word, items: &[Word]) -> Outcome {
        let address = take(&mut self.next_constant, ARENAS, items.len())?;
        self.memory.write_object(address, head | MUTABLE, 0, items);
        Ok(address)
    }

    /// Returns the frozen form of a value, given those of its items.
    pub fn add_frozen(&mut self, head: Word, mut items: Vec<Word>) -> Outcome {
        self.make_room();
        self.freeze_items(head, &mut items).map_err(|_| Miss::TooLarge)
    }

    pub(super) fn freeze_items(&self, head: Word, items: &mut [Word]) -> Outcome {
        let mut head = head & !(NESTED | MUTABLE | UNORDERED) | Kind::of(head).head() & (MUTABLE | UNORDERED);
        if head & PAIRS != 0 {
            head |= UNORDERED;
        }
        let is_frozen_container =
            |&item: &Word| item >= self.memory.interned && self.memory.head(item) & MUTABLE != 0;
        if items.iter().any(is_frozen_container) {
            head |= NESTED | MUTABLE;
        }
        self.intern(head, items)
    }

    /// Returns the number of an object's class, and its items.
    pub fn read(&self, word: Word) -> (Word, Vec<Word>) {
        (self.memory.head(word) & CLASS_MASK, self.memory.items(word).to_vec())
    }
}

/// Lengthens the words without touching them, and returns the new `Memory::base`.
fn resize(words: &mut Vec<MaybeUninit<Word>>, len: usize) -> *mut Word {
    words.reserve_exact(len - words.len());
    // SAFETY: the capacity suffices, and the items need no initialization.
    unsafe { words.set_len(len) };
    words.as_mut_ptr().cast::<Word>().wrapping_sub(OBJECTS as usize)
}

/// Takes the room for an object from a region.
fn take(next: &mut Word, end: Word, item_count: usize) -> Outcome {
    let size = HEADER as usize + item_count;
    if size > (end - *next) as usize {
        return Err(Miss::TooLarge);
    }
    Ok(std::mem::replace(next, *next + size as Word))
}

/// An insertion sort, since a step changes few entries of a sorted container.
fn sort_entries(memory: Memory, items: &mut [Word], stride: usize) {
    for next in (stride..items.len()).step_by(stride) {
        let mut position = next;
        while position > 0 && compare_structure(memory, items[position], items[position - stride]).is_lt() {
            (position..position + stride).for_each(|at| items.swap(at, at - stride));
            position -= stride;
        }
    }
}

/// A total order of immutable values that does not depend on their addresses.
#[inline]
fn compare_structure(memory: Memory, a: Word, b: Word) -> Ordering {
    memory.hash(a).cmp(&memory.hash(b)).then_with(|| break_tie(memory, a, b))
}

#[cold]
fn break_tie(memory: Memory, a: Word, b: Word) -> Ordering {
    if a.min(b) < CONSTANTS {
        return a.cmp(&b);
    }
    let describe = |word| (memory.head(word) & CLASS_MASK, memory.len(word));
    let mut pairs = memory.items(a).iter().zip(memory.items(b));
    describe(a).cmp(&describe(b)).then_with(|| match pairs.find(|(x, y)| x != y) {
        Some((&x, &y)) => compare_structure(memory, x, y),
        None => Ordering::Equal,
    })
}
