//! A hash index for interning: it gives distinct contents the IDs 0, 1, 2, ..., but does not store them.
//!
//! The caller keeps the contents in its own arrays, by ID, which saves an allocation per value:
//!
//! ```text
//! let id = table.find(hash, |id| contents[id] == new).unwrap_or_else(|| {
//!     contents.push(new);
//!     table.add(hash)
//! });
//! ```

use dscheck_util::large_pages::advise_huge_pages;

/// A hash table of IDs 0, 1, 2, ..., with open addressing and a load factor of at most 3/4.
///
/// Each slot stores an ID together with its hash, so that probing a large table usually costs one cache miss.
#[derive(Default)]
pub struct Table {
    /// The hash in the high 32 bits and the ID plus one in the low 32 bits; 0 marks a free slot.
    slots: Vec<u64>,
    count: usize,
}

impl Table {
    pub fn is_empty(&self) -> bool {
        self.slots.is_empty()
    }

    /// `same` compares the content of an ID with the one that is sought.
    pub fn find(&self, hash: u32, same: impl Fn(usize) -> bool) -> Option<usize> {
        let mask = self.slots.len().checked_sub(1)?;
        let mut at = hash as usize & mask;
        while self.slots[at] != 0 {
            let number = (self.slots[at] as u32 - 1) as usize;
            if hash_of(self.slots[at]) == hash && same(number) {
                return Some(number);
            }
            at = (at + 1) & mask;
        }
        None
    }

    /// Prefetches the slots of these hashes into the CPU's cache, to speed up the calls of `find` for them.
    ///
    /// The loads do not depend on each other, so the CPU waits for all their cache misses at once.
    pub fn load_slots(&self, hashes: &[u32]) {
        let Some(mask) = self.slots.len().checked_sub(1) else { return };
        std::hint::black_box(hashes.iter().fold(0, |all, &hash| all | self.slots[hash as usize & mask]));
    }

    /// Returns the new ID.
    pub fn add(&mut self, hash: u32) -> usize {
        if (self.count + 1) * 4 > self.slots.len() * 3 {
            self.grow();
        }
        self.count += 1;
        self.place(u64::from(hash) << 32 | self.count as u64);
        self.count - 1
    }

    fn grow(&mut self) {
        let more = vec![0; (self.slots.len() * 2).max(64)];
        advise_huge_pages(&more);
        let before = std::mem::replace(&mut self.slots, more);
        // Reinsert in slot order, which makes the writes to the new table nearly sequential.
        before.into_iter().filter(|&slot| slot != 0).for_each(|slot| self.place(slot));
    }

    fn place(&mut self, slot: u64) {
        let mask = self.slots.len() - 1;
        let mut at = hash_of(slot) as usize & mask;
        while self.slots[at] != 0 {
            at = (at + 1) & mask;
        }
        self.slots[at] = slot;
    }
}

fn hash_of(slot: u64) -> u32 {
    (slot >> 32) as u32
}

pub fn mix(hash: u64, word: u64) -> u64 {
    let product = u128::from(hash ^ word ^ 0x9e37_79b9_7f4a_7c15) * 0xd6e8_feb8_6659_fd93;
    (product as u64) ^ (product >> 64) as u64
}

/// Hashes an atom.
pub fn hash_bytes(kind: u8, bytes: &[u8]) -> u32 {
    let (words, rest) = bytes.as_chunks();
    let hash = words.iter().fold(u64::from(kind), |hash, &word| mix(hash, u64::from_le_bytes(word)));
    let mut last = [0; 8];
    last[..rest.len()].copy_from_slice(rest);
    folded(mix(mix(hash, u64::from_le_bytes(last)), bytes.len() as u64))
}

/// Hashes a compound.
pub fn hash_codes(kind: u8, codes: &[i64]) -> u32 {
    let hash = codes.iter().fold(u64::from(kind), |hash, &code| mix(hash, code as u64));
    folded(mix(hash, codes.len() as u64))
}

fn folded(hash: u64) -> u32 {
    (hash ^ (hash >> 32)) as u32
}
