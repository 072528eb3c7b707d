//! Reconstructs a real trace from a path of canonical states.
//!
//! The search stores the canonical state of each successor, so a stored path need not be a behaviour of the
//! model. Suppose that two nodes have a counter each, that a step adds 2 to one of them, and that a state is
//! canonical if it is sorted:
//!
//! ```text
//! the search   [0, 1]  -- node 1 adds 2 -->  [2, 1], stored as [1, 2]
//! stored path  [0, 1], [1, 2]                no step does that
//! real trace   [1, 0]  -- node 2 adds 2 -->  [1, 2]
//! ```
//!
//! Every step has such a permuted copy in each state of the orbit. So the last state is kept, and the earlier
//! ones are permuted, from the end to the start, until every step fits.

use super::images::{Permutation, Symmetry};
use super::orbit::SymmetryScratch;
use crate::expand::{Snapshot, take_local_steps};
use crate::rules::{Leaf, RuleSet, Tree, TreeKind};

pub struct ConcreteStep {
    pub tree: u32,
    pub picks: Vec<u32>,
    /// The state after the step.
    pub values: Vec<u32>,
}

/// The way from one canonical state to the next.
struct Link {
    tree: u32,
    /// The state after that step.
    successor: Vec<u32>,
    /// The local steps that follow it.
    local_steps: Vec<ConcreteStep>,
    /// The permutation that canonicalises the last of these states.
    permutation: Permutation,
}

/// Returns the initial state and the steps of a real trace, given a path of canonical states.
pub fn build_concrete_trace(snapshot: &Snapshot, canonical: &[Vec<u32>]) -> (Vec<u32>, Vec<ConcreteStep>) {
    let rules = snapshot.rules;
    let Some(symmetry) = &rules.symmetry else { unreachable!("without symmetry every run is real") };
    let links: Vec<Link> =
        canonical.windows(2).map(|pair| find_link(snapshot, symmetry, &pair[0], &pair[1])).collect();
    // Compute the permutation to apply to each canonical state. Suppose that a step leads from the stored
    // state A to B', that the link's permutation p turns B' into the stored state B, and that the trace has
    // q(B). Permuting both ends of the step by p and then q gives a step from q(p(A)) to q(B). So A gets p
    // followed by q.
    //
    // The last state gets the identity.
    let mut permutation: Permutation = vec![0; symmetry.classes.len()];
    let mut permutations = vec![permutation.clone()];
    for link in links.iter().rev() {
        permutation = symmetry.compose(&link.permutation, &permutation);
        permutations.push(permutation.clone());
    }
    permutations.reverse();
    let mut steps = Vec::new();
    for ((link, from), permutation) in links.iter().zip(canonical).zip(&permutations) {
        // The step's arguments are permuted like its state. Its picks are found again, by their successor.
        let tree = symmetry.permute_tree(permutation, link.tree);
        let before = symmetry.permute_state(permutation, from);
        let after = symmetry.permute_state(permutation, &link.successor);
        let step = successors(rules, tree, &before).into_iter().find(|(_, successor)| *successor == after);
        // The search has verified that a permuted step does the same in a permuted state.
        let (picks, _) = step.expect("the symmetry check covers the whole orbit");
        steps.push(ConcreteStep { tree, picks, values: after });
        steps.extend(link.local_steps.iter().map(|local| ConcreteStep {
            tree: symmetry.permute_tree(permutation, local.tree),
            picks: Vec::new(),
            values: symmetry.permute_state(permutation, &local.values),
        }));
    }
    (symmetry.permute_state(&permutations[0], &canonical[0]), steps)
}

/// The search does not store links, so every step from `from` is tried until one gives `to`.
fn find_link(snapshot: &Snapshot, symmetry: &Symmetry, from: &[u32], to: &[u32]) -> Link {
    let Snapshot { rules, layout, .. } = *snapshot;
    let mut scratch = SymmetryScratch::default();
    let mut words = vec![0; layout.words];
    let steps = (0..rules.forest.trees.len() as u32)
        .filter(|&tree| rules.forest.trees[tree as usize].kind == TreeKind::Step);
    for tree in steps {
        for (_, successor) in successors(rules, tree, from) {
            layout.encode(&successor, &mut words);
            let mut local_steps = Vec::new();
            let result = take_local_steps(snapshot, &mut words, |tree, after| {
                local_steps.push(ConcreteStep { tree, picks: Vec::new(), values: layout.decode(after) });
            });
            // `scratch` caches work for the successors of one state, and receives the permutation.
            scratch.reset_parent();
            symmetry.canonicalize(layout, &words.clone(), &mut words, &mut scratch);
            if result.is_ok() && layout.decode(&words) == to {
                return Link { tree, successor, local_steps, permutation: scratch.permutation };
            }
        }
    }
    unreachable!("every canonical state represents a successor of its parent")
}

/// Returns the picks and successors of a tree in a state. All footprints that it needs must be known.
fn successors(rules: &RuleSet, tree: u32, values: &[u32]) -> Vec<(Vec<u32>, Vec<u32>)> {
    // A leaf without an outcome, as when the method raised, has no successor.
    let mut observe = |observation| rules.evaluate_observation(values, observation);
    let Tree { root, former_root, .. } = rules.forest.trees[tree as usize];
    let mut roots = former_root.into_iter().chain([root]);
    let branches =
        roots.find_map(|root| rules.enabled_branches(root, &mut observe, None).ok()).unwrap_or_default();
    let after = |(picks, leaf)| {
        let Leaf::Outcome(outcome) = leaf else { return None };
        let mut after = values.to_vec();
        for (slot, value) in rules.outcome_change(outcome, &mut observe).ok()? {
            after[slot as usize] = value;
        }
        Some((picks, after))
    };
    branches.into_iter().filter_map(after).collect()
}
