//! A filtered view of the dependency graph, for computing strongly connected components.

use std::ops::Range;

use super::graph::{DependencyGraph, HUB, PREDICATE, RW};
use crate::util::components::FilteredGraph;

/// The edges whose kind is in `mask`. If `gate` is set, an anti-dependency may only follow an edge whose kind
/// is in it.
///
/// With a gate, node n has two states: 2n + 1 after a gate edge, and 2n after any other edge.
#[derive(Clone, Copy)]
pub struct MaskedGraph<'a> {
    pub graph: &'a DependencyGraph,
    pub mask: u8,
    pub gate: Option<u8>,
}

impl FilteredGraph for MaskedGraph<'_> {
    fn len(&self) -> usize {
        self.graph.len() << u32::from(self.gate.is_some())
    }

    fn edges(&self, state: u32) -> Range<u32> {
        self.graph.edges(self.node(state))
    }

    fn target(&self, state: u32, edge: u32) -> Option<u32> {
        let is_gate_open = self.gate.is_none() || state & 1 == 1;
        let (kind, target) = (self.graph.kind(edge), self.graph.target(edge));
        if kind & (HUB | self.mask) == 0 {
            return None;
        }
        match self.gate {
            None => Some(target),
            Some(_) if kind & HUB != 0 => Some(target << 1 | state & 1),
            Some(_) if kind & (RW | PREDICATE) != 0 && !is_gate_open => None,
            Some(gate) => Some(target << 1 | u32::from(kind & gate != 0)),
        }
    }
}

impl MaskedGraph<'_> {
    /// Returns the node of a state.
    pub fn node(&self, state: u32) -> u32 {
        if self.gate.is_some() { state >> 1 } else { state }
    }
}
