//! Evaluates a model's methods in one state after another.
//!
//! Consecutive states are mostly siblings, which differ in few cells. So the result of an instance is kept
//! for as long as the cells that it has read stay the same.

use super::heap::Heap;
use super::machine::Machine;
use super::memory::*;
use super::tree::Tree;
use super::{Miss, Outcome};

/// The most runs that may be made to compare the orders of one combination of choices.
const MAX_ORDERS: usize = 5_040;
/// All cells are thawed again once their earlier values take this many words, so that they stay in the cache.
const MAX_STALE_WORDS: Word = 2_048;

/// Takes the machine, `Memory::base` and the arguments. Returns 1 if a step is enabled or a property holds.
type Function = unsafe extern "C" fn(*mut Machine, *mut Word, *const Word) -> Word;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    Step,
    Invariant,
    Bound,
    Goal,
    End,
}

/// A method with its arguments.
pub struct Instance {
    pub role: Role,
    function: Function,
    arguments: Vec<Word>,
}

impl Instance {
    /// # Safety
    ///
    /// `address` must be that of a generated function, which outlives the instance, and keeps the invariant of
    /// `Memory` for these arguments.
    pub unsafe fn new(role: Role, address: usize, arguments: Vec<Word>) -> Instance {
        // SAFETY: the caller guarantees the type of the function.
        Instance { role, function: unsafe { std::mem::transmute::<usize, Function>(address) }, arguments }
    }
}

/// The outcome of an instance in one state.
#[derive(Default)]
pub struct Evaluation {
    /// For each enabled branch, the end of its part of `writes`. A true property has one branch.
    ends: Vec<u32>,
    writes: Vec<(u32, Word)>,
}

impl Evaluation {
    pub fn branch_count(&self) -> usize {
        self.ends.len()
    }
}

pub struct Expander {
    machine: Machine,
    parts: Vec<Word>,
    /// The end of the thawed objects, and that at which all are thawed again; 0 if that is due.
    thawed_end: Word,
    thawed_limit: Word,
    evaluations: Vec<Evaluation>,
    /// By instance: the cells that its evaluation has read, as in `Machine::reads`; `None` if it is outdated.
    reads: Vec<Option<u64>>,
    other_writes: Vec<(u32, Word)>,
    undo: Vec<(usize, Word)>,
    /// By instance, the number of its runs.
    pub runs: Vec<u64>,
}

impl Expander {
    pub fn new(heap: &Heap, tree: &Tree, thread: usize, instance_count: usize) -> Expander {
        Expander {
            machine: Machine::new(heap, thread, tree.cell_count()),
            parts: tree.create_parts(),
            thawed_end: 0,
            thawed_limit: 0,
            evaluations: (0..instance_count).map(|_| Evaluation::default()).collect(),
            reads: vec![None; instance_count],
            other_writes: Vec::new(),
            undo: Vec::new(),
            runs: vec![0; instance_count],
        }
    }

    /// Returns the site of the latest miss.
    pub fn site(&self) -> i32 {
        self.machine.miss.map_or(self.machine.site, |(_, site)| site)
    }

    pub fn load(&mut self, heap: &Heap, tree: &Tree, root: u64) -> Outcome<()> {
        let machine = &mut self.machine;
        machine.attach(heap);
        (machine.top, machine.limit) = (self.thawed_end, machine.arena + ARENA_WORDS / 2);
        let (mut changed, mut is_thawed) = (0, self.thawed_end < self.thawed_limit);
        let thaw = |machine: &mut Machine, cell: usize, word: Word| {
            machine
                .thaw(word, cell as Word)
                .map(|object| (machine.thawed[cell], machine.variables[cell]) = (object, object))
        };
        tree.load(heap.memory(), root, &mut self.parts, &mut |cell, word| {
            changed |= 1 << (cell % 64);
            is_thawed = is_thawed && thaw(machine, cell, word).is_ok();
        });
        for reads in &mut self.reads {
            *reads = reads.filter(|reads| reads & changed == 0);
        }
        if !is_thawed {
            (machine.top, self.thawed_limit) = (machine.arena, 0);
            (0..tree.cell_count()).try_for_each(|cell| thaw(machine, cell, self.parts[cell]))?;
            self.thawed_limit = machine.top + MAX_STALE_WORDS.max(4 * (machine.top - machine.arena));
        }
        self.thawed_end = machine.top;
        Ok(())
    }

    #[inline]
    pub fn evaluate(&mut self, number: usize, instance: &Instance) -> Outcome<&Evaluation> {
        if self.reads[number].is_none() {
            self.machine.decisions.permuted.clear();
            while let Err(miss) = self.run_branches(number, instance) {
                if miss != Miss::Effect {
                    return Err(miss);
                }
            }
            self.reads[number] = Some(self.machine.reads);
        }
        Ok(&self.evaluations[number])
    }

    /// The instance must have been evaluated in this state.
    #[inline]
    pub fn count_branches(&self, number: usize) -> usize {
        self.evaluations[number].branch_count()
    }

    /// Runs an instance with each combination of its choices.
    #[inline(never)]
    fn run_branches(&mut self, number: usize, instance: &Instance) -> Outcome<()> {
        let (machine, evaluation) = (&mut self.machine, &mut self.evaluations[number]);
        (machine.reads, machine.is_property) = (0, instance.role != Role::Step);
        machine.decisions.picks.entries.clear();
        machine.decisions.orders.entries.clear();
        evaluation.ends.clear();
        evaluation.writes.clear();
        loop {
            let start = evaluation.writes.len();
            let is_enabled = run(machine, instance, &mut evaluation.writes)?;
            let (choice_count, mut run_count) = (machine.decisions.picks.position, 1);
            while machine.decisions.orders.advance() {
                self.other_writes.clear();
                let is_same = run(machine, instance, &mut self.other_writes)? == is_enabled
                    && machine.decisions.picks.position == choice_count
                    && self.other_writes == evaluation.writes[start..];
                run_count += 1;
                if !is_same || run_count > MAX_ORDERS {
                    return Err(if is_same { Miss::TooManyOrders } else { Miss::Order });
                }
            }
            self.runs[number] += run_count as u64;
            if is_enabled {
                evaluation.ends.push(evaluation.writes.len() as u32);
            }
            if !machine.decisions.picks.advance() {
                return Ok(());
            }
        }
    }

    /// Appends the root of each successor by an instance that has been evaluated.
    #[inline]
    pub fn add_successors(
        &mut self,
        heap: &Heap,
        tree: &Tree,
        number: usize,
        roots: &mut Vec<u64>,
    ) -> Outcome<()> {
        let (evaluation, mut start) = (&self.evaluations[number], 0);
        for &end in &evaluation.ends {
            let writes = &evaluation.writes[std::mem::replace(&mut start, end as usize)..end as usize];
            roots.push(tree.apply(heap, &mut self.parts, writes, &mut self.undo)?);
        }
        Ok(())
    }
}

/// Runs an instance once. If it is enabled, this appends its writes.
#[inline]
fn run(machine: &mut Machine, instance: &Instance, writes: &mut Vec<(u32, Word)>) -> Outcome<bool> {
    machine.begin_run();
    (machine.decisions.picks.position, machine.decisions.orders.position) = (0, 0);
    let base = machine.memory.base;
    // SAFETY: see `Instance::new`.
    let is_enabled = unsafe { (instance.function)(machine, base, instance.arguments.as_ptr()) } == 1;
    let outcome = match machine.miss {
        Some((miss, _)) => Err(miss),
        None if is_enabled && !machine.dirty.is_empty() => machine.commit(writes),
        None => Ok(()),
    };
    machine.undo_run();
    outcome.map(|()| is_enabled)
}
