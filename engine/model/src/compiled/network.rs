//! Sending and receiving messages, and `in_flight`.
//!
//! The value of a slot of the network is a tuple of its messages, with their copies. Two messages are the
//! same for the network exactly if they are the same `Value`. The slots are grouped into cells, by the class
//! and the destination of their messages.
//!
//! A *selection* is a stored pair of tuples: some classes of messages, in the order in which CPython lists
//! them, and the cells that may have such messages.

use smallvec::SmallVec;

use super::calls::Keyword;
use super::code::{Known, Name};
use super::heap::{Object, Order};
use super::machine::{Machine, Step};
use super::program::Inbox;
use super::value::{Kind, Value};

/// As in instances.py, which raises an error for more.
const MAX_BATCH_SIZE: usize = 16;

/// Messages, each after the position of its class in a selection.
type Matches = SmallVec<(u32, Value), 16>;

/// The options of a batch handler.
#[derive(Default)]
pub struct Batches {
    /// The copies of a message are adjacent.
    available: Vec<Value>,
    /// Each has a bit for each message that it takes. They are in the order of `SubMultisets` in faults.py.
    subsets: Vec<u16>,
}

impl Batches {
    /// Adds each way to extend a subset by `count` messages, from the position `first` on.
    fn add_subsets(&mut self, subset: u16, first: usize, count: usize) {
        if count == 0 {
            return self.subsets.push(subset);
        }
        for position in first..=self.available.len() - count {
            if position == first || self.available[position] != self.available[position - 1] {
                self.add_subsets(subset | 1 << position, position + 1, count - 1);
            }
        }
    }
}

impl Machine<'_> {
    /// Takes the sender, the receiver and the message.
    pub fn send(&mut self, arguments: &[Value; 3]) -> Step {
        self.freeze(arguments[2], Some(0), 0)?; // it must be a value that a state can hold
        self.check_unshared(arguments[2], &mut SmallVec::new())?;
        let addressed = self.call_known(Known::Address, arguments)?;
        self.note_effect();
        for position in 0..self.run.network_views.len() {
            let (view, selection) = self.run.network_views[position];
            if self.find_class(selection, addressed)?.is_some() {
                self.heap.objects[view as usize].version = 1;
            }
        }
        self.run.sent.push(addressed);
        Ok(Value::NONE)
    }

    /// The network records which containers of a message are one object, but a frozen value does not.
    fn check_unshared(&mut self, part: Value, containers: &mut SmallVec<Value, 8>) -> Step<()> {
        let Some(object) = self.object(part) else { return Ok(()) };
        if object.kind.is_container() {
            if containers.contains(&part) {
                return self.fall_back("it sends a message that has one container twice");
            }
            self.count_steps(containers.len())?;
            containers.push(part);
        }
        (0..self.items(part).len())
            .try_for_each(|position| self.check_unshared(self.items(part)[position], containers))
    }

    /// No network keeps the order of messages to different nodes. After this, a loop that sends to a set of
    /// nodes has one result for all its orders.
    pub fn sort_sent(&mut self) -> Step<()> {
        let mut sent = std::mem::take(&mut self.run.sent);
        self.sort(&mut sent, &mut |this, left, right| {
            let left = this.get_attribute(left, Name::Dst as u32)?;
            let right = this.get_attribute(right, Name::Dst as u32)?;
            this.compare(left, right, 0)
        })?;
        self.run.sent = sent;
        Ok(())
    }

    pub fn take(&mut self, message: Value) {
        if self.program.removes_delivered {
            self.run.taken.push(message);
        }
    }

    /// In CPython, the result of `in_flight` is a view. Here it is a list, which must not be used after a
    /// change.
    pub fn outdate_network(&mut self) {
        for (view, _) in self.run.network_views.drain(..) {
            self.heap.objects[view as usize].version = 1;
        }
    }

    pub fn check_network_view(&mut self, view: Value) -> Step<()> {
        if self.object(view).is_some_and(|view| view.version == 0) {
            return Ok(());
        }
        self.fall_back("it uses a result of in_flight after the network has changed")
    }

    /// Takes the model, and the class and the fields to select.
    pub fn list_in_flight(&mut self, arguments: &[Value], keywords: &[Keyword]) -> Step {
        let is_class = |&(name, _): &Keyword| arguments.len() == 1 && name == Name::Kind.text();
        // The selection does not depend on the values of the other fields, so one callout serves them all.
        let mut general = SmallVec::<Keyword, 6>::from(keywords);
        for (_, value) in general.iter_mut().filter(|one| one.0 != Name::Dst.text() && !is_class(one)) {
            self.freeze(*value, Some(0), 0)?;
            *value = Value::NONE;
        }
        let selection = self.call_out(self.program.known(Known::Select), arguments, &general)?;
        let fields: SmallVec<Keyword, 6> = keywords.iter().copied().filter(|one| !is_class(one)).collect();
        let mut matches = self.scan_cells(selection, &fields)?;
        for taken in &self.run.taken {
            if let Some(position) = matches.iter().position(|(_, message)| message == taken) {
                matches.swap_remove(position);
            }
        }
        for position in 0..self.run.sent.len() {
            self.add_if_matches(self.run.sent[position], selection, &fields, &mut matches)?;
        }
        matches.sort_unstable();
        matches.dedup();
        let mut items = self.heap.take_vec();
        items.extend(matches.iter().map(|&(_, message)| message));
        self.run.network_views.push((self.heap.objects.len() as u32, selection));
        let view = Object { kind: Kind::InFlight, order: Order::NeedsSorting, items, ..Object::default() };
        Ok(self.heap.add_object(view))
    }

    /// Returns the matching messages of the state, with their copies.
    fn scan_cells(&mut self, selection: Value, fields: &[Keyword]) -> Step<Matches> {
        let (cells, mut matches) = (self.items(selection)[1], Matches::new());
        for index in 0..self.items(cells).len() {
            let cell = self.expect_int(self.items(cells)[index])? as usize;
            self.states.note_read(cell as u32);
            for position in 0..self.states.current.cells[cell].present.len() {
                let held = self.slot_value(self.states.current.cells[cell].present[position])?;
                for index in 0..self.items(held).len() {
                    self.add_if_matches(self.items(held)[index], selection, fields, &mut matches)?;
                }
            }
        }
        Ok(matches)
    }

    /// Returns the position of a message's class in a selection.
    fn find_class(&mut self, selection: Value, message: Value) -> Step<Option<usize>> {
        let class = Value::Atom(self.class_of(message)?);
        Ok(self.items(self.items(selection)[0]).iter().position(|&selected| selected == class))
    }

    fn add_if_matches(
        &mut self,
        message: Value,
        selection: Value,
        fields: &[Keyword],
        matches: &mut Matches,
    ) -> Step<()> {
        self.count_step()?;
        let Some(class) = self.find_class(selection, message)? else { return Ok(()) };
        for &(name, wanted) in fields {
            let Value::Text(name) = name else { unreachable!("a keyword is a text") };
            let found = self.get_attribute(message, name)?;
            if !self.is_equal(found, wanted)? {
                return Ok(());
            }
        }
        matches.push((class as u32, message));
        Ok(())
    }

    /// Sorts the messages of each class, which are adjacent.
    pub fn sort_messages(&mut self, mut messages: &mut [Value]) -> Step<()> {
        while let Some(&first) = messages.first() {
            let (class, mut count) = (self.class_of(first)?, 1);
            while count < messages.len() && self.class_of(messages[count])? == class {
                count += 1;
            }
            let (same, rest) = messages.split_at_mut(count);
            self.sort(same, &mut |this, left, right| {
                let (left, right) = (this.unseal(left)?, this.unseal(right)?);
                this.compare_canonically(left, right, 0)
            })?;
            messages = rest;
        }
        Ok(())
    }

    /// Implements `in` for a result of `in_flight`.
    pub fn is_in_flight(&mut self, view: Value, message: Value) -> Step<bool> {
        self.check_network_view(view)?;
        self.hash(message, 0)?; // one with containers would be compared by `==`
        let frozen = self.freeze(message, Some(0), 0)?;
        if self.items(view).contains(&frozen) {
            return Ok(true);
        }
        let Kind::Record(_) = self.kind(message) else { return self.raise() };
        // CPython rejects a message without a route, and drops the sender of an anonymous one.
        let has_sender = self.get_attribute(message, Name::Src as u32)? != Value::NONE;
        let has_route = self.get_attribute(message, Name::Dst as u32)? != Value::NONE
            && self.get_attribute(message, Name::IsAnonymous as u32)? == Value::from(!has_sender);
        // An atom may be this message, with a further attribute.
        let are_records = self.items(view).iter().all(|one| matches!(one, Value::Stored(_)));
        if has_route && are_records { Ok(false) } else { self.raise() }
    }

    /// Prepares `take_batch`, for all runs of a call.
    pub fn list_batches(&mut self, inbox: &Inbox) -> Step<()> {
        let mut matches = self.scan_cells(inbox.selection, &[(Name::Dst.text(), inbox.node)])?;
        matches.sort_unstable();
        let mut batches = std::mem::take(&mut self.run.batches);
        batches.available.clear();
        batches.subsets.clear();
        for (_, message) in matches {
            if !inbox.cut_off.contains(&self.get_attribute(message, Name::Src as u32)?) {
                batches.available.push(message);
            }
        }
        if batches.available.len() > MAX_BATCH_SIZE {
            return self.raise();
        }
        self.sort_messages(&mut batches.available)?;
        (1..=batches.available.len()).for_each(|size| batches.add_subsets(0, 0, size));
        self.run.batches = batches;
        Ok(())
    }

    /// Chooses a batch, and returns the tuple of its messages.
    pub fn take_batch(&mut self) -> Step {
        let picked = self.pick(self.run.batches.subsets.len())?;
        let (subset, mut batch) = (self.run.batches.subsets[picked], self.heap.take_vec());
        for position in (0..self.run.batches.available.len()).filter(|position| subset >> position & 1 == 1) {
            let message = self.run.batches.available[position];
            self.take(message);
            batch.push(self.unseal(message)?);
        }
        Ok(self.heap.add(Kind::Tuple, batch))
    }

    /// Returns a message as a method gets it. One with containers is an atom in the network, and is copied.
    #[inline]
    pub fn unseal(&mut self, message: Value) -> Step {
        if matches!(message, Value::Atom(_)) {
            self.call_known(Known::Unseal, &[message])
        } else {
            Ok(message)
        }
    }
}
