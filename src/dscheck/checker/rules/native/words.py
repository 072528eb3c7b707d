"""Converts between Python's objects and words; see engine/model/src/native/memory.rs."""

from collections import deque
from collections.abc import Callable, Hashable, Sequence
from enum import Enum
from itertools import batched
from types import NoneType
from typing import Any, Final

from dscheck._engine import NativeCore, NotCompiled
from dscheck.checker.notation.nodes import Node
from dscheck.checker.notation.values import in_order
from dscheck.checker.rules.compiler import objects
from dscheck.common.formatting import with_article

HELPERS, _constants = NativeCore.list_symbols()
ENGINE: Final[dict[str, int]] = dict(_constants)
"""The engine's constants: special words, flags, offsets, the head of each kind, and the operators."""
OBJECTS: Final = ENGINE["OBJECTS"]
ABSENT: Final = ENGINE["ABSENT"]
NONE: Final = ENGINE["NONE"]
FALSE: Final = ENGINE["FALSE"]
TRUE: Final = ENGINE["TRUE"]
CLASS_MASK: Final = ENGINE["CLASS_MASK"]
HEADS: Final[dict[type, int]] = {
    cls: ENGINE[kind]
    for cls, kind in (
        *((int, "Int"), (bool, "Bool"), (NoneType, "Atom"), (str, "Text"), (range, "Range")),
        *((tuple, "Tuple"), (list, "List"), (deque, "Deque")),
        *((frozenset, "FrozenSet"), (set, "Set"), (dict, "Dict")),
    )
}
RANK, FIRST_CELL, POSITION = range(3)
"""The items of a node. Its position is that among the nodes of the layout."""

_CONTAINERS: Final = {cls.__name__: cls for cls in HEADS}
_FIRST_OWN_CLASS: Final = 16
_MAX_RANGE: Final = 4_096


def is_small(number: int) -> bool:
    return -OBJECTS <= number < OBJECTS


class Words:
    def __init__(self, core: NativeCore) -> None:
        self._core, self._objects = core, objects.Objects()
        self.heads = dict(HEADS)
        """The head of each class that a word may have so far."""
        self._classes = {head & CLASS_MASK: cls for cls, head in HEADS.items()}
        self._atoms: dict[int, Any] = {NONE: None, FALSE: False, TRUE: True}
        self._words: dict[Hashable, int] = {id(value): word for word, value in self._atoms.items()}
        """The words of the atoms, by text or id."""
        self._constants: dict[int, tuple[object, int]] = {}

    def find_head(self, cls: type) -> int:
        """Return the head of a class of records or atoms, and give it a number if it has none."""
        if cls not in self.heads:
            number = _FIRST_OWN_CLASS + len(self.heads)
            if number > CLASS_MASK or len(objects.list_fields(cls) or ()) > ENGINE["MAX_OPERANDS"]:
                raise NotCompiled("there are too many classes or fields")
            self.heads[cls], self._classes[number] = _describe_class(cls) & ~CLASS_MASK | number, cls
        return self.heads[cls]

    def list_by_number(self, describe: Callable[[type], int], default: int) -> list[int]:
        """Return a table with an entry for each number of a class."""
        classes = map(self._classes.get, range(max(self._classes) + 1))
        return [default if cls is None else describe(cls) for cls in classes]

    def add_node(self, node: Node, first_cell: int, position: int) -> None:
        if not self._objects.describe_atom(node).is_node:
            raise NotCompiled(f"{type(node).__name__} has a special method that is not compiled")
        self._add_atom(node, id(node), [node._rank, first_cell, position])

    def list_atoms(self, cls: type) -> list[Any]:
        """Return all instances of a class of nodes, or of an enum."""
        return (
            list(cls) if issubclass(cls, Enum) else [one for one in self._atoms.values() if type(one) is cls]
        )

    def add_constant(self, value: object) -> int:
        """Return the word of an object that runs can read. Raises NotCompiled."""
        if type(value) is int and is_small(value):
            return value
        if id(value) not in self._constants:
            try:
                self._constants[id(value)] = value, self._convert(value, is_stored=False)
            except RecursionError:
                raise NotCompiled("a constant contains itself") from None
        return self._constants[id(value)][1]

    def freeze(self, value: object) -> int:
        """Return the word that a state has for an object. Raises NotCompiled."""
        return value if type(value) is int and is_small(value) else self._convert(value, is_stored=True)

    def _convert(self, value: Any, *, is_stored: bool) -> int:
        if type(value) is str:
            return self._words.get(value) or self._add_atom(value, value, list(map(ord, value)))
        if value is None or type(value) is bool or (isinstance(value, Node) and id(value) in self._words):
            return self._words[id(value)]
        described = self._objects.describe(value)
        if isinstance(described, objects.Atom):
            if (
                described.equality != "identity"
                or described.is_node
                or (is_stored and not described.is_storable)
            ):
                raise NotCompiled(f"{with_article(type(value).__name__)} is not compiled")
            # The engine accepts only an atom with the item 0 as a guard, since a function is always true.
            return self._words.get(id(value)) or self._add_atom(
                value, id(value), [int(not isinstance(value, Enum))]
            )
        kind, items = described
        if kind == "method" or (kind == "range" and (is_stored or len(value) > _MAX_RANGE)):
            raise NotCompiled(f"this {kind} is not compiled")
        cls = _CONTAINERS[kind] if isinstance(kind, str) else kind
        items = in_order(value) if cls in (set, frozenset, range) else items
        words = pad_fields(cls, list(map(self.freeze if is_stored else self.add_constant, items)), 0)
        head = self.find_head(cls)
        can_change = head & ENGINE["MUTABLE"] or any(
            ENGINE["CONSTANTS"] <= one < ENGINE["ARENAS"] for one in words
        )
        return (self._core.add_constant if can_change and not is_stored else self._core.add_frozen)(
            head, words
        )

    def _add_atom(self, value: object, key: Hashable, items: Sequence[int]) -> int:
        word = self._words[key] = self._core.add_atom(self.find_head(type(value)), items)
        self._atoms[word] = value
        return word

    def thaw(self, word: int) -> Any:
        """Return a new object for a frozen word."""
        if word < OBJECTS or word in self._atoms:
            return self._atoms.get(word, word)
        number, words = self._core.read(word)
        cls, items = self._classes[number], list(map(self.thaw, words))
        if cls is dict:
            return dict(batched(items, 2, strict=True))
        return (
            cls(items) if cls in HEADS else objects.build(cls, items[: len(objects.list_fields(cls) or ())])
        )


def pad_fields[T](cls: type, fields: list[T], zero: T) -> list[T]:
    """The length of an object is its truth, so a dataclass without fields gets one."""
    return fields if fields or issubclass(cls, tuple) or cls in HEADS else [zero]


def _describe_class(cls: Any) -> int:
    if issubclass(cls, Node):
        return ENGINE["Node"]
    if objects.list_fields(cls) is None:
        return ENGINE["Atom"]
    if issubclass(cls, tuple):
        return ENGINE["Tuple"]
    options = cls.__dataclass_params__
    return ENGINE["Record" if options.frozen else "MutableRecord"] | (
        ENGINE["SORTABLE"] if options.order else 0
    )
