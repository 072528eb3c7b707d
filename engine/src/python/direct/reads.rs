//! The record of what the current call of a method has read, for the caches in `memo` and `helpers`.

use crate::model::rules::Read;

/// A call of a method, or of a helper within it.
#[derive(Clone, Copy, Default)]
pub struct Scope {
    /// Later scopes have higher numbers.
    number: u64,
    /// The position of its first read.
    start: usize,
    pub is_helper: bool,
    /// Whether it has read something that a `Read` cannot express.
    pub has_other_reads: bool,
}

#[derive(Default)]
pub struct Reads {
    /// In order, each with its version, and once for each open scope that has read it.
    all: Vec<(Read, u32)>,
    pub scope: Scope,
    scopes: u64,
    /// By cell: the last scope that has read it.
    last_readers: Vec<u64>,
}

impl Reads {
    pub fn add_cell(&mut self) {
        self.last_readers.push(0);
    }

    /// Begins the call of a method. The runs for all its choices count as one.
    pub fn begin_call(&mut self) {
        self.all.clear();
        self.scopes += 1;
        self.scope = Scope { number: self.scopes, ..Scope::default() };
    }

    /// Begins the call of a helper, and returns the enclosing scope.
    pub fn begin_helper(&mut self) -> Scope {
        self.scopes += 1;
        let scope = Scope { number: self.scopes, start: self.all.len(), is_helper: true, ..Scope::default() };
        std::mem::replace(&mut self.scope, scope)
    }

    /// Returns to the enclosing scope. With `passes_on`, that has read what the helper has read.
    pub fn end_helper(&mut self, enclosing: Scope, passes_on: bool) {
        let (helper, mut end) = (self.scope, self.scope.start);
        for position in (helper.start..self.all.len()).filter(|_| passes_on) {
            if !self.all[enclosing.start..end].contains(&self.all[position]) {
                self.all[end] = self.all[position];
                end += 1;
            }
        }
        self.all.truncate(end);
        self.scope = enclosing;
        self.scope.has_other_reads |= helper.has_other_reads;
    }

    /// Returns the reads of the current scope.
    pub fn list(&self) -> &[(Read, u32)] {
        &self.all[self.scope.start..]
    }

    /// Returns whether the current scope reads a cell for the first time. The caller must then `push` it.
    #[inline]
    pub fn is_new(&mut self, cell: u32) -> bool {
        let last = std::mem::replace(&mut self.last_readers[cell as usize], self.scope.number);
        last < self.scope.number
            || (last > self.scope.number && !self.list().iter().any(|&(read, _)| read == Read::Cell(cell)))
    }

    pub fn push(&mut self, read: Read, version: u32) {
        self.all.push((read, version));
    }

    pub fn push_once(&mut self, read: Read, version: u32) {
        if !self.list().contains(&(read, version)) {
            self.push(read, version);
        }
    }
}
