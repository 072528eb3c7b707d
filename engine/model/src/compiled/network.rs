//! Sending messages, and `in_flight`.

use super::calls::Keyword;
use super::code::Known;
use super::heap::{Object, Order};
use super::machine::{Machine, Step};
use super::value::{Kind, Value};

const CHANGED: &str = "it reads the network after changing it";

impl Machine<'_> {
    /// Takes the sender, the receiver and the message.
    pub fn send(&mut self, arguments: &[Value; 3]) -> Step {
        self.freeze(arguments[2], Some(0), 0)?; // it must be a value that a state can hold
        let addressed = self.call_known(Known::Address, arguments)?;
        self.note_effect();
        self.outdate_network();
        self.run.sent.push(addressed);
        Ok(Value::NONE)
    }

    /// In CPython, the result of `in_flight` is a view. Here it is a list, which must not be used after a
    /// change.
    pub fn outdate_network(&mut self) {
        for view in self.run.network_views.drain(..) {
            self.heap.objects[view as usize].version = 1;
        }
    }

    pub fn check_network_view(&mut self, view: Value) -> Step<()> {
        if self.object(view).is_some_and(|view| view.version == 0) { Ok(()) } else { self.fall_back(CHANGED) }
    }

    /// Takes the model, and the class and the fields to select.
    pub fn list_in_flight(&mut self, arguments: &[Value], keywords: &[Keyword]) -> Step {
        if self.run.has_taken || !self.run.sent.is_empty() {
            return self.fall_back(CHANGED);
        }
        let filter = self.call_out(self.program.known(Known::Filter), arguments, keywords)?;
        let (network, mut items) = (self.program.cells.len() - 1, self.heap.take_vec());
        self.states.note_read(network as u32);
        for position in 0..self.states.current.cells[network].present.len() {
            let slot = self.states.current.cells[network].present[position];
            let held =
                [slot, self.states.current.numbers[slot as usize]].map(|number| Value::Int(number as i32));
            let matches = self.call_known(Known::Matches, &[filter, held[0], held[1]])?;
            items.extend_from_slice(self.items(matches));
        }
        // The classes come in the order of their definition.
        let is_sorted = items.iter().all(|&item| self.kind(item) == self.kind(items[0]));
        if is_sorted {
            self.sort_members(&mut items, 0)?;
        }
        let order = if is_sorted { Order::Sorted } else { Order::Unknown };
        self.run.network_views.push(self.heap.objects.len() as u32);
        Ok(self.heap.add_object(Object { kind: Kind::InFlight, order, items, ..Object::default() }))
    }
}
