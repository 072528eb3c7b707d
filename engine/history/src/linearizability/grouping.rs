//! Groups operations for witness minimisation, so that removing a group never creates a violation.
//!
//! ```text
//! call                 group
//! enqueue(a)           0
//! enqueue(b)           1
//! dequeue() -> a       0
//! dequeue() -> empty   2
//! ```
//!
//! Removing only `enqueue(a)` would leave a dequeue of a value that was never inserted, a violation that the
//! history does not have. So all operations on `a` are kept or removed together.
//!
//! Each function takes the operations of one object, and returns the group of each.

use dscheck_util::dense_ids::DenseIds;

use super::history::{Operation, Role};
use crate::reading::NIL;

/// The group of an operation that must not be removed.
pub const ALWAYS_KEPT: u32 = u32::MAX;

/// For a queue, a stack or the like, makes one group per value, and one per empty result and per pending read
/// or take. An empty result changes nothing, so no other operation depends on it.
///
/// Dropping a pending take could create a violation. In `enqueue(a); dequeue() pending; dequeue() -> empty`,
/// only the pending take explains the empty result. So the first pending take is always kept. The later ones
/// may go, because the checker reports a violation only if it remains even when the first pending take
/// removes any number of values, and so does the work of all the others.
pub fn group_collection(operations: &[Operation]) -> Vec<u32> {
    let mut groups = GroupIds::default();
    let mut has_pending_take = false;
    let group_of = |operation: &Operation| {
        if operation.role == Role::Put {
            return groups.for_code(operation.value);
        }
        if operation.is_pending() && operation.role == Role::Take && !has_pending_take {
            has_pending_take = true;
            return ALWAYS_KEPT;
        }
        if operation.is_pending() || operation.value == NIL {
            groups.allocate()
        } else {
            groups.for_code(operation.value)
        }
    };
    operations.iter().map(group_of).collect()
}

/// Makes one group per element of a set, since the operations on different elements are independent.
pub fn group_set(operations: &[Operation]) -> Vec<u32> {
    let mut groups = GroupIds::default();
    operations.iter().map(|operation| groups.for_code(operation.value)).collect()
}

/// Makes one group per set of values connected by compare-and-sets, and one per failed compare-and-set.
///
/// For example, `cas(1, 2)` joins the operations on 1 with those on 2: it needs the write of 1, and the reads
/// of 2 need it. A failed compare-and-set writes nothing, so no other operation depends on it.
pub fn group_register(operations: &[Operation]) -> Vec<u32> {
    let mut code_ids = DenseIds::default();
    // A union-find structure over the values. `find_root` returns the root of a value's set, after attaching
    // that set to `new_root` if one is given.
    let mut parents: Vec<usize> = Vec::new();
    let mut find_root = |code: i64, new_root: Option<usize>| {
        let mut node = code_ids.intern(code) as usize;
        if node == parents.len() {
            parents.push(node);
        }
        while parents[node] != node {
            parents[node] = parents[parents[node]];
            node = parents[node];
        }
        if let Some(new_root) = new_root {
            parents[node] = new_root;
            node = new_root;
        }
        node
    };
    for operation in operations.iter().filter(|o| o.role == Role::CompareAndSet && !o.is_failed_compare()) {
        let root = find_root(operation.value, None);
        find_root(operation.expected, Some(root));
    }
    let mut groups = GroupIds::default();
    let group_of = |operation: &Operation| {
        if operation.is_failed_compare() {
            groups.allocate()
        } else {
            groups.for_code(find_root(operation.value, None) as i64)
        }
    };
    operations.iter().map(group_of).collect()
}

/// Numbers the groups from 0, in order of first use.
#[derive(Default)]
struct GroupIds {
    code_ids: DenseIds,
    /// The group of each id in `code_ids`.
    code_groups: Vec<u32>,
    next: u32,
}

impl GroupIds {
    fn for_code(&mut self, code: i64) -> u32 {
        let code_id = self.code_ids.intern(code) as usize;
        if code_id == self.code_groups.len() {
            let group = self.allocate();
            self.code_groups.push(group);
        }
        self.code_groups[code_id]
    }

    fn allocate(&mut self) -> u32 {
        self.next += 1;
        self.next - 1
    }
}
