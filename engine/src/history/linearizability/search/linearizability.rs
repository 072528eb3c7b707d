//! The search for a linearization of one object, breadth-first over its invocations and completions.
//!
//! The search keeps a set of configurations: each is a state of the specification, with the open operations
//! that have already taken effect. For a queue:
//!
//! ```text
//! event                      configurations afterwards
//! enqueue(a) is invoked      []
//! enqueue(b) is invoked      []
//! enqueue(a) completes       [a], or [b, a] with enqueue(b) done
//! enqueue(b) completes       [a, b], or [b, a]
//! dequeue() is invoked       [a, b], or [b, a]
//! dequeue() returns b        [a]
//! ```
//!
//! When an operation completes without having taken effect, the open operations are linearized in every order
//! that ends with it. If no configuration is left, the history is violated. This is just-in-time
//! linearization (Lowe, "Testing for linearizability", Concurrency and Computation 2017, after Wing and Gong
//! 1993). Memory grows with the concurrency of the history, not with its length.
//!
//! These reductions keep the set small without losing a linearization:
//!
//! * A read-only operation takes effect as soon as the state allows it. Deferring it gains nothing.
//! * Open operations of one class are interchangeable, so they take effect in order of completion.
//! * A blind write takes effect before its completion only if an open operation can observe its state.
//!   Otherwise it is either overwritten unobserved, or can wait.
//! * A blind write that may have been overwritten unobserved (`Configuration::hidden`) is not required any
//!   more, but stays available until it completes.
//! * An optional operation never goes before a required one with the same effect.
//! * A configuration is dropped if another can do all that it can (see `configurations`).

use super::configurations::{Configuration, Configurations, OpenSlots};
use super::oracle::{SearchStop, StepOracle};
use super::timeline::{SearchOperation, Timeline};
use crate::util::bit_set::FixedBitSet;

/// A tree of linearized operations, from which a configuration's order can be reconstructed.
#[derive(Default)]
pub struct Trail {
    /// Entry number n is at index n - 1. The number 0 stands for the empty order.
    pub entries: Vec<TrailEntry>,
    is_recording: bool,
    current_event: u32,
}

#[derive(Clone, Copy)]
pub struct TrailEntry {
    pub parent: u32,
    /// An index into the timeline's operations, possibly with the flag `UNOBSERVED`.
    pub operation: u32,
    /// The index of the event at which it took effect.
    pub event: u32,
}

impl Trail {
    /// Adds an entry after `parent`, and returns its number.
    #[inline]
    fn record(&mut self, parent: u32, operation: u32) -> u32 {
        if !self.is_recording {
            return 0;
        }
        self.entries.push(TrailEntry { parent, operation, event: self.current_event });
        self.entries.len() as u32
    }
}

/// Flags a trail operation that took effect just before the first blind write after its invocation.
pub const UNOBSERVED: u32 = 1 << 31;

/// The search on one object. The caller passes each event of the timeline to `step`, in order. Operations are
/// indices into the timeline.
pub struct Sweep<'t, const W: usize> {
    timeline: &'t Timeline,
    open_slots: OpenSlots<W>,
    /// In order of completion.
    open_updates: Vec<u32>,
    open_reads: Vec<u32>,
    /// Per slot: the open operations of the same class that must take effect first.
    predecessors: Vec<FixedBitSet<W>>,
    /// The configurations after the last event.
    pub current: Configurations<W>,
    /// Those after the completion that is being processed.
    next: Configurations<W>,
    /// Configurations in which the completing operation has not taken effect yet.
    pub waiting: Configurations<W>,
    /// The (operation, next state) pairs of the configuration that is being expanded.
    successors: Vec<(u32, u32)>,
    pub trail: Trail,
    /// The maximum number of configurations held at once.
    pub peak: usize,
}

impl<'t, const W: usize> Sweep<'t, W> {
    pub fn new(timeline: &'t Timeline, initial: &[u32]) -> Self {
        let open_slots = OpenSlots {
            required: FixedBitSet::EMPTY,
            read_only: FixedBitSet::EMPTY,
            optional: FixedBitSet::EMPTY,
            blind: FixedBitSet::EMPTY,
        };
        let mut current = Configurations::default();
        for &state in initial {
            current.insert(
                Configuration { linearized: FixedBitSet::EMPTY, hidden: FixedBitSet::EMPTY, state, trail: 0 },
                &open_slots,
            );
        }
        Sweep {
            timeline,
            open_slots,
            open_updates: Vec::new(),
            open_reads: Vec::new(),
            predecessors: vec![FixedBitSet::EMPTY; timeline.width as usize],
            current,
            next: Configurations::default(),
            waiting: Configurations::default(),
            successors: Vec::new(),
            trail: Trail::default(),
            peak: 1,
        }
    }

    /// Processes one event. Returns false, leaving `current` unchanged, if no configuration survives.
    pub fn step(&mut self, event: usize, oracle: &mut StepOracle) -> Result<bool, SearchStop> {
        self.trail.current_event = event as u32;
        let event = self.timeline.events[event];
        let operation = self.timeline.operations[event.operation as usize];
        if !event.is_completion {
            return self.on_invocation(event.operation, operation, oracle).map(|()| true);
        }
        let is_linearizable = self.on_completion(event.operation, operation, oracle)?;
        if is_linearizable {
            self.release_slot(event.operation, operation);
        }
        Ok(is_linearizable)
    }

    pub fn start_recording(&mut self) {
        self.trail.is_recording = true;
    }

    fn operation(&self, index: u32) -> &'t SearchOperation {
        &self.timeline.operations[index as usize]
    }

    /// Opens an operation. A read-only one takes effect at once in each configuration that allows it.
    fn on_invocation(
        &mut self,
        index: u32,
        operation: SearchOperation,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        let slot = operation.slot;
        if operation.is_read_only() {
            self.open_slots.read_only.insert(slot);
            self.open_reads.push(index);
            self.current
                .iter()
                .for_each(|configuration| oracle.request(configuration.state, operation.class));
            oracle.flush()?;
            let trail = &mut self.trail;
            for configuration in self.current.iter_mut() {
                if !oracle.entry(configuration.state, operation.class).is_disabled() {
                    configuration.linearized.insert(slot);
                    configuration.trail = trail.record(configuration.trail, index);
                }
            }
            return Ok(());
        }
        let slots_of_kind = match (operation.is_optional, operation.is_blind()) {
            (true, _) => &mut self.open_slots.optional,
            (false, true) => &mut self.open_slots.blind,
            (false, false) => &mut self.open_slots.required,
        };
        slots_of_kind.insert(slot);
        // Order this update among the open ones of its class. If each could go first, the older one does.
        let mut predecessors = FixedBitSet::EMPTY;
        for &other_index in &self.open_updates {
            let other = &self.timeline.operations[other_index as usize];
            if other.class == operation.class {
                if goes_before(other, &operation) {
                    predecessors.insert(other.slot);
                } else if goes_before(&operation, other) {
                    self.predecessors[other.slot as usize].insert(slot);
                }
            }
        }
        self.predecessors[slot as usize] = predecessors;
        let completes_no_later =
            |&other: &u32| self.timeline.operations[other as usize].returned <= operation.returned;
        let position = self.open_updates.partition_point(completes_no_later);
        self.open_updates.insert(position, index);
        Ok(())
    }

    fn release_slot(&mut self, index: u32, operation: SearchOperation) {
        let slot = operation.slot;
        if operation.is_read_only() {
            self.open_slots.read_only.remove(slot);
            self.open_reads.retain(|&other| other != index);
            return;
        }
        self.open_slots.required.remove(slot);
        self.open_slots.optional.remove(slot);
        self.open_slots.blind.remove(slot);
        self.open_updates.retain(|&other| other != index);
        for &other in &self.open_updates {
            self.predecessors[self.timeline.operations[other as usize].slot as usize].remove(slot);
        }
    }

    /// Replaces `current` by the configurations in which an operation has taken effect, or need not. Returns
    /// false if there are none.
    ///
    /// Each configuration goes to `next`, to `waiting`, or to both:
    ///
    /// ```text
    /// the operation is      next   waiting
    /// linearized            yes    no
    /// hidden or optional    yes    yes: it may also take effect now
    /// neither               no     yes
    /// ```
    ///
    /// `waiting` is a work list. `expand` linearizes one more update in each of its configurations, and
    /// distributes the results in the same way, until none is left to expand.
    fn on_completion(
        &mut self,
        index: u32,
        operation: SearchOperation,
        oracle: &mut StepOracle,
    ) -> Result<bool, SearchStop> {
        let slot = operation.slot;
        if self.current.iter().all(|configuration| configuration.linearized.contains(slot)) {
            let trail = &mut self.trail;
            for configuration in self.current.iter_mut() {
                *configuration = configuration.without_slot(slot, index, trail);
            }
            return Ok(true);
        }
        self.next.clear();
        self.waiting.clear();
        for configuration in self.current.iter() {
            if operation.is_optional || configuration.has_taken_effect(slot) {
                self.next.insert(configuration.without_slot(slot, index, &mut self.trail), &self.open_slots);
            }
            if !configuration.linearized.contains(slot) {
                self.waiting.insert(*configuration, &self.open_slots);
            }
        }
        let mut cursor = 0;
        while let Some(configuration) = self.waiting.next_from(&mut cursor) {
            self.expand(configuration, index, slot, oracle)?;
        }
        if self.next.is_empty() {
            return Ok(false);
        }
        std::mem::swap(&mut self.current, &mut self.next);
        self.peak = self.peak.max(self.current.len() + self.waiting.len());
        Ok(true)
    }

    /// Generates the successors of a configuration by linearizing each enabled open update. `target` is the
    /// completing operation, and `slot` its slot.
    fn expand(
        &mut self,
        from: Configuration<W>,
        target: u32,
        slot: u32,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        self.find_successors(&from, oracle)?;
        self.prune_unobserved(&from, target, oracle)?;
        for successor in 0..self.successors.len() {
            oracle.tick()?;
            let (index, state) = self.successors[successor];
            let operation = self.operation(index);
            let linearized = from.linearized.with(operation.slot);
            let trail = self.trail.record(from.trail, index);
            let mut to = Configuration { linearized, hidden: from.hidden, state, trail };
            if operation.is_blind() {
                to.hidden = self.open_slots.blind;
            }
            self.linearize_reads(&mut to, oracle);
            if to.has_taken_effect(slot) {
                self.next.insert(to.without_slot(slot, target, &mut self.trail), &self.open_slots);
            }
            if !to.linearized.contains(slot) {
                self.waiting.insert(to, &self.open_slots);
            }
        }
        Ok(())
    }

    fn find_successors(
        &mut self,
        from: &Configuration<W>,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        self.successors.clear();
        let timeline = self.timeline;
        let is_ready = |index: u32, predecessors: &[FixedBitSet<W>]| {
            let slot = timeline.operations[index as usize].slot;
            !from.linearized.contains(slot) && predecessors[slot as usize].is_subset(&from.linearized)
        };
        for &index in &self.open_updates {
            if is_ready(index, &self.predecessors) {
                oracle.request(from.state, self.operation(index).class);
            }
        }
        oracle.flush()?;
        for &index in &self.open_updates {
            if !is_ready(index, &self.predecessors) {
                continue;
            }
            let operation = self.operation(index);
            let entry = oracle.entry(from.state, operation.class);
            for &state in oracle.cache.states(&entry) {
                // A required operation that makes the same transition goes before a deferrable one.
                // Deferrable operations are at the end of `open_updates`, so the required ones have been
                // listed by now.
                if !operation.is_deferrable() || !self.has_required_equivalent(operation.request, state) {
                    self.successors.push((index, state));
                }
            }
        }
        Ok(())
    }

    /// Drops the successors by blind writes whose state no open operation *observes*. An operation observes a
    /// state if it is enabled there, is not linearized yet, and is not a blind write itself.
    ///
    /// Suppose that write(1) and write(2) are open, and that write(2), the `target`, completes. If an open
    /// read returns 1, the successor by write(1) is kept. Otherwise only another blind write could follow
    /// write(1). Linearizing that other write directly gives the same state, and makes write(1) hidden, so
    /// nothing is lost. The target is always kept, since it cannot wait.
    ///
    /// Also caches the transitions of the open reads from each successor state, for `linearize_reads`.
    fn prune_unobserved(
        &mut self,
        from: &Configuration<W>,
        target: u32,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        let timeline = self.timeline;
        let operation_at = |index: u32| &timeline.operations[index as usize];
        let is_open = |index: &&u32| !from.linearized.contains(operation_at(**index).slot);
        let may_be_unobserved = |index: u32| index != target && operation_at(index).is_blind();
        let observers =
            || self.open_updates.iter().filter(is_open).filter(|&&index| !operation_at(index).is_blind());
        for &(index, state) in &self.successors {
            self.open_reads
                .iter()
                .filter(is_open)
                .for_each(|&other| oracle.request(state, operation_at(other).class));
            if may_be_unobserved(index) {
                observers().for_each(|&other| oracle.request(state, operation_at(other).class));
            }
        }
        oracle.flush()?;
        let is_enabled =
            |state: u32, other: u32| !oracle.entry(state, operation_at(other).class).is_disabled();
        let open_reads = &self.open_reads;
        let is_observed = |state: u32| {
            open_reads.iter().filter(is_open).any(|&other| is_enabled(state, other))
                || observers().any(|&other| is_enabled(state, other))
        };
        let keep_flags: Vec<bool> = self
            .successors
            .iter()
            .map(|&(index, state)| !may_be_unobserved(index) || is_observed(state))
            .collect();
        let mut keep = keep_flags.into_iter();
        self.successors.retain(|_| keep.next().unwrap_or(true));
        Ok(())
    }

    /// Returns whether `successors` has a required operation with this request that leads to `state`.
    fn has_required_equivalent(&self, request: u32, state: u32) -> bool {
        self.successors.iter().any(|&(other, to)| {
            let other = self.operation(other);
            to == state && other.request == request && !other.is_optional
        })
    }

    fn linearize_reads(&mut self, configuration: &mut Configuration<W>, oracle: &StepOracle) {
        for &index in &self.open_reads {
            let operation = &self.timeline.operations[index as usize];
            if !configuration.linearized.contains(operation.slot)
                && !oracle.entry(configuration.state, operation.class).is_disabled()
            {
                configuration.linearized.insert(operation.slot);
                configuration.trail = self.trail.record(configuration.trail, index);
            }
        }
    }
}

/// Returns whether `first` can always be linearized before `second`, an open operation of the same class.
///
/// Swapping two operations of one class changes no state, so the one with the earlier deadline can go first.
/// But an optional operation must not be a predecessor of a required one, which would force it to take
/// effect.
fn goes_before(first: &SearchOperation, second: &SearchOperation) -> bool {
    first.returned <= second.returned && (!first.is_optional || second.is_optional)
}

impl<const W: usize> Configuration<W> {
    /// Returns whether an operation has taken effect, possibly unobserved.
    #[inline]
    fn has_taken_effect(&self, slot: u32) -> bool {
        self.linearized.contains(slot) || self.hidden.contains(slot)
    }

    /// Returns the configuration with a completed operation's slot freed. If the operation is only hidden,
    /// this settles that it took effect unobserved, which the trail records.
    #[inline]
    fn without_slot(mut self, slot: u32, index: u32, trail: &mut Trail) -> Self {
        if self.hidden.contains(slot) && !self.linearized.contains(slot) {
            self.trail = trail.record(self.trail, index | UNOBSERVED);
        }
        self.linearized.remove(slot);
        self.hidden.remove(slot);
        self
    }
}
