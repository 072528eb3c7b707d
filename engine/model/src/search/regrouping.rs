//! The choice of a bit layout in which the store compresses states well.
//!
//! The store keeps each distinct leaf and inner node once. How much that saves depends on which slots share a
//! leaf. Take two independent servers with 1,000 local states each:
//!
//! ```text
//! one server in each leaf         1,000 + 1,000 distinct leaves
//! parts of both in each leaf      up to 1,000,000 + 1,000,000
//! ```
//!
//! The first layout is chosen before anything is known about the states, and is often of the second kind. So
//! as the search grows, `RegroupingSchedule::propose` looks for a better `Grouping`, or assignment of slots
//! to leaves:
//!
//! 1. It orders the slots in two ways: by number, and so that those that a step uses together are close.
//! 2. It cuts each order into two halves, where a sample of the states has the fewest distinct halves.
//! 3. It takes the better result, if that saves at least a quarter of the estimated nodes.

use dscheck_util::bit_set::BitSet;
use dscheck_util::hashing::hash;
use dscheck_util::threads::map;

use super::space::StateSpace;
use crate::layout::{Field, Grouping, Layout, NO_LEAF};
use crate::rules::RuleSet;

/// The number of states at the first attempt, and the factor from one attempt to the next.
const FIRST_ATTEMPT: usize = 1 << 15;
const ATTEMPT_FACTOR: usize = 4;
/// Larger searches keep their layout, because re-encoding all their states cannot be interrupted.
const MAX_STATES: usize = 1 << 24;
/// States of more words than this keep their layout too.
const MAX_WORDS: usize = 32;
const SAMPLE_STATES: usize = 1 << 13;
/// The most cuts that are tried in one order.
const MAX_CUTS: usize = 96;
/// The most footprints that determine an order.
const MAX_FOOTPRINTS: usize = 1 << 12;
/// The bits of a leaf that are filled, if there are more than two leaves. The rest is room for the slots and
/// values that the search finds later.
const FILLED_BITS: u32 = 96;
/// The same if there are two.
const FILLED_BITS_OF_TWO: u32 = 120;

/// A one-word state that uses more bits than this has little room for new values.
const NEARLY_FULL_BITS: u32 = 56;

#[derive(Default)]
pub struct RegroupingSchedule {
    /// The number of states when a better layout was last looked for.
    stored_at_last_attempt: usize,
    /// The total number of re-encodings of a state at that time.
    reencoded_at_last_attempt: usize,
}

impl RegroupingSchedule {
    /// Returns a better grouping, if an attempt is due and finds one.
    pub fn propose(&mut self, space: &StateSpace) -> Option<Grouping> {
        let (states, layout) = (space.store.len(), &space.layout);
        if !(FIRST_ATTEMPT..MAX_STATES).contains(&states) || layout.words > MAX_WORDS {
            return None;
        }
        let reencoded = space.reencoded_states - self.reencoded_at_last_attempt;
        let is_due = if layout.is_flat() {
            // No layout is smaller than one word. But if the word is nearly full, and there have been more
            // re-encodings than states, a layout with more room is better.
            layout.used_bits() > NEARLY_FULL_BITS && reencoded > states
        } else {
            // `sizes` counts leaves, inner nodes and roots, and there is one root for each state. So this
            // means that there is more than one leaf or inner node for every 16 states.
            //
            // A layout can be improved if it has many nodes, or more than two leaves. An attempt is then due
            // if the states have multiplied since the last one. It is also due if states were re-encoded, and
            // the layout does not come from a `Grouping` yet.
            let has_many_nodes = space.store.sizes().iter().sum::<usize>() > states + states / 16;
            (has_many_nodes || layout.leaf_count() > 2)
                && (states >= ATTEMPT_FACTOR * self.stored_at_last_attempt
                    || (reencoded > 0 && !layout.is_grouped()))
        };
        if !is_due || space.store.roots().archived() > 0 {
            return None;
        }
        self.stored_at_last_attempt = states;
        self.reencoded_at_last_attempt = space.reencoded_states;
        find_grouping(space)
    }
}

/// Does steps 1 to 3 of the module comment.
fn find_grouping(space: &StateSpace) -> Option<Grouping> {
    let (rules, layout, sample) = (space.read_rules(), &space.layout, Sample::new(space));
    // A slot with only one value has no bits, and is left out.
    let by_number: Vec<u32> =
        (0..).zip(&layout.fields).filter(|(_, field)| field.mask != 0).map(|(slot, _)| slot).collect();
    let candidates = map([order_by_adjacency(&rules, &by_number), by_number].into_iter(), |order| {
        let (left, right) = order.split_at(sample.find_best_cut(&rules, &order)?);
        let grouping = fill_leaves(&rules, layout, [left, right]);
        layout.regroup(&rules, &grouping)?; // rejects a grouping whose slots do not fit their leaves
        Some((sample.estimate_cost(&grouping), grouping))
    });
    let (cost, grouping) = candidates.into_iter().flatten().min_by_key(|(cost, _)| *cost)?;
    // A new layout means re-encoding every state, so it must save at least a quarter of the cost. A flat
    // layout gets here only if it lacks room, so it is replaced at any cost.
    (layout.is_flat() || 4 * cost < 3 * sample.estimate_cost(&layout.grouping())).then_some(grouping)
}

/// Orders slots so that those of one footprint are close. Two slots are neighbours if a footprint has both.
/// The next slot is always the one with the largest share of its neighbours among the slots placed so far.
fn order_by_adjacency(rules: &RuleSet, slots: &[u32]) -> Vec<u32> {
    let footprints = rules.dependencies();
    // For each slot, the footprints that it is in.
    let mut incident: Vec<Vec<&[u32]>> = vec![Vec::new(); rules.slots.len()];
    for (_, members) in footprints.iter().step_by(footprints.len() / MAX_FOOTPRINTS + 1) {
        members.iter().for_each(|&slot| incident[slot as usize].push(members));
    }
    let mut shares = vec![0.0_f64; incident.len()];
    let mut remaining = slots.to_vec();
    let mut order = Vec::new();
    while let Some(position) = (0..remaining.len())
        .min_by(|&a, &b| shares[remaining[b] as usize].total_cmp(&shares[remaining[a] as usize]))
    {
        let slot = remaining.remove(position);
        order.push(slot);
        for members in &incident[slot as usize] {
            for &other in members.iter().filter(|&&other| other != slot) {
                // Each footprint of `other` has an equal part of its share, and each neighbour in that
                // footprint an equal part of that. If `other` is in 2 footprints, and this one has 3 more
                // slots, placing one of them adds 1/6. The share is 1 once all neighbours are placed.
                shares[other as usize] += 1.0 / ((members.len() - 1) * incident[other as usize].len()) as f64;
            }
        }
    }
    order
}

/// Returns the bits that these slots need, without spare ones. Each must have at least two values.
fn count_bits(rules: &RuleSet, slots: &[u32]) -> u32 {
    slots.iter().map(|&slot| (rules.slots[slot as usize].size - 1).ilog2() + 1).sum()
}

/// Returns the number of leaves for two halves with these slots: a power of two, with the same number in
/// each.
fn count_leaves(rules: &RuleSet, [left, right]: [&[u32]; 2]) -> usize {
    let bits = count_bits(rules, left).max(count_bits(rules, right));
    if bits <= FILLED_BITS_OF_TWO { 2 } else { 2 * bits.div_ceil(FILLED_BITS).next_power_of_two() as usize }
}

/// Returns the cost of a layout that gives this many distinct nodes. More than two leaves cost double,
/// because the store looks up states in batches, which is faster, only if they have two.
fn weigh_nodes(nodes: usize, leaf_count: usize) -> usize {
    if leaf_count > 2 { 2 * nodes } else { nodes }
}

/// Spreads the slots of each half over its leaves, in order.
fn fill_leaves(rules: &RuleSet, layout: &Layout, halves: [&[u32]; 2]) -> Grouping {
    let bits = halves.map(|slots| count_bits(rules, slots));
    let leaves_per_half = count_leaves(rules, halves) as u32 / 2;
    let mut leaf_of_slot = vec![NO_LEAF; layout.fields.len()];
    for (half, slots) in (0..).zip(halves) {
        // The offset in bits within the half. Each of its leaves gets an equal range of offsets.
        let mut position = 0;
        for slot in slots {
            leaf_of_slot[*slot as usize] =
                half * leaves_per_half + position * leaves_per_half / bits[half as usize];
            position += count_bits(rules, &[*slot]);
        }
    }
    Grouping { leaf_count: 2 * leaves_per_half as usize, leaf_of_slot }
}

/// Evenly spaced states of the store. A part of a state, such as a half or a leaf, is hashed as the sum of
/// its slots' hashes. So the hash of a right half is that of the whole state minus that of the left half.
struct Sample<'a> {
    fields: &'a [Field],
    /// Indexed by word and state.
    words: Vec<Vec<u64>>,
}

impl Sample<'_> {
    fn new(space: &StateSpace) -> Sample<'_> {
        let (store, layout) = (&space.store, &space.layout);
        let mut columns = vec![Vec::with_capacity(SAMPLE_STATES); layout.words];
        let (mut words, mut ids) = (vec![0; layout.words], vec![0; store.node_count()]);
        for number in 0..SAMPLE_STATES {
            store.decompress(store.root((number * store.len() / SAMPLE_STATES) as u32), &mut words, &mut ids);
            columns.iter_mut().zip(&words).for_each(|(column, &word)| column.push(word));
        }
        Sample { fields: &layout.fields, words: columns }
    }

    /// Adds one slot to the hash of each state of the sample.
    fn add_slot(&self, hashes: &mut [u64], slot: u32) {
        let (field, factor) = (self.fields[slot as usize], hash(u64::from(slot)));
        for (sum, word) in hashes.iter_mut().zip(&self.words[field.word as usize]) {
            *sum = sum.wrapping_add((word >> field.shift & field.mask).wrapping_mul(factor));
        }
    }

    /// Returns the length of the prefix of `order` whose distinct halves cost least.
    fn find_best_cut(&self, rules: &RuleSet, order: &[u32]) -> Option<usize> {
        let (mut left, mut whole) = (vec![0; SAMPLE_STATES], vec![0; SAMPLE_STATES]);
        order.iter().for_each(|&slot| self.add_slot(&mut whole, slot));
        let stride = order.len().div_ceil(MAX_CUTS).max(1);
        let costs = (stride..order.len()).step_by(stride).map(|cut| {
            order[cut - stride..cut].iter().for_each(|&slot| self.add_slot(&mut left, slot));
            let right = whole.iter().zip(&left).map(|(whole, left)| whole.wrapping_sub(*left));
            let nodes = estimate_values(left.iter().copied()) + estimate_values(right);
            (weigh_nodes(nodes, count_leaves(rules, order.split_at(cut).into())), cut)
        });
        costs.min().map(|(_, cut)| cut)
    }

    /// Estimates the cost of the tree nodes below the roots with this grouping.
    fn estimate_cost(&self, grouping: &Grouping) -> usize {
        // Each node of the binary tree has one hash for each state of the sample.
        let mut hashes = vec![vec![0; SAMPLE_STATES]; 2 * grouping.leaf_count];
        for (slot, &leaf) in (0..).zip(&grouping.leaf_of_slot).filter(|&(_, &leaf)| leaf != NO_LEAF) {
            self.add_slot(&mut hashes[grouping.leaf_count + leaf as usize], slot);
        }
        let mut count = 0;
        for node in (2..hashes.len()).rev() {
            let child = std::mem::take(&mut hashes[node]);
            hashes[node / 2].iter_mut().zip(&child).for_each(|(sum, part)| *sum = sum.wrapping_add(*part));
            count += estimate_values(child.into_iter());
        }
        weigh_nodes(count, grouping.leaf_count)
    }
}

/// Estimates the number of distinct values in all states from their hashes in the sample. The fewer of them
/// repeat, the more values are not in the sample: 100 distinct hashes among 8,192 give 101, and 4,096 give
/// 8,190.
fn estimate_values(hashes: impl Iterator<Item = u64>) -> usize {
    // Hashes are distinguished by their top bits. That undercounts slightly, but needs only a bit set.
    const BITS: u32 = 18;
    let mut seen = BitSet::with_capacity(1 << BITS);
    let mut distinct = 0;
    for hash in hashes {
        let bit = (hash >> (u64::BITS - BITS)) as u32;
        distinct += usize::from(!seen.contains(bit));
        seen.insert(bit);
    }
    // Divide by the share of the sample that repeats an earlier hash. The 1 prevents a division by zero.
    distinct * SAMPLE_STATES / (SAMPLE_STATES + 1 - distinct)
}
