//! The record of what the current call of a method has read, for the `Memo`.

use dscheck_model::rules::Read;

#[derive(Default)]
pub struct Reads {
    /// In order, each with its version.
    pub all: Vec<(Read, u32)>,
    /// Whether it has read something that a `Read` cannot express.
    pub has_other_reads: bool,
    /// Counts the calls.
    call: u64,
    /// By cell: the last call that has read it.
    last_readers: Vec<u64>,
}

impl Reads {
    pub fn add_cell(&mut self) {
        self.last_readers.push(0);
    }

    /// Begins the call of a method. The runs for all its choices count as one.
    pub fn begin_call(&mut self) {
        self.all.clear();
        (self.call, self.has_other_reads) = (self.call + 1, false);
    }

    /// Returns whether the call reads a cell for the first time. The caller must then add it to `all`.
    #[inline]
    pub fn is_new(&mut self, cell: u32) -> bool {
        std::mem::replace(&mut self.last_readers[cell as usize], self.call) < self.call
    }

    pub fn push_once(&mut self, read: Read, version: u32) {
        if !self.all.contains(&(read, version)) {
            self.all.push((read, version));
        }
    }
}
