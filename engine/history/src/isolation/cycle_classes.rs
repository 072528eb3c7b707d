//! Classes of dependency cycles (Adya's G0, G1c, G2, ...), each recognised by a finite automaton over the
//! kinds of its edges.
//!
//! Each isolation level forbids certain patterns:
//!
//! ```text
//! T1 -ww-> T2 -ww-> T1    G0
//! T1 -wr-> T2 -wr-> T1    G1c
//! T1 -wr-> T2 -rw-> T1    G-single, such as read skew
//! T1 -rw-> T2 -rw-> T1    G2-item, such as write skew
//! ```
//!
//! A walk begins in `initial_state`, takes a `step` for each edge, and is tested by `accepts` when it is
//! closed. For G-single, for example, the state counts the rw edges, `step` refuses a second one, and
//! `accepts` requires one.

use super::graph::{DATA, HUB, INFERRED_WW, PREDICATE, REAL_TIME, RW, SESSION, WR, WW};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum CycleShape {
    /// Write dependencies only: Adya's G0.
    G0,
    /// Write and read dependencies, at least one of them `WR` or `INFERRED_WW`: G1c other than G0.
    G1c,
    /// Exactly one anti-dependency: G-single.
    Single,
    /// At least two anti-dependencies, none adjacent. Snapshot isolation forbids these and `Single`.
    NonAdjacent,
    /// Every anti-dependency follows a wr, session or real-time edge. Prefix consistency forbids these
    /// (Cerone et al.).
    Prefix,
    /// Two adjacent item anti-dependencies: the G2-item cycles that the shapes above do not cover.
    Item,
    /// At least one item anti-dependency and no predicate anti-dependency: Adya's G2-item.
    AnyItem,
    /// At least one predicate anti-dependency: G2 other than G2-item.
    Predicate,
}

/// The session or real-time edges that a cycle must contain in addition to data dependencies.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum OrderEdges {
    None,
    /// At least one edge from a transaction to a later one of its session.
    Sessions,
    /// Exactly one edge from a transaction to one that was invoked after it completed. One suffices: real
    /// time is an interval order (a < b and c < d imply a < d or c < b), so a cycle with several can be cut
    /// to one of the same or a worse shape.
    RealTime,
}

/// The automaton's state: a combination of the fields below.
pub type AutomatonState = u8;
pub const STATE_COUNT: usize = 64;
/// The two bits that count the anti-dependencies so far, up to 2.
const ANTI_COUNT: AutomatonState = 3;
const AFTER_ANTI_DEPENDENCY: AutomatonState = 4;
/// The walk has what the shape needs at least once, such as a wr edge for G1c.
const HAS_REQUIRED_EDGE: AutomatonState = 8;
const HAS_ORDER_EDGE: AutomatonState = 16;
const AFTER_READ_OR_ORDER: AutomatonState = 32;

/// The cycles of one anomaly, such as G-single with a real-time edge.
#[derive(Clone, Copy, Debug)]
pub struct CycleClass {
    pub shape: CycleShape,
    pub orders: OrderEdges,
}

impl CycleClass {
    pub(crate) fn edge_mask(self) -> u8 {
        let data = match self.shape {
            CycleShape::G0 => WW,
            CycleShape::G1c => WW | INFERRED_WW | WR,
            CycleShape::Item | CycleShape::AnyItem => WW | INFERRED_WW | WR | RW,
            _ => DATA,
        };
        data | self.order_mask()
    }

    /// Returns the order edges allowed along the walk. The real-time edge is excluded, because it closes the
    /// cycle.
    fn order_mask(self) -> u8 {
        if self.orders == OrderEdges::Sessions { SESSION } else { 0 }
    }

    /// Returns the kinds of edge that may come directly before an anti-dependency, if the class restricts
    /// them.
    pub(crate) fn gate(self) -> Option<u8> {
        match self.shape {
            CycleShape::NonAdjacent => Some(WW | INFERRED_WW | WR | self.order_mask()),
            CycleShape::Prefix => Some(WR | self.order_mask()),
            _ => None,
        }
    }

    /// Returns the edge kinds from which to start a search. Every cycle of the class contains one.
    pub(crate) fn start_edge_mask(self) -> u8 {
        match self.shape {
            CycleShape::G0 if self.orders == OrderEdges::Sessions => SESSION,
            CycleShape::G0 => WW,
            CycleShape::G1c => WR | INFERRED_WW,
            CycleShape::Item | CycleShape::AnyItem => RW,
            CycleShape::Predicate => PREDICATE,
            CycleShape::Single | CycleShape::NonAdjacent | CycleShape::Prefix => RW | PREDICATE,
        }
    }

    pub(crate) fn initial_state(self) -> AutomatonState {
        // The edge before the first one is not known yet. So a `Prefix` walk may begin with an
        // anti-dependency, and `accepts` checks later that the edge which closes the cycle allows that.
        if self.shape == CycleShape::Prefix { AFTER_READ_OR_ORDER } else { 0 }
    }

    /// Returns the state after an edge, or `None` if the class does not allow that edge.
    pub fn step(self, state: AutomatonState, kind: u8) -> Option<AutomatonState> {
        // An edge out of a hub only continues the edge into it.
        if kind & HUB != 0 {
            return Some(state);
        }
        if kind & self.edge_mask() == 0 {
            return None;
        }
        let is_anti = kind & (RW | PREDICATE) != 0;
        let follows_anti = state & AFTER_ANTI_DEPENDENCY != 0;
        // The two `AFTER_` bits describe only the last edge, so they are cleared here and set again below.
        let mut next = state & (ANTI_COUNT | HAS_REQUIRED_EDGE | HAS_ORDER_EDGE);
        if kind & (SESSION | REAL_TIME) != 0 {
            next |= HAS_ORDER_EDGE;
        }
        match self.shape {
            CycleShape::G0 => {}
            CycleShape::G1c => next |= if kind & (WR | INFERRED_WW) != 0 { HAS_REQUIRED_EDGE } else { 0 },
            CycleShape::Single if is_anti => next = (state & ANTI_COUNT == 0).then_some(next | 1)?,
            CycleShape::Single => {}
            CycleShape::NonAdjacent if is_anti && follows_anti => return None,
            CycleShape::Prefix if is_anti && state & AFTER_READ_OR_ORDER == 0 => return None,
            CycleShape::NonAdjacent | CycleShape::Prefix if is_anti => {
                next = (next & !ANTI_COUNT) | ((state & ANTI_COUNT) + 1).min(2)
            }
            CycleShape::Item if is_anti && follows_anti => next |= HAS_REQUIRED_EDGE,
            CycleShape::AnyItem if is_anti => next |= HAS_REQUIRED_EDGE,
            CycleShape::Predicate if kind & PREDICATE != 0 => next |= HAS_REQUIRED_EDGE,
            _ => {}
        }
        // Only the shapes that read an `AFTER_` bit set it, so that the others have fewer states.
        let tracks_anti = matches!(self.shape, CycleShape::NonAdjacent | CycleShape::Item);
        next |= if tracks_anti && is_anti { AFTER_ANTI_DEPENDENCY } else { 0 };
        let tracks_read = self.shape == CycleShape::Prefix;
        let is_read_or_order = kind & (WR | SESSION | REAL_TIME) != 0;
        next |= if tracks_read && is_read_or_order { AFTER_READ_OR_ORDER } else { 0 };
        Some(next)
    }

    /// Returns whether a closed walk is in the class. `first_kind` is its first edge's kind, or 0 if a
    /// real-time edge closes it.
    ///
    /// In a cycle, the last edge directly precedes the first. `step` never sees that pair, so it is checked
    /// here. A closing real-time edge lies between the two, and 0 then turns that check off. Three examples:
    ///
    /// ```text
    /// walk           last, first   NonAdjacent   Item   Prefix
    /// rw wr rw wr    wr, rw        yes           no     yes
    /// rw wr rw ww    ww, rw        yes           no     no
    /// rw wr rw       rw, rw        no            yes    no
    /// ```
    pub(crate) fn accepts(self, state: AutomatonState, first_kind: u8) -> bool {
        let starts_with_anti = first_kind & (RW | PREDICATE) != 0;
        let has_shape = match self.shape {
            CycleShape::G0 => true,
            CycleShape::G1c | CycleShape::AnyItem | CycleShape::Predicate => state & HAS_REQUIRED_EDGE != 0,
            CycleShape::Single => state & ANTI_COUNT == 1,
            CycleShape::NonAdjacent => {
                state & ANTI_COUNT == 2 && !(starts_with_anti && state & AFTER_ANTI_DEPENDENCY != 0)
            }
            CycleShape::Prefix => {
                state & ANTI_COUNT >= 1 && (!starts_with_anti || state & AFTER_READ_OR_ORDER != 0)
            }
            CycleShape::Item => {
                state & HAS_REQUIRED_EDGE != 0 || (starts_with_anti && state & AFTER_ANTI_DEPENDENCY != 0)
            }
        };
        // `RealTime` needs no such test: the search itself adds the real-time edge that closes the cycle.
        has_shape && (self.orders != OrderEdges::Sessions || state & HAS_ORDER_EDGE != 0)
    }
}

/// The states are in a deterministic order.
pub fn reachable_states(class: CycleClass) -> Vec<AutomatonState> {
    let mut states = vec![class.initial_state()];
    let mut index = 0;
    while index < states.len() {
        for kind in [WW, INFERRED_WW, WR, RW, PREDICATE, SESSION, REAL_TIME] {
            if let Some(next) = class.step(states[index], kind).filter(|next| !states.contains(next)) {
                states.push(next);
            }
        }
        index += 1;
    }
    states
}
