//! The nodes of the graph on which consistent prefix is checked, and the edges that session guarantees add to
//! it.
//!
//! An edge means "comes earlier in the one order of all writes". For n units, the nodes are:
//!
//! ```text
//! 2u         the commit of unit u, where its writes take effect
//! 2u + 1     the snapshot of unit u, where it reads
//! 2n + u     the session node of u, after all that its session has read up to u
//! 3n + key   the initial node of a key, before all its writes
//! ```
//!
//! For example, if a session reads x from unit 0 and then writes y in unit 2, a path leads from the commit of
//! 0 through session nodes to the commit of 2.

use dscheck_util::hashing::FastMap;

use super::accesses::{Accesses, INITIAL, NONE};

pub struct Units {
    /// The unit of each access.
    pub by_access: Vec<u32>,
    pub count: usize,
    /// Per unit: the (key, source) of its reads, except those of its own writes.
    pub reads: Vec<Vec<(u32, u32)>>,
    /// Per unit: one of its writes and one of its reads, to represent it in a witness; `NONE` if it has none.
    pub writer: Vec<u32>,
    pub reader: Vec<u32>,
}

impl Units {
    pub fn commit_node_of(&self, access: u32) -> u32 {
        commit_node(self.by_access[access as usize])
    }

    pub fn initial_node(&self, key: u32) -> u32 {
        3 * self.count as u32 + key
    }

    pub fn session_node(&self, unit: u32) -> u32 {
        2 * self.count as u32 + unit
    }

    pub fn node_count(&self, accesses: &Accesses) -> usize {
        3 * self.count + accesses.key_count
    }
}

pub fn commit_node(unit: u32) -> u32 {
    2 * unit
}

pub fn snapshot_node(unit: u32) -> u32 {
    2 * unit + 1
}

/// Makes a unit of the accesses of each history row.
pub fn group_into_units(accesses: &Accesses) -> Units {
    let mut unit_ids: FastMap<u32, u32> = FastMap::default();
    let mut units = Units { by_access: Vec::new(), count: 0, reads: vec![], writer: vec![], reader: vec![] };
    for access in 0..accesses.len() {
        let next = unit_ids.len() as u32;
        let unit = *unit_ids.entry(accesses.row[access]).or_insert(next);
        if unit == next {
            units.reads.push(Vec::new());
            units.writer.push(NONE);
            units.reader.push(NONE);
        }
        units.by_access.push(unit);
        let source = accesses.source[access];
        if accesses.is_write[access] {
            units.writer[unit as usize] = access as u32;
        } else if source == INITIAL || accesses.row[source as usize] != accesses.row[access] {
            units.reader[unit as usize] = access as u32;
            let read = (accesses.key[access], source);
            if !units.reads[unit as usize].contains(&read) {
                units.reads[unit as usize].push(read);
            }
        }
    }
    units.count = unit_ids.len();
    units
}

/// Returns the edges that the four session guarantees together impose on a single order of all writes.
///
/// The guarantees are read your writes, monotonic reads, monotonic writes, and writes follow reads. Checked
/// separately, each may use a different order. Together they require a session to advance along one order: it
/// never reads an older version of a key than it wrote or read before, and its writes follow all of those
/// versions. With a unique source for each read, these are edges between writes, so a cycle check decides
/// them. This function adds:
///
/// ```text
/// for                                   edge
/// consecutive units u, v of a session   session node of u -> session node of v
/// a write in u                          session node of u -> commit of u
/// a read in u of another unit's write   commit of that write -> session node of u
/// a read of a key that the session      commit of the version that it accessed last
/// has accessed before                     -> commit of the version that is read
/// ```
///
/// If the last kind of read returns the initial value, the edge leads to the key's initial node. That node
/// precedes all writes of the key, so the edge closes a cycle, as it should.
pub fn guarantee_edges(accesses: &Accesses, units: &Units) -> Vec<(u32, u32)> {
    let mut edges = Vec::new();
    // Per key: the last session that accessed it, and the version that it wrote or read.
    let mut newest = vec![(NONE, NONE); accesses.key_count];
    // The predecessor of the current session's first access. It is `NONE` unless the session branches off,
    // and so inherits the versions that its process had accessed up to there.
    let mut branch_point = NONE;
    for access in 0..accesses.len() {
        let unit = units.by_access[access];
        let session = accesses.session[access];
        let predecessor = accesses.predecessor[access];
        if access == 0 || accesses.session[access - 1] != session {
            branch_point = predecessor;
        }
        if predecessor != NONE && units.by_access[predecessor as usize] != unit {
            edges.push((units.session_node(units.by_access[predecessor as usize]), units.session_node(unit)));
        }
        let (key, version) = (accesses.key[access], version_of(accesses, access as u32));
        if accesses.is_write[access] {
            edges.push((units.session_node(unit), commit_node(unit)));
        } else {
            let (last_session, last_version) = newest[key as usize];
            let previous_version = if last_session == session {
                last_version
            } else {
                inherited_version(accesses, branch_point, key)
            };
            if previous_version < INITIAL && previous_version != version {
                let later =
                    if version == INITIAL { units.initial_node(key) } else { units.commit_node_of(version) };
                edges.push((units.commit_node_of(previous_version), later));
            }
            if version != INITIAL && units.by_access[version as usize] != unit {
                edges.push((units.commit_node_of(version), units.session_node(unit)));
            }
        }
        newest[key as usize] = (session, version);
    }
    // Two versions that one unit wrote have the same commit node. That loop would be no violation.
    edges.retain(|(a, b)| a != b);
    edges
}

/// Returns the version that an access wrote or read.
fn version_of(accesses: &Accesses, access: u32) -> u32 {
    if accesses.is_write[access as usize] { access } else { accesses.source[access as usize] }
}

/// Returns the last version of a key accessed at or before `predecessor` in session order, or `NONE`.
fn inherited_version(accesses: &Accesses, mut predecessor: u32, key: u32) -> u32 {
    while predecessor != NONE && accesses.key[predecessor as usize] != key {
        predecessor = accesses.predecessor[predecessor as usize];
    }
    if predecessor == NONE { NONE } else { version_of(accesses, predecessor) }
}
