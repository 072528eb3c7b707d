"""The functions that the engine implements, and those that it calls in CPython because they are pure.

The engine caches the result of a callout by its arguments. So the function must run no code of the model, and
its result must depend on neither the identity of an argument nor the order of a set.
"""

import copy
import dataclasses
import itertools
import operator
import sys
from abc import ABCMeta
from collections import Counter, defaultdict, deque
from collections.abc import Callable, Iterator
from enum import Enum, EnumType
from functools import _lru_cache_wrapper, cache
from pathlib import Path
from sysconfig import get_path
from types import FunctionType, GeneratorType, NoneType, UnionType
from typing import Any, Final

from dscheck._engine import NotCompiled
from dscheck.checker.notation.actions import choose, require
from dscheck.checker.notation.messages import unseal
from dscheck.checker.notation.model import Model
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.operations import abandon, fail, invoke, respond
from dscheck.checker.notation.processes import endings, generators, instances
from dscheck.checker.notation.processes.declaration import find_test
from dscheck.checker.notation.properties import before
from dscheck.checker.notation.tables import each
from dscheck.checker.notation.values import SCALARS
from dscheck.checker.rules.compiler import handlers, substitutes
from dscheck.checker.rules.compiler.code import NodeOp
from dscheck.checker.rules.compiler.objects import NUMBERS_AND_TEXTS, is_plain_enum
from dscheck.checker.rules.python_functions import find_behavior
from dscheck.common.user_frames import is_dscheck

BUILTINS: Final[dict[Any, str]] = {
    abs: "Abs",
    all: "All",
    any: "Any",
    bool: "Bool",
    dict: NodeOp.DICT,
    enumerate: "Enumerate",
    filter: "Filter",
    frozenset: "FrozenSet",
    getattr: "GetAttr",
    hasattr: "HasAttr",
    int: "Int",
    isinstance: NodeOp.IS_INSTANCE,
    iter: "Iter",
    len: "Len",
    list: NodeOp.LIST,
    map: "Map",
    max: "Max",
    min: "Min",
    next: "Next",
    range: "Range",
    reversed: "Reversed",
    set: NodeOp.SET,
    sorted: "Sorted",
    sum: "Sum",
    tuple: NodeOp.TUPLE,
    type: "Type",
    zip: "Zip",
    dict.fromkeys: "FromKeys",
    deque: "Deque",
    defaultdict: "DefaultDict",
    Counter: "Counter",
    itertools.chain: "Chain",
    itertools.chain.from_iterable: "ChainFromIterable",
    itertools.combinations: "Combinations",
    itertools.permutations: "Permutations",
    itertools.product: "Product",
    itertools.pairwise: "Pairwise",
    copy.copy: "Copy",
    copy.deepcopy: "Deepcopy",
    dataclasses.replace: "Replace",
    require: "Require",
    choose: "Choose",
    each: "Each",
    before: "Before",
    Node.send: "Send",
    Model.in_flight: "InFlight",
}
"""With their names in `Builtin` in code.rs."""

EVENTS: Final = (invoke, respond, abandon, fail)
"""The callout of each gives a number for its event, which the run then records."""


def is_at(position: Any, owner: Any, method: str, /, *args: Any) -> bool:
    """Implement `at`, whose method the engine could not pass to a callout."""
    process, names = _find_test(position, owner, method, args)
    return process.read_whether_at(owner, (owner, *args) if process.is_of_node else args, names)


def _find_test(
    position: Any, owner: Any, method: str, args: tuple[Any, ...]
) -> tuple[instances.Process, frozenset[str]]:
    return find_test(position, getattr(owner, method), args)


TRANSLATED: Final = (
    Model.is_majority,
    Node.reply,
    Node.broadcast,
    is_at,
    handlers.lacks_key,
    handlers.lacks_index,
)
"""The functions of dscheck that are compiled like a model's, besides those of `TRANSLATED_MODULES`."""
TRANSLATED_MODULES: Final = (
    generators.__name__,
    instances.__name__,
    endings.__name__,
    substitutes.__name__,
    "dscheck.checker.notation.assertions",
    "dscheck.checker.rules.conjunctions.trees",
)


SUBSTITUTES: Final[dict[Any, Any]] = {
    instances.Process.is_at: instances.Process.read_whether_at,
    generators.make_copyable: generators.open_unstarted,
    generators.find_generator: generators.find_unstarted,
}
"""What is compiled in place of a function that examines a run or a generator."""

_OPERATORS: Final[dict[str, Callable[..., Any]]] = {
    NodeOp.NOT: operator.not_,
    NodeOp.NEGATIVE: operator.neg,
    NodeOp.POSITIVE: operator.pos,
    NodeOp.INVERT: operator.invert,
    NodeOp.ADD: operator.add,
    NodeOp.SUB: operator.sub,
    NodeOp.MULT: operator.mul,
    NodeOp.DIV: operator.truediv,
    NodeOp.FLOOR_DIV: operator.floordiv,
    NodeOp.MOD: operator.mod,
    NodeOp.POW: operator.pow,
    NodeOp.ITEM: operator.getitem,
    NodeOp.LSHIFT: operator.lshift,
    NodeOp.RSHIFT: operator.rshift,
    NodeOp.BIT_OR: operator.or_,
    NodeOp.BIT_XOR: operator.xor,
    NodeOp.BIT_AND: operator.and_,
    NodeOp.EQ: operator.eq,
    NodeOp.LT: operator.lt,
    NodeOp.GT: operator.gt,
    NodeOp.IN: lambda item, holder: item in holder,
    NodeOp.SLICE: lambda holder, *bounds: holder[slice(*bounds)],
}
_PLAIN_METACLASSES: Final = (type, ABCMeta, EnumType)


def format_field(value: Any, conversion: int, spec: str | None) -> str:
    """Implement a replacement field of an f-string."""
    converters: dict[int, Callable[[Any], str]] = {ord("s"): str, ord("r"): repr, ord("a"): ascii}
    return format(converters[conversion](value) if conversion in converters else value, spec or "")


def _operate(name: str, *operands: Any) -> Any:
    return _OPERATORS[name](*operands)


def _call_method(name: str, owner: Any, /, *arguments: Any, **keywords: Any) -> Any:
    given = (*arguments, *keywords.values())
    if name == "format" and not NUMBERS_AND_TEXTS.issuperset(map(type, given)):  # "{0.term}" reads a variable
        raise NotCompiled("it calls str.format with an object")
    return getattr(owner, name)(*arguments, **keywords)


def _iterate(value: Any) -> tuple[Any, ...]:
    return tuple(value)


def _measure(value: Any) -> int:
    return len(value)


def _find_magnitude(value: Any) -> Any:
    return abs(value)


def is_subclass(cls: type, classes: Any) -> bool:
    if type(classes) in (tuple, UnionType):
        return any(is_subclass(cls, one) for one in getattr(classes, "__args__", classes))
    if type(classes) not in _PLAIN_METACLASSES or "__class__" in {
        n for b in cls.__mro__[:-1] for n in vars(b)
    }:
        raise NotCompiled("it calls isinstance with something other than plain classes")
    return issubclass(GeneratorType if cls is generators.Unstarted else cls, classes)


def _lacks_attribute(cls: Any, name: str) -> bool:
    """The records of a compiled run have only their fields."""
    has_hook = any("__getattr__" in vars(base) for base in cls.__mro__)
    is_field = name in getattr(cls, "__dataclass_fields__", ())
    return not (has_hook or is_field or name.startswith("_") or hasattr(cls, name))


KNOWN: Final[dict[str, Any]] = {
    "NoneType": NoneType,
    "Bool": bool,
    "Int": int,
    "Str": str,
    NodeOp.TUPLE: tuple,
    NodeOp.LIST: list,
    "Deque": deque,
    NodeOp.DICT: dict,
    NodeOp.SET: set,
    "FrozenSet": frozenset,
    "Range": range,
    "Operate": _operate,
    NodeOp.CALL_METHOD: _call_method,
    "IsSubclass": is_subclass,
    "LacksAttribute": _lacks_attribute,
    "Address": Node.send,
    "Select": Model.in_flight,
    "Unseal": unseal,
    "Len": _measure,
    "Abs": _find_magnitude,
    "Iterate": _iterate,
}
"""By their names in `Known` in code.rs."""

_PURE_ON_ANY: Final = (
    *(
        Model.all,
        Model.pairs,
        Model.in_flight,
        vars(Node)["peers"].fget,
        is_subclass,
        _lacks_attribute,
        super,
        callable,
        substitutes.is_logged,
        substitutes.has_method,
    ),
    *(generators.find_reference, generators.find_resume, generators.find_iterator),
    *(generators.describe_site, instances.note_left, instances.find_position, _find_test),
)
_PURE_ON_DATA: Final = (_operate, _call_method, _iterate, _measure, _find_magnitude, format_field)


def is_pure(function: Any) -> bool:
    """Return whether a function may be a callout. `call_pure` then checks the arguments."""
    if isinstance(function, EnumType):
        return is_plain_enum(function)
    if any(function is one for one in (*_PURE_ON_ANY, *_PURE_ON_DATA, *substitutes.CALLOUTS)):
        return True
    behavior = find_behavior(function)
    return _reads_logging(function) or (behavior is not None and behavior.is_pure and not behavior.is_lazy)


def _reads_logging(function: Any) -> bool:
    logging = sys.modules.get("logging")
    return logging is not None and (function is logging.getLogger or function is logging.Logger.isEnabledFor)


def call_pure(function: Any, arguments: list[Any], keywords: dict[str, Any]) -> Any:
    """Raises NotCompiled if the call raises, or if its result might differ next time."""
    if function is super and not isinstance(arguments[-1], Model | Node):
        raise NotCompiled("it calls super() on a record")
    if not (any(function is one for one in _PURE_ON_ANY) or _reads_logging(function)):
        _check_arguments(function, arguments, keywords)
    try:
        result = function(*arguments, **keywords)
    except NotCompiled:
        raise
    except Exception as error:
        raise NotCompiled(f"it raises {type(error).__name__}") from None
    if isinstance(function, _lru_cache_wrapper) and not _is_data((result,)):  # later calls would share it
        raise NotCompiled("a cached function returns a mutable object")
    if (function in substitutes.CALLOUTS or find_behavior(function)) and not _is_data(result):
        raise NotCompiled("the result of a library's function is not compiled")
    return result


def _check_arguments(function: Any, arguments: list[Any], keywords: dict[str, Any]) -> None:
    given = [*arguments, *keywords.values()]
    if function in substitutes.CALLOUTS:
        function, *given = given
    if isinstance(function, _lru_cache_wrapper):  # it could read the variables of a node
        is_allowed = all(map(_is_scalar_or_tuple, given))
    else:
        behavior = find_behavior(function)
        is_allowed = all(map(_is_data, given)) and not (
            behavior and behavior.calls and any(map(callable, given))
        )
    if not is_allowed:
        raise NotCompiled("the operation is not compiled for such an object")


def _is_scalar_or_tuple(value: Any) -> bool:
    return all(map(_is_scalar_or_tuple, value)) if type(value) is tuple else type(value) in SCALARS


def _is_data(value: Any) -> bool:
    cls: Any = type(value)
    if cls in (tuple, list, range):
        return cls is range or all(type(item) is not list and _is_data(item) for item in value)
    if isinstance(value, Iterator):
        return cls is type(iter(())) and _is_data(tuple(copy.copy(value)))
    if isinstance(value, Enum | EnumType):
        return is_plain_enum(cls if isinstance(value, Enum) else value)
    if isinstance(value, Node):
        special = (name for base in cls.__mro__ if base not in Node.__mro__ for name in vars(base))
        return not any(name.startswith("__") and callable(getattr(cls, name, None)) for name in special)
    return (cls in NUMBERS_AND_TEXTS and value == value) or cls in (*_PLAIN_METACLASSES, UnionType)  # not NaN


def is_translated(function: FunctionType) -> bool:
    is_listed = function in TRANSLATED or function.__globals__.get("__name__") in TRANSLATED_MODULES
    return is_listed or not _is_of_library(function.__code__.co_filename)


@cache
def _is_of_library(file: str) -> bool:
    """Return whether a file is of dscheck or the standard library, whose globals nothing watches."""
    parents = Path(file).resolve().parents
    is_installed = any(Path(get_path(name)).resolve() in parents for name in ("purelib", "platlib"))
    is_standard = Path(get_path("stdlib")).resolve() in parents and not is_installed
    return is_dscheck(file) or is_standard or file.startswith("<frozen")
