//! Finds the stored states that a model's `@view` merges, before they are expanded.
//!
//! A view is the part of a state by which the search identifies it, as in TLC. If it hides `history`, then of
//!
//! ```text
//! state 3   x = 1, history = (a, b)
//! state 8   x = 1, history = (b, a)
//! ```
//!
//! only state 3 is expanded, and state 8 is merged with it.
//!
//! The engine computes a key for each state, and Python keeps the first state with each key. A view consists
//! of methods, each of which is cached in a decision tree that numbers its results. The key has those
//! numbers, followed by the (slot, value) pairs of the nonzero slots that the view does not hide.

use super::block::BLOCK_STATES;
use super::session::{SearchError, Session};
use super::task::{Context, Queries, Task};
use crate::expand::{Expander, Miss, Snapshot, evaluate_predicate};
use crate::rules::{Leaf, TreeKind};

/// The key of a state. It is `None` for a state beyond a bound: that is not expanded, so it cannot stand for
/// others. It is also `None` if a bound or a method of the view has raised.
pub type ViewKey = Option<Box<[u32]>>;

/// Finds the merged ones among the states before number `end`, in the order of their numbers.
pub fn merge_states(session: &mut Session, end: u32) -> Result<(), SearchError> {
    let definition = ViewDefinition::new(session)?;
    let starts = (session.space.merged.classified()..end).step_by(BLOCK_STATES as usize);
    let mut blocks: Vec<KeyBlock> =
        starts.map(|first| KeyBlock::new(&definition, first, BLOCK_STATES.min(end - first))).collect();
    session.run_to_completion(&mut blocks)?;
    for KeyBlock { first, keys, .. } in blocks {
        let pairs = session.host.merge(first, &keys)?;
        session.space.merged.extend(pairs, first + keys.len() as u32);
        session.poll()?;
    }
    // Python's runs may have added slots: the view of a message may read a set, whose members get slots on
    // demand.
    if session.sync() {
        session.reset_expanders();
    }
    Ok(())
}

/// The trees and slots that determine a key.
struct ViewDefinition {
    bounds: Vec<u32>,
    view_methods: Vec<u32>,
    hidden_slots: Vec<u32>,
}

impl ViewDefinition {
    fn new(session: &mut Session) -> Result<ViewDefinition, SearchError> {
        let hidden_slots = session.host.list_hidden_slots()?;
        let rules = session.space.read_rules();
        let trees_of = |kind: TreeKind| {
            (0..)
                .zip(&rules.forest.trees)
                .filter(|(_, tree)| tree.kind == kind)
                .map(|(tree, _)| tree)
                .collect()
        };
        Ok(ViewDefinition {
            bounds: trees_of(TreeKind::Bound),
            view_methods: trees_of(TreeKind::View),
            hidden_slots,
        })
    }
}

/// The task of computing the keys of consecutive states.
struct KeyBlock<'a> {
    definition: &'a ViewDefinition,
    /// The number of the first state. `keys[i]` belongs to state `first + i`.
    first: u32,
    keys: Vec<ViewKey>,
    /// The states whose key is not known yet, mostly because Python must first run a method on them.
    pending: Vec<u32>,
    queries: Queries,
}

impl KeyBlock<'_> {
    fn new(definition: &ViewDefinition, first: u32, len: u32) -> KeyBlock<'_> {
        let (keys, pending) = (vec![None; len as usize], (first..first + len).collect());
        KeyBlock { definition, first, keys, pending, queries: Queries::default() }
    }
}

impl Task for KeyBlock<'_> {
    const NEEDS_WORDS: bool = false; // it computes no successors

    fn advance(&mut self, context: &Context, expander: &mut Expander) {
        let mut builder = KeyBuilder::new(self.definition, context.snapshot);
        self.pending.retain(|&state| {
            if self.queries.is_full() || context.should_stop(state) {
                return true;
            }
            expander.load(context.snapshot, state);
            self.keys[(state - self.first) as usize] = builder.build(expander.words());
            let is_pending = !builder.misses.is_empty();
            self.queries.add(&mut builder.misses);
            is_pending
        });
    }

    fn is_pending(&self) -> bool {
        !self.pending.is_empty()
    }

    fn has_finding(&self) -> bool {
        false
    }

    fn take_queries(&mut self) -> Queries {
        std::mem::take(&mut self.queries)
    }

    fn restart(&mut self) {} // keys do not depend on the layout
}

/// Computes keys, with buffers that are reused.
struct KeyBuilder<'a> {
    definition: &'a ViewDefinition,
    snapshot: &'a Snapshot<'a>,
    /// For each word of a state, the bits of the slots that are not hidden.
    kept_bits: Vec<u64>,
    /// The runs that Python must make before the current key is known.
    misses: Vec<Miss>,
    /// The results of the last `evaluate`.
    results: Vec<u32>,
    /// The `[slot, value]` pairs of the current key.
    cells: Vec<[u32; 2]>,
}

impl<'a> KeyBuilder<'a> {
    fn new(definition: &'a ViewDefinition, snapshot: &'a Snapshot<'a>) -> Self {
        let mut kept_bits = vec![u64::MAX; snapshot.layout.words];
        for field in
            definition.hidden_slots.iter().filter_map(|&slot| snapshot.layout.fields.get(slot as usize))
        {
            field.set(&mut kept_bits, 0);
        }
        let (misses, results, cells) = Default::default();
        KeyBuilder { definition, snapshot, kept_bits, misses, results, cells }
    }

    /// Returns the key of a state. The result is valid only if no miss was added.
    fn build(&mut self, words: &[u64]) -> ViewKey {
        // A view need not be defined beyond the bounds, so they come first.
        if self.evaluate(&self.definition.bounds, words)?.contains(&0) {
            return None;
        }
        self.evaluate(&self.definition.view_methods, words)?;
        self.cells.clear();
        // Leaving out the slots with the value 0 keeps a state's key the same when slots are added later,
        // since those are 0 in earlier states.
        for (position, (word, kept)) in words.iter().zip(&self.kept_bits).enumerate() {
            let slots = self.snapshot.layout.slots_in(position, word & kept);
            self.cells.extend(slots.map(|(slot, field)| [slot, field.get(words)]));
        }
        self.cells.sort_by_key(|&[slot, _]| slot);
        Some([&self.results, self.cells.as_flattened()].concat().into())
    }

    /// Returns the results of the trees; `None` if one is missing, or has raised.
    fn evaluate(&mut self, trees: &[u32], words: &[u64]) -> Option<&[u32]> {
        self.results.clear();
        for &tree in trees {
            match evaluate_predicate(self.snapshot, tree, words) {
                Ok(Leaf::Outcome(result)) => self.results.push(result),
                Ok(Leaf::Disabled | Leaf::Raised(_)) => {}
                Err(miss) => self.misses.push(miss),
            }
        }
        (self.results.len() == trees.len()).then_some(&self.results)
    }
}
