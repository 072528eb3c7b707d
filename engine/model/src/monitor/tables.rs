//! Two containers for the monitor, which refers to all its values by consecutive ids.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

/// A set of ids that can be cleared in O(1).
///
/// An id is a member if its stamp equals `epoch`. Stamps start at 0, so call `clear` before the first use.
#[derive(Default)]
pub struct EpochSet {
    stamps: Vec<u64>,
    epoch: u64,
}

impl EpochSet {
    pub fn clear(&mut self) {
        self.epoch += 1;
    }

    pub fn insert(&mut self, id: u32) {
        let index = id as usize;
        if index >= self.stamps.len() {
            self.stamps.resize(index + 1, 0);
        }
        self.stamps[index] = self.epoch;
    }

    pub fn contains(&self, id: u32) -> bool {
        self.stamps.get(id as usize) == Some(&self.epoch)
    }
}

/// A generic interner that assigns consecutive ids in order of first appearance.
pub struct ArcInterner<T> {
    ids: HashMap<Arc<T>, u32>,
    items: Vec<Arc<T>>,
}

impl<T: Hash + Eq> ArcInterner<T> {
    pub fn new() -> ArcInterner<T> {
        ArcInterner { ids: HashMap::new(), items: Vec::new() }
    }

    pub fn len(&self) -> usize {
        self.items.len()
    }

    pub fn intern(&mut self, item: T) -> u32 {
        if let Some(&id) = self.ids.get(&item) {
            return id;
        }
        let id = self.items.len() as u32;
        let item = Arc::new(item);
        self.items.push(Arc::clone(&item));
        self.ids.insert(item, id);
        id
    }

    pub fn get(&self, id: u32) -> Arc<T> {
        Arc::clone(&self.items[id as usize])
    }
}
