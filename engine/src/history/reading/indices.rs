//! Validation of event indices, which are either global or per process.

use super::error::ReadError;

/// Checks that event indices increase.
#[derive(Default)]
pub struct Indices {
    first: Option<i64>,
    last: Option<i64>,
    /// Whether each process numbers its own events. If so, only the line order relates events of different
    /// processes.
    pub by_process: bool,
}

impl Indices {
    /// Checks the index of the next event. `before` is the previous index in the same process.
    ///
    /// Indices are treated as per process once a second process starts with the history's first index.
    pub fn check(&mut self, index: i64, before: Option<i64>, line: u64) -> Result<(), ReadError> {
        self.by_process |= before.is_none() && self.first == Some(index);
        let last = if self.by_process { before } else { self.last };
        if let Some(last) = last.filter(|&last| index <= last) {
            let message = if index == last { "duplicate index" } else { "indices run backwards: index" };
            let message = format!("{message} {index} follows index {last}");
            let fix = "put the lines in the order of their indices, or leave the indices out if the lines are right";
            return Err(ReadError::line(line, message).fix(fix));
        }
        self.first = self.first.or(Some(index));
        self.last = Some(index);
        Ok(())
    }
}
