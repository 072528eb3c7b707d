"""The shapes of nested values, by which a search gives each part a slot of its own.

    shards = [{"count": 0, "log": []}, {"count": 0, "log": []}]
    shards[0]['count'], shards[0]['log'], shards[1]['count'], shards[1]['log']

One rule applies at every depth: a list, dict, mutable record or object is *split* if it has the same class
and keys in all initial states. Anything else in it is a *part*, and may become any value. If a step changes a
shape, `CannotSplit` names it, and the search starts again with that container as one part. A list of
records that has only changed its length becomes a `ResizableShape` instead.

The place of a split value holds a marker. A run gets proxies for that (parts.py), and code that is given a
whole state finds the joined value there.
"""

from collections import defaultdict
from collections.abc import Container, Hashable, Iterable, Iterator, MutableSequence, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from types import FunctionType, MemberDescriptorType
from typing import TYPE_CHECKING, Any, Final, NoReturn

from dscheck._engine import InvalidValue, Packed, freeze, list_children, list_repeated
from dscheck.checker.notation.classes import describe_class, is_installed
from dscheck.checker.notation.codec import SPLIT, Proxy, is_packed, unpack
from dscheck.checker.notation.introspection import is_internal
from dscheck.checker.notation.items import Items
from dscheck.checker.notation.precision import CannotSplit
from dscheck.checker.notation.run import Place, name_holder
from dscheck.checker.notation.singletons import find_singleton
from dscheck.checker.notation.values import format_value, is_value, key
from dscheck.common.annotations import list_attributes

if TYPE_CHECKING:
    from dscheck.checker.notation.layout import Layout

MIN_PARTS: Final = 4
"""A variable with fewer has few values anyway."""
_MAX_PARTS: Final = 512
_MIN_SPARE_ITEMS: Final = 4
"""A resizable list has room for this many further items, or for as many as it starts with."""
_CONTROLS_ACCESS: Final = ("__getattr__", "__getattribute__", "__setattr__", "__delattr__", "__del__")
_PLAIN_DESCRIPTORS: Final = (FunctionType, property, staticmethod, classmethod, MemberDescriptorType)


@dataclass(frozen=True, slots=True, eq=False, kw_only=True)
class Part(Place):
    whole: Place
    path: tuple[Hashable, ...]
    """The keys that lead to it. Attributes are bytes, which symmetry does not permute."""
    text: str

    def __str__(self) -> str:
        return self.text

    def enter(self, step: Hashable, text: str) -> Part:
        return replace(self, path=(*self.path, step), text=text)


@dataclass(eq=False)
class Shape:
    cls: type
    children: dict[Any, Shape | Part]
    """By index, key or name."""
    label: str
    """The same for the containers of a variable that look alike, also at other nodes."""
    capacity: int = 0
    """The most items that it could have as a `ResizableShape`; 0 if it cannot be one."""
    proxy_class: type | None = None
    """For a record or object, once a run has used it."""

    @cached_property
    def identity(self) -> Hashable:
        return key(tuple(self.children))

    @cached_property
    def parts(self) -> list[Part]:
        return _list_parts(self.children.values())

    def walk(self) -> Iterator[Shape]:
        yield self
        for child in self.children.values():
            if isinstance(child, Shape):
                yield from child.walk()

    def give_up(self) -> NoReturn:
        raise CannotSplit([self.label])

    def match(self, container: Any) -> dict[Any, Any]:
        """Return the children of a container, which must have this class and these keys."""
        children = _read_children(container) if type(container) is self.cls else {}
        if key(tuple(children)) != self.identity:
            if self.capacity and type(container) is list and len(container) <= self.capacity:
                raise CannotSplit([_label_length(self.label)])
            self.give_up()
        return children

    def build(self, children: Iterable[Any]) -> Any:
        if self.cls is list:
            return list(children)
        named = dict(zip(self.children, children, strict=True))
        if self.cls is dict:
            return named
        record: object = object.__new__(self.cls)
        for name, child in named.items():
            setattr(record, name, child)
        return record

    def split(self, container: Any) -> Iterator[tuple[Part, Hashable]]:
        """Yield the stored value of each part of a thawed container."""
        for child, value in zip(self.children.values(), self.match(container).values(), strict=False):
            yield from _split_child(child, value)

    def join(self, stored: Iterator[Any], *, is_padded: bool = False) -> Any:
        """Return a new container, given the stored value of each part.

        With `is_padded`, it shows all these values: a resizable list keeps the items beyond its length.
        """
        return self.build(
            [
                child.join(stored, is_padded=is_padded) if isinstance(child, Shape) else unpack(next(stored))
                for child in self.children.values()
            ]
        )


@dataclass(eq=False, kw_only=True)
class ResizableShape(Shape):
    """A list with a part for its length, and a child for each position up to its capacity.

    The positions beyond its length hold *padding*, so that equal lists have equal parts. Its `cls` is
    `MutableSequence`, since `list` stands for a fixed length.
    """

    length: Part
    padding: list[list[tuple[Part, Hashable]]]
    """For each position, the values that its parts have in the initial states."""

    @cached_property
    def parts(self) -> list[Part]:
        return [self.length, *_list_parts(self.children.values())]

    def match(self, container: Any) -> dict[Any, Any]:
        if type(container) is not list or len(container) > self.capacity:
            self.give_up()
        return dict(enumerate(container))

    def build(self, children: Iterable[Any]) -> Any:
        return list(children)

    def split(self, container: Any) -> Iterator[tuple[Part, Hashable]]:
        items = list(super().split(container))
        yield self.length, len(container)
        yield from items
        yield from self.pad(len(container), self.capacity)

    def pad(self, start: int, stop: int) -> Iterator[tuple[Part, Hashable]]:
        for position in range(start, stop):
            yield from self.padding[position]

    def join(self, stored: Iterator[Any], *, is_padded: bool = False) -> Any:
        length = next(stored)
        items = super().join(stored, is_padded=is_padded)
        return items if is_padded else items[:length]


def _list_parts(children: Iterable[Shape | Part]) -> list[Part]:
    return [part for child in children for part in (child.parts if isinstance(child, Shape) else [child])]


def _split_child(child: Shape | Part, value: Any) -> Iterable[tuple[Part, Hashable]]:
    return child.split(value) if isinstance(child, Shape) else [(child, freeze(value))]


def _label_length(label: str) -> str:
    """Return the label that makes a list resizable. Checkpoints store it."""
    return f"the length of {label}"


class Split:
    """A place whose value is split. Its methods take and give values as such a place would store them."""

    def __init__(self, shape: Shape, example: Any) -> None:
        self.shape, self.parts = shape, shape.parts
        self.example = example
        """Its value in the first initial state."""
        self.marker: Any = {Items: Items((SPLIT,)), tuple: (SPLIT,)}.get(type(example), SPLIT)

    def split(self, stored: Any) -> Iterator[tuple[Part, Hashable]]:
        return self.shape.split(_thaw_tree(stored, self.parts[0].whole))

    def join(self, stored: Iterable[Any], *, is_padded: bool = False) -> Any:
        container = self.shape.join(iter(stored), is_padded=is_padded)
        if type(self.marker) is Items:
            return Items(tuple(map(freeze, container)))
        return freeze(container) if self.marker is SPLIT else (freeze(container),)

    @cached_property
    def by_path(self) -> dict[Hashable, Part]:
        return {key(part.path): part for part in self.parts}


def find_splits(layout: Layout, places: Iterable[Place], unsplit: Container[str]) -> dict[Place, Split]:
    """`unsplit` has the labels of the shapes that an earlier attempt has seen change."""
    by_variable: defaultdict[tuple[Any, str], dict[Place, Split]] = defaultdict(dict)
    for place in places:
        default = layout.default(place)
        example = layout.starts[0].values.get(place, default)
        if not (_read_children(_thaw_tree(example, place)) and _can_have_proxies(layout, place, example)):
            continue
        distinct = {key(value := start.values.get(place, default)): value for start in layout.starts}
        root = Part(place.owner, place.name, whole=place, path=(), text=str(place))
        shape = _find_shape([_thaw_tree(value, place) for value in distinct.values()], root, unsplit)
        if isinstance(shape, Shape):
            by_variable[place.owner, place.name][place] = Split(shape, example)
    return {
        place: split
        for splits in by_variable.values()
        if MIN_PARTS <= sum(len(split.parts) for split in splits.values()) <= _MAX_PARTS
        for place, split in splits.items()
    }


def has_parts(layout: Layout, place: Place) -> bool:
    """Return whether the first value of a place is nested, so that it could be split if it had proxies."""
    value = _thaw_tree(layout.starts[0].values.get(place, layout.default(place)), place)
    root = Part(place.owner, place.name, whole=place, path=(), text=str(place))
    shape = _find_shape([value], root, ())
    return isinstance(shape, Shape) and len(shape.parts) >= MIN_PARTS


def _can_have_proxies(layout: Layout, place: Place, example: Any) -> bool:
    if layout.has_real_object(place.owner, place.name) or (place.within and place.within.has_positions):
        return False
    escaping = layout.proxy_uses.escaping_names
    if escaping is None or place.name in escaping:
        return False
    variable = layout.variable(place.owner, place.name)
    is_list = isinstance(getattr(variable, "entries", variable).declared_as, list)  # and no deque
    return is_list or type(example) is not Items


def _thaw_tree(stored: Any, place: Place) -> Any:
    """Return None for an immutable value, and for one whose parts refer to each other."""
    if type(stored) is Items:
        container: Any = list(map(unpack, stored))
    else:
        packed = stored[0] if place.within and type(stored) is tuple else stored
        container = packed.thaw() if type(packed) is Packed else None
    return None if list_repeated(container) else container


def _find_shape(values: Sequence[Any], part: Part, unsplit: Container[str]) -> Shape | Part:
    cls, contents = type(values[0]), list(map(_read_children, values))
    names = tuple(contents[0])
    label = f"{name_holder(part)}: {cls.__name__} of {len(names)} at depth {len(part.path)}"
    if not 0 < len(names) <= _MAX_PARTS or label in unsplit or not is_value(names):
        return part
    if len({*map(type, values)}) > 1 or len({key(tuple(content)) for content in contents}) > 1:
        return part
    if cls not in (list, dict) and not (_can_imitate(cls, names) and all(map(is_packed, values))):
        return part
    capacity = _find_capacity(values)
    if capacity and _label_length(label) in unsplit:
        return _make_resizable(values[0], capacity, part, label, unsplit)
    children = {}
    for name in names:
        text = f"{part}[{format_value(name)}]" if cls in (list, dict) else f"{part}.{name}"
        step = name if cls in (list, dict) else name.encode()
        child = part.enter(step, text)
        children[name] = _find_shape([content[name] for content in contents], child, unsplit)
    shape = Shape(cls, children, label, capacity)
    return shape if len(shape.parts) > 1 else part


def _find_capacity(values: Sequence[Any]) -> int:
    """Return 0 unless these initial values are the same list of several mutable records.

    Other lists are mostly logs and queues, whose blind updates need one slot. And padding that is taken from
    only one of the initial values might not be symmetric.
    """
    items = values[0]
    if type(items) is not list or len(items) < 2 or not all(map(_read_children, items)):
        return 0
    if len(set(map(freeze, values))) > 1:
        return 0
    return len(items) + max(len(items), _MIN_SPARE_ITEMS)


def _make_resizable(
    items: list[Any], capacity: int, part: Part, label: str, unsplit: Container[str]
) -> ResizableShape:
    """Further items are expected to look like the last one."""
    children, padding = {}, []
    for index in range(capacity):
        item = items[min(index, len(items) - 1)]
        children[index] = _find_shape([item], part.enter(index, f"{part}[{index}]"), unsplit)
        padding.append(list(_split_child(children[index], item)))
    length = part.enter(b"__len__", f"len({part})")
    return ResizableShape(MutableSequence, children, label, capacity, length=length, padding=padding)


def _read_children(value: Any) -> dict[Any, Any]:
    """Return nothing unless it is a built-in list or dict, or a mutable record or object."""
    if type(value) in (list, dict):
        return dict(enumerate(value)) if type(value) is list else value
    if (description := describe_class(type(value))).kind != "record" or find_singleton(id(value)):
        return {}
    children, count = list_children(value), len(description.fields)
    names = [*(name for name, _ in description.fields), *children[count::2]]
    named = zip(names, [*children[:count], *children[count + 1 :: 2]], strict=False)
    return {name: child for name, child in named if child is not InvalidValue}  # a field may be unassigned


def list_class_members(cls: type) -> dict[str, Any]:
    members = {name: member for base in cls.__mro__[-2::-1] for name, member in list_attributes(base)}
    return {name: one for name, one in members.items() if name not in ("__dict__", "__weakref__")}


def _can_imitate(cls: type, fields: Sequence[str]) -> bool:
    """Return whether a proxy can run the methods of a class. A library's code may need the real object."""
    if any(is_installed(base) or is_internal(base) for base in cls.__mro__):
        return False
    members = list_class_members(cls)
    reserved = {*_CONTROLS_ACCESS, "builtin", *(name for name in dir(Proxy) if not name.startswith("__"))}
    descriptors = (member for member in members.values() if hasattr(type(member), "__get__"))
    return (
        reserved.isdisjoint([*members, *fields])
        and all(type(descriptor) in _PLAIN_DESCRIPTORS for descriptor in descriptors)
        and not any(type(members.get(name)) is property for name in fields)
    )
