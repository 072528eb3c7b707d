//! Comprehensions over a set or dict variable, which skip the members that are known not to matter.
//!
//! ```text
//! [m for m in self.sent if isinstance(m, kind)]
//! ```
//!
//! An iteration is *inert* if it reads no variable, changes nothing and gives no item. It is then inert in every
//! state, given the same locals. So a comprehension with the values of its locals has a *selection*: the members
//! that are not known to be inert. Only these are visited, and the memo depends on them instead of the variable.

use dscheck_util::hashing::FastMap;
use smallvec::SmallVec;

use super::code::{Name, Node, Op};
use super::commit::Fact;
use super::loops::{Goal, Listing};
use super::machine::{Machine, Step};
use super::program::{Form, Member, MemberKey};
use super::value::{Kind, Value};
use crate::rules::Read;

/// The bytes that count as one entry of a worker's cache.
const ENTRY_BYTES: usize = 64;

#[derive(Default)]
pub struct Selection {
    /// By slot: a bit for each of its first values with which it is inert.
    inert: Vec<u8>,
    /// `Loaded::loads` when the version was computed, and that version.
    pub version: Option<(u64, u32)>,
}

impl Selection {
    #[inline]
    pub fn is_inert(&self, slot: u32, number: u32) -> bool {
        number < u8::BITS && self.inert.get(slot as usize).is_some_and(|bits| bits >> number & 1 == 1)
    }
}

#[derive(Default)]
pub struct Selections {
    pub all: Vec<Selection>,
    /// By the address of a clause: the locals from outside that it reads; `None` if it may use others too.
    free_locals: FastMap<usize, Option<Vec<usize>>>,
    /// By that address, the cell and the values of those locals.
    ids: FastMap<Box<[u64]>, u32>,
    bytes: usize,
}

impl Selections {
    pub fn count_entries(&self) -> usize {
        self.all.len() + self.bytes / ENTRY_BYTES
    }

    /// Returns `None` if the clause uses a local whose object may differ from run to run.
    fn find(&mut self, clause: &Node, cell: u32, frame: &[Value]) -> Option<u32> {
        let address = std::ptr::from_ref(clause) as usize;
        let mut key = SmallVec::<u64, 8>::from([address as u64, u64::from(cell)]);
        for &position in
            self.free_locals.entry(address).or_insert_with(|| list_free_locals(clause)).as_ref()?
        {
            if matches!(frame[position], Value::Local(_) | Value::Draft(_)) {
                return None;
            }
            key.push(frame[position].bits());
        }
        if let Some(&id) = self.ids.get(key.as_slice()) {
            return Some(id);
        }
        let id = self.all.len() as u32;
        self.ids.insert(key.as_slice().into(), id);
        self.all.push(Selection::default());
        Some(id)
    }

    fn mark_inert(&mut self, id: u32, slot: u32, number: u32) {
        let Selection { inert, version } = &mut self.all[id as usize];
        if inert.len() <= slot as usize {
            self.bytes += slot as usize + 1 - inert.len();
            inert.resize(slot as usize + 1, 0);
        }
        inert[slot as usize] |= 1_u8.checked_shl(number).unwrap_or(0);
        *version = None;
    }
}

fn list_free_locals(clause: &Node) -> Option<Vec<usize>> {
    let (mut read, mut bound, mut pending) = (Vec::new(), Vec::new(), vec![clause]);
    while let Some(node) = pending.pop() {
        match node.op {
            Op::Outer | Op::Walrus | Op::Lambda => return None,
            Op::Local => read.push(node.number()),
            Op::Bind => bound.push(node.number()),
            Op::For => add_targets(&node.children[0], &mut bound)?,
            _ => {}
        }
        pending.extend(&node.children);
    }
    read.retain(|position| !bound.contains(position));
    read.sort_unstable();
    read.dedup();
    Some(read)
}

/// Returns `None` if a target is no plain name.
fn add_targets(target: &Node, positions: &mut Vec<usize>) -> Option<()> {
    match target.op {
        Op::Local | Op::Captured => positions.push(target.number()),
        Op::Tuple | Op::Star => target.children.iter().try_for_each(|part| add_targets(part, positions))?,
        _ => return None,
    }
    Some(())
}

/// A loop that has a selection.
pub struct SelectedLoop {
    cell: u32,
    selection: u32,
    /// The view of a dict that it runs over.
    view: Option<Kind>,
}

impl Machine<'_> {
    /// Recognises a clause over `owner.variable` or its keys, values or items, if the run has not changed that.
    pub fn find_selection(&mut self, clause: &Node) -> Option<SelectedLoop> {
        let iterable = &clause.children[1];
        let (variable, view) = match (iterable.op, &*iterable.children, Name::find(iterable.number() as u32))
        {
            (Op::CallMethod, [dict], Some(Name::Keys)) => (dict, Some(Kind::Keys)),
            (Op::CallMethod, [dict], Some(Name::Values)) => (dict, Some(Kind::Values)),
            (Op::CallMethod, [dict], Some(Name::Items)) => (dict, Some(Kind::Items)),
            _ => (iterable, None),
        };
        let id = self.find_variable(variable)?;
        let cell = &self.program.cells[id as usize];
        let has_plain_entries = cell.form == Form::Dict && !cell.has_positions && cell.part_slots.is_empty();
        let has_member_slots = has_plain_entries || (cell.form == Form::Set && view.is_none());
        if !has_member_slots || self.states.has_other || self.states.touched.contains(&id) {
            return None;
        }
        let selection = self.states.selections.find(clause, id, &self.run.stack[self.run.frame..])?;
        Some(SelectedLoop { cell: id, selection, view })
    }

    fn find_variable(&self, node: &Node) -> Option<u32> {
        let (Op::Attribute, [local @ Node { op: Op::Local, .. }]) = (node.op, &*node.children) else {
            return None;
        };
        let Value::Atom(owner) = self.run.stack[self.run.frame + local.number()] else { return None };
        match self.program.find_member(MemberKey { owner, name: node.number() as u32, is_of_record: false }) {
            Some(&Ok(Member::Cell(cell))) => Some(cell),
            _ => None,
        }
    }

    /// Like `run_loop`.
    pub fn run_selected_loop(
        &mut self,
        clause: &Node,
        SelectedLoop { cell, selection, view }: SelectedLoop,
        goal: Goal,
        listing: &mut Listing,
    ) -> Step<bool> {
        let [target, _, body] = &*clause.children else { unreachable!("a clause has three children") };
        self.states.note_other_read(Read::Selection { cell, selection });
        let container = self.peek_variable(cell)?;
        let iterable = view.map_or(container, |kind| self.heap.add_slice(kind, &[container]));
        let mut cursor = self.open(iterable, None)?;
        for position in 0..self.states.current.cells[cell as usize].listed.len() {
            let slot = self.states.current.cells[cell as usize].listed[position];
            let number = self.states.current.numbers[slot as usize];
            if self.states.selections.all[selection as usize].is_inert(slot, number) {
                cursor.skip();
                continue;
            }
            let (before, coverage) = (self.count_activity(listing), std::mem::take(&mut self.run.coverage));
            let ended =
                self.assign_next(target, &mut cursor).and_then(|_| self.run_body(body, goal, listing));
            let covered = std::mem::replace(&mut self.run.coverage, coverage);
            if ended.is_ok() && self.count_activity(listing) == before {
                // It gets a fact of its own, so that skipping it leaves those of a run the same.
                if covered == 0 || !self.note_fact(Fact::Covered, covered, u64::MAX) {
                    self.states.selections.mark_inert(selection, slot, number);
                }
                continue;
            }
            self.run.coverage |= covered;
            if ended? {
                return Ok(true);
            }
            if self.states.touched.contains(&cell) {
                self.states.note_read(cell);
                return self.run_loop(clause, cursor, goal, listing);
            }
        }
        Ok(false)
    }

    /// Returns a sum of counters that only grow during an iteration, and stay the same if it is inert.
    fn count_activity(&self, listing: &Listing) -> u64 {
        let run = &self.run;
        let counts = listing.items.len() + run.facts.len() + run.prefix.count_calls();
        counts as u64 + run.changes + run.rebindings + run.unordered_loops + self.states.read_count
    }
}
