//! The constraints that the four session guarantees together impose on a single order of all writes.
//!
//! Checked separately, each guarantee may use a different order (see `guarantees`). Together they require a
//! session to advance along one order: it never reads an older version of a key than it wrote or read before,
//! and its writes follow all of those versions. With a unique source for each read, these are edges between
//! writes, so a cycle check decides them.

use super::accesses::{Accesses, INITIAL, NONE};
use super::consistent_prefix::Units;

/// Returns the edges, over the nodes of `units`, that the guarantees require.
pub fn guarantee_edges(accesses: &Accesses, units: &Units) -> Vec<(u32, u32)> {
    let mut edges = Vec::new();
    let mut newest = vec![(NONE, NONE); accesses.key_count];
    let mut branch_point = NONE;
    for access in 0..accesses.len() {
        let (unit, session, predecessor) =
            (units.by_access[access], accesses.session[access], accesses.predecessor[access]);
        if access == 0 || accesses.session[access - 1] != session {
            branch_point = predecessor;
        }
        if predecessor != NONE && units.by_access[predecessor as usize] != unit {
            edges.push((units.session_node(units.by_access[predecessor as usize]), units.session_node(unit)));
        }
        let (key, version) = (accesses.key[access], version_of(accesses, access as u32));
        if accesses.is_write[access] {
            edges.push((units.session_node(unit), 2 * unit));
        } else {
            let latest = newest[key as usize];
            let previous_version =
                if latest.0 == session { latest.1 } else { inherited_version(accesses, branch_point, key) };
            if previous_version < INITIAL && previous_version != version {
                let later = if version == INITIAL {
                    units.initial_node(key)
                } else {
                    2 * units.by_access[version as usize]
                };
                edges.push((2 * units.by_access[previous_version as usize], later));
            }
            if version != INITIAL && units.by_access[version as usize] != unit {
                edges.push((2 * units.by_access[version as usize], units.session_node(unit)));
            }
        }
        newest[key as usize] = (session, version);
    }
    edges.retain(|(a, b)| a != b);
    edges
}

/// Returns the version that an access wrote or read.
fn version_of(accesses: &Accesses, access: u32) -> u32 {
    if accesses.is_write[access as usize] { access } else { accesses.source[access as usize] }
}

/// Returns the last version of a key accessed at or before `predecessor` in session order, or `NONE`. An
/// indeterminate operation inherits it from its process.
fn inherited_version(accesses: &Accesses, mut predecessor: u32, key: u32) -> u32 {
    while predecessor != NONE && accesses.key[predecessor as usize] != key {
        predecessor = accesses.predecessor[predecessor as usize];
    }
    if predecessor == NONE { NONE } else { version_of(accesses, predecessor) }
}
