//! A CDCL SAT solver with two watched literals and first-UIP clause learning (Marques-Silva and Sakallah
//! 1996; Moskewicz et al. 2001; MiniSat 2003).
//!
//! Variable v has the literals 2v (true) and 2v + 1 (false), so `literal ^ 1` is the negation. The caller
//! drives the search, so that it can supply conflicts of its own, such as a cycle in a graph:
//!
//! ```text
//! loop:
//!     if propagate() or the caller finds a conflicting clause:
//!         if not learn(clause): unsatisfiable
//!     else if pick_branch_variable() returns a variable:
//!         decide(one of its literals)
//!     else: satisfiable
//! ```

use std::cmp::Reverse;
use std::collections::BinaryHeap;

pub const UNASSIGNED: u8 = 2;
/// No clause.
const NONE: u32 = u32::MAX;
/// After each conflict, the weight of all earlier ones shrinks by this factor (VSIDS).
const ACTIVITY_DECAY: f64 = 0.95;

pub fn literal_of(variable: u32, value: bool) -> u32 {
    2 * variable + u32::from(!value)
}

pub fn variable_of(literal: u32) -> usize {
    literal as usize / 2
}

pub struct CdclSolver {
    /// The first two literals of each clause are the watched ones.
    clauses: Vec<Vec<u32>>,
    /// The clauses that propagation has visited, since the caller last reset this.
    pub work: u64,
    watches: Vec<Vec<u32>>,
    /// Per variable: the lowest bit of its true literal (0 for true, 1 for false), or `UNASSIGNED`.
    value: Vec<u8>,
    level: Vec<u32>,
    /// Per assigned variable: the clause that implied it, or `NONE`.
    reason: Vec<u32>,
    /// The true literals, in the order of their assignment.
    pub trail: Vec<u32>,
    /// The trail index at which each decision level starts.
    level_starts: Vec<usize>,
    /// The length of the trail prefix that has been propagated.
    propagated_count: usize,
    /// Per variable: how often it occurred in conflicts, with recent ones weighted more.
    activity: Vec<f64>,
    /// What a conflict adds to an activity. It grows after each, which is like shrinking all activities.
    activity_increment: f64,
    /// (activity, (rank, variable)) of the unassigned variables, by highest activity and then lowest rank.
    /// The activity is stored as its bits, which are ordered like a non-negative float. The entries of
    /// assigned variables are not removed, but skipped when they are popped.
    heap: BinaryHeap<(u64, Reverse<(u32, u32)>)>,
    /// Per variable: whether `heap` has it with its current activity.
    is_queued: Vec<bool>,
    rank: Vec<u32>,
    /// Per variable: whether the running `analyze_conflict` has seen it.
    marked: Vec<bool>,
    /// The minimum trail length since the last call of `take_stable_trail_length`.
    min_trail_length: usize,
    /// Per variable: whether it occurred in a conflict or an added clause. If the formula is unsatisfiable,
    /// the caller takes these variables as its core.
    pub in_conflict: Vec<bool>,
}

impl CdclSolver {
    pub fn new() -> CdclSolver {
        CdclSolver {
            clauses: Vec::new(),
            work: 0,
            watches: Vec::new(),
            value: Vec::new(),
            level: Vec::new(),
            reason: Vec::new(),
            trail: Vec::new(),
            level_starts: Vec::new(),
            propagated_count: 0,
            activity: Vec::new(),
            activity_increment: 1.0,
            heap: BinaryHeap::new(),
            is_queued: Vec::new(),
            rank: Vec::new(),
            marked: Vec::new(),
            min_trail_length: 0,
            in_conflict: Vec::new(),
        }
    }

    /// Among variables of equal activity, those of lower rank are decided first.
    pub fn new_variable(&mut self, rank: u32) -> u32 {
        let variable = self.value.len() as u32;
        self.watches.extend([Vec::new(), Vec::new()]);
        self.value.push(UNASSIGNED);
        self.level.push(0);
        self.reason.push(NONE);
        self.activity.push(0.0);
        self.rank.push(rank);
        self.is_queued.push(false);
        self.marked.push(false);
        self.in_conflict.push(false);
        self.enqueue(variable);
        variable
    }

    fn enqueue(&mut self, variable: u32) {
        let index = variable as usize;
        if !std::mem::replace(&mut self.is_queued[index], true) {
            self.heap.push((self.activity[index].to_bits(), Reverse((self.rank[index], variable))));
        }
    }

    pub fn is_true(&self, literal: u32) -> bool {
        self.value[variable_of(literal)] == (literal & 1) as u8
    }

    pub fn is_assigned(&self, variable: u32) -> bool {
        self.value[variable as usize] != UNASSIGNED
    }

    fn is_false(&self, literal: u32) -> bool {
        self.value[variable_of(literal)] == (literal & 1) as u8 ^ 1
    }

    pub fn pick_branch_variable(&mut self) -> Option<u32> {
        while let Some((_, Reverse((_, variable)))) = self.heap.pop() {
            self.is_queued[variable as usize] = false;
            if self.value[variable as usize] == UNASSIGNED {
                return Some(variable);
            }
        }
        None
    }

    pub fn decide(&mut self, literal: u32) {
        self.level_starts.push(self.trail.len());
        self.assign(literal, NONE);
    }

    fn assign(&mut self, literal: u32, reason: u32) {
        let variable = variable_of(literal);
        self.value[variable] = (literal & 1) as u8;
        self.level[variable] = self.level_starts.len() as u32;
        self.reason[variable] = reason;
        self.trail.push(literal);
    }

    /// Returns the conflicting clause, if any.
    pub fn propagate(&mut self) -> Option<Vec<u32>> {
        while self.propagated_count < self.trail.len() {
            let falsified = self.trail[self.propagated_count] ^ 1;
            self.propagated_count += 1;
            // The clauses that keep their watch are moved to the front of this list.
            let mut watching = std::mem::take(&mut self.watches[falsified as usize]);
            self.work += 1 + watching.len() as u64;
            let mut kept_count = 0;
            let mut index = 0;
            let mut conflict = None;
            while index < watching.len() {
                let clause_id = watching[index];
                index += 1;
                if self.move_watch(clause_id, falsified) {
                    continue;
                }
                watching[kept_count] = clause_id;
                kept_count += 1;
                // The watch has stayed. So the first literal is true, or all the others are false.
                let first = self.clauses[clause_id as usize][0];
                if self.is_false(first) {
                    conflict = Some(self.clauses[clause_id as usize].clone());
                    break;
                }
                if !self.is_true(first) {
                    self.assign(first, clause_id);
                }
            }
            while index < watching.len() {
                watching[kept_count] = watching[index];
                kept_count += 1;
                index += 1;
            }
            watching.truncate(kept_count);
            self.watches[falsified as usize] = watching;
            if conflict.is_some() {
                return conflict;
            }
        }
        None
    }

    /// Moves a clause's watch from `falsified` to another non-false literal. Returns whether it moved.
    ///
    /// It does not move if the other watched literal is true. That literal always ends up first.
    fn move_watch(&mut self, clause_id: u32, falsified: u32) -> bool {
        let mut clause = std::mem::take(&mut self.clauses[clause_id as usize]);
        if clause[0] == falsified {
            clause.swap(0, 1);
        }
        let replacement = if self.is_true(clause[0]) {
            None
        } else {
            (2..clause.len()).find(|&index| !self.is_false(clause[index]))
        };
        if let Some(index) = replacement {
            clause.swap(1, index);
            self.watches[clause[1] as usize].push(clause_id);
        }
        self.clauses[clause_id as usize] = clause;
        replacement.is_some()
    }

    /// Learns a clause from a conflict and backjumps. Returns false if the formula is unsatisfiable.
    ///
    /// The asserting literal of the learned clause is assigned but not yet propagated.
    pub fn learn(&mut self, conflict: &[u32]) -> bool {
        let conflict_level = conflict.iter().map(|&l| self.level[variable_of(l)]).max().unwrap_or(0);
        for &literal in conflict {
            self.in_conflict[variable_of(literal)] = true;
        }
        if conflict_level == 0 {
            return false;
        }
        // A conflict that the caller supplies may lie entirely below the current level.
        self.backtrack_to(conflict_level as usize);
        let learned = self.analyze_conflict(conflict, conflict_level);
        let backjump_level = learned[1..].iter().map(|&l| self.level[variable_of(l)]).max().unwrap_or(0);
        self.backtrack_to(backjump_level as usize);
        let asserting_literal = learned[0];
        if learned.len() == 1 {
            self.assign(asserting_literal, NONE);
            return true;
        }
        self.assign(asserting_literal, self.clauses.len() as u32);
        self.attach_clause(learned);
        true
    }

    /// Adds a clause at decision level 0. Returns false if all its literals are false.
    pub fn add_clause(&mut self, clause: Vec<u32>) -> bool {
        clause.iter().for_each(|&literal| self.in_conflict[variable_of(literal)] = true);
        if clause.iter().any(|&literal| self.is_true(literal)) {
            return true;
        }
        let unassigned: Vec<u32> = clause.into_iter().filter(|&literal| !self.is_false(literal)).collect();
        match unassigned[..] {
            [] => return false,
            [literal] => self.assign(literal, NONE),
            _ => self.attach_clause(unassigned),
        }
        true
    }

    /// Stores a clause. It watches its first literal, and of the others the one with the highest level.
    ///
    /// In a learned clause those others are all false, and that one is the first that backtracking unassigns.
    fn attach_clause(&mut self, mut clause: Vec<u32>) {
        let clause_id = self.clauses.len() as u32;
        if let Some(index) = (1..clause.len()).max_by_key(|&index| self.level[variable_of(clause[index])]) {
            clause.swap(1, index);
        }
        self.watches[clause[0] as usize].push(clause_id);
        self.watches[clause[1] as usize].push(clause_id);
        self.clauses.push(clause);
    }

    /// Resolves a conflict up to the first UIP. The asserting literal comes first in the result.
    fn analyze_conflict(&mut self, conflict: &[u32], conflict_level: u32) -> Vec<u32> {
        // The first item is a placeholder for the asserting literal.
        let mut learned = vec![0];
        // The marked variables of the conflict's level that are not resolved yet. The last one is the UIP.
        let mut unresolved_count = 0;
        let mut clause = conflict.to_vec();
        let mut index = self.trail.len();
        loop {
            for &literal in &clause {
                let variable = variable_of(literal);
                self.in_conflict[variable] = true;
                // A literal of level 0 is false for good, so the learned clause does not need it.
                if self.marked[variable] || self.level[variable] == 0 {
                    continue;
                }
                self.marked[variable] = true;
                self.bump_activity(variable);
                if self.level[variable] == conflict_level {
                    unresolved_count += 1;
                } else {
                    learned.push(literal);
                }
            }
            let literal = loop {
                index -= 1;
                if self.marked[variable_of(self.trail[index])] {
                    break self.trail[index];
                }
            };
            unresolved_count -= 1;
            if unresolved_count == 0 {
                learned[0] = literal ^ 1;
                break;
            }
            let reason = self.reason[variable_of(literal)];
            clause.clear();
            clause.extend(self.clauses[reason as usize].iter().filter(|&&other| other != literal));
            self.marked[variable_of(literal)] = false;
        }
        for &literal in &learned {
            self.marked[variable_of(literal)] = false;
        }
        self.activity_increment *= 1.0 / ACTIVITY_DECAY;
        if self.activity_increment > 1e100 {
            self.rescale_activities();
        }
        learned
    }

    fn bump_activity(&mut self, variable: usize) {
        self.activity[variable] += self.activity_increment;
        self.is_queued[variable] = false;
    }

    fn rescale_activities(&mut self) {
        self.activity.iter_mut().for_each(|activity| *activity *= 1e-100);
        self.activity_increment *= 1e-100;
    }

    /// Returns the length of the trail prefix that has not changed since the previous call.
    ///
    /// The caller must undo whatever it has derived from the literals beyond it.
    pub fn take_stable_trail_length(&mut self) -> usize {
        std::mem::replace(&mut self.min_trail_length, usize::MAX).min(self.trail.len())
    }

    pub fn backtrack_to(&mut self, level: usize) {
        if let Some(&begin) = self.level_starts.get(level) {
            for index in begin..self.trail.len() {
                let variable = variable_of(self.trail[index]);
                self.value[variable] = UNASSIGNED;
                self.reason[variable] = NONE;
                self.enqueue(variable as u32);
            }
            self.trail.truncate(begin);
            self.level_starts.truncate(level);
            self.propagated_count = self.propagated_count.min(begin);
            self.min_trail_length = self.min_trail_length.min(begin);
        }
    }
}
