//! The liveness properties that Python passes to the engine.
//!
//! A property has a fixed form, such as `@leads_to`, or is a temporal formula, which Python has translated
//! into automata. Each proposition of a formula is one bit of a mask. For "always, a request implies
//! eventually a reply":
//!
//! ```text
//! predicates   [(0b01, the tree of "request"), (0b10, the tree of "reply")]
//! violations   accepts the runs with a request that no reply follows
//! witnesses    accepts the runs that meet the premise: those with a request
//! ```

use dscheck_model::liveness::{Automaton, Property, Transition};
use dscheck_model::search::LivenessProperty;
use dscheck_util::budget::Budget;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;

#[derive(FromPyObject)]
pub enum Question {
    /// The tree and the decorator's name of a fixed form.
    Fixed(u32, #[pyo3(from_py_with = parse_property)] Property),
    Formula(FormulaQuestion),
}

fn parse_property(name: &Bound<'_, PyAny>) -> PyResult<Property> {
    let name: String = name.extract()?;
    Property::from_name(&name).ok_or_else(|| PyValueError::new_err(format!("there is no property {name:?}")))
}

impl Question {
    pub fn into_walk_property(self) -> LivenessProperty {
        match self {
            Question::Fixed(tree, kind) => LivenessProperty::Fixed { tree, kind },
            Question::Formula(FormulaQuestion { violations, predicates, .. }) => {
                LivenessProperty::Formula { automaton: to_automaton(&violations), predicates }
            }
        }
    }

    /// Returns the trees of its predicates.
    pub fn trees(&self) -> Vec<u32> {
        match self {
            Question::Fixed(tree, _) => vec![*tree],
            Question::Formula(formula) => formula.trees().collect(),
        }
    }
}

/// An automaton: the transitions from each of its states. Each is (the propositions that must be true, those
/// that must be false, the target state, the eventualities that it postpones). All but the target are bit
/// masks.
pub type TransitionTable = Vec<Vec<(u64, u64, u32, u32)>>;

/// The attributes of Python's `FormulaQuestion`.
#[derive(FromPyObject)]
pub struct FormulaQuestion {
    /// The automaton of the runs that violate the formula.
    pub violations: TransitionTable,
    /// The automaton of the runs that meet its premise. `None` if it has no premise and no bound cut the
    /// search.
    pub witnesses: Option<TransitionTable>,
    /// Whether a finite path that meets the premise counts as a witness. It does for a safety formula, whose
    /// violations show on finite paths. It also does without a bound, since every path then extends to a fair
    /// run.
    pub is_trigger_enough: bool,
    /// The proposition and the tree of each state predicate.
    pub predicates: Vec<(u64, u32)>,
    /// For each tree, the propositions that hold in a state in which that action is enabled.
    pub enabled: Vec<u64>,
    /// For each tree, the propositions that hold if the next step takes that action.
    pub taken: Vec<u64>,
}

impl FormulaQuestion {
    pub fn trees(&self) -> impl Iterator<Item = u32> {
        self.predicates.iter().map(|&(_, tree)| tree)
    }
}

#[pyfunction]
pub fn accepts_only_by_prefixes(automaton: TransitionTable) -> bool {
    let unlimited = Budget::new(None, None, &|| false);
    to_automaton(&automaton).accepts_only_by_prefixes(&unlimited).unwrap_or(false)
}

pub fn to_automaton(table: &TransitionTable) -> Automaton {
    let to_transition =
        |&(required, forbidden, target, postponed)| Transition { required, forbidden, target, postponed };
    Automaton { transitions: table.iter().map(|row| row.iter().map(to_transition).collect()).collect() }
}
