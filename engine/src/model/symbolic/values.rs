//! The values that each slot takes in a set.

use super::mdd::{EMPTY, SetId};
use super::order::END;
use super::refinement::ABSTRACT_BASE;
use super::space::SymbolicSpace;

impl SymbolicSpace {
    /// Returns, for each slot of the model, the sorted values that it has in some state of the set.
    pub fn values(&self, set: SetId) -> Vec<Vec<u32>> {
        let order = &self.mdd.order;
        let mut slot_values: Vec<Vec<u32>> = vec![Vec::new(); order.extent()];
        if set == EMPTY {
            return slot_values;
        }
        // A skipped slot holds 0. `skips` is a difference array of the skipped ranges of positions.
        let mut skips = vec![0_i64; order.len() as usize + 1];
        let mut skip = |from: u32, to: u32| {
            skips[from as usize] += 1;
            skips[if to == END { order.len() } else { to } as usize] -= 1;
        };
        skip(0, self.mdd.position(set));
        let live = self.mdd.reachable(&[set]);
        for node in (2..=set).filter(|&node| live[node as usize]) {
            if self.is_aborted() {
                break;
            }
            let slot = self.mdd.slot(node);
            for &(value, child) in self.mdd.edges(node) {
                skip(order.position(slot) + 1, self.mdd.position(child));
                if !slot_values[slot as usize].contains(&value) {
                    slot_values[slot as usize].push(value);
                }
            }
        }
        let mut skipping = 0;
        for position in 0..order.len() {
            skipping += skips[position as usize];
            let values = &mut slot_values[order.slot(position) as usize];
            if skipping > 0 && !values.contains(&0) {
                values.push(0);
            }
            values.sort_unstable();
        }
        slot_values.truncate(order.count_below(ABSTRACT_BASE));
        slot_values
    }
}
