"""Reads and builds the objects whose state is not only in ordinary attributes.

An adapter lists an object's children for the engine (engine/bindings/src/values/classes.rs), and makes
another object from them. It runs no code of the user's class:

>>> class Clock(dict): ...
>>> adapter = find_adapter(Clock)
>>> adapter.fields, adapter.list_children(Clock(a=1))
(('__dict__',), [{}, 'a', 1])
>>> type(adapter.build([{}, "b", 2])) is Clock
True
"""

import gc
from _thread import LockType, RLock, allocate_lock
from abc import ABC, abstractmethod
from collections import OrderedDict, defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from contextvars import ContextVar
from functools import cache, partial
from io import BytesIO
from itertools import chain
from operator import methodcaller
from types import (
    BuiltinFunctionType,
    CellType,
    CodeType,
    FunctionType,
    MappingProxyType,
    MemberDescriptorType,
    MethodType,
    MethodWrapperType,
    TracebackType,
)
from typing import Any, Final, NamedTuple
from weakref import ref

from dscheck._engine import InvalidValue
from dscheck.checker.notation.introspection import ComparedByIdentity, Storable, inspect_attributes
from dscheck.checker.notation.values import NotAValue
from dscheck.common.errors import ModelError

MISSING: Final = InvalidValue
"""The child that stands for an unassigned attribute, as in the engine."""


class Adapter(ABC):
    kind = "list"
    """How the engine treats the children after the `fields`."""
    fields: tuple[str, ...] = ()
    """The names of the first children."""
    needs_children = False
    """Whether there is no `create`, only `build`."""
    is_weak = False
    has_identity = False
    """Whether two equal objects differ, even if neither is ever changed."""

    @abstractmethod
    def list_children(self, value: Any) -> list[Any]: ...

    def create(self) -> Any:
        """Return an object to `refill`."""
        raise NotImplementedError

    @abstractmethod
    def refill(self, value: Any, children: list[Any]) -> None: ...

    def build(self, children: list[Any]) -> Any:
        self.refill(value := self.create(), children)
        return value


# -- subclasses of built-in classes


class _Content(NamedTuple):
    """The part of an object that its built-in base class holds."""

    kind: str
    read: Callable[[Any], Iterable[Any]]
    write: Callable[[Any, list[Any]], object] | None = None
    """None for an immutable class, whose `__new__` takes the content."""


def _read_entries(base: Any, mapping: Any) -> Iterable[Any]:
    return chain.from_iterable((name, dict.__getitem__(mapping, name)) for name in base.__iter__(mapping))


def _write_entries(base: Any, mapping: Any, children: list[Any]) -> None:
    base.clear(mapping)
    for name, value in zip(children[::2], children[1::2], strict=True):
        base.__setitem__(mapping, name, value)


def _write_defaultdict(mapping: Any, children: list[Any]) -> None:
    vars(defaultdict)["default_factory"].__set__(mapping, children[0])
    _write_entries(dict, mapping, children[1:])


_CONTENTS: Final[dict[type, _Content]] = {
    OrderedDict: _Content(
        "OrderedDict", partial(_read_entries, OrderedDict), partial(_write_entries, OrderedDict)
    ),
    defaultdict: _Content(
        "defaultdict",
        lambda mapping: [
            vars(defaultdict)["default_factory"].__get__(mapping),
            *_read_entries(dict, mapping),
        ],
        _write_defaultdict,
    ),
    dict: _Content("dict", partial(_read_entries, dict), partial(_write_entries, dict)),
    list: _Content("list", list.__iter__, list.__init__),
    set: _Content("set", set.__iter__, set.__init__),
    bytearray: _Content("list", bytearray.__iter__, bytearray.__init__),
    deque: _Content(
        "deque",
        lambda queue: [vars(deque)["maxlen"].__get__(queue), *deque.__iter__(queue)],
        lambda queue, children: deque.__init__(queue, children[1:], children[0]),
    ),
    tuple: _Content("list", tuple.__iter__),
    int: _Content("list", lambda number: [int.__int__(number)]),
    str: _Content("list", lambda text: [str.__str__(text)]),
    bytes: _Content("list", lambda data: [bytes.__getitem__(data, slice(None))]),
}
"""A subclass comes before its base class."""

_NO_CONTENT: Final = _Content("list", lambda _: (), lambda _, __: None)
_OF_EXCEPTIONS: Final = ("args", "__cause__", "__context__", "__suppress_context__")
"""In this order, since assigning the cause changes the last. A stored exception loses its traceback."""

outer_exception: ContextVar[BaseException | None] = ContextVar("the exception around a run", default=None)
"""The one that the caller of the current run is handling. Python makes it the context of the model's own."""


class Subclass(Adapter):
    """A subclass of a container, or an exception. Its `__dict__` is one child."""

    def __init__(self, cls: type, base: Any, descriptors: Sequence[tuple[str, Any]]) -> None:
        self._cls, self.base, self._content = cls, base, _CONTENTS.get(base, _NO_CONTENT)
        self._descriptors = [descriptor for _, descriptor in descriptors]
        self.kind, self.fields = self._content.kind, tuple(name for name, _ in descriptors)
        self.needs_children, self.has_identity = self._content.write is None, is_compared_by_identity(cls)

    def list_children(self, value: Any) -> list[Any]:
        children = [_read(descriptor, value) for descriptor in self._descriptors]
        if isinstance(value, BaseException) and value.__context__ is outer_exception.get():
            children[self.fields.index("__context__")] = None
        return [*children, *self._content.read(value)]

    def create(self) -> Any:
        return self.base.__new__(self._cls)

    def build(self, children: list[Any]) -> Any:
        if not self.needs_children:
            return super().build(children)
        content = children[len(self.fields) :]
        self.refill(
            value := self.base.__new__(self._cls, content if self.base is tuple else content[0]), children
        )
        return value

    def refill(self, value: Any, children: list[Any]) -> None:
        for descriptor, child in zip(self._descriptors, children, strict=False):
            if _read(descriptor, value) is child:  # an OSError distinguishes None from no value
                continue
            if child is MISSING:
                descriptor.__delete__(value)
            else:
                descriptor.__set__(value, child)
        if self._content.write is not None:
            self._content.write(value, children[len(self.fields) :])


def is_compared_by_identity(cls: Any) -> bool:
    return cls.__eq__ is object.__eq__ or cls.__hash__ is object.__hash__


def _read(descriptor: Any, value: object) -> Any:
    try:
        return descriptor.__get__(value)
    except AttributeError:
        return MISSING


def _adapt_subclass(cls: type) -> Subclass | None:
    descriptors: list[tuple[str, Any]] = []
    if issubclass(cls, BaseException) and not issubclass(cls, BaseExceptionGroup):
        built_in = [base for base in cls.__mro__ if base.__module__ == "builtins"]
        descriptors += [(name, vars(BaseException)[name]) for name in _OF_EXCEPTIONS]
        for owner in built_in[:-2]:  # without BaseException and object
            descriptors += [item for item in vars(owner).items() if type(item[1]) is MemberDescriptorType]
        base = next(owner for owner in built_in if "__new__" in vars(owner))
    elif found := [base for base in _CONTENTS if issubclass(cls, base)]:
        base, built_in = found[0], list(found[0].__mro__)
    else:
        return None
    info = inspect_attributes(cls, built_in)
    descriptors += [*info.slots, *([("__dict__", info.dict_descriptor)] if info.dict_descriptor else [])]
    return None if info.is_opaque else Subclass(cls, base, descriptors)


# -- functions


original_codes: Final[dict[int, tuple[CodeType, CodeType]]] = {}
"""By id: each code that an audit gives a function for a while, with the code that it stands for."""


EXPIRES: Final = "_dscheck_expires"
"""The attribute of a function that must not outlive its step. Its value is the error if it does."""
is_copied_by_value: Final = ContextVar(
    "the arguments or the result of a remote call are copied", default=False
)


class _Definition(ComparedByIdentity):
    """What all functions from one `def` or `lambda` have in common."""

    def __init__(self, function: FunctionType, code: CodeType) -> None:
        self.code, self.globals = code, function.__globals__
        self.name, self.qualified_name = function.__name__, function.__qualname__

    def __repr__(self) -> str:
        return f"{self.qualified_name}, line {self.code.co_firstlineno}"


class _Function(Adapter):
    """A function that another one has defined. Only `==` and `is` distinguish two equal ones, which the audit
    of shared containers tests."""

    fields = ("__code__", "__defaults__", "__kwdefaults__", "__dict__")
    needs_children = True

    def __init__(self) -> None:
        self._definitions: dict[tuple[CodeType, int, str], _Definition] = {}
        """Code objects are compared by content, so recompiling a method does not change its functions."""

    def list_children(self, value: FunctionType) -> list[Any]:
        _, code = original_codes.get(id(value.__code__), (None, value.__code__))
        identity = code, id(value.__globals__), value.__qualname__
        if (definition := self._definitions.get(identity)) is None:
            definition = self._definitions.setdefault(identity, _Definition(value, code))
        attributes = vars(value)
        if EXPIRES in attributes:
            if not is_copied_by_value.get():
                raise ModelError(attributes[EXPIRES])
            attributes = {}
        return [definition, value.__defaults__, value.__kwdefaults__, attributes, *(value.__closure__ or ())]

    def build(self, children: list[Any]) -> Any:
        definition, cells = children[0], tuple(children[len(self.fields) :])
        function = FunctionType(definition.code, definition.globals, definition.name, None, cells)
        function.__qualname__ = definition.qualified_name
        self.refill(function, children)
        return function

    def refill(self, value: FunctionType, children: list[Any]) -> None:
        _, value.__defaults__, value.__kwdefaults__, value.__dict__, *_ = children


class _Cell(Adapter):
    fields = ("cell_contents",)

    def list_children(self, value: CellType) -> list[Any]:
        with suppress(ValueError):
            return [value.cell_contents]
        return [MISSING]

    def create(self) -> CellType:
        return CellType()

    def refill(self, value: CellType, children: list[Any]) -> None:
        value.cell_contents = children[0]
        if children[0] is MISSING:
            del value.cell_contents


class _Partial(Adapter):
    fields = ("func", "args", "keywords", "__dict__")

    def list_children(self, value: Any) -> list[Any]:
        return [value.func, value.args, value.keywords, vars(value)]

    def create(self) -> Any:
        return partial(print)

    def refill(self, value: Any, children: list[Any]) -> None:
        value.__setstate__(tuple(children))


class _Reference(Adapter):
    """An object that only refers to others, and cannot be changed itself."""

    needs_children = True

    def __init__(
        self,
        fields: tuple[str, ...],
        read: Callable[[Any], list[Any]],
        build: Callable[..., Any],
        *,
        is_weak: bool = False,
    ) -> None:
        self.fields, self._read, self._build, self.is_weak = fields, read, build, is_weak

    def list_children(self, value: Any) -> list[Any]:
        return self._read(value)

    def build(self, children: list[Any]) -> Any:
        return self._build(*children)

    def refill(self, value: Any, children: list[Any]) -> None:
        pass


def _read_builtin_method(method: Any) -> list[Any]:
    """Return the class that defines it, since a subclass may override it; None for a class method."""
    target, name = method.__self__, method.__name__
    owners = (base for base in type(target).__mro__ if hasattr(vars(base).get(name), "__objclass__"))
    return [next((base for base in owners if vars(base)[name].__get__(target) == method), None), name, target]


def _bind_builtin_method(owner: type | None, name: str, target: Any) -> Any:
    return getattr(target, name) if owner is None else vars(owner)[name].__get__(target)


class _WeakCallback(NotAValue):
    _invalid_reason = (
        "called when an object is freed, which the checker cannot observe; store the object itself"
    )

    def __repr__(self) -> str:
        return "the callback of a weak reference"


def _read_weak_reference(reference: Any) -> list[Any]:
    return [reference() if reference.__callback__ is None else _WeakCallback()]


def _refer_weakly(target: Any) -> Any:
    return ref(set() if target is None else target)  # the set is freed at once


def _make_traceback() -> TracebackType:
    """A stored traceback loses its frames. It still shows `__aexit__` that there was an exception."""
    generator: Any = (None for _ in ())  # unlike the current frame, its frame keeps no caller alive
    return TracebackType(None, generator.gi_frame, 0, generator.gi_frame.f_lineno)


# -- locks and buffers


class _HeldLock(NotAValue):
    _invalid_reason = "still held when the step ends; a step is atomic, so release the lock within it"

    def __repr__(self) -> str:
        return "the lock"


_HELD: Final = _HeldLock()


class _Lock(Adapter):
    """A free lock has no children. One that is held has an invalid one."""

    def __init__(self, create: Callable[[], Any], is_held: Callable[[Any], bool]) -> None:
        self._create, self._is_held = create, is_held

    def list_children(self, value: Any) -> list[Any]:
        return [_HELD] if self._is_held(value) else []

    def create(self) -> Any:
        return self._create()

    def refill(self, value: Any, children: list[Any]) -> None:
        while not children and self._is_held(value):
            value.release()


class _Buffer(Adapter):
    fields = ("getvalue()", "tell()")
    has_identity = True

    def list_children(self, value: BytesIO) -> list[Any]:
        return [None, None] if value.closed else [value.getvalue(), value.tell()]

    def create(self) -> BytesIO:
        return BytesIO()

    def refill(self, value: Any, children: list[Any]) -> None:
        data, position = children
        if data is None:
            value.close()
        else:
            value.__setstate__((data, position, None))


class DequeWatch(Storable):
    """Notices what makes a loop over a deque raise, which its items need not show."""

    def __init__(self, items: deque[Any], is_mutated: bool = False) -> None:
        self.items, self._is_mutated, self._iterator = items, is_mutated, iter(items)

    @property
    def is_mutated(self) -> bool:
        try:
            next(self._iterator, None)  # even an exhausted iterator tests for a change
        except RuntimeError:
            return True
        return self._is_mutated


_BUILTIN_METHOD: Final = _Reference(
    ("__objclass__", "__name__", "__self__"), _read_builtin_method, _bind_builtin_method
)
_ADAPTERS: Final[dict[type, Adapter]] = {
    FunctionType: _Function(),
    CellType: _Cell(),
    partial: _Partial(),
    MethodType: _Reference(("__func__", "__self__"), lambda one: [one.__func__, one.__self__], MethodType),
    BuiltinFunctionType: _BUILTIN_METHOD,
    MethodWrapperType: _BUILTIN_METHOD,
    MappingProxyType: _Reference(("mapping",), gc.get_referents, MappingProxyType),
    ref: _Reference(("referent",), _read_weak_reference, _refer_weakly, is_weak=True),
    TracebackType: _Reference((), lambda _: [], _make_traceback),
    LockType: _Lock(allocate_lock, LockType.locked),
    RLock: _Lock(RLock, methodcaller("_is_owned")),
    BytesIO: _Buffer(),
    DequeWatch: _Reference(("items", "is_mutated"), lambda one: [one.items, one.is_mutated], DequeWatch),
}


@cache
def find_adapter(cls: Any) -> Adapter | None:
    return _ADAPTERS.get(cls) or _adapt_subclass(cls)
