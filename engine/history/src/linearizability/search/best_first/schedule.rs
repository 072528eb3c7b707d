//! The operations of a timeline, as *items*: first those that complete, in that order, and then the pending
//! ones, in order of invocation. So of a set of open items, the least is the next to complete.
//!
//! Times are indices of events.

use std::ops::Index;

use dscheck_util::hashing::FastMap;

use crate::linearizability::search::timeline::Timeline;

/// No item, node or time.
pub const NONE: u32 = u32::MAX;

#[derive(Clone, Copy)]
pub struct Item {
    /// An index into the timeline's operations.
    pub operation: u32,
    pub class: u32,
    pub invoked: u32,
    /// `NONE` if it is pending.
    pub returned: u32,
    pub is_read_only: bool,
    pub is_blind: bool,
    pub is_optional: bool,
    pub information: f32,
    /// If it completes: the end of the range of pending items that are invoked before that.
    pub pending_end: u32,
    /// If it is pending: the next pending item of its class, or `NONE`.
    pub next_of_class: u32,
}

impl Item {
    pub fn is_pending(&self) -> bool {
        self.returned == NONE
    }
}

pub struct Schedule {
    items: Vec<Item>,
    /// The items that complete, in order of invocation.
    pub by_invocation: Vec<u32>,
}

impl Schedule {
    pub fn new(timeline: &Timeline) -> Schedule {
        let completed_count = timeline.operations.iter().filter(|operation| !operation.is_pending()).count();
        let mut invocations = vec![0; timeline.operations.len()];
        let (mut items, mut pending) = (Vec::with_capacity(timeline.operations.len()), Vec::<Item>::new());
        let mut last_of_class = FastMap::<u32, usize>::default();
        for (time, event) in timeline.events.iter().enumerate() {
            let operation = &timeline.operations[event.operation as usize];
            if !event.is_completion {
                invocations[event.operation as usize] = time as u32;
            }
            let item = Item {
                operation: event.operation,
                class: operation.class,
                invoked: invocations[event.operation as usize],
                returned: operation.deadline,
                is_read_only: operation.is_read_only(),
                is_blind: operation.is_blind(),
                is_optional: operation.is_optional,
                information: if operation.is_optional { 0.0 } else { operation.information },
                pending_end: (completed_count + pending.len()) as u32,
                next_of_class: NONE,
            };
            if event.is_completion {
                items.push(item);
            } else if item.is_pending() {
                if let Some(last) = last_of_class.insert(item.class, pending.len()) {
                    pending[last].next_of_class = item.pending_end;
                }
                pending.push(item);
            }
        }
        let mut by_invocation: Vec<u32> = (0..completed_count as u32).collect();
        by_invocation.sort_by_key(|&item| items[item as usize].invoked);
        items.extend(pending);
        Schedule { items, by_invocation }
    }

    pub fn len(&self) -> usize {
        self.items.len()
    }

    pub fn first_pending(&self) -> u32 {
        self.by_invocation.len() as u32
    }
}

impl Index<u32> for Schedule {
    type Output = Item;

    fn index(&self, item: u32) -> &Item {
        &self.items[item as usize]
    }
}
