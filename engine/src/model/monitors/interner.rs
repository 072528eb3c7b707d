//! A generic interner that assigns consecutive ids in order of first appearance.

use std::collections::HashMap;
use std::hash::Hash;
use std::sync::Arc;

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

    /// Returns the id of an item, assigning one if it is new.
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
