//! An index of the keys that each transaction wrote.

use super::Facts;

/// Sorted keys per writer, in compressed sparse row form.
pub struct WrittenKeys {
    offsets: Vec<u32>,
    keys: Vec<u32>,
}

impl WrittenKeys {
    pub fn new(facts: &Facts) -> WrittenKeys {
        let mut offsets = vec![0u32; facts.count + 1];
        for &writer in facts.writers.iter().flatten() {
            offsets[writer as usize + 1] += 1;
        }
        for index in 0..facts.count {
            offsets[index + 1] += offsets[index];
        }
        let mut next = offsets.clone();
        let mut keys = vec![0; offsets[facts.count] as usize];
        for (writers, key) in facts.writers.iter().zip(0u32..) {
            for &writer in writers {
                keys[next[writer as usize] as usize] = key;
                next[writer as usize] += 1;
            }
        }
        WrittenKeys { offsets, keys }
    }

    /// Returns the keys that a transaction wrote, sorted.
    pub fn keys(&self, writer: u32) -> &[u32] {
        &self.keys[self.offsets[writer as usize] as usize..self.offsets[writer as usize + 1] as usize]
    }

    pub fn contains(&self, writer: u32, key: u32) -> bool {
        let keys = self.keys(writer);
        if keys.len() <= 16 { keys.contains(&key) } else { keys.binary_search(&key).is_ok() }
    }
}
