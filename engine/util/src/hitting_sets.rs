//! Small hitting sets, by which `prove` finds the atoms of a lemma.
//!
//! A row has one bit for each atom. Given a target row and many others, the search finds small sets of atoms
//! in which every other row differs from the target. With the target 110 and the rows 100 and 011, the second
//! atom excludes the first row, and the first or the third excludes the second.
//!
//! The search is depth-first. It branches on the atoms of a row that has few, and counts its work.

/// The search picks the row to branch on among this many.
const ROWS_CONSIDERED: usize = 64;

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The most atoms in a set.
    pub size: usize,
    /// The most sets to return.
    pub count: usize,
    /// The most visits of rows.
    pub work: usize,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Found {
    pub sets: Vec<Vec<usize>>,
    /// Whether some row equals the target in all allowed atoms, so that no set of any size exists.
    pub is_impossible: bool,
    pub work: usize,
}

/// `rows` has the rows one after another, each with as many words as `target` and `allowed`.
pub fn find_hitting_sets(rows: &[u64], target: &[u64], allowed: &[u64], limits: Limits) -> Found {
    let words: Vec<usize> = (0..allowed.len()).filter(|&word| allowed[word] != 0).collect();
    let row_count = rows.len() / target.len();
    let mut differences = Vec::with_capacity(row_count * words.len());
    let mut order = Vec::with_capacity(row_count);
    for (number, row) in rows.chunks_exact(target.len()).enumerate() {
        differences.extend(words.iter().map(|&word| (row[word] ^ target[word]) & allowed[word]));
        let count: u32 = differences[number * words.len()..].iter().map(|word| word.count_ones()).sum();
        if count == 0 {
            return Found { sets: Vec::new(), is_impossible: true, work: number };
        }
        order.push((count, number));
    }
    order.sort_unstable();
    let open: Vec<usize> = order.into_iter().map(|(_, number)| number).collect();
    let atoms: Vec<u64> = words.iter().map(|&word| allowed[word]).collect();
    let found = Found { work: 4 * row_count, ..Found::default() };
    let mut search = Search { differences, words, limits, chosen: Vec::new(), found };
    search.extend(&open, &atoms);
    search.found
}

struct Search {
    /// For each row, the allowed atoms in which it differs from the target. Only `words` are stored.
    differences: Vec<u64>,
    /// The positions of the words that have an allowed atom.
    words: Vec<usize>,
    limits: Limits,
    chosen: Vec<usize>,
    found: Found,
}

impl Search {
    fn row(&self, number: usize) -> &[u64] {
        &self.differences[number * self.words.len()..][..self.words.len()]
    }

    fn is_over(&self) -> bool {
        self.found.sets.len() >= self.limits.count || self.found.work > self.limits.work
    }

    /// Adds some of `atoms` to the chosen ones, to exclude the rows that are still `open`.
    fn extend(&mut self, open: &[usize], atoms: &[u64]) {
        if open.is_empty() {
            self.found.sets.push(self.chosen.clone());
            return;
        }
        if self.chosen.len() == self.limits.size {
            return;
        }
        let is_last = self.chosen.len() + 1 == self.limits.size;
        let options = if is_last { self.list_common(open, atoms) } else { self.list_fewest(open, atoms) };
        let (mut untried, mut rest) = (atoms.to_vec(), Vec::new());
        for (word, mut bits) in options.into_iter().enumerate() {
            while bits != 0 && !self.is_over() {
                let bit = bits.trailing_zeros() as usize;
                bits &= bits - 1;
                untried[word] &= !(1 << bit);
                rest.clear();
                if !is_last {
                    rest.extend(open.iter().filter(|&&number| self.row(number)[word] >> bit & 1 == 0));
                    self.found.work += open.len();
                }
                self.chosen.push(self.words[word] * 64 + bit);
                self.extend(&rest, &untried);
                self.chosen.pop();
            }
        }
    }

    /// Returns the atoms that exclude all open rows.
    fn list_common(&mut self, open: &[usize], atoms: &[u64]) -> Vec<u64> {
        let mut common = atoms.to_vec();
        for &number in open {
            self.found.work += self.words.len();
            common.iter_mut().zip(self.row(number)).for_each(|(kept, word)| *kept &= word);
            if common.iter().all(|&word| word == 0) {
                break;
            }
        }
        common
    }

    /// Returns the atoms that exclude one open row, which has few.
    fn list_fewest(&mut self, open: &[usize], atoms: &[u64]) -> Vec<u64> {
        let considered = &open[..open.len().min(ROWS_CONSIDERED)];
        self.found.work += considered.len() * self.words.len();
        let usable = |number: usize| self.row(number).iter().zip(atoms).map(|(word, allowed)| word & allowed);
        let best = considered.iter().min_by_key(|&&number| usable(number).map(u64::count_ones).sum::<u32>());
        usable(*best.expect("some row is open")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LIMITS: Limits = Limits { size: 2, count: 10, work: 1000 };

    #[test]
    fn finds_each_smallest_set_once() {
        let found = find_hitting_sets(&[0b100, 0b011], &[0b110], &[0b111], LIMITS);
        assert_eq!(found.sets, [[1, 0], [1, 2]]);
        let too_small = Limits { size: 1, ..LIMITS };
        assert!(find_hitting_sets(&[0b100, 0b011], &[0b110], &[0b111], too_small).sets.is_empty());
    }

    #[test]
    fn uses_only_allowed_atoms() {
        assert_eq!(find_hitting_sets(&[1, 0b11], &[0, 0], &[0, 0b10], LIMITS).sets, [[65]]);
        assert!(find_hitting_sets(&[1, 0b01], &[0, 0], &[0, 0b10], LIMITS).is_impossible);
    }
}
