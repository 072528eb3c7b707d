//! Gives each thread a range of a list's tasks. One that has none left steals half of the longest range.
//!
//! Neighbouring tasks use the same data, and so do the tasks at one position in consecutive sections. With
//! ranges, most of that data stays in the caches of one core.

use std::collections::VecDeque;
use std::sync::Mutex;

use super::lock;

/// Aligned to prevent false sharing.
#[repr(align(128))]
struct Range<T>(Mutex<VecDeque<T>>);

/// The tasks that have not been begun, by thread.
pub(super) struct Ranges<T>(Vec<Range<T>>);

impl<T> Ranges<T> {
    pub fn new(tasks: Vec<T>, threads: usize) -> Ranges<T> {
        let mut rest = tasks.into_iter();
        let mut take_share = |sharers: usize| {
            let count = rest.len().div_ceil(sharers);
            Range(Mutex::new(rest.by_ref().take(count).collect()))
        };
        Ranges((1..=threads).rev().map(&mut take_share).collect())
    }

    /// Returns the next task of a thread; `None` if other threads will do all that are left.
    pub fn claim(&self, thread: usize) -> Option<T> {
        let own = &self.0[thread].0;
        loop {
            if let Some(task) = lock(own).pop_front() {
                return Some(task);
            }
            let lengths = self.0.iter().map(|Range(tasks)| (lock(tasks).len(), tasks));
            let (_, longest) = lengths.filter(|&(length, _)| length > 0).max_by_key(|&(length, _)| length)?;
            let mut victim = lock(longest);
            let middle = victim.len() / 2;
            let stolen = victim.split_off(middle);
            drop(victim);
            *lock(own) = stolen;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_takes_its_range_in_order_and_then_the_ends_of_the_others() {
        let ranges = Ranges::new(Vec::from_iter(0..9), 2);
        assert_eq!([ranges.claim(1), ranges.claim(0)], [Some(5), Some(0)]);
        assert_eq!(Vec::from_iter(std::iter::from_fn(|| ranges.claim(1))), [6, 7, 8, 3, 4, 2, 1]);
        assert_eq!(ranges.claim(0), None);
    }
}
