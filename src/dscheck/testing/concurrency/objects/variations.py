"""Finds the values in results that vary between equal runs, and masks them in later results.

Suppose that `sell` returns a receipt, and that runs of the same two calls, each on a new object, give:

    number    total       clerk
    7, 8      2.5, 5.0    "b", "a"
    9, 10     2.5, 5.0    "b", "b"
    11, 12    2.5, 5.0    "b", "a"

The total repeats, so it is compared exactly. The number is new in each run, so from now on it is compared up
to a renaming: 7, 8 matches 9, 10, but not 9, 9. The clerk follows neither rule, and is not compared.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterator, Mapping, Sequence
from enum import Enum, IntEnum, auto
from itertools import combinations, pairwise
from typing import Any, Final, NamedTuple

from dscheck.common.errors import ControlFlow
from dscheck.testing.concurrency.objects.equivalence import are_equivalent
from dscheck.testing.concurrency.objects.operations import CallRecord
from dscheck.testing.concurrency.objects.snapshots import (
    UNREADABLE,
    Anonymous,
    CustomValue,
    Field,
    Opaque,
    Renamed,
    read_public_fields,
)
from dscheck.testing.scheduling.introspection import is_among

ITEM: Final = "[...]"
KEY: Final = ".keys()"
_MAX_RECORD_LENGTH: Final = 8
_SNAPSHOTS: Final = (tuple, frozenset, Opaque, Renamed)


Path = tuple[str, ...]
"""A member, and the steps into its result: `("sell", "[0]", "Receipt.number")`."""


class Place(NamedTuple):
    path: Path
    class_name: str = ""
    """The class of the plain values that are meant. If it is empty, all that is there is meant."""

    @property
    def fields(self) -> list[int]:
        """The positions of the steps that are fields."""
        return [n for n, step in enumerate(self.path) if n and step[0] not in "[."]

    def __str__(self) -> str:
        if self.fields:
            return "".join(self.path[self.fields[-1] :])
        return "".join([f"{self.path[0]}()", *self.path[1:]])


class Variation(Enum):
    COUNTER = auto()
    """They grow from run to run, as those of a process-wide counter do."""
    FRESH = auto()
    """They are new in each run, as addresses are."""
    ARBITRARY = auto()
    """They may or may not repeat, so not even their equality means anything."""
    IN_FIELDS = auto()
    """They are objects that differ by their own `__eq__`, so each public attribute is measured by itself."""


Variations = Mapping[Place, Variation]


class VariationsFound(ControlFlow):
    """Restarts the test, because more places vary than were known. The argument has their `Variations`."""


def mask(member: str, snapshot: Any, variations: Variations) -> Any:
    def change(place: Place, node: Any) -> Any:
        variation = variations.get(Place(place.path)) or variations.get(place)
        if variation is None:
            return node
        if variation is Variation.ARBITRARY:
            return Opaque(_Masked())
        if variation is Variation.IN_FIELDS:
            return walk.map(read_public_fields(node[1].value), place.path)
        value = node.value if isinstance(node, Renamed) else node
        return Renamed(place, value, is_random=variation is Variation.FRESH)

    if not any(place.path[0] == member for place in variations):
        return snapshot
    walk = _Walk(change, variations)
    return walk.map(snapshot, (member,))


class Value(NamedTuple):
    class_name: str
    plain: Any
    """The contents of its snapshot, or `...` for a container, whose items have paths of their own."""


def list_values(member: str, snapshot: Any) -> dict[Path, list[Value]]:
    """Return the parts of a member's result that are compared by value."""
    values: dict[Path, list[Value]] = {}

    def add(place: Place, node: Any) -> Any:
        if not isinstance(node, Renamed):
            values.setdefault(place.path, []).append(Value(node[0], node[1] if place.class_name else ...))
        return node

    _Walk(add, ()).map(snapshot, (member,))
    return values


class _Masked(Anonymous):
    """Stands for a value that is not compared."""


class _Walk:
    """Rebuilds a snapshot, with `change` applied to each plain value and container, innermost first."""

    def __init__(self, change: Callable[[Place, Any], Any], known: Container[Place]) -> None:
        self._change, self._known = change, known

    def map(self, snapshot: Any, path: Path) -> Any:
        match snapshot:
            case Field(name, value):
                return Field(name, self.map(value, (*path, name)))
            case Renamed(value=(class_name, _)):
                return self._change(Place(path, class_name), snapshot)
            case Opaque(value, contents):
                return Opaque(value, self.map(contents, path))
            case (Opaque() as manager, entered):
                return manager, self.map(entered, path)
            case (str(class_name), value) if not isinstance(value, _SNAPSHOTS):
                return self._change(Place(path, class_name), snapshot)
            case (str(class_name), *parts):
                mapped = (self._map_part(class_name, part, path) for part in parts)
                return self._change(Place(path), (class_name, *mapped))
        return snapshot

    def _map_part(self, class_name: str, part: Any, path: Path) -> Any:
        match part:
            case frozenset():
                return frozenset(self._map_member(member, path) for member in part)
            case (Field(), *_):
                return tuple(self.map(field, path) for field in part)
            case (str(), *_):  # a field, or the snapshot that a weak reference or an array stands for
                return self.map(part, path)
            case tuple() if class_name == "builtins.tuple" or _is_record(part):
                return tuple(self.map(item, (*path, f"[{n}]")) for n, item in enumerate(part))
            case tuple():
                return tuple(self.map(item, (*path, ITEM)) for item in part)
        return self.map(part, path)

    def _map_member(self, member: Any, path: Path) -> Any:
        """Map a member of a set, or an entry of a dict. A key that is a constant name has its own place."""
        match member:
            case (("builtins.str", str(name)) as key, value) if (
                not name[:1].isdigit() and Place((*path, KEY), "builtins.str") not in self._known
            ):
                step = f"[{name!r}]"
            case (tuple() | Opaque() | Renamed() as key, value):
                step = ITEM
            case _:
                return self.map(member, (*path, ITEM))
        return self.map(key, (*path, KEY)), self.map(value, (*path, step))


def _is_record(items: Sequence[Any]) -> bool:
    """Return whether a list is short and has items of several classes, so that each is a place of its own."""
    return len(items) <= _MAX_RECORD_LENGTH and len(set(map(_get_class_name, items))) > 1


def _get_class_name(snapshot: Any) -> str:
    match snapshot:
        case Opaque(_, inner) | Renamed(value=inner):
            return _get_class_name(inner)
        case (str(class_name), *_):
            return class_name
    return ""


class _Sample:
    def __init__(self, run: Sequence[CallRecord], known: Variations) -> None:
        self.values: defaultdict[tuple[int, Place], Counter[Any]] = defaultdict(Counter)
        """By the position of a call and a place: the plain values, or without a class name the shapes, which
        are classes and lengths."""
        self.containers: defaultdict[tuple[int, Place], list[Any]] = defaultdict(list)
        """The snapshots of the containers and objects, with the same keys."""
        self._uses: defaultdict[Place, defaultdict[Any, list[int]]] = defaultdict(lambda: defaultdict(list))
        self._position = 0
        for position, call in enumerate(run):
            self._position = position
            _Walk(self._add, known).map(call.outcome, (call.member,))

    def _add(self, place: Place, node: Any) -> Any:
        if isinstance(node, Renamed):
            self._uses[place][node.value].append(self._position)
            shape: tuple[object, ...] = (place.class_name,)
        elif place.class_name:
            self.values[self._position, place][node[1]] += 1
            shape = (place.class_name,)
        else:
            self.containers[self._position, place].append(node)
            shape = node[0], len(node), len(node[1]) if isinstance(node[1], tuple | frozenset) else 0
        self.values[self._position, Place(place.path)][shape] += 1
        return node

    def list_equalities(self) -> dict[Place, list[list[int]]]:
        return {place: sorted(uses.values()) for place, uses in self._uses.items()}


def find_variations(
    runs: Sequence[Sequence[CallRecord]], known: Variations, *, may_rename: bool = True
) -> dict[Place, Variation]:
    """Return the places that differ between runs of the same calls, whose results are masked by `known`.

    A difference in what kind of result a call has, or in whether it raises, is no variation. Without
    `may_rename`, values that are new in each run are arbitrary too.
    """
    samples = [_Sample(run, known) for run in runs]
    found: dict[Place, Variation] = {}
    for position, place in list(samples[0].values):
        series = [sample.values[position, place] for sample in samples]
        # If the numbers of values differ, so does a container around them, which is found by itself.
        if len({values.total() for values in series}) > 1 or all(values == series[0] for values in series):
            continue
        if place.class_name and found.get(place) is not Variation.ARBITRARY:
            found[place] = _classify(series, may_rename=may_rename)
        elif len(place.path) > 1:
            found[place] = Variation.ARBITRARY
    first, *others = (sample.list_equalities() for sample in samples)
    for place, groups in first.items():
        if any(other.get(place, groups) != groups for other in others):
            found[place] = Variation.ARBITRARY
    found = found or dict.fromkeys(_find_rearranged(samples), Variation.ARBITRARY)
    return {place: variation for place, variation in found.items() if known.get(place) is not variation}


def _find_rearranged(samples: Sequence[_Sample]) -> list[Place]:
    """Return the innermost containers that differ although their shapes do not, as shuffled lists do."""
    first, *others = samples
    places = [
        place
        for (position, place), nodes in first.containers.items()
        if all(other.values[position, place] == first.values[position, place] for other in others)
        and not all(
            are_equivalent([frozenset(nodes)], [frozenset(other.containers[position, place])])
            for other in others
        )
    ]
    depth = max((len(place.path) for place in places), default=0)
    return [place for place in places if len(place.path) == depth]


def _classify(series: Sequence[Counter[Any]], *, may_rename: bool) -> Variation:
    if all(isinstance(value, CustomValue) and read_public_fields(value.value) for value in series[0]):
        return Variation.IN_FIELDS
    if not may_rename or any(first == second for first, second in combinations(series, 2)):
        return Variation.ARBITRARY
    # Texts are ordered by their length first, so that "job-10" follows "job-9".
    largest = [max((len(text), text) for text in map(repr, values)) for values in series]
    is_growing = all(first < second for first, second in pairwise(largest))
    return Variation.COUNTER if is_growing else Variation.FRESH


class Evidence(IntEnum):
    """How much of a race a result could show."""

    NONE = 0
    IDENTITY = 1
    """Only whether random values, or objects whose data is all masked, are the same ones."""
    VALUE = 2


def weigh_evidence(snapshot: Any) -> Evidence:
    return max(_iter_evidence(snapshot), default=Evidence.VALUE)


def _iter_evidence(snapshot: Any) -> Iterator[Evidence]:
    """Yield the evidence of each plain value and object. None and empty containers yield nothing."""
    match snapshot:
        case Field(_, value):
            yield from _iter_evidence(value)
        case Renamed(is_random=is_random):
            yield Evidence.IDENTITY if is_random else Evidence.VALUE
        case Opaque(_Masked()):
            yield Evidence.NONE
        case Opaque(value, contents) if is_among(type(value), (object, Anonymous)):
            yield from _iter_evidence(contents)
        case Opaque(_, contents):
            # An object without data, such as a pool's connection, is meant to be compared by identity.
            is_masked = set(_iter_evidence(contents)) == {Evidence.NONE}
            yield Evidence.IDENTITY if is_masked else Evidence.VALUE
        case (str(class_name), value) if not isinstance(value, _SNAPSHOTS):
            if class_name == UNREADABLE:
                yield Evidence.IDENTITY
            elif value is not None:
                yield Evidence.VALUE
        case frozenset():
            for member in snapshot:
                match member:
                    case (("builtins.str", _), value):  # the name in an entry of a dict says nothing
                        yield from _iter_evidence(value)
                    case _:
                        yield from _iter_evidence(member)
        case tuple():
            for part in snapshot:
                yield from _iter_evidence(part)
