//! Member choices: a node with one subtree for each member of a collection.
//!
//! ```text
//! m = choose(self.inbox)       a member of inbox
//! self.inbox.remove(m)         +- "ping": the outcome "inbox has ping := 0, last := ping"
//! self.last = m                +- "pong": the outcome "inbox has pong := 0, last := pong"
//!                              +- no member: disabled
//! ```
//!
//! A state takes the subtree of each member that it has, and always the one for no member. A footprint below
//! the node thus depends on one member, and not on which others are present. A step has the branches of all
//! these subtrees, and an invariant holds if it does in all.

use smallvec::SmallVec;

use super::{Group, RuleSet, TreeKind};

/// The pick of no member. That of a member is this plus its position in its group, which counts from 1.
pub const NO_MEMBER: u32 = 1 << 31;
/// The label of a member choice in a path is this minus the number of its group.
pub const FIRST_MEMBER_LABEL: i64 = -(1 << 32);

/// Positions in a group.
pub type Positions = SmallVec<u32, 32>;

pub fn encode_member_label(group: u32) -> i64 {
    FIRST_MEMBER_LABEL - i64::from(group)
}

/// Returns the group, if this is the label of a member choice.
pub fn decode_member_label(label: i64) -> Option<u32> {
    u32::try_from(FIRST_MEMBER_LABEL - label).ok()
}

impl Group {
    pub(crate) fn slot_at(&self, position: u32) -> u32 {
        self.slots[position as usize - 1]
    }

    /// Returns the sort key of a subtree. A member without a rank has joined later than all that have one, and
    /// the subtree for no member comes last.
    #[inline]
    pub(crate) fn rank(&self, position: u32) -> u32 {
        let Some(index) = position.checked_sub(1) else { return u32::MAX };
        self.ranks.get(index as usize).copied().unwrap_or(position)
    }

    /// Turns the positions of the present members into those of the subtrees to take, in their order.
    #[inline]
    pub(crate) fn arrange(&self, positions: &mut Positions) {
        positions.sort_unstable_by_key(|&position| self.rank(position));
        positions.push(0);
    }
}

impl RuleSet {
    /// Begins a step's tree again, and that of its symmetry check, since its runs now choose members.
    pub fn restart_tree(&mut self, step: u32) {
        for tree in 0..self.forest.trees.len() as u32 {
            if tree == step || self.forest.trees[tree as usize].kind == TreeKind::StepSymmetry(step) {
                self.changed_slots.extend(self.first_slot(tree));
                self.forest.restart(tree);
            }
        }
    }

    #[inline]
    pub(crate) fn find_position(&self, group: u32, slot: u32) -> Option<u32> {
        let memberships = &self.slots[slot as usize].memberships;
        memberships.iter().find(|membership| membership.group == group).map(|membership| membership.position)
    }
}
