//! Searches for the bugs that need an old message.
//!
//! A message in flight changes no variable, so in the main corpus, cheaper paths without it own all features.
//! A *side search* therefore has a corpus of its own. Its walks begin with its *root*, the cheapest known path
//! that sends one message, and then hold that message.
//!
//! Only the messages of a *suspect* are held: a handler for which a walk has found a revival. Among the
//! messages that usually have the same effect, such as the same reply in other terms or between other nodes,
//! one stands for all.
//!
//! Like the corpus, all this changes only between generations.

use std::collections::BTreeMap;

use dscheck_util::hashing::{FastMap, hash};
use dscheck_util::random::Random;
use serde::{Deserialize, Serialize};

use super::corpus::{Corpus, cost_of};
use super::feature_cache::Cost;
use super::path::{Path, WalkStep};
use super::revivals::{Columns, Message, Revival};
use super::scheduler::draw_weighted;
use crate::expand::Change;
use crate::rules::RuleSet;

/// Each revival so far gives the side searches this share of the walks, up to `MAX_SHARE`. So they do not
/// double the time for any other bug.
const SHARE_PER_REVIVAL: f64 = 1.0 / 32.0;
const MAX_SHARE: f64 = 7.0 / 16.0;
const MAX_SEARCHES_PER_SUSPECT: usize = 6;
/// The weight of a revival of a repetition, if the first copies of its handler's messages are held as well.
const REPETITION_WEIGHT: f64 = 0.25;
/// A message is not held until its usual effect has this lead.
const MIN_LEAD: u32 = 2;

/// A hash of the values that a delivery gives to variables. Nodes have no names in it.
type EffectId = u64;

/// The handler of a message, and whether that message is a repetition.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
struct Suspect {
    method: u32,
    is_repetition: bool,
}

impl Suspect {
    fn of(rules: &RuleSet, message: Message) -> Suspect {
        let method = rules.descriptions.signature(message.tree).method;
        Suspect { method, is_repetition: message.is_repetition }
    }
}

/// A path whose last step sends a message.
#[derive(Clone, Serialize, Deserialize)]
pub struct Root {
    pub message: Message,
    pub path: Path,
    cost: Cost,
    /// How often the path takes the method of its first step, which usually starts a term or a ballot. A
    /// message of a later round leaves fewer rounds in which it can become outdated.
    rounds: u32,
}

impl Root {
    fn new(rules: &RuleSet, message: Message, path: Path, cost: Cost) -> Root {
        let method_of = |step: &WalkStep| rules.descriptions.signature(step.tree).method;
        let rounds = path.steps.iter().filter(|step| method_of(step) == method_of(&path.steps[0])).count();
        Root { message, path, cost, rounds: rounds as u32 }
    }

    fn weight(&self) -> f64 {
        1.0 / (f64::from(self.rounds) * f64::from(self.rounds))
    }
}

#[derive(Serialize, Deserialize)]
struct Delivery {
    tree: u32,
    effect: EffectId,
}

/// What a walk of the main search adds to the choice of side searches.
#[derive(Default, Serialize, Deserialize)]
pub struct Clues {
    pub walk: u64,
    pub revivals: Vec<Revival>,
    /// The roots that are cheaper than the known ones.
    roots: Vec<Root>,
    /// The deliveries to suspects.
    deliveries: Vec<Delivery>,
}

#[derive(Clone, Serialize, Deserialize)]
pub struct SideSearch {
    pub root: Root,
    pub corpus: Corpus,
    /// The number of its walks so far.
    pub walks: u64,
    suspect: Suspect,
    effect: EffectId,
    /// Its share of the walks of all side searches is in proportion to this.
    weight: f64,
}

/// The effect that a message has in most deliveries, by Boyer and Moore's majority vote.
#[derive(Clone, Default)]
struct UsualEffect {
    id: EffectId,
    lead: u32,
}

impl UsualEffect {
    fn add(&mut self, id: EffectId) {
        if self.lead == 0 {
            self.id = id;
        }
        if self.id == id {
            self.lead += 1;
        } else {
            self.lead -= 1;
        }
    }
}

/// The workers of a cluster choose no searches, and so do not need the last two fields.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct SideSearches {
    pub all: Vec<SideSearch>,
    /// The number of revivals of each suspect.
    revivals: BTreeMap<Suspect, u32>,
    /// By method: the columns that its revivals change.
    columns: Vec<Columns>,
    /// The cost of the root of each message.
    costs: FastMap<Message, Cost>,
    #[serde(skip)]
    roots: BTreeMap<Message, Root>,
    /// By the tree of a delivery.
    #[serde(skip)]
    effects: FastMap<u32, UsualEffect>,
}

impl SideSearches {
    /// Returns the roots and deliveries on a path, except in its first `known_steps`. `changes` has those of
    /// each step.
    pub fn examine<'a>(
        &self,
        rules: &RuleSet,
        (walk, path): (u64, &Path),
        changes: impl Iterator<Item = &'a [Change]>,
        known_steps: usize,
    ) -> Clues {
        let (mut clues, mut cost) = (Clues { walk, ..Clues::default() }, Cost::MIN);
        if self.revivals.is_empty() {
            return clues;
        }
        for ((depth, step), changes) in (1..).zip(&path.steps).zip(changes) {
            cost = cost.saturating_add(cost_of(rules.descriptions.signature(step.tree)));
            if depth <= known_steps {
                continue;
            }
            for message in Message::list_sent(rules, &path.steps[..depth], changes) {
                if self.revivals.contains_key(&Suspect::of(rules, message)) && self.is_cheaper(message, cost)
                {
                    clues.roots.push(Root::new(rules, message, path.prefix(depth), cost));
                }
            }
            if let Some(effect) = self.identify_effect(rules, step.tree, changes) {
                clues.deliveries.push(Delivery { tree: step.tree, effect });
            }
        }
        clues
    }

    /// Returns the effect of a step, if it changes only columns that the revivals of its method change.
    fn identify_effect(&self, rules: &RuleSet, tree: u32, changes: &[Change]) -> Option<EffectId> {
        let method = rules.descriptions.signature(tree).method;
        let columns = *self.columns.get(method as usize)?;
        let mut effect: EffectId = 0;
        for change in changes {
            let Some(variable) = rules.variables.get(change.slot) else { continue };
            if columns & 1 << variable.column == 0 {
                return None;
            }
            effect = effect.wrapping_add(hash(!variable.digest(change.after).exact ^ variable.column as u64));
        }
        (effect != 0).then_some(effect)
    }

    fn is_cheaper(&self, message: Message, cost: Cost) -> bool {
        self.costs.get(&message).is_none_or(|&known| cost < known)
    }

    pub fn add(&mut self, rules: &RuleSet, clues: Clues) {
        for Revival { message, columns } in clues.revivals {
            let suspect = Suspect::of(rules, message);
            *self.revivals.entry(suspect).or_default() += 1;
            let method = suspect.method as usize;
            self.columns.resize(self.columns.len().max(method + 1), 0);
            self.columns[method] |= columns;
        }
        for root in clues.roots {
            if self.is_cheaper(root.message, root.cost) {
                self.costs.insert(root.message, root.cost);
                self.roots.insert(root.message, root);
            }
        }
        for Delivery { tree, effect } in clues.deliveries {
            self.effects.entry(tree).or_default().add(effect);
        }
    }

    /// Selects the best roots of each suspect, one for each effect. A search goes on unless its effect has a
    /// cheaper root now, or is no longer selected. Returns the new position of each earlier search.
    pub fn update(&mut self, rules: &RuleSet) -> Vec<Option<usize>> {
        let mut roots: Vec<&Root> = self.roots.values().collect();
        roots.sort_by_key(|root| i64::from(root.rounds) << Cost::BITS | i64::from(root.cost));
        let mut earlier: Vec<(usize, SideSearch)> = self.all.drain(..).enumerate().collect();
        let mut new_positions = vec![None; earlier.len()];
        for root in roots {
            let usual = self.effects.get(&root.message.tree).filter(|usual| usual.lead >= MIN_LEAD);
            let Some(&UsualEffect { id: effect, .. }) = usual else { continue };
            let suspect = Suspect::of(rules, root.message);
            let mut siblings = self.all.iter().filter(|search| search.suspect == suspect);
            let is_full = siblings.clone().count() >= MAX_SEARCHES_PER_SUSPECT;
            if is_full || siblings.any(|search| search.effect == effect) {
                continue;
            }
            let continued = earlier.iter().position(|(_, search)| {
                search.suspect == suspect && search.effect == effect && search.root.cost <= root.cost
            });
            self.all.push(match continued.map(|position| earlier.swap_remove(position)) {
                Some((old_position, search)) => {
                    new_positions[old_position] = Some(self.all.len());
                    search
                }
                None => {
                    let (root, corpus) = (root.clone(), Corpus::default());
                    SideSearch { root, corpus, walks: 0, suspect, effect, weight: 0.0 }
                }
            });
        }
        self.weigh();
        new_positions
    }

    /// Divides the revivals of each suspect among its searches.
    fn weigh(&mut self) {
        for (&suspect, &revivals) in &self.revivals {
            let mut weight = f64::from(revivals);
            let first_copy = Suspect { is_repetition: false, ..suspect };
            if suspect.is_repetition && self.revivals.contains_key(&first_copy) {
                weight *= REPETITION_WEIGHT;
            }
            let searches: Vec<_> = self.all.iter_mut().filter(|search| search.suspect == suspect).collect();
            let total: f64 = searches.iter().map(|search| search.root.weight()).sum();
            for search in searches {
                search.weight = weight * search.root.weight() / total;
            }
        }
    }

    /// Returns the position of the search that gets the next walk; `None` for the main search.
    pub fn draw(&self, random: &mut Random) -> Option<usize> {
        let share = MAX_SHARE.min(SHARE_PER_REVIVAL * f64::from(self.revivals.values().sum::<u32>()));
        if self.all.is_empty() || random.fraction() >= share {
            return None;
        }
        Some(draw_weighted(random.fraction(), self.all.iter().map(|search| search.weight)))
    }
}
