//! Data structures, algorithms and resource limits that depend on neither models nor histories.

pub mod bit_set;
pub mod budget;
pub mod components;
pub mod csr;
pub mod digraph;
pub mod hashing;
pub mod large_pages;
pub mod memory;
pub mod minimization;
pub mod random;
pub mod records;
pub mod varint;
