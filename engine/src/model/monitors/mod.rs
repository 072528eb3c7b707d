//! Monitors that check the operations recorded by a model's clients, event by event during exploration.
//!
//! * `linearizability`: the incremental linearizability monitor;
//! * `interner`: ids for its states and events.

mod interner;
mod linearizability;

pub use linearizability::{ClientEvent, LinearizabilityMonitor, MonitorVerdict, Specification};
