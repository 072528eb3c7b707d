//! Iteration: cursors, comprehensions and iterators.
//!
//! The order of an unordered set is not known, so a result must be the same for all orders. There are two
//! ways to show that:
//!
//! ```text
//! all(s.up for s in quorum)    it has no effects, and `all` ignores the order: one evaluation suffices
//! for s in quorum: ...         the order is a decision, and the run is repeated with each permutation
//! ```
//!
//! A list or tuple of such members, as in `{len(log) for log in (own, *logs)}`, is an *unordered sequence*.
//! It has only the operations that ignore the order. If a call with one falls back, it is made again without
//! them: the order is then decided where the sequence is created.
//!
//! An iterator, such as a generator or `zip(...)`, has its items computed in advance. That is right if this
//! has no effects, and if nothing that it has read changes before the items are used. Its `Watch` checks
//! that.

use super::code::{Known, Node, Op};
use super::collections::Span;
use super::heap::{Object, Order, Watch};
use super::machine::{Machine, Step, Stop};
use super::value::{Kind, Value};

/// The most members of a set whose orders are all tried.
const MAX_PERMUTED: usize = 4;

pub const DEPENDS_ON_ORDER: &str = "its result may depend on the order of a set; try sorted()";

pub struct Cursor {
    source: Value,
    kind: Kind,
    position: usize,
    span: Span,
    /// An object that must keep this version.
    watched: Option<(u32, u32)>,
}

impl Cursor {
    pub fn skip(&mut self) {
        self.position += 1;
    }
}

/// The items of an iterable.
pub struct Listing {
    pub items: Vec<Value>,
    pub is_unordered: bool,
}

pub fn ordered(items: Vec<Value>) -> Listing {
    Listing { items, is_unordered: false }
}

/// What a comprehension is evaluated for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Goal {
    /// All items.
    Items,
    /// The first item. With a truth value, the first item that has it.
    First(Option<bool>),
    /// Each item is added to this container at once, where the code for the next may see it.
    AddedTo(Value),
}

/// What `Machine::end_pure` needs.
pub struct Pure {
    floor: usize,
    oldest_change: usize,
}

impl Machine<'_> {
    pub fn begin_pure(&mut self) -> Pure {
        // One is added, since 0 stands for an effect on the state even if the heap is empty.
        let floor = self.heap.objects.len().max(1);
        Pure { floor, oldest_change: std::mem::replace(&mut self.run.oldest_change, usize::MAX) }
    }

    /// Returns whether the code since `begin_pure` has changed only objects that it has created.
    pub fn end_pure(&mut self, pure: Pure) -> bool {
        let is_pure = self.run.oldest_change >= pure.floor;
        self.run.oldest_change = self.run.oldest_change.min(pure.oldest_change);
        is_pure
    }

    /// Puts unordered items into one of their possible orders.
    #[inline]
    pub fn arrange(&mut self, listing: Listing) -> Step<Vec<Value>> {
        if listing.is_unordered { self.permute(listing.items) } else { Ok(listing.items) }
    }

    fn permute(&mut self, mut items: Vec<Value>) -> Step<Vec<Value>> {
        if items.len() > MAX_PERMUTED {
            return self.fall_back(DEPENDS_ON_ORDER);
        }
        self.run.unordered_loops += 1;
        for first in 0..items.len().saturating_sub(1) {
            self.run.ordered_at = self.run.location;
            let picked = first + self.run.orders.pick(items.len() - first);
            items.swap(first, picked);
        }
        Ok(items)
    }

    fn is_unordered(&self, value: Value, kind: Kind) -> bool {
        (kind.is_set() || kind.is_unordered_sequence() || kind == Kind::Iterator)
            && self.items(value).len() > 1
            && self.object(value).is_none_or(|object| object.order == Order::Unknown)
    }

    /// Begins an iteration. If `is_unordered` is given, an unordered value may set it, and come in any order.
    #[inline]
    pub fn open(&mut self, value: Value, is_unordered: Option<&mut bool>) -> Step<Cursor> {
        let (kind, span) = (self.kind(value), Span { start: 0, step: 1, count: 0 });
        let cursor = Cursor { source: value, kind, position: 0, span, watched: None };
        match kind {
            Kind::List | Kind::Tuple | Kind::NamedTuple(_) => Ok(cursor),
            Kind::Range => Ok(Cursor { span: self.span(value), ..cursor }),
            _ => self.open_other(cursor, is_unordered),
        }
    }

    fn open_other(&mut self, mut cursor: Cursor, is_unordered: Option<&mut bool>) -> Step<Cursor> {
        match cursor.kind {
            Kind::Keys | Kind::Values | Kind::Items => cursor.source = self.items(cursor.source)[0],
            Kind::InFlight => self.check_network_view(cursor.source)?,
            Kind::UnorderedList | Kind::UnorderedTuple => {
                if is_unordered.is_none() {
                    return self.fall_back(DEPENDS_ON_ORDER);
                }
            }
            Kind::Dict | Kind::Deque | Kind::Set | Kind::FrozenSet | Kind::Iterator => {}
            _ => {
                let items = self.call_known(Known::Iterate, &[cursor.source])?;
                return self.open(items, None);
            }
        }
        let value = cursor.source;
        if let Value::Local(id) = value {
            if cursor.kind == Kind::Iterator {
                self.claim(id)?;
            }
            let object = &self.heap.objects[id as usize];
            cursor.watched = Some((id, object.version));
            if object.order == Order::NeedsSorting && matches!(cursor.kind, Kind::Set | Kind::InFlight) {
                let mut members = self.copy_items(value);
                if cursor.kind == Kind::Set {
                    self.sort_members(&mut members, 0)?;
                } else {
                    self.sort_messages(&mut members)?;
                }
                let object = &mut self.heap.objects[id as usize];
                let unsorted = std::mem::replace(&mut object.items, members);
                object.order = Order::Sorted;
                self.heap.recycle(unsorted);
            }
        }
        if !self.is_unordered(value, cursor.kind) {
            return Ok(cursor);
        }
        self.run.unordered_loops += 1;
        if let Some(flag) = is_unordered.filter(|_| !self.run.tries_all_orders) {
            *flag = true;
            return Ok(cursor);
        }
        let items = self.copy_items(value);
        let items = self.arrange(Listing { items, is_unordered: true })?;
        match value {
            Value::Local(id) if cursor.kind == Kind::Iterator => {
                let object = &mut self.heap.objects[id as usize];
                (object.items, object.order) = (items, Order::Listed);
            }
            _ => cursor.source = self.heap.add(Kind::Tuple, items),
        }
        Ok(cursor)
    }

    #[inline(always)]
    pub fn next(&mut self, cursor: &mut Cursor) -> Step<Option<Value>> {
        self.count_step()?;
        if cursor.watched.is_some_and(|(id, version)| self.heap.objects[id as usize].version != version) {
            return self.fall_back("it changes a collection while iterating over it");
        }
        let position = cursor.position;
        cursor.position += 1;
        match cursor.kind {
            Kind::List | Kind::Tuple | Kind::Set | Kind::FrozenSet => {
                Ok(self.items(cursor.source).get(position).copied())
            }
            _ => self.find_next(cursor, position),
        }
    }

    fn find_next(&mut self, cursor: &Cursor, position: usize) -> Step<Option<Value>> {
        let items = self.items(cursor.source);
        Ok(match cursor.kind {
            Kind::Range => {
                (position < cursor.span.count).then(|| Value::Int(cursor.span.at(position) as i32))
            }
            Kind::Dict | Kind::Keys => items.get(2 * position).copied(),
            Kind::Values => items.get(2 * position + 1).copied(),
            Kind::Items => match items.get(2 * position..2 * position + 2) {
                Some(&[key, value]) => Some(self.heap.add_slice(Kind::Tuple, &[key, value])),
                _ => None,
            },
            Kind::InFlight => items.get(position).copied().map(|message| self.unseal(message)).transpose()?,
            Kind::Iterator => return self.take_next(cursor.source),
            _ => items.get(position).copied(),
        })
    }

    fn take_next(&mut self, iterator: Value) -> Step<Option<Value>> {
        let Value::Local(id) = iterator else { unreachable!("an iterator is on the heap") };
        let is_valid = match self.heap.objects[id as usize].watch {
            Watch::Nothing => true,
            Watch::Container(source, version) => self.heap.objects[source as usize].version == version,
            Watch::Everything(changes) => self.run.changes == changes,
            Watch::Code(changes, rebindings) => {
                (self.run.changes, self.run.rebindings) == (changes, rebindings)
            }
        };
        if !is_valid {
            return self.fall_back("something changes while an iterator is in use");
        }
        Ok(self.heap.objects[id as usize].items.pop())
    }

    /// Makes the caller the only consumer of an iterator. A second one would see the items that were taken in
    /// advance, or in another order.
    fn claim(&mut self, iterator: u32) -> Step<()> {
        self.run.oldest_change = self.run.oldest_change.min(iterator as usize);
        let is_claimed = std::mem::replace(&mut self.heap.objects[iterator as usize].version, 1) == 1;
        if is_claimed { self.fall_back("it uses an iterator twice") } else { Ok(()) }
    }

    /// Returns all items of an iterable, in any order if it is unordered.
    pub fn list_any(&mut self, iterable: Value) -> Step<Listing> {
        if self.kind(iterable).is_sequence() {
            return Ok(Listing { items: self.copy_items(iterable), is_unordered: false });
        }
        let mut listing = Listing { items: self.heap.take_vec(), is_unordered: false };
        let mut cursor = self.open(iterable, Some(&mut listing.is_unordered))?;
        if cursor.kind.is_set() {
            listing.items.extend_from_slice(self.items(cursor.source));
            return Ok(listing);
        }
        while let Some(item) = self.next(&mut cursor)? {
            listing.items.push(item);
        }
        self.check_length(listing.items.len())?;
        Ok(listing)
    }

    /// Returns all items of an iterable, in order.
    pub fn list(&mut self, iterable: Value) -> Step<Vec<Value>> {
        let listing = self.list_any(iterable)?;
        self.arrange(listing)
    }

    /// Returns the items of an iterable for a sequence, which it may mark as unordered.
    pub fn list_part(&mut self, iterable: Value, is_unordered: &mut bool) -> Step<Vec<Value>> {
        let listing = self.list_any(iterable)?;
        if !self.leave_unordered(&listing) {
            return self.arrange(listing);
        }
        *is_unordered = true;
        Ok(listing.items)
    }

    /// Decides whether these items become an unordered sequence.
    fn leave_unordered(&mut self, listing: &Listing) -> bool {
        let is_left = listing.is_unordered && listing.items.len() > 1 && self.run.allows_unordered_sequences;
        self.run.has_unordered_sequences |= is_left;
        is_left
    }

    /// Creates a list, tuple, deque, set or frozenset.
    pub fn create(&mut self, kind: Kind, listing: Listing) -> Step {
        if kind.is_set() {
            return self.create_set(kind, listing.items);
        }
        if matches!(kind, Kind::List | Kind::Tuple) && self.leave_unordered(&listing) {
            let kind = if kind == Kind::List { Kind::UnorderedList } else { Kind::UnorderedTuple };
            return Ok(self.heap.add(kind, listing.items));
        }
        let items = self.arrange(listing)?;
        Ok(self.heap.add(kind, items))
    }

    pub fn collect(&mut self, kind: Kind, iterable: Value) -> Step {
        if kind.is_set() && self.kind(iterable).is_set() {
            let members = self.copy_items(iterable);
            return Ok(self.heap.add(kind, members));
        }
        let listing = self.list_any(iterable)?;
        self.create(kind, listing)
    }

    /// Returns what an iterator must watch if it has read the items of these values, and run no code.
    pub fn watch_sources(&self, sources: &[Value]) -> Watch {
        let mut watch = Watch::Nothing;
        for &source in sources {
            let (Value::Local(id), Some(object)) = (source, self.object(source)) else { continue };
            watch = match (watch, object.kind) {
                (_, Kind::Tuple | Kind::NamedTuple(_) | Kind::FrozenSet | Kind::Range) => watch,
                (Watch::Nothing, Kind::List | Kind::Deque | Kind::Set | Kind::Dict) => {
                    Watch::Container(id, object.version)
                }
                (Watch::Code(..), _) => watch,
                _ if matches!(object.watch, Watch::Code(..)) => object.watch,
                _ => Watch::Everything(self.run.changes),
            };
        }
        watch
    }

    pub fn create_iterator(&mut self, Listing { mut items, is_unordered }: Listing, watch: Watch) -> Step {
        self.check_length(items.len())?;
        items.reverse();
        let order = if is_unordered { Order::Unknown } else { Order::Listed };
        Ok(self.heap.add_object(Object { kind: Kind::Iterator, order, items, watch, ..Object::default() }))
    }

    /// Creates an iterator whose items come from code that CPython would run later.
    pub fn defer(&mut self, list: &mut dyn FnMut(&mut Self) -> Step<Listing>) -> Step {
        let pure = self.begin_pure();
        let listed = list(self);
        if !self.end_pure(pure) || self.is_disabled(&listed) {
            return self.fall_back("an iterator has effects");
        }
        self.create_iterator(listed?, Watch::Code(self.run.changes, self.run.rebindings))
    }

    /// Evaluates a comprehension. If it is unordered, a goal of `First` may give several items.
    pub fn comprehend(&mut self, node: &Node, goal: Goal) -> Step<Listing> {
        let (clause, mut listing) =
            (&node.children[0], Listing { items: self.heap.take_vec(), is_unordered: false });
        let (pure, ended) = if let Some(selected) = self.find_selection(clause) {
            (self.begin_pure(), self.run_selected_loop(clause, selected, goal, &mut listing))
        } else {
            // The first iterable is evaluated once, so it may have effects.
            let iterable = self.evaluate(&clause.children[1])?;
            let cursor = self.open(iterable, Some(&mut listing.is_unordered))?;
            (self.begin_pure(), self.run_loop(clause, cursor, goal, &mut listing))
        };
        let is_pure = self.end_pure(pure);
        if listing.is_unordered && (self.is_disabled(&ended) || (ended.is_ok() && !is_pure)) {
            return self.stop(Stop::NeedsOrders);
        }
        ended.map(|_| listing)
    }

    /// Returns whether the goal is reached.
    pub fn run_loop(
        &mut self,
        clause: &Node,
        mut cursor: Cursor,
        goal: Goal,
        listing: &mut Listing,
    ) -> Step<bool> {
        let [target, _, body] = &*clause.children else { unreachable!("a clause has three children") };
        while self.assign_next(target, &mut cursor)? {
            if self.run_body(body, goal, listing)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// The same for one iteration.
    #[inline(always)]
    pub fn run_body(&mut self, mut body: &Node, goal: Goal, listing: &mut Listing) -> Step<bool> {
        while body.op == Op::If && self.test(&body.children[0])? {
            body = &body.children[1];
        }
        match body.op {
            Op::For => {
                let iterable = self.evaluate(&body.children[1])?;
                let cursor = self.open(iterable, Some(&mut listing.is_unordered))?;
                self.run_loop(body, cursor, goal, listing)
            }
            Op::Yield => {
                let item = self.evaluate(&body.children[0])?;
                let is_wanted = match goal {
                    Goal::First(Some(truth)) => self.is_true(item)? == truth,
                    Goal::AddedTo(container) => self.add_item(container, item).map(|()| false)?,
                    _ => true,
                };
                listing.items.extend(is_wanted.then_some(item));
                Ok(is_wanted && goal != Goal::Items && !listing.is_unordered)
            }
            _ => Ok(false),
        }
    }

    /// Assigns the next item to the target of a loop. Returns false if there is none.
    #[inline(always)]
    pub fn assign_next(&mut self, target: &Node, cursor: &mut Cursor) -> Step<bool> {
        let Some(item) = self.next(cursor)? else { return Ok(false) };
        self.assign(target, item).map(|()| true)
    }
}
