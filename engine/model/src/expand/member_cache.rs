//! Keeps the results of the subtrees of member choices from one state to the next.
//!
//! Most members stay, and most of their subtrees are *neutral*: a disabled step, or an invariant that holds. So a
//! subtree is walked again only if its last walk has read a slot that has changed. One that is neutral by its
//! member's slot alone is not even looked at until that slot changes.

use dscheck_util::hashing::FastMap;
use smallvec::SmallVec;

use super::{Snapshot, observe_recording};
use crate::layout::Field;
use crate::rules::{Leaf, NO_MEMBER, Node, NodeId, Observation, Positions, WalkEnd};

/// After this many changes of slots, the cache begins again.
const MAX_CHANGES: usize = 1 << 16;
/// A choice that has missed more changes than this walks all its subtrees.
const MAX_MISSED_CHANGES: usize = 48;

/// The walk of one member's subtree.
#[derive(Clone, Copy)]
pub struct MemberWalk {
    /// In the group; 0 for no member.
    pub position: u32,
    pub end: (WalkEnd, NodeId),
    /// The dependency bits of the slots that it has read, except for the member's own.
    read_mask: u64,
}

#[derive(Default)]
struct CachedChoice {
    /// The number of changes before its walks; `None` if it has made none.
    changes_seen: Option<usize>,
    walks: Vec<MemberWalk>,
}

#[derive(Default)]
pub struct MemberCache {
    choices: FastMap<NodeId, CachedChoice>,
    /// The slots that have changed from each state to the next, with their dependency bits.
    changes: Vec<(u32, u8)>,
}

impl MemberCache {
    #[inline]
    pub fn note_change(&mut self, slot: u32, field: Field) {
        if self.choices.is_empty() {
            return;
        }
        self.changes.push((slot, field.dependency_bit));
        if self.changes.len() > MAX_CHANGES {
            *self = MemberCache::default();
        }
    }

    /// Returns the walks below a member choice that do not end at the leaf `neutral`, in their order.
    pub fn walk_members(
        &mut self,
        snapshot: &Snapshot,
        (choice, group): (NodeId, u32),
        words: &[u64],
        neutral: Leaf,
    ) -> SmallVec<MemberWalk, 8> {
        let CachedChoice { changes_seen, walks } = self.choices.entry(choice).or_default();
        let walk = |position: u32| walk_member(snapshot, (choice, group), position, words);
        let missed = changes_seen.replace(self.changes.len()).map(|seen| &self.changes[seen..]);
        if let Some(missed) = missed.filter(|missed| missed.len() <= MAX_MISSED_CHANGES) {
            let changed_mask = missed.iter().fold(0, |mask, &(_, bit)| mask | 1 << bit);
            let added = remove_changed_members(snapshot, group, missed, words, walks);
            for last in walks.iter_mut() {
                if last.read_mask & changed_mask != 0 || matches!(last.end.0, WalkEnd::Gap(_)) {
                    *last = walk(last.position);
                }
            }
            walks.extend(added.iter().map(|&position| walk(position)));
        } else {
            walks.clear();
            walks.push(walk(0));
            snapshot.layout.for_each_member(group, words, |position| walks.push(walk(position)));
        }
        let mut active = SmallVec::<MemberWalk, 8>::new();
        walks.retain(|last| {
            let is_neutral = last.end.0 == WalkEnd::Leaf(neutral);
            if !is_neutral {
                active.push(*last);
            }
            !is_neutral || last.read_mask != 0
        });
        active.sort_unstable_by_key(|walk| snapshot.rules.groups[group as usize].rank(walk.position));
        active
    }
}

/// Removes the walks of the members whose slots have changed. Returns those of them that are present.
#[inline]
fn remove_changed_members(
    snapshot: &Snapshot,
    group: u32,
    changes: &[(u32, u8)],
    words: &[u64],
    walks: &mut Vec<MemberWalk>,
) -> Positions {
    let mut present = Positions::new();
    for &(slot, _) in changes {
        let Some(position) = snapshot.rules.find_position(group, slot) else { continue };
        if let Some(index) = walks.iter().position(|walk| walk.position == position) {
            walks.swap_remove(index);
        }
        if snapshot.layout.fields[slot as usize].get(words) != 0 && !present.contains(&position) {
            present.push(position);
        }
    }
    present
}

#[inline(always)]
fn walk_member(
    snapshot: &Snapshot,
    (choice, group): (NodeId, u32),
    position: u32,
    words: &[u64],
) -> MemberWalk {
    let rules = snapshot.rules;
    let own = (position != 0).then(|| rules.groups[group as usize].slot_at(position));
    let mut read_mask = 0;
    let mut observe = |observation| match observation {
        Observation::Slot(slot) if Some(slot) == own => snapshot.layout.fields[slot as usize].get(words),
        _ => observe_recording(snapshot, words, observation, &mut read_mask),
    };
    let mut end = rules.forest.walk_child(choice, NO_MEMBER + position, &mut observe);
    // A step goes on to choose the one option that the member gives, and mostly fails a guard after that.
    if let (WalkEnd::Choice(_), Node::Choose { children }) = (end.0, rules.forest.node(end.1)) {
        let is_disabled =
            |&child: &NodeId| rules.forest.walk(child, &mut observe) == WalkEnd::Leaf(Leaf::Disabled);
        if rules.forest.choices(children).iter().all(is_disabled) {
            end.0 = WalkEnd::Leaf(Leaf::Disabled);
        }
    }
    MemberWalk { position, end, read_mask }
}
