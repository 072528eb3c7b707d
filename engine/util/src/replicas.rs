//! Keeps a *replica* of growing tables up to date, in time proportional to their changes.
//!
//! Threads can read the replica while the original changes. `LoggedVec` and `LoggedMap` are read like the
//! plain collections, but every way to change them logs the position or the key:
//!
//! ```text
//! original                          log                       what `update_replica` copies
//! [a, b, c]                         nothing is copied yet     a, b, c
//! [a, x, c, d] after v[1] = x, ...  3 are copied; 1 changed   x, d
//! ```
//!
//! Nothing is logged before the first update. An original has one replica at a time, which starts empty.

use std::collections::hash_map::Entry;
use std::hash::Hash;
use std::ops::{Deref, Index, IndexMut};
use std::slice::SliceIndex;
use std::sync::{Arc, Mutex, MutexGuard};

use serde::{Deserialize, Serialize};

use crate::hashing::FastMap;

pub trait Replicate {
    /// Makes `replica` equal to this. It must be a default value, a clone, or the one of the last call.
    fn update_replica(&self, replica: &mut Self);
}

/// Implements `Replicate`: by a clone for `whole` types, or else field by field. All fields must be listed,
/// and those after `skip` keep their defaults in a replica.
#[macro_export]
macro_rules! replicate {
    (whole $($name:ty),+) => {$(
        impl $crate::replicas::Replicate for $name {
            fn update_replica(&self, replica: &mut Self) {
                replica.clone_from(self);
            }
        }
    )+};
    ($name:ident { $($field:ident),+ $(; whole $($whole:ident),+)? $(; skip $($skipped:ident),+)? }) => {
        impl $crate::replicas::Replicate for $name {
            fn update_replica(&self, replica: &mut Self) {
                let $name { $($field,)+ $($($whole,)+)? $($($skipped: _,)+)? } = self;
                $($crate::replicas::Replicate::update_replica($field, &mut replica.$field);)+
                $($(replica.$whole.clone_from($whole);)+)?
            }
        }
    };
}

replicate!(whole bool, u8, u32, Arc<str>);

impl<T: Replicate + Clone, E: Clone> Replicate for Result<T, E> {
    fn update_replica(&self, replica: &mut Self) {
        match (self, replica) {
            (Ok(original), Ok(replica)) => original.update_replica(replica),
            (_, replica) => replica.clone_from(self),
        }
    }
}

impl<T: Replicate + Clone> Replicate for Option<T> {
    fn update_replica(&self, replica: &mut Self) {
        match (self, replica) {
            (Some(original), Some(replica)) => original.update_replica(replica),
            (_, replica) => replica.clone_from(self),
        }
    }
}

/// An update needs only a shared reference to the original. A clone starts with an empty log.
#[derive(Default)]
struct Log<T>(Mutex<T>);

impl<T: Default> Clone for Log<T> {
    fn clone(&self) -> Self {
        Log::default()
    }
}

impl<T> Log<T> {
    #[inline]
    fn get_mut(&mut self) -> &mut T {
        self.0.get_mut().expect("a log is not poisoned")
    }

    fn lock(&self) -> MutexGuard<'_, T> {
        self.0.lock().expect("a log is not poisoned")
    }
}

#[derive(Default)]
struct ChangedPositions {
    /// For each item that the replica has: whether it is in `changed`.
    are_changed: Vec<bool>,
    changed: Vec<usize>,
}

/// The log is boxed, and absent until needed, since there may be many small collections.
#[derive(Clone, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LoggedVec<T> {
    items: Vec<T>,
    #[serde(skip)]
    log: Log<Option<Box<ChangedPositions>>>,
}

impl<T> Default for LoggedVec<T> {
    fn default() -> Self {
        Vec::new().into()
    }
}

impl<T> From<Vec<T>> for LoggedVec<T> {
    fn from(items: Vec<T>) -> Self {
        LoggedVec { items, log: Log::default() }
    }
}

impl<T> Deref for LoggedVec<T> {
    type Target = Vec<T>;

    #[inline(always)]
    fn deref(&self) -> &Vec<T> {
        &self.items
    }
}

impl<'a, T> IntoIterator for &'a LoggedVec<T> {
    type Item = &'a T;
    type IntoIter = std::slice::Iter<'a, T>;

    fn into_iter(self) -> Self::IntoIter {
        self.items.iter()
    }
}

impl<T, I: SliceIndex<[T]>> Index<I> for LoggedVec<T> {
    type Output = I::Output;

    #[inline(always)]
    fn index(&self, index: I) -> &I::Output {
        &self.items[index]
    }
}

impl<T> IndexMut<usize> for LoggedVec<T> {
    #[inline]
    fn index_mut(&mut self, position: usize) -> &mut T {
        if let Some(ChangedPositions { are_changed, changed }) = self.log.get_mut().as_deref_mut()
            && let Some(is_changed @ false) = are_changed.get_mut(position)
        {
            *is_changed = true;
            changed.push(position);
        }
        &mut self.items[position]
    }
}

impl<T> Extend<T> for LoggedVec<T> {
    fn extend<I: IntoIterator<Item = T>>(&mut self, items: I) {
        self.items.extend(items);
    }
}

impl<T> LoggedVec<T> {
    #[inline]
    pub fn push(&mut self, item: T) {
        self.items.push(item);
    }

    #[inline]
    pub fn extend_from_slice(&mut self, items: &[T])
    where
        T: Clone,
    {
        self.items.extend_from_slice(items);
    }

    /// Appends copies of `item` until there are at least `len` items.
    pub fn grow(&mut self, len: usize, item: T)
    where
        T: Clone,
    {
        self.items.resize(self.items.len().max(len), item);
    }

    /// Allows any change, so the next update copies all items.
    #[inline]
    pub fn rewrite(&mut self) -> &mut Vec<T> {
        *self.log.get_mut() = None;
        &mut self.items
    }
}

impl<T: Replicate + Clone> Replicate for LoggedVec<T> {
    fn update_replica(&self, replica: &mut Self) {
        let mut log = self.log.lock();
        let ChangedPositions { are_changed, changed } = &mut **log.get_or_insert_default();
        replica.items.truncate(are_changed.len());
        for position in changed.drain(..) {
            are_changed[position] = false;
            if let Some(item) = replica.items.get_mut(position) {
                self.items[position].update_replica(item);
            }
        }
        replica.items.extend_from_slice(&self.items[replica.len()..]);
        are_changed.resize(self.len(), false);
    }
}

/// A map from which no single key is removed.
#[derive(Clone, Serialize, Deserialize)]
#[serde(transparent)]
pub struct LoggedMap<K: Eq + Hash, V> {
    entries: FastMap<K, V>,
    /// The keys that have changed; `None` if the next update copies all.
    #[serde(skip)]
    log: Log<Option<Vec<K>>>,
}

impl<K: Eq + Hash, V> Default for LoggedMap<K, V> {
    fn default() -> Self {
        LoggedMap { entries: FastMap::default(), log: Log::default() }
    }
}

impl<K: Eq + Hash, V> Deref for LoggedMap<K, V> {
    type Target = FastMap<K, V>;

    #[inline(always)]
    fn deref(&self) -> &FastMap<K, V> {
        &self.entries
    }
}

impl<K: Eq + Hash + Clone, V> LoggedMap<K, V> {
    #[inline]
    fn log_change(&mut self, key: &K) {
        match self.log.get_mut() {
            Some(changed) if changed.len() <= self.entries.len() => changed.push(key.clone()),
            log => *log = None,
        }
    }

    #[inline]
    pub fn entry(&mut self, key: K) -> Entry<'_, K, V> {
        self.log_change(&key);
        self.entries.entry(key)
    }

    #[inline]
    pub fn insert(&mut self, key: K, value: V) {
        self.log_change(&key);
        self.entries.insert(key, value);
    }

    pub fn clear(&mut self) {
        *self.log.get_mut() = None;
        self.entries.clear();
    }
}

impl<K: Eq + Hash + Clone, V: Clone> Replicate for LoggedMap<K, V> {
    fn update_replica(&self, replica: &mut Self) {
        let changed = self.log.lock().replace(Vec::new());
        let Some(changed) = changed.filter(|_| !replica.is_empty()) else {
            return replica.entries.clone_from(&self.entries);
        };
        for key in changed {
            match self.entries.get(&key) {
                Some(value) => replica.entries.insert(key, value.clone()),
                None => replica.entries.remove(&key),
            };
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[derive(Clone, Default)]
    struct Row {
        items: LoggedVec<u32>,
        names: LoggedMap<u32, u32>,
        total: u32,
    }

    replicate!(Row { items, names; whole total });

    fn change(rows: &mut LoggedVec<Row>, random: &mut Random) {
        let (position, number) = (random.below(rows.len() + 1), random.below(20) as u32);
        if position == rows.len() {
            return rows.push(Row::default());
        }
        match random.below(100) {
            0 => rows.rewrite().truncate(position),
            1 => rows[position] = rows[0].clone(),
            2 => rows[position].names.clear(),
            3 => rows[position].items.rewrite().reverse(),
            4..30 => rows[position].items.push(number),
            30..60 if !rows[position].items.is_empty() => {
                let item = random.below(rows[position].items.len());
                rows[position].items[item] += 1;
            }
            60..90 => *rows[position].names.entry(number).or_default() += 1,
            _ => rows[position].total += 1,
        }
    }

    #[test]
    fn a_replica_equals_its_original_after_each_update() {
        let (mut rows, mut replica) = (LoggedVec::default(), LoggedVec::default());
        let mut random = Random::new(0, 0);
        let list = |rows: &LoggedVec<Row>| {
            Vec::from_iter(rows.iter().map(|row| (row.items.to_vec(), (*row.names).clone(), row.total)))
        };
        for _ in 0..5000 {
            (0..random.below(40)).for_each(|_| change(&mut rows, &mut random));
            if random.one_in(50) {
                replica = LoggedVec::default();
            }
            rows.update_replica(&mut replica);
            assert_eq!(list(&replica), list(&rows));
        }
    }
}
