//! Takes the objects of each class apart, and builds them again.
//!
//! The *children* of an object are a flat list of what it holds:
//!
//! ```text
//! list, tuple, set   the items; so does a bytearray
//! deque              maxlen, and the items
//! dict               key, value, key, value, ...; a defaultdict has its factory first
//! SimpleNamespace    name, value, name, value, ...
//! record             the value of each declared field, and then name, value, ... of other attributes
//! ```
//!
//! Python's `describe` says which of these a class is; see `notation/classes.py`. It may also supply an
//! *adapter*, which reads and builds the objects in Python, as for a subclass of `dict`. The children then
//! begin with the declared fields, whatever the kind.

use std::sync::{LazyLock, Mutex, MutexGuard, OnceLock};

use dscheck_util::hashing::FastMap;
use pyo3::exceptions::{PyRuntimeError, PyValueError};
use pyo3::prelude::*;
use pyo3::types::{PyDict, PyFrozenSet, PyList, PySet, PyString, PyTuple};
use pyo3::{ffi, intern};

use super::{InvalidValue, sorted_set};

/// Python's part of the codec.
pub struct Hooks {
    describe: Py<PyAny>,
    /// Validates an object of the kind `Leaf`, and returns its identity as plain data.
    pub identify_leaf: Py<PyAny>,
    /// For an object of the kind `Proxy`: returns the object whose address identifies it, and its content.
    pub resolve_proxy: Py<PyAny>,
    /// Returns the members of a set in canonical order.
    pub sort_members: Py<PyAny>,
    /// Sorts objects with containers, given the whole value that they are in.
    pub sort_objects: Py<PyAny>,
    /// The classes of most objects, which are found without a lock.
    common: Vec<(usize, &'static Class)>,
}

static HOOKS: OnceLock<Hooks> = OnceLock::new();

#[derive(Default)]
struct Registry {
    /// By the address of a class. Entries are never removed, and keep their classes alive.
    classes: FastMap<usize, &'static Class>,
    /// By the address of a singleton, which Python keeps alive: what replaces its class.
    singletons: FastMap<usize, &'static Class>,
}

fn registry() -> MutexGuard<'static, Registry> {
    static REGISTRY: LazyLock<Mutex<Registry>> = LazyLock::new(Mutex::default);
    REGISTRY.lock().expect("no code panics with this lock")
}

/// Makes the codec store an object itself, and identify it by its address. `stand_in` describes it, as a
/// `Singleton`; `None` ends that.
#[pyfunction]
#[pyo3(signature = (object, stand_in, /))]
pub fn set_singleton(object: &Bound<PyAny>, stand_in: Option<&Bound<PyAny>>) -> PyResult<()> {
    let (address, class) = (object.as_ptr() as usize, stand_in.map(Class::of_type).transpose()?);
    match class {
        Some(class) => registry().singletons.insert(address, class),
        None => registry().singletons.remove(&address),
    };
    Ok(())
}

/// Returns the children of an object, also of a singleton.
#[pyfunction]
#[pyo3(signature = (object, /))]
pub fn list_children<'py>(object: &Bound<'py, PyAny>) -> PyResult<Vec<Bound<'py, PyAny>>> {
    let mut children = Vec::new();
    Class::of_contents(object)?.list_children(object, &mut children)?;
    Ok(children)
}

#[pyfunction]
pub fn configure_codec(
    describe: Bound<PyAny>,
    identify_leaf: Py<PyAny>,
    resolve_proxy: Py<PyAny>,
    sort_members: Py<PyAny>,
    sort_objects: Py<PyAny>,
    common_classes: Vec<Bound<PyAny>>,
) -> PyResult<()> {
    let load = |class: &Bound<PyAny>| Ok((class.as_ptr() as usize, Class::load(&describe, class)?));
    let common = common_classes.iter().map(load).collect::<PyResult<_>>()?;
    HOOKS.get_or_init(|| Hooks {
        describe: describe.unbind(),
        identify_leaf,
        resolve_proxy,
        sort_members,
        sort_objects,
        common,
    });
    Ok(())
}

pub fn hooks() -> PyResult<&'static Hooks> {
    HOOKS.get().ok_or_else(|| PyRuntimeError::new_err("the codec is not configured"))
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    /// Equal only to itself, like a node or a member of an enum.
    Identity,
    /// A constant that is never copied.
    Singleton,
    /// Any other immutable object that is not taken apart, such as a date; or an invalid object.
    Leaf,
    /// Stands for another object, like the object through which a method accesses a set variable.
    Proxy,
    Tuple,
    FrozenSet,
    FrozenRecord,
    List,
    ByteArray,
    Deque,
    Set,
    /// A dict or a Counter.
    Dict,
    DefaultDict,
    OrderedDict,
    Namespace,
    Record,
}

#[derive(FromPyObject)]
pub struct Class {
    pub kind: Kind,
    /// The class of the objects that are built. For a read-only constant list, it is `list`.
    pub built: Py<PyAny>,
    /// The declared fields of a record, each with whether it is in `__slots__`.
    pub fields: Vec<(Py<PyString>, bool)>,
    has_dict: bool,
    /// Attributes that only cache results, and are no part of the value.
    caches: Vec<Py<PyString>>,
    /// Whether the user has declared one of them.
    pub has_own_caches: bool,
    /// Whether a value with such an object records which of its containers are one.
    pub keeps_sharing: bool,
    /// Whether `==` compares the identity. If it does not, a state holds a singleton only inside a `Packed`.
    pub has_identity: bool,
    /// Whether it does not keep its children alive.
    pub is_weak: bool,
    /// Whether an object cannot be created before its children, like a bound method.
    pub needs_children: bool,
    pub adapter: Option<Py<PyAny>>,
    /// If some instances are immutable values: a function that returns a class of leaves for these, or None.
    find_leaf_class: Option<Py<PyAny>>,
    #[allow(dead_code)] // it keeps the class alive
    described: Py<PyAny>,
}

impl FromPyObject<'_, '_> for Kind {
    type Error = PyErr;

    fn extract(name: Borrowed<PyAny>) -> PyResult<Kind> {
        Ok(match name.extract::<String>()?.as_str() {
            "identity" => Kind::Identity,
            "singleton" => Kind::Singleton,
            "leaf" => Kind::Leaf,
            "proxy" => Kind::Proxy,
            "tuple" => Kind::Tuple,
            "frozenset" => Kind::FrozenSet,
            "frozen record" => Kind::FrozenRecord,
            "list" => Kind::List,
            "bytearray" => Kind::ByteArray,
            "SimpleNamespace" => Kind::Namespace,
            "deque" => Kind::Deque,
            "set" => Kind::Set,
            "dict" => Kind::Dict,
            "defaultdict" => Kind::DefaultDict,
            "OrderedDict" => Kind::OrderedDict,
            "record" => Kind::Record,
            other => {
                return Err(PyValueError::new_err(format!("there is no kind of class called {other:?}")));
            }
        })
    }
}

/// The stand-in for a field that an object lacks.
fn missing(py: Python<'_>) -> Bound<'_, PyAny> {
    py.get_type::<InvalidValue>().into_any()
}

impl Class {
    pub fn of(object: &Bound<PyAny>) -> PyResult<&'static Class> {
        Class::find(object, true)
    }

    /// Like `of`, but a singleton has its own class.
    pub fn of_contents(object: &Bound<PyAny>) -> PyResult<&'static Class> {
        Class::find(object, false)
    }

    fn find(object: &Bound<PyAny>, may_be_singleton: bool) -> PyResult<&'static Class> {
        let address = object.get_type_ptr() as usize;
        if let Some((_, class)) = hooks()?.common.iter().find(|(common, _)| *common == address) {
            return Ok(class);
        }
        let known = {
            let registry = registry();
            let singleton = registry.singletons.get(&(object.as_ptr() as usize)).filter(|_| may_be_singleton);
            singleton.or_else(|| registry.classes.get(&address)).copied()
        };
        let class = known.map_or_else(|| Class::of_type(object.get_type().as_any()), Ok)?;
        let Some(find_leaf_class) = &class.find_leaf_class else { return Ok(class) };
        let leaf_class = find_leaf_class.bind(object.py()).call1((object,))?;
        if leaf_class.is_none() { Ok(class) } else { Class::of_type(&leaf_class) }
    }

    fn of_type(class: &Bound<PyAny>) -> PyResult<&'static Class> {
        let address = class.as_ptr() as usize;
        if let Some(class) = registry().classes.get(&address) {
            return Ok(class);
        }
        let class = Class::load(hooks()?.describe.bind(class.py()), class)?;
        Ok(registry().classes.entry(address).or_insert(class))
    }

    fn load(describe: &Bound<PyAny>, class: &Bound<PyAny>) -> PyResult<&'static Class> {
        Ok(Box::leak(Box::new(describe.call1((class,))?.extract()?)))
    }

    pub fn is_mutable(&self) -> bool {
        use Kind::{FrozenRecord, FrozenSet, Identity, Leaf, Proxy, Singleton, Tuple};
        !matches!(self.kind, Identity | Singleton | Leaf | Proxy | Tuple | FrozenSet | FrozenRecord)
    }

    /// Returns whether the objects are of this kind, and are read and built without an adapter.
    pub fn is_plain(&self, kind: Kind) -> bool {
        self.kind == kind && self.adapter.is_none()
    }

    /// Returns whether an object that was of this class has been assigned another `__class__`.
    pub fn was_left_by(&self, object: &Bound<PyAny>) -> bool {
        (self.kind == Kind::Record || self.adapter.is_some())
            && object.get_type_ptr().cast() != self.built.as_ptr()
    }

    /// Returns the position of the first child that is a key or a name, if the class has such children.
    pub fn first_key(&self) -> Option<usize> {
        match self.kind {
            Kind::Dict | Kind::OrderedDict | Kind::Namespace | Kind::Record | Kind::FrozenRecord => {
                Some(self.fields.len())
            }
            Kind::DefaultDict => Some(self.fields.len() + 1),
            _ => None,
        }
    }

    /// Returns the children that an object hashes: the members of a set, or the keys of a dict.
    pub fn select_hashed<'a, T>(&self, children: &'a [T]) -> impl Iterator<Item = &'a T> {
        let (first, stride) = match self.kind {
            Kind::Set | Kind::FrozenSet => (self.fields.len(), 1),
            Kind::Record | Kind::FrozenRecord | Kind::Namespace => (children.len(), 1),
            _ => (self.first_key().unwrap_or(children.len()), 2),
        };
        children[first..].iter().step_by(stride)
    }

    /// Appends the children of an object of this class.
    pub fn list_children<'py>(
        &self,
        object: &Bound<'py, PyAny>,
        children: &mut Vec<Bound<'py, PyAny>>,
    ) -> PyResult<()> {
        let py = object.py();
        if let Some(adapter) = &self.adapter {
            let listed = adapter.bind(py).call_method1(intern!(py, "list_children"), (object,))?;
            children.extend(listed.cast::<PyList>()?.iter());
            return Ok(());
        }
        match self.kind {
            Kind::List => children.extend(object.cast::<PyList>()?.iter()),
            Kind::Tuple => children.extend(object.cast::<PyTuple>()?.iter()),
            Kind::Set => sorted_set::list_unsorted(object, children)?,
            Kind::FrozenSet => children.extend(object.cast::<PyFrozenSet>()?.iter()),
            Kind::Deque | Kind::ByteArray => {
                if self.kind == Kind::Deque {
                    children.push(object.getattr(intern!(py, "maxlen"))?);
                }
                for item in object.try_iter()? {
                    children.push(item?);
                }
            }
            Kind::Dict | Kind::DefaultDict => {
                if self.kind == Kind::DefaultDict {
                    children.push(object.getattr(intern!(py, "default_factory"))?);
                }
                for (key, value) in object.cast::<PyDict>()? {
                    children.extend([key, value]);
                }
            }
            Kind::OrderedDict => {
                for key in object.try_iter()? {
                    let key = key?;
                    let value = object.get_item(&key)?;
                    children.extend([key, value]);
                }
            }
            Kind::Record | Kind::FrozenRecord | Kind::Namespace => self.list_attributes(object, children)?,
            Kind::Identity | Kind::Singleton | Kind::Leaf | Kind::Proxy => {}
        }
        Ok(())
    }

    /// Returns true if an object has these very children. It is quick, and may return false although it has.
    pub fn surely_has(&self, object: &Bound<PyAny>, children: &[Py<PyAny>]) -> PyResult<bool> {
        let (pointer, mut expected) = (object.as_ptr(), children.iter().map(Py::as_ptr));
        // SAFETY: the kind gives the built-in base class of the object, and no Python code runs meanwhile.
        Ok(unsafe {
            match self.kind {
                _ if self.adapter.is_some() => false,
                Kind::List => {
                    ffi::PyList_Size(pointer) as usize == children.len()
                        && (0..)
                            .zip(expected)
                            .all(|(index, item)| ffi::PyList_GetItem(pointer, index) == item)
                }
                Kind::Set => {
                    ffi::PySet_Size(pointer) as usize == children.len()
                        && (children.is_empty()
                            || sorted_set::iterate_unsorted(object)?
                                .all(|member| Some(member.as_ptr()) == expected.next()))
                }
                Kind::Dict => {
                    has_entries(pointer, children.as_chunks::<2>().0.iter().map(|pair| (&pair[0], &pair[1])))
                }
                Kind::Record if self.fields.is_empty() => self.attributes(object)?.is_some_and(|dict| {
                    has_entries(
                        dict.as_ptr(),
                        children.as_chunks::<2>().0.iter().map(|pair| (&pair[0], &pair[1])),
                    )
                }),
                Kind::Record if children.len() == self.fields.len() => {
                    let names = self.fields.iter().map(|(name, _)| name.as_any());
                    !self.fields.iter().any(|(_, is_slot)| *is_slot)
                        && self
                            .attributes(object)?
                            .is_some_and(|dict| has_entries(dict.as_ptr(), names.zip(children)))
                }
                _ => false,
            }
        })
    }

    /// Returns an object's `__dict__`, without running any code of its class.
    fn attributes<'py>(&self, object: &Bound<'py, PyAny>) -> PyResult<Option<Bound<'py, PyDict>>> {
        if !self.has_dict {
            return Ok(None);
        }
        // SAFETY: the object is valid, and the function returns a new reference or an error.
        let dict = unsafe {
            let dict = ffi::PyObject_GenericGetDict(object.as_ptr(), std::ptr::null_mut());
            Bound::from_owned_ptr_or_err(object.py(), dict)?
        };
        Ok(Some(dict.cast_into()?))
    }

    fn list_attributes<'py>(
        &self,
        object: &Bound<'py, PyAny>,
        children: &mut Vec<Bound<'py, PyAny>>,
    ) -> PyResult<()> {
        let (py, dict, mut found) = (object.py(), self.attributes(object)?, 0);
        for (name, is_slot) in &self.fields {
            let value = match &dict {
                Some(dict) if !is_slot => dict.get_item(name)?.inspect(|_| found += 1),
                // SAFETY: both objects are valid, and the function returns a new reference or an error.
                _ => unsafe {
                    let value = ffi::PyObject_GenericGetAttr(object.as_ptr(), name.as_ptr());
                    Bound::from_owned_ptr_or_err(py, value).ok()
                },
            };
            children.push(value.unwrap_or_else(|| missing(py)));
        }
        let Some(dict) = dict.filter(|dict| dict.len() > found) else { return Ok(()) };
        for (name, value) in dict {
            let mut known = self.fields.iter().map(|(field, _)| field).chain(&self.caches);
            if !known.any(|known| name.is(known) || name.eq(known).unwrap_or(false)) {
                children.extend([name, value]);
            }
        }
        Ok(())
    }

    /// Returns a new object with these children. It runs no constructor that a user has written.
    pub fn build<'py>(&self, py: Python<'py>, children: &[Bound<'py, PyAny>]) -> PyResult<Bound<'py, PyAny>> {
        let class = self.built.bind(py);
        if let Some(adapter) = &self.adapter {
            return adapter.bind(py).call_method1(intern!(py, "build"), (children,));
        }
        let object = match self.kind {
            Kind::List => return Ok(PyList::new(py, children)?.into_any()),
            Kind::FrozenSet => return Ok(PyFrozenSet::new(py, children)?.into_any()),
            Kind::Tuple => {
                let (tuple, base) = (PyTuple::new(py, children)?.into_any(), py.get_type::<PyTuple>());
                return if class.is(&base) {
                    Ok(tuple)
                } else {
                    base.call_method1(intern!(py, "__new__"), (class, tuple))
                };
            }
            Kind::ByteArray => return class.call1((PyTuple::new(py, children)?,)),
            Kind::Deque => return class.call1((PyTuple::new(py, &children[1..])?, &children[0])),
            _ => self.create(py)?,
        };
        self.fill(&object, children)?;
        Ok(object)
    }

    /// Returns a new object without children.
    pub fn create<'py>(&self, py: Python<'py>) -> PyResult<Bound<'py, PyAny>> {
        let class = self.built.bind(py);
        if let Some(adapter) = &self.adapter {
            return adapter.bind(py).call_method0(intern!(py, "create"));
        }
        match self.kind {
            Kind::Record | Kind::FrozenRecord => {
                py.get_type::<PyAny>().call_method1(intern!(py, "__new__"), (class,))
            }
            Kind::Dict if class.is(py.get_type::<PyDict>()) => Ok(PyDict::new(py).into_any()),
            _ => class.call0(),
        }
    }

    /// Adds children to an empty set, dict or record.
    fn fill<'py>(&self, object: &Bound<'py, PyAny>, children: &[Bound<'py, PyAny>]) -> PyResult<()> {
        let py = object.py();
        let Some(first_key) = self.first_key() else {
            let set = object.cast::<PySet>()?;
            return children.iter().try_for_each(|member| set.add(member));
        };
        let attributes = self.attributes(object)?;
        if self.kind == Kind::DefaultDict {
            object.setattr(intern!(py, "default_factory"), &children[0])?;
        }
        for ((name, is_slot), value) in self.fields.iter().zip(children) {
            let value = Some(value).filter(|value| !value.is(missing(py)));
            match (&attributes, value) {
                (Some(dict), Some(value)) if !is_slot => dict.set_item(name, value)?,
                (Some(_), None) if !is_slot => {}
                _ => set_slot(object, name, value)?,
            }
        }
        let target = attributes.as_ref().map_or(object, Bound::as_any);
        children[first_key..]
            .as_chunks::<2>()
            .0
            .iter()
            .try_for_each(|pair| target.set_item(&pair[0], &pair[1]))
    }

    /// Replaces the children of a container.
    pub fn refill<'py>(&self, object: &Bound<'py, PyAny>, children: &[Bound<'py, PyAny>]) -> PyResult<()> {
        let py = object.py();
        if self.was_left_by(object) {
            set_slot(object, intern!(py, "__class__").as_unbound(), Some(self.built.bind(py)))?;
        }
        if let Some(adapter) = &self.adapter {
            return adapter.bind(py).call_method1(intern!(py, "refill"), (object, children)).map(drop);
        }
        if self.kind == Kind::Dict && replace_values(object.cast()?, children)? {
            return Ok(());
        }
        match self.kind {
            Kind::List => {
                object.cast::<PyList>()?.set_slice(0, usize::MAX, PyList::new(py, children)?.as_any())
            }
            Kind::Set => {
                // The order of `a - b` is that of the hash table, so it must not depend on former members.
                let set = object.cast::<PySet>()?;
                set.clear();
                children.iter().try_for_each(|member| set.add(member))
            }
            Kind::Deque => {
                let arguments = (PyTuple::new(py, &children[1..])?, &children[0]);
                object.call_method1(intern!(py, "__init__"), arguments).map(drop)
            }
            Kind::ByteArray => {
                object.call_method1(intern!(py, "__init__"), (PyTuple::new(py, children)?,)).map(drop)
            }
            Kind::Record | Kind::Namespace => {
                self.attributes(object)?.inspect(|dict| dict.clear());
                self.fill(object, children)
            }
            _ => {
                object.call_method0(intern!(py, "clear"))?;
                self.fill(object, children)
            }
        }
    }
}

/// Gives a dict these keys and values, if it has these very keys already. Otherwise it may change some
/// values.
fn replace_values<'py>(dict: &Bound<'py, PyDict>, children: &[Bound<'py, PyAny>]) -> PyResult<bool> {
    if 2 * dict.len() != children.len() {
        return Ok(false);
    }
    for ((key, value), wanted) in dict.iter().zip(children.as_chunks::<2>().0) {
        if !key.is(&wanted[0]) {
            return Ok(false);
        }
        if !value.is(&wanted[1]) {
            dict.set_item(key, &wanted[1])?;
        }
    }
    Ok(true)
}

/// Returns whether a dict has these very keys and values, in this order. `dict` must be a valid dict.
unsafe fn has_entries<'a>(
    dict: *mut ffi::PyObject,
    mut entries: impl ExactSizeIterator<Item = (&'a Py<PyAny>, &'a Py<PyAny>)>,
) -> bool {
    let (mut position, mut key, mut value) = (0, std::ptr::null_mut(), std::ptr::null_mut());
    unsafe {
        ffi::PyDict_Size(dict) as usize == entries.len()
            && entries.all(|expected| {
                ffi::PyDict_Next(dict, &mut position, &mut key, &mut value);
                (key, value) == (expected.0.as_ptr(), expected.1.as_ptr())
            })
    }
}

/// Removes the objects with which two lists both begin, and those with which they both end.
pub fn strip_common<'a, A: AsRef<Py<PyAny>>, B: AsRef<Py<PyAny>>>(
    first: &'a [A],
    second: &'a [B],
) -> (&'a [A], &'a [B]) {
    let is_same = |(a, b): &(&A, &B)| a.as_ref().is(b.as_ref());
    let start = first.iter().zip(second).take_while(is_same).count();
    let (first, second) = (&first[start..], &second[start..]);
    let end = first.iter().rev().zip(second.iter().rev()).take_while(is_same).count();
    (&first[..first.len() - end], &second[..second.len() - end])
}

/// Assigns an attribute of `__slots__`, also of a frozen object. `None` removes it, if it is there.
fn set_slot(object: &Bound<PyAny>, name: &Py<PyString>, value: Option<&Bound<PyAny>>) -> PyResult<()> {
    let pointer = value.map_or(std::ptr::null_mut(), Bound::as_ptr);
    // SAFETY: the objects are valid, and a null value means deletion.
    if unsafe { ffi::PyObject_GenericSetAttr(object.as_ptr(), name.as_ptr(), pointer) } == 0 {
        return Ok(());
    }
    let error = PyErr::fetch(object.py());
    if value.is_some() { Err(error) } else { Ok(()) }
}
