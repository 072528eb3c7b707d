//! A breadth-first search with generated code.
//!
//! It goes through each level in *windows*. Threads expand the *blocks* of a window, and one thread then
//! numbers the new states, in the order of their parents and steps. So no result depends on the threads. The
//! caller enforces the limits between calls of `advance`.

use std::ops::Range;
use std::time::Instant;

use dscheck_util::interner::{Interner, Key};
use dscheck_util::threads::for_each_with;

use super::cover::Cover;
use super::expander::{Expander, Instance, Role};
use super::heap::Heap;
use super::memory::Word;
use super::tree::Tree;
use super::{Miss, Outcome};
use crate::store::{MAX_STATES, Parents};

const BLOCK_STATES: u32 = 256;
const WINDOW_STATES: u32 = 128 * BLOCK_STATES;
const STATES_PER_CLOCK: u32 = 8;
const PREFETCH_DISTANCE: usize = 16;

/// What ends a search early, in a state.
#[derive(Clone, Copy, Debug)]
pub enum Event {
    Violation { instance: usize },
    Deadlock,
    Miss { miss: Miss, instance: Option<usize>, site: i32 },
}

#[derive(Default)]
pub struct Tally {
    /// By instance.
    pub taken: Vec<u64>,
    /// The first state in which each goal holds, or the first terminal state in which each end does not.
    pub reached: Vec<Option<u32>>,
    /// The states that exceed a bound, that have no step, and that the depth leaves unexpanded.
    pub pruned: u64,
    pub terminal: u64,
    pub at_depth_limit: u64,
}

impl Tally {
    fn new(instance_count: usize) -> Tally {
        Tally { taken: vec![0; instance_count], reached: vec![None; instance_count], ..Tally::default() }
    }

    fn add(&mut self, later: &Tally) {
        for number in 0..self.taken.len() {
            self.taken[number] += later.taken[number];
            self.reached[number] = self.reached[number].or(later.reached[number]);
        }
        self.pruned += later.pruned;
        self.terminal += later.terminal;
        self.at_depth_limit += later.at_depth_limit;
    }
}

struct Block {
    /// The states that remain.
    states: Range<u32>,
    /// The successors that were not stored before this window, and the parent of each.
    roots: Vec<u64>,
    parents: Vec<u32>,
    tally: Tally,
    event: Option<(u32, Event)>,
    is_full: bool,
}

/// What the threads share.
struct Model {
    tree: Tree,
    instances: Vec<Instance>,
    /// The numbers of the instances that are steps, and of the others.
    steps: Vec<usize>,
    properties: Vec<usize>,
    checks_deadlock: bool,
}

pub struct Search {
    model: Model,
    expanders: Vec<Expander>,
    roots: Interner<u64>,
    parents: Parents,
    window: Vec<Block>,
    cover: Cover,
    /// For each level that has begun: its end, and the states before it that exceed a bound.
    pub levels: Vec<(u32, u64)>,
    /// The states before the current window.
    pub checked: u32,
    pub tally: Tally,
    pub event: Option<(u32, Event)>,
}

impl Search {
    /// `groups` has a number for each cell, as for `Cover`.
    pub fn new(heap: &Heap, groups: Vec<u32>, instances: Vec<Instance>, checks_deadlock: bool) -> Search {
        let (tree, count) = (Tree::new(groups.len()), instances.len());
        let (steps, properties) = (0..count).partition(|&number| instances[number].role == Role::Step);
        Search {
            expanders: (0..heap.thread_count())
                .map(|thread| Expander::new(heap, &tree, thread, count))
                .collect(),
            cover: Cover::new(&tree, groups),
            model: Model { tree, instances, steps, properties, checks_deadlock },
            roots: Interner::default(),
            parents: Parents::default(),
            window: Vec::new(),
            levels: Vec::new(),
            checked: 0,
            tally: Tally::new(count),
            event: None,
        }
    }

    pub fn len(&self) -> u32 {
        self.roots.len() as u32
    }

    pub fn bytes(&self) -> usize {
        self.roots.bytes() + self.parents.bytes()
    }

    pub fn count_runs(&self) -> Vec<u64> {
        (0..self.model.instances.len())
            .map(|number| self.expanders.iter().map(|one| one.runs[number]).sum())
            .collect()
    }

    fn compress(&self, heap: &mut Heap, cells: &[Word]) -> Outcome<u64> {
        heap.make_room();
        self.model.tree.compress(heap, cells)
    }

    pub fn add_initial(&mut self, heap: &mut Heap, cells: &[Word]) -> Outcome<()> {
        if self.roots.intern(self.compress(heap, cells)?).1 {
            self.parents.push(None);
        }
        Ok(())
    }

    pub fn find(&self, heap: &mut Heap, cells: &[Word]) -> Outcome<Option<u32>> {
        Ok(self.roots.find(self.compress(heap, cells)?))
    }

    pub fn state(&self, heap: &Heap, state: u32) -> Vec<Word> {
        self.model.tree.decompress(heap.memory(), self.roots.key(state))
    }

    pub fn parent(&self, state: u32) -> Option<u32> {
        self.parents.parent(state)
    }

    /// Returns the cells after each enabled branch of an instance in a state. A true property has one branch.
    pub fn evaluate(&mut self, heap: &mut Heap, state: u32, number: usize) -> Result<Vec<Vec<Word>>, Event> {
        let (Model { tree, instances, .. }, expander) = (&self.model, &mut self.expanders[0]);
        loop {
            let (has_room, mut roots) = (heap.make_room(), Vec::new());
            let outcome = expander.load(heap, tree, self.roots.key(state)).and_then(|()| {
                expander.evaluate(number, &instances[number])?;
                expander.add_successors(heap, tree, number, &mut roots)
            });
            match outcome {
                Ok(()) => {
                    return Ok(roots.into_iter().map(|root| tree.decompress(heap.memory(), root)).collect());
                }
                Err(Miss::Full) if has_room => {}
                Err(miss) => return Err(Event::Miss { miss, instance: Some(number), site: expander.site() }),
            }
        }
    }

    /// Returns the values by which the states since the last call extend the cover; see `Cover::extend`.
    pub fn extend_cover(&mut self, heap: &Heap) -> Vec<(usize, usize, Word)> {
        self.cover.extend(heap.memory(), &self.model.tree, self.roots.keys())
    }

    /// Works on the current window, or else the next, until it is done or the deadline has passed.
    pub fn advance(&mut self, heap: &mut Heap, max_depth: Option<usize>, deadline: Instant) {
        if self.window.is_empty() {
            self.open_window();
        }
        let should_expand = max_depth.is_none_or(|depth| self.levels.len() <= depth);
        while Instant::now() < deadline {
            if !heap.make_room() || u64::from(self.len()) > MAX_STATES / 2 {
                self.event = Some((self.checked, Event::Miss { miss: Miss::Full, instance: None, site: 0 }));
                return;
            }
            let (heap, model, stored) = (&*heap, &self.model, &self.roots);
            let open = self.window.iter_mut().filter(|block| !block.states.is_empty());
            let work = |expander: &mut Expander, block: &mut Block| {
                block.advance(&Context { heap, model, stored, should_expand }, expander, deadline)
            };
            for_each_with(&mut self.expanders, open, work, || ());
            // The blocks after an event do not count.
            if let Some(last) = self.window.iter().position(|block| block.event.is_some()) {
                self.window.truncate(last + 1);
            }
            if self.window.iter().all(|block| block.states.is_empty()) {
                return self.close_window();
            }
        }
    }

    fn open_window(&mut self) {
        if self.levels.last().is_none_or(|&(end, _)| end == self.checked) {
            self.levels.push((self.len(), self.tally.pruned));
        }
        let end = self.levels[self.levels.len() - 1].0.min(self.checked + WINDOW_STATES);
        let create = |start: u32| Block {
            states: start..end.min(start + BLOCK_STATES),
            roots: Vec::new(),
            parents: Vec::new(),
            tally: Tally::new(self.model.instances.len()),
            event: None,
            is_full: false,
        };
        self.window = (self.checked..end).step_by(BLOCK_STATES as usize).map(create).collect();
    }

    fn close_window(&mut self) {
        for block in self.window.drain(..) {
            for ((_, is_new), &parent) in self.roots.intern_all(&block.roots).zip(&block.parents) {
                if is_new {
                    self.parents.push(Some(parent));
                }
            }
            self.tally.add(&block.tally);
            (self.checked, self.event) = (block.states.end, block.event);
        }
    }
}

struct Context<'a> {
    heap: &'a Heap,
    model: &'a Model,
    stored: &'a Interner<u64>,
    should_expand: bool,
}

impl Block {
    fn advance(&mut self, context: &Context, expander: &mut Expander, deadline: Instant) {
        let (first, first_state) = (self.roots.len(), self.states.start);
        self.is_full = false;
        while !self.states.is_empty() && !self.is_full {
            let (state, mut current) = (self.states.start, None);
            if (state - first_state) % STATES_PER_CLOCK == 0 && Instant::now() > deadline {
                break;
            }
            let event = match self.visit(context, expander, state, &mut current) {
                Ok(event) => event,
                Err(miss) => {
                    self.roots.truncate(self.parents.len());
                    self.is_full = miss == Miss::Full;
                    (!self.is_full).then(|| Event::Miss { miss, instance: current, site: expander.site() })
                }
            };
            if let Some(event) = event {
                (self.event, self.states.end) = (Some((state, event)), state);
            } else if !self.is_full {
                self.states.start += 1;
            }
        }
        self.drop_stored(context.stored, first);
    }

    /// Checks and expands a state. After a miss it has counted nothing, and `current` is the instance.
    fn visit(
        &mut self,
        context: &Context,
        expander: &mut Expander,
        state: u32,
        current: &mut Option<usize>,
    ) -> Outcome<Option<Event>> {
        let Context { heap, model, stored, should_expand } = *context;
        let (mut is_pruned, mut is_valid_end) = (false, None);
        expander.load(heap, &model.tree, stored.key(state))?;
        for &number in &model.properties {
            *current = Some(number);
            let holds = expander.evaluate(number, &model.instances[number])?.branch_count() > 0;
            match model.instances[number].role {
                Role::Invariant if !holds => return Ok(Some(Event::Violation { instance: number })),
                Role::Bound => is_pruned |= !holds,
                Role::Goal if holds => _ = self.tally.reached[number].get_or_insert(state),
                Role::End => is_valid_end = Some(holds && is_valid_end != Some(false)),
                _ => {}
            }
        }
        if is_pruned || !should_expand {
            *(if is_pruned { &mut self.tally.pruned } else { &mut self.tally.at_depth_limit }) += 1;
            return Ok(None);
        }
        for &number in &model.steps {
            *current = Some(number);
            if expander.evaluate(number, &model.instances[number])?.branch_count() > 0 {
                expander.add_successors(heap, &model.tree, number, &mut self.roots)?;
            }
        }
        if self.roots.len() > self.parents.len() {
            self.parents.resize(self.roots.len(), state);
            for &number in &model.steps {
                self.tally.taken[number] += expander.count_branches(number) as u64;
            }
            return Ok(None);
        }
        self.tally.terminal += 1;
        if model.checks_deadlock {
            return Ok((is_valid_end != Some(true)).then_some(Event::Deadlock));
        }
        for &number in model.properties.iter().filter(|&&number| model.instances[number].role == Role::End) {
            if expander.evaluate(number, &model.instances[number])?.branch_count() == 0 {
                self.tally.reached[number].get_or_insert(state);
            }
        }
        Ok(None)
    }

    /// Removes the successors from position `first` on that are stored already.
    fn drop_stored(&mut self, stored: &Interner<u64>, first: usize) {
        let mut kept = first;
        for position in first..self.roots.len() {
            if let Some(later) = self.roots.get(position + PREFETCH_DISTANCE) {
                stored.prefetch_index(later.hash());
            }
            if let Some(soon) = self.roots.get(position + PREFETCH_DISTANCE / 2) {
                stored.prefetch_key(soon.hash());
            }
            (self.roots[kept], self.parents[kept]) = (self.roots[position], self.parents[position]);
            kept += usize::from(stored.find(self.roots[position]).is_none());
        }
        self.roots.truncate(kept);
        self.parents.truncate(kept);
    }
}
