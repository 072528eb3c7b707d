//! A history as one sequence of operations per process: the input of the sequential-consistency search.

use super::timeline::{NEVER, SearchOperation};

/// An operation and the object it applies to.
#[derive(Clone, Copy)]
pub struct ObjectOperation {
    pub operation: SearchOperation,
    pub object: u32,
}

/// An operation without a completion. It takes effect after its process's earlier operations, or never.
pub struct PendingOperation {
    pub item: ObjectOperation,
    /// An index into `chains`.
    pub process: usize,
    /// The number of operations of that chain that precede it.
    pub predecessor_count: u32,
    /// See `SearchOperation::is_deferrable`.
    pub is_deferrable: bool,
}

#[derive(Default)]
pub struct ProgramOrders {
    /// Per process: its completed operations in program order.
    pub chains: Vec<Vec<ObjectOperation>>,
    pub pending: Vec<PendingOperation>,
    pub object_count: usize,
}

impl ProgramOrders {
    /// Regroups the operations of all objects by process, in invocation order.
    pub fn new(objects: Vec<Vec<SearchOperation>>) -> ProgramOrders {
        let mut processes = ProgramOrders { object_count: objects.len(), ..ProgramOrders::default() };
        let mut items: Vec<ObjectOperation> = Vec::new();
        for (object, operations) in objects.into_iter().enumerate() {
            items.extend(
                operations.into_iter().map(|operation| ObjectOperation { operation, object: object as u32 }),
            );
        }
        items.sort_by_key(|item| (item.operation.process, item.operation.invoked, item.operation.row));
        let mut process = None;
        for item in items {
            if process != Some(item.operation.process) {
                process = Some(item.operation.process);
                processes.chains.push(Vec::new());
            }
            let chain = processes.chains.len() - 1;
            if item.operation.returned == NEVER {
                let predecessor_count = processes.chains[chain].len() as u32;
                let is_deferrable = item.operation.is_deferrable();
                processes.pending.push(PendingOperation {
                    item,
                    process: chain,
                    predecessor_count,
                    is_deferrable,
                });
            } else {
                processes.chains[chain].push(item);
            }
        }
        // Sort by invocation, so that among equivalent operations the first can always go first.
        processes.pending.sort_by_key(|pending| pending.item.operation.invoked);
        processes
    }
}
