//! The Rust engine of dscheck, which Python imports as `dscheck._engine`.
//!
//! It does the work that Python would be too slow for, and does it on integers: Python numbers the values of
//! a model or a history, and translates the results back. The engine contains no protocol logic. When it
//! needs a behaviour that it has not cached yet, it calls Python, or interprets a method that Python has
//! translated. It prints only when an allocation fails.
//!
//! Its crates are:
//!
//! * `model`: model checking;
//! * `history`: reading and checking recorded histories;
//! * `supervisor`: running a user's program in virtual time;
//! * `util`: data structures, algorithms and resource limits;
//! * `bindings`: the classes and functions that Python sees. The crates above do not depend on Python.
//!
//! This crate only links them. Cargo starts on a shared library once all its dependencies are compiled, so
//! code in it would not be compiled in parallel with them.

extern crate dscheck_bindings;
