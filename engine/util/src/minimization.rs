//! Witness minimisation: shrinks a set of elements that shows a violation to a subset in which each is
//! needed.
//!
//! If a history of the operations 1 to 8 is violating whenever it has both 3 and 7, the result is `[3, 7]`.
//! The caller supplies the test. There are two strategies:
//!
//! * `minimize_by_chunks` tries to remove halves, then quarters, and so on.
//! * `minimize_by_prefixes` finds the shortest violating prefix, which is 1 to 7, and so knows that 7 is
//!   needed. It then finds the shortest prefix that is violating together with 7, and so on.
//!
//! Both require a monotone test: every superset of a violating set is violating. If the test cannot finish,
//! as when its budget is exhausted, they stop and keep the smallest violating set found so far.

/// The first prefix length that `minimize_by_prefixes` tries.
const INITIAL_PREFIX_LENGTH: usize = 16;
/// The factor by which that length grows until the prefix is violating.
const PREFIX_GROWTH: usize = 4;

/// Minimises `elements` in place by removing chunks, halving the chunk size down to one (as in delta
/// debugging). If the test returns an error, so does this, and `elements` is still violating.
pub fn minimize_by_chunks<T: Copy, E>(
    elements: &mut Vec<T>,
    mut is_violated: impl FnMut(&[T]) -> Result<bool, E>,
) -> Result<(), E> {
    let mut chunk_size = elements.len().div_ceil(2);
    loop {
        let mut start = 0;
        while start < elements.len() {
            let end = (start + chunk_size).min(elements.len());
            let rest: Vec<T> = elements[..start].iter().chain(&elements[end..]).copied().collect();
            if is_violated(&rest)? {
                *elements = rest;
            } else {
                start = end;
            }
        }
        if chunk_size <= 1 {
            return Ok(());
        }
        chunk_size = chunk_size.div_ceil(2);
    }
}

/// A violating input whose elements are numbered from 0. A selection has one flag per element.
pub trait Reducible {
    /// Returns whether the selected elements are violating on their own, or `None` to stop the minimisation.
    fn is_violated(&mut self, selection: &[bool]) -> Option<bool>;
    /// Discards the elements that are not selected. They are never selected again.
    fn retain(&mut self, selection: &[bool]);
}

/// Minimises the selected elements of `input`, and returns whether it ran to completion. The result is the
/// selection that `input.retain` got last, or the given one if it was never called.
///
/// The last element of the shortest violating prefix is needed. The search fixes it and repeats on the
/// elements before it, until the fixed ones are violating on their own. This favours early elements, and
/// tests only short prefixes if the violation is near the start. For the example at the top:
///
/// ```text
/// needed   candidates   shortest prefix   retained
/// none     1 to 8       1 to 7            1 to 7
/// 7        1 to 6       1 to 3            1 to 3, and 7
/// 3, 7     1 to 2       empty             3, 7
/// ```
pub fn minimize_by_prefixes(input: &mut impl Reducible, selection: &[bool]) -> bool {
    let mut candidates: Vec<usize> = (0..selection.len()).filter(|&element| selection[element]).collect();
    let mut needed = vec![false; selection.len()];
    loop {
        let Some(length) = shortest_violating_prefix(input, &candidates, &needed) else { return false };
        input.retain(&extend_selection(&needed, &candidates[..length]));
        if length == 0 {
            return true;
        }
        needed[candidates[length - 1]] = true;
        candidates.truncate(length - 1);
    }
}

/// Returns the least number of leading candidates that are violating together with `needed`, or `None` if the
/// test has stopped. It tries ever longer prefixes, and then bisects (galloping search).
fn shortest_violating_prefix(
    input: &mut impl Reducible,
    candidates: &[usize],
    needed: &[bool],
) -> Option<usize> {
    if input.is_violated(needed)? {
        return Some(0);
    }
    // The prefix of length `low` is never violating. After the first loop, that of length `high` is. The
    // prefix of all candidates needs no test, because it is known to be violating.
    let (mut low, mut high) = (0, candidates.len().min(INITIAL_PREFIX_LENGTH));
    while high < candidates.len() && !input.is_violated(&extend_selection(needed, &candidates[..high]))? {
        (low, high) = (high, candidates.len().min(PREFIX_GROWTH * high));
    }
    while low + 1 < high {
        let middle = usize::midpoint(low, high);
        if input.is_violated(&extend_selection(needed, &candidates[..middle]))? {
            high = middle;
        } else {
            low = middle;
        }
    }
    Some(high)
}

fn extend_selection(selection: &[bool], elements: &[usize]) -> Vec<bool> {
    let mut extended = selection.to_vec();
    for &element in elements {
        extended[element] = true;
    }
    extended
}
