"""What the functions of Python do with their arguments. All analyses of a model's source read this table.

>>> find_behavior(sorted).is_pure, find_behavior(sorted).calls, find_behavior(zip).is_lazy
(True, ('key',), True)
>>> find_behavior(open) is None
True

A row is about plain data. A special method of an argument, and a function that is passed, may do anything.
A method's receiver is its first argument. The tests compare each row with CPython.
"""

import ast
import sys
from collections import deque
from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, replace
from enum import Enum, auto
from functools import cache
from itertools import takewhile
from types import BuiltinFunctionType, ModuleType, NoneType
from typing import Any, Final, get_args, get_origin

from dscheck.checker.notation.code_index.libraries import is_standard


class Item:
    """In the type of a result: an item of an argument that the function iterates over or changes."""


class Argument:
    """In the type of a result: an argument itself."""


class Returned:
    """In the type of a result: what a function among the arguments has returned."""


class Number:
    """In the type of a result: an int if the function gets only integers, and otherwise also a float."""


class Order(Enum):
    """When the result can show the order of the arguments that the function iterates over."""

    NEVER = auto()
    WITH_OPTIONS = auto()
    """Only with a further argument, such as `key`, or for items such as floats and partly ordered values."""
    ALWAYS = auto()


class Effect(Enum):
    NONE = auto()
    CHANGES_FIRST = auto()
    """The function changes its first argument, and may put the others, or their items, into it."""
    OUTPUT = auto()
    """The function writes to a log or a stream, or asks for its settings, and changes no argument."""


class Raises(Enum):
    """When a call with the right number of integers, or of texts for a method of `str`, may raise."""

    NEVER = auto()
    FOR_ZERO_DIVISOR = auto()
    SOMETIMES = auto()


_NONE: Final = range(0)
_FIRST: Final = range(1)
_SECOND: Final = range(1, 2)
_ALL: Final = range(sys.maxsize)
_OTHERS: Final = _ALL[1:]


@dataclass(frozen=True)
class Behavior:
    returns: Any = Any
    """The type of the result."""
    iterates: range = _NONE
    """The positions of the arguments that it iterates over. It advances an iterator there."""
    order: Order = Order.ALWAYS
    takes_any_iterable: bool = True
    """Whether such an argument may be of any iterable class, such as a set."""
    may_stop_early: bool = False
    """Whether it may return before the end of such an argument, unless it is lazy."""
    may_be_endless: bool = False
    """Whether the iterator that it returns may never end."""
    has_iterators: bool = False
    """Whether its result contains iterators, which outlive a function that consumes the result."""
    calls: tuple[int | str, ...] = ()
    """The positions and keywords of the arguments that it calls."""
    effect: Effect = Effect.NONE
    raises: Raises = Raises.SOMETIMES

    @property
    def is_pure(self) -> bool:
        """Whether equal arguments give equal results, and it changes nothing but the iterators it gets."""
        return self.effect is Effect.NONE

    @property
    def is_lazy(self) -> bool:
        """Whether it returns an iterator, which keeps the arguments and uses them later."""
        return any(get_origin(part) is Iterator for part in (self.returns, *get_args(self.returns)))

    @property
    def consumes_first(self) -> bool:
        """Whether it iterates over its only positional argument at once, and keeps no reference to it."""
        return self.is_pure and 0 in self.iterates and not self.is_lazy

    @property
    def may_show_order(self) -> bool:
        """Whether its result or effect may show the order of a set among its arguments."""
        return bool(self.iterates) and self.takes_any_iterable and self.order is not Order.NEVER


def _items(cls: Any, item: Any = Item) -> Any:
    """Return the type of a container or iterator with such items."""
    return cls[item, ...] if cls is tuple else cls[item]


_ITEMS: Final = _items(Iterator)
_ROWS: Final = _items(Iterator, _items(tuple))
_KEY: Final = ("key",)
_TEST: Final = Behavior(bool, raises=Raises.NEVER)
_CHANGE: Final = Behavior(NoneType, effect=Effect.CHANGES_FIRST)
_TAKE: Final = replace(_CHANGE, returns=Item | Argument)
_LOG: Final = Behavior(NoneType, effect=Effect.OUTPUT)
_LOG_NAMES: Final = "debug info warning error exception critical log"

_TABLE: Final[dict[str, dict[str, Behavior]]] = {
    "builtins": {
        "bool callable": _TEST,
        "isinstance issubclass": Behavior(bool),
        "int": Behavior(int, raises=Raises.NEVER),
        "len ord": Behavior(int),
        "abs round": Behavior(Number, raises=Raises.NEVER),
        "divmod": Behavior(tuple[Number, Number], raises=Raises.FOR_ZERO_DIVISOR),
        "float": Behavior(float),
        "bin hex oct": Behavior(str, raises=Raises.NEVER),
        "ascii chr format repr str": Behavior(str),
        "range": Behavior(range),
        "pow": Behavior(int | float | complex),
        "slice type": Behavior(),
        "all any": Behavior(bool, _FIRST, Order.NEVER, may_stop_early=True),
        "set": Behavior(_items(set), _FIRST, Order.NEVER),
        "frozenset": Behavior(_items(frozenset), _FIRST, Order.NEVER),
        "sum": Behavior(Any, _FIRST, Order.WITH_OPTIONS),
        "min max": Behavior(Item | Argument, _FIRST, Order.WITH_OPTIONS, calls=_KEY, raises=Raises.NEVER),
        "sorted": Behavior(_items(list), _FIRST, Order.WITH_OPTIONS, calls=_KEY),
        "list": Behavior(_items(list), _FIRST),
        "tuple": Behavior(_items(tuple), _FIRST),
        "bytes": Behavior(bytes, _FIRST),
        "bytearray dict dict.fromkeys": Behavior(Any, _FIRST),
        "next": Behavior(Item | Argument, _FIRST, takes_any_iterable=False, may_stop_early=True),
        "iter": Behavior(_items(Iterator, Item | Returned), _FIRST, may_be_endless=True, calls=(0,)),
        "reversed": Behavior(_ITEMS, _FIRST, takes_any_iterable=False),
        "enumerate": Behavior(_items(Iterator, _items(tuple, Item | int)), _FIRST),
        "zip": Behavior(_ROWS, _ALL),
        "map": Behavior(_items(Iterator, Returned), _OTHERS, calls=(0,)),
        "filter": Behavior(_ITEMS, _SECOND, calls=(0,)),
        "print": _LOG,
    },
    "builtins:str": {
        "isalnum isalpha isdecimal isdigit isidentifier islower isnumeric isspace isupper": _TEST,
        "endswith startswith": _TEST,
        "count find rfind": Behavior(int, raises=Raises.NEVER),
        "index rindex": Behavior(int),
        "capitalize casefold lower lstrip removeprefix removesuffix": Behavior(str, raises=Raises.NEVER),
        "replace rstrip strip swapcase title upper": Behavior(str, raises=Raises.NEVER),
        "center ljust rjust zfill": Behavior(str),
        "rsplit split splitlines": Behavior(_items(list, str)),
        "partition rpartition": Behavior(_items(tuple, str)),
        "encode": Behavior(bytes),
        "join": Behavior(str, _SECOND),
    },
    "builtins:int": {"bit_count bit_length": Behavior(int, raises=Raises.NEVER)},
    "builtins:list": {
        "count index": Behavior(int),
        "copy": Behavior(),
        "append clear insert remove reverse": _CHANGE,
        "extend": replace(_CHANGE, iterates=_SECOND),
        "sort": replace(_CHANGE, calls=_KEY),
        "pop": _TAKE,
    },
    "builtins:dict": {"copy get items keys values": Behavior()},
    "builtins:set": {
        "difference intersection union": Behavior(Any, _OTHERS, Order.NEVER, may_stop_early=True),
        "symmetric_difference": Behavior(Any, _SECOND, Order.NEVER),
        "isdisjoint issubset issuperset": Behavior(bool, _SECOND, Order.NEVER, may_stop_early=True),
    },
    "math": {
        "ceil floor gcd lcm trunc": Behavior(int, raises=Raises.NEVER),
        "comb factorial isqrt perm": Behavior(int),
        "isclose isfinite isinf isnan": Behavior(bool),
        "acos asin atan atan2 cbrt copysign cos degrees exp exp2 expm1 fabs fmod hypot": Behavior(float),
        "ldexp log log10 log1p log2 pow radians remainder sin sqrt tan tanh": Behavior(float),
        "acosh asinh atanh cosh erf erfc gamma lgamma nextafter sinh ulp": Behavior(float),
        "fsum": Behavior(float, _FIRST, Order.WITH_OPTIONS),
        "prod": Behavior(Any, _FIRST, Order.WITH_OPTIONS),
    },
    "operator": {
        "eq ge gt le lt ne not_ truth": _TEST,
        "contains": Behavior(bool, _FIRST, Order.NEVER, may_stop_early=True),
        "countOf": Behavior(int, _FIRST, Order.NEVER),
        "index": Behavior(int, raises=Raises.NEVER),
        "abs": Behavior(Number, raises=Raises.NEVER),
        "add and_ concat floordiv getitem invert itemgetter lshift mod mul neg or_ pos": Behavior(),
        "pow rshift sub truediv xor": Behavior(),
    },
    "itertools": {
        "chain": Behavior(_ITEMS, _ALL),
        "islice": Behavior(_ITEMS, _FIRST),
        "cycle": Behavior(_ITEMS, _FIRST, may_be_endless=True),
        "compress": Behavior(_ITEMS, range(2)),
        "dropwhile filterfalse takewhile": Behavior(_ITEMS, _SECOND, calls=(0,)),
        "starmap": Behavior(_items(Iterator, Returned), _SECOND, calls=(0,)),
        "batched combinations combinations_with_replacement pairwise permutations": Behavior(_ROWS, _FIRST),
        "product": Behavior(_ROWS, _ALL),
        "zip_longest": Behavior(_items(Iterator, _items(tuple, Item | Argument | None)), _ALL),
        "count": Behavior(_items(Iterator, Number | Argument), may_be_endless=True),
        "repeat": Behavior(_items(Iterator, Argument), may_be_endless=True),
        "accumulate": Behavior(_items(Iterator, Any), _FIRST, calls=(1, "func")),
        "groupby": Behavior(_items(Iterator, Any), _FIRST, has_iterators=True, calls=(1, "key")),
        "chain.from_iterable": Behavior(_items(Iterator, Any), _FIRST),
        "tee": Behavior(_items(tuple, _ITEMS), _FIRST, has_iterators=True),
    },
    "functools": {"reduce": Behavior(Item | Argument | Returned, _SECOND, calls=(0,))},
    "heapq": {
        "nlargest nsmallest": Behavior(_items(list), _SECOND, may_stop_early=True, calls=(2, "key")),
        "merge": Behavior(_ITEMS, _ALL, calls=_KEY),
        "heapify heappush": _CHANGE,
        "heappop heappushpop heapreplace": _TAKE,
    },
    "bisect": {
        "bisect_left bisect_right": Behavior(int, calls=_KEY),
        "insort_left insort_right": replace(_CHANGE, calls=_KEY),
    },
    "collections": {
        "deque": Behavior(_items(deque), _FIRST),
        "Counter OrderedDict": Behavior(Any, _FIRST),
        "Counter.elements": Behavior(_ITEMS, _FIRST, takes_any_iterable=False),
        "Counter.most_common Counter.total": Behavior(),
        "deque.extendleft": replace(_CHANGE, iterates=_SECOND),
    },
    "copy": {"copy deepcopy": Behavior()},
    "dataclasses": {"asdict astuple replace": Behavior(), "is_dataclass": _TEST},
    "fractions": {"Fraction": Behavior()},
    "statistics": {
        "mean": Behavior(int | float, _FIRST, Order.WITH_OPTIONS),
        "median": Behavior(Item | float, _FIRST, Order.WITH_OPTIONS),
        "median_high median_low": Behavior(Item, _FIRST, Order.WITH_OPTIONS),
    },
    "logging": {_LOG_NAMES: _LOG},
    "logging:Logger": {_LOG_NAMES: _LOG, "isEnabledFor": replace(_LOG, returns=bool)},
}
"""By module or class, and then by names. A function that is not here may do anything."""


def list_rows() -> Iterator[tuple[str, Any, Behavior]]:
    """Yield the name, the function and the behavior of each row whose module has been imported."""
    return iter(_index(_list_imported()).values())


def find_behavior(function: object) -> Behavior | None:
    """A function is recognised by its identity, so neither an alias nor a shadowed name misleads this."""
    row = _index(_list_imported()).get(_identify(function))
    return row[2] if row else None


@cache
def list_behaviors(name: str, *, only_methods: bool = False) -> tuple[Behavior, ...]:
    """Return the behaviors of all functions and methods with this name, for code that is not resolved."""
    return tuple(
        behavior
        for owner, rows in _TABLE.items()
        for names, behavior in rows.items()
        for path in names.split()
        if path.rpartition(".")[2] == name and (":" in owner or "." in path or not only_methods)
    )


def list_iterated(call: ast.Call, behavior: Behavior) -> list[ast.expr]:
    """Return the arguments that a call surely uses only by iterating over them."""
    if behavior.order is Order.WITH_OPTIONS and behavior.calls and len(call.args) > 1:  # as in `max(a, b)`
        return []
    known = takewhile(lambda argument: not isinstance(argument, ast.Starred), call.args)
    return [argument for position, argument in enumerate(known) if position in behavior.iterates]


def resolve_global(node: ast.expr, find_name: Callable[[str], object]) -> object:
    """Return what a name stands for, or a member of a module or logger such as `math.floor`; or else None."""
    match node:
        case ast.Name(name):
            return find_name(name)
        case ast.Attribute(owner, name):
            holder = resolve_global(owner, find_name)
            if type(holder) is ModuleType:
                return vars(holder).get(name)
            if type(holder).__module__ == "logging" and name not in getattr(holder, "__dict__", ()):
                return getattr(type(holder), name, None)
            if find_behavior(holder) and find_behavior(member := getattr(holder, name, None)):
                return member  # such as `chain.from_iterable`
    return None


MODULES: Final = tuple(dict.fromkeys(owner.partition(":")[0] for owner in _TABLE))


def _list_imported() -> tuple[str, ...]:
    """A model cannot have a function of any other module, and importing them all would slow each start."""
    return tuple(filter(sys.modules.__contains__, MODULES))


@cache
def _index(modules: tuple[str, ...]) -> dict[Hashable, tuple[str, Any, Behavior]]:
    index = {}
    for owner, rows in _TABLE.items():
        module, *classes = owner.split(":")
        if module not in modules or not is_standard(module):
            continue
        for names, behavior in rows.items():
            for name in names.split():
                path = [*classes, *name.split(".")]
                function: Any = sys.modules[module]
                for part in path:
                    function = getattr(function, part, None)
                if function is not None:  # some exist only in one version of Python
                    index[_identify(function)] = ".".join((module, *path)), function, behavior
    return index


def _identify(function: object) -> Hashable:
    """Each access to a method such as `dict.fromkeys` gives a new, equal object."""
    return function if type(function) is BuiltinFunctionType else id(function)
