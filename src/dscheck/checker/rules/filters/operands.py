"""The operands of a loop's test: names, attributes and items that do not depend on the element.

In ``for m in self.sent if m.term == s.term and m.dst in peers``, the operands are `s.term` and `peers`. Each
is compiled to a function that reads its value from the running frame and the state.

Operands are read before Python would read them, and even if it never does. So a read must not raise, or run
any code of the model, such as a property. It returns `UNKNOWN` instead. It may read a variable of the model.
The run records that read, so its result is reused in fewer states, but it stays correct.

The test must not run code of the model either, such as an `__eq__`. So it is evaluated only on plain values:

>>> class Fuzzy(int):
...     def __eq__(self, other): return True
>>> is_plain((1, frozenset("a"))), is_plain([1]), is_plain(Fuzzy(1))
(True, False, False)
"""

import ast
import re
from abc import ABCMeta
from collections import namedtuple
from collections.abc import Callable, Container, Mapping
from dataclasses import fields, is_dataclass
from enum import Enum, EnumType
from functools import cache
from types import FrameType, MemberDescriptorType, ModuleType
from typing import TYPE_CHECKING, Any, Final

from dscheck._engine import Packed
from dscheck.checker.notation.constants import ReadOnlyDict, ReadOnlyList, ReadOnlySet
from dscheck.checker.notation.messages import unwrap_hash
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.run import Place
from dscheck.checker.notation.tables import TrackedTable
from dscheck.checker.notation.variables import TableVariable, Variable

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout
    from dscheck.checker.notation.run import Run


_PLAIN_LEAVES: Final = frozenset((type(None), bool, int, str, bytes, type))
_MAX_DEPTH: Final = 20
_HOOK: Final = re.compile(r"__(eq|ne|hash|bool|len|contains|iter|getitem|getattribute|getattr|class|index)__")
"""The special methods through which the test of a loop could run code of the model.

`__lt__` and the arithmetic methods are not among them, because the test orders only built-in numbers, tuples
and frozensets, and computes only with built-in values. For any other value it gives up.
"""
_FIELD_DESCRIPTORS: Final = (MemberDescriptorType, type(vars(namedtuple("Pair", "first"))["first"]))
"""The descriptors that only fetch a stored field: those of `__slots__` and of a named tuple."""
MISSING: Final = object()


def is_plain(value: Any, depth: int = _MAX_DEPTH) -> bool:
    """Return whether a value is immutable, and can be compared and taken apart without the model's code.

    A node counts as immutable. The object is only an identifier, and its variables are stored in the state.
    """
    cls: Any = type(value)
    if cls in _PLAIN_LEAVES:
        return True
    if cls is float:
        return bool(value == value)  # whether a tuple contains nan depends on its identity
    if cls is not tuple and cls is not frozenset:
        if (names := list_fields(cls)) is None:
            return False
        value = [getattr(value, name, MISSING) for name in names]
    return depth > 0 and all(type(part) in _PLAIN_LEAVES or is_plain(part, depth - 1) for part in value)


@cache
def list_fields(cls: Any) -> tuple[str, ...] | None:
    """Return the fields that must be plain for an instance of the class to be plain; None if it never is.

    a class with a custom metaclass, or its own `_HOOK` method    None: a test could run that code
    a node, or an enum (of objects, ints or strings)              (): it has no parts to check
    a named tuple, or a frozen dataclass with `==`                its fields, if all are stored, not computed
    any other class                                               None
    """
    if type(cls) not in (type, ABCMeta, EnumType):
        return None
    # The classes whose methods may be the model's code. Those of Python and the engine are known to be safe.
    own = [base for base in cls.__mro__ if base.__module__ not in ("builtins", "enum", "dscheck._engine")]
    if any(
        _HOOK.fullmatch(name) and not _is_generated(hook) for base in own for name, hook in vars(base).items()
    ):
        return None
    if issubclass(cls, Node):
        return ()
    if issubclass(cls, Enum):
        return () if cls._member_type_ in (object, int, str) else None
    if issubclass(cls, tuple):
        names = tuple(getattr(cls, "_fields", ()))
        descriptors = [find_class_attribute(cls, name) for name in names]
        return names if names and all(type(field) in _FIELD_DESCRIPTORS for field in descriptors) else None
    has_builtin_base = len(own) != len(cls.__mro__) - 1  # other than `object`
    return None if has_builtin_base else _list_dataclass_fields(cls)


def _list_dataclass_fields(cls: Any) -> tuple[str, ...] | None:
    # The constructor need not set a field with `init=False`, so an instance may lack it. Rejecting a class is
    # always safe: the loop then skips fewer elements.
    if not is_dataclass(cls) or not all(field.init for field in fields(cls)):
        return None
    params = getattr(cls, "__dataclass_params__")  # noqa: B009 - it has no declared type
    names = tuple(field.name for field in fields(cls))
    kinds = (type(find_class_attribute(cls, name)) for name in names)
    is_stored = all(kind in _FIELD_DESCRIPTORS or not hasattr(kind, "__get__") for kind in kinds)
    return names if params.frozen and params.eq and is_stored else None


def _is_generated(hook: Any) -> bool:
    code = getattr(unwrap_hash(hook), "__code__", None)
    return code is not None and code.co_qualname.startswith("__create_fn__.")


def find_class_attribute(cls: Any, name: str) -> Any:
    """Return an attribute of a class without calling its descriptor; MISSING if there is none."""
    for base in cls.__mro__:
        if name in base.__dict__:
            return base.__dict__[name]
    return MISSING


UNKNOWN: Final = object()
"""The value of an operand that cannot be read, or is not plain."""

# For the right side of `in`: the immutable class that has the same members as each container. The `ReadOnly`
# classes are those of a model's constant lists, sets and dicts.
_COPY_OF_CONSTANT: Final[dict[type, Any]] = {
    ReadOnlyList: tuple,
    ReadOnlySet: frozenset,
    ReadOnlyDict: frozenset,
}
_COPY_OF_LOCAL: Final[dict[type, Any]] = {list: tuple, set: frozenset, dict: frozenset}


class Scope:
    """The names of a frame, and the variables of the model that it runs on."""

    def __init__(self, frame: FrameType, local_names: Container[str], run: Run, layout: Layout) -> None:
        self._frame, self._local_names, self._run, self._layout = frame, local_names, run, layout
        self._locals: Mapping[str, Any] = {}

    def read_all(self, operands: list[Operand]) -> list[Any]:
        self._locals = self._frame.f_locals
        return [operand(self) for operand in operands]

    def read_name(self, name: str) -> Any:
        if name in self._local_names:
            return self._locals.get(name, UNKNOWN)
        names = self._frame.f_globals
        return (names if name in names else self._frame.f_builtins).get(name, UNKNOWN)

    def read_container(self, name: str) -> Any:
        """Read a name on the right of `in`, and return an immutable copy of a local or constant container.

        A global list, set or dict is not copied, because it may be a memo that still grows. It is returned as
        it is, and so is not plain.
        """
        value = self.read_name(name)
        copy = _COPY_OF_LOCAL.get(type(value)) if name in self._local_names else None
        return _freeze(value) if copy is None else _copy(value, copy)

    def read_attribute(self, base: Any, name: str) -> Any:
        cls: Any = type(base)
        if issubclass(type(base), (Model, Node)):
            return self._read_member(base, name)
        if cls is ModuleType:
            return vars(base).get(name, UNKNOWN)
        if cls is EnumType:
            return base.__members__.get(name, UNKNOWN)
        return getattr(base, name, UNKNOWN) if name in (list_fields(cls) or ()) else UNKNOWN

    def read_item(self, base: Any, index: Any) -> Any:
        cls: Any = type(base)
        if not is_plain(index):
            return UNKNOWN
        if cls is TrackedTable:
            place = base.find_value_place(index)
            # A table of another model is not part of this run's state.
            return self._read(place) if place and place.owner.layout is self._layout else UNKNOWN
        if cls is ReadOnlyDict:
            return base.get(index, UNKNOWN)
        is_sequence = cls in (tuple, ReadOnlyList) or (issubclass(type(base), tuple) and list_fields(cls))
        has_index = is_sequence and type(index) is int and -len(base) <= index < len(base)
        return base[index] if has_index else UNKNOWN

    def _read(self, place: Place) -> Any:
        """Read a place, unless it has containers, which the method may have changed since."""
        value = self._run.read(place)
        return UNKNOWN if type(value) is Packed else value

    def _read_member(self, owner: Model | Node, name: str) -> Any:
        cls: Any = type(owner)
        declared = _find_member(cls, name)
        if type(declared) is Variable:
            place = self._layout.find_place(owner, declared.name)
            return self._read(place) if place else UNKNOWN
        if type(declared) is TableVariable and not self._layout.has_real_object(owner, name):
            return declared.get(owner)  # a `TrackedTable`, which reads nothing until `read_item`
        if declared is UNKNOWN or isinstance(declared, Variable):
            return UNKNOWN
        return vars(owner).get(name, UNKNOWN if declared is MISSING else declared)


Operand = Callable[[Scope], Any]


def compile_operand(node: ast.expr, bound: Container[str], is_container: bool = False) -> Operand | None:
    """Compile a constant, or a path such as `s.next[peer]`; return None for any other expression.

    The path must not use the `bound` names, which hold the loop's element. Nor may it use a name that starts
    with `__`, which Python may have mangled. `is_container` is for the right side of `in`: a list, set or
    dict is then replaced by an immutable value with the same members.
    """
    if is_container:
        if isinstance(node, ast.Name) and compile_operand(node, bound):
            return lambda scope: scope.read_container(node.id)
        read = compile_operand(node, bound)
        return read and (lambda scope: _freeze(read(scope)))
    match node:
        case ast.Constant(value=constant):
            return lambda scope: constant
        case ast.Name(id=name) if name not in bound and not name.startswith("__"):
            return lambda scope: scope.read_name(name)
        case ast.Attribute(attr=name) if not name.startswith("__"):
            if base := compile_operand(node.value, bound):
                return lambda scope: scope.read_attribute(base(scope), name)
        case ast.Subscript():
            items, index = compile_operand(node.value, bound), compile_operand(node.slice, bound)
            if items and index:
                return lambda scope: scope.read_item(items(scope), index(scope))
    return None


def _freeze(container: Any) -> Any:
    copy = _COPY_OF_CONSTANT.get(type(container))
    return container if copy is None else _copy(container, copy)


def _copy(container: Any, copy: Callable[[Any], Any]) -> Any:
    return copy(container) if all(map(is_plain, container)) else UNKNOWN


@cache
def _find_member(cls: Any, name: str) -> Any:
    """Return the class attribute that defines a member; UNKNOWN if reading the member may run code."""
    declared = find_class_attribute(cls, name)
    is_computed = hasattr(type(declared), "__get__") and type(declared) not in (Variable, TableVariable)
    return UNKNOWN if is_computed or cls.__getattribute__ is not object.__getattribute__ else declared
