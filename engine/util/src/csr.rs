//! Compressed sparse rows (CSR): a list of rows whose items are all stored in one array.
//!
//! The rows `[b, c]`, `[]` and `[z]` are stored as the items `[b, c, z]` and the offsets `[0, 2, 2, 3]`. Row
//! r has the items from offset r up to offset r + 1.

use std::ops::Range;

/// Where each row begins and ends in an array of items that is sorted by row.
#[derive(Default)]
pub struct RowOffsets {
    /// The start of each row, followed by the number of items.
    starts: Vec<u32>,
}

impl RowOffsets {
    /// Counts the items of each row. `rows` yields the row of every item, in any order.
    pub fn count(row_count: usize, rows: impl Iterator<Item = u32>) -> RowOffsets {
        let mut starts = vec![0; row_count + 1];
        rows.for_each(|row| starts[row as usize + 1] += 1);
        for row in 0..row_count {
            starts[row + 1] += starts[row];
        }
        RowOffsets { starts }
    }

    /// Sorts (row, item) pairs by row, with a stable counting sort: calls `place` with each item's index in
    /// the sorted array. The pairs must have the rows that were counted.
    pub fn scatter<T>(&self, pairs: impl Iterator<Item = (u32, T)>, mut place: impl FnMut(usize, T)) {
        let mut next = self.starts.clone();
        pairs.for_each(|(row, item)| {
            place(next[row as usize] as usize, item);
            next[row as usize] += 1;
        });
    }

    #[inline]
    pub fn row_count(&self) -> usize {
        self.starts.len().saturating_sub(1)
    }

    /// Returns the indices of a row's items.
    #[inline]
    pub fn range(&self, row: u32) -> Range<usize> {
        self.starts[row as usize] as usize..self.starts[row as usize + 1] as usize
    }

    pub fn as_slice(&self) -> &[u32] {
        &self.starts
    }
}

#[derive(Default)]
pub struct Csr<T> {
    offsets: RowOffsets,
    items: Vec<T>,
}

impl<T: Copy + Default> Csr<T> {
    /// Groups (row, item) pairs by row. The items of a row keep their order.
    pub fn from_pairs(row_count: usize, pairs: impl Iterator<Item = (u32, T)> + Clone) -> Csr<T> {
        let offsets = RowOffsets::count(row_count, pairs.clone().map(|(row, _)| row));
        let mut items = vec![T::default(); offsets.starts[row_count] as usize];
        offsets.scatter(pairs, |index, item| items[index] = item);
        Csr { offsets, items }
    }

    #[inline]
    pub fn row_count(&self) -> usize {
        self.offsets.row_count()
    }

    #[inline]
    pub fn row(&self, row: u32) -> &[T] {
        &self.items[self.offsets.range(row)]
    }

    /// Returns all items, row after row.
    pub fn items(&self) -> &[T] {
        &self.items
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn items_keep_their_order_within_a_row() {
        let csr = Csr::from_pairs(4, [(2, 'z'), (0, 'b'), (2, 'a'), (0, 'c')].into_iter());
        let rows: Vec<String> = (0..4).map(|row| csr.row(row).iter().collect()).collect();
        assert_eq!(rows, ["bc", "", "za", ""]);
        assert_eq!(csr.items(), ['b', 'c', 'z', 'a']);
        assert_eq!(csr.offsets.as_slice(), [0, 2, 2, 4, 4]);
    }

    #[test]
    fn there_may_be_no_rows() {
        assert_eq!(Csr::<u32>::from_pairs(0, std::iter::empty()).row_count(), 0);
        assert_eq!(Csr::<u32>::default().row_count(), 0);
    }
}
