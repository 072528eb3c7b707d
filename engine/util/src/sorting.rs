//! Stable sorts that are quick to compile.
//!
//! The standard sorts are compiled again for each item type and each closure, to 5 to 10 KB every time. These
//! sort the items' indices instead, in code that all callers share, and then move the items. Use a standard
//! sort for plain integers, and where sorting long slices takes much of the time or the memory.

use std::cmp::Ordering;

/// Slices up to this length are sorted by insertion, without allocating, as in the standard library.
const MAX_INSERTION_LEN: usize = 20;

pub trait SharedSort<T> {
    /// Like `sort_by_key`, and about as fast.
    fn sort_by_integer<K: Into<i64>>(&mut self, key: impl Fn(&T) -> K);

    /// Like `sort_by`, for slices that are usually short. A long one takes a few times as long.
    fn sort_short_by(&mut self, compare: impl Fn(&T, &T) -> Ordering);

    fn sort_short_by_key<K: Ord>(&mut self, key: impl Fn(&T) -> K) {
        self.sort_short_by(|one, other| key(one).cmp(&key(other)));
    }

    fn sort_short(&mut self)
    where
        T: Ord,
    {
        self.sort_short_by(T::cmp);
    }
}

impl<T> SharedSort<T> for [T] {
    fn sort_by_integer<K: Into<i64>>(&mut self, key: impl Fn(&T) -> K) {
        let key = |item: &T| key(item).into();
        if self.len() <= MAX_INSERTION_LEN {
            insertion_sort(self, |one, other| key(one) < key(other));
        } else if !self.is_sorted_by_key(key) {
            let order = order_by_integer(self.len(), &|index| key(&self[index]));
            permute(self, order);
        }
    }

    fn sort_short_by(&mut self, compare: impl Fn(&T, &T) -> Ordering) {
        if self.len() <= MAX_INSERTION_LEN {
            insertion_sort(self, |one, other| compare(one, other).is_lt());
        } else {
            let order = order_by(self.len(), &|one, other| compare(&self[one], &self[other]));
            permute(self, order);
        }
    }
}

fn insertion_sort<T>(items: &mut [T], is_less: impl Fn(&T, &T) -> bool) {
    for mut index in 1..items.len() {
        while index > 0 && is_less(&items[index], &items[index - 1]) {
            items.swap(index, index - 1);
            index -= 1;
        }
    }
}

fn order_by_integer(len: usize, key: &dyn Fn(usize) -> i64) -> Vec<usize> {
    let mut keyed: Vec<(i64, usize)> = (0..len).map(|index| (key(index), index)).collect();
    keyed.sort_by_key(|&(key, _)| key);
    keyed.into_iter().map(|(_, index)| index).collect()
}

fn order_by(len: usize, compare: &dyn Fn(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..len).collect();
    order.sort_by(|&one, &other| compare(one, other));
    order
}

/// Moves the item at `order[i]` to `i`, one cycle of the permutation at a time.
#[inline(never)]
fn permute<T>(items: &mut [T], mut order: Vec<usize>) {
    for start in 0..order.len() {
        let mut target = start;
        loop {
            let source = std::mem::replace(&mut order[target], target);
            if source == start {
                break;
            }
            items.swap(target, source);
            target = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    #[test]
    fn the_order_is_that_of_the_standard_stable_sort() {
        let mut random = Random::new(0, 0);
        for len in 0..200 {
            let items: Vec<(i64, usize)> =
                (0..len).map(|index| (random.pick(&[i64::MIN, -1, 0, 1, 2, i64::MAX]), index)).collect();
            let (mut expected, mut by_integer, mut short) = (items.clone(), items.clone(), items);
            expected.sort_by_key(|&(key, _)| key);
            by_integer.sort_by_integer(|&(key, _)| key);
            short.sort_short_by_key(|&(key, _)| key);
            assert_eq!(by_integer, expected);
            assert_eq!(short, expected);
        }
    }
}
