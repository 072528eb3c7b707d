//! Converts between Python's objects and the interpreter's values and code.

use std::ops::{Deref, DerefMut};
use std::sync::Arc;

use dscheck_model::compiled::code::{Function, Node, Op, find_named};
use dscheck_model::compiled::program::{Atom, Equality, Program};
use dscheck_model::compiled::value::{Kind, MAX_DEPTH, Value};
use dscheck_util::hashing::FastMap;
use pyo3::exceptions::PyValueError;
use pyo3::prelude::*;
use pyo3::types::{PyBool, PyDict, PyFrozenSet, PyInt, PyList, PySet, PyString, PyTuple};
use pyo3::{IntoPyObjectExt, PyTraverseError, PyVisit, intern};

/// The most immutable records whose objects are cached, in each direction.
const MAX_CACHED: usize = 50_000;

/// The names by which Python's `Linker` refers to the kinds without a class.
const KINDS: [(Kind, &str); 9] = [
    (Kind::Tuple, "tuple"),
    (Kind::List, "list"),
    (Kind::Deque, "deque"),
    (Kind::Dict, "dict"),
    (Kind::Set, "set"),
    (Kind::FrozenSet, "frozenset"),
    (Kind::Range, "range"),
    (Kind::Method, "method"),
    (Kind::Iterator, "iterator"),
];

pub fn parse<T: Copy>(all: &[(T, &str)], name: &str) -> PyResult<T> {
    find_named(all, name).ok_or_else(|| PyValueError::new_err(format!("the compiler knows no {name:?}")))
}

pub fn parse_kind(name: &str) -> PyResult<Kind> {
    parse(&KINDS, name)
}

/// A program that the rules may refer to. It can be changed only while they do not.
pub struct SharedProgram(pub Arc<Program>);

impl Deref for SharedProgram {
    type Target = Program;

    fn deref(&self) -> &Program {
        &self.0
    }
}

impl DerefMut for SharedProgram {
    fn deref_mut(&mut self) -> &mut Program {
        Arc::get_mut(&mut self.0).expect("the program has been withdrawn from the rules")
    }
}

pub struct Converter {
    pub program: SharedProgram,
    pub linker: Py<PyAny>,
    /// The object of each atom.
    atoms: Vec<Py<PyAny>>,
    /// By address: the atoms, and some immutable records. It keeps them alive.
    imported: FastMap<usize, (Py<PyAny>, Value)>,
    /// The objects of some immutable records, by their number in the store.
    exported: FastMap<u32, Py<PyAny>>,
}

impl Converter {
    pub fn new(linker: Py<PyAny>) -> Converter {
        let (atoms, imported, exported) = Default::default();
        Converter { program: SharedProgram(Arc::new(Program::new())), linker, atoms, imported, exported }
    }

    pub fn import(&mut self, object: &Bound<PyAny>) -> PyResult<Value> {
        self.import_part(object, 0, &mut FastMap::default())
    }

    pub fn import_atom(&mut self, object: &Bound<PyAny>) -> PyResult<u32> {
        match self.import(object)? {
            Value::Atom(id) => Ok(id),
            _ => Err(PyValueError::new_err(format!("{object} is no atom"))),
        }
    }

    /// `seen` has the composite objects so far, by address. One that is still being imported is unset.
    fn import_part<'py>(
        &mut self,
        object: &Bound<'py, PyAny>,
        depth: u32,
        seen: &mut FastMap<usize, (Bound<'py, PyAny>, Value)>,
    ) -> PyResult<Value> {
        if let Some(value) = self.import_scalar(object) {
            return Ok(value);
        }
        let (py, address) = (object.py(), object.as_ptr() as usize);
        if let Some(&(_, value)) = self.imported.get(&address) {
            return Ok(value);
        }
        let is_cut = match seen.get(&address) {
            Some(&(_, value)) if value != Value::UNSET => return Ok(value),
            enclosing => enclosing.is_some() || depth > MAX_DEPTH + 2,
        };
        let (kind, children): (_, Vec<Bound<PyAny>>) = if !is_cut && object.is_exact_instance_of::<PyTuple>()
        {
            (Kind::Tuple, object.extract()?)
        } else {
            let method = if is_cut { intern!(py, "describe_atom") } else { intern!(py, "describe") };
            let described = self.linker.bind(py).call_method1(method, (object,))?;
            let Ok(pair) = described.cast_exact::<PyTuple>() else { return self.add_atom(&described) };
            let class = pair.get_item(0)?;
            let kind = match class.cast::<PyString>() {
                Ok(name) => parse_kind(name.to_str()?)?,
                Err(_) => self.import_atom(&class).map(|class| self.program.record_kind(class))?,
            };
            (kind, pair.get_item(1)?.extract()?)
        };
        seen.insert(address, (object.clone(), Value::UNSET));
        let items = children.iter().map(|child| self.import_part(child, depth + 1, seen));
        let mut items = items.collect::<PyResult<Vec<_>>>()?;
        let value = self.program.intern(kind, &mut items);
        seen.insert(address, (object.clone(), value));
        if self.is_cached(value) && self.imported.len() < self.atoms.len() + MAX_CACHED {
            self.imported.insert(address, (object.clone().unbind(), value));
        }
        Ok(value)
    }

    fn import_scalar(&mut self, object: &Bound<PyAny>) -> Option<Value> {
        if let Ok(number) = object.cast_exact::<PyInt>() {
            return number.extract().ok().map(Value::Int);
        }
        if let Ok(text) = object.cast_exact::<PyString>() {
            return text.to_str().ok().map(|text| Value::Text(self.program.intern_text(text)));
        }
        let flag = object.cast_exact::<PyBool>().ok().map(|flag| Value::from(flag.is_true()));
        flag.or(object.is_none().then_some(Value::NONE))
    }

    fn is_cached(&self, value: Value) -> bool {
        let Value::Stored(id) = value else { return false };
        let summary = self.program.store.summary(id);
        self.program.store.kind(id).class().is_some() && summary.is_storable && !summary.has_containers
    }

    /// Takes Python's `Atom`.
    fn add_atom(&mut self, described: &Bound<PyAny>) -> PyResult<Value> {
        let (object, id) = (described.getattr("value")?, self.atoms.len() as u32);
        if let Some(&(_, value @ Value::Atom(_))) = self.imported.get(&(object.as_ptr() as usize)) {
            return Ok(value);
        }
        let flag = |name| described.getattr(name)?.is_truthy();
        let equalities = [
            (Equality::Identity, "identity"),
            (Equality::Callout, "callout"),
            (Equality::Unknown, "unknown"),
        ];
        self.program.atoms.push(Atom {
            equality: parse(&equalities, &described.getattr("equality")?.extract::<String>()?)?,
            class: id,
            plain: Value::UNSET,
            is_unique: flag("is_unique")?,
            is_storable: flag("is_storable")?,
            is_node: flag("is_node")?,
            is_callable: object.is_callable(),
            rank: described.getattr("rank")?.extract()?,
            name: described.getattr("name")?.extract::<String>()?.into(),
            fields: Vec::new(),
            positions: Default::default(),
            members: Default::default(),
            is_ordered: flag("is_ordered")?,
            is_frozen: flag("is_frozen")?,
            is_tuple: flag("is_tuple")?,
            callee: None,
        });
        self.atoms.push(object.clone().unbind());
        self.imported.insert(object.as_ptr() as usize, (object.clone().unbind(), Value::Atom(id)));
        // The atom is complete enough for the classes of its class, which end in `type`.
        let class = self.import_atom(object.get_type().as_any())?;
        let plain = self.import_scalar(&described.getattr("plain")?).filter(|&plain| plain != Value::NONE);
        let fields: Vec<String> = described.getattr("fields")?.extract()?;
        let names: Vec<u32> = fields.iter().map(|name| self.program.intern_text(name)).collect();
        let atom = &mut self.program.atoms[id as usize];
        (atom.class, atom.plain) = (class, plain.unwrap_or_default());
        for (position, name) in names.into_iter().enumerate() {
            atom.fields.push(Value::Text(name));
            atom.positions.insert(name, position);
        }
        Ok(Value::Atom(id))
    }

    /// Returns an object with new containers.
    pub fn export<'py>(&mut self, py: Python<'py>, value: Value) -> PyResult<Bound<'py, PyAny>> {
        let id = match value {
            Value::FALSE | Value::TRUE => return (value == Value::TRUE).into_bound_py_any(py),
            Value::Int(number) => return number.into_bound_py_any(py),
            Value::Text(id) => return self.program.text(id).into_bound_py_any(py),
            Value::Atom(id) => return Ok(self.atoms[id as usize].bind(py).clone()),
            Value::Stored(id) => id,
            _ => return Ok(py.None().into_bound(py)),
        };
        if let Some(object) = self.exported.get(&id) {
            return Ok(object.bind(py).clone());
        }
        let (kind, items) = match self.program.store.kind(id) {
            Kind::Chain => (Kind::Tuple, self.program.list_parts(value)),
            kind => (kind, self.program.store.items(id).to_vec()),
        };
        let items = items.into_iter().map(|item| self.export(py, item)).collect::<PyResult<Vec<_>>>()?;
        let object = match kind {
            Kind::Tuple => PyTuple::new(py, items)?.into_any(),
            Kind::List => PyList::new(py, items)?.into_any(),
            Kind::Set => PySet::new(py, items)?.into_any(),
            Kind::FrozenSet => PyFrozenSet::new(py, items)?.into_any(),
            Kind::Dict => {
                let dict = PyDict::new(py);
                items.as_chunks::<2>().0.iter().try_for_each(|pair| dict.set_item(&pair[0], &pair[1]))?;
                dict.into_any()
            }
            _ => {
                let name = KINDS.iter().find(|(named, _)| *named == kind).map(|(_, name)| *name);
                let class = match kind.class() {
                    Some(class) => self.export(py, Value::Atom(class))?,
                    None => name.into_bound_py_any(py)?,
                };
                self.linker.bind(py).call_method1(intern!(py, "build"), (class, items))?
            }
        };
        if self.is_cached(value) && self.exported.len() < MAX_CACHED {
            self.exported.insert(id, object.clone().unbind());
            self.imported.insert(object.as_ptr() as usize, (object.clone().unbind(), value));
        }
        Ok(object)
    }

    /// Takes Python's `Function`, and returns its number.
    pub fn import_function(&mut self, function: &Bound<PyAny>) -> PyResult<u32> {
        let (names, defaults) = (function.getattr("parameters")?, function.getattr("defaults")?);
        let (positional_only, mut parameters) = (function.getattr("positional_only")?.extract()?, Vec::new());
        for name in names.try_iter()? {
            let name = name?;
            let default = defaults.cast::<PyDict>()?.get_item(&name)?;
            let default = default.map(|default| self.import(&default)).transpose()?.unwrap_or_default();
            let name = if parameters.len() < positional_only { Value::UNSET } else { self.import(&name)? };
            parameters.push((name, default));
        }
        let function = Function {
            parameters,
            positional: function.getattr("positional")?.extract()?,
            has_star: function.getattr("has_star")?.extract()?,
            has_keywords: function.getattr("has_keywords")?.extract()?,
            frame_size: function.getattr("frame_size")?.extract()?,
            body: self.import_node(&function.getattr("body")?)?,
        };
        self.program.functions.push(function);
        Ok(self.program.functions.len() as u32 - 1)
    }

    fn import_node(&mut self, node: &Bound<PyAny>) -> PyResult<Node> {
        let py = node.py();
        let op = parse(Op::ALL, node.getattr(intern!(py, "op"))?.cast::<PyString>()?.to_str()?)?;
        let argument = node.getattr(intern!(py, "argument"))?;
        let argument = match op {
            Op::Lambda => Value::Int(self.import_function(&argument)? as i32),
            _ => self.import(&argument)?,
        };
        let children =
            node.getattr(intern!(py, "children"))?.try_iter()?.map(|child| self.import_node(&child?));
        let children = children.collect::<PyResult<_>>()?;
        Ok(Node { op, argument, location: node.getattr(intern!(py, "location"))?.extract()?, children })
    }

    pub fn traverse(&self, visit: &PyVisit) -> Result<(), PyTraverseError> {
        let imported = self.imported.values().map(|(object, _)| object);
        let mut objects =
            self.atoms.iter().chain(imported).chain(self.exported.values()).chain([&self.linker]);
        objects.try_for_each(|object| visit.call(object))
    }
}
