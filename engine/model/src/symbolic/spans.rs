//! Counts, for each position of the variable order, the footprints that span it.
//!
//! A footprint spans the positions from the first to the last slot that it reads or writes. In the order a,
//! b, c, d, footprints on {a, c} and on {c, d} give the counts 1, 1, 2, 1. Sifting swaps adjacent slots, and
//! `swap` keeps the counts up to date.

use dscheck_util::hashing::FastMap;

pub struct Spans {
    /// The first and last position of each footprint.
    ends: Vec<(usize, usize)>,
    /// For each slot, the footprints that read or write it.
    footprints_of: FastMap<u32, Vec<usize>>,
    /// For each position, the number of footprints that span it.
    pub span_counts: Vec<usize>,
}

impl Spans {
    pub fn new(order: &[u32], footprints: Vec<(u32, Vec<u32>)>) -> Spans {
        let positions: FastMap<u32, usize> =
            order.iter().enumerate().map(|(position, &slot)| (slot, position)).collect();
        let mut sets: Vec<Vec<u32>> = footprints.into_iter().map(|(_, slots)| slots).collect();
        sets.sort();
        sets.dedup();
        sets.retain(|slots| !slots.is_empty());
        let mut spans =
            Spans { ends: Vec::new(), footprints_of: FastMap::default(), span_counts: vec![0; order.len()] };
        for (number, slots) in sets.iter().enumerate() {
            let first = slots.iter().map(|slot| positions[slot]).min().expect("it has slots");
            let last = slots.iter().map(|slot| positions[slot]).max().expect("it has slots");
            spans.ends.push((first, last));
            slots.iter().for_each(|&slot| spans.footprints_of.entry(slot).or_default().push(number));
            spans.span_counts[first..=last].iter_mut().for_each(|count| *count += 1);
        }
        spans
    }

    /// Updates the spans when slot `down` at `position` is swapped with slot `up` below it.
    ///
    /// A footprint with both slots or neither keeps its span. For one with only one of them, an end of the
    /// span moves if it is at that slot. If `down` moves from 3 to 4, the span 3..=6 becomes 4..=6, the span
    /// 1..=3 becomes 1..=4, and the span 1..=6 stays.
    pub fn swap(&mut self, position: usize, down: u32, up: u32) {
        let none = Vec::new();
        let of_down = self.footprints_of.get(&down).unwrap_or(&none);
        let of_up = self.footprints_of.get(&up).unwrap_or(&none);
        for number in of_down.iter().filter(|number| of_up.binary_search(number).is_err()) {
            let (first, last) = &mut self.ends[*number];
            if *first == position {
                *first += 1;
                self.span_counts[position] -= 1;
            }
            if *last == position {
                *last += 1;
                self.span_counts[position + 1] += 1;
            }
        }
        for number in of_up.iter().filter(|number| of_down.binary_search(number).is_err()) {
            let (first, last) = &mut self.ends[*number];
            if *first == position + 1 {
                *first -= 1;
                self.span_counts[position] += 1;
            }
            if *last == position + 1 {
                *last -= 1;
                self.span_counts[position + 1] -= 1;
            }
        }
    }
}
