//! The variable order of the decision diagrams.
//!
//! Position 0 is at the root. In the order `[2, 0, 1]`, slot 2 has position 0. Slot numbers need not be
//! consecutive: in a refinement check, the slots of the abstract model are numbered from a high number on.

/// The position of the terminal nodes, after every slot.
pub const END: u32 = u32::MAX;

#[derive(Default, Clone)]
pub struct VariableOrder {
    /// The slot at each position.
    slots: Vec<u32>,
    /// The position of each slot, or `END` if it has none.
    positions: Vec<u32>,
}

impl VariableOrder {
    /// Creates the order that has these slots, from the root down.
    pub fn new(slots: Vec<u32>) -> VariableOrder {
        let mut order = VariableOrder { slots, positions: Vec::new() };
        order.rebuild_positions();
        order
    }

    pub fn len(&self) -> u32 {
        self.slots.len() as u32
    }

    /// Returns the highest slot number plus one.
    pub(crate) fn extent(&self) -> usize {
        self.positions.len()
    }

    /// Returns the number of slots whose number is less than `slot`.
    pub(crate) fn count_below(&self, slot: u32) -> usize {
        self.slots.iter().filter(|&&other| other < slot).count()
    }

    pub fn slots(&self) -> &[u32] {
        &self.slots
    }

    #[inline]
    pub fn position(&self, slot: u32) -> u32 {
        self.positions[slot as usize]
    }

    #[inline]
    pub(crate) fn slot(&self, position: u32) -> u32 {
        self.slots[position as usize]
    }

    pub fn contains(&self, slot: u32) -> bool {
        self.positions.get(slot as usize).is_some_and(|&position| position != END)
    }

    /// Inserts a new slot. Existing diagrams stay valid, and their states get the value 0 for it.
    pub fn insert(&mut self, slot: u32, position: u32) {
        self.slots.insert(position as usize, slot);
        self.rebuild_positions();
    }

    fn rebuild_positions(&mut self) {
        let extent = self.slots.iter().copied().max().map_or(0, |slot| slot as usize + 1);
        self.positions = vec![END; extent];
        for (position, &slot) in self.slots.iter().enumerate() {
            self.positions[slot as usize] = position as u32;
        }
    }
}
