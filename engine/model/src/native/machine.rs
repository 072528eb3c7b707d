//! One thread's objects, and the record of what the current run has changed.
//!
//! The first half of an arena has the thawed cells of the current state, and the second the objects that a
//! run creates. A thawed container shares its items with its frozen form. Its first change copies them to the
//! second half, so restoring its header undoes all changes.

use super::decisions::Decisions;
use super::heap::Heap;
use super::memory::*;
use super::{Miss, Outcome};

/// The further fields of an object in an arena. `ORIGIN` is its frozen form, or 0 after a change.
pub const ORIGIN: Word = 3;
/// The words that it can have without moving; 0 if it shares its items.
pub const CAPACITY: Word = 4;
/// The cell that it was thawed for, or else `FRESH` or `SEALED`.
pub const HOME: Word = 5;
/// The number of the last commit that has frozen it.
pub const MARK: Word = 6;
/// Changes whenever an entry is added or removed.
pub const VERSION: Word = 7;
pub const ARENA_HEADER: usize = 8;
pub const FRESH: Word = -1;
/// It can be neither changed nor stored.
pub const SEALED: Word = -2;

pub const MAX_OPERANDS: usize = 64;
/// The rounds of `while` and `range` loops that one run may take.
const FUEL: i32 = 1 << 20;

/// Generated code accesses the fields up to `operands`.
#[repr(C)]
pub struct Machine {
    /// The items of `variables`.
    pub variable_pointer: *const Word,
    /// Bit `cell % 64` is set for each cell that was read.
    pub reads: u64,
    /// Within a loop whose rounds must commute: the objects below this address are older than the loop.
    /// Otherwise 0.
    pub floor: Word,
    /// The number of the current line.
    pub site: i32,
    pub fuel: i32,
    /// The items of the tuple or record that is being built.
    pub operands: [Word; MAX_OPERANDS],

    pub memory: Memory,
    heap: *const Heap,
    pub arena: Word,
    /// The end of the objects in the half of the arena that is being filled, and that of this half.
    pub top: Word,
    pub limit: Word,
    /// The object of each cell: as the run has left it, and as it was thawed.
    pub variables: Vec<Word>,
    pub thawed: Vec<Word>,
    pub dirty: Vec<u32>,
    pub is_dirty: Vec<bool>,
    undo: Vec<(Word, [Word; ARENA_HEADER])>,
    pub is_property: bool,
    /// The first miss of the run, with its site. The run goes on with `NONE` in place of the missing results.
    pub miss: Option<(Miss, i32)>,
    pub decisions: Decisions,
    pub commits: Word,
    pub scratch: Vec<Word>,
}

// SAFETY: the pointers lead to its own vector, and to the heap, which is `Sync`.
unsafe impl Send for Machine {}
// SAFETY: a shared reference gives no way to change anything.
unsafe impl Sync for Machine {}

impl Machine {
    pub fn new(heap: &Heap, thread: usize, cell_count: usize) -> Machine {
        let arena = ARENAS + thread as Word * ARENA_WORDS;
        Machine {
            variable_pointer: std::ptr::null(),
            reads: 0,
            floor: 0,
            site: 0,
            fuel: 0,
            operands: [0; MAX_OPERANDS],
            memory: heap.memory(),
            heap,
            arena,
            top: arena,
            limit: arena,
            variables: vec![0; cell_count],
            thawed: vec![0; cell_count],
            dirty: Vec::new(),
            is_dirty: vec![false; cell_count],
            undo: Vec::new(),
            is_property: false,
            miss: None,
            decisions: Decisions::default(),
            commits: 0,
            scratch: Vec::new(),
        }
    }

    /// Call this before any other method, whenever the heap may have moved or grown.
    pub fn attach(&mut self, heap: &Heap) {
        (self.heap, self.memory) = (heap, heap.memory());
    }

    pub fn heap<'a>(&self) -> &'a Heap {
        // SAFETY: the caller of `attach` keeps the heap borrowed while it uses the machine.
        unsafe { &*self.heap }
    }

    #[inline]
    pub fn begin_run(&mut self) {
        (self.top, self.limit) = (self.arena + ARENA_WORDS / 2, self.arena + ARENA_WORDS);
        (self.floor, self.fuel, self.miss) = (0, FUEL, None);
        self.variable_pointer = self.variables.as_ptr();
    }

    #[inline]
    pub fn undo_run(&mut self) {
        for (object, header) in self.undo.drain(..) {
            self.memory.slice_mut(object, ARENA_HEADER).copy_from_slice(&header);
        }
        for cell in self.dirty.drain(..).map(|cell| cell as usize) {
            (self.variables[cell], self.is_dirty[cell]) = (self.thawed[cell], false);
        }
    }

    #[cold]
    pub fn fail(&mut self, miss: Miss) -> Word {
        self.miss.get_or_insert((miss, self.site));
        self.fuel = 0;
        NONE
    }

    #[inline]
    pub fn allocate(&mut self, count: usize) -> Outcome {
        if count > (self.limit - self.top) as usize {
            return Err(Miss::TooLarge);
        }
        self.top += count as Word;
        Ok(self.top - count as Word)
    }

    /// Returns a new object with these items, and room for `extra` more words.
    #[inline]
    pub fn create(&mut self, head: Word, items: &[Word], extra: usize) -> Outcome {
        let capacity = items.len() + extra;
        let object = self.allocate(ARENA_HEADER + capacity)?;
        let (data, len) = (object + ARENA_HEADER as Word, (items.len() / stride(head)) as Word);
        let header = [head & !(TWIN | NESTED) | MUTABLE, len, data, 0, capacity as Word, FRESH, 0, 0];
        self.memory.slice_mut(object, ARENA_HEADER).copy_from_slice(&header);
        self.memory.slice_mut(data, items.len()).iter_mut().zip(items).for_each(|(to, &item)| *to = item);
        Ok(object)
    }

    #[inline]
    pub fn create_empty(&mut self, head: Word) -> Outcome {
        self.create(head, &[], 8)
    }

    /// Returns the tuple, frozen set or record with these items, which is interned if nothing in it can change.
    pub fn finish(&mut self, head: Word, items: &mut [Word]) -> Outcome {
        let memory = self.memory;
        if Kind::of(head).head() & MUTABLE != 0 || items.iter().any(|&item| memory.is_mutable(item)) {
            return self.create(head, items, 0);
        }
        self.heap().intern(head & !(TWIN | NESTED | MUTABLE), items)
    }

    /// Like `finish`, for the items of a temporary object, which it may reorder.
    pub fn finish_object(&mut self, head: Word, object: Word) -> Outcome {
        self.finish(head, self.items_mut(object))
    }

    #[inline]
    pub fn items_mut<'a>(&self, object: Word) -> &'a mut [Word] {
        self.memory.slice_mut(self.memory.get(object + DATA), self.memory.items(object).len())
    }

    #[inline]
    fn mark_dirty(&mut self, cell: usize) -> Outcome<()> {
        if self.is_property {
            return Err(Miss::ReadOnly);
        }
        if !std::mem::replace(&mut self.is_dirty[cell], true) {
            self.dirty.push(cell as u32);
        }
        Ok(())
    }

    pub fn assign(&mut self, cell: Word, value: Word) -> Outcome {
        if self.floor != 0 {
            return Err(self.note_effect());
        }
        if cell as usize >= self.variables.len() {
            return Err(Miss::Unknown);
        }
        self.mark_dirty(cell as usize)?;
        self.variables[cell as usize] = value;
        Ok(NONE)
    }

    /// Prepares a change of an object by the model's code.
    #[inline]
    pub fn touch(&mut self, object: Word) -> Outcome<()> {
        let memory = self.memory;
        if !(ARENAS..memory.interned).contains(&object) || memory.get(object + HOME) == SEALED {
            return Err(Miss::ReadOnly);
        }
        if object < self.floor {
            return Err(self.note_effect());
        }
        let home = memory.get(object + HOME);
        if home >= 0 && memory.get(object + CAPACITY) == 0 {
            self.mark_dirty(home as usize)?;
            let mut header = [0; ARENA_HEADER];
            header.copy_from_slice(memory.slice(object, ARENA_HEADER));
            self.undo.push((object, header));
            self.relocate(object, 4)?;
            memory.set(object + ORIGIN, 0);
        }
        Ok(())
    }

    fn relocate(&mut self, object: Word, extra: usize) -> Outcome<()> {
        let items = self.memory.items(object);
        let data = self.allocate(items.len() + extra)?;
        self.memory.slice_mut(data, items.len()).iter_mut().zip(items).for_each(|(to, &item)| *to = item);
        self.memory.set(object + DATA, data);
        self.memory.set(object + CAPACITY, (items.len() + extra) as Word);
        Ok(())
    }

    #[inline]
    pub fn set_len(&self, object: Word, len: usize) {
        self.memory.set(object + LEN, len as Word);
        self.memory.set(object + VERSION, self.memory.get(object + VERSION).wrapping_add(1));
    }

    /// Appends an entry to an object that is new or touched.
    #[inline]
    pub fn push(&mut self, object: Word, entry: &[Word]) -> Outcome {
        let (memory, used) = (self.memory, self.memory.len(object) * entry.len());
        if used + entry.len() > memory.get(object + CAPACITY) as usize {
            self.relocate(object, used + entry.len())?;
        }
        memory.slice_mut(memory.get(object + DATA) + used as Word, entry.len()).copy_from_slice(entry);
        self.set_len(object, memory.len(object) + 1);
        Ok(NONE)
    }

    /// Removes some entries of an object that is new or touched.
    pub fn remove_entries(&self, object: Word, start: usize, end: usize) {
        let stride = stride(self.memory.head(object));
        self.items_mut(object).copy_within(end * stride.., start * stride);
        self.set_len(object, self.memory.len(object) - (end - start));
    }

    pub fn add_flag(&self, object: Word, flag: Word) {
        self.memory.set(object + HEAD, self.memory.head(object) | flag);
    }
}
