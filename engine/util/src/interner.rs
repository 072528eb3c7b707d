//! A hash table that numbers its keys in insertion order. The model checker keeps states and their parts in
//! such tables.
//!
//! Interning 50, 30 and 50 returns the numbers 0, 1 and 0. The keys are in a plain vector, here `[50, 30]`,
//! and a hash index finds the number of a key. It consists of buckets of 16 entries. A key's hash selects its
//! home bucket, and if that is full, the key goes to the next one (linear probing). An entry has 32 bits:
//!
//! ```text
//! | tag: some bits of the key's hash | the key's number + 1 |      0 is a free entry
//! ```
//!
//! A lookup compares a key only if its tag matches, so it seldom reads a wrong key. The tables are far larger
//! than the CPU's caches, so callers that have many keys prefetch: first the bucket, and then the key.
//!
//! `trailing_zeros` of `Bucket::select` is the first match. Without a match that is 32, which `%
//! BUCKET_ENTRIES` turns into the valid position 0.

use std::ops::Range;

use crate::buckets::{BUCKET_ENTRIES, Bucket, SharedBucket, prefetch, prefetch_for_write};
use crate::hashing::hash;
use crate::large_pages::{allocate_table, extend_table, free_table};
use crate::memory::reserve;
use crate::records::Record;
use crate::threads::{for_each, thread_count};

/// A small key with a fast, unkeyed hash. States are not chosen by an adversary.
pub trait Key: Copy + Eq + Default + Send + Sync {
    fn hash(self) -> u64;
    fn serialize(&mut self, record: &mut Record);
}

impl Key for u64 {
    #[inline]
    fn hash(self) -> u64 {
        hash(self)
    }

    fn serialize(&mut self, record: &mut Record) {
        record.serialize_number(self);
    }
}

impl Key for [u64; 2] {
    #[inline]
    fn hash(self) -> u64 {
        hash(self[0] ^ self[1].wrapping_mul(0xA076_1D64_78BD_642F).rotate_left(32))
    }

    fn serialize(&mut self, record: &mut Record) {
        self.iter_mut().for_each(|word| record.serialize_number(word));
    }
}

/// Scales a hash to `0..buckets`. This uses its high bits, and the tag uses low ones.
#[inline]
fn home_position(hash: u64, buckets: usize) -> usize {
    ((u128::from(hash) * buckets as u128) >> 64) as usize
}

pub struct Interner<K> {
    keys: Vec<K>,
    index: Vec<Bucket>,
    /// The number of low bits of an entry that hold the number. It grows with the index.
    number_bits: u32,
    /// The entries of the keys from this number on were added in the order of their numbers.
    ordered_from: usize,
}

impl<K> Default for Interner<K> {
    fn default() -> Self {
        Interner { keys: Vec::new(), index: vec![Bucket::default()], number_bits: 5, ordered_from: 0 }
    }
}

/// The load factor above which the index is rebuilt, as a fraction.
const MAX_LOAD: (usize, usize) = (5, 6);
/// The growth factor of the index, as a fraction. Doubling would waste memory.
const GROWTH_FACTOR: (usize, usize) = (4, 3);
/// A smaller index is doubled anyway, up to this size of 8 MB, since it is then rebuilt less often.
const MAX_DOUBLED_BUCKETS: usize = 1 << 17;
/// The number of keys to prefetch ahead in bulk insertions.
const PREFETCH_DISTANCE: usize = 32;
/// If threads fill the index, a task has this many keys.
const KEYS_PER_TASK: usize = 1 << 12;

impl<K: Key> Interner<K> {
    /// Returns a table in which `zero` has the number 0.
    pub fn with_zero(zero: K) -> Self {
        let mut table = Interner::default();
        table.intern(zero);
        table
    }

    pub fn len(&self) -> usize {
        self.keys.len()
    }

    pub fn bytes(&self) -> usize {
        self.keys.len() * size_of::<K>() + self.index.len() * size_of::<Bucket>()
    }

    /// Returns the bytes that `count` more keys may add.
    pub fn bytes_needed(&self, count: usize) -> usize {
        let buckets = self.buckets_for(self.keys.len() + count);
        count * size_of::<K>() + (buckets - self.index.len()) * size_of::<Bucket>()
    }

    #[inline]
    pub fn key(&self, number: u32) -> K {
        self.keys[number as usize]
    }

    #[inline]
    fn home_position(&self, hash: u64) -> usize {
        home_position(hash, self.index.len())
    }

    #[inline]
    fn tag(&self, hash: u64) -> u32 {
        (hash as u32) & !self.number_mask()
    }

    #[inline]
    fn number_mask(&self) -> u32 {
        u32::MAX >> (32 - self.number_bits)
    }

    #[inline]
    fn next_position(&self, position: usize) -> usize {
        if position + 1 == self.index.len() { 0 } else { position + 1 }
    }

    /// Prefetches the bucket at which a lookup of this hash begins.
    #[inline]
    pub fn prefetch_index(&self, hash: u64) {
        prefetch(self.index.as_ptr().wrapping_add(self.home_position(hash)));
    }

    /// Returns the number of the first key that a lookup of this hash compares, and prefetches it. Without
    /// such a key, the number is arbitrary and may be out of range. So the caller compares that key with its
    /// own, and uses `find_hashed` if they differ. Call `prefetch_index` some time before.
    #[inline]
    pub fn prefetch_guess(&self, hash: u64) -> u32 {
        let (bucket, mask) = (&self.index[self.home_position(hash)], self.number_mask());
        let position = bucket.select(!mask, self.tag(hash)).trailing_zeros() as usize % BUCKET_ENTRIES;
        let number = (bucket.0[position] & mask).wrapping_sub(1);
        prefetch(self.keys.as_ptr().wrapping_add(number as usize));
        number
    }

    /// Prefetches what a lookup of this hash reads after its bucket. Returns false if the bucket alone shows
    /// that the key is absent. Call `prefetch_index` some time before.
    #[inline]
    pub fn prefetch_key(&self, hash: u64) -> bool {
        let (bucket, mask) = (&self.index[self.home_position(hash)], self.number_mask());
        let (matches, is_full) = (bucket.select(!mask, self.tag(hash)), bucket.is_full());
        let number = bucket.0[matches.trailing_zeros() as usize % BUCKET_ENTRIES] & mask;
        // If a tag matches, the lookup reads that key next. If not, it reads the next bucket if this one is
        // full, and otherwise nothing, for which this bucket is prefetched again. The address is chosen by
        // arithmetic, because a branch would be mispredicted.
        let key = self.keys.as_ptr().wrapping_add(number as usize).wrapping_sub(1) as usize;
        let next = std::ptr::from_ref(bucket).wrapping_add(usize::from(is_full));
        prefetch([next as usize, key][usize::from(matches != 0)] as *const u8);
        (matches != 0) | is_full
    }

    #[inline]
    pub fn find(&self, key: K) -> Option<u32> {
        self.find_hashed(key, key.hash())
    }

    #[inline]
    pub fn find_hashed(&self, key: K, hash: u64) -> Option<u32> {
        let (tag, mask) = (self.tag(hash), self.number_mask());
        let mut position = self.home_position(hash);
        loop {
            let bucket = &self.index[position];
            let mut matches = bucket.select(!mask, tag);
            while matches != 0 {
                // If the tag is 0, a free entry matches too, and the subtraction fails. The key is absent:
                // the later entries are free as well, and no key has overflowed from a bucket with room.
                let number =
                    (bucket.0[matches.trailing_zeros() as usize % BUCKET_ENTRIES] & mask).checked_sub(1)?;
                if self.keys[number as usize] == key {
                    return Some(number);
                }
                matches &= matches - 1;
            }
            if !bucket.is_full() {
                return None;
            }
            position = self.next_position(position);
        }
    }

    /// Returns the key's number, and whether it is new.
    #[inline]
    pub fn intern(&mut self, key: K) -> (u32, bool) {
        let hash = key.hash();
        match self.find_hashed(key, hash) {
            Some(number) => (number, false),
            None => (self.push(key, hash), true),
        }
    }

    /// Like `append` for one key, whose bucket a lookup has just loaded. Returns its number.
    fn push(&mut self, key: K, hash: u64) -> u32 {
        reserve(&mut self.keys, 1);
        self.keys.push(key);
        let (count, buckets) = (self.keys.len() as u32, self.buckets_for(self.keys.len()));
        if buckets > self.index.len() {
            self.rebuild(buckets);
        } else {
            let (mut position, entry) = (self.home_position(hash), self.tag(hash) | count);
            while !self.index[position].try_push(entry) {
                position = self.next_position(position);
            }
        }
        count - 1
    }

    /// Interns several keys, with prefetching. Yields the results of `intern`.
    pub fn intern_all(&mut self, keys: &[K]) -> impl Iterator<Item = (u32, bool)> {
        (0..keys.len()).map(|position| {
            // A key's bucket is prefetched two distances ahead, and the stored key one distance ahead.
            if let Some(ahead) = keys.get(position + 2 * PREFETCH_DISTANCE) {
                self.prefetch_index(ahead.hash());
                self.prefetch_key(keys[position + PREFETCH_DISTANCE].hash());
            }
            self.intern(keys[position])
        })
    }

    /// Lets `replace` change the keys, which must stay distinct.
    pub fn replace_keys(&mut self, replace: impl FnOnce(&mut [K])) {
        replace(&mut self.keys);
        self.rebuild(self.index.len());
    }

    /// Adds keys that are new and distinct.
    pub fn append(&mut self, keys: &[K]) {
        let first = self.keys.len();
        extend_table(&mut self.keys, keys);
        let buckets = self.buckets_for(self.keys.len());
        if buckets > self.index.len() { self.rebuild(buckets) } else { self.index_from(first) }
    }

    /// Writes the keys from number `written` on, or appends the keys read from the record.
    pub fn serialize(&mut self, written: usize, record: &mut Record) {
        let mut keys = self.keys[written.min(self.len())..].to_vec();
        record.serialize_list(&mut keys, K::serialize);
        if record.is_reading() {
            self.append(&keys);
        }
    }

    pub fn keys(&self) -> &[K] {
        &self.keys
    }

    /// Removes the keys from number `first` on that are flagged in `duplicates`, and renumbers the rest.
    /// The flagged keys are states that the caller has also found on disk.
    ///
    /// With the keys `[a, b, c, d]`, `first` = 1 and the flags `[false, true, false]`, `[a, b, d]` remain.
    /// The entries of b, c and d are cleared, and those of b and d are added again with their new numbers.
    pub fn remove_duplicates(&mut self, first: usize, duplicates: &[bool]) {
        // Several threads do not add the entries in number order, on which the method below depends.
        if first < self.ordered_from {
            remove_flagged(&mut self.keys, first, duplicates);
            return self.rebuild(self.index.len());
        }
        // A lookup stops at a free entry, so clearing an arbitrary entry could hide a key that was added
        // later. But one thread has added the entries in number order. Clearing the newest ones therefore
        // only undoes the last additions.
        for number in (first..self.keys.len()).rev() {
            let mut position = self.home_position(self.keys[number].hash());
            let find_entry = |bucket: &Bucket| bucket.select(self.number_mask(), number as u32 + 1);
            while find_entry(&self.index[position]) == 0 {
                position = self.next_position(position);
            }
            let entry = find_entry(&self.index[position]).trailing_zeros();
            self.index[position].0[entry as usize] = 0;
        }
        remove_flagged(&mut self.keys, first, duplicates);
        self.index_from(first);
    }

    /// Passes the first `count` keys to `consume`, removes them, and renumbers the rest. The index is freed
    /// first, so that its memory is available to `consume`.
    pub fn drain_front<R>(&mut self, count: usize, consume: impl FnOnce(&mut [K]) -> R) -> R {
        free_table(&mut self.index);
        let result = consume(&mut self.keys[..count]);
        self.keys.drain(..count);
        self.keys.shrink_to_fit();
        self.index = vec![Bucket::default()];
        self.rebuild(self.buckets_for(self.keys.len()));
        result
    }

    fn buckets_for(&self, keys: usize) -> usize {
        let mut buckets = self.index.len();
        while keys * MAX_LOAD.1 > buckets * BUCKET_ENTRIES * MAX_LOAD.0 {
            buckets =
                (buckets * GROWTH_FACTOR.0 / GROWTH_FACTOR.1 + 1).max(MAX_DOUBLED_BUCKETS.min(2 * buckets));
        }
        buckets
    }

    /// Rebuilds the index from the keys. The old index is freed first, to limit peak memory.
    fn rebuild(&mut self, buckets: usize) {
        free_table(&mut self.index);
        self.index = allocate_table(buckets);
        // There are never more keys than entries, so these bits suffice until the next rebuild.
        self.number_bits = (usize::BITS - (buckets * BUCKET_ENTRIES).leading_zeros()).min(32);
        self.ordered_from = 0;
        self.index_from(0);
    }

    /// Adds the keys from number `first` on to the index.
    fn index_from(&mut self, first: usize) {
        let (keys, tag_mask) = (&self.keys[..], !self.number_mask());
        let (buckets, start) = (self.index.len(), self.index.as_ptr() as usize);
        let list = |numbers| list_entries(keys, numbers, tag_mask, (start, buckets), first > 0);
        let next = |position: usize| if position + 1 == buckets { 0 } else { position + 1 };
        if keys.len() - first < 2 * KEYS_PER_TASK || thread_count() == 1 {
            for (mut position, entry) in list(first..keys.len()) {
                while !self.index[position].try_push(entry) {
                    position = next(position);
                }
            }
            return;
        }
        let index = SharedBucket::share(&mut self.index);
        for_each((first..keys.len()).step_by(KEYS_PER_TASK), |start| {
            for (mut position, entry) in list(start..keys.len().min(start + KEYS_PER_TASK)) {
                while !index[position].try_push(entry) {
                    position = next(position);
                }
            }
        });
        self.ordered_from = keys.len();
    }
}

/// Iterates over the home position and the entry of the keys with these numbers. It prefetches their buckets
/// in the index with this address and length. If that `has_keys`, many buckets are full, so the following ones
/// are prefetched too.
#[inline(always)]
fn list_entries<K: Key>(
    keys: &[K],
    numbers: Range<usize>,
    tag_mask: u32,
    (address, buckets): (usize, usize),
    has_keys: bool,
) -> impl Iterator<Item = (usize, u32)> {
    // `prefetch_next` prefetches the bucket of a key, and returns the hash of the key that was prefetched
    // `PREFETCH_DISTANCE` calls earlier, whose bucket has arrived by then. `hashes` is a ring buffer of the
    // hashes in between, and the first loop fills it.
    let mut hashes = [0; PREFETCH_DISTANCE];
    let mut prefetch_next = move |number: usize| {
        let hash = keys.get(number).map_or(0, |key| key.hash());
        let home = (address as *const Bucket).wrapping_add(home_position(hash, buckets));
        prefetch_for_write(home);
        if has_keys {
            prefetch_for_write(home.wrapping_add(1));
        }
        std::mem::replace(&mut hashes[number % PREFETCH_DISTANCE], hash)
    };
    for number in numbers.clone().take(PREFETCH_DISTANCE) {
        prefetch_next(number);
    }
    numbers.map(move |number| {
        let hash = prefetch_next(number + PREFETCH_DISTANCE);
        (home_position(hash, buckets), (hash as u32 & tag_mask) | (number as u32 + 1))
    })
}

/// Removes the items from index `first` on that are flagged in `duplicates`. Works in place, because memory
/// is short.
pub fn remove_flagged<T: Copy>(items: &mut Vec<T>, first: usize, duplicates: &[bool]) {
    let mut end = first;
    for index in (first..items.len()).filter(|index| !duplicates[index - first]) {
        items[end] = items[index];
        end += 1;
    }
    items.truncate(end);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::threads::with_threads;

    #[test]
    fn keys_that_threads_have_added_can_be_removed() {
        let mut table = Interner::default();
        let keys: Vec<u64> = (0..53_000).map(hash).collect();
        with_threads(5, || table.append(&keys));
        table.remove_duplicates(1000, &Vec::from_iter((1000..keys.len()).map(|number| number % 2 == 1)));
        assert_eq!(table.len(), 27_000);
        assert!((0..).zip(table.keys()).all(|(number, &key)| table.find(key) == Some(number)));
        assert!(keys[1001..].iter().step_by(2).all(|&key| table.find(key).is_none()));
    }

    #[test]
    fn appended_keys_are_found_through_every_growth_of_the_index() {
        let mut table = Interner::default();
        let keys: Vec<u64> = (0..300_000).map(|number| hash(number) >> 8).collect();
        let (few_at_once, many_at_once) = keys.split_at(150_000);
        for chunk in few_at_once.chunks(777).chain(many_at_once.chunks(25_000)) {
            assert!(chunk.iter().all(|&key| table.find(key).is_none()));
            with_threads(5, || table.append(chunk));
        }
        assert!(keys.iter().enumerate().all(|(number, &key)| table.find(key) == Some(number as u32)));
    }
}
