"""Abstract objects. A `Summary` stands for some objects of one class, and a `Value` for any of several.

The objects are either those at one position of a variable or constant, or those that one expression creates.
"""

from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Hashable, ItemsView, Iterable, Iterator, KeysView, Sequence, ValuesView
from dataclasses import dataclass, is_dataclass
from enum import Enum, auto
from types import NoneType
from typing import Any, Final

from dscheck.checker.notation.precision import HolderName

DICTS: Final = (dict, defaultdict, Counter, OrderedDict)
SETS: Final = (set, frozenset)
LISTS: Final = (list, deque)
VIEWS: Final = (KeysView, ValuesView, ItemsView)


SET_ORDER: Final = HolderName("the order of a set")
"""The label of all sets."""
UNKNOWN_SETS: Final = HolderName("the order of the sets in unknown code")


class UnknownUseError(Exception):
    """The analysis has no rule for a call. Its arguments then escape."""


class UnboundedUseError(Exception):
    """Unknown code may use any variable, or the analysis of a method takes too long."""


class Part(Enum):
    """The parts of a summary besides attributes, string keys, and the positions of a tuple."""

    ANY = auto()
    """An item at an unknown key or position."""
    KEYS = auto()
    SOURCE = auto()
    """The dict of a view, the receiver of a method, or the result of a call."""


class Distinct(Enum):
    """What differs between any two items of an iterable, and so can serve as a key."""

    NOTHING = auto()
    ITEM = auto()
    FIRST = auto()
    """The first part of each item, which is a tuple."""


class Code:
    """The class of a summary whose `constant` is a function, class or module."""


class Unknown:
    """The class of a summary whose objects may run unknown code in any operation."""


class Frame:
    """The class of a summary whose parts are local variables."""


@dataclass(eq=False)
class Summary:
    cls: type
    samples: Sequence[Any] = ()
    """Objects that together have all its parts; none if the method creates it."""
    labels: frozenset[HolderName] = frozenset()
    """Where the state has it."""
    constant: Any = None
    length: int | None = None
    """The length of a tuple, if it is known."""
    depth: int = 0
    """The number of objects around its samples."""
    has_all_samples: bool = False
    """Whether each of its objects equals a sample, and these are plain values."""

    @property
    def is_sequence(self) -> bool:
        return issubclass(self.cls, (tuple, *LISTS))

    @property
    def is_iterator(self) -> bool:
        return self.cls is Iterator

    @property
    def is_container(self) -> bool:
        return self.is_sequence or self.cls in (*DICTS, *SETS)

    @property
    def is_mutable(self) -> bool:
        is_frozen = getattr(getattr(self.cls, "__dataclass_params__", None), "frozen", False)
        return not (is_frozen or self.cls in ATOMS or issubclass(self.cls, (tuple, frozenset, Enum, Code)))


Value = frozenset[Summary]
Parts = dict[Hashable, Value]

ATOMS: Final[dict[type, Value]] = {
    cls: frozenset([Summary(cls)]) for cls in (NoneType, bool, int, float, str, bytes, range)
}
NOTHING: Final[Value] = frozenset()
NONE: Final = ATOMS[NoneType]
BOOL: Final = ATOMS[bool]
INT: Final = ATOMS[int]
STR: Final = ATOMS[str]
INTEGERS: Final = INT | BOOL
NUMBERS: Final = INTEGERS | ATOMS[float]


def only(summary: Summary) -> Value:
    return frozenset([summary])


def unite(values: Iterable[Value]) -> Value:
    return NOTHING.union(*values)


def select_iterators(value: Value) -> Value:
    return frozenset(summary for summary in value if summary.is_iterator)


def has_unknown(value: Iterable[Summary]) -> bool:
    return any(summary.cls is Unknown for summary in value)


def is_record_class(cls: type) -> bool:
    return is_dataclass(cls) or hasattr(cls, "_fields")


def may_be_record(value: Value) -> bool:
    classes = (summary.cls for summary in value)
    return any(issubclass(cls, (tuple, frozenset, Unknown)) or is_record_class(cls) for cls in classes)


def are_classes(value: Value) -> bool:
    """A metaclass could change what `isinstance` and `|` do."""
    return all(summary.cls is Code and type(summary.constant) is type for summary in value)


def are_all(value: Value, *classes: type) -> bool:
    return all(issubclass(summary.cls, classes) for summary in value)
