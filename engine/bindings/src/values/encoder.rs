//! Freezes an object: computes its *key*, and the instructions that build it again.
//!
//! A key is a byte string that identifies a value by type and content. So `1`, `True` and `1.0` have
//! different keys, although Python calls them equal. Each part is a tag and a number, and then its content:
//!
//! ```text
//! [7, "ab"]    Object <list> 2   Int 7   Str 2 a b
//! ```
//!
//! Classes and nodes appear by their addresses, so a key is valid only in one process, and only while its
//! value is alive. The members of a set are sorted by their keys. The entries of a dict are not.
//!
//! A container that occurs twice is usually encoded twice. But from the first cycle on, and from the first
//! object of a class that `keeps_sharing`, the second occurrence is a reference to the first. References
//! depend on the order of the traversal, so parts with containers are then sorted before they are encoded.

use std::cell::RefCell;
use std::mem::take;
use std::ops::Range;

use dscheck_util::hashing::{FastMap, FastSet};
use dscheck_util::varint::write_varint;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyDict, PyFloat, PyFrozenSet, PyInt, PySet, PyString, PyTuple};
use pyo3::{PyTraverseError, PyVisit, intern};
use smallvec::SmallVec;

use super::InvalidValue;
use super::classes::{Class, Kind, hooks};
use super::heap::Holders;
use super::packed::{Instruction, Packed};
use super::sharing::{Sharing, Site, Step};

const MAX_DEPTH: usize = 100;

/// The limit for one value. A list that holds another one twice doubles in size with each level.
const MAX_CONTAINERS: usize = 1_000_000;

const RECENT_BITS: u32 = 12;
/// Such a short key has fewer than half of `MAX_DEPTH` levels.
const MAX_CACHED_KEY: usize = 256;

#[derive(Clone, Copy)]
enum Tag {
    Address,
    Int,
    LargeInt,
    Float,
    Str,
    Bytes,
    Leaf,
    Object,
    Reference,
    Enclosing,
}

thread_local! {
    /// The addresses that `take_encountered` returns.
    static ENCOUNTERED: RefCell<FastSet<usize>> = RefCell::default();
}

/// A container whose children are being encoded.
struct Open {
    address: usize,
    /// The positions of the instructions that refer back to it.
    references: Vec<usize>,
}

/// The whole object that is encoded, and the children of its open parts.
struct Stack<'a, 'py> {
    root: &'a Bound<'py, PyAny>,
    children: Vec<Bound<'py, PyAny>>,
}

/// Some children of an object, which are on the stack from `first` on.
struct Children {
    class: &'static Class,
    first: usize,
    positions: Range<usize>,
    depth: usize,
}

/// Where to report the containers of the object that is frozen.
pub struct Observer<'a> {
    pub sharing: &'a mut Sharing,
    pub holders: &'a mut Holders,
}

/// Its buffers are reused from one object to the next.
#[derive(Default)]
pub struct Encoder {
    pub key: Vec<u8>,
    instructions: Vec<Instruction>,
    /// Whether the object has a dict, other than an OrderedDict, with several keys.
    has_order: bool,
    /// As in `Packed`.
    has_objects: bool,
    /// Whether the entries of such dicts are sorted in the key.
    pub ignores_order: bool,
    /// Whether the part at hand is the identity of a leaf, whose own leaves are identified by address.
    is_in_leaf: bool,
    /// Whether the encoding of a part ends at its first container, since it is only to find out if it has one.
    is_probing: bool,
    /// Whether the object will not be stored, so that `ENCOUNTERED` gets nothing from it.
    is_listing: bool,
    /// Whether all containers that occur twice are to stay one object.
    keeps_sharing: bool,
    /// Once a container that occurs twice is to stay one object: the number of each, by its address.
    numbers: Option<FastMap<usize, u32>>,
    open: Vec<Open>,
    /// The containers so far, each after its children.
    containers: Vec<Py<PyAny>>,
    /// The containers that were encoded as references.
    repeated: Vec<Py<PyAny>>,
    /// A direct-mapped cache of the keys of immutable tuples and records. It is empty if it is not used.
    recent: Vec<Option<(Py<PyAny>, Vec<u8>)>>,
}

/// Returns how the child at `position` is reached.
pub fn step_to<'a, 'py>(
    py: Python<'py>,
    class: &'a Class,
    children: &'a [Bound<'py, PyAny>],
    position: usize,
) -> Step<'a, 'py> {
    if let Some((name, _)) = class.fields.get(position) {
        return Step::Field(name.bind(py));
    }
    match class.first_key() {
        Some(first) if position > first && (position - first) % 2 == 1 => Step::Key(&children[position - 1]),
        None if class.kind == Kind::Tuple => Step::Position(position),
        _ => Step::Any,
    }
}

impl Encoder {
    pub fn new(keeps_sharing: bool) -> Encoder {
        Encoder { keeps_sharing, ..Encoder::default() }
    }

    /// Returns an encoder for many objects with common parts.
    pub fn with_cache() -> Encoder {
        Encoder { recent: (0..1 << RECENT_BITS).map(|_| None).collect(), ..Encoder::default() }
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        self.recent.iter().flatten().try_for_each(|(object, _)| visit.call(object))
    }

    /// Computes the key of an object. Returns whether a state cannot hold the object itself, because it has a
    /// container or a proxy.
    pub fn encode(
        &mut self,
        object: &Bound<PyAny>,
        observed: Option<(&mut Observer, Site)>,
    ) -> PyResult<bool> {
        self.key.clear();
        self.instructions.clear();
        self.containers.clear();
        self.repeated.clear();
        self.open.clear();
        self.numbers = self.keeps_sharing.then(FastMap::default);
        (self.has_order, self.has_objects, self.is_in_leaf, self.is_probing) = Default::default();
        if self.append_scalar(object)? {
            return Ok(false);
        }
        self.append(object, observed, &mut Stack { root: object, children: Vec::new() }, 0)
    }

    /// Returns whether the last object has no parts, like a number or a node.
    pub fn is_scalar(&self) -> bool {
        self.key[0] < Tag::Leaf as u8
    }

    /// Returns the value that a state stores for the last object, if `encode` has returned true.
    pub fn pack<'py>(&mut self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let (key, instructions) = (self.key.as_slice().into(), self.instructions.drain(..).collect());
        let packed = Packed::new(key, instructions, self.has_order, self.has_objects);
        if self.containers.is_empty() && !self.has_objects {
            return packed.thaw(py); // its proxies stood for immutable objects
        }
        Ok(Bound::new(py, packed)?.into_any())
    }

    /// Returns the value that a state stores for an object.
    pub fn freeze<'py>(
        &mut self,
        object: &Bound<'py, PyAny>,
        observed: Option<(&mut Observer, Site)>,
    ) -> PyResult<Bound<'py, PyAny>> {
        if self.encode(object, observed)? { self.pack(object.py()) } else { Ok(object.clone()) }
    }

    fn start(&mut self, tag: Tag, number: u64) {
        self.key.push(tag as u8);
        write_varint(&mut self.key, number);
    }

    fn append_bytes(&mut self, tag: Tag, bytes: &[u8]) {
        self.start(tag, bytes.len() as u64);
        self.key.extend_from_slice(bytes);
    }

    /// Appends the key of a number, a string or the like. Returns false for any other object.
    fn append_scalar(&mut self, object: &Bound<PyAny>) -> PyResult<bool> {
        let py = object.py();
        if let Ok(text) = object.cast_exact::<PyString>() {
            if let Ok(text) = text.to_str() {
                self.append_bytes(Tag::Str, text.as_bytes());
            } else {
                let bytes = text.call_method1(intern!(py, "encode"), ("utf-8", "surrogatepass"))?;
                self.append_bytes(Tag::Str, bytes.cast::<PyBytes>()?.as_bytes());
            }
        } else if object.is_exact_instance_of::<PyInt>() {
            if let Ok(number) = object.extract::<i64>() {
                self.start(Tag::Int, ((number << 1) ^ (number >> 63)) as u64);
            } else {
                let digits = object.call_method1(intern!(py, "__format__"), ("x",))?;
                self.append_bytes(Tag::LargeInt, digits.cast::<PyString>()?.to_str()?.as_bytes());
            }
        } else if object.is_none() || object.is_exact_instance_of::<PyBool>() {
            self.start(Tag::Address, object.as_ptr() as u64);
        } else if let Ok(number) = object.cast_exact::<PyFloat>() {
            let number = if number.value().is_nan() { f64::NAN } else { number.value() };
            self.start(Tag::Float, number.to_bits());
        } else if let Ok(bytes) = object.cast_exact::<PyBytes>() {
            self.append_bytes(Tag::Bytes, bytes.as_bytes());
        } else {
            return Ok(false);
        }
        Ok(true)
    }

    /// Appends an object that is no scalar, and returns the same as `encode`.
    fn append<'py>(
        &mut self,
        object: &Bound<'py, PyAny>,
        observed: Option<(&mut Observer, Site)>,
        stack: &mut Stack<'_, 'py>,
        depth: usize,
    ) -> PyResult<bool> {
        let line = (object.as_ptr() as u64).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (u64::BITS - RECENT_BITS);
        let line = Some(line as usize)
            .filter(|&line| line < self.recent.len() && depth < MAX_DEPTH / 2 && !self.is_in_leaf);
        if let Some((_, key)) =
            line.and_then(|line| self.recent[line].as_ref()).filter(|(known, _)| known.is(object))
        {
            self.key.extend_from_slice(key);
            self.instructions.push(Instruction::Keep(object.clone().unbind()));
            return Ok(false);
        }
        let (py, class, start) = (object.py(), Class::of(object)?, self.key.len());
        match class.kind {
            Kind::Leaf if !self.is_in_leaf => {
                let (identity, length) =
                    (hooks()?.identify_leaf.bind(py).call1((object,))?, self.instructions.len());
                self.start(Tag::Leaf, 0);
                self.is_in_leaf = true;
                self.append(&identity, None, stack, 0)?;
                self.is_in_leaf = false;
                self.instructions.truncate(length);
            }
            Kind::Identity | Kind::Leaf => self.start(Tag::Address, object.as_ptr() as u64),
            Kind::Singleton => {
                self.note_encountered(object.as_ptr() as usize);
                self.start(Tag::Address, object.as_ptr() as u64);
                self.instructions.push(Instruction::Keep(object.clone().unbind()));
                self.has_objects |= !class.has_identity;
                return Ok(!class.has_identity);
            }
            Kind::Proxy => {
                let (identity, content) = hooks()?.resolve_proxy.bind(py).call1((object,))?.extract()?;
                match Class::of(&content)? {
                    class if class.is_mutable() => {
                        self.append_compound(&identity, &content, class, observed, stack, depth)?
                    }
                    _ => self.append(&content, None, stack, depth)?,
                };
                return Ok(true);
            }
            _ => {
                let is_mutable = self.append_compound(object, object, class, observed, stack, depth)?;
                if let Some(line) = line.filter(|_| !is_mutable && self.key.len() - start <= MAX_CACHED_KEY) {
                    let mut key = self.recent[line].take().map(|(_, key)| key).unwrap_or_default();
                    key.clear();
                    key.extend_from_slice(&self.key[start..]);
                    self.recent[line] = Some((object.clone().unbind(), key));
                }
                return Ok(is_mutable);
            }
        }
        self.instructions.push(Instruction::Keep(object.clone().unbind()));
        Ok(false)
    }

    /// Appends an object with children. `identity` is the object itself, or the proxy that stands for it.
    fn append_compound<'py>(
        &mut self,
        identity: &Bound<'py, PyAny>,
        object: &Bound<'py, PyAny>,
        class: &'static Class,
        mut observed: Option<(&mut Observer, Site)>,
        stack: &mut Stack<'_, 'py>,
        depth: usize,
    ) -> PyResult<bool> {
        if class.is_mutable() && (self.is_probing || !self.open(identity, class, &mut observed)) {
            return Ok(true);
        }
        self.check_limits(depth)?;
        let (first, length) = (stack.children.len(), self.instructions.len());
        stack.children.reserve(32);
        class.list_children(object, &mut stack.children)?;
        let count = stack.children.len() - first;
        self.start(Tag::Object, class.built.as_ptr() as u64);
        write_varint(&mut self.key, count as u64);
        self.instructions.push(Instruction::Build(class, count as u32));
        if class.is_weak {
            self.check_alive(&stack.children[first..])?;
        }

        let (from, stride) = self.find_unordered(class, count).unwrap_or((count, 0));
        let children = |positions| Children { class, first, positions, depth };
        let mut is_mutable = self.append_children(children(0..from), 0, &mut observed, stack)?;
        if from < count {
            is_mutable |= self.append_unordered(children(from..count), stride, &mut observed, stack)?;
        }
        if is_mutable && !self.is_probing {
            self.check_hashes(object, class, &stack.children[first..])?;
        }
        stack.children.truncate(first);

        if class.is_mutable() {
            self.close(identity, length, count);
        } else if !is_mutable {
            self.instructions.truncate(length);
            self.instructions.push(Instruction::Keep(object.clone().unbind()));
        } else if matches!(class.kind, Kind::FrozenRecord | Kind::Tuple)
            && !object.is_exact_instance_of::<PyTuple>()
        {
            self.note_encountered(class.built.as_ptr() as usize);
        }
        Ok(is_mutable || class.is_mutable())
    }

    /// Begins a container. Returns false if it has appended a reference to it instead.
    fn open(
        &mut self,
        container: &Bound<PyAny>,
        class: &'static Class,
        observed: &mut Option<(&mut Observer, Site)>,
    ) -> bool {
        let address = container.as_ptr() as usize;
        let number = self.numbers.as_ref().and_then(|numbers| numbers.get(&address)).copied();
        let level = self.open.iter().position(|open| open.address == address);
        if let Some((Observer { sharing, holders }, site)) = observed {
            if number.is_some() || level.is_some() {
                holders.note_repeated(container, *site, sharing);
            } else {
                holders.note_held(container, *site, sharing);
            }
            if class.has_identity {
                sharing.note_changed(*site); // a copy of it differs even without a change
            }
        }
        if class.keeps_sharing || level.is_some() {
            self.has_objects = true;
            self.numbers.get_or_insert_default();
        }
        if let Some(number) = number {
            self.start(Tag::Reference, number.into());
            self.instructions.push(Instruction::Repeat(number));
        } else if let Some(level) = level.filter(|_| !class.needs_children) {
            self.start(Tag::Enclosing, level as u64);
            self.open[level].references.push(self.instructions.len());
            self.instructions.push(Instruction::Enclosing(class, 0)); // `close` sets the number
        } else {
            if class.keeps_sharing || class.kind == Kind::Record {
                self.note_encountered(class.built.as_ptr() as usize);
            }
            self.open.push(Open { address, references: Vec::new() });
            return true;
        }
        self.repeated.push(container.clone().unbind());
        false
    }

    /// Ends a container, whose instruction is at `position`, and which has `count` children.
    fn close(&mut self, container: &Bound<PyAny>, position: usize, count: usize) {
        let Open { address, references } = self.open.pop().expect("each container is opened");
        let next = self.containers.len() as u32;
        let number = self.numbers.as_mut().map_or(next, |numbers| *numbers.entry(address).or_insert(next));
        if number != next {
            self.instructions[position] = Instruction::RepeatAfter(count as u32, number);
            self.start(Tag::Reference, number.into());
            return;
        }
        self.containers.push(container.clone().unbind());
        for reference in references {
            if let Instruction::Enclosing(_, referred) = &mut self.instructions[reference] {
                *referred = number;
            }
        }
    }

    fn note_encountered(&self, address: usize) {
        if !self.is_listing {
            ENCOUNTERED.with_borrow_mut(|addresses| addresses.insert(address));
        }
    }

    /// Appends some children, and returns whether one has a container. Unless `stride` is 0, it sorts them in
    /// groups of that size, as far as no reference can depend on their order.
    fn append_children<'py>(
        &mut self,
        Children { class, first, positions, depth }: Children,
        stride: usize,
        observed: &mut Option<(&mut Observer, Site)>,
        stack: &mut Stack<'_, 'py>,
    ) -> PyResult<bool> {
        let (mut starts, mut is_mutable) = (SmallVec::<usize, 8>::new(), false);
        for (index, position) in positions.enumerate() {
            if index.checked_rem(stride) == Some(0) {
                starts.push(self.key.len());
            }
            let child = stack.children[first + position].clone();
            if self.append_scalar(&child)? {
                self.instructions.push(Instruction::Keep(child.unbind()));
                continue;
            }
            let observed = match observed {
                Some((observer, site)) => {
                    let step = step_to(child.py(), class, &stack.children[first..], position);
                    let site = observer.sharing.child(*site, step)?;
                    Some((&mut **observer, site))
                }
                None => None,
            };
            is_mutable |= self.append(&child, observed, stack, depth + 1)?;
        }
        if !(is_mutable && self.numbers.is_some()) {
            self.sort_parts(&starts);
        }
        Ok(is_mutable)
    }

    /// Like `append_children`, for members, entries or attributes whose order is no part of the key.
    fn append_unordered<'py>(
        &mut self,
        children: Children,
        stride: usize,
        observed: &mut Option<(&mut Observer, Site)>,
        stack: &mut Stack<'_, 'py>,
    ) -> PyResult<bool> {
        let has_names = matches!(children.class.kind, Kind::Record | Kind::FrozenRecord);
        if self.is_probing || has_names || (stride == 2 && !self.keeps_sharing) {
            return self.append_children(children, stride, observed, stack);
        }
        // Most sets have no container. So the members are first appended on that assumption.
        let (key_length, length) = (self.key.len(), self.instructions.len());
        let (first, positions) = (children.first, children.positions.clone());
        let range = first + positions.start..first + positions.end;
        let (mut has_containers, mut keys) = (false, Vec::new());
        self.is_probing = true;
        if stride == 1 {
            has_containers = self.append_children(Children { positions, ..children }, 1, &mut None, stack)?;
        } else {
            for position in positions.step_by(stride) {
                let key = Children { positions: position..position + 1, ..children };
                has_containers |= self.append_children(key, 0, &mut None, stack)?;
                keys.push(self.key.split_off(key_length));
            }
        }
        self.is_probing = false;
        if stride == 1 && !has_containers {
            return Ok(false);
        }
        self.key.truncate(key_length);
        self.instructions.truncate(length);

        let listed = stack.children[range.clone()].to_vec();
        let mut order: Vec<usize> = (0..keys.len()).collect();
        if has_containers {
            let objects: Vec<_> = listed.iter().step_by(stride).collect();
            order = hooks()?.sort_objects.bind(stack.root.py()).call1((objects, stack.root))?.extract()?;
        } else {
            order.sort_by_key(|&index| &keys[index]);
        }
        let sorted = order.into_iter().flat_map(|index| &listed[index * stride..(index + 1) * stride]);
        stack.children.splice(range, sorted.cloned());
        self.append_children(children, stride, observed, stack)
    }

    /// Rejects a set or dict in which Python no longer finds a member or key. A thawed copy would find it.
    fn check_hashes(&self, object: &Bound<PyAny>, class: &Class, children: &[Bound<PyAny>]) -> PyResult<()> {
        let mut keys = None;
        for key in class.select_hashed(children) {
            let is_scalar = key.is_exact_instance_of::<PyString>() || key.is_exact_instance_of::<PyInt>();
            if is_scalar || !(self.has_objects || Class::of(key)?.is_mutable()) {
                continue;
            }
            let key = &copy_tuples(key)?;
            let is_found = match class.kind {
                Kind::Set => object.cast::<PySet>()?.contains(key)?,
                Kind::FrozenSet => object.cast::<PyFrozenSet>()?.contains(key)?,
                _ => {
                    let dict = object.cast::<PyDict>()?;
                    if keys.is_none() {
                        keys = Some(copy_keys(dict)?);
                    }
                    match keys.as_ref().and_then(Option::as_ref) {
                        Some(keys) => keys.contains(key)?,
                        None => dict.contains(key)?,
                    }
                }
            };
            if !is_found {
                return Err(InvalidValue::new_err(format!(
                    "the hash of a {} has changed while it is in a set or a key of a dict, so Python no longer \
                     finds it there; remove it before the change, and add it again afterwards",
                    key.get_type().name()?
                )));
            }
        }
        Ok(())
    }

    /// Rejects a weak reference unless the value is known to keep its referent alive.
    fn check_alive(&self, referents: &[Bound<PyAny>]) -> PyResult<()> {
        for referent in referents {
            let address = referent.as_ptr() as usize;
            let is_held = self.open.iter().any(|open| open.address == address)
                || self.numbers.as_ref().is_some_and(|numbers| numbers.contains_key(&address));
            if !is_held && Class::of(referent)?.is_mutable() {
                return Err(InvalidValue::new_err(
                    "a weak reference refers to an object that does not contain it, so the checker cannot know \
                     when that object is freed; store the object itself",
                ));
            }
        }
        Ok(())
    }

    fn check_limits(&self, depth: usize) -> PyResult<()> {
        if depth >= MAX_DEPTH && !self.is_in_leaf {
            return Err(InvalidValue::new_err(format!(
                "a value is nested more than {MAX_DEPTH} levels deep; write one flat list or tuple, \
                 such as (*xs, x) rather than (xs, x), and refer to other records by their keys"
            )));
        }
        if self.containers.len() >= MAX_CONTAINERS {
            return Err(InvalidValue::new_err(
                "a value has more than a million lists, sets, dicts and records; limit its size with require(...)",
            ));
        }
        Ok(())
    }

    /// If the order of an object's children is no part of its key: returns the position from which that is
    /// so, and how many children belong together.
    fn find_unordered(&mut self, class: &Class, count: usize) -> Option<(usize, usize)> {
        let (from, stride) = class.first_key().map_or((class.fields.len(), 1), |first| (first, 2));
        if count - from <= stride {
            return None;
        }
        match class.kind {
            Kind::Set | Kind::FrozenSet => Some((from, stride)),
            Kind::Record | Kind::FrozenRecord => (!class.keeps_sharing).then_some((from, stride)),
            Kind::Dict | Kind::DefaultDict => {
                self.has_order = true;
                self.ignores_order.then_some((from, stride))
            }
            _ => None,
        }
    }

    /// Sorts the last parts of the key, which begin at these offsets.
    fn sort_parts(&mut self, starts: &[usize]) {
        let Some(&first) = starts.first() else { return };
        let end = self.key.len();
        let ends = starts[1..].iter().copied().chain([end]);
        let mut parts: SmallVec<Range<usize>, 8> =
            starts.iter().zip(ends).map(|(&start, end)| start..end).collect();
        parts.sort_by_key(|part| &self.key[part.clone()]);
        parts.into_iter().for_each(|part| self.key.extend_from_within(part));
        self.key.drain(first..end);
    }
}

/// With `keeps_sharing`, a container that occurs twice in the object is thawed as one object.
#[pyfunction]
#[pyo3(signature = (object, /, *, keeps_sharing = false))]
pub fn freeze<'py>(object: &Bound<'py, PyAny>, keeps_sharing: bool) -> PyResult<Bound<'py, PyAny>> {
    Encoder::new(keeps_sharing).freeze(object, None)
}

/// In this key, a container that occurs twice differs from two equal ones.
#[pyfunction]
#[pyo3(signature = (object, /))]
pub fn encode_key<'py>(object: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyBytes>> {
    let mut encoder = Encoder::new(true);
    encoder.encode(object, None)?;
    Ok(PyBytes::new(object.py(), &encoder.key))
}

#[pyfunction]
#[pyo3(signature = (object, /))]
pub fn list_containers(object: &Bound<PyAny>) -> PyResult<Vec<Py<PyAny>>> {
    let mut encoder = Encoder { is_listing: true, ..Encoder::default() };
    encoder.encode(object, None)?;
    Ok(encoder.containers)
}

#[pyfunction]
#[pyo3(signature = (object, /))]
pub fn list_repeated(object: &Bound<PyAny>) -> PyResult<Vec<Py<PyAny>>> {
    let mut encoder = Encoder { is_listing: true, ..Encoder::default() };
    encoder.encode(object, None)?;
    Ok(encoder.repeated)
}

#[pyfunction]
pub fn take_encountered() -> Vec<usize> {
    ENCOUNTERED.with_borrow_mut(take).into_iter().collect()
}

/// Returns the keys of a dict as a set, with the hashes that they had on insertion. A lookup in the dict itself
/// tests identity before the hash, so it finds a changed key by chance. Returns None for a class with its own
/// `__iter__`, whose copy would call its methods and hash the keys again.
fn copy_keys<'py>(dict: &Bound<'py, PyDict>) -> PyResult<Option<Bound<'py, PyAny>>> {
    let (py, iter) = (dict.py(), intern!(dict.py(), "__iter__"));
    if !dict.get_type().getattr(iter)?.is(py.get_type::<PyDict>().getattr(iter)?) {
        return Ok(None);
    }
    py.get_type::<PySet>().call1((dict.copy()?,)).map(Some)
}

/// Returns an equal key with new tuples, since from Python 3.14 a tuple caches its hash.
fn copy_tuples<'py>(key: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyAny>> {
    let py = key.py();
    let Ok(tuple) = key.cast::<PyTuple>() else { return Ok(key.clone()) };
    for name in [intern!(py, "__hash__"), intern!(py, "__eq__")] {
        if !key.get_type().getattr(name)?.is(py.get_type::<PyTuple>().getattr(name)?) {
            return Ok(key.clone());
        }
    }
    let items = tuple.iter().map(|item| copy_tuples(&item)).collect::<PyResult<Vec<_>>>()?;
    Ok(PyTuple::new(py, items)?.into_any())
}
