//! Finds out whether it can matter that states do not record which containers are one object.
//!
//! After each run of a method, the codec reports three kinds of facts about sites, which hold for the whole
//! search:
//!
//! ```text
//! self.queue.append(job); self.index[1] = job    queue[*] and index[*] share a container
//! self.current = self.queue.pop()                a container has moved from queue[*] to current
//! self.current["done"] = True                    a container at current was changed in place
//! ```
//!
//! Copies behave like one shared container until one of them is changed. So there is a *conflict* only if a
//! site is changed in place, and a shared container can get there by moves. The facts are not tied to
//! states, so a conflict is necessary for a wrong result, but not sufficient.
//!
//! The same analysis finds changes to a container that something outside the state refers to; see `Mark`.

use dscheck_util::hashing::{FastMap, FastSet};
use pyo3::prelude::*;
use pyo3::types::PyString;
use pyo3::{PyTraverseError, PyVisit};

use super::globals::Globals;

pub type Site = u32;

/// Keys beyond this number share the site `[*]`, so that keys from a long log do not fill the memory.
const MAX_NAMED_CHILDREN: u32 = 32;

/// How a container is reached from its parent.
#[derive(Clone, Copy)]
pub enum Step<'a, 'py> {
    Any,
    Key(&'a Bound<'py, PyAny>),
    Field(&'a Bound<'py, PyString>),
    Position(usize),
}

/// A reason why a change to a container would be visible elsewhere in Python.
#[derive(Clone, Copy)]
pub enum Mark {
    /// Two sites hold it.
    Shared,
    /// It is a global; see `globals`.
    Global,
    /// It is inside a record that may have cached a result.
    Cached,
}

const MARK_NAMES: [&str; 3] = ["shared", "global", "cached"];

/// The two sites at which a container was shared, or twice the site that has got another mark.
type Origin = (Site, Site);

#[derive(Default)]
struct Facts {
    /// Such as `Server.log[*]`.
    name: String,
    any_child: Option<Site>,
    named_children: u32,
    children: Vec<Site>,
    is_changed: bool,
    /// By `Mark`, if a container with that mark can be here.
    origins: [Option<Origin>; MARK_NAMES.len()],
    moves_to: Vec<Site>,
}

#[pyclass(module = "dscheck._engine")]
#[derive(Default)]
pub struct Sharing {
    sites: Vec<Facts>,
    roots: FastMap<String, Site>,
    /// By the parent and the hash of a key, field or position.
    children: FastMap<(Site, isize), Site>,
    moves: FastSet<(Site, Site)>,
    /// By `Mark`: the first site that has it, and is changed.
    conflicts: [Option<Site>; MARK_NAMES.len()],
    pub globals: Globals,
    #[pyo3(get)]
    is_used: bool,
    /// Whether it ignores where runs leave their containers.
    #[pyo3(get, set)]
    pub is_paused: bool,
}

impl Sharing {
    fn add_site(&mut self, name: String) -> Site {
        self.sites.push(Facts { name, ..Facts::default() });
        self.sites.len() as Site - 1
    }

    /// What is inside a container has its marks.
    fn add_child(&mut self, parent: Site, suffix: &str) -> Site {
        let site = self.add_site(self.sites[parent as usize].name.clone() + suffix);
        self.facts(site).origins = self.facts(parent).origins;
        self.facts(parent).children.push(site);
        site
    }

    fn facts(&mut self, site: Site) -> &mut Facts {
        &mut self.sites[site as usize]
    }

    pub fn child(&mut self, parent: Site, step: Step) -> PyResult<Site> {
        let hash = match step {
            Step::Key(key) if key.is_exact_instance_of::<PyString>() => key.hash()?,
            Step::Field(name) => name.hash()?,
            Step::Position(position) => position as isize,
            Step::Key(_) | Step::Any => return Ok(self.any_child(parent)),
        };
        if let Some(&site) = self.children.get(&(parent, hash)) {
            return Ok(site);
        }
        if self.facts(parent).named_children == MAX_NAMED_CHILDREN {
            return Ok(self.any_child(parent));
        }
        let suffix = match step {
            Step::Key(key) => format!("[{}]", key.repr()?),
            Step::Field(name) => format!(".{name}"),
            _ => format!("[{hash}]"),
        };
        self.facts(parent).named_children += 1;
        let site = self.add_child(parent, &suffix);
        self.children.insert((parent, hash), site);
        Ok(site)
    }

    fn any_child(&mut self, parent: Site) -> Site {
        if let Some(site) = self.facts(parent).any_child {
            return site;
        }
        let site = self.add_child(parent, "[*]");
        self.facts(parent).any_child = Some(site);
        site
    }

    pub fn note_shared(&mut self, first: Site, second: Site) {
        self.is_used = true;
        self.spread(first, Mark::Shared as usize, (first, second));
        self.note_move(first, second);
        self.note_move(second, first);
    }

    pub fn note_mark(&mut self, site: Site, mark: Mark) {
        self.spread(site, mark as usize, (site, site));
    }

    pub fn note_move(&mut self, from: Site, to: Site) {
        if from != to && self.moves.insert((from, to)) {
            self.facts(from).moves_to.push(to);
            for (mark, origin) in self.facts(from).origins.into_iter().enumerate() {
                origin.inspect(|&origin| self.spread(to, mark, origin));
            }
        }
    }

    /// Marks a site, and all that are inside it, or to which containers move from it.
    fn spread(&mut self, start: Site, mark: usize, origin: Origin) {
        if self.facts(start).origins[mark].is_some() {
            return;
        }
        let mut pending = vec![start];
        while let Some(site) = pending.pop() {
            let facts = &mut self.sites[site as usize];
            if facts.origins[mark].is_none() {
                facts.origins[mark] = Some(origin);
                pending.extend(facts.moves_to.iter().chain(&facts.children));
                self.conflicts[mark] = self.conflicts[mark].or(facts.is_changed.then_some(site));
            }
        }
    }
}

#[pymethods]
impl Sharing {
    #[new]
    fn new() -> Sharing {
        Sharing::default()
    }

    fn end_setup(&mut self) {
        self.globals.compares_runs = true;
    }

    fn add_global(&mut self, name: &str) -> Site {
        let site = self.root(name);
        self.note_mark(site, Mark::Global);
        site
    }

    fn list_globals(&mut self, sites: FastMap<usize, Site>) {
        self.globals.listed = sites;
    }

    fn has_moves(&self, site: Site) -> bool {
        !self.sites[site as usize].moves_to.is_empty()
    }

    fn count_facts(&self) -> usize {
        let count = |facts: &Facts| usize::from(facts.is_changed) + facts.origins.iter().flatten().count();
        self.moves.len() + self.sites.iter().map(count).sum::<usize>()
    }

    fn add_tuple(&mut self, items: Vec<Site>) -> Site {
        let site = self.add_site(String::new());
        self.children.extend((0..).zip(items).map(|(position, item)| ((site, position), item)));
        site
    }

    /// Returns the site of a variable.
    fn root(&mut self, name: &str) -> Site {
        if let Some(&site) = self.roots.get(name) {
            return site;
        }
        let site = self.add_site(name.to_owned());
        self.roots.insert(name.to_owned(), site);
        site
    }

    /// Returns the site of a dict's entry, or with `None` that of a list's items.
    fn entry(&mut self, parent: Site, key: Bound<PyAny>) -> PyResult<Site> {
        self.child(parent, Step::Key(&key))
    }

    pub fn note_changed(&mut self, site: Site) {
        if !std::mem::replace(&mut self.facts(site).is_changed, true) {
            for (conflict, origin) in self.conflicts.iter_mut().zip(self.sites[site as usize].origins) {
                *conflict = conflict.or(origin.and(Some(site)));
            }
        }
    }

    pub fn may_be_shared(&self, site: Site) -> bool {
        self.sites[site as usize].origins[Mark::Shared as usize].is_some()
    }

    #[getter]
    fn conflicts(&self) -> Vec<(&str, &str, &str, &str)> {
        let name = |site: Site| self.sites[site as usize].name.as_str();
        let describe = |(mark, changed): (usize, &Option<Site>)| {
            let (first, second) = self.sites[(*changed)? as usize].origins[mark]?;
            Some((MARK_NAMES[mark], name(first), name(second), name((*changed)?)))
        };
        self.conflicts.iter().enumerate().filter_map(describe).collect()
    }

    fn __traverse__(&self, visit: PyVisit) -> Result<(), PyTraverseError> {
        self.globals.traverse(&visit)
    }

    fn __clear__(&mut self) {
        self.globals = Globals::default();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_conflict_needs_a_path_of_moves_in_any_order_of_the_facts() {
        for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
            let mut sharing = Sharing::default();
            let [queue, index, current, draft] =
                ["queue", "index", "current", "draft"].map(|name| sharing.root(name));
            // A container that is changed before it is shared is no conflict.
            sharing.note_changed(draft);
            sharing.note_move(draft, queue);
            for fact in order {
                assert!(sharing.conflicts().is_empty());
                match fact {
                    0 => sharing.note_shared(queue, index),
                    1 => sharing.note_move(queue, current),
                    _ => sharing.note_changed(current),
                }
            }
            assert_eq!(sharing.conflicts(), [("shared", "queue", "index", "current")]);
        }
    }
}
