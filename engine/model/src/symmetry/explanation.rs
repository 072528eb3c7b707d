//! Explains to the user why a step or property does not treat interchangeable nodes alike.
//!
//! Suppose that `timeout` has a special case for s1, one of the nodes s1, s2 and s3. The explanation is then:
//! under the swap of s1 and s2, `timeout(s2)` behaves differently from `timeout(s1)`; but s2 and s3 can still
//! be swapped.

use super::images::{Permutation, Symmetry};
use super::invariance::SymmetryCheck;
use crate::expand::MissingRule;
use crate::rules::RuleSet;

/// Explains why `tree` is not symmetric in the state `values`.
pub fn explain_asymmetry(
    rules: &RuleSet,
    abstract_symmetry: Option<&Symmetry>,
    tree: u32,
    values: &[u32],
) -> Result<Asymmetry, MissingRule> {
    let Some(symmetry) = &rules.symmetry else { unreachable!("symmetry reduction is on") };
    let permutation = SymmetryCheck::new(rules, symmetry, abstract_symmetry, values)
        .find_asymmetry(tree)?
        .unwrap_or_default();
    let permuted_tree = symmetry.permute_tree(&permutation, tree);
    let (mut moved, mut symmetric) = (Pairs::new(), Pairs::new());
    // `first` is the first atom of the current class.
    let mut first = 0;
    for (number, class) in symmetry.classes.iter().enumerate() {
        for atom in 0..class.size {
            let to = permutation
                .get(number)
                .map_or(atom, |&number_in_class| usize::from(class.all[number_in_class as usize][atom]));
            if to != atom {
                moved.push((first + atom, first + to));
            }
            for other in atom + 1..class.size {
                // The permutation that swaps only `atom` and `other`.
                let mut swap: Permutation = vec![0; symmetry.classes.len()];
                swap[number] = class.transpositions[atom * class.size + other];
                if is_invariant_on_orbit(rules, symmetry, abstract_symmetry, tree, values, &swap)? {
                    symmetric.push((first + atom, first + other));
                }
            }
        }
        first += class.size;
    }
    Ok((permuted_tree, moved, symmetric))
}

/// Pairs of atoms. Atoms are numbered consecutively, class by class.
type Pairs = Vec<(usize, usize)>;
/// The explanation of a failed check, for Python:
///
/// 1. the permuted tree that behaves differently;
/// 2. the permutation, as (atom, image) pairs of the atoms (nodes) that it moves;
/// 3. the pairs of atoms that can still be swapped, in every state of the orbit.
pub type Asymmetry = (u32, Pairs, Pairs);

/// Returns whether `tree` and its images are invariant under `swap` in every permutation of a state.
fn is_invariant_on_orbit(
    rules: &RuleSet,
    symmetry: &Symmetry,
    abstract_symmetry: Option<&Symmetry>,
    tree: u32,
    values: &[u32],
    swap: &[u32],
) -> Result<bool, MissingRule> {
    for (permutation, _) in &symmetry.permutations {
        let permuted_state = symmetry.permute_state(permutation, values);
        // A transposition is its own inverse.
        let mut check = SymmetryCheck::new(rules, symmetry, abstract_symmetry, &permuted_state);
        if !check.is_invariant(symmetry.permute_tree(permutation, tree), swap, swap)? {
            return Ok(false);
        }
    }
    Ok(true)
}
