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

use std::ops::Range;

use pyo3::prelude::*;
use pyo3::types::{PyBool, PyBytes, PyFloat, PyInt, PyString};
use pyo3::{PyTraverseError, PyVisit, intern};
use smallvec::SmallVec;

use super::InvalidValue;
use super::classes::{Class, Kind, hooks};
use super::heap::Holders;
use super::packed::{Instruction, Packed};
use super::sharing::{Sharing, Site, Step};
use crate::util::hashing::FastMap;
use crate::util::varint::write_varint;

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
    /// Whether the entries of such dicts are sorted in the key.
    pub ignores_order: bool,
    /// Whether the part at hand is the identity of a leaf, whose own leaves are identified by address.
    is_in_leaf: bool,
    /// If a container that occurs twice is to stay one object: the number of each, by its address.
    numbers: Option<FastMap<usize, u32>>,
    /// The containers so far, each after its children.
    containers: Vec<Py<PyAny>>,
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
        (self.has_order, self.is_in_leaf) = (false, false);
        if self.append_scalar(object)? {
            return Ok(false);
        }
        self.append(object, observed, &mut Vec::new(), 0)
    }

    /// Returns whether the last object has no parts, like a number or a node.
    pub fn is_scalar(&self) -> bool {
        self.key[0] < Tag::Leaf as u8
    }

    /// Returns the value that a state stores for the last object, if `encode` has returned true.
    pub fn pack<'py>(&mut self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let packed =
            Packed::new(self.key.as_slice().into(), self.instructions.drain(..).collect(), self.has_order);
        if self.containers.is_empty() {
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

    /// Appends an object that is no scalar, and returns the same as `encode`. `stack` is a buffer.
    fn append<'py>(
        &mut self,
        object: &Bound<'py, PyAny>,
        observed: Option<(&mut Observer, Site)>,
        stack: &mut Vec<Bound<'py, PyAny>>,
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
        stack: &mut Vec<Bound<'py, PyAny>>,
        depth: usize,
    ) -> PyResult<bool> {
        let (py, address) = (object.py(), identity.as_ptr() as usize);
        if let Some(&number) = self.numbers.as_ref().and_then(|numbers| numbers.get(&address)) {
            self.start(Tag::Reference, number.into());
            self.instructions.push(Instruction::Repeat(number));
            return Ok(true);
        }
        self.check_limits(depth)?;
        if let Some((observer, site)) = observed.as_mut().filter(|_| class.is_mutable()) {
            observer.holders.note_held(identity, *site, observer.sharing);
        }
        let (first, length) = (stack.len(), self.instructions.len());
        stack.reserve(32);
        class.list_children(object, stack)?;
        let count = stack.len() - first;
        self.start(Tag::Object, class.built.as_ptr() as u64);
        write_varint(&mut self.key, count as u64);
        self.instructions.push(Instruction::Build(class, count as u32));

        let unordered = self.find_unordered(class, count);
        let (mut starts, mut is_mutable) = (SmallVec::<[usize; 8]>::new(), class.is_mutable());
        for position in 0..count {
            if unordered.is_some_and(|(from, stride)| position >= from && (position - from) % stride == 0) {
                starts.push(self.key.len());
            }
            let child = stack[first + position].clone();
            if self.append_scalar(&child)? {
                self.instructions.push(Instruction::Keep(child.unbind()));
                continue;
            }
            let observed = match &mut observed {
                Some((observer, site)) => {
                    let site =
                        observer.sharing.child(*site, step_to(py, class, &stack[first..], position))?;
                    Some((&mut **observer, site))
                }
                None => None,
            };
            is_mutable |= self.append(&child, observed, stack, depth + 1)?;
        }
        stack.truncate(first);
        self.sort_parts(&starts);

        if class.is_mutable() {
            if let Some(numbers) = &mut self.numbers {
                numbers.insert(address, self.containers.len() as u32);
            }
            self.containers.push(identity.clone().unbind());
        } else if !is_mutable {
            self.instructions.truncate(length);
            self.instructions.push(Instruction::Keep(object.clone().unbind()));
        }
        Ok(is_mutable)
    }

    fn check_limits(&self, depth: usize) -> PyResult<()> {
        if depth >= MAX_DEPTH && !self.is_in_leaf {
            return Err(InvalidValue::new_err(format!(
                "a value contains itself, or is nested more than {MAX_DEPTH} levels deep; write one flat list \
                 or tuple, such as (*xs, x) rather than (xs, x), and refer to other records by their keys"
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
        let (from, stride) = class.first_key().map_or((0, 1), |first| (first, 2));
        if count - from <= stride {
            return None;
        }
        match class.kind {
            Kind::Set | Kind::FrozenSet | Kind::Record | Kind::FrozenRecord => Some((from, stride)),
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
        let mut parts: SmallVec<[Range<usize>; 8]> =
            starts.iter().zip(ends).map(|(&start, end)| start..end).collect();
        parts.sort_unstable_by_key(|part| &self.key[part.clone()]);
        parts.into_iter().for_each(|part| self.key.extend_from_within(part));
        self.key.drain(first..end);
    }
}

/// With `keeps_sharing`, a container that occurs twice in the object is thawed as one object.
#[pyfunction]
#[pyo3(signature = (object, /, *, keeps_sharing = false))]
pub fn freeze<'py>(object: &Bound<'py, PyAny>, keeps_sharing: bool) -> PyResult<Bound<'py, PyAny>> {
    Encoder { numbers: keeps_sharing.then(FastMap::default), ..Encoder::default() }.freeze(object, None)
}

/// In this key, a container that occurs twice differs from two equal ones.
#[pyfunction]
#[pyo3(signature = (object, /))]
pub fn encode_key<'py>(object: &Bound<'py, PyAny>) -> PyResult<Bound<'py, PyBytes>> {
    let mut encoder = Encoder { numbers: Some(FastMap::default()), ..Encoder::default() };
    encoder.encode(object, None)?;
    Ok(PyBytes::new(object.py(), &encoder.key))
}

#[pyfunction]
#[pyo3(signature = (object, /))]
pub fn list_containers(object: &Bound<PyAny>) -> PyResult<Vec<Py<PyAny>>> {
    let mut encoder = Encoder::default();
    encoder.encode(object, None)?;
    Ok(encoder.containers)
}
