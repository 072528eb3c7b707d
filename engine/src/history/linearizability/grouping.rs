//! Groups operations for witness minimisation, so that removing a group never creates a violation.

use super::history::{CodeIds, OPEN, Operation, Response, Role};
use crate::history::reading::NIL;

/// Makes one group per value, and one per empty result and per pending read or take.
///
/// The first pending take is always kept: a violation that holds whatever it removed also holds with the
/// later pending takes.
pub fn group_collection(operations: &[Operation]) -> Vec<u32> {
    let mut groups = GroupIds::default();
    let mut has_pending_take = false;
    let group_of = |operation: &Operation| {
        if operation.role == Role::Put {
            return groups.for_code(operation.value);
        }
        if operation.is_pending() && operation.role == Role::Take && !has_pending_take {
            has_pending_take = true;
            return OPEN;
        }
        if operation.is_pending() || operation.value == NIL {
            groups.allocate()
        } else {
            groups.for_code(operation.value)
        }
    };
    operations.iter().map(group_of).collect()
}

/// Makes one group per element.
pub fn group_set(operations: &[Operation]) -> Vec<u32> {
    let mut groups = GroupIds::default();
    operations.iter().map(|operation| groups.for_code(operation.value)).collect()
}

/// Makes one group per set of values connected by compare-and-sets, and one per failed compare-and-set.
pub fn group_register(operations: &[Operation]) -> Vec<u32> {
    let mut code_ids = CodeIds::default();
    let mut parents: Vec<usize> = Vec::new();
    let mut find_root = |code: i64, new_root: Option<usize>| {
        let mut node = code_ids.intern(code);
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
    let is_failed_compare = |operation: &&Operation| {
        operation.role == Role::CompareAndSet && operation.response == Response::False
    };
    for operation in operations.iter().filter(|o| o.role == Role::CompareAndSet && !is_failed_compare(o)) {
        let value = find_root(operation.value, None);
        find_root(operation.expected, Some(value));
    }
    let mut groups = GroupIds::default();
    let group_of = |operation: &Operation| {
        if is_failed_compare(&operation) {
            groups.allocate()
        } else {
            groups.for_code(find_root(operation.value, None) as i64)
        }
    };
    operations.iter().map(group_of).collect()
}

/// Assigns consecutive group ids, with or without an associated code.
#[derive(Default)]
struct GroupIds {
    code_ids: CodeIds,
    code_groups: Vec<u32>,
    next: u32,
}

impl GroupIds {
    fn for_code(&mut self, code: i64) -> u32 {
        let code_id = self.code_ids.intern(code);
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
