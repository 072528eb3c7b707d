//! The sweep: a search for all linearizations of one object, breadth-first over its events.
//!
//! It keeps the set of possible configurations. For a queue:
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
//!
//! The relaxed sweep also joins configurations, so that their number no longer grows with the subsets of
//! optional operations and of blind writes. And it lets a call that timed out three times take effect any
//! number of times. Both only add linearizations, so if it is left without a configuration, the exact sweep
//! would be too.

use dscheck_util::bit_set::FixedBitSet;

use super::configurations::{Configuration, Configurations, OpenSlots};
use super::oracle::{SearchStop, StepOracle};
use super::portfolio::{Search, Status};
use super::timeline::{SearchOperation, Timeline};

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

/// Operations are indices into the timeline.
pub struct Sweep<'t, const W: usize> {
    timeline: &'t Timeline,
    /// The index of the next event.
    event: usize,
    /// While that event is a completion in progress: how far `waiting` has been expanded.
    cursor: Option<usize>,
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
    peak: usize,
}

impl<const W: usize> Search for Sweep<'_, W> {
    fn advance(&mut self, oracle: &mut StepOracle) -> Result<Status, SearchStop> {
        let Some(&event) = self.timeline.events.get(self.event) else { return Ok(Status::Complete) };
        let operation = self.timeline.operations[event.operation as usize];
        let slot = operation.slot;
        self.trail.current_event = self.event as u32;
        oracle.tick((self.current.len() * usize::from(self.cursor.is_none()) + 1) * W)?;
        if !event.is_completion {
            self.on_invocation(event.operation, operation, oracle)?;
        } else if self.cursor.is_none() && self.current.iter().all(|item| item.linearized.contains(slot)) {
            for configuration in self.current.iter_mut() {
                *configuration = configuration.without_slot(slot, event.operation, &mut self.trail);
            }
            self.release_slot(event.operation, operation);
        } else {
            let mut cursor = match self.cursor {
                Some(cursor) => cursor,
                None => self.distribute(event.operation, operation, oracle).map(|()| 0)?,
            };
            if let Some(configuration) = self.waiting.next_from(&mut cursor) {
                self.cursor = Some(cursor);
                return self.expand(configuration, event.operation, slot, oracle).map(|()| Status::Running);
            }
            if self.next.is_empty() {
                return Ok(Status::Stuck(operation.row));
            }
            self.cursor = None;
            std::mem::swap(&mut self.current, &mut self.next);
            self.peak = self.peak.max(self.current.len() + self.waiting.len());
            self.release_slot(event.operation, operation);
        }
        self.event += 1;
        Ok(Status::Running)
    }

    fn processed_events(&self) -> usize {
        self.event
    }

    fn peak(&self) -> usize {
        self.peak
    }
}

impl<'t, const W: usize> Sweep<'t, W> {
    pub fn new(timeline: &'t Timeline, initial: u32, is_relaxed: bool) -> Self {
        let open_slots = OpenSlots {
            required: FixedBitSet::EMPTY,
            read_only: FixedBitSet::EMPTY,
            optional: FixedBitSet::EMPTY,
            blind: FixedBitSet::EMPTY,
        };
        let mut current = Configurations::new(is_relaxed);
        let empty = FixedBitSet::EMPTY;
        current.insert(
            Configuration { linearized: empty, hidden: empty, state: initial, trail: 0 },
            &open_slots,
        );
        Sweep {
            timeline,
            event: 0,
            cursor: None,
            open_slots,
            open_updates: Vec::new(),
            open_reads: Vec::new(),
            predecessors: Vec::new(),
            current,
            next: Configurations::new(is_relaxed),
            waiting: Configurations::new(is_relaxed),
            successors: Vec::new(),
            trail: Trail::default(),
            peak: 1,
        }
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
            let trail = &mut self.trail;
            for configuration in self.current.iter_mut() {
                if oracle.is_enabled(configuration.state, operation.class)? {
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
        self.predecessors.resize(self.predecessors.len().max(slot as usize + 1), FixedBitSet::EMPTY);
        self.predecessors[slot as usize] = predecessors;
        let completes_no_later = |&other: &u32| self.operation(other).deadline <= operation.deadline;
        let position = self.open_updates.partition_point(completes_no_later);
        self.open_updates.insert(position, index);
        oracle.tick(self.open_updates.len() / 2)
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

    /// Begins a completion. `next` collects the configurations in which the operation has taken effect, or
    /// need not.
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
    fn distribute(
        &mut self,
        index: u32,
        operation: SearchOperation,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        let slot = operation.slot;
        self.next.clear();
        self.waiting.clear();
        for configuration in self.current.iter() {
            let mut comparisons = 0;
            if operation.is_optional || configuration.has_taken_effect(slot) {
                let without = configuration.without_slot(slot, index, &mut self.trail);
                comparisons += self.next.insert(without, &self.open_slots);
            }
            if !configuration.linearized.contains(slot) {
                comparisons += self.waiting.insert(*configuration, &self.open_slots);
            }
            oracle.tick(Self::measure_insertion(comparisons))?;
        }
        Ok(())
    }

    /// Returns the work of building and inserting a configuration.
    fn measure_insertion(comparisons: usize) -> usize {
        (comparisons + 4) * (W + 3) / 8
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
        for successor in 0..self.successors.len() {
            let (index, state) = self.successors[successor];
            let operation = self.operation(index);
            if operation.is_blind() && index != target && !self.is_observed(&from, state, oracle)? {
                continue;
            }
            let mut to = Configuration { state, trail: self.trail.record(from.trail, index), ..from };
            if !operation.is_repeatable {
                to.linearized.insert(operation.slot);
            }
            if operation.is_blind() {
                to.hidden = self.open_slots.blind;
            }
            self.linearize_reads(&mut to, oracle)?;
            let mut comparisons = 0;
            if to.has_taken_effect(slot) {
                let without = to.without_slot(slot, target, &mut self.trail);
                comparisons += self.next.insert(without, &self.open_slots);
            }
            if !to.linearized.contains(slot) {
                comparisons += self.waiting.insert(to, &self.open_slots);
            }
            oracle.tick(Self::measure_insertion(comparisons))?;
        }
        Ok(())
    }

    fn find_successors(
        &mut self,
        from: &Configuration<W>,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        self.successors.clear();
        for &index in &self.open_updates {
            let operation = self.operation(index);
            let slot = operation.slot;
            if from.linearized.contains(slot) || !self.predecessors[slot as usize].is_subset(&from.linearized)
            {
                continue;
            }
            let entry = oracle.look_up(from.state, operation.class)?;
            for &state in oracle.cache.states(&entry) {
                // A required operation that makes the same transition goes before a deferrable one.
                // Deferrable operations are at the end of `open_updates`, so the required ones have been
                // listed by now.
                if !operation.is_deferrable() || !self.has_required_equivalent(operation.request, state) {
                    self.successors.push((index, state));
                }
            }
        }
        oracle.tick(self.open_updates.len() / 2)
    }

    /// Returns whether an open operation *observes* a state: it is enabled there, is not linearized yet, and
    /// is not a blind write. A blind write is linearized before its completion only if its state is observed.
    ///
    /// Suppose that write(1) and write(2) are open, and that write(2) completes. If an open read returns 1,
    /// the successor by write(1) is kept. Otherwise only another blind write could follow write(1).
    /// Linearizing that other write directly gives the same state, and makes write(1) hidden, so nothing is
    /// lost.
    fn is_observed(
        &self,
        from: &Configuration<W>,
        state: u32,
        oracle: &mut StepOracle,
    ) -> Result<bool, SearchStop> {
        for &index in self.open_reads.iter().chain(&self.open_updates) {
            let operation = self.operation(index);
            let may_observe = !operation.is_blind() && !from.linearized.contains(operation.slot);
            if may_observe && oracle.is_enabled(state, operation.class)? {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Returns whether `successors` has a required operation with this request that leads to `state`.
    fn has_required_equivalent(&self, request: u32, state: u32) -> bool {
        self.successors.iter().any(|&(other, to)| {
            let other = self.operation(other);
            to == state && other.request == request && !other.is_optional
        })
    }

    fn linearize_reads(
        &mut self,
        configuration: &mut Configuration<W>,
        oracle: &mut StepOracle,
    ) -> Result<(), SearchStop> {
        for &index in &self.open_reads {
            let operation = &self.timeline.operations[index as usize];
            if !configuration.linearized.contains(operation.slot)
                && oracle.is_enabled(configuration.state, operation.class)?
            {
                configuration.linearized.insert(operation.slot);
                configuration.trail = self.trail.record(configuration.trail, index);
            }
        }
        Ok(())
    }
}

/// Returns whether `first` can always be linearized before `second`, an open operation of the same class.
///
/// Swapping two operations of one class changes no state, so the one with the earlier deadline can go first.
/// But an optional operation must not be a predecessor of a required one, which would force it to take
/// effect.
fn goes_before(first: &SearchOperation, second: &SearchOperation) -> bool {
    first.deadline <= second.deadline && (!first.is_optional || second.is_optional)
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
