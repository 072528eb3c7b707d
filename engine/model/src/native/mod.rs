//! The runtime of the machine code that Python generates for a model, and a search with that code.
//!
//! A value is one *word*: an integer, or the address of an object. A state has a word for each *cell*, which
//! is a variable or a channel. Those words are *frozen*: interned, so that equal values have equal words. A
//! thread *thaws* them to mutable objects, runs a method on these, and freezes the cells that have changed.
//!
//! Whatever the runtime cannot do exactly as Python would is a `Miss`, which ends the search.
//!
//! * `memory`: words, and the layout of objects;
//! * `heap`: interns values and the parts of states, on all threads;
//! * `machine`: one thread's objects, and the record of what a run has changed;
//! * `freezing`: converts between those objects and frozen values;
//! * `decisions`: choices, and the orders in which a loop may visit a set;
//! * `comparisons`, `containers`, `operators`: Python's operations;
//! * `helpers`: the entry points of the generated code;
//! * `tree`: compresses a state to its root;
//! * `expander`: evaluates the methods in one state;
//! * `search`: the breadth-first search;
//! * `cover`: selects a few of the stored values, which Python validates.

mod comparisons;
mod containers;
mod cover;
mod decisions;
mod expander;
mod freezing;
mod heap;
mod helpers;
mod machine;
mod memory;
mod operators;
mod search;
mod tree;

pub use expander::{Instance, Role};
pub use heap::Heap;
pub use helpers::{Symbols, list_symbols};
pub use memory::Word;
pub use search::{Event, Search, Tally};

/// Why a run has no result.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Miss {
    /// The generated code has given up, for the reason with this number.
    Refused(i32),
    /// Python raises here, or does something that the runtime does not implement.
    Unknown,
    Overflow,
    Order,
    TooManyOrders,
    Identity,
    Shared,
    ReadOnly,
    TooLarge,
    /// The heap must grow. The state is then expanded again.
    Full,
    /// A loop over a set has had an effect. The method is then run again, with each order of that loop.
    Effect,
}

impl Miss {
    pub fn describe(self) -> &'static str {
        match self {
            Miss::Refused(_) | Miss::Unknown => "an operation raises, or is not compiled for its operands",
            Miss::Overflow => "an integer has more than 30 bits",
            Miss::Order | Miss::Effect => "its result may depend on the order of a set or dict",
            Miss::TooManyOrders => "it has too many orders of a set or dict to try",
            Miss::Identity => "it compares equal values with `is`",
            Miss::Shared => "it stores a container that is also elsewhere",
            Miss::ReadOnly => "it changes a constant, or a property changes the state",
            Miss::TooLarge | Miss::Full => "it needs too much memory or time",
        }
    }
}

pub type Outcome<T = Word> = Result<T, Miss>;
