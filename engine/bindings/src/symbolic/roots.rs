//! Keeps the sets of states that Python references from being garbage collected.
//!
//! A set is a node of a decision diagram. Garbage collection and reordering renumber the nodes, so a
//! `StateSet` does not hold its node's number. It holds a key into `Roots`, whose entries those operations
//! keep and update.

use std::sync::{Arc, Mutex};

use dscheck_model::symbolic::{EMPTY, SetId};
use pyo3::prelude::*;

/// The root node of each live `StateSet`, indexed by its key.
#[derive(Default)]
pub struct Roots {
    /// An unused key has `EMPTY`, the node of the empty set, which keeps no other node alive.
    pub nodes: Vec<SetId>,
    /// The keys of dropped sets, for reuse.
    free: Vec<usize>,
}

impl Roots {
    fn register(&mut self, node: SetId) -> usize {
        match self.free.pop() {
            Some(key) => {
                self.nodes[key] = node;
                key
            }
            None => {
                self.nodes.push(node);
                self.nodes.len() - 1
            }
        }
    }

    fn release(&mut self, key: usize) {
        self.nodes[key] = EMPTY;
        self.free.push(key);
    }
}

#[pyclass(frozen, module = "dscheck._engine")]
pub struct StateSet {
    pub roots: Arc<Mutex<Roots>>,
    key: usize,
}

impl Drop for StateSet {
    fn drop(&mut self) {
        if let Ok(mut roots) = self.roots.lock() {
            roots.release(self.key);
        }
    }
}

impl StateSet {
    /// Registers `node` as a root until the set is dropped.
    pub fn new(roots: &Arc<Mutex<Roots>>, node: SetId) -> StateSet {
        let key = roots.lock().expect("roots are not poisoned").register(node);
        StateSet { roots: Arc::clone(roots), key }
    }

    pub fn node(&self) -> SetId {
        self.roots.lock().expect("roots are not poisoned").nodes[self.key]
    }
}

#[pymethods]
impl StateSet {
    fn __bool__(&self) -> bool {
        self.node() != EMPTY
    }
}
