//! An incremental linearizability monitor (Herlihy and Wing 1990), run while a model is explored.
//!
//! The monitor is an automaton that reads the invocations and responses of clients. Its state is the set of
//! *configurations* that explain the events so far. For a register that starts at 0:
//!
//! ```text
//! event                configurations
//! a invokes write(1)   {register 0}
//! b invokes read       {register 0}
//! b responds 1         {register 1; a's write has taken effect}
//! b invokes read       the same
//! b responds 0         none: the events are not linearizable
//! ```
//!
//! A configuration has the object's state and the open operations that have taken effect. The result of such
//! an operation is not known yet, so it comes with a *prophecy*: a condition that the result must meet. A
//! configuration also has the *abandoned* operations that have not taken effect: their clients will never
//! respond, but they may still take effect at any time.
//!
//! After the first event above, "register 1" is possible too. It is not listed, because a configuration
//! stands for all those that it can reach by linearizing more operations. Operations are thus linearized only
//! when a response requires it (just-in-time linearization, Lowe 2017). This keeps the set small and
//! canonical.
//!
//! Python numbers the clients, operations, results and object states, and calls
//! `LinearizabilityMonitor::step`. The effect of an event on a configuration is memoised, so an event costs
//! one lookup per configuration. `tables` has the containers for those numbers.

mod tables;

use std::collections::HashMap;
use std::sync::Arc;

use self::tables::{ArcInterner, EpochSet};

/// Sorted (client, id) pairs, where the id is an open operation or a prophecy of its result.
pub type ClientMap = Vec<(u32, u32)>;

/// One way to linearize the events so far.
#[derive(Clone, PartialEq, Eq, Hash)]
pub struct Configuration {
    /// The state of the object.
    pub state: u32,
    /// The clients whose open operation has taken effect, each with the prophecy of its result.
    pub linearized: ClientMap,
    /// The abandoned operations that have not taken effect, sorted.
    abandoned: Vec<u32>,
}

/// What a client does. An abandoned operation may take effect at any later time; a failed one has no effect.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub enum ClientEvent {
    Invoked { client: u32, operation: u32 },
    Responded { client: u32, result: u32 },
    Abandoned { client: u32 },
    Failed { client: u32 },
}

impl ClientEvent {
    fn client(self) -> u32 {
        match self {
            Self::Invoked { client, .. }
            | Self::Responded { client, .. }
            | Self::Abandoned { client }
            | Self::Failed { client } => client,
        }
    }
}

#[derive(PartialEq, Eq, Hash)]
pub enum MonitorState {
    Active {
        /// The id of the `ClientMap` of the open operations.
        open_set: u32,
        /// Sorted configuration ids; empty if the events are not linearizable.
        configurations: Vec<u32>,
    },
    /// `event` is ill-formed: an invocation by a client with an open operation (`has_open_operation`), or a
    /// completion without one.
    Misused { event: u32, has_open_operation: bool },
}

pub enum MonitorVerdict {
    Holds,
    Violated,
    Misused { event: u32, has_open_operation: bool },
}

/// A sequential specification over the numbers of object states, operations and results.
pub trait Specification {
    type Error;
    /// Returns the (prophecy, next state) pairs of an operation whose result is not known yet. For a read
    /// of a register that holds 1, the prophecy is "the result is 1".
    fn effects(&self, state: u32, operation: u32) -> Result<Vec<(u32, u32)>, Self::Error>;
    /// Returns the states that an operation with this result can lead to.
    fn next_states(&self, state: u32, operation: u32, result: u32) -> Result<Vec<u32>, Self::Error>;
    /// Returns whether a result is consistent with the prophecy under which the operation took effect.
    fn matches_prophecy(&self, prophecy: u32, operation: u32, result: u32) -> Result<bool, Self::Error>;
    /// Returns whether an operation leaves every state unchanged.
    fn is_read_only(&self, operation: u32) -> Result<bool, Self::Error>;
}

/// A client's response, with all that its effect on a configuration depends on.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
struct Completion {
    client: u32,
    operation: u32,
    result: u32,
    /// The id of the other clients' open operations.
    others_open_set: u32,
}

/// (prophecy, next state) pairs; see `Specification::effects`.
type Effects = Arc<[(u32, u32)]>;

/// The monitor as a lazily built automaton over interned states and events.
pub struct LinearizabilityMonitor<S> {
    spec: S,
    /// Whether a client may invoke an operation while its previous one is open, as it does after a crash. The
    /// previous one is then abandoned. If false, such an invocation leads to `Misused`.
    may_crash: bool,
    states: ArcInterner<MonitorState>,
    /// The sets of open operations: those that are invoked, and have not responded, failed or been abandoned.
    open_sets: ArcInterner<ClientMap>,
    configurations: ArcInterner<Configuration>,
    events: ArcInterner<ClientEvent>,
    /// The results of `effects`, by (object state, operation).
    effect_cache: HashMap<(u32, u32), Effects>,
    /// The results of `states_after`, by (object state, operation, result).
    step_cache: HashMap<(u32, u32, u32), Arc<[u32]>>,
    /// The results of `reachable_from`, by (set of open operations, configuration).
    closure_cache: HashMap<(u32, u32), Arc<[u32]>>,
    completions: ArcInterner<Completion>,
    /// The results of `complete_in`, by (completion, configuration).
    completion_cache: HashMap<(u32, u32), Arc<[u32]>>,
    /// Scratch space of `intern_state`: the configurations that another one can reach.
    marks: EpochSet,
}

impl<S: Specification> LinearizabilityMonitor<S> {
    /// Creates a monitor for an object whose initial state is `start`.
    pub fn new(spec: S, start: u32, may_crash: bool) -> LinearizabilityMonitor<S> {
        let mut monitor = LinearizabilityMonitor {
            spec,
            may_crash,
            states: ArcInterner::new(),
            open_sets: ArcInterner::new(),
            configurations: ArcInterner::new(),
            events: ArcInterner::new(),
            effect_cache: HashMap::new(),
            step_cache: HashMap::new(),
            closure_cache: HashMap::new(),
            completions: ArcInterner::new(),
            completion_cache: HashMap::new(),
            marks: EpochSet::default(),
        };
        let initial = Configuration { state: start, linearized: Vec::new(), abandoned: Vec::new() };
        let configurations = vec![monitor.configurations.intern(initial)];
        let open_set = monitor.open_sets.intern(Vec::new());
        monitor.states.intern(MonitorState::Active { open_set, configurations });
        monitor
    }

    /// Returns the number of monitor states so far. State 0 is the initial one.
    pub fn len(&self) -> usize {
        self.states.len()
    }

    pub fn intern_event(&mut self, event: ClientEvent) -> u32 {
        self.events.intern(event)
    }

    pub fn has_event(&self, event: u32) -> bool {
        (event as usize) < self.events.len()
    }

    pub fn verdict(&self, state: u32) -> MonitorVerdict {
        match &*self.states.get(state) {
            MonitorState::Active { configurations, .. } if configurations.is_empty() => {
                MonitorVerdict::Violated
            }
            MonitorState::Active { .. } => MonitorVerdict::Holds,
            &MonitorState::Misused { event, has_open_operation } => {
                MonitorVerdict::Misused { event, has_open_operation }
            }
        }
    }

    /// Returns the open operations and the configurations of a monitor state.
    pub fn describe(&self, state: u32) -> (ClientMap, Vec<Arc<Configuration>>) {
        match &*self.states.get(state) {
            MonitorState::Active { open_set, configurations } => (
                self.open_sets.get(*open_set).to_vec(),
                configurations.iter().map(|&id| self.configurations.get(id)).collect(),
            ),
            MonitorState::Misused { .. } => (Vec::new(), Vec::new()),
        }
    }

    /// Returns the monitor state after an event.
    pub fn step(&mut self, state_id: u32, event: u32) -> Result<u32, S::Error> {
        let state = self.states.get(state_id);
        // No later event changes the state after a misuse or a violation.
        let MonitorState::Active { open_set, configurations } = &*state else { return Ok(state_id) };
        if configurations.is_empty() {
            return Ok(state_id);
        }
        let client_event = *self.events.get(event);
        let mut open_operations = self.open_sets.get(*open_set).to_vec();
        let own_operation = remove(&mut open_operations, client_event.client());
        let configuration_ids = match (client_event, own_operation) {
            (ClientEvent::Invoked { client, operation }, None) => {
                insert(&mut open_operations, client, operation);
                configurations.clone()
            }
            (ClientEvent::Invoked { client, operation }, Some(previous)) if self.may_crash => {
                insert(&mut open_operations, client, operation);
                self.apply_abandonment(configurations, client, previous)?
            }
            (ClientEvent::Responded { client, result }, Some(operation)) => {
                let others_open_set = self.open_sets.intern(open_operations.clone());
                let completion =
                    self.completions.intern(Completion { client, operation, result, others_open_set });
                self.apply_completion(configurations, completion)?
            }
            (ClientEvent::Abandoned { client }, Some(operation)) => {
                self.apply_abandonment(configurations, client, operation)?
            }
            (ClientEvent::Failed { client }, Some(_)) => self.without_effect(configurations, client),
            _ => {
                let has_open_operation = own_operation.is_some();
                return Ok(self.states.intern(MonitorState::Misused { event, has_open_operation }));
            }
        };
        self.intern_state(open_operations, &configuration_ids)
    }

    /// Returns the configurations in which a client's operation has not taken effect. Only these remain
    /// possible when that operation fails.
    fn without_effect(&self, configuration_ids: &[u32], client: u32) -> Vec<u32> {
        let is_linearized =
            |id| self.configurations.get(id).linearized.iter().any(|&(other, _)| other == client);
        configuration_ids.iter().copied().filter(|&id| !is_linearized(id)).collect()
    }

    /// Returns the configurations that are consistent with a completion.
    fn apply_completion(&mut self, configuration_ids: &[u32], completion: u32) -> Result<Vec<u32>, S::Error> {
        let mut result = Vec::new();
        for &id in configuration_ids {
            let cached = match self.completion_cache.get(&(completion, id)) {
                Some(cached) => Arc::clone(cached),
                None => {
                    let cached: Arc<[u32]> = self.complete_in(id, completion)?.into();
                    self.completion_cache.insert((completion, id), Arc::clone(&cached));
                    cached
                }
            };
            result.extend_from_slice(&cached);
        }
        Ok(result)
    }

    /// Returns the successors of the configuration `id` under a completion. There are two cases:
    ///
    /// * The operation has already taken effect. The configuration remains if the result meets the prophecy.
    /// * The operation takes effect at this point, possibly after other open or abandoned operations. So it
    ///   is tried in the configuration itself, and in each one that those operations can lead to.
    ///
    /// In the example at the top, b responds 1 in {register 0}. A read cannot return 1 there. But a's open
    /// write leads to {register 1; a's write has taken effect}, where it can. When a responds later, the
    /// first case applies, and leaves {register 1}.
    fn complete_in(&mut self, id: u32, completion: u32) -> Result<Vec<u32>, S::Error> {
        let completion = *self.completions.get(completion);
        let mut start = (*self.configurations.get(id)).clone();
        if let Some(prophecy) = remove(&mut start.linearized, completion.client) {
            let is_match = self.spec.matches_prophecy(prophecy, completion.operation, completion.result)?;
            return Ok(if is_match { vec![self.configurations.intern(start)] } else { Vec::new() });
        }
        let mut result = Vec::new();
        let reachable = self.reachable_from(id, completion.others_open_set)?;
        for &before in std::iter::once(&id).chain(reachable.iter()) {
            let before = self.configurations.get(before);
            for &state in self.states_after(before.state, completion.operation, completion.result)?.iter() {
                result.push(self.configurations.intern(Configuration { state, ..(*before).clone() }));
            }
        }
        Ok(result)
    }

    /// Abandons an operation. If it has taken effect, its prophecy is dropped, since no result will come.
    /// Otherwise it may take effect at any later time. A read-only one is forgotten, since it changes nothing
    /// and has no result to check.
    fn apply_abandonment(
        &mut self,
        configuration_ids: &[u32],
        client: u32,
        operation: u32,
    ) -> Result<Vec<u32>, S::Error> {
        let is_read_only = self.spec.is_read_only(operation)?;
        let mut result = Vec::new();
        for &id in configuration_ids {
            let mut configuration = (*self.configurations.get(id)).clone();
            if remove(&mut configuration.linearized, client).is_none() && !is_read_only {
                let index = configuration.abandoned.partition_point(|&other| other < operation);
                configuration.abandoned.insert(index, operation);
            }
            result.push(self.configurations.intern(configuration));
        }
        Ok(result)
    }

    /// Returns the configurations that `start` can reach by linearizing one or more operations: open ones of
    /// the set `open_set`, or its own abandoned ones. Each such step uses up an operation, so `start` itself
    /// is never among them.
    fn reachable_from(&mut self, start: u32, open_set: u32) -> Result<Arc<[u32]>, S::Error> {
        if let Some(cached) = self.closure_cache.get(&(open_set, start)) {
            return Ok(Arc::clone(cached));
        }
        let open_operations = self.open_sets.get(open_set);
        let mut reachable: Vec<u32> = Vec::new();
        let mut worklist = vec![start];
        while let Some(id) = worklist.pop() {
            for successor in self.successors(id, &open_operations)? {
                if !reachable.contains(&successor) {
                    reachable.push(successor);
                    worklist.push(successor);
                }
            }
        }
        let reachable: Arc<[u32]> = reachable.into();
        self.closure_cache.insert((open_set, start), Arc::clone(&reachable));
        Ok(reachable)
    }

    /// Returns the configurations reachable by linearizing exactly one operation.
    fn successors(&mut self, start: u32, open_operations: &ClientMap) -> Result<Vec<u32>, S::Error> {
        let start = self.configurations.get(start);
        let mut successors = Vec::new();
        for &(client, operation) in open_operations {
            if start.linearized.iter().all(|&(other, _)| other != client) {
                for &(prophecy, state) in self.effects(start.state, operation)?.iter() {
                    let mut after = Configuration { state, ..(*start).clone() };
                    insert(&mut after.linearized, client, prophecy);
                    successors.push(self.configurations.intern(after));
                }
            }
        }
        for (index, &operation) in start.abandoned.iter().enumerate() {
            // Equal abandoned operations have the same successors, so only the first is tried.
            if index > 0 && start.abandoned[index - 1] == operation {
                continue;
            }
            for &(_, state) in self.effects(start.state, operation)?.iter() {
                let mut after = Configuration { state, ..(*start).clone() };
                after.abandoned.remove(index);
                successors.push(self.configurations.intern(after));
            }
        }
        Ok(successors)
    }

    fn effects(&mut self, state: u32, operation: u32) -> Result<Effects, S::Error> {
        if let Some(cached) = self.effect_cache.get(&(state, operation)) {
            return Ok(Arc::clone(cached));
        }
        let cached: Effects = self.spec.effects(state, operation)?.into();
        self.effect_cache.insert((state, operation), Arc::clone(&cached));
        Ok(cached)
    }

    fn states_after(&mut self, state: u32, operation: u32, result: u32) -> Result<Arc<[u32]>, S::Error> {
        if let Some(cached) = self.step_cache.get(&(state, operation, result)) {
            return Ok(Arc::clone(cached));
        }
        let cached: Arc<[u32]> = self.spec.next_states(state, operation, result)?.into();
        self.step_cache.insert((state, operation, result), Arc::clone(&cached));
        Ok(cached)
    }

    /// Returns the monitor state of these configurations, without the redundant ones. A configuration is
    /// redundant in two cases:
    ///
    /// * Another one can reach it, and so already stands for it. Suppose that a's `write(0)` is open on a
    ///   register that holds 0, and b's read responds 0. That gives {register 0} and {register 0; a's write
    ///   has taken effect}. The first can reach the second, so only the first is kept.
    /// * It is subsumed (`subsumes`) by another one, or by a configuration that another one can reach.
    fn intern_state(
        &mut self,
        open_operations: ClientMap,
        configuration_ids: &[u32],
    ) -> Result<u32, S::Error> {
        let open_set = self.open_sets.intern(open_operations);
        let mut reachable = Vec::new();
        self.marks.clear();
        for &id in configuration_ids {
            let closure = self.reachable_from(id, open_set)?;
            closure.iter().for_each(|&other| self.marks.insert(other));
            reachable.push(closure);
        }
        let mut minimal: Vec<u32> =
            configuration_ids.iter().copied().filter(|&id| !self.marks.contains(id)).collect();
        minimal.sort_unstable();
        minimal.dedup();
        if minimal.iter().any(|&id| !self.configurations.get(id).abandoned.is_empty()) {
            let reachable = reachable.iter().flat_map(|cached| cached.iter()).chain(configuration_ids);
            let others: Vec<Arc<Configuration>> = reachable.map(|&id| self.configurations.get(id)).collect();
            minimal.retain(|&id| {
                let candidate = self.configurations.get(id);
                !others.iter().any(|other| subsumes(other, &candidate))
            });
        }
        // After a violation the open operations do not matter, so all violations share one monitor state.
        let is_violated = minimal.is_empty();
        let open_set = if is_violated { self.open_sets.intern(Vec::new()) } else { open_set };
        Ok(self.states.intern(MonitorState::Active { open_set, configurations: minimal }))
    }
}

/// Returns whether `larger` differs from `smaller` only by having more abandoned operations available. It
/// need not use them, so it explains all the events that `smaller` explains.
fn subsumes(larger: &Configuration, smaller: &Configuration) -> bool {
    let count = |abandoned: &[u32], operation| abandoned.iter().filter(|&&other| other == operation).count();
    (larger.state, &larger.linearized) == (smaller.state, &smaller.linearized)
        && larger.abandoned.len() > smaller.abandoned.len()
        && smaller.abandoned.iter().all(|&operation_id| {
            count(&larger.abandoned, operation_id) >= count(&smaller.abandoned, operation_id)
        })
}

fn remove(map: &mut ClientMap, client: u32) -> Option<u32> {
    let index = map.iter().position(|&(other, _)| other == client)?;
    Some(map.remove(index).1)
}

fn insert(map: &mut ClientMap, client: u32, id: u32) {
    let index = map.partition_point(|&(other, _)| other < client);
    map.insert(index, (client, id));
}
