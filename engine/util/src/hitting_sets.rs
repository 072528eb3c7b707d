//! Small hitting sets, by which `prove` finds the atoms of a lemma.
//!
//! A row has one bit for each atom. Given a target row and many others, the search finds small sets of atoms
//! in which every other row differs from the target. With the target 110 and the rows 100 and 011, the second
//! atom excludes the first row, and the first or the third excludes the second.
//!
//! The search is depth-first, and knows only a few *hard* rows, which differ from the target in few atoms.
//! Whenever its atoms exclude all of these, the columns give it another, or show that none is left.

/// Rows of bits, stored by column.
pub struct Rows {
    columns: Vec<Vec<u64>>,
    count: usize,
}

#[derive(Clone, Copy, Debug)]
pub struct Limits {
    /// The most atoms in a set.
    pub size: usize,
    /// The most sets to return.
    pub count: usize,
    /// The most operations on words.
    pub work: usize,
}

#[derive(Debug, Default, PartialEq, Eq)]
pub struct Found {
    pub sets: Vec<Vec<usize>>,
    /// Whether some row equals the target in all allowed atoms, so that no set of any size exists.
    pub is_impossible: bool,
    pub work: usize,
}

fn has_bit(words: &[u64], bit: usize) -> bool {
    words[bit / 64] >> (bit % 64) & 1 == 1
}

fn list_bits(words: &[u64]) -> impl Iterator<Item = usize> + '_ {
    words.iter().enumerate().flat_map(|(position, &word)| {
        let remaining = std::iter::successors(Some(word), |&bits| Some(bits & bits.wrapping_sub(1)));
        remaining
            .take_while(|&bits| bits != 0)
            .map(move |bits| position * 64 + bits.trailing_zeros() as usize)
    })
}

impl Rows {
    /// Each row will have `width` words.
    pub fn new(width: usize) -> Self {
        Self { columns: vec![Vec::new(); width * 64], count: 0 }
    }

    pub fn push(&mut self, row: &[u64]) {
        if self.count.is_multiple_of(64) {
            self.columns.iter_mut().for_each(|column| column.push(0));
        }
        for atom in list_bits(row) {
            self.columns[atom][self.count / 64] |= 1 << (self.count % 64);
        }
        self.count += 1;
    }

    pub fn find_hitting_sets(&self, target: &[u64], allowed: &[u64], limits: Limits) -> Found {
        let atoms: Vec<usize> = list_bits(allowed).collect();
        let mut untried = vec![0; atoms.len().div_ceil(64)];
        (0..atoms.len()).for_each(|atom| untried[atom / 64] |= 1 << (atom % 64));
        let column = |&atom: &usize| (&self.columns[atom][..], if has_bit(target, atom) { 0 } else { !0 });
        let mut search = Search {
            columns: atoms.iter().map(column).collect(),
            row_count: self.count,
            limits,
            hard_rows: Vec::new(),
            chosen: Vec::new(),
            found: Found::default(),
        };
        search.extend(&[], 0, &untried);
        let mut found = search.found;
        found.sets.iter_mut().flatten().for_each(|atom| *atom = atoms[*atom]);
        found
    }
}

/// Here, the allowed atoms are numbered from 0.
struct Search<'a> {
    /// For each atom: its column, and the mask that turns that into the rows which agree with the target.
    columns: Vec<(&'a [u64], u64)>,
    row_count: usize,
    limits: Limits,
    /// For each hard row, the atoms in which it differs from the target.
    hard_rows: Vec<Vec<u64>>,
    chosen: Vec<usize>,
    found: Found,
}

impl Search<'_> {
    fn is_over(&self) -> bool {
        let found = &self.found;
        found.is_impossible || found.sets.len() >= self.limits.count || found.work > self.limits.work
    }

    /// Adds some of `atoms` to the chosen ones.
    ///
    /// Of the first `known` hard rows, only those in `open` were not excluded before the last chosen atom.
    fn extend(&mut self, open: &[usize], known: usize, atoms: &[u64]) {
        let is_open = |&row: &usize| !self.chosen.iter().any(|&atom| has_bit(&self.hard_rows[row], atom));
        let candidates = open.iter().copied().chain(known..self.hard_rows.len());
        let mut open: Vec<usize> = candidates.filter(is_open).collect();
        self.found.work += 20 + self.hard_rows.len() - known + open.len() * (1 + atoms.len());
        if open.is_empty() {
            if !self.add_hard_row() {
                self.found.sets.push(self.chosen.clone());
                return;
            }
            open.push(self.hard_rows.len() - 1);
        }
        if self.chosen.len() == self.limits.size {
            return;
        }
        let (options, known) = (self.list_options(&open, atoms), self.hard_rows.len());
        let mut untried = atoms.to_vec();
        for atom in list_bits(&options) {
            if self.is_over() {
                return;
            }
            untried[atom / 64] &= !(1 << (atom % 64));
            self.chosen.push(atom);
            self.extend(&open, known, &untried);
            self.chosen.pop();
            self.found.work += open.len();
        }
    }

    /// Returns the atoms of the open row with the fewest. The last atom of a set must exclude all open rows.
    fn list_options(&self, open: &[usize], atoms: &[u64]) -> Vec<u64> {
        let usable = |row: usize| self.hard_rows[row].iter().zip(atoms).map(|(word, allowed)| word & allowed);
        if self.chosen.len() + 1 < self.limits.size {
            let best = open.iter().min_by_key(|&&row| usable(row).map(u64::count_ones).sum::<u32>());
            return usable(*best.expect("some row is open")).collect();
        }
        let mut common = atoms.to_vec();
        for &row in open {
            common.iter_mut().zip(&self.hard_rows[row]).for_each(|(kept, word)| *kept &= word);
        }
        common
    }

    /// Finds a row that the chosen atoms do not exclude, and that agrees with the target in many others.
    fn add_hard_row(&mut self) -> bool {
        let all_rows = |word: usize| (word, !0 >> (64 * (word + 1)).saturating_sub(self.row_count));
        let mut rows: Vec<(usize, u64)> = (0..self.row_count.div_ceil(64)).map(all_rows).collect();
        let (mut agreeing, mut differences) = (Vec::new(), vec![0; self.columns.len().div_ceil(64)]);
        for (position, atom) in self.chosen.iter().copied().chain(0..self.columns.len()).enumerate() {
            let (column, flip) = self.columns[atom];
            self.found.work += 2 + rows.len();
            agreeing.clear();
            let narrowed = rows.iter().map(|&(word, bits)| (word, bits & (column[word] ^ flip)));
            agreeing.extend(narrowed.filter(|&(_, bits)| bits != 0));
            if !agreeing.is_empty() {
                std::mem::swap(&mut rows, &mut agreeing);
            } else if position < self.chosen.len() {
                return false;
            } else {
                differences[atom / 64] |= 1 << (atom % 64);
            }
        }
        if rows.is_empty() {
            return false;
        }
        self.found.is_impossible |= differences.iter().all(|&word| word == 0);
        self.hard_rows.push(differences);
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::Random;

    const LIMITS: Limits = Limits { size: 2, count: usize::MAX, work: usize::MAX };

    fn collect(rows: &[u64]) -> Rows {
        let mut collected = Rows::new(1);
        rows.iter().for_each(|&row| collected.push(&[row]));
        collected
    }

    #[test]
    fn uses_only_allowed_atoms() {
        let mut rows = Rows::new(2);
        rows.push(&[1, 0b11]);
        assert_eq!(rows.find_hitting_sets(&[0, 0], &[0, 0b10], LIMITS).sets, [[65]]);
        assert!(rows.find_hitting_sets(&[0, 0], &[0b10, 0], LIMITS).is_impossible);
    }

    #[test]
    fn agrees_with_brute_force() {
        let mut random = Random::new(1, 0);
        let mut solvable = 0;
        for round in 0..300 {
            let mut draw = || (random.bits() | random.bits() | random.bits()) & 0x3ff;
            let (target, differences): (u64, Vec<u64>) = (draw(), (0..round % 150).map(|_| draw()).collect());
            let rows: Vec<u64> = differences.iter().map(|difference| difference ^ target).collect();
            let hits = |set: u64| differences.iter().all(|difference| difference & set != 0);
            let found = collect(&rows).find_hitting_sets(&[target], &[0x3ff], LIMITS);
            assert!(
                found.sets.iter().all(|set| set.len() <= 2 && hits(set.iter().map(|atom| 1 << atom).sum()))
            );
            assert_eq!(!found.sets.is_empty(), (0..0x400u64).any(|set| set.count_ones() <= 2 && hits(set)));
            solvable += usize::from(!found.sets.is_empty());
        }
        assert!((1..300).contains(&solvable));
    }
}
