//! Compiled methods: an interpreter for a subset of Python, which makes direct runs without CPython.
//!
//! CPython defines what a method does. The interpreter repeats that where it knows the result exactly, and
//! otherwise ends the run, which has changed nothing:
//!
//! ```text
//! self.log.append(Entry(s.term))   it knows each operation, and gives the writes
//! self.quorums                     a `Question`: Python answers once, and the run starts again
//! self.log[7]                      an IndexError, so a `Fallback`: CPython makes this run
//! ```
//!
//! These difficult parts of Python are not imitated:
//!
//! * Any exception ends the compiled run.
//! * CPython computes each operation on floats, large integers and strings, and the result is cached.
//! * `in_flight` reads only the messages of its classes and destination. The run ends if it uses the result
//!   after sending a message of such a class.
//! * `is` is decided only for unique objects, such as nodes, and for unequal values.
//!
//! A run only reads the `Program`, so threads can share that. What it adds, such as a new value, it returns
//! as a *draft*. One thread then adds the drafts in the order of the runs, which keeps all numbers the same
//! for any number of threads.
//!
//! * `value` and `code` are the data and the syntax; `program` has all that Python has supplied.
//! * `worker` runs a tree for each combination of its choices, on a `machine`.
//! * `state` thaws variables into objects on the `heap`, and `commit` freezes them into writes.
//! * `shapes` does both for the values whose parts have slots of their own.
//! * `cover` selects some values of a slot that stand for all in a check of their parts.
//! * `evaluate`, `calls`, `loops` and `choices` interpret the syntax.
//! * `selections` lets a comprehension skip the members that do not matter to it.
//! * `compare`, `operators`, `collections`, `counters`, `builtins`, `iterators`, `methods` and `network`
//!   are the operations on data.
//!
//! An *atom* is a Python object that the interpreter only refers to, such as a node, a class or a float. A
//! *callout* is a call of a pure Python function, whose result is cached by its arguments.
//!
//! A plain set is *unordered*: CPython iterates over it in the order of its hashes, which is not imitated. A
//! run counts only if every order gives the same result; see `loops`.
//!
//! A *fact* is the hash of something that a run has done, such as moving a list to another variable. A run
//! with a new fact is also made in CPython, which compares the results and records any sharing of containers.

mod builtins;
mod calls;
mod choices;
pub mod code;
mod collections;
mod commit;
mod compare;
mod counters;
pub mod cover;
mod evaluate;
mod heap;
mod iterators;
mod loops;
mod machine;
mod methods;
mod network;
mod operators;
pub mod program;
mod selections;
mod shapes;
mod state;
pub mod value;
pub mod worker;
